//! [`StatusNotice`]: advice that raises no alert.

use std::fmt;

use hcp_core::Printable;
use serde::{Deserialize, Serialize};

use hcp_core::redact;

/// Something that is worth knowing, and needs no action now.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StatusNotice {
    /// The kind: `advice`, `progress`, `installation`, `no-nodes-yet`, `no-backup-rule`, `unused-rule`,
    /// `acceptance` or `dump`.
    pub id: String,
    /// The description, for people.
    pub message: String,
}

impl StatusNotice {
    pub(crate) fn new(id: &str, message: &str) -> Self {
        Self { id: id.to_owned(), message: redact::text(message).into_owned() }
    }
}

impl fmt::Display for StatusNotice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Printable::new(&self.message).fmt(f)
    }
}
