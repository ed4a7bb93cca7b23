//! Finds the metrics endpoints of a control plane, as Prometheus does from HyperShift's monitors.
//!
//! `read` fetches the objects of one namespace. `monitor` refuses what HyperShift does not write,
//! `targets` finds the pods and their labels, and `dial` connects.
//!
//! These objects cannot choose an address or a certificate. The proxy only connects to pods in the
//! same namespace, with the certificates that HyperShift has put there for metrics.

mod certificates;
mod dial;
mod monitor;
mod read;
mod targets;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::Printable;
use hcp_metrics::proxy::Target;
use hcp_metrics::sets::Component;

pub(crate) use self::dial::dialer;
pub(crate) use self::read::find_targets;

/// The labels that prometheus-operator gives a target.
pub(crate) const TARGET_LABELS: [&str; 7] =
    ["container", "endpoint", "instance", "job", "namespace", "pod", "service"];
/// The most targets of one control plane. HyperShift has about 25.
const MAX_TARGETS: usize = 64;

/// The endpoints of the components that take rules from the SRE set.
#[derive(Debug, Default)]
pub(crate) struct Found {
    pub(crate) targets: Vec<PodTarget>,
    pub(crate) gaps: Vec<Gap>,
}

/// One endpoint of one pod.
#[derive(Clone, Debug)]
pub(crate) struct PodTarget {
    pub(crate) component: Component,
    /// `SERVICE/POD/PATH`, or `MONITOR/POD/PATH`. It is unique in the namespace.
    pub(crate) name: String,
    pub(crate) pod: String,
    /// The address and the certificates.
    pub(crate) target: Target,
    /// The labels that HyperShift's monitor leads to.
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) interval: Option<String>,
}

/// A monitor that does not give all its targets.
#[derive(Debug)]
pub(crate) struct Gap {
    #[cfg_attr(not(feature = "usage"), expect(dead_code, reason = "the proxy names the monitor"))]
    pub(crate) component: Component,
    pub(crate) monitor: String,
    pub(crate) cause: Cause,
}

/// The reason for a [`Gap`].
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Cause {
    #[error(
        "it selects other namespaces, but this tool scrapes only monitors that select their own \
         namespace; check the monitor's spec.namespaceSelector"
    )]
    OtherNamespace,
    #[error("it sets {}, which HyperShift does not set in its monitors; remove that setting", Printable::new(.0))]
    Setting(String),
    #[error("it cannot be read: {}", Printable::new(.0))]
    Unreadable(String),
    #[error("{}", Printable::new(.0))]
    Certificate(String),
    #[error(
        "the pod {0} uses the network of its node, and this tool does not scrape such pods; \
         Prometheus is not affected"
    )]
    HostNetwork(String),
    #[error(
        "no pod that the monitor selects has both an IP address and the port in the monitor's \
         spec, so there is no /metrics to read; check that the pods are running"
    )]
    NoPod,
    #[error(
        "not scraped, because there are far more monitors, endpoints, Services or pods than in a \
         normal control plane, and more than this tool accepts; check the number of monitors in \
         the namespace, and the endpoints and selector of this monitor"
    )]
    TooMany,
}

impl Found {
    /// Returns `true` if the namespace has none of HyperShift's monitors.
    pub(crate) const fn is_empty(&self) -> bool {
        self.targets.is_empty() && self.gaps.is_empty()
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "monitor {}: {}", self.monitor, self.cause)
    }
}
