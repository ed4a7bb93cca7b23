//! [`Day`]: the settings and the events of a seed.

use super::dice::Dice;

/// The settings and the events of one seed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Day {
    /// The seed.
    pub seed: u64,
    /// The installation.
    pub settings: Settings,
    /// The events. Any subset of them is a day, too.
    pub steps: Vec<Step>,
}

/// The installation on which a day begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the settings are independent")]
pub struct Settings {
    /// The number of members.
    pub members: usize,
    /// `true` for `etcd protect`, and `false` for a cron job without a recorder.
    pub has_protector: bool,
    /// `true` if the writers of the store have a public key.
    pub is_encrypted: bool,
    /// `true` for a bucket, and `false` for a directory.
    pub is_s3: bool,
    /// `true` if the application writes the [`BIRTH_KEY`](super::BIRTH_KEY).
    pub is_kubernetes: bool,
    /// `true` if the user reads nothing after the exit status 0.
    pub reads_only_status: bool,
    /// `--keep-last`
    pub keep_last: usize,
    /// `--keep-daily`. No other rule keeps a backup.
    pub keep_daily: usize,
}

/// An event, with the seed of its details. The details stay the same if other steps are left out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Step {
    /// The position in the whole day.
    pub number: usize,
    /// The event.
    pub event: Event,
    /// The seed of the keys, the hosts and the user's choices.
    pub seed: u64,
}

/// Something that happens during a day.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// The application changes a few keys.
    Write,
    /// The application replaces each key by a key with a new name.
    ReplaceKeys,
    /// The application writes its first keys again, in the same order.
    Reinstall,
    /// The application writes until etcd has passed the revision from before a loss.
    Overtake,
    /// Many keys with a lease get into a backup, and then disappear.
    LeasesEnd,
    /// etcd compacts its history.
    Compact,
    /// A cron job takes a backup.
    Backup,
    /// A cron job prunes the store.
    Prune,
    /// The user lists and verifies the store.
    Inspect,
    /// Backups and retention go on for a week without writes.
    QuietWeek,
    /// Backups and retention go on for a week with writes.
    BusyWeek,
    /// etcd gets another user.
    AddUser,
    /// A cluster of three members loses one on purpose. A smaller cluster gets another member.
    ChangeMembers,
    /// All members are killed and started.
    RestartEtcd,
    /// The protector is killed, and stays down until [`Self::Settle`].
    KillProtector,
    /// The protector runs, and gets the time to store all changes.
    Settle,
    /// All disks are copied, for [`Self::RolledBack`].
    CopyDisks,
    /// etcd starts without its data.
    Emptied,
    /// etcd starts from the copies of its disks.
    RolledBack,
    /// etcd starts before its volumes are mounted.
    VolumesLate,
    /// The late volumes are mounted.
    VolumesBack,
    /// The application deletes all its keys.
    MassDelete,
    /// The user accepts the state after a loss.
    Accept,
    /// The user stops etcd, and restores.
    Restore,
    /// The user restores a backup that is too old, and then corrects the mistake.
    RestoreWrongFirst,
    /// All disks are lost. The user restores.
    Wiped,
    /// Most disks are lost. The user restores.
    MajorityWiped,
    /// All databases are unreadable. The user restores.
    Corrupted,
    /// Some or all hosts are gone for good. The user restores.
    HostsGone,
    /// One of three members loses its disk, its database or its host. The user replaces the member.
    MemberLost,
    /// The user restores onto the spare host while etcd serves. The copy keeps running.
    Rehearse,
    /// The copy gets a write, and is backed up under the name of the original.
    BackUpCopy,
    /// The user stops etcd, and restores a backup with `etcdutl`.
    RestoreByHand,
    /// The user deletes most keys on purpose, and writes others. Then etcd starts empty, and the user restores.
    CleanUpAndLoss,
    /// The user restores onto a new host. The old hosts boot again, and their cron job takes one backup.
    OldHostReturns,
    /// The volume of the store is gone for a while, and leaves its empty mount point.
    Unmount,
    /// The user takes a backup into an encrypted store, and forgets the key.
    ForgetKey,
    /// The protector is stopped, and somebody deletes its newest segment. The user often restores then.
    DeleteSegment,
}

use Event as E;

/// From this seed on, days also have lost members, copies, and restores by hand. Lower seeds keep the days that have found a fault.
pub const FIRST_HOST_SEED: u64 = 1_000_000;
/// From this seed on, the user reads only exit statuses, and days also have an old host that returns,
/// an unmount, a forgotten key and a deleted segment.
pub const FIRST_STATUS_SEED: u64 = 10_000_000;

const MISHAPS: &[&[Event]] = &[
    &[E::OldHostReturns, E::Wiped],
    &[E::OldHostReturns, E::Write, E::Backup],
    &[E::OldHostReturns],
    &[E::Unmount],
    &[E::ForgetKey],
    &[E::Unmount, E::ForgetKey],
    &[E::DeleteSegment],
    &[E::DeleteSegment, E::Settle],
];

const ON_HOSTS: &[&[Event]] = &[
    &[E::MemberLost],
    &[E::MemberLost, E::Write, E::Settle],
    &[E::Write, E::Backup, E::Rehearse],
    &[E::Rehearse, E::Write, E::BackUpCopy],
    &[E::Rehearse, E::BackUpCopy, E::Write, E::Backup],
    &[E::BackUpCopy, E::Write, E::Backup, E::Prune, E::BackUpCopy],
    &[E::Write, E::Backup, E::RestoreByHand, E::Settle],
    &[E::CleanUpAndLoss],
];

const ORDINARY: &[&[Event]] = &[
    &[E::Write],
    &[E::Write, E::Backup],
    &[E::Write, E::Settle],
    &[E::Write, E::Compact],
    &[E::Compact, E::Write, E::Backup],
    &[E::Backup, E::Prune],
    &[E::ReplaceKeys, E::Compact],
    &[E::LeasesEnd],
    &[E::Inspect],
    &[E::Write, E::Settle, E::QuietWeek],
    &[E::BusyWeek],
    &[E::AddUser],
    &[E::ChangeMembers],
    &[E::RestartEtcd],
    &[E::KillProtector, E::Write],
];

/// The events between a loss and its end, each with its chance in percent.
const DURING_LOSS: &[(Event, usize)] = &[
    (E::Backup, 20),
    (E::Reinstall, 20),
    (E::Write, 50),
    (E::Overtake, 60),
    (E::Compact, 30),
    (E::Settle, 60),
    (E::Backup, 60),
    (E::Prune, 40),
    (E::QuietWeek, 15),
    (E::BusyWeek, 15),
];

impl Day {
    /// Generates the day of a seed. About one day in six has no disaster.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut dice = Dice(seed);
        let settings = Settings {
            members: dice.pick(if seed < FIRST_HOST_SEED { &[1, 1, 3] } else { &[1, 3, 3] }),
            has_protector: dice.percent(55),
            is_encrypted: dice.percent(35),
            is_s3: dice.percent(15),
            is_kubernetes: dice.percent(25),
            reads_only_status: seed >= FIRST_STATUS_SEED,
            keep_last: dice.pick(&[1, 1, 2, 3]),
            keep_daily: dice.pick(&[0, 0, 2]),
        };
        let disasters = dice.pick(&[0, 2, 2, 2, 2, 3]);
        let mut events = ordinary(if disasters == 0 { 7 } else { 3 }, &mut dice);
        events.extend(on_hosts(seed, &mut dice));
        events.extend(mishap(seed, disasters, &mut dice));
        for number in 0..disasters {
            if number > 0 {
                events.extend(on_hosts(seed, &mut dice));
                events.extend(mishap(seed, disasters, &mut dice));
            }
            events.extend(disaster(&mut dice));
            // Otherwise, the next disaster comes before the next backup.
            if dice.percent(60) {
                events.push(E::Settle);
                events.extend(ordinary(1 + dice.below(2), &mut dice));
            }
        }
        let step = |(number, event)| Step { number, event, seed: dice.roll() };
        Self { seed, settings, steps: events.into_iter().enumerate().map(step).collect() }
    }
}

fn ordinary(count: usize, dice: &mut Dice) -> Vec<Event> {
    (0..count).flat_map(|_| dice.pick(ORDINARY)).copied().collect()
}

fn on_hosts(seed: u64, dice: &mut Dice) -> Vec<Event> {
    let count = if seed < FIRST_HOST_SEED { 0 } else { 1 + dice.below(2) };
    (0..count).flat_map(|_| dice.pick(ON_HOSTS)).copied().collect()
}

fn mishap(seed: u64, disasters: usize, dice: &mut Dice) -> &'static [Event] {
    if seed < FIRST_STATUS_SEED || disasters == 0 { &[] } else { dice.pick(MISHAPS) }
}

fn disaster(dice: &mut Dice) -> Vec<Event> {
    if dice.percent(45) {
        let mut events = some_of(&[(E::KillProtector, 20), (E::Write, 60)], dice);
        events.push(dice.pick(&[
            E::Wiped,
            E::MajorityWiped,
            E::Corrupted,
            E::HostsGone,
            E::Restore,
            E::RestoreWrongFirst,
        ]));
        return events;
    }
    let loss = dice.pick(&[E::Emptied, E::Emptied, E::RolledBack, E::VolumesLate, E::MassDelete]);
    let mut events = Vec::new();
    if loss == E::RolledBack {
        events = some_of(&[(E::CopyDisks, 100), (E::Write, 100), (E::Backup, 50)], dice);
    }
    events.extend(some_of(&[(E::Write, 50), (E::Settle, 60), (E::KillProtector, 20)], dice));
    events.push(loss);
    events.extend(some_of(DURING_LOSS, dice));
    events.push(match loss {
        E::VolumesLate => E::VolumesBack,
        _ if dice.percent(65) => E::Restore,
        _ => dice.pick(&[E::RestoreWrongFirst, E::Wiped, E::Accept]),
    });
    events
}

fn some_of(chances: &[(Event, usize)], dice: &mut Dice) -> Vec<Event> {
    chances.iter().filter(|(_, chance)| dice.percent(*chance)).map(|(event, _)| *event).collect()
}
