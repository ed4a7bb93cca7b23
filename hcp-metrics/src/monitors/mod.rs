//! `ServiceMonitor` and `PodMonitor` objects for the components of a hosted control plane.
//!
//! ```
//! use hcp_metrics::HostedClusterRef;
//! use hcp_metrics::monitors::ControlPlane;
//! use hcp_metrics::sets::{Component, MetricSets, MetricsSet};
//!
//! let id = "6b6cbd9e-91a3-4b0a-9fbd-0d0a3a6f2c11";
//! let control_plane = ControlPlane::new(HostedClusterRef::new("clusters", "prod", id))?;
//! let sets = MetricSets::default();
//! let monitor = control_plane.monitor(Component::Etcd, &sets, MetricsSet::Telemetry)?;
//! assert_eq!(monitor.metadata().namespace, "clusters-prod");
//! assert_eq!(monitor.endpoints()[0].metric_relabelings.len(), 2); // the set's rule, and _id
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod control_plane;
mod error;
mod object;
mod table;

pub use control_plane::{ControlPlane, ID_LABEL};
pub use error::MonitorError;
pub use object::{
    API_VERSION, Body, Endpoint, KeySelector, Monitor, NamespaceSelector, ObjectMeta,
    PodMonitorSpec, SecretOrConfigMap, Selector, ServiceMonitorSpec, TargetPort, TlsConfig,
};
pub use table::component_of;

/// The place of the labels `job`, `namespace`, `service` and `endpoint` that the same target has in a stand-alone cluster.
///
/// Dashboards and alerts for stand-alone clusters need these labels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Identity {
    /// Annotations of the monitor, for HyperShift's metrics-proxy. HyperShift does the same.
    #[default]
    Annotations,
    /// The annotations, and relabelings that set the labels of the target.
    Relabelings,
}
