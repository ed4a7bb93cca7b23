//! The flags that choose a management cluster, a hosted cluster, and the way to its etcd.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result};
use hcp::Login;
use hcp::core::{ClusterName, with_time_limit};
use hcp::etcd::kube::{Access, HostedEtcd};
use kube::Client;

use crate::exit::WrongName;
use crate::invocation::{note_current_context, note_kubeconfig_use};

#[derive(clap::Args)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Kube {
    /// The kubeconfig of the management cluster [default: as for kubectl]
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) kubeconfig: Option<PathBuf>,
    /// The kubeconfig context to use
    #[arg(long, global = true)]
    pub(crate) context: Option<String>,
    /// The namespace of the cluster or pool; for backup get and diff, the namespace of the objects in the backup
    #[arg(long, short, global = true)]
    pub(crate) namespace: Option<String>,
}

/// A client, and the words by which a person knows its server.
pub(crate) struct Connection {
    pub(crate) client: Client,
    /// `None` for the service account of a pod.
    pub(crate) context: Option<String>,
    description: String,
}

#[derive(clap::Args)]
pub(crate) struct ClusterArg {
    /// The hosted cluster: NAMESPACE/NAME, or NAME with -n
    cluster: String,
}

/// The name of an object in a namespace.
pub(crate) struct Id {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

#[derive(clap::Args)]
pub(crate) struct Route {
    /// How to connect to the etcd members
    #[arg(long, default_value = "auto")]
    access: Way,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Way {
    Auto,
    Direct,
    PortForward,
}

impl Kube {
    pub(crate) async fn connect(&self) -> Result<Connection> {
        Connection::open(self.kubeconfig.as_deref(), self.context.as_deref()).await
    }

    /// Connects as another user, if one is given.
    pub(crate) async fn connect_as(
        &self,
        user: Option<&str>,
        groups: &[String],
    ) -> Result<Connection> {
        let mut login = login(self.kubeconfig.as_deref(), self.context.as_deref());
        login.as_user = user.map(str::to_owned);
        login.as_groups = groups.to_vec();
        Connection::of(&login).await
    }

    /// Returns the name of a cluster in a store. A program may have stored any name, so only -n adds to it.
    pub(crate) fn stored_name(&self, text: &str) -> Result<String> {
        Ok(if self.is_free_name(text) { text.to_owned() } else { self.id(text)?.to_string() })
    }

    /// Returns `true` for a name in a store that cannot be that of a hosted cluster.
    pub(crate) fn is_free_name(&self, text: &str) -> bool {
        !text.is_empty() && text.split('/').count() != 2 && self.namespace.is_none()
    }

    /// Reads a name. The namespace is never guessed.
    pub(crate) fn id(&self, text: &str) -> Result<Id> {
        let wrong = |problem: &str| Err(WrongName(format!("{text:?} {problem}")).into());
        let (namespace, name) = match (text.split_once('/'), self.namespace.as_deref()) {
            (Some((own, _)), Some(flag)) if own != flag => {
                return wrong("names a different namespace than -n does; leave out -n");
            }
            (Some(both), _) => both,
            (None, Some(namespace)) => (namespace, text),
            (None, None) => return wrong("has no namespace; write NAMESPACE/NAME, or add -n"),
        };
        if namespace.is_empty() || name.is_empty() || name.contains('/') {
            return wrong("is not a name; write NAMESPACE/NAME");
        }
        Ok(Id { namespace: namespace.to_owned(), name: name.to_owned() })
    }
}

impl Connection {
    pub(crate) async fn open(file: Option<&Path>, context: Option<&str>) -> Result<Self> {
        Self::of(&login(file, context)).await
    }

    async fn of(login: &Login) -> Result<Self> {
        let mut pinned = login.clone();
        if login.context.is_none() {
            pinned.context = login.resolved_context().await?;
            note_current_context(login.kubeconfig.as_deref(), pinned.context.as_deref());
        }
        let (client, url) = pinned.connect().await?;
        if login.kubeconfig.is_none() {
            note_kubeconfig_use();
        }
        // A URL can have a password before its host.
        let server = url.authority().and_then(|it| it.as_str().rsplit('@').next());
        let context = login.context.as_ref().map(|name| format!(" (context {name})"));
        let user = login.as_user.as_ref().map(|name| format!(", as {name}"));
        let description = [server, context.as_deref(), user.as_deref()].into_iter().flatten();
        Ok(Self { client, context: pinned.context, description: description.collect() })
    }

    /// Returns a client for single requests, for which a person waits.
    pub(crate) fn impatient(&self) -> Client {
        with_time_limit(&self.client, Duration::from_secs(20))
    }
}

impl ClusterArg {
    pub(crate) fn id(&self, kube: &Kube) -> Result<Id> {
        kube.id(&self.cluster)
    }
}

impl Id {
    /// Checks that a hosted cluster can have this name. A node pool or a folder of a store may not.
    pub(crate) fn cluster(&self) -> Result<ClusterName> {
        Ok(ClusterName::new(&self.namespace, &self.name)?)
    }
}

impl Route {
    pub(crate) const fn access(&self) -> Access {
        match self.access {
            Way::Auto => Access::Auto,
            Way::Direct => Access::Direct,
            Way::PortForward => Access::PortForward,
        }
    }

    pub(crate) async fn etcd(&self, management: &Connection, cluster: &Id) -> Result<HostedEtcd> {
        let namespace = cluster.cluster()?.control_plane_namespace();
        let etcd = HostedEtcd::of_cluster(&management.client, &namespace, &cluster.name).await;
        let failed = || format!("cannot find the etcd of {cluster} on {management}");
        Ok(etcd.with_context(failed)?.with_access(self.access()))
    }
}

fn login(file: Option<&Path>, context: Option<&str>) -> Login {
    let mut login = Login::default();
    login.kubeconfig = file.map(Path::to_owned);
    login.context = context.map(str::to_owned);
    login
}

impl fmt::Display for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.description)
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}
