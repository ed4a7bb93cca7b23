//! A client whose connections lead to a pod of the hosted API server, through the management
//! cluster.
//!
//! Only `Client::try_from` knows the TLS library of the host, and it takes no connector. So the
//! client connects to loopback, as it would with `kubectl port-forward`.

use std::net::Ipv4Addr;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use hcp_etcd::kube::Tunnel;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kube::client::Body;
use kube::{Client, Config, ResourceExt as _};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tower::service_fn;

use super::API_SERVER;
use crate::causes::causes;
use crate::kubeconfig::{Error, client_of};

const USUAL_PORT: u16 = 6443;

/// The port of one pod.
struct Endpoint {
    pods: Api<Pod>,
    pod: String,
    port: u16,
}

/// Returns a client with the credentials of `config`. The client owns the task that forwards.
pub(super) async fn client(pods: Api<Pod>, mut config: Config) -> Result<Client, Error> {
    let endpoint = Endpoint::find(pods).await?;
    // A refusal, such as a missing permission, would reach the client only as a closed connection.
    drop(endpoint.open().await?);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    config.cluster_url = format!("https://{}", listener.local_addr()?).parse()?;
    config.tls_server_name = Some(API_SERVER.to_owned());
    config.proxy_url = None;
    let namespace = config.default_namespace.clone();
    let hosted = client_of(config)?;
    let mut forwarding = JoinSet::new();
    forwarding.spawn(endpoint.serve(listener));
    let service = service_fn(move |request: http::Request<Body>| {
        let _lives_with_the_client = &forwarding;
        let hosted = hosted.clone();
        async move { hosted.send(request).await }
    });
    Ok(Client::new(service, namespace))
}

impl Endpoint {
    /// Prefers a ready pod. One that only runs may still answer, for example if a sidecar fails.
    async fn find(pods: Api<Pod>) -> Result<Self, Error> {
        let servers =
            pods.list(&ListParams::default().labels(&format!("app={API_SERVER}"))).await?;
        let server = servers.iter().filter(|pod| is_running(pod)).max_by_key(|pod| is_ready(pod));
        let server = server.ok_or("no pod of kube-apiserver runs")?;
        let containers = server.spec.iter().flat_map(|spec| &spec.containers);
        let mut declared = containers.flat_map(|container| container.ports.iter().flatten());
        let named = declared.find(|port| port.name.as_deref() == Some("client"));
        let port = named.map_or(Ok(USUAL_PORT), |port| port.container_port.try_into())?;
        Ok(Self { pods, pod: server.name_any(), port })
    }

    async fn open(&self) -> kube::Result<Tunnel> {
        Tunnel::open(&self.pods, &self.pod, self.port).await
    }

    async fn serve(self, listener: TcpListener) {
        let mut connections = FuturesUnordered::new();
        loop {
            tokio::select! {
                accepted = listener.accept() => match accepted {
                    Ok((near, _)) => connections.push(self.carry(near)),
                    Err(error) => return tracing::warn!(%error, "the port-forward has ended"),
                },
                Some(carried) = connections.next() => {
                    // The client notices a broken connection itself, and opens another one.
                    if let Err(error) = carried {
                        tracing::debug!(error = causes(&*error), "a port-forward has failed");
                    }
                }
            }
        }
    }

    async fn carry(&self, mut near: TcpStream) -> Result<(), Error> {
        near.set_nodelay(true)?;
        copy_bidirectional(&mut near, &mut self.open().await?).await?;
        Ok(())
    }
}

fn is_running(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    phase == Some("Running") && pod.metadata.deletion_timestamp.is_none()
}

fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}
