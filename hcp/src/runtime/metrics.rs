//! The metrics of the status page. They share the label `hosted_cluster` with those of etcd and of the backups.

use std::fmt;
use std::sync::Arc;

use hcp_etcd::{Clock as _, SystemClock};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType::Gauge;

use super::board::Board;

pub(super) struct StatusMetrics(pub(super) Arc<Board>);

impl Collector for StatusMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let fleet = self.0.fleet(SystemClock.now());
        let clusters = fleet
            .clusters
            .iter()
            .map(|status| (&*status.cluster, &*status.control_plane_namespace, &status.problems));
        let all = clusters.chain([("", "", &fleet.problems)]);

        let help =
            "The number of problems on the status page. Those of the process have no cluster.";
        let mut family = encoder.encode_descriptor("attention", help, None, Gauge)?;
        for (cluster, plane, problems) in all.clone() {
            family
                .encode_family(&[("cluster", cluster), ("hosted_cluster", plane)])?
                .encode_gauge(&problems.len())?;
        }

        let help = "The number of problems for each reason that has any.";
        let mut family = encoder.encode_descriptor("problems", help, None, Gauge)?;
        for (cluster, plane, problems) in all {
            for alike in problems.chunk_by(|a, b| a.reason == b.reason) {
                let (reason, severity) = (alike[0].reason.name(), alike[0].severity.name());
                let labels = [
                    ("cluster", cluster),
                    ("hosted_cluster", plane),
                    ("reason", reason),
                    ("severity", severity),
                ];
                family.encode_family(&labels)?.encode_gauge(&alike.len())?;
            }
        }

        let help = "1 if the objects or their conditions may be out of date.";
        encoder
            .encode_descriptor("stale", help, None, Gauge)?
            .encode_gauge(&i64::from(fleet.is_stale))
    }
}

impl fmt::Debug for StatusMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StatusMetrics")
    }
}
