//! The flags that reach any etcd without Kubernetes, as `etcdctl` has them.

use std::path::PathBuf;

use anyhow::Result;
use hcp::etcd::{Client, ClientError, ClientOptions, DiscoveryError, Tls};

use crate::exit::Exit;
use crate::output::note;

const HEADING: &str = "Any etcd";

#[derive(clap::Args)]
pub(crate) struct Endpoints {
    /// Client URLs of one or more members of etcd, with commas; needs no kubeconfig
    #[arg(long, value_name = "URLS", value_delimiter = ',', help_heading = HEADING)]
    #[arg(conflicts_with = "access")]
    endpoints: Vec<String>,
}

#[derive(clap::Args)]
pub(crate) struct TlsFiles {
    /// The CA that has signed the certificates of the members
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    cacert: Option<PathBuf>,
    /// The client certificate
    #[arg(long, value_name = "FILE", requires_all = ["cacert", "key"], help_heading = HEADING)]
    cert: Option<PathBuf>,
    /// The key of the client certificate
    #[arg(long, value_name = "FILE", requires = "cert", help_heading = HEADING)]
    key: Option<PathBuf>,
}

impl Endpoints {
    /// Finds the members. Returns `None` without `--endpoints`.
    pub(crate) async fn connect(&self, files: &TlsFiles) -> Result<Option<Client>> {
        if self.endpoints.is_empty() {
            return Ok(None);
        }
        let options =
            files.read()?.into_iter().fold(ClientOptions::default(), ClientOptions::with_tls);
        let client =
            Client::discover(&self.endpoints, options).await.map_err(|error| match error {
                DiscoveryError::Endpoint(error) => {
                    Exit::Usage.because(format!("--endpoints: {error}"))
                }
                DiscoveryError::Client(ClientError::TlsMissing { url, .. }) => Exit::Usage
                    .because(format!("{url} needs --cacert, and usually --cert and --key")),
                DiscoveryError::Client(ClientError::TlsUnused { url, .. }) => Exit::Usage
                    .because(format!("{url} has no TLS; write https, or leave out --cacert")),
                other => other.into(),
            })?;
        for endpoint in client.failed_endpoints() {
            note(format!("warning: {endpoint}"));
        }
        Ok(Some(client))
    }

    /// Returns the flags as they were given, for the next command.
    pub(crate) fn words(&self, files: &TlsFiles) -> String {
        format!("--endpoints {}{}", self.endpoints.join(","), files.words())
    }
}

impl TlsFiles {
    pub(crate) fn read(&self) -> Result<Option<Tls>> {
        let Some(ca) = &self.cacert else { return Ok(None) };
        Ok(Some(match self.cert.as_ref().zip(self.key.as_ref()) {
            Some((cert, key)) => Tls::from_files(ca, cert, key)?,
            None => Tls::from_ca_file(ca)?,
        }))
    }

    /// Refuses the flags for a hosted cluster, which would not use them.
    pub(crate) fn check_unused(&self) -> Result<()> {
        match self.cacert {
            Some(_) => Err(Exit::Usage
                .because("a hosted cluster has its own certificates; leave out --cacert")),
            None => Ok(()),
        }
    }

    /// Returns the flags as they were given, each after a space.
    pub(crate) fn words(&self) -> String {
        let flags = [("cacert", &self.cacert), ("cert", &self.cert), ("key", &self.key)];
        let given = flags.into_iter().filter_map(|(flag, file)| {
            file.as_ref().map(|file| format!(" --{flag} {}", file.display()))
        });
        given.collect()
    }
}
