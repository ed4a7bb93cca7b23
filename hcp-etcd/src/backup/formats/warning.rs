//! [`DataWarning`]: the facts about chosen data that a person must see before a restore.

use std::fmt;

use jiff::Timestamp;
use serde::Serialize;

use super::orphan::OrphanSnapshot;
use crate::backup::Moment;

/// A fact that may make a person choose other data. It prevents no restore.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "id", rename_all = "kebab-case")]
pub enum DataWarning {
    /// The store has later data than the chosen data.
    #[non_exhaustive]
    LaterData {
        /// The time of the latest data.
        time: Timestamp,
        /// Their revision.
        revision: u64,
        /// `true` if etcd has received these writes after it had lost its data.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        is_after_loss: bool,
    },
    /// An earlier restore has not taken the last good data, which the store still has.
    #[non_exhaustive]
    LeftByRestore {
        /// The start of that restore.
        began: Timestamp,
        /// The revision of the last good data.
        revision: u64,
    },
    /// The store no longer has the data of the last restore, and has no backup of the restored cluster.
    #[non_exhaustive]
    RestoredDataGone {
        /// The start of that restore.
        began: Timestamp,
    },
    /// etcd had later writes before the loss or the mass deletion, which no recording has.
    #[non_exhaustive]
    LastGoodNotStored {
        /// The last good revision.
        revision: u64,
    },
    /// No evidence shows that the data continue an earlier backup.
    #[non_exhaustive]
    Unproved {
        /// The id of that backup.
        backup: String,
        /// The end of the recording that continues that backup, if there is one.
        #[serde(skip)]
        recorded: Option<Moment>,
    },
    /// A member or an import has writes that the chosen data may lack, but does not count as a survivor.
    #[non_exhaustive]
    OtherData {
        /// The member, or the id of the import.
        holder: String,
        /// Its revision.
        revision: u64,
        /// The reason why its writes do not count.
        cause: Divergence,
    },
    /// A member, an import or the store could not be checked for newer data.
    #[non_exhaustive]
    NotCompared {
        /// The member, the id of the import, or the name of the cluster in the store.
        holder: String,
        /// The error.
        problem: String,
    },
    /// The permissions of a directory above the data directory keep the user of etcd out.
    #[non_exhaustive]
    ClosedDirectory {
        /// The directory.
        directory: String,
        /// The id of the user.
        user: u32,
    },
    /// No member in the data has the address of a member that gets the data.
    #[non_exhaustive]
    OtherCluster {
        /// The peer URLs in the data.
        peer_urls: Vec<String>,
    },
    /// A copy of etcd was recently backed up under the same name. The chosen data are those of the original.
    #[non_exhaustive]
    LivingCopy {
        /// The id of the copy's newest backup.
        backup: String,
        /// The time of that backup.
        time: Timestamp,
    },
    /// The named backup is that of a copy.
    #[non_exhaustive]
    OfCopy,
    /// `last-good` has gone back behind a loss, and also behind an earlier mass deletion.
    #[non_exhaustive]
    BeforeDeletion {
        /// The id of the last backup from before the loss.
        backup: String,
        /// The end of the recording that continues that backup, if there is one.
        time: Option<Timestamp>,
    },
    /// The old members still run, so the restore makes a copy.
    #[non_exhaustive]
    OldMembersRun {
        /// The peer URLs that answer.
        peer_urls: Vec<String>,
    },
    /// This host does not have the peer address of the member that gets the data.
    #[non_exhaustive]
    AddressElsewhere {
        /// The peer URL of that member.
        peer_url: String,
        /// The member whose address this host has instead. The restore then does not count.
        own_member: Option<String>,
    },
    /// A member in the data has several peer URLs, and keeps only the first URL.
    #[non_exhaustive]
    PeerUrlsDropped {
        /// The URLs that the restored cluster lacks.
        peer_urls: Vec<String>,
    },
    /// The store has a later snapshot than the chosen data, but that snapshot has no manifest.
    #[non_exhaustive]
    LaterSnapshot {
        /// The snapshot.
        snapshot: OrphanSnapshot,
    },
}

/// The reason why the writes of a member or of an import do not continue the chosen data.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Divergence {
    /// They belong to another history, as after a loss of data.
    Loss,
    /// They follow a mass deletion.
    MassDeletion,
    /// They follow another restore.
    Restore,
    /// No evidence says whether they continue the chosen data.
    Unproved,
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Loss => {
                "those writes belong to a history that has diverged from the data chosen for the \
                 restore, for example because etcd lost data and then accepted new writes"
            }
            Self::MassDeletion => {
                "those writes were made after most keys were deleted at once, \
                and this restore goes back to before that deletion; go on only to get the deleted \
                keys back at the cost of those writes (`etcd restore` keeps a member's old files in \
                member.old-N in its data directory)"
            }
            Self::Restore => {
                "those writes were made after an earlier restore of this etcd, and do \
                not build on the data chosen now; if you need them, stop, and restore a backup that \
                has them, by its id; to make such a backup of a stopped member, give its file \
                member/snap/db to `backup import`"
            }
            Self::Unproved => {
                "they may be later writes of this etcd, or come from a diverged \
                history, and the store cannot tell which; if you know that they are the right \
                data, restore them instead"
            }
        })
    }
}

fn write_before_deletion(
    f: &mut fmt::Formatter<'_>,
    backup: &str,
    time: Option<Timestamp>,
) -> fmt::Result {
    f.write_str(
        "the chosen data are from before a mass deletion, and lack all writes between that \
         deletion and the later loss of etcd's data; if the deletion was intended, choose ",
    )?;
    match time {
        Some(time) => write!(f, "the moment {time} instead"),
        None => write!(f, "the backup {} instead", backup.escape_debug()),
    }
}

fn write_unproved(
    f: &mut fmt::Formatter<'_>,
    backup: &str,
    recorded: Option<Moment>,
) -> fmt::Result {
    write!(
        f,
        "the chosen data may lack writes from backup {}, which is older, because the data that \
         this restore uses are not proved to build on it; restore {} instead only if etcd was \
         wiped or rolled back between the two, and then kept running",
        backup.escape_debug(),
        recorded.map_or_else(
            || "that older backup".to_owned(),
            |moment| format!("the end of its recording, the moment {moment},")
        )
    )
}

impl fmt::Display for DataWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LaterData { time, revision, is_after_loss: true } => write!(
                f,
                "etcd has received writes after it had lost its data, up to its new revision {revision} at {time:.3}; the chosen data lack these writes"
            ),
            Self::LaterData { time, revision, .. } => write!(
                f,
                "the backup store has later writes, up to revision {revision} at {time:.3}, which the chosen data lack"
            ),
            Self::LeftByRestore { began, revision } => write!(
                f,
                "the restore at {began:.0} has left out good data up to revision {revision}, which \
                 the backup store still has; if that was a mistake, run the restore command with \
                 the command-line option `anew` (start a new restore), and with the option `at` set \
                 to `last-good` (the newest data from before a data loss or mass deletion)"
            ),
            Self::RestoredDataGone { began } => write!(
                f,
                "the backup store has neither the backup that the earlier restore at {began:.0} \
                 used, nor any backup taken since; this restore therefore uses other data from \
                 before that time, and lacks all writes since"
            ),
            Self::LastGoodNotStored { revision } => write!(
                f,
                "etcd had good data up to revision {revision} before the data loss or mass deletion, \
                 but no continuous backup in the store reaches that revision, so the last of those \
                 writes are not restored"
            ),
            Self::Unproved { backup, recorded } => write_unproved(f, backup, *recorded),
            Self::OtherData { holder, revision, cause } => write!(
                f,
                "{} has other data than the chosen backup, up to revision {revision}, and these data are not restored: {cause}",
                holder.escape_debug()
            ),
            Self::LivingCopy { backup, time } => write!(
                f,
                "a copy of this etcd is backed up under the same name, last at {time:.0} (a copy is \
                 a second cluster that was restored beside the original); the chosen data are those \
                 of the original etcd; if the copy is now the production cluster, choose the backup \
                 {}",
                backup.escape_debug()
            ),
            Self::OfCopy => f.write_str(
                "the chosen backup is of a copy (a restored etcd that runs beside the original), and not of the original etcd",
            ),
            Self::BeforeDeletion { backup, time } => write_before_deletion(f, backup, *time),
            Self::OldMembersRun { peer_urls } => write!(
                f,
                "the old members still answer at {}, so this restore makes a COPY (a second cluster beside the old one); to move etcd to this host instead, stop the old members first, and then restore",
                peer_urls.join(", ").escape_debug()
            ),
            Self::AddressElsewhere { peer_url, own_member: Some(member) } => write!(
                f,
                "this is the host of {}, but the member to restore has the peer URL {peer_url}, \
                 which points to another host; a restore here still replaces the data in the given \
                 directory (the old files are kept in member.old-N), but does not count as a restore \
                 of that member; run this command on the host that the peer URL points to instead",
                member.escape_debug()
            ),
            Self::AddressElsewhere { peer_url, .. } => write!(
                f,
                "the member to restore has the peer URL {peer_url}, which does not point to an \
                 address of this host, so the members may never find each other; if the addresses \
                 are new, give all members with their new peer URLs as the initial cluster \
                 (NAME=PEER-URL,…)"
            ),
            Self::PeerUrlsDropped { peer_urls } => write!(
                f,
                "each restored member gets only one peer URL; to get {} back, run `etcdctl member update` afterwards",
                peer_urls.join(", ").escape_debug()
            ),
            Self::ClosedDirectory { directory, user } => write!(
                f,
                "user {user} lacks permission to enter {}, so etcd may not start; unless etcd gets its data through a mount, make that user the owner of the directory",
                directory.escape_debug()
            ),
            Self::OtherCluster { peer_urls } => write!(
                f,
                "this backup is from a DIFFERENT etcd cluster, with the members {}; unless you are \
                 moving that etcd here, check that you gave the right cluster name in the backup \
                 store, or restore the backup with the option `copy`, which makes a separate \
                 second cluster, and leaves the backup store unchanged",
                peer_urls.join(", ").escape_debug()
            ),
            Self::LaterSnapshot { snapshot } => write!(f, "newer data may exist: {snapshot}"),
            Self::NotCompared { holder, problem } => write!(
                f,
                "{} was not checked for newer data: {}",
                holder.escape_debug(),
                problem.replace(char::is_control, " ")
            ),
        }
    }
}
