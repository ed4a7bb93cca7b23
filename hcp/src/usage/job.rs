//! Reads the series that a running Prometheus stores for one job.

use std::collections::BTreeSet;

use hcp_metrics::Labels;
use hcp_metrics::usage::{Scrape, SeriesGroup, Usage};
use serde_json::Value;

use super::{PrometheusApi, PrometheusError};

/// The series of a job that come from Prometheus itself.
const OWN_SERIES: &str = "up|scrape_.*|ALERTS|ALERTS_FOR_STATE";

impl PrometheusApi {
    /// Reads the present series of a job, from all of its targets. They have passed the job's present relabel rules.
    ///
    /// `job` counts as a label of the series, because a federation or a Pushgateway also delivers the series of other jobs.
    ///
    /// # Errors
    /// [`PrometheusError`] if a request fails, or if the job has no series.
    pub async fn job(&self, name: &str) -> Result<Scrape, PrometheusError> {
        self.read_job(name, None).await
    }

    /// Does the same as [`Self::job`], but reads only the labels that [`Usage::smallest_set`] needs.
    /// Prometheus counts the series, so this also suits a job with millions of series.
    ///
    /// # Errors
    /// The same as for [`Self::job`].
    pub async fn job_for(&self, name: &str, usage: &Usage) -> Result<Scrape, PrometheusError> {
        self.read_job(name, Some(usage)).await
    }

    async fn read_job(&self, job: &str, usage: Option<&Usage>) -> Result<Scrape, PrometheusError> {
        let of_job = format!("job={}", quoted(job));
        let all = format!("count by (__name__, job) ({{{of_job},__name__!~\"{OWN_SERIES}\"}})");
        let mut metrics = self.groups(job, &all).await?;
        let recorded = self.recorded_names().await?;
        metrics.retain(|metric| !recorded.contains(name_of(metric)));
        if metrics.is_empty() {
            let jobs = &self.json("v1/label/job/values", "", true).await?["data"];
            let remedy =
                format!("check that the job's targets are up, and that the job is one of {jobs}");
            return Err(failed(job, format!("there are none; {remedy}")));
        }
        let metadata = self.json("v1/metadata", "", true).await?;
        let mut groups = Vec::new();
        for metric in metrics {
            let name = name_of(&metric).to_owned();
            let selector = format!("{{{of_job},__name__={}}}", quoted(&name));
            let mut own = match usage.map(|usage| grouping(&usage.matched_labels(&name))) {
                Some(labels) if labels.is_empty() => vec![metric],
                Some(labels) => {
                    self.groups(job, &format!("count by (job{labels}) ({selector})")).await?
                }
                None => self.groups(job, &format!("count without () ({selector})")).await?,
            };
            for group in &mut own {
                group.labels.set("__name__", &name);
                family(&name, &metadata["data"]).clone_into(&mut group.family);
            }
            groups.append(&mut own);
        }
        Ok(Scrape::from_groups(groups).with_name(job))
    }

    /// Returns the result of a query with `count`.
    async fn groups(&self, job: &str, query: &str) -> Result<Vec<SeriesGroup>, PrometheusError> {
        let encoded: Vec<_> = query.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let answer =
            match self.json("v1/query", &format!("query={}", encoded.concat()), false).await {
                Ok(answer) => answer,
                // The URL of the request is unreadable.
                Err(PrometheusError::Request { cause, .. }) => {
                    let remedy = "or, to do without this query, save the /metrics output of one \
                        of the job's targets to a file, and give that file as the payload instead \
                        of the job (hcpctl: --payload JOB=FILE in place of --job JOB)";
                    return Err(failed(
                        job,
                        format!("the query {query} has failed: {cause}; {remedy}"),
                    ));
                }
                Err(error) => return Err(error),
            };
        let rows = answer["data"]["result"].as_array().into_iter().flatten();
        let groups = rows.map(group).collect::<Option<_>>();
        groups.ok_or_else(|| {
            failed(job, "the answer is not that of Prometheus; check the URL".into())
        })
    }

    /// Returns the names that the recording rules of this server write.
    async fn recorded_names(&self) -> Result<BTreeSet<String>, PrometheusError> {
        let answer = self.json("v1/rules", "type=record", true).await?;
        let groups = answer["data"]["groups"].as_array().into_iter().flatten();
        let rules = groups.filter_map(|group| group["rules"].as_array()).flatten();
        let recording = rules.filter(|rule| rule["type"] == "recording");
        Ok(recording.filter_map(|rule| rule["name"].as_str()).map(str::to_owned).collect())
    }
}

fn failed(job: &str, cause: String) -> PrometheusError {
    PrometheusError::Request { url: format!("the series of the job {job}"), cause }
}

fn group(row: &Value) -> Option<SeriesGroup> {
    let labels = row["metric"].as_object()?.iter();
    let mut group = SeriesGroup::default();
    group.labels =
        labels.map(|(name, value)| Some((name, value.as_str()?))).collect::<Option<Labels>>()?;
    group.series = row["value"][1].as_str()?.parse().ok()?;
    Some(group)
}

fn name_of(group: &SeriesGroup) -> &str {
    group.labels.get("__name__").unwrap_or_default()
}

/// Writes a comma and a name for each label but `job`. A derived rule tests no label with a UTF-8 name.
fn grouping(labels: &BTreeSet<&str>) -> String {
    let is_plain =
        |label: &str| label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    labels
        .iter()
        .filter(|label| **label != "job" && is_plain(label))
        .flat_map(|label| [",", label])
        .collect()
}

/// Returns the name of the histogram or the summary that has this metric, or else the metric's name.
fn family<'a>(name: &'a str, metadata: &Value) -> &'a str {
    let stem = ["_bucket", "_sum", "_count"].iter().find_map(|end| name.strip_suffix(end));
    let has_parts =
        |stem: &&str| matches!(metadata[*stem][0]["type"].as_str(), Some("histogram" | "summary"));
    stem.filter(has_parts).unwrap_or(name)
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}
