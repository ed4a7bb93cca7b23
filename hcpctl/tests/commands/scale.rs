//! `hcpctl pool scale`

use hcp::scaling::{Goal, ScalePlan};
use kube::ResourceExt as _;
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::{Value, from_value, json};

use super::{HYPERSHIFT, Site, pool, set_status};

const NAMESPACE: &str = "nights";
const CONTROL_PLANE: &str = "nights-prod";
const CLUSTER_API: &str = "cluster.x-k8s.io/v1beta1";
const SCALE: &str = "pool scale --cluster nights/prod";

async fn install_cluster_api(site: &Site<'_>) {
    let schema = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    let definitions = ["Cluster", "Machine", "MachineDeployment", "MachineSet"].map(|kind| {
        let plural = format!("{}s", kind.to_lowercase());
        let version = json!({
            "name": "v1beta1", "served": true, "storage": true, "schema": { "openAPIV3Schema": schema },
        });
        let spec = json!({
            "group": "cluster.x-k8s.io", "scope": "Namespaced",
            "names": { "kind": kind, "plural": plural }, "versions": [version],
        });
        let name = format!("{plural}.cluster.x-k8s.io");
        from_value(json!({ "metadata": { "name": name }, "spec": spec })).unwrap()
    });
    site.env.install_crds(&definitions).await.unwrap();
}

async fn create_machine(site: &Site<'_>, pool: &str, number: u8) {
    let name = format!("{pool}-{number}");
    let annotations = json!({ "hypershift.openshift.io/nodePool": format!("{NAMESPACE}/{pool}") });
    let machine = json!({
        "metadata": { "name": name, "annotations": annotations },
        "status": { "nodeRef": { "name": name } },
    });
    site.create(CONTROL_PLANE, CLUSTER_API, "Machine", machine).await;
}

async fn create_pools(site: &Site<'_>) {
    let mut elastic = pool("elastic", "4.16.20");
    elastic["spec"]["replicas"] = Value::Null;
    elastic["spec"]["autoScaling"] = json!({ "min": 2, "max": 8 });
    elastic["spec"]["nodeDrainTimeout"] = "30m".into();
    // The pool of another cluster stays, and need not even be readable.
    let mut foreign = pool("foreign", "4.16.20");
    foreign["spec"]["clusterName"] = "stage".into();
    foreign["spec"]["nodeDrainTimeout"] = "1d".into();
    for object in [elastic, foreign, pool("workers", "4.16.20")] {
        site.create(NAMESPACE, HYPERSHIFT, "NodePool", object).await;
    }
}

pub(super) async fn to_zero_and_back(site: &Site<'_>) {
    site.create_cluster(NAMESPACE).await;
    create_pools(site).await;
    let advice = site.run("pool status nights/prod", 3);
    assert!(advice.contains("with all their pools\n  hcpctl status"), "{advice}");
    let pools = site.objects(NAMESPACE, HYPERSHIFT, "NodePool");
    let state = async || {
        let mut all = Vec::new();
        for name in ["elastic", "foreign", "workers"] {
            let pool = pools.get(name).await.unwrap();
            all.push((pool.data["spec"].clone(), pool.annotations().clone()));
        }
        all
    };
    let observe = async || {
        for name in ["elastic", "workers"] {
            set_status(&pools, name, pool(name, "4.16.20")["status"].take()).await;
        }
    };
    let original = state().await;
    assert!(site.run("pool scale --cluster nights/typo --to zero -y", 3).contains("no NodePool"));
    let plan = site.run(&format!("{SCALE} --to zero --dry-run"), 0);
    assert_eq!(plan.matches("warning: without a drain timeout").count(), 1, "{plan}");
    site.run(&format!("{SCALE} --to zero"), 2);
    assert_eq!((state().await, site.reasons(NAMESPACE).await), (original.clone(), vec![]));

    // A run has ended after its first pool, and the operator has written between plan and patch.
    let goal = Goal::Zero { drain_timeout: Some("5m".parse().unwrap()) };
    let client = site.env.client();
    let mut plan = ScalePlan::of_pool(&client, NAMESPACE, "elastic", &goal).await.unwrap();
    set_status(&pools, "elastic", json!({ "replicas": 4 })).await;
    assert!(plan.pools[0].apply(&client).await.unwrap());

    // Machines that cannot be read are no proof.
    let zero = format!("{SCALE} --to zero --drain-timeout 5m --yes");
    assert!(site.run(&format!("{zero} --wait 0s"), 3).contains("was not checked"));
    let empty = state().await;
    for (spec, _) in [&empty[0], &empty[2]] {
        let numbers = json!([spec["replicas"], spec["autoScaling"], spec["nodeDrainTimeout"]]);
        assert_eq!(numbers, json!([0, null, "5m"]));
    }
    assert_eq!(empty[1], original[1]);

    install_cluster_api(site).await;
    create_machine(site, "workers", 0).await;
    create_machine(site, "foreign", 0).await;
    observe().await;
    site.run(&format!("{zero} --wait 0s"), 1);
    let mut waiting = site.start(&zero);
    waiting.until("workers is scaling to 0 nodes; machines: 1");
    let machines = site.objects(CONTROL_PLANE, CLUSTER_API, "Machine");
    machines.delete("workers-0", &DeleteParams::default()).await.unwrap();
    assert_eq!(
        waiting.ends(0),
        "NodePool nights/elastic has no machines\nNodePool nights/workers has no machines\n"
    );
    let reasons = ["NodePoolScaled", "CommandStopped", "CommandStopped", "ScalingFinished"];
    assert_eq!(site.reasons(NAMESPACE).await, reasons);

    // This run is killed while it waits. The next one finds no record, and still waits.
    let back = format!("{SCALE} --to previous --yes");
    site.start(&back).until("workers is scaling to 3 nodes");
    assert_eq!(state().await, original);
    observe().await;
    site.run(&format!("{back} --wait 0s"), 1);
    for (pool, count) in [("elastic", 2), ("workers", 3)] {
        for number in 0..count {
            create_machine(site, pool, number).await;
        }
    }
    assert!(site.run(&back, 0).ends_with("nights/workers has 3 healthy nodes\n"));

    // Argo CD takes the change back.
    let mut waiting = site.start("pool scale nights/workers --to zero --wait 1m --yes");
    waiting.until("is scaling to");
    let revert = Patch::Merge(json!({ "spec": { "replicas": 3 } }));
    pools.patch("workers", &PatchParams::default(), &revert).await.unwrap();
    assert!(waiting.ends(1).contains("no longer asks for 0 nodes"));

    // For one pool, the JSON is its patch, and nothing waits.
    let patch = crate::json(&mut site.command("pool scale nights/workers --to zero --yes"), 0);
    assert_eq!(patch["spec"], json!({ "replicas": 0, "autoScaling": null }));

    // Without its record, the pool stays empty.
    let forget = json!({ "metadata": { "annotations": { "hcp-nodepool/before-zero": null } } });
    pools.patch("workers", &PatchParams::default(), &Patch::Merge(forget)).await.unwrap();
    let empty = site.run("pool scale nights/workers --to previous --yes", 1);
    assert!(empty.contains("no earlier size is recorded"), "{empty}");
}
