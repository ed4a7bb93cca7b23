//! [`Rules`]: finds rules without a cluster, and clusters without a backup rule.

use kube::ResourceExt as _;
use kube::core::{Selector, SelectorExt as _};

use super::notice::StatusNotice;
use super::observation::ClusterObservation;
use crate::config::Config;
use crate::status::cluster::Cluster;

/// The selectors of a configuration, by the key of their list.
#[derive(Default)]
pub(crate) struct Rules(Vec<(&'static str, Vec<Selector>)>);

impl Rules {
    pub(crate) fn of(config: &Config) -> Self {
        Self(vec![
            ("repairs", config.repairs.iter().map(|rule| rule.selector.clone()).collect()),
            ("backups", config.backups.iter().map(|rule| rule.selector.clone()).collect()),
            ("node_pools", config.node_pools.iter().map(|rule| rule.selector.clone()).collect()),
        ])
    }

    /// Returns `true` if there are backup rules, and none matches this cluster.
    pub(crate) fn miss_backup(
        &self,
        ClusterObservation { cluster, .. }: &ClusterObservation,
    ) -> bool {
        self.0.iter().any(|(key, rules)| {
            *key == "backups"
                && !rules.is_empty()
                && !rules.iter().any(|rule| rule.matches(cluster.labels()))
                && Cluster::of(cluster).has_etcd
        })
    }

    /// Names each rule that is the first match of no cluster.
    pub(crate) fn unused(&self, clusters: &[ClusterObservation]) -> Vec<StatusNotice> {
        let unused = self.0.iter().flat_map(|(key, rules)| {
            let first = |seen: &ClusterObservation| {
                rules.iter().position(|rule| rule.matches(seen.cluster.labels()))
            };
            let is_unused = move |index| clusters.iter().all(|seen| first(seen) != Some(index));
            rules.iter().enumerate().filter(move |(index, _)| is_unused(*index)).map(
                move |(index, rule)| {
                    format!("the rule {key}[{index}], with the selector {{{rule}}}, applies to no cluster")
                },
            )
        });
        unused.map(|text| StatusNotice::new("unused-rule", &text)).collect()
    }
}
