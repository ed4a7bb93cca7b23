//! [`RestoreMember`]: the name and the place of a member in a restore.

use std::path::PathBuf;

use crate::topology::{EtcdUrl, MemberName, TopologyError};

/// A member of the restored cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RestoreMember {
    /// The member's name (`etcd --name`).
    pub name: MemberName,
    /// The URL for the other members (`etcd --initial-advertise-peer-urls`).
    pub peer_url: EtcdUrl,
    /// The member's data directory (`etcd --data-dir`). It may contain data, or be missing. The member must keep its
    /// log there, too, so start it without `--wal-dir`.
    pub data_dir: PathBuf,
}

impl RestoreMember {
    /// Creates a member from text.
    ///
    /// # Errors
    ///
    /// [`TopologyError`] if etcd cannot use the name or the URL.
    pub fn new(
        name: &str,
        peer_url: &str,
        data_dir: impl Into<PathBuf>,
    ) -> Result<Self, TopologyError> {
        let (name, peer_url) = (MemberName::new(name)?, peer_url.parse()?);
        Ok(Self { name, peer_url, data_dir: data_dir.into() })
    }
}
