//! `cargo xtask demo`: the quickstart example, which starts its own etcd members, then a backup and its restore, the
//! checks of two upgrades, and a simulated rollout.

use crate::error::Result;
use crate::examples;
use crate::setup::Tools;

/// Finds the necessary programs, then runs the examples.
pub(crate) fn run() -> Result<()> {
    let tools = Tools::default();
    let assets = tools.with_etcd()?;
    examples::QUICKSTART.run(&assets)?;
    println!("\nAll members lose their data. Is there a good backup?\n");
    examples::BACKUP_RESTORE.run(&assets)?;
    println!("\nIs this upgrade allowed? Two hosted clusters, from 4.16 to 4.17\n");
    examples::PREFLIGHT.run(&assets)?;
    println!("\nFive ways to update a node pool, simulated\n");
    examples::SIMULATE_ROLLOUT.run(&assets)
}
