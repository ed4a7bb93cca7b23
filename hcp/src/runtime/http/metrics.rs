//! The metrics of the status page. They share the label `hosted_cluster` with those of etcd and of the backups.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use hcp_etcd::{Clock as _, SystemClock};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType::Gauge;

use crate::runtime::tasks::board::Board;
use crate::status::FleetStatus;

pub(crate) struct StatusMetrics(pub(crate) Arc<Board>);

impl Collector for StatusMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let fleet = self.0.observe().judge(SystemClock.now());
        let clusters = fleet
            .clusters
            .iter()
            .map(|status| (&*status.cluster, &*status.control_plane_namespace, &status.problems));
        let all = clusters.chain([("", "", &fleet.problems)]);

        let help = "The number of problems on the status page. The label cluster is empty for problems of \
             this process or of the management cluster.";
        let mut family = encoder.encode_descriptor("attention", help, None, Gauge)?;
        for (cluster, plane, problems) in all.clone() {
            family
                .encode_family(&[("cluster", cluster), ("hosted_cluster", plane)])?
                .encode_gauge(&problems.len())?;
        }

        let help = "The number of problems by reason. Problems that are only effects of another \
            problem count too.";
        let mut family = encoder.encode_descriptor("problems", help, None, Gauge)?;
        for (cluster, plane, problems) in all {
            let reasons = problems.iter().flat_map(|problem| {
                let others = problem.includes.iter().map(|other| (*other, other.severity()));
                others.chain([(problem.reason, problem.severity)])
            });
            for ((reason, severity), number) in count(reasons) {
                let labels = [
                    ("cluster", cluster),
                    ("hosted_cluster", plane),
                    ("reason", reason.name()),
                    ("severity", severity.name()),
                ];
                family.encode_family(&labels)?.encode_gauge(&number)?;
            }
        }

        let help = "The number of clusters in which a check has no result. The label part names \
            the check, and the label cause says why.";
        let mut family = encoder.encode_descriptor("not_checked", help, None, Gauge)?;
        let gaps = fleet.clusters.iter().flat_map(|status| &status.not_checked);
        for ((part, cause), number) in count(gaps.map(|gap| (gap.part, gap.cause))) {
            let labels = [("part", part.names().0), ("cause", cause.names().0)];
            family.encode_family(&labels)?.encode_gauge(&number)?;
        }

        let recoveries = fleet.standby.iter().flat_map(|standby| &standby.clusters);
        let help = "1 if the last check found that the cluster could be recovered at this site.";
        let mut family = encoder.encode_descriptor("recovery_ready", help, None, Gauge)?;
        for found in recoveries.clone() {
            family
                .encode_family(&[("cluster", &*found.cluster)])?
                .encode_gauge(&i64::from(found.is_ready))?;
        }
        let help = "The age, at the last check, of the newest backed-up data from which the \
            cluster could be recovered at this site.";
        let mut family =
            encoder.encode_descriptor("recovery_data_lost_seconds", help, None, Gauge)?;
        for (cluster, seconds) in
            recoveries.filter_map(|found| Some((&*found.cluster, found.data_lost_seconds?)))
        {
            family.encode_family(&[("cluster", cluster)])?.encode_gauge(&seconds)?;
        }

        let help = "1 if the Kubernetes objects that this process reports on, or their conditions, \
            may be out of date.";
        encoder
            .encode_descriptor("stale", help, None, Gauge)?
            .encode_gauge(&i64::from(fleet.is_stale))?;
        encode_shared(&fleet, &mut encoder)?;
        encode_quiet(&fleet, &mut encoder)
    }
}

/// Writes the series by which one cause in many clusters raises one alert.
fn encode_shared(fleet: &FleetStatus, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let help = "The number of clusters with a problem that has this cause. Only causes that affect \
        several clusters are listed.";
    let mut family = encoder.encode_descriptor("shared_cause_clusters", help, None, Gauge)?;
    for shared in &fleet.shared {
        let labels = [("cause", &*shared.cause), ("severity", shared.worst.severity.name())];
        family.encode_family(&labels)?.encode_gauge(&shared.clusters.len())?;
    }
    let help = "1 if all of this cluster's problems with this reason have a cause that affects \
        other clusters too.";
    let mut family = encoder.encode_descriptor("problems_shared", help, None, Gauge)?;
    for status in &fleet.clusters {
        let mut reasons = BTreeMap::new();
        for problem in &status.problems {
            for reason in problem.includes.iter().chain([&problem.reason]) {
                *reasons.entry(reason.name()).or_insert(true) &= fleet.is_shared(problem);
            }
        }
        for (reason, _) in reasons.into_iter().filter(|(_, is_shared)| *is_shared) {
            let labels = [("cluster", &*status.cluster), ("reason", reason)];
            family.encode_family(&labels)?.encode_gauge(&1_i64)?;
        }
    }
    Ok(())
}

/// Writes the series of the things that raise no alert.
fn encode_quiet(fleet: &FleetStatus, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
    let help = "The number of problems that a user has accepted, so that they raise no alert. No \
        other metric counts them.";
    let mut family = encoder.encode_descriptor("problems_accepted", help, None, Gauge)?;
    for status in fleet.clusters.iter().filter(|status| !status.accepted.is_empty()) {
        family
            .encode_family(&[("cluster", &*status.cluster)])?
            .encode_gauge(&status.accepted.len())?;
    }
    let help = "The number of notices, such as clusters without a backup rule.";
    let mut family = encoder.encode_descriptor("notices", help, None, Gauge)?;
    let notices = fleet.clusters.iter().flat_map(|status| &status.notices).chain(&fleet.notices);
    for (id, number) in count(notices.map(|notice| &*notice.id)) {
        family.encode_family(&[("id", id)])?.encode_gauge(&number)?;
    }
    Ok(())
}

fn count<T: Ord>(items: impl Iterator<Item = T>) -> BTreeMap<T, usize> {
    let mut numbers = BTreeMap::new();
    for item in items {
        *numbers.entry(item).or_default() += 1;
    }
    numbers
}

impl fmt::Debug for StatusMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StatusMetrics")
    }
}
