//! A problem names the deepest broken object, and clusters with the same one share it.

use super::*;
use crate::incidents::evidence::Warnings;
use crate::incidents::nodes::HostedNodes;
use crate::incidents::placement::Nodes;
use crate::incidents::tests::waiting;
use crate::status::fleet::{NotablePods, Surroundings};

fn on_node(mut pod: Value) -> Value {
    let volume = json!({ "name": "data", "persistentVolumeClaim": { "claimName": "data" } });
    pod["spec"] = json!({ "nodeName": "n", "containers": [], "volumes": [volume] });
    pod
}

/// The event is `REASON MESSAGE`.
fn warn(seen: &mut ClusterObservation, [kind, name]: [&str; 2], event: &str, minutes: i64) {
    let (mut warnings, (reason, message)) = (Warnings::default(), event.split_once(' ').unwrap());
    for (message, minutes) in [(message, minutes), ("older", minutes + 1), ("Back-off pulling", 0)]
    {
        warnings.add(&json!({
            "type": "Warning", "reason": reason, "message": message, "lastTimestamp": minutes_ago(minutes),
            "involvedObject": { "kind": kind, "namespace": "clusters-prod", "name": name },
        }));
    }
    seen.warnings = Seen::Read(Arc::new(warnings));
}

#[test]
fn the_newest_event_leads_from_a_pod_to_its_root() {
    for (event, minutes, root) in [
        (r#"FailedMount SetUp failed: secret "key" not found"#, 1, "-n clusters-prod get secret"),
        (r#"FailedMount SetUp failed: secret "key" not found"#, 61, "pod/router-5d8f-60"),
        ("FailedAttachVolume Multi-Attach error for volume", 1, "persistentvolumeclaim/data"),
        (
            "FailedMount driver name ebs not found in the list of registered CSI drivers",
            1,
            "csidriver/ebs",
        ),
        ("FailedCreatePodSandBox failed to setup network", 1, "node/n"),
        ("Unheard of before", 1, "pod/router-5d8f-60"),
    ] {
        let mut seen = with_pods(
            observed(|_| ()),
            &[on_node(pod("router", 60, waiting("ContainerCreating")))],
        );
        warn(&mut seen, ["Pod", "router-5d8f-60"], event, minutes);
        let found = seen.judge(now()).problems.remove(0);
        assert!(found.command.as_ref().unwrap().ends_with(root), "{found}");
        assert_eq!(
            found.message.contains(event.split_once(' ').unwrap().1),
            minutes < 60,
            "{found}"
        );
    }
}

#[test]
fn a_refused_pod_explains_its_missing_replica() {
    for (degraded, expected) in [
        ("True", "pod-failing+condition: kubectl -n clusters-prod describe replicaset/router-5d8f"),
        ("False", ""),
    ] {
        let message = "router deployment has 1 unavailable replicas";
        let mut seen =
            with_pods(observed(|prod| set_condition(prod, "Degraded", degraded, message)), &[]);
        warn(&mut seen, ["ReplicaSet", "router-5d8f"], "FailedCreate exceeded quota: small", 1);
        assert_eq!(problems(&seen).concat(), expected);
    }
}

#[test]
fn a_refused_pull_secret_is_one_problem() {
    let refusal = "failed to obtain root manifest: unauthorized: authentication required";
    let seen = observed(|prod| {
        prod["spec"]["pullSecret"]["name"] = "prod-pull".into();
        set_condition(prod, "ValidReleaseImage", "False", refusal);
    });
    let mut seen = with_pods(seen, &[pod("router", 60, waiting("ImagePullBackOff"))]);
    warn(&mut seen, ["Pod", "router-5d8f-60"], "Failed Failed to pull image: 401 Unauthorized", 1);
    seen.pools = vec![pool_with("ValidReleaseImage", refusal, 60)];
    let found = problems(&seen);
    assert!(
        matches!(&found[..], [only] if only.ends_with("-n clusters describe secret/prod-pull")),
        "{found:?}"
    );
}

#[test]
fn a_dead_node_is_one_problem_of_the_fleet_and_a_killed_operator_has_its_pod() {
    let (mut nodes, mut pods) = (Nodes::default(), NotablePods::default());
    let silent =
        json!({ "type": "Ready", "status": "Unknown", "lastTransitionTime": minutes_ago(7) });
    nodes.add(&json!({ "metadata": { "name": "n" }, "status": { "conditions": [silent] } }));
    for (namespace, mut pod) in [
        ("clusters-a", on_node(pod("etcd", 60, json!({})))),
        ("clusters-a", on_node(pod("router", 60, json!({})))),
        ("clusters-b", on_node(pod("router", 60, json!({})))),
        ("clusters-b", pod("oauth", 60, looping(9))),
        ("hypershift", pod("operator", 60, killed(9, 1))),
    ] {
        pod["metadata"]["namespace"] = namespace.into();
        pods.apply(&serde_json::from_value(pod).unwrap(), now());
    }
    let mut around = Surroundings {
        nodes: Seen::Read(Arc::new(nodes)),
        pods: Seen::Read(pods),
        ..<_>::default()
    };
    around.operators.hypershift = Some(downtime::Downtime::default());
    let clusters = ["a", "b", "c"]
        .map(|name| Arc::new(cluster(|prod| prod["metadata"]["name"] = name.into())));
    let fleet =
        FleetObservation::new(clusters.into(), Vec::new(), &around, Vec::new(), true).judge(now());
    assert_eq!(fleet.shared[0].clusters, ["clusters/a", "clusters/b"]);
    assert_eq!(fleet.shared[0].worst.since, Some(minutes_ago(7)));
    let text = fleet.to_string();
    assert_eq!(
        text.lines().filter_map(|line| line.strip_prefix("  next: kubectl ")).collect::<Vec<_>>(),
        [
            "-n hypershift describe pod/operator-5d8f-60",
            "describe node/n",
            "-n clusters-b logs pod/oauth-5d8f-60 -c oauth --previous",
        ]
    );
}

#[test]
fn nodes_that_are_all_silent_explain_their_pool_and_the_operators() {
    for (second, count) in [("Unknown", 1), ("True", 2)] {
        let mut nodes = HostedNodes::default();
        for status in ["Unknown", second] {
            nodes.add(
                &json!({ "status": { "conditions": [{ "type": "Ready", "status": status }] } }),
            );
        }
        let mut seen = observed(|_| ());
        seen.pools = vec![pool_with("AllNodesHealthy", "Kubelet stopped posting", 60)];
        seen.operators = Seen::Read(vec![operator("dns", "Available=False", 60)]);
        seen.user_view =
            Seen::Read(Arc::new(UserView { nodes: Seen::Read(nodes), ..<_>::default() }));
        let found = problems(&seen);
        assert_eq!(
            (found.len(), found[0].ends_with("--address")),
            (count, count == 1),
            "{found:?}"
        );
    }
}

#[test]
fn a_cluster_operator_quotes_its_failing_pods() {
    let mut seen = observed(|_| ());
    seen.operators = Seen::Read(vec![operator("dns", "Available=False", 60)]);
    let (mut pods, failing) = (operands::Operands::default(), pod("dns", 60, killed(9, 1)));
    pods.add(
        &operands::namespaces(&seen.operators)[0],
        &[serde_json::from_value(failing).unwrap()],
        now(),
    );
    seen.reports.operands = Seen::Read(Arc::new(pods));
    let found = seen.judge(now()).problems.remove(0);
    assert!(
        found.message.contains("in openshift-dns: dns-5d8f-60 was killed for memory"),
        "{found}"
    );
}

#[test]
fn an_unreachable_load_balancer_is_not_blamed_on_the_api_servers() {
    let seen = observed(|prod| {
        set_condition(prod, "Available", "False", "timeout");
        let all = prod["status"]["conditions"].as_array_mut().unwrap();
        all.last_mut().unwrap()["reason"] = "KASLoadBalancerNotReachable".into();
    });
    assert_eq!(problems(&seen), ["unavailable: hcpctl status clusters/prod --address"]);
}

#[test]
fn failed_pulls_are_one_problem_only_with_the_same_registry_and_cause() {
    for (image, error, count) in [
        ("a.test/other", "EOF", 1),
        ("b.test/other", "EOF", 2),
        ("a.test/other", "Unauthorized", 2),
    ] {
        let pods = [("oauth", "a.test/oauth", "EOF"), ("router", image, error)];
        let pods = pods.map(|(name, image, error)| {
            let mut container = waiting("ErrImagePull");
            container["image"] = image.into();
            container["state"]["waiting"]["message"] = format!("failed to pull: {error}").into();
            pod(name, 60, container)
        });
        assert_eq!(problems(&with_pods(observed(|_| ()), &pods)).len(), count, "{image} {error}");
    }
}
