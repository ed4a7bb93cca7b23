//! `cargo xtask bench rollout`: the duration of one planning pass, for 100 to 100,000 nodes.
#![expect(clippy::print_stdout, reason = "a benchmark prints its table")]

#[path = "../relabel/core.rs"]
mod core;

use std::error::Error;
use std::hint::black_box;

use hcp_benches::{Report, Row, median};
use hcp_nodepool::rollout::{self, Node, Observed, Strategy, Update};
use jiff::{SignedDuration, Timestamp};

type Failure = Box<dyn Error + Send + Sync>;

const START: Timestamp = Timestamp::constant(1_772_409_600, 0);
const RUNS: usize = 21;

fn main() -> Result<(), Failure> {
    hcp_benches::pin()?;
    let mut report = Report::new("rollout");
    let mut strategy = Strategy::new(Update::Rolling {
        max_surge: "10%".parse()?,
        max_unavailable: "10%".parse()?,
    });
    strategy.max_drains_per_zone = Some(u32::MAX);
    let mut each = Vec::new();
    for nodes in [100, 1_000, 10_000, 100_000] {
        let observed = halfway(nodes);
        let now = START + SignedDuration::from_hours(48);
        let pass =
            |_| core::time(|| black_box(rollout::plan(black_box(&observed), &strategy, now)));
        let took = median((0..RUNS).map(|run| pass(run).0).collect());
        let (name, milliseconds) = (format!("{nodes} nodes"), took.as_secs_f64() * 1e3);
        each.push(milliseconds * 1e6 / f64::from(nodes));
        report.rows.push(match nodes {
            10_000 => Row::within(&name, "ms", milliseconds, 10.0),
            _ => Row::plain(&name, "ms", milliseconds),
        });
    }
    let (name, against) = ("each of 100000 nodes", "each of 1000 nodes");
    report.rows.push(Row::at_most(name, "ns", each[3], against, each[1], 4.0));
    println!("{report}");
    println!("written to {}", report.write()?.display());
    Ok(())
}

/// A pool in the middle of its rollout: half of the nodes are new, and some of them are not ready yet.
fn halfway(nodes: u32) -> Observed {
    let node = |number: u32| {
        let revision = if number.is_multiple_of(2) { "4.15.9" } else { "4.16.2" };
        let created = START + SignedDuration::from_secs(i64::from(number % 1_000));
        let mut node = Node::new(format!("workers-{number:06}"), revision, created);
        node.zone = format!("zone-{}", number % 3);
        if number % 50 == 1 { node } else { node.ready_since(created) }
    };
    Observed::new("workers", nodes, "4.16.2", (0..nodes).map(node).collect())
}
