//! Repairs an etcd whose members are plain processes, through a `MemberControl` of its own.
//!
//! It starts three members on this machine, destroys the data of one, kills another one, and
//! repairs each fault. `etcd` must be on `PATH`, or in the directory `KUBEBUILDER_ASSETS`.
//! The comments of `Processes` say what to call instead if systemd runs your members.
#![expect(clippy::print_stdout, reason = "an example prints")]

use std::collections::BTreeMap;
use std::error::Error;
use std::fs::{self, File};
use std::io;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hcp_etcd::health::{DataState, ExitCause, LastExit, ProcessObservation, ProcessState};
use hcp_etcd::jiff::Timestamp;
use hcp_etcd::recovery::{
    ControlAction, ControlError, Executor, MemberControl, Progress, RecoveryPolicy, Replaceable,
};
use hcp_etcd::tokio_util::sync::CancellationToken;
use hcp_etcd::{Client, ClientOptions, Clock, MemberName, SystemClock, Topology, TopologyMember};

/// Runs each member as a child process. Its files are `NAME/` and `NAME.log` in one directory.
#[derive(Clone)]
struct Processes {
    etcd: PathBuf,
    directory: PathBuf,
    topology: Topology,
    runs: Arc<Mutex<BTreeMap<MemberName, Run>>>,
}

/// The last start of a member. Dropping it ends the process.
struct Run {
    child: Child,
    began: Timestamp,
    exit: Option<LastExit>,
}

impl MemberControl for Processes {
    async fn inspect(&self, member: &MemberName) -> Result<ProcessObservation, ControlError> {
        self.look(member).map_err(failed(ControlAction::Inspect, member))
    }

    /// With systemd: `systemctl restart etcd`.
    async fn restart(
        &self,
        member: &MemberName,
        seen: &ProcessObservation,
    ) -> Result<(), ControlError> {
        let action = ControlAction::Restart;
        if self.inspect(member).await?.process_id != seen.process_id {
            return Err(ControlError::stale(action, member.clone(), "another process runs by now"));
        }
        self.start(member, &self.declared_peers(), "existing").map_err(failed(action, member))
    }

    /// With systemd: `systemctl stop etcd`, rename the directory, write `ETCD_INITIAL_CLUSTER` and
    /// `ETCD_INITIAL_CLUSTER_STATE` into the unit's `EnvironmentFile`, `systemctl start etcd`.
    async fn start_fresh(
        &self,
        proof: &Replaceable,
        peers: &[(MemberName, String)],
    ) -> Result<(), ControlError> {
        let member = proof.member();
        let action = ControlAction::StartFresh;
        if proof.data_id() != Some(self.inspect(member).await?.data_id.as_str()) {
            return Err(ControlError::stale(action, member.clone(), "it has other data by now"));
        }
        self.stop(member);
        self.rename_data(member).map_err(failed(action, member))?;
        self.start(member, peers, "existing").map_err(failed(action, member))
    }
}

impl Processes {
    /// With systemd: `systemctl show etcd` has `ActiveState`, `InvocationID` (the process id) and
    /// the times, and `journalctl -u etcd` has the log. With `Restart=always`, an ended process is
    /// `ProcessState::Restarting`.
    fn look(&self, member: &MemberName) -> io::Result<ProcessObservation> {
        let data = self.data(member);
        let mut seen = ProcessObservation::new(ProcessState::Stopped, DataState::Absent, "", "");
        if data.join("member").try_exists()? {
            seen.data = DataState::Present;
            seen.data_id = fs::read_to_string(data.with_extension("id"))?;
        }
        let mut runs = self.runs();
        let Some(run) = runs.get_mut(member) else { return Ok(seen) };
        seen.process_id = format!("{}@{}", run.child.id(), run.began);
        match run.child.try_wait()? {
            None => seen.state = ProcessState::Running { since: run.began },
            Some(_) if run.exit.is_some() => {}
            Some(status) => {
                let log = fs::read(data.with_extension("log"))?;
                // A process without an exit code was ended by a signal.
                let from_log = |_| ExitCause::from_log(&String::from_utf8_lossy(&log));
                let cause = status.code().map_or(ExitCause::Stopped, from_log);
                run.exit = Some(LastExit::new(cause, SystemClock.now()));
            }
        }
        seen.last_exit.clone_from(&run.exit);
        Ok(seen)
    }

    /// Only the very first start may have the state `new`. Later, it could begin a second cluster.
    fn start(
        &self,
        name: &MemberName,
        peers: &[(MemberName, String)],
        state: &str,
    ) -> io::Result<()> {
        let member = self.topology.member(name).ok_or(io::ErrorKind::NotFound)?;
        let peers: Vec<_> = peers.iter().map(|(name, url)| format!("{name}={url}")).collect();
        let data = self.data(name);
        self.stop(name);
        let began = SystemClock.now();
        if !data.join("member").try_exists()? {
            // New data get a new id. An inode would not do, because file systems reuse them.
            fs::write(data.with_extension("id"), format!("{name}@{began}"))?;
        }
        let child = Command::new(&self.etcd)
            .arg(format!("--name={name}"))
            .arg(format!("--data-dir={}", data.display()))
            .arg(format!("--listen-client-urls={}", member.client_url))
            .arg(format!("--advertise-client-urls={}", member.client_url))
            .arg(format!("--listen-peer-urls={}", member.peer_url))
            .arg(format!("--initial-advertise-peer-urls={}", member.peer_url))
            .arg(format!("--initial-cluster={}", peers.join(",")))
            .arg(format!("--initial-cluster-state={state}"))
            .stderr(File::create(data.with_extension("log"))?)
            .spawn()?;
        self.runs().insert(name.clone(), Run { child, began, exit: None });
        Ok(())
    }

    fn stop(&self, member: &MemberName) {
        self.runs().remove(member);
    }

    /// Old data are never deleted: they may be the only copy of something.
    fn rename_data(&self, member: &MemberName) -> io::Result<()> {
        let data = self.data(member);
        let aside = data.with_extension(format!("aside-{}", SystemClock.now().as_millisecond()));
        if data.try_exists()? { fs::rename(data, aside) } else { Ok(()) }
    }

    fn declared_peers(&self) -> Vec<(MemberName, String)> {
        let members = self.topology.members().iter();
        members.map(|member| (member.name.clone(), member.peer_url.to_string())).collect()
    }

    fn data(&self, member: &MemberName) -> PathBuf {
        self.directory.join(member.as_str())
    }

    fn runs(&self) -> MutexGuard<'_, BTreeMap<MemberName, Run>> {
        self.runs.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn failed(action: ControlAction, member: &MemberName) -> impl Fn(io::Error) -> ControlError {
    move |error| ControlError::new(action, member.clone(), error.to_string())
}

/// Declares three members on free ports of this machine.
fn three_members() -> Result<Topology, Box<dyn Error>> {
    let mut held = Vec::new();
    let mut url = || {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let url = format!("http://{}", listener.local_addr()?);
        held.push(listener);
        Ok::<_, io::Error>(url)
    };
    let mut members = Vec::new();
    for name in ["one", "two", "three"] {
        members.push(TopologyMember::parse(name, &url()?, &url()?)?);
    }
    Ok(Topology::new(members)?)
}

async fn repair(executor: &mut Executor<Client, Processes>) -> Result<(), Box<dyn Error>> {
    let report = |progress: &Progress<'_>| match progress {
        Progress::Begins { member, step, .. } => println!("  {member}: {step}"),
        Progress::Restarted { member, .. } => println!("  {member}: restarted"),
        _ => {}
    };
    let outcome = Box::pin(executor.run(&CancellationToken::new(), report)).await?;
    println!("{outcome}");
    if outcome.is_healthy() { Ok(()) } else { Err("the cluster is not healthy".into()) }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    match std::env::args().nth(1).as_deref() {
        None => {}
        Some("--help") => {
            println!(
                "Starts three members of etcd, and repairs two faults. It takes no arguments."
            );
            return Ok(());
        }
        Some(_) => return Err("this program takes no arguments; see --help".into()),
    }
    let directory = tempfile::tempdir()?;
    let programs = std::env::var_os("KUBEBUILDER_ASSETS").map(PathBuf::from);
    let processes = Processes {
        etcd: programs.unwrap_or_default().join("etcd"),
        directory: directory.path().to_owned(),
        topology: three_members()?,
        runs: Arc::default(),
    };
    let peers = processes.declared_peers();
    for (name, _) in &peers {
        processes
            .start(name, &peers, "new")
            .map_err(|error| format!("cannot start etcd: {error}"))?;
    }

    // A real member gets five minutes to recover by itself. The example does not wait that long.
    let mut policy = RecoveryPolicy::default();
    policy.restart_after = Duration::from_secs(1);
    policy.replace_after = Duration::from_secs(3);
    let client = Client::new(processes.topology.clone(), ClientOptions::default())?;
    let executor = Executor::new(client, processes.clone(), directory.path().join("logbook"));
    let mut executor = executor.with_policy(policy).with_deadline(Duration::from_secs(120));
    repair(&mut executor).await?;

    let (damaged, _) = &peers[2];
    println!("\n{damaged} loses its data");
    processes.stop(damaged);
    fs::remove_dir_all(processes.data(damaged))?;
    repair(&mut executor).await?;

    let (killed, _) = &peers[0];
    println!("\n{killed} is killed");
    processes.stop(killed);
    repair(&mut executor).await
}
