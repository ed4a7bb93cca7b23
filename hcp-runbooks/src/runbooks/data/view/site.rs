//! [`SiteRecord`]: what a hosted cluster takes from its management cluster, in format 1.

use std::collections::BTreeMap;

use kube::api::DynamicObject;
use serde::{Deserialize, Serialize};

use super::object::flag_values;

pub(crate) const FORMAT: u32 = 1;

/// A whole backup stores this. A value is `None` if it could not be read, or the backup is older.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct SiteRecord {
    pub(crate) format: u32,
    /// The UID of the namespace `kube-system`.
    pub(crate) identity: Option<String>,
    pub(crate) operator: Option<OperatorFlags>,
    /// The Deployments of the control plane that want pods, and have no ready one.
    pub(crate) broken_parts: Vec<String>,
}

/// The flags of the Deployment `hypershift/operator`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct OperatorFlags {
    pub(crate) registry_overrides: BTreeMap<String, String>,
    pub(crate) oidc_bucket: Option<String>,
    pub(crate) private_platform: Option<String>,
}

impl OperatorFlags {
    pub(crate) fn read(deployment: &DynamicObject) -> Self {
        let last = |flag| flag_values(deployment, flag).pop();
        let overrides = flag_values(deployment, "--registry-overrides");
        let pairs = overrides.iter().flat_map(|list| list.split(','));
        let pairs =
            pairs.filter_map(|pair| pair.split_once('=')).filter(|(old, _)| !old.is_empty());
        Self {
            registry_overrides: pairs.map(|(old, new)| (old.to_owned(), new.to_owned())).collect(),
            oidc_bucket: last("--oidc-storage-provider-s3-bucket-name"),
            private_platform: last("--private-platform"),
        }
    }
}

impl SiteRecord {
    /// Returns the name that the operator of `other` gives to an image of this site.
    pub(crate) fn image_at(&self, other: &Self, image: &str) -> String {
        let both = self.operator.as_ref().zip(other.operator.as_ref());
        let both = both.map(|(old, new)| (&old.registry_overrides, &new.registry_overrides));
        let Some((old, new)) = both.filter(|(old, new)| old != new) else {
            return image.to_owned();
        };
        let original = mapped(image, old.iter().map(|(original, mirror)| (mirror, original)));
        let original = original.unwrap_or_else(|| image.to_owned());
        mapped(&original, new).unwrap_or(original)
    }
}

/// Replaces the longest prefix that has a mapping.
pub(crate) fn mapped<'a>(
    image: &str,
    mappings: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Option<String> {
    let fitting =
        mappings.into_iter().filter_map(|(old, new)| Some((new, image.strip_prefix(old)?)));
    fitting.min_by_key(|(_, rest)| rest.len()).map(|(new, rest)| format!("{new}{rest}"))
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::{from_value, json};

    use super::*;

    pub(crate) fn with_flags(flags: &str) -> SiteRecord {
        let containers = json!([{ "args": flags.split(' ').collect::<Vec<_>>() }]);
        let spec = json!({ "template": { "spec": { "containers": containers } } });
        let deployment = from_value(json!({ "metadata": {}, "spec": spec })).unwrap();
        SiteRecord { operator: Some(OperatorFlags::read(&deployment)), ..SiteRecord::default() }
    }

    #[test]
    fn an_image_follows_the_overrides_of_the_other_site() {
        let old = with_flags("--registry-overrides=vendor/ocp=old/ocp,other=old");
        for (new, expected) in [
            (with_flags("--registry-overrides vendor=new"), "new/ocp@1"),
            (with_flags("--registry-overrides=vendor/ocp=old/ocp"), "old/ocp@1"),
            (with_flags("--registry-overrides=="), "vendor/ocp@1"),
            (SiteRecord::default(), "old/ocp@1"),
        ] {
            assert_eq!(old.image_at(&new, "old/ocp@1"), expected);
        }
    }

    #[test]
    fn format_1_opens() {
        let text = std::fs::read_to_string("tests/data/formats/site-1.json").unwrap();
        let record: SiteRecord = serde_json::from_str(&text).unwrap();
        assert_eq!(serde_json::to_string(&record).unwrap(), text.trim_end());
    }
}
