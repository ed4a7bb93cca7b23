//! [`Audience`]: the person who watches a run.

use std::collections::BTreeMap;

use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::Cluster;
use hcp_nodepool::kube::diagnose;
use kube::Client;

use crate::upgrade::error::UpgradeError;
use crate::upgrade::gitops::GitPatch;
use crate::upgrade::plan::{ClusterPlan, Standing, UpgradePlan};
use crate::upgrade::progress::Reporter;

/// The person who watches a run, and what they know already.
pub(super) struct Audience<'a> {
    pub(super) reporter: Reporter<'a>,
    pub(super) handed_over: Vec<GitPatch>,
}

impl Audience<'_> {
    /// Reports what holds the rolling pools up. Returns an error for a failed rollout.
    pub(super) async fn explain_rollouts(
        &mut self,
        client: &Client,
        plan: &UpgradePlan,
        clusters: &BTreeMap<String, Cluster<'_>>,
        now: Timestamp,
    ) -> Result<(), UpgradeError> {
        for ClusterPlan { cluster, standing, .. } in plan.clusters() {
            let (Standing::Rolling { node_pool, .. } | Standing::Failed { node_pool, .. }) =
                standing
            else {
                continue;
            };
            let pool =
                clusters[cluster].node_pools.iter().find(|pool| pool.metadata.name == *node_pool);
            let diagnosis = match pool {
                Some(pool) => Some(diagnose(client, None, pool, now).await),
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
