//! A restore from a laptop, of a cluster in states that the real operators have shown.

use futures_util::FutureExt as _;
use hcp::runbooks::RunOptions;
use hcp_testkit::eventually;
use hcp_testkit::played::paused_until;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use serde_json::{from_value, json};

use super::{NAMESPACE, PROD, World};
use crate::keys;
use crate::recorded::recorded;
use crate::requests::RequestExt as _;
use crate::two_sides::PATIENCE;

#[tokio::test(flavor = "multi_thread")]
async fn a_broken_cluster_with_hidden_pods_is_restored_while_hypershift_repairs() {
    let world = World::new().await;
    let client = world.env.client();
    let _kubelet = world.etcd.hide_pods().await.unwrap();
    world.put("before").await;
    world.back_up().await;
    world.put("after").await;
    world.refuses_before_any_change().boxed_local().await;

    for (kind, name, state) in [
        ("HostedCluster", "prod", "blocked upgrade"),
        ("NodePool", "workers", "missing ConfigMap"),
        ("HostedCluster", "prod", "unreadable release"),
    ] {
        let status = recorded()[state]["status"].clone();
        let patch = Patch::Merge(json!({ "status": status }));
        world.operator.api(kind).patch_status(name, &PatchParams::default(), &patch).await.unwrap();
        let plan = world.plan(&client).await.unwrap().to_string();
        assert!(
            plan.contains(&status["conditions"][0]["message"].as_str().unwrap()[..25]),
            "{plan}"
        );
    }
    let pod = json!({ "restartPolicy": "Never", "containers": [{ "name": "etcd-recovery", "image": "operator" }] });
    let job =
        json!({ "metadata": { "name": "etcd-recovery" }, "spec": { "template": { "spec": pod } } });
    let jobs = Api::<Job>::namespaced(client.clone(), NAMESPACE);
    jobs.create(&PostParams::default(), &from_value(job).unwrap()).await.unwrap();
    let pods = Api::<Pod>::namespaced(client.clone(), NAMESPACE);
    let job_pod = async || {
        pods.list(&ListParams::default().labels("job-name=etcd-recovery"))
            .await
            .unwrap()
            .items
            .pop()
    };
    eventually("the pod of the Job", PATIENCE, job_pod).await.unwrap();

    let restoring = async {
        for step in ["forbid automatic repairs of etcd", "start etcd"] {
            drop(world.stalled_after_step(step).await);
            assert_eq!(job_pod().await, None, "{step}");
            crate::released::is_suspended_alike(&jobs.get("etcd-recovery").await.unwrap());
        }
        world.plan(&client).await.unwrap().run(|progress| println!("{progress}")).await.unwrap();
    };
    world.with_operators(restoring.boxed_local()).await;
    eventually("the Job to go on", PATIENCE, job_pod).await.unwrap();
    assert_eq!(keys(&world.etcd).await, ["before"]);
    assert_eq!(
        paused_until(&world.operator.api("HostedControlPlane").get("prod").await.unwrap()),
        None
    );
    assert_eq!(pods.get_opt("hcp-trial").await.unwrap(), None);
    world.is_as_before().await;
}

impl World {
    async fn refuses_before_any_change(&self) {
        let client = self.env.client();
        let without_ca = hcp::restore(&client, PROD, &self.store).ready().await.unwrap();
        let refused =
            without_ca.run(|progress| unreachable!("{progress}")).await.unwrap_err().to_string();
        assert!(refused.contains("::store_ca`") && !refused.contains("Signature"), "{refused}");
        let with_path =
            self.request(&client).options(RunOptions::default().with_store_ca("/etc/ca.crt"));
        let refused = with_path.run(|progress| unreachable!("{progress}")).await.unwrap_err();
        assert!(refused.to_string().contains("not the name of its file"), "{refused}");
        assert!(!self.plan(&client).await.unwrap().is_continued());

        for command in [
            "create clusterrole keeper --verb=get,list,create,patch,update --resource=*.*",
            "create clusterrolebinding keeper --clusterrole=keeper --user=keeper",
        ] {
            assert!(self.env.kubectl().args(command.split(' ')).output().unwrap().status.success());
        }
        let keeper = self.env.client_for("keeper", &[]).unwrap();
        let is_refused = async || {
            let refused = self.plan(&keeper).await.unwrap_err().to_string();
            refused
                .contains("lack permission to delete leases.coordination.k8s.io, pods, secrets")
                .then_some(())
        };
        eventually("the missing permissions", PATIENCE, is_refused).await.unwrap();

        let newer = self.s3.bucket().join("clusters/prod/20990101T000000.000Z.json");
        std::fs::write(&newer, r#"{"format": 999}"#).unwrap();
        let refused = self.plan(&client).await.unwrap_err().to_string();
        assert!(refused.contains("may be the newest backup"), "{refused}");
        std::fs::remove_file(newer).unwrap();
    }
}
