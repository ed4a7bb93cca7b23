//! Manifests in a `ConfigMap`, read and defaulted as `HyperShift` does.

use std::borrow::Cow;

use hcp_core::api::ImageContentSource;
use hcp_core::input::{self, Input, InputError, InputRule};
use hcp_core::release::ImageRef;
use hcp_core::{JsonPath, Rule as _};
use k8s_openapi::api::core::v1::ConfigMap;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::error::ConfigError;
use super::fields;
use super::object::{Field, Object};

/// A manifest in a `ConfigMap`.
#[derive(Clone, Debug)]
pub(crate) struct Document {
    /// Namespace and name of the `ConfigMap`.
    pub(crate) config_map: String,
    key: &'static str,
    /// The position in the `ConfigMap`, from 1.
    position: usize,
    /// The number of lines before the manifest.
    line: u64,
    text: String,
    parsed: Option<input::Document>,
    pub(crate) value: Value,
}

impl Document {
    /// Takes the whole text of a key, without parsing it.
    fn whole(map: &ConfigMap, key: &'static str) -> Result<Self, ConfigError> {
        let text = map.data.as_ref().and_then(|data| data.get(key)).cloned();
        let text = text.ok_or_else(|| ConfigError::Key { name: full_name(map), key })?;
        Ok(Self {
            config_map: full_name(map),
            key,
            position: 1,
            line: 0,
            text,
            parsed: None,
            value: Value::Null,
        })
    }

    /// Reads all manifests of a key. The last of repeated keys counts, because HyperShift does not read these strictly.
    pub(super) fn read_all(map: &ConfigMap, key: &'static str) -> Result<Vec<Self>, ConfigError> {
        let (mut document, mut documents) = (Self::whole(map, key)?, Vec::new());
        let text = std::mem::take(&mut document.text);
        for (line, content) in (1..).zip(text.lines()) {
            let rest = content.strip_prefix("---").map(str::trim_start);
            if rest.is_some_and(|rest| !rest.is_empty() && !rest.starts_with('#')) {
                let cause = "text follows the YAML document separator --- on the same line; move \
                    the text to the next line";
                return Err(document.error(line, cause));
            }
            // Go's `YAMLReader` keeps a separator that begins a document. HyperShift hashes some documents as text.
            if rest.is_none() || document.text.is_empty() {
                document.text.extend([content, "\n"]);
                continue;
            }
            documents.push(document.clone());
            document.position += usize::from(!document.text.trim().is_empty());
            (document.line, document.text) = (line, String::new());
        }
        documents.push(document);
        documents.retain(|document| !document.text.trim().is_empty());
        documents.into_iter().map(Self::load).collect()
    }

    /// Reads the only manifest of a key. HyperShift does not split this text, so comments may stand before a separator.
    pub(super) fn read_one(map: &ConfigMap, key: &'static str) -> Result<Self, ConfigError> {
        let mut document = Self::whole(map, key)?;
        if document.text.trim().is_empty() {
            return Err(ConfigError::Key { name: full_name(map), key });
        }
        if !document.text.ends_with('\n') {
            document.text.push('\n');
        }
        let document = document.load()?;
        document.parse::<serde::de::IgnoredAny>()?; // refuses repeated keys
        Ok(document)
    }

    fn load(self) -> Result<Self, ConfigError> {
        match Input::from_text(&self.text).single() {
            Ok(parsed) if parsed.place().document == 1 => {
                Ok(Self { value: parsed.to_json_lossy(), parsed: Some(parsed), ..self })
            }
            Ok(_) | Err(InputError { rule: InputRule::Nothing { .. }, .. }) => Err(self.empty()),
            Err(InputError { rule: InputRule::SecondDocument, place, .. }) => {
                let cause = "HyperShift does not read a second manifest in this key; move the \
                    second manifest to a ConfigMap of its own";
                let second = Self { position: self.position + 1, ..self };
                Err(second.error(second.line + place.line as u64, cause))
            }
            Err(error) => Err(self.unreadable(error)),
        }
    }

    /// Reads the text as a type.
    pub(crate) fn parse<T: DeserializeOwned>(&self) -> Result<T, ConfigError> {
        self.parsed
            .as_ref()
            .ok_or_else(|| self.empty())?
            .parse()
            .map_err(|error| self.unreadable(error))
    }

    fn empty(&self) -> ConfigError {
        self.error(
            self.line + 1,
            "HyperShift refuses a YAML document that is empty or has only comments; remove the \
             --- line that makes it a separate document",
        )
    }

    fn unreadable(&self, error: InputError) -> ConfigError {
        let cause = match error.rule {
            InputRule::Value { cause } => cause,
            rule => format!("{rule}; {}", rule.remedy()),
        };
        self.error(self.line + error.place.line as u64, cause)
    }

    /// An error in the line of a field.
    pub(crate) fn error_at(&self, path: &JsonPath, cause: String) -> ConfigError {
        self.error(self.line_of(path), cause)
    }

    /// The line of a field in the text of the key.
    pub(super) fn line_of(&self, path: &JsonPath) -> u64 {
        self.line + self.parsed.as_ref().map_or(1, |parsed| parsed.place_of(path).line) as u64
    }

    pub(crate) fn error(&self, line: u64, cause: impl Into<String>) -> ConfigError {
        ConfigError::Document {
            name: self.config_map.clone(),
            key: self.key,
            document: self.position,
            line,
            cause: cause.into(),
        }
    }

    /// `apiVersion` and `kind`.
    pub(crate) fn kind(&self) -> (&str, &str) {
        let text = |field: &str| self.value[field].as_str().unwrap_or_default();
        (text("apiVersion"), text("kind"))
    }

    pub(crate) fn name(&self) -> &str {
        self.value["metadata"]["name"].as_str().unwrap_or_default()
    }

    /// The manifest by its fields, in the form in which `HyperShift` hashes it.
    pub(crate) fn object(&self) -> Result<Object, ConfigError> {
        let mut value = Cow::Borrowed(&self.value);
        let is_tuning = ["Tuned", "PerformanceProfile"].contains(&self.kind().1);
        let fields: &'static [Field] = match self.kind() {
            (_, kind) if is_tuning != (self.key == "tuning") => {
                let other = if is_tuning { "spec.tuningConfig" } else { "spec.config" };
                let cause = format!(
                    "HyperShift accepts no {kind:?} in this key; put the manifest \
                    in a ConfigMap that the NodePool lists in {other}"
                );
                return Err(self.error(self.line + 1, cause));
            }
            ("machineconfiguration.openshift.io/v1", "MachineConfig") => {
                if value["spec"]["fips"] == false {
                    value.to_mut()["spec"]["fips"].take();
                }
                fields::MACHINE_CONFIG
            }
            ("machineconfiguration.openshift.io/v1", "KubeletConfig") => fields::KUBELET_CONFIG,
            ("machineconfiguration.openshift.io/v1", "ContainerRuntimeConfig") => {
                fields::CONTAINER_RUNTIME_CONFIG
            }
            ("config.openshift.io/v1", kind @ "ImageDigestMirrorSet")
            | ("operator.openshift.io/v1alpha1", kind @ "ImageContentSourcePolicy") => {
                let is_set = kind == "ImageDigestMirrorSet";
                let field = if is_set { "imageDigestMirrors" } else { "repositoryDigestMirrors" };
                let refuse = |cause| self.error(self.line + 1, format!("spec.{field}{cause}"));
                let mirrors = value["spec"][field].clone();
                let mirrors: Option<Vec<ImageContentSource>> = serde_json::from_value(mirrors)
                    .map_err(|error| refuse(format!(": {error}")))?;
                for (index, ImageContentSource { source, .. }) in
                    mirrors.iter().flatten().enumerate()
                {
                    let image = format!("{}/image", source.trim_start_matches("*."));
                    if image.parse::<ImageRef>().is_err() {
                        let cause = "is neither a registry nor a repository";
                        return Err(refuse(format!("[{index}].source: {source:?} {cause}")));
                    }
                }
                value = Cow::Owned(self.text.clone().into());
                fields::TEXT
            }
            ("config.openshift.io/v1" | "config.openshift.io/v1alpha1", "ClusterImagePolicy") => {
                let v1 =
                    self.text.replace("config.openshift.io/v1alpha1", "config.openshift.io/v1");
                value = Cow::Owned(v1.into());
                fields::TEXT
            }
            ("tuned.openshift.io/v1", "Tuned") => fields::TUNED,
            ("performance.openshift.io/v2", "PerformanceProfile") => fields::PERFORMANCE_PROFILE,
            (version, kind) => {
                let cause = format!("HyperShift accepts no {kind:?} of {version:?}; remove it");
                return Err(self.error(self.line + 1, cause));
            }
        };
        let key = format!("{} {}", self.kind().1, self.name());
        Ok(Object::new(key, self.place(), value.into_owned(), fields))
    }

    /// The `ConfigMap` without its namespace.
    pub(crate) fn place(&self) -> String {
        format!("ConfigMap {}", self.config_map.rsplit('/').next().unwrap_or_default())
    }
}

pub(super) fn full_name(map: &ConfigMap) -> String {
    let part = |part: &Option<String>| part.clone().unwrap_or_default();
    format!("{}/{}", part(&map.metadata.namespace), part(&map.metadata.name))
}
