//! The options of runbooks. Each type fits into the spec of a custom resource.

mod moment_text;
mod setters;

use std::collections::BTreeMap;

use hcp_etcd::backup::Moment;
use hcp_etcd::kube::Access;
use serde::{Deserialize, Serialize};

use super::delivery::Delivery;

/// The options that all runbooks have. The journal does not keep them, so give them to each process.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "camelCase")]
pub struct RunOptions {
    /// The way of the backup to the members of etcd.
    pub delivery: Delivery,
    /// The certificate authority of the store, in PEM, for members that download the backup.
    pub store_ca: Option<String>,
    /// The way of this program to the members of etcd.
    pub access: Access,
    /// Leaves out the trial pod, the pods that unpack the backup of a restore early, and the trial cluster of a move. A fault may then show only when the API is down.
    pub skip_trial: bool,
    /// Gives the API servers their whole grace period, about 70 seconds. By default, they get it
    /// only if the cluster has an audit webhook, and are otherwise killed after a second.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub graceful_stop: bool,
    /// Leaves the shared external DNS alone in a move or a recovery. Its cache may then keep the
    /// cluster's names away for an hour.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub skip_dns_restart: bool,
    /// Replaces the beginning of etcd's images in a move or a recovery, such as `old.example/ocp`
    /// by `new.example/ocp`. By default, they follow the operators' `--registry-overrides`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub image_mappings: BTreeMap<String, String>,
}

/// The choices of a restore.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "camelCase")]
pub struct RestoreChoices {
    /// The id of the backup. The default is that of an unfinished restore, or else the newest data,
    /// including recorded changes.
    pub backup: Option<String>,
    /// A recorded moment instead of a backup: `latest`, a revision, or a time such as
    /// `2026-01-31T03:00:00Z`. The same moment resumes an unfinished run.
    #[serde(with = "moment_text", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub at: Option<Moment>,
    /// Replaces an unfinished restore that can neither finish nor be undone. This has no undo. A
    /// restore with the same key is resumed instead.
    pub anew: bool,
}

/// The choices of a recovery.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "camelCase")]
pub struct RecoverChoices {
    /// The id of the backup. The default is that of an unfinished recovery, or else the newest data,
    /// with the objects of the newest whole backup.
    pub backup: Option<String>,
    /// A recorded moment instead of a backup: `latest`, a revision, or a time such as
    /// `2026-01-31T03:00:00Z`. The same moment resumes an unfinished run.
    #[serde(with = "moment_text", skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub at: Option<Moment>,
    /// Ends the recovery without the nodes that do not report. Their machines stay paused.
    pub leave_silent_nodes: bool,
    /// The release image of the control plane, if it was upgraded after its objects were saved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
}

/// The choices of a move. Give up a side only when a refusal asks for it.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "each is a choice of its own")]
pub struct MoveChoices {
    /// Continues although the source has writes that the destination lacks. They are lost.
    pub give_up_source: bool,
    /// Lets an undo go back to the data of the source. All writes on the destination are lost.
    pub give_up_destination: bool,
    /// Continues a move whose undo cannot end.
    pub abandon_undo: bool,
    /// The number of ready nodes that is enough for a pool, if some have died during the move.
    pub expected_nodes: BTreeMap<String, u32>,
    /// The longest time for which the API may be down, in seconds, from the end of its pods on the
    /// source. If the destination has not served by then, or if the move stops before, it goes back by itself.
    /// The default is ten times the estimate, and at least 15 minutes. A process that resumes the
    /// move at the stop of the API or later has no default.
    pub max_outage_seconds: Option<u32>,
    /// States that you point the cluster's names and addresses at the destination yourself.
    pub addresses_by_hand: bool,
    /// Leaves the OVN pods of the hosted cluster alone. New workloads may then not start.
    pub skip_network_restart: bool,
    /// Begins the move although the store has no recipients, so that only etcd is backed up. The
    /// loss of a management cluster during the move can then lose the hosted cluster.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub without_whole_backup: bool,
}
