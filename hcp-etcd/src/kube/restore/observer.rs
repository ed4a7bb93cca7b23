//! [`Observer`]: reads a [`SetView`]. An optional check whose read fails is named and skipped.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::try_join_all;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Node, PersistentVolume, ResourceQuota};
use kube::ResourceExt as _;
use kube::api::{Api, ApiResource, DynamicObject, ListParams};
use serde_json::json;
use tokio::time::Instant;

use super::obstacle::Obstacle;
use super::place::{SetPlace, words_of};
use super::view::{MemberView, SetView, volume_of};
use super::{SetRestoreError, helper};
use crate::kube::KubeError;
use crate::kube::controller_pod::controller_pod;
use crate::kube::discovery::answer;
use crate::kube::scheduling::{MemberVolume, unschedulable};
use crate::kube::spec::set_spec;
use hcp_core::internal::admission::{SET_CONTROLLER, caller, can_impersonate, try_pods};
use hcp_core::internal::denial::Asker;
use hcp_core::internal::placement::ManagementNode;
use hcp_core::internal::quota::Overdraft;
use hcp_core::internal::references;

/// The age at which the nodes and volumes are read again. The list of nodes can be large.
const NODES_MAX_AGE: Duration = Duration::from_secs(10);
/// The time in which a provisioner or an ending pod usually lets the scheduler succeed.
const SCHEDULING_TIMEOUT: Duration = Duration::from_secs(45);

pub(super) struct Observer<'a> {
    place: SetPlace<'a>,
    members: Vec<String>,
    /// The nodes, volumes and skipped checks of an earlier view, with the time of that view.
    cache: Option<(Instant, SetView)>,
    /// The time since which each pod is unschedulable, by its name.
    unschedulable: BTreeMap<String, Instant>,
}

impl<'a> Observer<'a> {
    pub(super) fn new(place: SetPlace<'a>, mut members: Vec<String>) -> Self {
        members.sort_by_key(|name| (name.len(), name.clone()));
        Self { place, members, cache: None, unschedulable: BTreeMap::new() }
    }

    pub(super) fn forget_nodes(&mut self) {
        self.cache = None;
    }

    pub(super) async fn view(&mut self) -> Result<SetView, SetRestoreError> {
        let set = self.place.get::<StatefulSet>(self.place.name).await?.map(Box::new);
        let set = set
            .filter(|set| set.metadata.deletion_timestamp.is_none())
            .ok_or(SetRestoreError::SetDeleted)?;
        let reads: Vec<_> = self.members.iter().map(|name| self.member(&set, name)).collect();
        let members = try_join_all(reads).await?;
        let cache = match self.cache.take().filter(|(time, _)| time.elapsed() < NODES_MAX_AGE) {
            Some(cache) => cache,
            None => (Instant::now(), Box::pin(self.nodes_and_volumes(&members)).await),
        };
        let rejected = self.rejected(&members);
        let (_, SetView { nodes, volumes, unchecked, .. }) = self.cache.insert(cache);
        volumes.retain(|volume| {
            members
                .iter()
                .flat_map(|member| &member.claims)
                .any(|claim| volume_of(claim) == Some(&volume.name))
        });
        Ok(SetView {
            set,
            members,
            rejected,
            nodes: nodes.clone(),
            volumes: volumes.clone(),
            unchecked: unchecked.clone(),
        })
    }

    /// Asks admission and the quotas about a new pod, and looks for its Secrets and ConfigMaps.
    pub(super) async fn obstacles_to_new_pods(&self, view: &SetView) -> Vec<Obstacle> {
        let SetPlace { client, namespace, name } = self.place;
        let pod = json!(self.members.first().and_then(|first| controller_pod(&view.set, first)));
        let mut found = Vec::new();
        let trying = async {
            let asker = if can_impersonate(client, SET_CONTROLLER).await {
                Asker::Controller
            } else {
                caller(&view.pods().map(|pod| pod.metadata.clone()).collect::<Vec<_>>())
            };
            try_pods(client, namespace, SET_CONTROLLER, asker, vec![(name.to_owned(), pod.clone())])
                .await
        };
        let denials = checked("the admission of new pods", trying, &mut found).await;
        found.extend(denials.into_iter().flatten().map(Obstacle::Denied));
        for reference in references::missing(client, namespace, &pod["spec"]).await {
            let missing = checked(
                "whether a Secret or ConfigMap that new pods need exists",
                async { reference },
                &mut found,
            )
            .await;
            found.extend(missing.map(Obstacle::Missing));
        }
        let quotas = Api::namespaced_with(
            client.clone(),
            namespace,
            &ApiResource::erase::<ResourceQuota>(&()),
        );
        let quotas = checked("the quotas", quotas.list(&ListParams::default()), &mut found).await;
        found.extend(quotas.iter().flatten().flat_map(Overdraft::all_of).map(Obstacle::Overdrawn));
        found
    }

    async fn member(&self, set: &StatefulSet, name: &str) -> Result<MemberView, KubeError> {
        let pod = self.place.get(name).await?.map(Box::new);
        let helper = self.place.get(&helper::name_of(name)).await?.map(Box::new);
        let mut claims = Vec::new();
        for template in set_spec(set)
            .and_then(|spec| spec.volume_claim_templates.as_deref())
            .unwrap_or_default()
        {
            claims.extend(self.place.get(&format!("{}-{name}", template.name_any())).await?);
        }
        Ok(MemberView { name: name.to_owned(), pod, helper, claims })
    }

    async fn nodes_and_volumes(&self, members: &[MemberView]) -> SetView {
        let mut view = SetView::default();
        let nodes = Api::<DynamicObject>::all_with(
            self.place.client.clone(),
            &ApiResource::erase::<Node>(&()),
        );
        let nodes = checked(
            "whether nodes are cordoned or have failed",
            nodes.list(&ListParams::default()),
            &mut view.unchecked,
        )
        .await;
        view.nodes = nodes.iter().flatten().map(ManagementNode::read).collect();
        let volumes = Api::<PersistentVolume>::all(self.place.client.clone());
        for member in members {
            for claim in &member.claims {
                let Some(name) = volume_of(claim) else { continue };
                let Some(volume) =
                    checked("the nodes of the volumes", volumes.get_opt(name), &mut view.unchecked)
                        .await
                else {
                    return view;
                };
                let affinity = volume.and_then(|volume| volume.spec?.node_affinity?.required);
                view.volumes.push(MemberVolume {
                    member: member.name.clone(),
                    name: name.to_owned(),
                    affinity,
                });
            }
        }
        view
    }

    fn rejected(&mut self, members: &[MemberView]) -> Vec<String> {
        let earlier = std::mem::take(&mut self.unschedulable);
        let pods = members.iter().flat_map(|member| member.pod.iter().chain(&member.helper));
        for pod in pods.filter(|pod| unschedulable(pod).is_some()) {
            let since = earlier.get(&pod.name_any()).copied().unwrap_or_else(Instant::now);
            self.unschedulable.insert(pod.name_any(), since);
        }
        let lasting =
            self.unschedulable.iter().filter(|(_, since)| since.elapsed() > SCHEDULING_TIMEOUT);
        lasting.map(|(name, _)| name.clone()).collect()
    }
}

/// Returns the answer, or notes that `what` was not checked.
async fn checked<T>(
    what: &'static str,
    call: impl Future<Output = kube::Result<T>>,
    found: &mut Vec<Obstacle>,
) -> Option<T> {
    let result = Box::pin(answer(what, call)).await;
    result.map_err(|error| found.push(Obstacle::NotChecked { what, cause: words_of(&error) })).ok()
}
