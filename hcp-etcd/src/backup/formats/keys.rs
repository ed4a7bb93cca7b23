//! [`Recipients`] and [`Identities`]: the public and private keys of `age`.

use std::fmt;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;

use age::stream::StreamWriter;
use age::{Decryptor, Encryptor, pq, x25519};

use super::key_file::{parse_lines, read};
use crate::backup::BackupError;

type Identity = Box<dyn age::Identity + Send + Sync>;

/// The public keys to which backups are encrypted. Each of their private keys opens a backup alone.
///
/// The text is that of a file for `age -R`: one `age1…` on each line, and comments after `#`. SSH keys and plugins are not
/// supported.
#[derive(Debug, Clone)]
pub struct Recipients(Arc<[PublicKey]>);

/// The private keys that open backups. The text is that of one or several files of `age-keygen`.
#[derive(Clone)]
pub struct Identities {
    private: Arc<Vec<Identity>>,
    public: Recipients,
}

struct PublicKey {
    text: String,
    key: Box<dyn age::Recipient + Send + Sync>,
}

impl Recipients {
    /// Reads a file of recipients.
    ///
    /// # Errors
    /// [`BackupError::Config`] with the file, and the line that is no public key.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, BackupError> {
        read(path.as_ref(), "age", Self::parse)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let keys = parse_lines(
            text,
            "public key in age format (age1…); `age-keygen -y` prints the \
                public key for a private key file",
            |line| {
                #[expect(deprecated, reason = "`age-keygen` makes such keys by default")]
                let classic = line.parse::<x25519::Recipient>().map(PublicKey::new);
                classic.ok().or_else(|| line.parse::<pq::Recipient>().map(PublicKey::new).ok())
            },
        )?;
        let recipients = Self(keys.into());
        // age refuses to mix post-quantum keys with others. Say so now, and not at the first backup.
        recipients.encrypt(io::sink()).map_err(|error| error.to_string())?;
        Ok(recipients)
    }

    pub(in crate::backup) fn public_keys(&self) -> Vec<String> {
        self.0.iter().map(|key| key.text.clone()).collect()
    }

    pub(in crate::backup) fn encrypt<W: Write>(&self, output: W) -> io::Result<StreamWriter<W>> {
        let keys = self.0.iter().map(|public| &*public.key as &dyn age::Recipient);
        Encryptor::with_recipients(keys).map_err(io::Error::other)?.wrap_output(output)
    }
}

impl Identities {
    /// Reads a file of `age-keygen`.
    ///
    /// # Errors
    /// [`BackupError::Config`] with the file, and the number of the line that is no private key.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, BackupError> {
        read(path.as_ref(), "age", Self::parse)
    }

    /// Returns the public keys, as `age-keygen -y` does.
    #[must_use]
    pub fn recipients(&self) -> Recipients {
        self.public.clone()
    }

    fn parse(text: &str) -> Result<Self, String> {
        let expected = "private key in age format (AGE-SECRET-KEY-…); use the key file as \
            `age-keygen` wrote it, not encrypted with a passphrase";
        let pairs = parse_lines(text, expected, |line| -> Option<(PublicKey, Identity)> {
            if let Ok(key) = line.parse::<x25519::Identity>() {
                return Some((PublicKey::new(key.to_public()), Box::new(key)));
            }
            let key = line.parse::<pq::Identity>().ok()?;
            Some((PublicKey::new(key.to_public()), Box::new(key)))
        })?;
        let (public, private): (Vec<_>, _) = pairs.into_iter().unzip();
        Ok(Self { private: Arc::new(private), public: Recipients(public.into()) })
    }

    pub(in crate::backup) fn decrypt(&self, input: impl Read) -> io::Result<impl Read> {
        let keys = self.private.iter().map(|key| &**key as &dyn age::Identity);
        let opened = Decryptor::new_buffered(BufReader::new(input));
        opened.and_then(|file| file.decrypt(keys)).map_err(io::Error::other)
    }
}

impl PublicKey {
    fn new(key: impl age::Recipient + fmt::Display + Send + Sync + 'static) -> Self {
        Self { text: key.to_string(), key: Box::new(key) }
    }
}

impl FromStr for Recipients {
    type Err = BackupError;

    fn from_str(text: &str) -> Result<Self, BackupError> {
        Self::parse(text).map_err(BackupError::Config)
    }
}

impl FromStr for Identities {
    type Err = BackupError;

    fn from_str(text: &str) -> Result<Self, BackupError> {
        Self::parse(text).map_err(BackupError::Config)
    }
}

impl fmt::Debug for Identities {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Identities").field("public", &self.public.0).finish_non_exhaustive()
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
