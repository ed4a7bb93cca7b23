//! [`VolumeKeeper`]: keeps the volume of a replaced member, whoever replaces it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use k8s_openapi::api::core::v1::{Namespace, PersistentVolume};
use kube::api::{Api, ListParams, ObjectMeta, Patch, PatchParams};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};
use tracing::info;

use super::discovery::{KubeError, answer};
use super::members::{MEMBER, SET_ASIDE_LABEL};

/// The label of a volume whose reclaim policy was `Delete`. Its value is the UID of the namespace for which the volume is kept.
const KEPT_FOR: &str = "etcd.hcp/kept-for-v1";
/// The label of a control-plane namespace.
const CONTROL_PLANE: &str = "hypershift.openshift.io/hosted-control-plane";

/// Keeps the old volumes of all hosted clusters' etcd, as long as their clusters exist.
///
/// HyperShift deletes the claim of a crashing member within seconds, so the keeper sets the reclaim policy `Retain` in advance. When
/// the control-plane namespace is gone, it sets `Delete` again, and Kubernetes deletes **all** these volumes of the cluster. To keep
/// one longer, remove its label `etcd.hcp/kept-for-v1`. A volume that had the policy `Retain` before is left alone.
///
/// ```no_run
/// # async fn example(client: kube::Client) -> Result<(), hcp_etcd::kube::KubeError> {
/// let keeper = hcp_etcd::kube::VolumeKeeper::new(client);
/// loop {
///     keeper.reconcile().await?;
///     tokio::time::sleep(std::time::Duration::from_secs(60)).await;
/// }
/// # }
/// ```
///
/// It needs `list` for `namespaces`, and `list` and `patch` for `persistentvolumes`.
#[derive(Clone)]
pub struct VolumeKeeper {
    client: Client,
    /// `None` stands for all control planes.
    namespaces: Option<BTreeSet<String>>,
}

/// A change that a [`VolumeKeeper`] has made.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VolumeChange {
    /// The name of the `PersistentVolume`.
    pub volume: String,
    /// The control-plane namespace, which may be gone.
    pub namespace: String,
    /// The name of the claim, such as `data-etcd-1`.
    pub claim: String,
    /// The kind of change.
    pub action: VolumeAction,
}

/// The kind of a [`VolumeChange`].
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VolumeAction {
    /// The reclaim policy is now `Retain`.
    Retained,
    /// The volume has lost its claim, and is labelled.
    SetAside,
    /// The reclaim policy is `Delete` again.
    Released,
}

/// The treatment of volumes that members use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Goal {
    Keep,
    Withdraw,
}

#[derive(Debug, PartialEq, Eq)]
enum Change<'a> {
    Retain { namespace_uid: &'a str },
    SetAside { namespace: &'a str, member: &'a str },
    RestorePolicy,
}

impl VolumeKeeper {
    /// Creates a keeper for all hosted clusters of a management cluster.
    #[must_use]
    pub const fn new(client: Client) -> Self {
        Self { client, namespaces: None }
    }

    /// Protects new volumes only in these control-plane namespaces. Volumes that are kept already
    /// are still labelled and released in all namespaces.
    #[must_use]
    pub fn only_in(mut self, namespaces: impl IntoIterator<Item = String>) -> Self {
        self.namespaces = Some(namespaces.into_iter().collect());
        self
    }

    /// Protects new volumes, labels those that have lost their claims, and releases those of deleted clusters. Call it about once a minute.
    ///
    /// # Errors
    /// [`KubeError::Api`] with the first request that failed. The other volumes are changed nevertheless.
    pub async fn reconcile(&self) -> Result<(), KubeError> {
        self.reconcile_with(drop).await
    }

    /// Does the same as [`reconcile`](Self::reconcile), and calls `listener` after each change.
    ///
    /// # Errors
    /// As [`reconcile`](Self::reconcile).
    pub async fn reconcile_with(
        &self,
        listener: impl Fn(VolumeChange) + Send + Sync,
    ) -> Result<(), KubeError> {
        self.pursue(Goal::Keep, &listener).await
    }

    /// Gives the volumes in use their reclaim policy back. Call it when you stop using the keeper. Volumes that are set aside stay.
    ///
    /// # Errors
    /// As [`reconcile`](Self::reconcile).
    pub async fn withdraw(&self) -> Result<(), KubeError> {
        self.pursue(Goal::Withdraw, &drop).await
    }

    fn covers(&self, volume: &PersistentVolume) -> bool {
        let Some(namespaces) = &self.namespaces else { return true };
        let claim = volume.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref());
        let namespace = claim.and_then(|claim| claim.namespace.as_ref());
        namespace.is_some_and(|namespace| namespaces.contains(namespace))
            || volume.labels().contains_key(KEPT_FOR)
    }

    async fn pursue(
        &self,
        goal: Goal,
        listener: &(dyn Fn(VolumeChange) + Sync),
    ) -> Result<(), KubeError> {
        let all = ListParams::default();
        let volumes = Api::<PersistentVolume>::all(self.client.clone());
        let namespaces = Api::<Namespace>::all(self.client.clone());
        // In this order, the namespace of a new volume cannot seem to be gone.
        let listed = answer("list PersistentVolumes", volumes.list(&all)).await?;
        let namespaces = answer("list Namespaces", namespaces.list_metadata(&all)).await?;
        let namespaces = namespaces
            .into_iter()
            .map(|namespace| (namespace.name_any(), namespace.metadata))
            .collect();
        let mut result = Ok(());
        for volume in &listed {
            let Some(change) = decide(volume, &namespaces, goal) else { continue };
            if matches!(change, Change::Retain { .. }) && !self.covers(volume) {
                continue;
            }
            let name = volume.name_any();
            let mut patch = change.patch();
            patch["metadata"]["resourceVersion"] = volume.resource_version().into();
            let patching =
                async { volumes.patch(&name, &PatchParams::default(), &Patch::Merge(patch)).await };
            match answer(format!("patch PersistentVolume {name}"), patching).await {
                Ok(_) => {
                    let what = match change {
                        Change::Retain { .. } => "retained",
                        Change::SetAside { .. } => "set aside",
                        Change::RestorePolicy => "reclaim policy restored",
                    };
                    info!(volume = name, change = what, "volume changed");
                    listener(change.made_to(volume));
                }
                Err(error) => result = result.and(Err(error)),
            }
        }
        result
    }
}

fn decide<'a>(
    volume: &'a PersistentVolume,
    namespaces: &'a BTreeMap<String, ObjectMeta>,
    goal: Goal,
) -> Option<Change<'a>> {
    let spec = volume.spec.as_ref()?;
    let claim = spec.claim_ref.as_ref()?;
    let member =
        claim.name.as_ref()?.strip_prefix("data-").filter(|name| name.starts_with("etcd-"))?;
    let namespace = claim.namespace.as_deref()?;
    let found = namespaces.get(namespace);
    let namespace_uid = found.and_then(|found| found.uid.as_deref());
    let is_hosted = found
        .and_then(|found| found.labels.as_ref())
        .is_some_and(|labels| labels.contains_key(CONTROL_PLANE));
    let is_set_aside = volume.labels().contains_key(SET_ASIDE_LABEL);
    let kept_for = volume.labels().get(KEPT_FOR).map(String::as_str);
    let has_lost_cluster = kept_for.is_some() && kept_for != namespace_uid;
    let would_be_deleted = spec.persistent_volume_reclaim_policy.as_deref() == Some("Delete");
    match (volume.status.as_ref()?.phase.as_deref()?, goal) {
        // A person may have given a kept volume to a new cluster of the same name.
        ("Bound", Goal::Keep) if is_hosted && (would_be_deleted || has_lost_cluster) => {
            Some(Change::Retain { namespace_uid: namespace_uid? })
        }
        _ if kept_for.is_none() => None,
        ("Bound", Goal::Withdraw) if !is_set_aside => Some(Change::RestorePolicy),
        ("Released", _) if has_lost_cluster => Some(Change::RestorePolicy),
        ("Released", _) if !is_set_aside => Some(Change::SetAside { namespace, member }),
        _ => None,
    }
}

impl Change<'_> {
    fn made_to(&self, volume: &PersistentVolume) -> VolumeChange {
        let claim =
            volume.spec.as_ref().and_then(|spec| spec.claim_ref.clone()).unwrap_or_default();
        VolumeChange {
            volume: volume.name_any(),
            namespace: claim.namespace.unwrap_or_default(),
            claim: claim.name.unwrap_or_default(),
            action: match self {
                Self::Retain { .. } => VolumeAction::Retained,
                Self::SetAside { .. } => VolumeAction::SetAside,
                Self::RestorePolicy => VolumeAction::Released,
            },
        }
    }

    fn patch(&self) -> Value {
        let policy = |kept_for: Option<&str>, policy: &str| json!({ "metadata": { "labels": { KEPT_FOR: kept_for } }, "spec": { "persistentVolumeReclaimPolicy": policy } });
        match self {
            Self::Retain { namespace_uid } => policy(Some(namespace_uid), "Retain"),
            Self::RestorePolicy => policy(None, "Delete"),
            Self::SetAside { namespace, member } => {
                json!({ "metadata": { "labels": { SET_ASIDE_LABEL: namespace }, "annotations": { MEMBER: member } } })
            }
        }
    }
}

impl fmt::Debug for VolumeKeeper {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VolumeKeeper").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::from_value;

    use super::*;

    #[test]
    fn a_volume_is_kept_as_long_as_its_cluster_and_only_our_own_change_is_taken_back() {
        let namespaces = json!({ "prod": { "uid": "a", "labels": { CONTROL_PLANE: "true" } }, "shop": { "uid": "b" } });
        let namespaces = from_value(namespaces).unwrap();
        // These are the stored forms, so they must not follow the constants.
        let none = json!({});
        let kept = json!({ "etcd.hcp/kept-for-v1": "a" });
        let earlier = json!({ "etcd.hcp/kept-for-v1": "z" });
        let aside = json!({ "etcd.hcp/set-aside-from": "prod" });
        let both = json!({ "etcd.hcp/kept-for-v1": "a", "etcd.hcp/set-aside-from": "prod" });
        let retain = || Some(Change::Retain { namespace_uid: "a" });
        let set_aside = Some(Change::SetAside { namespace: "prod", member: "etcd-1" });
        for (namespace, phase, policy, labels, goal, expected) in [
            ("prod", "Bound", "Delete", &none, Goal::Keep, retain()),
            ("prod", "Bound", "Retain", &earlier, Goal::Keep, retain()),
            ("prod", "Bound", "Retain", &none, Goal::Keep, None),
            ("prod", "Bound", "Retain", &kept, Goal::Keep, None),
            ("shop", "Bound", "Delete", &none, Goal::Keep, None),
            ("prod", "Released", "Retain", &kept, Goal::Keep, set_aside),
            ("prod", "Released", "Retain", &both, Goal::Keep, None),
            ("gone", "Released", "Retain", &both, Goal::Keep, Some(Change::RestorePolicy)),
            ("prod", "Released", "Retain", &earlier, Goal::Keep, Some(Change::RestorePolicy)),
            ("gone", "Released", "Retain", &aside, Goal::Keep, None),
            ("prod", "Bound", "Retain", &kept, Goal::Withdraw, Some(Change::RestorePolicy)),
            ("prod", "Bound", "Retain", &both, Goal::Withdraw, None),
            ("prod", "Bound", "Retain", &none, Goal::Withdraw, None),
            ("prod", "Released", "Retain", &both, Goal::Withdraw, None),
        ] {
            let claim = json!({ "namespace": namespace, "name": "data-etcd-1" });
            let json = json!({
                "metadata": { "labels": labels }, "status": { "phase": phase },
                "spec": { "claimRef": claim, "persistentVolumeReclaimPolicy": policy },
            });
            let volume = from_value(json.clone()).unwrap();
            assert_eq!(decide(&volume, &namespaces, goal), expected, "{goal:?} {json}");
        }
    }
}
