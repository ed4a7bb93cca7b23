//! Pods that do not exist, because a quota or an admission rule refuses them.

use hcp_core::api::HostedCluster;
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::internal::hosted_cluster_conditions::{DEGRADED, ETCD_AVAILABLE};
use hcp_core::jiff::Timestamp;

use super::START_GRACE;
use super::root::Dependencies;
use crate::incidents::words::some_of;
use crate::incidents::{Incident, Reason, Topic};

/// An Event outlives its cause, so it counts only while a condition names the component.
pub(super) fn judge(
    cluster: &HostedCluster,
    Dependencies { namespace, warnings, .. }: Dependencies<'_>,
    now: Timestamp,
) -> Option<Incident> {
    let lasting = |kind, status| {
        find(cluster.conditions(), kind).filter(|found| {
            found.status == status && found.may_have_lasted(START_GRACE.unsigned_abs(), now)
        })
    };
    let refused = warnings.refusals(namespace, now).into_iter().filter_map(|(object, warning)| {
        let component = object.name.rsplit_once('-').map_or(&*object.name, |(name, _hash)| name);
        let is_lacking = match component {
            "etcd" => lasting(ETCD_AVAILABLE, ConditionStatus::False).is_some(),
            _ => lasting(DEGRADED, ConditionStatus::True)?.message().contains(component),
        };
        is_lacking.then_some((component.to_owned(), (object, warning)))
    });
    let (components, evidence): (Vec<_>, Vec<_>) = refused.unzip();
    let (object, warning) = *evidence.first()?;
    let lines = [format!("pods cannot be created for {}", some_of(&components)), warning.line()];
    let topic = Topic::Pods { components, may_be_effect: false };
    Some(Incident::new(Reason::PodFailing, object.clone(), &lines, topic))
}
