//! [`Sample`]: the objects of one cluster at one time.

use std::sync::LazyLock;

use fastrand::Rng;
use flate2::read::GzDecoder;
use hcp::core::input::Input;
use hcp::core::jiff::{SignedDuration, Timestamp};
use hcp::runtime::{DumpFiles, FleetStatus};
use serde_json::{Value, json};

const RECORDING: &[u8] = include_bytes!("../../data/healthy-life.jsonl.gz");
const FLEET: &str = include_str!("../../../../examples/data/fleet/objects.yaml");

static MOMENTS: LazyLock<Vec<Sample>> = LazyLock::new(|| {
    let lines = std::io::read_to_string(GzDecoder::new(RECORDING)).unwrap();
    lines.lines().map(|line| Sample::of_moment(&line.parse().unwrap())).collect()
});
static FLEET_OBJECTS: LazyLock<Vec<Value>> = LazyLock::new(|| {
    Input::from_text(FLEET).objects().map(|object| object.unwrap().to_json().unwrap()).collect()
});

#[derive(Clone)]
pub(super) struct Sample {
    pub(super) name: String,
    pub(super) time: Timestamp,
    pub(super) objects: Vec<Value>,
}

impl Sample {
    fn of_moment(moment: &Value) -> Self {
        Self {
            name: moment["stage"].to_string(),
            time: moment["time"].as_str().unwrap().parse().unwrap(),
            objects: moment["items"].as_array().unwrap().clone(),
        }
    }

    fn of_fleet(cluster: &str) -> Self {
        let is_own = |object: &&Value| {
            object["metadata"]["name"] == cluster
                || object["spec"]["clusterName"] == cluster
                || object["metadata"]["namespace"] == format!("clusters-{cluster}")
        };
        Self {
            name: cluster.to_owned(),
            time: "2026-03-01T12:00:00Z".parse().unwrap(),
            objects: FLEET_OBJECTS.iter().filter(is_own).cloned().collect(),
        }
    }

    pub(super) fn healthy_moments() -> Vec<Self> {
        MOMENTS.clone()
    }

    /// Returns the broken clusters of the manual's fleet.
    pub(super) fn broken() -> Vec<Self> {
        let clusters = FLEET_OBJECTS.iter().filter(|object| object["kind"] == "HostedCluster");
        let names = clusters.map(|cluster| cluster["metadata"]["name"].as_str().unwrap());
        names.filter(|name| !["prod", "test"].contains(name)).map(Self::of_fleet).collect()
    }

    /// Returns the recorded cluster on AWS, two days after its installation.
    pub(super) fn recorded_at_rest() -> Self {
        let mut sample = MOMENTS[10].clone();
        sample.keep_kinds(&["HostedCluster", "NodePool"]);
        sample.objects.retain(|object| object["metadata"]["name"] != "infra");
        // The recording has no ConfigMaps.
        sample.first("NodePool")["spec"].as_object_mut().unwrap().remove("config");
        sample.time += SignedDuration::from_hours(48);
        sample
    }

    /// Returns the healthy cluster of the manual, which runs on KubeVirt.
    pub(super) fn documented() -> Self {
        Self::of_fleet("prod")
    }

    pub(super) fn settled(random: &mut Rng) -> Self {
        if random.bool() { Self::recorded_at_rest() } else { Self::documented() }
    }

    pub(super) fn keep_kinds(&mut self, kinds: &[&str]) {
        self.objects.retain(|object| kinds.iter().any(|kind| object["kind"] == *kind));
    }

    pub(super) fn first(&mut self, kind: &str) -> &mut Value {
        self.objects.iter_mut().find(|object| object["kind"] == kind).unwrap()
    }

    pub(super) fn minutes_ago(&self, minutes: i64) -> String {
        format!("{:.0}", self.time - SignedDuration::from_mins(minutes))
    }

    /// Sets a condition of the first object of a kind.
    pub(super) fn set_condition(&mut self, kind: &str, mut condition: Value, minutes: i64) {
        condition["lastTransitionTime"] = self.minutes_ago(minutes).into();
        let object = self.first(kind);
        condition["observedGeneration"] = object["metadata"]["generation"].clone();
        let conditions = object["status"]["conditions"].as_array_mut().unwrap();
        conditions.retain(|known| known["type"] != condition["type"]);
        conditions.push(condition);
    }

    pub(super) fn stop_instance(&mut self) {
        self.name.push_str(" with a stopped instance");
        self.first("NodePool")["status"]["replicas"] = 1.into();
        let condition = json!({
            "type": "AllMachinesReady", "status": "False", "reason": "InstanceStopped",
            "message": "1 of 2 machines are not ready\nMachine workers-a: InstanceStopped\n",
        });
        self.set_condition("NodePool", condition, 1);
    }

    /// Replaces this share of all reasons by random words, also where the message repeats them.
    pub(super) fn replace_reasons(&mut self, random: &mut Rng, share: f64) {
        for object in &mut self.objects {
            let conditions = object.pointer_mut("/status/conditions").and_then(Value::as_array_mut);
            for condition in conditions.into_iter().flatten() {
                let reason = condition["reason"].as_str().unwrap_or_default().to_owned();
                if reason.is_empty() || random.f64() >= share {
                    continue;
                }
                let word: String = (0..9).map(|_| random.lowercase()).collect();
                if let Some(message) = condition["message"].as_str() {
                    let message = message.replace(&format!(": {reason}"), &format!(": {word}"));
                    condition["message"] = message.into();
                }
                condition["reason"] = word.into();
            }
        }
    }

    pub(super) fn text(&self) -> String {
        json!({ "apiVersion": "v1", "kind": "List", "items": self.objects }).to_string()
    }

    pub(super) fn status(&self) -> FleetStatus {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, self.text()).unwrap();
        DumpFiles::read_at(&file, self.time).unwrap().judge()
    }
}
