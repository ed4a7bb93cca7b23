//! Creates hosted clusters on a real API server.

use std::error::Error;

use hcp_core::api::crds;
use k8s_openapi::api::core::v1::Namespace;
use kube::ResourceExt as _;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, PostParams};
use serde_json::Value;

use crate::KubeEnv;

/// Creates the definitions, the namespaces and the objects of a file, each with its status.
pub async fn create(env: &KubeEnv, yaml: &str) -> Result<(), Box<dyn Error>> {
    let (client, parameters) = (env.client(), PostParams::default());
    env.install_crds(&crds()).await?;
    for object in serde_saphyr::from_multiple::<Value>(yaml)? {
        let object: DynamicObject = serde_json::from_value(object)?;
        let kind = GroupVersionKind::try_from(object.types.clone().unwrap_or_default())?;
        let namespace = object.namespace().unwrap_or_default();
        if Api::<Namespace>::all(client.clone()).get_opt(&namespace).await?.is_none() {
            env.create_namespace(&namespace).await?;
        }
        let resource = ApiResource::from_gvk(&kind);
        let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), &namespace, &resource);
        let mut created = api.create(&parameters, &object).await?;
        if let Some(mut status) = object.data.get("status").cloned() {
            // The conditions speak of the object as it is.
            for condition in status["conditions"].as_array_mut().into_iter().flatten() {
                condition["observedGeneration"] = created.metadata.generation.into();
            }
            created.data["status"] = status;
            api.replace_status(&object.name_any(), &parameters, &created).await?;
        }
    }
    Ok(())
}
