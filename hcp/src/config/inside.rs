//! [`InsideConfig`]: the checks of all hosted clusters from their users' side.

use std::time::Duration;

use serde::Deserialize;

use super::duration;

/// The checks inside the hosted clusters. They only read, and need the permission to get the Secret
/// `service-network-admin-kubeconfig`. Without it, the status names them as not checked.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct InsideConfig {
    /// Default: `true`.
    pub check: bool,
    /// The time between two checks of a cluster. After a finding, it is a fifth. Default: `10m`.
    #[serde(deserialize_with = "duration::read")]
    pub interval: Duration,
}

impl Default for InsideConfig {
    fn default() -> Self {
        Self { check: true, interval: Duration::from_secs(10 * 60) }
    }
}
