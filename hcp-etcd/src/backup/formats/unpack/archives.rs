//! Finds the database in gzip, zstd, zip and tar files.

use std::fs::File;
use std::io::{self, Read};

use super::{Failure, Input, Output, Peeked, copy, head, peek, unpack_plain, unreadable};
use crate::backup::formats::imported::{Archive, ImportProblem};

/// The mark in the first meta page of bbolt, and its position.
const MAGIC: [u8; 4] = 0xED0C_DAED_u32.to_le_bytes();
const MAGIC_AT: usize = 16;

pub(super) fn decompress(
    input: Peeked<Input>,
    archive: Archive,
    output: Output<'_>,
) -> Result<u64, Failure> {
    let write = |content: &mut dyn Read| unpack_plain(content, Some(archive), output);
    let unreadable = unreadable(Some(archive));
    match archive {
        Archive::Gzip => write(&mut flate2::read::MultiGzDecoder::new(input)),
        Archive::Zstd => write(&mut zstd::Decoder::new(input).map_err(unreadable)?),
        Archive::Zip => {
            let broken = |error: zip::result::ZipError| unreadable(error.into());
            let mut zip = zip::ZipArchive::new(seekable(input, output)?).map_err(broken)?;
            let names = zip.file_names().collect::<Result<Vec<_>, _>>().map_err(broken)?;
            let index = by_name(&names).or_else(|problem| by_content(&mut zip).ok_or(problem));
            write(&mut zip.by_index(index.map_err(Failure::Input)?).map_err(broken)?)
        }
    }
}

/// Writes the only database of a tar file. The limit counts all its files.
pub(super) fn untar(content: impl Read, output: Output<'_>) -> Result<u64, Failure> {
    let mut tar = tar::Archive::new(content.take(output.limit.saturating_add(1)));
    let found = only_database(&mut tar, output);
    // The checksum of a compressed file is at its end.
    let mut rest = tar.into_inner();
    let ended = io::copy(&mut rest, &mut io::sink()).map_err(broken_tar);
    if rest.limit() == 0 {
        return Err(Failure::Input(ImportProblem::TooLarge(output.limit)));
    }
    found.and_then(|size| ended.map(|_| size))
}

fn only_database(tar: &mut tar::Archive<impl Read>, output: Output<'_>) -> Result<u64, Failure> {
    let (mut files, mut databases, mut size) = (0, 0, 0);
    for entry in tar.entries().map_err(broken_tar)? {
        let entry = entry.map_err(broken_tar)?;
        let expected = entry.size();
        files += usize::from(!entry.header().entry_type().is_dir());
        let mut content = peek(entry).map_err(broken_tar)?;
        if !is_database(head(&content)) {
            continue;
        }
        databases += 1;
        if databases == 1 {
            size = copy(&mut content, broken_tar, output)?;
            // Without its digest, a cut snapshot would pass as a raw database.
            if size != expected {
                return Err(broken_tar(io::ErrorKind::UnexpectedEof.into()));
            }
        }
    }
    if databases == 1 {
        Ok(size)
    } else {
        Err(Failure::Input(ImportProblem::NoSingleDatabase(files)))
    }
}

/// Returns the file itself, or a copy of the stream.
fn seekable(mut input: Peeked<Input>, output: Output<'_>) -> Result<File, Failure> {
    if let (_, Input::File(file)) = input.get_ref() {
        return file.try_clone().map_err(unreadable(None));
    }
    let file = tempfile::tempfile_in(output.scratch).map_err(Failure::Output)?;
    copy(&mut input, unreadable(None), Output { file: &file, ..output })?;
    Ok(file)
}

/// Returns the index of the only file, or else of the only one that is named as a database.
fn by_name(names: &[impl AsRef<str>]) -> Result<usize, ImportProblem> {
    let mut files: Vec<_> = names.iter().map(AsRef::as_ref).enumerate().collect();
    files.retain(|(_, name)| !name.ends_with('/') && !name.starts_with("__MACOSX/"));
    let count = files.len();
    files.retain(|(_, name)| count == 1 || name.rsplit(['/', '.']).next() == Some("db"));
    match files[..] {
        [(index, _)] => Ok(index),
        _ => Err(ImportProblem::NoSingleDatabase(count)),
    }
}

/// Returns the index of the only file that begins as a database.
fn by_content(zip: &mut zip::ZipArchive<File>) -> Option<usize> {
    let mut databases = (0..zip.len()).filter(|index| {
        zip.by_index(*index).is_ok_and(|file| peek(file).is_ok_and(|file| is_database(head(&file))))
    });
    databases.next().filter(|_| databases.next().is_none())
}

fn is_database(head: &[u8]) -> bool {
    head.get(MAGIC_AT..).is_some_and(|rest| rest.starts_with(&MAGIC))
}

const fn broken_tar(error: io::Error) -> Failure {
    Failure::Input(ImportProblem::BrokenTar(error))
}
