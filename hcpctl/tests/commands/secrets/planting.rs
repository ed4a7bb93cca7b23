//! Plants a different secret in each field of free text and in each URL of the samples.

use std::path::Path;

use hcp::core::input::Input;
use serde_json::Value;

/// Each secret has this word.
pub(super) const SECRET: &str = "Leak";
/// Each planted sentence names this host. The output may show the host.
pub(super) const HOST: &str = "proxy.planted.example";

const SAMPLES: [&str; 8] = [
    "dump.yaml",
    "fleet/objects.yaml",
    "oauth.yaml",
    "plain-cluster.yaml",
    "pools-after.yaml",
    "pools-before.yaml",
    "preflight.yaml",
    "update-graph.json",
];

/// Returns words with three forms of secrets. Only the first is in a URL.
pub(super) fn sentence(number: usize) -> String {
    format!(
        "http://me:{SECRET}{number}a@{HOST}:3128 refuses password={SECRET}{number}b with Bearer {SECRET}{number}c0ffee"
    )
}

/// Writes each sample as `NAME.json`. `broken.json` is `preflight.yaml` with each condition
/// reversed, so that each message is worth quoting. Returns the objects of that file.
pub(super) fn write_samples(directory: &Path) -> Vec<Value> {
    let write = |name: &str, objects: &[Value]| {
        let texts: Vec<_> = objects.iter().map(ToString::to_string).collect();
        std::fs::write(directory.join(name).with_extension("json"), texts.join("\n")).unwrap();
    };
    let mut count = 100;
    let mut broken = Vec::new();
    for sample in SAMPLES {
        let input = Input::read([Path::new("../examples/data").join(sample)]).unwrap();
        let mut objects: Vec<_> =
            input.documents().map(|found| found.unwrap().to_json().unwrap()).collect();
        for object in &mut objects {
            plant(object, &mut count);
        }
        write(sample.trim_start_matches("fleet/"), &objects);
        if sample == "preflight.yaml" {
            broken = objects;
        }
    }
    for object in &mut broken {
        let conditions = object.pointer_mut("/status/conditions").and_then(Value::as_array_mut);
        for condition in conditions.into_iter().flatten() {
            let is_gate = condition["type"] == "ReconciliationActive";
            condition["status"] =
                if is_gate || condition["status"] != "True" { "True" } else { "False" }.into();
        }
        // A merge patch would drop the `null` of this required field.
        if let Some(updates) = object.pointer_mut("/status/version/availableUpdates") {
            *updates = Value::Array(Vec::new());
        }
    }
    write("broken", &broken);
    broken
}

fn plant(value: &mut Value, count: &mut usize) {
    *count += 1;
    match value {
        Value::Object(fields) => {
            if fields.contains_key("type") && fields.contains_key("status") {
                fields.entry("message").or_insert_with(|| "".into());
            }
            for (name, field) in fields {
                plant(field, count);
                if let (true, Value::String(text)) =
                    (name.to_lowercase().ends_with("message"), field)
                {
                    *text = format!("{} {}", text.trim_end(), sentence(*count));
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| plant(item, count)),
        Value::String(text) if !text.contains([' ', '@']) => {
            *text = text.replacen("://", &format!("://me:{SECRET}{count}@"), 1);
        }
        _ => {}
    }
}
