//! Runs the helper pods: tries their images, and puts the data onto each volume that can be reached.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::PostParams;
use tokio::io::sink;
use tokio::time::timeout;

use super::guard::{claim_deletion, out_of_reach, rejected_trial};
use super::helper::{self, Helper, Purpose};
use super::place::{SetPlace, accepting, words_of};
use super::view::{MemberView, SetView, node_of};
use super::waiting::{Attempt, Reporter};
use super::{RestorePhase, SetRestore, SetRestoreError};
use crate::kube::discovery::answer;
use crate::kube::shell::{PodShell, ShellError};
use crate::kube::{KubeError, join};

/// The swap is repeated after this time, because its node may have died.
const SWAP_TIMEOUT: Duration = Duration::from_secs(60);

/// The UIDs of the helpers that this process has dealt with.
#[derive(Default)]
pub(super) struct Helpers {
    created: BTreeSet<Option<String>>,
    swapped: BTreeSet<Option<String>>,
    /// Their volumes have not taken the data after the stop, so their members are left out.
    given_up: BTreeSet<Option<String>>,
}

impl Helpers {
    /// Makes the next step towards a passed trial on the node of each running member.
    pub(super) async fn try_images(&mut self, plan: &SetRestore, view: &SetView) -> Attempt<()> {
        let mut missing = Vec::new();
        for member in &view.members {
            if view.mounting_node(member).is_some()
                && out_of_reach(view, member).is_none()
                && let Helper::Waiting(why) =
                    self.advance(plan, view, member, Purpose::Trial).await?
            {
                let rejection = rejected_trial(view, member);
                missing.push(match rejection {
                    Some(obstacle) if plan.asks_scheduler(view, member)? => {
                        view.describe([&obstacle])
                    }
                    _ => why,
                });
            }
        }
        Ok(if missing.is_empty() { Ok(()) } else { Err(missing.join("\n  ")) })
    }

    /// Makes the next step towards helpers that have the data. The goal is their members, which are a majority.
    pub(super) async fn fill<'v>(
        &mut self,
        plan: &SetRestore,
        view: &'v SetView,
        reporter: &Reporter<'_>,
    ) -> Attempt<Vec<&'v MemberView>> {
        let mut filled = Vec::new();
        let mut receivers = Vec::new();
        let mut missing = Vec::new();
        let mut obstacles = Vec::new();
        let mut members: Vec<_> = view.members.iter().collect();
        members.retain(|member| {
            member.helper.as_ref().is_none_or(|pod| !self.given_up.contains(&pod.uid()))
        });
        for &member in &members {
            if let Some(obstacle) =
                out_of_reach(view, member).filter(|_| member.deleted_claim().is_none())
            {
                // If its peers have left the old cluster in this stop, the member would be a quorum by itself.
                let has_seen_stop =
                    member.is_kept_down() && member.pod.as_deref().and_then(node_of).is_some();
                if has_seen_stop && plan.layout(&plan.set)?.may_leave_on_stop() {
                    missing.push(view.describe([&obstacle]));
                }
                obstacles.push(obstacle);
                continue;
            }
            match self.advance(plan, view, member, Purpose::Fill).await? {
                Helper::Ready => filled.push(member),
                Helper::Receiving => receivers.extend(member.helper.as_deref()),
                Helper::Waiting(why) | Helper::Failed(why) => missing.push(why),
                Helper::Outdated => {
                    missing.push(format!("the helper pod of {} is being replaced", member.name));
                }
            }
        }
        let reachable = members.len() - obstacles.len();
        if !view.is_majority(reachable) {
            self.given_up.clear();
            return Ok(Err(format!(
                "the data cannot be written to a majority of the members: {}",
                view.describe(obstacles.first())
            )));
        } else if !missing.is_empty() {
            return Ok(Err(missing.join("\n  ")));
        } else if receivers.is_empty() {
            return Ok(Ok(filled));
        }
        if let Err((pod, error)) = Box::pin(plan.send(&receivers, reporter)).await {
            let is_dispensable = plan.journal.phase > RestorePhase::Prepare
                && view.is_majority(reachable - 1)
                && !plan.layout(&plan.set)?.may_leave_on_stop();
            match script_failure(plan, pod, error) {
                Err(SetRestoreError::Script { pod: helper, source }) if is_dispensable => {
                    tracing::warn!(target: "hcp_etcd::unchecked", helper, cause = %source, "a \
                        helper pod failed to write the restored data to its member's volume; the \
                        restore continues, and starts etcd without that member; afterwards, fix \
                        the cause, and bring the member back as the result of the restore says");
                    self.given_up.insert(pod.uid());
                }
                failure => return failure,
            }
        }
        Ok(Err("the helper pods have not unpacked the data yet".to_owned()))
    }

    /// Puts the data in place. The goal is reached if `filled` was read after the last swap.
    pub(super) async fn swap(
        &mut self,
        plan: &SetRestore,
        filled: &[&MemberView],
        reporter: &Reporter<'_>,
    ) -> Attempt<()> {
        let mut due: Vec<_> = filled.iter().filter_map(|member| member.helper.as_deref()).collect();
        due.retain(|pod| !self.swapped.contains(&pod.uid()));
        if due.is_empty() {
            return Ok(Ok(()));
        }
        let nodes: Vec<_> = due.iter().filter_map(|pod| node_of(pod)).collect();
        reporter.set(format!(
            "the helper pods on {} are moving the restored data into place",
            nodes.join(", ")
        ));
        let swaps: Vec<_> = due.iter().map(|pod| swap_in(SetPlace::of(&plan.etcd), pod)).collect();
        let mut outcome = Ok(Err("the volume claims are being checked".to_owned()));
        for (pod, result) in due.iter().zip(join_all(swaps).await) {
            match result {
                Ok(()) => self.swapped.extend([pod.uid()]),
                Err(error) => outcome = outcome.and_then(|_| script_failure(plan, pod, error)),
            }
        }
        outcome
    }

    /// Creates or replaces the helper of a member, and returns its state.
    async fn advance(
        &mut self,
        plan: &SetRestore,
        view: &SetView,
        member: &MemberView,
        purpose: Purpose,
    ) -> Result<Helper, SetRestoreError> {
        let place = SetPlace::of(&plan.etcd);
        let name = helper::name_of(&member.name);
        let waiting = |why: &str| {
            let silence = member.pod.as_deref().and_then(|pod| view.silence(pod));
            Ok(Helper::Waiting(match silence.or_else(|| claim_deletion(member)) {
                Some(obstacle) => view.describe([&obstacle]),
                None => format!("the pod {name} {why}"),
            }))
        };
        let lacks_claim = purpose == Purpose::Fill && member.deleted_claim().is_some();
        let Some(pod) = member.helper.as_deref() else {
            if lacks_claim {
                return waiting(
                    "needs a new volume claim, and the old claim is still being deleted",
                );
            } else if purpose == Purpose::Fill {
                Box::pin(plan.create_claim(member)).await?;
            }
            self.created
                .insert(Box::pin(plan.create_helper(view, member, purpose, false)).await?.uid());
            return waiting("is being created");
        };
        match Helper::of(pod, &purpose.token(&plan.journal.run)) {
            Helper::Failed(why) if self.created.contains(&pod.uid()) => {
                place.delete(pod).await?;
                return Err(SetRestoreError::Stalled(format!(
                    "the helper pod {name} has failed: {why}"
                )));
            }
            Helper::Outdated | Helper::Failed(_) => {}
            Helper::Receiving if helper::runs_etcdutl(pod) != plan.database.is_none() => {}
            _ if lacks_claim || helper::is_misplaced(pod, view.mounting_node(member)) => {}
            Helper::Waiting(why) => return waiting(&why),
            state => return Ok(state),
        }
        place.delete(pod).await?;
        waiting("is being replaced")
    }
}

impl SetRestore {
    /// Creates the first variant of a helper that admission accepts.
    pub(super) async fn create_helper(
        &self,
        view: &SetView,
        member: &MemberView,
        purpose: Purpose,
        dry_run: bool,
    ) -> Result<Pod, SetRestoreError> {
        let pods = SetPlace::of(&self.etcd).api();
        let post = PostParams { dry_run, ..PostParams::default() };
        let mut first_denial = None;
        for mut pod in self.helper_pods(view, member, purpose)? {
            if dry_run {
                pod.metadata.generate_name = pod.metadata.name.take();
            }
            match answer(
                format!("create the helper pod of {}", member.name),
                pods.create(&post, &pod),
            )
            .await
            {
                Err(error) if is_denial(&error) => {
                    first_denial.get_or_insert_with(|| words_of(&error));
                }
                created => return Ok(created?),
            }
        }
        Err(SetRestoreError::HelperDenied { answer: first_denial.unwrap_or_default() })
    }

    /// With ordered pods, a later member may have neither a pod nor a claim yet.
    async fn create_claim(&self, member: &MemberView) -> Result<(), SetRestoreError> {
        if let Some(claim) = join::empty_claim(&self.layout(&self.set)?, &member.name)
            && member.claims.iter().all(|found| found.metadata.name != claim.metadata.name)
        {
            let claims = SetPlace::of(&self.etcd).api();
            answer(
                format!("create the claim of {}", member.name),
                claims.create(&PostParams::default(), &claim).map(accepting(&[409])),
            )
            .await?;
        }
        Ok(())
    }
}

async fn swap_in(place: SetPlace<'_>, pod: &Pod) -> Result<(), ShellError> {
    let shell = PodShell::new(place.api(), &pod.name_any(), helper::HOLD);
    timeout(SWAP_TIMEOUT, shell.download(helper::SWAP, &mut sink()))
        .await
        .map_err(std::io::Error::from)?
}

fn is_denial(error: &KubeError) -> bool {
    matches!(error, KubeError::Api { source, .. } if matches!(&**source, kube::Error::Api(status) if matches!(status.code, 400 | 403 | 422)))
}

/// While etcd is down, a lost connection does not end the restore: the other members may be enough.
fn script_failure<T>(plan: &SetRestore, pod: &Pod, source: ShellError) -> Attempt<T> {
    let is_lost = match &source {
        ShellError::NotStarted(_) => true,
        ShellError::Failed(error) => {
            matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::ConnectionAborted)
        }
    };
    let node = node_of(pod).unwrap_or_default();
    let pod = pod.name_any();
    if is_lost && plan.journal.phase > RestorePhase::Prepare {
        return Ok(Err(format!(
            "the helper pod {pod} on node {node} does not answer, and etcd is down meanwhile; check \
             that node (the restore retries by itself until its time limit)\n  last attempt: {source}"
        )));
    }
    Err(SetRestoreError::Script { pod, source })
}
