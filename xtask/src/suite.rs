//! The programs that tests, demos and benchmarks start, and their minimum versions.

use std::path::{Path, PathBuf};

use crate::error::Result;
use crate::run::{Run, root};
use crate::version::Version;

/// Programs that belong together. They have the same source and the same version.
#[derive(Debug)]
pub(crate) struct Suite {
    /// The folder of the Go module that pins the programs, from the workspace's root. Empty if only Debian provides
    /// them.
    pub(crate) module: &'static str,
    /// The Go package whose version in `go.mod` is the version of the suite.
    pub(crate) versioned_by: &'static str,
    /// The oldest usable version.
    pub(crate) minimum: Version,
    /// The reason why older versions cannot be used.
    pub(crate) below: &'static str,
    /// The Debian packages that contain the programs. Empty if only Go provides them.
    pub(crate) debian: &'static [&'static str],
    /// The packages of conda-forge that contain the programs. Empty if it has no usable version.
    pub(crate) conda: &'static [&'static str],
    /// Additional flags for `go build`.
    pub(crate) flags: &'static [&'static str],
    /// The folder for the programs below `target/assets/`. Empty for `target/assets/` itself.
    pub(crate) below_assets: &'static str,
    /// The file beside the programs that records their build.
    pub(crate) stamp: &'static str,
    /// The programs.
    pub(crate) programs: &'static [Program],
}

/// A program of a suite.
#[derive(Debug)]
pub(crate) struct Program {
    /// The name of the file.
    pub(crate) name: &'static str,
    /// The arguments that print the version.
    pub(crate) ask: &'static [&'static str],
    /// The Go package of the program.
    pub(crate) package: &'static str,
}

/// etcd, its client and its offline tool.
#[rustfmt::skip]
pub(crate) const ETCD: Suite = Suite {
    module: "testing/hcp-testkit/assets",
    versioned_by: "go.etcd.io/etcd/server/v3",
    minimum: Version::new(3, 5, 12),
    below: "known data-loss bugs",
    debian: &["etcd-server", "etcd-client"],
    conda: &[],
    flags: &[],
    below_assets: "",
    stamp: "built-from",
    programs: &[
        Program { name: "etcd", ask: &["--version"], package: "go.etcd.io/etcd/server/v3" },
        Program { name: "etcdctl", ask: &["version"], package: "go.etcd.io/etcd/etcdctl/v3" },
        Program { name: "etcdutl", ask: &["version"], package: "go.etcd.io/etcd/etcdutl/v3" },
    ],
};

/// The etcd of the demo. Without optimization, it compiles faster, but is too slow for the tests.
pub(crate) const ETCD_UNOPTIMIZED: Suite =
    Suite { flags: &["-gcflags=all=-N -l -dwarf=false"], below_assets: "etcd-unoptimized", ..ETCD };

/// etcd 3.6, on which the fault matrix of `hcp-etcd` can run again.
#[rustfmt::skip]
pub(crate) const ETCD_3_6: Suite = Suite {
    module: "testing/hcp-testkit/etcd-3.6",
    minimum: Version::new(3, 6, 0),
    below: "tested already",
    debian: &[],
    below_assets: "etcd-3.6",
    ..ETCD
};

/// The oldest supported etcd, that of OpenShift 4.15.
pub(crate) const ETCD_3_5_12: Suite = Suite {
    module: "testing/hcp-testkit/etcd-3.5.12",
    debian: &[],
    below_assets: "etcd-3.5.12",
    ..ETCD
};

/// The newest supported etcd.
pub(crate) const ETCD_3_7: Suite = Suite {
    module: "testing/hcp-testkit/etcd-3.7",
    minimum: Version::new(3, 7, 0),
    below_assets: "etcd-3.7",
    ..ETCD_3_6
};

/// The server of a kubelet, with Kubernetes' own code for port-forward.
pub(crate) const KUBELET: Suite = Suite {
    module: "testing/hcp-testkit/kubelet",
    versioned_by: "k8s.io/kubelet",
    minimum: Version::new(0, 34, 0),
    conda: &[],
    flags: &[],
    stamp: "kubelet-built-from",
    programs: &[Program { name: "hcp-kubelet", ask: &[], package: "." }],
    ..KUBERNETES
};

/// The manager of Cluster API. Without optimization, it compiles faster.
pub(crate) const CLUSTER_API: Suite = Suite {
    module: "testing/hcp-testkit/cluster-api",
    versioned_by: "sigs.k8s.io/cluster-api",
    minimum: Version::new(1, 13, 0),
    conda: &[],
    flags: &["-gcflags=all=-N -l -dwarf=false"],
    stamp: "cluster-api-built-from",
    programs: &[Program { name: "cluster-api", ask: &[], package: "sigs.k8s.io/cluster-api" }],
    ..KUBERNETES
};

/// The servers of a control plane, and `kubectl`. They print the version that a flag sets, which must be the version in
/// `go.mod`.
#[rustfmt::skip]
pub(crate) const KUBERNETES: Suite = Suite {
    module: "testing/hcp-testkit/kubernetes",
    versioned_by: "k8s.io/kubernetes",
    minimum: Version::new(1, 34, 0),
    below: "not supported by the tests",
    debian: &[],
    conda: &["kubernetes-server=1.34.3", "kubernetes-client=1.34.3"],
    flags: &[
        "-ldflags=-s -w -X k8s.io/component-base/version.gitVersion=v1.34.4 \
         -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=34",
    ],
    below_assets: "",
    stamp: "kubernetes-built-from",
    programs: &[
        Program { name: "kube-apiserver", ask: &["--version"], package: "k8s.io/kubernetes/cmd/kube-apiserver" },
        Program { name: "kube-controller-manager", ask: &["--version"], package: "k8s.io/kubernetes/cmd/kube-controller-manager" },
        Program { name: "kubectl", ask: &["version", "--client"], package: "k8s.io/kubernetes/cmd/kubectl" },
    ],
};

/// An image registry, from which tests read releases.
#[rustfmt::skip]
pub(crate) const REGISTRY: Suite = Suite {
    module: "",
    versioned_by: "",
    minimum: Version::new(2, 8, 0),
    below: "not supported by the tests",
    debian: &["docker-registry"],
    conda: &[],
    flags: &[],
    below_assets: "",
    stamp: "docker-registry-built-from",
    programs: &[
        Program { name: "docker-registry", ask: &["--version"], package: "" },
    ],
};

/// The program that encrypts the bundle of a cluster that moves.
#[rustfmt::skip]
pub(crate) const AGE: Suite = Suite {
    minimum: Version::new(1, 0, 0),
    debian: &["age"],
    stamp: "age-built-from",
    programs: &[
        Program { name: "age", ask: &["--version"], package: "" },
        Program { name: "age-keygen", ask: &["--version"], package: "" },
    ],
    ..REGISTRY
};

/// `hcp-peers`, with the code of Prometheus and `VictoriaMetrics`. `hcp-metrics` is compared with it.
#[rustfmt::skip]
pub(crate) const PEERS: Suite = Suite {
    module: "benches/peers",
    versioned_by: "github.com/prometheus/prometheus",
    minimum: Version::new(0, 316, 0),
    below: "not the behaviour that `hcp-metrics` follows",
    debian: &[],
    conda: &[],
    flags: &[],
    below_assets: "",
    stamp: "peers-built-from",
    programs: &[
        Program { name: "hcp-peers", ask: &["version"], package: "." },
    ],
};

/// The Prometheus server of Debian 12. Its parser does not normalize `le`.
#[rustfmt::skip]
pub(crate) const PROMETHEUS_2: Suite = Suite {
    module: "",
    versioned_by: "",
    minimum: Version::new(2, 42, 0),
    below: "not supported by the tests",
    debian: &["prometheus"],
    conda: &[],
    flags: &[],
    below_assets: "",
    stamp: "prometheus-2-built-from",
    programs: &[
        Program { name: "prometheus", ask: &["--version"], package: "" },
        Program { name: "promtool", ask: &["--version"], package: "" },
    ],
};

/// The Prometheus server with the same code as [`PEERS`]. It is built without the web pages and without most service
/// discoveries, which take the most time to build. A flag sets its version, which must be the version in `go.mod`.
/// There, 3.16.0 is `v0.316.0`.
#[rustfmt::skip]
pub(crate) const PROMETHEUS_3: Suite = Suite {
    module: "testing/hcp-testkit/prometheus",
    versioned_by: "github.com/prometheus/prometheus",
    minimum: Version::new(0, 316, 0),
    below: "not supported by the tests",
    debian: &[],
    conda: &[],
    flags: &[
        "-tags=remove_all_sd",
        "-ldflags=-s -w -X github.com/prometheus/common/version.Version=3.16.0",
    ],
    below_assets: "",
    stamp: "prometheus-3-built-from",
    programs: &[
        Program { name: "prometheus-3", ask: &["--version"], package: "github.com/prometheus/prometheus/cmd/prometheus" },
    ],
};

/// Returns the folder for programs that this workspace builds or unpacks.
pub(crate) fn own_folder() -> PathBuf {
    root().join("target/assets")
}

impl Suite {
    /// Returns the names of the programs, such as `etcd, etcdctl, etcdutl`.
    pub(crate) fn names(&self) -> String {
        self.programs.iter().map(|program| program.name).collect::<Vec<_>>().join(", ")
    }

    /// Returns the folder in which this workspace keeps the programs.
    pub(crate) fn folder(&self) -> PathBuf {
        own_folder().join(self.below_assets)
    }

    /// Returns the path of a file in the Go module.
    pub(crate) fn module_file(&self, name: &str) -> PathBuf {
        root().join(self.module).join(name)
    }
}

/// The result of a search for a suite in a folder.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Look {
    /// The folder has none of the programs.
    Nothing,
    /// The programs in the folder cannot be used, for this reason.
    Unfit(String),
    /// The folder has all programs, in this version.
    Fit(Version),
}

/// Returns the reason why the suite in `folder` cannot be used, or `None` if it can be used.
pub(crate) fn unfit(suite: &Suite, folder: &Path) -> Option<String> {
    match look(suite, folder) {
        Look::Fit(_) => None,
        Look::Unfit(why) => Some(why),
        Look::Nothing => Some(format!("has none of {}", suite.names())),
    }
}

/// Checks the programs of the suite in `folder`.
pub(crate) fn look(suite: &Suite, folder: &Path) -> Look {
    let (present, missing): (Vec<_>, Vec<_>) =
        suite.programs.iter().partition(|program| folder.join(program.name).is_file());
    if present.is_empty() {
        return Look::Nothing;
    }
    let said = present.iter().map(|program| (program.name, ask(program, folder)));
    let missing: Vec<_> = missing.iter().map(|program| program.name).collect();
    judge(suite, said, &missing)
}

/// Returns the version that a program prints. The error says why it prints none.
fn ask(program: &Program, folder: &Path) -> Result<Version, String> {
    let said = Run::new(folder.join(program.name)).args(program.ask).capture()?;
    Version::find(&said).ok_or_else(|| format!("prints no version, but {:?}", said.trim()))
}

/// Decides whether programs with these versions can be used. The reason names all problems, not only the first.
fn judge(
    suite: &Suite,
    said: impl IntoIterator<Item = (&'static str, Result<Version, String>)>,
    missing: &[&str],
) -> Look {
    let mut complaints = Vec::new();
    let mut versions: Vec<(&str, Version)> = Vec::new();
    for (name, said) in said {
        match said {
            Err(why) => complaints.push(format!("{name} does not run: {why}")),
            Ok(version) => {
                if version < suite.minimum {
                    let Suite { minimum, below, .. } = suite;
                    complaints.push(format!("{name} is {version}, below {minimum} ({below})"));
                }
                versions.push((name, version));
            }
        }
    }
    if !missing.is_empty() {
        complaints.push(format!("missing: {}", missing.join(", ")));
    }
    if let Some((first, rest)) = versions.split_first()
        && rest.iter().any(|(_, version)| *version != first.1)
    {
        let list: Vec<_> = versions.iter().map(|(name, v)| format!("{name} {v}")).collect();
        complaints.push(format!("not of one version: {}", list.join(", ")));
    }
    match versions.first() {
        Some((_, version)) if complaints.is_empty() => Look::Fit(*version),
        _ => Look::Unfit(complaints.join("; ")),
    }
}

#[cfg(test)]
mod tests {
    use super::{ETCD, Look, judge};
    use crate::version::Version;

    const GOOD: Version = Version::new(3, 5, 33);
    const OLD: Version = Version::new(3, 4, 23);

    #[test]
    fn a_complete_suite_of_one_good_version_is_fit() {
        let said = ["etcd", "etcdctl", "etcdutl"].map(|name| (name, Ok(GOOD)));
        assert_eq!(judge(&ETCD, said, &[]), Look::Fit(GOOD));
    }

    #[test]
    fn the_minimum_itself_is_fit() {
        assert_eq!(judge(&ETCD, [("etcd", Ok(ETCD.minimum))], &[]), Look::Fit(ETCD.minimum));
    }

    #[test]
    fn every_reason_against_a_folder_is_named() {
        let unfit = |said: Vec<_>, missing: &[&str]| match judge(&ETCD, said, missing) {
            Look::Unfit(why) => why,
            other => panic!("expected complaints, got {other:?}"),
        };
        assert_eq!(
            unfit(vec![("etcd", Ok(OLD))], &["etcdctl", "etcdutl"]),
            "etcd is 3.4.23, below 3.5.12 (known data-loss bugs); missing: etcdctl, etcdutl"
        );
        assert_eq!(
            unfit(vec![("etcd", Ok(GOOD)), ("etcdctl", Ok(Version::new(3, 6, 0)))], &[]),
            "not of one version: etcd 3.5.33, etcdctl 3.6.0"
        );
        assert_eq!(
            unfit(vec![("etcd", Err("exec format error".to_owned()))], &[]),
            "etcd does not run: exec format error"
        );
    }
}
