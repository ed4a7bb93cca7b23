//! The objects that `HyperShift`'s control-plane operator writes for etcd.

use std::fmt::Debug;
use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{Api, ApiResource, DynamicObject, PostParams};
use kube::core::GroupVersionKind;
use kube::{Client, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::attach::ClientTls;
use crate::{Certificate, KubeEnv, Pki, TestkitError};

/// The name of the node on which all pods run.
pub(crate) const NODE: &str = "etcd-node";
const CONTROL_PLANES: &str = "hostedcontrolplanes.hypershift.openshift.io";

/// Prepares an empty member for joining a running cluster, like `HyperShift`'s init container: it removes the member
/// with this name and adds it again as a voter. If no member has this name, it changes nothing, and etcd starts as a
/// new cluster.
const RESET_MEMBER: &str = r#"set -eu
state=/etc/etcd/clusterstate/state
echo new > $state
if [ -e /var/lib/data/member/snap/db ]; then exit 0; fi
# Without a ready member, the Service has no address, and etcdctl would wait for five seconds.
if ! grep -q etcd-client /etc/hosts; then exit 0; fi
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=https://etcd-client:2379
export ETCDCTL_CACERT=/etc/etcd/tls/etcd-ca/ca.crt
export ETCDCTL_CERT=/etc/etcd/tls/server/server.crt ETCDCTL_KEY=/etc/etcd/tls/server/server.key
if ! members=$(etcdctl member list --write-out=simple); then exit 0; fi
id=$(echo "$members" | grep "$HOSTNAME" | cut -d , -f 1)
if [ -z "$id" ]; then exit 0; fi
etcdctl member remove "$id"
etcdctl member add "$HOSTNAME" --peer-urls="https://$HOSTNAME.etcd-discovery.$NAMESPACE.svc:2380"
echo existing > $state
"#;

/// Writes all objects of the hosted cluster `clusters/NAME`. Returns the files of a client.
pub(super) async fn write(
    env: &KubeEnv,
    namespace: &str,
    name: &str,
    members: usize,
    pki: &Pki,
) -> Result<ClientTls, TestkitError> {
    let client = env.client();
    install_control_planes(env).await?;
    write_node(&client).await?;
    write_with(client, namespace, name, stateful_set(namespace, members), pki).await
}

/// Writes the namespace, the `HostedControlPlane`, and this StatefulSet with all that it needs.
pub(crate) async fn write_with(
    client: Client,
    namespace: &str,
    name: &str,
    set: Value,
    pki: &Pki,
) -> Result<ClientTls, TestkitError> {
    let label = json!({ "hypershift.openshift.io/hosted-control-plane": "true" });
    let metadata = json!({ "name": namespace, "labels": label });
    create(&client, "v1", "Namespace", None, json!({ "metadata": metadata })).await?;

    let control_plane = control_plane(name);
    let api = "hypershift.openshift.io/v1beta1";
    let owner = create(&client, api, "HostedControlPlane", Some(namespace), control_plane).await?;
    let owner = json!([{
        "apiVersion": api,
        "kind": "HostedControlPlane",
        "name": name,
        "uid": owner.uid(),
        "controller": true,
        "blockOwnerDeletion": true,
    }]);

    let ca = read(pki.ca())?;
    let certificates = Certificates::new(namespace, pki)?;
    for (api, kind, name, mut object) in [
        ("v1", "ConfigMap", "etcd-ca", json!({ "data": { "ca.crt": ca } })),
        ("v1", "Secret", "etcd-client-tls", secret("etcd-client", &certificates.client)?),
        ("v1", "Secret", "etcd-server-tls", secret("server", &certificates.server)?),
        ("v1", "Secret", "etcd-peer-tls", secret("peer", &certificates.peer)?),
        ("v1", "Service", "etcd-client", client_service()),
        ("v1", "Service", "etcd-discovery", discovery_service()),
        ("policy/v1", "PodDisruptionBudget", "etcd", budget()),
        ("apps/v1", "StatefulSet", "etcd", set),
    ] {
        object["metadata"] = json!({ "name": name, "ownerReferences": owner });
        create(&client, api, kind, Some(namespace), object).await?;
    }
    let Certificate { cert, key } = certificates.client;
    Ok(ClientTls { ca: pki.ca().to_owned(), cert, key })
}

/// Writes the node on which all pods run.
pub(crate) async fn write_node(client: &Client) -> Result<(), TestkitError> {
    let node = json!({ "metadata": { "name": NODE } });
    exists_is_fine(create(client, "v1", "Node", None, node).await).map(drop)
}

struct Certificates {
    client: Certificate,
    server: Certificate,
    peer: Certificate,
}

impl Certificates {
    fn new(namespace: &str, pki: &Pki) -> Result<Self, TestkitError> {
        let discovery = format!("*.etcd-discovery.{namespace}.svc");
        let service = format!("etcd-client.{namespace}.svc");
        let server = [&discovery, &service, "etcd-client", "localhost"].map(str::to_owned);
        // A member checks the name that DNS gives for the address of its peer.
        let in_full = format!("{discovery}.cluster.local");
        let peer = [&discovery, &in_full, "127.0.0.1", "::1"].map(str::to_owned);
        Ok(Self {
            client: pki.client_cert_in_group("etcd-client", "kubernetes")?,
            server: pki.cert_with_names("etcd-server", &server)?,
            peer: pki.cert_with_names("etcd-discovery", &peer)?,
        })
    }
}

fn secret(file: &str, certificate: &Certificate) -> Result<Value, TestkitError> {
    let encoded = |path| Ok::<_, TestkitError>(BASE64_STANDARD.encode(read(path)?));
    Ok(json!({ "data": {
        format!("{file}.crt"): encoded(&certificate.cert)?,
        format!("{file}.key"): encoded(&certificate.key)?,
    } }))
}

pub(crate) fn read(path: &Path) -> Result<String, TestkitError> {
    std::fs::read_to_string(path).map_err(TestkitError::io("read", path))
}

fn client_service() -> Value {
    json!({ "spec": {
        "selector": { "app": "etcd" },
        "ports": [{ "name": "etcd-client", "port": 2379, "targetPort": "client" }],
    } })
}

fn discovery_service() -> Value {
    json!({ "spec": {
        "clusterIP": "None",
        "publishNotReadyAddresses": true,
        "selector": { "app": "etcd" },
        "ports": [
            { "name": "peer", "port": 2380, "targetPort": "peer" },
            { "name": "etcd-client", "port": 2379, "targetPort": "client" },
        ],
    } })
}

fn budget() -> Value {
    json!({ "spec": {
        "maxUnavailable": 1,
        "selector": { "matchLabels": { "app": "etcd" } },
        "unhealthyPodEvictionPolicy": "AlwaysAllow",
    } })
}

pub(crate) fn stateful_set(namespace: &str, members: usize) -> Value {
    let pod_labels = json!({
        "app": "etcd",
        "hypershift.openshift.io/control-plane-component": "etcd",
        "hypershift.openshift.io/hosted-control-plane": namespace,
    });
    let secret =
        |name: &str| json!({ "name": name, "secret": { "secretName": format!("etcd-{name}") } });
    json!({ "spec": {
        "replicas": members,
        "serviceName": "etcd-discovery",
        "podManagementPolicy": "Parallel",
        "persistentVolumeClaimRetentionPolicy": { "whenDeleted": "Retain", "whenScaled": "Retain" },
        "selector": { "matchLabels": { "app": "etcd" } },
        "template": {
            "metadata": { "labels": pod_labels },
            "spec": {
                "nodeName": NODE,
                "initContainers": [reset_member()],
                "containers": [etcd(namespace, members)],
                "volumes": [
                    secret("peer-tls"),
                    secret("server-tls"),
                    secret("client-tls"),
                    { "name": "etcd-ca", "configMap": { "name": "etcd-ca" } },
                    { "name": "cluster-state", "emptyDir": {} },
                ],
            },
        },
        "volumeClaimTemplates": [{
            "metadata": { "name": "data" },
            "spec": {
                "accessModes": ["ReadWriteOnce"],
                "resources": { "requests": { "storage": "8Gi" } },
            },
        }],
    } })
}

fn reset_member() -> Value {
    json!({
        "name": "reset-member",
        "image": "etcd",
        "command": ["/bin/sh", "-c", RESET_MEMBER],
        "env": [field("NAMESPACE", "metadata.namespace")],
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "volumeMounts": mounts(&["data", "server-tls", "etcd-ca", "cluster-state"]),
    })
}

fn etcd(namespace: &str, members: usize) -> Value {
    let initial_cluster: Vec<_> = (0..members)
        .map(|i| format!("etcd-{i}=https://etcd-{i}.etcd-discovery.{namespace}.svc:2380"))
        .collect();
    let mut env = vec![
        field("POD_IP", "status.podIP"),
        field("NAMESPACE", "metadata.namespace"),
        field("HOSTNAME", "metadata.name"),
    ];
    let own_name = "https://$(HOSTNAME).etcd-discovery.$(NAMESPACE).svc";
    env.extend(
        [
            ("ETCD_NAME", "$(HOSTNAME)"),
            ("ETCD_QUOTA_BACKEND_BYTES", "8589934592"),
            ("ETCD_DATA_DIR", "/var/lib/data"),
            ("ETCD_INITIAL_CLUSTER", &initial_cluster.join(",")),
            ("ETCD_INITIAL_ADVERTISE_PEER_URLS", &format!("{own_name}:2380")),
            ("ETCD_LISTEN_PEER_URLS", "https://$(POD_IP):2380"),
            ("ETCD_LISTEN_CLIENT_URLS", "https://$(POD_IP):2379,https://localhost:2379"),
            ("ETCD_ADVERTISE_CLIENT_URLS", &format!("{own_name}:2379")),
            // A real pod listens on all of its own addresses. Here, these would include the addresses of the other
            // pods.
            ("ETCD_LISTEN_METRICS_URLS", "https://$(POD_IP):2382"),
            ("ETCD_SNAPSHOT_COUNT", "10000"),
            ("ETCD_PEER_CLIENT_CERT_AUTH", "true"),
            ("ETCD_PEER_CERT_FILE", "/etc/etcd/tls/peer/peer.crt"),
            ("ETCD_PEER_KEY_FILE", "/etc/etcd/tls/peer/peer.key"),
            ("ETCD_PEER_TRUSTED_CA_FILE", "/etc/etcd/tls/etcd-ca/ca.crt"),
            ("ETCD_CLIENT_CERT_AUTH", "true"),
            ("ETCD_CERT_FILE", "/etc/etcd/tls/server/server.crt"),
            ("ETCD_KEY_FILE", "/etc/etcd/tls/server/server.key"),
            ("ETCD_TRUSTED_CA_FILE", "/etc/etcd/tls/etcd-ca/ca.crt"),
        ]
        .map(|(name, value)| json!({ "name": name, "value": value })),
    );
    let start = "ETCD_INITIAL_CLUSTER_STATE=$(cat /etc/etcd/clusterstate/state) exec etcd";
    json!({
        "name": "etcd",
        "image": "etcd",
        "command": ["/bin/sh", "-c", start],
        "env": env,
        "ports": [
            { "name": "client", "containerPort": 2379 },
            { "name": "peer", "containerPort": 2380 },
        ],
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "volumeMounts":
            mounts(&["data", "peer-tls", "server-tls", "client-tls", "etcd-ca", "cluster-state"]),
    })
}

fn field(name: &str, path: &str) -> Value {
    json!({ "name": name, "valueFrom": { "fieldRef": { "fieldPath": path } } })
}

fn mounts(volumes: &[&str]) -> Vec<Value> {
    let path = |volume| match volume {
        "data" => "/var/lib".to_owned(),
        "cluster-state" => "/etc/etcd/clusterstate".to_owned(),
        tls => format!("/etc/etcd/tls/{}", tls.trim_end_matches("-tls")),
    };
    volumes.iter().map(|name| json!({ "name": name, "mountPath": path(*name) })).collect()
}

/// Returns the `HostedControlPlane`, with all fields that its real definition requires.
pub(crate) fn control_plane(name: &str) -> Value {
    let annotations = json!({ "hypershift.openshift.io/cluster": format!("clusters/{name}") });
    let services = ["APIServer", "OAuthServer", "Konnectivity", "Ignition"].map(
        |service| json!({ "service": service, "servicePublishingStrategy": { "type": "Route" } }),
    );
    json!({
        "metadata": { "name": name, "annotations": annotations },
        "spec": {
            "infraID": name,
            "platform": { "type": "None" },
            "pullSecret": { "name": "pull-secret" },
            "sshKey": { "name": "ssh-key" },
            "issuerURL": "https://kubernetes.default.svc",
            "dns": { "baseDomain": "example.com" },
            "releaseImage": "quay.io/openshift-release-dev/ocp-release:4.18.1-x86_64",
            "controllerAvailabilityPolicy": "HighlyAvailable",
            "etcd": {
                "managementType": "Managed",
                "managed": { "storage": { "type": "PersistentVolume" } },
            },
            "services": services,
        },
    })
}

/// Installs a definition of `HostedControlPlane` that accepts any object, unless the server already has a definition.
async fn install_control_planes(env: &KubeEnv) -> Result<(), TestkitError> {
    let definitions = Api::<CustomResourceDefinition>::all(env.client());
    let found = definitions.get_opt(CONTROL_PLANES).await;
    if found.map_err(TestkitError::kube("read a definition"))?.is_some() {
        return Ok(());
    }
    let open = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    let definition = from_json(json!({
        "metadata": { "name": CONTROL_PLANES },
        "spec": {
            "group": "hypershift.openshift.io",
            "scope": "Namespaced",
            "names": { "plural": "hostedcontrolplanes", "kind": "HostedControlPlane" },
            "versions": [{
                "name": "v1beta1",
                "served": true,
                "storage": true,
                "schema": { "openAPIV3Schema": open },
                "subresources": { "status": {} },
            }],
        },
    }))?;
    env.install_crds(&[definition]).await
}

async fn create(
    client: &Client,
    api_version: &str,
    kind: &str,
    namespace: Option<&str>,
    mut object: Value,
) -> Result<DynamicObject, TestkitError> {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
    let api = match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, &resource),
        None => Api::all_with(client.clone(), &resource),
    };
    object["apiVersion"] = api_version.into();
    object["kind"] = kind.into();
    let created = api.create(&PostParams::default(), &from_json(object)?).await;
    created.map_err(TestkitError::kube("create an object of a hosted cluster"))
}

pub(super) fn from_json<T: DeserializeOwned + Debug>(value: Value) -> Result<T, TestkitError> {
    let object = serde_json::from_value(value);
    object
        .map_err(|error| TestkitError::Unexpected(format!("an object has invalid fields: {error}")))
}

fn exists_is_fine(created: Result<DynamicObject, TestkitError>) -> Result<(), TestkitError> {
    match created {
        Err(TestkitError::Kube { source, .. }) if has_code(&source, 409) => Ok(()),
        other => other.map(drop),
    }
}

/// Turns the error of a missing object, or of a new object with the same name, into success.
pub(super) fn absent_is_fine<T>(result: kube::Result<T>) -> kube::Result<()> {
    match result {
        Err(error) if has_code(&error, 404) || has_code(&error, 409) => Ok(()),
        other => other.map(drop),
    }
}

fn has_code(error: &kube::Error, code: u16) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == code)
}
