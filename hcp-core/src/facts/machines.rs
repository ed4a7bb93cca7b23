//! [`MachineSummary`]: the machines in a condition of a `NodePool`.

use crate::conditions::Condition;

/// The contents of the message of `AllMachinesReady` or `AllNodesHealthy`.
///
/// Source: `HyperShift`, `aggregateMachineReasonsAndMessages`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MachineSummary<'a> {
    /// The number of machines that the condition complains about.
    pub failing: usize,
    /// The number of all machines of the pool. Older operators do not write it.
    pub total: Option<usize>,
    /// The name and the report of each listed machine. The operator shortens a long list.
    pub machines: Vec<(&'a str, &'a str)>,
}

impl<'a> MachineSummary<'a> {
    /// Reads `1 of 3 machines are not ready`, and each `Machine NAME: REASON: MESSAGE` after it.
    #[must_use]
    pub fn of(condition: &'a Condition) -> Self {
        let text = condition.message();
        let mut entries = text.split("\nMachine ");
        let first = entries.next().and_then(|line| line.strip_prefix("Machine "));
        let mut machines = Vec::new();
        for entry in first.into_iter().chain(entries) {
            let entry = entry.split("\n... ").next().unwrap_or(entry);
            if let Some((name, report)) =
                entry.split_once(": ").filter(|(name, _)| !name.contains(' '))
            {
                machines.push((name, report.trim_end_matches([':', ' ', '\n'])));
            }
        }
        let (failing, total) = match text.splitn(5, ' ').collect::<Vec<_>>()[..] {
            [failing, "of", total, "machines", _] => (failing.parse().ok(), total.parse().ok()),
            _ => (None, None),
        };
        Self { failing: failing.unwrap_or(machines.len()), total, machines }
    }
}
