//! Compares the members of etcd with the newest backup.

use super::backups;
use crate::runbooks::decision::{Decision, Site};
use crate::runbooks::view::survivors::Survivors;

/// Returns the data that can be seen without a pod on the volumes.
pub(crate) fn find(site: Site<'_>) -> Decision<Survivors> {
    let id = site.cluster()?.and_then(|cluster| cluster.openshift_id.as_deref());
    // The backup of an etcd that has lost its data has no id.
    let backup =
        site.backups()?.iter().find(|backup| id.is_none() || backup.openshift_id.as_deref() == id);
    let flawed = backups::in_doubt(site, backup)?.into_iter().cloned().collect();
    Ok(Survivors::read(site.etcd()?, backup, flawed))
}
