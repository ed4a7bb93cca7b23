//! [`Repairer`]: who replaces a damaged member first, HyperShift or this crate.

use std::fmt;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Container;

use super::spec::pod_of_deployment;

/// The program that replaces a damaged member of a hosted cluster. Print it: the text says how to choose.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repairer {
    /// HyperShift's Job `etcd-recovery`, as in a default installation. It deletes the volume of a crashing member within seconds.
    HyperShift,
    /// Only an [`Executor`](crate::recovery::Executor), if you run one.
    Hcp,
    /// The Deployment of the HyperShift operator was not found.
    Unknown,
}

impl Repairer {
    /// Decides from the Deployments with the name `operator`, for an etcd with so many members.
    pub(super) fn of(deployments: &[Deployment], members: usize) -> Self {
        // HyperShift only repairs highly available clusters.
        if members < 3 {
            return Self::Hcp;
        }
        let operators: Vec<_> = deployments.iter().filter_map(operator_container).collect();
        let mut variables = operators.iter().flat_map(|container| container.env.iter().flatten());
        if variables.any(|variable| {
            variable.name == "ENABLE_ETCD_RECOVERY" && variable.value.as_deref() == Some("1")
        }) {
            Self::HyperShift
        } else if operators.is_empty() {
            Self::Unknown
        } else {
            Self::Hcp
        }
    }
}

/// Returns the container of the HyperShift operator. Other software names its Deployment "operator", too.
fn operator_container(deployment: &Deployment) -> Option<&Container> {
    let containers = &pod_of_deployment(deployment)?.containers;
    let container = containers.iter().find(|container| container.name == "operator")?;
    let is_hypershift = deployment.metadata.namespace.as_deref() == Some("hypershift")
        || container.command.iter().flatten().any(|word| word.ends_with("hypershift-operator"));
    is_hypershift.then_some(container)
}

impl fmt::Display for Repairer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::HyperShift => {
                "HyperShift repairs this etcd itself, before hcp does, and deletes the volume claim of a crashing \
                 member; to leave repairs to hcp, install HyperShift with \
                 --enable-etcd-recovery=false"
            }
            Self::Hcp => "HyperShift's own automatic etcd recovery does not act on this etcd, so it cannot \
                 interfere with hcp's repairs; no change to HyperShift is needed",
            Self::Unknown => {
                "the HyperShift operator was not found, so it is unknown whether HyperShift's own \
                 etcd recovery is on. This does not hold back hcp's repairs, but HyperShift may \
                 act first; to rule that out, install HyperShift with \
                 --enable-etcd-recovery=false"
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn hypershift_repairs_highly_available_clusters_unless_it_is_told_not_to() {
        let program = "/usr/bin/hypershift-operator";
        for (namespace, command, variable, members, expected) in [
            ("hypershift", program, "ENABLE_ETCD_RECOVERY", 3, Repairer::HyperShift),
            ("elsewhere", program, "ENABLE_ETCD_RECOVERY", 3, Repairer::HyperShift),
            ("hypershift", program, "ENABLE_ETCD_RECOVERY", 1, Repairer::Hcp),
            ("hypershift", program, "OTHER", 3, Repairer::Hcp),
            ("elsewhere", "/manager", "OTHER", 3, Repairer::Unknown),
        ] {
            let container = json!({ "name": "operator", "command": [command], "env": [{ "name": variable, "value": "1" }] });
            let deployment = json!({
                "metadata": { "namespace": namespace }, "spec": { "template": { "spec": { "containers": [container] } } },
            });
            let found = Repairer::of(&[serde_json::from_value(deployment).unwrap()], members);
            assert_eq!(found, expected, "{namespace} {variable} {members}");
        }
    }
}
