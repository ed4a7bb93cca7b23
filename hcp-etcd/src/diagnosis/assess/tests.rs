use std::time::Duration;

use super::*;
use crate::health::{
    DataState, ExitCause, HashKv, LastExit, MemberObservation, Peers, ProbeError, ProbeErrorKind,
    ProcessObservation, ProcessState,
};
use crate::recovery::look;
use crate::time::after;

#[test]
fn a_member_that_was_forced_to_serve_alone_may_hold_more() {
    let text = include_str!("../../../tests/data/one-member-lost.json");
    let mut seen: Observation = serde_json::from_str(text).unwrap();
    let (policy, name) = (DiagnosisPolicy::default(), seen.members[1].name.clone());
    let history = diagnose(&seen, &History::default(), &policy, seen.at).history();
    assert!(history.members[&name].is_known());
    let list = seen.members[1].member_list.as_mut().unwrap();
    list.retain(|listed| listed.name == name.as_str());
    let history = diagnose(&seen, &history, &policy, seen.at).history();
    assert!(!history.members[&name].is_known());
    assert!(history.members[&seen.members[0].name].is_known());
}

#[test]
fn a_silent_member_lives_if_others_hear_more_and_more_of_it() {
    let text = include_str!("../../../tests/data/one-member-lost.json");
    let mut seen: Observation = serde_json::from_str(text).unwrap();
    let (begun, policy) = (seen.at, DiagnosisPolicy::default());
    seen.members[2].process = None;
    let list = seen.members[0].member_list.as_ref().unwrap();
    let id = list.iter().find(|m| m.name == seen.members[2].name.as_str()).unwrap().id;
    let mut history = History::default();
    let mut connected = |seconds, bytes| {
        seen.at = after(begun, Duration::from_secs(seconds));
        for member in &mut seen.members[..2] {
            let received = [(id, bytes)].into();
            member.peers = Some(Peers { received, ..Peers::default() });
        }
        let diagnosis = diagnose(&seen, &history, &policy, seen.at);
        history = diagnosis.history();
        diagnosis.members[2].connected
    };
    let found = [(0, 7), (1, 7), (2, 8), (3, 8), (7, 8)].map(|(at, heard)| connected(at, heard));
    assert_eq!(found, [None, None, Some(true), Some(true), Some(false)]);
}

#[test]
fn a_member_that_is_cut_off_may_get_a_copy_of_the_leader() {
    for missed in [0, 6000] {
        let mut seen = look(&[(9, 9); 3], None);
        for status in seen.members[..2].iter_mut().flat_map(|it| &mut it.status) {
            status.applied_index += missed;
            status.raft_index += missed;
        }
        seen.members[2].read = Err(ProbeError::new(ProbeErrorKind::NoLeader, ""));
        let found = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        assert_eq!(found.members[2].history.copied, missed > 0);
    }
}

#[test]
fn the_time_of_a_crash_loop_does_not_count_against_the_next_pod() {
    let (mut seen, mut history) = (look(&[(9, 9); 3], None), History::default());
    let (name, error) =
        (seen.members[2].name.clone(), ProbeError::new(ProbeErrorKind::UnknownHost, ""));
    seen.members[2] = MemberObservation::unanswered(name.clone(), &error);
    for turn in 0..=100 {
        seen.at = after(seen.at, Duration::from_secs(10));
        let mut process = ProcessObservation::new(
            ProcessState::Restarting,
            DataState::Unknown,
            turn.to_string(),
            "data",
        );
        process.last_exit = (turn < 100).then(|| LastExit::new(ExitCause::OutOfMemory, seen.at));
        seen.members[2].process = Some(process);
        history = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at).history();
    }
    assert!(seen.at.duration_since(history.members[&name].failing_since.unwrap()).as_secs() < 60);
}

#[test]
fn a_split_lasts_while_one_side_is_silent() {
    let (mut seen, policy) = (look(&[(9, 9); 3], None), DiagnosisPolicy::default());
    for (member, hash) in seen.members.iter_mut().zip([8, 8, 7]) {
        member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
    }
    let mut history = History::default();
    history.members.entry(seen.members[1].name.clone()).or_default().copied = true;
    let history = diagnose(&seen, &history, &policy, seen.at).history();
    let error = ProbeError::new(ProbeErrorKind::ConnectionRefused, "");
    seen.members[2] = MemberObservation::unanswered(seen.members[2].name.clone(), &error);
    let silent = diagnose(&seen, &history, &policy, seen.at);
    assert_eq!(silent.cluster, ClusterState::Split);
    assert_eq!(
        diagnose(&seen, &silent.accepted().unwrap(), &policy, seen.at).cluster,
        ClusterState::AtRisk
    );
}

#[test]
fn other_data_are_remembered_while_no_supervisor_reports() {
    let (mut seen, mut history) = (look(&[(9, 9); 3], None), History::default());
    let runs = ProcessState::Running { since: seen.at };
    for data in [Some("first"), Some("other"), None, Some("other")] {
        for member in &mut seen.members {
            member.process =
                data.map(|id| ProcessObservation::new(runs, DataState::Present, "1", id));
        }
        let found = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at);
        assert_eq!(found.lost_history.is_none(), data == Some("first"));
        history = found.history();
    }
}

#[test]
fn the_time_of_a_flaky_network_does_not_count_against_a_restart() {
    let (mut seen, mut history) = (look(&[(9, 9); 3], None), History::default());
    let (good, error) = (seen.members[2].clone(), ProbeError::new(ProbeErrorKind::Timeout, ""));
    for turn in 0..=100 {
        seen.at = after(seen.at, Duration::from_secs(10));
        seen.members[2] = good.clone();
        if turn == 100 {
            seen.members[2] = MemberObservation::unanswered(good.name.clone(), &error);
        } else if turn % 2 == 0 {
            seen.members[2].read = Err(error.clone());
        }
        seen.members[2].process = Some(ProcessObservation::new(
            ProcessState::Restarting,
            DataState::Unknown,
            "1",
            "data",
        ));
        history = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at).history();
    }
    assert_eq!(history.members[&good.name].failing_since, Some(seen.at));
}

/// Diagnoses three members once for each row of hashes. A member with the hash 0 is silent, and one with 1 is not hashed.
fn after_hashes(rows: &[[u32; 3]]) -> (Observation, Diagnosis) {
    let (mut history, mut last) = (History::default(), None);
    for hashes in rows {
        let mut seen = look(&[(9, 9); 3], None);
        for (member, hash) in seen.members.iter_mut().zip(*hashes) {
            member.hash = (hash > 1).then(|| Ok(HashKv::new(hash, 80, -1)));
            if hash == 0 {
                let error = ProbeError::new(ProbeErrorKind::ConnectionRefused, "");
                *member = MemberObservation::unanswered(member.name.clone(), &error);
            }
        }
        let found = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at);
        history = found.history();
        last = Some((seen, found));
    }
    last.unwrap()
}

#[test]
fn a_verdict_stands_while_good_members_restart() {
    let rows = [[7, 8, 8], [7, 0, 8], [7, 8, 8], [7, 8, 0], [7, 8, 8]];
    for count in 1..=rows.len() {
        let (_, found) = after_hashes(&rows[..count]);
        assert_eq!(found.cluster, ClusterState::AtRisk, "{found}");
        assert!(found.members.iter().map(|it| it.state.is_data_bad()).eq([true, false, false]));
    }
}

#[test]
fn copies_of_a_bad_store_do_not_make_it_good() {
    let (seen, found) = after_hashes(&[[7, 8, 8], [7, 0, 8], [7, 7, 0], [7, 7, 7], [7, 7, 7]]);
    assert_eq!(found.cluster, ClusterState::HistoryLost);
    let accepted =
        diagnose(&seen, &found.accepted().unwrap(), &DiagnosisPolicy::default(), seen.at);
    assert_eq!(accepted.cluster, ClusterState::Healthy);
    let undecided = [[7, 0, 8], [7, 1, 0], [7, 7, 7], [7, 7, 7]];
    assert_eq!(after_hashes(&undecided).1.cluster, ClusterState::HistoryLost);
    assert_eq!(after_hashes(&[[7, 8, 8], [7, 7, 8]]).1.cluster, ClusterState::Split);
    assert_eq!(after_hashes(&[[7, 8, 8], [0, 8, 8], [8, 8, 8]]).1.cluster, ClusterState::Healthy);
}

#[test]
fn a_member_that_has_restarted_unseen_does_not_confirm_its_leader() {
    let (mut seen, policy) = (look(&[(9, 9); 3], None), DiagnosisPolicy::default());
    let runs = ProcessState::Running { since: seen.at };
    let process = |id| Some(ProcessObservation::new(runs, DataState::Present, id, "data"));
    for member in &mut seen.members {
        member.process = process("first");
    }
    let history = diagnose(&seen, &History::default(), &policy, seen.at).history();
    for (member, hash) in seen.members.iter_mut().zip([7, 7, 8]) {
        member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
    }
    assert_eq!(diagnose(&seen, &history, &policy, seen.at).stores, Stores::MinorityDiffers);
    seen.members[1].process = process("second");
    assert_eq!(diagnose(&seen, &history, &policy, seen.at).stores, Stores::NoMajority);
}

#[test]
fn an_old_exit_says_nothing_about_a_ready_process() {
    let mut seen = look(&[(9, 9); 3], None);
    let error = ProbeError::new(ProbeErrorKind::UnknownHost, "");
    seen.members[2] = MemberObservation::unanswered(seen.members[2].name.clone(), &error);
    for ready in [false, true] {
        let mut process = ProcessObservation::new(
            ProcessState::Running { since: seen.at },
            DataState::Unknown,
            "1",
            "data",
        );
        (process.ready, process.last_exit) =
            (ready, Some(LastExit::new(ExitCause::BackendCorrupt, seen.at)));
        seen.members[2].process = Some(process);
        let found = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        assert_eq!(found.members[2].state.is_data_bad(), !ready);
    }
}

#[test]
fn members_that_were_not_asked_prove_no_loss_of_the_quorum() {
    for (kind, expected) in [
        (ProbeErrorKind::NotProbed, ClusterState::Unknown),
        (ProbeErrorKind::ConnectionRefused, ClusterState::QuorumLost),
    ] {
        let mut seen = look(&[(9, 9); 3], None);
        for member in &mut seen.members {
            *member =
                MemberObservation::unanswered(member.name.clone(), &ProbeError::new(kind, ""));
        }
        let diagnosis = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        assert_eq!(diagnosis.cluster, expected);
    }
}

#[test]
fn guessed_names_are_no_lost_history() {
    for silent in 0..3 {
        let real = look(&[(9, 9); 3], None);
        let guess = |(index, member): (usize, &crate::TopologyMember)| {
            let peer_url = format!("http://guess-{index}:2380");
            let client_url = member.client_url.to_string();
            crate::TopologyMember::parse(&format!("guess-{index}"), &client_url, &peer_url).unwrap()
        };
        let guessed = real.topology.members().iter().enumerate().map(guess);
        let mut seen = real.clone();
        seen.topology = crate::Topology::new(guessed).unwrap();
        for (index, declared) in seen.topology.members().iter().enumerate() {
            seen.members[index].name = declared.name.clone();
            if index >= 3 - silent {
                let error = ProbeError::new(ProbeErrorKind::Timeout, "");
                seen.members[index] = MemberObservation::unanswered(declared.name.clone(), &error);
            }
        }
        let found = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        assert_eq!(found.lost_history, None, "{found}");
        assert_eq!(found.cluster == ClusterState::Healthy, silent == 0, "{found}");
        let listed = "etcd-0".to_owned();
        assert!(found.members[0].evidence.contains(&Evidence::NameDiffers { listed }), "{found}");

        // A supervisor finds processes by their names, so a wrong one forbids repairs.
        let policy = crate::recovery::RecoveryPolicy::default();
        let plan = crate::recovery::plan(&found, None, &policy, seen.at);
        let forbids = plan.reasons.iter().any(|reason| reason.rule() == "undeclared-member");
        assert_eq!(forbids, silent > 0, "{plan}");
    }
}
