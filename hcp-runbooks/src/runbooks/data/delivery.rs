//! [`Delivery`]: the way of a backup from its store to the members of etcd.

use serde::{Deserialize, Serialize};

/// The way in which the members get a backup. Each member verifies the digest of what arrives.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Delivery {
    /// [`PresignedUrl`](Self::PresignedUrl) for a plain backup in S3, because the line of a
    /// laptop is slow. Otherwise [`ApiServer`](Self::ApiServer).
    #[default]
    Auto,
    /// This process reads the store, and sends the data through `pods/exec`. This works with every
    /// store. A transfer that breaks continues where it has stopped.
    ApiServer,
    /// The members download the backup themselves. It must be in S3, neither compressed nor encrypted.
    PresignedUrl,
}
