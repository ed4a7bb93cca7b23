//! [`Upgrader`]: reads the clusters, plans, takes the steps that are due, and repeats.

mod run;

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::upgrade::Fleet;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;

use super::backups::Backups;
use super::error::UpgradeError;
use super::graphs::GraphSource;
use super::plan::UpgradePlan;
use super::planner::Upgrade;
use super::progress::Progress;

/// Performs an [`Upgrade`] on a management cluster.
pub struct Upgrader {
    client: Client,
    upgrade: Upgrade,
    graphs: Option<GraphSource>,
    backups: Option<Backups>,
    interval: Duration,
}

impl Upgrader {
    /// Creates an upgrader that takes no backups, and only knows the graphs in [`Upgrade::policy`].
    #[must_use]
    pub fn new(client: &Client, upgrade: Upgrade) -> Self {
        let interval = Duration::from_secs(10);
        Self { client: client.clone(), upgrade, graphs: None, backups: None, interval }
    }

    /// Gets the update graphs from a source. A run gets them again before its steps, so that a new risk stops it.
    #[must_use]
    pub fn with_graphs(mut self, source: GraphSource) -> Self {
        self.graphs = Some(source);
        self
    }

    /// Takes a backup before each step of a control plane.
    #[must_use]
    pub fn with_backups(mut self, backups: Backups) -> Self {
        self.backups = Some(backups);
        self
    }

    /// Sets the time between two readings of the clusters. The default is 10 seconds.
    #[must_use]
    pub const fn with_interval(mut self, interval: Duration) -> Self {
        self.interval = interval;
        self
    }

    /// Reads the clusters and the graphs, and plans. Changes nothing.
    ///
    /// # Errors
    /// [`UpgradeError`] if something cannot be read, or if the target or the waves do not fit.
    pub async fn plan(&mut self) -> Result<UpgradePlan, UpgradeError> {
        let fleet = self.read().await?;
        self.load_graphs(&fleet).await?;
        Ok(self.upgrade.plan(&fleet.clusters().collect::<Vec<_>>(), SystemClock.now())?)
    }

    /// Brings the clusters of a plan to its version, and returns the last plan. It is safe to drop the future at any time.
    ///
    /// # Errors
    /// [`UpgradeError`] at once if a rollout has failed. Blocked clusters and failing requests get the time
    /// [`RolloutPolicy::start`](hcp_core::upgrade::rollout::RolloutPolicy::start) to recover.
    pub async fn run(
        mut self,
        plan: &UpgradePlan,
        mut progress: impl FnMut(&Progress) + Send,
    ) -> Result<UpgradePlan, UpgradeError> {
        self.upgrade.pin(plan);
        run::to_the_end(self, plan, &mut progress).await
    }

    /// Reads one namespace if that is enough, because the user may have no right to the others.
    fn read(&self) -> BoxFuture<'_, Result<Fleet, UpgradeError>> {
        let Upgrade { only, waves, .. } = &self.upgrade;
        let names = only.iter().flatten().chain(waves.waves.iter().flat_map(|it| &it.clusters));
        let namespaces: BTreeSet<_> = names.filter_map(|name| name.split('/').next()).collect();
        Box::pin(async move {
            Ok(match namespaces.first().filter(|_| only.is_some() && namespaces.len() == 1) {
                Some(namespace) => Fleet::read_namespace(&self.client, namespace).await?,
                None => Fleet::read(&self.client).await?,
            })
        })
    }

    async fn load_graphs(&mut self, fleet: &Fleet) -> Result<(), UpgradeError> {
        let Some(source) = &self.graphs else { return Ok(()) };
        let (members, _) = self.upgrade.members(&fleet.clusters().collect::<Vec<_>>())?;
        let minor = self.upgrade.target.minor();
        self.upgrade.policy.graphs = source.load(&members.concat(), minor).await?;
        Ok(())
    }
}

impl fmt::Debug for Upgrader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Upgrader").field("target", &self.upgrade.target).finish_non_exhaustive()
    }
}
