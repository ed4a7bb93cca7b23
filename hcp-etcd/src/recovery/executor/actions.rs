//! Carries out the first step of a plan. Each change is claimed in the logbook before it is made.

use std::path::PathBuf;

use jiff::Timestamp;
use tracing::info;

use super::Executor;
use super::hashes::Hashes;
use super::tracker::report_catching_up;
use super::turn::Turn;
use crate::diagnosis::History;
use crate::health::{ProcessObservation, ProcessState};
use crate::recovery::control::{
    ApiError, ApiErrorKind, ClusterApi, ControlAction, ControlError, MemberControl,
};
use crate::recovery::maintenance_call::Maintenance;
use crate::recovery::plan::{Action, Replacement, SnapshotRecord, Step};
use crate::recovery::progress::{Progress, RecoveryError};
use crate::recovery::proof::Replaceable;
use crate::recovery::steps::{healthy_others, needs_snapshot};
use crate::topology::{ClusterId, MemberName};

/// A step that etcd carries out.
enum MembershipChange<'a> {
    MoveLeader { to: &'a MemberName },
    Remove,
    AddLearner,
    Promote,
}

impl<A: ClusterApi, C: MemberControl> Executor<A, C> {
    /// Returns `true` if something was changed.
    pub(super) async fn act(
        &mut self,
        turn: &Turn,
        progress: &mut (impl FnMut(&Progress<'_>) + Send),
    ) -> Result<bool, RecoveryError> {
        let acted = match &turn.plan.action {
            Action::Restart(member) => {
                if self.restart(member, turn).await? {
                    self.tracker.note_restart(member, progress);
                }
                Ok(true)
            }
            Action::Replace(replacement) => self.step(replacement, turn, progress).await,
            Action::Maintain(member, call) => self.maintain(member, call, turn).await,
            Action::Nothing => {
                if let Some(cluster) = turn.diagnosis.cluster_id {
                    self.shelf.tidy(cluster).await;
                }
                Ok(false)
            }
            _ => Ok(false),
        }?;
        if !acted && self.hands_off().is_none() {
            self.support_joins(turn).await?;
        }
        Ok(acted)
    }

    /// Helps the members that a replacement has given new data, and that do not answer yet.
    async fn support_joins(&self, turn: &Turn) -> Result<(), ControlError> {
        for member in &turn.diagnosis.members {
            let is_new =
                member.process.as_ref().is_some_and(|process| member.has_new_data(process));
            if is_new && member.is_joining() && member.answers_as.is_none() {
                self.supervisor.support_join(&member.name).await?;
            }
        }
        Ok(())
    }

    async fn maintain(
        &mut self,
        member: &MemberName,
        call: &Maintenance,
        turn: &Turn,
    ) -> Result<bool, RecoveryError> {
        let Some(cluster) = turn.diagnosis.cluster_id else { return Ok(false) };
        if call.needs_equal_stores() && !turn.diagnosis.all_stores_agree() {
            return Ok(false);
        }
        let now = self.clock.now();
        let failed =
            |source| RecoveryError::Api { member: member.clone(), step: call.name(), source };
        let defragments = *call == Maintenance::Defragment;
        if defragments {
            self.defragmentation.check(now).map_err(failed)?;
        }
        self.session.claim(now, |_| ()).await?;
        info!(%member, "{call}");
        let done = self.api.maintain(member, cluster, call).await;
        if defragments {
            self.defragmentation.note(&done, self.clock.now());
        }
        done.map_err(failed)?;
        // Note this only after the call, because an interrupted call must be repeated. One call too many does no harm.
        let history = &mut self.session.logbook.history;
        match call {
            Maintenance::Compact { .. } => history.compacted_at = Some(now),
            Maintenance::Defragment => {
                history.members.entry(member.clone()).or_default().defragmented_at = Some(now);
            }
            Maintenance::Disarm(_) => {}
        }
        Ok(true)
    }

    /// Starts a member with its data. Returns `false` if the data had to be compared with those of the cluster first.
    async fn restart(&mut self, member: &MemberName, turn: &Turn) -> Result<bool, RecoveryError> {
        let diagnosed = turn.diagnosis.member(member);
        let Some((diagnosed, process)) = diagnosed.and_then(|m| Some((m, m.process.as_ref()?)))
        else {
            return Ok(false);
        };
        // A member that nobody has seen in this cluster may hold another history, and would disturb the others.
        if turn.diagnosis.is_quorum_proved()
            && !diagnosed.history.is_known()
            && process.state == ProcessState::Stopped
            && needs_snapshot(&turn.diagnosis, diagnosed, self.shelf.latest(), self.clock.now())
            && let Some(from) = healthy_others(&turn.diagnosis, member).next()
        {
            self.take_snapshot(member, &from.name, turn).await?;
            return Ok(false);
        }
        let now = self.clock.now();
        self.session.claim(now, |history| history.note_restart(member, now)).await?;
        info!(%member, "restarting on its data");
        self.supervisor.restart(member, process).await?;
        Ok(true)
    }

    /// Makes the first step of a replacement. Returns `true` if it has changed something.
    async fn step(
        &mut self,
        replacement: &Replacement,
        turn: &Turn,
        progress: &mut (impl FnMut(&Progress<'_>) + Send),
    ) -> Result<bool, RecoveryError> {
        let member = &replacement.member;
        let [step, rest @ ..] = replacement.steps.as_slice() else { return Ok(false) };
        if !has_begun(member, step, turn) {
            self.permit.take()?;
        }
        self.tracker.begin(member, step, rest, progress);
        match step {
            Step::CatchUp => {
                report_catching_up(member, &turn.diagnosis, progress);
                return Ok(false);
            }
            Step::Verify => return Ok(false),
            Step::Snapshot { from } => self.take_snapshot(member, from, turn).await?,
            Step::MoveLeader { to } => {
                self.change_membership(member, step, MembershipChange::MoveLeader { to }, turn)
                    .await?;
            }
            Step::Remove { .. } => {
                self.change_membership(member, step, MembershipChange::Remove, turn).await?;
            }
            Step::AddLearner => {
                self.change_membership(member, step, MembershipChange::AddLearner, turn).await?;
            }
            Step::Promote => {
                self.change_membership(member, step, MembershipChange::Promote, turn).await?;
            }
            Step::StartFresh => self.start_fresh(member, turn).await?,
        }
        info!(%member, step = step.name(), "step made");
        Ok(true)
    }

    async fn change_membership(
        &mut self,
        member: &MemberName,
        step: &Step,
        change: MembershipChange<'_>,
        turn: &Turn,
    ) -> Result<(), RecoveryError> {
        let diagnosis = &turn.diagnosis;
        let failed =
            |source| RecoveryError::Api { member: member.clone(), step: step.name(), source };
        let outdated = || {
            let message = "the request was not sent to any member, because the cluster has changed since \
                 the plan was made; the repair that tried this step makes a new plan by itself";
            failed(ApiError::new(step.name(), member.clone(), ApiErrorKind::Replan, message))
        };
        let via = healthy_others(diagnosis, member).next().map(|m| m.name.clone());
        let (Some(cluster), Some(via)) = (diagnosis.cluster_id, via) else {
            return Err(outdated());
        };
        let id_of = |name| diagnosis.member(name).and_then(|member| member.id).ok_or_else(outdated);
        let now = self.clock.now();
        match change {
            MembershipChange::MoveLeader { to } => {
                self.session.claim(now, |_| ()).await?;
                self.api.move_leader(member, cluster, id_of(to)?).await.map_err(failed)
            }
            MembershipChange::Remove => {
                self.supervisor.check_replaceable(member).await?;
                let proof = self.prove(member, step, turn)?;
                let process = diagnosis.member(member).and_then(|m| m.process.as_ref());
                let note = |history: &mut History| {
                    if let Some(process) = process {
                        history.note_replacement(member, process, now);
                    }
                };
                self.session.claim(now, note).await?;
                if diagnosis.stores.minority_is_known() {
                    // The others were compared only up to the revision of this member.
                    self.memory.hashes = Hashes::default();
                }
                self.api.remove(&proof).await.map_err(failed)
            }
            MembershipChange::AddLearner => {
                self.session.claim(now, |_| ()).await?;
                let declared = self.api.topology().member(member).ok_or_else(outdated)?;
                self.api.add_learner(&via, cluster, declared).await.map(drop).map_err(failed)
            }
            MembershipChange::Promote => {
                self.session.claim(now, |_| ()).await?;
                self.supervisor.finish_join(member).await?;
                // A follower forwards this call without the common name of our certificate.
                let mut others = healthy_others(diagnosis, member).map(|other| &other.name);
                let leader = others.find(|name| diagnosis.leader.as_ref() == Some(name));
                let via = leader.unwrap_or(&via);
                self.api.promote(via, cluster, id_of(member)?).await.map_err(failed)
            }
        }
    }

    async fn start_fresh(&mut self, member: &MemberName, turn: &Turn) -> Result<(), RecoveryError> {
        let proof = self.prove(member, &Step::StartFresh, turn)?;
        let cluster = initial_cluster(turn)
            .map_err(|why| ControlError::stale(ControlAction::StartFresh, member.clone(), why))?;
        let now = self.clock.now();
        let process = turn.diagnosis.member(member).and_then(|m| m.process.as_ref());
        let note = |history: &mut History| {
            if let Some(process) = process {
                history.note_replacement(member, process, now);
                history.contained.remove(&process.data_id);
            }
            if proof.is_contained() {
                history.contained.extend(proof.data_id().map(str::to_owned));
            }
            history.note_restart(member, now);
        };
        self.session.claim(now, note).await?;
        Ok(self.supervisor.start_fresh(member, &proof, &cluster).await?)
    }

    fn prove(
        &self,
        member: &MemberName,
        step: &Step,
        turn: &Turn,
    ) -> Result<Replaceable, RecoveryError> {
        let proof = turn.diagnosis.prove_replaceable(member, self.shelf.latest(), self.clock.now());
        let step = step.name();
        proof.map_err(|refusal| RecoveryError::Unproved { member: member.clone(), step, refusal })
    }

    /// Takes a snapshot if the last one is too old, and compares the member's data with it.
    async fn take_snapshot(
        &mut self,
        member: &MemberName,
        from: &MemberName,
        turn: &Turn,
    ) -> Result<(), RecoveryError> {
        let Some(cluster) = turn.diagnosis.cluster_id else { return Ok(()) };
        let diagnosed = turn.diagnosis.member(member);
        let end = diagnosed.and_then(|m| m.history.silent_since);
        let file = self.snapshot(member, from, cluster, end).await?;
        let process = diagnosed.and_then(|m| m.process.as_ref());
        if let Some(ProcessObservation { data_id, .. }) = process {
            let contents = self.supervisor.compare(member, data_id, &file).await?;
            info!(%member, contents = %serde_json::json!(contents), "the member's data was \
                compared with a snapshot of the cluster; the result \"contained\" means that the \
                snapshot has all of that data");
            self.shelf.note(data_id, contents, self.clock.now());
        }
        Ok(())
    }

    pub(super) async fn snapshot(
        &mut self,
        member: &MemberName,
        from: &MemberName,
        cluster: ClusterId,
        end: Option<Timestamp>,
    ) -> Result<PathBuf, RecoveryError> {
        let taken_at = self.clock.now();
        if let Some(file) = self.shelf.fresh_file(cluster, end, taken_at) {
            return Ok(file);
        }
        let file = self.shelf.place(cluster, taken_at).await?;
        let revision = self.api.snapshot(from, cluster, &file).await.map_err(|source| {
            RecoveryError::Api { member: member.clone(), step: "snapshot", source }
        })?;
        info!(%from, revision, "snapshot verified");
        let record = SnapshotRecord::new(cluster, taken_at, self.clock.now());
        self.shelf.add(record, file.clone()).await;
        Ok(file)
    }
}

/// Returns `true` if the replacement of a member is past the point at which it needs a permit.
fn has_begun(member: &MemberName, step: &Step, turn: &Turn) -> bool {
    matches!(step, Step::MoveLeader { .. } | Step::CatchUp | Step::Promote | Step::Verify)
        || turn.diagnosis.member(member).is_some_and(|member| member.history.condemned.is_some())
}

/// Returns the names and peer URLs of all members, which a joining member needs.
fn initial_cluster(turn: &Turn) -> Result<Vec<(MemberName, String)>, &'static str> {
    let membership = turn.diagnosis.membership.as_ref().filter(|m| m.proved);
    let membership = membership.ok_or(
        "no quorum has confirmed the member list that the new member would join, so the member \
         cannot be started yet",
    )?;
    let mut cluster = Vec::with_capacity(membership.members.len());
    for listed in &membership.members {
        let diagnosed = turn.diagnosis.members.iter().find(|m| m.id == Some(listed.id));
        let name = diagnosed
            .ok_or(
                "the member list has changed since the members were checked, so the \
                member cannot be started yet",
            )?
            .name
            .clone();
        cluster.extend(listed.peer_urls.iter().map(|url| (name.clone(), url.clone())));
    }
    Ok(cluster)
}
