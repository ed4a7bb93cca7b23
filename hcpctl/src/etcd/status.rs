//! `hcpctl etcd status`

use std::time::Duration;

use anyhow::Result;
use hcp::etcd::diagnosis::{MemberDiagnosis, MemberState};
use hcp::etcd::diagnosis::{Urgency, Verdict};
use hcp::etcd::kube::{HostedEtcd, SetRestore, UnfinishedRestore};
use hcp::etcd::recovery::{Depth, Reason, RecoveryPolicy, plan};
use hcp::etcd::{Client, ClusterState, Diagnosis};
use serde_json::json;

use crate::cluster::{Id, Kube};
use crate::endpoints::{Endpoints, has_variables};
use crate::exit::{Finding, Findings};
use crate::hints::replace_command;
use crate::output::Output;
use crate::selection::{Answer, Selection};

use super::next::Subject;
use super::target::Place;
use super::{SNAPSHOTS, describe};

/// The longest time for which syncs and elections are watched.
const MEASUREMENT: Duration = Duration::from_secs(12);

#[derive(clap::Args)]
#[command(mut_group("Selection", |group| group.args(["statefulset", "endpoints"]).required(!has_variables())))]
pub(crate) struct Status {
    #[command(flatten)]
    clusters: Selection,
    #[command(flatten)]
    endpoints: Endpoints,
    #[command(flatten)]
    place: Place,
}

impl Status {
    pub(super) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let Self { clusters, endpoints, place } = self;
        if let Some((_, etcd, subject)) = place.stateful_set(kube).await? {
            return supervised(&etcd, &subject).await?.show(output);
        }
        let endpoints = endpoints.or_variables(clusters.is_given());
        if let Some(client) = endpoints.connect(&place.credentials).await? {
            return unsupervised(&client, &Subject::Endpoints).await?.show(output);
        }
        place.credentials.check_unused()?;
        let clusters = clusters.find(kube).await?;
        let management = kube.connect().await?;
        let status = async |cluster: &Id| {
            let (etcd, subject) = place.hosted(&management, cluster).await?;
            supervised(&etcd, &subject).await
        };
        clusters.each(output, status).await
    }
}

async fn supervised(etcd: &HostedEtcd, subject: &Subject) -> Result<Answer> {
    let mut turn = Box::pin(etcd.executor(SNAPSHOTS)?.look(Depth::Everyone)).await;
    let client = etcd.client()?;
    client.measure_performance(&mut turn.diagnosis, MEASUREMENT).await;
    turn.diagnosis.warnings = client.warnings(&turn.diagnosis).await;
    let (mut text, mut json) = describe(&turn, subject);
    if matches!(subject, Subject::StatefulSet(_)) {
        match SetRestore::unfinished(etcd).await {
            Ok(None) => {}
            Ok(Some(restore)) => {
                // The plan of a repair does not apply to members that a restore has stopped.
                text = format!(
                    "{}\nwarning: {restore}\n{}",
                    turn.diagnosis,
                    ways_out(&restore, subject)
                );
                json["unfinished_restore"] = json!(restore);
            }
            Err(error) => {
                json["restore_not_checked"] = json!(error.to_string());
                // A role for the status need not read ConfigMaps, and healthy members are not held.
                if turn.diagnosis.verdict() != Verdict::Healthy {
                    text = format!("{text}\nnot checked for an unfinished restore: {error}");
                }
            }
        }
    }
    Answer::new(text, &json, findings(&turn.diagnosis))
}

fn ways_out(restore: &UnfinishedRestore, subject: &Subject) -> String {
    let resume = "next, unless that restore is still running: repeat the restore command without --anew, \
        such as `hcpctl etcd restore <NAME in the store>`";
    if !restore.can_be_cancelled {
        return resume.to_owned();
    }
    format!("{resume}\nnext, to keep the old data instead: {}", subject.command("restore --cancel"))
}

async fn unsupervised(client: &Client, subject: &Subject) -> Result<Answer> {
    let mut diagnosis = client.diagnose().await;
    client.measure_performance(&mut diagnosis, MEASUREMENT).await;
    let mut reasons = plan(&diagnosis, None, &RecoveryPolicy::default(), diagnosis.made_at).reasons;
    // This command does not repair, so keep only the reasons that advise a person.
    reasons.retain(|reason| {
        !matches!(
            reason,
            Reason::AllHealthy { .. }
                | Reason::MemberFailed { .. }
                | Reason::CheckFailed { .. }
                | Reason::Grace { .. }
                | Reason::NoSupervisor { .. }
                | Reason::QuorumWithout { .. }
                | Reason::QuorumLost { .. }
        )
    });
    let advice: String =
        reasons.iter().flat_map(|reason| ["\n".to_owned(), reason.to_string()]).collect();
    let failed = client.failed_endpoints().iter();
    let failed: Vec<_> =
        failed.map(|failed| json!({ "url": failed.url, "error": failed.error })).collect();
    Answer::new(
        format!("{diagnosis}{advice}{}{}", subject.next(&reasons), on_hosts(client, &diagnosis)),
        &json!({ "diagnosis": diagnosis, "reasons": reasons, "failed_endpoints": failed }),
        // A removed member is only known as an endpoint that does not answer.
        findings(&diagnosis).and(Finding::Problem.when(!failed.is_empty())),
    )
}

/// Returns the next step for each failed member, or for a lost quorum, each after a line break.
fn on_hosts(client: &Client, diagnosis: &Diagnosis) -> String {
    if diagnosis.cluster == ClusterState::QuorumLost {
        return "\nnext, if too few members can start with their data: stop etcd on all hosts, and on each host run `hcpctl etcd restore <NAME in the store> --member <NAME> --data-dir <DIRECTORY>`\n  hint: the first name is the one under which this etcd's backups were taken; --member takes the name of that host's etcd member".to_owned();
    }
    // The caller's own endpoint may be `localhost`, which is another member on the failed host.
    let mut serving = Vec::new();
    for member in client.topology().members() {
        if diagnosis.member(&member.name).is_some_and(MemberDiagnosis::is_healthy_voter) {
            serving.push(member.client_url.to_string());
        }
    }
    let mut lines = Vec::new();
    for MemberDiagnosis { name, state, .. } in diagnosis.replaceable_members() {
        let command = replace_command(&serving).arg("--member");
        let (when, command) = match state {
            // Such a member has only an id.
            MemberState::Unstarted => ("to finish its replacement", command.placeholder("NAME")),
            _ if state.is_data_bad() => ("after you have stopped its etcd", command.arg(name)),
            _ => ("if it cannot start with its data", command.arg(name)),
        };
        let command = command.arg("--data-dir").placeholder("DIRECTORY");
        lines.push(format!("\nnext, on the host of {name}, {when}: {command}"));
    }
    lines.concat()
}

fn findings(diagnosis: &Diagnosis) -> Findings {
    let is_critical =
        diagnosis.warnings.iter().any(|warning| warning.urgency() == Urgency::Critical);
    match diagnosis.verdict() {
        Verdict::Healthy => Finding::Problem.when(is_critical),
        Verdict::Unknown => Finding::Unchecked.into(),
        _ => Finding::Problem.into(),
    }
}

#[cfg(test)]
#[path = "../../../hcp-etcd/tests/data/verdicts.rs"]
mod verdicts;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exit_code_follows_the_table_of_verdicts() {
        // This command reads no store.
        for (diagnosis, _, reason) in verdicts::rows().into_iter().filter(|row| row.1.is_null()) {
            let diagnosis: Diagnosis = serde_json::from_value(diagnosis).unwrap();
            let expected = match reason {
                "" => 0,
                "etcd-unknown" => 3,
                _ => 1,
            };
            assert_eq!(findings(&diagnosis).exit_status(), expected, "{diagnosis}");
        }
    }
}
