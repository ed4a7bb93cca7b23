//! Plans the recovery of each cluster in a store, and keeps the verdicts.

use futures_util::{FutureExt as _, StreamExt as _, stream};
use hcp_core::jiff::Timestamp;
use hcp_core::with_time_limit;
use hcp_etcd::backup::{Backup, BackupError, Recorded};
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Namespace;
use kube::Api;

use super::readiness::{ClusterReadiness, Readiness, ReadinessState};
use super::{Standby, claims};
use crate::NextAction;
use crate::causes::causes;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::effect::some_of;
use crate::runbooks::data::error::{Fault, RunbookError, Stopped};
use crate::runbooks::data::location::{Location, Side};
use crate::runbooks::data::reason::{Reason, Refusal, Risk};
use crate::runbooks::data::timing::REQUEST_TIMEOUT;
use crate::runbooks::engine::driver::claim;
use crate::runbooks::engine::step_loop;
use crate::runbooks::procedures::recover::plan::NEEDS_HELP;
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::rules::notice::Notice;
use crate::runbooks::tasks::backup_selector::BackupSelector;
use crate::runbooks::tasks::recover::RecoverCluster;

const NOT_CHECKED: [&str; 4] = [
    "image pulls",
    "admission of pods",
    "free processors and memory",
    "the network path from the nodes to this management cluster",
];

/// The newest data of a cluster, as the names and manifests in the store show them.
pub(super) struct Newest {
    whole: Option<Backup>,
    recorded: Recorded,
    openshift_id: Option<String>,
    pub(super) last_sign: Option<Timestamp>,
}

impl Standby {
    /// Plans the recovery of each cluster, with its newest data. This downloads and verifies them.
    /// It changes nothing, and never contacts the source.
    ///
    /// # Errors
    /// [`Stopped`] if the store cannot be listed, or lacks a cluster that you have left out. Any
    /// other failure is an obstacle of its cluster.
    pub async fn check(&self) -> Result<Readiness, Stopped> {
        let stopped = |error| Stopped { reasons: Vec::new(), error, unfinished: None };
        let names = self.store.clusters().await.map_err(|error| stopped(error.into()))?;
        // After a typing error, a recovery would start the very cluster that must stay away.
        if let Some(unknown) = self.except.iter().find(|name| !names.contains(name)) {
            let text =
                format!("the store has no cluster {unknown:?} to leave out; correct the name");
            return Err(stopped(RunbookError::BadArgument(text)));
        }
        let chosen = names.iter().filter(|name| !self.except.contains(*name));
        let checks = chosen.filter_map(|name| Location::parse(name).ok()).filter(|location| {
            self.namespace.as_ref().is_none_or(|namespace| *namespace == location.target.namespace)
        });
        let checks: Vec<_> = checks.map(|location| self.check_one(location).boxed()).collect();
        let mut clusters: Vec<_> = stream::iter(checks).buffered(self.parallel).collect().await;
        clusters.retain(|found| {
            self.site.as_ref().zip(found.site.as_ref()).is_none_or(|(lost, own)| lost == own)
        });
        claims::settle(&mut clusters);
        // Two sites that stand by for each other share a store, so some clusters may be this site's own.
        if clusters.iter().all(|found| found.start.is_at_source) {
            for found in &mut clusters {
                found.obstacles.extend(
                    Location::parse(&found.cluster).map(|at| Refusal::SiteIsSource.describe(&at)),
                );
            }
        }
        let system = Api::<Namespace>::all(with_time_limit(&self.client, REQUEST_TIMEOUT))
            .get("kube-system")
            .await;
        let mut left_out = names;
        left_out.retain(|name| clusters.iter().all(|found| found.cluster != *name));
        let not_checked =
            NOT_CHECKED.into_iter().chain(self.only_reads.then_some("permissions and dry runs"));
        Ok(Readiness {
            checked_site: system.ok().and_then(|system| system.metadata.uid),
            time: SystemClock.now(),
            clusters,
            left_out,
            not_checked: not_checked.collect(),
        })
    }

    async fn check_one(&self, location: Location) -> ClusterReadiness {
        let cluster = location.target.to_string();
        let mut found = ClusterReadiness { cluster, ..ClusterReadiness::default() };
        let now = SystemClock.now();
        if let Err(fault) = self.plan(&location, &mut found).boxed().await {
            found.obstacles = reasons(fault.describe(&location), &location);
        }
        let age = found.recovery_point.map(|point| now.duration_since(point).as_secs());
        found.data_lost_seconds = age.map(|age| age.max(0).unsigned_abs());
        found
    }

    /// Fills in what it learns, so that a refused cluster has its times and its site, too.
    async fn plan(&self, location: &Location, found: &mut ClusterReadiness) -> Result<(), Fault> {
        let mut connections = Connections::to_recover(&self.client, location.clone(), &self.store);
        connections.options = self.options.clone();
        connections.amendments.keys = self.keys.clone();
        connections.only_reads = self.only_reads;
        let newest = self.newest(&found.cluster).await?;
        let begun = claim(&connections).unfinished::<RecoverState>().await;
        if !matches!(begun, Ok(Some(_))) && is_present(&connections, &newest).await? {
            found.state = ReadinessState::Present;
            found.start.is_at_source = is_source(&mut connections, &newest).await?;
            return Ok(());
        }
        let begun = begun?;
        found.start.last_sign = newest.last_sign;
        if let Some(whole) = &newest.whole {
            let span = newest.recorded.newer_than(whole);
            found.start.is_recorded = span.is_some() && begun.is_none();
            found.recovery_point = Some(span.map_or(whole.time, |span| span.until));
            found.objects_time = Some(whole.time);
            connections.open(whole).await?;
            (found.site, found.start.is_at_source) =
                step_loop::attempt(&connections, "", |views, now| {
                    let (saved, here) = (
                        &views.reader(Side::Source, now).record()?.identity,
                        views.reader(Side::Destination, now),
                    );
                    // A cluster without an id does not count as present, even on its own site.
                    let is_here = begun.is_none()
                        && here.cluster()?.is_some_and(|own| !own.root.meta.is_deleted);
                    Ok((saved.clone(), is_here && saved.as_ref() == Some(here.identity()?)))
                })
                .await?;
        }
        found.start.key = begun.and_then(|entry| entry.key);
        let plan = RecoverCluster::find(connections, BackupSelector::Default).boxed().await?;
        found.start.claims =
            plan.attempt(plan.plan_state.state.clone(), claims::of_cluster).await?;
        found.note(plan);
        Ok(())
    }

    pub(super) async fn newest(&self, cluster: &str) -> Result<Newest, BackupError> {
        let mut backups = self.store.listing(cluster).await?.backups;
        let recorded = self.store.recorded(cluster, &backups).await?;
        backups.retain(|backup| backup.imported.is_none());
        Ok(Newest {
            last_sign: backups
                .first()
                .map(|backup| backup.time)
                .max(recorded.spans.first().map(|span| span.until)),
            openshift_id: backups.iter().find_map(|backup| backup.openshift_id.clone()),
            whole: backups.into_iter().find(Backup::has_attachment),
            recorded,
        })
    }
}

impl ClusterReadiness {
    fn note(&mut self, RecoverCluster { plan_state, notices, .. }: RecoverCluster) {
        let (backup, location) = (&plan_state.state.backup, &plan_state.connections.location);
        (self.recovery_point, self.objects_time) = (Some(backup.time), Some(backup.time));
        let mut warnings = plan_state.warnings;
        let mut remarks: Vec<_> = backup.folded.iter().flat_map(|fold| fold.warnings()).collect();
        for notice in notices {
            match notice {
                Notice::ObjectsOlder { saved, .. } => self.objects_time = Some(saved),
                Notice::Images(images) => self.images = images,
                _ if notice.needs_help() => {
                    warnings.push(Risk::ManualWork { what: notice.to_string() }.describe(location));
                }
                // Every cluster has this one, and its result repeats it.
                Notice::Nodes(_) => {}
                _ => remarks.push(notice.to_string()),
            }
        }
        warnings.extend(remarks.into_iter().map(|what| Risk::Noticed { what }.describe(location)));
        (self.obstacles, self.warnings) =
            warnings.into_iter().partition(|warning| NEEDS_HELP.contains(&warning.id));
        self.obstacles
            .extend(plan_state.obstacle.into_iter().flat_map(|stop| reasons(*stop, location)));
        self.state = match (plan_state.is_continued, self.obstacles.is_empty()) {
            (true, _) => ReadinessState::Begun,
            (false, true) => ReadinessState::Ready,
            (false, false) => ReadinessState::NeedsHelp,
        };
    }
}

/// Another cluster of the same name is an obstacle instead.
async fn is_present(connections: &Connections, newest: &Newest) -> Result<bool, Fault> {
    step_loop::attempt(connections, "", |views, now| {
        Ok(views.reader(Side::Destination, now).cluster()?.is_some_and(|own| {
            let is_same = match &newest.openshift_id {
                Some(id) => own.openshift_id.as_ref() == Some(id),
                None => own.root.meta.run.is_some(),
            };
            is_same && !own.root.meta.is_deleted
        }))
    })
    .await
}

/// Returns `true` if the newest backup of a cluster that is present was taken on this site.
async fn is_source(connections: &mut Connections, newest: &Newest) -> Result<bool, Fault> {
    let is_open = match &newest.whole {
        Some(whole) => connections.open(whole).await.is_ok(),
        None => false,
    };
    step_loop::attempt(connections, "", |views, now| {
        let here = views.reader(Side::Destination, now);
        let saved = if is_open {
            views.reader(Side::Source, now).record()?.identity.as_ref()
        } else {
            None
        };
        Ok(match saved {
            Some(site) => site == here.identity()?,
            // No recovery and no move has brought the cluster here.
            None => here.cluster()?.is_some_and(|own| own.root.meta.run.is_none()),
        })
    })
    .await
}

/// Gives a failed request a reason, too.
fn reasons(stopped: Stopped, location: &Location) -> Vec<Reason> {
    if !stopped.reasons.is_empty() {
        return stopped.reasons;
    }
    let failure = Risk::NotChecked { what: "the recovery", cause: some_of([causes(&stopped)]) };
    vec![Reason { next: NextAction::of_error(&stopped), ..failure.describe(location) }]
}
