//! `hcpctl metrics derive`

use anyhow::{Result, anyhow};
use hcp::usage::ActiveSet;
use hcp_metrics::relabel::Spelling;
use hcp_metrics::sets::Component;
use hcp_metrics::usage::{Usage, UsageError, UserKind};

use super::needs::{Answer, Needs};
use crate::cluster::Kube;
use crate::exit::{Finding, Findings};
use crate::output::{Output, note};

#[derive(clap::Args)]
pub(crate) struct Derive {
    #[command(flatten)]
    needs: Needs,
    /// Read the series of this job from --prometheus, instead of a payload; can be repeated
    #[arg(long, value_name = "NAME", requires = "prometheus", group = "series")]
    job: Vec<String>,
    /// Print the rules for this place [default: sre-metric-set for HyperShift's components, or else prometheus]
    #[arg(long, value_name = "PLACE")]
    rules_for: Option<Place>,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Place {
    Prometheus,
    Monitor,
}

impl Derive {
    pub(super) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let (usage, scrapes, live) = self.needs.read(kube, &self.job).await?;
        let set = usage.smallest_set(&scrapes).map_err(|error| match error {
            UsageError::NotUnderstood(_) => {
                anyhow!("{error}\n  hint: to guess the metric names, add --guess")
            }
            other => other.into(),
        })?;
        let namespace = &self.needs.operator_namespace;
        let has_jobs = scrapes.iter().any(|scrape| scrape.component() == Component::Other);
        let place = self.rules_for.or_else(|| has_jobs.then_some(Place::Prometheus));
        let text = match place {
            Some(Place::Prometheus) => set.job_rules(Spelling::Prometheus)?,
            Some(Place::Monitor) => set.job_rules(Spelling::Operator)?,
            None => set.config_map(namespace)?,
        };
        output.document(text, &Answer { result: &set, live: &live })?;
        note(&set);
        live.unfetched.iter().for_each(note);
        if !live.unfetched.is_empty() {
            note(
                "the printed rules are derived without the metrics that were not fetched; for \
                 complete rules, fix the causes above, and run this command again",
            );
        }
        match (place, &live.metrics_set) {
            (Some(_), _) => note(format!(
                "{}\nadd the printed rules after the job's existing metric relabeling rules, and \
                 reload Prometheus",
                unseen_dashboards(&usage)
            )),
            (None, Some(active)) => note(active),
            (None, None) => note(format!(
                "HyperShift reads this ConfigMap only if its metrics set is SRE; apply the \
                 ConfigMap, and then run:\n    {}",
                ActiveSet::operator_step(namespace)
            )),
        }
        Ok(Finding::Unfinished.when(!live.unfetched.is_empty()))
    }
}

fn unseen_dashboards(usage: &Usage) -> &'static str {
    let has = |kind| usage.queries().iter().any(|query| query.user.kind == kind);
    match (has(UserKind::Panel), has(UserKind::Logged)) {
        (_, true) => {
            "the rules may drop metrics of dashboards that are neither in --queries nor in the \
             query log"
        }
        (true, false) => {
            "the rules may drop metrics of dashboards that are not in --queries; add --query-log \
             to include the dashboards that are in use"
        }
        (false, false) => {
            "warning: no dashboard queries were found, so the rules may drop metrics that your \
             dashboards need; add --queries or --query-log"
        }
    }
}
