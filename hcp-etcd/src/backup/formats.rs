//! The stored formats, their encodings and keys, and the errors.

pub(super) mod ancestry;
pub(super) mod attachment;
pub(super) mod batch;
pub(super) mod chain;
pub(super) mod changes;
pub(super) mod clock_watch;
pub(super) mod codec;
pub(super) mod copies;
pub(super) mod distrust;
pub(super) mod error;
pub(super) mod findings;
pub(super) mod imported;
#[cfg(any(feature = "age", feature = "signatures"))]
pub(super) mod key_file;
#[cfg(feature = "age")]
pub(super) mod keys;
pub(super) mod last_proof;
pub(super) mod listing;
pub(super) mod loss;
pub(super) mod manifest;
pub(super) mod moment;
pub(super) mod orphan;
pub(super) mod pipe;
pub(super) mod refusal;
pub(super) mod run;
pub(super) mod sample;
pub(super) mod settings;
pub(super) mod signatures;
#[cfg(feature = "signatures")]
pub(super) mod signing_keys;
pub(super) mod step;
pub(super) mod summary;
pub(super) mod trail;
pub(super) mod unpack;
pub(super) mod warning;
