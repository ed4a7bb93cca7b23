//! Reads one part of a side into the views. Changes nothing.

use std::collections::BTreeMap;

use futures_util::future::{try_join, try_join_all};
use hcp_core::{OPERATOR_NAMESPACE, Operator, SUPPORTED_VERSIONS};
use hcp_etcd::recovery::Depth;
use hcp_etcd::snapshot::Sha256Digest;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, Secret};
use k8s_openapi::api::storage::v1::StorageClass;
use kube::ResourceExt as _;
use kube::api::{Api, ApiResource, DynamicObject, ListParams};

use super::connection::{Connection, boxed};
use super::failures::Failures;
use super::objects::Objects;
use super::{
    addresses, admission, certificates, copy, disks, etcd, hosted_nodes, hosts, hub, inventory,
    network, pausing, permissions, placement, saved_roots, script, site,
};
use crate::runbooks::data::decision::{Part, Probe, Seen, Views};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::JOURNAL_LEASE;
use crate::runbooks::data::permissions::Permissions;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::hosts::HIVE;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::{
    CAPI_CLUSTER, HYPERSHIFT, Meta, Namespace, Object, REMOVED, RUN, is_true, items, text,
};
use crate::runbooks::data::view::roots::Roots;
use crate::runbooks::data::view::settings::{SIGNERS, hash};
use crate::runbooks::data::view::workloads::{
    API_SERVER, Claim, DEPLOYMENT, ETCD, RECOVERY_JOB, RecoveryJob, STATEFUL_SET, Workload,
    Workloads, runs,
};

/// Reads a part. If that fails, the view says so, and `failures` keeps the error.
#[expect(clippy::too_many_lines, reason = "one arm for each part")]
pub(crate) async fn read(
    at: Connection<'_>,
    part: Part,
    views: &mut Views,
    failures: &mut Failures,
) {
    macro_rules! seen {
        ($request:expr) => {
            failures.see(at.side, boxed(|| $request).await.map_err(Fault::from))
        };
    }
    let view = &mut views.sites[at.side.index()];
    let (cluster, heartbeats) = (&at.cluster_name(), &at.memory.heartbeats);
    match part {
        Part::Identity => view.identity = seen!(identity(at)),
        Part::OperatorIsDown => view.operator_is_down = seen!(operator_is_down(at)),
        Part::Operator => view.operator = seen!(operator(at)),
        Part::Record => view.record = seen!(site::record(at)),
        Part::KeyObstacle => view.key_obstacle = Seen::Known(at.memory.key_obstacle.clone()),
        Part::Roots => view.roots = seen!(roots(at)),
        Part::SavedRoots => view.saved_roots = seen!(saved_roots::view(at)),
        Part::AllRoots => {
            let kinds = ["HostedCluster", "NodePool"].map(|kind| at.beside_roots(HYPERSHIFT, kind));
            view.all_roots = seen!(views_of(kinds.into()));
        }
        Part::Reconciliation => view.reconciliation = seen!(pausing::reconciliation(at)),
        Part::SharedSettings => {
            let kinds = ["Secret", "ConfigMap"].map(|kind| at.beside_roots("v1", kind));
            view.shared_settings = seen!(views_of(kinds.into()));
        }
        Part::SharedMetas => {
            let kinds = ["Secret", "ConfigMap"].map(|kind| at.beside_roots("v1", kind).metas());
            view.shared_metas = seen!(try_join_all(kinds)).map(|kinds| kinds.concat());
        }
        Part::Namespace => view.namespace = seen!(namespace(at)),
        Part::NestedClusters => {
            view.nested_clusters = seen!(at.in_plane(HYPERSHIFT, "HostedCluster").views());
        }
        Part::Planes => view.planes = seen!(at.in_plane(HYPERSHIFT, "HostedControlPlane").views()),
        Part::UnlabelledPlanes => view.unlabelled_planes = seen!(unlabelled_planes(at)),
        Part::PlaneSettings => {
            let kinds = ["Secret", "ConfigMap", "ServiceAccount", "Service"];
            view.plane_settings = seen!(views_of(kinds.map(|kind| at.in_plane("v1", kind)).into()));
        }
        Part::Signers => view.signers = seen!(signers(at)),
        Part::Lease => view.lease = seen!(at.leases().view(JOURNAL_LEASE)),
        Part::Machines => view.machines = seen!(machines(at)),
        Part::LoadBalancers => view.load_balancers = seen!(addresses::published_services(at)),
        Part::Routes => view.routes = seen!(at.in_plane("route.openshift.io/v1", "Route").views()),
        Part::NodePorts => view.node_ports = seen!(addresses::node_ports(at)),
        Part::NodeAddresses => view.node_addresses = seen!(addresses::of_nodes(at)),
        Part::ExternalDns => view.external_dns = seen!(addresses::external_dns(at)),
        Part::Hosts(namespace) => view.hosts = seen!(hosts::view(at, &namespace)),
        Part::ClusterDeployments => {
            view.cluster_deployments = seen!(at.in_plane(HIVE, "ClusterDeployment").views());
        }
        Part::Attachment => view.attachment = seen!(hub::attachment(at)),
        Part::UserVolumes => view.user_volumes = seen!(user_volumes(at)),
        Part::Network => view.network = seen!(network::view(at)),
        Part::KnownNodes => view.known_nodes = Seen::Known(heartbeats.lock().await.known()),
        Part::Workloads => view.workloads = seen!(workloads(at)),
        Part::Claims => view.claims = seen!(claims(at)),
        Part::Disks => view.disks = seen!(disks::measure(at)),
        Part::FullDisks => view.full_disks = seen!(disks::full(at)),
        Part::ManagementNodes => view.management_nodes = seen!(placement::nodes(at)),
        Part::MemberVolumes => view.member_volumes = seen!(placement::volumes(at)),
        Part::Denials => view.denials = seen!(admission::denials(at)),
        Part::MissingReferences => view.missing_references = seen!(admission::references(at)),
        Part::CopyDenials => view.copy_denials = seen!(copy_denials(at)),
        Part::HomeIsDeleted => view.home_is_deleted = seen!(home_is_deleted(at)),
        Part::PauseObstacle => view.pause_obstacle = seen!(pausing::obstacle(at)),
        Part::EtcdCertificates => view.etcd_certificates = seen!(certificates::view(at)),
        Part::Overdrafts => view.overdrafts = seen!(placement::overdrafts(at)),
        Part::WaitingPods => view.waiting_pods = seen!(placement::waiting_pods(at)),
        Part::KeySecrets => view.key_secrets = seen!(inventory::key_secrets(at)),
        Part::Inventory(backup) => view.inventory = seen!(inventory::of_backup(at, &backup)),
        Part::LiveKeys => view.live_keys = seen!(inventory::of_etcd(at)),
        Part::HostedNodes => view.hosted_nodes = seen!(hosted_nodes::view(at)),
        Part::StopsGracefully => view.stops_gracefully = Seen::Known(at.all.options.graceful_stop),
        Part::ListeningSince => {
            view.listening_since = Seen::Known(heartbeats.lock().await.first_look);
        }
        Part::FirstHeartbeat => {
            view.first_heartbeat = Seen::Known(heartbeats.lock().await.first_heard);
        }
        Part::RecoveryJob => view.recovery_job = seen!(recovery_job(at)),
        Part::Repairs => view.repairs = seen!(etcd::repairs(at)),
        Part::Etcd => view.etcd = seen!(etcd::view(at, Depth::Status)),
        Part::HashedEtcd => view.hashed_etcd = seen!(etcd::view(at, Depth::Everyone)),
        Part::LastWrite => view.last_write = seen!(etcd::last_write(at)),
        Part::LiveNodes => view.live_nodes = seen!(etcd::live_nodes(at)),
        Part::UrlIsFresh => view.url_is_fresh = Seen::Known(script::url_is_fresh(at).await),
        Part::SkipsTrial => view.skips_trial = Seen::Known(at.all.options.skip_trial),
        Part::WantsBundle => view.wants_bundle = Seen::Known(at.all.bundle.is_some()),
        Part::KeepsSecrets => view.keeps_secrets = Seen::Known(at.all.store.has_recipients()),
        Part::Backups | Part::FlawedBackups => {
            let listing = seen!(at.all.store.listing(cluster));
            view.backups = listing.clone().map(|listing| listing.backups);
            view.flawed_backups = listing.map(|listing| listing.flawed);
        }
        Part::Key(name) => view.keys.push((name.clone(), seen!(key(at, &name)))),
        Part::WriteAfter(revision) => {
            view.writes.push((revision, seen!(etcd::write_after(at, revision))));
        }
        Part::Probe(question) => {
            let answer = seen!(probe(at, &question));
            views.probes[at.side.index()].push((question, answer));
        }
    }
}

async fn probe(at: Connection<'_>, probe: &Probe) -> Result<bool, Fault> {
    match probe {
        Probe::HasEncryptionKey(name) => return has_encryption_key(at, name).await,
        Probe::HasStorageClass(class) => {
            let found = Api::<StorageClass>::all(at.client.clone()).get_opt(class).await;
            return Ok(found.map_err(Fault::api(format!("read StorageClass {class}")))?.is_some());
        }
        Probe::HasNamespace(name) => {
            let found = at.namespaces().get_opt(name).await;
            let found = found.map_err(Fault::api(format!("read namespace {name}")))?;
            return Ok(found.is_some_and(|found| found.metadata.deletion_timestamp.is_none()));
        }
        Probe::HasDefaultStorageClass => return site::has_default_class(at).await,
        Probe::Permissions(_) | Probe::MayExec | Probe::MayRestartDns if at.all.only_reads => {}
        Probe::MayRestartDns => return addresses::may_restart_dns(at).await,
        Probe::Permissions(moved) => permissions::require(at, moved).await?,
        Probe::ServesKind(kind) => {
            let ApiResource { plural, api_version, .. } = &kind.resource;
            let listed =
                Objects::of(at.client, kind).api.list(&ListParams::default().limit(1)).await;
            listed.map_err(Fault::api(format!(
                "list {plural} of {api_version}, whose CRD must be"
            )))?;
        }
        Probe::AdmitsCopies(originals) => copy::try_copies(at, originals).await?,
        Probe::AdmitsScript(backup) => script::try_add(at, backup).await?,
        Probe::UsesUrl(_) if at.all.stores_fold => {}
        Probe::UsesUrl(backup) => {
            return Ok(script::url(at, backup, script::URL_LIFETIME).await?.is_some());
        }
        Probe::MayExec => {
            permissions::require_all(at, Permissions::to_exec(&at.all.location)).await?;
        }
        Probe::MayHoldMachines => {
            permissions::require_all(at, Permissions::to_hold_machines(&at.all.location)).await?;
        }
        Probe::MayRecordKey => {
            permissions::require_all(at, Permissions::to_record_key(&at.all.location)).await?;
        }
        Probe::BackupIsIntact(backup) => {
            at.all.store.copy_to(backup, &mut tokio::io::sink()).await?;
        }
    }
    Ok(true)
}

async fn views_of<T: Object>(kinds: Vec<Objects>) -> Result<Vec<T>, Fault> {
    Ok(try_join_all(kinds.into_iter().map(Objects::views)).await?.into_iter().flatten().collect())
}

async fn identity(at: Connection<'_>) -> Result<String, Fault> {
    let system = at.namespaces().get("kube-system").await;
    Ok(system.map_err(Fault::api("read namespace kube-system"))?.uid().unwrap_or_default())
}

async fn operator_is_down(at: Connection<'_>) -> Result<bool, Fault> {
    let found =
        Objects::new(at.client, OPERATOR_NAMESPACE, "apps/v1", DEPLOYMENT).get("operator").await?;
    Ok(found.is_some_and(|operator| Workload::read(DEPLOYMENT, &operator, &[]).ready == 0))
}

async fn operator(at: Connection<'_>) -> Result<Option<Result<Operator, String>>, Fault> {
    let maps = Api::<ConfigMap>::namespaced(at.client.clone(), OPERATOR_NAMESPACE);
    let failed = Fault::api(format!("read ConfigMap {OPERATOR_NAMESPACE}/{SUPPORTED_VERSIONS}"));
    let found = maps.get_opt(SUPPORTED_VERSIONS).await.map_err(failed)?;
    Ok(found.map(|map| {
        Operator::from_config_map(&map.data.unwrap_or_default()).map_err(|error| error.to_string())
    }))
}

async fn roots(at: Connection<'_>) -> Result<Roots, Fault> {
    let name = &at.all.location.target.name;
    let cluster = at.beside_roots(HYPERSHIFT, "HostedCluster").view(name);
    let pools = at.beside_roots(HYPERSHIFT, "NodePool").views_with("clusterName", name);
    let (cluster, pools) = try_join(cluster, pools).await?;
    Ok(Roots { cluster, pools })
}

async fn namespace(at: Connection<'_>) -> Result<Option<Namespace>, Fault> {
    let found = at.namespaces().get_opt(at.namespace).await;
    let found = found.map_err(Fault::api(format!("read namespace {}", at.namespace)))?;
    Ok(found.map(|found| Namespace {
        uid: found.uid().unwrap_or_default(),
        run: found.annotations().get(RUN).cloned(),
        removed_by: found.annotations().get(REMOVED).cloned(),
        is_deleted: found.metadata.deletion_timestamp.is_some(),
    }))
}

async fn home_is_deleted(at: Connection<'_>) -> Result<bool, Fault> {
    let found = Objects::new(at.client, "", "v1", "Namespace")
        .get(&at.all.location.target.namespace)
        .await?;
    Ok(found.is_some_and(|found| found.metadata.deletion_timestamp.is_some()))
}

/// A dry run needs the permission to write. The standby check of a reader names this gap.
async fn copy_denials(at: Connection<'_>) -> Result<Vec<String>, Fault> {
    if at.all.only_reads {
        return Ok(Vec::new());
    }
    admission::copy_denials(at, &roots(at.other()).await?).await
}

async fn unlabelled_planes(at: Connection<'_>) -> Result<Vec<Meta>, Fault> {
    let planes = at.in_plane(HYPERSHIFT, "HostedControlPlane");
    let mut found = planes.list().await?;
    found.retain(|plane| !plane.labels().contains_key(CAPI_CLUSTER));
    Ok(found.iter().map(|plane| Meta::read(&planes.collection, plane)).collect())
}

async fn signers(at: Connection<'_>) -> Result<BTreeMap<String, Sha256Digest>, Fault> {
    let secrets = at.in_plane("v1", "Secret");
    let found = try_join_all(SIGNERS.map(|name| secrets.get(name))).await?;
    Ok(found
        .iter()
        .flatten()
        .map(|secret| (secret.name_any(), hash(&secret.data["data"])))
        .collect())
}

async fn key(at: Connection<'_>, name: &str) -> Result<Option<Sha256Digest>, Fault> {
    // HyperShift reads only this field.
    Ok(at
        .beside_roots("v1", "Secret")
        .get(name)
        .await?
        .map(|secret| hash(&secret.data["data"]["key"])))
}

async fn has_encryption_key(at: Connection<'_>, key: &str) -> Result<bool, Fault> {
    let Some(server) = at.in_plane("apps/v1", DEPLOYMENT).get(API_SERVER).await? else {
        return Ok(false);
    };
    let volumes = items(&server.data["spec"]["template"]["spec"]["volumes"]);
    let config = volumes.iter().find(|volume| volume["name"] == "kas-secret-encryption-config");
    let Some(name) = config.and_then(|volume| volume["secret"]["secretName"].as_str()) else {
        return Ok(false);
    };
    let secret = at.typed::<Secret>().get(name).await;
    let secret = secret.map_err(Fault::api(format!("read Secret {}/{name}", at.namespace)))?;
    let config = secret.data.unwrap_or_default().remove("config.yaml").unwrap_or_default();
    let is_separator = |sign: char| sign.is_whitespace() || "\"',{}".contains(sign);
    Ok(String::from_utf8_lossy(&config.0).split(is_separator).any(|word| word == key))
}

async fn machines(at: Connection<'_>) -> Result<Vec<CapiObject>, Fault> {
    let kinds = at.machine_kinds().await?.iter().map(|kind| Objects::of(at.client, kind)).collect();
    views_of(kinds).await
}

async fn workloads(at: Connection<'_>) -> Result<Workloads, Fault> {
    let [deployments, sets] = [DEPLOYMENT, STATEFUL_SET].map(|kind| at.in_plane("apps/v1", kind));
    let (deployments, sets) = try_join(deployments.list(), sets.list()).await?;
    let etcd = sets.iter().filter(|set| set.name_any() == ETCD);
    let mut owners = etcd.flat_map(DynamicObject::owner_references);
    let name = &at.all.location.target.name;
    if let Some(other) = owners.find(|it| it.kind == "HostedControlPlane" && it.name != *name) {
        return Err(
            Refusal::NamespaceOfNeighbour { side: at.side, owner: other.name.clone() }.into()
        );
    }
    // The pods come last, so that a workload with no replicas and no pods has really stopped.
    let pods = at.typed::<Pod>().list(&ListParams::default()).await;
    let pods = pods.map_err(Fault::api(format!("list pods in {}", at.namespace)))?;
    Ok(Workloads::read(&deployments, &sets, &pods.items))
}

async fn claims(at: Connection<'_>) -> Result<Vec<Claim>, Fault> {
    let claims = at.in_plane("v1", "PersistentVolumeClaim").list().await?;
    let claims = claims.iter().map(|claim| Claim {
        name: claim.name_any(),
        is_deleted: claim.metadata.deletion_timestamp.is_some(),
        is_exclusive: items(&claim.data["spec"]["accessModes"])
            .iter()
            .any(|mode| mode == "ReadWriteOncePod"),
        capacity: text(&claim.data["status"]["capacity"]["storage"]),
    });
    Ok(claims.filter(|claim| claim.name.starts_with("data-etcd-")).collect())
}

/// The driver names each claim after the volume in the hosted cluster.
async fn user_volumes(at: Connection<'_>) -> Result<Vec<String>, Fault> {
    let claims = at.in_plane("v1", "PersistentVolumeClaim").list().await?;
    let names = claims.iter().map(kube::ResourceExt::name_any);
    Ok(names.filter(|name| name.starts_with("pvc-")).collect())
}

async fn recovery_job(at: Connection<'_>) -> Result<RecoveryJob, Fault> {
    let job = at.in_plane("batch/v1", "Job").get(RECOVERY_JOB).await?;
    if let Some(job) = job.filter(|job| !is_true(job, "Complete") && !is_true(job, "Failed")) {
        if job.data["spec"]["suspend"] != true {
            return Ok(RecoveryJob::Active);
        } else if !is_true(&job, "Suspended") {
            return Ok(RecoveryJob::Stopping);
        }
    }
    let of_job = ListParams::default().labels(&format!("job-name={RECOVERY_JOB}"));
    let pods = at.typed::<Pod>().list(&of_job).await;
    let pods = pods.map_err(Fault::api(format!("list the pods of Job {RECOVERY_JOB}")))?;
    Ok(if pods.iter().any(runs) { RecoveryJob::Stopping } else { RecoveryJob::Idle })
}
