//! The records through which the hosts of a restore agree: `NUMBER.restore`, and `NUMBER.MEMBER.restored`.

use jiff::Timestamp;
use object_store::path::Path;
use tracing::warn;

use super::BackupStore;
use super::objects::entry_of;
use crate::backup::BackupError;
use crate::backup::formats::manifest::directory;
use crate::backup::tasks::restore::{Run, SharedRun};
use crate::snapshot::raised_revision;
use crate::topology::MemberName;

impl BackupStore {
    /// Returns the number of the last restore, or 0, and that restore if its record can be trusted.
    pub(in crate::backup) async fn last_restore(
        &self,
        cluster: &str,
    ) -> Result<(u32, Option<SharedRun>), BackupError> {
        let files = self.files(cluster).await?;
        let numbers = files
            .iter()
            .filter_map(|file| file.location.filename()?.strip_suffix(".restore")?.parse().ok());
        let Some(number) = numbers.max() else { return Ok((0, None)) };
        let run: Run = match self.record(&run_path(cluster, number), &files).await {
            Ok(Some(run)) => run,
            Ok(None) => return Ok((number, None)),
            Err(error @ (BackupError::Damaged { .. } | BackupError::Signature { .. })) => {
                warn!(target: "hcp_etcd::unchecked", %error, "this record of a restore is unusable, and is ignored");
                return Ok((number, None));
            }
            Err(error) => return Err(error),
        };
        let mut done = Vec::new();
        for (member, _) in &run.members {
            let path = mark_path(cluster, number, member);
            if entry_of(&path, &files).is_some()
                && self.record::<Timestamp>(&path, &files).await? == Some(run.began)
            {
                done.push(member.clone());
            }
        }
        Ok((number, Some(SharedRun { run, done })))
    }

    /// Warns if etcd was restored, and no backup was taken of the restored cluster. Old backups still
    /// pass each check then, though nothing protects new writes.
    pub(in crate::backup) async fn warn_if_unprotected(&self, cluster: &str) {
        // A drill needs no permission to list.
        let Ok((_, Some(SharedRun { run, done }))) = self.last_restore(cluster).await else {
            return;
        };
        let newest = match self.newest_taken(cluster, None).await {
            Ok(newest) => newest,
            Err(error) => {
                return warn!(
                    target: "hcp_etcd::unchecked",
                    "cannot check whether {cluster} has a backup since its restore: {error}"
                );
            }
        };
        if done.len() == run.members.len()
            && newest.is_none_or(|backup| backup.revision < raised_revision(0, run.began))
        {
            warn!(
                target: "hcp_etcd::unchecked",
                "{cluster} was restored at {:.0}, and has no backup since then; check that the process that takes backups has the current endpoints",
                run.began
            );
        }
    }

    /// Stores a run under this number, and returns the run of the host that was first.
    pub(in crate::backup) async fn begin_restore(
        &self,
        cluster: &str,
        number: u32,
        run: &Run,
    ) -> Result<Run, BackupError> {
        self.signatures.check_writable()?;
        self.prepare_directory(cluster)?;
        self.create_record(&run_path(cluster, number), run).await
    }

    pub(in crate::backup) async fn report_restored(
        &self,
        cluster: &str,
        number: u32,
        member: &MemberName,
        run: &Run,
    ) -> Result<(), BackupError> {
        self.signatures.check_writable()?;
        self.put_record(&mark_path(cluster, number, member), &run.began).await
    }
}

fn run_path(cluster: &str, number: u32) -> Path {
    directory(cluster).join(format!("{number:06}.restore"))
}

fn mark_path(cluster: &str, number: u32, member: &MemberName) -> Path {
    directory(cluster).join(format!("{number:06}.{member}.restored"))
}
