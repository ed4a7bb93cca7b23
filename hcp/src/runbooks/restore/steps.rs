//! The work of each step of a restore.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_etcd::recovery::LogbookStore as _;
use hcp_etcd::{Clock as _, SystemClock};
use tokio::time::timeout;

use super::choice::refuse_lost_key;
use super::record::Restore;
use super::{ANEW, RestoreInPlace, STEPS, Step, servers};
use crate::runbooks::journal::Record;
use crate::runbooks::pausing::{Plane, pause, unpause};
use crate::runbooks::refill::OURS;
use crate::runbooks::{ANSWER, LONGEST, Runbook, RunbookError, TURN, recovery_job, refused};

impl Runbook for RestoreInPlace {
    type Step = Step;
    type Work = Restore;

    fn steps(record: &Record<Restore>) -> Vec<(Step, &'static str)> {
        let name = |(step, name)| match step {
            Step::AddRestore if record.undo => (step, "give the members their old data back"),
            _ => (step, name),
        };
        STEPS.map(name).into()
    }

    fn advance<'a>(
        &'a self,
        record: &'a mut Record<Restore>,
        step: Step,
    ) -> BoxFuture<'a, Result<Option<String>, RunbookError>> {
        self.advance(record, step).boxed()
    }

    fn turn(&self, step: Step) -> Duration {
        // This may defragment etcd.
        if step == Step::RemoveRestore { LONGEST } else { TURN }
    }
}

impl RestoreInPlace {
    async fn advance(
        &self,
        record: &mut Record<Restore>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        // Somebody may have undone what an earlier step did.
        let needs_no_pause = if record.undo { Step::AllowRepairs } else { Step::Unpause };
        if step < needs_no_pause
            && let Some(missing) =
                pause(&self.client, &self.target, record, Plane::MaybeBroken).await?
        {
            return Ok(Some(missing));
        }
        if (Step::ForbidRepairs..Step::AllowRepairs).contains(&step)
            && let Some(missing) = recovery_job::suspend(&self.client, &self.namespace).await?
        {
            return Ok(Some(missing));
        }
        if (Step::StopServers..Step::AllowRepairs).contains(&step)
            && let Some(missing) = self.stop_servers().await?
        {
            return Ok(Some(missing));
        }
        if let Some(missing) = self.check_data(record, step).await? {
            return Ok(Some(missing));
        }
        match step {
            Step::Pause => {
                // A rotation may have ended since the plan. From now on, no operator changes the keys.
                refuse_lost_key(&self.client, &self.namespace, &record.work.backup).await?;
                let logbook = self.refill().logbook().load().await;
                record.work.history = logbook.map_err(RunbookError::etcd)?.history;
                Ok(None)
            }
            Step::StopServers => {
                record.work.generation = self.api_server().generation().await?;
                if !record.undo {
                    record.work.note(self.refill().state().await);
                    if let Some(newest) = record.work.old.revision {
                        // A broken etcd must not stop its own restore.
                        let last = timeout(ANSWER, self.refill().last_write(newest)).await;
                        record.work.last_write = last.ok().and_then(Result::ok).flatten();
                    }
                    record.work.ready = self.refill().etcd().ready().await?;
                }
                Ok(None)
            }
            Step::ForbidRepairs => {
                if !record.undo {
                    // HyperShift may have deleted a claim since the plan.
                    self.refill().etcd().refuse_deleted_claims().await?;
                    // An undo during the next step must know the data, too.
                    record.work.note(self.refill().state().await);
                }
                let why = format!("{OURS} restores the backup of {}", record.work.backup.time);
                self.refill().forbid_repairs(Some(&why)).await?;
                Ok(None)
            }
            Step::StopEtcd => {
                if !record.undo {
                    // Another restore may have ended since the plan.
                    record.work.stamp(SystemClock.now());
                }
                self.refill().etcd().stop().await
            }
            Step::AddRestore => self.refill().add(&record.data()).await,
            Step::StartEtcd if record.work.is_untouched => {
                self.refill().start(&record.data()).await
            }
            Step::StartEtcd => self.refill().start_with_script(&record.data()).await,
            Step::RemoveRestore => self.refill().remove(&record.data()).await,
            Step::AllowRepairs => {
                if !record.undo {
                    self.refill().accept().await?;
                } else if !record.work.is_untouched {
                    // If the old data had lost their history, the guard must say so again.
                    let store = self.refill().logbook();
                    let mut logbook = store.load().await.map_err(RunbookError::etcd)?;
                    logbook.history = record.work.history.clone();
                    store.save(&logbook).await.map_err(RunbookError::etcd)?;
                }
                self.refill().forbid_repairs(None).await?;
                Ok(None)
            }
            Step::StartServers => {
                let mut missing = None;
                for server in servers(&self.client, &self.namespace) {
                    let replicas = record.replicas_of(&server.name);
                    // A zone may be down. Without etcd, no pod was ready before the run either.
                    let was_broken =
                        !record.had_quorum() || !record.work.working.contains(&server.name);
                    let ready = replicas.min((!(record.undo && was_broken)).into());
                    missing = missing.or(server.start(replicas, ready).await?);
                }
                Ok(missing)
            }
            Step::Unpause => {
                let missing = unpause(&self.client, &self.target, record).await?;
                // The operators may have to repair the rest, so this comes after the pause.
                if missing.is_some() {
                    Ok(missing)
                } else {
                    record.goal().unmet(&self.refill()).await
                }
            }
        }
    }

    /// Refuses to start the API on an etcd that has lost its data. Returns the diagnosis while etcd does not serve.
    async fn check_data(
        &self,
        record: &Record<Restore>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        if step < Step::AllowRepairs {
            return Ok(None);
        }
        let needs = record.needs();
        let missing = needs.unmet(&self.refill()).await?;
        let Some((least, _)) = needs.data.filter(|_| record.undo) else { return Ok(missing) };
        // A stale member and an empty one can form a quorum. Its revision grows, too, when leases end.
        if let (None, Some(last)) = (&missing, record.work.last_write)
            && self.refill().first_write_after(last - 1).await?.is_none()
        {
            return Err(refused(format!(
                "the members of etcd in {} that serve lack the last writes, which the volume of another member may have; {ANEW}; each volume keeps its data in data.before-…",
                self.namespace
            )));
        }
        let restored = record.data().revision;
        if least < restored && self.refill().revision().await >= Some(restored) {
            return Err(refused(format!(
                "etcd in {} still has the restored data, because the directories data.before-… are gone from its volumes; {ANEW}",
                self.namespace
            )));
        }
        Ok(missing.map(|missing| format!("{missing}\nif the old data are gone, {ANEW}")))
    }

    async fn stop_servers(&self) -> Result<Option<String>, RunbookError> {
        for server in servers(&self.client, &self.namespace) {
            let missing = server.stop().await?;
            if missing.is_some() {
                return Ok(missing);
            }
        }
        Ok(None)
    }
}
