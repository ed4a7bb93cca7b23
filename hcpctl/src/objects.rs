//! `hcpctl backup get` and `hcpctl backup diff`

use std::path::PathBuf;

use anyhow::Result;
use hcp::etcd::backup::Backup;
use hcp::objects::{Keys, Objects, Selector};

use crate::cluster::Kube;
use crate::exit::Exit;
use crate::hints::with_hints;
use crate::output::{Output, lines, note};
use crate::progress::during;
use crate::store::{Store, find};

#[derive(clap::Args)]
pub(crate) struct Get {
    /// The backup [default: the newest]
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// Print the form that `kubectl apply` accepts (`for_apply`)
    #[arg(long)]
    for_apply: bool,
    #[command(flatten)]
    source: Source,
}

#[derive(clap::Args)]
pub(crate) struct Diff {
    /// The older backup
    #[arg(long, value_name = "ID")]
    from: String,
    /// The newer backup [default: the newest]
    #[arg(long, value_name = "ID")]
    to: Option<String>,
    #[command(flatten)]
    source: Source,
}

#[derive(clap::Args)]
struct Source {
    /// The hosted cluster: NAMESPACE/NAME
    cluster: String,
    /// RESOURCE or RESOURCE/NAME, such as deployment/web [default: all objects]
    object: Option<String>,
    /// An encryption key, its Secret, or an encryption configuration; can be repeated (`with_keys`)
    #[arg(long, value_name = "FILE")]
    key_file: Vec<PathBuf>,
    /// Print the values of Secrets (`show_secrets`)
    #[arg(long)]
    show_secrets: bool,
    #[command(flatten)]
    store: Store,
}

impl Get {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<()> {
        let selector = self.source.selector(kube);
        if self.for_apply && selector.name.is_none() {
            return Err(Exit::Usage.because("--for-apply needs one object; write RESOURCE/NAME"));
        }
        let objects = self.source.fetch(&self.source.find(self.backup.as_deref()).await?).await?;
        if selector.name.is_none() {
            let entries = objects.list(&selector)?;
            return output.either(lines(entries.iter().map(|entry| &entry.id)), &entries);
        }
        let object = objects.get(&selector)?;
        let object = if self.for_apply { object.for_apply()? } else { object };
        for remark in &object.notes {
            note(with_hints(format!("note: {remark}"), remark.next_action().as_slice()));
        }
        output.document(object.to_yaml()?, &object.content)
    }
}

impl Diff {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<()> {
        let older = self.source.find(Some(&self.from)).await?;
        let newer = self.source.find(self.to.as_deref()).await?;
        if older == newer && self.to.is_none() {
            let problem = "--from names the newest backup; name an older one, or add --to ID";
            return Err(Exit::Usage.because(problem));
        }
        let (older, newer) = (self.source.fetch(&older).await?, self.source.fetch(&newer).await?);
        let differences = older.diff(&newer, &self.source.selector(kube))?;
        note(format!(
            "Objects that differ: {}. Keys that are no objects of Kubernetes were not compared.",
            differences.len()
        ));
        output.document(lines(&differences), &differences)
    }
}

impl Source {
    fn selector(&self, kube: &Kube) -> Selector {
        let mut selector =
            self.object.as_deref().map_or_else(Selector::all, |text| match text.split_once('/') {
                Some((resource, name)) => Selector::of(resource).named(name),
                None => Selector::of(text),
            });
        selector.namespace.clone_from(&kube.namespace);
        selector
    }

    async fn find(&self, id: Option<&str>) -> Result<Backup> {
        find(&self.store.read()?, &self.cluster, id).await
    }

    async fn fetch(&self, backup: &Backup) -> Result<Objects> {
        note(backup);
        let mut objects =
            during("downloading", Objects::fetch(&self.store.read()?, backup)).await?;
        for file in &self.key_file {
            objects = objects.with_keys(Keys::from_file(file)?);
        }
        Ok(objects.show_secrets(self.show_secrets))
    }
}
