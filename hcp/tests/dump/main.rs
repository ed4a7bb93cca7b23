//! Dumps of a real API server, and the removal of secrets from them.

mod collect;
#[cfg(feature = "objects")]
mod objects;
mod redact;
