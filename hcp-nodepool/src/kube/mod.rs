//! Rolls out node pools on a real cluster, in the process of the host. For nodes without a
//! `NodePool`, see [`NodeRollout`], and for a single one [`NodeDrain`].
//!
//! ```no_run
//! use hcp_nodepool::kube::{ClusterApi, Controller};
//!
//! # async fn example(management: kube::Client, hosted: kube::Client) {
//! let machines = ClusterApi::new(management.clone(), hosted.clone(), "clusters-prod");
//! Controller::new(management, hosted, "clusters", "prod", machines).run().await;
//! # }
//! ```
//!
//! # Holding a rollout back
//!
//! A node that somebody uncordons during its drain is cordoned and drained again, because the rollout still needs it. To keep the nodes as
//! they are, pause the pool: set `spec.pausedUntil` of the `NodePool`, or the annotation `cluster.x-k8s.io/paused` on one of its machines.
//! Then uncordon the node. This does not save a node whose deletion or update in place has begun. If you cordon the node again during the pause,
//! first remove its annotations `hcp-nodepool/drain-…`. Otherwise the controller takes the cordon for its own.
//!
//! # Permissions
//!
//! In the management cluster: `get`, `list`, `watch` for `nodepools` and `get` for `hostedclusters`, `patch` for `nodepools/status`, and
//! `get`, `create`, `update` for `leases`, all in the namespace of the `HostedCluster`. [`ClusterApi`] needs in the control-plane
//! namespace: `get` for `clusters`, `machinedeployments` and the templates of machines, `list` for `machinesets`, `list`, `create`,
//! `patch`, `delete` for `machines`, and `create` for the machines of the platform.
//!
//! In the hosted cluster: `list`, `watch`, `patch` for `nodes`, `list` for `pods` and `poddisruptionbudgets`, and `create` for
//! `pods/eviction` of the core API group.

mod access;
mod cluster_api;
mod controller;
mod cordon;
mod drain_record;
mod error;
mod evictions;
mod gate;
mod gate_server;
mod in_place;
mod lease;
mod machines;
mod node_drain;
mod node_gate;
mod node_rollout;
mod nodes;
mod objection;
mod observe;
mod outlook;
mod pending_write;
mod placement;
mod pod_choice;
mod postponed;
mod revision;
mod status;
mod tenant;
mod versions;
mod volumes;

pub use cluster_api::ClusterApi;
pub use controller::Controller;
pub use error::ControllerError;
pub use machines::{Machine, MachineProvider, Machines};
pub use node_drain::{DrainOutcome, DrainPhase, DrainReason, NodeDrain, Precaution};
pub use node_gate::{Gate, GateError};
pub use node_rollout::{NodeRollout, NodeStep};
pub use observe::{diagnose, observe};
pub use pending_write::PendingWrite;
pub use status::{PROGRESSING, STALLED};
