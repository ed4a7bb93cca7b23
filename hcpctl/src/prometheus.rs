//! The token and the CA of a Prometheus or an Alertmanager.

use std::path::PathBuf;

use anyhow::Result;
use hcp::usage::{PrometheusApi, PrometheusError};

use crate::exit::Finding;

const TOKEN_VARIABLE: &str = "HCP_PROMETHEUS_TOKEN";

/// The command must have an argument or a group with the id `prometheus`.
#[derive(clap::Args)]
pub(crate) struct PrometheusLogin {
    /// The file with the bearer token for Prometheus [default: the token in `HCP_PROMETHEUS_TOKEN`, or none]
    #[arg(long, value_name = "FILE", requires = "prometheus")]
    prometheus_token_file: Option<PathBuf>,
    /// The CA certificate of Prometheus, in PEM [default: the system's CA certificates]
    #[arg(long, value_name = "FILE", requires = "prometheus")]
    prometheus_ca_file: Option<PathBuf>,
}

impl PrometheusLogin {
    pub(crate) fn api(&self, url: &str) -> Result<PrometheusApi> {
        let wrong = |error: PrometheusError| match error {
            PrometheusError::Setting(problem) => Finding::Usage.because(problem),
            other => other.into(),
        };
        let mut api = PrometheusApi::new(url).map_err(wrong)?;
        let variable = std::env::var_os(TOKEN_VARIABLE).filter(|token| !token.is_empty());
        if let Some(file) = &self.prometheus_token_file {
            api = api.with_token_file(file).map_err(wrong)?;
        } else if let Some(token) = variable {
            api = api.with_token(&token.to_string_lossy()).map_err(wrong)?;
        }
        if let Some(file) = &self.prometheus_ca_file {
            api = api.with_ca_file(file)?;
        }
        Ok(api)
    }
}
