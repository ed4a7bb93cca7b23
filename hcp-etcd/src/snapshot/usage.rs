//! Counts the live keys and their bytes by prefix, and finds the encryption keys that the values need.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, Hasher, RandomState};

use serde::{Deserialize, Serialize};

/// The greatest number of prefixes, which is more than Kubernetes has types. Further keys are counted under an empty
/// prefix.
const MAX_PREFIXES: usize = 4096;
/// The greatest number of encryption keys, which is more than any cluster has.
const MAX_ENCRYPTION_KEYS: usize = 1024;
/// The beginning of a value that Kubernetes' API server has encrypted. Provider, version and key name follow.
const ENCRYPTED: &[u8] = b"k8s:enc:";
/// The number of bytes in which a value's encryption key is searched.
pub(super) const MARK: usize = 512;

/// The keys with one prefix: for Kubernetes, the objects of one resource type.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PrefixUsage {
    /// The prefix, such as `/registry/secrets`. Empty for keys without a `/`.
    pub prefix: String,
    /// The number of keys that exist.
    pub keys: u64,
    /// The number of bytes in all kept revisions of these keys, including deleted keys.
    pub bytes: u64,
}

/// A key that Kubernetes' API server needs to read some of the values. Without it, the backup of these values is useless.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EncryptionKey {
    /// The provider in the `EncryptionConfiguration`: `aescbc`, `aesgcm`, `secretbox` or `kms`.
    pub provider: String,
    /// The name of the key, or of the KMS plugin.
    pub name: String,
}

impl EncryptionKey {
    /// Returns the key with which Kubernetes' API server has encrypted a value, or `None` if the value is not
    /// encrypted.
    #[must_use]
    pub fn of(value: &[u8]) -> Option<Self> {
        Self::of_mark(mark(value)?)
    }

    /// Returns `true` for a key in a KMS, which no backup can contain.
    #[must_use]
    pub fn is_external(&self) -> bool {
        self.provider == "kms"
    }

    fn of_mark(mark: &[u8]) -> Option<Self> {
        let mut parts = mark.split(|byte| *byte == b':').map(String::from_utf8_lossy);
        let (provider, _version, name) = (parts.next()?, parts.next()?, parts.next()?);
        Some(Self { provider: provider.into_owned(), name: name.into_owned() })
    }
}

/// Counters for one walk through a store.
#[derive(Debug, Default)]
pub(super) struct Usage {
    hasher: RandomState,
    /// The newest revision of each key, by the key's hash: the numbers of its prefix and its encryption key. `None` if
    /// this revision deletes the key.
    newest: HashMap<u64, Option<(u16, u16)>, BuildHasherDefault<Hashed>>,
    /// The same numbers for the keys that exist, and have no revision in `newest`.
    unchanged: Vec<(u16, u16)>,
    prefixes: Names<u64>,
    encryption_keys: Names<()>,
    /// The number that values without an encryption key share.
    plain: Option<u16>,
}

/// Uses numbers that are hashes already.
#[derive(Debug, Default)]
struct Hashed(u64);

impl Hasher for Hashed {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write_u64(&mut self, hash: u64) {
        self.0 = hash;
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.iter().fold(self.0, |hash, byte| hash.rotate_left(8) ^ u64::from(*byte));
    }
}

/// A number for each name, and a value that belongs to it.
#[derive(Debug, Default)]
struct Names<T> {
    numbers: HashMap<Vec<u8>, u16>,
    kept: Vec<(Vec<u8>, T)>,
}

impl<T: Default> Names<T> {
    /// Returns the number of a name. All names beyond `limit` share one number.
    fn number(&mut self, name: &[u8], limit: usize) -> u16 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        let name = if self.kept.len() < limit { name } else { b"" };
        let next = u16::try_from(self.kept.len()).unwrap_or(u16::MAX);
        let number = *self.numbers.entry(name.to_vec()).or_insert(next);
        if number == next {
            self.kept.push((name.to_vec(), T::default()));
        }
        number
    }
}

impl Usage {
    /// Creates counters for later revisions of the same store.
    pub(super) fn later(&self) -> Self {
        Self { hasher: self.hasher.clone(), ..Self::default() }
    }

    /// Adds the counters that [`later`](Self::later) has created. No revisions may follow.
    pub(super) fn add(&mut self, mut later: Self) {
        let add_prefix = |(name, bytes): (Vec<u8>, u64)| self.prefix(&name, bytes);
        let prefixes: Vec<_> = later.prefixes.kept.into_iter().map(add_prefix).collect();
        let marks = later.encryption_keys.kept.into_iter();
        let marks: Vec<_> = marks
            .map(|(mark, ())| self.encryption_keys.number(&mark, MAX_ENCRYPTION_KEYS))
            .collect();
        let number =
            |numbers: &[u16], old| numbers.get(usize::from(old)).copied().unwrap_or_default();
        for (prefix, mark) in later.newest.values_mut().flatten() {
            (*prefix, *mark) = (number(&prefixes, *prefix), number(&marks, *mark));
        }
        // One map for all keys would have to grow first, which takes longer.
        let earlier = std::mem::replace(&mut self.newest, later.newest).into_iter();
        let unchanged = earlier.filter(|(key, _)| !self.newest.contains_key(key));
        self.unchanged.extend(unchanged.filter_map(|(_, newest)| newest));
    }

    /// Returns the number of the encryption key that is named at the beginning of a value. Values without one share a
    /// number.
    pub(super) fn encryption(&mut self, value: &[u8]) -> u16 {
        let mut number = |mark| self.encryption_keys.number(mark, MAX_ENCRYPTION_KEYS);
        match mark(value) {
            Some(mark) => number(mark),
            None => *self.plain.get_or_insert_with(|| number(b"")),
        }
    }

    /// Counts a revision of `key` with its size. `encryption` is the number of its encryption key, or `None` if the
    /// revision deletes the key.
    pub(super) fn count(&mut self, key: &[u8], encryption: Option<u16>, bytes: u64) {
        let prefix = self.prefix(prefix(key), bytes);
        let newest = encryption.map(|encryption| (prefix, encryption));
        self.newest.insert(self.hasher.hash_one(key), newest);
    }

    fn prefix(&mut self, prefix: &[u8], bytes: u64) -> u16 {
        let number = self.prefixes.number(prefix, MAX_PREFIXES);
        if let Some((_, total)) = self.prefixes.kept.get_mut(usize::from(number)) {
            *total += bytes;
        }
        number
    }

    /// Returns the prefixes, largest first, and the encryption keys of the values that exist.
    pub(super) fn finish(self) -> (Vec<PrefixUsage>, Vec<EncryptionKey>) {
        let mut keys = vec![0; self.prefixes.kept.len()];
        let mut needed = vec![false; self.encryption_keys.kept.len()];
        for (prefix, encryption_key) in self.newest.values().flatten().chain(&self.unchanged) {
            keys.get_mut(usize::from(*prefix)).into_iter().for_each(|count| *count += 1);
            needed.get_mut(usize::from(*encryption_key)).into_iter().for_each(|it| *it = true);
        }
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let prefixes = self.prefixes.kept.iter().zip(keys);
        let mut prefixes: Vec<_> = prefixes
            .map(|((prefix, bytes), keys)| PrefixUsage {
                prefix: text(prefix),
                keys,
                bytes: *bytes,
            })
            .collect();
        prefixes.sort_by(|a, b| b.bytes.cmp(&a.bytes).then_with(|| a.prefix.cmp(&b.prefix)));
        let marks = self.encryption_keys.kept.iter().zip(needed).filter(|(_, needed)| *needed);
        let mut encryption_keys: Vec<_> =
            marks.filter_map(|((mark, ()), _)| EncryptionKey::of_mark(mark)).collect();
        encryption_keys.sort();
        encryption_keys.dedup();
        (prefixes, encryption_keys)
    }
}

/// Returns the first two parts of a key, or three if the second is an API group. The last part is never included,
/// because it names the object.
fn prefix(key: &[u8]) -> &[u8] {
    let mut ends = key.iter().enumerate().skip(1).filter(|(_, byte)| **byte == b'/');
    let mut next = || ends.next().map(|(at, _)| at);
    let (first, second) = (next().unwrap_or(0), next());
    let is_group = second.is_some_and(|second| key[first..second].contains(&b'.'));
    let end = if is_group { next().or(second) } else { second };
    &key[..end.unwrap_or(first)]
}

/// Returns `aescbc:v1:key1` for `k8s:enc:aescbc:v1:key1:…`.
fn mark(value: &[u8]) -> Option<&[u8]> {
    let rest = value.strip_prefix(ENCRYPTED)?;
    let end = rest.iter().enumerate().filter(|(_, byte)| **byte == b':').nth(2)?.0;
    rest.get(..end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubernetes_keys_have_their_type_as_prefix() {
        let cases = [
            ("/registry/secrets/ns/name", "/registry/secrets"),
            ("/registry/namespaces/ns", "/registry/namespaces"),
            ("/kubernetes.io/secrets/ns/name", "/kubernetes.io/secrets"),
            ("/registry/cilium.io/ciliumnodes/node", "/registry/cilium.io/ciliumnodes"),
            ("/registry/health", "/registry"),
            ("compact_rev_key", ""),
            ("writer/once/1", "writer/once"),
            ("/", ""),
            ("", ""),
        ];
        for (key, expected) in cases {
            assert_eq!(prefix(key.as_bytes()), expected.as_bytes(), "{key}");
        }
    }

    #[test]
    fn only_values_that_exist_need_their_encryption_key() {
        let mut usage = Usage::default();
        let writes: [(&str, &[u8]); 5] = [
            ("/r/secrets/a/1", b"k8s:enc:aescbc:v1:old:\x01"),
            ("/r/secrets/a/2", b"k8s:enc:kms:v2:vault:\x02"),
            ("/r/secrets/a/3", b"k8s:enc:secretbox:v1:gone:\x02"),
            ("/r/secrets/a/1", b"k8s:enc:aescbc:v1:new:\x01"),
            ("/r/pods/a/1", b"k8s\0"),
        ];
        for (key, value) in writes {
            let encryption = usage.encryption(value);
            usage.count(key.as_bytes(), Some(encryption), 10);
        }
        usage.count(b"/r/secrets/a/3", None, 5);
        let (prefixes, keys) = usage.finish();
        assert_eq!(prefixes.iter().map(|prefix| prefix.keys).sum::<u64>(), 3);
        let prefixes: Vec<_> = prefixes.iter().map(|p| (&*p.prefix, p.keys, p.bytes)).collect();
        assert_eq!(prefixes, [("/r/secrets", 2, 45), ("/r/pods", 1, 10)]);
        let keys: Vec<_> = keys.iter().map(|key| (&*key.provider, &*key.name)).collect();
        assert_eq!(keys, [("aescbc", "new"), ("kms", "vault")]);
        assert_eq!(EncryptionKey::of(writes[0].1).unwrap().name, "old");
        assert_eq!(EncryptionKey::of(writes[4].1), None);
    }

    #[test]
    fn a_key_counts_once_in_both_halves_of_a_walk() {
        let mut usage = Usage::default();
        let mut later = usage.later();
        let old = usage.encryption(b"k8s:enc:aescbc:v1:old:\x01");
        for key in ["/r/a/1", "/r/a/2", "/r/b/3"] {
            usage.count(key.as_bytes(), Some(old), 1);
        }
        let new = later.encryption(b"k8s:enc:aescbc:v1:new:\x01");
        later.count(b"/r/b/3", Some(new), 1);
        later.count(b"/r/a/2", None, 1);
        later.count(b"/r/c/4", Some(new), 1);
        usage.add(later);
        let (prefixes, keys) = usage.finish();
        let prefixes: Vec<_> = prefixes.iter().map(|p| (&*p.prefix, p.keys, p.bytes)).collect();
        assert_eq!(prefixes, [("/r/a", 1, 3), ("/r/b", 1, 2), ("/r/c", 1, 1)]);
        let keys: Vec<_> = keys.iter().map(|key| &*key.name).collect();
        assert_eq!(keys, ["new", "old"]);
    }

    #[test]
    fn prefixes_without_end_take_bounded_memory() {
        let mut usage = Usage::default();
        (0..10_000).for_each(|n| usage.count(format!("/{n}/a/b").as_bytes(), Some(0), 1));
        let (prefixes, _) = usage.finish();
        assert_eq!(prefixes.len(), MAX_PREFIXES + 1);
        assert_eq!((&*prefixes[0].prefix, prefixes[0].keys), ("", 10_000 - MAX_PREFIXES as u64));
    }
}
