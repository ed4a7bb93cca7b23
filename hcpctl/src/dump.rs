//! `hcpctl dump`

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Error, Result, anyhow};
use hcp::dump::{Dump, Report};
use hcp::etcd::{Clock as _, SystemClock};

use crate::cluster::{ClusterArg, Connection, Id, Kube, Route};
use crate::exit::{Finding, Findings};
use crate::hints::with_hints;
use crate::output::{Output, lines, note};
use crate::progress::during;
use crate::time::duration;

/// The number of gaps that explain an empty dump.
const SHOWN_GAPS: usize = 10;

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("inside").args(["hosted", "hosted_kubeconfig"]))]
#[command(mut_arg("access", |flag| flag.requires("hosted").help("How to reach the hosted cluster's API server, for --hosted")))]
pub(crate) struct Collect {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The directory to create for the dump [default: dump-NAME-TIME]
    #[arg(long)]
    directory: Option<PathBuf>,
    /// Also pack the directory into this new file, as .tar.gz
    #[arg(long, value_name = "FILE")]
    archive: Option<PathBuf>,
    /// Also collect from the hosted cluster, with the kubeconfig that HyperShift has written
    #[arg(long)]
    hosted: bool,
    /// Also collect from the hosted cluster, with this kubeconfig, and remove that cluster's Secrets from logs
    #[arg(long, value_name = "FILE")]
    hosted_kubeconfig: Option<PathBuf>,
    /// A workload namespace in the hosted cluster to collect in full; can be repeated
    #[arg(long, value_name = "NAME", requires = "inside")]
    hosted_namespace: Vec<String>,
    #[command(flatten)]
    route: Route,
    /// Impersonate this user or service account on the management cluster
    #[arg(long = "as", value_name = "USER", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    as_user: Option<String>,
    /// A group of the impersonated user; can be repeated
    #[arg(long, value_name = "GROUP", requires = "as_user")]
    as_group: Vec<String>,
    /// The timeout for the whole collection [default: 10m]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    time_limit: Option<Duration>,
    /// The maximum total size of all files, in bytes [default: 2147483648]
    #[arg(long, value_name = "BYTES")]
    size_limit: Option<u64>,
    /// The number of lines from the end of each log [default: 10000]
    #[arg(long, value_name = "N")]
    log_lines: Option<NonZeroU32>,
}

impl Collect {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let cluster = self.cluster.id(kube)?;
        let management = kube.connect_as(self.as_user.as_deref(), &self.as_group).await?;
        note(format!("management cluster: {management}"));
        let mut dump = Dump::new(management.client, cluster.to_string());
        dump.time = self.time_limit.unwrap_or(dump.time);
        dump.size = self.size_limit.unwrap_or(dump.size);
        dump.log_lines = self.log_lines.map_or(dump.log_lines, NonZeroU32::get);
        dump.namespaces = self.hosted_namespace;
        dump.archive = self.archive;
        during("looking for the cluster", dump.check_name()).await?;
        if let Some(file) = &self.hosted_kubeconfig {
            dump = dump.hosted(Connection::open(Some(file), None).await?.client);
        } else if self.hosted {
            dump = during("connecting", dump.connect_hosted(self.route.access())).await;
        }
        let time = SystemClock.now().strftime("%Y%m%dT%H%M%SZ");
        let directory =
            self.directory.unwrap_or_else(|| format!("dump-{}-{time}", cluster.name).into());
        let report = during("collecting", dump.write_to(&directory)).await?;
        if report.is_empty {
            // The dump has created this directory, so nothing else is in it.
            let removed = std::fs::remove_dir_all(&directory);
            removed
                .with_context(|| format!("cannot remove the empty dump {}", directory.display()))?;
            return Err(emptiness(&cluster, &report));
        }
        // The hint would name the flag that was given.
        let actions = if self.hosted { &[][..] } else { &report.next_actions };
        output.either(with_hints(&report, actions), &report)?;
        Ok(Finding::Unfinished.when(report.is_cut_short))
    }
}

fn emptiness(cluster: &Id, report: &Report) -> Error {
    let gaps = report.gaps.iter().take(SHOWN_GAPS);
    anyhow!(
        "the dump has neither {cluster} nor its control plane, so the dump was deleted; check the cluster's name, \
         and run `hcpctl doctor`\n{}",
        lines(gaps.map(|gap| format!("  not collected: {}: {}", gap.what, gap.why)))
    )
}
