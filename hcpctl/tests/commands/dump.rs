//! `hcpctl dump`. The API server also plays that of the hosted cluster, behind a real port-forward.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use hcp_testkit::{eventually, find_asset};
use serde_json::json;

use super::{CHANGE_TIMEOUT, HYPERSHIFT, Running, Site, set_status};

const CONTROL_PLANE: &str = "dumps-prod";

/// Starts a kubelet's server with one pod, whose port is that of the API server.
async fn start_kubelet(site: &Site<'_>) -> Running {
    let published = site.env.dir().join("pods");
    let pod = published.join(CONTROL_PLANE).join("kube-apiserver-0");
    fs::create_dir_all(&pod).unwrap();
    fs::write(pod.join("address"), "127.0.0.1").unwrap();
    fs::write(pod.join("server.log"), "serving, with tenants-secret\n").unwrap();
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let serving = site.env.pki().server_cert("kubelet", "node").unwrap();
    let mut command = Command::new(find_asset("hcp-kubelet", |_| Ok(())).unwrap());
    command.arg(format!("--port={}", address.port())).arg("--pods").arg(published);
    command.arg("--cert").arg(serving.cert).arg("--key").arg(serving.key);
    let kubelet = Running(command.spawn().unwrap());
    let listens = async || TcpStream::connect(address).ok();
    eventually("the kubelet", CHANGE_TIMEOUT, listens).await.unwrap();

    let status = json!({
        "addresses": [{ "type": "InternalIP", "address": "127.0.0.1" }],
        "daemonEndpoints": { "kubeletEndpoint": { "Port": address.port() } },
    });
    site.create("", "v1", "Node", json!({ "metadata": { "name": "node" } })).await;
    set_status(&site.objects("", "v1", "Node"), "node", status).await;
    let port = json!({ "name": "client", "containerPort": site.env.uri().port_u16() });
    let container = json!({
        "name": "server", "image": "a", "imageID": "a", "containerID": "cri-o://1", "ready": true,
        "restartCount": 0, "state": { "running": {} },
    });
    let pod = json!({
        "metadata": { "name": "kube-apiserver-0", "labels": { "app": "kube-apiserver" } },
        "spec": { "nodeName": "node", "containers": [{ "name": "server", "image": "a", "ports": [port] }] },
        "status": { "phase": "Running", "containerStatuses": [container] },
    });
    site.create(CONTROL_PLANE, "v1", "Pod", pod).await;
    kubelet
}

/// Writes the two kubeconfigs as HyperShift does, and a Secret of a tenant.
async fn create_secrets(site: &Site<'_>) {
    let flat = site.env.kubectl().args(["config", "view", "--flatten"]).output().unwrap();
    let published = String::from_utf8(flat.stdout).unwrap();
    let internal = published.replace(&site.env.uri().to_string(), "https://kube-apiserver:6443");
    assert_ne!(internal, published);
    for (namespace, name, data) in [
        (CONTROL_PLANE, "service-network-admin-kubeconfig", json!({ "kubeconfig": internal })),
        ("dumps", "prod-admin-kubeconfig", json!({ "kubeconfig": published })),
        ("shop", "database", json!({ "password": "tenants-secret" })),
    ] {
        let secret = json!({ "metadata": { "name": name }, "stringData": data });
        site.create(namespace, "v1", "Secret", secret).await;
    }
    let status = json!({ "kubeconfig": { "name": "prod-admin-kubeconfig" } });
    set_status(&site.objects("dumps", HYPERSHIFT, "HostedCluster"), "prod", status).await;
    let settings = json!({ "metadata": { "name": "web" }, "data": { "colour": "turquoise" } });
    site.create("shop", "v1", "ConfigMap", settings).await;
}

pub(super) async fn of_both_clusters(site: &Site<'_>) {
    site.create_cluster("dumps").await;
    let _kubelet = start_kubelet(site).await;
    create_secrets(site).await;
    let directory = site.env.dir();
    let read = |file: &str| fs::read_to_string(directory.join(file)).unwrap();

    for (line, words) in [
        ("dumps/typo --directory new/dump", "there is no HostedCluster dumps/typo"),
        ("dumps/prod --directory new --as nobody", r#"User "nobody" cannot list"#),
        ("dumps/prod --directory new --time-limit 0s", "dump was deleted"),
        ("dumps/prod --directory pods", "choose a new directory"),
    ] {
        assert!(site.run(&format!("dump {line} --archive new.tar.gz"), 3).contains(words));
        assert!(!directory.join("new").exists() && !directory.join("new.tar.gz").exists());
    }

    let inside = "dump dumps/prod --hosted --access port-forward";
    site.run(&format!("{inside} --hosted-namespace shop --directory all --archive all.tar.gz"), 0);
    assert!(
        read("all/hostedcluster-prod/namespaces/shop/core/configmaps.yaml").contains("turquoise")
    );
    let log = "all/namespaces/dumps-prod/pods/kube-apiserver-0/server/server/logs/current.log";
    assert_eq!(read(log), "serving, with <redacted>\n");
    let archive = directory.join("all.tar.gz");
    assert_eq!(fs::metadata(&archive).unwrap().permissions().mode() & 0o777, 0o600);
    let unpacked = Command::new("tar").arg("-xzOf").arg(&archive).arg(log).output().unwrap();
    assert_eq!(unpacked.stdout, read(log).as_bytes());
    let again = site.run("dump dumps/prod --directory new --archive all.tar.gz", 3);
    assert!(again.contains("cannot write the archive") && archive.exists());
    assert!(!directory.join("new").exists());

    // The published address answers, so the name of the Service is never looked up.
    let line = "dump dumps/prod --hosted --access direct --directory small --size-limit 20000";
    let small = crate::json(&mut site.command(line), 1);
    assert!(small["bytes"].as_u64().unwrap() <= 20_000 && small["next_actions"] == json!([]));
    assert!(small["gaps"].to_string().contains("its limit of 20000 bytes"));

    let rules =
        json!([{ "apiGroups": [""], "resources": ["pods", "secrets"], "verbs": ["get", "list"] }]);
    site.allow("support", CONTROL_PLANE, ("v1", "Pod"), rules).await;
    let limited = site.run(&format!("{inside} --as support --directory limited"), 0);
    assert!(limited.contains("by a port-forward: pods \"kube-apiserver-0\" is forbidden"));
    assert!(!directory.join("limited/hostedcluster-prod").exists());
    let line = "dump dumps/prod --as support --as-group system:masters --directory group";
    assert!(!site.run(line, 0).contains("forbidden"));
}
