//! Copies the database out of a plain or packed stream. The first bytes tell the format, not the name. The functions block.

#[cfg(feature = "compression")]
mod archives;

use std::fs::{self, File};
use std::io::{self, Cursor, Read, Write};
use std::path::Path;

use super::imported::{Archive, ImportProblem};
use super::pipe::PIECE;

/// The length of a tar file's first header. The marks of all other formats are within it, too.
const HEAD: u64 = 512;
const TAR_MAGIC_AT: usize = 257;

/// The side of the copy that has failed.
pub(in crate::backup) enum Failure {
    Input(ImportProblem),
    Output(io::Error),
}

/// The bytes to import.
pub(in crate::backup) enum Input {
    File(File),
    Stream(Box<dyn Read + Send>),
}

/// The destination of a database.
#[derive(Clone, Copy)]
pub(in crate::backup) struct Output<'a> {
    pub(in crate::backup) file: &'a File,
    /// The greatest number of bytes.
    pub(in crate::backup) limit: u64,
    /// The directory for the copy of a zip file, which cannot be read as a stream.
    #[cfg_attr(not(feature = "compression"), expect(dead_code, reason = "only zip needs it"))]
    pub(in crate::backup) scratch: &'a Path,
}

/// A stream whose first bytes are known.
type Peeked<R> = io::Chain<Cursor<Vec<u8>>, R>;

impl Input {
    pub(in crate::backup) fn open(path: &Path) -> Result<Self, Failure> {
        // Opening a pipe would wait for its writer.
        if !fs::metadata(path).map_err(unreadable(None))?.is_file() {
            return Err(Failure::Input(ImportProblem::NotAFile));
        }
        File::open(path).map(Self::File).map_err(unreadable(None))
    }
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::File(file) => file.read(buffer),
            Self::Stream(stream) => stream.read(buffer),
        }
    }
}

/// Writes the database. Returns the format of its compression, and its size.
pub(in crate::backup) fn unpack(
    input: Input,
    output: Output<'_>,
) -> Result<(Option<Archive>, u64), Failure> {
    let mut input = peek(input).map_err(unreadable(None))?;
    let archive = match head(&input) {
        [0x1f, 0x8b, ..] => Archive::Gzip,
        [b'P', b'K', 3 | 5, ..] => Archive::Zip,
        // `pzstd` begins with a skippable frame.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Archive::Zstd,
        _ => return Ok((None, unpack_plain(&mut input, None, output)?)),
    };
    #[cfg(not(feature = "compression"))]
    return Err(Failure::Input(ImportProblem::NeedsCompression(archive)));
    #[cfg(feature = "compression")]
    Ok((Some(archive), archives::decompress(input, archive, output)?))
}

/// Writes a database, or the one in a tar file. `archive` is the compression from which `content` comes.
fn unpack_plain(
    content: &mut dyn Read,
    archive: Option<Archive>,
    output: Output<'_>,
) -> Result<u64, Failure> {
    let mut content = peek(content).map_err(unreadable(archive))?;
    if !head(&content).get(TAR_MAGIC_AT..).is_some_and(|rest| rest.starts_with(b"ustar")) {
        return copy(&mut content, unreadable(archive), output);
    }
    // The search for a second meta page would find the database in the tar file, and call it damaged.
    #[cfg(not(feature = "compression"))]
    return Err(Failure::Input(ImportProblem::NoDatabase));
    #[cfg(feature = "compression")]
    archives::untar(content, output)
}

fn peek<R: Read>(mut stream: R) -> io::Result<Peeked<R>> {
    let mut head = Vec::new();
    stream.by_ref().take(HEAD).read_to_end(&mut head)?;
    Ok(Cursor::new(head).chain(stream))
}

fn head<R>(stream: &Peeked<R>) -> &[u8] {
    stream.get_ref().0.get_ref()
}

fn copy(
    content: &mut dyn Read,
    unreadable: impl Fn(io::Error) -> Failure,
    Output { mut file, limit, .. }: Output<'_>,
) -> Result<u64, Failure> {
    let (mut size, mut piece) = (0, Vec::with_capacity(PIECE));
    while content.take(PIECE as u64).read_to_end(&mut piece).map_err(&unreadable)? > 0 {
        size += piece.len() as u64;
        if size > limit {
            return Err(Failure::Input(ImportProblem::TooLarge(limit)));
        }
        file.write_all(&piece).map_err(Failure::Output)?;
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
