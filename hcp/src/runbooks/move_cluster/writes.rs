//! Finds the side that has the newest writes. Every step of a move asks this, in both directions.
//!
//! The answer comes from the history of each etcd. Pods prove nothing: an API server can outlive a pod that was deleted with `--force`.

use hcp_etcd::backup::Backup;
use hcp_etcd::snapshot::raised_revision;
use kube::Client;

use super::way_back::Way;
use super::{Move, MoveCluster, Step};
use crate::runbooks::journal::Record;
use crate::runbooks::refill::has_restore;
use crate::runbooks::workload::{ready_of, replicas_of};
use crate::runbooks::{RunbookError, refused};

/// The way back without the data of the destination.
pub(super) const GIVE_UP: &str =
    "undo with `giving_up_destination`, which loses all writes on the destination";
/// The way on without the newest data of the source.
const GIVE_UP_SOURCE: &str =
    "go on with `giving_up_source`, which loses the writes on the source since step 5";
/// The sign of writes in an etcd that cannot be asked.
const STARTED: &str = "an API server was started, and etcd cannot tell what it wrote";

/// The data with which the source starts after an undo.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Choice {
    /// The data that the source has, without those of the destination.
    Own,
    /// The backup of the destination, which the source has got already.
    Given,
    /// The backup of the destination, which the source must still get.
    Saved,
    /// A new backup of the destination.
    New,
}

/// The facts that decide which data the source needs.
#[derive(Clone, Copy, Debug)]
struct Facts {
    /// `true` if the source has writes that the destination lacks.
    source_has_writes: bool,
    destination: Destination,
    /// The right choice if neither side has new writes: `Own`, `Given` or `Saved`.
    otherwise: Choice,
    /// `true` if the source may have lost its own data to a backup of the destination.
    is_replaced: bool,
}

/// The writes on the destination that no backup has.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Destination {
    Unchanged,
    Written,
    /// A person has given up all its writes, also those in a backup.
    GivenUp,
}

impl Facts {
    /// Returns the data that lose no write, or `None` if each side has writes that the other one lacks.
    const fn choice(self) -> Option<Choice> {
        match (self.destination, self.otherwise, self.source_has_writes) {
            (Destination::Written, _, true) | (Destination::Unchanged, Choice::Saved, true) => None,
            (Destination::Written, _, false) => Some(Choice::New),
            // Some members may have the backup already, so the others must get it, too.
            (Destination::GivenUp, Choice::Saved, false) if self.is_replaced => Some(Choice::Saved),
            (Destination::GivenUp, Choice::Saved, _) => Some(Choice::Own),
            (_, otherwise, _) => Some(otherwise),
        }
    }
}

impl MoveCluster {
    /// Returns the data with which the source must start. Refuses if every choice loses writes.
    pub(super) async fn choose(&self, record: &Record<Move>) -> Result<Choice, RunbookError> {
        let Move { way, is_given_up, .. } = record.work;
        let step = record.steps_back().get(record.done).map(|(step, _)| *step);
        let has_started = record.has_undone(Step::StartSource);
        let on_destination = match step {
            _ if is_given_up => None,
            Some(step) if step.needs_destination() => {
                let is_final = step == Step::RemoveDestination && way != Way::Early;
                self.writes_on_destination(record, is_final).await?
            }
            // The source does not wait for a dead destination. The last step looks again.
            _ if has_started || way == Way::Early => None,
            _ => self.writes_on_destination(record, false).await.unwrap_or(None),
        };
        let source = self.refill(&self.source);
        let otherwise = match &record.work.returned {
            None => Choice::Own,
            Some(_) if way == Way::Own && has_started => Choice::Own,
            Some(_) if record.has_undone(Step::StartEtcd) => Choice::Given,
            Some(backup) if source.revision().await >= Some(start_of(backup)) => {
                // An API server has run on these data, so an earlier undo has put them in place. A stopped etcd could not show that.
                let is_complete = way == Way::Own
                    && self.generation(&self.source).await? != record.work.generation
                    && !source.has_script().await?;
                if is_complete { Choice::Own } else { Choice::Given }
            }
            Some(_) => Choice::Saved,
        };
        let matters = on_destination.is_some() || otherwise == Choice::Saved;
        let on_source = if matters { self.writes_on_source(record, false).await? } else { None };
        let facts = Facts {
            source_has_writes: on_source.is_some(),
            destination: match on_destination {
                _ if is_given_up => Destination::GivenUp,
                Some(_) => Destination::Written,
                None => Destination::Unchanged,
            },
            otherwise,
            is_replaced: otherwise == Choice::Saved
                && (record.work.is_replaced || source.has_script().await?),
        };
        facts.choice().ok_or_else(|| {
            let remedy = if has_started {
                format!("save what you need from etcd on the destination, then {GIVE_UP}")
            } else {
                format!("either {GIVE_UP}; or {GIVE_UP_SOURCE}")
            };
            self.conflict(&on_source.unwrap_or_default(), &remedy)
        })
    }

    /// Refuses to go forward if the source has got writes since its last backup.
    pub(super) async fn refuse_late_writes(
        &self,
        record: &Record<Move>,
        step: Step,
    ) -> Result<(), RunbookError> {
        // These steps leave the data of the source behind for good.
        let is_final = matches!(step, Step::StartCluster | Step::RemoveSource)
            && !self.is_left_down(record).await?;
        let Some(write) = self.writes_on_source(record, is_final).await? else { return Ok(()) };
        let remedy = if step == Step::RemoveSource {
            format!("save what you need from etcd on the source, then {GIVE_UP_SOURCE}")
        } else if record.undo {
            format!("finish the undo; or {GIVE_UP_SOURCE}")
        } else if record.work.returned.is_some()
            || !matches!(self.writes_on_destination(record, false).await, Ok(None))
        {
            format!("either {GIVE_UP}; or {GIVE_UP_SOURCE}")
        } else {
            return Err(refused(format!(
                "{} has new writes on the source ({write}): somebody has started an API server there, or one runs without a pod; undo the move, which keeps all writes, and begin again",
                self.target
            )));
        };
        Err(self.conflict(&write, &remedy))
    }

    fn conflict(&self, write: &str, remedy: &str) -> RunbookError {
        refused(format!(
            "{} has served on the destination, and since its backup also on the source ({write}), so both sides may have new writes; two control planes may be running now, so choose at once, which stops one of them: {remedy}",
            self.target
        ))
    }

    /// Returns a sign of writes on the source that the destination lacks.
    async fn writes_on_source(
        &self,
        record: &Record<Move>,
        is_final: bool,
    ) -> Result<Option<String>, RunbookError> {
        let Move { moved, refills, generation, .. } = &record.work;
        if moved.is_none() || self.gives_up_source && !record.has_undone(Step::StartSource) {
            return Ok(None);
        }
        match self.history(&self.source, &record.work.source_revisions(), is_final).await? {
            History::Read(write) => return Ok(write),
            History::Hidden => return Err(hidden("source", GIVE_UP_SOURCE)),
            History::Unavailable => {}
        }
        let now = self.generation(&self.source).await?;
        // With the script, etcd cannot start with its old data.
        let has_served = now.is_some()
            && now != *generation
            && (refills.is_empty() || !self.refill(&self.source).has_script().await?);
        Ok(has_served.then(|| STARTED.to_owned()))
    }

    /// Notes the generation of the source's API server if etcd shows no new writes. Call this before etcd stops: from then on, a new
    /// generation counts as a start, although an annotation also changes it.
    pub(super) async fn note_generation(&self, work: &mut Move) -> Result<(), RunbookError> {
        let now = self.generation(&self.source).await?;
        if let History::Read(None) =
            self.history(&self.source, &work.source_revisions(), false).await?
        {
            work.generation = now;
        }
        Ok(())
    }

    /// Returns a sign of writes on the destination that no backup has.
    async fn writes_on_destination(
        &self,
        record: &Record<Move>,
        is_final: bool,
    ) -> Result<Option<String>, RunbookError> {
        let Some(known) = record.work.saved_revision() else { return Ok(None) };
        if self.created_namespace(record).await?.is_none() && !self.has_copy(record).await? {
            return Ok(None);
        }
        let has_started = self.destination_has_started().await?;
        match self.history(&self.destination, &[known], is_final).await? {
            History::Read(write) => return Ok(write),
            History::Hidden if has_started => return Err(hidden("destination", GIVE_UP)),
            History::Hidden | History::Unavailable => {}
        }
        let was_started = match record.work.generation_back {
            Some(then) => self.generation(&self.destination).await?.is_some_and(|now| now != then),
            // If the destination has started during an early undo, `refuse_takeover` says so.
            None => has_started && !(record.undo && record.work.way == Way::Early),
        };
        Ok(was_started.then(|| STARTED.to_owned()))
    }

    /// Asks etcd for the first write after the highest `known` revision that it has reached.
    ///
    /// If the answer `is_final`, an etcd that is down proves nothing as long as its volumes exist.
    async fn history(
        &self,
        client: &Client,
        known: &[u64],
        is_final: bool,
    ) -> Result<History, RunbookError> {
        let side = self.refill(client);
        let set = side.etcd().get().await?.filter(|set| replicas_of(set) > 0);
        if set.is_some()
            && let Some(now) = side.revision().await
        {
            let Some(known) = known.iter().filter(|known| **known <= now).max() else {
                return Ok(History::Unavailable);
            };
            let write = side.first_write_after(*known).await?;
            return Ok(History::Read(write.map(|write| write.to_string())));
        }
        let is_hidden = set.is_some_and(|set| ready_of(&set) > replicas_of(&set) / 2)
            || is_final
                && side.etcd().has_claims().await?
                && !self.is_being_removed(client).await?;
        Ok(if is_hidden { History::Hidden } else { History::Unavailable })
    }

    /// Returns `true` if an undo that was abandoned has left etcd on the source down. Only the next undo starts it.
    pub(super) async fn is_left_down(&self, record: &Record<Move>) -> Result<bool, RunbookError> {
        if record.work.returned.is_none() {
            return Ok(false);
        }
        let set = self.refill(&self.source).etcd().get().await?;
        Ok(set.is_some_and(|set| replicas_of(&set) == 0 || has_restore(&set)))
    }
}

/// The answer of an etcd to the question for new writes.
enum History {
    /// The first new write, if there is one.
    Read(Option<String>),
    /// etcd may have new writes, but this process gets no answer.
    Hidden,
    /// etcd is down, or has lost its data.
    Unavailable,
}

impl Move {
    /// Returns the revisions of the source whose data the destination also has.
    fn source_revisions(&self) -> Vec<u64> {
        self.refills.iter().copied().chain(self.moved.as_ref().map(|it| it.revision)).collect()
    }

    /// Returns the revision of the destination up to which a backup has its writes.
    pub(super) fn saved_revision(&self) -> Option<u64> {
        self.returned.as_ref().map(|it| it.revision).or_else(|| self.moved.as_ref().map(start_of))
    }
}

/// Returns the revision at which the other side starts with this backup.
pub(super) fn start_of(backup: &Backup) -> u64 {
    raised_revision(backup.revision, backup.time)
}

fn hidden(side: &str, remedy: &str) -> RunbookError {
    RunbookError::Etcd(
        format!("etcd on the {side} does not tell this program if it has new writes; start etcd there or repair the connection, or {remedy}").into(),
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::Choice::{Given, New, Own, Saved};
    use super::Destination::{GivenUp, Unchanged, Written};
    use super::*;

    #[test]
    fn no_choice_loses_writes_that_nobody_has_given_up() {
        // The results: for an unchanged source, for a replaced one, and for one with new writes.
        for (destination, otherwise, expected) in [
            (Unchanged, Own, [Some(Own); 3]),
            (Unchanged, Saved, [Some(Saved), Some(Saved), None]),
            (Unchanged, Given, [Some(Given); 3]),
            (Written, Own, [Some(New), Some(New), None]),
            (Written, Saved, [Some(New), Some(New), None]),
            (Written, Given, [Some(New), Some(New), None]),
            (GivenUp, Own, [Some(Own); 3]),
            (GivenUp, Saved, [Some(Own), Some(Saved), Some(Own)]),
            (GivenUp, Given, [Some(Given); 3]),
        ] {
            let found = [(false, false), (false, true), (true, true)].map(|source| {
                let (source_has_writes, is_replaced) = source;
                Facts { source_has_writes, destination, otherwise, is_replaced }.choice()
            });
            assert_eq!(found, expected, "{destination:?} {otherwise:?}");
        }
    }

    #[test]
    fn wherever_an_undo_stands_it_stops_the_destination_and_saves_its_new_writes() {
        for way in [Way::Early, Way::Own, Way::Refill] {
            let mut record = Record::new(String::new(), BTreeMap::new(), Move::default());
            (record.undo, record.work.way) = (true, way);
            for done in 0..record.steps_back().len() {
                let follow = |choice| {
                    let mut record = Record { done, ..record.clone() };
                    record.follow(choice);
                    record
                };
                let (new, own) = (follow(New), follow(Own));
                assert!(new.work.way == Way::Refill && !new.has_undone(Step::BackUpDestination));
                assert!(own.work.way != Way::Refill && own.done <= done);
                assert_eq!(own.has_undone(Step::StopDestination), way != Way::Early && done > 0);
            }
        }
    }
}
