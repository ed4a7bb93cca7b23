//! [`Downtime`]: a workload without any ready replica.

use hcp_core::jiff::Timestamp;

/// The time without a ready pod.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Downtime {
    /// `None` if no condition records the beginning.
    pub(crate) since: Option<Timestamp>,
    pub(crate) is_scaled_to_zero: bool,
}
