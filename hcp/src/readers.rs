//! The readers that fill the observations of `status`: from a cluster, or from the files of a dump.

pub(crate) mod files;
pub(crate) mod live;
pub(crate) mod query;

pub(crate) type Error = Box<dyn std::error::Error + Send + Sync>;
