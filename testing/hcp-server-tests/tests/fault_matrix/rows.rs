//! The rows of the fault matrix. Each makes a fault, and checks how the recovery ends.

use std::pin::Pin;

use etcd_client::{AlarmAction, AlarmOptions, AlarmType};
use hcp_etcd::Topology;
use hcp_etcd::recovery::{Depth, MaintenancePolicy, Outcome, Step};
use hcp_testkit::{EtcdCluster, FlipTarget, TestkitError};
use tokio::time::timeout;

use crate::arena::{
    Arena, Failure, PATIENCE, SECOND_FAULT, Shown, connect, executor, policy, summary,
};
use crate::{crash, lineage, patience};

type Run = fn() -> Pin<Box<dyn Future<Output = Result<Shown, Failure>>>>;

pub(crate) struct Row {
    pub(crate) name: &'static str,
    pub(crate) run: Run,
}

/// The expected end of a row.
pub(crate) enum End {
    /// The cluster is healthy, without a replacement.
    Kept,
    /// The cluster is healthy, after this number of replacements.
    Replaced(usize),
    /// The executor refuses to act, and this rule is among the reasons.
    Refused(&'static str),
}

macro_rules! rows {
    ($($name:literal => $run:expr),* $(,)?) => {
        vec![$(Row { name: $name, run: || Box::pin($run) }),*]
    };
}

/// Returns all rows, in the order of the table.
pub(crate) fn rows() -> Vec<Row> {
    rows! {
        "kill -9, follower" => killed(Who::Follower),
        "kill -9, leader" => killed(Who::Leader),
        "SIGSTOP for a moment, follower" => paused_briefly(Who::Follower),
        "SIGSTOP for a moment, leader" => paused_briefly(Who::Leader),
        "SIGSTOP for good, follower" => paused(Who::Follower),
        "SIGSTOP for good, leader" => paused(Who::Leader),
        "SIGSTOP for good, the only member" => only_one_paused(),
        "stops and goes on again and again (flapping)" => flapping(),
        "wiped data directory, follower" => wiped(Who::Follower),
        "wiped data directory, leader" => wiped(Who::Leader),
        "wiped data directory, restarted (crash loop)" => wiped_and_restarted(),
        "data directory deleted under a running member" => deleted_while_it_runs(),
        "damaged backend page, follower" => flipped(Who::Follower, FlipTarget::BackendPages),
        "damaged backend page, leader" => flipped(Who::Leader, FlipTarget::BackendPages),
        "damaged write-ahead log" => flipped(Who::Follower, FlipTarget::WalMiddle),
        "truncated write-ahead log, follower" => truncated_wal(Who::Follower),
        "truncated write-ahead log, leader" => truncated_wal(Who::Leader),
        "value silently changed, follower" => silently_flipped(Who::Follower),
        "value silently changed, leader" => silently_flipped(Who::Leader),
        "space quota reached (NOSPACE)" => no_space(),
        "accused by a CORRUPT alarm, then wiped" => accused_and_wiped(),
        "isolated from its peers, follower" => isolated(Who::Follower),
        "isolated from its peers, leader" => isolated(Who::Leader),
        "restored into one of three members (split store)" => split(),
        "restored into three clusters of one, equal ids" => three_singles(),
        "one URL leads to another cluster" => foreign_cluster(),
        "the topology gives each member another's URLs, and one dies" => rotated_names(),
        "the member list has a wrong peer URL, and another member is wiped" => wrong_peer_url(),
        "removed behind our back, follower" => removed(Who::Follower),
        "removed behind our back, leader" => removed(Who::Leader),
        "leftover unstarted learner" => leftover(false),
        "leftover unstarted voter" => leftover(true),
        "stuck learner (log lost while joining)" => stuck_learner(),
        "stuck learner (hangs while joining)" => hung_learner(),
        "two of three killed" => several_killed(2),
        "all three killed" => several_killed(3),
        "two of three wiped" => several_wiped(2),
        "all three wiped" => several_wiped(3),
        "one wiped, one killed" => wiped_and_killed(),
        "another member is killed in the middle of a recovery" => second_killed(),
        "another member is wiped in the middle of a recovery" => second_wiped(),
        "two of five wiped" => two_of_five_wiped(),
        "two of three lose their volumes and begin anew, the third is down" => lineage::born_again(true),
        "the same, and nobody has seen the cluster before" => lineage::born_again(false),
        "--force-new-cluster on one member while two others serve" => lineage::forced(),
        "the same, and the network heals" => lineage::forced_and_healed(),
        "a member returns with an old volume, and only a removed one has a write" => lineage::forgotten(),
        "all restored from a backup under a new token" => lineage::restored(),
        "set-aside data are to be deleted" => lineage::deleted(),
        "certificates half rotated: exits at each start" => patience::half_rotated(),
        "data volume mounted late" => patience::late_volume(),
        "cannot be reached by us alone, follower" => patience::out_of_our_sight(Who::Follower),
        "cannot be reached by us alone, leader" => patience::out_of_our_sight(Who::Leader),
        "no member can be reached by us" => patience::nobody_answers(),
        "one lost probe, and a history saved an hour ago during a failure" => patience::old_history(),
        "the supervisor hangs and our directory cannot be written" => patience::cannot_act(),
        "a machine is dead for good, and another of five members is wiped" => patience::dead_machine(),
        "joins over a link that stays slow" => patience::slow_join(),
        "a large store, wiped data directory" => patience::large_store(),
        "we are killed between every two steps" => crash::row(),
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Who {
    Leader,
    Follower,
}

impl Who {
    pub(crate) async fn of(self, cluster: &EtcdCluster) -> Result<usize, Failure> {
        Ok(match self {
            Self::Leader => cluster.leader().await?,
            Self::Follower => cluster.follower().await?,
        })
    }
}

impl End {
    pub(crate) fn check(&self, outcome: &Outcome) -> Result<(), Failure> {
        let as_expected = match (self, outcome) {
            (Self::Kept, Outcome::Healthy(proof)) => proof.replaced.is_empty(),
            (Self::Replaced(times), Outcome::Healthy(proof)) => proof.replaced.len() == *times,
            (Self::Refused(rule), Outcome::Refused(plan)) => {
                plan.reasons.iter().any(|reason| reason.rule() == *rule)
            }
            _ => false,
        };
        if as_expected { Ok(()) } else { Err(format!("ended otherwise: {outcome:#?}").into()) }
    }
}

pub(crate) async fn ends(mut arena: Arena, end: End) -> Result<Shown, Failure> {
    let outcome = arena.recover().await?;
    end.check(&outcome)?;
    match outcome {
        Outcome::Healthy(_) => arena.account().await,
        _ if arena.look().await?.is_quorum_proved() => arena.account().await,
        _ => arena.untouched().await,
    }
}

async fn killed(who: Who) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    arena.cluster.kill(who.of(&arena.cluster).await?).await?;
    ends(arena, End::Kept).await
}

async fn paused(who: Who) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    arena.cluster.stop(who.of(&arena.cluster).await?)?;
    ends(arena, End::Kept).await
}

async fn only_one_paused() -> Result<Shown, Failure> {
    let mut arena = Arena::of(EtcdCluster::builder().members(1)).await?;
    // A member that has never answered us may only be out of our reach.
    arena.look().await?;
    arena.cluster.stop(0)?;
    ends(arena, End::Kept).await
}

async fn paused_briefly(who: Who) -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let member = who.of(&arena.cluster).await?;
    arena.cluster.stop(member)?;
    let stopped = arena.look().await?;
    arena.shown.diagnosis = vec![("wait-until", summary(&stopped))];
    arena.cluster.cont(member)?;
    ends(arena, End::Kept).await
}

async fn flapping() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let member = arena.cluster.follower().await?;
    for _ in 0..3 {
        arena.cluster.stop(member)?;
        let stopped = arena.look().await?;
        arena.shown.diagnosis = vec![("wait-until", summary(&stopped))];
        arena.cluster.cont(member)?;
        arena.cluster.wait_healthy(PATIENCE).await?;
        arena.look().await?;
    }
    ends(arena, End::Kept).await
}

async fn wiped(who: Who) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    arena.cluster.wipe_data(who.of(&arena.cluster).await?).await?;
    ends(arena, End::Replaced(1)).await
}

async fn wiped_and_restarted() -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let member = arena.cluster.follower().await?;
    // The member crashes at the leader's first heartbeat. Rarely, it gets the log before that, and catches up.
    for _ in 0..10 {
        arena.cluster.wipe_data(member).await?;
        // After the leader has found the member unreachable, the leader sends only heartbeats.
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        arena.cluster.start_joining(member).await?;
        if arena.cluster.wait_ended(member, std::time::Duration::from_secs(20)).await.is_ok() {
            return ends(arena, End::Replaced(1)).await;
        }
    }
    Err("the wiped member does not crash".into())
}

/// The member continues to serve with files that were deleted from all directories.
async fn deleted_while_it_runs() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    let member = arena.cluster.follower().await?;
    std::fs::remove_dir_all(arena.cluster.data_dir(member))?;
    let notices = async { while !arena.executor.look(Depth::Status).await.plan.is_refusal() {} };
    timeout(PATIENCE, notices).await?;
    let outcome = arena.recover().await?;
    End::Refused("supervisor-mistaken").check(&outcome)?;
    let refused = arena.shown.end.clone();
    arena.cluster.kill(member).await?;
    let outcome = arena.recover().await?;
    End::Replaced(1).check(&outcome)?;
    arena.shown.end = format!("{refused}; once it has ended: {}", arena.shown.end);
    arena.account().await
}

async fn flipped(who: Who, target: FlipTarget) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let member = who.of(&arena.cluster).await?;
    arena.cluster.flip_bytes(member, target).await?;
    ends(arena, End::Replaced(1)).await
}

async fn truncated_wal(who: Who) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    arena.cluster.truncate_wal(who.of(&arena.cluster).await?).await?;
    ends(arena, End::Replaced(1)).await
}

/// Changes a value in one store. The member must be up again before the executor observes it, because every probe must
/// succeed.
async fn silently_flipped(who: Who) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let marker = b"a value nobody will write again";
    let mut client = arena.cluster.client(0).await?;
    client.put("marker", marker.as_slice(), None).await?;
    let member = who.of(&arena.cluster).await?;
    let target = FlipTarget::Value(marker.to_vec());
    arena.cluster.flip_bytes(member, target).await?;
    arena.cluster.restart(member).await?;
    arena.cluster.wait_healthy(PATIENCE).await?;
    if matches!(who, Who::Leader) {
        lead(&arena.cluster, member).await?;
    }
    ends(arena, End::Replaced(1)).await
}

/// etcd refuses all writes because of a bad store. Then this store is lost.
async fn accused_and_wiped() -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let member = arena.cluster.follower().await?;
    let mut accused = AlarmOptions::new();
    accused.with_member(arena.cluster.member_id(member).await?.get());
    let mut client = arena.cluster.client((member + 1) % 3).await?;
    client.alarm(AlarmAction::Activate, AlarmType::Corrupt, Some(accused)).await?;
    arena.cluster.wipe_data(member).await?;
    ends(arena, End::Replaced(1)).await
}

async fn no_space() -> Result<Shown, Failure> {
    let builder = EtcdCluster::builder().members(3).quota_bytes(16 * 1024 * 1024);
    let mut arena = Arena::silent(builder).await?;
    arena.cluster.fill_quota().await?;
    let outcome = arena.recover().await?;
    End::Refused("space-exhausted").check(&outcome)?;
    let refused = arena.shown.end.clone();
    let mut policy = policy();
    policy.maintenance = Some(MaintenancePolicy::default());
    let client = connect(arena.cluster.topology().clone(), arena.cluster.client_tls())?;
    let snapshots = arena.cluster.dir().join("snapshots");
    let control = arena.cluster.control().clone();
    arena.executor = executor(client, control, &snapshots).with_policy(policy);
    let outcome = arena.recover().await?;
    End::Kept.check(&outcome)?;
    write_some(&arena.cluster, 1).await?;
    arena.shown.end = format!("{refused}; with maintenance: {}", arena.shown.end);
    arena.account().await
}

async fn isolated(who: Who) -> Result<Shown, Failure> {
    let mut arena = Arena::of(EtcdCluster::builder().members(3).with_peer_proxies()).await?;
    let member = who.of(&arena.cluster).await?;
    arena.cluster.proxies()?.isolate(member);
    until(async || Ok(arena.cluster.leader_seen_by(member).await?.is_none())).await?;
    // An election may take long on a busy machine.
    let others = [(member + 1) % 3, (member + 2) % 3];
    arena.cluster.wait_members_healthy(&others, PATIENCE).await?;
    let outcome = arena.recover().await?;
    End::Refused("cut-off").check(&outcome)?;
    let refused = arena.shown.end.clone();
    arena.cluster.proxies()?.heal_all();
    arena.cluster.wait_healthy(PATIENCE).await?;
    let outcome = arena.recover().await?;
    End::Kept.check(&outcome)?;
    arena.shown.end = format!("{refused}; once healed: {}", arena.shown.end);
    arena.account().await
}

async fn split() -> Result<Shown, Failure> {
    let arena = Arena::silent(EtcdCluster::builder().members(3)).await?;
    write_some(&arena.cluster, 50).await?;
    arena.cluster.split_by_one_member_restore().await?;
    ends(arena, End::Refused("stores-differ")).await
}

async fn three_singles() -> Result<Shown, Failure> {
    let arena = Arena::silent(EtcdCluster::builder().members(3)).await?;
    write_some(&arena.cluster, 50).await?;
    arena.cluster.three_singles().await?;
    ends(arena, End::Refused("foreign-member")).await
}

async fn foreign_cluster() -> Result<Shown, Failure> {
    // With TLS, the other cluster's CA would reveal the mistake earlier.
    let ours = EtcdCluster::builder().members(3).plaintext().start().await?;
    let other = EtcdCluster::builder().members(1).plaintext().start().await?;
    let mut members = ours.topology().members().to_vec();
    members[2].client_url = other.declared(0).client_url.clone();
    let mut arena = Arena::observing(ours, Topology::new(members)?)?;
    let outcome = arena.recover().await?;
    End::Refused("foreign-member").check(&outcome)?;
    drop(other);
    arena.untouched().await
}

async fn rotated_names() -> Result<Shown, Failure> {
    let cluster = EtcdCluster::builder().members(3).start().await?;
    let mut members = cluster.topology().members().to_vec();
    for (index, member) in members.iter_mut().enumerate() {
        let other = cluster.declared((index + 1) % 3);
        (member.client_url, member.peer_url) = (other.client_url.clone(), other.peer_url.clone());
    }
    cluster.kill(0).await?;
    let mut arena = Arena::observing(cluster, Topology::new(members)?)?;
    let outcome = arena.recover().await?;
    End::Refused("undeclared-member").check(&outcome)?;
    arena.untouched().await
}

async fn removed(who: Who) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let member = who.of(&arena.cluster).await?;
    remove(&arena.cluster, member).await?;
    arena.cluster.wait_ended(member, PATIENCE).await?;
    ends(arena, End::Replaced(1)).await
}

async fn leftover(voter: bool) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let member = arena.cluster.follower().await?;
    remove(&arena.cluster, member).await?;
    arena.cluster.wait_ended(member, PATIENCE).await?;
    if voter {
        arena.cluster.member_add_voter(member).await?;
    } else {
        arena.cluster.member_add_learner(member).await?;
    }
    ends(arena, End::Replaced(1)).await
}

/// If a learner has lost the part of the log that it had received, it can never start again with its id.
async fn stuck_learner() -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let member = join_as_learner(&arena.cluster).await?;
    arena.cluster.wipe_data(member).await?;
    ends(arena, End::Replaced(1)).await
}

async fn hung_learner() -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let member = join_as_learner(&arena.cluster).await?;
    arena.cluster.stop(member)?;
    ends(arena, End::Kept).await
}

async fn join_as_learner(cluster: &EtcdCluster) -> Result<usize, Failure> {
    let member = cluster.follower().await?;
    remove(cluster, member).await?;
    cluster.wait_ended(member, PATIENCE).await?;
    cluster.wipe_data(member).await?;
    cluster.member_add_learner(member).await?;
    cluster.start_joining(member).await?;
    until(async || Ok(cluster.client(member).await?.status().await.is_ok())).await?;
    Ok(member)
}

async fn several_killed(members: usize) -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    for member in 0..members {
        arena.cluster.kill(member).await?;
    }
    ends(arena, End::Kept).await
}

async fn several_wiped(members: usize) -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    // Without an observation of the healthy cluster, three empty members look like a cluster that was never formed.
    arena.look().await?;
    for member in 0..members {
        arena.cluster.wipe_data(member).await?;
    }
    ends(arena, End::Refused("data-lost-beyond-quorum")).await
}

async fn wiped_and_killed() -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    arena.cluster.wipe_data(0).await?;
    arena.cluster.kill(1).await?;
    ends(arena, End::Replaced(1)).await
}

async fn second_killed() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    arena.cluster.wipe_data(0).await?;
    let kill = async |cluster: &EtcdCluster| Ok(cluster.kill(1).await?);
    let outcome = arena.recover_with(kill, |step| *step == Step::StartFresh).await?;
    End::Replaced(1).check(&outcome)?;
    arena.account().await
}

async fn second_wiped() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    arena.cluster.wipe_data(0).await?;
    let wipe = async |cluster: &EtcdCluster| Ok(cluster.wipe_data(1).await?);
    let outcome = arena.recover_with(wipe, |step| *step == Step::StartFresh).await?;
    End::Refused("data-lost-beyond-quorum").check(&outcome)?;
    match arena.shown.actions.last().map(String::as_str) {
        Some(SECOND_FAULT) => Ok(arena.shown),
        _ => Err(format!("went on without a quorum: {:?}", arena.shown.actions).into()),
    }
}

/// etcd would remove the wiped member, but then add none, because the others cannot connect to the member with the
/// wrong URL.
async fn wrong_peer_url() -> Result<Shown, Failure> {
    let arena = Arena::new().await?;
    let cluster = &arena.cluster;
    let wiped = cluster.follower().await?;
    let wrong = (0..3).find(|member| *member != wiped).ok_or("three members")?;
    let id = cluster.member_id(wrong).await?.get();
    cluster.client(wrong).await?.member_update(id, ["https://127.0.0.1:1".to_owned()]).await?;
    cluster.restart(wrong).await?;
    cluster.wait_healthy(PATIENCE).await?;
    cluster.wipe_data(wiped).await?;
    ends(arena, End::Refused("voter-disconnected")).await
}

async fn two_of_five_wiped() -> Result<Shown, Failure> {
    let arena = Arena::of(EtcdCluster::builder().members(5)).await?;
    arena.cluster.wipe_data(1).await?;
    arena.cluster.wipe_data(3).await?;
    ends(arena, End::Replaced(2)).await
}

/// Removes a member without the executor. etcd refuses this while a member has been connected for less than 5 s.
pub(crate) async fn remove(cluster: &EtcdCluster, member: usize) -> Result<(), Failure> {
    until(async || {
        // If a leader removes itself, its answer may be lost. So the member list decides.
        let _ = cluster.member_remove(member).await;
        Ok(matches!(cluster.member_id(member).await, Err(TestkitError::Unexpected(_))))
    })
    .await
}

pub(crate) async fn write_some(cluster: &EtcdCluster, writes: usize) -> Result<(), Failure> {
    let mut client = cluster.client(0).await?;
    for number in 0..writes {
        client.put(format!("key-{number}"), "value", None).await?;
    }
    Ok(())
}

/// Makes a member the leader.
async fn lead(cluster: &EtcdCluster, member: usize) -> Result<(), Failure> {
    let id = cluster.member_id(member).await?.get();
    until(async || {
        let leader = cluster.leader().await?;
        if leader != member {
            cluster.client(leader).await?.move_leader(id).await?;
        }
        Ok(leader == member)
    })
    .await
}

/// Calls `so` again and again until it returns `true`.
pub(crate) async fn until(so: impl AsyncFn() -> Result<bool, Failure>) -> Result<(), Failure> {
    let asking = async {
        while !so().await.unwrap_or(false) {
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
    };
    Ok(timeout(PATIENCE, asking).await?)
}
