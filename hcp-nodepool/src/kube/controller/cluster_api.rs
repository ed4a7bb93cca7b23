//! [`ClusterApi`]: machines as objects of Cluster API.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ::kube::api::{
    Api, DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams, Preconditions,
};
use ::kube::{Client, ResourceExt as _};
use hcp_core::ShellCommand;
use hcp_core::api::{NodePool, UpgradeType};
use hcp_core::{NODE_POOL, list_in_pages};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Node as KubeNode;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::in_place::{self, read_update};
use super::revision::Revision;
use super::status::is_reported;
use crate::capi::{self, PRE_DRAIN, key_of, pause};
use crate::diagnosis::{self, Cause};
use crate::drain::DrainState;
use crate::handover::Handover;
use crate::kube::drain::tenant;
use crate::kube::error::unless_gone;
use crate::kube::versions::{self, V1BETA1, V1BETA2};
use crate::kube::{ControllerError, Machine, MachineProvider, Machines, PendingWrite};
use crate::node::is_ready;
use crate::rollout::{Node, STRATEGY, Strategy, Update};
use crate::scale::REPLICAS;

/// On the template of machines: the version of their release.
const RELEASE_VERSION: &str = "hypershift.openshift.io/release-version";
/// On a `Machine`: the revision that it was created with.
const REVISION: &str = "hcp-nodepool/revision";
/// On a `Machine`: Cluster API does not drain the node.
const NO_DRAIN: &str = "machine.cluster.x-k8s.io/exclude-node-draining";
/// On a `Machine`: it goes first when the pool shrinks.
const DELETE_FIRST: &str = "cluster.x-k8s.io/delete-machine";
/// On a `Machine`: nobody may replace it for not being ready.
const SKIP_REMEDIATION: &str = "cluster.x-k8s.io/skip-remediation";

/// Machines as objects of Cluster API.
///
/// The `MachineDeployment` with the name of the pool holds the template of new machines, as `HyperShift` writes it. The `NodePool` says who
/// creates machines:
///
/// - With the annotation [`REPLICAS`], the controller does. Every strategy works. `spec.replicas` is 0 from the start, and the annotation has
///   the number of nodes. `HyperShift` takes each release of such a pool for complete at once, and so refuses to go back a minor version.
///   The rollout waits then, and its condition names the way out. `HyperShift` counts 0 replicas for such a pool.
/// - Without the annotation, Cluster API does, whenever the controller deletes a machine. This works for existing pools of `HyperShift`,
///   and for pools that scale themselves. `spec.management.replace.strategy` is `OnDelete`. A rollout cannot add extra machines, so its
///   strategy is [`Rolling`](crate::rollout::Update::Rolling) with a surge of 0. [`Handover`] has the patches.
///
/// `HyperShift` itself updates all other pools, and those with `upgradeType: InPlace`. The controller leaves them alone. To update in place
/// with the controller, use `upgradeType: Replace`, the annotation [`REPLICAS`] and the strategy `inPlace`.
///
/// If Cluster API creates the machines, `autoRepair` is left to its health check, unless the strategy sets another `repairAfter`.
/// The health check works even then: only `autoRepair: false` turns it off. Cluster API repairs no outdated machines, so the controller
/// does if the pool has the annotation [`STRATEGY`].
///
/// The controller drains a node before it deletes the machine, and reads neither `MachineDrainRules` nor the annotation
/// `exclude-node-draining`. A pre-drain hook needs the opposite
/// order, so the controller refuses the pool while a machine has one.
///
/// An update in place sets the annotation `machineconfiguration.openshift.io/desiredConfig` of the node to the revision. Something on the
/// node has to follow it and report in `currentConfig`, `state` and `reason`, as OpenShift's machine config daemon does. If the update needs
/// no reboot, the soak time begins with the update. HyperShift starts no daemon for these pools. Until one has set `state`, no node is cordoned.
///
/// The objects are read and written in `v1beta1` as long as it is served, and in `v1beta2` afterwards.
#[derive(Clone)]
pub struct ClusterApi {
    management: Client,
    nodes: Api<KubeNode>,
    namespace: String,
    /// `true` once discovery has shown that `v1beta1` is not served.
    needs_v1beta2: Arc<AtomicBool>,
}

/// The object that holds the template of a pool, and how it is used.
struct Template {
    object: DynamicObject,
    revision: String,
    kept: Option<u32>,
}

impl ClusterApi {
    /// The machines in this control-plane namespace of the management cluster. Their nodes are in the hosted cluster.
    #[must_use]
    pub fn new(management: Client, hosted: Client, namespace: impl Into<String>) -> Self {
        Self {
            management,
            nodes: Api::all(hosted),
            namespace: namespace.into(),
            needs_v1beta2: Arc::default(),
        }
    }

    fn version(&self) -> &'static str {
        if self.needs_v1beta2.load(Ordering::Relaxed) { V1BETA2 } else { V1BETA1 }
    }

    fn api(&self, kind: &str) -> Api<DynamicObject> {
        self.api_of(self.version(), kind)
    }

    fn api_of(&self, api_version: &str, kind: &str) -> Api<DynamicObject> {
        versions::objects(&self.management, &self.namespace, api_version, kind)
    }

    /// Reads a `MachineDeployment`. Each pass begins here, so a running controller notices when its version is no longer served.
    async fn deployment(&self, name: &str) -> ::kube::Result<Option<DynamicObject>> {
        match self.api("MachineDeployment").get(name).await {
            Err(::kube::Error::Api(status)) if status.code == 404 => {}
            read => return read.map(Some),
        }
        let served = versions::served(&self.management).await?;
        self.needs_v1beta2.store(served == [V1BETA2], Ordering::Relaxed);
        self.api("MachineDeployment").get_opt(name).await
    }

    async fn template(&self, pool: &NodePool) -> Result<Template, ControllerError> {
        let [is_ours, has_strategy] =
            [REPLICAS, STRATEGY].map(|name| pool.annotations().contains_key(name));
        let is_in_place = pool.spec.management.upgrade_type == UpgradeType::InPlace;
        let key = key_of(pool);
        let name = format!("MachineDeployment {}/{}", self.namespace, pool.name_any());
        let refused = |problem: String| Err(ControllerError::Refused(problem));
        // HyperShift writes no `MachineDeployment` for such a pool.
        if is_in_place && (is_ours || has_strategy) {
            return refused(format!(
                "HyperShift itself updates this InPlace pool, so this controller cannot roll it \
                 out; remove the annotations {STRATEGY} and {REPLICAS} from the NodePool, or use a \
                 Replace pool"
            ));
        } else if is_in_place {
            return Err(ControllerError::NotOurs);
        }
        let object = self.deployment(&pool.name_any()).await;
        let Some(object) = object.map_err(ControllerError::api(format!("read {name}")))? else {
            if !is_ours && !has_strategy {
                return Err(ControllerError::NotOurs);
            }
            return refused(format!("{name} does not exist; wait until HyperShift has created it"));
        };
        let spec = &object.data["spec"];
        let kept = u32::try_from(spec["replicas"].as_u64().unwrap_or(1)).unwrap_or(u32::MAX);
        if is_ours && kept > 0 {
            return refused(format!(
                "Cluster API keeps {kept} machines for {name}, but the NodePool's annotation \
                 {REPLICAS} tells the hcp-nodepool controller to create the machines, and only one \
                 of the two may do so; if that controller has already created Machines (no \
                 MachineSet owns those), set spec.replicas of the NodePool to 0 and scale with the \
                 annotation {REPLICAS}; otherwise remove this annotation"
            ));
        } else if !is_ours && !capi::is_on_delete(&object) {
            if !has_strategy {
                return Err(ControllerError::NotOurs);
            }
            return refused(format!(
                "Cluster API rolls out {name} by itself, so the hcp-nodepool controller cannot \
                 follow the NodePool's annotation {STRATEGY}; {}",
                handover(pool)
            ));
        }
        let owner = &spec["template"]["metadata"]["annotations"][NODE_POOL];
        if *owner != key {
            // Machines from this template would never count as ours.
            return refused(format!(
                "{name} makes machines for NodePool {} and not for {key}; correct the code of \
                 the program that runs the hcp-nodepool controller: it must give the Rust type \
                 `ClusterApi` the control-plane namespace of the pool's own hosted cluster",
                owner.as_str().unwrap_or("(none)")
            ));
        }
        let revision = revision(&spec["template"]);
        Ok(Template { object, revision, kept: (!is_ours).then_some(kept) })
    }

    fn refuse_other_cluster(
        &self,
        machines: &[DynamicObject],
        nodes: &[KubeNode],
    ) -> Result<(), ControllerError> {
        let has_joined = |it: &DynamicObject| {
            it.metadata.deletion_timestamp.is_none() && it.data["status"]["nodeRef"].is_object()
        };
        if machines.iter().any(has_joined) && machines.iter().all(|it| node_of(it, nodes).is_none())
        {
            // Machines without a node are deleted without a drain.
            return Err(ControllerError::Refused(format!(
                "the hosted cluster has no node of any machine in the namespace {}, so the \
                 controller may be connected to the wrong cluster; connect the controller to the \
                 hosted cluster that these machines have joined, or delete the machines if their \
                 nodes are gone",
                self.namespace
            )));
        }
        Ok(())
    }
}

impl MachineProvider for ClusterApi {
    async fn list(&self, pool: &NodePool) -> Result<Machines, ControllerError> {
        let Template { object, revision, kept } = match self.template(pool).await {
            Err(ControllerError::NotOurs) if is_reported(pool.conditions()) => {
                let is_own = |it: &&DynamicObject| {
                    it.annotations().get(NODE_POOL) == Some(&key_of(pool))
                        && it.annotations().contains_key(REVISION)
                        && it.metadata.deletion_timestamp.is_none()
                };
                let machines = self.all("Machine").await?;
                return Err(machines.iter().find(is_own).map_or(ControllerError::NotOurs, orphan));
            }
            template => template?,
        };
        let in_place =
            Strategy::of(pool).is_ok_and(|it| matches!(it.update, Update::InPlace { .. }));
        let [ours, usual] =
            [Strategy::of(pool), Strategy::of_spec(pool)].map(|it| it.ok()?.repair_after);
        let has_strategy = pool.annotations().contains_key(STRATEGY);
        let has_health_check = kept.is_some() && ours == usual;
        // In this order, the set of every machine is known.
        let (machines, sets) = (self.all("Machine").await?, self.all("MachineSet").await?);
        let nodes = tenant::nodes(&self.nodes, &ListParams::default(), |_| true).await?;
        self.refuse_other_cluster(&machines, &nodes)?;
        let of_set =
            sets.iter().map(|set| (set.uid(), self::revision(&set.data["spec"]["template"])));
        let of_set: BTreeMap<_, _> = of_set.collect();
        let key = key_of(pool);
        let mut paused =
            self.pause_of_cluster(&object).await?.or_else(|| pause("MachineDeployment", &object));
        let (ours, others): (Vec<_>, Vec<_>) =
            machines.iter().partition(|it| it.annotations().get(NODE_POOL) == Some(&key));
        let name_of = |it: &&DynamicObject| node_of(it, &nodes).map(KubeNode::name_any);
        let drained = others.iter().filter(|it| !it.annotations().contains_key(NO_DRAIN));
        let deleted =
            drained.filter_map(|it| Some((it, it.metadata.deletion_timestamp.as_ref()?.0)));
        let leaving = deleted.filter_map(|(it, since)| Some((name_of(it)?, since))).collect();
        let taken: BTreeSet<_> = ours.iter().filter_map(name_of).collect();
        let free = nodes.iter().filter(|it| !taken.contains(&it.name_any()));
        paused = paused.or_else(|| ours.iter().find_map(|it| pause("Machine", it)));
        ours.iter().try_for_each(|it| refuse_hook(it, pool))?;
        let mut writes =
            if kept.is_none() { self.new_timeouts(&object, &ours) } else { Vec::new() };
        let evicts_skipped_pods =
            !in_place && !ours.iter().any(|machine| capi::reads_drain_label(machine));
        let (mut all, mut without_daemon) = (Vec::new(), Vec::new());
        for object in ours {
            let set =
                object.owner_references().iter().find_map(|it| of_set.get(&Some(it.uid.clone())));
            refuse_other_owner(object, kept.is_some(), set.is_some())?;
            let mut machine = machine(object, set);
            let node = node_of(object, &nodes);
            if let Some(node) = node {
                machine.node = Some(node.name_any());
                if let Some(patch) = in_place::withdrawal(node, &machine.state.revision, &revision)
                {
                    writes.push(PendingWrite::WithdrawUpdate { node: node.name_any(), patch });
                }
                read_update(&mut machine.state, node);
                machine.state.since = machine.state.since.max(returned(object, node));
            } else {
                machine.state.since = vanished(object).unwrap_or(machine.state.since);
                let possible = free.clone().filter(|node| may_run_on(object, node, pool));
                machine.possible_nodes = possible.map(KubeNode::name_any).collect();
            }
            // Only the node knew the revision of its update. It may register again, so the machine must not go for being outdated.
            let is_unknown = in_place && machine.node.is_none() && vanished(object).is_some();
            let state = &mut machine.state;
            // The name of the release is only metadata, and no reason to replace a node.
            if is_unknown
                || Revision(&state.revision).config_hash() == Revision(&revision).config_hash()
            {
                state.revision =
                    Revision(&state.revision).with_node_part(Revision(&revision).node_part());
            }
            state.skip_repair |= has_health_check && (state.revision == revision || !has_strategy);
            if in_place {
                state.old_machine =
                    Revision(&state.revision).machine_hash() != Revision(&revision).machine_hash();
                state.revision = Revision(&state.revision).node_part().to_owned();
                let is_due =
                    state.deleting.is_none() && state.revision != Revision(&revision).node_part();
                if is_due && node.is_some_and(in_place::lacks_daemon) {
                    without_daemon.push(state.name.clone());
                }
            }
            all.push(machine);
        }
        let revision = if in_place { Revision(&revision).node_part().to_owned() } else { revision };
        Ok(Machines {
            revision,
            all,
            paused,
            kept,
            leaving,
            without_daemon,
            writes,
            evicts_skipped_pods,
        })
    }

    async fn create(
        &self,
        pool: &NodePool,
        revision: &str,
        count: u32,
    ) -> Result<(), ControllerError> {
        let template = self.template(pool).await?;
        if template.kept.is_some() {
            return self.check_sets(&template.object).await;
        }
        // If the template has changed, the next pass plans for the new one.
        if !template.revision.starts_with(revision) {
            return Ok(());
        }
        let (infrastructure, machine) = self.blueprint(&template).await?;
        let machines = self.all("Machine").await?;
        let number =
            |machine: &DynamicObject| machine.name_any().rsplit('-').next()?.parse::<u32>().ok();
        let mut last = u64::from(machines.iter().filter_map(number).max().unwrap_or_default());
        let mut created = 0;
        while created < count {
            last += 1;
            let name = format!("{}-{}-{last}", pool.name_any(), hash(&template.revision));
            let was_free = self.create_one(&name, infrastructure.clone(), machine.clone()).await;
            created += u32::from(
                was_free.map_err(ControllerError::api(format!("create machine {name}")))?,
            );
        }
        Ok(())
    }

    async fn delete(&self, machine: &Machine) -> Result<(), ControllerError> {
        let (name, machines) = (&machine.state.name, self.api("Machine"));
        let failed = || ControllerError::api(format!("delete machine {name}"));
        let same =
            Preconditions { resource_version: Some(machine.resource_version.clone()), uid: None };
        let parameters = DeleteParams::default().preconditions(same);
        unless_gone(machines.delete(name, &parameters).await).map_err(failed())?;
        // Cluster API drains the node again, which protects it if somebody uncordons it. After a timeout, it would wait a second time.
        if machine.state.drain.as_ref().is_none_or(|drain| drain.state != DrainState::TimedOut) {
            return Ok(());
        }
        let patch = json!({ "metadata": { "annotations": { NO_DRAIN: "" } } });
        let patched =
            machines.patch_metadata(name, &PatchParams::default(), &Patch::Merge(patch)).await;
        unless_gone(patched).map_err(failed())
    }

    async fn update(
        &self,
        machine: &Machine,
        revision: &str,
        now: Timestamp,
    ) -> Result<(), ControllerError> {
        let Some(node) = &machine.node else { return Ok(()) };
        let patch = in_place::request(revision, now);
        let updated =
            self.nodes.patch_metadata(node, &PatchParams::default(), &Patch::Merge(patch)).await;
        unless_gone(updated).map_err(ControllerError::api(format!("update node {node}")))
    }
}

impl ClusterApi {
    async fn all(&self, kind: &str) -> Result<Vec<DynamicObject>, ControllerError> {
        let list = list_in_pages(&self.api(kind), &ListParams::default(), Some).await;
        let failed = ControllerError::api(format!("list {kind}s in {}", self.namespace));
        list.map_err(failed)
    }

    /// Returns the writes that give machines the present timeouts of their template. Cluster API
    /// does this only for the machines of a `MachineSet`.
    fn new_timeouts(
        &self,
        deployment: &DynamicObject,
        machines: &[&DynamicObject],
    ) -> Vec<PendingWrite> {
        let version = self.version();
        let wanted = timeouts(&deployment.data["spec"]["template"]["spec"], version);
        let outdated =
            machines.iter().filter(|machine| timeouts(&machine.data["spec"], version) != wanted);
        let write = |machine: &&DynamicObject| PendingWrite::MachineTimeouts {
            api_version: version.to_owned(),
            namespace: self.namespace.clone(),
            name: machine.name_any(),
            patch: json!({ "spec": wanted }),
        };
        outdated.map(write).collect()
    }

    /// Returns an error if a `MachineSet` of the deployment reports that it cannot create machines.
    async fn check_sets(&self, deployment: &DynamicObject) -> Result<(), ControllerError> {
        for set in self.all("MachineSet").await? {
            let is_ours = set
                .owner_references()
                .iter()
                .any(|it| Some(&it.uid) == deployment.metadata.uid.as_ref());
            if let Some(failed) = capi::creation_failure(&set).filter(|_| is_ours) {
                let (name, why) = (set.name_any(), failed.redacted_message());
                return Err(ControllerError::Refused(format!(
                    "MachineSet {name} cannot create a machine: {why}; correct this error, which the \
                     MachineSet's conditions report"
                )));
            }
        }
        Ok(())
    }

    /// The pause of the `Cluster` to which a `MachineDeployment` belongs. `HyperShift` sets it while the `HostedCluster` is paused.
    async fn pause_of_cluster(
        &self,
        deployment: &DynamicObject,
    ) -> Result<Option<String>, ControllerError> {
        let name = deployment.data["spec"]["clusterName"].as_str().unwrap_or_default();
        let cluster = self.api("Cluster").get_opt(name).await;
        let cluster = cluster.map_err(ControllerError::api(format!("read Cluster {name}")))?;
        Ok(cluster.and_then(|cluster| pause("Cluster", &cluster)))
    }

    /// The objects of a new machine, except for their names: its infrastructure, from a template, and the `Machine`.
    async fn blueprint(&self, template: &Template) -> Result<(Value, Value), ControllerError> {
        let deployment = &template.object;
        let mut machine = deployment.data["spec"]["template"].clone();
        let reference = machine["spec"]["infrastructureRef"].clone();
        let text = |field: &str| reference[field].as_str().unwrap_or_default();
        let (kind, name) = (text("kind"), text("name"));
        let version = versions::of_reference(&self.management, &reference).await;
        let version =
            version.map_err(ControllerError::api(format!("find the version of {kind}")))?;
        let source = self.api_of(&version, kind).get(name).await;
        let source = source.map_err(ControllerError::api(format!("read {kind} {name}")))?;
        let group = versions::group_of(&reference).unwrap_or_default();
        let owner = json!({
            "apiVersion": self.version(), "kind": "MachineDeployment", "name": deployment.name_any(),
            "uid": deployment.uid(), "controller": true,
        });

        // HyperShift finds machines by this label when it updates their AWS tags.
        machine["metadata"]["labels"]["cluster.x-k8s.io/deployment-name"] =
            deployment.name_any().into();
        let mut infrastructure = source.data["spec"]["template"].clone();
        infrastructure["apiVersion"] = version.into();
        infrastructure["kind"] = kind.trim_end_matches("Template").into();
        let metadata = &mut infrastructure["metadata"];
        metadata["annotations"]["cluster.x-k8s.io/cloned-from-name"] = name.into();
        metadata["annotations"]["cluster.x-k8s.io/cloned-from-groupkind"] =
            format!("{kind}.{group}").into();
        for (name, value) in machine["metadata"]["labels"].as_object().into_iter().flatten() {
            metadata["labels"][name] = value.clone();
        }
        // Cluster API makes the machine the owner. With a second one, the computer would outlive a machine that is deleted by force.

        machine["apiVersion"] = self.version().into();
        machine["kind"] = "Machine".into();
        machine["metadata"]["annotations"][REVISION] = template.revision.as_str().into();
        machine["metadata"]["ownerReferences"] = json!([owner]);
        machine["spec"]["infrastructureRef"]["kind"] = infrastructure["kind"].clone();
        Ok((infrastructure, machine))
    }

    /// Creates a machine as a `MachineSet` does: first its infrastructure, and then the `Machine`. Returns `false` if the
    /// infrastructure of an earlier machine still has this name.
    async fn create_one(
        &self,
        name: &str,
        mut infrastructure: Value,
        mut machine: Value,
    ) -> ::kube::Result<bool> {
        infrastructure["metadata"]["name"] = name.into();
        machine["metadata"]["name"] = name.into();
        machine["spec"]["infrastructureRef"]["name"] = name.into();
        match self.create_object(infrastructure).await {
            Err(::kube::Error::Api(status))
                if status.message.starts_with("object is being deleted") =>
            {
                return Ok(false);
            }
            // The process was killed before it created the machine. The name says that the template is the same.
            Err(::kube::Error::Api(status)) if status.reason == "AlreadyExists" => {}
            created => created?,
        }
        self.create_object(machine).await.map(|()| true)
    }

    async fn create_object(&self, object: Value) -> ::kube::Result<()> {
        let text = |field: &str| object[field].as_str().unwrap_or_default();
        let objects = self.api_of(text("apiVersion"), text("kind"));
        let object = serde_json::from_value(object).map_err(::kube::Error::SerdeError)?;
        objects.create(&PostParams::default(), &object).await.map(drop)
    }
}

impl fmt::Debug for ClusterApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterApi").field("namespace", &self.namespace).finish_non_exhaustive()
    }
}

/// Returns the timeouts in the spec of a machine, as a merge patch.
fn timeouts(spec: &Value, version: &str) -> Value {
    let pick = |parent: &Value, fields: [&str; 2]| {
        Value::from_iter(fields.map(|field| (field, parent[field].clone())))
    };
    if version == V1BETA1 {
        return pick(spec, ["nodeDrainTimeout", "nodeVolumeDetachTimeout"]);
    }
    let mut deletion =
        pick(&spec["deletion"], ["nodeDrainTimeoutSeconds", "nodeVolumeDetachTimeoutSeconds"]);
    // The API server refuses an empty `deletion`. This is Cluster API's default.
    deletion["nodeDeletionTimeoutSeconds"] =
        spec["deletion"]["nodeDeletionTimeoutSeconds"].as_u64().unwrap_or(10).into();
    json!({ "deletion": deletion })
}

/// Returns the commands that give a pool to the controller, and back.
fn handover(pool: &NodePool) -> String {
    let (namespace, name) = (pool.namespace().unwrap_or_default(), pool.name_any());
    let patch = |body: &Value| {
        let command =
            ShellCommand::kubectl(&namespace).words("patch nodepools.hypershift.openshift.io");
        command.arg(&name).words("--type merge").flag("-p", body)
    };
    match Handover::of(pool) {
        Ok(Handover { to_controller, to_hypershift }) => format!(
            "choose one: to give the pool to that controller, run `{}`; to leave it to Cluster \
             API and remove the annotation, run `{}`",
            patch(&to_controller),
            patch(&to_hypershift)
        ),
        Err(error) => error.to_string(),
    }
}

/// The error for a machine that the controller has created, if the pool has been given to Cluster API since.
fn orphan(machine: &DynamicObject) -> ControllerError {
    ControllerError::Refused(format!(
        "Cluster API would not replace machine {}, which no MachineSet owns: the hcp-nodepool \
         controller made it before Cluster API took over the pool's machines; delete the machine, \
         or give them back to that controller: set the NodePool's annotation {REPLICAS} to the \
         desired size of the whole pool",
        machine.name_any()
    ))
}

/// Returns an error if the machine was created by somebody who no longer keeps the pool's machines.
fn refuse_other_owner(
    machine: &DynamicObject,
    is_kept: bool,
    has_set: bool,
) -> Result<(), ControllerError> {
    if is_kept == has_set || machine.metadata.deletion_timestamp.is_some() {
        return Ok(());
    } else if is_kept {
        return Err(orphan(machine));
    }
    // Such a machine is about to go, so no other one may be surplus because of it.
    Err(ControllerError::Refused(format!(
        "Cluster API has not yet deleted machine {}, which one of its MachineSets still owns; check that \
         Cluster API runs",
        machine.name_any()
    )))
}

fn refuse_hook(machine: &DynamicObject, pool: &NodePool) -> Result<(), ControllerError> {
    let hook = machine.annotations().keys().find(|name| name.starts_with(PRE_DRAIN));
    let Some(hook) = hook else { return Ok(()) };
    // A pool whose machines the controller creates cannot be handed over.
    let other_way = if pool.annotations().contains_key(REPLICAS) {
        ""
    } else {
        ", or give the pool back to HyperShift: in the NodePool, remove the annotation \
         hcp-nodepool/strategy, and set spec.management.replace to the strategy RollingUpdate \
         with rollingUpdate limits"
    };
    Err(ControllerError::Refused(format!(
        "Machine {} has the hook {hook} (a pre-drain annotation), which the hcp-nodepool \
         controller that rolls this pool cannot honour; remove that annotation{other_way}",
        machine.name_any()
    )))
}

/// Reads a `Machine`. `of_set` is the revision of the `MachineSet` that owns the machine.
fn machine(object: &DynamicObject, of_set: Option<&String>) -> Machine {
    let spec = &object.data["spec"];
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let revision = object.annotations().get(REVISION).or(of_set).cloned().unwrap_or_default();
    let created = object.creation_timestamp().map_or(Timestamp::UNIX_EPOCH, |time| time.0);
    let mut state = Node::new(object.name_any(), revision, created);
    state.zone = text(&spec["failureDomain"]).unwrap_or_default();
    state.deleting = object.metadata.deletion_timestamp.as_ref().map(|time| time.0);
    state.delete_first = object.annotations().contains_key(DELETE_FIRST);
    state.skip_repair = object.annotations().contains_key(SKIP_REMEDIATION);
    state.problem = match diagnosis::machine::hold(object, &[]).map(|hold| hold.cause) {
        None | Some(Cause::ClusterApiBehind { .. }) => {
            capi::unmet(object, "Ready").as_ref().map(capi::cause)
        }
        Some(cause) => Some(cause.to_string()),
    };
    let resource_version = object.resource_version().unwrap_or_default();
    Machine { resource_version, ..Machine::new(state) }
}

/// Returns the time since which a `Machine` lacks the node that it had, or `None` if it never had one.
///
/// Source: Cluster API, `reconcileNode`.
fn vanished(machine: &DynamicObject) -> Option<Timestamp> {
    let status = Some(&machine.data["status"]).filter(|status| status["nodeRef"].is_object())?;
    let health = status["conditions"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|it| it["type"] == "NodeHealthy");
    match health {
        // Cluster API has not noticed yet.
        Some(health) if health["status"] == "True" => Some(Timestamp::MAX),
        Some(health) => health["lastTransitionTime"].as_str()?.parse().ok(),
        None => machine.creation_timestamp()?.0.checked_add(SignedDuration::from_secs(1)).ok(),
    }
}

/// Finds the node of a `Machine`: by its `providerID`, which a restore from a backup keeps, or else by the name in the status. A node with
/// this name belongs to another machine if it has another `providerID`, or if it is older than the machine.
fn node_of<'a>(machine: &DynamicObject, nodes: &'a [KubeNode]) -> Option<&'a KubeNode> {
    let id = machine.data["spec"]["providerID"].as_str();
    let name = machine.data["status"]["nodeRef"]["name"].as_str();
    let created = |time: Option<Time>| time.map(|time| time.0);
    let is_named = |node: &&KubeNode| {
        node.metadata.name.as_deref() == name
            && (id.is_none() || provider_id(node).is_none())
            && created(node.creation_timestamp()) >= created(machine.creation_timestamp())
    };
    // A computer may have registered again under another name.
    let by_id = nodes.iter().filter(|node| id.is_some() && provider_id(node) == id);
    let by_id = by_id.max_by_key(|node| (is_ready(node), node.metadata.name.as_deref() == name));
    by_id.or_else(|| nodes.iter().find(is_named))
}

/// Returns `true` if a node without a machine may be that of this one. `HyperShift` labels a node only after Cluster API has linked it.
fn may_run_on(machine: &DynamicObject, node: &KubeNode, pool: &NodePool) -> bool {
    let is_younger = node.creation_timestamp() >= machine.creation_timestamp();
    node.labels().get(NODE_POOL).map_or(is_younger, |it| *it == pool.name_any())
        && !(machine.data["spec"]["providerID"].is_string() && provider_id(node).is_some())
}

/// Returns the time at which the kubelet of a machine has registered again, or the earliest time if it has not.
fn returned(machine: &DynamicObject, node: &KubeNode) -> Timestamp {
    let first = machine.data["status"]["nodeRef"]["uid"].as_str();
    let is_new = first.is_some() && first != node.metadata.uid.as_deref();
    node.creation_timestamp().filter(|_| is_new).map_or(Timestamp::MIN, |time| time.0)
}

fn provider_id(node: &KubeNode) -> Option<&str> {
    node.spec.as_ref()?.provider_id.as_deref()
}

/// The name of what a template describes: its release, a hash of the nodes' configuration, and one of the machines' settings.
///
/// Source: Cluster API, `MachineTemplateUpToDate`.
fn revision(template: &Value) -> String {
    let spec = &template["spec"];
    // Cluster API itself changes the version and the namespace in a reference.
    let reference = |it: &Value| json!([versions::group_of(it), it["kind"], it["name"]]);
    let bootstrap = &spec["bootstrap"];
    let configuration =
        json!([spec["version"], bootstrap["dataSecretName"], reference(&bootstrap["configRef"])]);
    let machine = json!([reference(&spec["infrastructureRef"]), spec["failureDomain"]]);
    let hashes = [configuration, machine].map(|part| hash(&part.to_string())).join("-");
    match template["metadata"]["annotations"][RELEASE_VERSION].as_str() {
        Some(release) => format!("{release}-{hashes}"),
        None => hashes,
    }
}

fn hash(text: &str) -> String {
    let digest = Sha256::digest(text);
    format!("{:08x}", u32::from_be_bytes([digest[0], digest[1], digest[2], digest[3]]))
}

#[cfg(test)]
mod tests;
