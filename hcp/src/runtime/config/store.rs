//! [`StoreConfig`] belongs to `hcp-etcd`, and keeps its path in this crate.

pub use hcp_etcd::backup::StoreConfig;
