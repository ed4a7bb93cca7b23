//! Clients of a cluster, and the answers of `etcdctl` to compare with.

use std::process::Command;
use std::time::Duration;

use hcp_etcd::health::{MemberObservation, ProbeErrorKind};
use hcp_etcd::{Client, ClientOptions, Tls, Topology, TopologyMember};
use hcp_testkit::EtcdCluster;
use serde_json::Value;

/// A timeout that a healthy member does not reach, even on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) fn tls(cluster: &EtcdCluster) -> Tls {
    let files = cluster.client_tls().unwrap();
    Tls::from_files(&files.ca, &files.cert, &files.key).unwrap()
}

pub(crate) fn options(cluster: &EtcdCluster) -> ClientOptions {
    cluster.client_options().unwrap().with_timeout(TIMEOUT)
}

pub(crate) fn client(cluster: &EtcdCluster) -> Client {
    Client::new(cluster.topology().clone(), options(cluster)).unwrap()
}

/// Creates a topology of one member at `url`.
pub(crate) fn alone(name: &str, url: &str) -> Topology {
    Topology::new([TopologyMember::parse(name, url, "https://127.0.0.1:1").unwrap()]).unwrap()
}

/// Returns the JSON that `etcdctl` prints when it asks these members.
pub(crate) fn etcdctl(cluster: &EtcdCluster, via: &[usize], args: &[&str]) -> Value {
    let urls: Vec<_> = via.iter().map(|i| cluster.declared(*i).client_url.to_string()).collect();
    let mut command = Command::new(&cluster.assets().etcdctl);
    command.arg("--endpoints").arg(urls.join(",")).args(["-w", "json"]);
    if let Some(tls) = cluster.client_tls() {
        command
            .arg("--cacert")
            .arg(&tls.ca)
            .arg("--cert")
            .arg(&tls.cert)
            .arg("--key")
            .arg(&tls.key);
    }
    let output = command.args(args).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Returns the kinds of a member's errors. If the member has not answered at all, there are four.
pub(crate) fn failures(member: &MemberObservation) -> Vec<ProbeErrorKind> {
    let errors = [
        member.read.as_ref().err(),
        member.status.as_ref().err(),
        member.member_list.as_ref().err(),
        member.alarms.as_ref().err(),
    ];
    errors.into_iter().flatten().map(|error| error.kind).collect()
}
