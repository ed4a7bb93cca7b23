//! Removes objects without harm to what they stand for.

use k8s_openapi::api::core::v1::Namespace;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use serde_json::json;
use tokio::time::Instant;

use super::connection::{Connection, unless_forbidden};
use crate::runbooks::data::effect::Removal;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::timing::STALL_TIMEOUT;
use crate::runbooks::data::view::object::{HYPERSHIFT, REMOVED};

/// The finalizers of the operators in a control plane, which have been stopped.
const OPERATOR_FINALIZERS: [&str; 5] = [
    "hypershift.openshift.io/control-plane-operator-finalizer",
    "hypershift.openshift.io/component-finalizer",
    "hypershift.openshift.io/azure-private-link-service",
    "hypershift.openshift.io/gcp-psc-customer",
    "openstack.k-orc.cloud/image",
];
/// The kinds that have these finalizers.
const FINALIZED: [(&str, &str); 6] = [
    (HYPERSHIFT, "AWSEndpointService"),
    (HYPERSHIFT, "AzurePrivateLinkService"),
    (HYPERSHIFT, "GCPPrivateServiceConnect"),
    ("openstack.k-orc.cloud/v1alpha1", "Image"),
    ("apps/v1", "Deployment"),
    ("v1", "Secret"),
];

pub(super) async fn objects(connection: Connection<'_>, removal: &Removal) -> Result<(), Fault> {
    for id in &removal.kept {
        let collection = connection.collection_of(id);
        let Some(kept) = collection.get(&id.name).await? else { continue };
        let mut owners = kept.owner_references().to_vec();
        owners.retain(|owner| removal.objects.iter().all(|removed| removed.uid != owner.uid));
        collection.update(&kept, json!({ "metadata": { "ownerReferences": owners } })).await?;
    }
    for id in &removal.objects {
        connection.collection_of(id).forget(&id.name, &id.uid).await?;
    }
    Ok(())
}

pub(super) async fn side(connection: Connection<'_>, removal: &Removal) -> Result<(), Fault> {
    mark_namespace(connection, REMOVED).await?;
    objects(connection, removal).await?;
    // The operator on the other side replaces the endpoints in the network of the nodes. What
    // belongs to this side goes with the namespace.
    for (api_version, kind) in FINALIZED {
        let collection = connection.in_plane(api_version, kind);
        // A role need not know other platforms. The wait for the namespace names what is left.
        for object in unless_forbidden(collection.list().await)?.unwrap_or_default() {
            let mut finalizers = object.finalizers().to_vec();
            finalizers.retain(|finalizer| !OPERATOR_FINALIZERS.contains(&finalizer.as_str()));
            if finalizers != object.finalizers() {
                collection
                    .update(&object, json!({ "metadata": { "finalizers": finalizers } }))
                    .await?;
            }
        }
    }
    Ok(())
}

/// Writes the id of the run into an annotation of the control-plane namespace.
pub(super) async fn mark_namespace(connection: Connection<'_>, key: &str) -> Result<(), Fault> {
    let ours = Patch::Merge(json!({ "metadata": { "annotations": { key: connection.run } } }));
    let marked =
        connection.namespaces().patch(connection.namespace, &PatchParams::default(), &ours).await;
    marked.map(drop).map_err(Fault::api(format!("annotate namespace {}", connection.namespace)))
}

/// Deletes the control-plane namespace, and waits until it is gone. Another one of its name stays.
pub(super) async fn namespace(connection: Connection<'_>, uid: &str) -> Result<(), Fault> {
    let begun = Instant::now();
    loop {
        match delete_namespace(connection, uid).await {
            Ok(None) => return Ok(()),
            _ if begun.elapsed() <= STALL_TIMEOUT => connection.shared.process.rest().await,
            Err(error) => {
                return Err(Fault::api(format!("delete namespace {}", connection.namespace))(
                    error,
                ));
            }
            Ok(Some(left)) => {
                let conditions =
                    left.status.and_then(|status| status.conditions).unwrap_or_default();
                let open = conditions.into_iter().filter(|condition| condition.status == "True");
                let conditions =
                    open.filter_map(|condition| condition.message).collect::<Vec<_>>().join("; ");
                let wait = Wait::NamespaceRemains { side: connection.side, conditions };
                return Err(Fault::Stuck("delete the old control-plane namespace", wait));
            }
        }
    }
}

async fn delete_namespace(
    connection: Connection<'_>,
    uid: &str,
) -> kube::Result<Option<Namespace>> {
    let found = connection.namespaces().get_opt(connection.namespace).await?;
    let found = found.filter(|found| found.metadata.uid.as_deref() == Some(uid));
    if found.as_ref().is_some_and(|found| found.metadata.deletion_timestamp.is_none()) {
        let this = Preconditions { uid: Some(uid.to_owned()), resource_version: None };
        connection
            .namespaces()
            .delete(connection.namespace, &DeleteParams::default().preconditions(this))
            .await?;
    }
    Ok(found)
}
