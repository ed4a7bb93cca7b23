//! Chooses the member from which a backup is taken, and identifies its cluster.

use crate::clock::{Clock, SystemClock};
use crate::diagnosis::{ClusterState, Diagnosis, DiagnosisPolicy, History, Stores, diagnose};
use crate::grpc::Client;
use crate::health::Observation;
use crate::recovery::{ApiError, Depth};
use crate::topology::{ClusterId, MemberName};

/// The key of the object in which OpenShift keeps the id of its cluster, as JSON.
pub(super) const CLUSTER_VERSION: &str =
    "/kubernetes.io/config.openshift.io/clusterversions/version";

/// Observes a cluster. Tries again if its members could not be compared, for example during a compaction.
pub(super) async fn compared(client: &Client) -> (Observation, Diagnosis) {
    let look = async || {
        let observation = client.observe(Depth::Followers).await;
        let (history, policy) = (History::default(), DiagnosisPolicy::default());
        let diagnosis = diagnose(&observation, &history, &policy, SystemClock.now());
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
pub(super) fn source<'a>(
    observation: &Observation,
    diagnosis: &'a Diagnosis,
    except: Option<&MemberName>,
) -> Result<(&'a MemberName, ClusterId), String> {
    let denied = observation
        .denied_access()
        .map(|(member, error)| format!("{member} cannot be asked: {error}"));
    if diagnosis.cluster == ClusterState::Unknown
        && denied.is_none()
        && let Some(error) =
            observation.members.iter().find_map(|member| member.status.as_ref().err())
    {
        return Err(format!("this program cannot reach its members: {error}"));
    }
    let disagree = matches!(diagnosis.cluster, ClusterState::Split | ClusterState::HistoryLost)
        || matches!(diagnosis.stores, Stores::NoMajority | Stores::PartlyCompared);
    if disagree {
        return Err(format!(
            "its members do not hold the same data; repair them first\n{diagnosis}"
        ));
    }
    if diagnosis.stores == Stores::NotCompared && diagnosis.is_quorum_proved() {
        return Err(denied.unwrap_or_else(|| format!(
            "its members could not be compared; try again, or save the snapshot of one member without a comparison\n{diagnosis}"
        )));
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
        denied.unwrap_or_else(|| {
            format!("no member is healthy; repair one, or save the snapshot of one member without a comparison\n{diagnosis}")
        })
    })
}

/// Returns the id that OpenShift gave the cluster, if there is one.
pub(super) async fn openshift_id(client: &Client) -> Result<Option<String>, ApiError> {
    Ok(client.value(CLUSTER_VERSION).await?.and_then(|version| openshift_id_in(&version)))
}

/// Returns the id in the value of [`CLUSTER_VERSION`].
pub(super) fn openshift_id_in(version: &[u8]) -> Option<String> {
    let version: serde_json::Value = serde_json::from_slice(version).ok()?;
    Some(version.pointer("/spec/clusterID")?.as_str()?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::HashKv;
    use crate::recovery::look;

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
