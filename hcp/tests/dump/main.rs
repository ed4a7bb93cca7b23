//! Dumps of a real API server, and the removal of secrets from them.

mod collect;
mod redact;
