//! The proof that a hosted cluster is paused at every level.

use std::fmt;

use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

use super::effective::PausedKind;
use super::gap::{PauseGap, PauseWarning};
use super::marker::{Marker, PauseOwner};
use super::object::{Pausable, quoted};
use super::observed::{Observed, ObservedNodePool, ObservedObject, PROVIDER, ProviderState};
use super::upstream::{self, UpstreamMeaning};
use crate::Operator;
use crate::conditions::names::hosted_cluster_conditions::{
    ETCD_RECOVERY_ACTIVE, RECONCILIATION_ACTIVE,
};
use crate::conditions::names::node_pool_conditions::{UPDATING_CONFIG, UPDATING_VERSION};
use crate::conditions::names::reasons::{INPLACE_UPGRADE_FAILED, RECONCILIATION_PAUSED};
use crate::conditions::{Condition, ConditionStatus, Round, find, has_status};
use crate::finding::Finding;
use crate::names::CAPI_PAUSED;
use crate::path::JsonPath;

/// The requirements for a proof.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PauseExpectation {
    /// The UID of the hosted cluster. Without a UID, any object of the name counts.
    pub uid: Option<String>,
    /// The generation of the hosted cluster after it was paused. An older generation is a stale read.
    pub generation: Option<i64>,
    /// The owner of the pause. The proof has a warning if somebody else holds the pause now.
    pub owner: Option<PauseOwner>,
    /// The condition at which the operator stopped before the pause. The proof repeats it in a warning.
    pub blocked_by: Option<String>,
    /// The time that the pause must still last.
    pub lasting: SignedDuration,
    /// The operator. Without it, [`Observed::operator`] counts.
    ///
    /// Operators before 4.18 do not pause the `Cluster` of Cluster API. The proof then has a warning instead.
    pub operator: Option<Operator>,
}

/// The proof that every level of a hosted cluster was paused at one moment.
///
/// Only [`prove`] creates a proof. A function that must not run while the operators are active can require a `&PauseProof`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PauseProof {
    hosted_cluster: String,
    uid: String,
    observed_at: Timestamp,
    end: Option<Timestamp>,
    evidence: Vec<PauseEvidence>,
    warnings: Vec<Finding<PauseWarning>>,
}

/// The evidence of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PauseEvidence {
    /// Kind, namespace and name.
    pub object: String,
    /// The relevant values of the object.
    pub says: String,
}

/// A pause that is not proven.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NotProven {
    /// The missing parts. There is at least one.
    pub gaps: Vec<Finding<PauseGap>>,
}

impl PauseExpectation {
    /// Requires this UID.
    #[must_use]
    pub fn with_uid(mut self, uid: impl Into<String>) -> Self {
        self.uid = Some(uid.into());
        self
    }

    /// Requires at least this generation.
    #[must_use]
    pub const fn with_generation(mut self, generation: i64) -> Self {
        self.generation = Some(generation);
        self
    }

    /// Requires that the pause lasts this long.
    #[must_use]
    pub const fn with_lasting(mut self, lasting: SignedDuration) -> Self {
        self.lasting = lasting;
        self
    }

    /// Sets the operator.
    #[must_use]
    pub const fn with_operator(mut self, operator: Operator) -> Self {
        self.operator = Some(operator);
        self
    }
}

impl PauseProof {
    /// Returns the namespace and the name of the hosted cluster.
    #[must_use]
    pub fn hosted_cluster(&self) -> &str {
        &self.hosted_cluster
    }

    /// Returns the UID of the hosted cluster. Compare it with the object that you are about to change.
    #[must_use]
    pub fn uid(&self) -> &str {
        &self.uid
    }

    /// Returns the time of the observation. The pause can have ended since.
    #[must_use]
    pub const fn observed_at(&self) -> Timestamp {
        self.observed_at
    }

    /// Returns the time when the first of the pauses ends by itself.
    #[must_use]
    pub const fn end(&self) -> Option<Timestamp> {
        self.end
    }

    /// Returns `true` if none of the pauses ends by itself before `when`.
    #[must_use]
    pub fn lasts_until(&self, when: Timestamp) -> bool {
        self.end.is_none_or(|end| when < end)
    }

    /// Returns the evidence of each object.
    #[must_use]
    pub fn evidence(&self) -> &[PauseEvidence] {
        &self.evidence
    }

    /// Returns what the pause does not cover.
    #[must_use]
    pub fn warnings(&self) -> &[Finding<PauseWarning>] {
        &self.warnings
    }

    /// Returns `true` if the machine provider still works, as it does on Agent and `KubeVirt` until
    /// `stop_provider` has stopped it. Do not call such a cluster paused.
    #[must_use]
    pub fn provider_runs(&self) -> bool {
        self.warnings.iter().any(|warning| warning.rule == PauseWarning::ProviderRuns)
    }
}

impl fmt::Display for NotProven {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the pause is not proven: {} of its checks did not pass", self.gaps.len())?;
        self.gaps.iter().try_for_each(|gap| write!(f, "\n  {gap}"))
    }
}

impl std::error::Error for NotProven {}

/// Proves that every level of a hosted cluster is paused, and that its controllers have noticed.
///
/// The levels are the `HostedCluster`, its `HostedControlPlane`, the `Cluster` of Cluster API, every `NodePool`, and the machine deployments and
/// machine sets of the node pools. The pause of a `HostedCluster` does not pause its node pools.
///
/// Source: `HyperShift`, `support/util/pausereconcile.go`, `hostedcluster_controller.go`, `nodepool/capi.go`.
///
/// # Errors
///
/// Returns everything that is missing.
pub fn prove(
    observed: &Observed,
    expectation: &PauseExpectation,
    now: Timestamp,
) -> Result<PauseProof, NotProven> {
    let mut audit = Audit::new(expectation, now);
    audit.hosted_cluster(&observed.hosted_cluster);
    let cluster = &observed.hosted_cluster.object;
    if let Some(condition) =
        observed.blocked_by().map(ToString::to_string).or_else(|| expectation.blocked_by.clone())
    {
        audit.warn(cluster, "status.conditions", PauseWarning::Blocked { condition });
    }
    if has_status(&observed.hosted_cluster.conditions, ETCD_RECOVERY_ACTIVE, ConditionStatus::True)
    {
        audit.warn(cluster, "status.conditions", PauseWarning::EtcdRecovery);
    }
    if observed.auto_node {
        audit.warn(cluster, "spec.autoNode", PauseWarning::AutoScaling);
    }
    audit.control_plane(observed);
    audit.cluster(observed);
    audit.provider(observed.provider);
    for pool in observed.node_pools.iter().filter(|pool| pool.cluster_name == cluster.name) {
        audit.node_pool(pool, observed);
    }
    audit.finish(cluster)
}

/// The intermediate results.
struct Audit<'a> {
    expectation: &'a PauseExpectation,
    now: Timestamp,
    end: Option<Timestamp>,
    evidence: Vec<PauseEvidence>,
    warnings: Vec<Finding<PauseWarning>>,
    gaps: Vec<Finding<PauseGap>>,
}

impl<'a> Audit<'a> {
    const fn new(expectation: &'a PauseExpectation, now: Timestamp) -> Self {
        Self {
            expectation,
            now,
            end: None,
            evidence: Vec::new(),
            warnings: Vec::new(),
            gaps: Vec::new(),
        }
    }

    fn gap(&mut self, object: &str, path: JsonPath, gap: PauseGap) {
        self.gaps.push(Finding::refusal(path, gap).of(object));
    }

    fn warn(&mut self, object: &Pausable, path: &str, warning: PauseWarning) {
        self.warnings.push(Finding::warning(JsonPath::fields(path), warning).of(object.describe()));
    }

    fn says(&mut self, object: &str, says: impl Into<String>) {
        self.evidence.push(PauseEvidence { object: object.to_owned(), says: says.into() });
    }

    fn hosted_cluster(&mut self, observed: &ObservedObject) {
        let object = &observed.object;
        let name = object.describe();
        let other = |uid: &&String| **uid != object.uid;
        let stale = |at_least: &i64| object.generation < *at_least;
        if let Some(expected) = self.expectation.uid.as_ref().filter(other) {
            let (expected, found) = (expected.clone(), object.uid.clone());
            let path = JsonPath::fields("metadata.uid");
            self.gap(&name, path, PauseGap::Replaced { expected, found });
        } else if let Some(at_least) = self.expectation.generation.filter(stale) {
            let generation = object.generation;
            let path = JsonPath::fields("metadata.generation");
            self.gap(&name, path, PauseGap::Stale { generation, at_least });
        }
        self.object(observed);
    }

    /// Checks that the control plane has the value of the hosted cluster, and that its operator has noticed.
    fn control_plane(&mut self, observed: &Observed) {
        let hosted = &observed.hosted_cluster.object;
        let Some(control_plane) = &observed.control_plane else {
            let name = format!("{} {}", PausedKind::HostedControlPlane.name(), hosted.name);
            return self.gap(&name, JsonPath::root(), PauseGap::Missing);
        };
        let copy = &control_plane.object;
        if copy.paused_until == hosted.paused_until {
            self.object(control_plane);
        } else {
            let (expected, found) =
                (quoted(hosted.paused_until.as_deref()), quoted(copy.paused_until.as_deref()));
            let path = JsonPath::fields("spec.pausedUntil");
            self.gap(&copy.describe(), path, PauseGap::NotCopied { expected, found });
        }
    }

    /// Checks the value, the deletion and the condition of an object.
    fn object(&mut self, observed: &ObservedObject) {
        let object = &observed.object;
        let name = object.describe();
        if object.deleting {
            self.gap(&name, JsonPath::fields("metadata.deletionTimestamp"), PauseGap::Deleting);
        }
        let marker = object.marker.as_deref().and_then(|text| Marker::parse(text).ok());
        let (now, owner) = (self.now, self.expectation.owner.as_ref());
        let is_shared = |marker: Marker| {
            marker.original.as_deref().is_some_and(|it| upstream::parse(it).meaning.pauses_at(now))
                || marker.expected() != object.paused_until.as_deref()
                || object.paused_by_oadp.is_some()
                || owner.is_some_and(|owner| *owner != marker.owner)
        };
        let lacks_marker = owner.is_some() && object.kind == PausedKind::HostedCluster;
        if marker.map_or(lacks_marker, is_shared) {
            self.warn(object, "spec.pausedUntil", PauseWarning::Shared);
        }
        match self.value(object.paused_until.as_deref()) {
            Ok(end) => {
                self.end = [self.end, end].into_iter().flatten().min();
                if let Some(text) = &object.paused_until {
                    self.says(&name, format!("spec.pausedUntil is {text:?}"));
                }
            }
            Err(gap) => self.gap(&name, JsonPath::fields("spec.pausedUntil"), gap),
        }
        match condition(observed) {
            Ok(says) => self.says(&name, says),
            Err(gap) => self.gap(&name, JsonPath::fields("status.conditions"), gap),
        }
    }

    /// Returns the end of the pause that a value asks for.
    fn value(&self, value: Option<&str>) -> Result<Option<Timestamp>, PauseGap> {
        let Some(text) = value else {
            return Err(PauseGap::NotPaused { found: quoted(None) });
        };
        match upstream::parse(text).meaning {
            UpstreamMeaning::Paused => Ok(None),
            UpstreamMeaning::Until(end) if end.compare(self.now).is_gt() => {
                let Some(end) = end.timestamp() else { return Ok(None) };
                let (left, needed) = (end.duration_since(self.now), self.expectation.lasting);
                if left < needed {
                    return Err(PauseGap::EndsTooSoon { end, left, needed });
                }
                Ok(Some(end))
            }
            UpstreamMeaning::Invalid => {
                Err(PauseGap::Meaningless { found: text.chars().take(64).collect() })
            }
            _ => Err(PauseGap::NotPaused { found: format!("{text:?}") }),
        }
    }

    /// Checks that the `Cluster` is paused, if the operator does that.
    fn cluster(&mut self, observed: &Observed) {
        let path = JsonPath::fields("spec.paused");
        let name = observed.cluster.as_ref().map_or_else(
            || format!("Cluster of {}", observed.hosted_cluster.object.describe()),
            |cluster| format!("Cluster {}", cluster.name),
        );
        let paused = observed.cluster.as_ref().map(|cluster| cluster.paused);
        let operator = self.expectation.operator.or(observed.operator);
        match paused {
            Some(true) => self.says(&name, "spec.paused is true"),
            None if !observed.needs_cluster => self.says(&name, "this platform has none"),
            _ if operator.is_some_and(|operator| !operator.pauses_cluster_api()) => {
                self.warnings.push(Finding::warning(path, PauseWarning::ClusterNotPaused).of(name));
            }
            Some(false) => self.gap(&name, path, PauseGap::ClusterActive),
            None => self.gap(&name, JsonPath::root(), PauseGap::Missing),
        }
    }

    fn provider(&mut self, state: Option<ProviderState>) {
        let name = format!("Deployment {PROVIDER}");
        match state {
            None => {}
            Some(ProviderState::Stopped) => self.says(&name, "it has no pod"),
            Some(ProviderState::Running | ProviderState::Stopping | ProviderState::Hidden) => {
                let path = JsonPath::fields("spec.replicas");
                self.warnings.push(Finding::warning(path, PauseWarning::ProviderRuns).of(name));
            }
        }
    }

    /// Checks a node pool and its machine deployments and machine sets.
    fn node_pool(&mut self, pool: &ObservedNodePool, observed: &Observed) {
        self.object(&pool.observed);
        let object = &pool.observed.object;
        for machines in observed.machines.iter().filter(|machines| machines.pauses_with(object)) {
            let name = format!("{} {}/{}", machines.kind, machines.namespace, machines.name);
            if machines.paused {
                self.says(&name, format!("annotation {CAPI_PAUSED} is there"));
            } else {
                let node_pool = object.name.clone();
                let path = JsonPath::fields("metadata.annotations").key(CAPI_PAUSED);
                let stop = Round::of(&pool.observed.conditions).stopped_by();
                let remedy = remedy(stop);
                self.gap(&name, path, PauseGap::MachinesActive { node_pool, remedy });
            }
        }
        let is_true = |kind| has_status(&pool.observed.conditions, kind, ConditionStatus::True);
        // The operator does not remove the health check of a paused pool.
        if pool.auto_repair || is_true("AutorepairEnabled") {
            self.warn(object, "spec.management.autoRepair", PauseWarning::AutoRepair);
        }
        if pool.auto_scaling {
            self.warn(object, "spec.autoScaling", PauseWarning::AutoScaling);
        }
        // The controller that upgrades nodes in place does not look at the pause.
        let updates = |kind| {
            let condition = find(&pool.observed.conditions, kind);
            is_true(kind) || condition.is_some_and(|it| it.reason() == INPLACE_UPGRADE_FAILED)
        };
        if pool.in_place && (updates(UPDATING_VERSION) || updates(UPDATING_CONFIG)) {
            self.warn(object, "spec.management.upgradeType", PauseWarning::InPlace);
        }
    }

    fn finish(mut self, hosted_cluster: &Pausable) -> Result<PauseProof, NotProven> {
        if !self.gaps.is_empty() {
            return Err(NotProven { gaps: self.gaps });
        }
        if let Some(end) = self.end {
            let path = JsonPath::fields("spec.pausedUntil");
            let warning = PauseWarning::Ends { end };
            self.warnings.push(Finding::notice(path, warning).of(hosted_cluster.describe()));
        }
        Ok(PauseProof {
            hosted_cluster: format!("{}/{}", hosted_cluster.namespace, hosted_cluster.name),
            uid: hosted_cluster.uid.clone(),
            observed_at: self.now,
            end: self.end,
            evidence: self.evidence,
            warnings: self.warnings,
        })
    }
}

/// Checks the condition that the controller reports.
fn condition(observed: &ObservedObject) -> Result<String, PauseGap> {
    let object = &observed.object;
    let condition =
        find(&observed.conditions, RECONCILIATION_ACTIVE).ok_or(PauseGap::NotReported)?;
    if condition.observed_generation != Some(object.generation) {
        let round = (object.kind == PausedKind::NodePool).then(|| Round::of(&observed.conditions));
        let stop = round.and_then(|round| round.stopped_before(RECONCILIATION_ACTIVE));
        let observed = condition.observed_generation;
        return Err(PauseGap::NotObserved {
            observed: observed.map_or_else(|| "unknown".to_owned(), |number| number.to_string()),
            generation: object.generation,
            remedy: remedy(stop),
        });
    }
    let says = format!("{} ({})", condition.status, condition.reason.as_deref().unwrap_or("?"));
    let paused = condition.status == ConditionStatus::False
        && condition.reason.as_deref() == Some(RECONCILIATION_PAUSED);
    if paused {
        let generation = object.generation;
        Ok(format!("{RECONCILIATION_ACTIVE} is {says} for generation {generation}"))
    } else {
        Err(PauseGap::StillActive { says })
    }
}

/// Returns the remedy if a controller has not acted yet. It may stop at a condition.
fn remedy(stop: Option<&Condition>) -> String {
    stop.map_or_else(
        || {
            "wait; if nothing changes, read the log of the HyperShift operator, or of \
             control-plane-operator for a HostedControlPlane"
                .to_owned()
        },
        |stop| {
            format!("the pause waits until you fix the error at which the controller stops: {stop}")
        },
    )
}

#[cfg(test)]
mod tests;
