//! Reads release images from a real registry, Debian's `docker-registry`.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::net::TcpListener;
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;
use hcp_core::api::ImageContentSource;
use hcp_core::platform::Architecture;
use hcp_core::release::oci_client::client::{Certificate, CertificateEncoding, ClientConfig};
use hcp_core::release::{ImageRef, PullSecret, ReadReleaseError, ReleaseImage, read_release};
use hcp_testkit::Registry;
use serde_json::{Value, json};

const REPOSITORY: &str = "openshift-release-dev/ocp-release";
const LAYER: &str = "application/vnd.oci.image.layer.v1.tar+gzip";
const CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";

#[expect(clippy::disallowed_methods, reason = "the test owns its process")]
async fn start() -> Registry {
    let _ = rustls::crypto::ring::default_provider().install_default();
    Registry::start().await.unwrap()
}

fn layer(files: &[(&str, &Value)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (name, content) in files {
        let content = content.to_string().into_bytes();
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        archive.append_data(&mut header, name, &*content).unwrap();
    }
    archive.into_inner().unwrap().finish().unwrap()
}

/// The last layer of a release image, as `oc adm release new` writes it.
fn release_layer(version: &str) -> Vec<u8> {
    let stream = json!({
        "kind": "ImageStream", "apiVersion": "image.openshift.io/v1",
        "metadata": { "name": version },
        "spec": { "lookupPolicy": { "local": false }, "tags": [{
            "name": "hypershift",
            "annotations": { "io.openshift.build.source-location": "https://github.com/openshift/hypershift" },
            "from": { "kind": "DockerImage", "name": "quay.io/openshift-release-dev/ocp-v4.0-art-dev@sha256:00" },
        }] },
    });
    layer(&[
        ("release-manifests/0000_50_other.yaml", &json!({ "kind": "Other" })),
        ("release-manifests/image-references", &stream),
    ])
}

/// Pushes an image and returns its descriptor.
async fn push(registry: &Registry, tag: &str, architecture: &str, layers: &[Vec<u8>]) -> Value {
    let blob = async |media_type: &str, content: &[u8]| {
        let digest = registry.push_blob(REPOSITORY, content).await.unwrap();
        json!({ "mediaType": media_type, "digest": digest, "size": content.len() })
    };
    let config = json!({ "os": "linux", "architecture": architecture }).to_string();
    let config = blob(CONFIG, config.as_bytes()).await;
    let mut descriptors = Vec::new();
    for layer in layers {
        descriptors.push(blob(LAYER, layer).await);
    }
    let manifest = json!({
        "schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": descriptors,
    });
    let manifest = manifest.to_string();
    let digest = registry.push_manifest(REPOSITORY, tag, MANIFEST, manifest.as_bytes()).await;
    json!({
        "mediaType": MANIFEST, "digest": digest.unwrap(), "size": manifest.len(),
        "platform": { "os": "linux", "architecture": architecture },
    })
}

fn pull_secret(registry: &Registry, password: &str) -> PullSecret {
    use base64::Engine as _;
    let auth = format!("{}:{password}", Registry::USER);
    let auth = base64::prelude::BASE64_STANDARD.encode(auth);
    let auths = json!({ "auths": { registry.host(): { "auth": auth } } });
    PullSecret::parse(auths.to_string().as_bytes()).unwrap()
}

fn image(registry: &Registry, selector: &str) -> ImageRef {
    format!("{}/{REPOSITORY}{selector}", registry.host()).parse().unwrap()
}

async fn read(
    registry: &Registry,
    image: &ImageRef,
    secret: &PullSecret,
    mirrors: &[ImageContentSource],
) -> Result<ReleaseImage, ReadReleaseError> {
    let data = std::fs::read(registry.ca()).unwrap();
    let config = ClientConfig {
        tls_certs_only: vec![Certificate { encoding: CertificateEncoding::Pem, data }],
        ..ClientConfig::default()
    };
    read_release(config, image, secret, mirrors).await
}

#[tokio::test]
async fn version_components_and_architectures_are_read_by_tag_and_by_digest() {
    let registry = start().await;
    let secret = pull_secret(&registry, Registry::PASSWORD);
    let layers = [layer(&[("etc/os-release", &json!("rhel"))]), release_layer("4.17.12")];
    let (amd64, arm64) = (
        push(&registry, "amd64", "amd64", &layers).await,
        push(&registry, "arm64", "arm64", &layers).await,
    );
    let index = json!({ "schemaVersion": 2, "mediaType": INDEX, "manifests": [arm64, amd64] });
    let index = index.to_string();
    let digest = registry.push_manifest(REPOSITORY, "multi", INDEX, index.as_bytes()).await;
    let digest = digest.unwrap();
    for selector in [":multi".to_owned(), format!("@{digest}")] {
        let found = read(&registry, &image(&registry, &selector), &secret, &[]).await.unwrap();
        assert_eq!((found.version.to_string(), &found.digest), ("4.17.12".to_owned(), &digest));
        assert_eq!(found.architectures, [Architecture::Arm64, Architecture::Amd64]);
        assert!(found.components["hypershift"].starts_with("quay.io/"));
    }
    let found = read(&registry, &image(&registry, ":arm64"), &secret, &[]).await.unwrap();
    assert_eq!(found.architectures, [Architecture::Arm64]);

    push(&registry, "other", "amd64", &layers[..1]).await;
    let error = read(&registry, &image(&registry, ":other"), &secret, &[]).await.unwrap_err();
    let expected = "not a release image: no file release-manifests/image-references";
    assert!(error.to_string().ends_with(expected), "{error}");
}

#[tokio::test]
async fn errors_tell_the_cause_and_no_password() {
    let registry = start().await;
    let layer = release_layer("4.17.12");
    push(&registry, "one", "amd64", std::slice::from_ref(&layer)).await;
    let one = image(&registry, ":one");
    for secret in [PullSecret::default(), pull_secret(&registry, "wrong-hunter2")] {
        let error = read(&registry, &one, &secret, &[]).await.unwrap_err();
        assert!(error.to_string().contains("Not authorized"), "{error}");
        assert!(error.is_forbidden() && !error.is_retryable());
        assert!(!format!("{error} {error:?} {secret:?}").contains("hunter2"), "{error:?}");
    }
    let secret = pull_secret(&registry, Registry::PASSWORD);
    let error = read(&registry, &image(&registry, ":none"), &secret, &[]).await.unwrap_err();
    assert!(error.to_string().contains("manifest unknown"), "{error}");
    assert!(!error.is_forbidden() && !error.is_retryable());

    let digest = registry.push_blob(REPOSITORY, &layer).await.unwrap();
    let mut changed = release_layer("4.17.13");
    changed.resize(layer.len(), 0);
    std::fs::write(registry.file_of(&digest), changed).unwrap();
    let error = read(&registry, &one, &secret, &[]).await.unwrap_err();
    assert!(error.to_string().contains("igest"), "{error}");
}

#[tokio::test]
async fn mirrors_are_tried_in_order() {
    let registry = start().await;
    let secret = pull_secret(&registry, Registry::PASSWORD);
    push(&registry, "one", "amd64", &[release_layer("4.17.12")]).await;
    let source: ImageRef = format!("quay.invalid/{REPOSITORY}:one").parse().unwrap();
    let mirrors = |last: &str| -> Vec<ImageContentSource> {
        // Port 1 is closed.
        let mirrors = ["localhost:1/dead".to_owned(), format!("{}{last}", registry.host())];
        serde_json::from_value(json!([{ "source": "quay.invalid", "mirrors": mirrors }])).unwrap()
    };
    let found = read(&registry, &source, &secret, &mirrors("")).await.unwrap();
    assert_eq!(found.version.to_string(), "4.17.12");

    let error = read(&registry, &source, &secret, &mirrors("/elsewhere")).await.unwrap_err();
    let ReadReleaseError::Unavailable { tried, .. } = &error else { panic!("{error:?}") };
    assert_eq!(tried.len(), 3);
    assert!(error.to_string().contains("Connection refused"), "{error}");
    assert!(error.is_retryable());
}

#[tokio::test]
async fn a_registry_that_never_answers_costs_only_time() {
    let registry = start().await;
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let one = format!("{}/{REPOSITORY}:one", silent.local_addr().unwrap()).parse().unwrap();
    tokio::time::pause();
    let secret = PullSecret::default();
    let answer = read(&registry, &one, &secret, &[]);
    let answer = tokio::time::timeout(Duration::from_secs(3600), answer).await.expect("an end");
    assert!(matches!(answer, Err(ReadReleaseError::Unavailable { .. })), "{answer:?}");
}
