//! The input of the planner for plain `Node`s, without machines or a `NodePool`.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Node as KubeNode;
use kube_core::ResourceExt as _;

use super::rule::NEW;
use super::{Node, Observed};
use crate::node::{complete, is_control_plane};

/// The revision of an outdated node.
pub(crate) const OLD: &str = "the old version";

impl Observed {
    /// A pool of these nodes. Plan it with [`Update::in_place`](super::Update::in_place).
    ///
    /// Control-plane nodes go one at a time. Their static pods are not read: set [`Node::unhealthy`].
    ///
    /// Every cordon counts as somebody else's. For the nodes that you drain and update, set
    /// [`Node::drain`] and [`Node::updating`]. `kube::NodeRollout` does this, and acts on the plan.
    ///
    /// ```
    /// use hcp_nodepool::rollout::{self, Observed, Strategy, Update};
    /// # let node = |name: &str| serde_json::json!({
    /// #     "metadata": { "name": name },
    /// #     "status": { "conditions": [{ "type": "Ready", "status": "True" }] },
    /// # });
    /// # let nodes: Vec<_> = serde_json::from_value(["a", "b", "c"].map(node).into())?;
    /// # let now = "2026-03-05T10:00:00Z".parse()?;
    ///
    /// let observed = Observed::from_nodes("os", &nodes, |node| node.metadata.labels.is_none());
    /// let plan = rollout::plan(&observed, &Strategy::new(Update::in_place(1)), now);
    /// assert_eq!(plan.actions[0].to_string(), "drain a (outdated: the old version)");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn from_nodes<'a>(
        name: impl Into<String>,
        nodes: impl IntoIterator<Item = &'a KubeNode>,
        is_outdated: impl Fn(&KubeNode) -> bool,
    ) -> Self {
        let state = |node: &KubeNode| {
            let revision = if is_outdated(node) { OLD } else { NEW };
            let created = node.creation_timestamp().map_or(Timestamp::UNIX_EPOCH, |time| time.0);
            let state = complete(Node::new(node.name_any(), revision, created), node);
            Node { control_plane: is_control_plane(node), ..state }
        };
        let nodes: Vec<_> = nodes.into_iter().map(state).collect();
        Self::new(name, u32::try_from(nodes.len()).unwrap_or(u32::MAX), NEW, nodes)
    }
}
