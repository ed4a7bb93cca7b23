//! Writes a new bbolt file from entries that are in order. Each page is written once, the leaves first.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::FileExt;

use super::bolt::{BRANCH, LEAF, MAGIC, META, NO_FREELIST, VERSION, fnv1a};

const PAGE: usize = 4096;
/// The length of a page's header, and of each entry in its table.
const HEADER: usize = 16;
/// The number of children of a branch page. With the keys of revisions, they fill one page.
const CHILDREN: usize = 100;
/// The flag of a leaf element whose value is a bucket.
const IS_BUCKET: u32 = 1;

/// The first key below a page, and its id.
type Child = (Vec<u8>, u64);

/// A database that is being written. Add the buckets in the order of their names.
pub(super) struct Builder<'a> {
    output: BufWriter<&'a File>,
    next_page: u64,
    leaf: Leaf,
    /// The leaves of the present bucket.
    leaves: Vec<Child>,
    /// The root page: the name and the root of each finished bucket.
    buckets: Leaf,
}

/// The keys and values of one leaf page, one after the other, and their lengths.
#[derive(Default)]
struct Leaf {
    bytes: Vec<u8>,
    lengths: Vec<(usize, usize)>,
}

impl<'a> Builder<'a> {
    /// Begins a database in an empty file.
    pub(super) fn new(file: &'a File) -> io::Result<Self> {
        let mut output = BufWriter::with_capacity(1 << 20, file);
        output.write_all(&[0; 2 * PAGE])?;
        let (leaf, buckets) = Default::default();
        Ok(Self { output, next_page: 2, leaf, leaves: Vec::new(), buckets })
    }

    /// Adds an entry to the present bucket. Its key must be greater than the last one.
    pub(super) fn add(&mut self, key: &[u8], value: &[u8]) -> io::Result<()> {
        let size = HEADER * (self.leaf.lengths.len() + 2) + self.leaf.bytes.len();
        // Two entries share their pages in any case, as in bbolt. Otherwise, much of each page would stay empty.
        if self.leaf.lengths.len() >= 2
            && size + key.len() + value.len() > size.next_multiple_of(PAGE)
        {
            self.end_leaf()?;
        }
        self.leaf.add(key, value);
        Ok(())
    }

    /// Ends the present bucket, and gives it its name.
    pub(super) fn end_bucket(&mut self, name: &[u8]) -> io::Result<()> {
        self.end_leaf()?;
        let mut level = std::mem::take(&mut self.leaves);
        while level.len() > 1 {
            // Pages of equal size, because bbolt expects at least two children in each.
            let (mut rest, mut parents) = (level.as_slice(), Vec::new());
            for pages in (1..=level.len().div_ceil(CHILDREN)).rev() {
                let (children, later) = rest.split_at(rest.len() / pages);
                parents.push((children[0].0.clone(), self.write_branch(children)?));
                rest = later;
            }
            level = parents;
        }
        self.buckets.add(name, &[level[0].1, 0].map(u64::to_le_bytes).concat());
        Ok(())
    }

    /// Writes the root and the meta pages. Returns the size of the database.
    pub(super) fn finish(mut self) -> io::Result<u64> {
        let buckets = std::mem::take(&mut self.buckets);
        let root = self.write_leaf(&buckets, IS_BUCKET)?;
        self.output.flush()?;
        for id in [0, 1] {
            let mut body = [MAGIC, VERSION, small(PAGE)?, 0].map(u32::to_le_bytes).concat();
            body.extend([root, 0, NO_FREELIST, self.next_page, id].map(u64::to_le_bytes).concat());
            body.extend(fnv1a(&body).to_le_bytes());
            let page = [header(id, META, 0, 0)?, body].concat();
            self.output.get_ref().write_all_at(&page, id * PAGE as u64)?;
        }
        Ok(self.next_page * PAGE as u64)
    }

    fn end_leaf(&mut self) -> io::Result<()> {
        let mut leaf = std::mem::take(&mut self.leaf);
        let first = leaf.bytes[..leaf.lengths.first().map_or(0, |(key, _)| *key)].to_vec();
        let id = self.write_leaf(&leaf, 0)?;
        self.leaves.push((first, id));
        leaf.bytes.clear();
        leaf.lengths.clear();
        self.leaf = leaf;
        Ok(())
    }

    fn write_leaf(&mut self, leaf: &Leaf, flags: u32) -> io::Result<u64> {
        // Each position counts from its own entry in the table.
        let (mut table, mut position) = (Vec::with_capacity(PAGE), HEADER * leaf.lengths.len());
        for &(key, value) in &leaf.lengths {
            let entry = [flags, small(position)?, small(key)?, small(value)?];
            table.extend(entry.map(u32::to_le_bytes).as_flattened());
            position = position + key + value - HEADER;
        }
        self.write_page(LEAF, &table, &leaf.bytes)
    }

    fn write_branch(&mut self, children: &[Child]) -> io::Result<u64> {
        let (mut table, mut keys) = (Vec::new(), Vec::new());
        for (index, (key, page)) in children.iter().enumerate() {
            let position = HEADER * (children.len() - index) + keys.len();
            table
                .extend([small(position)?, small(key.len())?].map(u32::to_le_bytes).as_flattened());
            table.extend(page.to_le_bytes());
            keys.extend(key);
        }
        self.write_page(BRANCH, &table, &keys)
    }

    fn write_page(&mut self, kind: u16, table: &[u8], contents: &[u8]) -> io::Result<u64> {
        let (id, size) = (self.next_page, HEADER + table.len() + contents.len());
        let pages = size.div_ceil(PAGE);
        let header = header(id, kind, table.len() / HEADER, pages - 1)?;
        for part in [&header, table, contents, &[0; PAGE][..pages * PAGE - size]] {
            self.output.write_all(part)?;
        }
        self.next_page += pages as u64;
        Ok(id)
    }
}

impl Leaf {
    fn add(&mut self, key: &[u8], value: &[u8]) {
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(value);
        self.lengths.push((key.len(), value.len()));
    }
}

fn header(id: u64, kind: u16, count: usize, overflow: usize) -> io::Result<Vec<u8>> {
    let [kind, count] = [kind, small(count)?].map(u16::to_le_bytes);
    Ok([&id.to_le_bytes()[..], &kind, &count, &small::<u32>(overflow)?.to_le_bytes()].concat())
}

fn small<T: TryFrom<usize>>(number: usize) -> io::Result<T> {
    T::try_from(number).map_err(|_| {
        io::Error::other(
            "a database entry exceeds a size limit of bbolt, etcd's storage format, so the \
             path is not at fault; if the restore fails in this way again, use another backup",
        )
    })
}
