//! Work within its deadline is progress, and hides no fault.

use super::*;

#[test]
fn machines_get_time_only_while_they_come_or_go() {
    for (platform, reason, minutes, expected) in [
        ("AWS", "NodeProvisioning", 3, Severity::Ok),
        ("AWS", "Deleting,WaitingForNodeRef", 14, Severity::Ok),
        ("AWS", "NodeProvisioning", 21, Severity::Warning),
        ("Agent", "WaitingForNodeRef", 45, Severity::Ok),
        ("Agent", "WaitingForInfrastructure", 14, Severity::Unknown),
        ("Agent", "WaitingForNodeRef", 61, Severity::Warning),
        ("AWS", "NodeProvisioning,InstanceStopped", 1, Severity::Warning),
        ("AWS", "NodeConditionsFailed Node condition Ready is False.", 1, Severity::Unknown),
        ("AWS", "NodeConditionsFailed Node condition Ready is False.", 11, Severity::Warning),
        ("AWS", "NodeConditionsFailed Node condition Ready is Unknown.", 1, Severity::Warning),
    ] {
        let fleet = at_noon(&prod(|all| {
            all[1]["spec"]["platform"] = json!({ "type": platform });
            all[1]["status"]["replicas"] = 2.into();
            report(&mut all[1], &format!("AllNodesHealthy False {reason}"), minutes);
            report(&mut all[1], "Ready False WaitingForAvailableMachines", minutes);
        }));
        assert_eq!(fleet.severity(), expected, "{reason}: {fleet}");
        let starts: Vec<_> = fleet.clusters[0].problems.iter().map(|it| it.since).collect();
        if expected == Severity::Warning {
            assert_eq!(starts, [Some(minutes_ago(minutes))], "{fleet}");
        } else {
            assert!(fleet.to_string().contains(&format!("has taken {minutes} min")), "{fleet}");
        }
    }
}

#[test]
fn an_api_that_has_served_is_never_still_starting() {
    for (minutes, payload, expected) in [
        (3, "Unknown", Severity::Unknown),
        (61, "Unknown", Severity::Warning),
        (3, "True", Severity::Critical),
    ] {
        let fleet = at_noon(&prod(|all| {
            installing(all, minutes);
            report(&mut all[0], &format!("ClusterVersionReleaseAccepted {payload} Payload"), 2);
        }));
        assert_eq!(fleet.severity(), expected, "{fleet}");
    }
}

#[test]
fn an_upgrade_explains_only_the_replicas_that_it_replaces() {
    for (begun, degraded, expected) in
        [(13, 12, Severity::Ok), (13, 40, Severity::Warning), (70, 69, Severity::Warning)]
    {
        let fleet = at_noon(&prod(|all| {
            report(&mut all[0], "ClusterVersionProgressing True Upgrading", begun);
            report(&mut all[0], "Degraded True UnavailableReplicas", degraded);
        }));
        assert_eq!(fleet.severity(), expected, "{fleet}");
    }
}

#[test]
fn an_edit_that_no_operator_takes_up_does_not_stay_ok() {
    for (edited, expected) in
        [(Some(1), Severity::Ok), (Some(11), Severity::Warning), (None, Severity::Unknown)]
    {
        for object in [0, 1] {
            let fleet = at_noon(&prod(|all| {
                all[object]["metadata"]["generation"] = 99.into();
                all[object]["metadata"]["managedFields"] =
                    json!([{ "time": edited.map(minutes_ago) }]);
            }));
            assert_eq!(fleet.severity(), expected, "{fleet}");
        }
    }
}

#[test]
fn a_cluster_without_nodes_is_critical_unless_it_comes_back_from_zero() {
    for (reason, minutes, expected) in [
        ("InstanceNotReady", 3, Severity::Unknown),
        ("InstanceNotReady", 61, Severity::Critical),
        ("InstanceStopped", 3, Severity::Critical),
    ] {
        let fleet = at_noon(&prod(|all| {
            report(&mut all[0], "ClusterVersionSucceeding False ClusterOperatorsNotAvailable", 600);
            for pool in [1, 2] {
                all[pool]["status"]["replicas"] = 0.into();
                report(&mut all[pool], &format!("AllMachinesReady False {reason}"), 600);
                report(&mut all[pool], "Ready False WaitingForAvailableMachines", minutes);
            }
        }));
        assert_eq!(fleet.severity(), expected, "{fleet}");
        assert!(reasons(&fleet).iter().all(|reason| *reason == Reason::NodePool), "{fleet}");
    }
}

#[test]
fn a_notice_is_short() {
    let advice = format!("ValidKubeVirtInfraNetworkMTU False Low {}", "word ".repeat(6000));
    let fleet = at_noon(&prod(|all| report(&mut all[0], &advice, 60)));
    assert!(fleet.clusters[0].notices[0].message.len() < 700);
}

#[test]
fn a_pool_that_was_moved_is_not_new() {
    let fleet = at_noon(&prod(|all| {
        installing(all, 3);
        all[1]["metadata"]["annotations"]["hcp/run"] = "0000abcd".into();
    }));
    assert_eq!(reasons(&fleet), [Reason::NodePool]);
}

#[test]
fn a_restart_of_the_control_plane_is_progress_while_it_advances() {
    for (degraded, asked, pod_age, expected) in [
        (3, Some(3), None, Severity::Ok),
        (12, Some(12), None, Severity::Ok),
        (12, None, Some(1), Severity::Ok),
        (12, None, None, Severity::Warning),
        (12, Some(12), Some(11), Severity::Warning),
        (30, Some(12), None, Severity::Warning),
        (61, Some(61), Some(1), Severity::Warning),
    ] {
        let fleet = at_noon(&prod(|all| {
            let message = "router deployment has 1 unavailable replicas";
            report(&mut all[0], &format!("Degraded True UnavailableReplicas {message}"), degraded);
            if let Some(minutes) = asked {
                all[0]["metadata"]["annotations"]["hypershift.openshift.io/restart-date"] =
                    json!(minutes_ago(minutes));
            }
            if let Some(minutes) = pod_age {
                let starting =
                    json!({ "ready": false, "restartCount": 0, "state": { "running": {} } });
                let mut router = pod("router", minutes, starting);
                router["kind"] = "Pod".into();
                all.as_array_mut().unwrap().push(router);
            }
        }));
        assert_eq!(fleet.severity(), expected, "{degraded} {asked:?} {pod_age:?}: {fleet}");
        if expected == Severity::Ok {
            assert_eq!(fleet.clusters[0].rollout, "restarting");
            assert!(fleet.to_string().contains(&format!("has taken {degraded} min")), "{fleet}");
        }
    }
}

#[test]
fn an_update_in_place_may_restart_as_many_nodes_as_its_budget_allows() {
    for (size, minutes, expected) in
        [(1, 3, Severity::Unknown), (1, 21, Severity::Warning), (2, 3, Severity::Warning)]
    {
        let fleet = at_noon(&prod(|all| {
            all[1]["spec"]["management"] = json!({ "upgradeType": "InPlace" });
            all[1]["spec"]["replicas"] = size.into();
            all[1]["status"]["replicas"] = 0.into();
            report(&mut all[1], "UpdatingConfig True AsExpected", 30);
            report(
                &mut all[1],
                "AllNodesHealthy False NodeConditionsFailed Ready is Unknown.",
                minutes,
            );
        }));
        assert_eq!(fleet.severity(), expected, "{size} {minutes}: {fleet}");
    }
}

#[test]
fn files_are_not_judged_at_a_time_after_they_were_saved() {
    let starting = json!({ "ready": false, "restartCount": 0, "state": { "running": {} } });
    let mut router = pod("router", 0, starting);
    router["kind"] = "Pod".into();
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(prod(|all| all.as_array_mut().unwrap().push(router)).as_bytes()).unwrap();
    // A time before the newest change is not that of the collection.
    for (saved, judged) in [(-1, -1), (-600, -16), (600, -16)] {
        file.as_file().set_modified(minutes_ago(saved).into()).unwrap();
        let fleet = DumpFiles::read(&file).unwrap().judge();
        assert_eq!(fleet.time, minutes_ago(judged), "{fleet}");
        assert_eq!(fleet.severity() == Severity::Warning, judged == -16, "{fleet}");
    }
}

/// A tool may apply a pool before its cluster, and two lists are never read at the same moment.
#[test]
fn a_pool_may_come_before_its_cluster_or_go_after_it() {
    for (created, deleted, expected) in [
        (0, None, Severity::Ok),
        (11, None, Severity::Warning),
        (600, Some(1), Severity::Ok),
        (600, Some(11), Severity::Warning),
    ] {
        let fleet = at_noon(&prod(|all| {
            all[1]["spec"]["clusterName"] = "next".into();
            all[1]["metadata"]["creationTimestamp"] = json!(minutes_ago(created));
            all[1]["metadata"]["deletionTimestamp"] = json!(deleted.map(minutes_ago));
        }));
        assert_eq!(fleet.severity(), expected, "{created} {deleted:?}: {fleet}");
        assert!(fleet.to_string().contains("the cluster clusters/next"), "{fleet}");
    }
}
