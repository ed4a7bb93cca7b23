//! The page that shows at a glance what is wrong.

use std::cmp::Reverse;
use std::fmt;

use maud::{Markup, html};
use serde_json::Value;

use super::Gap;
use crate::html::{table, write_page};

/// The highest number of characters of a message.
const MESSAGE: usize = 600;

/// Parts of the types of conditions that should be `False`. All others should be `True`.
const SHOULD_BE_FALSE: &str = "Conflict Degraded Deleting Disabled Disrupt Fail Invalid Limited NonStructural \
    Paused Pending Pressure Progressing Recovery Remaining Resizing RollingOut Stalled Terminating \
    Unavailable Unhealthy Updating Dangling Deadlock Error Frequent Readonly Remediating ScalingDown ScalingUp \
    Implicitly Detected Deprecated";
/// Types of conditions that say nothing about the health.
const NEUTRAL: &str = "AutorepairEnabled AutoscalingEnabled DisruptionAllowed RetrievedUpdates \
    ClusterVersionRetrievedUpdates ClusterSizeTransitionRequired AutoNodeEnabled SCAAvailable \
    ClusterTransferAvailable ValidKubeVirtInfraNetworkMTU";
/// Types of conditions that stay `Unknown` if the cluster does not use a feature, or if its release does not report them. The last
/// one does if the cluster has an InPlace pool.
const OPTIONAL: &str = "AWSEndpointAvailable AWSEndpointServiceAvailable ConfigOperatorReconciliationSucceeded \
    ControlPlaneConnectionAvailable DataPlaneConnectionAvailable EtcdBackupSucceeded ExternalDNSReachable \
    HostedClusterRestoredFromBackup WorkerMachinesUpToDate";

/// A table of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Table {
    Conditions,
    Pods,
    Events,
}

/// A row of a table.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Finding {
    pub(super) table: Table,
    /// Less important rows come later.
    pub(super) is_minor: bool,
    pub(super) since: String,
    pub(super) object: String,
    pub(super) state: String,
    pub(super) message: String,
    /// The file with the details, relative to the page.
    pub(super) place: String,
}

/// Returns the problems of an object. Its secrets must have been removed.
pub(super) fn inspect(object: &Value, place: &str) -> Vec<Finding> {
    match object["kind"].as_str() {
        Some("Event") => event(object, place).into_iter().collect(),
        Some("Pod") => pod(object, place).into_iter().collect(),
        _ => stopped(object, place).into_iter().chain(conditions(object, place)).collect(),
    }
}

/// Returns a workload that a runbook has stopped. It has no pods, and its conditions look good.
fn stopped(workload: &Value, place: &str) -> Option<Finding> {
    let before = workload["metadata"]["annotations"]["hcp/stopped-replicas"].as_str()?;
    (workload["spec"]["replicas"] == 0).then(|| Finding {
        table: Table::Conditions,
        is_minor: false,
        since: String::new(),
        object: name(workload, &workload["metadata"]),
        state: "stopped by a restore or a move".to_owned(),
        message: format!(
            "scaled from {before} replicas to 0 for a restore or a move of the cluster; if the \
             restore or move was interrupted, run the same command again to resume"
        ),
        place: place.to_owned(),
    })
}

fn conditions(object: &Value, place: &str) -> Vec<Finding> {
    let version = text(object, "/apiVersion");
    let finding = |condition: &Value| {
        let [kind, status] = ["/type", "/status"].map(|field| text(condition, field));
        // `Progressing` of a Deployment is `True` when it has finished.
        let should_be_false = SHOULD_BE_FALSE.split(' ').any(|part| kind.contains(part))
            && !(version.starts_with("apps/") && kind == "Progressing");
        let expected = if should_be_false { "False" } else { "True" };
        let is_neutral = NEUTRAL.split(' ').any(|neutral| kind == neutral)
            || (kind.ends_with("KMSConfig") || OPTIONAL.split(' ').any(|optional| kind == optional))
                && status == "Unknown"
            // Cluster API never judges the machines of an InPlace pool, because they have no MachineDeployment.
            || kind == "MachinesUpToDate" && text(condition, "/reason") == "UpToDateUnknown"
            // A pool without nodes has no healthy ones.
            || kind.starts_with("All") && text(condition, "/reason") == "AsExpected";
        // An update or a repair that has failed is not under way either.
        let reason = text(condition, "/reason");
        let has_failed = reason.ends_with("Failed") || reason == "Blocked";
        (has_failed && should_be_false || status != expected && !is_neutral).then(|| Finding {
            table: Table::Conditions,
            is_minor: !version.contains("hypershift.openshift.io"),
            since: text(condition, "/lastTransitionTime").to_owned(),
            object: name(object, &object["metadata"]),
            state: [&*format!("{kind} is {status}"), reason].join(": "),
            message: text(condition, "/message").to_owned(),
            place: place.to_owned(),
        })
    };
    let conditions = object.pointer("/status/conditions").and_then(Value::as_array);
    conditions.into_iter().flatten().filter_map(finding).collect()
}

/// Returns a pod that is not ready, or has been restarted.
fn pod(pod: &Value, place: &str) -> Option<Finding> {
    let containers: Vec<_> = container_statuses(pod).collect();
    let restarts: u64 = containers.iter().filter_map(|it| it["restartCount"].as_u64()).sum();
    let conditions = pod.pointer("/status/conditions").and_then(Value::as_array);
    let of = |kind| conditions.into_iter().flatten().find(|condition| condition["type"] == kind);
    let ready = of("Ready");
    let is_ready = ready.is_some_and(|ready| ready["status"] == "True");
    let phase = text(pod, "/status/phase");
    if phase == "Succeeded" || (is_ready && restarts == 0) {
        return None;
    }
    let states = ["/state/waiting", "/state/terminated", "/lastState/terminated"];
    let states = states.iter().flat_map(|state| containers.iter().map(|it| it.pointer(state)));
    let failed: Vec<_> = states.flatten().filter(|state| state["exitCode"] != 0).collect();
    let find = |field| failed.iter().map(|state| text(state, field)).find(|text| !text.is_empty());
    let ready = ready.or_else(|| of("PodScheduled")).unwrap_or(&Value::Null);
    let readiness = if is_ready { "ready" } else { "not ready" };
    Some(Finding {
        table: Table::Pods,
        is_minor: is_ready,
        since: find("/finishedAt").unwrap_or_else(|| text(ready, "/lastTransitionTime")).to_owned(),
        object: name(pod, &pod["metadata"]),
        state: format!("{readiness}, restarts: {restarts}, {}", find("/reason").unwrap_or(phase)),
        message: find("/message").unwrap_or_else(|| text(ready, "/message")).to_owned(),
        place: place.to_owned(),
    })
}

fn event(event: &Value, place: &str) -> Option<Finding> {
    if event["type"] != "Warning" {
        return None;
    }
    let times = ["/series/lastObservedTime", "/lastTimestamp", "/eventTime"];
    let since = times.iter().map(|time| text(event, time)).find(|time| !time.is_empty());
    let count = event["count"].as_u64().or_else(|| event["series"]["count"].as_u64()).unwrap_or(1);
    Some(Finding {
        table: Table::Events,
        is_minor: false,
        since: since.unwrap_or_default().to_owned(),
        object: name(&event["involvedObject"], &event["involvedObject"]),
        state: format!("{} ×{count}", text(event, "/reason")),
        message: text(event, "/message").to_owned(),
        place: place.to_owned(),
    })
}

/// Returns the status of each container of a pod, whatever its type.
pub(super) fn container_statuses(pod: &Value) -> impl Iterator<Item = &Value> {
    ["initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"]
        .into_iter()
        .filter_map(|field| pod["status"][field].as_array())
        .flatten()
}

/// Returns a text of an object, or an empty one.
pub(super) fn text<'a>(object: &'a Value, field: &str) -> &'a str {
    object.pointer(field).and_then(Value::as_str).unwrap_or_default()
}

/// Returns `Kind namespace/name`.
fn name(object: &Value, reference: &Value) -> String {
    let names = ["/namespace", "/name"].map(|field| text(reference, field));
    format!("{} {}", text(object, "/kind"), names.join("/").trim_start_matches('/'))
}

/// The status of the cluster, from the files of its dump.
#[derive(Debug)]
pub(super) struct Verdict {
    pub(super) problems: usize,
    pub(super) text: String,
}

/// The page. Its text form is HTML that needs no other file and no script.
#[derive(Debug)]
pub(super) struct Page<'a> {
    pub(super) title: &'a str,
    /// The summary below the title.
    pub(super) summary: &'a str,
    /// Without it, the page lists the conditions that look bad by their names.
    pub(super) verdict: Option<&'a Verdict>,
    pub(super) findings: &'a [Finding],
    pub(super) gaps: &'a [Gap],
}

impl Page<'_> {
    fn findings_table(&self, which: Table, title: &str) -> Markup {
        let mut rows: Vec<_> = self.findings.iter().filter(|row| row.table == which).collect();
        rows.sort_by_key(|row| (row.is_minor, Reverse(&row.since), &row.object));
        table(title, &["Object", "State", "Time", "Message"], &rows, |row| {
            html! {
                td; a href=(row.place) { (row.object) }
                td; (row.state)
                td; (row.since)
                td; (row.message.chars().take(MESSAGE).collect::<String>())
            }
        })
    }
}

impl fmt::Display for Page<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = html! {
            p { (self.summary) " " a href="." { "All files" } } "\n"
            @if let Some(Verdict { problems, text }) = self.verdict {
                h2 { "Problems: " (problems) } "\n"
                pre style="white-space: pre-wrap" { (text) } "\n"
            } @else {
                (self.findings_table(Table::Conditions, "Conditions that are not as they should be"))
            }
            (self.findings_table(Table::Pods, "Pods that are not ready or were restarted"))
            (self.findings_table(Table::Events, "Warning events"))
            (table("Not collected", &["What", "Why"], self.gaps, |gap| html! {
                td; (gap.what)
                td; (gap.why)
            }))
        };
        write_page(f, self.title, &body)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn with_conditions(version: &str, conditions: &[(&str, &str)]) -> Value {
        let conditions =
            conditions.iter().map(|(kind, status)| json!({ "type": kind, "status": status }));
        json!({
            "apiVersion": version, "kind": "A", "metadata": { "name": "a" },
            "status": { "conditions": conditions.collect::<Vec<_>>() },
        })
    }

    fn states(object: &Value) -> Vec<String> {
        inspect(object, "")
            .into_iter()
            .map(|finding| finding.state.trim_end_matches(": ").to_owned())
            .collect()
    }

    #[test]
    fn only_conditions_that_are_not_as_they_should_be_are_findings() {
        let good = [
            ("Available", "True"),
            ("Degraded", "False"),
            ("Progressing", "False"),
            ("UpdatingVersion", "False"),
            ("MemoryPressure", "False"),
            ("ValidAWSKMSConfig", "Unknown"),
            ("AutoscalingEnabled", "False"),
        ];
        assert_eq!(states(&with_conditions("hypershift.openshift.io/v1beta1", &good)), [""; 0]);
        let bad = [
            ("EtcdAvailable", "False"),
            ("ReconciliationActive", "Unknown"),
            ("ClusterVersionFailing", "True"),
            ("ValidAWSKMSConfig", "False"),
        ];
        let found = [
            "EtcdAvailable is False",
            "ReconciliationActive is Unknown",
            "ClusterVersionFailing is True",
            "ValidAWSKMSConfig is False",
        ];
        assert_eq!(states(&with_conditions("hypershift.openshift.io/v1beta1", &bad)), found);
        let mut failed =
            with_conditions("hypershift.openshift.io/v1beta1", &[("UpdatingVersion", "False")]);
        failed["status"]["conditions"][0]["reason"] = "InplaceUpgradeFailed".into();
        assert_eq!(states(&failed), ["UpdatingVersion is False: InplaceUpgradeFailed"]);
        let deployment = [("Progressing", "True"), ("ReplicaFailure", "True")];
        assert_eq!(states(&with_conditions("apps/v1", &deployment)), ["ReplicaFailure is True"]);
    }

    #[test]
    fn the_machine_set_of_a_healthy_in_place_pool_is_no_problem() {
        let mut set =
            with_conditions("cluster.x-k8s.io/v1beta2", &[("MachinesUpToDate", "Unknown")]);
        for (reason, problems) in [("UpToDateUnknown", 0), ("InternalError", 1)] {
            set["status"]["conditions"][0]["reason"] = reason.into();
            assert_eq!(states(&set).len(), problems, "{reason}");
        }
    }

    #[test]
    fn a_pod_says_why_it_is_not_ready() {
        let mut pod = json!({
            "kind": "Pod",
            "status": {
                "phase": "Pending",
                "initContainerStatuses": [{ "state": { "terminated": { "exitCode": 0, "reason": "Completed" } } }],
                "containerStatuses": [{ "restartCount": 3, "state": { "waiting": { "reason": "ImagePullBackOff" } } }],
            },
        });
        assert_eq!(states(&pod), ["not ready, restarts: 3, ImagePullBackOff"]);
        pod["status"]["phase"] = "Succeeded".into();
        assert_eq!(states(&pod), [""; 0]);
    }

    #[test]
    fn no_value_can_add_to_the_page() {
        let evil = "<script>alert('1')</script>\"&";
        let object = json!({
            "kind": "Event", "type": "Warning", "reason": evil, "message": evil, "lastTimestamp": evil,
            "involvedObject": { "kind": evil, "name": evil, "namespace": evil },
        });
        let gap = Gap { what: evil.to_owned(), why: evil.to_owned() };
        let page = Page {
            title: evil,
            summary: evil,
            verdict: None,
            findings: &inspect(&object, evil),
            gaps: &[gap],
        };
        let page = page.to_string();
        assert!(!page.contains("<script") && !page.contains("'1'"), "{page}");
        assert_eq!(
            page.matches("&lt;script&gt;alert(&#39;1&#39;)&lt;/script&gt;&quot;&amp;").count(),
            12
        );
        assert!(page.contains("Warning events: 1") && page.contains("Not collected: 1"), "{page}");
    }

    #[test]
    fn the_newest_events_come_first() {
        let event = |time| json!({ "kind": "Event", "type": "Warning", "lastTimestamp": time });
        let times = ["2026-02-01T10:00:00Z", "2026-02-01T12:00:00Z", "2026-02-01T11:00:00Z"];
        let findings: Vec<_> = times.iter().flat_map(|time| inspect(&event(time), "")).collect();
        let page = Page { title: "", summary: "", verdict: None, findings: &findings, gaps: &[] }
            .to_string();
        let places = ["T12", "T11", "T10"].map(|time| page.find(time));
        assert!(places.is_sorted() && places[0].is_some(), "{page}");
    }

    #[test]
    fn of_the_recorded_objects_only_the_broken_ones_have_problems() {
        for (name, object) in crate::recorded::recorded() {
            let found = states(&object);
            assert_eq!(found.is_empty(), name.starts_with("healthy"), "{name}: {found:?}");
        }
        let failing = [("AWSEndpointAvailable", "False"), ("EtcdAvailable", "Unknown")];
        assert_eq!(states(&with_conditions("hypershift.openshift.io/v1beta1", &failing)).len(), 2);
    }

    #[test]
    fn an_api_server_that_a_runbook_has_left_stopped_is_a_problem() {
        let mut stored: Value = serde_json::from_str(include_str!(
            "../../../hcp-runbooks/tests/data/released/objects.json"
        ))
        .unwrap();
        let server = &mut stored["stopped server"];
        assert_eq!(states(server), ["stopped by a restore or a move"]);
        server["spec"]["replicas"] = 3.into();
        assert!(states(server).is_empty());
    }
}
