//! [`SigningKey`] and [`TrustedKeys`]: the private and public keys of `minisign`.

use std::fmt;
use std::io::Cursor;
use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;

use minisign::{PublicKey, SecretKey, SecretKeyBox, SignatureBox};

use super::key_file::{parse_lines, read};
use crate::backup::BackupError;

/// The private key that signs backups. The text is that of the file of `minisign -G -W`, which has no password.
#[derive(Clone)]
pub struct SigningKey {
    private: Arc<SecretKey>,
    public: PublicKey,
}

/// The public keys whose signatures count. The text is that of one or several files `minisign.pub`.
#[derive(Debug, Clone)]
pub struct TrustedKeys(Arc<[PublicKey]>);

impl SigningKey {
    /// Reads the file of a private key.
    ///
    /// # Errors
    /// [`BackupError::Config`] with the file, if it has no key or needs a password.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, BackupError> {
        read(path.as_ref(), "minisign", Self::parse)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let expected = "private key in minisign format without a password; `minisign -G -W` \
            creates a new key pair without a password";
        let mut keys = parse_lines(text, expected, |line| {
            let file = SecretKeyBox::from_string(&format!("untrusted comment:\n{line}")).ok()?;
            let private = file.into_unencrypted_secret_key().ok()?;
            let public = PublicKey::from_secret_key(&private).ok()?;
            // A damaged key would make signatures that nobody can verify.
            let key = Self { private: Arc::new(private), public };
            key.sign(b"").is_ok().then_some(key)
        })?;
        let only = keys.pop().filter(|_| keys.is_empty());
        only.ok_or_else(|| {
            "there are several private keys; keep only the one that \
            should sign the backups"
                .to_owned()
        })
    }

    pub(in crate::backup) fn sign(&self, content: &[u8]) -> Result<Vec<u8>, BackupError> {
        let signed = minisign::sign(Some(&self.public), &self.private, content, None, None);
        let failed = |error| BackupError::Config(format!("the signing key fails: {error}"));
        Ok(signed.map_err(failed)?.to_bytes())
    }
}

impl TrustedKeys {
    /// Reads a file of public keys.
    ///
    /// # Errors
    /// [`BackupError::Config`] with the file, and the line that is no public key.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, BackupError> {
        read(path.as_ref(), "minisign", Self::parse)
    }

    fn parse(text: &str) -> Result<Self, String> {
        let expected = "public key in minisign format (RW…); `minisign -R` recreates the public \
            key file from the private key";
        Ok(Self(parse_lines(text, expected, |line| PublicKey::from_base64(line).ok())?.into()))
    }

    pub(in crate::backup) fn contain(&self, key: &SigningKey) -> bool {
        self.0.contains(&key.public)
    }

    pub(in crate::backup) fn have_signed(&self, content: &[u8], signature: &[u8]) -> bool {
        let Ok(signature) = SignatureBox::from_string(&String::from_utf8_lossy(signature)) else {
            return false;
        };
        let (is_quiet, prints, allows_legacy) = (true, false, false);
        self.0.iter().any(|key| {
            minisign::verify(key, &signature, Cursor::new(content), is_quiet, prints, allows_legacy)
                .is_ok()
        })
    }
}

impl FromStr for SigningKey {
    type Err = BackupError;

    fn from_str(text: &str) -> Result<Self, BackupError> {
        Self::parse(text).map_err(BackupError::Config)
    }
}

impl FromStr for TrustedKeys {
    type Err = BackupError;

    fn from_str(text: &str) -> Result<Self, BackupError> {
        Self::parse(text).map_err(BackupError::Config)
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SigningKey")
            .field("public", &self.public.to_base64())
            .finish_non_exhaustive()
    }
}
