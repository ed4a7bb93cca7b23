//! [`ClusterVersions`]: the version skew of a whole cluster.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;

use super::check::{SkewRule, check_skew};
use super::component::Component;
use super::skew::oldest_kubelet;
use crate::{Finding, JsonPath, Printable, Report, Severity};

/// The versions of the API servers, the kubelets and kube-proxy of any Kubernetes cluster.
///
/// ```
/// use hcp_core::version::ClusterVersions;
///
/// let mut versions = ClusterVersions::default();
/// versions.api_servers.insert("master-0".into(), "v1.31.2".into());
/// versions.kubelets.insert("worker-0".into(), "v1.28.9".into());
/// assert!(versions.check(None).is_allowed());
/// assert!(!versions.check(Some("1.32")).is_allowed());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ClusterVersions {
    /// The version or the image of each API server, by its name.
    pub api_servers: BTreeMap<String, String>,
    /// The version of each kubelet, by its node.
    pub kubelets: BTreeMap<String, String>,
    /// The version or the image of each kube-proxy, by its node.
    pub kube_proxies: BTreeMap<String, String>,
}

impl ClusterVersions {
    /// Adds a Node, a Pod of `kube-system`, or the output of `kubectl version -o json`. Other objects have no version.
    pub fn add(&mut self, object: &Value) {
        let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str);
        let name = text("/metadata/name").unwrap_or_default().to_owned();
        if let Some(version) = text("/serverVersion/gitVersion") {
            self.api_servers.insert("of the kubeconfig".to_owned(), version.to_owned());
        } else if object["kind"] == "Node" {
            self.kubelets.insert(
                name,
                text("/status/nodeInfo/kubeletVersion").unwrap_or_default().to_owned(),
            );
        } else if object["kind"] == "Pod"
            // Other namespaces may have the API servers of hosted clusters.
            && text("/metadata/namespace") == Some("kube-system")
            && !matches!(text("/status/phase"), Some("Succeeded" | "Failed"))
        {
            for container in object["spec"]["containers"].as_array().into_iter().flatten() {
                let image = container["image"].as_str().unwrap_or_default().to_owned();
                match (container["name"].as_str(), text("/spec/nodeName")) {
                    (Some("kube-apiserver"), _) => self.api_servers.insert(name.clone(), image),
                    (Some("kube-proxy"), Some(node)) => {
                        self.kube_proxies.insert(node.to_owned(), image)
                    }
                    _ => None,
                };
            }
        }
    }

    /// Reads the versions of a running cluster. Without the permission to list the pods of
    /// `kube-system`, it knows only the API server that answers, and no kube-proxy.
    ///
    /// # Errors
    /// A request has failed. The permission `list` for `nodes` is required.
    #[cfg(feature = "kube")]
    pub async fn read(client: &kube::Client) -> Result<Self, kube::Error> {
        use k8s_openapi::api::core::v1::{Node, Pod};
        use kube::api::{Api, ListParams};
        use serde_json::json;

        let (mut versions, all) = (Self::default(), ListParams::default());
        versions.add(&json!({ "serverVersion": client.apiserver_version().await? }));
        let mut add = |object: Value| versions.add(&object);
        let nodes = Api::<Node>::all(client.clone());
        crate::list_within(&nodes, &all, usize::MAX, |node| {
            add(json!(node));
            None
        })
        .await?;
        let pods = Api::<Pod>::namespaced(client.clone(), "kube-system");
        let listed = crate::list_within(&pods, &all, usize::MAX, |pod| {
            add(json!(pod));
            None
        });
        match listed.await {
            Err(error) if !crate::kube_error::is_forbidden(&error) => Err(error),
            _ => Ok(versions),
        }
    }

    /// Checks the version skew policy of Kubernetes. With a `target`, it also checks that the API
    /// servers may get that version next. A version that is needed and unknown is a refusal.
    pub fn check(&self, target: Option<&str>) -> Report<SkewRule> {
        let mut findings = Vec::new();
        let servers = known("API server", &self.api_servers, Severity::Warning, &mut findings);
        let kubelets = known("kubelet", &self.kubelets, Severity::Refusal, &mut findings);
        let proxies = known("kube-proxy", &self.kube_proxies, Severity::Warning, &mut findings);
        let minor = |server: &&Component| server.kubernetes_minor();
        let ends = servers.values().min_by_key(minor).zip(servers.values().max_by_key(minor));
        let mut refuse = |rule| findings.push(Finding::refusal(JsonPath::root(), rule));
        let Some((oldest, newest)) = ends.filter(|_| !self.kubelets.is_empty()) else {
            refuse(SkewRule::ComponentMissing {
                component: if ends.is_some() { "node" } else { "API server" },
            });
            return findings.into();
        };
        if newest.kubernetes_minor() > oldest.kubernetes_minor() + 1 {
            refuse(SkewRule::ServersApart {
                oldest: oldest.text.clone(),
                newest: newest.text.clone(),
            });
        }
        let mut planes = vec![oldest.text.clone(), newest.text.clone()];
        match target.map(Component::read) {
            Some(Err(cause)) => refuse(SkewRule::VersionUnknown { cause }),
            Some(Ok(target)) => {
                let reachable = newest.kubernetes_minor()..=oldest.kubernetes_minor() + 1;
                if !reachable.contains(&target.kubernetes_minor()) {
                    let next = target.name_of(oldest.kubernetes_minor() + 1);
                    refuse(SkewRule::TargetOutOfReach { target: target.text.clone(), next });
                }
                planes.push(target.text);
            }
            None => {}
        }
        for (component, versions) in [("kubelet", &kubelets), ("kube-proxy", &proxies)] {
            for (version, nodes) in grouped(versions.iter().map(|(node, it)| (*node, &*it.text))) {
                let all = planes.iter().flat_map(|plane| check_skew(plane, version).findings);
                let worst = all.max_by_key(|finding| finding.severity);
                findings.extend(worst.map(|finding| finding.of(named(component, &nodes))));
            }
        }
        for (node, proxy) in &proxies {
            let Some(kubelet) = kubelets.get(node) else { continue };
            let minors = [proxy, kubelet].map(Component::kubernetes_minor);
            if minors[0].min(minors[1]) < oldest_kubelet(minors[0].max(minors[1])) {
                let rule = SkewRule::ProxyApart {
                    proxy: proxy.text.clone(),
                    kubelet: kubelet.text.clone(),
                };
                findings.push(
                    Finding::refusal(JsonPath::root(), rule).of(named("kube-proxy", &[node])),
                );
            }
        }
        let count =
            self.kubelets.keys().filter(|node| !self.kube_proxies.contains_key(*node)).count();
        if count > 0 {
            findings.push(Finding::notice(JsonPath::root(), SkewRule::ProxyUnknown { count }));
        }
        findings.into()
    }
}

/// Returns the versions that can be read, and names the others.
fn known<'a>(
    component: &str,
    texts: &'a BTreeMap<String, String>,
    severity: Severity,
    findings: &mut Vec<Finding<SkewRule>>,
) -> BTreeMap<&'a str, Component> {
    let (mut known, mut unknown) = (BTreeMap::new(), Vec::new());
    for (name, text) in texts {
        match Component::read(text) {
            Ok(version) => known.extend([(&**name, version)]),
            Err(cause) => unknown.push((&**name, cause)),
        }
    }
    for (cause, names) in grouped(unknown.into_iter()) {
        let finding = Finding::new(severity, JsonPath::root(), SkewRule::VersionUnknown { cause });
        findings.push(finding.of(named(component, &names)));
    }
    known
}

fn grouped<'a, 'b>(
    pairs: impl Iterator<Item = (&'a str, &'b str)>,
) -> BTreeMap<&'b str, Vec<&'a str>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    pairs.for_each(|(name, key)| groups.entry(key).or_default().push(name));
    groups
}

fn named(component: &str, names: &[&str]) -> String {
    format!("{component} {}", Printable::new(&names.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rule as _;

    #[test]
    fn each_component_is_compared_with_all_api_servers_and_the_target() {
        let numbered = |minors: &[&str]| {
            (0..).zip(minors).map(|(n, minor)| (format!("n{n}"), format!("v1.{minor}"))).collect()
        };
        for (servers, kubelets, proxies, target, refusals) in [
            (&["31.2", "30.1"][..], &["30.1", "28.1"][..], &["30.1"][..], None, &[][..]),
            (&["31.2", "30.1"], &["31.2"], &[], None, &["skew-nodes-ahead"]),
            (&["31.2", "30.1"], &["27.1"], &[], None, &["skew-nodes-too-old"]),
            (&["31.2", "29.1"], &["29.1"], &[], None, &["skew-api-servers-apart"]),
            (&["31.2"], &["29.1"], &["28.1"], Some("1.32"), &["skew-nodes-too-old"]),
            (
                &["31.2"],
                &["31.1"],
                &["27.1"],
                None,
                &["skew-nodes-too-old", "skew-kube-proxy-apart"],
            ),
            (&["31.2"], &["31.1"], &[], Some("1.32"), &[]),
            (&["31.2"], &["31.1"], &[], Some("1.33"), &["skew-target-out-of-reach"]),
            (&["31.2", "30.1"], &["30.1"], &[], Some("1.32"), &["skew-target-out-of-reach"]),
            (&["31.2"], &["30.1"], &[], Some("1.30"), &["skew-target-out-of-reach"]),
            (&["31.2"], &["x"], &["x"], Some("next"), &["skew-version-unknown"; 2]),
            (&[], &["31.1"], &[], None, &["skew-component-missing"]),
            (&["31.2"], &[], &[], None, &["skew-component-missing"]),
        ] {
            let versions = ClusterVersions {
                api_servers: numbered(servers),
                kubelets: numbered(kubelets),
                kube_proxies: numbered(proxies),
            };
            let report = versions.check(target);
            let found = report.findings.iter().filter(|it| it.severity == Severity::Refusal);
            assert_eq!(found.map(|it| it.rule.id()).collect::<Vec<_>>(), refusals, "{report}");
        }
    }
}
