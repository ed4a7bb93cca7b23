//! [`World`]: the etcd, the store and the product on which a day acts.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::ops::Range;

use jiff::Timestamp;

use super::Answer;

/// The number of a host. The member of host 2 has the name `m2`.
pub type Host = usize;
/// The number of a key.
pub type Key = usize;
/// The keys with their values. No two writes have the same value.
pub type Data = BTreeMap<Key, usize>;
/// An error means that the world itself has failed.
pub type WorldResult<T = ()> = Result<T, Box<dyn Error + Send + Sync>>;

/// The key that Kubernetes writes once, when it finds an empty etcd.
pub const BIRTH_KEY: Key = 0;
/// The keys that have a lease.
pub const LEASED_KEYS: Range<Key> = 90_000..90_125;

/// The host on which the user rehearses a restore.
pub const SPARE_HOST: Host = 15;

/// Hosts with etcd, a store, and the product. A world makes no choices, and checks nothing.
#[expect(clippy::missing_errors_doc, reason = "`WorldResult` describes all errors")]
pub trait World {
    /// The number of [nights](Pause::Night) that stand for a week.
    const NIGHTS_PER_WEEK: usize;
    /// `true` if the store has real files, which can be encrypted or unmounted.
    const HAS_FILES: bool;

    /// Returns the time of the clock that the product reads.
    fn now(&mut self) -> Timestamp;
    /// Lets time pass.
    fn pause(&mut self, pause: Pause) -> WorldResult;
    /// Starts etcd on these hosts. Hosts without data form a new cluster.
    fn start(&mut self, hosts: &[Host]) -> WorldResult;
    /// Kills etcd on these hosts, after each member has applied all acknowledged changes.
    fn stop(&mut self, hosts: &[Host]) -> WorldResult;
    /// Waits until a member serves, and reads all its contents.
    fn read(&mut self, host: Host) -> WorldResult<Contents>;
    /// Applies a change exactly once.
    fn change(&mut self, change: &Change) -> WorldResult;
    /// Acts on the disk of a stopped member.
    fn disk(&mut self, host: Host, action: DiskAction) -> WorldResult;
    /// Acts on the etcd of the [`SPARE_HOST`].
    fn copy(&mut self, action: CopyAction) -> WorldResult;
    /// Gives stopped hosts the data of a backup with `etcdutl`, which raises the revision by a billion.
    fn restore_by_hand(&mut self, hosts: &[Host], backup: &str) -> WorldResult;
    /// Returns `true` if a member that has never started counts for the quorum.
    fn has_unstarted_voter(&mut self) -> WorldResult<bool>;
    /// Starts a protector of the running members, or kills it. A supervisor restarts a protector that exits.
    fn protect(&mut self, is_on: bool) -> WorldResult;
    /// Asks the protector to stop, and waits until it has ended.
    fn stop_protector(&mut self) -> WorldResult;
    /// Acts on the store, without the product.
    fn store(&mut self, action: StoreAction) -> WorldResult;
    /// Asks the protector for its state.
    fn readiness(&mut self) -> WorldResult<Readiness>;
    /// Runs a command of the product.
    fn run(&mut self, command: &Command) -> WorldResult<Answer>;
    /// Lists the files of the store, without help from the product.
    fn inventory(&mut self) -> WorldResult<Inventory>;
}

/// A length of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pause {
    /// About one period of the recorder.
    Period,
    /// More than the time for which the recorder keeps a moment.
    Night,
}

/// A request to etcd.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// Gives these keys a value, in one revision.
    Put(Range<Key>, usize),
    /// Deletes these keys, in one revision. At least one of them exists.
    Delete(Range<Key>),
    /// Compacts the history before this revision.
    Compact(u64),
    /// Adds the user with this number.
    AddUser(usize),
    /// Adds a voter, and starts it.
    AddMember(Host),
    /// Removes a voter, and stops it.
    RemoveMember(Host),
}

/// An action on a data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskAction {
    /// Deletes all files.
    Wipe,
    /// Makes the database unreadable.
    Corrupt,
    /// Makes a copy, which replaces any earlier copy.
    Copy,
    /// Replaces all files by the copy.
    PutBack,
    /// Deletes all files, and gives the host new addresses.
    Move,
}

/// An action on the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreAction {
    /// Puts an empty directory in the place of a directory store.
    Unmount,
    /// Brings the store back, which hides all that was written meanwhile.
    Mount,
    /// Deletes the file with the newest recorded changes.
    DeleteNewestSegment,
}

/// An action on the etcd of the [`SPARE_HOST`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopyAction {
    /// Starts etcd there, as a cluster of its own.
    Start,
    /// Gives a key a value, which the original never has.
    Put(Key, usize),
    /// Kills etcd there, if it runs.
    Stop,
}

/// All that a client reads from a member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Contents {
    /// The revision.
    pub revision: u64,
    /// The keys.
    pub data: Data,
    /// The numbers of the users.
    pub users: BTreeSet<usize>,
}

/// The state of a protector.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Readiness {
    /// `true` if `/readyz` answers 200.
    pub is_ready: bool,
    /// The reasons that `/readyz` lists.
    pub problems: Vec<String>,
    /// The lines of the log since the last question.
    pub log: String,
}

/// A command of the product.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Command {
    /// `backup take`
    Take,
    /// `backup take` without `--recipients-file`
    TakeWithoutKey,
    /// `backup prune`
    Prune,
    /// `backup list`
    List,
    /// `backup verify`
    Verify,
    /// `backup accept`
    Accept,
    /// `etcd restore` on one host.
    Restore(Host, Mode, Restore),
    /// The `etcd restore` of the first host's member, typed on the second host.
    RestoreOnWrongHost(Host, Host, Restore),
    /// `backup take` of the etcd on the [`SPARE_HOST`], under the name of the original.
    TakeCopy,
    /// `backup accept --backup ID`
    AcceptBranch(String),
    /// `etcd status`
    Status,
    /// `etcd repair` on one host. The world starts etcd with the settings that the command prints.
    Replace(Replace),
}

/// The flags of a replacement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replace {
    /// The host of the member.
    pub host: Host,
    /// `--endpoints`
    pub endpoints: String,
    /// `--peer-url`
    pub names_peer_url: bool,
    /// `--accept-cluster`
    pub accepts_cluster: bool,
    /// The moment at which the command is killed.
    pub kill: Option<Kill>,
}

/// A moment in a replacement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kill {
    /// The command has announced the step with this number.
    AtStep(usize),
    /// The command has printed the settings.
    AtSettings,
    /// etcd has been started with the settings.
    AfterStart,
}

/// The way in which a restore runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// `--dry-run`
    Plan,
    /// `--yes`
    Run,
    /// `--yes`, and a kill after about this percentage of the work.
    Killed(u32),
    /// `--save-survivor`
    SaveSurvivor,
}

/// The flags of a restore that are the same on all hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct Restore {
    /// The data.
    pub choice: Choice,
    /// `--anew`
    pub anew: bool,
    /// `--ignore-survivor`
    pub ignore_survivor: bool,
    /// `--others-are-gone`
    pub others_are_gone: bool,
    /// `--copy`
    pub is_copy: bool,
    /// `--initial-cluster`, unless the list is empty.
    pub members: Vec<Host>,
}

/// The data that a restore asks for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Choice {
    /// No flag.
    #[default]
    Latest,
    /// `--at last-good`
    LastGood,
    /// `--at REVISION`
    Revision(u64),
    /// `--at TIME`
    Time(Timestamp),
    /// `--backup ID`
    Backup(String),
}

/// The files of a store.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The backups.
    pub backups: Vec<StoredBackup>,
    /// The files with recorded changes.
    pub segments: Vec<StoredSegment>,
    /// The names of the files that show the name or the value of a key, although they must not.
    pub leaks: Vec<String>,
}

/// A backup in a store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredBackup {
    /// The value for `--backup`.
    pub id: String,
    /// The time at which the backup was taken, or `None` for a saved survivor.
    pub time: Option<Timestamp>,
    /// The revision.
    pub revision: u64,
    /// The number of users, if the manifest tells.
    pub users: Option<usize>,
    /// `true` if the manifest is known to have the present voters.
    pub has_present_voters: bool,
    /// `true` if the backup was taken on the [`SPARE_HOST`].
    pub is_of_spare_host: bool,
}

/// A file with recorded changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredSegment {
    /// The time up to which the file has all changes.
    pub time: Timestamp,
    /// The first revision.
    pub first: u64,
    /// The last revision.
    pub last: u64,
}
