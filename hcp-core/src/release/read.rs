//! Reads release images from registries.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, Read};
use std::path::{Component, Path};
use std::time::Duration;

use flate2::read::MultiGzDecoder;
use futures_util::{Stream, TryStreamExt as _};
use oci_client::client::ClientConfig;
use oci_client::errors::{OciDistributionError, OciErrorCode};
use oci_client::manifest::{OciDescriptor, OciManifest};
use oci_client::secrets::RegistryAuth;
use oci_client::{Client, Reference, RegistryOperation};
use serde::Deserialize;

use super::{ImageRef, PullSecret};
use crate::api::ImageContentSource;
use crate::platform::Architecture;
use crate::version::ReleaseVersion;

/// The file of a release image that names its version and components.
const IMAGE_REFERENCES: &str = "release-manifests/image-references";
/// The limit for a layer. The layer with the manifests is the last one, and has a few MB.
const LAYER_BYTES: usize = 128 << 20;
/// The limit for an unpacked layer.
const UNPACKED_BYTES: u64 = 1 << 30;
/// The time limit for a connection, and for each part of an answer.
const PATIENCE: Duration = Duration::from_secs(30);

/// The content of a release image.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReleaseImage {
    /// The version.
    pub version: ReleaseVersion,
    /// The digest of the manifest, or of the index if the image has several architectures.
    pub digest: String,
    /// The architectures of nodes that can use the release.
    pub architectures: Vec<Architecture>,
    /// The images of the components, by name, such as `hypershift`.
    pub components: BTreeMap<String, String>,
}

/// A release image that cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReadReleaseError {
    /// The program has no crypto provider for TLS.
    #[error(
        "no crypto provider for TLS; install one with rustls::crypto::CryptoProvider::install_default"
    )]
    NoCryptoProvider,
    /// The configuration of the client is not valid.
    #[error(
        "cannot create the registry client; check the CA certificates and the proxy URLs in the \
         ClientConfig that you passed to read_release"
    )]
    Config(#[source] OciDistributionError),
    /// No registry returned the image.
    #[error("cannot read release image {image}: {}", Tried(tried))]
    Unavailable {
        /// The image.
        image: ImageRef,
        /// The image in each registry that was tried, with the error.
        tried: Vec<(ImageRef, ImageError)>,
    },
}

impl ReadReleaseError {
    /// Returns `true` if the same call can succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Unavailable { tried, .. } if tried.iter().any(|(_, error)| error.is_retryable()))
    }

    /// Returns `true` if a registry has refused the pull secret.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Self::Unavailable { tried, .. } if tried.iter().any(|(_, error)| error.is_forbidden()))
    }
}

/// An image that one registry did not return, or that is not a release image.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ImageError {
    /// The registry did not return the image.
    #[error(transparent)]
    Registry(#[from] OciDistributionError),
    /// A layer could not be read.
    #[error("cannot read a layer")]
    Layer(#[from] io::Error),
    /// The image is not a release image.
    #[error("not a release image: {0}")]
    NotARelease(String),
}

impl ImageError {
    /// Returns `true` if the same call can succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Registry(OciDistributionError::RequestError(error))
                if error.status().is_none() =>
            {
                !error.is_builder()
            }
            _ => matches!(self.status(), Some(429 | 500..)),
        }
    }

    /// Returns `true` if the registry has refused the pull secret.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self.status(), Some(401 | 403))
    }

    /// Returns the HTTP status that the registry's answer stands for.
    fn status(&self) -> Option<u16> {
        let Self::Registry(error) = self else { return None };
        match error {
            OciDistributionError::AuthenticationFailure(_)
            | OciDistributionError::UnauthorizedError { .. } => Some(401),
            OciDistributionError::ServerError { code, .. } => Some(*code),
            OciDistributionError::RequestError(error) => error.status().map(u16::from),
            OciDistributionError::RegistryError { envelope, .. } => {
                match envelope.errors.first()?.code {
                    OciErrorCode::Unauthorized | OciErrorCode::Denied => Some(403),
                    OciErrorCode::Toomanyrequests => Some(429),
                    _ => None,
                }
            }
            _ => None,
        }
    }
}

/// Reads a release image from its mirrors or its registry.
///
/// Use this to learn whether a release exists and the pull secret is valid, and which version and architectures the release has. The
/// mirrors are tried first, for tags and digests alike, as the operator does it. `config` tells which certificates to trust. Its time limits
/// are 30 seconds, unless you set others.
///
/// ```no_run
/// # async fn example(cluster: hcp_core::api::HostedCluster, secret: &[u8]) -> Result<(), Box<dyn std::error::Error>> {
/// use hcp_core::release::{PullSecret, oci_client::client::ClientConfig, read_release};
///
/// let image = "quay.io/openshift-release-dev/ocp-release:4.17.12-multi".parse()?;
/// let mirrors = cluster.spec.image_content_sources.unwrap_or_default();
/// let secret = PullSecret::parse(secret)?;
/// let release = read_release(ClientConfig::default(), &image, &secret, &mirrors).await?;
/// println!("{} for {:?}", release.version, release.architectures);
/// # Ok(()) }
/// ```
///
/// # Errors
///
/// Returns an error if no registry returns the image, or if the image is not a release image.
pub async fn read_release(
    mut config: ClientConfig,
    image: &ImageRef,
    pull_secret: &PullSecret,
    mirrors: &[ImageContentSource],
) -> Result<ReleaseImage, ReadReleaseError> {
    // `reqwest` panics without a provider.
    if rustls::crypto::CryptoProvider::get_default().is_none() {
        return Err(ReadReleaseError::NoCryptoProvider);
    }
    // By default, a mirror that never answers would keep the next one from being tried.
    config.connect_timeout.get_or_insert(PATIENCE);
    config.read_timeout.get_or_insert(PATIENCE);
    let client = Client::try_from(config).map_err(ReadReleaseError::Config)?;
    let mut tried = Vec::new();
    for place in places(image, mirrors) {
        match read(&client, &place, &pull_secret.credential(&place)).await {
            Ok(release) => return Ok(release),
            Err(error) => tried.push((place, error)),
        }
    }
    Err(ReadReleaseError::Unavailable { image: image.clone(), tried })
}

/// Returns the image in each mirror of the longest matching source, then the image itself.
fn places(image: &ImageRef, mirrors: &[ImageContentSource]) -> Vec<ImageRef> {
    let matching = mirrors.iter().filter(|entry| image.moved(&entry.source, "").is_some());
    let longest = matching.max_by_key(|entry| entry.source.len());
    let mirrored = longest.into_iter().flat_map(|entry| {
        let mirrors = entry.mirrors.iter().flatten();
        mirrors.filter_map(|mirror| image.moved(&entry.source, mirror))
    });
    mirrored.chain([image.clone()]).collect()
}

async fn read(
    client: &Client,
    image: &ImageRef,
    credential: &RegistryAuth,
) -> Result<ReleaseImage, ImageError> {
    let not_a_release = |reason: &str| ImageError::NotARelease(reason.to_owned());
    let reference: Reference =
        image.to_string().parse().map_err(|error| ImageError::NotARelease(format!("{error}")))?;
    // Without this call, the client hides the errors of the token server.
    client.auth(&reference, credential, RegistryOperation::Pull).await?;
    let (manifest, digest) = client.pull_manifest(&reference, credential).await?;
    let (manifest, mut architectures) = match manifest {
        OciManifest::Image(manifest) => (manifest, Vec::new()),
        OciManifest::ImageIndex(index) => {
            let platforms = index.manifests.iter().filter_map(|entry| entry.platform.as_ref());
            let architectures =
                platforms.map(|platform| platform.architecture.to_string().as_str().into());
            let architectures = architectures.collect();
            // All architectures of a release have the same manifests.
            let first =
                index.manifests.first().ok_or_else(|| not_a_release("the image index is empty"))?;
            let first = reference.clone_with_digest(first.digest.clone());
            match client.pull_manifest(&first, credential).await?.0 {
                OciManifest::Image(manifest) => (manifest, architectures),
                OciManifest::ImageIndex(_) => {
                    return Err(not_a_release(
                        "its index lists another index, whereas a release lists one image for \
                         each architecture; check that you named an OpenShift release image",
                    ));
                }
            }
        }
    };
    if architectures.is_empty() {
        let config = blob(client, &reference, &manifest.config).await?;
        let config: Config = serde_json::from_slice(&config).map_err(OciDistributionError::from)?;
        architectures.push(config.architecture.as_str().into());
    }
    for layer in manifest.layers.iter().rev() {
        let layer = blob(client, &reference, layer).await?;
        let file = tokio::task::spawn_blocking(move || find(&layer, UNPACKED_BYTES));
        if let Some(file) = file.await.map_err(io::Error::from)?? {
            let (version, components) = parse(&file)?;
            return Ok(ReleaseImage { version, digest, architectures, components });
        }
    }
    Err(not_a_release(&format!("no file {IMAGE_REFERENCES}")))
}

/// Downloads a blob. The client compares its digest.
async fn blob(
    client: &Client,
    image: &Reference,
    descriptor: &OciDescriptor,
) -> Result<Vec<u8>, ImageError> {
    Ok(collect(client.pull_blob_stream(image, descriptor).await?, LAYER_BYTES).await?)
}

async fn collect(
    mut stream: impl Stream<Item = io::Result<impl AsRef<[u8]>>> + Unpin,
    limit: usize,
) -> io::Result<Vec<u8>> {
    let mut content = Vec::new();
    while let Some(piece) = stream.try_next().await? {
        if content.len() + piece.as_ref().len() > limit {
            return Err(too_large(limit as u64));
        }
        content.extend_from_slice(piece.as_ref());
    }
    Ok(content)
}

/// Returns the content of [`IMAGE_REFERENCES`] if the layer has this file. Reads at most `limit` bytes of the unpacked layer.
fn find(layer: &[u8], limit: u64) -> io::Result<Option<Vec<u8>>> {
    let reader: &mut dyn Read = match layer {
        [0x1f, 0x8b, ..] => &mut MultiGzDecoder::new(layer),
        _ => &mut &*layer,
    };
    // The limit also covers the long names that `tar` reads into memory.
    let mut archive = tar::Archive::new(reader.take(limit));
    for entry in archive.entries()? {
        let mut entry = entry?;
        let path = entry.path()?;
        let names = path.components().filter(|part| matches!(part, Component::Normal(_)));
        if names.eq(Path::new(IMAGE_REFERENCES).components()) {
            let mut content = Vec::new();
            entry.read_to_end(&mut content)?;
            return Ok(Some(content));
        }
    }
    if archive.into_inner().limit() == 0 {
        return Err(too_large(limit));
    }
    Ok(None)
}

fn too_large(limit: u64) -> io::Error {
    io::Error::other(format!(
        "more than {} MiB; check that the image is an OpenShift release image",
        limit >> 20
    ))
}

#[derive(Deserialize)]
struct Config {
    architecture: String,
}

#[derive(Deserialize)]
struct ImageStream {
    metadata: Named,
    spec: Spec,
}

#[derive(Deserialize)]
struct Spec {
    tags: Vec<Tag>,
}

#[derive(Deserialize)]
struct Tag {
    name: String,
    from: Named,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

/// Parses [`IMAGE_REFERENCES`], an `ImageStream` that has the name of the version.
fn parse(file: &[u8]) -> Result<(ReleaseVersion, BTreeMap<String, String>), ImageError> {
    let invalid = |error: &dyn fmt::Display| {
        ImageError::NotARelease(format!("{IMAGE_REFERENCES} is not valid: {error}"))
    };
    let stream: ImageStream = serde_json::from_slice(file).map_err(|error| invalid(&error))?;
    let version = stream.metadata.name.parse().map_err(|error| invalid(&error))?;
    let components = stream.spec.tags.into_iter().map(|tag| (tag.name, tag.from.name));
    Ok((version, components.collect()))
}

/// Lists the places that were tried, with the causes of the errors.
struct Tried<'a>(&'a [(ImageRef, ImageError)]);

impl fmt::Display for Tried<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, (image, error)) in self.0.iter().enumerate() {
            let separator = if number == 0 { "" } else { "; " };
            write!(f, "{separator}{image}: {error}")?;
            let mut cause = std::error::Error::source(error);
            while let Some(error) = cause {
                write!(f, ": {error}")?;
                cause = error.source();
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use futures_util::{FutureExt as _, stream};

    use super::*;

    #[test]
    fn layers_are_read_up_to_a_limit() {
        let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        let mut header = tar::Header::new_gnu();
        header.set_size(4 << 20);
        archive.append_data(&mut header, "zeros", io::repeat(0).take(4 << 20)).unwrap();
        header.set_size(3);
        archive.append_data(&mut header, format!("./{IMAGE_REFERENCES}"), &b"yes"[..]).unwrap();
        let layer = archive.into_inner().unwrap().finish().unwrap();
        assert_eq!(find(&layer, 5 << 20).unwrap().unwrap(), b"yes");
        for limit in [1 << 20, (4 << 20) + 512] {
            assert!(find(&layer, limit).is_err(), "{limit}");
        }

        let pieces = || stream::iter([&layer[..9], &layer[9..]].map(Ok));
        let length = layer.len();
        assert_eq!(collect(pieces(), length).now_or_never().unwrap().unwrap(), layer);
        collect(pieces(), length - 1).now_or_never().unwrap().unwrap_err();
    }

    #[test]
    fn the_longest_source_counts_and_the_image_comes_last() {
        let mirror = |source: &str, mirrors: &[&str]| {
            serde_json::from_value(serde_json::json!({ "source": source, "mirrors": mirrors }))
                .unwrap()
        };
        let mirrors = [
            mirror("quay.io", &["a.local/quay"]),
            mirror("quay.io/ocp", &["b.local/ocp", "c.local:5000"]),
            mirror("quay.io/oc", &["d.local"]),
        ];
        let places = |image: &str| -> Vec<_> {
            places(&image.parse().unwrap(), &mirrors).iter().map(ToString::to_string).collect()
        };
        let expected = ["b.local/ocp/release:4", "c.local:5000/release:4", "quay.io/ocp/release:4"];
        assert_eq!(places("quay.io/ocp/release:4"), expected);
        assert_eq!(places("other.io/ocp/release"), ["other.io/ocp/release"]);
    }
}
