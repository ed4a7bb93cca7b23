//! The paths of a dump, in the layout of `oc adm inspect`.

use crate::readers::live::remnants;

/// The resources that are read, besides those of Cluster API and those that can hold a deletion.
const RESOURCES: &str = "apiservices certificatesigningrequests clusteroperators deployments \
    endpoints endpointslices events hostedclusters hostedcontrolplanes ingresscontrollers leases \
    mutatingwebhookconfigurations nodepools nodes persistentvolumeclaims poddisruptionbudgets pods \
    services validatingwebhookconfigurations";
/// The resources that are read if a dump has them. A dump without them is still complete.
const OPTIONAL: [&str; 3] = ["controlplanecomponents", "routes", "statefulsets"];
/// The API groups of the needed resources.
const GROUPS: &str = "admissionregistration.k8s.io apiregistration.k8s.io apps certificates.k8s.io \
    config.openshift.io coordination.k8s.io discovery.k8s.io hypershift.openshift.io \
    operator.openshift.io policy";

/// Returns the folder of the dump that has this file.
pub(super) fn folder_of<'a>(parts: &'a [&'a str]) -> &'a [&'a str] {
    &parts[..layout_start(parts).unwrap_or(parts.len() - 1)]
}

/// Returns `true` for a file outside the layout. A single file has no name.
pub(super) fn is_loose(parts: &[&str]) -> bool {
    parts == [""] || (layout_start(parts).is_none() && is_manifest(parts))
}

/// Returns `true` for a file outside the layout under whose name people save the output of `kubectl`.
pub(super) fn may_have_objects(parts: &[&str]) -> bool {
    let ending = parts.last().and_then(|file| file.rsplit_once('.')).map(|(_, ending)| ending);
    is_loose(parts)
        || (layout_start(parts).is_none() && matches!(ending, None | Some("txt" | "out")))
}

/// Returns `true` if a file that begins with these bytes has objects, also in UTF-16.
pub(super) fn begins_objects(head: &[u8]) -> bool {
    let text: String =
        head.iter().filter(|byte| (1..128).contains(*byte)).copied().map(char::from).collect();
    // A log can quote an object within a line.
    let json = "\"apiVersion\":";
    text[..text.len().min(512)].contains(json)
        || text
            .lines()
            .any(|line| line.starts_with("apiVersion:") || line.trim_start().starts_with(json))
}

/// Returns the name of an archive without its ending.
pub(super) fn archive_stem(file: &str) -> Option<&str> {
    [".tar.gz", ".tgz", ".tar", ".tar.xz", ".zip", ".yaml.gz", ".json.gz"]
        .iter()
        .find_map(|ending| file.strip_suffix(ending))
}

fn is_manifest(parts: &[&str]) -> bool {
    let Some((stem, "yaml" | "yml" | "json")) = parts.last().and_then(|file| file.rsplit_once('.'))
    else {
        return false;
    };
    // The tar of macOS adds a hidden file for each one.
    !(stem.starts_with('.')
        || stem.starts_with("aggregated-discovery")
        || parts.contains(&"external-infra-clusters"))
}

fn layout_start(parts: &[&str]) -> Option<usize> {
    parts.iter().position(|part| ["namespaces", "cluster-scoped-resources"].contains(part))
}

/// Decides by the path, because most files of a dump are not needed.
pub(super) fn has_objects(parts: &[&str]) -> bool {
    if !is_manifest(parts) {
        return false;
    }
    let (namespace, group, resource) = match layout_start(parts).map(|start| &parts[start..]) {
        Some(["namespaces", _, _]) => return true,
        Some(["namespaces", namespace, group, resource, ..]) => (*namespace, *group, *resource),
        Some(["cluster-scoped-resources", group, resource, ..]) => ("", *group, *resource),
        _ => return false,
    };
    let resource = resource.split('.').next().unwrap_or_default();
    (namespace, resource) == ("openshift-ingress", "secrets")
        || OPTIONAL.contains(&resource)
        || is_needed(group, resource)
}

pub(super) fn is_needed_request(path: &str) -> bool {
    let parts = path.split('/').skip_while(|part| part.starts_with("hostedcluster-"));
    match parts.collect::<Vec<_>>()[..] {
        ["api", group, .., resource] | ["apis", group, _, .., resource] => {
            !group.ends_with("metrics.k8s.io") && is_needed(group, resource)
        }
        // The discovery of an aggregated API often fails, and no status needs its objects.
        ["apis", group, _] => is_needed(group, "") || GROUPS.split(' ').any(|own| own == group),
        _ => true,
    }
}

fn is_needed(group: &str, resource: &str) -> bool {
    group.ends_with("cluster.x-k8s.io")
        || group.starts_with("capi-provider.")
        || remnants::can_hold(group, resource)
        || RESOURCES.split(' ').any(|wanted| wanted == resource)
}
