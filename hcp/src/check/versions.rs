//! The versions of node pools, compared with their control plane.

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::internal::PoolVersions;
use hcp_core::{Finding, JsonPath, Severity};

use super::pools::object_name;
use super::{CheckRule, Checks};

const VERSIONS: &str = "versions";

impl Checks {
    pub(super) fn versions(&mut self, cluster: &HostedCluster, pool: &NodePool) {
        let versions = PoolVersions::of(cluster, pool);
        let object = object_name(pool);
        let path = || JsonPath::fields("spec.release.image");
        // With the annotation, a person has chosen to run these versions.
        let worst = if versions.is_validated { Severity::Refusal } else { Severity::Warning };
        if let (true, Some(running), Some(wanted)) =
            (versions.is_downgrade(), versions.running.clone(), versions.wanted.clone())
        {
            let rule = CheckRule::PoolDowngrade { running, wanted };
            self.add(VERSIONS, [Finding::new(worst, path(), rule).of(&object)]);
        }
        match versions.skew_of_spec() {
            Some(findings) => {
                let limited = findings.into_iter().map(|mut finding| {
                    finding.severity = finding.severity.min(worst);
                    finding.of(&object)
                });
                self.add(VERSIONS, limited);
            }
            None if pool.spec.release.image == cluster.spec.release.image => self.mention(VERSIONS),
            None => {
                self.add(VERSIONS, [Finding::notice(path(), CheckRule::SkewUnchecked).of(&object)]);
            }
        }
    }
}
