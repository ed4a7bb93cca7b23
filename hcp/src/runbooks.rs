//! Long procedures on hosted clusters, which can be killed and run again.
//!
//! ```no_run
//! # async fn example(client: hcp::kube::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp::etcd::backup::{BackupStore, S3Config};
//! use hcp::runbooks::RestoreInPlace;
//!
//! let store = BackupStore::s3(&S3Config::new("my-bucket", "eu-central-1"))?;
//! // The newest backup of clusters/prod in the store.
//! let restore = RestoreInPlace::plan(&client, "clusters/prod", &store, None).await?;
//! println!("{restore}"); // every step, and the backup
//! restore.run(|progress| println!("{progress}")).await?; // killed? run the program again
//! # Ok(()) }
//! ```
//!
//! [`MoveCluster`] gives a hosted cluster its control plane on another management cluster, in the same way.
//! [`RecoverCluster`] does so from a backup alone, and [`Salvage`] makes a backup of the last member of an etcd.
//!
//! A runbook is a table of steps. Each step compares the cluster with its goal and changes it, until
//! the goal is reached, so a process can repeat a step at any time. The Lease `hcp-runbook` of the
//! control-plane namespace keeps the position, and lets only one process work. **Do not delete it
//! after a crash.** It does not keep the store or options such as `with_ca`; give them to each process.
//!
//! Before it stops an API, a runbook checks its permissions, the size of the volumes, and its way to
//! the members. It also starts the pod `hcp-trial` with the image of etcd, where the data will
//! arrive. This pod must get data on the [way of the backup](Delivery), and answer your program.
//!
//! `try_plan`, `try_run` and `try_undo` return each refusal as a [`Reason`] with an id, and
//! [`Progress::reason`] does the same for waits. Each step has a `tracing` span, and each change an event.
//!
//! `docs/MOVE.md` says what people must not do during a run, and how to rescue a run by hand.

mod adapter;
mod archive;
mod bundle;
mod decision;
mod delivery;
mod effect;
mod engine;
mod error;
mod failures;
mod journal;
mod location;
#[cfg(test)]
mod model;
mod move_cluster;
mod permissions;
mod reason;
mod recover;
mod restore;
mod rules;
mod salvage;
mod steps;
mod timing;
mod view;
mod whole_backup;

pub use crate::run_id::is_runbook;
pub use bundle::Bundle;
pub use delivery::Delivery;
pub use error::{RunbookError, Stopped};
pub use move_cluster::{MoveCluster, MovePlan};
pub use reason::Reason;
pub use recover::report::{Nodes, Recovered, SilentMachine};
pub use recover::{RecoverCluster, SourceIsOff};
pub use restore::RestoreInPlace;
pub use salvage::Salvage;
pub use steps::{PlannedStep, Progress, Steps};
pub use view::survivors::{MemberData, Survivor, Survivors};
pub use whole_backup::{back_up_cluster, cluster_objects};
