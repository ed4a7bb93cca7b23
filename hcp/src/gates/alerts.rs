//! [`Alerts`]: asks Prometheus or Alertmanager whether a matching alert fires.

use std::collections::BTreeSet;

use hcp_core::Printable;
use hcp_nodepool::kube::Gate;
use serde_json::Value;

use crate::usage::PrometheusApi;

/// These alerts always fire, or only serve to inhibit others.
const ALWAYS: [&str; 2] = ["Watchdog", "InfoInhibitor"];

/// The alerts that close a gate: all firing ones, except `Watchdog` and `InfoInhibitor`.
#[derive(Clone, Debug)]
pub struct Alerts {
    api: PrometheusApi,
    is_alertmanager: bool,
    labels: Vec<(String, String)>,
    ignored: Vec<String>,
}

impl Alerts {
    /// Asks Prometheus or a Thanos Querier. Neither knows of silences.
    #[must_use]
    pub fn of_prometheus(api: PrometheusApi) -> Self {
        Self {
            api,
            is_alertmanager: false,
            labels: Vec::new(),
            ignored: ALWAYS.map(str::to_owned).into(),
        }
    }

    /// Asks the Alertmanager at the URL of `api`. Silenced and inhibited alerts do not count.
    #[must_use]
    pub fn of_alertmanager(api: PrometheusApi) -> Self {
        Self { is_alertmanager: true, ..Self::of_prometheus(api) }
    }

    /// Counts only alerts with this label. An alert needs each named label, with one of its values.
    #[must_use]
    pub fn matching(mut self, label: impl Into<String>, value: impl Into<String>) -> Self {
        self.labels.push((label.into(), value.into()));
        self
    }

    /// Does not count the alerts with this name, such as one that each drain raises.
    #[must_use]
    pub fn ignoring(mut self, name: impl Into<String>) -> Self {
        self.ignored.push(name.into());
        self
    }

    /// Checks that no matching alert fires.
    ///
    /// # Errors
    /// The names of the alerts, or the reason why they are unknown.
    pub async fn check(&self) -> Result<(), String> {
        let (path, query) = if self.is_alertmanager {
            ("v2/alerts", "active=true&silenced=false&inhibited=false")
        } else {
            ("v1/alerts", "")
        };
        let unknown =
            |error: crate::usage::PrometheusError| format!("the alerts are unknown: {error}");
        self.judge(&self.api.json(path, query).await.map_err(unknown)?)
    }

    fn judge(&self, answer: &Value) -> Result<(), String> {
        // Thanos answers without the alerts of a server that it cannot reach.
        if let Some(warning) = answer["warnings"][0].as_str() {
            return Err(format!(
                "alerts may be missing, because the server warns: {}",
                Printable::new(warning)
            ));
        }
        let list = if self.is_alertmanager { answer } else { &answer["data"]["alerts"] };
        let list = list.as_array().ok_or("the answer has no list of alerts; check the URL")?;
        let matches = |alert: &&Value| {
            let has = |name| {
                self.labels
                    .iter()
                    .any(|(label, value)| label == name && alert["labels"][label] == *value)
            };
            alert["state"] != "pending" && self.labels.iter().all(|(name, _)| has(name))
        };
        let names = list
            .iter()
            .filter(matches)
            .map(|alert| alert["labels"]["alertname"].as_str().unwrap_or("without a name"));
        let names: BTreeSet<_> =
            names.filter(|name| self.ignored.iter().all(|it| it != name)).collect();
        if names.is_empty() {
            return Ok(());
        }
        Err(format!("these alerts fire: {}", Printable::new(&Vec::from_iter(names).join(", "))))
    }
}

impl From<Alerts> for Gate {
    fn from(alerts: Alerts) -> Self {
        Self::new("alerts", move |_| {
            let alerts = alerts.clone();
            async move { alerts.check().await }
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_whole_answer_without_a_matching_alert_opens_the_gate() {
        let api = PrometheusApi::new("http://127.0.0.1:9093").unwrap();
        let alerts = Alerts::of_alertmanager(api)
            .matching("severity", "critical")
            .matching("severity", "page")
            .ignoring("Drained");
        let one = |name, severity| json!([{ "labels": { "alertname": name, "severity": severity }, "status": { "state": "active" } }]);
        for (answer, is_open) in [
            (json!([]), true),
            (one("Down", "page"), false),
            (one("Down", "info"), true),
            (one("Drained", "critical"), true),
            (one("Watchdog", "critical"), true),
            (json!({ "status": "success", "data": { "alerts": [] } }), false),
            (Value::Null, false),
        ] {
            assert_eq!(alerts.judge(&answer).is_ok(), is_open, "{answer}");
        }
    }
}
