//! `hcpctl upgrade`

mod flags;

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::Result;
use hcp::NextAction;
use hcp::core::input::Input;
use hcp::core::upgrade::{Cluster, Fleet, UpgradeCheck};
use hcp::etcd::{Clock as _, SystemClock};
use hcp::events::Reason;
use hcp::upgrade::{Backups, Progress, Standing, Upgrade, UpgradePlan, UpgradeStatus, Upgrader};
use kube::Client;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use self::flags::{AlertGate, Clusters, Goal, Pace, Pools};
use crate::cluster::{Kube, Route};
use crate::consent::Consent;
use crate::events::Events;
use crate::exit::{Finding, Findings, Strictness};
use crate::hints::with_hints;
use crate::output::{Output, lines, note};
use crate::progress::{Bar, fitted};
use crate::store::Store;

pub(crate) const CONTINUE: &str = "any control plane or node pool rollout that has already \
    started keeps running in the cluster, but hcpctl starts no further upgrade steps; to resume, \
    run the same command again";

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Check whether clusters can be upgraded to a release directly, and print the steps
    Check {
        #[command(flatten)]
        source: Source,
        #[command(flatten)]
        strictness: Strictness,
        #[command(flatten)]
        goal: Goal,
    },
    /// Print the release, the steps and the waves of an upgrade
    Plan {
        #[command(flatten)]
        source: Source,
        #[command(flatten)]
        pools: Pools,
        #[command(flatten)]
        goal: Goal,
        #[command(flatten)]
        pace: Pace,
    },
    /// Upgrade clusters and their node pools, or resume an upgrade
    Run(Box<Run>),
    /// Show the progress of upgrades
    Status(Source),
}

#[derive(clap::Args)]
pub(crate) struct Source {
    #[command(flatten)]
    clusters: Clusters,
    /// Read a file, a directory or - instead of the management cluster; can be repeated
    #[arg(long, short, value_name = "FILE", conflicts_with = "selector")]
    filename: Vec<PathBuf>,
}

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("choice").required(true).multiple(true).args(["cluster", "selector", "all", "waves"]))]
pub(crate) struct Run {
    #[command(flatten)]
    clusters: Clusters,
    #[command(flatten)]
    pools: Pools,
    /// Take whole backups, with the cluster's objects and keys, instead of only etcd snapshots; needs --recipients-file
    #[arg(long, conflicts_with = "pool")]
    whole: bool,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    goal: Goal,
    #[command(flatten)]
    pace: Pace,
    #[command(flatten)]
    gate: AlertGate,
    #[command(flatten)]
    store: Store,
}

impl Command {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        match self {
            Self::Check { source, strictness, goal } => {
                let fleet = source.read(kube).await?;
                let clusters = source.clusters.of(kube, &fleet).await?;
                let checks = upgrade_of(&goal, None, &clusters)
                    .await?
                    .check(&clusters, SystemClock.now())?;
                let text = lines(checks.iter().map(|check| format!("{check}\n")));
                let actions =
                    NextAction::of_findings(checks.iter().flat_map(UpgradeCheck::findings));
                output.either(with_hints(text, &actions), &checks)?;
                let worst = checks.iter().filter_map(UpgradeCheck::worst).max();
                Ok(strictness.findings(worst).and(unreadable(&clusters)))
            }
            Self::Plan { source, pools, goal, pace } => {
                let fleet = source.read(kube).await?;
                let clusters = source.clusters.of(kube, &fleet).await?;
                let mut upgrade = upgrade_of(&goal, pools.names(), &clusters).await?;
                pace.apply(kube, &mut upgrade)?;
                let plan =
                    upgrade.plan(&fleet.clusters().collect::<Vec<_>>(), SystemClock.now())?;
                output.either(with_hints(&plan, &plan.next_actions()), &plan)?;
                Ok(Finding::Problem.when(plan.needs_attention()).and(unreadable(&clusters)))
            }
            Self::Run(run) => Box::pin(run.run(kube, output)).await,
            Self::Status(source) => {
                let fleet = source.read(kube).await?;
                let clusters = source.clusters.of(kube, &fleet).await?;
                let all: Vec<_> =
                    clusters.iter().map(|it| UpgradeStatus::of(it, SystemClock.now())).collect();
                output.either(lines(&all), &all)?;
                let needs_attention = all.iter().any(UpgradeStatus::needs_attention);
                Ok(Finding::Problem.when(needs_attention).and(unreadable(&clusters)))
            }
        }
    }
}

impl Source {
    async fn read(&self, kube: &Kube) -> Result<Fleet> {
        if self.filename.is_empty() {
            return self.clusters.read(kube, &kube.connect().await?).await;
        }
        Ok(Fleet::from_input(&Input::read(&self.filename)?)?)
    }
}

impl Run {
    async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        if self.whole {
            self.store.require_recipients()?;
        }
        let mut upgrade = self.goal.upgrade();
        self.pace.apply(kube, &mut upgrade)?;
        let management = kube.connect().await?;
        let fleet = self.clusters.read(kube, &management).await?;
        let names: Vec<_> =
            self.clusters.of(kube, &fleet).await?.iter().map(Cluster::name).collect();
        upgrade.only = Some(names.iter().cloned().collect());
        upgrade.pools = self.pools.names();
        let pools = upgrade.pools.clone();
        let mut upgrader = Upgrader::new(&management.client, upgrade);
        if let Some(source) = self.goal.graphs()? {
            upgrader = upgrader.with_graphs(source);
        }
        if let Some(alerts) = self.gate.alerts()? {
            for warning in alerts.filter_warnings().await {
                note(format!("warning: {warning}"));
            }
            if let Err(why) = alerts.check().await {
                note(format!(
                    "warning: hcpctl begins no upgrade step while the alert check fails, \
                    and the check fails now, because {why}"
                ));
            }
            upgrader = upgrader.with_gate(move || {
                let alerts = alerts.clone();
                async move { alerts.check().await }
            });
        }
        let plan = upgrader.plan().await?;
        let backs_up = pools.is_none() && (self.whole || self.store.is_given());
        let backups = match pools {
            Some(_) => {
                "none are taken, because only node pools are upgraded, not the control \
                plane"
            }
            None if backs_up => "before each step of a hosted cluster",
            None => "NONE; add --store",
        };
        // A store that does not exist yet has nothing to protect, and a plan must not create it.
        if backs_up && let Ok(store) = self.store.open() {
            for name in &names {
                store.check_writable(name).await?;
            }
        }
        let text = format!("{}\n\nbackups: {backups}", with_hints(&plan, &plan.next_actions()));
        if !self.consent.ask(&management, text, &plan, output).await? {
            return Ok(Finding::Problem.when(plan.needs_attention()));
        }
        if self.whole {
            upgrader = upgrader.with_backups(Backups::Whole(self.store.create()?));
        } else if backs_up {
            upgrader =
                upgrader.with_backups(Backups::Etcd(self.store.create()?, self.route.access()));
        }
        let mut bar = Bar::new(format!("upgrade to {}", plan.version));
        let (sender, reports) = unbounded_channel();
        let show = move |progress: &Progress| {
            let _ = sender.send(progress.clone());
            bar.note(match output {
                Output::Text => fitted(format!("{:.0} {progress}", SystemClock.now())),
                Output::Json => serde_json::json!(progress).to_string(),
            });
        };
        let recording = record(&management.client, &plan, pools.as_ref(), reports);
        let (ended, ()) = tokio::join!(upgrader.run(&plan, show), recording);
        match ended {
            Ok(end) => output.show(&end).map(|()| Findings::NONE),
            Err(error) if error.needs_attention() => {
                Err(Finding::Problem.because(with_hints(&error, &NextAction::of_error(&error))))
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// Writes the Events of a run, until the run has dropped its listener.
async fn record(
    client: &Client,
    plan: &UpgradePlan,
    pools: Option<&BTreeSet<String>>,
    mut reports: UnboundedReceiver<Progress>,
) {
    let part =
        pools.map(|names| format!(" of node pool {}", Vec::from_iter(names.clone()).join(", ")));
    let work = format!("the upgrade{} to {}", part.unwrap_or_default(), plan.version);
    while let Some(progress) = reports.recv().await {
        let of = |cluster: &str| Events::of_cluster(client, cluster);
        match progress {
            Progress::BackedUp { cluster, file } => {
                of(&cluster).write(Reason::BackupTaken, format!("{file}, before {work}")).await;
            }
            Progress::Began { cluster, step } => {
                of(&cluster).write(Reason::UpgradeStepStarted, step).await;
            }
            Progress::Changed { cluster, standing: Standing::Finished { .. }, .. } => {
                of(&cluster).write(Reason::UpgradeFinished, format!("{work} is finished")).await;
            }
            Progress::Changed { cluster, standing: Standing::Failed { .. }, .. } => {
                of(&cluster).stopped(&work).await;
            }
            _ => {}
        }
    }
}

/// Returns the upgrade of the flags, with its graphs.
async fn upgrade_of(
    goal: &Goal,
    pools: Option<BTreeSet<String>>,
    clusters: &[Cluster<'_>],
) -> Result<Upgrade> {
    let mut upgrade = goal.upgrade();
    upgrade.pools = pools;
    upgrade.only = Some(clusters.iter().map(Cluster::name).collect());
    if let Some(source) = goal.graphs()?.filter(|_| upgrade.needs_graphs(clusters)) {
        upgrade.policy.graphs = source.load(clusters, upgrade.target.minor()).await?;
    }
    Ok(upgrade)
}

/// A verdict only counts if all objects could be read.
fn unreadable(clusters: &[Cluster<'_>]) -> Findings {
    let is_readable = |it: &Cluster<'_>| it.hosted_cluster.is_ok() && it.unreadable.is_empty();
    Finding::Unchecked.when(!clusters.iter().all(is_readable))
}
