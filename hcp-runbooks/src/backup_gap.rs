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
                "The persistent volumes of the cluster's users are claims in namespace {namespace} \
                 of its management cluster, and in no backup of hcp. Save and restore them with \
                 OADP (Velero)."
            ),
            Self::Hosts { namespace } => write!(
                f,
                "The backup lacks the hosts, so a recovery cannot adopt them. Allow get and list \
                 for agents, infraenvs, nmstateconfigs, baremetalhosts and secrets in namespace \
                 {namespace}."
            ),
        }
    }
}
