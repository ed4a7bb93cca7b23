//! [`SharedWorld`]: the model in the place of the adapters, below the real driver.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;

use super::attempt::{Exit, attempt};
use super::world::World;
use crate::runbooks::data::decision::{Decision, EngineRequest, Views};
use crate::runbooks::data::error::{Fault, RunbookError};

#[derive(Clone)]
pub(crate) struct SharedWorld(Arc<Mutex<World>>);

impl SharedWorld {
    pub(crate) fn new(world: World) -> Self {
        Self(Arc::new(Mutex::new(world)))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes one attempt. Time passes only when it waits.
    pub(crate) fn attempt<T>(
        &self,
        cluster: &str,
        run: &str,
        decide: impl Fn(&Views, Timestamp) -> Decision<T>,
    ) -> Result<T, Fault> {
        let mut world = self.lock();
        let own = world.views.location.target.to_string();
        if cluster != own {
            let problem = format!("the fake has no cluster {cluster}; use {own}");
            return Err(RunbookError::BadArgument(problem).into());
        }
        match attempt(&mut world, run, decide, &mut |_, _| false) {
            Ok(done) => Ok(done),
            Err(Exit::Stopped(EngineRequest::Refuse(refusals))) => Err(Fault::Refused(refusals)),
            Err(Exit::Stopped(EngineRequest::Wait(wait))) => {
                world.tick();
                Err(Fault::Waiting(wait))
            }
            Err(_) => {
                world.tick();
                Err(RunbookError::Etcd("a part of the fake does not answer".into()).into())
            }
        }
    }

    pub(crate) fn backup(&self, id: &str) -> Option<Backup> {
        let world = self.lock();
        let mut backups = world.views.sites.iter().flat_map(|side| side.backups.iter());
        backups.find(|backup| backup.id() == id).cloned()
    }
}
