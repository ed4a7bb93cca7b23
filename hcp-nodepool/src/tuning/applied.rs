//! Checks whether the nodes of a pool have applied their `TuneD` profile.
//!
//! Source: Node Tuning Operator, `profileApplied` and `profileDegraded`.

use std::collections::BTreeMap;

use hcp_core::api::NodePool;
use hcp_core::redact;
use hcp_core::{Finding, JsonPath, NODE_POOL, Report};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Serialize;
use serde_json::Value;

use super::PoolTuning;

/// The operator's own rule gives this profile to nodes with one of [`CONTROL_PLANE_ROLES`].
const CONTROL_PLANE_PROFILE: &str = "openshift-control-plane";
const CONTROL_PLANE_ROLES: [&str; 2] =
    ["node-role.kubernetes.io/infra", "node-role.kubernetes.io/master"];

hcp_core::rules! {
    /// The reason why a node does not run the `TuneD` profile of its pool.
    pub enum AppliedRule {
        /// The hosted cluster has fewer nodes of the pool than the pool reports.
        NodesMissing {
            /// The number of nodes in the hosted cluster.
            found: usize,
            /// `status.replicas` of the pool.
            reported: usize,
        } = "profile-nodes-missing",
            "the pool reports {reported} nodes, but the hosted cluster has {found} with its label",
            "make sure that this is the right hosted cluster, or wait for the nodes";
        /// The node has no object of the kind `Profile`.
        NoProfile = "profile-absent",
            "the Node Tuning Operator has chosen no profile for the node",
            "wait, or read the log of cluster-node-tuning-operator in the control-plane namespace";
        /// The operator has chosen a profile that the pool's rules do not give.
        OtherProfile {
            /// The profile of the node.
            chosen: String,
            /// The profile of the pool.
            expected: String,
        } = "profile-other",
            "the node gets profile {chosen}, not {expected}",
            "read the condition ValidTuningConfig of the pool, and compare the Tuned objects in \
             the hosted cluster with those in the pool's spec.tuningConfig";
        /// `TuneD` has not applied the latest version of the profile.
        NotApplied {
            /// The profile.
            profile: String,
            /// The message of the daemon, or another cause.
            cause: String,
        } = "profile-not-applied",
            "profile {profile} is not applied: {cause}",
            "wait, or read the log of the node's tuned pod in the hosted cluster's namespace \
             openshift-cluster-node-tuning-operator";
        /// `TuneD` has reported errors.
        Degraded {
            /// The profile.
            profile: String,
            /// The message of the daemon.
            cause: String,
        } = "profile-degraded", "profile {profile} has errors: {cause}", "correct the profile";
    }
}

/// The result of [`PoolTuning::check_applied`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct AppliedTuning {
    /// The number of nodes of the pool.
    pub nodes: usize,
    /// The number of those that have applied the right profile without errors.
    pub applied: usize,
    /// One finding for each other node.
    pub findings: Report<AppliedRule>,
}

impl PoolTuning {
    /// Checks whether the nodes of `pool` have applied this tuning.
    ///
    /// `nodes` and `profiles` are all `Node`s and all `profiles.tuned.openshift.io` of the hosted
    /// cluster. A node may have any profile of [`Self::by_label`]; its labels are not compared.
    ///
    /// ```
    /// use hcp_nodepool::{AppliedRule, Manifests, check_tuning};
    ///
    /// # let yaml = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/data/workers.yaml"));
    /// let manifests = Manifests::from_yaml(yaml)?;
    /// let node = serde_json::json!({ "name": "worker-1", "labels": { hcp_core::NODE_POOL: "workers" } });
    /// let nodes = [serde_json::from_value(node)?];
    ///
    /// let result = check_tuning(&manifests)?[0].check_applied(&manifests.pools[0], &nodes, &[]);
    /// assert_eq!(result.applied, 0);
    /// assert_eq!(result.findings.findings[0].rule, AppliedRule::NoProfile);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn check_applied(
        &self,
        pool: &NodePool,
        nodes: &[ObjectMeta],
        profiles: &[Value],
    ) -> AppliedTuning {
        let profiles: BTreeMap<_, _> = profiles
            .iter()
            .map(|profile| (profile["metadata"]["name"].as_str(), profile))
            .collect();
        let own: Vec<_> =
            nodes.iter().filter(|node| label(node, NODE_POOL) == Some(&*self.pool)).collect();
        let mut findings = Vec::new();
        for node in &own {
            let name = node.name.as_deref().unwrap_or_default();
            let problem = match profiles.get(&Some(name)) {
                Some(profile) => self.problem(node, profile),
                None => Some(AppliedRule::NoProfile),
            };
            let finding = problem.map(|rule| Finding::refusal(JsonPath::root(), rule));
            findings.extend(finding.map(|finding| finding.of(format!("Node {name}"))));
        }
        let applied = own.len() - findings.len();
        let reported = pool.status.as_ref().and_then(|status| status.replicas).unwrap_or(0);
        let reported = usize::try_from(reported).unwrap_or(0);
        if own.len() < reported {
            let rule = AppliedRule::NodesMissing { found: own.len(), reported };
            let finding = Finding::refusal(JsonPath::fields("status.replicas"), rule);
            findings.push(finding.of(format!("NodePool {}", self.pool)));
        }
        AppliedTuning { nodes: own.len(), applied, findings: findings.into() }
    }

    fn problem(&self, node: &ObjectMeta, object: &Value) -> Option<AppliedRule> {
        let profile = object["spec"]["config"]["tunedProfile"].as_str().unwrap_or_default();
        let profile = profile.to_owned();
        let has_role = CONTROL_PLANE_ROLES.iter().any(|role| label(node, role).is_some());
        let is_expected = profile == self.profile
            || self.by_label.contains(&profile)
            || (has_role && profile == CONTROL_PLANE_PROFILE);
        if !is_expected {
            let expected = self.profile.clone();
            return Some(AppliedRule::OtherProfile { chosen: profile, expected });
        }
        let status = &object["status"];
        let condition = |kind: &str| {
            let mut conditions = status["conditions"].as_array().into_iter().flatten();
            conditions.find(|condition| condition["type"] == kind).unwrap_or(&Value::Null)
        };
        let message = |kind| {
            redact::text(condition(kind)["message"].as_str().unwrap_or("no message")).into_owned()
        };
        // Older operators write no `observedGeneration`.
        let observed = status["observedGeneration"].as_i64();
        let is_outdated =
            observed.is_some() && observed < object["metadata"]["generation"].as_i64();
        if condition("Degraded")["status"] == "True" {
            return Some(AppliedRule::Degraded { profile, cause: message("Degraded") });
        }
        if status["tunedProfile"] != *profile || is_outdated {
            let cause = "TuneD has not reported on it yet".to_owned();
            return Some(AppliedRule::NotApplied { profile, cause });
        }
        let is_applied = condition("Applied")["status"] == "True";
        (!is_applied).then(|| AppliedRule::NotApplied { profile, cause: message("Applied") })
    }
}

fn label<'a>(node: &'a ObjectMeta, key: &str) -> Option<&'a str> {
    node.labels.as_ref()?.get(key).map(String::as_str)
}
