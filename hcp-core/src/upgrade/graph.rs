//! [`UpdateGraph`]: the releases of `OpenShift`, the updates between them, and their risks.

mod paths;
#[cfg(feature = "yaml")]
mod read;

use std::collections::BTreeMap;

use super::Release;
use super::risk::Risk;
use crate::version::ReleaseVersion;

pub(super) use paths::{Cost, Paths};
#[cfg(feature = "yaml")]
pub use read::GraphError;

/// The answer of the update service (Cincinnati) for one architecture. Put it into [`UpgradePolicy::graphs`](super::UpgradePolicy::graphs).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpdateGraph {
    architecture: String,
    /// Sorted by version. The other fields name a release by its index.
    releases: Vec<Release>,
    by_digest: BTreeMap<String, usize>,
    /// For each release: the newer releases that it can be updated to, each with the indices of its risks.
    updates: Vec<BTreeMap<usize, Vec<usize>>>,
    risks: Vec<Risk>,
}

impl UpdateGraph {
    /// Returns the architecture of the images, such as `amd64` or `multi`.
    #[must_use]
    pub fn architecture(&self) -> &str {
        &self.architecture
    }

    /// Returns all releases, the oldest first.
    #[must_use]
    pub fn releases(&self) -> &[Release] {
        &self.releases
    }

    /// Returns the release of a version.
    #[must_use]
    pub fn release(&self, version: &ReleaseVersion) -> Option<&Release> {
        self.index(version).map(|index| &self.releases[index])
    }

    /// Returns the version of an image that is named by its digest.
    pub(super) fn version_of(&self, image: &str) -> Option<&ReleaseVersion> {
        let index = self.by_digest.get(image.split_once('@')?.1)?;
        Some(self.releases[*index].version())
    }

    /// Returns the risks of one update.
    pub(super) fn risks(&self, from: &ReleaseVersion, to: &ReleaseVersion) -> Vec<&Risk> {
        let ends = self.index(from).zip(self.index(to));
        let risks = ends.and_then(|(from, to)| self.updates[from].get(&to));
        risks.into_iter().flatten().map(|index| &self.risks[*index]).collect()
    }

    fn index(&self, version: &ReleaseVersion) -> Option<usize> {
        self.releases.binary_search_by(|release| release.version().cmp(version)).ok()
    }
}
