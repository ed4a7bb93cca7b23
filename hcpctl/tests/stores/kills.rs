//! Neither the plain data nor the etcd of a drill outlive `hcpctl`.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::process::{Command, Stdio};
use std::time::Duration;

use hcp_testkit::{EtcdAssets, eventually};
use rustix::process::{Pid, Signal, kill_process};

use super::{IDENTITY, SNAPSHOT, Store};

const PATIENCE: Duration = Duration::from_secs(60);

fn runs(pid: &str) -> bool {
    fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

#[tokio::test]
async fn a_signal_during_a_drill_leaves_nothing_behind() {
    let store = Store::empty();
    store.import(&format!("{SNAPSHOT} {}", store.recipients()));
    for (signals, is_nohup, code) in [
        (&[Signal::HUP][..], false, Some(130)),
        (&[Signal::KILL], false, None),
        // If the first signal counted, the process would have an exit code.
        (&[Signal::HUP, Signal::KILL], true, None),
    ] {
        let (programs, scratch) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (etcd, pid) = (programs.path().join("etcd"), programs.path().join("pid"));
        symlink(EtcdAssets::find().unwrap().etcdutl, programs.path().join("etcdutl")).unwrap();
        // This etcd never answers, and does not end at SIGTERM.
        fs::write(
            &etcd,
            format!("#!/bin/sh\ntrap '' TERM\necho $$ > {}\nexec /bin/sleep 600\n", pid.display()),
        )
        .unwrap();
        fs::set_permissions(&etcd, Permissions::from_mode(0o700)).unwrap();
        let plain = store.backup(&format!("drill a/b {IDENTITY}"));
        let mut drill = Command::new("env");
        // The tests themselves may run under `nohup`.
        drill.arg("--default-signal=HUP");
        drill.args(is_nohup.then_some("nohup")).arg(plain.get_program()).args(plain.get_args());
        drill.current_dir("..").arg("--store").arg(store.directory.path());
        drill.arg("--programs").arg(programs.path()).arg("--scratch-directory").arg(scratch.path());
        let mut running = drill.stdin(Stdio::null()).stdout(Stdio::null()).spawn().unwrap();
        let started = async || fs::read_to_string(&pid).ok()?.strip_suffix('\n').map(str::to_owned);
        let etcd = eventually("etcd", PATIENCE, started).await.unwrap();
        assert!(runs(&etcd) && fs::read_dir(&scratch).unwrap().count() == 1);
        for signal in signals {
            kill_process(Pid::from_child(&running), *signal).unwrap();
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        assert_eq!(running.wait().unwrap().code(), code, "{signals:?}");
        let is_clean =
            async || (!runs(&etcd) && fs::read_dir(&scratch).unwrap().count() == 0).then_some(());
        eventually("the end of etcd and its files", PATIENCE, is_clean).await.unwrap();
    }
}
