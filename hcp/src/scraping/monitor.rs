//! Reads a monitor of HyperShift. A setting that is not understood could change the address or the
//! labels of a target, so it is refused.

use std::collections::BTreeMap;

use hcp_metrics::monitors::{Endpoint, ID_LABEL, Selector, component_of};
use hcp_metrics::relabel::{Action, RelabelConfig};
use hcp_metrics::sets::Component;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::Cause;

pub(super) const USUAL_PATH: &str = "/metrics";
/// The most endpoints of a monitor. That of the scheduler has two.
const MAX_ENDPOINTS: usize = 4;
const ENDPOINT_FIELDS: [&str; 8] = [
    "port",
    "targetPort",
    "path",
    "scheme",
    "interval",
    "tlsConfig",
    "relabelings",
    "metricRelabelings",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Service,
    Pod,
}

/// A monitor as the API server has it.
pub(super) struct Monitor {
    pub(super) kind: Kind,
    pub(super) name: String,
    pub(super) spec: Value,
}

/// An endpoint of a monitor that has passed all checks.
pub(super) struct Checked {
    pub(super) component: Component,
    pub(super) selector: BTreeMap<String, String>,
    pub(super) endpoint: Endpoint,
    pub(super) path: String,
    pub(super) is_https: bool,
    pub(super) cluster_id: Option<String>,
}

impl Monitor {
    /// Returns `None` unless this is a monitor of HyperShift to which the SRE set applies.
    pub(super) fn component(&self) -> Option<Component> {
        component_of(&self.name, USUAL_PATH).filter(|own| own.lists_of().is_configurable())
    }

    pub(super) fn endpoints(&self, namespace: &str) -> Result<Vec<Checked>, Cause> {
        let list = match self.kind {
            Kind::Service => "endpoints",
            Kind::Pod => "podMetricsEndpoints",
        };
        only(&self.spec, &[list, "selector", "namespaceSelector"])?;
        only(&self.spec["selector"], &["matchLabels"])?;
        let namespaces = &self.spec["namespaceSelector"];
        let names = &namespaces["matchNames"];
        let is_own = is_blank(names) || *names == json!([namespace]);
        if !is_own || only(namespaces, &["matchNames"]).is_err() {
            return Err(Cause::OtherNamespace);
        }
        let selector: Selector = parse(self.spec["selector"].clone())?;
        let endpoints: Vec<Value> = parse(self.spec[list].clone())?;
        if endpoints.len() > MAX_ENDPOINTS {
            return Err(Cause::TooMany);
        }
        endpoints.into_iter().map(|endpoint| self.check(endpoint, &selector)).collect()
    }

    fn check(&self, mut written: Value, selector: &Selector) -> Result<Checked, Cause> {
        only(&written, &ENDPOINT_FIELDS)?;
        only(&written["tlsConfig"], &["ca", "cert", "keySecret", "serverName"])?;
        // These are the rules of the present set, which is not ours to judge.
        if let Some(fields) = written.as_object_mut() {
            fields.remove("metricRelabelings");
        }
        let endpoint: Endpoint = parse(written)?;
        let refuse = |setting: &str| Cause::Setting(setting.to_owned());
        let path = endpoint.path.as_deref().unwrap_or(USUAL_PATH).to_owned();
        let component = component_of(&self.name, &path).ok_or_else(|| refuse("another path"))?;
        let cluster_id = match &*endpoint.relabelings {
            [] => None,
            [rule] if sets_cluster_id(rule) => rule.replacement.clone(),
            _ => return Err(refuse("other relabelings than that for _id")),
        };
        let scheme = endpoint.scheme.as_deref();
        Ok(Checked {
            component,
            selector: selector.match_labels.clone(),
            is_https: scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case("https")),
            endpoint,
            path,
            cluster_id,
        })
    }
}

fn sets_cluster_id(rule: &RelabelConfig) -> bool {
    rule.action == Action::Replace
        && rule.target_label == ID_LABEL
        && rule.source_labels.is_empty()
        && rule.regex.is_empty()
        && rule.replacement.as_ref().is_none_or(|id| !id.contains('$'))
}

fn only(object: &Value, known: &[&str]) -> Result<(), Cause> {
    let mut fields = object.as_object().into_iter().flatten();
    let other = fields.find(|(key, value)| !known.contains(&key.as_str()) && !is_blank(value));
    other.map_or(Ok(()), |(key, _)| Err(Cause::Setting(key.clone())))
}

/// Go writes fields without a meaning, such as `bearerTokenSecret: {key: ""}`.
fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(is_on) => !is_on,
        Value::Number(_) => false,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.values().all(is_blank),
    }
}

fn parse<T: DeserializeOwned>(value: Value) -> Result<T, Cause> {
    serde_json::from_value(value).map_err(|error| Cause::Unreadable(error.to_string()))
}
