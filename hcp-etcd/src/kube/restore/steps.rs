//! Carries out the phases of a [`SetRestore`]. Each step observes first, so it can be repeated.

use std::time::Duration;

use futures_util::future::{BoxFuture, try_join_all};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt as _;
use kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams, Preconditions};
use serde_json::json;
use tokio::fs::File;
use tokio::io::{AsyncReadExt as _, sink};
use tokio::time::{Instant, sleep, timeout};

use super::helper::{self, Helper};
use super::journal::{Journal, RestorePhase};
use super::{SetRestore, SetRestoreError, SetRestored, pods};
use crate::backup::RestoreRefusal;
use crate::clock::{Clock as _, SystemClock};
use crate::diagnosis::Diagnosis;
use crate::kube::discovery::answer;
use crate::kube::shell::{PodShell, ShellError};
use crate::kube::{HostedEtcd, KubeError, LeaseLogbook, join};
use crate::recovery::{LogbookStore as _, RecoveryError, hands_off};
use crate::time::reading_takes;

/// The finalizer that keeps a stopped pod, so that the controller creates no other.
const HOLD: &str = "etcd.hcp/restore-v1";
const HANDS_OFF: &str = "a restore is under way";
/// The time limit of a wait, beyond the time for reading the database.
const PATIENCE: Duration = Duration::from_secs(5 * 60);
const RECORD_TIMEOUT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(500);
const PIECE: u64 = 1 << 20;

/// The result of one look: the goal, or what is still missing.
type Look<T> = Result<Result<T, String>, SetRestoreError>;

impl SetRestore {
    /// Restores the members, and waits until they serve. `progress` hears of each phase.
    ///
    /// Dropping the future is safe, but stopped members stay down until the restore is resumed or
    /// [cancelled](Self::cancel).
    ///
    /// # Errors
    /// [`SetRestoreError::Unfinished`] with the phase and the cause.
    pub async fn run(
        mut self,
        mut progress: impl FnMut(RestorePhase) + Send,
    ) -> Result<SetRestored, SetRestoreError> {
        self.journal.write(&self.etcd).await?;
        let ended = Box::pin(self.phases(&mut progress)).await;
        ended.map_err(|error| SetRestoreError::Unfinished {
            phase: self.journal.phase,
            source: Box::new(error),
        })
    }

    /// Ends an unfinished restore that has given no member its data yet, and lets the members start
    /// again. Returns `false` if there is none.
    ///
    /// # Errors
    /// [`RestoreRefusal::TooLate`] from the phase [`Swap`](RestorePhase::Swap) on.
    pub async fn cancel(etcd: &HostedEtcd) -> Result<bool, SetRestoreError> {
        let Some(mut journal) = Journal::read(etcd).await? else { return Ok(false) };
        if journal.phase >= RestorePhase::Swap {
            return Err(RestoreRefusal::TooLate.into());
        }
        // After this write, a process that still runs cannot begin to swap.
        journal.phase = RestorePhase::Prepare;
        journal.write(etcd).await?;
        Box::pin(release(etcd, &journal)).await?;
        set_hands_off(etcd, false).await?;
        Journal::delete(etcd).await?;
        Ok(true)
    }

    async fn phases(
        &mut self,
        progress: &mut (impl FnMut(RestorePhase) + Send),
    ) -> Result<SetRestored, SetRestoreError> {
        set_hands_off(&self.etcd, true).await?;
        let is_repeated = self.journal.phase == RestorePhase::Start;
        if !is_repeated {
            progress(RestorePhase::Prepare);
            // A volume that only one pod may mount is prepared after the stop.
            if !self.has_exclusive_volumes()? {
                self.prepare().await?;
            }
            self.enter(RestorePhase::Stop, progress).await?;
            self.wait(|| self.hold_pods().boxed()).await?;
            self.prepare().await?;
            self.enter(RestorePhase::Swap, progress).await?;
            for (member, _) in &self.journal.run.members {
                let pod = helper::name_of(member.as_str());
                let swapped = PodShell::new(pods(&self.etcd), &pod, helper::HOLD)
                    .download(helper::SWAP, &mut sink())
                    .await;
                swapped.map_err(|source| SetRestoreError::Script { pod, source })?;
            }
            Box::pin(self.record()).await;
        }
        self.enter(RestorePhase::Start, progress).await?;
        Box::pin(release(&self.etcd, &self.journal)).await?;
        let client = self.etcd.client().map_err(KubeError::from)?;
        let diagnosis = self
            .wait(|| client.diagnose().map(|diagnosis| Ok(self.judge(diagnosis))).boxed())
            .await?;
        let mut executor = self.etcd.executor("").map_err(KubeError::from)?;
        Box::pin(executor.accept_cluster()).await.map_err(logbook_error)?;
        set_hands_off(&self.etcd, false).await?;
        Journal::delete(&self.etcd).await?;
        Ok(SetRestored { revision: self.journal.revision, diagnosis, is_repeated })
    }

    /// Tells the store where the new branch comes from. A full or read-only store must not keep etcd down.
    async fn record(&self) {
        let backup = &self.source.backup;
        if backup.is_local_file() {
            return;
        }
        let recording =
            self.store.record_restore(&backup.cluster, &self.journal.run, SystemClock.now());
        let problem = match timeout(RECORD_TIMEOUT, recording).await {
            Ok(Ok(())) => return,
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        tracing::warn!(target: "hcp_etcd::unchecked", problem, "the store does not know of this restore until the next backup; take one soon");
    }

    async fn enter(
        &mut self,
        phase: RestorePhase,
        progress: &mut (impl FnMut(RestorePhase) + Send),
    ) -> Result<(), KubeError> {
        progress(phase);
        self.journal.phase = self.journal.phase.max(phase);
        self.journal.write(&self.etcd).await
    }

    async fn wait<'a, T>(
        &self,
        look: impl Fn() -> BoxFuture<'a, Look<T>>,
    ) -> Result<T, SetRestoreError> {
        wait(PATIENCE + reading_takes(self.source.snapshot.size), look).await
    }

    fn has_exclusive_volumes(&self) -> Result<bool, SetRestoreError> {
        let modes =
            self.layout()?.claim().and_then(|claim| claim.spec.as_ref()?.access_modes.clone());
        Ok(modes.unwrap_or_default().iter().any(|mode| mode == "ReadWriteOncePod"))
    }

    async fn prepare(&self) -> Result<(), SetRestoreError> {
        let members = self.journal.run.members.iter();
        let preparing = members
            .map(|(member, _)| self.wait(|| self.advance_helper(member.as_str()).boxed()).boxed());
        try_join_all(preparing.collect::<Vec<_>>()).await.map(drop)
    }

    /// Makes the next step towards a helper that has unpacked the data.
    async fn advance_helper(&self, member: &str) -> Look<()> {
        let (pods, name) = (pods(&self.etcd), helper::name_of(member));
        let Some(pod) = get(&pods, &name).await? else {
            self.create_helper(member).await?;
            return Ok(Err(format!("the pod {name} is being created")));
        };
        match Helper::of(&pod, &self.journal.run.token()) {
            Helper::Ready => return Ok(Ok(())),
            Helper::Waiting(why) => return Ok(Err(format!("the pod {name} {why}"))),
            Helper::Outdated => delete(&pods, &pod).await?,
            Helper::Receiving => self
                .send(&name)
                .await
                .map_err(|source| SetRestoreError::Script { pod: name.clone(), source })?,
            Helper::Failed(why) => {
                delete(&pods, &pod).await?;
                return Err(SetRestoreError::Stalled(format!(
                    "the helper pod {name} has failed: {why}"
                )));
            }
        }
        Ok(Err(format!("the pod {name} has not unpacked the data")))
    }

    /// With ordered pods, a later member may have neither a pod nor a claim yet.
    async fn create_helper(&self, member: &str) -> Result<(), SetRestoreError> {
        let (layout, pods, post) = (self.layout()?, pods(&self.etcd), PostParams::default());
        let claims =
            Api::<PersistentVolumeClaim>::namespaced(self.etcd.kube.clone(), self.etcd.namespace());
        if let Some(claim) = join::empty_claim(&layout, member)
            && answer("get a claim", claims.get_opt(&claim.name_any())).await?.is_none()
        {
            answer(format!("create the claim of {member}"), claims.create(&post, &claim)).await?;
        }
        let node = get(&pods, member).await?.and_then(|pod| pod.spec?.node_name);
        let helper = self.helper_pod(&layout, member, node.as_deref())?;
        answer(format!("create the helper pod of {member}"), pods.create(&post, &helper)).await?;
        Ok(())
    }

    /// Sends the snapshot, and waits until the container that has received it has ended.
    async fn send(&self, pod: &str) -> Result<(), ShellError> {
        let snapshot = &self.source.snapshot;
        let pieces = stream::try_unfold(File::open(&snapshot.path).await?, async |mut file| {
            let mut piece = Vec::new();
            let length = (&mut file).take(PIECE).read_to_end(&mut piece).await?;
            Ok((length > 0).then_some((piece, file)))
        });
        let pods = pods(&self.etcd);
        let sent = PodShell::new(pods.clone(), pod, helper::RECEIVE)
            .upload(&helper::receive(snapshot.size), pieces.boxed())
            .await;
        // The end of the container can cut off the answer, also for the transfer of an earlier process.
        for _ in 0..20 {
            let state = get(&pods, pod)
                .await
                .ok()
                .flatten()
                .map(|pod| Helper::of(&pod, &self.journal.run.token()));
            if state.is_some_and(|state| state != Helper::Receiving) {
                return Ok(());
            }
            sleep(POLL).await;
        }
        sent
    }

    /// Makes the next step towards members that are stopped, and cannot start.
    async fn hold_pods(&self) -> Look<()> {
        let (layout, pods) = (self.layout()?, pods(&self.etcd));
        let (mut missing, mut is_blocked) = (None, false);
        for name in layout.pods() {
            let Some(pod) = get(&pods, &name).await? else {
                // The controller creates no ordered pod behind one that terminates.
                missing = missing.or_else(|| {
                    (!is_blocked).then(|| {
                        format!("the StatefulSet has not created the pod {name}; see its events")
                    })
                });
                continue;
            };
            if pod.metadata.deletion_timestamp.is_none() {
                set_hold(&pods, &pod, "finalizers").await?;
                delete(&pods, &pod).await?;
            }
            if is_held(&pod) && is_stopped(&pod) {
                is_blocked |= layout.is_ordered();
            } else {
                missing = Some(format!("the pod {name} has not stopped; check its node"));
            }
        }
        Ok(missing.map_or(Ok(()), Err))
    }

    fn judge(&self, diagnosis: Diagnosis) -> Result<Diagnosis, String> {
        let has_data = diagnosis
            .members
            .iter()
            .all(|member| member.state.serves() && member.revision >= Some(self.journal.revision));
        if has_data && diagnosis.is_quorum_proved() && diagnosis.all_stores_agree() {
            return Ok(diagnosis);
        }
        Err(format!("the members do not serve the restored data; read their logs\n{diagnosis}"))
    }
}

/// Deletes the helpers, and lets the controller create the pods again.
async fn release(etcd: &HostedEtcd, journal: &Journal) -> Result<(), SetRestoreError> {
    let (pods, members) = (&pods(etcd), &journal.run.members);
    for (member, _) in members {
        if let Some(helper) = get(pods, &helper::name_of(member.as_str())).await? {
            delete(pods, &helper).await?;
        }
    }
    for (member, _) in members {
        if let Some(pod) = get(pods, member.as_str()).await?.filter(is_held) {
            set_hold(pods, &pod, "$deleteFromPrimitiveList/finalizers").await?;
        }
    }
    Ok(())
}

async fn wait<'a, T>(
    limit: Duration,
    look: impl Fn() -> BoxFuture<'a, Look<T>>,
) -> Result<T, SetRestoreError> {
    let (mut last, mut since) = (String::new(), Instant::now());
    loop {
        let missing = match look().await {
            Ok(Ok(found)) => return Ok(found),
            Ok(Err(missing)) => missing,
            Err(SetRestoreError::Kube(error)) if error.is_retryable() => error.to_string(),
            Err(error) => return Err(error),
        };
        // A transfer may take any time, so each state has its own limit.
        let state = missing.lines().next().unwrap_or_default();
        if state != last {
            (last, since) = (state.to_owned(), Instant::now());
        } else if since.elapsed() > limit {
            return Err(SetRestoreError::Stalled(missing));
        }
        sleep(POLL).await;
    }
}

/// Keeps repairs away from the members. The reason of somebody else stays.
async fn set_hands_off(etcd: &HostedEtcd, is_wanted: bool) -> Result<(), SetRestoreError> {
    let logbook = LeaseLogbook::of_set(etcd.kube.clone(), etcd.namespace(), &etcd.names.set);
    let reason = logbook.load().await.map_err(logbook_error)?.hands_off;
    if reason.is_none_or(|reason| reason == HANDS_OFF) {
        hands_off(&logbook, is_wanted.then_some(HANDS_OFF)).await.map_err(logbook_error)?;
    }
    Ok(())
}

fn logbook_error(error: impl Into<RecoveryError>) -> SetRestoreError {
    SetRestoreError::Logbook(Box::new(error.into()))
}

/// Returns `true` if this restore keeps a member stopped.
pub(super) async fn holds_a_pod(etcd: &HostedEtcd, journal: &Journal) -> Result<bool, KubeError> {
    for (member, _) in &journal.run.members {
        let pod = get(&pods(etcd), member.as_str()).await?;
        if pod.is_some_and(|pod| is_held(&pod) && pod.metadata.deletion_timestamp.is_some()) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_held(pod: &Pod) -> bool {
    pod.finalizers().iter().any(|finalizer| finalizer == HOLD)
}

/// The kubelet gives a deleted pod its last phase when all its processes have ended.
fn is_stopped(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    let has_no_node = pod.spec.as_ref().is_none_or(|spec| spec.node_name.is_none());
    pod.metadata.deletion_timestamp.is_some()
        && (has_no_node || matches!(phase, Some("Succeeded" | "Failed")))
}

async fn get(pods: &Api<Pod>, name: &str) -> Result<Option<Pod>, KubeError> {
    answer(format!("get the pod {name}"), pods.get_opt(name)).await
}

async fn set_hold(pods: &Api<Pod>, pod: &Pod, directive: &str) -> Result<(), KubeError> {
    let (name, patch) = (
        pod.name_any(),
        Patch::Strategic(json!({ "metadata": { "uid": pod.uid(), directive: [HOLD] } })),
    );
    answer(
        format!("change the finalizers of the pod {name}"),
        pods.patch(&name, &PatchParams::default(), &patch),
    )
    .await
    .map(drop)
}

async fn delete(pods: &Api<Pod>, pod: &Pod) -> Result<(), KubeError> {
    let (name, this) = (pod.name_any(), Preconditions { uid: pod.uid(), resource_version: None });
    let parameters = DeleteParams { preconditions: Some(this), ..DeleteParams::default() };
    let deleting = pods.delete(&name, &parameters).map(|deleted| match deleted {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        deleted => deleted.map(drop),
    });
    answer(format!("delete the pod {name}"), deleting).await
}

#[cfg(test)]
mod released;
