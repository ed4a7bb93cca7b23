//! Checks that this program can do its work: the connection, the permissions, etcd and the store.
//!
//! ```no_run
//! # async fn example(client: hcp::kube::Client) {
//! let checkup = hcp::doctor::Doctor::default().examine(&client).await;
//! for check in checkup.checks.iter().filter(|check| !check.ok) {
//!     println!("{check}");
//! }
//! # }
//! ```

use std::error::Error;
use std::fmt;
use std::time::Duration;

use hcp_core::{Printable, with_time_limit};
use hcp_etcd::backup::{BackupError, BackupStore};
use kube::Client;
use serde::{Deserialize, Serialize};

use crate::causes::causes_with;
use crate::permissions::Task;
use crate::runtime::{FleetStatus, Omission, Reason, StatusQuery};

/// The time limit of a request. A person is waiting.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
const CLUSTERS: &str = "hosted clusters";
const TASKS: [(&str, Task); 4] = [
    ("may repair etcd", Task::RepairEtcd),
    ("may pause", Task::Pause),
    ("may write Events", Task::WriteEvents),
    ("is administrator", Task::Administer),
];

/// The things to check. The default checks all clusters and their etcd, and no store.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Doctor {
    /// The words by which a person knows the API server, such as its address.
    pub server: String,
    /// The clusters, and the way to their etcd.
    pub clusters: StatusQuery,
    /// The store of the backups. It is only listed, unless `tries_store` is set.
    pub store: Option<BackupStore>,
    /// Writes, reads and deletes a small object in the store: see [`BackupStore::try_out`].
    pub tries_store: bool,
}

/// The results of all checks. `Display` prints a line for each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Checkup {
    /// `false` if the API server does not answer. Clusters and permissions are not checked then.
    pub server_answers: bool,
    /// `true` if the namespace or the selector has matched no cluster.
    pub has_missed: bool,
    /// The checks, in their order.
    pub checks: Vec<Check>,
}

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Check {
    /// The subject, such as `API server`.
    pub check: String,
    /// `true` if the check has passed.
    pub ok: bool,
    /// The result or the error, for people. It can have several lines.
    pub message: String,
}

impl Default for Doctor {
    fn default() -> Self {
        let server = "the management cluster".to_owned();
        Self { server, clusters: StatusQuery::default(), store: None, tries_store: false }
    }
}

impl Doctor {
    /// Runs all checks, and changes no cluster. Each error becomes a failed check.
    pub async fn examine(&self, client: &Client) -> Checkup {
        let impatient = with_time_limit(client, REQUEST_TIMEOUT);
        let server = &self.server;
        let first = match impatient.apiserver_version().await {
            Ok(version) => {
                Check::passed("API server", format!("{server}, Kubernetes {}", version.git_version))
            }
            Err(error) => Check::failed("API server", format!("{server}: {}", describe(&error))),
        };
        let mut checkup =
            Checkup { server_answers: first.ok, has_missed: false, checks: vec![first] };
        if checkup.server_answers {
            match self.clusters.read(client).await {
                Ok(fleet) if self.clusters.has_missed(&fleet) => {
                    checkup.has_missed = true;
                    checkup.checks.push(Check::failed(CLUSTERS, "no HostedCluster matches"));
                }
                Ok(fleet) => checkup.checks.extend(of_fleet(&fleet)),
                Err(error) => checkup.checks.push(Check::failed(CLUSTERS, describe(&error))),
            }
            for (check, task) in TASKS {
                checkup.checks.push(review(&impatient, check, task).await);
            }
        }
        checkup.checks.extend(self.examine_store().await);
        checkup
    }

    /// Runs only the check of the store, which needs no cluster. Returns `None` without a store.
    pub async fn examine_store(&self) -> Option<Check> {
        let checked = Box::pin(self.check(self.store.as_ref()?)).await;
        Some(checked.unwrap_or_else(|error| Check::failed("store", describe(&error))))
    }

    async fn check(&self, store: &BackupStore) -> Result<Check, BackupError> {
        // Any name shows whether the store answers.
        store.listing("hcpctl/doctor").await?;
        if !self.tries_store {
            return Ok(Check::passed("store", "listing works; write access was not tested"));
        }
        let trial = store.try_out().await?;
        Ok(Check { ok: trial.refuses_overwrites, ..Check::passed("store", trial.to_string()) })
    }
}

impl Checkup {
    /// Returns `true` if all checks have passed.
    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.checks.iter().all(|check| check.ok)
    }
}

impl Check {
    /// Creates a failed check, for a problem that you have found yourself.
    #[must_use]
    pub fn failed(check: &str, message: impl Into<String>) -> Self {
        Self { check: check.to_owned(), ok: false, message: message.into() }
    }

    fn passed(check: &str, message: impl Into<String>) -> Self {
        Self { ok: true, ..Self::failed(check, message) }
    }
}

/// Reports what this program cannot see. The faults of the clusters themselves are in their status.
fn of_fleet(fleet: &FleetStatus) -> Vec<Check> {
    let mut checks = vec![Check::passed(CLUSTERS, format!("{} found", fleet.clusters.len()))];
    for problem in &fleet.problems {
        checks.push(Check::failed(problem.reason.name(), &problem.message));
    }
    for cluster in &fleet.clusters {
        let has_no_members = cluster.etcd.as_ref().is_none_or(|etcd| etcd.members.is_empty());
        for problem in &cluster.problems {
            let is_not_found = problem.reason == Reason::EtcdBlocked && has_no_members;
            let mut reasons = problem.includes.iter().chain([&problem.reason]);
            if is_not_found
                || reasons.any(|reason| matches!(reason, Reason::EtcdUnknown | Reason::TaskFailed))
            {
                checks.push(Check::failed(&cluster.cluster, &problem.message));
            }
        }
    }
    let gaps = || fleet.clusters.iter().flat_map(|cluster| &cluster.not_checked);
    if gaps().any(|gap| gap.cause != Omission::NotAsked) {
        // A role may leave checks out on purpose.
        let ok = gaps().all(|gap| gap.cause != Omission::Failed);
        checks.push(Check {
            check: "not checked".to_owned(),
            ok,
            message: fleet.gaps(false).join("\n"),
        });
    }
    let etcds = fleet.clusters.iter().flat_map(|cluster| &cluster.etcd);
    let members = etcds.flat_map(|etcd| &etcd.members);
    let all = members.clone().count();
    let answering = members.filter(|member| member.version.is_some()).count();
    if all > 0 {
        let message = format!("{answering} of {all} members answer");
        checks.push(Check { check: "etcd".to_owned(), ok: answering == all, message });
    }
    checks
}

/// Asks for permissions in all namespaces. A missing one does not fail the check, because watching
/// works without it.
async fn review(client: &Client, check: &str, task: Task) -> Check {
    match task.denied(client).await {
        Ok(missing) if missing.is_empty() => Check::passed(check, "yes"),
        Ok(missing) => {
            let missing: Vec<_> = missing.iter().map(ToString::to_string).collect();
            Check::passed(check, format!("no, or not in all namespaces: {}", missing.join(", ")))
        }
        Err(error) => Check::failed(check, describe(&error)),
    }
}

/// The reason in the answer of an API server, such as `Forbidden`, helps here.
fn describe(error: &(dyn Error + 'static)) -> String {
    causes_with(error, ToString::to_string)
}

impl fmt::Display for Checkup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.checks.iter().try_for_each(|check| writeln!(f, "{check}"))
    }
}

impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:18} {}", self.check, if self.ok { "" } else { "FAILED: " })?;
        for (index, line) in self.message.lines().enumerate() {
            write!(f, "{}{}", if index == 0 { "" } else { "\n  | " }, Printable::new(line))?;
        }
        Ok(())
    }
}
