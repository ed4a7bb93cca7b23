//! Reads the Events of the actions that `hcp` has taken.

use k8s_openapi::api::core::v1::Event;
use kube::Client;
use kube::api::{Api, ListParams};

use crate::events::COMPONENT;
use crate::runtime::cluster::Cluster;
use crate::runtime::status::ActionStatus;

/// Returns the actions of all replicas, as long as Kubernetes keeps their Events.
pub(crate) async fn read(client: &Client, cluster: &Cluster) -> kube::Result<Vec<ActionStatus>> {
    let ours = ListParams::default()
        .fields(&format!("involvedObject.uid={},source={COMPONENT}", cluster.uid));
    let events = Api::<Event>::namespaced(client.clone(), &cluster.namespace).list(&ours).await?;
    let actions = events.into_iter().filter_map(|event| {
        Some(ActionStatus {
            time: event.last_timestamp?.0,
            reason: event.reason?,
            message: event.message?,
        })
    });
    Ok(actions.collect())
}
