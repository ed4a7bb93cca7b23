//! The drain of one node: filters, final outcomes, limits and precautions.

use hcp_nodepool::drain::is_bare;
use hcp_nodepool::kube::{
    DrainOutcome, DrainPhase, DrainReason, Gate, GateError, NodeDrain, Precaution,
};

use super::*;

/// One node, and a namespace for its pods. No kubelet ends a pod.
struct Site {
    cluster: Cluster,
    node: String,
    pods: Api<Pod>,
}

impl Site {
    async fn new(client: &Client, group: &'static str) -> Result<Self> {
        server::create_namespace(client, group).await?;
        let cluster = Cluster::create(client, group, 1).await?;
        Ok(Self {
            cluster,
            node: format!("{group}-0"),
            pods: Api::namespaced(client.clone(), group),
        })
    }

    fn drain(&self) -> NodeDrain {
        NodeDrain::new(self.cluster.client.clone(), "host")
    }

    /// Runs a pod of a `ReplicaSet`, whose image has the name of the pod.
    async fn run(&self, name: &str, patch: Value) -> Result {
        let mut pod = json!({
            "metadata": { "name": name, "ownerReferences": owned_by("ReplicaSet", name) },
            "spec": {
                "containers": [{ "name": "a", "image": name }],
                "nodeSelector": { GROUP: self.cluster.group },
                "terminationGracePeriodSeconds": 3600,
            },
        });
        json_patch::merge(&mut pod, &patch);
        self.pods.create(&PostParams::default(), &typed(&pod)?).await?;
        bind(&self.pods, name, &self.node).await?;
        let status = json!({ "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] } });
        self.pods.patch_status(name, &PatchParams::default(), &Patch::Merge(status)).await?;
        Ok(())
    }

    /// Creates a budget that needs two of three pods, and allows no disruption now.
    async fn block_all(&self) -> Result {
        let budgets =
            Api::<PodDisruptionBudget>::namespaced(self.cluster.client.clone(), self.cluster.group);
        let budget =
            json!({ "metadata": { "name": "all" }, "spec": { "selector": {}, "minAvailable": 2 } });
        budgets.create(&PostParams::default(), &typed(&budget)?).await?;
        let status = json!({ "status": { "observedGeneration": 1, "currentHealthy": 2, "desiredHealthy": 2, "expectedPods": 3 } });
        budgets.patch_status("all", &PatchParams::default(), &Patch::Merge(status)).await?;
        Ok(())
    }

    async fn end(&self, pod: &str) -> Result {
        self.pods.delete(pod, &DeleteParams::default().grace_period(0)).await?;
        Ok(())
    }

    /// Takes a step in each of these minutes, and returns the last status.
    async fn steps(
        &self,
        drain: &NodeDrain,
        minutes: std::ops::Range<i64>,
    ) -> Result<DrainOutcome> {
        let mut last = None;
        for minute in minutes {
            last = Some(drain.turn(&self.node, later(minute)).await?);
        }
        Ok(last.expect("a step"))
    }

    async fn evicted(&self) -> Result<Vec<String>> {
        let pods = self.pods.list(&ListParams::default()).await?;
        Ok(pods
            .iter()
            .filter(|pod| pod.metadata.deletion_timestamp.is_some())
            .map(Pod::name_any)
            .collect())
    }

    async fn is_cordoned(&self) -> Result<bool> {
        Ok(json!(self.cluster.nodes.get(&self.node).await?.spec)["unschedulable"] == true)
    }
}

fn is_draining(outcome: &DrainOutcome) -> bool {
    use DrainReason::{PodsBlocked, PodsLeaving};
    outcome.phase == DrainPhase::InProgress
        && matches!(outcome.reason, Some(PodsLeaving | PodsBlocked))
}

fn has_image(pod: &Pod, image: &str) -> bool {
    json!(pod.spec)["containers"][0]["image"] == image
}

#[tokio::test]
async fn filters_see_containers() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "whole").await?;
    site.run("train", json!({})).await?;
    site.run("web", json!({})).await?;
    let protecting = site.drain().with_protected_pods(|pod| has_image(pod, "web"));
    let status = site.steps(&protecting, 0..3).await?;
    assert!(site.evicted().await?.is_empty() && !site.is_cordoned().await?, "{status}");
    let sparing = site.drain().with_spared_pods(|pod| !has_image(pod, "train"));
    let status = site.steps(&sparing, 0..3).await?;
    assert_eq!(site.evicted().await?, ["train"], "{status}");
    Ok(())
}

#[tokio::test]
async fn drained_is_final_while_the_cordon_holds() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "final").await?;
    let drain = site.drain().with_protected_pods(is_bare);
    assert!(site.steps(&drain, 0..2).await?.is_drained());
    site.pods.create(&PostParams::default(), &typed(&pod_on(&site.node, "debug"))?).await?;
    for drain in [&drain, &site.drain()] {
        let status = site.steps(drain, 2..16).await?;
        assert!(site.is_cordoned().await? && site.evicted().await?.is_empty(), "{status}");
        assert!(status.to_string().ends_with("drained; these pods stay on the node: final/debug"));
    }
    // Such a pod proves that somebody had lifted the cordon.
    site.run("db", json!({})).await?;
    let status = site.steps(&drain, 16..30).await?;
    assert_eq!(
        (status.phase, status.reason),
        (DrainPhase::InProgress, Some(DrainReason::PodsProtected))
    );
    assert!(site.is_cordoned().await?, "{status}");
    drain.undo(&site.node).await?;
    site.cluster.assert_no_trace().await
}

#[tokio::test]
async fn a_late_protected_pod_with_a_budget_takes_drained_back() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "vault").await?;
    let drain = site.drain().with_protected_pods(is_bare);
    assert!(site.steps(&drain, 0..2).await?.is_drained());
    site.pods.create(&PostParams::default(), &typed(&pod_on(&site.node, "vault"))?).await?;
    site.block_all().await?;
    let status = site.steps(&drain, 2..16).await?;
    assert!(status.again_after().is_some(), "{status}");
    assert!(site.is_cordoned().await? && site.evicted().await?.is_empty(), "{status}");
    Ok(())
}

#[tokio::test]
async fn an_old_record_does_not_count_for_the_cordon_of_a_person() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "stale").await?;
    let set_cordon = async |manager: &str, patch: Value| {
        let params = PatchParams { field_manager: Some(manager.into()), ..Default::default() };
        site.cluster.nodes.patch(&site.node, &params, &Patch::Merge(patch)).await
    };
    // 0.1.4 has no field manager of its own, and does not record the manager of the cordon.
    let times = ["started", "continued", "ended", "newest-pod"];
    let mut record: Value = times
        .iter()
        .map(|name| (format!("hcp-nodepool/drain-{name}"), now().to_string()))
        .collect();
    record["hcp-nodepool/drain-owner"] = "host".into();
    let released =
        json!({ "metadata": { "annotations": record }, "spec": { "unschedulable": true } });
    for is_released in [false, true] {
        if is_released {
            set_cordon("unknown", released.clone()).await?;
            assert!(site.drain().turn(&site.node, now()).await?.is_drained());
        }
        assert!(site.steps(&site.drain(), 0..2).await?.is_drained());
        set_cordon("kubectl", json!({ "spec": { "unschedulable": null } })).await?;
        site.run("broker", json!({ "spec": { "tolerations": [{ "operator": "Exists" }] } }))
            .await?;
        set_cordon("kubectl", json!({ "spec": { "unschedulable": true } })).await?;
        let other = NodeDrain::plain(server.client.clone(), "other");
        assert_ne!(other.dry_run(&site.node, now()).await?.reason, Some(DrainReason::OtherOwner));
        let status = site.steps(&site.drain(), 2..4).await?;
        assert_eq!(site.evicted().await?, ["broker"], "{status}");
        site.drain().undo(&site.node).await?;
        assert!(site.is_cordoned().await?);
        site.end("broker").await?;
        site.cluster.nodes.uncordon(&site.node).await?;
        site.cluster.assert_no_trace().await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_outcome_quotes_the_budget_and_a_throttling_server() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "quoted").await?;
    site.run("db", json!({})).await?;
    let inner = server.client.clone();
    let throttling = tower::service_fn(move |request: http::Request<kube::client::Body>| {
        let inner = inner.clone();
        async move {
            if !request.uri().path().ends_with("/eviction") {
                return inner.send(request).await;
            }
            let words = b"Too many requests, please try again later.".to_vec();
            Ok(http::Response::builder().status(429).body(words.into()).expect("a response"))
        }
    });
    let drain = NodeDrain::plain(Client::new(throttling, "default"), "host");
    let says = async |words: &str| {
        let status = site.steps(&drain, 0..3).await?;
        assert!(status.to_string().contains(words), "{status}");
        Result::Ok(())
    };
    says("Too many requests").await?;
    site.block_all().await?;
    says("2 of its 3 pods are healthy, and 2 must stay healthy").await?;
    let condition = json!({
        "type": "DisruptionAllowed", "status": "False", "lastTransitionTime": "2027-01-01T00:00:00Z",
        "reason": "SyncFailed", "message": "found no controllers for pod db",
    });
    let status = Patch::Merge(
        json!({ "status": { "conditions": [condition], "observedGeneration": null } }),
    );
    let budgets = Api::<PodDisruptionBudget>::namespaced(server.client.clone(), "quoted");
    budgets.patch_status("all", &PatchParams::default(), &status).await?;
    says("SyncFailed: found no controllers for pod db").await
}

#[tokio::test]
async fn patience_begins_after_the_grace_period() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "grace").await?;
    site.run("runner", json!({})).await?;
    let status = site.steps(&site.drain(), 0..15).await?;
    assert!(site.is_cordoned().await?, "{status}");
    let status = site.steps(&site.drain(), 59..73).await?;
    assert!(!site.is_cordoned().await?, "{status}");
    Ok(())
}

#[tokio::test]
async fn neighbours_wait_for_a_virtual_machine() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "virt").await?;
    site.run("machine", json!({ "metadata": { "labels": { "kubevirt.io": "virt-launcher" } } }))
        .await?;
    site.run("hotplug", json!({})).await?;
    let status = site.steps(&site.drain(), 0..5).await?;
    assert_eq!(site.evicted().await?, ["machine"], "{status}");
    site.end("machine").await?;
    let status = site.steps(&site.drain(), 5..6).await?;
    assert_eq!(site.evicted().await?, ["hotplug"], "{status}");
    Ok(())
}

#[tokio::test]
async fn a_denial_holds_the_neighbours_in_the_next_attempt() -> Result {
    let env = KubeEnv::builder().start().await?;
    let _webhook = webhook::start(&env).await?;
    let denied = Site::new(&env.client(), "denied-429").await?;
    denied.run("broker", json!({})).await?;
    webhook::wait_for_denials(&env.client(), "denied-429").await?;
    let status = denied.steps(&denied.drain(), 0..14).await?;
    assert!(!denied.is_cordoned().await?, "{status}");
    let site = Site { pods: Api::default_namespaced(env.client()), ..denied };
    site.run("db", json!({})).await?;
    let status = site.steps(&site.drain(), 60..65).await?;
    assert!(site.is_cordoned().await? && site.evicted().await?.is_empty(), "{status}");
    let status = site.steps(&site.drain(), 65..85).await?;
    assert!(!site.is_cordoned().await?, "{status}");
    site.drain().undo(&site.node).await?;
    site.cluster.assert_no_trace().await
}

#[tokio::test]
async fn a_step_reads_one_node() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "cheap").await?;
    site.run("web", json!({})).await?;
    let (client, requests) = recording(&server.client);
    let drain = NodeDrain::new(client, "host");
    assert!(is_draining(&site.steps(&drain, 0..3).await?));
    site.end("web").await?;
    assert!(site.steps(&drain, 3..4).await?.is_drained());
    let requests = requests.lock().expect("no panic");
    let lists: Vec<_> =
        requests.iter().filter(|line| line.starts_with("GET /api/v1/nodes")).collect();
    assert!(
        lists.len() == 4 && lists.iter().all(|line| line.contains("cheap-0")),
        "{} {lists:?}",
        requests.len()
    );
    Ok(())
}

#[tokio::test]
async fn a_deadline_fails_and_a_forced_end_is_incomplete_on_time() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "limits").await?;
    site.run("db", json!({})).await?;
    site.block_all().await?;
    let start = now();
    let limit = Duration::from_secs(30);
    let plain = NodeDrain::plain(server.client.clone(), "host");
    for (drain, phase) in [
        (plain.clone().with_deadline(start + limit), DrainPhase::Failed),
        (plain.clone().with_force_after(limit), DrainPhase::Incomplete),
    ] {
        let mut waited = Duration::ZERO;
        while let Some(pause) = drain.turn(&site.node, start + waited).await?.again_after() {
            waited += pause;
            assert!(waited.as_secs() <= 31);
        }
        let outcome = drain.turn(&site.node, later(60)).await?;
        assert_eq!((outcome.phase, outcome.reason), (phase, Some(DrainReason::PodsBlocked)));
        assert!(waited >= limit && outcome.pods[0].name == "db" && site.is_cordoned().await?);
        assert!(!json!(site.cluster.all().await?).to_string().contains("scale-down-disabled"));
        drain.undo(&site.node).await?;
    }
    let late = plain.with_deadline(start);
    let outcome = futures_util::FutureExt::boxed(late.finish(&site.node, |_| {})).await?;
    assert_eq!(outcome.phase, DrainPhase::Failed);
    site.cluster.assert_no_trace().await
}

#[tokio::test]
async fn blocked_pods_are_deleted_in_time_only_on_request() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "deleting").await?;
    site.run("slow", json!({})).await?;
    site.run("quick", json!({ "spec": { "terminationGracePeriodSeconds": 60 } })).await?;
    site.block_all().await?;
    let forcing =
        NodeDrain::plain(server.client.clone(), "host").with_force_after(Duration::from_secs(600));
    let deleting = forcing.clone().with_deletion_before_forced_end();
    // The time begins with the second turn.
    for (drain, minutes, deleted) in [
        (&deleting, 0..6, &[][..]),
        (&forcing, 6..8, &[]),
        (&deleting, 8..10, &["slow"]),
        (&deleting, 10..11, &["quick", "slow"]),
    ] {
        let status = site.steps(drain, minutes).await?;
        assert_eq!(site.evicted().await?, deleted, "{status}");
    }
    assert_eq!(site.pods.get("quick").await?.metadata.deletion_grace_period_seconds, Some(60));
    Ok(())
}

#[tokio::test]
async fn a_gate_can_wait_for_the_cordon_and_cannot_delay_a_deadline() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "reaction").await?;
    let hanging = site.drain().with_gate(Gate::from_fn("hangs", |_| std::future::pending()));
    let outcome = hanging.with_deadline(now()).turn(&site.node, now()).await?;
    assert!(outcome.message.contains("has not answered by the deadline"), "{outcome}");

    let gate = Gate::from_fn("storage", async |node| {
        (json!(node.spec)["unschedulable"] == true)
            .then_some(())
            .ok_or_else(|| "no cordon".to_owned())
    });
    let status = site.steps(&site.drain().with_gate(gate.clone()), 0..2).await?;
    assert!(status.to_string().contains("`Gate::only_after_drain` one that"), "{status}");
    let status = site.steps(&site.drain().with_gate(gate.only_after_drain()), 0..2).await?;
    assert!(status.is_drained(), "{status}");
    Ok(())
}

#[tokio::test]
async fn refusals_are_typed_and_a_hopeless_drain_can_be_tried() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "try").await?;
    site.run("a", json!({})).await?;
    site.run("b", json!({})).await?;
    site.block_all().await?;
    for (node, reason) in [("typo", DrainReason::NodeMissing), (&*site.node, DrainReason::Hopeless)]
    {
        let outcome = site.drain().finish(node, |_| {}).await?;
        assert_eq!((outcome.phase, outcome.reason), (DrainPhase::Refused, Some(reason)));
    }
    let trying = site.drain().without(Precaution::RefuseHopeless);
    let before = site.cluster.all().await?;
    let plan = trying.dry_run(&site.node, now()).await?;
    assert_eq!((plan.phase, plan.reason), (DrainPhase::Planned, Some(DrainReason::PodsBlocked)));
    assert_eq!(site.cluster.all().await?, before);

    let mut rollout = site
        .cluster
        .rollout(&server.client, 1)
        .without(Precaution::RefuseHopeless)
        .with_grace_period(Duration::ZERO);
    assert!(steps(&mut rollout, 2).await?.drained.is_empty() && site.is_cordoned().await?);
    Api::<PodDisruptionBudget>::namespaced(server.client.clone(), "try")
        .delete("all", &DeleteParams::default())
        .await?;
    assert!(steps(&mut rollout, 1).await?.drained.is_empty());
    assert_eq!(site.pods.get("a").await?.metadata.deletion_grace_period_seconds, Some(1));
    Ok(())
}

#[tokio::test]
async fn a_dead_node_is_never_given_back_and_can_be_drained_quickly() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "dead").await?;
    site.run("db", json!({})).await?;
    site.block_all().await?;
    let status = site.steps(&site.drain().without(Precaution::RefuseHopeless), 0..1).await?;
    assert_eq!(status.message, "the node is cordoned");
    site.cluster.lose(&site.node).await?;
    site.cluster.set_status(&site.node, json!({ "volumesAttached": [{ "name": "disk" }] })).await?;
    let status = site.steps(&site.drain(), 0..14).await?;
    assert!(site.is_cordoned().await?, "{status}");

    site.pods.delete("db", &DeleteParams::default()).await?;
    assert_eq!(site.drain().turn(&site.node, later(14)).await?.phase, DrainPhase::InProgress);
    let quick = site.drain().with_dead_node_timeout(Duration::from_secs(1));
    let outcome = quick.turn(&site.node, later(14)).await?;
    assert!(outcome.phase == DrainPhase::Incomplete && outcome.volumes == ["disk"], "{outcome:?}");
    // The node returns during its maintenance, and has yet to remove the pod.
    site.cluster.report(&site.node, "new", true).await?;
    site.cluster.set_status(&site.node, json!({ "volumesAttached": null })).await?;
    assert!(quick.turn(&site.node, later(15)).await?.is_drained());
    Ok(())
}

#[tokio::test]
async fn a_gate_is_asked_again_after_the_drain_unless_it_opts_out() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "asked").await?;
    let gate = Gate::from_check("alerts", async |node, _| {
        let is_down = json!(node.spec)["unschedulable"] == true;
        if is_down { Err(GateError::Unreachable("no connection".to_owned())) } else { Ok(()) }
    });
    assert_eq!(gate.ask(&Node::default(), None).await, Ok(()));
    let closed = site.drain().with_gate(Gate::from_fn("ceph", async |_| Err("down".to_owned())));
    assert_eq!(closed.turn(&site.node, now()).await?.reason, Some(DrainReason::GateClosed));
    assert!(!site.is_cordoned().await?);
    // This drain has evicted nothing, so it cannot have stopped the server.
    let status = site.steps(&site.drain().with_gate(gate.clone()), 0..4).await?;
    assert!(status.to_string().contains("`Gate::only_before_cordon` suits"), "{status}");
    assert!(
        site.drain()
            .with_gate(gate.only_before_cordon())
            .turn(&site.node, now())
            .await?
            .is_drained()
    );
    assert!(closed.turn(&site.node, now()).await?.is_drained());
    Ok(())
}

#[tokio::test]
async fn a_silent_gate_is_passed_only_if_its_server_waits_for_the_drained_node() -> Result {
    let server = SERVER.share().await?;
    let gate = Gate::from_check("alerts", async |node, _| {
        let is_down = json!(node.spec)["unschedulable"] == true;
        if is_down { Err(GateError::Unreachable("no connection".to_owned())) } else { Ok(()) }
    })
    .with_server_pods(|pod| has_image(pod, "monitor"));
    for (case, evicted, passes) in [
        ("stranded", "monitor", true),
        ("never-here", "web", false),
        ("scheduling", "monitor", false),
        ("has-replica", "monitor", false),
    ] {
        let site = Site::new(&server.client, case).await?;
        site.run(evicted, json!({})).await?;
        let drain = site.drain().with_gate(gate.clone());
        assert!(is_draining(&site.steps(&drain, 0..2).await?));
        site.end(evicted).await?;
        let mut pod = json!({
            "metadata": { "ownerReferences": owned_by("ReplicaSet", "monitor") },
            "spec": { "containers": [{ "name": "a", "image": "monitor" }] },
        });
        let node = site.node.clone();
        let elsewhere = Site { node: format!("{case}-1"), ..site };
        if case == "has-replica" {
            elsewhere.run("replica", pod.clone()).await?;
        }
        pod["metadata"]["name"] = "next".into();
        elsewhere.pods.create(&PostParams::default(), &typed(&pod)?).await?;
        if case != "scheduling" {
            strand(&elsewhere.pods, "next").await?;
        }
        let outcome = drain.turn(&node, later(2)).await?;
        assert_eq!(outcome.is_drained(), passes, "{case}: {outcome}");
        drain.undo(&node).await?;
        elsewhere.cluster.assert_no_trace().await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_drain_ends_with_a_pod_left_only_if_its_end_is_forced() -> Result {
    let server = SERVER.share().await?;
    let site = Site::new(&server.client, "sample").await?;
    let drain = site.drain();
    let waits = async || {
        let reported = tokio::sync::Notify::new();
        let report = |status: &DrainOutcome| {
            if is_draining(status) {
                reported.notify_one();
            }
        };
        tokio::select! {
            ended = drain.finish(&site.node, report) => panic!("the drain has ended: {ended:?}"),
            () = reported.notified() => {}
        }
    };
    assert!(drain.finish(&site.node, |_| {}).await?.is_drained());
    // A person uncordons the node instead of `undo`, and later begins a `kubectl drain`.
    site.run("slow", json!({})).await?;
    site.pods.delete("slow", &DeleteParams::default()).await?;
    waits().await;
    site.end("slow").await?;

    site.run("db", json!({})).await?;
    site.block_all().await?;
    waits().await;
    let forcing = site.drain().with_force_after(Duration::from_secs(1));
    let last = forcing.finish(&site.node, |_| {}).await?;
    assert!(last.message.contains("with these pods left: sample/db"), "{last}");
    waits().await;
    Ok(())
}
