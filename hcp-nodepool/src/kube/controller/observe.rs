//! Reads the objects for a diagnosis. It only lists, and changes nothing.

use std::collections::BTreeSet;
use std::time::Duration;

use ::kube::api::{Api, DynamicObject, ListParams};
use ::kube::{Client, ResourceExt as _};
use futures_util::future::{BoxFuture, try_join4};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use hcp_core::api::NodePool;
use hcp_core::internal::unchecked_control_plane_namespace;
use hcp_core::{list_in_pages, with_time_limit};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Node, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;

use super::status::describe;
use crate::capi;
use crate::diagnosis::{self, Diagnosis, Observation, Part, Unchecked};
use crate::kube::drain::nodes::PARALLEL;
use crate::kube::drain::tenant;
use crate::kube::error::ControllerError;
use crate::kube::versions;
use crate::node::is_cordoned;

/// The time limit of a request. A person is waiting.
const PATIENCE: Duration = Duration::from_secs(10);
/// The greatest size of the pods of all cordoned nodes, as JSON without their containers.
const POD_BYTES: usize = 16 << 20;

/// Reads why a pool waits. Objects that cannot be read are named in [`Diagnosis::unchecked`].
///
/// Without a client of the `hosted` cluster, the answer has what Cluster API reports about pods and volumes.
///
/// ```no_run
/// # async fn example(management: kube::Client, pool: hcp_core::api::NodePool, now: jiff::Timestamp) {
/// let diagnosis = hcp_nodepool::kube::diagnose(&management, None, &pool, now).await;
/// if diagnosis.is_stuck() {
///     println!("{diagnosis}");
/// }
/// # }
/// ```
#[must_use]
pub fn diagnose<'a>(
    management: &'a Client,
    hosted: Option<&'a Client>,
    pool: &'a NodePool,
    now: Timestamp,
) -> BoxFuture<'a, Diagnosis> {
    Box::pin(
        async move { diagnosis::diagnose(pool, &observe(management, hosted, &[pool]).await, now) },
    )
}

/// Reads the objects for [`diagnosis::diagnose`], once for several pools. All pools must belong to the same hosted cluster.
///
/// This needs `list` for `clusters`, `machinedeployments`, `machinesets`, `machines` and the platform's machines. In the hosted
/// cluster, it needs `list` for `nodes`, `pods` and `poddisruptionbudgets`.
#[must_use]
pub fn observe<'a>(
    management: &'a Client,
    hosted: Option<&'a Client>,
    pools: &'a [&'a NodePool],
) -> BoxFuture<'a, Observation> {
    Box::pin(async move {
        let Some(first) = pools.first() else { return Observation::default() };
        let namespace = unchecked_control_plane_namespace(
            &first.namespace().unwrap_or_default(),
            &first.spec.cluster_name,
        );
        let management = with_time_limit(management, PATIENCE);
        let mut unchecked = Vec::new();
        let mut seen =
            keep(cluster_api(&management, &namespace).await, Part::Machines, &mut unchecked);
        let machines: Vec<_> =
            pools.iter().flat_map(|pool| capi::of_pool(&seen.machines, pool)).collect();
        seen.instances = keep(
            instances(&management, &namespace, &machines).await,
            Part::Instances,
            &mut unchecked,
        );
        let names: BTreeSet<_> = machines.into_iter().filter_map(capi::node_name).collect();
        match hosted.map(|hosted| with_time_limit(hosted, PATIENCE)) {
            _ if names.is_empty() => {}
            None => unchecked.push(Unchecked::new(
                Part::HostedCluster,
                "no client of the hosted cluster was given",
            )),
            Some(hosted) => {
                seen.nodes =
                    keep(nodes(&hosted, &names).await, Part::HostedCluster, &mut unchecked);
                (seen.pods, seen.budgets) =
                    keep(pods(&hosted, &seen.nodes).await, Part::Pods, &mut unchecked);
            }
        }
        Observation { unchecked, ..seen }
    })
}

/// Returns the objects that were read, or notes the error.
fn keep<T: Default>(
    read: Result<T, ControllerError>,
    part: Part,
    unchecked: &mut Vec<Unchecked>,
) -> T {
    read.map_err(|error| unchecked.push(Unchecked::new(part, describe(&error)))).unwrap_or_default()
}

/// Tries each served version. While the HyperShift operator is down, nothing converts, and only the stored one can be read.
async fn cluster_api(client: &Client, namespace: &str) -> Result<Observation, ControllerError> {
    let served =
        versions::served(client).await.map_err(ControllerError::api("list the API groups"))?;
    let mut failure = ControllerError::Refused(
        "the management cluster serves neither v1beta1 nor v1beta2 of Cluster API".to_owned(),
    );
    for version in served.into_iter().rev() {
        let all = |kind| list(client, namespace, version, kind);
        match try_join4(all("Machine"), all("MachineSet"), all("MachineDeployment"), all("Cluster"))
            .await
        {
            Ok((machines, sets, deployments, clusters)) => {
                return Ok(Observation {
                    clusters,
                    deployments,
                    sets,
                    machines,
                    ..Observation::default()
                });
            }
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

async fn instances(
    client: &Client,
    namespace: &str,
    machines: &[&DynamicObject],
) -> Result<Vec<DynamicObject>, ControllerError> {
    let unready =
        machines.iter().find(|machine| capi::unmet(machine, "InfrastructureReady").is_some());
    let Some(machine) = unready else { return Ok(Vec::new()) };
    let reference = &machine.data["spec"]["infrastructureRef"];
    let kind = reference["kind"].as_str().unwrap_or_default();
    let version = versions::of_reference(client, reference).await;
    let version = version.map_err(ControllerError::api(format!("find the version of {kind}")))?;
    list(client, namespace, &version, kind).await
}

async fn list(
    client: &Client,
    namespace: &str,
    version: &str,
    kind: &str,
) -> Result<Vec<DynamicObject>, ControllerError> {
    let api = versions::objects(client, namespace, version, kind);
    let list = list_in_pages(&api, &ListParams::default(), Some).await;
    list.map_err(ControllerError::api(format!("list {kind}s in {namespace}")))
}

/// Goes by names, because HyperShift labels a node only some time after it has joined.
async fn nodes(hosted: &Client, names: &BTreeSet<&str>) -> Result<Vec<Node>, ControllerError> {
    let is_ours = |node: &Node| names.contains(&*node.name_any());
    let nodes = tenant::nodes(&Api::all(hosted.clone()), &ListParams::default(), is_ours).await?;
    if nodes.is_empty() {
        return Err(ControllerError::Refused(
            "the hosted cluster has no node of the pool's machines; check that the kubeconfig is for \
             this hosted cluster".to_owned(),
        ));
    }
    Ok(nodes)
}

async fn pods(
    hosted: &Client,
    nodes: &[Node],
) -> Result<(Vec<Pod>, Vec<PodDisruptionBudget>), ControllerError> {
    let cordoned: Vec<_> =
        nodes.iter().filter(|node| is_cordoned(node)).map(Node::name_any).collect();
    let lists: Vec<_> = cordoned.iter().map(|node| tenant::pods_on(hosted, node)).collect();
    let (mut lists, mut pods, mut bytes) = (stream::iter(lists).buffered(PARALLEL), Vec::new(), 0);
    while let Some(more) = lists.try_next().await? {
        bytes += serde_json::to_vec(&more).map_or(0, |json| json.len());
        pods.extend(more);
        if bytes > POD_BYTES {
            let problem = format!(
                "the Pod objects of the cordoned nodes exceed the read limit of {} MiB",
                POD_BYTES >> 20
            );
            return Err(ControllerError::Refused(problem));
        }
    }
    let budgets = if pods.is_empty() { Vec::new() } else { tenant::budgets(hosted).await? };
    Ok((pods, budgets))
}
