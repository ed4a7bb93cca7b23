//! The work of each step of a move, and the checks that every step repeats.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::pause::PauseOwner;
use hcp_etcd::backup::Backup;
use k8s_openapi::api::core::v1::Namespace;
use kube::ResourceExt as _;
use kube::api::{Api, DynamicObject, Patch, PatchParams, PostParams};
use serde_json::json;

use super::keys::Keeper;
use super::obstacle::paused_before;
use super::pool_status::{carry, copy_root};
use super::sides::{is_cluster, nodes_of_pools, releases};
use super::way_back::Way;
use super::writes::start_of;
use super::{Move, MoveCluster, STEPS, Step};
use crate::runbooks::fitness::working;
use crate::runbooks::journal::{self, Record};
use crate::runbooks::objects::{self, Objects, RUN};
use crate::runbooks::pausing::{Plane, pause};
use crate::runbooks::refill::{Data, ETCD, OURS, URL_LIFE};
use crate::runbooks::space::refuse_small_template;
use crate::runbooks::workload::Workload;
use crate::runbooks::{
    BY_HAND, LONGEST, Runbook, RunbookError, TURN, has_lost, recovery_job, refused, trial,
};

/// The pause of the copies on the destination. No person sets such a time, so the pause of a person is recognised, and stays.
pub(super) const PAUSED: &str = "2100-01-01T00:00:00Z";

impl Runbook for MoveCluster {
    type Step = Step;
    type Work = Move;

    fn steps(record: &Record<Move>) -> Vec<(Step, &'static str)> {
        if record.undo { record.steps_back() } else { STEPS.into() }
    }

    fn advance<'a>(
        &'a self,
        record: &'a mut Record<Move>,
        step: Step,
    ) -> BoxFuture<'a, Result<Option<String>, RunbookError>> {
        // Each part has a large future, and an unoptimised build keeps all of one function on the stack.
        async move {
            match self.prepare(record, step).boxed().await? {
                None if step > Step::RemoveSource => self.advance_back(record, step).boxed().await,
                None => self.advance(record, step).boxed().await,
                missing => Ok(missing),
            }
        }
        .boxed()
    }

    fn turn(&self, step: Step) -> Duration {
        match step {
            // These read or write everything at once, or may defragment etcd.
            Step::TryStore
            | Step::CopyConfiguration
            | Step::BackUp
            | Step::RemoveRestore
            | Step::CopyMachines
            | Step::RemoveSource
            | Step::BackUpDestination
            | Step::RemoveDestination => LONGEST,
            _ => TURN,
        }
    }
}

impl MoveCluster {
    /// Makes sure that the results of earlier steps still hold. Returns the part that is missing.
    async fn prepare(
        &self,
        record: &mut Record<Move>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        let Self { source, namespace, target, .. } = self;
        if step == Step::Pause {
            // Much may have happened since the plan.
            self.plan_again(record).await?;
        }
        let needs_answer = step.needs_destination()
            || !record.undo && (Step::StopSource..Step::RemoveSource).contains(&step);
        // A slow operator, or a tool such as Argo CD, may start the destination again.
        let must_stay_down = step >= Step::StartSource && record.work.way != Way::Early;
        if needs_answer || must_stay_down {
            let has_answered = match self.refuse_takeover(record).boxed().await {
                Err(error) if needs_answer || error.is_final() => return Err(error),
                // The source does not wait for a dead destination.
                answer => answer.is_ok(),
            };
            if must_stay_down
                && has_answered
                && self.has_no_stranger(record).await.unwrap_or(false)
                && let Some(missing) = self.stop_destination(record).await?
            {
                return Ok(Some(missing));
            }
        }
        self.check_sides(record, step).boxed().await?;
        if record.undo {
            self.check_way(record, step).boxed().await?;
        } else {
            self.refuse_late_writes(record, step).boxed().await?;
        }
        // Somebody may have undone what an earlier step did. A source that is partly removed cannot prove its pause.
        let is_partial = step == Step::RemoveSource && self.is_being_removed(source).await?;
        let plane = if step >= Step::StopSource { Plane::Stopped } else { Plane::Working };
        if (!is_partial || self.has_api_server(source).await?)
            && step < Step::StartSource
            && !self.has_left_source(record, step).await?
            && let Some(missing) = pause(source, target, record, plane).await?
        {
            return Ok(Some(missing));
        }
        if matches!(step, Step::StopSource | Step::BackUp) && self.has_api_server(source).await? {
            // The move may have stood still for days, while the cluster served.
            let (cluster, roots, _) = self.settled().await.map_err(|error| match error {
                RunbookError::Refused(why) => refused(format!("undo the move first: {why}")),
                other => other,
            })?;
            self.refuse_new_key(record, &cluster)?;
            // Step 9 would find these only when the API is down.
            self.refuse_lost_signers(&record.work, Keeper::Copy).await?;
            self.refuse_foreign_configuration(&roots).await?;
        }
        if !record.undo && !is_partial {
            self.refuse_changed_keys(record).await?;
            if step > Step::StartCluster {
                self.refuse_lost_signers(&record.work, Keeper::Destination).await?;
            }
        } else if step >= Step::Unpause {
            self.refuse_overwritten_keys(&record.work).await?;
            // The operator would replace a lost key at once. The source does not wait for a dead destination.
            if step == Step::Unpause
                && let Err(lost @ RunbookError::Refused(_)) =
                    self.refuse_lost_signers(&record.work, Keeper::Source).await
            {
                return Err(lost);
            }
        }
        // On the way back, the source may run all the time, unless it must get the data of the destination.
        let must_stop = if record.undo {
            record.work.way == Way::Refill && step < Step::StartSource
        } else {
            step >= Step::StopSource
        };
        if must_stop && let Some(missing) = recovery_job::suspend(source, namespace).await? {
            return Ok(Some(missing));
        }
        if must_stop && let Some(missing) = Workload::stop_all(source, namespace).await? {
            return Ok(Some(missing));
        }
        if matches!(step, Step::StartPools | Step::RemoveSource) {
            // If somebody has unpaused the source since, its operator has created them again.
            self.remove_names(source).await?;
        }
        let (new, needs) = (self.refill(self.staying(record)), record.needs(step));
        if needs.data.is_some() {
            self.refuse_deleted(record, step).boxed().await?;
        }
        if step == Step::StartSource && record.work.has_reached_stop() {
            // The way back may have stopped etcd before a person chose its data.
            new.etcd().start(record.replicas_of(ETCD), 0).await?;
        }
        needs.unmet(&new).await
    }

    /// Brings the record up to date. The release and the keys must be those of the plan, because a process may die during this step.
    async fn plan_again(&self, record: &mut Record<Move>) -> Result<(), RunbookError> {
        let now = self.begin(record).await?;
        let [old, new] =
            [&record.work, &now.work].map(|it| (&it.releases, &it.encryption, &it.keys));
        if old != new {
            return Err(refused(format!(
                "the release or the encryption of {} has changed since the plan; plan again",
                self.target
            )));
        }
        *record = Record { run: record.run.clone(), ..now };
        Ok(())
    }

    /// Works on a step of the move. The way back shares those that fill etcd.
    async fn advance(
        &self,
        record: &mut Record<Move>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        let Self { source, destination, namespace, store, .. } = self;
        let new = self.refill(self.staying(record));
        match step {
            Step::TryStore => {
                let backup = self.back_up_source().await?;
                store.presigned_url(&backup, URL_LIFE).await?;
                refuse_small_template(self.refill(source).etcd().get().await?.as_ref(), &backup)?;
                record.work.trial = Some(backup);
            }
            Step::CopyConfiguration => {
                self.copy_configuration(record).await?;
                record.work.signers = self.signers(destination).await?;
                record.work.namespace =
                    self.namespace_on(destination).await?.and_then(|it| it.uid());
                // A webhook, a quota or an older CRD must refuse these now, and not when the API is down.
                for (kind, object) in self.roots(source).await? {
                    kind.at(destination).try_create(&paused_copy(&object)).await?;
                }
                for (kind, object) in objects::machines(source, namespace).await? {
                    kind.at(destination).try_create(&objects::paused_machine(&object)).await?;
                }
                new.forbid_repairs(Some(&format!("{OURS} moves the cluster here"))).await?;
                if let Some(backup) = &record.work.trial {
                    new.try_add(backup).await?;
                    trial::run(&new, backup).boxed().await?;
                }
                // A Deployment may have been restarting in step 1.
                let mut late = working(source, namespace).await?;
                late.retain(|it| !record.work.working.contains(it));
                record.work.working.extend(late);
            }
            Step::BackUp => self.take_last_backup(record).await?,
            Step::AddData => {
                record.work.is_replaced = record.undo;
                return new.add(&record.data()?).await;
            }
            Step::StartEtcd => return new.start_with_script(&record.data()?).await,
            Step::RemoveRestore => {
                let missing = new.remove(&record.data()?).await?;
                if missing.is_some() {
                    return Ok(missing);
                }
                new.accept().await?;
                new.forbid_repairs(record.work.hands_off.as_deref()).await?;
            }
            Step::CopyMachines => {
                // A certificate may have been renewed since the first copy, but no CA.
                self.refuse_lost_signers(&record.work, Keeper::Copy).await?;
                self.copy_settings(record).await?;
                record.work.signers = self.signers(destination).await?;
                let machines = objects::machines(source, namespace).await?;
                objects::copy_machines(&machines, destination, &record.run).await?;
                record.work.has_machines = true;
                record.work.machines = objects::computers(&machines).into_keys().collect();
            }
            Step::StartCluster => return self.start_cluster(record).await,
            Step::RemoveNames => self.remove_names(source).await?,
            Step::StartPools => {
                // A person may have copied a stopped Deployment from the source.
                Workload::resume_all(destination, namespace).await?;
                return self.start_pools(record).await;
            }
            Step::RemoveSource => {
                let roots = [self.roots(source).await?, self.roots(destination).await?];
                self.complete_configuration(record, &roots[1]).await?;
                release_pools(&roots, &record.owner()?).await?;
                if let Some(missing) = self.serves_nodes(record).await? {
                    return Ok(Some(missing));
                }
                self.refuse_late_machines(record).await?;
                new.etcd().refuse_deleted_claims().await?;
                self.rebuild_owners(record, &roots).await?;
                self.remove_from(source, &roots[0]).await?;
                // From now on, other runbooks can work on the cluster.
                let leases = self.leases(destination);
                let lease = leases.get(journal::NAME).await?;
                if let Some(lease) = lease.filter(|it| objects::is_of(it, &record.run)) {
                    leases.delete(&lease).await?;
                }
            }
            // `prepare` pauses and stops the source.
            _ => {}
        }
        Ok(None)
    }

    /// Refuses if the source has created machines since its stop, because somebody has started it again.
    async fn refuse_late_machines(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        let Self { source, destination, namespace, .. } = self;
        let mut late = objects::machines(source, namespace).await?;
        let known = objects::computers(&objects::machines(destination, namespace).await?);
        // The destination may have deleted copies by now.
        late.retain(|(_, it)| {
            !record.work.machines.contains(&it.name_any()) && !known.contains_key(&it.name_any())
        });
        self.refuse_machines(&late, "source")
    }

    /// Backs up the stopped source, and notes how it is now.
    async fn take_last_backup(&self, record: &mut Record<Move>) -> Result<(), RunbookError> {
        // The move may have stood still for days. Later, the status on the source says nothing about the nodes.
        let roots = self.roots(&self.source).await?;
        // A pool that is gone by now may have left its machines behind.
        record.work.nodes.retain(|_, nodes| *nodes > 0);
        for (pool, now) in nodes_of_pools(&roots) {
            // The nodes may not have come back yet from an earlier stop of the API.
            let before = record.work.nodes.entry(pool).or_default();
            *before = now.max(*before);
        }
        record.work.generation = self.generation(&self.source).await?;
        record.work.hands_off = self.refill(&self.source).hands_off().await?;
        let backup = self.back_up_source().await?;
        if let Some(trial) = record.work.trial.as_ref().filter(|it| has_lost(it, &backup)) {
            return Err(refused(format!(
                "etcd on the source has lost data during this move; {}",
                lost_early(trial)
            )));
        }
        if let Some((_, cluster)) = roots.last()
            && let Some(image) = cluster.data["status"]["version"]["history"][0]["image"].as_str()
            && record.work.releases.as_ref().is_some_and(|before| !before.starts_with(image))
            && releases(cluster).starts_with(image)
        {
            // The cluster was upgraded while the move stood still.
            record.work.releases = Some(releases(cluster));
        }
        record.work.moved = Some(backup);
        Ok(())
    }

    /// Returns `true` if somebody has deleted the cluster on the source, and the destination can take over. Only the way forward is left.
    async fn has_left_source(
        &self,
        record: &Record<Move>,
        step: Step,
    ) -> Result<bool, RunbookError> {
        if record.undo
            || step < Step::StopSource
            || step == Step::StopSource && self.has_api_server(&self.source).await?
        {
            return Ok(false);
        }
        let name = &self.target.name;
        let old = self.clusters(&self.source).get(name).await?;
        Ok(match old {
            Some(old) => old.metadata.deletion_timestamp.is_some() || self.has_lost_plane().await?,
            None => self.clusters(&self.destination).get(name).await?.is_some(),
        })
    }

    /// Copies what the destination needs to start etcd, and to know the cluster later.
    async fn copy_configuration(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        let Self { source, destination, namespace, target, .. } = self;
        self.copy_namespace(&target.namespace, record).await?;
        if !self.copy_namespace(namespace, record).await? {
            return Err(refused(format!(
                "somebody else has created {namespace} on the destination"
            )));
        }
        self.copy_settings(record).await?;
        // A single member of etcd has no account of its own, and pulls its image with the secret of this one.
        let account = json!({
            "apiVersion": "v1", "kind": "ServiceAccount", "imagePullSecrets": [{ "name": "pull-secret" }],
        });
        let accounts = Objects::new(destination, namespace, "v1", "ServiceAccount").api;
        let ours = PatchParams::apply("hcp").force();
        let applied = accounts.patch("default", &ours, &Patch::Apply(account)).await;
        applied.map_err(RunbookError::api("change ServiceAccount default"))?;
        let sets = Objects::new(source, namespace, "apps/v1", "StatefulSet");
        let etcd = sets.get(ETCD).await?;
        let mut etcd = objects::copy(&etcd.ok_or_else(|| refused("etcd on the source is gone"))?);
        etcd.data["spec"]["replicas"] = 0.into();
        sets.at(destination).create(&record.run, etcd).await.map(drop)
    }

    /// Creates a namespace on the destination if it is missing. Returns `true` if this run has created the namespace.
    async fn copy_namespace(
        &self,
        name: &str,
        record: &Record<Move>,
    ) -> Result<bool, RunbookError> {
        let failed = || RunbookError::api(format!("create namespace {name}"));
        let found = Api::<Namespace>::all(self.source.clone()).get(name).await.map_err(failed())?;
        let mut copy = Namespace::default();
        copy.metadata.name = Some(name.to_owned());
        copy.metadata.labels = found.metadata.labels;
        copy.annotations_mut().insert(RUN.to_owned(), record.run.clone());
        let namespaces = Api::<Namespace>::all(self.destination.clone());
        let created = match namespaces.create(&PostParams::default(), &copy).await {
            Err(kube::Error::Api(status)) if status.code == 409 => namespaces.get(name).await,
            created => created,
        };
        Ok(objects::is_of(&created.map_err(failed())?, &record.run))
    }

    /// Creates the cluster on the destination, with paused node pools, and waits until the API serves.
    async fn start_cluster(&self, record: &Record<Move>) -> Result<Option<String>, RunbookError> {
        let clusters = self.clusters(&self.destination);
        let name = &self.target.name;
        let found = clusters.get(name).await?.filter(|it| objects::is_of(it, &record.run));
        let stopped = self.stopped_roots().await?;
        let Some(cluster) = found else {
            // An undo that was abandoned has removed the routes. Healthy nodes look dead until DNS follows again.
            let machines = objects::machines(&self.destination, &self.namespace).await?;
            objects::pause_machines(&objects::health_checks(machines, None), Some("true")).await?;
            self.copy_roots(record, stopped).await?;
            // A process that was suspended here looks at the Lease first. Another one may have undone the move.
            return Ok(Some("the cluster is still paused on the destination".to_owned()));
        };
        // An undo may have been killed after it had removed some node pools.
        for (kind, root) in &stopped {
            if kind.get(&root.name_any()).await?.is_none() {
                kind.create(&record.run, paused_copy(root)).await?;
            }
        }
        carry(&stopped, &self.roots(&self.destination).await?).await?;
        self.drop_stopped().await?;
        Workload::resume_all(&self.destination, &self.namespace).await?;
        if cluster.data["spec"]["pausedUntil"] == PAUSED {
            let this = json!({ "uid": cluster.uid() });
            let start = json!({ "metadata": this, "spec": { "pausedUntil": null } });
            clusters.merge(name, start).await?;
        }
        self.is_available(&self.destination, record).await
    }

    /// Creates the node pools and then the cluster on the destination, paused. Those that an undo has `stopped` come back as they were.
    async fn copy_roots(
        &self,
        record: &Record<Move>,
        stopped: objects::Graph,
    ) -> Result<(), RunbookError> {
        let mut roots = self.roots(&self.source).await?;
        roots.retain(|root| objects::namesake(&stopped, root).is_none());
        // The operator takes the copy for a new installation, and so checks no upgrade.
        if let Some(before) = &record.work.releases
            && roots.iter().any(|it| is_cluster(it) && releases(&it.1) != *before)
        {
            return Err(refused(format!(
                "somebody has changed the release of {} on the source; write {before} back, and upgrade after the move",
                self.target
            )));
        }
        if let Some((_, cluster)) = roots.iter().find(|it| is_cluster(it)) {
            self.refuse_new_key(record, cluster)?;
        }
        if stopped.is_empty() {
            self.refuse_foreign_configuration(&roots).await?;
            self.complete_plane(record).await?;
        }
        roots.extend(stopped);
        roots.sort_by_key(is_cluster);
        self.complete_configuration(record, &roots).await?;
        for root @ (kind, object) in &roots {
            if is_cluster(root) {
                // The operator looks at the pools as soon as their cluster exists.
                carry(&roots, &self.roots(&self.destination).await?).await?;
            }
            kind.at(&self.destination).create(&record.run, paused_copy(object)).await?;
        }
        Ok(())
    }

    /// Releases the machines and the node pools, and waits until the destination sees as many nodes as the source did.
    async fn start_pools(&self, record: &Record<Move>) -> Result<Option<String>, RunbookError> {
        let Self { source, destination, namespace, .. } = self;
        let old = objects::machines(source, namespace).await?;
        let new = objects::machines(destination, namespace).await?;
        let roots = [self.roots(source).await?, self.roots(destination).await?];
        let mut changed = objects::changed_computers(&old, &new, &record.run);
        changed.extend(objects::deleted(&old, &new));
        if !changed.is_empty() {
            objects::pause_machines(&new, Some("true")).await?;
            return Err(refused(format!(
                "the destination has created, changed or deleted machines or their owners ({}); the machines are paused now; find out why, then undo the move; if that is refused, {BY_HAND}",
                changed.join(", ")
            )));
        }
        // A health check deletes machines whose nodes it does not see, so it must wait for them.
        let is_check = |(kind, _): &(Objects, _)| kind.resource.kind == "MachineHealthCheck";
        let (checks, machines): (Vec<_>, Vec<_>) =
            objects::without_held(new, &old, &record.run).into_iter().partition(is_check);
        objects::pause_machines(&machines, None).await?;
        release_pools(&roots, &record.owner()?).await?;
        if let Some(missing) = self.serves_nodes(record).await? {
            return Ok(Some(missing));
        }
        objects::pause_machines(&checks, None).await.map(|()| None)
    }

    /// Backs up etcd, and writes the bundle if the caller wants one.
    async fn back_up_source(&self) -> Result<Backup, RunbookError> {
        let backup = self.back_up(&self.source).await?;
        if let Some(bundle) = &self.bundle {
            let machines = objects::machines(&self.source, &self.namespace).await?;
            let copies = |all: objects::Graph, copy: fn(&DynamicObject) -> DynamicObject| {
                all.into_iter().map(move |(kind, it)| (kind, copy(&it)))
            };
            // The garbage collector would delete a Machine with an owner of the source, and so end its computer.
            let all = copies(self.settings().await?, objects::copy)
                .chain(copies(machines, objects::paused_machine))
                .chain(copies(self.roots(&self.source).await?, paused_copy));
            bundle.write(&backup, all.collect()).await?;
        }
        Ok(backup)
    }
}

impl Record<Move> {
    /// Returns the data that the other side gets.
    pub(super) fn data(&self) -> Result<Data<'_>, RunbookError> {
        let backup = if self.undo { &self.work.returned } else { &self.work.moved };
        let backup = backup.as_ref().ok_or_else(|| refused("the run has no backup"))?;
        // The volumes keep replaced data under this name, so each way has its own.
        let run = if self.undo {
            format!("{}-back-{}", self.run, backup.time.as_millisecond())
        } else {
            self.run.clone()
        };
        let (revision, members) = (start_of(backup), self.replicas_of(ETCD));
        Ok(Data { run, backup, revision, undo: false, replicas: members, ready: members })
    }
}

/// Ends our pause of the node pools on the destination.
async fn release_pools(
    [old, new]: &[objects::Graph; 2],
    owner: &PauseOwner,
) -> Result<(), RunbookError> {
    // Version 0.1.0 has copied pools without their status.
    carry(old, new).await?;
    for pool @ (kind, copy) in new.iter().filter(|it| !is_cluster(it)) {
        if copy.data["spec"]["pausedUntil"] == PAUSED {
            // Somebody may have deleted the pool on the source.
            let before = objects::namesake(old, pool).and_then(|it| paused_before(it, owner));
            kind.merge(&copy.name_any(), json!({ "spec": { "pausedUntil": before } })).await?;
        }
    }
    Ok(())
}

/// Returns the remedy if the source has lost its data while the move has only the backup of step 2.
pub(super) fn lost_early(trial: &Backup) -> String {
    format!(
        "delete the Lease hcp-runbook on the source, restore {trial} there, and only then release the cluster as in \"Giving a run up by hand\" in the documentation of hcp::runbooks"
    )
}

/// Returns the copy of a `HostedCluster` or a node pool, on which no operator acts yet.
fn paused_copy(object: &DynamicObject) -> DynamicObject {
    let mut copy = copy_root(object);
    copy.data["spec"]["pausedUntil"] = PAUSED.into();
    copy
}
