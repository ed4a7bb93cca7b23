//! `hcpctl remedy`

use anyhow::Result;
use hcp::runbooks::SafeRemedy;
use serde_json::json;

use crate::cluster::{ClusterArg, Kube};
use crate::consent::Consent;
use crate::exit::{Finding, Findings};
use crate::output::{Output, lines};
use crate::progress::during;

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Unpause the Machines that a restore has left paused, if their Nodes are ready
    ReleaseMachines(OfCluster),
    /// Unpause a Machine that a recovery has left paused, if its kubelet sends heartbeats
    AdoptMachine(OfObject),
    /// Delete a paused Machine and its instance, unless its kubelet sends heartbeats
    ReplaceMachine(OfObject),
    /// Confirm that an unresponsive node of the management cluster is switched off
    ConfirmNodeOff(OfObject),
    /// Give an etcd member a new volume, if a restore is waiting to fill that volume
    ReplaceVolume(OfObject),
    /// Renew the certificates of etcd after the loss of etcd-signer, and restart etcd and the API servers
    RenewEtcdCertificates(OfCluster),
}

#[derive(clap::Args)]
pub(crate) struct OfCluster {
    #[command(flatten)]
    cluster: ClusterArg,
    #[command(flatten)]
    consent: Consent,
}

#[derive(clap::Args)]
pub(crate) struct OfObject {
    #[command(flatten)]
    shared: OfCluster,
    /// The name of the Machine, the node or the member
    #[arg(value_name = "NAME")]
    object: String,
}

impl Command {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let (remedy, OfCluster { cluster, consent }) = match self {
            Self::ReleaseMachines(it) => (SafeRemedy::ReleaseMachines, it),
            Self::AdoptMachine(it) => (SafeRemedy::AdoptMachine(it.object), it.shared),
            Self::ReplaceMachine(it) => (SafeRemedy::ReplaceMachine(it.object), it.shared),
            Self::ConfirmNodeOff(it) => (SafeRemedy::ConfirmNodeOff(it.object), it.shared),
            Self::ReplaceVolume(it) => (SafeRemedy::ReplaceVolume(it.object), it.shared),
            Self::RenewEtcdCertificates(it) => (SafeRemedy::RenewEtcdCertificates, it),
        };
        let (cluster, management) = (cluster.id(kube)?, kube.connect().await?);
        let plan =
            during("checking the condition", remedy.plan(&management.client, cluster)).await?;
        if !consent.ask(&management, &plan, &plan, output).await? {
            return Ok(Findings::NONE);
        }
        let left = during("applying the remedy", plan.run()).await?;
        let text = lines(left.iter().map(|work| format!("left to do: {work:#}")));
        output.either(if left.is_empty() { "done" } else { &text }, &json!({ "left": left }))?;
        Ok(Finding::Unfinished.when(!left.is_empty()))
    }
}
