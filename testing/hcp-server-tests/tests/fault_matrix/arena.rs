//! The arena of a row: a real cluster, a writer, an executor, and a record of the actions.

use std::error::Error;
use std::time::Duration;

use hcp_etcd::diagnosis::MemberState;
use hcp_etcd::recovery::{
    Action, Depth, Executor, Outcome, Progress, Reason, RecoveryPolicy, Step,
};
use hcp_etcd::{Client, ClientOptions, Diagnosis, DiagnosisPolicy, Tls, Topology};
use hcp_testkit::process::LocalMembers;
use hcp_testkit::{ClientTls, EtcdCluster, EtcdClusterBuilder, Writer};
use tokio_util::sync::CancellationToken;

/// Longer than any step takes on a busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(600);

pub(crate) type Failure = Box<dyn Error + Send + Sync>;

const JOINING: [&str; 2] = ["learner", "unstarted"];

/// Marks the second fault in the list of actions.
pub(crate) const SECOND_FAULT: &str = "(second fault)";

/// The results of a row, in the words of the table.
#[derive(Debug, Clone, Default)]
pub(crate) struct Shown {
    /// The diagnosis at the first decision to restart, to replace, or to refuse.
    pub(crate) diagnosis: Vec<(&'static str, String)>,
    /// The actions, in order.
    pub(crate) actions: Vec<String>,
    /// The end of the row.
    pub(crate) end: String,
    /// The number of acknowledged writes, and the number of lost ones.
    pub(crate) writes: Option<(u64, usize)>,
}

pub(crate) struct Arena {
    pub(crate) cluster: EtcdCluster,
    pub(crate) shown: Shown,
    pub(crate) executor: Executor<Client, LocalMembers>,
    writer: Option<Writer>,
}

/// Returns a policy for members that fail on purpose. The default policy waits longer, because real members matter.
pub(crate) fn policy() -> RecoveryPolicy {
    let mut policy = RecoveryPolicy::default();
    policy.restart_after = Duration::from_secs(1);
    policy.hung_after = Duration::from_secs(6);
    // A member that hangs loses its peers after about five seconds.
    policy.replace_after = Duration::from_secs(8);
    policy.max_replacements = 100;
    policy
}

pub(crate) fn connect(topology: Topology, tls: Option<&ClientTls>) -> Result<Client, Failure> {
    let mut options = ClientOptions::default();
    if let Some(files) = tls {
        options = options.with_tls(Tls::from_files(&files.ca, &files.cert, &files.key)?);
    }
    Ok(Client::new(topology, options)?)
}

pub(crate) fn executor(
    client: Client,
    control: LocalMembers,
    snapshots: &std::path::Path,
) -> Executor<Client, LocalMembers> {
    let mut diagnosis = DiagnosisPolicy::default();
    // An election may take long on a busy machine.
    diagnosis.settle = Duration::from_secs(10);
    Executor::new(client, control, snapshots)
        .with_policy(policy())
        .with_diagnosis_policy(diagnosis)
        .with_deadline(PATIENCE)
}

impl Arena {
    /// Creates a healthy cluster of three, and a writer with many acknowledged writes.
    pub(crate) async fn new() -> Result<Self, Failure> {
        Self::of(EtcdCluster::builder().members(3)).await
    }

    pub(crate) async fn of(builder: EtcdClusterBuilder) -> Result<Self, Failure> {
        let mut arena = Self::silent(builder).await?;
        let writer = arena.cluster.writer().await?;
        writer.wait_acknowledged(100, PATIENCE).await?;
        arena.writer = Some(writer.paced());
        Ok(arena)
    }

    /// Does the same without a writer, for faults that a running writer would hide.
    pub(crate) async fn silent(builder: EtcdClusterBuilder) -> Result<Self, Failure> {
        let cluster = builder.start().await?;
        let topology = cluster.topology().clone();
        Self::observing(cluster, topology)
    }

    /// Observes the members of `cluster` through another topology than its own.
    pub(crate) fn observing(cluster: EtcdCluster, topology: Topology) -> Result<Self, Failure> {
        let client = connect(topology, cluster.client_tls())?;
        let executor =
            executor(client, cluster.control().clone(), &cluster.dir().join("snapshots"));
        Ok(Self { cluster, shown: Shown::default(), executor, writer: None })
    }

    /// Runs the executor to its end.
    pub(crate) async fn recover(&mut self) -> Result<Outcome, Failure> {
        self.recover_with(async |_| Ok(()), |_| false).await
    }

    /// Runs the executor. When `when` first returns `true`, makes another fault, and continues.
    pub(crate) async fn recover_with(
        &mut self,
        fault: impl AsyncFnOnce(&EtcdCluster) -> Result<(), Failure>,
        when: fn(&Step) -> bool,
    ) -> Result<Outcome, Failure> {
        let interrupt = CancellationToken::new();
        let (shown, executor) = (&mut self.shown, &mut self.executor);
        let mut violation = None;
        let mut last = None;
        let outcome = executor
            .run(&interrupt, |progress| {
                note(shown, progress, &mut last, &mut violation);
                if let Progress::Begins { step, .. } = progress
                    && when(step)
                {
                    interrupt.cancel();
                }
            })
            .await?;
        if let Some(violation) = violation {
            return Err(violation.into());
        }
        if outcome == Outcome::Cancelled {
            fault(&self.cluster).await?;
            self.shown.actions.push(SECOND_FAULT.to_owned());
            return Box::pin(self.recover()).await;
        }
        self.shown.end = describe(&outcome);
        Ok(outcome)
    }

    /// Stops the writer and proves by linearizable reads that no acknowledged write is lost.
    pub(crate) async fn account(mut self) -> Result<Shown, Failure> {
        if let Some(writer) = self.writer.take() {
            let ledger = writer.stop().await;
            let lost = ledger.verify(&self.cluster).await?;
            self.shown.writes = Some((ledger.acknowledged(), lost.lost.len()));
            if !lost.lost.is_empty() {
                return Err(format!("{} acknowledged writes lost", lost.lost.len()).into());
            }
        }
        Ok(self.shown)
    }

    /// Does the same for a row that ends with one member in a separate cluster.
    pub(crate) async fn account_without(self, member: usize) -> Result<Shown, Failure> {
        self.cluster.control().stop(self.cluster.name(member)).await?;
        self.account().await
    }

    /// Checks a row that ends without a quorum. Nobody can be asked for the writes then, so the executor must not have
    /// changed anything.
    pub(crate) async fn untouched(mut self) -> Result<Shown, Failure> {
        if let Some(writer) = self.writer.take() {
            drop(writer.stop().await);
        }
        if !self.shown.actions.is_empty() {
            return Err(format!("acted without a quorum: {:?}", self.shown.actions).into());
        }
        Ok(self.shown)
    }

    /// Starts a writer that uses only these members.
    pub(crate) async fn write_through(&mut self, members: &[usize]) -> Result<(), Failure> {
        let mut clients = Vec::new();
        for member in members {
            clients.push(self.cluster.client(*member).await?);
        }
        let writer = Writer::through(clients);
        writer.wait_acknowledged(100, PATIENCE).await?;
        self.writer = Some(writer.paced());
        Ok(())
    }

    /// Observes the cluster once, and returns the diagnosis.
    pub(crate) async fn look(&mut self) -> Result<Diagnosis, Failure> {
        Ok(self.executor.look(Depth::Everyone).await.diagnosis)
    }
}

/// Records the actions of the executor. Before every removal, checks that the other members have a quorum.
fn note(
    shown: &mut Shown,
    progress: &Progress<'_>,
    last: &mut Option<Diagnosis>,
    violation: &mut Option<String>,
) {
    match progress {
        Progress::Decided { diagnosis, plan, .. } => {
            *last = Some((*diagnosis).clone());
            let kind = plan.action.name();
            let decided = plan.is_refusal() || plan.member().is_some();
            if decided && shown.diagnosis.iter().all(|(noted, _)| *noted != kind) {
                shown.diagnosis.push((kind, summary(diagnosis)));
            }
            if let Action::Maintain(_, call) = &plan.action {
                push(&mut shown.actions, call.name());
            }
        }
        Progress::Restarted { .. } => shown.actions.push("restart".to_owned()),
        Progress::Begins { member, step, .. } => {
            let kept = last.as_ref().is_some_and(|d| d.after_removing(member).is_kept());
            if matches!(step, Step::Remove { .. }) && !kept {
                *violation = Some(format!("{member} is removed although that costs the quorum"));
            }
            let name = step.name();
            // A wait may be over before it begins.
            let varies = **step == Step::CatchUp;
            if !varies {
                push(&mut shown.actions, name);
            }
        }
        _ => {}
    }
}

/// Adds an action, unless it is the same as the last one.
pub(crate) fn push(actions: &mut Vec<String>, name: &str) {
    if actions.last().is_none_or(|last| last != name) {
        actions.push(name.to_owned());
    }
}

/// Returns the states of the members that have a problem. Leaves out states that only come from an election.
pub(crate) fn summary(diagnosis: &Diagnosis) -> String {
    let passing = |state| {
        matches!(state, MemberState::Lagging { .. } | MemberState::Healthy)
            || matches!(state, MemberState::NoLeader { .. }) && !diagnosis.is_quorum_proved()
    };
    let states = diagnosis.members.iter().map(|m| m.state).filter(|s| !passing(*s));
    let mut states: Vec<_> = states.map(MemberState::name).collect();
    states.sort_unstable();
    states.dedup();
    // If another member has failed, a joining one may be at any stage.
    if states.iter().any(|state| !JOINING.contains(state)) {
        states.retain(|state| !JOINING.contains(state));
    }
    states.join(", ")
}

pub(crate) fn describe(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Healthy(proof) => format!("healthy, {} stores agree", proof.compared),
        Outcome::Refused(plan) => {
            let mut rules: Vec<_> = plan.reasons.iter().map(Reason::rule).collect();
            rules.retain(|rule| *rule != "member-failed");
            rules.dedup();
            format!("refused ({}): {}", plan.action.name(), rules.join(", "))
        }
        other => other.to_string(),
    }
}
