//! The Secrets and ConfigMaps of an input, by namespace.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::references::References;

#[derive(Default)]
pub(super) struct Namespaces {
    own: BTreeMap<Option<String>, References>,
    /// The results of [`Self::visible_to`], because many clusters share a namespace.
    visible: BTreeMap<Option<String>, References>,
}

impl Namespaces {
    /// Adds the name and the keys of a Secret or a ConfigMap.
    pub(super) fn add(&mut self, object: &Value) {
        let text = |field: &str| object["metadata"][field].as_str().map(str::to_owned);
        let fields = ["data", "stringData", "binaryData"].into_iter();
        let keys = fields.filter_map(|field| object[field].as_object()).flat_map(Map::keys);
        let own = self.own.entry(text("namespace")).or_default();
        let of_kind =
            if object["kind"] == "Secret" { &mut own.secrets } else { &mut own.config_maps };
        of_kind.insert(text("name").unwrap_or_default(), keys.cloned().collect());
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
        self.own.first_key_value()?;
        let home = if kind == "OAuth" { Some("openshift-config") } else { namespace };
        Some(self.visible.entry(home.map(str::to_owned)).or_insert_with_key(|home| {
            let parts: Vec<_> = match home {
                Some(_) => self.own.get(&None).into_iter().chain(self.own.get(home)).collect(),
                None => self.own.values().collect(),
            };
            References {
                secrets: parts.iter().flat_map(|part| part.secrets.clone()).collect(),
                config_maps: parts.iter().flat_map(|part| part.config_maps.clone()).collect(),
            }
        }))
    }
}
