//! Holds HyperShift's Job `etcd-recovery`, which deletes the volumes of members that seem to fail. A pause does not stop it.
//!
//! The Job is suspended and not deleted, because the operator clears the condition `EtcdRecoveryActive` only when it sees the Job end.

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, DynamicObject, ListParams};
use kube::{Client, ResourceExt as _};
use serde_json::json;

use super::RunbookError;
use super::objects::{Objects, condition};
use super::workload::runs;

const JOB: &str = "etcd-recovery";
/// The annotation of a Job that a runbook has suspended. Its value is the number of this format.
const SUSPENDED: &str = "hcp/suspended";

/// Suspends the Job. Returns what may still act. The cluster must be paused, or its operator may create a new Job.
pub(super) async fn suspend(
    client: &Client,
    namespace: &str,
) -> Result<Option<String>, RunbookError> {
    let jobs = Objects::new(client, namespace, "batch/v1", "Job");
    let waiting = || Some(format!("HyperShift's Job {JOB} must stop"));
    if let Some(job) = jobs.get(JOB).await?.filter(|job| !is(job, "Complete") && !is(job, "Failed"))
    {
        if job.data["spec"]["suspend"] != true {
            jobs.merge(JOB, json!({ "metadata": { "annotations": { SUSPENDED: "1" } }, "spec": { "suspend": true } })).await?;
            return Ok(waiting());
        } else if !is(&job, "Suspended") {
            return Ok(waiting());
        }
    }
    let of_job = ListParams::default().labels(&format!("job-name={JOB}"));
    let pods = Api::<Pod>::namespaced(client.clone(), namespace).list(&of_job).await;
    let pods = pods.map_err(RunbookError::api(format!("list the pods of Job {JOB}")))?;
    Ok(waiting().filter(|_| pods.iter().any(runs)))
}

/// Lets the Job go on, if a runbook has suspended it.
pub(super) async fn resume(client: &Client, namespace: &str) -> Result<(), RunbookError> {
    let jobs = Objects::new(client, namespace, "batch/v1", "Job");
    if jobs.get(JOB).await?.is_some_and(|job| job.annotations().contains_key(SUSPENDED)) {
        jobs.merge(JOB, json!({ "metadata": { "annotations": { SUSPENDED: null } }, "spec": { "suspend": false } })).await?;
    }
    Ok(())
}

fn is(job: &DynamicObject, kind: &str) -> bool {
    condition(job, kind).is_some_and(|condition| condition["status"] == "True")
}
