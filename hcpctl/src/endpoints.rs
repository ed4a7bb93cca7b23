//! The flags that reach any etcd without Kubernetes, as `etcdctl` has them.

mod variables;

use std::path::PathBuf;

use anyhow::{Context as _, Error, Result};
use hcp::etcd::{Client, ClientError, ClientOptions, DiscoveryError, Secret, Tls};

pub(crate) use self::variables::has_variables;
use self::variables::of_etcdctl;
use crate::exit::Finding;
use crate::invocation::ETCD_HEADING as HEADING;
use crate::output::note;

#[derive(clap::Args)]
pub(crate) struct Endpoints {
    /// Comma-separated client URLs of one or more etcd members; needs no kubeconfig (or `ETCDCTL_ENDPOINTS`)
    #[arg(long, value_name = "URLS", value_delimiter = ',', help_heading = HEADING)]
    #[arg(conflicts_with = "access")]
    #[arg(visible_alias = "etcd-endpoints")]
    endpoints: Vec<String>,
    /// `true` if the variables of `etcdctl` take the place of the flag.
    #[arg(skip)]
    uses_variables: bool,
}

#[derive(clap::Args)]
pub(crate) struct Credentials {
    /// The CA certificate that has signed the members' certificates, or the members' certificates themselves
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    #[arg(visible_alias = "etcd-ca-file")]
    cacert: Option<PathBuf>,
    /// The client certificate
    #[arg(long, value_name = "FILE", requires_all = ["cacert", "key"], help_heading = HEADING)]
    #[arg(visible_alias = "etcd-cert-file")]
    cert: Option<PathBuf>,
    /// The client certificate's private key
    #[arg(long, value_name = "FILE", requires = "cert", help_heading = HEADING)]
    #[arg(visible_alias = "etcd-key-file")]
    key: Option<PathBuf>,
    /// The etcd user, if etcd has authentication enabled
    #[arg(long, value_name = "NAME", requires = "password_file", help_heading = HEADING)]
    user: Option<String>,
    /// A file whose only line is the etcd user's password
    #[arg(long, value_name = "FILE", requires = "user", help_heading = HEADING)]
    password_file: Option<PathBuf>,
}

impl Endpoints {
    /// Lets `ETCDCTL_*` count, unless the command line names endpoints or a cluster.
    pub(crate) fn or_variables(self, names_cluster: bool) -> Self {
        Self {
            uses_variables: self.endpoints.is_empty() && !names_cluster && has_variables(),
            ..self
        }
    }

    /// Returns the endpoints and the options of a client. Returns `None` if nothing names endpoints.
    pub(crate) async fn settings(
        &self,
        credentials: &Credentials,
    ) -> Result<Option<(Vec<String>, ClientOptions)>> {
        let endpoints = if self.uses_variables {
            let endpoints = of_etcdctl("ENDPOINTS").unwrap_or_else(|| "127.0.0.1:2379".to_owned());
            endpoints.split(',').map(str::to_owned).collect()
        } else if self.endpoints.is_empty() {
            return Ok(None);
        } else {
            self.endpoints.clone()
        };
        let options = Box::pin(credentials.options(&endpoints, self.uses_variables)).await?;
        Ok(Some((endpoints, options)))
    }

    /// Finds the members. Returns `None` if nothing names endpoints.
    pub(crate) async fn connect(&self, credentials: &Credentials) -> Result<Option<Client>> {
        let Some((endpoints, options)) = self.settings(credentials).await? else { return Ok(None) };
        let client = Client::discover(endpoints, options).await.map_err(in_flags)?;
        for endpoint in client.failed_endpoints() {
            note(format!("warning: {endpoint}"));
        }
        Ok(Some(client))
    }
}

/// Explains a mistake in the endpoints with the flags of this program.
pub(crate) fn in_flags(error: DiscoveryError) -> Error {
    match error {
        DiscoveryError::Endpoint(error) => Finding::Usage.because(format!("--endpoints: {error}")),
        DiscoveryError::Client(ClientError::TlsMissing { url, .. }) => {
            Finding::Usage.because(format!("{url} needs --cacert, and usually --cert and --key"))
        }
        DiscoveryError::Client(ClientError::TlsUnused { url, .. }) => {
            Finding::Usage.because(format!("{url} has no TLS; write https, or leave out --cacert"))
        }
        other => other.into(),
    }
}

impl Credentials {
    pub(crate) fn tls(&self) -> Result<Option<Tls>> {
        let Some(ca) = &self.cacert else { return Ok(None) };
        Ok(Some(match self.cert.as_ref().zip(self.key.as_ref()) {
            Some((cert, key)) => Tls::from_files(ca, cert, key)?,
            None => Tls::from_ca_file(ca)?,
        }))
    }

    pub(crate) fn user(&self) -> Result<Option<(String, Secret)>> {
        let Some((name, file)) = self.user.as_ref().zip(self.password_file.as_ref()) else {
            return Ok(None);
        };
        // etcdctl takes NAME:PASSWORD, which the next command would repeat.
        if name.is_empty() || name.contains(':') {
            return Err(Finding::Usage
                .because("--user takes only a name; the password belongs in --password-file"));
        }
        Ok(Some((name.clone(), Secret::from_file(file).context("cannot use --password-file")?)))
    }

    /// Refuses the flags for a hosted cluster, which would not use them.
    pub(crate) fn check_unused(&self) -> Result<()> {
        match self.cacert {
            Some(_) => Err(Finding::Usage
                .because("a hosted cluster has its own certificates; leave out --cacert")),
            None if self.user.is_some() => Err(Finding::Usage
                .because("the etcd of a hosted cluster has no users; leave out --user")),
            None => Ok(()),
        }
    }
}
