//! The undo of a move: its steps, and the turns between the two ways.

use std::time::Duration;

use futures_util::future::try_join_all;
use hcp_etcd::recovery::Depth;
use hcp_etcd::{Clock as _, SystemClock};
use kube::ResourceExt as _;
use serde::{Deserialize, Serialize};

use super::keys::Keeper;
use super::obstacle::{has_upgraded, is_rotating};
use super::sides::{is_cluster, releases, remove_namespace};
use super::steps::lost_early;
use super::writes::{Choice, GIVE_UP, start_of};
use super::{LAST, Move, MoveCluster, Step, refuse_dead_operator};
use crate::causes::causes;
use crate::runbooks::fitness::Needs;
use crate::runbooks::journal::Record;
use crate::runbooks::objects::{self, RUN};
use crate::runbooks::pausing::unpause;
use crate::runbooks::refill::{ETCD, OURS, URL_LIFE};
use crate::runbooks::space::refuse_small_volumes;
use crate::runbooks::workload::{API_SERVER, Workload};
use crate::runbooks::{BY_HAND, RunbookError, refused, trial};

/// The time after which the pools of the source show the state of their nodes again. A health check acts on this state, not on heartbeats.
const NODES_REPORT: Duration = Duration::from_secs(2 * 60);

const STEPS_BACK: [(Step, &str); 10] = [
    (Step::StopDestination, "stop the control plane on the destination, except for etcd"),
    (Step::BackUpDestination, "back up the destination's etcd"),
    (Step::StopEtcd, "stop etcd on the source"),
    (Step::AddData, "give the backup to etcd on the source"),
    (Step::StartEtcd, "start etcd on the source"),
    (Step::RemoveRestore, "start etcd again, without the backup"),
    (Step::StartSource, "start the control plane on the source"),
    (Step::Unpause, "unpause the cluster"),
    (Step::StartChecks, "let the source repair machines again"),
    (Step::RemoveDestination, "remove the cluster from the destination"),
];

/// The steps that an undo needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) enum Way {
    /// The destination has no `HostedCluster`, so the source starts at once.
    #[default]
    Early,
    /// The destination stops, and the source starts with the data that it has.
    Own,
    /// The destination stops, and the source starts with the data of the destination.
    Refill,
}

impl Step {
    /// Returns `true` if this step of an undo must wait for the destination. The others must work while the destination is down.
    pub(super) const fn needs_destination(self) -> bool {
        matches!(self, Self::StopDestination | Self::BackUpDestination | Self::RemoveDestination)
    }
}

impl Record<Move> {
    /// Returns the steps that lead back from where the move has stopped.
    pub(super) fn steps_back(&self) -> Vec<(Step, &'static str)> {
        let [stop, .., start, unpause, checks, remove] = STEPS_BACK;
        match self.work.way {
            Way::Early => vec![start, unpause, remove],
            Way::Own => vec![stop, start, unpause, checks, remove],
            Way::Refill => STEPS_BACK.into(),
        }
    }

    /// Returns `true` if the undo has finished this step.
    pub(super) fn has_undone(&self, step: Step) -> bool {
        self.undo && self.steps_back().iter().take(self.done).any(|(done, _)| *done == step)
    }

    /// Changes the steps of the undo, so that the source gets the chosen data.
    pub(super) fn follow(&mut self, choice: Choice) {
        let has_backed_up = self.has_undone(Step::BackUpDestination);
        match (choice, self.work.way) {
            // Both ways begin with the stop of the destination.
            (Choice::Own, Way::Refill) => (self.work.way, self.done) = (Way::Own, self.done.min(1)),
            (Choice::New, Way::Refill) if has_backed_up => self.done = 0,
            (Choice::Own, _) | (_, Way::Refill) => {}
            _ => (self.work.way, self.done) = (Way::Refill, 0),
        }
    }
}

impl MoveCluster {
    /// Leaves the way back, if the caller wants that and the destination has all that it needs.
    pub(super) async fn turn_forward(&self, record: &mut Record<Move>) -> Result<(), RunbookError> {
        let Move { has_machines, way, turned_at, .. } = record.work;
        if !has_machines && way != Way::Early || record.has_undone(Step::StartSource) {
            return Err(refused("this move is being undone; finish that with `undo`"));
        } else if !self.abandons_undo {
            return Err(refused(
                "this move is being undone; finish that with `undo`; if you cannot, run it with `abandoning_undo`",
            ));
        }
        self.refuse_late_writes(record, Step::StartCluster).await?;
        (record.work.generation_back, record.work.is_given_up) = (None, false);
        (record.undo, record.done) = (false, turned_at.min(Step::StartCluster as usize));
        Ok(())
    }

    /// Begins or continues the way back. Refuses before anything is stopped if the way back cannot end.
    pub(super) async fn turn_back(&self, record: &mut Record<Move>) -> Result<(), RunbookError> {
        // Until its stop, the destination gets writes that nobody has given up.
        let was_given_up = record.work.is_given_up && record.done > 0;
        record.work.is_given_up = was_given_up || self.gives_up_destination;
        // The way back must not depend on a destination that does not answer. Its last step looks again.
        let has_answered = match self.refuse_takeover(record).await {
            Err(taken @ RunbookError::Refused(_)) => return Err(taken),
            answer => answer.is_ok(),
        };
        let is_continued = record.undo;
        if !is_continued {
            self.begin_undo(record).await?;
        }
        if has_answered && self.is_frozen(record).await? {
            // The checks below need the certificates of etcd. An early undo must work even if the destination fails now.
            drop(self.complete_plane(record).await);
        }
        if is_continued {
            return self.turn_again(record, was_given_up).await;
        }
        record.follow(self.choose(record).await?);
        self.refuse_source_without_operator(record).await?;
        let source = self.refill(&self.source);
        let is_left_down = self.is_left_down(record).await?;
        if record.work.way == Way::Refill {
            let ready = source.etcd().ready().await?;
            if ready < record.replicas_of(ETCD) && !is_left_down {
                return Err(refused(format!(
                    "only {ready} pods of etcd in {} on the source are ready, and all must get the data back; repair the others first, or continue the move",
                    self.namespace
                )));
            }
            self.try_way_back(record).await?;
        } else if let Some(moved) = &record.work.moved {
            if !is_left_down
                && let Some(problem) =
                    Needs::data(moved.revision, "continue the move").unmet(&source).await?
            {
                return Err(refused(format!(
                    "repair etcd on the source first, or continue the move: {problem}"
                )));
            }
        } else if let Some(trial) = &record.work.trial
            && record.work.has_reached_stop()
            && let Err(lost @ RunbookError::Refused(_)) =
                Needs::data(trial.revision, &lost_early(trial)).unmet(&source).await
        {
            return Err(lost);
        }
        Ok(())
    }

    /// Switches the record to the steps of an undo. Refuses if somebody has deleted vital objects on the source.
    async fn begin_undo(&self, record: &mut Record<Move>) -> Result<(), RunbookError> {
        let done = record.done;
        if done >= LAST {
            return Err(refused(
                "the last step has begun, and may have removed parts of the source; run the move to its end, then move the cluster back",
            ));
        }
        record.work.turned_at = done;
        if done > Step::StopSource as usize || self.has_stopped_source(record).await? {
            self.refuse_deleted_on_source(record).await?;
        }
        if record.work.has_machines || self.has_copy(record).await.unwrap_or(false) {
            record.work.way = Way::Own;
        }
        (record.undo, record.done) = (true, 0);
        Ok(())
    }

    /// Chooses the data again, when an undo is continued.
    async fn turn_again(
        &self,
        record: &mut Record<Move>,
        was_given_up: bool,
    ) -> Result<(), RunbookError> {
        let choice = self.choose(record).await?;
        record.follow(choice);
        self.refuse_source_without_operator(record).await?;
        if record.work.way != Way::Refill || record.has_undone(Step::RemoveRestore) {
            return Ok(());
        }
        if let (Choice::Saved, Some(backup)) = (choice, &record.work.returned) {
            let unreadable = self.store.verify(backup).await.err();
            let is_too_late = !was_given_up && record.has_undone(Step::StopEtcd);
            if self.gives_up_destination && (is_too_late || unreadable.is_some()) {
                return Err(refused(format!(
                    "the source already gets the data of the destination; undo without `giving_up_destination`, or run with `abandoning_undo`; if neither can end, {BY_HAND}"
                )));
            } else if let Some(error) = unreadable {
                // The undo begins again only if a new backup can replace this one. This one may have the last copy of the writes.
                let is_replaceable = self.store.list(&self.target.to_string()).await.is_ok()
                    && self.refill(&self.destination).revision().await >= Some(backup.revision);
                if !is_replaceable && record.has_undone(Step::BackUpDestination) {
                    return Err(refused(format!(
                        "the undo needs {backup}, and cannot take a new backup of the destination: {error}; repair the store or etcd on the destination, and undo again; only if both are lost, {GIVE_UP}"
                    )));
                }
                (record.work.is_given_up, record.done) = (false, 0);
            }
        }
        if record.done == 0 && self.has_copy(record).await? {
            self.try_way_back(record).await?;
        }
        Ok(())
    }

    /// Refuses to stop the destination if the source needs its operator, for example for its routes, and this operator does not work.
    async fn refuse_source_without_operator(
        &self,
        record: &Record<Move>,
    ) -> Result<(), RunbookError> {
        let Move { way, turned_at, .. } = record.work;
        if record.done > 0 || way == Way::Early || !self.has_copy(record).await.unwrap_or(false) {
            return Ok(());
        }
        let has_names = match self.names(&self.source).await {
            // Step 11 has deleted the routes, and nobody can create them now.
            Err(error) if turned_at > Step::RemoveNames as usize => return Err(error.on("source")),
            names => names.is_ok_and(|it| !it.is_empty()),
        };
        if way == Way::Refill || !has_names {
            refuse_dead_operator(&self.source, "source").await?;
            self.refuse_blocked().await?;
        }
        Ok(())
    }

    /// Refuses if the undo would now lose machines, or the newest writes. Its first step can still change the later ones.
    pub(super) async fn check_way(
        &self,
        record: &mut Record<Move>,
        step: Step,
    ) -> Result<(), RunbookError> {
        if self.is_frozen(record).await? {
            self.refuse_deleted_on_source(record).await?;
        }
        let before = (record.work.way, record.done);
        record.follow(self.choose(record).await?);
        if step == Step::StopDestination || before == (record.work.way, record.done) {
            return Ok(());
        }
        Err(refused(format!(
            "the data of {} have changed during the undo; if an API server runs without a pod, end it; then undo again",
            self.target
        )))
    }

    /// Returns `true` if the source is stopped and the undo has not started it. Later, its operators may delete objects for good reasons.
    async fn is_frozen(&self, record: &Record<Move>) -> Result<bool, RunbookError> {
        Ok(!record.has_undone(Step::StartSource) && self.has_stopped_source(record).await?)
    }

    /// Returns `true` if the move had stopped the API on the source before the undo, and it has not started since.
    async fn has_stopped_source(&self, record: &Record<Move>) -> Result<bool, RunbookError> {
        Ok(record.work.has_reached_stop() && !self.has_api_server(&self.source).await?)
    }

    /// Works on a step that brings the cluster back.
    pub(super) async fn advance_back(
        &self,
        record: &mut Record<Move>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        let Self { source, destination, namespace, target, .. } = self;
        match step {
            Step::StopDestination => {
                // Without its configuration, the operator of the source would not start the cluster.
                self.complete_configuration(record, &self.roots(source).await?).await?;
                self.complete_plane(record).await?;
                self.refuse_lost_signers(&record.work, Keeper::Source).await?;
                if let Some(missing) = self.stop_destination(record).await? {
                    return Ok(Some(missing));
                }
                // The destination may have got its first write just now.
                record.follow(self.choose(record).await?);
                if record.work.way == Way::Own {
                    record.work.generation_back =
                        Some(self.generation(destination).await?.unwrap_or(0));
                }
            }
            // The source may have lost its own data to the earlier backup of the destination, so it gets that one.
            Step::BackUpDestination if record.work.is_given_up => {}
            Step::BackUpDestination => return self.back_up_destination(record).await,
            Step::StopEtcd => {
                let old = self.refill(source);
                old.forbid_repairs(Some(&format!("{OURS} moves the cluster back"))).await?;
                return old.etcd().stop().await;
            }
            Step::RemoveDestination => {
                // This step may come days later, if the destination was down.
                if record.work.way != Way::Early
                    && let Some(missing) = self.serves_nodes(record).await?
                {
                    return Ok(Some(missing));
                }
                self.complete_configuration(record, &self.roots(source).await?).await?;
                let created = self.created_namespace(record).await?;
                if created.is_some() {
                    let mut new = objects::machines(destination, namespace).await?;
                    let old = objects::machines(source, namespace).await?;
                    // The source may have deleted originals by now, and a tool may have removed the mark of a copy.
                    new.retain(|it| {
                        !objects::is_of(&it.1, &record.run) && objects::namesake(&old, it).is_none()
                    });
                    self.refuse_machines(&new, "destination")?;
                    self.refuse_lost_signers(&record.work, Keeper::Source).await?;
                    self.refill(source).etcd().refuse_deleted_claims().await?;
                    self.remove_from(destination, &self.copied_roots(record).await?).await?;
                }
                self.remove_configuration(record).await?;
                if let Some(created) = created {
                    remove_namespace(destination, &created).await?;
                }
            }
            Step::StartChecks => return self.start_checks(record).await,
            Step::StartSource if !record.work.has_reached_stop() => {}
            Step::StartSource => {
                if record.work.way != Way::Early {
                    // Until DNS leads back, healthy nodes look dead to the source.
                    let checks =
                        objects::health_checks(objects::machines(source, namespace).await?, None);
                    objects::pause_machines(&checks, Some(&record.run)).await?;
                }
                let all = Workload::all(source, namespace).await?;
                let started = all.iter().map(|(it, now)| {
                    let replicas = *record.replicas.get(&it.name).unwrap_or(now);
                    // Others may have been broken before the move.
                    let ready =
                        replicas.min((it.name == API_SERVER && record.work.needs_api()).into());
                    it.start(replicas, ready)
                });
                if let Some(missing) = try_join_all(started).await?.into_iter().flatten().next() {
                    return Ok(Some(missing));
                }
                // The record lacks the workloads that were created after step 1.
                Workload::resume_all(source, namespace).await?;
            }
            _ => {
                // An earlier way back may have been abandoned.
                self.refill(source).forbid_repairs(record.work.hands_off.as_deref()).await?;
                record.work.unpaused = Some(SystemClock.now());
                let missing = unpause(source, target, record).await?;
                let (needs, source) = (record.needs(Step::RemoveDestination), self.refill(source));
                return if missing.is_some() { Ok(missing) } else { needs.unmet(&source).await };
            }
        }
        Ok(None)
    }

    /// Backs up the stopped destination. Refuses if the backup would replace data of the source that it lacks.
    async fn back_up_destination(
        &self,
        record: &mut Record<Move>,
    ) -> Result<Option<String>, RunbookError> {
        let Self { destination, namespace, .. } = self;
        if let Some(missing) = Workload::stop_all(destination, namespace).await? {
            return Ok(Some(missing));
        }
        self.refuse_other_settings(record).await?;
        let generation = self.generation(destination).await?;
        let backup = match self.back_up(destination).await {
            Err(error) if !error.is_final() => {
                return Ok(Some(format!("{}; if etcd there is lost, {GIVE_UP}", causes(&error))));
            }
            backup => backup?,
        };
        if Some(backup.revision) < record.work.saved_revision() {
            return Err(refused(format!(
                "etcd on the destination lacks data that the source has; to go back to the data of the source, {GIVE_UP}"
            )));
        }
        self.note_generation(&mut record.work).await?;
        record.work.refills.push(start_of(&backup));
        record.work.returned = Some(backup);
        record.work.generation_back = Some(generation.unwrap_or(0));
        Ok(None)
    }

    /// Stops the control plane on the destination, so that nobody starts it again. Returns the pods that are still there.
    pub(super) async fn stop_destination(
        &self,
        record: &Record<Move>,
    ) -> Result<Option<String>, RunbookError> {
        let Self { destination, namespace, .. } = self;
        let roots = self.copied_roots(record).await?;
        if roots.iter().any(is_cluster)
            && let Some(found) = self.namespace_on(destination).await?
        {
            // A later refusal would leave the destination without its `HostedCluster`.
            Workload::refuse_volatile_sets(destination, namespace).await?;
            // If somebody has deleted the namespace, the operator has created it again for our copy.
            self.mark_namespace(destination, RUN).await?;
            if found.metadata.deletion_timestamp.is_none() {
                self.save_stopped(&roots).await?;
            }
        }
        // Without the cluster and its pools, no operator starts the control plane again.
        let mut kept = self.used_on(destination, &[]).await?;
        kept.extend(
            self.configuration(destination, &roots).await?.iter().map(|(_, it)| it.name_any()),
        );
        self.forget_roots(destination, &roots, &kept).await?;
        if self.created_namespace(record).await?.is_none() {
            // The data of the destination are gone. A control plane of this name there is not ours.
            return Ok(None);
        }
        if let Some(missing) = Workload::stop_all(destination, namespace).await? {
            return Ok(Some(missing));
        }
        // The source must not wait for a broken Route API. Each later step tries again, and the last two wait for the nodes.
        drop(self.remove_names(destination).await);
        Ok(None)
    }

    /// Backs up a destination that serves. The way back must not stop it and then find that the store fails, or that the data do not fit.
    async fn try_way_back(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        if record.work.is_given_up {
            return Ok(());
        } else if self.has_only_volumes().await? {
            return Err(refused(format!(
                "etcd on the destination is gone, but its volumes have the newest writes; unpause the cluster there, so that etcd starts again; or {GIVE_UP}"
            )));
        }
        self.refuse_other_settings(record).await?;
        self.refill(&self.source).etcd().refuse_deleted_claims().await?;
        let Some(mut backup) = record.work.moved.clone() else { return Ok(()) };
        if matches!(self.is_available(&self.destination, record).await, Ok(None)) {
            backup = self.back_up(&self.destination).await?;
            Box::pin(trial::run(&self.refill(&self.source), &backup)).await?;
        }
        self.store.presigned_url(&backup, URL_LIFE).await?;
        self.refill(&self.source).try_add(&backup).await?;
        let Ok(etcd) = self.refill(&self.source).connect().await else { return Ok(()) };
        let members = etcd.observe(Depth::Status).await.members;
        refuse_small_volumes(&self.source, &self.namespace, &members, &backup).await
    }

    /// Refuses to give the data of the destination to a source that might not read them.
    async fn refuse_other_settings(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        let Some(setting) = self.changed_setting(&record.work).await? else {
            return self.refuse_changed_keys(record).await;
        };
        let option =
            if self.stopped_roots().await?.is_empty() { "" } else { " with `abandoning_undo`" };
        Err(refused(format!(
            "{setting} has changed during the move, so the source might not read its data; continue the move{option}, and then move the cluster back"
        )))
    }

    /// Returns a setting that has changed on one of the sides, and on which the data of etcd depend.
    async fn changed_setting(&self, work: &Move) -> Result<Option<&str>, RunbookError> {
        let Self { source, destination, target, .. } = self;
        let Some(old) = self.clusters(source).get(&target.name).await? else { return Ok(None) };
        let copies = [self.roots(destination).await?, self.stopped_roots().await?].concat();
        for (_, new) in copies.into_iter().filter(is_cluster) {
            // A change that was taken back in the spec may have reached the data.
            let both = [&old, &new];
            if both.iter().any(|it| Some(releases(it)) != work.releases) || has_upgraded(&old, &new)
            {
                return Ok(Some("the release"));
            } else if both.iter().any(|it| it.data["spec"]["secretEncryption"] != work.encryption)
                || is_rotating(&new)
            {
                return Ok(Some("spec.secretEncryption"));
            }
        }
        Ok(None)
    }

    /// Releases the health checks that the way back has paused, when the source sees its nodes again.
    async fn start_checks(&self, record: &Record<Move>) -> Result<Option<String>, RunbookError> {
        let Self { source, namespace, .. } = self;
        if self.names(source).await?.is_empty() {
            return Ok(Some(
                "the operators have not created the routes and load balancers again".to_owned(),
            ));
        }
        let checks = objects::machines(source, namespace).await?;
        let checks = objects::health_checks(checks, Some(&record.run));
        let Move { nodes, machines, unpaused, .. } = &record.work;
        let has_nodes = !machines.is_empty() || nodes.values().any(|it| *it > 0);
        // At first, the source still shows the nodes from before the move.
        let is_new = |at| SystemClock.now().duration_since(at).unsigned_abs() < NODES_REPORT;
        if (has_nodes || !checks.is_empty()) && unpaused.is_some_and(is_new) {
            return Ok(Some("the nodes need two minutes to report".to_owned()));
        }
        if let Some(missing) = self.serves_nodes(record).await? {
            return Ok(Some(missing));
        }
        objects::pause_machines(&checks, None).await.map(|()| None)
    }
}
