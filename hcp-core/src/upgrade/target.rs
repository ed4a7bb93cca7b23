//! [`Target`]: the goal of an upgrade, as a person names it.

use std::fmt;
use std::str::FromStr;

use super::{Release, ReleaseError};
use crate::version::{Minor, ReleaseVersion};

/// The goal of an upgrade: `4.18`, `4.18.9` or `4.18.9=IMAGE`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Target {
    /// The newest recommended release of a minor version. This needs an update graph.
    Minor(Minor),
    /// A version, whose image comes from an update graph.
    Version(ReleaseVersion),
    /// A version with its image.
    Release(Release),
}

impl Target {
    /// Returns the minor version.
    #[must_use]
    pub const fn minor(&self) -> Minor {
        match self {
            Self::Minor(minor) => *minor,
            Self::Version(version) => version.minor(),
            Self::Release(release) => release.version().minor(),
        }
    }
}

impl FromStr for Target {
    type Err = ReleaseError;

    fn from_str(text: &str) -> Result<Self, ReleaseError> {
        Ok(match text.split_once('=') {
            Some((version, image)) => Self::Release(Release::new(version, image)?),
            None if text.contains('/') => return Err(ReleaseError::ImageWithoutVersion),
            None if text.matches('.').count() < 2 => Self::Minor(text.parse()?),
            None => Self::Version(text.parse()?),
        })
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Minor(minor) => minor.fmt(f),
            Self::Version(version) => version.fmt(f),
            Self::Release(release) => release.version().fmt(f),
        }
    }
}
