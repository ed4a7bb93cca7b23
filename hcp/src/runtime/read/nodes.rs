//! Reads the zones of the management cluster's nodes.

use std::sync::Arc;

use k8s_openapi::api::core::v1::Node;
use kube::Client;
use kube::api::{Api, ListParams, ObjectMeta, PartialObjectMeta};

use crate::incidents::placement::Nodes;
use crate::runtime::status::Seen;

pub(crate) async fn read(client: &Client) -> Seen<Arc<Nodes>> {
    let keep = |PartialObjectMeta::<Node> { metadata, .. }| {
        Some(ObjectMeta { name: metadata.name, labels: metadata.labels, ..ObjectMeta::default() })
    };
    match hcp_core::list_in_pages(&Api::all(client.clone()), &ListParams::default(), keep).await {
        Ok(nodes) => Seen::Read(Arc::new(nodes.into_iter().collect())),
        Err(error) => Seen::of_error(&error),
    }
}
