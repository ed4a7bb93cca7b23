//! The lease that keeps two replicas from rolling out the same hosted cluster.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ::kube::api::{Api, ObjectMeta, PostParams};
use ::kube::{Client, ResourceExt as _};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use tokio::time::{Instant, sleep, timeout};

use crate::kube::ControllerError;

/// The time for which a replica leads after it has written the lease.
const DURATION: Duration = Duration::from_secs(30);
/// The time after which the leader writes the lease again.
const RENEWAL: Duration = Duration::from_secs(10);
/// The time after which a replica that does not lead looks at the lease again.
pub(in crate::kube) const TERM: Duration = Duration::from_secs(15);
/// A smaller difference between two clocks does not matter.
const TOLERANCE: SignedDuration = SignedDuration::from_mins(1);

/// A lease of one hosted cluster, as one replica sees it.
pub(in crate::kube) struct Leadership {
    leases: Api<Lease>,
    name: String,
    replica: String,
    seen: Mutex<Option<Seen>>,
}

/// The lease as it was last seen. The times are by the monotonic clock of this replica, so other clocks do not matter.
#[derive(Clone, Debug)]
struct Seen {
    version: Option<String>,
    /// A time before our own last write, or after the last write of another replica.
    written: Instant,
    /// The time of the last look.
    looked: Instant,
    is_ours: bool,
    /// The time of the last look by the clock of the API server.
    time: Option<Timestamp>,
}

/// Returns a name that no other replica has.
pub(in crate::kube) fn replica_name() -> String {
    format!("hcp-nodepool-{:016x}", RandomState::new().hash_one(()))
}

impl Leadership {
    pub(in crate::kube) fn new(client: Client, namespace: &str, cluster: &str) -> Self {
        let replica = replica_name();
        let (leases, name) =
            (Api::namespaced(client, namespace), format!("hcp-nodepool-{cluster}"));
        Self { leases, name, replica, seen: Mutex::default() }
    }

    /// The present time by the clock of the API server, as far as this replica leads.
    pub(in crate::kube) fn time(&self) -> Option<Timestamp> {
        let seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let seen = seen.as_ref()?;
        seen.time?.checked_add(seen.looked.elapsed()).ok()
    }

    /// Renews the lease for as long as this replica leads.
    pub(in crate::kube) async fn keep(&self, now: fn() -> Timestamp) {
        while let Ok(true) = self.leads(now()).await {
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// Takes or renews the lease. Returns `true` if this replica may act for the next seconds.
    pub(in crate::kube) async fn leads(&self, now: Timestamp) -> Result<bool, ControllerError> {
        timeout(RENEWAL, self.look(now)).await.map_err(|_| {
            ControllerError::Refused(format!(
                "the API server needs more than {RENEWAL:?} for lease {}, so no node is changed; check its load and its admission webhooks",
                self.name
            ))
        })?
    }

    async fn look(&self, now: Timestamp) -> Result<bool, ControllerError> {
        let seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(seen) = seen.as_ref().filter(|seen| seen.looked.elapsed() < RENEWAL) {
            return Ok(seen.is_ours);
        }
        let (started, expected) = (Instant::now(), self.time());
        let failed = || ControllerError::api(format!("take lease {}", self.name));
        let lease = self.leases.get_opt(&self.name).await.map_err(failed())?;
        let version = lease.as_ref().and_then(Lease::resource_version);
        let spec = lease.and_then(|lease| lease.spec).unwrap_or_default();
        let is_others = spec.holder_identity.as_ref().is_some_and(|it| *it != self.replica);
        let looked = Instant::now();
        let written = seen.filter(|it| it.version == version).map_or(looked, |it| it.written);
        if is_others && written.elapsed() < DURATION {
            self.remember(Some(Seen { version, written, looked, is_ours: false, time: None }));
            return Ok(false);
        }
        match self.write(version, &spec, now).await {
            Ok(lease) => {
                let version = lease.resource_version();
                let writes = lease.metadata.managed_fields.iter().flatten();
                let time = writes.filter_map(|write| Some(write.time.as_ref()?.0)).max();
                let time = time.map(|time| steady(time, expected, now));
                let (written, looked) = (started, started);
                self.remember(Some(Seen { version, written, looked, is_ours: true, time }));
                // After a slow answer, the time left is too short to act.
                Ok(started.elapsed() < RENEWAL)
            }
            Err(::kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {
                self.remember(None);
                Ok(false)
            }
            Err(error) => Err(failed()(error)),
        }
    }

    async fn write(
        &self,
        version: Option<String>,
        before: &LeaseSpec,
        now: Timestamp,
    ) -> ::kube::Result<Lease> {
        let stays = before.holder_identity.as_ref() == Some(&self.replica);
        let changes = before.lease_transitions.unwrap_or_default() + i32::from(!stays);
        let spec = LeaseSpec {
            holder_identity: Some(self.replica.clone()),
            lease_duration_seconds: i32::try_from(DURATION.as_secs()).ok(),
            acquire_time: before.acquire_time.clone().filter(|_| stays).or(Some(MicroTime(now))),
            renew_time: Some(MicroTime(now)),
            lease_transitions: Some(changes),
            ..LeaseSpec::default()
        };
        let metadata = ObjectMeta {
            name: Some(self.name.clone()),
            resource_version: version.clone(),
            ..ObjectMeta::default()
        };
        let (lease, parameters) = (Lease { metadata, spec: Some(spec) }, PostParams::default());
        match version {
            Some(_) => self.leases.replace(&self.name, &parameters, &lease).await,
            None => self.leases.create(&parameters, &lease).await,
        }
    }

    fn remember(&self, seen: Option<Seen>) {
        *self.seen.lock().unwrap_or_else(PoisonError::into_inner) = seen;
    }
}

/// Returns the time of the API server, or the time that was `expected` after the last look if `own`, our clock, is closer to that. The
/// server's clock may jump, and one of several servers may be wrong. Nodes that are down for a moment would then be replaced.
fn steady(server: Timestamp, expected: Option<Timestamp>, own: Timestamp) -> Timestamp {
    let distance = |time: Timestamp| time.duration_since(own).abs();
    expected.filter(|it| distance(*it) + TOLERANCE < distance(server)).unwrap_or(server)
}
