//! [`Acceptance`]: a person knows of a problem, and wants no alert for some time.

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::Printable;
use hcp_core::api::HostedCluster;
use hcp_core::jiff::Timestamp;
use kube::ResourceExt as _;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{ClusterStatus, ProblemStatus, StatusNotice};
use hcp_core::redact;

/// The rest of the annotation's key is one of [`ProblemStatus::ids`].
const PREFIX: &str = "accepted.hcp/";
const FORMAT: u32 = 1;

/// The decision to live with a problem of one cluster. Annotations of the `HostedCluster` keep it.
///
/// A problem is accepted while all its [`ids`](ProblemStatus::ids) are. So it counts again as soon
/// as it spreads, or has a new effect.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acceptance {
    /// The time at which it expires.
    pub until: Timestamp,
    /// The reason, such as the number of a ticket.
    pub why: String,
}

/// A problem that stays visible, and raises no alert.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptedProblem {
    /// The problem.
    pub problem: ProblemStatus,
    /// The acceptance that expires first.
    pub acceptance: Acceptance,
}

/// The acceptances of a cluster that have not expired, by id.
pub(super) struct Acceptances(BTreeMap<String, Acceptance>);

impl Acceptance {
    /// Creates an acceptance. It takes effect with its [`patch`](Self::patch).
    #[must_use]
    pub fn new(until: Timestamp, why: impl Into<String>) -> Self {
        Self { until, why: why.into() }
    }

    /// Returns the merge patch of a `HostedCluster` that accepts these ids.
    #[must_use]
    pub fn patch(&self, ids: &[String]) -> Value {
        let stored = json!({ "format": FORMAT, "until": self.until, "why": self.why });
        annotating(ids, &stored.to_string().into())
    }

    /// Returns the merge patch that revokes the acceptance of these ids.
    #[must_use]
    pub fn revocation(ids: &[String]) -> Value {
        annotating(ids, &Value::Null)
    }

    fn parse(text: &str) -> Option<Self> {
        let stored = text.parse::<Value>().ok().filter(|stored| stored["format"] == FORMAT)?;
        let Self { until, why } = serde_json::from_value(stored).ok()?;
        (!why.trim().is_empty()).then(|| Self::new(until, redact::text(&why)))
    }
}

fn annotating(ids: &[String], value: &Value) -> Value {
    let all: Map<_, _> = ids.iter().map(|id| (format!("{PREFIX}{id}"), value.clone())).collect();
    json!({ "metadata": { "annotations": all } })
}

impl Acceptances {
    /// Adds a notice for each annotation that cannot be read.
    pub(super) fn of(
        cluster: &HostedCluster,
        notices: &mut Vec<StatusNotice>,
        now: Timestamp,
    ) -> Self {
        let valid = cluster.annotations().iter().filter_map(|(key, text)| {
            let id = key.strip_prefix(PREFIX)?;
            let Some(found) = Acceptance::parse(text) else {
                let text = format!(
                    "the annotation {key} has no effect; its value must be JSON with the fields \
                     format (the number 1), until (a timestamp) and why (a reason); the command `accept` writes a valid one"
                );
                notices.push(StatusNotice::new("acceptance", &text));
                return None;
            };
            (found.until > now).then(|| (id.to_owned(), found))
        });
        Self(valid.collect())
    }

    /// Shows all acceptances. One without a problem would hide the next such problem unnoticed.
    pub(super) fn add_to(self, status: &mut ClusterStatus) {
        let shown =
            status.problems.iter().chain(status.accepted.iter().map(|known| &known.problem));
        let idle =
            self.0.iter().filter(|(id, _)| shown.clone().all(|problem| !problem.ids.contains(id)));
        let lines =
            idle.map(|(id, acceptance)| format!("{id} is not seen here, but still {acceptance}"));
        status.notices.extend(lines.map(|line| StatusNotice::new("acceptance", &line)));
        status.acceptances = self.0;
    }

    pub(super) fn covering(&self, ids: &[String]) -> Option<&Acceptance> {
        let all: Option<Vec<_>> = ids.iter().map(|id| self.0.get(id)).collect();
        all?.into_iter().min_by_key(|found| found.until)
    }
}

impl fmt::Display for Acceptance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "accepted until {:.0} ({})", self.until, Printable::new(&self.why))
    }
}
