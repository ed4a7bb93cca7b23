//! The Secrets and ConfigMaps of an input, by namespace.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::references::References;

/// The kinds that [`Namespaces::add`] takes.
pub(super) fn is_reference(kind: &str) -> bool {
    matches!(kind, "Secret" | "ConfigMap" | "ExternalSecret" | "SealedSecret")
}

#[derive(Default)]
pub(super) struct Namespaces {
    own: BTreeMap<Option<String>, References>,
    /// The results of [`Self::visible_to`], because many clusters share a namespace.
    visible: BTreeMap<Option<String>, References>,
    has_secrets: bool,
    has_config_maps: bool,
}

impl Namespaces {
    /// Adds the name and the keys of a Secret or a ConfigMap, or the name of a generated Secret.
    pub(super) fn add(&mut self, object: &Value) {
        let text = |field: &str| object["metadata"][field].as_str().map(str::to_owned);
        let fields = ["data", "stringData", "binaryData"].into_iter();
        let keys = fields.filter_map(|field| object[field].as_object()).flat_map(Map::keys);
        let own = self.own.entry(text("namespace")).or_default();
        let name = text("name").unwrap_or_default();
        match object["kind"].as_str() {
            Some("Secret") => {
                self.has_secrets = true;
                own.secrets.insert(name, keys.cloned().collect());
            }
            Some("ConfigMap") => {
                self.has_config_maps = true;
                own.config_maps.insert(name, keys.cloned().collect());
            }
            _ => {
                let target = object["spec"]["target"]["name"].as_str();
                own.generated_secrets.insert(target.map_or(name, str::to_owned));
            }
        }
        self.visible.clear();
    }

    /// Returns those that the OAuth server of an object can use, or `None` if the input has none at all.
    ///
    /// An object without a namespace is in every namespace. An `OAuth` uses `openshift-config`.
    pub(super) fn visible_to(
        &mut self,
        kind: &str,
        namespace: Option<&str>,
    ) -> Option<&References> {
        if !self.has_secrets && !self.has_config_maps {
            return None;
        }
        let home = if kind == "OAuth" { Some("openshift-config") } else { namespace };
        Some(self.visible.entry(home.map(str::to_owned)).or_insert_with_key(|home| {
            let parts: Vec<_> = match home {
                Some(_) => self.own.get(&None).into_iter().chain(self.own.get(home)).collect(),
                None => self.own.values().collect(),
            };
            References {
                secrets: parts.iter().flat_map(|part| part.secrets.clone()).collect(),
                config_maps: parts.iter().flat_map(|part| part.config_maps.clone()).collect(),
                generated_secrets: parts
                    .iter()
                    .flat_map(|part| part.generated_secrets.clone())
                    .collect(),
                omits_secrets: !self.has_secrets,
            }
        }))
    }
}
