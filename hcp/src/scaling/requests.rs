//! Reads and patches the pools of a plan, and looks at their machines until the end.

use std::time::Duration;

use hcp_core::api::NodePool;
use hcp_core::{ClusterName, list_in_pages, with_time_limit};
use hcp_etcd::{Clock as _, SystemClock};
use hcp_nodepool::kube::observe;
use kube::api::{Api, ApiResource, DynamicObject, ListParams, Patch, PatchParams};
use kube::{Client, ResourceExt as _};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::error::ScaleError;
use super::plan::{Goal, PoolChange, ScalePlan};
use super::proof::{ScaleReport, Standing};
use crate::causes::causes;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// The time between two looks doubles from the first of these to the second.
const FIRST_INTERVAL: Duration = Duration::from_millis(250);
const MAX_INTERVAL: Duration = Duration::from_secs(5);
/// The number of conflicts after which a patch is given up.
const MAX_CONFLICTS: usize = 5;

impl ScalePlan {
    /// Reads and plans all pools of a cluster. Changes nothing.
    ///
    /// # Errors
    /// [`ScaleError`] if the cluster has no pool, or if one of its pools cannot be read.
    pub async fn of_cluster(
        client: &Client,
        cluster: &ClusterName,
        goal: &Goal,
    ) -> Result<Self, ScaleError> {
        let namespace = cluster.namespace();
        // Without a type, a broken pool of another cluster does not fail the list.
        let resource = ApiResource::erase::<NodePool>(&());
        let client = with_time_limit(client, REQUEST_TIMEOUT);
        let objects = Api::<DynamicObject>::namespaced_with(client, namespace, &resource);
        let own = |pool: DynamicObject| {
            (pool.data["spec"]["clusterName"] == cluster.name()).then_some(pool)
        };
        let found = list_in_pages(&objects, &ListParams::default(), own).await;
        let found =
            found.map_err(ScaleError::request(format!("list the NodePools in {namespace}")))?;
        if found.is_empty() {
            return Err(ScaleError::NoPools(cluster.clone()));
        }
        let plan = |object: &DynamicObject| {
            let pool = serde_json::from_value(json!(object)).map_err(|cause| {
                ScaleError::Unreadable { pool: format!("{namespace}/{}", object.name_any()), cause }
            })?;
            PoolChange::plan(&pool, goal, SystemClock.now())
        };
        Ok(Self { pools: found.iter().map(plan).collect::<Result<_, _>>()? })
    }

    /// Reads and plans one pool. Changes nothing.
    ///
    /// # Errors
    /// [`ScaleError`] if the pool cannot be read.
    pub async fn of_pool(
        client: &Client,
        namespace: &str,
        name: &str,
        goal: &Goal,
    ) -> Result<Self, ScaleError> {
        Ok(Self { pools: vec![read_and_plan(client, namespace, name, goal).await?] })
    }

    /// Waits until each pool has a final verdict, or until the time is over. Returns the last
    /// report, and gives `progress` each earlier one that is new. Failed requests are repeated.
    ///
    /// This needs `get` for `nodepools`, and the permissions of [`observe`] in the management
    /// cluster.
    pub async fn wait(
        &self,
        client: &Client,
        limit: Duration,
        mut progress: impl FnMut(&ScaleReport) + Send,
    ) -> ScaleReport {
        let begun = Instant::now();
        let mut interval = FIRST_INTERVAL;
        let mut last = None;
        loop {
            let report = Box::pin(self.look(client)).await;
            let left = limit.saturating_sub(begun.elapsed());
            if !report.is_open() || left.is_zero() {
                return report;
            }
            if last.as_ref() != Some(&report) {
                progress(&report);
            }
            last = Some(report);
            sleep(interval.min(left)).await;
            interval = MAX_INTERVAL.min(2 * interval);
        }
    }

    async fn look(&self, client: &Client) -> ScaleReport {
        let mut read = Vec::new();
        for change in &self.pools {
            read.push(pools(client, &change.namespace).get_opt(&change.name).await);
        }
        let present: Vec<_> = read.iter().flatten().flatten().collect();
        let seen = observe(client, None, &present).await;
        let now = SystemClock.now();
        let reports = self.pools.iter().zip(&read).map(|(change, pool)| match pool {
            Ok(pool) => change.judge(pool.as_ref(), &seen, now),
            Err(error) => change.report(Standing::Unread { why: causes(error) }),
        });
        ScaleReport { pools: reports.collect() }
    }
}

impl PoolChange {
    /// Sends the patch, and returns `false` if the pool needs none.
    ///
    /// The operator often writes to a pool. After such a conflict, this plans the pool again, so
    /// that the record has the values that the patch really replaces.
    ///
    /// # Errors
    /// [`ScaleError`] if the patch is refused, or if another pool has taken the name.
    pub async fn apply(&mut self, client: &Client) -> Result<bool, ScaleError> {
        let pools = pools(client, &self.namespace);
        let mut conflicts = 0;
        while let Some(patch) = &self.patch {
            let sent = pools.patch(&self.name, &PatchParams::default(), &Patch::Merge(patch)).await;
            let failed = ScaleError::request(format!("scale NodePool {}", self.id()));
            match sent.map(drop) {
                Err(kube::Error::Api(status))
                    if status.code == 409 && conflicts < MAX_CONFLICTS =>
                {
                    conflicts += 1;
                }
                sent => return sent.map(|()| true).map_err(failed),
            }
            let again = read_and_plan(client, &self.namespace, &self.name, &self.goal).await?;
            if again.uid != self.uid {
                return Err(ScaleError::Replaced { pool: self.id() });
            }
            *self = again;
        }
        Ok(false)
    }
}

async fn read_and_plan(
    client: &Client,
    namespace: &str,
    name: &str,
    goal: &Goal,
) -> Result<PoolChange, ScaleError> {
    let pool = pools(client, namespace).get(name).await;
    let pool = pool.map_err(ScaleError::request(format!("read NodePool {namespace}/{name}")))?;
    PoolChange::plan(&pool, goal, SystemClock.now())
}

fn pools(client: &Client, namespace: &str) -> Api<NodePool> {
    Api::namespaced(with_time_limit(client, REQUEST_TIMEOUT), namespace)
}
