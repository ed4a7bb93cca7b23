//! `hcpctl etcd accept`

use anyhow::Result;
use hcp::etcd::recovery::Depth;
use hcp::etcd::{ClusterState, Diagnosis, MemberName};
use hcp::events::Reason;
use serde_json::json;

use crate::cluster::Kube;
use crate::consent::Consent;
use crate::exit::{Finding, Findings};
use crate::output::{Output, note};

use super::SNAPSHOTS;
use super::target::Target;

#[derive(clap::Args)]
pub(crate) struct Accept {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    consent: Consent,
}

impl Accept {
    pub(super) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let (management, etcd, subject) = self.target.find(kube).await?;
        let mut executor = etcd.executor(SNAPSHOTS)?;
        let turn = Box::pin(executor.look(Depth::Everyone)).await;
        // Without the logbook or the supervisor, the plan would not show what is given up.
        if let Some(problem) = turn.problem {
            return Err(problem.into());
        }
        let diagnosis = turn.diagnosis;
        if diagnosis.cluster == ClusterState::Healthy {
            let text = format!("{diagnosis}\nThere is nothing to accept.");
            output.either(text, &json!({ "diagnosis": diagnosis, "accepted": null }))?;
            return Ok(Findings::NONE);
        }
        if diagnosis.is_unverified() {
            let problem = "the health of etcd could not be fully verified, so it is unknown whether there is \
                anything to accept; fix the cause that is shown below, and run this command again";
            return Err(Finding::Unchecked.because(format!("{problem}\n{diagnosis}")));
        }
        let Some(id) = diagnosis.cluster_id.filter(|_| diagnosis.is_quorum_proved()) else {
            let problem = "only a cluster with a quorum can be accepted; start its members first";
            return Err(Finding::Refusal.because(format!("{problem}\n{diagnosis}")));
        };
        let kept = members(&diagnosis, true);
        let given_up = members(&diagnosis, false);
        let plan = format!(
            "Accept the etcd cluster with the ID {id} as the etcd of {subject}, even if it lacks \
             data that this etcd had before.\n{diagnosis}\n{}\nMembers whose data count as \
             correct: {}\nMembers that the next repair replaces at once, setting their data \
             aside: {}",
            turn.plan,
            list(&kept),
            list(&given_up),
        );
        let json = json!({ "diagnosis": diagnosis, "kept": kept, "given_up": given_up });
        if !self.consent.ask(&management, plan, &json, output).await? {
            return Ok(Findings::NONE);
        }
        // A person may have thought for a long time.
        let now = Box::pin(executor.look(Depth::Status)).await.diagnosis;
        let still_serves =
            |name| now.member(name).is_some_and(|member| member.answers_as.is_some());
        if now.cluster_id != Some(id) || members(&now, true) != kept {
            let change = if now.cluster_id == Some(id) {
                "the set of healthy members"
            } else {
                "the cluster ID"
            };
            let answering: Vec<_> =
                given_up.iter().copied().filter(|name| still_serves(*name)).collect();
            let hint = if answering.is_empty() {
                String::new()
            } else {
                format!(
                    "\n  hint: the old plan would have replaced members that now answer ({}); if \
                     you still want to discard their data, stop them first",
                    list(&answering)
                )
            };
            return Err(Finding::Refusal.because(format!(
                "nothing was accepted, because {change} has changed since the plan was shown; run \
                 this command again to see a new plan{hint}"
            )));
        }
        let accepted = Box::pin(executor.accept_cluster()).await?;
        let message = format!(
            "etcd cluster {accepted} is accepted as this cluster's etcd at a user's request; the \
            data of {} count as correct, and a later repair replaces any other member",
            list(&kept)
        );
        subject.events(&management).write(Reason::EtcdAccepted, message).await;
        output
            .either(format!("cluster {accepted} is accepted"), &json!({ "accepted": accepted }))?;
        note(format!("next: {}", subject.command("repair")));
        Ok(Findings::NONE)
    }
}

/// Returns the members that serve, or the others.
fn members(diagnosis: &Diagnosis, serves: bool) -> Vec<&MemberName> {
    let members = diagnosis.members.iter().filter(|member| member.is_healthy_voter() == serves);
    members.map(|member| &member.name).collect()
}

fn list(names: &[&MemberName]) -> String {
    if names.is_empty() {
        return "none".to_owned();
    }
    names.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ")
}
