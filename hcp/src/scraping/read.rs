//! Reads the objects of a control plane that say where its metrics are.

use futures_util::future::BoxFuture;
use hcp_core::list_within;
use k8s_openapi::api::core::v1::{ConfigMap, Container, Pod, PodSpec, PodStatus, Secret, Service};
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, ListParams, ObjectMeta};
use kube::{Client, ResourceExt as _};

use super::Found;
use super::certificates::{AUTHORITIES, Certificates, IDENTITIES};
use super::monitor::{Kind, Monitor};
use super::targets::Objects;

/// The memory for each list of a namespace.
const LIST_BYTES: usize = 16 << 20;

/// Finds the targets in the namespace of a control plane.
pub(crate) fn find_targets<'a>(
    client: &'a Client,
    namespace: &'a str,
) -> BoxFuture<'a, kube::Result<Found>> {
    Box::pin(async move {
        let mut monitors = monitors_of(client, namespace, Kind::Service).await?;
        monitors.extend(monitors_of(client, namespace, Kind::Pod).await?);
        let all = ListParams::default();
        let services = Api::<Service>::namespaced(client.clone(), namespace);
        let pods = Api::<Pod>::namespaced(client.clone(), namespace);
        let objects = Objects {
            namespace: namespace.to_owned(),
            monitors,
            services: list_within(&services, &all, LIST_BYTES, Some).await?,
            pods: list_within(&pods, &all, LIST_BYTES, needed_of).await?,
            certificates: certificates(client, namespace).await?,
        };
        Ok(objects.targets())
    })
}

async fn monitors_of(client: &Client, namespace: &str, kind: Kind) -> kube::Result<Vec<Monitor>> {
    let name = match kind {
        Kind::Service => "ServiceMonitor",
        Kind::Pod => "PodMonitor",
    };
    let resource =
        ApiResource::from_gvk(&GroupVersionKind::gvk("monitoring.coreos.com", "v1", name));
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource);
    let objects = list_within(&api, &ListParams::default(), LIST_BYTES, Some).await?;
    let monitor = |object: &DynamicObject| Monitor {
        kind,
        name: object.name_any(),
        spec: object.data["spec"].clone(),
    };
    Ok(objects.iter().map(monitor).collect())
}

async fn certificates(client: &Client, namespace: &str) -> kube::Result<Certificates> {
    let mut found = Certificates::default();
    for name in AUTHORITIES {
        let map = Api::<ConfigMap>::namespaced(client.clone(), namespace).get_opt(name).await?;
        for (key, text) in map.and_then(|map| map.data).unwrap_or_default() {
            found.config_maps.insert(format!("{name}/{key}"), text.into_bytes());
        }
    }
    for name in IDENTITIES {
        let secret = Api::<Secret>::namespaced(client.clone(), namespace).get_opt(name).await?;
        for (key, bytes) in secret.and_then(|secret| secret.data).unwrap_or_default() {
            found.secrets.insert(format!("{name}/{key}"), bytes.0);
        }
    }
    Ok(found)
}

/// Keeps the labels, the ports and the address of a pod.
fn needed_of(pod: Pod) -> Option<Pod> {
    let ObjectMeta { name, labels, deletion_timestamp, .. } = pod.metadata;
    let PodSpec { containers, host_network, .. } = pod.spec?;
    let PodStatus { phase, pod_ip, .. } = pod.status?;
    let needed = |Container { name, ports, .. }| Container { name, ports, ..Container::default() };
    let containers = containers.into_iter().map(needed).collect();
    Some(Pod {
        metadata: ObjectMeta { name, labels, deletion_timestamp, ..ObjectMeta::default() },
        spec: Some(PodSpec { containers, host_network, ..PodSpec::default() }),
        status: Some(PodStatus { phase, pod_ip, ..PodStatus::default() }),
    })
}
