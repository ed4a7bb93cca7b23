//! [`Sample`]: the facts by which later data are recognized as a continuation of a backup.
//!
//! A manifest is not encrypted. So a sample has no name and no value of a key, and the checksums of a
//! single key have only one byte, which one of 256 wrong guesses matches as well.

use serde::{Deserialize, Serialize};

/// A summary of the keys that exist at one revision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Sample {
    pub(in crate::backup) revision: u64,
    pub(in crate::backup) keys: u64,
    /// The number of keys without a lease.
    pub(in crate::backup) durable_keys: u64,
    /// The sum of the checksums of all keys.
    pub(in crate::backup) digest: u32,
    /// Some keys, the last modified first.
    pub(in crate::backup) landmarks: Vec<SampledKey>,
    /// The `created` and the `name_check` of the last deleted keys. Only a loss brings one back.
    #[serde(default, rename = "deleted_1", skip_serializing_if = "Vec::is_empty")]
    pub(in crate::backup) deleted: Vec<(u64, u8)>,
}

/// One key of a sample. No other key has the same `created` and `name_check`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(in crate::backup) struct SampledKey {
    pub(in crate::backup) created: u64,
    pub(in crate::backup) modified: u64,
    pub(in crate::backup) version: u64,
    pub(in crate::backup) name_check: u8,
    pub(in crate::backup) row_check: u8,
    /// The number of keys that were created up to `created`.
    pub(in crate::backup) created_rank: u64,
    /// The number of keys that were last modified up to `modified`.
    pub(in crate::backup) modified_rank: u64,
}

impl Sample {
    /// Returns the landmarks of both samples that describe the same key.
    pub(in crate::backup) fn shared_with<'a>(
        &'a self,
        other: &'a Self,
    ) -> impl Iterator<Item = (&'a SampledKey, &'a SampledKey)> {
        self.landmarks.iter().filter_map(|own| {
            let is_same = |mark: &&SampledKey| {
                (mark.created, mark.name_check) == (own.created, own.name_check)
            };
            Some((own, other.landmarks.iter().find(is_same)?))
        })
    }
}

impl From<SampledKey> for String {
    fn from(sampled_key: SampledKey) -> Self {
        let SampledKey {
            created,
            modified,
            version,
            name_check,
            row_check,
            created_rank,
            modified_rank,
        } = sampled_key;
        format!(
            "{created} {modified} {version} {name_check} {row_check} {created_rank} {modified_rank}"
        )
    }
}

impl TryFrom<String> for SampledKey {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut words = text.split(' ');
        let mut parse = || {
            let sampled_key = Self {
                created: words.next()?.parse().ok()?,
                modified: words.next()?.parse().ok()?,
                version: words.next()?.parse().ok()?,
                name_check: words.next()?.parse().ok()?,
                row_check: words.next()?.parse().ok()?,
                created_rank: words.next()?.parse().ok()?,
                modified_rank: words.next()?.parse().ok()?,
            };
            words.next().is_none().then_some(sampled_key)
        };
        parse().ok_or("a landmark must have seven numbers")
    }
}
