//! Plans and runs a [`SafeRemedy`]. A remedy needs no journal: after a kill, run it again.

use std::fmt;
use std::time::Duration;

use kube::Client;
use serde::Serialize;
use tokio::time::Instant;

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::decision::{Decision, SideReader};
use crate::runbooks::data::error::{Fault, Stopped};
use crate::runbooks::data::location::{Location, Side};
use crate::runbooks::data::reason::Reason;
use crate::runbooks::engine::step_loop;
use crate::runbooks::procedures::safe_remedy::decide;
use crate::runbooks::procedures::safe_remedy::kind::SafeRemedy;

/// The longest wait for an operator, or for etcd.
const PATIENCE: Duration = Duration::from_secs(10 * 60);

/// The changes that a [`SafeRemedy`] would make now. Prints as a list.
#[derive(Serialize)]
pub struct RemedyPlan {
    #[serde(skip)]
    connections: Connections,
    #[serde(skip)]
    remedy: SafeRemedy,
    changes: Vec<String>,
}

impl SafeRemedy {
    /// Checks the condition of the remedy. Changes nothing.
    ///
    /// # Errors
    /// [`Stopped`] if the remedy would do harm, or the cluster cannot be read.
    pub async fn plan(
        self,
        client: &Client,
        cluster: impl fmt::Display,
    ) -> Result<RemedyPlan, Stopped> {
        let location = Location::parse(&cluster.to_string()).map_err(Stopped::bad_name)?;
        let connections = Connections::without_store(&[client], location);
        let changes = until(&connections, |reader| decide::changes(&self, reader)).await?;
        Ok(RemedyPlan {
            connections,
            remedy: self,
            changes: changes.iter().map(ToString::to_string).collect(),
        })
    }
}

impl RemedyPlan {
    /// Checks the condition again, and makes the changes that are safe now. Returns the work that is left.
    ///
    /// # Errors
    /// Those of [`SafeRemedy::plan`], and the failure of a change.
    pub async fn run(self) -> Result<Vec<Reason>, Stopped> {
        let Self { connections, remedy, .. } = &self;
        // The caller may have waited so long that each heartbeat would look too old.
        connections.forget_old_heartbeats().await;
        let changes = until(connections, |reader| decide::changes(remedy, reader)).await?;
        until(connections, |reader| reader.apply_all(changes.clone())).await?;
        let left = until(connections, |reader| decide::finish(remedy, reader)).await?;
        Ok(left.iter().map(|work| work.describe(&connections.location)).collect())
    }
}

/// Repeats a decision while it waits.
async fn until<T: Send>(
    connections: &Connections,
    decide: impl Fn(SideReader<'_>) -> Decision<T> + Send + Sync,
) -> Result<T, Stopped> {
    let begun = Instant::now();
    loop {
        match step_loop::attempt(connections, "", |views, now| {
            decide(views.reader(Side::Only, now))
        })
        .await
        {
            Err(Fault::Waiting(_)) if begun.elapsed() < PATIENCE => {
                connections.process.rest().await;
            }
            ended => return ended.map_err(|fault| fault.describe(&connections.location)),
        }
    }
}

impl fmt::Display for RemedyPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "changes for {}:", self.connections.location.target)?;
        self.changes.iter().try_for_each(|change| writeln!(f, "  {change}"))?;
        f.write_str(match self.remedy {
            _ if self.changes.is_empty() => "  none",
            SafeRemedy::ReleaseMachines => "Machines without a ready Node stay paused.",
            SafeRemedy::AdoptMachine(_) => "The NodePool manages this Machine again.",
            SafeRemedy::ReplaceMachine(_) => "If the instance still exists, it is TERMINATED. Its NodePool starts a new instance.",
            SafeRemedy::ConfirmNodeOff(_) => "No program can check that the node is switched off. If it still runs, its volumes can be damaged.",
            SafeRemedy::ReplaceVolume(_) => "The member gets a new, empty volume. The unfinished \
                restore writes the backup's data to that volume when it continues.",
            SafeRemedy::RenewEtcdCertificates => "All members of etcd and all API servers restart with the new certificates, so the API is down meanwhile.",
        })
    }
}

impl fmt::Debug for RemedyPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemedyPlan").field("changes", &self.changes).finish_non_exhaustive()
    }
}
