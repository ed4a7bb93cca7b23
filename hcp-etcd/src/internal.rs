//! Plumbing for the other crates of this workspace. Any release may change these items.

#[cfg(feature = "backup")]
pub use crate::backup::tasks::restore::data_path;
pub use crate::kube::restart::{
    admission, commands, denial, quantity, quota, references, scheduling,
};
#[cfg(feature = "backup")]
pub use crate::kube::transfer::{data_directory, sender};
