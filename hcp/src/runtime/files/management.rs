//! Fills an observation from the files of a management cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::jiff::Timestamp;
use hcp_nodepool::diagnosis::{self, Diagnosis, Unchecked};
use kube::ResourceExt as _;
use serde_json::Value;

use super::contents::{Contents, LACKING, Side, lacking, typed};
use super::inside;
use crate::incidents::evidence::Warnings;
use crate::incidents::placement::Nodes;
use crate::incidents::words::{condition, name_of, some_of, text};
use crate::pool_diagnosis::redacted;
use crate::runtime::cluster::Cluster;
use crate::runtime::status::fleet::{NotablePods, Operators, Surroundings};
use crate::runtime::status::observation::Details;
use crate::runtime::status::problem::{Problem, Scope};
use crate::runtime::status::retries::{OF_POOLS, Retry};
use crate::runtime::status::{ClusterObservation, FleetObservation, Part, Seen, objects};

pub(super) fn observe(contents: &Contents, now: Timestamp) -> FleetObservation {
    let (side, mut unreadable) = (&contents.management, contents.unreadable.clone());
    let clusters: Vec<_> =
        typed(side.all("HostedCluster"), &mut unreadable).into_iter().map(Arc::new).collect();
    let pools = typed(side.all("NodePool").filter(|_| !clusters.is_empty()), &mut unreadable)
        .into_iter()
        .map(Arc::new)
        .collect();
    let around = surroundings(side, &mut unreadable, now);
    let mut problems = Vec::new();
    if clusters.is_empty() {
        let text = "the files have no HostedCluster, so only cluster operators, nodes, pools, APIs and \
                    webhooks were judged; get a dump from the management cluster";
        problems.push(Problem::finding(Scope::Files, text));
        for pool in typed(side.all("NodePool"), &mut unreadable) {
            problems.extend(objects::of_lone_pool(&pool, now));
        }
        problems.extend(inside::incidents(side, now).into_iter().map(Problem::incident));
    }
    let mut fleet = FleetObservation::new(clusters, pools, &around, problems, true);
    let nothing = Side::default();
    for seen in &mut fleet.clusters {
        let name = seen.cluster.name_any();
        // The folder of the inside does not name the namespace.
        let is_unique =
            side.all("HostedCluster").filter(|other| name_of(other) == name).count() == 1;
        let hosted = contents.hosted.get(&name).filter(|_| is_unique).unwrap_or(&nothing);
        add_control_plane(seen, contents);
        let namespace = seen.cluster.namespace().unwrap_or_default();
        let events = side.within("Event", &namespace).filter(|event| event["reason"] == OF_POOLS);
        seen.reports.pool_retries =
            Seen::Read(events.filter_map(|event| Retry::of(event, now)).collect());
        inside::add_to(seen, hosted, contents.is_own, &mut unreadable, now);
        let diagnoses = diagnose_pools(seen, side, hosted, &mut unreadable, now);
        seen.reports.details =
            Some(Arc::new(Details { listing: None, diagnoses, actions: lacking() }));
    }
    if !unreadable.is_empty() {
        let text = format!("these cannot be read: {}", some_of(&unreadable));
        fleet.doubt(Problem::finding(Scope::Files, text));
    }
    fleet
}

fn surroundings(side: &Side, unreadable: &mut Vec<String>, now: Timestamp) -> Surroundings {
    let (mut pods, mut nodes, mut warnings) =
        (NotablePods::default(), Nodes::default(), Warnings::default());
    // One at a time, because a typed pod is large.
    for pod in side.all("Pod").flat_map(|pod| typed(std::iter::once(pod), unreadable)) {
        pods.apply(&pod, now);
    }
    side.all("Node").for_each(|node| nodes.add(node));
    side.all("Event").for_each(|event| warnings.add(event));
    let down = |name: &str| -> BTreeSet<String> {
        let is_down = |found: &&Value| {
            name_of(found) == name && found["status"]["readyReplicas"].as_u64().unwrap_or(0) == 0
        };
        let down = side.all("Deployment").filter(is_down);
        down.map(|found| text(&found["metadata"]["namespace"]).to_owned()).collect()
    };
    Surroundings {
        operators: Operators {
            hypershift_is_down: down("operator").contains(OPERATOR_NAMESPACE),
            unattended: down("control-plane-operator"),
            stopped_apis: down("kube-apiserver"),
        },
        pods: Seen::Read(pods),
        nodes: side.seen("Node").map(|_| Arc::new(nodes)),
        warnings: side.seen("Event").map(|_| Arc::new(warnings)),
        volumes: lacking(),
        standby: None,
    }
}

fn add_control_plane(seen: &mut ClusterObservation, contents: &Contents) {
    let (side, plane) = (&contents.management, &Cluster::of(&seen.cluster).control_plane);
    (seen.secrets, seen.served, seen.own_certificates) = (lacking(), lacking(), lacking());
    (seen.address, seen.etcd_setup, seen.remnants) = (lacking(), lacking(), lacking());
    seen.reports.run = lacking();
    if side.within("Pod", plane).next().is_none() {
        seen.pods = lacking();
    }
    seen.reports.is_from_files = true;
    seen.reports.lacks_pools = seen.pools.is_empty() && !contents.has_all_pools(plane);
    // The status of the HostedCluster is only a copy, and stays behind if its update is refused.
    seen.reports.api_is_stopped |= side.get("Deployment", plane, "kube-apiserver").is_none()
        && side.within("HostedControlPlane", plane).any(|found| {
            condition(found, "KubeAPIServerAvailable").is_some_and(|api| api["status"] == "False")
        });
    if let Some(saved) = contents.etcd.get(plane) {
        saved.add_to(seen, LACKING);
    }
    if seen.cluster.metadata.deletion_timestamp.is_some() {
        let own = side.objects().filter(|object| object["metadata"]["namespace"] == *plane);
        let own: Vec<_> = own.chain(side.get("Namespace", "", plane)).collect();
        let pools = seen.pools.iter().map(|pool| serde_json::json!(**pool));
        let is_left = |object: &&Value| {
            object["kind"] == "Namespace" || object["metadata"]["deletionTimestamp"].is_string()
        };
        if !own.is_empty() {
            seen.remnants =
                Seen::Read(own.into_iter().filter(is_left).cloned().chain(pools).collect());
        }
    }
    let has_operators = side.get("Deployment", OPERATOR_NAMESPACE, "operator").is_some()
        && side.get("Deployment", plane, "control-plane-operator").is_some();
    let parts = [
        (Part::Etcd, seen.etcd.is_some()),
        (Part::Operators, has_operators),
        (Part::NodePools, !seen.reports.lacks_pools),
    ];
    let missing = parts.into_iter().filter(|(_, is_there)| !is_there);
    seen.reports.gaps = missing.filter_map(|(part, _)| lacking::<()>().gap(part)).collect();
}

fn diagnose_pools(
    seen: &mut ClusterObservation,
    side: &Side,
    hosted: &Side,
    unreadable: &mut Vec<String>,
    now: Timestamp,
) -> BTreeMap<String, Diagnosis> {
    let status = seen.judge(now);
    let (plane, mut waiting) = (&status.control_plane_namespace, status.node_pools);
    waiting.retain(|pool| !pool.is_settled());
    if waiting.is_empty() {
        return BTreeMap::new();
    }
    let mut found = diagnosis::Observation::default();
    [found.clusters, found.deployments, found.sets, found.machines] =
        ["Cluster", "MachineDeployment", "MachineSet", "Machine"]
            .map(|kind| typed(side.within(kind, plane), unreadable));
    if found.sets.is_empty() && found.machines.is_empty() {
        seen.reports.gaps.extend(lacking::<()>().gap(Part::Machines));
        return BTreeMap::new();
    }
    let instances = found.machines.iter().filter_map(|machine| {
        let reference = &machine.data["spec"]["infrastructureRef"];
        side.get(text(&reference["kind"]), plane, text(&reference["name"]))
    });
    found.instances = typed(instances, unreadable);
    found.nodes = typed(hosted.all("Node"), unreadable);
    found.pods = typed(hosted.all("Pod"), unreadable);
    found.budgets = typed(hosted.all("PodDisruptionBudget"), unreadable);
    if hosted.objects().next().is_none() {
        found.unchecked.push(Unchecked::new(diagnosis::Part::HostedCluster, LACKING));
    }
    let pools =
        seen.pools.iter().filter(|pool| waiting.iter().any(|own| own.name == pool.name_any()));
    pools.map(|pool| (pool.name_any(), redacted(diagnosis::diagnose(pool, &found, now)))).collect()
}
