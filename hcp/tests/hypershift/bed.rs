//! A management cluster with the hosted cluster `clusters/prod`, and a store for its backups.

use std::net::Ipv4Addr;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::LocalBoxFuture;
use hcp::etcd::backup::BackupStore;
use hcp_testkit::hypershift::{Cloud, ManagementCluster, Platform, isolate};
use hcp_testkit::{EtcdAssets, S3Server, eventually};
use kube::api::{Api, DynamicObject, Patch, PatchParams};
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

pub(crate) const PROD: &str = "clusters/prod";
pub(crate) const HYPERSHIFT: &str = "hypershift.openshift.io/v1beta1";
pub(crate) const CHANGE_TIMEOUT: Duration = Duration::from_secs(5 * 60);
const JOURNEY_TIMEOUT: Duration = Duration::from_secs(40 * 60);

pub(crate) struct Bed {
    pub(crate) management: ManagementCluster,
    pub(crate) cloud: Cloud,
    pub(crate) store: BackupStore,
    s3: S3Server,
}

impl Bed {
    /// Returns `None` once the test has passed in another process, which has a network of its own.
    pub(crate) async fn start() -> Option<Self> {
        let bed = Self::without_cluster().await?;
        bed.management.create_cluster().await.unwrap();
        Some(bed)
    }

    pub(crate) async fn without_cluster() -> Option<Self> {
        Self::empty(Platform::Aws).await
    }

    /// Starts a bed whose cluster has this platform and release.
    pub(crate) async fn of(platform: Platform, release: &str) -> Option<Self> {
        let bed = Self::empty(platform).await?;
        bed.management.create_cluster_with(&[("4.21.5", release)]).await.unwrap();
        Some(bed)
    }

    pub(crate) async fn empty(platform: Platform) -> Option<Self> {
        let cloud = Cloud::start_for(isolate().unwrap()?, platform).await.unwrap();
        let management = ManagementCluster::start(&cloud).await.unwrap();
        let s3 = S3Server::start().await.unwrap();
        let mut config = s3.config().clone();
        // The pods of etcd have a `localhost` of their own.
        config.endpoint = config.endpoint.map(|url| url.replace("localhost", "127.0.0.1"));
        eprintln!("kubeconfig: {}", management.env().kubeconfig().display());
        eprintln!("store: {}, trust {}", config.endpoint.as_ref().unwrap(), s3.ca().display());
        let programs = EtcdAssets::find().unwrap().etcd;
        let store = BackupStore::s3(&config)
            .unwrap()
            .allowing_unencrypted()
            .with_programs(programs.parent().unwrap());
        Some(Self { management, cloud, store, s3 })
    }

    /// Runs the journeys in their order, also after a failure, because a new bed takes minutes.
    pub(crate) async fn run<const N: usize>(&self, journeys: [(&str, LocalBoxFuture<'_, ()>); N]) {
        let mut failed = Vec::new();
        let only = std::env::var_os("HYPERSHIFT_ONLY").unwrap_or_default();
        for (name, journey) in journeys {
            if !name.contains(&*only.to_string_lossy()) {
                eprintln!("=== {name}: NOT RUN, because of HYPERSHIFT_ONLY");
                continue;
            }
            eprintln!("=== {name}");
            let begun = Instant::now();
            let ended = timeout(JOURNEY_TIMEOUT, AssertUnwindSafe(journey).catch_unwind()).await;
            let has_passed = matches!(ended, Ok(Ok(())));
            eprintln!(
                "=== {name}: {} after {:.0?}",
                if has_passed { "passed" } else { "FAILED" },
                begun.elapsed()
            );
            failed.extend((!has_passed).then_some(name));
        }
        if std::env::var_os("HYPERSHIFT_HOLD").is_some() {
            eprintln!("HYPERSHIFT_HOLD is set: the servers run until you end this process");
            self.lead_names_to_the_api().await;
        }
        assert!(failed.is_empty(), "{failed:?}");
    }

    /// Plays the person who leads the address of node ports to the side that serves. Never ends.
    async fn lead_names_to_the_api(&self) {
        loop {
            for side in [1, 2].map(|number| Ipv4Addr::new(127, 0, 1, number)) {
                if TcpStream::connect((side, 6443)).await.is_ok() {
                    self.cloud.lead_names_to(side);
                }
            }
            sleep(Duration::from_secs(5)).await;
        }
    }

    /// Starts another management cluster.
    pub(crate) async fn add_side(&self) -> ManagementCluster {
        let side = ManagementCluster::start(&self.cloud).boxed_local().await.unwrap();
        eprintln!("kubeconfig: {}", side.env().kubeconfig().display());
        side
    }

    pub(crate) fn client(&self) -> kube::Client {
        self.management.env().client()
    }

    /// Returns the certificate authority of the store.
    pub(crate) fn ca(&self) -> String {
        std::fs::read_to_string(self.s3.ca()).unwrap()
    }

    /// Returns the hosted clusters or the node pools.
    pub(crate) fn roots(&self, kind: &str) -> Api<DynamicObject> {
        self.management.objects("clusters", HYPERSHIFT, kind)
    }
}

pub(crate) async fn merge(objects: &Api<DynamicObject>, name: &str, patch: Value) {
    objects.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await.unwrap();
}

/// Waits until the operators have brought something about.
pub(crate) async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let asking = async || {
        sleep(Duration::from_millis(500)).await;
        holds().await.then_some(())
    };
    eventually(what, CHANGE_TIMEOUT, asking).await.unwrap();
}
