//! [`read`]: reads single keys from a snapshot.

use std::collections::BTreeMap;
use std::path::Path;

use super::bolt::Page;
use super::bucket::Leaves;
use super::error::{Fault, SnapshotError};
use super::key::{StoreKey, check_value};
use super::open;
use super::source::ReadAt;

/// Keys with their values.
type Entries = BTreeMap<Vec<u8>, Vec<u8>>;

/// Reads the keys that begin with `prefix`, with their values as they were when the snapshot was taken.
///
/// The keys of OpenShift begin with `/kubernetes.io/`, and those of other Kubernetes clusters with `/registry/`. An
/// object has a key such as `/kubernetes.io/configmaps/NAMESPACE/NAME`. Keys that only begin with this text are
/// returned, too.
///
/// Values are returned as etcd stores them: JSON for custom resources, Kubernetes' protobuf for most other types, and
/// ciphertext if the API server encrypts them. [`EncryptionKey::of`](super::EncryptionKey::of) tells which key is
/// needed.
///
/// This function stops only at pages that it cannot read. [`verify`](super::verify) checks the whole file.
///
/// # Errors
///
/// [`SnapshotError`] if the file cannot be read, or is not an etcd database.
///
/// ```
/// # let snapshot = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/small.db");
/// for (key, value) in hcp_etcd::snapshot::read(&snapshot, "/registry/configmaps/default/")? {
///     println!("{}: {} bytes", String::from_utf8_lossy(&key), value.len());
/// }
/// # Ok::<(), hcp_etcd::snapshot::SnapshotError>(())
/// ```
pub fn read(snapshot: &Path, prefix: impl AsRef<[u8]>) -> Result<Entries, SnapshotError> {
    let (file, length) = open(snapshot)?;
    read_source(&file, length, prefix.as_ref()).map_err(|fault| fault.in_file(snapshot))
}

pub(super) fn read_source<R: ReadAt + ?Sized>(
    source: &R,
    length: u64,
    prefix: &[u8],
) -> Result<Entries, Fault> {
    read_as(source, length, prefix, |_, value| value)
}

/// Reads the keys that begin with `prefix`. `keep` gets the create revision and the value of each.
pub(super) fn read_as<R: ReadAt + ?Sized, T>(
    source: &R,
    length: u64,
    prefix: &[u8],
    keep: fn(u64, Vec<u8>) -> T,
) -> Result<BTreeMap<Vec<u8>, T>, Fault> {
    let mut found = BTreeMap::new();
    let mut leaves = Leaves::open(source, length, b"key")?;
    while let Some(leaf) = leaves.next()? {
        read_leaf(source, leaf, prefix, keep, &mut found)?;
    }
    Ok(found)
}

/// Adds the entries of a page. Each revision of a key replaces the one before it.
fn read_leaf<R: ReadAt + ?Sized, T>(
    source: &R,
    mut leaf: Page,
    prefix: &[u8],
    keep: fn(u64, Vec<u8>) -> T,
    found: &mut BTreeMap<Vec<u8>, T>,
) -> Result<(), Fault> {
    while let Some(element) = leaf.next_element(source)? {
        let revision =
            StoreKey::parse(leaf.key()).map_err(|rule| leaf.fault_at(element.key_start, rule))?;
        let Some(entry) = check_value(&mut leaf, source, &element, revision)? else { continue };
        if leaf.part(source, entry.key.clone(), prefix.len())? != prefix {
            continue;
        }
        let mut whole = |range: std::ops::Range<u64>| {
            let mut bytes = Vec::new();
            leaf.stream(source, range.start, range.end, |piece| bytes.extend_from_slice(piece))?;
            Ok::<_, Fault>(bytes)
        };
        let key = whole(entry.key)?;
        if revision.tombstone {
            found.remove(&key);
        } else {
            found.insert(key, keep(entry.create_revision, whole(entry.value)?));
        }
    }
    Ok(())
}
