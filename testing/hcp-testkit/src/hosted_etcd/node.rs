//! The state that the kubelet shares with its pods and containers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client};

use super::Network;
use super::images::Images;
use crate::EtcdAssets;
use crate::attach::ClientTls;

/// The machine on which the pods of one namespace run.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) namespace: String,
    pub(super) assets: EtcdAssets,
    pub(super) images: Arc<dyn Images>,
    pub(super) network: Network,
    pub(super) tls: ClientTls,
    pub(super) dir: PathBuf,
}

/// The faults that stay until a test ends them, by the names of pods.
#[derive(Debug, Default)]
pub(super) struct Faults {
    pub(super) held_volumes: BTreeSet<String>,
    pub(super) failing_starts: BTreeSet<String>,
    /// `true` if all pods report an address at which nothing listens.
    pub(super) hides_addresses: bool,
}

/// The state of the namespace in one round.
pub(super) struct Round<'a> {
    pub(super) client: &'a Client,
    pub(super) api: &'a Api<Pod>,
    pub(super) node: &'a Node,
    pub(super) faults: &'a Faults,
    pub(super) claims: &'a BTreeMap<String, PathBuf>,
    /// The addresses of the pods that are ready.
    pub(super) ready: &'a [Ipv4Addr],
}

impl Node {
    /// The search path of containers: the programs of etcd, and a shell with its tools.
    pub(super) fn path(&self) -> String {
        let dir = |program: &Path| program.parent().unwrap_or(program).display().to_string();
        let dirs = [dir(&self.assets.etcd), dir(&self.assets.etcdctl)];
        format!("{}:/usr/sbin:/usr/bin:/sbin:/bin", dirs.join(":"))
    }
}

/// Returns the time that a status shows.
#[expect(clippy::disallowed_methods, reason = "a kubelet writes the time of its machine")]
pub(crate) fn now() -> Timestamp {
    Timestamp::now()
}
