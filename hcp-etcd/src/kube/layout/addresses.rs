//! The members that a `StatefulSet` declares, and the URLs of its pods. Pure.

use kube::ResourceExt as _;

use super::Layout;
use crate::topology::{EtcdUrl, Topology, TopologyMember};

const CLIENT_PORT: u16 = 2379;

impl Layout<'_> {
    /// Returns `true` if clients need TLS, or `None` if the template does not say.
    pub(in crate::kube) fn has_tls(&self) -> Option<bool> {
        self.client_port().map(|(is_tls, _)| is_tls)
    }

    /// Returns one member for each entry of `--initial-cluster`. An error is the problem.
    pub(in crate::kube) fn topology(&self) -> Result<Topology, String> {
        let members = self.initial_cluster().filter(|list| !list.contains('$'));
        let members = members.ok_or("has no readable --initial-cluster")?;
        // etcd skips empty entries, such as the last one of a loop in Helm.
        let entries = members.split(',').filter(|entry| !entry.is_empty());
        let members = entries.map(|entry| self.member(entry));
        Topology::new(members.collect::<Result<Vec<_>, _>>()?)
            .map_err(|error| format!("has unusable members: {error}"))
    }

    /// Returns the lists of URLs at which to ask the pods for their members. The lists differ in
    /// the name that a certificate must have. Each peer URL is a placeholder.
    pub(in crate::kube) fn guesses(&self) -> Vec<Topology> {
        let service = self.service().unwrap_or("pod");
        let long = format!("{service}.{}", self.set.namespace().unwrap_or_default());
        let domains =
            [&format!("{long}.svc"), &format!("{long}.svc.cluster.local"), &long, service];
        let guess = |domain: &str| {
            let members = self.pods().into_iter().map(|pod| {
                let url = self.client_url(&pod, &format!("{pod}.{domain}"));
                TopologyMember::parse(&pod, &url, &format!("http://{pod}.invalid:2380")).ok()
            });
            Topology::new(members.collect::<Option<Vec<_>>>()?).ok()
        };
        let mut guesses: Vec<_> = domains.into_iter().filter_map(guess).collect();
        guesses.dedup_by(|a, b| self.has_tls() == Some(false) || a.members() == b.members());
        guesses
    }

    /// Without the flag, a single etcd makes the list from its own name and peer URL.
    fn initial_cluster(&self) -> Option<String> {
        let settings = self.any_settings();
        if let Some(members) = settings.get("initial-cluster") {
            return Some(members.to_owned());
        }
        let peer_url = settings.get("initial-advertise-peer-urls")?;
        let is_alone = self.pods().len() == 1 && settings.environment.unread.is_empty();
        is_alone.then_some(format!("{}={peer_url}", settings.get("name")?))
    }

    fn member(&self, entry: &str) -> Result<TopologyMember, String> {
        let (name, peer_url) = entry.split_once('=').unwrap_or((entry, ""));
        if !self.pods().contains(&name.to_owned()) {
            return Err(format!(
                "has no pod {}, which --initial-cluster names",
                name.escape_debug()
            ));
        }
        let unusable = |error| format!("has unusable members: {error}");
        let peer: EtcdUrl = peer_url.parse().map_err(unusable)?;
        let member = TopologyMember::parse(name, &self.client_url(name, peer.host()), peer_url);
        Some(member.map_err(unusable)?)
            .filter(|member| names_pod(&member.client_url, name))
            .ok_or_else(|| {
                format!(
                    "has no client URL for the pod {name} in --advertise-client-urls, and no host \
                     in its --initial-cluster entry that begins with that name"
                )
            })
    }

    /// Returns the advertised URL with the pod's name, or else the client port of `host`.
    fn client_url(&self, pod: &str, host: &str) -> String {
        let (is_tls, port) = self.client_port().unwrap_or((true, None));
        let settings = self.settings(pod);
        let urls = settings.get("advertise-client-urls").unwrap_or_default().split(',');
        let mut urls = urls.filter_map(|url| url.parse::<EtcdUrl>().ok());
        if let Some(url) = urls.find(|url| url.is_tls() == is_tls && names_pod(url, pod)) {
            return url.to_string();
        }
        let mut ports = self.container.ports.iter().flatten();
        let named =
            ports.find(|port| port.name.as_ref().is_some_and(|name| name.contains("client")));
        let port = port.or_else(|| named?.container_port.try_into().ok()).unwrap_or(CLIENT_PORT);
        format!("{}://{host}:{port}", if is_tls { "https" } else { "http" })
    }

    /// Returns whether the client port has TLS, and its number. One URL with TLS rules out plain HTTP.
    fn client_port(&self) -> Option<(bool, Option<u16>)> {
        let settings = self.any_settings();
        // An advertised port may be the port of a Service.
        let lists = ["listen-client-urls", "advertise-client-urls"].map(|flag| settings.get(flag));
        let urls: Vec<_> = lists.iter().flatten().flat_map(|list| list.split(',')).collect();
        let port = |url: &str| url.trim_end_matches('/').rsplit(':').next()?.parse().ok();
        if let Some(url) = urls.iter().find(|url| url.starts_with("https://")) {
            return Some((true, port(url)));
        }
        let url = urls.iter().find(|url| url.starts_with("http://"))?;
        let has_unknown_scheme =
            |url: &&str| url.split(':').next().is_some_and(|it| it.contains('$'));
        (!urls.iter().any(has_unknown_scheme)).then(|| (false, port(url)))
    }
}

/// The route to a pod takes the pod's name from the host.
pub(in crate::kube) fn names_pod(url: &EtcdUrl, pod: &str) -> bool {
    url.host().split('.').next() == Some(pod)
}
