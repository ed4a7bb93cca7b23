//! The number of nodes of a pool, and the way to zero and back.

use hcp_core::api::patch::FieldPatch;
use hcp_core::api::{NodePool, NodePoolAutoScaling, NodePoolSpec};
use kube_core::ResourceExt as _;
use serde::Deserialize;

/// The annotation of a `NodePool` with the number of nodes, if the controller creates the machines itself, and not Cluster API. See
/// `ClusterApi` of the feature `kube`.
pub const REPLICAS: &str = hcp_core::OWN_REPLICAS;

/// The annotation in which [`to_zero`] records the numbers that [`restore`] writes back.
pub const BEFORE_ZERO: &str = "hcp-nodepool/before-zero";

/// An annotation [`BEFORE_ZERO`] that cannot be read.
#[derive(Debug, thiserror::Error)]
#[error(
    "NodePool {pool}: annotation {BEFORE_ZERO} is {text:?}, which cannot be read as the pool's \
     size before it was scaled to zero; scale the pool by hand and remove the annotation"
)]
#[non_exhaustive]
pub struct BeforeZeroError {
    /// The name of the pool.
    pub pool: String,
    /// The value of the annotation.
    pub text: String,
    /// The cause.
    #[source]
    pub source: serde_json::Error,
}

/// The numbers of nodes in a `NodePool`, as they are recorded.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Numbers {
    replicas: Option<i32>,
    auto_scaling: Option<NodePoolAutoScaling>,
    /// The annotation [`REPLICAS`], if the pool had both.
    annotation: Option<String>,
}

/// Returns the number of nodes that a pool should have.
///
/// `current` is the number that the autoscaler has chosen. It matters only if the pool scales itself, and is kept within the
/// pool's bounds.
#[must_use]
pub fn replicas(spec: &NodePoolSpec, current: u32) -> u32 {
    let number = |value: i32| u32::try_from(value).unwrap_or_default();
    match &spec.auto_scaling {
        Some(bounds) => current.min(number(bounds.max)).max(number(bounds.min)),
        None => spec.replicas.map_or(0, number),
    }
}

/// Returns the patch that scales a pool to zero nodes and records the present numbers, or `None` if the pool is at zero.
/// The numbers are in `spec`, or in the annotation [`REPLICAS`] if the pool has one.
///
/// The nodes are drained first. Set `nodeDrainTimeout` to more than 0 before: 0 means "no limit", so a pod that cannot be evicted
/// blocks the way to zero forever. The `OpenShift` documentation is wrong where it says that 0 prevents draining.
///
/// ```
/// use hcp_core::api::NodePool;
/// use hcp_nodepool::scale;
/// # let pool: NodePool = serde_json::from_value(serde_json::json!({
/// #     "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "NodePool",
/// #     "metadata": { "name": "workers" },
/// #     "spec": {
/// #         "clusterName": "prod", "release": { "image": "r" }, "platform": { "type": "None" },
/// #         "management": { "upgradeType": "Replace" }, "replicas": 3,
/// #     },
/// # }))?;
///
/// let patch = scale::to_zero(&pool).expect("the pool has 3 nodes");
/// assert_eq!(
///     patch.merge_patch().to_string(),
///     r#"{"metadata":{"annotations":{"hcp-nodepool/before-zero":"{\"autoScaling\":null,\"replicas\":3}"}},"spec":{"autoScaling":null,"replicas":0}}"#
/// );
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
pub fn to_zero(pool: &NodePool) -> Option<FieldPatch<NodePool>> {
    let (mut patch, number) = (patch_of(pool), pool.annotations().get(REPLICAS));
    if is_at_zero(&pool.spec) {
        let number = number.filter(|number| *number != "0")?;
        return Some(patch.annotation(BEFORE_ZERO, number).annotation(REPLICAS, "0"));
    }
    let mut restoring = FieldPatch::<NodePool>::new()
        .scaling(pool.spec.replicas, pool.spec.auto_scaling.as_ref())
        .merge_patch();
    if let Some(number) = number {
        // Otherwise, the controller would create these nodes as soon as the spec has none.
        restoring["spec"]["annotation"] = number.as_str().into();
        patch = patch.annotation(REPLICAS, "0");
    }
    Some(patch.annotation(BEFORE_ZERO, restoring["spec"].to_string()).scaling(Some(0), None))
}

/// Returns the patch that gives a pool the numbers that it had before [`to_zero`], or `None` if none are recorded.
///
/// If somebody has scaled the pool since, the patch keeps the present numbers and only removes the record.
///
/// # Errors
///
/// The record cannot be read.
pub fn restore(pool: &NodePool) -> Result<Option<FieldPatch<NodePool>>, BeforeZeroError> {
    let Some(text) = pool.annotations().get(BEFORE_ZERO) else { return Ok(None) };
    let patch = patch_of(pool).without_annotation(BEFORE_ZERO);
    let wrong = |source| BeforeZeroError { pool: pool.name_any(), text: text.clone(), source };
    let number = pool.annotations().get(REPLICAS);
    if !is_at_zero(&pool.spec) || number.is_some_and(|number| number != "0") {
        return Ok(Some(patch));
    }
    if number.is_some() && text.parse::<u32>().is_ok() {
        return Ok(Some(patch.annotation(REPLICAS, text)));
    }
    let numbers: Numbers = serde_json::from_str(text).map_err(wrong)?;
    let patch = patch.scaling(numbers.replicas, numbers.auto_scaling.as_ref());
    Ok(Some(numbers.annotation.into_iter().fold(patch, |patch, it| patch.annotation(REPLICAS, it))))
}

/// A patch that the API server refuses if the pool has changed since it was read.
fn patch_of(pool: &NodePool) -> FieldPatch<NodePool> {
    let patch = FieldPatch::new();
    match pool.resource_version() {
        Some(version) => patch.with_resource_version(version),
        None => patch,
    }
}

fn is_at_zero(spec: &NodePoolSpec) -> bool {
    spec.auto_scaling.is_none() && spec.replicas.unwrap_or_default() == 0
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pool_with_both_numbers_goes_to_zero_and_back() {
        let before = json!({
            "metadata": { "name": "workers", "annotations": { REPLICAS: "2" } },
            "spec": {
                "clusterName": "prod", "release": { "image": "r" }, "platform": { "type": "None" },
                "management": { "upgradeType": "Replace" }, "replicas": 3,
            },
        });
        let (mut pool, read) = (before.clone(), |it| serde_json::from_value(it).unwrap());
        json_patch::merge(&mut pool, &to_zero(&read(before.clone())).unwrap().merge_patch());
        let zero = read(pool.clone());
        assert_eq!((zero.spec.replicas, &*zero.annotations()[REPLICAS]), (Some(0), "0"));
        json_patch::merge(&mut pool, &restore(&zero).unwrap().unwrap().merge_patch());
        assert_eq!(pool, before);
    }
}
