//! `hcpctl upgrade run --pool`

use serde_json::json;

use super::{HYPERSHIFT, Site, pool, set_status};

const NAMESPACE: &str = "upgrades";
/// The file does not exist, so this also shows that no graph is loaded.
const GOAL: &str = "upgrades/prod --to 4.16 --graph missing.json";

pub(super) async fn of_one_pool(site: &Site<'_>) {
    let versions = json!({ "supported-versions": r#"{"versions":["4.17","4.16","4.15","4.14"]}"# });
    let operator = json!({ "metadata": { "name": "supported-versions" }, "data": versions });
    site.create("hypershift", "v1", "ConfigMap", operator).await;
    site.create_cluster(NAMESPACE).await;
    for name in ["infra", "workers"] {
        site.create(NAMESPACE, HYPERSHIFT, "NodePool", pool(name, "4.16.11")).await;
    }
    let clusters = site.objects(NAMESPACE, HYPERSHIFT, "HostedCluster");
    let pools = site.objects(NAMESPACE, HYPERSHIFT, "NodePool");
    let others = async || (clusters.get("prod").await.unwrap(), pools.get("infra").await.unwrap());
    let before = others().await;

    // The live skew check needs a node; this cluster may have none, or some without a version.
    assert!(site.run("skew", 3).contains("API servers: v1."));

    let too_new = "upgrades/prod --to 4.17.1=example.com/release:4.17.1 --pool workers";
    assert!(site.run(&format!("upgrade run {too_new} --yes"), 1).contains("pool-ahead"));
    assert!(site.run(&format!("upgrade plan {GOAL} --pool typo"), 3).contains("NodePool \"typo\""));
    let plan = site.run(&format!("upgrade plan {GOAL} --pool workers"), 0);
    assert!(plan.ends_with("    step 1: node pool workers 4.16.11 -> 4.16.20\n"), "{plan}");
    let run = format!("upgrade run {GOAL} --pool workers");
    site.run(&format!("{run} --dry-run"), 0);
    assert!(site.reasons(NAMESPACE).await.is_empty());

    let mut running = site.start(&format!("{run} --yes"));
    running.until("began node pool workers");
    let mut upgraded = pool("workers", "4.16.20");
    assert_eq!(pools.get("workers").await.unwrap().data["spec"], upgraded["spec"]);
    // The image alone is no proof.
    assert!(site.run(&format!("{run} --dry-run"), 0).contains("(in progress)"));
    set_status(&pools, "workers", upgraded["status"].take()).await;
    assert!(running.ends(0).ends_with("upgrades/prod at 4.16.20: finished\n"));
    assert_eq!(others().await, before);
    assert_eq!(site.reasons(NAMESPACE).await, ["UpgradeStepStarted", "UpgradeFinished"]);
}
