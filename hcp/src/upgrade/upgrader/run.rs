//! The rounds of a run.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::upgrade::{Cluster, Step, UpgradeRecord};
use hcp_core::with_time_limit;
use hcp_etcd::{Clock as _, SystemClock};
use hcp_nodepool::diagnosis::Diagnosis;
use hcp_nodepool::kube::diagnose;
use tokio::time::{Instant, sleep};

use super::Upgrader;
use crate::causes::causes;
use crate::pool_diagnosis::redacted;
use crate::upgrade::error::UpgradeError;
use crate::upgrade::gitops::GitPatch;
use crate::upgrade::plan::{ClusterPlan, Standing, UpgradePlan};
use crate::upgrade::progress::{Progress, Reporter};
use crate::upgrade::write::write;

/// The highest ages of the graphs and of the backup when a step begins.
const GRAPH_AGE: SignedDuration = SignedDuration::from_mins(5);
const BACKUP_AGE: SignedDuration = SignedDuration::from_mins(30);
const WRITE_LIMIT: Duration = Duration::from_secs(60);

/// The memory of a run. If it is lost, the next run only repeats some work.
struct Run<'a> {
    upgrader: Upgrader,
    reporter: Reporter<'a>,
    graphs_expire: Timestamp,
    /// For each cluster: the step for which it was backed up, and the time at which that backup is too old.
    backups: BTreeMap<String, (Step, Timestamp)>,
    handed_over: Vec<GitPatch>,
}

/// The end of a round.
enum Round {
    Finished(UpgradePlan),
    /// Slow work has made the plan old.
    Outdated,
    Waiting,
}

type Clusters<'a> = BTreeMap<String, Cluster<'a>>;

pub(super) fn to_the_end<'a>(
    upgrader: Upgrader,
    plan: &UpgradePlan,
    listener: &'a mut (dyn FnMut(&Progress) + Send),
) -> BoxFuture<'a, Result<UpgradePlan, UpgradeError>> {
    let patience = upgrader.upgrade.policy.rollout.start;
    // A block that is older than the upgrade will not end by itself.
    let can_start = plan.clusters().any(|cluster| {
        cluster.is_under_way()
            || cluster.standing == Standing::Due
            || cluster.standing.ends_by_itself()
    });
    let mut run = Run {
        upgrader,
        reporter: Reporter::new(listener, plan),
        graphs_expire: Timestamp::MIN,
        backups: BTreeMap::new(),
        handed_over: Vec::new(),
    };
    Box::pin(async move {
        let mut trouble_since = None;
        loop {
            match run.round().await {
                Ok(Round::Finished(plan)) => return Ok(plan),
                Ok(Round::Outdated) => continue,
                Ok(Round::Waiting) => trouble_since = None,
                Err(error) => {
                    let is_blocked = matches!(error, UpgradeError::Blocked(_));
                    let can_pass = error.is_retryable() || (is_blocked && can_start);
                    if !can_pass
                        || trouble_since.get_or_insert_with(Instant::now).elapsed() >= patience
                    {
                        return Err(error);
                    }
                    if !is_blocked && !error.is_conflict() {
                        run.reporter.tell(&Progress::Retrying { cause: causes(&error) });
                    }
                }
            }
            sleep(run.upgrader.interval).await;
        }
    })
}

impl Run<'_> {
    async fn round(&mut self) -> Result<Round, UpgradeError> {
        let fleet = self.upgrader.read().await?;
        let now = SystemClock.now();
        let clusters: Clusters<'_> = fleet.clusters().map(|it| (it.name(), it)).collect();
        // In a large fleet, clusters are deleted during a run.
        if let Some(only) = &mut self.upgrader.upgrade.only {
            only.retain(|name| clusters.contains_key(name));
        }
        let plan = self.upgrader.upgrade.plan(&fleet.clusters().collect::<Vec<_>>(), now)?;
        self.reporter.tell_changes(&plan);
        self.record_ends(&plan, &clusters).await?;
        for (own, step) in plan.due() {
            if own.next_patch().is_some_and(|patch| self.handed_over.contains(patch)) {
                continue;
            }
            if self.upgrader.graphs.is_some() && self.graphs_expire < now {
                self.upgrader.load_graphs(&fleet).await?;
                self.graphs_expire = SystemClock.now() + GRAPH_AGE;
                return Ok(Round::Outdated);
            }
            if self.back_up(own, step, now).await? {
                return Ok(Round::Outdated);
            }
            let from = own.version.as_ref().unwrap_or(&step.from);
            let new = || UpgradeRecord::new(from.clone(), plan.version.clone(), now);
            let record = own.record.clone().filter(|_| own.is_under_way()).unwrap_or_else(new);
            self.begin(&clusters[&own.cluster], own, step, &record).await?;
        }
        self.explain_rollouts(&plan, &clusters, now).await?;
        outlook(plan)
    }

    async fn record_ends(
        &mut self,
        plan: &UpgradePlan,
        clusters: &Clusters<'_>,
    ) -> Result<(), UpgradeError> {
        let client = with_time_limit(&self.upgrader.client, WRITE_LIMIT);
        for own in plan.clusters().filter(|own| own.is_under_way()) {
            let cluster = &clusters[&own.cluster];
            if let (Standing::Finished { at }, Some(mut record), Ok(object)) =
                (&own.standing, own.record.clone(), cluster.hosted_cluster)
            {
                record.finished = Some(*at);
                write(&client, cluster, object, &record, None).await?;
            }
        }
        Ok(())
    }

    /// Returns `true` if the step has needed a new backup.
    async fn back_up(
        &mut self,
        own: &ClusterPlan,
        step: &Step,
        now: Timestamp,
    ) -> Result<bool, UpgradeError> {
        let cluster = own.cluster.clone();
        let last = self.backups.get(&cluster);
        let is_needed = step.node_pool.is_none()
            && last.is_none_or(|(saved_for, expires)| saved_for != step || *expires < now);
        let Some(backups) = self.upgrader.backups.as_ref().filter(|_| is_needed) else {
            return Ok(false);
        };
        let backup = backups.take(&self.upgrader.client, &cluster).await;
        let backup =
            backup.map_err(|cause| UpgradeError::Backup { cluster: cluster.clone(), cause })?;
        self.backups.insert(cluster.clone(), (step.clone(), SystemClock.now() + BACKUP_AGE));
        self.reporter.tell(&Progress::BackedUp { cluster, file: backup.file });
        Ok(true)
    }

    async fn begin(
        &mut self,
        cluster: &Cluster<'_>,
        own: &ClusterPlan,
        step: &Step,
        record: &UpgradeRecord,
    ) -> Result<(), UpgradeError> {
        let object =
            cluster.hosted_cluster.map_err(|_| UpgradeError::Blocked(vec![own.clone()]))?;
        let client = with_time_limit(&self.upgrader.client, WRITE_LIMIT);
        let patch = own.next_patch().cloned();
        write(&client, cluster, object, record, patch.is_none().then_some(step)).await?;
        self.handed_over.extend(patch.clone());
        let cluster = own.cluster.clone();
        self.reporter.tell(&match patch {
            Some(patch) => Progress::HandedOver { cluster, patch },
            None => Progress::Began { cluster, step: step.clone() },
        });
        Ok(())
    }

    /// Reports what holds the rolling pools up. Returns an error for a failed rollout.
    async fn explain_rollouts(
        &mut self,
        plan: &UpgradePlan,
        clusters: &Clusters<'_>,
        now: Timestamp,
    ) -> Result<(), UpgradeError> {
        for ClusterPlan { cluster, standing, .. } in plan.clusters() {
            let (Standing::Rolling { node_pool, .. } | Standing::Failed { node_pool, .. }) =
                standing
            else {
                continue;
            };
            let pool =
                clusters[cluster].node_pools.iter().find(|it| it.metadata.name == *node_pool);
            let diagnosis: Option<Diagnosis> = match pool {
                Some(pool) => {
                    Some(redacted(diagnose(&self.upgrader.client, None, pool, now).await))
                }
                None => None,
            };
            if let Standing::Failed { .. } = standing {
                return Err(UpgradeError::Failed {
                    cluster: cluster.clone(),
                    standing: Box::new(standing.clone()),
                    diagnosis: diagnosis.map(Box::new),
                });
            }
            if let Some(diagnosis) = diagnosis {
                self.reporter.tell_holds(diagnosis);
            }
        }
        Ok(())
    }
}

/// Decides whether it is worth waiting, after the due steps of a plan were taken.
fn outlook(plan: UpgradePlan) -> Result<Round, UpgradeError> {
    if plan.is_finished() {
        return Ok(Round::Finished(plan));
    }
    let patches: Vec<_> = plan.due().filter_map(|(own, _)| own.next_patch()).cloned().collect();
    if patches.len() < plan.due().count() || plan.clusters().any(|it| it.standing.ends_by_itself())
    {
        return Ok(Round::Waiting);
    }
    if !patches.is_empty() {
        return Err(UpgradeError::NeedsCommit(patches));
    }
    let blocked = plan.clusters().filter(|cluster| cluster.standing == Standing::Blocked);
    Err(UpgradeError::Blocked(blocked.cloned().collect()))
}
