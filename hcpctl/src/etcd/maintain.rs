//! `hcpctl etcd maintain`

use std::fmt::Display;

use anyhow::Result;
use clap::builder::Resettable;
use hcp::etcd::recovery::{Action, Executor, MemberControl};
use hcp::etcd::{Client, ClusterState};
use hcp::events::Reason;

use crate::cluster::Kube;
use crate::consent::Consent;
use crate::endpoints::{Endpoints, has_variables};
use crate::events::Events;
use crate::exit::{Finding, Findings};
use crate::output::Output;

use super::next::Subject;
use super::target::Target;
use super::{PATIENCE, SNAPSHOTS, conclude, describe, record_end, reporter};

#[derive(clap::Args)]
#[command(mut_arg("cluster", |cluster| if has_variables() { cluster.required_unless_present(Resettable::Reset) } else { cluster.required_unless_present("endpoints") }))]
#[command(mut_arg("endpoints", |flag| flag.conflicts_with_all(["cluster", "statefulset"])))]
pub(crate) struct Maintain {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    endpoints: Endpoints,
    #[command(flatten)]
    consent: Consent,
}

impl Maintain {
    pub(super) async fn run(mut self, kube: &Kube, output: Output) -> Result<Findings> {
        self.endpoints = self.endpoints.or_variables(self.target.is_given());
        let place = &self.target.place;
        place.check_unused()?;
        if let Some(client) = self.endpoints.connect(&place.credentials).await? {
            let subject = Subject::Endpoints;
            let management = format!("none; the endpoints lead to {}", client.topology().name());
            let executor = Executor::unsupervised(client);
            return self.free_space(executor, management, &subject, &Events::none(), output).await;
        }
        let (management, etcd, subject) = self.target.find(kube).await?;
        let events = subject.events(&management);
        self.free_space(etcd.executor(SNAPSHOTS)?, management, &subject, &events, output).await
    }

    async fn free_space(
        &self,
        executor: Executor<Client, impl MemberControl>,
        management: impl Display,
        subject: &Subject,
        events: &Events,
        output: Output,
    ) -> Result<Findings> {
        let mut executor = executor.with_deadline(PATIENCE);
        let turn = Box::pin(executor.plan_maintenance()).await;
        let (text, json) = describe(&turn, subject);
        if turn.plan.is_refusal() || turn.plan.action == Action::Nothing || turn.problem.is_some() {
            output.either(text, &json)?;
            if turn.diagnosis.cluster == ClusterState::Unknown && !turn.plan.is_refusal() {
                return Ok(Finding::Unchecked.into());
            }
            return Ok(Finding::Refusal.when(turn.plan.is_refusal() || turn.problem.is_some()));
        }
        let steps = if turn.diagnosis.alarms.is_empty() {
            "Members with much unused space in their database file are defragmented, one after \
             the other."
        } else {
            "Compaction permanently removes the history of all keys; their current values stay. Then the \
             members are\ndefragmented, one after the other, and the alarm is disarmed."
        };
        let plan = format!(
            "Reclaim database space in the etcd of {subject}.\n{text}\n{steps}\nA member does not \
             answer while it is defragmented."
        );
        if !self.consent.ask(management, plan, &json, output).await? {
            return Ok(Findings::NONE);
        }
        events.write(Reason::EtcdMaintenanceStarted, format!("plan: {}", turn.plan.action)).await;
        let report = reporter(format!("freeing space in the etcd of {subject}"));
        let ended = Box::pin(executor.run_maintenance(report)).await;
        record_end(events, "the maintenance of etcd", Reason::EtcdMaintained, &ended).await;
        conclude(ended, subject, output)
    }
}
