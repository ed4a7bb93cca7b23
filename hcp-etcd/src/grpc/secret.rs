//! [`Secret`]: a text that is never shown.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use hcp_core::Reloading;

/// The greatest length of a file with a secret, in bytes.
const FILE_LIMIT: usize = 4096;

/// A password or another secret text. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(Content);

#[derive(Clone)]
struct Content {
    text: String,
    file: Option<Reloading<String, io::Error>>,
}

impl Secret {
    /// Creates a secret.
    #[must_use]
    pub fn new(secret: impl Into<String>) -> Self {
        Self(Content { text: secret.into(), file: None })
    }

    /// Reads a file of one line. Line breaks around it and a byte order mark do not count, but
    /// spaces do. A client reads the file of its password again for each login.
    ///
    /// # Errors
    /// If the file cannot be read, or is not one line of UTF-8. No error repeats the content, or
    /// the path, which may be the secret by mistake.
    pub fn from_file(path: impl AsRef<Path>) -> io::Result<Self> {
        let source = path.as_ref().to_owned();
        let file = Reloading::load("the password for etcd", [path], move || read_line(&source))?;
        Ok(Self(Content { text: file.current(), file: Some(file) }))
    }

    /// Returns the text. Keep it out of logs, errors and command lines.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0.text
    }

    /// Returns the last good content of the secret's file, or else the text.
    pub(super) fn current(&self) -> String {
        self.0.file.as_ref().map_or_else(|| self.0.text.clone(), Reloading::current)
    }
}

fn read_line(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    File::open(path)?.take(FILE_LIMIT as u64 + 1).read_to_end(&mut bytes)?;
    only_line(&bytes).map(str::to_owned).map_err(|problem| {
        let message = format!("the file {problem}; write the secret as one line of UTF-8");
        io::Error::new(io::ErrorKind::InvalidData, message)
    })
}

fn only_line(bytes: &[u8]) -> Result<&str, &'static str> {
    if bytes.len() > FILE_LIMIT {
        return Err("is too long");
    }
    let text = str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
    let text = text.ok_or("has another encoding")?;
    match text.trim_start_matches('\u{feff}').trim_matches(['\r', '\n']) {
        "" => Err("is empty"),
        line if line.contains(['\r', '\n']) => Err("has several lines"),
        line => Ok(line),
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Content {}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

impl From<String> for Secret {
    fn from(secret: String) -> Self {
        Self::new(secret)
    }
}

impl From<&str> for Secret {
    fn from(secret: &str) -> Self {
        Self::new(secret)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_file_must_have_one_line() {
        for (bytes, expected) in [
            (&b"a:b"[..], Ok("a:b")),
            (b"\xef\xbb\xbf a \r\n\r\n", Ok(" a ")),
            (b"\n", Err("is empty")),
            (b"a\nb", Err("has several lines")),
            (b"a\0b\0", Err("has another encoding")),
            (b"\xe4", Err("has another encoding")),
            (&[b'a'; 5000], Err("is too long")),
        ] {
            assert_eq!(super::only_line(bytes), expected);
        }
    }
}
