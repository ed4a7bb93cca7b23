//! The one check of a control plane. Both runbooks make it in both directions: before they start an API, remove a side, or report success.

use hcp_etcd::Diagnosis;
use hcp_etcd::recovery::Depth;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde::{Deserialize, Serialize};

use super::objects::Objects;
use super::refill::Refill;
use super::workload::{API_SERVER, ready_of, replicas_of};
use super::{RunbookError, refused};

/// The Deployments without which a cluster does not work. The operator reports `Available` before it creates most of them.
pub(super) const ESSENTIAL: [&str; 7] = [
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
pub(super) struct Needs<'a> {
    /// The lowest revision of etcd, and the remedy if etcd has a lower one.
    pub(super) data: Option<(u64, &'a str)>,
    /// The number of members that must be healthy. Any number but 0 also needs a quorum.
    pub(super) members: i32,
    /// `true` if etcd must have no alarm.
    pub(super) writes: bool,
    /// The Deployments that need a ready pod. The operator may remove or stop those that are not [`ESSENTIAL`].
    pub(super) deployments: Vec<&'a str>,
}

/// The state of an etcd.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Etcd {
    /// The revision, or `None` if etcd does not serve.
    pub(super) revision: Option<u64>,
    pub(super) has_alarm: bool,
    /// The number of healthy members that vote.
    pub(super) healthy: i32,
}

impl From<&Diagnosis> for Etcd {
    fn from(diagnosis: &Diagnosis) -> Self {
        Self {
            revision: diagnosis.position.map(|read| read.position.revision),
            has_alarm: !diagnosis.alarms.is_empty(),
            healthy: diagnosis.members.iter().map(|it| i32::from(it.is_healthy_voter())).sum(),
        }
    }
}

impl<'a> Needs<'a> {
    /// Returns the needs of an API that starts: etcd serves, and has this revision.
    pub(super) fn data(revision: u64, remedy: &'a str) -> Self {
        Self { data: Some((revision, remedy)), members: 1, ..Self::default() }
    }

    /// Returns the first need that the control plane does not meet. Refuses if etcd has lost data, because waiting cannot cure that.
    pub(super) async fn unmet(&self, side: &Refill<'_>) -> Result<Option<String>, RunbookError> {
        let Refill { client, namespace, .. } = side;
        if self.data.is_some() {
            let (_, diagnosis) = side.diagnose(Depth::Status).await?;
            let problem = self.of_etcd(Etcd::from(&diagnosis)).map_err(|remedy| {
                refused(format!("etcd in {namespace} has lost its data during this run; {remedy}"))
            })?;
            if let Some(problem) = problem {
                return Ok(Some(format!("{problem}\n{diagnosis}")));
            }
        }
        if self.deployments.is_empty() {
            return Ok(None);
        }
        let all = Objects::new(client, namespace, "apps/v1", "Deployment").list().await?;
        Ok(self.first_down(&all).map(|name| {
            format!("{name} has no ready pod; look at its pods, and at those of {API_SERVER}, which it may wait for; if the Deployment is missing or has no replicas, end every pause of the cluster")
        }))
    }

    /// Returns the problem of etcd. Fails with the remedy if etcd has lost data.
    fn of_etcd(&self, etcd: Etcd) -> Result<Option<String>, &str> {
        let Etcd { revision, has_alarm, healthy } = etcd;
        Ok(match (revision, self.data) {
            (Some(now), Some((least, remedy))) if now < least => return Err(remedy),
            _ if self.writes && has_alarm => Some(
                "etcd has an alarm, and refuses writes; remove the cause, and disarm it".to_owned(),
            ),
            (None, _) if self.members > 0 => Some("etcd does not serve".to_owned()),
            // A quorum is enough for 1, whatever else is wrong with its members.
            _ if self.members > healthy.max(1) => Some(format!(
                "{healthy} of {} members of etcd are healthy; repair the others",
                self.members
            )),
            _ => None,
        })
    }

    fn first_down(&self, all: &[DynamicObject]) -> Option<&str> {
        let is_down = |name: &&str| match all.iter().find(|it| it.name_any() == *name) {
            Some(found) if replicas_of(found) > 0 => ready_of(found) == 0,
            _ => ESSENTIAL.contains(name),
        };
        self.deployments.iter().copied().find(is_down)
    }
}

/// Returns the names of the Deployments that have a ready pod.
pub(super) async fn working(
    client: &kube::Client,
    namespace: &str,
) -> Result<Vec<String>, RunbookError> {
    let all = Objects::new(client, namespace, "apps/v1", "Deployment").list().await?;
    Ok(all.iter().filter(|it| ready_of(it) > 0).map(DynamicObject::name_any).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn each_fault_of_etcd_stops_the_steps_that_cannot_bear_it() {
        let fine = Etcd { revision: Some(7), has_alarm: false, healthy: 3 };
        // The results: if etcd was broken before, for the start of an API, and for success.
        for (etcd, expected) in [
            (fine, ["", "", ""]),
            (Etcd { revision: Some(6), ..fine }, ["lost"; 3]),
            (Etcd::default(), ["", "etcd does not serve", "etcd does not serve"]),
            (Etcd { has_alarm: true, healthy: 0, ..fine }, ["", "", "etcd has an alarm"]),
            (Etcd { healthy: 2, ..fine }, ["", "", "2 of 3 members of etcd are healthy"]),
        ] {
            let found = [(0, false), (1, false), (3, true)].map(|(members, writes)| {
                let needs = Needs { data: Some((7, "lost")), members, writes, ..Needs::default() };
                let problem =
                    needs.of_etcd(etcd).map_or_else(str::to_owned, Option::unwrap_or_default);
                problem.split([',', ';']).next().unwrap().to_owned()
            });
            assert_eq!(found, expected, "{etcd:?}");
        }
    }

    #[test]
    fn only_a_deployment_that_is_not_essential_may_be_stopped_or_removed() {
        // The replicas and the ready pods, then the results for `kube-apiserver` and for another Deployment.
        for (pods, expected) in [
            (Some((2, 1)), [false, false]),
            (Some((2, 0)), [true, true]),
            (Some((0, 2)), [true, false]),
            (None, [true, false]),
        ] {
            let is_down = [API_SERVER, "ignition-server"].map(|name| {
                let found = pods.map(|(replicas, ready)| {
                    let (spec, status) =
                        (json!({ "replicas": replicas }), json!({ "readyReplicas": ready }));
                    from_value(
                        json!({ "metadata": { "name": name }, "spec": spec, "status": status }),
                    )
                    .unwrap()
                });
                let needs = Needs { deployments: vec![name], ..Needs::default() };
                needs.first_down(found.as_slice()).is_some()
            });
            assert_eq!(is_down, expected, "{pods:?}");
        }
    }
}
