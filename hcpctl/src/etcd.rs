//! `hcpctl etcd`

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use hcp::core::jiff::SignedDuration;
use hcp::etcd::ClusterState;
use hcp::etcd::recovery::{Depth, Outcome, Progress, RecoveryPolicy, Turn};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::cluster::{ClusterArg, Id, Kube, Route};
use crate::consent::Consent;
use crate::exit::{Exit, causes};
use crate::output::Output;
use crate::progress::Bar;
use crate::selection::{Answer, Selection};

const SNAPSHOTS: &str = "hcp-snapshots";
/// The time that a repair gets after it has waited for the member.
const PATIENCE: Duration = Duration::from_secs(30 * 60);

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Show each member, and what a repair would do
    Status {
        #[command(flatten)]
        clusters: Selection,
        #[command(flatten)]
        route: Route,
    },
    /// Restart or replace failed members, until etcd is proved to be healthy
    Repair(Repair),
}

#[derive(clap::Args)]
pub(crate) struct Repair {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The time that a failed member gets before it is replaced (`replace_after`)
    #[arg(long, default_value = "30m", value_name = "DURATION", value_parser = duration)]
    replace_after: Duration,
    /// The place for the snapshot that is taken before a replacement
    #[arg(long, default_value = SNAPSHOTS)]
    directory: PathBuf,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    consent: Consent,
}

/// The last plan and the last problem that were printed. A repair that waits reports both again in each turn.
#[derive(Default)]
struct Narrator {
    plan: String,
    problem: String,
}

impl Command {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        match self {
            Self::Repair(repair) => Box::pin(repair.run(kube, output)).await,
            Self::Status { clusters, route } => {
                let (clusters, management) = (clusters.find(kube).await?, kube.connect().await?);
                let status = async |cluster: &Id| {
                    let etcd = route.etcd(&management, cluster).await?;
                    let turn = Box::pin(etcd.executor(SNAPSHOTS)?.look(Depth::Everyone)).await;
                    let (text, json) = describe(&turn);
                    let exit = match turn.diagnosis.cluster {
                        ClusterState::Healthy => Exit::Done,
                        ClusterState::Unknown => Exit::Failed,
                        _ => Exit::Refused,
                    };
                    Answer::new(text, &json, exit)
                };
                clusters.each(output, status).await
            }
        }
    }
}

impl Repair {
    async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let cluster = self.cluster.id(kube)?;
        let management = kube.connect().await?;
        let mut policy = RecoveryPolicy::default();
        policy.replace_after = self.replace_after;
        let executor = self.route.etcd(&management, &cluster).await?.executor(&self.directory)?;
        let mut executor =
            executor.with_policy(policy).with_deadline(self.replace_after + PATIENCE);
        let (text, json) = describe(&Box::pin(executor.look(Depth::Everyone)).await);
        let plan = format!(
            "Repair the etcd of {cluster}.\n{text}\n\nThe plan follows the state of the members. One that has failed for {:#} \
             (--replace-after) is replaced\nif the others have a quorum, after a snapshot into {}.",
            SignedDuration::try_from(self.replace_after)?,
            self.directory.display()
        );
        if !self.consent.ask(&management, plan, &json, output).await? {
            return Ok(Exit::Done);
        }
        let mut bar = Bar::new(format!("repairing the etcd of {cluster}"));
        let mut narrator = Narrator::default();
        let report = move |progress: &Progress<'_>| {
            if let Progress::Begins { number, total, .. } = progress {
                bar.set(number - 1, *total);
            }
            if let Some(line) = narrator.news(progress) {
                bar.note(line);
            }
        };
        let outcome = Box::pin(executor.run(&CancellationToken::new(), report)).await?;
        output.show(&outcome)?;
        Ok(match outcome {
            Outcome::Healthy(_) => Exit::Done,
            Outcome::Refused(_) => Exit::Refused,
            _ => Exit::Failed,
        })
    }
}

impl Narrator {
    fn news(&mut self, progress: &Progress<'_>) -> Option<String> {
        let line = line(progress)?;
        let last = match progress {
            Progress::Decided { .. } => &mut self.plan,
            Progress::Retries { .. } => &mut self.problem,
            _ => {
                self.problem.clear();
                return Some(line);
            }
        };
        (std::mem::replace(last, line.clone()) != line).then_some(line)
    }
}

fn describe(Turn { diagnosis, plan, problem, .. }: &Turn) -> (String, Value) {
    let problem = problem.as_ref().map(|error| causes(error).join(": "));
    let remark = problem.as_ref().map(|text| format!("\nproblem: {text}")).unwrap_or_default();
    let way_out = if diagnosis.cluster == ClusterState::QuorumLost {
        "\nNo member is replaced without a quorum. If the others stay down, run `hcpctl backup salvage`."
    } else {
        ""
    };
    (
        format!("{diagnosis}\n{plan}{remark}{way_out}"),
        json!({ "diagnosis": diagnosis, "plan": plan, "problem": problem }),
    )
}

fn line(progress: &Progress<'_>) -> Option<String> {
    Some(match progress {
        Progress::Decided { plan, .. } => format!("plan: {}", plan.action),
        Progress::Begins { member, step, number, total, .. } => {
            format!("[{number}/{total}] {member}: {step}")
        }
        Progress::CatchingUp { member, applied, target, .. } => {
            format!("{member} has {applied} of {target} entries")
        }
        Progress::Restarted { member, .. } => format!("{member} was restarted"),
        Progress::Retries { error, .. } => format!("trying again: {error}"),
        _ => return None,
    })
}

fn duration(text: &str) -> Result<Duration, &'static str> {
    let signed =
        text.parse::<SignedDuration>().ok().filter(|it| *it <= SignedDuration::from_hours(24));
    signed.and_then(|it| it.try_into().ok()).ok_or("write a time up to 24h, such as 90s or 5m")
}
