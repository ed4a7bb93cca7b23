//! `hcpctl doctor`

use anyhow::Result;
use hcp::doctor::{self, Check};

use crate::cluster::{Kube, Route};
use crate::exit::{Finding, Findings, causes};
use crate::output::Output;
use crate::selection::NO_MATCH;
use crate::store::Store;

#[derive(clap::Args)]
pub(crate) struct Doctor {
    /// Only clusters with these labels, such as tier=gold
    #[arg(long, short = 'l', value_name = "LABELS")]
    selector: Option<String>,
    /// Also write, read and delete a small object in the store
    #[arg(long)]
    try_store: bool,
    #[command(flatten)]
    route: Route,
    #[command(flatten)]
    store: Store,
}

impl Doctor {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let mut doctor = doctor::Doctor::default();
        doctor.clusters.namespace.clone_from(&kube.namespace);
        doctor.clusters.selector = self.selector;
        doctor.clusters.etcd = Some(self.route.access());
        doctor.tries_store = self.try_store;
        let mut unopened = None;
        match (self.try_store || self.store.is_given()).then(|| self.store.read()).transpose() {
            Ok(store) => doctor.store = store,
            Err(error) => unopened = Some(Check::failed("store", causes(&*error).join(": "))),
        }
        let management = match kube.connect().await {
            Ok(management) => management,
            // The user of any other etcd has a store, but no kubeconfig.
            Err(error) => {
                if let Some(store) = doctor.examine_store().await.or(unopened) {
                    output.either(&store, &[&store])?;
                }
                return Err(error);
            }
        };
        doctor.server = management.to_string();
        let mut checkup = doctor.examine(&management.client).await;
        checkup.checks.extend(unopened);
        // The miss is the first check that fails. These words name the flags.
        let failure = checkup.checks.iter_mut().find(|check| !check.ok);
        if let (true, Some(miss)) = (checkup.has_missed, failure) {
            NO_MATCH.clone_into(&mut miss.message);
        }
        output.either(&checkup, &checkup.checks)?;
        let unanswered = Finding::Unchecked.when(!checkup.server_answers);
        Ok(Finding::Problem.when(!checkup.is_ok()).and(unanswered))
    }
}
