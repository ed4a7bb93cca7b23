//! [`GcsConfig`]: a bucket in Google Cloud Storage.

use std::sync::Arc;

use async_trait::async_trait;
use object_store::CredentialProvider;
use object_store::gcp::{
    GcpCredential, GcpCredentialProvider, GoogleCloudStorageBuilder, GoogleConfigKey,
};
use rustls::ClientConfig;

use crate::grpc::Secret;

use crate::backup::clouds::environment::Environment;
use crate::backup::clouds::followed::Followed;
use crate::backup::clouds::http::{Http, check_endpoint};
use crate::backup::clouds::retries::quick_retries;
use crate::backup::{BackupError, BackupStore};

const FEDERATED: &str = "credentials of the type external_account (workload identity federation) are not supported; \
                         use the key of a service account, or the identity of a pod in GKE";

/// A bucket in Google Cloud Storage.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct GcsConfig {
    /// The name of the bucket.
    pub bucket: String,
    /// The URL of the service, unless it is `https://storage.googleapis.com`.
    pub endpoint: Option<String>,
    /// The JSON key of a service account. `None` takes `GOOGLE_APPLICATION_CREDENTIALS`, or the login of `gcloud`, or else
    /// the identity of the pod or machine.
    pub service_account_key: Option<Secret>,
    /// The TLS configuration. `None` trusts the operating system's authorities, and uses the installed crypto provider.
    pub tls: Option<Arc<ClientConfig>>,
}

/// The source of tokens. It follows the file with the key of the service account.
#[derive(Debug)]
struct Tokens(Followed<GcpCredentialProvider>);

impl GcsConfig {
    /// Creates the configuration for a bucket, with credentials from the environment.
    #[must_use]
    pub fn new(bucket: impl Into<String>) -> Self {
        Self { bucket: bucket.into(), endpoint: None, service_account_key: None, tls: None }
    }
}

impl BackupStore {
    /// Creates a backup store in Google Cloud Storage. Does not connect yet.
    ///
    /// # Errors
    /// [`BackupError::Config`], which names the malformed setting.
    pub fn gcs(config: &GcsConfig) -> Result<Self, BackupError> {
        let refused = |problem: &str| BackupError::Config(problem.to_owned());
        let environment = Environment::of_process();
        let mut builder = match config.service_account_key.as_ref().map(Secret::reveal) {
            // The parser's error would repeat a key in quotes.
            Some(key) if !key.trim_start().starts_with('{') => {
                return Err(refused(
                    "the key of the service account is malformed; give the content of its JSON file",
                ));
            }
            Some(key) if key.contains("\"external_account\"") => return Err(refused(FEDERATED)),
            Some(key) => GoogleCloudStorageBuilder::new().with_service_account_key(key),
            None => checked(GoogleCloudStorageBuilder::from_env(), &environment)?,
        };
        if let Some(endpoint) = &config.endpoint {
            builder = builder.with_config(GoogleConfigKey::BaseUrl, endpoint.trim_end_matches('/'));
        }
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
        if config.bucket.is_empty() || !config.bucket.bytes().all(is_allowed) {
            return Err(refused("the bucket is malformed; write only its name, without gs://"));
        }
        if let Some(url) = builder.get_config_value(&GoogleConfigKey::BaseUrl) {
            check_endpoint(&url)?;
        }
        let http = Http::new(config.tls.as_deref(), None, &environment)?;
        builder = builder.with_bucket_name(&config.bucket).with_retry(quick_retries());
        builder = builder.with_crypto_provider(http.crypto.clone()).with_http_connector(http);
        let build = move |builder: GoogleCloudStorageBuilder| {
            builder.build().map_err(|error| refused(explain(&error.to_string())))
        };
        let files = [GoogleConfigKey::ServiceAccount, GoogleConfigKey::ApplicationCredentials];
        let files = files.iter().filter_map(|key| builder.get_config_value(key));
        let source = builder.clone();
        let load = move || Ok(Arc::clone(build(source.clone())?.credentials()));
        let tokens = Tokens(Followed::load("the key for Google Cloud Storage", files, load)?);
        Ok(Self::bucket(Arc::new(build(builder.with_credentials(Arc::new(tokens)))?)))
    }
}

#[async_trait]
impl CredentialProvider for Tokens {
    type Credential = GcpCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<GcpCredential>> {
        self.0.current().await.get_credential().await
    }
}

/// Refuses the credentials of other tools, which the login of `gcloud` or the machine's identity would replace.
fn checked(
    builder: GoogleCloudStorageBuilder,
    environment: &Environment,
) -> Result<GoogleCloudStorageBuilder, BackupError> {
    use GoogleConfigKey::{ApplicationCredentials, BearerToken, ServiceAccount, ServiceAccountKey};

    let sources = [ServiceAccount, ServiceAccountKey, ApplicationCredentials, BearerToken];
    if sources.iter().all(|key| builder.get_config_value(key).is_none()) {
        let unsupported = [
            "GOOGLE_CREDENTIALS",
            "GOOGLE_APPLICATION_CREDENTIALS_JSON",
            "GOOGLE_OAUTH_ACCESS_TOKEN",
            "CLOUDSDK_AUTH_CREDENTIAL_FILE_OVERRIDE",
        ];
        let remedy = "name the file of a service account's key in GOOGLE_APPLICATION_CREDENTIALS";
        environment.refuse_unused(&unsupported, remedy)?;
    }
    Ok(builder)
}

fn explain(error: &str) -> &str {
    if error.contains("external_account") { FEDERATED } else { error }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_credentials_of_other_tools_are_not_replaced_by_those_of_the_machine() {
        let given = Environment::new([("GOOGLE_CREDENTIALS", "{}")]);
        let builder = GoogleCloudStorageBuilder::new();
        let refusal = checked(builder.clone(), &given).unwrap_err().to_string();
        assert!(refusal.contains("in GOOGLE_CREDENTIALS"), "{refusal}");
        checked(builder.with_application_credentials("key.json"), &given).unwrap();
    }
}
