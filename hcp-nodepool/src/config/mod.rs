//! The objects that decide what runs on the nodes of a pool.

mod check;
mod document;
mod error;
pub(crate) mod fields;
mod hypershift_hash;
mod ignition;
mod kinds;
mod kubelet;
mod manifests;
mod object;
mod rule;
mod shape;
mod state;

pub use check::check_config;
pub(crate) use document::Document;
pub use error::ConfigError;
pub use hypershift_hash::hypershift_hash;
pub(crate) use kinds::PERFORMANCE_PROFILE;
pub use manifests::Manifests;
pub(crate) use object::{Object, Reach};
pub use rule::ManifestRule;
pub(crate) use shape::Mistake;
pub(crate) use state::State;
