//! The Lease of a run: it keeps other processes out, and what a process that continues the run must know.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::hash::{BuildHasher as _, RandomState};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use hcp_core::jiff::Timestamp;
use hcp_core::pause::{PauseOwner, PauseOwnerError};
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{Api, DeleteParams, ObjectMeta, PostParams, Preconditions};
use kube::{Client, ResourceExt as _};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout_at};

use super::{BY_HAND, POLL, RunbookError, refused};

/// The name of the Lease.
pub(super) const NAME: &str = "hcp-runbook";
const RECORD: &str = "hcp/runbook";
/// The format of a record. Increase it when the steps of a runbook or their order change, because a record only has their number.
const FORMAT: u32 = 8;
/// The time after which a process that has stopped writing the Lease counts as dead.
const DURATION: Duration = Duration::from_secs(30);
/// The time after which a process writes the Lease again.
const RENEWAL: Duration = Duration::from_secs(5);
/// The longest outage of the Kubernetes API that a run survives. Meanwhile it changes nothing.
const OUTAGE: Duration = Duration::from_secs(5 * 60);

/// The values that a later process needs and cannot read from the cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Record<W> {
    /// The format that the process knew which has begun the run.
    pub(super) format: u32,
    /// A name for everything that the run makes.
    pub(super) run: String,
    /// `true` if another process has begun the run.
    #[serde(skip)]
    pub(super) is_continued: bool,
    /// The UID of the `HostedCluster`.
    pub(super) uid: String,
    /// `true` if the run goes back to the state before it.
    pub(super) undo: bool,
    /// The number of steps that are done.
    pub(super) done: usize,
    /// The replicas of each workload before the run.
    pub(super) replicas: BTreeMap<String, i32>,
    /// The values of this runbook.
    pub(super) work: W,
}

impl<W> Record<W> {
    /// Begins the record of a run on this `HostedCluster`.
    pub(super) fn new(uid: String, replicas: BTreeMap<String, i32>, work: W) -> Self {
        let run = format!("{:08x}", RandomState::new().hash_one(&uid) >> 32);
        Self { format: FORMAT, run, is_continued: false, uid, undo: false, done: 0, replicas, work }
    }

    /// Gives the record the name of a run that has not finished its first step.
    pub(super) fn continuing(self, run: String) -> Self {
        Self { run, is_continued: true, ..self }
    }

    /// Returns the name under which the run pauses the cluster.
    pub(super) fn owner(&self) -> Result<PauseOwner, RunbookError> {
        let owner = format!("hcp-{}", self.run).parse();
        owner.map_err(|error: PauseOwnerError| RunbookError::Refused(error.to_string()))
    }

    /// Refuses to continue the run if the `HostedCluster` was deleted, and created again.
    pub(super) fn check(&self, uid: &str, namespace: &str) -> Result<(), RunbookError> {
        if self.uid == uid {
            return Ok(());
        }
        Err(refused(format!(
            "a run on a deleted HostedCluster of this name is not finished; delete Lease {namespace}/{NAME} to give it up"
        )))
    }

    pub(super) fn replicas_of(&self, workload: &str) -> i32 {
        self.replicas.get(workload).copied().unwrap_or_default()
    }
}

/// Returns `true` if [`Record::owner`] has made this name.
pub(super) fn is_run(owner: &PauseOwner) -> bool {
    owner
        .as_str()
        .strip_prefix("hcp-")
        .is_some_and(|run| run.len() == 8 && u32::from_str_radix(run, 16).is_ok())
}

/// The Lease of a run that this process holds.
pub(super) struct Journal<W> {
    leases: Api<Lease>,
    namespace: String,
    holder: String,
    /// The version of our last write.
    version: Option<String>,
    /// The UID of the Lease. Without it, a write would create a Lease that another process has deleted at the end of the run.
    uid: Option<String>,
    written: Moment,
    pub(super) record: Record<W>,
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
        self.0.elapsed() < RENEWAL && asleep < RENEWAL
    }
}

/// Returns the record of an unfinished run.
pub(super) async fn unfinished<W: DeserializeOwned>(
    client: &Client,
    namespace: &str,
) -> Result<Option<Record<W>>, RunbookError> {
    let lease = read(&Api::namespaced(client.clone(), namespace)).await?;
    lease.as_ref().map_or(Ok(None), record)
}

impl<W: Serialize + DeserializeOwned> Journal<W> {
    /// Begins the planned run, or continues it if its process has ended.
    pub(super) async fn take(
        client: &Client,
        namespace: &str,
        planned: Record<W>,
    ) -> Result<Self, RunbookError> {
        let leases = Api::namespaced(client.clone(), namespace);
        let begun = Instant::now();
        let mut lease = read(&leases).await?;
        let first = version(lease.as_ref());
        while let Some(holder) = lease.as_ref().and_then(holder) {
            // A process that lives writes the Lease. The clocks of two machines do not matter.
            if version(lease.as_ref()) != first {
                return Err(RunbookError::Taken { namespace: namespace.to_owned(), holder });
            }
            if begun.elapsed() > DURATION {
                break;
            }
            sleep(POLL).await;
            lease = read(&leases).await?;
        }
        let found = lease.as_ref().map_or(Ok(None), record)?;
        if found.as_ref().is_some_and(|found| found.run != planned.run) {
            let problem = format!("another run has begun in {namespace}; plan again to see it");
            return Err(RunbookError::Refused(problem));
        }
        if found.is_none() && planned.is_continued {
            let problem = format!("this run in {namespace} has ended since it was planned");
            return Err(RunbookError::Refused(problem));
        }
        let mut journal = Self {
            holder: format!("hcp-{:016x}", RandomState::new().hash_one(namespace)),
            leases,
            namespace: namespace.to_owned(),
            version: version(lease.as_ref()),
            uid: lease.as_ref().and_then(Lease::uid),
            written: Moment::now(),
            // Before its first step is done, a run can still restore another backup.
            record: found.filter(|found| found.undo || found.done > 0).unwrap_or(planned),
        };
        journal.save().await?;
        Ok(journal)
    }

    /// Does a part of the work, and shows other processes meanwhile that this one lives. The work stops if one of them has taken
    /// the Lease.
    pub(super) async fn hold<T>(
        &mut self,
        work: impl Future<Output = T>,
    ) -> Result<T, RunbookError> {
        let (mut work, mut written) = (pin!(work), self.written);
        loop {
            let fresh = poll_fn(|context| {
                // A process that was suspended must look at the Lease first.
                if !written.is_recent() {
                    return Poll::Ready(None);
                }
                work.as_mut().poll(context).map(Some)
            });
            if let Ok(Some(done)) = timeout_at(written.0 + RENEWAL, fresh).await {
                return Ok(done);
            }
            self.save().await?;
            written = Moment::now();
        }
    }

    /// Holds the Lease during a check. If the check fails, the next process can continue at once.
    pub(super) async fn guard(
        mut self,
        check: impl Future<Output = Result<(), RunbookError>>,
    ) -> Result<Self, RunbookError> {
        if let Err(error) = self.hold(check).await? {
            self.release().await;
            return Err(error);
        }
        Ok(self)
    }

    /// Writes the record. Fails if another process has taken the Lease.
    pub(super) async fn save(&mut self) -> Result<(), RunbookError> {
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
                            (version(lease.as_ref()), lease.and_then(|it| it.uid()));
                    }
                    None if lease.is_none() => {
                        return Err(refused(format!(
                            "Lease {}/{NAME} with the record of this run is gone; unless another process has ended the run, {BY_HAND}",
                            self.namespace
                        )));
                    }
                    holder => {
                        let holder = holder.unwrap_or_else(|| "another process".to_owned());
                        let namespace = self.namespace.clone();
                        return Err(RunbookError::Taken { namespace, holder });
                    }
                }
            }
            // A server that has just started may refuse what it allows a moment later.
            let is_refused = matches!(&failed, kube::Error::Api(status) if status.code < 429);
            let patience = if is_refused { DURATION } else { OUTAGE };
            if begun.elapsed() > patience {
                return Err(RunbookError::api(format!("write Lease {}/{NAME}", self.namespace))(
                    failed,
                ));
            }
            sleep(POLL).await;
        }
    }

    /// Lets the next process continue at once.
    pub(super) async fn release(self) {
        // After a failure, the next process only has to wait.
        let _ = self.write(None).await;
    }

    /// Ends the run, whose record is then gone.
    pub(super) async fn close(mut self) -> Result<(), RunbookError> {
        self.save().await?;
        let (resource_version, uid) = (self.version.clone(), self.uid.clone());
        let ours = DeleteParams::default().preconditions(Preconditions { resource_version, uid });
        let begun = Instant::now();
        // After an error, the caller would run again, and so begin a second run if the Lease is gone.
        loop {
            match self.leases.delete(NAME, &ours).await {
                Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => return Ok(()),
                Ok(_) => return Ok(()),
                Err(error) if begun.elapsed() > DURATION => {
                    return Err(refused(format!(
                        "the run is complete, so do not run it again; delete Lease {}/{NAME} if it is left ({error})",
                        self.namespace
                    )));
                }
                Err(_) => sleep(POLL).await,
            }
        }
    }

    async fn write(&self, holder: Option<String>) -> kube::Result<Lease> {
        let record = serde_json::to_string(&self.record).map_err(kube::Error::SerdeError)?;
        let lease = Lease {
            metadata: ObjectMeta {
                name: Some(NAME.to_owned()),
                annotations: Some([(RECORD.to_owned(), record)].into()),
                resource_version: self.version.clone(),
                uid: self.uid.clone(),
                ..ObjectMeta::default()
            },
            spec: Some(LeaseSpec {
                holder_identity: holder,
                lease_duration_seconds: i32::try_from(DURATION.as_secs()).ok(),
                renew_time: Some(MicroTime(SystemClock.now())),
                ..LeaseSpec::default()
            }),
        };
        let parameters = PostParams::default();
        match self.version {
            Some(_) => self.leases.replace(NAME, &parameters, &lease).await,
            None => self.leases.create(&parameters, &lease).await,
        }
    }
}

async fn read(leases: &Api<Lease>) -> Result<Option<Lease>, RunbookError> {
    leases.get_opt(NAME).await.map_err(RunbookError::api(format!("read Lease {NAME}")))
}

fn version(lease: Option<&Lease>) -> Option<String> {
    lease.and_then(Lease::resource_version)
}

fn holder(lease: &Lease) -> Option<String> {
    lease.spec.as_ref()?.holder_identity.clone()
}

pub(super) fn record<W: DeserializeOwned>(
    lease: &Lease,
) -> Result<Option<Record<W>>, RunbookError> {
    let Some(text) = lease.annotations().get(RECORD) else { return Ok(None) };
    let found: Value = serde_json::from_str(text).unwrap_or_default();
    let what = if found["format"] != FORMAT {
        "run of another version of this crate"
    } else if let Ok(found) = serde_json::from_value(found) {
        return Ok(Some(Record { is_continued: true, ..found }));
    } else {
        "run of another runbook (a move or a restore)"
    };
    let namespace = lease.namespace().unwrap_or_default();
    Err(refused(format!(
        "Lease {namespace}/{NAME} has an unfinished {what}; finish or undo the run with the program that began it, or see `Giving a run up by hand` in the documentation"
    )))
}

#[cfg(test)]
mod tests {
    use hcp_testkit::{Harm, KubeEnv, KubeFault, faulty_client, frozen_clock_client};
    use kube::api::{Patch, PatchParams};
    use serde_json::json;
    use tokio::sync::Notify;

    use super::*;

    #[test]
    fn a_record_of_another_version_is_refused_with_the_remedy() {
        let own = serde_json::to_value(Record::new("uid".to_owned(), BTreeMap::new(), ())).unwrap();
        let (mut older, mut newer) = (own.clone(), own.clone());
        older.as_object_mut().unwrap().remove("format");
        newer["format"] = (FORMAT + 1).into();
        let read = |text: String| {
            let annotations = Some([(RECORD.to_owned(), text)].into());
            let metadata = ObjectMeta { annotations, ..ObjectMeta::default() };
            record::<()>(&Lease { metadata, spec: None })
        };
        assert!(read(own.to_string()).unwrap().is_some());
        for text in [older.to_string(), newer.to_string(), "{".to_owned()] {
            let refused = read(text).unwrap_err();
            assert!(
                refused.is_final() && refused.to_string().contains("the program that began it")
            );
        }
    }

    #[tokio::test]
    async fn a_run_ends_well_though_the_last_answer_is_lost() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        env.create_namespace("clusters-prod").await.unwrap();
        let (client, faults) = faulty_client(&env.client(), |call| {
            (call.write == Some(3)).then_some(KubeFault::After(Harm::Lost))
        });
        let record = Record::new("uid".to_owned(), BTreeMap::new(), ());
        Journal::take(&client, "clusters-prod", record).await.unwrap().close().await.unwrap();
        assert_eq!(faults.struck(), 1);
        // A plan that was made during that run must not begin it again.
        let late = Record::new("uid".to_owned(), BTreeMap::new(), ()).continuing("run".to_owned());
        assert!(Journal::take(&client, "clusters-prod", late).await.is_err());
    }

    #[tokio::test]
    async fn a_process_that_was_suspended_looks_at_the_lease_before_it_works() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        env.create_namespace("clusters-prod").await.unwrap();
        tokio::time::pause();
        let client = frozen_clock_client(&env.client());
        let record = Record::new("uid".to_owned(), BTreeMap::new(), ());
        let mut journal = Journal::take(&client, "clusters-prod", record).await.unwrap();

        let (wakes, mut has_worked) = (Notify::new(), false);
        let work = async {
            wakes.notified().await;
            has_worked = true;
        };
        let suspend = async {
            let other = Patch::Merge(json!({ "spec": { "holderIdentity": "other" } }));
            let leases = Api::<Lease>::namespaced(client.clone(), "clusters-prod");
            leases.patch(NAME, &PatchParams::default(), &other).await.unwrap();
            wakes.notify_one();
            tokio::time::advance(DURATION).await;
        };
        let (held, ()) = tokio::join!(biased; journal.hold(work), suspend);
        assert!(matches!(held, Err(RunbookError::Taken { holder, .. }) if holder == "other"));
        assert!(!has_worked);
    }
}
