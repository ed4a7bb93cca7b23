//! Finds the Event that explains a wait.

use hcp_core::jiff::Timestamp;
use hcp_core::list_in_pages;
use k8s_openapi::api::core::v1::Event;
use kube::api::ListParams;

use super::connection::Connections;
use crate::runbooks::reason::Wait;
use crate::runbooks::view::admission::one_line;

/// Returns a line with the newest Warning about the awaited workload, its pods or its claims.
pub(crate) async fn explain(
    connections: &Connections,
    wait: &Wait,
    since: Timestamp,
) -> Option<String> {
    let (side, workload) = wait.workload()?;
    let events = connections.to(side, "").typed::<Event>();
    let warnings = ListParams::default().fields("type=Warning");
    let found = list_in_pages(&events, &warnings, |event| {
        line_of(&event, workload).filter(|(time, _)| *time >= since)
    });
    match found.await {
        Ok(lines) => lines.into_iter().max().map(|(_, line)| line),
        Err(_) => Some("  the Events cannot be listed, so no Warning is shown".to_owned()),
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
