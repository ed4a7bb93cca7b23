//! `hcpctl status`

use std::fmt::Display;
use std::path::{Path, PathBuf};

use anyhow::{Result, anyhow, bail, ensure};
use hcp::core::Printable;
use hcp::core::internal::unchecked_control_plane_namespace;
use hcp::core::jiff::Timestamp;
use hcp::runtime::{ClusterObservation, DumpFiles, FleetStatus, Part, Severity, StatusQuery};
use kube::ResourceExt as _;

use crate::cluster::{Kube, Route};
use crate::exit::{Finding, Findings};
use crate::output::{Output, lines, note};
use crate::selection::NO_MATCH;
use crate::store::Store;

#[derive(clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Status {
    /// One cluster in detail: NAMESPACE/NAME, or NAME [default: all clusters]
    cluster: Option<String>,
    /// Judge a dump or a must-gather, at the time when it was taken: a folder, an archive, a YAML file, or - for standard input
    #[arg(long, short = 'f', value_name = "PATH", conflicts_with_all = ["selector", "no_etcd", "usage", "address"])]
    file: Vec<PathBuf>,
    /// The time at which the files were collected: now, or a time such as 2027-01-01T09:00:00Z [default: the time of the dump]
    #[arg(long, value_name = "TIME", requires = "file", value_parser = crate::time::time)]
    at: Option<Timestamp>,
    /// List each check that was left out, and why
    #[arg(long)]
    not_checked: bool,
    /// Only clusters with these labels, such as tier=gold
    #[arg(long, short = 'l', value_name = "LABELS")]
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
    /// Also test the API's published address from this machine: DNS, the connection and TLS
    #[arg(long, requires = "cluster")]
    address: bool,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    store: Store,
}

impl Status {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        if !self.file.is_empty() {
            let mut files = DumpFiles::read_all(&self.file, self.at)?;
            let namespace = kube.namespace.as_deref().filter(|_| !self.all_namespaces);
            select(&mut files.observation.clusters, namespace, self.cluster.as_deref())?;
            return of_dump(&files, self.not_checked, output);
        }
        if self.cluster.as_ref().is_some_and(|name| Path::new(name).join("namespaces").is_dir()) {
            note(
                "note: the argument is read as the name of a live cluster, but a folder of that \
                 name looks like a dump; to read that dump instead, put -f before the argument",
            );
        }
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
        let management = kube.connect().await.map_err(without_login)?;
        let fleet = query.read(&management.client).await?;
        ensure!(!query.has_missed(&fleet), NO_MATCH);
        match (&query.name, fleet.clusters.as_slice()) {
            (Some(_), [one]) => {
                output.either(
                    format!("{}{}", worded(one, self.not_checked), lines(&fleet.problems)),
                    &fleet,
                )?;
            }
            (Some(name), [_, _, ..]) if self.usage || self.address => {
                bail!("several namespaces have a cluster {name}; give NAMESPACE/NAME");
            }
            _ => output.either(worded(&fleet, self.not_checked), &fleet)?,
        }
        Ok(match fleet.severity() {
            // As with an empty store, no cluster is known to have a backup.
            Severity::Ok if self.store.is_given() && query.store.is_none() => {
                Finding::Problem.into()
            }
            _ => findings(&fleet),
        })
    }
}

/// Replaces the error of the Kubernetes client, which lists each place where it has looked.
fn without_login(error: anyhow::Error) -> anyhow::Error {
    if matches!(error.downcast_ref(), Some(hcp::LoginError::Missing(_))) {
        return anyhow!(
            "there is no usable kubeconfig; log in to the management cluster, or add --kubeconfig FILE; \
             to read a dump instead, add -f PATH"
        );
    }
    error
}

fn worded(status: &impl Display, lists_gaps: bool) -> String {
    if lists_gaps { status.to_string() } else { format!("{status:#}") }
}

/// Keeps the clusters of a dump that the arguments name.
fn select(
    clusters: &mut Vec<ClusterObservation>,
    namespace: Option<&str>,
    name: Option<&str>,
) -> Result<()> {
    let id = |seen: &ClusterObservation| {
        format!("{}/{}", seen.cluster.namespace().unwrap_or_default(), seen.cluster.name_any())
    };
    if let Some(name) = name {
        let all: Vec<_> = clusters.iter().map(id).collect();
        clusters.retain(|seen| name == seen.cluster.name_any() || name == id(seen));
        if clusters.is_empty() {
            let all = all.join(", ");
            bail!("the dump has no cluster {name:?}; its clusters are: {}", Printable::new(&all));
        }
    }
    if let Some(namespace) = namespace {
        // People also give the namespace of the control plane.
        let is_inside = |seen: &ClusterObservation| {
            let own = seen.cluster.namespace().unwrap_or_default();
            own == namespace
                || unchecked_control_plane_namespace(&own, &seen.cluster.name_any()) == namespace
        };
        if clusters.iter().any(is_inside) {
            clusters.retain(is_inside);
        } else {
            note(format!(
                "warning: no cluster in the namespace {namespace:?} matches in the dump, so -n is \
                 ignored, and clusters of other namespaces are shown"
            ));
        }
    }
    Ok(())
}

fn of_dump(files: &DumpFiles, lists_gaps: bool, output: Output) -> Result<Findings> {
    let fleet = files.judge();
    if let [one] = fleet.clusters.as_slice() {
        let one = worded(one, lists_gaps);
        let text = format!("{}\n{one}\n{}", lines(&fleet.notices), lines(&fleet.problems));
        output.either(text.trim_end(), &fleet)?;
    } else {
        output.either(worded(&fleet, lists_gaps), &fleet)?;
    }
    let mut gaps = fleet.clusters.iter().flat_map(|cluster| &cluster.not_checked);
    if gaps.any(|gap| gap.part == Part::Deadlines) {
        note(
            "hint: could not check whether an unfinished change, such as an upgrade or a node \
             rollout, is taking too long; if the files do not say when they were collected, give \
             that time with --at TIME, or --at now",
        );
    }

    Ok(findings(&fleet))
}

fn findings(fleet: &FleetStatus) -> Findings {
    match fleet.severity() {
        Severity::Ok => Findings::NONE,
        Severity::Unknown => Finding::Unchecked.into(),
        _ => Finding::Problem.into(),
    }
}
