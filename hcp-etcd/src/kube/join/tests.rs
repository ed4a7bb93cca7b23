use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;
use serde_json::{Value, from_value};

use super::*;
use crate::kube::RepairObstacle;

const KAMAJI: &str = include_str!("../../../tests/data/charts/kamaji.yaml");
const VCLUSTER: &str = include_str!("../../../tests/data/charts/vcluster.yaml");
const STATE: &str = "        - --initial-cluster-state=new\n";

fn installed(chart: &str) -> (StatefulSet, Service) {
    let (service, set) = chart.split_once("\n---\n").unwrap();
    let [service, mut set]: [Value; 2] =
        [service, set].map(|text| serde_saphyr::from_str(text).unwrap());
    set["metadata"]["uid"] = json!("set");
    set["metadata"]["generation"] = json!(1);
    set["status"] = json!({ "replicas": 3, "observedGeneration": 1, "updateRevision": "kv-a" });
    (from_value(set).unwrap(), from_value(service).unwrap())
}

#[test]
fn the_empty_claim_comes_only_after_the_joining_pod() {
    use JoinStep::{
        CreateClaim, CreatePod, DeleteClaim, DeletePod, Done, HoldClaim, ReleaseClaim, Wait,
    };
    // These are the stored forms, so they must not follow the constants.
    let held = ["etcd.hcp/join-v1"];
    let replaces = |uid| json!({ "annotations": { "etcd.hcp/replaces-claim-v1": uid } });
    let time = "2026-12-30T00:00:00Z";
    let claims: [Option<PersistentVolumeClaim>; 6] = [
        json!({ "metadata": { "uid": "old" } }),
        json!({ "metadata": { "uid": "old", "finalizers": held } }),
        json!({ "metadata": { "uid": "old", "finalizers": held, "deletionTimestamp": time } }),
        json!({ "metadata": { "uid": "old", "deletionTimestamp": time } }),
        Value::Null,
        json!({ "metadata": { "uid": "new" } }),
    ]
    .map(|claim| from_value(claim).unwrap());
    let mut evicted = replaces("old");
    evicted["deletionTimestamp"] = json!(time);
    for (pod, [when_held, when_released, when_gone]) in [
        (json!({ "spec": {} }), [DeletePod; 3]),
        (json!({ "metadata": replaces("older"), "spec": {} }), [DeletePod; 3]),
        // A scheduled pod would keep the old claim forever.
        (json!({ "metadata": replaces("old"), "spec": { "nodeName": "a" } }), [DeletePod; 3]),
        (json!({ "metadata": evicted, "spec": {} }), [Wait; 3]),
        (Value::Null, [CreatePod; 3]),
        (json!({ "metadata": replaces("old"), "spec": {} }), [ReleaseClaim, Wait, CreateClaim]),
    ] {
        let read: Option<Pod> = from_value(pod.clone()).unwrap();
        let steps =
            claims.each_ref().map(|claim| JoinStep::next("old", read.as_ref(), claim.as_ref()));
        assert_eq!(
            steps,
            [HoldClaim, DeleteClaim, when_held, when_released, when_gone, Done],
            "{pod}"
        );
    }
}

#[test]
fn the_charts_are_repaired_unless_a_change_prevents_the_join() {
    use RepairObstacle::{HiddenUntilReady, OrderedPods, StartsNewCluster};
    let pinned = "nodeName: a\n      containers:";
    for (chart, from, to, needs_pod, expected) in [
        (KAMAJI, "", "", true, vec![]),
        (VCLUSTER, "", "", true, vec![]),
        (VCLUSTER, STATE, "", true, vec![]),
        (KAMAJI, "state=new", "state=existing", true, vec![]),
        // This set needs no permission to create pods.
        (VCLUSTER, "state=new", "state=existing", false, vec![]),
        (KAMAJI, "livenessProbe", "readinessProbe", true, vec![HiddenUntilReady]),
        (VCLUSTER, "Addresses: true", "Addresses: false", true, vec![HiddenUntilReady]),
        (KAMAJI, "containers:", pinned, false, vec![StartsNewCluster, OrderedPods]),
        // The image's entry point could be any script.
        (VCLUSTER, "command:", "args:", false, vec![StartsNewCluster]),
    ] {
        let (set, service) = installed(&chart.replacen(from, to, 1));
        let layout = Layout::of(&set, None).unwrap();
        let found = (layout.needs_joining_pod(), layout.obstacles(Some(&service)));
        assert_eq!(found, (needs_pod, expected), "{from} -> {to}");
    }
}

#[test]
fn a_joining_pod_has_the_state_existing_and_belongs_to_the_set() {
    let variable = "env:\n        - {name: ETCD_INITIAL_CLUSTER_STATE, value: new}";
    for chart in [KAMAJI, VCLUSTER, &KAMAJI.replace(STATE, "").replace("env:", variable)] {
        let (mut set, _) = installed(chart);
        let layout = Layout::of(&set, None).unwrap();
        let pod = joining_pod(&layout, "kv-1", "old").unwrap();
        let settings = layout.settings_of(&pod.spec.as_ref().unwrap().containers[0], "kv-1");
        assert_eq!(settings.get("initial-cluster-state"), Some("existing"));
        assert_eq!(claim_to_replace(&pod), Some("old"));
        assert_eq!(pod.labels()["controller-revision-hash"], "kv-a");
        assert_eq!(pod.owner_references()[0].controller, Some(true));
        let pod = json!(pod);
        assert!(!pod.to_string().contains("ETCD_INITIAL_CLUSTER_STATE"));
        assert_eq!(pod["spec"]["volumes"][1]["persistentVolumeClaim"]["claimName"], "data-kv-1");
        let claim = empty_claim(&layout, "kv-1").unwrap();
        assert_eq!(
            json!(claim.metadata),
            json!({ "name": "data-kv-1", "labels": { "app": "kv" } })
        );

        set.metadata.generation = Some(2);
        assert_eq!(joining_pod(&Layout::of(&set, None).unwrap(), "kv-1", "old"), None);
    }
}

#[test]
fn an_ordered_pod_returns_only_after_those_before_it() {
    for (chart, pod, expected) in
        [(KAMAJI, "kv-0", ""), (KAMAJI, "kv-2", "kv-0 kv-1"), (VCLUSTER, "kv-2", "")]
    {
        let (set, _) = installed(chart);
        assert_eq!(Layout::of(&set, None).unwrap().awaited_by(pod).join(" "), expected);
    }
}

#[test]
fn a_dns_record_has_the_family_of_the_address() {
    for (address, family) in
        [(None, None), (Some("10.0.0.1"), Some("IPv4")), (Some("fd00::1"), Some("IPv6"))]
    {
        let pod =
            json!({ "metadata": { "name": "kv-1", "uid": "a" }, "status": { "podIP": address } });
        let record = dns_record(&from_value(pod).unwrap(), "peers");
        assert_eq!(json!(record)["addressType"].as_str(), family);
    }
}
