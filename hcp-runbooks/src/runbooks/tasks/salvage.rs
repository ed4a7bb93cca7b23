//! [`Salvage`]: a backup from the member that has survived.

use std::fmt;

use futures_util::FutureExt as _;
use futures_util::future::join_all;
use hcp_etcd::backup::{Backup, BackupStore};
use kube::Client;

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::adapter::{reader, survivor};
use crate::runbooks::data::decision::Probe;
use crate::runbooks::data::error::{Fault, Stopped};
use crate::runbooks::data::location::{Location, Side};
use crate::runbooks::data::view::survivors::{MemberData, Survivors};
use crate::runbooks::engine::step_loop;
use crate::runbooks::rules::backups::{self, DataRequest, DataReview};
use crate::runbooks::rules::survivors;

/// Saves the data of one member, running or not, when etcd has lost its quorum. No member is changed.
///
/// ```no_run
/// # use hcp_runbooks as hcp;
/// # async fn example(client: hcp::kube::Client, store: hcp::etcd::backup::BackupStore) -> Result<(), Box<dyn std::error::Error>> {
/// use hcp::runbooks::{Planned, RestoreChoices, Salvage};
///
/// let salvage = Salvage::plan(&client, "clusters/prod", &store).await?;
/// println!("{salvage}"); // the revision of each member and of the newest backup
/// let choices = RestoreChoices::default().with_backup(salvage.save("etcd-0").await?.id());
/// let request = hcp::restore(&client, "clusters/prod", &store).choices(choices);
/// if let Planned::Ready(plan) = request.plan().await? {
///     plan.run(|_| ()).await?;
/// }
/// # Ok(()) }
/// ```
pub struct Salvage {
    connections: Connections,
    survivors: Survivors,
    review: DataReview,
}

impl Salvage {
    /// Finds the revision of each member and of the newest backup.
    ///
    /// For each member that is down, this runs the pod `hcp-reader-MEMBER` on its node. The pod
    /// mounts the volume read-only, and needs twice the size of the data on the node's disk.
    ///
    /// # Errors
    /// [`Stopped`] if the cluster or the store cannot be read, or a permission is missing.
    pub async fn plan(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
    ) -> Result<Self, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let connections = Connections::new(&[client], location.clone(), store);
        let (survivors, review) =
            survey(&connections).boxed().await.map_err(|fault| fault.describe(&location))?;
        Ok(Self { connections, survivors, review })
    }

    /// Returns the data that the plan has found.
    #[must_use]
    pub const fn survivors(&self) -> &Survivors {
        &self.survivors
    }

    /// Stores the data of a member, such as `etcd-0`, as a verified backup. Name this backup in
    /// [`RestoreChoices::backup`](crate::runbooks::RestoreChoices::backup).
    ///
    /// # Errors
    /// [`Stopped`] if the member has no good data, or if the store fails.
    pub async fn save(&self, member: &str) -> Result<Backup, Stopped> {
        let saved = survivor::back_up(self.connections.to(Side::Only, ""), member).boxed().await;
        saved.map_err(|fault| fault.describe(&self.connections.location))
    }
}

async fn survey(connections: &Connections) -> Result<(Survivors, DataReview), Fault> {
    let mut found = step_loop::attempt(connections, "", |views, now| {
        let reader = views.reader(Side::Only, now);
        let mut found = survivors::find(reader)?;
        survivors::skip_lost_volumes(reader, &mut found)?;
        if found.members.iter().any(|member| member.data == MemberData::Unread) {
            reader.probe(Probe::MayExec)?;
        }
        Ok(found)
    })
    .await?;
    let mut readers = Vec::new();
    for member in &mut found.members {
        readers.push(async {
            if member.data == MemberData::Unread {
                member.data =
                    reader::read(connections.to(Side::Only, ""), &member.name, None).await?;
            }
            Ok(())
        });
    }
    join_all(readers).await.into_iter().collect::<Result<(), Fault>>()?;
    step_loop::attempt(connections, "", |views, now| {
        let reader = views.reader(Side::Only, now);
        let mut found = found.clone();
        found.judge_volumes(&backups::history(reader)?);
        let review = match &found.backup {
            Some(backup) => DataReview::of(reader, backup, DataRequest::Backup)?,
            None => DataReview::default(),
        };
        Ok((found, review))
    })
    .await
}

impl fmt::Display for Salvage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "the data of {}\n{}", self.connections.location.target, self.survivors)?;
        self.review.notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        let newest = self.survivors.newest_member();
        if let Some(recorded) = self.review.recorded_revision
            && newest.and_then(|member| member.data.revision()) <= Some(recorded)
        {
            return write!(
                f,
                "The continuous backup, which the list above leaves out, reaches revision \
                 {recorded}. No member that could be read is newer, so saving a member gains no \
                 later revision. The command `restore` can use the continuous backup directly."
            );
        }
        match (newest, &self.survivors.backup) {
            (Some(member), _) => {
                write!(
                    f,
                    "To lose the fewest writes, back up the data of member {}, and restore that backup.",
                    member.name
                )
            }
            (None, Some(_)) => {
                f.write_str("No member that could be read is newer than the backup.")
            }
            (None, None) => f.write_str(
                "No data were found. If you have a snapshot or \
                    database file of this etcd, make it a backup with the command `backup import`.",
            ),
        }
    }
}

impl fmt::Debug for Salvage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Salvage").field("survivors", &self.survivors).finish_non_exhaustive()
    }
}
