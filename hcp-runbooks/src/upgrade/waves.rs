//! The order and the pace of an upgrade.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::Path;

use hcp_core::input::{Input, InputError};
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::upgrade::Cluster;
use hcp_nodepool::rollout::Window;
use kube::ResourceExt;
use kube::core::{Selector, SelectorExt as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::written;

/// The waves of an upgrade. By default, one wave upgrades all clusters, one after another.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Waves {
    /// The waves in their order. A cluster belongs to the first one that chooses it.
    pub waves: Vec<Wave>,
}

/// Clusters that are upgraded together.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Wave {
    /// The name, for people.
    pub name: String,
    /// Chooses clusters by `NAMESPACE/NAME`.
    #[serde(default)]
    pub clusters: BTreeSet<String>,
    /// Also chooses clusters by the labels of their `HostedCluster`. An empty selector chooses all.
    #[serde(
        default,
        deserialize_with = "written::read_selector",
        skip_serializing_if = "Option::is_none"
    )]
    #[serde(serialize_with = "written::write_selector")]
    #[cfg_attr(feature = "schemars", schemars(schema_with = "super::schemas::selector"))]
    pub selector: Option<Selector>,
    /// The highest number of clusters that change at one time.
    #[serde(default = "one")]
    pub concurrency: NonZeroUsize,
    /// The time from the end of this wave to the beginning of the next.
    #[serde(default, deserialize_with = "written::read_soak")]
    #[serde(serialize_with = "written::write_soak")]
    #[cfg_attr(feature = "schemars", schemars(schema_with = "super::schemas::soak"))]
    pub soak: SignedDuration,
    /// The maintenance windows in which steps may begin; any time if empty. A rollout continues after its window closes.
    #[serde(
        default,
        deserialize_with = "written::read_windows",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[cfg_attr(feature = "schemars", schemars(schema_with = "super::schemas::windows"))]
    pub windows: Vec<Window>,
}

impl Waves {
    /// Reads a file with YAML or JSON.
    ///
    /// # Errors
    /// [`InputError`] with the line of the mistake. An unknown key is one.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, InputError> {
        Input::read([path])?.single()?.parse()
    }
}

impl Default for Waves {
    fn default() -> Self {
        vec![Wave::of_all("all")].into()
    }
}

impl From<Vec<Wave>> for Waves {
    fn from(waves: Vec<Wave>) -> Self {
        Self { waves }
    }
}

impl Wave {
    /// Creates a wave of named clusters.
    #[must_use]
    pub fn of(name: &str, clusters: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let clusters = clusters.into_iter().map(Into::into).collect();
        Self { clusters, selector: None, ..Self::of_all(name) }
    }

    /// Creates a wave of all clusters that no earlier wave has.
    #[must_use]
    pub fn of_all(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            clusters: BTreeSet::new(),
            selector: Some(Selector::default()),
            concurrency: one(),
            soak: SignedDuration::ZERO,
            windows: Vec::new(),
        }
    }

    /// An unreadable cluster may have any label, so the first selector takes it.
    pub(super) fn chooses(&self, name: &str, cluster: &Cluster<'_>) -> bool {
        let labels = cluster.hosted_cluster.ok().map(ResourceExt::labels);
        let matches = |selector: &Selector| labels.is_none_or(|labels| selector.matches(labels));
        self.clusters.contains(name) || self.selector.as_ref().is_some_and(matches)
    }

    /// Returns the time at which the next window opens, or `None` if a step may begin now.
    pub(super) fn next_opening(&self, now: Timestamp) -> Option<Timestamp> {
        let openings = self.windows.iter().map(|it| it.opening(now).unwrap_or(Timestamp::MAX));
        openings.min().filter(|opening| *opening > now)
    }
}

const fn one() -> NonZeroUsize {
    NonZeroUsize::MIN
}

pub(super) fn read_waves<'de, D: Deserializer<'de>>(from: D) -> Result<Waves, D::Error> {
    Vec::<Wave>::deserialize(from).map(Waves::from)
}

pub(super) fn write_waves<S: Serializer>(waves: &Waves, to: S) -> Result<S::Ok, S::Error> {
    waves.waves.serialize(to)
}
