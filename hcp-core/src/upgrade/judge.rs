//! Applies the rules to a hosted cluster: to its present state, and to every step of an upgrade.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::Value;

use super::obstacle::{RISKS, obstacle};
use super::rollout::{
    Phase, RolloutState, Stuck, cluster_rollout, cluster_state, has_no_nodes, has_own_nodes,
    is_same, loaded_architecture, node_versions, pool_rollout, pool_state, waits_for_nodes,
    was_healthy,
};
use super::{Cluster, Release, Source, UpgradePolicy, UpgradeRule};
use crate::api::annotations::{
    ALLOW_UNSUPPORTED_KUBEVIRT_RHCOS_VARIANTS, CONTROL_PLANE_OPERATOR_IMAGE, FORCE_UPGRADE_TO,
    IMAGE_OVERRIDES, SKIP_RELEASE_IMAGE_VALIDATION,
};
use crate::api::read::ReadError;
use crate::api::{
    AvailabilityPolicy, ClusterVersionStatus, ControlPlaneVersionStatus, HostedCluster, NodePool,
    ReportedRelease, UpdateHistory, UpgradeStrategy,
};
use crate::conditions::names::hosted_cluster_conditions::{
    AVAILABLE, CLUSTER_VERSION_RELEASE_ACCEPTED, CLUSTER_VERSION_SUCCEEDING,
    CLUSTER_VERSION_UPGRADEABLE, DEGRADED, ETCD_AVAILABLE, ETCD_RECOVERY_ACTIVE, PROGRESSING,
    RECONCILIATION_ACTIVE, RECONCILIATION_SUCCEEDED, VALID_RELEASE_IMAGE,
};
use crate::conditions::names::node_pool_conditions::UPDATING_VERSION;
use crate::conditions::names::reasons::INPLACE_UPGRADE_FAILED;
use crate::conditions::{Condition, ConditionStatus, find, has_status};
use crate::features::FeatureSet;
use crate::pause::upstream::{self, UpstreamMeaning};
use crate::platform::{Architecture, NetworkType, PlatformType};
use crate::version::{Minor, ReleaseVersion, SkewPolicy};
use crate::{Finding, JsonPath, Rule as _, Severity, Time};

/// The versions at one point of an upgrade.
#[derive(Clone, Debug)]
pub(super) struct State {
    /// The release that is completely rolled out.
    pub(super) release: Release,
    /// The versions of [`Cluster::node_pools`]. The oldest node counts.
    pub(super) pools: Vec<Option<ReleaseVersion>>,
    /// The versions to which these pools are being updated.
    pub(super) next: Vec<Option<ReleaseVersion>>,
    /// The indices of the pools that may be getting a release whose version is not known. Another release could be a downgrade for them.
    pub(super) unknown: Vec<usize>,
    /// The newest version that some components already run.
    pub(super) begun: Option<ReleaseVersion>,
    /// `true` for the present, to which the conditions of the cluster apply.
    pub(super) is_present: bool,
}

/// Applies the rules and collects the findings.
pub(super) struct Judge<'a> {
    pub(super) cluster: &'a Cluster<'a>,
    pub(super) object: &'a HostedCluster,
    pub(super) policy: &'a UpgradePolicy,
    pub(super) now: Timestamp,
    pub(super) findings: Vec<Finding<UpgradeRule>>,
}

impl<'a> Judge<'a> {
    fn add(&mut self, severity: Severity, path: JsonPath, rule: UpgradeRule) {
        self.add_to(format!("HostedCluster {}", self.cluster.name()), severity, path, rule);
    }

    fn add_to_pool(
        &mut self,
        pool: &NodePool,
        severity: Severity,
        path: JsonPath,
        rule: UpgradeRule,
    ) {
        let namespace = pool.metadata.namespace.as_deref().unwrap_or_default();
        let name = pool.metadata.name.as_deref().unwrap_or_default();
        self.add_to(format!("NodePool {namespace}/{name}"), severity, path, rule);
    }

    fn add_to(&mut self, object: String, severity: Severity, path: JsonPath, rule: UpgradeRule) {
        // Nobody can accept on behalf of the operator.
        let optional = rule.source() != Source::HyperShift;
        let accepted = optional && self.policy.accepted.contains(rule.id());
        let severity = if accepted { severity.min(Severity::Warning) } else { severity };
        self.findings.push(Finding::new(severity, path, rule).of(object));
    }

    /// Judges the step from a state to the next release, without adding to the findings.
    pub(super) fn preview(&self, state: &State, to: &Release) -> Vec<Finding<UpgradeRule>> {
        let mut ahead = Judge { findings: Vec::new(), ..*self };
        ahead.step(state, to);
        ahead.findings
    }

    fn version(&self) -> Option<&'a ClusterVersionStatus> {
        self.object.status.as_ref()?.version.as_ref()
    }

    fn control_plane(&self) -> Option<&'a ControlPlaneVersionStatus> {
        self.object.status.as_ref()?.control_plane_version.as_ref()
    }

    /// Returns the history entry of the version that is completely rolled out.
    ///
    /// A cluster that never had nodes completes only its control plane. Operators before 4.20 do not report that, so the newest entry counts.
    fn completed(&self) -> Option<&'a UpdateHistory> {
        let follows = self.object.spec.control_plane_release.is_none();
        let control_plane =
            self.control_plane().filter(|_| follows).map_or(&[][..], |version| version.history());
        let history = self.version()?.history();
        let completed = history.iter().chain(control_plane).find(|entry| entry.is_completed());
        let is_enough = || self.has_no_nodes() || self.policy.accepted.contains("not-installed");
        completed.or_else(|| history.first().filter(|_| is_enough()))
    }

    /// Returns the versions that are being rolled out because of `spec.release`, as far as the status reports them.
    fn begun(&self) -> impl Iterator<Item = ReleaseVersion> {
        // With `spec.controlPlaneRelease`, the control plane does not follow `spec.release`.
        let follows = self.object.spec.control_plane_release.is_none();
        let control_plane = self.control_plane().filter(|_| follows);
        let desired = control_plane.and_then(|version| version.desired.as_ref());
        let desired = desired.or_else(|| self.version()?.desired.as_ref()).into_iter();
        let desired = desired.filter_map(|release| release.version.as_deref());
        let control_plane = control_plane.map(ControlPlaneVersionStatus::history);
        let histories = [self.version().map(ClusterVersionStatus::history), control_plane];
        let partial = histories.into_iter().flatten().flat_map(|history| {
            history.iter().take_while(|entry| !entry.is_completed()).map(UpdateHistory::version)
        });
        desired
            .chain(partial)
            .filter_map(|text| text.parse().ok())
            .chain(self.ahead().filter(|_| follows))
    }

    /// Returns the version that the control plane has last completed.
    fn control_plane_completed(&self) -> Option<ReleaseVersion> {
        let last = self.control_plane()?.history().iter().find(|entry| entry.is_completed())?;
        last.version().parse().ok()
    }

    /// Returns the version of the control plane, if the rest of the cluster is a minor version behind it.
    fn ahead(&self) -> Option<ReleaseVersion> {
        let rest: ReleaseVersion = self.completed()?.version().parse().ok()?;
        self.control_plane_completed().filter(|last| rest.minor() < last.minor())
    }

    /// Returns the newest version that a component begins to run because of `spec.release`.
    ///
    /// `HyperShift` changes the control plane before the cluster version operator reads the release. Operators before 4.20 do not report this.
    fn newest_begun(&self, rollout: &RolloutState, target: &Release) -> Option<ReleaseVersion> {
        let is_handed_over = self.is_handed_over(rollout);
        let wanted = is_handed_over.then(|| self.release_of_spec(target)).flatten();
        self.begun().chain(wanted.map(|release| release.version().clone())).max()
    }

    /// Returns `true` if components of the control plane may already run the release in `spec.release`.
    fn is_handed_over(&self, rollout: &RolloutState) -> bool {
        // The operator found this image before, and now the registry fails.
        let was_valid = || {
            self.annotation(SKIP_RELEASE_IMAGE_VALIDATION).is_none()
                && self.is(CLUSTER_VERSION_UPGRADEABLE, ConditionStatus::True)
        };
        // If a release is blocked from the start, `Progressing` stays `False` and keeps its time.
        let completed = || self.completed()?.completion_time.value().map(Time::timestamp);
        let had_begun = |by: &Condition| completed().is_some_and(|at| by.since() > Some(at));
        let is_handed_over = match rollout {
            RolloutState::Refused(by) if by.kind == PROGRESSING => {
                was_valid() || self.control_plane().is_none() && had_begun(by)
            }
            RolloutState::Refused(by) if by.kind == VALID_RELEASE_IMAGE => {
                by.reason() == "PayloadArchNotFound" && self.is(PROGRESSING, ConditionStatus::True)
                    || self.control_plane().is_none()
                        && find(self.object.conditions(), PROGRESSING).is_some_and(had_begun)
            }
            RolloutState::Refused(by) if by.kind == RECONCILIATION_ACTIVE => {
                self.control_plane().is_none()
                    && find(self.object.conditions(), PROGRESSING).is_some_and(had_begun)
            }
            RolloutState::Refused(by) => by.kind == CLUSTER_VERSION_RELEASE_ACCEPTED,
            // Any edit of the object leads to this state, also in the middle of a rollout.
            state if state.phase() == Some(Phase::NotStarted) => {
                self.control_plane().is_none()
                    && find(self.object.conditions(), PROGRESSING)
                        .is_some_and(|it| it.status == ConditionStatus::True && had_begun(it))
            }
            state => state.is_under_way() || matches!(state, RolloutState::Stuck(_)),
        };
        is_handed_over && self.object.spec.control_plane_release.is_none()
    }

    fn is(&self, kind: &str, status: ConditionStatus) -> bool {
        has_status(self.object.conditions(), kind, status)
    }

    fn has_no_nodes(&self) -> bool {
        has_no_nodes(self.object, self.cluster.node_pools.iter().copied())
    }

    fn annotation(&self, name: &str) -> Option<&'a str> {
        let annotations = self.object.metadata.annotations.as_ref()?;
        annotations.get(name).map(String::as_str)
    }

    /// Returns `true` if the hosted cluster needs no further step to the target.
    pub(super) fn is_at(&self, state: &State, target: &Release) -> bool {
        let spec = &self.object.spec.release;
        let image = if state.is_present { &*spec.image } else { state.release.image() };
        state.release.version() == target.version() && is_same(image, target.image())
    }

    /// Judges the present state. Returns it, and the release that is being rolled out.
    pub(super) fn inspect(&mut self, target: &Release) -> Option<(State, Option<Release>)> {
        self.input();
        if self.object.metadata.deletion_timestamp.is_some() {
            let path = JsonPath::fields("metadata.deletionTimestamp");
            self.add(Severity::Refusal, path, UpgradeRule::BeingDeleted);
        }
        let next: Vec<_> =
            self.cluster.node_pools.iter().map(|pool| self.rolls_to(pool, target)).collect();
        let (pools, unknown) = self.pools(&next, target);
        let rollout = cluster_state(self.object, &self.policy.rollout, self.now);
        let release = self.running(&rollout, target);
        // Most conditions are bad until the installation is finished.
        let conditions = if release.is_some() { self.object.conditions() } else { &[] };
        self.obstacles(None, self.object.spec.paused_until.as_deref(), conditions);
        let Some(release) = release else {
            let path = JsonPath::fields("status.version.history");
            // Without a version, no other rule applies. So nobody can accept this.
            let finding = Finding::new(Severity::Refusal, path, UpgradeRule::NotInstalled);
            self.findings.push(finding.of(format!("HostedCluster {}", self.cluster.name())));
            return None;
        };
        let begun = self.newest_begun(&rollout, target);
        let state = State { release, pools, next, unknown, begun, is_present: true };
        self.no_return(&state, &rollout, target);
        let rolling = self.rollout(rollout, &state, target);
        Some((state, rolling))
    }

    /// Returns the release that is completely rolled out. The image is that of the spec, if the spec asks for this release.
    fn running(&self, rollout: &RolloutState, target: &Release) -> Option<Release> {
        let entry = self.completed()?;
        let version = entry.version().parse().ok()?;
        let in_spec = || self.release_of_spec(target);
        let is_of_spec = *rollout == RolloutState::Finished
            || in_spec().is_some_and(|release| *release.version() == version);
        let image = if is_of_spec { &*self.object.spec.release.image } else { entry.image() };
        Some(Release::reported(version, image.to_owned()))
    }

    /// Refuses to go back from a release that is only partly rolled out. Some components already run it.
    fn no_return(&mut self, state: &State, rollout: &RolloutState, target: &Release) {
        if self.is_handed_over(rollout) && self.release_of_spec(target).is_none() {
            let image = self.object.spec.release.image.clone();
            let path = JsonPath::fields("spec.release.image");
            self.add(Severity::Refusal, path, UpgradeRule::ReleaseUnknown { image });
        }
        let Some(from) = state.begun.clone() else { return };
        let to = target.version().clone();
        // A failed attempt to go back has overwritten the release that the operator had begun with.
        if matches!(rollout, RolloutState::Refused(by) if by.kind == VALID_RELEASE_IMAGE)
            && self.is_handed_over(rollout)
            && from <= *state.release.version()
            && to.minor() == state.release.version().minor()
        {
            let rule = UpgradeRule::MayHaveBegun { release: "a newer release".to_owned() };
            self.add(Severity::Refusal, JsonPath::fields("status.version"), rule);
        }
        if from > *state.release.version() && to < from {
            let is_refused = matches!(rollout, RolloutState::Refused(by) if by.kind != CLUSTER_VERSION_RELEASE_ACCEPTED);
            let is_guessed = (is_refused || rollout.phase() == Some(Phase::NotStarted))
                && self.begun().all(|begun| begun <= to);
            let rule = if is_guessed {
                UpgradeRule::MayHaveBegun { release: from.to_string() }
            } else {
                downgrade(from, to)
            };
            self.add(Severity::Refusal, JsonPath::fields("status.version"), rule);
        }
    }

    /// Judges whether the policy is valid and the input complete.
    fn input(&mut self) {
        for id in self.policy.accepted.iter().filter(|id| !UpgradeRule::IDS.contains(&&***id)) {
            let rule = UpgradeRule::UnknownRule { id: id.clone() };
            let path = JsonPath::fields("accepted");
            self.add_to("UpgradePolicy".to_owned(), Severity::Refusal, path, rule);
        }
        for error in &self.cluster.unreadable {
            let Finding { severity, object, path, rule } = unusable(error);
            self.add_to(object, severity, path, rule);
        }
        if self.cluster.operator.is_none() {
            self.add(Severity::Refusal, JsonPath::root(), UpgradeRule::OperatorUnknown);
        }
        if self.cluster.node_pools.is_empty() && !self.cluster.complete {
            self.add(Severity::Refusal, JsonPath::root(), UpgradeRule::NoNodePools);
        } else if self.cluster.node_pools.is_empty()
            && matches!(self.object.spec.platform.kind, PlatformType::None | PlatformType::IbmCloud)
        {
            self.add(Severity::Warning, JsonPath::root(), UpgradeRule::NodesUnknown);
        }
        if self.object.spec.other.contains_key("autoNode") {
            self.add(
                Severity::Warning,
                JsonPath::fields("spec.autoNode"),
                UpgradeRule::NodesUnknown,
            );
        }
    }

    /// Judges `spec.pausedUntil` and the conditions of a node pool, or of the hosted cluster.
    fn obstacles(
        &mut self,
        pool: Option<&NodePool>,
        paused_until: Option<&str>,
        conditions: &[Condition],
    ) {
        let (now, patience) = (self.now, self.policy.rollout.start);
        // A release that the operator refuses is a finding of its own, and the target may be the remedy.
        let has_cause = has_status(conditions, VALID_RELEASE_IMAGE, ConditionStatus::False);
        let mut add = |severity, path, rule| match pool {
            // The upgrade of the control plane does not need the pool.
            Some(pool) => self.add_to_pool(pool, Severity::Warning, path, rule),
            None => self.add(severity, path, rule),
        };
        let mut is_paused = false;
        if let Some(text) = paused_until {
            let meaning = upstream::parse(text).meaning;
            is_paused = meaning.pauses_at(now);
            let path = JsonPath::fields("spec.pausedUntil");
            if is_paused {
                add(Severity::Refusal, path, UpgradeRule::Paused { until: text.to_owned() });
            } else if meaning == UpstreamMeaning::Invalid {
                add(Severity::Warning, path, UpgradeRule::PauseInvalid { value: text.to_owned() });
            }
        }
        for condition in conditions {
            let Some((severity, remedy)) = obstacle(condition) else { continue };
            if is_paused && condition.kind == RECONCILIATION_ACTIVE {
                continue;
            }
            let path = JsonPath::fields("status.conditions").key(&condition.kind);
            let lasts = condition.may_have_lasted(patience, now);
            let text = condition.to_string();
            // The operator does not always reset this condition, so a person can accept it.
            let gave_up = condition.kind == ETCD_RECOVERY_ACTIVE
                && (lasts || condition.status != ConditionStatus::True);
            let is_explained = has_cause && condition.message().contains("release");
            if condition.kind == RECONCILIATION_SUCCEEDED && lasts && !is_explained || gave_up {
                add(Severity::Refusal, path, UpgradeRule::ReconciliationFails { condition: text });
            } else if RISKS.contains(&&*condition.kind) {
                add(severity, path, UpgradeRule::ServersAtRisk { condition: text, remedy });
            } else {
                add(severity, path, UpgradeRule::Obstacle { condition: text, remedy });
            }
        }
    }

    /// Judges the node pools, and returns [`State::pools`] and [`State::unknown`].
    fn pools(
        &mut self,
        next: &[Option<ReleaseVersion>],
        target: &Release,
    ) -> (Vec<Option<ReleaseVersion>>, Vec<usize>) {
        let mut unknown = Vec::new();
        let mut versions = Vec::with_capacity(self.cluster.node_pools.len());
        for (pool, next) in self.cluster.node_pools.iter().zip(next) {
            let version = match pool.version() {
                "" => self.version_of(&pool.spec.release.image, target).or_else(|| next.clone()),
                text => text.parse().ok(),
            };
            let version = version.map(|version| {
                node_versions(pool)
                    .min()
                    .filter(|it| it.minor() < version.minor())
                    .unwrap_or(version)
            });
            versions.push(version.and_then(|it| next.clone().into_iter().chain([it]).min()));
            if pool.metadata.deletion_timestamp.is_some() {
                continue;
            }
            if versions.last().is_some_and(Option::is_none) {
                let version = pool.version().to_owned();
                let rule = UpgradeRule::PoolVersionUnknown { version };
                self.add_to_pool(pool, Severity::Refusal, JsonPath::fields("status.version"), rule);
            }
            self.obstacles(Some(pool), pool.spec.paused_until.as_deref(), pool.conditions());
            let replace = pool.spec.management.replace.as_ref();
            if replace.is_some_and(|replace| replace.strategy == Some(UpgradeStrategy::OnDelete)) {
                let path = JsonPath::fields("spec.management.replace.strategy");
                self.add_to_pool(pool, Severity::Notice, path, UpgradeRule::OnDelete);
            }
            if matches!(pool.spec.platform.kind, PlatformType::None | PlatformType::IbmCloud) {
                let path = JsonPath::fields("status.version");
                self.add_to_pool(pool, Severity::Warning, path, UpgradeRule::NodesUnknown);
            }
            let state = pool_state(pool, &self.policy.rollout, self.now);
            if next.is_none()
                && (version_update(pool).is_some() || state.phase() == Some(Phase::NotStarted))
                && self.version_of(&pool.spec.release.image, target).is_none()
            {
                unknown.push(versions.len() - 1);
                let rule =
                    UpgradeRule::PoolReleaseUnknown { image: pool.spec.release.image.clone() };
                let path = JsonPath::fields("spec.release.image");
                self.add_to_pool(pool, Severity::Warning, path, rule);
            }
            let (severity, rule) = match state {
                RolloutState::Finished | RolloutState::Deleting => continue,
                RolloutState::Refused(by) if by.kind == RECONCILIATION_ACTIVE => continue,
                RolloutState::Unproven => {
                    let missing =
                        pool_rollout(pool, None, &self.policy.rollout, self.now).missing();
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
        (versions, unknown)
    }

    /// Judges the last rollout of the control plane. Returns its release while the rollout is under way.
    fn rollout(
        &mut self,
        rollout: RolloutState,
        present: &State,
        target: &Release,
    ) -> Option<Release> {
        let (running, wanted) = (present.release.version(), self.release_of_spec(target));
        if let Some(wanted) = &wanted
            && let Some(cause) = self.forbidden(&rollout, present, wanted, target)
        {
            let wanted = wanted.version().clone();
            // The advice must not undo a release that has begun.
            let running = self.begun().filter(|it| *it != wanted).fold(running.clone(), Ord::max);
            // The target may be what puts the spec right.
            let is_undone = *target.version() == running;
            let severity = if is_undone { Severity::Warning } else { Severity::Refusal };
            let rule = UpgradeRule::SpecNotAllowed { running, wanted, cause };
            self.add(severity, JsonPath::fields("spec.release.image"), rule);
            return None;
        }
        // Somebody went back from a release that is partly rolled out. The target goes forward again, so it must not wait.
        if rollout.is_under_way()
            && let Some(wanted) = &wanted
            && let Some(begun) = present.begun.clone()
            && (wanted.version().minor() < begun.minor() && begun <= *target.version())
        {
            let wanted = wanted.version().clone();
            let cause = downgrade(begun.clone(), wanted.clone()).to_string();
            let rule = UpgradeRule::SpecNotAllowed { running: begun, wanted, cause };
            self.add(Severity::Warning, JsonPath::fields("spec.release.image"), rule);
            return None;
        }
        if waits_for_nodes(&rollout, self.object, self.cluster.node_pools.iter().copied()) {
            let path = JsonPath::fields("status.conditions");
            self.add(Severity::Notice, path, UpgradeRule::NoNodes);
            return wanted.filter(|wanted| {
                (wanted == target || self.policy.via.contains(wanted))
                    && wanted.version() != running
            });
        }
        let newest = self.version().and_then(|version| version.history().first());
        let is_settled = newest.is_some_and(UpdateHistory::is_completed);
        let is_begun = wanted
            .as_ref()
            .is_some_and(|wanted| self.begun().any(|version| version == *wanted.version()));
        // A control plane is often degraded while it changes.
        if is_settled || !is_begun {
            self.health(&rollout);
        }
        let is_explained = |finding: &Finding<_>| {
            finding.severity == Severity::Refusal
                && matches!(
                    finding.rule,
                    UpgradeRule::Obstacle { .. } | UpgradeRule::ServersAtRisk { .. }
                )
        };
        let (severity, rule) = match rollout {
            RolloutState::Finished if find(self.object.conditions(), ETCD_AVAILABLE).is_none() => {
                let missing = format!("{ETCD_AVAILABLE} is absent");
                (Severity::Refusal, UpgradeRule::RolloutUnproven { missing })
            }
            RolloutState::Finished | RolloutState::Deleting => return None,
            // The pause is a finding of its own.
            RolloutState::Refused(by) if by.kind == RECONCILIATION_ACTIVE => return None,
            RolloutState::Unproven if self.findings.iter().any(is_explained) => return None,
            RolloutState::Unproven => {
                let rollout = cluster_rollout(self.object, None, &self.policy.rollout, self.now);
                let missing = rollout.missing();
                (Severity::Refusal, UpgradeRule::RolloutUnproven { missing })
            }
            RolloutState::Refused(by) if self.cures(&by, present, target) => {
                if !is_settled
                    && !self.has_no_nodes()
                    && present.begun.as_ref() != Some(target.version())
                {
                    let rule = UpgradeRule::RolloutUnfinished { state: "interrupted".to_owned() };
                    self.add(Severity::Refusal, JsonPath::fields("status.version.history"), rule);
                }
                (Severity::Warning, UpgradeRule::ReleaseRefused { condition: by.to_string() })
            }
            RolloutState::Refused(by) => {
                (Severity::Refusal, UpgradeRule::SpecRefused { condition: by.to_string() })
            }
            state if state.is_under_way() => {
                // The spec was just changed to the target, while another release is still being rolled out.
                // Without nodes, that one is never finished.
                let is_early = state == RolloutState::NotStarted
                    && !is_settled
                    && !is_begun
                    && !self.has_no_nodes();
                if wanted.as_ref() == Some(target) && !is_early {
                    if is_untimed(&state, &self.object.metadata) {
                        self.add(
                            Severity::Warning,
                            JsonPath::fields("metadata"),
                            UpgradeRule::AgeUnknown,
                        );
                    }
                    return wanted;
                }
                let rule = UpgradeRule::RolloutUnfinished { state: state.to_string() };
                let is_accepted = self.policy.accepted.contains(rule.id());
                self.add(Severity::Refusal, JsonPath::fields("status.conditions"), rule);
                return wanted.filter(|_| !is_accepted);
            }
            state => (Severity::Refusal, UpgradeRule::RolloutFailed { state: state.to_string() }),
        };
        self.add(severity, JsonPath::fields("status.conditions"), rule);
        None
    }

    /// Returns `true` if the target may end the operator's refusal of the spec.
    fn cures(&self, refusal: &Condition, present: &State, target: &Release) -> bool {
        let (running, spec) = (present.release.version(), &self.object.spec);
        let is_too_old = present.begun.as_ref() > Some(running)
            || self
                .cluster
                .operator
                .is_some_and(|it| running.minor() < it.oldest(&spec.platform.kind));
        // If the running release is refused for another reason, the registry or the pull secret is the cause.
        let is_running = self.release_of_spec(target).is_some_and(|it| it.version() == running);
        let is_forced = refusal.kind == PROGRESSING
            && self.annotation(FORCE_UPGRADE_TO) == Some(target.image());
        [VALID_RELEASE_IMAGE, PROGRESSING, CLUSTER_VERSION_RELEASE_ACCEPTED]
            .contains(&&*refusal.kind)
            && !is_same(&spec.release.image, target.image())
            && (is_too_old || !is_running || is_forced || target.version() == running)
    }

    /// Judges the health of the control plane before a rollout. Later, the state of the rollout includes it.
    fn health(&mut self, rollout: &RolloutState) {
        if !matches!(rollout, RolloutState::NotStarted | RolloutState::Refused(_)) {
            return;
        }
        let conditions = self.object.conditions();
        let healthy = [
            (AVAILABLE, ConditionStatus::True),
            (DEGRADED, ConditionStatus::False),
            // The operators inside the cluster fail without nodes.
            (CLUSTER_VERSION_SUCCEEDING, ConditionStatus::True),
        ];
        let count = if self.has_no_nodes() { 2 } else { 3 };
        let bad = healthy.into_iter().take(count).find_map(|(kind, status)| {
            find(conditions, kind).filter(|condition| condition.status != status)
        });
        if let Some(condition) = bad {
            let state = RolloutState::Unhealthy(condition.clone()).to_string();
            let path = JsonPath::fields("status.conditions");
            self.add(Severity::Refusal, path, UpgradeRule::RolloutFailed { state });
        }
    }

    /// Returns the reason why the spec must not ask for this release, if there is one and the spec can still be corrected.
    fn forbidden(
        &self,
        rollout: &RolloutState,
        present: &State,
        wanted: &Release,
        target: &Release,
    ) -> Option<String> {
        let (running, wanted_version) = (present.release.version(), wanted.version());
        if let RolloutState::Refused(by) = rollout {
            // The end of a pause, or an acknowledgement, would start this release, and the operator does not know all rules.
            let is_held = [PROGRESSING, RECONCILIATION_ACTIVE].contains(&&*by.kind)
                && ![running, target.version()].contains(&wanted_version)
                && !self.is_handed_over(rollout)
                && self.begun().all(|version| version != *wanted_version);
            let findings = is_held.then(|| self.preview(present, wanted))?;
            let is_ours =
                |it: &&Finding<UpgradeRule>| forbids(it) && it.rule.source() != Source::HyperShift;
            return Some(findings.iter().find(is_ours)?.rule.to_string());
        }
        let is_reversible = match rollout {
            // Any edit of the object leads to this state, also in the middle of a rollout.
            RolloutState::NotStarted
            | RolloutState::Stuck(Stuck { phase: Phase::NotStarted, .. }) => {
                wanted_version != running
                    && !self.is_handed_over(rollout)
                    && !self.begun().any(|version| version == *wanted_version)
            }
            RolloutState::Stuck(_) => wanted_version < running,
            state => state.is_under_way() && wanted_version < running,
        };
        let findings = is_reversible.then(|| self.preview(present, wanted))?;
        let refusal = findings.iter().find(|finding| forbids(finding))?;
        Some(refusal.rule.to_string())
    }

    /// Returns the release in `spec.release`, if its version is known.
    fn release_of_spec(&self, target: &Release) -> Option<Release> {
        let image = &self.object.spec.release.image;
        Some(Release::reported(self.version_of(image, target)?, image.clone()))
    }

    /// Returns the version in `spec.controlPlaneRelease`, if it is set and known.
    fn pinned_version(&self, target: &Release) -> Option<ReleaseVersion> {
        self.version_of(&self.object.spec.control_plane_release.as_ref()?.image, target)
    }

    /// Returns the version of an image that the cluster or the policy knows.
    fn version_of(&self, image: &str, target: &Release) -> Option<ReleaseVersion> {
        let mut known = std::iter::once(target).chain(&self.policy.via);
        if let Some(release) = known.find(|release| is_same(release.image(), image)) {
            return Some(release.version().clone());
        }
        let desired = self.version().and_then(|version| version.desired.as_ref()).into_iter();
        let control_plane = self.control_plane().and_then(|version| version.desired.as_ref());
        let updates = self.version().and_then(|version| version.available_updates.value());
        let reported = desired.chain(control_plane).chain(updates.into_iter().flatten());
        let mut reported = reported.filter(|release| is_same(release.image(), image));
        let earlier = || {
            self.version()?
                .history()
                .iter()
                .find(|it| is_same(it.image(), image))?
                .version()
                .parse()
                .ok()
        };
        ReleaseVersion::of_image(image).or_else(|| reported.find_map(version_in)).or_else(earlier)
    }

    /// Judges the step from a state to the next release of the control plane.
    pub(super) fn step(&mut self, state: &State, to: &Release) {
        let from = state.release.version();
        let path = || JsonPath::fields("spec.release.image");
        let (old, new) = (from.minor(), to.version().minor());
        // 4.23 and 5.0 are the same minor version, but HyperShift does not always know it.
        let [one, other] = [from, to.version()].map(ReleaseVersion::as_semver);
        if to.version() < from || other.major < one.major {
            self.add(Severity::Refusal, path(), downgrade(from.clone(), to.version().clone()));
        } else if let from = self.oldest_part(state, to)
            && new > from.minor().plus(1)
        {
            let (to, next) = (to.version().clone(), from.minor().plus(1));
            self.add(Severity::Refusal, path(), UpgradeRule::MinorSkip { from, to, next });
        }
        if to.version().is_prerelease() {
            let rule = UpgradeRule::Prerelease { version: to.version().clone() };
            self.add(Severity::Warning, path(), rule);
        }
        self.operator(to);
        self.image(to);
        self.pinned(to, new > old);
        if new > old {
            self.new_minor();
        }
        if state.is_present {
            self.etcd();
            let configuration = self.object.spec.configuration.as_ref();
            let proxy = configuration.and_then(|it| it.other.get("proxy"));
            if proxy.is_some_and(|it| it["httpsProxy"].as_str() > Some("")) {
                let path = JsonPath::fields("spec.configuration.proxy");
                self.add(Severity::Notice, path, UpgradeRule::ProxyRollsNodes);
            }
            // The operator compares with the release that is being rolled out.
            let desired = self.version().and_then(|version| version.desired.as_ref());
            let desired = desired.and_then(version_in);
            let latest: ReleaseVersion = desired.unwrap_or_else(|| from.clone());
            let latest = latest.as_semver();
            let is_new = (latest.major, latest.minor) != (other.major, other.minor);
            self.upgradeable(to, is_new && to.version() >= from);
            if to.version() != from {
                self.offered(to, is_new && new == old.plus(1));
            }
        }
        self.skew(state, to);
    }

    /// Judges the members of etcd, which a new control plane restarts one by one.
    fn etcd(&mut self) {
        let spec = &self.object.spec;
        if spec.controller_availability_policy == Some(AvailabilityPolicy::SingleReplica)
            || spec.etcd.as_ref().is_some_and(|etcd| etcd.unmanaged.is_some())
        {
            return;
        }
        let (severity, rule) = match self.cluster.etcd_members_down {
            Some(1..) => (Severity::Refusal, UpgradeRule::EtcdMemberDown),
            _ if spec.has_etcd_shards() => (Severity::Warning, UpgradeRule::ShardsUnknown),
            Some(_) => return,
            None => (Severity::Notice, UpgradeRule::EtcdUnknown),
        };
        self.add(severity, JsonPath::fields("spec.etcd"), rule);
    }

    /// Returns the version of the cluster, or of its control plane if `spec.controlPlaneRelease` has kept that behind.
    fn oldest_part(&self, state: &State, to: &Release) -> ReleaseVersion {
        let own = self.control_plane_completed().or_else(|| self.pinned_version(to));
        let own = own.filter(|_| state.is_present);
        own.into_iter().fold(state.release.version().clone(), Ord::min)
    }

    fn operator(&mut self, to: &Release) {
        let Some(operator) = self.cluster.operator else { return };
        let path = || JsonPath::fields("spec.release.image");
        // The operator validates the release of the control plane. An older one than the target must be removed.
        let pinned = self.pinned_version(to);
        let version =
            pinned.filter(|it| it >= to.version()).unwrap_or_else(|| to.version().clone());
        let platform = &self.object.spec.platform.kind;
        // The annotation lifts the special limit of KubeVirt.
        let any_image = self.annotation(ALLOW_UNSUPPORTED_KUBEVIRT_RHCOS_VARIANTS) == Some("true");
        let limits = if any_image { &PlatformType::None } else { platform };
        let (newest, oldest) = (operator.newest(), operator.oldest(limits));
        let is_validated = self.annotation(SKIP_RELEASE_IMAGE_VALIDATION).is_none();
        let severity = if is_validated { Severity::Refusal } else { Severity::Warning };
        if version.minor() > newest {
            self.add(severity, path(), UpgradeRule::AboveOperator { version, newest });
        } else if version.minor() < oldest {
            let platform = platform.clone();
            let rule = UpgradeRule::BelowMinimum { version, platform, oldest };
            self.add(severity, path(), rule);
        }
        let documented = matches!(platform, PlatformType::Agent | PlatformType::KubeVirt);
        if newest <= Minor::of_4(15) && !documented {
            let rule = UpgradeRule::UndocumentedPlatform { platform: platform.clone() };
            self.add(Severity::Notice, JsonPath::fields("spec.platform.type"), rule);
        }
    }

    /// Returns the architecture of the running release, or `multi`. Older operators do not write `payloadArch`.
    fn architecture(&self) -> Option<String> {
        let reported = self.object.status.as_ref()?.payload_arch.as_ref();
        let in_tag = self.object.spec.release.image.ends_with("-multi").then_some("multi");
        let loaded = || loaded_architecture(self.object).or(in_tag).map(str::to_lowercase);
        reported.map(|it| it.as_str().to_lowercase()).or_else(loaded)
    }

    /// Judges what the cluster and its update service know about the image.
    fn image(&mut self, to: &Release) {
        if let Some(image) = Architecture::of_image(to.image()) {
            if let Some(running) = self.architecture().filter(|it| it != image.as_str()) {
                let rule = UpgradeRule::ArchitectureChanges { image: image.clone(), running };
                self.add(Severity::Refusal, JsonPath::fields("status.payloadArch"), rule);
            }
            for pool in &self.cluster.node_pools {
                let nodes = pool.spec.arch.clone().unwrap_or(Architecture::Amd64);
                if nodes != image && pool.metadata.deletion_timestamp.is_none() {
                    let rule = UpgradeRule::WrongArchitecture { image: image.clone(), nodes };
                    let path = JsonPath::fields("spec.arch");
                    self.add_to_pool(pool, Severity::Refusal, path, rule);
                }
            }
        }
        let Some(status) = self.version() else { return };
        let updates = status.available_updates.value().map_or(&[][..], Vec::as_slice);
        // The update service names images by their digests.
        let updates = if to.image().contains('@') { updates } else { &[] };
        let releases = status.desired.iter().chain(updates);
        let releases = releases.map(|release| (release.image(), release.version.as_deref()));
        let history = status.history().iter().map(|entry| (entry.image(), Some(entry.version())));
        let risky = status.other.get("conditionalUpdates").and_then(Value::as_array);
        let others = risky.into_iter().flatten().map(|it| &it["release"]);
        let others = others.filter_map(|it| Some((it["image"].as_str()?, it["version"].as_str())));
        let mut same =
            releases.chain(history).chain(others).filter(|(image, _)| is_same(image, to.image()));
        let found = same.find_map(|(_, version)| version?.parse::<ReleaseVersion>().ok());
        if let Some(found) = found.filter(|found| found != to.version()) {
            let rule = UpgradeRule::WrongImage { image: to.image().to_owned(), found };
            self.add(Severity::Refusal, JsonPath::fields("status.version"), rule);
        }
        let update = risky.and_then(|updates| {
            let version = to.version().to_string();
            updates.iter().find(|one| one["release"]["version"] == *version)
        });
        let conditions = update.and_then(|update| update["conditions"].as_array());
        let risk = conditions
            .into_iter()
            .flatten()
            .find(|condition| condition["type"] == "Recommended" && condition["status"] != "True");
        if let Some(risk) = risk {
            let message = risk["message"].as_str().unwrap_or_default().to_owned();
            let path = JsonPath::fields("status.version.conditionalUpdates");
            // Unknown means that the cluster could not evaluate the risk.
            let applies = risk["status"] == "False";
            let severity = if applies { Severity::Refusal } else { Severity::Warning };
            let version = to.version().clone();
            self.add(severity, path, UpgradeRule::KnownRisk { version, message });
        }
    }

    /// Judges whether the update service offers the release, as far as the cluster asks about this minor version.
    fn offered(&mut self, to: &Release, new_minor: bool) {
        let Some(status) = self.version() else { return };
        let available = status.available_updates.value().into_iter().flatten();
        let risky = status.other.get("conditionalUpdates").and_then(Value::as_array);
        let risky = risky.into_iter().flatten();
        let offered = available
            .filter_map(|release| release.version.as_deref())
            .chain(risky.filter_map(|update| update["release"]["version"].as_str()));
        // Most updates are of another minor version, and parsing takes time.
        let version = to.version().as_semver();
        let minor = format!("{}.{}.", version.major, version.minor);
        let offered = offered.filter(|text| text.starts_with(&minor));
        let offered: Vec<ReleaseVersion> = offered.filter_map(|text| text.parse().ok()).collect();
        if let Some(newest) = offered.iter().max()
            && !offered.contains(to.version())
        {
            let (version, newest) = (to.version().clone(), newest.clone());
            let path = JsonPath::fields("status.version.availableUpdates");
            self.add(Severity::Warning, path, UpgradeRule::NotOffered { version, newest });
        } else if let Some(channel) =
            self.object.spec.channel.as_ref().filter(|_| new_minor && offered.is_empty())
            && channel.rsplit('-').next().and_then(|it| it.parse().ok())
                >= Some(to.version().minor())
        {
            let rule =
                UpgradeRule::NoUpdatePath { channel: channel.clone(), minor: to.version().minor() };
            self.add(Severity::Warning, JsonPath::fields("spec.channel"), rule);
        }
    }

    /// Judges settings that override the release, or images of it, or its validation.
    fn pinned(&mut self, to: &Release, new_minor: bool) {
        if let Some(release) = &self.object.spec.control_plane_release {
            let path = || JsonPath::fields("spec.controlPlaneRelease");
            let version = self.version_of(&release.image, to);
            let is_behind = version.as_ref().is_none_or(|version| version < to.version());
            if is_behind && !is_same(&release.image, to.image()) {
                let rule = UpgradeRule::ControlPlanePinned { image: release.image.clone() };
                self.add(Severity::Refusal, path(), rule);
            }
            let running = self.control_plane().and_then(|version| version.desired.as_ref());
            let running = running.and_then(version_in).max(self.ahead());
            if let (Some(from), Some(to)) = (running, version)
                && to < from
            {
                self.add(Severity::Refusal, path(), downgrade(from, to));
            }
        }
        for name in [CONTROL_PLANE_OPERATOR_IMAGE, IMAGE_OVERRIDES] {
            if let Some(value) = self.annotation(name) {
                let path = JsonPath::fields("metadata.annotations").key(name);
                let rule = UpgradeRule::ImagesPinned { images: value.to_owned() };
                let severity = if new_minor { Severity::Refusal } else { Severity::Warning };
                self.add(severity, path, rule);
            }
        }
        if self.annotation(SKIP_RELEASE_IMAGE_VALIDATION).is_some() {
            let path = JsonPath::fields("metadata.annotations").key(SKIP_RELEASE_IMAGE_VALIDATION);
            self.add(Severity::Warning, path, UpgradeRule::ValidationSkipped);
        }
    }

    /// Judges settings that rule out new minor versions.
    fn new_minor(&mut self) {
        let spec = &self.object.spec;
        let network = spec.networking.as_ref().and_then(|network| network.network_type.as_ref());
        if network == Some(&NetworkType::OpenShiftSdn) {
            let path = JsonPath::fields("spec.networking.networkType");
            self.add(Severity::Refusal, path, UpgradeRule::SdnMinorUpgrade);
        }
        let gate = spec.configuration.as_ref().and_then(|found| found.feature_gate.as_ref());
        let set = gate.and_then(|gate| gate.feature_set.as_ref());
        if let Some(set) = set.filter(|set| FeatureSet::is_final(set)) {
            let path = JsonPath::fields("spec.configuration.featureGate.featureSet");
            self.add(Severity::Refusal, path, UpgradeRule::FeatureSet { set: set.clone() });
        }
    }

    /// Judges `ClusterVersionUpgradeable` and the annotation that overrides it.
    ///
    /// Source: `HyperShift`, `isUpgrading`.
    fn upgradeable(&mut self, to: &Release, new_minor: bool) {
        let condition = find(self.object.conditions(), CLUSTER_VERSION_UPGRADEABLE);
        let force = self.annotation(FORCE_UPGRADE_TO);
        let blocking = condition.filter(|found| found.status != ConditionStatus::True);
        let pinned = self.object.spec.control_plane_release.as_ref();
        let image = pinned.map_or_else(|| to.image(), |release| &release.image);
        if let Some(annotation) = force.filter(|forced| *forced != image) {
            let severity = if blocking.is_some() { Severity::Refusal } else { Severity::Warning };
            let path = JsonPath::fields("metadata.annotations").key(FORCE_UPGRADE_TO);
            self.add(severity, path, UpgradeRule::StaleForce { annotation: annotation.to_owned() });
        }
        if !new_minor {
            return;
        }
        let (severity, rule) = match (condition, blocking) {
            (None, _) => (Severity::Refusal, UpgradeRule::UpgradeableUnknown),
            (_, None) => return,
            (_, Some(blocking)) if force == Some(image) => {
                (Severity::Warning, UpgradeRule::Forced { status: blocking.status })
            }
            (_, Some(blocking)) => {
                let condition = blocking.to_string();
                // The operator does not look at the condition if the control plane has its own release.
                // The condition still matters until that release has the new minor version.
                let pinned = self.pinned_version(to);
                let is_there = pinned.is_some_and(|it| it.minor() >= to.version().minor());
                let severity = if is_there { Severity::Warning } else { Severity::Refusal };
                (severity, UpgradeRule::NotUpgradeable { condition })
            }
        };
        let path = JsonPath::fields("status.conditions").key(CLUSTER_VERSION_UPGRADEABLE);
        self.add(severity, path, rule);
    }

    fn skew(&mut self, state: &State, to: &Release) {
        let cluster = to.version();
        // A patch does not make the present skew worse.
        let is_patch = state.release.version().minor() == cluster.minor();
        let serious = if is_patch { Severity::Warning } else { Severity::Refusal };
        let supported =
            self.cluster.operator.map_or(SkewPolicy::Kubernetes, |operator| operator.skew_policy());
        let pinned = self.pinned_version(to);
        for ((pool, version), next) in
            self.cluster.node_pools.iter().zip(&state.pools).zip(&state.next)
        {
            let fits = version.as_ref().is_some_and(|version| fits(cluster, version));
            if pool.metadata.deletion_timestamp.is_some() {
                let severity = if fits { Severity::Warning } else { serious };
                let path = JsonPath::fields("metadata.deletionTimestamp");
                self.add_to_pool(pool, severity, path, UpgradeRule::BeingDeleted);
                continue;
            }
            // The version is that of the spec, however old these nodes are.
            let has_unknown_nodes = pool.version().is_empty()
                && pool
                    .status
                    .as_ref()
                    .is_some_and(|it| it.replicas > Some(0) && it.nodes_info.is_none());
            if has_unknown_nodes
                || has_own_nodes(pool)
                    && !pool_state(pool, &self.policy.rollout, self.now).is_finished()
            {
                let rule = UpgradeRule::PoolVersionUnknown { version: pool.version().to_owned() };
                self.add_to_pool(pool, serious, JsonPath::fields("status.version"), rule);
            }
            let Some(version) = version.clone() else { continue };
            self.held_release(pool, state, to);
            let version = next.clone().filter(|next| next > cluster && fits).unwrap_or(version);
            let (minor, cluster) = (version.minor(), cluster.clone());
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
                pinned.clone().filter(|it| version < *it && !self::fits(it, &version))
            {
                // The control plane has this version already, so the step does not make the skew worse.
                let oldest = SkewPolicy::Kubernetes.oldest(cluster.minor());
                (Severity::Warning, UpgradeRule::PoolTooOld { pool: version, cluster, oldest })
            } else if !supported.allows(cluster.minor(), minor) {
                let oldest = supported.oldest(cluster.minor());
                let rule = UpgradeRule::PoolUnsupported { pool: version, cluster, oldest };
                (Severity::Warning, rule)
            } else {
                continue;
            };
            self.add_to_pool(pool, severity, JsonPath::fields("status.version"), rule);
        }
    }

    /// Refuses if the step makes the operator accept another release that it refuses for a pool now. The pool would roll at once.
    fn held_release(&mut self, pool: &NodePool, state: &State, to: &Release) {
        let minor = to.version().minor();
        let is_held = state.release.version().minor() < minor
            && has_status(pool.conditions(), VALID_RELEASE_IMAGE, ConditionStatus::False);
        let Some(running) = is_held.then(|| pool.version().parse().ok()).flatten() else { return };
        // During an update, some nodes may already have the version of the cluster.
        let running = version_update(pool).map_or(running, |_| state.release.version().clone());
        let image = &pool.spec.release.image;
        // These operators go by the spec of the cluster, so the nodes would be ahead of the control plane.
        let is_early = self.cluster.operator.is_some_and(|it| it.newest() <= Minor::of_4(15));
        let rule = match self.version_of(image, to) {
            None => UpgradeRule::PoolReleaseUnknown { image: image.clone() },
            Some(wanted) if wanted.minor() == minor && (is_early || wanted != *to.version()) => {
                let cause = format!(
                    "the step of the cluster to {} would start the rollout of this pool",
                    to.version()
                );
                UpgradeRule::SpecNotAllowed { running, wanted, cause }
            }
            Some(_) => return,
        };
        self.add_to_pool(pool, Severity::Refusal, JsonPath::fields("spec.release.image"), rule);
    }

    /// Returns the version that some nodes of a pool already have, if the pool is being updated.
    fn rolls_to(&self, pool: &NodePool, known: &Release) -> Option<ReleaseVersion> {
        let update = version_update(pool)?;
        let told = || update.message.as_ref()?.split_once("Target version: ")?.1.parse().ok();
        let is_refused = has_status(pool.conditions(), VALID_RELEASE_IMAGE, ConditionStatus::False);
        let wanted = self.version_of(&pool.spec.release.image, known);
        if is_refused { told().or(wanted) } else { wanted.or_else(told) }
    }

    /// Returns the version in the spec of a pool that has got the release, but does not show yet that the release works.
    ///
    /// Somebody may have taken the release back, while nodes still have it.
    pub(super) fn trial(
        &self,
        pool: &NodePool,
        runs: &ReleaseVersion,
        release: &Release,
    ) -> Option<ReleaseVersion> {
        let is_unfinished = || match pool_state(pool, &self.policy.rollout, self.now) {
            RolloutState::Finished | RolloutState::Deleting => false,
            RolloutState::Refused(_) | RolloutState::Unproven => {
                runs < release.version() || !was_healthy(pool)
            }
            _ => true,
        };
        let wanted = self
            .version_of(&pool.spec.release.image, release)
            .or_else(|| self.rolls_to(pool, release));
        let wanted = wanted.unwrap_or_else(|| runs.clone());
        let has_got = wanted == *release.version()
            || node_versions(pool).chain(pool.version().parse()).any(|it| it == *release.version());
        (has_got && !self.policy.accepted.contains("pool-failed") && is_unfinished())
            .then_some(wanted)
    }

    /// Returns `true` if the operator accepts this version for node pools now. It goes by the last rollout that has ended inside the cluster.
    ///
    /// Source: `HyperShift`, `getHostedClusterVersion`.
    pub(super) fn pools_may_have(&self, version: &ReleaseVersion) -> bool {
        let mut history = self.version().into_iter().flat_map(ClusterVersionStatus::history);
        let ended = history.find(|entry| entry.completion_time.value().is_some());
        let limit = ended.and_then(|entry| entry.version().parse::<ReleaseVersion>().ok());
        limit.is_none_or(|limit| version.minor() <= limit.minor())
    }

    /// Returns `true` if the image can be written into the node pool now.
    pub(super) fn can_update(&self, pool: &NodePool, image: &str) -> bool {
        let paused = pool.spec.paused_until.as_deref();
        let nodes = pool.spec.arch.as_ref().unwrap_or(&Architecture::Amd64);
        pool.metadata.deletion_timestamp.is_none()
            && !paused.is_some_and(|text| upstream::parse(text).meaning.pauses_at(self.now))
            && (Architecture::of_image(image).is_none_or(|image| image == *nodes)
                || self.policy.accepted.contains("wrong-architecture"))
    }
}

/// Returns `true` if Kubernetes allows nodes of the version `pool` with a control plane of the version `cluster`.
pub(super) fn fits(cluster: &ReleaseVersion, pool: &ReleaseVersion) -> bool {
    SkewPolicy::Kubernetes.allows(cluster.minor(), pool.minor())
}

/// Returns `true` if a finding forbids a release. A member of etcd that is down only delays it.
fn forbids(finding: &Finding<UpgradeRule>) -> bool {
    finding.severity == Severity::Refusal && finding.rule != UpgradeRule::EtcdMemberDown
}

/// Returns the condition `UpdatingVersion` if the nodes of a pool have different versions because of it.
fn version_update(pool: &NodePool) -> Option<&Condition> {
    find(pool.conditions(), UPDATING_VERSION)
        .filter(|it| it.status == ConditionStatus::True || it.reason() == INPLACE_UPGRADE_FAILED)
}

/// Returns `true` if a rollout has not started, and the object does not show for how long.
fn is_untimed(state: &RolloutState, metadata: &ObjectMeta) -> bool {
    *state == RolloutState::NotStarted && metadata.managed_fields.is_none()
}

/// Describes an object that cannot be used.
pub(super) fn unusable(error: &ReadError) -> Finding<UpgradeRule> {
    let Finding { severity, object, path, rule } = &*error.finding;
    let (cause, remedy) = (rule.to_string(), rule.remedy().into_owned());
    let rule = UpgradeRule::UnusableObject { cause, remedy };
    Finding::new(*severity, path.clone(), rule).of(object)
}

/// Returns the version that the cluster reports for a release, if it can be read.
fn version_in(release: &ReportedRelease) -> Option<ReleaseVersion> {
    release.version.as_deref()?.parse().ok()
}

/// The rule against going back to an older version.
fn downgrade(from: ReleaseVersion, to: ReleaseVersion) -> UpgradeRule {
    if to.minor() < from.minor() {
        UpgradeRule::MinorDowngrade { from, to }
    } else {
        UpgradeRule::PatchDowngrade { from, to }
    }
}
