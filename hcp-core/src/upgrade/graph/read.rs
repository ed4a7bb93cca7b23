//! Reads the JSON of the update service.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::UpdateGraph;
use crate::input::{Input, InputError};
use crate::upgrade::Release;
use crate::upgrade::risk::Risk;
use crate::version::ReleaseVersion;

const ARCHITECTURE: &str = "release.openshift.io/architecture";

/// An update graph cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum GraphError {
    /// The text is not an answer of the update service.
    #[error("cannot read the update graph")]
    Input(#[from] InputError),
    /// The answer is empty, or contradicts itself.
    #[error(
        "the update graph {place} {problem}; check the channel and the architecture, and get the graph again"
    )]
    Invalid {
        /// The file or the URL.
        place: String,
        /// A description of the fault.
        problem: String,
    },
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Answer {
    version: Option<u64>,
    nodes: Vec<Node>,
    edges: Vec<(usize, usize)>,
    /// Older services leave these updates out altogether.
    conditional_edges: Option<Vec<ConditionalEdges>>,
}

#[derive(Deserialize)]
struct Node {
    version: ReleaseVersion,
    payload: String,
    #[serde(default)]
    metadata: BTreeMap<String, serde_json::Value>,
}

#[derive(Deserialize)]
struct ConditionalEdges {
    edges: Vec<Edge>,
    risks: Vec<Risk>,
}

#[derive(Deserialize)]
struct Edge {
    from: ReleaseVersion,
    to: ReleaseVersion,
}

impl UpdateGraph {
    /// Reads and joins the answers for one or more channels.
    ///
    /// `architecture` is the one that the service was asked for. An answer only shows whether it is `multi`, so `None` means
    /// `amd64` for all others.
    ///
    /// # Errors
    ///
    /// Returns an error if an answer is malformed or empty, or if two answers have different images for one version.
    pub fn from_inputs(inputs: &[Input], architecture: Option<&str>) -> Result<Self, GraphError> {
        let mut answers = Vec::new();
        let mut releases = BTreeMap::new();
        for input in inputs {
            let known = answers.len();
            for document in input.documents() {
                let document = document?;
                let answer: Answer = document.parse()?;
                let checked = answer.check().and_then(|()| answer.add_releases(&mut releases));
                let place = document.place().to_string();
                checked.map_err(|problem| GraphError::Invalid { place, problem })?;
                answers.push(answer);
            }
            if answers.len() == known {
                return Err(input.lacks("update graph").into());
            }
        }
        let mut nodes = answers.iter().flat_map(|answer| &answer.nodes);
        let stated = nodes.find_map(|node| node.metadata.get(ARCHITECTURE)?.as_str());
        let releases: Vec<_> = releases.into_values().collect();
        let by_digest = releases.iter().enumerate().filter_map(|(index, release)| {
            Some((release.image().split_once('@')?.1.to_owned(), index))
        });
        let mut graph = Self {
            architecture: stated.or(architecture).unwrap_or("amd64").to_owned(),
            by_digest: by_digest.collect(),
            updates: vec![BTreeMap::new(); releases.len()],
            releases,
            risks: Vec::new(),
        };
        for answer in answers {
            graph.add_updates(answer);
        }
        Ok(graph)
    }

    /// An update that is listed with and without risks keeps them, as in the cluster version operator.
    fn add_updates(&mut self, answer: Answer) {
        for (from, to) in answer.edges {
            self.update(&answer.nodes[from].version, &answer.nodes[to].version);
        }
        for ConditionalEdges { edges, risks } in answer.conditional_edges.into_iter().flatten() {
            let risks: Vec<_> = risks.into_iter().map(|risk| self.add_risk(risk)).collect();
            for Edge { from, to } in edges {
                if let Some(known) = self.update(&from, &to) {
                    known.extend(&risks);
                    known.sort_unstable();
                    known.dedup();
                }
            }
        }
    }

    /// Adds an update, and returns its risks. Downgrades and releases of other channels are left out.
    fn update(&mut self, from: &ReleaseVersion, to: &ReleaseVersion) -> Option<&mut Vec<usize>> {
        let (from, to) = self.index(from).zip(self.index(to)).filter(|(from, to)| from < to)?;
        Some(self.updates[from].entry(to).or_default())
    }

    fn add_risk(&mut self, risk: Risk) -> usize {
        self.risks.iter().position(|known| *known == risk).unwrap_or_else(|| {
            self.risks.push(risk);
            self.risks.len() - 1
        })
    }
}

impl Answer {
    fn check(&self) -> Result<(), String> {
        if let Some(version) = self.version.filter(|version| *version != 1) {
            return Err(format!("has format version {version}, but only 1 is supported"));
        }
        let count = self.nodes.len();
        if count == 0 {
            return Err("has no release".to_owned());
        }
        if let Some((from, to)) = self.edges.iter().find(|(from, to)| *from.max(to) >= count) {
            return Err(format!("has the edge [{from}, {to}], but only {count} nodes"));
        }
        match self.conditional_edges.iter().flatten().position(|group| group.risks.is_empty()) {
            Some(index) => Err(format!("names no risk in conditionalEdges[{index}]")),
            None => Ok(()),
        }
    }

    fn add_releases(&self, all: &mut BTreeMap<ReleaseVersion, Release>) -> Result<(), String> {
        for Node { version, payload, .. } in &self.nodes {
            let release = Release::new(&version.to_string(), payload)
                .map_err(|error| format!("has a wrong image for {version}: {error}"))?;
            if all.entry(version.clone()).or_insert(release).image() != payload {
                return Err(format!("has a second image for {version}"));
            }
        }
        Ok(())
    }
}
