//! Reads files of keys. No error repeats a line or a name that may be a private key.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::backup::BackupError;

/// The greatest length of a file of keys, in bytes.
const FILE_LIMIT: u64 = 1 << 20;
/// The beginnings of the private keys of `age` and of `minisign`.
const PRIVATE: [&str; 3] = ["AGE-SECRET-KEY-", "RWQAAEIy", "RWRTY0Iy"];

/// Parses at least one key, and passes over comments.
pub(in crate::backup) fn parse_lines<K>(
    text: &str,
    expected: &str,
    parse: impl Fn(&str) -> Option<K>,
) -> Result<Vec<K>, String> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim).zip(1..);
    let is_comment = |line: &str| line.starts_with('#') || line.starts_with("untrusted comment:");
    let keys = lines
        .filter(|(line, _)| !line.is_empty() && !is_comment(line))
        .map(|(line, number)| {
            parse(line).ok_or_else(|| format!("line {number} is not a {expected}"))
        })
        .collect::<Result<Vec<_>, _>>()?;
    if keys.is_empty() { Err(format!("there is no {expected}")) } else { Ok(keys) }
}

/// Reads a file with keys of this `program`.
pub(in crate::backup) fn read<T>(
    path: &Path,
    program: &str,
    parse: fn(&str) -> Result<T, String>,
) -> Result<T, BackupError> {
    let parsed = match File::open(path).and_then(|file| io::read_to_string(file.take(FILE_LIMIT))) {
        Ok(text) if (text.len() as u64) < FILE_LIMIT => parse(&text),
        Ok(_) => Err(format!(
            "the file is too long to be a key file; give the path of a text file \
            with {program} keys"
        )),
        Err(error) => Err(format!("{error}; give the path of a text file with {program} keys")),
    };
    let name = path.display().to_string();
    let is_key = PRIVATE.iter().any(|start| name.contains(start));
    let name = if is_key { "a key was given where a file name is expected" } else { &name };
    parsed.map_err(|problem| BackupError::Config(format!("{name}: {problem}")))
}
