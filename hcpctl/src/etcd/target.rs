//! The flags that choose an etcd on Kubernetes: that of a hosted cluster, or any `StatefulSet`.

use anyhow::{Context as _, Result};
use hcp::etcd::Client;
use hcp::etcd::kube::{Certificates, HostedEtcd, KubeError, SecretKeys, StatefulSetConfig};

use crate::cluster::{Connection, Id, Kube, Route};
use crate::endpoints::Credentials;
use crate::exit::Finding;

use super::next::Subject;
use crate::invocation::ETCD_HEADING as HEADING;

/// The flags beside the name of a hosted cluster.
#[derive(clap::Args)]
pub(crate) struct Place {
    #[command(flatten)]
    pub(crate) route: Route,
    /// Use the etcd in this StatefulSet instead of a hosted cluster: NAMESPACE/NAME, or NAME with -n
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    statefulset: Option<String>,
    /// The StatefulSet's etcd container [default: the only one, or etcd]
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    container: Option<String>,
    /// The Secret with a client certificate and key, instead of --cert and --key
    #[arg(long, value_name = "NAME", conflicts_with = "cacert", help_heading = HEADING)]
    tls_secret: Option<String>,
    /// The Secret or ConfigMap with the CA certificate [default: the Secret of --tls-secret]
    #[arg(long, value_name = "NAME", requires = "tls_secret", help_heading = HEADING)]
    #[arg(visible_alias = "tls-ca-secret")]
    tls_ca: Option<String>,
    /// The data key of the CA certificate in the Secret or ConfigMap of --tls-ca [default: ca.crt]
    #[arg(long, value_name = "KEY", requires = "tls_secret", conflicts_with = "cacert", help_heading = HEADING)]
    tls_ca_name: Option<String>,
    /// The data key of the client certificate in --tls-secret [default: tls.crt, or the certificate of the only key pair]
    #[arg(long, value_name = "KEY", requires = "tls_secret", conflicts_with = "cacert", help_heading = HEADING)]
    tls_cert_name: Option<String>,
    /// The data key of the client's private key in --tls-secret [default: NAME.key for NAME.crt]
    #[arg(long, value_name = "KEY", requires = "tls_secret", conflicts_with = "cacert", help_heading = HEADING)]
    tls_key_name: Option<String>,
    #[command(flatten)]
    pub(crate) credentials: Credentials,
}

/// One etcd on Kubernetes.
#[derive(clap::Args)]
pub(super) struct Target {
    /// The hosted cluster: NAMESPACE/NAME, or NAME with -n
    #[arg(required_unless_present = "statefulset", conflicts_with = "statefulset")]
    cluster: Option<String>,
    #[command(flatten)]
    pub(super) place: Place,
}

impl Target {
    pub(super) const fn is_given(&self) -> bool {
        self.cluster.is_some() || self.place.is_stateful_set()
    }

    pub(super) async fn find(&self, kube: &Kube) -> Result<(Connection, HostedEtcd, Subject)> {
        if let Some(found) = self.place.stateful_set(kube).await? {
            return Ok(found);
        }
        self.place.credentials.check_unused()?;
        let cluster = kube.id(self.cluster.as_deref().unwrap_or_default())?;
        let management = kube.connect().await?;
        let (etcd, subject) = self.place.hosted(&management, &cluster).await?;
        Ok((management, etcd, subject))
    }
}

impl Place {
    pub(crate) const fn is_stateful_set(&self) -> bool {
        self.statefulset.is_some()
    }

    pub(super) fn set_name(&self) -> Option<&str> {
        self.statefulset.as_deref()
    }

    pub(super) async fn hosted(
        &self,
        management: &Connection,
        cluster: &Id,
    ) -> Result<(HostedEtcd, Subject)> {
        Ok((self.route.etcd(management, cluster).await?, Subject::Hosted(cluster.to_string())))
    }

    /// Returns `None` without `--statefulset`.
    pub(super) async fn stateful_set(
        &self,
        kube: &Kube,
    ) -> Result<Option<(Connection, HostedEtcd, Subject)>> {
        let Some(name) = &self.statefulset else { return self.check_unused().map(|()| None) };
        let set = kube.id(name)?;
        let certificates = match (&self.tls_secret, self.credentials.tls()?) {
            (Some(client), _) => {
                let mut keys = SecretKeys::default();
                keys.ca.clone_from(&self.tls_ca_name);
                keys.certificate.clone_from(&self.tls_cert_name);
                keys.private_key.clone_from(&self.tls_key_name);
                Certificates::SecretWithKeys {
                    client: client.clone(),
                    ca: self.tls_ca.clone(),
                    keys,
                }
            }
            (None, Some(tls)) => Certificates::Given(tls),
            (None, None) => Certificates::None,
        };
        let mut config = StatefulSetConfig::new(&set.namespace, &set.name, certificates);
        config.container.clone_from(&self.container);
        config.access = self.route.access();
        config.user = self.credentials.user()?;
        let management = kube.connect().await?;
        let etcd = HostedEtcd::of_stateful_set(&management.client, &config).await;
        if let Err(error @ KubeError::NeedsCertificates { .. }) = &etcd {
            return Err(Finding::Usage.because(format!(
                "{error}\n  hint: add --tls-secret, or --cacert with --cert and --key\n  \
                 hint: if etcd does use plain HTTP, set in a start script or a configuration file, \
                 use --endpoints instead of --statefulset"
            )));
        }
        let etcd = etcd.with_context(|| format!("cannot use the etcd of {set} on {management}"))?;
        let subject = Subject::StatefulSet(set.to_string());
        Ok(Some((management, etcd, subject)))
    }

    /// Returns a client of the `StatefulSet`, or `None` without `--statefulset`.
    pub(crate) async fn client(&self, kube: &Kube) -> Result<Option<Client>> {
        Ok(self.stateful_set(kube).await?.map(|(_, etcd, _)| etcd.client()).transpose()?)
    }

    /// Refuses the flags of a `StatefulSet` if there is none.
    pub(super) fn check_unused(&self) -> Result<()> {
        if self.statefulset.is_none() && (self.container.is_some() || self.tls_secret.is_some()) {
            return Err(Finding::Usage.because("--container and --tls-secret need --statefulset"));
        }
        Ok(())
    }
}
