//! [`S3Config`], and the HTTP client of the store. The client uses the TLS configuration or the crypto provider of the
//! host.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use http_body_util::BodyExt;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key, Checksum};
use object_store::client::{
    HttpClient, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::signer::Url;
use rustls::ClientConfig;
use rustls::crypto::CryptoProvider;

use crate::grpc::Secret;

use super::BackupError;

/// The time limit for one request, until its answer begins. A request sends up to 8 MiB.
const PATIENCE: Duration = Duration::from_secs(120);

/// A bucket on Amazon S3, or on a server that speaks the same protocol.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct S3Config {
    /// The name of the bucket.
    pub bucket: String,
    /// The bucket's region. Servers other than Amazon's may need `us-east-1`.
    pub region: String,
    /// The URL of a server other than Amazon's, such as `https://minio.example.com:9000`. With credentials from the environment,
    /// `None` stands for `AWS_ENDPOINT_URL`, if that is set.
    pub endpoint: Option<String>,
    /// `true` if the bucket's name belongs into the path, as `MinIO` and Ceph need it, and not into the host name.
    pub path_style: bool,
    /// The id of an access key, and its secret. `None` finds credentials in the environment, as Amazon's own tools do:
    /// IAM roles for service accounts, EKS Pod Identity, or the role of the machine.
    pub access_key: Option<(String, Secret)>,
    /// The KMS key with which the server encrypts. `None` uses the setting of the bucket.
    pub kms_key: Option<String>,
    /// The TLS configuration. `None` trusts the operating system's authorities, and uses the crypto provider that your
    /// program has installed.
    pub tls: Option<Arc<ClientConfig>>,
}

impl S3Config {
    /// Creates the configuration for a bucket on Amazon S3, with credentials from the environment.
    #[must_use]
    pub fn new(bucket: impl Into<String>, region: impl Into<String>) -> Self {
        Self {
            bucket: bucket.into(),
            region: region.into(),
            endpoint: None,
            path_style: false,
            access_key: None,
            kms_key: None,
            tls: None,
        }
    }

    pub(super) fn open(&self) -> Result<AmazonS3, BackupError> {
        let mut builder = match &self.access_key {
            Some((id, secret)) => AmazonS3Builder::new()
                .with_access_key_id(id)
                .with_secret_access_key(secret.reveal()),
            None => AmazonS3Builder::from_env(),
        };
        builder = builder.with_bucket_name(&self.bucket).with_region(&self.region);
        check(&builder)?;
        let of_environment = || {
            [Key::S3Endpoint, Key::Endpoint].iter().find_map(|key| builder.get_config_value(key))
        };
        if let Some(endpoint) = self.endpoint.clone().or_else(of_environment) {
            builder = builder
                .with_config(Key::S3Endpoint, self.with_bucket(endpoint.trim_end_matches('/'))?);
        } else if self.with_bucket(&format!("https://s3.{}.amazonaws.com", self.region)).is_err() {
            return Err(BackupError::Config(
                "the bucket or the region is malformed; write its name, not its ARN".to_owned(),
            ));
        }
        if let Some(key) = &self.kms_key {
            builder = builder.with_sse_kms_encryption(key);
        }
        builder
            .with_virtual_hosted_style_request(!self.path_style)
            .with_checksum_algorithm(Checksum::SHA256)
            .with_http_connector(Http::new(self.tls.as_deref())?)
            .build()
            .map_err(|error| BackupError::Config(error.to_string()))
    }

    /// Returns the endpoint with the bucket in its host name, unless the bucket belongs into the path.
    fn with_bucket(&self, endpoint: &str) -> Result<String, BackupError> {
        let (scheme, host) = endpoint.split_once("://").ok_or_else(|| {
            BackupError::Config(format!("the endpoint {endpoint} has no scheme; write https://…"))
        })?;
        let url = if self.path_style {
            endpoint.to_owned()
        } else if host.contains('/') {
            // The path would become a part of every key, and no listing would find the backups.
            return Err(BackupError::Config(
                "the endpoint has a path; remove it, or set `path_style`".to_owned(),
            ));
        } else {
            format!("{scheme}://{}.{host}", self.bucket)
        };
        // `object_store` uses both parsers, and panics if one fails.
        if url.parse::<hyper::Uri>().is_err() || url.parse::<Url>().is_err() {
            let problem = "the endpoint is malformed; check its host and port, and set `path_style` for an IP address";
            return Err(BackupError::Config(problem.to_owned()));
        }
        Ok(url)
    }
}

/// Refuses settings that cannot be part of a request. `object_store` would panic at the first one.
fn check(builder: &AmazonS3Builder) -> Result<(), BackupError> {
    for key in [Key::AccessKeyId, Key::Token, Key::Bucket, Key::Region] {
        let Some(value) = builder.get_config_value(&key) else { continue };
        let is_valid = match key {
            Key::Bucket | Key::Region => {
                value.bytes().all(|it| it.is_ascii_alphanumeric() || b"-._:".contains(&it))
            }
            _ => value.bytes().all(|it| it.is_ascii_graphic()),
        };
        if !is_valid {
            let name = key.as_ref();
            return Err(BackupError::Config(format!(
                "{name} is malformed; remove blanks, quotes and newlines from it"
            )));
        }
    }
    Ok(())
}

/// Sends the requests of the store.
#[derive(Clone)]
struct Http(Client<HttpsConnector<HttpConnector>, HttpRequestBody>);

impl Http {
    fn new(tls: Option<&ClientConfig>) -> Result<Self, BackupError> {
        let config = |problem: &str| BackupError::Config(problem.to_owned());
        let builder = HttpsConnectorBuilder::new();
        let builder = if let Some(tls) = tls {
            let mut tls = tls.clone();
            // The connector sets the protocols, and panics if they are already set.
            tls.alpn_protocols.clear();
            builder.with_tls_config(tls)
        } else {
            let provider = CryptoProvider::get_default().ok_or_else(|| {
                config("no crypto provider is installed; install one, or set `S3Config::tls`")
            })?;
            builder
                .with_provider_and_native_roots(Arc::clone(provider))
                .map_err(|error| config(&format!("{error}; set `S3Config::tls`")))?
        };
        // Machines and pods get their credentials from an address without TLS.
        let connector = builder.https_or_http().enable_http1().build();
        Ok(Self(Client::builder(TokioExecutor::new()).build(connector)))
    }
}

impl object_store::client::HttpConnector for Http {
    fn connect(&self, _: &object_store::ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Http {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // Every request may be sent again. If something must happen only once, the request is conditional, and its
        // result is checked.
        let lost = HttpErrorKind::Request;
        let answer = tokio::time::timeout(PATIENCE, self.0.request(request)).await;
        let answer = answer.map_err(|late| HttpError::new(lost, late))?;
        let answer = answer.map_err(|error| HttpError::new(lost, error))?;
        Ok(answer.map(|body| {
            HttpResponseBody::new(body.map_err(move |error| HttpError::new(lost, error)))
        }))
    }
}

impl fmt::Debug for Http {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Http")
    }
}
