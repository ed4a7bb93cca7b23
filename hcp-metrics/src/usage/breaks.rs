//! The queries that relabel rules break.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;

use hcp_core::Printable;
use serde::Serialize;

use super::error::UsageError;
use super::harm::{Damage, Harm, Outcome};
use super::query::{NotUnderstood, Query, Usage, User};
use super::scrape::{Scrape, as_key, by_component, key};
use super::selector::Selector;
use crate::relabel::{Rule, Rules};
use crate::sets::{Component, SreConfig};

/// The answer of [`Usage::breaks`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
#[must_use]
pub struct Breaks {
    /// The number of queries.
    pub queries: usize,
    /// The harm to queries. Alerts come first.
    pub broken: Vec<Break>,
    /// The queries that could not be checked.
    pub not_understood: Vec<NotUnderstood>,
    /// The names of the lists of rules that could not be checked, because they have no payload.
    pub without_payload: Vec<String>,
    /// The metrics that queries name, but that no payload has and no rule records. Most belong to other exporters.
    pub unseen: BTreeSet<String>,
}

/// A query that needs series which a relabel rule drops or changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Break {
    /// The user of the query.
    pub user: User,
    /// The rules between the user and the selector. The last one has the selector.
    pub through: Vec<String>,
    /// The selector, without matchers that have variables.
    pub selector: String,
    /// The component that has the relabel rule.
    #[serde(serialize_with = "as_key")]
    pub component: Component,
    /// The index of the relabel rule, counted from 0.
    pub rule: usize,
    /// The effect of the relabel rule.
    pub harm: Harm,
    /// The number of harmed series. It is 0 if they are not in the payload yet.
    pub harmed: usize,
    /// The number of the component's series that the selector matches.
    pub selected: usize,
}

impl Usage {
    /// Finds the queries that need series which the configuration drops or changes, also through recording rules.
    ///
    /// # Errors
    ///
    /// Returns an error if no payload is usable, or if rules are invalid.
    pub fn breaks(&self, config: &SreConfig, scrapes: &[Scrape]) -> Result<Breaks, UsageError> {
        let list = |component| (key(component), config.rules(component));
        self.check(config.components().map(list).collect(), scrapes)
    }

    /// Does the same as [`Self::breaks`] with lists of rules by their names.
    pub(super) fn check(
        &self,
        mut lists: BTreeMap<&str, &[Rule]>,
        scrapes: &[Scrape],
    ) -> Result<Breaks, UsageError> {
        let groups = by_component(scrapes)?;
        let is_seen = |name: &str| {
            scrapes.iter().any(|scrape| scrape.metrics.contains_key(name)) || self.records(name)
        };
        let unseen = self
            .selectors()
            .filter_map(Selector::name)
            .filter(|name| !is_seen(name))
            .map(str::to_owned)
            .collect();
        let mut direct = vec![Vec::new(); self.queries.len()];
        for (&component, scrapes) in &groups {
            let rules = Rules::compile(lists.remove(key(component)).unwrap_or_default())
                .map_err(|error| UsageError::Rules(component, error))?;
            let outcomes: Vec<_> =
                scrapes.iter().map(|scrape| Outcome::new(scrape, &rules)).collect();
            for (query, found) in self.queries.iter().zip(&mut direct) {
                found.extend(direct_breaks(query, component, &outcomes, &unseen));
            }
        }
        lists.retain(|name, rules| {
            !rules.is_empty()
                && Component::from_config_key(name).is_none_or(Component::is_configurable)
        });
        Ok(Breaks {
            queries: self.queries.len(),
            broken: self.follow_rules(&direct),
            not_understood: self.not_understood(),
            without_payload: lists.into_keys().map(str::to_owned).collect(),
            unseen,
        })
    }

    /// Gives each query its own breaks, and those of the rules that it reads, each by the shortest way.
    fn follow_rules(&self, direct: &[Vec<Break>]) -> Vec<Break> {
        let all = 0..self.queries.len();
        let sources =
            |query: &Query| all.clone().filter(|rule| query.reads(&self.queries[*rule])).collect();
        let sources: Vec<Vec<_>> = self.queries.iter().map(sources).collect();
        let mut broken = Vec::new();
        for (start, query) in self.queries.iter().enumerate() {
            let (mut open, mut visited) =
                (VecDeque::from([(start, Vec::new())]), BTreeSet::from([start]));
            let mut found = BTreeMap::new();
            while let Some((index, through)) = open.pop_front() {
                for one in &direct[index] {
                    let inherited = || Break {
                        user: query.user.clone(),
                        through: through.clone(),
                        ..one.clone()
                    };
                    found
                        .entry((one.component, one.rule, &one.selector, &one.harm))
                        .or_insert_with(inherited);
                }
                for &rule in sources[index].iter().filter(|rule| visited.insert(**rule)) {
                    open.push_back((
                        rule,
                        [through.clone(), vec![self.queries[rule].user.name.clone()]].concat(),
                    ));
                }
            }
            broken.extend(found.into_values());
        }
        broken.sort_by_key(|one| one.user.kind);
        broken
    }
}

fn direct_breaks(
    query: &Query,
    component: Component,
    outcomes: &[Outcome<'_>],
    unseen: &BTreeSet<String>,
) -> Vec<Break> {
    let of = |selector: &Selector| {
        let mut damage = Damage::default();
        for outcome in outcomes {
            outcome.assess(selector, &mut damage);
        }
        if damage.selected == 0 {
            let is_unseen = selector.name().is_some_and(|name| unseen.contains(name));
            let rules =
                outcomes.iter().filter_map(|outcome| outcome.would_drop(selector, is_unseen));
            damage.harmed.extend(rules.map(|rule| ((rule, Harm::Dropped), 0)));
        }
        let (selector, selected) = (selector.to_string(), damage.selected);
        damage.harmed.into_iter().map(move |((rule, harm), harmed)| Break {
            user: query.user.clone(),
            through: Vec::new(),
            selector: selector.clone(),
            component,
            rule,
            harm,
            harmed,
            selected,
        })
    };
    query.selectors.iter().flat_map(of).collect()
}

impl Breaks {
    /// Returns `true` if all queries and rules were checked, and nothing breaks.
    #[must_use]
    pub const fn is_safe(&self) -> bool {
        self.broken.is_empty() && self.not_understood.is_empty() && self.without_payload.is_empty()
    }
}

impl fmt::Display for Breaks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.broken.iter().try_for_each(|one| writeln!(f, "{one}"))?;
        self.not_understood.iter().try_for_each(|query| writeln!(f, "{query}"))?;
        if !self.without_payload.is_empty() {
            writeln!(
                f,
                "not checked, because there is no payload: {}",
                Printable::new(&self.without_payload.join(", "))
            )?;
        }
        let broken = self.broken.chunk_by(|one, next| one.user == next.user).count();
        let (queries, unclear, unseen) =
            (self.queries, self.not_understood.len(), self.unseen.len());
        writeln!(
            f,
            "queries: {queries}; affected: {broken}; not understood: {unclear}; metrics in no payload: {unseen}"
        )
    }
}

impl fmt::Display for Break {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} needs ", self.user)?;
        for rule in &self.through {
            write!(f, "{}, made from ", Printable::new(rule))?;
        }
        let (selector, rule) =
            (&self.selector, format!("rule {} of {}", self.rule, key(self.component)));
        match &self.harm {
            Harm::Dropped => write!(f, "{selector}, which {rule} drops")?,
            Harm::Changed(label) => {
                write!(f, "{selector}, whose label {} {rule} changes", Printable::new(label))?;
            }
            Harm::Merged => write!(f, "{selector}, whose series {rule} makes identical")?,
        }
        match self.harmed {
            0 => f.write_str(" (not in the payload yet)"),
            harmed => write!(f, " ({harmed} of {} series)", self.selected),
        }
    }
}
