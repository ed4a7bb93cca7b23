//! Probes of members that are healthy, hang, have no leader, or belong to two clusters.

use std::time::Duration;

use etcd_client::{AlarmAction, AlarmOptions, AlarmType};
use hcp_etcd::health::{Alarm, AlarmKind, ProbeErrorKind};
use hcp_etcd::recovery::Depth;
use hcp_etcd::{
    Client, ClientOptions, ClusterState, DiagnosisPolicy, History, MemberId, Topology,
    TopologyMember, diagnose,
};
use hcp_testkit::{EtcdCluster, eventually};
use serde_json::Value;
use tokio::time::{Instant, timeout};

use crate::grpc::support::{TIMEOUT, client, etcdctl, failures};

#[tokio::test]
async fn a_healthy_probe_says_what_etcdctl_says() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    for i in 0..20 {
        let mut client = cluster.client(i % 3).await.unwrap();
        client.put(format!("key-{i}"), "value", None).await.unwrap();
    }
    let client = client(&cluster);
    let observed = client.observe(Depth::Everyone).await;
    let listed = etcdctl(&cluster, &[0], &["member", "list"]);
    for (i, member) in observed.members.iter().enumerate() {
        assert!(member.read.as_ref().unwrap().position.is_some());
        assert_eq!(member.alarms.as_ref().unwrap(), &[]);
        let status = member.status.as_ref().unwrap();
        let theirs = &etcdctl(&cluster, &[i], &["endpoint", "status"])[0]["Status"];
        assert_eq!(status.cluster_id.get(), theirs["header"]["cluster_id"]);
        assert_eq!(status.member_id.get(), theirs["header"]["member_id"]);
        assert_eq!(status.revision, theirs["header"]["revision"]);
        assert_eq!(status.leader.unwrap().get(), theirs["leader"]);
        assert_eq!(status.raft_term, theirs["raftTerm"]);
        assert_eq!(status.version, theirs["version"]);
        // This answer is newer, and the member may have written to disk in between.
        assert!(status.db_size <= theirs["dbSize"].as_u64().unwrap());
        // The size in use can also shrink between two answers, so ask until both tools agree.
        let agree = async || {
            let observed = client.observe(Depth::Everyone).await;
            let ours = observed.members[i].status.as_ref().unwrap().db_size_in_use;
            let theirs = &etcdctl(&cluster, &[i], &["endpoint", "status"])[0]["Status"];
            (ours == theirs["dbSizeInUse"]).then_some(())
        };
        eventually("the same size in use", Duration::from_secs(60), agree).await.unwrap();
        assert!(!status.is_learner && status.errors.is_empty());
        assert!(status.applied_floor <= status.applied_index);
        assert!(status.applied_index <= theirs["raftAppliedIndex"].as_u64().unwrap());

        let hash = member.hash.as_ref().unwrap().as_ref().unwrap();
        let theirs = &etcdctl(&cluster, &[i], &["endpoint", "hashkv"])[0]["HashKV"];
        assert_eq!(hash.hash, theirs["hash"]);
        assert_eq!(hash.compact_revision, theirs["compact_revision"]);
        assert_eq!(hash.revision, status.revision);

        let list = member.member_list.as_ref().unwrap();
        let theirs = listed["members"].as_array().unwrap();
        assert_eq!(list.len(), theirs.len());
        for theirs in theirs {
            let ours = list.iter().find(|listed| listed.id.get() == theirs["ID"]).unwrap();
            assert_eq!(ours.name, theirs["name"]);
            assert_eq!(Value::from(ours.peer_urls.clone()), theirs["peerURLs"]);
            assert_eq!(Value::from(ours.client_urls.clone()), theirs["clientURLs"]);
        }
    }
}

#[tokio::test]
async fn alarms_are_those_of_alarm_list_through_each_member() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let accused = cluster.member_id(1).await.unwrap();
    let mut raising = cluster.client(0).await.unwrap();
    let mut whose = AlarmOptions::new();
    whose.with_member(accused.get());
    let raised = raising.alarm(AlarmAction::Activate, AlarmType::Nospace, Some(whose)).await;
    raised.unwrap();
    // This alarm accuses nobody, like that of the periodic check in etcd 3.5.7 and newer.
    let raised = raising.alarm(AlarmAction::Activate, AlarmType::Corrupt, None).await;
    raised.unwrap();

    let observed = client(&cluster).observe(Depth::Status).await;
    for (i, member) in observed.members.iter().enumerate() {
        // This call makes sure that the member has applied the alarms, but our probe was made before.
        let theirs = etcdctl(&cluster, &[i], &["alarm", "list"]);
        let mut theirs: Vec<_> = theirs["alarms"].as_array().unwrap().iter().map(alarm).collect();
        let mut ours = member.alarms.clone().unwrap();
        let key = |alarm: &Alarm| (alarm.member_id, alarm.kind.to_string());
        theirs.sort_by_key(key);
        ours.sort_by_key(key);
        assert_eq!(ours, theirs, "{}", member.name);
        assert!(ours.contains(&Alarm::new(MemberId::new(0), AlarmKind::Corrupt)));
        assert_eq!(failures(member), [], "reads go on");
    }
}

fn alarm(theirs: &Value) -> Alarm {
    let member_id = MemberId::new(theirs["memberID"].as_u64().unwrap_or(0));
    let kind = match theirs["alarm"].as_i64() {
        Some(1) => AlarmKind::NoSpace,
        Some(2) => AlarmKind::Corrupt,
        other => unreachable!("alarm {other:?}"),
    };
    Alarm::new(member_id, kind)
}

const SHORT_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns a client for the tests that wait for a timeout.
fn hasty_client(cluster: &EtcdCluster) -> Client {
    let options = cluster.client_options().unwrap().with_timeout(SHORT_TIMEOUT);
    Client::new(cluster.topology().clone(), options).unwrap()
}

#[tokio::test]
async fn a_hung_member_delays_by_its_timeout_and_hides_nothing() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let hung = cluster.follower().await.unwrap();
    let client = hasty_client(&cluster);
    client.observe(Depth::Status).await;
    cluster.stop(hung).unwrap();
    // Use the existing connection, then a new one, and then a client without a connection.
    for client in [client.clone(), client, hasty_client(&cluster)] {
        let observed = timeout(SHORT_TIMEOUT * 10, client.observe(Depth::Everyone)).await.unwrap();
        for (i, member) in observed.members.iter().enumerate() {
            if i == hung {
                assert_eq!(failures(member), [ProbeErrorKind::Timeout; 4]);
                assert_eq!(member.hash, None);
            } else {
                assert_eq!(failures(member), []);
                assert!(member.hash.as_ref().unwrap().is_ok());
            }
        }
    }
    cluster.cont(hung).unwrap();
    cluster.wait_healthy(TIMEOUT).await.unwrap();
    let observed = crate::grpc::support::client(&cluster).observe(Depth::Status).await;
    assert_eq!(failures(&observed.members[hung]), []);
}

#[tokio::test]
async fn a_member_alone_still_tells_what_it_knows() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    cluster.kill(1).await.unwrap();
    cluster.kill(2).await.unwrap();
    let client = client(&cluster);
    let deadline = Instant::now() + TIMEOUT;
    let observed = loop {
        let observed = client.observe(Depth::Everyone).await;
        let status = observed.members[0].status.as_ref().unwrap();
        if status.leader.is_none() {
            break client.observe(Depth::Everyone).await;
        }
        assert!(Instant::now() < deadline, "it still follows {:?}", status.leader);
    };
    let alone = &observed.members[0];
    let read = alone.read.as_ref().unwrap_err();
    assert_eq!(read.kind, ProbeErrorKind::NoLeader, "{read}");
    assert_eq!(alone.member_list.as_ref().unwrap().len(), 3);
    assert_eq!(alone.alarms.as_ref().unwrap(), &[]);
    assert!(alone.hash.as_ref().unwrap().is_ok());
    for dead in &observed.members[1..] {
        assert_eq!(failures(dead), [ProbeErrorKind::ConnectionRefused; 4]);
    }
}

#[tokio::test]
async fn two_clusters_are_hashed_each_at_its_own_revision() {
    let one = EtcdCluster::builder().members(1).plaintext().token("one").start().await.unwrap();
    let other = EtcdCluster::builder().members(1).plaintext().token("other").start().await.unwrap();
    let mut writer = other.client(0).await.unwrap();
    for _ in 0..5 {
        writer.put("key", "value", None).await.unwrap();
    }
    let member = |name, cluster: &EtcdCluster| {
        let declared = cluster.declared(0);
        let (client, peer) = (declared.client_url.to_string(), declared.peer_url.to_string());
        TopologyMember::parse(name, &client, &peer).unwrap()
    };
    let topology = Topology::new([member("etcd-0", &one), member("etcd-1", &other)]).unwrap();
    let client = Client::new(topology, ClientOptions::default().with_timeout(TIMEOUT)).unwrap();
    let observed = client.observe(Depth::Everyone).await;
    let [one, other] = &observed.members[..] else { unreachable!() };
    assert_ne!(one.status.as_ref().unwrap().cluster_id, other.status.as_ref().unwrap().cluster_id);
    for (member, revision) in [(one, 1), (other, 6)] {
        assert_eq!(failures(member), []);
        assert_eq!(member.hash.as_ref().unwrap().as_ref().unwrap().revision, revision);
    }
}

#[tokio::test]
async fn followers_that_cannot_reach_each_other_are_a_risk() {
    let cluster = EtcdCluster::builder().with_peer_proxies().start().await.unwrap();
    let (client, proxies) = (client(&cluster), cluster.proxies().unwrap());
    let becomes = async |depth, state| {
        let is_so = async || {
            let seen = client.observe(depth).await;
            let found = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
            (found.cluster == state && found.quorum.healthy == 3).then_some(())
        };
        eventually("the state", Duration::from_secs(180), is_so).await.unwrap();
    };
    let leader = cluster.leader().await.unwrap();
    let follower = (leader + 1) % 3;
    proxies.isolate(follower);
    proxies.heal(leader);
    becomes(Depth::Followers, ClusterState::AtRisk).await;
    becomes(Depth::Status, ClusterState::AtRisk).await;
    proxies.heal(follower);
    becomes(Depth::Status, ClusterState::Healthy).await;
}

#[tokio::test]
async fn an_idle_member_does_not_repeat_the_hash_of_its_compaction() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let mut etcd = cluster.client(0).await.unwrap();
    etcd.put("key", "value", None).await.unwrap();
    etcd.compact(2, Some(etcd_client::CompactionOptions::new().with_physical())).await.unwrap();
    let mut observed = client(&cluster).observe(Depth::Everyone).await;
    assert_eq!(observed.members.remove(0).hash.unwrap().unwrap().compact_revision, 2);
}

#[tokio::test]
async fn a_compaction_during_a_comparison_is_no_failed_check() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let (client, mut writer) = (client(&cluster), cluster.client(0).await.unwrap());
    // The number of writes moves the compaction through the phases of the probe.
    for writes in 1..=20 {
        let compacting = async {
            let mut revision = 0;
            for _ in 0..writes {
                revision = writer.put("key", "", None).await.unwrap().header().unwrap().revision();
            }
            writer.compact(revision, None).await.unwrap();
        };
        let (found, ()) = tokio::join!(client.diagnose(), compacting);
        assert!(!found.is_unverified(), "{found}");
    }
}
