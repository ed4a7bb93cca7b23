//! The tests that start servers or other programs.

#[cfg(all(feature = "proxy", feature = "yaml"))]
mod proxy;
#[cfg(all(feature = "proxy", feature = "yaml"))]
mod real_prometheus;
