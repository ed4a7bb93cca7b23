//! Reads the certificates in the Secrets of a control plane, and those that its pods serve.
//!
//! Not each server loads a renewed certificate, and older releases restart their pods only for that
//! of the API server. Only a pod that has run since before a change of its Secret is asked.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use hcp_core::list_in_pages;
use hcp_etcd::kube::Tunnel;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::{Pod, Secret, Service};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt as _};
use rustls::pki_types::ServerName;
use tokio::time::timeout;

use super::handshake::{presented, provider};
use crate::incidents::ObjectName;
use crate::incidents::certificates::Certificate;
use crate::readers::Error;

/// The number of ports that are asked at the same time, and the time for an answer.
const PARALLEL: usize = 8;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);

/// The certificates in use, and the pods that use them.
pub(super) struct Stored {
    pub(super) certificates: Vec<Certificate>,
    pods: Vec<Pod>,
}

/// Reads the CAs, and the Secrets that a pod mounts. Earlier releases leave others behind, which
/// nobody renews or needs.
pub(super) async fn stored(client: &Client, namespace: &str) -> Result<Stored, Error> {
    let all = ListParams::default();
    let secrets = Api::<Secret>::namespaced(client.clone(), namespace);
    let keep =
        |secret: Secret| Some((secret.name_any(), Certificate::all_in(&secret, SystemClock.now())));
    let secrets = list_in_pages(&secrets, &all, keep).await?;
    let pods =
        list_in_pages(&Api::<Pod>::namespaced(client.clone(), namespace), &all, Some).await?;
    let used: BTreeSet<_> = pods.iter().flat_map(mounted).collect();
    let mut certificates = Vec::new();
    for (secret, found) in secrets {
        if used.contains(secret.as_str()) {
            certificates.extend(found.into_iter().collect::<Result<Vec<_>, _>>()?);
        } else {
            certificates.extend(found.into_iter().flatten().filter(Certificate::is_ca));
        }
    }
    Ok(Stored { certificates, pods })
}

/// Asks each port of the pods that may have an old certificate, through a port-forward.
pub(super) async fn served(
    client: &Client,
    namespace: &str,
    Stored { certificates, pods }: &Stored,
) -> Result<Vec<Certificate>, Error> {
    let pods: Vec<_> = pods.iter().filter(|pod| is_older(pod, certificates)).collect();
    if pods.is_empty() {
        return Ok(Vec::new());
    }
    let services = Api::<Service>::namespaced(client.clone(), namespace);
    let services = list_in_pages(&services, &ListParams::default(), Some).await?;
    let mut questions = Vec::new();
    for pod in pods {
        let place = ObjectName::new("Pod", namespace, &pod.name_any());
        questions
            .extend(ports(pod, &services).map(|port| ask(client, namespace, place.clone(), port)));
    }
    let answers: Vec<_> = stream::iter(questions).buffered(PARALLEL).try_collect().await?;
    Ok(answers.into_iter().flatten().collect())
}

fn mounted(pod: &Pod) -> impl Iterator<Item = &str> {
    let volumes = pod.spec.iter().flat_map(|spec| &spec.volumes).flatten();
    volumes.filter_map(|volume| volume.secret.as_ref()?.secret_name.as_deref())
}

/// Returns `true` if a container has run since before a certificate of the pod was written.
fn is_older(pod: &Pod, certificates: &[Certificate]) -> bool {
    let is_there = pod.metadata.deletion_timestamp.is_none()
        && pod.spec.as_ref().is_some_and(|spec| spec.node_name.is_some());
    let containers = pod.status.iter().flat_map(|status| &status.container_statuses).flatten();
    let starts = containers
        .filter_map(|container| container.state.as_ref()?.running.as_ref()?.started_at.as_ref());
    let Some(started) = starts.map(|time| time.0).min().filter(|_| is_there) else { return false };
    let mut newer = certificates.iter().filter(|found| !found.is_ca() && found.written > started);
    newer.any(|found| mounted(pod).any(|secret| secret == found.place.name))
}

/// Returns the ports that the pod declares, and those to which a Service leads.
fn ports(pod: &Pod, services: &[Service]) -> impl Iterator<Item = u16> {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    let declared = containers.flat_map(|container| &container.ports).flatten();
    let mut ports: BTreeSet<_> = declared.map(|port| port.container_port).collect();
    for spec in services.iter().filter_map(|service| service.spec.as_ref()) {
        let selects = spec.selector.as_ref().is_some_and(|selector| {
            selector.iter().all(|(key, value)| pod.labels().get(key) == Some(value))
        });
        for port in spec.ports.iter().flatten().filter(|_| selects) {
            if let Some(IntOrString::Int(number)) = port.target_port {
                ports.insert(number);
            }
        }
    }
    ports.into_iter().filter_map(|port| port.try_into().ok())
}

/// Returns `None` for a port without TLS, and for one on which nothing listens.
async fn ask(
    client: &Client,
    namespace: &str,
    pod: ObjectName,
    port: u16,
) -> Result<Option<Certificate>, Error> {
    let provider = provider()?;
    let name = ServerName::try_from("localhost")?;
    let pods = Api::<Pod>::namespaced(client.clone(), namespace);
    let tunnel = Box::pin(Tunnel::open(&pods, &pod.name, port)).await?;
    match timeout(HANDSHAKE_TIMEOUT, presented(provider, tunnel, name)).await {
        Ok(Ok((own, _))) => Ok(Some(Certificate::from_der(&pod, &own, SystemClock.now())?)),
        Ok(Err(_)) => Ok(None),
        Err(_) => Err(format!("port {port} of pod {} does not answer", pod.name).into()),
    }
}
