//! `hcpctl metrics`

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Result;
use hcp::core::OPERATOR_NAMESPACE;
use hcp::core::input::Input;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::FilterOptions;
use hcp_metrics::files::{FileError, Payload, RuleFiles};
use hcp_metrics::sets::Component;
use hcp_metrics::usage::{Scrape, Usage};

use crate::check::note_passed_over;
use crate::cluster::Kube;
use crate::dashboard::Dashboard;
use crate::exit::{Exit, Strictness};
use crate::output::{Output, note};

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Filter a saved /metrics, and show what each rule drops
    Filter {
        #[command(flatten)]
        rules: Rules,
        /// The saved /metrics; it may be packed with gzip
        payload: PathBuf,
        /// The file for the remaining lines
        out: PathBuf,
        /// The list of rules, if there are several
        #[arg(long, value_name = "NAME")]
        list: Option<String>,
        #[command(flatten)]
        labels: Labels,
    },
    /// Find mistakes in rules
    Lint {
        #[command(flatten)]
        rules: Rules,
        /// A saved /metrics to try the rules on; can be repeated
        #[arg(long, value_name = "[LIST=]FILE")]
        payload: Vec<String>,
        #[command(flatten)]
        strictness: Strictness,
    },
    /// List the alerts, recording rules and dashboards that rules break
    Breaks {
        #[command(flatten)]
        rules: Rules,
        #[command(flatten)]
        needs: Needs,
    },
    /// Print a sre-metric-set that keeps only what your queries need
    Derive(Needs),
    /// Print the dashboard of a cluster, or the template for all clusters
    Dashboard(Dashboard),
}

#[derive(clap::Args)]
pub(crate) struct Rules {
    /// The relabel rules: a file, a directory, or -; can be repeated
    #[arg(long, short, required = true, value_name = "FILE")]
    filename: Vec<PathBuf>,
}

#[derive(clap::Args)]
pub(crate) struct Labels {
    /// Read `le` and `quantile` as Prometheus 2 does (`LabelCompat::Raw`)
    #[arg(long)]
    prometheus2: bool,
}

#[derive(clap::Args)]
pub(crate) struct Needs {
    /// Files or directories with alerts, recording rules and dashboards
    #[arg(long, required = true, num_args = 1.., value_name = "FILE")]
    queries: Vec<PathBuf>,
    /// The unfiltered /metrics of a component; can be repeated
    #[arg(long, required = true, value_name = "COMPONENT=FILE", value_parser = component_file)]
    payload: Vec<(Component, PathBuf)>,
    /// A label that Prometheus gives the target of a payload, such as job; can be repeated
    #[arg(long, value_name = "[COMPONENT:]NAME=VALUE", value_parser = target_label)]
    target_label: Vec<TargetLabel>,
    /// Take each word of a query that is not understood as a metric name (`with_guesses`)
    #[arg(long)]
    guess: bool,
    #[command(flatten)]
    labels: Labels,
}

#[derive(Clone)]
struct TargetLabel {
    /// `None` stands for all payloads.
    component: Option<Component>,
    name: String,
    value: String,
}

impl Command {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        match self {
            Self::Dashboard(dashboard) => dashboard.run(kube, output).await,
            Self::Filter { rules, payload, out, list, labels } => {
                let rules = rules.read(RuleFiles::find)?;
                let options = FilterOptions::default().with_compat(labels.compat());
                output.show(&rules.select(list.as_deref())?.filter_to_file(
                    &Payload::open(payload)?,
                    options,
                    out,
                )?)?;
                Ok(Exit::Done)
            }
            Self::Lint { rules, payload, strictness } => {
                let rules = rules.read(RuleFiles::find_sre)?;
                let mut opened = Vec::new();
                for text in &payload {
                    let (list, file) = text.split_once('=').unzip();
                    opened.push((list, Payload::open(file.unwrap_or(text))?));
                }
                let payloads: Vec<_> =
                    opened.iter().map(|(list, payload)| (*list, payload)).collect();
                let report = rules.lint(&payloads)?;
                output.show(&report)?;
                note(format!("findings: {}", report.findings.len()));
                Ok(strictness.judge(report.worst()))
            }
            Self::Breaks { rules, needs } => {
                let rules = rules.read(RuleFiles::find)?;
                let (usage, scrapes) = needs.read()?;
                let breaks = usage.breaks_in(&rules, &scrapes)?;
                output.show(&breaks)?;
                Ok(Exit::refused_unless(breaks.is_safe()))
            }
            Self::Derive(needs) => {
                let (usage, scrapes) = needs.read()?;
                let set = usage.smallest_set(&scrapes)?;
                output.document(set.config_map(OPERATOR_NAMESPACE)?, &set)?;
                note(set);
                Ok(Exit::Done)
            }
        }
    }
}

impl Rules {
    fn read(self, find: fn(&Input) -> Result<RuleFiles, FileError>) -> Result<RuleFiles> {
        let rules = find(&Input::read(self.filename)?)?;
        note_passed_over("there are no relabel rules", &rules.passed_over);
        Ok(rules)
    }
}

impl Labels {
    const fn compat(&self) -> LabelCompat {
        if self.prometheus2 { LabelCompat::Raw } else { LabelCompat::Prometheus3 }
    }
}

impl Needs {
    fn read(&self) -> Result<(Usage, Vec<Scrape>)> {
        let has_payload = |wanted| self.payload.iter().any(|(component, _)| *component == wanted);
        let mut labelled = self.target_label.iter().filter_map(|label| label.component);
        if let Some(component) = labelled.find(|component| !has_payload(*component)) {
            let message = format!("--target-label names {component}; give its --payload, too");
            return Err(Exit::Usage.because(message));
        }
        let usage = Usage::read(&Input::read(&self.queries)?)?;
        let mut scrapes = Vec::new();
        for (component, file) in &self.payload {
            let scrape = Scrape::read(*component, &Payload::open(file)?, self.labels.compat())?;
            // The label of a component overrides that of all payloads.
            let of =
                |wanted| self.target_label.iter().filter(move |label| label.component == wanted);
            let labels = of(None).chain(of(Some(*component)));
            let labels: BTreeMap<_, _> = labels.map(|label| (&label.name, &label.value)).collect();
            scrapes.push(
                labels
                    .into_iter()
                    .fold(scrape, |scrape, (name, value)| scrape.with_label(name, value)),
            );
        }
        Ok((if self.guess { usage.with_guesses() } else { usage }, scrapes))
    }
}

fn component_file(text: &str) -> Result<(Component, PathBuf), String> {
    let parts = text
        .split_once('=')
        .and_then(|(key, file)| Some((Component::from_config_key(key)?, file.into())));
    parts.ok_or_else(|| format!("write COMPONENT=FILE, with one of {}", component_keys()))
}

fn target_label(text: &str) -> Result<TargetLabel, String> {
    let parse = || {
        let (left, value) = text.split_once('=')?;
        let (component, name) = match left.split_once(':') {
            Some((key, name)) => (Some(Component::from_config_key(key)?), name),
            None => (None, left),
        };
        let is_valid = !name.is_empty() && !name.starts_with("__") && !value.is_empty();
        is_valid.then(|| TargetLabel { component, name: name.to_owned(), value: value.to_owned() })
    };
    parse().ok_or_else(|| {
        format!("write NAME=VALUE, or COMPONENT:NAME=VALUE with one of {}", component_keys())
    })
}

fn component_keys() -> String {
    let keys: Vec<_> = Component::ALL.into_iter().filter_map(Component::config_key).collect();
    keys.join(", ")
}
