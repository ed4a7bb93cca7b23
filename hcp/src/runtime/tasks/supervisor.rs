//! Tasks that are started again when they end.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::board::Board;
use super::cause_log::CauseLog;
use crate::causes::causes;
use crate::readers::Error;
use crate::status::cluster::Cluster;
use crate::status::problem::Scope;
use hcp_core::redact;

/// The pauses after failures in a row.
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_secs(1))
    .with_max_delay(LONGEST_PAUSE)
    .without_max_times();
const LONGEST_PAUSE: Duration = Duration::from_secs(5 * 60);
/// A task that has run for so long works.
const STABLE: Duration = Duration::from_secs(60);
const RESTARTED: &str = "a failed task is restarted";

/// The one for whom a task works.
pub(crate) enum Owner {
    Process,
    /// A cluster, and the log for the causes that it shares with others.
    Cluster(Arc<Cluster>, Arc<CauseLog>),
}

/// Does the work of a task once, until the token is cancelled.
pub(crate) type Work =
    Arc<dyn Fn(CancellationToken) -> BoxFuture<'static, Result<(), Error>> + Send + Sync>;

/// Returns work that may be dropped at any point.
pub(crate) fn droppable<F>(run: impl Fn() -> F + Send + Sync + 'static) -> Work
where
    F: Future<Output = Result<(), Error>> + Send + 'static,
{
    Arc::new(move |stop| {
        let running = run().boxed();
        async move { stop.run_until_cancelled(running).await.unwrap_or(Ok(())) }.boxed()
    })
}

/// Runs a task until `stop` is cancelled.
pub(crate) async fn supervise(
    board: Arc<Board>,
    owner: Owner,
    scope: Scope,
    stop: CancellationToken,
    work: Work,
) {
    let cluster = match &owner {
        Owner::Process => None,
        Owner::Cluster(cluster, _) => Some(cluster.id.as_str()),
    };
    let report = |problem| match cluster {
        None => board.report_own(&scope, problem),
        Some(cluster) => board.report(cluster, &scope, problem),
    };
    let mut pauses = BACKOFF.build();
    let mut stable = STABLE;
    while !stop.is_cancelled() {
        let began = Instant::now();
        let works = async {
            sleep(stable).await;
            report(None);
            std::future::pending::<()>().await;
        };
        let run = AssertUnwindSafe(async { work(stop.child_token()).await }).catch_unwind();
        let ended = tokio::select! {
            ended = run => ended,
            () = works => return,
        };
        if stop.is_cancelled() {
            break;
        }
        let problem = match ended {
            Ok(Ok(())) => "has stopped unexpectedly".to_owned(),
            Ok(Err(error)) => redact::text(&causes(&*error)).into_owned(),
            Err(_) => "has panicked; the log says where".to_owned(),
        };
        if began.elapsed() > STABLE {
            pauses = BACKOFF.build();
        }
        let pause = pauses.next().unwrap_or(LONGEST_PAUSE);
        // A task that always fails after the same time must stay on the page.
        stable =
            STABLE + Some(began.elapsed()).filter(|took| *took < LONGEST_PAUSE).unwrap_or_default();
        let is_logged = match &owner {
            Owner::Process => true,
            Owner::Cluster(cluster, log) => {
                log.admits(cluster, RESTARTED, &format!("{scope}: {problem}"))
            }
        };
        if is_logged {
            let task = scope.to_string();
            warn!(hosted_cluster = cluster, task, problem, ?pause, "{RESTARTED}");
        }
        report(Some(problem));
        tokio::select! {
            () = stop.cancelled() => {}
            () = sleep(pause) => {}
        }
    }
}
