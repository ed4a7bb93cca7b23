//! [`BackupGap`]: the parts of a hosted cluster that its backups lack.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A part of a hosted cluster that a backup lacks. It prints with its remedy.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "id", rename_all = "kebab-case")]
pub enum BackupGap {
    /// KubeVirt keeps the persistent volumes of the cluster's users on the management cluster.
    UserVolumes {
        /// The control-plane namespace, which has their claims.
        namespace: String,
    },
    /// The client must not read the Agents, so a whole backup has none.
    Hosts {
        /// The namespace of the Agents.
        namespace: String,
    },
}

impl fmt::Display for BackupGap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UserVolumes { namespace } => write!(
                f,
                "The hosted cluster's persistent volumes are stored in PersistentVolumeClaims in \
                 namespace {namespace} of the management cluster, and hcp does not back them up. Save \
                 and restore them with OADP (Velero)."
            ),
            Self::Hosts { namespace } => write!(
                f,
                "The backup lacks the bare-metal hosts, so a recovery cannot adopt them. Grant the \
                 account that takes the backups get and list for agents, infraenvs, nmstateconfigs, \
                 baremetalhosts and secrets in namespace {namespace}."
            ),
        }
    }
}
