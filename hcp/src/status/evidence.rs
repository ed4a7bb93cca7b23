//! [`ProblemEvidence`]: one message, with all objects that report it.

use std::fmt;

use hcp_core::facts::group_by_message;
use serde::{Deserialize, Serialize};

use super::ProblemStatus;
use crate::incidents::ObjectName;
use crate::incidents::words::{quote, some_of};
use hcp_core::redact;

/// The number of messages that are shown for one problem.
pub(crate) const SHOWN: usize = 8;

/// The message of another program, and the objects that report it.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProblemEvidence {
    /// The message, on one line and without secrets. Of messages that differ only in the id of a
    /// request, this is the first.
    pub message: String,
    /// The objects.
    pub objects: Vec<ObjectName>,
}

/// The message of one object, as it was written.
#[derive(Clone, Debug)]
pub(crate) struct ObjectReport {
    pub(super) object: ObjectName,
    pub(super) message: String,
}

/// Returns the reports with equal messages together.
pub(super) fn grouped<'a>(
    reports: impl Iterator<Item = &'a ObjectReport>,
) -> Vec<Vec<&'a ObjectReport>> {
    group_by_message(reports, |report| report.message.clone())
}

/// Returns the last lines of a problem's message.
pub(super) fn lines(evidence: &[ProblemEvidence]) -> String {
    let mut lines: Vec<_> = evidence.iter().take(SHOWN).map(|one| format!("\n{one}")).collect();
    if evidence.len() > SHOWN {
        lines.push(format!("\nevidence: the JSON has {} more messages", evidence.len() - SHOWN));
    }
    lines.concat()
}

impl ProblemEvidence {
    pub(super) fn of(group: &[&ObjectReport]) -> Option<Self> {
        let mut objects: Vec<_> = group.iter().map(|report| report.object.clone()).collect();
        objects.sort();
        objects.dedup_by(|next, known| (&next.kind, &next.name) == (&known.kind, &known.name));
        Some(Self { message: quote(&redact::text(&group.first()?.message)), objects })
    }
}

impl fmt::Display for ProblemEvidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = self.objects.chunk_by(|one, next| one.kind == next.kind).map(|alike| {
            let plural = if alike.len() > 1 { "s" } else { "" };
            let names = some_of(alike.iter().map(|object| &object.name));
            format!("{}{plural} {names}", quote(&alike[0].kind))
        });
        write!(f, "evidence: {}: {}", kinds.collect::<Vec<_>>().join("; "), self.message)
    }
}

impl ProblemStatus {
    /// Returns the message without the lines that show the evidence.
    pub(crate) fn description(&self) -> &str {
        self.message.strip_suffix(&lines(&self.evidence)).unwrap_or(&self.message)
    }
}
