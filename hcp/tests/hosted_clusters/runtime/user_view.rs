//! Faults that only a user of the hosted API notices. One real API server plays both clusters.

use std::time::Duration;

use futures_util::future::join_all;
use hcp::etcd::{Clock as _, SystemClock};
use hcp::runtime::{ClusterStatus, Config, Reason, Runtime, Severity, StatusQuery};
use hcp_testkit::{KubeEnv, eventually};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::deploy::{deployed, kubectl};
use super::http::{PATIENCE, Served, get, shows};
use super::private_cluster::offer_as_hosted;
use super::sample::{self, create};
use crate::ctl::Ctl;

#[tokio::test(flavor = "multi_thread")]
async fn faults_that_no_condition_shows_are_named_and_can_be_accepted() {
    let builder = KubeEnv::builder().apiserver_arg("--enable-priority-and-fairness=true");
    let env = Box::pin(sample::management_from(builder)).await;
    for namespace in ["clusters-prod", "openshift-ingress"] {
        env.create_namespace(namespace).await.unwrap();
    }
    sample::objects(&env, "prod", |object| {
        if object["kind"] == "NodePool" {
            object["spec"]["replicas"] = 1.into();
            object["status"]["replicas"] = 1.into();
        }
    })
    .await;
    let _service = JoinSet::from_iter([offer_as_hosted(&env).await]);
    names(&env, Reason::NodePool, "has 0 Nodes, but its pools report 2").await;
    add_unreachable_nodes(&env).await;
    let config = "{etcd: {watch: false, access: direct}, inside: {interval: 10s}, \
        node_pools: [{selector: {matchLabels: {tier: Gold}}}]}";
    let runtime = Runtime::from_config(
        deployed(&env, &["inside"]).await,
        &Config::from_yaml(config).unwrap(),
    );
    let served = Served::start(runtime.unwrap()).await;
    shows(served.port, &["Hosted clusters · ok", "no pod of the platform runs", "node_pools[0]"])
        .await;

    create(&env, sample::unready_pod("kube-system", "konnectivity-agent", "a")).await;
    names(&env, Reason::TunnelDown, "konnectivity").await;
    Box::pin(an_accepted_problem_stays_visible(&env, served)).await;
    kubectl(&env, "-n kube-system delete pod konnectivity-agent --force");

    let data = json!({ "tls.crt": super::incidents::certificate(Duration::from_secs(86_400)) });
    let metadata = json!({ "namespace": "openshift-ingress", "name": "default-ingress-cert" });
    create(
        &env,
        json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data }),
    )
    .await;
    names(&env, Reason::CertificateCritical, "-n openshift-ingress describe secret/").await;

    create(&env, json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "spec": { "renewTime": "2026-01-01T00:00:00.000000Z" },
        "metadata": { "namespace": "kube-system", "name": "kube-scheduler" },
    })).await;
    names(&env, Reason::ControllerStalled, "logs deployment/kube-scheduler").await;

    let service = json!({ "namespace": "default", "name": "openshift-apiserver" });
    create(&env, json!({
        "apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": { "name": "v1.route.openshift.io" },
        "spec": { "group": "route.openshift.io", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1, "service": service },
    })).await;
    names(&env, Reason::ApiService, "APIService v1.route.openshift.io").await;

    tokio::select! {
        () = be_throttled(&env) => {}
        () = names(&env, Reason::RequestsFailing, "PriorityLevelConfiguration starved") => {}
    }
    tokio::select! {
        () = meet_a_dead_webhook(&env) => {}
        () = names(&env, Reason::Webhook, "effect: the webhook check.example.com") => {}
    }
    let later = status(&env).await;
    assert!(!later.to_string().contains("starved"), "old rejections do not count: {later}");
}

async fn an_accepted_problem_stays_visible(env: &KubeEnv, served: Served) {
    let alerts = async || get(served.port, "/metrics").await.contains(r#"reason="tunnel-down""#);
    shows(served.port, &["tunnel-down"]).await;
    assert!(alerts().await);
    let ctl = Ctl::new(env.kubeconfig());
    let accept = "accept clusters/prod --access direct --yes";
    assert!(
        ctl.ends(&format!("{accept} tunel --for 7d --why x"), 1).await.err.contains("tunnel-down")
    );
    ctl.ends(&format!("{accept} tunnel-down --for 7d --why OPS-17"), 0).await;
    shows(served.port, &["tunnel-down", "(OPS-17)", "Hosted clusters · ok"]).await;
    assert!(!alerts().await);
    ctl.ends(&format!("{accept} tunnel-down --revoke"), 0).await;
    served.until(|prod| prod.severity == Severity::Warning).await;
    served.stop().await;
}

/// The nodes are ready, but nothing listens on the port of their kubelets.
async fn add_unreachable_nodes(env: &KubeEnv) {
    let closed = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().port();
    for name in ["a", "b"] {
        let status = json!({
            "conditions": [{ "type": "Ready", "status": "True" }],
            "addresses": [{ "type": "InternalIP", "address": "127.0.0.1" }],
            "daemonEndpoints": { "kubeletEndpoint": { "Port": closed } },
        });
        create(env, json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": name }, "status": status })).await;
    }
}

/// Sends the requests of a user whose priority level has no seats. Never ends.
async fn be_throttled(env: &KubeEnv) {
    let limited = json!({ "nominalConcurrencyShares": 0, "borrowingLimitPercent": 0, "limitResponse": { "type": "Reject" } });
    let rule = json!({
        "subjects": [{ "kind": "User", "user": { "name": "tenant" } }],
        "nonResourceRules": [{ "verbs": ["*"], "nonResourceURLs": ["*"] }],
    });
    let metadata = json!({ "name": "starved" });
    for (kind, spec) in [
        ("PriorityLevelConfiguration", json!({ "type": "Limited", "limited": limited })),
        (
            "FlowSchema",
            json!({ "priorityLevelConfiguration": metadata, "matchingPrecedence": 5, "rules": [rule] }),
        ),
    ] {
        create(env, json!({ "apiVersion": "flowcontrol.apiserver.k8s.io/v1", "kind": kind, "metadata": metadata, "spec": spec })).await;
    }
    let tenant = env.client_for("tenant", &[]).unwrap();
    loop {
        let burst = join_all((0..6).map(|_| tenant.list_api_groups()));
        let pause = Duration::from_millis(500);
        let _ = tokio::join!(tokio::time::timeout(pause, burst), tokio::time::sleep(pause));
    }
}

/// Never ends.
async fn meet_a_dead_webhook(env: &KubeEnv) {
    let rule = json!({ "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["namespaces"] });
    let webhook = json!({
        "name": "check.example.com", "clientConfig": { "service": { "namespace": "default", "name": "gone" } },
        "rules": [rule], "admissionReviewVersions": ["v1"], "sideEffects": "None",
    });
    create(env, json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": { "name": "guard" }, "webhooks": [webhook],
    })).await;
    loop {
        let _ = env.create_namespace("refused").await;
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// Returns the status as it would be after five minutes without a change.
async fn status(env: &KubeEnv) -> ClusterStatus {
    let mut query = StatusQuery::default();
    (query.name, query.etcd) = (Some("prod".to_owned()), None);
    let seen = query.observe(&env.client()).await.unwrap();
    seen.judge(SystemClock.now() + Duration::from_secs(300)).clusters.remove(0)
}

async fn names(env: &KubeEnv, reason: Reason, words: &str) {
    let found = eventually(words, PATIENCE, async || {
        let prod = status(env).await;
        eprintln!("{prod}");
        let mut problems = prod.problems.into_iter();
        problems.find(|problem| problem.reason == reason && problem.to_string().contains(words))
    });
    assert!(found.await.unwrap().command.is_some());
}
