//! [`MoveCluster`]: a hosted cluster gets its control plane on another management cluster.

mod configuration;
mod deletions;
mod goals;
mod keys;
mod nodes;
mod obstacle;
mod pool_status;
#[cfg(test)]
mod released;
mod sides;
mod steps;
mod stopped;
mod way_back;
mod writes;

use std::collections::BTreeMap;
use std::fmt;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::jiff::Timestamp;
use hcp_core::pause::{Target, observe};
use hcp_core::{OPERATOR_NAMESPACE, Operator, SUPPORTED_VERSIONS, with_time_limit};
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use hcp_etcd::snapshot::Sha256Digest;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::{Api, ApiResource, DynamicObject, ListParams};
use kube::{Client, ResourceExt as _};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::Mutex;

use self::nodes::Heartbeats;
use self::obstacle::{marker_of, obstacle, rolling_pool, unsettled, unsupported, was_paused};
use self::sides::{infra_id, nodes_of_pools, releases, remove_namespace};
use self::way_back::Way;
use super::fitness::working;
use super::journal::{Journal, Record, unfinished};
use super::permissions::Permissions;
use super::refill::{ETCD, Options};
use super::workload::{API_SERVER, Workload, ready_of, replicas_of};
use super::{
    ANSWER, Bundle, Progress, Runbook as _, RunbookError, locate, objects, refused, write_steps,
};

const HYPERSHIFT: &str = "hypershift.openshift.io/v1beta1";

/// The steps in their order, then those that go back.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum Step {
    Pause,
    TryStore,
    CopyConfiguration,
    StopSource,
    BackUp,
    AddData,
    StartEtcd,
    RemoveRestore,
    CopyMachines,
    StartCluster,
    RemoveNames,
    StartPools,
    RemoveSource,
    StopDestination,
    BackUpDestination,
    StopEtcd,
    StartSource,
    Unpause,
    StartChecks,
    RemoveDestination,
}

const STEPS: [(Step, &str); 13] = [
    (Step::Pause, "pause the cluster"),
    (Step::TryStore, "back up etcd, to try the store"),
    (
        Step::CopyConfiguration,
        "copy Secrets, ConfigMaps and the definition of etcd to the destination",
    ),
    (Step::StopSource, "stop the control plane on the source, except for etcd"),
    (Step::BackUp, "back up etcd"),
    (Step::AddData, "give the backup to etcd on the destination"),
    (Step::StartEtcd, "start etcd on the destination"),
    (Step::RemoveRestore, "start etcd again, without the backup"),
    (Step::CopyMachines, "copy the machines, paused"),
    (Step::StartCluster, "start the control plane on the destination"),
    (Step::RemoveNames, "remove the routes and load balancers of the source"),
    (Step::StartPools, "let the destination look after the machines"),
    (Step::RemoveSource, "remove the cluster from the source"),
];
/// The verbs and resources that a move or its undo needs in both control-plane namespaces, besides those for etcd and the machines.
const NEEDED: [(&str, &str); 7] = [
    ("list update", "secrets"),
    ("list create update delete", "configmaps"),
    ("list create patch", "serviceaccounts"),
    ("list create delete", "services"),
    ("create", "statefulsets.apps"),
    ("delete", "routes.route.openshift.io"),
    ("list patch delete", "hostedcontrolplanes.hypershift.openshift.io"),
];

/// The index of the last step. From its begin on, a move cannot be undone.
const LAST: usize = STEPS.len() - 1;

/// Moves the control plane of a hosted cluster to another management cluster. The machines stay as they are, and go on running.
///
/// The API is down from the stop of the old control plane until the new one serves. All members of the new etcd hold the last
/// write of the old one before the API starts, and the old control plane is removed only after the new one has taken over every
/// machine. The Secrets and `ConfigMaps` that the cluster names or owns move with it. Nothing else on the two management
/// clusters changes.
///
/// From its last backup on, each step asks the old etcd for newer writes, and stops the move if there are any. They can come from an API
/// server that somebody has started again, or whose pod was deleted with `--force`. If both sides have new writes, you must choose:
/// [`giving_up_source`](Self::giving_up_source) or [`giving_up_destination`](Self::giving_up_destination). Steps 10 and 13, and
/// the last step of an undo, wait for the answer of the etcd that they leave behind, unless you give its writes up.
///
/// All public endpoints in `spec.services` need a host name that does not depend on the management cluster. Its DNS records must follow
/// the routes and load balancers of the new control plane, as `HyperShift`'s external DNS does. The store must be in S3, because the
/// members download the data themselves. The `HyperShift` operator of the
/// destination must support the version of the cluster, and must not be older than that of the source.
///
/// Before and during a move:
///
/// - If another tool creates the objects of the cluster, such as Argo CD, let it forget them on the source first. Otherwise, it creates the
///   cluster there again. On the destination, let it manage them only after the move; before an undo, it must forget them there.
/// - Do not let a pool grow, shrink or roll out a change, and do not delete the cluster, its pools or its machines on either side. The move cannot take that
///   back. It stops and names the object, and you may have to [finish by hand](super#giving-a-run-up-by-hand).
/// - Changes on the source are not copied from step 9 on, and deletions from step 3 on. Wait for step 10, and make them on the destination.
/// - Until the move has ended, delete a Secret or `ConfigMap` of the cluster on both sides. Otherwise, the move may copy it again.
/// - Save the routes and load balancers that you have added to the control plane. Step 11 deletes them, and no operator creates them again.
/// - Your own Deployments and `StatefulSets` in the control plane are not copied. Create them on the destination; step 12 waits for the Deployments.
/// - If a tool of the destination writes a Secret or `ConfigMap` into the new control-plane namespace, as Istio does, its version stays.
/// - Step 12 ends every pause of objects of Cluster API, except for those of machines and health checks. To keep such a pause on the
///   destination, give the annotation another value than `true`.
/// - The last step deletes the old control-plane namespace with all its volumes, also with the data of earlier restores.
/// - The Secrets and `ConfigMaps` that the cluster only names stay on the source, because others may use them. They include its encryption
///   key, so delete them when nothing needs them.
///
/// Each pool must get back as many ready nodes as it had, and their kubelets must have renewed their Leases on the new side in the last
/// 90 seconds. If a node dies meanwhile, use [`expecting_nodes`](Self::expecting_nodes). Otherwise, a cluster with machines needs at least one ready node.
/// The move does not check nodes that have no `Machine`, as on the platform `None`.
///
/// A cluster cannot move if its nodes depend on the source: virtual machines of `KubeVirt` on the source, and hosts of the platform
/// `Agent`.
pub struct MoveCluster {
    source: Client,
    destination: Client,
    target: Target,
    /// The namespace of the control plane, on both sides.
    namespace: String,
    store: BackupStore,
    options: Options,
    heartbeats: Mutex<Heartbeats>,
    bundle: Option<Bundle>,
    gives_up_source: bool,
    gives_up_destination: bool,
    abandons_undo: bool,
    /// The number of ready nodes that a person has set for a pool.
    expected_nodes: BTreeMap<String, i64>,
    record: Record<Move>,
}

/// The values that a later process needs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Move {
    /// The UID of the destination's namespace `kube-system`, which no other cluster has.
    destination: String,
    /// The UID of the control-plane namespace that the run has created on the destination. A tool may remove its annotation.
    namespace: Option<String>,
    /// The highest number of ready nodes that the run has seen in each pool before the source was stopped.
    nodes: BTreeMap<String, i64>,
    /// The time at which the way back unpaused the source. Its status from before says nothing about the nodes.
    unpaused: Option<Timestamp>,
    /// The Deployments that had a ready pod before the move.
    working: Vec<String>,
    /// The backup with which the store was tried.
    trial: Option<Backup>,
    /// The last backup of the source.
    moved: Option<Backup>,
    /// The last backup of the destination, which the way back gives to the source.
    returned: Option<Backup>,
    /// The revision at which the source starts with each backup of the destination.
    refills: Vec<u64>,
    /// The generation of the source's `kube-apiserver` when its etcd had no new writes. It changes when somebody starts the API server.
    generation: Option<i64>,
    /// The same for the destination, once the way back has stopped it and saved its writes. 0 if it had no API server.
    generation_back: Option<i64>,
    /// The reason for which somebody had forbidden automatic repairs of etcd before the last backup. It stays, wherever the cluster is.
    hands_off: Option<String>,
    /// `true` once the destination has the data and the machines, so that the cluster can start there.
    has_machines: bool,
    /// The names of the copied Machines.
    machines: Vec<String>,
    /// The number of steps that were done when the undo began.
    turned_at: usize,
    /// The steps of the way back.
    way: Way,
    /// `true` if the way back may have replaced the data of the source.
    is_replaced: bool,
    /// `true` if a person has given up the writes on the destination.
    is_given_up: bool,
    /// `spec.infraID`, which only this cluster and its copy have.
    infra_id: Option<String>,
    /// The releases in the spec when the move began.
    releases: Option<String>,
    /// `spec.secretEncryption` when the move began. The paused source runs with this, whatever its spec says later.
    encryption: Value,
    /// The hashes of the keys that `encryption` names.
    keys: BTreeMap<String, Sha256Digest>,
    /// The hashes of the CAs and signing keys that step 3 or 9 has copied.
    #[serde(default)]
    signers: BTreeMap<String, Sha256Digest>,
}

impl Move {
    /// Returns `true` if the move may have stopped the source before the undo. Otherwise, the undo must not start what a person has stopped.
    const fn has_reached_stop(&self) -> bool {
        self.turned_at >= Step::StopSource as usize
    }

    /// Returns `true` if an undo must end with an API that works. Only an early undo may leave one that was broken before the move.
    fn needs_api(&self) -> bool {
        self.way != Way::Early || self.working.iter().any(|it| it == API_SERVER)
    }
}

impl MoveCluster {
    /// Plans to move `cluster`, such as `clusters/prod`. Changes nothing. If a process was killed during a move, the plan continues
    /// it.
    ///
    /// # Errors
    /// [`RunbookError`] with the reason why the move must not begin.
    pub async fn plan(
        source: &Client,
        destination: &Client,
        cluster: &str,
        store: &BackupStore,
    ) -> Result<Self, RunbookError> {
        let (target, namespace) = locate(cluster)?;
        let [source, destination] =
            [source, destination].map(|client| with_time_limit(client, ANSWER));
        let begun = unfinished::<Move>(&source, &namespace).await?;
        let from = identity(&source, "source").await?;
        let to = match (identity(&destination, "destination").await, &begun) {
            // The way back to the source must not depend on the destination. Each step looks at its identity again.
            (Err(_), Some(begun)) => begun.work.destination.clone(),
            (to, _) => to?,
        };
        if from == to {
            return Err(refused("the source and the destination are the same management cluster"));
        }
        if begun.as_ref().is_some_and(|begun| begun.work.destination != to) {
            return Err(refused(format!(
                "{cluster} is being moved between other sides; to continue or undo that move, name the same source and destination as at its begin"
            )));
        }
        let work = Move { destination: to, ..Move::default() };
        let mut this = Self {
            source,
            destination,
            target,
            namespace,
            store: store.clone(),
            options: Options::default(),
            heartbeats: Mutex::default(),
            bundle: None,
            gives_up_source: false,
            gives_up_destination: false,
            abandons_undo: false,
            expected_nodes: BTreeMap::new(),
            record: Record::new(String::new(), BTreeMap::new(), work),
        };
        if let Some(begun) = begun.as_ref().filter(|begun| begun.done < LAST)
            && let Some(found) = this.clusters(&this.source).get(&this.target.name).await?
        {
            begun.check(&found.uid().unwrap_or_default(), &this.namespace)?;
        }
        this.record = match begun {
            Some(record) if record.undo || record.done > 0 => record,
            // The run may have paused the cluster under its name, but has changed nothing else.
            Some(begun) => match this.begin(&begun).boxed().await {
                Ok(planned) => planned.continuing(begun.run),
                // `run` fails for the same reason, but `undo` can unpause the cluster.
                Err(_) => begun,
            },
            None => this.begin(&this.record).boxed().await?,
        };
        this.target = this.target.with_uid(&this.record.uid);
        Ok(this)
    }

    /// Sets the certificate authority of the store, in PEM, if the image of etcd does not trust it.
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.options.ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd for `run` and `undo`. The default, which `plan` always uses, is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.options.access = access;
        self
    }

    /// Leaves out the [trial pod](super), for example if a policy forbids it. A fault on the way of the data then shows only when the API is down.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.options.skips_trial = true;
        self
    }

    /// Also saves the objects of the cluster with each backup of the source, for a person who must rebuild the cluster later. The move
    /// itself copies the objects directly. The backups are steps 2 and 5, so call this again when you continue a move before
    /// step 6. Later, it has no effect.
    ///
    /// ```no_run
    /// # async fn example(plan: hcp::runbooks::MoveCluster, public_key: &str) -> Result<(), hcp::runbooks::RunbookError> {
    /// let bundle = hcp::runbooks::Bundle::new("/var/backups/hcp", public_key)?;
    /// plan.with_bundle(bundle).run(|progress| println!("{progress}")).await
    /// # }
    /// ```
    #[must_use]
    pub fn with_bundle(mut self, bundle: Bundle) -> Self {
        self.bundle = Some(bundle);
        self
    }

    /// Lets [`undo`](Self::undo) go back to the data that the source has. **All writes on the destination are lost.** Use this if etcd
    /// there is broken, or if somebody has started the source again and its writes matter more. If the source has got data of the
    /// destination already, it keeps them. Once the undo has finished its first step, this choice also holds for later calls,
    /// unless a person takes the cluster over on the destination.
    ///
    /// Afterwards, restart all clients that have used the destination, such as kubelets and operators. The source has lower
    /// revisions, so clients that watch would see no changes. If the store has a backup of the destination, you can restore it on the
    /// source then, with [`RestoreInPlace`](super::RestoreInPlace).
    #[must_use]
    pub const fn giving_up_destination(mut self) -> Self {
        self.gives_up_destination = true;
        self
    }

    /// Lets [`run`](Self::run) or [`undo`](Self::undo) go on with the data of the destination, though the source has got writes
    /// since step 5. **These writes are lost.** First end the API server that makes them. Once an undo has finished the start of the source, this
    /// has no effect.
    #[must_use]
    pub const fn giving_up_source(mut self) -> Self {
        self.gives_up_source = true;
        self
    }

    /// Lets [`run`](Self::run) go on with a move whose [`undo`](Self::undo) cannot end, for example because the source cannot download the
    /// data. The destination starts again, with the specs that it had before the undo, except for their pauses.
    /// This is possible until the undo has finished the start of the source.
    #[must_use]
    pub const fn abandoning_undo(mut self) -> Self {
        self.abandons_undo = true;
        self
    }

    /// Lets [`run`](Self::run) or [`undo`](Self::undo) go on as soon as `pool` has `ready` ready nodes. Use this if a node has died during the
    /// move, and do not delete its `Machine` before the move has ended. The choice holds only for this call.
    ///
    /// The health check of the pool then replaces all machines whose nodes are not ready. So first make sure that these nodes are dead, and
    /// not only unable to reach the API.
    #[must_use]
    pub fn expecting_nodes(mut self, pool: impl Into<String>, ready: u32) -> Self {
        self.expected_nodes.insert(pool.into(), ready.into());
        self
    }

    /// Moves the cluster. After the last step, this waits until the old namespace is gone, and reports no progress meanwhile.
    ///
    /// If the process is killed or the future is dropped, plan and run again to continue. If a step cannot be finished, repair
    /// what the error names and do the same, or call [`undo`](Self::undo).
    ///
    /// # Errors
    /// [`RunbookError`] with the step and what it lacks. The cluster stays as it is then.
    pub fn run<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), RunbookError>> {
        self.go_on(progress).boxed()
    }

    async fn go_on(self, progress: impl FnMut(&Progress<'_>)) -> Result<(), RunbookError> {
        // Later, the cluster may have been moved back, and have a new namespace of this name.
        let old = self.namespace_on(&self.source).await?;
        let mut journal = self.journal().await?;
        if journal.record.undo {
            journal = self.change_way(journal, false).await?;
        }
        super::run(&self, journal, progress).await?;
        let Some(old) = old else { return Ok(()) };
        // The last process may have ended here, long ago.
        self.refuse_others(&self.source, |_| false).await?;
        // The Lease of the run goes with the namespace.
        remove_namespace(&self.source, &old).await
    }

    /// Brings the cluster back to the source, with everything that was written to its API. Possible until step 12 has ended. Changes of
    /// the `HostedCluster`, its node pools and their Secrets and `ConfigMaps` do not come back. Nor do pauses of machines or of repairs.
    /// Secrets and `ConfigMaps` beside the `HostedCluster` stay on the destination if they were changed, or if another cluster uses them. Its
    /// control-plane namespace there is deleted. If the stopped source has lost a Secret or `ConfigMap` of the control plane, it gets the copy back.
    ///
    /// The last step waits until that namespace is gone, and reports no progress meanwhile.
    ///
    /// The plan shows the steps of the undo only after its begin, because they depend on the writes that it finds.
    /// The numbers of steps in this text are those of the move. From step 10 on, an undo stops the API again, and gives the data of the
    /// destination to etcd on the source. Then all pods of etcd on the source
    /// must be ready, and the release and the encryption keys must not have changed on either side. The pods must also reach the store; if they
    /// do not, [`abandoning_undo`](Self::abandoning_undo) starts the destination again.
    ///
    /// From step 10 on, an undo ends only when the source works, and waits two minutes for the nodes, while the API already serves.
    /// An earlier undo does not wait for the nodes, nor for parts of the control plane that were broken before the move.
    ///
    /// If the destination does not answer, this depends on how far the move has come. Until step 9 has ended, the cluster works on the source
    /// again at once, and only the last step waits for the destination. Later, the destination may own the machines, so the source must
    /// not start before the destination has stopped. If the destination is gone for good, [give the run
    /// up](super#giving-a-run-up-by-hand): the cluster then has the data of step 4. It also gets these data back if somebody has deleted the control-plane namespace on the destination.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    pub fn undo<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), RunbookError>> {
        self.go_back(progress).boxed()
    }

    async fn go_back(self, progress: impl FnMut(&Progress<'_>)) -> Result<(), RunbookError> {
        if unfinished::<Move>(&self.source, &self.namespace).await?.is_none() {
            return Err(refused(format!("no move of {} is unfinished", self.target)));
        }
        let journal = self.change_way(self.journal().await?, true).await?;
        super::run(&self, journal, progress).await?.close().await
    }

    /// Turns the run back or forward, and saves this. After a refusal, the record is unchanged and the Lease is free.
    async fn change_way(
        &self,
        mut journal: Journal<Move>,
        undo: bool,
    ) -> Result<Journal<Move>, RunbookError> {
        let mut record = journal.record.clone();
        let turning = if undo {
            self.turn_back(&mut record).boxed()
        } else {
            self.turn_forward(&mut record).boxed()
        };
        journal = journal.guard(turning).await?;
        journal.record = record;
        journal.save().await?;
        Ok(journal)
    }

    async fn journal(&self) -> Result<Journal<Move>, RunbookError> {
        let pools = &self.record.work.nodes;
        if let Some(pool) = self.expected_nodes.keys().find(|it| !pools.contains_key(*it)) {
            return Err(refused(format!(
                "{} has no NodePool {pool}; give `expecting_nodes` one of {:?}",
                self.target,
                pools.keys()
            )));
        }
        Journal::take(&self.source, &self.namespace, self.record.clone()).await
    }

    /// Returns the `HostedCluster`, the roots and the machines. Refuses if the control plane might not start again on the destination.
    async fn settled(
        &self,
    ) -> Result<(DynamicObject, objects::Graph, objects::Graph), RunbookError> {
        let Self { source, destination, namespace, target, .. } = self;
        let cluster = self.clusters(source).get(&target.name).await?;
        let Some(cluster) = cluster else {
            let has_moved = self.clusters(destination).get(&target.name).await?.is_some();
            return Err(refused(if has_moved {
                format!(
                    "only the destination has {target}; its move has ended, or the sides are swapped"
                )
            } else {
                format!("neither side has {target}; check the name and the two clients")
            }));
        };
        let (old, new) = (operator(source).await.ok(), operator(destination).await?);
        if let Some(obstacle) = obstacle(&cluster).or_else(|| unsupported(&cluster, old, new)) {
            return Err(refused(format!("{target} cannot move: {obstacle}")));
        }
        self.refuse_blocked().await?;
        // Step 11 needs the routes of the source, and the new control plane needs its own.
        self.names(source).await.map_err(|error| error.on("source"))?;
        self.names(destination).await.map_err(|error| error.on("destination"))?;
        refuse_dead_operator(destination, "destination").await?;
        Workload::refuse_unfit(source, namespace).await?;
        Workload::refuse_rollouts(source, namespace).await?;
        self.refuse_others(source, |_| true).await?;
        let machines = objects::machines(source, namespace).await?;
        let roots = self.roots(source).await?;
        if let Some(pool) = rolling_pool(&roots, &machines) {
            return Err(refused(format!(
                "NodePool {pool} is rolling out a change; wait for the end; if the rollout is stuck, repair or delete the Machine that is not ready"
            )));
        }
        if let Some(machine) = unsettled(&machines).or_else(|| unsettled(&roots)) {
            return Err(refused(format!(
                "{machine} is being created or deleted; wait for the end, or repair it"
            )));
        }
        Ok((cluster, roots, machines))
    }

    /// Refuses if a condition on the source keeps its operator from starting the control plane, there or elsewhere.
    async fn refuse_blocked(&self) -> Result<(), RunbookError> {
        let Self { source, target, .. } = self;
        if let Some(condition) = observe(source, target).await.map_err(Box::new)?.blocked_by() {
            return Err(refused(format!(
                "no operator starts the control plane of {target} while {condition}; remove this cause first"
            )));
        }
        Ok(())
    }

    /// Checks that the cluster can move, and notes its state. The run may have paused the cluster with an `earlier` record.
    async fn begin(&self, earlier: &Record<Move>) -> Result<Record<Move>, RunbookError> {
        let Self { source, destination, namespace, target, .. } = self;
        let owner = earlier.owner()?;
        self.refuse_lost_run(&owner).await?;
        let (cluster, roots, machines) = self.settled().await?;
        if let Some((kind, paused)) =
            roots.iter().find(|(_, root)| was_paused(root, &owner, SystemClock.now()))
        {
            let (kind, name) = (&kind.resource.kind, paused.name_any());
            return Err(refused(format!(
                "somebody has paused {kind} {name}; unpause {name} first"
            )));
        }
        let needed = roots.iter().chain(&machines);
        let needed: BTreeMap<_, _> =
            needed.map(|(kind, _)| (kind.resource.plural.clone(), kind)).collect();
        for needed in needed.values() {
            let ApiResource { api_version, plural, .. } = &needed.resource;
            let listed = needed.at(destination).api.list(&ListParams::default().limit(1)).await;
            listed.map_err(RunbookError::api(format!(
                "list {plural} of {api_version} on the destination, which must know them"
            )))?;
        }
        // A node pool of another name would join the cluster.
        for (kind, root) in roots.iter().rev().chain(&self.roots(destination).await?) {
            let name = root.name_any();
            if kind.at(destination).get(&name).await?.is_some() {
                return Err(refused(format!(
                    "the destination has another {} {}/{name}; choose another destination",
                    kind.resource.kind, target.namespace
                )));
            }
        }
        if self.namespace_on(destination).await?.is_some() {
            return Err(refused(format!(
                "the destination has a namespace {namespace} already; if it has the Lease hcp-runbook, another move uses it; otherwise, look what it holds, and delete it"
            )));
        }
        let mut permissions = self.permissions(needed.values().copied());
        permissions.clone().require(source, "source").await?;
        permissions.add("create", "namespaces", "");
        permissions.add("patch", "nodepools/status.hypershift.openshift.io", &target.namespace);
        permissions.require(destination, "destination").await?;
        self.refuse_taken_names(&roots).await?;
        let etcd = Workload::new(source, namespace, "StatefulSet", ETCD).get().await?;
        let volumes =
            etcd.as_ref().and_then(|it| it.data["spec"]["volumeClaimTemplates"].as_array());
        for volume in volumes.into_iter().flatten() {
            let Some(class) = volume["spec"]["storageClassName"].as_str() else { continue };
            let found = Api::<StorageClass>::all(destination.clone()).get_opt(class).await;
            let failed = RunbookError::api(format!("read StorageClass {class} on the destination"));
            if found.map_err(failed)?.is_none() {
                return Err(refused(format!(
                    "the destination has no StorageClass {class}, which the volumes of etcd need; create it"
                )));
            }
        }
        let members = etcd.as_ref().map_or(0, replicas_of);
        if members == 0 {
            return Err(refused(format!("{namespace} on the source has no members of etcd")));
        }
        self.refill(source).reach_members().boxed().await?;
        let others = Workload::all(source, namespace).await?;
        let others = others.into_iter().map(|(workload, replicas)| (workload.name, replicas));
        let replicas = others.chain([(ETCD.to_owned(), members)]).collect();
        let mut work = Move {
            nodes: nodes_of_pools(&roots),
            working: working(source, namespace).await?,
            hands_off: self.refill(source).hands_off().await?,
            infra_id: infra_id(&cluster),
            ..earlier.work.clone()
        };
        // A paused cluster does not follow its spec, so the values from before the pause stay.
        if marker_of(&cluster, &owner).is_none() {
            work.releases = Some(releases(&cluster));
            work.encryption = cluster.data["spec"]["secretEncryption"].clone();
            work.keys = self.key_hashes(&cluster).await?;
        }
        Ok(Record::new(cluster.uid().unwrap_or_default(), replicas, work))
    }

    /// Returns the requests that a move or its undo sends to both sides. `kinds` are those of the roots and the machines.
    fn permissions<'a>(&self, kinds: impl Iterator<Item = &'a objects::Objects>) -> Permissions {
        let mut needed = Permissions::to_refill(&self.target.namespace, &self.namespace);
        needed.add("patch delete", "namespaces", &self.namespace);
        for (verbs, resource) in NEEDED {
            needed.add(verbs, resource, &self.namespace);
        }
        for resource in ["secrets", "configmaps"] {
            needed.add("create patch", resource, &self.target.namespace);
        }
        for kind in kinds {
            let ApiResource { plural, group, .. } = &kind.resource;
            needed.add("create patch delete", &format!("{plural}.{group}"), &kind.namespace);
        }
        needed
    }
}

/// Returns the UID that no other management cluster has.
async fn identity(client: &Client, side: &str) -> Result<String, RunbookError> {
    let system = Api::<Namespace>::all(client.clone()).get("kube-system").await;
    let failed = RunbookError::api(format!("read namespace kube-system on the {side}"));
    let system = system.map_err(failed)?;
    Ok(system.uid().unwrap_or_default())
}

/// Refuses to stop one side if no operator would start the cluster on the other.
async fn refuse_dead_operator(client: &Client, side: &str) -> Result<(), RunbookError> {
    let Some(dead) = dead_operator(client, side).await? else { return Ok(()) };
    Err(refused(format!("{dead}, so the cluster could not start there; repair the operator first")))
}

/// Describes a `HyperShift` operator that is down. An operator in another namespace is not checked.
async fn dead_operator(client: &Client, side: &str) -> Result<Option<String>, RunbookError> {
    let dead = Workload::operator(client).get().await?.filter(|it| ready_of(it) == 0);
    Ok(dead.map(|_| {
        format!("Deployment {OPERATOR_NAMESPACE}/operator on the {side} has no ready pod")
    }))
}

/// Reads what the `HyperShift` operator of a management cluster supports.
async fn operator(client: &Client) -> Result<Operator, RunbookError> {
    let map = format!("ConfigMap {OPERATOR_NAMESPACE}/{SUPPORTED_VERSIONS}");
    let maps = Api::<ConfigMap>::namespaced(client.clone(), OPERATOR_NAMESPACE);
    let found = maps.get_opt(SUPPORTED_VERSIONS).await;
    let found = found.map_err(RunbookError::api(format!("read {map}")))?;
    let found = found.ok_or_else(|| {
        refused(format!(
            "the destination has no {map}, which says what its HyperShift operator supports; install the operator, or copy the ConfigMap there if the operator runs in another namespace"
        ))
    })?;
    let operator = Operator::from_config_map(&found.data.unwrap_or_default());
    operator.map_err(|error| {
        refused(format!("{map} on the destination: {error}; restart the operator, which writes it"))
    })
}

impl fmt::Display for MoveCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Record { done, undo, .. } = self.record;
        let what = if undo { "undo the move of" } else { "move" };
        writeln!(f, "{what} {} to another management cluster", self.target)?;
        write_steps(f, &Self::steps(&self.record), done, |step| match step {
            Step::Pause => Some("the operators confirm the pause"),
            Step::TryStore | Step::BackUp | Step::BackUpDestination => {
                Some("the backup is read back and verified")
            }
            Step::CopyConfiguration => {
                Some("a trial pod there reads the backup, and answers this program")
            }
            Step::StopSource | Step::StopDestination | Step::StopEtcd => {
                Some("all pods have ended")
            }
            Step::StartEtcd => Some("every member has put its data in place"),
            Step::RemoveRestore => Some("the members serve, and their hashes are equal"),
            Step::StartCluster | Step::StartSource => Some("the API is available"),
            Step::StartPools => Some(
                "all Deployments run, the machines are the same, and their nodes have found the destination",
            ),
            Step::Unpause => {
                Some("the operators confirm the end of the pause, and the controllers run")
            }
            Step::StartChecks => {
                Some("the API has its names again, and all nodes have found the source")
            }
            _ => None,
        })?;
        if let Some(bundle) =
            self.bundle.as_ref().filter(|_| !undo && done <= Step::BackUp as usize)
        {
            writeln!(
                f,
                "Steps 2 and 5 write bundles to {}; keep the newest.",
                bundle.directory.display()
            )?;
        }
        for (pool, nodes) in self.wanted_nodes(&self.record.work).iter().filter(|it| *it.1 > 0) {
            writeln!(f, "Ready nodes that NodePool {pool} must get back: {nodes}.")?;
        }
        if self.gives_up_source {
            writeln!(f, "All writes on the source since step 5 are lost.")?;
        }
        f.write_str(if self.gives_up_destination || self.record.work.is_given_up && done > 0 {
            "`undo` loses all writes on the destination. Afterwards, restart the kubelets and all other clients that have used it."
        } else if undo {
            "This move is being undone. After a stop of the control plane, the API is down until its start on the source has ended."
        } else if done >= LAST {
            "The cluster runs on the destination, and `undo` is no longer possible."
        } else {
            "The API is down from step 4 to step 11. Until step 12 has ended, `undo` brings the cluster back."
        })
    }
}

impl fmt::Debug for MoveCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MoveCluster").field("record", &self.record).finish_non_exhaustive()
    }
}
