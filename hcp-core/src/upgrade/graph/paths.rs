//! The best paths from one release to all others.

use std::ops::Add;

use super::UpdateGraph;
use crate::upgrade::Release;
use crate::upgrade::risk::Risk;
use crate::version::ReleaseVersion;

/// The price of a path. An earlier field outweighs all later ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::upgrade) struct Cost {
    /// Risks that may apply, and that nobody has accepted.
    pub(in crate::upgrade) open_risks: u32,
    pub(in crate::upgrade) accepted_risks: u32,
    pub(in crate::upgrade) updates: u32,
}

#[derive(Debug)]
pub(in crate::upgrade) struct Paths<'a> {
    graph: &'a UpdateGraph,
    /// For each release that can be reached: the cost, and the release before it.
    best: Vec<Option<(Cost, usize)>>,
}

impl<'a> Paths<'a> {
    /// Visits each update once. That is enough, because updates only lead to newer releases.
    pub(in crate::upgrade) fn new(
        graph: &'a UpdateGraph,
        origin: &ReleaseVersion,
        cost_of: impl Fn(&Risk) -> Cost,
    ) -> Self {
        let risk_costs: Vec<_> = graph.risks.iter().map(cost_of).collect();
        let mut best = vec![None; graph.releases.len()];
        if let Some(origin) = graph.index(origin) {
            best[origin] = Some((Cost::default(), origin));
        }
        for (from, updates) in graph.updates.iter().enumerate() {
            let Some((so_far, _)) = best[from] else { continue };
            let plain = so_far + Cost { updates: 1, ..Cost::default() };
            for (&to, risks) in updates {
                let cost = risks.iter().fold(plain, |cost, risk| cost + risk_costs[*risk]);
                // If two paths cost the same, prefer the newer intermediate release.
                if best[to].is_none_or(|(known, _)| cost <= known) {
                    best[to] = Some((cost, from));
                }
            }
        }
        Self { graph, best }
    }

    pub(in crate::upgrade) fn cost(&self, target: &ReleaseVersion) -> Option<Cost> {
        self.best[self.graph.index(target)?].map(|(cost, _)| cost)
    }

    /// Returns the releases between the origin and the target, or `None` if no path leads there.
    pub(in crate::upgrade) fn stops(&self, target: &ReleaseVersion) -> Option<Vec<&'a Release>> {
        let (cost, mut before) = self.best[self.graph.index(target)?]?;
        let mut stops = Vec::new();
        for _ in 1..cost.updates {
            stops.push(&self.graph.releases[before]);
            before = self.best[before]?.1;
        }
        stops.reverse();
        Some(stops)
    }
}

impl Add for Cost {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            open_risks: self.open_risks + other.open_risks,
            accepted_risks: self.accepted_risks + other.accepted_risks,
            updates: self.updates + other.updates,
        }
    }
}
