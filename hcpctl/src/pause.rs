//! `hcpctl pause` and `hcpctl unpause`

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use hcp::core::api::HostedCluster;
use hcp::core::jiff::Timestamp;
use hcp::core::pause::{
    MARKER_ANNOTATION, Marker, PauseOwner, PauseRequest, PausedUntil, Target, WaitOptions, pause,
    stop_provider, unpause, wait_unpaused,
};
use hcp::etcd::{Clock as _, SystemClock};
use hcp::events::Reason;
use hcp::runbooks::is_runbook;
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;

use crate::cluster::{Id, Kube};
use crate::consent::Consent;
use crate::events::Events;
use crate::exit::{Finding, Findings};
use crate::output::{Output, lines, note};
use crate::progress::during;
use crate::selection::{Answer, Selected, Selection};

pub(crate) const CONTINUE: &str = "the pause is not confirmed, and the cluster may be partly \
    paused; to end the pause, run `hcpctl unpause <CLUSTER>`; if the cluster still exists and \
    you still need the pause, run the same command again";

#[derive(clap::Args)]
pub(crate) struct Pause {
    /// The end of the pause, such as now+2h or 2030-01-31T03:00:00Z [default: none]
    #[arg(long, value_name = "TIME", value_parser = crate::time::time)]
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
    clusters: Selection,
    /// The name of the pause's owner; only the same owner can end the pause
    #[arg(long, default_value = "hcpctl")]
    owner: PauseOwner,
    #[command(flatten)]
    consent: Consent,
}

impl Pause {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let work = async |client: &Client, target: &Target| self.pause(client, target).await;
        self.shared.run(kube, &self.action(), output, work).await
    }

    fn action(&self) -> String {
        let until = self.until.map(|time| format!("pause until {time}"));
        until.unwrap_or_else(|| "pause without an end".to_owned())
    }

    async fn pause(&self, client: &Client, target: &Target) -> Result<Answer> {
        let until = self.until.map_or(PausedUntil::Indefinite, PausedUntil::Until);
        let request = PauseRequest::new(self.shared.owner.clone(), until);
        let paused = pause(client, target, &request, now).await?;
        if !paused.written.is_empty() {
            let message = format!("{}, as the owner {}", self.action(), request.owner);
            events_of(client, target).write(Reason::PauseSet, message).await;
        }
        note(format!("waiting for the operators of {target}"));
        let (expected, options) = (paused.expectation(), WaitOptions::default());
        let proof = during("pausing", stop_provider(client, target, &expected, &options, now))
            .await
            .context(CONTINUE)?;
        proof.warnings().iter().for_each(note);
        let evidence =
            lines(proof.evidence().iter().map(|row| format!("  {}: {}", row.object, row.says)));
        if proof.provider_runs() {
            let text = format!(
                "the pause may be incomplete: the machine provider of {target} (Deployment \
                 capi-provider) may still be running; before you rely on the pause, make sure \
                 that this Deployment is scaled to zero and has no pod; only these parts are paused:"
            );
            return Answer::new(format!("{text}\n{evidence}"), &proof, Finding::Unfinished.into());
        }
        Answer::new(format!("{target} is paused:\n{evidence}"), &proof, Findings::NONE)
    }
}

impl Unpause {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let work = async |client: &Client, target: &Target| self.unpause(client, target).await;
        self.shared.run(kube, "end the pause", output, work).await
    }

    async fn unpause(&self, client: &Client, target: &Target) -> Result<Answer> {
        let unpaused = unpause(client, target, &self.shared.owner).await?;
        if !unpaused.written.is_empty() {
            let rest = if unpaused.left.is_empty() {
                "no other pause is left"
            } else {
                "somebody else's pause stays"
            };
            let message = format!(
                "the unpause command has removed the pause that was set under the name {} \
                 (--owner); {rest}",
                self.shared.owner
            );
            events_of(client, target).write(Reason::PauseRemoved, message).await;
        }
        for object in &unpaused.lost {
            note(format!("warning: somebody had removed the pause of {object} already"));
        }
        if unpaused.left.is_empty() {
            during("unpausing", wait_unpaused(client, target, &WaitOptions::default(), now))
                .await
                .context("the pause is removed, but the operators have not confirmed it")?;
            note(format!("the pause of {target} has ended"));
        } else {
            note(format!(
                "error: {target} is still paused by somebody else; to end that pause, run this \
                 command again with --owner set to the holder that is named below; a pause that \
                 was set by hand has no holder, and ends when you remove spec.pausedUntil"
            ));
        }
        let written = unpaused.written.iter().map(|object| format!("released {object}"));
        let left = unpaused.left.iter().map(|object| format!("still paused: {object}"));
        let json =
            json!({ "written": unpaused.written, "left": unpaused.left, "lost": unpaused.lost });
        Answer::new(
            lines(written.chain(left)),
            &json,
            Finding::Unfinished.when(!unpaused.left.is_empty()),
        )
    }
}

impl Shared {
    /// Finds the clusters, asks once, and works on each.
    async fn run(
        &self,
        kube: &Kube,
        action: &str,
        output: Output,
        work: impl AsyncFn(&Client, &Target) -> Result<Answer>,
    ) -> Result<Findings> {
        let (clusters, management) = (self.clusters.find(kube).await?, kube.connect().await?);
        let (mut targets, mut has_other_owner) = (BTreeMap::new(), false);
        for id in clusters.ids() {
            let objects = Api::<HostedCluster>::namespaced(management.impatient(), &id.namespace);
            let found = objects.get_metadata(&id.name).await;
            let found = found.with_context(|| format!("cannot read {id} on {management}"))?;
            if let Some(Ok(marker)) =
                found.annotations().get(MARKER_ANNOTATION).map(|text| Marker::parse(text))
            {
                has_other_owner |= marker.owner != self.owner;
                self.warn_of_pause(id, &marker.owner);
            }
            if let Some(owner) = hcp::GitOps::of_spec(&found.metadata) {
                note(format!("warning: {owner} manages {id}, and may revert spec.pausedUntil"));
            }
            let mut target = Target::new(&id.namespace, &id.name);
            target.uid = found.metadata.uid;
            targets.insert(id.to_string(), target);
        }
        let owner = &self.owner;
        let line = |id| {
            format!(
                "{id} and its node pools: {action}, with {owner} as the pause's \
            owner (--owner)"
            )
        };
        let row = |id: &Id| json!({ "cluster": id.to_string(), "action": action, "owner": owner });
        let json = match &clusters {
            Selected::Named(id) => row(id),
            Selected::Labelled(ids) => ids.iter().map(row).collect(),
        };
        if !self.consent.ask(&management, lines(targets.keys().map(line)), &json, output).await? {
            return Ok(Finding::Refusal.when(has_other_owner));
        }
        clusters
            .each(output, async |id| work(&management.client, &targets[&id.to_string()]).await)
            .await
    }

    fn warn_of_pause(&self, cluster: &Id, owner: &PauseOwner) {
        if *owner != self.owner {
            // The pause of a restore, move or recovery must not be ended by hand.
            let remedy = if is_runbook(owner) {
                String::new()
            } else {
                format!("; to end that pause, unpause with --owner {owner}")
            };
            note(format!(
                "warning: {cluster} is paused by {owner}, and that pause will stay, because this \
                 command runs with --owner {} (the default is hcpctl){remedy}",
                self.owner
            ));
        }
        if is_runbook(owner) {
            note(format!(
                "warning: a restore, move or recovery of {cluster} has not finished, \
                 and needs the cluster to stay paused. Repeat its command to finish it, \
                 or add --undo to that command to go back."
            ));
        }
    }
}

fn events_of(client: &Client, target: &Target) -> Events {
    Events::of_cluster(client, &format!("{}/{}", target.namespace, target.name))
}

fn now() -> Timestamp {
    SystemClock.now()
}
