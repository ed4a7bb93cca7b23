//! Copies the content of a plain, gzip, zip or zstd file. The first bytes tell the format, not the name. The functions block.

use std::fs::{self, File};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use super::imported::{Archive, ImportProblem};
use super::pipe::PIECE;

const TAR_MAGIC_AT: u64 = 257;

/// The side of the copy that has failed.
pub(super) enum Failure {
    Input(ImportProblem),
    Output(io::Error),
}

/// Writes the content of a file, but no more than `limit` bytes. Returns the format, and the size of the content.
pub(super) fn unpack(
    path: &Path,
    limit: u64,
    output: &File,
) -> Result<(Option<Archive>, u64), Failure> {
    // Opening a pipe would wait for its writer.
    if !fs::metadata(path).map_err(unreadable(None))?.is_file() {
        return Err(Failure::Input(ImportProblem::NotAFile));
    }
    let mut file = File::open(path).map_err(unreadable(None))?;
    let archive = format_of(&file).map_err(unreadable(None))?;
    let copy = |content: &mut dyn Read| copy(content, archive, limit, output);
    let size = match archive {
        None => copy(&mut file),
        #[cfg(feature = "compression")]
        Some(Archive::Gzip) => copy(&mut flate2::read::MultiGzDecoder::new(file)),
        #[cfg(feature = "compression")]
        Some(Archive::Zstd) => copy(&mut zstd::Decoder::new(file).map_err(unreadable(archive))?),
        #[cfg(feature = "compression")]
        Some(Archive::Zip) => {
            let broken = |error: zip::result::ZipError| unreadable(archive)(error.into());
            let mut zip = zip::ZipArchive::new(file).map_err(broken)?;
            let names = zip.file_names().collect::<Result<Vec<_>, _>>().map_err(broken)?;
            let index =
                database_among(&names).or_else(|problem| by_content(&mut zip).ok_or(problem));
            let index = index.map_err(Failure::Input)?;
            copy(&mut zip.by_index(index).map_err(broken)?)
        }
        #[cfg(not(feature = "compression"))]
        Some(archive) => Err(Failure::Input(ImportProblem::NeedsCompression(archive))),
    }?;
    // The search for a second meta page would find the database in a tar file, and call it damaged.
    let mut magic = [0; 5];
    if output.read_exact_at(&mut magic, TAR_MAGIC_AT).is_ok() && magic == *b"ustar" {
        return Err(Failure::Input(ImportProblem::NoDatabase));
    }
    Ok((archive, size))
}

fn format_of(mut file: &File) -> io::Result<Option<Archive>> {
    let mut magic = Vec::new();
    file.take(4).read_to_end(&mut magic)?;
    file.rewind()?;
    Ok(match magic[..] {
        [0x1f, 0x8b, ..] => Some(Archive::Gzip),
        [b'P', b'K', ..] => Some(Archive::Zip),
        // `pzstd` begins with a skippable frame.
        [0x28, 0xb5, 0x2f, 0xfd] | [0x50..=0x5f, 0x2a, 0x4d, 0x18] => Some(Archive::Zstd),
        _ => None,
    })
}

/// Returns the index of the only file, or else of the only one that is named as a database.
#[cfg(feature = "compression")]
fn database_among(names: &[impl AsRef<str>]) -> Result<usize, ImportProblem> {
    let mut files: Vec<_> = names.iter().map(AsRef::as_ref).enumerate().collect();
    files.retain(|(_, name)| !name.ends_with('/') && !name.starts_with("__MACOSX/"));
    let count = files.len();
    files.retain(|(_, name)| count == 1 || name.rsplit(['/', '.']).next() == Some("db"));
    match files[..] {
        [(index, _)] => Ok(index),
        _ => Err(ImportProblem::NoSingleDatabase(count)),
    }
}

/// Returns the index of the only file that begins with a meta page of bbolt.
#[cfg(feature = "compression")]
fn by_content(zip: &mut zip::ZipArchive<File>) -> Option<usize> {
    const MAGIC: [u8; 4] = 0xED0C_DAED_u32.to_le_bytes();
    let mut databases = (0..zip.len()).filter(|index| {
        let mut start = [0; 20];
        let is_read =
            zip.by_index(*index).is_ok_and(|mut file| file.read_exact(&mut start).is_ok());
        is_read && start.ends_with(&MAGIC)
    });
    databases.next().filter(|_| databases.next().is_none())
}

fn copy(
    content: &mut dyn Read,
    archive: Option<Archive>,
    limit: u64,
    mut output: &File,
) -> Result<u64, Failure> {
    let (mut size, mut piece) = (0, Vec::with_capacity(PIECE));
    while content.take(PIECE as u64).read_to_end(&mut piece).map_err(unreadable(archive))? > 0 {
        size += piece.len() as u64;
        if size > limit {
            return Err(Failure::Input(ImportProblem::TooLarge(limit)));
        }
        output.write_all(&piece).map_err(Failure::Output)?;
        piece.clear();
    }
    Ok(size)
}

fn unreadable(archive: Option<Archive>) -> impl Fn(io::Error) -> Failure {
    move |error| {
        Failure::Input(match archive {
            Some(archive) => ImportProblem::BrokenArchive(archive, error),
            None => ImportProblem::Unreadable(error),
        })
    }
}
