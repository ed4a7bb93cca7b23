//! [`Diagnosis`]: the answer for one pool.

use std::fmt;

use hcp_core::facts::group_by_message;
use hcp_core::{Printable, Rule as _};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::cause::Cause;
use super::observation::{Part, Unchecked};

/// The number of holds of one kind in the text.
const SHOWN: usize = 5;

/// Everything that a pool waits for. Secrets in the messages of other programs are redacted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Diagnosis {
    /// The namespace and the name, such as `clusters/workers`.
    pub pool: String,
    /// The summary.
    pub state: State,
    /// The things that the pool waits for. Stuck ones come first.
    pub holds: Vec<Hold>,
    /// The objects that could not be read. They may hide further causes.
    pub unchecked: Vec<Unchecked>,
}

/// The summary of a [`Diagnosis`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum State {
    /// The rollout has finished, and no machine waits.
    Settled,
    /// The rollout proceeds at the usual pace.
    Progressing,
    /// At least one hold needs a person.
    Stuck,
    /// The `NodePool` reports no problem, but its machines could not be read.
    Unknown,
}

/// One thing that a pool waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Hold {
    /// The machine, or `None` if the whole pool waits.
    pub machine: Option<String>,
    /// The node of the machine, if it has one.
    pub node: Option<String>,
    /// The start of the wait, if an object records it.
    pub since: Option<Timestamp>,
    /// `true` if the cause does not end by itself, or has lasted longer than usual.
    pub stuck: bool,
    /// The cause.
    #[serde(flatten)]
    pub cause: Cause,
}

impl Diagnosis {
    /// Returns the diagnosis of an unreadable pool.
    #[must_use]
    pub fn unknown(pool: String, why: impl Into<String>) -> Self {
        Self {
            pool,
            state: State::Unknown,
            holds: Vec::new(),
            unchecked: vec![Unchecked::new(Part::Machines, why)],
        }
    }

    /// Returns `true` if the pool needs a person.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        self.state == State::Stuck
    }

    /// Returns the holds in groups that share their kind of cause, and so their remedy. No group is empty.
    fn groups(&self) -> impl Iterator<Item = &[Hold]> {
        self.holds
            .chunk_by(|one, next| (one.stuck, one.cause.id()) == (next.stuck, next.cause.id()))
    }
}

impl Hold {
    pub(super) const fn new(cause: Cause, since: Option<Timestamp>) -> Self {
        Self { machine: None, node: None, since, stuck: false, cause }
    }
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodePool {}: {}", Printable::new(&self.pool), self.state)?;
        for group in self.groups() {
            let Hold { stuck, cause, .. } = &group[0];
            let state = if *stuck { "stuck" } else { "waits" };
            let alike = group_by_message(group, |hold| hold.cause.to_string());
            for holds in alike.iter().take(SHOWN) {
                write!(f, "\n  {state}[{}]: {}", cause.id(), holds[0])?;
                write_others(f, "with the same cause", &holds[1..], *stuck)?;
            }
            write_others(f, "of this kind", &alike[alike.len().min(SHOWN)..].concat(), *stuck)?;
            if *stuck {
                write!(f, "\n    next: {}", cause.remedy())?;
            }
        }
        self.unchecked.iter().try_for_each(|unchecked| write!(f, "\n  {unchecked}"))
    }
}

/// Counts further holds. Each stuck machine is work for a person, so all of those are named.
fn write_others(
    f: &mut fmt::Formatter<'_>,
    likeness: &str,
    others: &[&Hold],
    are_stuck: bool,
) -> fmt::Result {
    if others.is_empty() {
        return Ok(());
    }
    write!(f, "\n    and {} more {likeness}", others.len())?;
    let names = others.iter().filter_map(|hold| hold.node.as_ref().or(hold.machine.as_ref()));
    for (index, name) in names.take(if are_stuck { usize::MAX } else { SHOWN }).enumerate() {
        write!(f, "{} {}", if index == 0 { ":" } else { "," }, Printable::new(name))?;
    }
    Ok(())
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Settled => "settled",
            Self::Progressing => "progressing",
            Self::Stuck => "stuck",
            Self::Unknown => "unknown",
        })
    }
}

impl fmt::Display for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(machine) = &self.machine {
            write!(f, "machine {}", Printable::new(machine))?;
            self.node.iter().try_for_each(|node| write!(f, " (node {})", Printable::new(node)))?;
            f.write_str(": ")?;
        }
        write!(f, "{}", self.cause)?;
        self.since.iter().try_for_each(|since| write!(f, " (since {since:.0})"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_stuck_node_is_left_unnamed() {
        let held = |node: char| Hold {
            node: Some(node.into()),
            stuck: true,
            ..Hold::new(Cause::HeldByRestore, None)
        };
        let holds = ('a'..='g').map(held).collect();
        let text =
            Diagnosis { pool: "pool".into(), state: State::Stuck, holds, unchecked: Vec::new() }
                .to_string();
        assert!(text.contains("and 6 more with the same cause: b, c, d, e, f, g\n"), "{text}");
    }

    #[test]
    fn each_message_is_quoted_once() {
        let failed = |(machine, size): (char, u8)| {
            let request = format!("{machine}f8fad5b-d9cb-469f-a165-70867728950e");
            let message = format!("no room for size {size}, request id: {request}");
            Hold {
                machine: Some(machine.into()),
                stuck: true,
                ..Hold::new(Cause::Quota { message }, None)
            }
        };
        let holds = "a1bcdef2".chars().zip([1, 2, 1, 3, 4, 5, 6, 6]).map(failed).collect();
        let text =
            Diagnosis { pool: "pool".into(), state: State::Stuck, holds, unchecked: Vec::new() }
                .to_string();
        assert_eq!(text.matches("size 1").count(), 1, "{text}");
        assert!(text.contains("same cause: b\n") && text.contains("kind: f, 2\n"), "{text}");
    }
}
