//! Finds the fields of machine configuration and tuning that do not do what they were written for.

use std::collections::BTreeSet;

use hcp_core::input::{self, Input};
use hcp_core::{Finding, JsonPath, Report, Severity};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;

use super::document::Document;
use super::error::ConfigError;
use super::kinds::{KINDS, Kind};
use super::rule::ManifestRule;
use super::shape::Mistake;
use crate::tuning::check_strictly;

/// The fields of a pool that name ConfigMaps, and the key that HyperShift reads in each.
const KEYS: [(&str, &str); 2] = [("config", "config"), ("tuningConfig", "tuning")];

/// A namespace, the name of a ConfigMap, and a key.
type Reference = (Option<String>, String, &'static str);

/// Checks the fields of every `MachineConfig`, `KubeletConfig`, `ContainerRuntimeConfig`, image
/// mirror, `ClusterImagePolicy`, `Tuned` and `PerformanceProfile`.
///
/// A manifest can stand alone, or in a ConfigMap. A ConfigMap that a `NodePool` among the objects
/// names must have such manifests. Returns `None` if there is nothing to check.
///
/// ```
/// use hcp_core::input::Input;
///
/// let text = "apiVersion: machineconfiguration.openshift.io/v1\n\
///             kind: KubeletConfig\n\
///             spec: {maxPods: 500}";
/// let objects = Input::from_text(text).objects().collect::<Result<Vec<_>, _>>()?;
/// let report = hcp_nodepool::check_config(&objects).ok_or("nothing to check")?;
/// assert!(report.to_string().contains("move it to spec.kubeletConfig.maxPods"));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
pub fn check_config(objects: &[input::Document]) -> Option<Report<ManifestRule>> {
    let used: BTreeSet<_> = objects.iter().flat_map(references).collect();
    let mut reports = Vec::new();
    for object in objects {
        if let Some(kind) = kind_of(object) {
            let mut findings = check_fields(kind, object.to_json_lossy());
            findings.sort_by_cached_key(|finding| object.place_of(&finding.path));
            for finding in &mut findings {
                finding.object = object.place_of(&finding.path).to_string();
            }
            reports.push(findings);
        } else if object.kind() == "ConfigMap" {
            for (_, key) in KEYS {
                let name = object.text_at("metadata.name").unwrap_or_default().to_owned();
                if used.contains(&(namespace(object), name, key)) || has_manifest(object, key) {
                    reports.push(check_key(object, key));
                }
            }
        }
    }
    (!reports.is_empty()).then(|| reports.concat().into())
}

fn namespace(object: &input::Document) -> Option<String> {
    object.text_at("metadata.namespace").map(str::to_owned)
}

fn references(pool: &input::Document) -> Vec<Reference> {
    let Some(spec) = pool.get("spec").filter(|_| pool.kind() == "NodePool") else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for (field, key) in KEYS {
        for item in spec.get(field).iter().flat_map(input::Document::items) {
            found.extend(item.text_at("name").map(|name| (namespace(pool), name.to_owned(), key)));
        }
    }
    found
}

fn kind_of(manifest: &input::Document) -> Option<&'static Kind> {
    known_kind(manifest.text_at("apiVersion")?, manifest.kind())
}

fn known_kind(api_version: &str, name: &str) -> Option<&'static Kind> {
    let (group, _) = api_version.split_once('/')?;
    KINDS.iter().find(|kind| kind.group == group && kind.name == name)
}

/// Tells the ConfigMaps of pools from those of other programs, which use the key `config` too.
fn has_manifest(map: &input::Document, key: &str) -> bool {
    let Some(value) = map.get("data").and_then(|data| data.get(key)) else { return false };
    let is_known =
        |manifest: &input::Document| KINDS.iter().any(|kind| kind.name == manifest.kind());
    let Some(text) = value.text() else { return is_known(&value) };
    let names_kind = |kind: &Kind| text.contains(kind.group) && text.contains(kind.name);
    Input::from_text(text).documents().any(|document| match document {
        Ok(manifest) => is_known(&manifest),
        Err(_) => KINDS.iter().any(names_kind),
    })
}

/// Checks the manifests under one key of a ConfigMap.
fn check_key(map: &input::Document, key: &'static str) -> Vec<Finding<ManifestRule>> {
    let value = map.get("data").and_then(|data| data.get(key));
    let mut found = Vec::new();
    match read(map, key, value.as_ref()) {
        Ok(documents) => found.extend(documents.iter().flat_map(check_document)),
        Err(error) => found.push(refused(error)),
    }
    found.sort_by_key(|(line, _)| *line);
    let place = |line: u64| match &value {
        // An object from an API server has no file.
        _ if map.place().file.is_empty() => format!("{}, line {line}", map.object_name()),
        Some(text) => text.place_of_line(usize::try_from(line).unwrap_or(1)).to_string(),
        None => map.place().to_string(),
    };
    found.into_iter().map(|(line, finding)| finding.of(place(line))).collect()
}

fn read(
    object: &input::Document,
    key: &'static str,
    value: Option<&input::Document>,
) -> Result<Vec<Document>, ConfigError> {
    let mut map = ConfigMap::default();
    map.metadata.namespace = namespace(object);
    map.metadata.name = object.text_at("metadata.name").map(str::to_owned);
    let text = value.and_then(input::Document::text);
    map.data = text.map(|text| [(key.to_owned(), text.to_owned())].into());
    match key {
        "tuning" => Ok(vec![Document::read_one(&map, key)?]),
        _ => Document::read_all(&map, key),
    }
}

/// Returns the findings of a manifest, each with its line in the text of the key.
fn check_document(document: &Document) -> Vec<(u64, Finding<ManifestRule>)> {
    let (api_version, name) = document.kind();
    let findings = known_kind(api_version, name)
        .map(|kind| check_fields(kind, document.value.clone()))
        .unwrap_or_default();
    let is_refused = findings.iter().any(|finding| finding.severity == Severity::Refusal);
    let mut found: Vec<_> =
        findings.into_iter().map(|finding| (document.line_of(&finding.path), finding)).collect();
    // The readers of a preview would name the same mistake again.
    if !is_refused {
        found.extend(document.object().and_then(|_| check_strictly(document)).err().map(refused));
    }
    found
}

fn refused(error: ConfigError) -> (u64, Finding<ManifestRule>) {
    let (line, cause) = match error {
        ConfigError::Document { line, cause, .. } => (line, cause),
        ConfigError::Key { key, .. } => {
            (1, format!("data.{key} has no text; write the manifests below \"{key}: |\""))
        }
        other => (1, other.to_string()),
    };
    (line, Finding::refusal(JsonPath::root(), ManifestRule::Refused { cause }))
}

fn check_fields(kind: &Kind, mut manifest: Value) -> Vec<Finding<ManifestRule>> {
    let mut findings = Vec::new();
    if kind.name == "MachineConfig" {
        findings.extend(check_ignition_version(&mut manifest));
    }
    let effect =
        if kind.is_strict { "HyperShift refuses the manifest" } else { "the setting is lost" };
    for (path, mistake) in kind.shape.mistakes(&manifest) {
        // A release that is newer than this crate may know more fields.
        let may_be_new = matches!(mistake, Mistake::Unknown) && !kind.is_strict;
        let severity = if may_be_new { Severity::Warning } else { Severity::Refusal };
        let rule = match mistake {
            Mistake::Type { expected } => ManifestRule::Value { expected },
            Mistake::Spelling { name } => ManifestRule::Misspelt { name, effect },
            Mistake::Misplaced { belongs } => ManifestRule::Misplaced { belongs, effect },
            Mistake::Unknown => ManifestRule::Unknown { kind: kind.name, effect },
            Mistake::Missing => ManifestRule::Missing,
        };
        findings.push(Finding::new(severity, path, rule));
    }
    findings
}

/// Takes a configuration of version 2 out of the manifest, because it has other fields.
///
/// Source: Machine Config Operator, `IgnParseWrapper`.
fn check_ignition_version(manifest: &mut Value) -> Option<Finding<ManifestRule>> {
    let config = manifest.pointer_mut("/spec/config")?;
    let version = config["ignition"]["version"].as_str()?;
    let path = JsonPath::fields("spec.config.ignition.version");
    match version.split('.').collect::<Vec<_>>()[..] {
        ["3", minor, "0"] if minor.parse::<u8>().is_ok() => None,
        ["2", "0" | "1" | "2", "0"] => {
            config.take();
            Some(Finding::notice(path, ManifestRule::OldIgnition))
        }
        _ => {
            let rule = ManifestRule::Value { expected: "a version of Ignition, such as 3.2.0" };
            Some(Finding::refusal(path, rule))
        }
    }
}
