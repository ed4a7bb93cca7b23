//! Makes sure that a run's pause holds before it stops an API. Without the pause, the operator
//! starts what the run has stopped.

use crate::runbooks::data::decision::{Decision, SideReader, refuse_each, wait, without_waiting};
use crate::runbooks::data::effect::{Effect, some_of};
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::data::view::roots::Root;

/// The seconds for which a pause must have held. An ACM policy that polls does so every ten seconds.
const PROBATION_SECONDS: i64 = 15;

/// Returns the `HostedCluster`, if it has the marker of this run, but is not paused.
fn lost<'a>(reader: SideReader<'a>, run: &str) -> Decision<Option<&'a Root>> {
    Ok(reader.cluster()?.map(|cluster| &cluster.root).filter(|root| {
        root.pause_of(run).is_some()
            && root.paused_until.as_deref().is_none_or(|until| until == "false")
    }))
}

/// Refuses if somebody has removed the pause. Once the API is down, a run pauses again instead.
pub(crate) fn was_not_removed(reader: SideReader<'_>, run: &str) -> Decision {
    refuse_each(lost(reader, run)?.map(|root| Refusal::PauseRemoved {
        side: reader.side,
        object: root.id().to_string(),
        managers: some_of(&root.managers),
    }))
}

/// Waits until a tool that removes the pause has had its chance.
pub(crate) fn has_held(reader: SideReader<'_>, run: &str) -> Decision {
    let pause = reader.cluster()?.and_then(|cluster| cluster.root.pause_of(run));
    let age = pause.map(|pause| reader.now.duration_since(pause.since).as_secs().abs());
    if age.is_some_and(|age| age < PROBATION_SECONDS) { wait(Wait::PauseIsNew) } else { Ok(()) }
}

/// Removes the marker of a lost pause, so that a resumed run pauses anew.
pub(crate) fn forget_lost(reader: SideReader<'_>, run: &str) -> Decision {
    if lost(reader, run)?.is_some() && reader.workloads()?.wants_api() {
        without_waiting(reader.apply(Effect::Unpause))?;
    }
    Ok(())
}
