//! Explains which rule decided about a series, and why.

use std::fmt;

use super::step::{Scratch, Step};
use super::{Action, Rule, Rules, Verdict};
use crate::label::Labels;

/// The effect of each rule on a series, up to the rule that dropped it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// The result for the series.
    pub verdict: Verdict,
    /// One entry for each rule that was applied.
    pub rules: Vec<Explained>,
}

/// The effect of one rule.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explained {
    /// The index of the rule, counted from 0.
    pub rule: usize,
    /// The action of the rule.
    pub action: Action,
    /// The values that the rule read.
    pub looked_at: LookedAt,
    /// The labels that the rule changed.
    pub changes: Vec<Change>,
    /// `true` if the rule dropped the series.
    pub dropped: bool,
}

/// The values that a rule read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LookedAt {
    /// The joined values of the source labels, compared with the regex.
    Value {
        /// The joined values.
        value: String,
        /// The regex as it was written.
        regex: String,
        /// `true` if the value matches.
        matches: bool,
    },
    /// The joined values of the source labels, compared with the target label.
    Equality {
        /// The joined values.
        value: String,
        /// The value of the target label.
        target: String,
    },
    /// The joined values of the source labels. The rule accepts any value.
    Anything {
        /// The joined values.
        value: String,
    },
    /// The names of all labels.
    Names {
        /// The regex as it was written.
        regex: String,
    },
}

/// A label that a rule changed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// The name of the label.
    pub label: String,
    /// The old value, or `None` if the label is new.
    pub from: Option<String>,
    /// The new value, or `None` if the label was removed.
    pub to: Option<String>,
}

impl Rules {
    /// Explains why a series is kept, changed or dropped: the result lists what each rule has read
    /// and done. `labels` is not changed.
    ///
    /// ```
    /// use hcp_metrics::Labels;
    /// use hcp_metrics::relabel::{Rule, Rules};
    ///
    /// let rules = Rules::compile(&[Rule::drop_names("etcd_(debugging|disk|server).*")])?;
    /// let labels = Labels::from_iter([("__name__", "etcd_server_has_leader")]);
    /// assert_eq!(
    ///     rules.explain(&labels).to_string(),
    ///     "rule 0 (drop): \"etcd_server_has_leader\" matches \"etcd_(debugging|disk|server).*\": dropped\n"
    /// );
    /// # Ok::<(), hcp_metrics::relabel::CompileError>(())
    /// ```
    #[must_use]
    pub fn explain(&self, labels: &Labels) -> Explanation {
        let mut labels = labels.clone();
        let (mut rules, mut scratch) = (Vec::new(), Scratch::default());
        for (index, (step, rule)) in self.steps().iter().zip(self.rules()).enumerate() {
            let before = labels.clone();
            let dropped = !step.apply(&mut labels, &mut scratch);
            labels.settle();
            rules.push(Explained {
                rule: index,
                action: step.action,
                looked_at: LookedAt::by(step, rule, &before),
                changes: if dropped { Vec::new() } else { changes(&before, &labels) },
                dropped,
            });
            if dropped {
                return Explanation { verdict: Verdict::Drop(index), rules };
            }
        }
        let verdict = if labels.is_empty() { Verdict::NoLabels } else { Verdict::Keep };
        Explanation { verdict, rules }
    }
}

impl LookedAt {
    fn by(step: &Step, rule: &Rule, labels: &Labels) -> Self {
        let get = |name: &str| labels.get(name).unwrap_or("").to_owned();
        let values: Vec<_> = step.sources.iter().map(|name| get(name)).collect();
        let value = values.join(&step.separator);
        let regex = rule.regex.clone().unwrap_or_else(|| "(.*)".to_owned());
        match step.action {
            Action::LabelMap | Action::LabelDrop | Action::LabelKeep => Self::Names { regex },
            Action::KeepEqual | Action::DropEqual => {
                Self::Equality { value, target: get(&step.target) }
            }
            Action::HashMod | Action::Lowercase | Action::Uppercase => Self::Anything { value },
            Action::Replace | Action::Keep | Action::Drop => {
                Self::Value { matches: step.pattern.is_match(&value), value, regex }
            }
        }
    }
}

/// Returns the labels that differ, sorted by name.
fn changes(before: &Labels, after: &Labels) -> Vec<Change> {
    let differs = |other: &Labels, (name, value): &(&str, &str)| other.get(name) != Some(value);
    let mut names: Vec<&str> = before
        .iter()
        .filter(|pair| differs(after, pair))
        .chain(after.iter().filter(|pair| differs(before, pair)))
        .map(|(name, _)| name)
        .collect();
    names.sort_unstable();
    names.dedup();
    let change = |name: &str| Change {
        label: name.to_owned(),
        from: before.get(name).map(str::to_owned),
        to: after.get(name).map(str::to_owned),
    };
    names.into_iter().map(change).collect()
}

impl fmt::Display for Explanation {
    /// Writes one line for each rule.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rules.iter().try_for_each(|rule| writeln!(f, "{rule}"))?;
        match self.verdict {
            Verdict::NoLabels => writeln!(f, "no label is left: dropped"),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Explained {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rule {} ({}): {}: ", self.rule, self.action, self.looked_at)?;
        if self.dropped {
            return f.write_str("dropped");
        }
        if self.changes.is_empty() {
            return f.write_str("passes");
        }
        for (index, change) in self.changes.iter().enumerate() {
            write!(f, "{}{change}", if index == 0 { "" } else { ", " })?;
        }
        Ok(())
    }
}

impl fmt::Display for LookedAt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value { value, regex, matches: true } => write!(f, "{value:?} matches {regex:?}"),
            Self::Value { value, regex, matches: false } => {
                write!(f, "{value:?} does not match {regex:?}")
            }
            Self::Equality { value, target } if value == target => {
                write!(f, "{value:?} equals the target label")
            }
            Self::Equality { value, target } => {
                write!(f, "{value:?} differs from the target label, {target:?}")
            }
            Self::Anything { value } => write!(f, "{value:?}"),
            Self::Names { regex } => write!(f, "compares label names with {regex:?}"),
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { label, from, to } = self;
        match (from, to) {
            (_, None) => write!(f, "removes {label}"),
            (None, Some(to)) => write!(f, "sets {label} to {to:?}"),
            (Some(from), Some(to)) => write!(f, "changes {label} from {from:?} to {to:?}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::label::Labels;
    use crate::relabel::{Action, Rule, Rules, Verdict};

    fn explain(rules: &[Rule], labels: &[(&str, &str)]) -> (Verdict, String) {
        let labels: Labels = labels.iter().copied().collect();
        let explanation = Rules::compile(rules).unwrap().explain(&labels);
        (explanation.verdict, explanation.to_string())
    }

    #[test]
    fn the_explanation_ends_with_the_rule_that_drops() {
        let rules = [
            Rule::keep_names("a.*"),
            Rule::new(Action::DropEqual).with_source_labels(["x"]).with_target_label("y"),
            Rule::drop_names("ab"),
            Rule::drop_names("never reached"),
        ];
        let (verdict, text) = explain(&rules, &[("__name__", "ab"), ("x", "1")]);
        assert_eq!(verdict, Verdict::Drop(2));
        assert_eq!(
            text,
            "rule 0 (keep): \"ab\" matches \"a.*\": passes\n\
             rule 1 (dropequal): \"1\" differs from the target label, \"\": passes\n\
             rule 2 (drop): \"ab\" matches \"ab\": dropped\n"
        );
    }

    #[test]
    fn changed_labels_are_listed() {
        let rules = [
            Rule::new(Action::Replace)
                .with_source_labels(["x"])
                .with_regex("(.)(.)")
                .with_replacement("$2$1")
                .with_target_label("x"),
            Rule::new(Action::LabelDrop).with_regex("x|__name__"),
        ];
        let (verdict, text) = explain(&rules, &[("__name__", "a"), ("x", "12")]);
        assert_eq!(verdict, Verdict::NoLabels);
        assert_eq!(
            text,
            "rule 0 (replace): \"12\" matches \"(.)(.)\": changes x from \"12\" to \"21\"\n\
             rule 1 (labeldrop): compares label names with \"x|__name__\": removes __name__, removes x\n\
             no label is left: dropped\n"
        );
    }
}
