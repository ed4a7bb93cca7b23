//! Secrets, ConfigMaps and the other objects that a move copies as they are.

use std::sync::Arc;

use hcp_etcd::snapshot::Sha256Digest;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::addresses::node_ports;
use super::object::{Collection, MANAGER, Meta, Object, copy};

/// The name of the trial pod, and of the Secret with its URL.
pub(crate) const TRIAL: &str = "hcp-trial";
/// The name of the ConfigMap with the saved roots, without the id of the run at its end.
pub(crate) const SAVED_ROOTS: &str = "hcp-stopped-";
/// The Secrets of the control plane that `HyperShift` creates once, and on which etcd, nodes and tokens depend.
pub(crate) const SIGNERS: [&str; 6] = [
    "root-ca",
    "etcd-signer",
    "sa-signing-key",
    "cluster-signer-ca",
    "kube-apiserver-to-kubelet-signer",
    "konnectivity-signer",
];

/// `ConfigMaps` that every cluster writes into its namespaces itself.
const LOCAL: [&str; 2] = ["kube-root-ca.crt", "openshift-service-ca.crt"];
/// The annotations of Secrets that only their own management cluster trusts: tokens of service accounts, and certificates of its service CA.
const ISSUED: [&str; 4] = [
    "openshift.io/internal-registry-auth-token.service-account",
    "kubernetes.io/service-account.name",
    "service.alpha.openshift.io/originating-service-name",
    "service.beta.openshift.io/originating-service-name",
];

/// A Secret, ConfigMap, service account or Service.
#[derive(Clone, Debug)]
pub(crate) struct Setting {
    pub(crate) meta: Meta,
    /// The hash of all that a copy has besides its metadata.
    pub(crate) content: Sha256Digest,
    /// `true` if anybody but a runbook has written data. The mark of a run survives `kubectl apply`.
    pub(crate) has_foreign_data: bool,
    /// `false` if each management cluster makes its own object of this name.
    pub(crate) is_portable: bool,
    pub(crate) node_ports: Vec<i64>,
}

impl Object for Setting {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let writers = object.managed_fields().iter();
        let others = writers.filter(|writer| writer.manager.as_deref() != Some(MANAGER));
        let has_foreign_data =
            others.filter_map(|writer| writer.fields_v1.as_ref()).any(|fields| {
                ["f:data", "f:binaryData", "f:stringData"]
                    .iter()
                    .any(|key| fields.0.get(key).is_some())
            });
        let mut content = copy(object).data;
        content.sort_all_objects();
        Self {
            meta: Meta::read(collection, object),
            content: hash(&content),
            has_foreign_data,
            is_portable: is_needed(&collection.resource.kind, object),
            node_ports: node_ports(object),
        }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}

/// Returns the name of the paused `HostedCluster` with which a run tries the destination's operator.
pub(crate) fn trial_cluster(run: &str) -> String {
    format!("{TRIAL}-{run}")
}

/// Returns the hash of a value. Journals keep such hashes of keys.
pub(crate) fn hash(data: &Value) -> Sha256Digest {
    <[u8; 32]>::from(Sha256::digest(data.to_string())).into()
}

/// Returns the name that HyperShift gives an `aescbc` key: its hash FNV-1, with 32 bits.
pub(crate) fn key_name(key: &[u8]) -> String {
    let step = |hash: u32, byte: &u8| hash.wrapping_mul(0x0100_0193) ^ u32::from(*byte);
    format!("key-{}", key.iter().fold(0x811c_9dc5, step))
}

/// Returns `true` if etcd and the control plane need this object of the control-plane namespace, and cannot make it themselves.
fn is_needed(kind: &str, object: &DynamicObject) -> bool {
    let name = object.name_any();
    match kind {
        // The numbers of node ports exist only in their Services, and nodes never learn new ones.
        "Service" => name.starts_with("etcd-") || object.data["spec"]["type"] == "NodePort",
        "ServiceAccount" => name.starts_with("etcd"),
        "Secret" => {
            name != TRIAL && ISSUED.iter().all(|key| !object.annotations().contains_key(*key))
        }
        _ => !LOCAL.contains(&name.as_str()) && !name.starts_with(SAVED_ROOTS),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_certificate_of_the_service_ca_is_not_copied() {
        let secret = |annotations| {
            serde_json::from_value(json!({ "metadata": { "annotations": annotations } })).unwrap()
        };
        let token =
            json!({ "openshift.io/internal-registry-auth-token.service-account": "default" });
        assert!(!is_needed("Secret", &secret(token)));
        let issued = json!({ "service.beta.openshift.io/originating-service-name": "metrics" });
        assert!(!is_needed("Secret", &secret(issued)) && is_needed("Secret", &secret(json!({}))));
    }
}
