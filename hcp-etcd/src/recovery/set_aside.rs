//! [`SetAside`]: the old data of a replaced member.

use jiff::Timestamp;

use crate::topology::MemberName;

/// Data of a member that a recovery has set aside.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetAside {
    /// The member that had the data.
    pub member: MemberName,
    /// The id of the data. If a supervisor can delete data, this must be the [`ProcessObservation::data_id`](crate::health::ProcessObservation::data_id) that they
    /// had.
    pub data_id: String,
    /// The time at which the data were set aside.
    pub at: Timestamp,
}

impl SetAside {
    /// Creates an entry for data of this member that were set aside at this time.
    #[must_use]
    pub fn new(member: MemberName, data_id: impl Into<String>, at: Timestamp) -> Self {
        Self { member, data_id: data_id.into(), at }
    }
}
