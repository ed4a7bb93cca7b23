//! [`Reason`]: the reasons of a plan, with their numbers.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::counted::counted;
use crate::diagnosis::{
    ClusterState, Diagnosis, Evidence, FailedCheck, LostHistory, MemberState, Stores,
};
use crate::health::bytes;
use crate::health::{ExitCause, ProbeErrorKind, Space};
use crate::time::whole_seconds;
use crate::topology::{MemberId, MemberName};

/// A reason of a plan. `Display` describes it in words, with the remedy. [`rule`](Self::rule) returns its name for
/// programs.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "rule")]
pub enum Reason {
    /// Every declared member is a healthy voter.
    AllHealthy {
        /// The number of members that may still fail.
        tolerance: i64,
    },
    /// A member is in this state.
    MemberFailed {
        /// The member.
        member: MemberName,
        /// The member's state.
        state: MemberState,
    },
    /// A member still has time to recover by itself.
    Grace {
        /// The member.
        member: MemberName,
        /// The problem.
        state: MemberState,
        /// The end of this time.
        until: Timestamp,
    },
    /// Without this member, the others have a quorum.
    QuorumWithout {
        /// The member.
        member: MemberName,
        /// The number of healthy voters among the others.
        healthy: usize,
        /// The number of voters after the removal.
        voters: usize,
        /// The number of voters that must answer.
        quorum: usize,
    },
    /// Without this member, the others would have too few healthy voters for a quorum.
    NoQuorumWithout {
        /// The member.
        member: MemberName,
        /// The number of healthy voters among the others.
        healthy: usize,
        /// The number of voters after the removal.
        voters: usize,
        /// The number of voters that must answer.
        quorum: usize,
    },
    /// A read proves a quorum, but we see fewer healthy voters. So others vote that we cannot see.
    UnseenVoters {
        /// The number of voters that are proved to be healthy.
        healthy: usize,
        /// The size of a quorum.
        quorum: usize,
    },
    /// No linearizable read succeeds.
    QuorumLost {
        /// The time since which reads fail.
        since: Timestamp,
    },
    /// Too few voters still have their data.
    DataLostBeyondQuorum {
        /// The number of voters whose data are not known to be bad.
        intact: usize,
        /// The number of voters.
        voters: usize,
        /// The number of voters that are needed.
        quorum: usize,
    },
    /// Members run with their data, but do not elect a leader.
    NoElection {
        /// The time since which reads fail.
        since: Timestamp,
    },
    /// Members hold different data, and no majority can be trusted: either none agrees, or another member has more.
    /// A person decides, and calls `Executor::accept_cluster`.
    StoresDiffer,
    /// The members of one declared cluster form several clusters.
    SeveralClusters,
    /// Two endpoints answer as the same member.
    SameMember {
        /// The first member.
        member: MemberName,
        /// The second member.
        other: MemberName,
    },
    /// The cluster that answers lacks data that it had before. `Executor::accept_cluster`
    /// gives them up.
    HistoryLost {
        /// The evidence.
        how: LostHistory,
    },
    /// The data of a member contain something that the cluster lacks. `Executor::accept_cluster`
    /// gives it up.
    HoldsMore {
        /// The member.
        member: MemberName,
    },
    /// Nobody has seen this member serve in this cluster, and its data cannot be compared.
    /// `Executor::accept_cluster` gives them up.
    NeverSeen {
        /// The member.
        member: MemberName,
    },
    /// A member belongs to another cluster.
    ForeignMember {
        /// The member.
        member: MemberName,
    },
    /// The topology lacks a member, or another member answers at a declared URL.
    UndeclaredMember {
        /// The member.
        member: MemberName,
        /// The id, if the member is not declared.
        id: Option<MemberId>,
    },
    /// The fault is on our side, so the state of the member is unknown.
    FaultIsOurs {
        /// The member.
        member: MemberName,
        /// The fault, or `None` if the supervisor or the other members hear this one, and only we cannot reach it.
        #[serde(default)]
        kind: Option<ProbeErrorKind>,
    },
    /// No other member can tell if this one takes part.
    NoWitness {
        /// The member.
        member: MemberName,
    },
    /// The supervisor does not report anything about the member.
    NoSupervisor {
        /// The member.
        member: MemberName,
    },
    /// The supervisor says that a member does not run, or has no data, but the member serves.
    SupervisorMistaken {
        /// The member.
        member: MemberName,
    },
    /// The process exits again and again, although nothing shows that its data are the cause.
    KeepsExiting {
        /// The member.
        member: MemberName,
        /// The number of exits in a row.
        exits: u32,
        /// The cause, according to the last log lines.
        cause: ExitCause,
    },
    /// The process does not run, and its supervisor does not start it.
    NotStarted {
        /// The member.
        member: MemberName,
    },
    /// The member was replaced before, and has failed again.
    ReplacedTooOften {
        /// The member.
        member: MemberName,
        /// The number of replacements within six hours.
        times: u32,
    },
    /// Another member is joining, and members join one at a time.
    AnotherJoins {
        /// The other member.
        member: MemberName,
    },
    /// A member was added, but cannot be started, and another one must be replaced.
    MakesWay {
        /// The member that cannot be started.
        member: MemberName,
        /// The member that is replaced first.
        other: MemberName,
    },
    /// A voter with a bad store serves, and a joining member may copy this store.
    WouldCopyBadStore {
        /// The member with the bad store.
        member: MemberName,
    },
    /// A voter is not connected to its peers. Until it is, etcd adds no member.
    VoterDisconnected {
        /// The voter.
        member: MemberName,
    },
    /// The NOSPACE alarm is raised. `Executor::run_maintenance` ends it.
    SpaceExhausted {
        /// The member that the alarm accuses.
        member: Option<MemberName>,
    },
    /// Space can be freed in the database of a member.
    SpaceToFree {
        /// The member.
        member: MemberName,
        /// The size of the database file.
        space: Space,
    },
    /// The CORRUPT alarm is raised, but no member is known to differ.
    CorruptAlarmUnexplained,
    /// A member reports its status, but linearizable reads through it fail.
    ReadsFail {
        /// The member.
        member: MemberName,
    },
    /// The CORRUPT alarm is still raised, although the bad member was replaced.
    CorruptionRepaired,
    /// A member with good data is cut off from its peers.
    CutOff {
        /// The member.
        member: MemberName,
    },
    /// The observation is too old to act on.
    ObservationTooOld {
        /// The time of the observation.
        at: Timestamp,
    },
    /// The members' stores were not compared by content.
    StoresNotCompared,
    /// A recent verified snapshot is missing.
    NoFreshSnapshot,
    /// The cluster is not healthy.
    ClusterNotHealthy {
        /// The state of the cluster.
        state: ClusterState,
    },
    /// The topology lacks a member with this name.
    NoSuchMember {
        /// The name.
        member: MemberName,
    },
    /// The member is the leader.
    IsLeader {
        /// The member.
        member: MemberName,
    },
    /// Maintenance has not freed enough space to end the NOSPACE alarm.
    QuotaTooSmall,
    /// A member serves, but one of its checks has no result, such as the comparison of its data.
    #[non_exhaustive]
    CheckFailed {
        /// The member.
        member: MemberName,
        /// The check, and the cause.
        failure: FailedCheck,
    },
    /// A joining member receives data, but does not advance. Over a slow link, the leader may send
    /// the same entries without end.
    #[non_exhaustive]
    JoinStalled {
        /// The member.
        member: MemberName,
        /// The time since which it has reported no progress.
        since: Timestamp,
    },
}

impl Reason {
    /// Returns the reason why no store can be trusted.
    pub(super) fn split(diagnosis: &Diagnosis) -> Self {
        let twins = diagnosis.members.iter().find_map(|m| match m.evidence.first() {
            Some(Evidence::SameMemberId { other, .. }) => Some((m.name.clone(), other.clone())),
            _ => None,
        });
        // Members that were restored into separate clusters may have the same id, too.
        let has_others = diagnosis.membership.as_ref().is_some_and(|m| m.members.len() > 1);
        match (diagnosis.stores, twins.filter(|_| has_others)) {
            (Stores::NoMajority, _) => Self::StoresDiffer,
            (_, Some((member, other))) => Self::SameMember { member, other },
            _ => Self::SeveralClusters,
        }
    }

    /// Returns the stable name of the rule.
    #[must_use]
    pub const fn rule(&self) -> &'static str {
        match self {
            Self::AllHealthy { .. } => "all-healthy",
            Self::MemberFailed { .. } => "member-failed",
            Self::Grace { .. } => "grace",
            Self::QuorumWithout { .. } => "quorum-without",
            Self::NoQuorumWithout { .. } => "no-quorum-without",
            Self::UnseenVoters { .. } => "unseen-voters",
            Self::QuorumLost { .. } => "quorum-lost",
            Self::DataLostBeyondQuorum { .. } => "data-lost-beyond-quorum",
            Self::NoElection { .. } => "no-election",
            Self::StoresDiffer => "stores-differ",
            Self::SeveralClusters => "several-clusters",
            Self::SameMember { .. } => "same-member",
            Self::HistoryLost { .. } => "history-lost",
            Self::HoldsMore { .. } => "holds-more",
            Self::NeverSeen { .. } => "never-seen",
            Self::ForeignMember { .. } => "foreign-member",
            Self::UndeclaredMember { .. } => "undeclared-member",
            Self::FaultIsOurs { .. } => "fault-is-ours",
            Self::NoWitness { .. } => "no-witness",
            Self::NoSupervisor { .. } => "no-supervisor",
            Self::SupervisorMistaken { .. } => "supervisor-mistaken",
            Self::KeepsExiting { .. } => "keeps-exiting",
            Self::NotStarted { .. } => "not-started",
            Self::ReplacedTooOften { .. } => "replaced-too-often",
            Self::AnotherJoins { .. } => "another-joins",
            Self::MakesWay { .. } => "makes-way",
            Self::WouldCopyBadStore { .. } => "would-copy-bad-store",
            Self::VoterDisconnected { .. } => "voter-disconnected",
            Self::SpaceExhausted { .. } => "space-exhausted",
            Self::SpaceToFree { .. } => "space-to-free",
            Self::CorruptAlarmUnexplained => "corrupt-alarm-unexplained",
            Self::ReadsFail { .. } => "reads-fail",
            Self::CorruptionRepaired => "corruption-repaired",
            Self::CutOff { .. } => "cut-off",
            Self::ObservationTooOld { .. } => "observation-too-old",
            Self::StoresNotCompared => "stores-not-compared",
            Self::NoFreshSnapshot => "no-fresh-snapshot",
            Self::ClusterNotHealthy { .. } => "cluster-not-healthy",
            Self::NoSuchMember { .. } => "no-such-member",
            Self::IsLeader { .. } => "is-leader",
            Self::QuotaTooSmall => "quota-too-small",
            Self::CheckFailed { .. } => "check-failed",
            Self::JoinStalled { .. } => "join-stalled",
        }
    }
}

impl fmt::Display for Reason {
    #[expect(clippy::too_many_lines, reason = "a table: one sentence for each rule")]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AllHealthy { tolerance } => {
                write!(f, "all members are healthy, and the cluster tolerates the failure of \
                    {tolerance} of them")
            }
            Self::MemberFailed { member, state } => write!(f, "{member} is {state}"),
            Self::Grace { member, state, until } => {
                write!(f, "{member} is {state}; waiting for it until {}", whole_seconds(*until))
            }
            Self::QuorumWithout { member, healthy, voters, quorum } => write!(
                f,
                "without {member}, {healthy} of {voters} voters are healthy, and the quorum is {quorum}"
            ),
            Self::NoQuorumWithout { member, healthy, voters, quorum } => write!(
                f,
                "replacing {member} means removing it first; then only {healthy} of the {voters} \
                 other voters would be healthy, and the quorum is {quorum}: first repair the \
                 other voters that are not shown as healthy"
            ),
            Self::UnseenVoters { healthy, quorum } => write!(
                f,
                "etcd has a quorum, which needs {quorum} voters, but this program sees only \
                 {healthy} as healthy: check the network from this program to the other members"
            ),
            Self::QuorumLost { since } => {
                write!(f, "no linearizable read has succeeded since {}", whole_seconds(*since))
            }
            Self::DataLostBeyondQuorum { intact, voters, quorum } => write!(
                f,
                "only {intact} of {voters} voters have their data, and the quorum is {quorum}: \
                 restore all members from one snapshot{}",
                if *intact == 0 {
                    ""
                } else {
                    ". Save the data that are left first, as they may be newer than any backup: \
                     `etcdctl snapshot save` works without a quorum"
                }
            ),
            Self::NoElection { since } => write!(
                f,
                "the members have no working leader since {}: check their disks, and the network between their peer URLs",
                whole_seconds(*since)
            ),
            Self::StoresDiffer => f.write_str(
                "members hold different data, and no majority can be trusted: stop all writers, keep \
                 every data directory, find out which members have the right data; then stop the other \
                 members. If the good members form a quorum, accept the cluster as it is (its current \
                 data then counts as correct); otherwise restore a backup",
            ),
            Self::SeveralClusters => f.write_str(
                "the members form several clusters that all accept writes: stop all writers, keep \
                 every data directory, and decide which of these clusters has the data that you \
                 want to keep; this program does not choose one",
            ),
            Self::SameMember { member, other } => write!(
                f,
                "{member} and {other} answer as one and the same member: correct their client \
                 URLs, or, if one of them runs on a copy of the other's data, stop that member at \
                 once"
            ),
            Self::HistoryLost { how: how @ LostHistory::Overwritten } => {
                write!(f, "{how}: restore a backup, or check the data and accept the cluster as it is (its current data then counts as correct)")
            }
            Self::HistoryLost { how } => write!(
                f,
                "{how}: keep every data directory; if this is an intended restore, accept the cluster as it is (its current data then counts as correct); otherwise find the cause, and restore a backup if data are missing"
            ),
            Self::HoldsMore { member } => write!(
                f,
                "the old data of {member} may hold writes that the cluster lacks, so they are \
                 left as they are: check whether etcd's clients miss any recent writes. To allow \
                 a replacement without those writes, accept the cluster as it is (its current \
                 data then counts as correct); if a repair has already set these data aside, and you \
                 do not need them, delete them by hand"
            ),
            Self::NeverSeen { member } => write!(
                f,
                "this program has never seen {member} serve requests in this cluster, and has not compared its data \
                 with the cluster's, so it does not replace them: start the member by hand (get its pod or service \
                 running) if you know that its data belong to this cluster. Otherwise, if the running members have \
                 the right data, accept the cluster as it is (its current data then counts as correct)"
            ),
            Self::ForeignMember { member } => write!(
                f,
                "{member} belongs to another cluster: check its client URL; its data are not touched"
            ),
            Self::UndeclaredMember { member, id: Some(id) } => write!(
                f,
                "member {member} is in etcd's member list, but is not in the topology (the pods of \
                 the StatefulSet, or the hosts that you have listed): if it belongs to the cluster, \
                 scale the StatefulSet back up, or list its host too. Only if it is a leftover that no longer runs, run \
                 `etcdctl member remove {id}`. That command needs a quorum; if there is no quorum, \
                 start {member} or the failed members, or restore all members from one snapshot"
            ),
            Self::UndeclaredMember { member, id: None } => write!(
                f,
                "another member answers at the client URL of {member}: check where that URL \
                 leads, and correct the URL (on Kubernetes, in the StatefulSet) or its DNS name. \
                 If it does lead to {member}, then {member} runs on the other member's data: stop \
                 {member} at once"
            ),
            Self::FaultIsOurs { member, kind: Some(kind) } => {
                write!(f, "{member} cannot be asked: {kind}; {}. This program does not change the member meanwhile", kind.remedy())
            }
            Self::FaultIsOurs { member, kind: None } => write!(
                f,
                "{member} cannot be reached from here, but the other members are connected to it. Either it \
                 hangs, which its log would show, or this program's network, URL, certificates or permissions \
                 are wrong: the member is left alone"
            ),
            Self::NoWitness { member } => write!(
                f,
                "{member} runs and does not answer, and no other member reports whether it is connected: look \
                 at its log, and restart it by hand if it hangs"
            ),
            Self::NoSupervisor { member } => {
                write!(f, "the supervisor reports no state for {member}: check the supervisor (whatever starts and stops the member, such as Kubernetes or systemd); \
                 on Kubernetes, check that the pod {member} exists and that this program may read it, and look at its events")
            }
            Self::SupervisorMistaken { member } => write!(
                f,
                "{member} serves requests, but its supervisor (such as Kubernetes or systemd) shows this \
                 program a stopped member, or one without data: make sure that the pod or process, and the data \
                 directory, belong to the etcd that answers at the member's client URL. If the data were deleted, \
                 they are lost when the member stops: save a snapshot now"
            ),
            Self::KeepsExiting { member, cause: ExitCause::DiskFull, .. } => write!(
                f,
                "{member} does not run, as its disk is full: free space on that disk. Its data \
                 directory may have subdirectories member.old-N, with the data from before a \
                 restore or repair; etcd does not use them, so you can move them to another disk"
            ),
            Self::KeepsExiting { member, exits, cause } => write!(
                f,
                "{member} exited {} ({cause}), and replacing its data may not help: read its log", counted(exits, "time")
            ),
            Self::NotStarted { member } => {
                write!(f, "{member} does not run: check its volume, and what its supervisor (such as Kubernetes or systemd) reports")
            }
            Self::ReplacedTooOften { member, times } => write!(
                f,
                "{member} was replaced {times} times within six hours and failed again: find the cause \
                 in its log, on its disk or on its node"
            ),
            Self::AnotherJoins { member } => write!(f, "{member} is joining; repairs add only one \
                member at a time, so this replacement cannot start while {member} is still \
                joining"),
            Self::MakesWay { member, other } => {
                write!(f, "{member} cannot be started, and blocks the repair of {other}, which has \
                     failed too, because members join one at a time; so the repair removes \
                     {member} for now, replaces {other}, and then adds {member} again")
            }
            Self::WouldCopyBadStore { member } => write!(
                f,
                "the database of {member} is corrupt, and a member that joins may get a copy of \
                 that database: replace {member} first"
            ),
            Self::VoterDisconnected { member } => write!(
                f,
                "{member} is not connected to its peers, and etcd adds no member until it is: \
                 check the network, and its peer URL in `etcdctl member list`"
            ),
            Self::SpaceToFree { member, space } => {
                let (size, in_use) = (bytes(space.size), bytes(space.in_use));
                write!(f, "the database of {member} takes {size} on disk, of which {in_use} are in \
                    use; a defragmentation frees the rest")
            }
            Self::SpaceExhausted { member } => {
                f.write_str("alarm NOSPACE")?;
                if let Some(member) = member {
                    write!(f, " by {member}")?;
                }
                f.write_str(
                    ": compact, defragment each member, then `etcdctl alarm disarm`; or raise the quota",
                )
            }
            Self::CorruptAlarmUnexplained => f.write_str(
                "etcd has the alarm CORRUPT, but no member was found to have different data: \
                 compare the members' hashes at one revision with `etcdctl endpoint hashkv`; if \
                 they agree, run `etcdctl alarm disarm`",
            ),
            Self::ReadsFail { member } => write!(
                f,
                "{member} reports its status, but linearizable reads fail: look at its disk and its log"
            ),
            Self::CorruptionRepaired => f.write_str(
                "alarm CORRUPT still forbids writes, although a member was replaced and all members have the same data",
            ),
            Self::CutOff { member } => write!(
                f,
                "{member} runs with its data but follows no leader: check the network between its peer \
                 URL and the other members"
            ),
            Self::ObservationTooOld { at } => {
                write!(f, "the members' status, read at {}, is too old to act on; a running repair \
                    reads it again by itself", whole_seconds(*at))
            }
            Self::StoresNotCompared => {
                f.write_str("this step needs a hash comparison that confirms the members' data, and there \
                     is none yet; only a running repair makes one by itself. In your own code, \
                     observe the members with Depth::Everyone, and diagnose again")
            }
            Self::NoFreshSnapshot => {
                f.write_str("there is no verified snapshot from the last ten minutes; only a running \
                     repair takes one by itself. In your own code, take and verify a snapshot, \
                     and pass its SnapshotRecord to this check")
            }
            Self::ClusterNotHealthy { state } => {
                write!(f, "the cluster is {state}: repair it first")
            }
            Self::CheckFailed { member, failure } => write!(f, "{member} serves, but {failure}"),
            Self::JoinStalled { member, since } => write!(
                f,
                "{member} receives data, but has not advanced since {}: check the speed of its link to \
                 the leader, and of its disk. A repair promotes it from learner to voter once it has \
                 caught up",
                whole_seconds(*since)
            ),
            Self::NoSuchMember { member } => write!(f, "there is no member {member}"),
            Self::IsLeader { member } => write!(f, "{member} is the leader, so leadership must move to another member first; only a \
                 running repair does that by itself. In your own code, move the leadership, and \
                 diagnose again"),
            Self::QuotaTooSmall => f.write_str(
                "alarm NOSPACE stays, because 10 % of the quota could not be confirmed as free: \
                 in each member's /metrics, compare etcd_mvcc_db_total_size_in_use_in_bytes with \
                 etcd_server_quota_backend_bytes. Above 90 %, delete keys, or raise \
                 --quota-backend-bytes, and try again. Below that, this program may be unable to \
                 read the quota: defragment each member, then run `etcdctl alarm disarm`",
            ),
        }
    }
}
