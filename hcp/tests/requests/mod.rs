//! Shorthands for journeys that expect a run to be due.

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp::runbooks::{Plan, Planned, Progress, Request, RunResult, Stopped};

pub(crate) trait RequestExt: Sized {
    /// Plans the run, and panics if the run has ended.
    fn ready(self) -> BoxFuture<'static, Result<Plan, Stopped>>;

    /// Plans and runs. The error is the refusal of the plan, or the stop of the run.
    fn run(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'static,
    ) -> BoxFuture<'static, Result<RunResult, Stopped>> {
        let plan = self.ready();
        async { plan.await?.run(progress).await }.boxed()
    }
}

impl<C: Send + 'static> RequestExt for Request<C> {
    fn ready(self) -> BoxFuture<'static, Result<Plan, Stopped>> {
        Box::pin(async {
            match self.plan().await? {
                Planned::Ready(plan) => Ok(*plan),
                Planned::Ended(result) => unreachable!("the run has ended: {result:?}"),
            }
        })
    }
}
