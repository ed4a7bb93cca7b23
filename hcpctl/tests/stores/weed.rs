//! A server of `SeaweedFS` on loopback.

use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use hcp_testkit::{S3Server, eventually};
use tempfile::TempDir;

/// A server with the bucket `plain`. It ends when the value is dropped.
pub(super) struct Weed {
    server: Child,
    ports: [u16; 8],
    _directory: TempDir,
}

impl Weed {
    pub(super) async fn start() -> Self {
        Command::new("weed").arg("version").output().expect("SeaweedFS's `weed` on PATH");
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
        weed.args(
            flags.as_flattened().iter().zip(ports).map(|(flag, port)| format!("{flag}={port}")),
        );
        weed.env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET);
        weed.current_dir(&directory).stdout(Stdio::null()).stderr(Stdio::null());
        let weed = Self { server: weed.spawn().unwrap(), ports, _directory: directory };
        let created = async || weed.request("plain", &["-XPUT"]);
        eventually("a bucket", Duration::from_secs(120), created).await.unwrap();
        weed
    }

    pub(super) const fn port(&self) -> u16 {
        self.ports[0]
    }

    pub(super) fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.port())
    }

    pub(super) fn request(&self, path: &str, arguments: &[&str]) -> Option<String> {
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
        let output = curl.arg(format!("{}/{path}", self.endpoint())).output().unwrap();
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    }
}

impl Drop for Weed {
    fn drop(&mut self) {
        self.server.kill().unwrap();
        self.server.wait().unwrap();
        // No flag moves the sockets of its gRPC servers.
        for entry in std::fs::read_dir("/tmp").unwrap().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_ours = self.ports.iter().any(|port| name.ends_with(&format!("-{port}.sock")));
            if is_ours && name.starts_with("seaweedfs-") {
                std::fs::remove_file(entry.path()).unwrap();
            }
        }
    }
}
