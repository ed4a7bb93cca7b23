//! Faults that the conditions of a cluster and its pools do not show.

use hcp::etcd::kube::Access;
use hcp::runtime::{Reason, Runtime, Severity, StatusQuery};
use hcp_testkit::played::definitions;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, PostParams};
use serde_json::json;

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

#[tokio::test(flavor = "multi_thread")]
async fn the_status_of_one_cluster_has_its_routes_and_all_its_deployments() {
    // Without a controller manager, the written status of a Deployment stays.
    let env = hcp_testkit::KubeEnv::builder().start().await.unwrap();
    let of_routes = json!(definitions().last())
        .to_string()
        .replace("cluster.x-k8s.io", "route.openshift.io")
        .replace("v1beta1", "v1")
        .replace("MachineSet", "Route")
        .replace("machineset", "route");
    env.install_crds(&definitions()).await.unwrap();
    env.install_crds(&[serde_json::from_str(&of_routes).unwrap()]).await.unwrap();
    for name in ["clusters", "clusters-prod"] {
        env.create_namespace(name).await.unwrap();
    }
    sample::objects(&env, "prod", |object| {
        for condition in object["status"]["conditions"].as_array_mut().unwrap() {
            if condition["type"] == "ClusterVersionSucceeding" {
                condition["status"] = "False".into();
            }
        }
    })
    .await;
    let refusal = json!({ "type": "Admitted", "status": "False", "message": "no wildcard routes" });
    let route = json!({
        "apiVersion": "route.openshift.io/v1", "kind": "Route",
        "metadata": { "namespace": "clusters-prod", "name": "passthrough" },
        "status": { "ingress": [{ "conditions": [refusal] }] },
    });
    let kind = ApiResource::from_gvk(&GroupVersionKind::gvk("route.openshift.io", "v1", "Route"));
    let routes = Api::<DynamicObject>::namespaced_with(env.client(), "clusters-prod", &kind);
    routes.create(&PostParams::default(), &serde_json::from_value(route).unwrap()).await.unwrap();
    kubectl(&env, "-n clusters-prod create deployment capi-provider --image=a");
    let down = json!({ "type": "Available", "status": "False", "lastTransitionTime": "2026-01-01T00:00:00Z" });
    let status = json!({ "status": { "observedGeneration": 1, "conditions": [down] } });
    kubectl(
        &env,
        &format!(
            "-n clusters-prod patch deployment capi-provider --subresource=status -p {status}"
        ),
    );

    let mut query = StatusQuery::default();
    query.name = Some("prod".to_owned());
    query.etcd = None;
    let prod = query.read(&deployed(&env, &[]).await).await.unwrap().clusters.remove(0).to_string();
    assert!(prod.contains("evidence: Route passthrough: Admitted is False: no wildcard"), "{prod}");
    assert!(prod.contains("0 of 1 pods of Deployment clusters-prod/capi-provider"), "{prod}");
}
