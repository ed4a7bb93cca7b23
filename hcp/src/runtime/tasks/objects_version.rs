//! Tells from the watched objects when a whole backup is out of date. This needs no request.

use std::collections::BTreeMap;
use std::sync::Arc;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_etcd::snapshot::Sha256Digest;
use kube::ResourceExt as _;
use serde_json::json;
use sha2::{Digest as _, Sha256};

/// The conditions of a pool that change when a machine comes or goes.
const OF_MACHINES: [&str; 5] = [
    "AllMachinesReady",
    "AllNodesHealthy",
    "UpdatingConfig",
    "UpdatingPlatformMachineTemplate",
    "UpdatingVersion",
];

/// Returns a text that changes with the keys, the release and the machines.
pub(super) fn of(cluster: &HostedCluster, pools: &[Arc<NodePool>]) -> String {
    let of_pool = |pool: &Arc<NodePool>| {
        let status = pool.status.as_ref();
        let conditions = status.into_iter().flat_map(|status| status.conditions.iter().flatten());
        let changes = conditions
            .filter(|condition| OF_MACHINES.contains(&condition.kind.as_str()))
            .map(|condition| (&condition.kind, &condition.last_transition_time));
        let nodes = status.map(|status| (status.replicas, &status.version));
        (pool.name_any(), json!([nodes, changes.collect::<BTreeMap<_, _>>()]))
    };
    let pools: BTreeMap<_, _> = pools.iter().map(of_pool).collect();
    let (spec, status) = (&cluster.spec, cluster.status.as_ref());
    let rotation = status.and_then(|status| status.other.get("secretEncryption")?.get("activeKey"));
    // A backup can come between a change of the spec and the operator's reaction. A digest names no
    // version, so a recovery relies on the saved history.
    let installed = status.and_then(|status| status.version.as_ref()?.history.as_ref()?.first());
    let installed = installed.map(|newest| (&newest.version, &newest.state));
    let release = json!([spec.release, spec.control_plane_release, installed]);
    let mut all = json!([spec.secret_encryption, rotation, release, pools]);
    all.sort_all_objects();
    Sha256Digest::from(<[u8; 32]>::from(Sha256::digest(all.to_string()))).to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value};

    use super::*;

    #[test]
    fn keys_releases_and_machines_change_the_version() {
        let recorded = crate::recorded::recorded();
        let version = |both: Value| {
            let (cluster, pool) = from_value(both).unwrap();
            of(&cluster, &[Arc::new(pool)])
        };
        let mut before = json!([recorded["healthy HostedCluster"], recorded["healthy NodePool"]]);
        // The recorded objects lack these required fields.
        before[0]["spec"] = json!({
            "release": { "image": "older" }, "platform": { "type": "None" },
            "pullSecret": { "name": "pull" }, "services": [],
        });
        before[0]["status"]["version"] = json!({
            "desired": {}, "observedGeneration": 1,
            "history": [{ "version": "4.21.5", "state": "Completed" }],
        });
        before[1]["spec"] = json!({
            "release": { "image": "older" }, "platform": { "type": "None" },
            "clusterName": "prod", "management": { "upgradeType": "InPlace" },
        });
        let key = json!({ "type": "aescbc", "aescbc": { "activeKey": { "name": "newer" } } });
        for (object, field, value, changes) in [
            ("/0/spec", "secretEncryption", key, true),
            ("/0/spec/release", "image", json!("newer"), true),
            ("/0/status/version/history/0", "version", json!("4.99.0"), true),
            ("/0/status/version/history/0", "state", json!("Partial"), true),
            ("/1/status", "replicas", json!(99), true),
            ("/0/spec", "pausedUntil", json!("true"), false),
        ] {
            let mut after = before.clone();
            after.pointer_mut(object).unwrap()[field] = value;
            assert_eq!(version(after) != version(before.clone()), changes, "{field}");
        }
    }
}
