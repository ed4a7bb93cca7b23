//! The ordinary events: the application, the cron jobs and the protector.

use jiff::SignedDuration;

use super::judge::Judge;
use super::play::{Play, Played};
use super::{
    Answer, BIRTH_KEY, Change, Command, Event, FaultKind, Key, LEASED_KEYS, Pause, Readiness, World,
};

/// The number of keys with which the application begins.
pub(super) const FIRST_KEYS: usize = 24;
/// The time that the protector gets for a task. It includes a reserve for a busy machine.
const PATIENCE: SignedDuration = SignedDuration::from_secs(60);
/// Two events on different hosts have a known order only if this time lies between them.
const CLOCK_ERROR: SignedDuration = SignedDuration::from_secs(3);
/// The number of periods that the protector gets to notice a loss. It need not become ready then.
const PERIODS_AFTER_LOSS: usize = 16;
/// The most writes with which the application tries to pass an old revision.
const LONGEST_RACE: u64 = 400;

impl<W: World> Play<'_, W> {
    pub(super) fn put(&mut self, key: Key) -> Played {
        self.change(&Change::Put(only(key), self.judge.ledger.fresh_number()))
    }

    pub(super) fn install(&mut self) -> Played {
        (1..=FIRST_KEYS).try_for_each(|key| self.put(key))
    }

    pub(super) fn application_keys(&self) -> Vec<Key> {
        let keys = self.judge.ledger.present().data.range(BIRTH_KEY + 1..LEASED_KEYS.start);
        keys.map(|(key, _)| *key).collect()
    }

    pub(super) fn new_key(&self) -> Key {
        FIRST_KEYS + self.judge.ledger.fresh_number()
    }

    fn write(&mut self) -> Played {
        let keys = self.application_keys();
        // More keys would hide a mass deletion from the next backup.
        if keys.is_empty() || self.judge.loss.is_some_and(|loss| loss.cause == Event::MassDelete) {
            return self.put(1);
        }
        let key = self.dice.pick(&keys);
        match self.dice.below(5) {
            0 => self.put(self.new_key()),
            1 if keys.len() >= FIRST_KEYS && !self.judge.ledger.repeats_deletion(key) => {
                self.change(&Change::Delete(only(key)))
            }
            _ => self.put(key),
        }
    }

    pub(super) fn write_some(&mut self) -> Played {
        (0..=self.dice.below(6)).try_for_each(|_| self.write())
    }

    pub(super) fn replace_keys(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.judge.has_replaced_keys = true;
        self.application_keys().into_iter().try_for_each(|key| {
            self.put(self.new_key())?;
            self.change(&Change::Delete(only(key)))
        })
    }

    pub(super) fn overtake(&mut self) -> Played {
        let ledger = &self.judge.ledger;
        let old = ledger[self.judge.good()].contents.revision;
        let distance = old.saturating_sub(ledger.present().revision);
        // Nobody reaches the revision of a restored etcd.
        if distance <= LONGEST_RACE {
            (0..distance).try_for_each(|_| self.write())?;
        }
        self.write_some()
    }

    pub(super) fn end_leases(&mut self) -> Played {
        self.change(&Change::Put(LEASED_KEYS, self.judge.ledger.fresh_number()))?;
        self.back_up()?;
        self.change(&Change::Delete(LEASED_KEYS))
    }

    pub(super) fn compact(&mut self) -> Played {
        self.look()?;
        self.judge.has_compacted = true;
        let kept = self.dice.pick(&[0, 0, 2]);
        let revision = self.judge.ledger.present().revision.saturating_sub(kept);
        let revision =
            self.judge.last_evidence().map_or(revision, |spared| revision.min(spared - 1));
        self.change(&Change::Compact(revision.max(1)))
    }

    /// Runs a command that must work. A second attempt is allowed, because an election can disturb the first.
    pub(super) fn run_job(&mut self, command: &Command) -> Played<Answer> {
        let mut answer = self.run_for_original(command)?;
        if !answer.is_success && !answer.asks_for_decision() {
            (0..4).try_for_each(|_| self.world.pause(Pause::Period))?;
            answer = self.run_for_original(command)?;
        }
        self.judge.check_job(command, &answer, self.has_late_volumes);
        Ok(answer)
    }

    pub(super) fn back_up(&mut self) -> Played {
        self.look()?;
        let sent = self.world.now();
        let taken = self.run_job(&Command::Take)?;
        if (taken.is_success || taken.asks_for_decision()) && self.judge.expects_alarm() {
            let listed = self.run(&Command::List)?;
            self.judge.check_alarm(&taken, &listed);
        }
        self.look()?;
        if self.judge.holdings.last_taken() < Some(sent) {
            self.judge
                .report(FaultKind::NoProtection, format!("no backup is stored:\n{}", taken.text));
        }
        Ok(())
    }

    pub(super) fn prune(&mut self) -> Played {
        self.run_job(&Command::Prune)?;
        self.look().map(drop)
    }

    pub(super) fn inspect(&mut self) -> Played {
        self.run_job(&Command::List)?;
        self.run_job(&Command::Verify).map(drop)
    }

    pub(super) fn accept(&mut self) -> Played {
        self.run_job(&Command::Accept)?;
        self.judge.accept(self.world.now());
        Ok(())
    }

    pub(super) fn week(&mut self, is_busy: bool) -> Played {
        let first = self.judge.ledger.present().revision;
        let compacts = self.dice.percent(50);
        for _ in 0..W::NIGHTS_PER_WEEK {
            if is_busy {
                self.write_some()?;
            }
            if compacts {
                self.compact()?;
            }
            self.back_up()?;
            self.prune()?;
            self.world.pause(Pause::Night)?;
        }
        self.judge.check_size(&self.settings);
        if is_busy && self.is_protected && self.judge.is_plain_day() {
            self.wait_for(FaultKind::UnboundedStore, "the end of old segments", |play, _| {
                Ok(play.world.inventory()?.segments.iter().all(|segment| segment.last >= first))
            })?;
        }
        Ok(())
    }

    pub(super) fn add_user(&mut self) -> Played {
        let sent = self.world.now();
        self.change(&Change::AddUser(self.judge.ledger.fresh_number()))?;
        self.wait_for_backup(|judge| judge.holdings.has_last_user(sent, &judge.ledger))
    }

    pub(super) fn change_members(&mut self) -> Played {
        // `backup accept` would otherwise accept the data from before the volumes came.
        self.back_up_late_volumes()?;
        let sent = self.world.now();
        self.copied = None;
        if self.hosts.len() < 3 {
            self.change(&Change::AddMember(self.next_host))?;
            self.hosts.push(self.next_host);
            self.next_host += 1;
        } else {
            let host = self.hosts.remove(1 + self.dice.below(2));
            self.change(&Change::RemoveMember(host))?;
            // The manual asks for this command.
            self.run_job(&Command::Accept)?;
        }
        self.wait_for_backup(|judge| judge.holdings.has_last_voters(sent))
    }

    /// No segment has users or members, so the protector must take a backup.
    pub(super) fn wait_for_backup(&mut self, has_change: impl Fn(&Judge) -> bool) -> Played {
        self.wait_for(FaultKind::NoProtection, "a backup with the change", |play, _| {
            Ok(!play.is_protected || has_change(&play.judge))
        })
    }

    pub(super) fn store_everything(&mut self) -> Played {
        if self.settings.has_protector { self.settle() } else { self.back_up() }
    }

    pub(super) fn settle(&mut self) -> Played {
        if !self.settings.has_protector {
            return Ok(());
        }
        self.protect(true)?;
        let mut periods = 0;
        self.wait_for(FaultKind::NoProtection, "a protector without problems", |play, state| {
            periods += 1;
            let is_stored = state.is_ready && play.judge.is_present_stored();
            Ok(match play.judge.loss {
                Some(_) => is_stored || periods > PERIODS_AFTER_LOSS,
                None => is_stored && state.problems.is_empty(),
            })
        })
    }

    /// Lets the protector record a write after the first backup of an unmarked copy. Both clusters
    /// have then lived at the same time, so no listing may exit with 0.
    pub(super) fn record_beside_copy(&mut self) -> Played {
        let later = self.world.now() + CLOCK_ERROR;
        while self.world.now() <= later {
            self.world.pause(Pause::Period)?;
        }
        self.put(1)?;
        self.wait_for(FaultKind::NoProtection, "a recorded write", |play, _| {
            Ok(play.judge.is_present_stored())
        })?;
        let listed = self.run(&Command::List)?;
        if listed.is_success {
            self.judge.report(FaultKind::FalseSuccess, listed.text);
        }
        Ok(())
    }

    fn wait_for(
        &mut self,
        kind: FaultKind,
        goal: &str,
        mut is_reached: impl FnMut(&mut Self, &Readiness) -> Played<bool>,
    ) -> Played {
        let deadline = self.world.now() + PATIENCE;
        loop {
            let readiness = self.look()?;
            if is_reached(self, &readiness)? {
                return Ok(());
            } else if self.world.now() > deadline {
                return Err(kind.because(format!("waited {PATIENCE:#} for {goal}: {readiness:?}")));
            }
            self.world.pause(Pause::Period)?;
        }
    }
}

const fn only(key: Key) -> std::ops::Range<Key> {
    key..key + 1
}
