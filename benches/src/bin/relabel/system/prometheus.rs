//! A real Prometheus with default settings, which scrapes one target each second.
//!
//! The one of `hcp-testkit` changes the garbage collector, and its crate takes minutes to compile.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::{fs, io};

use serde_json::Value;
use tempfile::TempDir;

use crate::Failure;

/// The last part of the path that is scraped.
pub(super) const COMPONENT: &str = "kube-apiserver";

/// A running server. Dropping it ends the process.
pub(super) struct Prometheus {
    process: Child,
    address: SocketAddr,
    _folder: TempDir,
}

impl Prometheus {
    /// Starts the server. `rules` are its `metric_relabel_configs`, in YAML.
    pub(super) fn start(
        program: &Path,
        target: SocketAddr,
        rules: &str,
        gzip: bool,
    ) -> Result<Self, Failure> {
        let folder = TempDir::new()?;
        let config = [
            "scrape_configs:",
            "- job_name: apiserver",
            "  scrape_interval: 1s",
            &format!("  enable_compression: {gzip}"),
            &format!("  metrics_path: /metrics/{COMPONENT}"),
            &format!("  static_configs: [{{targets: ['{target}']}}]"),
            "  metric_relabel_configs:",
            &format!("    {}", rules.replace('\n', "\n    ")),
        ];
        fs::write(folder.path().join("prometheus.yml"), config.join("\n"))?;
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        let process = Command::new(program.canonicalize()?)
            .current_dir(&folder)
            .args([&format!("--web.listen-address={address}"), "--log.level=error"])
            .env_remove("GOGC")
            .spawn()?;
        Ok(Self { process, address, _folder: folder })
    }

    /// Returns the folders of its threads in `/proc`.
    pub(super) fn threads(&self) -> io::Result<Vec<PathBuf>> {
        let entries = fs::read_dir(format!("/proc/{}/task", self.process.id()))?;
        entries.map(|entry| Ok(entry?.path())).collect()
    }

    /// Returns the number of samples that each scrape has stored.
    pub(super) fn stored_samples(&self) -> Result<Vec<u64>, Failure> {
        let path = "/api/v1/query?query=scrape_samples_post_metric_relabeling%5B1h%5D";
        let mut stream = TcpStream::connect(self.address)?;
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes())?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        let unexpected = || format!("Prometheus answers {response:?}");
        let (_, body) = response.split_once("\r\n\r\n").ok_or_else(unexpected)?;
        let body: Value = serde_json::from_str(body)?;
        let points = body["data"]["result"][0]["values"].as_array().ok_or_else(unexpected)?;
        points.iter().map(|point| Ok(point[1].as_str().ok_or_else(unexpected)?.parse()?)).collect()
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        // These fail only if the process has ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
