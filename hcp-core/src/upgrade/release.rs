//! A release that a cluster can be upgraded to.

use serde::Serialize;

use crate::release::{ImageRef, ImageRefError};
use crate::version::{ReleaseVersion, VersionError};

/// A release of `OpenShift`: its version and its image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Release {
    version: ReleaseVersion,
    image: String,
}

/// The version or the image of a release is not valid.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReleaseError {
    /// The version is not valid.
    #[error(transparent)]
    Version(#[from] VersionError),
    /// The image is not valid.
    #[error(transparent)]
    Image(#[from] ImageRefError),
    /// An image was given without its version.
    #[error("an image needs its version; write VERSION=IMAGE, such as 4.18.9=quay.io/…")]
    ImageWithoutVersion,
    /// The tag of the image names another version.
    #[error("{image} is the image of {found}, not of {version}; use the image of {version}")]
    Mismatch {
        /// The version.
        version: ReleaseVersion,
        /// The image.
        image: String,
        /// The version in the tag of the image.
        found: ReleaseVersion,
    },
}

impl Release {
    /// Creates a release. The image is the text that goes into `spec.release.image`.
    ///
    /// # Errors
    ///
    /// Returns an error if the version or the image is not valid, or if the tag of the image names another version.
    pub fn new(version: &str, image: &str) -> Result<Self, ReleaseError> {
        let (version, image) = (version.parse::<ReleaseVersion>()?, image.to_owned());
        let reference: ImageRef = image.parse()?;
        if reference.tag().is_none() && reference.digest().is_none() {
            return Err(ImageRefError { part: "tag or digest" }.into());
        }
        match ReleaseVersion::of_image(&image) {
            Some(found) if found != version => {
                Err(ReleaseError::Mismatch { version, image, found })
            }
            _ => Ok(Self { version, image }),
        }
    }

    /// Returns the version.
    #[must_use]
    pub const fn version(&self) -> &ReleaseVersion {
        &self.version
    }

    /// Returns the image.
    #[must_use]
    pub fn image(&self) -> &str {
        &self.image
    }

    /// Creates a release from values that were read from a cluster.
    pub(super) const fn reported(version: ReleaseVersion, image: String) -> Self {
        Self { version, image }
    }
}
