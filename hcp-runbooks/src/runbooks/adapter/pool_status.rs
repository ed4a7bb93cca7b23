//! The part of a node pool's status that its operator reads back. The API server drops the status of a new object.
//!
//! `data/view/marks.tsv` names the fields. Without the condition `ReachedIgnitionEndpoint`, the operator
//! stops updating the health check of an InPlace pool.

use kube::ResourceExt as _;
use kube::api::{DynamicObject, Patch, PatchParams};
use serde_json::json;

use super::objects::Objects;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::roots::CANONICAL_IMAGES;
use crate::runbooks::data::view::{marks, object};

/// Returns the copy of a `HostedCluster` or a node pool. That of a pool has the status that must move with it.
pub(crate) fn copy_root(root: &DynamicObject) -> DynamicObject {
    let mut copy = object::copy(root);
    let status = &root.data["status"];
    // The version of a `HostedCluster` is an object.
    if status["version"].is_string() {
        let mut carried = status.as_object().cloned().unwrap_or_default();
        carried.retain(|field, _| marks::is_carried(field));
        let reached = object::condition(root, "ReachedIgnitionEndpoint");
        carried.extend(reached.map(|condition| ("conditions".to_owned(), json!([condition]))));
        copy.data["status"] = carried.into();
    }
    copy
}

/// Gives the copy of a pool the status of its original, unless the copy has a version.
pub(super) async fn carry(original: &DynamicObject, copies: &Objects) -> Result<(), Fault> {
    let original = copy_root(original);
    let name = original.name_any();
    let Some(status) = original.data.get("status") else { return Ok(()) };
    if copies.require(&name).await?.data["status"]["version"].is_string() {
        return Ok(());
    }
    let patch = Patch::Merge(json!({ "status": status }));
    let patched = copies.api.patch_status(&name, &PatchParams::default(), &patch).await;
    let patched = patched.map_err(Fault::api(format!("write the status of NodePool {name}")))?;
    // The operator may have seen the copy first. While the copy is paused, this has had no effect.
    let [before, now] = [&original, &patched].map(|pool| pool.annotations().get(CANONICAL_IMAGES));
    if before != now && patched.data["spec"]["pausedUntil"].is_string() {
        copies
            .merge(&name, json!({ "metadata": { "annotations": { CANONICAL_IMAGES: before } } }))
            .await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_has_what_the_operator_reads_back_and_no_claim_about_nodes() {
        let mut pool = crate::recorded::recorded()["healthy NodePool"].clone();
        pool["status"]["osImageStream"] = json!({ "name": "rhel-9" });
        let pool = serde_json::from_value(pool).unwrap();
        let reached = object::condition(&pool, "ReachedIgnitionEndpoint").unwrap();
        let expected = json!({ "version": "4.21.5", "osImageStream": { "name": "rhel-9" }, "conditions": [reached] });
        assert_eq!(copy_root(&pool).data["status"], expected);
    }
}
