//! `hcpctl dump`

use std::path::PathBuf;

use anyhow::{Result, ensure};
use hcp::dump::Dump;
use hcp::etcd::{Clock as _, SystemClock};

use crate::cluster::{ClusterArg, Connection, Kube};
use crate::exit::Exit;
use crate::hints::with_hints;
use crate::output::{Output, note};
use crate::progress::during;

#[derive(clap::Args)]
pub(crate) struct Collect {
    #[command(flatten)]
    cluster: ClusterArg,
    /// A new directory [default: dump-NAME-TIME]
    #[arg(long)]
    directory: Option<PathBuf>,
    /// Also collect from the hosted cluster, and remove its Secrets from logs (`Dump::hosted`)
    #[arg(long, value_name = "FILE")]
    hosted_kubeconfig: Option<PathBuf>,
}

impl Collect {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let cluster = self.cluster.id(kube)?;
        let management = kube.connect().await?;
        note(format!("management cluster: {management}"));
        let mut dump = Dump::new(management.client, cluster.to_string());
        if let Some(file) = &self.hosted_kubeconfig {
            dump = dump.hosted(Connection::open(Some(file), None).await?.client);
        }
        let time = SystemClock.now().strftime("%Y%m%dT%H%M%SZ");
        let directory =
            self.directory.unwrap_or_else(|| format!("dump-{}-{time}", cluster.name).into());
        let report = during("collecting", dump.write_to(&directory)).await?;
        output.either(with_hints(&report, &report.next_actions), &report)?;
        ensure!(
            !report.is_empty,
            "the dump has neither {cluster} nor its control plane; check the name, and run `hcpctl doctor`"
        );
        Ok(Exit::Done)
    }
}
