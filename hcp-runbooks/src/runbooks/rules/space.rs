//! Checks that a backup fits on the volumes of etcd, before anything is stopped.

use hcp_etcd::backup::Backup;

use crate::quantity::bytes;
use crate::runbooks::data::decision::{Decision, SideReader, if_answered, refuse, refuse_each};
use crate::runbooks::data::reason::{Refusal, Remedy};

/// The size of one file of the write-ahead log, in bytes.
const LOG: u64 = 64_000_000;

/// Returns the free space that a restore needs on each volume, in bytes. etcd starts with two files of its log.
pub(crate) const fn needed_space(backup: &Backup) -> u64 {
    backup.size.saturating_add(2 * LOG)
}

/// Refuses if a volume is too small. If it cannot be measured, its claim must hold the old database
/// with a full log, too. A size that cannot be read passes.
pub(crate) fn fits_volumes(reader: SideReader<'_>, backup: &Backup) -> Decision {
    let Some(etcd) = if_answered(reader.etcd())? else { return Ok(()) };
    let Some(claims) = if_answered(reader.claims())? else { return Ok(()) };
    let disks = if_answered(reader.disks())?;
    let full = if_answered(reader.full_disks())?;
    let needed = needed_space(backup);
    refuse_each(etcd.members.iter().filter_map(|member| {
        let claim =
            claims.iter().find(|claim| claim.name.strip_prefix("data-") == Some(&member.name))?;
        let capacity = bytes(claim.capacity.as_ref()?)?;
        let disk = disks.into_iter().flatten().find(|disk| disk.member == member.name);
        if disk.is_none() && full.is_some_and(|full| full.contains(&member.name)) {
            let gibibytes = (capacity + 2 * needed).div_ceil(1 << 30);
            return Some(Refusal::DiskFull {
                side: reader.side,
                member: member.name.clone(),
                size: gibibytes,
            });
        }
        // A member that is down probably has as much data as the backup. The file system takes 3 %.
        let database = member.status.as_ref().map_or(backup.size, |status| status.db_size);
        let estimate = capacity.saturating_sub(database + 6 * LOG + capacity / 33);
        let free = disk.map_or(estimate, |disk| disk.free.min(capacity));
        let missing = needed.checked_sub(free).filter(|missing| *missing > 0)?;
        let remedy = if disk.is_some_and(|disk| disk.left_over >= missing) {
            Remedy::DeleteOldData(member.name.clone())
        } else {
            Remedy::EnlargeClaim((capacity + missing + missing / 10).div_ceil(1 << 30))
        };
        let [capacity, free, needed] = [capacity, free, needed].map(|bytes| bytes / 1_000_000);
        Some(Refusal::SmallVolume {
            side: reader.side,
            claim: claim.name.clone(),
            capacity,
            free,
            needed,
            remedy,
        })
    }))
}

/// Refuses if the new volumes that a copy of this side's etcd asks for are too small.
pub(crate) fn fits_template(reader: SideReader<'_>, backup: &Backup) -> Decision {
    let needed = needed_space(backup);
    match reader.workloads()?.etcd.as_ref().and_then(|set| set.volume_size.as_ref()) {
        Some(request) if bytes(request).is_some_and(|capacity| capacity < needed) => {
            refuse(Refusal::SmallTemplate { size: request.clone(), needed: needed / 1_000_000 })
        }
        _ => Ok(()),
    }
}
