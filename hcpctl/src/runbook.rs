//! `hcpctl restore`, `hcpctl recover` and `hcpctl move`

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::etcd::backup::{Backup, BackupStore};
use hcp::runbooks::{
    Bundle, Delivery, MoveCluster, MovePlan, Progress, RecoverCluster, RestoreInPlace, SourceIsOff,
    Steps,
};
use serde_json::{Value, json, to_value};

use crate::cluster::{ClusterArg, Connection, Kube, Route};
use crate::consent::Consent;
use crate::exit::Exit;
use crate::hints::with_flags;
use crate::output::{Output, note};
use crate::progress::Bar;
use crate::store::{Store, find};

pub(crate) const CONTINUE: &str = "if a step has begun, the cluster may be paused or down. \
    To continue, run the same command again (if it had --anew, leave that out). To go back, add --undo";

#[derive(clap::Args)]
pub(crate) struct Restore {
    /// The backup [default: that of an unfinished run, or the newest]
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// Replace a restore that can neither end nor be undone; this has no undo (`plan_anew`)
    #[arg(long, conflicts_with = "undo")]
    anew: bool,
    #[command(flatten)]
    shared: Shared,
}

#[derive(clap::Args)]
pub(crate) struct Recover {
    /// State that the old control plane cannot start again; nothing can check this (`SourceIsOff`)
    #[arg(long, required = true)]
    source_is_off: bool,
    /// Go on without nodes that do not report; their machines stay paused (`leaving_silent_nodes`)
    #[arg(long)]
    leave_silent_nodes: bool,
    /// The backup [default: that of an unfinished run, or the newest whole one]
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    #[command(flatten)]
    shared: Shared,
}

#[derive(clap::Args)]
pub(crate) struct Move {
    /// The context of the destination
    #[arg(long, value_name = "CONTEXT", required_unless_present = "to_kubeconfig")]
    to_context: Option<String>,
    /// The kubeconfig of the destination [default: that of the source]
    #[arg(long, value_name = "FILE")]
    to_kubeconfig: Option<PathBuf>,
    /// Also save the objects and keys here; needs the program age (`with_bundle`)
    #[arg(long, value_name = "DIRECTORY", requires = "bundle_recipient")]
    bundle: Option<PathBuf>,
    /// The public age key for --bundle
    #[arg(long, value_name = "KEY", requires = "bundle")]
    bundle_recipient: Option<String>,
    /// Undo without the destination's data; its writes are lost (`giving_up_destination`)
    #[arg(long, requires = "undo")]
    give_up_destination: bool,
    /// Go on although the source has new writes; they are lost (`giving_up_source`)
    #[arg(long)]
    give_up_source: bool,
    /// Go on with a move whose undo cannot end (`abandoning_undo`)
    #[arg(long, conflicts_with = "undo")]
    abandon_undo: bool,
    /// Go on when a pool has this many ready nodes; can be repeated (`expecting_nodes`)
    #[arg(long, value_name = "POOL=NUMBER", value_parser = pool_size)]
    expect_nodes: Vec<(String, u32)>,
    #[command(flatten)]
    shared: Shared,
}

#[derive(clap::Args)]
struct Shared {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Take back an unfinished run (`undo`)
    #[arg(long)]
    undo: bool,
    /// The way of the data to the members (`with_delivery`)
    #[arg(long, default_value = "auto")]
    delivery: Way,
    /// The CA of the store in PEM, for members that download from it (`with_ca`)
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Leave out the trial pod (`skipping_trial`)
    #[arg(long)]
    skip_trial: bool,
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

/// Applies the shared flags. The runbooks have the same methods, but no trait.
macro_rules! configured {
    ($plan:expr, $shared:expr) => {{
        let mut plan = $plan.with_access($shared.route.access()).with_delivery($shared.delivery());
        $shared.check_undo(plan.is_continued())?;
        if let Some(pem) = $shared.ca()? {
            plan = plan.with_ca(pem);
        }
        if $shared.skip_trial { plan.skipping_trial() } else { plan }
    }};
}

impl Restore {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let shared = &self.shared;
        let (cluster, store) = (shared.cluster.id(kube)?.to_string(), shared.store.open()?);
        let backup = named(&store, &cluster, self.backup.as_deref()).await?;
        let management = kube.connect().await?;
        let plan = if self.anew {
            RestoreInPlace::try_plan_anew(&management.client, &cluster, &store, backup.as_ref())
                .await?
        } else {
            RestoreInPlace::try_plan(&management.client, &cluster, &store, backup.as_ref()).await?
        };
        let plan = configured!(plan, shared);
        let (text, json) = if shared.undo {
            undoing("restore", &cluster, &plan.undo_steps().await?)
        } else {
            (plan.to_string(), to_value(&plan)?)
        };
        if !shared.consent.ask(&management, text, &json, output).await? {
            return Ok(Exit::Done);
        }
        let report = reporter(&cluster, plan.is_continued());
        if shared.undo { plan.try_undo(report) } else { plan.try_run(report) }.await?;
        shared.ended("restore", &cluster, output)
    }
}

impl Recover {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let shared = &self.shared;
        let (cluster, store) = (shared.cluster.id(kube)?.to_string(), shared.store.open()?);
        let backup = named(&store, &cluster, self.backup.as_deref()).await?;
        let management = kube.connect().await?;
        let plan = RecoverCluster::plan(
            &management.client,
            &cluster,
            &store,
            backup.as_ref(),
            SourceIsOff,
        )
        .await?;
        let plan = configured!(plan, shared);
        let plan = if self.leave_silent_nodes { plan.leaving_silent_nodes() } else { plan };
        let (text, json) = if shared.undo {
            undoing("recovery", &cluster, &plan.undo_steps().await?)
        } else {
            (plan.to_string(), to_value(&plan)?)
        };
        if !shared.consent.ask(&management, text, &json, output).await? {
            return Ok(Exit::Done);
        }
        let report = reporter(&cluster, plan.is_continued());
        if shared.undo {
            plan.undo(report).await?;
            return shared.ended("recovery", &cluster, output);
        }
        let recovered = plan.run(report).await?;
        output.show(&recovered)?;
        Ok(Exit::Done)
    }
}

impl Move {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let shared = &self.shared;
        let (cluster, store) = (shared.cluster.id(kube)?.to_string(), shared.store.open()?);
        let source = kube.connect().await?;
        let file = self.to_kubeconfig.as_deref().or(kube.kubeconfig.as_deref());
        let destination = Connection::open(file, self.to_context.as_deref()).await?;
        let plan =
            MoveCluster::try_plan(&source.client, &destination.client, &cluster, &store).await?;
        let MovePlan::Ready(plan) = plan else {
            shared.check_undo(false)?;
            return shared.ended("move", &cluster, output);
        };
        let plan = self.with_choices(configured!(plan, shared))?;
        let (text, json) = if shared.undo {
            undoing("move", &cluster, &plan.undo_steps().await?)
        } else {
            (plan.to_string(), to_value(&plan)?)
        };
        let sides = format!("source {source}, destination {destination}");
        if !shared.consent.ask(sides, text, &json, output).await? {
            return Ok(Exit::Done);
        }
        let report = reporter(&cluster, plan.is_continued());
        if shared.undo { plan.try_undo(report) } else { plan.try_run(report) }.await?;
        shared.ended("move", &cluster, output)
    }

    fn with_choices(&self, mut plan: MoveCluster) -> Result<MoveCluster> {
        if let (Some(directory), Some(recipient)) = (&self.bundle, &self.bundle_recipient) {
            plan = plan.with_bundle(Bundle::new(directory, recipient)?);
        }
        if self.give_up_destination {
            plan = plan.giving_up_destination();
        }
        if self.give_up_source {
            plan = plan.giving_up_source();
        }
        if self.abandon_undo {
            plan = plan.abandoning_undo();
        }
        Ok(self
            .expect_nodes
            .iter()
            .fold(plan, |plan, (pool, ready)| plan.expecting_nodes(pool, *ready)))
    }
}

impl Shared {
    const fn delivery(&self) -> Delivery {
        match self.delivery {
            Way::Auto => Delivery::Auto,
            Way::ApiServer => Delivery::ApiServer,
            Way::PresignedUrl => Delivery::PresignedUrl,
        }
    }

    fn ca(&self) -> Result<Option<String>> {
        let pem = self.ca_file.as_ref().map(std::fs::read_to_string).transpose();
        pem.context("cannot read --ca-file; check its path")
    }

    fn check_undo(&self, is_unfinished: bool) -> Result<()> {
        if self.undo && !is_unfinished {
            return Err(Exit::Refused
                .because("there is no unfinished run, and a finished one cannot be undone"));
        }
        Ok(())
    }

    fn ended(&self, runbook: &str, cluster: &str, output: Output) -> Result<Exit> {
        let result = if self.undo { "undone" } else { "finished" };
        let json = json!({ "cluster": cluster, "result": result });
        output.either(format!("the {runbook} of {cluster} is {result}"), &json)?;
        Ok(Exit::Done)
    }
}

/// Finds the backup that the user has named. Without a name, the runbook chooses.
async fn named(store: &BackupStore, cluster: &str, id: Option<&str>) -> Result<Option<Backup>> {
    Ok(if id.is_some() { Some(find(store, cluster, id).await?) } else { None })
}

/// Returns the plan of an undo, as text and as JSON.
fn undoing(runbook: &str, cluster: &str, steps: &Steps) -> (String, Value) {
    let json = json!({
        "runbook": runbook, "cluster": cluster, "is_continued": true, "is_undo": true, "steps": steps.steps,
        "undo": cluster,
    });
    (
        format!(
            "Undo the {runbook} of {cluster}. Steps that are not needed count as done.\n{steps}"
        ),
        json,
    )
}

fn reporter(cluster: &str, is_continued: bool) -> impl FnMut(&Progress<'_>) + Send + use<> {
    if is_continued {
        note("taking over the unfinished run; its Lease can delay this by 30 seconds");
    }
    let mut bar = Bar::new(cluster);
    move |progress| {
        bar.set(progress.number - usize::from(progress.missing.is_some()), progress.of);
        bar.note(with_flags(progress));
    }
}

fn pool_size(text: &str) -> Result<(String, u32), &'static str> {
    let parts =
        text.split_once('=').and_then(|(pool, ready)| Some((pool.to_owned(), ready.parse().ok()?)));
    parts.ok_or("write a pool and a number, such as workers=2")
}
