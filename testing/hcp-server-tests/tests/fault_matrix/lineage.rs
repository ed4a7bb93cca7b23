//! Rows in which another cluster answers than before.

use etcd_client::{CompactionOptions, ResponseHeader};
use hcp_testkit::EtcdCluster;
use tokio::process::Command;

use crate::arena::{Arena, Failure, PATIENCE, Shown};
use crate::rows::{End, ends, write_some};

/// Members 1 and 2 lose their volumes, and start again as a cluster of their own, while member 0 is down with all data.
/// Clients write more to the new cluster than they had written to the old one.
pub(crate) async fn born_again(was_seen_before: bool) -> Result<Shown, Failure> {
    let mut arena = Arena::silent(EtcdCluster::builder().members(3)).await?;
    write_some(&arena.cluster, 50).await?;
    if was_seen_before {
        arena.look().await?;
    }
    let cluster = &arena.cluster;
    cluster.control().stop(cluster.name(0)).await?;
    cluster.wipe_data(1).await?;
    cluster.wipe_data(2).await?;
    cluster.start_as_new(1).await?;
    cluster.start_as_new(2).await?;
    cluster.wait_members_healthy(&[1, 2], PATIENCE).await?;
    write_some_through(cluster, 1, 200).await?;
    let refusal = if was_seen_before { "history-lost" } else { "holds-more" };
    let outcome = arena.recover().await?;
    End::Refused(refusal).check(&outcome)?;
    arena.untouched().await
}

/// During a partition, somebody runs `--force-new-cluster` on one member. The other two go on serving.
pub(crate) async fn forced() -> Result<Shown, Failure> {
    let (arena, member) = force_one().await?;
    arena.account_without(member).await
}

/// The network works again. The forced member tells the others that they were removed, and they exit.
pub(crate) async fn forced_and_healed() -> Result<Shown, Failure> {
    let (mut arena, member) = force_one().await?;
    arena.cluster.proxies()?.heal_all();
    for other in (0..3).filter(|other| *other != member) {
        arena.cluster.wait_ended(other, PATIENCE).await?;
    }
    let outcome = arena.recover().await?;
    End::Refused("history-lost").check(&outcome)?;
    arena.untouched().await
}

async fn force_one() -> Result<(Arena, usize), Failure> {
    let mut arena = Arena::silent(EtcdCluster::builder().members(3).with_peer_proxies()).await?;
    let member = arena.cluster.follower().await?;
    // Do not write through this member: no other one will have the writes that it acknowledges after it was forced.
    arena.write_through(&[(member + 1) % 3, (member + 2) % 3]).await?;
    arena.look().await?;
    let cluster = &arena.cluster;
    cluster.proxies()?.isolate(member);
    let name = cluster.name(member);
    cluster.control().stop(name).await?;
    let mut forced = cluster.attach_config().clone();
    forced.members[member].args.push("--force-new-cluster".to_owned());
    forced.control().start(name).await?;
    cluster.wait_healthy(PATIENCE).await?;
    let outcome = arena.recover().await?;
    End::Refused("several-clusters").check(&outcome)?;
    Ok((arena, member))
}

/// Members 0 and 2 acknowledge a write while member 1 is down. Then member 2 returns with an older volume, and serves
/// together with member 1. A compaction removes the history that would reveal this. Only member 0 has the write, and
/// somebody removes that member.
pub(crate) async fn forgotten() -> Result<Shown, Failure> {
    let mut arena = Arena::silent(EtcdCluster::builder().members(3)).await?;
    write_some(&arena.cluster, 50).await?;
    arena.look().await?;
    let cluster = &arena.cluster;
    let control = cluster.control();
    let (volume, copy) = (cluster.data_dir(2).join("member"), cluster.dir().join("yesterday"));
    control.stop(cluster.name(2)).await?;
    let copied = Command::new("cp").arg("-a").args([&volume, &copy]).status().await?;
    assert!(copied.success());
    control.start(cluster.name(2)).await?;
    cluster.wait_healthy(PATIENCE).await?;
    control.stop(cluster.name(1)).await?;
    cluster.client(0).await?.put("secret", "the only copy", None).await?;
    control.stop(cluster.name(0)).await?;
    control.stop(cluster.name(2)).await?;
    // Replace the files in place, as a storage system does.
    for part in ["snap", "wal"] {
        std::fs::remove_dir_all(volume.join(part))?;
        std::fs::rename(copy.join(part), volume.join(part))?;
    }
    control.start(cluster.name(1)).await?;
    control.start(cluster.name(2)).await?;
    cluster.wait_members_healthy(&[1, 2], PATIENCE).await?;
    let mut client = cluster.client(1).await?;
    let mut revision = 0;
    for _ in 0..20 {
        let renewed = client.put("lease", "renewed", None).await?;
        revision = renewed.header().map_or(0, ResponseHeader::revision);
    }
    let physical = CompactionOptions::new().with_physical();
    client.compact(revision, Some(physical)).await?;
    crate::rows::remove(cluster, 0).await?;
    let outcome = arena.recover().await?;
    End::Refused("holds-more").check(&outcome)?;
    arena.account().await
}

/// Somebody restores all members correctly from one snapshot, under a new token. One call then says that this was
/// intended.
pub(crate) async fn restored() -> Result<Shown, Failure> {
    let mut arena = Arena::silent(EtcdCluster::builder().members(3)).await?;
    write_some(&arena.cluster, 50).await?;
    arena.look().await?;
    arena.cluster.replace_by_restored_cluster("restored").await?;
    let outcome = arena.recover().await?;
    End::Refused("history-lost").check(&outcome)?;
    let refused = arena.shown.end.clone();
    arena.executor.accept_cluster().await?;
    let outcome = arena.recover().await?;
    End::Kept.check(&outcome)?;
    arena.shown.end = format!("{refused}; once accepted: {}", arena.shown.end);
    arena.account().await
}

/// A member's data were set aside. They are deleted on request, but only if the healthy cluster contains them.
pub(crate) async fn deleted() -> Result<Shown, Failure> {
    let mut arena = Arena::new().await?;
    // The proof needs an observation from before the fault.
    arena.look().await?;
    let member = arena.cluster.follower().await?;
    crate::rows::remove(&arena.cluster, member).await?;
    arena.cluster.wait_ended(member, PATIENCE).await?;
    let outcome = arena.recover().await?;
    End::Replaced(1).check(&outcome)?;
    let aside = arena.executor.set_aside().await?;
    let [data] = aside.as_slice() else { return Err(format!("{aside:?}").into()) };
    let other = (member + 1) % 3;
    arena.cluster.kill(other).await?;
    if arena.executor.delete(data).await.is_ok() {
        return Err("deleted a copy while the cluster was not healthy".into());
    }
    arena.recover().await?;
    arena.executor.delete(data).await?;
    if !arena.executor.set_aside().await?.is_empty() {
        return Err("the data are still there".into());
    }
    ends(arena, End::Kept).await
}

async fn write_some_through(
    cluster: &EtcdCluster,
    member: usize,
    writes: usize,
) -> Result<(), Failure> {
    let mut client = cluster.client(member).await?;
    for number in 0..writes {
        client.put(format!("new-{number}"), "value", None).await?;
    }
    Ok(())
}
