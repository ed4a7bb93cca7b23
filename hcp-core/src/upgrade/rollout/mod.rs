//! The progress of a rollout, and the proof that it is finished.
//!
//! The documentation waits for the message "Payload loaded". At that moment the release image was only read and verified, and nothing has been
//! rolled out yet.

mod cluster;
pub(crate) mod nodes;
pub(crate) mod pool;
pub(crate) mod restart;
mod state;

use std::time::Duration;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::written;
use crate::api::{HostedCluster, NodePool};
use crate::conditions::{Condition, ConditionStatus, Round, find};
use crate::version::ReleaseVersion;

pub(super) use cluster::loaded_architecture;
pub(super) use nodes::{has_no_nodes, has_own_nodes, node_versions};
pub(super) use pool::was_healthy;
pub use restart::Restart;
pub use state::{Check, Evidence, Outcome, Phase, Rollout, RolloutState, Stuck};

/// The time that each phase of a rollout may take before the rollout counts as stuck.
///
/// `HyperShift` itself has no deadlines. A phase begins when the object says so.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
#[non_exhaustive]
pub struct RolloutPolicy {
    /// From the change of the spec until the operator reacts: 10 minutes.
    #[serde(
        serialize_with = "written::write_duration",
        deserialize_with = "written::read_duration"
    )]
    #[schemars(schema_with = "written::duration_schema")]
    pub start: Duration,
    /// From the acceptance of the release image until the rollout begins: 15 minutes.
    #[serde(
        serialize_with = "written::write_duration",
        deserialize_with = "written::read_duration"
    )]
    #[schemars(schema_with = "written::duration_schema")]
    pub accepted: Duration,
    /// The rollout or the restart of the control plane: 1 hour.
    #[serde(
        serialize_with = "written::write_duration",
        deserialize_with = "written::read_duration"
    )]
    #[schemars(schema_with = "written::duration_schema")]
    pub control_plane: Duration,
    /// The rollout inside the hosted cluster, or of the nodes of a pool: 3 hours.
    #[serde(
        serialize_with = "written::write_duration",
        deserialize_with = "written::read_duration"
    )]
    #[schemars(schema_with = "written::duration_schema")]
    pub data_plane: Duration,
    /// From the end of the rollout until everything is healthy: 30 minutes.
    #[serde(
        serialize_with = "written::write_duration",
        deserialize_with = "written::read_duration"
    )]
    #[schemars(schema_with = "written::duration_schema")]
    pub unhealthy: Duration,
}

impl Default for RolloutPolicy {
    fn default() -> Self {
        let minutes = |minutes: u64| Duration::from_secs(60 * minutes);
        Self {
            start: minutes(10),
            accepted: minutes(15),
            control_plane: minutes(60),
            data_plane: minutes(180),
            unhealthy: minutes(30),
        }
    }
}

impl RolloutPolicy {
    const fn deadline(&self, phase: Phase) -> Duration {
        match phase {
            Phase::NotStarted => self.start,
            Phase::ReleaseAccepted => self.accepted,
            Phase::ControlPlaneRolling => self.control_plane,
            Phase::DataPlaneRolling => self.data_plane,
            Phase::Unhealthy => self.unhealthy,
        }
    }
}

/// Determines the progress of a hosted cluster's rollout, with the evidence.
///
/// The rollout is finished only if everything proves it: the conditions belong to this generation of the spec, `status.version` reports
/// the release of the spec as desired and completed, and the cluster is available and healthy. Operators before 4.20 do not
/// report the control plane by itself. With them, the rollout of a new `spec.controlPlaneRelease` cannot be seen.
///
/// `expected` is the version that you are waiting for. Without it, the version in the tag of `spec.release.image` counts.
///
/// Source: `HyperShift`, `hostedcluster_controller.go` and `controlplaneversion.go`.
///
/// ```
/// use hcp_core::api::HostedCluster;
/// use hcp_core::upgrade::rollout::{RolloutPolicy, cluster_rollout};
///
/// # let text = r#"{"apiVersion": "hypershift.openshift.io/v1beta1", "kind": "HostedCluster", "metadata": {"name": "prod"},
/// #   "spec": {"release": {"image": "quay.io/ocp:4.16.2"}, "platform": {"type": "None"}, "pullSecret": {}, "services": []}}"#;
/// let cluster: HostedCluster = serde_json::from_str(text)?;
/// let rollout = cluster_rollout(&cluster, None, &RolloutPolicy::default(), "2026-03-01T12:00:00Z".parse()?);
/// assert!(!rollout.state.is_finished());
/// println!("{rollout}");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
pub fn cluster_rollout(
    cluster: &HostedCluster,
    expected: Option<&ReleaseVersion>,
    policy: &RolloutPolicy,
    now: Timestamp,
) -> Rollout {
    cluster::Facts::new(cluster, expected).rollout(policy, now)
}

/// Determines the progress of a node pool's rollout, with the evidence.
///
/// The controller updates the conditions of a `NodePool` one after the other and stops at a problem. Later conditions are then outdated,
/// and are ignored here.
///
/// If you take a rollout back before its end, only `status.nodesInfo` shows the nodes that must change again. With operators that do
/// not write it, the pool counts as finished whenever all machines are ready. After a downgrade in place, a `Machine` may keep the
/// newer version in its annotation `hypershift.openshift.io/release-version`. The pool is unfinished until you correct that.
///
/// `expected` is the version that you are waiting for. Without it, the version in the tag of `spec.release.image` counts.
///
/// Source: `HyperShift`, `nodepool_controller.go`.
#[must_use]
pub fn pool_rollout(
    pool: &NodePool,
    expected: Option<&ReleaseVersion>,
    policy: &RolloutPolicy,
    now: Timestamp,
) -> Rollout {
    pool::Facts::new(pool, expected).rollout(policy, now)
}

/// Determines the state of [`cluster_rollout`] alone, which is much cheaper.
#[must_use]
pub fn cluster_state(
    cluster: &HostedCluster,
    policy: &RolloutPolicy,
    now: Timestamp,
) -> RolloutState {
    cluster::Facts::new(cluster, None).state(policy, now)
}

/// Determines the state of [`pool_rollout`] alone, which is much cheaper.
#[must_use]
pub fn pool_state(pool: &NodePool, policy: &RolloutPolicy, now: Timestamp) -> RolloutState {
    pool::Facts::new(pool, None).state(policy, now)
}

/// The conditions of an object, and the generation of its spec.
struct Conditions<'a> {
    all: &'a [Condition],
    generation: Option<i64>,
    /// The controller's last round, for a `NodePool`.
    round: Option<Round<'a>>,
}

impl<'a> Conditions<'a> {
    fn find(&self, kind: &str) -> Option<&'a Condition> {
        find(self.all, kind)
    }

    /// Returns the condition unless it is outdated.
    fn current(&self, kind: &str) -> Option<&'a Condition> {
        self.find(kind).filter(|condition| !self.is_outdated(condition))
    }

    /// Returns the condition if it is `False` and not outdated.
    fn refusing(&self, kind: &str) -> Option<&'a Condition> {
        self.current(kind).filter(|condition| condition.status == ConditionStatus::False)
    }

    /// Returns `true` if the condition belongs to another generation or to an earlier round.
    ///
    /// The observed generation can also be higher, after the object was restored from a backup.
    fn is_outdated(&self, condition: &Condition) -> bool {
        let observed = condition.observed_generation.zip(self.generation);
        observed.is_some_and(|(observed, generation)| observed != generation)
            || self.round.is_some_and(|round| round.stopped_before(&condition.kind).is_some())
    }

    /// Compares the status of a condition. An absent or outdated condition says nothing.
    fn is(&self, kind: &str, status: ConditionStatus) -> Outcome {
        match self.current(kind).map(|condition| condition.status) {
            None | Some(ConditionStatus::Unknown) => Outcome::Unknown,
            Some(found) => Outcome::of(found == status),
        }
    }

    /// Checks that the controller has seen the present generation of the spec.
    fn observed(&self, kinds: &[&str]) -> Outcome {
        let Some(generation) = self.generation else { return Outcome::Unknown };
        let seen = kinds.iter().filter_map(|kind| self.find(kind)?.observed_generation);
        seen.fold(Outcome::Unknown, |outcome, observed| match outcome {
            Outcome::No => Outcome::No,
            _ => Outcome::of(observed == generation),
        })
    }

    /// Describes conditions for a person.
    fn describe(&self, kinds: &[&str]) -> String {
        let describe = |kind: &&str| match self.find(kind) {
            None => format!("{kind} is absent"),
            Some(condition) => {
                let outdated = if self.is_outdated(condition) { ", outdated" } else { "" };
                let space = if condition.reason().is_empty() { "" } else { " " };
                format!("{kind} is {}{space}{}{outdated}", condition.status, condition.reason())
            }
        };
        kinds.iter().map(describe).collect::<Vec<_>>().join("; ")
    }

    /// Describes the observed generations for a person.
    fn describe_generations(&self, kinds: &[&str]) -> String {
        let number =
            |number: Option<i64>| number.map_or_else(|| "unknown".to_owned(), |n| n.to_string());
        let seen = kinds.iter().filter_map(|kind| {
            Some(format!("{kind} observed {}", number(self.find(kind)?.observed_generation)))
        });
        let seen = seen.collect::<Vec<_>>().join(", ");
        let seen = if seen.is_empty() { "no condition".to_owned() } else { seen };
        format!("generation {}; {seen}", number(self.generation))
    }
}

/// Returns the time of the last write to the spec, or only to `spec.release.image`, from `metadata.managedFields`.
///
/// The time belongs to the field manager, so it can be later than the write of this one field.
fn written_at(
    metadata: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta,
    release_only: bool,
) -> Option<Timestamp> {
    let entries = metadata.managed_fields.as_deref()?.iter().filter(|entry| {
        let spec = entry.fields_v1.as_ref().map(|fields| &fields.0["f:spec"]);
        spec.is_some_and(|spec| {
            if release_only { spec["f:release"].get("f:image").is_some() } else { spec.is_object() }
        })
    });
    entries.filter_map(|entry| entry.time.as_ref()).map(|time| time.0).max()
}

/// Returns `true` if both texts name the same image. Mirrors keep the digest.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    let has = |digest: &str| one.strip_suffix(digest).is_some_and(|name| name.ends_with('@'));
    // Most images differ in their last bytes, and this is cheaper than a search for the digest.
    one.as_bytes().last_chunk::<4>() == other.as_bytes().last_chunk()
        && (one == other || other.split_once('@').is_some_and(|(_, digest)| has(digest)))
}
