//! The state of two management clusters: their views, and what no view shows.

use std::collections::BTreeMap;
use std::mem::replace;
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, LazyLock};

use fastrand::Rng;
use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;

use super::samples;
use crate::runbooks::data::decision::{Decision, Failure, Part, Probe, ReadState, SiteView, Views};
use crate::runbooks::data::effect::ScriptArguments;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::view::network::NetworkPod;
use crate::runbooks::data::view::roots::Cluster;
use crate::runbooks::data::view::workloads::{EtcdSet, Workload};
use crate::runbooks::procedures::move_cluster::state::Backups;

pub(crate) const SOURCE: usize = 0;
pub(crate) const DESTINATION: usize = 1;

/// A broken promise.
#[derive(Clone, Copy, Debug, PartialEq)]
#[cfg_attr(not(test), expect(dead_code, reason = "only the scenarios check all of them"))]
pub(crate) enum Broken {
    WriteLost,
    TwoOwners,
    MachineCreated,
    MachineDeleted,
    /// A host is unbound or wiped, or has lost its Node.
    HostHarmed,
    /// The hub has deleted its `ManagedCluster`, or names the wrong side.
    Detached,
    /// Neither direction ends.
    NoWayOut,
    /// Nobody has meddled, and still the run does not end in the direction that was asked for.
    Detour,
    /// The run has ended, and a pause, a stop or a copy is left.
    Leftover,
}

/// The contents of an etcd or of a backup.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Data {
    /// The number of acknowledged writes. No write is deleted, so a lower number means a loss.
    pub(crate) writes: u32,
    pub(crate) revision: u64,
    pub(crate) last_write: u64,
    /// `true` for each machine whose Node these data lack.
    pub(crate) lacks_node: [bool; samples::MACHINES.len()],
}

/// The part of a side that no view shows.
#[derive(Clone, Default)]
#[cfg_attr(test, expect(clippy::struct_excessive_bools, reason = "independent facts"))]
pub(crate) struct Hidden {
    pub(crate) data: Data,
    /// The directories `data.before-…`.
    pub(crate) replaced: BTreeMap<String, Data>,
    pub(crate) script: Option<ScriptArguments>,
    /// The arguments of the pods beside the members.
    pub(crate) preparing: Option<ScriptArguments>,
    /// The backup that the script can get, from its URL or from the runbook.
    pub(crate) url: Option<Arc<Backup>>,
    /// The number of ticks until the side answers again.
    pub(crate) outage: u32,
    /// `true` if a `HostedCluster` has gone, and the addon of MCE has not noticed yet.
    pub(crate) has_lost_cluster: bool,
    /// The Nodes of which a restore has copies.
    pub(crate) saved_nodes: Vec<String>,
    /// `true` while a policy removes each pause of the `HostedCluster`.
    pub(crate) removes_pauses: bool,
    /// `true` while external DNS has the records of the other side in its cache.
    pub(crate) has_stale_zone: bool,
    /// `true` while new pods of the API server never become ready.
    #[cfg(test)]
    pub(crate) has_broken_template: bool,
    /// The number of restores that each member's volume has got.
    #[cfg(test)]
    pub(crate) restores: [usize; 3],
}

#[derive(Clone)]
pub(crate) struct World {
    pub(crate) views: Views,
    pub(crate) hidden: [Hidden; 2],
    pub(crate) now: Timestamp,
    pub(crate) rng: Rng,
    /// The side to which DNS leads nodes and users.
    pub(crate) dns: usize,
    /// The nodes that run.
    pub(crate) nodes: Vec<&'static str>,
    /// The pods of OVN on the nodes.
    pub(crate) ovn: Vec<NetworkPod>,
    /// `false` if backups must go through the API server.
    pub(crate) uses_urls: bool,
    pub(crate) acknowledged: u32,
    pub(crate) store: Vec<(Arc<Backup>, Data)>,
    /// The manifests that new backups get, so that the world fits a frozen journal.
    pub(crate) frozen: Backups,
    /// `true` if no controller runs, so that a state stays as a test has set it.
    pub(crate) is_still: bool,
    pub(crate) broken: Option<Broken>,
}

/// The world keeps its state in views whose parts are all known.
impl<T> Deref for ReadState<T> {
    type Target = T;

    fn deref(&self) -> &T {
        let Self::Known(value) = self else { unreachable!("the world knows every part") };
        value
    }
}

impl<T> DerefMut for ReadState<T> {
    fn deref_mut(&mut self) -> &mut T {
        let Self::Known(value) = self else { unreachable!("the world knows every part") };
        value
    }
}

impl SiteView {
    pub(crate) fn cluster(&mut self) -> &mut Cluster {
        self.roots.cluster.as_mut().unwrap()
    }

    pub(crate) fn etcd_set(&mut self) -> &mut EtcdSet {
        self.workloads.etcd.as_mut().unwrap()
    }

    pub(crate) fn workload(&mut self, name: &str) -> &mut Workload {
        let all = &mut *self.workloads;
        all.others
            .iter_mut()
            .find(|workload| workload.name == name)
            .unwrap_or_else(|| &mut all.etcd.as_mut().unwrap().workload)
    }
}

impl World {
    /// Returns a cluster that serves on the source, and has a backup.
    pub(crate) fn new() -> Self {
        static SETTLED: LazyLock<World> = LazyLock::new(|| {
            let mut world = World {
                views: Views {
                    sites: [samples::source(), samples::destination()],
                    ..Views::new(samples::location())
                },
                hidden: Default::default(),
                now: "2026-01-01T00:00:00Z".parse().unwrap(),
                rng: Rng::with_seed(0),
                dns: SOURCE,
                nodes: samples::MACHINES.into(),
                ovn: Vec::new(),
                uses_urls: true,
                acknowledged: 0,
                store: Vec::new(),
                frozen: Backups::default(),
                is_still: false,
                broken: None,
            };
            world.settle();
            let backup = world.back_up(SOURCE);
            world.views.sites[SOURCE].backups.push(Backup::clone(&backup));
            world.settle();
            world
        });
        SETTLED.clone()
    }

    /// Lets the source die after this whole backup. Its views stay as they were, and play the archive.
    pub(crate) fn lose_source(&mut self, backup: &Arc<Backup>) {
        self.now = backup.time;
        self.store = vec![(backup.clone(), self.hidden[SOURCE].data)];
        self.uses_urls = false;
        let [source, destination] = &mut self.views.sites;
        *source.namespace = None;
        source.load_balancers.clear();
        source.etcd.health.revision = None;
        source.reconciliation.is_paused = true;
        destination.backups.push(Backup::clone(backup));
    }

    /// Lets a decision see the world. A side in an outage shows nothing.
    pub(crate) fn show<T>(
        &mut self,
        decide: impl Fn(&Views, Timestamp) -> Decision<T>,
    ) -> Decision<T> {
        let Some(down) = self.hidden.iter().position(|side| side.outage > 0) else {
            return decide(&self.views, self.now);
        };
        let mut dark = SiteView::unreachable();
        dark.keys.push(("key".to_owned(), ReadState::Unreachable(Failure::default())));
        let real = replace(&mut self.views.sites[down], dark);
        let decision = decide(&self.views, self.now);
        self.views.sites[down] = real;
        decision
    }

    /// Answers a question with a parameter. All other parts are always known.
    pub(crate) fn answer(&mut self, side: Side, part: Part) {
        let side = side.index();
        match part {
            Part::Probe(probe @ Probe::UsesUrl(_)) => {
                self.views.probes[side].push((probe, ReadState::Known(self.uses_urls)));
            }
            Part::Probe(probe) => self.views.probes[side].push((probe, ReadState::Known(true))),
            Part::Key(name) => self.views.sites[side].keys.push((name, ReadState::Known(None))),
            Part::WriteAfter(revision) => {
                self.views.sites[side].writes.push((revision, ReadState::Unread));
                self.show_history(side);
            }
            other => unreachable!("{other:?}"),
        }
    }

    /// Writes as an API server does, with or without a pod.
    pub(crate) fn write(&mut self, side: usize) {
        if self.views.sites[side].etcd.health.revision.is_some() {
            let data = &mut self.hidden[side].data;
            *data = Data {
                writes: data.writes + 1,
                revision: data.revision + 1,
                last_write: data.revision + 1,
                ..*data
            };
            self.acknowledged += 1;
            self.show_data(side);
        }
    }

    /// Lets all members start again without data.
    pub(crate) fn wipe(&mut self, side: usize) {
        self.hidden[side].data = Data::default();
        self.hidden[side].replaced.clear();
        self.show_data(side);
    }

    /// Brings the answers of etcd up to date.
    pub(crate) fn show_data(&mut self, side: usize) {
        let data = self.hidden[side].data;
        let view = &mut self.views.sites[side];
        let healthy = view.workloads.ready_members();
        view.etcd.health.healthy = healthy;
        view.etcd.health.revision = (healthy > 1).then_some(data.revision);
        view.hashed_etcd.health = view.etcd.health;
        view.hashed_etcd.stores_agree = healthy > 1;
        let present = samples::MACHINES.iter().zip(data.lacks_node).filter(|(_, lacks)| !lacks);
        let present = present.map(|(name, _)| *name);
        if !view.live_keys.nodes.iter().map(String::as_str).eq(present.clone()) {
            view.live_keys.nodes = present.clone().map(str::to_owned).collect();
            *view.hosted_nodes = present.map(samples::node).collect();
        }
        *view.last_write = Some(data.last_write).filter(|revision| *revision > 0);
        self.show_history(side);
    }

    fn show_history(&mut self, side: usize) {
        for (revision, answer) in &mut self.views.sites[side].writes {
            *answer = ReadState::Known(
                (self.hidden[side].data.last_write > *revision).then(|| "a write".to_owned()),
            );
        }
    }

    pub(super) fn back_up(&mut self, side: usize) -> Arc<Backup> {
        static MANIFEST: LazyLock<Backup> = LazyLock::new(|| samples::backup(0));
        let frozen = match side {
            DESTINATION => &self.frozen.returned,
            _ if self.views.sites[side].workloads.wants_api() => &self.frozen.trial,
            _ => &self.frozen.moved,
        };
        let data = &mut self.hidden[side].data;
        let backup = frozen.clone().unwrap_or_else(|| {
            let mut backup = MANIFEST.clone();
            backup.cluster = self.views.location.target.to_string();
            backup.revision = data.revision;
            backup.time = self.now;
            backup.into()
        });
        data.revision = backup.revision;
        data.last_write = data.last_write.min(data.revision);
        self.store.push((backup.clone(), *data));
        self.show_data(side);
        backup
    }

    pub(super) fn break_promise(&mut self, promise: Broken) {
        self.broken.get_or_insert(promise);
    }
}
