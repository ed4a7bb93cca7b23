//! A node pool on a real kube-apiserver. Machines, kubelets and the controllers of pods are played.

use std::collections::BTreeSet;

use futures_util::StreamExt as _;
use hcp_core::NODE_POOL;
use hcp_core::api::NodePool;
use hcp_nodepool::kube::{ClusterApi, Controller, ControllerError};
use hcp_nodepool::rollout::{Plan, STRATEGY};
use hcp_nodepool::scale::REPLICAS;
use hcp_testkit::PlayedNodes;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Node;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Client, ResourceExt as _};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

pub(crate) type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

/// More passes than any rollout here needs.
pub(crate) const PASSES: usize = 200;

pub(crate) struct Pool {
    pub(crate) admin: Client,
    /// The client of the controller, which may have faults.
    pub(crate) client: Client,
    pub(crate) name: &'static str,
    /// The number of machines that Cluster API keeps, or `None` if the controller creates them.
    kept: Option<usize>,
    pub(crate) nodes: PlayedNodes,
}

impl Pool {
    /// Creates a pool of a hosted cluster with the same name, and its nodes with release 4.15.9.
    pub(crate) async fn create(
        admin: &Client,
        name: &'static str,
        replicas: usize,
        kept: Option<usize>,
    ) -> Result<Self> {
        let key = format!("clusters/{name}");
        let nodes = PlayedNodes::new(admin.clone(), &machines_of(name), &key, replicas / 2);
        let (annotations, in_spec) = match kept {
            Some(_) => (json!({}), replicas),
            None => (json!({ REPLICAS: replicas.to_string() }), 0),
        };
        let metadata = json!({ "name": name, "annotations": annotations });
        let pool = json!({
            "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "NodePool", "metadata": metadata,
            "spec": {
                "clusterName": name, "replicas": in_spec, "release": { "image": "quay.io/ocp:4.16.2" },
                "platform": { "type": "None" }, "management": { "upgradeType": "Replace" },
            },
        });
        let pools = Api::<NodePool>::namespaced(admin.clone(), "clusters");
        pools.create(&PostParams::default(), &typed(&pool)?).await?;
        let pool = Self { client: admin.clone(), admin: admin.clone(), name, kept, nodes };
        pool.roll(&rolling(0, 1), "4.15.9").await?;
        Ok(pool)
    }

    pub(crate) async fn patch(&self, patch: &Value) -> Result<NodePool> {
        let pools = Api::<NodePool>::namespaced(self.admin.clone(), "clusters");
        Ok(pools.patch(self.name, &PatchParams::default(), &Patch::Merge(patch)).await?)
    }

    pub(crate) fn controller(&self, client: &Client) -> Controller {
        let machines = ClusterApi::new(client.clone(), client.clone(), machines_of(self.name));
        Controller::new(client.clone(), client.clone(), "clusters", self.name, machines)
    }

    pub(crate) async fn pass(&self, time: Timestamp) -> std::result::Result<Plan, ControllerError> {
        self.controller(&self.client).reconcile(self.name, time).await
    }

    /// Sets the strategy and the release, without waiting for the controller.
    pub(crate) async fn start(&self, strategy: &Value, release: &str) -> Result {
        let annotations = json!({ STRATEGY: strategy.to_string() });
        self.patch(&json!({ "metadata": { "annotations": annotations } })).await?;
        Ok(self.nodes.set_release(release, self.kept.unwrap_or_default()).await?)
    }

    /// Lets the controller and the played world take turns until `done`.
    pub(crate) async fn pass_until(&self, done: impl Fn(&Plan) -> bool) -> Result<Plan> {
        let mut last = String::new();
        for _ in 0..PASSES {
            match self.pass(now()).await {
                Ok(plan) if done(&plan) => return Ok(plan),
                Ok(plan) => last = plan.to_string(),
                Err(error) => last = format!("{error:?}"),
            }
            self.nodes.tick().await?;
        }
        Err(format!("{} does not get there: {last}", self.name).into())
    }

    pub(crate) async fn roll(&self, strategy: &Value, release: &str) -> Result {
        self.start(strategy, release).await?;
        let rolled = |plan: &Plan| plan.finished && plan.revision.starts_with(release);
        self.pass_until(rolled).await.map(drop)
    }

    pub(crate) async fn all_nodes(&self) -> Result<Vec<Node>> {
        let nodes = Api::<Node>::all(self.admin.clone()).list(&ListParams::default()).await?;
        Ok(nodes.into_iter().filter(|node| pool_of(node) == Some(self.name)).collect())
    }

    /// Asserts that the pool has exactly this number of nodes, all in service.
    pub(crate) async fn assert_whole(&self, nodes: usize) -> Result {
        let all = self.all_nodes().await?;
        let serving = all.iter().filter(|node| serves(node)).count();
        assert_eq!((all.len(), serving), (nodes, nodes), "a node is missing or cordoned");
        Ok(())
    }

    /// Follows every single change of a node while something happens. Returns the smallest number of nodes in service.
    pub(crate) async fn fewest_in_service(
        &self,
        happens: impl Future<Output = Result>,
    ) -> Result<usize> {
        let (nodes, end) = (Api::<Node>::all(self.admin.clone()), format!("{}-end", self.name));
        let happens = async {
            happens.await?;
            let end = json!({ "metadata": { "name": end } });
            nodes.create(&PostParams::default(), &typed(&end)?).await?;
            Ok(())
        };
        let follows = async {
            let mut events = watcher(nodes.clone(), watcher::Config::default()).boxed();
            let (mut serving, mut fewest, mut is_complete) = (BTreeSet::new(), usize::MAX, false);
            while let Some(event) = events.next().await {
                match event? {
                    Event::Apply(node) | Event::InitApply(node) => {
                        if node.name_any() == end {
                            break;
                        } else if pool_of(&node) == Some(self.name) && serves(&node) {
                            serving.insert(node.name_any());
                        } else {
                            serving.remove(&node.name_any());
                        }
                    }
                    Event::Delete(node) => drop(serving.remove(&node.name_any())),
                    Event::Init => {}
                    Event::InitDone => is_complete = true,
                }
                fewest = if is_complete { fewest.min(serving.len()) } else { fewest };
            }
            Result::Ok(fewest)
        };
        let (fewest, ()) = tokio::try_join!(follows, happens)?;
        nodes.delete(&end, &DeleteParams::default()).await?;
        Ok(fewest)
    }
}

/// Reads an object as kube does. The compiler then takes the code from the library, and this file compiles in half the time.
pub(crate) fn typed<K: DeserializeOwned>(object: &Value) -> serde_json::Result<K> {
    serde_json::from_str(&serde_json::to_string(object)?)
}

/// The namespace with the machines of a pool.
pub(crate) fn machines_of(pool: &str) -> String {
    format!("clusters-{pool}")
}

pub(crate) fn rolling(surge: usize, unavailable: usize) -> Value {
    json!({ "update": { "rolling": { "maxSurge": surge, "maxUnavailable": unavailable } } })
}

#[expect(clippy::disallowed_methods, reason = "a test is its own host")]
pub(crate) fn now() -> Timestamp {
    Timestamp::now()
}

fn pool_of(node: &Node) -> Option<&str> {
    node.labels().get(NODE_POOL).map(String::as_str)
}

pub(crate) fn serves(node: &Node) -> bool {
    let conditions = node.status.as_ref().and_then(|status| status.conditions.as_deref());
    let mut conditions = conditions.unwrap_or_default().iter();
    conditions.any(|it| it.type_ == "Ready" && it.status == "True")
        && node.spec.as_ref().is_none_or(|spec| spec.unschedulable != Some(true))
}
