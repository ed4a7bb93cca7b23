//! The cases in which neither harm nor safety can be shown.

use std::fmt;

use hcp_core::Printable;
use serde::Serialize;

use super::query::User;
use crate::sets::Component;

/// A query that a relabel rule may harm.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Undecided {
    /// The user of the query.
    pub user: User,
    /// The selector, without matchers that have variables.
    pub selector: String,
    /// The component that has the relabel rule.
    #[serde(skip)]
    pub component: Component,
    /// The name of the list of rules: the key of the component, or the name of another job. In JSON, this is `component`.
    #[serde(rename = "component")]
    pub list: String,
    /// The index of the relabel rule, counted from 0.
    pub rule: usize,
    /// The open question.
    pub doubt: Doubt,
}

/// The reason why the effect of a rule on a query is [`Undecided`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "label")]
#[non_exhaustive]
pub enum Doubt {
    /// The rule drops by this label, whose values are not known.
    UnknownLabel(String),
    /// The rule may change this label, which the query reads.
    MayChange(String),
    /// The rule changes this label, which may be all that tells two series apart.
    MayMerge(String),
    /// The rule would harm the metric, but only the payload of another component has it.
    OtherComponent,
    /// The rule cannot be followed for series that are not in the payload.
    NotFollowed,
    /// This label, which the query uses, may have other values than with the base. No single rule is the cause.
    LabelMayDiffer(String),
    /// The job scrapes another path, address or parameters than the base, so one payload cannot
    /// stand for both. No single rule is the cause.
    OtherUrl,
    /// The scrape interval is longer than in the base, and may leave the query without enough
    /// samples. No single rule is the cause.
    LongerInterval,
}

impl fmt::Display for Undecided {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { user, selector, rule, .. } = self;
        let component = Printable::new(&self.list);
        write!(f, "not decided: {user} needs {selector}, and ")?;
        if matches!(self.doubt, Doubt::LabelMayDiffer(_) | Doubt::OtherUrl | Doubt::LongerInterval)
        {
            f.write_str("the job ")?;
        } else {
            write!(f, "rule {rule} of ")?;
        }
        write!(f, "{component} ")?;
        match &self.doubt {
            Doubt::LabelMayDiffer(label) => {
                write!(
                    f,
                    "may give its label {} other values than the base (old) configuration; the \
                     query's result can depend on that label, so check yourself that both \
                     configurations give the job's series the same values for it",
                    Printable::new(label)
                )
            }
            Doubt::OtherUrl => f.write_str(
                "scrapes another URL than in the base (old) configuration; save a payload from \
                 the new URL, and repeat this check with that payload and without a base configuration",
            ),
            Doubt::LongerInterval => f.write_str(
                "may get too few samples with its new scrape interval; \
                 scrape at least twice in the range of the query, or every 5 minutes if it has no range",
            ),
            Doubt::UnknownLabel(label) => write!(
                f,
                "drops by the label {}, but this check does not know the values of that label; \
                 repeat the check with the option `target-label` set to LABEL=VALUE if it is a \
                 label of the target, or with a payload that has the metric",
                Printable::new(label)
            ),
            Doubt::MayChange(label) => write!(f, "may change its label {}", Printable::new(label)),
            Doubt::MayMerge(label) => write!(
                f,
                "changes its label {}, which can make two series identical; make sure \
                 that their other labels differ, or leave this label unchanged",
                Printable::new(label)
            ),
            Doubt::OtherComponent => write!(
                f,
                "would affect the metric if {component} exposes it later; so far, only another \
                 component's payload has it; to settle this, make sure that the query selects by \
                 the label job, and repeat the check with the option `target-label` set to \
                 job=NAME, where NAME is the job that scrapes {component}",
            ),
            Doubt::NotFollowed => f.write_str(
                "(a relabel rule) cannot be checked for series that are not in the payload but \
                 may appear later; repeat the check with a payload that has these series, or \
                 rewrite that rule with fixed label names and a simpler regex",
            ),
        }
    }
}
