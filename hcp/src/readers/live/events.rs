//! Reads the Events of the actions that `hcp` has taken, and those that explain pods.

use std::collections::BTreeSet;
use std::sync::Arc;

use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Event;
use kube::Client;
use kube::api::{Api, ListParams};

use super::objects::{each, resource};
use crate::events::COMPONENT;
use crate::incidents::evidence::Warnings;
use crate::incidents::words::text;
use crate::readers::Error;
use crate::status::cluster::Cluster;
use crate::status::retries::Retry;
use crate::status::{ActionStatus, Seen};

/// The highest number of namespaces that are listed one by one. A list of all is expensive.
const NAMESPACES: usize = 10;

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

/// Returns the lasting failures that Events with these reasons report.
pub(super) async fn retries(
    client: &Client,
    namespace: Option<&str>,
    reasons: &[&str],
) -> Result<Vec<Retry>, Error> {
    let mut found = Vec::new();
    let mut add = |event: &serde_json::Value| found.extend(Retry::of(event, SystemClock.now()));
    for reason in reasons {
        let which = ListParams::default().fields(&format!("reason={reason}"));
        each(client, namespace, &resource("v1", "Event"), &which, &mut add).await?;
    }
    Ok(found)
}

/// Returns the Warning events of these namespaces.
pub(crate) async fn warnings(
    client: &Client,
    namespaces: &BTreeSet<String>,
) -> Seen<Arc<Warnings>> {
    let mut places: Vec<_> = namespaces.iter().map(|name| Some(name.as_str())).collect();
    if places.len() > NAMESPACES {
        places = vec![None];
    }
    let (mut found, which) = (Warnings::default(), ListParams::default().fields("type=Warning"));
    let mut add = |event: &serde_json::Value| {
        if namespaces.contains(text(&event["metadata"]["namespace"])) {
            found.add(event);
        }
    };
    for place in places {
        if let Err(error) = each(client, place, &resource("v1", "Event"), &which, &mut add).await {
            return Seen::of_error(&error);
        }
    }
    Seen::Read(Arc::new(found))
}
