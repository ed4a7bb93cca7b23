//! Refusals come before the first cordon, and a call-off leaves nothing behind.

use super::*;

const SHIELD: &str = "cluster-autoscaler.kubernetes.io/scale-down-disabled";

#[tokio::test]
async fn a_record_that_cannot_be_written_is_refused_before_the_cordon() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "named", 1).await?;
    let rollout = |namespace, name| {
        NodeRollout::new(client.clone(), namespace, name)
            .with_nodes(|node| node.name_any() == "named-0")
    };
    for (namespace, name, why) in [
        ("default", "v1.31.4+k3s1", "the name is invalid"),
        ("absent", "kernel", "the namespace does not exist"),
    ] {
        let error = steps(&mut rollout(namespace, name), 3).await.expect_err(why).to_string();
        cluster.assert_no_trace().await?;
        assert!(error.contains(why), "{error}");
        assert!(rollout(namespace, name).call_off().await?.is_empty());
    }
    server::create_namespace(&server.client, "absent").await?;
    assert_eq!(steps(&mut rollout("absent", "v1.31.4-k3s1"), 2).await?.drained, ["named-0"]);
    Ok(())
}

#[tokio::test]
async fn each_missing_permission_is_refused_before_the_cordon() -> Result {
    const NEEDED: [(&str, &str); 9] = [
        ("list", "nodes"),
        ("list", "pods"),
        ("list", "poddisruptionbudgets"),
        ("create", "pods/eviction"),
        ("get", "configmaps"),
        ("create", "configmaps"),
        ("update", "configmaps"),
        ("delete", "configmaps"),
        ("patch", "nodes"),
    ];
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "rights", 1).await?;
    create(client, &pod_on("rights-0", "rights")).await?;
    let groups: Vec<_> = (0..NEEDED.len()).map(|place| format!("right-{place}")).collect();
    for (group, (verb, resource)) in groups.iter().zip(NEEDED) {
        grant(client, group, verb, resource).await?;
    }
    let without = |missing: &str| {
        let groups: Vec<_> = groups.iter().map(String::as_str).filter(|g| *g != missing).collect();
        server.env.client_for("host", &groups).map(|client| cluster.rollout(&client, 1))
    };
    for missing in &groups {
        let error = without(missing)?.step(is_outdated, now()).await.expect_err(missing);
        assert!(error.is_forbidden(), "{missing}: {error:?}");
        assert!(cluster.out_of_service().await?.is_empty(), "{missing}");
    }
    let mut rollout = without("")?;
    assert!(steps(&mut rollout, 2).await?.drained.is_empty());
    let pods = Api::<Pod>::default_namespaced(client.clone());
    pods.delete("rights", &DeleteParams::default().grace_period(0)).await?;
    assert_eq!(steps(&mut rollout, 1).await?.drained, ["rights-0"]);
    cluster.reboot("rights-0", "new").await?;
    assert!(steps(&mut rollout, 2).await?.plan.finished);
    cluster.assert_no_trace().await
}

#[tokio::test]
async fn a_rollout_whose_node_is_gone_ends_when_nothing_is_outdated() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "gone", 1).await?;
    let mut rollout = cluster.rollout(client, 1);
    assert_eq!(steps(&mut rollout, 2).await?.drained, ["gone-0"]);
    cluster.nodes.delete("gone-0", &DeleteParams::default()).await?;
    let stopped = rollout.step(is_outdated, later(31)).await?.plan;
    assert!(!stopped.finished && finds(&stopped, "not-ready"), "{stopped}");
    assert!(rollout.step(|_| false, later(31)).await?.plan.finished);
    cluster.assert_no_trace().await
}

#[tokio::test]
async fn a_call_off_works_with_dead_nodes_and_a_damaged_record() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "abort", 2).await?;
    let mut rollout = cluster.rollout(client, 2);
    assert_eq!(steps(&mut rollout, 2).await?.drained, ["abort-0", "abort-1"]);
    cluster.nodes.delete("abort-0", &DeleteParams::default()).await?;
    cluster.report("abort-1", "old", false).await?;
    let mut other = NodeRollout::new(client.clone(), "default", "abort");
    assert_eq!(other.call_off().await?, ["abort-0", "abort-1"]);
    cluster.report("abort-1", "old", true).await?;
    cluster.assert_no_trace().await?;

    assert_eq!(steps(&mut rollout, 2).await?.drained, ["abort-1"]);
    let damage = Patch::Merge(json!({ "data": { "nodes": "{" } }));
    let maps = Api::<ConfigMap>::default_namespaced(client.clone());
    maps.patch("hcp-nodepool-abort", &PatchParams::default(), &damage).await?;
    let error = steps(&mut rollout, 1).await.expect_err("a damaged record").to_string();
    assert!(error.contains("`call_off`"), "{error}");
    assert_eq!(rollout.call_off().await?, ["abort-1"]);
    cluster.assert_no_trace().await
}

#[tokio::test]
async fn the_rollout_and_the_autoscaler_leave_each_others_nodes_alone() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "scaled", 4).await?;
    let taint = json!({ "key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule" });
    cluster.patch("scaled-3", json!({ "spec": { "taints": [taint] } })).await?;
    for (node, value) in [("scaled-1", "true"), ("scaled-2", "false")] {
        cluster.patch(node, json!({ "metadata": { "annotations": { SHIELD: value } } })).await?;
    }
    let shields = async || {
        let shield = |node: &Node| node.annotations().get(SHIELD).cloned().unwrap_or_default();
        Result::Ok(cluster.all().await?.iter().map(shield).collect::<Vec<_>>())
    };
    let mut rollout = cluster.rollout(client, 4);
    let drained = steps(&mut rollout, 2).await?.drained;
    assert_eq!(shields().await?, ["true", "true", "true", ""]);
    for node in &drained {
        cluster.reboot(node, "new").await?;
    }
    assert!(steps(&mut rollout, 2).await?.drained.is_empty());
    assert_eq!(shields().await?, ["", "true", "false", ""]);
    Ok(())
}
