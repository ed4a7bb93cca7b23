//! [`SnapshotContents`]: reads all buckets of a database, and checks their structure.

use std::ops::Range;
use std::panic::resume_unwind;
use std::thread;

use serde::{Deserialize, Serialize};

use super::bolt::{Database, Element, Page};
use super::error::{Fault, Rule};
use super::key::{StoreKey, check_value, varint};
use super::member::SnapshotMember;
use super::source::{ReadAhead, ReadAt, WINDOW, u64_at};
use super::tree::Tree;
use super::usage::{EncryptionKey, MARK, PrefixUsage, Usage};

/// The flag of a leaf element whose value is a bucket.
const IS_BUCKET: u32 = 1;
/// The length of the header in a bucket's value: root page id and sequence.
const BUCKET_HEADER: u64 = 16;
const MAX_MEMBERS: usize = 1024;
/// A length in bytes that no version of etcd reaches.
const MAX_VERSION: usize = 32;

/// The contents of an etcd database.
///
/// `hash`, `revision`, `total_keys` and `total_size` equal `hash`, `revision`, `totalKey` and `totalSize` in the output
/// of `etcdutl snapshot status` 3.5.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SnapshotContents {
    /// A CRC-32C of all buckets in byte order, with the name, keys and values of each.
    ///
    /// Do not compare it with a member's HashKV, which covers other bytes.
    pub hash: u32,
    /// A CRC-32C of bucket `key` alone. It is equal for members with the same history.
    pub(crate) revisions_hash: u32,
    /// The main revision of the newest entry. 0 if the store has never contained a key.
    pub revision: u64,
    /// The number of entries in all buckets, as `etcdutl` 3.5 counts them: every kept revision, and etcd's own records.
    pub total_keys: u64,
    /// The number of kept revisions of all keys, including deletions.
    pub revisions: u64,
    /// The number of keys that exist.
    pub keys: u64,
    /// The size of the database in bytes, according to its meta page. It includes free pages, but not the digest.
    pub total_size: u64,
    /// The etcd version of the cluster, such as `3.5.0`. `None` if the cluster was only just created.
    pub cluster_version: Option<String>,
    /// The members of the cluster, by id.
    pub members: Vec<SnapshotMember>,
    /// The use of each prefix, largest first. It shows what fills the database.
    pub prefixes: Vec<PrefixUsage>,
    /// The keys that Kubernetes' API server needs to read the values. Save them with the snapshot.
    pub encryption_keys: Vec<EncryptionKey>,
}

/// The state of one walk through a database.
#[derive(Debug, Default)]
struct Walk {
    found: SnapshotContents,
    usage: Usage,
    has_key_bucket: bool,
    /// The CRC-32C of the keys and values in the current bucket, and their length.
    bucket: (u32, usize),
}

/// The buckets whose entries have a meaning here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bucket {
    Key,
    Lease,
    Members,
    Cluster,
    Other,
}

impl SnapshotContents {
    /// Reads the database in the first `length` bytes of `source`.
    pub(super) fn read<R: ReadAt + Sync + ?Sized>(source: &R, length: u64) -> Result<Self, Fault> {
        let source = ReadAhead::new(source, length);
        let database = &mut Database::open(&source, length)?;
        let mut walk = Walk::default();
        let mut root = Tree::new(database.root());
        while let Some(mut leaf) = root.next_leaf(database)? {
            while let Some(element) = leaf.next_element(database.source)? {
                if element.flags != IS_BUCKET {
                    return Err(leaf
                        .fault_at(element.key_start, Rule::ElementFlags { flags: element.flags }));
                }
                let name = leaf.key().to_vec();
                walk.read_bucket(database, &mut leaf, &element, &name)
                    .map_err(|fault| fault.in_bucket(&name))?;
            }
        }
        if !walk.has_key_bucket {
            return Err(Fault::at(0, Some(database.root()), Rule::KeyBucketMissing));
        }
        let mut found = walk.found;
        found.total_size = database.size();
        (found.prefixes, found.encryption_keys) = walk.usage.finish();
        found.keys = found.prefixes.iter().map(|prefix| prefix.keys).sum();
        Ok(found)
    }
}

impl Walk {
    fn read_bucket<R: ReadAt + Sync + ?Sized>(
        &mut self,
        database: &mut Database<'_, ReadAhead<'_, R>>,
        parent: &mut Page,
        element: &Element,
        name: &[u8],
    ) -> Result<(), Fault> {
        let bucket = match name {
            b"key" => Bucket::Key,
            b"lease" => Bucket::Lease,
            b"members" => Bucket::Members,
            b"cluster" => Bucket::Cluster,
            _ => Bucket::Other,
        };
        let size = element.value_end - element.value_start;
        if size < BUCKET_HEADER {
            return Err(parent.fault_at(element.value_start, Rule::BucketHeader { size }));
        }
        self.bucket = (0, 0);
        let root = u64_at(parent.peek(database.source, element.value_start, 16)?, 0);
        if root == 0 {
            let inline = element.value_start + BUCKET_HEADER;
            let leaf = database.inline_page(inline, element.value_end)?;
            self.read_leaf(database.source, leaf, bucket)?;
        } else {
            self.read_tree(database, root, bucket)?;
        }
        let (hash, length) = self.bucket;
        let before = crc32c::crc32c_append(self.found.hash, name);
        self.found.hash = crc32c::crc32c_combine(before, hash, length);
        if bucket == Bucket::Key {
            self.has_key_bucket = true;
            self.found.revisions_hash = hash;
        }
        Ok(())
    }

    /// Reads a tree with two threads, each one half. Nearly all data are in one tree.
    fn read_tree<R: ReadAt + Sync + ?Sized>(
        &mut self,
        database: &mut Database<'_, ReadAhead<'_, R>>,
        root: u64,
        bucket: Bucket,
    ) -> Result<(), Fault> {
        let [first, second] = Tree::halves(root, database)?;
        let mut later = Self { usage: self.usage.later(), ..Self::default() };
        let source = database.source.another();
        let mut same = database.through(&source);
        thread::scope(|scope| {
            let read = || later.read_leaves(&mut same, second, bucket);
            let reading = thread::Builder::new().spawn_scoped(scope, read)?;
            self.read_leaves(database, first, bucket)?;
            reading.join().unwrap_or_else(|panic| resume_unwind(panic))
        })?;
        self.found.total_keys += later.found.total_keys;
        self.found.revisions += later.found.revisions;
        self.found.revision = self.found.revision.max(later.found.revision);
        self.found.members.append(&mut later.found.members);
        let ((hash, length), (next, more)) = (self.bucket, later.bucket);
        self.bucket = (crc32c::crc32c_combine(hash, next, more), length + more);
        self.usage.add(later.usage);
        Ok(())
    }

    fn read_leaves<R: ReadAt + ?Sized>(
        &mut self,
        database: &mut Database<'_, R>,
        mut tree: Tree,
        bucket: Bucket,
    ) -> Result<(), Fault> {
        while let Some(leaf) = tree.next_leaf(database)? {
            self.read_leaf(database.source, leaf, bucket)?;
        }
        Ok(())
    }

    fn read_leaf<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        mut leaf: Page,
        bucket: Bucket,
    ) -> Result<(), Fault> {
        let mut run = 0..0;
        while let Some(element) = leaf.next_element(source)? {
            if element.flags != 0 {
                return Err(
                    leaf.fault_at(element.key_start, Rule::ElementFlags { flags: element.flags })
                );
            }
            self.found.total_keys += 1;
            match bucket {
                Bucket::Key => self.read_revision(source, &mut leaf, &element)?,
                Bucket::Lease => {
                    if !is_lease(leaf.part(
                        source,
                        element.value_start..element.value_end,
                        WINDOW,
                    )?) {
                        return Err(leaf.fault_at(element.value_start, Rule::LeaseMalformed));
                    }
                }
                Bucket::Members => self.read_member(source, &mut leaf, &element)?,
                Bucket::Cluster if leaf.key() == b"clusterVersion" => {
                    let value = element.value_start..element.value_end;
                    let text = leaf.part(source, value, MAX_VERSION)?;
                    self.found.cluster_version = Some(String::from_utf8_lossy(text).into_owned());
                }
                Bucket::Cluster | Bucket::Other => {}
            }
            // bbolt leaves no gaps, so the page is hashed at once.
            if element.key_start != run.end {
                self.hash(source, &mut leaf, run)?;
                run = element.key_start..element.key_start;
            }
            run.end = element.value_end;
        }
        self.hash(source, &mut leaf, run)
    }

    /// Adds a range of the page to the hash of the bucket.
    fn hash<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        leaf: &mut Page,
        range: Range<u64>,
    ) -> Result<(), Fault> {
        let (hash, length) = &mut self.bucket;
        leaf.stream(source, range.start, range.end, |piece| {
            *hash = crc32c::crc32c_append(*hash, piece);
            *length += piece.len();
        })
    }

    fn read_revision<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        leaf: &mut Page,
        element: &Element,
    ) -> Result<(), Fault> {
        let key =
            StoreKey::parse(leaf.key()).map_err(|rule| leaf.fault_at(element.key_start, rule))?;
        self.found.revision = key.main;
        self.found.revisions += 1;
        let Some(found) = check_value(leaf, source, element, key)? else { return Ok(()) };
        let bytes = element.value_end - element.key_start;
        let encryption = if key.tombstone {
            None
        } else {
            Some(self.usage.encryption(leaf.part(source, found.value, MARK)?))
        };
        self.usage.count(leaf.part(source, found.key, WINDOW)?, encryption, bytes);
        Ok(())
    }

    fn read_member<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        leaf: &mut Page,
        element: &Element,
    ) -> Result<(), Fault> {
        if self.found.members.len() >= MAX_MEMBERS {
            let rule = Rule::TooManyMembers { limit: MAX_MEMBERS };
            return Err(leaf.fault_at(element.key_start, rule));
        }
        let size = usize::try_from(element.value_end - element.value_start);
        let Some(size) = size.ok().filter(|size| *size <= WINDOW) else {
            return Err(leaf.fault_at(element.value_start, Rule::MemberMalformed));
        };
        let key = leaf.key().to_vec();
        let value = leaf.peek(source, element.value_start, size)?;
        let member = SnapshotMember::parse(&key, value)
            .map_err(|rule| leaf.fault_at(element.value_start, rule))?;
        self.found.members.push(member);
        Ok(())
    }
}

/// Returns `true` for a valid `leasepb.Lease`. All its fields are numbers.
fn is_lease(mut value: &[u8]) -> bool {
    while let Some((tag @ 8.., rest)) = varint(value)
        && tag.is_multiple_of(8)
        && let Some((_, rest)) = varint(rest)
    {
        value = rest;
    }
    value.is_empty()
}
