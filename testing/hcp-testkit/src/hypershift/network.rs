//! The way from a node to the API: DNS, load balancers, node ports and the router.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use kube::api::ListParams;
use kube::{Client, ResourceExt as _};
use serde_json::json;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Duration, sleep};

use super::instances::{Endpoint, SharedWorld};
use super::objects::{HYPERSHIFT, Tenant, api, conditions, merge, set_status};
use super::registry::release_of;
use super::zone::router_name;

/// The port of the router. The played cloud listens there, so only played kubelets take this way.
const ROUTER_PORT: u16 = 443;

/// Notes the port on which a side publishes its API. The names follow a load balancer as with external
/// DNS: when the side that has them has none any more. To node ports, a person must lead them.
pub(super) async fn publish(
    client: &Client,
    tenant: Tenant,
    side: Ipv4Addr,
    world: &SharedWorld,
) -> kube::Result<()> {
    let plane = api(client, tenant.namespace, HYPERSHIFT, "HostedControlPlane")
        .get_opt(tenant.name)
        .await?;
    let services = api(client, tenant.namespace, "v1", "Service");
    let service = services.get_opt("kube-apiserver").await?.map(|service| service.data);
    let spec = &service.unwrap_or_default()["spec"];
    let port = match spec["type"].as_str() {
        Some("NodePort") => spec["ports"][0]["nodePort"].as_u64(),
        Some("LoadBalancer") => spec["ports"][0]["port"].as_u64(),
        _ => services.get_opt("router").await?.map(|_| ROUTER_PORT.into()),
    };
    let published = plane.and_then(|plane| {
        let host = plane.data["status"]["controlPlaneEndpoint"]["host"].as_str()?.to_owned();
        let release = release_of(plane.data["spec"]["releaseImage"].as_str()?)?;
        (!host.is_empty()).then_some((Endpoint { host, port: port?.try_into().ok()? }, release))
    });
    let network = &mut world.lock().network;
    let Some(published) = published else {
        network.withdraw(side);
        return Ok(());
    };
    network.published.insert(side, published);
    let is_given_up = |old| spec["type"] != "NodePort" && !network.published.contains_key(&old);
    if network.zone.is_none() && network.named.is_none_or(is_given_up) {
        network.named = Some(side);
    }
    Ok(())
}

/// Listens on each published port, for the real programs that call the API by its name. Never ends.
pub(super) async fn forward(world: SharedWorld) {
    let mut ports = BTreeSet::from([ROUTER_PORT]);
    let mut listeners = JoinSet::new();
    loop {
        let published: Vec<_> = world.lock().network.published.values().cloned().collect();
        for (endpoint, _) in published {
            if !ports.contains(&endpoint.port)
                && let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, endpoint.port)).await
            {
                ports.insert(endpoint.port);
                listeners.spawn(carry(listener, endpoint, world.clone()));
            }
        }
        sleep(Duration::from_secs(1)).await;
    }
}

async fn carry(listener: TcpListener, endpoint: Endpoint, world: SharedWorld) {
    let mut connections = JoinSet::new();
    while let Ok((mut near, _)) = listener.accept().await {
        let side = world.lock().network.resolve(&endpoint);
        connections.spawn(async move {
            let mut far = TcpStream::connect((side?, 6443)).await.ok()?;
            copy_bidirectional(&mut near, &mut far).await.ok()
        });
        while connections.try_join_next().is_some() {}
    }
}

/// Gives each load balancer its host name. That of the API gets an address, as from `MetalLB`.
pub(super) async fn load_balancers(
    client: &Client,
    tenant: Tenant,
    side: Ipv4Addr,
    world: &SharedWorld,
) -> kube::Result<()> {
    let has_zone = world.lock().network.zone.is_some();
    let services = api(client, tenant.namespace, "v1", "Service");
    for service in services.list(&ListParams::default().fields("spec.type=LoadBalancer")).await? {
        let ingress = match service.name_any().as_str() {
            "kube-apiserver" => json!({ "ip": side, "ipMode": "VIP" }),
            _ if has_zone => json!({ "hostname": router_name(side) }),
            _ => json!({ "hostname": "router.lab.test" }),
        };
        let status = json!({ "loadBalancer": { "ingress": [ingress] } });
        if service.data["status"] != status {
            set_status(&services, &service.name_any(), status).await?;
        }
    }
    Ok(())
}

/// Plays the management cluster's own router, which names and admits each route.
pub(super) async fn router(client: &Client, tenant: Tenant, side: Ipv4Addr) -> kube::Result<()> {
    let routes = api(client, tenant.namespace, "route.openshift.io/v1", "Route");
    let domain = format!("apps.side-{}.lab.test", side.octets()[3]);
    for route in routes.list(&ListParams::default()).await? {
        if route.data["status"]["ingress"].is_array() {
            continue;
        }
        let name = route.name_any();
        let given = route.data["spec"]["host"].as_str().filter(|host| !host.is_empty());
        let host =
            given.map_or_else(|| format!("{name}-{}.{domain}", tenant.namespace), str::to_owned);
        merge(&routes, &name, json!({ "spec": { "host": host } })).await?;
        let ingress = json!({
            "host": host, "routerName": "default", "routerCanonicalHostname": format!("router.{domain}"),
            "conditions": conditions([("Admitted", true)]),
        });
        set_status(&routes, &name, json!({ "ingress": [ingress] })).await?;
    }
    Ok(())
}
