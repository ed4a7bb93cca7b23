//! A hosted control plane on real nodes, and a person who types only the printed commands.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Command;
use std::{env, io};

use hcp_testkit::{RealControlPlane, RealNodes};
use kube::api::PostParams;
use serde_json::{from_value, json};
use tokio::task::spawn_blocking;

use crate::ctl::{self, Ctl};

pub(crate) const RESTORE: &str = "restore clusters/prod --yes";

pub(crate) struct Bed {
    pub(crate) nodes: RealNodes,
    pub(crate) plane: RealControlPlane,
    pub(crate) ctl: Ctl,
}

impl Bed {
    /// Starts a cluster whose backup has the ConfigMap `before`, but not `after`. The members run
    /// on the first three nodes. The volume on `node-2` has a size, if one is given.
    pub(crate) async fn start(count: u8, megabytes: Option<u32>) -> Option<Self> {
        let nodes = RealNodes::builder().workers(count).enter().await.unwrap()?;
        for node in ["node-1", "node-2", "node-3"] {
            nodes.add_volume(node, node).await.unwrap();
        }
        if let Some(size) = megabytes {
            nodes.limit_volume("node-2", "node-2", size).await.unwrap();
        }
        let plane = Box::pin(RealControlPlane::start(&nodes)).await.unwrap();
        let ctl = Ctl::new(Path::new(&env::var_os("KUBECONFIG").unwrap()));
        if megabytes.is_none() {
            add_large_objects(&plane).await;
        }
        plane.write("before").await.unwrap();
        ctl.ends("backup take clusters/prod", 0).await;
        plane.write("after").await.unwrap();
        Some(Self { nodes, plane, ctl })
    }

    /// Runs `kubectl` in the namespace of the control plane.
    pub(crate) async fn kubectl(&self, line: &str) -> String {
        let words = ["-n", RealControlPlane::NAMESPACE].into_iter().chain(line.split(' '));
        self.nodes.kubectl(&words.collect::<Vec<_>>()).await.unwrap()
    }

    pub(crate) async fn member_on(&self, node: &str) -> String {
        let claim =
            self.kubectl(&format!("get pv {node} -o jsonpath={{.spec.claimRef.name}}")).await;
        claim.replace("data-", "")
    }

    pub(crate) async fn has_members(&self, ready: u8) {
        RealControlPlane::wait_ready(&self.nodes, "statefulset/etcd", ready).await.unwrap();
    }

    /// Checks that the API accepts a write, and returns `true` if it has this ConfigMap.
    pub(crate) async fn serves(&self, name: &str) -> bool {
        self.plane.write(&format!("probe-{}", fastrand::u32(..))).await.unwrap();
        self.plane.config_maps().unwrap().get_opt(name).await.unwrap().is_some()
    }

    /// Checks that a restore refuses with these words, and has not touched the API servers.
    pub(crate) async fn refuses(&self, words: &str) {
        let generation = "get deployment kube-apiserver -o jsonpath={.metadata.generation}";
        let before = self.kubectl(generation).await;
        let refusal = self.ctl.ends(RESTORE, 1).await.err;
        assert!(refusal.contains(words), "{refusal}");
        assert_eq!(self.kubectl(generation).await, before);
    }

    /// Runs `hcpctl` and each command that it prints, until it succeeds. Returns all its output.
    pub(crate) async fn follow(&self, line: &str) -> String {
        let mut printed = String::new();
        for _ in 0..4 {
            eprintln!("$ hcpctl {line}");
            let mut command = self.ctl.command(ctl::program());
            command.args(line.split(' '));
            let (has_succeeded, text) = spawn_blocking(|| obey(command)).await.unwrap();
            printed += &text;
            if has_succeeded {
                return printed;
            }
            assert!(
                text.contains("    kubectl ") || text.contains("    hcpctl "),
                "no command is printed"
            );
        }
        unreachable!("the remedies do not help")
    }
}

/// Adds 16 MB. A small backup fits into the buffers of `pods/exec`, which hides faults of its transfer.
async fn add_large_objects(plane: &RealControlPlane) {
    plane.write("first").await.unwrap();
    let text: String = std::iter::repeat_with(fastrand::alphanumeric).take(400_000).collect();
    let maps = plane.config_maps().unwrap();
    for number in 0..40 {
        let map =
            json!({ "metadata": { "name": format!("large-{number}") }, "data": { "text": text } });
        maps.create(&PostParams::default(), &from_value(map).unwrap()).await.unwrap();
    }
}

fn obey(mut command: Command) -> (bool, String) {
    let (reader, writer) = io::pipe().unwrap();
    let mut child = command.stdout(writer.try_clone().unwrap()).stderr(writer).spawn().unwrap();
    drop(command);
    let mut lines = Vec::new();
    for line in BufReader::new(reader).lines().map(Result::unwrap) {
        eprintln!("{line}");
        if line.trim_start().starts_with("kubectl ") && !lines.contains(&line) {
            assert!(Command::new("sh").args(["-c", &line]).status().unwrap().success());
        }
        if let Some(remedy) =
            line.trim_start().strip_prefix("hcpctl ").filter(|_| !lines.contains(&line))
        {
            assert!(
                Command::new(ctl::program())
                    .args(remedy.split(' '))
                    .arg("--yes")
                    .status()
                    .unwrap()
                    .success()
            );
        }
        lines.push(line);
    }
    (child.wait().unwrap().success(), lines.join("\n"))
}
