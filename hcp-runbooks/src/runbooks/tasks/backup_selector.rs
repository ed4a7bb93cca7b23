//! [`BackupSelector`]: the data that a restore or a recovery asks for.
//!
//! A recorded moment is folded into a local file, so a plan writes nothing, and a read-only store is
//! enough. The journal keeps the recipe, from which a later process gets the same file.

use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::{Backup, Chosen, DataChoice, Moment};
use hcp_etcd::internal::data_path::{BackupScope, FinishedRestore, choose_moment, recipe_of};

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::fold::{DataOrigin, Fold};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::engine::step_loop;
use crate::runbooks::rules::backups::{self, DataRequest};

pub(crate) enum BackupSelector {
    /// The data of the unfinished run, or else `latest`.
    Default,
    Backup(Box<Backup>),
    At(Moment),
}

impl BackupSelector {
    pub(crate) fn named(backup: Option<&Backup>) -> Self {
        backup.map_or(Self::Default, |backup| Self::Backup(Box::new(backup.clone())))
    }

    /// Makes the default name its moment if only a fold has the newest data. Call this unless an
    /// unfinished run has its data already.
    pub(crate) async fn with_fold(self, connections: &Connections) -> Result<Self, Fault> {
        if !matches!(self, Self::Default) {
            return Ok(self);
        }
        let needs_fold = step_loop::attempt(connections, "", |views, now| {
            backups::default_needs_fold(views.reader(connections.home, now))
        });
        Ok(if needs_fold.await? { Self::At(Moment::Latest) } else { self })
    }

    pub(super) const fn request(&self, is_anew: bool) -> DataRequest {
        match self {
            Self::Default => DataRequest::Default,
            Self::Backup(_) => DataRequest::Backup,
            Self::At(moment) => DataRequest::At { moment: *moment, is_anew },
        }
    }

    /// Returns the data that the caller names. A repeated moment names those of the `unfinished` run.
    pub(super) async fn resolve(
        self,
        connections: &mut Connections,
        unfinished: Option<(&Backup, &DataOrigin)>,
        is_anew: bool,
    ) -> Result<SelectedData, Fault> {
        let kept = unfinished.map(|(_, origin)| origin.clone()).unwrap_or_default();
        let moment = match self {
            Self::Default => return Ok(SelectedData { named: None, origin: kept }),
            Self::Backup(backup) => {
                return Ok(SelectedData { named: Some(*backup), origin: DataOrigin::default() });
            }
            Self::At(moment) => moment,
        };
        let at = moment.to_string();
        let earlier = unfinished.map(|(backup, _)| backup).filter(|backup| backup.folded.is_some());
        let is_repeated = match kept.moment() {
            Some(asked) => asked == at,
            // The run has stored its fold.
            None => earlier.is_some() && moment == Moment::Latest,
        };
        if is_repeated {
            return Ok(SelectedData { named: None, origin: kept });
        }
        let chosen = choose(connections, moment, is_anew).await?;
        let origin = match recipe_of(&chosen) {
            Some(_) if earlier.is_some_and(|it| it.revision == chosen.backup.revision) => {
                return Ok(SelectedData { named: None, origin: kept });
            }
            Some(recipe) => DataOrigin::Fold(Fold { at, recipe }),
            None => DataOrigin::BackupAt(at),
        };
        connections.store = chosen.store;
        Ok(SelectedData { named: Some(chosen.backup), origin })
    }
}

/// The result of a [`BackupSelector`].
pub(super) struct SelectedData {
    /// `None` means the backup of the unfinished run, or else the newest backup.
    pub(super) named: Option<Backup>,
    pub(super) origin: DataOrigin,
}

/// Asks the history, as each restore of etcd does.
async fn choose(connections: &Connections, moment: Moment, is_anew: bool) -> Result<Chosen, Fault> {
    let (id, needs_attachment) = step_loop::attempt(connections, "", |views, now| {
        // A time or a revision names its cluster, too.
        if !matches!(moment, Moment::Latest | Moment::LastGood) {
            return Ok((None, false));
        }
        let scope = backups::scope(views.reader(connections.home, now))?;
        Ok((scope.openshift_id.map(str::to_owned), scope.needs_attachment))
    })
    .await?;
    let scope = BackupScope { openshift_id: id.as_deref(), needs_attachment };
    let cluster = connections.location.target.to_string();
    Ok(choose_moment(&connections.store, &cluster, moment, is_anew, scope).await?)
}

/// Describes a restore of this backup or fold for its record in the store.
pub(super) fn finished_restore<'a>(
    backup: &'a Backup,
    origin: &'a DataOrigin,
    stopped: Timestamp,
    revision: u64,
) -> FinishedRestore<'a> {
    let moment = origin.moment().and_then(|moment| moment.parse().ok());
    let asked = moment.map_or_else(|| DataChoice::Backup(backup.id().to_owned()), DataChoice::At);
    FinishedRestore {
        backup,
        recipe: origin.fold().map(|fold| &fold.recipe),
        asked,
        stopped,
        revision,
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
