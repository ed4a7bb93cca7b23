//! Plans the update of four sample nodes, two at a time and one in each zone. Needs no cluster.
//!
//! `cargo run -p hcp-nodepool --example plan`

use std::error::Error;
use std::io::{ErrorKind, Write};

use hcp_nodepool::drain;
use hcp_nodepool::jiff::{SignedDuration, Timestamp};
use hcp_nodepool::rollout::{self, Action, Node, Observed, Strategy, Update};

pub(crate) fn sample(out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let mut now: Timestamp = "2026-03-05T10:00:00Z".parse()?;
    let mut nodes = Vec::new();
    for (zone, number) in [("east", 1), ("east", 2), ("west", 1), ("west", 2)] {
        let mut node = Node::new(format!("{zone}-{number}"), "4.16.2", now).ready_since(now);
        node.zone = zone.into();
        nodes.push(node);
    }
    let mut pool = Observed::new("workers", 4, "4.17.3", nodes);
    let mut strategy = Strategy::new(Update::in_place(2));
    strategy.max_drains_per_zone = Some(1);

    // The loop of a controller: observe, plan, act.
    loop {
        now += SignedDuration::from_mins(1);
        let plan = rollout::plan(&pool, &strategy, now);
        writeln!(out, "{plan}")?;
        if plan.actions.is_empty() {
            return Ok(());
        }
        for action in &plan.actions {
            act(action, &mut pool, now)?;
        }
    }
}

/// Stands in for a cluster without pods, in which each action succeeds at once.
fn act(action: &Action, pool: &mut Observed, now: Timestamp) -> Result<(), Box<dyn Error>> {
    let node = pool.nodes.iter_mut().find(|node| Some(node.name.as_str()) == action.node());
    match (action, node) {
        (Action::Drain { .. }, Some(node)) => {
            node.cordoned = true;
            node.drain = Some(drain::plan([], &[], true, now, None, now));
        }
        (Action::Update { .. }, Some(node)) => node.revision.clone_from(&pool.revision),
        (Action::Uncordon { .. }, Some(node)) => {
            node.cordoned = false;
            node.drain = None;
        }
        _ => return Err(format!("this example cannot {action}").into()),
    }
    Ok(())
}

const USAGE: &str = "usage: plan (no arguments; plans the update of four sample nodes)";

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let mut text = Vec::new();
    match arguments.as_slice() {
        [flag] if flag == "--help" || flag == "-h" => writeln!(text, "{USAGE}")?,
        [] => sample(&mut text)?,
        _ => return Err(USAGE.into()),
    }
    // A reader such as `head` may close the pipe early.
    match std::io::stdout().write_all(&text) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}
