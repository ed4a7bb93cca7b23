//! The SR-IOV operator in a hosted cluster.

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::finding::{Finding, Report};
use crate::path::JsonPath;
use crate::redact;

const PACKAGE: &str = "sriov-network-operator";
const NAMESPACE: &str = "openshift-sriov-network-operator";

/// Returns the `Namespace`, the `OperatorGroup` and the `Subscription` that install the SR-IOV operator.
///
/// `catalog` is the `CatalogSource` in the namespace `openshift-marketplace`, usually `redhat-operators`. The documentation of 4.15 has the path of
/// a registry in its place, which does not work. A hosted cluster has only workers, so the operator runs there.
///
/// Source: the documentation of 4.15, chapter 4.3.
#[must_use]
pub fn sriov_manifests(catalog: &str) -> [Value; 3] {
    let metadata = |name: &str| json!({ "name": name, "namespace": NAMESPACE });
    [
        json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": NAMESPACE } }),
        json!({
            "apiVersion": "operators.coreos.com/v1",
            "kind": "OperatorGroup",
            "metadata": metadata("sriov-network-operators"),
            "spec": { "targetNamespaces": [NAMESPACE] },
        }),
        json!({
            "apiVersion": "operators.coreos.com/v1alpha1",
            "kind": "Subscription",
            "metadata": metadata("sriov-network-operator-subscription"),
            "spec": {
                "channel": "stable",
                "name": PACKAGE,
                "config": { "nodeSelector": { "node-role.kubernetes.io/worker": "" } },
                "source": catalog,
                "sourceNamespace": "openshift-marketplace",
            },
        }),
    ]
}

crate::rules! {
    /// The reasons why the SR-IOV operator is not ready.
    pub enum SriovRule {
        /// No `ClusterServiceVersion` of the operator exists.
        NoVersion = "sriov-no-version",
            "the operator is not installed", "read the conditions of the Subscription";
        /// The newest `ClusterServiceVersion` is not in the phase `Succeeded`.
        Phase {
            /// The phase.
            phase: String,
            /// The message of the Operator Lifecycle Manager.
            message: String,
        } = "sriov-phase",
            "the installation is in the phase {phase:?}: {message}",
            "if the installation is still in progress, wait and check again; otherwise fix the \
             problem in status.message of the ClusterServiceVersion";
        /// The operator has no running pod.
        NoPod = "sriov-no-pod",
            "the operator has no pod", "check the nodeSelector of the Subscription";
        /// A pod is not ready.
        Pod {
            /// The phase of the pod.
            phase: String,
        } = "sriov-pod", "the pod is not ready (phase {phase})", "read the events of the pod";
    }
}

/// Checks whether the SR-IOV operator is ready, from all `ClusterServiceVersion`s and pods of its namespace.
///
/// During an update there are two versions. The one that replaces the other counts. Pods that have ended, for example because they were
/// evicted, do not count.
///
/// Source: the documentation of 4.15, chapter 4.3, which leaves the decision to the reader.
pub fn sriov_readiness(versions: &[Value], pods: &[Pod]) -> Report<SriovRule> {
    let mut findings = Vec::new();
    let name =
        |version: &Value| version["metadata"]["name"].as_str().unwrap_or_default().to_owned();
    let own = |version: &&Value| name(version).starts_with(PACKAGE);
    let replaced = |version: &&Value| {
        let name = name(version);
        versions.iter().filter(own).any(|other| other["spec"]["replaces"] == *name)
    };
    let newest: Vec<_> = versions.iter().filter(own).filter(|version| !replaced(version)).collect();
    if newest.is_empty() {
        findings.push(Finding::refusal(JsonPath::root(), SriovRule::NoVersion));
    }
    for version in newest {
        let text = |field: &str| version["status"][field].as_str().unwrap_or_default().to_owned();
        let (phase, message) = (text("phase"), text("message"));
        if phase != "Succeeded" {
            let rule = SriovRule::Phase { phase, message: redact::text(&message).into_owned() };
            let finding = Finding::refusal(JsonPath::fields("status.phase"), rule);
            findings.push(finding.of(format!("ClusterServiceVersion {}", name(version))));
        }
    }
    let phase = |pod: &Pod| pod.status.as_ref().and_then(|status| status.phase.clone());
    let has_ended = |pod: &&Pod| matches!(phase(pod).as_deref(), Some("Succeeded" | "Failed"));
    let pod_name = |pod: &Pod| pod.metadata.name.clone().unwrap_or_default();
    let running: Vec<_> = pods.iter().filter(|pod| !has_ended(pod)).collect();
    if !running.iter().any(|pod| pod_name(pod).starts_with(PACKAGE)) {
        findings.push(Finding::refusal(JsonPath::root(), SriovRule::NoPod));
    }
    for pod in running {
        let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_deref());
        let mut ready =
            conditions.unwrap_or_default().iter().filter(|found| found.type_ == "Ready");
        if !ready.any(|condition| condition.status == "True") {
            let phase = phase(pod).unwrap_or_default();
            let finding = Finding::refusal(JsonPath::fields("status"), SriovRule::Pod { phase });
            findings.push(finding.of(format!("Pod {}", pod_name(pod))));
        }
    }
    findings.into()
}
