//! The trial cluster: a paused copy of the `HostedCluster`, which the destination's operator judges.
//!
//! During a pause, the operator validates the spec, the platform and the release image, and creates
//! nothing. The copy has a name and ids of its own, so not even its deletion touches the cluster.

use std::time::Duration;

use hcp_core::internal::hosted_cluster_conditions::{
    SUPPORTED_HOSTED_CLUSTER, VALID_CONFIGURATION, VALID_RELEASE_IMAGE,
};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use tokio::time::Instant;

use super::connection::Connection;
use super::objects::Objects;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{ObjectId, copy, is_true};
use crate::runbooks::data::view::roots::{COPY_PAUSED_UNTIL, obstacle};
use crate::runbooks::data::view::settings::trial_cluster;

/// The time in which the operator must judge. It downloads the release image for this.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// The time after which a failure counts. The operator may not have seen the new Secrets at first.
const FAILURE_TIMEOUT: Duration = Duration::from_secs(20);
/// The annotations with which the deletion of the copy would reach the real cluster.
const DANGEROUS: [&str; 2] = [
    "hypershift.openshift.io/cleanup-cloud-resources",
    "cluster.open-cluster-management.io/managedcluster-name",
];

pub(super) async fn run(connection: Connection<'_>, cluster: &ObjectId) -> Result<(), Fault> {
    let original = connection.other().collection_of(cluster).require(&cluster.name).await;
    let original = original.map_err(|fault| fault.on(connection.side.other()))?;
    let clusters = connection.collection_of(cluster);
    let name = trial_cluster(connection.run);
    let uid = clusters.create(connection.run, stand_in(&original, &name)).await?;
    let problem = verdict(connection, &clusters, &name).await?;
    clusters.forget(&name, &uid).await?;
    problem.map_or(Ok(()), |problem| Err(Refusal::DestinationRefuses { problem }.into()))
}

fn stand_in(original: &DynamicObject, name: &str) -> DynamicObject {
    let mut trial = copy(original);
    trial.metadata.name = Some(name.to_owned());
    // Selectors of backups, policies and GitOps must not match it.
    trial.metadata.labels = None;
    trial.annotations_mut().retain(|key, _| !DANGEROUS.contains(&key.as_str()));
    trial.data["spec"]["pausedUntil"] = COPY_PAUSED_UNTIL.into();
    trial.data["spec"]["infraID"] = name.into();
    if let Some(spec) = trial.data["spec"].as_object_mut() {
        spec.remove("clusterID");
    }
    trial
}

/// Returns the operator's objection, or `None` if it accepts the cluster.
async fn verdict(
    connection: Connection<'_>,
    clusters: &Objects,
    name: &str,
) -> Result<Option<String>, Fault> {
    let begun = Instant::now();
    let mut failing_since = None;
    loop {
        let trial = clusters.require(name).await?;
        let gates = [VALID_CONFIGURATION, SUPPORTED_HOSTED_CLUSTER, VALID_RELEASE_IMAGE];
        match obstacle(&trial) {
            None if gates.iter().all(|gate| is_true(&trial, gate)) => return Ok(None),
            None if begun.elapsed() > VERDICT_TIMEOUT => {
                return Ok(Some(
                    "the HyperShift operator has not reconciled a paused test HostedCluster within five minutes".to_owned(),
                ));
            }
            None => failing_since = None,
            Some(problem) => {
                if failing_since.get_or_insert_with(Instant::now).elapsed() > FAILURE_TIMEOUT {
                    return Ok(Some(problem));
                }
            }
        }
        connection.shared.process.rest().await;
    }
}
