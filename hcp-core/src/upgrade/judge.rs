//! Applies the rules to a hosted cluster: to its present state, and to every step of an upgrade.
//!
//! `subject` reads the objects, and `facts` finds out once how far the release in the spec has got. The other modules hold the
//! rules. The order of the calls in this file is the order of the findings.

mod conditions;
mod control_plane;
mod facts;
mod graph;
mod image;
mod input;
mod pools;
mod rollout;
mod skew;
mod subject;

use self::facts::ReleaseFacts;
use super::{Release, Source, UpgradeRecord, UpgradeRule};
use crate::api::NodePool;
use crate::version::ReleaseVersion;
use crate::{Finding, JsonPath, Rule as _, Severity};

pub(super) use self::input::unusable;
pub(super) use self::subject::Subject;

/// The versions at one point of an upgrade.
#[derive(Clone, Debug)]
pub(super) struct State {
    /// The release that is completely rolled out.
    pub(super) release: Release,
    /// The versions of each node pool, in the order of the cluster's list.
    pub(super) pools: Vec<PoolVersions>,
    /// The newest version that some components already run.
    pub(super) begun: Option<ReleaseVersion>,
    /// `true` for the present, to which the conditions of the cluster apply.
    pub(super) is_present: bool,
}

/// The versions of one node pool.
#[derive(Clone, Debug)]
pub(super) struct PoolVersions {
    /// The version of the oldest node, if it is known.
    pub(super) oldest: Option<ReleaseVersion>,
    pub(super) update: PoolUpdate,
}

/// The release that a node pool is getting.
#[derive(Clone, Debug)]
pub(super) enum PoolUpdate {
    None,
    To(ReleaseVersion),
    /// The pool may be getting a release whose version is not known.
    Unknown,
}

/// Applies the rules and collects the findings.
pub(super) struct Judge<'a> {
    pub(super) subject: Subject<'a>,
    pub(super) findings: Vec<Finding<UpgradeRule>>,
}

impl PoolUpdate {
    /// Returns `true` if this version is certainly no downgrade from the update.
    pub(super) fn allows(&self, version: &ReleaseVersion) -> bool {
        match self {
            Self::None => true,
            Self::To(next) => next <= version,
            Self::Unknown => false,
        }
    }
}

impl<'a> Judge<'a> {
    pub(super) const fn new(subject: Subject<'a>) -> Self {
        Self { subject, findings: Vec::new() }
    }

    /// Judges the present state. Returns it, and the release that is being rolled out.
    pub(super) fn inspect(&mut self, target: &Release) -> Option<(State, Option<Release>)> {
        self.check_input();
        if self.subject.object.metadata.deletion_timestamp.is_some() {
            let path = JsonPath::fields("metadata.deletionTimestamp");
            self.add(Severity::Refusal, path, UpgradeRule::BeingDeleted);
        }
        let pools = self
            .subject
            .cluster
            .node_pools
            .iter()
            .map(|pool| self.check_pool(pool, target))
            .collect();
        let facts = ReleaseFacts::of(self.subject, target);
        // Most conditions are bad until the installation is finished.
        let conditions = if facts.is_some() { self.subject.object.conditions() } else { &[] };
        self.check_obstacles(None, self.subject.object.spec.paused_until.as_deref(), conditions);
        let annotations = self.subject.object.metadata.annotations.as_ref();
        if let Some(nodes) =
            annotations.and_then(|all| all.get(crate::pause::holds::HELD_NODES_ANNOTATION)).cloned()
        {
            self.add(
                Severity::Refusal,
                JsonPath::fields("metadata.annotations"),
                UpgradeRule::MachinesHeld { nodes },
            );
        }
        let Some(facts) = facts else {
            let path = JsonPath::fields("status.version.history");
            // Without a version, no other rule applies. So nobody can accept this.
            let finding = Finding::new(Severity::Refusal, path, UpgradeRule::NotInstalled);
            self.findings
                .push(finding.of(format!("HostedCluster {}", self.subject.cluster.name())));
            return None;
        };
        let state = State {
            release: facts.running.clone(),
            pools,
            begun: facts.newest_begun().cloned(),
            is_present: true,
        };
        self.check_way_back(&facts, target);
        let rolling = self.check_rollout(&facts, &state, target);
        Some((state, rolling))
    }

    /// Names a recorded upgrade whose target the control plane or a pool still lacks.
    pub(super) fn unfinished_upgrade(
        &self,
        state: &State,
        target: &Release,
    ) -> Option<Finding<UpgradeRule>> {
        let record = UpgradeRecord::of(self.subject.object).ok()??;
        let pools = state.pools.iter().filter_map(|pool| pool.oldest.as_ref());
        let is_reached = pools.chain([state.release.version()]).all(|own| *own >= record.to);
        if record.finished.is_some() || is_reached {
            return None;
        }
        let severity =
            if record.to == *target.version() { Severity::Notice } else { Severity::Warning };
        let rule = UpgradeRule::OtherUpgrade { to: record.to };
        let finding = Finding::new(severity, JsonPath::fields("metadata.annotations"), rule);
        Some(finding.of(format!("HostedCluster {}", self.subject.cluster.name())))
    }

    /// Judges the step from a state to the next release of the control plane.
    pub(super) fn step(&mut self, state: &State, to: &Release) {
        let from = state.release.version();
        let is_new_minor = to.version().minor() > from.minor();
        self.check_distance(state, to);
        self.check_operator(to);
        self.check_image(to);
        self.check_reported_risks(state, to.version());
        if to.version() != from {
            self.check_known(to.version());
        }
        self.check_pinned(to, is_new_minor);
        if is_new_minor {
            self.check_new_minor();
        }
        if state.is_present {
            self.check_etcd();
            self.check_proxy();
            let changes_minor = self.subject.operator_sees_other_minor(from, to.version());
            self.check_upgradeable(to, changes_minor && to.version() >= from);
            if to.version() != from {
                self.check_offered(
                    to,
                    changes_minor && to.version().minor() == from.minor().plus(1),
                );
            }
        }
        self.check_skew(state, to);
    }

    /// Judges the step from a state to the next release, without adding to the findings.
    pub(super) fn preview(&self, state: &State, to: &Release) -> Vec<Finding<UpgradeRule>> {
        let mut ahead = Self::new(self.subject);
        ahead.step(state, to);
        ahead.findings
    }

    fn add(&mut self, severity: Severity, path: JsonPath, rule: UpgradeRule) {
        self.add_to(format!("HostedCluster {}", self.subject.cluster.name()), severity, path, rule);
    }

    fn add_to_pool(
        &mut self,
        pool: &NodePool,
        severity: Severity,
        path: JsonPath,
        rule: UpgradeRule,
    ) {
        let namespace = pool.metadata.namespace.as_deref().unwrap_or_default();
        let name = pool.metadata.name.as_deref().unwrap_or_default();
        self.add_to(format!("NodePool {namespace}/{name}"), severity, path, rule);
    }

    fn add_to(&mut self, object: String, severity: Severity, path: JsonPath, rule: UpgradeRule) {
        // Nobody can accept on behalf of the operator.
        let optional = rule.source() != Source::HyperShift;
        let accepted = optional && self.subject.accepts(rule.id());
        let severity = if accepted { severity.min(Severity::Warning) } else { severity };
        self.findings.push(Finding::new(severity, path, rule).of(object));
    }
}

/// The rule against going back to an older version.
fn downgrade(from: ReleaseVersion, to: ReleaseVersion) -> UpgradeRule {
    if to.minor() < from.minor() {
        UpgradeRule::MinorDowngrade { from, to }
    } else {
        UpgradeRule::PatchDowngrade { from, to }
    }
}
