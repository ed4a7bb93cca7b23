//! The input of the benchmarks of `hcp-metrics`: rules and an exposition.

use std::error::Error;
use std::io::{self, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;
use hcp_metrics::relabel::{Rule, Rules};

/// The documentation's SRE example for kube-apiserver. The tests of `hcp-peers` use the same file.
pub const SEED_RULES: &str = include_str!("../peers/testdata/seed-kube-apiserver.yaml");

/// Rules, and an exposition that they filter.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct Workload {
    /// A short name.
    pub name: &'static str,
    /// The rules, in Prometheus' YAML.
    pub rules: String,
    /// The exposition, in text format 0.0.4.
    pub payload: Vec<u8>,
}

impl Workload {
    /// Creates a workload from its parts.
    #[must_use]
    pub const fn new(name: &'static str, rules: String, payload: Vec<u8>) -> Self {
        Self { name, rules, payload }
    }

    /// The metrics of a real kube-apiserver 1.34 (13 MB, 81,707 series), with the rules of the documentation.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn kube_apiserver() -> io::Result<Self> {
        Self::saved("kube-apiserver")
    }

    /// The metrics of a real etcd 3.5 (167 kB, 1,416 series), with the same rules.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn etcd() -> io::Result<Self> {
        Self::saved("etcd")
    }

    fn saved(name: &'static str) -> io::Result<Self> {
        let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("data");
        let payload = read_payload(&data.join(format!("{name}.prom.gz")))?;
        Ok(Self { name, rules: SEED_RULES.to_owned(), payload })
    }

    /// Compiles the rules.
    ///
    /// # Errors
    /// The rules are not valid.
    pub fn compile(&self) -> Result<Rules, Box<dyn Error + Send + Sync>> {
        compile(&self.rules)
    }
}

/// Reads an exposition, which can be compressed with gzip.
///
/// # Errors
/// The file cannot be read.
pub fn read_payload(file: &Path) -> io::Result<Vec<u8>> {
    let bytes = std::fs::read(file)?;
    if !bytes.starts_with(&[0x1f, 0x8b]) {
        return Ok(bytes);
    }
    let mut payload = Vec::new();
    MultiGzDecoder::new(bytes.as_slice()).read_to_end(&mut payload)?;
    Ok(payload)
}

/// Reads and compiles rules.
///
/// # Errors
/// The rules are not valid.
pub fn compile(yaml: &str) -> Result<Rules, Box<dyn Error + Send + Sync>> {
    Ok(Rules::compile(&Rule::list_from_yaml(yaml)?)?)
}
