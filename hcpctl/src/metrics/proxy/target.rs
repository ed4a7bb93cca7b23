//! The flags that reach the target of the proxy.

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp_metrics::proxy::{Target, TargetTls};

use crate::exit::Finding;
use crate::output::note;

#[derive(clap::Args)]
pub(super) struct TargetFlags {
    /// The target, such as `http://127.0.0.1:9100/metrics`
    url: String,
    /// The CA of a target with https, or its self-signed certificate
    #[arg(long, value_name = "FILE")]
    target_ca_file: Option<PathBuf>,
    /// The name in the target's certificate [default: the host of the URL]
    #[arg(long, value_name = "NAME", requires = "target_ca_file")]
    target_server_name: Option<String>,
    /// A client certificate for the target
    #[arg(long, value_name = "FILE", requires_all = ["target_ca_file", "target_key_file"])]
    target_cert_file: Option<PathBuf>,
    /// The key of that certificate
    #[arg(long, value_name = "FILE", requires = "target_cert_file")]
    target_key_file: Option<PathBuf>,
    /// A bearer token for the target
    #[arg(long, value_name = "FILE", conflicts_with_all = ["target_user", "target_password_file"])]
    target_token_file: Option<PathBuf>,
    /// The user for basic authentication at the target
    #[arg(long, value_name = "NAME", requires = "target_password_file")]
    target_user: Option<String>,
    /// A file whose only line is the password of that user
    #[arg(long, value_name = "FILE", requires = "target_user")]
    target_password_file: Option<PathBuf>,
}

impl TargetFlags {
    /// Returns the target. `listen` is the address at which the proxy passes its metrics on.
    pub(super) fn target(&self, listen: SocketAddr) -> Result<Target> {
        let mut target = Target::new(&self.url)?;
        if let Some(ca) = &self.target_ca_file {
            let tls = match (&self.target_cert_file, &self.target_key_file) {
                (Some(certificate), Some(key)) => TargetTls::from_files(ca, certificate, key)?,
                _ => TargetTls::from_ca_file(ca)?,
            };
            target = target.with_tls(tls);
        } else if self.url.starts_with("https:") {
            return Err(Finding::Usage.because("a target with https needs --target-ca-file"));
        }
        if let Some(name) = &self.target_server_name {
            target = target.with_server_name(name)?;
        }
        if let Some(file) = &self.target_token_file {
            target = target.with_token_file(file).context("cannot use --target-token-file")?;
        }
        if let (Some(user), Some(file)) = (&self.target_user, &self.target_password_file) {
            let failed = "cannot use the login of --target-user and --target-password-file";
            target = target.with_basic_auth_file(user, file).context(failed)?;
        }
        let credentials = [
            ("token", &self.target_token_file),
            ("password", &self.target_password_file),
            ("client certificate", &self.target_cert_file),
        ];
        for (name, file) in credentials {
            if file.is_some() && !listen.ip().is_loopback() {
                note(format!(
                    "warning: anyone who can connect to the --listen address can read the \
                     target's metrics without having the target's {name}"
                ));
            }
        }
        Ok(target)
    }
}
