//! Compares the members of etcd with a backup.

use hcp_etcd::backup::Backup;

use super::{backups, placement};
use crate::runbooks::data::decision::{Decision, SideReader};
use crate::runbooks::data::reason::Unplaced;
use crate::runbooks::data::view::survivors::{MemberData, Survivors};

/// Returns the data that can be seen without a pod on the volumes, and the newest good backup.
pub(crate) fn find(reader: SideReader<'_>) -> Decision<Survivors> {
    compared_with(reader, backups::history(reader)?.good_backup(backups::scope(reader)?))
}

pub(crate) fn compared_with(
    reader: SideReader<'_>,
    backup: Option<&Backup>,
) -> Decision<Survivors> {
    Ok(Survivors::read(reader.etcd()?, backup, &backups::history(reader)?))
}

/// Marks the members whose volumes no pod could mount, so that nobody waits for their readers.
pub(crate) fn skip_lost_volumes(reader: SideReader<'_>, found: &mut Survivors) -> Decision {
    let unplaced = placement::unplaced_members(reader)?;
    let etcd = reader.workloads()?.etcd_workload();
    for member in found.members.iter_mut().filter(|member| member.data == MemberData::Unread) {
        let pod = etcd.and_then(|etcd| etcd.pod(&member.name));
        let silent = placement::silent_nodes(reader, pod.as_slice())?.pop();
        let lost = unplaced.iter().find(|(name, cause)| {
            *name == member.name && matches!(cause, Unplaced::VolumeLost { .. })
        });
        let silent = silent.map(|(node, _)| format!("its node {node} does not answer"));
        if let Some(cause) = silent.or_else(|| lost.map(|(_, cause)| cause.to_string())) {
            member.data = MemberData::Unreadable { cause };
        }
    }
    Ok(())
}
