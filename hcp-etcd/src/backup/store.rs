//! [`BackupStore`]: takes, lists, restores and deletes backups.

mod objects;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, Permissions};
use std::hash::{BuildHasher as _, RandomState};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path as FilePath, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use futures_util::{FutureExt, StreamExt, stream};
use hyper::Method;
use jiff::Timestamp;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::signer::Signer;
use object_store::{ObjectMeta, ObjectStore};
use tempfile::{NamedTempFile, TempDir};
use tokio::fs::File;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tracing::warn;

use crate::clock::{Clock, SystemClock};
use crate::diagnosis::{ClusterState, Diagnosis, DiagnosisPolicy, History, Stores, diagnose};
use crate::grpc::{Client, Secret};
use crate::health::Observation;
use crate::recovery::{ApiError, Depth};
use crate::snapshot::{
    self, EncryptionKey, RestoreError, RestoreMember, RestoreOptions, Restored, restore_with,
};
use crate::time::after;
use crate::topology::{ClusterId, MemberName};

use self::objects::written_at;
use super::manifest::{FORMAT, directory, stem, stem_of};
use super::{Backup, BackupError, Retention, S3Config};

/// The number of backups that are taken at the same time.
const TURNS: usize = 4;
/// The age at which a file without a manifest counts as abandoned.
const LEFT_OVER: Duration = Duration::from_secs(24 * 60 * 60);
/// The beginning of the names of directories for temporary files. Old ones are removed, so no person may choose such a name.
const SCRATCH: &str = ".hcp-tmp-7f3a-";
/// The age at which a directory for temporary files must have a lock. A process locks it immediately after creating it.
const LOCKED_AFTER: Duration = Duration::from_secs(60);
/// The key of the object in which OpenShift keeps the id of its cluster, as JSON.
const CLUSTER_VERSION: &str = "/kubernetes.io/config.openshift.io/clusterversions/version";
/// The longest life of a URL that S3 accepts.
const URL_LIFE: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// A store for the backups of any number of clusters; cheap to clone.
///
/// Each cluster has its own directory, such as `clusters/prod`. If two management clusters have a hosted cluster with
/// the same name, the backups of both are there. So look at [`Backup::openshift_id`] before you restore one. An etcd
/// without OpenShift does not have such an id, so give it a unique name.
#[derive(Clone)]
pub struct BackupStore {
    pub(super) objects: Arc<dyn ObjectStore>,
    signer: Option<Arc<dyn Signer>>,
    /// The same store, if it is a directory.
    pub(super) local: Option<Arc<LocalFileSystem>>,
    pub(super) scratch: PathBuf,
    pub(super) programs: PathBuf,
    saved_keys: Arc<[String]>,
    pub(super) turns: Arc<Semaphore>,
}

/// The files of a cluster.
pub(super) struct Found {
    files: Vec<ObjectMeta>,
    /// The backups, the newest first.
    pub(super) backups: Vec<Backup>,
    /// The manifests that cannot be used, or whose snapshot is missing or incomplete.
    unusable: Vec<Path>,
    /// The reason why a manifest cannot be used.
    error: Option<BackupError>,
    /// The manifests of a newer format. They are unusable, too.
    newer: Vec<String>,
}

impl Found {
    /// Returns `true` if there is a manifest with this name, even if it cannot be used.
    pub(super) fn has_manifest(&self, stem: &str) -> bool {
        let mut files = self.files.iter().map(|file| &file.location);
        files.any(|file| file.extension() == Some("json") && stem_of(file) == Some(stem))
    }

    /// Returns `true` if there are backups of several OpenShift clusters.
    pub(super) fn has_clusters(&self) -> bool {
        let mut ids = self.backups.iter().filter_map(|backup| backup.openshift_id.as_ref());
        let first = ids.next();
        ids.any(|id| Some(id) != first)
    }

    /// Returns `true` if an unusable manifest has the name of this backup.
    fn is_spoilt(&self, stem: &str) -> bool {
        self.unusable.iter().any(|manifest| stem_of(manifest) == Some(stem))
    }
}

impl BackupStore {
    /// Keeps backups in a store of the crate `object_store`.
    pub fn new(objects: Arc<dyn ObjectStore>) -> Self {
        Self {
            objects,
            signer: None,
            local: None,
            scratch: std::env::temp_dir(),
            programs: PathBuf::new(),
            saved_keys: Arc::default(),
            turns: Arc::new(Semaphore::new(TURNS)),
        }
    }

    /// Keeps backups in an S3 bucket.
    ///
    /// # Errors
    /// [`BackupError::Config`] with the setting that is missing. Does not connect yet.
    pub fn s3(config: &S3Config) -> Result<Self, BackupError> {
        let s3 = Arc::new(config.open()?);
        Ok(Self { signer: Some(s3.clone()), ..Self::new(s3) })
    }

    /// Keeps backups in a directory, which is created if it is missing. Other users cannot read the backups.
    ///
    /// # Errors
    /// [`BackupError::Config`] if the directory cannot be created.
    pub fn directory(path: impl AsRef<FilePath>) -> Result<Self, BackupError> {
        let path = path.as_ref();
        let unusable = |problem: &dyn fmt::Display| {
            BackupError::Config(format!("{}: {problem}", path.display()))
        };
        make_private(path).map_err(|error| unusable(&error))?;
        let local = LocalFileSystem::new_with_prefix(path).map_err(|error| unusable(&error))?;
        let local = Arc::new(local.with_fsync(true));
        Ok(Self { local: Some(Arc::clone(&local)), ..Self::new(local) })
    }

    /// Sets the directory for snapshots that are not stored or restored yet. The default is the system's directory for
    /// temporary files.
    #[must_use]
    pub fn with_scratch_directory(mut self, path: impl Into<PathBuf>) -> Self {
        self.scratch = path.into();
        self
    }

    /// Sets the directory of `etcd` and `etcdutl`, if they are not on `PATH`. Restores and drills need them.
    #[must_use]
    pub fn with_programs(mut self, directory: impl Into<PathBuf>) -> Self {
        let directory = directory.into();
        // A drill starts etcd in another working directory.
        self.programs = std::path::absolute(&directory).unwrap_or(directory);
        self
    }

    /// Names the Kubernetes encryption keys that you have saved elsewhere. A backup that needs another key counts as
    /// incomplete.
    ///
    /// Two clusters may have different keys of the same name: use a clone of the store for each cluster.
    #[must_use]
    pub fn with_saved_keys<K: Into<String>>(mut self, names: impl IntoIterator<Item = K>) -> Self {
        self.saved_keys = names.into_iter().map(Into::into).collect();
        self
    }

    /// Takes a backup, and proves that it can be read.
    ///
    /// The snapshot is stored and verified on this machine before it is sent. Otherwise, the member would have to wait
    /// for a slow bucket, and its database would grow meanwhile.
    ///
    /// Dropping the future is safe at any point.
    ///
    /// # Errors
    /// [`BackupError::Untrusted`] if members cannot be compared, or if no majority agrees. Other errors contain the
    /// object or file, and the remedy.
    pub async fn take(&self, cluster: &str, client: &Client) -> Result<Backup, BackupError> {
        let _turn = self.turns.acquire().await;
        // Boxed, because the future is large.
        Box::pin(self.take_for(SystemClock.now(), cluster, client)).await
    }

    /// Takes the backup that was due at `slot`. Only one backup can have this time.
    pub(super) async fn take_for(
        &self,
        slot: Timestamp,
        cluster: &str,
        client: &Client,
    ) -> Result<Backup, BackupError> {
        if directory(cluster).as_ref().is_empty() {
            return Err(BackupError::Config("the cluster has no name; give it one".to_owned()));
        }
        let (observation, diagnosis) = compared(client).await;
        let (mut from, cluster_id) = source(&observation, &diagnosis, None)
            .map_err(|reason| BackupError::Untrusted { cluster: cluster.to_owned(), reason })?;

        let openshift_id = openshift_id(client).await?;
        let scratch = self.scratch()?;
        let file = scratch.path().join("snapshot.db");
        let mut snapshot = client.snapshot_file(from, cluster_id, &file).await;
        // A member can serve although a part of its file is damaged.
        if let Err(error) = &snapshot
            && let Ok((other, _)) = source(&observation, &diagnosis, Some(from))
        {
            warn!(%error, %other, "a member gave no good snapshot; asking another one");
            (from, snapshot) = (other, client.snapshot_file(other, cluster_id, &file).await);
        }
        let snapshot = snapshot?;
        let content = File::open(&file).await.map_err(unusable_file(&file))?;
        // The open file is enough. So if the process is killed during a long upload, no file stays.
        drop(scratch);

        let status = observation.members.iter().find(|member| member.name == *from);
        let status = status.and_then(|member| member.status.as_ref().ok());
        let backup = Backup {
            format: FORMAT,
            cluster: cluster.to_owned(),
            // The member has answered a linearizable read after this time.
            time: observation.at,
            cluster_id,
            openshift_id,
            born: diagnosis.position.and_then(|read| read.position.born),
            revision: snapshot.revision,
            keys: snapshot.keys,
            size: snapshot.size,
            sha256: snapshot.file_sha256,
            member: from.clone(),
            etcd_version: status.map(|status| status.version.clone()).unwrap_or_default(),
            unsaved_keys: self.unsaved(&snapshot.encryption_keys),
            encryption_keys: snapshot.contents.encryption_keys,
            file: format!("{}-{:016x}.db", stem(slot), RandomState::new().hash_one(())),
        };
        if let Err(error) = self.put(&backup, content).await {
            let _ = self.delete_object(&backup.path()).await;
            return Err(error);
        }
        // If this process was suspended for a day, `prune` may already have deleted its snapshot.
        if after(backup.time, LEFT_OVER / 2) < SystemClock.now() {
            let problem = "was sent too slowly".to_owned();
            return Err(BackupError::Damaged { object: backup.path().to_string(), problem });
        }
        self.publish(&backup).await?;
        Ok(backup)
    }

    /// Returns the backups of a cluster, newest first. A backup with a missing or incomplete snapshot does not count. A
    /// backup from the future comes last, because a clock was wrong. Backups of a newer format are left out: see
    /// [`list_newer_formats`](Self::list_newer_formats).
    ///
    /// # Errors
    /// [`BackupError::Manifest`] if a manifest is damaged, or belongs to another cluster. It may be that of the newest
    /// backup.
    pub async fn list(&self, cluster: &str) -> Result<Vec<Backup>, BackupError> {
        let found = self.find(cluster).await?;
        found.error.map_or(Ok(found.backups), Err)
    }

    /// Returns the names of the manifests that only a newer version of this crate can read, newest first. If there are any, the
    /// first backup of [`list`](Self::list) may not be the newest one. [`prune`](Self::prune) leaves their files alone.
    ///
    /// # Errors
    /// [`BackupError`] if the store fails.
    pub async fn list_newer_formats(&self, cluster: &str) -> Result<Vec<String>, BackupError> {
        let mut newer = self.find(cluster).await?.newer;
        newer.sort_by(|a, b| b.cmp(a));
        Ok(newer)
    }

    /// Finds the backups of a cluster, even if some are damaged.
    pub(super) async fn find(&self, cluster: &str) -> Result<Found, BackupError> {
        let files = self.files(cluster).await?;
        let manifests = files.iter().map(|file| &file.location);
        let manifests = manifests.filter(|f| f.extension() == Some("json") && stem_of(f).is_some());
        let read = |path: &Path| {
            let path = path.clone();
            async move { (self.manifest(path.clone()).await, path) }
        };
        // Collected and boxed, because the compiler otherwise cannot prove that the future is `Send`.
        let reading: Vec<_> = manifests.map(|path| read(path).boxed()).collect();
        let read: Vec<_> = stream::iter(reading).buffer_unordered(8).collect().await;

        let (mut backups, mut unusable, mut problem) = (Vec::new(), Vec::new(), None);
        let mut newer = Vec::new();
        for (manifest, path) in read {
            match manifest {
                Ok(Some(backup)) if is_complete(&backup, &files) => backups.push(backup),
                // The store may have lost it only for a moment.
                Ok(_) => unusable.push(path),
                Err(error) => {
                    warn!(%error, "this backup does not count");
                    unusable.push(path);
                    match error {
                        BackupError::NewerFormat { object, .. } => newer.push(object),
                        error => problem = Some(error),
                    }
                }
            }
        }
        let now = SystemClock.now();
        backups.sort_by_key(|backup: &Backup| Reverse((!backup.is_from_future(now), backup.time)));
        Ok(Found { files, backups, unusable, error: problem, newer })
    }

    /// Reads a backup to its end, and proves that it is unaltered.
    ///
    /// # Errors
    /// [`BackupError`] if the backup is gone or damaged.
    pub async fn verify(&self, backup: &Backup) -> Result<(), BackupError> {
        self.download(backup, None).await
    }

    /// Downloads a backup into a new file, and proves that it is unaltered. The functions of
    /// [`snapshot`](crate::snapshot) can read such files.
    ///
    /// # Errors
    /// [`BackupError`] if the file exists, or if the backup is gone or damaged.
    pub async fn fetch(&self, backup: &Backup, file: &FilePath) -> Result<(), BackupError> {
        let failed = unusable_file(file);
        let directory = match file.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => parent,
            _ => FilePath::new("."),
        };
        // The file gets its name when it is complete.
        let new = NamedTempFile::new_in(directory).map_err(&failed)?;
        let content = File::from_std(new.reopen().map_err(&failed)?);
        self.download(backup, Some((content, file))).await?;
        new.persist_noclobber(file).map_err(|error| failed(error.error))?;
        Ok(())
    }

    /// Returns the keys that begin with `prefix`, with their values at the time of the backup.
    /// [`snapshot::read`](crate::snapshot::read) describes the details.
    ///
    /// ```no_run
    /// # async fn example(store: hcp_etcd::backup::BackupStore, hour_ago: hcp_etcd::jiff::Timestamp) -> Result<(), Box<dyn std::error::Error>> {
    /// let backups = store.list("clusters/prod").await?;
    /// let then = backups.iter().find(|backup| backup.time <= hour_ago).ok_or("no backup is so old")?;
    /// for (key, value) in store.read(then, "/kubernetes.io/configmaps/default/settings").await? {
    ///     println!("{}\n{}", String::from_utf8_lossy(&key), String::from_utf8_lossy(&value));
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`BackupError`] if the backup is gone or damaged.
    pub async fn read(
        &self,
        backup: &Backup,
        prefix: &str,
    ) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, BackupError> {
        let scratch = self.scratch()?;
        let file = scratch.path().join("snapshot.db");
        self.fetch(backup, &file).await?;
        let (failed, prefix) = (unusable_file(&file), prefix.to_owned());
        let reading = spawn_blocking(move || snapshot::read(&file, prefix));
        let found = reading.await.map_err(|panic| failed(panic.into()))?;
        Ok(found.map_err(RestoreError::from)?)
    }

    /// Restores a backup into the data directories of **all** members. [`snapshot::restore`](crate::snapshot::restore)
    /// describes the details.
    ///
    /// Dropping the future stops the restore. If the restore has already begun to replace data, it first finishes this,
    /// which takes a moment.
    ///
    /// # Errors
    /// [`BackupError`] if the backup cannot be read, or a member's data cannot be written.
    pub async fn restore(
        &self,
        backup: &Backup,
        members: &[RestoreMember],
    ) -> Result<Restored, BackupError> {
        let scratch = self.scratch()?;
        let file = scratch.path().join("snapshot.db");
        self.fetch(backup, &file).await?;
        let (members, mut options) = (members.to_vec(), RestoreOptions::default());
        options.etcdutl = self.programs.join("etcdutl");
        let failed = unusable_file(&file);
        let restoring = spawn_blocking(move || restore_with(&file, &members, &options));
        Ok(restoring.await.map_err(|panic| failed(panic.into()))??)
    }

    /// Returns a URL of the backup. Everybody who knows the URL can download the backup until it expires.
    ///
    /// With temporary credentials, the URL expires with them, and is longer than the 1024 characters that `HyperShift` accepts as
    /// `restoreSnapshotURL`.
    ///
    /// # Errors
    /// [`BackupError::Config`] if the store is not S3, or if the URL would last longer than 7 days.
    pub async fn presigned_url(
        &self,
        backup: &Backup,
        valid: Duration,
    ) -> Result<Secret, BackupError> {
        let refused = |problem: &str| BackupError::Config(problem.to_owned());
        let signer = self.signer.as_ref().ok_or_else(|| refused("only S3 has URLs"))?;
        if valid > URL_LIFE {
            return Err(refused("a URL lasts 7 days at most"));
        }
        let path = backup.path();
        let url = self.ask("sign", &path, signer.signed_url(Method::GET, &path, valid)).await?;
        Ok(Secret::new(url))
    }

    /// Deletes the backups that `retention` does not keep, and returns them. First reads the newest backup to its end:
    /// if it is damaged, an old one may be the last good one. If several OpenShift clusters have this name, the rules
    /// apply to each of them. A backup with a missing or incomplete snapshot does not count.
    ///
    /// If etcd has lost its data, the last backup of those data is read too. If it is damaged, the ones before it stay.
    ///
    /// Also deletes the files of killed processes, if they are a day older than the newest file.
    ///
    /// # Errors
    /// [`BackupError::Damaged`] if the newest backup is damaged. Then nothing was deleted. If the store fails, call
    /// this function again to continue.
    pub async fn prune(
        &self,
        cluster: &str,
        retention: &Retention,
    ) -> Result<Vec<Backup>, BackupError> {
        self.prune_after(None, cluster, retention).await
    }

    /// Does the same as [`prune`](Self::prune). `good` is a backup that was just read to its end. If it is given, only
    /// backups of its OpenShift cluster are deleted, because another cluster with this name may have other rules.
    pub(super) async fn prune_after(
        &self,
        good: Option<&Backup>,
        cluster: &str,
        retention: &Retention,
    ) -> Result<Vec<Backup>, BackupError> {
        let found = self.find(cluster).await?;
        let mut clusters = BTreeMap::<_, Vec<_>>::new();
        for backup in &found.backups {
            clusters.entry(&backup.openshift_id).or_default().push(backup.clone());
        }
        let mut expired = Vec::new();
        clusters.retain(|id, _| good.is_none_or(|good| good.openshift_id == **id));
        for backups in clusters.values() {
            expired.extend(self.replaced(backups, retention, good).await?);
        }
        for backup in &expired {
            // Delete the manifest first, so that it never exists without its snapshot.
            self.delete_object(&backup.manifest_path()).await?;
            self.delete_object(&backup.path()).await?;
        }
        // Use the clock that is behind, ours or that of the store, because another replica may be about to write a
        // manifest.
        let now = found.files.iter().map(written_at).max().unwrap_or_default();
        let now = now.min(SystemClock.now());
        for file in &found.files {
            let Some(stem) = stem_of(&file.location) else { continue };
            // A person may still want the snapshot of a damaged manifest.
            let is_needed = file.location.extension() == Some("json")
                || found.is_spoilt(stem)
                || found.backups.iter().any(|backup| backup.path() == file.location);
            if !is_needed && after(written_at(file), LEFT_OVER) < now {
                self.delete_object(&file.location).await?;
            }
        }
        self.remove_unfinished(cluster, LEFT_OVER);
        Ok(expired)
    }

    /// Returns the expired backups of one cluster, if the newest backup of the same history is good.
    async fn replaced(
        &self,
        backups: &[Backup],
        retention: &Retention,
        good: Option<&Backup>,
    ) -> Result<Vec<Backup>, BackupError> {
        let expired = retention.expired(backups, SystemClock.now());
        let continues = |new: &Backup, old: &Backup| {
            (new.cluster_id, new.born) == (old.cluster_id, old.born) && new.revision >= old.revision
        };
        let mut replaced = Vec::new();
        for (age, history) in backups.chunk_by(continues).enumerate() {
            let old: Vec<_> = history.iter().filter(|it| expired.contains(it)).cloned().collect();
            let is_needed = !old.is_empty() || age == 0 && !expired.is_empty();
            let verified = match history.first() {
                Some(newest) if is_needed && Some(newest) != good => self.verify(newest).await,
                _ => Ok(()),
            };
            match verified {
                Ok(()) => replaced.extend(old),
                Err(error) if age == 0 => return Err(error),
                Err(error) => warn!(%error, "the backups before this one stay"),
            }
        }
        Ok(replaced)
    }

    /// Returns the keys that are not known to be saved.
    pub(super) fn unsaved(&self, keys: &[EncryptionKey]) -> Vec<EncryptionKey> {
        keys.iter().filter(|key| !self.saved_keys.contains(&key.name)).cloned().collect()
    }

    /// Creates a private directory, which is removed when the value is dropped. Also removes the directories of killed
    /// processes. They would soon fill the disk of a pod that is killed again and again.
    pub(super) fn scratch(&self) -> Result<Scratch, BackupError> {
        let failed = unusable_file(&self.scratch);
        fs::read_dir(&self.scratch)
            .into_iter()
            .flatten()
            .flatten()
            .for_each(|e| remove_abandoned(&e));
        let directory = tempfile::Builder::new()
            .prefix(SCRATCH)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(&self.scratch);
        let directory = directory.map_err(&failed)?;
        let lock = fs::File::open(directory.path()).map_err(failed)?;
        // If the file system has no locks, nobody removes the directories of others.
        let _ = lock.try_lock();
        Ok(Scratch { directory, _lock: lock })
    }
}

/// A directory for temporary files, locked as long as its process lives.
pub(super) struct Scratch {
    directory: TempDir,
    _lock: fs::File,
}

impl Scratch {
    pub(super) fn path(&self) -> &FilePath {
        self.directory.path()
    }
}

/// Removes a directory for temporary files if its process was killed.
fn remove_abandoned(entry: &fs::DirEntry) {
    let is_old = |metadata: fs::Metadata| {
        let age = metadata.modified().ok().and_then(|at| at.elapsed().ok());
        metadata.is_dir() && age.is_some_and(|age| age > LOCKED_AFTER)
    };
    let is_scratch = entry.file_name().to_string_lossy().starts_with(SCRATCH);
    if is_scratch && entry.metadata().is_ok_and(is_old) {
        let lock = fs::File::open(entry.path());
        if lock.is_ok_and(|lock| lock.try_lock().is_ok()) {
            // A directory that stays only costs space.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Returns `true` if the snapshot of the backup is among the files, with its whole length.
fn is_complete(backup: &Backup, files: &[ObjectMeta]) -> bool {
    let path = backup.path();
    let is_complete = files.iter().any(|file| file.location == path && file.size == backup.size);
    if !is_complete {
        warn!(snapshot = %path, "missing or cut; this backup does not count");
    }
    is_complete
}

/// Observes a cluster. Tries again if its members could not be compared, for example during a compaction.
async fn compared(client: &Client) -> (Observation, Diagnosis) {
    let look = async || {
        let observation = client.observe(Depth::Followers).await;
        let (history, policy) = (History::default(), DiagnosisPolicy::default());
        let diagnosis = diagnose(&observation, &history, &policy, SystemClock.now());
        (observation, diagnosis)
    };
    let first = look().await;
    if first.1.stores == Stores::NotCompared && first.1.is_quorum_proved() {
        look().await
    } else {
        first
    }
}

/// Returns the member to take a snapshot from, or the reason why none can be trusted.
fn source<'a>(
    observation: &Observation,
    diagnosis: &'a Diagnosis,
    except: Option<&MemberName>,
) -> Result<(&'a MemberName, ClusterId), String> {
    if diagnosis.cluster == ClusterState::Unknown
        && let Some(error) =
            observation.members.iter().find_map(|member| member.status.as_ref().err())
    {
        return Err(format!("this program cannot reach its members: {error}"));
    }
    let disagree = matches!(diagnosis.cluster, ClusterState::Split | ClusterState::HistoryLost)
        || matches!(diagnosis.stores, Stores::NoMajority | Stores::PartlyCompared);
    if disagree {
        return Err(format!(
            "its members do not hold the same data; repair them first\n{diagnosis}"
        ));
    }
    if diagnosis.stores == Stores::NotCompared && diagnosis.is_quorum_proved() {
        return Err(format!(
            "its members could not be compared; try again, or save a snapshot with `Client::save_snapshot`\n{diagnosis}"
        ));
    }
    // A healthy voter has just answered a linearizable read, so it has everything that was acknowledged before. Members
    // of a minority that differs do not count as healthy.
    let is_compared = |name: &MemberName| {
        except != Some(name)
            && observation.member(name).is_some_and(|it| matches!(it.hash, Some(Ok(_))))
    };
    let source =
        diagnosis.snapshot_source_among(is_compared).filter(|member| member.is_healthy_voter());
    source.map(|member| &member.name).zip(diagnosis.cluster_id).ok_or_else(|| {
        format!("no member is healthy; repair one, or save a snapshot with `Client::save_snapshot`\n{diagnosis}")
    })
}

/// Returns the id that OpenShift gave the cluster, if there is one.
pub(super) async fn openshift_id(client: &Client) -> Result<Option<String>, ApiError> {
    let version = client.value(CLUSTER_VERSION).await?.unwrap_or_default();
    let version: serde_json::Value = serde_json::from_slice(&version).unwrap_or_default();
    Ok(version.pointer("/spec/clusterID").and_then(|id| Some(id.as_str()?.to_owned())))
}

/// Creates a directory, and those above it, for this user only.
pub(super) fn make_private(directory: &FilePath) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(directory)
}

pub(super) fn unusable_file(path: &FilePath) -> impl Fn(io::Error) -> BackupError + use<> {
    let path = path.to_owned();
    move |source| BackupError::File { path: path.clone(), source }
}

impl fmt::Debug for BackupStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The `Display` of the store shows only the bucket or directory, but its `Debug` shows everything.
        let objects = self.objects.to_string();
        f.debug_struct("BackupStore").field("objects", &objects).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::HashKv;
    use crate::recovery::look;

    #[test]
    fn a_member_that_was_not_compared_is_no_source() {
        for missed in 0..3 {
            let mut seen = look(&[(9, 9); 3], None);
            for (index, member) in seen.members.iter_mut().enumerate() {
                member.hash = (index != missed).then(|| Ok(HashKv::new(7, 80, -1)));
            }
            let diagnosis =
                diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
            assert_ne!(*source(&seen, &diagnosis, None).unwrap().0, seen.members[missed].name);
        }
    }
}
