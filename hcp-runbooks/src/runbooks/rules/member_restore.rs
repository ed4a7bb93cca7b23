//! Gives all members of an etcd the data of one backup, or their old data back.

use std::collections::BTreeSet;
use std::sync::Arc;

use hcp_etcd::backup::Backup;

use super::fitness::health;
use super::workloads::{has_ready_pods, scale, states_of, stop_etcd};
use crate::runbooks::data::decision::{Decision, Probe, SideReader, refuse, wait};
use crate::runbooks::data::effect::{Effect, ScriptArguments};
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::workloads::{EtcdSet, PodView, Script};

/// The minutes that a pod gets for the script when enough others have run it.
pub(crate) const STRAGGLER_MINUTES: i64 = 5;

/// The data that the members get.
pub(crate) struct MemberRestore {
    pub(crate) script: ScriptArguments,
    pub(crate) replicas: i32,
    /// The number of members that must become ready.
    pub(crate) ready: i32,
    /// The members that nobody waits for.
    pub(crate) absent: BTreeSet<String>,
}

impl MemberRestore {
    /// Stops the pods, and lets each run `restore_member.sh` before it starts its member.
    pub(crate) fn add_script(&self, reader: SideReader<'_>) -> Decision {
        let set = etcd_set(reader)?;
        // A member that somebody has started since would keep its data.
        stop_etcd(reader)?;
        if !self.script.undo {
            reader.apply(Effect::WriteUrl(self.script.backup.clone()))?;
        }
        let effect = Effect::AddScript(self.script.clone());
        // A script that is there may have the arguments of the other direction.
        if set.has_script { reader.apply(effect) } else { reader.enforce(&effect) }
    }

    /// Starts all members with the script. The operator removes it if somebody unpauses the cluster.
    pub(crate) fn start_with_script(&self, reader: SideReader<'_>) -> Decision {
        if !etcd_set(reader)?.has_script {
            // One of the members may have joined later, and the script would replace its data.
            let etcd = health(reader)?;
            let all_serve_new_data = !self.script.undo
                && etcd.healthy >= self.replicas
                && etcd.revision >= Some(self.script.revision);
            if !all_serve_new_data {
                self.add_script(reader)?;
            }
        }
        self.start(reader)
    }

    /// Starts all members, and waits until they hold the same data. With their old data, only the
    /// pods must be ready.
    pub(crate) fn start(&self, reader: SideReader<'_>) -> Decision {
        let set = etcd_set(reader)?;
        self.renew_url(reader)?;
        scale(reader, [(&set.workload, self.replicas)])?;
        self.send(reader)?;
        has_ready_pods(reader, &set.workload, self.ready)?;
        if self.script.undo {
            return if set.has_script { self.script_has_run(reader) } else { Ok(()) };
        }
        self.members_agree(reader)
    }

    /// Waits until all members but the absent ones answer, and have the same restored data.
    pub(super) fn members_agree(&self, reader: SideReader<'_>) -> Decision {
        let etcd = reader.hashed_etcd()?;
        let table = etcd.table.clone();
        let mut awaited = etcd.members.iter().filter(|member| !self.absent.contains(&member.name));
        if let Some(silent) = awaited.find(|member| member.status.is_err()) {
            return wait(Wait::MemberSilent {
                side: reader.side,
                member: silent.name.clone(),
                table,
            });
        }
        if !etcd.stores_agree || etcd.health.revision < Some(self.script.revision) {
            return wait(Wait::StoresDiffer { side: reader.side, table });
        }
        // When the pods start without the script, etcd has removed the history.
        if etcd.health.has_alarm && !etcd_set(reader)?.has_script {
            reader.apply(Effect::DisarmAlarms)?;
            return wait(Wait::AlarmInBackup { side: reader.side });
        }
        Ok(())
    }

    /// Starts the pods once more, without the script.
    pub(crate) fn remove_script(&self, reader: SideReader<'_>) -> Decision {
        let set = etcd_set(reader)?;
        if set.has_script {
            // While the script is there, a new pod fills a member that has lost its data since. Such
            // a member can join only when all start anew: the leader believes that it has more.
            if set.workload.replicas > 0 {
                self.renew_url(reader)?;
                self.send(reader)?;
                self.script_has_run(reader)?;
            }
            // A rolling update would wait for members that were broken before the run.
            stop_etcd(reader)?;
            reader.enforce(&Effect::RemoveScript)?;
        }
        self.start(reader)?;
        reader.apply(Effect::DeleteUrl)
    }

    /// Sends the backup to the pods that wait for it, unless they download it themselves.
    fn send(&self, reader: SideReader<'_>) -> Decision {
        self.send_to(reader, etcd_set(reader)?.workload.pods.iter())
    }

    pub(super) fn send_to<'a>(
        &self,
        reader: SideReader<'_>,
        pods: impl Iterator<Item = &'a PodView>,
    ) -> Decision {
        let backup = &self.script.backup;
        let pods = pods.filter(|pod| pod.script == Script::Running && pod.deleted.is_none());
        let pods: Vec<_> = pods.map(|pod| pod.name.clone()).collect();
        if self.script.undo || pods.is_empty() || reader.probe(Probe::UsesUrl(backup.clone()))? {
            return Ok(());
        }
        reader.apply(Effect::SendBackup(backup.clone(), pods))
    }

    /// Replaces a URL that is old, or that an earlier process has given to the script.
    fn renew_url(&self, reader: SideReader<'_>) -> Decision {
        if self.script.undo || !etcd_set(reader)?.has_script || *reader.url_is_fresh()? {
            return Ok(());
        }
        reader.apply(Effect::WriteUrl(self.script.backup.clone()))
    }

    /// Waits for the script in each pod. Pods that are left behind must never be a majority.
    fn script_has_run(&self, reader: SideReader<'_>) -> Decision {
        let etcd = &etcd_set(reader)?.workload;
        let count = i32::try_from(etcd.pods.len()).unwrap_or(i32::MAX);
        if count < etcd.replicas {
            return wait(Wait::PodsMissing { side: reader.side, count, replicas: etcd.replicas });
        }
        let (ended, pending): (Vec<_>, Vec<_>) = etcd
            .pods
            .iter()
            .partition(|pod| pod.script == Script::Succeeded && pod.deleted.is_none());
        let enough = self.ready.max(self.replicas / 2 + 1);
        let are_enough = i32::try_from(ended.len()).is_ok_and(|ended| ended >= enough);
        let is_overdue = |pod: &&PodView| {
            self.absent.contains(&pod.name)
                || pod.created.is_some_and(|created| {
                    reader.now.duration_since(created).as_mins() >= STRAGGLER_MINUTES
                })
        };
        if pending.is_empty() || (are_enough && pending.iter().all(is_overdue)) {
            return Ok(());
        }
        wait(Wait::ScriptRuns { side: reader.side, problems: states_of(pending.into_iter()) })
    }
}

/// Returns the StatefulSet of etcd. Refuses if it is gone.
pub(crate) fn etcd_set(reader: SideReader<'_>) -> Decision<&EtcdSet> {
    reader
        .workloads()?
        .etcd
        .as_ref()
        .map_or_else(|| refuse(Refusal::EtcdGone { side: reader.side }), Ok)
}

/// Refuses if the backup has no way to the members of this side.
pub(crate) fn can_deliver(reader: SideReader<'_>, backup: &Arc<Backup>) -> Decision {
    if !reader.probe(Probe::UsesUrl(backup.clone()))? {
        reader.probe(Probe::MayExec)?;
    }
    Ok(())
}
