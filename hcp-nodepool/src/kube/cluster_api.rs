//! [`ClusterApi`]: machines as objects of Cluster API.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use ::kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch,
    PatchParams, PostParams, Preconditions,
};
use ::kube::{Client, ResourceExt as _};
use hcp_core::api::{NodePool, UpgradeType};
use hcp_core::{CAPI_PAUSED, NODE_POOL};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Node as KubeNode;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::error::unless_gone;
use super::nodes::{has_drain, is_ready};
use super::revision::{Revision, is_node_part};
use super::status::is_reported;
use super::{ControllerError, Machine, MachineProvider, Machines};
use crate::drain::DrainState;
use crate::rollout::{Node, STRATEGY, Strategy, Update, Updating};
use crate::scale::REPLICAS;

/// The version in which the objects of Cluster API are read and written.
const API_VERSION: &str = "cluster.x-k8s.io/v1beta1";
/// On the template of machines: the version of their release.
const RELEASE_VERSION: &str = "hypershift.openshift.io/release-version";
/// On a `Machine`: the revision that it was created with.
const REVISION: &str = "hcp-nodepool/revision";
/// On a node: the start of its update in place.
const UPDATE_STARTED: &str = "hcp-nodepool/update-started";
/// On a `Machine`: Cluster API does not drain the node.
const NO_DRAIN: &str = "machine.cluster.x-k8s.io/exclude-node-draining";
/// On a `Machine`: it goes first when the pool shrinks.
const DELETE_FIRST: &str = "cluster.x-k8s.io/delete-machine";
/// On a `Machine`: nobody may replace it for not being ready.
const SKIP_REMEDIATION: &str = "cluster.x-k8s.io/skip-remediation";
/// On a `Machine`: the prefix of annotations whose owners must act before a drain.
const PRE_DRAIN: &str = "pre-drain.delete.hook.machine.cluster.x-k8s.io";
/// On a node: the prefix of the annotations of the machine config daemon.
const DAEMON: &str = "machineconfiguration.openshift.io";

/// Machines as objects of Cluster API.
///
/// The `MachineDeployment` with the name of the pool holds the template of new machines, as `HyperShift` writes it. The `NodePool` says who
/// creates machines:
///
/// - With the annotation [`REPLICAS`], the controller does. Every strategy works. `spec.replicas` is 0 from the start, and the annotation has
///   the number of nodes. `HyperShift` takes each release of such a pool for complete at once, and so refuses to go back a minor version.
///   The rollout waits then, and its condition names the way out.
/// - Without the annotation, Cluster API does, whenever the controller deletes a machine. This works for existing pools of `HyperShift`,
///   and for pools that scale themselves. `spec.management.replace.strategy` is `OnDelete`. A rollout cannot add extra machines, so its
///   strategy is [`Rolling`](crate::rollout::Update::Rolling) with a surge of 0.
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
/// no reboot, the soak time begins with the update.
#[derive(Clone)]
pub struct ClusterApi {
    management: Client,
    nodes: Api<KubeNode>,
    namespace: String,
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
        Self { management, nodes: Api::all(hosted), namespace: namespace.into() }
    }

    fn api(&self, kind: &str) -> Api<DynamicObject> {
        self.api_of(&json!({ "apiVersion": API_VERSION, "kind": kind }))
    }

    /// The objects with the `apiVersion` and `kind` of this object or reference.
    fn api_of(&self, object: &Value) -> Api<DynamicObject> {
        let text = |field: &str| object[field].as_str().unwrap_or_default();
        let (group, version) = text("apiVersion").split_once('/').unwrap_or_default();
        // Cluster API demands this plural of every provider.
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, text("kind")));
        Api::namespaced_with(self.management.clone(), &self.namespace, &resource)
    }

    async fn template(&self, pool: &NodePool) -> Result<Template, ControllerError> {
        let [is_ours, has_strategy] =
            [REPLICAS, STRATEGY].map(|name| pool.annotations().contains_key(name));
        let is_in_place = pool.spec.management.upgrade_type == UpgradeType::InPlace;
        let (key, pool) = (key_of(pool), pool.name_any());
        let name = format!("MachineDeployment {}/{pool}", self.namespace);
        let refused = |problem: String| Err(ControllerError::Refused(problem));
        // HyperShift writes no `MachineDeployment` for such a pool.
        if is_in_place && (is_ours || has_strategy) {
            return refused(format!(
                "HyperShift itself updates this InPlace pool; remove the annotations {STRATEGY} and {REPLICAS}, or use a Replace pool"
            ));
        } else if is_in_place {
            return Err(ControllerError::NotOurs);
        }
        let object = self.api("MachineDeployment").get_opt(&pool).await;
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
                "Cluster API keeps {kept} machines for {name}; if the controller has created machines, set spec.replicas of the NodePool to 0 and scale with the annotation {REPLICAS}; otherwise remove this annotation"
            ));
        } else if !is_ours && spec["strategy"]["type"] != "OnDelete" {
            if !has_strategy {
                return Err(ControllerError::NotOurs);
            }
            return refused(format!(
                "Cluster API rolls out {name} by itself; set the NodePool's spec.management.replace.strategy to OnDelete"
            ));
        }
        let owner = &spec["template"]["metadata"]["annotations"][NODE_POOL];
        if *owner != key {
            // Machines from this template would never count as ours.
            return refused(format!(
                "{name} makes machines for NodePool {} and not for {key}; give `ClusterApi` the control-plane namespace of the pool's own hosted cluster",
                owner.as_str().unwrap_or("(none)")
            ));
        }
        let revision = revision(&spec["template"]);
        Ok(Template { object, revision, kept: (!is_ours).then_some(kept) })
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
        let nodes = self.nodes.list(&ListParams::default()).await;
        let nodes = nodes.map_err(ControllerError::api("list the nodes"))?.items;
        let has_joined = |it: &DynamicObject| {
            it.metadata.deletion_timestamp.is_none() && it.data["status"]["nodeRef"].is_object()
        };
        if machines.iter().any(has_joined)
            && machines.iter().all(|it| node_of(it, &nodes).is_none())
        {
            // Machines without a node are deleted without a drain.
            return Err(ControllerError::Refused(format!(
                "the hosted cluster has no node of any machine in {}; connect the controller to the cluster of these machines, or delete the machines if their nodes are gone",
                self.namespace
            )));
        }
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
        ours.iter().try_for_each(|it| refuse_hook(it))?;
        if kept.is_none() && paused.is_none() {
            self.copy_timeouts(&object, &ours).await?;
        }
        let mut all = Vec::new();
        for object in ours {
            let set =
                object.owner_references().iter().find_map(|it| of_set.get(&Some(it.uid.clone())));
            if kept.is_some() && set.is_none() && object.metadata.deletion_timestamp.is_none() {
                return Err(orphan(object));
            } else if kept.is_none()
                && set.is_some()
                && object.metadata.deletion_timestamp.is_none()
            {
                // Such a machine is about to go, so no other one may be surplus because of it.
                return Err(ControllerError::Refused(format!(
                    "Cluster API has not removed machine {} of its MachineSet yet; check that Cluster API runs",
                    object.name_any()
                )));
            }
            let mut machine = machine(object, set);
            if let Some(node) = node_of(object, &nodes) {
                machine.node = Some(node.name_any());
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
            }
            all.push(machine);
        }
        let revision = if in_place { Revision(&revision).node_part().to_owned() } else { revision };
        Ok(Machines { revision, all, paused, kept, leaving })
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
        let patch = json!({ "metadata": { "annotations": {
            format!("{DAEMON}/desiredConfig"): revision, UPDATE_STARTED: now.to_string(),
        } } });
        let updated =
            self.nodes.patch_metadata(node, &PatchParams::default(), &Patch::Merge(patch)).await;
        unless_gone(updated).map_err(ControllerError::api(format!("update node {node}")))
    }
}

impl ClusterApi {
    async fn all(&self, kind: &str) -> Result<Vec<DynamicObject>, ControllerError> {
        let list = self.api(kind).list(&ListParams::default()).await;
        let failed = ControllerError::api(format!("list {kind}s in {}", self.namespace));
        Ok(list.map_err(failed)?.items)
    }

    /// Gives machines the present timeouts of their template. Cluster API does this only for the machines of a `MachineSet`.
    async fn copy_timeouts(
        &self,
        deployment: &DynamicObject,
        machines: &[&DynamicObject],
    ) -> Result<(), ControllerError> {
        let template = &deployment.data["spec"]["template"]["spec"];
        for field in ["nodeDrainTimeout", "nodeVolumeDetachTimeout"] {
            let patch = Patch::Merge(json!({ "spec": { field: template[field] } }));
            for machine in machines.iter().filter(|it| it.data["spec"][field] != template[field]) {
                let name = machine.name_any();
                let patched =
                    self.api("Machine").patch(&name, &PatchParams::default(), &patch).await;
                unless_gone(patched)
                    .map_err(ControllerError::api(format!("set {field} of machine {name}")))?;
            }
        }
        Ok(())
    }

    /// Returns an error if a `MachineSet` of the deployment reports that it cannot create machines.
    async fn check_sets(&self, deployment: &DynamicObject) -> Result<(), ControllerError> {
        for set in self.all("MachineSet").await? {
            let is_ours = set
                .owner_references()
                .iter()
                .any(|it| Some(&it.uid) == deployment.metadata.uid.as_ref());
            let mut conditions = set.data["status"]["conditions"].as_array().into_iter().flatten();
            let failed =
                conditions.find(|it| it["type"] == "MachinesCreated" && it["status"] == "False");
            if let Some(failed) = failed.filter(|_| is_ours && set.data["spec"]["replicas"] != 0) {
                let (name, why) = (set.name_any(), failed["message"].as_str().unwrap_or_default());
                return Err(ControllerError::Refused(format!(
                    "MachineSet {name} cannot create a machine: {why}; remove the cause"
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
        let source = self.api_of(&reference).get(name).await;
        let source = source.map_err(ControllerError::api(format!("read {kind} {name}")))?;
        let group = text("apiVersion").split('/').next().unwrap_or_default();
        let owner = json!({
            "apiVersion": API_VERSION, "kind": "MachineDeployment", "name": deployment.name_any(),
            "uid": deployment.uid(), "controller": true,
        });

        // HyperShift finds machines by this label when it updates their AWS tags.
        machine["metadata"]["labels"]["cluster.x-k8s.io/deployment-name"] =
            deployment.name_any().into();
        let mut infrastructure = source.data["spec"]["template"].clone();
        infrastructure["apiVersion"] = reference["apiVersion"].clone();
        infrastructure["kind"] = kind.trim_end_matches("Template").into();
        let metadata = &mut infrastructure["metadata"];
        metadata["annotations"]["cluster.x-k8s.io/cloned-from-name"] = name.into();
        metadata["annotations"]["cluster.x-k8s.io/cloned-from-groupkind"] =
            format!("{kind}.{group}").into();
        for (name, value) in machine["metadata"]["labels"].as_object().into_iter().flatten() {
            metadata["labels"][name] = value.clone();
        }
        // Cluster API makes the machine the owner. With a second one, the computer would outlive a machine that is deleted by force.

        machine["apiVersion"] = API_VERSION.into();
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
        let objects = self.api_of(&object);
        let object = serde_json::from_value(object).map_err(::kube::Error::SerdeError)?;
        objects.create(&PostParams::default(), &object).await.map(drop)
    }
}

impl fmt::Debug for ClusterApi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterApi").field("namespace", &self.namespace).finish_non_exhaustive()
    }
}

/// The error for a machine that the controller has created, if the pool has been given to Cluster API since.
fn orphan(machine: &DynamicObject) -> ControllerError {
    ControllerError::Refused(format!(
        "Cluster API would not replace machine {}, because no MachineSet owns it; set the annotation {REPLICAS} of the NodePool to the number of nodes again, or delete the machine",
        machine.name_any()
    ))
}

/// The name of a pool as its machines have it.
fn key_of(pool: &NodePool) -> String {
    format!("{}/{}", pool.namespace().unwrap_or_default(), pool.name_any())
}

fn pause(kind: &str, object: &DynamicObject) -> Option<String> {
    let by = match () {
        () if object.annotations().contains_key(CAPI_PAUSED) => {
            format!("annotation {CAPI_PAUSED}")
        }
        () if object.data["spec"]["paused"] == true => "spec.paused".to_owned(),
        () => return None,
    };
    Some(format!("{by} of {kind} {}", object.name_any()))
}

fn refuse_hook(machine: &DynamicObject) -> Result<(), ControllerError> {
    let hook = machine.annotations().keys().find(|name| name.starts_with(PRE_DRAIN));
    let Some(hook) = hook else { return Ok(()) };
    Err(ControllerError::Refused(format!(
        "Machine {} has the hook {hook}, which only Cluster API's own rollout can honour; remove the hook, or give the pool back to HyperShift",
        machine.name_any()
    )))
}

/// Reads a `Machine`. `of_set` is the revision of the `MachineSet` that owns the machine.
fn machine(object: &DynamicObject, of_set: Option<&String>) -> Machine {
    let (spec, status) = (&object.data["spec"], &object.data["status"]);
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let revision = object.annotations().get(REVISION).or(of_set).cloned().unwrap_or_default();
    let created = object.creation_timestamp().map_or(Timestamp::UNIX_EPOCH, |time| time.0);
    let mut state = Node::new(object.name_any(), revision, created);
    state.zone = text(&spec["failureDomain"]).unwrap_or_default();
    state.deleting = object.metadata.deletion_timestamp.as_ref().map(|time| time.0);
    state.delete_first = object.annotations().contains_key(DELETE_FIRST);
    state.skip_repair = object.annotations().contains_key(SKIP_REMEDIATION);
    let mut conditions = status["conditions"].as_array().into_iter().flatten();
    let unready = conditions.find(|it| it["type"] == "Ready" && it["status"] == "False");
    state.problem =
        text(&status["failureMessage"]).or_else(|| unready.and_then(|it| text(&it["message"])));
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

/// Reads the state of an update in place, if there has been one. The update changes the configuration of the node, and not its machine.
fn read_update(state: &mut Node, node: &KubeNode) {
    let annotation = |name: &str| node.annotations().get(&format!("{DAEMON}/{name}")).cloned();
    let (current, desired) = (annotation("currentConfig"), annotation("desiredConfig"));
    let started = node.annotations().get(UPDATE_STARTED);
    // A node that has registered again has lost the annotation, but its daemon still reports a release and a hash.
    if started.is_none() && !current.as_deref().is_some_and(is_node_part) {
        return;
    }
    let progress = annotation("state");
    // The daemon also reports a file that somebody has changed, long after the update. Such a node works.
    let has_drifted = progress.as_deref() == Some("Degraded") && !has_drain(node);
    let done =
        current == desired && (has_drifted || progress.as_deref().is_none_or(|it| it == "Done"));
    let started = started.and_then(|it| it.parse().ok()).unwrap_or(state.created);
    if done {
        // The node stays ready during an update without a reboot, and has to prove itself afterwards nevertheless.
        state.since = started.max(state.created);
    } else if let Some(to) = desired {
        state.updating = Some(Updating::new(to, started));
    }
    if let Some(current) = current {
        state.revision = Revision(&state.revision).with_node_part(&current);
    }
    if progress.as_deref() == Some("Degraded") {
        state.problem = annotation("reason");
    }
}

/// The name of what a template describes: its release, a hash of the nodes' configuration, and one of the machines' settings.
///
/// Source: Cluster API, `MachineTemplateUpToDate`.
fn revision(template: &Value) -> String {
    let spec = &template["spec"];
    // Cluster API itself changes the version and the namespace in a reference.
    let reference = |it: &Value| {
        let group = it["apiVersion"].as_str().and_then(|version| version.split('/').next());
        json!([group, it["kind"], it["name"]])
    };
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
mod released;
