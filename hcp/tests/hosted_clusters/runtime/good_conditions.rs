//! Faults that the conditions of a cluster and its pools do not show.

use hcp::etcd::kube::Access;
use hcp::runtime::{Reason, Runtime, Severity, StatusQuery};

use super::deploy::{deployed, kubectl};
use super::http::Served;
use super::sample;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn the_text_and_the_json_of_a_cluster_have_its_stuck_pool() {
    let env = Box::pin(sample::management()).await;
    let _etcd = sample::cluster(&env, "prod", 1, |object| {
        if object["metadata"]["name"] == "prod-workers" {
            object["spec"]["replicas"] = 12.into();
        }
    })
    .await;
    sample::exceed_quota(&env, "prod").await;
    let client = deployed(&env, &[]).await;
    let served = Served::start(Runtime::new(client.clone())).await;
    let page = served
        .until(|prod| {
            prod.node_pools.iter().flat_map(|it| &it.diagnosis).any(|it| !it.holds.is_empty())
        })
        .await;
    let mut query = StatusQuery::default();
    query.name = Some("prod".to_owned());
    for fleet in [query.read(&client).await.unwrap(), page] {
        let text = fleet.clusters[0].to_string();
        assert_eq!(fleet.severity(), Severity::Warning, "{text}");
        assert!(
            text.contains("VcpuLimitExceeded")
                && text.contains("next: hcpctl pool status clusters/prod-workers"),
            "{text}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_paused_cluster_without_api_servers_is_critical_and_a_missing_permission_is_named() {
    let env = Box::pin(sample::management()).await;
    let _etcd =
        sample::cluster(&env, "prod", 1, |object| object["spec"]["pausedUntil"] = "true".into())
            .await;
    kubectl(&env, "-n clusters-prod create deployment kube-apiserver --image=a --replicas=0");
    let mut query = StatusQuery::default();
    query.etcd = Some(Access::PortForward);
    let prod = query.read(&deployed(&env, &[]).await).await.unwrap().clusters.remove(0);
    assert_eq!((prod.severity, prod.problems[0].reason), (Severity::Critical, Reason::Unavailable));
    assert!(prod.to_string().contains(r#"cannot get resource "pods/portforward""#), "{prod}");
}
