//! Compressed and encrypted stores. The key was made for these tests, and protects nothing.

use std::path::Path;

use hcp::etcd::backup::BackupStore;

pub(crate) const RECIPIENT: &str = "age1y9nwp56g0wsny8q5ma2mh47gk7xr7dlkxsdf0wqt5jmynr22hddsp00zdw";
pub(crate) const IDENTITY: &str =
    "AGE-SECRET-KEY-1TYLDKAJ6TMKVXTPS0E9T8WDTD4860EGMD4WFEKN0YM2L9MPL2AEQR6QSDL";

/// Returns the store of a process that takes backups, and has no private key.
pub(crate) fn writing(directory: &Path) -> BackupStore {
    BackupStore::directory(directory)
        .unwrap()
        .with_compression()
        .with_recipients(RECIPIENT.parse().unwrap())
}

pub(crate) fn reading(directory: &Path) -> BackupStore {
    writing(directory).with_identities(IDENTITY.parse().unwrap())
}
