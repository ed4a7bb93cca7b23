//! [`Review`]: compares the data of a restore with the later data in the store and on the members.

use std::fmt;
use std::fs::File;
use std::path::Path;

use serde::Serialize;

use super::{RestoreRequest, RestoredData, Source};
use crate::backup::formats::error::unusable_file;
use crate::backup::formats::sample::Sample;
use crate::backup::history::coverage::Coverage;
use crate::backup::history::head::Aim;
use crate::backup::history::survey::{Reference, Surveyed};
use crate::backup::history::survivor::{Standing, before_raise, standing_of_older};
use crate::backup::{
    Backup, BackupError, BackupStore, DataWarning, Divergence, RestoreRefusal, Survivor,
};
use crate::snapshot::{RestoreError, alarms};

/// The checks that the plans for hosts and for a `StatefulSet` share.
pub(crate) struct Review<'a> {
    store: &'a BackupStore,
    request: &'a RestoreRequest,
    source: &'a Source,
    coverage: Coverage,
    aim: Aim,
    /// The sample of the source. Only a database with a higher revision needs it.
    sample: Option<Sample>,
    pub(crate) findings: Findings,
}

/// The warnings of a plan. `Display` gives each a line.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Findings {
    survivor: Option<Survivor>,
    pub(crate) warnings: Vec<DataWarning>,
    has_alarm: bool,
}

impl<'a> Review<'a> {
    /// Compares the source with the rest of the store.
    pub(crate) async fn new(
        store: &'a BackupStore,
        request: &'a RestoreRequest,
        source: &'a Source,
        held: RestoredData,
    ) -> Result<Self, BackupError> {
        let asked = request.aim(held);
        // The first host may have gone back behind the last restore, whatever this member holds.
        let mut aim = asked.unwrap_or(Aim::LATEST);
        aim.revokes |= request.anew;
        let mut review = Self {
            store,
            request,
            source,
            coverage: Coverage::default(),
            aim,
            sample: None,
            findings: Findings::default(),
        };
        match Box::pin(store.coverage(&request.cluster)).await {
            Ok(coverage) => review.coverage = coverage,
            Err(error) => review.not_compared(&request.cluster, &error),
        }
        review.findings.warnings.extend(review.coverage.warnings(&source.backup, asked));
        review.findings.has_alarm =
            !alarms(&source.snapshot.path).map_err(RestoreError::from)?.is_empty();
        Ok(review)
    }

    /// Returns the highest revision that the store or the source has.
    pub(crate) fn highest_revision(&self) -> u64 {
        self.coverage.highest_revision().max(self.source.snapshot.revision)
    }

    /// Refuses if a saved survivor has newer data.
    pub(crate) async fn check_imports(&mut self) -> Result<(), RestoreRefusal> {
        let imports: Vec<_> =
            self.coverage.later_imports(&self.source.backup).into_iter().cloned().collect();
        for import in imports {
            let backup = import.id().to_owned();
            let revision = import.revision;
            let standing = if self.request.minds_survivors() {
                Box::pin(self.standing_of_import(&import)).await
            } else {
                Ok(Standing::Unknown)
            };
            match standing {
                Ok(Standing::Behind) => {}
                Ok(Standing::Survivor) => {
                    return Err(RestoreRefusal::NewerImport { backup, revision });
                }
                Ok(Standing::Unknown) => self.other_data(backup, revision, Divergence::Unproved),
                Ok(Standing::OtherBranch(cause)) => self.other_data(backup, revision, cause),
                Err(error) => self.not_compared(&backup, &error),
            }
        }
        Ok(())
    }

    pub(crate) fn may_be_newer(&self, member: &Survivor) -> bool {
        member.revision > self.source.backup.revision.max(1)
    }

    /// Refuses if a member has newer data. Without a readable `database`, only the revision counts.
    pub(crate) async fn check_member(
        &mut self,
        member: Survivor,
        database: Option<&Path>,
    ) -> Result<(), RestoreRefusal> {
        let mut standing =
            if self.may_be_newer(&member) { Standing::Unknown } else { Standing::Behind };
        if let Some(database) = database {
            let found = if self.may_be_newer(&member) {
                Box::pin(self.standing(database)).await
            } else {
                Box::pin(self.standing_of_older(database)).await
            };
            match found {
                Ok(found) => standing = found,
                Err(error) => self.not_compared(member.member.as_str(), &error),
            }
        }
        match standing {
            Standing::Behind => {}
            Standing::OtherBranch(cause) => {
                self.other_data(member.member.to_string(), member.revision, cause);
            }
            _ if self.request.minds_survivors() => {
                return Err(RestoreRefusal::Survivor {
                    survivor: member,
                    revision: self.source.backup.revision,
                    is_proved: standing == Standing::Survivor,
                    follows_older_restore: (self.findings.warnings.iter())
                        .any(|it| matches!(it, DataWarning::LeftByRestore { .. })),
                });
            }
            Standing::Survivor | Standing::Unknown => {
                self.findings.survivor.get_or_insert(member);
            }
        }
        Ok(())
    }

    /// Returns `true` if a database is proved to have lost the data of the source.
    #[cfg(feature = "kube")]
    pub(crate) async fn is_lost_in(&self, database: &Path) -> Result<bool, BackupError> {
        let sample = self.survey(&self.source.snapshot.path, Vec::new()).await?.sample;
        let surveyed = self.survey(database, vec![Reference::of_sample(sample.clone())]).await?;
        Ok(surveyed.has_lost(&sample))
    }

    fn other_data(&mut self, holder: String, revision: u64, cause: Divergence) {
        self.findings.warnings.push(DataWarning::OtherData { holder, revision, cause });
    }

    pub(crate) fn not_compared(&mut self, holder: &str, error: &dyn fmt::Display) {
        self.findings.warnings.push(DataWarning::NotCompared {
            holder: holder.to_owned(),
            problem: error.to_string(),
        });
    }

    async fn standing_of_import(&mut self, import: &Backup) -> Result<Standing, BackupError> {
        let scratch = self.store.scratch()?;
        let file = self.store.fetch_into(&scratch, import).await?;
        self.standing(&file).await
    }

    async fn standing(&mut self, database: &Path) -> Result<Standing, BackupError> {
        let sample = match &self.sample {
            Some(sample) => sample.clone(),
            None => self.survey(&self.source.snapshot.path, Vec::new()).await?.sample,
        };
        let surveyed = self.survey(database, self.coverage.survivor_references(&sample)).await?;
        if let Some(reference) = before_raise(&surveyed, &sample) {
            let chosen = self.survey(&self.source.snapshot.path, vec![reference]).await?;
            return Ok(standing_of_older(&surveyed, &chosen));
        }
        Ok(self.coverage.standing(self.sample.insert(sample), self.aim, &surveyed))
    }

    async fn standing_of_older(&self, database: &Path) -> Result<Standing, BackupError> {
        let older = self.survey(database, Vec::new()).await?;
        let references = vec![Reference::of_sample(older.sample.clone())];
        Ok(standing_of_older(&older, &self.survey(&self.source.snapshot.path, references).await?))
    }

    async fn survey(
        &self,
        database: &Path,
        references: Vec<Reference>,
    ) -> Result<Surveyed, BackupError> {
        let file = File::open(database).map_err(unusable_file(database))?;
        self.store.survey(file, database.to_owned(), references).await
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.survivor.iter().try_for_each(|survivor| writeln!(f, "warning: {survivor}"))?;
        self.warnings.iter().try_for_each(|warning| writeln!(f, "warning: {warning}"))?;
        if self.has_alarm {
            writeln!(
                f,
                "warning: these data have an alarm, so the restored etcd refuses writes until you disarm the alarm"
            )?;
        }
        Ok(())
    }
}
