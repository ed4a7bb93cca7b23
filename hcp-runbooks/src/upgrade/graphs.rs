//! Gets update graphs from an update service, or from files.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use hcp_core::input::Input;
use hcp_core::upgrade::{Cluster, GraphError, UpdateGraph};
use hcp_core::version::Minor;
use reqwest::Url;
use reqwest::header::ACCEPT;
use tower::BoxError;

use super::error::UpgradeError;

const TIME_LIMIT: Duration = Duration::from_secs(60);
/// The highest size of an answer, in bytes. Real ones have a few megabytes at most.
const SIZE_LIMIT: usize = 64 << 20;

/// The source of the update graphs.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum GraphSource {
    /// An update service. Requests follow `HTTPS_PROXY`, trust the system's authorities, and need a default crypto provider of rustls.
    Service {
        /// The URL of the graph. Its parameters `channel` and `arch` are replaced.
        url: String,
        /// The name of the channels without their version: `stable`, `eus`, `fast` or `candidate`.
        channel: String,
    },
    /// Saved answers of an update service.
    Files(Vec<GraphFile>),
    /// The service in `spec.updateService`, if all clusters name the same one, or else Red Hat's.
    OfClusters {
        /// The same as for [`Service`](Self::Service).
        channel: String,
    },
}

/// A saved answer of an update service, or a directory of them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GraphFile {
    /// The path.
    pub path: PathBuf,
    /// The architecture. Only `amd64` and `multi` can be left out.
    pub architecture: Option<String>,
}

/// All that decides which graphs are loaded.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum GraphRequest {
    Service {
        url: String,
        /// The architectures and channels to ask for.
        channels: BTreeSet<(String, String)>,
    },
    Files(Vec<GraphFile>),
}

impl From<&str> for GraphFile {
    /// Reads `FILE` or `ARCHITECTURE=FILE`.
    fn from(text: &str) -> Self {
        match text.split_once('=') {
            Some((name @ ("amd64" | "arm64" | "multi" | "ppc64le" | "s390x"), path)) => {
                Self { path: path.into(), architecture: Some(name.to_owned()) }
            }
            _ => Self { path: text.into(), architecture: None },
        }
    }
}

impl GraphSource {
    /// The URL of Red Hat's public update service.
    pub const RED_HAT: &str = "https://api.openshift.com/api/upgrades_info/v1/graph";

    /// Returns the stable channels of Red Hat's public update service.
    #[must_use]
    pub fn red_hat() -> Self {
        Self::Service { url: Self::RED_HAT.to_owned(), channel: "stable".to_owned() }
    }

    /// Gets the graphs that these clusters need on their way to a minor version.
    ///
    /// # Errors
    /// [`UpgradeError`] if any graph is unreachable, empty or malformed.
    pub async fn load(
        &self,
        clusters: &[Cluster<'_>],
        target: Minor,
    ) -> Result<Vec<UpdateGraph>, UpgradeError> {
        self.request(clusters, target).load().await
    }

    pub(super) fn request(&self, clusters: &[Cluster<'_>], target: Minor) -> GraphRequest {
        let (url, channel) = match self {
            Self::Service { url, channel } => (url.as_str(), channel),
            Self::OfClusters { channel } => (common_service(clusters), channel),
            Self::Files(files) => return GraphRequest::Files(files.clone()),
        };
        GraphRequest::Service { url: url.to_owned(), channels: channels(clusters, channel, target) }
    }
}

impl GraphRequest {
    pub(super) async fn load(self) -> Result<Vec<UpdateGraph>, UpgradeError> {
        let mut inputs = BTreeMap::<String, Vec<Input>>::new();
        match self {
            Self::Files(files) => {
                for GraphFile { path, architecture } in files {
                    let input = [Input::read([path]).map_err(GraphError::from)?];
                    let alone = UpdateGraph::from_inputs(&input, architecture.as_deref())?;
                    inputs.entry(alone.architecture().to_owned()).or_default().extend(input);
                }
            }
            Self::Service { url, channels } => {
                for (architecture, channel) in channels {
                    let input = fetch(&url, &channel, &architecture).await?;
                    inputs.entry(architecture).or_default().push(input);
                }
            }
        }
        let graphs = inputs.iter().map(|(name, all)| UpdateGraph::from_inputs(all, Some(name)));
        Ok(graphs.collect::<Result<_, _>>()?)
    }
}

impl fmt::Debug for GraphSource {
    /// Leaves the URL out, because it may hold a password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Service { channel, .. } => {
                f.debug_struct("Service").field("channel", channel).finish_non_exhaustive()
            }
            Self::OfClusters { channel } => f.debug_tuple("OfClusters").field(channel).finish(),
            Self::Files(files) => f.debug_tuple("Files").field(files).finish(),
        }
    }
}

/// One cluster's service must not choose the images of another cluster.
fn common_service<'a>(clusters: &[Cluster<'a>]) -> &'a str {
    let readable = clusters.iter().filter_map(|cluster| cluster.hosted_cluster.ok());
    let named = readable.map(|cluster| cluster.spec.update_service.as_deref());
    let mut services: BTreeSet<_> = named.map(|url| url.filter(|url| !url.is_empty())).collect();
    if services.len() > 1 {
        tracing::warn!(
            "the clusters differ in spec.updateService, so the \
            upgrade continues with the update graph of Red Hat's public update service for all \
            of them; to use your own service, start the upgrade again with its URL in the option \
            `graph`, or set the same spec.updateService on all"
        );
        services.clear();
    }
    services.pop_first().flatten().unwrap_or(GraphSource::RED_HAT)
}

/// Returns the architectures and channels to ask for. A channel also has the minor version before its own.
fn channels(clusters: &[Cluster<'_>], group: &str, target: Minor) -> BTreeSet<(String, String)> {
    let mut channels = BTreeSet::new();
    for cluster in clusters {
        let own = cluster.version().map_or(target, |version| version.minor());
        for back in 0..target.number().saturating_sub(own.number()).max(1) {
            let minor = target.minus(back);
            // Only even minor versions have extended support.
            let minor = if group == "eus" { minor.plus(minor.number() % 2) } else { minor };
            channels.insert((cluster.architecture(), format!("{group}-{minor}")));
        }
    }
    channels
}

async fn fetch(service: &str, channel: &str, architecture: &str) -> Result<Input, UpgradeError> {
    let failed = |place: &str, cause| UpgradeError::Service { place: place.to_owned(), cause };
    let given = Url::parse(service).map_err(|cause| failed("the given URL", cause.into()))?;
    let mut url = given.clone();
    url.query_pairs_mut()
        .clear()
        .extend_pairs(given.query_pairs().filter(|(key, _)| key != "channel" && key != "arch"))
        .extend_pairs([("channel", channel), ("arch", architecture)]);
    let origin = url.origin().ascii_serialization();
    let place = format!("{origin}{}?channel={channel}&arch={architecture}", url.path());
    let bytes = download(url).await.map_err(|cause| failed(&place, cause))?;
    Ok(Input::from_bytes(&place, bytes).map_err(GraphError::from)?)
}

async fn download(url: Url) -> Result<Vec<u8>, BoxError> {
    // `reqwest` panics without a provider.
    if rustls::crypto::CryptoProvider::get_default().is_none() {
        return Err("this program has not called CryptoProvider::install_default".into());
    }
    let client = reqwest::Client::builder().user_agent(hcp_core::user_agent!());
    let client = client.timeout(TIME_LIMIT).build()?;
    let answer = client.get(url).header(ACCEPT, "application/json").send().await;
    let answer = answer.and_then(reqwest::Response::error_for_status);
    let mut answer = answer.map_err(reqwest::Error::without_url)?;
    let mut bytes = Vec::new();
    while let Some(chunk) = answer.chunk().await.map_err(reqwest::Error::without_url)? {
        bytes.extend_from_slice(&chunk);
        if bytes.len() > SIZE_LIMIT {
            return Err(format!("the answer has more than {SIZE_LIMIT} bytes").into());
        }
    }
    Ok(bytes)
}
