//! `TuneD` profiles: the one that each pool gets, and what is wrong with them.

mod applied;
mod performance;
mod profiles;
mod rule;

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::api::{NodePool, UpgradeType};
use hcp_core::{Finding, JsonPath, Printable};
use serde::Serialize;
use serde_json::{Value, json};

use crate::config::{ConfigError, Document, Manifests, State};
pub use applied::{AppliedRule, AppliedTuning};
use profiles::{Match, PoolProfiles};
pub use rule::TuningRule;

/// The starts of labels that new nodes get without `spec.nodeLabels`.
const AUTOMATIC_LABELS: [&str; 5] = [
    "node-role.kubernetes.io/worker",
    "kubernetes.io/",
    "node.kubernetes.io/",
    "topology.kubernetes.io/",
    "hypershift.openshift.io/",
];

/// The `TuneD` profile of a pool's nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PoolTuning {
    /// The namespace of the pool, if its manifest has one.
    pub namespace: Option<String>,
    /// The name of the pool.
    pub pool: String,
    /// The profile of all nodes that no rule with labels selects.
    pub profile: String,
    /// The profiles that rules with labels give to some nodes instead.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub by_label: Vec<String>,
    /// Profiles that will not do what they were written for, by place in the `NodePool`.
    pub findings: Vec<Finding<TuningRule>>,
}

impl fmt::Display for PoolTuning {
    /// Writes a line with the profile, and one for each finding.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(namespace) = &self.namespace {
            write!(f, "{}/", Printable::new(namespace))?;
        }
        write!(
            f,
            "{} runs the TuneD profile {}",
            Printable::new(&self.pool),
            Printable::new(&self.profile)
        )?;
        self.findings.iter().try_for_each(|finding| write!(f, "\n  {finding}"))
    }
}

/// Returns the `TuneD` profile of each pool, and finds profiles that will not do what they were written for.
///
/// ```
/// use hcp_nodepool::{Manifests, check_tuning};
///
/// # let yaml = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/data/workers.yaml"));
/// let pools = check_tuning(&Manifests::from_yaml(yaml)?)?;
/// assert_eq!(pools[0].profile, "perf");
/// assert_eq!(pools[0].findings, []);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Errors
///
/// [`ConfigError`] if a `ConfigMap` of a pool is missing or cannot be read.
pub fn check_tuning(manifests: &Manifests) -> Result<Vec<PoolTuning>, ConfigError> {
    check_tuning_of_each(manifests).into_iter().collect()
}

/// Does the same as [`check_tuning`], with a result for each of [`Manifests::pools`], in their
/// order. A pool that cannot be read does not hide the others.
#[must_use]
pub fn check_tuning_of_each(manifests: &Manifests) -> Vec<Result<PoolTuning, ConfigError>> {
    check_each(&State::new(manifests))
}

/// Fails if HyperShift refuses a `Tuned` or a `PerformanceProfile`.
pub(crate) fn check_strictly(document: &Document) -> Result<(), ConfigError> {
    if document.kind().1 == "Tuned" {
        return profiles::check_readable(document);
    }
    performance::check(std::slice::from_ref(document))
}

/// Fails if the configuration or the tuning of a pool cannot be used.
pub(crate) fn check_usable(state: &State<'_>, pool: &NodePool) -> Result<(), ConfigError> {
    let tuning = state.tuning(pool)?;
    for document in state.config(pool)?.iter().chain(&tuning) {
        document.object()?;
    }
    PoolProfiles::read(pool, &tuning)?;
    performance::check(&tuning)
}

/// Returns a result for each pool, in their order.
pub(crate) fn check_each<'a>(state: &State<'a>) -> Vec<Result<PoolTuning, ConfigError>> {
    let mut names = BTreeMap::new();
    let check = |pool: &'a NodePool| {
        state.check_readable(pool)?;
        let name = pool.metadata.name.clone().unwrap_or_default();
        let tuning = state.tuning(pool)?;
        performance::check(&tuning)?;
        let profiles = PoolProfiles::read(pool, &tuning)?;
        let mut findings = Vec::new();
        let mut kubelet_configs: Vec<_> = state.config(pool)?;
        kubelet_configs.retain(|document| document.kind().1 == "KubeletConfig");
        kubelet_configs.dedup_by(|one, other| one.config_map == other.config_map);
        let generated = tuning.iter().filter(|it| it.kind().1 == "PerformanceProfile").count();
        if kubelet_configs.len() + generated > 1 {
            let rule = TuningRule::SeveralKubeletConfigs;
            findings.push(Finding::refusal(JsonPath::fields("spec"), rule));
        }
        for (index, defined) in &profiles.defined {
            let cluster = (&pool.metadata.namespace, &pool.spec.cluster_name);
            let first = names.entry((cluster, defined.name.clone()));
            let (pool, data) = first.or_insert_with(|| (name.clone(), defined.data.clone()));
            if *data != defined.data {
                let (profile, pool) = (defined.name.clone(), pool.clone());
                findings.push(warning(*index, TuningRule::SameName { profile, pool }));
            }
        }
        findings.extend(check_rules(pool, &profiles));
        let profile = profiles.rules[profiles.winner()].1.profile.clone();
        let earlier = &profiles.rules[..profiles.winner()];
        let by_label = earlier.iter().map(|(_, rule)| rule.profile.clone()).collect();
        let namespace = pool.metadata.namespace.clone();
        Ok(PoolTuning { namespace, pool: name, profile, by_label, findings })
    };
    state.manifests.pools.iter().map(check).collect()
}

/// Returns the `ConfigMap` with the profile of a pool, the settings from which its kernel arguments follow, and those
/// that decide whether nodes get them.
pub(crate) fn kernel_arguments(
    state: &State<'_>,
    pool: &NodePool,
    tuning: &[Document],
) -> Result<(String, Value), ConfigError> {
    let mut profiles = PoolProfiles::read(pool, tuning)?;
    // A profile with a wrong include is not applied.
    let included = json!(profiles.included());
    // A profile can include those of the cluster's other pools. Their errors are reported for these pools.
    for other in state.tuned_siblings(pool) {
        let theirs = state.tuning(other).and_then(|tuning| PoolProfiles::read(other, &tuning));
        profiles.defined.extend(theirs.into_iter().flat_map(|theirs| theirs.defined));
    }
    let (index, rule) = &profiles.rules[profiles.winner()];
    let place = index.map_or_else(String::new, |index| tuning[index].place());
    let arguments = profiles.kernel_arguments(&rule.profile);
    // A rule with labels may match all nodes. The pool gets no kernel arguments then.
    let earlier = profiles.rules[..profiles.winner()].iter().flat_map(|(_, it)| &it.labels);
    let earlier: Vec<_> = earlier.collect();
    let labels = pool.spec.node_labels.as_ref().filter(|_| !earlier.is_empty());
    let choice = (!arguments.is_empty()).then(|| json!([included, earlier, labels]));
    Ok((place, json!({ "spec": { "profile": arguments, "recommend": choice } })))
}

/// Returns `true` if a pool has a rule without `match`. The Node Tuning Operator keeps the pool's `MachineConfig` for so long, even if the
/// kernel arguments are gone.
///
/// Source: Node Tuning Operator, `pruneMachineConfigsHyperShift`.
pub(crate) fn has_rule_for_all(state: &State<'_>, pool: &NodePool) -> Result<bool, ConfigError> {
    let profiles = PoolProfiles::read(pool, &state.tuning(pool)?)?;
    Ok(profiles.rules.iter().any(|(index, rule)| index.is_some() && rule.labels.is_empty()))
}

fn check_rules(pool: &NodePool, profiles: &PoolProfiles) -> Vec<Finding<TuningRule>> {
    let winner = profiles.winner();
    let mut findings = Vec::new();
    for (position, (index, rule)) in profiles.rules.iter().enumerate() {
        let Some(index) = *index else { continue };
        let profile = rule.profile.clone();
        let mut warn = |rule| findings.push(warning(index, rule));
        if !profile.starts_with("openshift") && profiles.data(&profile).is_none() {
            warn(TuningRule::Undefined { profile: profile.clone() });
        }
        let (_, first) = &profiles.rules[winner];
        if position > winner && profile != first.profile {
            let (priority, by_priority) = (rule.priority, first.priority);
            let by = first.profile.clone();
            warn(TuningRule::Hidden { profile, priority, by, by_priority });
            continue;
        }
        if let Some(label) = lost_label(pool, &rule.labels) {
            warn(TuningRule::LabelLost { profile: profile.clone(), label: label.to_owned() });
        }
        if !rule.labels.is_empty() && !profiles.kernel_arguments(&profile).is_empty() {
            warn(TuningRule::ArgumentsIgnored { profile });
        }
    }
    findings
}

/// Returns the first label that somebody must have put on nodes by hand, if a rollout replaces the nodes.
fn lost_label<'a>(pool: &NodePool, labels: &'a [Match]) -> Option<&'a str> {
    let kept = |label: &str| {
        pool.spec.management.upgrade_type == UpgradeType::InPlace
            || AUTOMATIC_LABELS.iter().any(|start| label.starts_with(start))
            || pool.spec.node_labels.as_ref().is_some_and(|labels| labels.contains_key(label))
    };
    labels.iter().find_map(|rule| {
        let is_lost = rule.kind.as_deref() != Some("pod") && !kept(&rule.label);
        if is_lost { Some(&*rule.label) } else { lost_label(pool, &rule.and) }
    })
}

fn warning(index: usize, rule: TuningRule) -> Finding<TuningRule> {
    Finding::warning(JsonPath::fields("spec.tuningConfig").index(index), rule)
}
