//! [`CleanUp`]: removes the old control plane from a management cluster that has come back.

use std::fmt;

use futures_util::FutureExt as _;
use kube::Client;
use serde::{Serialize, Serializer};
use serde_json::json;

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::error::Stopped;
use crate::runbooks::data::location::Location;
use crate::runbooks::data::steps::{Progress, Steps};
use crate::runbooks::engine::step_loop;
use crate::runbooks::procedures::clean_up::decide::{self, RUN, STEPS, sides};
use crate::runbooks::rules::notice::Notice;

/// Removes a hosted cluster from a management cluster that has lost it in a recovery or a move.
///
/// Its instances and hosts go on running for the new control plane. **Run this at once:** the old
/// controllers see no node, and would replace the machines.
///
/// ```no_run
/// # use hcp_runbooks as hcp;
/// # async fn example(old: hcp::kube::Client, new: hcp::kube::Client) -> Result<(), hcp::runbooks::Stopped> {
/// let plan = hcp::runbooks::CleanUp::plan(&old, &new, None, "clusters/prod").await?;
/// println!("{plan}");
/// plan.run(|progress| println!("{progress}")).await?;
/// # Ok(()) }
/// ```
///
/// It has no journal, and changes nothing on the destination. After a kill, plan and run again.
pub struct CleanUp {
    connections: Connections,
    /// `None` if the cluster's roots and namespace are gone from the source.
    notices: Option<Vec<Notice>>,
}

impl CleanUp {
    /// Plans to remove `cluster` from `source`, because `destination` has a newer copy. Changes nothing.
    ///
    /// `hub` is the hub of MCE or ACM, if it is neither of the two.
    ///
    /// # Errors
    /// [`Stopped`] if the destination does not have the same cluster, or has the older copy.
    pub async fn plan(
        source: &Client,
        destination: &Client,
        hub: Option<&Client>,
        cluster: &str,
    ) -> Result<Self, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let mut connections = Connections::without_store(&[source, destination], location);
        connections.set_hub(hub);
        let planned =
            step_loop::attempt(&connections, RUN, |views, now| decide::plan(sides(views, now)));
        let notices = planned.await.map_err(|fault| fault.describe(&connections.location))?;
        Ok(Self { connections, notices })
    }

    /// Returns `true` if the `HostedCluster`, its pools and its control-plane namespace are gone from the source.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        self.notices.is_none()
    }

    /// Stops the old control plane, and removes it once the destination serves the nodes.
    ///
    /// # Errors
    /// [`Stopped`] with the step and what it lacks. After the first step, the source does no harm.
    pub async fn run(self, mut progress: impl FnMut(&Progress<'_>) + Send) -> Result<(), Stopped> {
        let connections = &self.connections;
        let attempt = |step| {
            step_loop::attempt(connections, RUN, move |views, now| {
                decide::decide(step, sides(views, now))
            })
        };
        let ended = step_loop::run_rows(connections, STEPS, attempt, &mut progress).boxed().await;
        ended.map_err(|fault| fault.describe(&connections.location))
    }
}

impl Serialize for CleanUp {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let plan = json!({
            "runbook": "clean-up", "cluster": self.connections.location.target.to_string(),
            "steps": Steps::of(STEPS, 0).steps, "notices": self.notices,
        });
        plan.serialize(to)
    }
}

impl fmt::Display for CleanUp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Location { target, namespace } = &self.connections.location;
        let Some(notices) = &self.notices else {
            return write!(f, "the source has no objects of {target}");
        };
        writeln!(f, "remove the old copy of {target} from the source")?;
        Steps::of(STEPS, 0).fmt(f)?;
        notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        write!(
            f,
            "Namespace {namespace} is deleted with the old etcd, which may have writes that the destination \
             lacks. If you need them, first take a backup into another store. This has no undo."
        )
    }
}

impl fmt::Debug for CleanUp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CleanUp")
            .field("location", &self.connections.location)
            .finish_non_exhaustive()
    }
}
