//! A monitor that sees what a repair would see, and cannot write. While etcd is healthy, it rarely asks the Kubernetes API.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_etcd::health::ProcessObservation;
use hcp_etcd::kube::{HostedEtcd, LeaseLogbook, PodMembers};
use hcp_etcd::recovery::{
    Action, ControlAction, ControlError, Executor, Logbook, LogbookError, LogbookStore,
    MemberControl, Replaceable,
};
use hcp_etcd::{Client, MemberName, Monitor, Report};
use tokio::sync::watch::Receiver;
use tokio::time::Instant;

use super::config::RepairRule;

/// The longest time for which an answer counts while etcd is healthy.
const MAX_AGE: Duration = Duration::from_secs(10 * 60);
const REFUSAL: &str = "this process only watches";

/// The reports of the monitor, once it exists.
type Reports = Arc<OnceLock<Receiver<Option<Arc<Report>>>>>;

/// A source with its last answers.
#[derive(Debug)]
struct ReadOnly<S, K, V> {
    source: S,
    answers: Mutex<HashMap<K, (Instant, V)>>,
    reports: Reports,
}

pub(super) fn monitor(
    kube: &kube::Client,
    etcd: &HostedEtcd,
    client: Client,
) -> Monitor<Client, impl MemberControl + use<>> {
    let reports = Reports::default();
    // Without the logbook, a restored cluster would seem to have lost its history.
    let logbook = ReadOnly::new(LeaseLogbook::new(kube.clone(), etcd.namespace()), &reports);
    let executor = Executor::new(client, ReadOnly::new(etcd.members(), &reports), "")
        .with_logbook(Arc::new(logbook))
        .with_policy(RepairRule::default().policy());
    let monitor = Monitor::advising(executor);
    reports.get_or_init(|| monitor.subscribe());
    monitor
}

impl<S, K: Eq + Hash, V: Clone> ReadOnly<S, K, V> {
    fn new(source: S, reports: &Reports) -> Self {
        Self { source, answers: Mutex::default(), reports: Arc::clone(reports) }
    }

    async fn cached<E>(&self, key: K, ask: impl Future<Output = Result<V, E>>) -> Result<V, E> {
        let answers = || self.answers.lock().unwrap_or_else(PoisonError::into_inner);
        let report = self.reports.get().and_then(|reports| reports.borrow().clone());
        let is_healthy = report.is_some_and(|report| report.plan.action == Action::Nothing);
        let known = answers().remove(&key).filter(|(at, _)| is_healthy && at.elapsed() < MAX_AGE);
        let (at, answer) = match known {
            Some(known) => known,
            None => (Instant::now(), ask.await?),
        };
        answers().insert(key, (at, answer.clone()));
        Ok(answer)
    }
}

impl MemberControl for ReadOnly<PodMembers, MemberName, ProcessObservation> {
    async fn inspect(&self, member: &MemberName) -> Result<ProcessObservation, ControlError> {
        self.cached(member.clone(), async { Box::pin(self.source.inspect(member)).await }).await
    }

    async fn restart(
        &self,
        member: &MemberName,
        _: &ProcessObservation,
    ) -> Result<(), ControlError> {
        Err(ControlError::new(ControlAction::Restart, member.clone(), REFUSAL))
    }

    async fn start_fresh(
        &self,
        proof: &Replaceable,
        _: &[(MemberName, String)],
    ) -> Result<(), ControlError> {
        Err(ControlError::new(ControlAction::StartFresh, proof.member().clone(), REFUSAL))
    }
}

impl LogbookStore for ReadOnly<LeaseLogbook, (), Logbook> {
    fn load(&self) -> BoxFuture<'_, Result<Logbook, LogbookError>> {
        Box::pin(self.cached((), self.source.load()))
    }

    fn save<'a>(&'a self, _: &'a Logbook) -> BoxFuture<'a, Result<String, LogbookError>> {
        Box::pin(async { Err(LogbookError::Failed(REFUSAL.to_owned())) })
    }
}
