//! Keeps the objects of a dump in little memory.

use std::borrow::Cow;

use hcp_core::jiff::Timestamp;
use serde_json::{Value, json};

use crate::incidents::words::{items, time};

/// The field that has the JSON text of a packed object.
const PACKED: &str = "hcp/packed";

/// Returns the form in which an object is kept.
///
/// Most objects are pods, and a tree of JSON takes ten times the memory of its text. So a pod keeps
/// only its name, version and newest time as fields. The chain of a deletion reads more fields.
pub(super) fn compact(mut object: Value, kind: &str) -> Value {
    drop_unjudged(&mut object, kind);
    let metadata = &object["metadata"];
    if kind != "Pod" || metadata["deletionTimestamp"].is_string() {
        return object;
    }
    json!({
        "kind": kind,
        "metadata": {
            "namespace": metadata["namespace"],
            "name": metadata["name"],
            "resourceVersion": metadata["resourceVersion"],
        },
        "lastTimestamp": times_in(&object).max(),
        PACKED: object.to_string(),
    })
}

/// Returns the JSON text of a kept object.
pub(super) fn text_of(object: &Value) -> Cow<'_, str> {
    object[PACKED].as_str().map_or_else(|| object.to_string().into(), Cow::Borrowed)
}

/// Removes the large parts of an object that no judgement reads.
fn drop_unjudged(object: &mut Value, kind: &str) {
    let mut keep = |path: &str, is_kept: &dyn Fn(&str) -> bool| {
        let all = match object.pointer_mut(path) {
            Some(Value::Array(all)) => &mut all[..],
            Some(one) => std::slice::from_mut(one),
            None => return,
        };
        for fields in all.iter_mut().filter_map(Value::as_object_mut) {
            // A map keeps its capacity, unless it is built anew.
            *fields = std::mem::take(fields).into_iter().filter(|(key, _)| is_kept(key)).collect();
        }
    };
    keep("/metadata/annotations", &|key| !key.ends_with("/last-applied-configuration"));
    keep("/metadata/managedFields", &|key| key != "fieldsV1");
    match kind {
        "Pod" => {
            keep("/metadata", &|key| key != "managedFields");
            keep("/spec", &|key| ["nodeName", "priority", "volumes"].contains(&key));
            let volumes = object.pointer_mut("/spec/volumes").and_then(Value::as_array_mut);
            if let Some(volumes) = volumes {
                let kinds = ["persistentVolumeClaim", "emptyDir"];
                volumes.retain(|volume| kinds.iter().any(|kind| volume.get(kind).is_some()));
            }
        }
        "Deployment" => keep("/spec", &|key| key != "template"),
        "Node" => keep("/status", &|key| key != "images"),
        _ => {}
    }
}

pub(super) fn times_in(object: &Value) -> impl Iterator<Item = Timestamp> {
    let changes =
        items(&object["status"]["conditions"]).iter().map(|found| &found["lastTransitionTime"]);
    changes
        .chain([&object["metadata"]["creationTimestamp"], &object["lastTimestamp"]])
        .filter_map(time)
}
