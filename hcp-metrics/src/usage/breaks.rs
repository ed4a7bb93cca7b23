//! The queries that relabel rules break.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use hcp_core::{Finding, Printable};
use serde::Serialize;

use super::error::UsageError;
use super::forecast::{Forecast, Risk};
use super::graph::Graph;
use super::harm::{Damage, Harm, Outcome};
use super::other_targets;
use super::passed_over::{self, PassedOver};
use super::possible::Languages;
use super::query::{NotUnderstood, Usage, User};
use super::scrape::{Scrape, as_key, by_component, is_of_prometheus, key};
use super::undecided::{Doubt, Undecided};
use crate::lint::Lint;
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
    /// The queries for which neither harm nor safety can be shown.
    pub undecided: Vec<Undecided>,
    /// The queries that could not be checked.
    pub not_understood: Vec<NotUnderstood>,
    /// The names of the lists of rules that could not be checked, because they have no payload.
    pub without_payload: Vec<String>,
    /// The metrics that queries name, but that no payload has and no rule records. Most belong to other exporters.
    pub unseen: BTreeSet<String>,
    /// Those of [`Self::unseen`] that count as metrics of other exporters, and were not checked.
    pub foreign: BTreeSet<String>,
    /// The selectors that name a metric of a payload, but ask for another target. They were not checked.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub other_targets: BTreeSet<String>,
    /// The parts of the input that give no query.
    pub passed_over: Vec<PassedOver>,
    /// The mistakes in the files of [`Usage::breaks_in`]. HyperShift may accept a set with such a
    /// mistake, but the proxy does not.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Finding<Lint>>,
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
    /// Labels of a harmed series that is not in the payload, if the harm depends on them.
    pub example: Option<String>,
}

/// The effects of the rules of all components on one selector.
#[derive(Clone, Default)]
struct Effects {
    harms: Vec<Effect>,
    doubts: Vec<(Component, usize, Doubt)>,
}

/// A [`Break`] without its user.
#[derive(Clone)]
struct Effect {
    component: Component,
    rule: usize,
    harm: Harm,
    harmed: usize,
    selected: usize,
    example: Option<String>,
}

impl Usage {
    /// Finds the queries that need series which the configuration drops or changes, also through recording rules.
    /// Series that are not in a payload yet count, too.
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
        let is_exposed =
            |name: &str| scrapes.iter().any(|scrape| scrape.metrics.contains_key(name));
        let graph = Graph::new(&self.queries);
        let languages = Languages::default();
        let mut effects = vec![Effects::default(); graph.selectors.len()];
        for (&component, scrapes) in &groups {
            let rules = Rules::compile(lists.remove(key(component)).unwrap_or_default())
                .map_err(|error| UsageError::Rules(component, error))?;
            let outcomes: Vec<_> =
                scrapes.iter().map(|scrape| Outcome::new(scrape, &rules)).collect();
            let forecast = Forecast::new(&rules, &languages);
            for (selector, effects) in graph.selectors.iter().zip(&mut effects) {
                let is_exposed = selector.name().is_some_and(is_exposed);
                if !is_exposed && selector.name().is_some_and(|name| self.records(name)) {
                    continue;
                }
                let mut damage = Damage::default();
                for outcome in &outcomes {
                    outcome.assess(selector, &mut damage);
                }
                let risk = |scrape: &&Scrape| forecast.risk(scrape, selector, is_exposed);
                effects.add(component, damage, || scrapes.iter().filter_map(risk).min());
            }
        }
        let mut unseen = BTreeSet::new();
        let mut foreign = BTreeSet::new();
        for (selector, effects) in graph.selectors.iter().zip(&effects) {
            let name = selector.name().filter(|name| !is_exposed(name) && !self.records(name));
            let Some(name) = name else { continue };
            unseen.insert(name.to_owned());
            if effects.harms.is_empty()
                && !is_of_prometheus(name)
                && !scrapes.iter().any(|one| one.may_expose(selector, name))
            {
                foreign.insert(name.to_owned());
            }
        }
        lists.retain(|name, rules| {
            !rules.is_empty()
                && Component::from_config_key(name).is_none_or(Component::is_configurable)
        });
        Ok(Breaks {
            queries: self.queries.len(),
            broken: self.broken(&graph, &effects),
            undecided: self.undecided(&graph, &effects),
            not_understood: self.not_understood(),
            without_payload: lists.into_keys().map(str::to_owned).collect(),
            unseen,
            foreign,
            other_targets: self.other_targets(scrapes),
            passed_over: self.passed_over.clone(),
            warnings: Vec::new(),
        })
    }

    /// Gives each query its own breaks, and those of the rules that it reads, each by the shortest way.
    fn broken(&self, graph: &Graph<'_>, effects: &[Effects]) -> Vec<Break> {
        let is_harmed = |selector: usize| !effects[selector].harms.is_empty();
        let needs: Vec<_> =
            (0..graph.nodes.len()).map(|node| graph.needs(node, is_harmed)).collect();
        let mut broken = Vec::new();
        for (query, &node) in self.queries.iter().zip(&graph.node_of) {
            let mut found = BTreeMap::new();
            for (index, through) in &needs[node] {
                let selector = graph.selectors[*index].to_string();
                for effect in &effects[*index].harms {
                    let identity = (effect.component, effect.rule, selector.clone(), &effect.harm);
                    found.entry(identity).or_insert_with(|| Break {
                        user: query.user.clone(),
                        through: through.clone(),
                        selector: selector.clone(),
                        component: effect.component,
                        rule: effect.rule,
                        harm: effect.harm.clone(),
                        harmed: effect.harmed,
                        selected: effect.selected,
                        example: effect.example.clone(),
                    });
                }
            }
            broken.extend(found.into_values());
        }
        broken.sort_by_key(|one| one.user.kind);
        broken
    }

    fn undecided(&self, graph: &Graph<'_>, effects: &[Effects]) -> Vec<Undecided> {
        let mut undecided = Vec::new();
        for (query, &node) in self.queries.iter().zip(&graph.node_of) {
            for &index in BTreeSet::from_iter(&graph.nodes[node].selectors) {
                let doubts = effects[index].doubts.iter().cloned();
                undecided.extend(doubts.map(|(component, rule, doubt)| Undecided {
                    user: query.user.clone(),
                    selector: graph.selectors[index].to_string(),
                    component,
                    rule,
                    doubt,
                }));
            }
        }
        undecided.sort_by_key(|one| one.user.kind);
        undecided
    }
}

impl Effects {
    /// Adds the harm to the payloads of a component, or else the risk to series that appear later.
    fn add(&mut self, component: Component, damage: Damage, risk: impl FnOnce() -> Option<Risk>) {
        let Damage { selected, harmed } = damage;
        let effect = |rule, harm, harmed, example| Effect {
            component,
            rule,
            harm,
            harmed,
            selected,
            example,
        };
        match harmed.is_empty().then(risk).flatten() {
            Some(Risk::Harm { rule, harm, example }) => {
                self.harms.push(effect(rule, harm, 0, example));
            }
            Some(Risk::Doubt { rule, doubt }) => self.doubts.push((component, rule, doubt)),
            None => self.harms.extend(
                harmed.into_iter().map(|((rule, harm), count)| effect(rule, harm, count, None)),
            ),
        }
    }
}

impl Breaks {
    /// Returns `true` if the rules are [safe](Self::is_safe) and have no warnings, and no query was attributed to another exporter or target.
    #[must_use]
    pub fn is_strictly_safe(&self) -> bool {
        self.is_safe()
            && self.foreign.is_empty()
            && self.other_targets.is_empty()
            && self.warnings.is_empty()
    }

    /// Returns `true` if all rules and all queries about the payloads' targets were checked, and nothing breaks.
    #[must_use]
    pub const fn is_safe(&self) -> bool {
        self.broken.is_empty()
            && self.undecided.is_empty()
            && self.not_understood.is_empty()
            && self.without_payload.is_empty()
    }
}

impl fmt::Display for Breaks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.warnings.iter().try_for_each(|warning| writeln!(f, "{warning}"))?;
        self.broken.iter().try_for_each(|one| writeln!(f, "{one}"))?;
        self.undecided.iter().try_for_each(|one| writeln!(f, "{one}"))?;
        self.not_understood.iter().try_for_each(|query| writeln!(f, "{query}"))?;
        if !self.without_payload.is_empty() {
            writeln!(
                f,
                "not checked, because there is no payload: {}",
                Printable::new(&self.without_payload.join(", "))
            )?;
        }
        if !self.foreign.is_empty() {
            let names = self.foreign.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
            let names = Printable::new(&names);
            writeln!(f, "not checked, because they seem to belong to other exporters: {names}")?;
        }
        other_targets::write(f, "not checked", &self.other_targets)?;
        passed_over::write(f, &self.passed_over)?;
        let undecided = self.undecided.chunk_by(|one, next| one.user == next.user).count();
        let broken = self.broken.chunk_by(|one, next| one.user == next.user).count();
        let (queries, unclear, unseen) =
            (self.queries, self.not_understood.len(), self.unseen.len());
        writeln!(
            f,
            "queries: {queries}; affected: {broken}; not understood: {unclear}; \
             metrics in no payload: {unseen}; not decided: {undecided}"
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
        match (self.harmed, &self.example) {
            (0, None) => f.write_str(" (not in the payload yet)"),
            (0, Some(labels)) => {
                write!(f, " (not in the payload yet, such as {})", Printable::new(labels))
            }
            (harmed, _) => write!(f, " ({harmed} of {} series)", self.selected),
        }
    }
}
