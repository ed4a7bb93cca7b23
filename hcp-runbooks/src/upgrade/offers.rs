//! The releases that the steps of a plan would still hand out.
//!
//! A controller that only writes images leaves no record. These releases then show whether the
//! upgrade can be the cause of a fault, and whether it would spread that fault.

use std::collections::BTreeSet;

use hcp_core::upgrade::{Step, UpdateGraph, UpgradePolicy};
use hcp_core::version::ReleaseVersion;

/// The releases for control planes, and those for node pools.
#[derive(Default)]
pub(super) struct Offers<'a> {
    pub(super) control_planes: Releases<'a>,
    pub(super) node_pools: Releases<'a>,
}

#[derive(Default)]
pub(super) struct Releases<'a>(BTreeSet<(&'a ReleaseVersion, &'a str)>);

impl<'a> Offers<'a> {
    pub(super) fn of(steps: impl Iterator<Item = &'a Step>) -> Self {
        let mut offers = Self::default();
        for step in steps.filter(|step| !step.in_progress) {
            let releases = match step.node_pool {
                Some(_) => &mut offers.node_pools,
                None => &mut offers.control_planes,
            };
            releases.0.insert((&step.to, &step.image));
        }
        offers
    }
}

impl Releases<'_> {
    /// Returns `true` if this image is handed out, or its version for another architecture.
    pub(super) fn include(&self, image: &str, policy: &UpgradePolicy) -> bool {
        let mut known = policy.graphs.iter().flat_map(UpdateGraph::releases).chain(&policy.via);
        let listed = known.find(|release| release.image() == image);
        let version = listed.map(|release| release.version().clone());
        let version = version.or_else(|| ReleaseVersion::of_image(image));
        self.0.iter().any(|(to, own)| *own == image || Some(*to) == version.as_ref())
    }
}
