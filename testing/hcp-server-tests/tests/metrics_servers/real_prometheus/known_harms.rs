//! One job for each kind of harm that `breaks` has once called safe. Chance alone seldom isolates these kinds.

use std::net::SocketAddr;

use serde_json::json;

use super::generated_job::{GeneratedJob, remote_write};

pub(super) fn jobs(address: SocketAddr, receiver: &str) -> [GeneratedJob; 6] {
    let job = |name, metric| without_rules(name, metric, address);
    let drop = |label, regex| json!({ "action": "drop", "source_labels": [label], "regex": regex });
    let remove = |label| json!({ "action": "labeldrop", "regex": label });

    let mut unsent = job("unsent", "up");
    unsent.remote_write = Some(remote_write("unsent", receiver, &drop("__name__", "up")));

    let mut failed = job("failed", "app_load");
    failed.with_rules["metric_relabel_configs"] = json!([{
        "source_labels": ["__name__"], "regex": "go_(.*)",
        "target_label": "__name__", "replacement": "$1_old",
    }]);

    let mut merged_hosts = job("hosts", "app_load");
    merged_hosts.with_rules["metric_relabel_configs"] = json!([remove("instance")]);

    let mut honoring = job("honoring", "app_restarts_total");
    honoring.plain["honor_labels"] = true.into();
    honoring.with_rules["honor_labels"] = true.into();
    honoring.with_rules["metric_relabel_configs"] = json!([drop("namespace", "system")]);

    let mut lost_target = job("lost", "app_load");
    lost_target.with_rules["relabel_configs"] = json!([drop("instance", "b")]);

    let mut merged_jobs = job("jobs", "up");
    merged_jobs.neighbour.insert(merged_jobs.plain.clone())["job_name"] = "neighbour".into();
    merged_jobs.remote_write = Some(remote_write("jobs", receiver, &remove("job")));

    [unsent, failed, merged_hosts, honoring, lost_target, merged_jobs]
}

fn without_rules(name: &str, metric: &str, address: SocketAddr) -> GeneratedJob {
    let groups = ["a", "b"].map(|host| {
        let labels = json!({ "instance": host, "namespace": "monitoring", "case": name });
        json!({ "targets": [address], "labels": labels })
    });
    let plain = json!({ "job_name": name, "static_configs": groups, "metric_relabel_configs": [] });
    let queries = vec![format!("sum({metric}{{case='{name}'}})")];
    GeneratedJob { queries, ..GeneratedJob::plain(name.to_owned(), plain) }
}
