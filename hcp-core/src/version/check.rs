//! [`check_skew`]: may these nodes run under this control plane?

use super::component::Component;
use super::minor::Minor;
use super::skew::oldest_kubelet;
use crate::{Finding, JsonPath, Report};

crate::rules! {
    /// A problem with the versions of a control plane and its nodes.
    pub enum SkewRule {
        /// The nodes have a newer minor version than the control plane.
        NodesAhead {
            /// The version of the nodes.
            nodes: String,
            /// The version of the control plane.
            control_plane: String,
            /// The newest minor version that the nodes may have.
            newest: String,
        } = "skew-nodes-ahead",
            "the nodes ({nodes}) are newer than the control plane ({control_plane})",
            "upgrade the control plane first, or use nodes of {newest}";
        /// The nodes have a newer patch of `OpenShift` than the control plane.
        PatchAhead {
            /// The version of the nodes.
            nodes: String,
            /// The version of the control plane.
            control_plane: String,
        } = "skew-patch-ahead",
            "the nodes ({nodes}) have a newer patch than the control plane ({control_plane})",
            "upgrade the control plane to {nodes} first";
        /// The nodes are further behind than Kubernetes allows.
        NodesTooOld {
            /// The version of the nodes.
            nodes: String,
            /// The version of the control plane.
            control_plane: String,
            /// The oldest minor version that the nodes may have.
            oldest: String,
        } = "skew-nodes-too-old",
            "the nodes ({nodes}) are too old for a control plane of {control_plane}",
            "bring the nodes to {oldest} or newer";
        /// The nodes are allowed now, but not under the next minor version of the control plane.
        AtLimit {
            /// The version of the nodes.
            nodes: String,
            /// The version of the control plane.
            control_plane: String,
        } = "skew-at-limit",
            "the nodes ({nodes}) are the oldest that a control plane of {control_plane} allows",
            "upgrade the nodes before the control plane gets its next minor version";
        /// An argument names no version, so nothing was compared.
        VersionUnknown {
            /// The reason. It does not repeat the argument, which may hold a password.
            cause: &'static str,
        } = "skew-version-unknown",
            "the skew was not checked, because {cause}",
            "if you specified the version yourself, give one such as 4.17.3 or v1.30.2; otherwise \
             check this component's version by hand; `oc adm release info IMAGE` prints the \
             version of a release image";
        /// A version of `OpenShift` cannot be compared with one of Kubernetes.
        KubernetesUnknown {
            /// The minor version of `OpenShift`.
            release: Minor,
        } = "skew-kubernetes-unknown",
            "the skew was not checked, because the Kubernetes version of OpenShift {release} is \
             unknown",
            "give two versions of OpenShift, or two of Kubernetes";
        /// An image has a tag and a digest. The digest decides, but only the tag was read.
        TagUnverified {
            /// The version in the tag.
            version: String,
        } = "skew-tag-unverified",
            "the version {version} was read from the image's tag, but the image also has a \
             digest, which decides what runs",
            "check that the digest belongs to this tag";
        /// The API servers of a cluster differ by more than one minor version.
        ServersApart {
            /// The oldest version.
            oldest: String,
            /// The newest version.
            newest: String,
        } = "skew-api-servers-apart",
            "the API servers run {oldest} and {newest}, which is more than one minor version apart",
            "upgrade the oldest API server";
        /// The API servers would skip a minor version, or go back.
        TargetOutOfReach {
            /// The target.
            target: String,
            /// The next minor version of the oldest API server.
            next: String,
        } = "skew-target-out-of-reach",
            "the API servers cannot go directly to {target}, because they may neither skip a \
             minor version nor be downgraded",
            "bring all API servers to {next} first, or choose {next} as the target";
        /// kube-proxy and the kubelet of one node are further apart than Kubernetes allows.
        ProxyApart {
            /// The version of kube-proxy.
            proxy: String,
            /// The version of the kubelet.
            kubelet: String,
        } = "skew-kube-proxy-apart",
            "kube-proxy ({proxy}) and the kubelet of its node ({kubelet}) are too far apart",
            "upgrade the older of the two";
        /// No pod shows the version of kube-proxy on some nodes.
        ProxyUnknown {
            /// The number of these nodes.
            count: usize,
        } = "skew-kube-proxy-unknown",
            "kube-proxy was not checked on {count} of the nodes, because its version is unknown: \
             no kube-proxy pod of these nodes was read from kube-system, and no version was given",
            "if the cluster runs kube-proxy in pods, get the permission to list the pods of \
             kube-system, or add those pods to the saved objects that you check";
        /// The input has no API server or no node, so nothing was compared.
        ComponentMissing {
            /// The missing component.
            component: &'static str,
        } = "skew-component-missing",
            "the skew was not checked, because the version of no {component} is known",
            "add the output of `kubectl version -o json` and of `kubectl get nodes -o json`";
        /// A scheduler or a controller manager is more than one minor version behind an API server.
        ControllerTooOld {
            /// The version of the controller.
            version: String,
            /// The version of the newest API server, or the target.
            api_server: String,
            /// The oldest minor version that the controller may have.
            oldest: String,
        } = "skew-controller-too-old",
            "this controller ({version}) is too old for an API server of {api_server}",
            "bring the controller to {oldest} first";
        /// A scheduler or a controller manager has a newer minor version than an API server.
        ControllerAhead {
            /// The version of the controller.
            version: String,
            /// The version of the oldest API server.
            api_server: String,
        } = "skew-controller-ahead",
            "this controller ({version}) is newer than an API server ({api_server})",
            "upgrade each API server that the controller can reach";
        /// kubectl is more than one minor version away from an API server.
        KubectlApart {
            /// The version of kubectl.
            kubectl: String,
            /// The version of the API server, or the target.
            api_server: String,
            /// The minor version of that API server.
            fitting: String,
        } = "skew-kubectl-apart",
            "kubectl ({kubectl}) is more than one minor version away from an API server of \
             {api_server}",
            "install version {fitting} of the client";
        /// Some components of the skew policy were not seen, and so not checked.
        ComponentsUnseen {
            /// Their names.
            components: String,
        } = "skew-components-unseen",
            "these components were not seen, and so not checked: {components}",
            "compare their versions by hand, or run the check on files with the output of \
             `kubectl version` and of `kubectl -n kube-system get pods -o json`";
        /// The input has two minor versions for one component, so nothing was compared.
        InputConflict {
            /// The component, with its name.
            component: String,
            /// The version that was read first.
            first: String,
            /// The other version.
            second: String,
        } = "skew-input-conflict",
            "the skew was not checked, because the {component} has {second} here, but {first} \
             earlier in the input",
            "give only the files of one cluster, from one point in time";
        /// A file, or a part of it, was not understood.
        InputSkipped {
            /// The reason.
            cause: String,
        } = "skew-input-skipped",
            "this part of the input was skipped: {cause}",
            "if it should show nodes, pods or versions, save it again with `-o json`";
        /// Some control-plane nodes have an API server whose version was not seen.
        ServersUnseen {
            /// The names of these nodes.
            nodes: String,
        } = "skew-api-servers-unseen",
            "the API servers of these control-plane nodes were not seen, and so not checked: {nodes}",
            "give the output of `kubectl -n kube-system get pods -o json`, or check the version of \
             each API server by hand";
        /// kube-proxy has a newer minor version than the control plane.
        ProxyAhead {
            /// The version of kube-proxy.
            proxy: String,
            /// The version of the control plane.
            control_plane: String,
            /// The newest minor version that kube-proxy may have.
            newest: String,
        } = "skew-nodes-ahead",
            "kube-proxy ({proxy}) is newer than the control plane ({control_plane})",
            "upgrade the control plane first, or use kube-proxy {newest}";
        /// kube-proxy is further behind than Kubernetes allows.
        ProxyTooOld {
            /// The version of kube-proxy.
            proxy: String,
            /// The version of the control plane.
            control_plane: String,
            /// The oldest minor version that kube-proxy may have.
            oldest: String,
        } = "skew-nodes-too-old",
            "kube-proxy ({proxy}) is too old for a control plane of {control_plane}",
            "bring kube-proxy to {oldest} or newer";
        /// kube-proxy is allowed now, but not under the next minor version of the control plane.
        ProxyAtLimit {
            /// The version of kube-proxy.
            proxy: String,
            /// The version of the control plane.
            control_plane: String,
        } = "skew-at-limit",
            "kube-proxy ({proxy}) is the oldest that a control plane of {control_plane} allows",
            "upgrade kube-proxy before the control plane gets its next minor version";
    }
}

/// Checks whether nodes may run under a control plane, by the Kubernetes version skew policy.
///
/// Each argument is an OpenShift version (`4.17.3`, `4.17`), a Kubernetes version
/// (`v1.30.2-eks-1234`, `v1.29.5+k3s1`, `1.30`), or an image whose tag is such a version. You can
/// compare an OpenShift version with a Kubernetes version.
///
/// ```
/// use hcp_core::version::check_skew;
///
/// assert!(check_skew("4.17.3", "v1.29.5+k3s1").is_allowed());
/// assert_eq!(
///     check_skew("4.17.3", "quay.io/openshift-release-dev/ocp-release:4.13.9-x86_64").to_string(),
///     "refusal skew-nodes-too-old: the nodes (4.13.9) are too old for a control plane of 4.17.3; \
///      bring the nodes to 4.14 or newer\n",
/// );
/// ```
///
/// # Defaults
///
/// The policy has no settings:
///
/// - Nodes may be up to three minor versions behind the control plane. Kubelets before Kubernetes
///   1.25 may be only two behind. Nodes at that limit get a notice.
/// - Nodes with a newer minor version than the control plane are refused. A newer OpenShift patch
///   version only gets a warning.
/// - If the versions cannot be compared, as for an image with only a digest, the report has a
///   refusal that says why.
///
/// Some HyperShift operators support less skew than Kubernetes does: see
/// [`SkewPolicy`](super::SkewPolicy).
pub fn check_skew(control_plane: &str, nodes: &str) -> Report<SkewRule> {
    let mut findings = Vec::new();
    let control_plane = read("control plane", control_plane, &mut findings);
    let nodes = read("nodes", nodes, &mut findings);
    if let (Some(control_plane), Some(nodes)) = (control_plane, nodes) {
        findings.extend(compare(&control_plane, &nodes));
    }
    findings.into()
}

fn read(object: &str, text: &str, findings: &mut Vec<Finding<SkewRule>>) -> Option<Component> {
    match Component::read(text) {
        Ok(component) => {
            if text.contains('@') {
                let rule = SkewRule::TagUnverified { version: component.text.clone() };
                findings.push(Finding::warning(JsonPath::root(), rule).of(object));
            }
            Some(component)
        }
        Err(cause) => {
            let rule = SkewRule::VersionUnknown { cause };
            findings.push(Finding::refusal(JsonPath::root(), rule).of(object));
            None
        }
    }
}

fn compare(server: &Component, kubelet: &Component) -> Option<Finding<SkewRule>> {
    let path = JsonPath::root();
    let is_mixed = server.is_openshift() != kubelet.is_openshift();
    let unmapped = server.unmapped_release().or_else(|| kubelet.unmapped_release());
    if let Some(release) = unmapped.filter(|_| is_mixed) {
        return Some(Finding::refusal(path, SkewRule::KubernetesUnknown { release }));
    }
    let control_plane = server.describe(is_mixed);
    let nodes = kubelet.describe(is_mixed);
    let newest = server.kubernetes_minor();
    let oldest = oldest_kubelet(newest);
    let minor = kubelet.kubernetes_minor();
    if minor > newest {
        let newest = kubelet.name_of(newest);
        Some(Finding::refusal(path, SkewRule::NodesAhead { nodes, control_plane, newest }))
    } else if minor < oldest {
        let oldest = kubelet.name_of(oldest);
        Some(Finding::refusal(path, SkewRule::NodesTooOld { nodes, control_plane, oldest }))
    } else if minor < oldest_kubelet(newest + 1) {
        Some(Finding::notice(path, SkewRule::AtLimit { nodes, control_plane }))
    } else if server.release.is_some() && kubelet.release > server.release {
        Some(Finding::warning(path, SkewRule::PatchAhead { nodes, control_plane }))
    } else {
        None
    }
}
