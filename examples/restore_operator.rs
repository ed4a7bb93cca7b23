//! An operator that restores a hosted cluster once for each `Restore` beside it.
//!
//! ```text
//! cargo run -p hcp-examples --example restore_operator -- crd | kubectl apply -f -
//! cargo run -p hcp-examples --example restore_operator -- ./backups # or s3://BUCKET REGION
//! ```
#![expect(clippy::print_stdout, reason = "an example prints")]

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use hcp::etcd::backup::{BackupStore, StoreConfig};
use hcp::runbooks::{RestoreChoices, RunOptions, RunPhase, RunStatus, Runs};
use kube::api::{Api, Patch, PatchParams};
use kube::runtime::controller::{Action, Controller};
use kube::{Client, CustomResource, CustomResourceExt as _, ResourceExt as _};
use serde::{Deserialize, Serialize};
use serde_json::json;

const USAGE: &str = "usage: restore_operator crd | DIRECTORY | s3://BUCKET REGION";
const FINALIZER: &str = "example.com/restore";

/// A restore of a hosted cluster. Deleting it undoes a restore that is not finished.
#[derive(CustomResource, Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[kube(group = "example.com", version = "v1", kind = "Restore", namespaced, status = "RunStatus")]
#[kube(printcolumn = r#"{"name":"Phase","type":"string","jsonPath":".status.phase"}"#)]
#[kube(printcolumn = r#"{"name":"Message","type":"string","jsonPath":".status.message"}"#)]
pub(crate) struct RestoreSpec {
    /// The name of the `HostedCluster` in this namespace.
    #[schemars(extend("x-kubernetes-validations" = [{ "rule": "self == oldSelf" }]))]
    cluster: String,
    #[serde(flatten)]
    choices: RestoreChoices,
    #[serde(flatten)]
    options: RunOptions,
}

pub(crate) struct Context {
    pub(crate) client: Client,
    pub(crate) store: BackupStore,
    pub(crate) runs: Runs,
}

pub(crate) async fn reconcile(job: Arc<Restore>, cx: Arc<Context>) -> Result<Action, hcp::Error> {
    let namespace = job.namespace().unwrap_or_default();
    let jobs = Api::<Restore>::namespaced(cx.client.clone(), &namespace);
    let is_deleted = job.metadata.deletion_timestamp.is_some();
    // A restore that was refused must not begin days later, unless somebody edits it.
    if job.status.as_ref().is_some_and(|status| is_settled(status, job.metadata.generation)) {
        return hold(&jobs, &job, false).await;
    } else if !is_deleted && !job.finalizers().iter().any(|name| name == FINALIZER) {
        return hold(&jobs, &job, true).await;
    }
    let turn = hcp::restore(&cx.client, format!("{namespace}/{}", job.spec.cluster), &cx.store)
        .choices(job.spec.choices.clone())
        .options(job.spec.options.clone())
        .undo(is_deleted)
        .once(job.uid().unwrap_or_default()) // the same key never restores twice
        .turn(&cx.runs, Duration::from_secs(10)) // does what is due, and returns
        .await?;
    let mut status = turn.status(job.status.as_ref());
    for condition in &mut status.conditions {
        condition.observed_generation = job.metadata.generation;
    }
    let patch = Patch::Merge(json!({ "status": status }));
    jobs.patch_status(&job.name_any(), &PatchParams::default(), &patch).await?;
    Ok(turn.again_after().map_or_else(Action::await_change, Action::requeue))
}

fn is_settled(status: &RunStatus, generation: Option<i64>) -> bool {
    matches!(status.phase, RunPhase::Finished | RunPhase::Undone | RunPhase::Refused)
        && status.conditions.iter().any(|condition| condition.observed_generation == generation)
}

/// Sets or removes the finalizer. Without it, a deletion could leave the API of the cluster down.
async fn hold(jobs: &Api<Restore>, job: &Restore, holds: bool) -> Result<Action, hcp::Error> {
    let others = job.finalizers().iter().map(String::as_str).filter(|name| *name != FINALIZER);
    let finalizers: Vec<_> = others.chain(holds.then_some(FINALIZER)).collect();
    if finalizers != job.finalizers() {
        let metadata =
            json!({ "finalizers": finalizers, "resourceVersion": job.resource_version() });
        let patch = Patch::Merge(json!({ "metadata": metadata }));
        jobs.patch(&job.name_any(), &PatchParams::default(), &patch).await?;
    }
    Ok(Action::await_change())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let words: Vec<_> = arguments.iter().map(String::as_str).collect();
    let mut store = match &words[..] {
        ["crd"] => {
            println!("{}", json!(Restore::crd()));
            return Ok(());
        }
        ["--help"] => {
            println!("{USAGE}");
            return Ok(());
        }
        [url] | [url, _] if !url.starts_with('-') => StoreConfig::new(*url),
        _ => return Err(USAGE.into()),
    };
    store.region = arguments.get(1).cloned();
    let client = Client::try_default().await?;
    let cx = Arc::new(Context { client: client.clone(), store: store.open()?, runs: Runs::new() });
    Controller::new(Api::all(client), kube::runtime::watcher::Config::default())
        .shutdown_on_signal()
        .run(reconcile, |_, _, _| Action::requeue(Duration::from_secs(5)), cx.clone())
        .filter_map(async |result| result.err())
        .for_each(async |error| eprintln!("{error}: {:?}", std::error::Error::source(&error)))
        .await;
    Ok(cx.runs.stop().await?) // the next process need not wait for the Lease
}

#[cfg(test)]
mod tests {
    use hcp::runbooks::FakeCluster;
    use kube::api::PostParams;

    use super::*;

    #[tokio::test]
    async fn a_restore_happens_once() -> Result<(), Box<dyn std::error::Error>> {
        let fake = FakeCluster::new("clusters/prod")?;
        let jobs = Api::<Restore>::namespaced(fake.client(), "clusters");
        let spec = serde_json::from_value(json!({ "cluster": "prod" }))?;
        jobs.create(&PostParams::default(), &Restore::new("monday", spec)).await?;
        for _ in 0..100 {
            // Each call of `runs` is a new process, so this operator is killed after each turn.
            let cx = Context { client: fake.client(), store: fake.store(), runs: fake.runs() };
            reconcile(Arc::new(jobs.get("monday").await?), Arc::new(cx)).await?;
        }
        assert_eq!((fake.restores(), fake.serves()), (1, true));
        Ok(())
    }
}
