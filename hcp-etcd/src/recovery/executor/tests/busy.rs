//! Runs beside another program that repairs the cluster.

use super::*;
use crate::recovery::ControlAction;

struct Busy;

impl MemberControl for Busy {
    async fn inspect(&self, member: &MemberName) -> Result<ProcessObservation, ControlError> {
        Err(ControlError::busy(ControlAction::Inspect, member.clone(), "a Job repairs"))
    }

    async fn restart(&self, _: &MemberName, _: &ProcessObservation) -> Result<(), ControlError> {
        panic!("a member was restarted")
    }

    async fn start_fresh(
        &self,
        _: &Replaceable,
        _: &[(MemberName, String)],
    ) -> Result<(), ControlError> {
        panic!("a member was replaced")
    }
}

/// Runs until the deadline of an hour, while these members are silent. Returns the result, and whether the hour has passed.
async fn run_without(silent: &[usize]) -> (Result<Outcome, RecoveryError>, bool) {
    const HOUR: Duration = Duration::from_secs(60 * 60);
    let mut seen = look(&[(9, 9); 3], None);
    let error = ProbeError::new(ProbeErrorKind::ConnectionRefused, "");
    for index in silent {
        let member = &mut seen.members[*index];
        *member = MemberObservation::unanswered(member.name.clone(), &error);
    }
    let mut executor = Executor::watching(Played::new(seen), Busy)
        .with_clock(Arc::new(Hurried(Mutex::new(Timestamp::UNIX_EPOCH))))
        .with_deadline(HOUR);
    let begun = tokio::time::Instant::now();
    let result = executor.run(&CancellationToken::new(), |_: &Progress<'_>| {}).await;
    (result, begun.elapsed() >= HOUR)
}

#[tokio::test(start_paused = true)]
async fn a_run_waits_whichever_member_has_failed() {
    for member in 0..3 {
        let (result, has_waited) = run_without(&[member]).await;
        assert!(has_waited, "{member}: {result:?}");
        match result {
            Ok(outcome) => assert!(matches!(outcome, Outcome::TimedOut(_)), "{outcome}"),
            Err(error) => assert!(error.is_retryable(), "{error}"),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_does_not_wait_without_a_quorum() {
    let (result, has_waited) = run_without(&[0, 1, 2]).await;
    assert!(matches!(result, Ok(Outcome::Refused(_))) && !has_waited, "{result:?}");
}
