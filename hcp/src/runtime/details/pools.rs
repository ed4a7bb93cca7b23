//! Reads why node pools wait. This happens only when somebody looks at their cluster, and never for settled pools.

use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::with_time_limit;
use hcp_etcd::{Clock as _, SystemClock};
use hcp_nodepool::diagnosis::{Diagnosis, Observation, Part, State, Unchecked, diagnose};
use hcp_nodepool::kube::observe;
use kube::api::{Api, ListParams};
use kube::core::DeserializeGuard;
use kube::{Client, ResourceExt as _};
use tokio::time::timeout;

use crate::NextAction;
use crate::causes::causes;
use crate::dump::redact;
use crate::pool_diagnosis::redacted;
use crate::runtime::cluster::Cluster;
use crate::runtime::reason::{Reason, Severity};
use crate::runtime::status::{ClusterStatus, PoolStatus, ProblemStatus};
use crate::runtime::task::Error;
use crate::runtime::{command, kubeconfig};

/// The time limit of one step for a page.
const STEP: Duration = Duration::from_secs(2);
/// The time limit of all steps. The script of the page gives up after ten seconds.
const TOTAL: Duration = Duration::from_secs(8);
/// The time limit of one step for a command. It leaves time for both addresses of a hosted cluster.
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
            let connect = async {
                if let Some(hosted) = hosted {
                    return Ok(hosted.clone());
                }
                let clusters = Api::<HostedCluster>::namespaced(
                    management.clone(),
                    &pool.namespace().unwrap_or_default(),
                );
                connect(management, &Cluster::of(&clusters.get(&pool.spec.cluster_name).await?))
                    .await
            };
            conclude(pool, &read(management, Box::pin(connect), &[pool], COMMAND_STEP).await)
        })
    }

    /// A pool that cannot grow has no condition that says so.
    const fn is_settled(&self) -> bool {
        self.is_up_to_date && self.ready == self.wanted
    }
}

/// Gives each pool that is not settled its diagnosis.
pub(super) async fn add(statuses: &mut [PoolStatus], cluster: &Cluster, client: &Client) {
    let mut open: Vec<_> = statuses.iter_mut().filter(|status| !status.is_settled()).collect();
    if open.is_empty() {
        return;
    }
    let client = with_time_limit(client, STEP);
    let names: Vec<_> = open.iter().map(|status| status.name.clone()).collect();
    let found = timeout(TOTAL, diagnoses(&client, cluster, &names)).await;
    let found = found.unwrap_or_else(|_| Err("the API servers take too long to answer".into()));
    for status in &mut open {
        let id = format!("{}/{}", cluster.namespace, status.name);
        status.diagnosis = match &found {
            Ok(all) => all.iter().find(|diagnosis| diagnosis.pool == id).cloned(),
            Err(error) => Some(Diagnosis::unknown(id, redact::text(&causes(&**error)))),
        };
    }
}

/// Adds a problem for each pool that is stuck, or could not be checked. The pause of a cluster holds all its pools, and is shown once.
pub(super) fn add_problems(status: &mut ClusterStatus) {
    if status.problems.iter().any(|problem| problem.reason == Reason::Paused) {
        return;
    }
    for PoolStatus { name, diagnosis, .. } in &status.node_pools {
        let Some(diagnosis) = diagnosis else { continue };
        let severity = match diagnosis.state {
            State::Stuck => Severity::Warning,
            State::Unknown => Severity::Unknown,
            _ => continue,
        };
        status.severity = status.severity.max(severity);
        status.problems.push(ProblemStatus {
            reason: Reason::NodePool,
            severity,
            message: diagnosis.to_string(),
            command: Some(command::inspect_pool(&diagnosis.pool)),
            next_action: Some(NextAction::InspectPool),
            node_pool: Some(name.clone()),
            pause_owner: None,
        });
    }
}

async fn diagnoses(
    client: &Client,
    cluster: &Cluster,
    names: &[String],
) -> Result<Vec<Diagnosis>, Error> {
    let api = Api::<DeserializeGuard<NodePool>>::namespaced(client.clone(), &cluster.namespace);
    let mut pools = Vec::new();
    for name in names {
        // The role of the base may only list, and the namespace may have the pools of a whole fleet.
        let found =
            api.list(&ListParams::default().fields(&format!("metadata.name={name}"))).await?;
        pools.extend(found.into_iter().filter_map(|pool| pool.0.ok()));
    }
    let pools: Vec<_> = pools.iter().collect();
    let seen = read(client, Box::pin(connect(client, cluster)), &pools, STEP).await;
    Ok(pools.into_iter().map(|pool| conclude(pool, &seen)).collect())
}

async fn connect(client: &Client, cluster: &Cluster) -> Result<Client, Error> {
    Ok(Box::pin(kubeconfig::connect(client, cluster)).await?.0)
}

async fn read(
    management: &Client,
    connect: BoxFuture<'_, Result<Client, Error>>,
    pools: &[&NodePool],
    limit: Duration,
) -> Observation {
    let hosted = timeout(limit, connect).await.unwrap_or_else(|_| Err("no answer".into()));
    let hosted = hosted.map(|hosted| with_time_limit(&hosted, limit));
    let mut seen = observe(management, hosted.as_ref().ok(), pools).await;
    let missing = seen.unchecked.iter_mut().find(|unchecked| unchecked.part == Part::HostedCluster);
    if let (Some(Unchecked { why, .. }), Err(error)) = (missing, &hosted) {
        *why = format!("cannot connect to the hosted cluster: {}", causes(&**error));
    }
    seen
}

fn conclude(pool: &NodePool, seen: &Observation) -> Diagnosis {
    redacted(diagnose(pool, seen, SystemClock.now()))
}
