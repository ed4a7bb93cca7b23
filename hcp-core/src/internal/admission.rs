//! Asks the API server, with dry runs, whether a controller could create its pods. Changes nothing.

use futures_util::future::try_join_all;
use http::Request;
use http::header::CONTENT_TYPE;
use kube::api::ObjectMeta;
use kube::{Client, Error};
use serde_json::{Value, json};

use super::denial::{Asker, Denial};

/// The service account that creates the pods of each `StatefulSet`.
pub const SET_CONTROLLER: &str = "system:serviceaccount:kube-system:statefulset-controller";
/// The service account that creates the pods of each `Deployment`.
pub const REPLICA_CONTROLLER: &str = "system:serviceaccount:kube-system:replicaset-controller";

/// Tries each pod, which comes with the name of its workload.
pub async fn try_pods(
    client: &Client,
    namespace: &str,
    controller: &str,
    asker: Asker,
    pods: Vec<(String, Value)>,
) -> kube::Result<Vec<Denial>> {
    let user = (asker == Asker::Controller).then_some(controller);
    let path = &format!("/api/v1/namespaces/{namespace}/pods");
    let try_pod = |(workload, pod): (String, Value)| async move {
        match dry_run(client, path, &pod, user).await {
            Err(Error::Api(status)) => {
                Ok(Denial::of(&workload, asker, status.code, &status.message))
            }
            answer => answer.map(|_| None),
        }
    };
    let requests: Vec<_> = pods.into_iter().map(try_pod).collect();
    Ok(try_join_all(requests).await?.into_iter().flatten().collect())
}

/// Asks the server for the name that it sees, because a proxy may drop or replace the header.
pub async fn can_impersonate(client: &Client, user: &str) -> bool {
    const PATH: &str = "/apis/authentication.k8s.io/v1/selfsubjectreviews";
    let review = json!({ "apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview" });
    let answer = dry_run(client, PATH, &review, Some(user)).await;
    answer.is_ok_and(|answer| answer["status"]["userInfo"]["username"] == user)
}

/// Returns the caller as an asker. Only running pods can show that the cluster is not OpenShift.
pub fn caller(pods: &[ObjectMeta]) -> Asker {
    let mut annotations = pods.iter().flat_map(|pod| &pod.annotations);
    let has_mark = annotations.any(|all| all.contains_key("openshift.io/scc"));
    Asker::Caller { has_constraints: pods.is_empty() || has_mark }
}

pub async fn dry_run(
    client: &Client,
    path: &str,
    object: &Value,
    user: Option<&str>,
) -> kube::Result<Value> {
    let mut request =
        Request::post(format!("{path}?dryRun=All")).header(CONTENT_TYPE, "application/json");
    if let Some(user) = user {
        request = request.header("Impersonate-User", user);
    }
    client.request(request.body(object.to_string().into_bytes()).map_err(Error::HttpError)?).await
}
