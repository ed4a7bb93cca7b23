//! The flags that choose the second management cluster, and the hub.

use std::path::PathBuf;

use anyhow::Result;

use crate::cluster::{Connection, Kube};

#[derive(clap::Args)]
pub(crate) struct Destination {
    /// The kubeconfig context of the destination management cluster
    #[arg(long, value_name = "CONTEXT", required_unless_present = "to_kubeconfig")]
    to_context: Option<String>,
    /// The kubeconfig of the destination management cluster [default: the source's kubeconfig]
    #[arg(long, value_name = "FILE")]
    to_kubeconfig: Option<PathBuf>,
    /// The kubeconfig context of the MCE or ACM hub, if the hub is neither the source nor the destination
    #[arg(long, value_name = "CONTEXT")]
    hub_context: Option<String>,
    /// The kubeconfig of the MCE or ACM hub [default: the source's kubeconfig]
    #[arg(long, value_name = "FILE")]
    hub_kubeconfig: Option<PathBuf>,
}

/// The clusters on which a move or a clean-up acts.
pub(crate) struct Sides {
    pub(crate) source: Connection,
    pub(crate) destination: Connection,
    pub(crate) hub: Option<Connection>,
}

impl Destination {
    pub(crate) async fn connect(&self, kube: &Kube) -> Result<Sides> {
        let open = async |file: &Option<PathBuf>, context: &Option<String>| {
            Connection::open(file.as_deref().or(kube.kubeconfig.as_deref()), context.as_deref())
                .await
        };
        let source = kube.connect().await?;
        let destination = open(&self.to_kubeconfig, &self.to_context).await?;
        let hub = match (&self.hub_kubeconfig, &self.hub_context) {
            (None, None) => None,
            (file, context) => Some(open(file, context).await?),
        };
        Ok(Sides { source, destination, hub })
    }
}

impl Sides {
    pub(crate) fn place(&self) -> String {
        let hub = self.hub.as_ref().map(|hub| format!(", hub {hub}")).unwrap_or_default();
        format!("source {}, destination {}{hub}", self.source, self.destination)
    }
}
