//! Minor versions of OpenShift.

use std::fmt;
use std::str::FromStr;

use super::error::VersionError;

/// The number that 5.0 has among the minor versions of 4.
const FIRST_OF_5: u16 = 23;
/// `OpenShift` 4.N has Kubernetes 1.(N + 13). Source: `HyperShift`, `supportedversion`.
const KUBERNETES_OFFSET: u32 = 13;

/// A minor version of OpenShift, such as `4.15`.
///
/// 5.0 follows 4.22. The releases 4.23 and 5.0 are the same minor version, which is written as `5.0`.
///
/// ```
/// use hcp_core::version::Minor;
///
/// let (old, new): (Minor, Minor) = ("4.22".parse()?, "5.0".parse()?);
/// assert_eq!(new, old.plus(1));
/// assert_eq!(new, "4.23".parse()?);
/// # Ok::<(), hcp_core::version::VersionError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Minor(u16);

impl Minor {
    /// Creates the minor version 4.`number`.
    pub(crate) const fn of_4(number: u16) -> Self {
        Self(number)
    }

    /// Returns the minor version of a semantic version.
    pub(super) fn of(version: &semver::Version) -> Option<Self> {
        let minor = u16::try_from(version.minor).ok()?;
        match version.major {
            4 => Some(Self(minor)),
            5 => minor.checked_add(FIRST_OF_5).map(Self),
            _ => None,
        }
    }

    /// Returns the version that has Kubernetes 1.`minor`, or 4.0 if all are newer.
    pub(super) fn of_kubernetes(minor: u32) -> Self {
        Self(u16::try_from(minor.saturating_sub(KUBERNETES_OFFSET)).unwrap_or(u16::MAX))
    }

    /// Returns the minor version of Kubernetes in this version: 28 for 4.15.
    pub(super) fn kubernetes(self) -> u32 {
        u32::from(self.0) + KUBERNETES_OFFSET
    }

    /// Returns the number of this version, counted from 4.0. For 4.15 this is 15, for 5.0 it is 23.
    #[must_use]
    pub const fn number(self) -> u16 {
        self.0
    }

    /// Returns the version that comes `count` minor versions later.
    #[must_use]
    pub const fn plus(self, count: u16) -> Self {
        Self(self.0.saturating_add(count))
    }

    /// Returns the version that came `count` minor versions earlier, or 4.0.
    #[must_use]
    pub const fn minus(self, count: u16) -> Self {
        Self(self.0.saturating_sub(count))
    }
}

impl FromStr for Minor {
    type Err = VersionError;

    fn from_str(text: &str) -> Result<Self, VersionError> {
        let wrong = |cause: String| VersionError { text: text.to_owned(), cause };
        let version = semver::Version::parse(&format!("{text}.0"))
            .map_err(|_| wrong("two numbers are expected, as in 4.15".to_owned()))?;
        Self::of(&version).ok_or_else(|| wrong("only OpenShift 4 and 5 are known".to_owned()))
    }
}

impl fmt::Display for Minor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.checked_sub(FIRST_OF_5) {
            Some(minor) => write!(f, "5.{minor}"),
            None => write!(f, "4.{}", self.0),
        }
    }
}

text_serde!(Minor);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minor_versions_are_read_and_written() {
        for (text, number, written) in
            [("4.0", 0, "4.0"), ("4.22", 22, "4.22"), ("4.23", 23, "5.0"), ("5.1", 24, "5.1")]
        {
            let minor: Minor = text.parse().unwrap();
            assert_eq!((minor.number(), minor.to_string()), (number, written.to_owned()));
        }
        for text in ["", "4", "4.15.3", "v4.15", "4.015", "3.11", "6.0", "4.99999", "4.-1"] {
            assert!(text.parse::<Minor>().is_err(), "{text}");
        }
    }
}
