//! Reads the fields whose type depends on the version feature of `k8s-openapi`.

use k8s_openapi::api::apps::v1::{Deployment, DeploymentSpec, StatefulSet, StatefulSetSpec};
use k8s_openapi::api::core::v1::PodSpec;

/// Borrows a field that is an `Option<T>` in some versions, and a `T` in others.
fn optional<'a, T>(field: impl Into<Option<&'a T>>) -> Option<&'a T> {
    field.into()
}

pub(super) fn set_spec(set: &StatefulSet) -> Option<&StatefulSetSpec> {
    optional::<StatefulSetSpec>(&set.spec)
}

pub(super) fn pod_of_set(set: &StatefulSet) -> Option<&PodSpec> {
    set_spec(set)?.template.spec.as_ref()
}

pub(super) fn pod_of_deployment(deployment: &Deployment) -> Option<&PodSpec> {
    optional::<DeploymentSpec>(&deployment.spec)?.template.spec.as_ref()
}
