//! A member of a database does not come back from the update of its node.

use super::*;

#[tokio::test]
async fn the_last_ready_pod_of_a_degraded_workload_stays_for_a_while() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    for (group, is_first_back) in [("last-back", true), ("last-out", false)] {
        server::create_namespace(client, group).await?;
        let cluster = Cluster::create(client, group, 2).await?;
        let pods = Api::<Pod>::namespaced(client.clone(), group);
        let run = async |name: &str, node: &str, ready: &str| {
            let mut pod = pod_on(node, name);
            pod["metadata"] =
                json!({ "name": name, "ownerReferences": owned_by("ReplicaSet", "shop") });
            pods.create(&PostParams::default(), &typed(&pod)?).await?;
            let status = json!({ "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": ready }] } });
            pods.patch_status(name, &PatchParams::default(), &Patch::Merge(status)).await?;
            Result::Ok(())
        };
        let [first, second] = [0, 1].map(|number| format!("{group}-{number}"));
        run("a", &first, "True").await?;
        run("b", &second, "True").await?;
        assert!(steps(&mut cluster.rollout(client, 1), 2).await?.drained.is_empty());
        pods.delete("a", &DeleteParams::default().grace_period(0)).await?;
        run("slow", "elsewhere", "False").await?;
        assert_eq!(steps(&mut cluster.rollout(client, 1), 2).await?.drained, [&*first]);
        if is_first_back {
            cluster.report(&first, "new", true).await?;
        }
        let mut rollout = cluster.rollout(client, 2);
        let waits = steps(&mut rollout, 4).await?.plan;
        assert!(!cluster.out_of_service().await?.contains(&second), "{group}: {waits}");
        assert!(finds(&waits, "last-ready-pod"), "{waits}");
        let late = rollout.step(is_outdated, later(6)).await?.plan;
        assert!(cluster.out_of_service().await?.contains(&second), "{group}: {late}");
    }
    Ok(())
}

#[tokio::test]
async fn a_rollout_neither_goes_on_nor_finishes_while_an_evicted_pod_is_not_back() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "quorum", 2).await?;
    let pods = Api::<Pod>::default_namespaced(client.clone());
    let budgets = Api::<PodDisruptionBudget>::default_namespaced(client.clone());
    let spec = json!({ "minAvailable": 1, "selector": { "matchLabels": { "app": "quorum" } } });
    let budget = json!({ "metadata": { "name": "quorum" }, "spec": spec });
    budgets.create(&PostParams::default(), &typed(&budget)?).await?;
    let create = async |name: &str| {
        let mut pod = pod_on(name, name);
        pod["metadata"]["labels"] = json!({ "app": "quorum" });
        Result::Ok(pods.create(&PostParams::default(), &typed(&pod)?).await?)
    };
    let count = async |healthy: i32| {
        let status = json!({ "status": {
            "observedGeneration": 1, "disruptionsAllowed": healthy - 1, "currentHealthy": healthy,
            "desiredHealthy": 1, "expectedPods": 2, "disruptedPods": null,
        } });
        budgets.patch_status("quorum", &PatchParams::default(), &Patch::Merge(status)).await
    };
    let heal = async |name: &str| {
        let conditions = json!([{ "type": "Ready", "status": "True" }]);
        let running = json!({ "status": { "phase": "Running", "conditions": conditions } });
        pods.patch_status(name, &PatchParams::default(), &Patch::Merge(running)).await?;
        count(2).await
    };
    for name in ["quorum-0", "quorum-1"] {
        create(name).await?;
        heal(name).await?;
    }
    for name in ["quorum-0", "quorum-1"] {
        assert!(steps(&mut cluster.rollout(client, 1), 2).await?.drained.is_empty());
        pods.delete(name, &DeleteParams::default().grace_period(0)).await?;
        count(1).await?;
        assert_eq!(steps(&mut cluster.rollout(client, 1), 3).await?.drained, [name]);
        cluster.report(name, "new", true).await?;
        assert!(steps(&mut cluster.rollout(client, 1), 2).await?.drained.is_empty());
        create(name).await?;

        let waits = steps(&mut cluster.rollout(client, 1), 3).await?.plan;
        assert!(!waits.finished && finds(&waits, "workload-degraded"), "{waits}");
        assert!(waits.to_string().contains(&format!("not ready: {name}")), "{waits}");
        assert_eq!(cluster.out_of_service().await?, [""; 0]);
        if name == "quorum-1" {
            let late = cluster.rollout(client, 1).step(is_outdated, later(31)).await?.plan;
            let stops = |severity| severity == hcp_core::Severity::Refusal;
            assert!(late.findings.iter().any(|finding| stops(finding.severity)), "{late}");
        }
        heal(name).await?;
    }
    assert!(steps(&mut cluster.rollout(client, 1), 2).await?.plan.finished);
    cluster.assert_no_trace().await
}
