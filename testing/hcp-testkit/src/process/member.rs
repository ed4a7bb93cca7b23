//! [`LocalMember`]: the settings of one member.

use std::ffi::OsString;
use std::path::PathBuf;

use hcp_etcd::MemberName;

/// One member that runs on this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::exhaustive_structs, reason = "tests make it")]
pub struct LocalMember {
    /// The name (`--name`).
    pub name: MemberName,
    /// The data directory (`--data-dir`). Data that are set aside move to directories beside it.
    pub data_dir: PathBuf,
    /// The other flags, which are the same at every start: URLs, TLS files, quota.
    pub args: Vec<OsString>,
}
