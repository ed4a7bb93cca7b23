//! Single decisions of the planner.

use hcp::NextAction;
use hcp::core::input::Input;
use hcp::core::upgrade::UpgradeRecord;
use hcp::etcd::backup::BackupError;
use hcp::upgrade::{Choice, GitOps, PlanError, UpgradeError, UpgradeStatus, Wave, Waves};
use jiff::SignedDuration;
use serde_json::{from_value, json};

use crate::played::{Played, START, clusters, image, plan, upgrade_to};

fn record(to: &str) -> UpgradeRecord {
    UpgradeRecord::new("4.19.2".parse().unwrap(), to.parse().unwrap(), START)
}

#[test]
fn the_second_wave_needs_a_complete_and_healthy_canary() {
    let healthy: fn(&mut Played) = |_| {};
    let degraded: fn(&mut Played) = |it| it.set(None, "Degraded", true, START);
    let sick_nodes: fn(&mut Played) = |it| it.set(Some(0), "AllNodesHealthy", false, START);
    let paused: fn(&mut Played) = |it| it.pools[0].spec.paused_until = Some("true".to_owned());
    let refused: fn(&mut Played) = |it| {
        it.set_record(&record("4.21.2"));
        it.begin(None, &image("4.20.2"), START);
        it.set(None, "ValidReleaseImage", false, START);
    };
    let (waits, stopped) = ("waits for the wave canary", "stopped, because clusters/a has failed");
    for (version, pool, change, minutes, canary, second) in [
        ("4.21.2", "4.21.2", healthy, 4, "finished", "waits for the end of the soak"),
        ("4.21.2", "4.21.2", healthy, 5, "finished", "ready"),
        ("4.21.2", "4.21.2", degraded, 6, "hosted cluster: unhealthy", waits),
        ("4.21.2", "4.21.2", degraded, 31, "FAILED: hosted cluster", stopped),
        ("4.21.2", "4.21.2", sick_nodes, 6, "node pool a-0: unhealthy", waits),
        ("4.21.2", "4.21.2", sick_nodes, 31, "FAILED: node pool a-0", stopped),
        ("4.21.2", "4.19.2", paused, 6, "BLOCKED", waits),
        ("4.19.2", "4.19.2", degraded, 31, "BLOCKED", waits),
        ("4.19.2", "4.19.2", refused, 6, "hosted cluster: refused", waits),
        ("4.19.2", "4.19.2", refused, 11, "FAILED: hosted cluster: refused", stopped),
    ] {
        let mut fleet =
            [Played::new("a", version, &[pool]), Played::new("b", "4.19.2", &["4.19.2"])];
        change(&mut fleet[0]);
        let mut upgrade = upgrade_to("4.21");
        upgrade.waves.waves.insert(0, Wave::of("canary", ["clusters/a"]));
        upgrade.waves.waves[0].soak = SignedDuration::from_mins(5);
        let plan = plan(&upgrade, &fleet, START + SignedDuration::from_mins(minutes));
        for (cluster, expected) in plan.clusters().zip([canary, second]) {
            assert!(cluster.standing.to_string().starts_with(expected), "{expected}\n{plan}");
        }
    }
}

#[test]
fn later_clusters_get_the_release_of_the_canary_though_a_newer_one_has_appeared() {
    let mut fleet =
        [Played::new("a", "4.20.1", &["4.20.1"]), Played::new("b", "4.19.2", &["4.19.2"])];
    let mut record = record("4.20.1");
    record.finished = Some(START);
    fleet[0].set_record(&record);
    let continued = plan(&upgrade_to("4.20"), &fleet, START);
    assert_eq!(
        (continued.version, continued.choice),
        (record.to, Choice::Continued("clusters/a".to_owned()))
    );
    assert_eq!(plan(&upgrade_to("4.20"), &fleet[..1], START).version.to_string(), "4.20.2");
}

#[test]
fn an_unfinished_upgrade_to_another_target_is_named_and_blocks_nothing() {
    for (to, finished, is_named) in [
        ("4.20.1", None, true),
        ("4.20.1", Some(START), false),
        ("4.19.2", None, false),
        ("4.21.2", None, false),
    ] {
        let (mut played, mut record) = (Played::new("a", "4.19.2", &["4.19.2"]), record(to));
        record.finished = finished;
        played.set_record(&record);
        let plan = plan(&upgrade_to("4.21"), &[played], START);
        assert_eq!(plan.to_string().contains("other-upgrade"), is_named, "{to}\n{plan}");
        assert!(plan.clusters().all(|it| it.standing.to_string().starts_with("ready")), "{plan}");
    }
}

#[test]
fn steps_of_objects_from_git_become_patches() {
    let manager = |name, spec| json!({ "managedFields": [{ "manager": name, "fieldsV1": { "f:spec": spec } }] });
    let release = || json!({ "f:release": { "f:image": {} } });
    for (mut metadata, owner) in [
        (manager("argocd-controller", release()), Some(GitOps::ArgoCd)),
        (manager("kustomize-controller", release()), Some(GitOps::Flux)),
        (manager("kustomize-controller", json!({ "f:replicas": {} })), None),
        (manager("kubectl-client-side-apply", release()), None),
        (json!({ "annotations": { "argocd.argoproj.io/tracking-id": "a" } }), Some(GitOps::ArgoCd)),
        (json!({ "labels": { "helm.toolkit.fluxcd.io/name": "a" } }), Some(GitOps::Flux)),
    ] {
        let mut played = Played::new("a", "4.19.2", &["4.19.2"]);
        metadata["namespace"] = "clusters".into();
        metadata["name"] = "a-0".into();
        played.pools[0].metadata = from_value(metadata).unwrap();
        let plan = plan(&upgrade_to("4.20"), &[played], START);
        let patches = &plan.clusters().next().unwrap().patches;
        assert_eq!(
            patches.first().map(|it| (it.step, it.owner)),
            owner.map(|it| (2, it)),
            "{plan}"
        );
        for patch in patches {
            let read = Input::from_text(&patch.to_string()).single().unwrap();
            assert_eq!(read.object_name(), "NodePool clusters/a-0");
            assert_eq!(read.text_at("spec.release.image"), Some(&*image("4.20.2")));
        }
    }
}

#[test]
fn a_mistake_in_the_waves_does_not_turn_a_safeguard_off() {
    let read = |first: &str| {
        let text = format!("waves: [{{name: first, {first}}}, {{name: rest, selector: {{}}}}]");
        Input::from_text(&text).single().unwrap().parse::<Waves>()
    };
    for mistake in [
        "sook: 1h",
        "soak: 1",
        "soak: -1h",
        "concurrency: 0",
        "windows: ",
        "selector: {tier: a}",
        "selector: ",
    ] {
        assert!(read(mistake).is_err(), "{mistake}");
    }
    let fleet = [Played::new("a", "4.19.2", &["4.19.2"])];
    for (mistake, error) in [
        ("selector: {matchLabels: {tier: canry}}", PlanError::EmptyWave("first".to_owned())),
        ("clusters: [clusters/z]", PlanError::NoCluster("clusters/z".to_owned())),
    ] {
        let mut upgrade = upgrade_to("4.20");
        upgrade.waves = read(mistake).unwrap();
        assert_eq!(upgrade.plan(&clusters(&fleet, "4.21"), START), Err(error));
    }
}

#[test]
fn the_status_shows_an_upgrade_that_no_run_continues() {
    let mut played = Played::new("a", "4.21.2", &["4.19.2"]);
    played.set_record(&record("4.21.2"));
    assert_eq!(
        UpgradeStatus::of(&clusters([&played], "4.21")[0], START).to_string(),
        "clusters/a at 4.21.2: 4.19.2 -> 4.21.2, 1 of 2 parts done; waits for an upgrade command or controller to start the next rollout\n  \
         hosted cluster at 4.21.2: done\n  node pool a-0 at 4.19.2: waits"
    );
}

#[test]
fn the_status_does_not_pass_over_a_cluster_that_changes_or_fails_outside_a_run() {
    let mut fleet = ["a", "b", "c", "d"].map(|name| Played::new(name, "4.19.2", &["4.19.2"]));
    fleet[1].begin(None, &image("4.21.2"), START);
    fleet[2].set(None, "Available", false, START);
    fleet[3].set(Some(0), "ValidReleaseImage", false, START);
    for (cluster, is_bad) in clusters(&fleet, "4.21").iter().zip([false, true, true, true]) {
        let status = UpgradeStatus::of(cluster, START);
        assert_eq!(
            [status.needs_attention(), status.to_string().contains("attention")],
            [is_bad; 2]
        );
    }
}

#[test]
fn an_error_is_retryable_if_waiting_is_the_remedy() {
    for (paused_until, is_retryable) in [("2026-03-02T00:00:00Z", true), ("true", false)] {
        let mut played = Played::new("a", "4.19.2", &["4.19.2"]);
        played.cluster.spec.paused_until = Some(paused_until.to_owned());
        let plan = plan(&upgrade_to("4.20"), &[played], START);
        let error = UpgradeError::Blocked(plan.clusters().cloned().collect());
        assert_eq!(error.is_retryable(), is_retryable, "{error}");
        assert_eq!(NextAction::of_error(&error).contains(&NextAction::Wait), is_retryable);
    }
    let reason = "connection refused".to_owned();
    let store = BackupError::Store {
        kind: hcp::etcd::backup::StoreFailure::Transient,
        action: "write",
        object: "a.db".to_owned(),
        reason,
        remedy: "",
    };
    for (cause, is_retryable) in [(store, true), (BackupError::Config(String::new()), false)] {
        let error = UpgradeError::Backup { cluster: "clusters/a".to_owned(), cause: cause.into() };
        assert_eq!(error.is_retryable(), is_retryable, "{error:?}");
    }
}

#[test]
fn an_unknown_release_asks_for_its_version_as_a_value() {
    let mut played = Played::new("a", "4.19.2", &["4.19.2"]);
    played.begin(Some(0), &image("4.19.9"), START);
    let plan = plan(&upgrade_to("4.20"), &[played], START);
    assert!(plan.next_actions().contains(&NextAction::NameRelease), "{plan}");
    assert!(!plan.to_string().contains("::"), "{plan}");
}
