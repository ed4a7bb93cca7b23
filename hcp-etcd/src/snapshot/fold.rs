//! Adds later revisions to a snapshot, without etcd. No lease can expire meanwhile, and no revision is too large.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};
use std::path::Path;

use super::SnapshotError;
use super::bucket::{all_rows, buckets, each_row};
use super::builder::Builder;
use super::error::Fault;
use super::rows::{self, Change, KEYS, Live, Row, revision_of};
use crate::health::HashKv;

const BUFFER: usize = 256 << 10;
const LEASES: &[u8] = b"lease";
const META: &[u8] = b"meta";
/// The rows of [`META`] with the revision of the last compaction.
const COMPACTIONS: [&[u8]; 2] = [b"finishedCompactRev", b"scheduledCompactRev"];

/// A verified snapshot, and the revisions that follow it.
pub(crate) struct Fold {
    base: File,
    length: u64,
    /// The new rows, each part after its length.
    tail: BufWriter<File>,
    leases: BTreeMap<i64, i64>,
    witnesses: Vec<HashKv>,
}

/// A database that was written.
pub(crate) struct Written {
    pub(crate) size: u64,
    /// The newest witness that could be used, and `true` if the database has its hash.
    pub(crate) witness: Option<(HashKv, bool)>,
}

impl Fold {
    /// `tail` is an empty file for the new rows.
    pub(crate) fn new(base: File, length: u64, tail: File) -> Self {
        let (leases, witnesses) = Default::default();
        Self { base, length, tail: BufWriter::with_capacity(BUFFER, tail), leases, witnesses }
    }

    /// Returns `true` if these changes have each row that the base has of their revisions.
    pub(crate) fn base_agrees(
        &self,
        revisions: &BTreeMap<u64, Vec<Change>>,
        name: &Path,
    ) -> Result<bool, SnapshotError> {
        let mut agrees = true;
        if !revisions.is_empty() {
            let compared = each_row(&self.base, self.length, KEYS, |name, row| {
                if let Some(changes) = revisions.get(&revision_of(name)) {
                    let change = rows::position_of(name).and_then(|position| changes.get(position));
                    agrees &= change.is_some_and(|change| change.row == row);
                }
                Ok(())
            });
            compared.map_err(|fault| fault.in_file(name))?;
        }
        Ok(agrees)
    }

    /// Adds the next revision.
    pub(crate) fn add(&mut self, revision: u64, changes: &[Change]) -> io::Result<()> {
        for (position, change) in (0..).zip(changes) {
            for part in [&rows::name(revision, position, change.is_deletion), &change.row] {
                self.tail.write_all(&(part.len() as u64).to_le_bytes())?;
                self.tail.write_all(part)?;
            }
        }
        Ok(())
    }

    /// Adds leases with their times to live, in seconds.
    pub(crate) fn add_leases(&mut self, leases: &BTreeMap<i64, i64>) {
        self.leases.extend(leases);
    }

    /// Adds a hash that the source has reported for a revision of this fold.
    pub(crate) fn add_witness(&mut self, witness: HashKv) {
        self.witnesses.push(witness);
    }

    /// Does the same as [`rows::scan`] for the base and the added revisions.
    pub(crate) fn scan<T>(
        &mut self,
        name: &Path,
        begin: impl FnOnce(u64) -> T,
        add: fn(&mut T, Row<'_>),
    ) -> Result<T, SnapshotError> {
        let read = || {
            self.tail.flush()?;
            let mut state = begin(self.compaction()?);
            self.each_revision(u64::MAX, |name, content| {
                add(&mut state, Row::new(name, content));
                Ok(())
            })?;
            Ok(state)
        };
        read().map_err(|fault: Fault| fault.in_file(name))
    }

    /// Writes the database into an empty file, and compares its hash with the newest witness. The file is
    /// compacted at the revision `at`, or else as that witness was.
    pub(crate) fn write(
        mut self,
        output: &File,
        name: &Path,
        at: Option<u64>,
    ) -> Result<Written, SnapshotError> {
        let mut write = || {
            self.tail.flush()?;
            let of_base = self.compaction()?;
            let compaction =
                |witness: &HashKv| u64::try_from(witness.compact_revision).unwrap_or(0);
            // The base lacks rows that an older hash covers.
            let usable = self.witnesses.iter().filter(|witness| compaction(witness) >= of_base);
            let witness = usable.max_by_key(|witness| witness.revision).copied();
            let compacted = witness.as_ref().map_or(of_base, compaction);
            let size = self.build(output, at.unwrap_or(compacted))?;
            let hash = |witness: &HashKv| self.hash_kv(witness.revision, compacted);
            let found = witness.as_ref().map(hash).transpose()?;
            Ok(Written { size, witness: witness.map(|it| (it, Some(it.hash) == found)) })
        };
        write().map_err(|fault: Fault| fault.in_file(name))
    }

    fn compaction(&self) -> Result<u64, Fault> {
        let rows = all_rows(&self.base, self.length, META)?;
        Ok(COMPACTIONS
            .iter()
            .filter_map(|name| rows.get(*name))
            .map(|it| revision_of(it))
            .max()
            .unwrap_or(0))
    }

    fn build(&self, output: &File, compacted: u64) -> Result<u64, Fault> {
        let mut names = buckets(&self.base, self.length)?;
        names.extend([LEASES, META].map(<[u8]>::to_vec));
        names.sort();
        names.dedup();
        let mut builder = Builder::new(output)?;
        for name in names {
            if name == KEYS {
                self.add_keys(&mut builder, compacted)?;
            } else {
                let mut rows = all_rows(&self.base, self.length, &name)?;
                if name == LEASES {
                    for (id, seconds) in &self.leases {
                        rows.entry(id.to_be_bytes().to_vec())
                            .or_insert_with(|| rows::lease(*id, *seconds));
                    }
                } else if name == META && compacted > 0 {
                    rows.extend(
                        COMPACTIONS.map(|it| (it.to_vec(), rows::name(compacted, 0, false))),
                    );
                }
                rows.iter().try_for_each(|(name, row)| builder.add(name, row))?;
            }
            builder.end_bucket(&name)?;
        }
        Ok(builder.finish()?)
    }

    fn add_keys(&self, builder: &mut Builder<'_>, compacted: u64) -> Result<(), Fault> {
        let live = self.live_at(compacted)?;
        self.each_revision(u64::MAX, |name, row| {
            // A deletion at the compacted revision stays, as in etcd. It may be the newest revision.
            if revision_of(name) >= compacted || live.has(name, row) {
                builder.add(name, row)?;
            }
            Ok(())
        })
    }

    /// Returns what `HashKV` answers for `revision` after a compaction at `compacted`.
    fn hash_kv(&self, revision: u64, compacted: u64) -> Result<u32, Fault> {
        // Only rows up to a compaction depend on later ones.
        let mut live = if compacted > 0 { self.live_at(revision)? } else { Live::default() };
        // If no key exists, etcd hashes all rows that the compaction has left.
        if compacted > 0 && live.is_empty() {
            live = self.live_at(compacted)?;
        }
        let mut hash = crc32c::crc32c(KEYS);
        self.each_revision(revision, |name, row| {
            if revision_of(name) > compacted || live.has(name, row) {
                hash = crc32c::crc32c_append(crc32c::crc32c_append(hash, name), row);
            }
            Ok(())
        })?;
        Ok(hash)
    }

    fn live_at(&self, revision: u64) -> Result<Live, Fault> {
        let mut live = Live::default();
        self.each_revision(revision, |name, row| {
            live.follow(name, row);
            Ok(())
        })?;
        Ok(live)
    }

    /// Calls `visit` with each row up to the revision `last`.
    fn each_revision(
        &self,
        last: u64,
        mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        each_row(&self.base, self.length, KEYS, |name, row| {
            if revision_of(name) <= last { visit(name, row) } else { Ok(()) }
        })?;
        let mut tail = BufReader::with_capacity(BUFFER, self.tail.get_ref());
        tail.rewind()?;
        let (mut name, mut row) = (Vec::new(), Vec::new());
        while !tail.fill_buf()?.is_empty() {
            for part in [&mut name, &mut row] {
                let mut length = [0; 8];
                tail.read_exact(&mut length)?;
                part.resize(
                    usize::try_from(u64::from_le_bytes(length)).map_err(io::Error::other)?,
                    0,
                );
                tail.read_exact(part)?;
            }
            if revision_of(&name) > last {
                break;
            }
            visit(&name, &row)?;
        }
        Ok(())
    }
}

#[cfg(test)]
impl Fold {
    /// Begins with the database of an etcd without any write.
    pub(crate) fn of_nothing() -> Self {
        let [base, tail] = [(); 2].map(|()| tempfile::tempfile().unwrap());
        let mut builder = Builder::new(&base).unwrap();
        for bucket in [KEYS, LEASES, META] {
            builder.end_bucket(bucket).unwrap();
        }
        let length = builder.finish().unwrap();
        Self::new(base, length, tail)
    }
}
