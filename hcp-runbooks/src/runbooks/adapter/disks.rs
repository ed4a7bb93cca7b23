//! Measures the volumes of the members that run, and finds those that a full disk has stopped.

use futures_util::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{ListParams, LogParams};

use super::connection::Connection;
use super::exec::Container;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::workloads::{Disk, ETCD};

/// Prints the free space, and then the size of each directory that a restore has left, in bytes.
const MEASURE: &str = r#"data=${ETCD_DATA_DIR:-/var/lib/data}
df -B1 --output=avail "$data" | tail -n 1
du -sB1 "$data".before-* "$data".restored-* 2>/dev/null | cut -f 1"#;

/// Leaves out the members that cannot be asked. The size of their claims must do.
pub(super) async fn measure(connection: Connection<'_>) -> Result<Vec<Disk>, Fault> {
    let client = connection.etcd().await?;
    let members: Vec<_> = client
        .topology()
        .members()
        .iter()
        .map(|member| of_member(connection, member.name.to_string()))
        .collect();
    Ok(join_all(members).await.into_iter().flatten().collect())
}

async fn of_member(connection: Connection<'_>, member: String) -> Option<Disk> {
    let output = Container { connection, pod: &member, name: ETCD }.ask(MEASURE).await.ok()?;
    let mut numbers = output.split_whitespace().map_while(|number| number.parse::<u64>().ok());
    Some(Disk { free: numbers.next()?, left_over: numbers.sum(), member })
}

pub(super) async fn full(connection: Connection<'_>) -> Result<Vec<String>, Fault> {
    let api = connection.typed::<Pod>();
    let pods = api.list(&ListParams::default().labels("app=etcd")).await;
    let tail = LogParams {
        container: Some(ETCD.to_owned()),
        tail_lines: Some(60),
        ..LogParams::default()
    };
    let says_so = |text: &String| text.contains("no space left on device");
    let mut full = Vec::new();
    for pod in pods.map_err(Fault::api(format!("list pods in {}", connection.namespace)))? {
        // The message has only the end of a stack trace. The log needs a further permission.
        if let Some(message) = exit_message(&pod)
            && (says_so(&message) || api.logs(&pod.name_any(), &tail).await.iter().any(says_so))
        {
            full.push(pod.name_any());
        }
    }
    Ok(full)
}

/// Returns `None` if the member is ready, or has never exited.
fn exit_message(pod: &Pod) -> Option<String> {
    let mut containers = pod.status.iter().flat_map(|status| &status.container_statuses).flatten();
    let etcd = containers.find(|found| found.name == ETCD && !found.ready)?;
    let mut runs = etcd.state.iter().chain(&etcd.last_state);
    Some(runs.find_map(|state| state.terminated.as_ref())?.message.clone().unwrap_or_default())
}
