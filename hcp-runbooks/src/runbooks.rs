//! Long procedures on hosted clusters, which can be killed and run again.
//!
//! In a controller, a run takes turns. Its key makes it happen once:
//!
//! ```no_run
//! # use hcp_runbooks as hcp;
//! # use std::time::Duration;
//! # async fn example(client: hcp::kube::Client, store: hcp::etcd::backup::BackupStore, runs: hcp::runbooks::Runs, uid: String) -> Result<(), hcp::Error> {
//! let turn = hcp::restore(&client, "clusters/prod", &store)
//!     .once(uid)
//!     .turn(&runs, Duration::from_secs(10))
//!     .await?;
//! println!("{}; again after {:?}", turn.status(None).message, turn.again_after());
//! # Ok(()) }
//! ```
//!
//! A program for people shows the plan first:
//!
//! ```no_run
//! # use hcp_runbooks as hcp;
//! # async fn example(client: hcp::kube::Client, store: hcp::etcd::backup::BackupStore) -> Result<(), hcp::Error> {
//! use hcp::runbooks::Planned;
//!
//! if let Planned::Ready(plan) = hcp::restore(&client, "clusters/prod", &store).plan().await? {
//!     println!("{plan}"); // every step, and the backup
//!     plan.run(|progress| println!("{progress}")).await?; // killed? run the program again
//! }
//! # Ok(()) }
//! ```
//!
//! [`move_cluster()`] and [`recover()`] work in the same way, and [`Salvage`] makes a backup of the last member of an
//! etcd.
//! [`Standby`] checks whether all clusters of a store could be recovered, and recovers them.
//! After a recovery, [`CleanUp`] removes the old control plane from a management cluster that has come back.
//!
//! A runbook is a table of steps. Each step compares the cluster with its goal and changes it, until
//! the goal is reached, so a process can repeat a step at any time. The Lease `hcp-runbook` of the
//! control-plane namespace keeps the position, and lets only one process work. **Do not delete it
//! after a crash.** It does not keep the store or the [`RunOptions`]; give them to each process.
//!
//! Before it stops an API, a runbook checks its permissions, the nodes, the volumes, and its way to
//! the members. It also starts the pod `hcp-trial` with the image of etcd, where the data will
//! arrive. This pod must get data on the [way of the backup](Delivery), and answer your program.
//!
//! [`Stopped`] has each refusal as a [`Reason`] with an id and its next actions, and
//! [`Progress::reason`] does the same for waits. Each step has a `tracing` span, and each change an event.
//!
//! `docs/MOVE.md` says what people must not do during a run, and `docs/RESCUE.md` how to rescue
//! a run by hand.

mod adapter;
mod archive;
mod bundle;
mod clean_up;
mod compat;
mod decision;
mod delivery;
mod driver;
mod effect;
mod error;
mod failures;
#[cfg(feature = "fake")]
mod fake;
mod fold;
mod forecast;
mod journal;
mod key;
mod location;
#[cfg(any(test, feature = "fake"))]
mod model;
mod move_cluster;
mod notice;
mod options;
mod order;
mod outage;
mod permissions;
mod planned;
mod process;
mod reason;
mod recover;
mod request;
mod restore;
mod result;
mod rules;
mod runs;
mod safe_remedy;
mod salvage;
mod standby;
mod status;
mod step_loop;
mod steps;
mod timing;
mod unused_recording;
mod view;
mod wanted;
mod whole_backup;

pub use crate::run_id::is_runbook;
pub use bundle::Bundle;
pub use clean_up::CleanUp;
pub use delivery::Delivery;
pub use error::{RunbookError, Stopped};
#[cfg(feature = "fake")]
pub use fake::FakeCluster;
pub use move_cluster::{MoveCluster, MovePlan};
pub use options::{MoveChoices, RecoverChoices, RestoreChoices, RunOptions};
pub use planned::{Plan, Planned, Running};
pub use reason::Reason;
pub use recover::report::{Nodes, Recovered, SilentMachine};
pub use recover::{RecoverCluster, SourceIsOff};
pub use request::{Once, Request, move_cluster, recover, restore};
pub use restore::RestoreInPlace;
pub use result::RunResult;
pub use runs::{Runs, Turn};
pub use safe_remedy::{RemedyPlan, SafeRemedy};
pub use salvage::Salvage;
pub use standby::{ClusterReadiness, Readiness, ReadinessState, Standby};
pub use status::{RunPhase, RunStatus, StatusReason};
pub use steps::{PlannedStep, Progress, Steps};
pub use view::survivors::{MemberData, Survivor, Survivors};
pub use whole_backup::{back_up_cluster, backup_gaps, cluster_objects};
