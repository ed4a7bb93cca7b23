//! Judges the common incidents of a hosted control plane.
//!
//! Each module has a pure function, usually `judge`. It takes what you have read, and returns the object
//! at the root of the incident, and the next action. Nothing here connects to anything.
//!
//! ```
//! use hcp::incidents::Reason;
//! use hcp::incidents::space::{self, MemberSpace};
//!
//! let mut member = MemberSpace::new("etcd-0", 8_074_000_000, 7_000_000_000);
//! member.quota = Some(8 << 30);
//! let incident = space::judge("clusters-prod", &[member]).unwrap();
//! assert_eq!(incident.reason, Reason::EtcdNearlyFull);
//! assert!(incident.message.contains("a defragmentation would free 1074 MB"));
//! ```
//!
//! With the feature `runtime`, `StatusQuery::observe` reads all of this, and
//! `ClusterObservation::judge` joins each cause with its effects. Only that removes secrets from
//! messages, which quote what other programs have written.

pub mod address;
pub mod api;
pub mod certificates;
pub mod deletion;
pub mod evidence;
mod incident;
pub mod leaders;
pub mod nodes;
pub mod operators;
pub mod placement;
pub mod pods;
mod reason;
pub mod requests;
pub mod space;
#[cfg(test)]
pub(crate) mod tests;
pub mod traffic;
pub mod webhooks;
pub(crate) mod words;

pub use self::incident::{Incident, ObjectName};
pub(crate) use self::incident::{PodWait, Topic};
pub use self::reason::{Reason, Severity};
