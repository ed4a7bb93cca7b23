//! Events during which no node may be updated: a late unmount, and an outage of the alerts.

use std::sync::atomic::{AtomicBool, Ordering};

use super::*;

/// The length of an outage in minutes. It is shorter than the patience of a rollout.
const OUTAGE: i64 = 6;

#[derive(Default)]
pub(super) struct Hazards {
    /// The cordon of this node coincides with an outage that no eviction has caused.
    pub(super) outage_at: Option<usize>,
    pub(super) has_outage: Arc<AtomicBool>,
    outage_ends: i64,
    /// `true` while the first node has the disk of `Broker`.
    has_disk: bool,
    pub(super) unsafe_updates: Vec<String>,
}

impl World {
    /// Gives `Broker` a disk. A `DaemonSet` on the same node claims a share, which a Node does not list.
    pub(super) async fn mount_disk(&mut self) -> Result {
        let node = self.node(0);
        let mut agent = pod_on(&node, "agent");
        agent["metadata"]["ownerReferences"] = owned_by("DaemonSet", "agent");
        agent["spec"]["volumes"] =
            json!([{ "name": "a", "persistentVolumeClaim": { "claimName": "nfs" } }]);
        self.pods.create(&PostParams::default(), &typed(&agent)?).await?;
        self.hazards.has_disk = true;
        let status = json!({ "volumesAttached": [{ "name": "disk" }], "volumesInUse": ["disk"] });
        self.cluster.set_status(&node, status).await
    }

    /// Runs before pods end, so the disk outlasts its pod by one step.
    pub(super) async fn play_hazards(&mut self, open: &[usize], minute: i64) -> Result {
        let hazards = &mut self.hazards;
        if hazards.outage_at.take_if(|node| !open.contains(node)).is_some() {
            hazards.outage_ends = minute + OUTAGE;
        }
        hazards.has_outage.store(minute < hazards.outage_ends, Ordering::SeqCst);
        if hazards.has_disk && self.state["broker-0"].1.is_none() {
            hazards.has_disk = false;
            let status = json!({ "volumesAttached": null, "volumesInUse": null });
            self.cluster.set_status(&self.node(0), status).await?;
        }
        Ok(())
    }

    pub(super) fn judge_update(&mut self, node: usize) {
        let hazards = &mut self.hazards;
        let had_monitor = node == 0 && self.apps.contains(&Monitor);
        if hazards.has_outage.load(Ordering::SeqCst) && !had_monitor {
            hazards.unsafe_updates.push(format!("node {node} is updated with unknown alerts"));
        }
        if hazards.has_disk && node == 0 && self.dead != Some(0) {
            hazards.unsafe_updates.push(format!("node {node} is updated with a mounted disk"));
        }
    }
}
