//! The metric sets of HyperShift: lists of relabel rules for each component of a hosted control plane.
//!
//! The lists of the sets `Telemetry` and `All` are part of this crate. The lists of the set `SRE` come from a ConfigMap.
//!
//! ```
//! use hcp_metrics::relabel::Rules;
//! use hcp_metrics::sets::{Component, MetricSets, MetricsSet};
//!
//! let set: MetricsSet = "telemetry".parse()?;
//! let rules = MetricSets::default().rules(Component::Etcd, set)?;
//! let rules = Rules::compile(&rules)?;
//! let series = [("__name__", "etcd_mvcc_db_total_size_in_bytes")];
//! assert!(rules.keep(&series.as_slice().into()));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Differences from HyperShift
//!
//! HyperShift collects everything if the ConfigMap is missing or a component is misspelt, treats an unknown set as `All` in places, and leaves it to
//! Prometheus to find invalid regexes. This module returns an error in all these cases. Use [`SreConfig::parse_compatible`] and
//! [`SreConfig::unfiltered`] for the behaviour of HyperShift.

mod component;
mod read;
mod set;
mod sre;
mod suggest;
mod table;
mod text;

pub use component::Component;
pub use set::{METRICS_SET, MetricsSet, UnknownSet};
pub use sre::{ConfigHash, SreConfig, SreConfigError, SreError, SreSource};
pub use table::{Edition, MetricSets, SreNotLoaded};
