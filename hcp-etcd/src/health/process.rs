//! The process and the data of a member, which etcd's API cannot show.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// A member's process and data, as its supervisor sees them. A supervisor is, for example, a kubelet.
///
/// Report only the current state. This crate counts the exits, and ignores those that belong to earlier data.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessObservation {
    /// The state of the process.
    pub state: ProcessState,
    /// The state of the data directory.
    pub data: DataState,
    /// The last exit of the process, or `None` if the process has never ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_exit: Option<LastExit>,
    /// The latest revision in the database of a stopped member, if the supervisor can read the file
    /// ([`snapshot::latest_revision`](crate::snapshot::compare::latest_revision)).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// An id that changes with each start of the process, such as its process id with its start time, or a pod's UID
    /// with its restart count.
    pub process_id: String,
    /// An id of the data that changes when they are set aside, such as a claim's UID, or a directory's inode and birth
    /// time. Empty if the member has no data.
    pub data_id: String,
    /// `true` if a member without data changes the member list by itself when it starts, as HyperShift's init container
    /// `reset-member` does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joins_by_itself: bool,
    /// `true` if the supervisor itself gets answers from the member, as a kubelet does with its readiness probe. If the
    /// member is silent only for us, it is then left alone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ready: bool,
    /// `true` if a person has asked to replace this stopped member. The member then gets no restart and no waiting time,
    /// and its data may be unreadable. The member is still not replaced if its data hold more than the cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_given_up: bool,
}

/// The state of a member's process.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProcessState {
    /// The process runs.
    Running {
        /// The start of this run.
        since: Timestamp,
    },
    /// The process has ended, and the supervisor will start it again by itself.
    Restarting,
    /// The process has ended, and the supervisor does not start it by itself.
    Stopped,
}

/// The state of the member's data directory.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DataState {
    /// The volume is available, and contains no data.
    Absent,
    /// The volume contains a database or a write-ahead log.
    Present,
    /// The supervisor cannot see the data, for instance because the volume is not mounted.
    Unknown,
}

/// An exit of the process.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastExit {
    /// The cause, according to the last log lines ([`ExitCause::from_log`]).
    pub cause: ExitCause,
    /// The time of the exit.
    pub at: Timestamp,
}

/// The cause of an exit of etcd, read from the last lines of its log.
///
/// Each cause needs a different repair. The texts and their consequences were tested with etcd 3.5.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExitCause {
    /// Somebody stopped or killed the process. Its data are intact.
    Stopped,
    /// The log ends before an entry that the member has already confirmed to its leader
    /// (`tocommit(…) is out of range`).
    LogLost,
    /// The write-ahead log has a wrong checksum, or cannot be repaired.
    WalCorrupt,
    /// The database file is damaged.
    BackendCorrupt,
    /// The cluster has removed the member with this id.
    RemovedFromCluster,
    /// The member was started without data as a new member, but the cluster already knows it.
    AlreadyBootstrapped,
    /// The value of `--initial-cluster` does not match the member list.
    InitialClusterMismatch,
    /// The disk is full.
    DiskFull,
    /// The process used too much memory, and the kernel killed it. The log does not show this cause.
    OutOfMemory,
    /// Another process uses an address on which the member should listen.
    AddressInUse,
    /// A flag is wrong, or etcd cannot read or write a file.
    BadConfiguration,
    /// The last log lines contain no known cause.
    Unknown,
    /// A member without data got the member list from none of its peers.
    PeersUnreachable,
}

impl ProcessObservation {
    /// Creates an observation of a member. Set the other fields if the supervisor knows them.
    #[must_use]
    pub fn new(
        state: ProcessState,
        data: DataState,
        process_id: impl Into<String>,
        data_id: impl Into<String>,
    ) -> Self {
        Self {
            state,
            data,
            last_exit: None,
            revision: None,
            process_id: process_id.into(),
            data_id: data_id.into(),
            joins_by_itself: false,
            ready: false,
            is_given_up: false,
        }
    }

    /// Returns the start of the current run, or `None` if the process does not run.
    #[must_use]
    pub const fn running_since(&self) -> Option<Timestamp> {
        match self.state {
            ProcessState::Running { since } => Some(since),
            ProcessState::Restarting | ProcessState::Stopped => None,
        }
    }
}

impl LastExit {
    /// Creates an exit with this cause and time.
    #[must_use]
    pub const fn new(cause: ExitCause, at: Timestamp) -> Self {
        Self { cause, at }
    }
}

impl ExitCause {
    /// Reads the cause from the last lines of a member's log, the newest line last.
    ///
    /// The newest line with a known text decides. etcd logs JSON, but a Go panic is plain text. So this function
    /// searches all lines as text.
    ///
    /// ```
    /// use hcp_etcd::health::ExitCause;
    ///
    /// let log = "panic: tocommit(61) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?";
    /// assert_eq!(ExitCause::from_log(log), ExitCause::LogLost);
    /// ```
    #[must_use]
    pub fn from_log(tail: &str) -> Self {
        tail.lines().rev().find_map(Self::from_line).unwrap_or(Self::Unknown)
    }

    fn from_line(line: &str) -> Option<Self> {
        const TEXTS: &[(&str, ExitCause)] = &[
            ("is out of range [lastIndex(", ExitCause::LogLost),
            ("the member has been permanently removed", ExitCause::RemovedFromCluster),
            ("data-dir used by this member must be removed", ExitCause::RemovedFromCluster),
            ("has already been bootstrapped", ExitCause::AlreadyBootstrapped),
            ("cannot fetch cluster info from peer urls", ExitCause::PeersUnreachable),
            ("error validating peerURLs", ExitCause::InitialClusterMismatch),
            ("member count is unequal", ExitCause::InitialClusterMismatch),
            ("walpb: crc mismatch", ExitCause::WalCorrupt),
            ("failed to repair WAL", ExitCause::WalCorrupt),
            ("wal: max entry size limit exceeded", ExitCause::WalCorrupt),
            ("no space left on device", ExitCause::DiskFull),
            ("disk quota exceeded", ExitCause::DiskFull),
            ("cannot allocate memory", ExitCause::OutOfMemory),
            ("permission denied", ExitCause::BadConfiguration),
            ("read-only file system", ExitCause::BadConfiguration),
            ("but self identifies as", ExitCause::BackendCorrupt),
            // The quote is necessary: the panic after this line repeats the words, but not the cause.
            ("failed to open database\"", ExitCause::BackendCorrupt),
            ("failed to recover v3 backend from snapshot", ExitCause::BackendCorrupt),
            ("invalid database", ExitCause::BackendCorrupt),
            ("assertion failed: Page expected", ExitCause::BackendCorrupt),
            ("failed to get all reachable pages", ExitCause::BackendCorrupt),
            ("failed to unmarshal mvccpb.KeyValue", ExitCause::BackendCorrupt),
            ("checksum error", ExitCause::BackendCorrupt),
            // etcd reads the database through a memory map. If the file was cut, reading behind its end raises this
            // signal.
            ("[signal SIGBUS: bus error", ExitCause::BackendCorrupt),
            ("address already in use", ExitCause::AddressInUse),
            ("error verifying flags", ExitCause::BadConfiguration),
            ("failed to verify flags", ExitCause::BadConfiguration),
            ("flag provided but not defined", ExitCause::BadConfiguration),
            ("no such file or directory", ExitCause::BadConfiguration),
            ("received signal; shutting down", ExitCause::Stopped),
        ];
        TEXTS.iter().find(|(text, _)| line.contains(text)).map(|(_, cause)| *cause)
    }

    /// Returns `true` if the member can only recover with a new, empty data directory and a new member id.
    #[must_use]
    pub(crate) const fn needs_new_data(self) -> bool {
        matches!(
            self,
            Self::LogLost
                | Self::WalCorrupt
                | Self::BackendCorrupt
                | Self::RemovedFromCluster
                | Self::AlreadyBootstrapped
                | Self::InitialClusterMismatch
        )
    }

    /// Returns `true` if this cause proves, after so many exits, that the member needs new data. A joining member
    /// compares its initial cluster with the list of the first peer that answers, and that peer may lag.
    pub(crate) const fn rules_out_restarts(self, exits: u32) -> bool {
        let needed = if matches!(self, Self::InitialClusterMismatch) { 2 } else { 1 };
        self.needs_new_data() && exits >= needed
    }

    /// Returns `true` if files of the member are damaged.
    #[must_use]
    pub(crate) const fn is_damage(self) -> bool {
        matches!(self, Self::WalCorrupt | Self::BackendCorrupt)
    }

    /// Returns the cause in words.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Stopped => "it was stopped from outside",
            Self::LogLost => {
                "its raft log has lost entries that it had already acknowledged to \
                the leader"
            }
            Self::WalCorrupt => "its write-ahead log is damaged",
            Self::BackendCorrupt => "its backend file is damaged",
            Self::RemovedFromCluster => "the cluster has removed it",
            Self::AlreadyBootstrapped => {
                "it started without data, as a new member, but the cluster knows that this member \
                 has run before"
            }
            Self::InitialClusterMismatch => {
                "its --initial-cluster setting does not match the \
                cluster's member list"
            }
            Self::DiskFull => "its disk is full",
            Self::OutOfMemory => "it ran out of memory",
            Self::AddressInUse => "an address that it listens on is already in use",
            Self::BadConfiguration => "its flags are wrong, or it cannot read or write its files",
            Self::PeersUnreachable => "it could not reach its peers to join them",
            Self::Unknown => "the end of its log shows no known cause",
        }
    }
}

impl fmt::Display for ExitCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.words())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_telling_line_decides() {
        let log = "{\"msg\":\"received signal; shutting down\"}\n{\"msg\":\"starting\"}\n\
                   panic: tocommit(61) is out of range [lastIndex(0)]. Was the raft log lost?\n\n\
                   goroutine 1 [running]:";
        assert_eq!(ExitCause::from_log(log), ExitCause::LogLost);
        assert_eq!(ExitCause::from_log("{\"msg\":\"ready to serve\"}"), ExitCause::Unknown);
    }

    #[test]
    fn a_database_that_cannot_be_opened_is_damaged_only_if_the_error_says_so() {
        for (error, expected) in [
            ("invalid database", ExitCause::BackendCorrupt),
            ("write /data/member/snap/db: no space left on device", ExitCause::DiskFull),
            ("open /data/member/snap/db: permission denied", ExitCause::BadConfiguration),
            ("open /data/member/snap/db: read-only file system", ExitCause::BadConfiguration),
        ] {
            let log = format!(
                "{{\"level\":\"panic\",\"msg\":\"failed to open database\",\"error\":\"{error}\"}}\n\
                 panic: failed to open database\n\ngoroutine 130 [running]:"
            );
            assert_eq!(ExitCause::from_log(&log), expected, "{error}");
        }
    }

    #[test]
    fn a_backend_that_was_cut_and_a_refused_flag_are_known() {
        let cut = "unexpected fault address 0x7feb19a04000\nfatal error: fault\n\
                   [signal SIGBUS: bus error code=0x2 addr=0x7feb19a04000 pc=0xa5e3ea]\n\n\
                   goroutine 139 gp=0x104ba597dc20 m=0 mp=0x1d56780 [running]:";
        assert_eq!(ExitCause::from_log(cut), ExitCause::BackendCorrupt);
        let flag = "{\"level\":\"warn\",\"msg\":\"failed to verify flags\",\"error\":\"--heartbeat-interval must be \
                    >0 (set to 0ms)\"}";
        assert_eq!(ExitCause::from_log(flag), ExitCause::BadConfiguration);
    }
}
