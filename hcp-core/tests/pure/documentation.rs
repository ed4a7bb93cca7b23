//! Reads all objects in the product documentation. Some of them have mistakes, which must be found.
#![cfg(all(feature = "api", feature = "yaml"))]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;

use hcp_core::api::read::{ApiObject, from_value, from_yaml};
use serde::Deserialize;
use serde_json::{Value, json};

const DOCUMENTATION: &str = include_str!("../data/documentation.yaml");
const OBJECTS: &str = include_str!("../data/crd/base.yaml");

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Passage {
    line: u32,
    what: String,
    text: String,
    foreign: Option<Vec<String>>,
    onto: Option<String>,
    holds: Option<Value>,
    refused: Option<String>,
    #[serde(rename = "why")]
    _why: Option<String>,
}

fn passages() -> Vec<Passage> {
    serde_saphyr::from_str(DOCUMENTATION).unwrap()
}

fn whole(kind: &str) -> Value {
    let mut objects: BTreeMap<String, Value> = serde_saphyr::from_str(OBJECTS).unwrap();
    let mut object = objects.remove(kind).unwrap();
    object["metadata"] = json!({ "name": "prod", "namespace": "clusters" });
    object
}

fn holds(value: &Value, wanted: &Value) -> bool {
    match (value, wanted) {
        (Value::Object(value), Value::Object(wanted)) => wanted
            .iter()
            .all(|(key, wanted)| value.get(key).is_some_and(|value| holds(value, wanted))),
        _ => value == wanted,
    }
}

/// Returns the objects of a passage, or the error.
fn read(passage: &Passage) -> Result<Vec<ApiObject>, String> {
    let read = match &passage.onto {
        None => from_yaml(&passage.text),
        Some(kind) => {
            let mut object = whole(kind);
            let fragment =
                serde_saphyr::from_str(&passage.text).map_err(|error| error.to_string())?;
            json_patch::merge(&mut object, &fragment);
            from_value(object)
        }
    };
    read.into_iter().map(|object| object.map_err(|error| error.to_string())).collect()
}

#[test]
fn the_objects_of_the_documentation_are_read() {
    for passage in passages() {
        let place = format!("line {}, {}", passage.line, passage.what);
        match (read(&passage), &passage.refused) {
            (Err(error), Some(refused)) => assert!(error.contains(refused), "{place}: {error}"),
            (Err(error), None) => panic!("{place}: {error}"),
            (Ok(objects), Some(_)) => panic!("{place}: read as {objects:?}"),
            (Ok(objects), None) => {
                let kinds = objects.iter().filter_map(|object| match object {
                    ApiObject::Foreign(value) => value["kind"].as_str().map(str::to_owned),
                    _ => None,
                });
                assert_eq!(
                    kinds.collect::<Vec<_>>(),
                    passage.foreign.unwrap_or_default(),
                    "{place}"
                );
                let object = serde_json::to_value(&objects[0]).unwrap();
                let wanted = passage.holds.unwrap_or(Value::Null);
                assert!(wanted.is_null() || holds(&object, &wanted), "{place}: {object}");
            }
        }
    }
}
