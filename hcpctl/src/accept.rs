//! `hcpctl accept`

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use hcp::core::api::HostedCluster;
use hcp::etcd::{Clock as _, SystemClock};
use hcp::runtime::{Acceptance, ClusterStatus, Reason, StatusQuery};
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;

use crate::cluster::{ClusterArg, Kube, Route};
use crate::consent::Consent;
use crate::exit::{Finding, Findings};
use crate::output::{Output, lines};
use crate::time::duration;

#[derive(clap::Args)]
pub(crate) struct Accept {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The reason that the status shows, such as pod-failing, or the id of one problem
    problem: String,
    /// How long the problem stays accepted, such as 7d
    #[arg(long = "for", value_name = "DURATION", value_parser = duration, required_unless_present = "revoke")]
    time: Option<Duration>,
    /// Your reason, which the status shows beside the problem
    #[arg(long, value_name = "TEXT", required_unless_present = "revoke")]
    why: Option<String>,
    /// Revoke the acceptance, so that the problem counts again now
    #[arg(long, conflicts_with_all = ["time", "why"])]
    revoke: bool,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    consent: Consent,
}

impl Accept {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let (cluster, management) = (self.cluster.id(kube)?, kube.connect().await?);
        let mut query = StatusQuery::default();
        (query.namespace, query.name) =
            (Some(cluster.namespace.clone()), Some(cluster.name.clone()));
        query.etcd = Some(self.route.access());
        let status = query.read(&management.client).await?.clusters.pop();
        let status = status.context("its HostedCluster cannot be read")?;
        let (ids, shown) = if self.revoke {
            (to_revoke(&status, &self.problem)?, String::new())
        } else {
            choose(&status, &self.problem)?
        };
        let (patch, state) = if let Some((time, why)) = self.time.zip(self.why) {
            ensure!(!why.trim().is_empty(), "--why is empty; say why the problem can wait");
            let acceptance = Acceptance::new(SystemClock.now() + time, why);
            (acceptance.patch(&ids), acceptance.to_string())
        } else {
            (Acceptance::revocation(&ids), "no longer accepted".to_owned())
        };
        let subject = format!("{cluster}: {}", ids.join(", "));
        let result = json!({ "cluster": cluster.to_string(), "ids": ids, "patch": patch });
        let plan = format!("{shown}{subject} will be {state}");
        if self.consent.ask(&management, plan, &result, output).await? {
            let clusters = Api::<HostedCluster>::namespaced(management.client, &cluster.namespace);
            clusters.patch(&cluster.name, &PatchParams::default(), &Patch::Merge(&patch)).await?;
            output.either(format!("{subject}: {state}"), &result)?;
        }
        Ok(Findings::NONE)
    }
}

/// Returns the accepted ids with this name or reason, also if their problem is gone.
fn to_revoke(status: &ClusterStatus, wanted: &str) -> Result<Vec<String>> {
    let is_meant = |id: &&String| {
        let mut problems = status.accepted.iter().map(|known| &known.problem);
        *id == wanted
            || id.split('.').next() == Some(wanted)
            || problems.any(|problem| problem.reason.name() == wanted && problem.ids.contains(id))
    };
    let ids: Vec<_> = status.acceptances.keys().filter(is_meant).cloned().collect();
    if ids.is_empty() {
        let all: Vec<_> = status.acceptances.keys().cloned().collect();
        let all = if all.is_empty() { "none".to_owned() } else { all.join(", ") };
        return Err(Finding::Refusal
            .because(format!("{wanted:?} is not accepted; the accepted problems are: {all}")));
    }
    Ok(ids)
}

/// Returns the ids of the problem that a person means, and its text.
fn choose(status: &ClusterStatus, wanted: &str) -> Result<(Vec<String>, String)> {
    let all = status.problems.iter().chain(status.accepted.iter().map(|known| &known.problem));
    let mut matching = all.clone().filter(|problem| {
        problem.reason.name() == wanted || problem.ids.iter().any(|id| id == wanted)
    });
    // Only `serve` knows the schedule of the backups, and the failures of its own tasks.
    let of_serve = [
        Reason::BackupFailed,
        Reason::BackupMissing,
        Reason::BackupIncomplete,
        Reason::RecordingBehind,
        Reason::MassDeletion,
        Reason::EtcdSlow,
        Reason::TaskFailed,
    ];
    let is_id = of_serve.iter().any(|reason| reason.name() == wanted)
        || Reason::ALL.iter().any(|reason| wanted.starts_with(&format!("{reason}.")));
    match (matching.next(), matching.next()) {
        (Some(only), None) => {
            // Parts that were accepted before keep their time and reason, unless all are renewed.
            let mut new = only.ids.clone();
            new.retain(|id| !status.acceptances.contains_key(id));
            Ok((if new.is_empty() { only.ids.clone() } else { new }, only.to_string()))
        }
        (None, _) if is_id => Ok((
            vec![wanted.to_owned()],
            "note: the cluster's status does not show this problem at the moment, but you can \
             accept it in advance\n"
                .to_owned(),
        )),
        _ => {
            let ids = lines(all.filter_map(|problem| Some(format!("  {}", problem.ids.first()?))));
            let ids = if ids.is_empty() { "  none" } else { &ids };
            Err(Finding::Refusal.because(format!(
                "{wanted:?} does not match exactly one problem; \
                    use one of the cluster's problem ids:\n{ids}"
            )))
        }
    }
}

#[cfg(test)]
mod tests {
    use hcp::runtime::DumpFiles;

    use super::*;

    #[test]
    fn earlier_acceptances_keep_their_time_unless_all_are_renewed() {
        let mut status =
            DumpFiles::read("../examples/data/preflight.yaml").unwrap().judge().clusters.remove(0);
        let problem =
            json!({ "reason": "webhook", "severity": "warning", "message": "", "ids": ["a", "b"] });
        status.problems = vec![serde_json::from_value(problem).unwrap()];
        for (accepted, expected) in [("a", &["b"][..]), ("b", &["a", "b"])] {
            status.acceptances.insert(accepted.to_owned(), Acceptance::new(SystemClock.now(), "x"));
            assert_eq!(choose(&status, "webhook").unwrap().0, expected);
        }
    }
}
