//! Decides whether a hosted cluster can move at all.

use std::collections::BTreeSet;

use hcp_core::Operator;
use hcp_core::conditions::names::node_pool_conditions::{
    UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE, UPDATING_VERSION,
};
use hcp_core::jiff::Timestamp;
use hcp_core::pause::{MARKER_ANNOTATION, Marker, PauseOwner};
use hcp_core::platform::PlatformType;
use hcp_core::version::ReleaseVersion;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::Value;

use crate::runbooks::journal;
use crate::runbooks::objects::{Graph, Objects, condition, references};

/// Returns the reason why a `HostedCluster` cannot move now.
pub(super) fn obstacle(cluster: &DynamicObject) -> Option<String> {
    if cluster.metadata.deletion_timestamp.is_some() {
        return Some("the cluster is being deleted".to_owned());
    }
    let platform = &cluster.data["spec"]["platform"];
    let external = &platform["kubevirt"]["credentials"]["infraKubeConfigSecret"];
    match platform["type"].as_str() {
        Some("KubeVirt") if !external.is_object() => {
            return Some(
                "its nodes are virtual machines on the source, and would be deleted with the old control plane".to_owned(),
            );
        }
        Some("Agent") => {
            return Some(
                "its nodes belong to Agents on the source; the destination would install other hosts".to_owned(),
            );
        }
        _ => {}
    }
    let state = cluster.data.pointer("/status/version/history/0/state").and_then(Value::as_str);
    if state != Some("Completed") {
        return Some("a release is being installed; wait for the end".to_owned());
    }
    let version = cluster.data["status"]["version"]["history"][0]["version"].as_str();
    let wanted =
        cluster.data["spec"]["release"]["image"].as_str().and_then(ReleaseVersion::of_image);
    if let Some(wanted) = wanted.filter(|it| version != Some(&it.to_string())) {
        return Some(format!(
            "its spec asks for {wanted}, which is not installed; wait for that, or take the change back"
        ));
    }
    // Only the status names the old key then, and the copy has no status.
    if is_rotating(cluster) {
        return Some("its encryption key is being rotated; wait for the end".to_owned());
    }
    let is_private =
        matches!(platform["aws"]["endpointAccess"].as_str(), Some("Private" | "PublicAndPrivate"));
    let services = cluster.data["spec"]["services"].as_array().into_iter().flatten();
    let bound = services.into_iter().find(|service| {
        let strategy = &service["servicePublishingStrategy"];
        let is_for_users = matches!(service["service"].as_str(), Some("APIServer" | "OAuthServer"));
        match strategy["type"].as_str() {
            // HyperShift ignores these services, and spec.services cannot be changed.
            _ if matches!(service["service"].as_str(), Some("OVNSbDb" | "OIDC")) => false,
            // Nodes find these routes under `NAME.hypershift.local`, on any management cluster.
            Some("Route") if is_private && !is_for_users => false,
            Some("Route") => !strategy["route"]["hostname"].is_string(),
            Some("LoadBalancer") => !strategy["loadBalancer"]["hostname"].is_string(),
            Some("NodePort") => true,
            _ => false,
        }
    })?;
    let name = bound["service"].as_str().unwrap_or_default();
    Some(format!(
        "{name} in spec.services has no host name of its own; after the move, nodes and users would still look for {name} on the source"
    ))
}

/// Returns `true` if etcd may hold data under a key that the spec of this `HostedCluster` does not name.
pub(super) fn is_rotating(cluster: &DynamicObject) -> bool {
    let [spec, status] = ["spec", "status"].map(|it| &cluster.data[it]["secretEncryption"]);
    status["targetKey"].is_object()
        || !references(&status["activeKey"], "Secret").is_subset(&references(spec, "Secret"))
}

/// Returns `true` if the `new` cluster has begun to install a version that the `old` one has never had.
pub(super) fn has_upgraded(old: &DynamicObject, new: &DynamicObject) -> bool {
    let [old, new] = [old, new].map(|cluster| {
        let history = cluster.data["status"]["version"]["history"].as_array().into_iter().flatten();
        let versions = history.filter_map(|it| it["version"].as_str());
        versions.filter(|it| !it.is_empty()).collect::<BTreeSet<_>>()
    });
    !new.is_subset(&old)
}

/// Returns the reason why the operator of the destination cannot look after the cluster.
pub(super) fn unsupported(
    cluster: &DynamicObject,
    source: Option<Operator>,
    destination: Operator,
) -> Option<String> {
    let text = |pointer| cluster.data.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    let version = match text("/status/version/history/0/version").parse::<ReleaseVersion>() {
        Ok(version) => version,
        Err(error) => return Some(error.to_string()),
    };
    let platform = PlatformType::from(text("/spec/platform/type"));
    let (oldest, newest) = (destination.oldest(&platform), destination.newest());
    if !(oldest..=newest).contains(&version.minor()) {
        return Some(format!(
            "it has version {version}, and the operator of the destination only supports {oldest} to {newest}; update one of them first"
        ));
    }
    let source = source?.newest();
    (source > newest).then(|| format!(
        "the operator of the destination ({newest}) is older than that of the source ({source}), and may drop fields that it does not know; update it first"
    ))
}

/// Returns a machine that is being created or deleted. The destination would create or delete another one instead.
pub(super) fn unsettled(machines: &Graph) -> Option<String> {
    let is_unsettled = |(kind, object): &&(Objects, DynamicObject)| {
        let is_new =
            kind.resource.kind == "Machine" && !object.data["spec"]["providerID"].is_string();
        is_new || object.metadata.deletion_timestamp.is_some()
    };
    let (kind, object) = machines.iter().find(is_unsettled)?;
    Some(format!("{} {}", kind.resource.kind, object.name_any()))
}

/// Returns a node pool that is replacing or updating its machines. The destination would continue this before the move has checked them.
pub(super) fn rolling_pool(roots: &Graph, machines: &Graph) -> Option<String> {
    let updating = [UPDATING_VERSION, UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE];
    let is_updating = |pool| {
        updating.iter().filter_map(|kind| condition(pool, kind)).any(|it| it["status"] == "True")
    };
    let reported = roots.iter().find(|(_, it)| it.data["spec"]["replicas"] != 0 && is_updating(it));
    // No condition reports a rollout for a new proxy or registry. The `MachineDeployment` has the name of its pool.
    let used = machines.iter().filter(|(kind, it)| {
        kind.resource.kind == "MachineSet" && it.data["spec"]["replicas"].as_i64() > Some(0)
    });
    let owners = used.flat_map(|(_, set)| set.owner_references());
    let mut seen = BTreeSet::new();
    let mut deployments = owners.filter(|it| it.kind == "MachineDeployment");
    let with_two_sets = deployments.find(|it| !seen.insert(&it.name)).map(|it| it.name.clone());
    reported.map(|(_, pool)| pool.name_any()).or(with_two_sets)
}

/// Returns `true` if somebody other than `owner` has paused the object.
pub(super) fn was_paused(object: &DynamicObject, owner: &PauseOwner, now: Timestamp) -> bool {
    paused_before(object, owner).is_some_and(|until| {
        until != "false" && !until.parse().is_ok_and(|end: Timestamp| end <= now)
    })
}

/// Returns `true` if a runbook has paused the object, but not the run of `owner`.
pub(super) fn is_held_by_another_run(
    object: &DynamicObject,
    owner: &PauseOwner,
    now: Timestamp,
) -> bool {
    marker(object).is_some_and(|it| it.owner != *owner && journal::is_run(&it.owner))
        && was_paused(object, owner, now)
}

/// Returns `pausedUntil` as it is without the pause of `owner`.
pub(super) fn paused_before(object: &DynamicObject, owner: &PauseOwner) -> Option<String> {
    let now = object.data["spec"]["pausedUntil"].as_str().map(str::to_owned);
    marker_of(object, owner).map_or(now, |marker| marker.original)
}

/// Returns the marker of the pause, if `owner` has paused the object.
pub(super) fn marker_of(object: &DynamicObject, owner: &PauseOwner) -> Option<Marker> {
    marker(object).filter(|it| it.owner == *owner)
}

fn marker(object: &DynamicObject) -> Option<Marker> {
    Marker::parse(object.annotations().get(MARKER_ANNOTATION)?).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_settled_cluster_with_names_of_its_own_can_move() {
        let route = |route: Value| {
            json!([{
                "service": "APIServer", "servicePublishingStrategy": { "type": "Route", "route": route },
            }])
        };
        let named = route(json!({ "hostname": "api.example.com" }));
        let of = |kind: &str| json!({ "type": kind });
        let external = json!({ "infraNamespace": "nodes", "infraKubeConfigSecret": { "name": "infra", "key": "kubeconfig" } });
        let external = json!({ "type": "KubeVirt", "kubevirt": { "credentials": external } });
        let private = json!({ "type": "AWS", "aws": { "endpointAccess": "Private" } });
        let ignition =
            json!([{ "service": "Ignition", "servicePublishingStrategy": { "type": "Route" } }]);
        let unused =
            json!([{ "service": "OVNSbDb", "servicePublishingStrategy": { "type": "Route" } }]);
        for (services, platform, state, expected) in [
            (unused, of("AWS"), "Completed", None),
            (ignition.clone(), private.clone(), "Completed", None),
            (ignition, of("AWS"), "Completed", Some("Ignition in spec.services")),
            (route(Value::Null), private, "Completed", Some("APIServer in spec.services")),
            (named.clone(), of("AWS"), "Completed", None),
            (named.clone(), external, "Completed", None),
            (named.clone(), of("KubeVirt"), "Completed", Some("virtual machines on the source")),
            (named.clone(), of("Agent"), "Completed", Some("Agents on the source")),
            (named, of("AWS"), "Partial", Some("wait for the end")),
            (route(Value::Null), of("AWS"), "Completed", Some("APIServer in spec.services")),
        ] {
            let cluster = json!({
                "metadata": { "name": "prod" },
                "spec": { "platform": platform, "services": services },
                "status": { "version": { "history": [{ "state": state }] } },
            });
            let found = obstacle(&serde_json::from_value(cluster).unwrap());
            let is_expected = match (&found, expected) {
                (Some(found), Some(expected)) => found.contains(expected),
                (found, expected) => found.is_none() && expected.is_none(),
            };
            assert!(is_expected, "{found:?} {expected:?}");
        }
    }

    #[test]
    fn a_cluster_cannot_move_during_the_rotation_of_its_key() {
        let key = |name| json!({ "activeKey": { "aescbc": { "secret": { "name": name } } } });
        for (keys, expected) in
            [(json!({ "targetKey": {} }), true), (key("old"), true), (key("new"), false)]
        {
            let status = json!({ "version": { "history": [{ "state": "Completed" }] }, "secretEncryption": keys });
            let spec =
                json!({ "secretEncryption": { "aescbc": { "activeKey": { "name": "new" } } } });
            let cluster = json!({ "metadata": {}, "spec": spec, "status": status });
            let found = obstacle(&serde_json::from_value(cluster).unwrap());
            assert_eq!(found.is_some_and(|it| it.contains("is being rotated")), expected, "{keys}");
        }
    }

    #[tokio::test]
    async fn a_pool_is_rolling_if_it_reports_an_update() {
        let client = kube::Config::new("http://127.0.0.1:1".parse().unwrap()).try_into().unwrap();
        let pools = Objects::new(&client, "clusters", super::super::HYPERSHIFT, "NodePool");
        for (kind, status, expected) in [
            (UPDATING_VERSION, "True", Some("workers")),
            (UPDATING_CONFIG, "False", None),
            ("Ready", "True", None),
        ] {
            let status =
                json!({ "status": { "conditions": [{ "type": kind, "status": status }] } });
            let pool = DynamicObject::new("workers", &pools.resource).data(status);
            assert_eq!(rolling_pool(&vec![(pools.clone(), pool)], &vec![]).as_deref(), expected);
        }
    }

    #[test]
    fn an_upgrade_counts_also_if_it_was_taken_back() {
        let cluster = |versions: &[&str]| {
            let history: Vec<_> = versions.iter().map(|it| json!({ "version": it })).collect();
            let cluster =
                json!({ "metadata": {}, "status": { "version": { "history": history } } });
            serde_json::from_value(cluster).unwrap()
        };
        let old = cluster(&["4.18.1", "4.17.9"]);
        assert!(has_upgraded(&old, &cluster(&["4.18.1", "4.18.2", "4.18.1"])));
        // A new copy does not know its version yet.
        assert!(!has_upgraded(&old, &cluster(&[""])) && !has_upgraded(&old, &old));
    }

    #[test]
    fn the_destination_must_support_the_cluster() {
        let cluster = |version: &str| {
            let cluster = json!({
                "metadata": { "name": "prod" }, "spec": { "platform": { "type": "AWS" } },
                "status": { "version": { "history": [{ "state": "Completed", "version": version }] } },
            });
            serde_json::from_value(cluster).unwrap()
        };
        let operator = |text: &str| Operator::new(text.parse().unwrap()).unwrap();
        for (version, source, destination, expected) in [
            ("4.16.20", Some("4.17"), "4.17", None),
            ("4.16.20", None, "4.18", None),
            ("4.16.20", Some("4.17"), "4.15", Some("only supports 4.13 to 4.15")),
            ("4.13.9", Some("4.16"), "4.17", Some("only supports 4.14 to 4.17")),
            ("4.16.20", Some("4.18"), "4.17", Some("older than that of the source (4.18)")),
            ("", Some("4.17"), "4.17", Some("write a version")),
        ] {
            let found = unsupported(&cluster(version), source.map(operator), operator(destination));
            let is_expected = match (&found, expected) {
                (Some(found), Some(expected)) => found.contains(expected),
                (found, expected) => found.is_none() && expected.is_none(),
            };
            assert!(is_expected, "{found:?} {expected:?}");
        }
    }

    #[test]
    fn the_pause_of_this_run_is_not_the_pause_of_a_person() {
        let marker = |owner: &str, original: Value| {
            json!({ "owner": owner, "since": "2026-01-01T00:00:00Z", "set": "true", "original": original })
                .to_string()
        };
        for (annotations, until, expected) in [
            (json!({}), Value::Null, false),
            (json!({}), "false".into(), false),
            (json!({}), "true".into(), true),
            (json!({ MARKER_ANNOTATION: marker("hcp-1", Value::Null) }), "true".into(), false),
            (json!({ MARKER_ANNOTATION: marker("alice", Value::Null) }), "true".into(), true),
            (json!({ MARKER_ANNOTATION: marker("hcp-1", "true".into()) }), "true".into(), true),
        ] {
            let pool = json!({ "metadata": { "annotations": annotations }, "spec": { "pausedUntil": until } });
            assert_eq!(
                was_paused(
                    &serde_json::from_value(pool.clone()).unwrap(),
                    &"hcp-1".parse().unwrap(),
                    Timestamp::UNIX_EPOCH
                ),
                expected,
                "{pool}"
            );
        }
    }
}
