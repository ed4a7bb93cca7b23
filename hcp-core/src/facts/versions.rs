//! [`PoolVersions`]: the versions of a node pool and of its control plane.

use crate::api::annotations::SKIP_RELEASE_IMAGE_VALIDATION;
use crate::api::{HostedCluster, NodePool, UpdateHistory};
use crate::upgrade::rollout::is_same;
use crate::version::{ReleaseVersion, SkewRule, check_skew};
use crate::{Finding, JsonPath};

/// The versions of a node pool and of its control plane. Each is `None` if the objects do not show
/// it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PoolVersions {
    /// The version in the spec of the pool.
    pub wanted: Option<ReleaseVersion>,
    /// The version that the nodes run.
    pub running: Option<ReleaseVersion>,
    /// The version in the spec of the cluster.
    pub cluster_wanted: Option<ReleaseVersion>,
    /// The newest version that the control plane has begun to run.
    pub cluster_reached: Option<ReleaseVersion>,
    /// `false` if an annotation of the cluster makes `HyperShift` accept any release.
    pub is_validated: bool,
}

impl PoolVersions {
    /// Reads the versions. That of an image comes from the history of the cluster, or from its tag.
    #[must_use]
    pub fn of(cluster: &HostedCluster, pool: &NodePool) -> Self {
        let version = cluster.status.as_ref().and_then(|status| status.version.as_ref());
        let history = version.map_or(&[][..], |version| version.history());
        let parsed = |entry: &UpdateHistory| entry.version().parse().ok();
        let of_image = |image: &str| {
            let mut known = history.iter().filter(|entry| is_same(entry.image(), image));
            known.find_map(parsed).or_else(|| ReleaseVersion::of_image(image))
        };
        let annotations = cluster.metadata.annotations.as_ref();
        Self {
            wanted: of_image(&pool.spec.release.image),
            running: pool.version().parse().ok(),
            cluster_wanted: of_image(&cluster.spec.release.image),
            cluster_reached: history.iter().filter_map(parsed).max(),
            is_validated: annotations
                .is_none_or(|all| !all.contains_key(SKIP_RELEASE_IMAGE_VALIDATION)),
        }
    }

    /// Returns `true` if the spec of the pool asks for an older minor version than its nodes run.
    #[must_use]
    pub fn is_downgrade(&self) -> bool {
        let (Some(wanted), Some(running)) = (&self.wanted, &self.running) else { return false };
        wanted.minor() < running.minor()
    }

    /// Compares the spec of the pool with the control plane, or returns `None` if a version is
    /// unknown.
    ///
    /// A pool only waits for a control plane that is on its way to the pool's version.
    #[must_use]
    pub fn skew_of_spec(&self) -> Option<Vec<Finding<SkewRule>>> {
        let target = self.cluster_wanted.as_ref()?;
        let control_plane = self.cluster_reached.as_ref().map_or(target, |own| own.max(target));
        Some(skew(control_plane, self.wanted.as_ref()?, "spec.release.image"))
    }

    /// Compares the running nodes with the running control plane, or returns `None` if a version is
    /// unknown.
    #[must_use]
    pub fn skew_of_nodes(&self) -> Option<Vec<Finding<SkewRule>>> {
        Some(skew(self.cluster_reached.as_ref()?, self.running.as_ref()?, "status.version"))
    }
}

fn skew(
    control_plane: &ReleaseVersion,
    nodes: &ReleaseVersion,
    field: &str,
) -> Vec<Finding<SkewRule>> {
    let findings = check_skew(&control_plane.to_string(), &nodes.to_string()).findings.into_iter();
    findings
        .map(|found| Finding::new(found.severity, JsonPath::fields(field), found.rule))
        .collect()
}
