//! Finds the objects that somebody has deleted on the side that should keep the cluster.
//!
//! A stopped control plane does not act on a deletion. Its start would then end computers, or remove the control plane itself.

use kube::api::DynamicObject;
use kube::{Client, ResourceExt as _};

use super::{HYPERSHIFT, Move, MoveCluster, Step};
use crate::runbooks::journal::Record;
use crate::runbooks::objects::{self, Graph, Objects};
use crate::runbooks::{BY_HAND, RunbookError, refused};

const PLANE: &str = "HostedControlPlane";

impl MoveCluster {
    /// Refuses to start an API on a side that is being removed. Steps that trust that side also need the cluster and all its pools.
    pub(super) async fn refuse_deleted(
        &self,
        record: &Record<Move>,
        step: Step,
    ) -> Result<(), RunbookError> {
        let is_trusted = step.needs_everything() && record.work.has_machines;
        let needed = if is_trusted { self.needed(record) } else { Vec::new() };
        let found = self.objects_on(self.staying(record)).await?;
        let namespace = self.namespace_on(self.staying(record)).await?;
        // Kubernetes begins to delete the contents of a namespace only after some seconds.
        let dying = namespace.filter(|it| it.metadata.deletion_timestamp.is_some());
        let gone = deleted(&found, &needed, |kind| [PLANE, "Cluster"].contains(&kind));
        let Some(gone) = gone.or_else(|| dying.map(|it| format!("namespace {}", it.name_any())))
        else {
            return Ok(());
        };
        let side = record.staying();
        let other_way =
            if record.undo { "run the move with `abandoning_undo`" } else { "undo the move" };
        let again = "create the pool again there, with 0 replicas if you do not need it; or ";
        let again = if gone.starts_with("NodePool") { again } else { "" };
        Err(refused(format!(
            "{gone} is missing or being deleted on the {side}, which should keep the cluster; {again}{other_way}; if that is refused, {BY_HAND}"
        )))
    }

    /// Refuses to go back to a stopped source on which somebody has deleted the cluster or machines.
    pub(super) async fn refuse_deleted_on_source(
        &self,
        record: &Record<Move>,
    ) -> Result<(), RunbookError> {
        let mut needed = self.needed(record);
        // If no controller has run, the computer of a missing Machine still runs, and only the destination knows it.
        if self.generation(&self.source).await? == record.work.generation {
            needed.extend(record.work.machines.iter().map(|name| ("Machine", name.as_str())));
        }
        let found = self.objects_on(&self.source).await?;
        let Some(gone) = deleted(&found, &needed, |kind| kind != "NodePool") else { return Ok(()) };
        let option = if record.undo { " with `abandoning_undo`" } else { "" };
        Err(refused(format!(
            "somebody has deleted {gone} on the source, whose start would end or forget machines; there is no way back, so run the move to its end{option}, or {BY_HAND}"
        )))
    }

    /// Returns `true` if somebody has deleted the `HostedControlPlane` of the source.
    pub(super) async fn has_lost_plane(&self) -> Result<bool, RunbookError> {
        let plane = self.planes(&self.source).get(&self.target.name).await?;
        Ok(plane.is_none_or(|it| it.metadata.deletion_timestamp.is_some()))
    }

    pub(super) fn planes(&self, side: &Client) -> Objects {
        Objects::new(side, &self.namespace, HYPERSHIFT, PLANE)
    }

    /// Returns the kinds and names of the cluster. Its pools count once the destination has copies of their machines.
    fn needed<'a>(&'a self, record: &'a Record<Move>) -> Vec<(&'a str, &'a str)> {
        let Move { has_machines, nodes, .. } = &record.work;
        let pools = nodes.keys().filter(|_| *has_machines).map(|name| ("NodePool", name.as_str()));
        let cluster = ["HostedCluster", PLANE].map(|kind| (kind, self.target.name.as_str()));
        cluster.into_iter().chain(pools).collect()
    }

    async fn objects_on(&self, side: &Client) -> Result<Graph, RunbookError> {
        let machines = objects::machines(side, &self.namespace).await?;
        Ok([self.roots(side).await?, self.planes(side).graph().await?, machines].concat())
    }
}

/// Returns a `needed` object that is missing or being deleted, or else an object of a vital kind that is being deleted.
fn deleted(
    found: &Graph,
    needed: &[(&str, &str)],
    is_vital: impl Fn(&str) -> bool,
) -> Option<String> {
    let is_dying = |it: &DynamicObject| it.metadata.deletion_timestamp.is_some();
    let is_gone =
        |(kind, name): &&(&str, &str)| objects::find(found, kind, name).is_none_or(is_dying);
    if let Some((kind, name)) = needed.iter().find(is_gone) {
        return Some(format!("{kind} {name}"));
    }
    let (kind, it) =
        found.iter().find(|(kind, it)| is_dying(it) && is_vital(&kind.resource.kind))?;
    Some(format!("{} {}", kind.resource.kind, it.name_any()))
}
