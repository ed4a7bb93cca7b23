//! `hcpctl skew`

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::core::input::Input;
use hcp::core::version::{ClusterVersions, SkewRule};
use hcp::core::{Printable, Severity};
use serde_json::json;

use crate::cluster::Kube;
use crate::exit::{Exit, Strictness};
use crate::output::Output;

#[derive(clap::Args)]
pub(crate) struct Skew {
    /// Also check that the API servers may get this version next, such as 1.32
    #[arg(long, value_name = "VERSION")]
    to: Option<String>,
    /// Read Nodes, the Pods of kube-system and `kubectl version -o json` from a file, a directory or -; can be repeated
    #[arg(long, short, value_name = "FILE")]
    filename: Vec<PathBuf>,
    #[command(flatten)]
    strictness: Strictness,
}

impl Skew {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let mut versions = ClusterVersions::default();
        if self.filename.is_empty() {
            let read = ClusterVersions::read(&kube.connect().await?.client).await;
            versions = read.context("cannot read the versions of the cluster")?;
        } else {
            for document in Input::read(&self.filename)?.documents() {
                let document = document?;
                if document.get("serverVersion").is_some() {
                    versions.add(&document.to_json_lossy());
                    continue;
                }
                for object in document.objects() {
                    versions.add(&object?.to_json_lossy());
                }
            }
        }
        let report = versions.check(self.to.as_deref());
        let verdict = if report.is_allowed() { "allowed" } else { "refused" };
        let text = [
            line("API servers", &versions.api_servers),
            line("kubelets", &versions.kubelets),
            line("kube-proxy", &versions.kube_proxies),
            format!("{report}{verdict}"),
        ];
        output.either(text.concat(), &json!({ "versions": versions, "report": report }))?;
        let is_unchecked = report.findings.iter().any(|finding| {
            finding.severity == Severity::Refusal
                && matches!(
                    finding.rule,
                    SkewRule::ComponentMissing { .. } | SkewRule::VersionUnknown { .. }
                )
        });
        Ok(if is_unchecked { Exit::Failed } else { self.strictness.judge(report.worst()) })
    }
}

/// Lists each version once. Of an image, it shows the tag.
fn line(component: &str, versions: &BTreeMap<String, String>) -> String {
    let tags = versions.values().filter_map(|text| text.split('@').next()?.rsplit(':').next());
    let list = Vec::from_iter(tags.collect::<BTreeSet<_>>()).join(", ");
    format!("{component}: {}\n", Printable::new(if list.is_empty() { "none found" } else { &list }))
}
