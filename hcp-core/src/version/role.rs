//! The components of the skew policy, and the objects that show their versions.

use serde_json::Value;

/// The beginning of the name of a kube-proxy that a `DaemonSet` runs on all nodes.
pub(super) const DAEMON_SET: &str = "DaemonSet ";
/// The beginning of the label of a node's role.
pub(super) const NODE_ROLE: &str = "node-role.kubernetes.io/";

/// A component of the version skew policy of Kubernetes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    ApiServer,
    Kubelet,
    KubeProxy,
    Scheduler,
    ControllerManager,
    CloudControllerManager,
    Kubectl,
}

impl Role {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::ApiServer => "API server",
            Self::Kubelet => "kubelet",
            Self::KubeProxy => "kube-proxy",
            Self::Scheduler => "kube-scheduler",
            Self::ControllerManager => "kube-controller-manager",
            Self::CloudControllerManager => "cloud-controller-manager",
            Self::Kubectl => "kubectl",
        }
    }

    fn of_container(name: &str) -> Option<Self> {
        match name {
            "kube-apiserver" => Some(Self::ApiServer),
            "kube-proxy" => Some(Self::KubeProxy),
            "kube-scheduler" => Some(Self::Scheduler),
            "kube-controller-manager" => Some(Self::ControllerManager),
            _ => name.ends_with("cloud-controller-manager").then_some(Self::CloudControllerManager),
        }
    }
}

/// Returns the name of a Node that has the role of an API server.
pub(super) fn control_plane_node(object: &Value) -> Option<&str> {
    let metadata = &object["metadata"];
    let has_role = |role: &str| metadata["labels"].get(format!("{NODE_ROLE}{role}")).is_some();
    let is_server = ["control-plane", "controlplane", "master"].into_iter().any(has_role);
    metadata["name"].as_str().filter(|_| object["kind"] == "Node" && is_server)
}

/// Returns the role, the name, and the version or image of each component in an object.
pub(super) fn versions_in(object: &Value) -> Vec<(Role, String, &str)> {
    let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str);
    let name = text("/metadata/name").unwrap_or_default();
    let mut found = Vec::new();
    if let Some(version) = text("/serverVersion/gitVersion").or_else(|| text("/gitVersion")) {
        found.push((Role::ApiServer, "of the kubeconfig".to_owned(), version));
    }
    if let Some(version) = text("/clientVersion/gitVersion") {
        found.push((Role::Kubectl, "of the input".to_owned(), version));
    }
    if object["kind"] == "Node" {
        let version = text("/status/nodeInfo/kubeletVersion").unwrap_or_default();
        found.push((Role::Kubelet, name.to_owned(), version));
        if is_bundled(version) && control_plane_node(object).is_some() {
            found.push((Role::ApiServer, name.to_owned(), version));
        }
    } else if object["kind"] == "DaemonSet" && text("/metadata/namespace") == Some("kube-system") {
        let containers = object["spec"]["template"]["spec"]["containers"].as_array();
        for container in containers.into_iter().flatten().filter(|it| it["name"] == "kube-proxy") {
            let image = container["image"].as_str().unwrap_or_default();
            found.push((Role::KubeProxy, format!("{DAEMON_SET}{name}"), image));
        }
    } else if object["kind"] == "Pod"
        // Other namespaces may have the API servers of hosted clusters.
        && text("/metadata/namespace") == Some("kube-system")
        && !matches!(text("/status/phase"), Some("Succeeded" | "Failed"))
    {
        let containers = object["spec"]["containers"].as_array().into_iter().flatten();
        found.extend(containers.filter_map(|container| {
            let role = Role::of_container(container["name"].as_str()?)?;
            let name = if role == Role::KubeProxy { text("/spec/nodeName")? } else { name };
            Some((role, name.to_owned(), container["image"].as_str().unwrap_or_default()))
        }));
    }
    found
}

/// In k3s and RKE2, one release has the kubelet and the API server of a node.
pub(super) fn is_bundled(version: &str) -> bool {
    ["+k3s", "+rke2"].iter().any(|suffix| version.contains(suffix))
}
