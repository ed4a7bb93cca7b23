//! Checks the objects of an archive before a recovery creates them. Anybody with the public key can write an archive.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Archive;
use crate::runbooks::data::location::Location;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::machines::MACHINE_GROUPS;
use crate::runbooks::data::view::object::items;
use crate::runbooks::rules::notice::Notice;

const BESIDE_ROOTS: [&str; 4] = ["HostedCluster", "NodePool", "Secret", "ConfigMap"];
const IN_PLANE: [&str; 6] =
    ["Secret", "ConfigMap", "Service", "ServiceAccount", "Deployment", "StatefulSet"];
const BESIDE_AGENTS: [&str; 5] = ["Agent", "InfraEnv", "NMStateConfig", "BareMetalHost", "Secret"];
/// The beginnings of the labels that HyperShift gives a namespace. Others can switch admission off.
const NAMESPACE_LABELS: [&str; 5] = [
    "hypershift.openshift.io/",
    "kubernetes.io/metadata.name",
    "openshift.io/cluster-monitoring",
    "pod-security.kubernetes.io/",
    "security.openshift.io/scc.podSecurityLabelSync",
];
const VOLUMES: [&str; 6] = ["name", "configMap", "downwardAPI", "emptyDir", "projected", "secret"];

impl Archive {
    /// Refuses objects that reach beyond their cluster, and drops the unknown labels of namespaces.
    /// Returns the facts that only a person can judge.
    pub(crate) fn confine(&mut self, location: &Location) -> Result<Vec<Notice>, Refusal> {
        let is_cluster = |object: &&Value| object["kind"] == "HostedCluster";
        let cluster = self.objects.iter().find(is_cluster).unwrap_or(&Value::Null);
        let agents = cluster["spec"]["platform"]["agent"]["agentNamespace"].as_str();
        for object in &self.objects {
            if let Some(problem) = misplaced(object, location, agents).or_else(|| overreach(object))
            {
                let [kind, namespace, name] = ["/kind", "/metadata/namespace", "/metadata/name"]
                    .map(|field| word(object, field).escape_debug());
                return Err(Refusal::ArchiveOverreaches {
                    object: format!("{kind} {namespace}/{name}"),
                    problem,
                });
            }
        }
        let mut notices = vec![Notice::Images(self.objects.iter().flat_map(images).collect())];
        notices.extend(agents.map(|name| Notice::AgentNamespace(name.to_owned())));
        let mut dropped = BTreeSet::new();
        let namespaces = self.objects.iter_mut().filter(|object| object["kind"] == "Namespace");
        for labels in
            namespaces.filter_map(|it| it.pointer_mut("/metadata/labels")?.as_object_mut())
        {
            labels.retain(|key, _| {
                let is_known = NAMESPACE_LABELS.iter().any(|known| key.starts_with(known));
                dropped.extend((!is_known).then(|| key.clone()));
                is_known
            });
        }
        notices.extend((!dropped.is_empty()).then_some(Notice::NamespaceLabels(dropped)));
        Ok(notices)
    }
}

fn word<'a>(object: &'a Value, field: &str) -> &'a str {
    object.pointer(field).and_then(Value::as_str).unwrap_or_default()
}

fn misplaced(object: &Value, location: &Location, agents: Option<&str>) -> Option<&'static str> {
    let [api_version, kind, namespace, name] =
        ["/apiVersion", "/kind", "/metadata/namespace", "/metadata/name"]
            .map(|field| word(object, field));
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    // These words become parts of a URL.
    if [version, kind, namespace, name]
        .iter()
        .any(|word| word.contains(['/', '%', '?']) || *word == "..")
    {
        return Some("has no valid name");
    }
    let is_in_place = kind == "Namespace"
        || (namespace == location.target.namespace && BESIDE_ROOTS.contains(&kind))
        || (namespace == location.namespace
            && (IN_PLANE.contains(&kind) || MACHINE_GROUPS.contains(&group)))
        || (Some(namespace) == agents && BESIDE_AGENTS.contains(&kind));
    (!is_in_place).then_some("does not belong to this cluster")
}

/// A recovery creates no Deployment, so only the pods of a `StatefulSet` count.
fn overreach(object: &Value) -> Option<&'static str> {
    let spec = &object["spec"];
    if object["kind"] == "Service" {
        return (!items(&spec["externalIPs"]).is_empty()).then_some("claims external IP addresses");
    } else if object["kind"] != "StatefulSet" {
        return None;
    }
    let pod = &spec["template"]["spec"];
    let mut sources = items(&pod["volumes"]).iter().filter_map(Value::as_object).flatten();
    let binds_volume = |claim: &Value| {
        ["volumeName", "selector", "dataSource", "dataSourceRef"]
            .iter()
            .any(|field| !claim["spec"][field].is_null())
    };
    let mut ports = containers(pod).flat_map(|container| items(&container["ports"]));
    let mut contexts = containers(pod).chain([pod]).map(|part| &part["securityContext"]);
    if ["hostNetwork", "hostPID", "hostIPC"].iter().any(|field| pod[field] == true)
        || ports.any(|port| port["hostPort"].as_i64() > Some(0))
    {
        Some("uses hostNetwork, hostPID, hostIPC or a hostPort")
    } else if sources.any(|(source, _)| !VOLUMES.contains(&source.as_str()))
        || items(&spec["volumeClaimTemplates"]).iter().any(binds_volume)
    {
        Some(
            "mounts a volume that is not its own (such as a hostPath, or an existing claim or PersistentVolume)",
        )
    } else {
        contexts.any(has_privileges).then_some("asks for privileges")
    }
}

fn has_privileges(context: &Value) -> bool {
    context["privileged"] == true
        || context["allowPrivilegeEscalation"] == true
        || context["runAsUser"] == 0
        || context["procMount"] == "Unmasked"
        || context["seLinuxOptions"]["type"].is_string()
        || context["seccompProfile"]["type"] == "Unconfined"
        || items(&context["capabilities"]["add"]).iter().any(|added| added != "NET_BIND_SERVICE")
}

fn containers(pod: &Value) -> impl Iterator<Item = &Value> {
    items(&pod["initContainers"]).iter().chain(items(&pod["containers"]))
}

/// Returns the images that an object lets run on the management cluster. Annotations can replace those of a release.
fn images(object: &Value) -> Vec<String> {
    let spec = &object["spec"];
    let named: Vec<_> = match word(object, "/kind") {
        "StatefulSet" => containers(&spec["template"]["spec"]).map(|it| &it["image"]).collect(),
        "HostedCluster" | "NodePool" => {
            let annotations = object["metadata"]["annotations"].as_object().into_iter().flatten();
            let replaces = |key: &str| key.ends_with("-image") || key.ends_with("/image-overrides");
            let own = annotations.filter(|(key, _)| replaces(key)).map(|(_, value)| value);
            own.chain([&spec["release"]["image"], &spec["controlPlaneRelease"]["image"]]).collect()
        }
        _ => Vec::new(),
    };
    named.into_iter().filter_map(Value::as_str).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::runbooks::model::samples::location;

    fn confined(object: Value) -> (Result<Vec<Notice>, Refusal>, Archive) {
        let mut archive = Archive::new(vec![object]);
        (archive.confine(&location()), archive)
    }

    #[test]
    fn an_archive_stays_inside_its_cluster() {
        let rows = "
- [v1, Secret, clusters-prod, {}, '']
- [v1, Secret, kube-system, {}, does not belong]
- [v1, Pod, clusters-prod, {}, does not belong]
- [cluster.x-k8s.io/v1beta1, Machine, clusters-prod, {}, '']
- [cluster.x-k8s.io/v1beta1, Machine, clusters-other, {}, does not belong]
- [cluster.x-k8s.io/v1/../.., Machine, clusters-prod, {}, no valid name]
- [agent-install.openshift.io/v1beta1, Agent, hosts, {}, does not belong]
- [v1, Service, clusters-prod, {externalIPs: [192.0.2.1]}, external IP addresses]
- [apps/v1, StatefulSet, clusters-prod, {template: {spec: {volumes: [{name: a, secret: {}}], securityContext: {runAsUser: 1001}}}}, '']
- [apps/v1, StatefulSet, clusters-prod, {template: {spec: {volumes: [{name: a, hostPath: {path: /}}]}}}, not its own]
- [apps/v1, StatefulSet, clusters-prod, {volumeClaimTemplates: [{spec: {volumeName: other}}]}, not its own]
- [apps/v1, StatefulSet, clusters-prod, {template: {spec: {hostPID: true}}}, hostIPC or a hostPort]
- [apps/v1, StatefulSet, clusters-prod, {template: {spec: {containers: [{ports: [{hostPort: 22}]}]}}}, hostIPC or a hostPort]
- [apps/v1, StatefulSet, clusters-prod, {template: {spec: {initContainers: [{securityContext: {privileged: true}}]}}}, privileges]
- [apps/v1, StatefulSet, clusters-prod, {template: {spec: {containers: [{securityContext: {capabilities: {add: [SYS_ADMIN]}}}]}}}, privileges]
- [apps/v1, StatefulSet, clusters-prod, {template: {spec: {securityContext: {runAsUser: 0}}}}, privileges]";
        let rows: Vec<(String, String, String, Value, String)> =
            serde_saphyr::from_str(rows).unwrap();
        for (api_version, kind, namespace, spec, expected) in rows {
            let metadata = json!({ "namespace": namespace, "name": "a" });
            let object = json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec });
            let refusal = confined(object.clone()).0.err();
            let found = refusal.map(|it| it.describe(&location()).problem).unwrap_or_default();
            assert!(
                found.contains(&expected) && found.is_empty() == expected.is_empty(),
                "{object}: {found}"
            );
        }
    }

    #[test]
    fn the_plan_names_the_images_and_the_labels_that_are_dropped() {
        let labels =
            json!({ "openshift.io/run-level": "0", "hypershift.openshift.io/monitoring": "true" });
        let (notices, archive) =
            confined(json!({ "kind": "Namespace", "metadata": { "labels": labels } }));
        assert!(notices.unwrap()[1].to_string().contains("openshift.io/run-level"));
        assert_eq!(archive.objects[0]["metadata"]["labels"].as_object().unwrap().len(), 1);

        let annotations =
            json!({ "hypershift.openshift.io/control-plane-operator-image": "own\u{1b}" });
        let metadata = json!({ "namespace": "clusters", "annotations": annotations });
        let spec = json!({ "release": { "image": "release" } });
        let (notices, _) =
            confined(json!({ "kind": "HostedCluster", "metadata": metadata, "spec": spec }));
        let text = notices.unwrap()[0].to_string();
        assert!(
            text.contains("own") && text.contains("release") && !text.contains('\u{1b}'),
            "{text}"
        );
    }
}
