//! One round: reads the clusters, plans, and writes what is due. Slow work is left to the caller.

use std::collections::BTreeMap;
use std::time::Duration;

use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::rollout::RolloutState;
use hcp_core::upgrade::{Cluster, Step, UpgradeRecord};
use hcp_core::with_time_limit;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;

use super::Upgrader;
use super::audience::Audience;
use crate::upgrade::error::UpgradeError;
use crate::upgrade::marks::{self, HANDED_OVER};
use crate::upgrade::plan::{ClusterPlan, Standing, UpgradePlan, Wait};
use crate::upgrade::progress::Progress;
use crate::upgrade::transfers::{Delivered, Need};
use crate::upgrade::write::{Change, mark_failure, unmark_pools, write, write_pool};

const WRITE_TIMEOUT: Duration = Duration::from_secs(60);
const GATE_TIMEOUT: Duration = Duration::from_secs(20);

/// The result of a round.
pub(super) struct Round {
    /// The plan after the writes, or `None` if it needs graphs first.
    pub(super) plan: Option<UpgradePlan>,
    /// The transfer for which the next step waits.
    pub(super) need: Option<Need>,
    /// The time at which the newest of the chosen clusters was created.
    pub(super) created: Timestamp,
    pub(super) has_taken_a_step: bool,
}

pub(super) type Clusters<'a> = BTreeMap<String, Cluster<'a>>;

impl Upgrader {
    /// A run has an audience. Without one, marks on the objects take the place of a person's memory.
    pub(super) async fn round(
        &mut self,
        mut audience: Option<&mut Audience<'_>>,
    ) -> Result<Round, UpgradeError> {
        let fleet = self.read().await?;
        let now = SystemClock.now();
        let all: Vec<_> = fleet.clusters().collect();
        let clusters: Clusters<'_> = all.iter().map(|own| (own.name(), own.clone())).collect();
        // In a large fleet, clusters are deleted during a run.
        if let (Some(only), Some(_)) = (&mut self.upgrade.only, &audience) {
            only.retain(|name| clusters.contains_key(name));
        }
        let members = self.upgrade.members(&all)?.0.concat();
        let missing_graphs = self.use_graphs(&members);
        let mut round =
            Round { plan: None, need: None, created: newest(&members), has_taken_a_step: false };
        // A run still has the graphs of its first plan.
        if missing_graphs.is_some() && audience.is_none() {
            return Ok(Round { need: missing_graphs, ..round });
        }

        let mut plan = self.upgrade.plan(&all, now)?;
        self.ask_gate(&mut plan).await;
        match audience.as_deref_mut() {
            Some(audience) => audience.reporter.tell_changes(&plan),
            None => self.mark_failures(&plan, &clusters).await?,
        }
        self.record_ends(&plan, &clusters).await?;
        let mut records = BTreeMap::new();
        for (own, step) in plan.all_due() {
            let cluster = &clusters[&own.cluster];
            if is_handed_over(cluster, own, step, audience.as_deref()) {
                continue;
            }
            round.need = missing_graphs.clone().or_else(|| self.missing_backup(own, step));
            if round.need.is_some() {
                break;
            }
            let record = self.upgrade.pools.is_none().then(|| record_for(own, step, &plan, now));
            self.begin(cluster, own, step, record.as_ref(), audience.as_deref_mut()).await?;
            records.insert(own.cluster.clone(), record);
        }
        self.abandon_backups(&plan, round.need.as_ref());
        if let Some(audience) = audience.filter(|_| round.need.is_none()) {
            audience.explain_rollouts(&self.client, &plan, &clusters, now).await?;
        }
        round.has_taken_a_step = !records.is_empty();
        show_steps(&mut plan, records);
        Ok(Round { plan: Some(plan), ..round })
    }

    /// Lets all due steps wait while the gate is closed.
    async fn ask_gate(&self, plan: &mut UpgradePlan) {
        let Some(ask) = self.gate.as_ref().filter(|_| plan.all_due().next().is_some()) else {
            return;
        };
        let late = |_| {
            Err(format!(
                "the configured health check (such as a check for alerts) has timed out after {} \
                seconds; it is tried again before the next upgrade step",
                GATE_TIMEOUT.as_secs()
            ))
        };
        let Err(why) = tokio::time::timeout(GATE_TIMEOUT, ask()).await.unwrap_or_else(late) else {
            return;
        };
        let clusters = plan.waves.iter_mut().flat_map(|wave| &mut wave.clusters);
        for own in clusters.filter(|own| own.standing == Standing::Due) {
            own.standing = Standing::Waiting { reason: Wait::Gate(why.clone()) };
        }
    }

    /// Puts recent graphs into the policy, or says that they are needed.
    fn use_graphs(&mut self, members: &[Cluster<'_>]) -> Option<Need> {
        let source = self.graphs.as_ref().filter(|_| self.upgrade.needs_graphs(members))?;
        let request = source.request(members, self.upgrade.target.minor());
        let need = Need::Graphs(request);
        let Some(Delivered::Graphs(graphs)) = self.transfers.result(&need) else {
            return Some(need);
        };
        self.upgrade.policy.graphs = graphs.to_vec();
        None
    }

    fn missing_backup(&self, own: &ClusterPlan, step: &Step) -> Option<Need> {
        let is_wanted = self.backups.is_some() && step.node_pool.is_none();
        let need = Need::Backup { cluster: own.cluster.clone(), step: step.clone() };
        (is_wanted && self.transfers.result(&need).is_none()).then_some(need)
    }

    fn abandon_backups(&self, plan: &UpgradePlan, wanted: Option<&Need>) {
        // A long backup only pauses for new graphs.
        if matches!(wanted, Some(Need::Graphs(_))) {
            return;
        }
        self.transfers.abandon(|need| match need {
            Need::Backup { cluster, .. } => {
                Some(need) != wanted && plan.clusters().any(|own| own.cluster == *cluster)
            }
            Need::Graphs(_) => false,
        });
    }

    async fn mark_failures(
        &self,
        plan: &UpgradePlan,
        clusters: &Clusters<'_>,
    ) -> Result<(), UpgradeError> {
        for own in plan.clusters() {
            let cluster = &clusters[&own.cluster];
            if let (Standing::Failed { node_pool, .. }, Ok(object)) =
                (&own.standing, cluster.hosted_cluster)
            {
                let pool = cluster.node_pools.iter().find(|pool| pool.metadata.name == *node_pool);
                mark_failure(&self.writer(), object, pool.copied()).await?;
            }
        }
        Ok(())
    }

    /// The soak of a wave counts from these times.
    async fn record_ends(
        &self,
        plan: &UpgradePlan,
        clusters: &Clusters<'_>,
    ) -> Result<(), UpgradeError> {
        for own in plan.clusters().filter(|own| own.is_under_way()) {
            let cluster = &clusters[&own.cluster];
            if let (Standing::Finished { at }, Some(mut record), Ok(object)) =
                (&own.standing, own.record.clone(), cluster.hosted_cluster)
            {
                record.finished = Some(*at);
                unmark_pools(&self.writer(), cluster).await?;
                write(&self.writer(), cluster, object, &record, Change::Nothing).await?;
            }
        }
        Ok(())
    }

    async fn begin(
        &self,
        cluster: &Cluster<'_>,
        own: &ClusterPlan,
        step: &Step,
        record: Option<&UpgradeRecord>,
        audience: Option<&mut Audience<'_>>,
    ) -> Result<(), UpgradeError> {
        let object =
            cluster.hosted_cluster.map_err(|_| UpgradeError::Blocked(vec![own.clone()]))?;
        let name = own.cluster.clone();
        let (change, progress) = match own.next_patch().cloned() {
            Some(patch) => (Change::HandOver(step), Progress::HandedOver { cluster: name, patch }),
            None => (Change::Image(step), Progress::Began { cluster: name, step: step.clone() }),
        };
        match record {
            Some(record) => write(&self.writer(), cluster, object, record, change).await?,
            None => write_pool(&self.writer(), cluster, change).await?,
        }
        match audience {
            Some(audience) => {
                audience.handed_over.extend(own.next_patch().cloned());
                audience.reporter.tell(&progress);
            }
            None => progress.log(),
        }
        Ok(())
    }

    fn writer(&self) -> Client {
        with_time_limit(&self.client, WRITE_TIMEOUT)
    }
}

/// Returns `true` if a step only waits for its commit. Each new run hands it over again, with a
/// new backup, because a person is about to commit it.
fn is_handed_over(
    cluster: &Cluster<'_>,
    own: &ClusterPlan,
    step: &Step,
    audience: Option<&Audience<'_>>,
) -> bool {
    own.next_patch().is_some_and(|patch| match audience {
        Some(audience) => audience.handed_over.contains(patch),
        None => {
            own.is_under_way()
                && (step.node_pool.is_some() || marks::is_on(HANDED_OVER, cluster, step))
        }
    })
}

fn record_for(own: &ClusterPlan, step: &Step, plan: &UpgradePlan, now: Timestamp) -> UpgradeRecord {
    let from = own.version.as_ref().unwrap_or(&step.from);
    let begun = own.record.clone().filter(|_| own.is_under_way());
    begun.unwrap_or_else(|| UpgradeRecord::new(from.clone(), plan.version.clone(), now))
}

/// Brings a plan up to date with the steps that were taken, by the names of their clusters.
fn show_steps(plan: &mut UpgradePlan, mut records: BTreeMap<String, Option<UpgradeRecord>>) {
    for own in plan.waves.iter_mut().flat_map(|wave| &mut wave.clusters) {
        let Some(record) = records.remove(&own.cluster) else { continue };
        own.record = record;
        if own.next_patch().is_none()
            && let Some(step) = own.steps.first_mut()
        {
            step.in_progress = true;
            let node_pool = step.node_pool.clone();
            own.standing = Standing::Rolling { node_pool, rollout: RolloutState::NotStarted };
        }
    }
}

fn newest(clusters: &[Cluster<'_>]) -> Timestamp {
    let objects = clusters.iter().filter_map(|cluster| cluster.hosted_cluster.ok());
    let times = objects.filter_map(|object| object.metadata.creation_timestamp.as_ref());
    times.map(|time| time.0).max().unwrap_or(Timestamp::UNIX_EPOCH)
}
