//! Rules about the distance between the node pools and the next release of the control plane.

use super::subject::{Subject, version_update};
use super::{Judge, PoolUpdate, State};
use crate::api::NodePool;
use crate::conditions::names::hosted_cluster_conditions::VALID_RELEASE_IMAGE;
use crate::conditions::{ConditionStatus, has_status};
use crate::upgrade::rollout::has_own_nodes;
use crate::upgrade::{Release, UpgradeRule};
use crate::version::{Minor, ReleaseVersion, SkewPolicy};
use crate::{JsonPath, Severity};

impl Judge<'_> {
    pub(super) fn check_skew(&mut self, state: &State, to: &Release) {
        let cluster = to.version();
        // A patch does not make the present skew worse.
        let is_patch = state.release.version().minor() == cluster.minor();
        let serious = if is_patch { Severity::Warning } else { Severity::Refusal };
        let supported = self
            .subject
            .cluster
            .operator
            .map_or(SkewPolicy::Kubernetes, |operator| operator.skew_policy());
        let pinned = self.subject.pinned_version(to);
        for (pool, versions) in self.subject.cluster.node_pools.iter().zip(&state.pools) {
            let version = &versions.oldest;
            let fits = version.as_ref().is_some_and(|version| fits(cluster, version));
            if pool.metadata.deletion_timestamp.is_some() {
                let severity = if fits { Severity::Warning } else { serious };
                let path = JsonPath::fields("metadata.deletionTimestamp");
                self.add_to_pool(pool, severity, path, UpgradeRule::BeingDeleted);
                continue;
            }
            if self.has_unknown_nodes(pool) {
                let rule = UpgradeRule::PoolVersionUnknown { version: pool.version().to_owned() };
                self.add_to_pool(pool, serious, JsonPath::fields("status.version"), rule);
            }
            let Some(version) = version.clone() else { continue };
            self.check_held_release(pool, state, to);
            let version = match &versions.update {
                PoolUpdate::To(next) if next > cluster && fits => next.clone(),
                PoolUpdate::To(_) | PoolUpdate::None | PoolUpdate::Unknown => version,
            };
            let minor = version.minor();
            let cluster = cluster.clone();
            let (severity, rule) = if version > cluster {
                // The operator has refused the release of this new pool, so no node has it.
                let is_refused = pool.version().is_empty()
                    && has_status(pool.conditions(), VALID_RELEASE_IMAGE, ConditionStatus::False);
                let severity = if minor == cluster.minor() || is_refused {
                    Severity::Warning
                } else {
                    Severity::Refusal
                };
                (severity, UpgradeRule::PoolAhead { pool: version, cluster })
            } else if !fits {
                let oldest = SkewPolicy::Kubernetes.oldest(cluster.minor());
                (serious, UpgradeRule::PoolTooOld { pool: version, cluster, oldest })
            } else if let Some(cluster) =
                pinned.clone().filter(|pinned| version < *pinned && !self::fits(pinned, &version))
            {
                // The control plane has this version already, so the step does not make the skew worse.
                let oldest = SkewPolicy::Kubernetes.oldest(cluster.minor());
                (Severity::Warning, UpgradeRule::PoolTooOld { pool: version, cluster, oldest })
            } else if !supported.allows(cluster.minor(), minor) {
                let oldest = supported.oldest(cluster.minor());
                let rule = UpgradeRule::PoolUnsupported { pool: version, cluster, oldest };
                let is_required = self.subject.policy.keeps_supported_skew;
                (if is_required { serious } else { Severity::Warning }, rule)
            } else {
                continue;
            };
            self.add_to_pool(pool, severity, JsonPath::fields("status.version"), rule);
        }
    }

    /// Returns `true` if the version of a pool says nothing about its nodes.
    fn has_unknown_nodes(&self, pool: &NodePool) -> bool {
        // The version is that of the spec, however old these nodes are.
        let is_unreported = pool.version().is_empty()
            && pool
                .status
                .as_ref()
                .is_some_and(|status| status.replicas > Some(0) && status.nodes_info.is_none());
        is_unreported || (has_own_nodes(pool) && !self.subject.pool_state(pool).is_finished())
    }

    /// Refuses if the step makes the operator accept another release that it refuses for a pool now. The pool would roll at once.
    fn check_held_release(&mut self, pool: &NodePool, state: &State, to: &Release) {
        let minor = to.version().minor();
        let is_held = state.release.version().minor() < minor
            && has_status(pool.conditions(), VALID_RELEASE_IMAGE, ConditionStatus::False);
        let Some(running) = is_held.then(|| pool.version().parse().ok()).flatten() else { return };
        // During an update, some nodes may already have the version of the cluster.
        let running = version_update(pool).map_or(running, |_| state.release.version().clone());
        let image = &pool.spec.release.image;
        // These operators go by the spec of the cluster, so the nodes would be ahead of the control plane.
        let is_early = self
            .subject
            .cluster
            .operator
            .is_some_and(|operator| operator.newest() <= Minor::of_4(15));
        let rule = match self.subject.version_of(image, to) {
            None => UpgradeRule::PoolReleaseUnknown { image: image.clone() },
            Some(wanted) if wanted.minor() == minor && (is_early || wanted != *to.version()) => {
                let cause = format!(
                    "the operator refuses that release for this pool now, but would start to roll \
                     it out as soon as the control plane is upgraded to {}",
                    to.version()
                );
                UpgradeRule::SpecNotAllowed { running, wanted, cause }
            }
            Some(_) => return,
        };
        self.add_to_pool(pool, Severity::Refusal, JsonPath::fields("spec.release.image"), rule);
    }
}

impl Subject<'_> {
    /// Returns `true` if the steps may leave nodes of the version `pool` under a control plane of the version `cluster`.
    pub(in crate::upgrade) fn keeps_skew(
        &self,
        cluster: &ReleaseVersion,
        pool: &ReleaseVersion,
    ) -> bool {
        let operator = self.cluster.operator.filter(|_| self.policy.keeps_supported_skew);
        fits(cluster, pool)
            && operator.is_none_or(|it| it.skew_policy().allows(cluster.minor(), pool.minor()))
    }
}

/// Returns `true` if Kubernetes allows nodes of the version `pool` with a control plane of the version `cluster`.
fn fits(cluster: &ReleaseVersion, pool: &ReleaseVersion) -> bool {
    SkewPolicy::Kubernetes.allows(cluster.minor(), pool.minor())
}
