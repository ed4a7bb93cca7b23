//! `hcpctl metrics dashboard`

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::core::api::HostedCluster;
use hcp::core::input::Input;
use hcp::core::{OPERATOR_NAMESPACE, yaml};
use hcp_metrics::HostedClusterRef;
use hcp_metrics::dashboards::{DashboardRule, NameStyle, Template};
use kube::Api;

use crate::cluster::{Id, Kube};
use crate::exit::{Finding, Findings};
use crate::output::{Output, note, print};

#[derive(clap::Args)]
pub(crate) struct Dashboard {
    /// The hosted cluster: NAMESPACE/NAME, or NAME with -n [default: the template for all clusters]
    cluster: Option<String>,
    /// The cluster's spec.clusterID [default: read from the management cluster]
    #[arg(long, value_name = "UUID", requires = "cluster")]
    cluster_id: Option<String>,
    /// Your own template: the JSON of a dashboard, or its ConfigMap [default: the shipped one]
    #[arg(long, value_name = "FILE")]
    template: Option<PathBuf>,
    /// Print the JSON for Grafana instead of a ConfigMap for the console
    #[arg(long, requires = "cluster")]
    grafana: bool,
}

impl Dashboard {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let template = match &self.template {
            Some(file) => Template::from_input(&Input::read([file])?)?,
            None => Template::shipped(),
        };
        let template = if self.grafana { template } else { template.for_console() };
        let mut report = template.check();
        if self.grafana {
            report
                .findings
                .retain(|found| !matches!(found.rule, DashboardRule::PanelsHidden { .. }));
        }
        if !report.findings.is_empty() {
            note(&report);
        }
        if !report.is_allowed() {
            return Ok(Finding::Refusal.into());
        }
        let Some(name) = &self.cluster else {
            let map = template.config_map(OPERATOR_NAMESPACE);
            return output.document(yaml::to_string(&map)?, &map).map(|()| Findings::NONE);
        };
        let id = kube.id(name)?;
        let cluster_id = match self.cluster_id {
            Some(given) => given,
            None => read_cluster_id(kube, &id).await?,
        };
        let cluster = HostedClusterRef::new(id.namespace, id.name, cluster_id);
        let map = template.render(&cluster, NameStyle::Deployed)?;
        if self.grafana {
            print(map.dashboard())?;
        } else {
            output.document(yaml::to_string(&map)?, &map)?;
        }
        Ok(Findings::NONE)
    }
}

async fn read_cluster_id(kube: &Kube, id: &Id) -> Result<String> {
    let name = id.cluster()?;
    let management = kube.connect().await?;
    let clusters = Api::<HostedCluster>::namespaced(management.impatient(), name.namespace());
    let cluster = clusters.get(name.name()).await;
    let cluster =
        cluster.with_context(|| format!("cannot read HostedCluster {id} on {management}"))?;
    let missing = || {
        format!(
            "{id} has no spec.clusterID yet; run this command again after the \
        HyperShift operator has set that field"
        )
    };
    cluster.spec.cluster_id.with_context(missing)
}
