//! Hosted clusters whose statuses follow their specs, as `HyperShift` writes them.

use std::sync::LazyLock;

use hcp::core::Operator;
use hcp::core::api::{HostedCluster, NodePool};
use hcp::core::conditions::{Condition, ConditionStatus};
use hcp::core::input::Input;
use hcp::core::upgrade::{Cluster, Fleet, UpdateGraph, UpgradeRecord};
use hcp::core::version::ReleaseVersion;
use hcp::upgrade::{Upgrade, UpgradePlan};
use jiff::Timestamp;
use kube::ResourceExt as _;
use serde_json::{Value, from_value, json};

pub(crate) const SAMPLE: &str = include_str!("../../../examples/data/preflight.yaml");
/// A Sunday at noon.
pub(crate) const START: Timestamp = Timestamp::constant(1_772_366_400, 0);
static TEMPLATE: LazyLock<Fleet> = LazyLock::new(|| Fleet::from_yaml(SAMPLE).unwrap());

#[derive(Clone)]
pub(crate) struct Played {
    pub(crate) cluster: HostedCluster,
    pub(crate) pools: Vec<NodePool>,
}

/// Returns an image whose digest ends with the minor version and the patch.
pub(crate) fn image(version: &str) -> String {
    let (minor, patch) = version[2..].split_once('.').unwrap();
    format!("quay.io/ocp/release@sha256:{minor:0>62}{patch:0>2}")
}

pub(crate) fn version_of(image: &str) -> ReleaseVersion {
    let number: u32 = image[image.len() - 4..].parse().unwrap();
    format!("4.{}.{}", number / 100, number % 100).parse().unwrap()
}

/// Returns a graph with the patches 1 and 2 of 4.15 to 4.21. Only patch 2 leads to the next minor version.
pub(crate) fn graph_json() -> Value {
    let versions = (15..=21).flat_map(|minor| [1, 2].map(|patch| format!("4.{minor}.{patch}")));
    let nodes: Vec<_> =
        versions.map(|it| json!({ "payload": image(&it), "version": it })).collect();
    let edges =
        (0..13).map(|from| [from, from + 1]).chain((1..12).step_by(2).map(|from| [from, from + 2]));
    json!({ "nodes": nodes, "edges": edges.collect::<Vec<_>>() })
}

pub(crate) fn upgrade_to(target: &str) -> Upgrade {
    static GRAPH: LazyLock<UpdateGraph> = LazyLock::new(|| {
        UpdateGraph::from_inputs(&[Input::from_text(&graph_json().to_string())], None).unwrap()
    });
    let mut upgrade = Upgrade::new(target.parse().unwrap());
    upgrade.policy.graphs.push(GRAPH.clone());
    upgrade
}

pub(crate) fn clusters<'a>(
    fleet: impl IntoIterator<Item = &'a Played>,
    operator: &str,
) -> Vec<Cluster<'a>> {
    let operator = Operator::new(operator.parse().unwrap()).unwrap();
    fleet.into_iter().map(|it| Cluster::new(&it.cluster, &it.pools, operator)).collect()
}

pub(crate) fn plan(upgrade: &Upgrade, fleet: &[Played], now: Timestamp) -> UpgradePlan {
    upgrade.plan(&clusters(fleet, "4.21"), now).unwrap()
}

impl Played {
    /// Creates `clusters/NAME`, whose pools are `NAME-0` and so on.
    pub(crate) fn new(name: &str, version: &str, pools: &[&str]) -> Self {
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

    pub(crate) fn set_record(&mut self, record: &UpgradeRecord) {
        let annotations = self.cluster.annotations_mut();
        annotations.insert(UpgradeRecord::ANNOTATION.to_owned(), json!(record).to_string());
    }

    /// Gives an image to a pool or to the control plane, and begins its rollout.
    pub(crate) fn begin(&mut self, pool: Option<usize>, image: &str, now: Timestamp) {
        match pool {
            Some(index) => image.clone_into(&mut self.pools[index].spec.release.image),
            None => image.clone_into(&mut self.cluster.spec.release.image),
        }
        self.set(pool, if pool.is_some() { "UpdatingVersion" } else { "Progressing" }, true, now);
    }

    pub(crate) fn finish(&mut self, pool: Option<usize>, now: Timestamp) {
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
    pub(crate) fn set(&mut self, pool: Option<usize>, kind: &str, holds: bool, now: Timestamp) {
        let (conditions, generation): (&mut Option<Vec<Condition>>, _) = match pool
            .map(|it| &mut self.pools[it])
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
