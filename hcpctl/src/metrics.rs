//! `hcpctl metrics`

mod breaks;
mod derive;
mod filter;
mod needs;
mod proxy;
mod rules;

use anyhow::Result;
use hcp_metrics::files::{Payload, RuleFiles};

use self::breaks::Breaks;
use self::derive::Derive;
use self::filter::Filter;
use self::proxy::Proxy;
use self::rules::{Labels, OneList, Rules, SumFlag, TargetLabels, with_sums};
use crate::cluster::Kube;
use crate::dashboard::Dashboard;
use crate::exit::{Findings, Strictness};
use crate::output::{Output, note, print};

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Filter a saved /metrics, and show what each rule drops and the largest families
    Filter(Filter),
    /// Show what each rule does to one series
    Explain {
        #[command(flatten)]
        rules: OneList,
        /// The series as the target writes it, such as `requests_total{code="200"}`
        series: String,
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
        target: TargetLabels,
        #[command(flatten)]
        sum: SumFlag,
        #[command(flatten)]
        strictness: Strictness,
    },
    /// List the alerts, recording rules and dashboards that rules break
    Breaks(Breaks),
    /// Print rules that keep only what your queries need
    Derive(Derive),
    /// Serve the metrics of one target, filtered by rules
    Proxy(Proxy),
    /// Print the dashboard of a hosted cluster, or the template for all clusters
    Dashboard(Dashboard),
}

impl Command {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        match self {
            Self::Dashboard(dashboard) => dashboard.run(kube, output).await,
            Self::Derive(derive) => derive.run(kube, output).await,
            Self::Proxy(proxy) => proxy.run(output).await,
            Self::Filter(filter) => filter.run(output),
            Self::Breaks(breaks) => breaks.run(kube, output).await,
            Self::Explain { rules, series, labels } => {
                output.only_text()?;
                print(rules.read(None)?.explain(&series, labels.compat())?)?;
                Ok(Findings::NONE)
            }
            Self::Lint { rules, payload, target, sum, strictness } => {
                let rules = with_sums(target.give(rules.read(RuleFiles::find_sre)?)?, sum.sums()?);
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
                Ok(strictness.findings(report.worst()))
            }
        }
    }
}
