//! Kills our own process between every two steps of a recovery, and runs it again.
//!
//! The recovery runs in a child process that aborts itself at the N-th event. Then another child process runs to its
//! end. It can only use what exists outside the first one: the members, the runtime directory of their supervisor, and
//! the snapshot directory.

use std::path::Path;
use std::process::{ExitCode, Stdio};
use std::time::Duration;

use hcp_etcd::recovery::{LogbookFile, LogbookStore, Outcome, Progress};
use hcp_etcd::{Client, ClientOptions, Tls};
use hcp_testkit::{AttachConfig, EtcdCluster};
use tokio_util::sync::CancellationToken;

use crate::arena::{Arena, Failure, PATIENCE, Shown, executor, policy};

const CHILD: &str = "crash-child";

/// Runs the row. Increases N until a recovery ends before its N-th event.
pub(crate) async fn row() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let config = arena.cluster.dir().join("attach.json");
    arena.cluster.attach_config().save(&config)?;
    let mut killed = 0;
    for event in 1.. {
        arena.cluster.wipe_data(event % 3).await?;
        let first = child_run(&config, Some(event)).await?;
        if first == Ended::Finished {
            break;
        }
        killed += 1;
        if child_run(&config, None).await? != Ended::Finished {
            return Err(format!("killed at event {event}, the next run did not finish").into());
        }
        three_voters(&arena.cluster).await?;
    }
    arena.look().await?;
    let outcome = arena.recover().await?;
    if !outcome.is_healthy() || killed < 8 {
        return Err(format!("{killed} crashes, then {outcome:?}").into());
    }
    arena.shown.diagnosis = vec![("replace", String::from("data-lost"))];
    arena.shown.actions = vec!["killed at each event, run again".to_owned()];
    arena.account().await
}

/// Checks that three started voters are left, so that no member was added twice, or removed without need.
async fn three_voters(cluster: &EtcdCluster) -> Result<(), Failure> {
    let list = cluster.client(0).await?.member_list().await?;
    let voters = list.members().iter().filter(|m| !m.is_learner() && !m.name().is_empty());
    match (voters.count(), list.members().len()) {
        (3, 3) => Ok(()),
        (voters, members) => Err(format!("{voters} voters, {members} members").into()),
    }
}

#[derive(PartialEq, Eq)]
enum Ended {
    Finished,
    Killed,
}

async fn child_run(config: &Path, kill_at: Option<usize>) -> Result<Ended, Failure> {
    // The killed process still has the right to act for a while. Take it away, instead of waiting.
    let store = LogbookFile::new(AttachConfig::load(config)?.snapshots_dir);
    let mut logbook = store.load().await?;
    logbook.holder = None;
    store.save(&logbook).await?;
    let mut child = tokio::process::Command::new(std::env::current_exe()?);
    child.arg(CHILD).arg(config).stdout(Stdio::null()).kill_on_drop(true);
    if let Some(event) = kill_at {
        child.arg(event.to_string());
    }
    let run = child.status();
    let status = tokio::time::timeout(PATIENCE, run).await??;
    match (status.code(), kill_at) {
        (Some(0), _) => Ok(Ended::Finished),
        (None, Some(_)) => Ok(Ended::Killed),
        _ => Err(format!("the recovering process ended with {status}").into()),
    }
}

/// Runs the child process. Returns `None` in the parent.
pub(crate) fn child(arguments: &[String]) -> Option<ExitCode> {
    let [name, config, rest @ ..] = arguments else {
        return None;
    };
    if name != CHILD {
        return None;
    }
    let kill_at = rest.first().and_then(|event| event.parse().ok());
    let runtime = tokio::runtime::Runtime::new().ok()?;
    Some(match runtime.block_on(recover(Path::new(config), kill_at)) {
        Ok(outcome) if outcome.is_healthy() => ExitCode::SUCCESS,
        Ok(outcome) => {
            eprintln!("{outcome:#?}");
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    })
}

async fn recover(config: &Path, kill_at: Option<usize>) -> Result<Outcome, Failure> {
    let config = AttachConfig::load(config)?;
    let files = config.client_tls.as_ref().ok_or("the cluster has TLS")?;
    let tls = Tls::from_files(&files.ca, &files.cert, &files.key)?;
    let options = ClientOptions::default().with_tls(tls);
    let client = Client::new(config.topology.clone(), options)?;
    // No member hangs in this row, so a failed one can be replaced at once. A new member needs a long `hung_after`: if
    // etcd loses its first proposal, it is silent for seven seconds.
    let mut policy = policy();
    policy.replace_after = Duration::from_millis(500);
    policy.hung_after = Duration::from_secs(60);
    let executor = executor(client, config.control(), &config.snapshots_dir);
    let mut executor = executor.with_policy(policy);
    let (mut events, never) = (0, CancellationToken::new());
    let run = executor.run(&never, |progress| {
        let counts = matches!(progress, Progress::Begins { .. } | Progress::Done { .. });
        events += usize::from(counts);
        if counts && Some(events) == kill_at {
            std::process::abort();
        }
    });
    Ok(run.await?)
}
