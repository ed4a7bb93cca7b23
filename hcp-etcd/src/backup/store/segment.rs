//! A segment as it is stored: a line of JSON, a line with its signature, and a [`Batch`], encoded as a snapshot is.
//!
//! A file is one or several segments in a row. So a merge needs no key.

use jiff::Timestamp;
use object_store::path::Path;
use serde::{Deserialize, Serialize};

use crate::backup::formats::batch::{Backlog, Batch, anchor};
use crate::backup::formats::codec::Encoding;
use crate::backup::formats::error::damaged;
use crate::backup::formats::pipe::Tally;
use crate::backup::formats::trail::{Lineage, Seam};
use crate::backup::{BackupError, BackupStore};
use crate::health::HashKv;
use crate::snapshot::Sha256Digest;

const FORMAT: u32 = 1;
/// The greatest size of a plain batch, and of a file, in bytes. Only a single huge revision comes near it.
pub(in crate::backup) const LARGEST: u64 = 256 << 20;

/// The plain part of a segment. It has no name of a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Header {
    format: u32,
    /// The folder of its chain, with the name of the cluster.
    chain: String,
    pub(in crate::backup) first: u64,
    pub(in crate::backup) last: u64,
    pub(in crate::backup) until: Timestamp,
    /// The [`anchor`] of the last revision. Only recorders of version 0.1.1 read it.
    anchor: Option<u32>,
    /// A hash that a majority of the members has reported, for a revision up to `last`.
    pub(in crate::backup) witness: Option<HashKv>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    backlog: Option<Backlog>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) lineage: Option<Lineage>,
    size: u64,
    sha256: Sha256Digest,
    #[serde(flatten)]
    encoding: Encoding,
}

/// A segment whose digest is right, and whose signature is, if the store has trusted keys.
pub(in crate::backup) struct Segment<'a> {
    pub(in crate::backup) header: Header,
    content: &'a [u8],
}

impl Header {
    /// Returns the place where its recorder began to watch. Version 0.1.1 shows that only by a
    /// backlog, and has no hash for it.
    pub(in crate::backup) fn seam(&self) -> Option<Seam> {
        let old = self.backlog.map(|_| Seam { revision: self.first.saturating_sub(1), hash: None });
        self.lineage.as_ref().map(|lineage| lineage.seam).or(old)
    }
}

impl BackupStore {
    /// Returns the bytes of a segment. Blocks.
    pub(in crate::backup) fn seal(
        &self,
        chain: &Path,
        batch: &Batch,
        until: Timestamp,
        witness: Option<HashKv>,
    ) -> Result<Vec<u8>, BackupError> {
        let failed = |problem: String| damaged(chain, problem);
        let plain = batch.to_bytes();
        let ends = batch.revisions.first().zip(batch.revisions.last());
        let (first, last) = ends
            .filter(|_| (plain.len() as u64) < LARGEST / 2)
            .ok_or_else(|| failed(format!("cannot have a segment of {} bytes", plain.len())))?;
        let (encoding, mut content, mut tally) =
            (self.codec.for_snapshots(), Vec::new(), Tally::default());
        self.codec
            .encode(&encoding, &plain[..], &mut content)
            .map_err(|it| failed(it.to_string()))?;
        tally.add(&content);
        let header = Header {
            format: FORMAT,
            chain: chain.to_string(),
            first: first.number,
            last: last.number,
            until,
            anchor: Some(anchor(&last.changes)),
            witness,
            backlog: batch.backlog,
            lineage: batch.lineage.clone(),
            size: tally.size,
            sha256: tally.sha256(),
            encoding,
        };
        let header = serde_json::to_vec(&header).map_err(|it| failed(it.to_string()))?;
        Ok([self.signatures.signed_lines(&header)?, content].concat())
    }

    /// Takes the next segment from the rest of the file `object`, which is in the folder `chain`. Needs no private key.
    pub(in crate::backup) fn next_segment<'a>(
        &self,
        chain: &Path,
        object: &Path,
        rest: &mut &'a [u8],
    ) -> Result<Segment<'a>, BackupError> {
        #[derive(Deserialize)]
        struct Version {
            format: u32,
        }
        let damaged = |problem: &str| damaged(object, problem);
        let mut parts = rest.splitn(3, |byte| *byte == b'\n');
        let [json, signature, mut more] = [(); 3].map(|()| parts.next().unwrap_or_default());
        if let Ok(Version { format: format @ 2.. }) = serde_json::from_slice(json) {
            return Err(BackupError::NewerFormat { object: object.to_string(), format });
        }
        let header: Header =
            serde_json::from_slice(json).map_err(|_| damaged("has an invalid header"))?;
        self.signatures.check_lines(object, json, signature)?;
        if header.chain != chain.as_ref() {
            return Err(damaged("belongs to another cluster or chain of recorded changes"));
        }
        let size = usize::try_from(header.size).unwrap_or(usize::MAX);
        let (content, mut tally) =
            (more.split_off(..size).ok_or_else(|| damaged("is truncated"))?, Tally::default());
        tally.add(content);
        tally.check(object, header.size, header.sha256)?;
        *rest = more;
        Ok(Segment { header, content })
    }

    /// Decodes a segment, and checks that it has exactly the revisions of its header. Blocks.
    pub(in crate::backup) fn open_segment(
        &self,
        object: &Path,
        segment: &Segment<'_>,
    ) -> Result<Batch, BackupError> {
        let (Segment { header, content }, mut plain) = (segment, Vec::new());
        self.codec.check_readable(&header.encoding, object.as_ref())?;
        let decoded = self.codec.decode(&header.encoding, *content, LARGEST, &mut plain, |_| ());
        let is_whole = |batch: &Batch| {
            batch.revisions.iter().map(|it| it.number).eq(header.first..=header.last)
        };
        let batch = decoded.ok().and_then(|()| Batch::parse(&plain)).filter(is_whole);
        batch
            .map(|batch| Batch { backlog: header.backlog, ..batch })
            .ok_or_else(|| damaged(object, "cannot be unpacked, or lacks a revision"))
    }
}
