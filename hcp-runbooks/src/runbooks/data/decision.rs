//! The input and the result of a pure decision.
//!
//! A decision is a function of the state, the [`Views`] and the time. If it needs a part that has
//! not been read, it returns [`EngineRequest::Read`]; the engine reads the part and asks again. So a side is
//! asked only if its answer matters, and in the order in which the decision needs the answers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hcp_core::Operator;
use hcp_core::internal::denial::Denial;
use hcp_core::internal::references::MissingReference;
use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::{Backup, Flawed};
use hcp_etcd::internal::data_path::HistoryRecords;
use hcp_etcd::snapshot::Sha256Digest;

use super::effect::{Effect, Outcome};
use super::location::{Location, Side};
use super::reason::{Refusal, Wait};
use super::view::addresses::ExternalDns;
use super::view::etcd::{Certificates, Etcd, Repairs};
use super::view::hosts::{ClusterDeployment, Hosts};
use super::view::hub::Attachment;
use super::view::inventory::{HostedNode, Inventory, LiveKeys};
use super::view::machines::CapiObject;
use super::view::network::Network;
use super::view::object::{Collection, Meta, Namespace, ObjectId};
use super::view::placement::{ManagementNode, MemberVolume, Overdraft, WaitingPod};
use super::view::roots::{Cluster, Reconciliation, Root, Roots};
use super::view::settings::Setting;
use super::view::site::SiteRecord;
use super::view::workloads::{Claim, Disk, RecoveryJob, Workloads};

/// `Ok` means done. Otherwise, [`EngineRequest`] says what must happen first.
pub(crate) type Decision<T = ()> = Result<T, EngineRequest>;

/// The result of a decision that is not done.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum EngineRequest {
    Read(Side, Part),
    /// Apply these effects in their order, then decide again.
    Act(Side, Vec<Effect>),
    Wait(Wait),
    Refuse(Vec<Refusal>),
    /// The decision needs an answer that did not come.
    Unreachable(Failure),
}

/// A request that has failed.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Failure {
    /// The number under which the engine keeps the error.
    pub(crate) serial: usize,
    /// `true` if another attempt cannot help.
    pub(crate) is_final: bool,
    pub(crate) text: String,
}

/// The knowledge about one part of a side. An object that does not exist is `Known(None)`.
#[derive(Clone, Debug, Default)]
pub(crate) enum ReadState<T> {
    #[default]
    Unread,
    Known(T),
    Unreachable(Failure),
    /// The answer is itself a reason to refuse.
    Refused(Vec<Refusal>),
    /// The answer is itself a reason to wait.
    Pending(Box<Wait>),
}

/// A question that a server answers by trying, without a change.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Probe {
    /// Refuses if a permission is missing. A move names the kinds of its roots and machines.
    Permissions(Vec<Arc<Collection>>),
    ServesKind(Arc<Collection>),
    HasStorageClass(String),
    HasNamespace(String),
    /// The API server of the hosted cluster has the encryption key of this name.
    HasEncryptionKey(String),
    /// Admission accepts copies of these objects of the other side, with all their fields.
    AdmitsCopies(Vec<ObjectId>),
    AdmitsScript(Arc<Backup>),
    /// The members download the backup themselves. Otherwise, this process sends it.
    UsesUrl(Arc<Backup>),
    HasDefaultStorageClass,
    /// The caller wants the restart of external DNS, and has the permission.
    MayRestartDns,
    /// Refuses if the client must not use `pods/exec`.
    MayExec,
    /// Refuses if the client must not pause Machines.
    MayHoldMachines,
    /// Refuses if the client must not write the record of a key.
    MayRecordKey,
    /// This process can read the whole backup, and has its private key if it needs one.
    BackupIsIntact(Arc<Backup>),
}

/// Defines a variant of [`Part`], a field of [`SiteView`] and a method of [`SideReader`] for each part.
macro_rules! parts {
    ($($(#[$meta:meta])* $variant:ident $field:ident: $type:ty,)*) => {
        /// A part of a side that is read in one piece.
        #[derive(Clone, Debug, PartialEq)]
        pub(crate) enum Part {
            $($variant,)*
            Hosts(String),
            Inventory(Arc<Backup>),
            Key(String),
            WriteAfter(u64),
            Probe(Probe),
        }

        /// The parts of one side that have been read since its last change.
        #[derive(Clone, Debug, Default)]
        pub(crate) struct SiteView {
            $($(#[$meta])* pub(crate) $field: ReadState<$type>,)*
            pub(crate) hosts: ReadState<Hosts>,
            pub(crate) inventory: ReadState<Inventory>,
            pub(crate) keys: Vec<(String, ReadState<Option<Sha256Digest>>)>,
            pub(crate) writes: Vec<(u64, ReadState<Option<String>>)>,
        }

        impl<'a> SideReader<'a> {
            $($(#[$meta])* pub(crate) fn $field(self) -> Decision<&'a $type> {
                self.view.$field.get(|| EngineRequest::Read(self.side, Part::$variant))
            })*
        }

        #[cfg(any(test, feature = "fake"))]
        impl SiteView {
            pub(crate) fn empty() -> Self {
                let hosts = ReadState::Known(Hosts::default());
                let inventory = ReadState::Known(Inventory::default());
                Self { $($field: ReadState::Known(<$type>::default()),)* hosts, inventory, ..Self::default() }
            }

            pub(crate) fn unreachable() -> Self {
                let hosts = ReadState::Unreachable(Failure::default());
                let inventory = ReadState::Unreachable(Failure::default());
                Self { $($field: ReadState::Unreachable(Failure::default()),)* hosts, inventory, ..Self::default() }
            }
        }
    };
}

parts! {
    /// The UID of the namespace `kube-system`, which no other management cluster has.
    Identity identity: String,
    /// `true` if HyperShift's Deployment is in its usual namespace, and has no ready pod.
    OperatorIsDown operator_is_down: bool,
    /// The versions that HyperShift supports, or the fault in its ConfigMap.
    Operator operator: Option<Result<Operator, String>>,
    Record record: SiteRecord,
    /// The reason why the objects of a whole backup cannot decrypt its data.
    KeyObstacle key_obstacle: Option<Refusal>,
    Roots roots: Roots,
    /// The roots that an undo has removed from this side.
    SavedRoots saved_roots: Roots,
    /// The roots of all hosted clusters in the namespace of ours.
    AllRoots all_roots: Vec<Root>,
    Reconciliation reconciliation: Reconciliation,
    /// The Secrets and ConfigMaps in the namespace of the roots.
    SharedSettings shared_settings: Vec<Setting>,
    /// Only their metadata. This is enough for a backup, and far less to read.
    SharedMetas shared_metas: Vec<Meta>,
    Namespace namespace: Option<Namespace>,
    /// The `HostedCluster`s in the control-plane namespace.
    NestedClusters nested_clusters: Vec<Meta>,
    /// The `HostedControlPlane`s.
    Planes planes: Vec<Meta>,
    /// Those that lack the label with the name of their `Cluster`.
    UnlabelledPlanes unlabelled_planes: Vec<Meta>,
    PlaneSettings plane_settings: Vec<Setting>,
    /// The hashes of the CAs and signing keys.
    Signers signers: BTreeMap<String, Sha256Digest>,
    /// The Lease of a run.
    Lease lease: Option<Meta>,
    Machines machines: Vec<CapiObject>,
    /// The load balancers, and the other Services that have a name for external DNS.
    LoadBalancers load_balancers: Vec<Meta>,
    Routes routes: Vec<Meta>,
    /// The node ports that are taken in any namespace, each with its Service.
    NodePorts node_ports: BTreeMap<i64, ObjectId>,
    /// The addresses of the management cluster's nodes, if the client may read them.
    NodeAddresses node_addresses: Option<BTreeSet<String>>,
    ExternalDns external_dns: ExternalDns,
    ClusterDeployments cluster_deployments: Vec<ClusterDeployment>,
    /// The hub's view of the cluster. It is the same for both sides.
    Attachment attachment: Attachment,
    /// The claims that KubeVirt's CSI driver has made for the users of the hosted cluster.
    UserVolumes user_volumes: Vec<String>,
    Network network: Network,
    Workloads workloads: Workloads,
    Claims claims: Vec<Claim>,
    /// The volumes that could be measured.
    Disks disks: Vec<Disk>,
    /// The members that are down, and whose last run has ended for lack of space.
    FullDisks full_disks: Vec<String>,
    ManagementNodes management_nodes: Vec<ManagementNode>,
    MemberVolumes member_volumes: Vec<MemberVolume>,
    /// The pods that admission would not accept.
    Denials denials: Vec<Denial>,
    /// The answers with which admission rejects copies of the other side's namespace and roots.
    CopyDenials copy_denials: Vec<String>,
    /// `true` if the namespace of the roots is terminating.
    HomeIsDeleted home_is_deleted: bool,
    /// The reason why a new run could not pause the cluster.
    PauseObstacle pause_obstacle: Option<String>,
    EtcdCertificates etcd_certificates: Certificates,
    /// The Secrets and ConfigMaps that etcd and the API servers lack, each with its workload.
    MissingReferences missing_references: Vec<(String, MissingReference)>,
    Overdrafts overdrafts: Vec<Overdraft>,
    WaitingPods waiting_pods: Vec<WaitingPod>,
    /// The Secrets beside the roots that hold an encryption key, with its name in the API server.
    KeySecrets key_secrets: BTreeMap<String, String>,
    LiveKeys live_keys: LiveKeys,
    /// The Nodes, as the API of the hosted cluster serves them.
    HostedNodes hosted_nodes: BTreeMap<String, HostedNode>,
    /// `true` if the caller gives API servers their whole grace period.
    StopsGracefully stops_gracefully: bool,
    RecoveryJob recovery_job: RecoveryJob,
    Repairs repairs: Repairs,
    Etcd etcd: Etcd,
    /// The same as `etcd`, but each member also hashes its data.
    HashedEtcd hashed_etcd: Etcd,
    /// The revision of the last write of a client, if it is among the last 50.
    LastWrite last_write: Option<u64>,
    /// The nodes that have lately renewed their Leases in the etcd of this side.
    LiveNodes live_nodes: BTreeSet<String>,
    /// The nodes that had a Lease when this process last read `live_nodes`.
    KnownNodes known_nodes: BTreeSet<String>,
    /// The time at which this process has first read `live_nodes`.
    ListeningSince listening_since: Option<Timestamp>,
    /// The time at which this process has first seen a node in `live_nodes`.
    FirstHeartbeat first_heartbeat: Option<Timestamp>,
    /// `true` if this process has lately written the URL. An earlier one may have had wrong settings.
    UrlIsFresh url_is_fresh: bool,
    /// `true` if the caller wants no pods besides those of etcd.
    SkipsTrial skips_trial: bool,
    /// `true` if the store has recipients, so that it can keep whole backups.
    KeepsSecrets keeps_secrets: bool,
    /// The backups of the cluster, the newest first.
    Backups backups: Vec<Backup>,
    /// The manifests in the store that this version cannot read.
    FlawedBackups flawed_backups: Vec<Flawed>,
    /// The recordings and the earlier restores in the store.
    HistoryRecords history_records: HistoryRecords,
}

/// All that one attempt at a step has read and done.
#[derive(Clone, Debug)]
pub(crate) struct Views {
    pub(crate) location: Location,
    pub(crate) sites: [SiteView; 2],
    pub(crate) probes: [Vec<(Probe, ReadState<bool>)>; 2],
    pub(crate) applied: [Vec<(Effect, ReadState<Outcome>)>; 2],
}

/// One side, as a decision sees it.
#[derive(Clone, Copy)]
pub(crate) struct SideReader<'a> {
    pub(crate) side: Side,
    pub(crate) now: Timestamp,
    view: &'a SiteView,
    views: &'a Views,
}

impl<T> ReadState<T> {
    pub(crate) fn map<U>(self, change: impl FnOnce(T) -> U) -> ReadState<U> {
        match self {
            Self::Unread => ReadState::Unread,
            Self::Known(value) => ReadState::Known(change(value)),
            Self::Unreachable(failure) => ReadState::Unreachable(failure),
            Self::Refused(refusals) => ReadState::Refused(refusals),
            Self::Pending(pending) => ReadState::Pending(pending),
        }
    }

    fn get(&self, if_unread: impl FnOnce() -> EngineRequest) -> Decision<&T> {
        match self {
            Self::Known(value) => Ok(value),
            Self::Unread => Err(if_unread()),
            Self::Unreachable(failure) => Err(EngineRequest::Unreachable(failure.clone())),
            Self::Refused(refusals) => Err(EngineRequest::Refuse(refusals.clone())),
            Self::Pending(pending) => wait(Wait::clone(pending)),
        }
    }
}

impl Views {
    pub(crate) fn new(location: Location) -> Self {
        Self {
            location,
            sites: Default::default(),
            probes: Default::default(),
            applied: Default::default(),
        }
    }

    pub(crate) const fn reader(&self, side: Side, now: Timestamp) -> SideReader<'_> {
        SideReader { side, now, view: &self.sites[side.index()], views: self }
    }
}

impl<'a> SideReader<'a> {
    pub(crate) const fn location(self) -> &'a Location {
        &self.views.location
    }

    pub(crate) fn cluster(self) -> Decision<Option<&'a Cluster>> {
        Ok(self.roots()?.cluster.as_ref())
    }

    /// Returns the objects in the namespace of the Agents. It is the same for the whole run.
    pub(crate) fn hosts(self, namespace: &str) -> Decision<&'a Hosts> {
        self.view.hosts.get(|| EngineRequest::Read(self.side, Part::Hosts(namespace.to_owned())))
    }

    /// Downloads and verifies a backup, and returns its objects. One attempt reads only one backup.
    pub(crate) fn inventory(self, backup: &Arc<Backup>) -> Decision<&'a Inventory> {
        self.view.inventory.get(|| EngineRequest::Read(self.side, Part::Inventory(backup.clone())))
    }

    /// Returns the metadata of the shared settings, and does not read their data for it.
    pub(crate) fn metas_of_shared_settings(self) -> Decision<Vec<&'a Meta>> {
        if matches!(self.view.shared_settings, ReadState::Unread) {
            return Ok(self.shared_metas()?.iter().collect());
        }
        Ok(self.shared_settings()?.iter().map(|setting| &setting.meta).collect())
    }

    /// Returns the hash of the encryption key in this Secret, or `None` if the Secret is missing.
    pub(crate) fn key(self, name: &str) -> Decision<Option<Sha256Digest>> {
        find(&self.view.keys, name)
            .get(|| EngineRequest::Read(self.side, Part::Key(name.to_owned())))
            .copied()
    }

    /// Returns the first write of a client after this revision.
    pub(crate) fn write_after(self, revision: u64) -> Decision<Option<&'a str>> {
        let read_state = find(&self.view.writes, &revision);
        Ok(read_state
            .get(|| EngineRequest::Read(self.side, Part::WriteAfter(revision)))?
            .as_deref())
    }

    pub(crate) fn probe(self, probe: Probe) -> Decision<bool> {
        let read_state = find(&self.views.probes[self.side.index()], &probe);
        read_state.get(|| EngineRequest::Read(self.side, Part::Probe(probe))).copied()
    }

    /// Asks for an effect, unless this attempt has applied it.
    pub(crate) fn apply(self, effect: Effect) -> Decision {
        self.apply_all([effect])
    }

    /// Asks for several effects, with no new look between them.
    pub(crate) fn apply_all(self, effects: impl IntoIterator<Item = Effect>) -> Decision {
        let mut effects = effects.into_iter().filter(|effect| !effect.is_empty());
        while let Some(effect) = effects.next() {
            self.outcome(&effect).get(|| {
                let rest = effects
                    .by_ref()
                    .filter(|later| matches!(self.outcome(later), ReadState::Unread));
                EngineRequest::Act(self.side, [effect].into_iter().chain(rest).collect())
            })?;
        }
        Ok(())
    }

    /// Asks for an effect whose result the view lacks. Waits if somebody has taken it back.
    pub(crate) fn enforce(self, effect: &Effect) -> Decision {
        if effect.is_empty() {
            return Ok(());
        }
        self.apply(effect.clone())?;
        wait(Wait::ChangeReverted { side: self.side, change: effect.to_string() })
    }

    /// Asks for a backup. Returns it when this attempt has taken it.
    pub(crate) fn back_up(self) -> Decision<&'a Arc<Backup>> {
        self.backup_of(Effect::BackUp)
    }

    /// Does the same for a whole backup with these objects.
    pub(crate) fn back_up_whole(self, objects: Vec<ObjectId>) -> Decision<&'a Arc<Backup>> {
        self.backup_of(Effect::BackUpWhole(objects))
    }

    fn backup_of(self, effect: Effect) -> Decision<&'a Arc<Backup>> {
        match self.outcome_of(effect)? {
            Outcome::BackedUp(backup) => Ok(backup),
            _ => refuse(Refusal::NoBackupOnRecord),
        }
    }

    /// Asks for an effect. Returns its result when this attempt has applied it.
    pub(crate) fn outcome_of(self, effect: Effect) -> Decision<&'a Outcome> {
        self.outcome(&effect).get(|| EngineRequest::Act(self.side, vec![effect]))
    }

    fn outcome(self, effect: &Effect) -> &'a ReadState<Outcome> {
        find(&self.views.applied[self.side.index()], effect)
    }
}

fn find<'a, K: PartialEq<Q>, Q: ?Sized, T>(
    answers: &'a [(K, ReadState<T>)],
    question: &Q,
) -> &'a ReadState<T> {
    answers
        .iter()
        .find(|(asked, _)| asked == question)
        .map_or(&ReadState::Unread, |(_, read_state)| read_state)
}

pub(crate) fn refuse<T>(refusal: Refusal) -> Decision<T> {
    Err(EngineRequest::Refuse(vec![refusal]))
}

/// Refuses with all these refusals, if there are any.
pub(crate) fn refuse_each(refusals: impl IntoIterator<Item = Refusal>) -> Decision {
    let refusals: Vec<_> = refusals.into_iter().collect();
    if refusals.is_empty() { Ok(()) } else { Err(EngineRequest::Refuse(refusals)) }
}

pub(crate) const fn wait<T>(wait: Wait) -> Decision<T> {
    Err(EngineRequest::Wait(wait))
}

/// Returns `None` if a side does not answer. Each caller says why it can go on without the answer.
pub(crate) fn if_answered<T>(decision: Decision<T>) -> Decision<Option<T>> {
    match decision {
        Ok(value) => Ok(Some(value)),
        Err(EngineRequest::Unreachable(_) | EngineRequest::Wait(Wait::HistoryHidden { .. })) => {
            Ok(None)
        }
        Err(next) => Err(next),
    }
}

/// Takes a wait for done. The effects and refusals of the decision still count.
pub(crate) fn without_waiting(decision: Decision) -> Decision {
    match decision {
        Err(EngineRequest::Wait(_)) => Ok(()),
        other => other,
    }
}

/// Makes all checks, and refuses with the refusals of all.
pub(crate) fn all_of(checks: impl IntoIterator<Item = Decision>) -> Decision {
    let mut refusals = Vec::new();
    let mut unanswered = None;
    for check in checks {
        match check {
            Ok(()) => {}
            Err(EngineRequest::Refuse(found)) => {
                for refusal in found {
                    if !refusals.contains(&refusal) {
                        refusals.push(refusal);
                    }
                }
            }
            Err(EngineRequest::Unreachable(failure)) => unanswered = unanswered.or(Some(failure)),
            Err(next) => return Err(next),
        }
    }
    match unanswered {
        Some(failure) if refusals.is_empty() => return Err(EngineRequest::Unreachable(failure)),
        Some(failure) => refusals.push(Refusal::Unchecked { cause: failure.text }),
        None => {}
    }
    refuse_each(refusals)
}
