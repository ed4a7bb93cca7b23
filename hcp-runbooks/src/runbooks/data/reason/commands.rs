//! The commands of remedies.

use hcp_core::internal::commands::uncordon;
use hcp_core::pause::Target;
use hcp_core::{OPERATOR_NAMESPACE, OtherCluster, ShellCommand};
use hcp_etcd::internal::scheduling::Unplaced;
use serde_json::json;

use crate::runbooks::data::location::Side;

/// Returns a command of `hcpctl remedy`.
pub(crate) fn remedy_command(verb: &str, cluster: impl std::fmt::Display) -> ShellCommand {
    ShellCommand::new("hcpctl remedy").arg(verb).arg(cluster)
}

/// Marks a command for the destination, which the context of the caller may not name.
pub(super) fn on_side(side: Side, command: ShellCommand) -> ShellCommand {
    match side {
        Side::Destination => command.on_other_cluster(OtherCluster::Destination),
        Side::Source | Side::Only => command,
    }
}

/// Returns the commands that give a pod a node.
pub(super) fn placing(cause: &Unplaced, cluster: &Target) -> Vec<ShellCommand> {
    match cause {
        Unplaced::Cordoned { node } => vec![uncordon(node)],
        Unplaced::VolumeLost { member, .. } => {
            vec![remedy_command("replace-volume", cluster).arg(member)]
        }
        _ => Vec::new(),
    }
}

/// Returns the command that confirms that a node is off. Kubernetes then removes its pods.
pub(super) fn fence(cluster: &Target, node: &str) -> [ShellCommand; 1] {
    [remedy_command("confirm-node-off", cluster).arg(node)]
}

/// Returns the commands that enlarge the volume of a member to `size` GiB, and restart the member.
pub(super) fn enlarge_volume(namespace: &str, member: &str, size: u64) -> [ShellCommand; 2] {
    let patch =
        json!({ "spec": { "resources": { "requests": { "storage": format!("{size}Gi") } } } });
    let kubectl = || ShellCommand::kubectl(namespace);
    [
        kubectl().words("patch pvc").arg(format_args!("data-{member}")).flag("-p", patch),
        kubectl().words("delete pod").arg(member),
    ]
}

pub(super) fn patch_cluster(cluster: &Target, patch: &str) -> ShellCommand {
    let command = ShellCommand::kubectl(&cluster.namespace).words("patch hostedcluster");
    command.arg(&cluster.name).words("--type merge").flag("-p", patch)
}

pub(super) fn restart_dns() -> ShellCommand {
    ShellCommand::kubectl(OPERATOR_NAMESPACE).words("rollout restart deployment/external-dns")
}
