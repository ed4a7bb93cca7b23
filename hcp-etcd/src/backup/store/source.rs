//! Chooses the member from which a backup is taken, and identifies its cluster.

use crate::backup::BackupError;
use crate::backup::formats::distrust::{NONE_HEALTHY, NOT_ASKED, NOT_COMPARED, NOT_REACHED};
use crate::diagnosis::{ClusterState, Diagnosis, DiagnosisPolicy, History, Stores, diagnose};
use crate::grpc::Client;
use crate::health::Observation;
use crate::recovery::{ApiError, Depth};
use crate::topology::{ClusterId, MemberName};

/// The key of the object in which OpenShift keeps the id of its cluster, as JSON.
pub(in crate::backup) const CLUSTER_VERSION: &str =
    "/kubernetes.io/config.openshift.io/clusterversions/version";

const SAVE_ONE: &str = "to save one member without a comparison, run `etcdctl snapshot save <FILE>` against that member, and then `hcpctl backup import <CLUSTER> <FILE>`";

/// Returns a client of the present members.
pub(in crate::backup) async fn followed(
    mut client: Client,
    cluster: &str,
) -> Result<Client, BackupError> {
    match Box::pin(client.follow()).await {
        Ok(()) => Ok(client),
        Err(error) => Err(BackupError::Untrusted {
            cluster: cluster.to_owned(),
            reason: format!("its members {NOT_ASKED}: {error}"),
        }),
    }
}

/// Observes a cluster. Tries again if its members could not be compared, for example during a compaction.
pub(in crate::backup) async fn compared(client: &Client) -> (Observation, Diagnosis) {
    let look = async || {
        let observation = client.observe(Depth::Followers).await;
        let (history, policy) = (History::default(), DiagnosisPolicy::default());
        let diagnosis = diagnose(&observation, &history, &policy, client.now());
        (observation, diagnosis)
    };
    let first = look().await;
    if first.1.stores == Stores::NotCompared && first.1.is_quorum_proved() {
        look().await
    } else {
        first
    }
}

/// Returns the member to take a snapshot from, or the reason why none can be trusted.
pub(in crate::backup) fn source<'a>(
    observation: &Observation,
    diagnosis: &'a Diagnosis,
    except: Option<&MemberName>,
) -> Result<(&'a MemberName, ClusterId), String> {
    let denied = observation
        .denied_access()
        .map(|(member, error)| format!("{member} cannot be asked: {error}"));
    let errors = observation.members.iter().filter_map(|member| member.status.as_ref().err());
    let is_hidden = diagnosis.cluster == ClusterState::Unknown && !diagnosis.is_quorum_proved();
    if (is_hidden || errors.clone().count() == observation.members.len())
        && denied.is_none()
        && let Some(error) = errors.min_by_key(|error| !error.is_retryable())
    {
        let problem =
            if error.is_retryable() { NOT_REACHED } else { "the etcd members cannot be asked" };
        return Err(format!("{problem}: {error}"));
    }
    let disagree = matches!(diagnosis.cluster, ClusterState::Split | ClusterState::HistoryLost)
        || matches!(diagnosis.stores, Stores::NoMajority | Stores::PartlyCompared);
    let listed = diagnosis.membership.as_ref().map_or(usize::MAX, |list| list.members.len());
    if disagree && listed < observation.members.len() {
        return Err(format!(
            "members are gone from the etcd member list, so their data cannot be compared; if you \
             have removed them on purpose, or have used --force-new-cluster, leave them out of the \
             endpoints (if a backup service such as `etcd protect` reports this, run `hcpctl \
             backup accept <CLUSTER>` instead, which makes it use the new member list); \
             otherwise repair those members first\n\
             {diagnosis}"
        ));
    } else if disagree {
        return Err(format!(
            "the etcd members do not hold the same data; repair them first\n{diagnosis}"
        ));
    }
    if diagnosis.stores == Stores::NotCompared && diagnosis.is_quorum_proved() {
        return Err(
            denied.unwrap_or_else(|| format!("{NOT_COMPARED}; try again; {SAVE_ONE}\n{diagnosis}"))
        );
    }
    // A healthy voter has just answered a linearizable read, so it has everything that was acknowledged before. Members
    // of a minority that differs do not count as healthy.
    let is_compared = |name: &MemberName| {
        except != Some(name)
            && observation.member(name).is_some_and(|it| matches!(it.hash, Some(Ok(_))))
    };
    let source =
        diagnosis.snapshot_source_among(is_compared).filter(|member| member.is_healthy_voter());
    source.map(|member| &member.name).zip(diagnosis.cluster_id).ok_or_else(|| {
        denied
            .unwrap_or_else(|| format!("{NONE_HEALTHY}; repair a member; {SAVE_ONE}\n{diagnosis}"))
    })
}

/// Returns the id that OpenShift gave the cluster, if there is one.
pub(in crate::backup) async fn openshift_id(client: &Client) -> Result<Option<String>, ApiError> {
    Ok(client.value(CLUSTER_VERSION).await?.and_then(|version| openshift_id_in(&version)))
}

/// Returns the id in the value of [`CLUSTER_VERSION`]. The tenant writes it, so only a short word counts.
pub(in crate::backup) fn openshift_id_in(version: &[u8]) -> Option<String> {
    let version: serde_json::Value = serde_json::from_slice(version).ok()?;
    let id = version.pointer("/spec/clusterID")?.as_str()?;
    let is_word = id.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    (is_word && id.len() <= 64).then(|| id.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::health::{HashKv, MemberObservation, ProbeError, ProbeErrorKind as Kind};
    use crate::recovery::look;

    #[test]
    fn an_id_that_could_harm_a_manifest_or_a_terminal_does_not_count() {
        let uuid = "5b1f8a52-6a25-4b1c-8a5f-1f6a3a1f7c11";
        for (id, counts) in [(uuid, true), ("a\u{1b}[2J", false), (&"a".repeat(1_200_000), false)] {
            let version = serde_json::json!({ "spec": { "clusterID": id } }).to_string();
            assert_eq!(openshift_id_in(version.as_bytes()).is_some(), counts);
        }
    }

    fn is_retryable(seen: &Observation) -> bool {
        let diagnosis = diagnose(seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        let reason = source(seen, &diagnosis, None).unwrap_err();
        BackupError::Untrusted { cluster: "prod".to_owned(), reason }.is_retryable()
    }

    #[test]
    fn a_backup_is_tried_again_if_the_cause_can_pass() {
        for (kind, message, expected) in [
            (Kind::ConnectionRefused, "", true),
            (Kind::ConnectionLost, "connection reset by peer", true),
            (Kind::Timeout, "", true),
            (Kind::UnknownHost, "", true),
            (Kind::Unreachable, "", true),
            (Kind::Overloaded, "", true),
            (Kind::NotProbed, "", true),
            (Kind::Tunnel, "no answer", true),
            (Kind::Tunnel, "pods \"etcd-0\" is forbidden: User \"a\"", false),
            (Kind::BadAnswer, "", false),
            (Kind::UntrustedServer, "", false),
            (Kind::ServerNameMismatch, "", false),
            (Kind::Unauthorized, "", false),
        ] {
            let mut seen = look(&[(9, 9); 3], None);
            let error = ProbeError::new(kind, message);
            for member in &mut seen.members {
                *member = MemberObservation::unanswered(member.name.clone(), &error);
            }
            assert_eq!(is_retryable(&seen), expected, "{error}");
        }

        let mut seen = look(&[(9, 9); 3], None);
        assert!(is_retryable(&seen), "the stores were not compared");
        for member in &mut seen.members {
            member.read = Err(ProbeError::new(Kind::NoLeader, ""));
        }
        assert!(is_retryable(&seen), "there is no leader");
        for (hash, member) in (0..).zip(&mut seen.members) {
            member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
        }
        assert!(!is_retryable(&seen), "the stores differ");
    }

    #[test]
    fn a_member_that_was_not_compared_is_no_source() {
        for missed in 0..3 {
            let mut seen = look(&[(9, 9); 3], None);
            for (index, member) in seen.members.iter_mut().enumerate() {
                member.hash = (index != missed).then(|| Ok(HashKv::new(7, 80, -1)));
            }
            let diagnosis =
                diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
            assert_ne!(*source(&seen, &diagnosis, None).unwrap().0, seen.members[missed].name);
        }
    }
}
