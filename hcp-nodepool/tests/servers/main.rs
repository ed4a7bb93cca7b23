//! The tests that start servers or other programs.

#[cfg(feature = "kube")]
mod controller;
mod hash_oracle;
