//! `hcpctl check`

mod operator;

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::check::{Checks, ClusterCheck, check_all, check_dashboards};
use hcp::core::input::Input;
use hcp::core::{ClusterName, Printable};

use self::operator::Choice;
use crate::cluster::{Connection, Kube};
use crate::exit::{Finding, Findings, Strictness};
use crate::output::{Output, lines, note};

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("subject").required(true).multiple(true).args(["files", "filename", "cluster", "operator", "dashboards"]))]
#[command(group = clap::ArgGroup::new("inside").multiple(true).args(["nodes", "sriov", "feature_gate"]).requires("cluster").conflicts_with_all(["files", "filename", "operator", "dashboards"]))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Check {
    /// Files, directories, or - for standard input; never the name of a cluster
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The same as FILE
    #[arg(long, short, num_args = 1.., value_name = "FILE")]
    filename: Vec<PathBuf>,
    /// Check a live cluster, NAMESPACE/NAME; with files, as it will be after they are applied
    #[arg(long)]
    cluster: Option<String>,
    /// With --cluster: check that the nodes have applied their tuning
    #[arg(long)]
    nodes: bool,
    /// With --cluster: check that the SR-IOV operator is ready
    #[arg(long)]
    sriov: bool,
    /// With --cluster: check that featuregate/cluster has the wanted feature set
    #[arg(long)]
    feature_gate: bool,
    /// With --cluster: check that the cluster is imported as a ManagedCluster
    #[expect(clippy::doc_markdown, reason = "this is the text of --help")]
    #[arg(long, requires = "cluster")]
    imported: bool,
    /// A kubeconfig of the hub for --imported [default: the management cluster]
    #[arg(long, value_name = "FILE", requires = "imported")]
    hub_kubeconfig: Option<PathBuf>,
    /// A kubeconfig for --nodes, --sriov and --feature-gate [default: the one that HyperShift has written]
    #[arg(long, value_name = "FILE", requires = "inside")]
    hosted_kubeconfig: Option<PathBuf>,
    /// Check only whether this HyperShift operator supports all clusters, live or in files:
    /// next, 4.18, or OLDEST..NEWEST
    #[arg(long, value_name = "VERSION", conflicts_with = "cluster")]
    operator: Option<Choice>,
    /// Check only the dashboards of the management cluster, and their setting
    #[arg(long, conflicts_with_all = ["files", "filename", "cluster", "operator"])]
    dashboards: bool,
    #[command(flatten)]
    strictness: Strictness,
}

/// Names the files that a command has not used.
pub(crate) fn note_passed_over(reason: &str, files: &[String]) {
    if !files.is_empty() {
        let (named, others) = files.split_at(files.len().min(10));
        let more =
            if others.is_empty() { String::new() } else { format!("; and {} more", others.len()) };
        note(format!("skipped, because {reason}: {}{more}", Printable::new(&named.join("; "))));
    }
}

impl Check {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let mut reason = "there is nothing to check";
        let results = match (&self.cluster, self.operator, self.input()?) {
            (Some(cluster), _, change) => {
                reason = "they are not part of this check";
                Box::pin(self.live(kube, cluster, change)).await?
            }
            (None, Some(operator), input) => Box::pin(operator.check(kube, input)).await?,
            (None, None, Some(input)) => check_all(&input)?,
            (None, None, None) => Box::pin(check_dashboards(&kube.connect().await?.client)).await?,
        };
        output.show(&results)?;
        note_passed_over(reason, &results.passed_over);
        if !results.unreadable.is_empty() {
            return Err(Finding::Unchecked.because(lines(&results.unreadable)));
        }
        note(format!(
            "checked: {}; findings: {}",
            results.checked.join(", "),
            results.findings.len()
        ));
        Ok(self.strictness.findings(results.worst()))
    }

    /// Reads the files, if there are any.
    fn input(&self) -> Result<Option<Input>> {
        let paths: Vec<_> = self.files.iter().chain(&self.filename).collect();
        if paths.is_empty() {
            return Ok(None);
        }
        let missing = self.files.iter().filter(|path| !path.exists());
        let mut names = missing.filter_map(|path| path.to_str()?.parse::<ClusterName>().ok());
        let input = Input::read(paths);
        Ok(Some(match names.find(|name| !name.name().contains('.')) {
            Some(name) => input.with_context(|| {
                format!("there is no file {name}; for the live cluster, write --cluster {name}")
            })?,
            None => input?,
        }))
    }

    async fn live(&self, kube: &Kube, cluster: &str, change: Option<Input>) -> Result<Checks> {
        let cluster = kube.id(cluster)?.cluster()?;
        let management = kube.connect().await?.client;
        let mut check = ClusterCheck::new(&management, cluster);
        if let Some(file) = &self.hub_kubeconfig {
            check = check.with_hub(&Connection::open(Some(file), None).await?.client);
        } else if self.imported {
            check = check.with_hub(&management);
        }
        if self.feature_gate {
            check = check.with_feature_gate();
        }
        if let Some(files) = change {
            check = check.with_change(files);
        }
        if self.nodes {
            check = check.with_nodes();
        }
        if self.sriov {
            check = check.with_sriov();
        }
        if let Some(file) = &self.hosted_kubeconfig {
            check = check.with_hosted_client(&Connection::open(Some(file), None).await?.client);
        }
        Ok(check.run().await?)
    }
}
