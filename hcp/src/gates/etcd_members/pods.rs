//! Finds the pods in which a member of etcd may run.

use std::collections::BTreeMap;
use std::net::IpAddr;

use hcp_core::kube::api::{Api, ListParams};
use hcp_core::kube::core::Selector;
use hcp_core::kube::{self, ResourceExt as _};
use hcp_core::{kube_error, list_within};
use hcp_etcd::health::ListedMember;
use hcp_nodepool::k8s_openapi::api::core::v1::{Pod, Service};

use super::MEMORY;
use crate::gates::programs::runs;

const UNFINISHED: &str = "status.phase!=Succeeded,status.phase!=Failed";

/// Returns the scheduled pods of a member: by its peer URL, behind the Service in that URL, or by its name.
pub(super) async fn of_member(
    member: &ListedMember,
    cluster: &kube::Client,
) -> kube::Result<Vec<Pod>> {
    let mut pods = Vec::new();
    for host in member.peer_hosts() {
        let mut found = at_host(&host, cluster).await?;
        if found.is_empty() {
            found = behind_service(&host, cluster).await?;
        }
        pods.extend(found);
    }
    if pods.is_empty() && is_name(&member.name) {
        let field = format!("metadata.name={}", member.name);
        pods = only(listed(&Api::all(cluster.clone()), &field, runs_etcd).await?);
    }
    Ok(pods)
}

/// Returns `true` if a drain would evict a pod of any etcd from this node.
pub(super) async fn has_evictable_etcd(node: &str, cluster: &kube::Client) -> kube::Result<bool> {
    let is_evictable = |pod: &Pod| {
        let mut owners = pod.owner_references().iter();
        runs_etcd(pod) && owners.all(|owner| !["DaemonSet", "Node"].contains(&&*owner.kind))
    };
    let field = format!("spec.nodeName={node}");
    Ok(!listed(&Api::all(cluster.clone()), &field, is_evictable).await?.is_empty())
}

pub(super) fn node_of(pod: &Pod) -> Option<&str> {
    pod.spec.as_ref()?.node_name.as_deref()
}

/// Returns the pods that a host may mean: by their address, or as `POD.SERVICE` or `POD.NAMESPACE`.
async fn at_host(host: &str, cluster: &kube::Client) -> kube::Result<Vec<Pod>> {
    let is_address = host.parse::<IpAddr>().is_ok();
    let mut labels = host.split('.');
    let name = labels.next().unwrap_or_default();
    let domain = labels.next();
    let namespace = labels.next();
    let is_meant = |pod: &Pod| {
        let own = pod.metadata.namespace.as_deref();
        let service = pod.spec.as_ref().and_then(|spec| spec.subdomain.as_deref());
        let is_named = domain.is_some()
            && (domain == own || (domain == service && (namespace.is_none() || namespace == own)));
        is_address || is_named
    };
    let field =
        if is_address { format!("status.podIP={host}") } else { format!("metadata.name={name}") };
    listed(&Api::all(cluster.clone()), &field, is_meant).await
}

/// Returns the only pod of the only Service that a host may mean. Listing Services is an optional permission.
async fn behind_service(host: &str, cluster: &kube::Client) -> kube::Result<Vec<Pod>> {
    let mut labels = host.split('.');
    let name = labels.next().unwrap_or_default();
    let namespace = labels.next();
    let mut which = ListParams::default();
    if host.parse::<IpAddr>().is_err() {
        which = which.fields(&format!("metadata.name={name}"));
    }
    let keep = |service: Service| {
        let address = service.spec.as_ref().and_then(|spec| spec.cluster_ip.as_deref());
        let is_named = service.name_any() == name
            && namespace.is_none_or(|it| service.metadata.namespace.as_deref() == Some(it));
        (is_named || address == Some(host)).then_some(service)
    };
    let services = match list_within(&Api::all(cluster.clone()), &which, MEMORY, keep).await {
        Err(error) if kube_error::is_forbidden(&error) => Vec::new(),
        services => services?,
    };
    let [service] = &services[..] else { return Ok(Vec::new()) };
    let selector = service.spec.as_ref().and_then(|spec| spec.selector.clone());
    let selector: BTreeMap<_, _> = selector.unwrap_or_default();
    if selector.is_empty() {
        return Ok(Vec::new());
    }
    let pods = Api::namespaced(cluster.clone(), &service.namespace().unwrap_or_default());
    let which =
        ListParams::default().labels_from(&Selector::from_iter(selector)).fields(UNFINISHED);
    let scheduled = |pod: Pod| node_of(&pod).is_some().then_some(pod);
    Ok(only(list_within(&pods, &which, MEMORY, scheduled).await?))
}

async fn listed(
    pods: &Api<Pod>,
    field: &str,
    is_meant: impl Fn(&Pod) -> bool + Sync,
) -> kube::Result<Vec<Pod>> {
    let which = ListParams::default().fields(&format!("{field},{UNFINISHED}"));
    let keep = |pod: Pod| (node_of(&pod).is_some() && is_meant(&pod)).then_some(pod);
    list_within(pods, &which, MEMORY, keep).await
}

/// Several candidates prove no place.
fn only(mut pods: Vec<Pod>) -> Vec<Pod> {
    if pods.len() > 1 {
        pods.clear();
    }
    pods
}

fn runs_etcd(pod: &Pod) -> bool {
    runs(pod, &["etcd"])
}

/// A member may have any text as its name, which would break a field selector.
fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || "-.".contains(it))
}
