//! The trial: a pod like those of etcd shows that the backup will arrive, and that this process will reach the members.
//!
//! The members themselves cannot show this before an API is stopped. They may be broken, or may not exist yet.

use std::time::Duration;

use hcp_etcd::backup::Backup;
use hcp_etcd::recovery::Depth;
use hcp_etcd::{Topology, TopologyMember};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, sleep};

use super::objects::Objects;
use super::refill::{ETCD, Refill, script_container, trust_remedy, url_volume};
use super::workload::failure;
use super::{POLL, RunbookError, journal, refused};

/// The name of the pod, and of the Secret with its URL.
pub(super) const TRIAL: &str = "hcp-trial";
/// The annotation with a hash of the settings that a pod tries.
const TRIES: &str = "hcp/tries";
/// The time in which the pod must get a node and its image.
const START_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// The time in which a running pod must answer. It is longer than all attempts of `curl`.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// The life of the pod and of its URL, in case this process is killed.
const LIFETIME: Duration = Duration::from_secs(15 * 60);

/// Refuses if a pod of etcd could not download this backup, or if this process could not reach such a pod.
pub(super) async fn run(etcd: &Refill<'_>, backup: &Backup) -> Result<(), RunbookError> {
    if etcd.options.skips_trial {
        return Ok(());
    }
    let pods = Api::<Pod>::namespaced(etcd.client.clone(), etcd.namespace);
    let problem = async {
        start(etcd, &pods, backup).await?;
        wait(etcd, &pods).await
    };
    let problem = problem.await;
    let removed = etcd.delete_url(TRIAL).await.and(delete(&pods).await);
    match problem? {
        None => removed,
        Some(problem) => Err(refused(format!(
            "the trial pod {}/{TRIAL} {problem}; no API was stopped for this; repair the cause and try again, or use `skipping_trial` if the members are not affected",
            etcd.namespace
        ))),
    }
}

/// Creates the pod, unless a killed process has left one that tries the same.
async fn start(etcd: &Refill<'_>, pods: &Api<Pod>, backup: &Backup) -> Result<(), RunbookError> {
    let failed = || RunbookError::api(format!("start pod {}/{TRIAL}", etcd.namespace));
    let settings = format!("{} {:?} {:?}", backup.file, etcd.store, etcd.options.ca);
    let settings = format!("{:x?}", &Sha256::digest(settings)[..8]);
    match pods.get_opt(TRIAL).await.map_err(failed())? {
        Some(pod)
            if pod.annotations().get(TRIES) == Some(&settings) && phase(&pod) == "Running" =>
        {
            return Ok(());
        }
        Some(_) => delete(pods).await?,
        None => {}
    }
    // The Lease owns the pod and the Secret. If this process is killed, Kubernetes deletes them with the Lease.
    let lease = Objects::new(etcd.client, etcd.namespace, "coordination.k8s.io/v1", "Lease");
    let owner = lease.get(journal::NAME).await?.map(|found| {
        json!({ "apiVersion": lease.resource.api_version, "kind": "Lease", "name": journal::NAME, "uid": found.uid() })
    });
    let metadata = json!({ "name": TRIAL, "ownerReferences": owner.as_slice(), "annotations": { TRIES: settings } });
    etcd.write_url(metadata.clone(), backup, LIFETIME).await?;
    let pod = pod(&etcd.set().await?, metadata).ok_or_else(|| etcd.lacks_container())?;
    pods.patch(TRIAL, &PatchParams::apply("hcp"), &Patch::Apply(pod))
        .await
        .map(drop)
        .map_err(failed())
}

/// Waits until the pod answers. Returns its problem if it does not.
async fn wait(etcd: &Refill<'_>, pods: &Api<Pod>) -> Result<Option<String>, RunbookError> {
    let host = format!("https://{TRIAL}.etcd-discovery.{}.svc", etcd.namespace);
    let member = TopologyMember::parse(TRIAL, &format!("{host}:2379"), &format!("{host}:2380"));
    let topology = member.and_then(|member| Topology::new([member])).map_err(RunbookError::etcd)?;
    let client = etcd.discover().await?.client_of(topology).map_err(RunbookError::etcd)?;
    let mut deadline = Instant::now() + START_TIMEOUT;
    loop {
        sleep(POLL).await;
        let pod = pods.get(TRIAL).await.map_err(RunbookError::api(format!("read pod {TRIAL}")))?;
        let problem = match phase(&pod) {
            "Failed" | "Succeeded" => {
                let words = last_words(&pod).unwrap_or("it printed nothing");
                return Ok(Some(format!("cannot get the backup: {words}{}", trust_remedy(words))));
            }
            "Running" => {
                deadline = deadline.min(Instant::now() + ANSWER_TIMEOUT);
                let members = client.observe(Depth::Status).await.members;
                let Some(error) = members.into_iter().find_map(|member| member.status.err()) else {
                    return Ok(None);
                };
                format!("cannot be reached from this program: {error}")
            }
            _ => failure(&pod).unwrap_or_else(|| "does not start; look at its events".to_owned()),
        };
        if Instant::now() > deadline {
            return Ok(Some(problem));
        }
    }
}

async fn delete(pods: &Api<Pod>) -> Result<(), RunbookError> {
    match pods.delete(TRIAL, &DeleteParams::default().grace_period(0)).await {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        deleted => deleted.map(drop).map_err(RunbookError::api(format!("delete pod {TRIAL}"))),
    }
}

fn phase(pod: &Pod) -> &str {
    pod.status.as_ref().and_then(|status| status.phase.as_deref()).unwrap_or_default()
}

/// Returns the line with the cause of an exit. `curl` adds paragraphs of advice after it.
fn last_words(pod: &Pod) -> Option<&str> {
    let container = pod.status.as_ref()?.container_statuses.as_ref()?.first()?;
    let mut lines = container.state.as_ref()?.terminated.as_ref()?.message.as_ref()?.trim().lines();
    lines.clone().rfind(|line| line.starts_with("curl: (")).or_else(|| lines.next_back())
}

/// Returns a pod with the image, the certificates and the nodes of etcd, but without its data and its place in the cluster.
fn pod(set: &DynamicObject, mut metadata: Value) -> Option<Value> {
    let template = &set.data["spec"]["template"];
    // With the label of the members, the pod would join their Services and their disruption budget.
    metadata["labels"] = template["metadata"]["labels"].clone();
    metadata["labels"]["app"] = TRIAL.into();
    // OpenShift would give the pod of an administrator other constraints than those of a StatefulSet.
    metadata["annotations"]["openshift.io/required-scc"] = "restricted-v2".into();

    let mut container = script_container(set, include_str!("trial.sh"))?;
    container["name"] = ETCD.into();
    container["resources"]["requests"] = json!({ "cpu": "10m", "memory": "50Mi" });
    let variables = container["env"].as_array_mut()?;
    variables.retain(|variable| {
        variable["name"].as_str().is_some_and(|name| !name.starts_with("ETCD_"))
    });
    variables.push(json!({ "name": "TRIAL_ADDRESS", "valueFrom": { "fieldRef": { "fieldPath": "status.podIP" } } }));

    let claims = set.data["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten();
    let scratch = claims.map(|claim| json!({ "name": claim["metadata"]["name"], "emptyDir": {} }));
    let url = url_volume(TRIAL);
    let others = template["spec"]["volumes"]
        .as_array()?
        .iter()
        .filter(|volume| volume["name"] != url["name"]);

    let mut spec = template["spec"].clone();
    spec["volumes"] = others.cloned().chain(scratch).chain([url.clone()]).collect();
    spec["containers"] = json!([container]);
    spec["initContainers"] = json!([]);
    spec["restartPolicy"] = "Never".into();
    spec["activeDeadlineSeconds"] = LIFETIME.as_secs().into();
    // Each zone has a member already.
    if let Some(affinity) = spec.get_mut("affinity").and_then(Value::as_object_mut) {
        affinity.remove("podAntiAffinity");
    }
    Some(json!({ "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec }))
}
