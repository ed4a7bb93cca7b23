//! Every cause for which a run must not begin or go on. Programs rely on the ids.
//!
//! Each subject has its rows in a submodule. The rows use the imports of this file.

mod cluster;
mod move_plan;
mod move_run;
mod recover;
mod restore;
mod run;
mod subject;

use hcp_core::ShellCommand;
use hcp_core::jiff::Timestamp;

use hcp_core::internal::commands::undo_rollout;
use hcp_core::internal::quota::raising;
use hcp_core::internal::references::MissingReference;

use self::subject::join_subjects;
use super::commands::{enlarge_volume, fence, patch_cluster, placing, remedy_command};
use super::remedy::{
    ANEW, BY_HAND, Change, GIVE_UP, PLATFORMS, Remedy, STUCK_RECOVERY, TOUCH_NOTHING,
};
use super::text::reasons;
use crate::GitOps;
use crate::NextAction::{
    self, AbandonUndo, AcceptBranch, AcceptLoss, ChooseLastGood, CleanUp, DeliverThroughApiServer,
    ExpectNodes, GiveHub, GiveRecipients, GiveStoreCa, GiveUpDestination, LeaveSilentNodes,
    MoveAddressesByHand, MoveWithoutWholeBackup, NameBackup, NameMoment, NameRecoveredRelease,
    NameSite, RestoreAnew, SkipTrial, SupplyKey, Undo, Unpause, Wait,
};
use crate::runbooks::data::location::Side;
use hcp_etcd::internal::scheduling::Unplaced;

fn wait_if(may_pass: bool) -> Vec<NextAction> {
    Vec::from_iter(may_pass.then_some(Wait))
}

join_subjects! {
    /// A cause for which a run stops. Only those with the action `Wait` can end by themselves.
    Refusal: run, cluster, move_plan, move_run, restore, recover
}
