//! [`Upgrader`]: reads the clusters, plans, takes the steps that are due, and repeats.

mod audience;
mod round;
mod run;
mod turns;

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::upgrade::Fleet;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;

use self::round::Round;
use super::backups::Backups;
use super::error::UpgradeError;
use super::graphs::GraphSource;
use super::plan::UpgradePlan;
use super::planner::Upgrade;
use super::progress::Progress;
use super::transfers::Transfers;
use super::turn::Turn;

/// Performs an [`Upgrade`] on a management cluster.
pub struct Upgrader {
    client: Client,
    upgrade: Upgrade,
    graphs: Option<GraphSource>,
    backups: Option<Backups>,
    interval: Duration,
    transfers: Transfers,
    /// `true` if the host keeps `transfers`, so that a turn can leave one unfinished.
    keeps_transfers: bool,
    gate: Option<Gate>,
}

type Gate = Box<dyn Fn() -> BoxFuture<'static, Result<(), String>> + Send + Sync>;

impl Upgrader {
    /// Creates an upgrader that takes no backups, and only knows the graphs in [`Upgrade::policy`].
    /// It asks no update service by itself, so a release that neither these graphs nor the cluster
    /// know is refused as `release-unchecked`. See [`with_graphs`](Self::with_graphs).
    #[must_use]
    pub fn new(client: &Client, upgrade: Upgrade) -> Self {
        Self {
            client: client.clone(),
            upgrade,
            graphs: None,
            backups: None,
            interval: Duration::from_secs(10),
            transfers: Transfers::default(),
            keeps_transfers: false,
            gate: None,
        }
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

    /// Begins no step while `ask` fails, or takes over 20 seconds. Rollouts that have begun go on.
    /// `hcp::gates::Alerts::check` fits here.
    #[must_use]
    pub fn with_gate<F>(mut self, ask: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), String>> + Send + 'static,
    {
        self.gate = Some(Box::new(move || Box::pin(ask())));
        self
    }

    /// Sets the time between two readings of the clusters. The default is 10 seconds.
    #[must_use]
    pub const fn with_interval(mut self, interval: Duration) -> Self {
        self.interval = interval;
        self
    }

    /// Lets backups and downloads continue from one [`turn`](Self::turn) to the next.
    #[must_use]
    pub fn with_transfers(mut self, transfers: &Transfers) -> Self {
        self.transfers = transfers.clone();
        self.keeps_transfers = true;
        self
    }

    /// Does what is due, and returns after about `time` at most. Call it from `reconcile`.
    ///
    /// ```no_run
    /// # use hcp_runbooks as hcp;
    /// # use std::time::Duration;
    /// # use hcp::upgrade::{GraphSource, Transfers, Upgrade, Upgrader};
    /// # async fn example(
    /// #     client: hcp::kube::Client, upgrade: Upgrade, transfers: Transfers,
    /// # ) -> Result<(), hcp::Error> {
    /// let turn = Upgrader::new(&client, upgrade)
    ///     .with_graphs(GraphSource::red_hat())
    ///     .with_transfers(&transfers)
    ///     .turn(Duration::from_secs(10))
    ///     .await?;
    /// println!("{:?}; again after {:?}", turn.status().conditions, turn.again_after());
    /// # Ok(()) }
    /// ```
    ///
    /// All that the next turn must know is on the objects, so any process can take it at once.
    /// It is safe to drop the future at any time.
    ///
    /// Without [`with_transfers`](Self::with_transfers), a backup or a download ends within its
    /// turn, however long it takes. The requests of a turn get at least two seconds.
    ///
    /// # Errors
    /// [`UpgradeError`] if a request or a backup fails, or if the target or the waves do not fit.
    /// The status reports failed and blocked clusters.
    pub async fn turn(&mut self, time: Duration) -> Result<Turn, UpgradeError> {
        let Round { plan, need, created, .. } = Box::pin(self.take_turn(time, None)).await?;
        Ok(Turn::new(plan.as_ref(), need.as_ref(), created, self.interval, SystemClock.now()))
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
        let members = members.concat();
        if self.upgrade.needs_graphs(&members) {
            self.upgrade.policy.graphs = source.load(&members, self.upgrade.target.minor()).await?;
        }
        Ok(())
    }
}

impl fmt::Debug for Upgrader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Upgrader").field("target", &self.upgrade.target).finish_non_exhaustive()
    }
}
