//! The tests of `hcp-nodepool` that start servers or other programs.

mod controller;
mod hash_oracle;
