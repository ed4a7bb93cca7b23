//! Reads the zones and faults of the management cluster's nodes.

use std::sync::Arc;

use kube::Client;
use kube::api::ListParams;

use super::objects::{each, resource};
use crate::incidents::placement::Nodes;
use crate::status::Seen;

pub(crate) async fn read(client: &Client) -> Seen<Arc<Nodes>> {
    let (mut nodes, all) = (Nodes::default(), ListParams::default());
    match each(client, None, &resource("v1", "Node"), &all, &mut |node| nodes.add(node)).await {
        Ok(()) => Seen::Read(Arc::new(nodes)),
        Err(error) => Seen::of_error(&error),
    }
}
