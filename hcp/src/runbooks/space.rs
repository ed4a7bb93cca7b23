//! Checks that a backup fits on the volumes of etcd, before anything is stopped.

use hcp_etcd::backup::Backup;
use hcp_etcd::health::MemberObservation;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::DynamicObject;
use kube::{Api, Client};

use super::{RunbookError, refused};

/// The size of the write-ahead log with which a restored member starts, in bytes.
const LOG: u64 = 64_000_000;

/// Returns the free space that a restore needs on each volume, in bytes: for the download, and for the data that are made of it.
pub(super) const fn needed_space(backup: &Backup) -> u64 {
    backup.size.saturating_mul(2).saturating_add(LOG)
}

/// Refuses if a volume is certainly too small. Data of earlier restores may also take space there, but cannot be seen from here.
pub(super) async fn refuse_small_volumes(
    client: &Client,
    namespace: &str,
    members: &[MemberObservation],
    backup: &Backup,
) -> Result<(), RunbookError> {
    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), namespace);
    let needed = needed_space(backup);
    for member in members {
        let name = format!("data-{}", member.name);
        let claim = claims.get_opt(&name).await.ok().flatten();
        let capacity = claim.and_then(|claim| claim.status?.capacity?.remove("storage"));
        let used = member.status.as_ref().map_or(0, |status| status.db_size);
        if let Some(capacity) = capacity.and_then(|capacity| bytes(&capacity.0))
            && capacity < used.saturating_add(needed)
        {
            let [capacity, used, needed] = [capacity, used, needed].map(|bytes| bytes / 1_000_000);
            return Err(refused(format!(
                "claim {namespace}/{name} has {capacity} MB, of which etcd uses {used} MB, and the backup needs {needed} MB more; enlarge it"
            )));
        }
    }
    Ok(())
}

/// Refuses if the new volumes that this `StatefulSet` asks for are too small.
pub(super) fn refuse_small_template(
    set: Option<&DynamicObject>,
    backup: &Backup,
) -> Result<(), RunbookError> {
    let size = "/spec/volumeClaimTemplates/0/spec/resources/requests/storage";
    let size = set.and_then(|set| set.data.pointer(size)?.as_str()).unwrap_or_default();
    if bytes(size).is_none_or(|size| size >= needed_space(backup)) {
        return Ok(());
    }
    Err(refused(format!(
        "the volumes of etcd on the destination would have {size}, and the backup needs {} MB; undo the move, then compact and defragment etcd",
        needed_space(backup) / 1_000_000
    )))
}

/// Returns the number of bytes in a quantity such as `8Gi`, or `None` if it is written in an unusual way.
fn bytes(quantity: &str) -> Option<u64> {
    let number = quantity.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = match quantity.strip_prefix(number)? {
        "" => 1,
        "Ki" => 1 << 10,
        "Mi" => 1 << 20,
        "Gi" => 1 << 30,
        "Ti" => 1 << 40,
        "k" => 1_000,
        "M" => 1_000_000,
        "G" => 1_000_000_000,
        "T" => 1_000_000_000_000,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_of_volumes_are_read_as_kubernetes_writes_them() {
        for (quantity, expected) in [
            ("8Gi", Some(8 << 30)),
            ("8589934592", Some(8 << 30)),
            ("10G", Some(10_000_000_000)),
            ("1.5Gi", None),
            ("8e9", None),
            ("99999999999Gi", None),
        ] {
            assert_eq!(bytes(quantity), expected, "{quantity}");
        }
    }
}
