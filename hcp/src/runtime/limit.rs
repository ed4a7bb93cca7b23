//! [`RequestLimit`]: limits the requests to the API server.
//!
//! Most requests run under a time limit, and a probe has only two seconds. A long queue of requests
//! would therefore turn into timeouts. So the long wait comes before the work, where no time limit
//! runs: a task waits for its [turn](RequestLimit::turn). Its requests then find a short queue.

mod metrics;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http::{Request, Response};
use kube::Client;
use kube::client::Body;
use prometheus_client::registry::Registry;
use tokio::sync::Mutex as Queue;
use tokio::time::{Instant, sleep_until, timeout};
use tower::service_fn;
use tracing::warn;

use self::metrics::RequestMetrics;
use crate::config::LOWEST_LIMIT;

/// The longest wait of a request. A request that would wait longer exceeds the limit instead.
const LONGEST_WAIT: Duration = Duration::from_millis(500);
/// A wait for a turn that is this long is logged, at most once in [`WARNING_INTERVAL`].
const NOTABLE_WAIT: Duration = Duration::from_secs(30);
const WARNING_INTERVAL: Duration = Duration::from_secs(10 * 60);
/// The API group of Leases.
const LEASES: &str = "/apis/coordination.k8s.io/";

/// The way in which the requests of a client wait. Requests for Leases neither wait nor count,
/// because a lost Lease would interrupt a repair or a drain.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Priority {
    /// The request never waits. It counts, so other requests wait longer.
    Urgent,
    Normal,
    /// Each request also waits for a turn, because its controller cannot do so before a pass.
    NodePool,
}

/// The kinds of work that wait for a turn. Each kind has its own queue, and the queues alternate.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Job {
    /// Finds the etcd of a cluster.
    Discovery,
    /// Probes an etcd that is watched, and is not known to be healthy.
    Probe,
    /// Does the same for an etcd with repairs.
    Repair,
    /// Compares the members of a healthy etcd with each other, or with the newest backup.
    Comparison,
    /// Reads the claims and certificates of an etcd.
    Survey,
    /// Starts the controller of a cluster's node pools.
    PoolStart,
    /// Makes one request for a node pool.
    NodePool,
}

/// The limit that all clients of a runtime share.
pub(crate) struct RequestLimit {
    /// The time between two requests.
    interval: Duration,
    next_request: Mutex<Instant>,
    /// The queue of each [`Job`]. Only the first task of each queue waits for `next_turn`.
    queues: [Queue<()>; 7],
    next_turn: Queue<Instant>,
    next_warning: Mutex<Instant>,
    metrics: RequestMetrics,
}

impl Job {
    const fn name(self) -> &'static str {
        match self {
            Self::Discovery => "discovery",
            Self::Probe => "probe",
            Self::Repair => "repair",
            Self::Comparison => "comparison",
            Self::Survey => "survey",
            Self::PoolStart => "node-pool-start",
            Self::NodePool => "node-pool",
        }
    }

    /// Returns the usual number of requests, for three members. It only spaces the turns.
    const fn requests(self) -> u32 {
        match self {
            Self::Discovery | Self::NodePool => 1,
            Self::Probe | Self::Repair => 16,
            Self::Comparison => 6,
            Self::Survey | Self::PoolStart => 9,
        }
    }

    /// Returns the time after which the work begins without its turn.
    const fn longest_wait(self) -> Duration {
        match self {
            // After a minute without a probe, the waiting times of a repair would begin again.
            Self::Repair => Duration::from_secs(30),
            // A pass has about ten requests, and two minutes.
            Self::NodePool => Duration::from_secs(5),
            _ => Duration::MAX,
        }
    }
}

impl RequestLimit {
    pub(crate) fn new(requests_per_second: u32, registry: &mut Registry) -> Arc<Self> {
        let requests_per_second = requests_per_second.max(LOWEST_LIMIT);
        let now = Instant::now();
        Arc::new(Self {
            interval: Duration::from_secs(1) / requests_per_second,
            next_request: Mutex::new(now),
            queues: Default::default(),
            next_turn: Queue::new(now),
            next_warning: Mutex::new(now),
            metrics: RequestMetrics::register(registry, requests_per_second),
        })
    }

    /// Returns a client under this limit. A time limit of `server` begins after the wait.
    pub(crate) fn client(self: &Arc<Self>, server: &Client, priority: Priority) -> Client {
        let namespace = server.default_namespace().to_owned();
        let limit = Arc::clone(self);
        let server = server.clone();
        let service =
            service_fn(move |request| Arc::clone(&limit).send(server.clone(), priority, request));
        Client::new(service, namespace)
    }

    /// Waits until the limit has room for this work. Call this outside of any time limit.
    pub(crate) async fn turn(&self, job: Job) {
        let began = Instant::now();
        let queueing = async {
            let _first = self.queues[job as usize].lock().await;
            let mut next_turn = self.next_turn.lock().await;
            let next_request = *lock(&self.next_request);
            wait_until(next_request.max(*next_turn)).await;
            *next_turn = Instant::now() + self.interval * job.requests();
        };
        let _ = timeout(job.longest_wait(), queueing).await;
        self.metrics.waited(job.name(), began.elapsed());
        if began.elapsed() >= NOTABLE_WAIT {
            self.warn_of_wait(job, began.elapsed());
        }
    }

    async fn send(
        self: Arc<Self>,
        server: Client,
        priority: Priority,
        request: Request<Body>,
    ) -> kube::Result<Response<Body>> {
        if !request.uri().path().starts_with(LEASES) {
            self.admit(priority).await;
        }
        let method = request.method().clone();
        let began = Instant::now();
        let answer = server.send(request).await;
        let code = answer.as_ref().ok().map(Response::status);
        self.metrics.answered(&method, code, began.elapsed());
        answer
    }

    async fn admit(&self, priority: Priority) {
        if priority == Priority::NodePool {
            self.turn(Job::NodePool).await;
        }
        let now = Instant::now();
        let slot = self.reserve(now);
        if priority != Priority::Urgent {
            wait_until(slot).await;
            self.metrics.waited("request", slot - now);
        }
    }

    /// Returns the time at which one more request may be sent.
    fn reserve(&self, now: Instant) -> Instant {
        let mut next_request = lock(&self.next_request);
        let slot = (*next_request).clamp(now, now + LONGEST_WAIT);
        *next_request = slot + self.interval;
        slot
    }

    fn warn_of_wait(&self, job: Job, waited: Duration) {
        let mut next_warning = lock(&self.next_warning);
        if Instant::now() < *next_warning {
            return;
        }
        *next_warning = Instant::now() + WARNING_INTERVAL;
        warn!(
            work = job.name(),
            seconds = waited.as_secs(),
            "work waits for the request limit of this process (client-side throttling); if the API \
             server can take more load, raise requests_per_second in the configuration"
        );
    }
}

/// A timer would wait for the next millisecond, even for a time in the past.
async fn wait_until(time: Instant) {
    if time > Instant::now() {
        sleep_until(time).await;
    }
}

fn lock(time: &Mutex<Instant>) -> MutexGuard<'_, Instant> {
    time.lock().unwrap_or_else(PoisonError::into_inner)
}
