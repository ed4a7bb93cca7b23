//! Reads the Routes, components and Events that may explain the problems of one cluster.

use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;
use kube::api::ListParams;
use serde_json::Value;

use super::objects::{each, resource, values};
use crate::readers::Error;
use crate::status::related::{PARTS, RelatedObjects};

pub(super) async fn read(
    management: &Client,
    hosted: Option<&Client>,
    plane: &str,
) -> Result<RelatedObjects, Error> {
    let mut found = RelatedObjects::default();
    for (api_version, kind) in PARTS {
        let all = ListParams::default();
        match values(management, Some(plane), &resource(api_version, kind), &all).await {
            Ok(parts) => parts.iter().for_each(|part| found.add_part(part)),
            // Only OpenShift has Routes, and only newer operators have components.
            Err(kube::Error::Api(status)) if status.code == 404 => {}
            Err(error) => return Err(error.into()),
        }
    }
    let events = resource("v1", "Event");
    let warnings = ListParams::default().fields("type=Warning");
    let mut add = |event: &Value| found.add_event(event, SystemClock.now());
    each(management, Some(plane), &events, &warnings, &mut add).await?;
    if let Some(hosted) = hosted {
        let of_nodes = ListParams::default().fields("type=Warning,involvedObject.kind=Node");
        each(hosted, Some("default"), &events, &of_nodes, &mut add).await?;
    }
    Ok(found)
}
