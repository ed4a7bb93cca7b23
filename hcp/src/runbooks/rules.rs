//! The pure decisions that all runbooks share.

pub(crate) mod fitness;
pub(crate) mod refill;
pub(crate) mod repairs;
pub(crate) mod space;
pub(crate) mod workloads;
