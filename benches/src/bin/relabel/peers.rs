//! The Go program `hcp-peers`, which contains the code of Prometheus and `VictoriaMetrics`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use hcp_benches::Workload;
use serde::Deserialize;
use tempfile::TempDir;

use crate::Failure;
use crate::dialogue::Dialogue;
use crate::ours::Tally;

/// A runner of `hcp-peers`.
#[derive(Debug)]
pub(crate) struct Peers {
    program: PathBuf,
    /// The core on which the benchmarks of the peers run.
    pub(crate) core: Option<usize>,
    folder: TempDir,
}

/// The input files of the peers.
#[derive(Debug, Clone)]
pub(crate) struct Files {
    rules: PathBuf,
    /// The option that names the kind of input, and the input file.
    input: (&'static str, PathBuf),
}

/// A benchmark of a peer, as in `hcp-peers bench --case`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Case {
    /// The name.
    pub(crate) name: &'static str,
    /// The spelling of `le` that Prometheus' rules see.
    pub(crate) le: &'static str,
}

/// The result of one round of a peer.
#[derive(Debug, Deserialize)]
pub(crate) struct Round {
    #[serde(flatten)]
    pub(crate) tally: Tally,
    ns_per_series: f64,
    pub(crate) allocs_per_series: f64,
}

impl Round {
    /// Returns the duration of one pass over all series.
    pub(crate) fn pass(&self) -> Duration {
        #[expect(clippy::cast_precision_loss, reason = "far below 2⁵²")]
        let series = self.tally.series() as f64;
        Duration::from_secs_f64(self.ns_per_series * series / 1e9)
    }
}

impl Peers {
    pub(crate) fn new(program: &Path) -> Result<Self, Failure> {
        let program = program.canonicalize().map_err(|e| format!("{}: {e}", program.display()))?;
        Ok(Self { program, core: None, folder: TempDir::new()? })
    }

    /// Writes an exposition and its rules to files.
    pub(crate) fn payload(&self, workload: &Workload) -> Result<Files, Failure> {
        let payload = self.put("payload", &workload.payload)?;
        Ok(Files { rules: self.put("rules", &workload.rules)?, input: ("--payload", payload) })
    }

    /// Writes label sets and rules to files.
    pub(crate) fn labels<S: serde::Serialize>(
        &self,
        rules: &str,
        sets: &[S],
    ) -> Result<Files, Failure> {
        let lines: Vec<_> = sets.iter().map(serde_json::to_string).collect::<Result<_, _>>()?;
        let labels = self.put("labels", lines.join("\n"))?;
        Ok(Files { rules: self.put("rules", rules)?, input: ("--labels", labels) })
    }

    fn put(&self, name: &str, text: impl AsRef<[u8]>) -> Result<PathBuf, Failure> {
        let file = self.folder.path().join(name);
        fs::write(&file, text)?;
        Ok(file)
    }

    /// Converts the exposition to protobuf.
    pub(crate) fn protobuf(&self, workload: &Workload) -> Result<Vec<u8>, Failure> {
        let text = fs::File::open(self.put("payload", &workload.payload)?)?;
        let output = Command::new(&self.program).arg("protobuf").stdin(text).output()?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into());
        }
        Ok(output.stdout)
    }

    /// Returns a command that serves the exposition: `site` or `exporter`.
    pub(crate) fn serving(&self, server: &str, workload: &Workload) -> Result<Command, Failure> {
        let mut command = Command::new(&self.program);
        command.arg(server).arg(self.put("payload", &workload.payload)?);
        Ok(command)
    }

    /// Starts a peer that answers each duration in nanoseconds with a [`Round`]. Fails unless the peer keeps and drops the
    /// `expected` numbers of series.
    pub(crate) fn start(
        &self,
        case: Case,
        files: &Files,
        expected: Tally,
    ) -> Result<Dialogue, Failure> {
        let mut command = Command::new(&self.program);
        command.args(["bench", "--turns", "--case", case.name, "--le", case.le]);
        command.arg("--rules").arg(&files.rules).arg(files.input.0).arg(&files.input.1);
        if let Some(core) = self.core {
            command.args(["--cpu", &core.to_string()]);
        }
        let (peer, tally): (_, Tally) = Dialogue::start(&mut command)?;
        if tally != expected {
            return Err(format!("{tally:?}, but we have {expected:?}").into());
        }
        Ok(peer)
    }
}
