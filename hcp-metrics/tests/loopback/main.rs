//! The layer and the proxy, with targets and scrapers in this process.

#[path = "../pure/protobuf/encode.rs"]
mod encode;
mod layer;
mod proxy;

const PROTOBUF: &str =
    "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited";
