//! The records through which the hosts of a restore agree: `NUMBER.restore`, `NUMBER.MEMBER.restored`
//! and `NUMBER.MEMBER.place`.

use jiff::Timestamp;
use object_store::ObjectMeta;
use object_store::path::Path;
use tracing::warn;

use super::BackupStore;
use super::records::last_edition;
use crate::backup::BackupError;
use crate::backup::formats::manifest::directory;
use crate::backup::formats::run::{DataPlace, Run, SharedRun};
use crate::topology::MemberName;

const RECORD_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(10);
/// The number of restores that count for the choice of data.
const REMEMBERED: usize = 8;

impl BackupStore {
    /// Returns the number of the last restore, or 0, and that restore if its record can be trusted.
    pub(crate) async fn last_restore(
        &self,
        cluster: &str,
    ) -> Result<(u32, Option<SharedRun>), BackupError> {
        let files = self.files(cluster).await?;
        let Some(&number) = numbers(&files).first() else { return Ok((0, None)) };
        Ok((number, self.shared_run(cluster, number, &files).await?))
    }

    /// Returns the last restores that a quorum has finished, the newest first.
    pub(super) async fn finished_restores(
        &self,
        cluster: &str,
        files: &[ObjectMeta],
    ) -> Result<Vec<Run>, BackupError> {
        let mut finished = Vec::new();
        for number in numbers(files).into_iter().take(REMEMBERED) {
            match self.shared_run(cluster, number, files).await {
                Ok(shared) => {
                    finished.extend(shared.filter(SharedRun::has_quorum).map(|shared| shared.run));
                }
                Err(error) if error.is_retryable() => return Err(error),
                Err(error) => ignore(&error),
            }
        }
        Ok(finished)
    }

    async fn shared_run(
        &self,
        cluster: &str,
        number: u32,
        files: &[ObjectMeta],
    ) -> Result<Option<SharedRun>, BackupError> {
        let run: Run = match self.record(&run_path(cluster, number), files).await {
            Ok(Some(run)) => run,
            Ok(None) => return Ok(None),
            Err(error @ (BackupError::Damaged { .. } | BackupError::Signature { .. })) => {
                ignore(&error);
                return Ok(None);
            }
            Err(error) => return Err(error),
        };
        let mut done = Vec::new();
        let mut places = Vec::new();
        for (member, _) in &run.members {
            if let Some(path) = last_edition(&mark_path(cluster, number, member), files)
                && self.record::<Timestamp>(path, files).await? == Some(run.began)
            {
                done.push(member.clone());
            }
            if let Some(path) = last_edition(&place_path(cluster, number, member), files) {
                // The restore counts without its places, as one of version 0.1.4 does.
                match self.record::<DataPlace>(path, files).await {
                    Ok(place) => places.extend(place),
                    Err(error) if error.is_retryable() => return Err(error),
                    Err(error) => ignore(&error),
                }
            }
        }
        Ok(Some(SharedRun::new(run, done, places)))
    }

    /// Warns if etcd was restored, and no backup was taken of the restored cluster. Old backups still
    /// pass each check then, though nothing protects new writes.
    pub(in crate::backup) async fn warn_if_unprotected(&self, cluster: &str) {
        // A drill needs no permission to list.
        let Ok((_, Some(SharedRun { run, done, .. }))) = self.last_restore(cluster).await else {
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
            && newest.is_none_or(|it| it.revision < run.revision() && !run.is_outlived_by(&it))
        {
            warn!(
                target: "hcp_etcd::unchecked",
                "{cluster} was restored at {:.0}, and has no backup since then; check that the process that takes backups has the current endpoints",
                run.began
            );
        }
    }

    /// Does the same as [`record_restore`](Self::record_restore), and returns a warning if that
    /// fails. A full or read-only store must not keep etcd down.
    pub(crate) async fn try_record_restore(
        &self,
        cluster: &str,
        run: &Run,
        stopped: Timestamp,
    ) -> Option<String> {
        let recording = self.record_restore(cluster, run, stopped);
        let problem = match tokio::time::timeout(RECORD_TIMEOUT, recording).await {
            Ok(Ok(())) => return None,
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        Some(unrecorded(&problem))
    }

    /// Records a restore that one process has carried out for all members.
    async fn record_restore(
        &self,
        cluster: &str,
        run: &Run,
        now: Timestamp,
    ) -> Result<(), BackupError> {
        let (last, shared) = self.last_restore(cluster).await?;
        let number = last + u32::from(shared.is_none_or(|shared| shared.run.began != run.began));
        self.begin_restore(cluster, number, &Run { stopped: Some(now), ..run.clone() }).await?;
        for (member, _) in &run.members {
            self.report_restored(cluster, number, member, run).await?;
        }
        Ok(())
    }

    /// Stores a run under this number unless there is one, and returns the stored run.
    pub(super) async fn begin_restore(
        &self,
        cluster: &str,
        number: u32,
        run: &Run,
    ) -> Result<Run, BackupError> {
        self.signatures.check_writable()?;
        self.prepare_directory(cluster).await?;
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

    /// Call this before [`report_restored`](Self::report_restored). That record keeps the form that older versions read.
    pub(in crate::backup) async fn report_place(
        &self,
        cluster: &str,
        number: u32,
        place: &DataPlace,
    ) -> Result<(), BackupError> {
        self.signatures.check_writable()?;
        self.put_record(&place_path(cluster, number, &place.member), place).await
    }
}

/// Returns the warning for a restore that has no record, and logs that warning.
pub(crate) fn unrecorded(problem: &str) -> String {
    const WARNING: &str = "this restore could not be recorded in the backup store, so the store does not know of this restore until the next backup; take a backup soon";
    warn!(target: "hcp_etcd::unchecked", problem, "{WARNING}");
    format!("{WARNING} ({problem})")
}

/// Returns the numbers of the restores, the highest first.
fn numbers(files: &[ObjectMeta]) -> Vec<u32> {
    let names = files.iter().filter_map(|file| file.location.filename()?.strip_suffix(".restore"));
    let mut numbers: Vec<u32> = names.filter_map(|number| number.parse().ok()).collect();
    numbers.sort_unstable_by(|a, b| b.cmp(a));
    numbers
}

fn ignore(error: &BackupError) {
    warn!(target: "hcp_etcd::unchecked", %error, "this file in the backup store, which records an \
        earlier or unfinished restore, is unusable; no backup is affected, and this program \
        continues as if that restore had not happened");
}

pub(super) fn run_path(cluster: &str, number: u32) -> Path {
    directory(cluster).join(format!("{number:06}.restore"))
}

fn place_path(cluster: &str, number: u32, member: &MemberName) -> Path {
    directory(cluster).join(format!("{number:06}.{member}.place"))
}

fn mark_path(cluster: &str, number: u32, member: &MemberName) -> Path {
    directory(cluster).join(format!("{number:06}.{member}.restored"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines_of(file: &str) -> Vec<serde_json::Value> {
        file.lines().map(|line| line.parse().unwrap()).collect()
    }

    #[tokio::test]
    async fn the_frozen_record_of_a_set_has_the_time_of_the_stop() {
        let frozen = include_str!("../../../tests/data/released/stopped.restore");
        let frozen = lines_of(frozen);
        let run: Run = serde_json::from_value(frozen[0]["record"].clone()).unwrap();
        let stopped = "2027-01-01T08:05:00Z".parse().unwrap();
        assert_eq!(run.time(), stopped);

        let directory = tempfile::tempdir().unwrap();
        let store = BackupStore::directory(directory.path()).unwrap();
        store.record_restore("main", &Run { stopped: None, ..run.clone() }, stopped).await.unwrap();
        let written =
            std::fs::read_to_string(directory.path().join("main/000001.restore")).unwrap();
        assert_eq!(lines_of(&written), frozen);
        assert_eq!(store.last_restore("main").await.unwrap().1.unwrap().run, run);
    }
}
