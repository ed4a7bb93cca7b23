//! The world: members, their data, and the clusters that they form by themselves.
//!
//! This is a small but faithful raft. Members elect, copy, cut and refuse each other, and only the contents of their
//! data directories decide how. So two clusters with the same id can exist at once, a member without its log may vote,
//! and a snapshot of one history can overwrite another. The behaviour of etcd 3.5 was measured on real members.

use std::collections::{BTreeMap, VecDeque};

use hcp_etcd::health::{Alarm, ExitCause, ProbeErrorKind};
use hcp_etcd::quorum_size;

use super::faults::Event;
use super::hands::Host;

/// Milliseconds since the start of the case.
pub(crate) type Ms = i64;

/// The time for which members must be connected before etcd counts them (`HealthInterval`).
pub(crate) const HEALTH_INTERVAL: Ms = 5_000;
/// The time without a leader after which members elect one.
const ELECTION: Ms = 1_500;
/// The number of entries that a leader keeps in its log. A member that lacks more gets a snapshot.
const KEPT: usize = 60;
/// The cluster that the declared members form if they all start without data. Its id, and those of its members, are
/// computed from URLs and token, so they are the same each time.
pub(crate) const OURS: u64 = 0xc1;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Entry {
    Empty,
    /// A write. Each has its own number, and later writes have higher numbers.
    Write(usize),
    Add(Place),
    Started(u64),
    Promote(u64),
    Remove(u64),
    Raise(Alarm),
    Disarm,
}

/// An entry of the member list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) id: u64,
    /// The declared member with this peer URL, or `None` for a stranger.
    pub(crate) node: Option<usize>,
    pub(crate) learner: bool,
    pub(crate) started: bool,
}

/// The contents of a data directory: the log with the term of each entry, and the result of applying it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Data {
    pub(crate) cluster: u64,
    pub(crate) member: u64,
    pub(crate) term: u64,
    pub(crate) log: Vec<(u64, Entry)>,
    pub(crate) applied: usize,
    /// The writes in the database.
    pub(crate) store: Vec<usize>,
    pub(crate) list: Vec<Place>,
    pub(crate) removed: Vec<u64>,
    pub(crate) alarms: Vec<Alarm>,
    pub(crate) damage: Option<ExitCause>,
}

/// The supervisor, which may start ended processes again. Its kind decides what it can report. Its pauses fit the short
/// waiting times of the cases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Supervisor {
    /// Only the executor starts processes again.
    Manual,
    /// An init system.
    Init,
    /// A kubelet, with `HyperShift`'s init container `reset-member`. It cannot read volumes.
    Kubelet,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Run {
    Stopped,
    Due(Ms),
    Up(Ms),
}

/// A fault in the surroundings of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ill {
    Exits(ExitCause),
    Hangs,
}

/// The state of one declared member.
#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub(crate) run: Run,
    pub(crate) pid: usize,
    pub(crate) exit: Option<(ExitCause, Ms)>,
    falls: u32,
    pub(crate) data: Option<Data>,
    /// `true` if a failed start has left an empty database.
    pub(crate) litter: bool,
    /// The id of the directory or volume.
    pub(crate) place: usize,
    /// The number of members in the cluster that the process must join, or `None` to begin a new cluster.
    pub(crate) joins: Option<usize>,
    /// The data on a volume that is not mounted yet.
    pub(crate) away: Option<Data>,
    pub(crate) hung: Option<Ms>,
    pub(crate) ill: Option<Ill>,
    /// The reason why only we cannot reach the member.
    pub(crate) blind: Option<ProbeErrorKind>,
    /// The side of a network partition. Members reach only those on the same side.
    pub(crate) side: usize,
    /// The delay before a started member receives data. With a delay, it then receives them piece by piece.
    pub(crate) slow: Ms,
    next_piece: Ms,
    /// `true` if the member serves clients. etcd first waits until it has reached a quorum once.
    pub(crate) ready: bool,
    /// The time at which the member last heard a leader, and the time since which it hears one without a break.
    heard: Ms,
    pub(crate) linked: Option<Ms>,
    /// The number of entries that each member has confirmed, if this one leads.
    pub(crate) leads: Option<BTreeMap<u64, usize>>,
    /// The time at which the member last received entries that it lacked.
    pub(crate) fed: Ms,
    /// `true` if the executor has started the process.
    by_us: bool,
    /// `true` if the member lost its data while the others had no quorum. A cluster of members without data may have
    /// served then.
    pub(crate) unsure: bool,
    /// `true` if the data come from other members.
    pub(crate) copied: bool,
    /// The times at which the executor gave the member a new place for its data.
    pub(crate) renewed: Vec<Ms>,
}

/// Data that are not in use any more.
#[derive(Debug, Clone)]
pub(crate) struct Shelved {
    pub(crate) node: usize,
    pub(crate) place: usize,
    pub(crate) data: Data,
    pub(crate) at: Ms,
    /// `true` if the executor has set the data aside, `false` if a fault has done it.
    pub(crate) by_us: bool,
}

/// The fate of a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    Sent,
    Acknowledged,
    /// The write is in no data directory any more, and the executor has not caused this.
    Destroyed,
}

#[derive(Debug, Clone)]
pub(crate) struct World {
    pub(crate) now: Ms,
    pub(crate) nodes: Vec<Node>,
    pub(crate) supervisor: Supervisor,
    pub(crate) script: VecDeque<Event>,
    pub(crate) shelf: Vec<Shelved>,
    pub(crate) writes: Vec<Fate>,
    /// The time between two writes by clients.
    pub(crate) pace: Ms,
    written: Ms,
    /// The time at which something next changes by itself.
    pub(crate) wake: Ms,
    numbers: usize,
    /// The time of the last fault.
    pub(crate) troubled: Ms,
    /// The time of the first fault.
    pub(crate) first_trouble: Option<Ms>,
    /// The time at which all temporary faults were over.
    pub(crate) healed: Option<Ms>,
    /// `true` if a person has made a cluster of some data, and so has chosen the right ones.
    pub(crate) decided: bool,
    /// `true` if a cluster has served that lacked acknowledged writes.
    pub(crate) muddled: bool,
    /// Writes whose value was damaged in a member. `true` if etcd has copied the damage to most others, so that nobody
    /// can find it.
    pub(crate) flipped: BTreeMap<usize, bool>,
    /// The id of the declared cluster.
    pub(crate) ours: u64,
    pub(crate) host: Host,
    /// The first rule that was broken.
    pub(crate) wrong: Option<String>,
    /// The events so far, if they are recorded.
    pub(crate) story: Option<Vec<String>>,
}

impl Data {
    fn empty(cluster: u64, member: u64) -> Self {
        Self { cluster, member, ..Self::default() }
    }

    /// Returns the data of a member that begins a new cluster of `size` members.
    pub(crate) fn bootstrapped(cluster: u64, member: u64, size: usize) -> Self {
        let mut data = Self::empty(cluster, member);
        let place =
            |node| Place { id: first_id(node), node: Some(node), learner: false, started: false };
        data.log = (0..size).map(|node| (1, Entry::Add(place(node)))).collect();
        data.term = 1;
        data.apply(size);
        data
    }

    /// Applies the log up to this index.
    pub(crate) fn apply(&mut self, index: usize) {
        for at in self.applied..index.min(self.log.len()) {
            let place = |id: u64| self.list.iter().position(|place| place.id == id);
            match self.log[at].1 {
                Entry::Empty => {}
                Entry::Write(write) => self.store.push(write),
                Entry::Add(place) => self.list.push(place),
                Entry::Started(id) => {
                    place(id).into_iter().for_each(|i| self.list[i].started = true)
                }
                Entry::Promote(id) => {
                    place(id).into_iter().for_each(|i| self.list[i].learner = false)
                }
                Entry::Remove(id) => {
                    self.list.retain(|place| place.id != id);
                    self.removed.push(id);
                }
                Entry::Raise(alarm) => self.alarms.push(alarm),
                Entry::Disarm => self.alarms.clear(),
            }
            self.applied = at + 1;
        }
    }

    pub(crate) fn voters(&self) -> impl Iterator<Item = &Place> {
        self.list.iter().filter(|place| !place.learner)
    }

    fn last(&self) -> (u64, usize) {
        (self.log.last().map_or(0, |(term, _)| *term), self.log.len())
    }

    /// Copies at most `pieces` missing entries from a leader's log. As in raft, two entries are equal if their terms
    /// are.
    fn follow(
        &mut self,
        leader: &Self,
        promised: usize,
        pieces: usize,
    ) -> Result<usize, ExitCause> {
        if promised > self.log.len() {
            return Err(ExitCause::LogLost);
        }
        self.term = leader.term;
        let mut common = self.log.len().min(leader.log.len());
        while common > 0 && self.log[common - 1].0 != leader.log[common - 1].0 {
            common -= 1;
        }
        if common + KEPT < leader.log.len() {
            // If the leader's snapshot is older than the data, the member ignores it, and the leader cannot go on.
            if leader.applied > self.applied {
                let (member, damage) = (self.member, self.damage);
                *self = Self { member, damage, ..leader.clone() };
                self.log.truncate(leader.applied);
            }
            return Ok(self.log.len().min(leader.log.len()));
        }
        if common < self.log.len() && common < leader.log.len() {
            if common < self.applied {
                return Err(ExitCause::Unknown); // "entry conflict with committed entry"
            }
            self.log.truncate(common);
        }
        let until = leader.log.len().min(common.saturating_add(pieces));
        self.log.extend_from_slice(&leader.log[common.min(until)..until]);
        Ok(until)
    }
}

/// Returns the id that a declared member computes for itself.
pub(crate) const fn first_id(node: usize) -> u64 {
    0xa0 + node as u64
}

impl World {
    pub(crate) fn new(size: usize, supervisor: Supervisor, pace: Ms) -> Self {
        let node = |node| Node {
            run: Run::Up(0),
            pid: 1,
            exit: None,
            falls: 0,
            data: Some(Data::bootstrapped(OURS, first_id(node), size)),
            litter: false,
            place: node,
            joins: None,
            away: None,
            hung: None,
            ill: None,
            blind: None,
            side: 0,
            slow: 0,
            next_piece: 0,
            ready: false,
            heard: 0,
            linked: None,
            leads: None,
            fed: 0,
            by_us: false,
            unsure: false,
            copied: false,
            renewed: Vec::new(),
        };
        let mut world = Self {
            now: 0,
            nodes: (0..size).map(node).collect(),
            supervisor,
            script: VecDeque::new(),
            shelf: Vec::new(),
            writes: vec![Fate::Sent],
            pace,
            written: 0,
            wake: 0,
            numbers: 0x100,
            troubled: 0,
            first_trouble: None,
            healed: None,
            decided: false,
            muddled: false,
            flipped: BTreeMap::new(),
            ours: OURS,
            host: Host::default(),
            wrong: None,
            story: None,
        };
        world.advance(2 * ELECTION);
        world.written = world.now - 40 * pace;
        world.write();
        world
    }

    pub(crate) fn tell(&mut self, what: impl FnOnce() -> String) {
        let Some(story) = &mut self.story else { return };
        let what = what();
        // A repeated line is recorded only once.
        if !story.iter().rev().take(5).any(|line| line.ends_with(&what)) {
            story.push(format!("{:8.1} s  {what}", self.now as f64 / 1e3));
        }
    }

    pub(crate) fn number(&mut self) -> usize {
        self.numbers += 1;
        self.numbers
    }

    /// Lets time pass, with everything that happens by itself.
    pub(crate) fn advance(&mut self, to: Ms) {
        while self.now < to || self.wake <= self.now {
            let event = self.script.front().map_or(Ms::MAX, |event| event.at);
            self.now = to.min(event).min(self.wake).max(self.now);
            self.write();
            while self.script.front().is_some_and(|event| event.at <= self.now)
                && let Some(event) = self.script.pop_front()
            {
                self.befall(event);
                self.wake = self.now;
            }
            if self.wake <= self.now {
                self.tick();
            }
        }
    }

    fn later(&mut self, at: Ms) {
        self.wake = self.wake.min(at.max(self.now + 1));
    }

    /// Does everything that is due, until nothing changes any more.
    pub(crate) fn tick(&mut self) {
        self.wake = Ms::MAX;
        for node in 0..self.nodes.len() {
            self.supervise(node);
        }
        let mut rounds = 0;
        while self.meet() || self.elect() {
            rounds += 1;
            assert!(rounds < 1_000, "the world does not settle: {:#?}", self.story);
        }
        for node in 0..self.nodes.len() {
            if self.leader_of(node).is_some() {
                self.nodes[node].heard = self.now;
                self.nodes[node].linked.get_or_insert(self.now);
            } else {
                self.nodes[node].linked = None;
            }
        }
    }

    /// Lets clients write to every leader.
    fn write(&mut self) {
        let count = usize::try_from((self.now - self.written) / self.pace).unwrap_or(0);
        self.written += self.pace * Ms::try_from(count).unwrap_or(0);
        for leader in (0..self.nodes.len()).filter(|_| count > 0) {
            let first = self.writes.len();
            let node = &mut self.nodes[leader];
            if let (Some(_), Some(data)) = (&node.leads, &mut node.data)
                && data.alarms.is_empty()
            {
                data.log
                    .extend((first..first + count).map(|write| (data.term, Entry::Write(write))));
                self.writes.resize(first + count, Fate::Sent);
                while self.replicate(leader) {}
            }
        }
    }

    fn data(&self, node: usize) -> &Data {
        const NONE: &Data = &Data {
            cluster: 0,
            member: 0,
            term: 0,
            log: Vec::new(),
            applied: 0,
            store: Vec::new(),
            list: Vec::new(),
            removed: Vec::new(),
            alarms: Vec::new(),
            damage: None,
        };
        self.nodes[node].data.as_ref().unwrap_or(NONE)
    }

    /// Returns `true` if the process runs and works.
    pub(crate) fn is_up(&self, node: usize) -> bool {
        let node = &self.nodes[node];
        matches!(node.run, Run::Up(_))
            && node.hung.is_none()
            && node.ill.is_none()
            && node.data.is_some()
    }

    /// Returns `true` if messages of `from` arrive at `to`, and the two know each other.
    pub(crate) fn reaches(&self, from: usize, to: usize) -> bool {
        let (a, b) = (self.data(from), self.data(to));
        self.is_up(from)
            && self.is_up(to)
            && self.nodes[from].side == self.nodes[to].side
            && a.cluster == b.cluster
            && a.list.iter().any(|place| place.node == Some(to) && place.id == b.member)
    }

    /// Returns the leader that a member follows. A leader follows itself.
    pub(crate) fn leader_of(&self, node: usize) -> Option<usize> {
        let leads = |leader: &usize| self.nodes[*leader].leads.is_some();
        let mut leaders = (0..self.nodes.len()).filter(leads);
        leaders.find(|leader| *leader == node || self.reaches(*leader, node))
    }

    fn followers(&self, leader: usize) -> Vec<(u64, usize)> {
        let places =
            self.data(leader).list.iter().filter_map(|place| Some((place.id, place.node?)));
        places.filter(|(_, node)| self.reaches(leader, *node)).collect()
    }

    /// Returns `true` if the candidate and the voters that agree are a majority.
    pub(crate) fn is_majority(&self, candidate: usize, agrees: impl Fn(usize) -> bool) -> bool {
        let data = self.data(candidate);
        let with = |place: &&Place| match place.node {
            Some(node) if node == candidate => place.id == data.member,
            Some(node) => self.reaches(candidate, node) && agrees(node),
            None => false,
        };
        data.voters().filter(with).count() >= quorum_size(data.voters().count())
    }

    /// Lets members act on each other, without any delay. Returns `true` if something has changed.
    fn meet(&mut self) -> bool {
        for one in 0..self.nodes.len() {
            for other in 0..self.nodes.len() {
                let (a, b) = (self.data(one), self.data(other));
                let talks = self.is_up(one) && self.is_up(other) && one != other;
                let talks = talks && self.nodes[one].side == self.nodes[other].side;
                let lists = a.list.iter().any(|place| place.node == Some(other));
                if talks && lists && a.cluster == b.cluster && b.removed.contains(&a.member) {
                    self.exit(one, Some(ExitCause::RemovedFromCluster));
                    return true;
                }
            }
        }
        let mut changed = false;
        for leader in 0..self.nodes.len() {
            if self.nodes[leader].leads.is_none() {
                continue;
            }
            let terms = self.followers(leader).into_iter().map(|(_, node)| self.data(node).term);
            let term = terms.max().unwrap_or(0);
            let is_outdated = term > self.data(leader).term;
            if is_outdated || !self.is_up(leader) || !self.is_majority(leader, |_| true) {
                let write = self.writes.len();
                self.writes.push(Fate::Sent);
                let node = &mut self.nodes[leader];
                node.leads = None;
                if let Some(data) = &mut node.data {
                    // This write is never acknowledged.
                    data.log.push((data.term, Entry::Write(write)));
                    data.term = data.term.max(term);
                }
                return true;
            }
            changed |= self.replicate(leader);
        }
        changed
    }

    fn can_win(&self, candidate: usize) -> bool {
        let data = self.data(candidate);
        let may_lead = data.voters().any(|place| place.id == data.member);
        let votes =
            |voter| self.leader_of(voter).is_none() && self.data(voter).last() <= data.last();
        may_lead
            && self.is_up(candidate)
            && self.leader_of(candidate).is_none()
            && self.is_majority(candidate, votes)
    }

    pub(crate) fn can_elect(&self) -> bool {
        (0..self.nodes.len()).any(|node| self.can_win(node))
    }

    /// Elects a leader if there has been none for a while. Returns `true` if one was elected.
    fn elect(&mut self) -> bool {
        for candidate in 0..self.nodes.len() {
            if !self.can_win(candidate) {
                continue;
            }
            if self.now < self.nodes[candidate].heard + ELECTION {
                self.later(self.nodes[candidate].heard + ELECTION);
                continue;
            }
            self.lead(candidate);
            self.muddled |=
                self.data(candidate).cluster == self.ours && !self.lacking(candidate).is_empty();
            return true;
        }
        false
    }

    fn lead(&mut self, candidate: usize) {
        let followers = self.followers(candidate);
        let terms = followers.iter().map(|(_, node)| self.data(*node).term);
        let term = 1 + terms.max().unwrap_or(0).max(self.data(candidate).term);
        let node = &mut self.nodes[candidate];
        node.leads = Some(BTreeMap::new());
        if let Some(data) = &mut node.data {
            data.term = term;
            data.log.push((term, Entry::Empty));
        }
        self.tell(|| format!("m{candidate} leads in term {term}"));
    }

    pub(crate) fn hand_over(&mut self, leader: usize, heir: usize) {
        self.nodes[leader].leads = None;
        self.lead(heir);
        self.tick();
    }

    /// Sends a leader's log to its followers, and commits entries. Returns `true` if something has changed.
    fn replicate(&mut self, leader: usize) -> bool {
        let followers = self.followers(leader);
        let voters = self.data(leader).voters().count();
        // No cluster can keep two histories. So if a member was forced to serve alone beside the others, its writes may
        // be lost.
        let promises =
            self.serving().into_iter().all(|other| self.data(other).voters().count() <= voters);
        let (Some(mut data), Some(mut confirmed)) =
            (self.nodes[leader].data.take(), self.nodes[leader].leads.take())
        else {
            return false;
        };
        let before = (data.log.len(), data.applied);
        let (mut changed, mut exits) = (false, Vec::new());
        let mut overwritten = None;
        for (id, index) in &followers {
            let (now, node) = (self.now, &mut self.nodes[*index]);
            let Some(copy) = &mut node.data else { continue };
            let had = copy.log.len();
            let mut pieces = usize::MAX;
            if node.slow > 0 && had < data.log.len() {
                if now < node.next_piece {
                    self.wake = self.wake.min(node.next_piece);
                    continue;
                }
                node.next_piece = now + 1_000;
                pieces = 1 + data.log.len() / 8;
            }
            let held = copy.last();
            match copy.follow(&data, confirmed.get(id).copied().unwrap_or(0), pieces) {
                Ok(length) => {
                    // A leader that accepts entries from another leader steps down.
                    node.leads = None;
                    confirmed.insert(*id, length);
                    if held.1 > 0
                        && copy.log.get(held.1 - 1).is_none_or(|(term, _)| *term != held.0)
                    {
                        overwritten = Some(*index);
                    }
                    changed |= copy.log.len() != had;
                    if copy.log.len() > had {
                        node.fed = now;
                    }
                    if copy.log.len() < data.log.len() {
                        self.wake = self.wake.min(node.next_piece.max(now + 1_000));
                    }
                }
                Err(cause) => exits.push((*index, cause)),
            }
        }
        confirmed.insert(data.member, data.log.len());
        let held = data.voters().map(|place| confirmed.get(&place.id).copied().unwrap_or(0));
        let mut held: Vec<_> = held.collect();
        held.sort_unstable_by(|a, b| b.cmp(a));
        let commit = held.get(quorum_size(held.len()) - 1).copied().unwrap_or(0);
        if commit > data.applied && data.log[commit - 1].0 == data.term {
            for (_, entry) in &data.log[data.applied..commit] {
                if let Entry::Write(write) = entry
                    && data.cluster == self.ours
                    && promises
                {
                    self.writes[*write] = Fate::Acknowledged;
                }
            }
            data.apply(commit);
        }
        for (id, node) in followers.iter().copied().chain([(data.member, leader)]) {
            let node = &mut self.nodes[node];
            let copy = node.data.as_mut().map(|copy| {
                copy.apply(data.applied);
                copy.applied
            });
            // A member publishes its name before it serves.
            if !node.ready && copy != Some(0) && data.list.iter().any(|place| place.id == id) {
                data.log.push((data.term, Entry::Started(id)));
                node.ready = true;
            }
        }
        changed |= before != (data.log.len(), data.applied);
        (self.nodes[leader].data, self.nodes[leader].leads) = (Some(data), Some(confirmed));
        if let Some(node) = overwritten {
            let by_us = |node: usize| {
                let node = &self.nodes[node];
                node.by_us && matches!(node.run, Run::Up(since) if since > self.troubled)
            };
            self.account(by_us(leader) || by_us(node));
        }
        for (node, cause) in exits {
            self.exit(node, Some(cause));
            changed = true;
        }
        changed
    }

    fn supervise(&mut self, index: usize) {
        if let (Supervisor::Kubelet, Some(since)) = (self.supervisor, self.nodes[index].hung) {
            // The liveness probe fails.
            if since + 20_000 <= self.now {
                return self.exit(index, Some(ExitCause::Stopped));
            }
            self.later(since + 20_000);
        }
        match (self.nodes[index].run, self.nodes[index].ill) {
            (Run::Due(at), _) if at <= self.now => self.start(index),
            (Run::Due(at), _) => self.later(at),
            (Run::Up(since), Some(Ill::Exits(cause))) if since + 300 <= self.now => {
                self.exit(index, Some(cause));
            }
            (Run::Up(since), Some(Ill::Exits(_))) => self.later(since + 300),
            _ => {}
        }
    }

    /// Ends a process. `cause` is `None` if the process had not started etcd yet.
    pub(crate) fn exit(&mut self, index: usize, cause: Option<ExitCause>) {
        let (now, node) = (self.now, &mut self.nodes[index]);
        let Run::Up(since) = node.run else { return };
        node.falls = if now - since > 600_000 { 1 } else { node.falls + 1 };
        node.run = match self.supervisor {
            Supervisor::Manual => Run::Stopped,
            Supervisor::Init => Run::Due(now + 2_000),
            Supervisor::Kubelet => Run::Due(now + 30_000.min(500 << node.falls.min(8))),
        };
        node.exit = cause.map(|cause| (cause, now)).or(node.exit);
        (node.hung, node.leads, node.linked, node.ready) = (None, None, None, false);
        let due = node.run;
        if let Run::Due(at) = due {
            self.later(at);
        }
        self.tell(|| format!("m{index} exits: {}", cause.map_or("not started", ExitCause::words)));
    }

    /// Starts a process for the executor.
    pub(crate) fn start_for_us(&mut self, index: usize) {
        if self.supervisor == Supervisor::Kubelet {
            self.nodes[index].exit = None; // It is another pod.
        }
        self.start(index);
        self.nodes[index].by_us = true;
        self.tick();
    }

    pub(crate) fn start(&mut self, index: usize) {
        let (now, node) = (self.now, &mut self.nodes[index]);
        if matches!(node.run, Run::Up(_)) {
            return;
        }
        if node.away.is_some() && self.supervisor != Supervisor::Manual {
            node.run = Run::Due(now + 5_000);
            return;
        }
        node.pid += 1;
        node.by_us = false;
        (node.run, node.heard, node.next_piece) = (Run::Up(now), now, now + node.slow);
        self.tell(|| format!("m{index} starts"));
        self.wake = self.wake.min(now + 300);
        if let Some(ill) = self.nodes[index].ill {
            self.nodes[index].hung = (ill == Ill::Hangs).then_some(now);
            return;
        }
        let started = match &self.nodes[index].data {
            Some(data) => data.damage.map_or(Ok(()), |cause| Err(Some(cause))),
            None => self.boot(index),
        };
        if let Err(cause) = started {
            self.exit(index, cause);
        }
    }

    /// Starts etcd without data.
    fn boot(&mut self, index: usize) -> Result<(), Option<ExitCause>> {
        let resets = self.supervisor == Supervisor::Kubelet && !self.nodes[index].litter;
        let joins = if resets { self.reset_member(index)? } else { self.nodes[index].joins };
        (self.nodes[index].litter, self.nodes[index].copied) = (true, true);
        let side = self.nodes[index].side;
        let peers = (0..self.nodes.len())
            .filter(|peer| self.is_up(*peer) && self.nodes[*peer].side == side);
        let peers: Vec<_> =
            peers.map(|peer| (self.data(peer).cluster, &self.data(peer).list)).collect();
        let id = first_id(index);
        let data = match joins {
            None => {
                let knows =
                    |list: &[Place]| list.iter().any(|place| place.id == id && place.started);
                if peers.iter().any(|(_, list)| knows(list)) {
                    // The failed start leaves a directory behind, which the next start takes for data.
                    self.nodes[index].data = Some(Data::empty(OURS, id));
                    return Err(Some(ExitCause::AlreadyBootstrapped));
                }
                Data::bootstrapped(OURS, id, self.nodes.len())
            }
            Some(count) => {
                let (cluster, list) = peers.first().ok_or(Some(ExitCause::Unknown))?;
                let place = list.iter().find(|place| place.node == Some(index));
                let place = place.filter(|_| list.len() == count);
                Data::empty(*cluster, place.ok_or(Some(ExitCause::InitialClusterMismatch))?.id)
            }
        };
        self.nodes[index].data = Some(data);
        Ok(())
    }

    /// Does the work of `HyperShift`'s init container: a member without data removes itself, and adds itself again as a
    /// voter.
    fn reset_member(&mut self, index: usize) -> Result<Option<usize>, Option<ExitCause>> {
        let side = self.nodes[index].side;
        let serves =
            |node: &usize| self.nodes[*node].side == side && self.nodes[*node].leads.is_some();
        let Some(leader) = (0..self.nodes.len()).find(serves) else { return Ok(None) };
        let place = self.data(leader).list.iter().find(|place| place.node == Some(index)).copied();
        let Some(place) = place else { return Ok(None) };
        self.remove_member(leader, place.id).map_err(|_| None)?;
        self.add_member(leader, Some(index), false).map_err(|_| None)?;
        Ok(Some(self.data(leader).list.len()))
    }

    /// Moves the data of a member to another place, where they stay.
    pub(crate) fn shelve(&mut self, node: usize, by_us: bool) {
        let place = self.number();
        let old = std::mem::replace(&mut self.nodes[node].place, place);
        self.nodes[node].litter = false;
        if let Some(data) = self.nodes[node].data.take() {
            self.shelf.push(Shelved { node, place: old, data, at: self.now, by_us });
        }
    }
}
