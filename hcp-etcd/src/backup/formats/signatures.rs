//! [`Signatures`]: the settings of a store for signing manifests, and for checking them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use object_store::ObjectMeta;
use object_store::path::Path;

use super::manifest::SIGNATURE;
#[cfg(feature = "signatures")]
use super::signing_keys::{SigningKey, TrustedKeys};
use crate::backup::BackupError;

/// Without the feature `signatures`, a store neither makes nor requires any.
#[derive(Clone, Default)]
pub(in crate::backup) struct Signatures {
    #[cfg(feature = "signatures")]
    pub(in crate::backup) own: Option<SigningKey>,
    #[cfg(feature = "signatures")]
    pub(in crate::backup) trusted: Option<TrustedKeys>,
    ignored: Arc<Ignored>,
}

/// The state of the warning about unchecked signatures, shared by all clones of a store.
#[derive(Default)]
struct Ignored {
    are_listed: AtomicBool,
    has_warned: AtomicBool,
}

impl Signatures {
    /// Remembers whether the files from which a caller chooses a backup have signatures.
    pub(in crate::backup) fn notice(&self, files: &[ObjectMeta]) {
        if files.iter().any(|file| file.location.extension() == Some(SIGNATURE)) {
            self.ignored.are_listed.store(true, Ordering::Relaxed);
        }
    }

    /// Warns once if data are read from a store with signatures, but without trusted keys.
    pub(in crate::backup) fn warn_if_ignored(&self) {
        if !self.are_required()
            && self.ignored.are_listed.load(Ordering::Relaxed)
            && !self.ignored.has_warned.swap(true, Ordering::Relaxed)
        {
            tracing::warn!(
                target: "hcp_etcd::unchecked",
                "the store has signed backups, but no signature is checked; to check them, give \
                 the file with the signers' public minisign keys in the command-line option \
                 `trusted-keys-file` (in a configuration file: `store.trusted_keys_file`)"
            );
        }
    }

    /// Refuses to write a backup that this store would refuse to read.
    pub(in crate::backup) fn check_writable(&self) -> Result<(), BackupError> {
        if !self.are_required() || self.trusts_itself() {
            return Ok(());
        }
        Err(BackupError::NoSigningKey)
    }

    /// Returns a line of JSON, and a line with its signature or `null`.
    pub(in crate::backup) fn signed_lines(&self, json: &[u8]) -> Result<Vec<u8>, BackupError> {
        let signature = self.sign(json)?;
        let signature = serde_json::json!(signature.as_deref().map(String::from_utf8_lossy));
        Ok([json, format!("\n{signature}\n").as_bytes()].concat())
    }

    /// Checks two such lines, if the store has trusted keys.
    pub(in crate::backup) fn check_lines(
        &self,
        object: &Path,
        json: &[u8],
        signature: &[u8],
    ) -> Result<(), BackupError> {
        if !self.are_required() {
            return Ok(());
        }
        let signature: Option<String> = serde_json::from_slice(signature).unwrap_or_default();
        self.check(object, json, signature.as_ref().map(String::as_bytes))
    }

    /// Refuses the manifest that is stored as `object`, unless a trusted key has signed it.
    pub(in crate::backup) fn check(
        &self,
        object: &Path,
        manifest: &[u8],
        signature: Option<&[u8]>,
    ) -> Result<(), BackupError> {
        if signature.is_some_and(|signature| self.fits(manifest, signature)) {
            return Ok(());
        }
        Err(BackupError::Signature { object: object.to_string(), is_missing: signature.is_none() })
    }
}

#[cfg(feature = "signatures")]
impl Signatures {
    pub(in crate::backup) const fn are_made(&self) -> bool {
        self.own.is_some()
    }

    pub(in crate::backup) const fn are_required(&self) -> bool {
        self.trusted.is_some()
    }

    pub(in crate::backup) fn sign(&self, manifest: &[u8]) -> Result<Option<Vec<u8>>, BackupError> {
        self.own.as_ref().map(|key| key.sign(manifest)).transpose()
    }

    fn trusts_itself(&self) -> bool {
        self.trusted.as_ref().zip(self.own.as_ref()).is_some_and(|(keys, own)| keys.contain(own))
    }

    fn fits(&self, manifest: &[u8], signature: &[u8]) -> bool {
        self.trusted.as_ref().is_some_and(|keys| keys.have_signed(manifest, signature))
    }
}

#[cfg(not(feature = "signatures"))]
#[expect(clippy::unused_self, clippy::unnecessary_wraps, reason = "only the feature has keys")]
impl Signatures {
    pub(in crate::backup) const fn are_made(&self) -> bool {
        false
    }

    pub(in crate::backup) const fn are_required(&self) -> bool {
        false
    }

    pub(in crate::backup) const fn sign(&self, _: &[u8]) -> Result<Option<Vec<u8>>, BackupError> {
        Ok(None)
    }

    const fn trusts_itself(&self) -> bool {
        false
    }

    const fn fits(&self, _: &[u8], _: &[u8]) -> bool {
        false
    }
}
