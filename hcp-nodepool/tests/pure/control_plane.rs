//! Control-plane nodes go one at a time, in every state and with every budget.

use hcp_nodepool::drain;
use hcp_nodepool::rollout::{self, Action, Node, Observed, Strategy, Update, Updating};
use jiff::Timestamp;
use serde_json::json;

const NOW: Timestamp = Timestamp::constant(1_772_409_600, 0);

/// Three nodes with this role, and six workers.
fn cluster(role: &str, value: &str) -> Observed {
    let nodes = (0..9).map(|number| {
        let labels = (number < 3).then(|| json!({ format!("node-role.kubernetes.io/{role}"): value }));
        let ready = json!({ "type": "Ready", "status": "True" });
        json!({ "metadata": { "name": number.to_string(), "labels": labels }, "status": { "conditions": [ready] } })
    });
    let text = json!(nodes.collect::<Vec<_>>()).to_string();
    let nodes: Vec<_> = serde_json::from_str(&text).expect("nodes");
    Observed::from_nodes("os", &nodes, |_| true)
}

fn actions(observed: &Observed, budget: u32) -> Vec<Action> {
    rollout::plan(observed, &Strategy::new(Update::in_place(budget)), NOW).actions
}

#[test]
fn workers_use_the_rest_of_the_budget() {
    for (role, value, expected) in [
        ("control-plane", "", "034"),
        ("master", "", "034"),
        ("etcd", "true", "034"),
        ("controlplane", "true", "034"),
        ("master", "false", "012"),
        ("worker", "", "012"),
    ] {
        let actions = actions(&cluster(role, value), 3);
        assert_eq!(actions.iter().filter_map(Action::node).collect::<String>(), expected, "{role}");
    }
}

#[test]
fn no_control_plane_node_is_drained_or_updated_while_another_is_out() {
    fn drained(node: &mut Node, _: &str) {
        (node.cordoned, node.drain) = (true, Some(drain::plan([], &[], true, NOW, None, NOW)));
    }
    // A node serves in the first two states.
    let states: [fn(&mut Node, &str); 8] = [
        |_, _| {},
        |node, new| new.clone_into(&mut node.revision),
        |node, _| node.ready = false,
        |node, _| node.cordoned = true,
        |node, _| node.unhealthy = Some(NOW),
        |node, _| node.deleting = Some(NOW),
        |node, new| node.updating = Some(Updating::new(new, NOW)),
        drained,
    ];
    let healthy = cluster("control-plane", "");
    let mut allowed = 0;
    for (case, budget) in (0..512).flat_map(|case| [1, 2, 3, 9].map(|budget| (case, budget))) {
        let chosen = [case % 8, case / 8 % 8, case / 64];
        let mut observed = healthy.clone();
        for (node, state) in observed.nodes.iter_mut().zip(chosen) {
            states[state](node, &healthy.revision);
        }
        let mut actions = actions(&observed, budget);
        actions.retain(|action| !matches!(action, Action::Uncordon { .. }));
        let taken: Vec<usize> = (0..3)
            .filter(|node| actions.iter().any(|action| action.node() == Some(&node.to_string())))
            .collect();
        let out = (0..3).filter(|node| chosen[*node] > 1 || taken.contains(node)).count();
        assert!(taken.is_empty() || out == 1, "{chosen:?} with {budget}: {actions:?}");
        allowed += taken.len();
    }
    assert!(allowed > 100, "{allowed}");
}
