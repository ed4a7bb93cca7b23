//! The skew of the scheduler, the controller managers and kubectl.
//!
//! Source: Kubernetes, version skew policy.

use std::collections::BTreeMap;

use super::check::SkewRule;
use super::component::Component;
use crate::{Finding, JsonPath, Severity};

/// Parts of the image names of cloud controller managers whose tags are versions of Kubernetes.
/// Other providers count their own releases, some of them also as `v1.20.0`. RKE2 bundles a manager
/// whose tag often has another minor version than its release.
const VERSIONED_AS_KUBERNETES: [&str; 4] = [
    "provider-aws/",
    "azure-cloud-controller-manager",
    "openstack-cloud-controller-manager",
    "cloud-provider-vsphere",
];

/// The API servers that a client may reach.
pub(super) struct ApiServers<'a> {
    pub(super) by_name: &'a BTreeMap<&'a str, Component>,
    pub(super) oldest: &'a Component,
    /// The newest API server, or the target if that is newer.
    pub(super) newest: &'a Component,
}

impl ApiServers<'_> {
    /// Judges one pod of the scheduler or of a controller manager.
    pub(super) fn judge_controller(
        &self,
        component: &str,
        pod: &str,
        own: &Component,
    ) -> Option<Finding<SkewRule>> {
        let minor = own.kubernetes_minor();
        let version = own.text.clone();
        let lowest = self.newest.kubernetes_minor().saturating_sub(1);
        if minor < lowest {
            let api_server = self.newest.text.clone();
            let oldest = own.name_of(lowest);
            let rule = SkewRule::ControllerTooOld { version, api_server, oldest };
            return Some(Finding::refusal(JsonPath::root(), rule));
        }
        if minor <= self.oldest.kubernetes_minor() {
            return None;
        }
        // kubeadm upgrades one node at a time, and its controllers use their node's API server.
        // The name of a static pod ends with the name of its node.
        let local = pod.strip_prefix(component).map(|node| format!("kube-apiserver{node}"));
        let local = local.and_then(|name| self.by_name.get(name.as_str()));
        let fits_local = local.is_some_and(|server| server.kubernetes_minor() >= minor);
        let severity = if fits_local { Severity::Warning } else { Severity::Refusal };
        let rule = SkewRule::ControllerAhead { version, api_server: self.oldest.text.clone() };
        Some(Finding::new(severity, JsonPath::root(), rule))
    }

    /// kubectl is no part of the cluster, so its skew is only a warning.
    pub(super) fn judge_kubectl(&self, own: &Component) -> Option<Finding<SkewRule>> {
        let server = [self.newest, self.oldest]
            .into_iter()
            .find(|server| server.kubernetes_minor().abs_diff(own.kubernetes_minor()) > 1)?;
        let rule = SkewRule::KubectlApart {
            kubectl: own.text.clone(),
            api_server: server.text.clone(),
            fitting: own.name_of(server.kubernetes_minor()),
        };
        Some(Finding::warning(JsonPath::root(), rule))
    }
}

/// Reads the version of a client, if it can be compared with a version of Kubernetes.
pub(super) fn read_client(text: &str) -> Result<Component, &'static str> {
    let version = Component::read(text)?;
    match version.unmapped_release() {
        Some(_) => Err("the Kubernetes version of this release is unknown"),
        None => Ok(version),
    }
}

/// Reads the version or the image of a cloud controller manager.
pub(super) fn read_cloud_controller(text: &str) -> Result<Component, &'static str> {
    if text.contains(':') && !VERSIONED_AS_KUBERNETES.iter().any(|name| text.contains(name)) {
        return Err("the tags of this provider's image may not be versions of Kubernetes");
    }
    read_client(text)
}
