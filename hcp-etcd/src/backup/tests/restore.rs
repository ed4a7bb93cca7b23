//! Stands in for `HostRestore`, and for the hints of `hcpctl`. An error is the text of a refusal.

use hcp_testkit::days::{Choice, Host, Mode, Restore};

use super::database::{Database, member};
use super::store::Snapshot;
use super::world::{Disk, SimulatedWorld};
use crate::backup::formats::run::{Run, SharedRun};
use crate::backup::history::catalog::BackupCatalog;
use crate::backup::history::restore_point::RestoreTarget;
use crate::backup::history::survey::Reference;
use crate::backup::history::survivor::{SurvivorStatus, before_raise, status_of_older};
use crate::backup::tasks::restore::joining::{Facts, RestoredData};
use crate::backup::{
    BackupError, DataChoice, DataWarning, Divergence, EarlierDeletion, Moment, RestoreRefusal,
    RestoreRequest,
};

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
        let mut request = request_of(flags);
        let catalog = self.store.catalog();
        // Only a rehearsal restores while the old members run.
        request.is_copy = flags.is_copy || !self.running.is_empty();
        if request.is_copy {
            let source = self.source(&catalog, &request, None, RestoredData::Absent)?;
            let run = self.new_run(&request, flags, &source);
            self.disks.insert(host, restored_disk(source.database, &run, true));
            return Ok(format!("data: {}", source.backup));
        }
        let held = self.held_by(host);
        let joined = self.joined_run(host, &request, flags)?;
        let source = self.source(&catalog, &request, joined.as_ref(), held)?;
        let run = joined.clone().unwrap_or_else(|| self.new_run(&request, flags, &source));
        if !run.members.contains(&member(host)) {
            return Err("unknown member\nhint: --initial-cluster".to_owned());
        }
        let mut lines =
            vec![format!("data: {}\nmembers: {}", source.backup, run.initial_cluster())];
        if joined.is_none() || held == RestoredData::Absent {
            let warnings = self.review(host, &catalog, &request, &source)?;
            lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
            if progress >= REPLACED {
                self.disks.insert(host, restored_disk(source.database, &run, false));
            }
        }
        if progress >= RECORDED && joined.is_none() {
            self.store.restores.push(SharedRun::new(run, Vec::new(), Vec::new()));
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
        catalog: &BackupCatalog,
        request: &RestoreRequest,
        joined: Option<&Run>,
        held: RestoredData,
    ) -> Result<Snapshot, String> {
        match (joined, &request.data) {
            (Some(Run { recipe: Some(recipe), .. }), _) => {
                let recorded_range =
                    catalog.recorded_range_of(recipe).ok_or("the recording is gone")?;
                Ok(self.store.fold(catalog, recorded_range.chain, recipe.revision))
            }
            (Some(Run { backup: id, .. }), _) | (None, DataChoice::Backup(id)) => {
                Ok(self.store.open(catalog.backup(id).ok_or("the backup is gone")?))
            }
            (None, DataChoice::At(moment)) => {
                if let Some(restore_target) = request.restore_target(held) {
                    return self
                        .store
                        .choose(catalog, restore_target)
                        .map_err(|error| with_hints(&error));
                }
                let recorded_range = catalog.find(*moment).map_err(|error| error.to_string())?;
                let revision = match moment {
                    Moment::Revision(revision) => *revision,
                    // A hint names only the end of a recording.
                    _ => recorded_range.span.last_revision,
                };
                Ok(self.store.fold(catalog, recorded_range.chain, revision))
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
            above: None,
        }
        .exceeding(self.store.catalog().highest_revision().max(source.database.revision))
    }

    /// Follows `Review`.
    fn review(
        &self,
        host: Host,
        catalog: &BackupCatalog,
        request: &RestoreRequest,
        source: &Snapshot,
    ) -> Result<Vec<DataWarning>, String> {
        let asked = request.restore_target(self.held_by(host));
        let mut restore_target = asked.unwrap_or(RestoreTarget::LATEST);
        restore_target.revokes |= request.anew;
        let survivor_status = |database: &Database| {
            let sample = source.database.survey(Vec::new()).sample;
            let surveyed = database.survey(catalog.survivor_references(&sample));
            match before_raise(&surveyed, &sample) {
                Some(reference) => {
                    status_of_older(&surveyed, &source.database.survey(vec![reference]))
                }
                None => catalog.survivor_status(&sample, restore_target, &surveyed),
            }
        };
        let mut warnings = catalog.warnings(&source.backup, asked);
        for import in catalog.later_imports(&source.backup) {
            let holder = import.id().to_owned();
            match request
                .minds_survivors()
                .then(|| survivor_status(&self.store.open(import).database))
            {
                Some(SurvivorStatus::Behind) => {}
                Some(SurvivorStatus::Survivor) => {
                    return Err(format!(
                        "newer import\nhint: --backup {holder} --anew\nhint: --ignore-survivor"
                    ));
                }
                found => warnings.push(other_data(holder, import.revision, found)),
            }
        }
        let holder = format!("m{host}");
        match self.disks.get(&host).map(|disk| &disk.database) {
            Some(None) => {
                warnings.push(DataWarning::NotCompared { holder, problem: "damaged".to_owned() });
            }
            Some(Some(database)) if database.revision > source.backup.revision => {
                match survivor_status(database) {
                    SurvivorStatus::Behind => {}
                    found @ (SurvivorStatus::Survivor | SurvivorStatus::Unknown)
                        if request.minds_survivors() =>
                    {
                        return Err(survivor_refusal(found, &warnings));
                    }
                    found => warnings.push(other_data(holder, database.revision, Some(found))),
                }
            }
            Some(Some(database)) => {
                let older = database.survey(Vec::new());
                let chosen =
                    source.database.survey(vec![Reference::of_sample(older.sample.clone())]);
                let found = status_of_older(&older, &chosen);
                if found != SurvivorStatus::Behind {
                    warnings.push(other_data(holder, database.revision, Some(found)));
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

const fn other_data(
    holder: String,
    revision: u64,
    survivor_status: Option<SurvivorStatus>,
) -> DataWarning {
    let cause = match survivor_status {
        Some(SurvivorStatus::OtherBranch(cause)) => cause,
        _ => Divergence::Unproved,
    };
    DataWarning::OtherData { holder, revision, cause }
}

pub(super) fn with_hints(error: &BackupError) -> String {
    let hints = match error {
        BackupError::DataLost(loss) => match loss.earlier_deletion.as_deref() {
            None => {
                format!("--at last-good\nhint: backup accept\nhint: --backup {}", loss.last_good)
            }
            Some(EarlierDeletion { backup, moment, .. }) => format!(
                "{}\nhint: before the mass deletion, --at last-good\nhint: backup accept",
                moment.map_or_else(|| format!("--backup {backup}"), |it| format!("--at {it}"))
            ),
        },
        BackupError::MassDeletion(_) => {
            "before the mass deletion, --at last-good\nhint: backup accept".to_owned()
        }
        BackupError::Refused(refusal) => match &**refusal {
            RestoreRefusal::TwoBranches { original, copy, .. } => {
                format!("backup accept --backup {original}\nhint: backup accept --backup {copy}")
            }
            RestoreRefusal::RestoreOutlived { original, restored: Some(data), .. } => {
                format!("{}\nhint: backup accept --backup {original}", or_survivor(data))
            }
            RestoreRefusal::ChangesMissing { stored, .. } => or_survivor(stored),
            _ => return error.to_string(),
        },
        _ => return error.to_string(),
    };
    format!("{error}\nhint: {hints}")
}

fn or_survivor(data: &DataChoice) -> String {
    let flag = match data {
        DataChoice::Backup(id) => format!("--backup {id}"),
        DataChoice::At(moment) => format!("--at {moment}"),
    };
    format!("if the member still has its data, --save-survivor\nhint: {flag}")
}

fn survivor_refusal(survivor_status: SurvivorStatus, warnings: &[DataWarning]) -> String {
    let mut text = format!("{survivor_status:?}\nhint: --save-survivor\nhint: --ignore-survivor");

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
        Choice::Time(time) => DataChoice::At(Moment::Time(*time)),
        Choice::Backup(id) => DataChoice::Backup(id.clone()),
    };
    let Restore { anew, ignore_survivor, .. } = *flags;
    RestoreRequest { data, anew, ignore_survivor, ..RestoreRequest::new("main") }
}

fn restored_disk(database: Database, run: &Run, is_copy: bool) -> Disk {
    let revision = run.first_revision(database.revision, is_copy);
    let mut database = database.restored(&hosts_of(run), revision, revision);
    database.is_marked_as_copy = is_copy;
    Disk { database: Some(database), restored: Some(run.began), has_served: false }
}

fn hosts_of(run: &Run) -> Vec<Host> {
    run.members.iter().map(|(name, _)| name.as_str()[1..].parse().unwrap()).collect()
}
