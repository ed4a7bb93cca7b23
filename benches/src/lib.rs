//! The common parts of the benchmarks: workloads, timing and reports.

mod adversary;
#[cfg(feature = "clusters")]
pub mod disaster;
mod discovery;
#[cfg(feature = "clusters")]
mod fleet;
mod plot;
mod process;
mod random;
mod report;
#[cfg(feature = "clusters")]
mod snapshots;
mod timing;
mod workload;

pub use adversary::{label_rules, name_rules};
pub use discovery::{DISCOVERY_RULES, discovered};
#[cfg(feature = "clusters")]
pub use fleet::fleet;
pub use plot::{Bar, Chart, Group};
pub use process::{pin, processor_seconds};
pub use report::{Better, Figure, Report, Row};
#[cfg(feature = "clusters")]
pub use snapshots::{fill_etcd, peak_kib};
pub use timing::{median, median_of, spread};
pub use workload::{SEED_RULES, Workload, compile, read_payload};
