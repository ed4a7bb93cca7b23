//! [`UpgradeSummary`]: the status of a custom resource.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::{Deserialize, Serialize};

use super::plan::{ClusterPlan, Standing, UpgradePlan};

/// With these limits, the status of any fleet stays far below the size limit of an object.
const MAX_CLUSTERS: usize = 100;
const MAX_MESSAGE_CHARS: usize = 1000;

/// The state of an upgrade, as plain data. Secrets in its messages are redacted.
// No field is left out when it is empty, so that a merge patch replaces the old value.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct UpgradeSummary {
    /// `Complete`, `Progressing` and `Failed`. Exactly one of them is true.
    pub conditions: Vec<Condition>,
    /// The version that all clusters get. It is unknown while the update graphs are being loaded.
    pub version: Option<String>,
    /// The number of clusters in all waves.
    pub total: u32,
    /// The number of clusters that need nothing more.
    pub finished: u32,
    /// The first 100 of the other clusters. Those that need attention come first.
    pub unfinished: Vec<ClusterSummary>,
}

/// The state of one cluster in an upgrade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ClusterSummary {
    /// `NAMESPACE/NAME`.
    pub cluster: String,
    /// The name of its wave.
    pub wave: String,
    /// `failed`, `blocked`, `due`, `rolling` or `waiting`.
    pub standing: String,
    /// The state and its cause, for people.
    pub message: String,
    /// The patch that must be committed now, if the next step belongs into Git.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
}

impl UpgradeSummary {
    pub(super) fn new(plan: Option<&UpgradePlan>, conditions: Vec<Condition>) -> Self {
        let Some(plan) = plan else { return Self { conditions, ..Self::default() } };
        let all =
            plan.waves.iter().flat_map(|wave| wave.clusters.iter().map(move |own| (wave, own)));
        let mut unfinished: Vec<_> =
            all.filter_map(|(wave, own)| Some((standing(own)?, wave, own))).collect();
        unfinished.sort_by_key(|((rank, _), ..)| *rank);
        let total = plan.clusters().count();
        let finished = total - unfinished.len();
        let listed = unfinished.into_iter().take(MAX_CLUSTERS).map(|((_, standing), wave, own)| {
            let commit = own.next_patch().filter(|_| own.standing == Standing::Due);
            ClusterSummary {
                cluster: own.cluster.clone(),
                wave: wave.name.clone(),
                standing: standing.to_owned(),
                message: message(own),
                commit: commit.map(ToString::to_string),
            }
        });
        Self {
            conditions,
            version: Some(plan.version.to_string()),
            total: total.try_into().unwrap_or(u32::MAX),
            finished: finished.try_into().unwrap_or(u32::MAX),
            unfinished: listed.collect(),
        }
    }
}

/// Returns the place in the list and the name of a standing, or `None` if the cluster is done.
fn standing(own: &ClusterPlan) -> Option<(u8, &'static str)> {
    Some(match own.standing {
        Standing::Blocked if !own.has_failed() => (1, "blocked"),
        Standing::Blocked | Standing::Failed { .. } => (0, "failed"),
        Standing::Due => (2, "due"),
        Standing::Rolling { .. } => (3, "rolling"),
        Standing::Waiting { .. } => (4, "waiting"),
        Standing::Finished { .. } | Standing::Ahead => return None,
    })
}

/// Describes the standing of a cluster, with the cause of a block.
pub(super) fn message(own: &ClusterPlan) -> String {
    let text = match (own.cause(), own.next_patch()) {
        (Some(cause), _) => format!("blocked by {cause}"),
        (_, Some(patch)) if own.standing == Standing::Due => {
            format!("waits for a commit of {} {}/{}", patch.kind, patch.namespace, patch.name)
        }
        _ => own.standing.to_string(),
    };
    text.chars().take(MAX_MESSAGE_CHARS).collect()
}
