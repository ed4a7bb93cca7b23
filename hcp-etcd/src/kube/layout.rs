//! [`Layout`]: the members of any `StatefulSet` of etcd, and the obstacles to their repair. Pure.

mod addresses;
#[cfg(feature = "backup")]
mod restore_obstacle;
#[cfg(feature = "backup")]
mod restoring;

use std::path::Path;
use std::sync::Arc;

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec};
use k8s_openapi::api::core::v1::{Container, PersistentVolumeClaim, PodSpec, Service, VolumeMount};
use kube::ResourceExt as _;

pub(super) use self::addresses::names_pod;
use super::environment::{Environment, Sources};
use super::obstacle::RepairObstacle;
use super::pod::ETCD;
use super::settings::Settings;
use super::spec::{pod_of_set, set_spec};

/// Flags that give a new member other data, or other peers, than those of the member list.
const UNSUPPORTED_FLAGS: [&str; 5] =
    ["config-file", "discovery", "discovery-srv", "force-new-cluster", "wal-dir"];

/// A `StatefulSet`, and its container with etcd.
pub(super) struct Layout<'a> {
    pub(super) set: &'a StatefulSet,
    pub(super) spec: &'a StatefulSetSpec,
    pub(super) pod: &'a PodSpec,
    pub(super) container: &'a Container,
    sources: Arc<Sources>,
}

impl<'a> Layout<'a> {
    /// Without a name, the container is the only one, or else `etcd`. An error is the problem.
    pub(super) fn of(set: &'a StatefulSet, container: Option<&str>) -> Result<Self, String> {
        let (spec, pod) = set_spec(set).zip(pod_of_set(set)).ok_or("has no pod template")?;
        let name = container.unwrap_or(match pod.containers.as_slice() {
            [only] => &only.name,
            _ => ETCD,
        });
        let found = pod.containers.iter().find(|container| container.name == name);
        let container = found.ok_or_else(|| {
            let names: Vec<_> = pod.containers.iter().map(|other| other.name.as_str()).collect();
            format!(
                "has no container {name}, only [{}]; repeat the command with the option \
                 `container`, set to the one that runs etcd",
                names.join(", ")
            )
        })?;
        Ok(Self { set, spec, pod, container, sources: Arc::default() })
    }

    /// Adds the objects from which the container takes variables.
    pub(super) fn with_sources(self, sources: &Arc<Sources>) -> Self {
        Self { sources: Arc::clone(sources), ..self }
    }

    /// Returns the template of the claim on which the data directory lies.
    pub(super) fn claim(&self) -> Option<&'a PersistentVolumeClaim> {
        let mount = self.data_mount()?;
        self.spec
            .volume_claim_templates
            .iter()
            .flatten()
            .find(|claim| claim.name_any() == mount.name)
    }

    pub(super) fn data_dir(&self, pod: &str) -> Option<String> {
        self.settings(pod).get("data-dir").map(str::to_owned)
    }

    pub(super) fn data_mount(&self) -> Option<&'a VolumeMount> {
        self.mount_around(&self.data_dir(self.pods().first().map_or("", String::as_str))?)
    }

    fn mount_around(&self, directory: &str) -> Option<&'a VolumeMount> {
        let mounts = self.container.volume_mounts.iter().flatten();
        let around = mounts.filter(|mount| Path::new(directory).starts_with(&mount.mount_path));
        around.max_by_key(|mount| mount.mount_path.len())
    }

    /// Returns the space quota in bytes. Returns `None` if the value is not a number, or may be set elsewhere.
    pub(super) fn quota(&self) -> Option<u64> {
        const DEFAULT: u64 = 2 << 30;
        let settings = self.any_settings();
        match settings.get("quota-backend-bytes") {
            Some("0") => Some(DEFAULT),
            Some(text) => text.parse().ok(),
            None => {
                let has_others = !settings.environment.unread.is_empty()
                    || settings.get("config-file").is_some();
                (settings.starts_only_etcd() && !has_others).then_some(DEFAULT)
            }
        }
    }

    /// Returns the name of the Service that gives the pods their host names.
    pub(super) fn service(&self) -> Option<&'a str> {
        self.spec.service_name.as_deref().filter(|name| !name.is_empty())
    }

    /// Returns the reasons why a pod with an empty claim might not join the running cluster.
    pub(super) fn obstacles(&self, service: Option<&Service>) -> Vec<RepairObstacle> {
        let mut found = self.obstacles_to_joining();
        let owners = self.set.owner_references();
        if let Some(owner) = owners.iter().find(|owner| owner.controller == Some(true)) {
            // A status shows only the first obstacle, and nobody should edit an operator's template.
            found.insert(0, RepairObstacle::Operator { kind: owner.kind.clone() });
        }
        if self.is_ordered() && !self.needs_joining_pod() {
            found.push(RepairObstacle::OrderedPods);
        }
        let strategy = self.spec.update_strategy.as_ref();
        if strategy.and_then(|strategy| strategy.rolling_update.as_ref()?.partition) > Some(0) {
            found.push(RepairObstacle::Partition);
        }
        if service.is_none_or(|service| hides_unready_pods(service) && self.may_run_unready()) {
            found.push(RepairObstacle::HiddenUntilReady);
        }
        if !self.topology().is_ok_and(|topology| topology.members().len() == self.pods().len()) {
            found.push(RepairObstacle::OtherMembers);
        }
        found
    }

    fn obstacles_to_joining(&self) -> Vec<RepairObstacle> {
        let settings = self.any_settings();
        let mut found = Vec::new();
        if !settings.starts_only_etcd() {
            found.push(RepairObstacle::Script);
        } else if self.starts_new_cluster() && !self.needs_joining_pod() {
            found.push(RepairObstacle::StartsNewCluster);
        }
        for flag in UNSUPPORTED_FLAGS {
            if settings.get(flag).is_some_and(|value| value != "false") {
                found.push(RepairObstacle::Setting { name: format!("--{flag}") });
            }
        }
        if self.container.env_from.as_ref().is_some_and(|sources| !sources.is_empty()) {
            found.push(RepairObstacle::Setting { name: "envFrom".to_owned() });
        }
        let Some(claim) = self.claim() else {
            found.push(RepairObstacle::NoClaim);
            return found;
        };
        let is_filled = claim.spec.as_ref().is_some_and(|spec| {
            spec.data_source.is_some()
                || spec.data_source_ref.is_some()
                || spec.volume_name.is_some()
        });
        if is_filled {
            found.push(RepairObstacle::FilledClaim);
        }
        for init in self.pod.init_containers.iter().flatten() {
            if init.volume_mounts.iter().flatten().any(|mount| mount.name == claim.name_any()) {
                found.push(RepairObstacle::InitContainer { name: init.name.clone() });
            }
        }
        found
    }

    /// Returns `true` if the controller's pod would not do as a new member, and a
    /// [joining pod](super::join) would.
    pub(super) fn needs_joining_pod(&self) -> bool {
        let program = self.container.command.iter().flatten().next();
        let takes_flags = program.is_some_and(|path| Path::new(path).ends_with(ETCD));
        // A pod that has a node from the start would keep the old claim.
        (self.starts_new_cluster() || self.is_ordered())
            && takes_flags
            && self.pod.node_name.is_none()
    }

    /// Returns the pods that must be ready before the controller creates this one.
    pub(super) fn awaited_by(&self, pod: &str) -> Vec<String> {
        self.pods().into_iter().take_while(|other| self.is_ordered() && other != pod).collect()
    }

    fn starts_new_cluster(&self) -> bool {
        // A ConfigMap may have another state by the time that the new pod starts.
        let template = Self { sources: Arc::default(), ..*self };
        template.any_settings().get("initial-cluster-state") != Some("existing")
    }

    pub(super) fn is_ordered(&self) -> bool {
        self.spec.pod_management_policy.as_deref() != Some("Parallel")
    }

    /// Returns `true` if a pod may stay unready while its etcd runs, as a learner does.
    pub(super) fn may_run_unready(&self) -> bool {
        let has_probe = |container: &Container| {
            container.readiness_probe.is_some() || container.startup_probe.is_some()
        };
        let sidecars = self.pod.init_containers.iter().flatten();
        self.pod.containers.iter().chain(sidecars).any(has_probe)
            || self.pod.readiness_gates.as_ref().is_some_and(|gates| !gates.is_empty())
    }

    pub(super) fn pods(&self) -> Vec<String> {
        let first = self.spec.ordinals.as_ref().and_then(|ordinals| ordinals.start).unwrap_or(0);
        let ordinals = first..first.saturating_add(self.spec.replicas.unwrap_or(1));
        ordinals.map(|ordinal| format!("{}-{ordinal}", self.set.name_any())).collect()
    }

    fn settings(&self, pod: &str) -> Settings {
        self.settings_of(self.container, pod)
    }

    pub(super) fn settings_of(&self, container: &Container, pod: &str) -> Settings {
        Settings::of(container, Environment::of(self.set, pod, container, &self.sources))
    }

    /// Returns the settings for questions that all pods answer alike.
    pub(super) fn any_settings(&self) -> Settings {
        self.settings(self.pods().first().map_or("", String::as_str))
    }
}

pub(super) fn hides_unready_pods(service: &Service) -> bool {
    service.spec.as_ref().is_none_or(|spec| spec.publish_not_ready_addresses != Some(true))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::topology::TopologyMember;

    const CONTAINER: &str = "/spec/template/spec/containers/0";
    const FLAGS: &str = "--data-dir /var/run/kv/data --initial-cluster-state=existing \\\n \
        --advertise-client-urls=http://$(POD_IP):2379,https://${HOSTNAME}.peers.$(NS).svc:2379";

    /// Returns a set that can be repaired, with one field changed. `C` stands for the container.
    fn set_with(pointer: &str, value: Value) -> StatefulSet {
        let members = [0, 1, 2].map(|i| format!("kv-{i}=https://kv-{i}.peers.$(NS).svc:2380"));
        let field = |path| json!({ "fieldRef": { "fieldPath": path } });
        let container = json!({
            "name": "server", "command": ["/bin/sh", "-c", format!("exec /bin/etcd {FLAGS}\n")],
            "args": [], "envFrom": [],
            "env": [
                { "name": "NS", "valueFrom": field("metadata.namespace") },
                { "name": "POD_IP", "valueFrom": field("status.podIP") },
                { "name": "ETCD_INITIAL_CLUSTER", "value": members.join(",") },
                { "name": "SPARE" },
            ],
            "volumeMounts": [{ "name": "store", "mountPath": "/var/run/kv" }],
        });
        let mut set = json!({
            "metadata": { "namespace": "db", "name": "kv", "ownerReferences": [] },
            "spec": {
                "replicas": 3, "serviceName": "peers", "podManagementPolicy": "Parallel",
                "selector": {}, "updateStrategy": {},
                "template": { "spec": { "containers": [container], "initContainers": [] } },
                "volumeClaimTemplates": [{ "metadata": { "name": "store" }, "spec": {} }],
            },
        });
        let pointer = pointer
            .strip_prefix('C')
            .map_or_else(|| pointer.to_owned(), |rest| format!("{CONTAINER}{rest}"));
        *set.pointer_mut(&pointer).unwrap() = value;
        from_value(set).unwrap()
    }

    #[test]
    fn the_names_come_from_the_template() {
        let set = set_with("/spec/replicas", json!(3));
        let layout = Layout::of(&set, None).unwrap();
        let topology = layout.topology().unwrap();
        let last = TopologyMember::parse(
            "kv-2",
            "https://kv-2.peers.db.svc:2379",
            "https://kv-2.peers.db.svc:2380",
        );
        assert_eq!(topology.members()[2], last.unwrap());
        assert_eq!(layout.claim().unwrap().name_any(), "store");
        assert_eq!(layout.service(), Some("peers"));
        assert_eq!(layout.obstacles(None), [RepairObstacle::HiddenUntilReady]);
        assert!(Layout::of(&set, Some("other")).is_err());
    }

    #[test]
    fn plain_http_is_only_used_if_every_client_url_says_so() {
        for (listen, advertise, has_tls, expected) in [
            ("", "http://${HOSTNAME}.a:1", Some(false), "http://kv-0.a:1"),
            ("http://0.0.0.0:1", "http://$(POD_IP):1", Some(false), "http://kv-0.peers.db.svc:1"),
            ("https://0.0.0.0:1", "https://service:443", Some(true), "https://kv-0.peers.db.svc:1"),
            ("https://[::]:2", "http://${HOSTNAME}.a:1", Some(true), "https://kv-0.peers.db.svc:2"),
            ("http://localhost:1,$MORE", "", None, "https://kv-0.peers.db.svc:2379"),
            ("", "", None, "https://kv-0.peers.db.svc:2379"),
        ] {
            let line =
                format!("etcd --listen-client-urls={listen} --advertise-client-urls={advertise}");
            let set = set_with("C/command/2", json!(line));
            let layout = Layout::of(&set, None).unwrap();
            assert_eq!(layout.has_tls(), has_tls, "{line}");
            assert_eq!(layout.topology().unwrap().members()[0].client_url.to_string(), expected);
        }
    }

    #[test]
    fn members_that_cannot_be_found_are_named() {
        let from_map = json!({ "configMapKeyRef": { "name": "kv", "key": "members" } });
        for (pointer, value, expected) in [
            ("/metadata/name", json!("other"), "has no pod kv-0"),
            (
                "C/env/2",
                json!({ "name": "ETCD_INITIAL_CLUSTER", "valueFrom": from_map }),
                "no readable",
            ),
        ] {
            let problem =
                Layout::of(&set_with(pointer, value), None).unwrap().topology().unwrap_err();
            assert!(problem.contains(expected), "{problem}");
        }
    }

    #[test]
    fn a_set_whose_new_pod_might_not_join_is_refused() {
        use RepairObstacle as Is;
        let service: Service =
            from_value(json!({ "spec": { "publishNotReadyAddresses": true } })).unwrap();
        let owner = json!({ "apiVersion": "v1", "kind": "Etcd", "name": "a", "uid": "a", "controller": true });
        let init =
            json!({ "name": "restore", "volumeMounts": [{ "name": "store", "mountPath": "/d" }] });
        let setting = |name: &str| Some(Is::Setting { name: name.to_owned() });
        let script = |text: &str| json!(text.replace("FLAGS", FLAGS));
        for (pointer, value, expected) in [
            ("C/command/2", script("etcd FLAGS"), None),
            ("C/command/2", script("etcd FLAGS --force-new-cluster=false"), None),
            ("C/args", json!(["--initial-cluster-state=new"]), None),
            ("C/command/2", script("etcd FLAGS $MORE"), Some(Is::Script)),
            (
                "C/command/2",
                script("etcd FLAGS --initial-cluster-state new"),
                Some(Is::StartsNewCluster),
            ),
            ("C/command/2", script("etcdctl member add a\netcd FLAGS"), Some(Is::Script)),
            ("C/command/2", script("etcd FLAGS || rm -r /var/run/kv"), Some(Is::Script)),
            ("C/command/2", script("/scripts/run.sh FLAGS"), Some(Is::Script)),
            (
                "C/command/2",
                script("etcd FLAGS --force-new-cluster"),
                setting("--force-new-cluster"),
            ),
            ("C/env/3", json!({ "name": "ETCD_WAL_DIR", "value": "/wal" }), setting("--wal-dir")),
            ("C/envFrom", json!([{ "prefix": "ETCD_" }]), setting("envFrom")),
            ("C/volumeMounts/0/mountPath", json!("/var/run/k"), Some(Is::NoClaim)),
            ("C/volumeMounts/0/name", json!("an-empty-dir"), Some(Is::NoClaim)),
            (
                "/spec/volumeClaimTemplates/0/spec",
                json!({ "volumeName": "a" }),
                Some(Is::FilledClaim),
            ),
            (
                "/spec/template/spec/initContainers",
                json!([init]),
                Some(Is::InitContainer { name: "restore".to_owned() }),
            ),
            (
                "/metadata/ownerReferences",
                json!([owner]),
                Some(Is::Operator { kind: "Etcd".to_owned() }),
            ),
            ("/spec/podManagementPolicy", json!("OrderedReady"), Some(Is::OrderedPods)),
            (
                "/spec/updateStrategy",
                json!({ "rollingUpdate": { "partition": 1 } }),
                Some(Is::Partition),
            ),
            ("/spec/replicas", json!(5), Some(Is::OtherMembers)),
        ] {
            let row = format!("{pointer} {value}");
            let found =
                Layout::of(&set_with(pointer, value), None).unwrap().obstacles(Some(&service));
            assert_eq!(found, Vec::from_iter(expected), "{row}");
        }
    }
}
