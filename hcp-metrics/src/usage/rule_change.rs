//! Tells the rules that are new for some series from the rules that the base has, too.

use super::harm::Harm;
use super::possible::Possible;
use super::risk::Risk;
use super::trace::{Trace, Tracer};
use super::undecided::Doubt;
use crate::label::METRIC_NAME;
use crate::lint::language::{Search, search};
use crate::relabel::{Action, Rule, Rules, Step};

/// The difference between the list of the base and the new list.
pub(super) struct RuleChange<'a> {
    old: ComparedList<'a>,
    new: ComparedList<'a>,
}

struct ComparedList<'a> {
    rules: &'a Rules,
    tracer: Tracer<'a>,
    /// `true` for each rule that the other list has in the same order.
    is_shared: Vec<bool>,
}

/// A list with its effects on some series.
#[derive(Clone, Copy)]
struct TracedList<'a> {
    list: &'a ComparedList<'a>,
    trace: &'a Trace,
}

impl<'a> RuleChange<'a> {
    pub(super) fn new(old: &'a Rules, new: &'a Rules) -> Self {
        let [in_new, in_old] = shared_rules(old.rules(), new.rules());
        Self {
            old: ComparedList { rules: old, tracer: Tracer::new(old), is_shared: in_new },
            new: ComparedList { rules: new, tracer: Tracer::new(new), is_shared: in_old },
        }
    }

    /// Removes the effects that the base has, too, from a trace of the new rules. Returns a risk if
    /// the query may lose a label that the base has set.
    pub(super) fn keep_new_effects(
        &self,
        series: &Possible<'_>,
        trace: &mut Trace,
    ) -> Option<Risk> {
        let old_trace = self.old.tracer.trace(series);
        let is_followed = |rule| old_trace.unfollowed.iter().all(|earlier| *earlier > rule);
        if old_trace.drops.iter().any(|drop| drop.is_certain && is_followed(drop.rule)) {
            // The base has none of these series, so none can be lost.
            trace.forget(vec![true; self.new.is_shared.len()]);
            return None;
        }
        let old = TracedList { list: &self.old, trace: &old_trace };
        let new = TracedList { list: &self.new, trace };
        // A series that is no longer dropped can displace another series with the same new labels.
        let may_restore =
            (0..old.list.is_shared.len()).any(|rule| old.drops_more(rule, new, series));
        // A label that is no longer set may have been all that told two series apart.
        let may_merge = old_trace.writes.iter().any(|(rule, label)| {
            !self.old.is_shared[*rule] && old_trace.written[label].only().is_none()
        });
        let is_tangled = old.is_tangled()
            || new.is_tangled()
            || ((may_restore || may_merge) && !trace.changes.is_empty());
        let lost = old.lost_label(series, trace, is_tangled);
        if !is_tangled {
            let is_known = |(rule, step): (usize, &Step)| {
                new.list.is_shared[rule]
                    || (step.action.is_filter() && !new.drops_more(rule, old, series))
            };
            let known = self.new.rules.steps().iter().enumerate().map(is_known).collect();
            trace.forget(known);
        }
        lost
    }
}

impl TracedList<'_> {
    /// Returns `true` if a rule that only this list has changes a label that a shared rule uses.
    /// The shared rule can then do something else than in the other list.
    fn is_tangled(self) -> bool {
        let ComparedList { rules, is_shared, .. } = self.list;
        let shared = || rules.steps().iter().zip(is_shared).filter(|(_, is_shared)| **is_shared);
        let changes_any = |rule: &usize| rules.steps()[*rule].has_target_template();
        self.trace.unfollowed.iter().any(|rule| !is_shared[*rule] && changes_any(rule))
            || self.trace.writes.iter().any(|(rule, label)| {
                !is_shared[*rule] && shared().any(|(step, _)| !step.ignores(label))
            })
    }

    /// Returns `true` if this rule may drop series that the other list keeps.
    fn drops_more(self, rule: usize, other: Self, series: &Possible<'_>) -> bool {
        let step = &self.list.rules.steps()[rule];
        let may_drop = self.trace.drops.iter().any(|drop| drop.rule == rule)
            || (step.action.is_filter() && self.trace.unfollowed.contains(&rule));
        if self.list.is_shared[rule] || !may_drop {
            return false;
        }
        let is_written = |label: &str| {
            self.trace.written.contains_key(label) || other.trace.written.contains_key(label)
        };
        let mut others = 0..other.list.is_shared.len();
        step.inputs().any(is_written)
            || !others.any(|wider| self.is_covered(rule, other, wider, series).is_some())
    }

    /// Proves that the rule `wider` of the other list drops all series that this rule drops.
    fn is_covered(
        self,
        rule: usize,
        other: Self,
        wider: usize,
        series: &Possible<'_>,
    ) -> Option<()> {
        let step = &self.list.rules.steps()[rule];
        let wide = &other.list.rules.steps()[wider];
        if (step.action, &step.sources, &step.separator)
            != (wide.action, &wide.sources, &wide.separator)
        {
            return None;
        }
        let own = self.list.tracer.language(rule)?;
        let theirs = other.list.tracer.language(wider)?;
        let (matched, unmatched) = match step.action {
            Action::Drop => (own, theirs),
            Action::Keep => (theirs, own),
            _ => return None,
        };
        let value = |label: &str| match series.values(label).only() {
            Some(value) => regex_syntax::escape(value),
            None => ".*".to_owned(),
        };
        let values: Vec<_> = step.sources.iter().map(|label| value(label)).collect();
        let possible = series.languages.of(&values.join(&regex_syntax::escape(&step.separator)))?;
        (search(&[matched, &possible], &[unmatched]) == Search::Nothing).then_some(())
    }

    /// Finds a label of the query that this list, which is the base, sets in another way.
    fn lost_label(self, series: &Possible<'_>, new: &Trace, is_tangled: bool) -> Option<Risk> {
        let selector = series.selector;
        let (_, label) = self.trace.writes.iter().find(|(rule, label)| {
            let old = self.trace.written[label].only();
            let is_same = old.is_some() && old == new.written.get(label).and_then(|new| new.only());
            (is_tangled || !self.list.is_shared[*rule])
                && (selector.reads(label) || selector.comparison.is_some())
                && label != METRIC_NAME
                && old != Some("")
                && !is_same
        })?;
        let is_proved = selector.reads(label)
            && self.trace.changes[label].is_certain
            && self.trace.written[label].only().is_some();
        Some(if is_proved {
            Risk::Harm { rule: 0, harm: Harm::LabelDiffers(label.clone()), example: None }
        } else {
            Risk::Doubt { rule: 0, doubt: Doubt::LabelMayDiffer(label.clone()) }
        })
    }
}

/// Marks the longest common subsequence in both lists.
fn shared_rules(old: &[Rule], new: &[Rule]) -> [Vec<bool>; 2] {
    let mut longest = vec![vec![0_usize; new.len() + 1]; old.len() + 1];
    for row in (0..old.len()).rev() {
        for column in (0..new.len()).rev() {
            longest[row][column] = if old[row] == new[column] {
                longest[row + 1][column + 1] + 1
            } else {
                longest[row + 1][column].max(longest[row][column + 1])
            };
        }
    }
    let mut shared = [vec![false; old.len()], vec![false; new.len()]];
    let mut row = 0;
    let mut column = 0;
    while row < old.len() && column < new.len() {
        if old[row] == new[column] {
            shared[0][row] = true;
            shared[1][column] = true;
            row += 1;
            column += 1;
        } else if longest[row + 1][column] >= longest[row][column + 1] {
            row += 1;
        } else {
            column += 1;
        }
    }
    shared
}
