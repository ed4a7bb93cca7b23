//! The preview beside the recorded answers of HyperShift's operator: `tests/data/edits.yaml`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_nodepool::{Manifests, config_hash, preview};
use serde_json::{Value, json};

fn corpus() -> Value {
    serde_saphyr::from_str(include_str!("../data/edits.yaml")).unwrap()
}

fn patched(state: &Value, patch: &Value) -> Value {
    let mut state = state.clone();
    if !patch.is_null() {
        json_patch::merge(&mut state, patch);
    }
    state
}

fn manifests(state: &Value) -> Manifests {
    let items: Vec<_> = state.as_object().unwrap().values().collect();
    Manifests::from_yaml(&json!({ "apiVersion": "v1", "kind": "List", "items": items }).to_string())
        .unwrap()
}

fn hash(state: &Manifests) -> Option<String> {
    config_hash(state, &state.pools[0]).ok()
}

#[test]
fn the_preview_agrees_with_the_operator() {
    let (corpus, mut wrong) = (corpus(), Vec::new());
    for edit in corpus["edits"].as_array().unwrap() {
        let before = patched(&corpus["base"], &edit["both"]);
        let mut after = patched(&before, &edit["after"]);
        if let Ok([map, from, to]) = serde_json::from_value::<[String; 3]>(edit["text"].clone()) {
            for text in after[map]["data"].as_object_mut().unwrap().values_mut() {
                *text = text.as_str().unwrap().replace(&from, &to).into();
            }
            assert_ne!(before, after, "{edit}");
        }
        let (before, after, expect) = (manifests(&before), manifests(&after), &edit["expect"]);
        let effect = preview(&before, &after)
            .map_or_else(|_| "Error".to_owned(), |all| format!("{:?}", all[0].effect()));
        let is_in_place = edit["both"]["pool"]["spec"]["management"]["upgradeType"] == "InPlace";
        let agrees = match expect["operator"].as_str() {
            None => true,
            Some("nothing") => matches!(&*effect, "Nothing" | "Unknown"),
            Some("objection") => matches!(&*effect, "Refused" | "Error"),
            Some("template") if is_in_place => effect == "Nothing",
            Some(_) => matches!(&*effect, "Rolls" | "InPlace"),
        };
        if !agrees || expect["effect"] != effect {
            wrong.push(format!("{}: {effect}", edit["name"]));
        }
        assert_eq!(expect["newHash"], hash(&before) != hash(&after), "{edit}");
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_hash_does_not_change_between_versions() {
    assert_eq!(
        hash(&manifests(&corpus()["base"])).unwrap(),
        "552ed3d4d6df27c7dc34ac7999bc4d25f68b2ca998b209733556de71b76d7cde"
    );
}
