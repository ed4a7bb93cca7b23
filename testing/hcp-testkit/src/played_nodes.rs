//! [`PlayedNodes`]: simulated machines, nodes and pods of a hosted cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use futures_util::future::BoxFuture;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Node, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch,
    PatchParams, PostParams,
};
use kube::core::NamespaceResourceScope;
use kube::{Client, Resource, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::TestkitError;
use crate::changes::Changes;
use crate::client::POLL;

/// The number of pods of each application. Its budget allows one of them to be missing.
const REPLICAS: u8 = 2;
/// The shortest time between two ticks of [`PlayedNodes::run`].
const TICK: Duration = Duration::from_millis(300);
/// The group and version of the machines' infrastructure.
const INFRASTRUCTURE: (&str, &str) = ("capi-provider.agent-install.openshift.io", "v1beta1");
/// The label of a node that contains the name of its pool.
const POOL_LABEL: &str = "hypershift.openshift.io/nodePool";
const DAEMON: &str = "machineconfiguration.openshift.io";

/// A simulation of Cluster API, the kubelets and the controllers of pods for one node pool, on a
/// [`KubeEnv`](crate::KubeEnv).
///
/// Changes only happen in [`Self::tick`]. Each call turns new machines into nodes, restarts evicted pods
/// on other nodes, and removes deleted machines.
pub struct PlayedNodes {
    client: Client,
    namespace: String,
    pool: String,
    apps: usize,
    /// The release with which nodes do not become ready.
    pub broken_release: Option<String>,
    /// `true` if the nodes run a daemon that updates them in place.
    pub has_daemon: bool,
}

impl PlayedNodes {
    /// Returns the definitions of Cluster API's objects.
    ///
    /// # Errors
    /// The definitions do not fit the version of Kubernetes.
    pub fn definitions() -> serde_json::Result<Vec<CustomResourceDefinition>> {
        let capi = ["Cluster", "Machine", "MachineSet", "MachineDeployment"];
        let capi = capi.map(|kind| ("cluster.x-k8s.io", kind));
        let agent = ["AgentMachine", "AgentMachineTemplate"].map(|kind| (INFRASTRUCTURE.0, kind));
        let definition = |(group, kind): (&str, &str)| {
            let plural = format!("{}s", kind.to_lowercase());
            let schema = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
            let definition = json!({
                "metadata": { "name": format!("{plural}.{group}") },
                "spec": {
                    "group": group, "scope": "Namespaced", "names": { "kind": kind, "plural": plural },
                    "versions": [{
                        "name": "v1beta1", "served": true, "storage": true,
                        "schema": { "openAPIV3Schema": schema }, "subresources": { "status": {} },
                    }],
                },
            });
            serde_json::from_value(definition)
        };
        capi.into_iter().chain(agent).map(definition).collect()
    }

    /// Simulates the `NodePool` `pool`, such as `clusters/workers`, in this control-plane namespace. The pool runs
    /// `apps` applications with two pods each.
    #[must_use]
    pub fn new(client: Client, namespace: &str, pool: &str, apps: usize) -> Self {
        let (namespace, pool) = (namespace.to_owned(), pool.to_owned());
        Self { client, namespace, pool, apps, broken_release: None, has_daemon: true }
    }

    /// Writes the template of the machines, as `HyperShift` does for a new release. The simulated Cluster API creates
    /// machines until the pool has `replicas`.
    ///
    /// # Errors
    /// [`TestkitError`] if the server refuses an object.
    #[must_use]
    pub fn set_release<'a>(
        &'a self,
        release: &'a str,
        replicas: usize,
    ) -> BoxFuture<'a, Result<(), TestkitError>> {
        Box::pin(self.write_template(release, replicas))
    }

    async fn write_template(&self, release: &str, replicas: usize) -> Result<(), TestkitError> {
        let name = self.pool_name();
        let api_version = format!("{}/{}", INFRASTRUCTURE.0, INFRASTRUCTURE.1);
        let template = json!({
            "apiVersion": api_version, "kind": "AgentMachineTemplate",
            "metadata": { "name": name }, "spec": { "template": { "spec": {} } },
        });
        self.apply(&self.capi("AgentMachineTemplate"), name, template).await?;
        let annotations = json!({
            "hypershift.openshift.io/nodePool": self.pool,
            "hypershift.openshift.io/release-version": release,
        });
        let deployment = json!({
            "apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "MachineDeployment", "metadata": { "name": name },
            "spec": { "clusterName": "infra", "replicas": replicas, "strategy": { "type": "OnDelete" }, "template": {
                "metadata": { "annotations": annotations },
                "spec": {
                    "clusterName": "infra", "version": release,
                    "bootstrap": { "dataSecretName": format!("user-data-{name}-{release}") },
                    "infrastructureRef": { "apiVersion": api_version, "kind": "AgentMachineTemplate", "name": name },
                },
            } },
        });
        self.apply(&self.capi("MachineDeployment"), name, deployment).await
    }

    /// Calls [`Self::tick`] after every change of its objects, until the future is dropped.
    ///
    /// # Errors
    /// The errors of [`Self::tick`].
    pub async fn run(&self) -> Result<(), TestkitError> {
        let mut changes = Changes::default()
            .of(self.capi("Machine"))
            .of(self.capi("MachineDeployment"))
            .of_kind(&self.client, &ApiResource::erase::<Node>(&()), None)
            .of_kind(&self.client, &ApiResource::erase::<Pod>(&()), Some("default"))
            .of_kind(
                &self.client,
                &ApiResource::erase::<PodDisruptionBudget>(&()),
                Some("default"),
            );
        loop {
            self.tick().await?;
            sleep(TICK).await;
            changes.next().await;
        }
    }

    /// Lets every simulated controller work once.
    ///
    /// # Errors
    /// [`TestkitError`] if the server refuses a change.
    #[must_use]
    pub fn tick(&self) -> BoxFuture<'_, Result<(), TestkitError>> {
        Box::pin(self.work())
    }

    async fn work(&self) -> Result<(), TestkitError> {
        let mut machines = self.list(&self.capi("Machine"), "").await?;
        machines.retain(|it| it.annotations().get(POOL_LABEL) == Some(&self.pool));
        self.refill(machines.len()).await?;
        let nodes = self.list(&self.nodes(), &self.of_pool(POOL_LABEL)).await?;
        let nodes: BTreeMap<_, _> = nodes.iter().map(|node| (node.name_any(), node)).collect();
        for machine in &machines {
            self.run_machine(machine, nodes.get(&machine.name_any()).copied()).await?;
        }
        self.run_pods(&nodes).await
    }

    /// Creates the machines that the `MachineDeployment` lacks.
    async fn refill(&self, machines: usize) -> Result<(), TestkitError> {
        for deployment in self.list(&self.capi("MachineDeployment"), "").await? {
            if deployment.name_any() != self.pool_name() {
                continue;
            }
            let spec = &deployment.data["spec"];
            let wanted = spec["replicas"].as_u64().and_then(|it| it.try_into().ok()).unwrap_or(0);
            let release = spec["template"]["spec"]["version"].as_str().unwrap_or_default();
            let name = format!("{}-{release}", deployment.name_any());
            if machines >= wanted {
                continue;
            }
            let set = json!({
                "apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "MachineSet", "metadata": { "name": name },
                "spec": { "template": spec["template"] },
            });
            self.apply(&self.capi("MachineSet"), &name, set).await?;
            let set = self.capi("MachineSet").get(&name).await.map_err(failed("read a set"))?;
            for _ in machines..wanted {
                let mut machine = spec["template"].clone();
                machine["apiVersion"] = "cluster.x-k8s.io/v1beta1".into();
                machine["kind"] = "Machine".into();
                machine["metadata"]["generateName"] = format!("{name}-").into();
                machine["metadata"]["ownerReferences"] = json!([{
                    "apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "MachineSet", "name": name, "uid": set.uid(),
                    "controller": true,
                }]);
                self.create(&self.capi("Machine"), machine).await?;
            }
        }
        Ok(())
    }

    async fn run_machine(
        &self,
        machine: &DynamicObject,
        node: Option<&Node>,
    ) -> Result<(), TestkitError> {
        let (name, machines, nodes) = (machine.name_any(), self.capi("Machine"), self.nodes());
        if machine.metadata.deletion_timestamp.is_some() {
            let gone = nodes.delete(&name, &DeleteParams::default()).await;
            ignore_missing(gone.map(drop), "delete a node")?;
            return self
                .merge(&machines, &name, json!({ "metadata": { "finalizers": null } }))
                .await;
        }
        let release = machine.data["spec"]["version"].as_str();
        let works = self.broken_release.as_deref() != release;
        if machine.data["status"]["nodeRef"].is_null() {
            let finalizers = json!({ "metadata": { "finalizers": ["machine.cluster.x-k8s.io"] } });
            self.merge(&machines, &name, finalizers).await?;
            let number: usize = name.bytes().map(usize::from).sum();
            let daemon = self.has_daemon.then(|| json!({ format!("{DAEMON}/state"): "Done" }));
            let node = json!({
                "metadata": { "name": name, "annotations": daemon, "labels": {
                    POOL_LABEL: self.pool_name(),
                    "topology.kubernetes.io/zone": format!("zone-{}", number % 3),
                } },
                "status": { "conditions": [ready(works)] },
            });
            self.create(&nodes, node).await?;
            let status = json!({ "status": { "nodeRef": { "name": name } } });
            return self.merge_status(&machines, &name, status).await;
        }
        let Some(node) = node.filter(|_| self.has_daemon) else { return Ok(()) };
        let annotation = |key: &str| node.annotations().get(&format!("{DAEMON}/{key}"));
        let desired = annotation("desiredConfig");
        if desired == annotation("currentConfig") {
            return Ok(());
        }
        // An update in place takes two ticks. In the first one, the node goes down.
        let reboots = annotation("state").is_some_and(|state| state == "Working");
        let comes_up = reboots
            && !self
                .broken_release
                .as_ref()
                .is_some_and(|it| desired.is_some_and(|to| to.contains(it)));
        let state = if comes_up { "Done" } else { "Working" };
        let current = if comes_up { desired } else { annotation("currentConfig") };
        self.merge_status(&nodes, &name, json!({ "status": { "conditions": [ready(comes_up)] } }))
            .await?;
        let annotations =
            json!({ format!("{DAEMON}/state"): state, format!("{DAEMON}/currentConfig"): current });
        self.merge(&nodes, &name, json!({ "metadata": { "annotations": annotations } })).await
    }

    async fn run_pods(&self, nodes: &BTreeMap<String, &Node>) -> Result<(), TestkitError> {
        let (pods, budgets) = (self.in_default::<Pod>(), self.in_default::<PodDisruptionBudget>());
        let mut load: BTreeMap<&String, u32> =
            nodes.iter().filter(|(_, node)| is_open(node)).map(|(name, _)| (name, 0)).collect();
        let mut running = BTreeSet::new();
        for pod in self.list(&pods, &self.of_pool("pool")).await? {
            let node = pod.spec.as_ref().and_then(|spec| spec.node_name.clone());
            let node = node
                .filter(|it| nodes.contains_key(it) && pod.metadata.deletion_timestamp.is_none());
            if let Some(node) = node {
                if let Some(load) = load.get_mut(&node) {
                    *load += 1;
                }
                running.insert(pod.name_any());
            } else {
                let now = DeleteParams::default().grace_period(0);
                ignore_missing(pods.delete(&pod.name_any(), &now).await.map(drop), "end a pod")?;
            }
        }
        let known = self.list(&budgets, &self.of_pool("pool")).await?;
        for app in 0..self.apps {
            let app = format!("{}-{app}", self.pool_name());
            let labels = json!({ "app": app, "pool": self.pool_name() });
            let mut healthy = 0_i32;
            for name in (0..REPLICAS).map(|number| format!("{app}-{number}")) {
                healthy += 1;
                if running.contains(&name) {
                    continue;
                }
                let Some((node, load)) = load.iter_mut().min_by_key(|(_, load)| **load) else {
                    healthy -= 1;
                    continue;
                };
                *load += 1;
                let pod = json!({
                    "metadata": { "name": name, "labels": labels },
                    "spec": { "nodeName": node, "containers": [{ "name": "app", "image": "app" }] },
                });
                self.create(&pods, pod).await?;
                let status = json!({ "phase": "Running", "conditions": [ready(true)] });
                self.merge_status(&pods, &name, json!({ "status": status })).await?;
            }
            // The API server reduces this number with every eviction.
            let allowed = (healthy - 1).max(0);
            let budget = known.iter().find(|budget| budget.name_any() == app);
            if budget
                .and_then(|it| it.status.as_ref())
                .is_some_and(|it| it.disruptions_allowed == allowed)
            {
                continue;
            }
            if budget.is_none() {
                let spec =
                    json!({ "minAvailable": 1, "selector": { "matchLabels": { "app": app } } });
                let budget = json!({ "metadata": { "name": app, "labels": labels }, "spec": spec });
                self.create(&budgets, budget).await?;
            }
            let status = json!({
                "observedGeneration": 1, "expectedPods": REPLICAS, "currentHealthy": healthy, "desiredHealthy": 1,
                "disruptionsAllowed": allowed, "disruptedPods": null,
            });
            self.merge_status(&budgets, &app, json!({ "status": status })).await?;
        }
        Ok(())
    }

    fn of_pool(&self, label: &str) -> String {
        format!("{label}={}", self.pool_name())
    }

    fn in_default<K>(&self) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        Api::namespaced(self.client.clone(), "default")
    }

    fn pool_name(&self) -> &str {
        self.pool.rsplit('/').next().unwrap_or_default()
    }

    fn nodes(&self) -> Api<Node> {
        Api::all(self.client.clone())
    }

    /// Returns the objects of Cluster API of this kind.
    #[must_use]
    pub fn capi(&self, kind: &str) -> Api<DynamicObject> {
        let group = if kind.starts_with("Agent") { INFRASTRUCTURE.0 } else { "cluster.x-k8s.io" };
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, "v1beta1", kind));
        Api::namespaced_with(self.client.clone(), &self.namespace, &resource)
    }

    async fn list<K>(&self, api: &Api<K>, labels: &str) -> Result<Vec<K>, TestkitError>
    where
        K: Clone + DeserializeOwned + fmt::Debug,
    {
        loop {
            match api.list(&ListParams::default().labels(labels)).await {
                // The server is not ready for a new kind of object yet.
                Err(kube::Error::Api(status)) if status.code == 429 => sleep(POLL).await,
                list => return Ok(list.map_err(failed("list objects"))?.items),
            }
        }
    }

    async fn create<K>(&self, api: &Api<K>, object: Value) -> Result<(), TestkitError>
    where
        K: Clone + DeserializeOwned + Serialize + fmt::Debug,
    {
        let object = serde_json::from_str(&object.to_string()).expect("an object");
        api.create(&PostParams::default(), &object)
            .await
            .map(drop)
            .map_err(failed("create an object"))
    }

    async fn apply(
        &self,
        api: &Api<DynamicObject>,
        name: &str,
        object: Value,
    ) -> Result<(), TestkitError> {
        let parameters = PatchParams::apply("hcp-testkit").force();
        api.patch(name, &parameters, &Patch::Apply(object))
            .await
            .map(drop)
            .map_err(failed("apply an object"))
    }

    async fn merge<K>(&self, api: &Api<K>, name: &str, patch: Value) -> Result<(), TestkitError>
    where
        K: Clone + DeserializeOwned + fmt::Debug,
    {
        let patched = api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
        ignore_missing(patched.map(drop), "change an object")
    }

    async fn merge_status<K>(
        &self,
        api: &Api<K>,
        name: &str,
        patch: Value,
    ) -> Result<(), TestkitError>
    where
        K: Clone + DeserializeOwned + fmt::Debug,
    {
        let patched = api.patch_status(name, &PatchParams::default(), &Patch::Merge(patch)).await;
        ignore_missing(patched.map(drop), "change a status")
    }
}

impl fmt::Debug for PlayedNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PlayedNodes").field("pool", &self.pool).finish_non_exhaustive()
    }
}

fn failed(call: &'static str) -> impl FnOnce(kube::Error) -> TestkitError {
    TestkitError::kube(call)
}

/// Turns the error of a missing object into success, because somebody else may have deleted it.
fn ignore_missing(answer: kube::Result<()>, call: &'static str) -> Result<(), TestkitError> {
    match answer {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        answer => answer.map_err(failed(call)),
    }
}

#[expect(clippy::disallowed_methods, reason = "kubelets read the clock")]
fn ready(ready: bool) -> Value {
    let status = if ready { "True" } else { "False" };
    json!({ "type": "Ready", "status": status, "lastTransitionTime": Timestamp::now().strftime("%FT%TZ").to_string() })
}

/// Returns `true` if new pods may start on the node.
fn is_open(node: &Node) -> bool {
    let conditions = node.status.as_ref().and_then(|status| status.conditions.as_deref());
    conditions.unwrap_or_default().iter().any(|it| it.type_ == "Ready" && it.status == "True")
        && node.spec.as_ref().is_none_or(|spec| spec.unschedulable != Some(true))
}
