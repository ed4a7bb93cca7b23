//! The helper pod of a member: its manifest, its scripts and its states. Pure.
//!
//! The image of etcd has no shell. So one container receives the snapshot, the next runs `etcdutl`
//! in the image of etcd, and the last one waits for the swap.

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::{SetRestore, SetRestoreError};
use crate::kube::layout::Layout;
use crate::kube::placement::Demands;
use crate::snapshot::restore::MARK;

pub(super) const RECEIVE: &str = "receive";
pub(super) const HOLD: &str = "hold";
/// The label of a helper pod, whose value is the name of the `StatefulSet`, and its annotation with the token of the restore.
const HELPER: &str = "etcd.hcp/restore-v1";
/// The room for the write-ahead logs of the new and of the running member, in bytes.
const LOGS: u64 = 256_000_000;

const AWAIT_SNAPSHOT: &str = r#"trap 'rm -rf "$WORK"; exit 143' TERM
umask 077
rm -rf "$WORK"
mkdir -p "$WORK"
: >/dev/shm/ready
until [ -e "$WORK/snapshot.db" ]; do sleep 1 & wait; done"#;

const AWAIT_SWAP: &str = r#"trap 'rm -rf "$WORK"; exit 0' TERM
rm -f "$WORK/snapshot.db"
while :; do sleep 1 & wait; done"#;

/// Each `mv` is one step, and no member runs, so this may be killed at any point and run again.
pub(super) const SWAP: &str = r#"if [ "$(cat "$DATA/member/$MARK" 2>/dev/null)" != "$TOKEN" ]; then
    printf %s "$TOKEN" >"$WORK/data/member/$MARK"
    sync
    for old in "${WAL:-}" ${STALE:-}; do
        if [ -e "$old" ]; then mkdir -p "$DATA/member"; mv "$old" "$DATA/member/"; fi
    done
    number=1
    while [ -e "$DATA/member.old-$number" ]; do number=$((number + 1)); done
    if [ -e "$DATA/member" ]; then mv "$DATA/member" "$DATA/member.old-$number"; fi
    mv "$WORK/data/member" "$DATA/member"
fi
if [ -n "${WAL:-}" ] && [ ! -e "$WAL" ]; then mkdir -p "${WAL%/*}"; mv "$DATA/member/wal" "$WAL"; fi
sync"#;

/// The state of a helper pod.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Helper {
    /// It belongs to another restore.
    Outdated,
    Waiting(String),
    Receiving,
    Ready,
    Failed(String),
}

pub(super) fn name_of(member: &str) -> String {
    format!("hcp-restore-{member}")
}

/// Returns the script that stores a snapshot of this size. It must not fill the volume of a member that serves.
pub(super) fn receive(size: u64) -> String {
    let needed = (2 * size + LOGS) >> 10;
    format!(
        r#"until [ -e /dev/shm/ready ]; do sleep 1; done
rm -f "$WORK"/part.*
set -- $(df -Pk "$WORK" | tail -n 1)
[ "$4" -ge {needed} ] || {{ echo "the volume has $4 KiB free, and needs {needed}; expand it, or delete old data" >&2; exit 1; }}
head -c {size} >"$WORK/part.$$"
[ "$(wc -c <"$WORK/part.$$")" -eq {size} ]
mv "$WORK/part.$$" "$WORK/snapshot.db""#
    )
}

impl SetRestore {
    /// Returns the helper of a member. A volume can be mounted twice, but only on the member's `node`.
    pub(super) fn helper_pod(
        &self,
        layout: &Layout<'_>,
        member: &str,
        node: Option<&str>,
    ) -> Result<Pod, SetRestoreError> {
        let unreadable = || {
            SetRestoreError::Stalled(format!(
                "the data directory of {member} cannot be read from the template"
            ))
        };
        let (data, mount) =
            layout.data_dir(member).zip(layout.data_mount_of(member)).ok_or_else(unreadable)?;
        let (run, set, work) =
            (&self.journal.run, layout.set.name_any(), format!("{data}/restoring-hcp"));
        let (_, peer_url) =
            run.members.iter().find(|(name, _)| name.as_str() == member).ok_or_else(unreadable)?;
        let wal = layout.wal_dir(member).unwrap_or_default();
        let stale = layout.stale_files().join(" ");
        let variables = [
            ("DATA", &*data),
            ("WORK", &work),
            ("WAL", &wal),
            ("STALE", &stale),
            ("MARK", MARK),
            ("TOKEN", &run.token()),
        ]
        .map(|(name, value)| json!({ "name": name, "value": value }));
        let container = |name: &str, image: Option<&str>, command: Value| {
            json!({
                "name": name, "image": image, "command": command, "env": variables, "volumeMounts": [mount],
                "securityContext": layout.container.security_context,
                "resources": { "requests": { "cpu": "10m", "memory": "50Mi" } },
                "terminationMessagePolicy": "FallbackToLogsOnError",
            })
        };
        let shell = |name, script: &str| {
            container(name, Some(&self.helper_image), json!(["/bin/sh", "-ec", script]))
        };
        let unpack = json!([
            "etcdutl",
            "snapshot",
            "restore",
            format!("{work}/snapshot.db"),
            format!("--data-dir={work}/data"),
            format!("--name={member}"),
            format!("--initial-advertise-peer-urls={peer_url}"),
            format!("--initial-cluster={}", run.initial_cluster()),
            format!("--initial-cluster-token={}", run.token()),
            format!("--bump-revision={}", self.journal.revision - self.source.snapshot.revision),
            "--mark-compacted",
        ]);
        let template = layout.pod;
        let mut tolerations = json!(template.tolerations.clone().unwrap_or_default());
        if let (Some(all), Some(_)) = (tolerations.as_array_mut(), node) {
            // The member's node may be cordoned.
            all.push(json!({ "operator": "Exists", "effect": "NoSchedule" }));
        }
        // With the labels of the members, the pod would join their Service.
        let pod = json!({
            "metadata": { "name": name_of(member), "labels": { HELPER: set }, "annotations": { HELPER: run.token() } },
            "spec": {
                "initContainers": [shell(RECEIVE, AWAIT_SNAPSHOT), container("unpack", layout.container.image.as_deref(), unpack)],
                "containers": [shell(HOLD, AWAIT_SWAP)],
                "volumes": [{ "name": mount.name, "persistentVolumeClaim": { "claimName": format!("{}-{member}", mount.name) } }],
                "restartPolicy": "Never",
                "automountServiceAccountToken": false,
                "serviceAccountName": template.service_account_name,
                "imagePullSecrets": template.image_pull_secrets,
                "securityContext": template.security_context,
                "priorityClassName": template.priority_class_name,
                "nodeSelector": template.node_selector,
                "tolerations": tolerations,
                "affinity": affinity(layout, node),
            },
        });
        serde_json::from_value(pod).map_err(|_| unreadable())
    }
}

/// A helper decides the place of a new volume, so the helpers keep apart as the members do.
fn affinity(layout: &Layout<'_>, node: Option<&str>) -> Value {
    const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
    if let Some(node) = node {
        let name = json!({ "key": "metadata.name", "operator": "In", "values": [node] });
        return json!({ "nodeAffinity": { REQUIRED: { "nodeSelectorTerms": [{ "matchFields": [name] }] } } });
    }
    let demands = Demands::read(&json!({ "spec": layout.pod }));
    let others = json!({ "matchLabels": { HELPER: layout.set.name_any() } });
    let apart: Vec<_> = demands
        .spread
        .iter()
        .map(|key| json!({ "topologyKey": key, "labelSelector": others }))
        .collect();
    json!({ "nodeAffinity": { REQUIRED: demands.affinity }, "podAntiAffinity": { REQUIRED: apart } })
}

impl Helper {
    pub(super) fn of(pod: &Pod, token: &str) -> Self {
        if pod.metadata.deletion_timestamp.is_some() {
            return Self::Waiting("is terminating".to_owned());
        } else if pod.annotations().get(HELPER).is_none_or(|own| own != token) {
            return Self::Outdated;
        }
        let status = pod.status.clone().unwrap_or_default();
        let containers =
            || status.init_container_statuses.iter().chain(&status.container_statuses).flatten();
        let runs = |name| {
            containers().any(|it| {
                it.name == name && it.state.as_ref().is_some_and(|state| state.running.is_some())
            })
        };
        if let Some(problem) = containers().find_map(problem_of) {
            return Self::Failed(problem);
        } else if matches!(status.phase.as_deref(), Some("Failed" | "Succeeded")) {
            return Self::Failed(
                status.message.clone().unwrap_or_else(|| "it has ended".to_owned()),
            );
        } else if runs(HOLD) {
            return Self::Ready;
        } else if runs(RECEIVE) {
            return Self::Receiving;
        }
        let mut conditions = status.conditions.iter().flatten();
        let unmet = conditions
            .find(|condition| condition.status == "False")
            .and_then(|it| it.message.as_deref());
        Self::Waiting(format!("is not ready: {}", unmet.unwrap_or("see its events")))
    }
}

fn problem_of(container: &ContainerStatus) -> Option<String> {
    let state = container.state.as_ref()?;
    let (reason, message) =
        if let Some(ended) = state.terminated.as_ref().filter(|ended| ended.exit_code != 0) {
            (ended.reason.as_deref()?, &ended.message)
        } else {
            let waiting = state.waiting.as_ref()?;
            let passes = |reason: &str| {
                ["ContainerCreating", "PodInitializing", "ErrImagePull"].contains(&reason)
            };
            (waiting.reason.as_deref().filter(|reason| !passes(reason))?, &waiting.message)
        };
    let last_words =
        message.as_deref().unwrap_or_default().trim().lines().next_back().unwrap_or_default();
    Some(format!("container {}: {reason}: {}", container.name, last_words.escape_debug()))
}
