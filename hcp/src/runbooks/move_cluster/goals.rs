//! The state that each step of a move needs on the side that stays: the destination, or the source during an undo.

use hcp_core::conditions::names::hosted_cluster_conditions::AVAILABLE;
use hcp_etcd::{Clock as _, SystemClock};
use kube::api::DynamicObject;
use kube::{Client, ResourceExt as _};

use super::obstacle::was_paused;
use super::sides::{is_cluster, nodes};
use super::way_back::Way;
use super::{Move, MoveCluster, Step, dead_operator};
use crate::runbooks::fitness::{ESSENTIAL, Needs};
use crate::runbooks::journal::Record;
use crate::runbooks::objects::{self, Objects};
use crate::runbooks::refill::ETCD;
use crate::runbooks::workload::stopped_replicas;
use crate::runbooks::{RunbookError, refused};

/// The remedy if the destination has lost its data.
const LOST: &str = "undo the move";
/// The remedy for lost data in the last step, which has no undo.
const LOST_LATE: &str = "delete the Lease hcp-runbook on the destination, restore the newest backup there, and continue the move";
/// The remedy if the source has lost its data on the way back.
const LOST_BACK: &str = "delete the Lease hcp-runbook on the source, scale kube-apiserver up there, restore the newest backup, and release the cluster as in \"Giving a run up by hand\" in the documentation of hcp::runbooks";

impl Step {
    /// Returns `true` if this step trusts the side that stays with the machines, or removes the other side.
    pub(super) const fn needs_everything(self) -> bool {
        matches!(
            self,
            Self::StartPools | Self::RemoveSource | Self::StartChecks | Self::RemoveDestination
        )
    }
}

impl Record<Move> {
    /// Names the side that keeps the cluster.
    pub(super) const fn staying(&self) -> &'static str {
        if self.undo { "source" } else { "destination" }
    }

    /// Returns the state that the control plane must have before this step.
    pub(super) fn needs(&self, step: Step) -> Needs<'_> {
        let starts_api = matches!(
            step,
            Step::StartCluster | Step::RemoveNames | Step::StartSource | Step::Unpause
        );
        if !starts_api && !step.needs_everything() {
            return Needs::default();
        }
        let Move { moved, trial, way, working, .. } = &self.work;
        let is_filled = !self.undo || *way == Way::Refill;
        let revision = if is_filled {
            self.data().ok().map(|data| data.revision)
        } else {
            moved.as_ref().or(trial.as_ref()).map(|backup| backup.revision)
        };
        // Before its first backup, the move has stopped nothing.
        let Some(revision) = revision else { return Needs::default() };
        let remedy = match step {
            _ if self.undo => LOST_BACK,
            Step::RemoveSource => LOST_LATE,
            _ => LOST,
        };
        let needs = Needs::data(revision, remedy);
        if starts_api {
            return needs;
        }
        // The way back cannot cure what was broken before. But it must not remove a destination that may work better.
        let must_work = !self.undo || *way != Way::Early;
        let essential = ESSENTIAL.into_iter().filter(|it| must_work && self.replicas_of(it) > 0);
        Needs {
            members: if is_filled { self.replicas_of(ETCD) } else { 1 },
            writes: true,
            deployments: essential.chain(working.iter().map(String::as_str)).collect(),
            ..needs
        }
    }
}

impl MoveCluster {
    /// Returns the side that keeps the cluster.
    pub(super) const fn staying(&self, record: &Record<Move>) -> &Client {
        if record.undo { &self.source } else { &self.destination }
    }

    /// Returns the side that the cluster leaves.
    pub(super) const fn leaving(&self, record: &Record<Move>) -> &Client {
        if record.undo { &self.destination } else { &self.source }
    }

    /// Returns what is missing until the side that stays serves the cluster and its nodes.
    pub(super) async fn serves_nodes(
        &self,
        record: &Record<Move>,
    ) -> Result<Option<String>, RunbookError> {
        if !record.undo
            && let Some(missing) = self.lacks_deployment(record).await?
        {
            return Ok(Some(missing));
        }
        let side = self.staying(record);
        if let Some(dead) = dead_operator(side, record.staying()).await? {
            return Ok(Some(format!("{dead}; repair the operator")));
        }
        let mut roots = self.roots(side).await?;
        let owner = record.owner()?;
        // The pause of a pool without nodes does no harm.
        let has_nodes = |pool: &DynamicObject| {
            record.work.nodes.get(&pool.name_any()) > Some(&0) || nodes(pool) > 0
        };
        let mut counted = roots.iter().filter(|it| is_cluster(it) || has_nodes(&it.1));
        if let Some((_, root)) = counted.find(|(_, it)| was_paused(it, &owner, SystemClock.now())) {
            return Ok(Some(why_paused(root)));
        }
        roots.retain(|it| !is_cluster(it));
        let pools: Vec<_> = roots.into_iter().map(|(_, pool)| pool).collect();
        match self.missing_nodes(record, &pools).await? {
            None => self.is_available(side, record).await,
            missing => Ok(missing),
        }
    }

    /// Names a Deployment that has worked on the source, and that the destination lacks.
    async fn lacks_deployment(
        &self,
        record: &Record<Move>,
    ) -> Result<Option<String>, RunbookError> {
        let deployments = Objects::new(&self.source, &self.namespace, "apps/v1", "Deployment");
        let mut new = deployments.at(&self.destination).list().await?;
        new.retain(|it| stopped_replicas(it).is_none());
        // The operator that would remove a finalizer on the source is stopped.
        let old = deployments.list().await?.into_iter();
        let old = old.filter(|it| it.metadata.deletion_timestamp.is_none()).map(|it| it.name_any());
        let mut old = old.filter(|it| record.work.working.contains(it));
        Ok(old.find(|name| new.iter().all(|it| it.name_any() != *name)).map(|name| {
            format!("Deployment {name} is missing or stopped on the destination; look at the log of control-plane-operator there; if no operator creates {name}, create it there yourself, or delete it on the source")
        }))
    }

    /// Returns what is missing until the API of the hosted cluster serves from one side.
    pub(super) async fn is_available(
        &self,
        side: &Client,
        record: &Record<Move>,
    ) -> Result<Option<String>, RunbookError> {
        let cluster = self.clusters(side).get(&self.target.name).await?;
        let cluster =
            cluster.filter(|it| it.metadata.deletion_timestamp.is_none()).ok_or_else(|| {
                refused(format!("{} is gone from the side that should serve it", self.target))
            })?;
        Ok(match objects::condition(&cluster, AVAILABLE) {
            Some(found) if found["status"] == "True" => None,
            _ if was_paused(&cluster, &record.owner()?, SystemClock.now()) => {
                Some(why_paused(&cluster))
            }
            Some(available) => {
                let why = available["message"].as_str().filter(|it| !it.is_empty());
                let why = why.unwrap_or("its operator names no reason");
                Some(format!("the cluster is not available: {why}"))
            }
            None => Some("the operator has not looked at the cluster yet".to_owned()),
        })
    }
}

/// Says that a person has paused an object.
fn why_paused(object: &DynamicObject) -> String {
    let until = object.data["spec"]["pausedUntil"].as_str().unwrap_or_default();
    let name = object.name_any();
    format!(
        "somebody has paused {name} (pausedUntil: {until}), so its status is old; unpause {name}"
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::super::STEPS;
    use super::*;
    use crate::runbooks::workload::API_SERVER;

    #[test]
    fn in_each_direction_an_api_needs_the_data_and_a_removal_needs_everything() {
        let backup = from_value(json!({
            "format": 1, "cluster": "clusters/prod", "time": "2026-01-01T00:00:00Z", "cluster_id": "c494b4b56931f010",
            "revision": 7, "keys": 1, "size": 1, "sha256": "ab".repeat(32), "member": "etcd-0",
            "etcd_version": "3.5.33", "encryption_keys": [], "unsaved_keys": [], "file": "a.db",
        }));
        let (moved, working) = (backup.ok(), vec!["router".to_owned()]);
        let work = Move { returned: moved.clone(), moved, working, ..Move::default() };
        let mut record = Record::new(
            String::new(),
            [ETCD, API_SERVER].map(|it| (it.to_owned(), 3)).into(),
            work,
        );
        for (way, members) in
            [(None, 3), (Some(Way::Early), 1), (Some(Way::Own), 1), (Some(Way::Refill), 3)]
        {
            (record.undo, record.work.way) = (way.is_some(), way.unwrap_or_default());
            let steps = if record.undo { record.steps_back() } else { STEPS.into() };
            let steps = steps.iter().map(|(step, _)| *step);
            let serving =
                steps.skip_while(|it| !matches!(it, Step::StartCluster | Step::StartSource));
            let needs: Vec<_> = serving.map(|step| record.needs(step)).collect();
            assert!(needs.iter().all(|it| it.members > 0 && it.data.unwrap().0 >= 7), "{needs:?}");
            let last = needs.last().unwrap();
            assert_eq!((last.members, last.writes), (members, true));
            // The API was not ready before the move.
            let deployments = [API_SERVER, "router"];
            assert_eq!(last.deployments, deployments[usize::from(way == Some(Way::Early))..]);
        }
    }
}
