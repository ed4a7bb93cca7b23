//! Visits the files of a folder or an archive.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::Path;

use flate2::bufread::MultiGzDecoder;

use crate::status::places::Origin;

const ENTRIES: usize = 2_000_000;
const UNPACKED_BYTES: u64 = 64 << 30;

/// Gets the relative path of a file, the way to open it again, and its content.
pub(super) type Visit<'a> = &'a mut dyn FnMut(&str, Origin, &mut dyn Read) -> io::Result<()>;

/// For a plain file, `visit` gets an empty path.
pub(super) fn walk(path: &Path, visit: Visit<'_>) -> io::Result<()> {
    let mut count = 0;
    let mut counted = |name: &str, origin, file: &mut dyn Read| {
        count += 1;
        if count > ENTRIES {
            return Err(io::Error::other("it has too many files; give the folder of one dump"));
        }
        visit(name, origin, file)
    };
    if path.is_dir() {
        return folder(path, "", &mut counted);
    }
    if path == Path::new("-") {
        stream(&mut io::stdin().lock(), None, true, &mut counted)
    } else {
        stream(&mut File::open(path)?, path.is_file().then_some(path), true, &mut counted)
    }
}

/// `path` is `None` if the source cannot be read again.
fn stream(
    source: &mut dyn Read,
    path: Option<&Path>,
    may_be_packed: bool,
    visit: Visit<'_>,
) -> io::Result<()> {
    let mut head = Vec::new();
    source.take(512).read_to_end(&mut head)?;
    let mut all = BufReader::new(head.as_slice().chain(source));
    let origin = path
        .map(Path::to_owned)
        .map_or(Origin::Stream, if may_be_packed { Origin::File } else { Origin::Gzip });
    match head.as_slice() {
        [0x1f, 0x8b, ..] if may_be_packed => {
            stream(&mut MultiGzDecoder::new(all), path, false, visit)
        }
        [b'P', b'K', 3, 4, ..] | [0xfd, b'7', ..] | [0x28, 0xb5, ..] | [b'B', b'Z', b'h', ..] => {
            Err(io::Error::other("only .tar and .tar.gz are read; unpack it, and give the folder"))
        }
        // UTF-16 has zero bytes, too.
        [0xff | 0xfe, ..] => visit("", origin, &mut all),
        _ if head.len() == 512 && head.contains(&0) => archive(&mut all, path, visit),
        _ => visit("", origin, &mut all),
    }
}

fn folder(path: &Path, prefix: &str, visit: Visit<'_>) -> io::Result<()> {
    let mut entries = fs::read_dir(path).map_err(at(prefix))?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let name = format!("{prefix}{}", entry.file_name().to_string_lossy());
        let kind = entry.file_type()?;
        if kind.is_dir() {
            folder(&entry.path(), &format!("{name}/"), visit)?;
        } else if kind.is_file() {
            visit(
                &name,
                Origin::File(entry.path()),
                &mut File::open(entry.path()).map_err(at(&name))?,
            )?;
        } else {
            // A link counts as an empty file, which is named if it should have had objects.
            visit(&name, Origin::File(entry.path()), &mut io::empty())?;
        }
    }
    Ok(())
}

fn archive(stream: &mut dyn Read, path: Option<&Path>, visit: Visit<'_>) -> io::Result<()> {
    let damaged =
        |_| io::Error::other("the archive is damaged or too large; get it again, or unpack it");
    let mut archive = tar::Archive::new(stream.take(UNPACKED_BYTES));
    for entry in archive.entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        if !entry.header().entry_type().is_dir() {
            let origin = path.map_or(Origin::Stream, |path| Origin::Archive {
                path: path.to_owned(),
                entry: name.clone(),
            });
            visit(name.trim_start_matches("./"), origin, &mut entry)?;
        }
    }
    // This checks the digest of gzip. A whole tar ends with a second empty block.
    let mut rest = archive.into_inner();
    if io::copy(&mut rest, &mut io::sink()).map_err(damaged)? == 0 || rest.limit() == 0 {
        return Err(damaged(io::ErrorKind::UnexpectedEof.into()));
    }
    Ok(())
}

pub(super) fn at(name: &str) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{name:?}: {error}"))
}
