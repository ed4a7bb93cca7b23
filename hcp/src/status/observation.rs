//! [`ClusterObservation`]: everything that was read about one hosted cluster.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::jiff::Timestamp;
use hcp_etcd::Report;
use hcp_etcd::backup::{Backup, DrillState, Listing, Recording, Schedule};
use hcp_etcd::kube::Repairer;
use hcp_nodepool::diagnosis::Diagnosis;
use serde_json::Value;

use super::command::BackupSettings;
use super::downtime::Downtime;
use super::operands::Operands;
use super::places::Places;
use super::problem::Problem;
use super::related::RelatedObjects;
use super::retries::Retry;
use super::row::{EtcdWatch, Freshness};
use super::shortage::Shortage;
use super::unfinished_run::UnfinishedRun;
use super::workloads::RolloutLoop;
use super::{ActionStatus, EtcdUsage, NotChecked, Seen, UserView};
use crate::incidents::address::Answer;
use crate::incidents::certificates::Certificate;
use crate::incidents::evidence::Warnings;
use crate::incidents::placement::Nodes;
use crate::incidents::pods::PodState;
use crate::incidents::webhooks::Webhook;

/// The plain data from which [`judge`](Self::judge) makes the status of a cluster.
///
/// [`StatusQuery::observe`](crate::runtime::StatusQuery::observe) reads all of it. A controller that
/// has some of the objects already sets those. The status names the other parts as not checked.
///
/// ```
/// # fn example(cluster: hcp::core::api::HostedCluster, pods: &[hcp::k8s_openapi::api::core::v1::Pod], now: hcp::core::jiff::Timestamp) {
/// use hcp::incidents::pods::PodState;
/// use hcp::runtime::{ClusterObservation, Seen};
///
/// let mut seen = ClusterObservation::new(cluster.into(), Vec::new());
/// seen.pods = Seen::Read(pods.iter().filter_map(|pod| PodState::of(pod, now)).collect());
/// print!("{}", seen.judge(now));
/// # }
/// ```
#[non_exhaustive]
#[derive(Clone)]
pub struct ClusterObservation {
    /// The cluster.
    pub cluster: Arc<HostedCluster>,
    /// Its node pools.
    pub pools: Vec<Arc<NodePool>>,
    /// The pods in the control-plane namespace.
    pub pods: Seen<Vec<PodState>>,
    /// The last report of a monitor, or `None` if etcd is not watched.
    pub etcd: Option<Arc<Report>>,
    /// The surroundings of the members of etcd.
    pub etcd_setup: Seen<Arc<EtcdSetup>>,
    /// The kinds and namespaces that fill etcd.
    pub etcd_usage: Seen<EtcdUsage>,
    /// The nodes of the management cluster.
    pub nodes: Seen<Arc<Nodes>>,
    /// The certificates that `spec.configuration.apiServer.servingCerts` names.
    pub own_certificates: Seen<Vec<Certificate>>,
    /// The certificates of the control plane's CAs, and of the Secrets that its pods mount.
    pub secrets: Seen<Vec<Certificate>>,
    /// The certificates that pods serve whose Secret has changed since their start.
    pub served: Seen<Vec<Certificate>>,
    /// The `ClusterOperator` objects of the hosted cluster.
    pub operators: Seen<Vec<Value>>,
    /// Its `CertificateSigningRequest` objects.
    pub requests: Seen<Vec<Value>>,
    /// Its webhooks.
    pub webhooks: Seen<Vec<Webhook>>,
    /// The objects that a deletion has left so far. See [`Chain::of`](crate::incidents::deletion::Chain::of).
    pub remnants: Seen<Vec<Value>>,
    /// The answer of the published address.
    pub address: Seen<Answer>,
    /// The Warning events that explain its pods.
    pub warnings: Seen<Arc<Warnings>>,
    /// The checks from the users' side.
    pub user_view: Seen<Arc<UserView>>,
    pub(crate) reports: Reports,
}

/// The things around the members of etcd that seldom change.
#[non_exhaustive]
#[derive(Clone, Debug, Default)]
pub struct EtcdSetup {
    /// The quota in bytes, for members that do not report their own.
    pub quota: Option<u64>,
    /// The capacity of each member's claim, in bytes.
    pub capacities: BTreeMap<String, u64>,
    /// The node of each member, if it is scheduled.
    pub nodes: BTreeMap<String, Option<String>>,
    /// The certificate of the clients, and the CA.
    pub certificates: Vec<Certificate>,
    /// The certificate that a member serves.
    pub served: Seen<Certificate>,
}

/// The measured volumes of etcd, by the namespace and the name of their pods.
pub(crate) type Volumes = BTreeMap<(String, String), VolumeSpace>;

/// The space of a file system, in bytes.
#[derive(Clone, Copy)]
pub(crate) struct VolumeSpace {
    pub(crate) capacity: u64,
    pub(crate) free: u64,
}

/// The results of this process's own work for a cluster.
#[derive(Clone, Default)]
pub(crate) struct Reports {
    pub(crate) freshness: Freshness,
    pub(crate) operator_downtime: Option<Downtime>,
    pub(crate) api_downtime: Option<Downtime>,
    /// The places of the objects, if they were read from files.
    pub(crate) places: Option<Places>,
    pub(crate) rollout_loops: Vec<RolloutLoop>,
    pub(crate) shortages: Vec<Shortage>,
    pub(crate) related: Seen<RelatedObjects>,
    /// `true` if the node pools were not read, so that the cluster may have any.
    pub(crate) lacks_pools: bool,
    /// `true` if the time of the observation is a guess, so that any deadline may have passed.
    pub(crate) lacks_time: bool,
    pub(crate) operands: Seen<Arc<Operands>>,
    pub(crate) pool_retries: Seen<Vec<Retry>>,
    pub(crate) hosted_retries: Seen<Vec<Retry>>,
    pub(crate) run: Seen<Option<Box<UnfinishedRun>>>,
    pub(crate) lacks_backup_rule: bool,
    pub(crate) volumes: Seen<Arc<Volumes>>,
    /// The missing checks for which an observation has no field.
    pub(crate) gaps: Vec<NotChecked>,
    /// `None` if nobody looks at etcd.
    pub(crate) etcd_watch: Option<EtcdWatch>,
    /// The reason why the last report may be out of date.
    pub(crate) etcd_doubt: Option<String>,
    pub(crate) repairer: Option<Repairer>,
    pub(crate) backup_settings: BackupSettings,
    pub(crate) schedule: Option<Schedule>,
    /// The newest backup, if there is one. `None` if backups are not watched.
    pub(crate) backups: Option<Vec<Backup>>,
    /// The number of older manifests that were not read.
    pub(crate) unread_backups: usize,
    /// The state of the recorder, and the time of its start.
    pub(crate) recording: Option<(Recording, Timestamp)>,
    pub(crate) drills: Option<DrillState>,
    pub(crate) failures: Vec<Problem>,
    pub(crate) actions: Vec<ActionStatus>,
    /// `None` unless this cluster is looked at alone.
    pub(crate) details: Option<Arc<Details>>,
}

/// The things that are too expensive to read for all clusters.
pub(crate) struct Details {
    pub(crate) listing: Option<Result<Listing, String>>,
    /// The diagnosis of each pool that is not settled, by its name.
    pub(crate) diagnoses: BTreeMap<String, Diagnosis>,
    /// The actions of all processes.
    pub(crate) actions: Seen<Vec<ActionStatus>>,
}

impl ClusterObservation {
    /// Creates an observation of only the objects.
    #[must_use]
    pub fn new(cluster: Arc<HostedCluster>, pools: Vec<Arc<NodePool>>) -> Self {
        Self {
            cluster,
            pools,
            pods: Seen::NotAsked,
            etcd: None,
            etcd_setup: Seen::NotAsked,
            etcd_usage: Seen::NotAsked,
            nodes: Seen::NotAsked,
            own_certificates: Seen::NotAsked,
            secrets: Seen::NotAsked,
            served: Seen::NotAsked,
            operators: Seen::NotAsked,
            requests: Seen::NotAsked,
            webhooks: Seen::NotAsked,
            remnants: Seen::NotAsked,
            address: Seen::NotAsked,
            warnings: Seen::NotAsked,
            user_view: Seen::NotAsked,
            reports: Reports::default(),
        }
    }
}

impl fmt::Debug for ClusterObservation {
    /// Leaves out the objects, whose messages may have secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cluster = crate::status::cluster::id(&*self.cluster);
        f.debug_struct("ClusterObservation").field("cluster", &cluster).finish_non_exhaustive()
    }
}
