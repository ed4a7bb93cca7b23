//! Scrapes several targets at the same time, and merges their samples.

use std::fmt::Write;

use futures_util::future::join_all;
use tracing::Instrument;

use crate::exposition::{Counts, Format};
use crate::transfer::accept::ContentType;

use super::config::{FailureSeries, Target};
use super::error::{ScrapeError, ScrapeErrorKind};
use super::limits::Limit;
use super::merge::{self, Budget, Merged};
use super::metrics::ProxyMetrics;
use super::pump::{Ask, Pump};

/// The merged samples of all targets that did not fail.
pub(super) struct MergedSamples {
    pub(super) merged: Merged,
    pub(super) content: ContentType,
    pub(super) counts: Counts,
    /// `true` if a target failed.
    pub(super) partial: bool,
}

/// The failed targets, with their errors.
type Failures<'a> = Vec<(&'a Target, ScrapeError)>;

/// A scrape of all targets of an endpoint.
#[derive(Clone, Copy)]
pub(super) struct Round<'a> {
    pub(super) ask: Ask<'a>,
    pub(super) component: &'a str,
    pub(super) metrics: &'a ProxyMetrics,
    pub(super) series: FailureSeries,
}

/// The filtered samples of one target.
struct Collected<'a> {
    target: &'a Target,
    text: Vec<u8>,
    content: ContentType,
    counts: Counts,
}

impl Collected<'_> {
    /// Returns the text format, or `None` for protobuf.
    fn format(&self) -> Option<Format> {
        self.content.protocol.format()
    }
}

impl<'a> Round<'a> {
    /// Scrapes all targets. Counts and logs all errors.
    ///
    /// Returns `None` if all targets fail, or if the whole response exceeds a limit.
    pub(super) async fn scrape(self) -> Option<MergedSamples> {
        let budget = Budget::new(self.ask.limits.kept_bytes);
        let (collected, failures) = self.collect_all(&budget).await;
        for (target, error) in &failures {
            report(self.metrics, self.component, target, error, self.ask.limits.flag_prefix);
        }
        // The target that has sent most is the likely cause of an error of the whole response.
        let largest =
            collected.iter().max_by_key(|one| merge::memory_for(&one.text, &one.counts))?.target;
        let fullest = collected.iter().max_by_key(|one| one.counts.samples_kept)?.target;
        let blame = |error: &ScrapeError| {
            let has_too_many = error.kind() == ScrapeErrorKind::Limit(Limit::Samples);
            report(
                self.metrics,
                self.component,
                if has_too_many { fullest } else { largest },
                error,
                self.ask.limits.flag_prefix,
            );
        };
        self.put_together(collected, &budget, &failures).await.inspect_err(blame).ok()
    }

    /// Scrapes all targets. If their formats differ, asks again for text.
    async fn collect_all(self, budget: &Budget) -> (Vec<Collected<'a>>, Failures<'a>) {
        // A target that hangs must leave time to merge and send the samples of the others.
        let within = |eighths| Ask { deadline: self.ask.deadline.eighths(eighths), ..self.ask };
        let ask = within(6);
        let targets = ask.endpoint.targets.iter();
        let results = join_all(targets.map(|target| collect(ask, target, budget))).await;
        let formats = || results.iter().flatten().map(Collected::format);
        let mixed = formats().any(|format| Some(format) != formats().next());
        let text_only = ask.accept.text_only();
        let again = Ask { accept: &text_only, ..within(7) };
        let results = results.into_iter().map(async |result| {
            let target = match result {
                Ok(one) if mixed && one.format() != Some(Format::Text) => {
                    budget.give_back(one.text.len());
                    if one.format().is_none() {
                        self.fall_back(one.target);
                    }
                    one.target
                }
                result => return result,
            };
            match collect(again, target, budget).await {
                Ok(one) if one.format() != Some(Format::Text) => {
                    Err((target, ScrapeError::MixedFormats))
                }
                result => result,
            }
        });
        let (mut collected, mut failures) = (Vec::new(), Vec::new());
        for result in join_all(results).await {
            match result {
                Ok(one) => collected.push(one),
                Err(failure) => failures.push(failure),
            }
        }
        (collected, failures)
    }

    /// Counts and logs that a target is scraped again without protobuf.
    fn fall_back(self, target: &Target) {
        self.metrics.fell_back(self.component);
        let (component, target) = (self.component, target.name.as_str());
        let reason = "another target of the component needs a text format";
        tracing::warn!(component, target, %reason, "the proxy is scraping this target again as \
            text instead of protobuf, so its native histograms are missing from this scrape");
    }

    async fn put_together(
        self,
        collected: Vec<Collected<'_>>,
        budget: &Budget,
        failures: &[(&'a Target, ScrapeError)],
    ) -> Result<MergedSamples, ScrapeError> {
        let (mut counts, mut content) = (Counts::default(), None);
        for one in &collected {
            counts += &one.counts;
            content = Some(content.map_or(one.content, |content| one.content.join(content)));
        }
        let (limit, allowed) = (Limit::Samples, self.ask.limits.samples);
        if counts.samples_kept > allowed {
            return Err(ScrapeError::Limit { limit, allowed });
        }
        let content = content.unwrap_or(ContentType::TEXT);
        let format = content.protocol.format();
        let mut texts: Vec<_> = collected.into_iter().map(|one| one.text).collect();
        if self.ask.endpoint.targets.len() > 1 {
            // The first of two equal series counts, so no target can hide a failure.
            texts.insert(0, self.failure_series(failures, format));
        }
        let merged = match format {
            Some(format) => merge::merge(texts, format, budget, self.ask.deadline).await?,
            None => merge::protobuf::merge(texts, budget, self.ask.deadline).await?,
        };
        self.metrics.merged(self.component, merged.conflicts, merged.duplicates);
        if merged.conflicts > 0 {
            let (component, conflicts) = (self.component, merged.conflicts);
            tracing::warn!(
                component,
                conflicts,
                "targets of this component report different types for the same metric family; the \
                 scrape continues, in text formats with the type that was read first; to find the \
                 families, compare the TYPE lines in the metrics of the targets"
            );
        }
        Ok(MergedSamples { merged, content, counts, partial: !failures.is_empty() })
    }

    /// Returns an exposition with the [`FailureSeries`].
    fn failure_series(
        self,
        failures: &[(&'a Target, ScrapeError)],
        format: Option<Format>,
    ) -> Vec<u8> {
        let component = self.component;
        let (name, label, lines): (_, _, Vec<(&str, u64)>) = match self.series {
            FailureSeries::Off => return Vec::new(),
            FailureSeries::Cumulative => {
                let count = |target: &'a Target| {
                    (target.name.as_str(), self.metrics.failures(component, &target.name))
                };
                let lines = self.ask.endpoint.targets.iter().map(count).collect();
                ("hcp_metrics_proxy_scrape_errors", "target", lines)
            }
            FailureSeries::HyperShift => {
                let pod = |(target, _): &(&'a Target, ScrapeError)| (pod(target), 1);
                ("metrics_aggregator_pod_scrape_errors", "pod", failures.iter().map(pod).collect())
            }
        };
        if lines.is_empty() {
            return Vec::new();
        }
        let help = "Failed scrapes of a target, counted by the metrics proxy.";
        let Some(format) = format else {
            let metric = |(value, count)| ([("component", component), (label, value)], count);
            return merge::protobuf::counters(
                &format!("{name}_total"),
                help,
                lines.into_iter().map(metric),
            );
        };
        let family = if format == Format::OpenMetrics { "" } else { "_total" };
        let mut text = format!("# HELP {name}{family} {help}\n# TYPE {name}{family} counter\n");
        for (value, count) in lines {
            // Writing to a `String` cannot fail.
            let _ = writeln!(
                text,
                "{name}_total{{component=\"{component}\",{label}=\"{}\"}} {count}",
                escaped(value)
            );
        }
        text.into_bytes()
    }
}

/// Counts and logs an error of a target.
pub(super) fn report(
    metrics: &ProxyMetrics,
    component: &str,
    target: &Target,
    error: &ScrapeError,
    flag_prefix: Option<&str>,
) {
    metrics.failed(component, &target.name, error);
    let flag = error.limit_field().and_then(|field| super::limits::flag(flag_prefix, &field));
    tracing::warn!(component, target = target.name.as_str(), %error, flag, "scrape of a target failed");
}

async fn collect<'a>(
    ask: Ask<'_>,
    target: &'a Target,
    budget: &Budget,
) -> Result<Collected<'a>, (&'a Target, ScrapeError)> {
    let share = ask.share() as u64;
    let mut taken = 0;
    let collect = async {
        let mut pump = Pump::open(ask, target).await?;
        let (mut text, mut more) = (Vec::new(), true);
        while more {
            more = pump.next(&mut text).await?;
            if merge::memory_for(&text, pump.counts()) > share {
                return Err(ScrapeError::Limit { limit: Limit::KeptBytes, allowed: share });
            }
            budget.take(text.len() - taken)?;
            taken = text.len();
        }
        Ok(Collected { target, text, content: pump.content, counts: pump.counts().clone() })
    };
    let span = tracing::debug_span!("target", target = target.name.as_str());
    let collected = collect.instrument(span).await;
    collected.map_err(|error| {
        budget.give_back(taken);
        (target, error)
    })
}

/// Returns the name that HyperShift's metrics-proxy uses for the target.
fn pod(target: &Target) -> &str {
    let label = target.labels.iter().find(|(name, _)| name == "pod");
    label.map_or(&target.name, |(_, value)| value)
}

/// Escapes the value of a label.
fn escaped(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
