//! [`StoreConfig`]: the place of backups, as in a file or on a command line.

use std::path::PathBuf;

use object_store::path::Path;
use serde::{Deserialize, Serialize};

use super::remembered::RememberedStore;
use crate::backup::clouds::environment::Environment;
use crate::backup::{BackupError, BackupStore, S3Config};

/// The place of backups. It has no secrets: credentials come from the environment, as for the cloud's own tools.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
// A CRD must not have `additionalProperties` beside `properties`.
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema), schemars(!deny_unknown_fields))]
#[serde(default, deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "each is a key of a configuration file")]
pub struct StoreConfig {
    /// A directory, `s3://BUCKET`, `gs://BUCKET` or `azure://ACCOUNT/CONTAINER`. A `/FOLDER` may follow a bucket or container.
    pub url: String,
    /// The URL of another server than the cloud's own. For S3, the bucket then goes into the path, as `MinIO` and Ceph need it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// The region of an S3 bucket. Default: `AWS_REGION` or `AWS_DEFAULT_REGION`. With an endpoint, none is required.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// The KMS key with which S3 encrypts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kms_key: Option<String>,
    /// Compresses new snapshots with zstd.
    pub compression: bool,
    /// The public `age` keys to which new backups are encrypted.
    pub recipients: Vec<String>,
    /// A file with such keys, instead of `recipients`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recipients_file: Option<PathBuf>,
    /// A file with private `age` keys. Only reading an encrypted backup needs it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity_file: Option<PathBuf>,
    /// Encrypts only the objects of whole backups, so that etcd can be restored without a private key.
    pub plain_snapshots: bool,
    /// The names of the Kubernetes encryption keys that you have saved elsewhere.
    pub saved_keys: Vec<String>,
    /// The directory for snapshots on their way. Default: that for temporary files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scratch_directory: Option<PathBuf>,
    /// A file with a private `minisign` key, which signs new backups.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signing_key_file: Option<PathBuf>,
    /// A file with public `minisign` keys. A backup that none of them has signed is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trusted_keys_file: Option<PathBuf>,
    /// Forbids plain writes. The store keeps this rule, so it also binds commands without this setting.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub require_encryption: bool,
    /// Allows data without encryption in an empty bucket, and after encrypted backups.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unencrypted: bool,
    /// Allows data without a signature after signed backups.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unsigned: bool,
    /// The directory for a record of each directory store that this program writes to. A recorded
    /// store does not open while its volume is unmounted. Default: nothing is remembered.
    #[serde(skip)]
    pub state_directory: Option<PathBuf>,
    /// Opens a directory although the remembered store is not there. The first write replaces that memory.
    #[serde(skip)]
    pub new_store: bool,
}

impl StoreConfig {
    /// Creates the configuration for a directory or a bucket.
    #[must_use]
    pub fn new(url: impl Into<String>) -> Self {
        Self { url: url.into(), ..Self::default() }
    }

    /// Opens the store. It creates a missing directory, but does not connect to a server yet.
    ///
    /// # Errors
    /// [`BackupError`] with the setting that is wrong, or with the feature that this program lacks.
    /// [`BackupError::StoreGone`] if a [remembered](Self::state_directory) store is not there.
    pub fn open(&self) -> Result<BackupStore, BackupError> {
        let store = self.with_signatures(self.with_keys(self.place()?)?)?;
        let mut store = store.with_saved_keys(&self.saved_keys);
        if let Some(directory) = &self.scratch_directory {
            store = store.with_scratch_directory(directory);
        }
        if self.plain_snapshots {
            store = store.with_plain_snapshots();
        }
        if self.require_encryption {
            store = store.with_required_encryption();
        }
        if self.unencrypted {
            store = store.allowing_unencrypted();
        }
        if self.unsigned {
            store = store.allowing_unsigned();
        }
        if !self.compression {
            return Ok(store);
        }
        #[cfg(not(feature = "compression"))]
        return Err(refused(
            "compressed backups are not supported by this build; \
            build this program with the feature compression",
        ));
        #[cfg(feature = "compression")]
        Ok(store.with_compression())
    }

    /// No error repeats the URL, because somebody may have written a password into it.
    fn place(&self) -> Result<BackupStore, BackupError> {
        const FORMS: &str = "the backup store's location is invalid: its URL must be a directory, \
            s3://BUCKET, gs://BUCKET or azure://ACCOUNT/CONTAINER, perhaps with a /FOLDER, and without credentials";
        if self.kms_key.is_some() && !self.url.starts_with("s3://") {
            return Err(refused(
                "only S3 stores support a KMS key; omit it, and give a recipients file (public age keys) to encrypt with age instead",
            ));
        }
        let Some((scheme, rest)) = self.url.split_once("://") else {
            // A mistyped bucket, such as `s3:/backups`, must not become a local directory.
            if self.url.is_empty()
                || self.url.split('/').next().is_some_and(|first| first.contains(':'))
            {
                return Err(refused(FORMS));
            }
            // A store that an earlier version has made there must still open.
            if self.url.split('/').next() == Some("~") && !std::path::Path::new(&self.url).exists()
            {
                return Err(refused(
                    "the backup store's path begins with ~, which only a shell \
                    expands; write the full path",
                ));
            }
            if self.endpoint.is_some() || self.region.is_some() {
                return Err(refused(
                    "a backup store in a local directory has no endpoint or region; write a bucket as s3://BUCKET",
                ));
            }
            return self.directory();
        };
        let names: Vec<_> = rest.trim_end_matches('/').split('/').collect();
        if names.iter().any(|name| name.is_empty() || name.contains(['@', '?', ':'])) {
            return Err(refused(FORMS));
        }
        let split = names.split_at_checked(if scheme == "azure" { 2 } else { 1 });
        let (bucket, folder) = split.ok_or_else(|| refused(FORMS))?;
        let folder = Path::parse(folder.join("/")).map_err(|_| refused(FORMS))?;
        let store = match (scheme, bucket) {
            ("s3", &[bucket]) => self.s3(bucket),
            #[cfg(feature = "gcs")]
            ("gs", &[bucket]) => {
                let mut config = crate::backup::GcsConfig::new(bucket);
                config.endpoint.clone_from(&self.endpoint);
                BackupStore::gcs(&config)
            }
            #[cfg(feature = "azure")]
            ("azure", &[account, container]) => {
                let mut config = crate::backup::AzureConfig::new(account, container);
                config.endpoint.clone_from(&self.endpoint);
                BackupStore::azure(&config)
            }
            #[cfg(not(feature = "gcs"))]
            ("gs", _) => Err(refused(
                "gs:// stores are not supported by this build; \
                build this program with the feature gcs",
            )),
            #[cfg(not(feature = "azure"))]
            ("azure", _) => Err(refused(
                "azure:// stores are not supported by this build; \
                build this program with the feature azure",
            )),
            _ => Err(refused(FORMS)),
        };
        Ok(store?.in_folder(folder))
    }

    fn directory(&self) -> Result<BackupStore, BackupError> {
        let path = self.url.as_ref();
        let remembered =
            self.state_directory.as_ref().map(|state| RememberedStore::new(state, path));
        if !self.new_store {
            remembered.iter().try_for_each(RememberedStore::check)?;
        }
        let mut store = BackupStore::remembered_directory(path, remembered)?;
        // Such a writer may have encrypted only because the earlier backups were encrypted.
        store.needs_encryption_choice = self.new_store && self.identity_file.is_some();
        Ok(store)
    }

    fn s3(&self, bucket: &str) -> Result<BackupStore, BackupError> {
        let environment = Environment::of_process();
        let of_variable = ["AWS_REGION", "AWS_DEFAULT_REGION"].map(|name| environment.get(name));
        let region = self.region.as_deref().or_else(|| of_variable.into_iter().flatten().next());
        let region = region.or_else(|| self.endpoint.as_ref().map(|_| "us-east-1"));
        let mut config = S3Config::new(
            bucket,
            region.ok_or_else(|| refused("name the region of the S3 bucket, or set AWS_REGION"))?,
        );
        config.endpoint.clone_from(&self.endpoint);
        config.path_style = self.endpoint.is_some();
        config.kms_key.clone_from(&self.kms_key);
        BackupStore::s3(&config)
    }

    #[cfg(feature = "signatures")]
    fn with_signatures(&self, mut store: BackupStore) -> Result<BackupStore, BackupError> {
        if let Some(file) = &self.signing_key_file {
            store = store.with_signing_key(crate::backup::SigningKey::read(file)?);
        }
        if let Some(file) = &self.trusted_keys_file {
            store = store.with_trusted_keys(crate::backup::TrustedKeys::read(file)?);
        }
        Ok(store)
    }

    #[cfg(not(feature = "signatures"))]
    fn with_signatures(&self, store: BackupStore) -> Result<BackupStore, BackupError> {
        match (&self.signing_key_file, &self.trusted_keys_file) {
            (None, None) => Ok(store),
            _ => Err(refused(
                "signed backups are not supported by this build; \
                build this program with the feature signatures",
            )),
        }
    }

    #[cfg(feature = "age")]
    fn with_keys(&self, mut store: BackupStore) -> Result<BackupStore, BackupError> {
        use crate::backup::{Identities, Recipients};

        if let Some(file) = &self.identity_file {
            store = store.with_identities(Identities::read(file)?);
        }
        match (self.recipients.as_slice(), &self.recipients_file) {
            ([], None) => Ok(store),
            ([], Some(file)) => Ok(store.with_recipients(Recipients::read(file)?)),
            (keys, None) => Ok(store.with_recipients(keys.join("\n").parse()?)),
            (_, Some(_)) => Err(refused(
                "give age recipients (public keys) or a file of recipients, but not both",
            )),
        }
    }

    #[cfg(not(feature = "age"))]
    fn with_keys(&self, store: BackupStore) -> Result<BackupStore, BackupError> {
        match (self.recipients.as_slice(), &self.recipients_file, &self.identity_file) {
            ([], None, None) => Ok(store),
            _ => Err(refused(
                "encrypted backups are not supported by this build; \
                build this program with the feature age",
            )),
        }
    }
}

fn refused(problem: &str) -> BackupError {
    BackupError::Config(problem.to_owned())
}
