//! Machines that boot, fail and hang as real ones do, and a controller that runs the planner.

use std::collections::VecDeque;
use std::mem;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};

use super::pods::Pods;
use super::{Event, Minute, START, Scenario};
use crate::drain::{self, Drain};
use crate::rollout::{self, Action, Node, Observed, Plan, Strategy, Updating, summary};

/// The time that a deleted machine takes to disappear.
const DELETION: SignedDuration = SignedDuration::from_mins(2);
/// The number of states that the controller may still read.
const MEMORY: usize = 8;

/// A simulated cluster with one pool, and the controller of the pool.
#[derive(Clone, Debug)]
pub struct World {
    scenario: Scenario,
    strategy: Strategy,
    now: Timestamp,
    /// The difference between the clock of the controller and the time.
    ahead: SignedDuration,
    pool: Observed,
    machines: Vec<Machine>,
    created: u32,
    pods: Pods,
    /// Nodes do not come up with this revision.
    bad: String,
    /// The states of the latest minutes, newest first, back to the last write of the controller.
    past: VecDeque<Arc<Snapshot>>,
    /// Something has changed since the controller last planned.
    changed: bool,
    /// The time at which the controller plans again if nothing changes before.
    look_again: Option<Timestamp>,
    /// The answer of the last plan.
    finished: bool,
    /// The state that the controller reads next.
    stale: usize,
    /// The number of writes after which the controller is killed.
    writes: usize,
    notes: Vec<String>,
    told: Vec<String>,
}

#[derive(Clone, Debug)]
struct Machine {
    /// The node as the API server shows it, except for its drain.
    node: Node,
    draining: Option<Timestamp>,
    /// The time at which the controller last continued the drain.
    continued: Timestamp,
    drained: Option<Timestamp>,
    /// Somebody had cordoned the node before the drain.
    cordoned_before: bool,
    /// The time at which the node is ready, or has been updated, unless it is stuck.
    up_at: Timestamp,
    /// The node does not respond.
    dead: bool,
    /// Changes with every change of the node, as `resourceVersion` does.
    version: u32,
}

/// A state that the controller may read, with the versions of all objects.
#[derive(Clone, Debug)]
struct Snapshot {
    pool: Observed,
    versions: Vec<u32>,
    created: u32,
}

impl World {
    /// A pool whose nodes are all in service, and whose revision has just changed.
    #[must_use]
    pub fn new(scenario: &Scenario, strategy: Strategy) -> Self {
        let mut world = Self {
            scenario: scenario.clone(),
            strategy,
            now: START,
            ahead: SignedDuration::ZERO,
            pool: Observed::new("workers", scenario.nodes, &scenario.to, Vec::new()),
            machines: Vec::new(),
            created: 0,
            pods: Pods::new(scenario.nodes as usize),
            bad: String::new(),
            past: VecDeque::new(),
            changed: true,
            look_again: None,
            finished: false,
            stale: 0,
            writes: usize::MAX,
            notes: Vec::new(),
            told: Vec::new(),
        };
        for _ in 0..scenario.nodes {
            world.create(&scenario.from);
        }
        for machine in &mut world.machines {
            machine.node = machine.node.clone().ready_since(START);
            machine.up_at = START;
        }
        for _ in 0..2 {
            world.run_pods();
        }
        world
    }

    /// The pool as it is, which is not always what the controller reads.
    #[must_use]
    pub fn pool(&self) -> Observed {
        let nodes = self.machines.iter();
        let nodes = nodes.map(|it| Node { drain: self.drain_of(it), ..it.node.clone() });
        Observed { nodes: nodes.collect(), ..self.pool.clone() }
    }

    /// The time by the clock of the controller.
    fn clock(&self) -> Timestamp {
        self.now.saturating_add(self.ahead).unwrap_or(self.now)
    }

    /// The drain of a machine's node, as an adapter reads it.
    fn drain_of(&self, machine: &Machine) -> Option<Drain> {
        let (budgets, timeout) = (&self.pods.budgets, Some(self.scenario.drain_timeout));
        let now = self.clock();
        let pods = self.pods.on(&machine.node.name);
        let until = machine.drained.unwrap_or(now).min(now);
        let started = drain::without_gap(machine.draining?, machine.continued, timeout, until);
        let drain = drain::plan(pods, budgets, !machine.dead, started, timeout, now);
        Some(Drain { ended: machine.drained, ..drain })
    }

    /// Lets something happen.
    pub fn happen(&mut self, event: &Event) {
        let count = self.machines.len().max(1);
        let machine = |number: &usize| number % count;
        match event {
            Event::Revision(revision) => self.pool.revision.clone_from(revision),
            Event::Replicas(replicas) => self.pool.replicas = *replicas,
            Event::Update(update) => self.strategy.update = *update,
            Event::Marked(number) => self.change(machine(number), |it| it.node.delete_first = true),
            Event::Paused(paused) => {
                self.pool.paused = paused.then(|| "spec.pausedUntil".to_owned());
            }
            Event::Bad(revision) => self.bad.clone_from(revision),
            Event::PodsBlocked(blocked) => self.pods.blocked = *blocked,
            Event::DrainTimeout(timeout) => self.scenario.drain_timeout = *timeout,
            Event::Killed(writes) => self.writes = *writes,
            Event::Stale(minutes) => self.stale = *minutes,
            Event::Clock(ahead) => self.ahead = *ahead,
            Event::Fails(number) => self.change(machine(number), |it| it.dead = true),
            Event::Deleted(number) => {
                let now = self.now;
                self.change(machine(number), |it| it.delete(now));
            }
            Event::Cordoned(number) => {
                self.change(machine(number), |it| it.node.cordoned = true);
            }
            Event::Full(number) => self.change(machine(number), |it| it.node.refuses_pods = true),
            Event::Recover => {
                for it in &mut self.machines {
                    (it.dead, it.node.refuses_pods) = (false, false);
                }
            }
            Event::Uncordoned => {
                for number in 0..self.machines.len() {
                    self.change(number, |it| {
                        it.cordoned_before = false;
                        it.node.cordoned &= it.draining.is_some();
                    });
                }
            }
        }
        self.changed = true;
        self.notes.push(format!("* {event}"));
    }

    /// Lets a minute pass. If something has changed, or if the last plan asked for it, the controller plans and acts.
    ///
    /// `watch` sees the world before each action. Returns `true` if the rollout has finished.
    pub fn step(&mut self, mut watch: impl FnMut(&Self, &Action)) -> bool {
        self.now += SignedDuration::from_mins(1);
        self.run_machines();
        if self.changed || !self.pods.are_settled() {
            self.run_pods();
        }
        let has_pods = |machine: &Machine| self.pods.on(&machine.node.name).next().is_some();
        let is_draining =
            self.machines.iter().any(|machine| machine.draining.is_some() && has_pods(machine));
        let seen = match self.past.front() {
            Some(last) if !self.changed && !is_draining => Arc::clone(last),
            _ => {
                let versions = self.machines.iter().map(|machine| machine.version).collect();
                Arc::new(Snapshot { pool: self.pool(), versions, created: self.created })
            }
        };
        self.past.push_front(seen);
        self.past.truncate(MEMORY);
        let is_due = self.look_again.is_some_and(|time| time <= self.clock());
        if !self.changed && !is_draining && !is_due {
            return self.finished;
        }
        let mut past = mem::take(&mut self.past);
        let age = mem::take(&mut self.stale).min(past.len() - 1);
        let seen = &past[age];
        let plan = rollout::plan(&seen.pool, &self.strategy, self.clock());
        let mut has_written = false;
        self.changed = age > 0 || !plan.actions.is_empty();
        self.look_again = plan.look_again;
        self.finished = plan.finished && age == 0;
        for action in &plan.actions {
            if self.writes == 0 {
                self.notes.push("* the controller is killed".to_owned());
                break;
            }
            if let Some(number) = self.accepts(action, seen) {
                watch(self, action);
                self.act(action, number, &seen.pool.revision);
                has_written = true;
            }
        }
        self.writes = usize::MAX;
        self.tell(&seen.pool, &plan);
        if has_written {
            past.clear();
        }
        self.past = past;
        self.finished
    }

    /// Notes what the controller says, unless it said the same in the minute before.
    fn tell(&mut self, pool: &Observed, plan: &Plan) {
        let begun = |name: &str| pool.nodes.iter().any(|it| it.name == name && it.drain.is_some());
        let is_new = |it: &&Action| !matches!(it, Action::Drain { node, .. } if begun(node));
        let mut says = summary(plan.actions.iter().filter(is_new));
        says.extend(plan.findings.iter().map(|finding| finding.rule.to_string()));
        // The list of pods that a drain waits for changes every minute.
        let subject = |line: &String| line.split(" waits for ").next().map(str::to_owned);
        let told = mem::replace(&mut self.told, says.iter().filter_map(subject).collect());
        says.retain(|line| subject(line).is_some_and(|line| !told.contains(&line)));
        self.notes.append(&mut says);
    }

    /// The numbers of this minute, and what has happened since the last call.
    pub fn minute(&mut self) -> Minute {
        let mut minute = Minute { notes: mem::take(&mut self.notes), ..Minute::default() };
        for Machine { node, draining, .. } in &self.machines {
            let count = if node.updating.is_some() || !node.ready {
                &mut minute.unavailable
            } else if node.deleting.is_some() || draining.is_some() {
                &mut minute.draining
            } else if node.cordoned || node.refuses_pods {
                &mut minute.unavailable
            } else if node.revision == self.pool.revision {
                &mut minute.updated
            } else {
                &mut minute.old
            };
            *count += 1;
        }
        minute
    }

    fn change(&mut self, number: usize, change: impl FnOnce(&mut Machine)) {
        if let Some(machine) = self.machines.get_mut(number) {
            change(machine);
            machine.version += 1;
        }
    }

    /// Finds the machine of an action, or `None` if the API server refuses the write: the object has changed since the controller
    /// has read it.
    fn accepts(&self, action: &Action, seen: &Snapshot) -> Option<usize> {
        let Some(name) = action.node() else {
            let same = seen.created == self.created && seen.versions.len() == self.machines.len();
            return same.then_some(self.machines.len());
        };
        let read = seen.pool.nodes.iter().position(|node| node.name == name)?;
        let number = self.machines.iter().position(|machine| machine.node.name == name)?;
        (self.machines[number].version == seen.versions[read]).then_some(number)
    }

    /// Does what an adapter does.
    fn act(&mut self, action: &Action, number: usize, revision: &str) {
        let (now, clock, update) = (self.now, self.clock(), self.scenario.update);
        self.writes -= 1;
        match action {
            Action::Drain { .. } => {
                if self.machines[number].draining.is_none() {
                    self.change(number, |it| {
                        it.cordoned_before = it.node.cordoned;
                        (it.draining, it.continued, it.node.cordoned) = (Some(clock), clock, true);
                    });
                }
                self.evict(number);
            }
            Action::Update { .. } => self.change(number, |it| {
                it.node.updating = Some(Updating::new(revision, clock));
                (it.node.ready, it.node.since, it.up_at) = (false, now, now + update);
            }),
            Action::Delete { .. } => self.change(number, |it| it.delete(now)),
            Action::Uncordon { .. } => self.change(number, |it| {
                (it.draining, it.drained, it.node.cordoned) = (None, None, it.cordoned_before);
            }),
            Action::Create { count } => {
                let created = (*count as usize).min(self.writes + 1);
                self.writes -= created - 1;
                (0..created).for_each(|_| self.create(revision));
            }
        }
    }

    fn evict(&mut self, number: usize) {
        let Some(drain) = self.drain_of(&self.machines[number]) else { return };
        let clock = self.clock();
        if drain.is_over() {
            self.change(number, |it| it.drained = it.drained.or(Some(clock)));
        } else {
            let machine = &mut self.machines[number];
            (machine.draining, machine.continued, machine.drained) =
                (Some(drain.started), clock, None);
        }
        for pod in drain.evictions().take(self.writes) {
            self.pods.evict(&pod.name, self.now);
        }
        self.writes = self.writes.saturating_sub(drain.evictions().count());
    }

    fn create(&mut self, revision: &str) {
        let number = self.created;
        self.created += 1;
        let mut node = Node::new(format!("workers-{number}"), revision, self.now);
        node.zone = format!("zone-{}", number % self.scenario.zones.max(1));
        // No two machines take the same time.
        let longer = SignedDuration::from_secs(i64::from(number % 7) * 20);
        let up_at = self.now + self.scenario.boot + longer;
        self.machines.push(Machine {
            node,
            draining: None,
            continued: self.now,
            drained: None,
            cordoned_before: false,
            up_at,
            dead: false,
            version: 0,
        });
    }

    fn run_machines(&mut self) {
        let now = self.now;
        let before = self.machines.len();
        let is_gone = |since: Timestamp| now.duration_since(since) >= DELETION;
        self.machines.retain(|machine| !machine.node.deleting.is_some_and(is_gone));
        self.changed |= self.machines.len() < before;
        for machine in &mut self.machines {
            let node = &mut machine.node;
            let comes_up = |revision: &str| revision != self.bad && !machine.dead;
            let is_due = machine.up_at <= now;
            let updated = node.updating.take_if(|updating| is_due && comes_up(&updating.to));
            let mut changed = updated.is_some();
            if let Some(updating) = updated {
                (node.revision, machine.up_at) = (updating.to, now);
            }
            let up = node.updating.is_none() && !machine.dead && machine.up_at <= now;
            // A node that is up does not notice that its revision has turned bad.
            let ready = up && (node.ready || node.revision != self.bad);
            if ready != node.ready {
                (node.ready, node.since, changed) = (ready, now, true);
            }
            machine.version += u32::from(changed);
            self.changed |= changed;
        }
    }

    fn run_pods(&mut self) {
        let nodes: Vec<_> = self.machines.iter().map(|machine| &machine.node).collect();
        self.pods.tick(&nodes, self.now);
    }
}

impl Machine {
    fn delete(&mut self, now: Timestamp) {
        self.node.deleting = self.node.deleting.or(Some(now));
    }
}
