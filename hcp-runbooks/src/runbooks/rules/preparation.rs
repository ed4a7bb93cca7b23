//! Unpacks a backup beside the live data, so that the outage has no transfer and one start of etcd.
//!
//! This only saves time. If anything is in the way, the script in etcd's own pods does the work.

use super::fitness::health;
use super::member_restore::{MemberRestore, etcd_set};
use super::placement::unplaced_members;
use super::workloads::{has_ready_pods, scale, states_of, stop_etcd};
use crate::runbooks::data::decision::{
    Decision, EngineRequest, Probe, SideReader, if_answered, wait,
};
use crate::runbooks::data::effect::{Effect, Outcome, joined};
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::view::placement::{ManagementNode, NodeState};
use crate::runbooks::data::view::workloads::{ETCD, PREPARER, PodView, Preparer, Script};

/// The minutes in which a pod must have started.
const START_MINUTES: i64 = 2;

/// The end of a part of the preparation.
#[derive(Debug, PartialEq)]
pub(crate) enum Preparation {
    Done,
    /// The script must do the work, for this reason.
    GivenUp(String),
}

/// Returns the reason why no pods can run beside the members.
pub(crate) fn obstacle(reader: SideReader<'_>) -> Decision<Option<&'static str>> {
    let etcd = &etcd_set(reader)?.workload;
    let reached = || Ok(if_answered(reader.disks())?.map_or(0, Vec::len));
    Ok(if *reader.skips_trial()? {
        Some("the trial pods are skipped")
    } else if reader.claims()?.iter().any(|claim| claim.is_exclusive) {
        Some("only one pod can mount a claim with the access mode ReadWriteOncePod")
    } else if etcd.ready < etcd.replicas {
        obstacle_beside_failed_members(reader)?
    } else if i32::try_from(reached()?).is_ok_and(|reached| reached < etcd.replicas) {
        Some("pods/exec does not reach every member")
    } else {
        None
    })
}

/// Returns `true` if members run, and `pods/exec` reaches none of them.
pub(crate) fn exec_is_broken(reader: SideReader<'_>) -> Decision<bool> {
    Ok(etcd_set(reader)?.workload.ready > 0
        && if_answered(reader.disks())?.is_none_or(Vec::is_empty))
}

/// A member that crashes, or lacks its quorum, still shows that its node and its volume work.
fn obstacle_beside_failed_members(reader: SideReader<'_>) -> Decision<Option<&'static str>> {
    let etcd = &etcd_set(reader)?.workload;
    let nodes = if_answered(reader.management_nodes())?.map_or(&[][..], Vec::as_slice);
    let runs = |pod: &&PodView| {
        let is_own = |node: &&ManagementNode| pod.node.as_ref() == Some(&node.name);
        pod.has_run
            && pod.deleted.is_none()
            && nodes.iter().find(is_own).is_some_and(|node| node.state == NodeState::Ready)
    };
    if i32::try_from(etcd.pods.iter().filter(runs).count()) != Ok(etcd.replicas)
        || !unplaced_members(reader)?.is_empty()
    {
        return Ok(Some("a member is not ready, and its node or its volume may not work"));
    }
    match reader.probe(Probe::MayExec) {
        Err(EngineRequest::Refuse(_) | EngineRequest::Unreachable(_)) => {
            Ok(Some("you lack permission to use pods/exec"))
        }
        other => other.map(|_| None),
    }
}

/// Deletes the preparers, and does not wait for their end.
pub(crate) fn end(reader: SideReader<'_>) -> Decision {
    delete(reader, reader.workloads()?.preparers.iter())
}

impl MemberRestore {
    /// Waits until each volume has the new data beside the old ones.
    pub(crate) fn prepare(&self, reader: SideReader<'_>) -> Decision<Preparation> {
        let preparers = &reader.workloads()?.preparers;
        let wanted = self.script.identity();
        let old = preparers.iter().filter(|old| old.data != wanted || old.pod.deleted.is_some());
        if old.clone().next().is_some() {
            delete(reader, old.clone())?;
            let pods = joined(old.map(|old| &old.pod.name));
            return wait(Wait::PodsMustEnd { side: reader.side, pods });
        }
        let has_preparer = |member: &String| {
            preparers.iter().any(|found| found.pod.name == format!("{PREPARER}-{member}"))
        };
        let members = (0..self.replicas).map(|ordinal| format!("{ETCD}-{ordinal}"));
        let lacking: Vec<_> = members.filter(|member| !has_preparer(member)).collect();
        if !lacking.is_empty() {
            return self.start_preparers(reader, lacking);
        }
        let pods = preparers.iter().filter(|found| !found.is_done).map(|found| &found.pod);
        let has_failed = |pod: &&PodView| {
            pod.has_ended || (pod.script == Script::Pending && is_late(reader, pod))
        };
        if let Some(pod) = pods.clone().find(has_failed) {
            let failure = pod.failure.as_deref().unwrap_or("does not start");
            return Ok(Preparation::GivenUp(format!("pod {} {failure}", pod.name)));
        }
        // The step needs all pods, and one transfer to all is faster than one after another.
        if pods.clone().all(|pod| pod.script != Script::Pending) {
            self.send_to(reader, pods.clone())?;
        }
        match joined(pods.map(|pod| &pod.name)) {
            pods if pods.is_empty() => Ok(Preparation::Done),
            pods => wait(Wait::BackupUnpacks { pods }),
        }
    }

    fn start_preparers(
        &self,
        reader: SideReader<'_>,
        members: Vec<String>,
    ) -> Decision<Preparation> {
        if let Some(cause) = obstacle(reader)? {
            return Ok(Preparation::GivenUp(cause.to_owned()));
        }
        reader.apply(Effect::WriteUrl(self.script.backup.clone()))?;
        let start = Effect::StartPreparers(self.script.clone(), members);
        match reader.outcome_of(start.clone())? {
            Outcome::Declined(cause) => Ok(Preparation::GivenUp(cause.clone())),
            _ => wait(Wait::ChangeReverted { side: reader.side, change: start.to_string() }),
        }
    }

    /// Puts the new data in place. The script can finish a swap that has stopped at any point.
    pub(crate) fn swap(&self, reader: SideReader<'_>) -> Decision<Preparation> {
        // A member that somebody has started since would write into both directories.
        stop_etcd(reader)?;
        let wanted = self.script.identity();
        let holders =
            reader.workloads()?.preparers.iter().filter(|found| {
                found.is_done && found.data == wanted && found.pod.deleted.is_none()
            });
        let pods: Vec<_> = holders.map(|found| found.pod.name.clone()).collect();
        if i32::try_from(pods.len()) != Ok(self.replicas) {
            return Ok(Preparation::GivenUp(format!("a pod {PREPARER} has ended")));
        }
        match reader.apply(Effect::SwapData(pods)) {
            Err(EngineRequest::Unreachable(failure)) => Ok(Preparation::GivenUp(failure.text)),
            swapped => swapped.map(|()| Preparation::Done),
        }
    }

    /// Starts the members after the swap, and waits until they hold the same data.
    pub(crate) fn start_prepared(&self, reader: SideReader<'_>) -> Decision<Preparation> {
        let etcd = &etcd_set(reader)?.workload;
        end(reader)?;
        scale(reader, [(etcd, self.replicas)])?;
        // Only the script can fill the new volumes that a lost majority needs.
        let needs_all = 2 * self.absent.len() >= etcd.pods.len();
        let awaited = etcd.pods.iter().filter(|pod| needs_all || !self.absent.contains(&pod.name));
        let failing = awaited.filter(|pod| pod.failure.is_some() && is_late(reader, pod));
        if failing.clone().next().is_some() {
            return Ok(Preparation::GivenUp(format!("etcd does not start{}", states_of(failing))));
        }
        // A readiness probe notices a serving member up to ten seconds late. The API servers need
        // only one ready pod behind their Service.
        let all_serve = etcd.ready > 0 && health(reader)?.healthy >= self.ready;
        has_ready_pods(reader, etcd, if all_serve { 1 } else { self.ready })?;
        let found = reader.hashed_etcd()?;
        let revisions = found.members.iter().filter_map(|member| member.status.as_ref().ok());
        let mut revisions = revisions.map(|status| status.revision).chain(found.health.revision);
        if revisions.any(|revision| revision < self.script.revision) {
            return Ok(Preparation::GivenUp("a member has lost its new data".to_owned()));
        } else if found.health.has_alarm {
            // Only after a second start has etcd surely removed the history that fills it.
            return Ok(Preparation::GivenUp("the backup has an alarm".to_owned()));
        }
        self.members_agree(reader)?;
        reader.apply(Effect::DeleteUrl).map(|()| Preparation::Done)
    }
}

fn delete<'a>(reader: SideReader<'_>, preparers: impl Iterator<Item = &'a Preparer>) -> Decision {
    let pods = preparers.map(|found| &found.pod).filter(|pod| pod.deleted.is_none());
    reader.apply(Effect::DeletePreparers(pods.map(|pod| pod.name.clone()).collect()))
}

fn is_late(reader: SideReader<'_>, pod: &PodView) -> bool {
    pod.created.is_some_and(|created| reader.now.duration_since(created).as_mins() >= START_MINUTES)
}
