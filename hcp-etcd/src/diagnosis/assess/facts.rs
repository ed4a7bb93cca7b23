//! [`Facts`]: the findings about the whole cluster.

use jiff::Timestamp;

use crate::diagnosis::DiagnosisPolicy;
use crate::diagnosis::history::History;
use crate::diagnosis::identity::Identity;
use crate::diagnosis::stores::Comparison;
use crate::health::{Alarm, ListedMember, Observation};

/// The facts on which the diagnosis of each member depends.
pub(super) struct Facts<'a> {
    pub(super) observation: &'a Observation,
    pub(super) history: &'a History,
    pub(super) policy: &'a DiagnosisPolicy,
    pub(super) now: Timestamp,
    pub(super) identity: &'a Identity,
    pub(super) proved: bool,
    /// `true` if the quorum is proved, and nothing says that the cluster is another one than before.
    pub(super) is_known_cluster: bool,
    /// `true` if the members that serve may lack something that was acknowledged before.
    pub(super) may_have_forgotten: bool,
    pub(super) alarms: Vec<Alarm>,
    pub(super) comparison: &'a Comparison,
    pub(super) committed: u64,
    pub(super) listed: &'a [ListedMember],
}
