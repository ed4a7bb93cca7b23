//! A form of [`Breaks`] that fits on a screen.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::breaks::{Break, Breaks};
use super::harm::Harm;
use super::query::User;

/// The number of metrics that are shown for each rule, and of examples for each gap.
const MOST: usize = 4;

struct Summary<'a>(&'a Breaks);

/// The part of its series that a selector loses. The worst loss sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    Total,
    Partial,
    Later,
}

impl Breaks {
    /// Returns a short text: grouped by rule, with one query for each metric, and total losses first.
    #[must_use]
    pub fn summary(&self) -> impl fmt::Display {
        Summary(self)
    }
}

impl Loss {
    fn of(one: &Break) -> Self {
        if matches!(one.harm, Harm::ScrapeFails | Harm::OverLimit)
            || (one.harmed == one.selected && one.example.is_none())
        {
            Self::Total
        } else if one.harmed > 0 {
            Self::Partial
        } else {
            Self::Later
        }
    }
}

impl fmt::Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Breaks { warnings, broken, undecided, .. } = self.0;
        warnings.iter().try_for_each(|warning| writeln!(f, "{warning}"))?;
        self.0.failing_jobs.iter().try_for_each(|job| writeln!(f, "{job}"))?;
        let mut sorted: Vec<_> = broken.iter().collect();
        sorted.sort_by_key(|one| Loss::of(one));
        for of_rule in groups(sorted, Break::rule_name) {
            write_rule(f, &of_rule)?;
        }
        for same in groups(undecided, |one| (&one.list, one.rule, &one.doubt)) {
            writeln!(f, "{}{}", same[0], others(same.iter().map(|one| &one.user)))?;
        }
        self.0.write_gaps(f, MOST)
    }
}

fn write_rule(f: &mut fmt::Formatter<'_>, breaks: &[&Break]) -> fmt::Result {
    let rule = breaks[0].rule_name();
    let affected = count(breaks.iter().map(|one| &one.user));
    let total =
        count(breaks.iter().filter(|one| Loss::of(one) == Loss::Total).map(|one| &one.user));
    writeln!(
        f,
        "{rule}: queries affected: {affected}; of these, queries with a selector whose series are \
         all affected: {total}"
    )?;
    let metrics = groups(breaks.iter().copied(), |one| one.selector.split('{').next());
    for same in metrics.iter().take(MOST) {
        writeln!(f, "  {}{}", same[0], others(same.iter().map(|one| &one.user)))?;
    }
    match metrics.len().saturating_sub(MOST) {
        0 => Ok(()),
        more => writeln!(f, "  other metrics: {more}"),
    }
}

/// Groups items by a key, in the order of the first item of each group.
fn groups<T: Copy, K: Ord>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(T) -> K,
) -> Vec<Vec<T>> {
    let mut places = BTreeMap::new();
    let mut groups = Vec::new();
    for item in items {
        let place = *places.entry(key(item)).or_insert(groups.len());
        groups.resize_with(places.len(), Vec::new);
        groups[place].push(item);
    }
    groups
}

fn count<'a>(users: impl Iterator<Item = &'a User>) -> usize {
    users.map(|user| (user.to_string(), user.place.column)).collect::<BTreeSet<_>>().len()
}

fn others<'a>(users: impl Iterator<Item = &'a User>) -> String {
    match count(users) - 1 {
        0 => String::new(),
        more => format!("; other queries: {more}"),
    }
}
