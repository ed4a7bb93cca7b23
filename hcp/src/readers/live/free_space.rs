//! Asks the kubelets how full the volumes of etcd are.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use hcp_core::kube_error::is_forbidden;
use kube::Client;
use serde::Deserialize;
use tokio::time::timeout;

use crate::status::Seen;
use crate::status::observation::{VolumeSpace, Volumes};

const PARALLEL: usize = 8;
/// A dead node must not hold up the status.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
struct Summary {
    pods: Vec<PodStats>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PodStats {
    pod_ref: Reference,
    #[serde(default)]
    volume: Vec<VolumeStats>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct VolumeStats {
    pvc_ref: Option<Reference>,
    capacity_bytes: Option<u64>,
    available_bytes: Option<u64>,
}

#[derive(Deserialize)]
struct Reference {
    namespace: String,
    name: String,
}

/// Leaves out the volumes that a kubelet does not report. The status names these, and estimates them.
pub(crate) async fn read(client: &Client, nodes: BTreeSet<String>) -> Seen<Arc<Volumes>> {
    let ask = |node| timeout(TIMEOUT, summary(client, node));
    let mut answers = stream::iter(nodes).map(ask).buffer_unordered(PARALLEL);
    let mut found = Volumes::new();
    while let Some(answer) = answers.next().await {
        match answer {
            Ok(Ok(summary)) => found.extend(summary.pods.into_iter().filter_map(of_member)),
            Ok(Err(error)) if is_forbidden(&error) => {
                return Seen::Forbidden("get nodes/proxy".to_owned());
            }
            _ => {}
        }
    }
    Seen::Read(Arc::new(found))
}

async fn summary(client: &Client, node: String) -> kube::Result<Summary> {
    let request = http::Request::get(format!("/api/v1/nodes/{node}/proxy/stats/summary"));
    client.request(request.body(Vec::new()).map_err(kube::Error::HttpError)?).await
}

fn of_member(PodStats { pod_ref, volume }: PodStats) -> Option<((String, String), VolumeSpace)> {
    let is_data = |claim: &Reference| claim.name.starts_with("data-etcd-");
    let data = volume.iter().find(|volume| volume.pvc_ref.as_ref().is_some_and(is_data))?;
    let space = VolumeSpace { capacity: data.capacity_bytes?, free: data.available_bytes? };
    Some(((pod_ref.namespace, pod_ref.name), space))
}
