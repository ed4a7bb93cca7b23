//! Chooses the parts of a dump's objects that are kept in memory.

use hcp_core::CAPI_PAUSED;
use hcp_core::jiff::Timestamp;
use serde_json::Value;

use crate::incidents::words::{items, time};

/// Removes the large parts of an object that no judgement reads.
pub(super) fn drop_unjudged(object: &mut Value, kind: &str) {
    let is_routine = object["type"] == "Normal";
    let mut keep = |path: &str, is_kept: &dyn Fn(&str) -> bool| {
        let all = match object.pointer_mut(path) {
            Some(Value::Array(all)) => &mut all[..],
            Some(one) => std::slice::from_mut(one),
            None => return,
        };
        for fields in all.iter_mut().filter_map(Value::as_object_mut) {
            fields.retain(|key, _| is_kept(key));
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
        "Deployment" | "ReplicaSet" | "StatefulSet" | "DaemonSet" | "Job" => {
            keep("/metadata", &|key| key != "managedFields");
            keep("/metadata/annotations", &|key| key.ends_with("/revision") || key == CAPI_PAUSED);
            keep("/spec", &|key| ["replicas", "template"].contains(&key));
            keep("/spec/template/metadata", &|key| key == "labels");
            keep("/spec/template", &|key| key == "metadata");
        }
        "Event" if is_routine => keep("", &|_| false),
        "Event" => keep("/metadata", &|key| key == "creationTimestamp"),
        "ConfigMap" | "CustomResourceDefinition" => {
            keep("", &|key| ["kind", "metadata"].contains(&key));
        }
        "Route" | "ControlPlaneComponent" => {
            keep("", &|key| key != "spec");
            keep("/status", &|key| key != "resources");
        }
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
