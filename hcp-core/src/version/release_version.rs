//! Versions of releases.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;

use super::error::VersionError;
use super::minor::Minor;

/// The version of a release, such as `4.15.3` or `4.16.0-rc.2`.
///
/// Versions compare as `HyperShift` compares them: build metadata does not count, and 4.23.1 equals 5.0.1.
///
/// ```
/// use hcp_core::version::ReleaseVersion;
///
/// let (candidate, release): (ReleaseVersion, ReleaseVersion) = ("4.16.0-rc.2".parse()?, "4.16.0".parse()?);
/// assert!(candidate < release && candidate.is_prerelease());
/// assert_eq!(candidate.minor(), "4.16".parse()?);
/// # Ok::<(), hcp_core::version::VersionError>(())
/// ```
#[derive(Clone, Debug)]
pub struct ReleaseVersion {
    minor: Minor,
    version: semver::Version,
}

impl ReleaseVersion {
    /// Returns the minor version.
    #[must_use]
    pub const fn minor(&self) -> Minor {
        self.minor
    }

    /// Returns `true` for release candidates, nightly builds and the like.
    #[must_use]
    pub fn is_prerelease(&self) -> bool {
        !self.version.pre.is_empty()
    }

    /// Returns the semantic version, as it was written.
    #[must_use]
    pub const fn as_semver(&self) -> &semver::Version {
        &self.version
    }

    /// Reads the version in the tag of a release image: `…/ocp-release:4.16.20-x86_64` is 4.16.20.
    ///
    /// The tags of `OpenShift`'s release images consist of the version and the architecture. Returns `None` for other tags and for digests.
    #[cfg(feature = "api")]
    #[must_use]
    pub fn of_image(image: &str) -> Option<Self> {
        let (name, _) = image.split_once('@').unwrap_or((image, ""));
        let (_, tag) = name.rsplit_once(':').filter(|_| name.contains('/'))?;
        Self::of_tag(tag)
    }

    /// Reads a tag such as `4.16.20-x86_64`.
    pub(super) fn of_tag(tag: &str) -> Option<Self> {
        let tag = ARCHITECTURES.iter().find_map(|name| tag.strip_suffix(name)).unwrap_or(tag);
        // One architecture of an image for all has a tag such as `4.16.20-multi-x86_64`.
        let version: Self = tag.strip_suffix("-multi").unwrap_or(tag).parse().ok()?;
        // Prereleases have a number, as in `-rc.1`. A mirror may add other words, as in `-approved`.
        (!version.is_prerelease() || version.version.pre.contains('.')).then_some(version)
    }

    fn key(&self) -> (Minor, u64, &semver::Prerelease) {
        (self.minor, self.version.patch, &self.version.pre)
    }
}

const ARCHITECTURES: [&str; 6] = ["-x86_64", "-aarch64", "-ppc64le", "-s390x", "-amd64", "-arm64"];

impl PartialEq for ReleaseVersion {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for ReleaseVersion {}

impl PartialOrd for ReleaseVersion {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for ReleaseVersion {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

impl Hash for ReleaseVersion {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}

impl FromStr for ReleaseVersion {
    type Err = VersionError;

    fn from_str(text: &str) -> Result<Self, VersionError> {
        let wrong = |cause: String| VersionError { text: text.to_owned(), cause };
        let version = semver::Version::parse(text).map_err(|error| wrong(error.to_string()))?;
        let minor = Minor::of(&version);
        let minor = minor.ok_or_else(|| wrong("only OpenShift 4 and 5 are known".to_owned()))?;
        Ok(Self { minor, version })
    }
}

impl fmt::Display for ReleaseVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.version.fmt(f)
    }
}

text_serde!(ReleaseVersion);

#[cfg(test)]
mod tests {
    use super::*;

    fn version(text: &str) -> ReleaseVersion {
        text.parse().unwrap()
    }

    #[test]
    fn versions_compare_as_hypershift_compares_them() {
        let sorted = ["4.9.50", "4.15.0-rc.1", "4.15.0", "4.15.9", "4.15.10", "4.22.1", "5.0.0"];
        for pair in sorted.windows(2) {
            assert!(version(pair[0]) < version(pair[1]), "{pair:?}");
        }
        assert_eq!(version("4.23.1"), version("5.0.1"));
        assert_eq!(version("4.15.3+build"), version("4.15.3"));
        assert!("3.11.0".parse::<ReleaseVersion>().is_err());
        assert!("4.15".parse::<ReleaseVersion>().is_err());
    }

    #[cfg(feature = "api")]
    #[test]
    fn only_tags_of_release_images_name_a_version() {
        for (image, expected) in [
            ("quay.io/openshift-release-dev/ocp-release:4.16.20-x86_64", Some("4.16.20")),
            ("mirror.local:5000/ocp/release:4.17.0-rc.1-multi", Some("4.17.0-rc.1")),
            ("quay.io/openshift-release-dev/ocp-release:4.16.20-multi-x86_64", Some("4.16.20")),
            ("quay.io/ocp/release:4.16.20", Some("4.16.20")),
            ("quay.io/ocp/release:4.16.20-x86_64@sha256:00", Some("4.16.20")),
            ("quay.io/ocp/release:latest", None),
            ("mirror.local:5000/ocp/release", None),
            ("quay.io/ocp/release@sha256:00", None),
            ("", None),
        ] {
            let found = ReleaseVersion::of_image(image).map(|version| version.to_string());
            assert_eq!(found.as_deref(), expected, "{image}");
        }
    }

    #[cfg(feature = "api")]
    #[test]
    fn a_word_in_the_tag_of_a_mirror_is_not_a_prerelease() {
        assert_eq!(ReleaseVersion::of_image("mirror/ocp:4.18.20-approved"), None);
    }
}
