//! Reads a fleet from a management cluster.

use ::kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, ListParams};
use ::kube::{Client, Error};
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};

use super::retry::{Attempts, is_not_served};
use super::{ANSWER, with_time_limit};
use crate::api::read::{ApiObject, ReadError, from_value};
use crate::api::{HostedCluster, NodePool};
use crate::kube_error::{is_forbidden, is_retryable};
use crate::operator::{OPERATOR_NAMESPACE, Operator, SUPPORTED_VERSIONS};
use crate::upgrade::Fleet;

/// The largest number of objects in one response.
const PAGE_SIZE: u32 = 500;

/// The fleet could not be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FleetError {
    /// The API server does not know the resource.
    #[error(
        "the cluster has no {resource}: HyperShift is not installed; check that this is the management cluster"
    )]
    NotServed {
        /// Plural and group.
        resource: String,
    },
    /// The API server refused a request, or did not respond.
    #[error("cannot list {resource}")]
    Api {
        /// The plural of the resource, and the namespace.
        resource: String,
        /// The cause.
        #[source]
        cause: Box<Error>,
    },
}

impl FleetError {
    /// Returns `true` if a later attempt may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Api { cause, .. } if is_retryable(cause))
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Self::Api { cause, .. } if is_forbidden(cause))
    }
}

impl Fleet {
    /// Reads all hosted clusters, their node pools and the operator's `ConfigMap` from a management
    /// cluster.
    ///
    /// The client needs the permission to list `hostedclusters` and `nodepools`, and to get the
    /// `ConfigMap` `supported-versions` in the namespace `hypershift`. If the `ConfigMap` cannot be
    /// read, [`Fleet::operator`] is `None`, and you can set that field yourself. Without the
    /// permission to list `statefulsets` in all namespaces, each upgrade check reports that the
    /// etcd members are unknown.
    ///
    /// # Errors
    ///
    /// Returns an error if the objects cannot be listed. A single unreadable object causes no
    /// error, and is listed in [`Fleet::unreadable`].
    pub async fn read(client: &Client) -> Result<Self, FleetError> {
        Self::read_from(client, None).await
    }

    /// Reads the hosted clusters and node pools in one namespace of a management cluster.
    /// [`Self::read`] lists the permissions.
    ///
    /// # Errors
    ///
    /// Returns an error if the objects cannot be listed.
    pub async fn read_namespace(client: &Client, namespace: &str) -> Result<Self, FleetError> {
        Self::read_from(client, Some(namespace)).await
    }

    async fn read_from(client: &Client, namespace: Option<&str>) -> Result<Self, FleetError> {
        let client = &with_time_limit(client, ANSWER);
        // Node pools come after the clusters, so that none is missing for a cluster that was just created.
        let mut objects =
            list(client, &ApiResource::erase::<HostedCluster>(&()), namespace, "").await?;
        objects.extend(list(client, &ApiResource::erase::<NodePool>(&()), namespace, "").await?);
        match list(client, &ApiResource::erase::<StatefulSet>(&()), None, "metadata.name=etcd")
            .await
        {
            Ok(sets) => objects.extend(sets),
            Err(FleetError::Api { cause, .. }) if matches!(&*cause, Error::Api(it) if it.code == 403) =>
            {
                tracing::warn!(error = %cause, "the members of etcd are unknown");
            }
            Err(error) => return Err(error),
        }
        objects.extend(config_map(client).await);
        objects
            .extend(of_operator(client, &ApiResource::erase::<Deployment>(&()), "operator").await);
        let mut fleet = Self::from_objects(objects);
        fleet.complete = true;
        Ok(fleet)
    }
}

/// Reads the operator's `ConfigMap`. Returns nothing if this is not possible.
async fn config_map(client: &Client) -> Vec<Result<ApiObject, ReadError>> {
    let kind = GroupVersionKind::gvk("", "v1", "ConfigMap");
    let resource = ApiResource::from_gvk_with_plural(&kind, "configmaps");
    of_operator(client, &resource, SUPPORTED_VERSIONS).await
}

async fn of_operator(
    client: &Client,
    resource: &ApiResource,
    name: &str,
) -> Vec<Result<ApiObject, ReadError>> {
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), OPERATOR_NAMESPACE, resource);
    let mut attempts = Attempts::default();
    loop {
        match api.get_opt(name).await {
            Ok(found) => {
                return found.into_iter().flat_map(|object| read(object, resource)).collect();
            }
            Err(error) if attempts.again(&error).await => {}
            Err(error) => {
                tracing::warn!(%error, "cannot read the {} {name}", resource.kind);
                return Vec::new();
            }
        }
    }
}

/// Reads the supported versions of the operator. Returns `None` if this is not possible.
pub(super) async fn read_operator(client: &Client) -> Option<Operator> {
    Fleet::from_objects(config_map(client).await).operator
}

/// Lists all objects of a kind, page by page.
async fn list(
    client: &Client,
    resource: &ApiResource,
    namespace: Option<&str>,
    fields: &str,
) -> Result<Vec<Result<ApiObject, ReadError>>, FleetError> {
    let plural = &resource.plural;
    let api: Api<DynamicObject> = match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, resource),
        None => Api::all_with(client.clone(), resource),
    };
    let mut params = ListParams::default().fields(fields).limit(PAGE_SIZE);
    let (mut objects, mut attempts) = (Vec::new(), Attempts::default());
    loop {
        match api.list(&params).await {
            Ok(page) => {
                objects.extend(page.items.into_iter().flat_map(|object| read(object, resource)));
                params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
                if params.continue_token.is_none() {
                    return Ok(objects);
                }
                attempts = Attempts::default();
            }
            // The token has expired. A list without pages does not need one.
            Err(Error::Api(status)) if status.code == 410 && params.continue_token.is_some() => {
                objects.clear();
                params = ListParams::default().fields(fields);
            }
            Err(Error::Api(status)) if is_not_served(&status) => {
                let resource = format!("{plural}.{}", resource.group);
                return Err(FleetError::NotServed { resource });
            }
            Err(error) if attempts.again(&error).await => {}
            Err(cause) => {
                let place = namespace.unwrap_or("all namespaces");
                let resource = format!("{plural} in {place}");
                let cause = Box::new(crate::kube_error::redacted(cause));
                return Err(FleetError::Api { resource, cause });
            }
        }
    }
}

/// Converts an object. The items of a list do not repeat their kind.
fn read(object: DynamicObject, resource: &ApiResource) -> Vec<Result<ApiObject, ReadError>> {
    let mut value = serde_json::to_value(object).unwrap_or_default();
    value["apiVersion"] = resource.api_version.as_str().into();
    value["kind"] = resource.kind.as_str().into();
    from_value(value)
}
