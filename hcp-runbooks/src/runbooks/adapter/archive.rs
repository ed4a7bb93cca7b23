//! [`Archive`]: the objects of a hosted cluster that are stored beside its snapshot, in format 1.
//!
//! The format differs from a Kubernetes `List` on purpose. The objects have their old owners, so after
//! `kubectl create`, the garbage collector would delete the machines.

mod amend;
mod limits;

use std::sync::Arc;

use hcp_core::control_plane_namespace;
use hcp_core::input::Input;
use http::{Method, Request, Response};
use k8s_openapi::ByteString;
use kube::Client;
use kube::client::Body;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) use self::amend::Amendments;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{Collection, items};
use crate::runbooks::data::view::roots::references;
use crate::runbooks::data::view::site::{self, SiteRecord};
use crate::runbooks::data::view::workloads::API_SERVER;

const FORMAT: u32 = 1;

/// Objects as the API server gave them. They include Secrets, so this type has no `Debug`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Archive {
    format: u32,
    objects: Vec<Value>,
    /// A [`SiteRecord`], which has a format of its own. Versions before 0.1.2 ignore it.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    site: Value,
}

impl Archive {
    /// Takes objects that have their `apiVersion` and `kind`.
    pub(crate) const fn new(objects: Vec<Value>) -> Self {
        Self { format: FORMAT, objects, site: Value::Null }
    }

    pub(crate) fn with_site(self, record: &SiteRecord) -> Self {
        Self { site: json!(record), ..self }
    }

    /// A record that cannot be read knows nothing, so it does not stop a recovery.
    pub(crate) fn site(&self) -> SiteRecord {
        let record = SiteRecord::deserialize(&self.site).ok();
        record.filter(|record| record.format == site::FORMAT).unwrap_or_default()
    }

    pub(crate) fn parse(json: &[u8]) -> Result<Self, Refusal> {
        // The message of the parser could quote a Secret.
        serde_json::from_slice::<Self>(json)
            .ok()
            .filter(|archive| archive.format == FORMAT)
            .map(Self::with_api_port)
            .ok_or(Refusal::ArchiveUnreadable)
    }

    /// Adds the Service of an API on a node port, which 0.1.0 has not saved. The status has its number.
    fn with_api_port(mut self) -> Self {
        let is_saved = |object: &Value| {
            object["kind"] == "Service" && object["metadata"]["name"] == API_SERVER
        };
        if !self.objects.iter().any(is_saved) {
            let service = self.objects.iter().find_map(api_service);
            self.objects.extend(service);
        }
        self
    }

    pub(crate) fn to_json(&self) -> Vec<u8> {
        json!(self).to_string().into_bytes()
    }

    /// Returns each kind in each namespace once.
    pub(crate) fn collections(&self) -> Vec<Arc<Collection>> {
        let mut found = Vec::new();
        for collection in self.objects.iter().map(collection_of) {
            if !found.contains(&collection) {
                found.push(collection);
            }
        }
        found
    }

    /// Returns the names of the aescbc keys that a recovered API server will have. Its operator
    /// writes the configuration anew, from the Secrets that the spec names.
    pub(crate) fn saved_keys(&self) -> Vec<String> {
        let of_kind =
            |kind: &'static str| self.objects.iter().filter(move |object| object["kind"] == kind);
        let data = |name: &str, field: &str| {
            Some(
                &of_kind("Secret").find(|secret| secret["metadata"]["name"] == name)?["data"]
                    [field],
            )
        };
        let named = of_kind("HostedCluster")
            .flat_map(|cluster| references(&cluster["spec"]["secretEncryption"], "Secret"));
        let secrets: Vec<_> = named.filter_map(|name| data(&name, "key")).collect();
        let config = data("kas-secret-encryption-config", "config.yaml").and_then(|encoded| {
            let text = String::from_utf8(ByteString::deserialize(encoded).ok()?.0).ok()?;
            Input::from_text(&text).single().ok()?.parse::<Value>().ok()
        });
        let providers = config
            .iter()
            .flat_map(|config| items(&config["resources"]))
            .flat_map(|resource| items(&resource["providers"]));
        providers
            .flat_map(|provider| items(&provider["aescbc"]["keys"]))
            .filter(|key| secrets.contains(&&key["secret"]))
            .filter_map(|key| Some(key["name"].as_str()?.to_owned()))
            .collect()
    }

    /// Returns a client that reads the objects, and refuses every write. So the steps of a move can
    /// take the archive for their source.
    pub(crate) fn into_client(self) -> Client {
        let objects: Vec<_> = self
            .objects
            .into_iter()
            .map(|object| (path_of(&collection_of(&object)), object))
            .collect();
        let service = tower::service_fn(move |request: Request<Body>| {
            let (code, answer) = match (request.method() == Method::GET)
                .then(|| get(&objects, request.uri().path()))
            {
                Some(Some(found)) => (200, found),
                Some(None) => failure(404, "NotFound"),
                None => failure(405, "MethodNotAllowed"),
            };
            std::future::ready(
                Response::builder().status(code).body(Body::from(answer.to_string().into_bytes())),
            )
        });
        Client::new(service, "default")
    }
}

/// Returns the Service of the API, if `cluster` is a `HostedCluster` that publishes it on a node port.
fn api_service(cluster: &Value) -> Option<Value> {
    let is_api = |service: &&Value| service["service"] == "APIServer";
    let published = items(&cluster["spec"]["services"]).iter().find(is_api)?;
    let node_port = cluster["status"]["controlPlaneEndpoint"]["port"].as_u64()?;
    let metadata = &cluster["metadata"];
    let namespace =
        control_plane_namespace(metadata["namespace"].as_str()?, metadata["name"].as_str()?)
            .ok()?;
    // The operator completes the Service, and keeps the number.
    (published["servicePublishingStrategy"]["type"] == "NodePort").then(|| {
        json!({
            "apiVersion": "v1", "kind": "Service",
            "metadata": { "name": API_SERVER, "namespace": namespace },
            "spec": { "type": "NodePort", "ports": [{ "port": 6443, "nodePort": node_port }] },
        })
    })
}

fn collection_of(object: &Value) -> Arc<Collection> {
    let [namespace, api_version, kind] = ["/metadata/namespace", "/apiVersion", "/kind"]
        .map(|field| object.pointer(field).and_then(Value::as_str).unwrap_or_default());
    Collection::new(namespace, api_version, kind)
}

fn path_of(Collection { namespace, resource }: &Collection) -> String {
    <kube::api::DynamicObject as kube::Resource>::url_path(
        resource,
        Some(namespace.as_str()).filter(|name| !name.is_empty()),
    )
}

fn get(objects: &[(String, Value)], path: &str) -> Option<Value> {
    let below =
        |parent| objects.iter().filter(move |(place, _)| place == parent).map(|(_, object)| object);
    let (parent, name) = path.rsplit_once('/')?;
    // The path of a list ends with `namespaces/NAME/KIND`.
    if path.split_once("/namespaces/").is_some_and(|(_, rest)| rest.split('/').count() == 2) {
        return Some(json!({ "metadata": {}, "items": below(path).collect::<Vec<_>>() }));
    }
    below(parent).find(|object| object["metadata"]["name"] == name).cloned()
}

fn failure(code: u16, reason: &str) -> (u16, Value) {
    (
        code,
        json!({ "status": "Failure", "code": code, "reason": reason, "message": "not in the backup" }),
    )
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::{Namespace, Pod, Secret};
    use kube::api::{Api, DeleteParams, ListParams};

    use super::*;

    fn frozen() -> Archive {
        Archive::parse(&std::fs::read("tests/data/formats/archive-1.json").unwrap()).unwrap()
    }

    #[test]
    fn a_key_is_saved_only_if_the_spec_names_its_secret() {
        assert_eq!(frozen().saved_keys(), ["key-1"]);
    }

    #[test]
    fn an_archive_without_node_ports_gets_that_of_the_api() {
        for (kind, expected) in [("NodePort", json!(30494)), ("Route", Value::Null)] {
            let published =
                json!({ "service": "APIServer", "servicePublishingStrategy": { "type": kind } });
            let cluster = json!({
                "metadata": { "namespace": "clusters", "name": "prod" }, "spec": { "services": [published] },
                "status": { "controlPlaneEndpoint": { "port": 30494 } },
            });
            let archive = Archive::parse(&Archive::new(vec![cluster]).to_json()).unwrap();
            assert_eq!(json!(archive.objects)[1]["spec"]["ports"][0]["nodePort"], expected);
        }
    }

    #[test]
    fn another_format_and_a_cut_file_are_refused() {
        for text in [r#"{"format":2,"objects":[]}"#, r#"{"format":1,"objects":["#, ""] {
            assert_eq!(Archive::parse(text.as_bytes()).err(), Some(Refusal::ArchiveUnreadable));
        }
    }

    #[tokio::test]
    async fn format_1_answers_like_a_read_only_api_server() {
        let client = frozen().into_client();
        let secrets = Api::<Secret>::namespaced(client.clone(), "clusters");
        assert_eq!(secrets.get("key").await.unwrap().data.unwrap()["key"].0, b"active");
        assert_eq!(secrets.list(&ListParams::default()).await.unwrap().items.len(), 2);
        assert_eq!(secrets.get_opt("other").await.unwrap(), None);
        secrets.delete("key", &DeleteParams::default()).await.unwrap_err();
        Api::<Namespace>::all(client.clone()).get("clusters").await.unwrap();
        assert_eq!(
            Api::<Pod>::namespaced(client, "clusters")
                .list(&ListParams::default())
                .await
                .unwrap()
                .items,
            []
        );
    }
}
