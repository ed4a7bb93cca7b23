//! [`EtcdCluster`]: a real etcd cluster for tests.

use std::path::Path;
use std::time::Duration;

use hcp_etcd::health::ProcessObservation;
use hcp_etcd::recovery::MemberControl;
use hcp_etcd::{MemberName, Topology, TopologyMember};
use tempfile::TempDir;

use crate::attach::{AttachConfig, ClientTls};
use crate::ports::Ports;
use crate::process::{LocalMembers, ProcessId};
use crate::proxy::PeerProxies;
use crate::server_process::last_lines;
use crate::{Certificate, EtcdAssets, Pki, TestkitError};

/// A real etcd cluster on loopback. Members are numbered from 0, in the order of their names.
///
/// Dropping the value kills all members, even those that another process started, and removes all files.
#[derive(Debug)]
pub struct EtcdCluster {
    pub(crate) assets: EtcdAssets,
    pub(crate) attach: AttachConfig,
    pub(crate) control: LocalMembers,
    pub(crate) token: String,
    pub(crate) pki: Option<Pki>,
    // These are dropped after `Drop` has killed the members, in this order.
    pub(crate) proxies: Option<PeerProxies>,
    pub(crate) _ports: Ports,
    pub(crate) dir: TempDir,
}

impl EtcdCluster {
    /// Returns the number of members.
    #[must_use]
    #[expect(clippy::len_without_is_empty, reason = "a cluster is never empty")]
    pub fn len(&self) -> usize {
        self.attach.members.len()
    }

    /// Returns the supervisor of the members.
    #[must_use]
    pub const fn control(&self) -> &LocalMembers {
        &self.control
    }

    /// Returns the declared members. Their peer URLs are the ones that etcd lists.
    #[must_use]
    pub const fn topology(&self) -> &Topology {
        &self.attach.topology
    }

    /// Returns the certificate files for clients, or `None` if the cluster has no TLS.
    #[must_use]
    pub const fn client_tls(&self) -> Option<&ClientTls> {
        self.attach.client_tls.as_ref()
    }

    /// Returns the authority that signed the certificates, or `None` if the cluster has no TLS.
    #[must_use]
    pub const fn pki(&self) -> Option<&Pki> {
        self.pki.as_ref()
    }

    /// Returns the proxies between the members.
    ///
    /// # Errors
    /// [`TestkitError::Unexpected`] if the cluster was built without proxies.
    pub fn proxies(&self) -> Result<&PeerProxies, TestkitError> {
        self.proxies.as_ref().ok_or_else(|| {
            TestkitError::Unexpected(
                "the cluster has no proxies; build it with `with_peer_proxies`".into(),
            )
        })
    }

    /// Returns the token with which the cluster was first started.
    #[must_use]
    pub fn token(&self) -> &str {
        &self.token
    }

    /// Returns the description with which another process can use the cluster.
    #[must_use]
    pub const fn attach_config(&self) -> &AttachConfig {
        &self.attach
    }

    /// Returns the paths of etcd's programs.
    #[must_use]
    pub const fn assets(&self) -> &EtcdAssets {
        &self.assets
    }

    /// Returns the directory with the records, logs and locks of the members.
    #[must_use]
    pub fn runtime_dir(&self) -> &Path {
        &self.attach.runtime_dir
    }

    /// Returns a directory for the files of the test. It is removed with the cluster.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the name of member `i`.
    #[must_use]
    pub fn name(&self, i: usize) -> &MemberName {
        &self.declared(i).name
    }

    /// Returns the data directory of member `i`.
    #[must_use]
    pub fn data_dir(&self, i: usize) -> &Path {
        &self.attach.members[i].data_dir
    }

    /// Returns the declared name and URLs of member `i`.
    #[must_use]
    pub fn declared(&self, i: usize) -> &TopologyMember {
        &self.attach.topology.members()[i]
    }

    /// Returns the log of member `i`.
    ///
    /// # Errors
    /// [`TestkitError`] if the member has never run.
    pub fn log(&self, i: usize) -> Result<String, TestkitError> {
        let path = self.control.log_file(self.name(i));
        std::fs::read_to_string(&path).map_err(TestkitError::io("read", &path))
    }

    /// Returns the process of member `i`, or `None` if it does not run.
    ///
    /// # Errors
    /// [`TestkitError`] if its record cannot be read.
    pub fn process(&self, i: usize) -> Result<Option<ProcessId>, TestkitError> {
        Ok(self.control.process(self.name(i))?)
    }

    pub(crate) fn running(&self, i: usize) -> Result<ProcessId, TestkitError> {
        self.process(i)?.ok_or_else(|| {
            TestkitError::Unexpected(format!("member {} does not run", self.name(i)))
        })
    }

    /// Kills member `i` with `SIGKILL`. To the supervisor, this looks like a crash.
    ///
    /// # Errors
    /// [`TestkitError`] if the member does not run.
    pub async fn kill(&self, i: usize) -> Result<(), TestkitError> {
        let process = self.running(i)?;
        let path = self.runtime_dir();
        process.kill().map_err(TestkitError::io("kill a member", path))?;
        process.gone().await.map_err(TestkitError::io("wait for a member", path))
    }

    /// Pauses member `i` with `SIGSTOP`.
    ///
    /// # Errors
    /// [`TestkitError`] if the member does not run.
    pub fn stop(&self, i: usize) -> Result<(), TestkitError> {
        let paused = self.running(i)?.pause();
        paused.map_err(TestkitError::io("pause a member", self.runtime_dir()))
    }

    /// Resumes member `i` after [`EtcdCluster::stop`].
    ///
    /// # Errors
    /// [`TestkitError`] if the member does not run.
    pub fn cont(&self, i: usize) -> Result<(), TestkitError> {
        let resumed = self.running(i)?.resume();
        resumed.map_err(TestkitError::io("resume a member", self.runtime_dir()))
    }

    /// Restarts member `i` with its data, or starts it if it does not run. Does not wait until the member is healthy.
    ///
    /// # Errors
    /// [`TestkitError`] if the member has no data.
    pub async fn restart(&self, i: usize) -> Result<(), TestkitError> {
        self.control.stop(self.name(i)).await?;
        Ok(self.control.start(self.name(i)).await?)
    }

    /// Kills member `i` and deletes its data. The cluster still counts it as a member.
    ///
    /// # Errors
    /// [`TestkitError`] if the files cannot be removed.
    pub async fn wipe_data(&self, i: usize) -> Result<(), TestkitError> {
        if self.process(i)?.is_some() {
            self.kill(i).await?;
        }
        let dir = self.data_dir(i);
        std::fs::remove_dir_all(dir).map_err(TestkitError::io("remove", dir))
    }

    /// Replaces the certificate with which member `i` serves clients. New connections use the new certificate.
    ///
    /// # Errors
    /// [`TestkitError`] if the files cannot be written, or if the cluster has no TLS.
    pub fn serve_with(&self, i: usize, certificate: &Certificate) -> Result<(), TestkitError> {
        for (flag, from) in [("--cert-file=", &certificate.cert), ("--key-file=", &certificate.key)]
        {
            let mut args = self.attach.members[i].args.iter();
            let to = args.find_map(|arg| arg.strip_prefix(flag));
            let to = to.ok_or_else(|| TestkitError::Unexpected("the cluster has no TLS".into()))?;
            std::fs::copy(from, to).map_err(TestkitError::io("copy", from))?;
        }
        Ok(())
    }

    /// Waits until the process of member `i` has ended, and returns what the supervisor knows about it.
    ///
    /// # Errors
    /// [`TestkitError::Unexpected`] if the process still runs after `patience`.
    pub async fn wait_ended(
        &self,
        i: usize,
        patience: Duration,
    ) -> Result<ProcessObservation, TestkitError> {
        if let Some(process) = self.process(i)? {
            let gone = tokio::time::timeout(patience, process.gone()).await;
            gone.map_err(|_| TestkitError::Unexpected(format!("{} still runs", self.name(i))))?
                .map_err(TestkitError::io("wait for a member", self.runtime_dir()))?;
        }
        Ok(self.control.inspect(self.name(i)).await?)
    }

    /// Starts member `i` without data, as a member that joins an existing cluster.
    ///
    /// # Errors
    /// [`TestkitError`] if the member cannot be started.
    pub async fn start_joining(&self, i: usize) -> Result<(), TestkitError> {
        let members = self.topology().members().iter();
        let cluster: Vec<_> = members.map(|m| (m.name.clone(), m.peer_url.to_string())).collect();
        Ok(self.control.join(self.name(i), &cluster).await?)
    }
}

impl Drop for EtcdCluster {
    fn drop(&mut self) {
        let killed = self.control.kill_all();
        if std::thread::panicking() {
            for i in 0..self.len() {
                eprintln!("{}", last_lines(&self.log(i).unwrap_or_default(), self.name(i)));
            }
        } else if let Err(error) = killed {
            eprintln!("{error}");
        }
    }
}
