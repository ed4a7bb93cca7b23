//! [`send_tail`]: gives a restored etcd the writes that came after its backup.

use std::collections::HashMap;

use futures_util::future::try_join;

use crate::backup::formats::failure::Distrust;
use crate::backup::store::source::{compared, openshift_id, source};
use crate::backup::{Backup, BackupError};
use crate::clock::{Clock as _, SystemClock};
use crate::diagnosis::{DiagnosisPolicy, History, diagnose};
use crate::grpc::Client;
use crate::grpc::keys::{BATCH, Keys};
use crate::health::Position;
use crate::recovery::Depth;

/// The shortest time to live of a copied lease, in seconds. It must outlast the writes of its keys.
const SHORTEST_LEASE: i64 = 30;

/// The result of [`send_tail`]: two revisions at which both clusters have the same keys and values.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tail {
    /// The revision of the original.
    pub original: u64,
    /// The revision of the restored cluster.
    pub restored: u64,
    /// The number of keys that were written or deleted.
    pub keys: usize,
}

/// Makes the keys of a cluster that was restored from `base` equal to those of its original.
/// **This overwrites and deletes keys of `restored`.** No client may write to that cluster.
///
/// The members of the original must agree, as for a backup. Only the values that have changed since
/// `base` are read. They get new revisions, and keep their leases. The lists of keys are compared, so a
/// compaction does no harm, and a call that was interrupted can be repeated. Users and roles are not copied.
///
/// # Errors
/// [`BackupError::OtherHistory`] if a cluster does not descend from `base`, and
/// [`BackupError::Untrusted`] if the members of the original differ.
pub async fn send_tail(
    base: &Backup,
    original: &Client,
    restored: &Client,
) -> Result<Tail, BackupError> {
    let listing = async {
        let (to, position) = open_restored(base, restored).await?;
        let mut keys = HashMap::new();
        to.each(position.revision, |key, written| keys.extend([(key.to_vec(), written)])).await?;
        Ok((to, keys))
    };
    let ((from, position), (to, mut left)) =
        Box::pin(try_join(open_original(base, original), listing)).await?;

    let mut changed = Vec::new();
    let compare = |key: &[u8], written| {
        if left.remove(key) != Some(written) || written > base.revision {
            changed.push(key.to_vec());
        }
    };
    from.each(position.revision, compare).await?;
    let deleted: Vec<_> = left.into_keys().collect();
    for keys in deleted.chunks(BATCH) {
        to.delete(keys).await?;
    }
    let mut leases = to.leases().await?;
    for keys in changed.chunks(BATCH) {
        let pairs = from.read(position.revision, keys).await?;
        for id in pairs.iter().map(etcd_client::KeyValue::lease) {
            if id != 0 && leases.insert(id) {
                to.grant(id, from.time_to_live(id).await?.max(SHORTEST_LEASE)).await?;
            }
        }
        to.write(pairs).await?;
    }
    let restored = to.position().await?.revision;
    Ok(Tail { original: position.revision, restored, keys: changed.len() + deleted.len() })
}

/// Chooses a member as a backup does. A damaged one could lack keys, which would then be deleted.
async fn open_original(base: &Backup, client: &Client) -> Result<(Keys, Position), BackupError> {
    let (observation, diagnosis) = compared(client).await;
    let (member, id) = source(&base.cluster, &observation, &diagnosis, None)?;
    let keys = client.keys(member, id).await?;
    let position = keys.position().await?;
    check("original", base, position, (id != base.cluster_id).then_some("is another cluster"))?;
    Ok((keys, position))
}

async fn open_restored(base: &Backup, client: &Client) -> Result<(Keys, Position), BackupError> {
    let observation = client.observe(Depth::Status).await;
    let policy = DiagnosisPolicy::default();
    let diagnosis = diagnose(&observation, &History::default(), &policy, SystemClock.now());
    let member = diagnosis.members.iter().find(|member| member.is_healthy_voter());
    let Some((member, id)) = member.zip(diagnosis.cluster_id) else {
        let reason = format!("no member is healthy in the restored cluster\n{diagnosis}");
        return Err(Distrust::Transient.of(&base.cluster, reason));
    };
    let keys = client.keys(&member.name, id).await?;
    let position = keys.position().await?;
    let problem = if id == base.cluster_id {
        Some(
            "reports the same cluster id as the original etcd, although a restore creates a new \
             id, so this program may be connected to the original etcd twice; before you try \
             again, check that the kubeconfig context and the etcd pods' DNS names for the \
             destination do not lead to the source",
        )
    } else if base.openshift_id.is_some() && openshift_id(client).await? != base.openshift_id {
        Some("belongs to another OpenShift cluster")
    } else {
        None
    };
    check("restored", base, position, problem)?;
    Ok((keys, position))
}

fn check(
    role: &'static str,
    base: &Backup,
    position: Position,
    problem: Option<&'static str>,
) -> Result<(), BackupError> {
    let has_lost = position.revision < base.revision
        || base.born.is_some_and(|born| position.born != Some(born));
    let loss = if role == "restored" {
        "does not have the data of the backup (it has a lower revision, or a different history), \
         and a retry does not load them again, so undo the move (repeat its command with the \
         option `undo`) and start a new one; this step never writes to the original etcd"
    } else {
        "does not have the data of the backup: its revision is lower than that of the backup, or \
         it has a different history"
    };
    match problem.or_else(|| has_lost.then_some(loss)) {
        Some(problem) => Err(BackupError::OtherHistory { role, problem }),
        None => Ok(()),
    }
}
