//! The order in which the `NodePool` controller updates conditions.

use super::names::{hosted_cluster_conditions as shared, node_pool_conditions as pool, reasons};
use super::{Condition, ConditionStatus};

/// The conditions in the order of the controller, and whether the status `False` ends the round.
///
/// Source: `HyperShift`, `nodepool_controller.go`.
const ORDER: &[(&str, bool)] = &[
    (pool::AUTOSCALING_ENABLED, true),
    (pool::UPDATE_MANAGEMENT_ENABLED, true),
    (shared::VALID_RELEASE_IMAGE, true),
    (shared::IGNITION_ENDPOINT_AVAILABLE, true),
    (pool::VALID_ARCH_PLATFORM, true),
    (shared::RECONCILIATION_ACTIVE, false),
    (pool::SUPPORTED_VERSION_SKEW, false),
    (pool::VALID_MACHINE_CONFIG, true),
    (pool::UPDATING_CONFIG, false),
    (pool::UPDATING_VERSION, false),
    (pool::VALID_GENERATED_PAYLOAD, true),
    (pool::REACHED_IGNITION_ENDPOINT, false),
    (pool::ALL_MACHINES_READY, false),
    (pool::ALL_NODES_HEALTHY, false),
    (pool::VALID_PLATFORM_CONFIG, true),
    ("ValidPlatformImage", true),
    ("AWSSecurityGroupAvailable", true),
    ("ValidTuningConfig", true),
    ("ValidMachineTemplate", true),
    (pool::UPDATING_PLATFORM_MACHINE_TEMPLATE, false),
];

/// The controller's last round over a `NodePool`.
///
/// The controller updates one condition after the other, and stops at a problem. Later conditions then keep the values of an earlier round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round<'a> {
    stop: Option<(usize, &'a Condition)>,
}

impl<'a> Round<'a> {
    /// Finds out where the last round ended.
    pub(crate) fn of(conditions: &'a [Condition]) -> Self {
        let failed = conditions.iter().filter(|it| it.status == ConditionStatus::False);
        let stops = failed.filter_map(|condition| {
            let place = ORDER.iter().position(|(kind, stops)| *stops && *kind == condition.kind)?;
            // Autoscaling is also False where it is not configured.
            let fails = place > 0 || condition.reason() == reasons::VALIDATION_FAILED;
            // The payload of a new configuration is missing for a moment.
            let is_early = condition.kind == pool::VALID_GENERATED_PAYLOAD
                && (condition.reason() == reasons::NOT_FOUND
                    || condition.message().starts_with("Secret \"token-"));
            (fails && !is_early && !is_only_reported(condition)).then_some((place, condition))
        });
        Self { stop: stops.min_by_key(|(place, _)| *place) }
    }

    /// Returns the condition that ended the round early.
    pub(crate) fn stopped_by(self) -> Option<&'a Condition> {
        self.stop.map(|(_, condition)| condition)
    }

    /// Returns the condition that ended the round before the controller came to `kind`.
    pub(crate) fn stopped_before(self, kind: &str) -> Option<&'a Condition> {
        let (stop, condition) = self.stop?;
        let place = ORDER.iter().position(|(known, _)| *known == kind)?;
        (place > stop).then_some(condition)
    }
}

/// Returns `true` for the complaint after which the controller continues. All pools on IBM Cloud
/// have it.
pub(crate) fn is_only_reported(condition: &Condition) -> bool {
    condition.kind == pool::VALID_ARCH_PLATFORM
        && condition.message().contains("is not supported for platform")
}
