//! [`RealWorld`]: real etcd and a real `hcpctl` on loopback.

mod members;
mod program;
mod protector;
mod requests;
mod store;

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use hcp_etcd::{Clock as _, SystemClock};
use jiff::Timestamp;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};

use self::members::Members;
use self::program::Program;
use self::protector::Protector;
use self::store::Store;
use super::{
    Answer, Change, Command, Contents, CopyAction, Day, DiskAction, Host, Inventory, Pause,
    Readiness, Report, Settings, StoreAction, World, WorldResult,
};

/// `--period`. The recorder deletes old segments after every twelve periods.
const PERIOD: Duration = Duration::from_millis(250);
/// `--keep`
const KEEP: Duration = Duration::from_secs(1);
/// The length of a night in periods. A week lasts longer than `KEEP` and twelve periods together.
const NIGHT: usize = 6;

/// Real etcd and a real `hcpctl`. Dropping the value ends all processes, and removes all files.
#[derive(Debug)]
pub struct RealWorld {
    protector: Option<Protector>,
    members: Members,
    program: Program,
    _runtime: Runtime,
    directory: TempDir,
}

impl RealWorld {
    /// Plays a day with the program at this path. Blocks, so do not call it from async code.
    ///
    /// If `HCP_DAYS_KEEP` is set, the files of a failed day stay, and the transcript names their directory.
    #[must_use]
    pub fn play(hcpctl: &Path, day: &Day) -> Report {
        let mut world = match Self::new(hcpctl, day.settings) {
            Ok(world) => world,
            Err(error) => {
                let faults = vec![error.into()];
                return Report { day: day.clone(), faults, restores: 0, transcript: Vec::new() };
            }
        };
        let mut report = day.play(&mut world);
        if !report.faults.is_empty() && std::env::var_os("HCP_DAYS_KEEP").is_some() {
            world.directory.disable_cleanup(true);
            report.transcript.push(format!("files: {}", world.directory.path().display()));
        }
        report
    }

    /// Returns the command that plays this day again.
    #[must_use]
    pub fn command(hcpctl: &Path, day: &Day) -> String {
        let runner = "cargo run -p hcp-testkit --features s3 --example days --";
        let command = format!("{runner} {} {} --verbose", hcpctl.display(), day.seed);
        if *day == Day::of(day.seed) {
            return command;
        }
        let numbers: Vec<_> = day.steps.iter().map(|step| step.number.to_string()).collect();
        format!("{command} --only={}", numbers.join(","))
    }

    fn new(hcpctl: &Path, settings: Settings) -> WorldResult<Self> {
        let hcpctl =
            hcpctl.canonicalize().map_err(|error| format!("{}: {error}", hcpctl.display()))?;
        crate::pki::install_crypto_provider();
        let directory = tempfile::Builder::new().prefix("hcp-day-").tempdir()?;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let store = runtime.block_on(Store::new(directory.path(), settings))?;
        let members = Members::new(directory.path(), runtime.handle().clone())?;
        let program = Program::new(hcpctl, directory.path(), settings, store)?;
        Ok(Self { protector: None, members, program, _runtime: runtime, directory })
    }

    fn supervise(&mut self) -> WorldResult {
        let Some(protector) = &mut self.protector else { return Ok(()) };
        protector.keep_running(&self.program, &self.members)
    }
}

impl World for RealWorld {
    const NIGHTS_PER_WEEK: usize = 3;
    const HAS_FILES: bool = true;

    fn now(&mut self) -> Timestamp {
        SystemClock.now()
    }

    fn pause(&mut self, pause: Pause) -> WorldResult {
        let periods = match pause {
            Pause::Period => 1,
            Pause::Night if self.protector.is_some() => NIGHT,
            // Only a recorder would notice a few seconds.
            Pause::Night => 0,
        };
        (0..periods).try_for_each(|_| self.supervise().map(|()| sleep(PERIOD)))
    }

    fn start(&mut self, hosts: &[Host]) -> WorldResult {
        self.members.start(hosts)
    }

    fn stop(&mut self, hosts: &[Host]) -> WorldResult {
        self.members.stop(hosts)
    }

    fn read(&mut self, host: Host) -> WorldResult<Contents> {
        self.members.read(host)
    }

    fn change(&mut self, change: &Change) -> WorldResult {
        self.members.change(change)
    }

    fn disk(&mut self, host: Host, action: DiskAction) -> WorldResult {
        self.members.disk(host, action)
    }

    fn copy(&mut self, action: CopyAction) -> WorldResult {
        self.members.copy(action)
    }

    fn restore_by_hand(&mut self, hosts: &[Host], backup: &str) -> WorldResult {
        let snapshot = self.program.export(backup)?;
        self.members.restore_by_hand(hosts, &snapshot)
    }

    fn has_unstarted_voter(&mut self) -> WorldResult<bool> {
        self.members.has_unstarted_voter()
    }

    fn protect(&mut self, is_on: bool) -> WorldResult {
        self.protector = is_on.then(Protector::new).transpose()?;
        self.supervise()
    }

    fn stop_protector(&mut self) -> WorldResult {
        self.protector.take().ok_or("no protector runs")?.stop()
    }

    fn store(&mut self, action: StoreAction) -> WorldResult {
        self.program.store.act(action)
    }

    fn readiness(&mut self) -> WorldResult<Readiness> {
        self.supervise()?;
        self.protector.as_mut().ok_or("no protector runs")?.readiness()
    }

    fn run(&mut self, command: &Command) -> WorldResult<Answer> {
        self.program.run(command, &mut self.members)
    }

    fn inventory(&mut self) -> WorldResult<Inventory> {
        self.program.store.inventory(self.members.checksum())
    }
}
