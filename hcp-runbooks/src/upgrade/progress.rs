//! The reports of a run.

use std::collections::BTreeMap;
use std::fmt;
use std::mem::discriminant;

use hcp_core::upgrade::{Step, UpgradeRule};
use hcp_core::{Finding, Rule as _};
use hcp_nodepool::diagnosis::Diagnosis;
use serde::Serialize;

use super::gitops::GitPatch;
use super::plan::{Standing, UpgradePlan};

/// An event of a run. `cluster` is `NAMESPACE/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
#[non_exhaustive]
pub enum Progress {
    /// A cluster has a new standing. If it is blocked, the worst finding is the cause.
    Changed {
        cluster: String,
        #[serde(flatten)]
        standing: Standing,
        cause: Option<Box<Finding<UpgradeRule>>>,
    },
    /// The store has a new backup in this file.
    BackedUp { cluster: String, file: String },
    /// The image of a step was written.
    Began { cluster: String, step: Step },
    /// A step is due, but belongs into Git.
    HandedOver { cluster: String, patch: GitPatch },
    /// The rollout of a node pool is held up, but has not missed its deadline yet.
    PoolHeld { diagnosis: Diagnosis },
    /// A request has failed, and will be repeated.
    Retrying { cause: String },
}

/// Passes each event on once.
pub(super) struct Reporter<'a> {
    listener: &'a mut (dyn FnMut(&Progress) + Send),
    standings: BTreeMap<String, Standing>,
    /// The causes that hold each pool up.
    holds: BTreeMap<String, Vec<&'static str>>,
}

impl<'a> Reporter<'a> {
    pub(super) fn new(listener: &'a mut (dyn FnMut(&Progress) + Send), plan: &UpgradePlan) -> Self {
        let standings = plan.clusters().map(|it| (it.cluster.clone(), it.standing.clone()));
        Self { listener, standings: standings.collect(), holds: BTreeMap::new() }
    }

    pub(super) fn tell(&mut self, progress: &Progress) {
        progress.log();
        (self.listener)(progress);
    }

    pub(super) fn tell_changes(&mut self, plan: &UpgradePlan) {
        for own in plan.clusters() {
            let (cluster, standing) = (own.cluster.clone(), own.standing.clone());
            let is_new = match self.standings.insert(cluster.clone(), standing.clone()) {
                Some(old) if old.is_done() => discriminant(&old) != discriminant(&standing),
                old => old.as_ref() != Some(&standing),
            };
            if is_new && standing != Standing::Due {
                let cause = own.cause().cloned().map(Box::new);
                self.tell(&Progress::Changed { cluster, standing, cause });
            }
        }
    }

    pub(super) fn tell_holds(&mut self, diagnosis: Diagnosis) {
        let stuck = diagnosis.holds.iter().filter(|hold| hold.stuck);
        let causes: Vec<_> = stuck.map(|hold| hold.cause.id()).collect();
        let old = self.holds.insert(diagnosis.pool.clone(), causes.clone());
        if !causes.is_empty() && old != Some(causes) {
            self.tell(&Progress::PoolHeld { diagnosis });
        }
    }
}

impl Progress {
    pub(super) fn log(&self) {
        tracing::info!(progress = %self, "upgrade");
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Changed { cluster, cause: Some(cause), .. } => {
                write!(f, "{cluster}: blocked by {cause}")
            }
            Self::Changed { cluster, standing, .. } => write!(f, "{cluster}: {standing}"),
            Self::BackedUp { cluster, file } => write!(f, "{cluster}: backed up to {file}"),
            Self::Began { cluster, step } => write!(f, "{cluster}: began {step}"),
            Self::HandedOver { cluster, patch } => {
                write!(f, "{cluster}: commit this now:\n{patch}")
            }
            Self::PoolHeld { diagnosis } => diagnosis.fmt(f),
            Self::Retrying { cause } => write!(f, "will try again: {cause}"),
        }
    }
}
