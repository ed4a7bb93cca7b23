//! [`StartObstacle`]: a reason why members may not start again, with its remedy.

use std::fmt;

use hcp_core::ShellCommand;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt as _;
use serde::Serialize;

use crate::kube::scheduling::Unplaced;
use hcp_core::internal::commands::{uncordon, undo_rollout};
use hcp_core::internal::denial::Denial;
use hcp_core::internal::placement::OUT_OF_SERVICE;
use hcp_core::internal::quota::{Overdraft, raising};
use hcp_core::internal::references::MissingReference;

const RETAIN: &str = r#"{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}"#;

/// A reason why members of a `StatefulSet` may not start after a stop. `Display` ends with the remedy.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct StartObstacle {
    /// A stable name, such as `node-silent`. The restore of a hosted cluster uses the same names.
    pub id: &'static str,
    /// The problem, in words.
    pub problem: String,
    /// The way out, in words.
    pub remedy: &'static str,
    /// The `kubectl` commands of the remedy, in order. [`ShellCommand::replace_in`] adds your context.
    pub commands: Vec<String>,
}

#[derive(Debug, Clone)]
pub(super) enum Obstacle {
    NodeSilent {
        node: String,
        pod: String,
    },
    Unplaced {
        member: String,
        cause: Unplaced,
        lost_claim: Option<String>,
    },
    /// `words` are from the scheduler, which names no node. The member runs on `node`.
    TrialRejected {
        member: String,
        node: String,
        words: String,
    },
    LeftOut {
        member: String,
        cause: Unplaced,
    },
    /// With `is_stopped`, the restore lets the claim go.
    ClaimDeleted {
        member: String,
        claim: String,
        volume: Option<String>,
        is_stopped: bool,
    },
    SpareClaims {
        claims: Vec<String>,
        volumes: Vec<String>,
    },
    SpaceUnchecked,
    RollsOut,
    TemplateUnproven,
    /// The controller does not replace a pod of an earlier template that has never got ready.
    OutdatedPod {
        member: String,
    },
    Denied(Denial),
    Missing(MissingReference),
    Overdrawn(Overdraft),
    NotChecked {
        what: &'static str,
        cause: String,
    },
}

impl Obstacle {
    pub(super) fn describe(&self, set: &StatefulSet) -> StartObstacle {
        let (id, problem, remedy) = self.words();
        let commands = self.commands(set).iter().map(ToString::to_string).collect();
        StartObstacle { id, problem, remedy, commands }
    }

    #[expect(clippy::too_many_lines, reason = "a table with one row for each obstacle")]
    fn words(&self) -> (&'static str, String, &'static str) {
        match self {
            Self::NodeSilent { node, pod } => (
                "node-silent",
                format!("node {node} does not answer, so the pod {pod} cannot be stopped"),
                "bring the node back; or make sure that the node is switched off, and confirm that it is \
                 off with the taint node.kubernetes.io/out-of-service",
            ),
            Self::Unplaced { member, cause, .. } => (
                "cannot-start-again",
                format!("{member} would be unable to start after a stop, because {cause}"),
                cause.remedy(),
            ),
            Self::TrialRejected { member, node, words } => (
                "cannot-start-again",
                format!(
                    "{member} runs on node {node}, but a test pod with the same requirements cannot be scheduled: {words}"
                ),
                "remove the cordon or the taint of that node, or make room on the node",
            ),
            Self::LeftOut { member, cause } => (
                "member-left",
                format!("the restore may leave out {member}, and start etcd without that member, \
                    because {cause}"),
                "repair that member after the restore",
            ),
            Self::ClaimDeleted { claim, is_stopped: false, .. } => (
                "claim-deleted",
                format!("claim {claim} is being deleted, so a stop of etcd would destroy its data"),
                "take a backup if etcd still answers; then keep the old volume (reclaim policy Retain), \
                 and delete the pod that uses the claim",
            ),
            Self::ClaimDeleted { member, claim, .. } => (
                "claim-deleted",
                format!(
                    "claim {claim} is being deleted, so the restore gives {member} a new volume"
                ),
                "if you need the old data, keep the old volume first, by setting its reclaim policy to Retain",
            ),
            Self::SpareClaims { claims, .. } => (
                "spare-claims",
                format!(
                    "the volume claims {} are not restored, because their pods are outside the \
                     current replicas; those pods could form a quorum and serve the old data if the StatefulSet is scaled up again",
                    claims.join(", ")
                ),
                "scale the StatefulSet back to its earlier size first, so that all members are restored; \
                 only if the StatefulSet is to stay at its current size, keep those volumes (reclaim \
                 policy Retain) and delete their claims",
            ),
            Self::SpaceUnchecked => (
                "not-checked",
                "the free space on the volumes is NOT CHECKED before etcd is stopped".to_owned(),
                "make sure that each volume has room for the restored data beside the old data",
            ),
            Self::RollsOut => (
                "workload-rolls-out",
                "the StatefulSet is being rolled out, and no member with the new pod template answers"
                    .to_owned(),
                "wait until the rollout has finished; if the rollout is stuck, revert the change, with `helm rollback` or with kubectl",
            ),
            Self::TemplateUnproven => (
                "template-unproven",
                "the pod template has changed, and no member has run with the new template".to_owned(),
                "if the new pods do not start, leave the restore running, and revert the change \
                 of the pod template",
            ),
            Self::OutdatedPod { member } => (
                "workload-rolls-out",
                format!("the pod {member} has an outdated pod template, and does not start"),
                "delete the pod",
            ),
            Self::Denied(Denial { answer, is_proof: true, .. }) => (
                "pods-denied",
                format!("the API server denies new pods of the members: {answer}"),
                "exempt the namespace from that policy, or repair the webhook",
            ),
            Self::Denied(Denial { answer, .. }) => (
                "admission-unproven",
                format!(
                    "a dry run of creating a member's pod has failed; if the StatefulSet \
                     controller gets the same answer, the members cannot start again: {answer}"
                ),
                "before you restore, check whether the cause also applies to pods that the \
                 StatefulSet controller creates",
            ),
            Self::Missing(cause) => (
                "reference-missing",
                format!("no member would be able to start after a stop, because {cause}"),
                MissingReference::REMEDY,
            ),
            Self::Overdrawn(Overdraft { quota, resource, used, hard, is_scoped }) => (
                if *is_scoped { "quota-overdrawn" } else { "quota-exceeded" },
                format!(
                    "ResourceQuota {quota} allows {hard} for {resource}, and {used} are in use, so \
                     stopped pods may not be created again"
                ),
                "raise the quota; until the restore ends, a quota of twice the present use leaves room for the helper pods",
            ),
            Self::NotChecked { what, cause } => (
                "not-checked",
                format!("not checked: {what}: {cause}"),
                "make this check yourself, or plan the restore again with more permissions",
            ),
        }
    }

    fn commands(&self, set: &StatefulSet) -> Vec<ShellCommand> {
        let namespace = set.namespace().unwrap_or_default();
        let delete = |kind, name| {
            ShellCommand::kubectl(&namespace)
                .arg("delete")
                .arg(kind)
                .arg(name)
                .words("--ignore-not-found --wait=false")
        };
        let retain = |volume| ShellCommand::new("kubectl patch pv").arg(volume).flag("-p", RETAIN);
        match self {
            Self::NodeSilent { node, .. } => {
                let taint = format!("{OUT_OF_SERVICE}=nodeshutdown:NoExecute");
                vec![
                    ShellCommand::new("kubectl taint node").arg(node).arg(taint).arg("--overwrite"),
                ]
            }
            Self::Unplaced { cause: Unplaced::Cordoned { node }, .. } => vec![uncordon(node)],
            Self::TrialRejected { node, words, .. } if words.contains("were unschedulable") => {
                vec![uncordon(node)]
            }
            Self::Unplaced {
                member,
                cause: Unplaced::VolumeLost { volume, .. },
                lost_claim: Some(claim),
            } => {
                vec![retain(volume), delete("pvc", claim), delete("pod", member)]
            }
            Self::ClaimDeleted { member, volume, is_stopped, .. } => volume
                .iter()
                .map(retain)
                .chain((!is_stopped).then(|| delete("pod", member)))
                .collect(),
            Self::SpareClaims { claims, volumes } => volumes
                .iter()
                .map(retain)
                .chain(claims.iter().map(|claim| delete("pvc", claim)))
                .collect(),
            Self::RollsOut => {
                vec![undo_rollout(&namespace, "statefulset", &set.name_any())]
            }
            Self::OutdatedPod { member } => vec![delete("pod", member)],
            Self::Overdrawn(Overdraft { quota, resource, used, .. }) => {
                vec![raising(&namespace, quota, resource, &doubled(used))]
            }
            _ => Vec::new(),
        }
    }
}

/// The API server writes a quantity as a whole number with a suffix.
fn doubled(quantity: &str) -> String {
    let (digits, suffix) =
        quantity.split_at(quantity.bytes().take_while(u8::is_ascii_digit).count());
    digits.parse::<u64>().map_or_else(
        |_| quantity.to_owned(),
        |number| format!("{}{suffix}", number.saturating_mul(2)),
    )
}

impl fmt::Display for StartObstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.problem, self.remedy)?;
        self.commands.iter().try_for_each(|command| write!(f, "\n    {command}"))
    }
}
