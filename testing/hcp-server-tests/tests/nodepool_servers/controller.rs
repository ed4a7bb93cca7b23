//! The controller on a real kube-apiserver.

mod plain_nodes;
mod pool;
mod schema;
mod server;
mod stuck;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hcp_core::api::{NodePool, UpgradeType, crds};
use hcp_core::conditions::{Condition, ConditionStatus, find};
use hcp_core::{CAPI_PAUSED, NODE_POOL, Rule as _};
use hcp_nodepool::kube::{
    ClusterApi, Controller, ControllerError, Machine, MachineProvider, Machines, PROGRESSING,
    STALLED,
};
use hcp_nodepool::rollout::{Action, Plan, STRATEGY};
use hcp_nodepool::scale::REPLICAS;
use hcp_testkit::{
    Harm, KubeEnv, KubeFault, PlayedNodes, eventually, fast_clock_client, faulty_client,
    frozen_clock_client, killed_after_write, random_faults,
};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Node, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch,
    PatchParams, PostParams,
};
use kube::{Client, ResourceExt as _};
use pool::{PASSES, Pool, Result, machines_of, now, rolling, serves, typed};
use serde_json::{Value, json};
use server::SERVER;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// 50 nodes with 50 pods and 25 budgets. One write in five fails.
#[tokio::test]
async fn every_strategy_keeps_its_promise() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let mut pool = Pool::create(client, "large", 50, None).await?;
    let (shaky, faults) = faulty_client(client, {
        let mut faults = random_faults(1);
        move |call| call.write.and_then(|_| faults(call))
    });
    pool.client = shaky;
    let in_place = json!({ "update": { "inPlace": { "maxUnavailable": 20 } } });
    for (strategy, release, promised) in [
        (json!({ "update": "blueGreen" }), "4.16.2", 50),
        (rolling(20, 10), "4.17.1", 40),
        (in_place, "4.18.1", 30),
        (json!({ "update": "onDelete" }), "4.19.1", 25),
    ] {
        let rolls = async {
            if strategy["update"] == "onDelete" {
                delete_by_hand(&pool, &strategy, release, 25).await?;
            }
            pool.roll(&strategy, release).await
        };
        let fewest = pool.fewest_in_service(Box::pin(rolls)).await?;
        assert!(fewest >= promised, "{strategy}: only {fewest} nodes were in service");
        assert!(fewest < 50 || promised == 50, "{strategy}: nothing happened");
        pool.assert_whole(50).await?;
    }
    assert!(faults.struck() > 50);
    Ok(())
}

/// Plays a person who deletes old machines, this many at a time. Only those are replaced.
async fn delete_by_hand(pool: &Pool, strategy: &Value, release: &str, count: usize) -> Result {
    pool.start(strategy, release).await?;
    let machines = objects(&pool.admin, CLUSTER_API, "Machine", &machines_of(pool.name));
    for deleted in (0..=50).step_by(count) {
        let waits = |plan: &Plan| plan.actions.is_empty() && plan.in_service == plan.wanted;
        assert_eq!(pool.pass_until(waits).await?.updated, deleted);
        let all = machines.list(&ListParams::default()).await?;
        let old = all.iter().filter(|machine| machine.data["spec"]["version"] != release);
        for machine in old.take(count) {
            machines.delete(&machine.name_any(), &DeleteParams::default()).await?;
        }
    }
    Ok(())
}

#[tokio::test]
async fn a_controller_may_die_after_any_write() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "killed", 3, None).await?;
    let in_place = json!({ "update": { "inPlace": { "maxUnavailable": 1 } } });
    for (strategy, release, promised) in [
        (rolling(1, 0), "4.16.2", 3),
        (in_place, "4.17.1", 2),
        (json!({ "update": "blueGreen" }), "4.18.1", 3),
    ] {
        pool.start(&strategy, release).await?;
        let mut deaths = 0;
        let rolls = async {
            for pass in 0..PASSES {
                let reconcile = async |client: Client| {
                    pool.controller(&client).reconcile(pool.name, now()).await
                };
                // Every pass dies after its first, second or third write.
                match killed_after_write(client, 1 + pass % 3, reconcile).await {
                    Some(Ok(plan)) if plan.finished => return Ok(()),
                    Some(_) => {}
                    None => deaths += 1,
                }
                pool.nodes.tick().await?;
            }
            Err(format!("{strategy}: the rollout never finishes").into())
        };
        let fewest = pool.fewest_in_service(Box::pin(rolls)).await?;
        assert!(fewest >= promised, "{strategy}: only {fewest} nodes were in service");
        assert!(deaths > 5, "{strategy}: {deaths}");
        pool.assert_whole(3).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_bad_release_stops_the_rollout() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let mut pool = Pool::create(client, "bad", 3, None).await?;
    pool.nodes.broken_release = Some("4.17.0".to_owned());
    let mut strict = rolling(1, 0);
    strict["deadline"] = "1s".into();
    pool.start(&strict, "4.17.0").await?;
    pool.pass_until(|plan| finds(plan, "not-ready")).await?;
    let stalled = condition(&pool, STALLED).await?;
    assert_eq!(stalled.status, ConditionStatus::True);
    assert!(stalled.message().contains("is not ready with 4.17.0"), "{stalled}");
    let serving = pool.all_nodes().await?.iter().filter(|node| serves(node)).count();
    assert_eq!(serving, 3, "a node that works was touched");
    // Going back ends it.
    pool.roll(&rolling(1, 0), "4.15.9").await?;
    a_new_timeout_reaches_existing_machines(&pool).await?;
    pool.assert_whole(3).await
}

async fn a_new_timeout_reaches_existing_machines(pool: &Pool) -> Result {
    let of = |kind| objects(&pool.admin, CLUSTER_API, kind, &machines_of(pool.name));
    for timeout in [json!("2h0m0s"), Value::Null] {
        let patch = json!({ "spec": { "template": { "spec": { "nodeDrainTimeout": timeout } } } });
        of("MachineDeployment")
            .patch(pool.name, &PatchParams::default(), &Patch::Merge(patch))
            .await?;
        let has_timeout = async || {
            let machines = ListParams::default().labels("cluster.x-k8s.io/deployment-name");
            let machines = of("Machine").list(&machines).await?;
            Result::Ok(machines.items[0].data["spec"]["nodeDrainTimeout"] == timeout)
        };
        let paused = pool.patch(&json!({ "spec": { "pausedUntil": "true" } })).await?;
        let provider =
            ClusterApi::new(pool.admin.clone(), pool.admin.clone(), machines_of(pool.name));
        assert_eq!(provider.list(&paused).await?.writes.len(), 3);
        assert!(!has_timeout().await?, "listing the machines has changed them");
        assert!(finds(&pool.pass(now()).await?, "paused"));
        assert!(!has_timeout().await?, "a machine was changed during a pause");
        pool.patch(&json!({ "spec": { "pausedUntil": null } })).await?;
        assert!(pool.pass(now()).await?.finished);
        assert!(has_timeout().await?);
    }
    Ok(())
}

#[tokio::test]
async fn nothing_changes_during_a_pause() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let mut pool = Pool::create(client, "paused", 4, None).await?;
    let writes = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&writes);
    pool.client = faulty_client(client, move |call| {
        let is_report = call.path.ends_with("/nodepools/paused/status");
        counted.fetch_add(usize::from(call.write.is_some() && !is_report), Ordering::SeqCst);
        None
    })
    .0;
    let services = ["APIServer", "Ignition", "Konnectivity", "OAuthServer"]
        .map(|name| json!({ "service": name, "servicePublishingStrategy": { "type": "Route" } }));
    let spec = json!({
        "release": { "image": "quay.io/ocp:4.16.2" }, "platform": { "type": "None" }, "pullSecret": { "name": "pull" },
        "services": services,
    });
    for (group, kind, namespace, name, spec) in [
        (HYPERSHIFT, "HostedCluster", "clusters", "paused", spec),
        (CLUSTER_API, "Cluster", "clusters-paused", "infra", json!({})),
    ] {
        let mut object = DynamicObject::new(name, &resource(group, kind));
        object.data = json!({ "spec": spec });
        objects(client, group, kind, namespace).create(&PostParams::default(), &object).await?;
    }
    let pauses = [
        (HYPERSHIFT, "NodePool", "clusters", "paused", "pausedUntil"),
        (HYPERSHIFT, "HostedCluster", "clusters", "paused", "pausedUntil"),
        (CLUSTER_API, "Cluster", "clusters-paused", "infra", "paused"),
        (CLUSTER_API, "MachineDeployment", "clusters-paused", "paused", CAPI_PAUSED),
    ];
    pool.start(&rolling(0, 1), "4.16.2").await?;
    let mut drained = String::new();
    for (group, kind, namespace, name, field) in pauses {
        let objects = objects(client, group, kind, namespace);
        let set = async |value: Value| {
            let patch = match field {
                CAPI_PAUSED => json!({ "metadata": { "annotations": { field: value } } }),
                _ => json!({ "spec": { field: value } }),
            };
            objects.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await
        };
        // The drain of another node has begun, so pods are about to be evicted.
        let begins = |plan: &Plan| draining(plan).is_some_and(|node| node != drained);
        let plan = pool.pass_until(begins).await?;
        drained = draining(&plan).unwrap_or_default().to_owned();
        set(if field == "paused" { true.into() } else { "true".into() }).await?;
        writes.store(0, Ordering::SeqCst);
        for _ in 0..2 {
            let plan = pool.pass(now()).await?.to_string();
            assert!(plan.contains(&format!("of {kind} {name}")), "{plan}");
            pool.nodes.tick().await?;
        }
        assert_eq!(writes.load(Ordering::SeqCst), 0, "{kind}");
        let progressing = condition(&pool, PROGRESSING).await?;
        assert!(progressing.message().contains("paused by"), "{progressing}");
        set(Value::Null).await?;
    }
    pool.roll(&rolling(0, 1), "4.16.2").await
}

fn pod_on(node: &str, name: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": name, "labels": { "app": name } },
        "spec": { "nodeName": node, "containers": [{ "name": "app", "image": "app" }] },
    })
}

/// Returns a pod that the played kubelets of this pool end after its eviction.
fn played_pod_on(node: &str, pool: &str, name: &str) -> Value {
    let mut pod = pod_on(node, name);
    pod["metadata"]["labels"]["pool"] = pool.into();
    pod
}

#[tokio::test]
async fn a_late_pod_does_not_restart_the_soak() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "visited", 1, None).await?;
    let node = pool.all_nodes().await?[0].name_any();
    pool.start(&json!({ "update": "blueGreen", "soak": "2h" }), "4.16.2").await?;
    pool.pass_until(|plan| plan.to_string().contains("not for long enough")).await?;
    let (start, pods) = (now(), Api::<Pod>::default_namespaced(client.clone()));
    for hour in 3..6 {
        if hour == 4 {
            pods.create(&PostParams::default(), &typed(&pod_on(&node, "scanner"))?).await?;
            pool.pass(start + SignedDuration::from_hours(hour)).await?;
            let scanner = pods.get("scanner").await?;
            assert!(scanner.metadata.deletion_timestamp.is_some());
            pods.delete("scanner", &DeleteParams::default().grace_period(0)).await?;
        }
        let (mut deletes, mut seen) = (false, Vec::new());
        for _ in 0..4 {
            let plan = pool.pass(start + SignedDuration::from_hours(hour)).await?;
            deletes |= plan.actions.contains(&Action::Delete { node: node.clone() });
            seen.push(plan.to_string());
            pool.nodes.tick().await?;
        }
        assert_eq!(deletes, hour == 5, "{seen:#?}");
    }
    Ok(())
}

#[tokio::test]
async fn only_a_newer_cluster_api_skips_a_pod() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pods = Api::<Pod>::default_namespaced(client.clone());
    for (name, is_evicted) in [("older", true), ("newer", false)] {
        let pool = Pool::create(client, name, 1, None).await?;
        let node = pool.all_nodes().await?[0].name_any();
        let mut pod = pod_on(&node, name);
        pod["metadata"]["labels"] = json!({ hcp_nodepool::drain::DRAIN_LABEL: "skip" });
        pods.create(&PostParams::default(), &typed(&pod)?).await?;
        if !is_evicted {
            let machines = objects(client, "cluster.x-k8s.io", "Machine", &machines_of(name));
            let deleting = json!({ "type": "Deleting", "status": "False", "reason": "NotDeleting", "message": "", "lastTransitionTime": now() });
            let status =
                Patch::Merge(json!({ "status": { "v1beta2": { "conditions": [deleting] } } }));
            for machine in machines.list(&ListParams::default()).await? {
                machines
                    .patch_status(&machine.name_any(), &PatchParams::default(), &status)
                    .await?;
            }
        }
        pool.start(&rolling(0, 1), "4.16.2").await?;
        let start = now();
        for minute in 0..4 {
            pool.pass(start + SignedDuration::from_mins(minute)).await?;
        }
        assert_eq!(
            pods.get(name).await?.metadata.deletion_timestamp.is_some(),
            is_evicted,
            "{name}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_new_timeout_leaves_system_pods_their_turn() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "held", 1, None).await?;
    let node = pool.all_nodes().await?[0].name_any();
    let pods = Api::<Pod>::default_namespaced(client.clone());
    let (mut job, mut router) = (pod_on(&node, "long"), pod_on(&node, "router"));
    job["metadata"]["labels"][hcp_nodepool::drain::DRAIN_LABEL] = "wait-completed".into();
    router["spec"]["priorityClassName"] = "system-cluster-critical".into();
    for pod in [job, router] {
        pods.create(&PostParams::default(), &typed(&pod)?).await?;
    }
    pool.start(&rolling(0, 1), "4.16.2").await?;
    let start = now();
    let after = |minutes| start + SignedDuration::from_mins(minutes);
    for minute in 0..8 {
        pool.pass(after(minute)).await?;
    }
    assert!(pods.get("router").await?.metadata.deletion_timestamp.is_none());
    pool.patch(&json!({ "spec": { "nodeDrainTimeout": "5m" } })).await?;
    for minute in 8..11 {
        assert_eq!(draining(&pool.pass(after(minute)).await?), Some(&*node));
        assert!(pods.get("router").await?.metadata.deletion_timestamp.is_some());
    }
    assert!(finds(&pool.pass(after(11)).await?, "drain-timed-out"));
    Ok(())
}

/// A pod whose budget never allows an eviction, and a pod that is replaced just before its eviction.
#[tokio::test]
async fn a_drain_ends_when_it_should() -> Result {
    let server = SERVER.share().await?;
    let env = &server.env;
    let mut pool = Pool::create(&server.client, "drained", 1, None).await?;
    let node = pool.all_nodes().await?[0].name_any();
    let pods = Api::<Pod>::default_namespaced(server.client.clone());
    let ready = json!({ "status": {
        "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }],
    } });
    let pod = |name| played_pod_on(&node, "drained", name);
    for name in ["db-0", "web-0"] {
        pods.create(&PostParams::default(), &typed(&pod(name))?).await?;
        pods.patch_status(name, &PatchParams::default(), &Patch::Merge(&ready)).await?;
    }
    let budgets = Api::<PodDisruptionBudget>::default_namespaced(server.client.clone());
    let budget = json!({ "metadata": { "name": "db" }, "spec": {
        "minAvailable": 1, "selector": { "matchLabels": { "app": "db-0" } },
    } });
    budgets.create(&PostParams::default(), &typed(&budget)?).await?;
    let full = json!({ "status": {
        "observedGeneration": 1, "expectedPods": 1, "currentHealthy": 1, "desiredHealthy": 1,
        "disruptionsAllowed": 0,
    } });
    budgets.patch_status("db", &PatchParams::default(), &Patch::Merge(full)).await?;

    let file = env.dir().join("web-0.json");
    std::fs::write(&file, pod("web-0").to_string())?;
    let mut replace = [&["delete", "--force", "--grace-period=0"][..], &["create"]].map(|args| {
        let mut kubectl = env.kubectl();
        kubectl.args(args).arg("--filename").arg(&file);
        kubectl
    });
    let mut evictions = 0;
    pool.client = faulty_client(&server.client, move |call| {
        if !call.path.ends_with("/web-0/eviction") {
            return None;
        }
        evictions += 1;
        if evictions == 1 {
            for kubectl in &mut replace {
                let output = kubectl.output().expect("kubectl");
                assert!(output.status.success(), "{output:?}");
            }
        }
        match evictions {
            2 => Some(KubeFault::Before(Harm::Status(429))),
            3 => Some(KubeFault::Before(Harm::Hang)),
            _ => Some(KubeFault::Before(Harm::Delay(Duration::from_secs(6)))),
        }
    })
    .0;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    let start = now();
    let after = |minutes| start + SignedDuration::from_mins(minutes);
    pool.pass(start).await?;
    for refused in ["another pod has this name", "too many requests"] {
        pool.pass(start).await?;
        assert!(pods.get("web-0").await?.metadata.deletion_timestamp.is_none(), "{refused}");
    }
    // The API server does not answer about web-0, and web-1 leaves nevertheless.
    pods.create(&PostParams::default(), &typed(&pod("web-1"))?).await?;
    pool.pass(start).await?;
    assert!(pods.get("web-0").await?.metadata.deletion_timestamp.is_none());
    assert!(pods.get("web-1").await?.metadata.deletion_timestamp.is_some());
    pool.pass(after(1)).await?;
    assert!(pods.get("web-0").await?.metadata.deletion_timestamp.is_some());
    pool.nodes.tick().await?;

    let asked = refuse_evictions(&mut pool);
    assert!(finds(&pool.pass(after(4)).await?, "drain-blocked") && asked.struck() > 0);
    assert_eq!(condition(&pool, STALLED).await?.status, ConditionStatus::False);
    // Without a timeout, the drain lasts forever.
    let mut minutes = 4..;
    for timeout in [Value::Null, "0s".into()] {
        pool.patch(&json!({ "spec": { "nodeDrainTimeout": timeout } })).await?;
        for minute in minutes.by_ref().take(10) {
            assert!(finds(&pool.pass(after(minute)).await?, "drain-blocked"));
        }
    }
    let stalled = condition(&pool, STALLED).await?;
    let blocker = "waits for default/db-0 (PodDisruptionBudget db allows no disruption)";
    assert!(stalled.message().contains(blocker), "{stalled}");
    // The time counts from the start of the drain, not from the change of the timeout. An hour without a pass does not count.
    pool.patch(&json!({ "spec": { "nodeDrainTimeout": "30m" } })).await?;
    assert!(finds(&pool.pass(after(90)).await?, "drain-blocked"));
    pool.patch(&json!({ "spec": { "nodeDrainTimeout": "20m" } })).await?;
    // The machine cannot be deleted. Meanwhile, a person gives the pods more time.
    let machine = format!("/machines/{node}");
    pool.client = faulty_client(&server.client, move |call| {
        call.path.ends_with(&machine).then_some(KubeFault::Before(Harm::Status(500)))
    })
    .0;
    pool.pass(after(90)).await.expect_err("a refusal");
    refuse_evictions(&mut pool);
    pool.patch(&json!({ "spec": { "nodeDrainTimeout": "60m" } })).await?;
    for minute in 91..110 {
        assert!(finds(&pool.pass(after(minute)).await?, "drain-blocked"));
    }
    pool.patch(&json!({ "spec": { "nodeDrainTimeout": "20m" } })).await?;
    let over = pool.pass(after(110)).await?;
    assert!(finds(&over, "drain-timed-out"), "{over}");
    assert!(matches!(over.actions[..], [Action::Delete { .. }]), "{over}");
    assert!(pool.nodes.capi("Machine").get(&node).await?.annotations().contains_key(NO_DRAIN));
    pool.roll(&rolling(0, 1), "4.16.2").await
}

#[tokio::test]
async fn a_person_may_take_a_node_back() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "opened", 2, None).await?;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    let plan = pool.pass(now()).await?;
    let first = draining(&plan).ok_or("no drain")?;
    let nodes = Api::<Node>::all(client.clone());
    for node in pool.all_nodes().await? {
        let (name, is_first) = (node.name_any(), node.name_any() == first);
        if is_first {
            nodes.uncordon(&name).await?
        } else {
            nodes.cordon(&name).await?
        };
    }
    // Only the first node serves now, so it must stay.
    let plan = pool.pass(now()).await?;
    assert!(plan.actions.contains(&Action::Uncordon { node: first.to_owned() }), "{plan}");
    assert!(draining(&plan).is_some_and(|second| second != first), "{plan}");
    Ok(())
}

/// For a controller whose clock is an hour behind, the drain begins before the machine exists.
#[tokio::test]
async fn a_clock_that_is_behind_leaves_no_cordon() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "behind", 2, None).await?;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    for _ in 0..2 {
        pool.pass(now() - SignedDuration::from_hours(1)).await?;
    }
    pool.roll(&rolling(0, 1), "4.15.9").await?;
    pool.assert_whole(2).await
}

/// A hosted cluster is moved while a node is drained: its machine is created again, elsewhere.
#[tokio::test]
async fn a_drain_of_an_earlier_machine_leaves_no_cordon() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "moved", 2, None).await?;
    for passes in [0, 1] {
        pool.start(&rolling(0, 1), "4.16.2").await?;
        let plan = pool.pass(now()).await?;
        let node = draining(&plan).ok_or("no drain")?;
        let earlier = json!({ "hcp-nodepool/drain-started": "2026-01-01T00:00:00Z" });
        let earlier = Patch::Merge(json!({ "metadata": { "annotations": earlier } }));
        Api::<Node>::all(client.clone()).patch(node, &PatchParams::default(), &earlier).await?;
        for _ in 0..passes {
            assert_eq!(draining(&pool.pass(now()).await?), Some(node));
        }
        pool.roll(&rolling(0, 1), "4.15.9").await?;
        pool.assert_whole(2).await?;
    }
    Ok(())
}

/// A kubelet can report more often than slow evictions end.
#[tokio::test]
async fn a_node_that_changes_during_each_pass_is_drained() -> Result {
    let server = SERVER.share().await?;
    let env = &server.env;
    let mut pool = Pool::create(&server.client, "beating", 2, None).await?;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    let mut kubectl = env.kubectl();
    kubectl.args(["label", "nodes", "--selector", &format!("{NODE_POOL}=beating"), "beat=1"]);
    pool.client = faulty_client(&server.client, move |call| {
        if call.path.ends_with("/eviction") {
            kubectl.output().expect("kubectl");
        }
        None
    })
    .0;
    for _ in 0..PASSES {
        pool.pass(now()).await?;
        let nodes = pool.all_nodes().await?;
        if nodes.iter().any(|node| node.labels().contains_key("beat")) {
            assert!(
                nodes
                    .iter()
                    .any(|it| it.annotations().contains_key("hcp-nodepool/drain-continued"))
            );
            return Ok(());
        }
        pool.nodes.tick().await?;
    }
    Err("no pod was evicted".into())
}

/// Somebody uncordons a drained node when the controller has just read it.
#[tokio::test]
async fn a_node_that_is_taken_back_at_the_last_moment_stays() -> Result {
    let server = SERVER.share().await?;
    let env = &server.env;
    let mut pool = Pool::create(&server.client, "late", 1, None).await?;
    let in_place = json!({ "update": { "inPlace": { "maxUnavailable": 1 } } });
    for strategy in [in_place, rolling(0, 1)] {
        pool.start(&strategy, "4.16.2").await?;
        let node = pool.all_nodes().await?[0].name_any();
        assert_eq!(draining(&pool.pass(now()).await?), Some(&*node));
        let mut kubectl = env.kubectl();
        kubectl.args(["uncordon", &node]);
        pool.client = faulty_client(&server.client, move |call| {
            // This is the last read of a pass.
            if call.path.contains("/hostedclusters/") {
                assert!(kubectl.output().expect("kubectl").status.success());
            }
            None
        })
        .0;
        let refused = pool.pass(now()).await.expect_err("a refusal");
        assert!(refused.is_conflict(), "{refused}");
        pool.client = server.client.clone();
        pool.nodes.tick().await?;
        pool.assert_whole(1).await?;
    }
    Ok(())
}

/// A restore from a backup has lost the status of a machine. Later, a new machine gets the name of an earlier node.
#[tokio::test]
async fn a_machine_without_a_node_is_not_deleted_if_it_may_have_one() -> Result {
    // A new node of any other test could be the node of that machine.
    let server = server::new_server().share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "lost", 1, None).await?;
    let machines = objects(client, CLUSTER_API, "Machine", "clusters-lost");
    let (nodes, parameters) = (Api::<Node>::all(client.clone()), PatchParams::default());
    let name = pool.all_nodes().await?[0].name_any();
    let status = |node: Value| Patch::Merge(json!({ "status": { "nodeRef": node } }));
    machines.patch_status(&name, &parameters, &status(Value::Null)).await?;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    for label in [None, Some("lost")] {
        let label = json!({ "metadata": { "labels": { NODE_POOL: label } } });
        nodes.patch(&name, &parameters, &Patch::Merge(label)).await?;
        let refused = pool.pass(now()).await.expect_err("a refusal").to_string();
        assert!(refused.contains(&format!("and may be {name}")), "{refused}");
    }
    let other = serde_json::from_value(json!({ "metadata": { "name": "another" } }))?;
    nodes.create(&PostParams::default(), &other).await?;
    let refused = pool.pass(now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains("another") && refused.contains(&format!(", {name}")), "{refused}");
    nodes.delete("another", &DeleteParams::default()).await?;
    let id = Patch::Merge(json!({ "spec": { "providerID": "aws:///eu-west-1a/i-1" } }));
    machines.patch(&name, &parameters, &id).await?;
    nodes.patch(&name, &parameters, &id).await?;
    pool.pass(now()).await?;
    assert!(!serves(&nodes.get(&name).await?), "the node is not drained");
    assert!(machines.get(&name).await?.metadata.deletion_timestamp.is_none());

    let finalizers = Patch::Merge(json!({ "metadata": { "finalizers": null } }));
    machines.patch(&name, &parameters, &finalizers).await?;
    machines.delete(&name, &DeleteParams::default()).await?;
    let down = json!({ "status": { "conditions": [{ "type": "Ready", "status": "Unknown" }] } });
    nodes.patch_status(&name, &parameters, &Patch::Merge(down)).await?;
    let joined = nodes.get(&name).await?.creation_timestamp().ok_or("no time")?.0;
    eventually("another second", Duration::from_secs(60), async || {
        (now().duration_since(joined) > SignedDuration::from_secs(1)).then_some(())
    })
    .await?;
    assert_eq!(pool.pass(now()).await?.actions, [Action::Create { count: 1 }]);
    let new = machines.list(&ListParams::default()).await?.items[0].name_any();
    machines.patch_status(&new, &parameters, &status(json!({ "name": name }))).await?;
    let refused = pool.pass(now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains("has no node of any machine"), "{refused}");
    Ok(())
}

/// A machine has never joined, and the node of an earlier one still exists. Neither has a `providerID`.
#[tokio::test]
async fn a_node_that_is_left_over_keeps_no_machine() -> Result {
    // A new node of any other test could be the node of that machine.
    let server = server::new_server().share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "left", 2, None).await?;
    let machines = objects(client, CLUSTER_API, "Machine", "clusters-left");
    let (nodes, parameters) = (Api::<Node>::all(client.clone()), PatchParams::default());
    let name = pool.all_nodes().await?[0].name_any();
    let unknown = Patch::Merge(json!({ "status": { "nodeRef": null } }));
    machines.patch_status(&name, &parameters, &unknown).await?;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    for (minutes, goes) in [(14, false), (16, true)] {
        let since = now() - SignedDuration::from_mins(minutes);
        let silent = json!({
            "type": "Ready", "status": "Unknown", "lastTransitionTime": format!("{since:.0}"),
        });
        let silent = Patch::Merge(json!({ "status": { "conditions": [silent] } }));
        nodes.patch_status(&name, &parameters, &silent).await?;
        assert_eq!(pool.pass(now()).await.is_ok(), goes);
        assert_eq!(machines.get(&name).await?.metadata.deletion_timestamp.is_some(), goes);
    }
    Ok(())
}

/// A pool whose machines Cluster API creates, as `HyperShift` sets it up.
#[tokio::test]
async fn cluster_api_may_keep_the_machines() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "kept", 3, Some(3)).await?;
    pool.start(&rolling(1, 0), "4.16.2").await?;
    let refused = pool.pass(now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains("use a rolling update with maxSurge 0"), "{refused}");
    pool.roll(&rolling(0, 1), "4.16.2").await?;
    pool.assert_whole(3).await?;
    others_must_do_their_part(&pool).await?;

    // Cluster API drains a node of another pool.
    let machines = objects(client, CLUSTER_API, "Machine", "clusters-kept");
    let other = machines.list(&ListParams::default()).await?.items[0].name_any();
    let of_other = json!({ "metadata": { "annotations": { NODE_POOL: "clusters/other" } } });
    machines.patch(&other, &PatchParams::default(), &Patch::Merge(of_other)).await?;
    machines.delete(&other, &DeleteParams::default()).await?;
    let mut limited = rolling(0, 2);
    limited["maxDrains"] = 1.into();
    pool.start(&limited, "4.17.1").await?;
    let plan = pool.pass(now()).await?;
    assert!(draining(&plan).is_none() && finds(&plan, "drain-limit"), "{plan}");

    // Somebody gives the pool back to HyperShift in the middle of a drain.
    pool.start(&rolling(0, 2), "4.17.1").await?;
    assert!(draining(&pool.pass(now()).await?).is_some());
    let deployments = objects(client, CLUSTER_API, "MachineDeployment", "clusters-kept");
    let by_itself = json!({ "spec": { "strategy": { "type": "RollingUpdate" } } });
    deployments.patch("kept", &PatchParams::default(), &Patch::Merge(&by_itself)).await?;
    pool.patch(&json!({ "metadata": { "annotations": { STRATEGY: null } } })).await?;
    assert!(matches!(pool.pass(now()).await, Err(ControllerError::NotOurs)));
    pool.assert_whole(3).await?;
    assert!(condition(&pool, STALLED).await.is_err());

    // The same happens while a machine is being deleted.
    deployments
        .patch(
            "kept",
            &PatchParams::default(),
            &Patch::Merge(json!({ "spec": { "strategy": { "type": "OnDelete" } } })),
        )
        .await?;
    pool.start(&rolling(0, 1), "4.17.1").await?;
    pool.pass_until(|plan| plan.actions.iter().any(|it| matches!(it, Action::Delete { .. })))
        .await?;
    deployments.patch("kept", &PatchParams::default(), &Patch::Merge(&by_itself)).await?;
    pool.patch(&json!({ "metadata": { "annotations": { STRATEGY: null } } })).await?;
    assert!(matches!(pool.pass(now()).await, Err(ControllerError::NotOurs)));
    assert_eq!(pool.all_nodes().await?.iter().filter(|node| !serves(node)).count(), 1);
    // Cluster API drains the node again if somebody uncordons it.
    let all = machines.list(&ListParams::default()).await?;
    assert!(all.iter().all(|it| !it.annotations().contains_key(NO_DRAIN)));

    // HyperShift scales the pool from zero a moment after somebody has changed the NodePool.
    let pool = Pool::create(client, "empty", 0, Some(0)).await?;
    pool.patch(&json!({ "spec": { "replicas": 3 } })).await?;
    assert_eq!(pool.pass(now()).await?.actions, []);
    // Cluster API is asked for the machines, but does not run.
    pool.nodes.set_release("4.15.9", 3).await?;
    assert!(!finds(&pool.pass(now()).await?, "no-progress"));
    assert!(finds(&pool.pass(now() + SignedDuration::from_hours(2)).await?, "no-progress"));
    // HyperShift updates this one by itself.
    let pools = Api::<NodePool>::namespaced(client.clone(), "clusters");
    let mut in_place = pools.get("empty").await?;
    in_place.metadata = ObjectMeta { name: Some("in-place".to_owned()), ..ObjectMeta::default() };
    in_place.spec.management.upgrade_type = UpgradeType::InPlace;
    in_place.spec.management.replace = None;
    pools.create(&PostParams::default(), &in_place).await?;
    let left_alone = pool.controller(client).reconcile("in-place", now()).await;
    assert!(matches!(left_alone, Err(ControllerError::NotOurs)));
    let windows = json!({ "metadata": { "annotations": { STRATEGY: "{windows: []}" } } });
    pools.patch("in-place", &PatchParams::default(), &Patch::Merge(windows)).await?;
    let refused = pool.controller(client).reconcile("in-place", now()).await;
    assert!(matches!(refused, Err(ControllerError::Refused(_))), "{refused:?}");
    Ok(())
}

/// Cluster API removes no machines, and then `HyperShift` writes no new template.
async fn others_must_do_their_part(pool: &Pool) -> Result {
    let later = now() + SignedDuration::from_hours(2);
    pool.nodes.set_release("4.16.3", 1).await?;
    assert_eq!(pool.pass(now()).await?.actions, []);
    pool.nodes.set_release("4.16.2", 0).await?;
    assert!(!pool.pass(now()).await?.finished);
    assert!(finds(&pool.pass(later).await?, "no-progress"));
    pool.nodes.set_release("4.16.2", 3).await?;
    let pools = Api::<NodePool>::namespaced(pool.admin.clone(), "clusters");
    for (version, is_finished) in [("4.15.9".into(), false), (Value::Null, true)] {
        let status = Patch::Merge(json!({ "status": { "version": version } }));
        pools.patch_status(pool.name, &PatchParams::default(), &status).await?;
        let plan = pool.pass(later).await?;
        assert_eq!((plan.finished, finds(&plan, "not-accepted")), (is_finished, !is_finished));
    }
    // HyperShift cannot write the MachineDeployment after a change of the spec.
    let changed = pool.patch(&json!({ "spec": { "replicas": 9 } })).await?;
    assert!(finds(&pool.pass(later).await?, "not-accepted"));
    pool.patch(&json!({ "spec": { "replicas": 3 } })).await?;
    pool.nodes.set_release("4.16.3", 3).await?;
    let repairs = json!({
        "type": "AutorepairEnabled", "status": "False", "reason": "AsExpected",
        "observedGeneration": changed.metadata.generation, "lastTransitionTime": format!("{:.0}", now()),
    });
    for (conditions, drains) in [(json!([repairs]), false), (json!([]), true)] {
        let status = Patch::Merge(json!({ "status": { "conditions": conditions } }));
        pools.patch_status(pool.name, &PatchParams::default(), &status).await?;
        assert_eq!(draining(&pool.pass(now()).await?).is_some(), drains);
    }
    pool.roll(&rolling(0, 1), "4.16.2").await?;
    Ok(())
}

#[tokio::test]
async fn an_update_in_place_leaves_the_machines_alone() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "sized", 2, None).await?;
    let in_place = json!({ "update": { "inPlace": { "maxUnavailable": 1 } } });
    pool.roll(&in_place, "4.16.2").await?;
    // A node that registers again has only the annotations of its daemon. Later, the daemon finds a changed file.
    let lost = json!({ "hcp-nodepool/update-started": null, "machineconfiguration.openshift.io/state": "Degraded" });
    let lost = json!({ "metadata": { "annotations": lost } });
    let name = pool.all_nodes().await?[0].name_any();
    Api::<Node>::all(client.clone())
        .patch(&name, &PatchParams::default(), &Patch::Merge(lost))
        .await?;
    assert!(pool.pass(now()).await?.finished);
    let template = json!({ "spec": { "template": { "spec": { "failureDomain": "b" } } } });
    let deployments = objects(client, CLUSTER_API, "MachineDeployment", "clusters-sized");
    deployments.patch("sized", &PatchParams::default(), &Patch::Merge(template)).await?;
    let plan = pool.pass(now()).await?;
    assert!(plan.finished && finds(&plan, "old-machine"), "{plan}");
    // Another strategy replaces them.
    pool.start(&rolling(0, 1), "4.16.2").await?;
    assert!(draining(&pool.pass(now()).await?).is_some());

    // Somebody deletes a node, so that it registers again. Its machine still has the first revision.
    let pool = Pool::create(client, "vanished", 2, None).await?;
    pool.roll(&in_place, "4.16.2").await?;
    let name = pool.all_nodes().await?[0].name_any();
    Api::<Node>::all(client.clone()).delete(&name, &DeleteParams::default()).await?;
    let plan = pool.pass(now()).await?;
    assert!(plan.actions.is_empty() && !plan.finished, "{plan}");
    Ok(())
}

/// A program that looks after many clusters mixes up their clients. The other cluster is empty, and then has a node with the same name.
#[tokio::test]
async fn the_client_of_another_cluster_harms_no_machine() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "mixed", 2, None).await?;
    let name = pool.all_nodes().await?[0].name_any();
    let machines = objects(client, CLUSTER_API, "Machine", "clusters-mixed");
    let id = |id: &str| json!({ "metadata": { "name": name }, "spec": { "providerID": id } });
    machines.patch(&name, &PatchParams::default(), &Patch::Merge(id("aws:///a/i-1"))).await?;
    pool.start(&rolling(0, 2), "4.16.2").await?;
    let env = KubeEnv::builder().start().await?;
    let other = env.client();
    let is_refused = async |hosted: &Client, problem: &str| {
        let machines = ClusterApi::new(client.clone(), hosted.clone(), "clusters-mixed");
        let (management, hosted) = (client.clone(), other.clone());
        let controller = Controller::new(management, hosted, "clusters", "mixed", machines);
        let refused = controller.reconcile("mixed", now()).await.expect_err("a refusal");
        assert!(refused.to_string().contains(problem), "{refused}");
    };
    is_refused(client, "has no node mixed-").await;
    is_refused(&other, "has no node of any machine").await;
    let nodes = Api::<Node>::all(other.clone());
    nodes.create(&PostParams::default(), &typed(&id("aws:///a/i-2"))?).await?;
    is_refused(&other, "has no node of any machine").await;
    let all = machines.list(&ListParams::default()).await?;
    assert!(all.iter().all(|it| it.metadata.deletion_timestamp.is_none()));
    Ok(())
}

/// The annotation with the number of nodes is lost, for example because somebody applies a file without it.
#[tokio::test]
async fn a_pool_that_loses_its_number_keeps_its_nodes() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "pruned", 2, None).await?;
    pool.patch(&json!({ "metadata": { "annotations": { REPLICAS: null } } })).await?;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    let refused = pool.pass(now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains("Cluster API would not replace machine pruned-"), "{refused}");
    // The same holds if Cluster API rolls out the pool by itself from now on.
    let by_itself = Patch::Merge(json!({ "spec": { "strategy": { "type": "RollingUpdate" } } }));
    pool.nodes
        .capi("MachineDeployment")
        .patch("pruned", &PatchParams::default(), &by_itself)
        .await?;
    pool.patch(&json!({ "metadata": { "annotations": { STRATEGY: null } } })).await?;
    assert_eq!(pool.pass(now()).await.expect_err("a refusal").to_string(), refused);
    the_controller_of_another_cluster_refuses_a_pool(&pool).await?;
    pool.assert_whole(2).await
}

/// A provider of somebody else, for a pool that scales itself.
struct NoMachines;

impl MachineProvider for NoMachines {
    async fn list(&self, _: &NodePool) -> std::result::Result<Machines, ControllerError> {
        Ok(Machines::default())
    }

    async fn create(
        &self,
        _: &NodePool,
        _: &str,
        _: u32,
    ) -> std::result::Result<(), ControllerError> {
        Ok(())
    }

    async fn delete(&self, _: &Machine) -> std::result::Result<(), ControllerError> {
        Ok(())
    }

    async fn update(
        &self,
        _: &Machine,
        _: &str,
        _: Timestamp,
    ) -> std::result::Result<(), ControllerError> {
        Ok(())
    }
}

#[tokio::test]
async fn nobody_guesses_the_number_of_nodes() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "own", 0, None).await?;
    let spec = json!({ "replicas": null, "autoScaling": { "min": 1, "max": 3 } });
    pool.patch(&json!({ "metadata": { "annotations": { REPLICAS: null } }, "spec": spec })).await?;
    let controller =
        Controller::new(client.clone(), client.clone(), "clusters", pool.name, NoMachines);
    let refused = controller.reconcile(pool.name, now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains("own is autoscaled"), "{refused}");
    Ok(())
}

/// A program that looks after many clusters asks the wrong controller. It would not see the pause of the pool's own cluster.
async fn the_controller_of_another_cluster_refuses_a_pool(pool: &Pool) -> Result {
    let client = &pool.client;
    let machines = ClusterApi::new(client.clone(), client.clone(), machines_of(pool.name));
    let other = Controller::new(client.clone(), client.clone(), "clusters", "other", machines);
    let refused = other.reconcile(pool.name, now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains(
        "belongs to HostedCluster pruned, but this controller manages HostedCluster other"
    ));
    Ok(())
}

/// Two hosted clusters with one name have pools with one name, and the controller gets the machines of the wrong one.
#[tokio::test]
async fn the_template_of_another_pool_makes_no_machines() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let pool = Pool::create(client, "foreign", 0, None).await?;
    let of_other = json!({ "metadata": { "annotations": { NODE_POOL: "staging/foreign" } } });
    let template = json!({ "spec": { "template": of_other } });
    let deployments = objects(client, CLUSTER_API, "MachineDeployment", "clusters-foreign");
    deployments.patch("foreign", &PatchParams::default(), &Patch::Merge(template)).await?;
    pool.patch(&json!({ "metadata": { "annotations": { REPLICAS: "2" } } })).await?;
    let refused = pool.pass(now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains("for NodePool staging/foreign and not for clusters/foreign"));
    Ok(())
}

/// The controller has no permission for leases at first. Later, somebody deletes a node of the finished pool.
#[tokio::test]
async fn a_pool_says_at_once_what_is_wrong() -> Result {
    let server = SERVER.share().await?;
    tokio::time::pause();
    let client = &frozen_clock_client(&server.client);
    let pool = Pool::create(client, "silent", 1, None).await?;
    let (forbidden, _) = faulty_client(client, |call| {
        call.path.contains("/leases").then_some(KubeFault::Before(Harm::Status(403)))
    });
    tokio::select! {
        () = pool.controller(&forbidden).run() => {}
        told = told(&pool, STALLED, 60, |text| text.contains("cannot take lease")) => told?,
    }
    // The first list of the pools is never answered.
    let mut lists = 0..;
    let (slow, _) = faulty_client(client, move |call| {
        let is_list = call.path.ends_with("/nodepools") && !call.query.contains("watch=");
        (is_list && lists.next() == Some(0)).then_some(KubeFault::Before(Harm::Hang))
    });
    let tells = async {
        // Tokio's clock is paused, so this takes no time.
        sleep(Duration::from_secs(120)).await;
        told(&pool, PROGRESSING, 60, |text| text.contains("finished")).await?;
        // Without an event, the next pass is minutes away.
        sleep(Duration::from_secs(5)).await;
        let node = pool.all_nodes().await?[0].name_any();
        Api::<Node>::all(client.clone()).delete(&node, &DeleteParams::default()).await?;
        told(&pool, PROGRESSING, 10, |text| !text.contains("finished")).await
    };
    tokio::select! {
        () = pool.controller(&slow).run() => Ok(()),
        told = tells => told,
    }
}

/// The API server accepts the duration `1d`, but Go cannot parse it. The controller starts after that edit.
#[tokio::test]
async fn a_pool_that_cannot_be_read_says_so() -> Result {
    let server = SERVER.share().await?;
    tokio::time::pause();
    let client = &frozen_clock_client(&server.client);
    let pool = Pool::create(client, "garbled", 1, None).await?;
    let pools = objects(client, "hypershift.openshift.io", "NodePool", "clusters");
    let set = async |timeout| {
        let patch = Patch::Merge(json!({ "spec": { "nodeDrainTimeout": timeout } }));
        pools.patch(pool.name, &PatchParams::default(), &patch).await
    };
    set("1d").await?;
    let (sender, mut errors) = tokio::sync::mpsc::unbounded_channel();
    let controller = pool.controller(client).with_listener(move |name, error| {
        if name == "garbled" {
            drop(sender.send(error));
        }
    });
    let tells = async {
        let error = errors.recv().await.flatten().ok_or("no error")?;
        assert!(error.contains("garbled cannot be read") && error.contains("1d"), "{error}");
        assert!(error.contains("correct this value in spec.nodeDrainTimeout"), "{error}");
        let status = pools.get(pool.name).await?.data["status"].to_string();
        assert!(status.contains("cannot be read") && !status.contains("Finished"), "{status}");
        set("24h").await?;
        told(&pool, PROGRESSING, 60, |text| text.contains("finished")).await
    };
    tokio::select! {
        () = controller.run() => Err("the controller has ended".into()),
        told = tells => told,
    }
}

/// The clock of the controller is an hour behind, and a node has been down for an hour.
#[tokio::test]
async fn the_clock_of_the_api_server_counts() -> Result {
    let server = SERVER.share().await?;
    tokio::time::pause();
    let client = &frozen_clock_client(&server.client);
    let pool = Pool::create(client, "timed", 3, None).await?;
    let mut repairs = rolling(0, 1);
    repairs["repairAfter"] = "50m".into();
    pool.start(&repairs, "4.15.9").await?;
    let (nodes, node) = (Api::<Node>::all(client.clone()), pool.all_nodes().await?[0].name_any());
    let down = json!({ "type": "Ready", "status": "False", "lastTransitionTime": format!("{:.0}", now()) });
    let down = Patch::Merge(json!({ "status": { "conditions": [down] } }));
    nodes.patch_status(&node, &PatchParams::default(), &down).await?;
    let server = fast_clock_client(client, SignedDuration::from_hours(1));
    let is_drained = async || {
        let node = nodes.get(&node).await.ok()?;
        (node.spec?.unschedulable == Some(true)).then_some(())
    };
    tokio::select! {
        () = pool.controller(&server).run() => Ok(()),
        drained = eventually("a drain", Duration::from_secs(60), is_drained) => Ok(drained?),
    }
}

/// Two replicas run. The one that acts is killed, and its successor loses its connection. Every answer takes two seconds. Tokio's clock
/// is paused, so nobody waits for that, or for the lease to expire.
#[tokio::test]
async fn one_replica_acts_and_another_takes_over() -> Result {
    let server = SERVER.share().await?;
    tokio::time::pause();
    let client = &frozen_clock_client(&server.client);
    let pool = Pool::create(client, "shared", 2, None).await?;
    let writers = Arc::new(Mutex::new(Vec::new()));
    let cut_off = Arc::new(AtomicUsize::new(usize::MAX));
    let mut tasks = JoinSet::new();
    let mut start = |replica: usize| {
        let (writers, cut_off) = (Arc::clone(&writers), Arc::clone(&cut_off));
        let (client, _) = faulty_client(client, move |call| {
            if call.write.is_some() && !call.path.contains("/leases") {
                let mut writers = writers.lock().expect("no panic");
                if writers.last() != Some(&replica) {
                    writers.push(replica);
                }
            }
            // No answer is worse than an error.
            let is_cut_off = cut_off.load(Ordering::SeqCst) == replica;
            let harm = if is_cut_off { Harm::Hang } else { Harm::Delay(Duration::from_secs(2)) };
            Some(KubeFault::Before(harm))
        });
        tasks.spawn(pool.controller(&client).run())
    };
    let mut replicas = vec![start(0), start(1)];
    let time_passes = async {
        loop {
            pool.nodes.tick().await?;
            sleep(Duration::from_secs(5)).await;
        }
    };
    let rolls = async {
        for release in ["4.16.2", "4.17.1", "4.18.1"] {
            pool.start(&rolling(1, 0), release).await?;
            let is_done = |text: &str| text.contains(release) && text.contains("finished");
            told(&pool, PROGRESSING, 1200, is_done).await?;
            let acts = *writers.lock().expect("no panic").last().ok_or("nobody acts")?;
            match release {
                "4.16.2" => {
                    replicas[acts].abort();
                    replicas.push(start(2));
                }
                _ => cut_off.store(acts, Ordering::SeqCst),
            }
        }
        Result::Ok(())
    };
    tokio::select! {
        ended = time_passes => ended,
        ended = rolls => ended,
    }?;
    let mut writers = writers.lock().expect("no panic").clone();
    assert_eq!(writers.len(), 3, "a replica acts again after another: {writers:?}");
    writers.sort_unstable();
    assert_eq!(writers, [0, 1, 2]);
    Ok(())
}

const NO_DRAIN: &str = "machine.cluster.x-k8s.io/exclude-node-draining";
const HYPERSHIFT: &str = "hypershift.openshift.io";
const CLUSTER_API: &str = "cluster.x-k8s.io";

fn resource(group: &str, kind: &str) -> ApiResource {
    ApiResource::from_gvk(&GroupVersionKind::gvk(group, "v1beta1", kind))
}

fn objects(client: &Client, group: &str, kind: &str, namespace: &str) -> Api<DynamicObject> {
    Api::namespaced_with(client.clone(), namespace, &resource(group, kind))
}

async fn condition(pool: &Pool, kind: &str) -> Result<Condition> {
    let pool = pool.patch(&json!({})).await?;
    Ok(find(pool.conditions(), kind).ok_or("no condition")?.clone())
}

/// Waits until a condition of a pool has such a message.
async fn told(pool: &Pool, kind: &str, seconds: u64, is_meant: impl Fn(&str) -> bool) -> Result {
    let ask = async || {
        if is_meant(condition(pool, kind).await.ok()?.message()) {
            return Some(());
        }
        // The clock is paused. A question in every moment that nobody waits for would keep the API server busy.
        sleep(Duration::from_secs(1)).await;
        None
    };
    Ok(eventually(kind, Duration::from_secs(seconds), ask).await?)
}

fn finds(plan: &Plan, rule: &str) -> bool {
    plan.findings.iter().any(|finding| finding.rule.id() == rule)
}

/// The first node that a plan drains.
fn draining(plan: &Plan) -> Option<&str> {
    plan.actions.iter().find(|it| matches!(it, Action::Drain { .. }))?.node()
}

/// Pods that never leave, an update without a reboot, a pool that has no machines yet, and a clock that jumps.
#[tokio::test]
async fn rare_states_neither_hold_a_rollout_up_nor_speed_it_up() -> Result {
    let env = KubeEnv::builder().start().await?;
    env.install_crds(&[crds(), PlayedNodes::definitions()?].concat()).await?;
    for namespace in ["clusters", "clusters-crowded", "clusters-quick", "clusters-jumping"] {
        env.create_namespace(namespace).await?;
    }
    tokio::time::pause();
    let client = frozen_clock_client(&env.client());
    let (nodes, parameters) = (Api::<Node>::all(client.clone()), PatchParams::default());

    // A webhook may hold evictions for longer than a pass.
    let mut pool = Pool::create(&client, "crowded", 1, None).await?;
    let node = pool.all_nodes().await?[0].name_any();
    let pods = Api::<Pod>::default_namespaced(client.clone());
    for name in (10..21).map(|number| format!("vm-{number}")).chain(["web".to_owned()]) {
        pods.create(&PostParams::default(), &typed(&pod_on(&node, &name))?).await?;
    }
    pool.client = faulty_client(&client, |call| {
        call.path.contains("/pods/vm-").then_some(KubeFault::Before(Harm::Hang))
    })
    .0;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    let start = now();
    for second in 0..4 {
        pool.pass(start + SignedDuration::from_secs(second)).await?;
    }
    assert!(pods.get("web").await?.metadata.deletion_timestamp.is_some());

    let pool = Pool::create(&client, "quick", 2, None).await?;
    let in_place = json!({ "update": { "inPlace": { "maxUnavailable": 1 } }, "soak": "1h" });
    pool.start(&in_place, "4.16.2").await?;
    let after = |minutes: i64| start + SignedDuration::from_mins(120 + minutes);
    let update = |plan: &Plan| match plan.actions.as_slice() {
        [Action::Update { node }] => Some(node.clone()),
        _ => None,
    };
    let mut plan = pool.pass(after(0)).await?;
    for _ in 0..PASSES {
        if update(&plan).is_some() {
            break;
        }
        pool.nodes.tick().await?;
        plan = pool.pass(after(0)).await?;
    }
    let updated = update(&plan).ok_or("no update")?;
    let daemon = |field| format!("machineconfiguration.openshift.io/{field}");
    let revision = nodes.get(&updated).await?.annotations()[&daemon("desiredConfig")].clone();
    let done = json!({ daemon("currentConfig"): revision, daemon("state"): "Done" });
    let done = Patch::Merge(json!({ "metadata": { "annotations": done } }));
    nodes.patch(&updated, &parameters, &done).await?;
    assert_eq!(pool.pass(after(1)).await?.actions, [Action::Uncordon { node: updated }]);
    assert_eq!(pool.pass(after(59)).await?.actions, [], "the updated node soaks");
    assert!(draining(&pool.pass(after(60)).await?).is_some());

    // HyperShift has not created the MachineDeployment of this pool yet.
    let pools = Api::<NodePool>::namespaced(client.clone(), "clusters");
    let mut young = pools.get("quick").await?;
    young.metadata = ObjectMeta { name: Some("young".to_owned()), ..ObjectMeta::default() };
    pools.create(&PostParams::default(), &young).await?;
    let left_alone = pool.controller(&client).reconcile("young", now()).await;
    assert!(matches!(left_alone, Err(ControllerError::NotOurs)));

    env.create_namespace(&machines_of("careful")).await?;
    nothing_is_deleted_on_a_mistake(&client).await?;
    env.create_namespace(&machines_of("guarded")).await?;
    respects_cluster_api(&client).await?;
    env.create_namespace(&machines_of("vanished")).await?;
    a_vanished_node_is_repaired_in_time(&client).await?;

    let pool = Pool::create(&client, "jumping", 3, None).await?;
    let plan = pool.pass(now()).await?;
    assert!(plan.look_again > Some(now() + SignedDuration::from_mins(4)), "{plan}");
    let mut repairs = rolling(0, 1);
    repairs["repairAfter"] = "50m".into();
    pool.start(&repairs, "4.15.9").await?;
    let node = pool.all_nodes().await?[0].name_any();
    let down = json!({ "type": "Ready", "status": "False", "lastTransitionTime": format!("{:.0}", now()) });
    let down = Patch::Merge(json!({ "status": { "conditions": [down] } }));
    nodes.patch_status(&node, &parameters, &down).await?;
    let requests = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&requests);
    let server = hcp_testkit::jumping_clock_client(&client, move || {
        // Each look at the lease takes two requests. Only the first one gets the right time.
        SignedDuration::from_hours(i64::from(counted.fetch_add(1, Ordering::SeqCst) > 1))
    });
    let has_looked = async || (requests.load(Ordering::SeqCst) > 6).then_some(());
    tokio::select! {
        () = pool.controller(&server).run() => {}
        looked = eventually("four looks", Duration::from_secs(120), has_looked) => looked?,
    }
    assert!(nodes.get(&node).await?.spec.is_none_or(|spec| spec.unschedulable != Some(true)));
    Ok(())
}

/// The controller must not evict. Then `HyperShift` refuses a rollback. Then Cluster API is late with removing a machine of its own.
async fn nothing_is_deleted_on_a_mistake(client: &Client) -> Result {
    let mut pool = Pool::create(client, "careful", 2, None).await?;
    pool.client = faulty_client(client, |call| {
        call.path.ends_with("/eviction").then_some(KubeFault::Before(Harm::Status(403)))
    })
    .0;
    pool.nodes.tick().await?;
    pool.patch(&json!({ "spec": { "nodeDrainTimeout": "2m" } })).await?;
    pool.start(&rolling(0, 1), "4.16.2").await?;
    pool.pass(now()).await?;
    for minute in 1..10 {
        pool.pass(now() + SignedDuration::from_mins(minute)).await.expect_err("a refusal");
    }

    let refused = json!({ "status": { "conditions": [{
        "type": "ValidReleaseImage", "status": "False", "reason": "ValidationFailed",
        "message": "y-stream downgrade", "lastTransitionTime": "2026-01-01T00:00:00Z",
        "observedGeneration": pool.patch(&json!({})).await?.metadata.generation,
    }] } });
    let pools = Api::<NodePool>::namespaced(client.clone(), "clusters");
    pools.patch_status(pool.name, &PatchParams::default(), &Patch::Merge(refused)).await?;
    let plan = pool.pass(now()).await?.to_string();
    assert!(plan.contains("skip-release-image-validation"), "{plan}");
    pool.assert_whole(2).await?;
    // Another edit hides the refusal, until HyperShift answers again.
    pool.patch(&json!({ "spec": { "nodeDrainTimeout": "3m" } })).await?;
    let plan = pool.pass(now()).await?;
    assert!(plan.actions.is_empty() && finds(&plan, "not-accepted"), "{plan}");

    pool.nodes.set_release("4.15.9", 3).await?;
    pool.nodes.tick().await?;
    pool.nodes.set_release("4.15.9", 0).await?;
    let refused = pool.pass(now()).await.expect_err("a refusal").to_string();
    assert!(refused.contains("Cluster API has not yet deleted machine"), "{refused}");
    Ok(())
}

/// Checks that metadata replace no node, that repairs are left to the health check, and that a hook stops the controller.
async fn respects_cluster_api(client: &Client) -> Result {
    let pool = Pool::create(client, "guarded", 3, Some(3)).await?;
    let parameters = PatchParams::default();
    let annotated = |name: &str| json!({ "metadata": { "annotations": { name: "other" } } });
    let renamed = annotated("hypershift.openshift.io/release-version");
    let renamed = Patch::Merge(json!({ "spec": { "template": renamed } }));
    pool.nodes.capi("MachineDeployment").patch("guarded", &parameters, &renamed).await?;
    assert!(pool.pass(now()).await?.finished);

    pool.patch(&json!({ "spec": { "management": { "autoRepair": true } } })).await?;
    let node = pool.all_nodes().await?[0].name_any();
    let down = json!({ "type": "Ready", "status": "False", "lastTransitionTime": format!("{:.0}", now() + SignedDuration::from_mins(5)) });
    let down = Patch::Merge(json!({ "status": { "conditions": [down] } }));
    Api::<Node>::all(client.clone()).patch_status(&node, &parameters, &down).await?;
    assert_eq!(pool.pass(now() + SignedDuration::from_hours(1)).await?.actions, []);
    // The health check repairs no outdated machine.
    pool.start(&json!({ "update": "onDelete" }), "4.16.2").await?;
    assert_eq!(draining(&pool.pass(now() + SignedDuration::from_hours(1)).await?), Some(&*node));

    let hook = Patch::Merge(annotated("pre-drain.delete.hook.machine.cluster.x-k8s.io/storage"));
    pool.nodes.capi("Machine").patch(&node, &parameters, &hook).await?;
    pool.pass(now()).await.expect_err("a refusal");
    let stalled = condition(&pool, STALLED).await?.to_string();
    assert!(stalled.contains("is True") && stalled.contains("the hook pre-drain"), "{stalled}");
    Ok(())
}

async fn a_vanished_node_is_repaired_in_time(client: &Client) -> Result {
    let pool = Pool::create(client, "vanished", 3, None).await?;
    let mut strategy = rolling(0, 1);
    strategy["repairAfter"] = "2h".into();
    pool.start(&strategy, "4.15.9").await?;
    let node = pool.all_nodes().await?[0].name_any();
    let nodes = Api::<Node>::all(client.clone());
    let full =
        json!({ "status": { "conditions": [{ "type": "DiskPressure", "status": "True" }] } });
    nodes.patch_status(&node, &PatchParams::default(), &Patch::Strategic(full)).await?;
    assert!(pool.pass(now()).await?.to_string().contains("accepts no pods: DiskPressure"));
    nodes.delete(&node, &DeleteParams::default()).await?;
    let after = |hours| now() + SignedDuration::from_hours(hours);
    for (status, hours, repairs) in [("True", 9, false), ("False", 10, false), ("False", 12, true)]
    {
        let health = json!({ "type": "NodeHealthy", "status": status, "lastTransitionTime": format!("{:.0}", after(9)) });
        let health = Patch::Merge(json!({ "status": { "conditions": [health] } }));
        pool.nodes.capi("Machine").patch_status(&node, &PatchParams::default(), &health).await?;
        let plan = pool.pass(after(hours)).await?;
        assert_eq!(!plan.actions.is_empty(), repairs, "{plan}");
    }
    Ok(())
}

/// Refuses all evictions at once, as the webhook of an operator does. Returns their counter.
fn refuse_evictions(pool: &mut Pool) -> hcp_testkit::KubeFaults {
    let (client, refused) = faulty_client(&pool.admin, |call| {
        call.path.ends_with("/eviction").then_some(KubeFault::Before(Harm::Status(429)))
    });
    pool.client = client;
    refused
}
