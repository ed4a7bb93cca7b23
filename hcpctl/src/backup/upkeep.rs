//! `hcpctl backup verify` and `hcpctl backup delete`

use anyhow::{Result, ensure};
use hcp::core::Printable;
use hcp::etcd::backup::{BackupError, BackupStore, Flaw, Listing};
use serde_json::json;

use super::each_stored;
use crate::cluster::Kube;
use crate::consent::Consent;
use crate::exit::{Exit, causes};
use crate::output::{Output, lines};
use crate::progress::during;
use crate::selection::{Answer, Selection};
use crate::store::{Store, find};

#[derive(clap::Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    clusters: Selection,
    /// Only this backup [default: all]
    #[arg(long, value_name = "ID", conflicts_with = "selector")]
    backup: Option<String>,
    #[command(flatten)]
    store: Store,
}

#[derive(clap::Args)]
pub(crate) struct Delete {
    /// The cluster's name in the store, such as NAMESPACE/NAME
    cluster: String,
    /// The backup, or the manifest that a warning of `backup list` names
    #[arg(long, value_name = "ID")]
    backup: String,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    store: Store,
}

impl Verify {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let store = self.store.read()?;
        let verify = async |cluster: &str| during("reading", self.verify(&store, cluster)).await;
        each_stored(&self.clusters, &store, kube, output, verify).await
    }

    /// Goes on after a bad backup, so that the answer names all good ones.
    async fn verify(&self, store: &BackupStore, cluster: &str) -> Result<Answer> {
        let Listing { backups, flawed, .. } = match &self.backup {
            None => store.listing(cluster).await?,
            Some(id) => {
                let mut only = Listing::default();
                only.backups.push(find(store, cluster, Some(id)).await?);
                only
            }
        };
        ensure!(
            backups.len() + flawed.len() > 0,
            "the store has no backup of {cluster}, so nothing was verified"
        );
        let (mut good, mut failed, mut exit) =
            (Vec::new(), Vec::new(), Exit::refused_unless(flawed.is_empty()));
        for backup in &backups {
            match Box::pin(store.check(backup)).await {
                Ok(checked) => good.push(checked),
                Err(error) => {
                    let is_damage = matches!(error, BackupError::Damaged { .. });
                    exit = exit.max(if is_damage { Exit::Refused } else { Exit::Failed });
                    failed.push((backup.id(), causes(&error).join(": ")));
                }
            }
        }
        let bad = failed.iter().map(|(id, why)| format!("{}  FAILED: {why}", Printable::new(id)));
        let warnings = flawed.iter().map(|entry| format!("warning: {entry}"));
        let text = lines(good.iter().map(ToString::to_string).chain(bad).chain(warnings));
        let failed: Vec<_> =
            failed.iter().map(|(id, why)| json!({ "id": id, "error": why })).collect();
        Answer::new(text, &json!({ "good": good, "failed": failed, "flawed": flawed }), exit)
    }
}

impl Delete {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let (store, cluster) = (self.store.read()?, kube.stored_name(&self.cluster)?);
        let Listing { backups, flawed, .. } = store.listing(&cluster).await?;
        let is_usable = |flaw: &Flaw| matches!(flaw, Flaw::AttachmentLost | Flaw::FromFuture);
        let entry = flawed.iter().find(|entry| entry.is_named(&self.backup));
        let json = json!({ "cluster": cluster, "backup": self.backup });
        let plan = |what: String, others: usize| {
            let left = match others {
                0 => format!("NO usable backup of {cluster} is left then."),
                _ => format!("Usable backups of {cluster} that stay: {others}."),
            };
            format!("Delete {what}\n{left} A run that uses this backup cannot go on.")
        };
        if let Some(entry) = entry {
            let others = backups.len().saturating_sub(is_usable(&entry.flaw).into());
            let text = plan(format!("this entry and its files: {entry}"), others);
            if !self.consent.agree(text, &json, output).await? {
                return Ok(Exit::Done);
            }
            store.delete_flawed(&cluster, entry).await?;
        } else {
            let backup = find(&store, &cluster, Some(&self.backup)).await?;
            let text = plan(backup.to_string(), backups.len().saturating_sub(1));
            if !self.consent.agree(text, &json, output).await? {
                return Ok(Exit::Done);
            }
            store.delete(&backup).await?;
        }
        output.either(format!("{} is deleted", Printable::new(&self.backup)), &json)?;
        Ok(Exit::Done)
    }
}
