//! [`BackupSelector`]: the data that a restore or a recovery asks for.
//!
//! A recorded moment is folded into a local file, so a plan writes nothing, and a read-only store is
//! enough. The journal keeps the recipe, from which a later process gets the same file.

use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::{Backup, BackupError, BackupStore, Chosen, DataChoice, Moment};
use hcp_etcd::internal::data_path::{FinishedRestore, highest_revision, recipe_of};
use hcp_etcd::snapshot::raised_revision;

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::fold::Fold;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::rules::notice::Notice;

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

    /// Returns the data that the caller names. A repeated moment names those of the `unfinished` run.
    pub(super) async fn resolve(
        self,
        connections: &mut Connections,
        unfinished: Option<(&Backup, Option<&Fold>)>,
    ) -> Result<SelectedData, Fault> {
        let kept = unfinished.and_then(|(_, fold)| fold.cloned());
        let unnamed = SelectedData { fold: kept.clone(), ..SelectedData::default() };
        let moment = match self {
            Self::Default => return Ok(unnamed),
            Self::Backup(backup) => {
                return Ok(SelectedData { named: Some(*backup), ..SelectedData::default() });
            }
            Self::At(moment) => moment,
        };
        let at = moment.to_string();
        let earlier = unfinished.map(|(backup, _)| backup).filter(|backup| backup.folded.is_some());
        // Without a recipe, the run has stored its fold.
        let is_repeated = kept.as_ref().map_or(moment == Moment::Latest, |fold| fold.at == at);
        if earlier.is_some() && is_repeated {
            return Ok(unnamed);
        }
        let chosen = choose(connections, moment).await?;
        let fold = recipe_of(&chosen).map(|recipe| Fold { at, recipe });
        if fold.is_some() && earlier.is_some_and(|it| it.revision == chosen.backup.revision) {
            return Ok(unnamed);
        }
        connections.store = chosen.store;
        let notices = chosen.warnings.iter().map(|it| Notice::DataChoice(it.to_string())).collect();
        Ok(SelectedData { named: Some(chosen.backup), fold, notices })
    }
}

/// The result of a [`BackupSelector`].
#[derive(Default)]
pub(super) struct SelectedData {
    /// `None` means the backup of the unfinished run, or else the newest backup.
    pub(super) named: Option<Backup>,
    pub(super) fold: Option<Fold>,
    /// The writes that the choice leaves out, and the facts that it cannot prove.
    pub(super) notices: Vec<Notice>,
}

/// Asks the history, as each restore of etcd does.
async fn choose(connections: &Connections, moment: Moment) -> Result<Chosen, BackupError> {
    let cluster = connections.location.target.to_string();
    let store = &connections.store;
    let mut chosen = Box::pin(store.choose(&cluster, &DataChoice::At(moment))).await?;
    // A recovery needs objects, which only a fold inherits from an earlier whole backup.
    if connections.home == Side::Destination
        && !chosen.backup.has_attachment()
        && chosen.backup.folded.is_none()
    {
        let warnings = chosen.warnings;
        chosen = store.fold_locally(&cluster, moment).await?.into();
        chosen.warnings = warnings;
    }
    Ok(chosen)
}

/// Returns a revision above all revisions in the store. A restore by hand may have passed the `planned` revision.
pub(super) async fn revision_above_store(store: &BackupStore, cluster: &str, planned: u64) -> u64 {
    let highest = highest_revision(store, cluster).await;
    if highest < planned { planned } else { raised_revision(highest, Timestamp::UNIX_EPOCH) }
}

/// Describes a restore of this backup or fold for its record in the store.
pub(super) fn finished_restore<'a>(
    backup: &'a Backup,
    fold: Option<&'a Fold>,
    stopped: Timestamp,
    revision: u64,
) -> FinishedRestore<'a> {
    let moment = fold.and_then(|fold| fold.at.parse().ok());
    let asked = moment.map_or_else(|| DataChoice::Backup(backup.id().to_owned()), DataChoice::At);
    FinishedRestore { backup, recipe: fold.map(|fold| &fold.recipe), asked, stopped, revision }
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
