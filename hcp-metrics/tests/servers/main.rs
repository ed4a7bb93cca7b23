//! The tests that start servers or other programs.

#[cfg(all(feature = "proxy", feature = "yaml"))]
#[path = "../pure/protobuf/encode.rs"]
mod encode;
#[cfg(all(feature = "layer", feature = "proxy", feature = "yaml"))]
mod layer;
#[cfg(all(feature = "proxy", feature = "yaml"))]
mod proxy;
#[cfg(all(feature = "proxy", feature = "yaml"))]
mod real_prometheus;
#[cfg(feature = "schemars")]
mod schema;

#[cfg(all(feature = "proxy", feature = "yaml"))]
const PROTOBUF: &str =
    "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited";
