//! [`KubeEnv`]: a real Kubernetes API for tests.

mod access;
mod assets;
mod builder;
mod crds;
mod programs;
mod shared;

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use futures_util::future::BoxFuture;
use http::Uri;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};
use tempfile::TempDir;

pub use assets::KubeAssets;
pub use builder::KubeEnvBuilder;
pub use shared::{KubeShare, SharedKubeEnv};

use crate::ports::Ports;
use crate::server_process::ServerProcess;
use crate::{EtcdCluster, Pki, TestkitError};
pub(crate) use access::Access;

/// The field manager of applied objects.
const FIELD_MANAGER: &str = "hcp-testkit";
/// The longest time that a start or an installation may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

/// A real `kube-apiserver` on loopback, with TLS, RBAC and its own etcd. The cluster has no nodes.
///
/// Dropping the value stops the servers and removes all files, even after a panic. Several environments can run at the
/// same time. Do not keep one in a `static`: statics are never dropped, so the servers would outlive the tests.
///
/// Pods never run. A test that needs running pods must write their `status` itself. Deployments, disruption budgets,
/// the deletion of namespaces and garbage collection need [`KubeEnvBuilder::with_controller_manager`].
///
/// ```no_run
/// # async fn example(
/// #     crds: &[k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition],
/// # ) -> Result<(), Box<dyn std::error::Error>> {
/// use k8s_openapi::api::core::v1::ConfigMap;
/// use kube::{Api, api::{ListParams, ObjectMeta, PostParams}};
///
/// let env = hcp_testkit::KubeEnv::builder().start().await?;
/// env.install_crds(crds).await?;
/// env.create_namespace("clusters").await?;
///
/// let maps = Api::<ConfigMap>::namespaced(env.client(), "clusters");
/// let metadata = ObjectMeta { name: Some("a".into()), ..ObjectMeta::default() };
/// maps.create(&PostParams::default(), &ConfigMap { metadata, ..ConfigMap::default() }).await?;
///
/// let nobody = env.client_for("nobody", &[])?;
/// let refused = Api::<ConfigMap>::namespaced(nobody, "clusters").list(&ListParams::default()).await;
/// assert!(refused.is_err(), "RBAC refuses an unknown user");
///
/// let said = env.kubectl().args(["get", "configmaps", "--namespace=clusters"]).output()?;
/// assert!(said.status.success());
/// # Ok(()) }
/// ```
pub struct KubeEnv {
    // Fields are dropped in this order, so that each server stops before the servers that it needs.
    controller_manager: Option<ServerProcess>,
    apiserver: ServerProcess,
    etcd: EtcdCluster,
    client: Client,
    access: Access,
    pki: Pki,
    uri: Uri,
    kubeconfig: PathBuf,
    assets: KubeAssets,
    ready_after: Duration,
    _ports: Ports,
    dir: TempDir,
}

impl KubeEnv {
    /// Returns the options of a new environment.
    #[must_use]
    pub fn builder() -> KubeEnvBuilder {
        KubeEnvBuilder::default()
    }

    /// Returns a client of the administrator. It works as long as the Tokio runtime that started the environment runs.
    #[must_use]
    pub fn client(&self) -> Client {
        self.client.clone()
    }

    /// Returns a client that acts as this user, as a member of these groups and of `system:authenticated`. RBAC
    /// applies.
    ///
    /// The administrator impersonates the user, so the names of users and groups need not exist. Service accounts work,
    /// too.
    ///
    /// # Errors
    /// [`TestkitError`] if a name is not valid in an HTTP header, or outside of a Tokio runtime.
    pub fn client_for(&self, user: &str, groups: &[&str]) -> Result<Client, TestkitError> {
        self.access.client_as(self.uri.clone(), user, groups)
    }

    /// Returns a function that creates an administrator's client for another runtime.
    pub(crate) fn connector(
        &self,
    ) -> impl FnOnce() -> Result<Client, TestkitError> + Send + 'static {
        let (access, uri) = (self.access.clone(), self.uri.clone());
        move || access.client(uri)
    }

    /// Returns the path of the administrator's kubeconfig. Only the owner can read it (0600). It refers to the files of
    /// the certificate and the key, which exist as long as the environment.
    #[must_use]
    pub fn kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    /// Returns a command that runs `kubectl` as the administrator. Add the arguments.
    ///
    /// `kubectl` has the same version as the server. It uses no files of the user's home directory.
    #[must_use]
    pub fn kubectl(&self) -> Command {
        let mut command = Command::new(&self.assets.kubectl);
        command
            .env("KUBECONFIG", &self.kubeconfig)
            .env("HOME", self.dir.path())
            .stdin(Stdio::null());
        command
    }

    /// Returns the URL of the server.
    #[must_use]
    pub const fn uri(&self) -> &Uri {
        &self.uri
    }

    /// Returns the authority that signed the server's certificate.
    ///
    /// The server also accepts client certificates from this authority. The common name is the user, and the
    /// organization is the group.
    #[must_use]
    pub const fn pki(&self) -> &Pki {
        &self.pki
    }

    /// Returns the etcd cluster that stores the server's objects.
    #[must_use]
    pub const fn etcd(&self) -> &EtcdCluster {
        &self.etcd
    }

    /// Returns the time that [`KubeEnvBuilder::start`] took.
    #[must_use]
    pub const fn ready_after(&self) -> Duration {
        self.ready_after
    }

    /// Returns a directory for the files of the test. It is removed with the environment.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the process ids of the Kubernetes servers.
    #[must_use]
    pub fn process_ids(&self) -> Vec<u32> {
        let all = [Some(&self.apiserver), self.controller_manager.as_ref()];
        all.into_iter().flatten().map(ServerProcess::id).collect()
    }

    /// Returns the log of the controller manager.
    ///
    /// # Errors
    /// [`TestkitError::Unexpected`] if the environment has no controller manager.
    pub fn controller_manager_log(&self) -> Result<String, TestkitError> {
        let controllers = self.controller_manager.as_ref().ok_or_else(|| {
            TestkitError::Unexpected("build the environment with `with_controller_manager`".into())
        })?;
        controllers.log()
    }

    /// Applies these definitions, and waits until clients can use all served versions. Definitions that are already
    /// installed are updated.
    ///
    /// # Errors
    /// [`TestkitError`] if the server refuses a definition, with the reasons.
    pub fn install_crds<'a>(
        &'a self,
        crds: &'a [CustomResourceDefinition],
    ) -> BoxFuture<'a, Result<(), TestkitError>> {
        Box::pin(crds::install(&self.client, crds))
    }

    /// Creates a namespace.
    ///
    /// # Errors
    /// [`TestkitError`] if the server refuses the namespace, for example because it exists.
    pub async fn create_namespace(&self, name: &str) -> Result<Namespace, TestkitError> {
        let metadata = ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() };
        let namespace = Namespace { metadata, ..Namespace::default() };
        let namespaces = Api::<Namespace>::all(self.client());
        let made = namespaces.create(&PostParams::default(), &namespace).await;
        made.map_err(TestkitError::kube("create a namespace"))
    }
}

impl fmt::Debug for KubeEnv {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KubeEnv")
            .field("uri", &self.uri)
            .field("dir", &self.dir.path())
            .field("process_ids", &self.process_ids())
            .finish_non_exhaustive()
    }
}
