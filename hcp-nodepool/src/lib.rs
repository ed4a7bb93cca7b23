//! Rolls out changes to the nodes of a hosted cluster without breaking a promise.
//!
//! # Tasks
//!
//! | task | use |
//! | --- | --- |
//! | see what a change does to the nodes | [`preview_all`], [`preview()`], [`check_tuning`] |
//! | find fields in the wrong place; see whether nodes have their profile | [`check_config`], [`PoolTuning::check_applied`] |
//! | decide the next actions of a rollout or a drain | [`rollout::plan`], [`drain::plan`] |
//! | find out why a rollout is stuck | [`diagnosis::diagnose`] |
//! | give a pool to the controller, and back | [`Handover`] |
//! | compare strategies | [`simulate::run`] |
//! | scale a pool to zero and back | [`scale::to_zero`] |
//! | roll out real pools | [`kube::Controller`], with the feature `kube` |
//! | drain one node | [`kube::NodeDrain`] |
//! | drain plain nodes in turn, and update them yourself | [`kube::NodeRollout`], or the pure [`rollout::Observed::from_nodes`] |
//!
//! # Example
//!
//! ```
//! use hcp_nodepool::{Manifests, preview};
//!
//! # let state = |pages| format!(r#"
//! # apiVersion: hypershift.openshift.io/v1beta1
//! # kind: NodePool
//! # metadata: {{name: workers, namespace: clusters}}
//! # spec:
//! #   clusterName: prod
//! #   release: {{image: "quay.io/openshift-release-dev/ocp-release:4.16.2-x86_64"}}
//! #   platform: {{type: None}}
//! #   replicas: 12
//! #   management: {{upgradeType: Replace}}
//! #   tuningConfig: [{{name: perf-tuning}}]
//! # ---
//! # apiVersion: v1
//! # kind: ConfigMap
//! # metadata: {{name: perf-tuning, namespace: clusters}}
//! # data:
//! #   tuning: |
//! #     apiVersion: tuned.openshift.io/v1
//! #     kind: Tuned
//! #     metadata: {{name: perf}}
//! #     spec:
//! #       profile: [{{name: perf, data: "[bootloader]\ncmdline_perf=hugepages={pages}"}}]
//! #       recommend: [{{priority: 20, profile: perf}}]
//! # "#);
//! # let (today, tomorrow) = (state(50), state(100));
//! let today = Manifests::from_yaml(&today)?; // `oc get hostedclusters,nodepools,configmaps -o yaml`
//! let tomorrow = Manifests::from_yaml(&tomorrow)?;
//! let previews = preview(&today, &tomorrow)?;
//! assert_eq!(
//!     previews[0].to_string(),
//!     "rolls 12 nodes of workers: kernel arguments changed in ConfigMap perf-tuning"
//! );
//! # Ok::<(), hcp_nodepool::ConfigError>(())
//! ```
//!
//! # Add the crate
//!
//! ```toml
//! [dependencies]
//! # Use the URL from which you cloned this repository. `protoc` is not needed.
//! hcp-nodepool = { git = "https://example.com/hcp.git", features = ["kube"] }
//! k8s-openapi = { version = "0.29", features = ["latest"] } # required: chooses the Kubernetes version
//! kube = "5" # chooses the TLS library and its crypto provider
//! ```
//!
//! # Features
//!
//! | feature | default | adds |
//! | --- | --- | --- |
//! | `kube` | no | the module `kube`: rollouts and diagnoses through your `kube::Client` |
//!
//! The crates whose types are in signatures are re-exported. The crate `kube` is `hcp_core::kube`.

#![cfg_attr(docsrs, feature(doc_cfg))]
#![cfg_attr(
    not(feature = "kube"),
    allow(rustdoc::broken_intra_doc_links, reason = "the tasks link to optional items")
)]

mod capi;
mod config;
pub mod diagnosis;
pub mod drain;
mod handover;
mod hash;
#[cfg(feature = "kube")]
pub mod kube;
mod node;
mod node_inputs;
mod preview;
pub mod rollout;
pub mod scale;
pub mod simulate;
mod taints;
mod tuning;

pub use config::{ConfigError, ManifestRule, Manifests, check_config, hypershift_hash};
#[cfg(feature = "kube")]
pub use futures_util;
pub use handover::Handover;
pub use hash::config_hash;
pub use hcp_core;
pub use jiff;
pub use k8s_openapi;
pub use kube_core;
pub use preview::{Change, Effect, PoolError, Preview, Previews, preview, preview_all};
pub use serde_json;
pub use tuning::{
    AppliedRule, AppliedTuning, PoolTuning, TuningRule, check_tuning, check_tuning_of_each,
};

#[cfg(all(doctest, feature = "kube"))]
#[doc = include_str!("../README.md")]
struct Readme;
