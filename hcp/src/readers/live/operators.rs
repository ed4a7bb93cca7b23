//! Notices operators that do not run, or are paused. The conditions that they write keep their last values then.

use k8s_openapi::api::apps::v1::Deployment;
use kube::api::ListParams;
use kube::core::Request;
use kube::{Client, Resource as _};
use serde::Deserialize;

use crate::readers::Error;
use crate::status::problem::Scope;
use crate::status::shortage::Shortage;
use crate::status::workloads::{NAMES, Operators, Workload};

#[derive(Deserialize)]
struct List {
    items: Vec<Workload>,
}

pub(crate) fn scope() -> Scope {
    Scope::Task("operators".to_owned())
}

/// Finds the operators without a ready pod. That of a control plane computes `Available` and
/// `Degraded` of its cluster. Those conditions can be stale, so the API servers are read too.
pub(crate) async fn read(client: &Client) -> kube::Result<Operators> {
    let mut all = Vec::new();
    for name in NAMES {
        all.extend(named(client, name).await?);
    }
    Ok(Operators::of(&all, true))
}

/// Finds the Deployments of one control plane that lack pods.
pub(super) async fn shortages(client: &Client, plane: &str) -> Result<Vec<Shortage>, Error> {
    let request =
        Request::new(Deployment::url_path(&(), Some(plane))).list(&ListParams::default())?;
    let all = client.request::<List>(request).await?.items;
    Ok(Operators::of(&all, false).shortages_in(plane))
}

/// Asks the cache of the API server. For pages, it would read all Deployments from its etcd.
async fn named(client: &Client, name: &str) -> kube::Result<Vec<Workload>> {
    let named = ListParams::default().fields(&format!("metadata.name={name}")).match_any();
    let request = Request::new(Deployment::url_path(&(), None)).list(&named);
    Ok(client.request::<List>(request.map_err(kube::Error::BuildRequest)?).await?.items)
}
