//! The versions of release images, as far as the objects show them.

use std::collections::BTreeMap;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::version::ReleaseVersion;
use kube_core::ResourceExt as _;

/// On a `HostedCluster`: HyperShift accepts any release for its pools.
const SKIP_VALIDATION: &str = "hypershift.openshift.io/skip-release-image-validation";

#[derive(Clone, PartialEq)]
pub(super) struct Release {
    version: ReleaseVersion,
    /// The release for all architectures has other images.
    is_multi: bool,
}

/// The releases in the histories of hosted clusters, by digest.
pub(super) struct Releases<'a>(BTreeMap<&'a str, Release>);

impl<'a> Releases<'a> {
    pub(super) fn new(clusters: impl Iterator<Item = &'a HostedCluster>) -> Self {
        let mut known = BTreeMap::new();
        for status in clusters.filter_map(|cluster| cluster.status.as_ref()) {
            let Some(version) = &status.version else { continue };
            let is_multi =
                status.payload_arch.as_ref().is_some_and(|arch| arch.as_str() == "Multi");
            // Earlier releases of such a cluster may have been for one architecture.
            for entry in version.history().iter().take(if is_multi { 1 } else { usize::MAX }) {
                let version = entry.version.as_ref().and_then(|version| version.parse().ok());
                if let Some(((_, digest), version)) = entry.image().split_once('@').zip(version) {
                    known.entry(digest).or_insert(Release { version, is_multi });
                }
            }
        }
        Self(known)
    }

    pub(super) fn of(&self, image: &str) -> Option<Release> {
        let known = image.split_once('@').and_then(|(_, digest)| self.0.get(digest));
        known.cloned().or_else(|| {
            Some(Release {
                version: ReleaseVersion::of_image(image)?,
                is_multi: image.contains("-multi"),
            })
        })
    }

    /// Returns the reason why HyperShift certainly refuses the release of `wanted`. The status of `running` has the nodes' version.
    ///
    /// Source: HyperShift, `IsValidReleaseVersion`.
    pub(super) fn refusal(
        &self,
        running: &NodePool,
        wanted: &NodePool,
        cluster: &HostedCluster,
    ) -> Option<&'static str> {
        if cluster.annotations().contains_key(SKIP_VALIDATION) {
            return None;
        }
        let minor = |version: &Option<String>| {
            Some(version.as_ref()?.parse::<ReleaseVersion>().ok()?.minor())
        };
        let wanted = self.of(&wanted.spec.release.image)?.version.minor();
        if running.status.as_ref().and_then(|status| minor(&status.version)) > Some(wanted) {
            return Some("nodes cannot go back to an older minor version");
        }
        // The pool only waits for a control plane that is on its way to this version.
        let target = self.of(&cluster.spec.release.image)?.version.minor();
        let status = cluster.status.as_ref().and_then(|status| status.version.as_ref());
        let reached = status.and_then(|status| {
            status.history().iter().filter_map(|entry| minor(&entry.version)).max()
        });
        (wanted > target && Some(wanted) > reached)
            .then_some("it is newer than the control plane; upgrade the HostedCluster first")
    }
}
