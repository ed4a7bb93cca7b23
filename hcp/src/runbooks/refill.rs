//! Gives all members of an etcd the data of one backup, or their old data back.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::health::{AlarmKind, MemberObservation};
use hcp_etcd::kube::{Access, HostedEtcd, LeaseLogbook};
use hcp_etcd::recovery::{ClusterApi as _, Depth, LogbookStore as _, Maintenance, hands_off};
use hcp_etcd::{Clock as _, Diagnosis, DiagnosisPolicy, History, SystemClock, diagnose};
use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};

use super::fitness::Etcd;
use super::objects::Objects;
use super::workload::{Workload, replicas_of};
use super::{BY_HAND, RunbookError, recovery_job, refused};

pub(super) const ETCD: &str = "etcd";
/// The beginning of each reason for which a runbook forbids repairs.
pub(super) const OURS: &str = "a runbook";
/// The name of the Secret, the volume and the init container that give a member its data.
const RESTORE: &str = "hcp-restore";
/// The time in which all members must have downloaded the backup.
pub(super) const URL_LIFE: Duration = Duration::from_secs(24 * 60 * 60);

/// The etcd of a control plane, and the store with its backups.
pub(super) struct Refill<'a> {
    pub(super) client: &'a Client,
    pub(super) namespace: &'a str,
    pub(super) store: &'a BackupStore,
    pub(super) options: &'a Options,
}

/// The settings of one process. The record of a run does not keep them.
#[derive(Default)]
pub(super) struct Options {
    /// The certificate authority of the store, in PEM.
    pub(super) ca: Option<String>,
    pub(super) access: Access,
    pub(super) skips_trial: bool,
    /// `true` if this process has written the URL. That of an earlier one may have expired, or have had wrong settings.
    has_written_url: AtomicBool,
}

/// The data that the members get.
pub(super) struct Data<'a> {
    /// A name for the directories on the volumes.
    pub(super) run: String,
    pub(super) backup: &'a Backup,
    /// The revision at which the restored members start.
    pub(super) revision: u64,
    /// `true` if the members get the data back that they had before.
    pub(super) undo: bool,
    pub(super) replicas: i32,
    /// The number of members that must become ready.
    pub(super) ready: i32,
}

impl Data<'_> {
    /// Returns the number of members that must have run the script. The others must never be a majority.
    fn enough(&self) -> i32 {
        self.ready.max(self.replicas / 2 + 1)
    }
}

impl Refill<'_> {
    pub(super) fn etcd(&self) -> Workload {
        Workload::new(self.client, self.namespace, "StatefulSet", ETCD)
    }

    pub(super) fn logbook(&self) -> LeaseLogbook {
        LeaseLogbook::new(self.client.clone(), self.namespace)
    }

    /// Returns the reason for which automatic repairs are forbidden.
    pub(super) async fn hands_off(&self) -> Result<Option<String>, RunbookError> {
        Ok(self.logbook().load().await.map_err(RunbookError::etcd)?.hands_off)
    }

    /// Forbids automatic repairs for this reason, or allows them. If a person has forbidden them, this stays.
    pub(super) async fn forbid_repairs(&self, why: Option<&str>) -> Result<(), RunbookError> {
        if !why.is_some_and(|why| why.starts_with(OURS)) {
            recovery_job::resume(self.client, self.namespace).await?;
        }
        if self.hands_off().await?.is_some_and(|it| !it.starts_with(OURS)) {
            return Ok(());
        }
        hands_off(&self.logbook(), why).await.map_err(RunbookError::etcd)
    }

    /// Declares that the cluster with the new data is the right one.
    pub(super) async fn accept(&self) -> Result<(), RunbookError> {
        let executor = self.discover().await?.executor(std::env::temp_dir());
        let mut executor = executor.map_err(RunbookError::etcd)?;
        executor.accept_cluster().await.map(drop).map_err(RunbookError::etcd)
    }

    /// Lets each pod of etcd run `restore_member.sh` before it starts its member. Stops the pods.
    pub(super) async fn add(&self, data: &Data<'_>) -> Result<Option<String>, RunbookError> {
        let set = self.set().await?;
        // A member that somebody has started since would keep its data.
        if let Some(missing) = self.etcd().stop().await? {
            return Ok(Some(missing));
        }
        if !data.undo {
            self.write_secret(data).await?;
        }
        self.etcd().patch(&set, self.template(&set, data)?).await?;
        Ok(None)
    }

    /// Asks the API server if it would accept the script. A policy must refuse it now, and not when etcd is down.
    pub(super) async fn try_add(&self, backup: &Backup) -> Result<(), RunbookError> {
        let (run, revision) = ("trial".to_owned(), backup.revision);
        let data = Data { run, backup, revision, undo: false, replicas: 0, ready: 0 };
        let template = Patch::Merge(self.template(&self.set().await?, &data)?);
        let sets = Objects::new(self.client, self.namespace, "apps/v1", "StatefulSet").api;
        let tried = sets.patch(ETCD, &PatchParams::default().dry_run(), &template).await;
        let what = format!("add an init container to StatefulSet {}/{ETCD}", self.namespace);
        tried.map(drop).map_err(RunbookError::api(what))
    }

    fn template(&self, set: &DynamicObject, data: &Data<'_>) -> Result<Value, RunbookError> {
        with_restore(set, data).ok_or_else(|| self.lacks_container())
    }

    pub(super) fn lacks_container(&self) -> RunbookError {
        let namespace = self.namespace;
        RunbookError::Refused(format!("StatefulSet {namespace}/{ETCD} has no container {ETCD}"))
    }

    /// Tells the pods where they get the backup.
    async fn write_secret(&self, data: &Data<'_>) -> Result<(), RunbookError> {
        self.write_url(json!({ "name": RESTORE }), data.backup, URL_LIFE).await?;
        self.options.has_written_url.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Writes a Secret with the settings that `curl` needs for the backup.
    pub(super) async fn write_url(
        &self,
        metadata: Value,
        backup: &Backup,
        valid: Duration,
    ) -> Result<(), RunbookError> {
        let url = self.store.presigned_url(backup, valid).await?;
        let ca = self.options.ca.as_deref();
        if ca.is_some_and(|ca| !ca.contains("-----BEGIN ")) {
            return Err(refused(
                "`with_ca` takes the text of a certificate in PEM, not the name of its file",
            ));
        }
        let trust = ca.map_or("", |_| "cacert = \"/etc/restore/ca.crt\"\n");
        let config = format!("url = \"{}\"\n{trust}", url.reveal());
        let secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": metadata,
            "stringData": { "curl": config, "ca.crt": ca.unwrap_or_default() },
        });
        let name = metadata["name"].as_str().unwrap_or_default();
        let ours = PatchParams::apply("hcp").force();
        let written = self.secrets().patch(name, &ours, &Patch::Apply(secret)).await;
        written.map(drop).map_err(RunbookError::api(format!("write Secret {name}")))
    }

    /// Replaces the URL that an earlier process has given to the script.
    async fn renew_url(&self, data: &Data<'_>) -> Result<(), RunbookError> {
        if !data.undo
            && !self.options.has_written_url.load(Ordering::Relaxed)
            && self.has_script().await?
        {
            self.write_secret(data).await?;
        }
        Ok(())
    }

    /// Starts all members with the script. The operator removes the script if somebody unpauses the cluster.
    pub(super) async fn start_with_script(
        &self,
        data: &Data<'_>,
    ) -> Result<Option<String>, RunbookError> {
        // If all members serve the new data, one of them may have joined later, and the script would replace its data.
        let is_filled = |it: Etcd| {
            !data.undo && it.healthy >= data.replicas && it.revision >= Some(data.revision)
        };
        if !self.has_script().await?
            && !is_filled(self.state().await)
            && let Some(missing) = self.add(data).await?
        {
            return Ok(Some(missing));
        }
        self.start(data).await
    }

    /// Starts all members, and waits until they hold the same data. With their old data, only the pods must be ready.
    pub(super) async fn start(&self, data: &Data<'_>) -> Result<Option<String>, RunbookError> {
        self.renew_url(data).await?;
        let missing = self.etcd().start(data.replicas, data.ready).await?;
        if let Some(missing) = missing {
            return Ok(Some(format!("{missing}{}", trust_remedy(&missing))));
        }
        if data.undo {
            let is_moving = self.has_script().await?;
            return if is_moving {
                self.etcd().wait_for(RESTORE, data.enough()).await
            } else {
                Ok(None)
            };
        }
        let (client, diagnosis) = self.diagnose(Depth::Everyone).await?;
        let revision = diagnosis.position.map_or(0, |read| read.position.revision);
        if let Some(silent) = diagnosis.members.iter().find(|member| member.revision.is_none()) {
            return Ok(Some(format!(
                "{} does not answer this program, so the data cannot be compared\n{diagnosis}",
                silent.name
            )));
        }
        if !diagnosis.all_stores_agree() || revision < data.revision {
            return Ok(Some(format!(
                "the members do not hold the same restored data\n{diagnosis}"
            )));
        }
        // When the pods start once more, etcd has removed the history.
        if diagnosis.alarms.is_empty() || self.has_script().await? {
            return Ok(None);
        }
        disarm(&client, &diagnosis).await?;
        Ok(Some("an alarm was raised when the backup was taken, and must end".to_owned()))
    }

    /// Returns the state of etcd. An etcd that cannot be asked does not serve.
    pub(super) async fn state(&self) -> Etcd {
        self.diagnose(Depth::Status).await.map(|(_, it)| Etcd::from(&it)).unwrap_or_default()
    }

    /// Returns the revision of etcd, or `None` if etcd does not serve.
    pub(super) async fn revision(&self) -> Option<u64> {
        self.state().await.revision
    }

    /// Returns the first write of a client after this revision.
    pub(super) async fn first_write_after(
        &self,
        revision: u64,
    ) -> Result<Option<hcp_etcd::Write>, RunbookError> {
        self.connect().await?.first_write_after(revision).await.map_err(RunbookError::etcd)
    }

    /// Returns the revision of the last write of a client, if it is among the last 50 up to `newest`. The others are ends of leases.
    pub(super) async fn last_write(&self, newest: u64) -> Result<Option<u64>, RunbookError> {
        let client = self.connect().await?;
        for revision in (2..=newest).rev().take(50) {
            if client.first_write_after(revision - 1).await.map_err(RunbookError::etcd)?.is_some() {
                return Ok(Some(revision));
            }
        }
        Ok(None)
    }

    /// Returns a client of the members.
    pub(super) async fn connect(&self) -> Result<hcp_etcd::Client, RunbookError> {
        self.discover().await?.client().map_err(RunbookError::etcd)
    }

    pub(super) async fn discover(&self) -> Result<HostedEtcd, RunbookError> {
        let etcd = HostedEtcd::of_namespace(self.client, self.namespace).await;
        Ok(etcd.map_err(RunbookError::etcd)?.with_access(self.options.access))
    }

    /// Probes the members. Refuses if pods are ready, but none answers: this process could not check the data either.
    pub(super) async fn reach_members(&self) -> Result<Vec<MemberObservation>, RunbookError> {
        let members = self.connect().await?.observe(Depth::Status).await.members;
        let errors: Option<Vec<_>> =
            members.iter().map(|member| member.status.as_ref().err()).collect();
        match errors.as_deref() {
            Some([error, ..]) if self.etcd().ready().await? > 0 => Err(refused(format!(
                "pods of etcd in {} are ready, but none answers this program: {error}",
                self.namespace
            ))),
            _ => Ok(members),
        }
    }

    pub(super) async fn diagnose(
        &self,
        depth: Depth,
    ) -> Result<(hcp_etcd::Client, Diagnosis), RunbookError> {
        let client = self.connect().await?;
        let seen = client.observe(depth).await;
        let (history, policy) = (History::default(), DiagnosisPolicy::default());
        let diagnosis = diagnose(&seen, &history, &policy, SystemClock.now());
        Ok((client, diagnosis))
    }

    /// Starts the pods once more, without the script.
    pub(super) async fn remove(&self, data: &Data<'_>) -> Result<Option<String>, RunbookError> {
        let set = self.set().await?;
        if has_restore(&set) {
            // As long as the script is there, a new pod gives a member its data that has lost them since. Such a member
            // can only join the others when all start anew: the leader still believes that it has more.
            if replicas_of(&set) > 0
                && let Some(missing) = self.etcd().wait_for(RESTORE, data.enough()).await?
            {
                self.renew_url(data).await?;
                return Ok(Some(missing));
            }
            // A rolling update would wait for members that were broken before the run.
            let missing = self.etcd().stop().await?;
            if missing.is_none() {
                self.etcd().patch(&set, without_restore(&set)).await?;
            }
            return Ok(missing.or_else(|| Some("the pods must start once more".to_owned())));
        }
        if let Some(missing) = self.start(data).await? {
            return Ok(Some(missing));
        }
        self.delete_secret().await.map(|()| None)
    }

    /// Deletes the Secret with the URL of the backup.
    pub(super) async fn delete_secret(&self) -> Result<(), RunbookError> {
        self.delete_url(RESTORE).await
    }

    /// Deletes a Secret of [`write_url`](Self::write_url).
    pub(super) async fn delete_url(&self, name: &str) -> Result<(), RunbookError> {
        match self.secrets().delete(name, &DeleteParams::default()).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            deleted => {
                let what = format!("delete Secret {}/{name}", self.namespace);
                deleted.map(drop).map_err(RunbookError::api(what))
            }
        }
    }

    /// Returns `true` if the template of etcd has the restore script.
    pub(super) async fn has_script(&self) -> Result<bool, RunbookError> {
        Ok(has_restore(&self.set().await?))
    }

    fn secrets(&self) -> Api<Secret> {
        Api::namespaced(self.client.clone(), self.namespace)
    }

    pub(super) async fn set(&self) -> Result<DynamicObject, RunbookError> {
        let gone = || {
            RunbookError::Refused(format!(
                "StatefulSet {}/{ETCD} is gone, and only the operator can create it; {BY_HAND}",
                self.namespace
            ))
        };
        self.etcd().get().await?.ok_or_else(gone)
    }
}

/// Ends all alarms. Until then, etcd refuses writes.
async fn disarm(client: &hcp_etcd::Client, diagnosis: &Diagnosis) -> Result<(), RunbookError> {
    let members = || diagnosis.members.iter().map(|member| &member.name);
    for alarm in &diagnosis.alarms {
        let (Some(cluster), Some(via)) = (diagnosis.cluster_id, members().next()) else { break };
        if alarm.kind == AlarmKind::NoSpace {
            // A file keeps its size when the history is removed, and a full one raises the alarm again.
            for member in members() {
                // etcd can serve without this.
                let _ = client.maintain(member, cluster, &Maintenance::Defragment).await;
            }
        }
        let disarming = Maintenance::Disarm(*alarm);
        client.maintain(via, cluster, &disarming).await.map_err(RunbookError::etcd)?;
    }
    Ok(())
}

fn list(set: &DynamicObject, name: &str) -> Vec<Value> {
    let list = set.data.pointer(&format!("/spec/template/spec/{name}")).and_then(Value::as_array);
    list.into_iter().flatten().filter(|item| item["name"] != RESTORE).cloned().collect()
}

/// Returns `true` if the template of etcd has the restore script.
pub(super) fn has_restore(set: &DynamicObject) -> bool {
    set.data
        .pointer("/spec/template/spec/initContainers")
        .and_then(Value::as_array)
        .is_some_and(|containers| containers.iter().any(|container| container["name"] == RESTORE))
}

fn template(init_containers: &[Value], volumes: &[Value]) -> Value {
    let spec = json!({ "initContainers": init_containers, "volumes": volumes });
    json!({ "spec": { "template": { "spec": spec } } })
}

fn without_restore(set: &DynamicObject) -> Value {
    template(&list(set, "initContainers"), &list(set, "volumes"))
}

/// The restore comes first: `reset-member` must find the restored data.
fn with_restore(set: &DynamicObject, data: &Data<'_>) -> Option<Value> {
    let mut restore = script_container(set, include_str!("restore_member.sh"))?;
    restore["env"].as_array_mut()?.extend(
        [
            ("RESTORE_RUN", data.run.clone()),
            ("RESTORE_SHA256", data.backup.sha256.to_string()),
            ("RESTORE_BUMP", (data.revision - data.backup.revision).to_string()),
            ("RESTORE_UNDO", data.undo.to_string()),
        ]
        .map(|(name, value)| json!({ "name": name, "value": value })),
    );
    let init_containers = [vec![restore], list(set, "initContainers")].concat();
    Some(template(&init_containers, &[list(set, "volumes"), vec![url_volume(RESTORE)]].concat()))
}

/// Returns a container like that of etcd, which runs a script and mounts the [`url_volume`].
pub(super) fn script_container(set: &DynamicObject, script: &str) -> Option<Value> {
    let mut container =
        list(set, "containers").into_iter().find(|container| container["name"] == ETCD)?;
    let mut mounts = container["volumeMounts"].as_array().cloned().unwrap_or_default();
    mounts.push(json!({ "name": RESTORE, "mountPath": "/etc/restore", "readOnly": true }));
    container["name"] = RESTORE.into();
    container["command"] = json!(["/bin/sh", "-c", script]);
    container["volumeMounts"] = mounts.into();
    container["terminationMessagePolicy"] = "FallbackToLogsOnError".into();
    for unfit in ["args", "lifecycle", "livenessProbe", "ports", "readinessProbe", "startupProbe"] {
        container.as_object_mut()?.remove(unfit);
    }
    Some(container)
}

/// Returns the volume for a Secret of [`Refill::write_url`].
pub(super) fn url_volume(secret: &str) -> Value {
    json!({ "name": RESTORE, "secret": { "secretName": secret, "optional": true, "defaultMode": 0o440 } })
}

/// Returns the remedy if this output of `curl` shows an unknown certificate authority, and otherwise nothing.
pub(super) fn trust_remedy(output: &str) -> &'static str {
    let is_untrusted = ["curl: (60)", "curl: (77)"].iter().any(|code| output.contains(code));
    if is_untrusted { "; etcd does not trust the store, so continue with `with_ca`" } else { "" }
}
