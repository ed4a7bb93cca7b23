//! The Lease of a run: it keeps other processes out, and what a process that continues the run must know.

#[cfg(test)]
mod released;
#[cfg(test)]
mod tests;
pub(crate) mod v8;
mod v9;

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
use tokio::time::{Instant, sleep, timeout_at};

use self::v8::Stored;
use super::error::{Fault, RunbookError};
use super::location::JOURNAL_LEASE;
use super::reason::Refusal;
use super::timing::POLL_INTERVAL;

/// The annotation with the record.
const RECORD: &str = "hcp/runbook";
/// The time after which a process that has stopped writing the Lease counts as dead.
const LEASE_DURATION: Duration = Duration::from_secs(30);
/// The time after which a process writes the Lease again.
const RENEW_INTERVAL: Duration = Duration::from_secs(5);
/// The longest outage of the Kubernetes API that a run survives. Meanwhile it changes nothing.
const OUTAGE_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// Returns the id for a new run.
pub(super) fn new_run() -> String {
    format!("{:08x}", RandomState::new().hash_one(()) >> 32)
}

/// The Lease of a run that this process holds.
pub(super) struct Journal<S> {
    leases: Api<Lease>,
    namespace: String,
    holder: String,
    /// The version of our last write.
    version: Option<String>,
    /// The UID of the Lease. Without it, a write would create a Lease that another process has deleted at the end of the run.
    uid: Option<String>,
    written: Moment,
    pub(super) state: S,
}

/// A moment on two clocks. The first one stands still while the computer sleeps, and people can set the second one.
#[derive(Clone, Copy)]
struct Moment(Instant, Timestamp);

impl Moment {
    fn now() -> Self {
        Self(Instant::now(), SystemClock.now())
    }

    /// Returns `true` if the Lease that was written at this moment needs no new write yet.
    fn is_recent(self) -> bool {
        let asleep = SystemClock.now().duration_since(self.1).unsigned_abs();
        self.0.elapsed() < RENEW_INTERVAL && asleep < RENEW_INTERVAL
    }
}

/// Returns the record of an unfinished run.
pub(super) async fn unfinished<S: Stored>(
    client: &Client,
    namespace: &str,
) -> Result<Option<S>, Fault> {
    let lease = read(&Api::namespaced(client.clone(), namespace)).await?;
    lease.as_ref().map_or(Ok(None), record)
}

impl<S: Stored> Journal<S> {
    /// Begins the planned run, or continues it if its process has ended.
    pub(super) async fn take(
        client: &Client,
        namespace: &str,
        planned: S,
        is_continued: bool,
    ) -> Result<Self, Fault> {
        let leases = Api::namespaced(client.clone(), namespace);
        let begun = Instant::now();
        let mut lease = read(&leases).await?;
        let first = version(lease.as_ref());
        if let Some(holder) = lease.as_ref().and_then(holder) {
            tracing::info!(holder, "waiting up to 30 seconds for the Lease of an earlier process");
        }
        while let Some(holder) = lease.as_ref().and_then(holder) {
            // A process that lives writes the Lease. The clocks of two machines do not matter.
            if version(lease.as_ref()) != first {
                return Err(RunbookError::Taken { namespace: namespace.to_owned(), holder }.into());
            }
            if begun.elapsed() > LEASE_DURATION {
                break;
            }
            sleep(POLL_INTERVAL).await;
            lease = read(&leases).await?;
        }
        let found: Option<S> = lease.as_ref().map_or(Ok(None), record)?;
        match &found {
            Some(found) if found.run() != planned.run() => return Err(Refusal::AnotherRun.into()),
            None if is_continued => return Err(Refusal::RunEnded.into()),
            _ => {}
        }
        let mut journal = Self {
            holder: format!("hcp-{:016x}", RandomState::new().hash_one(())),
            leases,
            namespace: namespace.to_owned(),
            version: version(lease.as_ref()),
            uid: lease.as_ref().and_then(Lease::uid),
            written: Moment::now(),
            // Before its first step is done, a run can still restore another backup.
            state: found.filter(S::has_begun).unwrap_or(planned),
        };
        journal.save().await?;
        Ok(journal)
    }

    /// Does a part of the work, and shows other processes meanwhile that this one lives. The work stops if one of them has taken
    /// the Lease.
    pub(super) async fn hold<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Fault> {
        let (mut work, mut written) = (pin!(work), self.written);
        loop {
            let fresh = poll_fn(|context| {
                // A process that was suspended must look at the Lease first.
                if !written.is_recent() {
                    return Poll::Ready(None);
                }
                work.as_mut().poll(context).map(Some)
            });
            if let Ok(Some(done)) = timeout_at(written.0 + RENEW_INTERVAL, fresh).await {
                return Ok(done);
            }
            self.save().await?;
            written = Moment::now();
        }
    }

    /// Keeps the Lease only if `result` is a success. After a failure, the next process can continue at once.
    pub(super) async fn keep_if(self, result: Result<(), Fault>) -> Result<Self, Fault> {
        match result {
            Ok(()) => Ok(self),
            Err(fault) => {
                // This cannot overwrite another holder. If it fails, the next process only has to wait.
                let _ = self.write(None).await;
                Err(fault)
            }
        }
    }

    /// Writes the record. Fails if another process has taken the Lease.
    pub(super) async fn save(&mut self) -> Result<(), Fault> {
        let begun = Instant::now();
        loop {
            let now = Moment::now();
            let failed = match self.write(Some(self.holder.clone())).await {
                Ok(lease) => {
                    (self.version, self.uid) = (version(Some(&lease)), lease.uid());
                    self.written = now;
                    return Ok(());
                }
                Err(error) => error,
            };
            let is_conflict = matches!(&failed, kube::Error::Api(status) if status.code == 409);
            if is_conflict && let Ok(lease) = read(&self.leases).await {
                match lease.as_ref().and_then(holder) {
                    // Our own write, whose answer was lost.
                    Some(holder) if holder == self.holder => {
                        (self.version, self.uid) =
                            (version(lease.as_ref()), lease.and_then(|lease| lease.uid()));
                    }
                    None if lease.is_none() => {
                        return Err(Refusal::JournalGone.into());
                    }
                    holder => {
                        let holder = holder.unwrap_or_else(|| "another process".to_owned());
                        let namespace = self.namespace.clone();
                        return Err(RunbookError::Taken { namespace, holder }.into());
                    }
                }
            }
            // A server that has just started may refuse what it allows a moment later.
            let is_refused = matches!(&failed, kube::Error::Api(status) if status.code < 429);
            let patience = if is_refused { LEASE_DURATION } else { OUTAGE_TIMEOUT };
            if begun.elapsed() > patience {
                return Err(Fault::api(format!("write Lease {}/{JOURNAL_LEASE}", self.namespace))(
                    failed,
                ));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Ends the run, whose record is then gone.
    pub(super) async fn close(mut self) -> Result<(), Fault> {
        self.save().await?;
        let (resource_version, uid) = (self.version.clone(), self.uid.clone());
        let ours = DeleteParams::default().preconditions(Preconditions { resource_version, uid });
        let begun = Instant::now();
        // After an error, the caller would run again, and so begin a second run if the Lease is gone.
        loop {
            match self.leases.delete(JOURNAL_LEASE, &ours).await {
                Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => return Ok(()),
                Ok(_) => return Ok(()),
                Err(error) if begun.elapsed() > LEASE_DURATION => {
                    return Err(Refusal::JournalLeft { error: error.to_string() }.into());
                }
                Err(_) => sleep(POLL_INTERVAL).await,
            }
        }
    }

    async fn write(&self, holder: Option<String>) -> kube::Result<Lease> {
        let record = self.state.encode().map_err(kube::Error::SerdeError)?;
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
            Some(_) => self.leases.replace(JOURNAL_LEASE, &parameters, &lease).await,
            None => self.leases.create(&parameters, &lease).await,
        }
    }
}

async fn read(leases: &Api<Lease>) -> Result<Option<Lease>, Fault> {
    leases.get_opt(JOURNAL_LEASE).await.map_err(Fault::api(format!("read Lease {JOURNAL_LEASE}")))
}

fn version(lease: Option<&Lease>) -> Option<String> {
    lease.and_then(Lease::resource_version)
}

fn holder(lease: &Lease) -> Option<String> {
    lease.spec.as_ref()?.holder_identity.clone()
}

fn record<S: Stored>(lease: &Lease) -> Result<Option<S>, Fault> {
    Ok(lease.annotations().get(RECORD).map(|text| S::decode(text)).transpose()?)
}
