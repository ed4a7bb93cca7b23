//! Asks the API server, with dry runs, whether it would create what a run needs. Changes nothing.

use futures_util::future::try_join_all;
use http::Request;
use http::header::CONTENT_TYPE;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::connection::Connection;
use super::objects::Objects;
use super::script::{RESTORE_SCRIPT, script_container, with_container};
use crate::runbooks::error::Fault;
use crate::runbooks::rules::fitness::ESSENTIAL;
use crate::runbooks::view::admission::{Asker, Denial};
use crate::runbooks::view::object::items;
use crate::runbooks::view::roots::Roots;
use crate::runbooks::view::workloads::{DEPLOYMENT, ETCD, STATEFUL_SET};

/// Tries a pod of each essential Deployment, and of etcd without and with the restore script.
pub(super) async fn denials(at: Connection<'_>) -> Result<Vec<Denial>, Fault> {
    let mut deployments = at.in_plane("apps/v1", DEPLOYMENT).list().await?;
    deployments.retain(|found| ESSENTIAL.contains(&&*found.name_any()));
    let replicas = deployments.iter().map(|found| (found.name_any(), replica(found)));
    let set = at.in_plane("apps/v1", STATEFUL_SET).get(ETCD).await?;
    let members = set.iter().flat_map(members).map(|pod| (ETCD.to_owned(), pod));
    let (replicas, members) = (replicas.collect(), members.collect());
    let mut found = try_pods(at, "statefulset-controller", members).await?;
    found.extend(try_pods(at, "replicaset-controller", replicas).await?);
    found.dedup_by(|later, first| {
        later.workload == first.workload && first.is_proof >= later.is_proof
    });
    Ok(found)
}

/// Admission can depend on the user, so this asks as the controller if the caller may impersonate it.
async fn try_pods(
    at: Connection<'_>,
    controller: &str,
    pods: Vec<(String, Value)>,
) -> Result<Vec<Denial>, Fault> {
    let account = format!("system:serviceaccount:kube-system:{controller}");
    let (user, asker) = if can_impersonate(at, &account).await {
        (Some(&*account), Asker::Controller)
    } else {
        (None, Asker::Caller { has_constraints: has_constraints(at).await? })
    };
    let path = &format!("/api/v1/namespaces/{}/pods", at.namespace);
    let try_pod = |(workload, pod): (String, Value)| async move {
        match dry_run(at, path, &pod, user).await {
            Err(kube::Error::Api(status)) => {
                Ok(Denial::of(&workload, asker, status.code, &status.message))
            }
            answer => answer.map(|_| None).map_err(Fault::api(format!("try a pod of {workload}"))),
        }
    };
    let requests: Vec<_> = pods.into_iter().map(try_pod).collect();
    Ok(try_join_all(requests).await?.into_iter().flatten().collect())
}

/// Asks the server for the name that it sees, because a proxy may drop or replace the header.
async fn can_impersonate(at: Connection<'_>, user: &str) -> bool {
    let review = json!({ "apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview" });
    let answer =
        dry_run(at, "/apis/authentication.k8s.io/v1/selfsubjectreviews", &review, Some(user)).await;
    answer.is_ok_and(|answer| answer["status"]["userInfo"]["username"] == user)
}

/// Returns `true` unless the running pods show that OpenShift's admission has not seen them.
async fn has_constraints(at: Connection<'_>) -> Result<bool, Fault> {
    let has_mark = |pod: DynamicObject| Some(pod.annotations().contains_key("openshift.io/scc"));
    let marks = at.in_plane("v1", "Pod").list_with(has_mark).await?;
    Ok(marks.is_empty() || marks.contains(&true))
}

/// Returns the reasons for which this side would not create the namespaces or the roots of the other side.
pub(super) async fn copy_denials(at: Connection<'_>, roots: &Roots) -> Result<Vec<String>, Fault> {
    let mut found = Vec::new();
    for (collection, object) in super::copy::first_objects(at, roots).await? {
        let objects = Objects::of(at.client, &collection);
        match dry_run(at, objects.api.resource_url(), &object, None).await {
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

async fn dry_run(
    at: Connection<'_>,
    path: &str,
    object: &Value,
    user: Option<&str>,
) -> kube::Result<Value> {
    let mut request =
        Request::post(format!("{path}?dryRun=All")).header(CONTENT_TYPE, "application/json");
    if let Some(user) = user {
        request = request.header("Impersonate-User", user);
    }
    at.client
        .request(request.body(object.to_string().into_bytes()).map_err(kube::Error::HttpError)?)
        .await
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
