//! Checks that the API server can read the Secrets in a backup, also after the run.

use hcp_etcd::backup::Backup;
use serde_json::json;

use crate::runbooks::data::decision::{Decision, Probe, SideReader, all_of, if_answered, refuse};
use crate::runbooks::data::reason::Refusal;

/// Refuses if the API server lacks a key of the backup, or loses it when the pause ends.
pub(crate) fn are_known(reader: SideReader<'_>, backup: &Backup) -> Decision {
    all_of(backup.encryption_keys.iter().map(|key| {
        let is_known = reader.probe(Probe::HasEncryptionKey(key.name.clone()))?;
        let managed = reader.cluster()?.and_then(|cluster| cluster.managed_keys.as_ref());
        if is_known && managed.is_none() {
            return Ok(());
        }
        // Without this list, the refusal only lacks its command.
        let secrets = if_answered(reader.key_secrets())?;
        let stays =
            managed.filter(|kept| !kept.is_empty()).zip(secrets).is_none_or(|(kept, all)| {
                kept.iter().any(|secret| all.get(secret).is_none_or(|name| *name == key.name))
            });
        if is_known && stays {
            return Ok(());
        }
        let secret = secrets.into_iter().flatten().find(|(_, name)| **name == key.name);
        let (field, remedy) = way_back(managed.is_some(), secret.is_some(), backup);
        let patch = field.zip(secret).map(|(field, (name, _))| {
            json!({ "spec": { "secretEncryption": { "aescbc": { field: { "name": name } } } } })
        });
        let patch = patch.map(|patch| patch.to_string());
        refuse(Refusal::BackupKeyMissing { key: key.name.clone(), remedy, patch })
    }))
}

/// Returns the field that must name the key, and the remedy.
const fn way_back(
    is_managed: bool,
    has_secret: bool,
    backup: &Backup,
) -> (Option<&'static str>, &'static str) {
    match (is_managed, has_secret) {
        (true, _) if backup.encryption_keys.len() > 1 => (
            None,
            "the cluster's OpenShift release keeps only one encryption key, but this backup needs \
             several, so choose a backup taken before or after the key rotation, not during it",
        ),
        (true, true) => (
            Some("activeKey"),
            "the cluster's OpenShift release ignores backupKey, so make the missing key the \
             active key in spec.secretEncryption again, while the HostedCluster is not paused; if \
             the hosted cluster's API is up, wait for the condition EtcdDataEncryptionUpToDate. \
             Rotate the key again after the restore",
        ),
        (true, false) => (
            None,
            "the cluster's OpenShift release ignores backupKey, so make the missing key the \
             active key in spec.secretEncryption again; no Secret with this key was found in the \
             HostedCluster's namespace, so first create one from your own copy of the old key (the \
             number in an aescbc key's name is the 32-bit FNV-1 hash of the key)",
        ),
        (false, true) => (
            Some("backupKey"),
            "make the missing key the backup key in spec.secretEncryption first",
        ),
        (false, false) => (
            None,
            "no Secret with this key was found, so first create one from your own copy of the old \
             key (the number in an aescbc key's name is the 32-bit FNV-1 hash of the key), and \
             make it the backup key in spec.secretEncryption",
        ),
    }
}
