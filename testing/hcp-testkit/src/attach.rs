//! [`AttachConfig`]: the description of a running cluster, with which another process can use it.

use std::path::{Path, PathBuf};

use hcp_etcd::{MemberName, Topology};
use serde::{Deserialize, Serialize};

use crate::TestkitError;
use crate::process::{LocalMember, LocalMembers};

/// The description of a running cluster. Pass it to another process as JSON, for example with [`AttachConfig::save`].
///
/// It contains the paths of private keys, but never the keys.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttachConfig {
    /// The path of the etcd program.
    pub etcd: PathBuf,
    /// The directory with the records, logs and locks of the members.
    pub runtime_dir: PathBuf,
    /// The names and URLs of the members.
    pub topology: Topology,
    /// The data directory and the flags of each member.
    pub members: Vec<AttachMember>,
    /// The certificate files for clients, or `None` if the cluster has no TLS.
    pub client_tls: Option<ClientTls>,
    /// A directory for snapshots.
    pub snapshots_dir: PathBuf,
}

/// The data directory and the flags of one member.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttachMember {
    /// The name.
    pub name: MemberName,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The flags, which are the same at every start.
    pub args: Vec<String>,
}

/// The certificate files of a client, in PEM format.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientTls {
    /// The certificate of the authority that signed the members' certificates.
    pub ca: PathBuf,
    /// The client's certificate.
    pub cert: PathBuf,
    /// The client's private key.
    pub key: PathBuf,
}

impl AttachConfig {
    /// Returns a supervisor of these members. It reads their state from the runtime directory.
    #[must_use]
    pub fn control(&self) -> LocalMembers {
        let members = self.members.iter().map(|member| LocalMember {
            name: member.name.clone(),
            data_dir: member.data_dir.clone(),
            args: member.args.iter().map(Into::into).collect(),
        });
        LocalMembers::new(&self.etcd, &self.runtime_dir, &self.topology, members.collect())
    }

    /// Writes the description as JSON.
    ///
    /// # Errors
    /// [`TestkitError`] if the file cannot be written.
    pub fn save(&self, file: &Path) -> Result<(), TestkitError> {
        let json = serde_json::to_vec_pretty(self).map_err(std::io::Error::from);
        json.and_then(|json| std::fs::write(file, json)).map_err(TestkitError::io("write", file))
    }

    /// Reads a file that [`AttachConfig::save`] wrote.
    ///
    /// # Errors
    /// [`TestkitError`] if the file cannot be read.
    pub fn load(file: &Path) -> Result<Self, TestkitError> {
        crate::pki::install_crypto_provider();
        std::fs::read(file)
            .and_then(|json| serde_json::from_slice(&json).map_err(std::io::Error::from))
            .map_err(TestkitError::io("read", file))
    }
}
