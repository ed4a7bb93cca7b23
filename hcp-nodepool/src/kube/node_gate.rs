//! [`Gate`]: a condition without which no node goes out of service.

use std::fmt;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::Printable;
use k8s_openapi::api::core::v1::Node;
use tokio::time::timeout;

use crate::rollout::RolloutRule;

/// The time that a gate gets for its answer.
const TIMEOUT: Duration = Duration::from_secs(20);

type Ask = Box<dyn Fn(Node) -> BoxFuture<'static, Result<(), String>> + Send + Sync>;

/// A condition for a whole [`NodeRollout`](super::NodeRollout). It is asked before each cordon, and
/// again before each node is returned for its update. The module `hcp::gates` has gates for etcd and alerts.
///
/// ```
/// use hcp_nodepool::kube::Gate;
///
/// let gate = Gate::new("ceph", async |_node| Err("two OSDs are down".to_owned()));
/// ```
pub struct Gate {
    name: String,
    ask: Ask,
}

impl Gate {
    /// Creates a gate that is closed while `ask` fails for the next node, or takes over 20 seconds.
    pub fn new<F>(name: impl Into<String>, ask: impl Fn(Node) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), String>> + Send + 'static,
    {
        Self { name: name.into(), ask: Box::new(move |node| Box::pin(ask(node))) }
    }

    /// Returns the reason why the node may not go.
    pub(super) async fn objection(&self, node: &Node) -> Option<RolloutRule> {
        let late = |_| Err(format!("it has not answered within {} seconds", TIMEOUT.as_secs()));
        let why = timeout(TIMEOUT, (self.ask)(node.clone())).await.unwrap_or_else(late).err()?;
        Some(RolloutRule::GateClosed {
            gate: self.name.clone(),
            why: Printable::new(&why).to_string(),
        })
    }
}

impl fmt::Debug for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gate").field("name", &self.name).finish_non_exhaustive()
    }
}
