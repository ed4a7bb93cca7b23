//! `hcpctl skew`

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::core::Printable;
use hcp::core::version::{ClusterVersions, SkewVerdict};
use serde_json::json;

use crate::cluster::Kube;
use crate::exit::{Finding, Findings, Strictness};
use crate::output::Output;

#[derive(clap::Args)]
pub(crate) struct Skew {
    /// Also check that the API servers can be upgraded to this version next, such as 1.32
    #[arg(long, value_name = "VERSION")]
    to: Option<String>,
    /// Read the output of kubectl version, get nodes, get pods -o json or cluster-info dump from a file, a directory or -; can be repeated
    #[arg(long, short, value_name = "FILE")]
    filename: Vec<PathBuf>,
    #[command(flatten)]
    strictness: Strictness,
}

impl Skew {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let versions = if self.filename.is_empty() {
            let read = ClusterVersions::read(&kube.connect().await?.client).await;
            read.context("cannot read the versions of the cluster")?
        } else {
            ClusterVersions::from_files(&self.filename)?
        };
        let report = versions.check(self.to.as_deref());
        let status = versions.assess(self.to.as_deref());
        let verdict = status.verdict;
        let text = [
            line("API servers", &versions.api_servers),
            line("kubelets", &versions.kubelets),
            line("kube-proxy", &versions.kube_proxies),
            line("kube-scheduler", &versions.schedulers),
            line("kube-controller-manager", &versions.controller_managers),
            line("cloud-controller-manager", &versions.cloud_controller_managers),
            line("kubectl", &versions.kubectls),
            format!("{report}{verdict}"),
        ];
        let json = json!({
            "versions": versions,
            "report": report,
            "verdict": verdict,
            "minor_versions_behind": status.minor_versions_behind,
        });
        output.either(text.concat(), &json)?;
        let unknown = Finding::Unchecked.when(verdict == SkewVerdict::Unknown);
        Ok(self.strictness.findings(report.worst()).and(unknown))
    }
}

/// Lists each version once. Of an image, it shows the tag.
fn line(component: &str, versions: &BTreeMap<String, String>) -> String {
    let tags = versions.values().filter_map(|text| text.split('@').next()?.rsplit(':').next());
    let list = Vec::from_iter(tags.collect::<BTreeSet<_>>()).join(", ");
    format!("{component}: {}\n", Printable::new(if list.is_empty() { "none found" } else { &list }))
}
