//! Seeded fleets. The world keeps its own account of versions and times, and judges each step by it.

use fastrand::Rng;
use hcp::core::upgrade::{Step, UpgradeRecord};
use hcp::nodepool::rollout::Window;
use hcp::upgrade::{Standing, Upgrade, Wait, Wave};
use jiff::civil::time;
use jiff::{SignedDuration, Timestamp};

use crate::played::{Played, START, clusters, upgrade_to};

/// A minor version and a patch.
type Version = (u64, u64);

struct Member {
    played: Played,
    wave: usize,
    control_plane: Version,
    pools: Vec<Version>,
    /// The number of rollouts that each pool still needs at least.
    rollouts_left: Vec<u32>,
    rollout: Option<Rollout>,
    last_change: Timestamp,
}

struct Rollout {
    pool: Option<usize>,
    to: Version,
    /// The time at which it ends, or at which it has missed its deadline.
    until: Timestamp,
    fails: bool,
}

struct World {
    upgrade: Upgrade,
    target: Version,
    operator: u64,
    members: Vec<Member>,
    now: Timestamp,
    random: Rng,
    /// `false` for a controller that only writes the images of the due steps.
    writes_records: bool,
}

fn text((minor, patch): Version) -> String {
    format!("4.{minor}.{patch}")
}

/// The operator of 4.20 allows two minor versions under an even one, and one under an odd one.
fn oldest_pool(operator: u64, control_plane: u64) -> u64 {
    control_plane - if operator == 20 { 2 - control_plane % 2 } else { 3 }
}

fn fewest_rollouts(operator: u64, mut pool: Version, target: Version) -> u32 {
    let mut count = u32::from(pool != target);
    while let Some(limit) = (pool.0..target.0).find(|it| pool.0 < oldest_pool(operator, it + 1)) {
        pool.0 = limit;
        count += 1;
    }
    count
}

impl World {
    fn new(seed: u64) -> Self {
        let mut random = Rng::with_seed(seed);
        let operator = random.u64(20..=21);
        let target = (random.u64(19..=operator), 2);
        let mut upgrade = upgrade_to(&format!("4.{}", target.0));
        upgrade.waves.waves.clear();
        let mut members = Vec::new();
        for index in 0..random.usize(1..=3) {
            let mut names = Vec::new();
            for _ in 0..random.usize(1..=3) {
                let name = format!("c{}", members.len());
                let control_plane = (random.u64(18..=target.0), random.u64(1..=2));
                let minors = oldest_pool(operator, control_plane.0)..=control_plane.0;
                let pools: Vec<_> = (0..random.usize(1..=2))
                    .map(|_| (random.u64(minors.clone()), control_plane.1))
                    .collect();
                let texts: Vec<_> = pools.iter().copied().map(text).collect();
                let texts: Vec<_> = texts.iter().map(String::as_str).collect();
                members.push(Member {
                    played: Played::new(&name, &text(control_plane), &texts),
                    wave: index,
                    control_plane,
                    rollouts_left: pools
                        .iter()
                        .map(|it| fewest_rollouts(operator, *it, target))
                        .collect(),
                    pools,
                    rollout: None,
                    last_change: START,
                });
                names.push(format!("clusters/{name}"));
            }
            let mut wave = Wave::of(&index.to_string(), names);
            wave.concurrency = random.usize(1..=2).try_into().unwrap();
            wave.soak = SignedDuration::from_hours(random.i64(0..3) * 9);
            for _ in 0..random.usize(0..=2) {
                let length = SignedDuration::from_hours(random.i64(1..=6));
                wave.windows.push(Window::daily(time(random.i8(0..24), 0, 0, 0), length));
            }
            upgrade.waves.waves.push(wave);
        }
        Self {
            upgrade,
            target,
            operator,
            members,
            now: START,
            random,
            writes_records: seed.is_multiple_of(2),
        }
    }

    /// Returns `true` if the fleet has finished, and `false` if it has stopped after a failure.
    fn play(&mut self) -> bool {
        for _ in 0..500 {
            let clusters =
                clusters(self.members.iter().map(|it| &it.played), &format!("4.{}", self.operator));
            let plan = self.upgrade.plan(&clusters, self.now).unwrap();
            let mut rollouts = self.members.iter().flat_map(|member| &member.rollout);
            let has_failed = rollouts.any(|it| it.fails && it.until <= self.now);
            assert_eq!(plan.needs_attention(), has_failed, "{plan}");
            if has_failed {
                assert!(plan.due().all(|(_, step)| self.may_follow_a_failure(step)), "{plan}");
                return false;
            }
            assert_eq!(
                plan.is_finished(),
                self.members.iter().all(|it| self.is_done(it)),
                "{plan}"
            );
            if plan.is_finished() {
                assert!(
                    self.members.iter().flat_map(|it| &it.rollouts_left).all(|left| *left == 0)
                );
                return true;
            }
            let mut events = Vec::new();
            for (index, own) in plan.clusters().enumerate() {
                match (&own.standing, own.record.clone()) {
                    // The run is killed before this write, and is started again later.
                    (Standing::Due, _) if self.random.u8(..10) == 0 => {
                        events.push(self.now + SignedDuration::from_mins(self.random.i64(1..300)));
                    }
                    (Standing::Due, record) => {
                        let new = UpgradeRecord::new(
                            own.version.clone().unwrap(),
                            plan.version.clone(),
                            self.now,
                        );
                        if self.writes_records {
                            self.members[index].played.set_record(&record.unwrap_or(new));
                        }
                        self.check_turn(index);
                        self.begin(index, &own.steps[0]);
                    }
                    (Standing::Finished { at }, Some(mut record)) if record.finished.is_none() => {
                        record.finished = Some(*at);
                        self.members[index].played.set_record(&record);
                    }
                    (Standing::Waiting { reason: Wait::Soak(at) | Wait::Window(at) }, _) => {
                        events.push(*at);
                    }
                    _ => {}
                }
            }
            events.extend(self.members.iter().flat_map(|it| &it.rollout).map(|it| it.until));
            assert!(!events.is_empty(), "nothing will happen\n{plan}");
            self.advance(events.into_iter().min().unwrap());
        }
        unreachable!("the upgrade does not end");
    }

    /// With records, a failure stops all steps. Without, it stops those with the same release.
    fn may_follow_a_failure(&self, step: &Step) -> bool {
        let rollouts = self.members.iter().flat_map(|member| &member.rollout);
        let mut failed = rollouts.filter(|rollout| rollout.fails && rollout.until <= self.now);
        let is_same = |rollout: &Rollout| {
            rollout.pool.is_some() == step.node_pool.is_some()
                && text(rollout.to) == step.to.to_string()
        };
        !self.writes_records && !failed.any(is_same)
    }

    fn is_done(&self, member: &Member) -> bool {
        member.pools.iter().chain([&member.control_plane]).all(|version| *version == self.target)
    }

    fn check_turn(&self, index: usize) {
        let waves = &self.upgrade.waves.waves;
        let own = &self.members[index];
        let Wave { concurrency, windows, .. } = &waves[own.wave];
        assert!(own.rollout.is_none(), "two steps of one cluster overlap");
        let rolling = self.members.iter().filter(|member| member.rollout.is_some());
        assert!(rolling.count() < concurrency.get(), "the limit is broken");
        let is_open = |window: &Window| {
            (self.now.as_second() - i64::from(window.start.hour()) * 3600) % 86_400
                < window.length.as_secs()
        };
        assert!(windows.is_empty() || windows.iter().any(is_open), "no window is open");
        for earlier in self.members.iter().filter(|member| member.wave < own.wave) {
            assert!(self.is_done(earlier), "an earlier wave is unfinished");
            assert!(
                earlier.last_change + waves[earlier.wave].soak <= self.now,
                "it has not soaked"
            );
        }
    }

    fn begin(&mut self, index: usize, step: &Step) {
        let member = &mut self.members[index];
        let pool = member.played.pools.iter().position(|it| it.metadata.name == step.node_pool);
        let to = (step.to.as_semver().minor, step.to.as_semver().patch);
        let from = member.control_plane;
        if let Some(pool) = pool {
            assert!(member.pools[pool] < to && to <= from, "{step}");
            let left = &mut member.rollouts_left[pool];
            *left = left.checked_sub(1).expect("nodes are replaced no more often than necessary");
        } else {
            assert!(from < to && to.0 == from.0 + from.1 - 1, "the graph has no such edge: {step}");
            let oldest = oldest_pool(self.operator, to.0);
            assert!(member.pools.iter().all(|pool| pool.0 >= oldest), "the skew is broken: {step}");
        }
        let fails = self.random.u8(..50) == 0;
        let deadline = if pool.is_some() { 180 } else { 60 };
        let seconds = if fails { deadline * 60 + 1 } else { self.random.i64(1..=deadline) * 60 };
        member.rollout =
            Some(Rollout { pool, to, until: self.now + SignedDuration::from_secs(seconds), fails });
        member.played.begin(pool, &step.image, self.now);
    }

    fn advance(&mut self, now: Timestamp) {
        self.now = now;
        for member in &mut self.members {
            let Some(ended) = member.rollout.take_if(|it| !it.fails && it.until <= now) else {
                continue;
            };
            *ended.pool.map_or(&mut member.control_plane, |pool| &mut member.pools[pool]) =
                ended.to;
            member.last_change = now;
            member.played.finish(ended.pool, now);
        }
    }
}

#[test]
fn no_step_breaks_the_skew_policy_a_window_or_the_limit() {
    let mut ends = [0, 0];
    for seed in 0..hcp_testkit::repeats(300, 20_000) {
        let end = std::panic::catch_unwind(|| World::new(seed).play());
        assert!(end.is_ok(), "seed {seed}");
        ends[usize::from(end.unwrap())] += 1;
    }
    let [stopped, finished] = ends;
    eprintln!("{finished} fleets have finished, and {stopped} have stopped after a failure");
    assert!(stopped > finished / 10 && finished > stopped);
}
