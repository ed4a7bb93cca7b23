//! Pauses of hosted clusters, and the proof that a pause works.
//!
//! With the feature `kube`, the function `pause` pauses a hosted cluster, and `wait_paused` waits for the [`PauseProof`].
//!
//! ```
//! use hcp_core::pause::{Pausable, PausePlan, PauseRequest, PausedKind, PausedUntil, plan_pause};
//!
//! # let now = "2026-03-01T12:00:00Z".parse()?;
//! let metadata = serde_json::json!({ "namespace": "clusters", "name": "prod", "resourceVersion": "7" });
//! let object = serde_json::json!({ "metadata": metadata, "spec": {} });
//! let cluster = Pausable::from_json(PausedKind::HostedCluster, &object)?;
//! let request = PauseRequest::new("restore-42".parse()?, PausedUntil::Indefinite);
//!
//! let plan = plan_pause(&cluster, &request, now)?;
//! assert!(matches!(plan, PausePlan::Patch(patch) if patch["spec"]["pausedUntil"] == "true"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod effective;
mod gap;
pub(crate) mod holds;
mod leaks;
mod marker;
mod object;
mod observed;
mod patch;
mod paused_until;
mod proof;
mod shape;
mod typed;
pub mod upstream;

#[cfg(feature = "kube")]
pub use crate::client::pause::{
    PauseError, Paused, Target, Unpaused, WaitError, WaitOptions, observe, pause, stop_provider,
    unpause, wait_paused, wait_unpaused,
};
pub use effective::{EffectiveState, PausedKind, effective_state};
pub use gap::{PauseGap, PauseWarning};
pub use leaks::{LeakPolicy, PauseLeak, leaks};
pub use marker::{MARKER_ANNOTATION, Marker, MarkerError, PauseOwner, PauseOwnerError};
pub use object::Pausable;
#[cfg(feature = "kube")]
pub(crate) use observed::PROVIDER;
pub use observed::{
    Observed, ObservedCluster, ObservedMachines, ObservedNodePool, ObservedObject, ProviderState,
};
pub use patch::{PausePlan, PauseRefusal, PauseRequest, UnpausePlan, plan_pause, plan_unpause};
pub use paused_until::{PausedUntil, PausedUntilError};
pub use proof::{NotProven, PauseEvidence, PauseExpectation, PauseProof, prove};
pub use shape::ShapeError;
