//! The Deployments and stateful sets of a control plane, with their pods and claims.

use hcp_core::jiff::Timestamp;
use k8s_openapi::api::core::v1::{ContainerStateTerminated, ContainerStatus, Pod};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use kube::core::{Selector, SelectorExt as _};
use serde::Deserialize as _;
use serde_json::Value;

use super::object::{items, text};
use super::placement::{Demands, priority, unschedulable};

pub(crate) const DEPLOYMENT: &str = "Deployment";
pub(crate) const STATEFUL_SET: &str = "StatefulSet";
pub(crate) const ETCD: &str = "etcd";
pub(crate) const RECOVERY_JOB: &str = "etcd-recovery";
/// The Deployment through which all writes of clients come.
pub(crate) const API_SERVER: &str = "kube-apiserver";
/// Everything that writes to etcd.
pub(crate) const SERVERS: [&str; 3] =
    [API_SERVER, "openshift-apiserver", "openshift-oauth-apiserver"];
/// The name of the Secret, the volume and the init container that give a member its data.
pub(crate) const RESTORE: &str = "hcp-restore";
/// The annotation with the number of replicas that a workload had before a runbook stopped it.
pub(crate) const STOPPED_REPLICAS: &str = "hcp/stopped-replicas";
/// The annotation with the time of that stop.
pub(crate) const STOPPED_AT: &str = "hcp/stopped-at";
/// The label `app` of a [`Preparer`]. Its name is this, a dash, and that of its member.
pub(crate) const PREPARER: &str = "hcp-prepare";
/// The annotation that identifies the data which a [`Preparer`] unpacks.
pub(crate) const PREPARES: &str = "hcp/prepares";

/// Everything that runs in a control plane.
#[derive(Clone, Debug, Default)]
pub(crate) struct Workloads {
    pub(crate) etcd: Option<EtcdSet>,
    pub(crate) others: Vec<Workload>,
    /// The running pods of API servers. They may outlive their Deployment.
    pub(crate) server_pods: Vec<String>,
    pub(crate) preparers: Vec<Preparer>,
}

/// A Deployment or a StatefulSet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Workload {
    pub(crate) kind: &'static str,
    pub(crate) name: String,
    pub(crate) is_deleted: bool,
    /// A number that changes with each start and stop.
    pub(crate) generation: i64,
    pub(crate) observed_generation: i64,
    pub(crate) replicas: i32,
    /// The number of pods in the status, of any template.
    pub(crate) existing: i32,
    pub(crate) updated: i32,
    pub(crate) ready: i32,
    /// The earlier number of replicas, if a runbook has stopped the workload.
    pub(crate) stopped_replicas: Option<i32>,
    pub(crate) stopped_at: Option<Timestamp>,
    /// `true` if Kubernetes deletes the volumes when the pods are stopped.
    pub(crate) deletes_volumes: bool,
    /// Read only for etcd and the API servers.
    pub(crate) demands: Demands,
    pub(crate) pods: Vec<PodView>,
}

/// The StatefulSet of etcd.
#[derive(Clone, Debug, Default)]
pub(crate) struct EtcdSet {
    pub(crate) workload: Workload,
    /// `true` if the template has the restore script.
    pub(crate) has_script: bool,
    /// `true` if that script gives the members their old data back.
    pub(crate) is_undone: bool,
    /// The number of members in the template's initial cluster.
    pub(crate) members: Option<i32>,
    pub(crate) image: String,
    pub(crate) volume_size: Option<String>,
    pub(crate) storage_classes: Vec<String>,
}

/// A pod of a workload.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one object")]
pub(crate) struct PodView {
    pub(crate) name: String,
    pub(crate) uid: String,
    pub(crate) node: Option<String>,
    pub(crate) priority: i32,
    /// `true` if the pod has outlived its `ReplicaSet`, so that no scale-down deletes it.
    pub(crate) is_orphan: bool,
    /// The scheduler's reason, if it finds no node.
    pub(crate) unschedulable: Option<String>,
    pub(crate) created: Option<Timestamp>,
    pub(crate) deleted: Option<Timestamp>,
    /// `true` for an evicted pod, which nobody deletes.
    pub(crate) has_ended: bool,
    /// `true` if a container has started, so that the volumes are mounted.
    pub(crate) has_run: bool,
    /// `true` if the container `etcd` waits for its start, or has exited.
    pub(crate) is_etcd_stopped: bool,
    pub(crate) is_ready: bool,
    /// The time from its creation until it was ready, if that can have been a start.
    pub(crate) start_seconds: Option<u64>,
    /// The reason that Kubernetes gives for a pod that is not ready.
    pub(crate) failure: Option<String>,
    /// `true` if a new pod of the StatefulSet would get another template.
    pub(crate) is_outdated: bool,
    pub(crate) script: Script,
}

/// The state of the restore script in a pod.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum Script {
    #[default]
    Pending,
    Running,
    DistrustsStore,
    Succeeded,
}

/// The claim of a member of etcd.
#[derive(Clone, Debug, Default)]
pub(crate) struct Claim {
    pub(crate) name: String,
    pub(crate) is_deleted: bool,
    /// `true` if only one pod at a time can mount the volume.
    pub(crate) is_exclusive: bool,
    pub(crate) capacity: Option<String>,
}

/// The space on the volume of a member, in bytes.
#[derive(Clone, Debug)]
pub(crate) struct Disk {
    pub(crate) member: String,
    pub(crate) free: u64,
    /// The data that earlier restores have kept.
    pub(crate) left_over: u64,
}

/// The state of HyperShift's Job `etcd-recovery`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum RecoveryJob {
    /// The Job is missing, has ended or is suspended, and has no pod.
    #[default]
    Idle,
    Stopping,
    Active,
}

/// A pod that unpacks a backup on the volume of a member that still serves.
#[derive(Clone, Debug, Default)]
pub(crate) struct Preparer {
    pub(crate) pod: PodView,
    /// The value of [`PREPARES`].
    pub(crate) data: String,
    /// `true` if the data are complete, and the pod waits for the swap.
    pub(crate) is_done: bool,
}

impl Workloads {
    pub(crate) fn read(
        deployments: &[DynamicObject],
        sets: &[DynamicObject],
        pods: &[Pod],
    ) -> Self {
        let (etcd, sets): (Vec<_>, Vec<_>) = sets.iter().partition(|set| set.name_any() == ETCD);
        let sets = sets.into_iter().map(|set| Workload::read(STATEFUL_SET, set, pods));
        let deployments = deployments.iter().map(|object| Workload::read(DEPLOYMENT, object, pods));
        let is_server = |pod: &&Pod| {
            runs(pod) && pod.labels().get("app").is_some_and(|app| SERVERS.contains(&app.as_str()))
        };
        Self {
            etcd: etcd.first().map(|set| EtcdSet::read(set, pods)),
            others: deployments.chain(sets).collect(),
            server_pods: pods.iter().filter(is_server).map(Pod::name_any).collect(),
            preparers: pods.iter().filter_map(Preparer::read).collect(),
        }
    }

    pub(crate) fn deployments(&self) -> impl Iterator<Item = &Workload> {
        self.others.iter().filter(|workload| workload.kind == DEPLOYMENT)
    }

    pub(crate) fn deployment(&self, name: &str) -> Option<&Workload> {
        self.others.iter().find(|workload| workload.name == name && workload.kind == DEPLOYMENT)
    }

    pub(crate) fn servers(&self) -> Vec<&Workload> {
        SERVERS.iter().filter_map(|name| self.deployment(name)).collect()
    }

    /// Returns the names of the Deployments that have a ready pod.
    pub(crate) fn working(&self) -> Vec<String> {
        let working = self.deployments().filter(|deployment| deployment.ready > 0);
        working.map(|deployment| deployment.name.clone()).collect()
    }

    /// Returns `true` if the Deployment of the API server asks for pods.
    pub(crate) fn wants_api(&self) -> bool {
        self.deployment(API_SERVER).is_some_and(|server| server.replicas > 0)
    }

    pub(crate) fn serves_api(&self) -> bool {
        self.deployment(API_SERVER).is_some_and(|server| server.ready > 0)
    }

    /// Returns the generation of the API server, or `None` if its Deployment is missing.
    pub(crate) fn api_generation(&self) -> Option<i64> {
        self.deployment(API_SERVER).map(|server| server.generation)
    }

    /// Returns the time at which a runbook has stopped the API server.
    pub(crate) fn api_stopped_at(&self) -> Option<Timestamp> {
        self.deployment(API_SERVER)?.stopped_at
    }

    pub(crate) fn etcd_workload(&self) -> Option<&Workload> {
        self.etcd.as_ref().map(|set| &set.workload)
    }

    pub(crate) fn ready_members(&self) -> i32 {
        self.etcd_workload().map_or(0, |etcd| etcd.ready)
    }
}

impl Workload {
    pub(crate) fn pod(&self, name: &str) -> Option<&PodView> {
        self.pods.iter().find(|pod| pod.name == name)
    }

    /// Returns `true` if pods are ready, but perhaps none with the template that would start.
    pub(crate) fn has_unproven_template(&self) -> bool {
        (1..=self.existing - self.updated).contains(&self.ready)
    }

    /// Reads a workload, and finds its own among all `pods` of the namespace.
    pub(crate) fn read(kind: &'static str, object: &DynamicObject, pods: &[Pod]) -> Self {
        let spec = &object.data["spec"];
        let status = &object.data["status"];
        let count = |value: &Value| value.as_i64().and_then(|count| i32::try_from(count).ok());
        let replicas = count(&spec["replicas"]).unwrap_or(1);
        let stopped = object.annotations().get(STOPPED_REPLICAS).filter(|_| replicas == 0);
        let selector = LabelSelector::deserialize(&spec["selector"]).ok();
        let selector =
            selector.and_then(|labels| Selector::try_from(labels).ok()).unwrap_or_default();
        let pods = pods.iter().filter(|pod| selector.matches(pod.labels()));
        let partition = count(&spec["updateStrategy"]["rollingUpdate"]["partition"]).unwrap_or(0);
        let newest = status["updateRevision"].as_str().filter(|_| partition == 0);
        let name = object.name_any();
        let is_restarted = name == ETCD || SERVERS.contains(&name.as_str());
        Self {
            kind,
            name,
            is_deleted: object.metadata.deletion_timestamp.is_some(),
            generation: object.metadata.generation.unwrap_or(0),
            observed_generation: status["observedGeneration"].as_i64().unwrap_or(0),
            replicas,
            existing: count(&status["replicas"]).unwrap_or(0),
            updated: count(&status["updatedReplicas"]).unwrap_or(0),
            ready: count(&status["readyReplicas"]).unwrap_or(0),
            stopped_replicas: stopped.and_then(|before| before.parse().ok()),
            stopped_at: stopped.and_then(|_| object.annotations().get(STOPPED_AT)?.parse().ok()),
            deletes_volumes: spec["persistentVolumeClaimRetentionPolicy"]["whenScaled"] == "Delete",
            demands: if is_restarted {
                Demands::read(&spec["template"])
            } else {
                Demands::default()
            },
            pods: pods.map(|pod| PodView::read(pod, newest)).collect(),
        }
    }
}

impl EtcdSet {
    fn read(set: &DynamicObject, pods: &[Pod]) -> Self {
        let template = &set.data["spec"]["template"]["spec"];
        let mut variables =
            items(&template["containers"]).iter().flat_map(|container| items(&container["env"]));
        let members = variables.find(|variable| {
            variable["name"].as_str().is_some_and(|name| name.ends_with("INITIAL_CLUSTER"))
        });
        let claims = &set.data["spec"]["volumeClaimTemplates"];
        Self {
            workload: Workload::read(STATEFUL_SET, set, pods),
            has_script: items(&template["initContainers"])
                .iter()
                .any(|container| container["name"] == RESTORE),
            is_undone: items(&template["initContainers"])
                .iter()
                .flat_map(|container| items(&container["env"]))
                .any(|variable| variable["name"] == "RESTORE_UNDO" && variable["value"] == "true"),
            members: members
                .and_then(|list| list["value"].as_str()?.split(',').count().try_into().ok()),
            image: items(&template["containers"])
                .iter()
                .find(|container| container["name"] == ETCD)
                .and_then(|container| text(&container["image"]))
                .unwrap_or_default(),
            volume_size: text(&claims[0]["spec"]["resources"]["requests"]["storage"]),
            storage_classes: items(claims)
                .iter()
                .filter_map(|claim| text(&claim["spec"]["storageClassName"]))
                .collect(),
        }
    }
}

impl Preparer {
    fn read(pod: &Pod) -> Option<Self> {
        pod.labels().get("app").filter(|app| *app == PREPARER)?;
        let status = pod.status.clone().unwrap_or_default();
        let exit = containers(pod).find_map(|container| {
            container.state.as_ref()?.terminated.as_ref().filter(|exit| exit.exit_code != 0)
        });
        let last_words = exit.and_then(|exit| exit.message.as_deref()?.trim_end().lines().last());
        let mut view = PodView::read(pod, None);
        if let Some(cause) = last_words.or(status.message.as_deref()) {
            view.failure = Some(format!("has failed: {cause}"));
        }
        Some(Self {
            pod: view,
            data: pod.annotations().get(PREPARES).cloned().unwrap_or_default(),
            is_done: status.phase.as_deref() == Some("Running"),
        })
    }
}

impl PodView {
    pub(super) fn read(pod: &Pod, newest_template: Option<&str>) -> Self {
        let template = pod.labels().get("controller-revision-hash");
        let script = containers(pod).find(|container| container.name == RESTORE);
        let exit = script.and_then(|script| script.state.as_ref()?.terminated.as_ref());
        let earlier_exit =
            script.and_then(|script| script.last_state.as_ref()?.terminated.as_ref());
        Self {
            name: pod.name_any(),
            uid: pod.uid().unwrap_or_default(),
            node: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
            priority: priority(pod),
            is_orphan: pod.owner_references().is_empty()
                && pod.labels().contains_key("pod-template-hash"),
            unschedulable: unschedulable(pod).map(str::to_owned),
            created: pod.creation_timestamp().map(|time| time.0),
            deleted: pod.metadata.deletion_timestamp.as_ref().map(|time| time.0),
            has_ended: !runs(pod),
            has_run: containers(pod).any(|container| container.container_id.is_some()),
            is_etcd_stopped: containers(pod).any(|container| {
                container.name == ETCD
                    && container.state.as_ref().is_some_and(|state| state.running.is_none())
            }),
            is_ready: is_ready(pod),
            start_seconds: start_seconds(pod),
            failure: failure(pod),
            is_outdated: template.zip(newest_template).is_some_and(|(own, newest)| own != newest),
            script: if exit.is_some_and(|exit| exit.exit_code == 0) {
                Script::Succeeded
            } else if script
                .is_some_and(|script| script.state.iter().any(|state| state.running.is_some()))
            {
                Script::Running
            } else if exit.or(earlier_exit).is_some_and(distrusts_store) {
                Script::DistrustsStore
            } else {
                Script::Pending
            },
        }
    }
}

/// Returns `true` for the exit codes with which `curl` rejects a certificate authority.
pub(crate) const fn distrusts_store(exit: &ContainerStateTerminated) -> bool {
    matches!(exit.exit_code, 60 | 77)
}

/// Returns the reason that Kubernetes gives for a pod that is not ready.
pub(crate) fn failure(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref().filter(|_| !is_ready(pod))?;
    let failed = containers(pod).find_map(|container| {
        let last = container.last_state.as_ref()?.terminated.as_ref()?;
        let message = last.message.as_deref().unwrap_or_default().trim_end();
        let message = message.lines().last().unwrap_or("no message");
        Some(format!("container {} failed: {message}", container.name))
    });
    // Kubernetes says here why it cannot pull an image, or find a node.
    failed.or_else(|| {
        let waiting = containers(pod)
            .find_map(|container| container.state.as_ref()?.waiting.as_ref()?.message.as_ref());
        let unplaced =
            status.conditions.iter().flatten().find(|condition| condition.type_ == "PodScheduled");
        Some(format!("waits: {}", waiting.or_else(|| unplaced?.message.as_ref())?))
    })
}

/// Returns `false` for a pod that has ended.
pub(crate) fn runs(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    !matches!(phase, Some("Failed" | "Succeeded"))
}

pub(super) fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}

fn start_seconds(pod: &Pod) -> Option<u64> {
    let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
    let ready =
        conditions.find(|condition| condition.type_ == "Ready" && condition.status == "True")?;
    let took = ready.last_transition_time.as_ref()?.0.duration_since(pod.creation_timestamp()?.0);
    u64::try_from(took.as_secs()).ok().filter(|seconds| *seconds <= 5 * 60)
}

pub(super) fn containers(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    pod.status
        .iter()
        .flat_map(|status| status.init_container_statuses.iter().chain(&status.container_statuses))
        .flatten()
}
