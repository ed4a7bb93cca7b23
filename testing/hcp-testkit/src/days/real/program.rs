//! [`Program`]: the command lines of `hcpctl`.

use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;
use std::{fs, process};

use rustix::process::{getgid, getuid};
use tokio::time::Instant;

use super::members::Members;
use super::store::Store;
use super::{KEEP, PERIOD};
use crate::EtcdAssets;
use crate::days::{
    Answer, Choice, Command, Host, Kill, Mode, Replace, Restore, SPARE_HOST, Settings, WorldResult,
};
use crate::server_process::ServerProcess;

/// The age key of the frozen stores. A comment in the file has the public key.
const KEY_FILE: &str =
    include_str!("../../../../../hcp-etcd/tests/data/released/store-2/test-key.txt");
const RECIPIENTS: &str = "--recipients-file=recipients.txt";
const IDENTITY: &str = "--identity-file=key.txt";
const PATIENCE: Duration = Duration::from_secs(120);
const POLL: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(super) struct Program {
    pub(super) store: Store,
    hcpctl: PathBuf,
    directory: PathBuf,
    settings: Settings,
    /// The time that the last plan has taken. A restore takes about three times as long.
    plan_duration: Duration,
}

impl Program {
    pub(super) fn new(
        hcpctl: PathBuf,
        directory: &Path,
        settings: Settings,
        store: Store,
    ) -> WorldResult<Self> {
        let public_key = KEY_FILE.split_whitespace().find(|word| word.starts_with("age1"));
        fs::write(directory.join("recipients.txt"), public_key.ok_or("no public key")?)?;
        fs::write(directory.join("key.txt"), KEY_FILE)?;
        Ok(Self { store, hcpctl, directory: directory.to_owned(), settings, plan_duration: POLL })
    }

    pub(super) fn run(&mut self, command: &Command, members: &mut Members) -> WorldResult<Answer> {
        // Only a person has the private key, and only the jobs have the public key.
        let (line, key) = match command {
            Command::Take => {
                (format!("backup take main --endpoints={}", members.endpoints()), RECIPIENTS)
            }
            Command::TakeWithoutKey => {
                (format!("backup take main --endpoints={}", members.endpoints()), "")
            }
            Command::Prune => (format!("backup prune main --yes {}", self.retention()), ""),
            Command::List => ("backup list main".to_owned(), ""),
            Command::Verify => ("backup verify main".to_owned(), IDENTITY),
            Command::Accept => ("backup accept main --yes".to_owned(), ""),
            Command::Restore(host, mode, flags) => {
                fs::create_dir_all(self.directory.join(format!("m{host}")))?;
                (restore([*host; 2], *mode, flags, members), IDENTITY)
            }
            Command::RestoreOnWrongHost(member, host, flags) => {
                (restore([*member, *host], Mode::Run, flags, members), IDENTITY)
            }
            Command::TakeCopy => {
                let url = members.client_url(SPARE_HOST);
                (format!("backup take main --endpoints={url}"), RECIPIENTS)
            }
            Command::AcceptBranch(id) => (format!("backup accept main --yes --backup={id}"), ""),
            Command::Status => (format!("etcd status --endpoints={}", members.endpoints()), ""),
            Command::Replace(flags) => return self.replace(flags, members),
        };
        let began = Instant::now();
        let mut process = self.start("hcpctl", &line, key)?;
        if let Command::Restore(_, Mode::Killed(percent), _) = command {
            sleep(self.plan_duration * 3 * *percent / 100);
            process.kill()?;
        }
        while began.elapsed() < PATIENCE {
            if let Some(status) = process.exit_status()? {
                if matches!(command, Command::Restore(_, Mode::Plan, _)) {
                    self.plan_duration = began.elapsed();
                }
                return Ok(Answer { is_success: status.success(), text: process.log()? });
            }
            sleep(POLL);
        }
        Err(format!("`hcpctl {line}` does not end\n{}", process.end_of_log()).into())
    }

    /// Starts etcd with the printed settings, as a person does.
    fn replace(&self, flags: &Replace, members: &mut Members) -> WorldResult<Answer> {
        let Replace { host, endpoints, kill, .. } = flags;
        let mut line = format!(
            "etcd repair --yes --endpoints={endpoints} --member=m{host} --data-dir=m{host}/data"
        );
        if flags.names_peer_url {
            line = format!("{line} --peer-url={}", members.peer_url(*host));
        }
        if flags.accepts_cluster {
            line += " --accept-cluster";
        }
        let began = Instant::now();
        let mut process = self.start("hcpctl", &line, "")?;
        let mut has_started = false;
        while began.elapsed() < PATIENCE {
            if let Some(status) = process.exit_status()? {
                members.joining.take_if(|_| status.success());
                return Ok(Answer { is_success: status.success(), text: process.log()? });
            }
            let log = process.log()?;
            let has_settings = log.contains("Keep this command running");
            let is_killed = match kill {
                Some(Kill::AtStep(step)) => has_settings || log.contains(&format!("[{step}/")),
                Some(Kill::AtSettings) => has_settings,
                Some(Kill::AfterStart) => has_started,
                None => false,
            };
            if is_killed {
                process.kill()?;
            } else if has_settings && !has_started {
                let settings: Vec<_> =
                    log.lines().filter(|line| line.starts_with("  --")).collect();
                members.joining = Some(*host);
                members.launch_with(*host, &settings.concat())?;
                has_started = true;
            }
            sleep(POLL);
        }
        Ok(Answer { is_success: false, text: format!("{}\n(does not end)", process.log()?) })
    }

    /// Writes the plain snapshot of a backup, and returns its path.
    pub(super) fn export(&self, backup: &str) -> WorldResult<PathBuf> {
        let file = self.directory.join("exported.db");
        if file.exists() {
            fs::remove_file(&file)?;
        }
        let line = format!("backup export main exported.db --backup={backup}");
        let mut process = self.start("hcpctl", &line, IDENTITY)?;
        while process.exit_status()?.is_none() {
            sleep(POLL);
        }
        if file.exists() { Ok(file) } else { Err(process.end_of_log().into()) }
    }

    pub(super) fn start_protector(
        &self,
        port: u16,
        members: &Members,
    ) -> WorldResult<ServerProcess> {
        let line = format!(
            "etcd protect main --no-drills --listen=127.0.0.1:{port} --period={}ms --keep={}s --endpoints={} {}",
            PERIOD.as_millis(),
            KEEP.as_secs(),
            members.endpoints(),
            self.retention(),
        );
        self.start("protector", &line, RECIPIENTS)
    }

    fn retention(&self) -> String {
        let Settings { keep_last, keep_daily, .. } = self.settings;
        format!(
            "--keep-last={keep_last} --keep-hourly=0 --keep-daily={keep_daily} --keep-weekly=0 --keep-monthly=0"
        )
    }

    fn start(&self, name: &'static str, line: &str, key: &str) -> WorldResult<ServerProcess> {
        let programs = match std::env::var_os("HCP_DAYS_ETCDUTL") {
            Some(_) => EtcdAssets::find()?.etcdutl.with_file_name(""),
            None => self.directory.clone(),
        };
        let mut command = process::Command::new(&self.hcpctl);
        command
            .env_clear()
            .env("PATH", programs)
            .env("KUBECONFIG", "missing")
            .env("HOME", &self.directory)
            .env("TMPDIR", &self.directory)
            .args(line.split_whitespace())
            .args(key.split_whitespace().filter(|_| self.settings.is_encrypted));
        if !line.starts_with("etcd status") && !line.starts_with("etcd repair") {
            self.store.add_to(&mut command);
        }
        Ok(ServerProcess::start(name, command, &self.directory)?)
    }
}

fn restore([member, host]: [Host; 2], mode: Mode, flags: &Restore, members: &Members) -> String {
    let owner = format!("{}:{}", getuid().as_raw(), getgid().as_raw());
    let mode = match mode {
        Mode::Plan => "--dry-run",
        Mode::Run | Mode::Killed(_) => "--yes",
        Mode::SaveSurvivor => "--yes --save-survivor",
    };
    let choice = match &flags.choice {
        Choice::Latest => String::new(),
        Choice::LastGood => "--at=last-good".to_owned(),
        Choice::Revision(revision) => format!("--at={revision}"),
        Choice::Time(time) => format!("--at={time}"),
        Choice::Backup(id) => format!("--backup={id}"),
    };
    let cluster = format!(" --initial-cluster={}", members.initial_cluster(&flags.members));
    let optional = [
        (flags.anew, " --anew"),
        (flags.is_copy, " --copy"),
        (flags.ignore_survivor, " --ignore-survivor"),
        (flags.others_are_gone, " --others-are-gone"),
        (!flags.members.is_empty(), &cluster),
    ];
    let given: String =
        optional.iter().filter(|(is_given, _)| *is_given).map(|(_, flag)| *flag).collect();
    format!(
        "etcd restore main --member=m{member} --data-dir=m{host}/data --owner={owner} {mode} {choice}{given}"
    )
}
