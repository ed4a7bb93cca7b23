//! Verified backups of clusters, in a directory, S3, Azure Blob Storage or Google Cloud Storage.
//!
//! ```no_run
//! use hcp_etcd::Client;
//! use hcp_etcd::backup::{BackupStore, S3Config};
//! use hcp_etcd::snapshot::RestoreMember;
//!
//! # async fn example(client: Client, members: Vec<RestoreMember>) -> Result<(), Box<dyn std::error::Error>> {
//! let mut config = S3Config::new("etcd-backups", "eu-central-1");
//! config.kms_key = Some("arn:aws:kms:eu-central-1:123456789012:key/etcd".into());
//! let store = BackupStore::s3(&config)?; // or BackupStore::directory("/backups")
//!
//! let backup = store.take("clusters/prod", &client).await?;
//! println!("{backup}");
//!
//! let listing = store.listing("clusters/prod").await?;
//! let newest = listing.newest()?.ok_or("the cluster has no backup")?;
//! store.restore(newest, &members).await?; // all members, one new cluster
//! # Ok(())
//! # }
//! ```
//!
//! A backup consists of a snapshot and a manifest. The manifest is written last, after the snapshot was read back.
//! Files without a manifest are not a backup. A killed process may leave such files, and [`BackupStore::prune`] deletes
//! them.
//!
//! A [`Protector`] does all the regular work for one etcd, and a [`HostRestore`] brings it back.
//! [`Backups`] takes backups on a [`Schedule`], and a [`Recorder`] stores the changes between them. [`BackupStore::drill`] restores a backup into a real etcd, and compares
//! the two. [`BackupStore::import`] makes a backup from a file. The features `compression`, `age` and `signatures`
//! add zstd, encryption and signatures.
//!
//! # Compress and encrypt
//!
//! ```no_run
//! # #[cfg(all(feature = "age", feature = "compression"))]
//! # async fn example(client: hcp_etcd::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp_etcd::backup::{BackupStore, Identities, Recipients};
//!
//! let store = BackupStore::directory("/backups")?
//!     .with_compression()
//!     .with_recipients(Recipients::read("recipients.txt")?);
//! let backup = store.take("clusters/prod", &client).await?; // needs no private key
//!
//! let store = store.with_identities(Identities::read("key.txt")?);
//! println!("{}", store.drill(&backup).await?);
//! # Ok(())
//! # }
//! ```
//!
//! # Restore a cluster in place
//!
//! 1. Call [`hands_off`](crate::recovery::hands_off) with a reason, so that no monitor acts.
//! 2. Stop all members, and call [`BackupStore::restore`].
//! 3. Start all members with the names and peer URLs that you gave, and disarm alarms.
//! 4. Call [`Executor::accept_cluster`](crate::recovery::Executor::accept_cluster) until it succeeds: the cluster needs its
//!    quorum first.
//! 5. Call `hands_off` with `None`. Delete the old data when the cluster serves.
//!
//! Backups are hashed completely. In a build without optimization, that takes minutes, so set `opt-level = 3` for `ring` and `crc32c` in
//! `[profile.dev.package]`.
//!
//! # S3
//!
//! The credentials need `s3:PutObject`, `s3:GetObject`, `s3:ListBucket`, `s3:DeleteObject` and
//! `s3:AbortMultipartUpload`. [`BackupStore::try_out`] tries them, and finds out if the server honours `If-None-Match`.
//!
//! Give the bucket a lifecycle rule that aborts incomplete multipart uploads after a day. [`BackupStore::prune`] cannot
//! see the parts that a killed process has sent.

mod attachment;
#[cfg(feature = "azure")]
mod azure;
mod codec;
mod config;
mod continuous;
mod crypto;
mod drill;
mod drills;
mod endurance;
mod environment;
mod error;
mod findings;
#[cfg(feature = "gcs")]
mod gcs;
mod growing;
mod http;
mod imported;
mod janitor;
#[cfg(any(feature = "age", feature = "signatures"))]
mod key_file;
#[cfg(feature = "age")]
mod keys;
mod listing;
mod loss;
mod manifest;
#[cfg(feature = "metrics")]
pub(crate) mod metrics;
mod pipe;
mod profile;
mod progress;
#[cfg(feature = "metrics")]
mod protector;
mod proxy;
pub(crate) mod restore;
mod retention;
mod retries;
mod s3;
mod schedule;
mod scheduler;
mod scratch;
mod signatures;
#[cfg(feature = "signatures")]
mod signing_keys;
mod source;
mod store;
mod summary;
mod tail;
mod unpack;
mod versions;

pub use attachment::Attachment;
#[cfg(feature = "azure")]
pub use azure::AzureConfig;
pub use config::StoreConfig;
pub use continuous::{
    ChangeKind, Changes, Folded, Moment, Recorded, RecordedChange, Recorder, Recording,
    SegmentCheck, Span, UnprovedSeam, Unusable,
};
pub use drill::Drill;
pub use drills::{DrillState, Drills};
pub use error::BackupError;
pub use findings::{Checked, StoreTrial, Unchecked, Weakening};
#[cfg(feature = "gcs")]
pub use gcs::GcsConfig;
pub use imported::{Archive, ImportOptions, ImportProblem, Imported, ImportedKind};
#[cfg(feature = "age")]
pub use keys::{Identities, Recipients};
pub use listing::{Flaw, Flawed, Listing};
pub use loss::Loss;
pub use manifest::Backup;
#[cfg(feature = "metrics")]
pub use protector::{Problem, ProblemReason, ProtectError, Protection, Protector};
pub use restore::{
    HostOptions, HostRestore, HostRestored, RestoreRefusal, RestoreRequest, Survivor,
};
pub use retention::Retention;
pub use s3::S3Config;
pub use schedule::Schedule;
pub use scheduler::Backups;
pub use scratch::Scratch;
#[cfg(feature = "signatures")]
pub use signing_keys::{SigningKey, TrustedKeys};
pub use store::{BackupStore, Chosen, DataChoice, FoldRecipe, LocalFold};
pub use summary::BackupSummary;
pub use tail::{Tail, send_tail};
