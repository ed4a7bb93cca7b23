//! Finds the programs and CRDs of HyperShift, and the other programs that pods run.

use std::path::{Path, PathBuf};
use std::{env, fs};

use crate::{KubeAssets, TestkitError, find_asset};

const VARIABLE: &str = "HYPERSHIFT_ASSETS";
/// The folders below `crds/` that a management cluster for AWS needs.
const CRD_FOLDERS: [&str; 4] = [
    "cluster-api",
    "cluster-api-provider-aws",
    "hypershift-operator",
    "hypershift-operator/zz_generated.crd-manifests",
];

#[derive(Debug, Clone)]
pub(super) struct Assets {
    pub(super) hypershift_operator: PathBuf,
    pub(super) control_plane_operator: PathBuf,
    pub(super) cluster_api: PathBuf,
    pub(super) kube_apiserver: PathBuf,
    /// The files of the CRDs, in the feature set `Default`.
    pub(super) crds: Vec<PathBuf>,
}

impl Assets {
    pub(super) fn find() -> Result<Self, TestkitError> {
        let unusable = |problem: &str| {
            TestkitError::Unexpected(format!(
                "{VARIABLE} {problem}; name a folder with hypershift-operator, control-plane-operator and crds/ (see CONTRIBUTING.md)"
            ))
        };
        let folder = env::var_os(VARIABLE).ok_or_else(|| unusable("is not set"))?;
        let entry = |name: &str| {
            let path = Path::new(&folder).join(name);
            path.canonicalize().map_err(|_| unusable(&format!("lacks {}", path.display())))
        };
        let mut crds = Vec::new();
        for name in CRD_FOLDERS {
            let folder = entry(&format!("crds/{name}"))?;
            let files = fs::read_dir(&folder).map_err(TestkitError::io("list", &folder))?;
            crds.extend(
                files.flatten().map(|file| file.path()).filter(|file| is_default_crd(file)),
            );
        }
        Ok(Self {
            hypershift_operator: entry("hypershift-operator")?,
            control_plane_operator: entry("control-plane-operator")?,
            cluster_api: find_asset("cluster-api", |_| Ok(()))?,
            kube_apiserver: KubeAssets::find()?.kube_apiserver,
            crds,
        })
    }
}

fn is_default_crd(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "yaml")
        && file.file_name().is_some_and(|name| !name.to_string_lossy().contains("NoUpgrade"))
}
