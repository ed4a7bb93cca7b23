//! `hcpctl status`

use anyhow::{Result, bail, ensure};
use hcp::runtime::{Severity, StatusQuery};

use crate::cluster::{Kube, Route};
use crate::exit::Exit;
use crate::output::{Output, lines, note};
use crate::selection::NO_MATCH;
use crate::store::Store;

#[derive(clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Status {
    /// One cluster in detail: NAMESPACE/NAME, or NAME [default: all clusters]
    cluster: Option<String>,
    /// Only clusters with these labels, such as tier=gold
    #[arg(long, short = 'l')]
    selector: Option<String>,
    /// Ignore -n; without -n, all namespaces are the default
    #[arg(long, short = 'A')]
    all_namespaces: bool,
    /// Do not probe etcd
    #[arg(long)]
    no_etcd: bool,
    /// Also show the kinds and namespaces that fill etcd; reads all its values from a follower
    #[arg(long, requires = "cluster", conflicts_with = "no_etcd")]
    usage: bool,
    /// Also try the published address of the API from here: DNS, the connection and TLS
    #[arg(long, requires = "cluster")]
    address: bool,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    store: Store,
}

impl Status {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let mut query = StatusQuery::default();
        (query.namespace, query.name) = match self.cluster {
            Some(text) if text.contains('/') => {
                kube.id(&text).map(|id| (Some(id.namespace), Some(id.name)))?
            }
            name => (kube.namespace.clone().filter(|_| !self.all_namespaces), name),
        };
        query.selector = self.selector;
        query.usage = self.usage;
        query.address = self.address;
        query.etcd = (!self.no_etcd).then(|| self.route.access());
        match self.store.is_given().then(|| self.store.read()).transpose() {
            Ok(store) => query.store = store,
            Err(error) => note(format!("warning: backups are left out: {error:#}")),
        }
        query.store_config = self.store.config().ok();
        let fleet = query.read(&kube.connect().await?.client).await?;
        ensure!(!query.has_missed(&fleet), NO_MATCH);
        match (&query.name, fleet.clusters.as_slice()) {
            (Some(_), [one]) => {
                output.either(format!("{one}{}", lines(&fleet.problems)), &fleet)?;
            }
            (Some(name), [_, _, ..]) if self.usage || self.address => {
                bail!("several namespaces have a cluster {name}; give NAMESPACE/NAME");
            }
            _ => output.show(&fleet)?,
        }
        Ok(match fleet.severity() {
            // As with an empty store, no cluster is known to have a backup.
            Severity::Ok if self.store.is_given() && query.store.is_none() => Exit::Refused,
            Severity::Ok => Exit::Done,
            Severity::Unknown => Exit::Failed,
            _ => Exit::Refused,
        })
    }
}
