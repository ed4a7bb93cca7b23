//! [`Protector`]: `hcpctl etcd protect` under a supervisor.

use std::io::{self, Read as _, Write as _};
use std::mem::take;
use std::net::{Ipv4Addr, TcpStream};
use std::time::Duration;

use super::members::Members;
use super::program::Program;
use crate::Ports;
use crate::days::{Readiness, WorldResult};
use crate::server_process::ServerProcess;

const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of periods that the protector gets to stop.
const STOP_POLLS: usize = 240;
/// The problem that a busy machine causes. The protector is right to report it.
const SLOW: &str = "etcd-slow";

#[derive(Debug)]
pub(super) struct Protector {
    process: Option<ServerProcess>,
    port: u16,
    /// The number of bytes that were read from the log of the present process.
    log_offset: usize,
    /// The lines that the judge has not seen.
    new_lines: String,
    _claim: Ports,
}

impl Protector {
    pub(super) fn new() -> WorldResult<Self> {
        let mut claim = Ports::default();
        let port = claim.claim()?;
        Ok(Self { process: None, port, log_offset: 0, new_lines: String::new(), _claim: claim })
    }

    pub(super) fn keep_running(&mut self, program: &Program, members: &Members) -> WorldResult {
        if let Some(process) = &mut self.process {
            let Some(status) = process.exit_status()? else { return Ok(()) };
            self.read_log()?;
            self.new_lines.extend(["restarted after ", &status.to_string(), "\n"]);
        }
        self.log_offset = 0;
        self.process = Some(program.start_protector(self.port, members)?);
        Ok(())
    }

    pub(super) fn stop(self) -> WorldResult {
        let mut process = self.process.ok_or("the protector has not started")?;
        process.terminate()?;
        for _ in 0..STOP_POLLS {
            if process.exit_status()?.is_some() {
                return Ok(());
            }
            std::thread::sleep(super::PERIOD);
        }
        Err(format!("the protector does not stop\n{}", process.end_of_log()).into())
    }

    pub(super) fn readiness(&mut self) -> WorldResult<Readiness> {
        // A process that does not listen yet is not ready.
        let answer = self.ask().unwrap_or_default();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap_or_default();
        let problems = body.lines().skip(1).filter(|line| !line.contains(SLOW));
        self.read_log()?;
        Ok(Readiness {
            is_ready: head.split(' ').nth(1) == Some("200"),
            problems: problems.map(str::to_owned).collect(),
            log: take(&mut self.new_lines),
        })
    }

    fn ask(&self) -> io::Result<String> {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port))?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        stream.write_all(b"GET /readyz HTTP/1.0\r\n\r\n")?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).map(|_| answer)
    }

    fn read_log(&mut self) -> WorldResult {
        let log = self.process.as_ref().ok_or("the protector has not started")?.log()?;
        let end = log.rfind('\n').map_or(0, |last| last + 1);
        self.new_lines += &log[self.log_offset..end];
        self.log_offset = end;
        Ok(())
    }
}
