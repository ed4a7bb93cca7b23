//! Deployments and `StatefulSets` that are stopped and started.

use futures_util::future::try_join_all;
use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::api::{Api, DeleteParams, DynamicObject, ListParams, Preconditions};
use kube::core::Selector;
use kube::{Client, ResourceExt};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::RunbookError;
use super::objects::Objects;
use super::refill::ETCD;

/// The Deployment through which all writes of clients come.
pub(super) const API_SERVER: &str = "kube-apiserver";
/// The annotation with the number of replicas that a workload had before a runbook stopped it.
const STOPPED: &str = "hcp/stopped-replicas";
/// Everything that writes to etcd.
pub(super) const SERVERS: [&str; 3] =
    [API_SERVER, "openshift-apiserver", "openshift-oauth-apiserver"];

/// A Deployment or a `StatefulSet`.
pub(super) struct Workload {
    pub(super) name: String,
    objects: Objects,
    pods: Api<Pod>,
    claims: Objects,
}

impl Workload {
    pub(super) fn new(client: &Client, namespace: &str, kind: &str, name: &str) -> Self {
        Self {
            name: name.to_owned(),
            objects: Objects::new(client, namespace, "apps/v1", kind),
            pods: Api::namespaced(client.clone(), namespace),
            claims: Objects::new(client, namespace, "v1", "PersistentVolumeClaim"),
        }
    }

    pub(super) fn api_server(client: &Client, namespace: &str) -> Self {
        Self::new(client, namespace, "Deployment", API_SERVER)
    }

    /// Returns the `HyperShift` operator of a management cluster, in its usual namespace.
    pub(super) fn operator(client: &Client) -> Self {
        Self::new(client, hcp_core::OPERATOR_NAMESPACE, "Deployment", "operator")
    }

    /// Returns everything that runs in a control plane except for etcd, and the number of its pods.
    pub(super) async fn all(
        client: &Client,
        namespace: &str,
    ) -> Result<Vec<(Self, i32)>, RunbookError> {
        let all = Self::list(client, namespace).await?.into_iter();
        Ok(all.map(|(workload, object)| (workload, replicas_of(&object))).collect())
    }

    async fn list(
        client: &Client,
        namespace: &str,
    ) -> Result<Vec<(Self, DynamicObject)>, RunbookError> {
        let mut all = Vec::new();
        for kind in ["Deployment", "StatefulSet"] {
            for object in Objects::new(client, namespace, "apps/v1", kind).list().await? {
                let name = object.name_any();
                if name != ETCD {
                    all.push((Self::new(client, namespace, kind, &name), object));
                }
            }
        }
        Ok(all)
    }

    /// Refuses if a part of the data is in another etcd, which backups do not contain, if a stop would delete volumes, or if some
    /// members would not start again.
    pub(super) async fn refuse_unfit(client: &Client, namespace: &str) -> Result<(), RunbookError> {
        let sets = Objects::new(client, namespace, "apps/v1", "StatefulSet").list().await?;
        sets.iter().try_for_each(refuse_volatile)?;
        for etcd in sets.iter().filter(|it| it.name_any() == ETCD) {
            refuse_scaled(etcd)?;
            // Without a quorum, the rollout cannot end, and a stop loses nothing.
            refuse_rollout("StatefulSet", etcd, replicas_of(etcd) / 2)?;
        }
        Self::new(client, namespace, "StatefulSet", ETCD).refuse_deleted_claims().await?;
        let Some(shard) = sets.iter().map(ResourceExt::name_any).find(|it| it.starts_with("etcd-"))
        else {
            return Ok(());
        };
        Err(RunbookError::Refused(format!(
            "StatefulSet {namespace}/{shard} is a shard of etcd, which backups do not contain; use the procedure of HyperShift for this cluster"
        )))
    }

    /// Refuses if [`stop_all`](Self::stop_all) would delete volumes.
    pub(super) async fn refuse_volatile_sets(
        client: &Client,
        namespace: &str,
    ) -> Result<(), RunbookError> {
        Self::list(client, namespace).await?.iter().try_for_each(|(_, it)| refuse_volatile(it))
    }

    /// Refuses if a Deployment that works has pods of an earlier template.
    pub(super) async fn refuse_rollouts(
        client: &Client,
        namespace: &str,
    ) -> Result<(), RunbookError> {
        let all = Objects::new(client, namespace, "apps/v1", "Deployment").list().await?;
        all.iter().try_for_each(|it| refuse_rollout("Deployment", it, 0))
    }

    /// Stops everything in a control plane except for etcd. Returns the pods that are still there.
    pub(super) async fn stop_all(
        client: &Client,
        namespace: &str,
    ) -> Result<Option<String>, RunbookError> {
        let all = Self::all(client, namespace).await?;
        let stopped = try_join_all(all.iter().map(|(workload, _)| workload.stop())).await?;
        let mut missing: Vec<_> = stopped.into_iter().flatten().collect();
        if missing.is_empty() {
            // The pods of a Deployment that somebody has deleted may still serve.
            let servers = ListParams::default().labels(&format!("app in ({})", SERVERS.join(",")));
            let pods = Api::<Pod>::namespaced(client.clone(), namespace).list(&servers).await;
            let pods = pods.map_err(RunbookError::api(format!("list pods in {namespace}")))?;
            let running = pods.into_iter().filter(runs);
            missing.extend(running.map(|pod| format!("{} must end", pod.name_any())));
        }
        Ok((!missing.is_empty()).then(|| missing.join("; ")))
    }

    /// Starts each workload besides etcd that a runbook has stopped. No operator does this for a workload that a person has created.
    pub(super) async fn resume_all(client: &Client, namespace: &str) -> Result<(), RunbookError> {
        for (workload, object) in Self::list(client, namespace).await? {
            if let Some(before) = stopped_replicas(&object) {
                workload.scale(&object, before).await?;
            }
        }
        Ok(())
    }

    /// Returns the claims of the members of etcd.
    async fn claims(&self) -> Result<Vec<DynamicObject>, RunbookError> {
        let mut all = self.claims.list().await?;
        all.retain(|it| it.name_any().starts_with("data-etcd-"));
        Ok(all)
    }

    /// Returns `true` if a member of etcd has a volume.
    pub(super) async fn has_claims(&self) -> Result<bool, RunbookError> {
        Ok(!self.claims().await?.is_empty())
    }

    /// Refuses if a claim of etcd is being deleted. Kubernetes removes the volume as soon as its pod stops.
    pub(super) async fn refuse_deleted_claims(&self) -> Result<(), RunbookError> {
        let all = self.claims().await?;
        let deleted = all.iter().find(|it| it.metadata.deletion_timestamp.is_some());
        let Some(claim) = deleted.map(ResourceExt::name_any) else { return Ok(()) };
        Err(RunbookError::Refused(format!(
            "claim {claim} is being deleted, so a stop of etcd would destroy its data; take a backup if etcd serves, then delete the pod that uses the claim"
        )))
    }

    /// Returns the object, or `None` if the cluster has no such workload.
    pub(super) async fn get(&self) -> Result<Option<DynamicObject>, RunbookError> {
        self.objects.get(&self.name).await
    }

    /// Returns the generation, which changes with each start and stop.
    pub(super) async fn generation(&self) -> Result<Option<i64>, RunbookError> {
        Ok(self.get().await?.and_then(|it| it.metadata.generation))
    }

    /// Returns the number of ready pods.
    pub(super) async fn ready(&self) -> Result<i32, RunbookError> {
        Ok(self.get().await?.as_ref().map_or(0, ready_of))
    }

    /// Changes the object, if it is still the one that was read.
    pub(super) async fn patch(
        &self,
        read: &DynamicObject,
        mut change: Value,
    ) -> Result<(), RunbookError> {
        change["metadata"]["resourceVersion"] = read.resource_version().into();
        self.objects.merge(&self.name, change).await
    }

    /// Stops the workload. Returns the pods that are still there.
    pub(super) async fn stop(&self) -> Result<Option<String>, RunbookError> {
        let Some(object) = self.get().await? else { return Ok(None) };
        refuse_volatile(&object)?;
        if self.name == ETCD && replicas_of(&object) > 0 {
            self.refuse_deleted_claims().await?;
        }
        self.scale(&object, 0).await?;
        let pods = self.pods(&object).await?;
        let names: Vec<_> =
            pods.iter().filter(|pod| runs(pod)).map(ResourceExt::name_any).collect();
        let is_late = |pod: &Pod| {
            pod.metadata
                .deletion_timestamp
                .as_ref()
                .is_some_and(|it| SystemClock.now().duration_since(it.0).as_mins() > 0)
        };
        let remedy = if pods.iter().any(is_late) {
            "; if a node is dead, switch it off, and delete its pod with --force"
        } else {
            ""
        };
        Ok((!names.is_empty()).then(|| format!("{} must end{remedy}", names.join(", "))))
    }

    /// Starts the workload. Returns what is missing until all its pods are up to date, and so many are ready.
    pub(super) async fn start(
        &self,
        replicas: i32,
        ready: i32,
    ) -> Result<Option<String>, RunbookError> {
        let Some(object) = self.get().await? else { return Ok(None) };
        self.scale(&object, replicas).await?;
        let number = |pointer| object.data.pointer(pointer).and_then(Value::as_i64);
        let wanted = Some(i64::from(replicas));
        let is_seen = number("/status/observedGeneration") >= object.metadata.generation;
        let is_ready = ready_of(&object) >= ready;
        // Runbooks change only the pods of etcd. The rollout of another workload may have been stuck before.
        // If a majority is enough, the pod on a dead node must not count.
        let is_updated = self.name != ETCD
            || replicas == 0
            || ready < replicas
            || number("/status/updatedReplicas") == wanted;
        if number("/spec/replicas") == wanted && is_seen && is_ready {
            return Ok((!is_updated).then(|| format!("pods of {} must start anew", self.name)));
        }
        let pods = self.pods(&object).await?;
        // A `StatefulSet` replaces one pod after the other, and none gets ready without a quorum. So a repaired template would never help.
        for pod in pods.iter().filter(|pod| is_seen && fails_with_old_template(pod, &object)) {
            let this = Preconditions { uid: pod.uid(), resource_version: None };
            let deleted = self
                .pods
                .delete(&pod.name_any(), &DeleteParams::default().preconditions(this))
                .await;
            deleted.map_err(RunbookError::api(format!("delete pod {}", pod.name_any())))?;
        }
        let waits = pods.iter().filter_map(why_not_ready).collect::<Vec<_>>().join("; ");
        let ready = ready_of(&object);
        let waits = if waits.is_empty() { waits } else { format!(": {waits}") };
        Ok(Some(format!("{ready} of {replicas} pods of {} are ready{waits}", self.name)))
    }

    /// Returns the pods in which this init container has not succeeded yet. If `enough` have, the others get only five minutes.
    pub(super) async fn wait_for(
        &self,
        container: &str,
        enough: i32,
    ) -> Result<Option<String>, RunbookError> {
        let Some(object) = self.get().await? else { return Ok(None) };
        let has_succeeded = |pod: &Pod| {
            if pod.metadata.deletion_timestamp.is_some() {
                return false;
            }
            let all = pod.status.iter().flat_map(|status| &status.init_container_statuses);
            all.flatten().filter(|status| status.name == container).any(|status| {
                let ended = status.state.as_ref().and_then(|state| state.terminated.as_ref());
                ended.is_some_and(|ended| ended.exit_code == 0)
            })
        };
        let pods = self.pods(&object).await?;
        let (count, replicas) = (pods.len(), replicas_of(&object));
        if i32::try_from(count).is_ok_and(|count| count < replicas) {
            return Ok(Some(format!("{count} of {replicas} pods of {} are there", self.name)));
        }
        let (ended, waits): (Vec<_>, Vec<_>) = pods.iter().partition(|pod| has_succeeded(pod));
        let is_enough = i32::try_from(ended.len()).is_ok_and(|ended| ended >= enough);
        if is_enough && waits.iter().all(|pod| is_overdue(pod, SystemClock.now())) {
            return Ok(None);
        }
        let waits: Vec<_> = waits
            .into_iter()
            .map(|pod| why_not_ready(pod).unwrap_or_else(|| format!("{} is ready", pod.name_any())))
            .collect();
        Ok((!waits.is_empty()).then(|| format!("{container} has not ended: {}", waits.join("; "))))
    }

    async fn scale(&self, object: &DynamicObject, replicas: i32) -> Result<(), RunbookError> {
        if replicas_of(object) == replicas {
            return Ok(());
        }
        let before = (replicas == 0).then(|| replicas_of(object).to_string());
        let metadata = json!({ "annotations": { STOPPED: before } });
        self.patch(object, json!({ "metadata": metadata, "spec": { "replicas": replicas } })).await
    }

    async fn pods(&self, object: &DynamicObject) -> Result<Vec<Pod>, RunbookError> {
        let selector = LabelSelector::deserialize(&object.data["spec"]["selector"]).ok();
        let selector = selector.and_then(|it| Selector::try_from(it).ok()).unwrap_or_default();
        let labels = ListParams::default().labels_from(&selector);
        let failed = RunbookError::api(format!("list the pods of {}", self.name));
        Ok(self.pods.list(&labels).await.map_err(failed)?.items)
    }
}

/// Returns the earlier number of replicas if a runbook has stopped the workload.
pub(super) fn stopped_replicas(object: &DynamicObject) -> Option<i32> {
    object.annotations().get(STOPPED).filter(|_| replicas_of(object) == 0)?.parse().ok()
}

/// Refuses if Kubernetes would delete the volumes of a workload when its pods are stopped.
fn refuse_volatile(object: &DynamicObject) -> Result<(), RunbookError> {
    if object.data["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] != "Delete" {
        return Ok(());
    }
    Err(RunbookError::Refused(format!(
        "StatefulSet {}/{} deletes its volumes when it is stopped; set spec.persistentVolumeClaimRetentionPolicy.whenScaled to Retain",
        object.namespace().unwrap_or_default(),
        object.name_any()
    )))
}

/// Refuses if a workload has pods of an earlier template, and more than `few` are ready. After a stop, only new pods would start, and they
/// may not work.
fn refuse_rollout(kind: &str, object: &DynamicObject, few: i32) -> Result<(), RunbookError> {
    let number = |name| object.data["status"][name].as_i64();
    if ready_of(object) <= few || number("updatedReplicas") >= number("replicas") {
        return Ok(());
    }
    Err(RunbookError::Refused(format!(
        "{kind} {}/{} is being rolled out, and might not start again after a stop; wait for the end, or take the change back",
        object.namespace().unwrap_or_default(),
        object.name_any()
    )))
}

/// Refuses if somebody has scaled etcd. The new cluster has the members of the template, and needs one pod for each.
fn refuse_scaled(set: &DynamicObject) -> Result<(), RunbookError> {
    let containers = set.data["spec"]["template"]["spec"]["containers"].as_array();
    let variables = containers.into_iter().flatten().filter_map(|it| it["env"].as_array());
    let is_list =
        |it: &&Value| it["name"].as_str().is_some_and(|it| it.ends_with("INITIAL_CLUSTER"));
    let list = variables.flatten().find(is_list).and_then(|it| it["value"].as_str());
    let members = list.map_or(0, |list| list.split(',').count());
    match usize::try_from(replicas_of(set)) {
        Ok(pods @ 1..) if members > 0 && pods != members => Err(RunbookError::Refused(format!(
            "StatefulSet {}/{ETCD} has {pods} replicas for {members} members; scale it to {members} first, even if the pods do not get ready",
            set.namespace().unwrap_or_default()
        ))),
        _ => Ok(()),
    }
}

/// Returns the number of pods that an object asks for.
pub(super) fn replicas_of(object: &DynamicObject) -> i32 {
    let replicas = object.data.pointer("/spec/replicas").and_then(Value::as_i64);
    replicas.map_or(1, |replicas| i32::try_from(replicas).unwrap_or(i32::MAX))
}

/// Returns the number of pods that are ready.
pub(super) fn ready_of(object: &DynamicObject) -> i32 {
    let ready = object.data.pointer("/status/readyReplicas").and_then(Value::as_i64);
    ready.map_or(0, |ready| i32::try_from(ready).unwrap_or(i32::MAX))
}

/// Returns `true` if a pod of a `StatefulSet` cannot start, and a new one would get another template.
fn fails_with_old_template(pod: &Pod, set: &DynamicObject) -> bool {
    let newest = set.data["status"]["updateRevision"].as_str();
    let partition = set.data["spec"]["updateStrategy"]["rollingUpdate"]["partition"].as_i64();
    let own = pod.labels().get("controller-revision-hash").map(String::as_str);
    own.zip(newest).is_some_and(|(own, newest)| own != newest)
        && partition.unwrap_or(0) == 0
        && pod.metadata.deletion_timestamp.is_none()
        && failure(pod).is_some()
}

/// Says why a pod is not ready.
fn why_not_ready(pod: &Pod) -> Option<String> {
    let failed = || failure(pod).unwrap_or_else(|| "is not ready".to_owned());
    (!is_ready(pod)).then(|| format!("{} {}", pod.name_any(), failed()))
}

fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|it| &it.conditions).flatten();
    conditions.any(|it| it.type_ == "Ready" && it.status == "True")
}

/// Returns the reason that Kubernetes gives for a pod that is not ready.
pub(super) fn failure(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref().filter(|_| !is_ready(pod))?;
    let containers = status.init_container_statuses.iter().chain(&status.container_statuses);
    let failed = containers.flatten().find_map(|container| {
        let last = container.last_state.as_ref()?.terminated.as_ref()?;
        let message = last.message.as_deref().unwrap_or_default().trim_end();
        let message = message.lines().last().unwrap_or("no message");
        Some(format!("container {} failed: {message}", container.name))
    });
    // Kubernetes says here why it cannot pull an image, or find a node.
    let waits = || {
        let containers =
            status.init_container_statuses.iter().chain(&status.container_statuses).flatten();
        let mut waiting =
            containers.filter_map(|it| it.state.as_ref()?.waiting.as_ref()?.message.as_ref());
        let unplaced = status.conditions.iter().flatten().find(|it| it.type_ == "PodScheduled");
        Some(format!("waits: {}", waiting.next().or_else(|| unplaced?.message.as_ref())?))
    };
    failed.or_else(waits)
}

/// Returns `true` if a pod has had five minutes to start.
fn is_overdue(pod: &Pod, now: Timestamp) -> bool {
    pod.creation_timestamp().is_some_and(|created| now.duration_since(created.0).as_mins() >= 5)
}

/// Returns `false` for a pod that has ended. Nobody deletes an evicted pod.
pub(super) fn runs(pod: &Pod) -> bool {
    !matches!(pod.status.as_ref().and_then(|it| it.phase.as_deref()), Some("Failed" | "Succeeded"))
}

#[cfg(test)]
mod tests {
    use hcp_testkit::KubeEnv;
    use kube::api::{Patch, PatchParams};
    use serde_json::from_value;

    use super::*;

    #[tokio::test]
    async fn a_shard_is_refused_and_an_evicted_pod_has_ended() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        env.create_namespace("prod").await.unwrap();
        let client = env.client();
        let shard = Workload::new(&client, "prod", "StatefulSet", "etcd-events");
        let metadata = json!({ "name": shard.name, "labels": { "app": "etcd" } });
        let pod = json!({ "metadata": metadata, "spec": { "containers": [{ "name": "etcd", "image": "etcd" }] } });
        let spec = json!({ "selector": { "matchLabels": metadata["labels"] }, "template": pod });
        let set = json!({ "metadata": metadata, "spec": spec });
        Workload::refuse_unfit(&client, "prod").await.unwrap();
        let claim = json!({
            "metadata": { "name": "data-etcd-0", "finalizers": ["kubernetes.io/pvc-protection"] },
            "spec": { "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } },
        });
        shard.claims.create("test", from_value(claim).unwrap()).await.unwrap();
        shard
            .claims
            .delete(&shard.claims.get("data-etcd-0").await.unwrap().unwrap())
            .await
            .unwrap();
        Workload::refuse_unfit(&client, "prod").await.unwrap_err();
        shard
            .claims
            .merge("data-etcd-0", json!({ "metadata": { "finalizers": null } }))
            .await
            .unwrap();
        shard.objects.create("test", from_value(set).unwrap()).await.unwrap();
        Workload::refuse_unfit(&client, "prod").await.unwrap_err();

        Objects::new(&client, "prod", "v1", "Pod")
            .create("test", from_value(pod).unwrap())
            .await
            .unwrap();
        assert!(shard.stop().await.unwrap().is_some());
        let evicted = Patch::Merge(json!({ "status": { "phase": "Failed" } }));
        shard.pods.patch_status(&shard.name, &PatchParams::default(), &evicted).await.unwrap();
        assert_eq!(shard.stop().await.unwrap(), None);

        let deletes = json!({ "persistentVolumeClaimRetentionPolicy": { "whenScaled": "Delete" } });
        shard.objects.merge(&shard.name, json!({ "spec": deletes })).await.unwrap();
        shard.stop().await.unwrap_err();
    }

    #[test]
    fn an_etcd_that_was_scaled_is_refused() {
        let env = json!([{ "name": "ETCD_INITIAL_CLUSTER", "value": "a=a,b=b,c=c" }]);
        for (replicas, is_fit) in [(0, true), (2, false), (3, true), (4, false)] {
            let template = json!({ "spec": { "containers": [{ "env": env }] } });
            let set =
                json!({ "metadata": {}, "spec": { "replicas": replicas, "template": template } });
            assert_eq!(refuse_scaled(&from_value(set).unwrap()).is_ok(), is_fit);
        }
    }
}
