//! [`Backup`]: the manifest of a backup, and the names of its files.

use std::fmt;
use std::time::Duration;

use jiff::Timestamp;
use object_store::path::Path;
use serde::{Deserialize, Serialize};

use crate::snapshot::{EncryptionKey, Sha256Digest};
use crate::time::{after, whole_seconds};
use crate::topology::{ClusterId, MemberName};

use super::BackupError;

/// The format that this version writes. Raise it if an older version would misread a manifest.
pub(super) const FORMAT: u32 = 1;
/// The greatest difference between two clocks that count as right, as for S3.
const CLOCKS_DIFFER: Duration = Duration::from_secs(15 * 60);

/// A backup that is in its store: its snapshot was read back and has the right SHA-256.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backup {
    pub(super) format: u32,
    /// The name of the cluster in the store.
    pub cluster: String,
    /// The backup contains every write that was acknowledged before this time.
    pub time: Timestamp,
    /// The id of the etcd cluster.
    pub cluster_id: ClusterId,
    /// The id that OpenShift gave the cluster: `spec.clusterID` of its `HostedCluster`. `None` if the cluster has no id
    /// yet, or if etcd belongs to something else.
    #[serde(default)]
    pub openshift_id: Option<String>,
    /// The value of [`Position::born`](crate::health::Position::born). If a later backup has another one, etcd has lost its
    /// data, and has started again.
    #[serde(default)]
    pub born: Option<u64>,
    /// The revision of the store.
    pub revision: u64,
    /// The number of keys.
    pub keys: u64,
    /// The size of the file in bytes.
    pub size: u64,
    /// The SHA-256 of the file, as `sha256sum` prints it.
    pub sha256: Sha256Digest,
    /// The member that the snapshot was taken from.
    pub member: MemberName,
    /// The member's version of etcd.
    pub etcd_version: String,
    /// The Kubernetes encryption keys without which some values cannot be read.
    pub encryption_keys: Vec<EncryptionKey>,
    /// The encryption keys that are not known to be saved. Without them, the backup is incomplete.
    pub unsaved_keys: Vec<EncryptionKey>,
    /// The name of the snapshot file, beside the manifest.
    pub file: String,
}

impl Backup {
    /// Returns `false` if the backup belongs to another OpenShift cluster than the one with this id.
    #[must_use]
    pub fn may_be_of(&self, openshift_id: Option<&str>) -> bool {
        self.openshift_id.as_deref().zip(openshift_id).is_none_or(|(own, other)| own == other)
    }

    /// Returns `true` if the clock was wrong when the backup was taken, or is wrong now.
    pub(super) fn is_from_future(&self, now: Timestamp) -> bool {
        self.time > after(now, CLOCKS_DIFFER)
    }

    pub(super) fn path(&self) -> Path {
        directory(&self.cluster).join(self.file.as_str())
    }

    pub(super) fn manifest_path(&self) -> Path {
        let slot = self.file.split('-').next().unwrap_or_default();
        directory(&self.cluster).join(format!("{slot}.json"))
    }

    /// Parses the manifest that is stored as `object`.
    pub(super) fn parse(json: &[u8], object: &Path) -> Result<Self, BackupError> {
        #[derive(Deserialize)]
        struct Header {
            format: u32,
        }
        let broken = |error| BackupError::Manifest {
            object: object.to_string(),
            problem: format!("is no manifest ({error})"),
        };
        let Header { format } = serde_json::from_slice(json).map_err(broken)?;
        if format > FORMAT {
            return Err(BackupError::NewerFormat { object: object.to_string(), format });
        }
        serde_json::from_slice(json).map_err(broken)
    }
}

/// Returns the directory of a cluster in the store.
pub(super) fn directory(cluster: &str) -> Path {
    Path::from(cluster)
}

/// Returns the beginning of the names of a backup's files. `slot` is the time at which the backup was due.
pub(super) fn stem(slot: Timestamp) -> String {
    slot.strftime("%Y%m%dT%H%M%S%.3fZ").to_string()
}

/// Returns the [`stem`] in the name of a file, or `None` if the file does not belong to a backup.
pub(super) fn stem_of(file: &Path) -> Option<&str> {
    let pattern = b"00000000T000000.000Z";
    let (stem, rest) = file.filename()?.split_at_checked(pattern.len())?;
    let fits = |(byte, expected): (u8, &u8)| {
        byte == *expected || (*expected == b'0' && byte.is_ascii_digit())
    };
    let is_known = match file.extension()? {
        ending @ ("json" | "claim") => rest.strip_prefix('.') == Some(ending),
        "db" => u64::from_str_radix(rest.strip_prefix('-')?.strip_suffix(".db")?, 16).is_ok(),
        _ => false,
    };
    (is_known && stem.bytes().zip(pattern).all(fits)).then_some(stem)
}

impl fmt::Display for Backup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cluster, revision, keys, size, .. } = self;
        let time = whole_seconds(self.time);
        // Tenths of a megabyte are rounded up, so that a small backup does not have 0.0 MB.
        let tenths = size.div_ceil(100_000);
        write!(f, "{cluster} at {time}: revision {revision}, {keys} keys, ")?;
        write!(f, "{}.{} MB, verified by reading it back", tenths / 10, tenths % 10)?;
        self.openshift_id.iter().try_for_each(|id| write!(f, ", of OpenShift cluster {id}"))?;
        if self.unsaved_keys.is_empty() {
            return Ok(());
        }
        f.write_str("\n  INCOMPLETE: some values cannot be read without the encryption key")?;
        self.unsaved_keys
            .iter()
            .try_for_each(|key| write!(f, " {} ({})", key.name, key.provider))?;
        f.write_str("; save it, and name it with `BackupStore::with_saved_keys`")
    }
}
