//! Long procedures on hosted clusters, which can be killed and run again.
//!
//! ```no_run
//! # async fn example(client: hcp::kube::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp::etcd::backup::{BackupStore, S3Config};
//! use hcp::runbooks::RestoreInPlace;
//!
//! let store = BackupStore::s3(&S3Config::new("my-bucket", "eu-central-1"))?;
//! // The newest backup of clusters/prod in the store.
//! let restore = RestoreInPlace::plan(&client, "clusters/prod", &store, None).await?;
//! println!("{restore}"); // every step, and the backup
//! restore.run(|progress| println!("{progress}")).await?; // killed? run the program again
//! # Ok(()) }
//! ```
//!
//! [`MoveCluster`] gives a hosted cluster its control plane on another management cluster, in the same way.
//!
//! A runbook is a list of steps. Each step compares the cluster with its goal and changes it, until the goal is reached. So a
//! process can repeat a step at any time. The Lease `hcp-runbook` of the control-plane namespace keeps the finished steps, and
//! values that no later process can read, such as the number of replicas before a shutdown. Only the process that holds this
//! Lease works on the cluster. After a process was killed, the next one waits 30 seconds for the Lease, and reports no progress meanwhile.
//! The Lease does not keep the store, `with_ca` or other options, so give them to each process.
//! **Do not delete the Lease after a crash.** Without it, no process can continue or undo the run.
//!
//! Use the client of a cluster administrator. A runbook reads Secrets and changes the pods of etcd, and a move creates and deletes namespaces.
//!
//! Before it stops an API, a runbook checks its permissions, the size of the volumes, and its way to the members. It also starts the
//! pod `hcp-trial` with the image of etcd, where the data will arrive. This pod must read the backup from the store, and answer your program.
//!
//! # Giving a run up by hand
//!
//! Do this only if neither `run` nor `undo` can end, or if a side or the Lease is lost. First choose the side of a move that keeps the cluster.
//! **From step 10 on, only the destination has the newest writes, until an undo starts the control plane on the source.**
//! On the other side, keep the `HostedCluster` paused and scale all Deployments to zero. Otherwise, two
//! control planes serve the same nodes. Never delete that `HostedCluster` with its finalizers: its operator would end the machines.
//!
//! If the source is lost, the destination may lack a part of the cluster:
//!
//! - Until step 7 has ended, **its etcd has no data, and nodes that reach an empty API end their pods.** So first keep DNS from following, for
//!   example by stopping external DNS. Release the cluster as below, but leave its machines paused. Then restore the newest backup with
//!   [`RestoreInPlace`]. Only then let DNS follow, and release the machines.
//! - Before step 10, it has no `HostedCluster` and no node pools, and before the end of step 9 not all machines. Create them from a [`Bundle`].
//!   Without the machines, its operator starts new computers.
//! - An undo deletes the `HostedCluster` and its node pools there. The `ConfigMap` `hcp-stopped-RUN` keeps them, and this command creates them again:
//!
//! ```sh
//! kubectl get configmap -n clusters-prod hcp-stopped-RUN -o go-template='{{range .data}}{{.}}{{end}}' | kubectl create -n clusters -f -
//! ```
//!
//! `kubectl create` drops the `status` that these objects and those of a bundle have. A pool without it may replace its machines. So write it with
//! `kubectl patch --subresource=status` before you unpause the pool. Then remove its annotation
//! `hypershift.openshift.io/canonical-data-plane-images`, unless the saved pool has it.
//!
//! Then release the cluster on the side that keeps it:
//!
//! 1. Delete the Lease `hcp-runbook` and the Secret `hcp-restore`, and remove the annotation `etcd.hcp/hands-off` from the Lease `hcp-etcd`.
//!    If the Job `etcd-recovery` has the annotation `hcp/suspended`, set its `spec.suspend` to `false` when etcd is healthy.
//! 2. Remove `spec.pausedUntil` and the annotation [`MARKER_ANNOTATION`](hcp_core::pause::MARKER_ANNOTATION) from the `HostedCluster` and its
//!    node pools.
//! 3. After a move, remove the annotation `cluster.x-k8s.io/paused` from all objects of Cluster API. Release the `MachineHealthCheck`s last,
//!    when all nodes are ready.
//! 4. The operator now removes the init container `hcp-restore` from the `StatefulSet` `etcd`. Delete the pods that still have it. If etcd
//!    does not get healthy, restore a backup with [`RestoreInPlace`].
//!
//! To clean the other side, remove the finalizers of its `HostedCluster`, its node pools and its objects of Cluster API, and delete each of them
//! at once. Then delete its control-plane namespace. Stop its `HyperShift` operator meanwhile, so that it adds no finalizer again.

mod bundle;
mod fitness;
mod journal;
mod move_cluster;
mod objects;
mod pausing;
mod permissions;
mod recovery_job;
mod refill;
mod restore;
mod space;
mod trial;
mod workload;

use std::fmt;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::control_plane_namespace;
use hcp_core::pause::{PauseError, Target};
use hcp_etcd::backup::{Backup, BackupError};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};

use self::journal::{Journal, Record};
use crate::causes::causes;

pub use bundle::Bundle;
pub use move_cluster::MoveCluster;
pub use restore::RestoreInPlace;

/// The pause between two looks at a step.
const POLL: Duration = Duration::from_secs(1);
/// The longest time in which nothing changes during a step.
const PATIENCE: Duration = Duration::from_secs(15 * 60);
/// The longest time for a step that reports something new again and again, such as the crashes of a pod.
const LONGEST: Duration = Duration::from_secs(60 * 60);
/// The time for one look and its change. It doubles whenever it is not enough, because the next look begins from the start.
const TURN: Duration = Duration::from_secs(60);
/// The time in which the Kubernetes API must answer.
const ANSWER: Duration = Duration::from_secs(20);

/// The remedy if neither `run` nor `undo` can end.
const BY_HAND: &str = "see \"Giving a run up by hand\" in the documentation of hcp::runbooks";

/// The reason why a runbook did not begin, or stopped.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum RunbookError {
    /// The runbook must not begin, or not go on. Another attempt changes nothing until the cause is removed.
    #[error("{0}")]
    Refused(String),
    /// Another process works on the cluster.
    #[error("{holder} works on {namespace}; wait for its end")]
    Taken {
        /// The control-plane namespace.
        namespace: String,
        /// The name of the process.
        holder: String,
    },
    /// A step has made no progress for 15 minutes, or has lasted for an hour.
    #[error(
        "cannot {step}: {missing}; repair this and try again, or undo the run if its plan allows that"
    )]
    Stuck {
        /// The step.
        step: &'static str,
        /// The part of the goal that is missing.
        missing: String,
    },
    /// The Kubernetes API refused a request, or did not answer.
    #[error("cannot {what}; if this lasts, check the connection and the permissions")]
    Api {
        /// The request.
        what: String,
        /// The answer of the API.
        source: Box<kube::Error>,
    },
    /// The backup cannot be used.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The cluster cannot be paused or unpaused.
    #[error(transparent)]
    Pause(#[from] Box<PauseError>),
    /// The members of etcd cannot be reached, or are not as expected.
    #[error(transparent)]
    Etcd(Box<dyn std::error::Error + Send + Sync>),
}

/// The state of a step.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress<'a> {
    /// The step, such as "stop the API servers".
    pub step: &'static str,
    /// The number of the step, from 1.
    pub number: usize,
    /// The number of steps.
    pub of: usize,
    /// The part of the goal that is missing, or `None` once the step is done.
    pub missing: Option<&'a str>,
}

impl fmt::Display for Progress<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { step, number, of, missing } = self;
        write!(f, "[{number}/{of}] {step}: {}", missing.unwrap_or("done"))
    }
}

/// A list of steps. A process can repeat each step at any time.
trait Runbook {
    type Step: Copy;
    /// The values that a later process needs.
    type Work: Clone + Serialize + DeserializeOwned;

    /// Returns the steps with their names. A step may find that later ones are not necessary.
    fn steps(record: &Record<Self::Work>) -> Vec<(Self::Step, &'static str)>;

    /// Works on one step. Returns the part of its goal that is missing.
    fn advance<'a>(
        &'a self,
        record: &'a mut Record<Self::Work>,
        step: Self::Step,
    ) -> BoxFuture<'a, Result<Option<String>, RunbookError>>;

    /// Returns the time for one look and its change.
    fn turn(&self, _: Self::Step) -> Duration {
        TURN
    }
}

/// Runs the steps that are not done yet. After a failure, the next process can continue at once.
async fn run<R: Runbook>(
    runbook: &R,
    mut journal: Journal<R::Work>,
    progress: impl FnMut(&Progress<'_>),
) -> Result<Journal<R::Work>, RunbookError> {
    if let Err(error) = work(runbook, &mut journal, progress).await {
        journal.release().await;
        return Err(error);
    }
    Ok(journal)
}

async fn work<R: Runbook>(
    runbook: &R,
    journal: &mut Journal<R::Work>,
    mut progress: impl FnMut(&Progress<'_>),
) -> Result<(), RunbookError> {
    // Success is reported only after a new look, also if an earlier process has finished the last step.
    journal.record.done = journal.record.done.min(R::steps(&journal.record).len() - 1);
    let mut needed = Duration::ZERO;
    while let steps = R::steps(&journal.record)
        && let Some(&(this, step)) = steps.get(journal.record.done)
    {
        let of = steps.len();
        let number = journal.record.done + 1;
        let begun = Instant::now();
        let (mut since, mut last) = (begun, String::new());
        loop {
            let mut record = journal.record.clone();
            let limit = runbook.turn(this).max(needed);
            let turn = timeout(limit, runbook.advance(&mut record, this));
            let missing = match journal.hold(turn).await? {
                Ok(Ok(None)) => {
                    journal.record = record;
                    break;
                }
                Ok(Ok(Some(missing))) => missing,
                Ok(Err(error)) if error.is_final() => return Err(error),
                Ok(Err(error)) => causes(&error),
                Err(_) => {
                    needed = (2 * limit).min(PATIENCE);
                    "a Kubernetes API or etcd answers slowly, or not at all".to_owned()
                }
            };
            if begun.elapsed() > LONGEST || (missing == last && since.elapsed() > PATIENCE) {
                return Err(RunbookError::Stuck { step, missing });
            }
            if missing != last {
                progress(&Progress { step, number, of, missing: Some(&missing) });
                (since, last) = (Instant::now(), missing);
            }
            journal.hold(sleep(POLL)).await?;
        }
        journal.record.done = number;
        journal.save().await?;
        progress(&Progress { step, number, of, missing: None });
    }
    Ok(())
}

/// Writes the steps, each with the check that ends it.
fn write_steps<S: Copy>(
    f: &mut fmt::Formatter<'_>,
    steps: &[(S, &'static str)],
    done: usize,
    goal: fn(S) -> Option<&'static str>,
) -> fmt::Result {
    for (number, (this, step)) in steps.iter().enumerate() {
        let done = if number < done { " (done)" } else { "" };
        writeln!(f, "  {}. {step}{done}", number + 1)?;
        if let Some(goal) = goal(*this) {
            writeln!(f, "       until {goal}")?;
        }
    }
    Ok(())
}

/// Returns the target of a name such as `clusters/prod`, and the namespace of its control plane.
fn locate(cluster: &str) -> Result<(Target, String), RunbookError> {
    let (own, name) = cluster
        .split_once('/')
        .ok_or_else(|| refused(format!("\"{cluster}\" is no cluster; write NAMESPACE/NAME")))?;
    let namespace = control_plane_namespace(own, name).map_err(|it| refused(it.to_string()))?;
    Ok((Target::new(own, name), namespace))
}

/// Returns `true` if etcd has lost data between two backups, or has gone back to older ones.
fn has_lost(older: &Backup, newer: &Backup) -> bool {
    older.revision > newer.revision || older.born.is_some() && older.born != newer.born
}

fn refused(problem: impl Into<String>) -> RunbookError {
    RunbookError::Refused(problem.into())
}

impl RunbookError {
    /// Returns `true` if another attempt cannot help.
    fn is_final(&self) -> bool {
        match self {
            Self::Refused(_)
            | Self::Taken { .. }
            | Self::Stuck { .. }
            | Self::Backup(BackupError::Config(_)) => true,
            Self::Pause(error) => !error.is_retryable(),
            Self::Api { .. } | Self::Backup(_) | Self::Etcd(_) => false,
        }
    }

    /// Adds the side of a move to a failed request.
    fn on(mut self, side: &str) -> Self {
        if let Self::Api { what, .. } = &mut self {
            *what = format!("{what} on the {side}");
        }
        self
    }

    fn etcd(error: impl std::error::Error + Send + Sync + 'static) -> Self {
        Self::Etcd(Box::new(error))
    }

    fn api(what: impl Into<String>) -> impl FnOnce(kube::Error) -> Self {
        let what = what.into();
        move |source| Self::Api { what, source: Box::new(source) }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use futures_util::FutureExt as _;
    use hcp_testkit::{KubeEnv, frozen_clock_client};

    use super::*;

    /// A runbook whose steps take three times as long as `TURN` allows.
    struct Slow;

    impl Runbook for Slow {
        type Step = ();
        type Work = ();

        fn steps(_: &Record<()>) -> Vec<((), &'static str)> {
            vec![((), "first"), ((), "second")]
        }

        fn advance<'a>(
            &'a self,
            _: &'a mut Record<()>,
            (): (),
        ) -> BoxFuture<'a, Result<Option<String>, RunbookError>> {
            sleep(3 * TURN).map(|()| Ok(None)).boxed()
        }
    }

    #[tokio::test]
    async fn a_slow_step_gets_more_time_and_so_do_the_later_ones() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        env.create_namespace("clusters-prod").await.unwrap();
        tokio::time::pause();
        let record = Record::new("uid".to_owned(), BTreeMap::new(), ());
        let client = frozen_clock_client(&env.client());
        let journal = Journal::take(&client, "clusters-prod", record).await.unwrap();
        let mut seen = Vec::new();
        run(&Slow, journal, |it| seen.push((it.step, it.missing.is_some()))).await.unwrap();
        assert_eq!(seen, [("first", true), ("first", false), ("second", false)]);
    }
}
