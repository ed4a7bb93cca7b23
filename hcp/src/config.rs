//! [`Config`]: the settings of a runtime, as in a file.

mod duration;
mod inside;
mod metrics;
mod proxy;
mod rules;
mod standby;
#[cfg(test)]
mod tests;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use hcp_core::input::{Input, InputError};
use hcp_etcd::backup::{BackupError, BackupStore};
use hcp_etcd::kube::Access;
use serde::Deserialize;

pub use self::inside::InsideConfig;
pub use self::metrics::MetricsConfig;
pub use self::proxy::MetricsProxyConfig;
pub use self::rules::{BackupRule, PoolRule, RepairRule};
pub use self::standby::StandbyConfig;
use hcp_etcd::backup::StoreConfig;

/// The lowest request limit. With fewer requests a second, one probe would wait too long.
pub(crate) const LOWEST_LIMIT: u32 = 10;

/// The settings of a runtime. The default watches all clusters and their etcd, and changes nothing.
///
/// In each list, a cluster gets the first rule whose selector matches the labels of its `HostedCluster`.
///
/// ```yaml
/// metrics: {listen: 0.0.0.0:8081}
/// directory: /var/lib/hcp
/// store: {url: "s3://etcd-backups", region: eu-central-1}
/// repairs:
///   - selector: {matchLabels: {hcp/repairs: "true"}}
/// backups:
///   - {selector: {}, schedule: every 6h, retention: {daily: 14}}
/// ```
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The address of the status page and the metrics. The host binds it. Default: `127.0.0.1:8080`.
    pub listen: SocketAddr,
    /// The DNS names under which people open the status page. It always answers to `localhost` and
    /// to IP addresses. Default: none.
    pub page_hosts: Vec<String>,
    /// A second address, with only the metrics and the probes. Default: none.
    pub metrics: Option<MetricsConfig>,
    /// The limit for requests to the API server, at least 10. Leases do not count, and repairs do
    /// not wait behind other work. Default: 100.
    pub requests_per_second: u32,
    /// The directory for the snapshots that are taken before a member is replaced. Repairs need it.
    pub directory: Option<PathBuf>,
    /// The settings for the etcd of all clusters.
    pub etcd: EtcdConfig,
    /// The place of the backups.
    pub store: Option<StoreConfig>,
    /// The clusters whose etcd is repaired.
    pub repairs: Vec<RepairRule>,
    /// The clusters that are backed up.
    pub backups: Vec<BackupRule>,
    /// The clusters whose node pools are rolled out.
    pub node_pools: Vec<PoolRule>,
    /// Lets the page of a cluster try its published address. Default: `false`, because the process
    /// may have no way there.
    pub try_addresses: bool,
    /// The proxy that filters the metrics of control planes. Default: none.
    pub metrics_proxy: Option<MetricsProxyConfig>,
    /// Checks that the clusters of the store could be recovered here. Default: no check.
    pub standby: Option<StandbyConfig>,
    /// The checks inside the hosted clusters.
    pub inside: InsideConfig,
}

/// The settings for the etcd of all clusters.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct EtcdConfig {
    /// Also watches clusters that are not repaired. Default: `true`.
    pub watch: bool,
    /// The time between two probes of such a cluster. Default: `30s`.
    #[serde(deserialize_with = "duration::read")]
    pub interval: Duration,
    /// Probes such a cluster fully each time, at several times the cost. With the default `false`, a healthy cluster gets a
    /// [`HealthCheck`](hcp_etcd::HealthCheck) instead, and a full probe every ten minutes.
    pub full_probes: bool,
    /// The way to the members. Default: `auto`.
    pub access: Access,
    /// The number of clusters that replace members at the same time. If more need it, they probably have a common cause, such as a
    /// storage outage, and new volumes would not help. Default: 10.
    pub parallel_replacements: u16,
    /// Keeps the old volumes of replaced members, also if HyperShift repairs. `true` does so in all
    /// clusters, and `false` in none. Default: in the clusters that [`Config::repairs`] selects.
    pub keep_volumes: Option<bool>,
}

/// A configuration that cannot be used.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read, or has an unknown key or a wrong value.
    #[error(transparent)]
    Input(#[from] InputError),
    /// A setting is missing, or does not fit the others.
    #[error("{key}: {problem}")]
    Setting {
        /// The key, such as `store.recipients`.
        key: &'static str,
        /// The problem and its remedy.
        problem: &'static str,
    },
    /// A file that a setting names cannot be used.
    #[error("{key}: {problem}")]
    File {
        /// The key, such as `metrics_proxy.token_file`.
        key: &'static str,
        /// The problem and its remedy.
        problem: String,
    },
    /// The store cannot be opened.
    #[error(transparent)]
    Store(#[from] BackupError),
}

impl Default for Config {
    fn default() -> Self {
        Self {
            listen: (Ipv4Addr::LOCALHOST, 8080).into(),
            page_hosts: Vec::new(),
            metrics: None,
            requests_per_second: 100,
            directory: None,
            etcd: EtcdConfig::default(),
            store: None,
            repairs: Vec::new(),
            backups: Vec::new(),
            node_pools: Vec::new(),
            try_addresses: false,
            metrics_proxy: None,
            standby: None,
            inside: InsideConfig::default(),
        }
    }
}

impl Default for EtcdConfig {
    fn default() -> Self {
        Self {
            watch: true,
            interval: Duration::from_secs(30),
            full_probes: false,
            access: Access::Auto,
            parallel_replacements: 10,
            keep_volumes: None,
        }
    }
}

impl Config {
    /// Reads a file with YAML or JSON.
    ///
    /// # Errors
    /// [`ConfigError::Input`] with the line of the mistake.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, ConfigError> {
        Ok(Input::read([path])?.single()?.parse()?)
    }

    /// Reads a text with YAML or JSON.
    ///
    /// # Errors
    /// [`ConfigError::Input`] with the line of the mistake.
    pub fn from_yaml(text: &str) -> Result<Self, ConfigError> {
        Ok(Input::from_text(text).single()?.parse()?)
    }

    /// Checks that the settings fit together, and opens the store.
    pub(super) fn open(&self) -> Result<Option<BackupStore>, ConfigError> {
        let refuse = |key, problem| Err(ConfigError::Setting { key, problem });
        if !self.repairs.is_empty() && self.directory.is_none() {
            return refuse(
                "directory",
                "repairs need a directory for the snapshots that are taken \
                before an etcd member is replaced; set this to the path of a writable directory",
            );
        }
        if !self.backups.is_empty() && self.store.is_none() {
            return refuse("store", "backups need a store; set store.url");
        }
        if self.backups.iter().any(|rule| rule.whole) {
            if !cfg!(feature = "runbooks") {
                return refuse(
                    "backups.whole",
                    "backups that include the cluster's objects and keys need the Cargo feature \
                    runbooks of the crate hcp; build this program with that feature",
                );
            }
            if self
                .store
                .iter()
                .all(|store| store.recipients.is_empty() && store.recipients_file.is_none())
            {
                return refuse(
                    "store.recipients",
                    "backups with whole: true contain the cluster's Secrets, and must be \
                     encrypted; name a public age key",
                );
            }
        }
        if !self.backups.iter().all(BackupRule::has_usable_period) {
            return refuse(
                "backups.continuous_period",
                "must be at most 1m, and is allowed only together with the setting continuous in \
                 the same rule",
            );
        }
        let cannot_read = |store: &StoreConfig| {
            let is_encrypted = !store.recipients.is_empty() || store.recipients_file.is_some();
            is_encrypted && !store.plain_snapshots && store.identity_file.is_none()
        };
        if self.backups.iter().any(|rule| rule.drill.is_some())
            && self.store.iter().any(cannot_read)
        {
            return refuse(
                "backups.drill",
                "a drill (a test restore) must decrypt the backup; set store.identity_file",
            );
        }
        if self.standby.is_some() && !cfg!(feature = "runbooks") {
            return refuse("standby", "to use this key, build hcp with Cargo feature runbooks");
        }
        if self.standby.is_some() && self.store.iter().all(|store| store.identity_file.is_none()) {
            return refuse(
                "standby",
                "the check whether clusters can be recovered here must decrypt the backups; set \
                 store.identity_file",
            );
        }
        if self.etcd.parallel_replacements == 0 {
            return refuse(
                "etcd.parallel_replacements",
                "with 0, no etcd member could ever be replaced; set at least 1",
            );
        }
        if self.requests_per_second < LOWEST_LIMIT {
            return refuse(
                "requests_per_second",
                "the limit is too low for even one probe of etcd; set at least 10",
            );
        }
        self.check_metrics()?;
        self.metrics_proxy.iter().try_for_each(MetricsProxyConfig::check)?;
        Ok(self.store.as_ref().map(StoreConfig::open).transpose()?)
    }
}
