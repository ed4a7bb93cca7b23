//! [`Report`]: the result of one turn of a monitor.

use crate::diagnosis::Diagnosis;
use crate::health::Observation;
use crate::recovery::Plan;

/// The report that a monitor publishes after every probe, and before a step of a recovery.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct Report {
    /// The observation.
    pub observation: Observation,
    /// The diagnosis.
    pub diagnosis: Diagnosis,
    /// The plan. A monitor that repairs the cluster is carrying it out, unless there is a problem.
    pub plan: Plan,
    /// The reason why the monitor cannot do its work, for instance "snapshot directory /backup: …".
    /// The text stays the same while the problem does.
    pub problem: Option<String>,
}

impl Report {
    /// Creates a report without a problem, for example from parts that were stored.
    #[must_use]
    pub const fn new(observation: Observation, diagnosis: Diagnosis, plan: Plan) -> Self {
        Self { observation, diagnosis, plan, problem: None }
    }
}
