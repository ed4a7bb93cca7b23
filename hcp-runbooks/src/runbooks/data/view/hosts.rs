//! The objects of the Assisted Service and of Metal3 that hold bare-metal hosts.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use kube::core::{Selector, SelectorExt as _};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::object::{self, Collection, Meta, Object, ObjectId, text};

pub(crate) const ASSISTED: &str = "agent-install.openshift.io/v1beta1";
pub(crate) const METAL: &str = "metal3.io/v1alpha1";
pub(crate) const HIVE: &str = "hive.openshift.io/v1";

/// With this annotation, the deletion of an Agent leaves its Node alone.
const SKIP_CLEANUP: &str = "agent.agent-install.openshift.io/skip-spoke-cleanup";
const DETACHED: &str = "baremetalhost.metal3.io/detached";
/// The value of [`DETACHED`] that the Assisted Service writes.
const DETACHER: &str = "assisted-service-controller";
/// With this annotation, the Assisted Service removes [`DETACHED`].
const KEEP_ATTACHED: &str = "bmac.agent-install.openshift.io/allow-provisioned-host-management";
/// The annotations from which the Assisted Service rebuilds a host, and their fields in the status.
const REBUILT_FROM: [(&str, &str); 3] = [
    ("agent.agent-install.openshift.io/state", "/status/debugInfo/state"),
    ("agent.agent-install.openshift.io/role", "/status/role"),
    ("agent.agent-install.openshift.io/current-stage", "/status/progress/currentStage"),
];

/// All objects in the namespace of the Agents. Other clusters may share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hosts {
    pub(crate) agents: Vec<Agent>,
    pub(crate) metal: Vec<BareMetalHost>,
    pub(crate) environments: Vec<InfraEnv>,
    pub(crate) networks: Vec<NetworkConfig>,
    pub(crate) secrets: Vec<Meta>,
    /// `true` if the client must not read them, so that the lists are empty.
    pub(crate) are_hidden: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Agent {
    pub(crate) meta: Meta,
    /// The control-plane namespace of the cluster to which the host is bound.
    pub(crate) bound_to: Option<String>,
    /// The name of its `AgentMachine`.
    pub(crate) machine: Option<String>,
    pub(crate) environment: Option<String>,
    /// The name of its `BareMetalHost`.
    pub(crate) metal: Option<String>,
    pub(crate) is_protected: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct BareMetalHost {
    pub(crate) meta: Meta,
    pub(crate) secrets: Vec<String>,
    /// `true` if Metal3 on this side may switch the host on and off, or write its disk.
    pub(crate) is_attached: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct InfraEnv {
    pub(crate) meta: Meta,
    pub(crate) pull_secret: Option<String>,
    networks: Option<Selector>,
}

/// An `NMStateConfig`.
#[derive(Clone, Debug)]
pub(crate) struct NetworkConfig {
    pub(crate) meta: Meta,
    labels: BTreeMap<String, String>,
}

/// A `ClusterDeployment`. Its deletion unbinds all Agents of the cluster, unless it is preserved.
#[derive(Clone, Debug)]
pub(crate) struct ClusterDeployment {
    pub(crate) meta: Meta,
    pub(crate) is_preserved: bool,
}

impl Hosts {
    pub(crate) fn all(&self) -> impl Iterator<Item = &Meta> {
        let agents = self.agents.iter().map(Object::meta);
        let metal = self.metal.iter().map(Object::meta);
        let environments = self.environments.iter().map(Object::meta);
        let networks = self.networks.iter().map(Object::meta);
        agents.chain(metal).chain(environments).chain(networks).chain(&self.secrets)
    }

    pub(crate) fn metal_of(&self, agents: &[&Agent]) -> Vec<&BareMetalHost> {
        let is_named = |host: &&BareMetalHost| {
            agents.iter().any(|agent| agent.metal.as_ref() == Some(&host.id().name))
        };
        self.metal.iter().filter(is_named).collect()
    }

    /// Returns these Agents and all that they need, each object before those that refer to it.
    pub(crate) fn with_needs(&self, agents: &[&Agent]) -> Vec<ObjectId> {
        let metal = self.metal_of(agents);
        let mut environments: Vec<_> = self.environments.iter().collect();
        environments.retain(|found| {
            agents.iter().any(|agent| agent.environment.as_ref() == Some(&found.id().name))
        });
        let networks = self.networks.iter().filter(|network| {
            let mut selectors = environments.iter().flat_map(|found| &found.networks);
            selectors.any(|selector| selector.matches(&network.labels))
        });
        let names: Vec<_> = environments
            .iter()
            .flat_map(|found| &found.pull_secret)
            .chain(metal.iter().flat_map(|host| &host.secrets))
            .collect();
        let secrets = self.secrets.iter().filter(|secret| names.contains(&&secret.id.name));
        [
            object::ids(secrets),
            object::ids(networks),
            object::ids(environments.iter().copied()),
            object::ids(agents.iter().copied()),
            object::ids(metal.iter().copied()),
        ]
        .concat()
    }
}

/// Returns the copy of an object in the namespace of the Agents. A host keeps its state in it.
pub(crate) fn copy(kind: &str, original: &DynamicObject) -> DynamicObject {
    let mut copy = object::copy(original);
    let status = &original.data["status"];
    let state = match kind {
        // An older service has not written these annotations.
        "Agent" => REBUILT_FROM
            .iter()
            .filter_map(|(key, field)| Some((*key, text(original.data.pointer(field)?)?)))
            .collect(),
        // Without them, Metal3 would provision the host again.
        "BareMetalHost" => {
            let status = status.is_object().then(|| status.to_string());
            let saved = status.map(|status| ("baremetalhost.metal3.io/status", status));
            saved.into_iter().chain([(DETACHED, DETACHER.to_owned())]).collect()
        }
        _ => Vec::new(),
    };
    for (key, value) in state {
        copy.annotations_mut().entry(key.to_owned()).or_insert(value);
    }
    copy
}

/// Returns the patch after which the deletion of an object of this kind leaves its hosts running.
pub(crate) fn protection(kind: &str) -> Value {
    match kind {
        "ClusterDeployment" => json!({ "spec": { "preserveOnDelete": true } }),
        "Agent" => json!({ "metadata": { "annotations": { SKIP_CLEANUP: "true" } } }),
        _ => json!({ "metadata": { "annotations": { DETACHED: DETACHER, KEEP_ATTACHED: null } } }),
    }
}

impl Object for Agent {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let label = |key: &str| object.labels().get(key).cloned();
        Self {
            meta: Meta::read(collection, object),
            bound_to: text(&object.data["spec"]["clusterDeploymentName"]["namespace"]),
            machine: label("agentMachineRef"),
            environment: label("infraenvs.agent-install.openshift.io"),
            metal: label("agent-install.openshift.io/bmh"),
            is_protected: object.annotations().contains_key(SKIP_CLEANUP),
        }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}

impl Object for BareMetalHost {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let spec = &object.data["spec"];
        let secrets = [
            &spec["bmc"]["credentialsName"],
            &spec["preprovisioningNetworkDataName"],
            &spec["networkData"]["name"],
            &spec["userData"]["name"],
            &spec["metaData"]["name"],
        ];
        let state = object.data["status"]["operationalStatus"].as_str().unwrap_or_default();
        let is_paused = object.annotations().contains_key("baremetalhost.metal3.io/paused");
        Self {
            meta: Meta::read(collection, object),
            secrets: secrets.into_iter().filter_map(text).collect(),
            is_attached: !matches!(state, "" | "detached") && !is_paused,
        }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}

impl Object for InfraEnv {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let spec = &object.data["spec"];
        let selector = LabelSelector::deserialize(&spec["nmStateConfigLabelSelector"]).ok();
        let selector = selector.and_then(|labels| Selector::try_from(labels).ok());
        Self {
            meta: Meta::read(collection, object),
            pull_secret: text(&spec["pullSecretRef"]["name"]),
            // Here, an empty selector matches nothing.
            networks: selector.filter(|selector| !selector.selects_all()),
        }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}

impl Object for NetworkConfig {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        Self { meta: Meta::read(collection, object), labels: object.labels().clone() }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}

impl Object for ClusterDeployment {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let is_preserved = object.data["spec"]["preserveOnDelete"] == true;
        Self { meta: Meta::read(collection, object), is_preserved }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}

#[cfg(test)]
mod tests {
    use serde_json::from_value;

    use super::*;

    #[test]
    fn the_copy_of_a_host_says_that_it_is_installed_also_after_an_older_service() {
        let status =
            json!({ "debugInfo": { "state": "added-to-existing-cluster" }, "role": "worker" });
        let agent =
            copy("Agent", &from_value(json!({ "metadata": {}, "status": status })).unwrap());
        assert!(agent.annotations().values().eq(["worker", "added-to-existing-cluster"]));

        let status = json!({ "provisioning": { "state": "provisioned" } });
        let host = from_value(json!({ "metadata": {}, "status": status })).unwrap();
        let host = copy("BareMetalHost", &host);
        assert!(host.annotations().values().eq([DETACHER, &status.to_string()]));
    }
}
