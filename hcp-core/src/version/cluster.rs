//! [`ClusterVersions`]: the versions of a whole cluster.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::check::SkewRule;
use super::role::{Role, control_plane_node, versions_in};
use crate::Finding;

/// The versions of a cluster's components, for a check against the Kubernetes version skew policy.
///
/// Read the versions from a live cluster with `read` (feature `kube`), or from saved `kubectl`
/// output with `from_files` (feature `yaml`). You can also fill the fields yourself, and store the
/// type in a custom resource.
///
/// ```
/// use hcp_core::version::{ClusterVersions, SkewVerdict};
///
/// let mut versions = ClusterVersions::default();
/// versions.api_servers.insert("master-0".into(), "v1.31.2".into());
/// versions.kubelets.insert("worker-0".into(), "v1.28.9".into());
/// assert_eq!(versions.check(None).verdict(), SkewVerdict::Allowed);
///
/// let status = versions.assess(Some("1.32"));
/// assert_eq!((status.verdict, status.minor_versions_behind), (SkewVerdict::Refused, Some(3)));
/// ```
///
/// # Defaults
///
/// `ClusterVersions::default()` has no versions. A check needs at least one API server and one
/// kubelet; otherwise its verdict is `unknown`. The other components are optional. Kubelets and
/// kube-proxy may be up to three minor versions behind the API servers, or two before Kubernetes
/// 1.25. API servers may differ by one minor version, and the scheduler and the controller managers
/// may be one behind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(description = "The versions of the components of a Kubernetes cluster.")]
#[serde(default)]
#[non_exhaustive]
pub struct ClusterVersions {
    /// The version or the image of each API server, by its name.
    pub api_servers: BTreeMap<String, String>,
    /// The version of each kubelet, by its node.
    pub kubelets: BTreeMap<String, String>,
    /// The version or the image of each kube-proxy, by its node. A second version on one node has
    /// the key `NODE (VERSION)`, and the template of a `DaemonSet` has the key `DaemonSet NAME`.
    pub kube_proxies: BTreeMap<String, String>,
    /// The version or the image of each kube-scheduler, by its pod.
    pub schedulers: BTreeMap<String, String>,
    /// The version or the image of each kube-controller-manager, by its pod.
    pub controller_managers: BTreeMap<String, String>,
    /// The version or the image of each cloud-controller-manager, by its pod.
    pub cloud_controller_managers: BTreeMap<String, String>,
    /// The version of each kubectl, by any name.
    pub kubectls: BTreeMap<String, String>,
    /// The nodes that run an API server, by their role.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    #[schemars(with = "Vec<String>")]
    pub(super) control_plane_nodes: BTreeSet<String>,
    /// The contradictions in the input. Stored versions must not lose them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) conflicts: Vec<VersionConflict>,
    /// The parts of the input that were skipped.
    #[serde(skip)]
    pub(super) skipped: Vec<Finding<SkewRule>>,
}

/// Two minor versions of one component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(super) struct VersionConflict {
    place: String,
    component: String,
    first: String,
    second: String,
}

impl VersionConflict {
    pub(super) fn finding(&self) -> Finding<SkewRule> {
        let Self { place, component, first, second } = self.clone();
        let rule = SkewRule::InputConflict { component, first, second };
        Finding::refusal(crate::JsonPath::root(), rule).of(place)
    }
}

impl ClusterVersions {
    /// Adds the component versions from one JSON document of `kubectl` output, such as a Node.
    ///
    /// The object can be a Node, a Pod or `DaemonSet` in `kube-system`, the output of
    /// `kubectl version -o json`, or the response of `/version`. Other objects are ignored. If you
    /// add the same object again, its new versions replace the old versions.
    pub fn add(&mut self, object: &Value) {
        self.control_plane_nodes.extend(control_plane_node(object).map(str::to_owned));
        for (role, name, version) in versions_in(object) {
            self.of_mut(role).insert(name, version.to_owned());
        }
    }

    /// Reads the component versions from a running cluster.
    ///
    /// The client needs the permission to list nodes. Without the permission to list the pods in
    /// `kube-system`, the result has only the kubelets and the API server that has responded.
    ///
    /// # Errors
    ///
    /// Returns an error if a request fails, except for a forbidden list of pods.
    #[cfg(feature = "kube")]
    pub async fn read(client: &kube::Client) -> Result<Self, kube::Error> {
        use k8s_openapi::api::core::v1::{Node, Pod};
        use kube::api::{Api, ListParams};
        use serde_json::json;

        let (mut versions, all) = (Self::default(), ListParams::default());
        versions.add(&json!({ "serverVersion": client.apiserver_version().await? }));
        let mut add = |object: Value| versions.merge(&object, &"the cluster");
        let nodes = Api::<Node>::all(client.clone());
        crate::list_within(&nodes, &all, usize::MAX, |node| {
            add(json!(node));
            None
        })
        .await?;
        let pods = Api::<Pod>::namespaced(client.clone(), "kube-system");
        let listed = crate::list_within(&pods, &all, usize::MAX, |pod| {
            add(json!(pod));
            None
        });
        match listed.await {
            Err(error) if !crate::kube_error::is_forbidden(&error) => Err(error),
            _ => Ok(versions),
        }
    }

    /// Adds an object as [`Self::add`] does, but replaces no minor version by another.
    #[cfg(any(feature = "kube", feature = "yaml"))]
    pub(super) fn merge(&mut self, object: &Value, place: &dyn std::fmt::Display) {
        use super::component::Component;

        self.control_plane_nodes.extend(control_plane_node(object).map(str::to_owned));
        let minor = |text: &str| Component::read(text).ok().map(|it| it.kubernetes_minor());
        // An unreadable image may hold a password.
        let shown =
            |text: &str| Component::read(text).map_or_else(|_| "no version".into(), |it| it.text);
        for (role, name, version) in versions_in(object) {
            let versions = self.of_mut(role);
            let Some(first) = versions.get(&name).filter(|it| minor(it) != minor(version)) else {
                versions.insert(name, version.to_owned());
                continue;
            };
            let second = shown(version);
            if matches!(role, Role::KubeProxy | Role::Kubectl) {
                // A node has two pods of kube-proxy during a rollout, and a cluster many clients.
                versions.insert(format!("{name} ({second})"), version.to_owned());
            } else {
                let component = format!("{} {name}", role.name());
                let first = shown(first);
                self.conflicts.push(VersionConflict {
                    place: place.to_string(),
                    component,
                    first,
                    second,
                });
            }
        }
    }

    const fn of_mut(&mut self, role: Role) -> &mut BTreeMap<String, String> {
        match role {
            Role::ApiServer => &mut self.api_servers,
            Role::Kubelet => &mut self.kubelets,
            Role::KubeProxy => &mut self.kube_proxies,
            Role::Scheduler => &mut self.schedulers,
            Role::ControllerManager => &mut self.controller_managers,
            Role::CloudControllerManager => &mut self.cloud_controller_managers,
            Role::Kubectl => &mut self.kubectls,
        }
    }
}
