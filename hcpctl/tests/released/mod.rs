//! Checks the promises of releases to scripts. Only `cargo xtask release` changes the lists in `tests/data/released/`.

mod command_line;
mod config;
#[path = "../../../hcp/tests/frozen/mod.rs"]
mod frozen;
pub(crate) mod ids;
mod store;

use self::frozen::unexplained;
use self::frozen::upgrade_steps::UpgradeSteps;

#[test]
fn a_line_may_go_only_with_its_upgrade_step() {
    let steps = UpgradeSteps::of(
        "\n## 2.0.0 (not released yet)\n\n### Further upgrade steps\n\n\
         - Do without `move --bundle`, `hcpctl man` and `hcp_stale`.\n\n### New\n\n- `--yes`\n",
    );
    let commands =
        ["hcpctl man", "hcpctl man --out=VALUE", "hcpctl move --bundle=VALUE", "hcpctl move --yes"];
    assert_eq!(unexplained("command-line.txt", commands.into_iter(), &steps), [commands[3]]);
    let metrics = ["hcp_stale", "hcp_stale gauge", "hcp_notices gauge"];
    assert_eq!(unexplained("metrics.txt", metrics.into_iter(), &steps), [metrics[2]]);
}
