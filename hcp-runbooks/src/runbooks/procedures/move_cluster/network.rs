//! Restarts the OVN pods of a cluster that has moved. Without that, new workloads may not start.
//!
//! Source: the product documentation of hosted control planes, 8.4.4.

use hcp_core::{OtherCluster, ShellCommand};

use super::context::DecisionContext;
use crate::runbooks::data::decision::{Decision, EngineRequest, wait};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::view::network::OVN_NAMESPACE;

/// Returns the work that is left for a person, if this process cannot reach the hosted API.
pub(crate) fn restart(context: DecisionContext<'_>) -> Decision<Option<String>> {
    match replace_pods(context) {
        Ok(()) => Ok(None),
        Err(EngineRequest::Unreachable(failure)) => {
            let restart = ShellCommand::new("oc delete pod").flag("-n", OVN_NAMESPACE).arg("--all");
            Ok(Some(format!(
                "the OVN pods may not have been restarted ({}); in the hosted cluster, run:\n    {}",
                failure.text,
                restart.on_other_cluster(OtherCluster::Hosted)
            )))
        }
        Err(next) => Err(next),
    }
}

fn replace_pods(context: DecisionContext<'_>) -> Decision {
    let destination = context.destination;
    let Some(cluster) = destination.cluster()?.filter(|cluster| cluster.uses_ovn) else {
        return Ok(());
    };
    if context.choices.skip_network_restart {
        return Ok(());
    }
    let network = destination.network()?;
    // Both times come from the clocks of the destination.
    let (old, new): (Vec<_>, Vec<_>) =
        network.pods.iter().partition(|pod| pod.created < cluster.created);
    let running = old.iter().filter(|pod| !pod.is_deleted);
    destination.apply(Effect::RestartNetwork(running.map(|pod| pod.name.clone()).collect()))?;
    // The pods of a dead node never end.
    for node in destination.live_nodes()? {
        let is_here = |node_name: &Option<String>| node_name.as_ref() == Some(node);
        let is_back = new.iter().any(|pod| is_here(&pod.node) && pod.is_ready);
        if old.iter().any(|pod| is_here(&pod.node)) || (network.has_daemon_set && !is_back) {
            return wait(Wait::NetworkRestarts { node: node.clone() });
        }
    }
    Ok(())
}
