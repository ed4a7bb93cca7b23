//! A shell runs printed commands. Its current context is a second cluster with the same names.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _, read_to_string};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

use hcp_testkit::manual::printed_commands;
use hcp_testkit::{KubeEnv, eventually, find_asset};
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use super::{CHANGE_TIMEOUT, HYPERSHIFT, Running, Site};
use crate::{ends, hcpctl};

const FOLDER: &str = "it's my files";

#[tokio::test(flavor = "multi_thread")]
async fn a_pasted_command_leaves_the_current_context_alone() {
    let (prod, staging) = tokio::join!(KubeEnv::builder().start(), KubeEnv::builder().start());
    let (prod, staging) = (prod.unwrap(), staging.unwrap());
    let sites = [Site::new(&prod).await, Site::new(&staging).await];
    for site in &sites {
        Box::pin(fill(site)).await;
    }
    let untouched = state(&sites[1]).await;
    let both = prod.dir().join(FOLDER).join("both");
    write_kubeconfig(&both, &prod, &staging);
    let with_flags = |line: &str| {
        let mut command = hcpctl(line);
        command.current_dir(prod.dir()).args(["--context", "prod", "--kubeconfig"]);
        command.arg(Path::new(FOLDER).join("both"));
        command
    };

    let scale = printed(&mut with_flags("etcd status --statefulset db/kv"), 3, "kubectl");
    ends(&mut paste(&scale.replace("<NUMBER>", "3"), &staging), 0);
    assert_eq!(state(&sites[0]).await[0]["spec"]["replicas"], 3);

    let mut serve = with_flags("serve --listen 127.0.0.1:0");
    let mut serve = Running(serve.stderr(Stdio::piped()).spawn().unwrap());
    let mut log = BufReader::new(serve.0.stderr.as_mut().unwrap()).lines().map(Result::unwrap);
    let page =
        log.find_map(|line| Some(line.strip_prefix("status page: http://")?.replace('/', "")));
    let shows_command = async || {
        Some(get(page.as_ref()?, "/clusters/clusters/prod"))
            .filter(|page| page.contains("hcpctl unpause"))
    };
    let shown = eventually("the page", CHANGE_TIMEOUT, shows_command).await.unwrap();
    for command in ["status clusters/prod", "unpause clusters/prod --owner sre"] {
        assert!(shown.contains(&format!("hcpctl {command} --context prod")), "{shown}");
    }
    let mut foreign = TcpStream::connect(page.as_ref().unwrap()).unwrap();
    write!(foreign, "GET /status.json HTTP/1.0\r\nHost: other.example\r\n\r\n").unwrap();
    let refusal = read_to_string(foreign).unwrap();
    assert!(refusal.contains(" 421 ") && !refusal.contains("clusters/prod"), "{refusal}");
    drop(log);
    drop(serve);

    // Without --context, a command names the context that was current when it was printed.
    let mut current = hcpctl("etcd status --statefulset db/kv");
    assert!(printed(current.env("KUBECONFIG", &both), 3, "kubectl").contains("--context staging"));
    let mut current = hcpctl("status clusters/prod --no-etcd --kubeconfig");
    assert!(printed(current.arg(&both), 1, "hcpctl unpause").contains("--context staging"));

    // The second terminal has another `KUBECONFIG`.
    let mut status = hcpctl("status clusters/prod --no-etcd");
    let unpause = printed(status.env("KUBECONFIG", prod.kubeconfig()), 1, "hcpctl unpause");
    // The command then waits for an operator, which does not run here.
    let _waiting = Running(paste(&format!("{unpause} --yes"), &staging).spawn().unwrap());
    let has_ended =
        async || state(&sites[0]).await[1]["spec"]["pausedUntil"].is_null().then_some(());
    eventually("the end of the pause", CHANGE_TIMEOUT, has_ended).await.unwrap();

    assert_eq!(state(&sites[1]).await, untouched);
}

#[test]
fn a_pasted_command_finds_a_store_with_a_space_in_its_path() {
    let directory = tempfile::tempdir().unwrap();
    let store = directory.path().join(FOLDER);
    ends(
        Command::new("cp").args(["-r", "../hcp-etcd/tests/data/released/store-0.1.4"]).arg(&store),
        0,
    );
    let export = |code, words| {
        let mut command = hcpctl("backup export main --at latest");
        printed(
            command.arg(directory.path().join("out.db")).arg("--store").arg(&store),
            code,
            words,
        )
    };
    let last_good = export(1, "--at last-good");
    assert!(ends(&mut shell(&last_good), 0).0.contains("20 keys"), "{last_good}");

    fs::remove_file(directory.path().join("out.db")).unwrap();
    ends(&mut shell(&format!("{} --yes", export(1, "hcpctl backup accept"))), 0);
    assert!(store.join("main/last.acceptance").exists());
}

/// Returns the first printed command with these words.
fn printed(caller: &mut Command, code: i32, words: &str) -> String {
    let (out, err) = ends(caller, code);
    let output = err + &out;
    printed_commands(&output).into_iter().find(|command| command.contains(words)).expect(&output)
}

fn get(address: &str, path: &str) -> String {
    let mut server = TcpStream::connect(address).unwrap();
    write!(server, "GET {path} HTTP/1.0\r\n\r\n").unwrap();
    read_to_string(server).unwrap()
}

fn shell(command: &str) -> Command {
    let own = Path::new(env!("CARGO_BIN_EXE_hcpctl")).with_file_name("");
    let kubectl = find_asset("kube-apiserver", |_| Ok(())).unwrap().with_file_name("");
    let mut shell = Command::new("/bin/sh");
    shell.env_clear().env("PATH", std::env::join_paths([own, kubectl]).unwrap());
    shell.arg("-c").arg(format!("exec {command}"));
    shell
}

fn paste(command: &str, current: &KubeEnv) -> Command {
    let mut shell = shell(command);
    shell
        .current_dir(current.dir())
        .env("HOME", current.dir())
        .env("KUBECONFIG", current.kubeconfig());
    shell
}

/// Creates a `StatefulSet` without replicas, and a paused cluster.
async fn fill(site: &Site<'_>) {
    let labels = json!({ "app": "kv" });
    let containers = json!([{ "name": "etcd", "image": "etcd", "command": ["etcd"] }]);
    let template =
        json!({ "metadata": { "labels": labels }, "spec": { "containers": containers } });
    let spec = json!({ "replicas": 0, "serviceName": "kv", "selector": { "matchLabels": labels }, "template": template });
    site.create(
        "db",
        "apps/v1",
        "StatefulSet",
        json!({ "metadata": { "name": "kv" }, "spec": spec }),
    )
    .await;
    site.create_cluster("clusters").await;
    let marker =
        json!({ "owner": "sre", "since": "2026-03-01T11:00:00Z", "set": "true" }).to_string();
    let pause = json!({ "metadata": { "annotations": { "hcp-core/pause": marker } }, "spec": { "pausedUntil": "true" } });
    let clusters = site.objects("clusters", HYPERSHIFT, "HostedCluster");
    clusters.patch("prod", &PatchParams::default(), &Patch::Merge(pause)).await.unwrap();
}

async fn state(site: &Site<'_>) -> [Value; 2] {
    let set = site.objects("db", "apps/v1", "StatefulSet").get("kv").await.unwrap();
    let cluster = site.objects("clusters", HYPERSHIFT, "HostedCluster").get("prod").await.unwrap();
    [json!(set), json!(cluster)]
}

fn write_kubeconfig(file: &Path, prod: &KubeEnv, staging: &KubeEnv) {
    let mut both =
        json!({ "current-context": "staging", "clusters": [], "users": [], "contexts": [] });
    for (name, env) in [("prod", prod), ("staging", staging)] {
        let mut own: Value = fs::read_to_string(env.kubeconfig()).unwrap().parse().unwrap();
        own["contexts"][0]["context"] = json!({ "cluster": name, "user": name });
        for list in ["clusters", "users", "contexts"] {
            own[list][0]["name"] = name.into();
            both[list].as_array_mut().unwrap().push(own[list][0].take());
        }
    }
    fs::create_dir(file.with_file_name("")).unwrap();
    fs::write(file, both.to_string()).unwrap();
}
