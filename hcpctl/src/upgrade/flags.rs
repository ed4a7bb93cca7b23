//! The flags that describe an upgrade.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use hcp::core::upgrade::{Cluster, Fleet, Release, Target};
use hcp::gates::Alerts;
use hcp::upgrade::{GraphSource, Upgrade, Wave, Waves};

use crate::cluster::{Connection, Kube};
use crate::exit::Finding;
use crate::prometheus::PrometheusLogin;
use crate::selection::{labelled, labels};
use crate::time::duration;

#[derive(clap::Args)]
pub(crate) struct Clusters {
    /// The hosted cluster: NAMESPACE/NAME, or NAME with -n
    #[arg(conflicts_with_all = ["selector", "all"])]
    cluster: Option<String>,
    /// All clusters with these labels, such as tier=gold
    #[arg(long, short = 'l', value_name = "LABELS", value_parser = labels)]
    selector: Option<String>,
    /// All clusters, or with -n those of a namespace [default, except for run]
    #[arg(long)]
    all: bool,
    /// Leave a cluster out; can be repeated
    #[arg(long, value_name = "CLUSTER")]
    skip: Vec<String>,
}

#[derive(clap::Args)]
pub(crate) struct Pools {
    /// Upgrade only this node pool of CLUSTER, and not its control plane; can be repeated
    #[arg(long, value_name = "NAME", requires = "cluster", conflicts_with_all = ["selector", "all"])]
    pool: Vec<String>,
}

#[derive(clap::Args)]
#[command(next_help_heading = "Release")]
pub(crate) struct Goal {
    /// The target release: 4.18, 4.18.9 or 4.18.9=IMAGE
    #[arg(long, value_name = "TARGET")]
    to: Target,
    /// The URL of an update service, FILE or ARCHITECTURE=FILE; files can be repeated [default: spec.updateService or Red Hat's service, unless --to has an image]
    #[arg(long, value_name = "SOURCE")]
    graph: Vec<String>,
    /// The channels to ask the update service for
    #[arg(long, default_value = "stable", value_parser = ["stable", "eus", "fast", "candidate"])]
    channel: String,
    /// An intermediate release to upgrade through; can be repeated
    #[arg(long, value_name = "VERSION=IMAGE", value_parser = release)]
    via: Vec<Release>,
    /// Turn the refusals of the rule with this id into warnings; can be repeated
    #[arg(long, value_name = "RULE")]
    accept: Vec<String>,
    /// Accept a published risk; can be repeated
    #[arg(long, value_name = "NAME")]
    accept_risk: Vec<String>,
}

#[derive(clap::Args)]
#[command(next_help_heading = "Waves and deadlines")]
pub(crate) struct Pace {
    /// A file with waves, their selectors and their maintenance windows
    #[arg(long, value_name = "FILE", conflicts_with_all = ["canary", "soak", "concurrency"])]
    waves: Option<PathBuf>,
    /// A cluster that is upgraded before the others; can be repeated
    #[arg(long, value_name = "CLUSTER")]
    canary: Vec<String>,
    /// How long to wait after the canaries before upgrading the other clusters, such as 2h
    #[arg(long, value_name = "DURATION", value_parser = duration, requires = "canary")]
    soak: Option<Duration>,
    /// How many clusters, other than canaries, are upgraded at the same time
    #[arg(long, value_name = "N", default_value = "1")]
    concurrency: NonZeroUsize,
    /// The timeout for the operator to accept a release, and for a block or an outage to end [default: 10m]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    patience: Option<Duration>,
    /// The timeout for a control plane's rollout [default: 1h]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    control_plane_deadline: Option<Duration>,
    /// The timeout for a node pool's rollout, or for the rollout inside a hosted cluster [default: 3h]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    data_plane_deadline: Option<Duration>,
}

#[derive(clap::Args)]
#[command(next_help_heading = "Alerts")]
#[command(group = clap::ArgGroup::new("prometheus").args(["alerts_from", "alertmanager"]))]
pub(crate) struct AlertGate {
    /// Begin no step while this Prometheus has a firing alert, or does not answer
    #[arg(long = "prometheus", value_name = "URL")]
    alerts_from: Option<String>,
    /// Begin no step while this Alertmanager has a firing alert, or does not answer; silenced alerts do not count
    #[arg(long, value_name = "URL")]
    alertmanager: Option<String>,
    /// Count only alerts with this label, such as severity=critical; can be repeated
    #[arg(long, value_name = "LABEL=VALUE", value_parser = label, requires = "prometheus")]
    alert_label: Vec<(String, String)>,
    /// Do not count the alerts with this name; can be repeated
    #[arg(long, value_name = "NAME", requires = "prometheus")]
    ignore_alert: Vec<String>,
    #[command(flatten)]
    login: PrometheusLogin,
}

impl AlertGate {
    pub(super) fn alerts(&self) -> Result<Option<Alerts>> {
        let all = match (&self.alerts_from, &self.alertmanager) {
            (Some(url), _) => Alerts::of_prometheus(self.login.api(url)?),
            (None, Some(url)) => Alerts::of_alertmanager(self.login.api(url)?),
            (None, None) => return Ok(None),
        };
        let matching =
            self.alert_label.iter().fold(all, |all, (name, value)| all.matching(name, value));
        Ok(Some(self.ignore_alert.iter().fold(matching, Alerts::ignoring)))
    }
}

impl Clusters {
    pub(super) async fn read(&self, kube: &Kube, management: &Connection) -> Result<Fleet> {
        let named = self.cluster.as_ref().map(|text| kube.id(text)).transpose()?;
        Ok(match named.map(|id| id.namespace).or_else(|| kube.namespace.clone()) {
            Some(namespace) => Fleet::read_namespace(&management.client, &namespace).await?,
            None => Fleet::read(&management.client).await?,
        })
    }

    /// Returns the chosen clusters of a fleet.
    pub(super) async fn of<'a>(&self, kube: &Kube, fleet: &'a Fleet) -> Result<Vec<Cluster<'a>>> {
        let mut clusters: Vec<_> = fleet.clusters().collect();
        let skipped = names(kube, &self.skip)?;
        for name in &skipped {
            let exists = clusters.iter().any(|cluster| cluster.name() == *name);
            ensure!(exists, "there is no HostedCluster {name:?}; correct --skip");
        }
        let wanted = match &self.selector {
            Some(selector) => {
                labelled(kube, selector).await?.iter().map(ToString::to_string).collect()
            }
            None => names(kube, self.cluster.as_slice())?,
        };
        let prefix = kube.namespace.as_ref().map(|name| format!("{name}/")).unwrap_or_default();
        clusters.retain(|cluster| {
            let name = cluster.name();
            (wanted.is_empty() || wanted.contains(&name))
                && name.starts_with(&prefix)
                && !skipped.contains(&name)
        });
        ensure!(!clusters.is_empty(), "no HostedCluster matches; check the name and the namespace");
        Ok(clusters)
    }
}

impl Pools {
    pub(super) fn names(&self) -> Option<BTreeSet<String>> {
        (!self.pool.is_empty()).then(|| self.pool.iter().cloned().collect())
    }
}

impl Goal {
    pub(super) fn upgrade(&self) -> Upgrade {
        let mut upgrade = Upgrade::new(self.to.clone());
        upgrade.policy.via.clone_from(&self.via);
        upgrade.policy.accepted.extend(self.accept.clone());
        upgrade.policy.accepted_risks.extend(self.accept_risk.clone());
        upgrade
    }

    pub(super) fn graphs(&self) -> Result<Option<GraphSource>> {
        let service =
            |url: &str| GraphSource::Service { url: url.to_owned(), channel: self.channel.clone() };
        match &*self.graph {
            [] if matches!(self.to, Target::Release(_)) => Ok(None),
            [] => Ok(Some(GraphSource::OfClusters { channel: self.channel.clone() })),
            files if files.iter().all(|file| !file.contains("://")) => Ok(Some(
                GraphSource::Files(files.iter().map(|file| file.as_str().into()).collect()),
            )),
            [url] => Ok(Some(service(url))),
            _ => Err(Finding::Usage.because("--graph takes either one URL, or one or more files")),
        }
    }
}

impl Pace {
    pub(super) fn apply(&self, kube: &Kube, upgrade: &mut Upgrade) -> Result<()> {
        let deadlines = &mut upgrade.policy.rollout;
        deadlines.start = self.patience.unwrap_or(deadlines.start);
        deadlines.control_plane = self.control_plane_deadline.unwrap_or(deadlines.control_plane);
        deadlines.data_plane = self.data_plane_deadline.unwrap_or(deadlines.data_plane);
        let mut canaries = Wave::of("canary", names(kube, &self.canary)?);
        canaries.soak = self.soak.unwrap_or_default().try_into()?;
        let mut others = Wave::of_all("main");
        others.concurrency = self.concurrency;
        upgrade.waves = match &self.waves {
            Some(file) => Waves::read(file)?,
            None if self.canary.is_empty() => vec![others].into(),
            None => vec![canaries, others].into(),
        };
        Ok(())
    }
}

fn names(kube: &Kube, texts: &[String]) -> Result<Vec<String>> {
    texts.iter().map(|text| Ok(kube.id(text)?.to_string())).collect()
}

fn label(text: &str) -> Result<(String, String), &'static str> {
    let pair = text
        .split_once('=')
        .filter(|(name, value)| !name.ends_with('!') && !value.starts_with(['~', '=', '"']));
    pair.map(|(name, value)| (name.to_owned(), value.to_owned()))
        .ok_or("write LABEL=VALUE, without quotes or a pattern")
}

fn release(text: &str) -> Result<Release, String> {
    let (version, image) = text
        .split_once('=')
        .ok_or("write VERSION=IMAGE: a release version and its release image")?;
    Release::new(version, image).map_err(|error| error.to_string())
}
