//! [`DataChoice`]: the data that a restore asks for.

use std::fmt;

use super::moment::Moment;

/// The data that a restore asks for. The default is the newest data, with the recorded changes.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DataChoice {
    /// The backup with this id.
    Backup(String),
    /// A recorded moment. [`Moment::Latest`] and [`Moment::LastGood`] mean a backup if no recording is newer.
    At(Moment),
}

impl DataChoice {
    /// Returns `true` if the caller wants to lose as little as possible.
    pub(crate) const fn wants_newest(&self) -> bool {
        matches!(self, Self::At(Moment::Latest | Moment::LastGood))
    }
}

impl Default for DataChoice {
    fn default() -> Self {
        Self::At(Moment::Latest)
    }
}

impl fmt::Display for DataChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Backup(id) => write!(f, "the backup {}", id.escape_debug()),
            Self::At(moment) => write!(f, "the moment {moment}"),
        }
    }
}
