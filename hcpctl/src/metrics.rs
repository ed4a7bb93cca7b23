//! `hcpctl metrics`

mod needs;

use std::path::PathBuf;

use anyhow::Result;
use hcp::core::input::Input;
use hcp::usage::ActiveSet;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::FilterOptions;
use hcp_metrics::files::{FileError, Payload, RuleFiles};
use serde::Serialize;

use self::needs::{Live, Needs};
use crate::check::note_passed_over;
use crate::cluster::Kube;
use crate::dashboard::Dashboard;
use crate::exit::{Exit, Strictness};
use crate::output::{Output, lines, note};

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
        /// Exit with 1 after a warning, or if a query about another exporter or target was not checked
        #[arg(long)]
        strict: bool,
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
    /// Read `le` and `quantile` as Prometheus 2 does
    #[arg(long)]
    prometheus2: bool,
}

/// A result in JSON, with what the cluster has told.
#[derive(Serialize)]
struct Answer<'a, T> {
    #[serde(flatten)]
    result: &'a T,
    #[serde(flatten)]
    live: &'a Live,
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
            Self::Breaks { rules, needs, strict } => {
                let rules = rules.read(RuleFiles::find)?;
                let (usage, scrapes, live) = needs.read(kube).await?;
                let breaks = usage.breaks_in(&rules, &scrapes)?;
                let text = format!("{breaks}{}", lines(&live.unfetched));
                output.either(text, &Answer { result: &breaks, live: &live })?;
                live.metrics_set.iter().for_each(note);
                let is_safe = if strict { breaks.is_strictly_safe() } else { breaks.is_safe() };
                Ok(Exit::refused_unless(is_safe && live.unfetched.is_empty()))
            }
            Self::Derive(needs) => {
                let (usage, scrapes, live) = needs.read(kube).await?;
                let set = usage.smallest_set(&scrapes)?;
                let namespace = &needs.operator_namespace;
                output
                    .document(set.config_map(namespace)?, &Answer { result: &set, live: &live })?;
                note(&set);
                live.unfetched.iter().for_each(note);
                match &live.metrics_set {
                    Some(active) => note(active),
                    None => note(format!(
                        "HyperShift reads the ConfigMap only for SRE; apply it, and then run: {}",
                        ActiveSet::operator_step(namespace)
                    )),
                }
                Ok(Exit::refused_unless(live.unfetched.is_empty()))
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
