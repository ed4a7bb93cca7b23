//! `hcpctl clean-up`

use anyhow::Result;
use hcp::events::Reason;
use serde_json::json;

use crate::cluster::{ClusterArg, Kube};
use crate::consent::Consent;
use crate::destination::Destination;
use crate::events::Events;
use crate::exit::Findings;
use crate::output::Output;
use crate::runbook::reporter;

#[derive(clap::Args)]
pub(crate) struct CleanUp {
    #[command(flatten)]
    cluster: ClusterArg,
    #[command(flatten)]
    destination: Destination,
    #[command(flatten)]
    consent: Consent,
}

impl CleanUp {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let cluster = self.cluster.id(kube)?.to_string();
        let sides = self.destination.connect(kube).await?;
        let (source, destination) = (&sides.source.client, &sides.destination.client);
        let hub = sides.hub.as_ref().map(|hub| &hub.client);
        let plan = hcp::runbooks::CleanUp::plan(source, destination, hub, &cluster).await?;
        if !plan.is_finished() {
            if !self.consent.ask(sides.place(), &plan, &plan, output).await? {
                return Ok(Findings::NONE);
            }
            let events = Events::of_cluster(destination, &cluster).or_on(source);
            events
                .unless_stopped("the clean-up", plan.run(reporter(&cluster, false)).await)
                .await?;
            let message =
                format!("the old copy of the hosted cluster on {} is removed", sides.source);
            events.write(Reason::CleanUpFinished, message).await;
        }
        let json = json!({ "cluster": cluster, "result": "finished" });
        output.either(format!("the source has no objects of {cluster}"), &json)?;
        Ok(Findings::NONE)
    }
}
