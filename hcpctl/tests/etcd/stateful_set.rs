//! A `StatefulSet` that shares no name with that of a hosted cluster.

use std::time::Duration;

use hcp::etcd::kube::{Certificates, HostedEtcd, StatefulSetConfig};
use hcp::etcd::recovery::{Depth, MemberControl as _};
use hcp_testkit::{KubeEnv, eventually};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    ConfigMap, PersistentVolume, PersistentVolumeClaim, Pod, Secret, Service,
};
use kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams};
use serde_json::{from_value, json};

use crate::commands::Site;
use crate::{ends, hcpctl};

const NAMESPACE: &str = "clusters-prod";
const TARGET: &str = "--statefulset clusters-prod/kv --tls-secret etcd-client-tls --tls-ca etcd-ca";

/// The played kubelet resolves only the peer names `etcd-N.etcd-discovery`, by the ordinal.
fn stateful_set(state: &str) -> StatefulSet {
    let domain = format!("etcd-discovery.{NAMESPACE}.svc");
    let members = [0, 1, 2].map(|i| format!("kv-{i}=https://etcd-{i}.{domain}:2380"));
    let mut command = vec![
        "/bin/sh".to_owned(),
        "-c".to_owned(),
        format!(
            "exec etcd --name=$(POD) --data-dir=/var/lib/data --initial-cluster={} \
             --initial-cluster-state={state} --advertise-client-urls=https://$(POD).{domain}:2379 \
             --initial-advertise-peer-urls=https://etcd-${{HOSTNAME#kv-}}.{domain}:2380 \
             --listen-client-urls=https://$(IP):2379 --listen-peer-urls=https://$(IP):2380",
            members.join(",")
        ),
    ];
    for (flag, files) in [("", "server"), ("peer-", "peer")] {
        let flags = format!(
            " --{flag}cert-file=/etc/{files}/{files}.crt --{flag}key-file=/etc/{files}/{files}.key \
             --{flag}trusted-ca-file=/etc/ca/ca.crt --{flag}client-cert-auth"
        );
        command[2].push_str(&flags);
    }
    let field =
        |name, path| json!({ "name": name, "valueFrom": { "fieldRef": { "fieldPath": path } } });
    let mounts = [
        ("store", "/var/lib"),
        ("server", "/etc/server"),
        ("peer", "/etc/peer"),
        ("ca", "/etc/ca"),
    ];
    let container = json!({
        "name": "server", "image": "etcd", "command": command,
        "env": [field("POD", "metadata.name"), field("IP", "status.podIP")],
        "volumeMounts": mounts.map(|(name, path)| json!({ "name": name, "mountPath": path })),
    });
    let volumes = json!([
        { "name": "server", "secret": { "secretName": "etcd-server-tls" } },
        { "name": "peer", "secret": { "secretName": "etcd-peer-tls" } },
        { "name": "ca", "configMap": { "name": "etcd-ca" } },
    ]);
    let claim = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } });
    let set = json!({
        "metadata": { "name": "kv" },
        "spec": {
            "replicas": 3, "serviceName": "kv-peers", "podManagementPolicy": "Parallel",
            "updateStrategy": { "type": "OnDelete" },
            "selector": { "matchLabels": { "app": "kv" } },
            "template": {
                "metadata": { "labels": { "app": "kv" } },
                "spec": { "nodeName": "etcd-node", "containers": [container], "volumes": volumes },
            },
            "volumeClaimTemplates": [{ "metadata": { "name": "store" }, "spec": claim }],
        },
    });
    from_value(set).unwrap()
}

/// Replaces the `StatefulSet` of a hosted cluster, whose kubelet and certificates stay.
async fn install(env: &KubeEnv) {
    let sets: Api<StatefulSet> = Api::namespaced(env.client(), NAMESPACE);
    let none = Patch::Merge(json!({ "spec": { "replicas": 0 } }));
    sets.patch("etcd", &PatchParams::default(), &none).await.unwrap();
    let pods: Api<Pod> = Api::namespaced(env.client(), NAMESPACE);
    until("the old pod to end", async || pods.get_opt("etcd-0").await.unwrap().is_none()).await;
    sets.delete("etcd", &DeleteParams::default()).await.unwrap();
    let spec = json!({ "clusterIP": "None", "publishNotReadyAddresses": true, "selector": { "app": "kv" } });
    let service = from_value(json!({ "metadata": { "name": "kv-peers" }, "spec": spec })).unwrap();
    let services: Api<Service> = Api::namespaced(env.client(), NAMESPACE);
    services.create(&PostParams::default(), &service).await.unwrap();
    sets.create(&PostParams::default(), &stateful_set("new")).await.unwrap();
}

async fn until(what: &str, is_true: impl AsyncFn() -> bool) {
    let waiting =
        eventually(what, Duration::from_secs(120), async || is_true().await.then_some(()));
    waiting.await.unwrap();
}

async fn volume_of(env: &KubeEnv, claim: &str) -> PersistentVolume {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(env.client(), NAMESPACE);
    let name = claims.get(claim).await.unwrap().spec.unwrap().volume_name.unwrap();
    Api::all(env.client()).get(&name).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stateful_set_with_other_names_is_refused_repaired_and_accepted() {
    let builder = KubeEnv::builder().with_controller_manager();
    let env = builder.start().await.unwrap();
    let kubelet = hcp_testkit::HostedEtcd::start(&env, "prod", 1).await.unwrap();
    let run = |line: &str, code| {
        let mut command = hcpctl(&format!("etcd {line}"));
        let (out, err) =
            ends(command.env("KUBECONFIG", env.kubeconfig()).current_dir(env.dir()), code);
        println!("$ hcpctl etcd {line}\n{err}{out}");
        out + &err
    };
    assert!(run("accept clusters/prod --yes", 0).contains("nothing to accept"));
    assert!(run("maintain clusters/prod --yes", 0).contains("nothing to do"));
    let site = Site::new(&env).await;
    site.create_cluster("clusters").await;
    run("repair clusters/prod --dry-run", 0);
    run("repair clusters/prod --yes", 0);
    site.run("backup take clusters/prod --store store", 0);
    assert_eq!(
        site.reasons("clusters").await,
        ["EtcdRepairStarted", "EtcdRepaired", "BackupTaken"]
    );

    install(&env).await;
    // Without a termination message, only the log says why a member has ended.
    let _logs = kubelet.hide_pods().await.unwrap();
    let certificates =
        Certificates::Secret { client: "etcd-client-tls".into(), ca: Some("etcd-ca".into()) };
    let config = StatefulSetConfig::new(NAMESPACE, "kv", certificates);
    let etcd = HostedEtcd::of_stateful_set(&env.client(), &config).await.unwrap();
    let client = etcd.client().unwrap();
    let serving = async || {
        let seen = Box::pin(client.observe(Depth::Status)).await;
        seen.members.iter().filter(|member| member.read.is_ok()).count()
    };
    until("three members", async || serving().await == 3).await;
    site.start(&format!("backup record kv {TARGET} --store store")).until("recording kv;");

    // A replaced member would begin its own cluster. So neither the command nor the library acts.
    assert!(run(&format!("status {TARGET}"), 0).contains("kv-2: healthy"));
    assert!(run(&format!("repair {TARGET} --yes"), 1).contains("--initial-cluster-state=existing"));
    etcd.members().inspect(&etcd.topology().members()[2].name).await.unwrap_err();
    let sets: Api<StatefulSet> = Api::namespaced(env.client(), NAMESPACE);
    sets.patch("kv", &PatchParams::default(), &Patch::Merge(stateful_set("existing")))
        .await
        .unwrap();
    run(&format!("repair {TARGET} --yes"), 0);

    let old = volume_of(&env, "store-kv-2").await;
    let directory = old.spec.unwrap().host_path.unwrap().path;
    std::fs::remove_dir_all(format!("{directory}/data")).unwrap();
    kubelet.kill("kv-2").await.unwrap();
    let repaired = run(&format!("repair {TARGET} --yes --replace-after 3s"), 0);
    assert!(repaired.contains("healthy: 3 voters agree, 1 replaced"));
    let left = std::fs::read_dir(env.dir().join("hcp-snapshots")).unwrap().flatten();
    let plain = left.filter(|file| file.path().extension().is_some_and(|own| own == "db"));
    assert_eq!(plain.count(), 0, "the unencrypted snapshot must be deleted");
    assert_ne!(volume_of(&env, "store-kv-2").await.metadata.name, old.metadata.name);
    let volumes: Api<PersistentVolume> = Api::all(env.client());
    let kept = volumes.get(&old.metadata.name.unwrap()).await.unwrap().spec.unwrap();
    assert_eq!(kept.persistent_volume_reclaim_policy.as_deref(), Some("Retain"));

    // The logbook remembers more than the cluster has, as after a restore by hand.
    let logbook = etcd.executor(env.dir()).unwrap().logbook().unwrap();
    let mut stored = logbook.load().await.unwrap();
    stored.history.high_water.as_mut().unwrap().position.revision += 1000;
    logbook.save(&stored).await.unwrap();
    let next = format!("hcpctl etcd accept {TARGET}");
    assert!(run(&format!("repair {TARGET} --yes"), 1).contains(&next));
    assert!(
        run(&format!("accept {TARGET} --dry-run"), 0)
            .contains("count as correct: kv-0, kv-1, kv-2")
    );
    assert!(run(&format!("status {TARGET}"), 1).contains(&next));
    assert!(run(&format!("accept {TARGET} --yes"), 0).contains("is accepted"));
    let reasons = site.reasons(NAMESPACE).await;
    assert!(
        reasons.ends_with(&["CommandStopped", "EtcdAccepted"].map(String::from)),
        "{reasons:?}"
    );
    run(&format!("status {TARGET}"), 0);

    assert!(run("status --statefulset clusters-prod/kv", 2).contains("--tls-secret"));
    copy_certificates(&env).await;
    let status = "status --statefulset clusters-prod/kv --tls-secret renamed";
    assert!(run(status, 3).contains("has only [cert.pem, key.pem, root.pem]"));
    let names = "--tls-ca-name root.pem --tls-cert-name cert.pem --tls-key-name key.pem";
    run(&format!("{status} {names}"), 0);
}

/// Writes the Secret `renamed`, in which no key has a usual name.
async fn copy_certificates(env: &KubeEnv) {
    let secrets: Api<Secret> = Api::namespaced(env.client(), NAMESPACE);
    let client = secrets.get("etcd-client-tls").await.unwrap().data.unwrap();
    let ca = Api::<ConfigMap>::namespaced(env.client(), NAMESPACE).get("etcd-ca").await.unwrap();
    let renamed = json!({
        "metadata": { "name": "renamed" },
        "data": { "cert.pem": client["etcd-client.crt"], "key.pem": client["etcd-client.key"] },
        "stringData": { "root.pem": ca.data.unwrap()["ca.crt"] },
    });
    secrets.create(&PostParams::default(), &from_value(renamed).unwrap()).await.unwrap();
}
