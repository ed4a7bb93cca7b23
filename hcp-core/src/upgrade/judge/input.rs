//! Rules about the input of a check.

use super::Judge;
use crate::api::read::ReadError;
use crate::platform::PlatformType;
use crate::upgrade::UpgradeRule;
use crate::{Finding, JsonPath, Rule as _, Severity};

impl Judge<'_> {
    /// Judges whether the policy is valid and the input complete.
    pub(super) fn check_input(&mut self) {
        for id in
            self.subject.policy.accepted.iter().filter(|id| !UpgradeRule::IDS.contains(&&***id))
        {
            let rule = UpgradeRule::UnknownRule { id: id.clone() };
            let path = JsonPath::fields("accepted");
            self.add_to("UpgradePolicy".to_owned(), Severity::Refusal, path, rule);
        }
        for error in &self.subject.cluster.unreadable {
            let Finding { severity, object, path, rule } = unusable(error);
            self.add_to(object, severity, path, rule);
        }
        if self.subject.cluster.operator.is_none() {
            self.add(Severity::Refusal, JsonPath::root(), UpgradeRule::OperatorUnknown);
        }
        if self.subject.cluster.operator_is_down {
            self.add(Severity::Warning, JsonPath::root(), UpgradeRule::OperatorDown);
        }
        if self.subject.cluster.node_pools.is_empty() && !self.subject.cluster.complete {
            self.add(Severity::Refusal, JsonPath::root(), UpgradeRule::NoNodePools);
        } else if self.subject.cluster.node_pools.is_empty()
            && matches!(
                self.subject.object.spec.platform.kind,
                PlatformType::None | PlatformType::IbmCloud
            )
        {
            self.add(Severity::Warning, JsonPath::root(), UpgradeRule::NodesUnknown);
        }
        if self.subject.object.spec.has_auto_node() {
            self.add(
                Severity::Warning,
                JsonPath::fields("spec.autoNode"),
                UpgradeRule::NodesUnknown,
            );
        }
    }
}

/// Describes an object that cannot be used.
pub(in crate::upgrade) fn unusable(error: &ReadError) -> Finding<UpgradeRule> {
    let Finding { severity, object, path, rule } = &*error.finding;
    let cause =
        error.place.as_ref().map_or_else(|| rule.to_string(), |place| format!("{rule} ({place})"));
    let remedy = rule.remedy().into_owned();
    let rule = UpgradeRule::UnusableObject { cause, remedy };
    Finding::new(*severity, path.clone(), rule).of(object)
}
