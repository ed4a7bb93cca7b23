//! Asks the API server who the host is, and what it may do. Every user may ask this by default.

use std::collections::BTreeSet;
use std::error::Error;

use ::kube::Client;
use ::kube::api::{PostParams, Request};
use ::kube::core::Status;
use hcp_core::kube_error;
use serde_json::{Value, json};

use crate::kube::ControllerError;

/// Returns the UID of the pod whose token the client uses.
pub(in crate::kube) async fn own_pod(client: &Client) -> Result<Option<String>, ControllerError> {
    let status = review(client, "authentication", "SelfSubjectReview", json!({})).await?;
    let uid = &status["userInfo"]["extra"]["authentication.kubernetes.io/pod-uid"][0];
    Ok(uid.as_str().map(str::to_owned))
}

/// Refuses if the host could create the record, but not continue or remove it.
pub(in crate::kube) async fn check_record(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<(), ControllerError> {
    for verb in ["update", "delete"] {
        let access =
            json!({ "verb": verb, "resource": "configmaps", "namespace": namespace, "name": name });
        if is_denied(client, access).await? {
            return Err(forbidden(verb, "configmaps", namespace));
        }
    }
    Ok(())
}

/// Refuses if the host may not evict the pods of one of these namespaces.
pub(in crate::kube) async fn check_evictions(
    client: &Client,
    namespaces: &BTreeSet<&str>,
) -> Result<(), ControllerError> {
    check_pods(client, "create", "pods/eviction", namespaces).await
}

/// Refuses if the host may not delete the pods of one of these namespaces.
pub(in crate::kube) async fn check_deletions(
    client: &Client,
    namespaces: &BTreeSet<&str>,
) -> Result<(), ControllerError> {
    check_pods(client, "delete", "pods", namespaces).await
}

async fn check_pods(
    client: &Client,
    verb: &str,
    resource: &str,
    namespaces: &BTreeSet<&str>,
) -> Result<(), ControllerError> {
    let subresource = resource.split_once('/').map(|(_, subresource)| subresource);
    let access = |namespace: &str| json!({ "verb": verb, "resource": "pods", "subresource": subresource, "namespace": namespace });
    if namespaces.is_empty() || !is_denied(client, access("")).await? {
        return Ok(());
    }
    for namespace in namespaces {
        if is_denied(client, access(namespace)).await? {
            return Err(forbidden(verb, resource, namespace));
        }
    }
    Ok(())
}

async fn is_denied(client: &Client, access: Value) -> Result<bool, ControllerError> {
    let body = json!({ "spec": { "resourceAttributes": access } });
    let status = review(client, "authorization", "SelfSubjectAccessReview", body).await?;
    Ok(status["allowed"] == false)
}

/// Returns the status of a review, or `null` if the cluster does not offer it to this user.
async fn review(
    client: &Client,
    group: &str,
    kind: &str,
    mut body: Value,
) -> Result<Value, ControllerError> {
    body["apiVersion"] = format!("{group}.k8s.io/v1").into();
    body["kind"] = kind.into();
    let path = format!("/apis/{group}.k8s.io/v1/{}s", kind.to_lowercase());
    // A review stores nothing. As a dry run, it also does not look like a write.
    let parameters = PostParams { dry_run: true, ..PostParams::default() };
    let answer = match Request::new(path).create(&parameters, body.to_string().into()) {
        Ok(request) => client.request::<Value>(request).await,
        Err(error) => Err(::kube::Error::BuildRequest(error)),
    };
    match answer {
        Ok(answer) => Ok(answer["status"].clone()),
        Err(error) if kube_error::is_retryable(&error) => {
            Err(ControllerError::api(format!("create a {kind}"))(error))
        }
        Err(error) => {
            tracing::warn!(error = &error as &dyn Error, "the rollout goes on without a {kind}");
            Ok(Value::Null)
        }
    }
}

/// Returns the error that the request itself would get.
fn forbidden(verb: &str, resource: &str, namespace: &str) -> ControllerError {
    let message = format!("forbidden; allow `{verb}` for `{resource}` in the role of this program");
    let status = Status::failure(&message, "Forbidden").with_code(403);
    let action = format!("{verb} {resource} in namespace {namespace}");
    ControllerError::api(action)(::kube::Error::Api(status.into()))
}
