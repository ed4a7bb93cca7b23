//! The roots of a hosted cluster: its `HostedCluster` and its node pools.

use std::collections::BTreeSet;
use std::sync::Arc;

use hcp_core::internal::HELD_NODES_ANNOTATION;
use hcp_core::internal::hosted_cluster_conditions::AVAILABLE;
use hcp_core::internal::node_pool_conditions::{
    UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE, UPDATING_VERSION,
};
use hcp_core::jiff::Timestamp;
use hcp_core::pause::{MARKER_ANNOTATION, Marker, ObservedNodePool, ObservedObject, PausedKind};
use hcp_core::platform::PlatformType;
use hcp_core::version::ReleaseVersion;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::addresses::Addresses;
use super::marks::{Remark, remarks};
use super::object::{
    Collection, HAS_BEEN_AVAILABLE, Meta, Object, condition, is_true, items, text,
};
use super::platform::NodeHome;
use crate::GitOps;
use crate::run_id::run_of;

/// The pause of the copies on the destination. No person sets such a time, so a run can tell the
/// pause of a person from its own.
pub(crate) const COPY_PAUSED_UNTIL: &str = "2100-01-01T00:00:00Z";
/// The annotation that the operator gives to a pool without a version. It changes the hash of the
/// pool if images are mirrored.
pub(crate) const CANONICAL_IMAGES: &str = "hypershift.openshift.io/canonical-data-plane-images";
/// The fields of a `HostedCluster` and a node pool that refer to `ConfigMaps`.
const MAP_FIELDS: [&str; 9] = [
    "additionalTrustBundle",
    "additionalTrustedCA",
    "ca",
    "clientCA",
    "config",
    "issuerCertificateAuthority",
    "oauthMetadata",
    "trustedCA",
    "tuningConfig",
];

/// The roots on one side.
#[derive(Clone, Debug, Default)]
pub(crate) struct Roots {
    pub(crate) cluster: Option<Cluster>,
    pub(crate) pools: Vec<Pool>,
}

/// The values that a `HostedCluster` and a node pool both have.
#[derive(Clone, Debug)]
pub(crate) struct Root {
    pub(crate) meta: Meta,
    pub(crate) paused_until: Option<String>,
    pub(crate) run_pause: Option<RunPause>,
    /// The kinds and names of the Secrets and ConfigMaps that the spec may refer to.
    pub(crate) named_in_spec: Vec<(&'static str, String)>,
    /// The same for the status. The operator writes these objects.
    pub(crate) named_in_status: Vec<(&'static str, String)>,
    pub(crate) remarks: Vec<Remark>,
    pub(crate) owner: Option<GitOps>,
    /// The labels and annotations by which the owner tracks the object.
    pub(crate) owner_marks: Vec<&'static str>,
    /// The field managers of the spec, the latest first; or only those of `pausedUntil`.
    pub(crate) managers: Vec<String>,
}

/// The marker of a runbook's pause.
#[derive(Clone, Debug)]
pub(crate) struct RunPause {
    pub(crate) run: String,
    /// `pausedUntil` before the run.
    pub(crate) original: Option<String>,
    pub(crate) since: Timestamp,
}

/// A `HostedCluster`.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one object")]
pub(crate) struct Cluster {
    pub(crate) root: Root,
    /// `spec.infraID`, which only this cluster and its copy have.
    pub(crate) infra_id: Option<String>,
    pub(crate) openshift_id: Option<String>,
    pub(crate) platform: PlatformType,
    pub(crate) node_home: NodeHome,
    pub(crate) addresses: Addresses,
    pub(crate) uses_ovn: bool,
    pub(crate) created: Option<Timestamp>,
    /// The condition at which the operator stops or fails.
    pub(crate) obstacle: Option<String>,
    /// The release images in the spec, joined with ` and `.
    pub(crate) releases: String,
    /// The version in the tag of the release image.
    pub(crate) wanted_version: Option<String>,
    /// The installed releases, the newest first.
    pub(crate) history: Vec<Installation>,
    /// `spec.secretEncryption`.
    pub(crate) encryption: Value,
    /// The Secrets with the encryption keys.
    pub(crate) key_names: BTreeSet<String>,
    /// `true` if etcd may hold data under a key that the spec does not name.
    pub(crate) is_rotating: bool,
    /// The Secrets of the keys that the operator keeps, if the status decides that. It does from
    /// 4.22 on, and `backupKey` is ignored then.
    pub(crate) managed_keys: Option<BTreeSet<String>>,
    pub(crate) has_audit_webhook: bool,
    /// The value of [`HELD_NODES_ANNOTATION`].
    pub(crate) held_nodes: Option<String>,
    /// `spec.issuerURL`, if the operator uploads the OIDC documents to its own bucket.
    pub(crate) uploaded_issuer: Option<String>,
    pub(crate) availability: Availability,
    /// `true` if the cluster has the annotation [`HAS_BEEN_AVAILABLE`].
    pub(crate) has_been_available: bool,
}

/// An entry in the history of a cluster's versions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Installation {
    /// Empty until the operator has read the image.
    pub(crate) version: String,
    pub(crate) image: Option<String>,
    pub(crate) is_complete: bool,
}

/// The condition `Available`, as far as it concerns etcd, the API server and its load balancer.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Availability {
    Unreported,
    Unavailable(String),
    Available,
}

/// A `NodePool`.
#[derive(Clone, Debug)]
pub(crate) struct Pool {
    pub(crate) root: Root,
    pub(crate) replicas: Option<i64>,
    pub(crate) autoscaling_min: Option<i64>,
    pub(crate) ready_nodes: i64,
    pub(crate) has_version: bool,
    pub(crate) is_updating: bool,
    /// `true` if the hash of its configuration includes an image after the operator's overrides.
    pub(crate) depends_on_mirror: bool,
    /// The condition at which the operator stops.
    pub(crate) blocked_by: Option<String>,
}

/// The state of the operators' work on a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reconciliation {
    /// The UID of the `HostedCluster`.
    pub(crate) uid: String,
    pub(crate) is_paused: bool,
    /// The condition at which the operator stops.
    pub(crate) blocked_by: Option<String>,
}

impl Roots {
    /// Returns the pools, then the cluster.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Root> + Clone {
        let pools = self.pools.iter().map(|pool| &pool.root);
        pools.chain(self.cluster.as_ref().map(|cluster| &cluster.root))
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.cluster.is_none() && self.pools.is_empty()
    }
}

impl Root {
    pub(crate) fn pause_of(&self, run: &str) -> Option<&RunPause> {
        self.run_pause.as_ref().filter(|pause| pause.run == run)
    }

    /// Returns `pausedUntil` as it is without the pause of this run.
    pub(crate) fn paused_before(&self, run: &str) -> Option<&str> {
        self.pause_of(run).map_or(&self.paused_until, |pause| &pause.original).as_deref()
    }

    /// Returns `true` if anybody but this run has paused the object.
    pub(crate) fn is_paused_by_other(&self, run: &str, now: Timestamp) -> bool {
        self.paused_before(run).is_some_and(|until| {
            until != "false" && !until.parse().is_ok_and(|end: Timestamp| end <= now)
        })
    }

    pub(crate) fn is_paused_copy(&self) -> bool {
        self.paused_until.as_deref() == Some(COPY_PAUSED_UNTIL)
    }
}

impl Object for Root {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let named_in = |part| {
            let of_kind = |kind| {
                references(&object.data[part], kind).into_iter().map(move |name| (kind, name))
            };
            of_kind("Secret").chain(of_kind("ConfigMap")).collect()
        };
        let run_pause = object.annotations().get(MARKER_ANNOTATION).and_then(|marker| {
            let marker = Marker::parse(marker).ok()?;
            Some(RunPause {
                run: run_of(marker.owner.as_str())?.to_owned(),
                original: marker.original,
                since: marker.since,
            })
        });
        Self {
            meta: Meta::read(collection, object),
            paused_until: text(&object.data["spec"]["pausedUntil"]),
            run_pause,
            named_in_spec: named_in("spec"),
            named_in_status: named_in("status"),
            remarks: remarks(&collection.resource.kind, object),
            owner: GitOps::of_spec(&object.metadata),
            owner_marks: crate::gitops::marks(&object.metadata),
            managers: managers(object),
        }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}

impl Object for Cluster {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let spec = &object.data["spec"];
        let status = &object.data["status"];
        let images = ["release", "controlPlaneRelease"].map(|field| spec[field]["image"].as_str());
        let history = items(&status["version"]["history"]).iter().map(|entry| Installation {
            version: text(&entry["version"]).unwrap_or_default(),
            image: text(&entry["image"]),
            is_complete: entry["state"] == "Completed",
        });
        let platform = PlatformType::from(spec["platform"]["type"].as_str().unwrap_or_default());
        let encryption = &spec["secretEncryption"];
        let active_key = references(&status["secretEncryption"]["activeKey"], "Secret");
        Self {
            root: Root::read(collection, object),
            infra_id: text(&spec["infraID"]),
            openshift_id: text(&spec["clusterID"]),
            uploaded_issuer: text(&spec["issuerURL"]).filter(|_| {
                platform == PlatformType::Aws && spec["serviceAccountSigningKey"]["name"].is_null()
            }),
            node_home: NodeHome::of(&platform, &spec["platform"]),
            platform,
            addresses: Addresses::of(spec),
            uses_ovn: spec["networking"]["networkType"] == "OVNKubernetes",
            created: object.creation_timestamp().map(|time| time.0),
            obstacle: obstacle(object),
            releases: images.into_iter().flatten().collect::<Vec<_>>().join(" and "),
            wanted_version: images[0]
                .and_then(ReleaseVersion::of_image)
                .map(|version| version.to_string()),
            history: history.collect(),
            encryption: encryption.clone(),
            key_names: references(&encryption["aescbc"], "Secret"),
            is_rotating: status["secretEncryption"]["targetKey"].is_object()
                || !active_key.is_subset(&references(encryption, "Secret")),
            managed_keys: managed_keys(encryption, &status["secretEncryption"]),
            held_nodes: object.annotations().get(HELD_NODES_ANNOTATION).cloned(),
            has_audit_webhook: spec["auditWebhook"]["name"].is_string(),
            has_been_available: object.annotations().contains_key(HAS_BEEN_AVAILABLE),
            availability: match condition(object, AVAILABLE) {
                None => Availability::Unreported,
                Some(found) if found["status"] == "True" => Availability::Available,
                // From 4.20 on, the operator's last check is that of all other components.
                Some(found)
                    if found["reason"] == "ComponentsNotAvailable"
                        && is_true(object, "KubeAPIServerAvailable") =>
                {
                    Availability::Available
                }
                Some(found) => {
                    Availability::Unavailable(text(&found["message"]).unwrap_or_default())
                }
            },
        }
    }

    fn meta(&self) -> &Meta {
        &self.root.meta
    }
}

impl Object for Pool {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let updates = [UPDATING_VERSION, UPDATING_CONFIG, UPDATING_PLATFORM_MACHINE_TEMPLATE];
        let observed = ObservedNodePool::from_json(&json!(object)).ok();
        Self {
            root: Root::read(collection, object),
            replicas: object.data["spec"]["replicas"].as_i64(),
            autoscaling_min: object.data["spec"]["autoScaling"]["min"].as_i64(),
            ready_nodes: object.data["status"]["replicas"].as_i64().unwrap_or(0),
            has_version: object.data["status"]["version"].is_string(),
            depends_on_mirror: [CANONICAL_IMAGES, "hypershift.openshift.io/haproxy-image"]
                .iter()
                .all(|key| !object.annotations().contains_key(*key)),
            is_updating: updates.iter().any(|kind| is_true(object, kind)),
            blocked_by: observed.and_then(|pool| Some(pool.blocked_by()?.to_string())),
        }
    }

    fn meta(&self) -> &Meta {
        &self.root.meta
    }
}

/// Source: HyperShift, `deriveAESCBCEncryptionConfig`.
fn managed_keys(spec: &Value, status: &Value) -> Option<BTreeSet<String>> {
    status["activeKey"]["provider"].as_str()?;
    let keys = if status["targetKey"].is_object() {
        vec![&status["activeKey"], &status["targetKey"]]
    } else {
        vec![&spec["aescbc"]["activeKey"]]
    };
    Some(keys.into_iter().flat_map(|key| references(key, "Secret")).collect())
}

/// Kubernetes records who has set a field, but not who has removed it.
fn managers(object: &DynamicObject) -> Vec<String> {
    let mut entries: Vec<_> = object.managed_fields().iter().collect();
    entries.sort_by_key(|entry| std::cmp::Reverse(entry.time.as_ref().map(|time| time.0)));
    let of_field = |field| -> Vec<_> {
        let owning = entries.iter().filter(|entry| {
            entry.fields_v1.as_ref().is_some_and(|fields| fields.0.pointer(field).is_some())
        });
        owning.filter_map(|entry| entry.manager.clone()).collect()
    };
    let of_pause = of_field("/f:spec/f:pausedUntil");
    if of_pause.is_empty() { of_field("/f:spec") } else { of_pause }
}

/// Returns the condition at which the operator of a `HostedCluster` stops or fails.
pub(crate) fn obstacle(cluster: &DynamicObject) -> Option<String> {
    let observed = ObservedObject::from_json(PausedKind::HostedCluster, &json!(cluster)).ok()?;
    observed.obstacle().map(ToString::to_string)
}

/// Returns the names of the Secrets or `ConfigMaps` that a spec may refer to, as in `pullSecret: {name: …}`. An unknown field counts for both kinds.
pub(crate) fn references(spec: &Value, kind: &str) -> BTreeSet<String> {
    let may_refer = |field: &str| match kind {
        "Secret" => !MAP_FIELDS.contains(&field),
        _ => !field.ends_with("Secret") && !field.ends_with("Key"),
    };
    match spec {
        Value::Object(members) => {
            // An object with a type, such as an identity provider, has a name of its own.
            let name = members.get("name").filter(|_| !members.contains_key("type"));
            let name = name.and_then(Value::as_str).map(str::to_owned);
            let fields = members.iter().filter(|(field, _)| may_refer(field));
            fields.flat_map(|(_, value)| references(value, kind)).chain(name).collect()
        }
        Value::Array(items) => items.iter().flat_map(|item| references(item, kind)).collect(),
        _ => BTreeSet::new(),
    }
}
