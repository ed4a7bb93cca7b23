//! [`HostRestore`]: restores the member on this host, in agreement with the other hosts.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde::Serialize;
use tokio::task::spawn_blocking;

use super::joining::{Facts, SharedRun, is_under_way};
use super::{RestoreRefusal, RestoreRequest, Run, Source, Survivor};
use crate::backup::formats::error::unusable_file;
use crate::backup::{Backup, BackupError, BackupStore, ImportOptions};
use crate::clock::{Clock as _, SystemClock};
use crate::snapshot::restore::{answers, check_etcdutl, ids, restored_by};
use crate::snapshot::{
    RestoreError, RestoreMember, RestoreOptions, VerifiedSnapshot, latest_revision,
    raised_revision, restore_with,
};
use crate::topology::{EtcdUrl, MemberName};

/// The member on this host.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostOptions {
    /// The member's name (`etcd --name`).
    pub member: MemberName,
    /// Its data directory (`etcd --data-dir`).
    pub data_dir: PathBuf,
    /// All members with their peer URLs. If it is empty, they are those in the backup.
    pub members: Vec<(MemberName, EtcdUrl)>,
    /// The user id and the group id with which etcd runs. `None` takes those of the old data.
    pub owner: Option<(u32, u32)>,
    /// The [`run`](HostRestored::run) of the first host. It is only needed if the hosts share no
    /// store that they can write.
    pub run: Option<String>,
}

/// The plan for one host. `Display` shows it. It needs `etcdutl`.
///
/// Stop all members, and run the same program on each host. The hosts agree on the data and on the
/// new cluster through the store, so a repeat after a kill is safe. The old data stay.
///
/// ```no_run
/// use hcp_etcd::backup::{BackupStore, HostOptions, HostRestore, RestoreRequest};
///
/// # async fn example(store: BackupStore) -> Result<(), Box<dyn std::error::Error>> {
/// let host = HostOptions::new("etcd-0".parse()?, "/var/lib/etcd");
/// let plan = HostRestore::plan(&store, RestoreRequest::new("main"), host).await?;
/// println!("{plan}");
/// println!("{}", plan.run().await?); // says when etcd may be started
/// # Ok(()) }
/// ```
#[derive(Debug, Serialize)]
pub struct HostRestore {
    #[serde(skip)]
    store: BackupStore,
    #[serde(skip)]
    request: RestoreRequest,
    #[serde(skip)]
    host: HostOptions,
    #[serde(skip)]
    source: Source,
    #[serde(flatten)]
    run: Run,
    /// The number of the run in the store. `None` if the hosts do not agree through the store.
    #[serde(skip)]
    number: Option<u32>,
    owner: (u32, u32),
    survivor: Option<Survivor>,
    is_restored: bool,
}

/// The result on one host. `Display` says what to do next.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HostRestored {
    /// The member.
    pub member: MemberName,
    /// The id of the restore. Hosts with the same id form one cluster.
    pub run: String,
    /// The revision at which the cluster starts.
    pub revision: u64,
    /// `true` if the member had these data already, and nothing was changed.
    pub is_repeated: bool,
    /// The old data. Delete them when the cluster serves.
    pub old_data: Vec<PathBuf>,
    /// The members that are not known to be restored. Start etcd when a host reports none.
    pub missing: Vec<MemberName>,
    /// The reason why the other hosts cannot learn of this restore through the store.
    pub unshared: Option<String>,
}

impl HostOptions {
    /// Creates the options of the member with this name.
    #[must_use]
    pub fn new(member: MemberName, data_dir: impl Into<PathBuf>) -> Self {
        Self { member, data_dir: data_dir.into(), members: Vec::new(), owner: None, run: None }
    }

    fn database(&self) -> PathBuf {
        self.data_dir.join("member/snap/db")
    }

    /// A directory of root says nothing: it may be new, or the top of a volume.
    fn find_owner(&self) -> Result<(u32, u32), RestoreRefusal> {
        let of = |path: &Path| fs::metadata(path).ok().map(|found| ids(&found));
        let around = || of(&self.data_dir).or_else(|| of(self.data_dir.parent()?));
        let found = self.owner.or_else(|| of(&self.data_dir.join("member")));
        let found = found.or_else(|| around().filter(|(user, _)| *user != 0));
        found.ok_or_else(|| RestoreRefusal::UnknownOwner { data_dir: self.data_dir.clone() })
    }
}

impl HostRestore {
    /// Downloads the data, and makes all checks. Changes neither the store nor the data directory.
    ///
    /// # Errors
    /// [`BackupError::Refused`] with the remedy, and the errors of [`BackupStore::choose`].
    pub async fn plan(
        store: &BackupStore,
        request: RestoreRequest,
        mut host: HostOptions,
    ) -> Result<Self, BackupError> {
        host.members.sort();
        let (last, joined) = match host.run {
            Some(_) => (None, None),
            None => Box::pin(find_run(store, &request, &host)).await?,
        };
        let source = Box::pin(Source::open(store, &request, joined.as_ref())).await?;
        let is_joining = joined.is_some() || host.run.is_some();
        let number = last
            .filter(|_| !source.backup.is_local_file())
            .map(|last| last + u32::from(joined.is_none()));
        let run = joined.map_or_else(|| new_run(&request, &host, &source), Ok)?;
        if run.members.iter().all(|(name, _)| *name != host.member) {
            return Err(RestoreRefusal::UnknownMember {
                member: host.member,
                members: run.initial_cluster(),
            }
            .into());
        }
        let is_restored = restored_by(&host.data_dir) == Some(run.token());
        let mut survivor = None;
        if !is_restored {
            // A majority may have started before the last host joins.
            let stopped =
                run.members.iter().filter(|(name, _)| !is_joining || *name == host.member);
            if let Some(member) = first_running(stopped.cloned().collect()).await {
                return Err(RestoreRefusal::Running { member }.into());
            }
            check_etcdutl(&store.programs.join("etcdutl"), &source.snapshot)?;
            let database = host.database();
            let revision =
                spawn_blocking(move || latest_revision(&database).ok()).await.ok().flatten();
            let newer = revision.filter(|revision| *revision > source.backup.revision.max(1));
            survivor = newer.map(|revision| Survivor { member: host.member.clone(), revision });
        }
        request.check_survivor(survivor.as_ref(), &source.backup)?;
        let (store, owner) = (store.clone(), host.find_owner()?);
        Ok(Self { store, request, host, source, run, number, owner, survivor, is_restored })
    }

    /// Makes a backup of the data of this host's member, which must be stopped.
    ///
    /// # Errors
    /// The errors of [`BackupStore::import`].
    pub async fn save_survivor(
        store: &BackupStore,
        cluster: &str,
        host: &HostOptions,
    ) -> Result<Backup, BackupError> {
        let options =
            ImportOptions { member: Some(host.member.clone()), ..ImportOptions::default() };
        store.import(cluster, &host.database(), &options).await
    }

    /// Returns `true` if the member has the data of this restore already.
    #[must_use]
    pub const fn is_restored(&self) -> bool {
        self.is_restored
    }

    /// Gives the member its new data, and tells the other hosts.
    ///
    /// # Errors
    /// [`BackupError`] with the remedy. Plan and run again before you start etcd.
    pub async fn run(mut self) -> Result<HostRestored, BackupError> {
        let mut unshared = Box::pin(self.agree()).await?;
        let old_data = if self.is_restored { Vec::new() } else { self.replace_data().await? };
        let Self { store, request, host, run, .. } = &self;
        let mut shared = SharedRun { run: run.clone(), done: vec![host.member.clone()] };
        if let Some(number) = self.number.filter(|_| unshared.is_none()) {
            let reporting = async {
                store.report_restored(&request.cluster, number, &host.member, run).await?;
                store.last_restore(&request.cluster).await
            };
            match Box::pin(reporting).await {
                Ok((_, Some(last))) if last.run != *run => {
                    return Err(last.run.other_request().into());
                }
                Ok((_, last)) => shared = last.unwrap_or(shared),
                Err(error) => unshared = Some(error.to_string()),
            }
        }
        Ok(HostRestored {
            member: host.member.clone(),
            run: id_of(run),
            revision: raised_revision(self.source.snapshot.revision, run.began),
            is_repeated: self.is_restored,
            old_data,
            missing: shared.missing(),
            unshared,
        })
    }

    /// Takes over the run of the host that was first. Returns the reason if the store cannot tell.
    async fn agree(&mut self) -> Result<Option<String>, BackupError> {
        let Some(number) = self.number else {
            let why = if self.host.run.is_some() {
                "the run was given"
            } else {
                "the data come from a file"
            };
            return Ok(Some(why.to_owned()));
        };
        match self.store.begin_restore(&self.request.cluster, number, &self.run).await {
            Ok(first) if (first.sha256, &first.members) != (self.run.sha256, &self.run.members) => {
                Err(first.other_request().into())
            }
            Ok(first) => {
                self.is_restored &= first.began == self.run.began;
                self.run = first;
                Ok(None)
            }
            // A full or read-only store must not prevent a restore.
            Err(error) => Ok(Some(error.to_string())),
        }
    }

    async fn replace_data(&self) -> Result<Vec<PathBuf>, BackupError> {
        let Self { host, source, run, .. } = self;
        let member = |(name, peer_url): &(MemberName, EtcdUrl)| RestoreMember {
            name: name.clone(),
            peer_url: peer_url.clone(),
            data_dir: host.data_dir.clone(),
        };
        let members: Vec<_> = run.members.iter().map(member).collect();
        let options = RestoreOptions {
            etcdutl: self.store.programs.join("etcdutl"),
            only: Some(host.member.clone()),
            began: Some(run.began),
            owner: host.owner,
            process_group: source.scratch.process_group(),
        };
        let file = source.snapshot.path.clone();
        let restored = spawn_blocking(move || restore_with(&file, &members, &options)).await;
        Ok(restored.map_err(|panic| unusable_file(&host.data_dir)(panic.into()))??.old_data)
    }
}

/// Returns the number of the last restore in the store, and that restore if this host joins it.
async fn find_run(
    store: &BackupStore,
    request: &RestoreRequest,
    host: &HostOptions,
) -> Result<(Option<u32>, Option<Run>), BackupError> {
    let (number, last) = store.last_restore(&request.cluster).await?;
    let Some(last) = last else { return Ok((Some(number), None)) };
    let run = &last.run;
    let newest = store.newest_taken(&request.cluster, None).await?;
    let others = run.members.iter().filter(|(name, _)| *name != host.member);
    let facts = Facts {
        is_same_request: run.asked == request.data.to_string()
            && (host.members.is_empty() || host.members == run.members),
        anew: request.anew,
        has_its_data: restored_by(&host.data_dir) == Some(run.token()),
        is_backed_up: newest.is_some_and(|backup| backup.revision >= raised_revision(0, run.began)),
        others_run: first_running(others.cloned().collect()).await.is_some(),
    };
    let is_joined = last.is_joined_by(&host.member, facts, SystemClock.now())?;
    Ok((Some(number), is_joined.then_some(last.run)))
}

/// Returns the run that the caller names, the one that an earlier process has made on this host, or a new one.
fn new_run(
    request: &RestoreRequest,
    host: &HostOptions,
    source: &Source,
) -> Result<Run, BackupError> {
    let members =
        if host.members.is_empty() { members_in(&source.snapshot)? } else { host.members.clone() };
    let run = |began| Run::new(request, source, members.clone(), began);
    if let Some(id) = &host.run {
        let began = id
            .split('-')
            .next()
            .and_then(|number| Timestamp::from_millisecond(number.parse().ok()?).ok());
        let named = began.map(run).filter(|named| id_of(named) == *id);
        return Ok(named.ok_or_else(|| RestoreRefusal::OtherRun { run: id.clone() })?);
    }
    let now = SystemClock.now();
    let own = restored_by(&host.data_dir).filter(|_| !request.anew).and_then(|token| {
        let earlier = run(token.rsplit_once('-')?.0.parse().ok()?);
        (earlier.token() == token && is_under_way(earlier.began, now)).then_some(earlier)
    });
    Ok(own.unwrap_or_else(|| run(now)))
}

/// A member that has never started has no name, and is left out.
fn members_in(snapshot: &VerifiedSnapshot) -> Result<Vec<(MemberName, EtcdUrl)>, RestoreError> {
    let started = snapshot.members.iter().filter(|member| !member.name.is_empty());
    started
        .map(|member| {
            Ok((
                MemberName::new(&member.name)?,
                member.peer_urls.first().map_or("", String::as_str).parse()?,
            ))
        })
        .collect()
}

/// Returns the start of a run, and a checksum of all else that decides the new cluster.
fn id_of(run: &Run) -> String {
    let sum = crc32c::crc32c(format!("{} {}", run.token(), run.initial_cluster()).as_bytes());
    format!("{}-{sum:08x}", run.began.as_millisecond())
}

async fn first_running(members: Vec<(MemberName, EtcdUrl)>) -> Option<MemberName> {
    let running = spawn_blocking(|| members.into_iter().find(|(_, url)| answers(url)));
    running.await.ok().flatten().map(|(name, _)| name)
}

impl fmt::Display for HostRestore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, source, run, owner: (user, group), .. } = self;
        writeln!(
            f,
            "Restore {} in {}, for user {user} and group {group}.",
            host.member,
            host.data_dir.display()
        )?;
        writeln!(f, "data: {}", source.backup)?;
        writeln!(f, "members: {}", run.initial_cluster())?;
        self.survivor.iter().try_for_each(|survivor| writeln!(f, "warning: {survivor}"))?;
        f.write_str("All later writes are lost. The old data stay in the data directory.")
    }
}

impl fmt::Display for HostRestored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { member, run, revision, .. } = self;
        let verb = if self.is_repeated { "was already" } else { "is" };
        write!(f, "{member} {verb} restored, at revision {revision} in the run {run}")?;
        self.old_data.iter().try_for_each(|path| write!(f, "\nold data: {}", path.display()))?;
        let missing = self.missing.iter().map(MemberName::as_str).collect::<Vec<_>>().join(", ");
        match &self.unshared {
            _ if missing.is_empty() => {
                f.write_str("\nAll members are restored. Start etcd on all hosts.\nIf the addresses are new, give them to the clients, also to the process that takes backups.")
            }
            None => write!(
                f,
                "\nNot restored yet: {missing}. Do not start etcd until a host says that all members are restored."
            ),
            Some(why) => write!(
                f,
                "\nThe store cannot tell whether these are restored: {missing} ({why}).\n\
                 Start etcd only when each host has printed the run {run}; hosts with another run form no cluster with this one."
            ),
        }
    }
}
