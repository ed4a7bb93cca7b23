//! The reader: a pod that makes a snapshot from the volume of a member that does not run.

use std::path::Path;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};
use tokio::fs::File;
use tokio::time::{Instant, sleep};

use super::connection::Connection;
use super::exec::Container;
use super::side_pod::{self, named, phase};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::timing::{POLL_INTERVAL, STEP_TIMEOUT};
use crate::runbooks::data::view::object::{MANAGER, items};
use crate::runbooks::data::view::survivors::MemberData;
use crate::runbooks::data::view::workloads::{ETCD, failure};

const READER: &str = "hcp-reader";
const SCRATCH: &str = "/etc/restore-scratch";
/// The time in which the pod must get its volume. The member's node may be dead.
const START_TIMEOUT: Duration = Duration::from_secs(2 * 60);

/// Reads the volume of a member, and downloads its snapshot if a file is given.
pub(crate) async fn read(
    connection: Connection<'_>,
    member: &str,
    file: Option<&Path>,
) -> Result<MemberData, Fault> {
    if connection
        .in_plane("v1", "PersistentVolumeClaim")
        .get(&format!("data-{member}"))
        .await?
        .is_none()
    {
        return Ok(MemberData::Unreadable { cause: "it has no volume".to_owned() });
    }
    let pod = &format!("{READER}-{member}");
    let container = Container { connection, pod, name: ETCD };
    side_pod::delete(connection, pod).await?;
    let result = async {
        start(connection, pod, member).await?;
        let data = report(container).await?;
        if let (Some(file), Some(_)) = (file, data.revision()) {
            let mut file = File::create(file).await.map_err(Fault::etcd)?;
            container.download(&format!("cat {SCRATCH}/snapshot.db"), &mut file).await?;
        }
        Ok(data)
    }
    .await;
    let removed = side_pod::delete(connection, pod).await;
    result.and_then(|data| removed.map(|()| data))
}

async fn start(connection: Connection<'_>, name: &str, member: &str) -> Result<(), Fault> {
    let set = connection.etcd_set().await?;
    let pod =
        side_pod::like_etcd(&set, json!({ "name": name }), READER, include_str!("read_volume.sh"));
    let mut pod = pod.ok_or(Refusal::NoEtcdContainer { side: connection.side })?;
    side_pod::mount_volume(connection, &mut pod, member).await?;
    let spec = &mut pod["spec"];
    spec["activeDeadlineSeconds"] = STEP_TIMEOUT.as_secs().into();
    let container = &mut spec["containers"][0];
    for mount in named(&mut container["volumeMounts"], "data") {
        mount["readOnly"] = true.into();
    }
    let mut variables = items(&set.data["spec"]["template"]["spec"]["containers"])
        .iter()
        .flat_map(|container| items(&container["env"]));
    let directory = variables
        .find(|variable| variable["name"] == "ETCD_DATA_DIR")
        .and_then(|variable| variable["value"].as_str());
    container["env"] =
        json!([{ "name": "READER_DATA", "value": directory.unwrap_or("/var/lib/data") }]);
    let created = connection
        .typed::<Pod>()
        .patch(name, &PatchParams::apply(MANAGER), &Patch::Apply(pod))
        .await;
    created.map(drop).map_err(Fault::api(format!("start pod {}/{name}", connection.namespace)))
}

/// Waits for the result of the script.
async fn report(container: Container<'_>) -> Result<MemberData, Fault> {
    let Container { connection, pod: name, .. } = container;
    let mut last_answer = Instant::now();
    loop {
        sleep(POLL_INTERVAL).await;
        let pod = connection
            .typed::<Pod>()
            .get(name)
            .await
            .map_err(Fault::api(format!("read pod {name}")))?;
        let is_late = last_answer.elapsed() > START_TIMEOUT;
        match phase(&pod) {
            "Failed" | "Succeeded" => {
                return Ok(MemberData::Unreadable { cause: side_pod::last_words(&pod) });
            }
            "Running" => {
                match container.ask(&format!("cat {SCRATCH}/report 2>/dev/null || true")).await {
                    Ok(text) if text.is_empty() => last_answer = Instant::now(),
                    Ok(text) => {
                        return Ok(parse(&text).unwrap_or(MemberData::Unreadable { cause: text }));
                    }
                    Err(fault) if is_late => return Err(fault),
                    // The script may have ended just now.
                    Err(_) => {}
                }
            }
            _ if is_late => {
                let state = failure(&pod)
                    .unwrap_or_else(|| "does not start; its node may be down".to_owned());
                return Ok(MemberData::Unreadable {
                    cause: format!("a pod with its volume {state}"),
                });
            }
            _ => {}
        }
    }
}

fn parse(report: &str) -> Option<MemberData> {
    let (kind, status) = report.split_once('\n')?;
    let revision = serde_json::from_str::<Value>(status).ok()?["revision"].as_u64()?;
    Some(match kind.strip_prefix("replayed").map(str::trim) {
        // etcd creates a database at each start, even if that start fails.
        _ if revision <= 1 => MemberData::Unreadable { cause: "its database is empty".to_owned() },
        Some("") => MemberData::Replayed { revision, uncommitted: 0 },
        Some(count) => MemberData::Replayed { revision, uncommitted: count.parse().ok()? },
        None => MemberData::DatabaseOnly { revision },
    })
}
