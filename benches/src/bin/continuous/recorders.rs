//! Recorders in a process of their own, whose time and memory can be measured.

use std::process::Stdio;

use hcp_benches::peak_kib;
use hcp_etcd::backup::{Recorder, Recording as State};
use hcp_etcd::{Client, ClientOptions, Topology, TopologyMember};
use hcp_testkit::EtcdCluster;
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::watch::Receiver;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::{Failure, open};

pub(crate) const CLUSTER: &str = "clusters/prod";
/// The first arguments of the two kinds of process.
pub(crate) const RECORD: &str = "record";
pub(crate) const IDLE: &str = "idle";
const IDLE_RECORDERS: u64 = 100;

/// A process that prints numbers. It is killed when the value is dropped.
pub(crate) struct Recording {
    pub(crate) pid: u32,
    lines: Lines<BufReader<ChildStdout>>,
    _child: Child,
}

impl Recording {
    pub(crate) fn start(kind: &str, cluster: &EtcdCluster) -> Result<Self, Failure> {
        let member = cluster.declared(0);
        let mut child = Command::new(std::env::current_exe()?)
            .args([kind, member.name.as_str()])
            .args([member.client_url.to_string(), member.peer_url.to_string()])
            .arg(cluster.dir().join("store"))
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let lines = BufReader::new(child.stdout.take().ok_or("no output")?).lines();
        Ok(Self { pid: child.id().ok_or("the recorder has ended")?, lines, _child: child })
    }

    pub(crate) async fn next_number(&mut self) -> Result<u64, Failure> {
        Ok(self.lines.next_line().await?.ok_or("the recorder has ended")?.parse()?)
    }
}

/// Prints the revision of each proof.
pub(crate) async fn record(arguments: &[String]) -> Result<(), Failure> {
    let mut tasks = JoinSet::new();
    let mut state = spawn(arguments, &mut tasks)?;
    loop {
        println!("{}", next_proof(&mut state).await?);
    }
}

/// Prints the memory of one more recorder with its client, in KiB.
pub(crate) async fn idle(arguments: &[String]) -> Result<(), Failure> {
    let mut tasks = JoinSet::new();
    let mut state = spawn(arguments, &mut tasks)?;
    next_proof(&mut state).await?;
    let before = peak_kib()?;
    for _ in 0..IDLE_RECORDERS {
        state = spawn(arguments, &mut tasks)?;
        next_proof(&mut state).await?;
    }
    next_proof(&mut state).await?;
    println!("{}", (peak_kib()? - before) / IDLE_RECORDERS);
    Ok(())
}

fn spawn(arguments: &[String], tasks: &mut JoinSet<()>) -> Result<Receiver<State>, Failure> {
    let [name, client_url, peer_url, store] = arguments else {
        return Err("four arguments are needed".into());
    };
    let topology = Topology::new([TopologyMember::parse(name, client_url, peer_url)?])?;
    let client = Client::new(topology, ClientOptions::default())?;
    let recorder = Recorder::new(open(store.as_ref())?, CLUSTER, client);
    let state = recorder.subscribe();
    tasks.spawn(recorder.run(CancellationToken::new()));
    Ok(state)
}

async fn next_proof(state: &mut Receiver<State>) -> Result<u64, Failure> {
    state.changed().await?;
    let State { revision, problem, .. } = state.borrow_and_update().clone();
    problem.map_or(Ok(revision), |error| Err(error.into()))
}
