//! Plumbing for the other crates of this workspace. Any release may change these items.

pub use crate::kube::restart::{
    admission, commands, denial, quantity, quota, references, scheduling,
};
