//! Gives each dependency the same features in both parts of `cargo xtask test`.
//!
//! Cargo chooses the features of a dependency from the selected packages, and compiles the dependency again for other
//! features. Both parts select this package, whose manifest lists the features that only one part needs. The package has
//! no tests, so cargo compiles none of its dev-dependencies for it. A test in `xtask/src/part.rs` names a missing feature.
