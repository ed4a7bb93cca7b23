//! The one check of a control plane. Runbooks make it in both directions: before they start an API,
//! remove a side, or report success.

use crate::runbooks::data::decision::{
    Decision, EngineRequest, SideReader, if_answered, refuse, wait,
};
use crate::runbooks::data::reason::{Refusal, Remedy, Wait};
use crate::runbooks::data::view::etcd::Health;
use crate::runbooks::data::view::roots::Availability;
use crate::runbooks::data::view::workloads::API_SERVER;

/// The Deployments without which a cluster does not work. The operator reports `Available` before it creates most of them.
pub(crate) const ESSENTIAL: [&str; 7] = [
    "kube-controller-manager",
    "kube-scheduler",
    "openshift-apiserver",
    "openshift-oauth-apiserver",
    "cluster-api",
    "capi-provider",
    API_SERVER,
];

/// The state that a step needs. The default needs nothing.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct ReadinessCriteria<'a> {
    /// The lowest revision of etcd, and the remedy if etcd has a lower one.
    pub(crate) data: Option<(u64, Remedy)>,
    /// The number of members that must be healthy. Any number but 0 also needs a quorum.
    pub(crate) members: i32,
    /// `true` if etcd must have no alarm.
    pub(crate) writes: bool,
    /// The Deployments that need a ready pod. The operator may remove or stop those that are not [`ESSENTIAL`].
    pub(crate) deployments: Vec<&'a str>,
}

impl ReadinessCriteria<'_> {
    /// Returns the criteria for an API that starts: etcd serves, and has this revision.
    pub(crate) fn data(revision: u64, remedy: Remedy) -> Self {
        Self { data: Some((revision, remedy)), members: 1, ..Self::default() }
    }

    /// Waits for the first need that is not met. Refuses if etcd has lost data.
    pub(crate) fn are_met(&self, reader: SideReader<'_>) -> Decision {
        self.are_met_by_etcd(reader)?;
        for name in &self.deployments {
            let is_down = match reader.workloads()?.deployment(name) {
                Some(deployment) if deployment.replicas > 0 => deployment.ready == 0,
                _ => ESSENTIAL.contains(name),
            };
            if is_down {
                return wait(Wait::DeploymentDown { side: reader.side, name: (*name).to_owned() });
            }
        }
        Ok(())
    }

    /// Refuses where [`are_met`](Self::are_met) would wait.
    pub(crate) fn are_met_now(&self, reader: SideReader<'_>, remedy: Remedy) -> Decision {
        match self.are_met(reader) {
            Err(EngineRequest::Wait(unmet)) => {
                let problem = unmet.describe(reader.location()).problem;
                refuse(Refusal::EtcdUnfit { side: reader.side, problem, remedy })
            }
            other => other,
        }
    }

    fn are_met_by_etcd(&self, reader: SideReader<'_>) -> Decision {
        let Some((least, remedy)) = &self.data else { return Ok(()) };
        let etcd = reader.etcd()?;
        let Health { revision, has_alarm, healthy } = etcd.health;
        let table = etcd.table.clone();
        if revision.is_some_and(|revision| revision < *least) {
            refuse(Refusal::DataLost { side: reader.side, remedy: remedy.clone() })
        } else if self.writes && has_alarm {
            wait(Wait::EtcdAlarm { side: reader.side, table })
        } else if revision.is_none() && self.members > 0 {
            wait(Wait::EtcdDown { side: reader.side, table })
        } else if self.members > healthy.max(1) {
            // A quorum is enough for 1, whatever else is wrong with its members.
            wait(Wait::MembersUnhealthy {
                side: reader.side,
                healthy,
                members: self.members,
                table,
            })
        } else {
            Ok(())
        }
    }
}

/// Returns the state of etcd. An etcd that cannot be asked counts as one that does not serve.
pub(crate) fn health(reader: SideReader<'_>) -> Decision<Health> {
    Ok(if_answered(reader.etcd())?.map(|etcd| etcd.health).unwrap_or_default())
}

/// Returns [`health`], but sends no probe if no majority runs. The probe would only wait for its timeout.
pub(crate) fn health_before_stop(reader: SideReader<'_>) -> Decision<Health> {
    let lacks_majority = reader.workloads()?.etcd_workload().is_some_and(|etcd| {
        let stopped: i32 = etcd.pods.iter().map(|pod| i32::from(pod.is_etcd_stopped)).sum();
        etcd.ready == 0 && stopped > etcd.replicas / 2
    });
    if lacks_majority { Ok(Health::default()) } else { health(reader) }
}

/// Refuses if most pods are ready, but none answers: this process could not check the data either.
///
/// A member without a quorum stays ready for a minute, also while its liveness probe restarts it.
pub(crate) fn members_are_reachable(reader: SideReader<'_>) -> Decision {
    let errors: Option<Vec<_>> =
        reader.etcd()?.members.iter().map(|member| member.status.as_ref().err()).collect();
    let members = reader.workloads()?.etcd_workload().map_or(0, |etcd| etcd.replicas);
    match errors.as_deref() {
        Some([error, ..]) if reader.workloads()?.ready_members() > members / 2 => {
            refuse(Refusal::EtcdUnreachable { side: reader.side, error: String::clone(error) })
        }
        _ => Ok(()),
    }
}

/// Waits until the operator reports that the API of the hosted cluster serves.
pub(crate) fn is_available(reader: SideReader<'_>) -> Decision {
    let Some(cluster) = reader.cluster()? else {
        return wait(Wait::ClusterUnseen { side: reader.side });
    };
    match (&cluster.availability, cluster.obstacle.clone()) {
        (Availability::Available, _) => Ok(()),
        (_, Some(condition)) => wait(Wait::OperatorFails { side: reader.side, condition }),
        (Availability::Unreported, None) => wait(Wait::ClusterUnseen { side: reader.side }),
        (Availability::Unavailable(message), None) => {
            let message = if message.is_empty() {
                "the HyperShift operator gives no reason"
            } else {
                message
            };
            wait(Wait::ClusterUnavailable { side: reader.side, message: message.to_owned() })
        }
    }
}
