//! [`Members`]: the etcd processes and their disks. Unlike in an `EtcdCluster`, hosts come and go.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use etcd_client::Client;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout};

use super::requests;
use crate::client::POLL;
use crate::days::{Change, Contents, CopyAction, DiskAction, Host, SPARE_HOST, WorldResult};
use crate::server_process::ServerProcess;
use crate::{EtcdAssets, Ports};

/// More hosts than any day needs.
const HOSTS: usize = SPARE_HOST + 1;
const PATIENCE: Duration = Duration::from_secs(60);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// With a batch limit of 1, the database of a killed member has each write that the member has applied.
const FLAGS: &str = "--unsafe-no-fsync --backend-batch-limit=1 --strict-reconfig-check=false \
    --heartbeat-interval=100 --election-timeout=600 --bcrypt-cost=4 --log-level=warn";

#[derive(Debug)]
pub(super) struct Members {
    running: BTreeMap<Host, Member>,
    /// The hosts of the cluster that was started last.
    cluster: Vec<Host>,
    /// The host whose member may still be a learner, which serves no writes.
    pub(super) joining: Option<Host>,
    /// The client port and the peer port of each host.
    ports: Vec<[u16; 2]>,
    directory: PathBuf,
    runtime: Handle,
    claims: Ports,
}

struct Member {
    process: ServerProcess,
    client: Client,
}

impl Members {
    pub(super) fn new(directory: &Path, runtime: Handle) -> WorldResult<Self> {
        let mut claims = Ports::default();
        let ports = (0..HOSTS).map(|_| Ok([claims.claim()?, claims.claim()?]));
        Ok(Self {
            running: BTreeMap::new(),
            cluster: Vec::new(),
            ports: ports.collect::<WorldResult<_>>()?,
            directory: directory.to_owned(),
            runtime,
            claims,
            joining: None,
        })
    }

    pub(super) fn client_url(&self, host: Host) -> String {
        format!("http://127.0.0.1:{}", self.ports[host][0])
    }

    pub(super) fn peer_url(&self, host: Host) -> String {
        format!("http://127.0.0.1:{}", self.ports[host][1])
    }

    pub(super) fn endpoints(&self) -> String {
        self.cluster.iter().map(|host| self.client_url(*host)).collect::<Vec<_>>().join(",")
    }

    pub(super) fn initial_cluster(&self, hosts: &[Host]) -> String {
        let members = hosts.iter().map(|host| format!("m{host}={}", self.peer_url(*host)));
        members.collect::<Vec<_>>().join(",")
    }

    /// Returns the checksum that a manifest has for the present voters.
    pub(super) fn checksum(&self) -> u32 {
        let mut lines: Vec<_> =
            self.cluster.iter().map(|host| self.initial_cluster(&[*host]) + "\n").collect();
        lines.sort();
        crc32c::crc32c(lines.concat().as_bytes())
    }

    fn home(&self, host: Host) -> PathBuf {
        self.directory.join(format!("m{host}"))
    }

    pub(super) fn start(&mut self, hosts: &[Host]) -> WorldResult {
        self.cluster = hosts.to_vec();
        hosts.iter().try_for_each(|host| self.launch(*host, "new"))
    }

    fn launch(&mut self, host: Host, state: &str) -> WorldResult {
        let cluster = if host == SPARE_HOST { &[host] } else { &self.cluster[..] };
        let settings = format!("{} --initial-cluster-state={state}", self.identity(host, cluster));
        self.launch_with(host, &settings)
    }

    /// Returns the flags that etcd and `etcdutl` share.
    fn identity(&self, host: Host, cluster: &[Host]) -> String {
        let peer = self.peer_url(host);
        let cluster = self.initial_cluster(cluster);
        format!("--name=m{host} --initial-advertise-peer-urls={peer} --initial-cluster={cluster}")
    }

    /// Starts etcd with these settings for its name and its cluster.
    pub(super) fn launch_with(&mut self, host: Host, settings: &str) -> WorldResult {
        let url = self.client_url(host);
        let peer = self.peer_url(host);
        let line = format!(
            "--data-dir=data --listen-client-urls={url} --advertise-client-urls={url} \
             --listen-peer-urls={peer} {settings} {FLAGS}"
        );
        let mut command = Command::new(EtcdAssets::find()?.etcd);
        command.env_clear().env("GOMAXPROCS", "1").args(line.split_whitespace());
        let process = ServerProcess::start("etcd", command, &self.home(host))?;
        let client = self.runtime.block_on(Client::connect([url], None))?;
        self.running.insert(host, Member { process, client });
        Ok(())
    }

    pub(super) fn stop(&mut self, hosts: &[Host]) -> WorldResult {
        for host in hosts {
            if self.running.contains_key(host) {
                self.read(*host)?;
            }
        }
        self.running.retain(|host, _| !hosts.contains(host));
        Ok(())
    }

    pub(super) fn read(&mut self, host: Host) -> WorldResult<Contents> {
        self.ask(host, requests::read)
    }

    pub(super) fn change(&mut self, change: &Change) -> WorldResult {
        let via = self.serving_host()?;
        match *change {
            Change::Put(ref keys, value) => {
                self.ask(via, async |etcd| requests::put(etcd, keys, value).await)
            }
            Change::Delete(ref keys) => {
                self.ask(via, async |etcd| requests::delete(etcd, keys).await)
            }
            Change::Compact(revision) => {
                self.ask(via, async |etcd| requests::compact(etcd, revision).await)
            }
            Change::AddUser(user) => {
                self.ask(via, async |etcd| requests::add_user(etcd, user).await)
            }
            Change::AddMember(host) => {
                let peer = self.peer_url(host);
                self.ask(via, async |etcd| requests::add_learner(etcd, &peer).await)?;
                // The new member compares its list with that of any other member.
                self.read_all()?;
                self.cluster.push(host);
                self.disk(host, DiskAction::Wipe)?;
                self.launch(host, "existing")?;
                self.ask(via, async |etcd| requests::promote(etcd, &peer).await)?;
                self.read_all()
            }
            Change::RemoveMember(host) => {
                let peer = self.peer_url(host);
                self.ask(via, async |etcd| requests::remove_member(etcd, &peer).await)?;
                self.running.remove(&host);
                self.cluster.retain(|other| *other != host);
                self.read_all()
            }
        }
    }

    fn serving_host(&self) -> WorldResult<Host> {
        let serves = |host: &Host| *host != SPARE_HOST && Some(*host) != self.joining;
        Ok(self.running.keys().copied().find(serves).ok_or("no member runs")?)
    }

    pub(super) fn has_unstarted_voter(&mut self) -> WorldResult<bool> {
        self.ask(self.serving_host()?, async |etcd| {
            let list = etcd.member_list().await?;
            Ok(list.members().iter().any(|member| member.name().is_empty() && !member.is_learner()))
        })
    }

    pub(super) fn copy(&mut self, action: CopyAction) -> WorldResult {
        match action {
            CopyAction::Start => self.launch(SPARE_HOST, "new"),
            CopyAction::Put(key, value) => {
                self.ask(SPARE_HOST, async |etcd| requests::put(etcd, &(key..key + 1), value).await)
            }
            CopyAction::Stop => self.stop(&[SPARE_HOST]),
        }
    }

    pub(super) fn restore_by_hand(&self, hosts: &[Host], snapshot: &Path) -> WorldResult {
        for host in hosts {
            let data = self.home(*host).join("data");
            remove(&data)?;
            let restored = Command::new(EtcdAssets::find()?.etcdutl)
                .args(["snapshot", "restore", "--bump-revision=1000000000", "--mark-compacted"])
                .arg(snapshot)
                .args(self.identity(*host, hosts).split(' '))
                .arg("--data-dir")
                .arg(data)
                .output()?;
            if !restored.status.success() {
                return Err(String::from_utf8_lossy(&restored.stderr).into());
            }
        }
        Ok(())
    }

    fn read_all(&mut self) -> WorldResult {
        self.cluster.clone().into_iter().try_for_each(|host| self.read(host).map(drop))
    }

    /// Repeats a request until the member acknowledges it.
    fn ask<T>(
        &mut self,
        host: Host,
        mut request: impl AsyncFnMut(&mut Client) -> WorldResult<T>,
    ) -> WorldResult<T> {
        let member = self.running.get_mut(&host).ok_or("the member is stopped")?;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let asking =
                async { timeout(REQUEST_TIMEOUT, Box::pin(request(&mut member.client))).await? };
            match self.runtime.block_on(asking) {
                Err(error) if Instant::now() > deadline => {
                    return Err(format!("m{host}: {error}\n{}", member.process.end_of_log()).into());
                }
                Err(_) => member.process.still_runs()?,
                answer => return answer,
            }
            std::thread::sleep(POLL);
        }
    }

    pub(super) fn disk(&mut self, host: Host, action: DiskAction) -> WorldResult {
        fs::create_dir_all(self.home(host))?;
        let data = self.home(host).join("data");
        let copy = self.home(host).join("copy");
        match action {
            DiskAction::Wipe => remove(&data).and_then(|()| fs::create_dir_all(&data))?,
            DiskAction::Move => {
                self.ports[host] = [self.claims.claim()?, self.claims.claim()?];
                self.disk(host, DiskAction::Wipe)?;
            }
            DiskAction::PutBack => remove(&data).and_then(|()| fs::rename(&copy, &data))?,
            DiskAction::Corrupt => {
                let mut database = File::options().write(true).open(data.join("member/snap/db"))?;
                database.write_all(&vec![0xa5; usize::try_from(database.metadata()?.len())?])?;
            }
            DiskAction::Copy => {
                remove(&copy)?;
                // The write-ahead log is 64 MB of mostly unused space.
                let copied = Command::new("cp")
                    .args(["-a", "--sparse=always"])
                    .args([data, copy])
                    .output()?;
                if !copied.status.success() {
                    return Err(String::from_utf8_lossy(&copied.stderr).into());
                }
            }
        }
        Ok(())
    }
}

fn remove(directory: &Path) -> std::io::Result<()> {
    if directory.exists() { fs::remove_dir_all(directory) } else { Ok(()) }
}

impl std::fmt::Debug for Member {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.process.fmt(f)
    }
}
