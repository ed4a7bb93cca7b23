//! Folders in the buckets of real S3 servers.

use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use hcp_testkit::{S3Server, eventually, leave_out};

use super::{IDENTITY, SIGNING, SNAPSHOT, Store, TRUSTED, snapshot};
use crate::{ends, hcpctl, json};

/// A server of `SeaweedFS` and its ports. It ends when the value is dropped.
struct Weed(Child, [u16; 8]);

impl Drop for Weed {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
        // No flag moves the sockets of its gRPC servers.
        for entry in std::fs::read_dir("/tmp").unwrap().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_ours = self.1.iter().any(|port| name.ends_with(&format!("-{port}.sock")));
            if is_ours && name.starts_with("seaweedfs-") {
                std::fs::remove_file(entry.path()).unwrap();
            }
        }
    }
}

/// Runs each command on a folder. Returns the id of the backup that stays.
fn journey(store: &str, endpoint: &str, ca: &std::path::Path) -> String {
    let command = |line: &str| {
        let mut command =
            hcpctl(&format!("{line} --store {store} --endpoint {endpoint} {TRUSTED}"));
        command
            .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET);
        command.env("AWS_CA_BUNDLE", ca);
        command
    };
    let keys = Store::empty();
    let import =
        format!("backup import a/b {SNAPSHOT} --compression {SIGNING} {}", keys.recipients());
    let [older, newer] = [(); 2].map(|()| {
        json(&mut command(&import), 0)["file"].as_str().unwrap().replace(".db.zst.age", "")
    });
    ends(&mut command(&format!("backup verify a/b {IDENTITY}")), 0);
    ends(&mut command(&format!("backup delete a/b --backup {older} --yes")), 0);
    let list = ends(&mut command("backup list a/b"), 0).0;
    assert!(list.contains(&newer) && !list.contains(&older), "{list}");
    let exported = command(&format!("backup export a/b - {IDENTITY}")).output().unwrap().stdout;
    assert!(exported == snapshot(SNAPSHOT));

    // The store is tried although no API server answers.
    let kubeconfig = keys.directory.path().join("kubeconfig");
    crate::logins::write_kubeconfig(&kubeconfig, "http://127.0.0.1:1", "a");
    let out = ends(command("doctor --try-store").env("KUBECONFIG", kubeconfig), 3).0;
    assert!(out.ends_with("can be written, read and deleted\n"), "{out}");
    newer
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_in_a_bucket_is_a_store() {
    let server = S3Server::start().await.unwrap();
    let id =
        journey("s3://backups/team/etcd/", server.config().endpoint.as_ref().unwrap(), server.ca());
    assert!(server.bucket().join(format!("team/etcd/a/b/{id}.minisig")).exists());
    assert_eq!(std::fs::read_dir(server.bucket()).unwrap().count(), 1);
    for folder in ["a/../b", "a//b", "."] {
        let list = format!("backup list a/b --region r --store s3://backups/{folder}");
        assert!(ends(&mut hcpctl(&list), 3).1.contains("its URL must be"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn seaweedfs_keeps_backups_with_and_without_object_lock() {
    if Command::new("weed").arg("version").output().is_err() {
        return leave_out("it needs SeaweedFS's `weed` on PATH");
    }
    let directory = tempfile::tempdir().unwrap();
    let free = [(); 8].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let ports = free.map(|listener| listener.local_addr().unwrap().port());
    let flags = ["s3", "master", "volume", "filer"]
        .map(|part| [format!("-{part}.port"), format!("-{part}.port.grpc")]);
    let mut weed = Command::new("weed");
    weed.args([
        "server",
        "-s3",
        "-ip=127.0.0.1",
        "-dir=.",
        "-s3.port.iceberg=0",
        "-volume.max=100",
    ]);
    weed.args(["-master.telemetry=false", "-master.volumeSizeLimitMB=64"]);
    weed.args(flags.as_flattened().iter().zip(ports).map(|(flag, port)| format!("{flag}={port}")));
    weed.env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID).env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET);
    let _weed = Weed(
        weed.current_dir(&directory).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap(),
        ports,
    );
    let endpoint = format!("http://127.0.0.1:{}", ports[0]);
    let request = |path: &str, arguments: &[&str]| {
        let mut curl = Command::new("curl");
        curl.args([
            "--fail",
            "--silent",
            "--noproxy",
            "*",
            "--aws-sigv4",
            "aws:amz:us-east-1:s3",
            "--user",
        ]);
        curl.arg(format!("{}:{}", S3Server::KEY_ID, S3Server::SECRET)).args(arguments);
        curl.args(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        let output = curl.arg(format!("{endpoint}/{path}")).output().unwrap();
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    };
    eventually("a bucket", Duration::from_secs(120), async || request("plain", &["-XPUT"]))
        .await
        .unwrap();
    request("locked", &["-XPUT", "-H", "x-amz-bucket-object-lock-enabled: true"]).unwrap();
    let lock = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>\
        <Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>";
    request("locked?object-lock=", &["-XPUT", "-H", "content-type: text/xml", "--data", lock])
        .unwrap();

    let authority = hcp_testkit::Pki::new(&directory.path().join("pki"), "unused").unwrap();
    journey("s3://plain", &endpoint, authority.ca());
    let id = journey("s3://locked/etcd", &endpoint, authority.ca());
    let head = request(&format!("locked/etcd/a/b/{id}.db.zst.age"), &["--head"]).unwrap();
    assert!(head.contains("COMPLIANCE"), "{head}");
    // The deleted backup is hidden, and its locked versions stay.
    let versions = request("locked?prefix=etcd%2Fa%2F&versions=", &[]).unwrap();
    assert_eq!(versions.matches("<Version>").count(), 6, "{versions}");
}
