//! A management cluster: a real kube-apiserver, with played operators and a played Cluster API.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Pod};
use kube::ResourceExt as _;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch,
    PatchParams, PostParams,
};
use kube::runtime::{WatchStreamExt as _, watcher};
use serde_json::{Value, json};

use super::operator::{PlayedOperator, Specs, definitions, paused_until};
use crate::{KubeEnv, PlayedNodes};

/// The namespace of the control plane of `clusters/prod`.
pub const NAMESPACE: &str = "clusters-prod";
/// The workloads of a control plane besides etcd. `cluster-api` looks after the machines.
const DEPLOYMENTS: [(&str, i32); 4] = [
    ("control-plane-operator", 1),
    ("kube-apiserver", 3),
    ("openshift-apiserver", 2),
    ("cluster-api", 1),
];
pub(super) const HAS_BEEN_AVAILABLE: &str = "hypershift.openshift.io/HasBeenAvailable";
const CLUSTER_NAME: &str = "cluster.x-k8s.io/cluster-name";
const FINALIZER: &str = "machine.example/finalizer";
/// Objects in the namespace of the control plane: the group, the kind, and a finalizer of an
/// operator in this namespace.
pub(super) const OTHERS: [(&str, &str, Option<&str>); 3] = [
    ("cluster.x-k8s.io", "MachineHealthCheck", None),
    (
        "hypershift.openshift.io",
        "AzurePrivateLinkService",
        Some("hypershift.openshift.io/azure-private-link-service"),
    ),
    (
        "hypershift.openshift.io",
        "AWSEndpointService",
        Some("hypershift.openshift.io/control-plane-operator-finalizer"),
    ),
];

/// The computers that run, and everything that was done to them.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Cloud {
    /// The ids of the computers that run.
    pub running: BTreeSet<String>,
    /// Each start and termination, in order.
    pub log: Vec<String>,
}

/// A management cluster with its operators.
#[derive(Debug)]
pub struct Side {
    /// The API server.
    pub env: KubeEnv,
    /// The operators of `clusters/prod`.
    pub operator: PlayedOperator,
    /// `false` if the kubelets do not reach this side. The pools do not notice this, as when their
    /// operator has stopped.
    pub has_dns: AtomicBool,
    cloud: Arc<Mutex<Cloud>>,
}

impl Side {
    /// Starts an empty management cluster.
    pub async fn create(cloud: &Arc<Mutex<Cloud>>) -> Self {
        let env = KubeEnv::builder().with_controller_manager().start().await.unwrap();
        let machines = PlayedNodes::definitions().unwrap().into_iter();
        let machines =
            machines.filter(|crd| ["Machine", "AgentMachine"].contains(&&*crd.spec.names.kind));
        let others = OTHERS.map(|(group, kind, _)| {
            let plural = format!("{}s", kind.to_lowercase());
            let open = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
            let definition = json!({
                "metadata": { "name": format!("{plural}.{group}") },
                "spec": {
                    "group": group, "scope": "Namespaced", "names": { "kind": kind, "plural": plural },
                    "versions": [{
                        "name": "v1beta1", "served": true, "storage": true, "schema": { "openAPIV3Schema": open },
                    }],
                },
            });
            serde_json::from_value(definition).unwrap()
        });
        let all: Vec<_> = definitions().into_iter().chain(machines).chain(others).collect();
        env.install_crds(&all).await.unwrap();
        env.create_namespace("clusters").await.unwrap();
        env.create_namespace("hypershift").await.unwrap();
        let supported = json!({ "versions": ["4.18", "4.17", "4.16", "4.15", "4.14"] });
        let supported = json!({
            "metadata": { "name": "supported-versions" },
            "data": { "supported-versions": supported.to_string() },
        });
        let supported = serde_json::from_value(supported).unwrap();
        let maps = Api::<ConfigMap>::namespaced(env.client(), "hypershift");
        maps.create(&PostParams::default(), &supported).await.unwrap();
        let now = "2026-01-01T00:00:00Z".parse::<Timestamp>().unwrap();
        let operator = PlayedOperator::new(env.client(), "clusters", "prod", now);
        Self { env, operator, has_dns: true.into(), cloud: cloud.clone() }
    }

    /// Creates another hosted cluster in the same namespace.
    pub async fn create_neighbour(&self) {
        let spec = Specs::full().hosted_cluster;
        let neighbour = json!({ "metadata": { "name": "neighbour" }, "spec": spec });
        self.operator.create("HostedCluster", neighbour).await.unwrap();
    }

    /// Gives a new pool its version, as the operator does once its `MachineDeployment` is complete.
    pub async fn report_version(&self) {
        let status = Patch::Merge(json!({ "status": { "version": "4.18.1" } }));
        let pools = self.operator.api("NodePool");
        pools.patch_status("workers", &PatchParams::default(), &status).await.unwrap();
    }

    /// Returns the objects of a kind in [`NAMESPACE`].
    pub fn objects(&self, api_version: &str, kind: &str) -> Api<DynamicObject> {
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
        Api::namespaced_with(self.env.client(), NAMESPACE, &resource)
    }

    /// Returns the machines of Cluster API.
    pub fn machines(&self) -> Api<DynamicObject> {
        self.objects("cluster.x-k8s.io/v1beta1", "Machine")
    }

    /// Returns the machines of the provider.
    pub fn infrastructure(&self) -> Api<DynamicObject> {
        self.objects("capi-provider.agent-install.openshift.io/v1beta1", "AgentMachine")
    }

    /// All operators, until the future is dropped.
    pub(super) async fn work(&self) {
        let kinds = [
            "HostedCluster",
            "HostedControlPlane",
            "NodePool",
            "Cluster",
            "MachineDeployment",
            "MachineSet",
        ];
        let workloads = [
            ("apps/v1", "Deployment"),
            ("apps/v1", "StatefulSet"),
            ("v1", "Service"),
            ("v1", "Secret"),
        ];
        let collections = kinds
            .map(|kind| self.operator.api(kind))
            .into_iter()
            .chain(workloads.map(|(api_version, kind)| self.objects(api_version, kind)))
            .chain([self.machines(), self.infrastructure()]);
        let watches = collections
            .map(|objects| watcher(objects, watcher::Config::default()).default_backoff().boxed());
        let mut changes = stream::select_all(watches).ready_chunks(1000);
        while changes.next().await.is_some() {
            // Objects come and go meanwhile. The next round sees the new state.
            let _ = self.operator.reconcile().await;
            let _ = self.accept_trial_cluster().await;
            let _ = self.delete_orphaned_tokens().await;
            let _ = self.start_control_plane().await;
            let _ = self.look_after_machines().await;
            // One round takes a whole burst of changes.
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
    }

    /// Reports that the paused copy with which a move tries this operator is valid.
    async fn accept_trial_cluster(&self) -> kube::Result<()> {
        let clusters = self.operator.api("HostedCluster");
        let conditions = ["ValidConfiguration", "SupportedHostedCluster", "ValidReleaseImage"].map(|kind| {
            json!({ "type": kind, "status": "True", "reason": "AsExpected", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z" })
        });
        let status = Patch::Merge(json!({ "status": { "conditions": conditions } }));
        for cluster in clusters.list_metadata(&ListParams::default()).await? {
            if cluster.name_any().starts_with("hcp-trial-") {
                clusters
                    .patch_status(&cluster.name_any(), &PatchParams::default(), &status)
                    .await?;
            }
        }
        Ok(())
    }

    /// Deletes the Secret for ignition while its pool is missing, as the real operator does on the
    /// destination of a move.
    async fn delete_orphaned_tokens(&self) -> kube::Result<()> {
        if self.operator.api("NodePool").get_metadata_opt("workers").await?.is_none() {
            self.objects("v1", "Secret").delete("token-workers", &DeleteParams::default()).await?;
        }
        Ok(())
    }

    /// Plays the operators of `HyperShift`, and the kubelets of the control plane.
    async fn start_control_plane(&self) -> kube::Result<()> {
        let pods = Api::<Pod>::namespaced(self.env.client(), NAMESPACE);
        let ready = Patch::Merge(
            json!({ "status": { "conditions": [{ "type": "Ready", "status": "True" }] } }),
        );
        for pod in pods.list(&ListParams::default().labels("plane=true")).await? {
            if pod.status.as_ref().is_none_or(|status| status.conditions.is_none()) {
                pods.patch_status(&pod.name_any(), &PatchParams::default(), &ready).await?;
            }
        }
        let Some(cluster) = self.operator.api("HostedCluster").get_opt("prod").await? else {
            return Ok(());
        };
        if paused_until(&cluster).is_some() {
            return Ok(());
        }
        let namespaces = Api::<Namespace>::all(self.env.client());
        if namespaces.get(NAMESPACE).await?.metadata.deletion_timestamp.is_some() {
            return Ok(());
        }
        if self.operator.api("HostedControlPlane").get_opt("prod").await?.is_none() {
            // For 4.14 to 4.19, the operator first dials an API that has been available.
            if cluster.annotations().contains_key(HAS_BEEN_AVAILABLE) {
                return Ok(());
            }
            let plane =
                json!({ "metadata": { "name": "prod" }, "spec": Specs::full().control_plane });
            self.operator.create("HostedControlPlane", plane).await?;
        }
        let deployments = self.objects("apps/v1", "Deployment");
        for (name, replicas) in DEPLOYMENTS {
            let labels = json!({ "app": name, "plane": "true" });
            let finalizer =
                (name == "cluster-api").then_some("hypershift.openshift.io/component-finalizer");
            let deployment = json!({
                "apiVersion": "apps/v1", "kind": "Deployment", "metadata": { "name": name, "finalizers": finalizer.as_slice() },
                "spec": {
                    "replicas": replicas, "selector": { "matchLabels": labels },
                    "template": {
                        "metadata": { "labels": labels },
                        "spec": { "containers": [{ "name": name, "image": name }] },
                    },
                },
            });
            deployments
                .patch(name, &PatchParams::apply("operator").force(), &Patch::Apply(deployment))
                .await?;
        }
        let service = json!({
            "apiVersion": "v1", "kind": "Service", "metadata": { "name": "kube-apiserver" },
            "spec": { "type": "LoadBalancer", "ports": [{ "port": 6443 }] },
        });
        let services = self.objects("v1", "Service");
        services
            .patch(
                "kube-apiserver",
                &PatchParams::apply("operator").force(),
                &Patch::Apply(service),
            )
            .await?;
        let ready =
            |object: DynamicObject| object.data["status"]["readyReplicas"].as_i64().unwrap_or(0);
        let is_available = self.plane_has_label().await?
            && ready(deployments.get("kube-apiserver").await?) > 0
            && ready(self.objects("apps/v1", "StatefulSet").get("etcd").await?) > 1;
        let conditions =
            cluster.data["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let others = conditions.into_iter().filter(|condition| condition["type"] != "Available");
        let available = json!({
            "type": "Available", "status": if is_available { "True" } else { "False" }, "reason": "Played", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        });
        let release = cluster.data["spec"]["release"].clone();
        let update = json!({
            "state": "Completed", "image": release["image"], "version": "4.18.1", "verified": false,
            "startedTime": "2026-01-01T00:00:00Z", "completionTime": "2026-01-01T00:00:00Z",
        });
        let status = json!({ "status": {
            "conditions": others.chain([available]).collect::<Vec<_>>(),
            "version": { "desired": release, "history": [update], "observedGeneration": 1, "availableUpdates": [] },
        } });
        let clusters = self.operator.api("HostedCluster");
        if is_available && !cluster.annotations().contains_key(HAS_BEEN_AVAILABLE) {
            let mark = json!({ "metadata": { "annotations": { HAS_BEEN_AVAILABLE: "true" } } });
            clusters.patch("prod", &PatchParams::default(), &Patch::Merge(mark)).await?;
        }
        clusters
            .patch_status("prod", &PatchParams::default(), &Patch::Merge(status))
            .await
            .map(drop)
    }

    /// KubeVirt needs a label that Cluster API writes only while its `Cluster` is not paused.
    async fn plane_has_label(&self) -> kube::Result<bool> {
        let planes = self.operator.api("HostedControlPlane");
        let cluster = self.operator.api("Cluster").get_opt("infra").await?;
        if planes.get("prod").await?.labels().contains_key(CLUSTER_NAME) {
            return Ok(true);
        } else if cluster
            .is_some_and(|cluster| !cluster.annotations().contains_key("cluster.x-k8s.io/paused"))
        {
            let label = json!({ "metadata": { "labels": { CLUSTER_NAME: "infra" } } });
            planes.patch("prod", &PatchParams::default(), &Patch::Merge(label)).await?;
        }
        Ok(false)
    }

    /// Plays Cluster API: creates the machines that are missing, and ends the computers of deleted
    /// ones.
    async fn look_after_machines(&self) -> kube::Result<()> {
        let controllers = self.objects("apps/v1", "Deployment").get("cluster-api").await?;
        let paused =
            |object: &DynamicObject| object.annotations().contains_key("cluster.x-k8s.io/paused");
        let cluster = self.operator.api("Cluster").get("infra").await?;
        if controllers.data["status"]["readyReplicas"].is_null()
            || cluster.data["spec"]["paused"] == true
        {
            return Ok(());
        }
        let mut nodes = 0;
        for (api, is_computer) in [(self.machines(), false), (self.infrastructure(), true)] {
            for object in
                api.list(&ListParams::default()).await?.into_iter().filter(|object| !paused(object))
            {
                let name = object.name_any();
                let id = object.data["spec"]["providerID"].as_str().unwrap_or_default();
                let finalizers = if object.metadata.deletion_timestamp.is_none() {
                    if !is_computer {
                        nodes += 1;
                        let node = Patch::Merge(json!({ "status": { "nodeRef": { "name": id } } }));
                        api.patch_status(&name, &PatchParams::default(), &node).await?;
                    }
                    json!([FINALIZER])
                } else {
                    if is_computer {
                        let mut cloud = self.cloud.lock().unwrap();
                        cloud.running.remove(id);
                        cloud.log.push(format!("ended {id}"));
                    } else {
                        let _ = self.infrastructure().delete(&name, &DeleteParams::default()).await;
                    }
                    Value::Null
                };
                let patch = json!({ "metadata": { "finalizers": finalizers } });
                api.patch(&name, &PatchParams::default(), &Patch::Merge(patch)).await?;
            }
        }
        let machines = self.machines().list(&ListParams::default()).await?.items.len();
        let sets = self.operator.api("MachineSet");
        for set in
            sets.list(&ListParams::default()).await?.into_iter().filter(|object| !paused(object))
        {
            if machines < 2 {
                let id = {
                    let mut cloud = self.cloud.lock().unwrap();
                    let id = format!("computer-{}", cloud.log.len());
                    cloud.running.insert(id.clone());
                    cloud.log.push(format!("started {id}"));
                    id
                };
                let owner = |owner: &DynamicObject, kind: &str| {
                    json!([{
                        "apiVersion": "cluster.x-k8s.io/v1beta1", "kind": kind, "name": owner.name_any(), "uid": owner.uid(),
                    }])
                };
                let spec = json!({ "providerID": id });
                let object = |api_version: &str, kind: &str, owners: Value| {
                    let metadata = json!({ "name": id, "ownerReferences": owners });
                    let object = json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec });
                    serde_json::from_value::<DynamicObject>(object).unwrap()
                };
                let create = PostParams::default();
                let machine =
                    object("cluster.x-k8s.io/v1beta1", "Machine", owner(&set, "MachineSet"));
                let machine = self.machines().create(&create, &machine).await?;
                let api_version = "capi-provider.agent-install.openshift.io/v1beta1";
                let computer = object(api_version, "AgentMachine", owner(&machine, "Machine"));
                self.infrastructure().create(&create, &computer).await?;
            }
        }
        let pools = self.operator.api("NodePool");
        let status = Patch::Merge(json!({ "status": { "replicas": nodes } }));
        for pool in pools.list(&ListParams::default()).await? {
            // Without a version, the real operator cannot write the status of a pool whose machines
            // do not name their release.
            if paused_until(&pool).is_none() && pool.data["status"]["version"].is_string() {
                pools.patch_status(&pool.name_any(), &PatchParams::default(), &status).await?;
            }
        }
        Ok(())
    }

    /// Returns `true` if the API of the hosted cluster serves here.
    pub async fn serves(&self) -> bool {
        let pods = Api::<Pod>::namespaced(self.env.client(), NAMESPACE);
        let servers = ListParams::default().labels("app=kube-apiserver");
        pods.list_metadata(&servers).await.is_ok_and(|pods| !pods.items.is_empty())
    }
}
