//! The clients of a run.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use hcp_core::jiff::Timestamp;
use hcp_core::with_time_limit;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::{HostedEtcd, LeaseLogbook};
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::DynamicObject;
use kube::discovery::{ApiGroup, Discovery, Scope, verbs};
use kube::{Api, Client, Resource};
use object_store::memory::InMemory;
use tokio::sync::{Mutex, OnceCell};
use tokio::time::Instant;

use super::archive::{Amendments, Archive};
use super::objects::Objects;
use super::process::Process;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::{Location, Side};
use crate::runbooks::data::options::RunOptions;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::timing::REQUEST_TIMEOUT;
use crate::runbooks::data::view::heartbeats::Heartbeats;
use crate::runbooks::data::view::machines::MACHINE_GROUPS;
use crate::runbooks::data::view::object::{Collection, ObjectId};
use crate::runbooks::data::view::site::SiteRecord;
use crate::runbooks::data::view::workloads::{ETCD, STATEFUL_SET};
use crate::runbooks::rules::notice::Notice;

/// The servers and the settings of one process. The journal does not keep them.
pub(crate) struct Connections {
    pub(crate) location: Location,
    pub(crate) store: BackupStore,
    pub(crate) options: RunOptions,
    pub(crate) process: Process,
    /// The hub of MCE or ACM, if it is neither of the sides.
    pub(super) hub: Option<Client>,
    /// The side that has the journal.
    pub(crate) home: Side,
    /// `true` if the run will store its fold first, because the members must download it.
    pub(crate) stores_fold: bool,
    /// `true` if the client only plans a run that another one would make.
    pub(crate) only_reads: bool,
    pub(crate) amendments: Amendments,
    sides: Vec<(Client, Memory)>,
}

/// The values that a process keeps about one side.
#[derive(Default)]
pub(super) struct Memory {
    machine_kinds: OnceCell<Vec<Arc<Collection>>>,
    etcd: Mutex<Option<hcp_etcd::Client>>,
    pub(super) heartbeats: Mutex<Heartbeats>,
    pub(super) url_written: Mutex<Option<Instant>>,
    pub(super) dns_restarted: Mutex<Option<Timestamp>>,
    /// Only an archive has these two.
    pub(super) saved_record: Option<SiteRecord>,
    pub(super) key_obstacle: Option<Refusal>,
}

/// One side of one run.
#[derive(Clone, Copy)]
pub(crate) struct Connection<'a> {
    pub(super) shared: &'a Connections,
    pub(super) side: Side,
    pub(super) run: &'a str,
    pub(super) client: &'a Client,
    /// The namespace of the control plane.
    pub(super) namespace: &'a str,
    pub(super) memory: &'a Memory,
}

impl Connections {
    /// Takes the client of a restore, or those of the source and the destination.
    pub(crate) fn new(clients: &[&Client], location: Location, store: &BackupStore) -> Self {
        let sides = clients
            .iter()
            .map(|client| (with_time_limit(client, REQUEST_TIMEOUT), Memory::default()));
        Self {
            location,
            store: hcp_etcd::internal::data_path::keeping_snapshot(store),
            options: RunOptions::default(),
            process: Process::new(),
            home: if clients.len() == 1 { Side::Only } else { Side::Source },
            hub: None,
            stores_fold: false,
            only_reads: false,
            amendments: Amendments::default(),
            sides: sides.collect(),
        }
    }

    /// Does the same for work that neither reads nor writes a backup.
    pub(crate) fn without_store(clients: &[&Client], location: Location) -> Self {
        Self::new(clients, location, &BackupStore::new(Arc::new(InMemory::new())))
    }

    /// Takes the client of a recovery. Its source is empty until [`open`](Self::open).
    pub(crate) fn to_recover(
        destination: &Client,
        location: Location,
        store: &BackupStore,
    ) -> Self {
        let closed = Archive::new(Vec::new()).into_client();
        Self { home: Side::Destination, ..Self::new(&[&closed, destination], location, store) }
    }

    pub(crate) fn set_hub(&mut self, hub: Option<&Client>) {
        self.hub = hub.map(|client| with_time_limit(client, REQUEST_TIMEOUT));
    }

    /// Takes the objects in a whole backup for the source. Returns what the plan must say about them.
    pub(crate) async fn open(&mut self, backup: &Backup) -> Result<Vec<Notice>, Fault> {
        #[cfg(feature = "fake")]
        if self.process.world.is_some() {
            return Ok(Vec::new());
        }
        let objects = self.store.attachment(backup).await?.ok_or(Refusal::NoWholeBackup)?;
        let mut archive = Archive::parse(&objects)?;
        if let Some(image) = &self.amendments.release {
            archive.set_release(image);
        }
        let mut notices = archive.confine(&self.location)?;
        let arranged = archive.arrange_keys(&backup.encryption_keys, &self.amendments.keys);
        let key_obstacle = arranged.map(|notice| notices.extend(notice)).err();
        let mut kinds = archive.collections();
        kinds.retain(|kind| MACHINE_GROUPS.contains(&kind.resource.group.as_str()));
        let memory = Memory {
            machine_kinds: kinds.into(),
            saved_record: Some(archive.site()),
            key_obstacle,
            ..Memory::default()
        };
        self.sides[Side::Source.index()] = (archive.into_client(), memory);
        Ok(notices)
    }

    /// Finds the backup that the caller has named.
    pub(crate) async fn named(&self, id: Option<&str>) -> Result<Option<Backup>, Fault> {
        let Some(id) = id else { return Ok(None) };
        let unknown = || Refusal::UnknownBackup { id: id.to_owned() };
        #[cfg(feature = "fake")]
        if let Some(world) = &self.process.world {
            return Ok(Some(world.backup(id).ok_or_else(unknown)?));
        }
        let found = self.store.get(&self.location.target.to_string(), id).await?;
        Ok(Some(found.ok_or_else(unknown)?))
    }

    /// Returns the client of the side that has the journal.
    pub(crate) fn home_client(&self) -> &Client {
        &self.sides[self.home.index()].0
    }

    pub(crate) fn to<'a>(&'a self, side: Side, run: &'a str) -> Connection<'a> {
        let (client, memory) = &self.sides[side.index()];
        Connection { shared: self, side, run, client, namespace: &self.location.namespace, memory }
    }

    /// Begins to listen for heartbeats anew, unless this process has just looked at them.
    pub(crate) async fn forget_old_heartbeats(&self) {
        for (_, memory) in &self.sides {
            memory.heartbeats.lock().await.forget_if_old(SystemClock.now());
        }
    }

    /// Lets the next request to etcd find its pods and certificates anew.
    pub(crate) async fn disconnect_etcd(&self) {
        for (_, memory) in &self.sides {
            *memory.etcd.lock().await = None;
        }
    }
}

impl<'a> Connection<'a> {
    pub(super) fn other(self) -> Self {
        self.shared.to(self.side.other(), self.run)
    }

    /// Returns the objects of a kind in the control-plane namespace.
    pub(super) fn in_plane(self, api_version: &str, kind: &str) -> Objects {
        Objects::new(self.client, self.namespace, api_version, kind)
    }

    /// Returns the objects of a kind in the namespace of the `HostedCluster`.
    pub(super) fn beside_roots(self, api_version: &str, kind: &str) -> Objects {
        Objects::new(self.client, &self.shared.location.target.namespace, api_version, kind)
    }

    pub(super) fn collection_of(self, id: &ObjectId) -> Objects {
        Objects::of(self.client, &id.collection)
    }

    pub(super) fn typed<K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>>(
        self,
    ) -> Api<K> {
        Api::namespaced(self.client.clone(), self.namespace)
    }

    pub(super) fn namespaces(self) -> Api<Namespace> {
        Api::all(self.client.clone())
    }

    pub(super) fn leases(self) -> Objects {
        self.in_plane("coordination.k8s.io/v1", "Lease")
    }

    pub(super) fn logbook(self) -> LeaseLogbook {
        LeaseLogbook::new(self.client.clone(), self.namespace)
    }

    /// Returns the name of the cluster in the store.
    pub(super) fn cluster_name(self) -> String {
        self.shared.location.target.to_string()
    }

    pub(super) async fn etcd_set(self) -> Result<DynamicObject, Fault> {
        let set = self.in_plane("apps/v1", STATEFUL_SET).get(ETCD).await?;
        Ok(set.ok_or(Refusal::EtcdGone { side: self.side })?)
    }

    pub(super) async fn hosted_etcd(self) -> Result<HostedEtcd, Fault> {
        let etcd =
            HostedEtcd::of_cluster(self.client, self.namespace, &self.shared.location.target.name)
                .await;
        Ok(etcd.map_err(Fault::etcd)?.with_access(self.shared.options.access))
    }

    pub(crate) async fn etcd(self) -> Result<hcp_etcd::Client, Fault> {
        let mut cached = self.memory.etcd.lock().await;
        if let Some(client) = &*cached {
            return Ok(client.clone());
        }
        Ok(cached.insert(self.hosted_etcd().await?.client().map_err(Fault::etcd)?).clone())
    }

    /// Returns the kinds of machines, and of everything that leads to them.
    pub(super) async fn machine_kinds(self) -> Result<&'a Vec<Arc<Collection>>, Fault> {
        let discover = || async move {
            let found = Discovery::new(self.client.clone()).filter(&MACHINE_GROUPS).run().await;
            let found = found.map_err(Fault::api("list the kinds of machines"))?;
            let kinds = found.groups().flat_map(ApiGroup::resources_by_stability);
            let kinds = kinds.filter(|(_, kind)| {
                kind.scope == Scope::Namespaced && kind.supports_operation(verbs::LIST)
            });
            Ok(kinds
                .map(|(resource, _)| {
                    Arc::new(Collection { namespace: self.namespace.to_owned(), resource })
                })
                .collect())
        };
        self.memory.machine_kinds.get_or_try_init(discover).await
    }
}

/// Returns `None` if the client lacks the permission. Each caller names what it has not checked.
pub(super) fn unless_forbidden<T>(result: Result<T, Fault>) -> Result<Option<T>, Fault> {
    match result {
        Err(Fault::Failed(error, _)) if error.is_forbidden() => Ok(None),
        other => other.map(Some),
    }
}

/// Creates a future in a stack frame of its own. Otherwise, an unoptimised build keeps the large
/// futures of all arms of a `match` on the stack at once.
pub(super) fn boxed<'a, F: Future + Send + 'a>(
    create: impl FnOnce() -> F,
) -> BoxFuture<'a, F::Output> {
    Box::pin(create())
}
