//! Destinations that do not start the cluster.

use std::time::Duration;

use hcp_testkit::hypershift::ManagementCluster;
use kube::api::{DeleteParams, PostParams};
use serde_json::{from_value, json};
use tokio::time::sleep;

use crate::bed::Bed;
use crate::ctl::Ctl;
use crate::moves::assert_is_only_on;
use crate::on_premises::{Apis, RECOVER, back_up, kubeconfig, move_to};
use crate::writer::Writer;

const ADMISSION: &str = "admissionregistration.k8s.io/v1";
const CAUSE: &str = "no control planes today";

/// The operator of the destination cannot reach the registry. The trial shows that before the API stops.
pub(crate) async fn refused_early(bed: &Bed, ctl: &Ctl, destination: &ManagementCluster) {
    destination.set_operator_variable("HTTPS_PROXY", Some("http://127.0.0.1:9")).await.unwrap();
    let line = format!("{} --yes", move_to(destination));
    let error = ctl.ends(&line, 1).await.err;
    assert!(error.contains("would not start") && !error.contains("[4/"), "{error}");
    ctl.ends(&format!("{line} --undo"), 0).await;
    assert_is_only_on(&bed.management, destination).await;
    destination.set_operator_variable("HTTPS_PROXY", None).await.unwrap();
}

/// The destination never starts the control plane, which no trial can show.
pub(crate) async fn go_back(bed: &Bed, ctl: &Ctl, destination: &ManagementCluster) {
    forbid_control_planes(destination).await;
    let apis = Apis::of(&bed.management, destination).await;
    let writer = Writer::start(&[&apis.old, &apis.new]).await;
    let instances = bed.cloud.log();
    let error = ctl.ends(&format!("{} --max-outage 2m --yes", move_to(destination)), 1).await.err;
    let last_words = error.split_once("was undone automatically").unwrap().1;
    assert!(last_words.contains("ReconciliationSucceeded") && last_words.contains(CAUSE));
    assert_eq!(writer.lost_by(&apis.old).await, [].into());
    assert_is_only_on(&bed.management, destination).await;
    assert_eq!(bed.cloud.log(), instances);
}

/// A recovery stalls for the same reason. Nothing has been written, so it can be undone.
pub(crate) async fn undo_recovery(bed: &Bed, ctl: &Ctl, destination: &ManagementCluster) {
    back_up(ctl, &bed.management, &Apis::of(&bed.management, destination).await).await;
    let instances = bed.cloud.log();
    let side = format!("--kubeconfig {}", kubeconfig(destination));
    ctl.interrupt_at(&format!("{RECOVER} {side}"), CAUSE).await;
    // For a minute, a failure of the operator may be a single conflict.
    sleep(Duration::from_secs(65)).await;
    assert!(ctl.ends(&format!("status clusters/prod {side}"), 1).await.out.contains(CAUSE));
    assert_eq!(ctl.json(&format!("{RECOVER} {side} --undo")).await["result"], "undone");
    assert_is_only_on(&bed.management, destination).await;
    assert_eq!(bed.cloud.log(), instances);
    let bindings = destination.objects("", ADMISSION, "ValidatingAdmissionPolicyBinding");
    bindings.delete("stall", &DeleteParams::default()).await.unwrap();
}

async fn forbid_control_planes(destination: &ManagementCluster) {
    let rule = json!({
        "apiGroups": ["hypershift.openshift.io"], "apiVersions": ["*"],
        "operations": ["CREATE"], "resources": ["hostedcontrolplanes"],
    });
    let validations = json!([{ "expression": "false", "message": CAUSE }]);
    let objects = [
        (
            "ValidatingAdmissionPolicy",
            json!({ "matchConstraints": { "resourceRules": [rule] }, "validations": validations }),
        ),
        (
            "ValidatingAdmissionPolicyBinding",
            json!({ "policyName": "stall", "validationActions": ["Deny"] }),
        ),
    ];
    for (kind, spec) in &objects {
        let object = json!({ "apiVersion": ADMISSION, "kind": kind, "metadata": { "name": "stall" }, "spec": spec });
        let all = destination.objects("", ADMISSION, kind);
        all.create(&PostParams::default(), &from_value(object).unwrap()).await.unwrap();
    }
}
