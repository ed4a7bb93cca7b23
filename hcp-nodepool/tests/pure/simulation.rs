//! Thousands of random scenarios: the real planner on simulated clusters that fail as real ones do.
//!
//! A failing seed prints its timeline. `SEED=17 cargo test -p hcp-nodepool --test pure simulation` runs that seed alone.

use std::collections::BTreeMap;

use hcp_nodepool::drain::{Drain, DrainState};
use hcp_nodepool::rollout::{Action, Amount, Node, Observed, Strategy, Update, Why, Window};
use hcp_nodepool::simulate::{Event, Scenario, Timeline, World};
use jiff::{SignedDuration, Timestamp};

/// The time at which every simulation begins.
const START: Timestamp = Timestamp::constant(1_772_409_600, 0);
/// After this minute nothing fails any more.
const CALM: u32 = 120;
/// By this minute every rollout must have finished.
const END: u32 = 12_000;

/// The drain timeout from then on.
const LATER_TIMEOUT: SignedDuration = SignedDuration::from_mins(30);

/// `SplitMix64`.
struct Random(u64);

impl Random {
    fn below(&mut self, end: u32) -> u32 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        u32::try_from((mixed ^ (mixed >> 31)) % u64::from(end)).unwrap_or_default()
    }

    fn number(&mut self, from: u32, to: u32) -> u32 {
        from + self.below(to - from + 1)
    }

    fn minutes(&mut self, from: u32, to: u32) -> SignedDuration {
        SignedDuration::from_mins(i64::from(self.number(from, to)))
    }

    fn one_in(&mut self, cases: u32) -> bool {
        self.below(cases) == 0
    }

    fn amount(&mut self) -> Amount {
        match self.below(3) {
            0 => Amount::Percent(self.number(0, 100)),
            _ => Amount::Nodes(self.number(0, 3)),
        }
    }

    fn strategy(&mut self) -> Strategy {
        let mut strategy = Strategy::new(match self.below(8) {
            0 => Update::OnDelete,
            1 | 2 => Update::InPlace { max_unavailable: self.amount() },
            3 => Update::BlueGreen,
            _ => {
                let (max_surge, max_unavailable) = (self.amount(), self.amount());
                Update::Rolling { max_surge, max_unavailable }
            }
        });
        strategy.soak = self.minutes(0, 60);
        strategy.deadline = self.minutes(20, 60);
        strategy.repair_after = self.one_in(2).then(|| self.minutes(5, 15));
        strategy.max_drains = self.one_in(4).then(|| self.number(1, 3));
        strategy.max_drains_per_zone = self.one_in(4).then(|| self.number(1, 2));
        if self.one_in(6) {
            let start = [0, 6, 13, 20][self.below(4) as usize];
            let start = jiff::civil::time(start, 0, 0, 0);
            strategy.windows.push(Window::daily(start, self.minutes(120, 600)));
        }
        strategy
    }

    fn scenario(&mut self) -> Scenario {
        let mut scenario = Scenario::default();
        scenario.nodes = self.number(0, 9);
        scenario.zones = self.number(1, 3);
        scenario.boot = self.minutes(2, 12);
        scenario.update = self.minutes(5, 15);
        scenario.drain_timeout =
            if self.one_in(3) { self.minutes(5, 40) } else { SignedDuration::ZERO };
        for _ in 0..self.below(9) {
            let event = self.event();
            scenario.events.entry(self.number(0, CALM - 1)).or_default().push(event);
        }
        if self.one_in(6) {
            let outage = (0..scenario.nodes as usize).map(Event::Fails);
            scenario.events.entry(self.number(0, 30)).or_default().extend(outage);
        }
        let calm = [
            Event::Bad(String::new()),
            Event::PodsBlocked(false),
            Event::Paused(false),
            Event::Recover,
            Event::Uncordoned,
            Event::Clock(SignedDuration::ZERO),
            // The remedy that the finding `drain-blocked` names.
            Event::DrainTimeout(LATER_TIMEOUT),
        ];
        scenario.events.insert(CALM, calm.into());
        scenario
    }

    fn event(&mut self) -> Event {
        let revision = ["4.15.9", "4.16.2", "4.16.3"][self.below(3) as usize];
        let number = self.below(20) as usize;
        match self.below(18) {
            0 | 1 => Event::Revision(revision.to_owned()),
            2 => Event::Replicas(self.number(0, 9)),
            3 => Event::Paused(self.one_in(2)),
            4 => Event::Bad(revision.to_owned()),
            5 => Event::PodsBlocked(self.one_in(2)),
            6 | 7 => Event::Fails(number),
            8 => Event::Deleted(number),
            9 => Event::Cordoned(number),
            10 => Event::Recover,
            11 => Event::Killed(number % 5),
            12 => Event::Clock(self.minutes(0, 600) - SignedDuration::from_hours(5)),
            13 => Event::Update(self.strategy().update),
            15 | 16 => Event::Full(number),
            14 => Event::Marked(number),
            _ => Event::Stale(number % 8),
        }
    }
}

fn serves(node: &Node) -> bool {
    let idle = node.drain.is_none() && node.updating.is_none() && node.deleting.is_none();
    node.ready && !node.cordoned && !node.refuses_pods && idle
}

/// The number of extra nodes and of missing nodes that a strategy allows.
fn limits(strategy: &Strategy, wanted: usize) -> (usize, usize) {
    let amount = |amount, round| match amount {
        Amount::Percent(percent) => (wanted * percent as usize + round) / 100,
        Amount::Nodes(nodes) => nodes as usize,
        _ => unreachable!("the scenarios have no other amounts"),
    };
    match strategy.update {
        Update::Rolling { max_surge, max_unavailable } => {
            let (surge, unavailable) = (amount(max_surge, 99), amount(max_unavailable, 0));
            (surge, unavailable.max(usize::from(surge == 0)))
        }
        Update::InPlace { max_unavailable } => (0, amount(max_unavailable, 0).max(1)),
        Update::BlueGreen => (wanted, 0),
        _ => (0, 0),
    }
}

/// The promise that an action breaks, if it breaks one. `wanted` holds the sizes that the controller may have read.
fn broken_promise(
    pool: &Observed,
    strategy: &Strategy,
    action: &Action,
    wanted: &[usize],
    is_closed: bool,
) -> Option<String> {
    let is_stale = wanted.len() > 1;
    let find = |name: &String| pool.nodes.iter().find(|node| node.name == *name);
    match action {
        _ if pool.paused.is_some() && !is_stale => Some("the pool is paused".to_owned()),
        Action::Create { count } => {
            let total = pool.nodes.len() + *count as usize;
            let most = wanted.iter().map(|wanted| wanted + limits(strategy, *wanted).0).max();
            (total > most?).then(|| format!("{total} machines are too many"))
        }
        Action::Drain { node, why } => {
            let node = find(node)?;
            if node.drain.is_some() {
                return None;
            }
            // A controller cannot know of nodes that failed after it read the state.
            let failed =
                |it: &&Node| is_stale && !serves(it) && it.drain.is_none() && it.updating.is_none();
            let failed = pool.nodes.iter().filter(failed).count();
            let in_service = pool.nodes.iter().filter(|node| serves(node)).count();
            let least = wanted.iter().map(|it| it.saturating_sub(limits(strategy, *it).1)).min();
            let drains: Vec<_> = pool.nodes.iter().filter(|it| it.is_being_drained()).collect();
            let in_zone = drains.iter().filter(|it| it.zone == node.zone).count();
            let left =
                pool.nodes.iter().filter(|it| it.drain.is_none() && it.deleting.is_none()).count();
            if !is_stale && matches!(why, Why::Outdated(_)) && left <= least? {
                Some(format!("only {left} machines are not being drained"))
            } else if serves(node) && in_service + failed <= least? {
                Some(format!("only {in_service} nodes are in service"))
            } else if !is_stale
                && node.ready
                && (strategy.max_drains.is_some_and(|most| drains.len() >= most as usize)
                    || strategy.max_drains_per_zone.is_some_and(|most| in_zone >= most as usize))
            {
                Some("too many drains".to_owned())
            } else {
                let outdated =
                    strategy.update == Update::OnDelete && matches!(why, Why::Outdated(_));
                outdated.then(|| "nobody has deleted this node".to_owned())
            }
        }
        Action::Delete { node } | Action::Update { node } if !is_stale => {
            let node = find(node)?;
            let empty = node.drain.as_ref().is_some_and(Drain::is_over) || node.updating.is_some();
            let idle =
                |it: &&Node| it.drain.is_none() && it.updating.is_none() && it.deleting.is_none();
            let alive = pool.nodes.iter().filter(|it| it.deleting.is_none());
            let first = &alive.clone().min_by_key(|it| it.created)?.revision;
            let is_new = |it: &&Node| it.revision == pool.revision || it.revision != *first;
            let new = pool.nodes.iter().filter(idle).filter(is_new).count();
            let idle = pool.nodes.iter().filter(idle).count();
            let most = wanted[0] + limits(strategy, wanted[0]).0.min(wanted[0]).min(new);
            if is_closed
                && !strategy.windows.is_empty()
                && node.ready
                && node.revision != pool.revision
                && idle < most
            {
                return Some("no window is open".to_owned());
            }
            // Nodes that are drained for an update in place stay in the pool.
            let is_in_place = matches!(strategy.update, Update::InPlace { .. });
            let others = if is_in_place { alive.count() - 1 } else { idle };
            let is_needed = node.revision == pool.revision
                && (is_in_place || node.updating.is_none())
                && others < wanted[0];
            if matches!(action, Action::Delete { .. })
                && is_needed
                && strategy.repair_after.is_none()
            {
                return Some(
                    "the node is neither outdated nor surplus, and repairs are off".to_owned(),
                );
            }
            let serving = pool.nodes.iter().filter(|it| serves(it)).count();
            let is_good = node.ready && !node.refuses_pods && node.updating.is_none();
            let has_cordon = pool.nodes.iter().any(|it| it.cordoned && it.drain.is_none());
            if is_good && !has_cordon && serving + limits(strategy, wanted[0]).1 < wanted[0] {
                return Some(format!("only {serving} other nodes are in service"));
            }
            (!empty).then(|| format!("{} is not drained", node.name))
        }
        _ => None,
    }
}

/// Returns `true` if the pods of a node have to end with it, or with its update.
fn has_timed_out(pool: &Observed, name: &str) -> bool {
    let node = pool.nodes.iter().find(|node| node.name == name && node.updating.is_none());
    let drain = node.and_then(|node| node.drain.as_ref());
    drain.is_some_and(|drain| drain.state == DrainState::TimedOut)
}

/// Returns `true` if the rollout is complete.
fn is_settled(pool: &Observed, strategy: &Strategy) -> bool {
    let updated =
        |node: &Node| node.revision == pool.revision || strategy.update == Update::OnDelete;
    pool.nodes.len() == pool.replicas as usize
        && pool.nodes.iter().all(|node| serves(node) && updated(node))
}

/// Runs a scenario, up to the promise that it breaks.
fn run(scenario: &Scenario, strategy: &Strategy) -> Result<(), (String, Timeline)> {
    let mut world = World::new(scenario, strategy.clone());
    let strategy = &mut strategy.clone();
    let mut timeline = Timeline::default();
    let (mut wanted, mut happened, mut returned) = (Vec::new(), 0, BTreeMap::new());
    let mut ahead = SignedDuration::ZERO;
    let mut continued = BTreeMap::new();
    let timeouts = [scenario.drain_timeout, LATER_TIMEOUT].into_iter();
    let timeouts = timeouts.filter(SignedDuration::is_positive);
    let shortest = timeouts.filter_map(|it| usize::try_from(it.as_mins()).ok()).min().unwrap_or(0);
    for minute in 0..END {
        let events = scenario.events.get(&minute).map(Vec::as_slice).unwrap_or_default();
        for event in events {
            world.happen(event);
            if let Event::Update(update) = event {
                strategy.update = *update;
            }
        }
        happened += events.len();
        let stale = events.iter().find_map(|event| match event {
            Event::Stale(minutes) => Some(minutes + 1),
            _ => None,
        });
        let clock = events.iter().rev().find_map(|event| match event {
            Event::Clock(ahead) => Some(*ahead),
            _ => None,
        });
        ahead = clock.unwrap_or(ahead);
        let resized = events.iter().rev().find_map(|event| match event {
            Event::Replicas(replicas) => Some(*replicas as usize),
            _ => None,
        });
        let before = wanted.last().copied().unwrap_or(scenario.nodes as usize);
        wanted.push(resized.unwrap_or(before));
        let wanted = &wanted[wanted.len().saturating_sub(stale.unwrap_or(1))..];
        let mut broken = None;
        let time = i64::from(minute) + 1 + ahead.as_mins();
        let is_closed = strategy.windows.iter().all(|window| {
            let start = i64::from(window.start.hour()) * 60;
            (time - start).rem_euclid(24 * 60) >= window.length.as_mins()
        });
        // Every window that closes puts nodes back into service.
        let closings = strategy.windows.len() * (minute as usize / (24 * 60) + 1);
        world.step(|world, action| {
            let pool = world.pool();
            match action {
                Action::Uncordon { node } => {
                    continued.remove(node);
                    let times: &mut usize = returned.entry(node.clone()).or_default();
                    // To such a clock, each new machine is late, and stops the rollout.
                    *times += usize::from(ahead < strategy.deadline);
                    if *times > happened + closings + 1 {
                        broken = Some(format!("{action}: for the {times}th time"));
                    }
                }
                Action::Drain { node, why } => {
                    let times = continued.entry(node.clone()).or_insert(0);
                    *times += 1;
                    let patience = strategy.deadline.min(strategy.repair_after.unwrap_or_default());
                    let now = START + SignedDuration::from_mins(i64::from(minute) + 1) + ahead;
                    if matches!(why, Why::Broken(since) if now.duration_since(*since) < patience)
                        && *times == 1
                    {
                        broken = Some(format!("{action}: that is too early"));
                    }
                }
                Action::Delete { node } | Action::Update { node } => {
                    // Each event may cost a minute.
                    let minutes = happened + continued.get(node).unwrap_or(&0);
                    if minutes < shortest && has_timed_out(&pool, node) {
                        broken = Some(format!("{action}: the drain did not get its time"));
                    }
                }
                _ => {}
            }
            if broken.is_none() {
                broken = broken_promise(&pool, strategy, action, wanted, is_closed)
                    .map(|promise| format!("{action}: {promise}"));
            }
        });
        timeline.minutes.push(world.minute());
        if let Some(promise) = broken {
            return Err((format!("minute {minute}: {promise}"), timeline));
        }
        if minute > CALM && minute % 10 == 0 && is_settled(&world.pool(), strategy) {
            return Ok(());
        }
    }
    Err(("the rollout never finishes".to_owned(), timeline))
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a test has no host that configures it")]
fn promises_hold_in_random_scenarios() {
    let only = std::env::var("SEED").ok().map(|seed| seed.parse().expect("SEED is a number"));
    let count = crate::repeats(1_000, 10_000);
    let seeds = only.map_or(0..count, |seed: u64| seed..seed + 1);
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    std::thread::scope(|scope| {
        for thread in 0..threads {
            let seeds = seeds.clone().skip(thread).step_by(threads);
            scope.spawn(move || seeds.for_each(check));
        }
    });
}

fn check(seed: u64) {
    let mut random = Random(seed);
    let (scenario, strategy) = (random.scenario(), random.strategy());
    let (promise, timeline) = run(&scenario, &strategy).err().unwrap_or_default();
    assert!(promise.is_empty(), "seed {seed}: {promise}\n{scenario:?}\n{strategy:?}\n{timeline}");
}
