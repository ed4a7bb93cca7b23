//! [`SetPlace`]: the calls of the Kubernetes API that all parts of a restore share.

use futures_util::FutureExt as _;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DeleteParams, Preconditions};
use kube::{Client, Resource, ResourceExt as _};
use serde::de::DeserializeOwned;

use super::SetRestoreError;
use crate::kube::discovery::answer;
use crate::kube::{HostedEtcd, KubeError, LeaseLogbook};
use crate::recovery::{LogbookStore as _, RecoveryError, hands_off};

const HANDS_OFF: &str = "a restore is under way";

/// The address of a `StatefulSet`, which need not exist any more.
#[derive(Clone, Copy)]
pub(super) struct SetPlace<'a> {
    pub(super) client: &'a Client,
    pub(super) namespace: &'a str,
    pub(super) name: &'a str,
}

impl<'a> SetPlace<'a> {
    pub(super) fn of(etcd: &'a HostedEtcd) -> Self {
        Self { client: &etcd.kube, namespace: etcd.namespace(), name: &etcd.names.set }
    }

    pub(super) fn api<K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>>(
        self,
    ) -> Api<K> {
        Api::namespaced(self.client.clone(), self.namespace)
    }

    pub(super) async fn get<K>(self, name: &str) -> Result<Option<K>, KubeError>
    where
        K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>
            + Clone
            + DeserializeOwned
            + std::fmt::Debug,
    {
        Box::pin(answer(format!("get {} {name}", K::kind(&())), self.api().get_opt(name))).await
    }

    /// Deletes exactly this pod, unless the pod is terminating or gone.
    pub(super) async fn delete(self, pod: &Pod) -> Result<(), KubeError> {
        if pod.metadata.deletion_timestamp.is_some() {
            return Ok(());
        }
        let name = pod.name_any();
        let this = Preconditions { uid: pod.uid(), resource_version: None };
        let parameters = DeleteParams { preconditions: Some(this), ..DeleteParams::default() };
        let pods = self.api::<Pod>();
        let deleting = pods.delete(&name, &parameters).map(accepting(&[404, 409]));
        answer(format!("delete the pod {name}"), deleting).await
    }

    /// Keeps repairs away from the members. The reason of somebody else stays.
    pub(super) async fn set_hands_off(self, is_wanted: bool) -> Result<(), SetRestoreError> {
        let logbook = LeaseLogbook::of_set(self.client.clone(), self.namespace, self.name);
        let reason = logbook.load().await.map_err(logbook_error)?.hands_off;
        if reason.as_deref() == (!is_wanted).then_some(HANDS_OFF) {
            hands_off(&logbook, is_wanted.then_some(HANDS_OFF)).await.map_err(logbook_error)?;
        }
        Ok(())
    }
}

/// Counts the answers with these status codes as a success.
pub(super) fn accepting<T>(codes: &[u16]) -> impl Fn(kube::Result<T>) -> kube::Result<()> {
    |result| match result {
        Err(kube::Error::Api(status)) if codes.contains(&status.code) => Ok(()),
        result => result.map(drop),
    }
}

/// Returns the words of the API server, or else those of the connection.
pub(super) fn words_of(error: &KubeError) -> String {
    let KubeError::Api { source, .. } = error else { return error.to_string() };
    match &**source {
        kube::Error::Api(status) => hcp_core::internal::denial::one_line(&status.message),
        other => other.to_string(),
    }
}

pub(super) fn logbook_error(error: impl Into<RecoveryError>) -> SetRestoreError {
    SetRestoreError::Logbook(Box::new(error.into()))
}
