//! The fields of a `PerformanceProfile`. HyperShift reads it strictly, and stops the whole pool at a mistake.
//!
//! Sources: HyperShift, `validateTuningConfigManifest`; Node Tuning Operator, `performanceprofile_types.go`.

use hcp_core::JsonPath;
use serde_json::Value;

use self::Shape::{Fields, Flag, List, Map, Number, Text};
use crate::config::{ConfigError, Document};

enum Shape {
    Text,
    Number,
    Flag,
    /// A map with any keys.
    Map,
    List(&'static Self),
    Fields(&'static [(&'static str, Self)]),
}

const PROFILE: Shape = Fields(&[
    ("apiVersion", Text),
    ("kind", Text),
    ("metadata", Map),
    ("spec", SPEC),
    ("status", Map),
]);
const SPEC: Shape = Fields(&[
    ("additionalKernelArgs", List(&Text)),
    ("cpu", CPU),
    ("globallyDisableIrqLoadBalancing", Flag),
    ("hardwareTuning", Fields(&[("isolatedCpuFreq", Number), ("reservedCpuFreq", Number)])),
    ("hugepages", Fields(&[("defaultHugepagesSize", Text), ("pages", List(&PAGE))])),
    ("kernelPageSize", Text),
    ("machineConfigLabel", Map),
    ("machineConfigPoolSelector", Map),
    ("net", Fields(&[("userLevelNetworking", Flag), ("devices", List(&DEVICE))])),
    ("nodeSelector", Map),
    ("numa", Fields(&[("topologyPolicy", Text)])),
    ("realTimeKernel", Fields(&[("enabled", Flag)])),
    ("workloadHints", HINTS),
]);
const CPU: Shape = Fields(&[
    ("reserved", Text),
    ("isolated", Text),
    ("balanceIsolated", Flag),
    ("offlined", Text),
    ("shared", Text),
]);
const PAGE: Shape = Fields(&[("size", Text), ("count", Number), ("node", Number)]);
const DEVICE: Shape = Fields(&[("interfaceName", Text), ("vendorID", Text), ("deviceID", Text)]);
const HINTS: Shape = Fields(&[
    ("highPowerConsumption", Flag),
    ("realTime", Flag),
    ("perPodPowerManagement", Flag),
    ("mixedCpus", Flag),
]);

/// Fails if a profile has an unknown field or a wrong type, or lacks its CPUs.
pub(super) fn check(tuning: &[Document]) -> Result<(), ConfigError> {
    for profile in tuning.iter().filter(|document| document.kind().1 == "PerformanceProfile") {
        let missing = || {
            let field = ["reserved", "isolated"]
                .into_iter()
                .find(|field| profile.value["spec"]["cpu"][field].is_null())?;
            Some((JsonPath::fields("spec.cpu").field(field), "is missing; add it".to_owned()))
        };
        if let Some((path, problem)) =
            mistake(&profile.value, &PROFILE, JsonPath::root()).or_else(missing)
        {
            return Err(profile.error_at(
                &path,
                format!("HyperShift refuses the profile, so nothing rolls: {path} {problem}"),
            ));
        }
    }
    Ok(())
}

fn mistake(value: &Value, shape: &Shape, path: JsonPath) -> Option<(JsonPath, String)> {
    let expected = match (shape, value) {
        (_, Value::Null)
        | (Text, Value::String(_))
        | (Number, Value::Number(_))
        | (Flag, Value::Bool(_))
        | (Map, Value::Object(_)) => return None,
        (List(shape), Value::Array(items)) => {
            return items
                .iter()
                .enumerate()
                .find_map(|(index, item)| mistake(item, shape, path.index(index)));
        }
        (Fields(known), Value::Object(fields)) => {
            return fields.iter().find_map(|(key, value)| {
                match known.iter().find(|(name, _)| name.eq_ignore_ascii_case(key)) {
                    Some((name, shape)) if name == key => mistake(value, shape, path.field(key)),
                    Some((name, _)) => {
                        Some((path.field(key), format!("is an unknown field; write {name}")))
                    }
                    None => Some((path.field(key), "is an unknown field; remove it".to_owned())),
                }
            });
        }
        (Text, _) => "a text in quotes",
        (Number, _) => "a number",
        (Flag, _) => "true or false",
        (List(_), _) => "a list",
        (Map | Fields(_), _) => "a map",
    };
    Some((path, format!("has the wrong type; write {expected}")))
}
