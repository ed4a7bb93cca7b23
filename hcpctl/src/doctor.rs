//! `hcpctl doctor`

use std::fmt;

use anyhow::Result;
use hcp::core::Printable;
use hcp::permissions::Task;
use hcp::runtime::{Reason, StatusQuery};
use kube::Client;
use serde::Serialize;

use crate::cluster::{Kube, Route};
use crate::exit::{Exit, causes};
use crate::output::{Output, lines};
use crate::selection::NO_MATCH;
use crate::store::Store;

const TASKS: [(&str, Task); 3] = [
    ("may repair etcd", Task::RepairEtcd),
    ("may pause", Task::Pause),
    ("is administrator", Task::Administer),
];

#[derive(clap::Args)]
pub(crate) struct Doctor {
    /// Only clusters with these labels, such as tier=gold
    #[arg(long, short = 'l', value_name = "LABELS")]
    selector: Option<String>,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    store: Store,
}

#[derive(Serialize)]
struct Row {
    check: String,
    ok: bool,
    message: String,
}

impl Doctor {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let management = kube.connect().await?;
        let client = management.impatient();
        let version = client.apiserver_version().await;
        let answers = version.is_ok();
        let version = version.map(|it| format!("{management}, Kubernetes {}", it.git_version));
        let version =
            version.map_err(|error| anyhow::Error::new(error).context(management.to_string()));
        let mut rows = vec![Row::new("API server", version)];
        if answers {
            rows.extend(self.clusters(kube, &management.client).await);
            for (check, task) in TASKS {
                rows.push(Row::new(check, review(&client, task).await));
            }
        }
        if self.store.is_given() {
            rows.push(Row::new("store", self.try_store().await));
        }
        output.either(lines(&rows), &rows)?;
        Ok(if answers { Exit::refused_unless(rows.iter().all(|row| row.ok)) } else { Exit::Failed })
    }

    async fn clusters(&self, kube: &Kube, client: &Client) -> Vec<Row> {
        let mut query = StatusQuery::default();
        query.namespace.clone_from(&kube.namespace);
        query.selector.clone_from(&self.selector);
        query.etcd = Some(self.route.access());
        let fleet = match query.read(client).await {
            Ok(fleet) => fleet,
            Err(error) => return vec![Row::new("hosted clusters", Err(error.into()))],
        };
        let failed = |check: &str, message: &str| Row {
            check: check.to_owned(),
            ok: false,
            message: message.to_owned(),
        };
        if query.has_missed(&fleet) {
            return vec![failed("hosted clusters", NO_MATCH)];
        }
        let mut rows =
            vec![Row::new("hosted clusters", Ok(format!("{} found", fleet.clusters.len())))];
        rows.extend(fleet.problems.iter().map(|it| failed(it.reason.name(), &it.message)));
        for cluster in &fleet.clusters {
            let unseen = cluster
                .problems
                .iter()
                .filter(|it| matches!(it.reason, Reason::EtcdUnknown | Reason::TaskFailed));
            rows.extend(unseen.map(|it| failed(&cluster.cluster, &it.message)));
        }
        let members = fleet.clusters.iter().flat_map(|it| &it.etcd).flat_map(|it| &it.members);
        let all = members.clone().count();
        let answering = members.filter(|member| member.version.is_some()).count();
        if all > 0 {
            let message = format!("{answering} of {all} members answer");
            rows.push(Row { check: "etcd".to_owned(), ok: answering == all, message });
        }
        rows
    }

    async fn try_store(&self) -> Result<String> {
        // Any name shows whether the store answers.
        self.store.open()?.list("hcpctl/doctor").await?;
        Ok("can be listed; writing was not tried".to_owned())
    }
}

/// Asks for permissions in all namespaces. A missing one does not fail the check, because watching works without it.
async fn review(client: &Client, task: Task) -> Result<String> {
    let missing: Vec<_> = task.denied(client).await?.iter().map(ToString::to_string).collect();
    Ok(if missing.is_empty() {
        "yes".to_owned()
    } else {
        format!("no, or not in all namespaces: {}", missing.join(", "))
    })
}

impl Row {
    fn new(check: &str, result: Result<String>) -> Self {
        Self {
            check: check.to_owned(),
            ok: result.is_ok(),
            message: result.unwrap_or_else(|error| causes(&*error).join(": ")),
        }
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = if self.ok { "" } else { "FAILED: " };
        let message = lines(self.message.lines().map(Printable::new)).replace('\n', "\n  | ");
        write!(f, "{:18} {mark}{message}", self.check)
    }
}
