//! Decides which nodes change now.
//!
//! Only this file adds actions to the plan. The other modules classify nodes, count them, and explain waits.

mod capacity;
mod disposition;
mod explain;
mod goal;
mod health;
mod pool;
mod timers;

use std::cmp::Reverse;
use std::collections::HashSet;

use hcp_core::Severity;
use jiff::Timestamp;

use self::capacity::DrainSlots;
use self::disposition::{Disposition, DrainReview, Work};
use self::explain::{
    explain_control_plane, explain_drain, explain_limit, explain_wait, needs_explanation,
};
use self::goal::Goal;
use self::pool::Pool;
use self::timers::look_again;
use super::{Action, Node, Observed, Plan, RolloutRule, Strategy, Update, Why};

/// Plans the next actions of a rollout.
///
/// The plan depends on the arguments only, so a controller can stop after any action and plan again. The target may change at
/// any time: to roll back, set the earlier [`Observed::revision`] again.
///
/// ```
/// use hcp_nodepool::rollout::{self, Action, Node, Observed, Strategy, Update};
/// # let monday = "2026-03-02T08:00:00Z".parse()?;
/// # let now = "2026-03-05T10:00:00Z".parse()?;
///
/// let nodes = ["a", "b", "c"].map(|name| Node::new(name, "4.15.9", monday).ready_since(monday));
/// let observed = Observed::new("workers", 3, "4.16.2", nodes.into());
/// let strategy = Strategy::new(Update::rolling(1, 0));
///
/// let plan = rollout::plan(&observed, &strategy, now);
/// for action in &plan.actions {
///     match action {
///         Action::Create { count } => assert_eq!(*count, 1), // the new node comes before an old one goes
///         other => panic!("{other}"),
///     }
/// }
/// assert_eq!(plan.to_string(), "workers: 0 of 3 nodes run 4.16.2, 3 in service\n  create a node");
/// # Ok::<(), jiff::Error>(())
/// ```
#[must_use]
pub fn plan(observed: &Observed, strategy: &Strategy, now: Timestamp) -> Plan {
    let goal = Goal::new(observed, strategy, now);
    let mut pass = Pass::new(&goal);
    if let Some(by) = observed.paused.clone() {
        pass.find(Severity::Notice, RolloutRule::Paused { by });
        // A pause must not hide dead nodes.
        if observed.nodes.iter().any(|node| goal.is_dead(node)) {
            pass.plan.findings.extend(explain_wait(&pass.pool));
        }
        return pass.plan;
    }
    pass.judge_revision();
    pass.continue_drains();
    pass.shrink();
    pass.repair();
    pass.renew();
    pass.create();
    pass.finish()
}

/// The nodes and the plan during one call of [`plan`].
struct Pass<'a> {
    goal: &'a Goal<'a>,
    pool: Pool<'a>,
    drains: DrainSlots<'a>,
    plan: Plan,
}

impl<'a> Pass<'a> {
    fn new(goal: &'a Goal<'a>) -> Self {
        let pool = Pool::new(goal);
        let mut plan = Plan::new(goal.observed);
        plan.updated = pool.fresh.len();
        plan.in_service = pool.capacity.in_service;
        Self { goal, pool, drains: DrainSlots::new(goal), plan }
    }

    /// Stops the rollout if a new or updated node is not ready in time.
    fn judge_revision(&mut self) {
        if let Some(rule) = self.pool.failed_revision() {
            self.pool.halted = true;
            self.find(Severity::Refusal, rule);
        }
    }

    /// Continues, ends or undoes what earlier plans have begun.
    fn continue_drains(&mut self) {
        let mut busy = std::mem::take(&mut self.pool.busy);
        busy.sort_by_key(|node| {
            let goes_first =
                self.goal.is_in_place().then(|| (node.delete_first, !node.has_been_ready()));
            (goes_first, !self.goal.is_fresh(node), !node.ready, &node.name)
        });
        let mut review = DrainReview::new(&self.pool, &busy);
        for node in busy {
            if !review.is_suspended(&self.pool, node) {
                self.plan.findings.extend(explain_drain(self.goal, node));
            }
            let disposition = review.disposition(&self.pool, node);
            review.count(node, disposition);
            self.apply(node, disposition);
        }
    }

    fn apply(&mut self, node: &'a Node, disposition: Disposition) {
        match disposition {
            Disposition::Return | Disposition::Uncordon => {
                self.plan.actions.push(Action::Uncordon { node: node.name.clone() });
                if self.goal.is_fresh(node) {
                    self.pool.fresh.push(node);
                } else {
                    self.pool.old.push(node);
                }
            }
            Disposition::Hold(work) => {
                self.pool.old.push(node);
                self.carry_out(node, work);
            }
            Disposition::UpdateInPlace(work) => {
                self.pool.fresh.push(node);
                self.carry_out(node, work);
            }
            Disposition::KeepForRollback(work) | Disposition::Remove(work) => {
                self.carry_out(node, work);
            }
        }
    }

    fn carry_out(&mut self, node: &Node, work: Work) {
        match work {
            Work::Wait => {}
            Work::Evict => self.go_on_draining(node),
            Work::Update => self.plan.actions.push(Action::Update { node: node.name.clone() }),
            Work::Delete => self.plan.actions.push(Action::Delete { node: node.name.clone() }),
        }
    }

    fn go_on_draining(&mut self, node: &Node) {
        let why = if !node.ready {
            Why::Broken(node.since)
        } else if self.goal.is_fresh(node) {
            Why::Surplus
        } else {
            Why::Outdated(node.revision.clone())
        };
        self.plan.actions.push(Action::Drain { node: node.name.clone(), why });
    }

    /// Drains nodes that are too many, for example after the pool was scaled down.
    fn shrink(&mut self) {
        let replaces = self.goal.replaces();
        let surge = if replaces && !self.pool.old.is_empty() { self.pool.extra() } else { 0 };
        let excess = self.pool.alive().saturating_sub(self.goal.wanted + surge);
        // As long as others soak, the old nodes serve and stay. New ones would be created again.
        let new = self
            .pool
            .fresh
            .iter()
            .filter(|node| self.goal.is_in_place() || (!replaces && node.delete_first));
        let nodes = self.pool.old.iter().chain(new).copied().collect();
        self.drain(nodes, excess, self.goal.wanted, |_| Why::Surplus);
        let excess = self.pool.fresh.len().saturating_sub(self.goal.wanted);
        self.drain(self.pool.fresh.clone(), excess, self.goal.wanted, |_| Why::Surplus);
        if self.goal.strategy.update == Update::BlueGreen && self.goal.opens.is_none() {
            // The revision has changed again. The first set stays, because it is the one to go back to.
            let excess = self.pool.old.len().saturating_sub(self.goal.wanted);
            let mut newest = self.pool.old.clone();
            newest.sort_by_key(|node| (self.goal.serves(node), Reverse(node.created), &node.name));
            newest.truncate(excess);
            self.drain(newest, excess, self.goal.wanted, |node| {
                Why::Outdated(node.revision.clone())
            });
        }
    }

    /// Drains nodes that have not been ready for too long. They share the availability budget with the rollout.
    fn repair(&mut self) {
        let nodes = self.pool.old.iter().chain(&self.pool.fresh).copied();
        let broken: Vec<_> = nodes.filter(|node| self.pool.is_broken(node)).collect();
        if broken.is_empty() {
            return;
        }
        if let Some((broken, of)) = self.pool.outage() {
            self.find(Severity::Refusal, RolloutRule::TooManyBroken { broken, of });
            return;
        }
        let count = broken.len();
        if self.pool.are_returning() {
            return;
        }
        // A person or a full disk may keep a node out of service for weeks.
        let by_hand = self
            .goal
            .observed
            .nodes
            .iter()
            .filter(|node| {
                if node.ready {
                    is_cordoned_by_hand(node) || node.refuses_pods
                } else {
                    node.skip_repair
                }
            })
            .count();
        let others_out =
            self.goal.wanted.saturating_sub(self.pool.capacity.in_service + count + by_hand);
        let slots = (self.goal.wanted - self.goal.floor).max(1).saturating_sub(others_out);
        self.drain(broken, slots, self.goal.floor, |node| Why::Broken(node.since));
    }

    /// Drains nodes that run another revision, as far as availability allows.
    ///
    /// Source: Cluster API, `reconcileOldMachineSetsRollingUpdate`.
    fn renew(&mut self) {
        if self.pool.old.is_empty()
            || self.pool.halted
            || self.goal.strategy.update == Update::OnDelete
        {
            return;
        }
        if let Some(opens) = self.goal.opens {
            if !self.goal.observed.held {
                self.find(Severity::Notice, RolloutRule::WindowClosed { opens });
            }
            return;
        }
        if self.goal.strategy.update == Update::BlueGreen
            && self.pool.capacity.fresh_in_service < self.goal.wanted
        {
            return;
        }
        let fresh_out = self.pool.fresh.len().saturating_sub(self.pool.capacity.fresh_in_service);
        // A node that is spared during an outage keeps its drain, and its part of the budget.
        let spared = self.pool.old.iter().filter(|node| self.goal.is_busy(node)).count();
        let budget = self.pool.alive().saturating_sub(self.goal.floor + fresh_out + spared);
        self.drain(self.pool.old.clone(), budget, self.goal.floor, |node| {
            Why::Outdated(node.revision.clone())
        });
    }

    /// Drains up to `most` of these nodes, and leaves `floor` nodes in service.
    fn drain(
        &mut self,
        mut nodes: Vec<&'a Node>,
        mut most: usize,
        floor: usize,
        why: fn(&Node) -> Why,
    ) {
        if most == 0 {
            return;
        }
        nodes.sort_by_cached_key(|node| {
            let is_open = !node.refuses_pods && !node.cordoned;
            // A node that is cut off may still run its pods. A machine that has never joined has none.
            let health = (self.goal.serves(node), node.ready, node.has_been_ready(), is_open);
            // A node without a cordon may still be updating, and may reboot at any moment.
            let order =
                (!node.delete_first, self.goal.is_fresh(node), health, node.updating.is_none());
            // The nodes of an abandoned revision have not proved themselves.
            (
                order,
                self.goal.has_passed(node.since, self.goal.strategy.soak),
                node.created,
                &node.name,
            )
        });
        let mut drained = HashSet::new();
        let mut limited = false;
        let allowed = most;
        for node in nodes {
            // Other drains may wait for the pods of a dead node, so its repair must not wait for them.
            let is_repair = matches!(why(node), Why::Broken(_));
            if drained.len() == most {
                break;
            }
            let is_needed =
                self.pool.must_stay(node, floor) || self.drains.must_wait(self.goal, node);
            if is_needed || !(is_repair || self.drains.has_room(&node.zone)) {
                limited |= !is_needed;
                // No other node may go instead of the one that somebody has chosen.
                most -= usize::from(node.delete_first && why(node) == Why::Surplus);
                continue;
            }
            self.drains.begin(node);
            self.pool.capacity.take(self.goal, node);
            self.plan.actions.push(Action::Drain { node: node.name.clone(), why: why(node) });
            drained.insert(&node.name);
        }
        if limited && drained.len() < allowed {
            let limit = explain_limit(self.goal, &self.plan);
            self.plan.findings.extend(limit);
        }
        self.pool.old.retain(|node| !drained.contains(&node.name));
        self.pool.fresh.retain(|node| !drained.contains(&node.name));
    }

    /// Creates the nodes that are missing.
    ///
    /// Source: Cluster API, `NewMSNewReplicas`.
    fn create(&mut self) {
        let total = self.goal.observed.nodes.len();
        let replaces = self.goal.replaces();
        let waits = self.pool.halted || (self.goal.opens.is_some() && !self.pool.old.is_empty());
        let surge = if replaces && !waits { self.goal.surge } else { 0 };
        let missing =
            self.goal.wanted.saturating_sub(if replaces { self.pool.fresh.len() } else { total });
        let room = (self.goal.wanted + surge).saturating_sub(total);
        if let Ok(count @ 1..) = u32::try_from(missing.min(room)) {
            self.plan.actions.push(Action::Create { count });
        }
    }

    fn finish(mut self) -> Plan {
        let nodes = &self.goal.observed.nodes;
        let mut cordoned = nodes.iter().filter(|node| is_cordoned_by_hand(node));
        if let Some(node) = cordoned.next() {
            let node = node.name.clone();
            let count = 1 + cordoned.count();
            self.find(Severity::Warning, RolloutRule::Cordoned { node, count });
        }
        self.plan.finished = self.plan.actions.is_empty()
            && [self.pool.fresh.len(), self.pool.capacity.fresh_in_service, nodes.len()]
                == [self.goal.wanted; 3];
        if needs_explanation(self.goal, &self.plan) {
            self.plan.findings.extend(explain_wait(&self.pool));
        }
        self.plan.findings.extend(explain_control_plane(self.goal));
        let mut unchanged = nodes.iter().filter(|node| node.old_machine);
        if let Some(node) = unchanged.next() {
            let node = node.name.clone();
            let count = 1 + unchanged.count();
            self.find(Severity::Notice, RolloutRule::OldMachine { node, count });
        }
        self.plan.look_again = look_again(self.goal, self.plan.finished);
        self.plan
    }

    fn find(&mut self, severity: Severity, rule: RolloutRule) {
        self.plan.find(severity, rule);
    }
}

fn is_cordoned_by_hand(node: &Node) -> bool {
    node.cordoned && node.drain.is_none() && node.deleting.is_none()
}
