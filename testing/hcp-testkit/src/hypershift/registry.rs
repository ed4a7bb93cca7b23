//! The contents of the played registry: releases whose components are one empty image.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::sync::LazyLock;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::releases::{RELEASES, Release};

pub(super) const MANIFEST_TYPE: &str = "application/vnd.docker.distribution.manifest.v2+json";

static REGISTRY: LazyLock<io::Result<Registry>> = LazyLock::new(Registry::new);

/// Manifests and blobs by tag and digest. All repositories have the same contents.
#[derive(Debug, Default)]
pub(super) struct Registry(BTreeMap<String, Vec<u8>>);

impl Registry {
    pub(super) fn new() -> io::Result<Self> {
        let mut registry = Self::default();
        registry.add_image("latest", &Release::NEWEST.labels(), &[])?;
        for release @ Release(version) in RELEASES {
            let component = registry.add_image(version, &release.labels(), &[])?;
            let files = [
                ("release-manifests/image-references", image_stream(release, &component)),
                ("release-manifests/0000_50_installer_coreos-bootimages.yaml", boot_images()),
            ];
            let labels = json!({ "io.openshift.release": version });
            registry.add_image(&format!("{version}-x86_64"), &labels, &files)?;
        }
        Ok(registry)
    }

    pub(super) fn get(&self, reference: &str) -> Option<&Vec<u8>> {
        self.0.get(reference)
    }

    /// Adds an image with one layer, and returns its digest.
    fn add_image(
        &mut self,
        tag: &str,
        labels: &Value,
        files: &[(&str, Value)],
    ) -> io::Result<String> {
        let mut layer = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
        for (path, content) in files {
            let content = content.to_string();
            let mut header = tar::Header::new_gnu();
            header.set_size(content.len() as u64);
            header.set_mode(0o644);
            layer.append_data(&mut header, path, content.as_bytes())?;
        }
        let layer = layer.into_inner()?.finish()?;
        let config =
            json!({ "architecture": "amd64", "os": "linux", "config": { "Labels": labels } });
        let config = config.to_string().into_bytes();
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST_TYPE,
            "config": self.add_blob("application/vnd.docker.container.image.v1+json", config),
            "layers": [self.add_blob("application/vnd.docker.image.rootfs.diff.tar.gzip", layer)],
        });
        let manifest = manifest.to_string().into_bytes();
        let digest = digest(&manifest);
        self.0.extend([(tag.to_owned(), manifest.clone()), (digest.clone(), manifest)]);
        Ok(digest)
    }

    /// Adds a blob, and returns its descriptor.
    fn add_blob(&mut self, media_type: &str, content: Vec<u8>) -> Value {
        let digest = digest(&content);
        let descriptor =
            json!({ "mediaType": media_type, "size": content.len(), "digest": digest });
        self.0.insert(digest, content);
        descriptor
    }
}

/// Returns the image of a release by its digest, as an update graph names it. Returns `None` if the registry lacks the release.
#[must_use]
pub fn release_image(version: &str) -> Option<String> {
    let manifest = REGISTRY.as_ref().ok()?.get(&format!("{version}-x86_64"))?;
    Some(format!("registry.lab.test/ocp/release@{}", digest(manifest)))
}

/// Returns the release with this image, by its tag or its digest.
pub(super) fn release_of(image: &str) -> Option<Release> {
    RELEASES.into_iter().find(|Release(version)| {
        image.contains(version) || release_image(version).is_some_and(|it| it == image)
    })
}

/// Returns the release to which the image of a container belongs. The current ones share their components.
pub(super) fn release_of_component(image: &str) -> Release {
    let has = |Release(version): &Release| {
        let manifest = REGISTRY.as_ref().ok().and_then(|registry| registry.get(version));
        manifest.is_some_and(|manifest| image.ends_with(&digest(manifest)))
    };
    RELEASES.into_iter().rfind(has).unwrap_or(Release::NEWEST)
}

pub(super) fn digest(content: &[u8]) -> String {
    Sha256::digest(content).iter().fold("sha256:".to_owned(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

fn image_stream(release: Release, digest: &str) -> Value {
    let tag = |name: &str| {
        let versions = json!({ "io.openshift.build.versions": format!("kubernetes={}", release.kubernetes()) });
        json!({
            "name": name,
            "annotations": (name == "hyperkube").then_some(versions),
            "from": { "kind": "DockerImage", "name": format!("registry.lab.test/ocp/parts@{digest}") },
        })
    };
    let tags: Vec<_> = include_str!("components.txt").lines().map(tag).collect();
    json!({
        "apiVersion": "image.openshift.io/v1", "kind": "ImageStream",
        "metadata": { "name": release.0 }, "spec": { "tags": tags },
    })
}

fn boot_images() -> Value {
    let aws = json!({ "regions": { "us-east-1": { "release": "9.6", "image": "ami-01" } } });
    let disk = format!("registry.lab.test/ocp/disk@{}", digest(b"disk"));
    let images = json!({ "aws": aws, "kubevirt": { "release": "9.6", "digest-ref": disk } });
    let stream = json!({ "architectures": { "x86_64": { "images": images } } });
    json!({ "apiVersion": "v1", "kind": "ConfigMap", "data": { "stream": stream.to_string() } })
}
