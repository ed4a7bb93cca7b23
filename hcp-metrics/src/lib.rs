//! Filters Prometheus metrics with relabel rules, before they are scraped. Start with
//! [`layer::FilterLayer`], which needs the feature `layer`.
//!
//! ```
//! # #[cfg(feature = "layer")] {
//! use axum::{Router, routing::get};
//! use hcp_metrics::layer::FilterLayer;
//! use hcp_metrics::relabel::{Rule, Rules};
//!
//! let filter = FilterLayer::new(Rules::compile(&[Rule::drop_names("go_.*")])?);
//! let metrics = get(async || "go_threads 9\nup 1\n");
//! let app: Router = Router::new().route("/metrics", metrics).layer(filter);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Start here
//!
//! | task | use | feature |
//! | --- | --- | --- |
//! | filter the `/metrics` of your own server | [`layer::FilterLayer`] | `layer` |
//! | filter between Prometheus and its targets | [`proxy::ProxyService`] | `proxy` |
//! | write a relabel rule, or read rules from YAML | [`relabel::Rule`] | `yaml` for YAML |
//! | compile relabel rules | [`relabel::Rules`] | |
//! | filter one payload | [`exposition::filter`] | |
//!
//! Without a server, apply the rules to the text of `/metrics`:
//!
//! ```
//! use hcp_metrics::exposition::{FilterOptions, filter};
//! use hcp_metrics::relabel::{Rule, Rules};
//!
//! # #[cfg(feature = "yaml")] {
//! let rules = Rule::list_from_yaml("[{action: drop, source_labels: [__name__], regex: go_.*}]")?;
//! let rules = Rules::compile(&rules)?;
//! let payload = b"# TYPE go_threads gauge\ngo_threads 9\n# TYPE up gauge\nup 1\n";
//!
//! let (kept, counts) = filter(&rules, &FilterOptions::default(), payload)?;
//! assert_eq!(kept, b"# TYPE up gauge\nup 1\n");
//! assert_eq!(counts.dropped_by_rule, [1]);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Other tasks
//!
//! | task | use |
//! | --- | --- |
//! | relabel or drop one series, and explain why | [`relabel::Rules::apply`], [`keep`](relabel::Rules::keep), [`explain`](relabel::Rules::explain) |
//! | filter a payload, whole or in chunks | [`exposition::filter`], [`exposition::Filter`] |
//! | remove a label, and add up the series | [`exposition::Sums`] |
//! | filter protobuf, with native histograms | [`exposition::ProtobufFilter`] |
//! | read the samples of a payload | [`exposition::samples`] |
//! | find mistakes in rules | [`lint`] |
//! | find the alerts that rules break, or derive rules from alerts and dashboards | `usage::Usage` |
//! | get HyperShift's rules for a component | [`sets`] |
//! | create monitors and dashboards for a control plane | [`monitors`], [`dashboards`] |
//! | run the proxy without a server of your own | `proxy::serve` |
//!
//! # Supporting items
//!
//! ## Labels
//!
//! - [`Labels`] owns the labels of one series, and [`LabelsView`] borrows them.
//! - [`NameScheme`] selects UTF-8 or legacy names for metrics and labels.
//! - [`LabelCompat`] selects whether rules see `le` and `quantile` as in Prometheus 2 or 3.
//!
//! ## Hosted clusters
//!
//! [`HostedClusterRef`] names the cluster for monitors and dashboards. [`ClusterError`] reports an
//! invalid name or id.
//!
//! ## Scrape limits
//!
//! `ScrapeLimit` is a limit of a scrape job, such as `sample_limit`. `ExceededLimit` reports a
//! payload that exceeds such a limit. Both need the feature `files` or `usage`.
//!
//! # Add the crate
//!
//! ```toml
//! [dependencies]
//! # Use the URL from which you cloned this repository. `protoc` is not needed.
//! hcp-metrics = { git = "https://example.com/hcp.git", features = ["proxy"] }
//! rustls = "0.23" # chooses the crypto provider of the proxy
//! ```
//!
//! # Features
//!
//! | feature | default | adds |
//! | --- | --- | --- |
//! | `yaml` | yes | reading rules and metric sets from YAML, and writing monitors as YAML; JSON needs no feature |
//! | `files` | no | the module `files`: rules in monitors, ConfigMaps and `prometheus.yml`; saved payloads |
//! | `layer` | no | the module `layer`, without TLS and without a runtime |
//! | `proxy` | no | the module `proxy`, with tokio, hyper and rustls |
//! | `schemars` | no | `JsonSchema` for [`relabel::Rule`], for your custom resources |
//! | `usage` | no | the module `usage`, with a parser for PromQL |
//!
//! Without `files` and `proxy`, the crate does no I/O. Only the proxy, and a layer with sums, read
//! a clock. The proxy installs no crypto provider, subscriber or signal handler, and leaves no task
//! running.
//!
//! The crates whose types are in signatures are re-exported, such as `hcp_core` and `http`.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(
    not(all(feature = "layer", feature = "proxy")),
    allow(rustdoc::broken_intra_doc_links, reason = "the tasks link to optional items")
)]

mod cluster;
pub mod dashboards;
pub mod exposition;
#[cfg(feature = "files")]
pub mod files;
#[cfg(any(feature = "files", feature = "usage"))]
#[cfg_attr(
    not(feature = "files"),
    expect(dead_code, reason = "only files describe static jobs and stages")
)]
mod job;
mod label;
#[cfg(feature = "layer")]
pub mod layer;
pub mod lint;
pub mod monitors;
#[cfg(feature = "proxy")]
pub mod proxy;
pub mod relabel;
pub mod sets;
#[cfg(test)]
mod test_size;
#[cfg(any(feature = "layer", feature = "proxy"))]
mod transfer;
#[cfg(feature = "usage")]
pub mod usage;

pub use cluster::{ClusterError, HostedClusterRef};
pub use hcp_core;
#[cfg(any(feature = "files", feature = "usage"))]
pub use job::{ExceededLimit, ScrapeLimit};
pub use label::{LabelCompat, Labels, LabelsView, NameScheme};
#[cfg(feature = "proxy")]
pub use prometheus_client;
pub use serde_json;
#[cfg(feature = "layer")]
pub use tower_layer;
#[cfg(any(feature = "layer", feature = "proxy"))]
pub use {bytes, http, http_body, http_body_util, tower_service};
#[cfg(feature = "proxy")]
pub use {hyper, rustls, tokio, tokio_util};

#[cfg(all(doctest, feature = "layer"))]
#[doc = include_str!("../README.md")]
struct Readme;
