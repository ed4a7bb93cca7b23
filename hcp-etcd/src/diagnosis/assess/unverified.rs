//! Names the checks of a voter that have failed. Without this, they would look like passed ones.

use super::facts::Facts;
use crate::diagnosis::{Evidence, FailedCheck};
use crate::health::{ListedMember, MemberObservation};

/// Returns the evidence of all failed checks. A silent member has none: its state says enough.
pub(super) fn unverified(
    facts: &Facts<'_>,
    index: usize,
    listed: Option<&ListedMember>,
) -> Vec<Evidence> {
    let seen = &facts.observation.members[index];
    if !facts.identity.is_own(index) || !listed.is_some_and(is_voter) {
        return Vec::new();
    }
    let failed = [of_answers(facts, seen), of_contents(facts, seen)].into_iter().flatten();
    // Either end of a connection can report it.
    let is_unreported =
        seen.peers_failed && own(facts).filter(|member| member.peers_failed).count() > 1;
    failed
        .map(|failure| Evidence::CheckFailed { failure })
        .chain(is_unreported.then_some(Evidence::ConnectionsUnknown))
        .collect()
}

fn of_answers(facts: &Facts<'_>, seen: &MemberObservation) -> Option<FailedCheck> {
    let knows_alarms = || own(facts).any(|member| member.read.is_ok() && member.alarms.is_ok());
    match (&seen.status, &seen.member_list, &seen.alarms) {
        _ if seen.read.is_err() => None,
        (Err(error), _, _) => Some(FailedCheck::Status(error.clone())),
        (_, _, Err(error)) if !knows_alarms() => Some(FailedCheck::Alarms(error.clone())),
        (_, Err(error), _) => Some(FailedCheck::MemberList(error.clone())),
        _ => None,
    }
}

fn of_contents(facts: &Facts<'_>, seen: &MemberObservation) -> Option<FailedCheck> {
    // The only voter cannot differ from another one.
    if seen.status.is_err() || facts.listed.iter().filter(|entry| is_voter(entry)).count() < 2 {
        return None;
    }
    let hash = match seen.hash.as_ref()? {
        Ok(hash) => hash,
        Err(error) => return Some(FailedCheck::Hash(error.clone())),
    };
    let hashes = || {
        let voters = own(facts)
            .filter(|member| member.status.as_ref().is_ok_and(|status| !status.is_learner));
        voters.filter_map(|member| member.hash.as_ref()?.as_ref().ok())
    };
    let comparable = hashes().filter(|other| other.is_comparable_with(hash)).count();
    (comparable * 2 <= hashes().count()).then_some(FailedCheck::Comparison)
}

fn own<'a>(facts: &'a Facts<'_>) -> impl Iterator<Item = &'a MemberObservation> {
    let members = facts.observation.members.iter().enumerate();
    members.filter(|(index, _)| facts.identity.is_own(*index)).map(|(_, member)| member)
}

const fn is_voter(entry: &ListedMember) -> bool {
    entry.is_started() && !entry.is_learner
}

#[cfg(test)]
mod tests {
    use crate::health::{HashKv, Observation, ProbeError, ProbeErrorKind as Kind, Reply};
    use crate::recovery::{RecoveryPolicy, look, plan};
    use crate::{Diagnosis, DiagnosisPolicy, History, diagnose};

    fn failed<T>(kind: Kind) -> Reply<T> {
        Err(ProbeError::new(kind, ""))
    }

    /// Returns the state, the plan, and the members with evidence.
    fn verdict(seen: &Observation) -> String {
        let found = diagnose(seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        let json = serde_json::to_string(&found).unwrap();
        assert_eq!(serde_json::from_str::<Diagnosis>(&json).unwrap(), found);
        let action = plan(&found, None, &RecoveryPolicy::default(), seen.at).action;
        let named =
            (0..found.members.len()).filter(|index| !found.members[*index].evidence.is_empty());
        format!("{} {} {:?}", found.cluster, action.name(), named.collect::<Vec<_>>())
    }

    #[test]
    fn a_comparison_that_failed_is_not_one_that_passed() {
        let hash = |letter| match letter {
            'g' => Some(Ok(HashKv::new(7, 80, -1))),
            'c' => Some(Ok(HashKv::new(9, 80, 50))),
            'd' => Some(failed(Kind::Unauthorized)),
            't' => Some(failed(Kind::Timeout)),
            _ => None,
        };
        // The letters mean good, compacted, denied and timed out. A dash means not asked.
        for (hashes, expected) in [
            ("ggg", "healthy nothing []"),
            ("---", "healthy nothing []"),
            ("-gg", "healthy nothing []"),
            ("d", "healthy nothing []"),
            ("ddd", "unknown needs-human [0, 1, 2]"),
            ("ggt", "unknown nothing [2]"),
            ("gcg", "unknown nothing [1]"),
            ("-gc", "unknown nothing [1, 2]"),
        ] {
            let mut seen = look(&vec![(9, 9); hashes.len()], None);
            for (member, letter) in seen.members.iter_mut().zip(hashes.chars()) {
                member.hash = hash(letter);
            }
            assert_eq!(verdict(&seen), expected, "{hashes}");
        }
    }

    #[test]
    fn a_missing_answer_is_named_unless_another_member_gives_it() {
        for (answer, members, expected) in [
            ("alarms", 2, "healthy nothing []"),
            ("alarms", 3, "unknown nothing [0, 1, 2]"),
            ("list", 1, "unknown nothing [0]"),
            ("status", 1, "at-risk wait-until [0]"),
            ("metrics", 1, "healthy nothing []"),
            ("metrics", 2, "healthy nothing [0, 1]"),
        ] {
            let mut seen = look(&[(9, 9); 3], None);
            for member in &mut seen.members[..members] {
                match answer {
                    "alarms" => member.alarms = failed(Kind::Timeout),
                    "list" => member.member_list = failed(Kind::Timeout),
                    "status" => member.status = failed(Kind::Timeout),
                    _ => member.peers_failed = true,
                }
            }
            assert_eq!(verdict(&seen), expected, "{answer} of {members}");
        }
    }
}
