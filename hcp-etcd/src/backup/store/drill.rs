//! A restore drill, which is the only proof that a backup can be restored.

use std::env;
use std::fmt;
use std::fs::File;
use std::io;
use std::os::unix::net::SocketAddr;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use etcd_client::{Channel, Client, Error, GetOptions};
use serde::Serialize;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tonic::transport::Endpoint;

use crate::counted::counted;
use crate::health::Alarm;
use crate::snapshot::{RestoreError, RestoreMember, inspect};

use crate::backup::{Backup, BackupError, BackupStore};

/// The member's peer URL. No process listens there, not even a real etcd of this machine.
const PEER: &str = "http://localhost:1";
/// The file of the socket for clients. etcd 3.5.12 demands the form `host:port` even here.
const SOCKET: &str = "client:0";
/// The time limit for etcd's start, because etcd reads all keys first.
const PATIENCE: Duration = Duration::from_secs(10 * 60);
/// The database, below the directory of the drill.
const DATABASE: &str = "data/member/snap/db";
/// The room for etcd beyond the size of the backup, in bytes, if the cluster's quota is unknown.
const HEADROOM: u64 = 1 << 30;
const POLL: Duration = Duration::from_millis(100);

/// The result of a successful restore drill.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Drill {
    /// The backup that was restored.
    pub backup: Backup,
    /// The number of keys that etcd counted.
    pub keys: u64,
    /// The revision of etcd. A restore raises it.
    pub revision: u64,
    /// The time from the beginning of the download to etcd's answer.
    #[serde(rename = "took_ms", with = "crate::time::millis")]
    pub took: Duration,
    /// The alarms in the backup. A restore leaves them out.
    pub alarms: Vec<Alarm>,
    /// `true` if etcd accepted a write. `false` if it requires a password.
    pub has_written: bool,
}

/// The answers of the temporary etcd.
struct Trial {
    keys: u64,
    revision: u64,
    has_written: bool,
}

/// An etcd process, which ends when the value is dropped.
struct Server(Child);

impl BackupStore {
    /// Runs a test restore: restores a backup into a temporary etcd, compares that etcd with the
    /// backup, tries a write, and deletes the etcd. Also reads the backup's attachment (the extra
    /// file beside the snapshot), and decrypts the attachment if the store has a private key. The
    /// temporary etcd has the original cluster's storage quota, if the backup records the quota.
    ///
    /// The temporary etcd listens on a socket in a private directory, so nobody else can connect.
    /// The etcd stops when the future is dropped or your program ends: see [`Scratch`](crate::backup::store::scratch::Scratch).
    ///
    /// # Errors
    /// [`BackupError::Drill`] if etcd does not start with the backup, has other contents, or
    /// refuses the write. Another [`BackupError`] if a file of the backup is gone or damaged.
    pub async fn drill(&self, backup: &Backup) -> Result<Drill, BackupError> {
        Box::pin(self.warn_if_unprotected(&backup.cluster)).await;
        let began = Instant::now();
        let scratch = self.new_scratch().await?;
        if SocketAddr::from_pathname(scratch.path().join(SOCKET)).is_err() {
            return Err(BackupError::Config(format!(
                "the path of the scratch directory {} is too long for the Unix socket of the test \
                 etcd that a drill (test restore) starts; give a shorter path in the command-line \
                 option `scratch-directory` (in a configuration file: `store.scratch_directory`)",
                self.scratch.display()
            )));
        }
        let member = RestoreMember::new("drill", PEER, scratch.path().join("data"));
        let member = member.map_err(RestoreError::from)?;
        Box::pin(self.try_attachment(backup)).await?;
        let alarms = self.restore_through(&scratch, backup, &[member]).await?.alarms;
        let name = || backup.manifest_path().to_string();
        let failed = |problem| BackupError::Drill { backup: name(), problem, lacks_etcd: false };
        let quota = backup.source().quota.unwrap_or(backup.size + HEADROOM);
        let program = self.programs.join("etcd");
        let (own, group) = (program.clone(), scratch.process_group());
        let start = move |directory: &Path| Ok(Server::start(&own, directory, group, quota));
        let started = self.with_local_path(scratch.path(), start).await?;
        let mut server = started.map_err(|error| BackupError::Drill {
            backup: name(),
            problem: no_etcd(&program, &error),
            lacks_etcd: true,
        })?;
        let Trial { keys, revision, has_written } =
            server.try_out(scratch.path()).await.map_err(failed)?;
        if keys != backup.keys || revision < backup.revision {
            let problem = format!(
                "the restored test etcd has {keys} keys at revision {revision}, but the backup has \
                 {} keys at revision {}; take a new backup",
                backup.keys, backup.revision
            );
            return Err(failed(problem));
        }
        Ok(Drill {
            keys,
            revision,
            took: began.elapsed(),
            backup: backup.clone(),
            alarms,
            has_written,
        })
    }
}

impl BackupStore {
    /// Returns the reason why no drill of this store's backups can run here, with its remedy.
    #[cfg(feature = "metrics")]
    pub(in crate::backup) async fn check_drills(&self) -> Result<(), String> {
        if self.codec.for_snapshots().is_encrypted() && !self.codec.has_identities() {
            return Err("the backups are encrypted; configure the private key (age identity) \
                for this backup store"
                .to_owned());
        }
        let program = self.programs.join("etcd");
        let starting = spawn_blocking(move || {
            let started = Command::new(&program).arg("--version").stdin(Stdio::null()).output();
            started.map(drop).map_err(|error| no_etcd(&program, &error))
        });
        starting.await.map_err(|panic| panic.to_string())?
    }
}

fn no_etcd(program: &Path, error: &io::Error) -> String {
    format!("{}: {error}; install etcd, or name the directory of its programs", program.display())
}

impl Server {
    fn start(program: &Path, directory: &Path, group: Option<i32>, quota: u64) -> io::Result<Self> {
        let log = File::create(directory.join("log"))?;
        let mut command = Command::new(program);
        if let Some(group) = group {
            command.process_group(group);
        }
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
            .arg(format!("--quota-backend-bytes={quota}"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()?;
        Ok(Self(child))
    }

    /// Waits until etcd answers, and tries it out.
    async fn try_out(&mut self, directory: &Path) -> Result<Trial, String> {
        let socket = format!("unix://{}", directory.join(SOCKET).display());
        let endpoint = Endpoint::from_shared(socket).map_err(|error| error.to_string())?;
        let channel = Channel::Tonic(endpoint.connect_lazy());
        let mut client = Client::from_channel(channel, None).await.map_err(|e| e.to_string())?;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let problem = match timeout(PATIENCE, count(&mut client)).await {
                Ok(Ok((keys, revision))) => {
                    write(&mut client).await?;
                    return Ok(Trial { keys, revision, has_written: true });
                }
                Ok(Err(Error::GRpcStatus(answer)))
                    if answer.message().contains("user name is empty") =>
                {
                    return self.count_without_password(directory).await;
                }
                Ok(Err(error)) => error.to_string(),
                Err(late) => late.to_string(),
            };
            if let Ok(Some(status)) = self.0.try_wait() {
                let log =
                    tokio::fs::read_to_string(directory.join("log")).await.unwrap_or_default();
                return Err(format!("etcd ended with {status}: {}", cause(&log)));
            }
            if Instant::now() > deadline {
                return Err(format!("etcd does not answer: {problem}"));
            }
            sleep(POLL).await;
        }
    }

    /// Stops an etcd that requires a password, and returns the same numbers from its database.
    async fn count_without_password(&mut self, directory: &Path) -> Result<Trial, String> {
        self.stop();
        let database = directory.join(DATABASE);
        let contents = spawn_blocking(move || inspect(&database)).await;
        let contents = contents.map_err(|e| e.to_string())?.map_err(|e| e.to_string())?;
        Ok(Trial { keys: contents.keys, revision: contents.revision, has_written: false })
    }

    fn stop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the number of keys and the revision.
async fn count(client: &mut Client) -> Result<(u64, u64), Error> {
    let answer = client.get("", Some(GetOptions::new().with_all_keys().with_count_only())).await?;
    let revision = answer.header().map_or(0, etcd_client::ResponseHeader::revision);
    Ok((answer.count().unsigned_abs(), revision.unsigned_abs()))
}

async fn write(client: &mut Client) -> Result<(), String> {
    let problem = match timeout(PATIENCE, client.put("hcp-drill", "", None)).await {
        Ok(Ok(_)) => return Ok(()),
        Ok(Err(error)) => error.to_string(),
        Err(late) => late.to_string(),
    };
    Err(format!(
        "the restored test etcd refuses a write: {problem}; compare the backup's size with the cluster's quota, check the scratch directory's disk, or try another backup"
    ))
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
        let Self { backup, keys, revision, took, alarms, has_written } = self;
        write!(
            f,
            "{backup}\n  restored in {:.1} s: etcd has {} at revision {revision}",
            took.as_secs_f64(),
            counted(keys, "key")
        )?;
        f.write_str(if *has_written {
            ", and accepts writes"
        } else {
            "; a write would need a password"
        })?;
        let mut kinds: Vec<_> = alarms.iter().map(|alarm| alarm.kind.to_string()).collect();
        kinds.sort();
        kinds.dedup();
        kinds.iter().try_for_each(|kind| {
            write!(
                f,
                "\n  ALARM {kind}: etcd had this alarm at the backup; a restore leaves it out"
            )
        })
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
