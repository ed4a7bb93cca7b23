//! Finds the problems in the report about a cluster's etcd.

use std::fmt;

use hcp_etcd::diagnosis::MemberState;
use hcp_etcd::diagnosis::Verdict;
use hcp_etcd::health::{AlarmKind, ExitCause, Observation, ProbeErrorKind};
use hcp_etcd::kube::Repairer;
use hcp_etcd::{ClusterState, Report};

use super::problem::{Fact, Problem, Scope};
use crate::incidents::Reason;
use crate::incidents::pods::PodState;

/// Returns the problems in the report of a monitor. `rival` is another program that repairs this etcd.
pub(crate) fn of_etcd(
    report: &Report,
    rival: Option<Repairer>,
    is_in_runbook: bool,
) -> Vec<Problem> {
    let mut problems = Vec::new();
    let diagnosis = &report.diagnosis;
    if diagnosis.cluster != ClusterState::Healthy || report.plan.is_refusal() {
        // A full volume has its own remedy.
        let advice = if is_in_runbook || !lacks_only_space(report) {
            etcd_advice(diagnosis.cluster, &report.plan, rival, is_in_runbook)
        } else {
            String::new()
        };
        let reason = if is_in_runbook { Reason::Paused } else { etcd_reason(report) };
        let mut errors =
            report.observation.members.iter().filter_map(|member| member.status.as_ref().err());
        let text = match errors.find(|error| error.is_forbidden()) {
            Some(error) if diagnosis.cluster == ClusterState::Unknown => {
                format!("a permission is missing: {}", error.message)
            }
            _ => format!("{diagnosis}{advice}"),
        };
        let is_full = diagnosis.alarms.iter().any(|alarm| alarm.kind == AlarmKind::NoSpace);
        let starts = diagnosis.members.iter().filter_map(|member| match member.state {
            MemberState::Unreachable { since } | MemberState::NoLeader { since } => Some(since),
            _ => None,
        });
        // A single probe knows no beginning.
        let since = starts.min().filter(|since| *since < report.observation.at);
        let found = Problem::finding(Scope::Etcd, text).because(reason).since(since);
        problems.push(found.with(Fact::QuotaAlarm, is_full));
    } else if diagnosis.performance.has_warning() && !is_in_runbook {
        let text = diagnosis.performance.to_string();
        problems.push(Problem::finding(Scope::Etcd, text).because(Reason::EtcdSlow));
    }
    problems.extend(report.problem.iter().map(|text| Problem::failure(Scope::Etcd, text)));
    problems
}

/// Asks Kubernetes about members that cannot be reached. A lone survivor soon fails its liveness
/// probe, and does not answer after its restart.
pub(super) fn of_unready_majority(
    Report { diagnosis, .. }: &Report,
    pods: &[PodState],
) -> Option<Problem> {
    let is_member =
        |pod: &&PodState| diagnosis.members.iter().any(|member| member.name.as_str() == pod.name);
    let unready = pods.iter().filter(is_member).filter(|pod| !pod.is_ready()).count();
    let all = diagnosis.members.len();
    (!diagnosis.is_quorum_proved() && unready * 2 > all).then(|| {
        let text = format!("the quorum is probably lost: no read succeeds, and {unready} of {all} pods are not ready");
        Problem::finding(Scope::Etcd, text).because(Reason::EtcdDown)
    })
}

/// Returns the members that do not answer, and have last exited with a full disk.
pub(super) fn with_full_disk(report: &Report) -> Vec<&str> {
    let silent = report.diagnosis.members.iter().filter(|member| member.answers_as.is_none());
    let full = silent.filter_map(|member| {
        let process = member.process.as_ref().filter(|process| !process.ready)?;
        (process.last_exit.as_ref()?.cause == ExitCause::DiskFull).then(|| member.name.as_str())
    });
    full.collect()
}

/// Returns `true` if full volumes explain the state of all members.
fn lacks_only_space(report: &Report) -> bool {
    use MemberState::{Healthy, Lagging, NoLeader};
    let (full, diagnosis) = (with_full_disk(report), &report.diagnosis);
    let mut others =
        diagnosis.members.iter().filter(|member| !full.contains(&member.name.as_str()));
    !full.is_empty()
        && !matches!(diagnosis.cluster, ClusterState::HistoryLost | ClusterState::Split)
        && others.all(|member| matches!(member.state, Healthy | Lagging { .. } | NoLeader { .. }))
}

/// Describes a member that this process could not probe. The diagnosis then proves nothing.
pub(crate) fn unprobed(observation: &Observation) -> Option<String> {
    observation.members.iter().find_map(|member| {
        let mut errors = member.status.as_ref().err().into_iter().chain(member.read.as_ref().err());
        let error = errors.find(|error| error.kind == ProbeErrorKind::NotProbed)?;
        Some(format!("{} cannot be probed: {}", member.name, error.message))
    })
}

fn etcd_reason(Report { diagnosis, .. }: &Report) -> Reason {
    match diagnosis.verdict() {
        Verdict::Down => Reason::EtcdDown,
        Verdict::Unknown => Reason::EtcdUnknown,
        _ => Reason::EtcdDegraded,
    }
}

/// Returns what to do about an etcd that is not healthy. A runbook stops and replaces members on purpose, so a repair would be wrong then.
pub(crate) fn etcd_advice(
    state: ClusterState,
    plan: &impl fmt::Display,
    rival: Option<Repairer>,
    is_in_runbook: bool,
) -> String {
    const WAIT: &str = "a restore or a move has not finished; do not repair etcd; if its command \
        is no longer running, run that command again";
    const NO_QUORUM: &str = "no member is replaced without a quorum, so waiting helps only if the \
        members can come back with their data; the command `backup salvage` changes no member, \
        so you can run it now to see which data are left; if most members have damaged or empty \
        data, save the newest with it, and then restore the cluster";
    match rival {
        _ if is_in_runbook => WAIT.to_owned(),
        // Without a quorum, HyperShift cannot repair a member either.
        _ if state == ClusterState::QuorumLost => format!("{plan}{NO_QUORUM}"),
        Some(rival) => format!("{plan}{rival}"),
        None => plan.to_string(),
    }
}

/// Returns `true` if only one member is unhealthy, and a rollout is replacing its pod.
pub(crate) fn is_being_updated(Report { diagnosis, .. }: &Report, replaced: &[String]) -> bool {
    use ClusterState::{AtRisk, Degraded, Unknown};
    use MemberState::{Healthy, Lagging, NoLeader, Unreachable};
    let mut others = diagnosis.members.iter().filter(|member| member.state != Healthy);
    let (Some(member), None) = (others.next(), others.next()) else { return false };
    matches!(diagnosis.cluster, AtRisk | Degraded | Unknown)
        && diagnosis.members.len() >= 3
        && diagnosis.alarms.is_empty()
        && matches!(member.state, Unreachable { .. } | NoLeader { .. } | Lagging { .. })
        && replaced.iter().any(|pod| pod == member.name.as_str())
}
