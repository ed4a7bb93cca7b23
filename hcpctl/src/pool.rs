//! `hcpctl pool`

mod scale;

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::core::api::NodePool;
use hcp::core::input::Input;
use hcp::nodepool::diagnosis::State;
use hcp::nodepool::{Effect, Manifests, preview_all};
use hcp::runtime::PoolStatus;
use kube::api::Api;

use self::scale::Scale;
use crate::cluster::{Connection, Kube};
use crate::exit::{Finding, Findings};
use crate::output::Output;

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Explain what a change of manifests does to the nodes
    Preview(Preview),
    /// Print the manifests that install the SR-IOV operator in a hosted cluster
    Sriov(crate::sriov::Sriov),
    #[command(flatten)]
    OnCluster(OnCluster),
}

// The commands that need a management cluster.
#[derive(clap::Subcommand)]
pub(crate) enum OnCluster {
    /// Say why the rollout of a pool is stuck; changes nothing
    Status(Status),
    /// Scale a pool, or all pools of a cluster, to zero nodes or back to the earlier size
    Scale(Scale),
}

#[derive(clap::Args)]
pub(crate) struct Status {
    /// The pool: NAMESPACE/NAME, or NAME with -n
    pool: String,
    /// A kubeconfig of the hosted cluster [default: the one that HyperShift has written]
    #[arg(long, value_name = "FILE")]
    hosted_kubeconfig: Option<PathBuf>,
}

#[derive(clap::Args)]
pub(crate) struct Preview {
    /// The clusters, pools and ConfigMaps before the change: a file, a directory, or -
    before: PathBuf,
    /// The same after the change
    after: PathBuf,
}

impl Preview {
    pub(crate) fn run(self, output: Output) -> Result<Findings> {
        let before = Manifests::from_input(&Input::read([self.before])?)?;
        let after = Manifests::from_input(&Input::read([self.after])?)?;
        let previews = preview_all(&before, &after)?;
        output.show(&previews)?;
        let is_refused = previews.pools.iter().any(|pool| pool.effect() == Effect::Refused);
        Ok(Finding::Refusal.when(is_refused).and(Finding::Unchecked.when(!previews.is_complete())))
    }
}

impl OnCluster {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        match self {
            Self::Status(status) => status.run(kube, output).await,
            Self::Scale(scale) => scale.run(kube, output).await,
        }
    }
}

impl Status {
    async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        let id = kube.id(&self.pool)?;
        let management = kube.connect().await?;
        let pool =
            Api::<NodePool>::namespaced(management.impatient(), &id.namespace).get(&id.name).await;
        let pool = pool.with_context(|| format!("cannot read NodePool {id} on {management}"))?;
        let hosted = match &self.hosted_kubeconfig {
            Some(file) => Some(Connection::open(Some(file), None).await?.client),
            None => None,
        };
        let diagnosis = PoolStatus::diagnose(&management.client, hosted.as_ref(), &pool).await;
        output.show(&diagnosis)?;
        Ok(match diagnosis.state {
            State::Unknown => Finding::Unchecked.into(),
            state => Finding::Problem.when(state == State::Stuck),
        })
    }
}
