//! [`Executor`]: observes a cluster, decides, makes one step, and begins again, until the cluster is healthy or a
//! person is needed.
//!
//! Each turn begins with a new observation and a new plan. So if a run was interrupted, just run it again.

use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::fmt;
use std::hash::BuildHasher;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jiff::{SignedDuration, Timestamp};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, info, info_span, warn};

use crate::clock::{Clock, SystemClock};
use crate::diagnosis::{Diagnosis, DiagnosisPolicy, History, MemberDiagnosis, diagnose};
use crate::health::{
    AlarmKind, DataState, HashKv, MemberObservation, Observation, ProcessObservation, ProcessState,
};
use crate::snapshot::Comparison;
use crate::time::{after, reading_takes};
use crate::topology::{ClusterId, MemberId, MemberName, Topology};

use super::control::{
    ApiError, ApiErrorKind, ClusterApi, ControlAction, ControlError, Depth, MemberControl, SetAside,
};
use super::difference::{Difference, differ};
use super::logbook::{self, Holder, Logbook, LogbookError, LogbookFile, LogbookStore, change};
use super::maintenance::Maintenance;
use super::plan::{Action, Plan, Replacement, SnapshotRecord, Step};
use super::planner::plan;
use super::policy::RecoveryPolicy;
use super::progress::{Outcome, Progress, Proof, RecoveryError};
use super::proof::{Refusal, Replaceable};
use super::reason::Reason;
use super::shelf::Shelf;
use super::steps::{healthy_others, needs_snapshot};

/// The pause between two observations of something that changes within moments.
const POLL: Duration = Duration::from_millis(50);
/// The pause after a failure, or while waiting for a certain time.
const RETRY: Duration = Duration::from_millis(500);
/// The longest pause after a defragmentation has failed.
const LONGEST_BACKOFF: Duration = Duration::from_secs(10 * 60);
/// The number of turns with the same result after which a run gives up. A single observation may fall into a change.
const CONFIRMATIONS: u32 = 3;
/// The time limit for a supervisor to report about a member. No other member is helped meanwhile.
const INSPECT_PATIENCE: Duration = Duration::from_secs(5);
/// The time limit to restart a member with its data.
const RESTART_PATIENCE: Duration = Duration::from_secs(30);
/// The time limit to move, compare or delete data. Comparing a large database gets more time.
const CONTROL_PATIENCE: Duration = Duration::from_secs(5 * 60);
/// The time for which a comparison of contents counts.
const COMPARISON_MAX_AGE: Duration = Duration::from_secs(10 * 60);
/// The time for which a replica has the right to act after each of its steps. The others measure it from the moment at
/// which they learn of the step, because clocks may differ.
const HOLD: Duration = Duration::from_secs(60);
/// The longest time for which the reports of the supervisors count while the cluster is healthy. Each report can be several
/// calls of an API that hundreds of clusters share.
const REPORTS_MAX_AGE: Duration = Duration::from_secs(10 * 60);
/// The time between two reads of the logbook, which show the changes by others.
const REREAD: Duration = Duration::from_secs(30);
/// The longest time between two writes of the logbook. It is shorter than [`DiagnosisPolicy::max_gap`], so that waiting
/// times go on after a restart.
const REWRITE: Duration = Duration::from_secs(30);

/// Carries out recoveries on one cluster.
///
/// If stores differ, the majority decides. A member has no vote if it may have copied the leader's store since all last agreed.
/// The executor knows this only from restarts, and from absences that it has seen. So keep a [`Monitor`](crate::Monitor) running, and
/// keep backups: etcd can copy a corrupt store to all members between two comparisons.
///
/// ```no_run
/// use hcp_etcd::recovery::{Executor, MemberControl, Outcome};
/// use hcp_etcd::{Client, ClientOptions, Topology};
/// use tokio_util::sync::CancellationToken;
///
/// # async fn example(topology: Topology, control: impl MemberControl) -> Result<(), Box<dyn std::error::Error>> {
/// let client = Client::new(topology, ClientOptions::default())?;
/// let mut executor = Executor::new(client, control, "/var/lib/guard/clusters-prod");
/// match executor.run(&CancellationToken::new(), |progress| println!("{progress:?}")).await? {
///     Outcome::Healthy(proof) => println!("replaced {:?}", proof.replaced),
///     other => println!("{other}"),
/// }
/// # Ok(())
/// # }
/// ```
pub struct Executor<A, C> {
    api: A,
    control: C,
    clock: Arc<dyn Clock>,
    diagnosis_policy: DiagnosisPolicy,
    policy: RecoveryPolicy,
    deadline: Duration,
    /// `None` for an executor that only watches.
    store: Option<Arc<dyn LogbookStore>>,
    replica: String,
    logbook: Logbook,
    /// The moment at which this replica learned which replica acts.
    held_since: Instant,
    read_at: Option<Timestamp>,
    written: Option<(Timestamp, History)>,
    shelf: Shelf,
    hashes: Hashes,
    difference: Difference,
    /// The last error of a defragmentation, its time, and the pause after it. Each attempt blocks the member.
    failed_defragmentation: Option<(ApiError, Timestamp, Duration)>,
    /// The reports of the supervisors about all members, and the time until which they count. `None` if something was wrong
    /// since.
    reports: Option<(Timestamp, Vec<ProcessObservation>)>,
    /// The permits for replacements that several clusters share, and the one that this cluster has.
    permits: Option<Arc<Semaphore>>,
    permit: Option<OwnedSemaphorePermit>,
    run: Run,
}

/// One observation of the cluster, and the action that followed.
#[non_exhaustive]
#[derive(Debug)]
pub struct Turn {
    /// The observation. While the cluster is healthy, the reports of the supervisors can be ten minutes old.
    pub observation: Observation,
    /// The diagnosis.
    pub diagnosis: Diagnosis,
    /// The plan. Its first step was carried out if `acted` is `true`.
    pub plan: Plan,
    /// `true` if something was changed.
    pub acted: bool,
    /// An error of the supervisor, of the logbook, or of the first step in the plan.
    pub problem: Option<RecoveryError>,
}

/// The latest comparison of the members' contents. It counts for some minutes, so that stores are not hashed before
/// each step.
#[derive(Debug, Default)]
struct Hashes {
    at: Option<Timestamp>,
    /// `true` if the CORRUPT alarm was raised at that time, and at each observation since.
    is_alarmed: bool,
    by_member: BTreeMap<MemberName, (Incarnation, HashKv)>,
}

/// The id and the process with which a member answers.
type Incarnation = (MemberId, Option<String>);

/// The events of a run, for its report. Decisions do not use them.
#[derive(Debug, Default)]
struct Run {
    current: Option<(MemberName, Step, Instant)>,
    steps_done: usize,
    replaced: Vec<MemberName>,
    restarted: Vec<MemberName>,
}

impl<A: ClusterApi, C: MemberControl> Executor<A, C> {
    /// Creates an executor that acts on the cluster behind `api`, and on the processes behind `control`.
    ///
    /// The `directory` must belong to this cluster only. It contains the logbook, and the snapshots that are taken
    /// before a member is replaced.
    pub fn new(api: A, control: C, directory: impl Into<PathBuf>) -> Self {
        let directory = directory.into();
        let store = Arc::new(LogbookFile::new(directory.clone()));
        Self { store: Some(store), shelf: Shelf::new(directory), ..Self::watching(api, control) }
    }

    /// Creates an executor that stores nothing, and only observes.
    pub(crate) fn watching(api: A, control: C) -> Self {
        Self {
            api,
            control,
            clock: Arc::new(SystemClock),
            diagnosis_policy: DiagnosisPolicy::default(),
            policy: RecoveryPolicy::default(),
            deadline: Duration::from_secs(15 * 60),
            store: None,
            replica: format!("{}-{:016x}", std::process::id(), RandomState::new().hash_one(0)),
            logbook: Logbook::default(),
            held_since: Instant::now(),
            read_at: None,
            written: None,
            shelf: Shelf::new(PathBuf::new()),
            hashes: Hashes::default(),
            difference: Difference::default(),
            failed_defragmentation: None,
            reports: None,
            permits: None,
            permit: None,
            run: Run::default(),
        }
    }

    /// Sets the waiting times and limits.
    #[must_use]
    pub fn with_policy(mut self, policy: RecoveryPolicy) -> Self {
        self.policy = policy;
        self
    }

    /// Sets the limits for diagnoses, such as the number of exits that count as a crash loop.
    #[must_use]
    pub fn with_diagnosis_policy(mut self, policy: DiagnosisPolicy) -> Self {
        self.diagnosis_policy = policy;
        self
    }

    /// Sets the time limit of one [`run`](Self::run). Default: 15 min.
    #[must_use]
    pub const fn with_deadline(mut self, deadline: Duration) -> Self {
        self.deadline = deadline;
        self
    }

    /// Sets the source of the time.
    #[must_use]
    pub fn with_clock(mut self, clock: Arc<dyn Clock>) -> Self {
        self.clock = clock;
        self
    }

    /// Keeps the logbook in another place than the executor's directory. All replicas of a host must use the same
    /// place.
    #[must_use]
    pub fn with_logbook(mut self, store: Arc<dyn LogbookStore>) -> Self {
        self.store = Some(store);
        self
    }

    /// Limits the number of clusters that replace members at the same time. The executors of all clusters must share
    /// `replacements`, and each of them needs a permit before it begins to replace a member.
    ///
    /// A cluster returns its permit when its members serve again, or when only a person can help.
    #[must_use]
    pub fn with_permits(mut self, replacements: Arc<Semaphore>) -> Self {
        self.permits = Some(replacements);
        self
    }

    /// Returns the place of the logbook, for [`hands_off`](super::hands_off).
    #[must_use]
    pub fn logbook(&self) -> Option<Arc<dyn LogbookStore>> {
        self.store.clone()
    }

    /// Returns the declared cluster.
    pub fn topology(&self) -> &Topology {
        self.api.topology()
    }

    /// Makes sure that waiting times go on if there is one observation in each `interval`.
    pub(crate) fn expect_looks_every(&mut self, interval: Duration) {
        let gap = &mut self.diagnosis_policy.max_gap;
        *gap = (*gap).max(interval.saturating_mul(3));
    }

    /// Repairs the cluster until it is proved to be healthy, a person is needed, or the deadline has passed.
    ///
    /// Dropping the future or cancelling the token is safe at any point. To continue, run again.
    ///
    /// # Errors
    /// [`RecoveryError`] if a step fails, and another observation does not help.
    pub async fn run(
        &mut self,
        cancel: &CancellationToken,
        progress: impl FnMut(&Progress<'_>) + Send,
    ) -> Result<Outcome, RecoveryError> {
        let ended = self.work(cancel, progress).await;
        self.release().await;
        ended
    }

    async fn work(
        &mut self,
        cancel: &CancellationToken,
        mut progress: impl FnMut(&Progress<'_>) + Send,
    ) -> Result<Outcome, RecoveryError> {
        self.run = Run::default();
        self.reports = None;
        // The caller of a run expects a new attempt now, and not after the pause that follows a failure.
        let _ = self.read_logbook().await;
        self.logbook.history.forgive_restarts(self.clock.now(), self.policy.restart_after);
        let mut depth = Depth::Everyone;
        let begun = Instant::now();
        let (mut refusals, mut failures, mut wait) = (0, 0, POLL);
        loop {
            let turn = tokio::select! {
                biased;
                () = cancel.cancelled() => return Ok(Outcome::Cancelled),
                turn = self.turn(depth, &mut progress) => turn,
            };
            let mut pause = self.pause(&turn);
            // Most steps are finished soon after they begin, so look again early.
            wait = if turn.acted { POLL } else { RETRY.min(wait * 2) };
            if !turn.plan.is_refusal() {
                pause = pause.min(wait);
            }
            depth = if turn.is_unproved_health() { Depth::Everyone } else { Depth::Status };
            refusals = if turn.plan.is_refusal() { refusals + 1 } else { 0 };
            failures = if turn.is_hindered() { failures + 1 } else { 0 };
            let is_late = begun.elapsed() >= self.deadline;
            let mut reports = turn.diagnosis.members.iter().flat_map(|it| &it.process);
            let is_healthy = reports.all(|it| it.data != DataState::Absent)
                && turn.plan.action == Action::Nothing
                && turn.diagnosis.all_stores_agree();
            // Only the logbook shows that a cluster has lost its history.
            if is_healthy && !matches!(turn.problem, Some(RecoveryError::Logbook(_))) {
                return Ok(Outcome::Healthy(Box::new(self.proof(turn.diagnosis, begun))));
            }
            if let Some(error) = turn.problem {
                let gives_up = !error.is_retryable() && failures >= CONFIRMATIONS;
                if gives_up || is_late && failures > 0 {
                    return Err(error);
                }
                progress(&Progress::Retries { error: &error });
                pause = RETRY;
            }
            if refusals >= CONFIRMATIONS {
                return Ok(Outcome::Refused(turn.plan));
            }
            if is_late {
                return Ok(Outcome::TimedOut(turn.plan));
            }
            tokio::select! {
                () = cancel.cancelled() => return Ok(Outcome::Cancelled),
                () = tokio::time::sleep(pause) => {}
            }
        }
    }

    /// Observes the cluster, makes a plan, and carries out its first step, if there is one.
    ///
    /// Call this if your program has its own loop. [`run`](Self::run) and the monitor do the same.
    pub async fn turn(
        &mut self,
        depth: Depth,
        mut progress: impl FnMut(&Progress<'_>) + Send,
    ) -> Turn {
        let span = info_span!("etcd", hosted_cluster = self.api.topology().name());
        let turn = async {
            let mut turn = self.look_sparingly(depth).await;
            if turn.needs_comparison()
                || turn.is_replacing() && self.hashes.may_be_repaired(&turn.observation)
            {
                turn = self.look_within_span(Depth::Everyone, None).await;
            }
            if let Err(error) = self.write_history(turn.diagnosis.made_at).await {
                turn.problem.get_or_insert_with(|| error.into());
            }
            let Turn { observation, diagnosis, plan, .. } = &turn;
            if plan.is_refusal() || !turn.is_replacing() || self.hands_off().is_some() {
                self.permit = None;
            }
            progress(&Progress::Decided { observation, diagnosis, plan });
            self.follow(&turn.plan, &mut progress);
            if let Some(problem) = self.hands_off().filter(|_| turn.plan.member().is_some()) {
                turn.problem = Some(problem);
                return turn;
            }
            // Boxed, because the future is large and rarely needed.
            match Box::pin(self.act(&turn, &mut progress)).await {
                Ok(acted) => turn.acted = acted,
                Err(problem) => {
                    warn!(error = &problem as &dyn std::error::Error, "a step did not work");
                    // Other clusters must not wait for a replacement that cannot begin.
                    if !problem.is_retryable()
                        && self.logbook.history.members.values().all(|it| it.condemned.is_none())
                    {
                        self.permit = None;
                    }
                    turn.problem = Some(problem);
                }
            }
            if turn.plan.member().is_some() {
                // There were no observations during the step. So this time must neither count as a failure, nor reset
                // waiting times.
                self.logbook.history.skip_until(self.clock.now());
            }
            turn
        };
        turn.instrument(span).await
    }

    /// Observes the cluster, and makes a plan. Changes nothing, not even the logbook.
    pub async fn look(&mut self, depth: Depth) -> Turn {
        let span = info_span!("etcd", hosted_cluster = self.api.topology().name());
        self.look_within_span(depth, None).instrument(span).await
    }

    /// Accepts the cluster that answers now as the right one, even if another one answered before. Use this after a
    /// restore, or after a disaster in which you gave up data.
    ///
    /// Members that do not serve at this moment are replaced afterwards, even if they are only starting, and their data
    /// are set aside. So first wait until all members serve that you want to keep.
    ///
    /// # Errors
    /// [`RecoveryError`] if the cluster has no quorum, or the logbook cannot be written.
    pub async fn accept_cluster(&mut self) -> Result<ClusterId, RecoveryError> {
        let diagnosis = self.look(Depth::Status).await.diagnosis;
        let (Some(history), Some(id)) = (diagnosis.accepted(), diagnosis.cluster_id) else {
            let since = diagnosis.quorum_lost_since.unwrap_or(diagnosis.at);
            let refusal = Refusal { reasons: vec![Reason::QuorumLost { since }] };
            let member = self.api.topology().members()[0].name.clone();
            return Err(RecoveryError::Unproved { member, step: "accept-cluster", refusal });
        };
        if let Some(store) = &self.store {
            self.logbook = change(&**store, |logbook| logbook.history = history.clone()).await?;
        }
        info!(hosted_cluster = self.api.topology().name(), %id, "cluster accepted");
        Ok(id)
    }

    /// Lists the data that recoveries have set aside.
    ///
    /// # Errors
    /// [`ControlError`] if the supervisor cannot list them.
    pub async fn set_aside(&self) -> Result<Vec<SetAside>, ControlError> {
        let mut all = Vec::new();
        for member in self.api.topology().members() {
            let (action, listing) = (ControlAction::Inspect, self.control.set_aside(&member.name));
            all.extend(in_time(INSPECT_PATIENCE, action, &member.name, listing).await?);
        }
        Ok(all)
    }

    /// Deletes data that a recovery has set aside, if the healthy cluster is proved to contain them.
    ///
    /// # Errors
    /// [`RecoveryError`] if this cannot be proved. The data then stay.
    pub async fn delete(&mut self, data: &SetAside) -> Result<(), RecoveryError> {
        let mut turn = self.look(Depth::Everyone).await;
        // A member may be too busy for the first comparison.
        for _ in 1..CONFIRMATIONS {
            if turn.diagnosis.all_stores_agree() {
                break;
            }
            tokio::time::sleep(RETRY).await;
            turn = self.look(Depth::Everyone).await;
        }
        let unproved = |refusal| RecoveryError::Unproved {
            member: data.member.clone(),
            step: "delete",
            refusal,
        };
        let source = healthy_others(&turn.diagnosis, &data.member).next().map(|m| m.name.clone());
        let contents = match (turn.diagnosis.cluster_id, source) {
            (Some(cluster), Some(from)) => {
                let file = self.snapshot(&data.member, &from, cluster, Some(data.at)).await?;
                self.compare(&data.member, &data.data_id, &file).await?
            }
            _ => Comparison::Unreadable,
        };
        // The snapshot may have taken long, so observe again.
        let diagnosis = self.look(Depth::Status).await.diagnosis;
        let proof = diagnosis.prove_contained(data, contents, self.clock.now());
        let proof = proof.map_err(unproved)?;
        let deleting = self.control.delete(&proof);
        in_time(CONTROL_PATIENCE, ControlAction::Delete, &data.member, deleting).await?;
        self.logbook.history.contained.remove(&data.data_id);
        info!(member = %data.member, data = data.data_id, "set-aside data deleted");
        Ok(())
    }

    /// Observes the cluster. Asks the supervisors only if something is wrong, or if their last reports are too old.
    async fn look_sparingly(&mut self, depth: Depth) -> Turn {
        let now = self.clock.now();
        let counts = |until: Timestamp| now < until && until <= after(now, REPORTS_MAX_AGE);
        let Some((until, reports)) = self.reports.take().filter(|(until, _)| counts(*until)) else {
            let turn = self.look_within_span(depth, None).await;
            // A program must not ask about all its clusters at the same time.
            let percent = u32::try_from(RandomState::new().hash_one(0) % 50).unwrap_or(0) + 50;
            let until = after(now, REPORTS_MAX_AGE * percent / 100);
            self.reports = turn.reports().map(|reports| (until, reports));
            return turn;
        };
        let had_verdict = self.logbook.history.members.values().any(|it| it.outvoted);
        let turn = self.look_within_span(depth, Some(reports)).await;
        self.reports = turn.reports().map(|reports| (until, reports));
        if self.reports.is_some() {
            return turn;
        }
        // No decision may depend on an old report. The contents were compared already, if they had to be.
        if turn.diagnosis.stores.minority_is_known() {
            self.logbook.history.members.values_mut().for_each(|it| it.outvoted &= had_verdict);
        }
        self.look_within_span(Depth::Status, None).await
    }

    /// Observes the cluster, and asks the supervisors if their `reports` are missing.
    async fn look_within_span(
        &mut self,
        depth: Depth,
        reports: Option<Vec<ProcessObservation>>,
    ) -> Turn {
        let was_hands_off = self.logbook.hands_off.is_some();
        let logbook = self.read_logbook().await;
        // Ask the supervisor first. Later reads must then contain everything that a stopped member has.
        let names: Vec<_> = self.api.topology().members().iter().map(|m| m.name.clone()).collect();
        let processes: Vec<_> = match reports {
            Some(reports) => reports.into_iter().map(Ok).collect(),
            None => join_all(names.iter().map(|name| self.inspect(name))).await,
        };
        let (began_at, begun) = (self.clock.now(), Instant::now());
        let mut observation = self.api.observe(self.needed_depth(depth)).await;
        // A long comparison of the stores must not count as waiting time.
        let usual = self.diagnosis_policy.max_gap / 2;
        self.logbook.history.skip(begun.elapsed().saturating_sub(usual));
        // If the clock is set forward during an observation, this must not count as waiting time.
        let now = after(began_at, begun.elapsed());
        if was_hands_off || self.logbook.hands_off.is_some() {
            // Failures during maintenance do not count.
            self.logbook.history.skip_until(now);
        }
        // The client may have another clock. This observation also comes after the time that was left out.
        let began_at = self.logbook.history.seen_at.map_or(began_at, |seen| seen.max(began_at));
        observation.at = observation.at.max(began_at).min(now);
        let mut problem = None;
        for (name, process) in names.iter().zip(processes) {
            let seen = observation.members.iter_mut().find(|member| member.name == *name);
            match (seen, process) {
                (Some(seen), Ok(process)) => seen.process = Some(process),
                (_, Err(error)) => problem = Some(error.into()),
                _ => {}
            }
        }
        self.hashes.complete(&mut observation, now);
        self.difference.uphold(&mut observation);
        let diagnosis = diagnose(&observation, &self.logbook.history, &self.diagnosis_policy, now);
        self.logbook.history = diagnosis.history();
        let plan = plan(&diagnosis, self.shelf.latest(), &self.policy, now);
        let problem = logbook.err().map(RecoveryError::from).or(problem);
        Turn { observation, diagnosis, plan, acted: false, problem }
    }

    /// Returns a depth at which a corrupt member is found again. A comparison of the followers would call a corrupt leader
    /// healthy, and so would a look after the last comparison has expired.
    fn needed_depth(&self, depth: Depth) -> Depth {
        let mut members = self.logbook.history.members.values();
        let is_suspect = members.any(|it| {
            (it.failing_since.is_some() || it.copied || it.disputed) && it.silent_since.is_none()
        });
        let expires = |at| self.clock.now() >= after(at, COMPARISON_MAX_AGE * 9 / 10);
        match depth {
            Depth::Followers if is_suspect => Depth::Everyone,
            _ if self.hashes.differ() && self.hashes.at.is_some_and(expires) => Depth::Everyone,
            _ => depth,
        }
    }

    async fn inspect(&self, member: &MemberName) -> Result<ProcessObservation, ControlError> {
        let looking = self.control.inspect(member);
        in_time(INSPECT_PATIENCE, ControlAction::Inspect, member, looking).await
    }

    async fn compare(
        &self,
        member: &MemberName,
        data_id: &str,
        snapshot: &Path,
    ) -> Result<Comparison, ControlError> {
        let comparing = self.control.compare(member, data_id, snapshot);
        let size = std::fs::metadata(snapshot).map_or(0, |file| file.len());
        let patience = CONTROL_PATIENCE + 2 * reading_takes(size);
        in_time(patience, ControlAction::Compare, member, comparing).await
    }

    async fn act(
        &mut self,
        turn: &Turn,
        progress: &mut (impl FnMut(&Progress<'_>) + Send),
    ) -> Result<bool, RecoveryError> {
        match &turn.plan.action {
            Action::Restart(member) => {
                if self.restart(member, turn).await? {
                    if !self.run.restarted.contains(member) {
                        self.run.restarted.push(member.clone());
                    }
                    progress(&Progress::Restarted { member });
                }
                Ok(true)
            }
            Action::Replace(replacement) => self.step(replacement, turn, progress).await,
            Action::Maintain(member, call) => self.maintain(member, call, turn).await,
            _ => Ok(false),
        }
    }

    async fn maintain(
        &mut self,
        member: &MemberName,
        call: &Maintenance,
        turn: &Turn,
    ) -> Result<bool, RecoveryError> {
        let Some(cluster) = turn.diagnosis.cluster_id else { return Ok(false) };
        if call.needs_equal_stores() && !turn.diagnosis.all_stores_agree() {
            return Ok(false);
        }
        let now = self.clock.now();
        let failed =
            |source| RecoveryError::Api { member: member.clone(), step: call.name(), source };
        let defragments = *call == Maintenance::Defragment;
        let pause = match &self.failed_defragmentation {
            Some((error, at, pause)) if defragments && (*at..after(*at, *pause)).contains(&now) => {
                return Err(failed(error.clone()));
            }
            Some((.., pause)) => LONGEST_BACKOFF.min(*pause * 2),
            None => RETRY,
        };
        self.claim(|_| ()).await?;
        info!(%member, "{call}");
        let done = self.api.maintain(member, cluster, call).await;
        if defragments {
            self.failed_defragmentation =
                done.clone().err().map(|error| (error, self.clock.now(), pause));
        }
        done.map_err(failed)?;
        // Note this only after the call, because an interrupted call must be repeated. One call too many does no harm.
        let history = &mut self.logbook.history;
        match call {
            Maintenance::Compact { .. } => history.compacted_at = Some(now),
            Maintenance::Defragment => {
                history.members.entry(member.clone()).or_default().defragmented_at = Some(now);
            }
            Maintenance::Disarm(_) => {}
        }
        Ok(true)
    }

    /// Starts a member with its data. Returns `false` if the data had to be compared with those of the cluster first.
    async fn restart(&mut self, member: &MemberName, turn: &Turn) -> Result<bool, RecoveryError> {
        let diagnosed = turn.diagnosis.member(member);
        let Some((diagnosed, process)) = diagnosed.and_then(|m| Some((m, m.process.as_ref()?)))
        else {
            return Ok(false);
        };
        // A member that nobody has seen in this cluster may hold another history, and would disturb the others.
        if turn.diagnosis.is_quorum_proved()
            && !diagnosed.history.is_known()
            && process.state == ProcessState::Stopped
            && needs_snapshot(&turn.diagnosis, diagnosed, self.shelf.latest(), self.clock.now())
            && let Some(from) = healthy_others(&turn.diagnosis, member).next()
        {
            self.take_snapshot(member, &from.name, turn).await?;
            return Ok(false);
        }
        let now = self.clock.now();
        self.claim(|history| history.note_restart(member, now)).await?;
        info!(%member, "restarting on its data");
        let restarting = self.control.restart(member, process);
        in_time(RESTART_PATIENCE, ControlAction::Restart, member, restarting).await?;
        Ok(true)
    }

    /// Makes the first step of a replacement. Returns `true` if it has changed something.
    async fn step(
        &mut self,
        replacement: &Replacement,
        turn: &Turn,
        progress: &mut (impl FnMut(&Progress<'_>) + Send),
    ) -> Result<bool, RecoveryError> {
        let member = &replacement.member;
        let [step, rest @ ..] = replacement.steps.as_slice() else { return Ok(false) };
        self.take_permit(member, step, turn)?;
        // Verifying is not a separate step, but the observation after the last step.
        let remaining = 1 + rest.iter().filter(|step| **step != Step::Verify).count();
        let (number, total) = (self.run.steps_done + 1, self.run.steps_done + remaining);
        if self.run.begins(member, step) {
            info!(%member, step = step.name(), "step begins");
            progress(&Progress::Begins { member, step, number, total });
        }
        match step {
            Step::CatchUp => {
                report_catching_up(member, &turn.diagnosis, progress);
                return Ok(false);
            }
            Step::Verify => return Ok(false),
            Step::Snapshot { from } => self.take_snapshot(member, from, turn).await?,
            Step::MoveLeader { .. } | Step::Remove { .. } | Step::AddLearner | Step::Promote => {
                self.change_membership(member, step, turn).await?;
            }
            Step::StartFresh => self.start_fresh(member, turn).await?,
        }
        info!(%member, step = step.name(), "step made");
        Ok(true)
    }

    /// Takes a permit if the replacement of this member has not begun yet.
    fn take_permit(
        &mut self,
        member: &MemberName,
        step: &Step,
        turn: &Turn,
    ) -> Result<(), RecoveryError> {
        let has_begun =
            matches!(step, Step::MoveLeader { .. } | Step::CatchUp | Step::Promote | Step::Verify)
                || turn.diagnosis.member(member).is_some_and(|m| m.history.condemned.is_some());
        if let Some(permits) = self.permits.as_ref().filter(|_| !has_begun && self.permit.is_none())
        {
            let permit = Arc::clone(permits).try_acquire_owned();
            self.permit = Some(permit.map_err(|_| RecoveryError::TooManyReplacements)?);
        }
        Ok(())
    }

    async fn change_membership(
        &mut self,
        member: &MemberName,
        step: &Step,
        turn: &Turn,
    ) -> Result<(), RecoveryError> {
        let diagnosis = &turn.diagnosis;
        let failed =
            |source| RecoveryError::Api { member: member.clone(), step: step.name(), source };
        let outdated = || {
            let message = "the observation no longer supports this call";
            failed(ApiError::new(step.name(), member.clone(), ApiErrorKind::Replan, message))
        };
        let via = healthy_others(diagnosis, member).next().map(|m| m.name.clone());
        let (Some(cluster), Some(via)) = (diagnosis.cluster_id, via) else {
            return Err(outdated());
        };
        let proof = match step {
            Step::Remove { .. } => Some(self.prove(member, step, turn)?),
            _ => None,
        };
        let begins = proof.is_some();
        let now = self.clock.now();
        let process = diagnosis.member(member).and_then(|m| m.process.as_ref());
        self.claim(|history| {
            if let Some(process) = process.filter(|_| begins) {
                history.note_replacement(member, process, now);
            }
        })
        .await?;
        match (step, proof) {
            (Step::MoveLeader { to }, _) => {
                let to = diagnosis.member(to).and_then(|m| m.id).ok_or_else(outdated)?;
                self.api.move_leader(member, cluster, to).await.map_err(failed)
            }
            (_, Some(proof)) => {
                if diagnosis.stores.minority_is_known() {
                    // The others were compared only up to the revision of this member.
                    self.hashes = Hashes::default();
                }
                self.api.remove(&proof).await.map_err(failed)
            }
            (Step::AddLearner, _) => {
                let declared = self.api.topology().member(member).ok_or_else(outdated)?;
                self.api.add_learner(&via, cluster, declared).await.map(drop).map_err(failed)
            }
            _ => {
                let id = diagnosis.member(member).and_then(|m| m.id).ok_or_else(outdated)?;
                self.api.promote(&via, cluster, id).await.map_err(failed)
            }
        }
    }

    async fn start_fresh(&mut self, member: &MemberName, turn: &Turn) -> Result<(), RecoveryError> {
        let proof = self.prove(member, &Step::StartFresh, turn)?;
        let cluster = initial_cluster(turn)
            .map_err(|why| ControlError::stale(ControlAction::StartFresh, member.clone(), why))?;
        let now = self.clock.now();
        let process = turn.diagnosis.member(member).and_then(|m| m.process.as_ref());
        self.claim(|history| {
            if let Some(process) = process {
                history.note_replacement(member, process, now);
                history.contained.remove(&process.data_id);
            }
            if proof.is_contained() {
                history.contained.extend(proof.data_id().map(str::to_owned));
            }
            history.note_restart(member, now);
        })
        .await?;
        let starting = self.control.start_fresh(&proof, &cluster);
        Ok(in_time(CONTROL_PATIENCE, ControlAction::StartFresh, member, starting).await?)
    }

    fn prove(
        &self,
        member: &MemberName,
        step: &Step,
        turn: &Turn,
    ) -> Result<Replaceable, RecoveryError> {
        let proof = turn.diagnosis.prove_replaceable(member, self.shelf.latest(), self.clock.now());
        let step = step.name();
        proof.map_err(|refusal| RecoveryError::Unproved { member: member.clone(), step, refusal })
    }

    /// Takes a snapshot if the last one is too old, and compares the member's data with it.
    async fn take_snapshot(
        &mut self,
        member: &MemberName,
        from: &MemberName,
        turn: &Turn,
    ) -> Result<(), RecoveryError> {
        let Some(cluster) = turn.diagnosis.cluster_id else { return Ok(()) };
        let diagnosed = turn.diagnosis.member(member);
        let end = diagnosed.and_then(|m| m.history.silent_since);
        let file = self.snapshot(member, from, cluster, end).await?;
        let process = diagnosed.and_then(|m| m.process.as_ref());
        if let Some(ProcessObservation { data_id, .. }) = process {
            let contents = self.compare(member, data_id, &file).await?;
            info!(%member, ?contents, "data compared with the snapshot");
            self.shelf.note(data_id, contents, self.clock.now());
        }
        Ok(())
    }

    async fn snapshot(
        &mut self,
        member: &MemberName,
        from: &MemberName,
        cluster: ClusterId,
        end: Option<Timestamp>,
    ) -> Result<PathBuf, RecoveryError> {
        let taken_at = self.clock.now();
        if let Some(file) = self.shelf.fresh_file(cluster, end, taken_at) {
            return Ok(file);
        }
        let file = self.shelf.place(cluster, taken_at)?;
        let revision = self.api.snapshot(from, cluster, &file).await.map_err(|source| {
            RecoveryError::Api { member: member.clone(), step: "snapshot", source }
        })?;
        info!(%from, revision, "snapshot verified");
        self.shelf.add(SnapshotRecord::new(cluster, taken_at, self.clock.now()), file.clone());
        Ok(file)
    }

    /// Writes the next step to the logbook. Fails if another replica acts, or if somebody has forbidden all replicas to
    /// act.
    async fn claim(&mut self, note: impl FnOnce(&mut History)) -> Result<(), RecoveryError> {
        let now = self.clock.now();
        if let Some(why) = self.logbook.hands_off.clone() {
            return Err(RecoveryError::HandsOff { why });
        }
        let left = HOLD.saturating_sub(self.held_since.elapsed());
        if let Some(Holder { replica, .. }) = &self.logbook.holder
            && *replica != self.replica
            && !left.is_zero()
        {
            let until = after(now, left);
            return Err(RecoveryError::AnotherActs { replica: replica.clone(), until });
        }
        note(&mut self.logbook.history);
        let until = after(now, HOLD);
        self.logbook.holder = Some(Holder { replica: self.replica.clone(), until });
        self.write_logbook(now).await.map_err(RecoveryError::from)
    }

    /// Lets other replicas act at once. If this replica is killed instead, they wait for a minute.
    pub(crate) async fn release(&mut self) {
        self.permit = None;
        let is_ours = self.logbook.holder.as_ref().is_some_and(|h| h.replica == self.replica);
        if is_ours {
            self.logbook.holder = None;
            let mut released = self.write_logbook(self.clock.now()).await;
            if let (Err(LogbookError::Conflict), Some(store)) = (&released, &self.store) {
                // Another replica has written meanwhile. Its notes must stay.
                let release = |logbook: &mut Logbook| {
                    logbook.holder.take_if(|holder| holder.replica == self.replica);
                };
                released = change(&**store, release).await.map(drop);
            }
            if let Err(error) = released {
                warn!(%error, "other replicas may have to wait before they can act");
            }
        }
    }

    /// Returns the reason why no replica may act, if there is one.
    pub(crate) fn hands_off(&self) -> Option<RecoveryError> {
        self.logbook.hands_off.clone().map(|why| RecoveryError::HandsOff { why })
    }

    /// Reads the logbook from time to time, and takes over the changes by others.
    async fn read_logbook(&mut self) -> Result<(), LogbookError> {
        let now = self.clock.now();
        let is_recent = self.read_at.is_some_and(|at| at <= now && now < after(at, REREAD));
        let Some(store) = self.store.as_ref().filter(|_| !is_recent) else { return Ok(()) };
        let stored = logbook::in_time(store.load()).await?;
        if self.read_at.is_none() || stored.version != self.logbook.version {
            let own = std::mem::replace(&mut self.logbook, stored);
            self.logbook.history.count_from(&own.history, now, self.diagnosis_policy.max_gap);
            let mut members = self.logbook.history.members.values();
            if !self.hashes.differ() && members.any(|it| it.outvoted || it.disputed) {
                // Another replica has found a difference since our comparison.
                self.hashes = Hashes::default();
            }
            if self.logbook.holder != own.holder {
                self.held_since = Instant::now();
            }
        }
        self.read_at = Some(now);
        Ok(())
    }

    /// Writes the history if something has changed that must survive a restart, or if the last write is too old.
    async fn write_history(&mut self, now: Timestamp) -> Result<(), LogbookError> {
        let essence = self.logbook.history.essence();
        let is_recent = |at: Timestamp| at <= now && now < after(at, REWRITE);
        if self.written.as_ref().is_some_and(|(at, was)| is_recent(*at) && *was == essence) {
            return Ok(());
        }
        match self.write_logbook(now).await {
            // Another replica has written the same observations.
            Err(LogbookError::Conflict) => Ok(()),
            written => written,
        }
    }

    async fn write_logbook(&mut self, now: Timestamp) -> Result<(), LogbookError> {
        let Some(store) = &self.store else { return Ok(()) };
        match logbook::in_time(store.save(&self.logbook)).await {
            Ok(version) => {
                self.logbook.version = version;
                self.written = Some((now, self.logbook.history.essence()));
                Ok(())
            }
            Err(error) => {
                // The next observation then reads the logbook again.
                self.read_at = None;
                Err(error)
            }
        }
    }

    fn proof(&self, diagnosis: Diagnosis, begun: Instant) -> Proof {
        Proof {
            at: diagnosis.at,
            compared: diagnosis.quorum.voters,
            diagnosis,
            replaced: self.run.replaced.clone(),
            restarted: self.run.restarted.clone(),
            took: begun.elapsed(),
        }
    }

    /// Returns the pause before the next turn.
    pub(crate) fn pause(&self, turn: &Turn) -> Duration {
        match turn.plan.action {
            Action::WaitUntil(until) => until_then(self.clock.now(), until).clamp(POLL, RETRY),
            _ if turn.acted && turn.problem.is_none() => Duration::ZERO,
            // Each observation keeps the members and the supervisors busy.
            _ => RETRY,
        }
    }

    /// Reports the last step as done, if the plan does not begin with it any more.
    fn follow(&mut self, plan: &Plan, progress: &mut (impl FnMut(&Progress<'_>) + Send)) {
        let next = match &plan.action {
            Action::Replace(r) => r.steps.first(),
            _ => None,
        };
        let Some((member, step, begun)) = &self.run.current else {
            return;
        };
        if plan.member() == Some(member) && next == Some(step) {
            return;
        }
        let (number, took) = (self.run.steps_done + 1, begun.elapsed());
        progress(&Progress::Done { member, step, number, took });
        if *step == Step::StartFresh {
            self.run.replaced.push(member.clone());
        }
        self.run.steps_done += 1;
        self.run.current = None;
    }
}

impl Turn {
    /// Returns `true` if the next step needs a comparison of the members' contents that is missing. No member is
    /// removed while the good store is unknown, and no member is added while it could copy a bad store.
    fn needs_comparison(&self) -> bool {
        let waits = match &self.plan.action {
            Action::Replace(Replacement { steps, .. }) => {
                matches!(steps.first(), Some(Step::CatchUp | Step::Verify) | None)
            }
            Action::Maintain(_, call) => !call.needs_equal_stores(),
            _ => true,
        };
        let is_known =
            self.diagnosis.all_stores_agree() || self.diagnosis.stores.minority_is_known();
        // A member that has differed must not look healthy only because nobody has compared it since.
        let is_unchecked = |it: &MemberDiagnosis| {
            (it.history.outvoted || it.history.disputed)
                && it.is_healthy_voter()
                && self.observation.member(&it.name).is_some_and(|seen| seen.hash.is_none())
        };
        !waits && !is_known || self.diagnosis.members.iter().any(is_unchecked)
    }

    /// Returns `true` if the next step of a repair is due at once, and not only after another replica or cluster has finished
    /// its own.
    pub(crate) fn goes_on(&self) -> bool {
        use RecoveryError::{AnotherActs, TooManyReplacements};
        let waits = matches!(self.problem, Some(AnotherActs { .. } | TooManyReplacements));
        self.plan.member().is_some() && !waits
    }

    /// Returns `true` if a member is replaced, or the next action begins to replace one.
    fn is_replacing(&self) -> bool {
        let mut members = self.diagnosis.members.iter();
        matches!(self.plan.action, Action::Replace(_))
            || members.any(|member| member.history.condemned.is_some())
    }

    /// Returns the reports of the supervisors about all members. `None` if something is wrong, or was a short while ago.
    fn reports(&self) -> Option<Vec<ProcessObservation>> {
        let members = &self.diagnosis.members;
        let all_work = members.iter().all(|member| member.history.failing_since.is_none());
        let reports = members.iter().map(|member| member.process.clone());
        let reports: Option<Vec<_>> = reports.collect();
        reports.filter(|_| all_work && self.plan.action == Action::Nothing)
    }

    /// Returns `true` if the repair cannot go on because of the problem. It can if a supervisor only does not report about a
    /// healthy member, or about another one than the one that is repaired.
    fn is_hindered(&self) -> bool {
        match &self.problem {
            Some(RecoveryError::Control(ControlError { action, member, .. })) => {
                let silent = self.diagnosis.member(member);
                let is_other = self.plan.member().is_some_and(|repaired| repaired != member);
                let is_harmless = is_other || silent.is_some_and(MemberDiagnosis::is_healthy_voter);
                *action != ControlAction::Inspect || !is_harmless
            }
            problem => problem.is_some(),
        }
    }

    /// Returns `true` if all members are healthy, but their contents are not proved to agree.
    fn is_unproved_health(&self) -> bool {
        self.plan.action == Action::Nothing && !self.diagnosis.all_stores_agree()
    }
}

impl Hashes {
    fn differ(&self) -> bool {
        differ(self.by_member.values().map(|(_, hash)| hash))
    }

    /// Returns `true` if members differed, and one has restarted since. A person may have given it good data.
    fn may_be_repaired(&self, observation: &Observation) -> bool {
        let runs = |name| observation.member(name).and_then(incarnation);
        let mut members = self.by_member.iter();
        self.differ()
            && members
                .any(|(name, (ran, _))| runs(name).is_some_and(|now| now.0 == ran.0 && now != *ran))
    }

    /// Keeps the hashes of an observation. If it has none, adds those of an earlier one.
    fn complete(&mut self, observation: &mut Observation, now: Timestamp) {
        let mut alarms = observation.members.iter().flat_map(|m| m.alarms.iter().flatten());
        let is_alarmed = alarms.any(|alarm| alarm.kind == AlarmKind::Corrupt);
        if !self.differ() {
            if is_alarmed && !self.is_alarmed {
                // The members agreed then, but etcd has found a difference since.
                *self = Self::default();
            }
            // After a crash, or a time without its leader, a member may have other contents. But if members differ, this
            // counts until the next comparison, so that a bad member is replaced although it restarts.
            let runs_on = |name: &MemberName, ran: &Incarnation| {
                observation.member(name).filter(|it| it.read.is_ok()).and_then(incarnation).as_ref()
                    == Some(ran)
            };
            self.by_member.retain(|name, (ran, _)| runs_on(name, ran));
        }
        self.is_alarmed &= is_alarmed;
        if observation.members.iter().any(|member| member.hash.is_some()) {
            let hashed = observation.members.iter().filter_map(|member| {
                let hash = member.hash.as_ref()?.as_ref().ok()?;
                Some((member.name.clone(), (incarnation(member)?, *hash)))
            });
            *self = Self { at: Some(now), is_alarmed, by_member: hashed.collect() };
        } else if self.at.is_some_and(|at| at <= now && now < after(at, COMPARISON_MAX_AGE)) {
            for member in &mut observation.members {
                let id = member.status.as_ref().ok().map(|status| status.member_id);
                let hashed = self.by_member.get(&member.name);
                let hashed = hashed.filter(|((was, _), _)| Some(*was) == id);
                member.hash = hashed.map(|(_, hash)| Ok(*hash));
            }
        }
    }
}

impl Run {
    /// Notes that a step begins. Returns `false` if a step is already under way.
    fn begins(&mut self, member: &MemberName, step: &Step) -> bool {
        if self.current.is_some() {
            return false;
        }
        self.current = Some((member.clone(), step.clone(), Instant::now()));
        true
    }
}

/// Returns the id and the process of a member, or `None` if it does not answer.
fn incarnation(member: &MemberObservation) -> Option<Incarnation> {
    let process = member.process.as_ref().map(|process| process.process_id.clone());
    Some((member.status.as_ref().ok()?.member_id, process))
}

/// Returns the names and peer URLs of all members, which a joining member needs.
fn initial_cluster(turn: &Turn) -> Result<Vec<(MemberName, String)>, &'static str> {
    let membership = turn.diagnosis.membership.as_ref().filter(|m| m.proved);
    let membership = membership.ok_or("no proved member list to join; look again")?;
    let mut cluster = Vec::with_capacity(membership.members.len());
    for listed in &membership.members {
        let diagnosed = turn.diagnosis.members.iter().find(|m| m.id == Some(listed.id));
        let name = diagnosed.ok_or("the member list changed; look again")?.name.clone();
        cluster.extend(listed.peer_urls.iter().map(|url| (name.clone(), url.clone())));
    }
    Ok(cluster)
}

fn report_catching_up(
    member: &MemberName,
    diagnosis: &Diagnosis,
    progress: &mut (impl FnMut(&Progress<'_>) + Send),
) {
    let target = healthy_others(diagnosis, member).filter_map(|m| m.applied_index).max();
    let applied = diagnosis.member(member).and_then(|m| m.applied_index);
    let (applied, target) = (applied.unwrap_or(0), target.unwrap_or(0));
    progress(&Progress::CatchingUp { member, applied, target });
}

/// Waits for the supervisor, with a time limit.
async fn in_time<T>(
    patience: Duration,
    action: ControlAction,
    member: &MemberName,
    answer: impl Future<Output = Result<T, ControlError>>,
) -> Result<T, ControlError> {
    timeout(patience, answer).await.unwrap_or_else(|_| {
        let problem = format!("no answer within {patience:?}; check the supervisor");
        Err(ControlError::new(action, member.clone(), problem))
    })
}

fn until_then(now: Timestamp, then: Timestamp) -> Duration {
    let left = then.duration_since(now).max(SignedDuration::ZERO);
    Duration::try_from(left).unwrap_or_default()
}

impl<A: fmt::Debug, C: fmt::Debug> fmt::Debug for Executor<A, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Executor")
            .field("api", &self.api)
            .field("control", &self.control)
            .field("policy", &self.policy)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::sync::atomic::{AtomicU32, Ordering};

    use futures_util::future::BoxFuture;

    use super::*;
    use crate::health::{DataState, ProbeError, ProbeErrorKind};
    use crate::monitor::NoControl;
    use crate::recovery::MaintenancePolicy;
    use crate::recovery::maintenance::tests::look;
    use crate::topology::{MemberId, TopologyMember};

    /// A cluster that carries out only every second call.
    struct Played {
        seen: Observation,
        /// The number of observations in which the first member does not answer.
        silent: Mutex<u32>,
        calls: Mutex<Vec<String>>,
    }

    impl Played {
        fn new(seen: Observation) -> Self {
            Self { seen, silent: Mutex::default(), calls: Mutex::default() }
        }
    }

    impl ClusterApi for Played {
        fn topology(&self) -> &Topology {
            &self.seen.topology
        }

        async fn observe(&self, _: Depth) -> Observation {
            let (mut seen, mut silent) = (self.seen.clone(), self.silent.lock().unwrap());
            if *silent > 0 {
                *silent -= 1;
                let error = ProbeError::new(ProbeErrorKind::Timeout, "");
                let name = seen.members[0].name.clone();
                seen.members[0] = MemberObservation::unanswered(name, &error);
            }
            seen
        }

        async fn maintain(
            &self,
            via: &MemberName,
            _: ClusterId,
            call: &Maintenance,
        ) -> Result<(), ApiError> {
            let mut calls = self.calls.lock().unwrap();
            calls.push(format!("{via} {}", call.name()));
            if calls.len().is_multiple_of(2) { Ok(()) } else { Err(refused(via)) }
        }

        async fn add_learner(
            &self,
            via: &MemberName,
            _: ClusterId,
            _: &TopologyMember,
        ) -> Result<MemberId, ApiError> {
            Err(refused(via))
        }

        async fn remove(&self, proof: &Replaceable) -> Result<(), ApiError> {
            Err(refused(proof.via()))
        }

        async fn promote(
            &self,
            via: &MemberName,
            _: ClusterId,
            _: MemberId,
        ) -> Result<(), ApiError> {
            Err(refused(via))
        }

        async fn move_leader(
            &self,
            leader: &MemberName,
            _: ClusterId,
            _: MemberId,
        ) -> Result<(), ApiError> {
            Err(refused(leader))
        }

        async fn snapshot(
            &self,
            from: &MemberName,
            _: ClusterId,
            _: &Path,
        ) -> Result<u64, ApiError> {
            Err(refused(from))
        }
    }

    fn refused(via: &MemberName) -> ApiError {
        ApiError::new("test", via.clone(), ApiErrorKind::Retry, "refused")
    }

    /// A clock that advances by a second whenever it is read.
    #[derive(Debug)]
    struct Hurried(Mutex<Timestamp>);

    impl Clock for Hurried {
        fn now(&self) -> Timestamp {
            let mut now = self.0.lock().unwrap();
            *now = after(*now, Duration::from_secs(1));
            *now
        }
    }

    #[tokio::test]
    async fn a_call_that_frees_space_is_repeated_if_it_was_interrupted() {
        let directory = tempfile::tempdir().unwrap();
        let api = Played::new(look(&[(999, 950); 3], Some(AlarmKind::NoSpace)));
        let maintenance = Some(MaintenancePolicy::default());
        let policy = RecoveryPolicy { maintenance, ..RecoveryPolicy::default() };
        let clock = Arc::new(Hurried(Mutex::new(Timestamp::UNIX_EPOCH)));
        let mut executor = Executor::new(api, NoControl, directory.path())
            .with_policy(policy)
            .with_clock(clock.clone());
        for _ in 0..30 {
            executor.turn(Depth::Status, |_: &Progress<'_>| {}).await;
        }
        let calls = executor.api.calls.lock().unwrap();
        let expected =
            ["etcd-2 compact", "etcd-1 defragment", "etcd-2 defragment", "etcd-0 defragment"];
        let twice: Vec<_> = expected.iter().flat_map(|call| [*call, *call]).collect();
        assert_eq!(*calls, twice);
    }

    #[tokio::test(start_paused = true)]
    async fn a_run_goes_on_although_nobody_reports_about_the_healthy_members() {
        let mut seen = look(&[(9, 9); 3], None);
        for member in &mut seen.members {
            member.hash = Some(Ok(HashKv::new(7, 80, -1)));
        }
        let api = Played::new(seen);
        *api.silent.lock().unwrap() = 10;
        let mut executor = Executor::watching(api, NoControl);
        let outcome = executor.run(&CancellationToken::new(), |_: &Progress<'_>| {}).await;
        assert!(outcome.as_ref().is_ok_and(Outcome::is_healthy), "{outcome:?}");
    }

    /// A supervisor that counts the questions, and only reports.
    #[derive(Default)]
    struct Reports(AtomicU32);

    impl MemberControl for Reports {
        async fn inspect(&self, _: &MemberName) -> Result<ProcessObservation, ControlError> {
            self.0.fetch_add(1, Ordering::Relaxed);
            let runs = ProcessState::Running { since: Timestamp::UNIX_EPOCH };
            Ok(ProcessObservation::new(runs, DataState::Present, "1", "data"))
        }

        async fn restart(
            &self,
            member: &MemberName,
            seen: &ProcessObservation,
        ) -> Result<(), ControlError> {
            NoControl.restart(member, seen).await
        }

        async fn start_fresh(
            &self,
            proof: &Replaceable,
            cluster: &[(MemberName, String)],
        ) -> Result<(), ControlError> {
            NoControl.start_fresh(proof, cluster).await
        }
    }

    #[tokio::test]
    async fn the_supervisors_of_a_healthy_cluster_are_rarely_asked() {
        let api = Played::new(look(&[(9, 9); 3], None));
        let mut executor = Executor::watching(api, Reports::default());
        let mut asked = Vec::new();
        for turn in 0..6 {
            match turn {
                // The supervisors are asked in the turn in which a member does not answer, and then until it has settled.
                2 => *executor.api.silent.lock().unwrap() = 1,
                // Forget the failure, instead of waiting.
                4 => executor.logbook.history = History::default(),
                _ => {}
            }
            executor.turn(Depth::Status, |_: &Progress<'_>| {}).await;
            asked.push(executor.control.0.swap(0, Ordering::Relaxed));
        }
        assert_eq!(asked, [3, 0, 3, 3, 3, 0]);
        executor.reports.as_mut().unwrap().0 = Timestamp::UNIX_EPOCH;
        let mut turn = executor.turn(Depth::Status, |_: &Progress<'_>| {}).await;
        assert_eq!(executor.control.0.load(Ordering::Relaxed), 3);

        let name = turn.diagnosis.members[0].name.clone();
        let joins = Replacement::new(name, vec![Step::CatchUp]);
        turn.plan = Plan::new(Action::Replace(joins), Vec::new());
        assert_eq!(executor.pause(&turn), RETRY);
    }

    #[tokio::test]
    async fn clusters_that_share_permits_replace_members_one_after_another() {
        let directory = tempfile::tempdir().unwrap();
        let text = include_str!("../../tests/data/one-member-lost.json");
        let policy = RecoveryPolicy { replace_after: Duration::ZERO, ..RecoveryPolicy::default() };
        let permits = Arc::new(Semaphore::new(1));
        let [mut first, mut second] = ["first", "second"].map(|name| {
            let api = Played::new(serde_json::from_str(text).unwrap());
            let executor = Executor::new(api, NoControl, directory.path().join(name));
            executor.with_policy(policy.clone()).with_permits(Arc::clone(&permits))
        });
        // The cluster is asked for a snapshot, which it refuses.
        let turn = first.turn(Depth::Status, |_: &Progress<'_>| {}).await;
        assert!(matches!(turn.problem, Some(RecoveryError::Api { .. })), "{turn:?}");
        assert!(turn.goes_on());
        let turn = second.turn(Depth::Status, |_: &Progress<'_>| {}).await;
        assert!(matches!(turn.problem, Some(RecoveryError::TooManyReplacements)), "{turn:?}");
        assert!(!turn.goes_on());
        // Another cluster answers, so a person must help.
        first.api.seen = look(&[(9, 9); 3], None);
        assert!(first.turn(Depth::Status, |_: &Progress<'_>| {}).await.plan.is_refusal());
        let turn = second.turn(Depth::Status, |_: &Progress<'_>| {}).await;
        assert!(matches!(turn.problem, Some(RecoveryError::Api { .. })), "{turn:?}");
    }

    #[test]
    fn members_that_agreed_before_the_corrupt_alarm_are_compared_again() {
        let (now, raised) = (Timestamp::UNIX_EPOCH, Some(AlarmKind::Corrupt));
        for ([alarm_then, alarm_since], hashes_then, expected) in [
            ([None, None], [7, 7, 7], false),
            ([None, None], [7, 7, 8], true),
            ([raised, raised], [7, 7, 7], true),
            ([raised, None], [7, 7, 7], false),
        ] {
            let mut compared = look(&[(9, 9); 3], alarm_then);
            for (member, hash) in compared.members.iter_mut().zip(hashes_then) {
                member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
            }
            let (mut hashes, mut later) = (Hashes::default(), look(&[(9, 9); 3], raised));
            hashes.complete(&mut compared, now);
            hashes.complete(&mut look(&[(9, 9); 3], alarm_since), now);
            hashes.complete(&mut later, now);
            let counts = later.members.iter().all(|member| member.hash.is_some());
            assert_eq!(counts, expected, "{alarm_then:?} {alarm_since:?} {hashes_then:?}");
        }
    }

    #[test]
    fn a_member_that_was_away_is_compared_again() {
        let seen = |process: &str| {
            let mut seen = look(&[(9, 9); 3], None);
            let runs = ProcessState::Running { since: seen.at };
            let process = ProcessObservation::new(runs, DataState::Present, process, "data");
            seen.members[2].process = Some(process);
            seen
        };
        for (hashes_then, is_silent, process, expected) in [
            ([7, 7, 7], false, "1", true),
            ([7, 7, 7], true, "1", false),
            ([7, 7, 7], false, "2", false),
            ([7, 7, 8], false, "2", true),
        ] {
            let (mut compared, mut between, mut later) = (seen("1"), seen("1"), seen(process));
            for (member, hash) in compared.members.iter_mut().zip(hashes_then) {
                member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
            }
            if is_silent {
                between.members[2].status = Err(ProbeError::new(ProbeErrorKind::Timeout, ""));
            }
            let mut hashes = Hashes::default();
            for seen in [&mut compared, &mut between, &mut later] {
                hashes.complete(seen, Timestamp::UNIX_EPOCH);
            }
            assert!(later.members[0].hash.is_some());
            assert_eq!(hashes.may_be_repaired(&later), hashes_then == [7, 7, 8]);
            let counts = later.members[2].hash.is_some();
            assert_eq!(counts, expected, "{hashes_then:?} {is_silent} {process}");
        }
    }

    /// A store that never answers.
    #[derive(Debug)]
    struct Hangs;

    impl LogbookStore for Hangs {
        fn load(&self) -> BoxFuture<'_, Result<Logbook, LogbookError>> {
            Box::pin(std::future::pending())
        }

        fn save<'a>(&'a self, _: &'a Logbook) -> BoxFuture<'a, Result<String, LogbookError>> {
            Box::pin(std::future::pending())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_cluster_is_watched_although_the_logbook_hangs() {
        let directory = tempfile::tempdir().unwrap();
        let api = Played::new(look(&[(999, 950); 3], Some(AlarmKind::NoSpace)));
        let mut executor =
            Executor::new(api, NoControl, directory.path()).with_logbook(Arc::new(Hangs));
        let turn = executor.turn(Depth::Status, |_: &Progress<'_>| {});
        let turn = timeout(Duration::from_secs(3600), turn).await.expect("in time");
        assert!(turn.plan.is_refusal() && turn.problem.is_some(), "{turn:?}");
    }

    #[tokio::test]
    async fn the_leader_is_compared_as_long_as_a_member_differs() {
        for (hashes, expected) in
            [([7, 7, 7], [Depth::Followers, Depth::Status]), ([8, 7, 7], [Depth::Everyone; 2])]
        {
            let mut seen = look(&[(9, 9); 3], None);
            for (member, hash) in seen.members.iter_mut().zip(hashes) {
                member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
            }
            let mut executor = Executor::watching(Played::new(seen), Reports::default());
            executor.look(Depth::Everyone).await;
            let next = executor.needed_depth(Depth::Followers);
            executor.hashes.at = Some(Timestamp::UNIX_EPOCH);
            assert_eq!([next, executor.needed_depth(Depth::Status)], expected);
        }
    }

    #[tokio::test]
    async fn lost_history_outlasts_a_conflict_but_not_the_decision_of_a_person() {
        let directory = tempfile::tempdir().unwrap();
        let new = || {
            Executor::new(
                Played::new(look(&[(9, 9); 3], None)),
                Reports::default(),
                directory.path(),
            )
        };
        let mut executor = new();
        executor.turn(Depth::Status, |_: &Progress<'_>| {}).await;
        executor.logbook.history.high_water.as_mut().unwrap().position.revision += 100;
        logbook::hands_off(&*executor.logbook().unwrap(), Some("work")).await.unwrap();
        for _ in 0..2 {
            let turn = executor.turn(Depth::Status, |_: &Progress<'_>| {}).await;
            assert!(turn.diagnosis.lost_history.is_some());
        }
        new().accept_cluster().await.unwrap();
        executor.read_at = None;
        assert_eq!(executor.look(Depth::Status).await.diagnosis.lost_history, None);
    }

    #[tokio::test]
    async fn a_defragmentation_that_keeps_failing_backs_off() {
        let api = Played::new(look(&[(999, 9); 3], None));
        let maintenance = Some(MaintenancePolicy { min_free_percent: 1, min_free_bytes: 1 });
        let mut executor = Executor::watching(api, NoControl)
            .with_policy(RecoveryPolicy { maintenance, ..RecoveryPolicy::default() })
            .with_clock(Arc::new(Hurried(Mutex::new(Timestamp::UNIX_EPOCH))));
        let mut attempts = 0;
        for _ in 0..100 {
            executor.turn(Depth::Status, |_: &Progress<'_>| {}).await;
            attempts += executor.api.calls.lock().unwrap().drain(..).count();
        }
        assert!((2..15).contains(&attempts), "{attempts}");
    }

    #[tokio::test(start_paused = true)]
    async fn health_is_not_proved_without_the_logbook() {
        let mut seen = look(&[(9, 9); 3], None);
        for member in &mut seen.members {
            member.hash = Some(Ok(HashKv::new(7, 80, -1)));
        }
        let mut executor =
            Executor::watching(Played::new(seen), NoControl).with_logbook(Arc::new(Hangs));
        executor.run(&CancellationToken::new(), |_: &Progress<'_>| {}).await.unwrap_err();
    }

    #[tokio::test]
    async fn a_corrupt_leader_steps_down_at_once_and_the_next_executor_remembers() {
        let directory = tempfile::tempdir().unwrap();
        let new = || {
            Executor::new(
                Played::new(look(&[(9, 9); 3], None)),
                Reports::default(),
                directory.path(),
            )
        };
        let mut first = new();
        for (member, hash) in first.api.seen.members.iter_mut().zip([8, 7, 7]) {
            member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
        }
        let plan = first.turn(Depth::Everyone, |_: &Progress<'_>| {}).await.plan;
        assert!(
            matches!(&plan.action, Action::Replace(it) if matches!(it.steps[..], [Step::MoveLeader { .. }])),
            "{plan}"
        );
        assert!(new().look(Depth::Status).await.needs_comparison());
    }

    #[tokio::test]
    async fn not_even_the_time_of_an_observation_counts_during_maintenance() {
        let api = Played::new(look(&[(9, 9); 3], None));
        *api.silent.lock().unwrap() = 3;
        let clock = Arc::new(Hurried(Mutex::new(Timestamp::UNIX_EPOCH)));
        let mut executor = Executor::watching(api, NoControl).with_clock(clock);
        executor.logbook.hands_off = Some("maintenance".to_owned());
        for _ in 0..3 {
            let diagnosis = executor.look(Depth::Status).await.diagnosis;
            assert_eq!(diagnosis.members[0].history.failing_since, Some(diagnosis.made_at));
        }
    }

    #[tokio::test]
    async fn an_old_report_gives_no_vote_to_a_member_that_has_restarted() {
        let mut executor =
            Executor::watching(Played::new(look(&[(9, 9); 3], None)), Reports::default());
        executor.turn(Depth::Status, |_: &Progress<'_>| {}).await;
        // The second member ran as another process when the supervisor was last asked.
        executor.reports.as_mut().unwrap().1[1].process_id = "0".to_owned();
        executor.logbook.history.members.values_mut().nth(1).unwrap().process_id =
            Some("0".to_owned());
        for (member, hash) in executor.api.seen.members.iter_mut().zip([7, 7, 8]) {
            member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
        }
        let turn = executor.turn(Depth::Everyone, |_: &Progress<'_>| {}).await;
        assert_eq!(turn.diagnosis.cluster, crate::ClusterState::Split);
    }
}
