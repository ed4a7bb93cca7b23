//! Adds the diagnosis of etcd to a dump, and judges its files as `hcpctl status -f` does.

use std::path::Path;
use std::time::Duration;

use futures_util::FutureExt as _;
use hcp_core::ClusterName;
use serde_json::Value;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::collect::Source;
use super::index::Verdict;
use super::redact::LogRedactor;
use crate::causes::causes;
use crate::readers::files::DumpFiles;
use crate::readers::files::etcd;

/// The time for the probe, besides that of the collection.
const PROBE: Duration = Duration::from_secs(60);

/// Returns `None` if the files cannot be read, or have no `HostedCluster`.
pub(super) async fn judge(
    source: &Source,
    cluster: &ClusterName,
    directory: &Path,
) -> Option<Verdict> {
    let sets = format!("namespaces/{}/apps/statefulsets.yaml", cluster.control_plane_namespace());
    if directory.join(sets).exists()
        && let Err(why) = save_etcd(source, cluster).await
    {
        source.output.add_gap(etcd::FILE, &why);
    }
    let own = directory.join("namespaces").join(cluster.namespace());
    // The collection has named this gap already.
    if !own.join("hypershift.openshift.io/hostedclusters.yaml").exists() {
        return None;
    }
    let directory = directory.to_owned();
    // The status is read on other machines, so its paths are relative to the dump.
    let open = move || DumpFiles::open(std::slice::from_ref(&directory), None, &directory);
    let read = spawn_blocking(move || open().map_err(|error| error.source)).await;
    let files = read.unwrap_or_else(|panic| Err(panic.into()));
    let fleet =
        files.map_err(|error| source.output.add_gap("status.txt", &causes(&error))).ok()?.judge();
    let status = fleet.clusters.first()?;
    let others = fleet.problems.iter().map(ToString::to_string);
    let text = [status.to_string()].into_iter().chain(others).collect::<Vec<_>>().join("\n");
    if let Err(error) = source.output.append("status.txt", "", text.as_bytes()) {
        source.output.add_gap("status.txt", &error.to_string());
    }
    Some(Verdict {
        problems: status.problems.len() + status.accepted.len() + fleet.problems.len(),
        text,
    })
}

async fn save_etcd(source: &Source, cluster: &ClusterName) -> Result<(), String> {
    let probed = timeout(PROBE, etcd::probe(&source.client, cluster).boxed()).await;
    let mut saved =
        probed.map_err(|_| "etcd did not answer in time")?.map_err(|error| causes(&*error))?;
    redact_messages(&mut saved, source);
    let written = source.output.append(etcd::FILE, "", format!("{saved:#}\n").as_bytes());
    written.map_err(|error| error.to_string())
}

/// Only sentences can quote a secret. Names, ids and times must stay readable.
fn redact_messages(value: &mut Value, source: &Source) {
    match value {
        Value::String(text) if text.contains(' ') => {
            *text = source.known.redact_line(&mut LogRedactor::default(), std::mem::take(text));
        }
        Value::Array(items) => items.iter_mut().for_each(|item| redact_messages(item, source)),
        Value::Object(all) => all.values_mut().for_each(|item| redact_messages(item, source)),
        _ => {}
    }
}
