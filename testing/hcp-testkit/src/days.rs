//! Generated days of an etcd, and a judge of its backups and restores.
//!
//! A seed gives a [`Day`]. [`Day::play`] applies its events to a [`World`], and compares all that the world answers
//! with a ledger. [`RealWorld`] has real etcd and `hcpctl`. The page `DAYS.md` of this crate is the manual.
//!
//! This module must not call the rules of `hcp-etcd`, because it judges them.

#![expect(
    clippy::exhaustive_enums,
    clippy::exhaustive_structs,
    reason = "each world must handle every case, and fill every field"
)]

mod answer;
mod dice;
mod disasters;
mod events;
mod holdings;
mod hosts;
mod judge;
mod ledger;
mod mishaps;
mod play;
#[cfg(feature = "s3")]
mod real;
mod report;
mod routine;
mod runner;
mod user;
mod world;

pub use answer::Answer;
pub use events::{Day, Event, FIRST_HOST_SEED, FIRST_STATUS_SEED, Settings, Step};
#[cfg(feature = "s3")]
pub use real::RealWorld;
pub use report::{Fault, FaultKind, Report};
pub use runner::{in_parallel, shrink};
pub use world::{
    BIRTH_KEY, Change, Choice, Command, Contents, CopyAction, Data, DiskAction, Host, Inventory,
    Key, Kill, LEASED_KEYS, Mode, Pause, Readiness, Replace, Restore, SPARE_HOST, StoreAction,
    StoredBackup, StoredSegment, World, WorldResult,
};
