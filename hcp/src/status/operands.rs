//! [`Operands`]: the pods inside a hosted cluster that explain its failing cluster operators.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use serde_json::Value;

use super::seen::Seen;
use crate::incidents::Incident;
use crate::incidents::evidence::Warnings;
use crate::incidents::placement::Nodes;
use crate::incidents::pods::{self, Dependencies, PodState};
use crate::incidents::words::{condition, items, name_of, text};

/// The highest numbers of namespaces that are read, and of causes that are quoted.
const NAMESPACES: usize = 10;
const QUOTED: usize = 2;

#[derive(Default)]
pub(crate) struct Operands {
    pods: BTreeMap<String, Vec<PodState>>,
    pub(crate) warnings: Warnings,
}

/// Returns the namespaces of the platform that belong to failing operators.
pub(crate) fn namespaces(operators: &Seen<Vec<Value>>) -> Vec<String> {
    let fails = |operator: &&Value| {
        let is = |kind, status: &str| {
            condition(operator, kind).is_some_and(|found| found["status"] == status)
        };
        is("Available", "False") || is("Degraded", "True")
    };
    let names = operators.get().into_iter().flatten().filter(fails).flat_map(|operator| {
        let related = items(&operator["status"]["relatedObjects"]).iter();
        let related = related.filter(|object| object["resource"] == "namespaces");
        related
            .map(|object| text(&object["name"]).to_owned())
            .chain([format!("openshift-{}", name_of(operator))])
    });
    // A tenant can write these names, and they become parts of paths.
    let is_valid = |name: &String| {
        name.starts_with("openshift-")
            && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
    };
    names.filter(is_valid).collect::<BTreeSet<_>>().into_iter().take(NAMESPACES).collect()
}

impl Operands {
    pub(crate) fn add(&mut self, namespace: &str, pods: &[Pod], now: Timestamp) {
        let notable = pods.iter().filter_map(|pod| PodState::of(pod, now));
        self.pods.insert(namespace.to_owned(), notable.collect());
    }

    /// Adds the evidence of the failing pods to the incident of their operators.
    pub(super) fn explain(&self, incident: &mut Incident, now: Timestamp) {
        let (nodes, warnings) = (&Nodes::default(), &self.warnings);
        let lines = self.pods.iter().flat_map(|(namespace, all)| {
            let found = pods::of_namespace(
                Dependencies { namespace, nodes, warnings, cluster: None },
                all,
                false,
                now,
            );
            let refused =
                warnings.refusals(namespace, now).into_iter().map(|(workload, warning)| {
                    format!("pods cannot be created for {}; {}", workload.name, warning.line())
                });
            let lines = found.into_iter().map(|pods| pods.message).chain(refused);
            lines.map(move |line| format!("\nin {namespace}: {line}"))
        });
        incident.message.extend(lines.take(QUOTED));
    }
}
