//! The connection to object stores: HTTP, proxies, credentials and retries.

pub(super) mod container;
pub(super) mod crypto;
pub(super) mod environment;
pub(super) mod file_threads;
pub(super) mod followed;
pub(super) mod http;
pub(super) mod profile;
pub(super) mod progress;
pub(super) mod proxy;
pub(super) mod retries;
pub(super) mod s3;
