//! The table on which `Protector`, the status of hosted clusters and `hcpctl etcd status` must agree.

use serde_json::{Value, json};

/// Returns a diagnosis, the newest backup or `null`, and the id of the problem or an empty text.
pub(super) fn rows() -> Vec<(Value, Value, &'static str)> {
    let mut healthy: Value = include_str!("released/diagnosis-warnings.json").parse().unwrap();
    healthy["warnings"] = json!([]);
    let marked = include_str!("released/store-lost/main/20270102T144855.110Z.json");
    let alarm = |kind: Value| json!({ "/cluster": "degraded", "/alarms": [{ "member_id": "1", "kind": kind }] });
    let leaderless = json!({
        "/cluster": "unknown",
        "/membership/proved": false,
        "/members/0/evidence": [{ "rule": "follows-no-leader" }],
    });
    let rows = [
        (json!({}), false, ""),
        (json!({ "/cluster": "degraded" }), false, "etcd-degraded"),
        (json!({ "/cluster": "at-risk" }), false, "etcd-degraded"),
        (json!({ "/cluster": "quorum-lost" }), false, "etcd-down"),
        (json!({ "/cluster": "history-lost" }), false, "etcd-down"),
        (json!({ "/cluster": "split" }), false, "etcd-down"),
        (json!({ "/cluster": "unknown" }), false, "etcd-unknown"),
        (leaderless, false, "etcd-down"),
        (alarm(json!("no-space")), false, "etcd-down"),
        (alarm(json!({ "other": 7 })), false, "etcd-degraded"),
        (json!({}), true, "etcd-down"),
        // A restore has raised the revision, and has no backup yet.
        (json!({ "/position/position/revision": 3_600_000_000_000_u64 }), true, ""),
    ];
    let rows = rows.map(|(changes, has_loss, expected)| {
        let mut diagnosis = healthy.clone();
        for (place, value) in changes.as_object().unwrap() {
            diagnosis.pointer_mut(place).unwrap().clone_from(value);
        }
        (diagnosis, if has_loss { marked.parse().unwrap() } else { Value::Null }, expected)
    });
    rows.into()
}
