//! [`UpgradePlan`]: where each cluster stands, and what comes next.

use std::fmt;

use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::upgrade::rollout::RolloutState;
use hcp_core::upgrade::{Step, UpgradeRecord, UpgradeRule};
use hcp_core::version::ReleaseVersion;
use hcp_core::{Finding, Printable, Severity};
use serde::Serialize;

use super::gitops::GitPatch;
use crate::NextAction;

/// The state of an upgrade at one time. `Display` prints all of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct UpgradePlan {
    /// The version that all clusters get.
    pub version: ReleaseVersion,
    /// The reason for this version.
    pub choice: Choice,
    /// The waves in their order.
    pub waves: Vec<WavePlan>,
    /// The clusters that no wave has chosen. They stay as they are.
    pub left_out: Vec<String>,
}

/// The reason for the version of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Choice {
    /// The target names it.
    Named,
    /// It is the newest release of its minor version.
    Newest,
    /// The releases up to this newer one have open risks, or no path, for more clusters.
    SaferThan(ReleaseVersion),
    /// An unfinished upgrade has given it to this cluster.
    Continued(String),
    /// Only node pools change, and their control plane runs it.
    OfControlPlane,
}

/// The state of one wave.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct WavePlan {
    /// The name.
    pub name: String,
    /// The highest number of clusters that change at one time.
    pub concurrency: usize,
    /// The time from the end of this wave to the beginning of the next.
    pub soak: SignedDuration,
    /// The clusters, by name.
    pub clusters: Vec<ClusterPlan>,
}

/// The state of one cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ClusterPlan {
    /// `NAMESPACE/NAME`.
    pub cluster: String,
    /// The version that is completely rolled out.
    pub version: Option<ReleaseVersion>,
    /// The present state.
    #[serde(flatten)]
    pub standing: Standing,
    /// The remaining steps. They may be unknown while the cluster changes.
    pub steps: Vec<Step>,
    /// The findings about the remaining steps.
    pub findings: Vec<Finding<UpgradeRule>>,
    /// The changes for those steps that belong into Git.
    pub patches: Vec<GitPatch>,
    /// The record of this upgrade, once it has begun.
    pub record: Option<UpgradeRecord>,
    /// `true` if the cluster has a release that others would get, and its outcome is not known.
    #[serde(skip)]
    pub(super) is_unproven: bool,
}

/// The state of a cluster in an upgrade.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "standing", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Standing {
    /// The first step is to be taken now. If it has a patch, it must be taken in Git.
    Due,
    /// The first step is allowed, but it is not the turn of this cluster.
    Waiting {
        /// The reason.
        reason: Wait,
    },
    /// A rollout is under way, or the cluster is not healthy yet.
    Rolling {
        /// The `NodePool`, or `None` for the `HostedCluster`.
        node_pool: Option<String>,
        /// The state of its rollout.
        rollout: RolloutState,
    },
    /// No step is allowed. The findings say why.
    Blocked,
    /// A rollout has failed, or has missed its deadline. No cluster takes another step.
    Failed {
        /// The `NodePool`, or `None` for the `HostedCluster`.
        node_pool: Option<String>,
        /// The state of its rollout.
        rollout: RolloutState,
    },
    /// The cluster and its pools are healthy with the target.
    Finished {
        /// The end of the upgrade.
        at: Timestamp,
    },
    /// The control plane, or each chosen pool, is newer than the target, and stays as it is.
    Ahead,
}

/// The reason for which a step waits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Wait {
    /// This cluster has failed.
    Failure(String),
    /// This earlier wave is not finished.
    Wave(String),
    /// An earlier wave soaks until this time.
    Soak(Timestamp),
    /// The next window opens at this time.
    Window(Timestamp),
    /// The wave has reached its limit on concurrency.
    Turn,
    /// The gate of the upgrader is closed, for this reason.
    Gate(String),
}

impl UpgradePlan {
    /// Returns the clusters of all waves.
    pub fn clusters(&self) -> impl Iterator<Item = &ClusterPlan> {
        self.waves.iter().flat_map(|wave| &wave.clusters)
    }

    /// Returns the steps whose images are to be written now.
    ///
    /// The steps of objects that come from Git are in [`due_in_git`](Self::due_in_git) instead. A
    /// release is not due while it fails on another cluster of the plan. Once it is taken back
    /// there, the objects do not show the failure; [`Upgrader::turn`](super::Upgrader::turn)
    /// remembers it.
    pub fn due(&self) -> impl Iterator<Item = (&ClusterPlan, &Step)> {
        self.all_due().filter(|(cluster, _)| cluster.next_patch().is_none())
    }

    /// Returns the changes that are to be committed now.
    pub fn due_in_git(&self) -> impl Iterator<Item = (&ClusterPlan, &GitPatch)> {
        self.all_due().filter_map(|(cluster, _)| Some((cluster, cluster.next_patch()?)))
    }

    pub(super) fn all_due(&self) -> impl Iterator<Item = (&ClusterPlan, &Step)> {
        let due = self.clusters().filter(|cluster| cluster.standing == Standing::Due);
        due.filter_map(|cluster| Some((cluster, cluster.steps.first()?)))
    }

    /// Returns `true` if something will change without anybody's help.
    pub(super) fn moves(&self) -> bool {
        self.due().next().is_some()
            || self.clusters().any(|cluster| cluster.standing.ends_by_itself())
    }

    /// Returns the actions that the findings of all clusters ask for.
    #[must_use]
    pub fn next_actions(&self) -> Vec<NextAction> {
        NextAction::of_findings(self.clusters().flat_map(|cluster| &cluster.findings))
    }

    /// Returns `true` if no cluster needs anything more.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.clusters().all(|cluster| cluster.standing.is_done())
    }

    /// Returns `true` if a cluster is blocked or has failed.
    #[must_use]
    pub fn needs_attention(&self) -> bool {
        self.clusters().any(|it| matches!(it.standing, Standing::Blocked | Standing::Failed { .. }))
    }
}

impl ClusterPlan {
    /// Returns `true` from the first step until a run has seen the end.
    pub(super) fn is_under_way(&self) -> bool {
        self.record.as_ref().is_some_and(|record| record.finished.is_none())
    }

    /// Returns `true` if no cluster may take another step because of this one.
    pub(super) fn has_failed(&self) -> bool {
        let mut rules = self.findings.iter().map(|finding| &finding.rule);
        matches!(self.standing, Standing::Failed { .. })
            || rules.any(|rule| matches!(rule, UpgradeRule::TakenBack { .. }))
    }

    /// Returns the first of the worst findings, if the cluster is blocked.
    pub(super) fn cause(&self) -> Option<&Finding<UpgradeRule>> {
        let worst = self.findings.iter().rev().max_by_key(|finding| finding.severity);
        worst.filter(|_| self.standing == Standing::Blocked)
    }

    /// Returns `true` if the cluster is blocked, and waiting is the remedy for all worst findings.
    pub(super) fn block_ends_by_itself(&self) -> bool {
        self.cause().is_some_and(|cause| {
            let mut worst = self.findings.iter().filter(|other| other.severity == cause.severity);
            worst.all(|finding| finding.rule.ends_by_itself())
        })
    }

    /// Returns the change for the first step, if it belongs into Git.
    pub(super) fn next_patch(&self) -> Option<&GitPatch> {
        self.patches.first().filter(|patch| patch.step == 1)
    }
}

impl Standing {
    pub(super) const fn is_done(&self) -> bool {
        matches!(self, Self::Finished { .. } | Self::Ahead)
    }

    /// Returns `true` if the state changes without anybody's help.
    pub(super) const fn ends_by_itself(&self) -> bool {
        matches!(
            self,
            Self::Rolling { .. }
                | Self::Waiting { reason: Wait::Soak(_) | Wait::Window(_) | Wait::Gate(_) }
        )
    }
}

impl fmt::Display for UpgradePlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "upgrade to {}", self.version)?;
        match &self.choice {
            Choice::Named => Ok(()),
            Choice::OfControlPlane => f.write_str(", the release of the control plane"),
            Choice::Newest => write!(f, ", the newest release of {}", self.version.minor()),
            Choice::SaferThan(newest) => {
                write!(
                    f,
                    "; the newer releases up to {newest} have unaccepted risks or no upgrade path (name \
                     such a release as the target to see why)"
                )
            }
            Choice::Continued(cluster) => {
                write!(
                    f,
                    ", the target of the upgrade already begun on {} (name a version to choose another target)",
                    Printable::new(cluster)
                )
            }
        }?;
        for WavePlan { name, concurrency, soak, clusters } in &self.waves {
            write!(f, "\n\nwave {}: {concurrency} at a time", Printable::new(name))?;
            if soak.is_positive() {
                write!(f, ", then a soak of {soak:#}")?;
            }
            clusters.iter().try_for_each(|cluster| write!(f, "\n{cluster}"))?;
        }
        if !self.left_out.is_empty() {
            write!(f, "\n\nin no wave: {}", Printable::new(&self.left_out.join(", ")))?;
        }
        Ok(())
    }
}

impl fmt::Display for ClusterPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "  {}", Printable::new(&self.cluster))?;
        self.version.iter().try_for_each(|version| write!(f, " at {version}"))?;
        write!(f, ": {}", self.standing)?;
        for severity in [Severity::Refusal, Severity::Warning, Severity::Notice] {
            for row in self.findings.iter().filter(|it| it.severity == severity).map(Finding::row) {
                write!(f, "\n    {severity} {} ({}): {}", row.rule, row.object, row.message)?;
                let is_accepted = severity == Severity::Warning && row.rule.starts_with("risk-");
                write!(f, "\n      -> {}", if is_accepted { "accepted" } else { &row.remedy })?;
            }
        }
        if !self.patches.is_empty() {
            f.write_str("\n    Commit a patch only when all steps before it are finished.")?;
        }
        for (number, step) in (1..).zip(&self.steps) {
            write!(f, "\n    step {number}: {step}")?;
            match self.patches.iter().find(|patch| patch.step == number) {
                Some(patch) => {
                    write!(f, "\n      {}", patch.to_string().replace('\n', "\n      "))?;
                }
                None if step.node_pool.is_none() => {
                    write!(f, "\n      {}", Printable::new(&step.image))?;
                }
                None => {}
            }
        }
        Ok(())
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Due => "ready for its next step".to_owned(),
            Self::Waiting { reason } => reason.to_string(),
            Self::Rolling { node_pool, rollout } => rollout_line(node_pool.as_deref(), rollout),
            Self::Blocked => "BLOCKED".to_owned(),
            Self::Failed { node_pool, rollout } => {
                format!("FAILED: {}", rollout_line(node_pool.as_deref(), rollout))
            }
            Self::Finished { .. } => "finished".to_owned(),
            Self::Ahead => "is newer than the target, and stays as it is".to_owned(),
        };
        Printable::new(&text).fmt(f)
    }
}

/// Describes the rollout of a pool or of the control plane.
pub(super) fn rollout_line(pool: Option<&str>, rollout: &RolloutState) -> String {
    let part = pool.map_or_else(|| "hosted cluster".to_owned(), |pool| format!("node pool {pool}"));
    format!("{part}: {rollout}")
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failure(cluster) => write!(f, "stopped, because {cluster} has failed"),
            Self::Wave(wave) => write!(f, "waits for the wave {wave}"),
            Self::Soak(end) => write!(f, "waits for the end of the soak time at {end:.0}"),
            Self::Window(opening) => write!(f, "waits for the window at {opening:.0}"),
            Self::Turn => f.write_str("waits for its turn"),
            Self::Gate(why) => write!(f, "waits for the gate: {}", Printable::new(why)),
        }
    }
}
