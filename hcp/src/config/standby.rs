//! [`StandbyConfig`]: the scheduled check that the clusters of the store could be recovered here.

use std::time::Duration;

use hcp_etcd::backup::Schedule;
use serde::Deserialize;

use super::duration;

/// The check of a standby site. It needs `store.identity_file`, which opens all backups.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StandbyConfig {
    /// The times, such as `every 6h`. Each check, also that at the start, downloads all clusters.
    #[serde(deserialize_with = "duration::read_schedule")]
    pub schedule: Schedule,
    /// The clusters to leave out, such as deleted ones.
    #[serde(default)]
    pub except: Vec<String>,
    /// The RPO. A cluster with older data is not ready. Default: `26h`, which allows daily backups.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub max_data_loss: Option<Duration>,
}
