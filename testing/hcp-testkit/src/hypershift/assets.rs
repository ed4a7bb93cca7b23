//! Finds the programs and CRDs of HyperShift, and the other programs that pods run.

use std::path::{Path, PathBuf};
use std::{env, fs};

use super::platform::Platform;
use super::releases::Release;
use crate::{KubeAssets, TestkitError, find_asset};

const VARIABLE: &str = "HYPERSHIFT_ASSETS";
/// The folders below `crds/` that every platform needs.
const CRD_FOLDERS: [&str; 3] =
    ["cluster-api", "hypershift-operator", "hypershift-operator/zz_generated.crd-manifests"];
/// The programs in the folder of an older release.
const OF_RELEASE: [&str; 5] =
    ["control-plane-operator", "cluster-api", "etcd", "etcdctl", "etcdutl"];

#[derive(Debug, Clone)]
pub(super) struct Assets {
    folder: PathBuf,
    pub(super) hypershift_operator: PathBuf,
    control_plane_operator: PathBuf,
    cluster_api: PathBuf,
    pub(super) kube_apiserver: PathBuf,
    /// The provider of Cluster API. That for AWS is played.
    pub(super) provider: Option<PathBuf>,
    /// The files of the CRDs, in the feature set `Default`.
    pub(super) crds: Vec<PathBuf>,
}

impl Assets {
    pub(super) fn find(platform: Platform) -> Result<Self, TestkitError> {
        let folder = PathBuf::from(env::var_os(VARIABLE).ok_or_else(|| unusable("is not set"))?);
        let provider = platform.provider();
        let mut crds = Vec::new();
        for name in CRD_FOLDERS.into_iter().chain([&*provider]) {
            let folder = entry(&folder, &format!("crds/{name}"))?;
            let files = fs::read_dir(&folder).map_err(TestkitError::io("list", &folder))?;
            crds.extend(
                files.flatten().map(|file| file.path()).filter(|file| is_default_crd(file)),
            );
        }
        Ok(Self {
            hypershift_operator: entry(&folder, "hypershift-operator")?,
            control_plane_operator: entry(&folder, "control-plane-operator")?,
            cluster_api: find_asset("cluster-api", |_| Ok(()))?,
            kube_apiserver: KubeAssets::find()?.kube_apiserver,
            provider: (platform != Platform::Aws).then(|| entry(&folder, &provider)).transpose()?,
            crds,
            folder: entry(&folder, ".")?,
        })
    }

    /// Fails if a program of this release is missing. Newer programs would hide its faults.
    pub(super) fn require(&self, release: Release) -> Result<(), TestkitError> {
        let Some(own) = self.folder_of(release) else { return Ok(()) };
        OF_RELEASE.iter().try_for_each(|name| entry(&own, name).map(drop))
    }

    /// Returns the folder with the programs of an older release.
    pub(super) fn folder_of(&self, release: Release) -> Option<PathBuf> {
        Some(self.folder.join(release.folder()?))
    }

    pub(super) fn control_plane_operator(&self, release: Release) -> PathBuf {
        let own = self.folder_of(release).map(|own| own.join("control-plane-operator"));
        own.unwrap_or_else(|| self.control_plane_operator.clone())
    }

    pub(super) fn external_dns(&self) -> Result<PathBuf, TestkitError> {
        entry(&self.folder, "external-dns")
    }

    pub(super) fn cluster_api(&self, release: Release) -> PathBuf {
        let own = self.folder_of(release).map(|own| own.join("cluster-api"));
        own.unwrap_or_else(|| self.cluster_api.clone())
    }
}

fn entry(folder: &Path, name: &str) -> Result<PathBuf, TestkitError> {
    let path = folder.join(name);
    path.canonicalize().map_err(|_| unusable(&format!("lacks {}", path.display())))
}

fn unusable(problem: &str) -> TestkitError {
    TestkitError::Unexpected(format!(
        "{VARIABLE} {problem}; name a folder with the programs that testing/hcp-testkit/HYPERSHIFT.md lists"
    ))
}

fn is_default_crd(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "yaml")
        && file.file_name().is_some_and(|name| !name.to_string_lossy().contains("NoUpgrade"))
}
