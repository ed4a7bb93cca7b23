//! Applies effects to the world, as the adapter does to real servers.

use std::mem::take;
use std::sync::LazyLock;

use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::samples;
use super::surroundings::protect;
use super::world::{Broken, DESTINATION, Data, Hidden, SOURCE, World};
use crate::runbooks::data::decision::{Failure, ReadState, SiteView};
use crate::runbooks::data::effect::{Effect, Handover, Origin, Outcome, ScriptArguments};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::view::machines::COPY_PAUSE;
use crate::runbooks::data::view::object::{Meta, Namespace, Object, ObjectId};
use crate::runbooks::data::view::placement::NodeState;
use crate::runbooks::data::view::roots::{Availability, COPY_PAUSED_UNTIL, Root, RunPause};
use crate::runbooks::data::view::workloads::{PREPARER, PodView, Preparer, RecoveryJob, Script};

impl World {
    #[expect(clippy::too_many_lines, reason = "one arm for each effect")]
    pub(super) fn apply(&mut self, side: Side, effect: &Effect, run: &str) -> ReadState<Outcome> {
        let index = side.index();
        self.now += SignedDuration::from_secs(1);
        let [view, other] = self.views.sites.get_disjoint_mut([index, 1 - index]).unwrap();
        let hidden = &mut self.hidden[index];
        match effect {
            _ if hidden.outage > 0 => return ReadState::Unreachable(Failure::default()),
            Effect::BackUp | Effect::BackUpWhole(_) | Effect::SaveNodes(_)
                if view.etcd.health.revision.is_none() =>
            {
                return ReadState::Unreachable(Failure::default());
            }
            Effect::BackUp | Effect::BackUpWhole(_) => {
                return ReadState::Known(Outcome::BackedUp(self.back_up(index)));
            }
            Effect::SendTail(_) => return self.send_tail(),
            Effect::StartPreparers(script, members) => {
                start_preparers(view, hidden, script, members);
            }
            Effect::SaveNodes(names) => hidden.saved_nodes.clone_from(names),
            Effect::RecreateNodes(names) => self.recreate_nodes(index, names),
            Effect::NoteHeldNodes(_, nodes) => view.cluster().held_nodes.clone_from(nodes),
            Effect::FenceNode(name) => {
                view.management_nodes.iter_mut().find(|node| node.name == *name).unwrap().state =
                    NodeState::Off;
            }
            Effect::DeleteClaim(claim) => {
                assert!(hidden.script.is_some(), "{claim} would come back empty");
                view.member_volumes.retain(|volume| !claim.ends_with(&volume.member));
                view.etcd_set().workload.pods.retain(|pod| !claim.ends_with(&pod.name));
            }
            Effect::SwapData(_) => self.swap(index),
            Effect::DeletePreparers(names) => {
                view.workloads.preparers.retain(|found| !names.contains(&found.pod.name));
            }
            Effect::Pause(_) => return pause(view, side, Some(run), self.now),
            Effect::Unpause => return pause(view, side, None, self.now),
            Effect::SetPausedUntil(id, until) => {
                roots(view).find(|root| root.id() == id).unwrap().paused_until.clone_from(until);
            }
            Effect::SetMachinePause(ids, value) => {
                for object in view.machines.iter_mut().filter(|object| ids.contains(object.id())) {
                    object.paused_by.clone_from(value);
                }
            }
            Effect::Scale(changes) | Effect::KillServers(changes, _) => {
                for change in changes {
                    view.workload(&change.name).scale(change.replicas);
                }
            }
            Effect::SuspendRecoveryJob => *view.recovery_job = RecoveryJob::Idle,
            Effect::SetHandsOff(reason) => view.repairs.hands_off.clone_from(reason),
            Effect::WriteUrl(backup) => {
                if self.uses_urls {
                    hidden.url = Some(backup.clone());
                }
                *view.url_is_fresh = true;
            }
            Effect::SendBackup(backup, _) => hidden.url = Some(backup.clone()),
            Effect::DeleteUrl => hidden.url = None,
            Effect::AddScript(script) => set_script(view, hidden, Some(script.clone())),
            Effect::RemoveScript => set_script(view, hidden, None),
            Effect::CreateNamespaces | Effect::MarkNamespace => {
                view.namespace.get_or_insert_with(Namespace::default).run = Some(run.to_owned());
            }
            Effect::CopyLease => {
                static LEASE: LazyLock<Meta> =
                    LazyLock::new(|| samples::read("Lease", "hcp-runbook", json!({})));
                mark(view.lease.insert(LEASE.clone()), run);
            }
            Effect::CopyEtcd => _ = view.workloads.etcd.get_or_insert_with(|| samples::etcd_set(0)),
            Effect::CopySettings(ids) | Effect::CopyMissing(ids) => {
                copy_settings(view, other, ids, run);
            }
            Effect::CopyMachines(ids) => copy_machines(view, other, ids, run),
            Effect::CopyHosts(ids) => view.hosts.copy_from(&other.hosts, ids, run),
            Effect::CopyRoot(origin, id) => copy_root(view, other, *origin, id, run, self.now),
            Effect::CopyPoolStatus(..) => view.roots.pools[0].has_version = true,
            Effect::Mark(_) => mark(&mut view.cluster().root.meta, run),
            Effect::ForgetAvailability(_) => view.cluster().has_been_available = false,
            Effect::LabelPlane(..) => view.unlabelled_planes.clear(),
            Effect::SaveRoots(_) => save_roots(view),
            Effect::DeleteSavedRoots => drop(take(&mut *view.saved_roots)),
            Effect::Delete(ids) => {
                view.load_balancers.retain(|service| !ids.contains(&service.id));
                view.shared_settings.retain(|setting| !ids.contains(setting.id()));
                self.delete_hosts(index, ids);
            }
            Effect::ProtectHosts(ids) => protect(view, ids),
            Effect::ForgetHosts(removal) => self.delete_hosts(index, &removal.objects),
            Effect::ChangeHub(_, change) => self.change_hub(change),
            Effect::RestartDns => self.restart_dns(index),
            Effect::RestartNetwork(names) => self.delete_ovn_pods(names),
            Effect::RemoveRoots(removal) => self.remove(index, &removal.objects),
            Effect::RemoveSide(removal) => {
                view.namespace.as_mut().unwrap().removed_by = Some(run.to_owned());
                self.remove(index, &removal.objects);
            }
            Effect::DeleteLease(_) => *view.lease = None,
            Effect::DeleteNamespace(_) => self.delete_namespace(index),
            // Only the tests on real servers cover these effects.
            Effect::DeletePod { .. }
            | Effect::RetainVolume(_)
            | Effect::DeleteSecret(_)
            | Effect::ResumeRecoveryJob
            | Effect::AcceptCluster
            | Effect::SetRepairHistory(_)
            | Effect::RunTrial(_)
            | Effect::TryCluster(_)
            | Effect::DisarmAlarms
            | Effect::SetOwners(..) => {}
        }
        ReadState::Known(Outcome::Changed)
    }

    fn send_tail(&mut self) -> ReadState<Outcome> {
        let is_down = |side: usize| {
            self.hidden[side].outage > 0 || self.views.sites[side].etcd.health.revision.is_none()
        };
        if is_down(SOURCE) || is_down(DESTINATION) {
            return ReadState::Unreachable(Failure::default());
        }
        let source = self.hidden[SOURCE].data;
        let revision = self.hidden[DESTINATION].data.revision + 1;
        self.hidden[DESTINATION].data = Data { revision, last_write: revision, ..source };
        self.show_data(DESTINATION);
        ReadState::Known(Outcome::TailSent(Handover {
            source: source.revision,
            destination: revision,
        }))
    }

    fn recreate_nodes(&mut self, side: usize, names: &[String]) {
        let Hidden { data, saved_nodes, .. } = &mut self.hidden[side];
        for (name, lacks) in samples::MACHINES.iter().zip(&mut data.lacks_node) {
            *lacks &= !names.iter().any(|wanted| wanted == name && saved_nodes.contains(wanted));
        }
        self.show_data(side);
    }

    fn swap(&mut self, side: usize) {
        let script = self.hidden[side].preparing.clone().unwrap();
        if self.views.sites[side].workloads.ready_members() > 0 {
            self.break_promise(Broken::WriteLost);
        }
        self.put_in_place(side, &script);
    }

    fn remove(&mut self, side: usize, ids: &[ObjectId]) {
        let view = &mut self.views.sites[side];
        view.machines.retain(|object| !ids.contains(object.id()));
        view.planes.retain(|plane| !ids.contains(&plane.id));
        view.unlabelled_planes.retain(|plane| !ids.contains(&plane.id));
        view.roots.pools.retain(|pool| !ids.contains(pool.id()));
        let removed = view.roots.cluster.take_if(|cluster| ids.contains(cluster.id()));
        self.hidden[side].has_lost_cluster |= removed.is_some();
        if ids.iter().any(|id| id.kind() == "AgentCluster") {
            self.delete_cluster_deployment(side);
        }
    }

    pub(crate) fn delete_namespace(&mut self, side: usize) {
        self.delete_cluster_deployment(side);
        let SiteView {
            identity, roots, shared_settings, keys, machines, hosts, attachment, ..
        } = take(&mut self.views.sites[side]);
        self.views.sites[side] = SiteView {
            identity,
            roots,
            shared_settings,
            attachment,
            hosts,
            keys,
            ..SiteView::empty()
        };
        let has_lost_cluster = self.hidden[side].has_lost_cluster;
        self.hidden[side] = Hidden { has_lost_cluster, ..Hidden::default() };
        if !machines.is_empty() {
            self.break_promise(Broken::MachineDeleted);
        }
    }

    /// Returns the part of an effect that a process has applied when it dies, if any.
    pub(super) fn cut_short(&mut self, effect: &Effect) -> Option<Effect> {
        let mut part = effect.clone();
        let count = self.rng.usize(..8);
        match &mut part {
            Effect::SetMachinePause(ids, _)
            | Effect::CopySettings(ids)
            | Effect::CopyMachines(ids)
            | Effect::CopyHosts(ids)
            | Effect::ProtectHosts(ids)
            | Effect::Delete(ids) => ids.truncate(count),
            Effect::RemoveRoots(removal) | Effect::RemoveSide(removal) => {
                removal.objects.truncate(count);
            }
            Effect::StartPreparers(_, names) | Effect::DeletePreparers(names) => {
                names.truncate(count);
            }
            Effect::Scale(changes) | Effect::KillServers(changes, _) => {
                self.rng.shuffle(changes);
                changes.truncate(count);
            }
            _ => {}
        }
        (self.rng.u8(..3) > 0).then_some(part)
    }
}

fn start_preparers(
    view: &mut SiteView,
    hidden: &mut Hidden,
    script: &ScriptArguments,
    members: &[String],
) {
    hidden.preparing = Some(script.clone());
    view.workloads.preparers.extend(members.iter().map(|member| {
        let name = format!("{PREPARER}-{member}");
        let pod = PodView { name, script: Script::Running, ..PodView::default() };
        Preparer { pod, data: script.identity(), is_done: false }
    }));
}

fn save_roots(view: &mut SiteView) {
    view.saved_roots.cluster.clone_from(&view.roots.cluster);
    if !view.roots.pools.is_empty() {
        view.saved_roots.pools.clone_from(&view.roots.pools);
    }
}

fn set_script(view: &mut SiteView, hidden: &mut Hidden, script: Option<ScriptArguments>) {
    view.etcd_set().has_script = script.is_some();
    hidden.script = script;
}

fn roots(view: &mut SiteView) -> impl Iterator<Item = &mut Root> {
    let roots = &mut *view.roots;
    roots
        .pools
        .iter_mut()
        .map(|pool| &mut pool.root)
        .chain(roots.cluster.as_mut().map(|cluster| &mut cluster.root))
}

fn pause(
    view: &mut SiteView,
    side: Side,
    run: Option<&str>,
    since: Timestamp,
) -> ReadState<Outcome> {
    let differs = |root: &&mut Root| {
        root.paused_until.is_some() != run.is_some() || (run.is_none() && root.run_pause.is_some())
    };
    for root in roots(view).filter(differs) {
        root.paused_until = run.map(|_| "true".to_owned());
        root.run_pause = run.map(|run| RunPause { run: run.to_owned(), original: None, since });
    }
    if view.reconciliation.is_paused == run.is_some() {
        return ReadState::Known(Outcome::Unchanged);
    }
    ReadState::Pending(Wait::PauseUnconfirmed { side, gaps: String::new() }.into())
}

fn mark(meta: &mut Meta, run: &str) {
    meta.run = Some(run.to_owned());
}

fn copy_settings(view: &mut SiteView, other: &SiteView, ids: &[ObjectId], run: &str) {
    for (copies, originals) in [
        (&mut view.shared_settings, &other.shared_settings),
        (&mut view.plane_settings, &other.plane_settings),
    ] {
        for mut copy in originals.iter().filter(|original| ids.contains(original.id())).cloned() {
            let name = &copy.id().name;
            view.signers.extend(other.signers.get(name).map(|hash| (name.clone(), *hash)));
            if name == "key" {
                view.keys.clone_from(&other.keys);
            }
            mark(&mut copy.meta, run);
            copy.has_foreign_data = false;
            copies.retain(|old| old.id() != copy.id());
            copies.push(copy);
        }
    }
}

fn copy_machines(view: &mut SiteView, other: &SiteView, ids: &[ObjectId], run: &str) {
    for mut copy in other.machines.iter().filter(|original| ids.contains(original.id())).cloned() {
        if copy.counterpart(view.machines.iter()).is_none() {
            mark(&mut copy.meta, run);
            copy.meta.is_deleted = false;
            copy.paused_by = Some(COPY_PAUSE.to_owned());
            view.machines.push(copy);
        }
    }
}

fn copy_root(
    view: &mut SiteView,
    other: &SiteView,
    origin: Origin,
    id: &ObjectId,
    run: &str,
    now: Timestamp,
) {
    if view.roots.all().any(|root| root.id().is(id.kind(), &id.name)) {
        return;
    }
    let originals = if origin == Origin::Saved { &view.saved_roots } else { &other.roots };
    let root = if id.kind() == "NodePool" {
        view.roots.pools.clone_from(&originals.pools);
        let pool = &mut view.roots.pools[0];
        pool.has_version = false;
        pool.ready_nodes = 0;
        &mut pool.root
    } else {
        let cluster = view.roots.cluster.insert(originals.cluster.clone().unwrap());
        cluster.availability = Availability::Unreported;
        cluster.has_been_available = false;
        cluster.created = Some(now);
        &mut cluster.root
    };
    mark(&mut root.meta, run);
    root.meta.is_deleted = false;
    root.paused_until = Some(COPY_PAUSED_UNTIL.to_owned());
    root.run_pause = None;
}
