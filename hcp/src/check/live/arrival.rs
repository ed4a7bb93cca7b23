//! Checks that a feature set has arrived in the hosted cluster, and the cluster on its hub.

use hcp_core::{Finding, JsonPath};
use kube::{Client, Error};
use serde_json::Value;

use super::read::{Resource, name};
use crate::check::{CheckRule, Checks, Fact};

const GATES: Resource = Resource {
    group: "config.openshift.io",
    version: "v1",
    kind: "FeatureGate",
    plural: "featuregates",
};
const MANAGED: Resource = Resource {
    group: "cluster.open-cluster-management.io",
    version: "v1",
    kind: "ManagedCluster",
    plural: "managedclusters",
};

pub(super) async fn check_feature_gate(
    checks: &mut Checks,
    hosted: &Client,
    cluster: &Value,
) -> Result<(), Error> {
    let set_of = |spec: &Value| {
        spec["featureSet"].as_str().filter(|set| !set.is_empty()).unwrap_or("Default").to_owned()
    };
    let wanted = set_of(&cluster["spec"]["configuration"]["featureGate"]);
    let gate = GATES.get(hosted, "", "cluster").await?;
    let found = gate.map_or_else(|| "no FeatureGate".to_owned(), |gate| set_of(&gate["spec"]));
    checks.mention("feature gate");
    if found == wanted {
        checks.facts.push(Fact::FeatureSet { name: found });
    } else {
        let finding = Finding::refusal(
            JsonPath::fields("spec.featureSet"),
            CheckRule::FeatureSetDiffers { wanted, found },
        );
        checks.add("feature gate", [finding.of("FeatureGate cluster")]);
    }
    Ok(())
}

pub(super) async fn check_import(
    checks: &mut Checks,
    hub: &Client,
    cluster: &Value,
) -> Result<(), Error> {
    let other = &cluster["metadata"]["annotations"]["cluster.open-cluster-management.io/managedcluster-name"];
    let name = other.as_str().unwrap_or_else(|| name(cluster));
    let rule =
        import_fault(MANAGED.get(hub, "", name).await?.as_ref(), &cluster["spec"]["clusterID"]);
    checks.facts.extend(rule.is_none().then(|| Fact::Imported { name: name.to_owned() }));
    checks.add(
        "import",
        rule.map(|rule| {
            Finding::refusal(JsonPath::root(), rule).of(format!("ManagedCluster {name}"))
        }),
    );
    Ok(())
}

fn import_fault(managed: Option<&Value>, id: &Value) -> Option<CheckRule> {
    let Some(status) = managed.map(|found| &found["status"]) else {
        return Some(CheckRule::NotImported);
    };
    let list = |field: &str| status[field].as_array().into_iter().flatten();
    if id.is_string()
        && list("clusterClaims")
            .any(|claim| claim["name"] == "id.openshift.io" && claim["value"] != *id)
    {
        return Some(CheckRule::NotImported);
    }
    let lacks = |kind: &&str| {
        !list("conditions").any(|found| found["type"] == *kind && found["status"] == "True")
    };
    let unmet =
        ["ManagedClusterJoined", "ManagedClusterConditionAvailable"].into_iter().find(lacks);
    unmet.map(|condition| CheckRule::ImportUnfinished { condition: condition.to_owned() })
}
