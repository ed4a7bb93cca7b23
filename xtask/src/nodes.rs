//! The programs of the test bed with real nodes. They are unpacked below `target/`, not installed.

use std::{fs, io, process};

use crate::run::{Run, on_path, root, shown};
use crate::suite::{KUBERNETES, own_folder};
use crate::{conda, debian};

/// The container runtime and its network, with the libraries that a small system lacks.
const DEBIAN: [&str; 10] = [
    "busybox-static",
    "catatonit",
    "containerd",
    "containernetworking-plugins",
    "iptables",
    "libmnl0",
    "libnftnl11",
    "libseccomp2",
    "libxtables12",
    "runc",
];
const COREDNS: &str = "coredns=1.8.4";
const OF_KUBERNETES: [&str; 6] = [
    "kube-apiserver",
    "kube-controller-manager",
    "kube-proxy",
    "kube-scheduler",
    "kubectl",
    "kubelet",
];
/// The file that lists the packages from which the programs came.
const STAMP: &str = "packages";

/// Returns the reason why this machine cannot run nodes, or cannot get their programs.
pub(crate) fn obstacle() -> Option<String> {
    let check =
        Run::new("bash").dir(&root()).args(["testing/hcp-testkit/src/real_nodes/bed.sh", "check"]);
    let said = check.capture().unwrap_or_else(|why| why);
    if !said.trim().is_empty() {
        return Some(said.trim().to_owned());
    }
    let missing = ["micromamba", "apt-get"].into_iter().find(|name| on_path(name).is_none())?;
    (!is_current()).then(|| format!("the programs of real nodes need {missing} on PATH"))
}

/// Fills `target/assets/nodes`, unless it is up to date.
pub(crate) fn provide() -> Result<(), String> {
    let folder = own_folder().join("nodes");
    let cannot = |error: io::Error| format!("{}: {error}", shown(&folder));
    if !is_current() {
        let kubernetes = conda::install("kubelet", KUBERNETES.conda)?;
        let coredns = conda::install("coredns", &[COREDNS])?.join("coredns");
        debian::candidate("containerd")?;
        let unfinished = own_folder().join(format!(".nodes.{}", process::id()));
        let programs = debian::unpack(&DEBIAN, &unfinished)?;
        let links = OF_KUBERNETES.map(|name| kubernetes.join(name));
        Run::new("ln").args(["-sfr"]).args(links).args([coredns, programs]).capture()?;
        fs::write(unfinished.join(STAMP), packages()).map_err(cannot)?;
        if folder.exists() {
            fs::remove_dir_all(&folder).map_err(cannot)?;
        }
        fs::rename(unfinished, &folder).map_err(cannot)?;
    }
    println!("{:<10} {:<8} {}", "nodes", "", shown(&folder));
    Ok(())
}

fn is_current() -> bool {
    let folder = own_folder().join("nodes");
    fs::read_to_string(folder.join(STAMP)).is_ok_and(|stamp| stamp == packages())
        && ["kubelet", "coredns"].iter().all(|link| folder.join("usr/bin").join(link).is_file())
}

fn packages() -> String {
    [&DEBIAN, KUBERNETES.conda, &[COREDNS]].concat().join("\n")
}
