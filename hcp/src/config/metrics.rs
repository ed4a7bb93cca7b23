//! The settings of the address for metrics and probes.

use std::net::SocketAddr;
use std::path::PathBuf;

use serde::Deserialize;

use super::proxy::check_tls;
use super::{Config, ConfigError};

/// An address that serves only `/metrics`, `/livez` and `/readyz`. Prometheus then needs no access
/// to the status page, which has no login.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MetricsConfig {
    /// The address. The runtime binds it.
    pub listen: SocketAddr,
    /// The file with the bearer token for `/metrics`. The probes need none. Default: no token.
    pub token_file: Option<PathBuf>,
    /// The certificate in PEM. A token needs it, except on loopback. Default: no TLS.
    pub certificate_file: Option<PathBuf>,
    /// The key of that certificate.
    pub key_file: Option<PathBuf>,
}

impl MetricsConfig {
    /// Serves plain HTTP at this address, without a token.
    #[must_use]
    pub const fn new(listen: SocketAddr) -> Self {
        Self { listen, token_file: None, certificate_file: None, key_file: None }
    }
}

impl Config {
    pub(super) fn check_metrics(&self) -> Result<(), ConfigError> {
        let Some(metrics) = &self.metrics else { return Ok(()) };
        let port = metrics.listen.port();
        let proxy_port = self.metrics_proxy.as_ref().map(|proxy| proxy.listen.port());
        if port != 0 && (port == self.listen.port() || Some(port) == proxy_port) {
            let problem = "this port is already used by listen (the status page) or by \
                metrics_proxy.listen; choose another port";
            return Err(ConfigError::Setting { key: "metrics.listen", problem });
        }
        let sends_token = metrics.token_file.is_some() && !metrics.listen.ip().is_loopback();
        let files = [&metrics.certificate_file, &metrics.key_file];
        check_tls("metrics.certificate_file", files, sends_token)
    }
}
