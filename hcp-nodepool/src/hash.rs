//! One value for all that a rollout brings to the nodes of a pool.

use std::fmt::Write as _;

use hcp_core::api::{NodePool, UpgradeType};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::config::{ConfigError, Manifests, State};

/// Returns the hash of everything that a rollout brings to the nodes of a pool, as 64 hexadecimal digits.
///
/// The hash does not depend on the names and the order of ConfigMaps, on comments, or on fields that leave nodes alone.
/// Different configurations have different hashes: each value is hashed with its type and its length. Hashes can be compared
/// only if all of them were made with the `HostedCluster`, or all without; the same holds for the `Secret` of its SSH key. The `ConfigMaps` that
/// operators generate do not count. A release image that is named by its tag and later by its digest
/// changes the hash, because only a registry knows that both are the same. So does a default that is spelled out, or another
/// spelling of a quantity. Use [`preview`](crate::preview()) to learn whether nodes roll.
///
/// # Errors
///
/// [`ConfigError`] if a `ConfigMap` of the pool is missing or cannot be read.
pub fn config_hash(manifests: &Manifests, pool: &NodePool) -> Result<String, ConfigError> {
    let in_place = pool.spec.management.upgrade_type == UpgradeType::InPlace;
    let state = State::around(manifests, pool);
    state.check_readable(pool)?;
    let mut hashes = Vec::new();
    for object in state.objects(pool)?.into_iter().chain(state.ssh_key(pool)) {
        let fields = object.effective(in_place);
        if !fields.is_empty() {
            hashes.push(digest(&Value::from(vec![object.key.into(), Value::Object(fields)])));
        }
    }
    hashes.sort_unstable();
    Ok(digest(&Value::from(hashes)))
}

fn digest(value: &Value) -> String {
    let mut hasher = Sha256::new();
    feed(&mut hasher, value);
    hasher.finalize().iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// Feeds a value with its type and its length, and maps in the order of their keys.
fn feed(hasher: &mut Sha256, value: &Value) {
    let mut head = |kind: u8, length: usize| {
        hasher.update([kind]);
        hasher.update((length as u64).to_le_bytes());
    };
    match value {
        Value::Object(map) => {
            head(b'{', map.len());
            let mut entries: Vec<_> = map.iter().collect();
            entries.sort_unstable_by_key(|(key, _)| *key);
            for (key, value) in entries {
                feed(hasher, &Value::from(key.as_str()));
                feed(hasher, value);
            }
        }
        Value::Array(list) => {
            head(b'[', list.len());
            for value in list {
                feed(hasher, value);
            }
        }
        Value::String(text) => {
            head(b'"', text.len());
            hasher.update(text);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {
            let text = value.to_string();
            head(b'0', text.len());
            hasher.update(text);
        }
    }
}
