//! `hcpctl etcd repair --member` for a static pod, as kubeadm has it.

use std::fs::{self, File};
use std::net::TcpStream;

use etcd_client::Client;
use hcp_etcd::MemberName;
use hcp_testkit::{RealNodes, Writer, eventually};

use crate::PATIENCE;
use crate::user::User;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_static_pod_is_replaced_while_the_api_is_in_use() {
    let bed = RealNodes::builder().with_control_plane().workers(0);
    let Some(nodes) = bed.enter().await.unwrap() else { return };
    let user = User::new();
    let urls = nodes.etcd_urls();
    let host = nodes.directory("node-3");
    let writer = Writer::through(vec![Client::connect([&urls[0]], None).await.unwrap()]).paced();
    writer.wait_acknowledged(20, PATIENCE).await.unwrap();

    let manifest = fs::read_to_string(host.join("manifests/etcd.yaml")).unwrap();
    fs::remove_file(host.join("manifests/etcd.yaml")).unwrap();
    let peer_url = urls[2].replace("2379", "2380");
    let has_stopped = async || TcpStream::connect(peer_url.trim_start_matches("http://")).err();
    eventually("the stop", PATIENCE, has_stopped).await.unwrap();
    fs::remove_dir_all(host.join("lib/etcd/member")).unwrap();

    // The test runs outside the node, so it must name the node's address.
    let line = format!(
        "etcd repair --endpoints {} --member node-3 --data-dir {} --peer-url {peer_url} --yes",
        urls[..2].join(","),
        host.join("lib/etcd").display()
    );
    let log = user.0.path().join("repair.log");
    let mut command = user.command(&line);
    command.current_dir(&user.0).stderr(File::create(&log).unwrap());
    let mut repair = command.spawn().unwrap();
    let mut created = 0;
    let use_api_until_the_end = async || {
        nodes.kubectl(&["create", "configmap", &format!("during-{created}")]).await.unwrap();
        created += 1;
        let log = fs::read_to_string(&log).unwrap();
        if log.contains("Keep this command running") && !host.join("manifests/etcd.yaml").exists() {
            let flags = log.lines().filter_map(|line| line.strip_prefix("  --"));
            let flags: Vec<_> = flags.map(|flag| format!("    - --{flag}\n")).collect();
            let edited = manifest.replace("    resources:", &(flags.concat() + "    resources:"));
            fs::write(host.join("etcd.yaml"), edited).unwrap();
            fs::rename(host.join("etcd.yaml"), host.join("manifests/etcd.yaml")).unwrap();
        }
        repair.try_wait().unwrap()
    };
    let status = eventually("the replacement", PATIENCE, use_api_until_the_end).await;
    println!("{}", fs::read_to_string(&log).unwrap());
    assert!(status.unwrap().success());

    let promised = writer.stop().await;
    let mut etcd = Client::connect([&urls[2]], None).await.unwrap();
    let prefix = etcd_client::GetOptions::new().with_prefix().with_count_only();
    let found = etcd.get("/registry/configmaps/default/during-", Some(prefix)).await.unwrap();
    assert_eq!(found.count(), created);
    let member = MemberName::new("node-3").unwrap();
    assert_eq!(Box::pin(promised.lost_by(&member, etcd)).await.unwrap(), []);
    assert!(user.run(&format!("etcd status --endpoints {}", urls[0]), 0).contains("3 of 3"));
}
