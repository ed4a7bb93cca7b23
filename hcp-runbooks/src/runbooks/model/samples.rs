//! A small hosted cluster, with the names and values of the frozen journals.

use hcp_core::Operator;
use hcp_etcd::backup::Backup;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use serde_json::{Value, from_value, json};

use crate::runbooks::data::decision::{ReadState, SiteView};
use crate::runbooks::data::location::Location;
use crate::runbooks::data::view::inventory::{HostedNode, Inventory};
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::{Collection, HYPERSHIFT, Namespace, Object};
use crate::runbooks::data::view::roots::{Cluster, Pool, Roots};
use crate::runbooks::data::view::settings::{Setting, hash};
use crate::runbooks::data::view::workloads::{API_SERVER, ETCD, EtcdSet, STATEFUL_SET, Workload};

pub(crate) const CLUSTER_API: &str = "cluster-api";
pub(crate) const DEPLOYMENTS: [(&str, i32); 4] =
    [(API_SERVER, 3), (CLUSTER_API, 1), ("control-plane-operator", 1), ("openshift-apiserver", 2)];
pub(crate) const MACHINES: [&str; 2] = ["computer-0", "computer-1"];
const RELEASE: &str = "quay.io/openshift-release-dev/ocp-release:4.18.1-x86_64";

pub(crate) fn location() -> Location {
    Location::parse("clusters/prod").unwrap()
}

pub(crate) fn backup(revision: u64) -> Backup {
    let backup = json!({
        "format": 1, "cluster": "clusters/prod", "time": "2026-01-01T00:00:00Z", "cluster_id": "c494b4b56931f010",
        "revision": revision, "keys": 1, "size": 1, "sha256": "ab".repeat(32), "member": "etcd-0",
        "etcd_version": "3.5.33", "encryption_keys": [], "unsaved_keys": [], "file": "a.db",
    });
    from_value(backup).unwrap()
}

/// Returns the view of an object, as the adapter would read it.
pub(crate) fn read<T: Object>(kind: &str, name: &str, mut object: Value) -> T {
    object["metadata"]["name"] = name.into();
    object["metadata"]["uid"] = format!("{kind}-{name}").into();
    T::read(&Collection::new("clusters", HYPERSHIFT, kind), &from_value(object).unwrap())
}

pub(crate) fn owner(kind: &str, name: &str) -> OwnerReference {
    OwnerReference {
        api_version: HYPERSHIFT.to_owned(),
        kind: kind.to_owned(),
        name: name.to_owned(),
        uid: format!("{kind}-{name}"),
        ..OwnerReference::default()
    }
}

pub(crate) fn secret(name: &str, value: &str) -> Setting {
    Setting { has_foreign_data: true, ..read("Secret", name, json!({ "data": { "key": value } })) }
}

pub(crate) fn machine(name: &str) -> CapiObject {
    let metadata = json!({ "ownerReferences": [owner("MachineSet", "workers-1")] });
    let status = json!({ "nodeRef": { "name": name } });
    read(
        "Machine",
        name,
        json!({ "metadata": metadata, "spec": { "providerID": name }, "status": status }),
    )
}

pub(crate) fn node(name: &str) -> (String, HostedNode) {
    let provider_id = Some(name.to_owned());
    (name.to_owned(), HostedNode { provider_id, is_ready: true, created: None })
}

pub(crate) fn machine_set(name: &str) -> CapiObject {
    let metadata = json!({ "ownerReferences": [owner("MachineDeployment", "workers")] });
    read("MachineSet", name, json!({ "metadata": metadata, "spec": { "replicas": 2 } }))
}

pub(crate) fn workload(kind: &'static str, name: &str, replicas: i32) -> Workload {
    Workload { kind, name: name.to_owned(), replicas, generation: 1, ..Workload::default() }
}

pub(crate) fn etcd_set(replicas: i32) -> EtcdSet {
    EtcdSet {
        workload: workload(STATEFUL_SET, ETCD, replicas),
        members: Some(3),
        ..EtcdSet::default()
    }
}

pub(crate) fn cluster() -> Cluster {
    let spec = json!({
        "infraID": "infra", "platform": { "type": "AWS" }, "release": { "image": RELEASE },
        "sshKey": { "name": "ssh-key" },
        "secretEncryption": { "type": "aescbc", "aescbc": { "activeKey": { "name": "key" } } },
    });
    let history = json!([{ "state": "Completed", "version": "4.18.1", "image": RELEASE }]);
    read(
        "HostedCluster",
        "prod",
        json!({ "spec": spec, "status": { "version": { "history": history } } }),
    )
}

pub(crate) fn pool() -> Pool {
    read(
        "NodePool",
        "workers",
        json!({ "spec": { "replicas": 2 }, "status": { "version": "4.18.1" } }),
    )
}

pub(crate) fn operator(version: &str) -> Operator {
    Operator::new(version.parse().unwrap()).unwrap()
}

/// Returns a management cluster with nothing but HyperShift.
pub(crate) fn destination() -> SiteView {
    SiteView {
        identity: ReadState::Known("destination".to_owned()),
        operator: ReadState::Known(Some(Ok(operator("4.18")))),
        keys: vec![("key".to_owned(), ReadState::Known(None))],
        ..SiteView::empty()
    }
}

/// Returns a management cluster with the hosted cluster, before its operators have run.
pub(crate) fn source() -> SiteView {
    let owners = [machine_set("workers-1"), read("MachineHealthCheck", "workers", json!({}))];
    SiteView {
        identity: ReadState::Known("source".to_owned()),
        roots: ReadState::Known(Roots { cluster: Some(cluster()), pools: vec![pool()] }),
        namespace: ReadState::Known(Some(Namespace {
            uid: "old".to_owned(),
            ..Namespace::default()
        })),
        machines: ReadState::Known(MACHINES.map(machine).into_iter().chain(owners).collect()),
        inventory: ReadState::Known(Inventory {
            nodes: MACHINES.map(node).into(),
            ..Inventory::default()
        }),
        shared_settings: ReadState::Known(vec![secret("key", "a2V5"), secret("ssh-key", "c3No")]),
        plane_settings: ReadState::Known(vec![secret("root-ca", "Y2E=")]),
        signers: ReadState::Known([("root-ca".to_owned(), hash(&"ca".into()))].into()),
        keys: vec![("key".to_owned(), ReadState::Known(Some(hash(&"a2V5".into()))))],
        ..destination()
    }
}
