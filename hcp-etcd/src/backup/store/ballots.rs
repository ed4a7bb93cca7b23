//! Lets hosts that begin a restore at the same time agree on one run, without conditional writes.
//!
//! In each round, a host adopts a run that has reached this round, if there is one, and writes a
//! ballot for its run. That run has won if no other run then has a ballot in the round before: each
//! host that gets there later finds only the winner in this round, and adopts it. No timing matters,
//! but a listing must show all finished writes.

use jiff::Timestamp;
use object_store::ObjectMeta;
use object_store::path::Path;

use super::BackupStore;
use super::objects::entry_of;
use super::restores::run_path;
use crate::backup::BackupError;
use crate::backup::formats::failure::StoreFailure;
use crate::backup::formats::manifest::directory;
use crate::backup::formats::run::{Run, is_under_way};

/// Hosts that keep step adopt the same run, so they need three or four rounds.
const ROUNDS: u32 = 32;

/// The name `NUMBER.ROUND.BEGAN-CHECKSUM.ballot` of a record with a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Ballot {
    number: u32,
    round: u32,
    /// The start of the run in milliseconds, and a checksum of the run.
    run: (i64, u32),
}

impl Ballot {
    fn new(number: u32, round: u32, run: &Run) -> Self {
        let text = format!("{} {} {}", run.token(), run.initial_cluster(), run.asked);
        Self { number, round, run: (run.began.as_millisecond(), crc32c::crc32c(text.as_bytes())) }
    }

    fn parse(file: &ObjectMeta) -> Option<Self> {
        let (number, rest) = file.location.filename()?.strip_suffix(".ballot")?.split_once('.')?;
        let (round, rest) = rest.split_once('.')?;
        let (began, checksum) = rest.rsplit_once('-')?;
        let run = (began.parse().ok()?, u32::from_str_radix(checksum, 16).ok()?);
        Some(Self { number: number.parse().ok()?, round: round.parse().ok()?, run })
    }

    fn path(self, cluster: &str) -> Path {
        let Self { number, round, run: (began, checksum) } = self;
        directory(cluster).join(format!("{number:06}.{round}.{began}-{checksum:08x}.ballot"))
    }
}

impl BackupStore {
    /// Proposes a run for this number, and returns the run that all hosts get.
    pub(in crate::backup) async fn agree_on_restore(
        &self,
        cluster: &str,
        number: u32,
        own: &Run,
    ) -> Result<Run, BackupError> {
        self.signatures.check_writable()?;
        self.prepare_directory(cluster).await?;
        let (winner, files) = Box::pin(self.vote(cluster, number, own)).await?;
        let stored = Box::pin(self.begin_restore(cluster, number, &winner)).await?;
        // A host that misses a ballot from now on finds the stored run instead.
        let ballots = files.iter().filter_map(Ballot::parse);
        let used = ballots.filter(|ballot| ballot.number <= number);
        // A ballot that stays only costs space.
        let _ = self.delete_objects(used.map(|ballot| ballot.path(cluster)).collect()).await;
        Ok(stored)
    }

    /// Returns the run to store unless one is stored by then, and the last listing.
    async fn vote(
        &self,
        cluster: &str,
        number: u32,
        own: &Run,
    ) -> Result<(Run, Vec<ObjectMeta>), BackupError> {
        // A host that was killed long ago does not decide today's restore.
        let counts = |ballot: &Ballot| {
            let began = Timestamp::from_millisecond(ballot.run.0);
            ballot.number == number && began.is_ok_and(|began| is_under_way(began, own.began))
        };
        let in_round = |round: u32, files: &[ObjectMeta]| -> Vec<Ballot> {
            let ballots = files.iter().filter_map(Ballot::parse).filter(counts);
            ballots.filter(|ballot| ballot.round == round).collect()
        };
        let (mut run, mut files) = (own.clone(), self.files(cluster).await?);
        for round in 1..=ROUNDS {
            if entry_of(&run_path(cluster, number), &files).is_some() {
                return Ok((run, files));
            }
            if let Some(ahead) = in_round(round, &files).into_iter().min() {
                match self.record(&ahead.path(cluster), &[]).await? {
                    Some(adopted) => run = adopted,
                    // Ballots are deleted only after a run was stored.
                    None => return Ok((run, files)),
                }
            }
            let ballot = Ballot::new(number, round, &run);
            let path = ballot.path(cluster);
            self.create(&path, self.enveloped(&path, &run)?.into()).await?;
            files = self.files(cluster).await?;
            if round > 1 && in_round(round - 1, &files).iter().all(|other| other.run == ballot.run)
            {
                return Ok((run, files));
            }
        }
        let reason = format!("the hosts have not agreed in {ROUNDS} rounds");
        Err(StoreFailure::Transient.of("write", &run_path(cluster, number), reason))
    }
}

#[cfg(test)]
mod tests;
