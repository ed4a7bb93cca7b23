//! The parts of the model that only tests use. `FakeCluster` runs without them.

mod scheduler;

use serde_json::{Value, from_value, json};

use super::samples;
use super::world::{Broken, SOURCE, World};
use crate::runbooks::data::view::workloads::Disk;

pub(crate) const RUN: &str = "0000abcd";

/// Returns an entry of the store with a flaw, from this year.
pub(crate) fn flawed(year: u16, flaw: &Value) -> hcp_etcd::backup::Flawed {
    let time = format!("{year}-06-01T00:00:00Z");
    from_value(json!({ "manifest": "a.json", "time": time, "flaw": flaw })).unwrap()
}

impl World {
    /// Returns the same cluster, with members that `pods/exec` reaches.
    pub(crate) fn with_exec() -> Self {
        let mut world = Self::new();
        let disk =
            |ordinal| Disk { member: format!("etcd-{ordinal}"), free: u64::MAX, left_over: 0 };
        world.views.sites[SOURCE].disks.extend((0..3).map(disk));
        world
    }

    /// Checks that a run has left the cluster working on one side, and nothing on the other.
    pub(crate) fn check_end(&self, side: usize) -> Result<(), Broken> {
        self.broken.map_or(Ok(()), Err)?;
        let view = &self.views.sites[side];
        let other = &self.views.sites[1 - side];
        if view
            .machines
            .iter()
            .filter(|object| object.is_machine() && !object.meta.is_deleted)
            .count()
            != samples::MACHINES.len()
        {
            return Err(Broken::MachineDeleted);
        }
        let is_released = view.roots.all().all(|root| root.paused_until.is_none())
            && view.machines.iter().all(|object| object.paused_by.is_none())
            && view.repairs.hands_off.is_none()
            && view.lease.is_none()
            && view.workloads.preparers.is_empty()
            && self.hidden[side].script.is_none()
            && self.hidden[side].url.is_none();
        let works = view.workloads.serves_api() && self.dns == side;
        let other_is_empty = other.roots.is_empty() && other.namespace.is_none();
        let has_hosts = view.hosts.agents.len() + view.hosts.metal.len()
            == 2 * view.machines.iter().filter(|object| object.has_host()).count();
        if !has_hosts {
            return Err(Broken::HostHarmed);
        }
        if is_released && works && other_is_empty { Ok(()) } else { Err(Broken::Leftover) }
    }
}
