//! The `TuneD` profiles of one pool, in the order in which the Node Tuning Operator considers them.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::api::NodePool;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::config::{ConfigError, Document, hypershift_hash};

/// A `Tuned`, read strictly: HyperShift stops the whole pool at an unknown field.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[expect(dead_code, reason = "these fields are allowed, and nothing more")]
struct Tuned {
    api_version: IgnoredAny,
    kind: IgnoredAny,
    metadata: IgnoredAny,
    spec: TunedSpec,
    status: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[expect(dead_code, reason = "these fields are allowed, and nothing more")]
struct TunedSpec {
    management_state: Option<IgnoredAny>,
    profile: Option<Vec<Profile>>,
    recommend: Option<Vec<Recommend>>,
}

/// A profile in the format of `TuneD`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Profile {
    pub(super) name: String,
    pub(super) data: String,
}

/// A rule that gives a profile to nodes.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[expect(dead_code, reason = "these fields are allowed, and nothing more")]
pub(super) struct Recommend {
    pub(super) profile: String,
    /// The lowest number wins.
    pub(super) priority: u64,
    /// Labels of nodes or pods; all nodes of the pool if there are none.
    #[serde(rename = "match", default)]
    pub(super) labels: Vec<Match>,
    machine_config_labels: Option<IgnoredAny>,
    operand: Option<IgnoredAny>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Match {
    pub(super) label: String,
    value: Option<Value>,
    #[serde(rename = "type")]
    pub(super) kind: Option<String>,
    #[serde(rename = "match", default)]
    pub(super) and: Vec<Self>,
}

/// The profiles of one pool.
pub(super) struct PoolProfiles {
    /// The profiles that the pool's `Tuned`s define, with the index of the reference.
    pub(super) defined: Vec<(usize, Profile)>,
    /// The rules in the order in which they are tried, with the index of the reference; the operator's own rule has none.
    pub(super) rules: Vec<(Option<usize>, Recommend)>,
}

impl PoolProfiles {
    pub(super) fn read(pool: &NodePool, documents: &[Document]) -> Result<Self, ConfigError> {
        let suffix = hypershift_hash(&[pool.metadata.name.as_deref().unwrap_or_default()]);
        let mut defined = Vec::new();
        let mut rules = vec![("default".to_owned(), None, for_all("openshift-node".into(), 40))];
        for (index, document) in documents.iter().enumerate() {
            let name = format!("{}-{suffix}", document.name());
            if document.kind().1 == "PerformanceProfile" {
                let rule = for_all(format!("{GENERATED}{}", document.name()), 20);
                rules.push((format!("{GENERATED}{name}"), Some(index), rule));
                continue;
            }
            document.object()?;
            let Tuned { spec, .. } = document.parse()?;
            defined.extend(spec.profile.into_iter().flatten().map(|profile| (index, profile)));
            let own = spec.recommend.into_iter().flatten();
            rules.extend(own.map(|rule| (name.clone(), Some(index), rule)));
        }
        // Equal priorities are settled by the names that the Tuneds have in the hosted cluster.
        rules.sort_by(|(a, _, one), (b, _, other)| (one.priority, a).cmp(&(other.priority, b)));
        Ok(Self { defined, rules: rules.into_iter().map(|(_, at, rule)| (at, rule)).collect() })
    }

    /// The position of the rule for all nodes that no label matches.
    pub(super) fn winner(&self) -> usize {
        self.rules.iter().position(|(_, rule)| rule.labels.is_empty()).unwrap_or_default()
    }

    pub(super) fn data(&self, profile: &str) -> Option<&str> {
        let found = self.defined.iter().find(|(_, defined)| defined.name == profile);
        found.map(|(_, defined)| defined.data.as_str())
    }

    /// The names that the defined profiles include.
    pub(super) fn included(&self) -> BTreeSet<&str> {
        let all = self.defined.iter().filter_map(|(_, it)| sections(&it.data).remove("main"));
        all.flat_map(|main| includes(main.into_iter())).collect()
    }

    /// The settings from which `TuneD` computes kernel arguments, with those of included profiles.
    pub(super) fn kernel_arguments(&self, profile: &str) -> Vec<String> {
        let (mut found, mut seen, mut names) = (Vec::new(), BTreeSet::new(), vec![profile]);
        let mut variables = Vec::new();
        while let Some(name) = names.pop() {
            if !seen.insert(name) {
                continue;
            }
            let Some(data) = self.data(name) else {
                if SHIPPED_WITH_ARGUMENTS.iter().any(|shipped| name.contains(shipped)) {
                    found.push(format!("include={name}"));
                }
                // The profiles of OpenShift include the one for the provider of the node.
                let all = self.defined.iter().map(|(_, it)| it.name.as_str());
                names.extend(
                    all.filter(|it| name.starts_with("openshift") && it.starts_with("provider-")),
                );
                continue;
            };
            let sections = sections(data);
            let lines = |section| sections.get(section).into_iter().flatten().copied();
            for included in includes(lines("main")) {
                names.push(included);
                // A name that is computed on the node may be that of any profile.
                if let Some((start, _)) = included.split_once("${") {
                    let all = self.defined.iter().map(|(_, it)| it.name.as_str());
                    names.extend(all.filter(|name| name.starts_with(start)));
                }
            }
            // A section can have any name if it names its plug-in.
            let is_of_boot =
                |line: &&str| setting(line, "type").map(str::trim) == Some("bootloader");
            let boot = sections
                .iter()
                .filter(|(name, all)| **name == "bootloader" || all.iter().any(is_of_boot));
            found.extend(boot.flat_map(|(_, all)| all).map(|line| (*line).to_owned()));
            variables.extend(lines("variables").map(str::to_owned));
        }
        // Every profile in the chain sees the variables of all others.
        if found.iter().any(|line| line.contains("${") || line.starts_with("include=")) {
            found.extend(variables);
        }
        found
    }
}

/// Fails if a `Tuned` does not fit its type.
pub(super) fn check_readable(tuned: &Document) -> Result<(), ConfigError> {
    tuned.parse::<Tuned>().map(drop)
}

/// The start of the name of the profile that the Node Tuning Operator makes of a `PerformanceProfile`.
const GENERATED: &str = "openshift-node-performance-";
/// Parts of the names of profiles that come with `TuneD` and set kernel arguments.
const SHIPPED_WITH_ARGUMENTS: [&str; 7] = [
    GENERATED,
    "aws",
    "network-latency",
    "intel-sst",
    "realtime",
    "cpu-partitioning",
    "sap-hana-kvm-guest",
];

const fn for_all(profile: String, priority: u64) -> Recommend {
    let labels = Vec::new();
    Recommend { profile, priority, labels, machine_config_labels: None, operand: None }
}

/// The lines of each section, without comments.
fn sections(data: &str) -> BTreeMap<&str, Vec<&str>> {
    let mut sections: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let mut section = "";
    for line in data.lines().map(str::trim) {
        if let Some((name, _)) = line.strip_prefix('[').and_then(|line| line.split_once(']')) {
            section = name;
        } else if !line.is_empty() && !line.starts_with(['#', ';']) {
            sections.entry(section).or_default().push(line);
        }
    }
    sections
}

/// Returns the names in the setting `include`, which can continue on the next lines.
///
/// Source: `TuneD`, `tuned/profiles/loader.py`.
fn includes<'a>(main: impl Iterator<Item = &'a str>) -> impl Iterator<Item = &'a str> {
    let mut continues = false;
    let values = main.filter_map(|line| line.split('#').next()).filter_map(move |line| {
        let value =
            setting(line, "include").or_else(|| (continues && !line.contains('=')).then_some(line));
        continues = value.is_some();
        value
    });
    values.flat_map(|it| it.split([',', ';'])).map(|name| name.trim().trim_start_matches('-'))
}

fn setting<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    let (name, value) = line.split_once('=')?;
    (name.trim() == key).then_some(value)
}
