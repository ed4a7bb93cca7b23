//! The API server rejects or fails its users' requests.
//!
//! An administrator is never throttled, so only the server's own counters show this.

use std::collections::BTreeMap;

use super::api::{FailedApi, api_server};
use super::words::{quote, some_of};
use super::{Incident, ObjectName, Reason, Topic};
use crate::NextAction;

/// The smallest number of rejected or failed requests that counts.
const LEAST: u64 = 3;
/// The smallest share of failed requests, in percent.
const FAILED_PERCENT: u64 = 5;
/// The highest number of names that are kept. Tenants choose them.
const NAMES: usize = 200;
/// Stands for all requests to nodes and pods. The tunnel has a check of its own.
const TUNNEL: &str = "(tunnel)";

const START: &str = "process_start_time_seconds ";
const REQUESTS: &str = "apiserver_request_total";
const REJECTED: &str = "apiserver_flowcontrol_rejected_requests_total";
const WEBHOOKS: &str = "apiserver_admission_webhook_rejection_count";
const IGNORED: &str = "apiserver_admission_webhook_fail_open_count";

/// The request counters of one API server, or their increase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// The start time of the process, which tells replicas apart.
    process: String,
    all: u64,
    /// The answers with 5xx, by resource and API group.
    failed: BTreeMap<String, u64>,
    /// The answers with 429, by priority level.
    rejected: BTreeMap<String, u64>,
    /// The requests that a webhook has not answered, by its name.
    webhooks: BTreeMap<String, u64>,
    /// The same for webhooks that fail open.
    ignored: BTreeMap<String, u64>,
}

impl Traffic {
    /// Adds a line of the server's `/metrics`.
    pub fn add(&mut self, line: &str) {
        if let Some(time) = line.strip_prefix(START) {
            self.process = quote(time);
        }
        let Some((metric, rest)) = line.split_once('{') else { return };
        let label = |name: &str| {
            let value =
                rest.split(',').find_map(|pair| pair.strip_prefix(name)?.strip_prefix("=\""));
            value.and_then(|value| value.split('"').next()).unwrap_or_default()
        };
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a count")]
        let count = || {
            let value = rest.split_whitespace().next_back().and_then(|text| text.parse().ok());
            value.map_or(0, |value: f64| value as u64)
        };
        let resource;
        let (counts, name) = match metric {
            REQUESTS => {
                self.all = self.all.saturating_add(count());
                // Probes of a replica that starts or stops have no resource.
                if !label("code").starts_with('5') || label("resource").is_empty() {
                    return;
                }
                resource = match (label("subresource"), label("group")) {
                    ("log" | "exec" | "attach" | "portforward" | "proxy", _) => TUNNEL.to_owned(),
                    (_, "") => label("resource").to_owned(),
                    (_, group) => format!("{}.{group}", label("resource")),
                };
                (&mut self.failed, resource.as_str())
            }
            REJECTED => (&mut self.rejected, label("priority_level")),
            WEBHOOKS if label("error_type") == "calling_webhook_error" => {
                (&mut self.webhooks, label("name"))
            }
            IGNORED => (&mut self.ignored, label("name")),
            _ => return,
        };
        let name = if counts.len() < NAMES || counts.contains_key(name) { name } else { "others" };
        let sum = counts.entry(quote(name)).or_default();
        *sum = sum.saturating_add(count());
    }

    /// Adds the whole lines of a text, and returns their length. Nearly all are of other metrics.
    #[cfg(feature = "runtime")]
    pub(crate) fn add_lines(&mut self, text: &[u8]) -> usize {
        memchr::memchr_iter(b'\n', text).fold(0, |start, end| {
            let (line, names) = (&text[start..end], [START, REQUESTS, REJECTED, WEBHOOKS, IGNORED]);
            if names.iter().any(|name| line.starts_with(name.as_bytes())) {
                self.add(&String::from_utf8_lossy(line));
            }
            end + 1
        })
    }

    /// Returns `true` if any request was rejected or has failed.
    #[must_use]
    pub fn has_errors(&self) -> bool {
        !(self.failed.is_empty() && self.rejected.is_empty() && self.ignored.is_empty())
    }

    pub(crate) fn silent_webhooks(&self) -> Option<String> {
        let names = some_of(self.webhooks.keys().chain(self.ignored.keys()));
        (!names.is_empty()).then(|| format!("these webhooks do not answer: {names}"))
    }

    /// Returns the increase, or `None` if the readings are of two processes.
    #[must_use]
    pub fn since(mut self, earlier: &Self) -> Option<Self> {
        self.all = self.all.checked_sub(earlier.all)?;
        for (now, before) in [
            (&mut self.failed, &earlier.failed),
            (&mut self.rejected, &earlier.rejected),
            (&mut self.webhooks, &earlier.webhooks),
            (&mut self.ignored, &earlier.ignored),
        ] {
            let increases = std::mem::take(now).into_iter().map(|(name, count)| {
                let increase = count.saturating_sub(before.get(&name).copied().unwrap_or(0));
                (name, increase)
            });
            *now = increases.filter(|(_, increase)| *increase > 0).collect();
        }
        (self.process == earlier.process).then_some(self)
    }
}

/// Reports the rejected and failed requests in the [increase](Traffic::since) of a few seconds.
/// `namespace` is that of the control plane. Requests to `unavailable` APIs do not count again.
#[must_use]
pub fn judge(namespace: &str, increase: &Traffic, unavailable: &[FailedApi]) -> Vec<Incident> {
    let Traffic { all, failed, rejected, webhooks, .. } = increase;
    let mut found = Vec::new();
    if let Some((level, count @ LEAST..)) = rejected.iter().max_by_key(|(_, count)| **count) {
        let lines = [format!(
            "users get 429: the priority level {level} has rejected {count} requests in a sample \
             of a few seconds; this is throttling by API Priority and Fairness"
        )];
        let object = ObjectName::inside("PriorityLevelConfiguration", level);
        let incident = Incident::new(Reason::RequestsFailing, object, &lines, Topic::Other);
        let levels = rejected.iter().filter(|(_, count)| **count >= LEAST);
        found.push(incident.with(levels.map(|(level, _)| level)).then(NextAction::InspectObject));
    }
    let failing = |lines: &[String], topic| {
        Incident::new(
            Reason::RequestsFailing,
            api_server(namespace, "kube-apiserver"),
            lines,
            topic,
        )
    };
    for (name, count) in webhooks.iter().filter(|(_, count)| **count >= LEAST) {
        let line = format!("the webhook {name} does not answer, and has failed {count} requests");
        found.push(failing(&[line], Topic::WebhookCalls(name.clone())));
    }
    let is_explained = |resource: &str| {
        let group = resource.split_once('.').map(|(_, group)| group);
        resource == TUNNEL || unavailable.iter().any(|api| Some(api.group()) == group)
    };
    let (resources, counts): (Vec<_>, Vec<_>) =
        failed.clone().into_iter().filter(|(resource, _)| !is_explained(resource)).unzip();
    let count = counts.into_iter().fold(0, u64::saturating_add);
    let count = webhooks.values().copied().fold(count, u64::saturating_sub);
    if count >= LEAST.max(all.saturating_mul(FAILED_PERCENT) / 100) {
        let mut lines =
            vec![format!("{count} of {all} requests fail with 5xx, for {}", some_of(&resources))];
        lines.extend(increase.silent_webhooks());
        found.push(failing(&lines, Topic::FailedRequests(resources)));
    }
    found
}
