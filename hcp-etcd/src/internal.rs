//! Code that this crate shares with the other `hcp` crates. Any release may change these items.

#[cfg(all(feature = "backup", feature = "kube"))]
pub use crate::backup::tasks::restore::data_path;
#[cfg(feature = "kube")]
pub use crate::kube::discovery::api_remedy;
#[cfg(all(feature = "backup", feature = "kube"))]
pub use crate::kube::transfer::{data_directory, sender};

#[cfg(feature = "kube")]
pub mod scheduling {
    pub use crate::kube::scheduling::*;
}
#[cfg(feature = "kube")]
pub mod shell {
    pub use crate::kube::shell::*;
}
