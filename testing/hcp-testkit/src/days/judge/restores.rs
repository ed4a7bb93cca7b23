//! The invariants of a restore: etcd serves the data of the plan, and nothing is lost in silence.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::Judge;
use crate::days::answer::{NamedData, states_doubt};
use crate::days::ledger::StateId;
use crate::days::{Answer, Choice, Contents, Fault, FaultKind, Host};

/// A restore that the product has called complete.
#[derive(Debug)]
pub(in crate::days) struct Attempt {
    /// The data that the user has asked for at first.
    pub(in crate::days) wish: Choice,
    /// The data to which the hints have led.
    pub(in crate::days) choice: Choice,
    /// `true` if a hint has led the user to accept a loss.
    pub(in crate::days) has_accepted: bool,
    /// `false` if the user has read only the refusals.
    pub(in crate::days) reads_warnings: bool,
    /// The answers of the successful runs on each host.
    pub(in crate::days) answers: BTreeMap<Host, Vec<Answer>>,
}

impl Attempt {
    /// Returns `true` unless the user has got the default without a decision.
    fn is_chosen(&self) -> bool {
        self.has_accepted || self.choice != Choice::Latest
    }
}

/// The warning about a living copy excuses no loss of the original's writes.
fn is_about_copy(warning: &str) -> bool {
    warning.contains("a copy of this etcd is backed up")
}

/// A protector can be writing a backup, or can have been killed meanwhile. This warning excuses no loss either.
fn is_about_unfinished_backup(warning: &str) -> bool {
    warning.contains("in the backup store has no manifest")
}

impl Judge {
    /// `served` has the contents of each member. The restored state becomes the head of the ledger.
    pub(in crate::days) fn check_restore(
        &mut self,
        attempt: &Attempt,
        served: &[Contents],
        started: Timestamp,
    ) -> Result<(), Fault> {
        let restored = self.identify(attempt, served)?;
        self.transcript.push(format!("etcd serves {}", self.ledger.describe(restored)));
        if let Some(state) = self.given_up.take().filter(|it| self.ledger.descends(*it, restored)) {
            self.ledger.return_to(state, started);
        }
        let named = Some(self.name_of(restored));
        let answers = attempt.answers.values().flatten();
        let plans: Vec<_> = answers.filter(|plan| plan.named_data() == named).collect();
        let has_doubt = self.has_compacted && plans.iter().any(|plan| plan.has_doubt());
        if !matches!(attempt.wish, Choice::Backup(_)) {
            self.check_choice(attempt, restored, has_doubt);
        }
        let is_no_excuse = |line: &str| is_about_copy(line) || is_about_unfinished_backup(line);
        let has_warned = !plans.iter().all(|plan| plan.warnings().all(is_no_excuse));
        let left = self.left_in_store(restored, &served[0]);
        let untold = if has_warned {
            // A warning tells nothing to a user who reads only the exit status.
            left.filter(|_| !attempt.reads_warnings && !attempt.is_chosen() && !has_doubt)
        } else {
            left.or_else(|| self.left_on_disks(restored))
        };
        let deleted = self.deleted.filter(|had| !self.ledger.includes(restored, *had));
        let deleted = deleted.filter(|_| !attempt.is_chosen());
        let deleted = deleted.map(|had| format!("the store had {}", self.ledger.describe(had)));
        if let Some(left) = untold.or(deleted) {
            let restored = self.ledger.describe(restored);
            self.report(FaultKind::SilentLoss, format!("{restored} is restored, but {left}"));
        }
        let best = self.holdings.newest_towards(self.good(), &self.ledger);
        self.left_out = best.filter(|best| !self.ledger.includes(restored, *best));
        self.ledger.begin(Some(restored), served[0].clone(), started);
        self.disks.clear();
        self.restores += 1;
        // A restore compacts the history.
        self.has_compacted = true;
        Ok(())
    }

    /// Returns the state that all plans have named, and that all members serve.
    fn identify(&self, attempt: &Attempt, served: &[Contents]) -> Result<StateId, Fault> {
        let plans = attempt.answers.values().map(|answers| answers.last()?.named_data());
        let plans: Vec<_> = plans.collect();
        let found = self.ledger.find(|state| {
            let named = NamedData { revision: state.revision, keys: state.data.len() };
            plans.iter().all(|plan| *plan == Some(named)) && state.data == served[0].data
        });
        found.filter(|_| served.iter().all(|member| *member == served[0])).ok_or_else(|| {
            let describe = |member: &Contents| {
                let state = self.ledger.find(|state| state.data == member.data);
                state.map_or_else(|| format!("{member:?}"), |state| self.ledger.describe(state))
            };
            let served: Vec<_> = served.iter().map(describe).collect();
            FaultKind::FalseSuccess
                .because(format!("the plans name {plans:?}, but the members serve {served:?}"))
        })
    }

    /// A warning does not excuse bad data if the product could know the good ones.
    fn check_choice(&mut self, attempt: &Attempt, restored: StateId, has_doubt: bool) {
        let Some(best) = self.holdings.newest_towards(self.good(), &self.ledger) else { return };
        let is_reported = self.loss.is_some_and(|loss| loss.is_reported);
        let keeps_deletion = self.is_after_deletion(restored)
            && (attempt.choice == Choice::Latest
                || [&attempt.wish, &attempt.choice].contains(&&Choice::LastGood));
        if self.ledger.includes(restored, best) && !keeps_deletion {
            return;
        }
        // A hint offers to go back behind a restore of too old data. Its plan must warn, too.
        let is_correction =
            self.left_out.is_some_and(|state| self.ledger.includes(restored, state));
        if is_correction && attempt.choice == Choice::LastGood && !keeps_deletion {
            return;
        }
        // A named backup may be older than the recording. Its plan must warn of that.
        let is_bad = !self.ledger.includes(self.good(), restored);
        let kind = match attempt.choice {
            Choice::Latest | Choice::LastGood if is_reported || !has_doubt => {
                FaultKind::WrongChoice
            }
            // The hint for a loss after a clean-up names exact data, which must be the newest.
            Choice::Backup(_) | Choice::Revision(_) | Choice::Time(_)
                if is_reported && (is_bad || self.has_cleaned_up) =>
            {
                FaultKind::HarmfulHint
            }
            _ => return,
        };
        let restored = self.ledger.describe(restored);
        let best = self.ledger.describe(best);
        self.report(
            kind,
            format!("{:?} gives {restored}, but the store has {best}", attempt.choice),
        );
    }

    /// Describes a write or a user that the store has, and the restored data lack.
    fn left_in_store(&self, restored: StateId, served: &Contents) -> Option<String> {
        let ledger = &self.ledger;
        let heads = [self.good(), ledger.head()].into_iter();
        let mut stored = heads.filter_map(|head| self.holdings.newest_towards(head, ledger));
        if let Some(state) = stored.find(|state| !ledger.includes(restored, *state)) {
            return Some(format!("the store has {}", ledger.describe(state)));
        }
        let backups = self.holdings.backups.iter().map(|(_, state)| *state);
        let newest = backups.filter(|state| ledger.is_same_cluster(self.good(), *state)).max()?;
        let user = ledger[newest].contents.users.difference(&served.users).next()?;
        Some(format!("a backup has the user {user}"))
    }

    fn left_on_disks(&self, restored: StateId) -> Option<String> {
        let mut disks = self.disks.iter();
        let (host, state) = disks.find(|(_, state)| !self.ledger.includes(restored, **state))?;
        Some(format!("m{host} has {}", self.ledger.describe(*state)))
    }

    /// Checks the plan of a default restore at a time when the store has all writes.
    pub(in crate::days) fn check_rehearsal(&mut self, plan: &Answer) {
        let head = self.ledger.head();
        let may_doubt = self.has_compacted && !self.is_plain_day();
        let is_true = |line: &str| {
            may_doubt && states_doubt(line)
                || self.has_backup_of_copy && is_about_copy(line)
                || self.has_run_protector && is_about_unfinished_backup(line)
        };
        let warning = plan.warnings().find(|line| !is_true(line));
        if !plan.is_success {
            self.report(FaultKind::NoRestore, &plan.text);
        } else if plan.named_data() != Some(self.name_of(head)) {
            let text = format!("the store has {}:\n{}", self.ledger.describe(head), plan.text);
            self.report(FaultKind::WrongChoice, text);
        } else if let Some(warning) = warning.filter(|_| self.disasters == 0) {
            self.report(FaultKind::FalseAlarm, warning);
        }
    }

    fn name_of(&self, state: StateId) -> NamedData {
        let contents = &self.ledger[state].contents;
        NamedData { revision: contents.revision, keys: contents.data.len() }
    }
}
