//! This library is empty. With it, cargo names the dependencies of the examples to `xtask/rustdoc-check`.
