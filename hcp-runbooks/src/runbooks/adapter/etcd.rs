//! Requests to the members of etcd, and to the logbook of their repairs.

use std::collections::BTreeSet;

use hcp_etcd::backup::Backup;
use hcp_etcd::health::AlarmKind;
use hcp_etcd::recovery::{ClusterApi as _, Depth, LogbookStore as _, Maintenance, hands_off};
use hcp_etcd::{Clock as _, Diagnosis, DiagnosisPolicy, History, SystemClock, diagnose};
use tokio::time::timeout;

use super::connection::Connection;
use crate::runbooks::data::effect::{Handover, Outcome};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::timing::REQUEST_TIMEOUT;
use crate::runbooks::data::view::etcd::{Etcd, Repairs};
use crate::runbooks::data::view::heartbeats::NODE_LEASES;

const LOG_TARGET: &str = "hcp::runbooks::adapter::etcd";

pub(super) async fn view(at: Connection<'_>, depth: Depth) -> Result<Etcd, Fault> {
    Ok(examine(at, depth).await?.0)
}

async fn examine(at: Connection<'_>, depth: Depth) -> Result<(Etcd, Diagnosis), Fault> {
    let seen = at.etcd().await?.observe(depth).await;
    let diagnosis =
        diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), SystemClock.now());
    Ok((Etcd::read(&seen.members, &diagnosis), diagnosis))
}

pub(super) async fn write_after(
    at: Connection<'_>,
    revision: u64,
) -> Result<Option<String>, Fault> {
    let write = at.etcd().await?.first_write_after(revision).await.map_err(Fault::etcd)?;
    Ok(write.map(|write| write.to_string()))
}

/// Searches the newest 50 revisions for the write of a client. The others are ends of leases.
pub(super) async fn last_write(at: Connection<'_>) -> Result<Option<u64>, Fault> {
    let search = async {
        let newest = view(at, Depth::Status).await?.health.revision.unwrap_or(0);
        for revision in (2..=newest).rev().take(50) {
            if write_after(at, revision - 1).await?.is_some() {
                return Ok(Some(revision));
            }
        }
        Ok(None)
    };
    timeout(REQUEST_TIMEOUT, search).await.map_err(Fault::etcd)?
}

pub(super) async fn live_nodes(at: Connection<'_>) -> Result<BTreeSet<String>, Fault> {
    let now = SystemClock.now();
    let revisions = at.etcd().await?.last_writes(NODE_LEASES).await.map_err(Fault::etcd)?;
    Ok(at.memory.heartbeats.lock().await.update(revisions, now))
}

pub(super) async fn back_up(at: Connection<'_>) -> Result<Outcome, Fault> {
    let backup = at.all.store.take(&at.cluster_name(), &at.etcd().await?).await?;
    Ok(Outcome::BackedUp(backup.into()))
}

pub(super) async fn send_tail(at: Connection<'_>, base: &Backup) -> Result<Outcome, Fault> {
    let source = at.other().etcd().await.map_err(|fault| fault.on(at.side.other()))?;
    let tail = hcp_etcd::backup::send_tail(base, &source, &at.etcd().await?).await?;
    tracing::info!(target: LOG_TARGET, keys = tail.keys, "the destination has the last writes");
    Ok(Outcome::TailSent(Handover { source: tail.original, destination: tail.restored }))
}

/// Ends all alarms. Until then, etcd refuses writes.
pub(super) async fn disarm(at: Connection<'_>) -> Result<(), Fault> {
    let client = at.etcd().await?;
    let (_, diagnosis) = examine(at, Depth::Status).await?;
    let Some((cluster, via)) = diagnosis.cluster_id.zip(diagnosis.members.first()) else {
        return Ok(());
    };
    for alarm in &diagnosis.alarms {
        if alarm.kind == AlarmKind::NoSpace {
            // A file keeps its size when the history is removed, and a full one raises the alarm again.
            for member in &diagnosis.members {
                // etcd can serve without this.
                let _ = client.maintain(&member.name, cluster, &Maintenance::Defragment).await;
            }
        }
        client
            .maintain(&via.name, cluster, &Maintenance::Disarm(*alarm))
            .await
            .map_err(Fault::etcd)?;
    }
    Ok(())
}

pub(super) async fn repairs(at: Connection<'_>) -> Result<Repairs, Fault> {
    let logbook = at.logbook().load().await.map_err(Fault::etcd)?;
    Ok(Repairs { hands_off: logbook.hands_off, history: logbook.history })
}

pub(super) async fn set_hands_off(at: Connection<'_>, reason: Option<&str>) -> Result<(), Fault> {
    hands_off(&at.logbook(), reason).await.map_err(Fault::etcd)
}

pub(super) async fn set_history(at: Connection<'_>, history: &History) -> Result<(), Fault> {
    let store = at.logbook();
    let mut logbook = store.load().await.map_err(Fault::etcd)?;
    logbook.history = history.clone();
    store.save(&logbook).await.map(drop).map_err(Fault::etcd)
}

pub(super) async fn accept_cluster(at: Connection<'_>) -> Result<(), Fault> {
    let mut executor =
        at.hosted_etcd().await?.executor(std::env::temp_dir()).map_err(Fault::etcd)?;
    executor.accept_cluster().await.map(drop).map_err(Fault::etcd)
}
