//! `hcpctl pause` and `hcpctl unpause`

use anyhow::{Context as _, Result};
use hcp::core::api::HostedCluster;
use hcp::core::jiff::Timestamp;
use hcp::core::pause::{
    PauseOwner, PauseRequest, PausedUntil, Target, WaitOptions, pause, unpause, wait_paused,
    wait_unpaused,
};
use hcp::etcd::{Clock as _, SystemClock};
use kube::{Api, Client};
use serde_json::json;

use crate::cluster::{ClusterArg, Kube};
use crate::consent::Consent;
use crate::exit::Exit;
use crate::output::{Output, lines, note};

pub(crate) const CONTINUE: &str =
    "the cluster may be partly paused; run the same command again, or `hcpctl unpause`";

#[derive(clap::Args)]
pub(crate) struct Pause {
    /// The end of the pause, such as 2030-01-31T03:00:00Z [default: none]
    #[arg(long, value_name = "TIME")]
    until: Option<Timestamp>,
    #[command(flatten)]
    shared: Shared,
}

#[derive(clap::Args)]
pub(crate) struct Unpause {
    #[command(flatten)]
    shared: Shared,
}

#[derive(clap::Args)]
struct Shared {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The owner of the pause; only the same owner ends it
    #[arg(long, default_value = "hcpctl")]
    owner: PauseOwner,
    #[command(flatten)]
    consent: Consent,
}

impl Pause {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let end =
            self.until.map_or_else(|| "without an end".to_owned(), |time| format!("until {time}"));
        let Some((client, target)) = self.shared.ask(kube, &format!("pause {end}"), output).await?
        else {
            return Ok(Exit::Done);
        };
        let until = self.until.map_or(PausedUntil::Indefinite, PausedUntil::Until);
        let paused =
            pause(&client, &target, &PauseRequest::new(self.shared.owner, until), now).await?;
        note("waiting for the operators");
        let proof =
            wait_paused(&client, &target, &paused.expectation(), &WaitOptions::default(), now)
                .await
                .context(CONTINUE)?;
        proof.warnings().iter().for_each(note);
        let evidence =
            lines(proof.evidence().iter().map(|row| format!("  {}: {}", row.object, row.says)));
        output.either(format!("{target} is paused:\n{evidence}"), &proof)?;
        Ok(Exit::Done)
    }
}

impl Unpause {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let Some((client, target)) = self.shared.ask(kube, "end the pause", output).await? else {
            return Ok(Exit::Done);
        };
        let unpaused = unpause(&client, &target, &self.shared.owner).await?;
        let written = unpaused.written.iter().map(|object| format!("released {object}"));
        let left = unpaused.left.iter().map(|object| format!("left as it is: {object}"));
        output.either(
            lines(written.chain(left)),
            &json!({ "written": unpaused.written, "left": unpaused.left }),
        )?;
        if !unpaused.left.is_empty() {
            return Err(Exit::Refused.because(
                "a pause of somebody else remains; name its --owner, or remove spec.pausedUntil if it was set by hand",
            ));
        }
        wait_unpaused(&client, &target, &WaitOptions::default(), now).await?;
        note(format!("{target} is not paused"));
        Ok(Exit::Done)
    }
}

impl Shared {
    /// Finds the cluster, and asks. Returns `None` in a dry run.
    async fn ask(
        &self,
        kube: &Kube,
        action: &str,
        output: Output,
    ) -> Result<Option<(Client, Target)>> {
        let cluster = self.cluster.id(kube)?;
        let management = kube.connect().await?;
        let clusters = Api::<HostedCluster>::namespaced(management.impatient(), &cluster.namespace);
        let found = clusters
            .get_metadata(&cluster.name)
            .await
            .with_context(|| format!("cannot read {cluster} on {management}"))?;
        let plan = format!("{cluster} and its node pools: {action}, as the owner {}", self.owner);
        let json = json!({ "cluster": cluster.to_string(), "action": action, "owner": self.owner });
        let agreed = self.consent.ask(&management, plan, &json, output).await?;
        let mut target = Target::new(cluster.namespace, cluster.name);
        target.uid = found.metadata.uid;
        Ok(agreed.then_some((management.client, target)))
    }
}

fn now() -> Timestamp {
    SystemClock.now()
}
