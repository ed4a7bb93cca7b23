//! Reads one part of a side into the views. Changes nothing.

use std::collections::BTreeMap;

use futures_util::future::{try_join, try_join_all};
use hcp_core::{OPERATOR_NAMESPACE, Operator, SUPPORTED_VERSIONS};
use hcp_etcd::internal::data_path::history_records;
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
use crate::runbooks::data::decision::{Part, Probe, ReadState, Views};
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
    connection: Connection<'_>,
    part: Part,
    views: &mut Views,
    failures: &mut Failures,
) {
    macro_rules! read {
        ($request:expr) => {
            failures.see(connection.side, boxed(|| $request).await.map_err(Fault::from))
        };
    }
    let view = &mut views.sites[connection.side.index()];
    let (cluster, heartbeats) = (&connection.cluster_name(), &connection.memory.heartbeats);
    match part {
        Part::Identity => view.identity = read!(identity(connection)),
        Part::OperatorIsDown => view.operator_is_down = read!(operator_is_down(connection)),
        Part::Operator => view.operator = read!(operator(connection)),
        Part::Record => view.record = read!(site::record(connection)),
        Part::KeyObstacle => {
            view.key_obstacle = ReadState::Known(connection.memory.key_obstacle.clone());
        }
        Part::Roots => view.roots = read!(roots(connection)),
        Part::SavedRoots => view.saved_roots = read!(saved_roots::view(connection)),
        Part::AllRoots => {
            let kinds =
                ["HostedCluster", "NodePool"].map(|kind| connection.beside_roots(HYPERSHIFT, kind));
            view.all_roots = read!(views_of(kinds.into()));
        }
        Part::Reconciliation => view.reconciliation = read!(pausing::reconciliation(connection)),
        Part::SharedSettings => {
            let kinds = ["Secret", "ConfigMap"].map(|kind| connection.beside_roots("v1", kind));
            view.shared_settings = read!(views_of(kinds.into()));
        }
        Part::SharedMetas => {
            let kinds =
                ["Secret", "ConfigMap"].map(|kind| connection.beside_roots("v1", kind).metas());
            view.shared_metas = read!(try_join_all(kinds)).map(|kinds| kinds.concat());
        }
        Part::Namespace => view.namespace = read!(namespace(connection)),
        Part::NestedClusters => {
            view.nested_clusters = read!(connection.in_plane(HYPERSHIFT, "HostedCluster").views());
        }
        Part::Planes => {
            view.planes = read!(connection.in_plane(HYPERSHIFT, "HostedControlPlane").views());
        }
        Part::UnlabelledPlanes => view.unlabelled_planes = read!(unlabelled_planes(connection)),
        Part::PlaneSettings => {
            let kinds = ["Secret", "ConfigMap", "ServiceAccount", "Service"];
            view.plane_settings =
                read!(views_of(kinds.map(|kind| connection.in_plane("v1", kind)).into()));
        }
        Part::Signers => view.signers = read!(signers(connection)),
        Part::Lease => view.lease = read!(connection.leases().view(JOURNAL_LEASE)),
        Part::Machines => view.machines = read!(machines(connection)),
        Part::LoadBalancers => {
            view.load_balancers = read!(addresses::published_services(connection));
        }
        Part::Routes => {
            view.routes = read!(connection.in_plane("route.openshift.io/v1", "Route").views());
        }
        Part::NodePorts => view.node_ports = read!(addresses::node_ports(connection)),
        Part::NodeAddresses => view.node_addresses = read!(addresses::of_nodes(connection)),
        Part::ExternalDns => view.external_dns = read!(addresses::external_dns(connection)),
        Part::Hosts(namespace) => view.hosts = read!(hosts::view(connection, &namespace)),
        Part::ClusterDeployments => {
            view.cluster_deployments =
                read!(connection.in_plane(HIVE, "ClusterDeployment").views());
        }
        Part::Attachment => view.attachment = read!(hub::attachment(connection)),
        Part::UserVolumes => view.user_volumes = read!(user_volumes(connection)),
        Part::Network => view.network = read!(network::view(connection)),
        Part::KnownNodes => view.known_nodes = ReadState::Known(heartbeats.lock().await.known()),
        Part::Workloads => view.workloads = read!(workloads(connection)),
        Part::Claims => view.claims = read!(claims(connection)),
        Part::Disks => view.disks = read!(disks::measure(connection)),
        Part::FullDisks => view.full_disks = read!(disks::full(connection)),
        Part::ManagementNodes => view.management_nodes = read!(placement::nodes(connection)),
        Part::MemberVolumes => view.member_volumes = read!(placement::volumes(connection)),
        Part::Denials => view.denials = read!(admission::denials(connection)),
        Part::MissingReferences => {
            view.missing_references = read!(admission::references(connection));
        }
        Part::CopyDenials => view.copy_denials = read!(copy_denials(connection)),
        Part::HomeIsDeleted => view.home_is_deleted = read!(home_is_deleted(connection)),
        Part::PauseObstacle => view.pause_obstacle = read!(pausing::obstacle(connection)),
        Part::EtcdCertificates => view.etcd_certificates = read!(certificates::view(connection)),
        Part::Overdrafts => view.overdrafts = read!(placement::overdrafts(connection)),
        Part::WaitingPods => view.waiting_pods = read!(placement::waiting_pods(connection)),
        Part::KeySecrets => view.key_secrets = read!(inventory::key_secrets(connection)),
        Part::Inventory(backup) => {
            view.inventory = read!(inventory::of_backup(connection, &backup));
        }
        Part::LiveKeys => view.live_keys = read!(inventory::of_etcd(connection)),
        Part::HostedNodes => view.hosted_nodes = read!(hosted_nodes::view(connection)),
        Part::StopsGracefully => {
            view.stops_gracefully = ReadState::Known(connection.shared.options.graceful_stop);
        }
        Part::ListeningSince => {
            view.listening_since = ReadState::Known(heartbeats.lock().await.first_look);
        }
        Part::FirstHeartbeat => {
            view.first_heartbeat = ReadState::Known(heartbeats.lock().await.first_heard);
        }
        Part::RecoveryJob => view.recovery_job = read!(recovery_job(connection)),
        Part::Repairs => view.repairs = read!(etcd::repairs(connection)),
        Part::Etcd => view.etcd = read!(etcd::view(connection, Depth::Status)),
        Part::HashedEtcd => view.hashed_etcd = read!(etcd::view(connection, Depth::Everyone)),
        Part::LastWrite => view.last_write = read!(etcd::last_write(connection)),
        Part::LiveNodes => view.live_nodes = read!(etcd::live_nodes(connection)),
        Part::UrlIsFresh => {
            view.url_is_fresh = ReadState::Known(script::url_is_fresh(connection).await);
        }
        Part::SkipsTrial => {
            view.skips_trial = ReadState::Known(connection.shared.options.skip_trial);
        }
        Part::KeepsSecrets => {
            view.keeps_secrets = ReadState::Known(connection.shared.store.has_recipients());
        }
        Part::Backups | Part::FlawedBackups => {
            let listing = read!(connection.shared.store.listing(cluster));
            view.backups = listing.clone().map(|listing| listing.backups);
            view.flawed_backups = listing.map(|listing| listing.flawed);
        }
        Part::HistoryRecords => {
            view.history_records = read!(history_records(&connection.shared.store, cluster));
        }
        Part::Key(name) => view.keys.push((name.clone(), read!(key(connection, &name)))),
        Part::WriteAfter(revision) => {
            view.writes.push((revision, read!(etcd::write_after(connection, revision))));
        }
        Part::Probe(question) => {
            let answer = read!(probe(connection, &question));
            views.probes[connection.side.index()].push((question, answer));
        }
    }
}

async fn probe(connection: Connection<'_>, probe: &Probe) -> Result<bool, Fault> {
    match probe {
        Probe::HasEncryptionKey(name) => return has_encryption_key(connection, name).await,
        Probe::HasStorageClass(class) => {
            let found = Api::<StorageClass>::all(connection.client.clone()).get_opt(class).await;
            return Ok(found.map_err(Fault::api(format!("read StorageClass {class}")))?.is_some());
        }
        Probe::HasNamespace(name) => {
            let found = connection.namespaces().get_opt(name).await;
            let found = found.map_err(Fault::api(format!("read namespace {name}")))?;
            return Ok(found.is_some_and(|found| found.metadata.deletion_timestamp.is_none()));
        }
        Probe::HasDefaultStorageClass => return site::has_default_class(connection).await,
        Probe::Permissions(_) | Probe::MayExec | Probe::MayRestartDns
            if connection.shared.only_reads => {}
        Probe::MayRestartDns => return addresses::may_restart_dns(connection).await,
        Probe::Permissions(moved) => permissions::require(connection, moved).await?,
        Probe::ServesKind(kind) => {
            let ApiResource { plural, api_version, .. } = &kind.resource;
            let listed = Objects::of(connection.client, kind)
                .api
                .list(&ListParams::default().limit(1))
                .await;
            listed.map_err(Fault::api(format!(
                "list {plural} of {api_version}, whose CRD must be"
            )))?;
        }
        Probe::AdmitsCopies(originals) => copy::try_copies(connection, originals).await?,
        Probe::AdmitsScript(backup) => script::try_add(connection, backup).await?,
        Probe::UsesUrl(_) if connection.shared.stores_fold => {}
        Probe::UsesUrl(backup) => {
            return Ok(script::url(connection, backup, script::URL_LIFETIME).await?.is_some());
        }
        Probe::MayExec => {
            permissions::require_all(connection, Permissions::to_exec(&connection.shared.location))
                .await?;
        }
        Probe::MayHoldMachines => {
            permissions::require_all(
                connection,
                Permissions::to_hold_machines(&connection.shared.location),
            )
            .await?;
        }
        Probe::MayRecordKey => {
            permissions::require_all(
                connection,
                Permissions::to_record_key(&connection.shared.location),
            )
            .await?;
        }
        Probe::BackupIsIntact(backup) => {
            connection.shared.store.copy_to(backup, &mut tokio::io::sink()).await?;
        }
    }
    Ok(true)
}

async fn views_of<T: Object>(kinds: Vec<Objects>) -> Result<Vec<T>, Fault> {
    Ok(try_join_all(kinds.into_iter().map(Objects::views)).await?.into_iter().flatten().collect())
}

async fn identity(connection: Connection<'_>) -> Result<String, Fault> {
    let system = connection.namespaces().get("kube-system").await;
    Ok(system.map_err(Fault::api("read namespace kube-system"))?.uid().unwrap_or_default())
}

async fn operator_is_down(connection: Connection<'_>) -> Result<bool, Fault> {
    let found = Objects::new(connection.client, OPERATOR_NAMESPACE, "apps/v1", DEPLOYMENT)
        .get("operator")
        .await?;
    Ok(found.is_some_and(|operator| Workload::read(DEPLOYMENT, &operator, &[]).ready == 0))
}

async fn operator(connection: Connection<'_>) -> Result<Option<Result<Operator, String>>, Fault> {
    let maps = Api::<ConfigMap>::namespaced(connection.client.clone(), OPERATOR_NAMESPACE);
    let failed = Fault::api(format!("read ConfigMap {OPERATOR_NAMESPACE}/{SUPPORTED_VERSIONS}"));
    let found = maps.get_opt(SUPPORTED_VERSIONS).await.map_err(failed)?;
    Ok(found.map(|map| {
        Operator::from_config_map(&map.data.unwrap_or_default()).map_err(|error| error.to_string())
    }))
}

async fn roots(connection: Connection<'_>) -> Result<Roots, Fault> {
    let name = &connection.shared.location.target.name;
    let cluster = connection.beside_roots(HYPERSHIFT, "HostedCluster").view(name);
    let pools = connection.beside_roots(HYPERSHIFT, "NodePool").views_with("clusterName", name);
    let (cluster, pools) = try_join(cluster, pools).await?;
    Ok(Roots { cluster, pools })
}

async fn namespace(connection: Connection<'_>) -> Result<Option<Namespace>, Fault> {
    let found = connection.namespaces().get_opt(connection.namespace).await;
    let found = found.map_err(Fault::api(format!("read namespace {}", connection.namespace)))?;
    Ok(found.map(|found| Namespace {
        uid: found.uid().unwrap_or_default(),
        run: found.annotations().get(RUN).cloned(),
        removed_by: found.annotations().get(REMOVED).cloned(),
        is_deleted: found.metadata.deletion_timestamp.is_some(),
    }))
}

async fn home_is_deleted(connection: Connection<'_>) -> Result<bool, Fault> {
    let found = Objects::new(connection.client, "", "v1", "Namespace")
        .get(&connection.shared.location.target.namespace)
        .await?;
    Ok(found.is_some_and(|found| found.metadata.deletion_timestamp.is_some()))
}

/// A dry run needs the permission to write. The standby check of a reader names this gap.
async fn copy_denials(connection: Connection<'_>) -> Result<Vec<String>, Fault> {
    if connection.shared.only_reads {
        return Ok(Vec::new());
    }
    admission::copy_denials(connection, &roots(connection.other()).await?).await
}

async fn unlabelled_planes(connection: Connection<'_>) -> Result<Vec<Meta>, Fault> {
    let planes = connection.in_plane(HYPERSHIFT, "HostedControlPlane");
    let mut found = planes.list().await?;
    found.retain(|plane| !plane.labels().contains_key(CAPI_CLUSTER));
    Ok(found.iter().map(|plane| Meta::read(&planes.collection, plane)).collect())
}

async fn signers(connection: Connection<'_>) -> Result<BTreeMap<String, Sha256Digest>, Fault> {
    let secrets = connection.in_plane("v1", "Secret");
    let found = try_join_all(SIGNERS.map(|name| secrets.get(name))).await?;
    Ok(found
        .iter()
        .flatten()
        .map(|secret| (secret.name_any(), hash(&secret.data["data"])))
        .collect())
}

async fn key(connection: Connection<'_>, name: &str) -> Result<Option<Sha256Digest>, Fault> {
    // HyperShift reads only this field.
    Ok(connection
        .beside_roots("v1", "Secret")
        .get(name)
        .await?
        .map(|secret| hash(&secret.data["data"]["key"])))
}

async fn has_encryption_key(connection: Connection<'_>, key: &str) -> Result<bool, Fault> {
    let Some(server) = connection.in_plane("apps/v1", DEPLOYMENT).get(API_SERVER).await? else {
        return Ok(false);
    };
    let volumes = items(&server.data["spec"]["template"]["spec"]["volumes"]);
    let config = volumes.iter().find(|volume| volume["name"] == "kas-secret-encryption-config");
    let Some(name) = config.and_then(|volume| volume["secret"]["secretName"].as_str()) else {
        return Ok(false);
    };
    let secret = connection.typed::<Secret>().get(name).await;
    let secret =
        secret.map_err(Fault::api(format!("read Secret {}/{name}", connection.namespace)))?;
    let config = secret.data.unwrap_or_default().remove("config.yaml").unwrap_or_default();
    let is_separator = |sign: char| sign.is_whitespace() || "\"',{}".contains(sign);
    Ok(String::from_utf8_lossy(&config.0).split(is_separator).any(|word| word == key))
}

async fn machines(connection: Connection<'_>) -> Result<Vec<CapiObject>, Fault> {
    let kinds = connection
        .machine_kinds()
        .await?
        .iter()
        .map(|kind| Objects::of(connection.client, kind))
        .collect();
    views_of(kinds).await
}

async fn workloads(connection: Connection<'_>) -> Result<Workloads, Fault> {
    let [deployments, sets] =
        [DEPLOYMENT, STATEFUL_SET].map(|kind| connection.in_plane("apps/v1", kind));
    let (deployments, sets) = try_join(deployments.list(), sets.list()).await?;
    let etcd = sets.iter().filter(|set| set.name_any() == ETCD);
    let mut owners = etcd.flat_map(DynamicObject::owner_references);
    let name = &connection.shared.location.target.name;
    if let Some(other) = owners.find(|it| it.kind == "HostedControlPlane" && it.name != *name) {
        return Err(Refusal::NamespaceOfNeighbour {
            side: connection.side,
            owner: other.name.clone(),
        }
        .into());
    }
    // The pods come last, so that a workload with no replicas and no pods has really stopped.
    let pods = connection.typed::<Pod>().list(&ListParams::default()).await;
    let pods = pods.map_err(Fault::api(format!("list pods in {}", connection.namespace)))?;
    Ok(Workloads::read(&deployments, &sets, &pods.items))
}

async fn claims(connection: Connection<'_>) -> Result<Vec<Claim>, Fault> {
    let claims = connection.in_plane("v1", "PersistentVolumeClaim").list().await?;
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
async fn user_volumes(connection: Connection<'_>) -> Result<Vec<String>, Fault> {
    let claims = connection.in_plane("v1", "PersistentVolumeClaim").list().await?;
    let names = claims.iter().map(kube::ResourceExt::name_any);
    Ok(names.filter(|name| name.starts_with("pvc-")).collect())
}

async fn recovery_job(connection: Connection<'_>) -> Result<RecoveryJob, Fault> {
    let job = connection.in_plane("batch/v1", "Job").get(RECOVERY_JOB).await?;
    if let Some(job) = job.filter(|job| !is_true(job, "Complete") && !is_true(job, "Failed")) {
        if job.data["spec"]["suspend"] != true {
            return Ok(RecoveryJob::Active);
        } else if !is_true(&job, "Suspended") {
            return Ok(RecoveryJob::Stopping);
        }
    }
    let of_job = ListParams::default().labels(&format!("job-name={RECOVERY_JOB}"));
    let pods = connection.typed::<Pod>().list(&of_job).await;
    let pods = pods.map_err(Fault::api(format!("list the pods of Job {RECOVERY_JOB}")))?;
    Ok(if pods.iter().any(runs) { RecoveryJob::Stopping } else { RecoveryJob::Idle })
}
