//! The planner takes the steps that Cluster API takes, on the numbers of Cluster API's own tests.

use hcp_nodepool::drain;
use hcp_nodepool::rollout::{self, Action, Node, Observed, Strategy, Update};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use serde::Deserialize;

#[derive(Deserialize)]
struct Tables {
    passes: Vec<Pass>,
    creations: Vec<Pass>,
    rollouts: Vec<Rollout>,
}

#[derive(Debug, Deserialize)]
struct Pass {
    wanted: u32,
    surge: u32,
    unavailable: u32,
    new: [usize; 3],
    old: Vec<[usize; 3]>,
    #[serde(default)]
    stay: Vec<usize>,
    ours: Option<Vec<usize>>,
    #[serde(default)]
    create: u32,
}

#[derive(Debug, Deserialize)]
struct Rollout {
    wanted: u32,
    update: Update,
    from: Vec<usize>,
    then: Vec<Vec<usize>>,
}

const START: Timestamp = Timestamp::constant(1_772_409_600, 0);

fn tables() -> Tables {
    serde_saphyr::from_str(include_str!("../data/cluster-api.yaml")).expect("tables")
}

/// Machines of a revision. Older revisions have lower numbers.
fn group(revision: usize, [machines, ready, leaving]: [usize; 3]) -> impl Iterator<Item = Node> {
    let created = START + SignedDuration::from_hours(1) * i32::try_from(revision).unwrap_or(0);
    (0..machines + leaving).map(move |number| {
        let name = format!("{revision}-{number}");
        let mut node = Node::new(name, revision.to_string(), created);
        if number < ready || number >= machines {
            node = node.ready_since(created);
        }
        // One pod is left.
        node.drain = (number >= machines)
            .then(|| drain::plan(&[Pod::default()], &[], true, START, None, START));
        node
    })
}

/// The revision of a node that [`group`] has made.
fn revision(node: &str) -> usize {
    node.split('-').next().and_then(|number| number.parse().ok()).unwrap_or(usize::MAX)
}

fn plan(nodes: Vec<Node>, wanted: u32, revision: usize, update: Update) -> rollout::Plan {
    let observed = Observed::new("workers", wanted, revision.to_string(), nodes);
    rollout::plan(&observed, &Strategy::new(update), START + SignedDuration::from_hours(24))
}

fn one_pass(row: &Pass) -> (Vec<usize>, u32) {
    let mut nodes: Vec<_> = group(row.old.len(), row.new).collect();
    nodes.extend(row.old.iter().enumerate().flat_map(|(revision, it)| group(revision, *it)));
    let leaving: Vec<_> =
        nodes.iter().filter(|it| it.drain.is_some()).map(|it| it.name.clone()).collect();
    let update = Update::rolling(row.surge, row.unavailable);
    let plan = plan(nodes, row.wanted, row.old.len(), update);
    let mut stay: Vec<_> = row.old.iter().map(|[machines, ..]| *machines).collect();
    let mut created = 0;
    for action in plan.actions {
        match action {
            Action::Create { count } => created += count,
            Action::Drain { node, .. } if !leaving.contains(&node) => {
                if let Some(stay) = stay.get_mut(revision(&node)) {
                    *stay -= 1;
                }
            }
            _ => {}
        }
    }
    (stay, created)
}

#[test]
fn as_many_old_machines_go_as_with_cluster_api() {
    for row in tables().passes {
        assert_eq!(one_pass(&row).0, *row.ours.as_ref().unwrap_or(&row.stay), "{row:?}");
    }
}

#[test]
fn as_many_machines_are_created_as_with_cluster_api() {
    for row in tables().creations {
        assert_eq!(one_pass(&row).1, row.create, "{row:?}");
    }
}

#[test]
fn whole_rollouts_take_the_steps_of_cluster_api() {
    for row in tables().rollouts {
        let target = row.from.len() - 1;
        let mut counts = row.from.clone();
        let mut steps = Vec::new();
        loop {
            let nodes = counts.iter().enumerate().flat_map(|(it, n)| group(it, [*n, *n, 0]));
            let plan = plan(nodes.collect(), row.wanted, target, row.update);
            if plan.actions.is_empty() {
                break;
            }
            for action in plan.actions {
                match action {
                    Action::Create { count } => counts[target] += count as usize,
                    Action::Drain { node, .. } => {
                        counts[revision(&node)] -= 1;
                    }
                    other => panic!("{other}"),
                }
            }
            steps.push(counts.clone());
        }
        assert_eq!(steps, row.then, "{row:?}");
    }
}
