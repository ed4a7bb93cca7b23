//! `hcpctl restore`, `hcpctl recover` and `hcpctl move`

mod recover;

use std::fmt;
use std::path::PathBuf;
use std::pin::pin;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use hcp::etcd::backup::Moment;
use hcp::events::Reason;
use hcp::runbooks::{
    Delivery, MoveChoices, Plan, Planned, Progress, Request, RestoreChoices, RunOptions, RunResult,
    RunbookError,
};
use serde_json::json;
use tokio::sync::Notify;

pub(crate) use self::recover::Recover;
use crate::cluster::{ClusterArg, Kube, Route};
use crate::consent::Consent;
use crate::destination::Destination;
use crate::events::Events;
use crate::exit::{Finding, Findings};
use crate::hints::{resume_hint, with_hints};
use crate::output::{Output, lines, note};
use crate::progress::{Bar, fitted, heartbeat, reporting};
use crate::signal;
use crate::store::Store;
use crate::time::duration;

/// The time for giving the Lease back after a signal.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
#[derive(clap::Args)]
pub(crate) struct Restore {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The id of the backup [default: the backup of an unfinished run, or the newest data, including recorded changes]
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// Point-in-time recovery to this recorded moment: latest, last-good, a revision, or a time such as 2026-01-31T03:00:00Z
    #[arg(long, value_name = "MOMENT", conflicts_with = "backup")]
    at: Option<Moment>,
    /// Start a new restore in place of a restore that can neither finish nor be undone; the new restore cannot be undone. With --at last-good, return to the data that a mistaken restore has discarded
    #[arg(long, conflicts_with = "undo")]
    anew: bool,
    #[command(flatten)]
    shared: Shared,
}

#[derive(clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Move {
    #[command(flatten)]
    cluster: ClusterArg,
    #[command(flatten)]
    destination: Destination,
    /// The downtime limit, such as 10m: undo the move if the destination has not served this long after the API was stopped [default: ten times the estimate, and at least 15m]
    #[arg(long, value_name = "DURATION", value_parser = duration, conflicts_with = "undo")]
    max_outage: Option<Duration>,
    /// Confirm that you point the cluster's DNS names and addresses at the destination yourself
    #[arg(long)]
    addresses_by_hand: bool,
    /// Move without --recipients-file, and so without a whole backup; losing a management cluster can then lose the hosted cluster
    #[arg(long)]
    without_whole_backup: bool,
    /// Do not restart the OVN pods of the hosted cluster
    #[arg(long)]
    skip_network_restart: bool,
    /// Undo the move without copying the destination's data back; all writes on the destination are lost
    #[arg(long, requires = "undo")]
    give_up_destination: bool,
    /// Continue the move although the source has new writes; those writes are lost
    #[arg(long)]
    give_up_source: bool,
    /// Abandon an undo that cannot finish, and continue the move
    #[arg(long, conflicts_with = "undo")]
    abandon_undo: bool,
    /// Continue once this node pool has this many ready nodes; can be repeated
    #[arg(long, value_name = "POOL=NUMBER", value_parser = pool_size)]
    expect_nodes: Vec<(String, u32)>,
    #[command(flatten)]
    arrival: Arrival,
    #[command(flatten)]
    shared: Shared,
}

// The flags for the management cluster on which a cluster arrives.
#[derive(clap::Args, Default)]
struct Arrival {
    /// Let etcd pull images that begin with OLD from NEW; can be repeated [default: as the operators' --registry-overrides do]
    #[arg(long, value_name = "OLD=NEW", value_parser = image_mapping)]
    map_image: Vec<(String, String)>,
    /// Do not restart the shared external DNS; its cache can prolong the downtime by an hour
    #[arg(long)]
    skip_dns_restart: bool,
}

#[derive(clap::Args)]
struct Shared {
    /// Undo an unfinished run
    #[arg(long)]
    undo: bool,
    /// An idempotency key, such as the UID of a Job: the run happens only once for this key, however often you repeat the command
    #[arg(long, value_name = "KEY")]
    once: Option<String>,
    /// How the snapshot is transferred to the etcd members
    #[arg(long, default_value = "auto")]
    delivery: Way,
    /// The backup store's CA certificate in PEM, for members that download the backup from the store
    #[arg(long, value_name = "FILE")]
    #[arg(visible_alias = "store-ca-file")]
    ca_file: Option<PathBuf>,
    /// Skip the trial pod, the pods that shorten a restore's downtime, and a move's trial cluster
    #[arg(long)]
    skip_trial: bool,
    /// Give the API servers about 70 seconds to stop [default: only if the cluster has an audit webhook]
    #[arg(long)]
    graceful_stop: bool,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    store: Store,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Way {
    Auto,
    ApiServer,
    PresignedUrl,
}

#[derive(Clone, Copy)]
enum Runbook {
    Restore,
    Recovery,
    Move,
}

/// A planned runbook, and the words for it.
struct Prepared {
    planned: Planned,
    runbook: Runbook,
    cluster: String,
    events: Events,
    /// The management clusters on which it acts.
    place: String,
}

impl Restore {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let Shared { consent, once, undo, .. } = &self.shared;
        if consent.is_unattended_in_pod() && once.is_none() && !undo {
            note(
                "warning: if Kubernetes starts this pod again after the restore, the cluster is \
                 restored a second time and loses its new writes; to prevent that, add --once \
                 KEY, with a KEY that is the same on every start, such as the UID of the Job",
            );
        }
        self.shared.run(self.prepare(kube), output).await
    }

    async fn prepare(&self, kube: &Kube) -> Result<Prepared> {
        let cluster = self.cluster.id(kube)?.to_string();
        let store = self.shared.store.open()?;
        let management = kube.connect().await?;
        let mut choices = RestoreChoices::default().with_anew(self.anew);
        choices.backup.clone_from(&self.backup);
        choices.at = self.at;
        let request = hcp::restore(&management.client, &cluster, &store).choices(choices);
        let planned = self.shared.plan(request, &Arrival::default()).await?;
        let events = Events::of_cluster(&management.client, &cluster);
        let place = management.to_string();
        Ok(Prepared { planned, runbook: Runbook::Restore, cluster, events, place })
    }
}

impl Move {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        self.shared.run(self.prepare(kube), output).await
    }

    async fn prepare(&self, kube: &Kube) -> Result<Prepared> {
        let cluster = self.cluster.id(kube)?.to_string();
        let store = self.shared.store.open()?;
        let sides = self.destination.connect(kube).await?;
        let mut choices = MoveChoices::default()
            .with_give_up_source(self.give_up_source)
            .with_give_up_destination(self.give_up_destination)
            .with_abandon_undo(self.abandon_undo)
            .without_whole_backup(self.without_whole_backup)
            .with_addresses_by_hand(self.addresses_by_hand)
            .with_skip_network_restart(self.skip_network_restart);
        choices.expected_nodes = self.expect_nodes.iter().cloned().collect();
        choices.max_outage_seconds =
            self.max_outage.map(|it| it.as_secs().try_into()).transpose()?;
        let (source, destination) = (&sides.source.client, &sides.destination.client);
        let mut request = hcp::move_cluster(source, destination, &cluster, &store).choices(choices);
        if let Some(hub) = &sides.hub {
            request = request.hub(&hub.client);
        }
        let planned = self.shared.plan(request, &self.arrival).await?;
        let events = Events::of_cluster(source, &cluster).or_on(destination);
        Ok(Prepared { planned, runbook: Runbook::Move, cluster, events, place: sides.place() })
    }
}

impl Shared {
    fn options(&self, arrival: &Arrival) -> Result<RunOptions> {
        let pem = self.ca_file.as_ref().map(std::fs::read_to_string).transpose();
        let mut options = RunOptions::default();
        options.store_ca = pem.context("cannot read --ca-file; check its path")?;
        options.access = self.route.access();
        options.skip_trial = self.skip_trial;
        options.graceful_stop = self.graceful_stop;
        options.delivery = match self.delivery {
            Way::Auto => Delivery::Auto,
            Way::ApiServer => Delivery::ApiServer,
            Way::PresignedUrl => Delivery::PresignedUrl,
        };
        options.skip_dns_restart = arrival.skip_dns_restart;
        options.image_mappings = arrival.map_image.iter().cloned().collect();
        Ok(options)
    }

    async fn plan<C>(&self, request: Request<C>, arrival: &Arrival) -> Result<Planned> {
        let request = request.options(self.options(arrival)?).undo(self.undo).user(user());
        Ok(match &self.once {
            Some(key) => reporting("planning", Box::pin(request.once(key).plan())).await?,
            None => reporting("planning", Box::pin(request.plan())).await?,
        })
    }

    /// Plans, asks and runs. At a signal, this gives the Lease back before it ends.
    async fn run(
        &self,
        preparing: impl Future<Output = Result<Prepared>>,
        output: Output,
    ) -> Result<Findings> {
        let mut signal = pin!(signal::received());
        let asking = async {
            let prepared = preparing.await?;
            let may_run = match &prepared.planned {
                Planned::Ready(plan) => self.ask(plan, &prepared.place, output).await?,
                Planned::Ended(_) => true,
            };
            anyhow::Ok(may_run.then_some(prepared))
        };
        let (last_state, state) = tokio::sync::watch::channel(None);
        let interrupted = || {
            let state =
                state.borrow().unwrap_or("if a step has begun, the cluster may be paused or down");
            Finding::Interruption.because(format!("interrupted; {state}. {}", resume_hint()))
        };
        let agreed = tokio::select! {
            biased;
            Ok(()) = &mut signal => return Err(interrupted()),
            agreed = Box::pin(asking) => agreed?,
        };
        let Some(Prepared { planned, runbook, cluster, events, .. }) = agreed else {
            return Ok(Findings::NONE);
        };
        let result = match planned {
            Planned::Ended(result) => {
                note(format!("this {runbook} has already ended, so there is nothing to do"));
                *result
            }
            Planned::Ready(plan) => {
                let is_continued = plan.is_continued();
                let (mut report, has_lease) =
                    (reporter(&cluster, is_continued), Arc::new(Notify::new()));
                let start = runbook.record_start(&events, self.undo, is_continued);
                // Another process may still have the run, so a resumption counts only from its first step on.
                let resumption = if is_continued {
                    Some(start)
                } else {
                    start.await;
                    None
                };
                let first_step = Arc::clone(&has_lease);
                let announcing = async {
                    if let Some(start) = resumption {
                        first_step.notified().await;
                        start.await;
                    }
                    std::future::pending().await
                };
                let mut running = plan.run(move |progress| {
                    // After a finished step, the next step may have stopped the API without a report.
                    last_state.send_replace(progress.missing.and(progress.unfinished));
                    has_lease.notify_one();
                    report(progress);
                });
                let ended = tokio::select! {
                    biased;
                    Ok(()) = signal => {
                        // The API server may be the reason for the signal.
                        let stopped = tokio::time::timeout(STOP_TIMEOUT, running.stop()).await;
                        if !matches!(stopped, Ok(Ok(()))) {
                            note("the Lease that locks this operation was not released, so when \
                                you run the command again, it first waits up to 30 seconds for \
                                the Lease to expire");
                        }
                        return Err(interrupted());
                    }
                    ended = Box::pin(announcing) => ended,
                    ended = &mut running => ended,
                    never = heartbeat(state.clone()) => match never {},
                };
                let result = match ended {
                    Err(stopped) if matches!(stopped.error, RunbookError::Taken { .. }) => {
                        return Err(stopped.into());
                    }
                    ended => events.unless_stopped(&format!("the {runbook}"), ended).await?,
                };
                runbook.record_end(&events, &result).await;
                result
            }
        };
        self.show(&result, runbook, &cluster, output)
    }

    async fn ask(&self, plan: &Plan, place: &str, output: Output) -> Result<bool> {
        let text = with_hints(format!("{plan:#}"), plan.next_actions());
        self.consent.ask(place, text, plan, output).await
    }

    fn show(
        &self,
        result: &RunResult,
        runbook: Runbook,
        cluster: &str,
        output: Output,
    ) -> Result<Findings> {
        if result.is_undone && !self.undo {
            let message = format!(
                "the {runbook} with this --once key was undone; to start a new {runbook}, give --once another key"
            );
            return Err(Finding::Refusal.because(message));
        }
        if let Some(recovered) = &result.recovered {
            output.show(recovered)?;
            return Ok(Finding::Unfinished.when(recovered.has_no_node()));
        }
        let end = if result.is_undone { "undone" } else { "finished" };
        let RunResult { backup, notes, outage_seconds, .. } = result;
        let json = json!({ "cluster": cluster, "result": end, "backup": backup, "notes": notes, "outage_seconds": outage_seconds });
        let outage = outage_seconds.map(|seconds| format!("; the API was down for {seconds} s"));
        let notes = lines(notes.iter().map(|note| format!("note: {note}")));
        output.either(
            format!("the {runbook} of {cluster} is {end}{}\n{notes}", outage.unwrap_or_default()),
            &json,
        )?;
        Ok(Findings::NONE)
    }
}

impl Runbook {
    async fn record_start(self, events: &Events, is_undo: bool, is_continued: bool) {
        let verb = if is_continued { "resumes" } else { "begins" };
        let (reason, message) = match self {
            _ if is_undo => (Reason::UndoStarted, format!("the {self} is being undone")),
            Self::Restore => (Reason::RestoreStarted, format!("the {self} {verb}")),
            Self::Move => (Reason::MoveStarted, format!("the {self} {verb}")),
            // There is no HostedCluster yet.
            Self::Recovery => return,
        };
        events.write(reason, message).await;
    }

    async fn record_end(self, events: &Events, result: &RunResult) {
        let reason = match (self, result.is_undone) {
            // The undo has removed the HostedCluster.
            (Self::Recovery, true) => return,
            (Self::Restore | Self::Move, true) => Reason::UndoFinished,
            (Self::Restore, false) => Reason::RestoreFinished,
            (Self::Recovery, false) => Reason::RecoveryFinished,
            (Self::Move, false) => Reason::MoveFinished,
        };
        let message = match &result.backup {
            _ if result.is_undone => format!("the {self} is undone"),
            Some(backup) => format!("the {self} is finished, with the backup {backup}"),
            None => format!("the {self} is finished"),
        };
        events.write(reason, message).await;
    }
}

impl fmt::Display for Runbook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Restore => "restore",
            Self::Recovery => "recovery",
            Self::Move => "move",
        })
    }
}

pub(crate) fn reporter(
    cluster: &str,
    is_continued: bool,
) -> impl FnMut(&Progress<'_>) + Send + use<> {
    if is_continued {
        note(
            "this operation was started earlier; checking for up to 30 seconds whether another process is still \
             running it",
        );
    }
    let mut bar = Bar::new(cluster);
    move |progress| {
        bar.set(progress.number - usize::from(progress.missing.is_some()), progress.of);
        let next = progress.reason.map_or(&[][..], |reason| &reason.next);
        bar.note(with_hints(fitted(format!("{progress:#}")), next));
    }
}

/// Returns `USER@HOST`, by which a colleague can find this process.
fn user() -> String {
    let name = std::env::var_os("USER").unwrap_or_else(|| "hcpctl".into());
    let host = std::fs::read("/proc/sys/kernel/hostname")
        .or_else(|_| Command::new("hostname").output().map(|ended| ended.stdout));
    format!("{}@{}", name.display(), String::from_utf8_lossy(&host.unwrap_or_default()).trim())
}

fn pool_size(text: &str) -> Result<(String, u32), &'static str> {
    let parts =
        text.split_once('=').and_then(|(pool, ready)| Some((pool.to_owned(), ready.parse().ok()?)));
    parts.ok_or("write a pool and a number, such as workers=2")
}

fn image_mapping(text: &str) -> Result<(String, String), &'static str> {
    let parts = text.split_once('=').filter(|(old, new)| !old.is_empty() && !new.is_empty());
    let parts = parts.map(|(old, new)| (old.to_owned(), new.to_owned()));
    parts.ok_or(
        "write the old and the new prefix of the images, such as old.example/ocp=new.example/ocp",
    )
}
