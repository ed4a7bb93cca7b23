//! Fetches the unfiltered metrics of a hosted control plane.

use std::fmt;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _, stream};
use hcp_core::{ClusterName, Printable};
use hcp_etcd::kube::Access;
use hcp_metrics::LabelCompat;
use hcp_metrics::proxy::Limits;
use hcp_metrics::relabel::Rules;
use hcp_metrics::sets::Component;
use hcp_metrics::usage::Scrape;
use kube::{Api, Client};
use serde::Serialize;

use crate::causes::causes;
use crate::scraping::{PodTarget, dialer, find_targets};

const PARALLEL_SCRAPES: usize = 4;
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(60);

/// The choice of payloads. The default takes every pod of every component that the SRE set filters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct PayloadQuery {
    /// The components that must be fetched. If this is empty, all that have a monitor are.
    pub only: Vec<Component>,
    /// The components that are not fetched, because you have their payloads.
    pub except: Vec<Component>,
    /// The way to the pods. `Auto` tries a port-forward, and then the pod's address.
    pub access: Access,
    /// The form in which your Prometheus stores `le` and `quantile`.
    pub compat: LabelCompat,
}

/// The answer of [`PayloadQuery::fetch`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
#[must_use]
pub struct Payloads {
    /// One scrape for each pod, with those labels of its target that are the same in all clusters:
    /// `job`, `service`, `endpoint` and `container`. A set is for all clusters, and outlives a pod.
    pub scrapes: Vec<Scrape>,
    /// The endpoints that gave no payload. Nothing is known to be safe unless this is empty.
    pub unfetched: Vec<Unfetched>,
}

/// An endpoint that gave no payload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Unfetched {
    /// The key of the component in the SRE set.
    pub component: &'static str,
    /// The pod, if there is one.
    pub pod: Option<String>,
    /// The cause and its remedy.
    pub cause: String,
}

/// The endpoints of a cluster are not known.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PayloadError {
    /// A request has failed.
    #[error("cannot read the monitors, Services, pods and certificates in {namespace}")]
    Read {
        /// The namespace of the control plane.
        namespace: String,
        /// The error of the request.
        source: Box<kube::Error>,
    },
    /// There is no monitor of HyperShift in this namespace.
    #[error("{0} has none of HyperShift's monitors; check the name of the cluster")]
    NoMonitors(String),
}

impl PayloadQuery {
    /// Scrapes the pods that HyperShift's monitors select, with the certificates that they name.
    ///
    /// # Errors
    /// [`PayloadError`] if no endpoint is known. One that fails is in [`Payloads::unfetched`].
    #[must_use]
    pub fn fetch<'a>(
        &'a self,
        client: &'a Client,
        cluster: &ClusterName,
    ) -> BoxFuture<'a, Result<Payloads, PayloadError>> {
        Box::pin(self.fetch_in(client, cluster.control_plane_namespace()))
    }

    async fn fetch_in(&self, client: &Client, namespace: String) -> Result<Payloads, PayloadError> {
        let found = find_targets(client, &namespace).await.map_err(|error| PayloadError::Read {
            namespace: namespace.clone(),
            source: Box::new(hcp_core::kube_error::redacted(error)),
        })?;
        if found.is_empty() {
            return Err(PayloadError::NoMonitors(namespace));
        }
        let mut payloads = Payloads::default();
        for gap in found.gaps.iter().filter(|gap| self.wants(gap.component)) {
            payloads.miss(gap.component, None, gap.to_string());
        }
        for &component in self.only.iter().filter(|component| self.wants(**component)) {
            let monitored = found.targets.iter().map(|target| target.component);
            let mut monitored = monitored.chain(found.gaps.iter().map(|gap| gap.component));
            if !monitored.any(|other| other.lists_of() == component) {
                payloads.miss(component, None, format!("{namespace} has no monitor for it"));
            }
        }
        let mut wanted = Vec::new();
        let mut scrapes = Vec::new();
        for target in found.targets.iter().filter(|target| self.wants(target.component)) {
            wanted.push(target);
            scrapes.push(self.scrape(client, &namespace, target).boxed());
        }
        let results: Vec<_> = stream::iter(scrapes).buffered(PARALLEL_SCRAPES).collect().await;
        for (target, result) in wanted.into_iter().zip(results) {
            match result {
                Ok(scrape) => payloads.scrapes.extend(scrape),
                Err(cause) => payloads.miss(target.component, Some(target.pod.clone()), cause),
            }
        }
        Ok(payloads)
    }

    fn wants(&self, component: Component) -> bool {
        let list = component.lists_of();
        (self.only.is_empty() || self.only.contains(&list)) && !self.except.contains(&list)
    }

    async fn scrape(
        &self,
        client: &Client,
        namespace: &str,
        found: &PodTarget,
    ) -> Result<Option<Scrape>, String> {
        let dialer = dialer(&Api::namespaced(client.clone(), namespace), &found.pod, self.access);
        let mut limits = Limits::default();
        limits.timeout = SCRAPE_TIMEOUT;
        let everything = Rules::compile(&[]).map_err(|error| causes(&error))?;
        let text = found.target.fetch(everything, &dialer, &limits).await;
        let text = text.map_err(|error| causes(&error))?;
        // The ingress operator counts for the registry operator, whose rules it gets.
        let scrape = Scrape::parse_with(found.component.lists_of(), &text, self.compat);
        let mut scrape = scrape.map_err(|error| causes(&error))?;
        if scrape.is_empty() {
            // Only the leader of the schedulers reports the resources of pods.
            let is_standby = found.component == Component::KubeSchedulerResources;
            return if is_standby { Ok(None) } else { Err("it has no samples".to_owned()) };
        }
        // The job of a PodMonitor has the namespace in it.
        let job = found.labels.contains_key("service").then_some("job");
        for name in ["container", "endpoint", "service"].into_iter().chain(job) {
            if let Some(value) = found.labels.get(name) {
                scrape = scrape.with_label(name, value);
            }
        }
        Ok(Some(scrape))
    }
}

impl Payloads {
    fn miss(&mut self, component: Component, pod: Option<String>, cause: String) {
        let component = component.lists_of().config_key().unwrap_or_else(|| component.name());
        self.unfetched.push(Unfetched { component, pod, cause });
    }
}

impl fmt::Display for Unfetched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "not fetched: {}", self.component)?;
        self.pod.iter().try_for_each(|pod| write!(f, ", pod {pod}"))?;
        write!(f, ": {}", Printable::new(&self.cause))
    }
}
