//! Works on hosted clusters of a real kube-apiserver, with real etcd: through the library, and
//! through the `hcpctl` that cargo has built.
//!
//! Ignored tests run with `--all`. The tables in `hcp-runbooks/src/runbooks/tests/` have their decisions, and other
//! journeys have their usual effects.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "../age_keys/mod.rs"]
mod age_keys;
mod commands;
#[path = "../ctl/mod.rs"]
mod ctl;
mod errors;
#[path = "../frozen/mod.rs"]
mod frozen;
mod healthy_life;
#[path = "../healthy_moment/mod.rs"]
mod healthy_moment;
mod interrupted;
mod move_cluster;
#[path = "../../../hcp-runbooks/tests/recorded/mod.rs"]
mod recorded;
mod recover_cluster;
mod released;
#[path = "../requests/mod.rs"]
mod requests;
mod restore_in_place;
mod runtime;
mod same_facts;
#[path = "../frozen/series.rs"]
mod series;
mod two_sides;

use hcp_testkit::{HostedEtcd, KubeEnv};
use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};

/// Lets the next process take the Lease of a killed one at once.
async fn forget_the_dead(env: &KubeEnv) {
    let leases = Api::<Lease>::namespaced(env.client(), "clusters-prod");
    let nobody = Patch::Merge(json!({ "spec": { "holderIdentity": Value::Null } }));
    if leases.get_opt("hcp-runbook").await.unwrap().is_some() {
        leases.patch("hcp-runbook", &PatchParams::default(), &nobody).await.unwrap();
    }
}

/// Returns the keys that all members have, without those of OpenShift, after a check that they have the same.
async fn keys(etcd: &HostedEtcd) -> Vec<String> {
    let mut all = Vec::new();
    for pod in ["etcd-0", "etcd-1", "etcd-2"] {
        let options = etcd_client::GetOptions::new().with_all_keys().with_serializable();
        let mut client = etcd.client(pod).await.unwrap();
        let found = client.get("", Some(options)).await.unwrap();
        let keys = found.kvs().iter().map(|pair| pair.key_str().unwrap().to_owned());
        let keys = keys.filter(|key| !key.starts_with("/kubernetes.io/"));
        all.push(keys.collect::<Vec<_>>());
    }
    assert!(all.iter().all(|keys| *keys == all[0]), "{all:?}");
    all.swap_remove(0)
}

/// Changes the record of a run.
async fn change_record(env: &KubeEnv, change: impl FnOnce(&mut Value)) {
    let leases = Api::<Lease>::namespaced(env.client(), "clusters-prod");
    let lease = leases.get("hcp-runbook").await.unwrap();
    let mut record: Value = serde_json::from_str(&lease.annotations()["hcp/runbook"]).unwrap();
    change(&mut record);
    let patch = json!({ "metadata": { "annotations": { "hcp/runbook": record.to_string() } } });
    leases.patch("hcp-runbook", &PatchParams::default(), &Patch::Merge(patch)).await.unwrap();
}
