//! [`UpgradeRecord`]: the note that a run leaves on each cluster that it upgrades.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::api::HostedCluster;
use crate::version::ReleaseVersion;

const FORMAT: u32 = 1;

/// The goal of the last upgrade that a run began. It has no steps: they follow from the objects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UpgradeRecord {
    format: u32,
    /// The version before the upgrade.
    pub from: ReleaseVersion,
    /// The target.
    pub to: ReleaseVersion,
    /// The time of the first step.
    pub started: Timestamp,
    /// The time at which a run saw the cluster and all its pools healthy with the target.
    pub finished: Option<Timestamp>,
}

/// The annotation [`UpgradeRecord::ANNOTATION`] cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "it is not known whether the last upgrade has finished: the annotation {}, which records its \
     target and times, is damaged, or is not in format version {FORMAT}",
    UpgradeRecord::ANNOTATION
)]
#[non_exhaustive]
pub struct UnreadableRecord;

impl UpgradeRecord {
    /// The annotation of the `HostedCluster` that holds the record as JSON.
    pub const ANNOTATION: &str = "hcp/upgrade";

    /// Creates the record of an upgrade that begins.
    #[must_use]
    pub const fn new(from: ReleaseVersion, to: ReleaseVersion, started: Timestamp) -> Self {
        Self { format: FORMAT, from, to, started, finished: None }
    }

    /// Reads the record of a cluster, if it has one.
    ///
    /// # Errors
    ///
    /// Returns an error if the annotation is damaged, or has a newer format.
    pub fn of(cluster: &HostedCluster) -> Result<Option<Self>, UnreadableRecord> {
        let text = cluster.metadata.annotations.as_ref().and_then(|all| all.get(Self::ANNOTATION));
        let Some(text) = text else { return Ok(None) };
        let record = serde_json::from_str::<Self>(text).ok().filter(|it| it.format == FORMAT);
        record.map(Some).ok_or(UnreadableRecord)
    }
}
