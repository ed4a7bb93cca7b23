//! The hints for the replacement of a member on its host.

use hcp::core::ShellCommand;
use hcp::etcd::recovery::Reason;

use super::with_flags;

/// Returns the flags and the commands that answer these reasons against a replacement.
pub(crate) fn hints_for(reasons: &[Reason]) -> Vec<String> {
    let is_elsewhere = |name| {
        reasons.iter().any(|it| matches!(it, Reason::NoSupervisor { member } if member == name))
    };
    let mut hints = Vec::new();
    for reason in reasons {
        let hint = match reason {
            Reason::NeverSeen { member, .. } if is_elsewhere(member) => continue,
            Reason::HistoryLost { .. } | Reason::HoldsMore { .. } | Reason::NeverSeen { .. } => {
                let accept = with_flags(ShellCommand::new("--accept-cluster"), &[]);
                format!(
                    "only if the members that now answer clients have the data that you want to keep, {accept}; \
                     the replaced member's old data are kept"
                )
            }
            Reason::NoSupervisor { member } => {
                format!("{member} has failed too; start that member, or replace it on its host")
            }
            _ => continue,
        };
        if !hints.contains(&hint) {
            hints.push(hint);
        }
    }
    hints
}

/// Returns the command that replaces a member. `endpoints` are the client URLs of members that serve.
pub(crate) fn replace_command(endpoints: &[String]) -> ShellCommand {
    ShellCommand::new("hcpctl etcd repair").flag("--endpoints", endpoints.join(","))
}
