//! [`ProtectorMetrics`]: the series of all protectors of a process.

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;

use super::problems::{ProblemReason, Protection};
use crate::EtcdMetrics;
use crate::metric_types::signed;

type Labels = Vec<(&'static str, String)>;

/// The metrics of protectors; cheap to clone. Register them once, and give them to each
/// [`Protector`](crate::backup::Protector::with_metrics).
///
/// ```
/// use hcp_etcd::backup::ProtectorMetrics;
/// use prometheus_client::registry::Registry;
///
/// let mut registry = Registry::default();
/// let metrics = ProtectorMetrics::register(&mut registry);
/// // for each cluster: protector.with_metrics(&metrics)
/// ```
#[derive(Debug, Clone)]
pub struct ProtectorMetrics {
    etcd: EtcdMetrics,
    problems: Family<Labels, Gauge>,
    ready: Family<Labels, Gauge>,
}

/// The series of one protector.
#[derive(Debug, Clone)]
pub(super) struct ClusterMetrics {
    problems: Family<Labels, Gauge>,
    ready: Family<Labels, Gauge>,
    labels: Labels,
}

impl ProtectorMetrics {
    /// Registers `hcp_problems`, `hcp_protector_ready`, `hcp_stale`, and the [`EtcdMetrics`] as
    /// `hcp_etcd_*`. The shipped alerts need these names, so give a registry without a prefix.
    pub fn register(registry: &mut Registry) -> Self {
        let etcd = EtcdMetrics::register(registry.sub_registry_with_prefix("hcp_etcd"));
        let all = Self { etcd, problems: Family::default(), ready: Family::default() };
        let help = "Current problems of a cluster, by reason; a reason without problems has no \
            series";
        registry.register("hcp_problems", help, all.problems.clone());
        let help = "1 while the continuous backup writes a cluster's changes to the backup store";
        registry.register("hcp_protector_ready", help, all.ready.clone());
        let help = "Always 0; its absence shows that this program is down";
        registry.register("hcp_stale", help, ConstGauge::new(0_i64));
        all
    }

    /// Returns the part that your own monitors and schedules can share.
    #[must_use]
    pub const fn etcd(&self) -> &EtcdMetrics {
        &self.etcd
    }

    pub(super) fn of_cluster(&self, cluster: &str, hosted_cluster: &str) -> ClusterMetrics {
        let labels = vec![("cluster", cluster.into()), ("hosted_cluster", hosted_cluster.into())];
        ClusterMetrics { problems: self.problems.clone(), ready: self.ready.clone(), labels }
    }
}

impl ClusterMetrics {
    pub(super) fn update(&self, before: &Protection, now: &Protection) {
        self.ready.get_or_create(&self.labels).set(now.is_ready.into());
        for problem in now.problems.iter().chain(&before.problems) {
            let labels = self.of_problem(problem.reason);
            let count = now.problems.iter().filter(|it| it.reason == problem.reason).count();
            if count == 0 {
                self.problems.remove(&labels);
            } else {
                self.problems.get_or_create(&labels).set(signed(count as u64));
            }
        }
    }

    pub(super) fn remove(&self, last: &Protection) {
        self.update(last, &Protection::default());
        self.ready.remove(&self.labels);
    }

    fn of_problem(&self, reason: ProblemReason) -> Labels {
        let mut labels = self.labels.clone();
        labels.extend([("reason", reason.id()), ("severity", reason.severity().to_owned())]);
        labels
    }
}
