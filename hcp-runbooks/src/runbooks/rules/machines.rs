//! The pauses and rollouts of the objects of Cluster API.

use std::collections::BTreeSet;

use crate::runbooks::data::decision::{Decision, SideReader, wait};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::view::machines::{COPY_PAUSE, CapiObject};
use crate::runbooks::data::view::object::{Object as _, leaves_first};
use crate::runbooks::data::view::roots::Pool;

/// The seconds in which a kubelet that reaches the API has renewed its Lease twice.
const LISTENING_SECONDS: i64 = 25;

/// Returns the nodes whose kubelets report, once each has had the time to do so.
pub(crate) fn listen(reader: SideReader<'_>) -> Decision<&BTreeSet<String>> {
    let live = reader.live_nodes()?;
    let is_early = |since| reader.now.duration_since(since).as_secs() < LISTENING_SECONDS;
    if reader.listening_since()?.is_none_or(is_early) { wait(Wait::Listening) } else { Ok(live) }
}

/// Returns a `Machine`, and the objects that it owns, such as its `AWSMachine`.
pub(crate) fn with_parts<'a>(
    machine: &'a CapiObject,
    all: &'a [CapiObject],
) -> impl Iterator<Item = &'a CapiObject> {
    let parts = all
        .iter()
        .filter(|part| part.meta.owners.iter().any(|owner| owner.uid == machine.id().uid));
    std::iter::once(machine).chain(parts)
}

/// Gives the objects that lack a pause this value, or ends their pauses. Machines come first.
pub(crate) fn set_pause<'a>(
    reader: SideReader<'_>,
    objects: impl IntoIterator<Item = &'a CapiObject>,
    value: Option<&str>,
) -> Decision {
    let wrong = objects.into_iter().filter(|object| object.paused_by.is_some() != value.is_some());
    reader.apply(Effect::SetMachinePause(leaves_first(wrong), value.map(str::to_owned)))
}

/// Returns `true` for the copy of a machine or health check that a person has paused on either
/// side. HyperShift pauses only other kinds.
pub(crate) fn is_held(copy: &CapiObject, originals: &[CapiObject], run: &str) -> bool {
    let is_paused_by_other =
        |object: &CapiObject, ours| object.paused_by.as_deref().is_some_and(|by| by != ours);
    // An undo that was abandoned has paused the original health checks under the name of its run.
    let original_is_held =
        copy.counterpart(originals).is_some_and(|original| is_paused_by_other(original, run));
    (copy.stands_for_instance() || copy.is_health_check())
        && (original_is_held || is_paused_by_other(copy, COPY_PAUSE))
}

pub(crate) fn rolling_pools<'a>(
    pools: &'a [Pool],
    machines: &'a [CapiObject],
) -> BTreeSet<&'a str> {
    let reported = pools.iter().filter(|pool| pool.is_updating && pool.replicas != Some(0));
    // No condition reports a rollout for a new proxy or registry. But the `MachineDeployment`, which
    // has the name of its pool, then uses two sets.
    let sets =
        machines.iter().filter(|object| object.replicas > 0 && object.id().kind() == "MachineSet");
    let mut seen = BTreeSet::new();
    let with_two_sets = sets
        .flat_map(|set| &set.meta.owners)
        .filter(|owner| owner.kind == "MachineDeployment" && !seen.insert(&owner.name));
    reported
        .map(|pool| pool.id().name.as_str())
        .chain(with_two_sets.map(|owner| owner.name.as_str()))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::runbooks::model::samples::read;

    #[test]
    fn the_copy_of_a_health_check_that_a_person_has_paused_stays_paused() {
        for (copy, original, expected) in
            [("true", "", true), ("", "run", true), ("true", "run", false)]
        {
            let found = ["MachineHealthCheck", "MachineSet"].map(|kind| {
                let paused_by = |value: &str| CapiObject {
                    paused_by: Some(value.to_owned()),
                    ..read(kind, "prod", json!({}))
                };
                is_held(&paused_by(copy), &[paused_by(original)], "run")
            });
            assert_eq!(found, [expected, false]);
        }
    }
}
