//! The hosts of the platform Agent: brings them to a side and takes them from one, so that none is
//! unbound or installed again. On other platforms, these rules read nothing and do nothing.

use super::machines::set_pause;
use super::sides::Sides;
use crate::runbooks::data::decision::{
    Decision, Probe, SideReader, all_of, refuse, refuse_each, wait,
};
use crate::runbooks::data::effect::{Effect, Removal, joined};
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::hosts::{Agent, Hosts};
use crate::runbooks::data::view::machines::{COPY_PAUSE, CapiObject};
use crate::runbooks::data::view::object::{Object as _, ObjectId, ids};

/// Returns the namespace of the Agents, as the `HostedCluster` on this side names it.
pub(crate) fn namespace(reader: SideReader<'_>) -> Decision<Option<&str>> {
    Ok(reader.cluster()?.and_then(|cluster| cluster.node_home.agent_namespace()))
}

fn visible<'a>(reader: SideReader<'a>, namespace: &str) -> Decision<&'a Hosts> {
    let hosts = reader.hosts(namespace)?;
    if hosts.are_hidden {
        let denied = "list agents, infraenvs, nmstateconfigs, baremetalhosts, secrets".to_owned();
        let namespaces = namespace.to_owned();
        return refuse(Refusal::Permissions { side: reader.side, denied, namespaces });
    }
    Ok(hosts)
}

fn bound<'a>(reader: SideReader<'_>, hosts: &'a Hosts) -> Vec<&'a Agent> {
    let plane = &reader.location().namespace;
    hosts.agents.iter().filter(|agent| agent.bound_to.as_ref() == Some(plane)).collect()
}

/// Returns the Agents of the cluster, and all that they need. Those that are hidden are left out.
pub(crate) fn moving(reader: SideReader<'_>) -> Decision<Vec<ObjectId>> {
    let Some(namespace) = namespace(reader)? else { return Ok(Vec::new()) };
    let hosts = reader.hosts(namespace)?;
    Ok(hosts.with_needs(&bound(reader, hosts)))
}

/// Returns the objects that the destination still lacks. Other clusters may share the rest.
pub(crate) fn missing(Sides { source, destination, .. }: Sides<'_>) -> Decision<Vec<ObjectId>> {
    let Some(namespace) = namespace(source)? else { return Ok(Vec::new()) };
    let present = visible(destination, namespace)?;
    let mut missing = moving(source)?;
    missing.retain(|id| !present.all().any(|found| found.id.is(id.kind(), &id.name)));
    Ok(missing)
}

pub(crate) fn copy(sides: Sides<'_>) -> Decision {
    sides.destination.apply(Effect::CopyHosts(missing(sides)?))
}

/// Refuses if the namespace of the Agents is missing. The operator would refuse the cluster.
pub(crate) fn have_namespace(Sides { source, destination, .. }: Sides<'_>) -> Decision {
    let Some(name) = namespace(source)? else { return Ok(()) };
    if !destination.probe(Probe::HasNamespace(name.to_owned()))? {
        return refuse(Refusal::NoAgentNamespace { agents: name.to_owned() });
    }
    visible(destination, name).map(drop)
}

/// Refuses if two sides would control a host, or if the destination could not find one again.
pub(crate) fn can_move(sides: Sides<'_>) -> Decision {
    let Sides { source, destination, run, .. } = sides;
    let Some(namespace) = namespace(source)? else { return Ok(()) };
    let hosts = visible(source, namespace)?;
    let agents = bound(source, hosts);
    let metal = hosts.metal_of(&agents);
    let attached = metal.iter().filter(|host| host.is_attached);
    let unknown = without_agent(source, namespace, source.machines()?)?;
    let own = [ids(agents), ids(metal.iter().copied())].concat();
    let taken = visible(destination, namespace)?
        .all()
        .filter(|found| !found.is_of(run) && own.iter().any(|id| found.id.is(id.kind(), &id.name)));
    all_of([
        refuse_each(
            attached.map(|host| Refusal::HostAttached { host: format!("{:#}", host.id()) }),
        ),
        refuse_each(
            unknown
                .iter()
                .map(|machine| Refusal::AgentUnlabelled { machine: machine.id().name.clone() }),
        ),
        refuse_each(taken.map(|found| Refusal::HostTaken { host: format!("{:#}", found.id) })),
    ])
}

/// Returns the `AgentMachine`s that have had a host, and would not find its Agent on this side.
/// Their provider would take any free Agent, and install it.
pub(crate) fn without_agent<'a>(
    reader: SideReader<'_>,
    namespace: &str,
    machines: &'a [CapiObject],
) -> Decision<Vec<&'a CapiObject>> {
    let agents = bound(reader, visible(reader, namespace)?);
    let has_agent = |machine: &CapiObject| {
        let name = Some(&machine.id().name);
        agents.iter().any(|agent| agent.machine.as_ref() == name && !agent.meta.is_deleted)
    };
    Ok(machines.iter().filter(|machine| machine.has_host() && !has_agent(machine)).collect())
}

/// Waits until each paused machine on this side has its Agent.
pub(crate) fn have_arrived(reader: SideReader<'_>) -> Decision {
    let Some(namespace) = namespace(reader)? else { return Ok(()) };
    let mut lacking = without_agent(reader, namespace, reader.machines()?)?;
    lacking.retain(|machine| machine.paused_by.is_some());
    if lacking.is_empty() {
        return Ok(());
    }
    let machines = joined(lacking.iter().map(|machine| &machine.id().name));
    wait(Wait::AgentsMissing { machines })
}

/// Returns `true` if an Agent of the cluster was on this side before the run.
pub(crate) fn has_foreign_agent(
    reader: SideReader<'_>,
    namespace: &str,
    run: &str,
) -> Decision<bool> {
    Ok(bound(reader, visible(reader, namespace)?).iter().any(|agent| !agent.is_of(run)))
}

/// Lets no deletion on this side reach the hosts or their Nodes.
pub(crate) fn protect(reader: SideReader<'_>, namespace: Option<&str>) -> Decision {
    let Some(namespace) = namespace else { return Ok(()) };
    let hosts = visible(reader, namespace)?;
    let agents = bound(reader, hosts);
    let open = [
        ids(reader.cluster_deployments()?.iter().filter(|found| !found.is_preserved)),
        ids(agents.iter().copied().filter(|agent| !agent.is_protected)),
    ];
    reader.enforce(&Effect::ProtectHosts(open.concat()))?;
    let attached = hosts.metal_of(&agents).into_iter().filter(|host| host.is_attached);
    reader.apply(Effect::ProtectHosts(ids(attached)))?;
    // The provider obeys only this annotation, on its own objects.
    let of_provider = reader
        .machines()?
        .iter()
        .filter(|object| matches!(object.id().kind(), "AgentCluster" | "AgentMachine"));
    set_pause(reader, of_provider, Some(COPY_PAUSE))
}

/// Takes the hosts from a side. They go on running, and keep their Nodes.
///
/// This deletes the Agents before their `ClusterDeployment`, whose deletion would unbind them. Their
/// finalizers run, so the Assisted Service removes the hosts from its database and can adopt them again.
pub(crate) fn release(reader: SideReader<'_>, namespace: Option<&str>) -> Decision {
    protect(reader, namespace)?;
    let Some(namespace) = namespace else { return Ok(()) };
    let hosts = visible(reader, namespace)?;
    let agents = bound(reader, hosts);
    let metal = hosts.metal_of(&agents);
    if let Some(host) = metal.iter().find(|host| host.is_attached) {
        return wait(Wait::HostMustDetach { side: reader.side, host: format!("{:#}", host.id()) });
    }
    let owned = hosts.secrets.iter().filter(|secret| {
        secret.owners.iter().any(|owner| metal.iter().any(|host| host.id().uid == owner.uid))
    });
    let kept = ids(owned);
    reader.enforce(&Effect::ForgetHosts(Removal { objects: ids(metal), kept }))?;
    reader.apply(Effect::Delete(ids(agents
        .iter()
        .copied()
        .filter(|agent| !agent.meta.is_deleted))))?;
    if agents.is_empty() {
        return Ok(());
    }
    let agents = joined(agents.iter().map(|agent| &agent.id().name));
    wait(Wait::AgentsRemain { side: reader.side, agents })
}

/// Deletes what this run has created for the Agents, unless the hosts of another cluster need it.
pub(crate) fn remove_copies(
    reader: SideReader<'_>,
    namespace: Option<&str>,
    run: &str,
) -> Decision {
    let Some(namespace) = namespace else { return Ok(()) };
    let hosts = visible(reader, namespace)?;
    // The deletion of an InfraEnv takes its Agents with it, and a host may be booting from it.
    if !hosts.agents.is_empty() || !hosts.metal.is_empty() {
        return Ok(());
    }
    reader
        .apply(Effect::Delete(ids(hosts.all().filter(|copy| copy.is_of(run) && !copy.is_deleted))))
}
