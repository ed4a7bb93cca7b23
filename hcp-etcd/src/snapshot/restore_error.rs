//! The errors of a restore.

use std::io;
use std::path::{Path, PathBuf};

use super::error::SnapshotError;
use crate::topology::{MemberName, TopologyError};
use crate::transient::is_transient_io;

/// An error of a restore. The message contains the remedy.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// The members cannot form a cluster.
    #[error(transparent)]
    Members(#[from] TopologyError),
    /// Only one member should be restored, but it is not in the list of members, or the time is missing.
    #[error(
        "{only} cannot be restored alone; list all members, and set the restore's start time (option \
         `began`) to the same time on every host"
    )]
    Alone {
        /// The member.
        only: MemberName,
    },
    /// Only a minority of the cluster should be restored. The others would still have the quorum, with other data.
    #[error(
        "{} would go on running with the old data, because this restore lists fewer members than \
         a quorum of the old cluster; list and restore all members, or, if the other members are \
         gone for good, restore under member names that the old cluster did not have",
        .others.join(" and ")
    )]
    Minority {
        /// The names of the other members.
        others: Vec<String>,
    },
    /// The snapshot cannot be used.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The program `etcdutl` is missing, has the wrong version, or failed.
    #[error("{}: {problem}", .path.display())]
    Etcdutl {
        /// The program.
        path: PathBuf,
        /// The problem and the remedy.
        problem: String,
        /// `true` if the program cannot be started.
        is_missing: bool,
    },
    /// A member is still running.
    #[error("etcd runs on the data directory {}; stop all members, and restore again", .data_dir.display())]
    Running {
        /// The data directory of the member.
        data_dir: PathBuf,
    },
    /// The member keeps its log in another directory.
    #[error(
        "{} has a database but no write-ahead log, so etcd probably runs with --wal-dir, and \
         would replay its old log over the restored data; either restore this member on its own \
         host and give the restore the path of that WAL directory, or rename the subdirectory \
         `member` of the data directory, restore again, and start etcd without --wal-dir",
        .data_dir.display()
    )]
    LogElsewhere {
        /// The data directory of the member.
        data_dir: PathBuf,
    },
    /// Another process is restoring the same member.
    #[error(
        "another restore writes to {}, or two members have that directory; wait until that restore has finished, or give each member its own directory",
        .data_dir.display()
    )]
    Busy {
        /// The data directory of the member.
        data_dir: PathBuf,
    },
    /// A data directory contains the data of another member.
    #[error(
        "{} has the data of {found}, not of {member}; give each member its own directory, or move \
         the subdirectory `member` out of this data directory",
        .data_dir.display()
    )]
    Exchanged {
        /// The directory.
        data_dir: PathBuf,
        /// The member that should be restored there.
        member: MemberName,
        /// The member that wrote the data.
        found: MemberName,
    },
    /// The new data are wrong. The old data are still in place.
    #[error("the new data of {member} {problem}; nothing was replaced")]
    Unproved {
        /// The member.
        member: MemberName,
        /// The problem.
        problem: String,
    },
    /// The operating system refused an operation.
    #[error("cannot {operation} {}; fix the cause (such as the path, its permissions or the disk), \
        and restore again before you start a member", .path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The attempted operation, as a verb.
        operation: &'static str,
        /// The reason.
        #[source]
        source: io::Error,
    },
    /// The same restore has made the data of this member, and etcd has written to them since.
    #[error("{} is already restored, and etcd has written to it since that restore; nothing was \
        changed now, and you can start etcd with this data directory", .data_dir.display())]
    #[non_exhaustive]
    AlreadyRestored {
        /// The data directory of the member.
        data_dir: PathBuf,
    },
}

impl RestoreError {
    /// Returns `true` if the same call can succeed later, without the help of a person.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Busy { .. } => true,
            Self::Io { source, .. } | Self::Snapshot(SnapshotError::Io { source, .. }) => {
                is_transient_io(source)
            }
            _ => false,
        }
    }

    /// Returns `true` if the program `etcdutl` cannot be started.
    #[must_use]
    pub const fn needs_programs(&self) -> bool {
        matches!(self, Self::Etcdutl { is_missing: true, .. })
    }
}

pub(super) fn failed(
    operation: &'static str,
    path: &Path,
) -> impl FnOnce(io::Error) -> RestoreError {
    let path = path.to_owned();
    move |source| RestoreError::Io { path, operation, source }
}
