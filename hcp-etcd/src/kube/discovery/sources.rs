//! Reads the ConfigMaps and Secrets from which a container takes variables.

use k8s_openapi::api::core::v1::{ConfigMap, Container, Secret};
use kube::{Api, Client};

use super::{KubeError, answer};
use crate::kube::environment::{Source, Sources, UNKNOWN};

impl Sources {
    /// Leaves out an object that the client may not read. Keeps only the keys of a Secret, so that
    /// no message can quote a value.
    pub(in crate::kube) async fn read(
        client: &Client,
        namespace: &str,
        container: &Container,
    ) -> Result<Self, KubeError> {
        let maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
        let secrets: Api<Secret> = Api::namespaced(client.clone(), namespace);
        let hide = |secret: Secret| {
            secret.data.into_iter().flatten().map(|(key, _)| (key, UNKNOWN.to_owned())).collect()
        };
        let mut sources = Self::default();
        for source in Source::all_of(container) {
            let reading = async {
                Ok(match &source {
                    Source::ConfigMap(name) => {
                        maps.get_opt(name).await?.map(|map| map.data.unwrap_or_default())
                    }
                    Source::Secret(name) => secrets.get_opt(name).await?.map(hide),
                })
            };
            let data = answer(format!("get {source} in {namespace}"), Box::pin(reading)).await;
            if !data.as_ref().is_err_and(KubeError::is_forbidden) {
                sources.0.insert(source, data?);
            }
        }
        Ok(sources)
    }
}
