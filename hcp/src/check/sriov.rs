//! The objects of the SR-IOV operator that [`hcp_core::platform`] does not cover.

use hcp_core::input::Document;
use hcp_core::{Finding, JsonPath};
use serde_json::{Value, json};

use super::{CheckRule, Checks};

pub(super) const SUBJECT: &str = "SR-IOV";
pub(super) const NAMESPACE: &str = "openshift-sriov-network-operator";
pub(super) const PACKAGE: &str = "sriov-network-operator";

/// Returns the `SriovOperatorConfig` without which newer SR-IOV operators start no daemons.
///
/// Its kind exists only after [`sriov_manifests`](hcp_core::platform::sriov_manifests) have
/// installed the operator.
#[must_use]
pub fn sriov_operator_config() -> Value {
    json!({
        "apiVersion": "sriovnetwork.openshift.io/v1",
        "kind": "SriovOperatorConfig",
        "metadata": { "name": "default", "namespace": NAMESPACE },
        "spec": { "enableInjector": true, "enableOperatorWebhook": true, "logLevel": 2 },
    })
}

pub(super) fn is_subscription(object: &Document) -> bool {
    object.kind() == "Subscription" && object.text_at("spec.name") == Some(PACKAGE)
}

impl Checks {
    /// `place` gives the object of a finding.
    pub(super) fn sriov_subscription(
        &mut self,
        subscription: &Value,
        place: impl Fn(&JsonPath) -> String,
    ) {
        let spec = &subscription["spec"];
        let mut findings = Vec::new();
        if spec["source"].as_str().is_none_or(|name| name.is_empty() || name.contains(['/', ':'])) {
            findings
                .push(Finding::refusal(JsonPath::fields("spec.source"), CheckRule::SriovSource));
        }
        if spec["config"]["nodeSelector"].as_object().is_none_or(serde_json::Map::is_empty) {
            let path = JsonPath::fields("spec.config.nodeSelector");
            findings.push(Finding::warning(path, CheckRule::SriovNodeSelector));
        }
        for finding in &mut findings {
            finding.object = place(&finding.path);
        }
        self.add(SUBJECT, findings);
    }
}
