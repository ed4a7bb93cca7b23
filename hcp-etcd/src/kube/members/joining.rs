//! Makes the calls that [`join`] decides on.

use std::time::Duration;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::json;
use tokio::time::{Instant, sleep};
use tracing::info;

use super::{PodMembers, failure, unreadable};
use crate::kube::discovery::{KubeError, answer};
use crate::kube::join::{self, HOLD, JoinStep};
use crate::kube::layout::{Layout, hides_unready_pods};
use crate::kube::obstacle::RepairObstacle;
use crate::kube::permissions::{Permission, denied};
use crate::recovery::{ControlAction, ControlError, Replaceable};
use crate::topology::MemberName;

const ACTION: ControlAction = ControlAction::StartFresh;
/// The longest wait for the old pod and claim. It ends before another replica may take over.
const PATIENCE: Duration = Duration::from_secs(50);
const POLL: Duration = Duration::from_millis(250);

impl PodMembers {
    /// Returns the missing permissions for a joining pod and its DNS record, if the set needs them.
    pub(in crate::kube) async fn missing_permissions(
        &self,
    ) -> Result<Vec<RepairObstacle>, KubeError> {
        let Some((set, service)) = self.set_and_service().await? else { return Ok(Vec::new()) };
        let mut needed = Vec::new();
        if self.layout(&set)?.needs_joining_pod() {
            needed.push(Permission::new("create", "", "pods"));
            needed.extend(
                ["create", "patch"].map(|verb| Permission::new(verb, "", "persistentvolumeclaims")),
            );
        }
        if service.as_ref().is_some_and(hides_unready_pods) {
            let slices = |verb, resource| Permission::new(verb, "discovery.k8s.io", resource);
            needed.extend(["get", "create", "delete"].map(|verb| slices(verb, "endpointslices")));
            // OpenShift's admission refuses the address of a pod without this permission.
            let groups = answer("list the API groups", self.client.list_api_groups()).await?.groups;
            if groups.iter().any(|group| group.name == "security.openshift.io") {
                needed.push(slices("create", "endpointslices/restricted"));
            }
        }
        self.lacking(needed).await
    }

    pub(super) async fn lacking(
        &self,
        needed: Vec<Permission<'_>>,
    ) -> Result<Vec<RepairObstacle>, KubeError> {
        let obstacle = |it: Permission<'_>| RepairObstacle::Permission {
            verb: it.verb.to_owned(),
            resource: it.resource.to_owned(),
        };
        Ok(denied(&self.client, &self.namespace, needed).await?.into_iter().map(obstacle).collect())
    }

    /// Replaces the member's pod by a joining pod, and its claim by an empty one.
    pub(super) async fn start_joining_pod(
        &self,
        layout: &Layout<'_>,
        proof: &Replaceable,
    ) -> Result<(), ControlError> {
        let (member, old) = (proof.member(), proof.data_id().unwrap_or_default());
        let failed = |error| failure(ACTION, member, &error);
        let stale = |problem| ControlError::stale(ACTION, member.clone(), problem);
        let (new_pod, new_claim) = join::joining_pod(layout, member.as_str(), old)
            .zip(join::empty_claim(layout, member.as_str()))
            .ok_or_else(|| {
                stale(
                    "the member's StatefulSet has just changed, so the repair must \
                read it again",
                )
            })?;
        let (pods, claims) = (self.api::<Pod>(), self.api::<PersistentVolumeClaim>());
        let (name, post) = (self.claim_name(member), PostParams::default());
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            let pod = pods.get_opt(member.as_str()).await.map_err(failed)?;
            let claim = claims.get_opt(&name).await.map_err(failed)?;
            let step = JoinStep::next(old, pod.as_ref(), claim.as_ref());
            let written = match step {
                JoinStep::Done => return Ok(()),
                JoinStep::Wait => Ok(()),
                JoinStep::HoldClaim => self.patch_hold(&name, old, "finalizers").await,
                JoinStep::DeleteClaim => {
                    Ok(self.delete::<PersistentVolumeClaim>(&name, old, ACTION, member).await?)
                }
                JoinStep::DeletePod => {
                    let uid = pod.as_ref().and_then(ResourceExt::uid).unwrap_or_default();
                    Ok(self.delete::<Pod>(member.as_str(), &uid, ACTION, member).await?)
                }
                JoinStep::CreatePod => pods.create(&post, &new_pod).await.map(drop),
                JoinStep::ReleaseClaim => {
                    self.patch_hold(&name, old, "$deleteFromPrimitiveList/finalizers").await
                }
                JoinStep::CreateClaim => claims.create(&post, &new_claim).await.map(drop),
            };
            match written {
                // The controller was faster. The next round sees its object.
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                Err(error) => return Err(failed(error)),
                Ok(()) if step == JoinStep::Wait => {}
                Ok(()) => {
                    info!(%member, step = step.id(), "replacing the pod and the volume claim");
                }
            }
            sleep(POLL).await;
        }
        Err(stale(
            "the member's old pod or volume claim is still terminating; if this lasts, check \
             which finalizers keep the pod or the claim from being deleted",
        ))
    }

    async fn patch_hold(&self, claim: &str, uid: &str, directive: &str) -> kube::Result<()> {
        let patch = Patch::Strategic(json!({ "metadata": { "uid": uid, directive: [HOLD] } }));
        let claims = self.api::<PersistentVolumeClaim>();
        claims.patch(claim, &PatchParams::default(), &patch).await.map(drop)
    }

    /// Creates, updates or deletes the member's DNS record, if its Service hides unready pods.
    pub(super) async fn set_dns_record(
        &self,
        member: &MemberName,
        is_wanted: bool,
    ) -> Result<(), ControlError> {
        let failed = |error| failure(ACTION, member, &error);
        let read = self.set_and_service().await.map_err(unreadable(ACTION, member))?;
        let Some(service) = read.and_then(|(_, service)| service).filter(hides_unready_pods) else {
            return Ok(());
        };
        let pod = self.api::<Pod>().get_opt(member.as_str()).await.map_err(failed)?;
        let pod = pod.filter(|_| is_wanted);
        let wanted = pod.and_then(|pod| join::dns_record(&pod, &service.name_any()));
        let (slices, name) = (self.api::<EndpointSlice>(), join::dns_record_name(member.as_str()));
        if let Some(found) = slices.get_opt(&name).await.map_err(failed)? {
            if wanted.as_ref().is_some_and(|wanted| wanted.endpoints == found.endpoints) {
                return Ok(());
            }
            let uid = found.uid().unwrap_or_default();
            self.delete::<EndpointSlice>(&name, &uid, ACTION, member).await?;
        }
        let Some(wanted) = wanted else { return Ok(()) };
        match slices.create(&PostParams::default(), &wanted).await {
            // Another replica has created it.
            Err(kube::Error::Api(status)) if status.code == 409 => Ok(()),
            created => created.map(drop).map_err(failed),
        }
    }
}
