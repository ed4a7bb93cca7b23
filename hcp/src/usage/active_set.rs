//! The metric set that HyperShift uses for a cluster, and the steps to the set `SRE`.

use std::fmt;

use hcp_core::ShellCommand;
use hcp_core::api::HostedCluster;
use hcp_core::{ClusterName, Printable};
use hcp_metrics::sets::{METRICS_SET, MetricsSet};
use k8s_openapi::api::apps::v1::Deployment;
use kube::{Api, Client};
use serde::ser::{Serialize, Serializer};
use serde_json::{Value, json};

use crate::causes::causes;

/// The settings that decide whether HyperShift reads the ConfigMap `sre-metric-set`.
///
/// `Display` also writes the commands that lead to the set `SRE`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ActiveSet {
    /// `METRICS_SET` of the operator, or the reason why it is not known.
    pub operator: Result<MetricsSet, String>,
    /// The cluster's own set, which comes first, or the reason why it is not known. Only new
    /// operators have `spec.monitoring.metricsSet`.
    pub cluster: Result<Option<MetricsSet>, String>,
    name: ClusterName,
    operator_namespace: String,
}

impl ActiveSet {
    /// Reads the Deployment `operator` and the `HostedCluster`.
    pub async fn read(client: &Client, operator_namespace: &str, cluster: &ClusterName) -> Self {
        let deployments = Api::<Deployment>::namespaced(client.clone(), operator_namespace);
        let operator = deployments.get("operator").await.map_err(|error| causes(&error));
        let clusters = Api::<HostedCluster>::namespaced(client.clone(), cluster.namespace());
        let object = clusters.get(cluster.name()).await.map_err(|error| causes(&error));
        Self {
            operator: operator.and_then(|deployment| of_operator(&json!(deployment))),
            cluster: object.and_then(|object| of_cluster(&json!(object))),
            name: cluster.clone(),
            operator_namespace: operator_namespace.to_owned(),
        }
    }

    /// Returns the command that gives the operator in this namespace the set `SRE`.
    #[must_use]
    pub fn operator_step(namespace: &str) -> String {
        let command =
            ShellCommand::new("oc set env").flag("-n", namespace).arg("deployment/operator");
        command.arg(format_args!("{METRICS_SET}=SRE")).to_string()
    }

    /// Returns the command after which the cluster has the set `SRE`, unless it has that already.
    #[must_use]
    pub fn step(&self) -> Option<String> {
        match (&self.cluster, &self.operator) {
            (Ok(Some(MetricsSet::Sre)), _) | (Ok(None) | Err(_), Ok(MetricsSet::Sre)) => None,
            (Ok(Some(_)), _) => {
                let patch = json!({ "spec": { "monitoring": { "metricsSet": "SRE" } } });
                let command = ShellCommand::new("oc patch").flag("-n", self.name.namespace());
                let command = command.arg("hostedcluster").arg(self.name.name());
                Some(command.words("--type merge").flag("-p", patch).to_string())
            }
            _ => Some(Self::operator_step(&self.operator_namespace)),
        }
    }
}

fn of_operator(deployment: &Value) -> Result<MetricsSet, String> {
    let containers = deployment["spec"]["template"]["spec"]["containers"].as_array();
    let container = containers.into_iter().flatten().find(|one| one["name"] == "operator");
    let container = container.ok_or("the Deployment has no container operator")?;
    let mut variables = container["env"].as_array().into_iter().flatten();
    // If a variable is set twice, Kubernetes uses the last value.
    match variables.rfind(|variable| variable["name"] == METRICS_SET) {
        Some(variable) if variable["valueFrom"].is_null() => {
            let set = variable["value"].as_str().unwrap_or_default().parse::<MetricsSet>();
            set.map_err(|error| error.to_string())
        }
        None if container["envFrom"].is_null() => Ok(MetricsSet::default()),
        _ => Err(
            "the operator takes environment variables from another object (valueFrom or envFrom)"
                .to_owned(),
        ),
    }
}

fn of_cluster(cluster: &Value) -> Result<Option<MetricsSet>, String> {
    let name = cluster["spec"]["monitoring"]["metricsSet"].as_str();
    name.map(MetricsSet::from_crd).transpose().map_err(|error| error.to_string())
}

impl fmt::Display for ActiveSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match &self.operator {
            Ok(set) => writeln!(f, "the operator has {METRICS_SET}={set}")?,
            Err(cause) => {
                writeln!(
                    f,
                    "the operator's {METRICS_SET} is not known: {}",
                    Printable::new(cause)
                )?;
            }
        }
        match &self.cluster {
            Ok(None) => {}
            Ok(Some(set)) => {
                writeln!(f, "{name} has the metrics set {set} of its own, which takes precedence")?;
            }
            Err(cause) => {
                writeln!(
                    f,
                    "it is not known whether {name} has its own metrics set (this affects only \
                     whether HyperShift would use the rules, not the rules themselves): {}",
                    Printable::new(cause)
                )?;
            }
        }
        self.step().map_or(Ok(()), |step| {
            writeln!(
                f,
                "HyperShift reads the ConfigMap only if the metrics set is SRE; apply the \
                 ConfigMap, and then run:\n    {step}"
            )
        })
    }
}

impl Serialize for ActiveSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let unknown = [self.operator.as_ref().err(), self.cluster.as_ref().err()];
        let fields = json!({
            "operator": self.operator.as_ref().ok().map(|set| set.name()),
            "cluster": self.cluster.clone().ok().flatten().map(MetricsSet::name),
            "unknown": unknown.into_iter().flatten().collect::<Vec<_>>(),
            "step": self.step(),
        });
        fields.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_step_changes_the_setting_that_decides() {
        let set = |value: &str| json!({ "name": METRICS_SET, "value": value });
        for (variables, own, words) in [
            (json!([]), None, ["METRICS_SET=Telemetry\n", "oc set env -n hypershift"]),
            (json!([set("SRE"), set("all")]), None, ["METRICS_SET=All\n", "oc set env"]),
            (json!([set("sre")]), None, ["METRICS_SET=SRE\n", ""]),
            (json!([set("Some")]), None, ["not known: invalid metrics set", "oc set env"]),
            (json!([{ "name": METRICS_SET, "valueFrom": {} }]), None, ["not known", "oc set env"]),
            (
                json!([set("SRE")]),
                Some("All"),
                ["metrics set All of its own", "oc patch -n clusters"],
            ),
            (json!([]), Some("SRE"), ["metrics set SRE of its own", ""]),
        ] {
            let pod = json!({ "containers": [{ "name": "operator", "env": variables }] });
            let active = ActiveSet {
                operator: of_operator(&json!({ "spec": { "template": { "spec": pod } } })),
                cluster: of_cluster(&json!({ "spec": { "monitoring": { "metricsSet": own } } })),
                name: "clusters/prod".parse().unwrap(),
                operator_namespace: "hypershift".to_owned(),
            };
            assert!(words.iter().all(|words| active.to_string().contains(words)), "{active}");
            assert_eq!(active.step().is_none(), words[1].is_empty(), "{active}");
        }
    }
}
