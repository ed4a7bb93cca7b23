//! [`HostedEtcd`]: the members of one hosted cluster's etcd, found from the objects in its control-plane namespace.

mod running;
mod sources;
mod stateful_set;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use hcp_core::kube_error;
use hcp_core::redact;
use k8s_openapi::ByteString;
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Container, EnvVar, Pod, Secret};
use kube::api::{Api, ListParams};
use kube::{Client as KubeClient, ResourceExt};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tracing::warn;

use super::pod::{ETCD, Names};
use crate::grpc::{Client, ClientError, ClientOptions, Renewal, Tls, TlsError};
use crate::recovery::Executor;
use crate::topology::{Topology, TopologyError, TopologyMember};

use super::access::{Access, PodRoute};
use super::layout::Layout;
use super::spec::pod_of_set;
use super::{Certificates, LeaseLogbook, PodMembers, Repairer};

pub use stateful_set::StatefulSetConfig;

/// The time between two checks for new certificates.
const RENEW_EVERY: Duration = Duration::from_secs(5 * 60);

/// The time limit for a call of the Kubernetes API.
const API_PATIENCE: Duration = Duration::from_secs(30);

/// The etcd of one hosted cluster, or of [another `StatefulSet`](Self::of_stateful_set).
///
/// ```no_run
/// use hcp_etcd::kube::HostedEtcd;
///
/// # async fn example(management: kube::Client) -> Result<(), Box<dyn std::error::Error>> {
/// let etcd = HostedEtcd::of_namespace(&management, "clusters-prod").await?;
/// println!("{}", etcd.client()?.diagnose().await);
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct HostedEtcd {
    pub(super) kube: KubeClient,
    namespace: String,
    topology: Topology,
    access: Access,
    pub(super) names: Names,
    quota: Option<u64>,
    /// `None` for the objects of `HyperShift`.
    certificates: Option<Certificates>,
    tls: Option<Tls>,
    user: Option<(String, crate::Secret)>,
    /// The resource versions of the objects that `tls` was read from.
    version: String,
}

/// An error that prevents the use of a hosted cluster's etcd. The message, or that of its source, ends with the remedy.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum KubeError {
    /// The Kubernetes API refused a call, or did not answer.
    #[error("cannot {what}; {}", api_remedy(source))]
    Api {
        /// The object that was asked for.
        what: String,
        /// The answer of the API.
        source: Box<kube::Error>,
    },
    /// An object is not as `HyperShift` writes it.
    #[error(
        "{object} {problem}; this version of HyperShift may be newer than this program supports"
    )]
    Unexpected {
        /// The object.
        object: String,
        /// The missing part.
        problem: String,
    },
    /// The members do not form a topology.
    #[error("StatefulSet {namespace}/etcd")]
    Topology {
        /// The namespace.
        namespace: String,
        /// The problem.
        source: TopologyError,
    },
    /// The certificates cannot be used.
    #[error(
        "the certificates in Secret {namespace}/etcd-client-tls and ConfigMap {namespace}/etcd-ca \
         (key ca.crt) cannot be used; this program reads them only from these objects, so correct \
         them there"
    )]
    Tls {
        /// The namespace.
        namespace: String,
        /// The problem.
        source: TlsError,
    },
    /// A client cannot be created for these members.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The members or the certificates cannot be read from an object of your own.
    #[error("{object} {problem}")]
    #[non_exhaustive]
    Unsuitable {
        /// The object.
        object: String,
        /// The problem, and the remedy.
        problem: String,
    },
    /// `HyperShift` has made a new CA, usually because somebody has deleted the old one, but has kept the old certificates.
    #[error(
        "Secret {namespace}/etcd-signer was replaced: etcd's certificates are not signed by the \
         CA that is now in ConfigMap etcd-ca, so a member that restarts cannot join; run `hcpctl remedy renew-etcd-certificates <CLUSTER>`"
    )]
    #[non_exhaustive]
    SignerReplaced {
        /// The namespace.
        namespace: String,
    },
    /// There are no certificates, and the `StatefulSet` does not declare plain HTTP.
    #[error(
        "{object} does not declare plain HTTP for all its clients, so etcd may require TLS; give a TLS \
         client certificate for etcd"
    )]
    #[non_exhaustive]
    NeedsCertificates {
        /// The `StatefulSet`.
        object: String,
    },
}

impl KubeError {
    /// Returns `true` if the same call can succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Api { source, .. } if kube_error::is_retryable(source))
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Self::Api { source, .. } if is_forbidden(source))
    }
}

impl HostedEtcd {
    /// Finds the etcd of every hosted cluster that `client` can see. The second list has an error for each namespace
    /// without a usable etcd.
    ///
    /// # Errors
    /// [`KubeError`] if the `StatefulSets` cannot be listed.
    pub async fn all(client: &KubeClient) -> Result<(Vec<Self>, Vec<KubeError>), KubeError> {
        let sets: Api<StatefulSet> = Api::all(client.clone());
        let named = ListParams::default().fields(&format!("metadata.name={ETCD}"));
        let sets = answer("list StatefulSets", sets.list(&named)).await?;
        let (mut found, mut failed) = (Vec::new(), Vec::new());
        for set in sets.items.iter().filter(|set| is_hosted(set)) {
            match Self::of_set(client, set).await {
                Ok(etcd) => found.push(etcd),
                Err(error) => failed.push(error),
            }
        }
        Ok((found, failed))
    }

    /// Finds the etcd in one control-plane namespace, such as `clusters-prod`.
    ///
    /// # Errors
    /// [`KubeError`] with the object that is missing or wrong.
    pub async fn of_namespace(client: &KubeClient, namespace: &str) -> Result<Self, KubeError> {
        Self::of_set(client, &Self::set_in(client, namespace).await?).await
    }

    /// Finds the etcd of the `HostedCluster` with this `name`, such as `prod`, in its control-plane namespace.
    /// The clusters `a-b/c` and `a/b-c` have the same one, so this also checks the owner of the members.
    ///
    /// # Errors
    /// [`KubeError`] with the object that is missing, wrong, or belongs to another cluster.
    pub async fn of_cluster(
        client: &KubeClient,
        namespace: &str,
        name: &str,
    ) -> Result<Self, KubeError> {
        let set = Self::set_in(client, namespace).await?;
        let mut planes = set.owner_references().iter().filter(|it| it.kind == "HostedControlPlane");
        if let Some(other) = planes.find(|plane| plane.name != name) {
            let problem = format!(
                "belongs to the hosted cluster {}, not to {name}; HyperShift names the \
                 control-plane namespace NAMESPACE-NAME, which is the same for both clusters; \
                 check the namespace and name that you gave, and if both clusters exist, create \
                 one of them again under another name",
                other.name.escape_debug()
            );
            return Err(KubeError::Unsuitable {
                object: format!("StatefulSet {namespace}/etcd"),
                problem,
            });
        }
        Self::of_set(client, &set).await
    }

    async fn set_in(client: &KubeClient, namespace: &str) -> Result<StatefulSet, KubeError> {
        let sets: Api<StatefulSet> = Api::namespaced(client.clone(), namespace);
        answer(
            format!(
                "get StatefulSet {namespace}/etcd, which is expected in a hosted cluster's \
            control-plane namespace, such as clusters-prod"
            ),
            sets.get(ETCD),
        )
        .await
    }

    async fn of_set(client: &KubeClient, set: &StatefulSet) -> Result<Self, KubeError> {
        let namespace = set.namespace().unwrap_or_default();
        let topology = topology(set, &namespace)?;
        let (version, tls) = read_tls(client, &namespace).await?;
        Ok(Self {
            kube: client.clone(),
            namespace,
            topology,
            access: Access::Auto,
            names: Names::hosted(),
            quota: Layout::of(set, Some(ETCD)).ok().and_then(|layout| layout.quota()),
            certificates: None,
            user: None,
            tls: Some(tls),
            version,
        })
    }

    /// Returns the control-plane namespace.
    #[must_use]
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Returns the declared members.
    #[must_use]
    pub const fn topology(&self) -> &Topology {
        &self.topology
    }

    /// Returns the size of a database at which the members refuse writes, in bytes, as their
    /// `StatefulSet` sets it. Returns `None` if the setting cannot be read from the template.
    #[must_use]
    pub const fn quota(&self) -> Option<u64> {
        self.quota
    }

    /// Chooses the way to the members. The default is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.access = access;
        self
    }

    /// Returns a client of the members. It finds their pods through the Kubernetes API, and does not need the cluster's DNS.
    ///
    /// # Errors
    /// [`ClientError`] if URLs and certificates do not fit.
    pub fn client(&self) -> Result<Client, ClientError> {
        self.client_of(self.topology.clone())
    }

    /// Returns a client of other pods in this namespace that have the certificates of the members. The host in each client URL
    /// begins with the name of the pod.
    ///
    /// # Errors
    /// [`ClientError`] if URLs and certificates do not fit.
    pub fn client_of(&self, topology: Topology) -> Result<Client, ClientError> {
        let pods: Api<Pod> = Api::namespaced(self.kube.clone(), &self.namespace);
        let route = Arc::new(PodRoute::new(pods, self.names.container.clone(), self.access));
        let mut options = ClientOptions::default().with_route(route);
        if let Some(tls) = &self.tls {
            options = options.with_tls(tls.clone());
        }
        if let Some((name, password)) = &self.user {
            options = options.with_user(name, password.clone());
        }
        Client::new(topology, options.with_renewal(self.renewal()))
    }

    /// Finds out who replaces a damaged member first.
    ///
    /// # Errors
    /// [`KubeError::Api`] if the Deployments of the management cluster cannot be listed.
    pub async fn repairer(&self) -> Result<Repairer, KubeError> {
        if !self.names.is_hosted {
            return Ok(Repairer::Hcp);
        }
        let deployments: Api<Deployment> = Api::all(self.kube.clone());
        let named = ListParams::default().fields("metadata.name=operator");
        let found = answer("list Deployments", deployments.list(&named)).await?;
        Ok(Repairer::of(&found.items, self.topology.members().len()))
    }

    fn renewal(&self) -> Renewal {
        let (kube, namespace) = (self.kube.clone(), self.namespace.clone());
        let known = Arc::new(Mutex::new((Instant::now(), self.version.clone())));
        let certificates = self.certificates.clone();
        Renewal(Arc::new(move || {
            let certificates = certificates.clone();
            let (kube, namespace, known) = (kube.clone(), namespace.clone(), Arc::clone(&known));
            let renew = async move {
                let mut known = known.lock().await;
                if known.0.elapsed() < RENEW_EVERY {
                    return None;
                }
                known.0 = Instant::now();
                let read = match certificates {
                    Some(certificates) => certificates.read(&kube, &namespace).await,
                    None => {
                        read_tls(&kube, &namespace).await.map(|(version, tls)| (version, Some(tls)))
                    }
                };
                let read = read.inspect_err(|error| warn!(%error, "certificates cannot be read"));
                let (version, tls) = read.ok().filter(|(version, _)| *version != known.1)?;
                known.1 = version;
                tls
            };
            renew.boxed()
        }))
    }

    /// Returns the supervisor of the members.
    #[must_use]
    pub fn members(&self) -> PodMembers {
        PodMembers::named(self.kube.clone(), &self.namespace, self.names.clone())
    }

    /// Returns an executor that repairs this etcd.
    ///
    /// It keeps its logbook in the Lease `hcp-etcd` of the control-plane namespace, which all replicas of your program
    /// share. Snapshots go to a directory below `directory`.
    ///
    /// A member is replaced only after it has failed for half an hour (`replace_after` of the policy), because its
    /// node may be restarting. So one [`Executor::run`] may take an hour. A default installation of HyperShift is
    /// faster: see [`repairer`](Self::repairer).
    ///
    /// # Errors
    /// [`ClientError`] if URLs and certificates do not fit.
    pub fn executor(
        &self,
        directory: impl Into<PathBuf>,
    ) -> Result<Executor<Client, PodMembers>, ClientError> {
        let directory = directory.into().join(self.topology.name());
        let logbook = LeaseLogbook::of_set(self.kube.clone(), &self.namespace, &self.names.set);
        let executor = Executor::new(self.client()?, self.members(), directory);
        Ok(executor.with_logbook(Arc::new(logbook)))
    }
}

/// Reads the client certificate and the CA, and the version of both objects.
async fn read_tls(client: &KubeClient, namespace: &str) -> Result<(String, Tls), KubeError> {
    let (secret, authority) =
        (format!("{namespace}/etcd-client-tls"), format!("{namespace}/etcd-ca"));
    let secrets: Api<Secret> = Api::namespaced(client.clone(), namespace);
    let maps: Api<ConfigMap> = Api::namespaced(client.clone(), namespace);
    let identity = answer(format!("get Secret {secret}"), secrets.get("etcd-client-tls")).await?;
    let ca = answer(format!("get ConfigMap {authority}"), maps.get("etcd-ca")).await?;
    let version = [identity.resource_version(), ca.resource_version()]
        .map(Option::unwrap_or_default)
        .join("/");
    let (identity, ca) = (identity.data, ca.data);
    let lacks = |object: String, key: &str| KubeError::Unexpected {
        object,
        problem: format!("lacks the key {key}"),
    };
    let part = |key: &str| {
        let value = identity.as_ref().and_then(|data| data.get(key));
        value.map(|ByteString(pem)| pem).ok_or_else(|| lacks(format!("Secret {secret}"), key))
    };
    let ca = ca.as_ref().and_then(|data| data.get("ca.crt"));
    let ca = ca.ok_or_else(|| lacks(format!("ConfigMap {authority}"), "ca.crt"))?;
    let tls = Tls::from_pem(ca, part("etcd-client.crt")?, part("etcd-client.key")?)
        .map_err(|source| KubeError::Tls { namespace: namespace.to_owned(), source })?;
    if Tls::has_other_signer(ca.as_bytes(), part("etcd-client.crt")?) {
        return Err(KubeError::SignerReplaced { namespace: namespace.to_owned() });
    }
    Ok((version, tls))
}

/// Returns `true` if the `StatefulSet` belongs to a hosted control plane. Other software names its `StatefulSet`
/// "etcd", too.
fn is_hosted(set: &StatefulSet) -> bool {
    set.owner_references().iter().any(|owner| owner.kind == "HostedControlPlane")
}

fn topology(set: &StatefulSet, namespace: &str) -> Result<Topology, KubeError> {
    let unexpected = |problem: &str| KubeError::Unexpected {
        object: format!("StatefulSet {namespace}/etcd"),
        problem: problem.to_owned(),
    };
    let pod = pod_of_set(set).ok_or_else(|| unexpected("has no pod template"))?;
    let container = pod.containers.iter().find(|container| container.name == ETCD);
    let container = container.ok_or_else(|| unexpected("has no container etcd"))?;
    // Older releases, such as 4.15, start etcd with flags in a script.
    let members = variable(container, "ETCD_INITIAL_CLUSTER")
        .or_else(|| variable(container, "INITIAL_CLUSTER"))
        .ok_or_else(|| unexpected("does not set ETCD_INITIAL_CLUSTER"))?;
    let mut words = container.command.iter().flatten().flat_map(|it| it.split_whitespace());
    let client_url = variable(container, "ETCD_ADVERTISE_CLIENT_URLS")
        .or_else(|| words.find_map(|word| word.strip_prefix("--advertise-client-urls=")))
        .ok_or_else(|| unexpected("does not set ETCD_ADVERTISE_CLIENT_URLS"))?;
    let client_url = client_url.replace("${", "$(").replace('}', ")");
    let members = members.split(',').map(|member| {
        let (name, peer_url) = member.split_once('=').unwrap_or((member, ""));
        let client_url = client_url.replace("$(HOSTNAME)", name).replace("$(NAMESPACE)", namespace);
        TopologyMember::parse(name, &client_url, peer_url)
    });
    let topology = members.collect::<Result<Vec<_>, _>>().and_then(Topology::new);
    let topology = topology
        .map_err(|source| KubeError::Topology { namespace: namespace.to_owned(), source })?;
    Ok(topology.with_name(namespace))
}

fn variable<'a>(container: &'a Container, name: &str) -> Option<&'a str> {
    let variables = container.env.iter().flatten();
    variables.filter(|EnvVar { name: own, .. }| own == name).find_map(|var| var.value.as_deref())
}

/// Waits for the Kubernetes API, with a time limit. A `kube::Client` has none by default.
pub(super) async fn answer<T>(
    what: impl Into<String>,
    call: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, KubeError> {
    let answer = timeout(API_PATIENCE, call).await.unwrap_or_else(|_| {
        Err(kube::Error::Service(format!("no answer within {API_PATIENCE:?}").into()))
    });
    answer.map_err(|mut source| {
        // `hcp_core::kube_error` would add the API types of HyperShift to the build of this crate.
        if let kube::Error::Api(status) = &mut source {
            let causes = status.details.iter_mut().flat_map(|details| &mut details.causes);
            for message in causes.map(|cause| &mut cause.message).chain([&mut status.message]) {
                *message = redact::text(message).into_owned();
            }
        }
        KubeError::Api { what: what.into(), source: Box::new(source) }
    })
}

/// Returns the advice for a request that the Kubernetes API has refused, or has not answered.
#[must_use]
pub fn api_remedy(error: &kube::Error) -> &'static str {
    let kube::Error::Api(status) = error else {
        return "check your kubeconfig and the connection to the Kubernetes API server";
    };
    match status.code {
        401 => "log in to the Kubernetes cluster again",
        403 => "check your RBAC permissions, and the namespace's quotas and admission policies",
        404 => "check the names that you gave, and that the cluster is completely installed",
        409 => "another client has changed or created the object meanwhile, so try again",
        _ if kube_error::is_retryable(error) => {
            "try again, and if the error stays, check the Kubernetes API server and its webhooks"
        }
        _ => "check the admission webhooks and policies of the Kubernetes cluster",
    }
}

pub(super) fn is_forbidden(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 403)
}

impl std::fmt::Debug for HostedEtcd {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HostedEtcd").field("topology", &self.topology).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remedy_fits_the_answer() {
        for (code, words) in [
            (401, "log in"),
            (403, "RBAC"),
            (404, "names"),
            (409, "try again"),
            (422, "admission"),
            (503, "try again"),
        ] {
            let status = serde_json::from_value(serde_json::json!({ "code": code })).unwrap();
            let source = kube::Error::Api(status).into();
            let message = KubeError::Api { what: "create a pod".to_owned(), source }.to_string();
            assert!(message.contains(words), "{code}: {message}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_api_that_never_answers_is_an_error() {
        let found = answer::<()>("list StatefulSets", std::future::pending());
        let found = timeout(Duration::from_secs(3600), found).await.expect("in time");
        assert!(matches!(found, Err(KubeError::Api { .. })), "{found:?}");
    }
}
