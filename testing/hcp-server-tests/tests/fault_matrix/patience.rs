//! Rows in which the member's data are good, and the executor must be patient.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use hcp_etcd::diagnosis::{MemberDiagnosis, MemberState};
use hcp_etcd::health::ProcessObservation;
use hcp_etcd::recovery::{
    Action, ControlAction, ControlError, Depth, Executor, MemberControl, Outcome, Progress,
    Replaceable, Step,
};
use hcp_etcd::{Client, Clock, Diagnosis, MemberName, SystemClock, Topology, TopologyMember};
use hcp_testkit::EtcdCluster;
use hcp_testkit::process::LocalMembers;
use jiff::{SignedDuration, Timestamp};
use tokio_util::sync::CancellationToken;

use crate::arena::{Arena, Failure, PATIENCE, Shown, connect, policy, push, summary};
use crate::rows::{End, Who, ends, remove, until};

/// Half of a certificate rotation is written. etcd exits at each start, until the other half is there.
pub(crate) async fn half_rotated() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let cluster = &arena.cluster;
    let member = cluster.follower().await?;
    let pki = cluster.pki().ok_or("the cluster has TLS")?;
    let new = pki.server_cert("rotated", cluster.name(member).as_str())?;
    let mut args = cluster.attach_config().members[member].args.iter();
    let key = args.find_map(|arg| arg.strip_prefix("--key-file=")).ok_or("no key")?.to_owned();
    let old = fs::read(&key)?;
    fs::copy(&new.key, &key)?;
    cluster.restart(member).await?;
    cluster.wait_ended(member, PATIENCE).await?;
    let outcome = arena.recover().await?;
    End::Refused("keeps-exiting").check(&outcome)?;
    let refused = arena.shown.end.clone();
    let starts = arena.cluster.log(member)?.matches("\"Starting etcd\"").count();
    // These are the first start, our restart, and those of the executor after 1, 2, 4 … seconds.
    if starts > 6 {
        return Err(format!("{starts} starts").into());
    }
    fs::write(&key, old)?;
    let outcome = arena.recover().await?;
    End::Kept.check(&outcome)?;
    arena.shown.end = format!("{refused}; once mended: {}", arena.shown.end);
    arena.account().await
}

/// The data volume is mounted some time after the process should have started.
pub(crate) async fn late_volume() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let cluster = &arena.cluster;
    let member = cluster.follower().await?;
    cluster.control().stop(cluster.name(member)).await?;
    let (volume, elsewhere) =
        (cluster.data_dir(member).to_owned(), cluster.dir().join("unmounted"));
    fs::rename(&volume, &elsewhere)?;
    for _ in 0..3 {
        let turn = arena.executor.turn(Depth::Status, |_| {}).await;
        if turn.acted {
            return Err(format!("did not wait: {}", turn.plan).into());
        }
        arena.shown.diagnosis = vec![("wait-until", summary(&turn.diagnosis))];
    }
    fs::rename(&elsewhere, &volume)?;
    ends(arena, End::Kept).await
}

/// The member serves everybody, but we cannot reach it.
pub(crate) async fn out_of_our_sight(who: Who) -> Result<Shown, Failure> {
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let member = who.of(&cluster).await?;
    let mut members = cluster.topology().members().to_vec();
    let TopologyMember { name, peer_url, .. } = &members[member];
    // No process listens there.
    members[member] =
        TopologyMember::parse(name.as_str(), "https://127.0.0.1:1", &peer_url.to_string())?;
    let before = cluster.process(member)?;
    let mut arena = Arena::observing(cluster, Topology::new(members)?)?;
    let outcome = arena.recover().await?;
    End::Refused("fault-is-ours").check(&outcome)?;
    if arena.cluster.process(member)? != before {
        return Err("a healthy member was restarted".into());
    }
    arena.untouched().await
}

/// No member answers us, but all of them run.
pub(crate) async fn nobody_answers() -> Result<Shown, Failure> {
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let members = cluster.topology().members().iter().zip(1..).map(|(member, port)| {
        let nowhere = format!("https://127.0.0.1:{port}");
        TopologyMember::parse(member.name.as_str(), &nowhere, &member.peer_url.to_string())
    });
    let topology = Topology::new(members.collect::<Result<Vec<_>, _>>()?)?;
    let mut arena = Arena::observing(cluster, topology)?;
    let outcome = arena.recover().await?;
    End::Refused("no-witness").check(&outcome)?;
    let diagnosis = arena.look().await?.to_string();
    if !diagnosis.contains("0 of 3 voters healthy, quorum 2") {
        return Err(diagnosis.into());
    }
    arena.untouched().await
}

/// A clock that is an hour ahead.
#[derive(Debug)]
struct AnHourLater;

impl Clock for AnHourLater {
    fn now(&self) -> Timestamp {
        SystemClock.now() + SignedDuration::from_hours(1)
    }
}

/// The history is saved while a member fails, and is loaded an hour later, when one probe is lost.
pub(crate) async fn old_history() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let member = arena.cluster.follower().await?;
    arena.cluster.stop(member)?;
    arena.look().await?;
    let cluster = &arena.cluster;
    let client = connect(cluster.topology().clone(), cluster.client_tls())?;
    let snapshots = cluster.dir().join("snapshots");
    let mut later = Executor::new(
        client.with_clock(Arc::new(AnHourLater)),
        cluster.control().clone(),
        snapshots,
    )
    .with_clock(Arc::new(AnHourLater))
    .with_policy(policy());
    let turn = later.turn(Depth::Status, |_| {}).await;
    if turn.acted || !matches!(turn.plan.action, Action::WaitUntil(_)) {
        return Err(format!("one lost probe was enough: {}", turn.plan).into());
    }
    arena.shown.diagnosis = vec![("wait-until", summary(&turn.diagnosis))];
    cluster.cont(member)?;
    drop(later);
    ends(arena, End::Kept).await
}

/// A supervisor that fails for one member.
#[derive(Debug)]
struct Fails {
    members: LocalMembers,
    of: MemberName,
    how: Failing,
}

#[derive(Debug, PartialEq)]
enum Failing {
    /// The supervisor answers no question about the member.
    Hangs,
    /// The machine of the member is dead, so it cannot be started.
    Dead,
}

impl MemberControl for Fails {
    async fn inspect(&self, member: &MemberName) -> Result<ProcessObservation, ControlError> {
        if *member == self.of && self.how == Failing::Hangs {
            std::future::pending::<()>().await;
        }
        self.members.inspect(member).await
    }

    async fn restart(
        &self,
        member: &MemberName,
        seen: &ProcessObservation,
    ) -> Result<(), ControlError> {
        self.members.restart(member, seen).await
    }

    async fn start_fresh(
        &self,
        proof: &Replaceable,
        cluster: &[(MemberName, String)],
    ) -> Result<(), ControlError> {
        if *proof.member() == self.of && self.how == Failing::Dead {
            let problem = "its machine is dead";
            return Err(ControlError::new(ControlAction::StartFresh, self.of.clone(), problem));
        }
        self.members.start_fresh(proof, cluster).await
    }
}

/// The supervisor hangs while a member is dead, and the directory for snapshots cannot be written.
pub(crate) async fn cannot_act() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let member = arena.cluster.follower().await?;
    let cluster = &arena.cluster;
    cluster.kill(member).await?;
    let client = connect(cluster.topology().clone(), cluster.client_tls())?;
    let of = cluster.name(member).clone();
    let hangs = Fails { members: cluster.control().clone(), of, how: Failing::Hangs };
    let file = cluster.dir().join("not-a-directory");
    fs::write(&file, "")?;
    let mut executor = Executor::new(client, hangs, &file).with_policy(policy());
    let turn = executor.turn(Depth::Status, |_| {}).await;
    if !matches!(turn.problem, Some(hcp_etcd::recovery::RecoveryError::Logbook(_))) {
        return Err("the directory was not reported".into());
    }
    fs::remove_file(file)?;
    let problem =
        executor.look(Depth::Status).await.problem.ok_or("the supervisor was not reported")?;
    arena.shown.diagnosis = vec![("wait-until", summary(&turn.diagnosis))];
    drop(executor);
    let outcome = arena.recover().await?;
    End::Kept.check(&outcome)?;
    if !problem.to_string().contains("no answer within") {
        return Err(problem.into());
    }
    arena.shown.end = format!(
        "reported ({}) with the problem; once mended: {}",
        turn.diagnosis.cluster, arena.shown.end
    );
    arena.account().await
}

/// A member is removed and added again, but cannot be started. Then another one loses its data.
pub(crate) async fn dead_machine() -> Result<Shown, Failure> {
    let mut arena = Arena::of(EtcdCluster::builder().members(5)).await?;
    let cluster = &arena.cluster;
    let dead = cluster.follower().await?;
    let other = (dead + 1) % 5;
    let of = cluster.name(dead).clone();
    cluster.wipe_data(dead).await?;
    let client = connect(cluster.topology().clone(), cluster.client_tls())?;
    let control = Fails { members: cluster.control().clone(), of: of.clone(), how: Failing::Dead };
    let directory = cluster.dir().join("snapshots");
    let mut executor =
        Executor::new(client, control, directory).with_policy(policy()).with_deadline(PATIENCE);
    let shown = &mut arena.shown;
    run_until(&mut executor, shown, |seen| is_added(seen, &of)).await?;
    cluster.wipe_data(other).await?;
    let is_replaced = |seen: &Diagnosis| {
        let member = seen.member(cluster.name(other));
        member.is_some_and(|m| m.is_healthy_voter() && !m.history.replaced.is_empty())
    };
    run_until(&mut executor, shown, is_replaced).await?;
    drop(executor);
    shown.actions.push("(machine is back)".to_owned());
    ends(arena, End::Replaced(1)).await
}

/// Returns `true` if the member is in the member list, but could not be started.
fn is_added(seen: &Diagnosis, name: &MemberName) -> bool {
    let is_so = |m: &MemberDiagnosis| m.state == MemberState::Unstarted && m.history.restarts > 0;
    seen.member(name).is_some_and(is_so)
}

/// Runs until a diagnosis is as expected, and records the steps.
async fn run_until(
    executor: &mut Executor<Client, Fails>,
    shown: &mut Shown,
    so: impl Fn(&Diagnosis) -> bool + Sync,
) -> Result<(), Failure> {
    let interrupt = CancellationToken::new();
    let outcome = executor
        .run(&interrupt, |progress| match progress {
            Progress::Decided { diagnosis, .. } if so(diagnosis) => interrupt.cancel(),
            Progress::Begins { step, .. } if **step != Step::CatchUp => {
                push(&mut shown.actions, step.name());
            }
            _ => {}
        })
        .await?;
    if outcome == Outcome::Cancelled { Ok(()) } else { Err(outcome.to_string().into()) }
}

/// A member joins over a link that stays slow until the executor has given up. That takes longer
/// than the time after which a member without traffic is replaced again.
pub(crate) async fn slow_join() -> Result<Shown, Failure> {
    let mut arena = Arena::of(EtcdCluster::builder().members(3).with_peer_proxies()).await?;
    let mut client = arena.cluster.client(0).await?;
    let value = vec![b'x'; 1 << 20];
    for number in 0..60 {
        client.put(format!("large-{number}"), value.clone(), None).await?;
    }
    let member = arena.cluster.follower().await?;
    remove(&arena.cluster, member).await?;
    arena.cluster.wait_ended(member, PATIENCE).await?;
    // A connection then carries at most 1.6 MB a second.
    arena.cluster.proxies()?.delay(member, Duration::from_millis(40));
    let mut impatient = policy();
    impatient.advance_within = Duration::from_secs(15);
    arena.executor = arena.executor.with_policy(impatient);
    End::Refused("join-stalled").check(&arena.recover().await?)?;
    if arena.shown.actions != ["snapshot", "add-learner", "start-fresh"] {
        return Err(format!("did not wait: {:?}", arena.shown.actions).into());
    }
    let refused = arena.shown.end.clone();

    arena.cluster.proxies()?.heal(member);
    let client = connect(arena.cluster.topology().clone(), arena.cluster.client_tls())?;
    until(async || Ok(client.observe(Depth::Status).await.members[member].status.is_ok())).await?;
    End::Kept.check(&arena.recover().await?)?;
    arena.shown.end = format!("{refused}; once healed: {}", arena.shown.end);
    arena.account().await
}

/// The members need a long time to compare their stores, and a new member to copy one. `STORE_MB=1024` makes the store
/// larger.
#[expect(clippy::disallowed_methods, reason = "a test reads its environment")]
pub(crate) async fn large_store() -> Result<Shown, Failure> {
    let megabytes = std::env::var("STORE_MB").map_or(Ok(200), |text| text.parse())?;
    let arena = Arena::new().await?;
    let mut client = arena.cluster.client(0).await?;
    for number in 0..megabytes {
        client.put(format!("large-{number}"), vec![b'x'; 1 << 20], None).await?;
    }
    arena.cluster.wipe_data(arena.cluster.follower().await?).await?;
    ends(arena, End::Replaced(1)).await
}
