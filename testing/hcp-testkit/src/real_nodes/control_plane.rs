//! [`RealControlPlane`]: etcd and the API server of a hosted cluster, as pods on real nodes.

use std::path::PathBuf;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, ObjectMeta, PostParams};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::{RealNodes, pause};
use crate::hosted_etcd::objects::{self, read};
use crate::kube_env::Access;
use crate::{ClientTls, EtcdAssets, Pki, TestkitError, eventually};

const PATIENCE: Duration = Duration::from_secs(10 * 60);
const API: &str = "kube-apiserver.clusters-prod.svc";
/// The programs of the image of etcd that scripts use. OpenShift's image has those of RHEL.
const TOOLS: &str = "bash cat cp cut dd df dirname du getent grep gzip head ln ls mkdir mv rm \
    seq sha256sum sleep sync tail wc";

/// The hosted cluster `clusters/prod`: three members of etcd, and two API servers. `NODES.md` lists
/// what it lacks.
#[derive(Debug)]
pub struct RealControlPlane {
    access: Access,
    etcd_tls: ClientTls,
    _operators: JoinSet<()>,
}

impl RealControlPlane {
    /// The namespace of the pods.
    pub const NAMESPACE: &str = "clusters-prod";
    /// The image of the members.
    pub const ETCD_IMAGE: &str = "localhost/hosted-etcd:1";

    /// Starts the pods, and waits until all are ready. Three nodes must have a free volume.
    ///
    /// # Errors
    /// [`TestkitError`] if a program is missing, or a pod does not start.
    pub async fn start(nodes: &RealNodes) -> Result<Self, TestkitError> {
        let list =
            |items: Vec<Value>| json!({ "apiVersion": "v1", "kind": "List", "items": items });
        nodes.apply(&list(pause::definitions()).to_string()).await?;
        add_etcd_image(nodes).await?;
        let pki = Pki::new(&nodes.script.dir().join("hosted"), "ca")?;
        let writing = objects::write_with(nodes.client(), Self::NAMESPACE, "prod", etcd(), &pki);
        let etcd_tls = Box::pin(writing).await?;
        let server = nodes.script.dir().join("programs/usr/bin/kube-apiserver");
        nodes.add_image("localhost/kube-apiserver:1", &[(server, "/bin/kube-apiserver")]).await?;
        nodes.apply(&list(others(&pki)?).to_string()).await?;
        let mut operators = JoinSet::new();
        operators.spawn(pause::confirm_pauses(nodes.client()));
        Self::wait_ready(nodes, "statefulset/etcd", 3).await?;
        nodes.apply(include_str!("api_server.yaml")).await?;
        Self::wait_ready(nodes, "deployment/kube-apiserver", 2).await?;
        Ok(Self { access: Access::new(&pki)?, etcd_tls, _operators: operators })
    }

    /// Waits until a workload, such as `statefulset/etcd`, has exactly this many ready pods.
    ///
    /// # Errors
    /// [`TestkitError::Ended`] after ten minutes.
    pub async fn wait_ready(
        nodes: &RealNodes,
        workload: &str,
        pods: u8,
    ) -> Result<(), TestkitError> {
        // Unlike `readyReplicas`, a StatefulSet also has this field when it is 0.
        let condition = format!("--for=jsonpath={{.status.availableReplicas}}={pods}");
        let wait = ["-n", Self::NAMESPACE, "wait", "--timeout=10m", &condition, workload];
        nodes.kubectl(&wait).await.map(drop)
    }

    /// Returns the files of a client of etcd.
    #[must_use]
    pub const fn etcd_tls(&self) -> &ClientTls {
        &self.etcd_tls
    }

    /// Returns the `ConfigMaps` of the namespace `default`, on a new connection to the hosted API.
    ///
    /// # Errors
    /// [`TestkitError`] outside a Tokio runtime.
    pub fn config_maps(&self) -> Result<Api<ConfigMap>, TestkitError> {
        let server = http::Uri::from_static("https://kube-apiserver.clusters-prod.svc:6443");
        Ok(Api::namespaced(self.access.client(server)?, "default"))
    }

    /// Creates a ConfigMap through the hosted API, as soon as that accepts a write.
    ///
    /// # Errors
    /// [`TestkitError::NotReady`] after ten minutes.
    pub async fn write(&self, name: &str) -> Result<(), TestkitError> {
        let metadata = ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() };
        let (map, plain) = (ConfigMap { metadata, ..ConfigMap::default() }, PostParams::default());
        eventually("a write through the hosted API", PATIENCE, async || {
            let maps = self.config_maps().ok()?;
            match timeout(Duration::from_secs(2), maps.create(&plain, &map)).await.ok()? {
                Err(kube::Error::Api(status)) if status.code == 409 => Some(()),
                created => created.ok().map(drop),
            }
        })
        .await
    }
}

async fn add_etcd_image(nodes: &RealNodes) -> Result<(), TestkitError> {
    let etcd = EtcdAssets::find()?.etcd;
    let own = ["etcd", "etcdctl", "etcdutl"].map(|name| (etcd.with_file_name(name), name));
    let tools = TOOLS.split(' ').map(|name| (PathBuf::from("/usr/bin").join(name), name));
    let all = own.into_iter().chain(tools).chain([("/usr/bin/bash".into(), "sh")]);
    let files: Vec<_> = all.map(|(file, name)| (file, format!("/bin/{name}"))).collect();
    let files: Vec<_> = files.iter().map(|(file, path)| (file, path.as_str())).collect();
    nodes.add_image(RealControlPlane::ETCD_IMAGE, &files).await
}

/// Returns the StatefulSet, with the anti-affinity, the init containers and the probes of HyperShift.
fn etcd() -> Value {
    let text = objects::stateful_set(RealControlPlane::NAMESPACE, 3).to_string();
    let text = text
        .replace(r#""image":"etcd""#, &format!(r#""image":"{}""#, RealControlPlane::ETCD_IMAGE))
        .replace("https://$(POD_IP):2382", "https://0.0.0.0:2382,http://0.0.0.0:9980")
        .replace("if ! grep -q etcd-client /etc/hosts; then exit 0; fi", "");
    let mut set: Value = text.parse().unwrap_or_default();
    let pod = &mut set["spec"]["template"]["spec"];
    pod["nodeName"] = Value::Null;
    let apart = json!([{
        "topologyKey": "topology.kubernetes.io/zone", "labelSelector": { "matchLabels": { "app": "etcd" } },
    }]);
    pod["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"] = apart;
    let resolve = "until getent hosts $HOSTNAME.etcd-discovery; do sleep 1; done";
    let ensure_dns = json!({
        "name": "ensure-dns", "image": RealControlPlane::ETCD_IMAGE, "command": ["sh", "-c", resolve],
    });
    pod["initContainers"] = json!([ensure_dns, pod["initContainers"][0]]);
    let member = &mut pod["containers"][0];
    member["resources"]["requests"]["cpu"] = "300m".into();
    for (probe, failures, period, limit) in
        [("livenessProbe", 5, 5, 30), ("readinessProbe", 15, 5, 10), ("startupProbe", 18, 10, 10)]
    {
        // Like OpenShift's sidecar, this path makes a linearizable read.
        member[probe] = json!({
            "httpGet": { "path": "/health?exclude=NOSPACE", "port": 9980 },
            "failureThreshold": failures, "periodSeconds": period, "timeoutSeconds": limit,
        });
    }
    set
}

/// Returns the `HostedCluster`, its `Cluster`, and the certificate of the API.
fn others(pki: &Pki) -> Result<Vec<Value>, TestkitError> {
    let mut spec = objects::control_plane("prod")["spec"].take();
    spec["release"]["image"] = spec["releaseImage"].take();
    let server = pki.cert_with_names("kas", &[API.to_owned()])?;
    let in_plane = |name| json!({ "name": name, "namespace": RealControlPlane::NAMESPACE });
    Ok(vec![
        json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": "clusters" } }),
        json!({
            "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "HostedCluster",
            "metadata": { "name": "prod", "namespace": "clusters" }, "spec": spec,
        }),
        json!({ "apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "Cluster", "metadata": in_plane("prod") }),
        json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": in_plane("kas-server-crt"),
            "stringData": { "tls.crt": read(&server.cert)?, "tls.key": read(&server.key)? },
        }),
    ])
}
