//! A monitor that sees what a repair would see, and cannot write. While etcd is healthy, it rarely asks the Kubernetes API.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_etcd::health::ProcessObservation;
use hcp_etcd::kube::{HostedEtcd, LeaseLogbook, PodMembers};
use hcp_etcd::recovery::{
    Action, ClusterApi, ControlAction, ControlError, Executor, Logbook, LogbookError, LogbookStore,
    MemberControl, Replaceable,
};
use hcp_etcd::{ClusterState, MemberName, Monitor, Report};
use tokio::sync::watch::Receiver;
use tokio::time::Instant;

use crate::config::RepairRule;

/// The longest times for which the logbook and the pods count while etcd is healthy. Pods only explain a failure.
const LOGBOOK_MAX_AGE: Duration = Duration::from_secs(10 * 60);
const POD_MAX_AGE: Duration = Duration::from_secs(60 * 60);
pub(crate) const REFUSAL: &str = "this process only watches";

/// The state of the monitor, by which its sources decide if an old answer is good enough.
#[derive(Debug, Default)]
pub(crate) struct Knowledge {
    reports: OnceLock<Receiver<Option<Arc<Report>>>>,
    logbook_version: Mutex<String>,
}

/// A source with its last answers.
#[derive(Debug)]
pub(crate) struct ReadOnly<S, K, V> {
    source: S,
    answers: Mutex<HashMap<K, (Instant, V)>>,
    knowledge: Arc<Knowledge>,
}

type Members = ReadOnly<PodMembers, MemberName, ProcessObservation>;

pub(crate) fn monitor<A: ClusterApi>(
    kube: &kube::Client,
    etcd: &HostedEtcd,
    api: impl FnOnce(Arc<Knowledge>) -> A,
) -> Monitor<A, Members> {
    let knowledge = Arc::<Knowledge>::default();
    // Without the logbook, a restored cluster would seem to have lost its history.
    let logbook = ReadOnly::new(LeaseLogbook::new(kube.clone(), etcd.namespace()), &knowledge);
    let executor =
        Executor::new(api(Arc::clone(&knowledge)), ReadOnly::new(etcd.members(), &knowledge), "")
            .with_logbook(Arc::new(logbook))
            .with_policy(RepairRule::default().policy());
    let monitor = Monitor::advising(executor);
    knowledge.reports.get_or_init(|| monitor.subscribe());
    monitor
}

impl Knowledge {
    fn report(&self) -> Option<Arc<Report>> {
        self.reports.get()?.borrow().clone()
    }

    /// Returns `false` before the first report.
    pub(crate) fn is_unhealthy(&self) -> bool {
        self.report().is_some_and(|report| report.diagnosis.cluster != ClusterState::Healthy)
    }

    pub(crate) fn logbook_version(&self) -> String {
        self.logbook_version.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl<S, K: Eq + Hash, V: Clone> ReadOnly<S, K, V> {
    fn new(source: S, knowledge: &Arc<Knowledge>) -> Self {
        Self { source, answers: Mutex::default(), knowledge: Arc::clone(knowledge) }
    }

    async fn cached<E>(
        &self,
        key: K,
        max_age: Duration,
        ask: impl Future<Output = Result<V, E>>,
    ) -> Result<V, E> {
        let answers = || self.answers.lock().unwrap_or_else(PoisonError::into_inner);
        let report = self.knowledge.report();
        let is_healthy = report.is_some_and(|report| report.plan.action == Action::Nothing);
        let known = answers().remove(&key).filter(|(at, _)| is_healthy && at.elapsed() < max_age);
        let (at, answer) = match known {
            Some(known) => known,
            None => (Instant::now(), ask.await?),
        };
        answers().insert(key, (at, answer.clone()));
        Ok(answer)
    }
}

impl MemberControl for Members {
    async fn inspect(&self, member: &MemberName) -> Result<ProcessObservation, ControlError> {
        self.cached(member.clone(), POD_MAX_AGE, async {
            Box::pin(self.source.inspect(member)).await
        })
        .await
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
        Box::pin(async {
            let logbook = self.cached((), LOGBOOK_MAX_AGE, self.source.load()).await?;
            let version = self.knowledge.logbook_version.lock();
            version.unwrap_or_else(PoisonError::into_inner).clone_from(&logbook.version);
            Ok(logbook)
        })
    }

    fn save<'a>(&'a self, _: &'a Logbook) -> BoxFuture<'a, Result<String, LogbookError>> {
        Box::pin(async { Err(LogbookError::Failed(REFUSAL.to_owned())) })
    }
}
