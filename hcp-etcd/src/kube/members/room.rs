//! Finds out if the new pod of a member would get a node and a volume.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    Node, NodeSelector, PersistentVolume, PersistentVolumeClaim, Pod,
};
use k8s_openapi::api::storage::v1::StorageClass;
use kube::ResourceExt as _;
use kube::api::{Api, ApiResource, DynamicObject, ListParams};
use serde_json::json;
use tracing::warn;

use super::PodMembers;
use crate::kube::discovery::{KubeError, answer};
use crate::kube::layout::Layout;
use crate::kube::obstacle::RepairObstacle;
use crate::kube::permissions::Permission;
use crate::topology::MemberName;
use hcp_core::internal::placement::{Demands, ManagementNode, NodeState};

/// The node affinity of each free volume. `None` if a provisioner makes one, or if that is unknown.
type FreeVolumes = Option<Vec<Option<NodeSelector>>>;

impl PodMembers {
    /// Returns the first reason why a removed member would not come back.
    pub(super) async fn obstacle_to_replacing(
        &self,
        member: &MemberName,
    ) -> Result<Option<RepairObstacle>, KubeError> {
        let name = self.claim_name(member);
        let claim = answer(
            format!("get the claim {name}"),
            self.api::<PersistentVolumeClaim>().get_opt(&name),
        )
        .await?;
        let mut needed = vec![
            Permission::new("delete", "", "pods").named(member.as_str()),
            Permission::new("delete", "", "persistentvolumeclaims").named(&name),
        ];
        let volume = claim.as_ref().and_then(|claim| claim.spec.as_ref()?.volume_name.as_deref());
        needed.extend(
            volume.map(|volume| Permission::new("patch", "", "persistentvolumes").named(volume)),
        );
        let missing = [self.missing_permissions().await?, self.lacking(needed).await?].concat();
        if let Some(first) = missing.into_iter().next() {
            return Ok(Some(first));
        }

        let set =
            answer("get the StatefulSet", self.api::<StatefulSet>().get(&self.names.set)).await?;
        let layout = self.layout(&set)?;
        let volumes = match &claim {
            Some(claim) => unless_forbidden("a volume", self.free_volumes(claim).await)?.flatten(),
            None => None,
        };
        let nodes =
            Api::<DynamicObject>::all_with(self.client.clone(), &ApiResource::erase::<Node>(&()));
        let nodes = unless_forbidden(
            "a node",
            answer("list the nodes", nodes.list(&ListParams::default())).await,
        )?;
        let nodes: Vec<_> =
            nodes.iter().flat_map(|list| &list.items).map(ManagementNode::read).collect();
        let taken = self.nodes_of_others(&layout, member).await?;
        let demands = Demands::read(&json!({ "spec": layout.pod }));
        Ok(obstacle(&demands, &nodes, &taken, volumes.as_deref()))
    }

    async fn nodes_of_others(
        &self,
        layout: &Layout<'_>,
        member: &MemberName,
    ) -> Result<Vec<String>, KubeError> {
        let mut nodes = Vec::new();
        for other in layout.pods().iter().filter(|pod| *pod != member.as_str()) {
            let pod =
                answer(format!("get the pod {other}"), self.api::<Pod>().get_opt(other)).await?;
            nodes.extend(pod.and_then(|pod| pod.spec?.node_name));
        }
        Ok(nodes)
    }

    /// The new claim comes from the same template as the old one.
    async fn free_volumes(&self, old: &PersistentVolumeClaim) -> Result<FreeVolumes, KubeError> {
        let wanted = old.spec.clone().unwrap_or_default();
        let name = wanted.storage_class_name.unwrap_or_default();
        let classes = Api::<StorageClass>::all(self.client.clone());
        let class = if name.is_empty() {
            None
        } else {
            answer("get the storage class", classes.get_opt(&name)).await?
        };
        if class.as_ref().is_some_and(|class| class.provisioner != "kubernetes.io/no-provisioner") {
            return Ok(None);
        }
        let volumes = Api::<PersistentVolume>::all(self.client.clone());
        let volumes = answer("list the volumes", volumes.list(&ListParams::default())).await?.items;
        let own = volumes.iter().find(|volume| volume.metadata.name == wanted.volume_name);
        // Without a class, only the old volume shows whether something provisions them.
        if class.is_none()
            && own
                .is_none_or(|own| own.annotations().contains_key("pv.kubernetes.io/provisioned-by"))
        {
            return Ok(None);
        }
        let free = volumes.into_iter().filter_map(|volume| volume.spec).filter(|spec| {
            spec.storage_class_name.as_deref().unwrap_or_default() == name
                && spec
                    .claim_ref
                    .as_ref()
                    .is_none_or(|claim| claim.uid.is_none() && claim.name == old.metadata.name)
        });
        Ok(Some(free.map(|spec| spec.node_affinity?.required).collect()))
    }
}

/// A repair has never needed these permissions, so their lack only skips a check.
fn unless_forbidden<T>(what: &str, read: Result<T, KubeError>) -> Result<Option<T>, KubeError> {
    match read {
        Err(error) if error.is_forbidden() => {
            warn!(target: "hcp_etcd::unchecked", %error, "the repair skips the check whether \
                {what} is available for the new member, because an RBAC permission is missing");
            Ok(None)
        }
        read => read.map(Some),
    }
}

/// `taken` has the nodes of the other members. Without `nodes`, only the volumes are judged.
fn obstacle(
    demands: &Demands,
    nodes: &[ManagementNode],
    taken: &[String],
    volumes: Option<&[Option<NodeSelector>]>,
) -> Option<RepairObstacle> {
    if nodes.is_empty() {
        return volumes.filter(|free| free.is_empty()).map(|_| RepairObstacle::NoVolume);
    }
    let others: Vec<_> = nodes.iter().filter(|node| taken.contains(&node.name)).collect();
    let fitting = nodes.iter().filter(|node| {
        node.state == NodeState::Ready
            && demands.selects(node)
            && demands.repelling(node).is_none()
            && demands.is_apart(node, &others)
    });
    if fitting.clone().next().is_none() {
        return Some(RepairObstacle::NoNode);
    }
    let is_reached =
        volumes?.iter().any(|affinity| fitting.clone().any(|node| node.matches(affinity.as_ref())));
    (!is_reached).then_some(RepairObstacle::NoVolume)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_new_pod_needs_a_free_node_with_a_volume() {
        let node = |name: &str, state| {
            let labels = [("host".to_owned(), name.to_owned())].into();
            ManagementNode { name: name.to_owned(), state, labels, taints: Vec::new() }
        };
        let on = |name: &str| {
            let rule = json!({ "key": "host", "operator": "In", "values": [name] });
            serde_json::from_value(json!({ "nodeSelectorTerms": [{ "matchExpressions": [rule] }] }))
                .ok()
        };
        let demands = Demands { spread: vec!["host".to_owned()], ..Demands::default() };
        for (third, volumes, expected) in [
            (NodeState::Ready, None, None),
            (NodeState::Silent, None, Some(RepairObstacle::NoNode)),
            (NodeState::Ready, Some(vec![]), Some(RepairObstacle::NoVolume)),
            (NodeState::Ready, Some(vec![on("a")]), Some(RepairObstacle::NoVolume)),
            (NodeState::Ready, Some(vec![on("a"), on("c")]), None),
        ] {
            let nodes =
                [node("a", NodeState::Ready), node("b", NodeState::Ready), node("c", third)];
            let taken = ["a", "b"].map(str::to_owned);
            assert_eq!(
                obstacle(&demands, &nodes, &taken, volumes.as_deref()),
                expected,
                "{volumes:?}"
            );
        }
    }
}
