//! Upgrades hosted clusters and their node pools, in waves.
//!
//! ```no_run
//! # use hcp_runbooks as hcp;
//! # async fn example(client: hcp::kube::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp::upgrade::{GraphSource, Upgrade, Upgrader, Waves};
//!
//! let mut upgrade = Upgrade::new("4.18".parse()?);
//! upgrade.waves = Waves::read("waves.yaml")?;
//! let mut upgrader = Upgrader::new(&client, upgrade).with_graphs(GraphSource::red_hat());
//! let plan = upgrader.plan().await?;
//! println!("{plan}");
//! upgrader.run(&plan, |progress| println!("{progress}")).await?;
//! # Ok(()) }
//! ```
//!
//! [`Upgrade::plan`] is pure: it says where each cluster stands, and which steps are due now. [`Upgrader`] reads the clusters,
//! takes those steps, and plans again. No plan is stored, so the same call continues a run that was killed.
//! A controller calls [`Upgrader::turn`] instead of `run`.

mod assess;
mod backups;
mod error;
mod gitops;
mod graphs;
mod marks;
mod offers;
mod plan;
mod planner;
mod pools;
mod progress;
mod schedule;
#[cfg(feature = "schemars")]
mod schemas;
mod status;
mod summary;
mod transfers;
mod turn;
mod upgrader;
mod waves;
mod write;
mod written;

pub use self::backups::Backups;
pub use self::error::UpgradeError;
pub use self::gitops::GitPatch;
pub use self::graphs::{GraphFile, GraphSource};
pub use self::plan::{Choice, ClusterPlan, Standing, UpgradePlan, Wait, WavePlan};
pub use self::planner::{PlanError, Upgrade};
pub use self::progress::Progress;
pub use self::status::UpgradeStatus;
pub use self::summary::{ClusterSummary, UpgradeSummary};
pub use self::transfers::Transfers;
pub use self::turn::Turn;
pub use self::upgrader::Upgrader;
pub use self::waves::{Wave, Waves};
pub use crate::GitOps;
