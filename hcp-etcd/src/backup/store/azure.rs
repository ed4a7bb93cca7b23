//! [`AzureConfig`]: a container in Azure Blob Storage.

use std::sync::Arc;

use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use rustls::ClientConfig;

use crate::grpc::Secret;

use crate::backup::clouds::environment::Environment;
use crate::backup::clouds::followed::TokenExchange;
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
        let environment = Environment::of_process();
        let mut builder = match &config.access_key {
            Some(key) => MicrosoftAzureBuilder::new().with_access_key(key.reveal()),
            None => completed(MicrosoftAzureBuilder::from_env(), &environment)?,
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
        let http = Http::new(config.tls.as_deref(), None, &environment)?;
        builder = builder
            .with_account(&config.account)
            .with_container_name(&config.container)
            .with_retry(quick_retries())
            .with_crypto_provider(http.crypto.clone())
            .with_http_connector(http);
        let build = |builder: MicrosoftAzureBuilder| {
            builder.build().map_err(|error| BackupError::Config(error.to_string()))
        };
        if builder.get_config_value(&AzureConfigKey::FederatedTokenFile).is_some() {
            let exchange = TokenExchange::new(build(builder.clone())?.credentials());
            builder = builder.with_credentials(Arc::new(exchange));
        }
        Ok(Self::bucket(Arc::new(build(builder)?)))
    }
}

/// Uses or refuses the credentials that `object_store` would replace by the machine's identity.
fn completed(
    mut builder: MicrosoftAzureBuilder,
    environment: &Environment,
) -> Result<MicrosoftAzureBuilder, BackupError> {
    use AzureConfigKey as Key;

    // `object_store` panics at a malformed header.
    if let Some(token) = builder.get_config_value(&Key::Token) {
        if !token.trim().bytes().all(|byte| byte.is_ascii_graphic()) {
            let problem = "AZURE_STORAGE_TOKEN is malformed; remove blanks and newlines from it";
            return Err(BackupError::Config(problem.to_owned()));
        }
        builder = builder.with_bearer_token_authorization(token.trim());
    }
    let has = |key| builder.get_config_value(&key).is_some();
    let is_on = |key| builder.get_config_value(&key).is_some_and(|value| value != "false");
    let has_application = has(Key::ClientId)
        && has(Key::AuthorityId)
        && (has(Key::ClientSecret) || has(Key::FederatedTokenFile));
    let is_chosen =
        builder.get_config_value(&Key::CredentialType).is_some_and(|kind| kind != "auto");
    if has_application
        || is_chosen
        || [Key::Token, Key::AccessKey, Key::SasKey, Key::FabricSessionToken].into_iter().any(has)
        || [Key::UseAzureCli, Key::UseEmulator, Key::SkipSignature].into_iter().any(is_on)
    {
        return Ok(builder);
    } else if let Some(key) = environment.get("AZURE_STORAGE_KEY") {
        return Ok(builder.with_access_key(key.trim()));
    }
    let unusable = [
        "AZURE_STORAGE_CONNECTION_STRING",
        "AZURE_SAS_TOKEN",
        "AZURE_CLIENT_SECRET",
        "AZURE_STORAGE_CLIENT_SECRET",
        "AZURE_FEDERATED_TOKEN_FILE",
        "AZURE_CLIENT_CERTIFICATE_PATH",
        "AZURE_PASSWORD",
    ];
    let remedy = "set AZURE_STORAGE_KEY, or AZURE_STORAGE_SAS_TOKEN, or AZURE_CLIENT_ID and \
        AZURE_TENANT_ID with AZURE_CLIENT_SECRET or AZURE_FEDERATED_TOKEN_FILE";
    environment.refuse_unused(&unusable, remedy).map(|()| builder)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn completed_with(variables: &[(&str, &str)]) -> Result<MicrosoftAzureBuilder, BackupError> {
        let mut builder = MicrosoftAzureBuilder::new();
        for (name, value) in variables {
            if let Ok(key) = name.to_ascii_lowercase().parse() {
                builder = builder.with_config(key, *value);
            }
        }
        completed(builder, &Environment::new(variables.iter().copied()))
    }

    #[test]
    fn given_credentials_are_used_or_refused() {
        let builder = completed_with(&[("AZURE_STORAGE_KEY", "a2V5\n")]).unwrap();
        assert_eq!(builder.get_config_value(&AzureConfigKey::AccessKey).unwrap(), "a2V5");
        let (client, tenant) = (("AZURE_CLIENT_ID", "c"), ("AZURE_TENANT_ID", "t"));
        for (variables, is_usable) in [
            (&[][..], true),
            // This names one of the machine's identities.
            (&[client, tenant], true),
            (&[client, tenant, ("AZURE_CLIENT_SECRET", "hunter2")], true),
            (&[client, ("AZURE_CLIENT_SECRET", "hunter2")], false),
            (&[tenant, ("AZURE_FEDERATED_TOKEN_FILE", "token")], false),
            (&[client, tenant, ("AZURE_CLIENT_CERTIFICATE_PATH", "c.pem")], false),
            (&[("AZURE_STORAGE_CONNECTION_STRING", "hunter2")], false),
            (&[("AZURE_STORAGE_CONNECTION_STRING", "a"), ("AZURE_STORAGE_SAS_TOKEN", "b")], true),
            (&[("AZURE_STORAGE_TOKEN", "hunter2\n")], true),
            (&[("AZURE_STORAGE_TOKEN", "hunter2\nb")], false),
        ] {
            let refusal = completed_with(variables).err().map(|error| error.to_string());
            assert_eq!(refusal.is_none(), is_usable, "{variables:?}");
            assert!(!refusal.unwrap_or_default().contains("hunter2"));
        }
    }
}
