//! The work of each step of a move.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, try_join_all};
use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;
use hcp_etcd::kube::HostedEtcd;
use hcp_etcd::recovery::Depth;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams, PostParams, Preconditions};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::obstacle::{paused_before, was_paused};
use super::{HYPERSHIFT, Move, MoveCluster, STEPS, Step, identity, steps_back};
use crate::causes::causes;
use crate::runbooks::journal::{self, Record};
use crate::runbooks::objects::{self, Objects, RUN};
use crate::runbooks::refill::{Data, ETCD, OURS, Refill, URL_LIFE};
use crate::runbooks::space::{refuse_small_template, refuse_small_volumes};
use crate::runbooks::workload::{Workload, ready_of, replicas_of};
use crate::runbooks::{
    LONGEST, PATIENCE, POLL, Runbook, RunbookError, TURN, has_lost, pause, refused, unpause,
};

/// The Deployment through which all writes come.
pub(super) const API_SERVER: &str = "kube-apiserver";
/// The Deployments without which a cluster does not work. The operator reports `Available` before it creates them.
const ESSENTIAL: [&str; 6] = [
    "kube-controller-manager",
    "kube-scheduler",
    "openshift-apiserver",
    "openshift-oauth-apiserver",
    "cluster-api",
    "capi-provider",
];
/// `ConfigMaps` that every cluster writes into its namespaces itself.
const LOCAL: [&str; 2] = ["kube-root-ca.crt", "openshift-service-ca.crt"];
/// The annotations of Secrets that only their own management cluster trusts: tokens of service accounts, and certificates of its service CA.
const ISSUED: [&str; 3] = [
    "kubernetes.io/service-account.name",
    "service.alpha.openshift.io/originating-service-name",
    "service.beta.openshift.io/originating-service-name",
];
/// The pause of the copies on the destination. No person sets such a time, so the pause of a person is recognised, and stays.
const PAUSED: &str = "2100-01-01T00:00:00Z";
/// The finalizers of the operators, which do nothing more when their cluster is removed.
const STOPPED: [&str; 2] = [
    "hypershift.openshift.io/control-plane-operator-finalizer",
    "hypershift.openshift.io/component-finalizer",
];
/// The time after which a new control plane has marked the nodes that do not reach it, and their pools show this.
const NODES_REPORT: Duration = Duration::from_secs(2 * 60);
/// The remedy if the destination has lost its data.
const LOST: &str = "undo the move; in its last step, delete the Lease hcp-runbook on the destination and restore the newest backup there instead";
/// The way back without the data of the destination.
const GIVE_UP: &str =
    "undo with `giving_up_destination`, which loses all writes on the destination";
/// The remedy if the source has lost its data on the way back.
const LOST_BACK: &str = "delete the Lease hcp-runbook on the source, scale kube-apiserver up there, restore the newest backup, and release the cluster as in \"Giving a run up by hand\" in the documentation of hcp::runbooks";

impl Runbook for MoveCluster {
    type Step = Step;
    type Work = Move;

    fn steps(record: &Record<Move>) -> Vec<(Step, &'static str)> {
        if record.undo { steps_back(record) } else { STEPS.into() }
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
        let Self { source, destination, namespace, target, .. } = self;
        if step == Step::Pause {
            // Much may have happened since the plan.
            *record = Record { run: record.run.clone(), ..self.begin().await? };
        }
        if !record.undo && (Step::StopSource..Step::RemoveSource).contains(&step)
            || matches!(step, Step::StopDestination | Step::RemoveDestination)
        {
            self.refuse_takeover(record).boxed().await?;
        }
        // A slow operator, or a tool such as Argo CD, may start the destination again. The source does not wait for a dead destination.
        if step >= Step::StartSource
            && record.work.has_begun
            && self.has_no_stranger(record).await.unwrap_or(false)
            && let Some(missing) = self.stop_destination(record).await?
        {
            return Ok(Some(missing));
        }
        self.check_sides(record, step).await?;
        // Somebody may have undone what an earlier step did.
        if step != Step::RemoveSource
            && step < Step::StartSource
            && !self.has_left_source(record, step).await?
            && let Some(missing) = pause(source, target, record, step >= Step::StopSource).await?
        {
            return Ok(Some(missing));
        }
        if matches!(step, Step::StopSource | Step::BackUp)
            && Workload::new(source, namespace, "Deployment", API_SERVER)
                .get()
                .await?
                .is_some_and(|it| replicas_of(&it) > 0)
        {
            // The move may have stood still for days, while the cluster served.
            self.settled().await.map_err(|error| match error {
                RunbookError::Refused(why) => refused(format!("undo the move first: {why}")),
                other => other,
            })?;
        }
        // On the way back, the source may run all the time, unless it must get the data of the destination.
        let must_stop = if record.undo {
            record.work.has_served && step < Step::StartSource
        } else {
            step >= Step::StopSource
        };
        if must_stop && let Some(missing) = Workload::stop_all(source, namespace).await? {
            return Ok(Some(missing));
        }
        // The side that gets the data of the other one.
        let new = self.refill(if record.undo { source } else { destination });
        if step == Step::StartSource {
            // The way back may have stopped etcd before a person chose its data.
            new.etcd().start(record.replicas_of(ETCD), 0).await?;
        }
        if let Some(revision) = record.least_revision(step)
            && let Some(missing) =
                new.still_has(revision, if record.undo { LOST_BACK } else { LOST }).await?
        {
            return Ok(Some(missing));
        }
        Ok(None)
    }

    /// Works on a step of the move. The way back shares those that fill etcd.
    async fn advance(
        &self,
        record: &mut Record<Move>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        let Self { source, destination, namespace, store, .. } = self;
        let new = self.refill(if record.undo { source } else { destination });
        match step {
            Step::TryStore => {
                let backup = self.back_up_source().await?;
                store.presigned_url(&backup, URL_LIFE).await?;
                refuse_small_template(self.refill(source).etcd().get().await?.as_ref(), &backup)?;
                record.work.trial = Some(backup);
            }
            Step::CopyConfiguration => {
                self.copy_configuration(record).await?;
                new.forbid_repairs(Some(&format!("{OURS} moves the cluster here"))).await?;
            }
            Step::BackUp => self.take_last_backup(record).await?,
            Step::AddData => {
                record.work.replaced = record.undo.then(|| SystemClock.now());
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
                // A certificate may have been renewed since the first copy.
                self.copy_settings(record).await?;
                let machines = objects::machines(source, namespace).await?;
                objects::copy_machines(&machines, destination, &record.run).await?;
            }
            Step::StartCluster => return self.start_cluster(record).await,
            Step::RemoveNames => self.remove_names(source).await?,
            Step::StartPools => return self.start_pools(record).await,
            Step::RemoveSource => {
                if let Some(missing) = self.is_available(&self.destination, Duration::ZERO).await? {
                    return Ok(Some(missing));
                }
                self.remove_from(source, &self.roots(source).await?).await?;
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

    /// Backs up the stopped source, and notes how it is now.
    async fn take_last_backup(&self, record: &mut Record<Move>) -> Result<(), RunbookError> {
        // A pool that has gone before the stop does not close the way back.
        let roots = self.roots(&self.source).await?;
        record.work.nodes.retain(|name, _| {
            roots
                .iter()
                .any(|(kind, it)| kind.resource.kind == "NodePool" && it.name_any() == *name)
        });
        record.work.generation = self.generation(&self.source).await?;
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
        (record.work.moved, record.work.backup) = (Some(backup.clone()), Some(backup));
        Ok(())
    }

    /// Returns `true` if somebody has deleted the cluster on the source, and the destination can take over. Only the way forward is left.
    async fn has_left_source(
        &self,
        record: &Record<Move>,
        step: Step,
    ) -> Result<bool, RunbookError> {
        if record.undo || step <= Step::StopSource {
            return Ok(false);
        }
        let name = &self.target.name;
        let old = self.clusters(&self.source).get(name).await?;
        Ok(match old {
            Some(old) => old.metadata.deletion_timestamp.is_some(),
            None => self.clusters(&self.destination).get(name).await?.is_some(),
        })
    }

    /// Returns `true` if the destination has a copy of the cluster, and marks it as ours. `kubectl replace` removes the mark, and Argo CD
    /// may create the copy by itself.
    pub(super) async fn has_copy(&self, record: &Record<Move>) -> Result<bool, RunbookError> {
        let clusters = self.clusters(&self.destination);
        let Some(copy) = clusters.get(&self.target.name).await? else { return Ok(false) };
        if objects::is_of(&copy, &record.run) {
            return Ok(true);
        }
        let lease = self.leases(&self.destination).get(journal::NAME).await?;
        let is_marked = lease.is_some_and(|it| objects::is_of(&it, &record.run))
            || self.created_namespace(record).await?.is_some();
        if !is_marked || infra_id(&copy).is_none_or(|id| Some(id) != record.work.infra_id) {
            return Ok(false);
        }
        let ours = json!({ "metadata": { "uid": copy.uid(), "annotations": { RUN: record.run } } });
        clusters.merge(&self.target.name, ours).await.map(|()| true)
    }

    /// Refuses if a person has released or rebuilt the cluster on the destination, for example while the source was down.
    pub(super) async fn refuse_takeover(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        let found = self.clusters(&self.destination).get(&self.target.name).await?;
        let is_ours = |it: &DynamicObject| {
            record.work.trial.is_some() && infra_id(it) == record.work.infra_id
        };
        let Some(cluster) = found.filter(is_ours) else {
            return Ok(());
        };
        let lease = self.leases(&self.destination).get(journal::NAME).await?;
        let is_held = lease.is_some_and(|it| objects::is_of(&it, &record.run));
        let is_copy = objects::is_of(&cluster, &record.run);
        let created = self.created_namespace(record).await?;
        let has_data = created.is_some_and(|it| it.metadata.deletion_timestamp.is_none());
        // Otherwise, the way back does not expect any writes on the destination.
        let is_expected = record.work.backup.is_some() && (!record.undo || record.work.has_begun);
        if is_held && (is_expected || !self.destination_has_started(record).await?)
            || is_copy && !has_data
            || record.work.is_given_up && (is_copy || is_held || has_data)
        {
            return Ok(());
        }
        Err(refused(format!(
            "somebody has taken {} over on the destination, so this move must touch neither side; see \"Giving a run up by hand\" in the documentation of hcp::runbooks",
            self.target
        )))
    }

    /// Returns `true` if the destination has no cluster of this name, or our copy.
    async fn has_no_stranger(&self, record: &Record<Move>) -> Result<bool, RunbookError> {
        let found = self.clusters(&self.destination).get(&self.target.name).await?;
        Ok(found.is_none() || self.has_copy(record).await?)
    }

    /// Refuses if a side is not the one of the plan, or if somebody has used the source since its backup.
    async fn check_sides(&self, record: &Record<Move>, step: Step) -> Result<(), RunbookError> {
        let Self { source, destination, .. } = self;
        // On the way back, the source must not wait for a destination that is gone.
        let is_far = !record.undo
            || matches!(
                step,
                Step::StopDestination | Step::BackUpDestination | Step::RemoveDestination
            );
        if is_far && identity(destination, "destination").await? != record.work.destination {
            return Err(refused("the destination is another management cluster than before"));
        }
        if is_far && step >= Step::StartCluster {
            self.has_copy(record).await?;
        } else if !record.undo && self.clusters(destination).get(&self.target.name).await?.is_some()
        {
            return Err(refused(format!(
                "somebody has created {} on the destination, whose operator would disturb the move; undo the move",
                self.target
            )));
        }
        if step == Step::RemoveSource {
            self.refuse_others(source, |it| it.uid().as_ref() == Some(&record.uid)).await?;
        } else if record.undo && is_far && self.created_namespace(record).await?.is_some() {
            self.refuse_others(destination, |it| objects::is_of(it, &record.run)).await?;
        }
        let lacks_writes = match step {
            Step::StartSource => self.has_served_again(record).await.unwrap_or(false),
            Step::RemoveDestination => self.has_served_again(record).await?,
            _ => false,
        };
        if lacks_writes {
            return Err(refused(format!(
                "the API server on the destination has started again; undo again; if that does not help, first save the new writes, and delete Deployment {}/{API_SERVER} on the destination",
                self.namespace
            )));
        }
        if !record.undo && step >= Step::AddData && self.has_returned(record).await?
            || record.may_replace_source() && self.has_returned_in_time(record, step).await?
        {
            return Err(refused(
                "somebody has started the API server on the source since the last backup; undo the move, which keeps all writes, and begin again",
            ));
        }
        Ok(())
    }

    /// Works on a step that brings the cluster back.
    async fn advance_back(
        &self,
        record: &mut Record<Move>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        let Self { source, destination, namespace, target, .. } = self;
        match step {
            Step::StopDestination => {
                if let Some(missing) = self.stop_destination(record).await? {
                    return Ok(Some(missing));
                }
                if record.work.generation_back.is_none() {
                    record.work.has_served &= self.created_namespace(record).await?.is_some()
                        && self.destination_has_started(record).await?;
                    if !record.work.has_served && self.generation(destination).await?.is_none() {
                        // An API server that comes later may get writes.
                        record.work.generation_back = Some(0);
                    }
                }
            }
            // The source may have lost its own data to the earlier backup of the destination, so it gets that one.
            Step::BackUpDestination if record.work.is_given_up => {}
            Step::BackUpDestination => {
                if let Some(missing) = Workload::stop_all(destination, namespace).await? {
                    return Ok(Some(missing));
                }
                let generation = self.generation(destination).await?;
                record.work.backup = match self.back_up_destination(record).await {
                    Err(error) if !error.is_final() => {
                        return Ok(Some(format!(
                            "{}; if etcd there is lost, {GIVE_UP}",
                            causes(&error)
                        )));
                    }
                    backup => Some(backup?),
                };
                record.work.generation_back = Some(generation.unwrap_or(0));
            }
            Step::StopEtcd => {
                let old = self.refill(source);
                old.forbid_repairs(Some(&format!("{OURS} moves the cluster back"))).await?;
                return old.etcd().stop().await;
            }
            Step::RemoveDestination => {
                let created = self.created_namespace(record).await?;
                if created.is_some() {
                    self.refuse_new_machines(record).await?;
                    self.remove_from(destination, &self.copied_roots(record).await?).await?;
                }
                // Another cluster may have begun to use a copy.
                let used = self.used_on(destination, &[]).await?;
                for kind in ["Secret", "ConfigMap"] {
                    let kind = Objects::new(destination, &target.namespace, "v1", kind);
                    for object in kind.list().await? {
                        if objects::is_of(&object, &record.run)
                            && !used.contains(&object.name_any())
                        {
                            kind.delete(&object).await?;
                        }
                    }
                }
                if let Some(created) = created {
                    remove_namespace(destination, &created).await?;
                }
            }
            Step::StartChecks => return self.start_checks(record).await,
            Step::StartSource => {
                if record.work.has_begun {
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
                        replicas.min((it.name == API_SERVER && record.work.servers > 0).into());
                    it.start(replicas, ready)
                });
                return Ok(try_join_all(started).await?.into_iter().flatten().next());
            }
            _ => {
                // An earlier way back may have been abandoned.
                self.refill(source).forbid_repairs(record.work.hands_off.as_deref()).await?;
                record.work.unpaused = Some(SystemClock.now());
                return unpause(source, target, record).await;
            }
        }
        Ok(None)
    }

    /// Stops the control plane on the destination, so that nobody starts it again. Returns the pods that are still there.
    async fn stop_destination(
        &self,
        record: &Record<Move>,
    ) -> Result<Option<String>, RunbookError> {
        let Self { destination, namespace, .. } = self;
        let roots = self.copied_roots(record).await?;
        if roots.iter().any(|(kind, _)| kind.resource.kind == "HostedCluster")
            && self.namespace_on(destination).await?.is_some()
        {
            // If somebody has deleted the namespace, the operator has created it again for our copy.
            let ours = Patch::Merge(json!({ "metadata": { "annotations": { RUN: record.run } } }));
            let namespaces = Api::<Namespace>::all(destination.clone());
            let marked = namespaces.patch(namespace, &PatchParams::default(), &ours).await;
            marked.map_err(RunbookError::api(format!("annotate namespace {namespace}")))?;
        }
        // Without the cluster and its pools, no operator starts the control plane again.
        self.forget_roots(destination, &roots).await?;
        if self.created_namespace(record).await?.is_none() {
            // The data of the destination are gone. A control plane of this name there is not ours.
            return Ok(None);
        }
        if let Some(missing) = Workload::stop_all(destination, namespace).await? {
            return Ok(Some(missing));
        }
        self.remove_names(destination).await.map(|()| None)
    }

    /// Backs up a destination that serves. The way back must not stop it and then find that the store fails, or that the data do not fit.
    pub(super) async fn try_way_back(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        if self.has_only_volumes().await? {
            return Err(refused(format!(
                "etcd on the destination is gone, but its volumes have the newest writes; unpause the cluster there, so that etcd starts again; or {GIVE_UP}"
            )));
        }
        let name = &self.target.name;
        let old = self.clusters(&self.source).get(name).await?;
        if let Some((old, new)) = old.zip(self.clusters(&self.destination).get(name).await?)
            && let Some(field) = ["release", "controlPlaneRelease", "secretEncryption"]
                .into_iter()
                .find(|field| old.data["spec"][field] != new.data["spec"][field])
        {
            return Err(refused(format!(
                "spec.{field} differs on the destination, so the source might not read its data; continue the move, and then move the cluster back"
            )));
        }
        let mut backup = record.data()?.backup.clone();
        if matches!(self.is_available(&self.destination, Duration::ZERO).await, Ok(None)) {
            backup = self.back_up(&self.destination).await?;
        }
        self.store.presigned_url(&backup, URL_LIFE).await?;
        let etcd = HostedEtcd::of_namespace(&self.source, &self.namespace).await;
        let Ok(etcd) = etcd.map_err(RunbookError::etcd)?.client() else { return Ok(()) };
        let members = etcd.observe(Depth::Status).await.members;
        refuse_small_volumes(&self.source, &self.namespace, &members, &backup).await
    }

    /// Releases the health checks that the way back has paused, when the source sees its nodes again.
    async fn start_checks(&self, record: &Record<Move>) -> Result<Option<String>, RunbookError> {
        let Self { source, namespace, .. } = self;
        if self.names(source).await?.is_empty() {
            return Ok(Some(
                "the operators have not created the routes and load balancers again".to_owned(),
            ));
        }
        // Without its controllers, the source still shows the nodes from before the move.
        let all = Objects::new(source, namespace, "apps/v1", "Deployment").list().await?;
        let down = all.iter().filter(|it| replicas_of(it) > 0 && ready_of(it) == 0);
        if let Some(name) =
            down.map(DynamicObject::name_any).find(|it| record.work.working.contains(it))
        {
            return Ok(Some(format!("{name} has no ready pod on the source; look at its pods")));
        }
        let machines = objects::machines(source, namespace).await?;
        // A pool may have shrunk since the end of the pause.
        let most = i64::try_from(objects::computers(&machines).len()).unwrap_or(i64::MAX);
        let before = most.min(record.work.nodes.values().sum());
        let checks = objects::health_checks(machines, Some(&record.run));
        if checks.is_empty() && (before == 0 || record.work.servers == 0) {
            return Ok(self
                .is_available(source, Duration::ZERO)
                .await?
                .filter(|_| record.work.servers > 0));
        }
        if record
            .work
            .unpaused
            .is_some_and(|at| SystemClock.now().duration_since(at).unsigned_abs() < NODES_REPORT)
        {
            return Ok(Some("the nodes need two minutes to report".to_owned()));
        }
        if let Some(missing) = self.is_available(source, NODES_REPORT).await? {
            return Ok(Some(missing));
        }
        let now: i64 = self.roots(source).await?.iter().map(|(_, root)| nodes(root)).sum();
        if now < before {
            return Ok(Some(format!(
                "{now} of {before} nodes have found the source; check DNS; if the others are gone, delete their Machines in {namespace}"
            )));
        }
        objects::pause_machines(&checks, None).await.map(|()| None)
    }

    /// Returns the names to which the clusters and node pools of one side refer, except for those with these UIDs.
    async fn used_on(
        &self,
        side: &Client,
        except: &[String],
    ) -> Result<BTreeSet<String>, RunbookError> {
        let mut used = BTreeSet::new();
        for kind in ["HostedCluster", "NodePool"] {
            let all = Objects::new(side, &self.target.namespace, HYPERSHIFT, kind).list().await?;
            let others = all.iter().filter(|it| !except.contains(&it.uid().unwrap_or_default()));
            used.extend(others.flat_map(|it| objects::references(&it.data["spec"])));
        }
        Ok(used)
    }

    /// Removes the cluster and its node pools. The garbage collector must leave their Secrets and `ConfigMaps` if others use them.
    async fn forget_roots(
        &self,
        side: &Client,
        roots: &objects::Graph,
    ) -> Result<(), RunbookError> {
        let uids: Vec<_> = roots.iter().filter_map(|(_, root)| root.uid()).collect();
        let used = self.used_on(side, &uids).await?;
        for kind in ["Secret", "ConfigMap"] {
            let kind = Objects::new(side, &self.target.namespace, "v1", kind);
            for object in kind.list().await?.iter().filter(|it| used.contains(&it.name_any())) {
                let (ours, others): (Vec<_>, Vec<_>) =
                    object.owner_references().iter().partition(|it| uids.contains(&it.uid));
                if !ours.is_empty() {
                    let metadata = json!({ "ownerReferences": others, "resourceVersion": object.resource_version() });
                    kind.merge(&object.name_any(), json!({ "metadata": metadata })).await?;
                }
            }
        }
        objects::forget(roots).await
    }

    /// Returns the Secrets and `ConfigMaps` to which the cluster and its node pools refer.
    pub(super) async fn configuration(&self) -> Result<objects::Graph, RunbookError> {
        let roots = self.roots(&self.source).await?;
        let named = roots.iter().flat_map(|(_, root)| objects::references(&root.data["spec"]));
        let named: BTreeSet<_> = named.collect();
        let mut found = objects::Graph::new();
        for kind in ["Secret", "ConfigMap"] {
            let kind = Objects::new(&self.source, &self.target.namespace, "v1", kind);
            let objects = kind.list().await?.into_iter();
            let objects = objects.filter(|object| named.contains(&object.name_any()));
            found.extend(objects.map(|object| (kind.clone(), object)));
        }
        Ok(found)
    }

    /// Returns the configuration, and the objects of the control-plane namespace that no operator can make again.
    async fn settings(&self) -> Result<objects::Graph, RunbookError> {
        let mut found = self.configuration().await?;
        for name in ["Secret", "ConfigMap", "ServiceAccount", "Service"] {
            let kind = Objects::new(&self.source, &self.namespace, "v1", name);
            let needed = kind.list().await?.into_iter().filter(|it| is_needed(name, it));
            found.extend(needed.map(|object| (kind.clone(), object)));
        }
        Ok(found)
    }

    async fn copy_settings(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        for (kind, object) in self.settings().await? {
            kind.at(&self.destination).create(&record.run, objects::copy(&object)).await?;
        }
        Ok(())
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
        // This keeps other runbooks away from the destination until the move has ended.
        let leases = self.leases(source);
        if let Some(lease) = leases.get(journal::NAME).await? {
            leases.at(destination).create(&record.run, objects::copy(&lease)).await?;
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
        let Some(cluster) = found else {
            let roots = self.roots(&self.source).await?;
            // The operator takes the copy for a new installation, and so checks no upgrade.
            if let Some(before) = &record.work.releases
                && roots.last().is_some_and(|(_, it)| releases(it) != *before)
            {
                return Err(refused(format!(
                    "somebody has changed the release of {} on the source; write {before} back, and upgrade after the move",
                    self.target
                )));
            }
            for (kind, object) in roots {
                let mut copy = objects::copy(&object);
                copy.data["spec"]["pausedUntil"] = PAUSED.into();
                kind.at(&self.destination).create(&record.run, copy).await?;
            }
            // A process that was suspended here looks at the Lease first. Another one may have undone the move.
            return Ok(Some("the cluster is still paused on the destination".to_owned()));
        };
        if cluster.data["spec"]["pausedUntil"] == PAUSED {
            let this = json!({ "uid": cluster.uid() });
            let start = json!({ "metadata": this, "spec": { "pausedUntil": null } });
            clusters.merge(name, start).await?;
        }
        self.is_available(&self.destination, Duration::ZERO).await
    }

    /// Returns the generation of the API server on one side, or `None` if there is no API server.
    pub(super) async fn generation(&self, side: &Client) -> Result<Option<i64>, RunbookError> {
        let server = Workload::new(side, &self.namespace, "Deployment", API_SERVER);
        Ok(server.get().await?.and_then(|it| it.metadata.generation))
    }

    /// Returns `true` if the destination may have writes that matter. A person may have deleted its API server since.
    pub(super) async fn destination_has_started(
        &self,
        record: &Record<Move>,
    ) -> Result<bool, RunbookError> {
        let planes =
            Objects::new(&self.destination, &self.namespace, HYPERSHIFT, "HostedControlPlane");
        Ok(!record.work.is_given_up
            && (self.generation(&self.destination).await?.is_some()
                || !planes.list().await?.is_empty()
                || self.has_only_volumes().await?))
    }

    /// Returns `true` if somebody has deleted the control plane on the destination, and the volumes of its etcd are left.
    async fn has_only_volumes(&self) -> Result<bool, RunbookError> {
        let claims =
            Objects::new(&self.destination, &self.namespace, "v1", "PersistentVolumeClaim");
        Ok(self.refill(&self.destination).etcd().get().await?.is_none()
            && claims.get("data-etcd-0").await?.is_some())
    }

    /// Returns `true` if somebody has started the API server on the source since the backup, and the destination has not started.
    /// Only the source has all writes then. Refuses if both may have served.
    pub(super) async fn has_returned(&self, record: &Record<Move>) -> Result<bool, RunbookError> {
        let generation = self.generation(&self.source).await?;
        if record.work.backup.is_none()
            || generation.is_none()
            || generation == record.work.generation
        {
            return Ok(false);
        }
        if !self.destination_has_started(record).await? {
            return Ok(true);
        }
        Err(refused(format!(
            "somebody has started the API server on the source, so both sides may have new writes; either {GIVE_UP}; or give up those on the source: pause the cluster there, delete Deployment {}/{API_SERVER} there, and undo or continue the move",
            self.namespace
        )))
    }

    /// Returns `true` if the source has served from its own data, which the way back is about to replace. While its etcd has the
    /// script, it only starts with the data of the destination.
    pub(super) async fn has_returned_in_time(
        &self,
        record: &Record<Move>,
        step: Step,
    ) -> Result<bool, RunbookError> {
        let is_chosen = record.work.is_given_up
            && matches!(step, Step::StopDestination | Step::BackUpDestination);
        Ok((is_chosen || record.may_replace_source())
            && !self.refill(&self.source).has_script().await?
            && self.has_returned(record).await?)
    }

    /// Returns `true` if somebody has started the API server on the destination since its backup.
    pub(super) async fn has_served_again(
        &self,
        record: &Record<Move>,
    ) -> Result<bool, RunbookError> {
        let then = record.work.generation_back.filter(|_| !record.work.is_given_up);
        let Some(then) = then else { return Ok(false) };
        Ok(self.generation(&self.destination).await?.is_some_and(|now| now != then))
    }

    /// Backs up the destination for the way back. Refuses if the backup would replace data of the source that it lacks.
    async fn back_up_destination(&self, record: &Record<Move>) -> Result<Backup, RunbookError> {
        let backup = self.back_up(&self.destination).await?;
        let data = record.data()?;
        let least = if record.work.generation_back.is_some() {
            data.backup.revision
        } else {
            data.revision()
        };
        if self.has_returned(record).await? || backup.revision < least {
            return Err(refused(format!(
                "etcd on the destination lacks data that the source has; to go back to the data of the source, {GIVE_UP}"
            )));
        }
        Ok(backup)
    }

    /// Returns what is missing until the API of the hosted cluster has served from one side for this time.
    async fn is_available(
        &self,
        side: &Client,
        at_least: Duration,
    ) -> Result<Option<String>, RunbookError> {
        let cluster = self.clusters(side).get(&self.target.name).await?;
        let cluster =
            cluster.filter(|it| it.metadata.deletion_timestamp.is_none()).ok_or_else(|| {
                refused(format!("{} is gone from the side that should serve it", self.target))
            })?;
        Ok(match available(&cluster) {
            Some(found) if found["status"] == "True" && at_least.is_zero() => None,
            Some(found) if found["status"] == "True" => {
                // This controller marks the nodes that do not report. It may start long after the API.
                let marker = Workload::new(side, &self.namespace, "Deployment", ESSENTIAL[0]);
                let has_run =
                    |it: &DynamicObject| is_available_for(it, at_least, SystemClock.now());
                let is_new =
                    !has_run(&cluster) || marker.get().await?.is_some_and(|it| !has_run(&it));
                is_new.then(|| format!("the nodes may only be ready in the restored data; waiting until {} has run for two minutes", ESSENTIAL[0]))
            }
            _ if was_paused(&cluster, SystemClock.now()) => Some(why_paused(&cluster)),
            Some(available) => {
                let why = available["message"].as_str().unwrap_or_default();
                Some(format!("the cluster is not available: {why}"))
            }
            None => Some("the operator has not looked at the cluster yet".to_owned()),
        })
    }

    /// Releases the machines and the node pools, and waits until the destination sees as many nodes as the source did.
    async fn start_pools(&self, record: &Record<Move>) -> Result<Option<String>, RunbookError> {
        let Self { source, destination, namespace, .. } = self;
        let all = Objects::new(destination, namespace, "apps/v1", "Deployment").list().await?;
        let is_down = |name: &&str| match all.iter().find(|it| it.name_any() == *name) {
            Some(found) => {
                ready_of(found) == 0 && (replicas_of(found) > 0 || ESSENTIAL.contains(name))
            }
            None => ESSENTIAL.contains(name),
        };
        let essential = ESSENTIAL.into_iter().filter(|name| record.replicas_of(name) > 0);
        if let Some(name) =
            essential.chain(record.work.working.iter().map(String::as_str)).find(is_down)
        {
            return Ok(Some(format!(
                "{name} has no ready pod on the destination; look at its pods; the operator starts it when all pods of {API_SERVER} are ready"
            )));
        }
        let old = objects::machines(source, namespace).await?;
        let new = objects::machines(destination, namespace).await?;
        let changed = objects::changed_computers(&old, &new, &record.run);
        if !changed.is_empty() {
            objects::pause_machines(&new, Some("true")).await?;
            return Err(refused(format!(
                "the destination has created, changed or deleted machines ({}); they are paused now; find out why, then undo the move",
                changed.join(", ")
            )));
        }
        // A health check deletes machines whose nodes it does not see, so it must wait for them.
        let is_check = |(kind, _): &(Objects, _)| kind.resource.kind == "MachineHealthCheck";
        let (checks, machines): (Vec<_>, Vec<_>) =
            objects::without_held(new, &old).into_iter().partition(is_check);
        objects::pause_machines(&machines, None).await?;
        if let Some(mut missing) = self.release_pools(record).await? {
            if objects::computers(&machines).len() < objects::computers(&old).len() {
                missing += "; a Machine that a person had paused does not report its node, so remove its annotation cluster.x-k8s.io/paused on the destination";
            }
            return Ok(Some(missing));
        }
        if !objects::computers(&machines).is_empty()
            && let Some(missing) = self.is_available(&self.destination, NODES_REPORT).await?
        {
            return Ok(Some(missing));
        }
        objects::pause_machines(&checks, None).await?;
        Ok(None)
    }

    /// Unpauses the node pools on the destination. Returns the nodes that are missing there.
    async fn release_pools(&self, record: &Record<Move>) -> Result<Option<String>, RunbookError> {
        let (old, new) = (self.roots(&self.source).await?, self.roots(&self.destination).await?);
        let find = |all: &objects::Graph, (kind, object): &(Objects, DynamicObject)| {
            let mut same = all.iter().filter(|(its, _)| its.resource.kind == kind.resource.kind);
            same.find(|(_, it)| it.metadata.name == object.metadata.name).map(|(_, it)| it.clone())
        };
        let stays =
            |(_, root): &&(Objects, DynamicObject)| root.metadata.deletion_timestamp.is_none();
        if let Some((_, gone)) = old.iter().filter(stays).find(|root| find(&new, root).is_none()) {
            return Err(refused(format!(
                "{} on the destination is gone; undo the move",
                gone.name_any()
            )));
        }
        let mut missing = None;
        for pool @ (kind, copy) in new.iter().filter(|(kind, _)| kind.resource.kind == "NodePool") {
            // Somebody may have deleted the pool on the source.
            let (name, original) = (copy.name_any(), find(&old, pool));
            let is_ours = copy.data["spec"]["pausedUntil"] == PAUSED;
            if is_ours {
                let before = original.as_ref().and_then(paused_before);
                kind.merge(&name, json!({ "spec": { "pausedUntil": before } })).await?;
            }
            let noted = record.work.nodes.get(&name).copied().unwrap_or(0);
            let (before, now) = (original.as_ref().map_or(noted, nodes), nodes(copy));
            if now < before {
                let nodes = format!("{now} of {before} nodes of {name} have found the destination");
                let is_paused = !is_ours && was_paused(copy, SystemClock.now());
                missing.get_or_insert_with(|| if is_paused { why_paused(copy) } else { nodes });
            }
        }
        Ok(missing)
    }

    /// Refuses if another cluster depends on the control-plane namespace that the move would remove. Either its `HostedCluster` is there,
    /// or somebody has created a cluster of our name since.
    pub(super) async fn refuse_others(
        &self,
        side: &Client,
        is_ours: impl Fn(&DynamicObject) -> bool,
    ) -> Result<(), RunbookError> {
        if let Some(guest) =
            Objects::new(side, &self.namespace, HYPERSHIFT, "HostedCluster").list().await?.first()
        {
            let (namespace, name) = (&self.namespace, guest.name_any());
            return Err(refused(format!(
                "the move would delete namespace {namespace}, which contains HostedCluster {name}; take that cluster away first"
            )));
        }
        let found = self.clusters(side).get(&self.target.name).await?;
        let Some(other) = found.filter(|cluster| !is_ours(cluster)) else { return Ok(()) };
        let Self { target, namespace, .. } = self;
        let uid = other.uid().unwrap_or_default();
        Err(refused(format!(
            "somebody has created another {target} (UID {uid}) in namespace {namespace}, which this run would remove; take that cluster away to continue; if its spec.infraID is that of the cluster that moves, pause it and remove its finalizers first, or its operator deletes what the running cluster needs"
        )))
    }

    /// Returns the routes and load balancers of one side.
    async fn names(&self, side: &Client) -> Result<objects::Graph, RunbookError> {
        let mut names = objects::Graph::new();
        for (api_version, name) in [("route.openshift.io/v1", "Route"), ("v1", "Service")] {
            let kind = Objects::new(side, &self.namespace, api_version, name);
            let all = kind.list().await?.into_iter();
            let public =
                all.filter(|it| name == "Route" || it.data["spec"]["type"] == "LoadBalancer");
            names.extend(public.map(|object| (kind.clone(), object)));
        }
        Ok(names)
    }

    /// Deletes the routes and load balancers of one side, so that DNS can follow the other one.
    async fn remove_names(&self, side: &Client) -> Result<(), RunbookError> {
        for (kind, object) in self.names(side).await? {
            kind.delete(&object).await?;
        }
        Ok(())
    }

    /// Refuses if the destination has created machines. Without their objects, nobody would ever end their computers.
    async fn refuse_new_machines(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        let mut new = objects::machines(&self.destination, &self.namespace).await?;
        new.retain(|(_, it)| {
            !objects::is_of(it, &record.run) && it.metadata.deletion_timestamp.is_none()
        });
        let Some((name, computer)) = objects::computers(&new).pop_first() else { return Ok(()) };
        Err(refused(format!(
            "the cluster works on the source again, but only the destination knows Machine {}/{name}; drain and end its computer ({}), delete the Machine with --wait=false, and undo again",
            self.namespace,
            computer.as_deref().unwrap_or("no providerID yet")
        )))
    }

    /// Removes the cluster from one side. Machines, DNS names and everything else outside of that side stay.
    async fn remove_from(&self, side: &Client, roots: &objects::Graph) -> Result<(), RunbookError> {
        objects::forget(&objects::machines(side, &self.namespace).await?).await?;
        let planes = Objects::new(side, &self.namespace, HYPERSHIFT, "HostedControlPlane");
        let found = planes.list().await?.into_iter().map(|plane| (planes.clone(), plane));
        objects::forget(&found.collect()).await?;
        self.forget_roots(side, roots).await?;
        // The operator on the other side replaces the endpoints in the network of the nodes. What belongs to this side goes with the
        // namespace.
        for (api_version, kind) in [(HYPERSHIFT, "AWSEndpointService"), ("apps/v1", "Deployment")] {
            let kind = Objects::new(side, &self.namespace, api_version, kind);
            for object in kind.list().await? {
                let (ours, others): (Vec<_>, Vec<_>) =
                    object.finalizers().iter().partition(|it| STOPPED.contains(&it.as_str()));
                if !ours.is_empty() {
                    let others = json!({ "finalizers": others, "resourceVersion": object.resource_version() });
                    kind.merge(&object.name_any(), json!({ "metadata": others })).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns the node pools of the cluster, then the `HostedCluster`.
    pub(super) async fn roots(&self, side: &Client) -> Result<objects::Graph, RunbookError> {
        let pools = Objects::new(side, &self.target.namespace, HYPERSHIFT, "NodePool");
        let mut roots: objects::Graph = pools
            .list()
            .await?
            .into_iter()
            .filter(|pool| pool.data["spec"]["clusterName"] == self.target.name.as_str())
            .map(|pool| (pools.clone(), pool))
            .collect();
        let clusters = self.clusters(side);
        let cluster = clusters.get(&self.target.name).await?;
        roots.extend(cluster.map(|cluster| (clusters, cluster)));
        Ok(roots)
    }

    /// Returns what this run has created on the destination, and the node pools that its cluster got there.
    async fn copied_roots(&self, record: &Record<Move>) -> Result<objects::Graph, RunbookError> {
        let mut roots = self.roots(&self.destination).await?;
        let is_copy = |(_, root): &(Objects, DynamicObject)| objects::is_of(root, &record.run);
        // The last one is the `HostedCluster`. Another one of this name has its own node pools.
        if !roots.last().is_some_and(is_copy) {
            roots.retain(is_copy);
        }
        Ok(roots)
    }

    fn leases(&self, side: &Client) -> Objects {
        Objects::new(side, &self.namespace, "coordination.k8s.io/v1", "Lease")
    }

    /// Returns the control-plane namespace on one side.
    pub(super) async fn namespace_on(
        &self,
        side: &Client,
    ) -> Result<Option<Namespace>, RunbookError> {
        let found = Api::<Namespace>::all(side.clone()).get_opt(&self.namespace).await;
        found.map_err(RunbookError::api(format!("read namespace {}", self.namespace)))
    }

    /// Returns the control-plane namespace that this run has created on the destination. If there is none, a cluster of the same name
    /// on the destination belongs to somebody else.
    async fn created_namespace(
        &self,
        record: &Record<Move>,
    ) -> Result<Option<Namespace>, RunbookError> {
        let found = self.namespace_on(&self.destination).await?;
        Ok(found.filter(|it| objects::is_of(it, &record.run)))
    }

    pub(super) fn clusters(&self, side: &Client) -> Objects {
        Objects::new(side, &self.target.namespace, HYPERSHIFT, "HostedCluster")
    }

    /// Backs up etcd, and writes the bundle if the caller wants one.
    async fn back_up_source(&self) -> Result<Backup, RunbookError> {
        let backup = self.back_up(&self.source).await?;
        if let Some(bundle) = &self.bundle {
            let machines = objects::machines(&self.source, &self.namespace).await?;
            let all = [self.settings().await?, self.roots(&self.source).await?, machines];
            bundle.write(&backup, all.concat()).await?;
        }
        Ok(backup)
    }

    async fn back_up(&self, side: &Client) -> Result<Backup, RunbookError> {
        let etcd = HostedEtcd::of_namespace(side, &self.namespace).await;
        let client = etcd.map_err(RunbookError::etcd)?.client().map_err(RunbookError::etcd)?;
        Ok(self.store.take(&self.target.to_string(), &client).await?)
    }

    pub(super) fn refill<'a>(&'a self, client: &'a Client) -> Refill<'a> {
        let Self { namespace, store, ca, .. } = self;
        Refill { client, namespace, store, ca: ca.as_deref(), has_written: &self.has_written_url }
    }
}

impl Record<Move> {
    /// Returns `true` if the way back has its backup, and the source may still have its own data.
    pub(super) fn may_replace_source(&self) -> bool {
        self.undo
            && matches!(
                steps_back(self).get(self.done),
                Some((Step::StopEtcd | Step::AddData | Step::StartEtcd, _))
            )
    }

    /// Returns the revision that the side that stays must have, if this step lets it serve or removes the other one.
    fn least_revision(&self, step: Step) -> Option<u64> {
        let data = self.data().ok()?;
        match step {
            Step::StartSource | Step::RemoveDestination if self.work.has_served => {
                Some(data.revision())
            }
            // A person may have given up the destination after its backup.
            Step::StartSource | Step::RemoveDestination => {
                Some(self.work.moved.as_ref().unwrap_or(data.backup).revision)
            }
            _ => (Step::StartCluster..=Step::RemoveSource).contains(&step).then(|| data.revision()),
        }
    }

    /// Returns the data of the last backup.
    fn data(&self) -> Result<Data<'_>, RunbookError> {
        let backup = self.work.backup.as_ref().ok_or_else(|| refused("the run has no backup"))?;
        // The volumes keep replaced data under this name, so each way has its own.
        let run = if self.undo {
            format!("{}-back-{}", self.run, backup.time.as_millisecond())
        } else {
            self.run.clone()
        };
        let members = self.replicas_of(ETCD);
        Ok(Data { run, backup, since: backup.time, undo: false, replicas: members, ready: members })
    }
}

/// Returns the remedy if the source has lost its data while the move has only the backup of step 2.
pub(super) fn lost_early(trial: &Backup) -> String {
    format!(
        "delete the Lease hcp-runbook on the source, restore {trial} there, and only then release the cluster as in \"Giving a run up by hand\" in the documentation of hcp::runbooks"
    )
}

/// Returns the number of ready nodes of a pool.
pub(super) fn nodes(pool: &DynamicObject) -> i64 {
    pool.data["status"]["replicas"].as_i64().unwrap_or(0)
}

/// Returns `spec.infraID` of a `HostedCluster`.
pub(super) fn infra_id(cluster: &DynamicObject) -> Option<String> {
    cluster.data["spec"]["infraID"].as_str().map(str::to_owned)
}

/// Returns the images of the releases in the spec of a `HostedCluster`.
pub(super) fn releases(cluster: &DynamicObject) -> String {
    let images =
        ["release", "controlPlaneRelease"].map(|it| cluster.data["spec"][it]["image"].as_str());
    images.into_iter().flatten().collect::<Vec<_>>().join(" and ")
}

/// Returns the condition `Available` of a `HostedCluster` or a Deployment.
fn available(object: &DynamicObject) -> Option<&Value> {
    object.data["status"]["conditions"].as_array()?.iter().find(|it| it["type"] == "Available")
}

fn is_available_for(object: &DynamicObject, time: Duration, now: Timestamp) -> bool {
    available(object).filter(|it| it["status"] == "True").is_some_and(|it| {
        let since = it["lastTransitionTime"].as_str().and_then(|it| it.parse().ok());
        since.is_none_or(|since| now.duration_since(since).unsigned_abs() >= time)
    })
}

/// Says that a person has paused an object on the destination.
fn why_paused(object: &DynamicObject) -> String {
    let until = object.data["spec"]["pausedUntil"].as_str().unwrap_or_default();
    let name = object.name_any();
    format!("somebody has paused {name} on the destination (pausedUntil: {until}); unpause {name}")
}

/// Returns `true` if etcd and the control plane need this object of the control-plane namespace, and cannot make it themselves.
fn is_needed(kind: &str, object: &DynamicObject) -> bool {
    let name = object.name_any();
    match kind {
        "Service" => name.starts_with("etcd-"),
        "ServiceAccount" => name.starts_with("etcd"),
        "Secret" => ISSUED.iter().all(|key| !object.annotations().contains_key(*key)),
        _ => !LOCAL.contains(&name.as_str()),
    }
}

/// Deletes a control-plane namespace, and waits until it is gone. Another namespace of the same name stays.
pub(super) async fn remove_namespace(client: &Client, old: &Namespace) -> Result<(), RunbookError> {
    let namespaces = Api::<Namespace>::all(client.clone());
    let name = &old.name_any();
    let failed = || RunbookError::api(format!("delete namespace {name}"));
    let begun = Instant::now();
    while let Some(namespace) = namespaces.get_opt(name).await.map_err(failed())? {
        if namespace.uid() != old.uid() {
            break;
        }
        if namespace.metadata.deletion_timestamp.is_none() {
            let this = Preconditions { uid: old.uid(), resource_version: None };
            let this = DeleteParams::default().preconditions(this);
            namespaces.delete(name, &this).await.map_err(failed())?;
        }
        if begun.elapsed() > PATIENCE {
            let conditions = namespace.status.and_then(|status| status.conditions);
            let waits = conditions.into_iter().flatten().filter(|it| it.status == "True");
            let missing = waits.filter_map(|it| it.message).collect::<Vec<_>>().join("; ");
            return Err(RunbookError::Stuck {
                step: "delete the old control-plane namespace",
                missing,
            });
        }
        sleep(POLL).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use hcp_testkit::KubeEnv;

    use super::*;

    #[test]
    fn a_certificate_of_the_service_ca_is_not_copied() {
        let secret = |annotations| {
            serde_json::from_value(json!({ "metadata": { "annotations": annotations } })).unwrap()
        };
        let issued = json!({ "service.beta.openshift.io/originating-service-name": "metrics" });
        assert!(!is_needed("Secret", &secret(issued)) && is_needed("Secret", &secret(json!({}))));
    }

    #[tokio::test]
    async fn a_process_that_wakes_up_late_leaves_a_new_namespace_alone() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        env.create_namespace("clusters-prod").await.unwrap();
        let namespaces = Api::<Namespace>::all(env.client());
        let mut old = namespaces.get("clusters-prod").await.unwrap();
        old.metadata.uid = Some("0b33c66f-37da-462e-b9f8-fc3b1bc86cca".to_owned());
        remove_namespace(&env.client(), &old).await.unwrap();
        let new = namespaces.get("clusters-prod").await.unwrap();
        assert_eq!(new.metadata.deletion_timestamp, None);
    }
}
