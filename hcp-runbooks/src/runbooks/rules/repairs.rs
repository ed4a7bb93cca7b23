//! Keeps automatic repairs away from an etcd that a runbook works on.

use crate::runbooks::data::decision::{Decision, SideReader, wait};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::view::workloads::RecoveryJob;

/// The beginning of each hands-off annotation that a runbook writes. This is a stored format.
const RUNBOOK_PREFIX: &str = "a runbook";

/// Suspends HyperShift's Job `etcd-recovery`, which deletes the volumes of members that seem to fail.
///
/// A pause does not stop the Job, but keeps the operator from creating another one. The Job is not
/// deleted, because the operator clears `EtcdRecoveryActive` only when it sees the Job end.
pub(crate) fn suspend_recovery_job(reader: SideReader<'_>) -> Decision {
    match reader.recovery_job()? {
        RecoveryJob::Idle => Ok(()),
        RecoveryJob::Stopping => wait(Wait::RecoveryJobRuns { side: reader.side }),
        RecoveryJob::Active => reader.enforce(&Effect::SuspendRecoveryJob),
    }
}

/// Forbids automatic repairs. `activity` ends the sentence "a runbook …".
pub(crate) fn forbid(reader: SideReader<'_>, activity: &str) -> Decision {
    set_hands_off(reader, Some(format!("{RUNBOOK_PREFIX} {activity}")))
}

/// Allows automatic repairs, unless a person had forbidden them `before` the run.
pub(crate) fn allow(reader: SideReader<'_>, before: Option<&str>) -> Decision {
    reader.apply(Effect::ResumeRecoveryJob)?;
    set_hands_off(reader, before.map(str::to_owned))
}

fn set_hands_off(reader: SideReader<'_>, wanted: Option<String>) -> Decision {
    let found = &reader.repairs()?.hands_off;
    let is_of_person = found.as_ref().is_some_and(|reason| !reason.starts_with(RUNBOOK_PREFIX));
    if is_of_person || *found == wanted {
        return Ok(());
    }
    reader.apply(Effect::SetHandsOff(wanted))
}
