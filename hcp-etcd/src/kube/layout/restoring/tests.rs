use super::*;

const KAMAJI: &str = include_str!("../../../../tests/data/charts/kamaji.yaml");
const VCLUSTER: &str = include_str!("../../../../tests/data/charts/vcluster.yaml");
const PLAIN: &str = include_str!("../../../../tests/data/charts/plain.yaml");
const BITNAMI: &str = include_str!("../../../../tests/data/charts/bitnami.yaml");

fn reasons(manifest: &str) -> Vec<String> {
    let (service, set) = manifest.split_once("\n---\n").unwrap();
    let service = serde_saphyr::from_str(service).unwrap();
    let set = serde_saphyr::from_str(set).unwrap();
    let layout = Layout::of(&set, None).unwrap();
    layout.restore_obstacles(Some(&service)).iter().map(|it| it.explain(&layout)).collect()
}

#[test]
fn a_set_that_starts_from_its_data_is_restored() {
    for manifest in [
        KAMAJI,
        VCLUSTER,
        PLAIN,
        BITNAMI,
        // A loop in Helm leaves a comma at the end of the members.
        &VCLUSTER.replace("kv-2.peers.db:2380\n", "kv-2.peers.db:2380,\n"),
        &PLAIN.replace("/data/wal", "/data/member/wal/"),
        &PLAIN.replace("[etcd]", "[]").replace("localhost/", "mirror:5000/coreos/"),
        &BITNAMI.replace("chown", "mkdir -p /a && chmod 700 /a\\nchown"),
        &BITNAMI.replace("replicas: 3", "replicas: 1").replace("ETCD_INITIAL_CLUSTER", "UNUSED"),
    ] {
        assert_eq!(reasons(manifest), [""; 0], "{manifest}");
    }
}

#[test]
fn any_other_set_is_refused_with_one_reason() {
    let from_secret = "valueFrom: {secretKeyRef: {name: a, key: a}}";
    let partition = "replicas: 3\n  updateStrategy: {rollingUpdate: {partition: 1}}";
    for (manifest, from, to, expected) in [
        (VCLUSTER, "Parallel", "OrderedReady", "Parallel"),
        (VCLUSTER, "- etcd\n", "- /start.sh\n", "a script"),
        (VCLUSTER, "- etcd\n", "- etcd\n        - --wal-dir=/wal\n", "--wal-dir"),
        (KAMAJI, "--data-dir=/var/run/etcd", "--data-dir=/tmp", "volumeClaimTemplates"),
        (KAMAJI, "replicas: 3", "replicas: 5", "exactly the StatefulSet's pods"),
        (PLAIN, "/data/wal", "/data", "--wal-dir"),
        (PLAIN, "/data/wal", "/data/../wal", "--wal-dir"),
        (PLAIN, "/data/wal", "/data/member/log", "--wal-dir"),
        (PLAIN, "/data}]", "/data}, {name: log, mountPath: /data/wal}]", "--wal-dir"),
        (PLAIN, "/data}]", "/data, subPathExpr: $(NODE)}]", "path of --data-dir"),
        (PLAIN, "[etcd]", "[]", "unknown image"),
        (PLAIN, "ETCD_INITIAL_CLUSTER", "UNUSED", "no --initial-cluster"),
        (PLAIN, "envFrom: []", "envFrom: [{secretRef: {name: more}}]", "Secret more"),
        (BITNAMI, "\"no\"", "\"YES\"", "would erase"),
        (BITNAMI, "value: \"no\"", from_secret, "would erase"),
        (BITNAMI, "replicas: 3", partition, "older pod template"),
        (BITNAMI, "ETCD_DISASTER_RECOVERY", "ETCD_CFG_DATA_DIR", "ETCD_CFG_DATA_DIR"),
        (BITNAMI, "securityContext: {runAsUser: 1001}", "command: [/setup.sh]", "a script"),
        (BITNAMI, "chown", "rm -r /bitnami/etcd/data && chown", "init container"),
        (BITNAMI, "1001:1001", "$(/fetch.sh)", "init container"),
        (BITNAMI, "1001:1001", "1001 /a;rm", "init container"),
    ] {
        let found = reasons(&manifest.replace(from, to));
        assert!(matches!(&*found, [only] if only.contains(expected)), "{to}: {found:?}");
    }
}
