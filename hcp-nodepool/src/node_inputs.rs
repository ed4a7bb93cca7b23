//! Collects the configuration and the tuning on which the nodes of a pool depend.

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::release::ImageRef;
use hcp_core::version::ReleaseVersion;
use kube_core::ResourceExt as _;
use serde::Serialize;
use serde_json::{Value, json};

use crate::config::fields::{CLUSTER, KERNEL_ARGUMENTS, NO_PROXY, POOL, PROXY_POD, SSH_KEY};
use crate::config::{ConfigError, Object, State};
use crate::scale::BEFORE_ZERO;
use crate::tuning;

/// On a `NodePool`: the image of the static pod through which nodes reach the API server.
const HAPROXY_IMAGE: &str = "hypershift.openshift.io/haproxy-image";
/// On a `HostedCluster`: the image of the control-plane operator, instead of the one in the release.
const OPERATOR_IMAGE: &str = "hypershift.openshift.io/control-plane-operator-image";

impl State<'_> {
    /// The SSH key of a pool's nodes, if its `Secret` is among the objects.
    pub(crate) fn ssh_key(&self, pool: &NodePool) -> Option<Object> {
        let name = self.cluster_of(pool)?.spec.ssh_key.as_ref()?.name();
        let key = self.manifests.ssh_keys.get(&(pool.namespace()?, name.to_owned()))?;
        Some(Object::new("SSH key", format!("Secret {name}"), json!({ "data": key }), SSH_KEY))
    }

    /// The objects that a pool's nodes depend on, except those that HyperShift's operators write.
    pub(crate) fn objects(&self, pool: &NodePool) -> Result<Vec<Object>, ConfigError> {
        let mut spec = settings(pool);
        for references in ["config", "tuningConfig"] {
            spec["spec"][references].take();
        }
        let image = &pool.spec.release.image;
        spec["spec"]["release"]["image"] = release(image).into();
        let version = version(pool);
        let version = version.as_ref().map(ReleaseVersion::as_semver);
        let version = version.map(|version| (version.major, version.minor));
        let default_stream = match version {
            Some(version) if version < (5, 0) => "rhel-9",
            Some(_) => "rhel-10",
            None => "",
        };
        // Without a stream in the spec, machines boot that of the status.
        let booted = spec["status"]["osImageStream"]["name"].as_str().unwrap_or(default_stream);
        if spec["spec"]["osImageStream"]["name"] == default_stream && booted == default_stream {
            spec["spec"]["osImageStream"].take();
        }
        let has_proxy_pod = self.cluster_of(pool).is_some_and(has_proxy_pod);
        let has_exceptions =
            |it| to_json(it)["spec"]["configuration"]["proxy"]["noProxy"].as_str() > Some("");
        if has_proxy_pod && !self.cluster_of(pool).is_some_and(has_exceptions) {
            // HyperShift runs the image of the control plane instead. With `noProxy`, this depends on its version.
            spec["metadata"]["annotations"][HAPROXY_IMAGE].take();
        }
        let name = pool.metadata.name.as_deref().unwrap_or_default();
        let mut objects = vec![Object::new("NodePool", format!("NodePool {name}"), spec, POOL)];
        if let Some(cluster) = self.cluster_of(pool) {
            let is_old = version.is_some_and(|version| version < (4, 23));
            let fields = if is_old { &CLUSTER[1..] } else { CLUSTER };
            let place = format!("HostedCluster {}", pool.spec.cluster_name);
            let json = settings(cluster);
            let proxy = &json["spec"]["configuration"]["proxy"];
            if ["httpProxy", "httpsProxy"].iter().any(|it| proxy[it].as_str() > Some(""))
                && json["spec"]["networking"]["machineNetwork"].is_array()
            {
                let key = "network without proxy";
                objects.push(Object::new(key, place.clone(), json.clone(), NO_PROXY));
            }
            objects.push(Object::new("HostedCluster", place.clone(), json, fields));
            if has_proxy_pod {
                let image = cluster.annotations().get(OPERATOR_IMAGE).cloned();
                let image = image.unwrap_or_else(|| release(cluster.spec.control_plane_image()));
                let pod = json!({ "spec": { "release": { "image": image } } });
                objects.push(Object::new("proxy to the API server", place, pod, PROXY_POD));
            }
        }
        let tuning = self.tuning(pool)?;
        for document in self.config(pool)?.iter().chain(&tuning) {
            objects.push(document.object()?);
        }
        let (place, tuned) = tuning::kernel_arguments(self, pool, &tuning)?;
        objects.push(Object::new("kernel arguments", place, tuned, KERNEL_ARGUMENTS));
        Ok(objects)
    }
}

/// Returns `true` if nodes may need a pod of the control-plane operator to reach the API server.
///
/// Source: `HyperShift`, `apiServerProxyConfig`, `ConnectsThroughInternetToControlplane`.
fn has_proxy_pod(cluster: &HostedCluster) -> bool {
    let spec = to_json(&cluster.spec);
    let proxy = &spec["configuration"]["proxy"];
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let (aws, azure) = (&spec["platform"]["aws"], &spec["platform"]["azure"]);
    let access = [&aws["endpointAccess"], &azure["endpointAccess"], &azure["topology"]];
    let is_public = access.iter().all(|it| matches!(&*text(it), "" | "Public"));
    let networking = &spec["networking"];
    let addresses = [
        &networking["serviceNetwork"][0]["cidr"],
        &networking["clusterNetwork"][0]["cidr"],
        &networking["apiServer"]["advertiseAddress"],
    ];
    let mut addresses = addresses.map(text).into_iter().chain(["kubernetes".to_owned()]);
    let direct = text(&proxy["noProxy"]);
    !text(&proxy["httpsProxy"]).is_empty()
        && is_public
        && !addresses.any(|address| !address.is_empty() && direct.contains(&address))
}

/// Returns an object with only those annotations that may change its nodes. HyperShift keeps its own notes under `nodePool…`.
fn settings(object: &impl Serialize) -> Value {
    let mut object = to_json(object);
    if let Some(annotations) = object["metadata"]["annotations"].as_object_mut() {
        annotations.retain(|name, _| match name.strip_prefix("hypershift.openshift.io/") {
            Some(name) => !name.starts_with("nodePool") && !name.starts_with("machine-health"),
            None => name.starts_with("hcp-nodepool/") && name != BEFORE_ZERO,
        });
    }
    object
}

pub(crate) fn to_json(object: &impl Serialize) -> Value {
    serde_json::to_value(object).unwrap_or_default()
}

/// The digest or the tag of a release image: a mirror has the same release under another name. A tag such as `latest` or `4.16` names no release.
fn release(image: &str) -> String {
    let parsed = image.parse::<ImageRef>().ok();
    let version = parsed
        .as_ref()
        .and_then(|it| it.digest().or_else(|| it.tag().filter(|tag| tag.matches('.').count() > 1)));
    version.unwrap_or(image).to_owned()
}

/// The version of the pool's release by its tag, or else the version that runs.
fn version(pool: &NodePool) -> Option<ReleaseVersion> {
    let image = pool.spec.release.image.parse::<ImageRef>().ok();
    let tag = image.as_ref().and_then(ImageRef::tag);
    let reported = pool.status.as_ref().and_then(|status| status.version.as_deref());
    tag.or(reported)?.split('-').next()?.parse().ok()
}
