//! [`Service`]: the process under test, and the answers of its probes.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use hcp_testkit::Ports;
use rustix::process::{Pid, Signal, kill_process};
use tokio::task::spawn_blocking;

use super::now;
use crate::etcd::hosts::Process;

/// A probe of a running service gets its answer within this time, also on a busy machine.
const PROMPT: Duration = Duration::from_secs(5);
const RECOVERY_POINT: &str = "hcp_etcd_backup_recovery_point_timestamp_seconds{";

pub(super) struct Service {
    command: Command,
    process: Process,
    pub(super) port: u16,
    log: PathBuf,
    _ports: Ports,
}

/// The answer to one request.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) path: &'static str,
    /// The request was sent after this time.
    pub(super) asked: Duration,
    /// The status and the body.
    pub(super) result: io::Result<(u16, String)>,
}

impl Service {
    pub(super) fn start(mut command: Command, arguments: &str, directory: &Path) -> Self {
        let (mut ports, log) = (Ports::default(), directory.join("service.log"));
        let port = ports.claim().unwrap();
        command.args(arguments.split(' ')).arg(format!("--listen=127.0.0.1:{port}"));
        command.current_dir(directory).env("TMPDIR", directory);
        command.env("XDG_STATE_HOME", directory.join("state"));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(File::create(&log).unwrap());
        Self { process: Process(command.spawn().unwrap()), command, port, log, _ports: ports }
    }

    pub(super) fn start_again(&mut self) {
        self.process = Process(self.command.spawn().unwrap());
    }

    pub(super) fn ended(&mut self) -> Option<ExitStatus> {
        self.process.0.try_wait().unwrap()
    }

    pub(super) fn signal(&mut self, signal: Signal) {
        // The id of a process that has ended may belong to another one.
        if self.ended().is_none() {
            kill_process(Pid::from_child(&self.process.0), signal).unwrap();
        }
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }
}

impl Answer {
    /// Asks on another thread, so that the judge's own work delays no answer.
    pub(super) async fn get(port: u16, path: &'static str) -> Self {
        let ask = move || {
            let (mut stream, mut text) = (TcpStream::connect(("127.0.0.1", port))?, String::new());
            stream.set_read_timeout(Some(PROMPT))?;
            stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes())?;
            stream.read_to_string(&mut text)?;
            let (head, body) = text.split_once("\r\n\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
            Ok((head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned()))
        };
        spawn_blocking(move || Self { path, asked: now(), result: ask() }).await.unwrap()
    }

    pub(super) const fn is_ok(&self) -> bool {
        matches!(self.result, Ok((200, _)))
    }

    pub(super) fn is_refused(&self) -> bool {
        self.result.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
    }

    /// Reads the recovery point from `/metrics`, as a Unix time.
    pub(super) fn recovery_point(&self) -> Option<Duration> {
        let (_, body) = self.result.as_ref().ok()?;
        let line = body.lines().find(|line| line.starts_with(RECOVERY_POINT))?;
        Some(Duration::from_secs_f64(line.rsplit(' ').next()?.parse().unwrap()))
    }

    /// Says what is wrong with this answer of a running service.
    pub(super) fn flaw(&self) -> Option<String> {
        let is_reason = |line: &str| !["", "not ready", "not recording"].contains(&line.trim());
        match &self.result {
            Ok((200, _)) => None,
            Ok((503, body)) if self.path == "/readyz" => {
                (!body.lines().any(is_reason)).then(|| "a 503 of /readyz has no reason".to_owned())
            }
            Ok((status, _)) => Some(format!("{} answers {status}", self.path)),
            Err(error) => Some(format!("{} does not answer: {error}", self.path)),
        }
    }
}
