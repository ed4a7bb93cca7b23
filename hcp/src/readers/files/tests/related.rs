//! Each message is shown once, with its objects. Related objects explain a problem.

use super::causes::{INSIDE, event, of_kind, only, problems};
use super::*;

const QUOTA: &str = "failed to create the instance: VcpuLimitExceeded: you have requested more vCPU capacity than your limit allows";

fn part(kind: &str, name: &str, status: &Value) -> Value {
    json!({ "kind": kind, "metadata": { "namespace": "clusters-prod", "name": name }, "status": status })
}

#[test]
fn an_error_that_five_machines_share_is_quoted_once() {
    let error = |name| format!("{QUOTA}\n\trequest id: {name}f8fad5b-d9cb-469f-a165-70867728950e");
    let names = ['a', 'b', 'c', 'd', 'e'];
    let machines = names.map(|name| {
        let failure =
            json!({ "type": "InfrastructureReady", "status": "False", "message": error(name) });
        let mut machine =
            part("Machine", &format!("m-{name}"), &json!({ "conditions": [failure] }));
        machine["apiVersion"] = "cluster.x-k8s.io/v1beta1".into();
        machine["metadata"]["annotations"][hcp_core::NODE_POOL] = "clusters/prod-metal".into();
        machine
    });
    let lines =
        names.map(|name| format!("Machine m-{name}: InstanceProvisionFailed: {}\n", error(name)));
    for known_machines in [&machines[..], &[]] {
        let fleet = at_noon(&prod(|all| {
            all[1]["spec"]["replicas"] = 8.into();
            let summary = format!("5 of 8 machines are not ready\n{}", lines.concat());
            report(
                &mut all[1],
                &format!("AllMachinesReady False InstanceProvisionFailed {summary}"),
                40,
            );
            // Cluster API v1beta2 repeats the error here.
            report(
                &mut all[1],
                &format!("Ready False NotReady * Machine m-b:\n  * {}", error('b')),
                40,
            );
            all.as_array_mut().unwrap().extend_from_slice(known_machines);
        }));
        let found = only(fleet.clusters[0].problems.clone());
        let [evidence] = &found.evidence[..] else { panic!("{found}") };
        assert_eq!(evidence.objects.len(), 5, "{found}");
        assert!(found.message.contains("Machines m-a, m-b, m-c, m-d, m-e: failed to"), "{found}");
        assert_eq!(found.message.contains("stuck[quota]"), !known_machines.is_empty(), "{found}");
        let page = crate::runtime::http::page::cluster(&fleet, &fleet.clusters[0]);
        for text in [&fleet.to_string(), &page] {
            assert_eq!(text.matches("VcpuLimitExceeded").count(), 1, "{text}");
        }
        assert_eq!(page.matches("<li>Machine m-").count(), 5, "{page}");
    }
}

#[test]
fn a_route_and_a_component_explain_a_cluster_but_are_no_problem_alone() {
    let refusal = json!({ "type": "Admitted", "status": "False", "message": "wildcard routes are not allowed" });
    let route = part("Route", "passthrough", &json!({ "ingress": [{ "conditions": [refusal] }] }));
    let failure = json!({ "type": "RolloutComplete", "status": "False", "message": "no way to https://me:hunter2@proxy" });
    let component = part("ControlPlaneComponent", "oauth", &json!({ "conditions": [failure] }));
    for (object, path, condition, words) in [
        (route, "route.openshift.io/routes", "ClusterVersionSucceeding False Ingress", "wildcard"),
        (
            component,
            "hypershift.openshift.io/controlplanecomponents",
            "ClusterVersionProgressing True Working",
            "ControlPlaneComponent oauth: RolloutComplete is False",
        ),
    ] {
        let file = format!("namespaces/clusters-prod/{path}.yaml");
        let objects = [object];
        assert_eq!(problems(|_| (), &file, &objects), []);
        let found = only(problems(|all| report(&mut all[0], condition, 600), &file, &objects));
        assert!(found.message.contains(words), "{found}");
        assert!(!json!(found).to_string().contains("hunter2"), "{found}");
    }
}

#[test]
fn a_failing_node_has_its_recent_warnings_and_not_those_of_other_nodes() {
    let mut node =
        of_kind("Node", json!({ "metadata": { "name": "a" }, "status": { "conditions": [] } }));
    report(&mut node, "Ready False KubeletNotReady no CNI configuration", 40);
    let mut old = event(["Node", "default", "a"], "Rebooted", "long ago");
    old["metadata"]["name"] = "old".into();
    old["lastTimestamp"] = json!(minutes_ago(70));
    let objects = [
        node,
        old,
        event(["Node", "default", "a"], "ErrorAddingResource", "no subnets available"),
        event(["Node", "default", "b"], "Other", "of another node"),
    ];
    let found = only(problems(|_| (), INSIDE, &objects));
    let messages: Vec<_> = found.evidence.iter().map(|evidence| &evidence.message).collect();
    assert_eq!(messages, ["no subnets available"], "{found}");
}
