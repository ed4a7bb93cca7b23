//! A pool that cannot grow has good conditions. Only its machines show the cause.

use hcp::runtime::{Runtime, Severity, StatusQuery};

use super::deploy::deployed;
use super::http::Served;
use super::sample;

#[tokio::test(flavor = "multi_thread")]
async fn the_text_and_the_json_of_a_cluster_have_its_stuck_pool() {
    let Some(env) = crate::in_full_run(sample::management()).await else { return };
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
