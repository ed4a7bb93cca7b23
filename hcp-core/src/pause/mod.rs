//! Pauses of hosted clusters, and the proof that a pause works.
//!
//! With the feature `kube`, the function `pause` pauses a hosted cluster, and `wait_paused` waits for the [`PauseProof`].

mod effective;
mod gap;
mod holds;
mod leaks;
mod marker;
mod object;
mod observed;
mod patch;
mod paused_until;
mod proof;
mod shape;
#[cfg(feature = "api")]
mod typed;
pub mod upstream;

#[cfg(feature = "kube")]
pub use crate::client::pause::{
    PauseError, Paused, Target, Unpaused, WaitError, WaitOptions, observe, pause, stop_provider,
    unpause, wait_paused, wait_unpaused,
};
pub use effective::{EffectiveState, PausedKind, effective_state};
pub use gap::{PauseGap, PauseWarning};
#[doc(hidden)]
pub use holds::{HELD_NODES_ANNOTATION, RESTORE_HOLD};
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
