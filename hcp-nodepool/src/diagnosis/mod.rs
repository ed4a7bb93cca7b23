//! Explains a stuck rollout. Names the machine, and the quota, budget, pod, volume or ignition that holds it.
//!
//! This works for every pool, whoever rolls it out. [`diagnose`] is pure. With the feature `kube`, `kube::diagnose` reads the objects
//! first.

mod cause;
pub(crate) mod machine;
mod node;
mod observation;
mod pool;
mod report;

pub use cause::Cause;
pub use observation::{Observation, Part, Unchecked};
pub use pool::diagnose;
pub use report::{Diagnosis, Hold, State};
