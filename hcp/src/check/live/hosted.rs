//! The questions that only the hosted cluster can answer.

use hcp_core::api::NodePool;
use hcp_core::platform::sriov_readiness;
use hcp_core::{Finding, JsonPath, Rule};
use hcp_nodepool::PoolTuning;
use k8s_openapi::api::core::v1::Pod;
use kube::{Client, Error};
use serde_json::{Value, from_str, from_value};

use super::read::{Resource, core, is_not_found, name};
use crate::check::pools::object_name;
use crate::check::{CheckRule, Checks, Fact, sriov};

const TUNING_NAMESPACE: &str = "openshift-cluster-node-tuning-operator";
const NODES: Resource = core("Node", "nodes");
const PODS: Resource = core("Pod", "pods");
const PROFILES: Resource =
    Resource { group: "tuned.openshift.io", version: "v1", kind: "Profile", plural: "profiles" };
const SUBSCRIPTIONS: Resource = Resource {
    group: "operators.coreos.com",
    version: "v1alpha1",
    kind: "Subscription",
    plural: "subscriptions",
};
const VERSIONS: Resource =
    Resource { kind: "ClusterServiceVersion", plural: "clusterserviceversions", ..SUBSCRIPTIONS };
const SRIOV_CONFIGS: Resource = Resource {
    group: "sriovnetwork.openshift.io",
    version: "v1",
    kind: "SriovOperatorConfig",
    plural: "sriovoperatorconfigs",
};

pub(super) async fn check_profiles(
    checks: &mut Checks,
    hosted: &Client,
    pools: &[(NodePool, PoolTuning)],
) -> Result<(), Error> {
    if pools.is_empty() {
        return Ok(());
    }
    let nodes = NODES.list(hosted, None, |mut node| from_value(node["metadata"].take()).ok());
    let nodes = nodes.await?;
    let profiles = all(PROFILES, hosted, TUNING_NAMESPACE).await?;
    for (pool, tuning) in pools {
        let found = tuning.check_applied(pool, &nodes, &profiles);
        checks.add("profiles of nodes", found.findings.findings);
        let object = object_name(pool);
        checks.facts.push(Fact::Applied { object, applied: found.applied, nodes: found.nodes });
    }
    Ok(())
}

pub(super) async fn check_sriov(checks: &mut Checks, hosted: &Client) -> Result<(), Error> {
    let namespace = sriov::NAMESPACE;
    let subscriptions = all(SUBSCRIPTIONS, hosted, namespace).await?;
    let versions = all(VERSIONS, hosted, namespace).await?;
    let pods =
        PODS.list(hosted, Some(namespace), |pod| Some(from_str::<Pod>(&pod.to_string()))).await?;
    let pods = pods.into_iter().collect::<Result<Vec<_>, _>>().map_err(Error::SerdeError)?;
    let has_config = SRIOV_CONFIGS.get(hosted, namespace, "default").await?.is_some();

    for subscription in subscriptions.iter().filter(|own| own["spec"]["name"] == sriov::PACKAGE) {
        let object = format!("Subscription {}", name(subscription));
        checks.sriov_subscription(subscription, |_| object.clone());
    }
    let mut report = sriov_readiness(&versions, &pods);
    if report.findings.first().is_some_and(|first| first.rule.id() == "sriov-no-version") {
        // An operator that is not installed has no pod.
        report.findings.truncate(1);
    }
    match (report.is_allowed(), has_config) {
        (true, true) => checks.facts.push(Fact::SriovReady),
        (true, false) => {
            checks.add(
                sriov::SUBJECT,
                [Finding::refusal(JsonPath::root(), CheckRule::SriovNoConfig)],
            );
        }
        (false, _) => {}
    }
    checks.add(sriov::SUBJECT, report.findings);
    Ok(())
}

/// Lists the objects of a namespace. A kind whose operator is not installed has none.
async fn all(resource: Resource, client: &Client, namespace: &str) -> Result<Vec<Value>, Error> {
    match resource.list(client, Some(namespace), Some).await {
        Err(error) if is_not_found(&error) => Ok(Vec::new()),
        other => other,
    }
}
