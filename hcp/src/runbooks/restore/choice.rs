//! The choice of the backup, and the checks that must fail before the cluster is down.

use hcp_core::api::HostedCluster;
use hcp_core::pause::Target;
use hcp_etcd::ClusterId;
use hcp_etcd::backup::{Backup, BackupStore};
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use serde_json::Value;

use crate::runbooks::permissions::Permissions;
use crate::runbooks::refill::{Options, Refill, URL_LIFE};
use crate::runbooks::space::refuse_small_volumes;
use crate::runbooks::workload::Workload;
use crate::runbooks::{RunbookError, refused};

/// Returns the named backup, or else the newest one. Refuses if the restore of this backup would fail.
pub(super) async fn choose(
    client: &Client,
    target: &Target,
    namespace: &str,
    store: &BackupStore,
    named: Option<&Backup>,
) -> Result<Backup, RunbookError> {
    let cluster = target.to_string();
    let hosted = Api::<HostedCluster>::namespaced(client.clone(), &target.namespace);
    let failed = RunbookError::api(format!("read HostedCluster {cluster}"));
    let id = hosted.get(&target.name).await.map_err(failed)?.spec.cluster_id;
    Workload::refuse_unfit(client, namespace).await?;
    Permissions::to_refill(&target.namespace, namespace)
        .require(client, "management cluster")
        .await?;
    let etcd = Refill { client, namespace, store, options: &Options::default() };
    let members = etcd.reach_members().await?;
    if named.is_none()
        && let Some(manifest) = store.list_newer_formats(&cluster).await?.first()
    {
        return Err(refused(format!(
            "a newer version of this crate has written {manifest}, which may be the newest backup; update this program, or name a backup"
        )));
    }
    let running = members.iter().filter_map(|it| it.status.as_ref().ok());
    let running: Vec<_> = running.map(|it| (it.cluster_id, it.revision)).collect();
    let chosen = match named {
        Some(backup) => Some(backup.clone()),
        None => newest_of(store.list(&cluster).await?, id.as_deref(), &running)?,
    };
    let Some(backup) = chosen else {
        return Err(refused(format!(
            "the store has no backup under the name {cluster} with the OpenShift id of this cluster; check the store; if `BackupStore::list` shows the right one, name it"
        )));
    };
    if backup.cluster != cluster || !backup.may_be_of(id.as_deref()) {
        return Err(refused(format!(
            "the backup is of {} (OpenShift id {}), not of {cluster} ({}); choose one of this cluster",
            backup.cluster,
            backup.openshift_id.as_deref().unwrap_or("unknown"),
            id.as_deref().unwrap_or("unknown"),
        )));
    }
    // These fail now rather than when the cluster is down.
    refuse_small_volumes(client, namespace, &members, &backup).await?;
    store.verify(&backup).await?;
    store.presigned_url(&backup, URL_LIFE).await?;
    etcd.try_add(&backup).await?;
    refuse_lost_key(client, namespace, &backup).await?;
    Ok(backup)
}

/// Returns the first backup of the cluster with that id, which is the newest. Refuses if etcd may have lost its data before it was
/// taken, or has gone back to older ones since. `running` has the cluster id and the revision of each member that answers.
fn newest_of(
    mut backups: Vec<Backup>,
    id: Option<&str>,
    running: &[(ClusterId, u64)],
) -> Result<Option<Backup>, RunbookError> {
    // Another management cluster may have a cluster of the same name in the store. While a cluster is being installed, and after
    // etcd has lost its data, backups have no id.
    backups.retain(|backup| id.is_none() || backup.openshift_id.as_deref() == id);
    let Some(newest) = backups.first() else { return Ok(None) };
    // The source of a move, or a restore that was undone, looks the same. Only a person knows which data count.
    if let Some(fuller) = backups.iter().find(|it| crate::runbooks::has_lost(it, newest)) {
        return Err(refused(format!(
            "etcd has lost data, or has gone back to older ones, since {fuller}; the newest backup is {newest}; name the right one"
        )));
    }
    let goes_on =
        |it: &&Backup| running.iter().any(|(id, now)| *id == it.cluster_id && *now >= it.revision);
    if let Some(older) =
        backups.iter().find(goes_on).filter(|it| it.cluster_id != newest.cluster_id)
    {
        return Err(refused(format!(
            "etcd has gone back to the data of {older}, as after an undo; the newest backup, {newest}, has other data; name the right one"
        )));
    }
    Ok(backups.into_iter().next())
}

/// Refuses if the API server could not read the Secrets in the backup.
pub(super) async fn refuse_lost_key(
    client: &Client,
    namespace: &str,
    backup: &Backup,
) -> Result<(), RunbookError> {
    if let Some(key) = lost_key(client, namespace, backup).await? {
        return Err(refused(format!(
            "Secrets in the backup cannot be read without the encryption key {key}, which the API server does not have; make it the backup key in spec.secretEncryption first"
        )));
    }
    Ok(())
}

/// Returns an encryption key that the backup needs and the API server does not have.
async fn lost_key(
    client: &Client,
    namespace: &str,
    backup: &Backup,
) -> Result<Option<String>, RunbookError> {
    let server = Workload::api_server(client, namespace).get().await?;
    let volumes = server.as_ref().map(|server| &server.data["spec"]["template"]["spec"]["volumes"]);
    let mut volumes = volumes.and_then(Value::as_array).into_iter().flatten();
    let config = volumes.find(|volume| volume["name"] == "kas-secret-encryption-config");
    let Some(name) = config.and_then(|volume| volume["secret"]["secretName"].as_str()) else {
        return Ok(backup.encryption_keys.first().map(|key| key.name.clone()));
    };
    let secrets = Api::<Secret>::namespaced(client.clone(), namespace);
    let secret = secrets.get(name).await;
    let secret = secret.map_err(RunbookError::api(format!("read Secret {namespace}/{name}")))?;
    let config = secret.data.unwrap_or_default().remove("config.yaml").unwrap_or_default();
    let config = String::from_utf8_lossy(&config.0);
    let mut needed = backup.encryption_keys.iter().map(|key| &key.name);
    let words = || config.split(|it: char| it.is_whitespace() || "\"',{}".contains(it));
    Ok(needed.find(|name| words().all(|word| word != *name)).cloned())
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::json;

    use super::*;

    pub(crate) fn backup(revision: u64) -> Backup {
        let backup = json!({
            "format": 1, "cluster": "clusters/prod", "time": "2026-01-01T00:00:00Z", "cluster_id": "c494b4b56931f010",
            "revision": revision, "keys": 1, "size": 1, "sha256": "ab".repeat(32), "member": "etcd-0",
            "etcd_version": "3.5.33", "encryption_keys": [], "unsaved_keys": [], "file": "a.db",
        });
        serde_json::from_value(backup).unwrap()
    }

    #[test]
    fn the_backup_of_an_emptied_etcd_is_not_restored_by_default() {
        assert_eq!(newest_of(vec![], None, &[]).unwrap(), None);
        let newest = newest_of(vec![backup(9), backup(9), backup(3)], None, &[]).unwrap();
        assert_eq!(newest.unwrap().revision, 9);
        let refused =
            newest_of(vec![backup(4), backup(3), backup(9)], None, &[]).unwrap_err().to_string();
        assert!(refused.contains("etcd has lost data"), "{refused}");
        let (mut emptied, mut young) = (backup(9), backup(4));
        (emptied.born, young.born) = (Some(6), Some(3));
        newest_of(vec![emptied, young], None, &[]).unwrap_err();
    }

    #[test]
    fn a_backup_of_data_that_the_cluster_has_left_is_not_restored_by_default() {
        let of = |cluster_id: u64, revision| {
            let mut backup = backup(revision);
            (backup.cluster_id, backup.born) = (ClusterId::new(cluster_id), Some(3));
            backup
        };
        newest_of(vec![of(1, 9), of(2, 1_000), of(1, 9)], None, &[]).unwrap_err();
        // After an undo, the members have the first data again. An emptied member has their id, too.
        for (id, revision, is_refused) in [(1, 12, true), (1, 1, false), (2, 1_001, false)] {
            let running = [(ClusterId::new(id), revision)];
            assert_eq!(
                newest_of(vec![of(2, 1_000), of(1, 9)], None, &running).is_err(),
                is_refused
            );
        }
    }

    #[test]
    fn the_backup_of_another_cluster_of_that_name_is_not_restored_by_default() {
        let of = |id: &str, revision| {
            let mut backup = backup(revision);
            backup.openshift_id = Some(id.to_owned());
            backup
        };
        let both = vec![of("theirs", 9), of("ours", 5), of("theirs", 8)];
        assert_eq!(newest_of(both, Some("ours"), &[]).unwrap(), Some(of("ours", 5)));
        assert_eq!(newest_of(vec![of("theirs", 9)], Some("ours"), &[]).unwrap(), None);
        let installing = vec![backup(6), of("ours", 5)];
        assert_eq!(newest_of(installing, Some("ours"), &[]).unwrap(), Some(of("ours", 5)));
    }
}
