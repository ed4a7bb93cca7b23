//! Links queries to the rules whose series they read. Copies of a query share a node.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::query::Query;
use super::selector::Selector;
use crate::label::METRIC_NAME;

/// The different selectors and queries of an input. Both are known by their index.
pub(super) struct Graph<'a> {
    pub(super) selectors: Vec<&'a Selector>,
    pub(super) nodes: Vec<Node<'a>>,
    /// The node of each query.
    pub(super) node_of: Vec<usize>,
    /// For each selector, the nodes whose series it can match.
    writers: Vec<Vec<usize>>,
}

/// The queries with the same selectors that write the same series.
pub(super) struct Node<'a> {
    query: &'a Query,
    pub(super) selectors: Vec<usize>,
}

impl<'a> Graph<'a> {
    pub(super) fn new(queries: &'a [Query]) -> Self {
        let mut selectors = Vec::new();
        let mut nodes = Vec::new();
        let mut selector_ids = BTreeMap::new();
        let mut node_ids = BTreeMap::new();
        let mut node_of = Vec::new();
        for query in queries {
            let id = |selector: &'a Selector| {
                let matchers: Vec<_> = selector.matchers.iter().map(ToString::to_string).collect();
                *selector_ids
                    .entry((matchers, &selector.labels, &selector.comparison, &selector.reading))
                    .or_insert_with(|| {
                        selectors.push(selector);
                        selectors.len() - 1
                    })
            };
            let own: Vec<_> = query.selectors.iter().map(id).collect();
            node_of.push(*node_ids.entry((own.clone(), &query.writes)).or_insert_with(|| {
                nodes.push(Node { query, selectors: own });
                nodes.len() - 1
            }));
        }
        let writers = writers(&selectors, &nodes);
        Self { selectors, nodes, node_of, writers }
    }

    /// Returns the wanted selectors that a node needs, each with the rules on the shortest way.
    pub(super) fn needs(
        &self,
        start: usize,
        is_wanted: impl Fn(usize) -> bool,
    ) -> Vec<(usize, Vec<String>)> {
        let mut reader_of = BTreeMap::new();
        let mut seen = BTreeSet::new();
        let mut open = VecDeque::from([start]);
        let mut found = Vec::new();
        while let Some(node) = open.pop_front() {
            for &selector in self.nodes[node].selectors.iter().filter(|one| seen.insert(**one)) {
                if is_wanted(selector) {
                    let way = std::iter::successors(Some(node), |at| reader_of.get(at).copied());
                    let rules = way.take_while(|at| *at != start);
                    let mut through: Vec<_> =
                        rules.map(|at| self.nodes[at].query.user.name.clone()).collect();
                    through.reverse();
                    found.push((selector, through));
                }
                for &writer in &self.writers[selector] {
                    if writer != start && !reader_of.contains_key(&writer) {
                        reader_of.insert(writer, node);
                        open.push_back(writer);
                    }
                }
            }
        }
        found
    }
}

fn writers(selectors: &[&Selector], nodes: &[Node<'_>]) -> Vec<Vec<usize>> {
    let mut by_name: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, node) in nodes.iter().enumerate() {
        if let Some(name) = node.query.writes.get(METRIC_NAME) {
            by_name.entry(name).or_default().push(index);
        }
    }
    let of = |selector: &&Selector| {
        let mut writers: Vec<_> = match selector.name() {
            Some(name) => by_name.get(name).cloned().unwrap_or_default(),
            None => by_name.values().flatten().copied().collect(),
        };
        writers.retain(|&node| {
            selector.admits(|label| nodes[node].query.writes.get(label).map(String::as_str))
        });
        writers
    };
    selectors.iter().map(of).collect()
}
