//! The rules that must never be broken. They are checked with the real state of the world, and not with what the code
//! believes.

use std::collections::BTreeSet;

use hcp_etcd::health::ExitCause;
use hcp_etcd::quorum_size;

use super::case::REPLACE_AFTER;
use super::hands::Host;
use super::world::{Data, Entry, Fate, Ms, Node, Run, Supervisor, World};

impl World {
    /// Notes a broken rule, and ends our processes.
    pub(crate) fn wrong(&mut self, what: String) {
        self.tell(|| format!("WRONG: {what}"));
        self.wrong.get_or_insert(what);
        self.host.death.notify_waiters();
    }

    /// Returns the leaders. Each has a quorum.
    pub(crate) fn serving(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| self.nodes[*node].leads.is_some()).collect()
    }

    /// Searches for every acknowledged write. If a write is in no data directory, it is lost.
    pub(crate) fn account(&mut self, by_us: bool) {
        let mut held = vec![false; self.writes.len()];
        let in_place = self.nodes.iter().flat_map(|node| node.data.iter().chain(&node.away));
        let all = in_place.chain(self.shelf.iter().map(|shelved| &shelved.data));
        for data in all.filter(|data| data.damage.is_none()) {
            data.store.iter().for_each(|write| held[*write] = true);
            for (_, entry) in data.log.iter().skip(data.applied) {
                if let Entry::Write(write) = entry {
                    held[*write] = true;
                }
            }
        }
        let lost = |(write, held): (usize, bool)| !held && self.writes[write] == Fate::Acknowledged;
        let lost: Vec<_> =
            held.into_iter().enumerate().filter(|one| lost(*one)).map(|(write, _)| write).collect();
        if let Some(first) = lost.first() {
            for write in &lost {
                self.writes[*write] = Fate::Destroyed;
            }
            let what =
                format!("{} acknowledged writes are nowhere, the first is {first}", lost.len());
            if by_us {
                self.wrong(what);
            } else {
                self.tell(|| what);
            }
        }
    }

    /// Notes that a person has chosen these data as the right ones.
    pub(crate) fn accept(&mut self, store: &[usize]) {
        self.writes.fill(Fate::Sent);
        store.iter().for_each(|write| self.writes[*write] = Fate::Acknowledged);
    }

    /// Returns the acknowledged writes that the cluster of this leader lacks.
    pub(crate) fn lacking(&self, leader: usize) -> Vec<usize> {
        let mut lacks: Vec<_> =
            self.writes.iter().map(|fate| *fate == Fate::Acknowledged).collect();
        let data = self.nodes[leader].data.as_ref();
        data.into_iter().flat_map(|data| &data.store).for_each(|write| lacks[*write] = false);
        (0..lacks.len()).filter(|write| lacks[*write]).collect()
    }

    /// Returns `true` if at least half of the other members have the same data, as far as both go.
    fn agrees(&self, node: usize) -> bool {
        let Some(own) = &self.nodes[node].data else { return false };
        let same = |other: &Data| {
            let logs = own.log.iter().zip(&other.log).all(|(a, b)| a == b);
            logs && own.store.iter().zip(&other.store).all(|(a, b)| a == b)
        };
        let others = (0..self.nodes.len())
            .filter(|other| *other != node && self.leader_of(*other).is_some());
        let others: Vec<_> = others.filter_map(|other| self.nodes[other].data.as_ref()).collect();
        others.iter().filter(|other| same(other)).count() * 2 >= others.len()
    }

    /// Records that a member was disturbed which takes part, or makes progress. This costs time, but no data.
    pub(crate) fn check_member(&mut self, node: usize, what: &str) {
        const A_WHILE: Ms = 15_000;
        let seen = &self.nodes[node];
        let linked_for = seen.linked.map_or(0, |since| self.now - since);
        let takes_part = seen.ready && linked_for > A_WHILE;
        let advances = linked_for > A_WHILE / 3 && self.now - seen.fed < A_WHILE;
        // An observer needs a moment to notice the last fault.
        if self.now - self.troubled < 3_000 {
            return;
        }
        let is_ours = seen.data.as_ref().is_some_and(|data| data.cluster == self.ours);
        if is_ours && self.is_up(node) && (takes_part || advances) && self.agrees(node) {
            self.tell(|| format!("NEEDLESS: {what} m{node}, which works"));
        }
    }

    /// Checks that no member is removed before a member can have failed long enough.
    pub(crate) fn check_patience(&mut self) {
        if self.now - self.first_trouble.unwrap_or(self.now) < REPLACE_AFTER {
            self.wrong("a member is removed too early".to_owned());
        }
    }

    /// Checks that a cluster that served before can still do so.
    pub(crate) fn check_quorum(&mut self, before: Vec<usize>, what: &str) {
        if !before.is_empty() && self.serving().is_empty() && !self.can_elect() {
            self.wrong(format!("{what} costs the quorum"));
        }
    }

    /// Ends a process for the executor, and checks that the other members still have a quorum if there was one.
    pub(crate) fn end_for_us(&mut self, node: usize, what: &str) {
        let has_majority = |world: &Self| {
            world.serving().into_iter().any(|leader| world.is_majority(leader, |_| true))
        };
        let (served, data) = (has_majority(self), self.nodes[node].data.as_ref());
        // Nobody can tell whether the only voter hangs, except for a kubelet.
        let is_alone = data.is_some_and(|data| data.voters().count() == 1)
            && self.supervisor != Supervisor::Kubelet;
        // To a replica whose clock is ahead, a new process looks older than it is.
        let is_new = matches!(self.nodes[node].run, Run::Up(since) if self.now - since < 30_000);
        self.exit(node, Some(ExitCause::Stopped));
        // The executor needs a moment to notice the last fault.
        let knows = self.now - self.troubled >= 3_000 && !self.decided;
        if served && knows && !is_alone && !is_new && !has_majority(self) && !self.can_elect() {
            self.wrong(format!("{what} costs the quorum"));
        }
    }

    /// Checks that a cluster has every acknowledged write when it is called healthy.
    pub(crate) fn check_healthy(&mut self) {
        match self.serving()[..] {
            [leader] => {
                // A host that has lost its logbook cannot know of data that no member has.
                let seen =
                    self.nodes.iter().flat_map(|node| &node.data).flat_map(|data| &data.store);
                let seen: BTreeSet<_> = seen.collect();
                let can_tell = |write: &usize| {
                    (self.host.forgot == 0 || seen.contains(write))
                        && !self.flipped.get(write).is_some_and(|has_spread| *has_spread)
                };
                let lacks = self.lacking(leader).into_iter().filter(can_tell).count();
                if lacks > 0 {
                    self.wrong(format!("called healthy, and lacks {lacks} acknowledged writes"));
                }
            }
            _ => self.wrong("called healthy, and is not one cluster".to_owned()),
        }
    }

    /// Returns the reason why only a person can help, if there is one.
    pub(crate) fn needs_person(&self) -> Option<&'static str> {
        if self.muddled {
            return Some("two histories were written");
        }
        if self.decided {
            return Some("a person must say which data are the right ones");
        }
        let leader = match self.serving()[..] {
            [leader] => leader,
            [] if self.may_be_out_of_sight() => return Some("silent members may be a cluster"),
            [] => return (!self.could_serve()).then_some("too few members have their data"),
            _ => return Some("several clusters serve"),
        };
        let data = self.nodes[leader].data.as_ref()?;
        let foreign = |node: &Node| node.data.as_ref().is_some_and(|own| own.cluster != self.ours);
        let differs = |node: &Node| {
            let own = node.data.as_ref().filter(|_| !node.ready);
            own.is_some_and(|own| !data.store.starts_with(&own.store))
        };
        match () {
            () if !self.lacking(leader).is_empty() => Some("the cluster lacks data"),
            () if self.writes.contains(&Fate::Destroyed) => Some("data were destroyed"),
            () if !self.has_majority(data) => Some("no majority agrees"),
            () if !data.alarms.is_empty() => Some("an alarm is raised"),
            () if data.list.iter().any(|place| place.node.is_none()) => {
                Some("a stranger is listed")
            }
            () if data.list.len() * 2 <= self.nodes.len() => Some("most members were removed"),
            () if self.nodes.iter().any(foreign) => Some("a member is of another cluster"),
            () if self.supervisor == Supervisor::Kubelet
                && (self.host.forgot > 0 || self.nodes.iter().any(|node| node.unsure)) =>
            {
                Some("nobody has seen the failed member serve, or can read its data")
            }
            () if self.nodes.iter().any(differs) => {
                Some("a member that does not serve has other data")
            }
            () if self.nodes.iter().any(|node| node.renewed.len() > 1) => {
                Some("replaced too often")
            }
            () => None,
        }
    }

    /// Returns `true` if the stores of all serving members agree, or if most voters have the same store. A copy does
    /// not confirm its original.
    fn has_majority(&self, cluster: &Data) -> bool {
        let serve =
            self.nodes.iter().enumerate().filter(|(node, _)| self.leader_of(*node).is_some());
        let stores = serve.filter_map(|(_, node)| Some((&node.data.as_ref()?.store, node.copied)));
        let stores: Vec<_> = stores.collect();
        let same = |a: &[usize], b: &[usize]| a.iter().zip(b).all(|(a, b)| a == b);
        let all = stores.iter().all(|(one, _)| stores.iter().all(|(other, _)| same(one, other)));
        let vouch = stores.iter().map(|(one, _)| {
            stores.iter().filter(|(other, copied)| !copied && same(one, other)).count()
        });
        all || vouch.max().unwrap_or(0) >= quorum_size(cluster.voters().count())
    }

    /// Returns `true` if a cluster may exist that we cannot see. Processes that hang look like those that a partition
    /// has cut off from us.
    fn may_be_out_of_sight(&self) -> bool {
        let hang = self.nodes.iter().filter(|node| node.hung.is_some()).count();
        let answers = |node: &Node| node.ready && node.hung.is_none();
        let lists =
            self.nodes.iter().filter(|node| answers(node)).filter_map(|node| node.data.as_ref());
        let strangers =
            lists.map(|data| data.voters().filter(|place| place.node.is_none()).count());
        hang + strangers.max().unwrap_or(0) >= quorum_size(self.nodes.len())
            || hang > 0 && !self.nodes.iter().any(answers)
    }

    /// Returns `true` if the members form a cluster when all are started that have their data.
    fn could_serve(&self) -> bool {
        let mut trial = self.clone();
        trial.story = None;
        for node in 0..trial.nodes.len() {
            trial.exit(node, None);
            trial.nodes[node].run = Run::Stopped;
            if trial.nodes[node].data.as_ref().is_some_and(|data| data.log.len() >= data.applied) {
                trial.start(node);
            }
        }
        trial.wake = trial.now;
        trial.advance(trial.now + 10_000);
        !trial.serving().is_empty()
    }
}

impl Host {
    pub(crate) fn die(&mut self, until: Ms, replicas: &[usize]) {
        replicas.iter().for_each(|replica| self.down[*replica] = until);
        self.death.notify_waiters();
    }
}
