//! Decides which nodes change now.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashSet};

use hcp_core::{Finding, JsonPath, Severity};
use jiff::{SignedDuration, Timestamp};

use super::rule::FOR_A_PERSON;
use super::{Action, Node, Observed, Plan, RolloutRule, Strategy, Update, Updating, Why};
use crate::drain::{Drain, DrainState, PodStep, Step};

/// The time that a drain may take before a person should know.
const USUAL_DRAIN: SignedDuration = SignedDuration::from_mins(5);
/// The time for which a node that has served may be down before a person should know.
const USUAL_OUTAGE: SignedDuration = SignedDuration::from_mins(10);
/// The time in which all healthy nodes return after an outage.
const RETURNING: SignedDuration = SignedDuration::from_mins(3);

/// Plans the next actions of a rollout.
///
/// The plan depends on the arguments only, so a controller can stop after any action and plan again. The target may change at
/// any time: to roll back, set the earlier [`Observed::revision`] again.
///
/// ```
/// use hcp_nodepool::rollout::{self, Action, Node, Observed, Strategy, Update};
/// # let (monday, now) = ("2026-03-02T08:00:00Z".parse()?, "2026-03-05T10:00:00Z".parse()?);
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
    let mut pass = Pass::new(observed, strategy, now);
    if let Some(by) = observed.paused.clone() {
        pass.find(Severity::Notice, RolloutRule::Paused { by });
        // A pause must not hide dead nodes.
        if observed.nodes.iter().any(|node| pass.is_dead(node)) {
            pass.explain_wait();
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
    observed: &'a Observed,
    strategy: &'a Strategy,
    now: Timestamp,
    wanted: usize,
    /// The number of nodes that may exist beyond the wanted ones.
    surge: usize,
    /// The number of nodes that must stay in service.
    floor: usize,
    /// Nodes that run the revision, and nodes that are being updated to it.
    fresh: Vec<&'a Node>,
    /// Nodes that run another revision and are not being drained.
    old: Vec<&'a Node>,
    /// Nodes that an earlier plan has drained or updated.
    busy: Vec<&'a Node>,
    /// The number of nodes in service.
    in_service: usize,
    /// The number of nodes that are ready and not cordoned.
    up: usize,
    /// The number of these that refuse pods.
    refusing: usize,
    /// The number of nodes in service that run the revision.
    fresh_in_service: usize,
    /// The revision of the oldest node.
    first: Option<&'a String>,
    /// The number of nodes that rollouts have added since, and that are not being drained.
    added: usize,
    /// The number of nodes that are to go first, and are not being drained.
    marked: usize,
    /// The number of other nodes that are not ready, and are neither being drained nor updated.
    down: usize,
    /// `true` if a node has come up with the revision.
    proven: bool,
    /// `true` if a node has not come up with the revision in time.
    halted: bool,
    /// The time at which the next maintenance window opens, or `None` if one is open.
    opens: Option<Timestamp>,
    /// The number of nodes that are being drained, by zone.
    drains: BTreeMap<&'a str, u32>,
    plan: Plan,
}

impl<'a> Pass<'a> {
    fn new(observed: &'a Observed, strategy: &'a Strategy, now: Timestamp) -> Self {
        let (surge, unavailable) = strategy.update.resolve(observed.replicas);
        let wanted = observed.replicas as usize;
        let plan = Plan::new(observed);
        let (fresh, old, busy) = (Vec::new(), Vec::new(), Vec::new());
        let mut pass = Self {
            observed,
            strategy,
            now,
            wanted,
            surge: surge as usize,
            floor: wanted - unavailable as usize,
            fresh,
            old,
            busy,
            in_service: 0,
            up: 0,
            refusing: 0,
            fresh_in_service: 0,
            first: observed
                .nodes
                .iter()
                .filter(|it| it.deleting.is_none())
                .min_by_key(|it| it.created)
                .map(|it| &it.revision),
            added: 0,
            marked: 0,
            down: 0,
            proven: false,
            halted: false,
            opens: if observed.held { Some(Timestamp::MAX) } else { strategy.opens(now) },
            drains: BTreeMap::new(),
            plan,
        };
        for other in &observed.other_drains {
            *pass.drains.entry(&other.zone).or_default() += 1;
        }
        for node in &observed.nodes {
            if node.is_being_drained() {
                *pass.drains.entry(&node.zone).or_default() += 1;
            }
            if node.deleting.is_none() {
                pass.sort_in(node);
            }
        }
        (pass.plan.updated, pass.plan.in_service) = (pass.fresh.len(), pass.in_service);
        pass
    }

    fn sort_in(&mut self, node: &'a Node) {
        let (is_fresh, serves) = (self.is_fresh(node), self.serves(node));
        if self.is_busy(node) {
            self.busy.push(node);
        } else if is_fresh {
            self.fresh.push(node);
            self.proven |= node.ready;
        } else {
            self.old.push(node);
        }
        if node.drain.is_none() {
            self.added += usize::from(is_fresh || self.first != Some(&node.revision));
            self.marked += usize::from(node.delete_first);
            self.down += usize::from(!node.delete_first && !node.ready && !self.is_busy(node));
        }
        self.up += usize::from(self.is_up(node));
        self.refusing += usize::from(self.is_up(node) && node.refuses_pods);
        self.in_service += usize::from(serves);
        self.fresh_in_service += usize::from(serves && is_fresh);
    }

    fn is_fresh(&self, node: &Node) -> bool {
        let target = &self.observed.revision;
        node.revision == *target && node.updating.as_ref().is_none_or(|it| it.to == *target)
    }

    /// Returns `true` if the node is being drained or updated. One that a person has uncordoned after the failed update to another
    /// revision may have pods, even if it is not ready. It waits for its turn like every old node.
    fn is_busy(&self, node: &Node) -> bool {
        let is_out = |it: &Updating| it.to == self.observed.revision;
        node.drain.is_some() || node.updating.as_ref().is_some_and(is_out)
    }

    fn is_up(&self, node: &Node) -> bool {
        node.ready && !node.cordoned && !self.is_busy(node) && node.deleting.is_none()
    }

    /// Returns `true` if the node counts as in service.
    fn serves(&self, node: &Node) -> bool {
        let soaked = !self.is_fresh(node) || self.has_passed(node.since, self.strategy.soak);
        self.is_up(node) && !node.refuses_pods && soaked
    }

    /// Returns the number of nodes that can stand in for this one. A node that refuses pods only stands in for its like.
    const fn up_for(&self, node: &Node) -> usize {
        if node.refuses_pods { self.up } else { self.up - self.refusing }
    }

    fn has_passed(&self, since: Timestamp, duration: SignedDuration) -> bool {
        // The clock of a node may be ahead.
        duration.is_zero() || self.now.duration_since(since) >= duration
    }

    fn alive(&self) -> usize {
        self.fresh.len() + self.old.len()
    }

    fn is_in_place(&self) -> bool {
        matches!(self.strategy.update, Update::InPlace { .. })
    }

    /// Stops the rollout if a new or updated node is not ready in time.
    fn judge_revision(&mut self) {
        let target = &self.observed.revision;
        let late_since = |node: &&'a Node| {
            let since = match &node.updating {
                Some(it) if it.to == *target && !was_dead(node, it) => it.started,
                None if self.is_fresh(node) && !node.ready => node.since,
                _ => return None,
            };
            let stays = node.drain.is_none() || self.is_in_place();
            let late = self.has_passed(since, self.strategy.deadline);
            (stays && late && !self.is_repairable(node)).then_some((since, *node))
        };
        let late: Vec<_> = self.fresh.iter().chain(&self.busy).filter_map(late_since).collect();
        let first = late.iter().min_by_key(|(since, node)| (*since, &node.name));
        let Some(&(since, node)) = first else { return };
        let rule = RolloutRule::NotReady {
            revision: target.clone(),
            node: node.name.clone(),
            count: late.len(),
            since,
            problem: node.problem.clone(),
        };
        self.halted = true;
        self.find(Severity::Refusal, rule);
    }

    /// Continues, ends or undoes what earlier plans have begun.
    fn continue_drains(&mut self) {
        let mut busy = std::mem::take(&mut self.busy);
        busy.sort_by_key(|node| {
            let goes_first =
                self.is_in_place().then(|| (node.delete_first, !node.has_been_ready()));
            (goes_first, !self.is_fresh(node), !node.ready, &node.name)
        });
        // A blue-green rollout keeps this many drained nodes, to go back to them.
        let mut kept = if self.old_set_can_go(&busy) { 0 } else { self.wanted };
        kept = kept.saturating_sub(self.old.len());
        // A rollback in two edits leads through a third revision. The first set must outlast it.
        let first = self.first.filter(|first| self.old.iter().any(|node| node.revision != **first));
        let is_unrested =
            |first: &&String| busy.iter().any(|it| it.revision == **first && !self.has_rested(it));
        let first = first.filter(is_unrested);
        let has_outage = self.outage().is_some() || self.are_returning();
        // If the new nodes are down too, the revision is not the remedy.
        let is_futile = self.halted || has_outage && !self.fresh.is_empty() && !self.proven;
        let is_unsettled = has_outage || self.fresh.iter().any(|node| !node.has_been_ready());
        let (mut returned, before) = (0, (self.up, self.refusing));
        for node in busy {
            let over = node.drain.as_ref().is_some_and(Drain::is_over);
            // Pods may leave a node that is kept after its timeout.
            let has_work = node.drain.as_ref().is_some_and(|it| {
                it.ended.is_none() || self.opens.is_none() && it.evictions().next().is_some()
            });
            let is_broken = !has_outage && self.is_broken(node);
            let waits = !is_broken && self.waits_for_window(node);
            if !waits {
                self.report(node);
            }
            // A blue-green rollout does not need the nodes that it has drained.
            let is_kept = over && self.strategy.update == Update::BlueGreen;
            let returns = waits && node.ready && node.updating.is_none() && !is_kept;
            // A node that is down, but not broken, may still run its pods, and may come back.
            let may_recover = !node.ready && !is_broken && node.updating.is_none();
            let is_outdated = !self.is_fresh(node) && self.strategy.update != Update::OnDelete;
            let is_spared = may_recover
                && node.has_been_ready()
                && self.up < self.wanted
                && if is_outdated { is_futile } else { is_unsettled };
            if returns || self.returns(node, self.in_service + returned) {
                returned += 1;
                self.up += 1;
                self.refusing += usize::from(node.refuses_pods);
                self.uncordon(node);
            } else if waits {
                self.old.push(node);
                if is_kept && has_work {
                    self.go_on_draining(node);
                }
            } else if self.is_in_place() && self.stays_in_place(node) && !is_broken {
                // A node that returns may keep a person's cordon, so no update of a ready node relies on it.
                if returned == 0 || !node.ready {
                    self.update(node, over);
                }
                self.fresh.push(node);
            } else if self.outlasts_its_update(node) && !is_broken {
                self.old.push(node);
            } else if may_recover && self.has_place(node) {
                self.uncordon(node);
            } else if is_spared {
                self.old.extend(is_outdated.then_some(node));
            } else if !over {
                self.go_on_draining(node);
            } else if is_kept
                && is_outdated
                && !is_broken
                && (kept > 0 || first == Some(&node.revision))
            {
                kept = kept.saturating_sub(1);
                if has_work {
                    self.go_on_draining(node);
                }
            } else if returned == 0 || !node.ready {
                self.plan.actions.push(Action::Delete { node: node.name.clone() });
            }
        }
        // A node that returns may keep a person's cordon, so no deletion and no new drain relies on it.
        (self.up, self.refusing) = before;
    }

    fn uncordon(&mut self, node: &'a Node) {
        self.plan.actions.push(Action::Uncordon { node: node.name.clone() });
        if self.is_fresh(node) { self.fresh.push(node) } else { self.old.push(node) }
    }

    fn report(&mut self, node: &Node) {
        let Some(drain) = &node.drain else { return };
        let (node, pods, ends) = (node.name.clone(), drain.to_string(), drain.ends);
        if drain.state == DrainState::TimedOut {
            self.find(Severity::Warning, RolloutRule::DrainTimedOut { node, pods });
        } else if drain.state == DrainState::Waiting {
            let any = |is_meant: fn(&PodStep) -> bool| drain.pods.iter().any(is_meant);
            let needs_person = any(|it| matches!(it.step, Step::Blocked(_) | Step::RunsToItsEnd));
            let never = any(|it| matches!(&it.step, Step::Blocked(budgets) if budgets.len() > 1));
            // With a short timeout, a person has to know in time.
            let half = ends.map_or(USUAL_DRAIN, |end| end.duration_since(drain.started) / 2);
            let is_long = self.has_passed(drain.started, half.min(USUAL_DRAIN));
            let severity = if is_long || never { Severity::Warning } else { Severity::Notice };
            if needs_person {
                self.find(severity, RolloutRule::DrainBlocked { node, pods, ends });
            } else if is_long {
                self.find(severity, RolloutRule::DrainSlow { node, pods });
            }
        }
    }

    /// Returns `true` if a node that an earlier plan has drained is needed as it is.
    fn returns(&self, node: &Node, in_service: usize) -> bool {
        if !node.ready || node.updating.is_some() {
            return false;
        }
        let is_missing = if self.is_fresh(node) {
            self.has_place(node)
        } else {
            (self.halted || self.has_place(node)) && in_service < self.wanted
        };
        // Other nodes may have failed or gone since the drain began.
        is_missing || self.up_for(node) < self.needed(node)
    }

    /// Returns `true` if a drained node is neither surplus, nor one that the strategy renews.
    fn has_place(&self, node: &Node) -> bool {
        match (self.is_fresh(node), self.strategy.update) {
            (true, Update::InPlace { .. }) => self.stays_in_place(node),
            (is_fresh, Update::OnDelete) if !is_fresh || node.delete_first => {
                self.alive() < self.wanted
            }
            (is_fresh, _) => is_fresh && self.fresh.len() < self.wanted,
        }
    }

    /// Returns `true` if somebody has chosen `OnDelete` during the update of a node. Only a person may delete the node then.
    fn outlasts_its_update(&self, node: &Node) -> bool {
        self.strategy.update == Update::OnDelete && node.updating.is_some() && self.has_place(node)
    }

    /// Returns `true` if a pool that is updated in place needs a drained node. Marked nodes go before it, and so do dead ones.
    fn stays_in_place(&self, node: &Node) -> bool {
        let worse = if node.ready || node.updating.is_some() { self.down } else { 0 };
        self.alive() < self.wanted + if node.delete_first { 0 } else { self.marked + worse }
    }

    /// Returns the number of other nodes that must be ready while this one is drained. Only a rollout may leave fewer than wanted.
    fn needed(&self, node: &Node) -> usize {
        if self.is_fresh(node) && self.old.is_empty() { self.wanted } else { self.floor }
    }

    /// Returns `true` if the window has closed since the rollout began to drain a node. Surplus nodes do not wait, and
    /// neither does an update that has begun: its node is out of service until it ends.
    fn waits_for_window(&self, node: &Node) -> bool {
        let is_surplus = if self.is_in_place() {
            !self.stays_in_place(node)
        } else {
            self.alive() >= self.wanted + self.extra()
        };
        let is_updating = self.is_in_place() && node.updating.is_some();
        self.opens.is_some() && !is_surplus && !is_updating && !self.is_fresh(node)
    }

    /// Returns the number of extra nodes that the rollout may have now. While no window is open, it gets no further ones.
    fn extra(&self) -> usize {
        let most = self.surge.min(self.wanted);
        if self.opens.is_some() { most.min(self.added.max(self.fresh.len())) } else { most }
    }

    /// Takes the next step of an update in place.
    fn update(&mut self, node: &Node, drained: bool) {
        match &node.updating {
            Some(updating) if updating.to == self.observed.revision => {}
            None if self.is_fresh(node) || self.halted => {}
            _ if drained => self.plan.actions.push(Action::Update { node: node.name.clone() }),
            _ => self.go_on_draining(node),
        }
    }

    /// Returns `false` while a blue-green rollout may still go back to its old nodes.
    fn old_set_can_go(&self, busy: &[&Node]) -> bool {
        self.strategy.update != Update::BlueGreen
            || self.old.is_empty()
                && self.fresh_in_service >= self.wanted
                && busy.iter().filter(|node| !self.is_fresh(node)).all(|node| self.has_rested(node))
    }

    /// Returns `true` if the node has been empty for the soak time.
    fn has_rested(&self, node: &Node) -> bool {
        let drain = node.drain.as_ref().filter(|drain| drain.is_over());
        drain.is_some_and(|drain| {
            self.has_passed(drain.ended.unwrap_or(self.now), self.strategy.soak)
        })
    }

    fn go_on_draining(&mut self, node: &Node) {
        let why = if !node.ready {
            Why::Broken(node.since)
        } else if self.is_fresh(node) {
            Why::Surplus
        } else {
            Why::Outdated(node.revision.clone())
        };
        self.plan.actions.push(Action::Drain { node: node.name.clone(), why });
    }

    /// Drains nodes that are too many, for example after the pool was scaled down.
    fn shrink(&mut self) {
        let replaces = matches!(self.strategy.update, Update::Rolling { .. } | Update::BlueGreen);
        let surge = if replaces && !self.old.is_empty() { self.extra() } else { 0 };
        let excess = self.alive().saturating_sub(self.wanted + surge);
        // As long as others soak, the old nodes serve and stay. New ones would be created again.
        let new = self.fresh.iter().filter(|it| self.is_in_place() || !replaces && it.delete_first);
        let nodes = self.old.iter().chain(new).copied().collect();
        self.drain(nodes, excess, self.wanted, |_| Why::Surplus);
        let excess = self.fresh.len().saturating_sub(self.wanted);
        self.drain(self.fresh.clone(), excess, self.wanted, |_| Why::Surplus);
        if self.strategy.update == Update::BlueGreen && self.opens.is_none() {
            // The revision has changed again. The first set stays, because it is the one to go back to.
            let excess = self.old.len().saturating_sub(self.wanted);
            let mut newest = self.old.clone();
            newest.sort_by_key(|node| (self.serves(node), Reverse(node.created), &node.name));
            newest.truncate(excess);
            self.drain(newest, excess, self.wanted, |node| Why::Outdated(node.revision.clone()));
        }
    }

    /// Drains nodes that have not been ready for too long. They share the availability budget with the rollout.
    fn repair(&mut self) {
        let nodes = self.old.iter().chain(&self.fresh).copied();
        let broken: Vec<_> = nodes.filter(|node| self.is_broken(node)).collect();
        if broken.is_empty() {
            return;
        }
        if let Some((broken, of)) = self.outage() {
            self.find(Severity::Refusal, RolloutRule::TooManyBroken { broken, of });
            return;
        }
        let count = broken.len();
        if self.are_returning() {
            return;
        }
        // A person or a full disk may keep a node out of service for weeks.
        let by_hand = self
            .observed
            .nodes
            .iter()
            .filter(|it| {
                if it.ready { is_cordoned_by_hand(it) || it.refuses_pods } else { it.skip_repair }
            })
            .count();
        let others_out = self.wanted.saturating_sub(self.in_service + count + by_hand);
        let slots = (self.wanted - self.floor).max(1).saturating_sub(others_out);
        self.drain(broken, slots, self.floor, |node| Why::Broken(node.since));
    }

    /// Returns `true` at the end of an outage, while the nodes return one after the other.
    fn are_returning(&self) -> bool {
        let nodes = &self.observed.nodes;
        let broken = nodes.iter().filter(|it| it.deleting.is_none() && self.is_broken(it));
        let began = broken.clone().map(|it| it.since).min();
        // A replacement is younger than the outage, and has only just started.
        let is_back = |it: &&Node| {
            it.ready
                && self.now.duration_since(it.since).abs() < RETURNING
                && (Some(it.created) < began
                    || it.since.duration_since(it.created) > self.strategy.deadline)
        };
        let back = nodes.iter().filter(is_back).count();
        back > 0 && (back + broken.count()) * 2 > nodes.len()
    }

    /// The number of nodes that are down, and of all nodes, if too many are down. New machines would not help then.
    fn outage(&self) -> Option<(usize, usize)> {
        // The time of one node is over before that of the others.
        let is_down = |node: &&Node| {
            let was_up =
                node.has_been_ready() && node.updating.as_ref().is_none_or(|it| was_dead(node, it));
            !node.ready && node.deleting.is_none() && (was_up || self.is_broken(node))
        };
        // A machine that is still starting proves nothing.
        let nodes = || self.observed.nodes.iter().filter(|it| it.has_been_ready() || is_down(it));
        let (down, of) = (nodes().filter(is_down).count(), nodes().count());
        let most =
            self.strategy.max_unhealthy.map(|most| most.of(self.observed.replicas, 0) as usize);
        (down > most.unwrap_or_else(|| (of / 2).max(1))).then_some((down, of))
    }

    fn is_broken(&self, node: &Node) -> bool {
        let Strategy { deadline, repair_after, .. } = self.strategy;
        let limit = if node.has_been_ready() {
            repair_after.unwrap_or(SignedDuration::MAX)
        } else {
            *deadline
        };
        // An update may bring the node back.
        let has_hope =
            node.updating.as_ref().is_some_and(|it| !self.has_passed(it.started, *deadline));
        !node.ready && self.has_passed(node.since, limit) && !has_hope && self.is_repairable(node)
    }

    /// Returns `true` if a new machine may help. If a node does not come up with a revision that is being rolled out, the next one may
    /// not either.
    fn is_repairable(&self, node: &Node) -> bool {
        let rolling = self.is_fresh(node) && !self.old.is_empty();
        let may_help =
            if node.has_been_ready() { self.proven || !rolling } else { self.proven && !rolling };
        let is_allowed = self.strategy.repair_after.is_some() && !node.skip_repair;
        is_allowed && node.updating.as_ref().is_none_or(|it| was_dead(node, it)) && may_help
    }

    /// Drains nodes that run another revision, as far as availability allows.
    ///
    /// Source: Cluster API, `reconcileOldMachineSetsRollingUpdate`.
    fn renew(&mut self) {
        if self.old.is_empty() || self.halted || self.strategy.update == Update::OnDelete {
            return;
        }
        if let Some(opens) = self.opens {
            if !self.observed.held {
                self.find(Severity::Notice, RolloutRule::WindowClosed { opens });
            }
            return;
        }
        if self.strategy.update == Update::BlueGreen && self.fresh_in_service < self.wanted {
            return;
        }
        let fresh_out = self.fresh.len().saturating_sub(self.fresh_in_service);
        // A node that is spared during an outage keeps its drain, and its part of the budget.
        let spared = self.old.iter().filter(|node| self.is_busy(node)).count();
        let budget = self.alive().saturating_sub(self.floor + fresh_out + spared);
        self.drain(self.old.clone(), budget, self.floor, |node| {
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
            let health = (self.serves(node), node.ready, node.has_been_ready(), is_open);
            // A node without a cordon may still be updating, and may reboot at any moment.
            let order = (!node.delete_first, self.is_fresh(node), health, node.updating.is_none());
            // The nodes of an abandoned revision have not proved themselves.
            (order, self.has_passed(node.since, self.strategy.soak), node.created, &node.name)
        });
        let (mut drained, mut limited, allowed) = (HashSet::new(), false, most);
        for node in nodes {
            let serves = self.serves(node);
            let would_return =
                node.ready && self.up_for(node) < self.needed(node) + usize::from(self.is_up(node));
            // Nodes that return to service in this plan or would in the next one, or are being updated, stay.
            let is_busy = self.is_busy(node);
            let returns = !self.is_fresh(node) && self.returns(node, self.in_service);
            let is_needed =
                serves && self.in_service <= floor || would_return || is_busy || returns;
            // Other drains may wait for the pods of a dead node, so its repair must not wait for them.
            let is_repair = matches!(why(node), Why::Broken(_));
            if drained.len() == most {
                break;
            } else if is_needed || !is_repair && !self.may_drain(&node.zone) {
                limited |= !is_needed;
                // No other node may go instead of the one that somebody has chosen.
                most -= usize::from(node.delete_first && why(node) == Why::Surplus);
                continue;
            }
            *self.drains.entry(&node.zone).or_default() += 1;
            self.up -= usize::from(self.is_up(node));
            self.refusing -= usize::from(self.is_up(node) && node.refuses_pods);
            self.in_service -= usize::from(serves);
            self.fresh_in_service -= usize::from(serves && self.is_fresh(node));
            self.plan.actions.push(Action::Drain { node: node.name.clone(), why: why(node) });
            drained.insert(&node.name);
        }
        if limited && drained.len() < allowed {
            self.report_limit();
        }
        self.old.retain(|node| !drained.contains(&node.name));
        self.fresh.retain(|node| !drained.contains(&node.name));
    }

    /// Reports that nodes wait for other drains. A person must know if the drain of another pool does not end.
    fn report_limit(&mut self) {
        let oldest = self.observed.other_drains.iter().min_by_key(|it| (it.started, &it.node));
        let rule =
            RolloutRule::DrainLimit { other: oldest.map(|it| (it.node.clone(), it.started)) };
        let is_late = self.plan.actions.is_empty()
            && oldest.is_some_and(|it| self.has_passed(it.started, self.strategy.deadline));
        if self.plan.findings.iter().all(|it| it.rule != rule) {
            self.find(if is_late { Severity::Warning } else { Severity::Notice }, rule);
        }
    }

    fn may_drain(&self, zone: &str) -> bool {
        let below = |drains: u32, most: Option<u32>| most.is_none_or(|most| drains < most);
        below(self.drains.values().sum(), self.strategy.max_drains)
            && below(
                self.drains.get(zone).copied().unwrap_or_default(),
                self.strategy.max_drains_per_zone,
            )
    }

    /// Creates the nodes that are missing.
    ///
    /// Source: Cluster API, `NewMSNewReplicas`.
    fn create(&mut self) {
        let total = self.observed.nodes.len();
        let replaces = matches!(self.strategy.update, Update::Rolling { .. } | Update::BlueGreen);
        let waits = self.halted || self.opens.is_some() && !self.old.is_empty();
        let surge = if replaces && !waits { self.surge } else { 0 };
        let missing = self.wanted.saturating_sub(if replaces { self.fresh.len() } else { total });
        let room = (self.wanted + surge).saturating_sub(total);
        if let Ok(count @ 1..) = u32::try_from(missing.min(room)) {
            self.plan.actions.push(Action::Create { count });
        }
    }

    fn finish(mut self) -> Plan {
        let nodes = &self.observed.nodes;
        let mut cordoned = nodes.iter().filter(|node| is_cordoned_by_hand(node));
        if let Some(node) = cordoned.next() {
            let (node, count) = (node.name.clone(), 1 + cordoned.count());
            self.find(Severity::Warning, RolloutRule::Cordoned { node, count });
        }
        self.plan.finished = self.plan.actions.is_empty()
            && [self.fresh.len(), self.fresh_in_service, nodes.len()] == [self.wanted; 3];
        // A limit, a window or a cordon must not hide a dead node, or a deletion that may never end.
        let is_stuck = nodes.iter().any(|node| node.deleting.is_some() || self.is_dead(node));
        let is_unexplained = self.plan.findings.iter().all(|it| {
            use RolloutRule::{Cordoned, DrainLimit, WindowClosed};
            is_stuck && matches!(it.rule, DrainLimit { .. } | Cordoned { .. } | WindowClosed { .. })
        });
        // A dead node may be the reason why a budget blocks a drain.
        let may_block =
            self.plan.findings.iter().any(|it| matches!(it.rule, RolloutRule::DrainBlocked { .. }))
                && nodes
                    .iter()
                    .any(|node| !node.ready && node.drain.is_none() && self.is_dead(node));
        if may_block || !self.plan.finished && self.plan.actions.is_empty() && is_unexplained {
            self.explain_wait();
        }
        let mut unchanged = nodes.iter().filter(|node| node.old_machine);
        if let Some(node) = unchanged.next() {
            let (node, count) = (node.name.clone(), 1 + unchanged.count());
            self.find(Severity::Notice, RolloutRule::OldMachine { node, count });
        }
        self.plan.look_again = self.look_again();
        self.plan
    }

    /// Names the nodes for which the rollout waits, so that it never stands still without a reason.
    fn explain_wait(&mut self) {
        let state = |node: &Node| {
            // The last part is the time since which the node should have left this state.
            if let Some(since) = node.deleting {
                Some((0, "is being deleted", since))
            } else if let Some(updating) = &node.updating {
                Some((1, "is being updated", updating.started))
            } else if !node.ready {
                let state = ["is not ready yet", "is not ready any more"];
                let before = usize::from(node.has_been_ready());
                Some((2 + before, state[before], node.since))
            } else if node.refuses_pods && node.drain.is_none() {
                Some((4, "is ready, but accepts no pods", node.since))
            } else if self.is_fresh(node) && node.drain.is_none() {
                let soaks = !self.serves(node);
                soaks.then_some((5, "is ready, but not for long enough", self.now))
            } else if node.drain.is_some() {
                let state = "is drained, and kept until the new nodes have proved themselves";
                Some((6, state, self.now))
            } else {
                let on_delete = self.strategy.update == Update::OnDelete;
                on_delete.then_some((7, FOR_A_PERSON, self.now))
            }
        };
        let nodes = self.observed.nodes.iter().filter_map(|node| Some((state(node)?, node)));
        let nodes: Vec<_> = nodes.collect();
        let Some((first, node)) = nodes.iter().min_by_key(|(state, node)| (state, &node.name))
        else {
            return;
        };
        let rule = RolloutRule::WaitsFor {
            node: node.name.clone(),
            state: first.1,
            count: nodes.iter().filter(|(state, _)| state.0 == first.0).count(),
            problem: node.problem.clone(),
        };
        let Strategy { deadline, soak, .. } = *self.strategy;
        // A new node that fails again and again is never late in one state.
        let is_awaited = self.is_fresh(node) && node.deleting.is_none() && !self.old.is_empty();
        let flaps = if self.is_in_place() {
            !node.ready && node.has_been_ready() && node.drain.is_none() && node.updating.is_none()
        } else {
            self.has_passed(node.created, deadline.saturating_add(soak))
        };
        // At the deadline, a repair replaces a machine that has not joined. The next one may fail in the same way.
        let is_replaced = !node.has_been_ready() && self.is_repairable(node);
        let is_late = self
            .has_passed(first.2, if is_replaced { deadline / 4 * 3 } else { self.patience(node) })
            || is_awaited && flaps;
        self.find(if is_late { Severity::Warning } else { Severity::Notice }, rule);
    }

    fn is_dead(&self, node: &Node) -> bool {
        (!node.ready || node.refuses_pods) && self.has_passed(node.since, self.patience(node))
    }

    /// Returns the time after which the wait for a node needs a person. The deadline allows for the start of a machine, and may be long.
    fn patience(&self, node: &Node) -> SignedDuration {
        let is_lost = !node.ready && node.has_been_ready();
        let is_expected = node.updating.is_some() || node.deleting.is_some();
        let deadline = self.strategy.deadline;
        if is_lost && !is_expected { deadline.min(USUAL_OUTAGE) } else { deadline }
    }

    /// The next time at which a soak, a deadline or a window changes the plan.
    fn look_again(&self) -> Option<Timestamp> {
        let Strategy { soak, deadline, repair_after, .. } = self.strategy;
        let times = self.observed.nodes.iter().flat_map(|node| {
            let deletion = node.deleting.map(|since| (since, *deadline));
            let update = node.updating.as_ref().map(|updating| (updating.started, *deadline));
            let drain = node.drain.as_ref().and_then(|drain| Some((drain.ended?, *soak)));
            let end = node.drain.as_ref().and_then(|drain| drain.ends);
            let end = end.map(|end| (end, SignedDuration::ZERO));
            let ready = node.ready.then_some((node.since, *soak));
            let late = (!node.ready || node.refuses_pods).then_some((node.since, *deadline));
            let lost = (!node.ready).then(|| (node.since, self.patience(node)));
            let broken = repair_after.filter(|_| !node.ready).map(|after| (node.since, after));
            let back = repair_after
                .filter(|_| node.ready && !self.plan.finished)
                .map(|_| (node.since, RETURNING));
            [back, deletion, update, drain, end, ready, late, lost, broken].into_iter().flatten()
        });
        let times =
            times.chain(self.observed.other_drains.iter().map(|it| (it.started, *deadline)));
        let times = times.filter_map(|(since, duration)| since.checked_add(duration).ok());
        let window = self.strategy.next_change(self.now).filter(|_| !self.plan.finished);
        times.chain(window).filter(|time| *time > self.now).min()
    }

    fn find(&mut self, severity: Severity, rule: RolloutRule) {
        self.plan.findings.push(Finding::new(severity, JsonPath::root(), rule));
    }
}

/// Returns `true` if the node has been dead since before its update. Then it says nothing about the revision.
fn was_dead(node: &Node, update: &Updating) -> bool {
    // Kubernetes cuts the time of a condition to seconds.
    !node.ready && node.since.as_second() < update.started.as_second()
}

fn is_cordoned_by_hand(node: &Node) -> bool {
    node.cordoned && node.drain.is_none() && node.deleting.is_none()
}
