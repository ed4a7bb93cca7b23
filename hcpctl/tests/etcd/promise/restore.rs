//! Restores a copy of the store: `hcpctl` exports its default, and etcd's own programs read that.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use etcd_client::Client;
use hcp_testkit::{EtcdAssets, Ports, eventually};

use super::ledger::State;
use super::store::Files;
use crate::etcd::hosts::{PATIENCE, Process};

/// Returns the restored state, or the message of the program that has failed.
///
/// A mass deletion needs a decision. If there was one, the user accepts it after a refusal.
pub(super) async fn restore(
    hcpctl: &Path,
    name: &str,
    copy: &Files,
    is_after_deletion: bool,
) -> Result<State, String> {
    let directory = tempfile::Builder::new().prefix("hcp-promise-").tempdir().unwrap();
    let store = directory.path().join("store");
    fs::create_dir(&store).unwrap();
    for (path, content) in copy {
        fs::create_dir_all(store.join(path).parent().unwrap()).unwrap();
        fs::write(store.join(path), content).unwrap();
    }
    let command = |program: &Path, line: &str| {
        let mut command = Command::new(program);
        command.args(line.split_whitespace()).current_dir(&directory).stdin(Stdio::null());
        command.env_clear().env("HCP_STORE", "store").env("TMPDIR", directory.path());
        command
    };
    let run = |program: &Path, line: &str| {
        let output = command(program, line).output().unwrap();
        let message = format!("`{line}`: {}", String::from_utf8_lossy(&output.stderr).trim());
        if output.status.success() { Ok(()) } else { Err(message) }
    };
    let export = || run(hcpctl, &format!("backup export {name} snapshot.db"));
    match export() {
        Err(refusal) if is_after_deletion => run(hcpctl, &format!("backup accept {name} --yes"))
            .and_then(|()| export())
            .map_err(|message| format!("{refusal}; then {message}"))?,
        exported => exported?,
    }

    let (assets, mut ports) = (EtcdAssets::find().unwrap(), Ports::default());
    let [client, peer] = [(); 2].map(|()| format!("http://127.0.0.1:{}", ports.claim().unwrap()));
    let member = format!(
        "--data-dir data --initial-cluster default={peer} --initial-advertise-peer-urls {peer}"
    );
    run(&assets.etcdutl, &format!("snapshot restore snapshot.db {member}"))?;
    let flags = format!(
        "{member} --listen-peer-urls {peer} --listen-client-urls {client} --advertise-client-urls \
         {client} --unsafe-no-fsync --heartbeat-interval 10 --election-timeout 100"
    );
    let _etcd = Process(command(&assets.etcd, &flags).stderr(Stdio::null()).spawn().unwrap());
    let read = eventually("the restored etcd", PATIENCE, async || {
        State::read(&mut Client::connect([&client], None).await.ok()?).await.ok()
    });
    read.await.map_err(|error| error.to_string())
}
