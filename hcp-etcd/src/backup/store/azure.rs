//! [`AzureConfig`]: a container in Azure Blob Storage.

use std::sync::Arc;

use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use rustls::ClientConfig;

use crate::grpc::Secret;

use crate::backup::clouds::environment::Environment;
use crate::backup::clouds::http::{Http, check_endpoint};
use crate::backup::clouds::retries::quick_retries;
use crate::backup::{BackupError, BackupStore};

/// A container in Azure Blob Storage.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct AzureConfig {
    /// The name of the storage account.
    pub account: String,
    /// The name of the container, which must exist.
    pub container: String,
    /// The URL of the account, unless it is `https://ACCOUNT.blob.core.windows.net`.
    pub endpoint: Option<String>,
    /// A key of the account. `None` takes a key, a SAS token, a workload identity or a client secret from the variables
    /// `AZURE_…`, or else the managed identity of the machine.
    pub access_key: Option<Secret>,
    /// The TLS configuration. `None` trusts the operating system's authorities, and uses the installed crypto provider.
    pub tls: Option<Arc<ClientConfig>>,
}

impl AzureConfig {
    /// Creates the configuration for a container, with credentials from the environment.
    #[must_use]
    pub fn new(account: impl Into<String>, container: impl Into<String>) -> Self {
        Self {
            account: account.into(),
            container: container.into(),
            endpoint: None,
            access_key: None,
            tls: None,
        }
    }
}

impl BackupStore {
    /// Creates a backup store in Azure Blob Storage. Does not connect yet.
    ///
    /// # Errors
    /// [`BackupError::Config`], which names the malformed setting.
    pub fn azure(config: &AzureConfig) -> Result<Self, BackupError> {
        let mut builder = match &config.access_key {
            Some(key) => MicrosoftAzureBuilder::new().with_access_key(key.reveal()),
            None => MicrosoftAzureBuilder::from_env(),
        };
        if let Some(endpoint) = &config.endpoint {
            builder = builder.with_endpoint(endpoint.trim_end_matches('/').to_owned());
        }
        let is_name = |name: &str| {
            !name.is_empty()
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        if !is_name(&config.account) || !is_name(&config.container) {
            return Err(BackupError::Config(
                "the Azure storage account or the container is malformed; write only their names, \
                 without a URL or a domain such as .blob.core.windows.net"
                    .to_owned(),
            ));
        }
        if let Some(url) = builder.get_config_value(&AzureConfigKey::Endpoint) {
            check_endpoint(&url)?;
        }
        let http = Http::new(config.tls.as_deref(), None, &Environment::of_process())?;
        let built = builder
            .with_account(&config.account)
            .with_container_name(&config.container)
            .with_retry(quick_retries())
            .with_crypto_provider(http.crypto.clone())
            .with_http_connector(http)
            .build();
        Ok(Self::bucket(Arc::new(built.map_err(|error| BackupError::Config(error.to_string()))?)))
    }
}
