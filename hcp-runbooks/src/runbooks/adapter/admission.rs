//! Asks the API server, with dry runs, whether it would create what a run needs. Changes nothing.

use hcp_core::internal::admission::{self, REPLICA_CONTROLLER, SET_CONTROLLER, dry_run};
use hcp_core::internal::denial::{Asker, Denial};
use hcp_core::internal::references::{MissingReference, missing};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::connection::Connection;
use super::objects::Objects;
use super::script::{RESTORE_SCRIPT, script_container, with_container};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::object::items;
use crate::runbooks::data::view::roots::Roots;
use crate::runbooks::data::view::workloads::{DEPLOYMENT, ETCD, RESTORE, SERVERS, STATEFUL_SET};
use crate::runbooks::rules::fitness::ESSENTIAL;

/// Tries a pod of each essential Deployment, and of etcd without and with the restore script.
pub(super) async fn denials(connection: Connection<'_>) -> Result<Vec<Denial>, Fault> {
    let mut deployments = connection.in_plane("apps/v1", DEPLOYMENT).list().await?;
    deployments.retain(|found| ESSENTIAL.contains(&&*found.name_any()));
    let replicas = deployments.iter().map(|found| (found.name_any(), replica(found)));
    let set = connection.in_plane("apps/v1", STATEFUL_SET).get(ETCD).await?;
    let members = set.iter().flat_map(members).map(|pod| (ETCD.to_owned(), pod));
    let (replicas, members) = (replicas.collect(), members.collect());
    let mut found = try_pods(connection, SET_CONTROLLER, members).await?;
    found.extend(try_pods(connection, REPLICA_CONTROLLER, replicas).await?);
    found.dedup_by(|later, first| {
        later.workload == first.workload && first.is_proof >= later.is_proof
    });
    Ok(found)
}

/// Admission can depend on the user, so this asks as the controller if the caller may impersonate it.
async fn try_pods(
    connection: Connection<'_>,
    controller: &str,
    pods: Vec<(String, Value)>,
) -> Result<Vec<Denial>, Fault> {
    let asker = if admission::can_impersonate(connection.client, controller).await {
        Asker::Controller
    } else {
        admission::caller(
            &connection.in_plane("v1", "Pod").list_with(|pod| Some(pod.metadata)).await?,
        )
    };
    let denials =
        admission::try_pods(connection.client, connection.namespace, controller, asker, pods).await;
    denials.map_err(Fault::api("create the control plane's pods as a dry run"))
}

/// Returns the Secrets and ConfigMaps that the templates of etcd and of the API servers lack.
pub(super) async fn references(
    connection: Connection<'_>,
) -> Result<Vec<(String, MissingReference)>, Fault> {
    let mut workloads = connection.in_plane("apps/v1", DEPLOYMENT).list().await?;
    workloads.retain(|found| SERVERS.contains(&&*found.name_any()));
    workloads.extend(connection.in_plane("apps/v1", STATEFUL_SET).get(ETCD).await?);
    let mut found = Vec::new();
    for workload in workloads {
        for reference in missing(
            connection.client,
            connection.namespace,
            &workload.data["spec"]["template"]["spec"],
        )
        .await
        {
            found.push((
                workload.name_any(),
                reference.map_err(Fault::api("get a Secret or a ConfigMap"))?,
            ));
        }
    }
    // A restore creates and deletes its own Secret.
    found.retain(|(_, reference)| reference.name != RESTORE);
    Ok(found)
}

/// Returns the reasons for which this side would not create the namespaces or the roots of the other side.
pub(super) async fn copy_denials(
    connection: Connection<'_>,
    roots: &Roots,
) -> Result<Vec<String>, Fault> {
    let mut found = Vec::new();
    for (collection, object) in super::copy::first_objects(connection, roots).await? {
        let objects = Objects::of(connection.client, &collection);
        match dry_run(connection.client, objects.api.resource_url(), &object, None).await {
            // The namespace of a root is missing, or a name is taken. Other checks judge both.
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {}
            Err(kube::Error::Api(status)) => {
                let denial = Denial::of("", Asker::Controller, status.code, &status.message);
                match denial.filter(|denial| denial.is_proof) {
                    Some(denial) => found.push(denial.answer),
                    None => return Err(Fault::api("make a dry run")(kube::Error::Api(status))),
                }
            }
            answer => drop(answer.map_err(Fault::api("make a dry run"))?),
        }
    }
    Ok(found)
}

/// Returns a pod of the template. Policies often reject a pod without an owner.
fn pod_of(workload: &DynamicObject, owner: &str) -> Value {
    let template = &workload.data["spec"]["template"];
    let owner = json!({
        "apiVersion": "apps/v1", "kind": owner, "name": workload.name_any(), "uid": workload.uid(),
        "controller": true,
    });
    let metadata = json!({
        "generateName": format!("{}-", workload.name_any()), "ownerReferences": [owner],
        "labels": template["metadata"]["labels"], "annotations": template["metadata"]["annotations"],
    });
    json!({ "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"] })
}

fn replica(deployment: &DynamicObject) -> Value {
    pod_of(deployment, "ReplicaSet")
}

/// Returns the pod of the first member as it is, and with the restore script.
fn members(set: &DynamicObject) -> Vec<Value> {
    let name = format!("{ETCD}-0");
    let mut plain = pod_of(set, STATEFUL_SET);
    plain["metadata"]["name"] = json!(name);
    let restoring = script_container(set, RESTORE_SCRIPT).map(|container| {
        let (mut pod, mut change) = (plain.clone(), with_container(set, container));
        for list in ["initContainers", "volumes"] {
            pod["spec"][list] = change["spec"]["template"]["spec"][list].take();
        }
        pod
    });
    let with_claims = |mut pod: Value| {
        let mut volumes = items(&pod["spec"]["volumes"]).to_vec();
        for claim in items(&set.data["spec"]["volumeClaimTemplates"]) {
            let volume = claim["metadata"]["name"].as_str().unwrap_or_default();
            volumes.retain(|other| other["name"] != volume);
            volumes.push(json!({ "name": volume, "persistentVolumeClaim": { "claimName": format!("{volume}-{name}") } }));
        }
        pod["spec"]["volumes"] = volumes.into();
        pod
    };
    std::iter::once(plain).chain(restoring).map(with_claims).collect()
}
