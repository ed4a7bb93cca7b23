//! The checks of a restore. They write nothing, so a plan makes them, too.

use std::{fs, io};

use super::{RestoreOptions, failed};
use crate::address::answers;
use crate::quorum::quorum_size;
use crate::snapshot::data_dir::{MEMBER, is_locked, lacks_log};
use crate::snapshot::etcdutl::{Etcdutl, ON_PATH};
use crate::snapshot::new_cluster::is_tested;
use crate::snapshot::wal::writer_of;
use crate::snapshot::{RestoreError, RestoreMember, SnapshotMember, VerifiedSnapshot, inspect};
use crate::topology::{TopologyError, check_urls, refuse_duplicate_names};

/// Fails if a restore with these arguments would refuse. Blocks.
#[cfg(feature = "backup")]
pub(crate) fn check(
    snapshot: &VerifiedSnapshot,
    members: &[RestoreMember],
    options: &RestoreOptions,
) -> Result<(), RestoreError> {
    let here = members_here(members, options)?;
    check_cluster(snapshot, members, &here, options)?;
    here.iter().try_for_each(|member| member.check_place(members, options))
}

/// Returns the members that this process restores, if all members can form a cluster.
pub(super) fn members_here<'a>(
    members: &'a [RestoreMember],
    options: &RestoreOptions,
) -> Result<Vec<&'a RestoreMember>, RestoreError> {
    if members.is_empty() {
        return Err(TopologyError::Empty.into());
    }
    refuse_duplicate_names(members.iter().map(|member| &member.name))?;
    check_urls("peer_url", members.iter().map(|member| (&member.name, &member.peer_url)))?;
    let here =
        |member: &&RestoreMember| options.only.as_ref().is_none_or(|only| member.name == *only);
    let here: Vec<_> = members.iter().filter(here).collect();
    if let Some(only) = &options.only
        && (here.is_empty() || options.began.is_none())
    {
        return Err(RestoreError::Alone { only: only.clone() });
    }
    Ok(here)
}

/// Refuses a minority, and returns an `etcdutl` that reads the snapshot, if the restore needs that program.
pub(super) fn check_cluster(
    snapshot: &VerifiedSnapshot,
    members: &[RestoreMember],
    here: &[&RestoreMember],
    options: &RestoreOptions,
) -> Result<Option<Etcdutl>, RestoreError> {
    // The members may have changed since the snapshot, so those in the old data count too.
    let old = here.iter().filter_map(|it| inspect(&it.data_dir.join(MEMBER).join("snap/db")).ok());
    for mut listed in std::iter::once(snapshot.members.clone()).chain(old.map(|old| old.members)) {
        listed.retain(|old| !old.is_learner || !options.learners.contains(&old.name));
        let others = left_out(&listed, members);
        if !others.is_empty() && !options.others_are_gone {
            return Err(RestoreError::Minority { others });
        }
    }
    if options.etcdutl.as_os_str() == ON_PATH && is_tested(snapshot) {
        return Ok(None);
    }
    let etcdutl = Etcdutl::find(&options.etcdutl, options.process_group)?;
    etcdutl.check_reads(snapshot.cluster_version.as_deref().unwrap_or_default())?;
    Ok(Some(etcdutl))
}

/// Returns the voters of the old cluster that are not restored, if only a minority is restored in its old place. A member
/// with another name or URL is a copy.
pub(super) fn left_out(old: &[SnapshotMember], members: &[RestoreMember]) -> Vec<String> {
    let is_restored = |old: &SnapshotMember| {
        let mut same = members.iter().filter(|member| old.name == member.name.as_str());
        same.any(|member| old.peer_urls.iter().any(|url| member.peer_url.is_same_as(url)))
    };
    // Before 3.5.24, etcd may not store a promotion. So each learner that has ever started may be a voter.
    let voters: Vec<_> = old.iter().filter(|old| !old.is_learner || !old.name.is_empty()).collect();
    let mut others: Vec<_> = voters.iter().filter(|old| !is_restored(old)).collect();
    others.sort_by_key(|other| &other.name);
    if others.len() == voters.len() || members.len() >= quorum_size(voters.len()) {
        return Vec::new();
    }
    others.into_iter().map(|other| other.name.clone()).collect()
}

impl RestoreMember {
    pub(super) fn check_place(
        &self,
        members: &[Self],
        options: &RestoreOptions,
    ) -> Result<(), RestoreError> {
        for directory in [&self.data_dir].into_iter().chain(&options.wal_dir) {
            // A missing parent is a volume that is not mounted.
            if let Some(parent) = directory.parent().filter(|parent| !parent.as_os_str().is_empty())
                && !fs::exists(parent).map_err(failed("create", directory))?
            {
                let remedy =
                    "its parent directory is missing; mount the volume, or create the parent";
                return Err(failed("create", directory)(io::Error::new(
                    io::ErrorKind::NotFound,
                    remedy,
                )));
            }
        }
        self.check_stopped(MEMBER)?;
        if options.wal_dir.is_none() && lacks_log(&self.data_dir) {
            return Err(RestoreError::LogElsewhere { data_dir: self.data_dir.clone() });
        }
        self.check_writer(members)
    }

    /// Makes sure that no etcd uses this directory. A running etcd locks its database.
    pub(super) fn check_stopped(&self, directory: &str) -> Result<(), RestoreError> {
        let database = self.data_dir.join(directory).join("snap/db");
        // If the files of a running etcd were deleted, its lock is invisible, but it still answers.
        if answers(&self.peer_url) || is_locked(&database).map_err(failed("lock", &database))? {
            return Err(RestoreError::Running { data_dir: self.data_dir.clone() });
        }
        Ok(())
    }

    /// Makes sure that the old data are not those of another member. If two directories were exchanged, etcd would
    /// start with the wrong id, and not find the others.
    fn check_writer(&self, members: &[Self]) -> Result<(), RestoreError> {
        let (member, data_dir) = (self.name.clone(), self.data_dir.clone());
        let writer = writer_of(&data_dir.join(MEMBER));
        let found = members.iter().find(|it| Some(it.name.as_str()) == writer.as_deref());
        match found.map(|found| found.name.clone()) {
            Some(found) if found != member => {
                Err(RestoreError::Exchanged { data_dir, member, found })
            }
            _ => Ok(()),
        }
    }
}
