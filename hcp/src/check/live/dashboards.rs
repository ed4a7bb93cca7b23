//! Checks the dashboards of a management cluster.

use std::collections::BTreeMap;

use hcp_core::{OPERATOR_NAMESPACE, with_time_limit};
use hcp_metrics::HostedClusterRef;
use hcp_metrics::dashboards::{self, Existing, Setting, TemplateSource, check_install_flags};
use kube::Client;
use serde_json::{Value, from_value};

use super::CheckError;
use super::cluster::REQUEST_TIMEOUT;
use super::read::{CLUSTERS, CONFIG_MAPS, Resource, keys, name};
use crate::check::{Checks, DASHBOARDS};

const DEPLOYMENTS: Resource =
    Resource { group: "apps", version: "v1", kind: "Deployment", plural: "deployments" };

/// Checks that dashboards are switched on, that their template is right, and that each hosted
/// cluster has one.
///
/// The client must list `hostedclusters` and the ConfigMaps of `openshift-config-managed`. It must
/// get the operator's Deployment, and ConfigMaps in `hypershift` and `local-cluster`.
///
/// # Errors
/// [`CheckError`] if the clusters, the dashboards or the template cannot be read.
pub async fn check_dashboards(management: &Client) -> Result<Checks, CheckError> {
    let client = &with_time_limit(management, REQUEST_TIMEOUT);
    let clusters = CLUSTERS.list(client, None, |cluster| Some(reference(&cluster))).await;
    let clusters = clusters.map_err(CheckError::of_reading("the HostedClusters"))?;
    let describe = |map: Value| Some(Existing::new(name(&map), keys(&map)));
    let existing = CONFIG_MAPS.list(client, Some(dashboards::NAMESPACE), describe).await;
    let existing = existing.map_err(CheckError::of_reading("the dashboards"))?;
    let template = data(client, OPERATOR_NAMESPACE, TemplateSource::CONFIG_MAP).await;
    let template = template.map_err(CheckError::of_reading("the template of the dashboards"))?;
    let operator = DEPLOYMENTS.get(client, OPERATOR_NAMESPACE, "operator").await;
    let operator = operator.map_err(CheckError::of_reading("the Deployment of the operator"))?;

    let mut checks = Checks::default();
    let Some(operator) = operator else {
        let cause = format!("there is no Deployment {OPERATOR_NAMESPACE}/operator");
        checks.unreadable.push(format!("not checked: the dashboards: {cause}"));
        return Ok(checks);
    };
    let object = format!("ConfigMap {}/{}", Setting::NAMESPACE, Setting::CONFIG_MAP);
    let flags = data(client, Setting::NAMESPACE, Setting::CONFIG_MAP).await;
    let flags = flags.inspect_err(|error| checks.not_checked(&object, error));
    let flags = flags.ok().flatten().unwrap_or_default();
    let mistakes = check_install_flags(&flags).findings.into_iter();
    checks.add(DASHBOARDS, mistakes.map(|finding| finding.of(&object)));

    let setting = Setting::of(variable(&operator), &flags);
    let template = TemplateSource::from_data(template.as_ref());
    let report = dashboards::check_dashboards(setting, template, &clusters, &existing);
    checks.add(DASHBOARDS, report.findings);
    Ok(checks)
}

async fn data(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<BTreeMap<String, String>>, kube::Error> {
    let map = CONFIG_MAPS.get(client, namespace, name).await?;
    Ok(map.map(|mut map| from_value(map["data"].take()).unwrap_or_default()))
}

fn reference(cluster: &Value) -> HostedClusterRef {
    let namespace = cluster["metadata"]["namespace"].as_str().unwrap_or_default();
    let id = cluster["spec"]["clusterID"].as_str().unwrap_or_default();
    HostedClusterRef::new(namespace, name(cluster), id)
}

fn variable(deployment: &Value) -> Option<&str> {
    let containers = deployment["spec"]["template"]["spec"]["containers"].as_array()?;
    let mut variables =
        containers.iter().filter_map(|container| container["env"].as_array()).flatten();
    variables.rfind(|variable| variable["name"] == Setting::VARIABLE)?["value"].as_str()
}
