//! Reads the fields of a `Node`.

use k8s_openapi::api::core::v1::{Node, NodeCondition};
use kube_core::ResourceExt as _;

/// The prefix of the annotations of the machine config daemon.
pub(crate) const DAEMON: &str = "machineconfiguration.openshift.io";

/// Returns an annotation of the machine config daemon, such as `state`.
pub(crate) fn daemon<'a>(node: &'a Node, name: &str) -> Option<&'a str> {
    node.annotations().get(&format!("{DAEMON}/{name}")).map(String::as_str)
}

pub(crate) fn ready(node: &Node) -> Option<&NodeCondition> {
    let conditions = node.status.as_ref().and_then(|status| status.conditions.as_deref());
    conditions.unwrap_or_default().iter().find(|condition| condition.type_ == "Ready")
}

pub(crate) fn is_ready(node: &Node) -> bool {
    ready(node).is_some_and(|ready| ready.status == "True")
}

pub(crate) fn is_cordoned(node: &Node) -> bool {
    node.spec.as_ref().is_some_and(|spec| spec.unschedulable == Some(true))
}
