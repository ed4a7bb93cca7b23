use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hcp_core::upgrade::rollout::{RolloutPolicy, RolloutState, cluster_rollout};
use rcgen::{CertificateParams, DnType, KeyPair};
use serde_json::{Value, json};

use super::{cluster, minutes_ago, now};
use crate::incidents::leaders::{self, StalledController};
use crate::incidents::webhooks::{Backend, Webhook};
use crate::incidents::{operators, requests, webhooks};

/// Returns an operator of the sample's version, whose one condition has lasted for so many minutes.
pub(crate) fn operator(name: &str, condition: &str, minutes: i64) -> Value {
    let (kind, status) = condition.split_once('=').unwrap();
    let condition = json!({
        "type": kind, "status": status, "reason": "Why", "message": format!("words of {name}"), "lastTransitionTime": minutes_ago(minutes),
    });
    let versions = json!([{ "name": "operator", "version": "4.16.20" }]);
    json!({ "metadata": { "name": name }, "status": { "conditions": [condition], "versions": versions } })
}

#[test]
fn the_operator_that_others_need_is_the_root() {
    let installing = cluster(|prod| prod["status"]["version"]["history"] = json!([]));
    let stuck = cluster(|prod| prod["status"]["version"]["history"][0]["state"] = "Partial".into());
    let is_stuck = cluster_rollout(&stuck, None, &RolloutPolicy::default(), now()).state;
    assert!(matches!(is_stuck, RolloutState::Stuck(_)), "{is_stuck:?}");
    let mut behind = operator("dns", "Progressing=True", 90);
    behind["status"]["versions"][0]["version"] = "4.16.11".into();
    let down = |name, minutes| operator(name, "Available=False", minutes);
    let prod = cluster(|_| ());
    let rolling = RolloutState::DataPlaneRolling;
    let finished = RolloutState::Finished;
    for (cluster, rollout, all, expected) in [
        (&prod, &finished, vec![operator("dns", "Available=True", 90)], None),
        (&prod, &finished, vec![down("console", 9)], None),
        (
            &prod,
            &finished,
            vec![down("console", 11)],
            Some("console is not available (Why): words of console"),
        ),
        (
            &prod,
            &finished,
            vec![down("console", 60), operator("ingress", "Degraded=True", 60)],
            Some("ingress is degraded"),
        ),
        (&prod, &rolling, vec![down("console", 20), behind.clone()], None),
        (&installing, &rolling, vec![down("console", 40)], None),
        (
            &stuck,
            &is_stuck,
            vec![operator("network", "Available=True", 90), behind],
            Some("dns has not reached 4.16.20 (Why): words of dns"),
        ),
    ] {
        let found = operators::judge(cluster, rollout, &all, now());
        assert_eq!(found.is_some(), expected.is_some(), "{all:?}");
        if let Some((found, words)) = found.zip(expected) {
            assert!(
                found.message.starts_with(words) && words.starts_with(&found.object.name),
                "{found:?}"
            );
        }
    }
}

/// Returns a request as a kubelet makes it with its bootstrap credentials.
fn request(node: &str, minutes: i64, answer: Option<&str>) -> Value {
    let mut settings = CertificateParams::default();
    settings.distinguished_name.push(DnType::CommonName, format!("system:node:{node}"));
    let pem = settings.serialize_request(&KeyPair::generate().unwrap()).unwrap().pem().unwrap();
    json!({
        "metadata": { "name": format!("csr-{minutes}"), "creationTimestamp": minutes_ago(minutes) },
        "spec": {
            "signerName": "kubernetes.io/kube-apiserver-client-kubelet", "request": STANDARD.encode(pem),
            "username": "system:serviceaccount:openshift-machine-config-operator:node-bootstrapper",
        },
        "status": { "conditions": answer.map(|kind| [json!({ "type": kind, "status": "True" })]) },
    })
}

#[test]
fn only_the_request_of_a_node_that_still_waits_counts() {
    let mut of_user = request("a", 30, None);
    of_user["spec"]["signerName"] = "kubernetes.io/kube-apiserver-client".into();
    for (all, expected) in [
        (vec![request("a", 2, None)], None),
        (
            vec![request("a", 17, None), request("a", 2, None)],
            Some(("csr-2", "the node a has requested a certificate 17 min ago")),
        ),
        (vec![request("a", 17, None), request("a", 2, Some("Approved"))], None),
        (
            vec![request("a", 17, None), request("b", 2, Some("Approved"))],
            Some(("csr-17", "the node a")),
        ),
        (
            vec![request("a", 17, None), request("b", 16, None)],
            Some(("csr-17", "these nodes wait too: b")),
        ),
        (vec![request("a", 17, Some("Denied"))], None),
        (vec![request("gone", 300, None)], None),
        (vec![of_user], None),
    ] {
        let found = requests::judge(&all, now());
        assert_eq!(
            found.as_ref().map(|found| found.object.name.as_str()),
            expected.map(|(name, _)| name)
        );
        assert!(
            found.zip(expected).is_none_or(|(found, (_, words))| found.message.contains(words))
        );
    }
}

/// Returns the webhooks of a configuration with one rule, from `GROUP OPERATION RESOURCE [POLICY]`.
pub(crate) fn webhook(words: &str, backend: Backend) -> Vec<Webhook> {
    let words: Vec<_> = words.split(' ').collect();
    let webhook = json!({
        "name": "check.example.com", "failurePolicy": words.get(3).unwrap_or(&"Fail"),
        "clientConfig": { "service": { "namespace": "policy", "name": "guard" } },
        "rules": [{ "apiGroups": [words[0]], "operations": [words[1]], "resources": [words[2]] }],
    });
    let configuration = json!({ "kind": "ValidatingWebhookConfiguration", "metadata": { "name": "guard" }, "webhooks": [webhook] });
    let mut found = Webhook::all_in(&configuration);
    for webhook in &mut found {
        webhook.backend = backend;
    }
    found
}

#[test]
fn a_webhook_is_reported_if_it_refuses_requests_for_built_in_kinds() {
    for (rule, backend, expected) in [
        (
            " CREATE pods/eviction",
            Backend::Empty,
            Some("for pods/eviction, so nodes cannot be drained"),
        ),
        ("* * *", Backend::Missing, Some("for *, so nodes cannot be drained")),
        ("apps UPDATE deployments", Backend::Empty, Some("for deployments")),
        (" CREATE pods", Backend::Empty, Some("for pods")),
        (" CREATE pods", Backend::Ready, None),
        (" CREATE pods Ignore", Backend::Empty, None),
        ("example.com * *", Backend::Empty, None),
    ] {
        let found = webhooks::judge(&webhook(rule, backend)).pop();
        let line = found.as_ref().and_then(|found| found.message.lines().nth(1));
        assert_eq!(line.is_some(), expected.is_some(), "{rule}");
        assert!(line.zip(expected).is_none_or(|(line, words)| line.ends_with(words)), "{line:?}");
    }
    let both = [webhook(" CREATE pods", Backend::Empty), webhook("* * *", Backend::Empty)].concat();
    assert_eq!(webhooks::judge(&both).len(), 1);
}

#[test]
fn a_service_needs_a_ready_endpoint() {
    let slice = |ready: Value| json!({ "endpoints": [{ "conditions": { "ready": ready } }] });
    let service = json!({ "spec": { "type": "ClusterIP" } });
    let alias = json!({ "spec": { "type": "ExternalName" } });
    for (service, slices, expected) in [
        (None, vec![], Backend::Missing),
        (Some(&service), vec![json!({ "endpoints": null }), slice(false.into())], Backend::Empty),
        (Some(&service), vec![slice(false.into()), slice(true.into())], Backend::Ready),
        (Some(&service), vec![slice(Value::Null)], Backend::Ready),
        (Some(&alias), vec![], Backend::Unknown),
    ] {
        assert_eq!(Backend::of(service, &slices), expected);
    }
}

#[test]
fn stalled_controllers_have_the_age_of_the_oldest_lease() {
    let stalled = [("kube-controller-manager", 6), ("kube-scheduler", 9)].map(|(name, minutes)| {
        let spec = json!({ "renewTime": minutes_ago(minutes) });
        StalledController::of(&json!({ "metadata": { "name": name }, "spec": spec }), now())
            .unwrap()
    });
    assert_eq!(leaders::judge("clusters-prod", &stalled).unwrap().since, Some(minutes_ago(9)));
}
