//! Frozen stores. That of 0.1.5 is compressed, encrypted and signed.

use std::process::Command;

use tempfile::TempDir;

use crate::{ends, hcpctl, json};

const FROZEN: &str = "hcp-etcd/tests/data/released";

/// A copy of the store, so that no command can change the fixture.
struct Store(TempDir);

impl Store {
    fn new(name: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let frozen = format!("../{FROZEN}/{name}");
        ends(Command::new("cp").args(["-r", &frozen]).arg(folder.path().join("store")), 0);
        Self(folder)
    }

    fn command(&self, line: &str) -> Command {
        let mut command = hcpctl(&format!(
            "{line} --identity-file {FROZEN}/store-2/test-key.txt \
             --trusted-keys-file {FROZEN}/store-signed/test.pub"
        ));
        command.arg("--store").arg(self.0.path().join("store"));
        command
    }

    fn value(&self, arguments: &str) -> String {
        ends(&mut self.command(&format!("backup get {arguments}")), 0).0.trim_end().to_owned()
    }
}

#[test]
fn the_recordings_before_and_after_a_restore_have_their_values() {
    let store = Store::new("store-0.1.5");
    ends(&mut store.command("backup verify main"), 0);
    for (key, value) in
        [("a", "backed-up"), ("b", "recorded"), ("c", "backed-up"), ("d", "recorded")]
    {
        assert_eq!(store.value(&format!("main --etcd-key {key} --at latest")), value);
    }
    assert_eq!(store.value("main --etcd-key b --at 3"), "recorded");

    let mut restore = store.command("etcd restore main --member m1 --owner 0:0 --anew --dry-run");
    let plan = json(restore.arg("--data-dir").arg(store.0.path().join("m1")), 0);
    assert_eq!(plan["recipe"]["revision"], 3_598_828_344_802_u64);
}

#[test]
fn the_accepted_copy_wins_over_a_newer_backup_of_the_original() {
    let store = Store::new("store-0.1.5");
    ends(&mut store.command("backup verify copied"), 0);
    assert_eq!(store.value("copied --etcd-key b"), "copy");
    let newest = "--backup 20270108T131622.541Z-75d0fc2b74984689";
    assert_eq!(store.value(&format!("copied --etcd-key c {newest}")), "original");
}

#[test]
fn the_decisions_about_an_old_host_and_a_recorded_deletion_hold() {
    let store = Store::new("store-decided");
    let path = store.0.path().join("store");
    for (cluster, decision, owner, doubt) in [
        ("moved", "last.branch", "new", "two etcd clusters"),
        ("cleaned", "last.acceptance", "cleaned", "mass deletion"),
    ] {
        let mut get = hcpctl(&format!("backup get {cluster} --etcd-key owner"));
        get.arg("--store").arg(&path);
        assert_eq!(ends(&mut get, 0).0, owner);
        std::fs::remove_file(path.join(cluster).join(decision)).unwrap();
        assert!(ends(&mut get, 1).1.contains(doubt), "{cluster}");
    }
}
