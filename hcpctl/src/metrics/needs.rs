//! The queries and the payloads for `metrics breaks` and `metrics derive`.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use hcp::core::OPERATOR_NAMESPACE;
use hcp::core::input::Input;
use hcp::usage::{ActiveSet, PayloadQuery, Unfetched};
use hcp_metrics::files::Payload;
use hcp_metrics::sets::Component;
use hcp_metrics::usage::{Scrape, Usage};
use serde::Serialize;

use super::rules::{Labels, TargetLabels};
use crate::cluster::{Kube, Route};
use crate::exit::Finding;
use crate::output::lines;
use crate::prometheus::PrometheusLogin;

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("users").required(true).multiple(true).args(["queries", "prometheus", "query_log"]))]
#[command(group = clap::ArgGroup::new("series").required(true).multiple(true).args(["payload", "cluster"]))]
#[command(mut_arg("access", |flag| flag.requires("cluster").help("How to reach the pods, for --cluster")))]
pub(crate) struct Needs {
    /// Files or directories with alerts, recording rules and dashboards
    #[arg(long, num_args = 1.., value_name = "FILE")]
    queries: Vec<PathBuf>,
    /// Read the rules of this Prometheus or Thanos Querier
    #[arg(long, value_name = "URL")]
    prometheus: Option<String>,
    #[command(flatten)]
    login: PrometheusLogin,
    /// The query log of Prometheus, or -; can be repeated
    #[arg(long, value_name = "FILE")]
    query_log: Vec<PathBuf>,
    /// Fetch the payloads from this hosted cluster: NAMESPACE/NAME, or NAME with -n
    #[arg(long)]
    cluster: Option<String>,
    /// Fetch only this component; can be repeated
    #[arg(long, requires = "cluster", value_parser = component)]
    component: Vec<Component>,
    #[command(flatten)]
    route: Route,
    /// The namespace of HyperShift's operator
    #[arg(long, value_name = "NAMESPACE", default_value = OPERATOR_NAMESPACE)]
    pub(super) operator_namespace: String,
    /// The unfiltered /metrics of a job, or of a component, which is then not fetched; can be repeated
    #[arg(long, value_name = "LIST=FILE", value_parser = list_file)]
    payload: Vec<(String, PathBuf)>,
    #[command(flatten)]
    target: TargetLabels,
    /// Take each word of a query that is not understood as a metric name
    #[arg(long)]
    guess: bool,
    #[command(flatten)]
    labels: Labels,
}

/// A result in JSON, with what the cluster has told.
#[derive(Serialize)]
pub(super) struct Answer<'a, T> {
    #[serde(flatten)]
    pub(super) result: &'a T,
    #[serde(flatten)]
    pub(super) live: &'a Live,
}

/// What a cluster has told besides its payloads.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Live {
    pub(super) unfetched: Vec<Unfetched>,
    pub(super) metrics_set: Option<ActiveSet>,
}

impl Needs {
    /// Reads all inputs. The series of `jobs` come from Prometheus.
    pub(super) async fn read(
        &self,
        kube: &Kube,
        jobs: &[String],
    ) -> Result<(Usage, Vec<Scrape>, Live)> {
        let has_payload = |wanted: &String| {
            let is_fetched = |one| self.component.is_empty() || self.component.contains(&one);
            (self.cluster.is_some() && Component::from_config_key(wanted).is_some_and(is_fetched))
                || self.payload.iter().any(|(list, _)| list == wanted)
                || jobs.contains(wanted)
        };
        let mut labelled = self.target.in_order().filter_map(|label| label.list.as_ref());
        if let Some(list) = labelled.find(|list| !has_payload(list)) {
            let message = format!("--target-label names {list}; give its --payload, too");
            return Err(Finding::Usage.because(message));
        }
        let usage = self.usage().await?;
        let (mut scrapes, live) = match &self.cluster {
            Some(cluster) => self.fetch(kube, cluster).await?,
            None => Default::default(),
        };
        for (list, file) in &self.payload {
            let component = Component::from_config_key(list).unwrap_or(Component::Other);
            scrapes.push(
                Scrape::read(component, &Payload::open(file)?, self.labels.compat())?
                    .with_name(list),
            );
        }
        if let Some(url) = &self.prometheus {
            for job in jobs {
                scrapes.push(self.login.api(url)?.job_for(job, &usage).await?);
            }
        }
        if scrapes.is_empty() {
            bail!("no payload could be fetched\n{}", lines(&live.unfetched));
        }
        Ok((usage, scrapes.into_iter().map(|scrape| self.label(scrape)).collect(), live))
    }

    async fn usage(&self) -> Result<Usage> {
        let mut usage = Usage::default();
        if !self.queries.is_empty() {
            usage = Usage::read(&Input::read(&self.queries)?)?;
        }
        if let Some(url) = &self.prometheus {
            usage = usage.and(self.login.api(url)?.rules().await?);
        }
        for file in &self.query_log {
            usage = if file == Path::new("-") {
                usage.with_query_log("standard input", io::stdin().lock())?
            } else {
                let log = File::open(file).with_context(|| unreadable(file))?;
                usage.with_query_log(&file.to_string_lossy(), BufReader::new(log))?
            };
        }
        Ok(if self.guess { usage.with_guesses() } else { usage })
    }

    async fn fetch(&self, kube: &Kube, cluster: &str) -> Result<(Vec<Scrape>, Live)> {
        let cluster = kube.id(cluster)?.cluster()?;
        let client = kube.connect().await?.impatient();
        let mut query = PayloadQuery::default();
        query.only.clone_from(&self.component);
        query.except =
            self.payload.iter().filter_map(|(list, _)| Component::from_config_key(list)).collect();
        query.access = self.route.access();
        query.compat = self.labels.compat();
        let payloads = query.fetch(&client, &cluster).await?;
        let set = ActiveSet::read(&client, &self.operator_namespace, &cluster).await;
        Ok((payloads.scrapes, Live { unfetched: payloads.unfetched, metrics_set: Some(set) }))
    }

    fn label(&self, scrape: Scrape) -> Scrape {
        let name = scrape.name().to_owned();
        let labels = self
            .target
            .in_order()
            .filter(|label| label.list.as_ref().is_none_or(|list| *list == name));
        labels.fold(scrape, |scrape, label| scrape.with_label(&label.name, &label.value))
    }
}

fn unreadable(file: &Path) -> String {
    format!("cannot read {}", file.display())
}

fn component(key: &str) -> Result<Component, String> {
    let filtered = Component::ALL.into_iter().filter(|component| component.is_configurable());
    filtered.clone().find(|component| component.config_key() == Some(key)).ok_or_else(|| {
        let keys: Vec<_> = filtered.filter_map(Component::config_key).collect();
        format!("write one of {}", keys.join(", "))
    })
}

fn list_file(text: &str) -> Result<(String, PathBuf), String> {
    let parts = text.split_once('=').filter(|(list, _)| !list.is_empty());
    parts.map(|(list, file)| (list.to_owned(), file.into())).ok_or_else(|| {
        let keys: Vec<_> = Component::ALL.into_iter().filter_map(Component::config_key).collect();
        format!("write LIST=FILE, with the name of a job, or one of {}", keys.join(", "))
    })
}
