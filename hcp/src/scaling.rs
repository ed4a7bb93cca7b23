//! Scales the node pools of a cluster to zero and back, and waits for the proof.
//!
//! ```no_run
//! # async fn example(client: hcp::kube::Client) -> Result<(), Box<dyn std::error::Error>> {
//! use std::time::Duration;
//! use hcp::scaling::{Goal, ScalePlan};
//!
//! let goal = Goal::Zero { drain_timeout: Some("5m".parse()?) };
//! let mut plan = ScalePlan::of_cluster(&client, &"clusters/prod".parse()?, &goal).await?;
//! println!("{plan}");
//! for pool in &mut plan.pools {
//!     pool.apply(&client).await?;
//! }
//! let end = plan.wait(&client, Duration::from_secs(3600), |report| println!("{report}")).await;
//! assert!(end.is_reached(), "{end}");
//! # Ok(()) }
//! ```
//!
//! One patch changes a pool and records its originals on it. So the same calls continue a run that
//! was killed. [`PoolChange::plan`] and [`PoolChange::judge`] are pure.

mod drain_timeout;
mod error;
mod plan;
mod proof;
mod requests;

pub use self::drain_timeout::{DrainTimeout, DrainTimeoutError};
pub use self::error::ScaleError;
pub use self::plan::{Caution, Goal, PoolChange, ScalePlan, Size};
pub use self::proof::{PoolReport, ScaleReport, Standing};
