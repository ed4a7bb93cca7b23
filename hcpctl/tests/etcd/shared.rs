//! An etcd that tenants share: clients log in, and each API server has its own prefix.

use std::time::Duration;

use hcp_testkit::{EtcdCluster, eventually};
use serde_json::json;

use crate::{ends, hcpctl};

const PASSWORD: &str = "correct horse";

/// Returns the flags for the first member, with a client certificate of this common name.
fn flags(cluster: &EtcdCluster, name: &str) -> String {
    let pki = cluster.pki().unwrap();
    let client = pki.client_cert(name).unwrap();
    let [ca, cert, key] = [pki.ca(), &client.cert, &client.key].map(std::path::Path::display);
    format!(
        "--endpoints {} --cacert {ca} --cert {cert} --key {key}",
        cluster.declared(0).client_url
    )
}

fn run(cluster: &EtcdCluster, line: &str, code: i32) -> String {
    let (out, err) = ends(hcpctl(line).current_dir(cluster.dir()).env("HCP_STORE", "store"), code);
    println!("$ hcpctl {line}\n{err}{out}");
    assert!(!out.contains(PASSWORD) && !err.contains(PASSWORD));
    if code == 0 { out } else { out + &err }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_logs_in_and_is_told_what_cannot_be_checked() {
    let cluster = EtcdCluster::builder().arg("--bcrypt-cost=4").start().await.unwrap();
    let mut admin = cluster.client(0).await.unwrap();
    for user in ["root", "viewer"] {
        admin.user_add(user, PASSWORD, None).await.unwrap();
    }
    admin.user_grant_role("root", "root").await.unwrap();
    admin.auth_enable().await.unwrap();
    std::fs::write(cluster.dir().join("password"), format!("{PASSWORD}\n")).unwrap();
    let etcd = format!("{} --password-file password --user", flags(&cluster, "stranger"));
    let run = |line: String, code| run(&cluster, &line, code);

    for command in ["etcd status", "etcd maintain", "backup take main"] {
        run(format!("{command} {etcd} root"), 0);
    }
    assert!(run(format!("etcd status {etcd} typo"), 3).contains("password"));
    let status = run(format!("etcd status {etcd} viewer"), 3);
    assert_eq!(status.matches("its data were not compared").count(), 3);
    let root = flags(&cluster, "root");
    let mut etcdctl = std::process::Command::new(&cluster.assets().etcdctl);
    ends(etcdctl.args(root.split(' ')).args(["user", "grant-role", "viewer", "root"]), 0);
    run(format!("etcd status {etcd} viewer"), 0);

    for member in [1, 2] {
        cluster.kill(member).await.unwrap();
    }
    let is_explained = async || {
        let mut status = hcpctl(&format!("etcd status {etcd} root"));
        let output = status.current_dir(cluster.dir()).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        println!("{text}");
        text.contains("a login needs a quorum").then_some(())
    };
    eventually("the loss of the leader", Duration::from_secs(60), is_explained).await.unwrap();
    let status = run(format!("etcd status {root}"), 1);
    assert!(status.starts_with("cluster quorum-lost") && !status.contains("login"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_objects_of_one_tenant_are_read_by_its_prefix() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let mut writer = cluster.client(0).await.unwrap();
    let run = |line: &str, code| run(&cluster, &format!("backup {line}"), code);
    let mut ids = Vec::new();
    for name in ["old", "new"] {
        for tenant in ["tenant1", "tenant10"] {
            let object = json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": name }, "data": { "of": tenant } });
            let key = format!("/{tenant}/configmaps/shop/{name}");
            writer.put(key, object.to_string(), None).await.unwrap();
        }
        let taken = run(&format!("take main {}", flags(&cluster, "backup")), 0);
        ids.extend(taken.split(' ').next().map(str::to_owned));
    }
    assert!(run("get main", 3).contains("add --etcd-prefix"));
    assert!(run("get main --etcd-prefix /tenant", 3).contains("no object below \"/tenant\""));
    for prefix in ["tenant1", "/tenant1", "/tenant1/"] {
        let list = run(&format!("get main --etcd-prefix {prefix}"), 0);
        assert_eq!(list, "configmaps shop/new\nconfigmaps shop/old\n");
    }
    assert!(run("get main cm/old --etcd-prefix /tenant10", 0).contains("of: tenant10"));
    let diff = run(&format!("diff main --from {} --etcd-prefix /tenant1", ids[0]), 0);
    assert_eq!(diff, "+ configmaps shop/new\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_goes_on_without_a_member_that_cannot_be_compared_and_names_it() {
    let cluster = EtcdCluster::builder().with_peer_proxies().start().await.unwrap();
    let behind = cluster.follower().await.unwrap();
    let mut writer = cluster.client(cluster.leader().await.unwrap()).await.unwrap();
    cluster.proxies().unwrap().isolate(behind);
    for _ in 0..5 {
        writer.put("key", "", None).await.unwrap();
    }
    writer.compact(5, None).await.unwrap();
    let mut take = hcpctl(&format!("backup take main --store store {}", flags(&cluster, "backup")));
    let notes = ends(take.current_dir(cluster.dir()), 0).1;
    assert!(
        notes.contains("not compared") && notes.contains(cluster.name(behind).as_str()),
        "{notes}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn variables_stand_in_for_missing_flags_and_spoil_no_complete_call() {
    let cluster = EtcdCluster::builder().members(1).arg("--bcrypt-cost=4").start().await.unwrap();
    let mut admin = cluster.client(0).await.unwrap();
    admin.user_add("root", PASSWORD, None).await.unwrap();
    admin.user_grant_role("root", "root").await.unwrap();
    admin.auth_enable().await.unwrap();
    let tls = cluster.client_tls().unwrap();
    let url = &cluster.declared(0).client_url;
    let right = format!("root:{PASSWORD}");
    for (flags, user) in [
        (format!("--endpoints {url}"), &*right),
        (format!("--endpoints 127.0.0.1:{}", url.port()), &right),
        (format!("--endpoints {url} --cacert {}", tls.ca.display()), &right),
        (flags(&cluster, "stranger"), &right),
        (flags(&cluster, "root"), "of-another-etcd:secret"),
        (flags(&cluster, "root"), "without-password"),
    ] {
        let mut take = hcpctl(&format!("backup take main --store store {flags}"));
        take.envs([
            ("ETCDCTL_CACERT", &tls.ca),
            ("ETCDCTL_CERT", &tls.cert),
            ("ETCDCTL_KEY", &tls.key),
        ]);
        ends(take.env("ETCDCTL_USER", user).current_dir(cluster.dir()), 0);
    }
}
