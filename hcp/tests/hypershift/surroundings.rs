//! A move beside Argo CD, a broken catalog and the real external DNS.

use std::time::Duration;

use futures_util::FutureExt as _;
use hcp_testkit::KubeAssets;
use hcp_testkit::hypershift::{CONTROL_PLANE, ManagementCluster, condition};
use kube::ResourceExt as _;
use kube::api::{Api, DynamicObject, ListParams, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use crate::bed::{Bed, HYPERSHIFT, until};
use crate::ctl::Ctl;
use crate::etcd::end_of_installation;
use crate::moves::assert_is_only_on;

const CATALOG: &str = "community-operators-catalog";
const TRACKING_ID: &str = "argocd.argoproj.io/tracking-id";
const SIDES: &str = "clusters/prod --context old --to-context new";
const IN_GIT: [(&str, &str, &str); 6] = [
    ("v1", "Secret", "prod-pull"),
    ("v1", "Secret", "prod-etcd-key"),
    ("v1", "ConfigMap", "kargs"),
    (HYPERSHIFT, "HostedCluster", "prod"),
    (HYPERSHIFT, "NodePool", "workers"),
    (HYPERSHIFT, "NodePool", "inplace"),
];

/// An application with self-heal on the source.
pub(crate) struct ArgoCd {
    manifests: Vec<(Api<DynamicObject>, Value)>,
}

impl ArgoCd {
    pub(crate) async fn of(bed: &Bed) -> Self {
        let mut manifests = Vec::new();
        for (version, kind, name) in IN_GIT {
            let objects = bed.management.objects("clusters", version, kind);
            let live = objects.get(name).await.unwrap();
            let mut annotations = live.annotations().clone();
            // The operator has written the others, and the cluster's id.
            annotations
                .retain(|key, _| key.ends_with("-catalog-image") || key.ends_with("-override"));
            let field = if version == HYPERSHIFT { "spec" } else { "data" };
            let mut content = live.data[field].clone();
            content.as_object_mut().unwrap().remove("clusterID");
            let (group, _) = version.split_once('/').unwrap_or_default();
            annotations.insert(TRACKING_ID.into(), format!("prod:{group}/{kind}:clusters/{name}"));
            let manifest = json!({
                "apiVersion": version, "kind": kind, field: content,
                "metadata": { "name": name, "namespace": "clusters", "annotations": annotations },
            });
            manifests.push((objects, manifest));
        }
        Self { manifests }
    }

    /// Applies the objects that are missing or have lost their mark.
    async fn heal(&self) {
        let manager = PatchParams::apply("argocd-controller").force();
        for (objects, manifest) in &self.manifests {
            let name = manifest["metadata"]["name"].as_str().unwrap();
            let live = objects.get_opt(name).await.unwrap();
            if live.is_none_or(|live| !live.annotations().contains_key(TRACKING_ID)) {
                objects.patch(name, &manager, &Patch::Apply(manifest)).await.unwrap();
            }
        }
    }

    /// Runs a command while the sync is on. Returns the hand-over that its refusal prints.
    async fn refusal_of(&self, ctl: &Ctl, line: &str) -> String {
        self.heal().await;
        let mut command = ctl.ends(line, 1).boxed_local();
        let refusal = loop {
            tokio::select! {
                printed = &mut command => break printed.err,
                () = sleep(Duration::from_secs(1)) => self.heal().await,
            }
        };
        let is_remedy = |row: &&str| row.starts_with(' ') && row.trim().starts_with("kubectl ");
        let remedies: Vec<_> = refusal.lines().filter(is_remedy).collect();
        assert!(refusal.contains("Argo CD") && remedies.len() == 1, "{refusal}");
        remedies[0].to_owned()
    }
}

/// Creates the cluster, and returns the destination.
pub(crate) async fn install(bed: &Bed) -> ManagementCluster {
    bed.management.install_external_dns().await.unwrap();
    let small = [("HighlyAvailable", "SingleReplica"), ("replicas: 2", "replicas: 1")];
    let creating = bed.management.create_cluster_with(&small).boxed_local();
    let (created, destination) = tokio::join!(creating, bed.add_side());
    created.unwrap();
    // The nodes have joined, so this cache holds the records of the source.
    destination.install_external_dns().await.unwrap();
    end_of_installation(bed).await;
    for side in [&bed.management, &destination] {
        side.break_deployment(CATALOG).await.unwrap();
    }
    destination
}

pub(crate) async fn hand_over(ctl: &Ctl, argo: &ArgoCd) {
    let dry_run = format!("move {SIDES} --without-whole-backup --dry-run");
    run_in_shell(ctl, &argo.refusal_of(ctl, &dry_run).await);
    // The self-heal undoes the first hand-over. After the second one, the sync stays off.
    run_in_shell(ctl, &argo.refusal_of(ctl, &dry_run).await);
}

pub(crate) async fn plan(bed: &Bed, ctl: &Ctl) {
    let components = bed.management.objects(CONTROL_PLANE, HYPERSHIFT, "ControlPlaneComponent");
    until("the broken catalog", async || {
        condition(&components.get(CATALOG).await.unwrap(), "Available")["status"] == "False"
    })
    .await;
    let plan = ctl.json(&format!("move {SIDES} --without-whole-backup --dry-run")).await;
    for id in ["parts-broken", "dns-restart"] {
        assert!(plan["warnings"].as_array().unwrap().iter().any(|row| row["id"] == id), "{id}");
    }
}

pub(crate) async fn move_cluster(bed: &Bed, ctl: &Ctl, destination: &ManagementCluster) {
    let instances = bed.cloud.log();
    let line = format!("move {SIDES} --without-whole-backup --yes");
    let (result, [stopped, withdrawn, followed]) =
        tokio::join!(ctl.json(&line).boxed_local(), watch_outage(bed, destination).boxed_local());
    let (outage, delay) = ((followed - stopped).as_secs(), (followed - withdrawn).as_secs());
    eprintln!("the name followed {outage} s after the API stopped, and {delay} s after step 11");

    assert_is_only_on(destination, &bed.management).await;
    assert_eq!(bed.cloud.log(), instances);
    for (version, kind, name) in IN_GIT {
        let copy = destination.objects("clusters", version, kind).get(name).await.unwrap();
        assert!(!copy.annotations().contains_key(TRACKING_ID), "{name}");
    }
    assert!(delay <= 120);
    // The test polls, and both numbers are rounded.
    assert!(result["outage_seconds"].as_u64().unwrap() + 3 >= outage, "{result}");
    let cluster = destination.wait_settled().await.unwrap();
    assert_eq!(condition(&cluster, "Available")["status"], "False");
}

/// Returns when the source's API stopped, when step 11 deleted its route, and when DNS followed.
async fn watch_outage(bed: &Bed, destination: &ManagementCluster) -> [Instant; 3] {
    while TcpStream::connect((bed.management.api_address(), 6443)).await.is_ok() {
        sleep(Duration::from_secs(1)).await;
    }
    let stopped = Instant::now();
    let routes = bed.management.objects(CONTROL_PLANE, "route.openshift.io/v1", "Route");
    let is_of_api = |route: &DynamicObject| route.data["spec"]["host"] == "apiserver-prod.lab.test";
    while routes.list(&ListParams::default()).await.unwrap().iter().any(is_of_api) {
        sleep(Duration::from_secs(1)).await;
    }
    let withdrawn = Instant::now();
    until("the name", async || bed.cloud.named_side() == Some(destination.api_address())).await;
    [stopped, withdrawn, Instant::now()]
}

pub(crate) async fn remove_twin(
    bed: &Bed,
    ctl: &Ctl,
    destination: &ManagementCluster,
    argo: &ArgoCd,
) {
    let clusters = bed.roots("HostedCluster");
    assert!(clusters.get_opt("prod").await.unwrap().is_none(), "the cluster has not moved");
    let instances = bed.cloud.log();
    argo.heal().await;
    let pods = bed.management.objects(CONTROL_PLANE, "v1", "Pod");
    until("the etcd of the twin", async || pods.get("etcd-0").await.is_ok()).await;

    let clean_up = format!("clean-up {SIDES} --yes");
    let remedy = argo.refusal_of(ctl, &clean_up).await;
    let twin = clusters.get("prod").await.unwrap();
    run_in_shell(ctl, &remedy);
    ctl.ends(&clean_up, 0).await;

    assert_is_only_on(destination, &bed.management).await;
    assert!(bed.roots("NodePool").list(&ListParams::default()).await.unwrap().items.is_empty());
    assert_eq!(bed.cloud.log(), instances);
    assert_eq!(bed.cloud.named_side(), Some(destination.api_address()));
    assert!(twin.data["spec"]["pausedUntil"].is_string(), "the first call left the twin running");
}

fn run_in_shell(ctl: &Ctl, line: &str) {
    let mut shell = ctl.command("/bin/sh");
    shell.env("PATH", KubeAssets::find().unwrap().kubectl.parent().unwrap());
    assert!(shell.args(["-c", line]).status().unwrap().success(), "{line}");
}
