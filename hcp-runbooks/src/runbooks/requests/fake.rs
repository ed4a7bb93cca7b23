//! [`FakeCluster`]: a hosted cluster without servers, for the tests of your controller.

mod server;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;

use hcp_core::NameError;
use hcp_etcd::backup::{Backup, BackupStore};
use kube::Client;
use object_store::memory::InMemory;
use serde_json::{from_value, json};

use self::server::Server;
use super::runs::Runs;
use crate::runbooks::adapter::process::Process;
use crate::runbooks::data::location::Location;
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::model::shared::SharedWorld;
use crate::runbooks::model::world::{DESTINATION, SOURCE, World};

/// A hosted cluster with one backup, its management cluster, and an empty second one.
///
/// Give your controller its [`client`](Self::client), [`store`](Self::store) and [`runs`](Self::runs).
/// Turns then make the real decisions, and write the real journal, but act on a model. They never
/// sleep. Only [`Once::turn`](crate::runbooks::Once::turn) knows the model; a `plan` does not.
///
/// ```
/// # use hcp_runbooks as hcp;
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use std::time::Duration;
///
/// let fake = hcp::runbooks::FakeCluster::new("clusters/prod")?;
/// let runs = fake.runs();
/// let request = || hcp::restore(&fake.client(), "clusters/prod", &fake.store()).once("job-1");
/// while request().turn(&runs, Duration::from_secs(10)).await?.again_after().is_some() {}
///
/// let turn = request().turn(&fake.runs(), Duration::from_secs(10)).await?; // another process
/// assert_eq!(turn.status(None).phase, hcp::runbooks::RunPhase::Finished);
/// assert_eq!(fake.restores(), 1);
/// # Ok(()) }
/// ```
pub struct FakeCluster {
    world: SharedWorld,
    servers: [Server; 2],
    store: BackupStore,
}

impl FakeCluster {
    /// Creates a healthy cluster with this name, such as `clusters/prod`.
    ///
    /// # Errors
    /// [`NameError`] if no cluster can have the name.
    pub fn new(cluster: &str) -> Result<Self, NameError> {
        let mut world = World::new();
        world.views.location = Location::parse(cluster)?;
        // The model does not see whether the caller's store has recipients.
        *world.views.sites[SOURCE].keeps_secrets = true;
        let mut backup = Backup::clone(&world.store[0].0);
        cluster.clone_into(&mut backup.cluster);
        world.views.sites[SOURCE].backups[0] = backup.clone();
        world.store[0].0 = Arc::new(backup);
        let world = SharedWorld::new(world);
        Ok(Self {
            servers: [SOURCE, DESTINATION].map(|side| Server::new(world.clone(), side)),
            store: BackupStore::new(Arc::new(InMemory::new())),
            world,
        })
    }

    /// Returns a client of the management cluster. Call this in a Tokio runtime.
    ///
    /// You can create, get, replace, merge-patch and delete your own objects with it. It cannot list
    /// or watch, checks nothing, and does not show the objects of the hosted cluster.
    #[must_use]
    pub fn client(&self) -> Client {
        self.servers[SOURCE].client()
    }

    /// Returns such a client for the destination of a move or a recovery.
    #[must_use]
    pub fn destination(&self) -> Client {
        self.servers[DESTINATION].client()
    }

    /// Returns the store to give to a runbook. Only the model has its backups, so it lists none.
    #[must_use]
    pub fn store(&self) -> BackupStore {
        self.store.clone()
    }

    /// Returns the state of a new process. Earlier processes count as killed long enough ago.
    #[must_use]
    pub fn runs(&self) -> Runs {
        self.servers.iter().for_each(Server::expire_leases);
        let mut process = Process::new();
        process.world = Some(self.world.clone());
        Runs::of(process)
    }

    /// Returns the id of the backup, unless you have deleted it.
    #[must_use]
    pub fn backup(&self) -> Option<String> {
        let world = self.world.lock();
        let mut backups = world.views.sites.iter().flat_map(|side| side.backups.iter());
        backups.next().map(|backup| backup.id().to_owned())
    }

    /// Returns how often etcd has got the data of a backup, without the restores that were undone.
    #[must_use]
    pub fn restores(&self) -> usize {
        self.world.lock().hidden.iter().map(|side| side.replaced.len()).sum()
    }

    /// Returns `true` if the API of the hosted cluster serves, on either management cluster.
    #[must_use]
    pub fn serves(&self) -> bool {
        let world = self.world.lock();
        world.serves(SOURCE) || world.serves(DESTINATION)
    }

    /// Begins or ends a rollout of etcd. Meanwhile, a run that has not begun is `Waiting`.
    pub fn set_rolling_out(&self, is_rolling_out: bool) {
        let mut world = self.world.lock();
        let etcd = world.views.sites[SOURCE].workload(ETCD);
        etcd.updated = if is_rolling_out { 1 } else { etcd.replicas };
    }

    /// With `false`, each request to the management clusters fails, and so does the first turn.
    pub fn set_reachable(&self, is_reachable: bool) {
        self.servers.iter().for_each(|server| server.set_reachable(is_reachable));
    }

    /// Deletes the backup. A restore is then `Refused`.
    pub fn delete_backup(&self) {
        self.world.lock().views.sites.iter_mut().for_each(|side| side.backups.clear());
    }

    /// Destroys the data of etcd. After the step "start etcd", this makes a run `Stuck`.
    pub fn destroy_data(&self) {
        let mut world = self.world.lock();
        world.wipe(SOURCE);
        world.wipe(DESTINATION);
    }

    /// Takes a whole backup, and destroys the management cluster. Recover on the [`destination`](Self::destination).
    #[expect(clippy::missing_panics_doc, reason = "the manifest is valid")]
    pub fn lose_management_cluster(&self) {
        let mut world = self.world.lock();
        let mut manifest = json!(*world.store[0].0);
        manifest["format"] = 2.into();
        manifest["attachment"] = json!({
            "size": 1, "sha256": manifest["sha256"], "zstd": false, "age_recipients": ["age1"],
            "saved_keys": [],
        });
        let backup: Backup = from_value(manifest).expect("a valid manifest");
        world.lose_source(&Arc::new(backup));
    }
}

impl fmt::Debug for FakeCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let location = &self.world.lock().views.location;
        f.debug_struct("FakeCluster").field("location", location).finish_non_exhaustive()
    }
}
