//! Finds the Event that explains a wait.

use hcp_core::internal::denial::one_line;
use hcp_core::jiff::Timestamp;
use hcp_core::list_in_pages;
use k8s_openapi::api::core::v1::{Event, Pod};
use kube::api::{ListParams, ObjectMeta};

use super::connection::Connections;
use crate::runbooks::data::reason::Wait;

/// Returns a line with the newest Warning about the awaited workload, its pods or its claims.
pub(crate) async fn explain(
    connections: &Connections,
    wait: &Wait,
    since: Timestamp,
) -> Option<String> {
    let (side, workload) = wait.workload()?;
    let events = connections.to(side, "").typed::<Event>();
    let warnings = ListParams::default().fields("type=Warning");
    let pods = connections.to(side, "").typed::<Pod>().list_metadata(&ListParams::default()).await;
    let pods: Vec<_> = pods.into_iter().flatten().map(|pod| pod.metadata).collect();
    let found = list_in_pages(&events, &warnings, |event| {
        line_of(&event, workload)
            .filter(|(time, _)| *time >= since && !is_of_replaced_pod(&event, &pods))
    });
    match found.await {
        Ok(lines) => lines.into_iter().max().map(|(_, line)| line),
        Err(_) => Some("  the Events cannot be listed, so no Warning events are shown".to_owned()),
    }
}

fn line_of(event: &Event, workload: &str) -> Option<(Timestamp, String)> {
    let (kind, name) = (event.involved_object.kind.as_ref()?, event.involved_object.name.as_ref()?);
    name.trim_start_matches("data-").strip_prefix(workload)?;
    let repeated = event.series.as_ref().and_then(|series| series.last_observed_time.as_ref());
    let time = repeated.or(event.event_time.as_ref()).map(|time| time.0);
    let time = time.max(event.last_timestamp.as_ref().map(|time| time.0))?;
    let text = format!("{kind} {name}: {}: {}", event.reason.as_ref()?, event.message.as_ref()?);
    Some((time, format!("  newest Warning event: {}", one_line(&text))))
}

/// A new pod of a StatefulSet has the name of the old pod, whose crashes explain nothing.
fn is_of_replaced_pod(event: &Event, pods: &[ObjectMeta]) -> bool {
    let object = &event.involved_object;
    object.uid.is_some() && pods.iter().any(|pod| pod.name == object.name && pod.uid != object.uid)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    #[test]
    fn the_crashes_of_a_replaced_pod_are_not_quoted() {
        let pods = [from_value(json!({ "name": "etcd-2", "uid": "new" })).unwrap()];
        for (name, uid, is_stale) in
            [("etcd-2", "old", true), ("etcd-2", "new", false), ("etcd", "set", false)]
        {
            let event = from_value(
                json!({ "metadata": {}, "involvedObject": { "name": name, "uid": uid } }),
            );
            assert_eq!(super::is_of_replaced_pod(&event.unwrap(), &pods), is_stale, "{name} {uid}");
        }
    }
}
