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

pub(super) async fn view(connection: Connection<'_>, depth: Depth) -> Result<Etcd, Fault> {
    Ok(examine(connection, depth).await?.0)
}

async fn examine(connection: Connection<'_>, depth: Depth) -> Result<(Etcd, Diagnosis), Fault> {
    let seen = connection.etcd().await?.observe(depth).await;
    let diagnosis =
        diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), SystemClock.now());
    Ok((Etcd::read(&seen.members, &diagnosis), diagnosis))
}

pub(super) async fn write_after(
    connection: Connection<'_>,
    revision: u64,
) -> Result<Option<String>, Fault> {
    let write = connection.etcd().await?.first_write_after(revision).await.map_err(Fault::etcd)?;
    Ok(write.map(|write| write.to_string()))
}

/// Searches the newest 50 revisions for the write of a client. The others are ends of leases.
pub(super) async fn last_write(connection: Connection<'_>) -> Result<Option<u64>, Fault> {
    let search = async {
        let newest = view(connection, Depth::Status).await?.health.revision.unwrap_or(0);
        for revision in (2..=newest).rev().take(50) {
            if write_after(connection, revision - 1).await?.is_some() {
                return Ok(Some(revision));
            }
        }
        Ok(None)
    };
    timeout(REQUEST_TIMEOUT, search).await.map_err(Fault::etcd)?
}

pub(super) async fn live_nodes(connection: Connection<'_>) -> Result<BTreeSet<String>, Fault> {
    let now = SystemClock.now();
    let revisions = connection.etcd().await?.last_writes(NODE_LEASES).await.map_err(Fault::etcd)?;
    Ok(connection.memory.heartbeats.lock().await.update(revisions, now))
}

pub(super) async fn back_up(connection: Connection<'_>) -> Result<Outcome, Fault> {
    let backup =
        connection.shared.store.take(&connection.cluster_name(), &connection.etcd().await?).await?;
    Ok(Outcome::BackedUp(backup.into()))
}

pub(super) async fn send_tail(connection: Connection<'_>, base: &Backup) -> Result<Outcome, Fault> {
    let source =
        connection.other().etcd().await.map_err(|fault| fault.on(connection.side.other()))?;
    let tail = hcp_etcd::internal::send_tail(base, &source, &connection.etcd().await?).await?;
    tracing::info!(
        keys = tail.keys,
        "etcd on the destination cluster has received the writes that were made since the backup"
    );
    Ok(Outcome::TailSent(Handover { source: tail.original, destination: tail.restored }))
}

/// Ends all alarms. Until then, etcd refuses writes.
pub(super) async fn disarm(connection: Connection<'_>) -> Result<(), Fault> {
    let client = connection.etcd().await?;
    let (_, diagnosis) = examine(connection, Depth::Status).await?;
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

pub(super) async fn repairs(connection: Connection<'_>) -> Result<Repairs, Fault> {
    let logbook = connection.logbook().load().await.map_err(Fault::etcd)?;
    Ok(Repairs { hands_off: logbook.hands_off, history: logbook.history })
}

pub(super) async fn set_hands_off(
    connection: Connection<'_>,
    reason: Option<&str>,
) -> Result<(), Fault> {
    hands_off(&connection.logbook(), reason).await.map_err(Fault::etcd)
}

pub(super) async fn set_history(
    connection: Connection<'_>,
    history: &History,
) -> Result<(), Fault> {
    let store = connection.logbook();
    let mut logbook = store.load().await.map_err(Fault::etcd)?;
    logbook.history = history.clone();
    store.save(&logbook).await.map(drop).map_err(Fault::etcd)
}

pub(super) async fn accept_cluster(connection: Connection<'_>) -> Result<(), Fault> {
    let mut executor =
        connection.hosted_etcd().await?.executor(std::env::temp_dir()).map_err(Fault::etcd)?;
    executor.accept_cluster().await.map(drop).map_err(Fault::etcd)
}
