//! The objects `ServiceMonitor` and `PodMonitor`, with the fields that HyperShift uses.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::relabel::RelabelConfig;

/// The API group and version of both kinds.
pub const API_VERSION: &str = "monitoring.coreos.com/v1";

/// A `ServiceMonitor` or a `PodMonitor`.
///
/// Source: prometheus-operator, `monitoring.coreos.com/v1`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind")]
#[non_exhaustive]
pub enum Monitor {
    /// Scrapes the pods of services.
    ServiceMonitor(Body<ServiceMonitorSpec>),
    /// Scrapes pods.
    PodMonitor(Body<PodMonitorSpec>),
}

/// The object without its kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Body<S> {
    /// [`API_VERSION`].
    pub api_version: String,
    /// The name, namespace, labels and annotations.
    pub metadata: ObjectMeta,
    /// The targets.
    pub spec: S,
}

/// The metadata of an object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct ObjectMeta {
    /// The name.
    pub name: String,
    /// The namespace. An empty one is not written.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub namespace: String,
    /// The labels.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// The annotations.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// The targets of a `ServiceMonitor`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct ServiceMonitorSpec {
    /// The ports, with the settings for scraping them.
    pub endpoints: Vec<Endpoint>,
    /// The namespaces of the targets.
    pub namespace_selector: NamespaceSelector,
    /// The labels of the services.
    pub selector: Selector,
}

/// The targets of a `PodMonitor`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct PodMonitorSpec {
    /// The ports, with the settings for scraping them.
    pub pod_metrics_endpoints: Vec<Endpoint>,
    /// The namespaces of the targets.
    pub namespace_selector: NamespaceSelector,
    /// The labels of the pods.
    pub selector: Selector,
}

/// The namespaces of the targets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct NamespaceSelector {
    /// The names of the namespaces. An empty list means the namespace of the monitor.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub match_names: Vec<String>,
}

/// Selects objects by their labels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct Selector {
    /// The labels that an object must have.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub match_labels: BTreeMap<String, String>,
}

/// A port of each target, with the settings for scraping it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct Endpoint {
    /// The name of the port of the service, or of the pod in a `PodMonitor`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<String>,
    /// The port of the pod.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target_port: Option<TargetPort>,
    /// The path. The default is `/metrics`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// `http` or `https`. The default is `http`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scheme: Option<String>,
    /// The time between two scrapes, such as `30s`. The default is that of Prometheus.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interval: Option<String>,
    /// The certificates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_config: Option<TlsConfig>,
    /// The rules for the labels of the target.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub relabelings: Vec<RelabelConfig>,
    /// The rules for the samples.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub metric_relabelings: Vec<RelabelConfig>,
}

/// The number or the name of a port.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
#[non_exhaustive]
pub enum TargetPort {
    /// The number.
    Number(u16),
    /// The name.
    Name(String),
}

/// References to certificates and a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct TlsConfig {
    /// The CA of the target.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<SecretOrConfigMap>,
    /// The client certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cert: Option<SecretOrConfigMap>,
    /// The key of the client certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_secret: Option<KeySelector>,
    /// The name that the certificate of the target must have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server_name: Option<String>,
}

/// A key of a Secret or of a ConfigMap.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct SecretOrConfigMap {
    /// A key of a Secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<KeySelector>,
    /// A key of a ConfigMap.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config_map: Option<KeySelector>,
}

/// A key in the data of an object in the namespace of the monitor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeySelector {
    /// The name of the object.
    pub name: String,
    /// The key.
    pub key: String,
}

impl Monitor {
    /// Returns the metadata.
    #[must_use]
    pub const fn metadata(&self) -> &ObjectMeta {
        match self {
            Self::ServiceMonitor(body) => &body.metadata,
            Self::PodMonitor(body) => &body.metadata,
        }
    }

    /// Returns the endpoints.
    #[must_use]
    pub fn endpoints(&self) -> &[Endpoint] {
        match self {
            Self::ServiceMonitor(body) => &body.spec.endpoints,
            Self::PodMonitor(body) => &body.spec.pod_metrics_endpoints,
        }
    }

    /// Returns the object as JSON, for the API server or `kubectl apply`.
    #[must_use]
    pub fn to_json(&self) -> serde_json::Value {
        serde_json::to_value(self).unwrap_or_default()
    }

    /// Returns the object as YAML.
    #[cfg(feature = "yaml")]
    #[must_use]
    pub fn to_yaml(&self) -> String {
        hcp_core::yaml::to_string(&self.to_json()).unwrap_or_default()
    }
}
