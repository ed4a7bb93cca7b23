//! The command that follows from the reasons of a plan.

use std::fmt;

use hcp::core::ShellCommand;
use hcp::etcd::recovery::Reason;

use crate::cluster::Connection;
use crate::events::Events;

/// The etcd on which a command works.
pub(super) enum Subject {
    Hosted(String),
    StatefulSet(String),
    Endpoints,
}

impl Subject {
    /// Returns the `etcd` command with this verb. The output adds the flags that reach the same etcd.
    pub(super) fn command(&self, verb: &str) -> ShellCommand {
        let command = ShellCommand::new("hcpctl etcd").words(verb);
        match self {
            Self::Hosted(name) => command.arg(name),
            Self::StatefulSet(_) | Self::Endpoints => command,
        }
    }

    pub(super) fn events(&self, management: &Connection) -> Events {
        match self {
            Self::Hosted(name) => Events::of_cluster(&management.client, name),
            Self::StatefulSet(name) => Events::of_stateful_set(&management.client, name),
            Self::Endpoints => Events::none(),
        }
    }

    /// Returns one line for each command that these reasons ask for, each after a line break.
    pub(super) fn next(&self, reasons: &[Reason]) -> String {
        let mut lines = Vec::new();
        for line in reasons.iter().filter_map(|reason| self.line(reason)) {
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        lines.iter().flat_map(|line| ["\nnext", line.as_str()]).collect()
    }

    fn line(&self, reason: &Reason) -> Option<String> {
        let (condition, verb) = match reason {
            Reason::SpaceExhausted { .. } => ("", "maintain"),
            // Endpoints have neither a logbook nor a supervisor.
            _ if matches!(self, Self::Endpoints) => return None,
            Reason::StoresDiffer
            | Reason::HistoryLost { .. }
            | Reason::HoldsMore { .. }
            | Reason::NeverSeen { .. } => (
                ", only if the members that now answer clients have the data that you want to keep",
                "accept",
            ),
            Reason::ClusterNotHealthy { .. } => ("", "repair"),
            _ => return None,
        };
        Some(format!("{condition}: {}", self.command(verb)))
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Hosted(name) => f.write_str(name),
            Self::StatefulSet(name) => write!(f, "StatefulSet {name}"),
            Self::Endpoints => f.write_str("these endpoints"),
        }
    }
}
