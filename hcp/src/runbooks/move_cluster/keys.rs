//! The keys that nobody can make again. With another encryption key, the API server starts, and cannot read a Secret. With another CA or
//! signing key, it rejects the certificates and tokens of its clients.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use hcp_etcd::snapshot::Sha256Digest;
use kube::api::DynamicObject;
use kube::{Client, ResourceExt as _};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{Move, MoveCluster};
use crate::runbooks::journal::Record;
use crate::runbooks::objects::{self, Objects};
use crate::runbooks::{RunbookError, refused};

/// The Secrets of the control plane that `HyperShift` creates once, and on which etcd, nodes and tokens depend.
pub(super) const SIGNERS: [&str; 6] = [
    "root-ca",
    "etcd-signer",
    "sa-signing-key",
    "cluster-signer-ca",
    "kube-apiserver-to-kubelet-signer",
    "konnectivity-signer",
];

/// The side whose keys are about to become the only ones.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Keeper {
    Source,
    Destination,
    /// The destination, after the Secrets of the source have replaced its copies.
    Copy,
}

impl MoveCluster {
    /// Returns the hashes of the CAs and signing keys in the control plane of one side.
    pub(super) async fn signers(
        &self,
        side: &Client,
    ) -> Result<BTreeMap<String, Sha256Digest>, RunbookError> {
        let secrets = Objects::new(side, &self.namespace, "v1", "Secret");
        let found = try_join_all(SIGNERS.map(|name| secrets.get(name))).await?;
        Ok(found.iter().flatten().map(|it| (it.name_any(), hash(&it.data["data"]))).collect())
    }

    /// Refuses if the `keeper` has lost a CA or signing key of the cluster, and the other side has the last copy. An operator replaces a lost
    /// key without a warning.
    pub(super) async fn refuse_lost_signers(
        &self,
        work: &Move,
        keeper: Keeper,
    ) -> Result<(), RunbookError> {
        let (side, keeps, leaves) = match keeper {
            Keeper::Source | Keeper::Copy => ("source", &self.source, &self.destination),
            Keeper::Destination => ("destination", &self.destination, &self.source),
        };
        let (kept, mut lost) = (self.signers(keeps).await?, work.signers.clone());
        // A Secret that the source lacks cannot replace its copy.
        lost.retain(|name, hash| kept.get(name).map_or(keeper != Keeper::Copy, |it| it != hash));
        if !lost.is_empty() {
            let left = self.signers(leaves).await?;
            // A key that a person has replaced on purpose may have no other copy.
            lost.retain(|name, hash| {
                left.get(name).is_some_and(|it| it == hash || !kept.contains_key(name))
            });
        }
        let Some(name) = lost.keys().next() else { return Ok(()) };
        Err(refused(format!(
            "Secret {}/{name} is missing or has a new key on the {side}, so certificates or tokens of the cluster may be invalid there; copy its data from the other side, and restart the pods that use it; if you have replaced the key on purpose, delete the Secret on the other side",
            self.namespace
        )))
    }

    /// Returns the hash of each Secret that holds a key of this cluster on the source.
    pub(super) async fn key_hashes(
        &self,
        cluster: &DynamicObject,
    ) -> Result<BTreeMap<String, Sha256Digest>, RunbookError> {
        let (mut hashes, namespace) = (BTreeMap::new(), &self.target.namespace);
        for name in
            objects::references(&cluster.data["spec"]["secretEncryption"]["aescbc"], "Secret")
        {
            let hash = self.hash_of(&self.source, &name).await?.ok_or_else(|| {
                refused(format!(
                    "the source lacks Secret {namespace}/{name}, which spec.secretEncryption names; create it again, with the same key"
                ))
            })?;
            hashes.insert(name, hash);
        }
        Ok(hashes)
    }

    /// Refuses if a side has another key than the cluster had in the plan, or if the key is lost. An undo needs the key on the source.
    pub(super) async fn refuse_changed_keys(
        &self,
        record: &Record<Move>,
    ) -> Result<(), RunbookError> {
        for (name, &hash) in &record.work.keys {
            let old = self.hash_of(&self.source, name).await?;
            let side = match (old, self.hash_of(&self.destination, name).await?) {
                (Some(old), _) if old != hash => "source",
                (_, Some(new)) if new != hash => "destination",
                (None, new) if new.is_none() || record.undo => "source",
                _ => continue,
            };
            return Err(self.wrong_key(name, side));
        }
        Ok(())
    }

    /// Refuses to unpause the source with a key that was overwritten. A person may have begun a proper rotation.
    pub(super) async fn refuse_overwritten_keys(&self, work: &Move) -> Result<(), RunbookError> {
        let cluster = self.clusters(&self.source).get(&self.target.name).await?;
        let Some(cluster) = cluster else { return Ok(()) };
        let hashes = self.key_hashes(&cluster).await?;
        let changed =
            work.keys.iter().find(|(name, old)| hashes.get(*name).is_some_and(|now| now != *old));
        changed.map_or(Ok(()), |(name, _)| Err(self.wrong_key(name, "source")))
    }

    fn wrong_key(&self, name: &str, side: &str) -> RunbookError {
        refused(format!(
            "somebody has changed or deleted Secret {}/{name} on the {side}, with which etcd is encrypted; find out who needs the new value, then write the old one back; the other side, a bundle or Secret kas-secret-encryption-config in {} may still have it",
            self.target.namespace, self.namespace
        ))
    }

    /// Refuses if the copy might not name the keys of the data. A paused source has not encrypted anything with a new key.
    pub(super) fn refuse_new_key(
        &self,
        record: &Record<Move>,
        cluster: &DynamicObject,
    ) -> Result<(), RunbookError> {
        if cluster.data["spec"]["secretEncryption"] == record.work.encryption {
            return Ok(());
        }
        Err(refused(format!(
            "somebody has changed spec.secretEncryption of {} during the move; undo the move, and begin again when the new key is in use; if the cluster was paused all the time, you can also write the old value back",
            self.target
        )))
    }

    async fn hash_of(
        &self,
        side: &Client,
        name: &str,
    ) -> Result<Option<Sha256Digest>, RunbookError> {
        let secret = Objects::new(side, &self.target.namespace, "v1", "Secret").get(name).await?;
        // HyperShift reads only this field.
        Ok(secret.map(|it| hash(&it.data["data"]["key"])))
    }
}

fn hash(data: &Value) -> Sha256Digest {
    <[u8; 32]>::from(Sha256::digest(data.to_string())).into()
}
