//! Checks whether another HyperShift operator supports the clusters of a fleet.
//!
//! Source: HyperShift, `support/supportedversion`.

use hcp_core::api::HostedCluster;
use hcp_core::api::annotations::{
    ALLOW_UNSUPPORTED_KUBEVIRT_RHCOS_VARIANTS, SKIP_RELEASE_IMAGE_VALIDATION,
};
use hcp_core::platform::PlatformType;
use hcp_core::upgrade::{Cluster, Fleet};
use hcp_core::version::ReleaseVersion;
use hcp_core::{Finding, JsonPath, Operator, Severity};

use super::pools::object_name;
use super::{CheckRule, Checks, Fact};

const SUBJECT: &str = "supported versions";

/// Checks whether `operator` supports all clusters and pools of a fleet. Use it before an upgrade
/// of the operator, which then stops reconciling each object whose release it refuses.
///
/// During a rollout, the old and the new release must both be supported.
///
/// ```no_run
/// use hcp::core::{Operator, input::Input, upgrade::Fleet};
///
/// let fleet = Fleet::from_input(&Input::read(["fleet.yaml"])?)?;
/// let checks = hcp::check::check_operator(&fleet, Operator::new("4.17".parse()?)?);
/// assert!(checks.is_allowed(), "{checks}");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
pub fn check_operator(fleet: &Fleet, operator: Operator) -> Checks {
    let mut checks = Checks::default();
    checks.mention(SUBJECT);
    let mut supported = 0;
    let mut clusters = 0;
    for cluster in fleet.clusters() {
        let mut own = Checks::default();
        own.unreadable.extend(cluster.unreadable.iter().map(ToString::to_string));
        match cluster.hosted_cluster {
            Ok(object) => own.support(&cluster, object, operator),
            Err(error) => own.fail(error),
        }
        clusters += 1;
        supported += usize::from(own.is_allowed());
        checks.findings.append(&mut own.findings);
        checks.unreadable.append(&mut own.unreadable);
    }
    checks.facts.push(Fact::Support { operator: operator.newest(), supported, clusters });
    checks.finish()
}

impl Checks {
    fn support(&mut self, cluster: &Cluster<'_>, object: &HostedCluster, operator: Operator) {
        let name = format!("HostedCluster {}", cluster.name());
        let status = object.status.as_ref().and_then(|status| status.version.as_ref());
        let desired =
            status.and_then(|status| status.desired.as_ref()?.version.as_ref()?.parse().ok());
        let in_spec = ReleaseVersion::of_image(object.spec.control_plane_image());
        let versions: Vec<_> =
            [in_spec, desired, cluster.version()].into_iter().flatten().collect();
        self.releases(&name, &versions, object, operator);
        if cluster.node_pools.is_empty() && !cluster.complete {
            let finding = Finding::warning(JsonPath::root(), CheckRule::PoolsUnchecked);
            self.add(SUBJECT, [finding.of(name)]);
        }
        let control_plane = versions.iter().map(ReleaseVersion::minor).max();
        for pool in &cluster.node_pools {
            let name = object_name(pool);
            let running =
                pool.status.as_ref().and_then(|status| status.version.as_ref()?.parse().ok());
            let in_spec = ReleaseVersion::of_image(&pool.spec.release.image);
            let versions: Vec<_> = in_spec.into_iter().chain(running).collect();
            let is_supported = self.releases(&name, &versions, object, operator);
            let oldest = versions.iter().map(ReleaseVersion::minor).min();
            if let Some((cluster, pool)) = control_plane.zip(oldest)
                && is_supported
                && !operator.skew_policy().allows(cluster, pool)
            {
                let rule =
                    CheckRule::SkewForOperator { operator: operator.newest(), pool, cluster };
                self.add(SUBJECT, [Finding::warning(JsonPath::root(), rule).of(name)]);
            }
        }
    }

    /// Judges the releases of `cluster`, or of one of its pools. Returns `true` if all is well.
    fn releases(
        &mut self,
        name: &str,
        versions: &[ReleaseVersion],
        cluster: &HostedCluster,
        operator: Operator,
    ) -> bool {
        let Some((first, last)) = versions.iter().min().zip(versions.iter().max()) else {
            self.unreadable.push(format!(
                "{name} is not checked: neither its image nor its status names a version; use a \
                 release image whose tag has the version"
            ));
            return false;
        };
        let annotation = |key: &str| cluster.metadata.annotations.as_ref()?.get(key);
        let platform = cluster.spec.platform.kind.clone();
        let takes_any_image = platform == PlatformType::KubeVirt
            && annotation(ALLOW_UNSUPPORTED_KUBEVIRT_RHCOS_VARIANTS).is_some_and(|on| on == "true");
        let oldest = operator.oldest(if takes_any_image { &PlatformType::None } else { &platform });
        let operator = operator.newest();
        let rule = if first.minor() < oldest {
            CheckRule::TooOldForOperator { operator, oldest, platform, version: first.clone() }
        } else if last.minor() > operator {
            CheckRule::TooNewForOperator { operator, version: last.clone() }
        } else {
            return true;
        };
        let is_validated = annotation(SKIP_RELEASE_IMAGE_VALIDATION).is_none();
        let severity = if is_validated { Severity::Refusal } else { Severity::Warning };
        self.add(SUBJECT, [Finding::new(severity, JsonPath::root(), rule).of(name)]);
        false
    }
}
