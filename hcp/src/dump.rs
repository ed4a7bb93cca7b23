//! Collects what support needs to know about a hosted cluster.

mod archive;
mod collect;
mod index;
mod known;
mod outline;
mod output;
pub mod redact;
#[cfg(feature = "runtime")]
mod status;

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{OptionFuture, join, join4};
use hcp_core::{ClusterName, NameError, OPERATOR_NAMESPACE};
use kube::Client;
use serde::Serialize;
use tokio::time::Instant;

use self::archive::Archive;
use self::collect::{Source, is_missing};
use self::known::Known;
use self::output::Output;
use crate::NextAction;

const HYPERSHIFT: &str = "/apis/hypershift.openshift.io/v1beta1";
const CLUSTER_VERSION: &str = "/apis/config.openshift.io/v1/clusterversions/version";

/// A dump of a hosted cluster: objects, events and the logs of all containers.
///
/// It has the layout of `oc adm inspect`, so that tools such as `omc` can open it. The page `index.html` shows what is wrong. Secrets are
/// removed; [`redact`] says how.
///
/// Inside the hosted cluster, the dump is complete for the namespaces `openshift-*` and `kube-*`. Of the users' namespaces, it has only
/// names, labels, numbers and states, because nobody can recognise the secrets of every application. Add those that support needs to
/// [`namespaces`](Self::namespaces). For the same reason, the dump has only the outline of cluster-wide resources that do not
/// configure OpenShift, and no audit logs. It also leaves out the namespace of Agents, the virtual
/// machines on an external `KubeVirt` cluster, and the operator's log lines about other clusters.
///
/// With the feature `runtime`, the dump also has the diagnosis of etcd, and its page shows the
/// status of the cluster.
///
/// ```no_run
/// # async fn example(
/// #     management_client: hcp::kube::Client,
/// #     hosted_client: hcp::kube::Client,
/// # ) -> Result<(), hcp::dump::DumpError> {
/// let dump = hcp::dump::Dump::new(management_client, "clusters/prod").hosted(hosted_client);
/// let report = dump.write_to("./must-gather").await?; // partial results are named, not fatal
/// println!("{report}");
/// # Ok(()) }
/// ```
///
/// All requests go through your clients. If a client impersonates a user, so does the whole dump.
#[derive(Clone)]
#[non_exhaustive]
pub struct Dump {
    management: Client,
    /// The client of the hosted cluster, or the reason why there is none.
    hosted: Result<Client, String>,
    cluster: String,
    /// The total time. The default is 10 minutes.
    pub time: Duration,
    /// The highest number of bytes in all files, without the index. The default is 2 GiB.
    pub size: u64,
    /// The number of lines from the end of each log. The default is 10,000. If a node loses its connection between two lines, the API server
    /// ends the log without an error, so no gap names it.
    pub log_lines: u32,
    /// The users' namespaces in the hosted cluster whose logs, settings and messages are collected, too. Read these parts of the dump
    /// before you pass it on.
    pub namespaces: Vec<String>,
    /// A new file that also gets the whole directory, as `.tar.gz`. An empty dump gets none.
    pub archive: Option<PathBuf>,
}

/// The result of a dump.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The directory of the dump.
    pub directory: PathBuf,
    /// The archive, if one was written.
    pub archive: Option<PathBuf>,
    /// The number of files.
    pub files: usize,
    /// The number of bytes.
    pub bytes: u64,
    /// The number of problems in `index.html`.
    pub problems: usize,
    /// Everything that could not be collected.
    pub gaps: Vec<Gap>,
    /// `true` if the dump has neither the `HostedCluster` nor anything from its control plane. The gaps say why.
    pub is_empty: bool,
    /// `true` if the time limit or the size limit has ended the collection.
    pub is_cut_short: bool,
    /// The actions that would close gaps.
    pub next_actions: Vec<NextAction>,
}

/// Something that could not be collected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Gap {
    /// The path of the request or of the file. For the hosted cluster it begins with `hostedcluster-`.
    pub what: String,
    /// The reason.
    pub why: String,
}

/// A dump that could not be written at all.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DumpError {
    /// The text is not a namespace and a name.
    #[error(
        "\"{0}\" does not name a hosted cluster; write NAMESPACE/NAME, for example clusters/prod"
    )]
    Cluster(String),
    /// The namespace or the name is not valid.
    #[error(transparent)]
    Name(#[from] NameError),
    /// The directory could not be created, or the index could not be written.
    #[error("cannot write the dump to {}; choose a new directory that does not exist yet, in a \
        writable place with free space", directory.display())]
    Write {
        /// The directory.
        directory: PathBuf,
        /// The cause.
        #[source]
        cause: io::Error,
    },
    /// The archive could not be written.
    #[error("cannot write the archive {}; choose a new file outside of the dump, on a disk with free space", file.display())]
    Archive {
        /// The file.
        file: PathBuf,
        /// The cause.
        #[source]
        cause: io::Error,
    },
    /// Neither the `HostedCluster` nor the namespace of its control plane exists.
    #[error(
        "there is no HostedCluster {0}, and no namespace of its control plane; check the name and the management cluster"
    )]
    Unknown(ClusterName),
}

impl DumpError {
    /// Returns `true` if you must not write to the directory or the archive. A refused request is
    /// a [`Gap`], not an error.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Self::Write { cause, .. } | Self::Archive { cause, .. } if cause.kind() == io::ErrorKind::PermissionDenied)
    }
}

impl Dump {
    /// Describes a dump of the hosted cluster `NAMESPACE/NAME`, from its management cluster.
    #[must_use]
    pub fn new(management: Client, cluster: impl Into<String>) -> Self {
        Self {
            management,
            hosted: Err("there is no client for the hosted cluster, because access to its API \
                was not requested"
                .to_owned()),
            cluster: cluster.into(),
            time: Duration::from_secs(600),
            size: 2 << 30,
            log_lines: 10_000,
            namespaces: Vec::new(),
            archive: None,
        }
    }

    /// Adds the objects and the logs inside the hosted cluster. The dump leaves them out if the client's cluster has another
    /// `clusterID`. If an id cannot be read, a gap says so.
    #[must_use]
    pub fn hosted(mut self, client: Client) -> Self {
        self.hosted = Ok(client);
        self
    }

    /// Does the same as [`hosted`](Self::hosted) with the client of
    /// [`connect_hosted`](crate::connect_hosted). If that fails, a gap says why: a dump is most
    /// needed when the API server is down.
    #[cfg(any(feature = "runbooks", feature = "runtime"))]
    pub async fn connect_hosted(mut self, access: hcp_etcd::kube::Access) -> Self {
        if let Ok(cluster) = self.name() {
            let connected = crate::connect_hosted(&self.management, &cluster, access).await;
            self.hosted = connected.map_err(|error| error.to_string());
        }
        self
    }

    /// Checks the name before anything is written. A cluster that is half deleted passes, and so
    /// does one that cannot be read.
    ///
    /// # Errors
    ///
    /// Returns an error if the name is not valid, or if neither the `HostedCluster` nor the
    /// namespace of its control plane exists.
    pub async fn check_name(&self) -> Result<(), DumpError> {
        let cluster = self.name()?;
        let control_plane = format!("/api/v1/namespaces/{}", cluster.control_plane_namespace());
        let missing = join(
            is_missing(&self.management, &url_of(&cluster)),
            is_missing(&self.management, &control_plane),
        )
        .await;
        if missing == (true, true) { Err(DumpError::Unknown(cluster)) } else { Ok(()) }
    }

    /// Writes the dump into a new directory.
    ///
    /// # Errors
    ///
    /// Returns an error if the hosted cluster has no valid name, if the directory or the archive
    /// exists, or if nothing can be written there. Everything else that fails is in
    /// [`Report::gaps`].
    #[tracing::instrument(skip_all, fields(hosted_cluster = self.cluster))]
    pub async fn write_to(&self, directory: impl AsRef<Path>) -> Result<Report, DumpError> {
        let directory = directory.as_ref();
        let cluster = self.name()?;
        let Some(file) = &self.archive else { return self.collect(&cluster, directory).await };
        let failed = |cause| DumpError::Archive { file: file.clone(), cause };
        // A wrong path must not show only after ten minutes.
        let archive = Archive::create(file).map_err(failed)?;
        let mut report = self.collect(&cluster, directory).await?;
        if !report.is_empty {
            archive.fill(directory).await.map_err(failed)?;
            report.archive = Some(file.clone());
        }
        Ok(report)
    }

    fn name(&self) -> Result<ClusterName, DumpError> {
        self.cluster.parse().map_err(|error| match error {
            NameError::NoNamespace { value } => DumpError::Cluster(value),
            other => DumpError::Name(other),
        })
    }

    async fn collect(&self, cluster: &ClusterName, directory: &Path) -> Result<Report, DumpError> {
        let namespace = cluster.namespace();
        let name = cluster.name();
        let control_plane = cluster.control_plane_namespace();
        let failed = |cause| DumpError::Write { directory: directory.to_owned(), cause };
        let output = Arc::new(Output::create(directory, self.size).map_err(failed)?);
        let (begun, time) = (Instant::now(), self.time.min(Duration::from_secs(u32::MAX.into())));
        let sources = |known: Known, hosted_time| {
            let management = Source {
                client: self.management.clone(),
                output: Arc::clone(&output),
                directory: String::new(),
                deadline: begun + time,
                known,
                log_lines: self.log_lines,
                namespaces: None,
                only_about: None,
            };
            let hosted = self.hosted.clone().ok().map(|client| Source {
                client,
                directory: format!("hostedcluster-{name}/"),
                deadline: begun + hosted_time,
                namespaces: Some(self.namespaces.clone().into()),
                ..management.clone()
            });
            (management, hosted)
        };
        // The logs of the control plane can contain secrets of the hosted cluster, which may not answer.
        let (management, hosted) = sources(Known::default(), time / 4);
        let url = url_of(cluster);
        let (doubt, is_wanted) = match &hosted {
            None => (self.hosted.as_ref().err().map(String::as_str), false),
            Some(hosted) => {
                match join(management.cluster_id(&url), hosted.cluster_id(CLUSTER_VERSION)).await {
                    (Some(ours), Some(theirs)) if ours == theirs => (None, true),
                    (Some(_), Some(_)) => (
                        Some(
                            "the kubeconfig given for the hosted cluster is that of another \
                            cluster (the clusterID differs)",
                        ),
                        false,
                    ),
                    _ => (
                        Some(
                            "the kubeconfig given for the hosted cluster was used, but this may \
                             be another cluster: the clusterID of the HostedCluster or of the ClusterVersion could not be \
                             read",
                        ),
                        true,
                    ),
                }
            }
        };
        if let Some(doubt) = doubt {
            let why = format!(
                "{doubt}; the logs in the dump may contain unredacted values of the hosted \
                 cluster's Secrets, so review them before you share the dump"
            );
            output.add_gap(format!("hostedcluster-{name}"), &why);
        }
        let hosted = hosted.filter(|_| is_wanted);
        let (ours, shared, of_operator, theirs) = join4(
            management.secrets(Some(&control_plane), false),
            management.secrets(Some(namespace), true),
            management.secrets(Some(OPERATOR_NAMESPACE), true),
            OptionFuture::from(hosted.as_ref().map(|hosted| hosted.secrets(None, false))),
        )
        .await;
        let known =
            Known::new([ours, theirs.unwrap_or_default(), shared, of_operator].concat(), &output);
        let (management, hosted) = sources(known, time);
        let hosted = hosted.filter(|_| is_wanted);
        join(
            management.collect_management(namespace, name, &control_plane),
            OptionFuture::from(hosted.as_ref().map(Source::collect_hosted)),
        )
        .await;
        let is_late = begun.elapsed() > time;
        output.write_completeness(true).map_err(failed)?;
        let essentials = [
            format!("namespaces/{control_plane}"),
            format!("namespaces/{namespace}/hypershift.openshift.io/hostedclusters.yaml"),
        ];
        #[cfg(feature = "runtime")]
        let verdict = status::judge(&management, cluster, directory).await;
        #[cfg(not(feature = "runtime"))]
        let verdict = None;
        let mut report =
            output.finish(&self.cluster, &essentials, verdict.as_ref()).map_err(failed)?;
        report.is_cut_short |= is_late;
        report.next_actions.extend((!is_wanted).then_some(NextAction::GiveHostedCluster));
        Ok(report)
    }
}

fn url_of(cluster: &ClusterName) -> String {
    format!("{HYPERSHIFT}/namespaces/{}/hostedclusters/{}", cluster.namespace(), cluster.name())
}

impl fmt::Debug for Dump {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Dump").field("cluster", &self.cluster).finish_non_exhaustive()
    }
}

impl fmt::Display for Report {
    /// Writes a summary for people, with the first gaps.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN: usize = 10;
        let (directory, size) = (self.directory.display(), self.bytes >> 10);
        if self.is_empty {
            writeln!(
                f,
                "EMPTY DUMP: neither the HostedCluster nor its control plane was found; check the name, the context and your permissions"
            )?;
        }
        writeln!(f, "{directory}: {} files, {size} KiB", self.files)?;
        self.archive.iter().try_for_each(|file| writeln!(f, "archive: {}", file.display()))?;
        write!(
            f,
            "{} problem{}: open {directory}/index.html",
            self.problems,
            if self.problems == 1 { "" } else { "s" }
        )?;
        for gap in self.gaps.iter().take(SHOWN) {
            write!(f, "\nnot collected: {}: {}", gap.what, gap.why)?;
        }
        match self.gaps.len().saturating_sub(SHOWN) {
            0 => Ok(()),
            more => write!(f, "\nnot collected: {more} more, see index.html"),
        }
    }
}
