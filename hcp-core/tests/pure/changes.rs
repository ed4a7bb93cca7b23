//! Changes of objects in the corpora.

pub(crate) use json_patch::merge;
use serde_json::{Value, json};

/// Applies a merge patch to each condition that `changes` names by type. `null` removes the condition.
pub(crate) fn change_conditions(object: &mut Value, changes: &Value) {
    let conditions = object["status"]["conditions"].as_array_mut().expect("a list of conditions");
    for (kind, change) in changes.as_object().into_iter().flatten() {
        let place = conditions.iter().position(|condition| condition["type"] == *kind);
        match (place, change) {
            (Some(place), Value::Null) => drop(conditions.remove(place)),
            (Some(place), change) => merge(&mut conditions[place], change),
            (None, change) => {
                let mut condition = json!({ "type": kind });
                merge(&mut condition, change);
                conditions.push(condition);
            }
        }
    }
}
