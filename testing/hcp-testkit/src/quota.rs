//! Fills a cluster up to its space quota.

use etcd_client::Error;

use crate::{EtcdCluster, TestkitError};

const KEY: &str = "fill";
/// The size of a value in bytes. etcd accepts requests up to 1.5 MiB.
const VALUE_BYTES: usize = 1_000_000;
/// The largest number of writes. It is far more than necessary for a quota of 16 MiB, which tests should use.
const MOST_WRITES: usize = 4000;

impl EtcdCluster {
    /// Writes until the cluster reaches its space quota and refuses writes (`NOSPACE`).
    ///
    /// # Errors
    /// [`TestkitError`] if the quota is not reached.
    pub async fn fill_quota(&self) -> Result<(), TestkitError> {
        let mut client = self.client(0).await?;
        let value = vec![b'x'; VALUE_BYTES];
        for _ in 0..MOST_WRITES {
            match client.put(KEY, value.clone(), None).await {
                Ok(_) => {}
                Err(Error::GRpcStatus(status)) if status.message().contains("space exceeded") => {
                    return Ok(());
                }
                Err(error) => return Err(TestkitError::call("Put", self.name(0))(error)),
            }
        }
        Err(TestkitError::Unexpected(
            "the quota was not reached; build the cluster with `quota_bytes`".into(),
        ))
    }
}
