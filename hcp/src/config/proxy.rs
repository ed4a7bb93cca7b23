//! The settings of the proxy for metrics.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use hcp_core::OPERATOR_NAMESPACE;
use kube::core::Selector;
use serde::Deserialize;

use super::{ConfigError, duration};
use crate::selector;

/// A proxy between Prometheus and the control planes. It applies the ConfigMap `sre-metric-set`.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MetricsProxyConfig {
    /// The address for Prometheus. The runtime binds it.
    pub listen: SocketAddr,
    /// The labels of the clusters. A file must have this key; `{}` selects all.
    #[serde(deserialize_with = "selector::read")]
    pub selector: Selector,
    /// The file with the bearer token that scrapers must send.
    pub token_file: PathBuf,
    /// The proxy's certificate in PEM. Only an address of loopback can do without it.
    pub certificate_file: Option<PathBuf>,
    /// The key of that certificate.
    pub key_file: Option<PathBuf>,
    /// The namespace of the ConfigMap. Default: `hypershift`.
    #[serde(default = "operator_namespace")]
    pub operator_namespace: String,
    /// The pause before these files, the rules and the targets are read again. Default: `30s`.
    #[serde(default = "interval", deserialize_with = "duration::read")]
    pub interval: Duration,
    /// Lets the rules see `le` and `quantile` as Prometheus 2 does. Default: `false`.
    #[serde(default)]
    pub prometheus2: bool,
    /// Scrapes through the API server, for a process that reaches no pod. Default: `false`.
    #[serde(default)]
    pub port_forward: bool,
    /// Asks the targets for gzip. `false` saves processor time, and multiplies the network traffic. Default: `true`.
    #[serde(default = "compression")]
    pub compression: bool,
}

impl MetricsProxyConfig {
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        let files = [&self.certificate_file, &self.key_file];
        check_tls("metrics_proxy.certificate_file", files, !self.listen.ip().is_loopback())
    }
}

/// Checks a certificate and its key. `sends_token` is `true` if a token crosses the network.
pub(super) fn check_tls(
    key: &'static str,
    files: [&Option<PathBuf>; 2],
    sends_token: bool,
) -> Result<(), ConfigError> {
    let problem = match files {
        [Some(_), Some(_)] => return Ok(()),
        [None, None] if !sends_token => return Ok(()),
        [None, None] => {
            "without TLS, the bearer token would travel as clear text; set both \
            certificate_file and key_file"
        }
        _ => "set both this and key_file",
    };
    Err(ConfigError::Setting { key, problem })
}

const fn compression() -> bool {
    true
}

fn operator_namespace() -> String {
    OPERATOR_NAMESPACE.to_owned()
}

const fn interval() -> Duration {
    Duration::from_secs(30)
}
