//! One pod, from its first container to the end of its deletion.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use etcd_client::{Client, GetOptions};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ConfigMap, Container as ContainerSpec, Pod, Secret, Volume};
use kube::ResourceExt;
use kube::api::{Api, DeleteParams, Patch, PatchParams, Preconditions};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};

use super::container::{Container, Surroundings, runs_once};
use super::node::{Node, Round, now};
use super::objects::absent_is_fine;
use crate::TestkitError;
use crate::pki::write;

/// The longest time that a member may take to answer the readiness probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// A pod and its processes. Dropping it kills them.
pub(super) struct PodRun {
    name: String,
    address: Ipv4Addr,
    /// `true` if the pod runs etcd.
    is_member: bool,
    /// Init containers first.
    containers: Vec<Container>,
    member: Option<Client>,
    ready: bool,
    kill_at: Option<Instant>,
    conditions: BTreeMap<&'static str, (bool, Timestamp)>,
    reported: Value,
}

impl PodRun {
    pub(super) fn new(node: &Node, pod: &Pod) -> Self {
        let name = pod.name_any();
        let member = node.network.address(&name).ok();
        Self {
            address: member
                .or_else(|| node.images.address(pod))
                .unwrap_or_else(|| node.network.host(1)),
            is_member: member.is_some(),
            name,
            containers: specs(pod).map(|_| Container::default()).collect(),
            member: None,
            ready: false,
            kill_at: None,
            conditions: BTreeMap::new(),
            reported: Value::Null,
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) const fn address(&self) -> Ipv4Addr {
        self.address
    }

    pub(super) const fn is_ready_member(&self) -> bool {
        self.is_member && self.ready
    }

    pub(super) fn kill(&mut self) -> Result<(), TestkitError> {
        self.containers.iter_mut().try_for_each(Container::kill)
    }

    /// Starts the containers that are due, updates the pod's status, and finishes its deletion.
    pub(super) async fn sync(&mut self, round: &Round<'_>, pod: &Pod) -> Result<(), TestkitError> {
        for container in &mut self.containers {
            container.look()?;
        }
        if pod.metadata.deletion_timestamp.is_some() {
            return self.end(round, pod).await;
        }
        let started = self.start_due(round, pod).await;
        self.ready = self.answers(round, pod).await;
        self.report(round, pod).await?;
        started
    }

    /// Starts the next container that is due.
    async fn start_due(&mut self, round: &Round<'_>, pod: &Pod) -> Result<(), TestkitError> {
        let inits = inits(pod);
        for (index, spec) in specs(pod).enumerate() {
            let Some(container) = self.containers.get_mut(index) else { break };
            let is_init = index < inits;
            if is_init && container.has_succeeded() {
                continue;
            }
            if container.is_due() && !(runs_once(pod) && container.has_started()) {
                let Some(volumes) = mount(round, pod).await? else { break };
                let around = Surroundings {
                    node: round.node,
                    pod,
                    address: self.address,
                    volumes: &volumes,
                    hosts: round.node.network.hosts(
                        &round.node.namespace,
                        self.address,
                        round.ready,
                    ) + &round.node.images.hosts(),
                };
                let fail = round.faults.failing_starts.contains(&self.name);
                container.start(spec, &around, fail && !is_init)?;
                self.member = None;
            }
            if is_init {
                break;
            }
        }
        Ok(())
    }

    /// Asks the member for a serializable read, as `HyperShift`'s readiness probe does.
    async fn answers(&mut self, round: &Round<'_>, pod: &Pod) -> bool {
        if !self.containers.last().is_some_and(Container::is_running) {
            return false;
        }
        let node = round.node;
        if !self.is_member {
            return self.ready || node.images.is_ready(pod);
        }
        if self.member.is_none() {
            let client = super::connect(&node.tls, node.network, &node.namespace, &self.name);
            self.member = client.await.ok();
        }
        let Some(member) = &mut self.member else { return false };
        let read = member.get("health", Some(GetOptions::new().with_serializable()));
        matches!(timeout(PROBE_TIMEOUT, read).await, Ok(Ok(_)))
    }

    /// Writes the pod's status if it has changed.
    async fn report(&mut self, round: &Round<'_>, pod: &Pod) -> Result<(), TestkitError> {
        let inits = inits(pod);
        let initialized = self.containers.iter().take(inits).all(Container::has_succeeded);
        let has_address = self.containers.iter().any(Container::has_started);
        let statuses: Vec<_> = specs(pod)
            .zip(&self.containers)
            .enumerate()
            .map(|(index, (spec, container))| {
                let ready = if index < inits { container.has_succeeded() } else { self.ready };
                container.status(spec, pod, ready)
            })
            .collect();
        let (init_statuses, main_statuses) = statuses.split_at(inits.min(statuses.len()));
        let mut status = json!({
            "phase": self.phase(pod),
            "hostIP": "127.0.0.1",
            "initContainerStatuses": init_statuses,
            "containerStatuses": main_statuses,
            "conditions": self.conditions([
                ("PodScheduled", true),
                ("Initialized", initialized),
                ("ContainersReady", self.ready),
                ("Ready", self.ready),
            ]),
        });
        if has_address {
            let is_hidden = round.faults.hides_addresses;
            let address =
                if is_hidden { round.node.network.decoy(self.address) } else { self.address };
            status["podIP"] = json!(address);
            status["podIPs"] = json!([{ "ip": address }]);
        }
        if status == self.reported {
            return Ok(());
        }
        // With the UID, the server refuses the patch if a new pod has taken this name.
        let patch = Patch::Merge(json!({ "metadata": { "uid": pod.uid() }, "status": status }));
        let patched = round.api.patch_status(&self.name, &PatchParams::default(), &patch).await;
        absent_is_fine(patched).map_err(TestkitError::kube("write the status of a pod"))?;
        self.reported = status;
        Ok(())
    }

    fn phase(&self, pod: &Pod) -> &'static str {
        match self.containers.get(inits(pod)).filter(|main| main.has_started()) {
            None if runs_once(pod) && self.containers.iter().any(Container::has_failed) => "Failed",
            None => "Pending",
            Some(main) if main.is_running() || !runs_once(pod) => "Running",
            Some(main) if main.has_succeeded() => "Succeeded",
            Some(_) => "Failed",
        }
    }

    fn conditions(&mut self, all: [(&'static str, bool); 4]) -> Vec<Value> {
        let condition = |(name, holds): (&'static str, bool)| {
            let seen = self.conditions.entry(name).or_insert_with(|| (holds, now()));
            if seen.0 != holds {
                *seen = (holds, now());
            }
            let status = if holds { "True" } else { "False" };
            json!({ "type": name, "status": status, "lastTransitionTime": seen.1 })
        };
        all.into_iter().map(condition).collect()
    }

    /// Stops the processes, kills them after the grace period, and then finishes the deletion. A later
    /// deletion with a shorter period has no effect, as with many real kubelets.
    async fn end(&mut self, round: &Round<'_>, pod: &Pod) -> Result<(), TestkitError> {
        self.ready = false;
        if self.kill_at.is_none() {
            self.containers.iter().try_for_each(Container::terminate)?;
            let grace = pod.metadata.deletion_grace_period_seconds.unwrap_or_default();
            let grace = Duration::from_secs(u64::try_from(grace).unwrap_or_default());
            self.kill_at = Some(Instant::now() + grace);
        }
        let over = self.kill_at.is_some_and(|kill_at| kill_at <= Instant::now());
        if self.containers.iter().any(Container::is_running) && !over {
            return Ok(());
        }
        self.kill()?;
        let this = Preconditions { uid: pod.uid(), resource_version: None };
        let now = DeleteParams::default().grace_period(0).preconditions(this);
        let deleted = round.api.delete(&self.name, &now).await;
        absent_is_fine(deleted).map_err(TestkitError::kube("finish the deletion of a pod"))
    }
}

fn inits(pod: &Pod) -> usize {
    pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten()).count()
}

/// Returns the containers of a pod in the order of their starts.
fn specs(pod: &Pod) -> impl Iterator<Item = &ContainerSpec> {
    pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten().chain(&spec.containers))
}

/// Creates the volumes of a pod. Returns `None` if a volume is not available yet.
async fn mount(
    round: &Round<'_>,
    pod: &Pod,
) -> Result<Option<Vec<(String, PathBuf)>>, TestkitError> {
    if round.faults.held_volumes.contains(&pod.name_any()) {
        return Ok(None);
    }
    let dir = round.node.dir.join("pods").join(pod.uid().unwrap_or_default()).join("volumes");
    let mut volumes = Vec::new();
    for volume in pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()) {
        let directory = if let Some(claim) = &volume.persistent_volume_claim {
            let Some(directory) = round.claims.get(&claim.claim_name) else { return Ok(None) };
            directory.clone()
        } else {
            let directory = dir.join(&volume.name);
            std::fs::create_dir_all(&directory)
                .map_err(TestkitError::io("make a directory", &directory))?;
            write_files(round, volume, &directory).await?;
            directory
        };
        volumes.push((volume.name.clone(), directory));
    }
    Ok(Some(volumes))
}

/// Writes the files of a Secret or a `ConfigMap`.
async fn write_files(
    round: &Round<'_>,
    volume: &Volume,
    directory: &Path,
) -> Result<(), TestkitError> {
    let (client, namespace) = (round.client.clone(), &round.node.namespace);
    if let Some(source) = &volume.secret {
        let (api, name) = (Api::<Secret>::namespaced(client, namespace), &source.secret_name);
        let name = name.as_deref().unwrap_or_default();
        let secret = match source.optional {
            Some(true) => api.get_opt(name).await,
            _ => api.get(name).await.map(Some),
        };
        let secret = secret.map_err(TestkitError::kube("read a Secret that a pod mounts"))?;
        for (file, content) in secret.and_then(|secret| secret.data).into_iter().flatten() {
            write(&directory.join(file), &content.0, 0o600)?;
        }
    } else if let Some(source) = &volume.config_map {
        let map = Api::<ConfigMap>::namespaced(client, namespace).get(&source.name).await;
        let map = map.map_err(TestkitError::kube("read a ConfigMap that a pod mounts"))?;
        for (file, content) in map.data.into_iter().flatten() {
            write(&directory.join(file), content.as_bytes(), 0o644)?;
        }
    }
    Ok(())
}
