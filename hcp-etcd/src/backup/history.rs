//! Decides which data continue other data, which to restore, and which to keep. Pure.

pub(super) mod coverage;
pub(super) mod retention;
pub(super) mod timeline;
