//! The Secrets and `ConfigMaps` that move with a cluster. Other clusters share their namespace, and may share the objects.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::DynamicObject;
use kube::{Client, ResourceExt as _};
use serde_json::json;

use super::keys::SIGNERS;
use super::stopped::STOPPED;
use super::{HYPERSHIFT, Move, MoveCluster};
use crate::runbooks::journal::{self, Record};
use crate::runbooks::objects::{self, Objects};
use crate::runbooks::trial::TRIAL;
use crate::runbooks::{RunbookError, refused};

/// `ConfigMaps` that every cluster writes into its namespaces itself.
const LOCAL: [&str; 2] = ["kube-root-ca.crt", "openshift-service-ca.crt"];
/// The annotations of Secrets that only their own management cluster trusts: tokens of service accounts, and certificates of its service CA.
const ISSUED: [&str; 3] = [
    "kubernetes.io/service-account.name",
    "service.alpha.openshift.io/originating-service-name",
    "service.beta.openshift.io/originating-service-name",
];

impl MoveCluster {
    /// Returns the Secrets and `ConfigMaps` of one side to which a cluster and its node pools refer, or which they own.
    /// Older backups need a retired encryption key, for example. The operator writes those that the status names.
    pub(super) async fn configuration(
        &self,
        side: &Client,
        roots: &objects::Graph,
    ) -> Result<objects::Graph, RunbookError> {
        let mut found = objects::Graph::new();
        for kind in ["Secret", "ConfigMap"] {
            let named_in = |part| -> BTreeSet<_> {
                roots.iter().flat_map(|(_, it)| objects::references(&it.data[part], kind)).collect()
            };
            let (named, written) = (named_in("spec"), named_in("status"));
            let all = Objects::new(side, &self.target.namespace, "v1", kind).graph().await?;
            found.extend(all.into_iter().filter(|(_, it)| {
                let name = it.name_any();
                let is_owned = it
                    .owner_references()
                    .iter()
                    .any(|it| objects::find(roots, &it.kind, &it.name).is_some());
                named.contains(&name) || is_owned && !written.contains(&name)
            }));
        }
        Ok(found)
    }

    /// Gives the side that stays the configuration that somebody has deleted there. The other side may have the last copy.
    pub(super) async fn complete_configuration(
        &self,
        record: &Record<Move>,
        roots: &objects::Graph,
    ) -> Result<(), RunbookError> {
        self.create_missing(record, self.configuration(self.leaving(record), roots).await?).await
    }

    /// Returns the configuration, and the objects of the control-plane namespace that no operator can make again.
    pub(super) async fn settings(&self) -> Result<objects::Graph, RunbookError> {
        let found = self.configuration(&self.source, &self.roots(&self.source).await?).await?;
        Ok([found, self.plane_settings(&self.source).await?].concat())
    }

    async fn plane_settings(&self, side: &Client) -> Result<objects::Graph, RunbookError> {
        let mut found = objects::Graph::new();
        for name in ["Secret", "ConfigMap", "ServiceAccount", "Service"] {
            let all = Objects::new(side, &self.namespace, "v1", name).graph().await?;
            found.extend(all.into_iter().filter(|(_, it)| is_needed(name, it)));
        }
        Ok(found)
    }

    /// Gives the side that stays the objects that its control-plane namespace has lost. Its operator would make a new CA or signing key instead.
    pub(super) async fn complete_plane(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        let present = self.plane_settings(self.staying(record)).await?;
        let mut lost = self.plane_settings(self.leaving(record)).await?;
        lost.retain(|it| objects::namesake(&present, it).is_none());
        self.create_missing(record, lost).await
    }

    /// Copies these objects to the side that stays, unless they exist there. An undo brings back only the copies of this run.
    async fn create_missing(
        &self,
        record: &Record<Move>,
        others: objects::Graph,
    ) -> Result<(), RunbookError> {
        for (kind, object) in others {
            let kind = kind.at(self.staying(record));
            // On the destination, an object of that name may belong to somebody else.
            let is_ours = !record.undo || objects::is_of(&object, &record.run);
            if is_ours && kind.get(&object.name_any()).await?.is_none() {
                kind.create(&record.run, objects::copy(&object)).await?;
            }
        }
        Ok(())
    }

    /// Copies the settings and the Lease of the run, or brings the copies up to date.
    pub(super) async fn copy_settings(&self, record: &Record<Move>) -> Result<(), RunbookError> {
        // This keeps other runbooks away from the destination until the move has ended.
        let leases = self.leases(&self.source);
        if let Some(lease) = leases.get(journal::NAME).await? {
            leases.at(&self.destination).create(&record.run, objects::copy(&lease)).await?;
        }
        for (kind, object) in self.settings().await? {
            self.refuse_foreign(&kind, &object).await?;
            if !self.is_injected(record, &kind, &object).await? {
                kind.at(&self.destination).create(&record.run, objects::copy(&object)).await?;
            }
        }
        Ok(())
    }

    /// Returns `true` if a tool of the destination has put its own version of this Secret or `ConfigMap` into the new namespace, as Istio
    /// does with its CA. Signing keys never count, nor do the objects that the control plane owns.
    async fn is_injected(
        &self,
        record: &Record<Move>,
        kind: &Objects,
        original: &DynamicObject,
    ) -> Result<bool, RunbookError> {
        if kind.namespace != self.namespace
            || !["Secret", "ConfigMap"].contains(&kind.resource.kind.as_str())
            || SIGNERS.contains(&original.name_any().as_str())
            || original.owner_references().iter().any(|it| it.api_version == HYPERSHIFT)
        {
            return Ok(false);
        }
        let found = kind.at(&self.destination).get(&original.name_any()).await?;
        Ok(found.is_some_and(|it| !objects::is_of(&it, &record.run)))
    }

    /// Refuses if the destination has other data under a name that the cluster needs, or would delete them with another cluster.
    pub(super) async fn refuse_taken_names(
        &self,
        roots: &objects::Graph,
    ) -> Result<(), RunbookError> {
        for (kind, object) in self.configuration(&self.source, roots).await? {
            let (kind, name) = (kind.at(&self.destination), object.name_any());
            kind.check(&objects::copy(&object)).await?;
            let found = kind.get(&name).await?;
            let mut owners = found.iter().flat_map(DynamicObject::owner_references);
            if let Some(owner) = owners.find(|it| it.api_version == HYPERSHIFT) {
                return Err(refused(format!(
                    "{} {name} on the destination would be deleted with {} {}, and {} needs it, too; remove its ownerReferences",
                    kind.resource.kind, owner.kind, owner.name, self.target
                )));
            }
        }
        Ok(())
    }

    /// Refuses if somebody has overwritten a copy of the configuration of these roots.
    pub(super) async fn refuse_foreign_configuration(
        &self,
        roots: &objects::Graph,
    ) -> Result<(), RunbookError> {
        for (kind, object) in self.configuration(&self.source, roots).await? {
            self.refuse_foreign(&kind, &object).await?;
        }
        Ok(())
    }

    /// Refuses if somebody has put other data under the name of this object on the destination. Other clusters share its namespace.
    async fn refuse_foreign(
        &self,
        kind: &Objects,
        original: &DynamicObject,
    ) -> Result<(), RunbookError> {
        let kind = kind.at(&self.destination);
        if original.namespace().as_ref() == Some(&self.target.namespace)
            && kind
                .get(&original.name_any())
                .await?
                .is_some_and(|it| objects::has_foreign_data(&it))
        {
            kind.check(&objects::copy(original)).await?;
        }
        Ok(())
    }

    /// Gives our copies the owners that their originals have, so that the next move finds them. Copies that others use or own get none.
    pub(super) async fn rebuild_owners(
        &self,
        record: &Record<Move>,
        [old, new]: &[objects::Graph; 2],
    ) -> Result<(), RunbookError> {
        let roots = old.iter().chain(new);
        let uids: Vec<_> = roots.filter_map(|(_, root)| root.uid()).collect();
        let mut shared = self.used_on(&self.destination, &uids).await?;
        // A neighbour on the source may follow.
        shared.extend(self.used_on(&self.source, &uids).await?);
        for (kind, original) in self.configuration(&self.source, old).await? {
            let owners = original.owner_references().iter().map(|owner| {
                let uid = objects::find(new, &owner.kind, &owner.name)?.uid()?;
                Some(OwnerReference { uid, ..owner.clone() })
            });
            let owners = owners.collect::<Option<Vec<_>>>().unwrap_or_default();
            let name = original.name_any();
            let kind = kind.at(&self.destination);
            if !owners.is_empty()
                && !shared.contains(&name)
                && let Some(copy) = kind.get(&name).await?
                && objects::is_of(&copy, &record.run)
                && copy.owner_references().is_empty()
            {
                kind.merge(&name, json!({ "metadata": { "ownerReferences": owners } })).await?;
            }
        }
        Ok(())
    }

    /// Deletes our copies of Secrets and `ConfigMaps`, unless somebody else uses or has written them, or the source lacks their data.
    pub(super) async fn remove_configuration(
        &self,
        record: &Record<Move>,
    ) -> Result<(), RunbookError> {
        let used = self.used_on(&self.destination, &[]).await?;
        for kind in ["Secret", "ConfigMap"] {
            let kind = Objects::new(&self.destination, &self.target.namespace, "v1", kind);
            for copy in kind.list().await?.iter().filter(|it| objects::is_of(*it, &record.run)) {
                let original = kind.at(&self.source).get(&copy.name_any()).await?;
                if !used.contains(&copy.name_any())
                    && !objects::has_foreign_data(copy)
                    && original.is_some_and(|it| it.data == copy.data)
                {
                    kind.delete(copy).await?;
                }
            }
        }
        Ok(())
    }
}

/// Returns `true` if etcd and the control plane need this object of the control-plane namespace, and cannot make it themselves.
fn is_needed(kind: &str, object: &DynamicObject) -> bool {
    let name = object.name_any();
    match kind {
        "Service" => name.starts_with("etcd-"),
        "ServiceAccount" => name.starts_with("etcd"),
        "Secret" => {
            name != TRIAL && ISSUED.iter().all(|key| !object.annotations().contains_key(*key))
        }
        _ => !LOCAL.contains(&name.as_str()) && !name.starts_with(STOPPED),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_of_the_service_ca_is_not_copied() {
        let secret = |annotations| {
            serde_json::from_value(json!({ "metadata": { "annotations": annotations } })).unwrap()
        };
        let issued = json!({ "service.beta.openshift.io/originating-service-name": "metrics" });
        assert!(!is_needed("Secret", &secret(issued)) && is_needed("Secret", &secret(json!({}))));
    }
}
