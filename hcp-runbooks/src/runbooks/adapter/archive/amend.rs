//! Brings the objects of a whole backup up to the data, which a recording makes newer.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::version::ReleaseVersion;
use hcp_etcd::snapshot::EncryptionKey;
use k8s_openapi::ByteString;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::Archive;
use crate::objects::Keys;
use crate::runbooks::data::effect::some_of;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::settings::key_name;
use crate::runbooks::rules::notice::Notice;

/// The fields of `spec.secretEncryption.aescbc`.
const FIELDS: [&str; 2] = ["activeKey", "backupKey"];

/// The parts that the caller of a recovery adds to the backup.
#[derive(Clone, Default)]
pub(crate) struct Amendments {
    pub(crate) keys: Keys,
    pub(crate) release: Option<String>,
}

impl Archive {
    /// The data name their release, too. But a tenant writes them, and must not choose the images
    /// that run on a management cluster.
    pub(crate) fn set_release(&mut self, image: &str) {
        let Some(cluster) = self.cluster_mut() else { return };
        if let Some(spec) = cluster["spec"].as_object_mut() {
            spec.insert("release".to_owned(), json!({ "image": image }));
            spec.remove("controlPlaneRelease");
        }
        let installed = ReleaseVersion::of_image(image).map(|version| {
            json!({ "version": version.to_string(), "image": image, "state": "Completed" })
        });
        if let Some(history) = cluster.pointer_mut("/status/version/history") {
            *history = installed.into_iter().collect();
        }
    }

    /// Lets the spec name the keys that the data need. Only keys whose bytes are here count.
    pub(crate) fn arrange_keys(
        &mut self,
        needed: &[EncryptionKey],
        supplied: &Keys,
    ) -> Result<Option<Notice>, Refusal> {
        let Some(cluster) = self.cluster_mut().cloned() else { return Ok(None) };
        let aescbc = needed.iter().filter(|key| key.provider == "aescbc");
        let mut needed: Vec<_> = aescbc.map(|key| key.name.clone()).collect();
        // From 4.22 on, the status decides, and that of a new cluster has only the active key.
        let has_one_key = cluster["status"]["secretEncryption"]["activeKey"].is_object();
        let [active, backup] = FIELDS.map(|field| {
            let secret = &cluster["spec"]["secretEncryption"]["aescbc"][field]["name"];
            self.keys().find(|(name, _)| *name == secret).map(|(_, key)| key_name(&key))
        });
        let mut named = BTreeSet::from_iter(active.clone());
        if !has_one_key {
            named.extend(backup.into_iter().chain(self.saved_keys()));
        }
        if needed.iter().all(|key| named.contains(key)) {
            return Ok(None);
        } else if needed.len() > if has_one_key { 1 } else { FIELDS.len() } {
            return Err(Refusal::TooManyKeys { keys: some_of(needed) });
        }
        let all = self.keys().map(|(_, key)| key).chain(supplied.0.iter().cloned());
        let all: BTreeMap<_, _> = all.map(|key| (key_name(&key), ByteString(key))).collect();
        if let Some(key) = needed.iter().find(|key| !all.contains_key(*key)) {
            return Err(Refusal::KeyNotInBackup { key: some_of([key]) });
        }
        // A rotation has replaced the key that was active when the objects were saved.
        needed.sort_by_key(|key| Some(key) == active.as_ref());
        let metadata = &cluster["metadata"];
        let mut fields = json!({});
        for (field, key) in FIELDS.into_iter().zip(&needed) {
            let name = format!("{}-{key}", metadata["name"].as_str().unwrap_or_default());
            self.objects.push(json!({
                "apiVersion": "v1", "kind": "Secret", "type": "Opaque", "data": { "key": all[key] },
                "metadata": { "name": name, "namespace": metadata["namespace"] },
            }));
            fields[field] = json!({ "name": name });
        }
        if let Some(spec) = self.cluster_mut().and_then(|cluster| cluster["spec"].as_object_mut()) {
            spec.insert(
                "secretEncryption".to_owned(),
                json!({ "type": "aescbc", "aescbc": fields }),
            );
        }
        Ok(Some(Notice::KeysReplaced(needed)))
    }

    fn cluster_mut(&mut self) -> Option<&mut Value> {
        self.objects.iter_mut().find(|object| object["kind"] == "HostedCluster")
    }

    /// Returns the name and the key of each Secret that has one.
    fn keys(&self) -> impl Iterator<Item = (&Value, Vec<u8>)> {
        self.objects.iter().filter(|object| object["kind"] == "Secret").filter_map(|secret| {
            let key = ByteString::deserialize(&secret["data"]["key"]).ok()?;
            Some((&secret["metadata"]["name"], key.0))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runbooks::model::samples::location;

    /// Each letter is a key: `a` is active, `b` the backup key, and `r` retired.
    fn archive(has_status: bool) -> Archive {
        let aescbc = json!({ "activeKey": { "name": "a" }, "backupKey": { "name": "b" } });
        let cluster = json!({
            "kind": "HostedCluster", "spec": { "secretEncryption": { "aescbc": aescbc } },
            "status": { "secretEncryption": { "activeKey": has_status.then(|| json!({})) } },
        });
        let secrets = ["a", "b", "r"].map(|name| {
            json!({ "kind": "Secret", "metadata": { "name": name }, "data": { "key": ByteString(name.into()) } })
        });
        Archive::new([cluster].into_iter().chain(secrets).collect())
    }

    #[test]
    fn the_spec_gets_the_keys_that_the_data_need() {
        for (has_status, needed, supplied, expected) in [
            (false, "ab", "", "ab"),
            (false, "n", "", "key-not-in-backup"),
            (false, "n", "x", "key-not-in-backup"),
            (false, "an", "xn", "na"),
            (false, "r", "", "r"),
            (false, "abn", "n", "too-many-keys"),
            (true, "a", "", "ab"),
            (true, "b", "", "b"),
            (true, "ab", "", "too-many-keys"),
        ] {
            let mut archive = archive(has_status);
            let keys =
                needed.bytes().map(|key| json!({ "provider": "aescbc", "name": key_name(&[key]) }));
            let keys: Vec<_> = serde_json::from_value(keys.collect()).unwrap();
            let supplied = Keys(supplied.bytes().map(|key| vec![key]).collect());
            let found = if let Err(refusal) = archive.arrange_keys(&keys, &supplied) {
                refusal.describe(&location()).id.to_owned()
            } else {
                let spec = &archive.objects[0]["spec"]["secretEncryption"]["aescbc"];
                let key = |field| archive.keys().find(|(name, _)| **name == spec[field]["name"]);
                FIELDS.into_iter().filter_map(key).map(|(_, key)| char::from(key[0])).collect()
            };
            assert_eq!(found, expected, "{has_status} {needed}");
        }
    }
}
