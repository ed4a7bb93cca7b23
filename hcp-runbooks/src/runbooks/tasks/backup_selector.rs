//! [`BackupSelector`]: the data that a restore or a recovery asks for.
//!
//! A recorded moment is folded into a local file, so a plan writes nothing, and a read-only store is
//! enough. The journal keeps the recipe, from which a later process gets the same file.

use hcp_etcd::backup::{Backup, BackupError, DataChoice, Moment};

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::fold::Fold;
use crate::runbooks::data::reason::Refusal;

pub(crate) enum BackupSelector {
    /// The backup of the unfinished run, or else the newest one.
    Default,
    Backup(Box<Backup>),
    At(Moment),
}

impl BackupSelector {
    pub(crate) fn named(backup: Option<&Backup>) -> Self {
        backup.map_or(Self::Default, |backup| Self::Backup(Box::new(backup.clone())))
    }

    /// Returns the backup that the caller names. A repeated moment names that of the `unfinished` run.
    pub(super) async fn resolve(
        self,
        connections: &mut Connections,
        unfinished: Option<(&Backup, Option<&Fold>)>,
    ) -> Result<(Option<Backup>, Option<Fold>), Fault> {
        let kept = unfinished.and_then(|(_, fold)| fold.cloned());
        let moment = match self {
            Self::Default => return Ok((None, kept)),
            Self::Backup(backup) => return Ok((Some(*backup), None)),
            Self::At(moment) => moment,
        };
        let at = moment.to_string();
        let earlier = unfinished.map(|(backup, _)| backup).filter(|backup| backup.folded.is_some());
        // Without a recipe, the run has stored its fold.
        let is_repeated = kept.as_ref().map_or(moment == Moment::Latest, |fold| fold.at == at);
        if earlier.is_some() && is_repeated {
            return Ok((None, kept));
        }
        let cluster = connections.location.target.to_string();
        let store = &connections.store;
        let local = match store.fold_locally(&cluster, moment).await {
            // The last good data may be a backup that no recording continues.
            Err(error @ BackupError::NotRecorded { .. }) if moment == Moment::LastGood => {
                let backup =
                    Box::pin(store.choose(&cluster, &DataChoice::At(moment))).await?.backup;
                return if backup.folded.is_none() {
                    Ok((Some(backup), None))
                } else {
                    Err(error.into())
                };
            }
            folded => folded?,
        };
        if earlier.is_some_and(|backup| backup.revision == local.backup.revision) {
            return Ok((None, kept));
        }
        connections.store = local.store;
        Ok((Some(local.backup), Some(Fold { at, recipe: local.recipe })))
    }
}

impl Fold {
    /// Makes the file of an earlier process again.
    pub(crate) async fn repeat(
        &self,
        connections: &mut Connections,
        backup: &Backup,
    ) -> Result<(), Fault> {
        let local = connections.store.fold_again(&backup.cluster, &self.recipe).await?;
        connections.store = local.store;
        if local.backup.sha256 == backup.sha256 {
            Ok(())
        } else {
            Err(Refusal::FoldDiffers { backup: backup.id().to_owned() }.into())
        }
    }
}

/// Names the chosen backup in a plan. A fold may exist only in this process, so it gets no line.
pub(super) fn write_id(f: &mut std::fmt::Formatter<'_>, backup: &Backup) -> std::fmt::Result {
    if backup.folded.is_some() {
        return Ok(());
    }
    writeln!(f, "The id of the backup is {}.", hcp_core::Printable::new(backup.id()))
}
