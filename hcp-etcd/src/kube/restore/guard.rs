//! Decides whether the members may be stopped, by the [shared rules](crate::kube::restart). Pure.

use kube::ResourceExt as _;

use super::SetRestoreError;
use super::obstacle::{Obstacle, StartObstacle};
use super::view::{MemberView, SetView, containers, node_of, problem_of, volume_of};
use crate::kube::scheduling::{Consequence, Unplaced, unschedulable};
use crate::kube::spec::set_spec;
use hcp_core::internal::denial::one_line;

/// The obstacles that forbid a stop, and the obstacles that a person should only know of.
#[derive(Debug, Default)]
pub(super) struct Forecast {
    pub(super) refusals: Vec<Obstacle>,
    pub(super) risks: Vec<Obstacle>,
}

impl Forecast {
    /// `answering` has the members that answer. Without a majority of them, a failed start takes no service away.
    pub(super) fn of(view: &SetView, of_new_pods: Vec<Obstacle>, answering: &[String]) -> Self {
        let serves = view.is_majority(answering.len());
        let mut found = Self::default();
        for silence in view.pods().filter_map(|pod| view.silence(pod)) {
            // Without the nodes, the state of the pod is only a hint.
            found.add(silence, !view.nodes.is_empty());
        }
        found.refusals.extend(view.members.iter().filter_map(claim_deletion));
        found.place_members(view, if serves { answering } else { &[] });
        if has_unproven_template(view, answering) {
            if serves && rolls_by_itself(view) {
                found.refusals.push(Obstacle::RollsOut);
            } else {
                found.risks.push(Obstacle::TemplateUnproven);
            }
        }
        for obstacle in of_new_pods.into_iter().chain(view.unchecked.iter().cloned()) {
            let is_certain = match &obstacle {
                Obstacle::Denied(denial) => denial.is_proof,
                Obstacle::Overdrawn(overdraft) => !overdraft.is_scoped,
                other => matches!(other, Obstacle::Missing(_)),
            };
            found.add(obstacle, is_certain && serves);
        }
        found
    }

    /// Refuses, or returns the warnings of a plan. After the stop, a refusal would only keep etcd down.
    pub(super) fn into_risks(
        self,
        view: &SetView,
        has_stopped: bool,
    ) -> Result<Vec<StartObstacle>, SetRestoreError> {
        let describe = |obstacle: &Obstacle| obstacle.describe(&view.set);
        if !has_stopped && !self.refusals.is_empty() {
            return Err(SetRestoreError::CannotStart {
                obstacles: self.refusals.iter().map(describe).collect(),
            });
        }
        Ok(self.refusals.iter().chain(&self.risks).map(describe).collect())
    }

    pub(super) fn add(&mut self, obstacle: Obstacle, is_refusal: bool) {
        if is_refusal { &mut self.refusals } else { &mut self.risks }.push(obstacle);
    }

    fn place_members(&mut self, view: &SetView, serving: &[String]) {
        let mut unplaced: Vec<_> = view
            .members
            .iter()
            .filter_map(|member| Some((member, view.unplaced(member)?)))
            .collect();
        // Only as many volumes are given up as a majority needs.
        unplaced.sort_by_key(|(_, cause)| matches!(cause, Unplaced::VolumeLost { .. }));
        let mut placed = view.members.len() - unplaced.len();
        for (member, cause) in unplaced {
            // An autoscaler may add a node. The helper pod finds that out before the stop.
            let has_majority = view.is_majority(placed) || cause == Unplaced::NoNode;
            match Consequence::of(cause, serving.contains(&member.name), has_majority) {
                Consequence::Refusal(cause) | Consequence::NeedsVolume(cause) => {
                    self.refusals.push(member.without_node(cause));
                    placed += 1;
                }
                Consequence::LeftOut(cause) => {
                    self.risks.push(Obstacle::LeftOut { member: member.name.clone(), cause });
                }
            }
        }
    }
}

/// Returns an obstacle if the pod of a member keeps a deleted claim. An unused claim goes away by itself.
pub(super) fn claim_deletion(member: &MemberView) -> Option<Obstacle> {
    let claim = member.deleted_claim()?;
    let pod = member.pod.as_deref().filter(|pod| node_of(pod).is_some())?;
    (pod.metadata.deletion_timestamp.is_none() || member.is_kept_down()).then(|| {
        Obstacle::ClaimDeleted {
            member: member.name.clone(),
            claim: claim.name_any(),
            volume: volume_of(claim).map(str::to_owned),
            is_stopped: member.is_kept_down(),
        }
    })
}

/// Returns the reason why no helper can reach the volume of a member.
pub(super) fn out_of_reach(view: &SetView, member: &MemberView) -> Option<Obstacle> {
    let helper = member.helper.as_deref();
    let predicted = view
        .unplaced(member)
        .filter(|cause| matches!(cause, Unplaced::VolumeLost { .. } | Unplaced::NotReady { .. }));
    // A running member is not given up only because its node has no room for a helper.
    let rejected = || view.rejection(helper?).filter(|_| view.mounting_node(member).is_none());
    let silence = helper.and_then(|helper| view.silence(helper));
    silence.or_else(|| predicted.or_else(rejected).map(|cause| member.without_node(cause)))
}

/// Returns an obstacle if the scheduler finds no node for a trial pod that has the demands of a running member.
pub(super) fn rejected_trial(view: &SetView, member: &MemberView) -> Option<Obstacle> {
    let pod = member.pod.as_deref().filter(|pod| view.silence(pod).is_none())?;
    let words = unschedulable(member.helper.as_deref()?)?;
    Some(Obstacle::TrialRejected {
        member: member.name.clone(),
        node: node_of(pod)?.to_owned(),
        words: one_line(words),
    })
}

/// Returns the reason why a released member has no working node.
pub(super) fn stranded(view: &SetView, member: &MemberView) -> Option<Obstacle> {
    let pod = member.pod.as_deref();
    if let Some(pod) =
        pod.filter(|pod| node_of(pod).is_some() && pod.metadata.deletion_timestamp.is_none())
    {
        return view.silence(pod);
    }
    view.unplaced(member).or_else(|| view.rejection(pod?)).map(|cause| member.without_node(cause))
}

/// Returns the remedy for a released member whose pod fails after a change of the template.
pub(super) fn failed_template(view: &SetView, member: &MemberView) -> Option<Obstacle> {
    let pod = member.pod.as_deref().filter(|pod| pod.metadata.deletion_timestamp.is_none())?;
    containers(pod).find_map(problem_of).map(drop).or_else(|| view.rejection(pod).map(drop))?;
    if view.is_outdated(pod) {
        return Some(Obstacle::OutdatedPod { member: member.name.clone() });
    }
    let status = view.set.status.as_ref()?;
    (status.current_revision != status.update_revision).then_some(Obstacle::RollsOut)
}

fn has_unproven_template(view: &SetView, answering: &[String]) -> bool {
    let observed = view.set.status.as_ref().and_then(|status| status.observed_generation);
    let is_unseen = observed.is_some() && observed < view.set.metadata.generation;
    let is_proved =
        view.pods().any(|pod| !view.is_outdated(pod) && answering.contains(&pod.name_any()));
    is_unseen || !is_proved && view.pods().any(|pod| view.is_outdated(pod))
}

/// Returns `false` if the new template waits for a person, and no pod has tried that template.
fn rolls_by_itself(view: &SetView) -> bool {
    let strategy =
        set_spec(&view.set).and_then(|spec| spec.update_strategy.clone()).unwrap_or_default();
    let waits = strategy.type_.as_deref() == Some("OnDelete")
        || strategy.rolling_update.and_then(|update| update.partition) > Some(0);
    !waits || view.pods().any(|pod| !view.is_outdated(pod))
}

#[cfg(test)]
mod tests;
