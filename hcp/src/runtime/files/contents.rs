//! [`Contents`]: the objects of a dump that a status needs, in the layout of `oc adm inspect`.

use std::collections::BTreeMap;
use std::io::{self, Read};

use hcp_core::input::{Input, InputError};
use hcp_core::jiff::{SignedDuration, Timestamp};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::etcd;
use crate::causes::causes;
use crate::dump::completeness::{self, Completeness};
use crate::incidents::words::{items, name_of, some_of, text, time};
use crate::runtime::status::{Seen, StatusNotice};

pub(super) const LACKING: &str = "not in the files";
const FILE_BYTES: u64 = 128 << 20;
const ALL_BYTES: usize = 1 << 30;
/// The longest time that one dump takes. A folder that was used before has older times, too.
const COLLECTION: SignedDuration = SignedDuration::from_hours(1);
/// The resources that are read, besides those of Cluster API.
const RESOURCES: &str = "apiservices certificatesigningrequests clusteroperators deployments \
    endpoints endpointslices events hostedclusters hostedcontrolplanes ingresscontrollers leases \
    mutatingwebhookconfigurations nodepools nodes persistentvolumeclaims poddisruptionbudgets pods \
    services validatingwebhookconfigurations";
/// The API groups of these resources.
const GROUPS: &str = "admissionregistration.k8s.io apiregistration.k8s.io apps certificates.k8s.io \
    config.openshift.io coordination.k8s.io discovery.k8s.io hypershift.openshift.io \
    operator.openshift.io policy";

#[derive(Default)]
pub(super) struct Contents {
    pub(super) management: Side,
    /// The insides of hosted clusters, by their names.
    pub(super) hosted: BTreeMap<String, Side>,
    /// The diagnoses of etcd, by the namespace of the control plane.
    pub(super) etcd: BTreeMap<String, etcd::Saved>,
    /// A line for each file that cannot be read, and each list that the dump could not collect.
    pub(super) unreadable: Vec<String>,
    /// The needed lists that the dump was not permitted to read.
    forbidden: Vec<String>,
    times: Vec<Timestamp>,
    bytes: usize,
}

/// The objects of one API server, by their kind, namespace and name. Dumps repeat many of them.
#[derive(Default)]
pub(super) struct Side(BTreeMap<String, BTreeMap<(String, String), Value>>);

impl Contents {
    pub(super) fn add(&mut self, name: &str, file: &mut dyn Read) -> io::Result<()> {
        let parts: Vec<_> = name.split('/').collect();
        let last = parts.last().copied().unwrap_or_default();
        let is_own = ["timestamp", "index.html", etcd::FILE, completeness::FILE].contains(&last);
        if !(is_own || name.is_empty() || has_objects(&parts)) {
            return Ok(());
        }
        let mut bytes = Vec::new();
        let read = file.take(FILE_BYTES).read_to_end(&mut bytes);
        self.bytes += bytes.len();
        if self.bytes > ALL_BYTES {
            return Err(io::Error::other("it has more than 1 GiB of objects; dump one cluster"));
        }
        let problem = match (read, last) {
            (Err(error), _) => Some(error.to_string()),
            (Ok(0), _) => Some("it is empty, or a link".to_owned()),
            (Ok(size), _) if size as u64 == FILE_BYTES => Some("it exceeds 128 MiB".to_owned()),
            (_, "timestamp" | "index.html") => {
                self.times.extend(String::from_utf8_lossy(&bytes).lines().filter_map(written_time));
                None
            }
            (_, etcd::FILE) => etcd::Saved::parse(&bytes)
                .map(|saved| self.etcd.insert(saved.namespace.clone(), saved))
                .err(),
            (_, completeness::FILE) => self.add_failures(&bytes).err(),
            _ => self.side(&parts).add(last, bytes).err().map(|error| causes(&error)),
        };
        let name = if name.is_empty() { "the file" } else { name };
        self.unreadable.extend(problem.map(|problem| format!("{name}: {problem}")));
        Ok(())
    }

    /// A list that was cut short looks whole, and may lack the very pod that fails.
    fn add_failures(&mut self, bytes: &[u8]) -> Result<(), String> {
        let found: Completeness =
            serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        if found.format != completeness::FORMAT {
            return Err("its format is unknown; update this program".to_owned());
        }
        let needed = found.failed.iter().filter(|(path, _)| is_needed_request(path));
        self.unreadable.extend(needed.map(|(path, why)| format!("{path}: {why}")));
        self.forbidden.extend(found.forbidden.into_iter().filter(|path| is_needed_request(path)));
        if found.finished { Ok(()) } else { Err("the dump was interrupted".to_owned()) }
    }

    /// Names the forbidden lists. In the files, each of them looks like a kind without objects.
    pub(super) fn forbidden(&self) -> Option<StatusNotice> {
        let text = format!(
            "not checked, because the dump had no permission: {}",
            some_of(&self.forbidden)
        );
        (!self.forbidden.is_empty()).then(|| StatusNotice::new("dump", &text))
    }

    fn side(&mut self, parts: &[&str]) -> &mut Side {
        let parent = layout_start(parts).and_then(|start| parts[..start].last());
        match parent.and_then(|folder| folder.strip_prefix("hostedcluster-")) {
            Some(name) => self.hosted.entry(name.to_owned()).or_default(),
            None => &mut self.management,
        }
    }

    /// Returns the start of the dump, and a notice that says how it is known.
    pub(super) fn time(&self) -> io::Result<(Timestamp, StatusNotice)> {
        let kinds = ["HostedCluster", "ClusterOperator", "Node"];
        if kinds.iter().all(|kind| self.management.all(kind).next().is_none()) {
            let first =
                self.unreadable.first().map(|line| format!(" ({line})")).unwrap_or_default();
            return Err(io::Error::other(format!(
                "it has no readable cluster{first}; give a dump or a must-gather, and unpack any inner archive"
            )));
        }
        let last = self.times.iter().copied().max().unwrap_or_default();
        let start = self.times.iter().filter(|time| last.duration_since(**time) < COLLECTION).min();
        let (time, how) = if let Some(start) = start {
            (*start, "when the dump was taken")
        } else {
            let newest = self.management.objects().flat_map(times_in).max().unwrap_or_default();
            // The newest change is often the fault itself, and must outlast its grace time.
            let later = newest.checked_add(SignedDuration::from_mins(16)).unwrap_or(newest);
            (later, "16 minutes after the newest change, because the files have no time")
        };
        Ok((time, StatusNotice::new("dump", &format!("judged at {time:.0}, {how}"))))
    }
}

impl Side {
    fn add(&mut self, name: &str, bytes: Vec<u8>) -> Result<(), InputError> {
        for object in Input::from_bytes(name, bytes)?.objects() {
            let object = object?;
            let mut value = object.to_json()?;
            // OpenShift has its own kinds `Node` and `Machine`.
            let group = text(&value["apiVersion"]).split('/').next().unwrap_or_default();
            if group == "machine.openshift.io" || (object.kind() == "Node" && group.contains('.')) {
                continue;
            }
            let edits = value.pointer_mut("/metadata/managedFields").and_then(Value::as_array_mut);
            for edit in edits.into_iter().flatten().filter_map(Value::as_object_mut) {
                edit.remove("fieldsV1");
            }
            let key =
                (text(&value["metadata"]["namespace"]).to_owned(), name_of(&value).to_owned());
            self.0.entry(object.kind().to_owned()).or_default().insert(key, value);
        }
        Ok(())
    }

    pub(super) fn objects(&self) -> impl Iterator<Item = &Value> {
        self.0.values().flat_map(BTreeMap::values)
    }

    pub(super) fn all(&self, kind: &str) -> impl Iterator<Item = &Value> + use<'_> {
        self.0.get(kind).into_iter().flat_map(BTreeMap::values)
    }

    pub(super) fn within<'a>(
        &'a self,
        kind: &str,
        namespace: &'a str,
    ) -> impl Iterator<Item = &'a Value> + use<'a> {
        self.all(kind).filter(move |object| object["metadata"]["namespace"] == namespace)
    }

    pub(super) fn get(&self, kind: &str, namespace: &str, name: &str) -> Option<&Value> {
        self.0.get(kind)?.get(&(namespace.to_owned(), name.to_owned()))
    }

    /// A dump has no file for a kind without objects, so that looks like one that was left out.
    pub(super) fn seen(&self, kind: &str) -> Seen<Vec<&Value>> {
        if self.0.contains_key(kind) { Seen::Read(self.all(kind).collect()) } else { lacking() }
    }
}

pub(super) fn lacking<T>() -> Seen<T> {
    Seen::Absent(LACKING.to_owned())
}

/// Converts objects, and adds a line for each one that does not fit its type.
pub(super) fn typed<'a, K: DeserializeOwned>(
    objects: impl Iterator<Item = &'a Value>,
    unreadable: &mut Vec<String>,
) -> Vec<K> {
    let convert = |object: &Value| {
        // Parsing a text reuses the machine code of the API client.
        let read = serde_json::from_str(&object.to_string());
        let line = |error: serde_json::Error| {
            // The position is that in this text, and not in the file.
            let cause =
                error.to_string().replace(&format!(" at line 1 column {}", error.column()), "");
            format!("{} {}: {cause}", text(&object["kind"]), name_of(object))
        };
        read.map_err(|error| unreadable.push(line(error))).ok()
    };
    objects.filter_map(convert).collect()
}

fn layout_start(parts: &[&str]) -> Option<usize> {
    parts.iter().position(|part| ["namespaces", "cluster-scoped-resources"].contains(part))
}

/// Decides by the path, because most files of a dump are not needed.
fn has_objects(parts: &[&str]) -> bool {
    let Some((stem, "yaml" | "yml" | "json")) = parts.last().and_then(|file| file.rsplit_once('.'))
    else {
        return false;
    };
    // The tar of macOS adds a hidden file for each one.
    if stem.starts_with('.') || parts.contains(&"external-infra-clusters") {
        return false;
    }
    let (namespace, group, resource) = match layout_start(parts).map(|start| &parts[start..]) {
        None => return parts.len() == 1 && !stem.starts_with("aggregated-discovery"),
        Some(["namespaces", _, _]) => return true,
        Some(["namespaces", namespace, group, resource, ..]) => (*namespace, *group, *resource),
        Some(["cluster-scoped-resources", group, resource, ..]) => ("", *group, *resource),
        Some(_) => return false,
    };
    let resource = resource.split('.').next().unwrap_or_default();
    (namespace, resource) == ("openshift-ingress", "secrets") || is_needed(group, resource)
}

fn is_needed_request(path: &str) -> bool {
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
        || RESOURCES.split(' ').any(|wanted| wanted == resource)
}

/// Reads Go's `2026-10-29 11:40:00.1 +0100 CET m=+0.15`, or the summary of our `index.html`.
fn written_time(line: &str) -> Option<Timestamp> {
    if let Some(summary) = line.strip_prefix("<p>") {
        return summary.split(',').next()?.parse().ok();
    }
    let mut words = line.split(' ');
    format!("{}T{}{}", words.next()?, words.next()?, words.next()?).parse().ok()
}

fn times_in(object: &Value) -> impl Iterator<Item = Timestamp> {
    let changes =
        items(&object["status"]["conditions"]).iter().map(|found| &found["lastTransitionTime"]);
    changes
        .chain([&object["metadata"]["creationTimestamp"], &object["lastTimestamp"]])
        .filter_map(time)
}
