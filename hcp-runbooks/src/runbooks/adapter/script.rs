//! The init container that gives a member its data, and the Secret with the URL of the backup.

use std::sync::Arc;
use std::time::Duration;

use hcp_etcd::backup::{Backup, BackupError};
use k8s_openapi::api::core::v1::Secret;
use kube::api::{DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::connection::Connection;
use crate::runbooks::data::delivery::Delivery;
use crate::runbooks::data::effect::ScriptArguments;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::object::{MANAGER, items};
use crate::runbooks::data::view::workloads::{ETCD, RESTORE, STATEFUL_SET};

/// The time in which all members must have downloaded the backup.
pub(super) const URL_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);
/// The age at which a URL is replaced. It ends with the credentials that have signed it, and
/// temporary ones may have only five minutes left.
const URL_RENEWAL: Duration = Duration::from_secs(60);
pub(super) const RESTORE_SCRIPT: &str = include_str!("restore_member.sh");
/// The name of the volume on the node's disk.
const SCRATCH: &str = "hcp-restore-scratch";

/// Adds the script to the template of etcd, or removes it. etcd must still be stopped.
pub(super) async fn set(
    connection: Connection<'_>,
    arguments: Option<&ScriptArguments>,
) -> Result<(), Fault> {
    let side = connection.side;
    let set = connection.etcd_set().await?;
    if set.data["spec"]["replicas"] != 0 {
        return Err(Fault::Waiting(Wait::ChangeReverted { side, change: "stop etcd".to_owned() }));
    }
    let template = match arguments {
        Some(arguments) => {
            with_restore(&set, arguments).ok_or(Refusal::NoEtcdContainer { side })?
        }
        None => without_restore(&set),
    };
    connection.in_plane("apps/v1", STATEFUL_SET).update(&set, template).await
}

/// Asks the API server if it would accept the script. Changes nothing.
pub(super) async fn try_add(connection: Connection<'_>, backup: &Arc<Backup>) -> Result<(), Fault> {
    let arguments = ScriptArguments {
        directory: "trial".to_owned(),
        backup: backup.clone(),
        revision: backup.revision,
        undo: false,
    };
    let template = with_restore(&connection.etcd_set().await?, &arguments);
    let template =
        Patch::Merge(template.ok_or(Refusal::NoEtcdContainer { side: connection.side })?);
    let sets = connection.in_plane("apps/v1", STATEFUL_SET).api;
    let tried = sets.patch(ETCD, &PatchParams::default().dry_run(), &template).await;
    let what = format!("add an init container to StatefulSet {}/{ETCD}", connection.namespace);
    tried.map(drop).map_err(Fault::api(what))
}

/// Tells the pods where they get the backup.
pub(super) async fn renew_url(connection: Connection<'_>, backup: &Backup) -> Result<(), Fault> {
    write_url(connection, json!({ "name": RESTORE }), backup, URL_LIFETIME).await?;
    *connection.memory.url_written.lock().await = Some(Instant::now());
    Ok(())
}

pub(super) async fn url_is_fresh(connection: Connection<'_>) -> bool {
    connection
        .memory
        .url_written
        .lock()
        .await
        .is_some_and(|written| written.elapsed() < URL_RENEWAL)
}

/// Returns the URL of the backup, or `None` if it goes through the API server.
pub(super) async fn url(
    connection: Connection<'_>,
    backup: &Backup,
    lifetime: Duration,
) -> Result<Option<hcp_etcd::Secret>, Fault> {
    if connection.shared.options.delivery != Delivery::ApiServer && backup.is_plain() {
        match connection.shared.store.presigned_url(backup, lifetime).await {
            Err(BackupError::Config(_)) => {}
            signed => return Ok(Some(signed?)),
        }
    }
    if connection.shared.options.delivery == Delivery::PresignedUrl {
        Err(Refusal::NoUrl.into())
    } else {
        Ok(None)
    }
}

/// Writes a Secret with the settings that `curl` needs for the backup. They are empty if it has no URL.
pub(super) async fn write_url(
    connection: Connection<'_>,
    metadata: Value,
    backup: &Backup,
    lifetime: Duration,
) -> Result<(), Fault> {
    let url = url(connection, backup, lifetime).await?;
    let ca = connection.shared.options.store_ca.as_deref();
    if ca.is_some_and(|ca| !ca.contains("-----BEGIN ")) {
        return Err(Refusal::NotPem.into());
    }
    let trust = ca.map_or("", |_| "cacert = \"/etc/restore/ca.crt\"\n");
    let config = url.map(|url| format!("url = \"{}\"\n{trust}", url.reveal())).unwrap_or_default();
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": metadata,
        "stringData": { "curl": config, "ca.crt": ca.unwrap_or_default() },
    });
    let name = metadata["name"].as_str().unwrap_or_default();
    let ours = PatchParams::apply(MANAGER).force();
    let written = connection.typed::<Secret>().patch(name, &ours, &Patch::Apply(secret)).await;
    written.map(drop).map_err(Fault::api(format!("write Secret {name}")))
}

/// Returns a list of the pod template, without the entries that belong to the script.
pub(super) fn list(set: &DynamicObject, name: &str) -> Vec<Value> {
    let list = items(&set.data["spec"]["template"]["spec"][name]);
    list.iter().filter(|item| item["name"] != RESTORE && item["name"] != SCRATCH).cloned().collect()
}

fn template(init_containers: &[Value], volumes: &[Value]) -> Value {
    let spec = json!({ "initContainers": init_containers, "volumes": volumes });
    json!({ "spec": { "template": { "spec": spec } } })
}

fn without_restore(set: &DynamicObject) -> Value {
    template(&list(set, "initContainers"), &list(set, "volumes"))
}

fn with_restore(set: &DynamicObject, data: &ScriptArguments) -> Option<Value> {
    Some(with_container(set, restore_container(set, data, "")?))
}

/// The restore comes first: `reset-member` must find the restored data.
pub(super) fn with_container(set: &DynamicObject, restore: Value) -> Value {
    let init_containers = [vec![restore], list(set, "initContainers")].concat();
    template(&init_containers, &[list(set, "volumes"), script_volumes(RESTORE)].concat())
}

/// Returns the container that runs `restore_member.sh`, after the lines of `prologue`.
pub(super) fn restore_container(
    set: &DynamicObject,
    data: &ScriptArguments,
    prologue: &str,
) -> Option<Value> {
    let mut restore = script_container(set, &[prologue, RESTORE_SCRIPT].concat())?;
    restore["env"].as_array_mut()?.extend(
        [
            ("RESTORE_RUN", data.directory.clone()),
            ("RESTORE_SHA256", data.backup.sha256.to_string()),
            ("RESTORE_SIZE", data.backup.size.to_string()),
            ("RESTORE_BUMP", (data.revision - data.backup.revision).to_string()),
            ("RESTORE_UNDO", data.undo.to_string()),
        ]
        .map(|(name, value)| json!({ "name": name, "value": value })),
    );
    Some(restore)
}

/// Returns a container like that of etcd, which runs a script and mounts the [`script_volumes`].
pub(crate) fn script_container(set: &DynamicObject, script: &str) -> Option<Value> {
    let mut container =
        list(set, "containers").into_iter().find(|container| container["name"] == ETCD)?;
    let mut mounts = container["volumeMounts"].as_array().cloned().unwrap_or_default();
    mounts.push(json!({ "name": RESTORE, "mountPath": "/etc/restore", "readOnly": true }));
    mounts.push(json!({ "name": SCRATCH, "mountPath": "/etc/restore-scratch" }));
    container["name"] = RESTORE.into();
    container["command"] = json!(["/bin/sh", "-c", script]);
    container["volumeMounts"] = mounts.into();
    container["terminationMessagePolicy"] = "FallbackToLogsOnError".into();
    for unfit in ["args", "lifecycle", "livenessProbe", "ports", "readinessProbe", "startupProbe"] {
        container.as_object_mut()?.remove(unfit);
    }
    Some(container)
}

/// Returns the volume for a Secret of [`write_url`], and one for temporary files.
pub(crate) fn script_volumes(secret: &str) -> Vec<Value> {
    vec![
        json!({ "name": RESTORE, "secret": { "secretName": secret, "optional": true, "defaultMode": 0o440 } }),
        json!({ "name": SCRATCH, "emptyDir": {} }),
    ]
}
