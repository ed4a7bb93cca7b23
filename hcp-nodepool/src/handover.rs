//! [`Handover`]: the patches that give an existing pool to the controller, and back.

use hcp_core::api::{NodePool, UpgradeType};
use hcp_core::input::Input;
use kube_core::ResourceExt as _;
use serde::Serialize;
use serde_json::{Map, Value, json};

use crate::rollout::{Amount, STRATEGY, Strategy, StrategyError, Update};
use crate::scale::REPLICAS;

/// Two merge patches of a `NodePool`. Neither makes a node outdated.
///
/// ```
/// use hcp_nodepool::{Handover, Manifests};
///
/// # let yaml = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/data/workers.yaml"));
/// let patches = Handover::of(&Manifests::from_yaml(yaml)?.pools[0])?;
/// assert_eq!(patches.to_controller["spec"]["management"]["replace"]["strategy"], "OnDelete");
/// assert_eq!(patches.to_hypershift["spec"]["management"]["replace"]["strategy"], "RollingUpdate");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Handover {
    /// Lets the controller roll the pool, without extra nodes. The other fields of the annotation [`STRATEGY`] stay.
    pub to_controller: Value,
    /// Lets HyperShift roll the pool with its present limits, or with the defaults if it has none.
    pub to_hypershift: Value,
}

impl Handover {
    /// Returns the patches for a pool whose machines Cluster API replaces.
    ///
    /// # Errors
    ///
    /// The strategy cannot be read, or the pool is of another kind.
    pub fn of(pool: &NodePool) -> Result<Self, StrategyError> {
        let management = &pool.spec.management;
        if management.upgrade_type == UpgradeType::InPlace
            || pool.annotations().contains_key(REPLICAS)
        {
            let problem = "the pool cannot be handed over between HyperShift and the hcp-nodepool \
                 controller, because it has upgradeType InPlace or the annotation \
                 hcp-nodepool/replicas; create a new pool that has neither"
                .to_owned();
            return Err(StrategyError { pool: pool.name_any(), field: "spec.management", problem });
        }
        let max_unavailable = match Strategy::of(pool)?.update {
            Update::Rolling {
                max_unavailable: amount @ (Amount::Nodes(1..) | Amount::Percent(1..)),
                ..
            } => amount,
            _ => Amount::Nodes(1),
        };
        // `Strategy::of` has accepted the text, so it fails here only if it is empty.
        let read = |text: &String| Input::from_text(text).single().ok()?.parse().ok();
        let mut fields: Map<String, Value> =
            pool.annotations().get(STRATEGY).and_then(read).unwrap_or_default();
        // Otherwise, `OnDelete` would leave each deletion to a person.
        fields.insert(
            "update".to_owned(),
            json!(Update::Rolling { max_surge: Amount::Nodes(0), max_unavailable }),
        );
        let limits =
            management.replace.as_ref().and_then(|replace| replace.rolling_update.as_ref());
        let limits = limits
            .map_or_else(|| json!({ "maxSurge": 1, "maxUnavailable": 0 }), |limits| json!(limits));
        Ok(Self {
            to_controller: patch(Some(&Value::from(fields).to_string()), "OnDelete", &Value::Null),
            to_hypershift: patch(None, "RollingUpdate", &limits),
        })
    }
}

/// The API server refuses `OnDelete` with limits, and the operator refuses `RollingUpdate` without them.
fn patch(annotation: Option<&str>, strategy: &str, limits: &Value) -> Value {
    json!({
        "metadata": { "annotations": { STRATEGY: annotation } },
        "spec": { "management": { "replace": { "strategy": strategy, "rollingUpdate": limits } } },
    })
}
