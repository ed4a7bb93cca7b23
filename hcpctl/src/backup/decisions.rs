//! `hcpctl backup prune` and `hcpctl backup accept`

use anyhow::{Context as _, Result, ensure};
use hcp::etcd::backup::{Backup, BackupStore, Listing};
use serde_json::json;

use super::rows;
use crate::cluster::Kube;
use crate::consent::Consent;
use crate::doubt;
use crate::exit::Findings;
use crate::output::{Output, note};
use crate::progress::during;
use crate::retention::Keep;
use crate::store::{Store, list_command};

#[derive(clap::Args)]
pub(crate) struct Prune {
    /// The cluster's name in the store, such as NAMESPACE/NAME
    cluster: String,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    retention: Keep,
    #[command(flatten)]
    store: Store,
}

#[derive(clap::Args)]
pub(crate) struct Accept {
    /// The cluster's name in the store, such as NAMESPACE/NAME
    cluster: String,
    /// Instead of accepting a data loss, declare that the backup with this id is from the production etcd, and not from a copy
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    store: Store,
}

impl Prune {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let (store, cluster) = (self.store.read()?, kube.stored_name(&self.cluster)?);
        let Listing { backups, orphan_snapshots, .. } = listing(&store, &cluster).await?;
        for orphan in &orphan_snapshots {
            note(format!("note: {orphan}"));
        }
        let (all, retention) = (backups.len(), self.retention.retention());
        match store.recorded(&cluster, &backups).await {
            Ok(recorded) if recorded.spans.is_empty() => {}
            Ok(_) => note(format!(
                "note: this command does not delete the changes that continuous backup has \
                 recorded; only the process that records them, such as `backup record`, \
                 deletes old changes while it runs; if you have stopped recording and no longer \
                 need the changes, delete {cluster}/changes/ in the store"
            )),
            Err(error) => note(format!(
                "warning: could not check whether the store has changes recorded by continuous backup: {error}"
            )),
        }
        let expired =
            during("reading the newest backup", store.expired(&cluster, &retention)).await?;
        let plan = format!(
            "Delete {} of the {all} backups of {cluster}.\n{}",
            expired.len(),
            rows(&expired)
        );
        if self.consent.agree(plan, &expired, output).await? {
            let deleted = during("pruning", store.prune(&cluster, &retention)).await?;
            output.either(format!("backups deleted: {}", deleted.len()), &deleted)?;
        }
        Ok(Findings::NONE)
    }
}

impl Accept {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let (store, cluster) = (self.store.open()?, kube.stored_name(&self.cluster)?);
        let backups = listing(&store, &cluster).await?.backups;
        if let Some(id) = &self.backup {
            return self.accept_branch(&store, &backups, id, output).await;
        }
        let newest = backups.iter().find(|backup| backup.imported.is_none());
        let loss = newest.and_then(Backup::open_loss);
        let effect = match newest
            .filter(|newest| loss.is_some() || newest.open_deletion().is_some())
        {
            Some(newest) => format!(
                "A backup has detected that etcd lost data. The last backup from before the \
                 loss is kept, but restores will default to the newest backup, at present:\n{newest}"
            ),
            None => "The newest backup shows no loss of data. A mass deletion that the continuous \
                backup has recorded since then is accepted, too."
                .to_owned(),
        };
        let plan = format!(
            "Accept the present data and members of {cluster} as correct. If `etcd protect` is running for this etcd, it follows this decision too.\n{effect}"
        );
        let json = json!({ "cluster": cluster, "loss": loss });
        if self.consent.agree(plan, &json, output).await? {
            store.accept_loss(&cluster).await?;
            output.either(format!("the present state of {cluster} is accepted"), &json)?;
            // An acceptance does not say which of two clusters is the production.
            return Ok(doubt::check(&store, &cluster).await);
        }
        Ok(Findings::NONE)
    }
}

impl Accept {
    async fn accept_branch(
        &self,
        store: &BackupStore,
        backups: &[Backup],
        id: &str,
        output: Output,
    ) -> Result<Findings> {
        let found = backups.iter().find(|backup| backup.id() == id && backup.imported.is_none());
        let backup = found.with_context(|| {
            let list = list_command(&self.cluster);
            format!("the store has no backup {id:?} that was taken from a running etcd (imported backups do not \
                count); see `{list}`")
        })?;
        let plan = format!(
            "This command records that the backup below is from the production etcd cluster. \
             Restores then choose that cluster's data. Any other etcd under this name counts as a \
             copy: its backups are not deleted now, but no restore chooses them by default.\n{backup}"
        );
        let json = json!({ "cluster": backup.cluster, "cluster_id": backup.cluster_id });
        if self.consent.agree(plan, &json, output).await? {
            store.accept_branch(backup).await?;
            output
                .either(format!("etcd cluster {} is the production", backup.cluster_id), &json)?;
        }
        Ok(Findings::NONE)
    }
}

/// A misspelt name must not look like a store with nothing to do.
async fn listing(store: &BackupStore, cluster: &str) -> Result<Listing> {
    let listing = store.listing(cluster).await?;
    ensure!(
        !listing.backups.is_empty(),
        "the store has no usable backup of {cluster}; check the name and the store"
    );
    Ok(listing)
}
