//! The flags that choose a store, and a backup in it.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use hcp::core::ShellCommand;
use hcp::etcd::backup::{Backup, BackupStore, DataChoice, Listing, Moment, StoreConfig, Weakening};
use hcp::runtime::Config;

use crate::exit::Exit;
use crate::invocation::STORE_HEADING;
use crate::output::note;
use crate::progress::during;

#[derive(clap::Args)]
#[command(next_help_heading = STORE_HEADING)]
pub(crate) struct Store {
    /// Read the backup store's settings from this configuration file of `serve`; the flags below override the file (or `HCP_CONFIG`)
    #[arg(long = "config", id = "config", value_name = "FILE")]
    file: Option<PathBuf>,
    /// The backup store: a directory, `s3://BUCKET[/FOLDER]`, `gs://…` or `azure://ACCOUNT/CONTAINER[/FOLDER]` (or `HCP_STORE`)
    #[arg(long = "store")]
    url: Option<String>,
    /// The region of an S3 bucket (or `HCP_STORE_REGION`)
    #[arg(long)]
    region: Option<String>,
    /// The endpoint URL of the object store, such as a Ceph server (or `HCP_STORE_ENDPOINT`)
    #[arg(long, value_name = "URL")]
    #[arg(visible_alias = "store-endpoint")]
    endpoint: Option<String>,
    /// The KMS key for server-side encryption in S3
    #[arg(long, value_name = "ID")]
    kms_key: Option<String>,
    /// Compress new snapshots with zstd
    #[arg(long)]
    compression: bool,
    /// Encrypt to the public age keys in this file
    #[arg(long, value_name = "FILE")]
    recipients_file: Option<PathBuf>,
    /// Decrypt with the private age keys in this file
    #[arg(long, value_name = "FILE")]
    identity_file: Option<PathBuf>,
    /// Leave etcd snapshots unencrypted, and encrypt only the objects and keys in whole backups
    #[arg(long)]
    plain_snapshots: bool,
    /// Forbid unencrypted backups in this store from now on
    #[arg(long)]
    require_encryption: bool,
    /// Sign new backups with this private minisign key
    #[arg(long, value_name = "FILE")]
    signing_key_file: Option<PathBuf>,
    /// Refuse backups that are not signed by one of the public minisign keys in this file
    #[arg(long, value_name = "FILE")]
    trusted_keys_file: Option<PathBuf>,
    /// The name of a Kubernetes encryption-at-rest key that you have saved elsewhere, so that backups that need the key count as complete
    #[arg(long, value_name = "NAME")]
    saved_key: Vec<String>,
    /// The temporary directory for snapshots
    #[arg(long, value_name = "DIRECTORY")]
    scratch_directory: Option<PathBuf>,
}

impl Store {
    pub(crate) fn is_given(&self) -> bool {
        self.url.is_some() || self.file().is_some() || variable("HCP_STORE").is_some()
    }

    /// Opens the store for writing, and creates a missing directory.
    pub(crate) fn create(&self) -> Result<BackupStore> {
        let config = self.to_write()?;
        // An unmounted volume leaves an empty mount point.
        let is_empty = fs::read_dir(&config.url).is_ok_and(|mut entries| entries.next().is_none());
        let is_new = is_empty || is_missing_directory(&config);
        let store = config.open()?;
        if is_new {
            note(format!(
                "note: the directory {:?} was missing or empty, so it is now a new, empty backup \
                 store; if you expected earlier backups there, check the path, and that its volume is mounted",
                config.url
            ));
        }
        Ok(store)
    }

    /// Opens a store that exists, for writing.
    pub(crate) fn open(&self) -> Result<BackupStore> {
        existing(&self.to_write()?)
    }

    /// Opens a store that exists. A reader need not have the files of the keys with which `serve` writes.
    pub(crate) fn read(&self) -> Result<BackupStore> {
        let mut config = self.config()?;
        config.recipients_file.clone_from(&self.recipients_file);
        config.signing_key_file.clone_from(&self.signing_key_file);
        existing(&config)
    }

    /// Opens `id` or `cluster` as a snapshot file, if it is one, and is no name in the store.
    pub(crate) async fn open_file(
        &self,
        cluster: &str,
        id: Option<&str>,
        moment: Option<Moment>,
    ) -> Result<Option<(BackupStore, Backup)>> {
        let file = id.unwrap_or(cluster);
        if !Path::new(file).is_file() {
            return Ok(None);
        }
        if let Ok(store) = self.read() {
            let is_stored = match id {
                Some(id) => matches!(store.get(cluster, id).await, Ok(Some(_))),
                None => store
                    .recent_listing(cluster, None)
                    .await
                    .is_ok_and(|found| found != Listing::default()),
            };
            if is_stored {
                return Ok(None);
            }
        }
        if moment.is_some() {
            return Err(Exit::Usage.because(format!(
                "{file} is a file, which holds only one point in time; leave out --at"
            )));
        }
        let scratch = self.scratch_directory.clone().unwrap_or_else(std::env::temp_dir);
        Ok(Some(
            during("reading the file", Box::pin(BackupStore::open_file(file.as_ref(), &scratch)))
                .await?,
        ))
    }

    /// Returns a backup of the store, a fold or a snapshot file, and the store that reads it.
    pub(crate) async fn backup(
        &self,
        cluster: &str,
        id: Option<&str>,
        moment: Option<Moment>,
    ) -> Result<(BackupStore, Backup)> {
        match self.open_file(cluster, id, moment).await? {
            Some(opened) => Ok(opened),
            None => find_or_fold(&self.read()?, cluster, id, moment).await,
        }
    }

    /// Refuses `--whole` before any work.
    pub(crate) fn require_recipients(&self) -> Result<()> {
        let config = self.config()?;
        if config.recipients.is_empty() && config.recipients_file.is_none() {
            let problem = "--whole saves Secrets, so it needs --recipients-file FILE, or a --config with recipients";
            return Err(Exit::Usage.because(problem));
        }
        Ok(())
    }

    pub(crate) fn config(&self) -> Result<StoreConfig> {
        let mut config = self.base()?;
        let replace = |own: &mut Option<PathBuf>, flag: &Option<PathBuf>| {
            *own = flag.clone().or_else(|| own.take());
        };
        config.url = self.url.clone().unwrap_or(config.url);
        config.region = self.region.clone().or(config.region);
        config.endpoint = self.endpoint.clone().or(config.endpoint);
        config.kms_key = self.kms_key.clone().or(config.kms_key);
        config.compression |= self.compression;
        config.plain_snapshots |= self.plain_snapshots;
        config.require_encryption |= self.require_encryption;
        config.saved_keys.extend_from_slice(&self.saved_key);
        if self.recipients_file.is_some() {
            config.recipients.clear();
        }
        replace(&mut config.recipients_file, &self.recipients_file);
        replace(&mut config.identity_file, &self.identity_file);
        replace(&mut config.signing_key_file, &self.signing_key_file);
        replace(&mut config.trusted_keys_file, &self.trusted_keys_file);
        replace(&mut config.scratch_directory, &self.scratch_directory);
        Ok(config)
    }

    /// The signing key may exist only in the pod of `serve`, and a restore must work without it.
    fn to_write(&self) -> Result<StoreConfig> {
        let mut config = self.config()?;
        let is_missing = |file: &mut PathBuf| self.signing_key_file.is_none() && !file.exists();
        if config.signing_key_file.take_if(is_missing).is_some() {
            note(
                "warning: the signing key file that the configuration names is not on this \
                 machine, so new backups cannot be signed; to sign them, add --signing-key-file \
                 FILE",
            );
        }
        Ok(config)
    }

    /// Returns the settings to which the flags are added.
    fn base(&self) -> Result<StoreConfig> {
        if let Some(file) = self.file() {
            let store = Config::read(&file)?.store;
            return store.with_context(|| format!("{} has no `store`; add one", file.display()));
        }
        // The variables describe one store together, so --store turns all of them off.
        if let Some(url) = &self.url {
            return Ok(StoreConfig::new(url));
        }
        let missing = || {
            Exit::Usage.because(
                "name the store of the backups with --store or HCP_STORE, or with --config",
            )
        };
        let mut config = StoreConfig::new(variable("HCP_STORE").ok_or_else(missing)?);
        config.region = variable("HCP_STORE_REGION");
        config.endpoint = variable("HCP_STORE_ENDPOINT");
        Ok(config)
    }

    fn file(&self) -> Option<PathBuf> {
        let of_variable = || variable("HCP_CONFIG").filter(|_| self.url.is_none());
        self.file.clone().or_else(|| of_variable().map(PathBuf::from))
    }
}

pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var_os(name).filter(|value| !value.is_empty())?.into_string().ok()
}

fn is_missing_directory(config: &StoreConfig) -> bool {
    let has_scheme = config.url.split('/').next().is_some_and(|first| first.contains(':'));
    !has_scheme && !Path::new(&config.url).is_dir()
}

fn existing(config: &StoreConfig) -> Result<BackupStore> {
    if is_missing_directory(config) {
        bail!(
            "there is no directory {:?}, which is given as the backup store; check the path in \
            --store, in HCP_STORE, or in store.url of the configuration file",
            config.url
        );
    }
    Ok(config.open()?)
}

pub(crate) fn with_programs(store: BackupStore, directory: Option<&Path>) -> BackupStore {
    directory.into_iter().fold(store, BackupStore::with_programs)
}

/// Warns if a new backup would be less protected than those in the store. Call it before the write.
pub(crate) async fn compare_settings(store: &BackupStore, cluster: &str) {
    match store.weakenings(cluster).await {
        Ok(found) => {
            for weakening in found {
                let flag = match weakening {
                    Weakening::Unsigned => "--signing-key-file",
                    _ => "--recipients-file",
                };
                note(format!("warning: {cluster}: {weakening}; add --config FILE or {flag} FILE"));
            }
        }
        Err(error) => {
            note(format!(
                "warning: {cluster}: could not check whether the existing backups are encrypted: {error}"
            ));
        }
    }
}

/// Returns the newest backup, and says if a recording has a higher revision.
async fn newest(store: &BackupStore, cluster: &str) -> Result<Option<Backup>> {
    let listing = store.listing(cluster).await?;
    let Some(backup) = listing.newest()? else { return Ok(None) };
    if let Some(copy) = listing.backups.iter().find(|it| it.is_of_copy() && it.time > backup.time) {
        note(format!(
            "warning: this uses the backup {} of the original etcd; a copy of that etcd (a second cluster, \
             restored beside the original) has the newer backup {}",
            backup.id(),
            copy.id()
        ));
    }
    for orphan in listing.orphan_snapshots.iter().filter(|it| it.may_be_newer_than(backup)) {
        note(format!(
            "warning: this command uses the backup {}, but newer data may exist: {orphan}",
            backup.id()
        ));
    }
    let spans = store.recorded(cluster, &listing.backups).await?.spans;
    if let Some(span) = spans.first().filter(|span| span.last_revision > backup.revision) {
        // `backup diff` has no --at, and --presign conflicts with it.
        let remedy = if crate::invocation::has_any(&["from", "presign"]) {
            let fold = ShellCommand::new("hcpctl backup fold").arg(cluster).words("--at latest");
            format!("first save them as a new backup with `{fold}`")
        } else {
            "add --at latest".to_owned()
        };
        note(format!(
            "note: this command uses the backup {}, which ends at etcd revision {}; continuous \
             backup has recorded later writes, up to revision {}; to include those writes, \
             {remedy}",
            backup.id(),
            backup.revision,
            span.last_revision
        ));
    }
    Ok(Some(backup.clone()))
}

/// Returns the backup with this id or file, or else the newest one.
pub(crate) async fn find(store: &BackupStore, cluster: &str, id: Option<&str>) -> Result<Backup> {
    let found = match id {
        Some(id) => store.get(cluster, id).await?,
        None => newest(store, cluster).await?,
    };
    let name = id.map(|id| format!(" {id:?}")).unwrap_or_default();
    found.with_context(|| {
        format!("the store has no backup{name} of {cluster}; see `{}`", list_command(cluster))
    })
}

pub(crate) fn list_command(cluster: &str) -> ShellCommand {
    ShellCommand::new("hcpctl backup list").arg(cluster)
}

/// Does the same as [`find`], or folds a moment on this machine. The returned store reads the result.
pub(crate) async fn find_or_fold(
    store: &BackupStore,
    cluster: &str,
    id: Option<&str>,
    moment: Option<Moment>,
) -> Result<(BackupStore, Backup)> {
    let Some(moment) = moment else { return Ok((store.clone(), find(store, cluster, id).await?)) };
    let chosen = during(
        "loading point-in-time data",
        Box::pin(store.choose(cluster, &DataChoice::At(moment))),
    )
    .await?;
    chosen.warnings.iter().for_each(|warning| note(format!("warning: {warning}")));
    Ok((chosen.store, chosen.backup))
}
