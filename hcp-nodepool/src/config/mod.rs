//! The objects that decide what runs on the nodes of a pool.

mod document;
mod error;
pub(crate) mod fields;
mod hypershift_hash;
mod manifests;
mod object;
mod state;

pub(crate) use document::Document;
pub use error::ConfigError;
pub use hypershift_hash::hypershift_hash;
pub use manifests::Manifests;
pub(crate) use object::{Object, Reach};
pub(crate) use state::State;
