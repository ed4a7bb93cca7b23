//! Volumes, protected pods, and the host's own pod.

use hcp_nodepool::drain::is_bare;

use super::*;

#[tokio::test]
async fn an_update_waits_a_limited_time_for_volumes_to_detach() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "disk", 2).await?;
    let mut agent = owned_pod("disk-0", "disk-agent", "DaemonSet");
    agent["spec"]["volumes"] =
        json!([{ "name": "a", "persistentVolumeClaim": { "claimName": "a" } }]);
    create(client, &agent).await?;
    let report = async |node, attached: &[&str], mounted: &[&str]| {
        let attached: Vec<_> = attached.iter().map(|name| json!({ "name": name })).collect();
        cluster
            .set_status(node, json!({ "volumesAttached": attached, "volumesInUse": mounted }))
            .await
    };
    report("disk-1", &["stuck"], &["stuck"]).await?;
    let at = async |minutes| {
        let limit = Duration::from_secs(300);
        cluster
            .rollout(client, 2)
            .with_detach_timeout(limit)
            .step(is_outdated, later(minutes))
            .await
    };
    assert!(at(0).await?.drained.is_empty());
    for mounted in [&["agent", "db"][..], &["agent"]] {
        report("disk-0", &["agent", "db"], mounted).await?;
        let step = at(0).await?;
        assert!(step.drained.is_empty() && finds(&step.plan, "volumes-attached"), "{step:?}");
    }
    report("disk-0", &["agent"], &["agent"]).await?;
    assert_eq!(at(4).await?.drained, ["disk-0"]);
    let late = at(6).await?;
    assert!(late.drained == ["disk-1"] && finds(&late.plan, "volumes-attached"), "{late:?}");
    Ok(())
}

#[tokio::test]
async fn a_protected_pod_keeps_its_node_and_outlasts_the_timeout() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "guard", 2).await?;
    create(client, &pod_on("guard-0", "guard-early")).await?;
    create(client, &pod_on("guard-0", "guard-spared")).await?;
    let mut rollout = cluster
        .rollout(client, 1)
        .with_protected_pods(is_bare)
        .with_spared_pods(|pod| pod.name_any() == "guard-spared")
        .with_force_after(Duration::from_secs(240));
    assert!(finds(&steps(&mut rollout, 1).await?.plan, "pods-protected"));
    assert_eq!(cluster.out_of_service().await?, ["guard-1"]);

    create(client, &pod_on("guard-1", "guard-late")).await?;
    for minutes in 0..7 {
        let step = rollout.step(is_outdated, later(minutes)).await?;
        assert!(step.drained.is_empty() && finds(&step.plan, "drain-blocked"), "{step:?}");
    }
    let pods = Api::<Pod>::default_namespaced(client.clone());
    for (pod, node) in [("guard-late", "guard-1"), ("guard-early", "guard-0")] {
        assert!(pods.get(pod).await?.metadata.deletion_timestamp.is_none());
        pods.delete(pod, &DeleteParams::default().grace_period(0)).await?;
        assert_eq!(steps(&mut rollout, 3).await?.drained, [node]);
        cluster.reboot(node, "new").await?;
    }
    assert!(pods.get("guard-spared").await?.metadata.deletion_timestamp.is_none());
    Ok(())
}

#[tokio::test]
async fn the_host_evicts_itself_only_if_another_node_takes_it() -> Result {
    let server = SERVER.share().await?;
    let client = &server.client;
    let cluster = Cluster::create(client, "self", 1).await?;
    let account =
        json!({ "apiVersion": "v1", "kind": "ServiceAccount", "metadata": { "name": "host" } });
    create(client, &account).await?;
    grant(client, "system:serviceaccounts:default", "*", "*").await?;
    let pods = Api::<Pod>::default_namespaced(client.clone());
    for name in ["host-a", "host-b"] {
        let mut pod = owned_pod("", name, "ReplicaSet");
        let spec = json!({ "nodeName": null, "serviceAccountName": "host", "nodeSelector": { GROUP: "self" } });
        json_patch::merge(&mut pod["spec"], &spec);
        create(client, &pod).await?;
        bind(&pods, name, "self-0").await?;
    }
    let arguments = "create token host --bound-object-kind=Pod --bound-object-name=host-a";
    let token = server.env.kubectl().args(arguments.split(' ')).output()?;
    assert!(token.status.success(), "{token:?}");
    let mut config = kube::Config::new(server.env.uri().clone());
    config.root_cert_file = Some(server.env.pki().ca().to_owned());
    config.auth_info.token = Some(String::from_utf8(token.stdout)?.trim().into());
    let mut rollout = cluster.rollout(&config.try_into()?, 1);

    let step = steps(&mut rollout, 2).await?;
    assert!(step.drained == ["self-0"] && finds(&step.plan, "pods-stay"), "{step:?}");
    rollout.call_off().await?;
    cluster.join("self-1", "new", true).await?;
    cluster.patch("self-1", json!({ "spec": { "taints": null } })).await?;
    assert!(pods.get("host-a").await?.metadata.deletion_timestamp.is_none());
    assert!(steps(&mut rollout, 2).await?.drained.is_empty());
    assert!(pods.get("host-a").await?.metadata.deletion_timestamp.is_some());
    Ok(())
}

fn owned_pod(node: &str, name: &str, kind: &str) -> Value {
    let mut pod = pod_on(node, name);
    pod["metadata"]["ownerReferences"] = json!([{ "apiVersion": "apps/v1", "kind": kind, "name": "a", "uid": "1", "controller": true }]);
    pod
}
