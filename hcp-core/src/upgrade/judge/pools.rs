//! Rules about the present state of a node pool.

use super::facts::is_untimed;
use super::subject::version_update;
use super::{Judge, PoolUpdate, PoolVersions};
use crate::api::{NodePool, UpgradeStrategy};
use crate::conditions::names::hosted_cluster_conditions::RECONCILIATION_ACTIVE;
use crate::platform::PlatformType;
use crate::upgrade::rollout::{Phase, RolloutState, node_versions, pool_rollout};
use crate::upgrade::{Release, UpgradeRule};
use crate::version::ReleaseVersion;
use crate::{JsonPath, Severity};

impl Judge<'_> {
    /// Judges a node pool, and returns its versions.
    pub(super) fn check_pool(&mut self, pool: &NodePool, target: &Release) -> PoolVersions {
        let in_spec = self.subject.version_of(&pool.spec.release.image, target);
        let next = self.subject.rolls_to(pool, target);
        let oldest = oldest_version(pool, in_spec.as_ref(), next.as_ref());
        if pool.metadata.deletion_timestamp.is_some() {
            return PoolVersions { oldest, update: next.map_or(PoolUpdate::None, PoolUpdate::To) };
        }
        if oldest.is_none() {
            let version = pool.version().to_owned();
            let rule = UpgradeRule::PoolVersionUnknown { version };
            self.add_to_pool(pool, Severity::Refusal, JsonPath::fields("status.version"), rule);
        }
        self.check_obstacles(Some(pool), pool.spec.paused_until.as_deref(), pool.conditions());
        let replace = pool.spec.management.replace.as_ref();
        if replace.is_some_and(|replace| replace.strategy == Some(UpgradeStrategy::OnDelete)) {
            let path = JsonPath::fields("spec.management.replace.strategy");
            self.add_to_pool(pool, Severity::Notice, path, UpgradeRule::OnDelete);
        }
        if matches!(pool.spec.platform.kind, PlatformType::None | PlatformType::IbmCloud) {
            let path = JsonPath::fields("status.version");
            self.add_to_pool(pool, Severity::Warning, path, UpgradeRule::NodesUnknown);
        }
        let state = self.subject.pool_state(pool);
        let may_update = version_update(pool).is_some() || state.phase() == Some(Phase::NotStarted);
        let update = match next {
            Some(next) => PoolUpdate::To(next),
            None if may_update && in_spec.is_none() => {
                let rule =
                    UpgradeRule::PoolReleaseUnknown { image: pool.spec.release.image.clone() };
                let path = JsonPath::fields("spec.release.image");
                self.add_to_pool(pool, Severity::Warning, path, rule);
                PoolUpdate::Unknown
            }
            None => PoolUpdate::None,
        };
        self.check_pool_rollout(pool, state);
        PoolVersions { oldest, update }
    }

    fn check_pool_rollout(&mut self, pool: &NodePool, state: RolloutState) {
        let (severity, rule) = match state {
            RolloutState::Finished | RolloutState::Deleting => return,
            RolloutState::Refused(by) if by.kind == RECONCILIATION_ACTIVE => return,
            RolloutState::Unproven => {
                let missing =
                    pool_rollout(pool, None, &self.subject.policy.rollout, self.subject.now)
                        .missing();
                (Severity::Warning, UpgradeRule::RolloutUnproven { missing })
            }
            state if is_untimed(&state, &pool.metadata) => {
                (Severity::Warning, UpgradeRule::AgeUnknown)
            }
            state if state.is_under_way() => {
                let state = state.to_string();
                (Severity::Notice, UpgradeRule::RolloutUnfinished { state })
            }
            state => {
                let state = state.to_string();
                (Severity::Warning, UpgradeRule::PoolFailed { state })
            }
        };
        self.add_to_pool(pool, severity, JsonPath::fields("status.conditions"), rule);
    }
}

/// Returns the oldest version that a node of the pool has, or is getting.
fn oldest_version(
    pool: &NodePool,
    in_spec: Option<&ReleaseVersion>,
    next: Option<&ReleaseVersion>,
) -> Option<ReleaseVersion> {
    let of_pool = match pool.version() {
        "" => in_spec.or(next)?.clone(),
        text => text.parse().ok()?,
    };
    let left_behind = node_versions(pool).min().filter(|node| node.minor() < of_pool.minor());
    next.cloned().into_iter().chain([left_behind.unwrap_or(of_pool)]).min()
}
