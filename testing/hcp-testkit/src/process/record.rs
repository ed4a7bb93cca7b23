//! The record of a member on disk, with which any process can take over.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use hcp_etcd::MemberName;
use hcp_etcd::health::LastExit;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::pid::{ProcessId, is_gone};

/// The environment variable with the token of a run.
pub(super) const TOKEN_VARIABLE: &str = "HCP_ETCD_RUN";

const EMPTY_ENVIRON_LOOKS: u32 = 20;
const EMPTY_ENVIRON_PAUSE: Duration = Duration::from_millis(1);

/// The last run of a member, and its last end.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Record {
    /// The current run, or the last one.
    #[serde(default)]
    pub(super) run: Option<Run>,
    /// The end of the last run that ended.
    #[serde(default)]
    pub(super) last_end: Option<End>,
}

/// One run of a member. It is recorded *before* the process starts, and completed afterwards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Run {
    /// A unique text in the environment of the process. With it, the process can be found if its parent was killed
    /// before it recorded the pid.
    pub(super) token: String,
    /// The process, or `None` if the start is not complete.
    pub(super) process: Option<ProcessId>,
    /// The id of the machine's boot. Pids and start times are valid only until the machine restarts.
    pub(super) boot_id: String,
    /// The time of the start.
    pub(super) started_at: Timestamp,
    /// The length of the log at the start, in bytes.
    pub(super) log_offset: u64,
    /// `true` if the supervisor wanted to stop the process.
    #[serde(default)]
    pub(super) stop_requested: bool,
    /// `true` if the end of the run has been recorded.
    #[serde(default)]
    pub(super) ended: bool,
}

/// The end of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct End {
    /// The cause and the time.
    pub(super) exit: LastExit,
    /// The id of the data after the run ([`super::data::identity`]). The cause says nothing about other data.
    pub(super) data: Option<String>,
}

/// The record, log and lock file of a member.
#[derive(Debug, Clone)]
pub(super) struct Files {
    runtime_dir: PathBuf,
    name: MemberName,
}

impl Files {
    pub(super) fn new(runtime_dir: &Path, name: &MemberName) -> Self {
        Self { runtime_dir: runtime_dir.to_owned(), name: name.clone() }
    }

    pub(super) fn log(&self) -> PathBuf {
        self.file("log")
    }

    fn file(&self, suffix: &str) -> PathBuf {
        self.runtime_dir.join(format!("{}.{suffix}", self.name))
    }

    /// Opens the lock file without locking it. Creates the runtime directory if necessary.
    pub(super) fn lock_file(&self) -> io::Result<File> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.runtime_dir)?;
        private(OpenOptions::new().create(true).append(true)).open(self.file("lock"))
    }

    /// Opens the log for appending.
    pub(super) fn open_log(&self) -> io::Result<File> {
        private(OpenOptions::new().create(true).append(true)).open(self.log())
    }

    /// Reads the record. A member without a record has an empty one.
    pub(super) fn load(&self) -> io::Result<Record> {
        let path = self.file("json");
        let text = match fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Record::default()),
            Err(error) => return Err(at(&path, &error)),
        };
        serde_json::from_str(&text).map_err(|error| {
            io::Error::other(format!(
                "{} is not a record of this program ({error}); stop the member by hand and remove the file",
                path.display()
            ))
        })
    }

    /// Writes the record atomically. After a crash, the file contains either the old or the new record.
    pub(super) fn save(&self, record: &Record) -> io::Result<()> {
        let (path, temporary) = (self.file("json"), self.file("json.new"));
        let write = || {
            let mut file = private(OpenOptions::new().write(true).create(true).truncate(true))
                .open(&temporary)?;
            file.write_all(&serde_json::to_vec_pretty(record)?)?;
            file.sync_all()?;
            fs::rename(&temporary, &path)?;
            File::open(&self.runtime_dir)?.sync_all()
        };
        write().map_err(|error| at(&path, &error))
    }
}

fn private(options: &mut OpenOptions) -> &mut OpenOptions {
    options.mode(0o600)
}

fn at(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// Returns the id of the machine's current boot.
pub(super) fn boot_id() -> io::Result<String> {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").map(|id| id.trim().to_owned())
}

/// Returns a unique token.
pub(super) fn new_token() -> io::Result<String> {
    fs::read_to_string("/proc/sys/kernel/random/uuid").map(|id| id.trim().to_owned())
}

/// Finds the process of this user that has the token in its environment.
pub(super) fn find_process(token: &str) -> io::Result<Option<ProcessId>> {
    let wanted = format!("{TOKEN_VARIABLE}={token}");
    for entry in fs::read_dir("/proc")? {
        let name = entry?.file_name();
        let Some(pid) = name.to_str().and_then(|name| name.parse::<u32>().ok()) else {
            continue;
        };
        let environ = environ(pid)?;
        if environ.split(|b| *b == 0).any(|v| v == wanted.as_bytes()) {
            return ProcessId::of(pid);
        }
    }
    Ok(None)
}

/// Returns the environment of a process. It is empty if the process is gone, or if this user may not read it.
fn environ(pid: u32) -> io::Result<Vec<u8>> {
    // For a moment, the environment of a new process is empty, so read it again. Zombies and kernel threads have no
    // program, and their environment is always empty.
    for _ in 0..EMPTY_ENVIRON_LOOKS {
        match fs::read(format!("/proc/{pid}/environ")) {
            Ok(environ) if !environ.is_empty() => return Ok(environ),
            Ok(_) if fs::read_link(format!("/proc/{pid}/exe")).is_err() => break,
            Ok(_) => thread::sleep(EMPTY_ENVIRON_PAUSE),
            Err(error) if is_gone(&error) || error.kind() == io::ErrorKind::PermissionDenied => {
                break;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(Vec::new())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;
    use hcp_etcd::health::ExitCause;

    fn name() -> MemberName {
        MemberName::new("etcd-0").unwrap()
    }

    #[test]
    fn a_record_survives_and_is_private() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::new(&dir.path().join("run"), &name());
        drop(files.lock_file().unwrap());
        assert_eq!(files.load().unwrap(), Record::default());
        let at = Timestamp::UNIX_EPOCH;
        let record = Record {
            run: Some(Run {
                token: new_token().unwrap(),
                process: ProcessId::of(std::process::id()).unwrap(),
                boot_id: boot_id().unwrap(),
                started_at: at,
                log_offset: 7,
                stop_requested: true,
                ended: false,
            }),
            last_end: Some(End {
                exit: LastExit::new(ExitCause::LogLost, at),
                data: Some("1:2:3".to_owned()),
            }),
        };
        files.save(&record).unwrap();
        assert_eq!(files.load().unwrap(), record);
        for file in ["etcd-0.json", "etcd-0.lock"] {
            let mode = fs::metadata(dir.path().join("run").join(file)).unwrap();
            assert_eq!(mode.permissions().mode() & 0o777, 0o600, "{file}");
        }
    }

    #[test]
    fn a_record_of_something_else_is_an_error_with_the_place() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::new(dir.path(), &name());
        fs::write(dir.path().join("etcd-0.json"), "{\"pid\": 1}").unwrap();
        let error = files.load().unwrap_err().to_string();
        assert!(error.contains("etcd-0.json") && error.contains("remove"), "{error}");
    }

    #[test]
    fn a_process_is_found_by_its_token() {
        let token = new_token().unwrap();
        assert_eq!(find_process(&token).unwrap(), None);
        let mut child =
            Command::new("sleep").arg("600").env(TOKEN_VARIABLE, &token).spawn().unwrap();
        let found = find_process(&token).unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(found.map(ProcessId::pid), Some(child.id()));
    }
}
