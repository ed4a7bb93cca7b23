//! Rollouts that must not get stuck, and the reasons of those that do.

use hcp_nodepool::Handover;
use hcp_nodepool::diagnosis::{Part, State};
use hcp_nodepool::kube::diagnose;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::client::Body;

use super::*;

#[tokio::test]
#[ignore = "long: cargo xtask test --all"]
async fn rollouts_go_on_or_say_why_not() -> Result {
    let env = KubeEnv::builder().start().await?;
    env.install_crds(&[crds(), PlayedNodes::definitions()?].concat()).await?;
    env.create_namespace("clusters").await?;
    for pool in ["evicting", "plain", "handed", "newer"] {
        env.create_namespace(&machines_of(pool)).await?;
    }
    tokio::time::pause();
    let client = &frozen_clock_client(&env.client());
    an_eviction_is_sent_once_and_outlasts_its_pass(client).await?;
    a_missing_daemon_leaves_no_cordon(client).await?;
    the_advised_patches_work(client).await?;
    every_pool_gets_its_turn(client).await?;
    a_running_controller_changes_to_v1beta2(client).await
}

async fn merge(objects: &Api<DynamicObject>, name: &str, patch: Value) -> Result {
    objects.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await?;
    Ok(())
}

async fn an_eviction_is_sent_once_and_outlasts_its_pass(client: &Client) -> Result {
    let pool = Pool::create(client, "evicting", 1, None).await?;
    let pods = Api::<Pod>::default_namespaced(client.clone());
    let pod = pod_on(&pool.all_nodes().await?[0].name_any(), "slow");
    pods.create(&PostParams::default(), &typed(&pod)?).await?;
    let server = client.clone();
    let slow = tower::service_fn(move |request: http::Request<Body>| {
        let server = server.clone();
        async move {
            if request.uri().path().ends_with("/eviction") {
                assert!(request.body().try_clone().is_none(), "a client could repeat it");
                sleep(Duration::from_secs(20)).await;
            }
            server.send(request).await
        }
    });
    let controller = pool.controller(&Client::new(slow, "default"));
    pool.start(&rolling(0, 1), "4.16.2").await?;
    controller.reconcile(pool.name, now()).await?;
    controller.reconcile(pool.name, now()).await?;
    assert!(pods.get("slow").await?.metadata.deletion_timestamp.is_none(), "the pass has waited");
    sleep(Duration::from_secs(30)).await;
    assert!(pods.get("slow").await?.metadata.deletion_timestamp.is_some());
    Ok(())
}

async fn a_missing_daemon_leaves_no_cordon(client: &Client) -> Result {
    let mut pool = Pool::create(client, "plain", 1, None).await?;
    pool.nodes.has_daemon = false;
    let in_place = json!({ "update": { "inPlace": { "maxUnavailable": 1 } } });
    let updates = |plan: &Plan| matches!(plan.actions[..], [Action::Update { .. }]);
    // The daemon has reported once, and has died since. The rollback does not need it.
    pool.start(&in_place, "4.16.2").await?;
    pool.pass_until(updates).await?;
    pool.roll(&in_place, "4.15.9").await?;
    pool.assert_whole(1).await?;

    // An earlier controller has asked a node that never had a daemon.
    pool.start(&in_place, "4.16.2").await?;
    pool.pass_until(updates).await?;
    let node = pool.all_nodes().await?[0].name_any();
    let silent = json!({ "metadata": { "annotations": { "machineconfiguration.openshift.io/state": null } } });
    Api::<Node>::all(client.clone())
        .patch(&node, &PatchParams::default(), &Patch::Merge(silent))
        .await?;
    assert_eq!(pool.pass(now()).await?.actions, [Action::Uncordon { node }]);
    assert_eq!(pool.pass(now()).await?.actions, []);
    assert_eq!(condition(&pool, STALLED).await?.reason(), "no-daemon");
    pool.assert_whole(1).await?;
    pool.roll(&rolling(1, 0), "4.16.2").await
}

async fn the_advised_patches_work(client: &Client) -> Result {
    let pool = Pool::create(client, "handed", 1, Some(1)).await?;
    pool.start(&json!({ "maxDrains": 3 }), "4.16.2").await?;
    let replace = json!({ "strategy": "RollingUpdate", "rollingUpdate": { "maxSurge": 2, "maxUnavailable": 0 } });
    let spec = json!({ "management": { "replace": replace }, "replicas": null, "autoScaling": { "min": 1, "max": 2 } });
    let before = pool.patch(&json!({ "spec": spec })).await?;
    let by_itself = json!({ "spec": { "strategy": { "type": "RollingUpdate" } } });
    merge(&pool.nodes.capi("MachineDeployment"), pool.name, by_itself).await?;
    let advice = pool.pass(now()).await.expect_err("a refusal").to_string();
    let Handover { to_controller, to_hypershift, .. } = Handover::of(&before)?;
    assert!(
        [&to_controller, &to_hypershift]
            .iter()
            .all(|patch| advice.contains(&format!("-p '{patch}'")))
    );

    assert!(pool.patch(&to_controller).await?.annotations()[STRATEGY].contains("maxDrains"));
    pool.nodes.set_release("4.16.2", 1).await?;
    assert!(finds(&pool.pass(now()).await?, "autoscaler-may-drain"));
    assert!(pool.pass_until(|plan| plan.finished).await?.findings.is_empty());
    let after = pool.patch(&to_hypershift).await?;
    assert!(after.spec == before.spec && !after.annotations().contains_key(STRATEGY));
    Ok(())
}

/// Each pass is slow and fails, so some pool is always due.
async fn every_pool_gets_its_turn(client: &Client) -> Result {
    const POOLS: usize = 17;
    let pools = Api::<NodePool>::namespaced(client.clone(), "clusters");
    let mut pool = pools.get("plain").await?;
    "many".clone_into(&mut pool.spec.cluster_name);
    for number in 0..POOLS {
        pool.metadata =
            ObjectMeta { name: Some(format!("many-{number}")), ..ObjectMeta::default() };
        pools.create(&PostParams::default(), &pool).await?;
    }
    let (sender, mut turns) = tokio::sync::mpsc::unbounded_channel();
    let (silent, _) = faulty_client(client, move |call| {
        sender.send(call.path.clone()).expect("a receiver");
        Some(KubeFault::Before(Harm::Hang))
    });
    let slow = hcp_core::with_time_limit(&silent, Duration::from_secs(3));
    let machines = ClusterApi::new(slow, client.clone(), "clusters-many");
    let first_round = async {
        let mut served = std::collections::BTreeSet::new();
        while served.len() < POOLS {
            assert!(served.insert(turns.recv().await), "a second turn after {served:?}");
        }
    };
    tokio::select! {
        () = Controller::new(client.clone(), client.clone(), "clusters", "many", machines).run() => Err("the controller has ended".into()),
        () = first_round => Ok(()),
    }
}

async fn serve_only_v1beta2(client: &Client) -> Result {
    let definitions =
        Api::all_with(client.clone(), &ApiResource::erase::<CustomResourceDefinition>(&()));
    for definition in PlayedNodes::definitions()?.iter().filter(|it| it.spec.group == CLUSTER_API) {
        let [mut older, mut newer] = [0; 2].map(|first| definition.spec.versions[first].clone());
        (older.served, older.storage, newer.name) = (false, false, "v1beta2".to_owned());
        merge(
            &definitions,
            &definition.name_any(),
            json!({ "spec": { "versions": [older, newer] } }),
        )
        .await?;
    }
    let has_changed = async || {
        let groups = client.list_api_groups().await.ok()?.groups;
        let group = groups.iter().find(|group| group.name == CLUSTER_API)?;
        group.versions.iter().all(|served| served.version == "v1beta2").then_some(())
    };
    Ok(eventually("the new version", Duration::from_secs(60), has_changed).await?)
}

async fn a_running_controller_changes_to_v1beta2(client: &Client) -> Result {
    // The API server needs real time to change its versions.
    tokio::time::resume();
    let pool = Pool::create(client, "newer", 1, None).await?;
    let controller = pool.controller(client);
    let before = controller.reconcile(pool.name, now()).await?;
    let reference =
        json!({ "apiVersion": null, "apiGroup": "capi-provider.agent-install.openshift.io" });
    let spec =
        json!({ "infrastructureRef": reference, "deletion": { "nodeDrainTimeoutSeconds": 60 } });
    merge(
        &pool.nodes.capi("MachineDeployment"),
        pool.name,
        json!({ "spec": { "template": { "spec": spec } } }),
    )
    .await?;
    serve_only_v1beta2(client).await?;
    // A server answers 429 until its cache of a new version is ready.
    let pass = async || controller.reconcile(pool.name, now()).await.ok();
    let after = eventually("a pass", Duration::from_secs(60), pass).await?;
    assert!(after.finished && after.revision == before.revision, "{after}");

    pool.patch(&json!({ "metadata": { "annotations": { REPLICAS: "2" } } })).await?;
    controller.reconcile(pool.name, now()).await?;
    let kind = ApiResource::from_gvk(&GroupVersionKind::gvk(CLUSTER_API, "v1beta2", "Machine"));
    let machines = Api::<DynamicObject>::namespaced_with(client.clone(), "clusters-newer", &kind);
    let all = machines.list(&ListParams::default()).await?.items;
    let timeouts: Vec<_> =
        all.iter().map(|it| &it.data["spec"]["deletion"]["nodeDrainTimeoutSeconds"]).collect();
    assert_eq!(timeouts, [60, 60]);
    let status = json!({ "status": { "conditions": [
        { "type": "Ready", "status": "False", "message": "0 of 2 completed" },
        { "type": "InfrastructureReady", "status": "False", "message": "VcpuLimitExceeded" },
    ] } });
    machines
        .patch_status(&all[1].name_any(), &PatchParams::default(), &Patch::Merge(status))
        .await?;
    let plan = controller.reconcile(pool.name, now()).await?;
    assert!(plan.to_string().contains("a quota is used up: VcpuLimitExceeded"), "{plan}");
    a_diagnosis_names_what_it_cannot_read(client, &pool.patch(&json!({})).await?).await
}

async fn a_diagnosis_names_what_it_cannot_read(client: &Client, pool: &NodePool) -> Result {
    let complete = async || {
        diagnose(client, Some(client), pool, now()).await.unchecked.is_empty().then_some(())
    };
    eventually("a complete diagnosis", Duration::from_secs(60), complete).await?;
    for (forbidden, part, state) in [
        ("/nodes", Part::HostedCluster, State::Stuck),
        ("/agentmachines", Part::Instances, State::Stuck),
        ("/machines", Part::Machines, State::Unknown),
    ] {
        let (limited, _) = faulty_client(client, move |call| {
            assert!(call.write.is_none());
            call.path.ends_with(forbidden).then_some(KubeFault::Before(Harm::Status(403)))
        });
        let found = diagnose(&limited, Some(&limited), pool, now()).await;
        let parts: Vec<_> = found.unchecked.iter().map(|unchecked| unchecked.part).collect();
        assert_eq!((parts, found.state), (vec![part], state), "{found}");
    }
    Ok(())
}
