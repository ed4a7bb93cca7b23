//! A restore asks whether its pods can start again, and says why if they do not.

use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;

use crate::bed::{Bed, RESTORE};

const RESTRICTED: &str =
    "label namespace clusters-prod --overwrite pod-security.kubernetes.io/enforce=restricted";
const UNRESTRICTED: &str = "label namespace clusters-prod pod-security.kubernetes.io/enforce-";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --only nodes"]
async fn pods_that_could_not_start_again_are_refused_while_the_api_serves() {
    let Some(bed) = Box::pin(Bed::start(3, None)).await else { return };
    eprintln!("=== a stuck rollout");
    bed.kubectl("set image deployment/kube-apiserver *=localhost/missing:1").await;
    bed.kubectl("wait deployment/kube-apiserver --for=jsonpath={.status.updatedReplicas}=1").await;
    let refusal = refused(&bed, "is being rolled out").await;
    bed.kubectl(refusal.lines().find_map(|line| line.strip_prefix("    kubectl ")).unwrap()).await;
    bed.kubectl("rollout status deployment/kube-apiserver --timeout=4m").await;

    eprintln!("=== Pod Security");
    bed.kubectl(RESTRICTED).await;
    refused(&bed, "violates PodSecurity").await;
    bed.kubectl(UNRESTRICTED).await;

    eprintln!("=== a webhook that is down, and is asked about the pods of controllers");
    add_webhook(&bed, "request.userInfo.username.startsWith('system:serviceaccount:')").await;
    refused(&bed, "pods.policy.example").await;
    eprintln!("=== the same webhook, for the pods of people");
    add_webhook(&bed, "!request.userInfo.username.startsWith('system:')").await;
    assert_eq!(bed.ctl.json("restore clusters/prod --dry-run").await["warnings"], json!([]));
    // The controllers of this bed are administrators, so this webhook would deny their pods.
    bed.kubectl("delete validatingwebhookconfiguration policy").await;

    eprintln!("=== the pause of a person");
    bed.ctl.ends("pause clusters/prod --owner on-call --yes", 0).await;
    refused(&bed, "cannot pause").await;
    assert!(!bed.kubectl("get leases").await.contains("hcp-runbook"));
    bed.ctl.ends("unpause clusters/prod --owner on-call --yes", 0).await;

    Box::pin(a_policy_arrives_after_the_stop(&bed)).await;
    assert!(bed.serves("before").await && !bed.serves("after").await);
}

async fn refused(bed: &Bed, words: &str) -> String {
    sleep(Duration::from_secs(3)).await;
    let refusal = bed.ctl.ends(&format!("{RESTORE} --skip-trial"), 1).await.err;
    assert!(refusal.contains(words) && !refusal.contains("unfinished"), "{refusal}");
    assert!(bed.serves("after").await);
    refusal
}

async fn add_webhook(bed: &Bed, condition: &str) {
    let webhook = json!({
        "name": "pods.policy.example", "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "clientConfig": { "service": { "namespace": "default", "name": "policy" } },
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["CREATE"] }],
        "objectSelector": { "matchLabels": { "app": "etcd" } },
        "matchConditions": [{ "name": "user", "expression": condition }],
    });
    let configuration = json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": { "name": "policy" }, "webhooks": [webhook],
    });
    bed.nodes.apply(&configuration.to_string()).await.unwrap();
    sleep(Duration::from_secs(3)).await;
}

async fn a_policy_arrives_after_the_stop(bed: &Bed) {
    bed.ctl.interrupt_at(RESTORE, "stop the API servers: done").await;
    let error = bed.ctl.ends(&format!("{RESTORE} --backup 20260101T000000.000Z-1"), 3).await.err;
    assert!(error.contains("STAYS DOWN") && error.contains("To resume"), "{error}");
    bed.kubectl("delete pod hcp-prepare-etcd-0").await;
    bed.kubectl(RESTRICTED).await;
    let colleague = async {
        bed.kubectl("wait statefulset/etcd --for=jsonpath={.spec.template.spec.initContainers[0].name}=hcp-restore --timeout=2m").await;
        let refusal = bed.ctl.ends(RESTORE, 1).await.err;
        assert!(refusal.contains("(hcpctl@") && !refusal.contains("STAYS DOWN"), "{refusal}");
        sleep(Duration::from_secs(15)).await;
        bed.kubectl(UNRESTRICTED).await;
    };
    let (printed, ()) = tokio::join!(bed.follow(RESTORE), colleague);
    assert!(
        printed.contains("put the backup in place: unpacking the backup in advance was abandoned")
            && printed.contains("FailedCreate"),
        "{printed}"
    );
    let events = bed.kubectl("-n clusters get events").await;
    assert_eq!(
        (events.matches("resumes").count(), events.contains("has stopped")),
        (1, false),
        "{events}"
    );
}
