//! [`Attachment`]: secret data that are stored beside a snapshot.

use std::fmt;

/// JSON that belongs to a backup, such as the objects and keys of a hosted cluster. It is only ever stored encrypted.
#[derive(Clone)]
pub struct Attachment {
    pub(in crate::backup) content: Vec<u8>,
    pub(in crate::backup) saved_keys: Vec<String>,
    pub(in crate::backup) version: Option<String>,
    pub(in crate::backup) is_extra: bool,
}

impl Attachment {
    /// Creates an attachment. The store does not look into `content`.
    ///
    /// `saved_keys` are the names of the Kubernetes encryption keys in it. A backup that needs no others is complete.
    #[must_use]
    pub const fn new(content: Vec<u8>, saved_keys: Vec<String>) -> Self {
        Self { content, saved_keys, version: None, is_extra: false }
    }
}

impl fmt::Debug for Attachment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Attachment").field("saved_keys", &self.saved_keys).finish_non_exhaustive()
    }
}
