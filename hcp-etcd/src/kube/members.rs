//! [`PodMembers`]: members that are pods of a `StatefulSet`, each with its own volume claim.

mod joining;
mod room;

use std::time::Duration;

use futures_util::FutureExt as _;
use hcp_core::kube_error;
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::{
    ContainerStatus, PersistentVolume, PersistentVolumeClaim, Pod, Service,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::api::{Api, DeleteParams, ListParams, LogParams, Patch, PatchParams, Preconditions};
use kube::{Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::json;
use tracing::info;

use crate::clock::{Clock, SystemClock};
use crate::health::{DataState, ExitCause, LastExit, ProcessObservation, ProcessState};
use crate::recovery::{ControlAction, ControlError, MemberControl, Replaceable, SetAside};
use crate::time::after;
use crate::topology::MemberName;

use super::discovery::{KubeError, answer};
use super::join;
use super::layout::Layout;
use super::obstacle::RepairObstacle;
use super::pod::{ETCD, Names, etcd_status, is_ready};
use super::spec::pod_of_set;
use hcp_core::internal::denial::one_line;

/// The init container that changes the member list when a member starts without data.
const RESET_MEMBER: &str = "reset-member";
/// The job with which `HyperShift` repairs members. Two repairs at the same time would undo each other's steps.
const RECOVERY_JOB: &str = "etcd-recovery";
/// The init container that restores the snapshot of `restoreSnapshotURL` when a member starts without data.
/// `HyperShift` removes it when all members have restored the snapshot.
const RESTORES_SNAPSHOT: &str = "etcd-init";
/// The time that a node may need to end a pod, after the pod's own grace period.
const END_TAKES: Duration = Duration::from_secs(60);
/// The label of a volume that was set aside. Its value is the namespace that used the volume.
pub(super) const SET_ASIDE_LABEL: &str = "etcd.hcp/set-aside-from";
pub(super) const MEMBER: &str = "etcd.hcp/member";

/// The supervisor of the members of one hosted cluster: its pods, claims and volumes.
///
/// A replaced member gets a new claim. Its old volume is kept, even if its storage class says otherwise.
/// [`Executor::set_aside`](crate::recovery::Executor::set_aside) lists such volumes. Only you can delete them: this
/// crate cannot read them, so it cannot prove that the cluster contains their data.
#[derive(Clone)]
pub struct PodMembers {
    client: Client,
    namespace: String,
    names: Names,
}

impl PodMembers {
    /// Creates the supervisor of the members in this control-plane namespace.
    #[must_use]
    pub fn new(client: Client, namespace: &str) -> Self {
        Self::named(client, namespace, Names::hosted())
    }

    pub(super) fn named(client: Client, namespace: &str, names: Names) -> Self {
        Self { client, namespace: namespace.to_owned(), names }
    }

    /// Reads the `StatefulSet` and its Service. Returns `None` for a hosted cluster, whose layout
    /// is known.
    pub(super) async fn set_and_service(
        &self,
    ) -> Result<Option<(StatefulSet, Option<Service>)>, KubeError> {
        if self.names.is_hosted {
            return Ok(None);
        }
        let what = format!("get StatefulSet {}/{}", self.namespace, self.names.set);
        let set = answer(what, self.api::<StatefulSet>().get(&self.names.set)).await?;
        let service = match self.layout(&set)?.service() {
            Some(name) => {
                let what = format!("get Service {}/{name}", self.namespace);
                answer(what, self.api::<Service>().get_opt(name)).await?
            }
            None => None,
        };
        Ok(Some((set, service)))
    }

    pub(super) fn layout<'a>(&self, set: &'a StatefulSet) -> Result<Layout<'a>, KubeError> {
        let object = format!("StatefulSet {}/{}", self.namespace, self.names.set);
        Layout::of(set, Some(&self.names.container))
            .map(|layout| layout.with_sources(&self.names.sources))
            .map_err(|problem| KubeError::Unsuitable { object, problem })
    }

    /// Returns the reasons why a new pod might not join the cluster.
    pub(super) async fn obstacles(&self) -> Result<Vec<RepairObstacle>, KubeError> {
        let Some((set, service)) = self.set_and_service().await? else { return Ok(Vec::new()) };
        let layout = self.layout(&set)?;
        let mut obstacles = layout.obstacles(service.as_ref());
        // Somebody has moved the data to another claim since this supervisor was made.
        if layout.claim().is_some_and(|claim| claim.name_any() != self.names.claim) {
            obstacles.push(RepairObstacle::NoClaim);
        }
        Ok(obstacles)
    }

    /// Fails if there is an obstacle. Without a report about a member, no plan touches it.
    async fn check_repairable(&self, member: &MemberName) -> Result<(), ControlError> {
        let action = ControlAction::Inspect;
        let obstacles = self.obstacles().await.map_err(unreadable(action, member))?;
        let Some(first) = obstacles.first() else { return Ok(()) };
        let problem = format!("StatefulSet {} is not repaired: {first}", self.names.set);
        Err(ControlError::new(action, member.clone(), problem))
    }

    /// Fails if the controller would not create the member's pod again.
    async fn check_pod_returns(&self, member: &MemberName) -> Result<(), ControlError> {
        let action = ControlAction::Restart;
        let read = self.set_and_service().await.map_err(unreadable(action, member))?;
        let Some((set, _)) = read else { return Ok(()) };
        let layout = self.layout(&set).map_err(unreadable(action, member))?;
        for other in layout.awaited_by(member.as_str()) {
            let pod = self.api::<Pod>().get_opt(&other).await;
            if !pod
                .map_err(|error| failure(action, member, &error))?
                .is_some_and(|pod| is_ready(&pod))
            {
                let problem = format!(
                    "the StatefulSet would not create the member's pod again until the pod {other} is \
                     ready; if {other} does not become ready by itself, repair {other} first"
                );
                return Err(ControlError::stale(action, member.clone(), problem));
            }
        }
        Ok(())
    }

    fn claim_name(&self, member: &MemberName) -> String {
        format!("{}-{member}", self.names.claim)
    }

    fn api<K>(&self) -> Api<K>
    where
        K: Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Returns `true` if a member without data joins the cluster by itself. Fails while `HyperShift` repairs or
    /// restores the members.
    async fn joins_by_itself(&self, member: &MemberName) -> Result<bool, ControlError> {
        if !self.names.is_hosted {
            return self.check_repairable(member).await.map(|()| false);
        }
        let failed = |error| failure(ControlAction::Inspect, member, &error);
        let job = self.api::<Job>().get_opt(RECOVERY_JOB).await.map_err(failed)?;
        let has_ended = |job: &Job| {
            let mut conditions = job.status.iter().flat_map(|s| s.conditions.iter().flatten());
            conditions.any(|it| {
                matches!(&*it.type_, "Complete" | "Failed" | "Suspended") && it.status == "True"
            })
        };
        if job.is_some_and(|job| !has_ended(&job)) {
            let problem = "HyperShift's own job etcd-recovery repairs this cluster, so all \
                           members are left alone; wait until the job has finished; to leave \
                           repairs to hcp (this program), install HyperShift with \
                           --enable-etcd-recovery=false";
            return Err(ControlError::busy(ControlAction::Inspect, member.clone(), problem));
        }
        let set = self.api::<StatefulSet>().get(ETCD).await.map_err(failed)?;
        let init = pod_of_set(&set).and_then(|pod| pod.init_containers.as_deref());
        let init = init.unwrap_or_default();
        let has = |name| init.iter().any(|container| container.name == name);
        if has(RESTORES_SNAPSHOT) {
            let problem = "the cluster is being restored from restoreSnapshotURL, and a new member would get the old snapshot; \
                           wait for the condition EtcdSnapshotRestored";
            return Err(ControlError::busy(ControlAction::Inspect, member.clone(), problem));
        }
        Ok(has(RESET_MEMBER))
    }

    /// Deletes an object if it still has this UID.
    async fn delete<K>(
        &self,
        name: &str,
        uid: &str,
        action: ControlAction,
        member: &MemberName,
    ) -> Result<(), ControlError>
    where
        K: Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>
            + Clone
            + DeserializeOwned
            + std::fmt::Debug,
    {
        let this = Preconditions { uid: Some(uid.to_owned()), resource_version: None };
        let parameters = DeleteParams { preconditions: Some(this), ..DeleteParams::default() };
        match self.api::<K>().delete(name, &parameters).await {
            Ok(_) => {
                info!(%member, kind = %K::kind(&()), name, uid, "deleted");
                Ok(())
            }
            // The object is gone, or another one has its name.
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(()),
            Err(error) => Err(failure(action, member, &error)),
        }
    }

    /// Makes sure that the volume is kept when its claim is deleted, and labels it.
    async fn retain(
        &self,
        claim: &PersistentVolumeClaim,
        proof: &Replaceable,
    ) -> Result<(), ControlError> {
        let Some(volume) = claim.spec.as_ref().and_then(|spec| spec.volume_name.as_deref()) else {
            return Ok(());
        };
        let member = proof.member();
        let patch = json!({
            "metadata": {
                "labels": { SET_ASIDE_LABEL: self.namespace },
                "annotations": { MEMBER: member.as_str() },
            },
            "spec": { "persistentVolumeReclaimPolicy": "Retain" },
        });
        let volumes: Api<PersistentVolume> = Api::all(self.client.clone());
        let patched = volumes.patch(volume, &PatchParams::default(), &Patch::Merge(patch)).await;
        match patched {
            Ok(_) => {
                info!(%member, volume, "volume retained");
                Ok(())
            }
            // The volume may be gone before its claim.
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            Err(error) => Err(failure(ControlAction::StartFresh, member, &error)),
        }
    }
}

impl MemberControl for PodMembers {
    async fn inspect(&self, member: &MemberName) -> Result<ProcessObservation, ControlError> {
        let joins_by_itself = self.joins_by_itself(member).await?;
        let failed = |error| failure(ControlAction::Inspect, member, &error);
        let pods = self.api::<Pod>();
        let pod = pods.get_opt(member.as_str()).await.map_err(failed)?;
        if let Some(problem) =
            pod.as_ref().and_then(|pod| obstacle(pod, &self.names.container, SystemClock.now()))
        {
            return Err(ControlError::new(ControlAction::Inspect, member.clone(), problem));
        }
        let claim = self.api::<PersistentVolumeClaim>().get_opt(&self.claim_name(member)).await;
        let claim = claim.map_err(failed)?;
        if pod.is_none()
            && claim.as_ref().is_some_and(|it| it.metadata.deletion_timestamp.is_none())
        {
            let problem = "the member's pod does not exist, and replacing the member's data would not help; look at the events of the StatefulSet";
            return Err(ControlError::stale(ControlAction::Inspect, member.clone(), problem));
        }
        // Until its new claim exists, an interrupted replacement must go on with the old one.
        let replaced = || pod.as_ref().and_then(join::claim_to_replace).map(str::to_owned);
        let claim = claim.and_then(|claim| claim.uid()).or_else(replaced);
        let status = pod.as_ref().and_then(|pod| etcd_status(pod, &self.names.container));
        let run = status.and_then(|status| status.state.as_ref()?.running.as_ref());
        // The StatefulSet creates a missing pod again, and the kubelet starts an ended container again.
        let state = match run.and_then(|run| run.started_at.as_ref()) {
            Some(Time(since)) => ProcessState::Running { since: *since },
            None => ProcessState::Restarting,
        };
        let restarts = status.map_or(0, |status| status.restart_count);
        let pod_uid = pod.as_ref().and_then(ResourceExt::uid).unwrap_or_default();
        let mut seen = ProcessObservation::new(
            state,
            DataState::Unknown,
            format!("{pod_uid}/{restarts}"),
            claim.unwrap_or_else(|| "no-claim".to_owned()),
        );
        seen.joins_by_itself = joins_by_itself;
        seen.ready = pod.as_ref().is_some_and(is_ready);
        seen.last_exit = match status {
            Some(status) => last_exit(&pods, member, status).await.transpose().map_err(failed)?,
            None => None,
        };
        Ok(seen)
    }

    async fn restart(
        &self,
        member: &MemberName,
        seen: &ProcessObservation,
    ) -> Result<(), ControlError> {
        let claim = self.api::<PersistentVolumeClaim>().get_opt(&self.claim_name(member)).await;
        let claim = claim.map_err(|error| failure(ControlAction::Restart, member, &error))?;
        if claim.is_some_and(|it| it.metadata.deletion_timestamp.is_some()) {
            let problem = "somebody has deleted the member's volume claim, so the data would be \
                           deleted with the pod; set the reclaim policy of the volume to Retain, \
                           then delete the pod";
            return Err(ControlError::new(ControlAction::Restart, member.clone(), problem));
        }
        self.check_pod_returns(member).await?;
        let pod = seen.process_id.split('/').next().unwrap_or_default();
        self.delete::<Pod>(member.as_str(), pod, ControlAction::Restart, member).await
    }

    async fn start_fresh(
        &self,
        proof: &Replaceable,
        _: &[(MemberName, String)],
    ) -> Result<(), ControlError> {
        let (member, action) = (proof.member(), ControlAction::StartFresh);
        let failed = |error| failure(action, member, &error);
        let (claims, name) = (self.api::<PersistentVolumeClaim>(), self.claim_name(member));
        let pod = self.api::<Pod>().get_opt(member.as_str()).await.map_err(failed)?;
        let claim = claims.get_opt(&name).await.map_err(failed)?;
        if let Some(claim) = &claim {
            if proof.data_id() != claim.metadata.uid.as_deref() {
                let problem = "the member's volume claim has been replaced since the member was \
                    checked, so the member must be checked again before its data are replaced";
                return Err(ControlError::stale(action, member.clone(), problem));
            }
            self.retain(claim, proof).await?;
        }
        if let Some((set, _)) = self.set_and_service().await.map_err(unreadable(action, member))? {
            let layout = self.layout(&set).map_err(unreadable(action, member))?;
            // The template may have changed since an interrupted call has held the claim.
            if layout.needs_joining_pod() || claim.as_ref().is_some_and(join::is_held) {
                return self.start_joining_pod(&layout, proof).boxed().await;
            }
        }
        if let Some(uid) = claim.and_then(|claim| claim.uid()) {
            self.delete::<PersistentVolumeClaim>(&name, &uid, action, member).await?;
        }
        // Kubernetes keeps the claim until its pod is gone.
        match pod.as_ref().and_then(ResourceExt::uid) {
            Some(uid) => self.delete::<Pod>(member.as_str(), &uid, action, member).await,
            None => Ok(()),
        }
    }

    async fn check_replaceable(&self, member: &MemberName) -> Result<(), ControlError> {
        let action = ControlAction::StartFresh;
        match self
            .obstacle_to_replacing(member)
            .boxed()
            .await
            .map_err(unreadable(action, member))?
        {
            Some(missing @ RepairObstacle::Permission { .. }) => {
                Err(ControlError::forbidden(action, member.clone(), missing.to_string()))
            }
            Some(obstacle) => Err(ControlError::new(action, member.clone(), obstacle.to_string())),
            None => Ok(()),
        }
    }

    async fn support_join(&self, member: &MemberName) -> Result<(), ControlError> {
        self.set_dns_record(member, true).boxed().await
    }

    async fn finish_join(&self, member: &MemberName) -> Result<(), ControlError> {
        self.set_dns_record(member, false).boxed().await
    }

    async fn set_aside(&self, member: &MemberName) -> Result<Vec<SetAside>, ControlError> {
        let volumes: Api<PersistentVolume> = Api::all(self.client.clone());
        let ours = ListParams::default().labels(&format!("{SET_ASIDE_LABEL}={}", self.namespace));
        let volumes = match volumes.list(&ours).await {
            Ok(volumes) => volumes,
            Err(error) => return Err(failure(ControlAction::Inspect, member, &error)),
        };
        let aside = volumes.items.into_iter().filter_map(|volume| {
            let annotations = volume.annotations();
            annotations.get(MEMBER).filter(|name| *name == member.as_str())?;
            let status = volume.status.as_ref()?;
            // A volume is in use until its claim is gone.
            let released = status.phase.as_deref() == Some("Released");
            let at = status.last_phase_transition_time.as_ref().map(|Time(at)| *at);
            let at = at.unwrap_or(Timestamp::UNIX_EPOCH);
            released.then(|| SetAside::new(member.clone(), volume.name_any(), at))
        });
        Ok(aside.collect())
    }
}

/// Returns the reason why a pod does not run, if it has nothing to do with the data. Replacing them would not help
/// then.
fn obstacle(pod: &Pod, container: &str, now: Timestamp) -> Option<String> {
    if let Some(Time(end)) = &pod.metadata.deletion_timestamp
        && now > after(*end, END_TAKES)
    {
        let node = pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref()).unwrap_or_default();
        return Some(format!(
            "the member's pod was deleted, and node {node} does not terminate the pod; if the \
             node is dead, delete the Node, or taint it with node.kubernetes.io/out-of-service"
        ));
    }
    let status = pod.status.as_ref()?;
    let etcd = etcd_status(pod, container).into_iter();
    let mut containers = status.init_container_statuses.iter().flatten().chain(etcd);
    let stuck = containers.find_map(|container| {
        let waiting = container.state.as_ref()?.waiting.as_ref()?;
        let reason = waiting.reason.as_deref().filter(|reason| match *reason {
            "ContainerCreating" | "PodInitializing" => false,
            // All other containers read the data.
            "CrashLoopBackOff" => container.name == "ensure-dns",
            _ => true,
        })?;
        Some((reason, waiting.message.as_deref()))
    });
    let unscheduled = || {
        let mut conditions = status.conditions.iter().flatten();
        let refused = conditions.find(|it| it.reason.as_deref() == Some("Unschedulable"))?;
        let message = refused.message.as_deref().unwrap_or_default();
        // If the volume is the reason, its node or zone may be gone, and new data can help.
        (!message.contains("olume") || message.contains("Insufficient"))
            .then_some(("Unschedulable", Some(message)))
    };
    let (reason, message) = stuck.or_else(unscheduled)?;
    let message = one_line(message.unwrap_or("look at its events"));
    Some(format!(
        "the member's pod cannot start, and replacing the member's data would not help: {reason}: {message}"
    ))
}

async fn last_exit(
    pods: &Api<Pod>,
    member: &MemberName,
    status: &ContainerStatus,
) -> Option<kube::Result<LastExit>> {
    let ended = |state: Option<&k8s_openapi::api::core::v1::ContainerState>| {
        state.and_then(|state| state.terminated.clone())
    };
    let ended = ended(status.state.as_ref()).or_else(|| ended(status.last_state.as_ref()))?;
    let Time(at) = ended.finished_at?;
    let killed = matches!(ended.exit_code, 137 | 143);
    if ended.reason.as_deref() == Some("OOMKilled") {
        return Some(Ok(LastExit::new(ExitCause::OutOfMemory, at)));
    }
    let mut cause = ExitCause::from_log(ended.message.as_deref().unwrap_or_default());
    if cause == ExitCause::Unknown && !killed {
        // The message is cut to 2 KiB, and a panic prints a long stack after its cause.
        let previous = LogParams {
            container: Some(status.name.clone()),
            // If the container waits, or runs again, the exit is in the previous log.
            previous: status.state.as_ref().is_none_or(|state| state.terminated.is_none()),
            tail_lines: Some(1000),
            ..LogParams::default()
        };
        match pods.logs(member.as_str(), &previous).await {
            Ok(log) => cause = ExitCause::from_log(&log),
            Err(kube::Error::Api(refusal)) if refusal.code == 403 && !status.ready => {
                return Some(Err(kube::Error::Api(refusal)));
            }
            // The node may be gone, and its logs with it.
            Err(_) => {}
        }
    }
    let cause = if killed && cause == ExitCause::Unknown { ExitCause::Stopped } else { cause };
    Some(Ok(LastExit::new(cause, at)))
}

fn unreadable(action: ControlAction, member: &MemberName) -> impl Fn(KubeError) -> ControlError {
    move |error| match error {
        KubeError::Api { source, .. } => failure(action, member, &source),
        error => ControlError::new(action, member.clone(), error.to_string()),
    }
}

fn failure(action: ControlAction, member: &MemberName, error: &kube::Error) -> ControlError {
    let problem =
        format!("the Kubernetes API says: {error}; {}", super::discovery::api_remedy(error));
    if super::discovery::is_forbidden(error) {
        return ControlError::forbidden(action, member.clone(), problem);
    }
    if kube_error::is_retryable(error) {
        return ControlError::unavailable(action, member.clone(), problem);
    }
    ControlError::new(action, member.clone(), problem)
}

impl std::fmt::Debug for PodMembers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PodMembers").field("namespace", &self.namespace).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn obstacle_of(pod: &Value) -> Option<String> {
        let now = "2026-12-17T10:00:00Z".parse().unwrap();
        obstacle(&serde_json::from_value(pod.clone()).unwrap(), ETCD, now)
    }

    #[test]
    fn data_are_kept_if_a_pod_waits_for_something_else() {
        let waits = |kind: &str, container: &str, reason: &str| {
            let waiting = json!({ "waiting": { "reason": reason, "message": "why" } });
            let status = json!({ "name": container, "state": waiting, "ready": false,
                "restartCount": 0, "image": "", "imageID": "" });
            json!({ "status": { kind: [status] } })
        };
        let unscheduled = |message: &str| {
            let condition = json!({ "type": "PodScheduled", "status": "False",
                "reason": "Unschedulable", "message": message });
            json!({ "status": { "conditions": [condition] } })
        };
        let deleted = |at: &str| {
            json!({ "metadata": { "deletionTimestamp": at }, "spec":
            { "nodeName": "worker-1", "containers": [] } })
        };
        for (pod, expected) in [
            (waits("containerStatuses", "etcd", "ImagePullBackOff"), "ImagePullBackOff: why"),
            (waits("initContainerStatuses", "ensure-dns", "ErrImagePull"), "ErrImagePull: why"),
            (unscheduled("0/3 nodes are available: 3 Insufficient memory."), "Insufficient memory"),
            (waits("initContainerStatuses", "ensure-dns", "CrashLoopBackOff"), "CrashLoopBackOff"),
            (
                unscheduled("1 Insufficient cpu, 2 node(s) had volume node affinity conflict."),
                "cpu",
            ),
            (deleted("2026-12-17T09:58:00Z"), "worker-1"),
        ] {
            let found = obstacle_of(&pod).unwrap_or_default();
            assert!(found.contains(expected), "{found}");
        }
        for pod in [
            waits("containerStatuses", "etcd", "CrashLoopBackOff"),
            waits("containerStatuses", "etcd", "PodInitializing"),
            waits("containerStatuses", "etcd-metrics", "ImagePullBackOff"),
            unscheduled(
                "1 node(s) had untolerated taint, 2 node(s) had volume node affinity conflict.",
            ),
            deleted("2026-12-17T09:59:30Z"),
        ] {
            assert_eq!(obstacle_of(&pod), None);
        }
    }

    #[test]
    fn a_call_is_tried_again_if_the_api_server_may_recover() {
        let member = MemberName::new("etcd-0").unwrap();
        for (code, expected) in [(429, true), (503, true), (403, false), (422, false)] {
            let status = serde_json::from_value(json!({ "code": code })).unwrap();
            let error = failure(ControlAction::Inspect, &member, &kube::Error::Api(status));
            assert_eq!(crate::recovery::RecoveryError::from(error).is_retryable(), expected);
        }
    }

    #[test]
    fn a_pod_is_ready_if_its_kubelet_says_so() {
        for (kind, status, expected) in
            [("Ready", "True", true), ("Ready", "False", false), ("Initialized", "True", false)]
        {
            let conditions = json!([{ "type": kind, "status": status }]);
            let pod = json!({ "status": { "conditions": conditions } });
            assert_eq!(is_ready(&serde_json::from_value(pod).unwrap()), expected, "{kind}");
        }
    }
}
