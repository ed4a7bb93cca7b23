//! [`ReplacementError`]: the reasons why the member on a host is not replaced.

use std::io;
use std::path::{Path, PathBuf};

use crate::recovery::{Plan, RecoveryError};
use crate::topology::{EtcdUrl, MemberName, TopologyError};

/// An error of a [`HostReplacement`](super::HostReplacement). `Display` ends with the remedy.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum ReplacementError {
    /// The members that answer have no quorum.
    #[error(
        "etcd has no quorum, so no member can be replaced; start the members that still have their data, or restore all members from a backup"
    )]
    #[non_exhaustive]
    NoQuorum,
    /// The member still runs, on this host or on another host.
    #[error(
        "{member} still runs; to replace this member, first stop its etcd, and make sure that systemd or the kubelet does not start etcd again"
    )]
    #[non_exhaustive]
    Running {
        /// The member.
        member: MemberName,
    },
    /// The member list has no such member.
    #[error(
        "etcd has no member {member}, only {}; correct the name, because a member keeps its name on a new host; if the member was removed earlier, name its peer URL",
        members.join(", ").escape_debug()
    )]
    #[non_exhaustive]
    UnknownMember {
        /// The given name.
        member: MemberName,
        /// The names in the member list.
        members: Vec<String>,
    },
    /// This machine does not have the member's address.
    #[error(
        "this host does not have the address of {member}, which is {peer_url}; run the replacement on the host of that member, or name the peer URL for this host"
    )]
    #[non_exhaustive]
    OtherHost {
        /// The member.
        member: MemberName,
        /// Its peer URL.
        peer_url: EtcdUrl,
    },
    /// The data directory belongs to another member.
    #[error("{} has the data of {}, not of {member}; check that you are on the host of {member}", data_dir.display(), found.escape_debug())]
    #[non_exhaustive]
    OtherMember {
        /// The member.
        member: MemberName,
        /// The given directory.
        data_dir: PathBuf,
        /// The member that has written the data.
        found: String,
    },
    /// The data directory has no data of etcd, but a directory just above or below has.
    #[error("{} has no data of etcd, but {} has; name the directory that etcd uses", data_dir.display(), found.display())]
    #[non_exhaustive]
    OtherDirectory {
        /// The given directory.
        data_dir: PathBuf,
        /// The directory with data.
        found: PathBuf,
    },
    /// The member keeps its write-ahead log in another directory.
    #[error("{} has a database, but no write-ahead log; if etcd runs with --wal-dir, name that \
        directory; otherwise rename the folder `member` in the data directory, so that etcd no longer \
        finds the old database", data_dir.display())]
    #[non_exhaustive]
    LogElsewhere {
        /// The data directory.
        data_dir: PathBuf,
    },
    /// Another process on this host is replacing a member of the same cluster.
    #[error("another replacement uses the directory {}: a second process is replacing a member; \
        wait until that process has finished, or stop it", directory.display())]
    #[non_exhaustive]
    Busy {
        /// The directory of that replacement.
        directory: PathBuf,
    },
    /// A file of this machine cannot be used.
    #[error("cannot use {}; check that the volume is mounted, and that you have permission", path.display())]
    #[non_exhaustive]
    File {
        /// The file or directory.
        path: PathBuf,
        /// The reason of the operating system.
        source: io::Error,
    },
    /// The new peer URL does not fit the other members.
    #[error(transparent)]
    Members(#[from] TopologyError),
    /// The state of the cluster forbids the replacement. The plan has the reasons.
    #[error("the replacement is refused, and nothing was changed\n{0}")]
    Refused(Box<Plan>),
    /// A step has failed. Plan and run again to resume the replacement.
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
}

impl ReplacementError {
    /// Returns `true` if a check has refused the replacement before any change.
    #[must_use]
    pub const fn is_refusal(&self) -> bool {
        !matches!(self, Self::File { .. } | Self::Recovery(_))
    }
}

pub(super) fn unusable(path: &Path) -> impl FnOnce(io::Error) -> ReplacementError {
    let path = path.to_owned();
    move |source| ReplacementError::File { path, source }
}
