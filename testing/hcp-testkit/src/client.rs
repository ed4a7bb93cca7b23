//! Clients of single members, and health checks.

use std::time::Duration;

use etcd_client::{Certificate, Client, ConnectOptions, Identity, TlsOptions};
use hcp_etcd::recovery::MemberControl;
use hcp_etcd::{ClientOptions, MemberName, Tls, TopologyMember};
use tokio::time::{Instant, sleep, timeout};

use crate::attach::{AttachConfig, ClientTls};
use crate::{EtcdCluster, TestkitError};

/// The longest time that one read may take. It is longer than an election.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// The pause between two checks of a condition.
pub(crate) const POLL: Duration = Duration::from_millis(50);

impl ClientTls {
    pub(crate) fn options(&self) -> Result<TlsOptions, TestkitError> {
        let read =
            |path| std::fs::read(path).map_err(TestkitError::io("read a certificate file", path));
        Ok(TlsOptions::new()
            .ca_certificate(Certificate::from_pem(read(&self.ca)?))
            .identity(Identity::from_pem(read(&self.cert)?, read(&self.key)?)))
    }
}

impl AttachConfig {
    /// Returns a client that talks only to this member. It connects when it is first used.
    ///
    /// # Errors
    /// [`TestkitError`] if the certificate files cannot be read.
    pub async fn client(&self, member: &TopologyMember) -> Result<Client, TestkitError> {
        let mut options = ConnectOptions::new().with_connect_timeout(READ_TIMEOUT);
        if let Some(tls) = &self.client_tls {
            options = options.with_tls(tls.options()?);
        }
        let url = member.client_url.to_string();
        Client::connect([url], Some(options))
            .await
            .map_err(TestkitError::call("Connect", &member.name))
    }
}

impl EtcdCluster {
    /// Returns a client that talks only to member `i`.
    ///
    /// # Errors
    /// [`TestkitError`] if the certificate files cannot be read.
    pub async fn client(&self, i: usize) -> Result<Client, TestkitError> {
        self.attach_config().client(self.declared(i)).await
    }

    /// Returns the options of an [`hcp_etcd::Client`] for this cluster, with TLS if the cluster has it.
    ///
    /// # Errors
    /// [`TestkitError`] if the certificate files cannot be used.
    pub fn client_options(&self) -> Result<ClientOptions, TestkitError> {
        let options = ClientOptions::default();
        let Some(files) = self.client_tls() else { return Ok(options) };
        let tls = Tls::from_files(&files.ca, &files.cert, &files.key);
        let tls = tls.map_err(|error| TestkitError::Unexpected(error.to_string()))?;
        Ok(options.with_tls(tls))
    }

    /// Like [`Self::client_options`], but a member has a minute for each answer. Use these options unless a test
    /// waits for a timeout: on a busy machine, a healthy member can exceed the default.
    ///
    /// # Errors
    /// [`TestkitError`] if the certificate files cannot be used.
    pub fn patient_options(&self) -> Result<ClientOptions, TestkitError> {
        Ok(self.client_options()?.with_timeout(Duration::from_secs(60)))
    }

    /// Waits until every member answers a linearizable read.
    ///
    /// # Errors
    /// [`TestkitError::Unhealthy`] after `patience`, or at once if the process of a member has ended.
    pub async fn wait_healthy(&self, patience: Duration) -> Result<(), TestkitError> {
        let all: Vec<usize> = (0..self.len()).collect();
        self.wait_members_healthy(&all, patience).await
    }

    /// Waits until these members answer a linearizable read.
    ///
    /// # Errors
    /// Like [`EtcdCluster::wait_healthy`].
    pub async fn wait_members_healthy(
        &self,
        members: &[usize],
        patience: Duration,
    ) -> Result<(), TestkitError> {
        let deadline = Instant::now() + patience;
        let mut waiting = members.to_vec();
        loop {
            let mut problems = Vec::new();
            let mut still = Vec::new();
            for i in waiting {
                if let Err(problem) = self.read_once(i).await {
                    problems.push(format!("{}: {problem}", self.name(i)));
                    still.push(i);
                }
            }
            let mut over = Instant::now() >= deadline;
            for &i in &still {
                over |= self.control().process(self.name(i))?.is_none();
            }
            if still.is_empty() {
                return Ok(());
            }
            if over {
                return Err(self.unhealthy(patience, &still, problems).await);
            }
            waiting = still;
            sleep(POLL).await;
        }
    }

    /// Sends one linearizable read to member `i`.
    async fn read_once(&self, i: usize) -> Result<(), String> {
        let mut client = self.client(i).await.map_err(|e| e.to_string())?;
        match timeout(READ_TIMEOUT, client.get("health", None)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_) => Err("no answer in time".to_owned()),
        }
    }

    async fn unhealthy(
        &self,
        patience: Duration,
        members: &[usize],
        mut problems: Vec<String>,
    ) -> TestkitError {
        for &i in members {
            let name: &MemberName = self.name(i);
            let exit = self.control().inspect(name).await.ok();
            if let Some(exit) = exit.and_then(|seen| seen.last_exit) {
                problems.push(format!("{name} ended: {}", exit.cause));
            }
        }
        TestkitError::Unhealthy { waited_s: patience.as_secs(), members: problems }
    }
}
