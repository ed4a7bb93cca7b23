//! [`Problem`]: one thing that needs attention.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use hcp_core::Rule as _;
use hcp_core::conditions::Condition;
use hcp_core::internal::MachineSummary;
use hcp_core::internal::hosted_cluster_conditions::RECONCILIATION_SUCCEEDED;
use hcp_core::jiff::Timestamp;
use hcp_nodepool::diagnosis::{Cause, Diagnosis, State};

use super::ProblemStatus;
use super::evidence::{self, ObjectReport, ProblemEvidence};
use crate::NextAction;
use crate::incidents::words::{is_refused_pull, quote, some_of};
use crate::incidents::{Incident, ObjectName, PodWait, Reason, Severity, Topic};
use hcp_core::redact;

/// The length up to which a foreign text is shorter to read twice than to look up.
const REPEATABLE: usize = 50;

/// A problem of a cluster, or of the process.
#[derive(Clone, Debug)]
pub(crate) struct Problem {
    pub(crate) scope: Scope,
    pub(crate) reason: Reason,
    pub(super) kind: ProblemKind,
    pub(super) facts: BTreeSet<Fact>,
    pub(super) text: String,
    /// The text for an effect, if the advice in `text` would lead away from the cause.
    pub(super) without_advice: Option<String>,
    pub(super) since: Option<Timestamp>,
    /// The pod that waits for the object at the root, if that object does not exist.
    pub(super) waiter: Option<ObjectName>,
    /// The object at the root, and the thing to do with it.
    pub(super) root: Option<(ObjectName, NextAction)>,
    pub(super) shared_cause: Option<String>,
    /// The names of all that fails besides the root. Each gets an id.
    pub(super) extent: Vec<String>,
    /// The causes that hold a stuck pool, without the names of its machines.
    pub(super) holds: BTreeSet<String>,
    /// The message of a condition that `text` contains.
    pub(super) quoted: Option<String>,
    /// The messages of machines and other related objects.
    pub(super) reports: Vec<ObjectReport>,
    /// The problems that this one explains.
    pub(super) effects: Vec<Self>,
}

/// The part of a cluster, or of the process, that has a problem.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    /// The cluster or the process as a whole.
    Whole,
    Rollout,
    NodePool(String),
    Etcd,
    Backup,
    ControlPlaneOperator,
    /// The task that takes the backups of a cluster.
    BackupScheduler,
    /// The task that rolls out the node pools of a cluster.
    PoolController,
    /// The API server of the management cluster.
    Api,
    HyperShiftOperator,
    /// The watch of all hosted clusters.
    ClusterWatch,
    /// The watch of all node pools.
    PoolWatch,
    /// An object that a watch has sent. The name includes the namespace.
    Object {
        kind: String,
        name: String,
    },
    /// A task of the process, by its name.
    Task(String),
    /// The files of a dump.
    Files,
}

/// The source of a problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ProblemKind {
    /// The text quotes the condition of this type, which has this message.
    Condition {
        kind: String,
        message: String,
    },
    /// A rule has found it in the objects or in a report.
    Finding,
    /// The work of this process has failed.
    Failure,
    Incident(Topic),
    /// The diagnosis of a pool that is stuck, with the ids of its causes.
    StuckPool(Vec<&'static str>),
    /// The diagnosis of a pool whose machines cannot be read.
    UnknownPool,
    /// The newest backup is from after a loss of data.
    DataLoss,
    /// A registry refuses the pull secret.
    PullSecret,
    /// A restore has left Machines paused.
    HeldMachines,
    /// A runbook has ended its pause, but not its last step.
    UnfinishedRun,
    /// The cloud controller cannot set up the load balancer of a Service.
    LoadBalancer,
    /// Several pods of the hosted cluster get no network or no volume.
    HostedPods,
    /// A Deployment is rolled out again and again.
    RolloutLoop,
    /// A workload of the control plane lacks pods.
    Shortage,
    /// The operator has not created the Deployment of the API server.
    MissingApi,
}

/// Something that rules must know about a problem, whatever its wording.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fact {
    /// A pool has fewer ready nodes than it wants.
    LacksNodes,
    /// A pool cannot begin before its control plane runs.
    AwaitsControlPlane,
    /// A pool waits for machines that come or go.
    AwaitsMachines,
    /// All nodes of an installed cluster are out of service.
    NoNodeServes,
    /// etcd has the alarm `NOSPACE`.
    QuotaAlarm,
    /// A registry has refused the credentials.
    RefusedPull,
    /// The cluster had lost its access to the cloud before its deletion began.
    HoldsDeletion,
    /// Somebody has set the replicas of a workload to zero.
    ScaledToZero,
    /// Pods wait for a management node that is cordoned and not ready.
    AwaitsNodeUpdate,
    /// Pods wait for a Secret or a ConfigMap that HyperShift generates.
    AwaitsGenerated,
    /// The marker of a pause is there, but the pause is gone.
    PauseRemoved,
}

impl Problem {
    pub(crate) fn condition(scope: Scope, condition: &Condition, text: impl Into<String>) -> Self {
        let kind = ProblemKind::Condition {
            kind: condition.kind.clone(),
            message: condition.redacted_message().into_owned(),
        };
        // The operator renews the time of this condition with each attempt.
        let since = condition.since().filter(|_| condition.kind != RECONCILIATION_SUCCEEDED);
        Self { kind, since, ..Self::finding(scope, text) }
            .with(Fact::RefusedPull, is_refused_pull(condition.message()))
            .quoting(condition)
    }

    /// Notes that the text contains the message of a condition. The machines in it become evidence.
    pub(super) fn quoting(mut self, condition: &Condition) -> Self {
        let message = condition.redacted_message();
        self.quoted = Some(message.trim_end().to_owned()).filter(|message| !message.is_empty());
        if matches!(self.scope, Scope::NodePool(_)) {
            for (name, report) in MachineSummary::of(condition).machines {
                // The Machine itself has this message without the reason.
                let message = report.split_once(": ").map_or(report, |(_, message)| message);
                self.reports.push(of_machine(name, message));
            }
        }
        self
    }

    pub(crate) fn finding(scope: Scope, text: impl Into<String>) -> Self {
        Self {
            reason: scope.usual_reason(),
            scope,
            kind: ProblemKind::Finding,
            text: text.into(),
            facts: BTreeSet::new(),
            without_advice: None,
            since: None,
            waiter: None,
            root: None,
            shared_cause: None,
            extent: Vec::new(),
            holds: BTreeSet::new(),
            quoted: None,
            reports: Vec::new(),
            effects: Vec::new(),
        }
    }

    pub(crate) fn incident(incident: Incident) -> Self {
        let found = Self::finding(Scope::Whole, incident.message)
            .because(incident.reason)
            .at(incident.object, incident.next_action)
            .with(Fact::RefusedPull, incident.is_refused_pull)
            .with(Fact::AwaitsNodeUpdate, incident.wait == Some(PodWait::NodeUpdate))
            .with(Fact::AwaitsGenerated, incident.wait == Some(PodWait::GeneratedObject));
        Self {
            kind: ProblemKind::Incident(incident.topic),
            shared_cause: incident.shared_cause,
            extent: incident.extent,
            since: incident.since,
            without_advice: incident.without_advice,
            waiter: incident.waiter,
            ..found
        }
    }

    /// Returns a problem unless the pool is settled, or proceeds.
    pub(crate) fn of_pool(name: &str, diagnosis: &Diagnosis) -> Option<Self> {
        let kind = match diagnosis.state {
            State::Stuck => {
                ProblemKind::StuckPool(diagnosis.holds.iter().map(|hold| hold.cause.id()).collect())
            }
            State::Unknown => ProblemKind::UnknownPool,
            _ => return None,
        };
        let stuck = diagnosis.holds.iter().filter(|hold| hold.stuck);
        let has = |test: fn(&Cause) -> bool| stuck.clone().any(|hold| test(&hold.cause));
        let found = Self::finding(Scope::NodePool(name.to_owned()), diagnosis.to_string())
            .with(Fact::RefusedPull, has(|cause| matches!(cause, Cause::Refused { message, .. } | Cause::Instance { message, .. } | Cause::UpdateFailed { message, .. } if is_refused_pull(message))))
            .with(Fact::AwaitsMachines, has(|cause| matches!(cause, Cause::ClusterApiBehind { .. } | Cause::Termination { .. })));
        let holds = some_of(stuck.clone().map(ToString::to_string));
        let reports = stuck.clone().filter_map(|hold| {
            let message = hold.cause.machine_message().filter(|text| text.len() > REPEATABLE)?;
            Some(of_machine(hold.machine.as_ref()?, message))
        });
        Some(Self {
            kind,
            reports: reports.collect(),
            since: stuck.clone().filter_map(|hold| hold.since).min(),
            without_advice: diagnosis
                .is_stuck()
                .then(|| format!("node pool {name} is stuck: {holds}")),
            holds: stuck.map(|hold| hold.cause.to_string()).collect(),
            extent: diagnosis.holds.iter().map(|hold| hold.cause.id().to_owned()).collect(),
            ..found
        })
    }

    /// Names the object at the root.
    pub(super) fn at(self, object: ObjectName, action: NextAction) -> Self {
        Self { root: Some((object, action)), ..self }
    }

    pub(crate) fn failure(scope: Scope, text: impl Into<String>) -> Self {
        Self { kind: ProblemKind::Failure, ..Self::finding(scope, text) }
    }

    /// Sets another reason than the usual one of the scope.
    pub(crate) const fn because(mut self, reason: Reason) -> Self {
        self.reason = reason;
        self
    }

    pub(crate) fn is_failure(&self) -> bool {
        self.kind == ProblemKind::Failure
    }

    /// Adds a fact if `holds` is `true`.
    pub(super) fn with(mut self, fact: Fact, holds: bool) -> Self {
        self.facts.extend(holds.then_some(fact));
        self
    }

    pub(super) fn has(&self, fact: Fact) -> bool {
        self.facts.contains(&fact)
    }

    pub(crate) const fn since(mut self, since: Option<Timestamp>) -> Self {
        self.since = since;
        self
    }

    /// Returns the text in which to search for the names of objects, and the errors of other programs.
    pub(super) fn evidence(&self) -> &str {
        match &self.kind {
            ProblemKind::Condition { message, .. } => message,
            _ => self.without_advice.as_ref().unwrap_or(&self.text),
        }
    }

    /// Returns this problem, and then its effects.
    pub(super) fn with_effects(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.effects)
    }

    /// Returns the most urgent reason, which may be that of an effect.
    pub(super) fn worst_reason(&self) -> Reason {
        let reasons = self.with_effects().map(|problem| problem.reason);
        let worst = reasons.min_by_key(|reason| urgency(*reason)).unwrap_or(self.reason);
        let is_outage = self.has(Fact::NoNodeServes) && worst.severity() < Severity::Critical;
        if is_outage { Reason::NodePool } else { worst }
    }

    pub(super) fn severity(&self) -> Severity {
        match self.kind {
            ProblemKind::UnknownPool => Severity::Unknown,
            _ if self.has(Fact::NoNodeServes) => Severity::Critical,
            _ => self.worst_reason().severity(),
        }
    }

    /// Returns a key by which the worst problem comes first.
    pub(super) fn order(&self) -> (Reverse<Severity>, usize) {
        (Reverse(self.severity()), urgency(self.worst_reason()))
    }

    /// Returns the public form, which has no secrets, and no command yet.
    pub(super) fn status(
        &self,
        headline: String,
        next_action: Option<NextAction>,
    ) -> ProblemStatus {
        let mut message = self.to_string().trim_end().to_owned();
        for effect in &self.effects {
            // The diagnosis of etcd may explain why its pod restarts, so it is not labelled as an effect.
            message.push_str(if effect.scope == Scope::Etcd { "\n" } else { "\neffect: " });
            message.push_str(effect.to_string().trim_end());
        }
        let node_pool = match &self.scope {
            Scope::NodePool(pool) => Some(pool.clone()),
            _ => None,
        };
        let reason = self.worst_reason();
        let others = self.with_effects().map(|problem| problem.reason);
        let groups = evidence::grouped(self.with_effects().flat_map(|problem| &problem.reports));
        let shown = groups[..groups.len().min(evidence::SHOWN)].concat();
        let message = self.quote_once(message, &shown);
        let evidence: Vec<_> =
            groups.iter().filter_map(|group| ProblemEvidence::of(group)).collect();
        ProblemStatus {
            reason,
            severity: self.severity(),
            headline,
            since: self
                .since
                .or_else(|| self.effects.iter().filter_map(|effect| effect.since).min()),
            message: format!("{}{}", redact::text(&message), evidence::lines(&evidence)),
            evidence,
            command: None,
            next_action,
            node_pool,
            pause_owner: None,
            object: self.root.as_ref().map(|(object, _)| object.clone()),
            includes: others.filter(|other| *other != reason).collect(),
            shared_cause: self
                .shared_cause
                .as_deref()
                .map(|cause| plain(&redact::text(cause), " /:@")),
            ids: self.ids(),
        }
    }

    /// Puts the message of each condition on one line of limited length, and names its repetitions.
    /// The `reports` follow as evidence, so the text only refers to them.
    fn quote_once(&self, mut text: String, reports: &[&ObjectReport]) -> String {
        const BELOW: &str = "(see the evidence)";
        let refer = |mut text: String| {
            for report in reports.iter().filter(|report| report.message.len() > REPEATABLE) {
                // The diagnosis of a pool puts each message on one line.
                let words = report.message.split_whitespace().filter(|word| *word != "*");
                let line = words.collect::<Vec<_>>().join(" ");
                text = text.replace(&report.message, BELOW).replace(&line, BELOW);
            }
            text
        };
        let mut messages: Vec<_> = self
            .with_effects()
            .filter_map(|problem| Some((problem.quoted.as_ref()?, problem)))
            .collect();
        // One message may contain another.
        messages.sort_by_key(|(message, _)| Reverse(message.len()));
        for (message, problem) in messages {
            let Some((before, after)) = text.split_once(message) else { continue };
            let lists_machines = problem
                .reports
                .iter()
                .any(|report| message.contains(&format!("Machine {}: ", report.object.name)));
            let line = match message.split_once("Machine ") {
                Some(("", _)) if lists_machines => BELOW.to_owned(),
                Some((count, _)) if lists_machines && count.ends_with('\n') => quote(count),
                _ => quote(&refer(message.clone())),
            };
            let again = if line.len() > REPEATABLE { "(as above)" } else { &line };
            text = format!("{before}{line}{}", after.replace(message, again));
        }
        refer(text)
    }

    /// Returns names for the cause and its effects. They outlast pods and messages, and are valid
    /// in the key of an annotation.
    pub(super) fn ids(&self) -> Vec<String> {
        let mut ids = Vec::new();
        for problem in self.with_effects() {
            let pool = if let Scope::NodePool(pool) = &problem.scope { pool } else { "" };
            // Refused requests are the very thing that a person accepts with a webhook.
            let is_of_webhook =
                matches!(problem.kind, ProblemKind::Incident(Topic::WebhookCalls(_)));
            let reason = if is_of_webhook { Reason::Webhook } else { problem.reason };
            let extent = problem.extent.iter().map(String::as_str);
            for subject in problem.subjects().into_iter().chain(extent) {
                let parts = [reason.name(), pool, subject];
                let parts: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
                let id = annotation_name(&parts.join("."));
                if !ids.contains(&id) {
                    ids.push(id);
                }
            }
        }
        ids
    }

    fn subjects(&self) -> Vec<&str> {
        match (&self.kind, &self.root) {
            (
                ProblemKind::Condition { kind: name, .. }
                | ProblemKind::Incident(Topic::WebhookCalls(name)),
                _,
            ) => vec![name],
            (ProblemKind::Incident(Topic::Webhooks { names, service, .. }), _) => {
                std::iter::once(service).chain(names).map(String::as_str).collect()
            }
            (
                ProblemKind::Incident(
                    Topic::Pods { components: all, .. }
                    | Topic::ApiServices(all)
                    | Topic::FailedRequests(all),
                ),
                _,
            ) => all.iter().map(String::as_str).collect(),
            (ProblemKind::Incident(Topic::Requests), _) | (_, None) => vec![""],
            (_, Some((object, _))) => vec![&object.name],
        }
    }

    /// Returns `true` if the problem shows this condition of the hosted cluster.
    pub(crate) fn shows(&self, condition: &Condition) -> bool {
        matches!(self.scope, Scope::Whole | Scope::Rollout) && self.quotes(&condition.kind)
    }

    /// Returns `true` if the problem shows a condition of this type, of any object.
    pub(crate) fn quotes(&self, condition: &str) -> bool {
        matches!(&self.kind, ProblemKind::Condition { kind, .. } if kind == condition)
    }

    /// Returns `true` if the other problem would only print the same words again.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        self.scope == other.scope && self.text.contains(&other.text)
    }
}

fn of_machine(name: &str, message: &str) -> ObjectReport {
    let message = redact::text(message.trim_end()).into_owned();
    ObjectReport { object: ObjectName::global("Machine", name), message }
}

/// Shortens a name to 63 characters. It then ends with a checksum, because the nodes of a pool
/// differ only at the end of their names.
fn annotation_name(text: &str) -> String {
    let name = plain(text, "");
    if name.len() <= 63 {
        return name.trim_end_matches(['-', '_', '.']).to_owned();
    }
    let mut checksum = flate2::Crc::new();
    checksum.update(text.as_bytes());
    format!("{name:.54}-{:08x}", checksum.sum())
}

/// Replaces the characters that an annotation's key or a metric's label cannot have.
fn plain(text: &str, also: &str) -> String {
    let is_plain = |letter: char| {
        letter.is_ascii_alphanumeric() || "-.".contains(letter) || also.contains(letter)
    };
    text.replace(|letter| !is_plain(letter), "_")
}

fn urgency(reason: Reason) -> usize {
    Reason::ALL.iter().position(|other| *other == reason).unwrap_or(usize::MAX)
}

impl Scope {
    const fn usual_reason(&self) -> Reason {
        match self {
            Self::Whole => Reason::Condition,
            Self::Rollout => Reason::Rollout,
            Self::NodePool(_) => Reason::NodePool,
            Self::Etcd => Reason::EtcdBlocked,
            Self::Backup | Self::BackupScheduler => Reason::BackupFailed,
            Self::ControlPlaneOperator | Self::HyperShiftOperator => Reason::OperatorDown,
            Self::Files => Reason::NotChecked,
            Self::Api => Reason::ApiDown,
            Self::ClusterWatch | Self::PoolWatch => Reason::WatchStale,
            Self::Object { .. } => Reason::InvalidObject,
            Self::PoolController | Self::Task(_) => Reason::TaskFailed,
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.scope {
            // A diagnosis names its pool.
            _ if matches!(self.kind, ProblemKind::StuckPool(_) | ProblemKind::UnknownPool) => {
                f.write_str(&self.text)
            }
            Scope::Whole => f.write_str(&self.text),
            scope => write!(f, "{scope}: {}", self.text),
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole => Ok(()),
            Self::Rollout => f.write_str("rollout"),
            Self::NodePool(name) => write!(f, "node pool {name}"),
            Self::Files => f.write_str("dump"),
            Self::Etcd => f.write_str("etcd"),
            Self::Backup => f.write_str("backup"),
            Self::ControlPlaneOperator => f.write_str("control-plane operator"),
            Self::BackupScheduler => f.write_str("backups"),
            Self::PoolController | Self::PoolWatch => f.write_str("node pools"),
            Self::Api => f.write_str("Kubernetes API"),
            Self::HyperShiftOperator => f.write_str("HyperShift operator"),
            Self::ClusterWatch => f.write_str("hosted clusters"),
            Self::Object { kind, name } => write!(f, "{kind} {name}"),
            Self::Task(name) => f.write_str(name),
        }
    }
}
