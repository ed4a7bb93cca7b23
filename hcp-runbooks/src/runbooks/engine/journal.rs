//! The Lease of a run: it keeps other processes out, and what a process that continues the run must know.

pub(crate) mod record;
#[cfg(test)]
mod tests;

use std::future::poll_fn;
use std::hash::{BuildHasher as _, RandomState};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{Api, DeleteParams, ObjectMeta, PostParams, Preconditions};
use kube::{Client, ResourceExt as _};
use tokio::time::{Instant, timeout_at};

use self::record::{Entry, Stored, decode, encode};
use crate::internal::journal::RECORD;
use crate::runbooks::adapter::process::Process;
use crate::runbooks::data::error::{Fault, RunbookError};
use crate::runbooks::data::location::JOURNAL_LEASE;
use crate::runbooks::data::reason::Refusal;

/// The time after which a process that has stopped writing the Lease counts as dead.
const LEASE_DURATION: Duration = Duration::from_secs(30);
/// The time after which a process writes the Lease again.
const RENEW_INTERVAL: Duration = Duration::from_secs(5);
/// The longest outage of the Kubernetes API that a run survives. Meanwhile it changes nothing.
const OUTAGE_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// Returns the id for a new run.
pub(crate) fn new_run() -> String {
    format!("{:08x}", RandomState::new().hash_one(()) >> 32)
}

/// The place of a journal, and the process that wants to work on it.
#[derive(Clone)]
pub(crate) struct Claim {
    leases: Api<Lease>,
    namespace: String,
    process: Process,
}

/// The Lease of a run that this process holds.
pub(crate) struct Journal<S> {
    claim: Claim,
    /// The version of our last write.
    version: Option<String>,
    /// The UID of the Lease. Without it, a write would create a Lease that another process has deleted at the end of the run.
    uid: Option<String>,
    written: Moment,
    pub(crate) state: S,
    /// The key that makes this run happen once.
    pub(crate) key: Option<String>,
}

/// A moment on two clocks. The first one stands still while the computer sleeps, and people can set the second one.
#[derive(Clone, Copy)]
struct Moment(Instant, Timestamp);

impl Moment {
    fn now() -> Self {
        Self(Instant::now(), SystemClock.now())
    }

    fn age(self) -> Duration {
        self.0.elapsed().max(SystemClock.now().duration_since(self.1).unsigned_abs())
    }
}

impl Claim {
    pub(crate) fn new(client: &Client, namespace: &str, process: &Process) -> Self {
        Self {
            leases: Api::namespaced(client.clone(), namespace),
            namespace: namespace.to_owned(),
            process: process.clone(),
        }
    }

    /// Returns the record of an unfinished run.
    pub(crate) async fn unfinished<S: Stored>(&self) -> Result<Option<Entry<S>>, Fault> {
        self.read().await?.as_ref().map_or(Ok(None), entry)
    }

    /// Lets the next process continue at once, if this one has the Lease. Drop the work first.
    pub(crate) async fn give_back(&self) -> Result<(), Fault> {
        loop {
            let ours = |lease: &Lease| holder(lease).as_ref() == Some(&self.process.holder);
            let Some(mut lease) = self.read().await?.filter(ours) else { return Ok(()) };
            lease.spec.get_or_insert_default().holder_identity = None;
            match self.leases.replace(JOURNAL_LEASE, &PostParams::default(), &lease).await {
                // The last write of the work has arrived meanwhile.
                Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {}
                written => return written.map(drop).map_err(self.write_failed()),
            }
        }
    }

    async fn read(&self) -> Result<Option<Lease>, Fault> {
        let found = self.leases.get_opt(JOURNAL_LEASE).await;
        found.map_err(Fault::api(format!("read Lease {JOURNAL_LEASE}")))
    }

    /// Returns the Lease when no other process holds it, or when its holder has died.
    async fn read_when_free(&self) -> Result<Option<Lease>, Fault> {
        let other = |lease: Option<&Lease>| {
            lease.and_then(holder).filter(|holder| *holder != self.process.holder)
        };
        let mut lease = self.read().await?;
        let begun = Instant::now();
        let first = version(lease.as_ref());
        if let Some(holder) = other(lease.as_ref()) {
            tracing::info!(
                holder,
                "waiting up to 30 seconds for the Lease of an earlier process to expire"
            );
        }
        while let Some(holder) = other(lease.as_ref()) {
            // A process that lives writes the Lease. The clocks of two machines do not matter.
            if version(lease.as_ref()) != first {
                return Err(self.taken_by(holder));
            }
            if begun.elapsed() > LEASE_DURATION {
                break;
            }
            self.process.rest().await;
            lease = self.read().await?;
        }
        Ok(lease)
    }

    fn taken_by(&self, holder: String) -> Fault {
        RunbookError::Taken { namespace: self.namespace.clone(), holder }.into()
    }

    fn write_failed(&self) -> impl FnOnce(kube::Error) -> Fault {
        Fault::api(format!("write Lease {}/{JOURNAL_LEASE}", self.namespace))
    }
}

impl<S: Stored> Journal<S> {
    /// Begins the planned run, or continues it if its process has ended.
    pub(crate) async fn take(claim: Claim, planned: S, is_continued: bool) -> Result<Self, Fault> {
        let lease = claim.read_when_free().await?;
        let found: Option<Entry<S>> = lease.as_ref().map_or(Ok(None), entry)?;
        match &found {
            Some(found) if found.state.run() != planned.run() => {
                return Err(Refusal::AnotherRun.into());
            }
            None if is_continued => return Err(Refusal::RunEnded.into()),
            _ => {}
        }
        let (state, key) = found.map(|found| (found.state, found.key)).unzip();
        let mut journal = Self {
            claim,
            version: version(lease.as_ref()),
            uid: lease.as_ref().and_then(Lease::uid),
            written: Moment::now(),
            // Before its first step is done, a run can still restore another backup.
            state: state.filter(S::has_begun).unwrap_or(planned),
            key: key.flatten(),
        };
        journal.save().await?;
        Ok(journal)
    }

    /// Waits before the next attempt.
    pub(crate) async fn rest(&mut self) -> Result<(), Fault> {
        let process = self.claim.process.clone();
        self.hold(process.rest()).await
    }

    /// Does a part of the work, and shows other processes meanwhile that this one lives. The work stops if one of them has taken
    /// the Lease.
    pub(crate) async fn hold<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Fault> {
        let (mut work, mut written) = (pin!(work), self.written);
        loop {
            let fresh = poll_fn(|context| {
                // A process that was suspended must look at the Lease first.
                if written.age() >= RENEW_INTERVAL {
                    return Poll::Ready(None);
                }
                work.as_mut().poll(context).map(Some)
            });
            if let Ok(Some(done)) = timeout_at(written.0 + RENEW_INTERVAL, fresh).await {
                return Ok(done);
            }
            self.save().await?;
            // The work must get time even if writes are slow. But the answer to a write that began
            // before a long gap between two turns says nothing about the present.
            if self.written.age() + RENEW_INTERVAL < LEASE_DURATION {
                written = Moment::now();
            }
        }
    }

    /// Gives the Lease back after a failure, so that the next process can continue at once.
    pub(crate) async fn release(self) {
        // This cannot overwrite another holder. If it fails, the next process only has to wait.
        let _ = self.write(None).await;
    }

    /// Writes the record. Fails if another process has taken the Lease.
    pub(crate) async fn save(&mut self) -> Result<(), Fault> {
        let begun = Instant::now();
        loop {
            let now = Moment::now();
            let failed = match self.write(Some(self.claim.process.holder.clone())).await {
                Ok(lease) => {
                    (self.version, self.uid) = (version(Some(&lease)), lease.uid());
                    self.written = now;
                    return Ok(());
                }
                Err(error) => error,
            };
            let is_conflict = matches!(&failed, kube::Error::Api(status) if status.code == 409);
            if is_conflict && let Ok(lease) = self.claim.read().await {
                match lease.as_ref().and_then(holder) {
                    // Our own write, whose answer was lost.
                    Some(holder) if holder == self.claim.process.holder => {
                        (self.version, self.uid) =
                            (version(lease.as_ref()), lease.and_then(|lease| lease.uid()));
                    }
                    None if lease.is_none() => {
                        return Err(Refusal::JournalGone.into());
                    }
                    holder => {
                        let holder = holder.unwrap_or_else(|| "another process".to_owned());
                        return Err(self.claim.taken_by(holder));
                    }
                }
            }
            // A server that has just started may refuse what it allows a moment later.
            let is_refused = matches!(&failed, kube::Error::Api(status) if status.code < 429);
            let patience = if is_refused { LEASE_DURATION } else { OUTAGE_TIMEOUT };
            if begun.elapsed() > patience {
                return Err(self.claim.write_failed()(failed));
            }
            self.claim.process.rest().await;
        }
    }

    /// Ends the run, whose record is then gone.
    pub(crate) async fn close(mut self) -> Result<(), Fault> {
        self.save().await?;
        let (resource_version, uid) = (self.version.clone(), self.uid.clone());
        let ours = DeleteParams::default().preconditions(Preconditions { resource_version, uid });
        let begun = Instant::now();
        // After an error, the caller would run again, and so begin a second run if the Lease is gone.
        loop {
            match self.claim.leases.delete(JOURNAL_LEASE, &ours).await {
                Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => return Ok(()),
                Ok(_) => return Ok(()),
                Err(error) if begun.elapsed() > LEASE_DURATION => {
                    return Err(Refusal::JournalLeft { error: error.to_string() }.into());
                }
                Err(_) => self.claim.process.rest().await,
            }
        }
    }

    async fn write(&self, holder: Option<String>) -> kube::Result<Lease> {
        let record = encode(&self.state, self.key.as_deref()).map_err(kube::Error::SerdeError)?;
        let lease = Lease {
            metadata: ObjectMeta {
                name: Some(JOURNAL_LEASE.to_owned()),
                annotations: Some([(RECORD.to_owned(), record)].into()),
                resource_version: self.version.clone(),
                uid: self.uid.clone(),
                ..ObjectMeta::default()
            },
            spec: Some(LeaseSpec {
                holder_identity: holder,
                lease_duration_seconds: i32::try_from(LEASE_DURATION.as_secs()).ok(),
                renew_time: Some(MicroTime(SystemClock.now())),
                ..LeaseSpec::default()
            }),
        };
        let parameters = PostParams::default();
        match self.version {
            Some(_) => self.claim.leases.replace(JOURNAL_LEASE, &parameters, &lease).await,
            None => self.claim.leases.create(&parameters, &lease).await,
        }
    }
}

fn version(lease: Option<&Lease>) -> Option<String> {
    lease.and_then(Lease::resource_version)
}

fn holder(lease: &Lease) -> Option<String> {
    lease.spec.as_ref()?.holder_identity.clone()
}

pub(crate) fn entry<S: Stored>(lease: &Lease) -> Result<Option<Entry<S>>, Fault> {
    Ok(lease.annotations().get(RECORD).map(|text| decode(text)).transpose()?)
}
