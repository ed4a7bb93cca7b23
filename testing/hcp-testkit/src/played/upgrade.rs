//! Hosted clusters whose statuses follow their specs during an upgrade. They need no server.

use std::sync::LazyLock;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::conditions::{Condition, ConditionStatus};
use hcp_core::upgrade::{Fleet, UpgradeRecord};
use hcp_core::version::ReleaseVersion;
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::{from_value, json};

/// The fleet whose first cluster is the template of all played ones.
pub const SAMPLE: &str = include_str!("../../../../examples/data/preflight.yaml");
/// A Sunday at noon.
pub const START: Timestamp = Timestamp::constant(1_772_366_400, 0);
static TEMPLATE: LazyLock<Fleet> = LazyLock::new(|| Fleet::from_yaml(SAMPLE).unwrap());

/// A hosted cluster with its pools. Methods take the index of a pool, or `None` for the cluster.
#[derive(Clone, Debug)]
#[expect(clippy::exhaustive_structs, reason = "tests also build it from live objects")]
pub struct Played {
    /// The hosted cluster.
    pub cluster: HostedCluster,
    /// Its node pools.
    pub pools: Vec<NodePool>,
}

/// Returns an image whose digest ends with the minor version and the patch.
#[must_use]
pub fn image(version: &str) -> String {
    let (minor, patch) = version[2..].split_once('.').unwrap();
    format!("quay.io/ocp/release@sha256:{minor:0>62}{patch:0>2}")
}

fn version_of(image: &str) -> ReleaseVersion {
    let number: u32 = image[image.len() - 4..].parse().unwrap();
    format!("4.{}.{}", number / 100, number % 100).parse().unwrap()
}

impl Played {
    /// Creates `clusters/NAME`, whose pools are `NAME-0` and so on.
    #[must_use]
    pub fn new(name: &str, version: &str, pools: &[&str]) -> Self {
        let template = TEMPLATE.clusters().next().unwrap();
        let mut played = Self {
            cluster: template.hosted_cluster.unwrap().clone(),
            pools: vec![template.node_pools[1].clone(); pools.len()],
        };
        played.cluster.metadata.name = Some(name.to_owned());
        played.cluster.spec.release.image = image(version);
        played.finish(None, START);
        for (index, version) in pools.iter().enumerate() {
            let pool = &mut played.pools[index];
            pool.metadata.name = Some(format!("{name}-{index}"));
            name.clone_into(&mut pool.spec.cluster_name);
            pool.spec.release.image = image(version);
            played.finish(Some(index), START);
        }
        played
    }

    /// Writes the record of an upgrade on the cluster.
    pub fn set_record(&mut self, record: &UpgradeRecord) {
        let annotations = self.cluster.annotations_mut();
        annotations.insert(UpgradeRecord::ANNOTATION.to_owned(), json!(record).to_string());
    }

    /// Gives an image to a pool or to the control plane, and begins its rollout.
    pub fn begin(&mut self, pool: Option<usize>, image: &str, now: Timestamp) {
        match pool {
            Some(index) => image.clone_into(&mut self.pools[index].spec.release.image),
            None => image.clone_into(&mut self.cluster.spec.release.image),
        }
        self.set(pool, if pool.is_some() { "UpdatingVersion" } else { "Progressing" }, true, now);
    }

    /// Completes the rollout of a pool or of the control plane.
    pub fn finish(&mut self, pool: Option<usize>, now: Timestamp) {
        if let Some(index) = pool {
            let NodePool { spec, status, .. } = &mut self.pools[index];
            status.as_mut().unwrap().version = Some(version_of(&spec.release.image).to_string());
            return self.set(pool, "UpdatingVersion", false, now);
        }
        let image = &self.cluster.spec.release.image;
        let version = version_of(image);
        self.cluster.status.as_mut().unwrap().version = from_value(json!({
            "desired": { "version": version, "image": image }, "availableUpdates": [], "observedGeneration": 1,
            "history": [{
                "version": version, "image": image, "state": "Completed", "verified": true, "startedTime": now, "completionTime": now,
            }],
        }))
        .unwrap();
        self.set(None, "Progressing", false, now);
    }

    /// Sets a condition, and lets all conditions speak of the present spec.
    pub fn set(&mut self, pool: Option<usize>, kind: &str, holds: bool, now: Timestamp) {
        let (conditions, generation): (&mut Option<Vec<Condition>>, _) = match pool
            .map(|index| &mut self.pools[index])
        {
            Some(pool) => (&mut pool.status.as_mut().unwrap().conditions, pool.metadata.generation),
            None => (
                &mut self.cluster.status.as_mut().unwrap().conditions,
                self.cluster.metadata.generation,
            ),
        };
        for condition in conditions.iter_mut().flatten() {
            condition.observed_generation = generation;
            condition.message = Some(String::new());
            if condition.kind == kind {
                condition.status =
                    if holds { ConditionStatus::True } else { ConditionStatus::False };
                condition.last_transition_time = Some(now.into());
            }
        }
    }
}
