//! One action on a member: it locks the member, reads its record, and can start it.

use std::fs::{File, TryLockError};
use std::io;
use std::process::{Command, Stdio};
use std::time::Duration;

use jiff::Timestamp;

use hcp_etcd::health::{DataState, LastExit, ProcessObservation, ProcessState};
use hcp_etcd::internal::latest_revision;
use hcp_etcd::recovery::{ControlAction, ControlError};

use super::data;
use super::last_words;
use super::member::LocalMember;
use super::pid::ProcessId;
use super::record::{self, End, Files, Record, Run, TOKEN_VARIABLE};

/// The pause between two attempts to take a lock that another process holds.
const LOCK_PAUSE: Duration = Duration::from_millis(10);
/// The number of attempts to take the lock for an inspection. A child process that is just starting also holds the lock
/// for a moment.
const LOOKS: u32 = 5;

/// One action on one member.
#[derive(Debug)]
pub(super) struct Session<'a> {
    pub(super) member: &'a LocalMember,
    pub(super) record: Record,
    action: ControlAction,
    files: Files,
    /// The lock. Closing the file releases it.
    lock: Option<File>,
}

impl<'a> Session<'a> {
    pub(super) fn new(member: &'a LocalMember, files: Files, action: ControlAction) -> Self {
        Self { member, record: Record::default(), action, files, lock: None }
    }

    /// Waits for the lock, reads the record, and records the end of the process if nobody has done so.
    pub(super) async fn lock(mut self, now: Timestamp) -> Result<Self, ControlError> {
        while !self.try_lock()? {
            tokio::time::sleep(LOCK_PAUSE).await;
        }
        self.refresh(now)?;
        Ok(self)
    }

    /// Like [`Self::lock`], but continues without the lock after a few attempts. Without the lock, it does not change
    /// the record on disk.
    pub(super) async fn look(mut self, now: Timestamp) -> Result<Self, ControlError> {
        for _ in 0..LOOKS {
            if self.try_lock()? {
                break;
            }
            tokio::time::sleep(LOCK_PAUSE).await;
        }
        self.refresh(now)?;
        Ok(self)
    }

    /// Like [`Self::look`], but tries to take the lock only once.
    pub(super) fn glance(mut self, now: Timestamp) -> Result<Self, ControlError> {
        self.try_lock()?;
        self.refresh(now)?;
        Ok(self)
    }

    fn try_lock(&mut self) -> Result<bool, ControlError> {
        let file = self.check(self.files.lock_file(), "its lock file cannot be opened")?;
        match file.try_lock() {
            Ok(()) => {
                self.lock = Some(file);
                Ok(true)
            }
            Err(TryLockError::WouldBlock) => Ok(false),
            Err(TryLockError::Error(error)) => self.check(Err(error), "its lock cannot be taken"),
        }
    }

    fn refresh(&mut self, now: Timestamp) -> Result<(), ControlError> {
        self.record = self.check(self.files.load(), "its record cannot be read")?;
        let before = self.record.clone();
        self.notice(now)?;
        if self.record != before && self.lock.is_some() {
            self.save()?;
        }
        Ok(())
    }

    pub(super) const fn is_locked(&self) -> bool {
        self.lock.is_some()
    }

    pub(super) fn save(&self) -> Result<(), ControlError> {
        self.check(self.files.save(&self.record), "its record cannot be written")
    }

    /// Returns the process of the current run, or `None` if the run has ended.
    pub(super) fn process(&self) -> Option<ProcessId> {
        let run = self.record.run.as_ref().filter(|run| !run.ended)?;
        run.process
    }

    /// Completes the record: adds the pid after an interrupted start, and the end of a run.
    pub(super) fn notice(&mut self, now: Timestamp) -> Result<(), ControlError> {
        let Some(mut run) = self.record.run.clone().filter(|run| !run.ended) else {
            return Ok(());
        };
        let same_boot = self.check(record::boot_id(), "/proc cannot be read")? == run.boot_id;
        if same_boot && run.process.is_none() {
            run.process = self.check(record::find_process(&run.token), "/proc cannot be read")?;
        }
        let alive = match run.process.filter(|_| same_boot) {
            Some(process) => self.check(process.is_alive(), "/proc cannot be read")?,
            None => false,
        };
        if !alive {
            run.ended = true;
            // If the process never started, it has no end.
            if run.process.is_some() {
                self.count_end(&run, now)?;
            }
        }
        self.record.run = Some(run);
        Ok(())
    }

    fn count_end(&mut self, run: &Run, now: Timestamp) -> Result<(), ControlError> {
        let log = self.files.log();
        let tail = last_words::tail(&log, run.log_offset);
        let tail = self.check(tail, "its log cannot be read")?;
        // Without the lock, do not read the exit status: it can be read only once, and the owner of the lock needs it.
        let may_reap = self.lock.is_some();
        let ending = run.process.filter(|_| may_reap).and_then(ProcessId::reap);
        let cause = last_words::cause(ending, run.stop_requested, &tail);
        self.record.last_end =
            Some(End { exit: LastExit::new(cause, now), data: self.data_identity()? });
        Ok(())
    }

    /// Removes the last exit from the record if the member now has other data.
    pub(super) fn forget_ends_of_other_data(&mut self) -> Result<(), ControlError> {
        let present = self.data_identity()?;
        let other = |end: &End| end.data.is_some() && end.data != present;
        if self.record.last_end.as_ref().is_some_and(other) {
            self.record.last_end = None;
        }
        Ok(())
    }

    fn data_identity(&self) -> Result<Option<String>, ControlError> {
        self.check(data::identity(&self.member.data_dir), "its data directory cannot be read")
    }

    pub(super) fn observation(mut self) -> Result<ProcessObservation, ControlError> {
        self.forget_ends_of_other_data()?;
        let run = self.record.run.as_ref();
        let state = run.filter(|run| !run.ended);
        let state = state
            .map_or(ProcessState::Stopped, |run| ProcessState::Running { since: run.started_at });
        let process = run.map_or_else(|| "never-ran".to_owned(), |run| run.token.clone());
        let data_id = self.data_identity()?.unwrap_or_else(|| "no-data".to_owned());
        let data = data::state(&self.member.data_dir);
        let mut seen = ProcessObservation::new(state, data, process, data_id);
        if state == ProcessState::Stopped && data == DataState::Present {
            seen.revision = latest_revision(&self.member.data_dir.join(data::BACKEND)).ok();
        }
        seen.last_exit = self.record.last_end.map(|end| end.exit);
        Ok(seen)
    }

    /// Starts etcd. Writes the record before and after the start.
    pub(super) fn launch(
        &mut self,
        mut command: Command,
        now: Timestamp,
    ) -> Result<ProcessId, ControlError> {
        let log = self.check(self.files.open_log(), "its log cannot be opened")?;
        let log_offset = self.check(log.metadata(), "its log cannot be read")?.len();
        let token = self.check(record::new_token(), "/proc cannot be read")?;
        self.forget_ends_of_other_data()?;
        self.record.run = Some(Run {
            token: token.clone(),
            process: None,
            boot_id: self.check(record::boot_id(), "/proc cannot be read")?,
            started_at: now,
            log_offset,
            stop_requested: false,
            ended: false,
        });
        self.save()?;
        let output = self.check(log.try_clone(), "its log cannot be opened twice")?;
        command.env(TOKEN_VARIABLE, token).stdin(Stdio::null()).stdout(output).stderr(log);
        let spawned = command.spawn();
        let program = command.get_program().display().to_string();
        let child = self.check(spawned, &format!("{program} cannot be executed"));
        let found = child.and_then(|child| {
            let process = self.check(ProcessId::of(child.id()), "/proc cannot be read")?;
            // Nobody has read the exit status yet, so the process is visible even if it has ended.
            process.ok_or_else(|| self.fail("its process vanished while it was launched"))
        });
        if let Some(run) = &mut self.record.run {
            run.process = found.as_ref().ok().copied();
            run.ended = found.is_err();
        }
        self.save()?;
        found
    }

    pub(super) fn fail(&self, problem: impl Into<String>) -> ControlError {
        ControlError::new(self.action, self.member.name.clone(), problem)
    }

    pub(super) fn stale(&self, problem: impl Into<String>) -> ControlError {
        ControlError::stale(self.action, self.member.name.clone(), problem)
    }

    pub(super) fn check<T>(&self, result: io::Result<T>, what: &str) -> Result<T, ControlError> {
        result.map_err(|error| self.fail(format!("{what}: {error}{}", remedy(&error))))
    }
}

fn remedy(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::PermissionDenied => "; run as the user that owns these files and processes",
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => "; free space on that disk",
        io::ErrorKind::ReadOnlyFilesystem => "; use a directory on a writable file system",
        io::ErrorKind::ResourceBusy | io::ErrorKind::CrossesDevices => {
            "; a mount point cannot be renamed: use a directory below it"
        }
        io::ErrorKind::NotADirectory => "; a file is where a directory should be: move it away",
        _ => "",
    }
}

/// Returns a command for etcd. It does not inherit variables that etcd would read as flags.
pub(super) fn etcd_command(etcd: &std::path::Path) -> Command {
    let mut command = Command::new(etcd);
    for (key, _) in std::env::vars_os() {
        if key.as_encoded_bytes().starts_with(b"ETCD_") {
            command.env_remove(key);
        }
    }
    command
}
