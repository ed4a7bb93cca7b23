//! No alarm without an action, and no `ok` that a user would dispute.

use super::*;
use crate::incidents::nodes::HostedNodes;
use crate::incidents::traffic::Traffic;
use crate::runtime::Config;

#[test]
fn advice_and_a_short_degradation_raise_no_alarm() {
    for (kind, status, minutes, expected) in [
        ("ValidKubeVirtInfraNetworkMTU", "False", 600, (Severity::Ok, 1)),
        ("HostedClusterConfigurationDeprecated", "False", 600, (Severity::Ok, 0)),
        ("Degraded", "True", 1, (Severity::Ok, 0)),
        ("Degraded", "True", 600, (Severity::Warning, 0)),
    ] {
        let seen = observed(|prod| {
            set_condition(prod, kind, status, "the cause");
            let all = prod["status"]["conditions"].as_array_mut().unwrap();
            all.last_mut().unwrap()["lastTransitionTime"] = json!(minutes_ago(minutes));
        });
        let found = seen.judge(now());
        assert_eq!((found.severity, found.notices.len()), expected, "{found}");
        assert!(!found.to_string().contains("stuck"), "{found}");
    }
}

#[test]
fn a_pool_without_any_of_its_nodes_is_never_ok() {
    for (edited, expected) in [(1, Severity::Unknown), (60, Severity::Critical)] {
        let mut pool = (*pool_with("AutorepairEnabled", "", edited)).clone();
        pool.status.as_mut().unwrap().replicas = Some(0);
        let mut seen = observed(|_| ());
        seen.pools = vec![Arc::new(pool)];
        assert_eq!(seen.judge(now()).severity, expected, "{}", seen.judge(now()));
    }
}

#[test]
fn an_acceptance_covers_one_problem_until_it_expires() {
    let stored = include_str!("../../../tests/data/formats/acceptance-1.json");
    for (stored, other, days, expected) in [
        (stored, "True", 0, [0, 1, 0]),
        (stored, "False", 0, [1, 1, 0]),
        (stored, "True", 7, [1, 0, 0]),
        (&stored.replace(":1,", ":2,"), "True", 0, [1, 0, 1]),
    ] {
        let seen = observed(|prod| {
            prod["metadata"]["annotations"] =
                stored.parse::<Value>().unwrap()["metadata"]["annotations"].take();
            set_condition(prod, "ValidOIDCConfiguration", "False", "known");
            set_condition(prod, "ValidIDPConfiguration", other, "new");
        });
        let found = seen.judge(minutes_ago(-days * 24 * 60));
        assert_eq!(
            [found.problems.len(), found.accepted.len(), found.notices.len()],
            expected,
            "{found}"
        );
        assert_eq!(found.severity == Severity::Ok, found.problems.is_empty());
    }
}

#[test]
fn an_accepted_pod_counts_again_when_it_stops_the_api() {
    let pods = [pod("kube-apiserver", 60, killed(41, 1))];
    let ids = with_pods(observed(|_| ()), &pods).judge(now()).problems.remove(0).ids;
    let patch = Acceptance::new(minutes_ago(-60), "known").patch(&ids);
    for (available, expected) in [("True", Severity::Ok), ("False", Severity::Critical)] {
        let seen = observed(|prod| {
            prod["metadata"]["annotations"] = patch["metadata"]["annotations"].clone();
            set_condition(prod, "Available", available, "");
        });
        assert_eq!(with_pods(seen, &pods).judge(now()).severity, expected);
    }
}

#[test]
fn a_rule_without_a_cluster_and_a_cluster_without_a_backup_rule_are_shown() {
    let gold = [observed(|prod| prod["metadata"]["labels"] = json!({ "tier": "gold" }))];
    for (rules, expected) in [
        ("", (0, false)),
        ("{selector: {matchLabels: {tier: gold}}}", (0, false)),
        ("{selector: {matchLabels: {tier: Gold}}}", (1, true)),
        ("{selector: {}}, {selector: {matchLabels: {tier: gold}}}", (1, false)),
    ] {
        let found = rules::Rules::of(&Config::from_yaml(&format!("backups: [{rules}]")).unwrap());
        assert_eq!((found.unused(&gold).len(), found.miss_backup(&gold[0])), expected, "{rules}");
    }
}

#[test]
fn only_present_failures_of_a_running_api_server_count() {
    let counters = |good: u64, bad: u64| {
        let mut found = Traffic::default();
        for (code, count) in [(200, good), (500, bad)] {
            found.add(&format!(
                r#"apiserver_request_total{{code="{code}",resource="secrets"}} {count}"#
            ));
        }
        found
    };
    for (readiness, good, bad, expected) in [
        ("", 1100, 900, ""),
        ("", 2000, 905, ""),
        ("", 1100, 920, "requests-failing"),
        ("[-]kms-providers failed: reason withheld", 1100, 920, "api-not-ready+requests-failing"),
        ("[-]shutdown failed: reason withheld", 1100, 900, ""),
    ] {
        let traffic = Seen::Read(counters(good, bad).since(&counters(1000, 900)).unwrap());
        let mut seen = observed(|_| ());
        let readiness = Seen::Read(readiness.to_owned());
        seen.user_view = Seen::Read(Arc::new(UserView { readiness, traffic, ..<_>::default() }));
        assert_eq!(problems(&seen).concat().split(':').next(), Some(expected));
    }
}

#[test]
fn an_accepted_webhook_covers_its_own_refusals_and_no_others() {
    let mut known = observed(|_| ());
    known.webhooks = Seen::Read(webhook(" CREATE pods", Backend::Empty));
    let ids = known.judge(now()).problems.remove(0).ids;
    let mut patch = Acceptance::new(minutes_ago(-60), "known").patch(&ids);
    let mut seen =
        observed(|prod| prod["metadata"]["annotations"] = patch["metadata"]["annotations"].take());
    assert_eq!(seen.judge(now()).notices.len(), ids.len(), "an idle acceptance is shown");
    for (name, failed, expected) in
        [("check.example.com", 9, 0), ("other", 9, 1), ("check.example.com", 20, 1)]
    {
        let mut traffic = Traffic::default();
        traffic.add(&format!(r#"apiserver_request_total{{code="500",resource="pods"}} {failed}"#));
        traffic.add(&format!(
            r#"apiserver_admission_webhook_rejection_count{{error_type="calling_webhook_error",name="{name}"}} 9"#
        ));
        seen.user_view =
            Seen::Read(Arc::new(UserView { traffic: Seen::Read(traffic), ..<_>::default() }));
        assert_eq!(problems(&seen).len(), expected, "{name} {failed}");
    }
    let mut moved = webhook(" CREATE pods", Backend::Empty);
    moved[0].service.1 = "another".to_owned();
    (seen.user_view, seen.webhooks) = (Seen::NotAsked, Seen::Read(moved));
    assert_eq!(problems(&seen).len(), 1);
}

#[test]
fn an_accepted_problem_counts_again_when_it_spreads() {
    fn view(seen: &mut ClusterObservation, change: impl FnOnce(&mut UserView)) {
        let mut view = UserView::default();
        change(&mut view);
        seen.user_view = Seen::Read(Arc::new(view));
    }
    // Each sets up a fault with the size 1 or 2.
    let faults: [fn(&mut ClusterObservation, usize); 6] = [
        |seen, size| {
            let mut pool = (*pool_with("AllNodesHealthy", "not ready", 60)).clone();
            pool.status.as_mut().unwrap().replicas = Some((size == 1).into());
            seen.pools = vec![Arc::new(pool)];
        },
        |seen, size| {
            let mut nodes = HostedNodes::default();
            for number in 0..size {
                nodes.add(&json!({
                    "metadata": { "name": format!("{number:060}") },
                    "status": { "conditions": [{ "type": "Ready", "status": "False" }] },
                }));
            }
            view(seen, |view| view.nodes = Seen::Read(nodes));
        },
        |seen, size| view(seen, |view| view.nodes = Seen::Read(HostedNodes::expecting(size))),
        |seen, size| {
            let answer = ["[-]kms-providers failed", "[-]etcd failed"][..size].join("\n");
            view(seen, |view| view.readiness = Seen::Read(answer));
        },
        |seen, size| {
            let all = ["dns", "console"].map(|name| operator(name, "Degraded=True", 60));
            seen.operators = Seen::Read(all[..size].to_vec());
        },
        |seen, size| {
            let state = ["Degraded=True", "Available=False"][size - 1];
            seen.operators = Seen::Read(vec![operator("dns", state, 60)]);
        },
    ];
    for fault in faults {
        let status = |ids: &[String], size| {
            let mut patch = Acceptance::new(minutes_ago(-60), "known").patch(ids);
            let annotations = patch["metadata"]["annotations"].take();
            let mut seen = observed(|prod| prod["metadata"]["annotations"] = annotations);
            fault(&mut seen, size);
            seen.judge(now())
        };
        let ids = status(&[], 1).problems.remove(0).ids;
        assert!(ids.iter().all(|id| id.len() <= 63), "{ids:?}");
        assert_eq!([1, 2].map(|size| status(&ids, size).problems.len()), [0, 1], "{ids:?}");
        // An improvement raises no new alert.
        let ids: Vec<_> =
            status(&[], 2).problems.into_iter().flat_map(|problem| problem.ids).collect();
        assert_eq!(status(&ids, 1).problems, [], "{ids:?}");
    }
}

/// The operator writes the conditions about the cloud first, and `Available` some seconds later.
#[test]
fn a_new_cluster_needs_no_etcd_while_its_first_conditions_are_written() {
    for (first, minutes, expected) in [
        (None, 0, Severity::Unknown),
        (Some("ValidAWSIdentityProvider"), 0, Severity::Unknown),
        (Some("ValidGCPCredentials"), 0, Severity::Unknown),
        (Some("ValidAWSIdentityProvider"), 1, Severity::Warning),
    ] {
        let mut seen = observed(|prod| {
            prod["metadata"]["creationTimestamp"] = json!(minutes_ago(minutes));
            prod["status"] = json!({ "conditions": [] });
            if let Some(kind) = first {
                set_condition(prod, kind, "Unknown", "");
            }
        });
        let failure = problem::Problem::failure(problem::Scope::Etcd, "no StatefulSet".to_owned());
        seen.reports.failures.push(failure);
        let found = seen.judge(now());
        assert_eq!(found.severity, expected, "{first:?} {minutes}: {found}");
    }
}
