//! Stands in for `HostRestore`, and for the hints of `hcpctl`. An error is the text of a refusal.

use hcp_testkit::days::{Choice, Host, Mode, Restore};

use super::database::Database;
use super::store::Snapshot;
use super::world::{Disk, SimulatedWorld};
use crate::backup::formats::run::{Run, SharedRun};
use crate::backup::history::coverage::Coverage;
use crate::backup::history::head::Aim;
use crate::backup::history::survey::Reference;
use crate::backup::history::survivor::{Standing, before_raise, standing_of_older};
use crate::backup::tasks::restore::joining::{Facts, RestoredData};
use crate::backup::{BackupError, DataChoice, DataWarning, Moment, RestoreRequest};
use crate::topology::{EtcdUrl, MemberName};

/// The percentages of the work after which a restore has stored its record, and has replaced the data.
const RECORDED: u32 = 50;
const REPLACED: u32 = 90;

impl SimulatedWorld {
    pub(super) fn restore(
        &mut self,
        host: Host,
        mode: Mode,
        flags: &Restore,
    ) -> Result<String, String> {
        let progress = match mode {
            Mode::Plan => 0,
            Mode::Killed(percent) => percent,
            Mode::Run => 100,
            Mode::SaveSurvivor => {
                let database = self.disks[&host].database.as_ref().ok_or("no database")?;
                return Ok(format!(
                    "next: --backup {} --anew",
                    self.store.import(database, self.now).id()
                ));
            }
        };
        let request = request_of(flags);
        let coverage = self.store.coverage();
        let held = self.held_by(host);
        let joined = self.joined_run(host, &request, flags)?;
        let source = self.source(&coverage, &request, joined.as_ref(), held)?;
        let run = joined.clone().unwrap_or_else(|| self.new_run(&request, flags, &source));
        if !run.members.contains(&member(host)) {
            return Err("unknown member\nhint: --initial-cluster".to_owned());
        }
        let mut lines =
            vec![format!("data: {}\nmembers: {}", source.backup, run.initial_cluster())];
        if joined.is_none() || held == RestoredData::Absent {
            let warnings = self.review(host, &coverage, &request, &source)?;
            lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
            if progress >= REPLACED {
                self.disks.insert(host, restored_disk(source.database, &run));
            }
        }
        if progress >= RECORDED && joined.is_none() {
            self.store.restores.push(SharedRun { run, done: Vec::new() });
        }
        lines.extend((mode == Mode::Run).then(|| self.report_restored(host)));
        Ok(lines.join("\n"))
    }

    fn held_by(&self, host: Host) -> RestoredData {
        let Some(SharedRun { run, .. }) = self.store.restores.last() else {
            return RestoredData::Absent;
        };
        match self.disks.get(&host).filter(|disk| disk.restored == Some(run.began)) {
            None => RestoredData::Absent,
            Some(Disk { has_served: false, .. }) => RestoredData::Unused,
            Some(Disk { database: Some(data), .. }) if data.revision <= run.revision() => {
                RestoredData::Served
            }
            Some(_) => RestoredData::Changed,
        }
    }

    fn joined_run(
        &self,
        host: Host,
        request: &RestoreRequest,
        flags: &Restore,
    ) -> Result<Option<Run>, String> {
        let Some(last) = self.store.restores.last() else { return Ok(None) };
        let run = &last.run;
        let facts = Facts {
            is_same_request: run.asked == request.data.to_string()
                && (flags.members.is_empty() || flags.members == hosts_of(run)),
            anew: request.anew,
            held: self.held_by(host),
            is_backed_up: self.store.newest_taken().is_some_and(|Snapshot { backup, .. }| {
                backup.revision >= run.revision() || last.has_quorum() && run.precedes(backup)
            }),
            ..Facts::default()
        };
        let joins = last.is_joined_by(&member(host).0, facts, self.now);
        Ok(joins.map_err(|refusal| format!("{refusal}\nhint: --anew"))?.then(|| run.clone()))
    }

    fn source(
        &self,
        coverage: &Coverage,
        request: &RestoreRequest,
        joined: Option<&Run>,
        held: RestoredData,
    ) -> Result<Snapshot, String> {
        match (joined, &request.data) {
            (Some(Run { recipe: Some(recipe), .. }), _) => {
                let stretch = coverage.stretch_of(recipe).ok_or("the recording is gone")?;
                Ok(self.store.fold(coverage, stretch.chain, recipe.revision))
            }
            (Some(Run { backup: id, .. }), _) | (None, DataChoice::Backup(id)) => {
                Ok(self.store.open(coverage.backup(id).ok_or("the backup is gone")?))
            }
            (None, DataChoice::At(_)) => {
                let aim = request.aim(held).ok_or("no simulated hint names a revision")?;
                self.store.choose(coverage, aim).map_err(|error| match error {
                    BackupError::DataLost(ref loss) => {
                        format!(
                            "{error}\nhint: --at last-good\nhint: backup accept\nhint: --backup {}",
                            loss.last_good
                        )
                    }
                    _ => error.to_string(),
                })
            }
        }
    }

    fn new_run(&self, request: &RestoreRequest, flags: &Restore, source: &Snapshot) -> Run {
        let hosts =
            if flags.members.is_empty() { &source.database.members } else { &flags.members };
        Run {
            began: self.now,
            stopped: None,
            asked: request.data.to_string(),
            backup: source.backup.id().to_owned(),
            recipe: source.recipe.clone(),
            sha256: source.backup.sha256,
            members: hosts.iter().copied().map(member).collect(),
        }
    }

    /// Follows `Review`.
    fn review(
        &self,
        host: Host,
        coverage: &Coverage,
        request: &RestoreRequest,
        source: &Snapshot,
    ) -> Result<Vec<DataWarning>, String> {
        let asked = request.aim(self.held_by(host));
        let mut aim = asked.unwrap_or(Aim::LATEST);
        aim.revokes |= request.anew;
        let standing = |database: &Database| {
            let sample = source.database.survey(Vec::new()).sample;
            let surveyed = database.survey(coverage.survivor_references(&sample));
            match before_raise(&surveyed, &sample) {
                Some(reference) => {
                    standing_of_older(&surveyed, &source.database.survey(vec![reference]))
                }
                None => coverage.standing(&sample, aim, &surveyed),
            }
        };
        let mut warnings = coverage.warnings(&source.backup, asked);
        for import in coverage.later_imports(&source.backup) {
            let holder = import.id().to_owned();
            match request.minds_survivors().then(|| standing(&self.store.open(import).database)) {
                Some(Standing::Behind) => {}
                Some(Standing::Survivor) => {
                    return Err(format!(
                        "newer import\nhint: --backup {holder} --anew\nhint: --ignore-survivor"
                    ));
                }
                _ => warnings.push(DataWarning::OtherData { holder, revision: import.revision }),
            }
        }
        let holder = format!("m{host}");
        match self.disks.get(&host).map(|disk| &disk.database) {
            Some(None) => {
                warnings.push(DataWarning::NotCompared { holder, problem: "damaged".to_owned() });
            }
            Some(Some(database)) if database.revision > source.backup.revision => {
                match standing(database) {
                    Standing::Behind => {}
                    found @ (Standing::Survivor | Standing::Unknown)
                        if request.minds_survivors() =>
                    {
                        return Err(survivor_refusal(found, &warnings));
                    }
                    _ => warnings
                        .push(DataWarning::OtherData { holder, revision: database.revision }),
                }
            }
            Some(Some(database)) => {
                let older = database.survey(Vec::new());
                let chosen =
                    source.database.survey(vec![Reference::of_sample(older.sample.clone())]);
                if standing_of_older(&older, &chosen) != Standing::Behind {
                    warnings.push(DataWarning::OtherData { holder, revision: database.revision });
                }
            }
            None => {}
        }
        Ok(warnings)
    }

    fn report_restored(&mut self, host: Host) -> String {
        let shared = self.store.restores.last_mut().unwrap();
        let (name, _) = member(host);
        if !shared.done.contains(&name) {
            shared.done.push(name);
        }
        let missing: Vec<_> = shared.missing().iter().map(ToString::to_string).collect();
        if missing.is_empty() {
            return "All members are restored".to_owned();
        }
        format!("Not restored yet: {}", missing.join(", "))
    }
}

fn survivor_refusal(standing: Standing, warnings: &[DataWarning]) -> String {
    let mut text = format!("{standing:?}\nhint: --save-survivor\nhint: --ignore-survivor");

    if warnings.iter().any(|it| matches!(it, DataWarning::LeftByRestore { .. })) {
        text += "\nhint: --at last-good --anew";
    }
    text
}

fn request_of(flags: &Restore) -> RestoreRequest {
    let data = match &flags.choice {
        Choice::Latest => DataChoice::At(Moment::Latest),
        Choice::LastGood => DataChoice::At(Moment::LastGood),
        Choice::Revision(revision) => DataChoice::At(Moment::Revision(*revision)),
        Choice::Backup(id) => DataChoice::Backup(id.clone()),
    };
    let Restore { anew, ignore_survivor, .. } = *flags;
    RestoreRequest { data, anew, ignore_survivor, ..RestoreRequest::new("main") }
}

fn restored_disk(mut database: Database, run: &Run) -> Disk {
    database.revision = run.revision();
    database.cluster_id = run.revision();
    database.members = hosts_of(run);
    database.compact(run.revision());
    Disk { database: Some(database), restored: Some(run.began), has_served: false }
}

fn member(host: Host) -> (MemberName, EtcdUrl) {
    (format!("m{host}").parse().unwrap(), format!("http://host-{host}:2380").parse().unwrap())
}

fn hosts_of(run: &Run) -> Vec<Host> {
    run.members.iter().map(|(name, _)| name.as_str()[1..].parse().unwrap()).collect()
}
