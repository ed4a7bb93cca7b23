//! Reads why node pools wait. This happens only when somebody looks at their cluster, and never for settled pools.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::api::NodePool;
use hcp_etcd::kube::Access;
use hcp_etcd::{Clock as _, SystemClock};
use hcp_nodepool::diagnosis::{Diagnosis, Observation, Part, Unchecked, diagnose};
use hcp_nodepool::kube::observe;
use kube::{Client, ResourceExt as _};
use tokio::time::timeout;

use super::hosted::connect;
use crate::status::cluster::id;
use crate::status::{PoolStatus, Seen};

/// The time limit of one step for a command.
const COMMAND_STEP: Duration = Duration::from_secs(20);

impl PoolStatus {
    /// Reads why a pool waits, as [`hcp_nodepool::kube::diagnose`] does. Without a client of the `hosted` cluster, this tries
    /// the kubeconfig that HyperShift has written. Secrets in messages are redacted.
    #[must_use]
    pub fn diagnose<'a>(
        management: &'a Client,
        hosted: Option<&'a Client>,
        pool: &'a NodePool,
    ) -> BoxFuture<'a, Diagnosis> {
        Box::pin(async move {
            let hosted = if let Some(hosted) = hosted {
                Seen::Read(hosted.clone())
            } else {
                let namespace = pool.namespace().unwrap_or_default();
                let cluster = format!("{namespace}/{}", pool.spec.cluster_name);
                connect(management, &cluster, Access::Auto, COMMAND_STEP).await
            };
            conclude(pool, &read(management, &hosted, &[pool]).await)
        })
    }

    /// A pool that cannot grow has no condition that says so.
    pub(crate) const fn is_settled(&self) -> bool {
        self.is_up_to_date && self.ready == self.wanted
    }
}

/// Returns the diagnosis of each of these pools, by its name.
pub(super) async fn diagnoses(
    client: &Client,
    hosted: &Seen<Client>,
    pools: &[&NodePool],
    limit: Duration,
) -> BTreeMap<String, Diagnosis> {
    let seen = timeout(limit, read(client, hosted, pools)).await;
    let diagnosis = |pool: &NodePool| match &seen {
        Ok(seen) => conclude(pool, seen),
        Err(_) => Diagnosis::unknown(id(pool), "the API servers take too long to answer"),
    };
    pools.iter().map(|pool| (pool.name_any(), diagnosis(pool))).collect()
}

async fn read(management: &Client, hosted: &Seen<Client>, pools: &[&NodePool]) -> Observation {
    let mut seen = observe(management, hosted.get(), pools).await;
    let missing = seen.unchecked.iter_mut().find(|unchecked| unchecked.part == Part::HostedCluster);
    if let (Some(Unchecked { why, .. }), Seen::Failed(error) | Seen::Forbidden(error)) =
        (missing, hosted)
    {
        *why = format!("cannot connect to the hosted cluster: {error}");
    }
    seen
}

fn conclude(pool: &NodePool, seen: &Observation) -> Diagnosis {
    diagnose(pool, seen, SystemClock.now())
}
