//! The flags that choose a store, and a backup in it.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use hcp::etcd::backup::{Backup, BackupStore, StoreConfig};

use crate::exit::Exit;

#[derive(clap::Args)]
#[command(next_help_heading = "Store")]
pub(crate) struct Store {
    /// A directory, `s3://BUCKET`, `gs://BUCKET` or `azure://ACCOUNT/CONTAINER` (or `HCP_STORE`)
    #[arg(long = "store")]
    url: Option<String>,
    /// The region of an S3 bucket (or `HCP_STORE_REGION`)
    #[arg(long)]
    region: Option<String>,
    /// Another server of the store than the cloud's own (or `HCP_STORE_ENDPOINT`)
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// The KMS key with which S3 encrypts
    #[arg(long, value_name = "ID")]
    kms_key: Option<String>,
    /// Compress new snapshots (`with_compression`)
    #[arg(long)]
    compression: bool,
    /// Encrypt to the public age keys in this file (`with_recipients`)
    #[arg(long, value_name = "FILE")]
    recipients_file: Option<PathBuf>,
    /// Decrypt with the private age keys in this file (`with_identities`)
    #[arg(long, value_name = "FILE")]
    identity_file: Option<PathBuf>,
    /// Encrypt only the objects of whole backups (`with_plain_snapshots`)
    #[arg(long)]
    plain_snapshots: bool,
    /// A Kubernetes encryption key that you have saved elsewhere (`with_saved_keys`)
    #[arg(long, value_name = "NAME")]
    saved_key: Vec<String>,
    /// The place for snapshots on their way (`with_scratch_directory`)
    #[arg(long, value_name = "DIRECTORY")]
    scratch_directory: Option<PathBuf>,
}

impl Store {
    pub(crate) fn is_given(&self) -> bool {
        self.config().is_ok()
    }

    /// Opens the store, and creates a missing directory.
    pub(crate) fn create(&self) -> Result<BackupStore> {
        Ok(self.config()?.open()?)
    }

    /// Opens a store that exists.
    pub(crate) fn open(&self) -> Result<BackupStore> {
        let config = self.config()?;
        let has_scheme = config.url.split('/').next().is_some_and(|first| first.contains(':'));
        if !has_scheme && !Path::new(&config.url).is_dir() {
            bail!("there is no directory {:?}; check --store or HCP_STORE", config.url);
        }
        Ok(config.open()?)
    }

    pub(crate) fn config(&self) -> Result<StoreConfig> {
        // The variables describe one store together, so --store turns all of them off.
        let variable = |name| {
            let value = std::env::var_os(name).filter(|it| self.url.is_none() && !it.is_empty());
            value?.into_string().ok()
        };
        let url = self.url.clone().or_else(|| variable("HCP_STORE"));
        let missing =
            || Exit::Usage.because("name the store of the backups with --store or HCP_STORE");
        let mut config = StoreConfig::new(url.ok_or_else(missing)?);
        config.region = self.region.clone().or_else(|| variable("HCP_STORE_REGION"));
        config.endpoint = self.endpoint.clone().or_else(|| variable("HCP_STORE_ENDPOINT"));
        config.kms_key.clone_from(&self.kms_key);
        config.compression = self.compression;
        config.recipients_file.clone_from(&self.recipients_file);
        config.identity_file.clone_from(&self.identity_file);
        config.plain_snapshots = self.plain_snapshots;
        config.saved_keys.clone_from(&self.saved_key);
        config.scratch_directory.clone_from(&self.scratch_directory);
        Ok(config)
    }
}

/// Returns the backup with this id or file, or else the newest one.
pub(crate) async fn find(store: &BackupStore, cluster: &str, id: Option<&str>) -> Result<Backup> {
    let found = match id {
        Some(id) => store.get(cluster, id).await?,
        None => store.listing(cluster).await?.newest()?.cloned(),
    };
    let name = id.map(|id| format!(" {id:?}")).unwrap_or_default();
    found.with_context(|| {
        format!("the store has no backup{name} of {cluster}; see `hcpctl backup list {cluster}`")
    })
}
