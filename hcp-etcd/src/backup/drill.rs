//! A restore drill, which is the only proof that a backup can be restored.

use std::env;
use std::fmt;
use std::fs::File;
use std::io;
use std::os::unix::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use etcd_client::{Channel, Client, Error, GetOptions};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tonic::Code;
use tonic::transport::Endpoint;

use crate::snapshot::{RestoreError, RestoreMember, inspect};

use super::{Backup, BackupError, BackupStore};

/// The member's peer URL. No process listens there, not even a real etcd of this machine.
const PEER: &str = "http://localhost:1";
/// The file of the socket for clients. etcd 3.5.12 demands the form `host:port` even here.
const SOCKET: &str = "client:0";
/// The time limit for etcd's start, because etcd reads all keys first.
const PATIENCE: Duration = Duration::from_secs(10 * 60);
const POLL: Duration = Duration::from_millis(100);

/// The result of a successful restore drill.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drill {
    /// The backup that was restored.
    pub backup: Backup,
    /// The number of keys that etcd counted.
    pub keys: u64,
    /// The revision of etcd. A restore raises it.
    pub revision: u64,
    /// The time from the beginning of the download to etcd's answer.
    pub took: Duration,
}

/// An etcd process, which ends when the value is dropped.
struct Server(Child);

impl BackupStore {
    /// Restores a backup into a temporary etcd, compares the two, and deletes the etcd.
    ///
    /// This etcd listens on a socket in a private directory, so nobody else can connect to it. It ends together with
    /// the returned future. If your program is killed meanwhile, stop it by hand.
    ///
    /// # Errors
    /// [`BackupError::Drill`] if etcd does not start with the backup, or has other contents.
    pub async fn drill(&self, backup: &Backup) -> Result<Drill, BackupError> {
        let began = Instant::now();
        let scratch = self.scratch()?;
        if SocketAddr::from_pathname(scratch.path().join(SOCKET)).is_err() {
            let problem =
                "the path of the scratch directory is too long for a socket; choose a shorter one";
            return Err(BackupError::Config(problem.to_owned()));
        }
        let member = RestoreMember::new("drill", PEER, scratch.path().join("data"));
        let member = member.map_err(RestoreError::from)?;
        self.restore(backup, &[member]).await?;
        let failed =
            |problem| BackupError::Drill { backup: backup.manifest_path().to_string(), problem };
        let program = self.programs.join("etcd");
        let mut server = Server::start(&program, scratch.path()).map_err(|error| {
            let program = program.display();
            failed(format!("{program}: {error}; install etcd, or use `BackupStore::with_programs`"))
        })?;
        let (keys, revision) = server.count(scratch.path()).await.map_err(failed)?;
        if keys != backup.keys || revision < backup.revision {
            let problem = format!(
                "etcd has {keys} keys at revision {revision}, the backup has {} at {}; take a new backup",
                backup.keys, backup.revision
            );
            return Err(failed(problem));
        }
        Ok(Drill { keys, revision, took: began.elapsed(), backup: backup.clone() })
    }
}

impl Server {
    fn start(program: &Path, directory: &Path) -> io::Result<Self> {
        let log = File::create(directory.join("log"))?;
        let mut command = Command::new(program);
        // etcd reads settings from these variables, and they may be those of a real member.
        let settings = env::vars_os().map(|(name, _)| name);
        for name in settings.filter(|name| name.as_encoded_bytes().starts_with(b"ETCD_")) {
            command.env_remove(name);
        }
        let child = command
            .current_dir(directory)
            .args(["--name=drill", "--data-dir=data", "--log-level=warn"])
            .arg(format!("--listen-client-urls=unix://{SOCKET}"))
            .arg("--listen-peer-urls=unix://peer:0")
            .arg("--advertise-client-urls=http://localhost:2379")
            .arg(format!("--initial-advertise-peer-urls={PEER}"))
            .arg(format!("--initial-cluster=drill={PEER}"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()?;
        Ok(Self(child))
    }

    /// Returns the number of keys and the revision, once etcd answers.
    async fn count(&mut self, directory: &Path) -> Result<(u64, u64), String> {
        let socket = format!("unix://{}", directory.join(SOCKET).display());
        let endpoint = Endpoint::from_shared(socket).map_err(|error| error.to_string())?;
        let channel = Channel::Tonic(endpoint.connect_lazy());
        let mut client = Client::from_channel(channel, None).await.map_err(|e| e.to_string())?;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let options = GetOptions::new().with_all_keys().with_count_only();
            let problem = match timeout(PATIENCE, client.get("", Some(options))).await {
                Ok(Ok(answer)) => {
                    let revision = answer.header().map_or(0, etcd_client::ResponseHeader::revision);
                    return Ok((answer.count().unsigned_abs(), revision.unsigned_abs()));
                }
                Ok(Err(Error::GRpcStatus(answer))) if answer.code() == Code::InvalidArgument => {
                    return self.count_without_password(directory).await;
                }
                Ok(Err(error)) => error.to_string(),
                Err(late) => late.to_string(),
            };
            if let Ok(Some(status)) = self.0.try_wait() {
                let log = std::fs::read_to_string(directory.join("log")).unwrap_or_default();
                return Err(format!("etcd ended with {status}: {}", cause(&log)));
            }
            if Instant::now() > deadline {
                return Err(format!("etcd does not answer: {problem}"));
            }
            sleep(POLL).await;
        }
    }

    /// Stops an etcd that requires a password, and returns the same numbers from its database.
    async fn count_without_password(&mut self, directory: &Path) -> Result<(u64, u64), String> {
        self.stop();
        let database = directory.join("data/member/snap/db");
        let contents = spawn_blocking(move || inspect(&database)).await;
        let contents = contents.map_err(|e| e.to_string())?.map_err(|e| e.to_string())?;
        Ok((contents.keys, contents.revision))
    }

    fn stop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the line of a log that says why etcd has ended. A stack follows a panic, and the usage follows a refused flag.
fn cause(log: &str) -> &str {
    let is_cause = |line: &&str| {
        ["panic: ", "invalid value ", "flag provided "].iter().any(|start| line.starts_with(start))
    };
    let mut lines = log.lines().filter(|line| !line.trim().is_empty());
    lines.clone().find(is_cause).or_else(|| lines.next_back()).unwrap_or("it printed nothing")
}

impl Drop for Server {
    fn drop(&mut self) {
        self.stop();
    }
}

impl fmt::Display for Drill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { backup, keys, revision, took } = self;
        write!(
            f,
            "{backup}\n  restored in {:.1} s: etcd has {keys} keys at revision {revision}",
            took.as_secs_f64()
        )
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_cause_of_an_exit_is_never_empty() {
        for (log, expected) in [
            (
                "invalid value \"x\" for flag -y\nUsage:\n\n  etcd [flags]\n\n",
                "invalid value \"x\" for flag -y",
            ),
            ("started\npanic: page 3\n\ngoroutine 1\n", "panic: page 3"),
            ("started\nfatal\n\n", "fatal"),
            ("", "it printed nothing"),
        ] {
            assert_eq!(super::cause(log), expected);
        }
    }
}
