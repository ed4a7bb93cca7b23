//! Asks the API server who the host is, and what it may do. Every user may ask this by default.

use std::collections::BTreeSet;
use std::error::Error;

use ::kube::Client;
use ::kube::api::{PostParams, Request};
use ::kube::core::Status;
use hcp_core::internal::access::Permission;
use hcp_core::kube_error;
use serde_json::{Value, json};

use crate::kube::ControllerError;

/// Returns the UID of the pod whose token the client uses.
pub(in crate::kube) async fn own_pod(client: &Client) -> Result<Option<String>, ControllerError> {
    let body = json!({ "apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview" });
    let parameters = PostParams { dry_run: true, ..PostParams::default() };
    let reviews = Request::new("/apis/authentication.k8s.io/v1/selfsubjectreviews");
    let answer = match reviews.create(&parameters, body.to_string().into()) {
        Ok(request) => client.request::<Value>(request).await,
        Err(error) => Err(::kube::Error::BuildRequest(error)),
    };
    let review = if_offered("SelfSubjectReview", answer)?.unwrap_or_default();
    let uid = &review["status"]["userInfo"]["extra"]["authentication.kubernetes.io/pod-uid"][0];
    Ok(uid.as_str().map(str::to_owned))
}

/// Refuses if the host could create the record, but not continue or remove it.
pub(in crate::kube) async fn check_record(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<(), ControllerError> {
    for verb in ["update", "delete"] {
        if is_denied(client, Permission::new(verb, "", "configmaps").named(name), namespace).await?
        {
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
    let permission = Permission::new(verb, "", resource);
    if namespaces.is_empty() || !is_denied(client, permission, "").await? {
        return Ok(());
    }
    for namespace in namespaces {
        if is_denied(client, permission, namespace).await? {
            return Err(forbidden(verb, resource, namespace));
        }
    }
    Ok(())
}

async fn is_denied(
    client: &Client,
    permission: Permission<'_>,
    namespace: &str,
) -> Result<bool, ControllerError> {
    let answer = permission.is_granted(client, namespace).await;
    Ok(if_offered("SelfSubjectAccessReview", answer)? == Some(false))
}

/// Returns `None` if the cluster does not offer this kind of review to this user.
fn if_offered<T>(kind: &str, answer: ::kube::Result<T>) -> Result<Option<T>, ControllerError> {
    match answer {
        Ok(answer) => Ok(Some(answer)),
        Err(error) if kube_error::is_retryable(&error) => {
            Err(ControllerError::api(format!("create a {kind}"))(error))
        }
        Err(error) => {
            tracing::warn!(error = &error as &dyn Error, "the rollout goes on without a {kind}");
            Ok(None)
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
