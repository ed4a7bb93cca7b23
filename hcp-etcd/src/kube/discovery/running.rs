//! Asks the running pods of a `StatefulSet` for the members that its template does not show.

use futures_util::future::join_all;

use super::HostedEtcd;
use crate::health::{ListedMember, MemberObservation, Observation, ProbeErrorKind};
use crate::kube::layout::names_pod;
use crate::recovery::Depth;
use crate::topology::{EtcdUrl, Topology, TopologyMember};

impl HostedEtcd {
    /// Returns one member for each pod. One pod must answer. An error is the problem.
    pub(super) async fn ask_pods(&self, guesses: Vec<Topology>) -> Result<Topology, String> {
        let clients: Result<Vec<_>, _> = guesses.into_iter().map(|it| self.client_of(it)).collect();
        let clients = clients.map_err(|error| error.to_string())?;
        let answers = join_all(clients.iter().map(|it| Box::pin(it.observe(Depth::Status)))).await;
        answers.iter().find_map(topology_of).ok_or_else(|| {
            let members = answers.iter().flat_map(|answer| &answer.members);
            let errors = members.filter_map(|it| Some((&it.name, it.member_list.as_ref().err()?)));
            // All guesses but one are expected to have the wrong name.
            match errors.min_by_key(|(_, error)| error.kind == ProbeErrorKind::ServerNameMismatch) {
                Some((pod, error)) => {
                    format!("no pod returns the etcd member list; {pod}: {error}")
                }
                None => {
                    "etcd's member list does not match the pods; compare `etcdctl member list` \
                     with the pods of the StatefulSet, and look for invalid or duplicate peer URLs"
                        .to_owned()
                }
            }
        })
    }
}

/// Gives each pod the peer URL from the most recent member list.
fn topology_of(seen: &Observation) -> Option<Topology> {
    let lists = seen.members.iter().filter_map(|it| Some((it, it.member_list.as_ref().ok()?)));
    let (_, list) = lists.max_by_key(|(it, _)| {
        (it.read.is_ok(), it.status.as_ref().ok().map(|it| it.applied_index))
    })?;
    let scheme = if list.iter().find_map(peer_url)?.is_tls() { "https" } else { "http" };
    let members = seen.topology.members().iter().zip(&seen.members).map(|(guess, pod)| {
        // A pod that is not in etcd's member list stays in the topology, so that a diagnosis names the pod.
        let nowhere = || format!("{scheme}://{}.invalid:2380", pod.name).parse().ok();
        let url = entry_of(pod, list).and_then(peer_url).or_else(nowhere)?;
        Some(TopologyMember::new(guess.name.clone(), guess.client_url.clone(), url))
    });
    Topology::new(members.collect::<Option<Vec<_>>>()?).ok()
}

fn entry_of<'a>(pod: &MemberObservation, list: &'a [ListedMember]) -> Option<&'a ListedMember> {
    let name = pod.name.as_str();
    let id = pod.status.as_ref().ok().map(|status| status.member_id);
    let has_name = |it: &&ListedMember| {
        it.name == name || peer_url(it).is_some_and(|url| names_pod(&url, name))
    };
    list.iter().find(has_name).or_else(|| list.iter().find(|it| Some(it.id) == id))
}

fn peer_url(member: &ListedMember) -> Option<EtcdUrl> {
    member.peer_urls.first()?.parse().ok()
}
