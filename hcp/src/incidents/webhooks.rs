//! A webhook blocks a drain or the API, because its Service has no endpoints.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::words::{items, name_of, quote, some_of, text};
use super::{Incident, ObjectName, Reason, Topic};

/// A webhook of a hosted cluster that refuses requests for built-in kinds while it is down.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Webhook {
    /// The namespace and the name of its Service.
    pub service: (String, String),
    /// The state of that Service. Set it before you call [`judge`].
    pub backend: Backend,
    name: String,
    configuration: ObjectName,
    resources: BTreeSet<String>,
    blocks_drains: bool,
}

/// The state of a webhook's Service.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backend {
    /// It was not read, or it names a host elsewhere.
    Unknown,
    /// The Service does not exist.
    Missing,
    /// It has no ready endpoint.
    Empty,
    /// It has a ready endpoint.
    Ready,
}

impl Webhook {
    /// Returns the webhooks of a `ValidatingWebhookConfiguration` or `MutatingWebhookConfiguration`
    /// that can block. The object needs its `kind`. Those with a URL instead of a Service are left
    /// out, and so are those that only guard their owner's custom resources.
    #[must_use]
    pub fn all_in(configuration: &Value) -> Vec<Self> {
        let webhooks = items(&configuration["webhooks"]).iter().filter_map(|webhook| {
            let service = &webhook["clientConfig"]["service"];
            let rules = items(&webhook["rules"]).iter().filter(|rule| has_built_in_group(rule));
            let resources = rules.clone().flat_map(|rule| items(&rule["resources"]));
            let found = Self {
                service: (service["namespace"].as_str()?.into(), service["name"].as_str()?.into()),
                backend: Backend::Unknown,
                name: quote(text(&webhook["name"])),
                configuration: ObjectName::inside(
                    text(&configuration["kind"]),
                    name_of(configuration),
                ),
                resources: resources.map(|resource| quote(text(resource))).collect(),
                blocks_drains: rules.clone().any(guards_drains),
            };
            (webhook["failurePolicy"] != "Ignore" && !found.resources.is_empty()).then_some(found)
        });
        webhooks.collect()
    }
}

impl Backend {
    /// Reads the state from a Service, if it exists, and from its `EndpointSlice` objects.
    #[must_use]
    pub fn of(service: Option<&Value>, slices: &[Value]) -> Self {
        let mut endpoints = slices.iter().flat_map(|slice| items(&slice["endpoints"]));
        match service {
            None => Self::Missing,
            Some(service) if service["spec"]["type"] == "ExternalName" => Self::Unknown,
            // An endpoint without this condition counts as ready.
            Some(_) if endpoints.any(|endpoint| endpoint["conditions"]["ready"] != false) => {
                Self::Ready
            }
            Some(_) => Self::Empty,
        }
    }
}

/// Returns one incident for each Service that is missing or has no endpoint, with all its webhooks.
#[must_use]
pub fn judge(webhooks: &[Webhook]) -> Vec<Incident> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for webhook in webhooks {
        if matches!(webhook.backend, Backend::Missing | Backend::Empty) {
            groups.entry(&webhook.service).or_default().push(webhook);
        }
    }
    groups.values().filter_map(|group| incident(group)).collect()
}

fn incident(group: &[&Webhook]) -> Option<Incident> {
    let first = group.iter().min_by_key(|webhook| !webhook.blocks_drains)?;
    let (namespace, service) = &first.service;
    let (state, remedy) = match first.backend {
        Backend::Missing => (
            "does not exist",
            "delete the webhook configuration if the webhook's server was \
                uninstalled",
        ),
        _ => ("has no ready endpoint", "start its pods"),
    };
    let names: Vec<_> = group.iter().map(|webhook| webhook.name.clone()).collect();
    let resources: BTreeSet<_> = group.iter().flat_map(|webhook| &webhook.resources).collect();
    let drains = if first.blocks_drains { ", so nodes cannot be drained" } else { "" };
    let lines = [
        quote(&format!(
            "the Service {namespace}/{service} of the webhook {} {state}",
            some_of(&names)
        )),
        format!(
            "the API refuses the requests that match the webhook, for {}{drains}",
            some_of(resources)
        ),
        format!("{remedy}, or ask its owner to set failurePolicy: Ignore"),
    ];
    let topic = Topic::Webhooks {
        names,
        service: format!("{service}.{namespace}"),
        block_drains: first.blocks_drains,
    };
    Some(Incident::new(Reason::Webhook, first.configuration.clone(), &lines, topic))
}

fn has_built_in_group(rule: &Value) -> bool {
    items(&rule["apiGroups"]).iter().map(text).any(|group| {
        !group.contains('.') || group.ends_with(".k8s.io") || group.ends_with(".openshift.io")
    })
}

/// A drain updates the node, and creates an eviction for each pod.
fn guards_drains(rule: &Value) -> bool {
    let has = |field: &str, wanted: &[&str]| {
        items(&rule[field]).iter().any(|value| wanted.contains(&text(value)))
    };
    let evictions = has("operations", &["CREATE", "*"])
        && has("resources", &["pods/eviction", "pods/*", "*/eviction", "*/*"]);
    let cordons = has("operations", &["UPDATE", "*"]) && has("resources", &["nodes", "*", "*/*"]);
    has("apiGroups", &["", "*"]) && (evictions || cordons)
}
