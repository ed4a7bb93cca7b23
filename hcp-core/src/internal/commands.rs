//! The commands that let a stopped workload start again.

use std::fmt::Display;

use crate::ShellCommand;

/// Returns the command that lets pods onto a cordoned node.
pub fn uncordon(node: &str) -> ShellCommand {
    ShellCommand::new("kubectl uncordon").arg(node)
}

/// Returns the command that gives a workload its previous template.
pub fn undo_rollout(namespace: impl Display, kind: &str, name: &str) -> ShellCommand {
    ShellCommand::kubectl(namespace).words("rollout undo").arg(format_args!("{kind}/{name}"))
}
