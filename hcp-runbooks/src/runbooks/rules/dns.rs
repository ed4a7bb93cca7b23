//! Lets external DNS create the cluster's names without waiting for its cache to expire.
//!
//! No run can read the zone. So the first restart comes when the old owner has had the time to
//! delete its records, and more follow for as long as no node arrives.

use hcp_core::jiff::SignedDuration;

use super::addresses::managed_names;
use crate::runbooks::data::decision::{Decision, Probe, SideReader, if_answered, wait};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::view::addresses::{DnsCache, ExternalDns};
use crate::runbooks::data::view::roots::Cluster;

/// The time that one update of the zone takes.
const UPDATE: SignedDuration = SignedDuration::from_secs(10);
/// The pause between two restarts. Each reads the whole zone, and providers limit such requests.
const REPEAT: SignedDuration = SignedDuration::from_mins(3);

/// Returns the cache of this side's external DNS, if that looks after names of the cluster.
pub(crate) fn cache(reader: SideReader<'_>, cluster: &Cluster) -> Decision<Option<DnsCache>> {
    if managed_names(reader, cluster)?.is_empty() {
        return Ok(None);
    }
    Ok(match reader.external_dns()? {
        ExternalDns::Installed { cache, .. } => *cache,
        ExternalDns::Absent | ExternalDns::Hidden => None,
    })
}

/// Empties the cache on `site` after the routes of `old` have gone. If the run may not do that, it
/// waits with the command, unless it `expects_nodes` no longer.
pub(crate) fn refresh(
    reader: SideReader<'_>,
    old: SideReader<'_>,
    expects_nodes: bool,
) -> Decision {
    // An etcd that does not answer has its own guard.
    let Some(live) = if_answered(reader.live_nodes())? else { return Ok(()) };
    let Some(cluster) = reader.cluster()? else { return Ok(()) };
    let Some(own) = cache(reader, cluster)? else { return Ok(()) };
    let nodes_use_names =
        !cluster.addresses.is_private && cluster.addresses.of_node_ports.is_empty();
    if nodes_use_names && !live.is_empty() {
        return Ok(());
    }
    let lacks_nodes = expects_nodes && nodes_use_names && !reader.known_nodes()?.is_empty();
    let delay =
        if_answered(cache(old, cluster))?.flatten().map(|old| old.interval.min(REPEAT) + UPDATE);
    let gone = reader.listening_since()?.unwrap_or(reader.now) + delay.unwrap_or_default();
    if reader.now < gone {
        return wait(Wait::OldRecordsRemain);
    }
    let is_fresh = own.emptied.is_some_and(|emptied| {
        emptied >= gone && (!lacks_nodes || reader.now.duration_since(emptied) < REPEAT)
    });
    let is_done = is_fresh
        || (reader.probe(Probe::MayRestartDns)?
            && if_answered(reader.apply(Effect::RestartDns))?.is_some());
    if is_done || !lacks_nodes { Ok(()) } else { wait(Wait::DnsCached { side: reader.side }) }
}
