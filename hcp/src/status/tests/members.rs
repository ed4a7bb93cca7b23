//! Members of etcd that do not answer, made from a recorded observation.

#[path = "../../../../hcp-etcd/tests/data/verdicts.rs"]
mod verdicts;

use hcp_etcd::diagnosis::{DiagnosisPolicy, History, diagnose};
use hcp_etcd::recovery::{RecoveryPolicy, plan};
use hcp_etcd::{Observation, Report};

use super::*;

/// Each member is `well`, `leaderless`, behind a dead `tunnel`, or has stopped: it is `full` or `dead`.
fn with_members(faults: [&str; 3]) -> ClusterObservation {
    let saved = include_str!("../../../tests/data/formats/etcd-diagnosis-1.json");
    let mut seen = saved.parse::<Value>().unwrap()["observation"].take();
    let (error, at) =
        (|kind| json!({ "Err": { "kind": kind, "message": "" } }), seen["at"].clone());
    for (member, fault) in seen["members"].as_array_mut().unwrap().iter_mut().zip(faults) {
        match fault {
            "well" => {}
            "leaderless" => {
                member["status"]["Ok"]["leader"] = Value::Null;
                member["read"] = error("no-leader");
            }
            _ => {
                for call in ["alarms", "member_list", "read", "status"] {
                    member[call] =
                        error(if fault == "tunnel" { fault } else { "connection-refused" });
                }
            }
        }
        if fault == "full" {
            member["process"]["ready"] = false.into();
            member["process"]["last_exit"] = json!({ "cause": "disk-full", "at": at });
        }
    }
    let seen: Observation = serde_json::from_value(seen).unwrap();
    let diagnosis = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
    let plan = plan(&diagnosis, None, &RecoveryPolicy::default(), seen.at);
    let mut prod = observed(|_| ());
    prod.etcd = Some(Arc::new(Report::new(seen, diagnosis, plan)));
    prod
}

#[test]
fn a_full_volume_replaces_the_advice_only_if_it_is_the_only_fault() {
    for (faults, has_advice) in [
        (["full", "well", "well"], false),
        (["full", "full", "leaderless"], false),
        (["full", "dead", "leaderless"], true),
    ] {
        let seen = with_members(faults);
        let found = seen.judge(now()).problems.remove(0);
        assert_eq!(found.next_action, Some(NextAction::ExpandClaim), "{found}");
        let advice = seen.etcd.unwrap().plan.to_string();
        assert_eq!(found.message.contains(advice.trim()), has_advice, "{found}");
    }
}

#[test]
fn behind_dead_tunnels_the_survivor_or_the_pods_tell_if_the_quorum_is_lost() {
    for (survivor, unready, expected) in [
        ("leaderless", 0, Reason::EtcdDown),
        ("tunnel", 1, Reason::EtcdUnknown),
        ("tunnel", 2, Reason::EtcdDown),
    ] {
        let pods = (0..unready).map(|number| {
            let mut member = pod("etcd", 1, json!({}));
            member["metadata"]["name"] = format!("etcd-{number}").into();
            member["status"] = json!({ "conditions": [{ "type": "Ready", "status": "False" }] });
            member
        });
        let seen =
            with_pods(with_members(["tunnel", "tunnel", survivor]), &pods.collect::<Vec<_>>());
        let found = seen.judge(now());
        assert_eq!(found.problems[0].reason, expected, "{found}");
    }
}

#[test]
fn a_requested_restart_may_replace_one_member() {
    for (asked, faults, is_quiet) in [
        (Some(3), ["dead", "well", "well"], true),
        (None, ["dead", "well", "well"], false),
        (Some(61), ["dead", "well", "well"], false),
        (Some(-60), ["dead", "well", "well"], false),
        (Some(3), ["dead", "dead", "leaderless"], false),
    ] {
        let mut member = pod("etcd", 1, json!({}));
        member["metadata"]["name"] = "etcd-0".into();
        member["status"] = json!({ "conditions": [{ "type": "Ready", "status": "False" }] });
        let mut seen = with_pods(with_members(faults), &[member]);
        seen.cluster = Arc::new(cluster(|prod| {
            let date = asked.map(|minutes| minutes_ago(minutes).to_string()).unwrap_or_default();
            prod["metadata"]["annotations"]["hypershift.openshift.io/restart-date"] = date.into();
        }));
        let found = seen.judge(now());
        assert_eq!(found.problems.is_empty(), is_quiet, "{asked:?}: {found}");
    }
}

#[test]
fn the_status_follows_the_table_of_verdicts() {
    for (diagnosis, newest, expected) in verdicts::rows() {
        let mut seen = with_members(["well"; 3]);
        let report = Arc::get_mut(seen.etcd.as_mut().unwrap()).unwrap();
        report.diagnosis = serde_json::from_value(diagnosis).unwrap();
        report.diagnosis.members[0].space = None;
        let has_loss = !newest.is_null();
        seen.reports.backups = has_loss.then(|| vec![serde_json::from_value(newest).unwrap()]);
        let found = seen.judge(now());
        let reasons = found.problems.iter().map(|problem| problem.reason.name());
        assert_eq!(
            reasons.filter(|id| id.starts_with("etcd-")).collect::<String>(),
            expected,
            "{found}"
        );
        if has_loss {
            let [only] = &found.problems[..] else { panic!("{found}") };
            assert!(only.ids.contains(&"backup-incomplete".to_owned()), "{found}");
        }
    }
}

#[test]
fn a_mass_deletion_is_a_warning_until_it_is_accepted() {
    let mut newest = verdicts::rows().pop().unwrap().1;
    newest["mass_deletion_1"] = newest["loss"].take();
    newest["mass_deletion_1"]["keys"] = 300.into();
    newest["mass_deletion_1"]["last_candidate"] = 7.into();
    for (is_accepted, expected) in [(false, vec![Reason::MassDeletion]), (true, vec![])] {
        newest["mass_deletion_1"]["is_accepted"] = is_accepted.into();
        let mut seen = with_members(["well"; 3]);
        seen.reports.backups = Some(vec![serde_json::from_value(newest.clone()).unwrap()]);
        let found = seen.judge(now());
        assert!(found.problems.iter().map(|problem| problem.reason).eq(expected), "{found}");
    }
}
