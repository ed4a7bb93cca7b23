//! Words the checks that a status lacks.

use std::collections::{BTreeMap, BTreeSet};

use super::seen::{NotChecked, Omission, Part};
use super::{ClusterStatus, FleetStatus};

impl ClusterStatus {
    /// Returns one line for each error, with all parts that it has kept from being checked.
    pub(crate) fn gaps(&self, is_brief: bool) -> Vec<String> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for NotChecked { part, cause, error } in
            self.not_checked.iter().filter(|gap| gap.is_listed(is_brief))
        {
            groups.entry((*cause, error.as_str())).or_default().push(*part);
        }
        let lines = groups.iter().map(|((cause, error), parts)| line(parts, *cause, error));
        lines.chain(count_unlisted(self.not_checked.iter(), is_brief)).collect()
    }
}

impl FleetStatus {
    /// Returns one line for each cause and number of clusters. It quotes the first error.
    pub(crate) fn gaps(&self, is_brief: bool) -> Vec<String> {
        let mut counts = BTreeMap::new();
        let all = self.clusters.iter().flat_map(|cluster| &cluster.not_checked);
        for gap in all.clone().filter(|gap| gap.is_listed(is_brief)) {
            counts.entry((gap.cause, gap.part)).or_insert((0, gap.error.as_str())).0 += 1;
        }
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for ((cause, part), (count, error)) in counts {
            let count = if cause == Omission::NotAsked { self.clusters.len() } else { count };
            groups.entry((cause, count, error)).or_default().push(part);
        }
        let lines = groups.iter().map(|(&(cause, count, error), parts)| {
            let line = line(parts, cause, error);
            match cause {
                Omission::NotAsked => {
                    format!("{line}; ask for the status of a single cluster to get more checks")
                }
                _ if count == self.clusters.len() => line,
                _ => format!("in {count} of {} clusters: {line}", self.clusters.len()),
            }
        });
        lines.chain(count_unlisted(all, is_brief)).collect()
    }
}

impl NotChecked {
    /// A brief status still lists each gap that changes the state, or that a person can close.
    fn is_listed(&self, is_brief: bool) -> bool {
        !is_brief
            || !matches!(self.cause, Omission::NotAsked | Omission::Absent)
            || matches!(
                self.part,
                Part::NodePools | Part::Deadlines | Part::Conditions | Part::Karpenter
            )
    }
}

fn count_unlisted<'a>(
    gaps: impl Iterator<Item = &'a NotChecked>,
    is_brief: bool,
) -> Option<String> {
    let parts: BTreeSet<_> =
        gaps.filter(|gap| !gap.is_listed(is_brief)).map(|gap| gap.part).collect();
    let first = parts.first()?;
    Some(match parts.len() - 1 {
        0 => format!("{first}; --not-checked says why"),
        more => format!("{first}, and {more} more; --not-checked lists them"),
    })
}

fn line(parts: &[Part], cause: Omission, error: &str) -> String {
    let words: Vec<_> = parts.iter().map(ToString::to_string).collect();
    let words = words.join(", ");
    match (cause, error) {
        (Omission::NotAsked, _) if parts == [Part::Address] => {
            format!("{words} (only with --address)")
        }
        (_, "") => format!("{words} ({})", cause.names().1),
        _ => format!("{words} ({}: {error})", cause.names().1),
    }
}
