//! The jobs on single hosts: a lost member, a copy on a spare host, and a restore by hand.

use super::ledger::StateId;
use super::play::{Play, Played};
use super::routine::FIRST_KEYS;
use super::{
    BIRTH_KEY, Change, Choice, Command, CopyAction, DiskAction, Event, FaultKind, Host, Kill,
    LEASED_KEYS, Mode, Pause, Replace, Restore, SPARE_HOST, World,
};

/// The number of periods in which the other members must notice that a member is gone. etcd can
/// report a stopped peer as active for 15 seconds, and the status then says `not checked`.
const STATUS_ATTEMPTS: usize = 60;
/// A key that only the copy has.
pub(super) const KEY_OF_COPY: usize = 80_000;

/// The etcd on the spare host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SpareHost {
    Idle,
    /// The product has restored a copy.
    Restored,
    /// `etcdutl` has restored a copy, which has no mark.
    RestoredByHand {
        /// `true` if an earlier copy with the same cluster id has a backup. If that backup has a
        /// higher revision, this copy has really lost those data.
        is_repeated: bool,
    },
}

impl<W: World> Play<'_, W> {
    pub(super) fn lose_member(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.copied = None;
        let host = self.dice.pick(&self.hosts);
        let action = self.dice.pick(&[
            Some(DiskAction::Wipe),
            Some(DiskAction::Corrupt),
            Some(DiskAction::Move),
            // The database is intact, and the user has another reason.
            None,
        ]);
        self.stop_hosts(&[host])?;
        action.into_iter().try_for_each(|action| self.on_disks(&[host], action))?;
        let is_moved = action == Some(DiskAction::Move);
        self.has_moved_member |= is_moved;
        self.write_some()?;
        if self.dice.percent(30) {
            self.compact()?;
        }
        let sent = self.world.now();
        let endpoints = self.endpoints_for_replacement(host)?;
        let kills = [Kill::AtStep(2), Kill::AtStep(3), Kill::AtStep(4), Kill::AtSettings];
        let kill = if self.dice.percent(25) { Kill::AfterStart } else { self.dice.pick(&kills) };
        let kill = self.dice.percent(60).then_some(kill);
        self.replace(Replace {
            host,
            endpoints,
            names_peer_url: is_moved,
            accepts_cluster: false,
            kill,
        })?;
        self.judge.disks.clear();
        for host in self.hosts.clone() {
            let found = self.world.read(host).map_err(harmful)?;
            if found != *self.judge.ledger.present() {
                return Err(harmful(format!("m{host} has {found:?} after the replacement")));
            }
        }
        self.wait_for_backup(|judge| judge.holdings.has_last_voters(sent))
    }

    /// Returns the endpoints in the command that the status prints for this host.
    fn endpoints_for_replacement(&mut self, host: Host) -> Played<String> {
        for _ in 0..STATUS_ATTEMPTS {
            let status = self.run(&Command::Status)?;
            if let Some(found) = status.value_in_line(&format!("--member m{host} "), "--endpoints")
            {
                return Ok(found);
            }
            self.world.pause(Pause::Period)?;
        }
        Err(FaultKind::NoReplacement.because(format!("the status has no command for m{host}")))
    }

    fn replace(&mut self, mut flags: Replace) -> Played {
        loop {
            let answer = self.run(&Command::Replace(flags.clone()))?;
            if answer.is_success {
                return Ok(());
            } else if answer.text.contains("add --accept-cluster") && !flags.accepts_cluster {
                flags.accepts_cluster = true;
            } else if flags.kill.take().is_none() {
                return Err(FaultKind::NoReplacement.because(answer.text));
            }
            if self.world.has_unstarted_voter()? {
                return Err(harmful("a member that has never started is a voter"));
            }
            self.write_some().map_err(|fault| harmful(fault.text))?;
        }
    }

    pub(super) fn restore_copy(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.world.copy(CopyAction::Stop)?;
        // A copy replaces only the data of a marked copy.
        let has_unmarked_data = matches!(self.spare, SpareHost::RestoredByHand { .. });
        self.spare = SpareHost::Idle;
        if self.dice.percent(20) {
            return self.restore_copy_by_hand();
        } else if self.dice.percent(50) || has_unmarked_data {
            self.world.disk(SPARE_HOST, DiskAction::Wipe)?;
        }
        self.look()?;
        // The retention of a protector could delete the backup before the user names it.
        let mut outdated = self.judge.outdated_backups();
        outdated.retain(|_| !self.is_protected);
        let choice = if outdated.is_empty() {
            Choice::Latest
        } else {
            Choice::Backup(self.dice.pick(&outdated))
        };
        let is_copy = self.dice.percent(50);
        let flags = Restore { choice, is_copy, members: vec![SPARE_HOST], ..Restore::default() };
        let answer = self.run_for_original(&Command::Restore(SPARE_HOST, Mode::Run, flags))?;
        let Some(named) = answer.named_data().filter(|_| answer.is_success) else {
            return Err(FaultKind::NoRestore.because(answer.text));
        };
        self.world.copy(CopyAction::Start)?;
        self.spare = SpareHost::Restored;
        let served = self.world.read(SPARE_HOST)?.data;
        match self.judge.ledger.find(|it| it.revision == named.revision && it.data == served) {
            Some(_) => Ok(()),
            None => Err(FaultKind::FalseSuccess.because("the copy lacks the data of its plan")),
        }
    }

    fn restore_copy_by_hand(&mut self) -> Played {
        self.put(self.new_key())?;
        self.back_up()?;
        let (backup, _) = self.own_backups().pop().ok_or_else(lacks_backup)?;
        self.world.restore_by_hand(&[SPARE_HOST], &backup)?;
        let is_repeated = self.judge.has_backup_of_unmarked_copy;
        self.spare = SpareHost::RestoredByHand { is_repeated };
        Ok(self.world.copy(CopyAction::Start)?)
    }

    pub(super) fn back_up_copy(&mut self) -> Played {
        self.back_up_late_volumes()?;
        // A copy without a mark looks like a move, until the original is backed up again.
        let is_unmarked = matches!(self.spare, SpareHost::RestoredByHand { .. });
        let may_have_lost = self.spare == SpareHost::RestoredByHand { is_repeated: true };
        if is_unmarked {
            self.back_up()?;
        }
        self.world.copy(CopyAction::Put(KEY_OF_COPY, self.judge.ledger.fresh_number()))?;
        self.judge.has_backup_of_copy = true;
        let taken = self.run(&Command::TakeCopy)?;
        if !taken.is_success && !taken.asks_for_decision() {
            self.judge.report(FaultKind::NoProtection, taken.text);
        } else if taken.text.contains("has lost data") && !may_have_lost {
            self.judge.report(FaultKind::FalseAlarm, taken.text);
        }
        if is_unmarked && !self.judge.has_backup_of_unmarked_copy {
            self.judge.has_backup_of_unmarked_copy = true;
            if self.settings.reads_only_status && self.is_protected && self.judge.loss.is_none() {
                self.record_beside_copy()?;
            }
            return self.back_up();
        }
        Ok(())
    }

    pub(super) fn restore_by_hand(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.put(self.new_key())?;
        self.back_up()?;
        self.stop()?;
        self.look()?;
        let mut backups = self.own_backups();
        if self.is_protected {
            backups.drain(..backups.len().saturating_sub(1));
        }
        backups.first().ok_or_else(lacks_backup)?;
        let (backup, state) = self.dice.pick(&backups);
        self.judge.disasters += 1;
        self.judge.has_compacted = true;
        self.copied = None;
        self.world.restore_by_hand(&self.hosts, &backup)?;
        let mut contents = self.judge.ledger[state].contents.clone();
        contents.revision += 1_000_000_000;
        self.judge.ledger.begin(Some(state), contents, self.world.now());
        self.judge.close_loss();
        self.start()?;
        if self.application_keys().len() < FIRST_KEYS / 2 {
            self.install()?;
        }
        // The store knows nothing of this restore until the next backup.
        self.back_up()
    }

    /// Returns the backups since the last start without data or the last restore, the oldest first.
    fn own_backups(&self) -> Vec<(String, StateId)> {
        let ledger = &self.judge.ledger;
        let mut backups: Vec<_> = self.judge.holdings.backups.iter().collect();
        backups.retain(|(backup, state)| {
            backup.time.is_some()
                && ledger[*state].parent.is_some()
                && ledger.is_same_cluster(ledger.head(), *state)
        });
        backups.sort_by_key(|(backup, _)| backup.time);
        backups.into_iter().map(|(backup, state)| (backup.id.clone(), *state)).collect()
    }

    pub(super) fn clean_up_and_lose(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.back_up()?;
        let count = self.application_keys().len();
        self.judge.disasters += 1;
        self.judge.has_cleaned_up = true;
        self.change(&Change::Delete(BIRTH_KEY + 1..LEASED_KEYS.end))?;
        // The warning about the mass deletion is true, so no job judges these backups.
        self.run(&Command::Take)?;
        (0..3).try_for_each(|_| self.put(self.new_key()))?;
        if !self.is_protected {
            self.run(&Command::Take)?;
        }
        (0..4).try_for_each(|_| self.world.pause(Pause::Period))?;
        self.lose_data(Event::Emptied)?;
        self.back_up()?;
        self.prune()?;
        self.crash(Event::Restore)?;
        self.judge.has_cleaned_up = false;
        while self.application_keys().len() < count {
            self.put(self.new_key())?;
        }
        self.back_up()
    }
}

fn harmful(text: impl std::fmt::Display) -> super::Fault {
    FaultKind::HarmfulReplacement.because(text)
}

fn lacks_backup() -> super::Fault {
    FaultKind::NoProtection.because("the store has no backup of the running etcd")
}
