//! Judges one moment in the life of a healthy cluster: a `List` with the fields `time` and `stage`.

use hcp::core::jiff::{SignedDuration, Timestamp};
use hcp::runtime::{DumpFiles, FleetObservation, Part, Severity};
use serde_json::{Value, json};

/// Returns the wrong verdicts about the files of a moment, in each form in which people save them.
pub(crate) fn wrong_verdicts_from_files(moment: &Value) -> Vec<String> {
    let time = moment["time"].as_str().unwrap().parse().unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut wrong = Vec::new();
    for (has_all_kinds, has_edits) in [(true, true), (true, false), (false, true), (false, false)] {
        let mut items = moment["items"].as_array().unwrap().clone();
        items.retain(|item| has_all_kinds || item["metadata"]["namespace"] == "clusters");
        for item in items.iter_mut().filter(|_| !has_edits) {
            item["metadata"].as_object_mut().unwrap().remove("managedFields");
        }
        std::fs::write(&file, json!({ "kind": "List", "items": items }).to_string()).unwrap();
        let seen = DumpFiles::read_at(&file, time).unwrap().observation;
        wrong.extend(wrong_verdict(&seen, time, has_edits).map(|verdict| {
            format!(
                "{}, all kinds: {has_all_kinds}, managedFields: {has_edits}: {verdict}",
                moment["stage"]
            )
        }));
    }
    wrong
}

/// A moment must raise no alarm. If its work is unfinished, it must raise one a day later.
pub(crate) fn wrong_verdict(
    seen: &FleetObservation,
    time: Timestamp,
    has_edits: bool,
) -> Option<String> {
    let status = seen.judge(time);
    if status.severity() >= Severity::Warning {
        return Some(format!("an alarm at {time}: {status:#}"));
    }
    // `hcpctl pool status` prints this diagnosis, and fails for a stuck pool.
    let pools = status.clusters.iter().flat_map(|cluster| &cluster.node_pools);
    if let Some(stuck) = pools.filter_map(|pool| pool.diagnosis.as_ref()).find(|it| it.is_stuck()) {
        return Some(format!("a stuck pool at {time}: {stuck}"));
    }
    let prod = seen.clusters.first()?;
    let mut objects = prod.pools.iter().map(|pool| json!(**pool)).chain([json!(*prod.cluster)]);
    let later = prod.judge(time + SignedDuration::from_hours(24));
    // Until an operator reacts to an edit, only `managedFields` has its time.
    let lacks_time = !has_edits && later.not_checked.iter().any(|gap| gap.part == Part::Deadlines);
    let least = if lacks_time { Severity::Unknown } else { Severity::Warning };
    (objects.any(|object| is_unfinished(&object)) && later.severity < least)
        .then(|| format!("no alarm a day after {time}: {later:#}"))
}

/// Judges a `HostedCluster` or a `NodePool`, and shares no code with the status.
pub(crate) fn is_unfinished(object: &Value) -> bool {
    let status = &object["status"];
    let conditions = status["conditions"].as_array().into_iter().flatten();
    let condition =
        |kind: &str| conditions.clone().find(|it| it["type"] == kind).unwrap_or(&Value::Null);
    let is = |kind: &str| condition(kind)["status"] == "True";
    let is_done = if object["kind"] == "NodePool" {
        let ready = status["replicas"].as_i64().unwrap_or(0);
        let is_empty = condition("AllMachinesReady")["reason"] == "AsExpected" && ready == 0;
        object["spec"]["replicas"] == ready
            && (is_empty || is("AllMachinesReady") && is("AllNodesHealthy"))
            && !["UpdatingConfig", "UpdatingVersion", "UpdatingPlatformMachineTemplate"]
                .into_iter()
                .any(is)
    } else {
        let is_complete = |part: &str| status[part]["history"][0]["state"] == "Completed";
        is("Available")
            && !is("Degraded")
            && is_complete("version")
            && is_complete("controlPlaneVersion")
            && status["version"]["history"][0]["image"] == object["spec"]["release"]["image"]
    };
    !is_done
        || object["metadata"]["deletionTimestamp"].is_string()
        || condition("ValidReleaseImage")["observedGeneration"] != object["metadata"]["generation"]
}
