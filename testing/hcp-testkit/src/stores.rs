//! Clusters that look healthy but have wrong data: badly restored or replaced ones.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::{EtcdCluster, TestkitError};

const PATIENCE: Duration = Duration::from_secs(180);

impl EtcdCluster {
    /// Saves a snapshot of member `i` as `file` in the directory for snapshots, and returns its path.
    ///
    /// # Errors
    /// [`TestkitError`] if the member does not send the snapshot.
    pub async fn snapshot(&self, i: usize, file: &str) -> Result<PathBuf, TestkitError> {
        let path = self.attach_config().snapshots_dir.join(file);
        let call = |error| TestkitError::call("Snapshot", self.name(i))(error);
        let mut stream = self.client(i).await?.snapshot().await.map_err(call)?;
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(true).mode(0o600);
        let opened = options.open(&path);
        let mut out = opened.map_err(TestkitError::io("create", &path))?;
        while let Some(part) = stream.message().await.map_err(call)? {
            let written = out.write_all(part.blob());
            written.map_err(TestkitError::io("write", &path))?;
        }
        Ok(path)
    }

    /// Restores only member 0 from a snapshot, and starts the others without data as new members.
    ///
    /// After this, all members are healthy and have the same cluster id and member list, but different data.
    ///
    /// # Errors
    /// [`TestkitError`] if the members do not become healthy.
    pub async fn split_by_one_member_restore(&self) -> Result<(), TestkitError> {
        let snapshot = self.snapshot(0, "split.db").await?;
        self.remove_everything().await?;
        self.restore(0, &snapshot, &self.cluster_flags(0, self.token()))?;
        self.control().start(self.name(0)).await?;
        for i in 1..self.len() {
            self.start_as_new(i).await?;
        }
        self.wait_healthy(PATIENCE).await
    }

    /// Starts member `i` as part of a new cluster, with the initial cluster of the first start.
    ///
    /// # Errors
    /// [`TestkitError`] if the member cannot be started.
    pub async fn start_as_new(&self, i: usize) -> Result<(), TestkitError> {
        Ok(self.control().start_new(self.name(i)).await?)
    }

    /// Restores each member without its name, so that each becomes a cluster of its own. All of them have the same ids.
    ///
    /// # Errors
    /// [`TestkitError`] if a member does not become healthy.
    pub async fn three_singles(&self) -> Result<(), TestkitError> {
        let snapshot = self.snapshot(0, "singles.db").await?;
        self.remove_everything().await?;
        for i in 0..self.len() {
            self.restore(i, &snapshot, &[])?;
            self.control().start(self.name(i)).await?;
        }
        self.wait_healthy(PATIENCE).await
    }

    /// Restores all members from one snapshot with another token. The new cluster has the same data, but another
    /// cluster id.
    ///
    /// # Errors
    /// [`TestkitError`] if the cluster does not become healthy.
    pub async fn replace_by_restored_cluster(&self, token: &str) -> Result<(), TestkitError> {
        let snapshot = self.snapshot(0, "replaced.db").await?;
        self.remove_everything().await?;
        for i in 0..self.len() {
            self.restore(i, &snapshot, &self.cluster_flags(i, token))?;
            self.control().start(self.name(i)).await?;
        }
        self.wait_healthy(PATIENCE).await
    }

    /// Restores a snapshot into the empty data directory of member `i`. Passes these flags to `etcdutl`.
    ///
    /// # Errors
    /// [`TestkitError`] with the error output of `etcdutl`.
    pub fn restore(&self, i: usize, snapshot: &Path, flags: &[String]) -> Result<(), TestkitError> {
        let etcdutl = &self.assets().etcdutl;
        let output = Command::new(etcdutl)
            .args(["snapshot", "restore"])
            .arg(snapshot)
            .arg("--data-dir")
            .arg(self.data_dir(i))
            .args(flags)
            .stdin(Stdio::null())
            .output()
            .map_err(TestkitError::io("run", etcdutl))?;
        if output.status.success() {
            return Ok(());
        }
        let said = String::from_utf8_lossy(&output.stderr);
        Err(TestkitError::Unexpected(format!("etcdutl cannot restore the snapshot: {said}")))
    }

    /// Returns the flags for [`Self::restore`] that make member `i` one of the declared members, with this token.
    #[must_use]
    pub fn cluster_flags(&self, i: usize, token: &str) -> Vec<String> {
        let members = self.topology().members().iter();
        let cluster: Vec<String> = members.map(|m| format!("{}={}", m.name, m.peer_url)).collect();
        vec![
            format!("--name={}", self.name(i)),
            format!("--initial-cluster={}", cluster.join(",")),
            format!("--initial-cluster-token={token}"),
            format!("--initial-advertise-peer-urls={}", self.declared(i).peer_url),
        ]
    }

    /// Stops all members and removes their data.
    async fn remove_everything(&self) -> Result<(), TestkitError> {
        for i in 0..self.len() {
            self.control().stop(self.name(i)).await?;
            self.wipe_data(i).await?;
        }
        Ok(())
    }
}
