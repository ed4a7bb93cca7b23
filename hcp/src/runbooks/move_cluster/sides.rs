//! The objects of the cluster on each side: how a move finds them, knows its own, and removes them.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use hcp_core::pause::PauseOwner;
use hcp_etcd::backup::Backup;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams, Preconditions};
use kube::{Client, ResourceExt as _};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::obstacle::is_held_by_another_run;
use super::way_back::Way;
use super::writes::GIVE_UP;
use super::{HYPERSHIFT, Move, MoveCluster, Step, identity};
use crate::runbooks::journal::{self, Record};
use crate::runbooks::objects::{self, Objects, RUN};
use crate::runbooks::refill::Refill;
use crate::runbooks::workload::{Workload, replicas_of};
use crate::runbooks::{BY_HAND, PATIENCE, POLL, RunbookError, refused};

/// The finalizers of the operators, which do nothing more when their cluster is removed.
const STOPPED: [&str; 2] = [
    "hypershift.openshift.io/control-plane-operator-finalizer",
    "hypershift.openshift.io/component-finalizer",
];
/// The kinds that give a control plane its host names. Routes come last, because another server serves them, which may be down.
const NAMES: [(&str, &str); 2] = [("v1", "Service"), ("route.openshift.io/v1", "Route")];
/// The annotation of a namespace whose removal has begun. From then on, the garbage collector may stop its etcd.
pub(super) const REMOVED: &str = "hcp/removed-by";

impl MoveCluster {
    /// Refuses if a side is not the one of the plan, or has another cluster in the place of ours.
    pub(super) async fn check_sides(
        &self,
        record: &Record<Move>,
        step: Step,
    ) -> Result<(), RunbookError> {
        let Self { source, destination, .. } = self;
        let is_far = !record.undo || step.needs_destination();
        if is_far && identity(destination, "destination").await? != record.work.destination {
            return Err(refused("the destination is another management cluster than before"));
        }
        let has_copy = is_far && step >= Step::StartCluster && self.has_copy(record).await?;
        if !record.undo
            && step < Step::StartCluster
            && self.clusters(destination).get(&self.target.name).await?.is_some()
        {
            return Err(refused(format!(
                "somebody has created {} on the destination, whose operator would disturb the move; undo the move",
                self.target
            )));
        }
        // These steps stop, fill or read whatever runs in the namespace.
        let (is_used, remedy) = if record.undo {
            (step == Step::BackUpDestination && !record.work.is_given_up, GIVE_UP)
        } else {
            (step > Step::CopyConfiguration && !has_copy, "undo the move")
        };
        if is_used && self.created_namespace(record).await?.is_none() {
            return Err(refused(format!(
                "namespace {} on the destination is gone, or is not the one that this move has created; {remedy}",
                self.namespace
            )));
        }
        if step == Step::RemoveSource {
            self.refuse_others(source, |it| it.uid().as_ref() == Some(&record.uid)).await?;
        } else if record.undo && is_far && self.created_namespace(record).await?.is_some() {
            self.refuse_others(destination, |it| objects::is_of(it, &record.run)).await?;
        }
        Ok(())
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
        let is_expected =
            record.work.moved.is_some() && (!record.undo || record.work.way != Way::Early);
        // A choice from before the takeover says nothing about the writes since.
        let is_chosen_again = self.gives_up_destination;
        if is_held && (is_expected || !self.destination_has_started().await?)
            || is_copy && !has_data
            || record.work.is_given_up && (is_held || is_chosen_again && (is_copy || has_data))
        {
            return Ok(());
        }
        Err(refused(format!(
            "somebody has taken {} over on the destination, so this move must touch neither side; {BY_HAND}",
            self.target
        )))
    }

    /// Refuses to begin if the cluster shows signs of a run without a record. The remedies of other refusals could start a second control plane.
    pub(super) async fn refuse_lost_run(&self, ours: &PauseOwner) -> Result<(), RunbookError> {
        let Self { source, destination, target, namespace, .. } = self;
        let Some(old) = self.clusters(source).get(&target.name).await? else { return Ok(()) };
        let new = self.clusters(destination).get(&target.name).await?;
        let sign = if new
            .is_some_and(|it| infra_id(&it).is_some_and(|id| Some(id) == infra_id(&old)))
        {
            format!("both sides have {target} with the same spec.infraID, and no move is on record")
        } else if is_held_by_another_run(&old, ours, SystemClock.now()) {
            format!("a move or a restore has paused {target}, and its record is gone")
        } else {
            return Ok(());
        };
        Err(refused(format!(
            "{sign} (Lease {namespace}/{} on the source); do not unpause, start or delete anything yet, because another management cluster may serve the same nodes; {BY_HAND}",
            journal::NAME
        )))
    }

    /// Returns `true` if the destination has no cluster of this name, or our copy.
    pub(super) async fn has_no_stranger(
        &self,
        record: &Record<Move>,
    ) -> Result<bool, RunbookError> {
        let found = self.clusters(&self.destination).get(&self.target.name).await?;
        Ok(found.is_none() || self.has_copy(record).await?)
    }

    /// Returns `true` if the Deployment of the API server on one side asks for pods.
    pub(super) async fn has_api_server(&self, side: &Client) -> Result<bool, RunbookError> {
        let server = Workload::api_server(side, &self.namespace).get().await?;
        Ok(server.is_some_and(|it| replicas_of(&it) > 0))
    }

    /// Returns the generation of the API server on one side, or `None` if its Deployment is missing.
    pub(super) async fn generation(&self, side: &Client) -> Result<Option<i64>, RunbookError> {
        Workload::api_server(side, &self.namespace).generation().await
    }

    /// Returns `true` if the destination may have had an API server. A person may have deleted the Deployment since.
    pub(super) async fn destination_has_started(&self) -> Result<bool, RunbookError> {
        Ok(self.generation(&self.destination).await?.is_some()
            || !self.planes(&self.destination).list().await?.is_empty()
            || self.has_only_volumes().await?)
    }

    /// Returns `true` if somebody has deleted the control plane on the destination, and the volumes of its etcd are left.
    pub(super) async fn has_only_volumes(&self) -> Result<bool, RunbookError> {
        let etcd = self.refill(&self.destination).etcd();
        Ok(etcd.get().await?.is_none() && etcd.has_claims().await?)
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

    /// Returns the load balancers and routes of one side.
    pub(super) async fn names(&self, side: &Client) -> Result<objects::Graph, RunbookError> {
        Ok(try_join_all(NAMES.map(|kind| self.names_of(side, kind))).await?.concat())
    }

    async fn names_of(
        &self,
        side: &Client,
        (api_version, kind): (&str, &str),
    ) -> Result<objects::Graph, RunbookError> {
        let mut all = Objects::new(side, &self.namespace, api_version, kind).graph().await?;
        all.retain(|(_, it)| kind == "Route" || it.data["spec"]["type"] == "LoadBalancer");
        Ok(all)
    }

    /// Deletes the load balancers and routes of one side, so that DNS can follow the other one.
    pub(super) async fn remove_names(&self, side: &Client) -> Result<(), RunbookError> {
        for kind in NAMES {
            for (kind, object) in self.names_of(side, kind).await? {
                kind.delete(&object).await?;
            }
        }
        Ok(())
    }

    /// Returns the names to which the clusters and node pools of one side refer, except for those with these UIDs.
    pub(super) async fn used_on(
        &self,
        side: &Client,
        except: &[String],
    ) -> Result<BTreeSet<String>, RunbookError> {
        let mut used = BTreeSet::new();
        for kind in ["HostedCluster", "NodePool"] {
            let all = Objects::new(side, &self.target.namespace, HYPERSHIFT, kind).list().await?;
            let others = all.iter().filter(|it| !except.contains(&it.uid().unwrap_or_default()));
            for (it, kind) in others.flat_map(|it| [(it, "Secret"), (it, "ConfigMap")]) {
                used.extend(objects::references(&it.data["spec"], kind));
            }
        }
        Ok(used)
    }

    /// Removes the cluster and its node pools. The garbage collector must leave the Secrets and `ConfigMaps` that are `used`.
    pub(super) async fn forget_roots(
        &self,
        side: &Client,
        roots: &objects::Graph,
        used: &BTreeSet<String>,
    ) -> Result<(), RunbookError> {
        let uids: Vec<_> = roots.iter().filter_map(|(_, root)| root.uid()).collect();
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

    /// Refuses to remove a side that alone knows these machines. Without their objects, nobody would ever end their computers.
    pub(super) fn refuse_machines(
        &self,
        machines: &objects::Graph,
        side: &str,
    ) -> Result<(), RunbookError> {
        // Terminating machines count, too. Their controllers are stopped, so their computers still run.
        let Some((name, computer)) = objects::computers(machines).pop_first() else {
            return Ok(());
        };
        Err(refused(format!(
            "the cluster works without the {side}, but only the {side} knows Machine {}/{name}; drain and end its computer ({}), remove the finalizers of the Machine, delete it, and try again",
            self.namespace,
            computer.as_deref().unwrap_or("no providerID yet")
        )))
    }

    /// Removes the cluster from one side. Machines, DNS names and everything else outside of that side stay.
    pub(super) async fn remove_from(
        &self,
        side: &Client,
        roots: &objects::Graph,
    ) -> Result<(), RunbookError> {
        self.mark_namespace(side, REMOVED).await?;
        objects::forget(&objects::machines(side, &self.namespace).await?).await?;
        objects::forget(&self.planes(side).graph().await?).await?;
        let uids: Vec<_> = roots.iter().filter_map(|(_, root)| root.uid()).collect();
        self.forget_roots(side, roots, &self.used_on(side, &uids).await?).await?;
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
        let mut roots = pools.graph().await?;
        roots.retain(|(_, pool)| pool.data["spec"]["clusterName"] == self.target.name.as_str());
        let clusters = self.clusters(side);
        let cluster = clusters.get(&self.target.name).await?;
        roots.extend(cluster.map(|cluster| (clusters, cluster)));
        Ok(roots)
    }

    /// Returns what this run has created on the destination, and the node pools that its cluster got there.
    pub(super) async fn copied_roots(
        &self,
        record: &Record<Move>,
    ) -> Result<objects::Graph, RunbookError> {
        let mut roots = self.roots(&self.destination).await?;
        let is_copy = |(_, root): &(Objects, DynamicObject)| objects::is_of(root, &record.run);
        // The last one is the `HostedCluster`. Another one of this name has its own node pools.
        if !roots.last().is_some_and(is_copy) {
            roots.retain(is_copy);
        }
        Ok(roots)
    }

    pub(super) fn leases(&self, side: &Client) -> Objects {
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

    /// Writes the name of the run into an annotation of the control-plane namespace.
    pub(super) async fn mark_namespace(
        &self,
        side: &Client,
        key: &str,
    ) -> Result<(), RunbookError> {
        let ours = Patch::Merge(json!({ "metadata": { "annotations": { key: self.record.run } } }));
        let namespaces = Api::<Namespace>::all(side.clone());
        let marked = namespaces.patch(&self.namespace, &PatchParams::default(), &ours).await;
        marked
            .map(drop)
            .map_err(RunbookError::api(format!("annotate namespace {}", self.namespace)))
    }

    /// Returns `true` if this run has begun to remove one side.
    pub(super) async fn is_being_removed(&self, side: &Client) -> Result<bool, RunbookError> {
        let found = self.namespace_on(side).await?;
        Ok(found.is_some_and(|it| it.annotations().get(REMOVED) == Some(&self.record.run)))
    }

    /// Returns the control-plane namespace that this run has created on the destination. If there is none, a cluster of the same name
    /// on the destination belongs to somebody else.
    pub(super) async fn created_namespace(
        &self,
        record: &Record<Move>,
    ) -> Result<Option<Namespace>, RunbookError> {
        let found = self.namespace_on(&self.destination).await;
        let found = found.map_err(|error| error.on("destination"))?;
        Ok(found.filter(|it| objects::is_of(it, &record.run) || it.uid() == record.work.namespace))
    }

    pub(super) fn clusters(&self, side: &Client) -> Objects {
        Objects::new(side, &self.target.namespace, HYPERSHIFT, "HostedCluster")
    }

    pub(super) async fn back_up(&self, side: &Client) -> Result<Backup, RunbookError> {
        let client = self.refill(side).connect().await?;
        Ok(self.store.take(&self.target.to_string(), &client).await?)
    }

    pub(super) fn refill<'a>(&'a self, client: &'a Client) -> Refill<'a> {
        let Self { namespace, store, options, .. } = self;
        Refill { client, namespace, store, options }
    }
}

/// Returns `true` for a `HostedCluster`, and `false` for a node pool.
pub(super) fn is_cluster((kind, _): &(Objects, DynamicObject)) -> bool {
    kind.resource.kind == "HostedCluster"
}

/// Returns the number of ready nodes of a pool.
pub(super) fn nodes(pool: &DynamicObject) -> i64 {
    pool.data["status"]["replicas"].as_i64().unwrap_or(0)
}

/// Returns the number of ready nodes of each pool among the roots.
pub(super) fn nodes_of_pools(roots: &objects::Graph) -> BTreeMap<String, i64> {
    let pools = roots.iter().filter(|it| !is_cluster(it));
    pools.map(|(_, pool)| (pool.name_any(), nodes(pool))).collect()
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

/// Deletes a control-plane namespace, and waits until it is gone. Another namespace of the same name stays.
pub(super) async fn remove_namespace(client: &Client, old: &Namespace) -> Result<(), RunbookError> {
    let namespaces = Api::<Namespace>::all(client.clone());
    let name = &old.name_any();
    let delete = async || {
        let found = namespaces.get_opt(name).await?.filter(|it| it.uid() == old.uid());
        if found.as_ref().is_some_and(|it| it.metadata.deletion_timestamp.is_none()) {
            let this = Preconditions { uid: old.uid(), resource_version: None };
            namespaces.delete(name, &DeleteParams::default().preconditions(this)).await?;
        }
        Ok(found)
    };
    let begun = Instant::now();
    loop {
        let found = delete().await.map_err(RunbookError::api(format!("delete namespace {name}")));
        match found {
            Ok(None) => return Ok(()),
            _ if begun.elapsed() <= PATIENCE => sleep(POLL).await,
            found => {
                let conditions = found?.and_then(|it| it.status?.conditions);
                let waits = conditions.into_iter().flatten().filter(|it| it.status == "True");
                let missing = waits.filter_map(|it| it.message).collect::<Vec<_>>().join("; ");
                let step = "delete the old control-plane namespace";
                return Err(RunbookError::Stuck { step, missing });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use hcp_testkit::{Harm, KubeEnv, KubeFault, faulty_client};

    use super::*;

    #[tokio::test]
    async fn a_process_that_wakes_up_late_leaves_a_new_namespace_alone() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        env.create_namespace("clusters-prod").await.unwrap();
        let namespaces = Api::<Namespace>::all(env.client());
        let mut old = namespaces.get("clusters-prod").await.unwrap();
        old.metadata.uid = Some("0b33c66f-37da-462e-b9f8-fc3b1bc86cca".to_owned());
        // A lost answer must not turn a finished move into an error.
        let mut faults = Some(KubeFault::After(Harm::Lost));
        let (client, _) = faulty_client(&env.client(), move |_| faults.take());
        remove_namespace(&client, &old).await.unwrap();
        let new = namespaces.get("clusters-prod").await.unwrap();
        assert_eq!(new.metadata.deletion_timestamp, None);
    }
}
