//! Finds the programs that a command needs, and prints the place of each.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use crate::assets;
use crate::error::{Error, Result};
use crate::extent::Extent;
use crate::golang;
use crate::peers::{self, Peers};
use crate::prometheus::{self, Server};
use crate::protoc;
use crate::run::{Run, path_folders, shown, variable};
use crate::suite::{AGE, ETCD, ETCD_UNOPTIMIZED, KUBELET, KUBERNETES, REGISTRY, Suite};
use crate::version::Version;

/// The programs on this machine. Each one is searched when a command first needs it.
#[derive(Debug, Default)]
pub(crate) struct Tools {
    protoc: OnceLock<Result<()>>,
    etcd: OnceLock<Result<PathBuf>>,
    kubelet: OnceLock<Result<PathBuf>>,
    kubernetes: OnceLock<Result<PathBuf>>,
    registry: OnceLock<Result<PathBuf>>,
    age: OnceLock<Result<PathBuf>>,
    missing: OnceLock<Result<Vec<&'static str>>>,
    peers: OnceLock<Result<Peers>>,
    prometheus_2: OnceLock<Server>,
    prometheus_3: OnceLock<Server>,
}

/// The folders with the binaries that tests, examples and benchmarks start.
#[derive(Debug)]
pub(crate) struct Folders {
    etcd: PathBuf,
    kubernetes: Option<PathBuf>,
}

impl Tools {
    /// Finds everything that this workspace needs to be built and run, except for the programs in [`Tools::missing`].
    pub(crate) fn everything(&self) -> Result<Folders> {
        let folders = self.with_etcd()?;
        self.missing()?;
        let kubernetes = self.kubernetes().ok().map(Path::to_owned);
        Ok(Folders { kubernetes, ..folders })
    }

    /// Returns the missing programs, whose tests will fail. In CI (`CI` is set), a missing program is an error at once.
    pub(crate) fn missing(&self) -> Result<&[&'static str]> {
        let look = || {
            let found = [
                ("Kubernetes", self.kubernetes()),
                ("docker-registry", self.registry()),
                (
                    "hcp-kubelet",
                    self.kubelet
                        .get_or_init(|| golang::pinned(&KUBELET))
                        .as_deref()
                        .map_err(Clone::clone),
                ),
                ("age", self.age()),
            ];
            let mut missing = Vec::new();
            for (name, why) in
                found.into_iter().filter_map(|(name, found)| Some((name, found.err()?)))
            {
                if variable("CI").is_some() {
                    return Err(why);
                }
                eprintln!("warning: {why}");
                missing.push(name);
            }
            Ok(missing)
        };
        self.missing.get_or_init(look).as_deref().map_err(Clone::clone)
    }

    /// Like [`Tools::with_etcd`], but with exactly the etcd that this suite pins.
    pub(crate) fn with_pinned_etcd(&self, suite: &Suite) -> Result<Folders> {
        self.protoc()?;
        Ok(Folders { etcd: golang::pinned(suite)?, kubernetes: None })
    }

    /// Finds `protoc` and etcd. Does not look for Kubernetes, which takes minutes to build.
    pub(crate) fn with_etcd(&self) -> Result<Folders> {
        self.protoc()?;
        Ok(Folders { etcd: self.etcd()?.to_owned(), kubernetes: None })
    }

    /// Like [`Tools::with_etcd`], but a missing etcd is built in the shortest time.
    pub(crate) fn with_any_etcd(&self) -> Result<Folders> {
        self.protoc()?;
        let is_built = golang::stamp(&ETCD) == golang::Stamp::Current;
        let suite = if is_built { &ETCD } else { &ETCD_UNOPTIMIZED };
        Ok(Folders { etcd: folder(&self.etcd, suite)?.to_owned(), kubernetes: None })
    }

    /// Finds or installs `protoc`.
    pub(crate) fn protoc(&self) -> Result<()> {
        let find = || {
            let found = protoc::provide()?;
            report("protoc", found.version, &found.file, found.how);
            Ok(())
        };
        self.protoc.get_or_init(find).clone()
    }

    /// Finds all programs. Prints a warning if a program is missing that only comparisons need.
    pub(crate) fn with_all_peers(&self) -> Result<()> {
        self.everything()?;
        if let Peers::NotHere(why) = self.peers()? {
            eprintln!("warning: {why}");
        }
        for Server { name, found } in self.prometheus(Extent::All) {
            if let Err(why) = found {
                eprintln!("warning: {name}: {why}");
            }
        }
        Ok(())
    }

    /// Returns the path of `hcp-peers`. The error says why it cannot be built.
    pub(crate) fn need_peers(&self) -> Result<&Path> {
        match self.peers()? {
            Peers::Built(file) => Ok(file),
            Peers::NotHere(why) => {
                Err(Error::new("hcp-peers", why, "install Go, see CONTRIBUTING.md"))
            }
        }
    }

    /// Returns the path of `hcp-peers`, or the reason why it cannot be built.
    pub(crate) fn peers(&self) -> Result<&Peers> {
        let find = || {
            let found = peers::provide()?;
            if let Peers::Built(file) = &found {
                println!("{:<10} {:<8} {}", "peers", "", shown(file));
            }
            Ok(found)
        };
        self.peers.get_or_init(find).as_ref().map_err(Clone::clone)
    }

    /// Returns the Prometheus servers with which `hcp-metrics` is compared.
    pub(crate) fn prometheus(&self, extent: Extent) -> Vec<&Server> {
        let mut servers = vec![self.prometheus_2.get_or_init(|| reported(prometheus::version_2()))];
        if extent == Extent::All {
            servers.push(self.prometheus_3());
        }
        servers
    }

    /// Returns the path of Prometheus 3. The error says why it cannot be built.
    pub(crate) fn need_prometheus_3(&self) -> Result<&Path> {
        let Server { name, found } = self.prometheus_3();
        match found {
            Ok(found) => Ok(&found.file),
            Err(why) => Err(Error::new(*name, why, "install Go, or put Prometheus 3 on PATH")),
        }
    }

    fn prometheus_3(&self) -> &Server {
        self.prometheus_3.get_or_init(|| reported(prometheus::version_3()))
    }

    /// Finds or downloads `age`.
    pub(crate) fn age(&self) -> Result<&Path> {
        folder(&self.age, &AGE)
    }

    /// Returns the folder with the image registry, from which tests read releases.
    fn registry(&self) -> Result<&Path> {
        folder(&self.registry, &REGISTRY)
    }

    /// Returns the folder with the etcd binaries.
    fn etcd(&self) -> Result<&Path> {
        folder(&self.etcd, &ETCD)
    }

    /// Returns the folder with the Kubernetes binaries.
    fn kubernetes(&self) -> Result<&Path> {
        folder(&self.kubernetes, &KUBERNETES)
    }
}

impl Run {
    /// Tells the program where the binaries are: in `$KUBEBUILDER_ASSETS`, and in the first folder of `PATH`.
    pub(crate) fn with_assets(self, Folders { etcd, kubernetes }: &Folders) -> Self {
        let run = self.env("KUBEBUILDER_ASSETS", etcd);
        let Some(other) = kubernetes else { return run };
        match std::env::join_paths([other.clone()].into_iter().chain(path_folders())) {
            Ok(path) => run.env("PATH", path),
            // A folder's name cannot be part of `PATH`. The tests will report the missing programs.
            Err(_) => run,
        }
    }
}

/// Returns the folder of the suite. The first call finds the suite, and prints its programs.
fn folder<'a>(cell: &'a OnceLock<Result<PathBuf>>, suite: &Suite) -> Result<&'a Path> {
    let find = || {
        let found = assets::provide(suite)?;
        for program in suite.programs {
            let file = found.folder.join(program.name);
            report(program.name, found.version, &file, &found.how);
        }
        Ok(found.folder)
    };
    cell.get_or_init(find).as_deref().map_err(Clone::clone)
}

/// Prints the place of the server, if it was found.
fn reported(server: Server) -> Server {
    if let Ok(found) = &server.found {
        report("prometheus", found.version, &found.file, found.how);
    }
    server
}

fn report(name: &str, version: Version, file: &Path, how: &str) {
    println!("{name:<10} {:<8} {} ({how})", version.to_string(), shown(file));
}
