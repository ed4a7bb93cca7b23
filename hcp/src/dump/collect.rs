//! Reads objects and logs from one API server.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;
use futures_util::io::copy_buf;
use futures_util::{AsyncBufReadExt as _, AsyncReadExt as _, StreamExt as _, stream};
use hcp_core::{OPERATOR_NAMESPACE, yaml};
use kube::Client;
use kube::api::{ListParams, LogParams};
use kube::core::Request;
use serde_json::Value;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout_at};

use super::index::{container_statuses, inspect, text};
use super::known::{self, Known};
use super::outline;
use super::output::{Output, place};
use super::redact::LogRedactor;

/// The number of requests at the same time.
const PARALLEL: usize = 8;
/// The time for a response, and for a log.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The highest number of objects in a response.
const PAGE: u32 = 50;
/// The highest number of bytes of a response, and of a log.
const RESPONSE: u64 = 64 << 20;
/// The highest number of bytes of a line in a log. The rest of the line is left out.
const LINE: u64 = 256 << 10;
/// The number of bytes of a log that are written together.
const CHUNK: usize = 64 << 10;

const NO_TIME: &str = "the time limit expired before all objects were collected";

/// The container beside each API server that prints its audit log.
const AUDIT: &str = "audit-logs";

/// Resources that repeat others, or whose names are secrets themselves.
const SKIPPED: [(&str, &str); 7] = [
    ("events.k8s.io", "events"),
    ("image.openshift.io", "imagestreamtags"),
    ("image.openshift.io", "imagetags"),
    ("oauth.openshift.io", "oauthaccesstokens"),
    ("oauth.openshift.io", "oauthauthorizetokens"),
    ("oauth.openshift.io", "useroauthaccesstokens"),
    ("packages.operators.coreos.com", "packagemanifests"),
];
/// API groups whose cluster-wide objects describe the management cluster itself, and no other hosted cluster.
const PLATFORM: [&str; 7] = [
    "admissionregistration.k8s.io",
    "apiextensions.k8s.io",
    "apiregistration.k8s.io",
    "config.openshift.io",
    "scheduling.hypershift.openshift.io",
    "scheduling.k8s.io",
    "storage.k8s.io",
];

type Result<T, E = Box<dyn Error + Send + Sync>> = std::result::Result<T, E>;

/// An API server, and the place of its objects in the dump.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) client: Client,
    pub(super) output: Arc<Output>,
    /// The directory in the dump, with a slash at its end, or nothing.
    pub(super) directory: String,
    pub(super) deadline: Instant,
    /// The number of lines of a log.
    pub(super) log_lines: u32,
    pub(super) known: Known,
    /// The users' namespaces that are collected in full, or `None` for a management cluster.
    pub(super) namespaces: Option<Arc<[String]>>,
    /// For logs that all clusters share: the names of this one's objects and of its control plane.
    pub(super) only_about: Option<Arc<[String]>>,
}

/// A resource type that can be listed.
#[derive(Clone, Debug)]
struct Resource {
    /// The API group. It is `core` for the first one, which has no name.
    group: String,
    /// The group and the version, for example `apps/v1`.
    version: String,
    /// The plural.
    name: String,
    kind: String,
    is_namespaced: bool,
}

impl Resource {
    fn core(plural: &str, kind: &str) -> Self {
        let [group, version, name, kind] = ["core", "v1", plural, kind].map(str::to_owned);
        Self { group, version, name, kind, is_namespaced: true }
    }
}

/// A request for objects.
#[derive(Debug)]
struct Query {
    resource: Resource,
    /// The namespace, or `None` for all.
    namespace: Option<String>,
    /// A field, and the values that it must have.
    only: Option<(&'static str, Vec<String>)>,
}

impl Query {
    /// Chooses the objects of the operator's namespace that describe no other cluster.
    fn of_operator(resource: &Resource) -> Option<Self> {
        let only = match (&*resource.group, &*resource.name) {
            ("core", "configmaps") => Some(("/metadata/name", "supported-versions")),
            ("core", "pods") => Some(("/metadata/labels/app", "operator")),
            ("core", "events") | ("apps", "deployments") => None,
            _ => return None,
        };
        let only = only.map(|(field, value)| (field, vec![value.to_owned()]));
        Some(Self {
            resource: resource.clone(),
            namespace: Some(OPERATOR_NAMESPACE.to_owned()),
            only,
        })
    }
}

/// The objects of a query, as far as later requests need them.
#[derive(Default)]
struct Found {
    secrets: Vec<String>,
    names: Vec<String>,
    /// The `ConfigMaps` to which node pools refer.
    maps: BTreeSet<String>,
    logs: Vec<Log>,
    /// The namespaces and cluster-wide resources that are reduced to their outline. Only the name of a resource has a dot.
    private: BTreeSet<String>,
    /// The token for the next page.
    next: Option<String>,
}

/// The log of a container.
#[derive(Debug)]
struct Log {
    namespace: String,
    pod: String,
    container: String,
    /// The log ends with the last restart.
    is_previous: bool,
}

impl Source {
    /// Collects everything about one hosted cluster from its management cluster.
    pub(super) async fn collect_management(
        &self,
        namespace: &str,
        name: &str,
        control_plane: &str,
    ) {
        let resources = self.resources().await;
        let mut names = vec![name.to_owned()];
        for (group, plural, field) in [
            ("hypershift.openshift.io", "hostedclusters", "/metadata/name"),
            ("hypershift.openshift.io", "nodepools", "/spec/clusterName"),
            ("core", "events", "/involvedObject/name"),
        ] {
            let found = resources.iter().find(|it| it.group == group && it.name == plural);
            let Some(resource) = found.cloned() else {
                self.add_gap(
                    plural,
                    "API discovery did not find this resource type; check that \
                    this is the management cluster",
                );
                continue;
            };
            let only = Some((field, names.clone()));
            let query = Query { resource, namespace: Some(namespace.to_owned()), only };
            let found = self.list(query).await;
            if plural == "hostedclusters" && found.names.is_empty() {
                self.add_gap(&format!("{plural}/{name}"), "not found; check the name");
            }
            names.extend(found.names);
            for map in found.maps {
                let resource = Resource::core("configmaps", "ConfigMap");
                let only = Some(("/metadata/name", vec![map.clone()]));
                let query = Query { resource, namespace: Some(namespace.to_owned()), only };
                if self.list(query).await.names.is_empty() {
                    self.add_gap(&format!("configmaps/{map}"), "not found, though a pool names it");
                }
            }
        }
        names.push(control_plane.to_owned());
        let of_operator = resources.iter().filter_map(Query::of_operator).collect();
        let queries = resources.into_iter().filter_map(|resource| {
            let field = match (&*resource.group, &*resource.name) {
                _ if resource.is_namespaced => None,
                ("core", "namespaces") => Some("/metadata/name"),
                ("core", "persistentvolumes") => Some("/spec/claimRef/namespace"),
                ("core", "nodes") => None,
                (group, _) if PLATFORM.contains(&group) => None,
                _ => return None,
            };
            let namespace = resource.is_namespaced.then(|| control_plane.to_owned());
            let only = field.map(|field| (field, vec![control_plane.to_owned()]));
            Some(Query { resource, namespace, only })
        });
        self.expect_namespace(control_plane).await;
        let operator = Self { only_about: Some(names.into()), ..self.clone() };
        join(self.collect(queries.collect()), operator.collect(of_operator)).await;
    }

    /// Collects everything from a hosted cluster.
    pub(super) async fn collect_hosted(&self) {
        let resources = self.resources().await.into_iter();
        let queries = resources.map(|resource| Query { resource, namespace: None, only: None });
        for name in self.namespaces.iter().flat_map(|names| &**names) {
            self.expect_namespace(name).await;
        }
        self.collect(queries.collect()).await;
    }

    /// Adds a gap if a namespace is missing. Its lists would be empty, without an error.
    async fn expect_namespace(&self, name: &str) {
        if self.get(&format!("/api/v1/namespaces/{name}")).await.is_none() {
            self.add_gap(
                &format!("namespaces/{name}"),
                "cannot be read; check its name, and \
                that you may get this namespace",
            );
        }
    }

    /// Returns `spec.clusterID` of a `HostedCluster` or a `ClusterVersion`, or `None` if it cannot be read.
    pub(super) async fn cluster_id(&self, url: &str) -> Option<String> {
        self.get(url).await?["spec"]["clusterID"].as_str().map(str::to_owned)
    }

    async fn get(&self, url: &str) -> Option<Value> {
        serde_json::from_slice(&self.read(url, &ListParams::default()).await.ok()?).ok()
    }

    /// Returns `true` if the dump gets only the outline of a namespace.
    fn is_private(&self, namespace: &str) -> bool {
        let is_other = |wanted: &Arc<[String]>| wanted.iter().all(|it| it != namespace);
        !outline::is_platform(namespace) && self.namespaces.as_ref().is_some_and(is_other)
    }

    /// Returns the values of the `Secret`s in a namespace, or of all. Writes the `Secret`s unless other clusters share the namespace.
    pub(super) async fn secrets(&self, namespace: Option<&str>, is_shared: bool) -> Vec<String> {
        let only = is_shared.then(|| ("/metadata/uid", Vec::new()));
        let resource = Resource::core("secrets", "Secret");
        self.list(Query { resource, namespace: namespace.map(str::to_owned), only }).await.secrets
    }

    /// Writes the objects except for the `Secret`s, and then the logs, which are large.
    async fn collect(&self, mut queries: Vec<Query>) {
        queries.retain(|it| (&*it.resource.group, &*it.resource.name) != ("core", "secrets"));
        let found = stream::iter(queries).map(|query| self.list(query)).buffer_unordered(PARALLEL);
        let found = found.map(|found| (found.logs, found.private));
        let (logs, private): (Vec<_>, Vec<_>) = found.unzip().await;
        let (audits, logs): (Vec<_>, Vec<_>) =
            logs.into_iter().flatten().partition(|log| log.container == AUDIT);
        if !audits.is_empty() {
            let why = "audit logs are left out on purpose, because they can contain users' \
                commands and objects; get them with `oc logs` if you need them";
            self.add_gap(&format!("containers {AUDIT}"), why);
        }
        let (resources, namespaces): (BTreeSet<_>, BTreeSet<_>) =
            private.into_iter().flatten().partition(|it| it.contains('.'));
        if let count @ 1.. = namespaces.len() {
            let why = format!(
                "logs and object contents in {count} namespaces of users are left out on purpose, \
                 because they may contain secrets; to collect a namespace in full, name it with \
                 --hosted-namespace"
            );
            self.add_gap("namespaces", &why);
        }
        if !resources.is_empty() {
            let why = format!(
                "these resources may contain secrets of applications, so the dump has only their \
                 names and states; get them with `oc get` if you need them: {}",
                Vec::from_iter(resources).join(", ")
            );
            self.add_gap("cluster-scoped-resources", &why);
        }
        stream::iter(logs).for_each_concurrent(PARALLEL, |log| self.write_log(log)).await;
    }

    /// Finds all resource types. If the server of an API group does not respond, the others are still found.
    async fn resources(&self) -> Vec<Resource> {
        let groups = self.read_json("/apis").await;
        let groups = groups["groups"].as_array().into_iter().flatten();
        let versions = groups.flat_map(|group| group["versions"].as_array().into_iter().flatten());
        let versions = versions.map(|version| text(version, "/groupVersion").to_owned());
        let versions: Vec<_> = std::iter::once("v1".to_owned()).chain(versions).collect();
        let lists = stream::iter(&versions)
            .map(|version| async move { self.read_json(&root(version)).await })
            .buffered(PARALLEL);
        let lists: Vec<Value> = lists.collect().await;
        let mut resources: Vec<Resource> = Vec::new();
        for (version, list) in versions.iter().zip(&lists) {
            let group = version.split_once('/').map_or("core", |(group, _)| group);
            for found in list["resources"].as_array().into_iter().flatten() {
                let name = text(found, "/name");
                let can_list =
                    found["verbs"].as_array().is_some_and(|verbs| verbs.contains(&"list".into()));
                // The preferred version of a group is the first.
                let is_known = resources.iter().any(|it| it.group == group && it.name == name);
                if can_list && !is_known && !SKIPPED.contains(&(group, name)) {
                    resources.push(Resource {
                        group: group.to_owned(),
                        version: version.clone(),
                        name: name.to_owned(),
                        kind: text(found, "/kind").to_owned(),
                        is_namespaced: found["namespaced"] == true,
                    });
                }
            }
        }
        resources
    }

    /// Writes the objects of a query, page by page.
    async fn list(&self, query: Query) -> Found {
        let namespace = query.namespace.as_ref().map(|name| format!("/namespaces/{name}"));
        let url = root(&query.resource.version)
            + &namespace.unwrap_or_default()
            + "/"
            + &query.resource.name;
        let mut params = ListParams::default().limit(PAGE);
        if let Some(("/metadata/name", names)) = &query.only {
            params = params.fields(&format!("metadata.name={}", names.join(",")));
        }
        let query = Arc::new(query);
        let mut all = Found::default();
        loop {
            let page = async {
                let body = self.read(&url, &params).await?;
                let (source, query) = (self.clone(), Arc::clone(&query));
                let saved = spawn_blocking(move || source.save(&query, &body));
                timeout_at(self.deadline, saved).await.map_err(|_| NO_TIME)??
            };
            match page.await {
                Ok(page) => {
                    all.names.extend(page.names);
                    all.maps.extend(page.maps);
                    all.logs.extend(page.logs);
                    all.private.extend(page.private);
                    all.secrets.extend(page.secrets);
                    params.continue_token = page.next;
                }
                Err(error) => {
                    let is_secret = query.resource.kind == "Secret";
                    let risk = if is_secret {
                        "; the logs in the dump may contain unredacted values of these Secrets"
                    } else {
                        ""
                    };
                    self.add_failure(&url, &*error, risk);
                    return all;
                }
            }
            if params.continue_token.is_none() {
                return all;
            }
        }
    }

    /// Writes the objects of a response, without their secrets.
    fn save(&self, query: &Query, body: &[u8]) -> Result<Found> {
        let Resource { group, version, name: plural, kind, is_namespaced } = &query.resource;
        let mut list: Value = serde_json::from_slice(body)?;
        let next =
            Some(text(&list, "/metadata/continue").to_owned()).filter(|next| !next.is_empty());
        let mut found = Found { next, ..Found::default() };
        let mut lists: BTreeMap<String, String> = BTreeMap::new();
        let objects = list.get_mut("items").and_then(Value::as_array_mut).map(std::mem::take);
        for mut object in objects.unwrap_or_default() {
            if Instant::now() > self.deadline {
                return Err(NO_TIME.into());
            }
            if kind == "Secret" {
                found.secrets.extend(known::values(&object));
            }
            if let Some((field, values)) = &query.only
                && !values.iter().any(|value| value == text(&object, field))
            {
                continue;
            }
            // The items of a list do not repeat their type.
            if let Value::Object(fields) = &mut object {
                fields.insert("apiVersion".to_owned(), version.as_str().into());
                fields.insert("kind".to_owned(), kind.as_str().into());
            }
            let is_private = match (is_namespaced, &**kind) {
                // Kubernetes keeps the events of nodes in the namespace `default`.
                (true, "Event") if text(&object, "/involvedObject/kind") == "Node" => false,
                (true, _) => self.is_private(text(&object, "/metadata/namespace")),
                (false, "Namespace" | "Project") => {
                    self.is_private(text(&object, "/metadata/name"))
                }
                // Some drivers keep credentials in the volume.
                (false, "PersistentVolume") => {
                    self.is_private(text(&object, "/spec/claimRef/namespace"))
                }
                (false, _) => self.namespaces.is_some() && !outline::is_platform_group(group),
            };
            if is_private {
                found.private.extend(match text(&object, "/metadata/namespace") {
                    "" if matches!(&**kind, "Namespace" | "Project") => None,
                    "" => Some(format!("{plural}.{group}")),
                    namespace => Some(namespace.to_owned()),
                });
                outline::reduce(&mut object);
            }
            self.known.redact_object(&mut object);
            let (namespace, name) =
                (text(&object, "/metadata/namespace"), text(&object, "/metadata/name"));
            let file = format!("{name}.yaml");
            let mut details = match (is_namespaced, &**kind) {
                (true, _) => {
                    self.place(&["namespaces", namespace, group, &format!("{plural}.yaml")])
                }
                (false, "Namespace") => self.place(&["namespaces", name, &file]),
                (false, _) => self.place(&["cluster-scoped-resources", group, plural, &file]),
            };
            if *is_namespaced {
                *lists.entry(details.clone()).or_default() += &yaml::to_string(&[&object])?;
            } else {
                self.output.append(&details, "---\n", yaml::to_string(&object)?.as_bytes())?;
            }
            if (&**group, &**kind) == ("core", "Pod") {
                details = self.place(&["namespaces", namespace, "pods", name]) + "/";
                let place = details.clone() + &place(&[&file]);
                self.output.append(&place, "---\n", yaml::to_string(&object)?.as_bytes())?;
                if !is_private {
                    found.logs.extend(logs(&object));
                }
            }
            let maps =
                ["config", "tuningConfig"].iter().filter_map(|it| object["spec"][it].as_array());
            found.maps.extend(maps.flatten().map(|it| text(it, "/name").to_owned()));
            self.output.add_findings(inspect(&object, &details));
            found.names.push(name.to_owned());
        }
        let header = format!("---\napiVersion: {version}\nkind: {kind}List\nitems:\n");
        for (place, objects) in lists {
            self.output.append(&place, &header, objects.as_bytes())?;
        }
        Ok(found)
    }

    async fn write_log(&self, log: Log) {
        let Log { namespace, pod, container, is_previous } = &log;
        let file = if *is_previous { "previous.log" } else { "current.log" };
        let place =
            place(&["namespaces", namespace, "pods", pod, container, container, "logs", file]);
        let copied =
            timeout_at(self.limit(), self.copy_log(&log, &(self.directory.clone() + &place))).await;
        if let Err(error) = copied.unwrap_or_else(|_| {
            Err("the time limit expired before the whole log was collected".into())
        }) {
            let why = reason(&*error);
            // A node deletes the logs of old containers.
            if !(*is_previous && why.contains("not found")) {
                self.add_gap(&place, &why);
            }
        }
    }

    /// Writes a log line by line, without its secrets.
    async fn copy_log(&self, log: &Log, place: &str) -> Result<()> {
        let params = LogParams {
            container: Some(log.container.clone()),
            previous: log.is_previous,
            tail_lines: Some(self.log_lines.into()),
            timestamps: true,
            ..LogParams::default()
        };
        let pods = Request::new(format!("/api/v1/namespaces/{}/pods", log.namespace));
        let stream = self.client.request_stream(pods.logs(&log.pod, &params)?).await?;
        let mut stream = pin!(stream.take(RESPONSE));
        let mut redactor = LogRedactor::default();
        let (mut line, mut chunk, mut is_rest) = (Vec::new(), Vec::new(), false);
        loop {
            line.clear();
            let read = stream.as_mut().take(LINE).read_until(b'\n', &mut line).await?;
            let is_foreign = self.only_about.iter().any(|names| is_about_another(&line, names));
            if read > 0 && !is_rest && !is_foreign {
                let is_cut = read as u64 == LINE && !line.ends_with(b"\n");
                let line = String::from_utf8_lossy(&line).trim_end_matches('\n').to_owned();
                chunk.extend_from_slice(self.known.redact_line(&mut redactor, line).as_bytes());
                chunk.extend_from_slice(if is_cut { b" <cut>\n" } else { b"\n" });
            }
            // The API server ends the response in the usual way if it loses its connection to the node.
            let has_broken_off = read == 0 && is_rest;
            is_rest = !line.ends_with(b"\n");
            if read == 0 || chunk.len() > CHUNK {
                let (output, place) = (Arc::clone(&self.output), place.to_owned());
                let chunk = std::mem::take(&mut chunk);
                spawn_blocking(move || output.append(&place, "", &chunk)).await??;
            }
            if read == 0 {
                return if stream.limit() == 0 {
                    Err("the log is too long; its end is missing".into())
                } else if has_broken_off {
                    Err("the log ends in the middle of a line, so its end may be missing".into())
                } else {
                    Ok(())
                };
            }
        }
    }

    /// Reads a document of the API. Returns `null` if this is not possible.
    async fn read_json(&self, url: &str) -> Value {
        let body = self.read(url, &ListParams::default()).await;
        body.and_then(|body| Ok(serde_json::from_slice(&body)?)).unwrap_or_else(|error| {
            self.add_failure(url, &*error, "");
            Value::Null
        })
    }

    async fn read(&self, url: &str, params: &ListParams) -> Result<Vec<u8>> {
        let request = Request::new(url).list(params)?;
        let response = async {
            let mut body = Vec::new();
            let stream = self.client.request_stream(request).await?;
            copy_buf(pin!(stream).take(RESPONSE), &mut body).await?;
            Ok(body)
        };
        timeout_at(self.limit(), response)
            .await
            .unwrap_or_else(|_| Err("there was no response in time".into()))
    }

    fn limit(&self) -> Instant {
        self.deadline.min(Instant::now() + TIMEOUT)
    }

    fn place(&self, names: &[&str]) -> String {
        self.directory.clone() + &place(names)
    }

    fn add_failure(&self, url: &str, error: &(dyn Error + Send + Sync + 'static), risk: &str) {
        let why = reason(error);
        let path = self.directory.clone() + url.trim_start_matches('/');
        match error.downcast_ref() {
            Some(kube::Error::Api(status)) if status.code == 403 => self.output.add_forbidden(path),
            _ => self.output.add_failure(path, &why),
        }
        self.add_gap(url, &(why + risk));
    }

    fn add_gap(&self, what: &str, why: &str) {
        self.output.add_gap(self.directory.clone() + what.trim_start_matches('/'), why);
    }
}

/// Returns `true` if the server says that this object does not exist.
pub(super) async fn is_missing(client: &Client, url: &str) -> bool {
    let Ok(request) = Request::new(url).list(&ListParams::default()) else { return false };
    let answer = timeout_at(Instant::now() + TIMEOUT, client.request_text(request)).await;
    matches!(answer, Ok(Err(kube::Error::Api(status))) if status.code == 404)
}

/// Returns the path of an API version.
fn root(version: &str) -> String {
    format!("{}/{version}", if version == "v1" { "/api" } else { "/apis" })
}

/// Returns the logs that the containers of a pod have.
fn logs(pod: &Value) -> Vec<Log> {
    let started = container_statuses(pod).filter(|it| !text(it, "/containerID").is_empty());
    let logs = started.flat_map(|container| {
        let was_restarted = container["restartCount"].as_u64() > Some(0);
        [false, true].into_iter().take(1 + usize::from(was_restarted)).map(|is_previous| Log {
            namespace: text(pod, "/metadata/namespace").to_owned(),
            pod: text(pod, "/metadata/name").to_owned(),
            container: text(container, "/name").to_owned(),
            is_previous,
        })
    });
    logs.collect()
}

/// Returns the reason of an error, in the words of the API server if possible.
fn reason(error: &(dyn Error + Send + Sync + 'static)) -> String {
    match error.downcast_ref() {
        Some(kube::Error::Api(status)) => format!("{} ({})", status.message, status.code),
        _ => error.to_string(),
    }
}

/// The operator logs in JSON, and names the object of each reconciliation.
fn is_about_another(line: &[u8], own: &[String]) -> bool {
    let line = String::from_utf8_lossy(line);
    line.contains("\"namespace\"")
        && !line.split('"').any(|word| own.iter().any(|name| name == word))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_operators_lines_about_other_clusters_are_left_out() {
        for (line, is_foreign) in [
            (r#"{"msg":"reconciling","namespace":"clusters","name":"prod"}"#, false),
            (r#"{"msg":"reconciling","namespace":"clusters","name":"prod-2"}"#, true),
            ("panic: out of memory", false),
        ] {
            assert_eq!(super::is_about_another(line.as_bytes(), &["prod".to_owned()]), is_foreign);
        }
    }
}
