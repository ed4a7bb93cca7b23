//! [`S3Config`]: a bucket, and the order in which its settings are looked for.

use std::net::IpAddr;
use std::sync::Arc;

use hyper::Uri;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key, Checksum};
use rustls::ClientConfig;

use crate::grpc::Secret;

use super::container::ContainerCredentials;
use super::environment::Environment;
use super::followed::TokenExchange;
use super::http::{Http, check_endpoint};
use super::profile::Profile;
use super::retries::quick_retries;
use crate::backup::BackupError;

/// A bucket on Amazon S3, or on a server that speaks the same protocol.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct S3Config {
    /// The name of the bucket.
    pub bucket: String,
    /// The bucket's region. Servers other than Amazon's may need `us-east-1`.
    pub region: String,
    /// The URL of a server other than Amazon's, such as `https://minio.example.com:9000`. With credentials from the environment,
    /// `None` stands for `AWS_ENDPOINT_URL` or the profile's `endpoint_url`, if one is set.
    pub endpoint: Option<String>,
    /// `true` if the bucket's name belongs into the path, as `MinIO` and Ceph need it, and not into the host name.
    /// The path is also used for a name with a dot, an IP address, and an endpoint from the environment.
    pub path_style: bool,
    /// The id of an access key, and its secret. `None` takes the first of: `AWS_ACCESS_KEY_ID`, an IAM role for the service
    /// account, the profile, the credentials of the container, and the role of the machine.
    pub access_key: Option<(String, Secret)>,
    /// The KMS key with which the server encrypts. `None` uses the setting of the bucket.
    pub kms_key: Option<String>,
    /// The TLS configuration. `None` uses the crypto provider that your program has installed. It trusts the authorities in
    /// `AWS_CA_BUNDLE` or the profile's `ca_bundle`, or else those of the operating system.
    pub tls: Option<Arc<ClientConfig>>,
    /// A profile in `~/.aws/config` and `~/.aws/credentials`, which then wins over credentials in variables. `None` stands for
    /// `AWS_PROFILE`, or `default`. With `access_key`, no profile is read.
    pub profile: Option<String>,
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
            profile: None,
        }
    }

    pub(in crate::backup) fn open(
        &self,
        environment: &Environment,
    ) -> Result<AmazonS3, BackupError> {
        let (mut builder, profile, has_credentials) = self.credentials(environment)?;
        let of_profile = |setting| profile.as_ref()?.get(setting);
        let bundle = environment.get("AWS_CA_BUNDLE").or_else(|| of_profile("ca_bundle"));
        builder = builder.with_bucket_name(&self.bucket).with_region(&self.region);
        check(&builder)?;
        let of_environment = || {
            [Key::S3Endpoint, Key::Endpoint]
                .iter()
                .find_map(|key| builder.get_config_value(key))
                .or_else(|| of_profile("endpoint_url").map(str::to_owned))
        };
        let endpoint = self.endpoint.clone().or_else(of_environment);
        let in_path = self.has_bucket_in_path(
            endpoint.as_deref(),
            profile.as_ref().and_then(Profile::addressing_style),
        );
        if let Some(endpoint) = endpoint {
            builder = builder.with_config(
                Key::S3Endpoint,
                self.with_bucket(endpoint.trim_end_matches('/'), in_path)?,
            );
        } else if self
            .with_bucket(&format!("https://s3.{}.amazonaws.com", self.region), in_path)
            .is_err()
        {
            return Err(BackupError::Config(
                "the bucket or the region is malformed; write the names of the bucket and the \
                 region, not an ARN"
                    .to_owned(),
            ));
        }
        if let Some(key) = &self.kms_key {
            builder = builder.with_sse_kms_encryption(key);
        }
        let checksums = environment.get("AWS_REQUEST_CHECKSUM_CALCULATION");
        builder = match checksums.or_else(|| of_profile("request_checksum_calculation")) {
            // A request for several deletions has a checksum too.
            Some(when) if when.eq_ignore_ascii_case("when_required") => {
                builder.with_disable_bulk_delete(true)
            }
            // A bucket with object lock demands them.
            _ => builder.with_checksum_algorithm(Checksum::SHA256),
        };
        let http = Http::new(self.tls.as_deref(), bundle, environment)?;
        if let Some(profile) = profile.as_ref().filter(|_| !has_credentials) {
            builder = without_own_credentials(builder, profile, environment, &http)?;
        }
        builder = builder
            .with_virtual_hosted_style_request(!in_path)
            .with_retry(quick_retries())
            .with_crypto_provider(http.crypto.clone())
            .with_http_connector(http);
        let build = |builder: AmazonS3Builder| {
            builder.build().map_err(|error| BackupError::Config(error.to_string()))
        };
        if builder.get_config_value(&Key::WebIdentityTokenFile).is_some() {
            let exchange = TokenExchange::new(build(builder.clone())?.credentials());
            builder = builder.with_credentials(Arc::new(exchange));
        }
        build(builder)
    }

    /// Returns a builder, the profile if one was read, and `true` if the builder has a key or a web identity.
    fn credentials(
        &self,
        environment: &Environment,
    ) -> Result<(AmazonS3Builder, Option<Profile>, bool), BackupError> {
        let mut builder = AmazonS3Builder::new();
        if let Some((id, secret)) = &self.access_key {
            builder = builder.with_access_key_id(id).with_secret_access_key(secret.reveal());
            return Ok((builder, None, true));
        }
        let credentials = [Key::AccessKeyId, Key::SecretAccessKey, Key::WebIdentityTokenFile];
        for (name, value) in environment.iter().filter(|(name, _)| name.starts_with("AWS_")) {
            match name.to_ascii_lowercase().parse() {
                Ok(key) if self.profile.is_none() || !credentials.contains(&key) => {
                    builder = builder.with_config(key, value);
                }
                _ => {}
            }
        }
        let profile = Profile::read(self.profile.as_deref(), environment)?;
        let has = |key| builder.get_config_value(&key).is_some();
        if has(Key::AccessKeyId) || has(Key::SecretAccessKey) {
            return Ok((builder, Some(profile), true));
        } else if has(Key::WebIdentityTokenFile) {
            if !has(Key::RoleArn) {
                environment.refuse_unused(&["AWS_WEB_IDENTITY_TOKEN_FILE"], "set AWS_ROLE_ARN")?;
            }
            return Ok((builder, Some(profile), true));
        }
        let has_credentials = profile.has_credentials();
        Ok((profile.add_credentials(builder)?, Some(profile), has_credentials))
    }

    /// Chooses between `HOST/BUCKET` and `BUCKET.HOST`. `style` is the profile's `addressing_style`.
    fn has_bucket_in_path(&self, endpoint: Option<&str>, style: Option<&str>) -> bool {
        let url = endpoint.and_then(|endpoint| endpoint.parse::<Uri>().ok());
        let host = url.as_ref().and_then(Uri::host).unwrap_or_default();
        let is_address = host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        match style {
            _ if self.path_style || is_address => true,
            Some("virtual") => false,
            Some("path") => true,
            // A wildcard certificate covers no name with a dot. An endpoint of the environment has no `path_style` beside it.
            _ => self.bucket.contains('.') || (endpoint.is_some() && self.endpoint.is_none()),
        }
    }

    /// Returns the endpoint with the bucket in its host name, unless the bucket belongs into the path.
    fn with_bucket(&self, endpoint: &str, in_path: bool) -> Result<String, BackupError> {
        check_endpoint(endpoint)?;
        let (scheme, host) = endpoint.split_once("://").unwrap_or_default();
        let url = if in_path {
            endpoint.to_owned()
        } else if host.contains('/') {
            // The path would become a part of every key, and no listing would find the backups.
            return Err(BackupError::Config(
                "the S3 endpoint has a path, which works only with path-style requests; remove \
                 the path, or set `path_style` in the backup store's configuration"
                    .to_owned(),
            ));
        } else {
            format!("{scheme}://{}.{host}", self.bucket)
        };
        check_endpoint(&url)?;
        Ok(url)
    }
}

/// Chooses the container's credentials, or else those of the machine unless the user has meant others.
fn without_own_credentials(
    builder: AmazonS3Builder,
    profile: &Profile,
    environment: &Environment,
    http: &Http,
) -> Result<AmazonS3Builder, BackupError> {
    if builder.get_config_value(&Key::SkipSignature).is_some_and(|value| value == "true") {
        return Ok(builder);
    } else if let Some(container) = ContainerCredentials::of(environment, http)? {
        return Ok(builder.with_credentials(Arc::new(container)));
    }
    let remedy = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE";
    let unusable = [
        "AWS_ACCESS_KEY",
        "AWS_SECRET_KEY",
        "AWS_SESSION_TOKEN",
        "AWS_ROLE_ARN",
        "AWS_DEFAULT_PROFILE",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    ];
    environment.refuse_unused(&unusable, remedy)?;
    if environment.get("AWS_SHARED_CREDENTIALS_FILE").is_some_and(|file| file != "/dev/null") {
        return Err(profile.without_credentials());
    }
    let disabled = environment.get("AWS_EC2_METADATA_DISABLED");
    if disabled.is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err(BackupError::Config(format!(
            "there are no credentials for the S3 backup store, and AWS_EC2_METADATA_DISABLED \
             forbids asking the EC2 instance metadata service; {remedy}"
        )));
    }
    Ok(builder)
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
                "the S3 setting {name} is malformed; remove blanks, quotes and newlines from it"
            )));
        }
    }
    Ok(())
}
