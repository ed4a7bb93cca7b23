//! Errors of monitors.

use crate::ClusterError;
use crate::relabel::NotExpressible;
use crate::sets::{Component, SreNotLoaded};

/// An error from [`ControlPlane`](super::ControlPlane).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MonitorError {
    /// The names or the id of the hosted cluster are invalid.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The metric set needs an SRE configuration.
    #[error(transparent)]
    Set(#[from] SreNotLoaded),
    /// HyperShift has no monitor for the component.
    #[error(
        "HyperShift creates no ServiceMonitor or PodMonitor for {}; scrape it with a \
        monitor of your own",
        if matches!(component, Component::Other) {
            "Component::Other, which stands for any job outside the hosted control plane".to_owned()
        } else {
            component.to_string()
        }
    )]
    NoMonitor {
        /// The component.
        component: Component,
    },
    /// The monitor has no endpoints.
    #[error("monitor {monitor} has no endpoints; give it at least one")]
    NoEndpoints {
        /// The name of the monitor.
        monitor: String,
    },
    /// The monitor needs one list of rules for each endpoint.
    #[error(
        "monitor {monitor} has {endpoints} endpoints and {lists} lists of rules; \
         pass one list for each endpoint"
    )]
    Lists {
        /// The name of the monitor.
        monitor: String,
        /// The number of endpoints.
        endpoints: usize,
        /// The number of lists.
        lists: usize,
    },
    /// The monitor belongs to another control plane.
    #[error(
        "monitor {monitor} is in namespace {found}, the control plane in {wanted}; \
         leave the namespace out, or take the monitor of this control plane"
    )]
    Namespace {
        /// The name of the monitor.
        monitor: String,
        /// The namespace of the monitor.
        found: String,
        /// The namespace of the control plane.
        wanted: String,
    },
    /// An endpoint uses `https` without a `tlsConfig`.
    #[error(
        "endpoint {endpoint} of monitor {monitor} uses https without tlsConfig; add the CA of the target"
    )]
    NoTls {
        /// The name of the monitor.
        monitor: String,
        /// The index of the endpoint, counted from 0.
        endpoint: usize,
    },
    /// Monitors cannot express a rule.
    #[error("monitor {monitor}, endpoint {endpoint}, rule {rule}: {source}")]
    Rule {
        /// The name of the monitor.
        monitor: String,
        /// The index of the endpoint, counted from 0.
        endpoint: usize,
        /// The index of the rule, counted from 0.
        rule: usize,
        /// The reason and the remedy.
        source: NotExpressible,
    },
}
