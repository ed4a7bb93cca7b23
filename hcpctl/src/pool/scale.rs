//! `hcpctl pool scale`

use std::time::Duration;

use anyhow::{Context as _, Result};
use hcp::events::Reason;
use hcp::scaling::{Caution, DrainTimeout, Goal, ScalePlan, ScaleReport, Standing};
use serde_json::{Value, json};

use crate::cluster::{Connection, Id, Kube};
use crate::consent::Consent;
use crate::events::Events;
use crate::exit::{Finding, Findings};
use crate::output::{Output, note};
use crate::progress::{Bar, fitted};
use crate::time::duration;

/// The time for all pools of a cluster. A host on bare metal needs much of it.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(3600);

#[derive(clap::Args)]
pub(crate) struct Scale {
    /// The pool: NAMESPACE/NAME, or NAME with -n
    #[arg(required_unless_present = "cluster", conflicts_with = "cluster")]
    pool: Option<String>,
    /// All pools of this hosted cluster instead
    #[arg(long)]
    cluster: Option<String>,
    /// The new size
    #[arg(long)]
    to: Size,
    /// The time after which a node goes although pods are left, such as 5m; until --to previous
    #[arg(long, value_name = "DURATION", value_parser = drain_timeout)]
    drain_timeout: Option<DrainTimeout>,
    /// Wait this long until the machines prove the size [default: 1h with --cluster, else no wait]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    wait: Option<Duration>,
    #[command(flatten)]
    consent: Consent,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Size {
    Zero,
    Previous,
}

impl Scale {
    pub(super) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let goal = self.goal()?;
        let id = kube.id(self.cluster.as_ref().or(self.pool.as_ref()).map_or("", |name| name))?;
        let management = kube.connect().await?;
        let plan = if self.cluster.is_some() {
            ScalePlan::of_cluster(&management.client, &id.cluster()?, &goal).await
        } else {
            ScalePlan::of_pool(&management.client, &id.namespace, &id.name, &goal).await
        };
        let plan = plan.with_context(|| format!("cannot scale {id} on {management}"))?;
        let stays_empty = Finding::Unfinished.when(plan.brings_no_nodes_back());
        Ok(self.apply(plan, &id, &management, output).await?.and(stays_empty))
    }

    async fn apply(
        &self,
        mut plan: ScalePlan,
        id: &Id,
        management: &Connection,
        output: Output,
    ) -> Result<Findings> {
        let limit = self.wait.or_else(|| self.cluster.as_ref().map(|_| CLUSTER_TIMEOUT));
        let has_changes = plan.pools.iter().any(|pool| pool.patch.is_some());
        if !has_changes && limit.is_none() {
            return output.either(&plan, &self.json(&plan)).map(|()| Findings::NONE);
        }
        if !self.consent.ask(management, self.text(&plan), &self.json(&plan), output).await? {
            return Ok(Findings::NONE);
        }
        let cluster = format!("{}/{}", id.namespace, plan.pools[0].cluster);
        let events = Events::of_cluster(&management.client, &cluster);
        for pool in &mut plan.pools {
            let applied = pool.apply(&management.client).await;
            if applied.context("not all pools are scaled; to resume, run the command again")? {
                events.write(Reason::NodePoolScaled, &pool).await;
            }
        }
        let Some(limit) = limit else {
            let text = format!(
                "NodePool {id} has its new size in its spec; hcpctl does not wait \
                for the nodes to be added or removed"
            );
            return output.either(text, &self.json(&plan)).map(|()| Findings::NONE);
        };
        wait(&plan, management, limit, &events, output).await
    }

    fn goal(&self) -> Result<Goal> {
        match (self.to, self.drain_timeout.clone()) {
            (Size::Zero, drain_timeout) => Ok(Goal::Zero { drain_timeout }),
            (Size::Previous, None) => Ok(Goal::Previous),
            (Size::Previous, Some(_)) => {
                Err(Finding::Usage.because("--drain-timeout needs --to zero"))
            }
        }
    }

    fn text(&self, plan: &ScalePlan) -> String {
        let effect = match self.to {
            Size::Zero => "This deletes all nodes of these pools, and the data on their disks.\n",
            Size::Previous => "",
        };
        let is_endless =
            plan.pools.iter().any(|pool| pool.cautions.contains(&Caution::NoDrainTimeout));
        let hint = if is_endless {
            "  hint: to set a timeout for node drains, add --drain-timeout 5m\n"
        } else {
            ""
        };
        format!("{plan}{hint}{effect}")
    }

    /// For one pool, this is its patch.
    fn json(&self, plan: &ScalePlan) -> Value {
        if self.cluster.is_some() {
            return json!(plan);
        }
        plan.pools[0].patch.clone().unwrap_or_else(|| json!({}))
    }
}

async fn wait(
    plan: &ScalePlan,
    management: &Connection,
    limit: Duration,
    events: &Events,
    output: Output,
) -> Result<Findings> {
    let mut bar = Bar::new("waiting for the machines");
    let show = move |report: &ScaleReport| bar.note(fitted(report.to_string()));
    let report = plan.wait(&management.client, limit, show).await;
    output.show(&report)?;
    if report.is_reached() {
        let message = report.to_string().trim_end().replace('\n', "; ");
        events.write(Reason::ScalingFinished, message).await;
        return Ok(Findings::NONE);
    }
    events.stopped("the wait for the node pools").await;
    let is_pending = report
        .pools
        .iter()
        .any(|pool| matches!(pool.standing, Standing::UnderWay { .. } | Standing::Unread { .. }));
    let remedy = if report.pools.iter().any(|pool| pool.standing == Standing::Overruled) {
        "if a GitOps tool has reverted the size, change the size in that tool's source repository, \
         because running this command again would replace the nodes again"
    } else if !is_pending {
        "waiting does not help, because hcpctl cannot check the nodes on the platform None; check \
         them yourself"
    } else {
        "hcpctl has stopped waiting, but has not cancelled the scaling; to keep waiting, run the \
         command again"
    };
    note(format!(
        "error: could not confirm that all pools have reached the requested size; {remedy}"
    ));
    let mut standings = report.pools.iter().map(|pool| &pool.standing);
    let is_unchecked =
        standings.any(|own| matches!(own, Standing::Unread { .. } | Standing::NoMachines));
    Ok(if is_unchecked { Finding::Unchecked } else { Finding::Unfinished }.into())
}

/// A duration in the syntax of Go keeps its spelling in the `NodePool`. Go has no days or weeks.
fn drain_timeout(text: &str) -> Result<DrainTimeout> {
    let parsed = text.parse().or_else(|error| match duration(text) {
        Ok(length) => format!("{}s", length.as_secs()).parse(),
        Err(_) => Err(error),
    });
    Ok(parsed?)
}
