//! The contents of the played registry: releases whose components are one empty image.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::sync::LazyLock;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

pub(super) const MANIFEST_TYPE: &str = "application/vnd.docker.distribution.manifest.v2+json";
/// The versions of the releases. Each has the tag `VERSION-x86_64`.
const RELEASES: [&str; 3] = ["4.20.8", "4.21.5", "4.22.1"];
/// The abilities of the control-plane-operator. The HyperShift operator reads them from the labels of its image.
const ABILITIES: [&str; 14] = [
    "control-plane-operator-applies-management-kas-network-policy-label",
    "control-plane-operator-creates-aws-sg",
    "control-plane-operator-manages-ignition-server",
    "control-plane-operator-manages.cluster-autoscaler",
    "control-plane-operator-manages.cluster-machine-approver",
    "control-plane-operator-manages.decompress-decode-config",
    "control-plane-operator-skips-haproxy",
    "control-plane-operator-subcommands",
    "control-plane-operator-supports-kas-custom-kubeconfig",
    "control-plane-operator.v2-isdefault",
    "control-plane-pki-operator-signs-csrs",
    "hosted-cluster-config-operator-reports-node-count",
    "ignition-server-healthz-handler",
    "restricted-psa",
];

/// Manifests and blobs by tag and digest. All repositories have the same contents.
#[derive(Debug, Default)]
pub(super) struct Registry(BTreeMap<String, Vec<u8>>);

impl Registry {
    pub(super) fn new() -> io::Result<Self> {
        let mut registry = Self::default();
        let labels = ABILITIES.map(|name| (format!("io.openshift.hypershift.{name}"), "true"));
        let component = registry.add_image("latest", &Value::from_iter(labels), &[])?;
        for version in RELEASES {
            let files = [
                ("release-manifests/image-references", image_stream(version, &component)),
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
    static REGISTRY: LazyLock<io::Result<Registry>> = LazyLock::new(Registry::new);
    let manifest = REGISTRY.as_ref().ok()?.get(&format!("{version}-x86_64"))?;
    Some(format!("registry.lab.test/ocp/release@{}", digest(manifest)))
}

/// Returns the version of a release, by its tag or its digest.
pub(super) fn version_of(image: &str) -> Option<&'static str> {
    RELEASES.into_iter().find(|version| {
        image.contains(version) || release_image(version).is_some_and(|it| it == image)
    })
}

pub(super) fn digest(content: &[u8]) -> String {
    Sha256::digest(content).iter().fold("sha256:".to_owned(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

fn image_stream(version: &str, digest: &str) -> Value {
    let tag = |name: &str| {
        let versions = json!({ "io.openshift.build.versions": "kubernetes=1.34.0" });
        json!({
            "name": name,
            "annotations": (name == "hyperkube").then_some(versions),
            "from": { "kind": "DockerImage", "name": format!("registry.lab.test/ocp/parts@{digest}") },
        })
    };
    let tags: Vec<_> = include_str!("components.txt").lines().map(tag).collect();
    json!({
        "apiVersion": "image.openshift.io/v1", "kind": "ImageStream",
        "metadata": { "name": version }, "spec": { "tags": tags },
    })
}

fn boot_images() -> Value {
    let aws = json!({ "regions": { "us-east-1": { "release": "9.6", "image": "ami-01" } } });
    let stream = json!({ "architectures": { "x86_64": { "images": { "aws": aws } } } });
    json!({ "apiVersion": "v1", "kind": "ConfigMap", "data": { "stream": stream.to_string() } })
}
