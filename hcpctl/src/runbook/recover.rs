//! `hcpctl recover`, for one cluster or for all of a store

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Result;
use hcp::NextAction;
use hcp::etcd::backup::{BackupStore, Moment};
use hcp::objects::Keys;
use hcp::runbooks::{Readiness, RecoverChoices, RunPhase, RunStatus, Runs, SourceIsOff, Standby};

use super::{Arrival, Prepared, Runbook, STOP_TIMEOUT, Shared};
use crate::cluster::Kube;
use crate::events::Events;
use crate::exit::{Finding, Findings};
use crate::hints::with_hints;
use crate::output::{Output, lines, note};
use crate::progress::during;
use crate::signal;

/// The arguments that make sense for one cluster only.
const OF_ONE: [&str; 7] =
    ["cluster", "at", "backup", "leave_silent_nodes", "once", "release", "undo"];

#[derive(clap::Args)]
pub(crate) struct Recover {
    /// The hosted cluster: NAMESPACE/NAME, or NAME with -n
    #[arg(required_unless_present = "all")]
    cluster: Option<String>,
    /// Recover all clusters in the store, or in the namespace of -n, each from its newest data; with --dry-run, only check that they could be recovered
    #[arg(long, conflicts_with_all = OF_ONE)]
    all: bool,
    /// With --all, leave this cluster out; can be repeated
    #[arg(long, value_name = "CLUSTER", conflicts_with = "cluster")]
    except: Vec<String>,
    /// With --all, the id of the lost management cluster, if the store has backups from several; the plan lists the ids
    #[arg(long, value_name = "ID", conflicts_with = "cluster")]
    site: Option<String>,
    /// With --all, how many clusters are checked or started at the same time
    #[arg(long, value_name = "NUMBER", default_value = "3", conflicts_with = "cluster")]
    parallel: std::num::NonZeroU8,
    /// Confirm that the old control plane can never start again; hcpctl cannot check this
    #[arg(long, required_unless_present = "dry_run")]
    source_is_off: bool,
    /// Continue without the nodes that send no heartbeat; their Machines stay paused
    #[arg(long)]
    leave_silent_nodes: bool,
    /// The id of the backup [default: the backup of an unfinished run, or the newest data, with the objects of the newest whole backup]
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// Point-in-time recovery to this recorded moment: latest, last-good, a revision, or a time such as 2026-01-31T03:00:00Z
    #[arg(long, value_name = "MOMENT", conflicts_with = "backup")]
    at: Option<Moment>,
    /// A file with an encryption-at-rest key, or its Secret, if the key is newer than the saved objects; can be repeated
    #[arg(long, value_name = "FILE")]
    key_file: Vec<PathBuf>,
    /// The control plane's release image, if the cluster was upgraded after its objects were saved
    #[arg(long, value_name = "IMAGE")]
    release: Option<String>,
    #[command(flatten)]
    arrival: Arrival,
    #[command(flatten)]
    shared: Shared,
}

impl Recover {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        if let Some(cluster) = &self.cluster {
            return self.shared.run(self.prepare(cluster, kube), output).await;
        }
        let runs = Runs::new();
        tokio::select! {
            biased;
            Ok(()) = signal::received() => {}
            ended = Box::pin(self.run_all(&runs, kube, output)) => return ended,
        }
        if !matches!(tokio::time::timeout(STOP_TIMEOUT, runs.stop()).await, Ok(Ok(()))) {
            note(
                "a Lease that locks a recovery was not released, so when you run the command \
                 again, it first waits up to 30 seconds for the Lease to expire",
            );
        }
        Err(Finding::Interruption.because("interrupted; to resume, run the same command again"))
    }

    fn store(&self) -> Result<BackupStore> {
        // Without `pods/exec`, the run stores its fold.
        if self.at.is_some() { self.shared.store.open() } else { self.shared.store.read() }
    }

    async fn prepare(&self, cluster: &str, kube: &Kube) -> Result<Prepared> {
        let (cluster, store) = (kube.id(cluster)?.to_string(), self.store()?);
        let management = kube.connect().await?;
        let mut choices =
            RecoverChoices::default().with_leave_silent_nodes(self.leave_silent_nodes);
        choices.backup.clone_from(&self.backup);
        choices.at = self.at;
        choices.release.clone_from(&self.release);
        let mut request = hcp::recover(&management.client, &cluster, &store, SourceIsOff);
        for file in &self.key_file {
            request = request.encryption_keys(Keys::from_file(file)?);
        }
        let planned = self.shared.plan(request.choices(choices), &self.arrival).await?;
        let events = Events::of_cluster(&management.client, &cluster);
        let place = management.to_string();
        Ok(Prepared { planned, runbook: Runbook::Recovery, cluster, events, place })
    }

    async fn run_all(&self, runs: &Runs, kube: &Kube, output: Output) -> Result<Findings> {
        let (store, management) = (self.store()?, kube.connect().await?);
        let except = self.except.iter().map(|name| kube.stored_name(name));
        let mut standby = Standby::new(&management.client, &store)
            .options(self.shared.options(&self.arrival)?)
            .except(except.collect::<Result<Vec<_>>>()?)
            .in_namespace(kube.namespace.clone())
            .of_site(self.site.clone())
            .parallel(self.parallel.get().into());
        for file in &self.key_file {
            standby = standby.encryption_keys(Keys::from_file(file)?);
        }
        let readiness = during("planning each recovery", standby.check()).await?;
        if readiness.clusters.is_empty() {
            return Err(Finding::Refusal.because(
                "no hosted cluster to recover was found in the backup store; check that \
                    this is the right store, and that -n, --site and --except do not exclude \
                    every cluster",
            ));
        }
        if !self.shared.consent.ask(&management, plan_text(&readiness), &readiness, output).await? {
            return Ok(Finding::Refusal.when(!readiness.is_ready()));
        }
        let report =
            |cluster: &str, status: &RunStatus| note(format!("{cluster}: {}", status.message));
        show_ends(&standby.recover(&readiness, SourceIsOff, runs, report).await?, output)
    }
}

fn plan_text(readiness: &Readiness) -> String {
    let reasons =
        readiness.clusters.iter().flat_map(|found| found.obstacles.iter().chain(&found.warnings));
    let mut actions = Vec::<NextAction>::new();
    for action in reasons.flat_map(|reason| &reason.next) {
        if !actions.contains(action) {
            actions.push(*action);
        }
    }
    let text = with_hints(format!("{readiness:#}"), &actions);
    let flags = [
        (NextAction::NameMoment, "at"),
        (NextAction::ChooseLastGood, "at"),
        (NextAction::NameBackup, "backup"),
        (NextAction::LeaveSilentNodes, "leave-silent-nodes"),
        (NextAction::NameRecoveredRelease, "release"),
        (NextAction::Undo, "undo"),
    ];
    match flags.iter().find(|(action, _)| actions.contains(action)) {
        Some((_, flag)) => format!(
            "{text}\n  hint: --{flag} works only for a single cluster; name one cluster in place of --all"
        ),
        None => text,
    }
}

fn show_ends(ends: &BTreeMap<String, RunStatus>, output: Output) -> Result<Findings> {
    let has_succeeded = |status: &&RunStatus| {
        status.phase == RunPhase::Finished
            && status.recovered.iter().all(|found| !found.has_no_node())
    };
    let reports = ends.iter().map(|(cluster, status)| match &status.recovered {
        Some(recovered) => format!("{cluster}: {recovered}"),
        None if status
            .reasons
            .iter()
            .any(|why| why.next.contains(&NextAction::LeaveSilentNodes)) =>
        {
            format!(
                "{cluster} is NOT recovered: {}\n  hint: to continue without the missing nodes, \
                 name {cluster} in place of --all, and add --leave-silent-nodes",
                status.message
            )
        }
        None => format!("{cluster} is NOT recovered: {}", status.message),
    });
    let good = ends.values().filter(has_succeeded).count();
    let sum = match ends.len() {
        0 => "all clusters already run on this management cluster".to_owned(),
        all if all == good => format!("{good} of {all} clusters are recovered"),
        all => format!(
            "{good} of {all} clusters are recovered; for the others, fix the causes above, then \
             repeat the command or recover them by name"
        ),
    };
    output.either(lines(reports.chain([sum])), ends)?;
    Ok(Finding::Unfinished.when(good < ends.len()))
}
