//! [`SetRestore`]: restores the etcd of a `StatefulSet` in place, and edits no template.
//!
//! A helper pod beside each member unpacks the data onto its volume. Then a finalizer keeps each
//! deleted pod, so that the controller cannot start it again, until all members have their data.

mod helper;
mod journal;
mod resumption;
mod steps;
mod suitability;
mod survivors;

use std::fmt;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, PostParams};
use serde::Serialize;

use self::journal::Journal;
pub use self::journal::RestorePhase;
use self::survivors::{check_members, download, revisions, survivor_among};
use super::discovery::answer;
use super::layout::Layout;
use super::shell::ShellError;
use super::{HostedEtcd, KubeError};
use crate::backup::tasks::restore::{Findings, RestoredData, Review, Run, Source};
use crate::backup::{
    Backup, BackupError, BackupStore, DataWarning, ImportOptions, RestoreRefusal, RestoreRequest,
    Survivor,
};
use crate::clock::{Clock as _, SystemClock};
use crate::diagnosis::Diagnosis;
use crate::recovery::RecoveryError;
use crate::snapshot::raised_revision;
use crate::topology::MemberName;

/// The plan for a `StatefulSet` like those of Kamaji and vcluster. `Display` shows it.
///
/// The image of etcd must have `etcdutl`. The old data stay on each volume. After a kill, plan and
/// run again: the ConfigMap `hcp-restore-NAME` has the journal.
///
/// ```no_run
/// use hcp_etcd::backup::{BackupStore, RestoreRequest};
/// use hcp_etcd::kube::{HostedEtcd, SetRestore};
///
/// # async fn example(etcd: HostedEtcd, store: BackupStore) -> Result<(), Box<dyn std::error::Error>> {
/// let plan = SetRestore::plan(&etcd, &store, &RestoreRequest::new("main"), SetRestore::HELPER_IMAGE).await?;
/// println!("{plan}");
/// println!("{}", plan.run(|phase| println!("{phase}")).await?);
/// # Ok(()) }
/// ```
#[derive(Debug, Serialize)]
pub struct SetRestore {
    #[serde(skip)]
    etcd: HostedEtcd,
    #[serde(skip)]
    set: StatefulSet,
    #[serde(skip)]
    source: Source,
    #[serde(skip)]
    helper_image: String,
    #[serde(flatten)]
    journal: Journal,
    #[serde(skip)]
    store: BackupStore,
    #[serde(flatten)]
    findings: Findings,
    /// The members whose revision is unknown.
    silent: Vec<MemberName>,
    is_resumed: bool,
}

/// A restored `StatefulSet` whose members serve the new data.
#[non_exhaustive]
#[derive(Debug, Clone, Serialize)]
pub struct SetRestored {
    /// The revision at which the cluster has started.
    pub revision: u64,
    /// The final check. The cluster has the alarms of the backup.
    pub diagnosis: Diagnosis,
    /// `true` if an earlier process had given the members their data, so that this run has loaded none.
    pub is_repeated: bool,
}

/// An error of the restore of a `StatefulSet`.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum SetRestoreError {
    /// The restore is refused, or its data cannot be read.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// A call of the Kubernetes API has failed.
    #[error(transparent)]
    Kube(#[from] KubeError),
    /// The logbook of repairs cannot be changed.
    #[error(transparent)]
    Logbook(Box<RecoveryError>),
    /// A script in a helper pod has failed.
    #[error("a script in the pod {pod} has failed")]
    #[non_exhaustive]
    Script {
        /// The pod.
        pod: String,
        /// The cause.
        source: ShellError,
    },
    /// A pod or a member does not get into the state that the restore needs.
    #[error("{0}")]
    Stalled(String),
    /// A run has ended early. Plan and run again to resume it.
    #[error("the restore is unfinished, and {}; resume it with the same arguments", phase.effect())]
    #[non_exhaustive]
    Unfinished {
        /// The phase that has failed.
        phase: RestorePhase,
        /// The cause.
        source: Box<Self>,
    },
}

impl SetRestore {
    /// The default image of the helper pods. Any image with a POSIX shell and its usual tools works.
    pub const HELPER_IMAGE: &str = "busybox:1.37";

    /// Downloads the data, and makes all checks. Changes nothing.
    ///
    /// # Errors
    /// [`BackupError::Refused`] with the remedy, and the errors of [`BackupStore::choose`].
    pub async fn plan(
        etcd: &HostedEtcd,
        store: &BackupStore,
        request: &RestoreRequest,
        helper_image: &str,
    ) -> Result<Self, SetRestoreError> {
        let set = Box::pin(suitability::check(etcd)).await?;
        let stored = Journal::read(etcd).await?;
        let answers = revisions(etcd).await?;
        let mut resumed = stored.clone().filter(|_| !request.anew);
        if let Some(journal) = &resumed
            && !Box::pin(resumption::binds(journal, etcd, store, request, &answers)).await?
        {
            resumed = None;
        }
        if let Some(other) =
            resumed.as_ref().filter(|journal| journal.run.asked != request.data.to_string())
        {
            return Err(other.run.other_request().into());
        }
        let earlier = resumed.as_ref().map(|journal| &journal.run);
        let held = if request.anew {
            Box::pin(resumption::held(store, request, &answers)).await
        } else {
            RestoredData::Absent
        };
        let source = Box::pin(Source::open(store, request, earlier, held)).await?;
        let names = etcd.topology().members().iter().map(|member| &member.name);
        let mut silent: Vec<_> = names
            .filter(|name| answers.iter().all(|(it, _)| it.member != **name))
            .cloned()
            .collect();
        let latest =
            answers.first().map_or(0, |(member, _)| member.revision).max(source.backup.revision);
        let is_resumed = resumed.is_some();
        silent.retain(|_| !is_resumed);
        let mut review = Box::pin(Review::new(store, request, &source, held)).await?;
        if !is_resumed {
            review.check_imports().await?;
            check_members(&mut review, etcd, store, request, &answers).await?;
        }
        let findings = review.findings;

        let journal = resumed.unwrap_or_else(|| {
            let members =
                etcd.topology().members().iter().map(|it| (it.name.clone(), it.peer_url.clone()));
            let run = Run::new(request, &source, members.collect(), SystemClock.now());
            Journal::new(raised_revision(latest, run.began), run, stored.as_ref())
        });
        let (etcd, helper_image) = (etcd.clone(), helper_image.to_owned());
        let plan = Self {
            etcd,
            set,
            source,
            helper_image,
            journal,
            store: store.clone(),
            findings,
            silent,
            is_resumed,
        };
        Box::pin(plan.try_helper()).await?;
        Ok(plan)
    }

    /// Returns what the data of this plan leave out, or cannot prove.
    #[must_use]
    pub fn warnings(&self) -> &[DataWarning] {
        &self.findings.warnings
    }

    /// Makes a backup of the survivor, or else of the answering member with the highest revision. It needs no
    /// quorum. Without recipients, an encrypted store encrypts the backup to its identities.
    ///
    /// # Errors
    /// [`SetRestoreError`] if no member answers, or the store fails.
    pub async fn save_survivor(
        etcd: &HostedEtcd,
        store: &BackupStore,
        cluster: &str,
    ) -> Result<Backup, SetRestoreError> {
        let answers = revisions(etcd).await?;
        let named = Box::pin(survivor_among(etcd, store, cluster, &answers)).await;
        let newest = answers
            .into_iter()
            .find(|(it, _)| named.as_ref().is_none_or(|name| it.member == *name));
        let (Survivor { member, .. }, id) = newest.ok_or_else(|| {
            SetRestoreError::Stalled(
                "no member answers; copy member/snap/db from a volume, and import that file"
                    .to_owned(),
            )
        })?;
        let (_scratch, file) = download(etcd, store, &member, id).await?;
        let options = ImportOptions {
            member: Some(member),
            cluster_id: Some(id),
            ..ImportOptions::default()
        };
        Ok(store.import_survivor(cluster, &file, &options).await?)
    }

    /// Asks the admission of the cluster, before anything is stopped.
    async fn try_helper(&self) -> Result<(), SetRestoreError> {
        let layout = self.layout()?;
        let mut pod =
            self.helper_pod(&layout, self.etcd.topology().members()[0].name.as_str(), None)?;
        pod.metadata.generate_name = pod.metadata.name.take();
        let dry_run = PostParams { dry_run: true, ..PostParams::default() };
        answer("try to create a helper pod", pods(&self.etcd).create(&dry_run, &pod)).await?;
        Ok(())
    }

    fn layout(&self) -> Result<Layout<'_>, SetRestoreError> {
        Ok(self.etcd.members().layout(&self.set)?)
    }
}

fn pods(etcd: &HostedEtcd) -> Api<Pod> {
    Api::namespaced(etcd.kube.clone(), etcd.namespace())
}

impl From<RestoreRefusal> for SetRestoreError {
    fn from(refusal: RestoreRefusal) -> Self {
        Self::Backup(refusal.into())
    }
}

impl fmt::Display for SetRestore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.is_resumed { "Resume the restore of" } else { "Restore" };
        writeln!(f, "{verb} the StatefulSet {}.", self.etcd.topology().name())?;
        writeln!(f, "data: {}", self.source.backup)?;
        if self.journal.phase == RestorePhase::Start {
            return f.write_str("warning: the members have got these data already, so this run LOADS NO DATA; it only starts and checks the members");
        }
        self.findings.fmt(f)?;
        for member in &self.silent {
            writeln!(f, "warning: {member} does not answer, so it is not checked for newer data")?;
        }
        if self.layout().is_ok_and(|layout| layout.may_leave_on_stop()) {
            writeln!(
                f,
                "warning: the preStop hook may remove members from the old cluster; once the members stop, finish the restore instead of cancelling it"
            )?;
        }
        for (number, phase) in (1..).zip(RestorePhase::ALL) {
            writeln!(f, "  {number}. {phase}")?;
        }
        write!(
            f,
            "The helper pods use the image {}. All later writes are lost. The old data stay on each volume.",
            self.helper_image
        )
    }
}

impl fmt::Display for SetRestored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "restored at revision {}; the old data are in member.old-N of each data directory",
            self.revision
        )?;
        if self.is_repeated {
            writeln!(f, "this run has loaded no data; to restore again, repeat the command")?;
        }
        self.diagnosis.fmt(f)
    }
}
