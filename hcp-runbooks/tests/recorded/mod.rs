//! Objects that the real operators have written.

use std::collections::BTreeMap;

use serde_json::Value;

/// Returns the objects of `data/recorded.yaml` by their names there.
pub(crate) fn recorded() -> BTreeMap<String, Value> {
    serde_saphyr::from_str(include_str!("../data/recorded.yaml")).expect("recorded objects")
}
