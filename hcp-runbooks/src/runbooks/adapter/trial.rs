//! The trial: a pod like those of etcd shows that the backup will arrive, and that this process will reach the members.
//!
//! The members themselves cannot show this before an API is stopped. They may be broken, or may not exist yet.

use std::time::Duration;

use hcp_etcd::backup::Backup;
use hcp_etcd::recovery::Depth;
use hcp_etcd::{Topology, TopologyMember};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{Api, DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::time::Instant;

use super::connection::Connection;
use super::exec::Container;
use super::script::{url, write_url};
use super::send;
use super::side_pod::{self, phase};
use crate::NextAction;
use crate::causes::causes;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::options::RunOptions;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::MANAGER;
use crate::runbooks::data::view::settings::TRIAL;
use crate::runbooks::data::view::workloads::{ETCD, distrusts_store, failure};

/// The annotation with a hash of the settings that a pod tries.
const TRIES: &str = "hcp/tries";
/// The time in which the pod must get a node and its image.
const START_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// The time in which a running pod must answer. It is longer than all attempts of `curl`.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// The life of the pod and of its URL, in case this process is killed.
const LIFETIME: Duration = Duration::from_secs(15 * 60);

/// Refuses if a pod of etcd could not get this backup, or if this process could not reach such a pod.
pub(super) async fn run(connection: Connection<'_>, backup: &Backup) -> Result<(), Fault> {
    let pods = connection.typed::<Pod>();
    let result = async {
        start(connection, &pods, backup).await?;
        wait(connection, &pods).await?;
        try_sending(connection, backup).await
    };
    let result = result.await;
    let removed = connection
        .in_plane("v1", "Secret")
        .delete(TRIAL, None)
        .await
        .and(side_pod::delete(connection, TRIAL).await);
    result.and(removed)
}

/// Creates the pod, unless a killed process has left one that tries the same.
async fn start(connection: Connection<'_>, pods: &Api<Pod>, backup: &Backup) -> Result<(), Fault> {
    let failed = || Fault::api(format!("start pod {}/{TRIAL}", connection.namespace));
    let RunOptions { store_ca, delivery, .. } = &connection.shared.options;
    let settings =
        format!("{} {:?} {store_ca:?} {delivery:?}", backup.file, connection.shared.store);
    let settings = format!("{:x?}", &Sha256::digest(settings)[..8]);
    match pods.get_opt(TRIAL).await.map_err(failed())? {
        Some(pod)
            if pod.annotations().get(TRIES) == Some(&settings) && phase(&pod) == "Running" =>
        {
            return Ok(());
        }
        Some(_) => side_pod::delete(connection, TRIAL).await?,
        None => {}
    }
    let owners = side_pod::owners(connection).await?;
    let metadata =
        json!({ "name": TRIAL, "ownerReferences": owners, "annotations": { TRIES: settings } });
    write_url(connection, metadata.clone(), backup, LIFETIME).await?;
    let pod = pod(&connection.etcd_set().await?, metadata, backup)
        .ok_or(Refusal::NoEtcdContainer { side: connection.side })?;
    match pods.patch(TRIAL, &PatchParams::apply(MANAGER), &Patch::Apply(pod)).await {
        // A quota, a policy or a webhook. The plan has checked the permission.
        Err(kube::Error::Api(status)) if matches!(status.code, 400 | 403 | 422) => {
            Err(self::failed(connection, format!("is not admitted: {}", status.message)).into())
        }
        created => created.map(drop).map_err(failed()),
    }
}

/// Waits until the pod answers. Refuses if it does not.
async fn wait(connection: Connection<'_>, pods: &Api<Pod>) -> Result<(), Fault> {
    let host = format!("https://{TRIAL}.etcd-discovery.{}.svc", connection.namespace);
    let member = TopologyMember::parse(TRIAL, &format!("{host}:2379"), &format!("{host}:2380"));
    let topology = member.and_then(|member| Topology::new([member])).map_err(Fault::etcd)?;
    let client = connection.hosted_etcd().await?.client_of(topology).map_err(Fault::etcd)?;
    let mut deadline = Instant::now() + START_TIMEOUT;
    loop {
        connection.shared.process.rest().await;
        let pod = pods.get(TRIAL).await.map_err(Fault::api(format!("read pod {TRIAL}")))?;
        let problem = match phase(&pod) {
            "Failed" | "Succeeded" => return Err(why_ended(connection, &pod).into()),
            "Running" => {
                deadline = deadline.min(Instant::now() + ANSWER_TIMEOUT);
                let members = client.observe(Depth::Status).await.members;
                let Some(error) = members.into_iter().find_map(|member| member.status.err()) else {
                    return Ok(());
                };
                format!("cannot be reached from this program: {error}")
            }
            _ => failure(&pod).unwrap_or_else(|| "does not start; look at its events".to_owned()),
        };
        if Instant::now() > deadline {
            return Err(failed(connection, problem).into());
        }
    }
}

fn why_ended(connection: Connection<'_>, pod: &Pod) -> Refusal {
    let output = side_pod::last_words(pod);
    if side_pod::exit(pod).is_some_and(distrusts_store) {
        return Refusal::StoreUntrusted { side: connection.side, output };
    }
    Refusal::TrialFailed {
        side: connection.side,
        problem: format!("cannot get the backup: {output}"),
        remedy: "the etcd members have the same network as this test pod and no proxy, so they would fail too; send the backup through the API server",
        way: NextAction::DeliverThroughApiServer,
    }
}

fn failed(connection: Connection<'_>, problem: String) -> Refusal {
    let remedy = "the etcd pods are set up and reached in the same way, and could fail likewise once the \
        API is stopped, so repair the cause and try again; skip the trial pod only if you know \
        that the cause applies to that pod alone";
    Refusal::TrialFailed { side: connection.side, problem, remedy, way: NextAction::SkipTrial }
}

fn pod(set: &DynamicObject, metadata: Value, backup: &Backup) -> Option<Value> {
    let mut pod = side_pod::like_etcd(set, metadata, TRIAL, include_str!("trial.sh"))?;
    pod["spec"]["activeDeadlineSeconds"] = LIFETIME.as_secs().into();
    pod["spec"]["containers"][0]["env"].as_array_mut()?.extend([
        json!({ "name": "TRIAL_ADDRESS", "valueFrom": { "fieldRef": { "fieldPath": "status.podIP" } } }),
        json!({ "name": "RESTORE_SIZE", "value": backup.size.to_string() }),
    ]);
    Some(pod)
}

/// Refuses if the backup must go through the API server, and cannot.
async fn try_sending(connection: Connection<'_>, backup: &Backup) -> Result<(), Fault> {
    if url(connection, backup, LIFETIME).await?.is_some() {
        return Ok(());
    }
    send::try_out(Container { connection, pod: TRIAL, name: ETCD }).await.map_err(|fault| {
        let problem = format!(
            "gets no data through the API server: {}",
            causes(&fault.describe(&connection.shared.location))
        );
        failed(connection, problem).into()
    })
}
