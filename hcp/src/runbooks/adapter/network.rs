//! Reads and deletes the pods of OVN, through the API of the hosted cluster.
//!
//! The published address may exist only in the owner's network. So this takes the ways to etcd: the
//! Service inside the management cluster, or a port-forward.

use std::net::Ipv4Addr;
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use hcp_core::with_time_limit;
use hcp_etcd::kube::Access;
use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::{Api, DeleteParams, ListParams};
use kube::{Client, Config, ResourceExt as _};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use super::connection::Connection;
use crate::kubeconfig::{Error, INTERNAL, config_of};
use crate::runbooks::error::{Fault, RunbookError};
use crate::runbooks::timing::REQUEST_TIMEOUT;
use crate::runbooks::view::network::{Network, NetworkPod, OVN_NAMESPACE};
use crate::runbooks::view::workloads::API_SERVER;

/// The time in which the Service must answer.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn view(at: Connection<'_>) -> Result<Network, Fault> {
    with_client(at, |hosted| async move {
        let all = ListParams::default();
        let pods = Api::<Pod>::namespaced(hosted.clone(), OVN_NAMESPACE);
        let pods = hcp_core::list_in_pages(&pods, &all, |pod| Some(NetworkPod::read(&pod))).await?;
        let sets = Api::<DaemonSet>::namespaced(hosted, OVN_NAMESPACE);
        let sets = sets.list_metadata(&all.limit(1)).await?;
        Ok(Network { pods, has_daemon_set: !sets.items.is_empty() })
    })
    .await
}

pub(super) async fn delete(at: Connection<'_>, names: &[String]) -> Result<(), Fault> {
    with_client(at, |hosted| async move {
        let pods = Api::<Pod>::namespaced(hosted, OVN_NAMESPACE);
        for name in names {
            match pods.delete(name, &DeleteParams::default()).await {
                Err(kube::Error::Api(status)) if status.code == 404 => {}
                deleted => drop(deleted?),
            }
        }
        Ok(())
    })
    .await
}

async fn with_client<T, F: Future<Output = kube::Result<T>>>(
    at: Connection<'_>,
    work: impl FnOnce(Client) -> F,
) -> Result<T, Fault> {
    let connected = async {
        let mut config =
            config_of(&at.typed::<Secret>().get(INTERNAL).await?, |short| short).await?;
        config.tls_server_name = Some(API_SERVER.to_owned());
        config.proxy_url = None;
        if at.all.options.access != Access::PortForward {
            let port = config.cluster_url.port_u16().unwrap_or(443);
            let hosted = client(&config, &format!("{API_SERVER}.{}.svc:{port}", at.namespace))?;
            if timeout(SERVICE_TIMEOUT, hosted.apiserver_version())
                .await
                .is_ok_and(|got| got.is_ok())
            {
                return Ok(work(hosted).await?);
            }
        }
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let hosted = client(&config, &listener.local_addr()?.to_string())?;
        tokio::select! {
            done = work(hosted) => Ok(done?),
            Err(error) = forward(at.typed(), listener).boxed() => Err(error),
        }
    };
    connected.await.map_err(|error: Error| RunbookError::Etcd(error).into())
}

fn client(config: &Config, authority: &str) -> Result<Client, Error> {
    let mut config = config.clone();
    config.cluster_url = format!("https://{authority}").parse()?;
    Ok(with_time_limit(&Client::try_from(config)?, REQUEST_TIMEOUT))
}

/// Leads each connection to a pod of the API server. Ends only with an error.
async fn forward(pods: Api<Pod>, listener: TcpListener) -> Result<(), Error> {
    let servers = pods.list(&ListParams::default().labels(&format!("app={API_SERVER}"))).await?;
    let is_up = |pod: &&Pod| {
        let pod = NetworkPod::read(pod);
        pod.is_ready && !pod.is_deleted
    };
    let server = servers.iter().find(is_up).ok_or("no pod of kube-apiserver is ready")?;
    let containers = server.spec.iter().flat_map(|spec| &spec.containers);
    let mut declared = containers.flat_map(|container| container.ports.iter().flatten());
    let client = declared.find(|port| port.name.as_deref() == Some("client"));
    let number = client.map_or(Ok(6443), |port| port.container_port.try_into())?;
    let name = server.name_any();
    let mut connections = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => connections.push(carry(&pods, &name, number, accepted?.0)),
            Some(ended) = connections.next() => ended?,
        }
    }
}

async fn carry(pods: &Api<Pod>, name: &str, port: u16, mut near: TcpStream) -> Result<(), Error> {
    let mut tunnel = pods.portforward(name, &[port]).await?;
    let mut far = tunnel.take_stream(port).ok_or("the port-forward has no stream")?;
    // The client notices a broken connection itself.
    let _ = copy_bidirectional(&mut near, &mut far).await;
    Ok(())
}
