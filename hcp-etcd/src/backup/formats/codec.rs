//! [`Codec`]: compresses and encrypts streams, as `zstd | age` does, and reverses that. The functions block.

use std::fmt;
use std::io::{self, Read, Write};

use serde::{Deserialize, Serialize};

#[cfg(feature = "age")]
use super::keys::{Identities, Recipients};
use super::pipe::{copy, copy_with_crc};
use crate::backup::BackupError;

/// The settings of a store for compression and encryption.
#[derive(Clone, Default)]
pub(in crate::backup) struct Codec {
    pub(in crate::backup) compresses: bool,
    pub(in crate::backup) plain_snapshots: bool,
    #[cfg(feature = "age")]
    pub(in crate::backup) recipients: Option<Recipients>,
    #[cfg(feature = "age")]
    pub(in crate::backup) identities: Option<Identities>,
}

/// The compression and encryption of one file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Encoding {
    zstd: bool,
    /// The public keys. Empty if the file is not encrypted.
    age_recipients: Vec<String>,
}

#[cfg_attr(not(feature = "age"), expect(clippy::unused_self, reason = "only the feature has keys"))]
impl Codec {
    pub(in crate::backup) fn for_snapshots(&self) -> Encoding {
        let age_recipients = if self.plain_snapshots { Vec::new() } else { self.public_keys() };
        Encoding { zstd: self.compresses, age_recipients }
    }

    /// Fails if attachments cannot be encrypted.
    pub(in crate::backup) fn for_attachments(&self) -> Result<Encoding, BackupError> {
        let encoding = Encoding { zstd: false, age_recipients: self.public_keys() };
        if encoding.is_encrypted() { Ok(encoding) } else { Err(BackupError::NoRecipients) }
    }

    pub(in crate::backup) fn public_keys(&self) -> Vec<String> {
        #[cfg(feature = "age")]
        if let Some(recipients) = &self.recipients {
            return recipients.public_keys();
        }
        Vec::new()
    }

    /// Encrypts to the store's own identities, unless it has recipients.
    pub(in crate::backup) fn keep_encrypting(&mut self) {
        #[cfg(feature = "age")]
        if self.recipients.is_none() {
            self.recipients = self.identities.as_ref().map(Identities::recipients);
        }
    }

    /// Encrypts to the store's own identities, if each key that opens an earlier file is among them.
    pub(in crate::backup) fn encrypt_like(&mut self, earlier: &Encoding) {
        let mut own = self.clone();
        own.keep_encrypting();
        let keys = own.public_keys();
        if earlier.is_encrypted() && earlier.age_recipients.iter().all(|key| keys.contains(key)) {
            *self = own;
        }
    }

    pub(in crate::backup) const fn has_identities(&self) -> bool {
        #[cfg(feature = "age")]
        if self.identities.is_some() {
            return true;
        }
        false
    }

    /// Writes the encoded `input`, and returns the CRC-32C of the plain bytes.
    pub(in crate::backup) fn encode(
        &self,
        encoding: &Encoding,
        input: impl Read,
        output: impl Write,
    ) -> io::Result<u32> {
        #[cfg(feature = "age")]
        if encoding.is_encrypted() {
            let recipients = self.recipients.as_ref().ok_or(io::ErrorKind::InvalidInput)?;
            let mut output = recipients.encrypt(output)?;
            let crc = compress(encoding, input, &mut output)?;
            return output.finish().map(|_| crc);
        }
        compress(encoding, input, output)
    }

    /// Refuses a file for which a feature or a key is missing. After this check, only damage makes decoding fail.
    pub(in crate::backup) fn check_readable(
        &self,
        encoding: &Encoding,
        object: &str,
    ) -> Result<(), BackupError> {
        for (feature, is_needed, is_enabled) in [
            ("compression", encoding.zstd, cfg!(feature = "compression")),
            ("age", encoding.is_encrypted(), cfg!(feature = "age")),
        ] {
            if is_needed && !is_enabled {
                return Err(BackupError::Config(format!(
                    "{object} is {encoding}; build this program with the feature `{feature}`"
                )));
            }
        }
        #[cfg(feature = "age")]
        if encoding.is_encrypted() {
            let offered = self.identities.as_ref().map(|keys| keys.recipients().public_keys());
            let (offered, recipients) =
                (offered.unwrap_or_default(), encoding.age_recipients.clone());
            if !offered.iter().any(|key| recipients.contains(key)) {
                return Err(BackupError::Key { object: object.to_owned(), recipients, offered });
            }
        }
        Ok(())
    }

    /// Decodes `input`, and passes each piece to `output` and `observe`. Fails after `limit` bytes.
    pub(in crate::backup) fn decode(
        &self,
        encoding: &Encoding,
        input: impl Read,
        limit: u64,
        output: impl Write,
        observe: impl FnMut(&[u8]),
    ) -> io::Result<()> {
        #[cfg(feature = "age")]
        if encoding.is_encrypted() {
            let identities = self.identities.as_ref().ok_or(io::ErrorKind::InvalidInput)?;
            return decompress(encoding, identities.decrypt(input)?, limit, output, observe);
        }
        decompress(encoding, input, limit, output, observe)
    }
}

fn compress(encoding: &Encoding, input: impl Read, output: impl Write) -> io::Result<u32> {
    match encoding {
        #[cfg(feature = "compression")]
        Encoding { zstd: true, .. } => {
            let mut output = zstd::Encoder::new(output, zstd::DEFAULT_COMPRESSION_LEVEL)?;
            // `zstd -d` has no manifest to compare with.
            output.include_checksum(true)?;
            let crc = copy_with_crc(input, &mut output)?;
            output.finish().map(|_| crc)
        }
        _ => copy_with_crc(input, output),
    }
}

fn decompress(
    encoding: &Encoding,
    input: impl Read,
    limit: u64,
    output: impl Write,
    observe: impl FnMut(&[u8]),
) -> io::Result<()> {
    let mut plain: Box<dyn Read> = match encoding {
        #[cfg(feature = "compression")]
        Encoding { zstd: true, .. } => Box::new(zstd::Decoder::new(input)?),
        _ => Box::new(input),
    };
    copy(plain.by_ref().take(limit), output, observe)?;
    if plain.read(&mut [0])? > 0 {
        return Err(io::Error::other(format!(
            "the unpacked data exceed the expected {limit} bytes"
        )));
    }
    Ok(())
}

impl Encoding {
    pub(in crate::backup) const fn is_plain(&self) -> bool {
        !self.zstd && !self.is_encrypted()
    }

    pub(in crate::backup) const fn is_encrypted(&self) -> bool {
        !self.age_recipients.is_empty()
    }

    /// Returns what `zstd` and `age` would add to the name of the file.
    pub(in crate::backup) fn extensions(&self) -> String {
        [self.zstd.then_some(".zst"), self.is_encrypted().then_some(".age")]
            .into_iter()
            .flatten()
            .collect()
    }
}

impl fmt::Display for Encoding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match (self.zstd, self.is_encrypted()) {
            (true, true) => "compressed and encrypted",
            (true, false) => "compressed",
            (false, true) => "encrypted",
            (false, false) => "plain",
        })
    }
}
