//! Diagnoses the objects that Cluster API 1.13.6 has written, in both versions. The provider and the kubelets were played.

use std::collections::BTreeMap;

use hcp_core::Rule as _;
use hcp_core::api::NodePool;
use hcp_nodepool::diagnosis::{Diagnosis, Observation, State, diagnose};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

const RECORDED: &str = "2026-12-28T21:27:02Z";

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Row {
    pool: String,
    change: BTreeMap<String, Value>,
    conditions: BTreeMap<String, String>,
    cause: String,
    older: Option<String>,
    alone: Option<String>,
    early: Option<State>,
    says: String,
}

impl Row {
    fn read<K: DeserializeOwned>(&self, objects: &[Value], kind: &str) -> Vec<K> {
        let read = |mut object: Value| {
            if let Some(patch) = self.change.get(kind) {
                json_patch::merge(&mut object, patch);
            }
            serde_json::from_str(&object.to_string()).expect("an object")
        };
        objects.iter().filter(|object| object["kind"] == kind).cloned().map(read).collect()
    }

    fn world(&self, objects: &[Value]) -> (NodePool, Observation) {
        let mut pool: Value = self.read(objects, "NodePool").remove(0);
        pool["metadata"]["name"] = json!(self.pool);
        let conditions = pool["status"]["conditions"].as_array_mut().expect("conditions");
        for (kind, status) in &self.conditions {
            conditions.retain(|condition| condition["type"] != *kind);
            conditions.push(json!({ "type": kind, "status": status, "observedGeneration": 1, "lastTransitionTime": RECORDED }));
        }
        let mut seen = Observation::default();
        [seen.clusters, seen.deployments, seen.sets, seen.machines, seen.instances] =
            ["Cluster", "MachineDeployment", "MachineSet", "Machine", "AWSMachine"]
                .map(|kind| self.read(objects, kind));
        seen.nodes = self.read(objects, "Node");
        seen.pods = self.read(objects, "Pod");
        seen.budgets = self.read(objects, "PodDisruptionBudget");
        (serde_json::from_str(&pool.to_string()).expect("a pool"), seen)
    }
}

fn causes(diagnosis: &Diagnosis) -> String {
    diagnosis.holds.iter().map(|hold| hold.cause.id()).collect::<Vec<_>>().join(" ")
}

#[test]
fn each_stuck_pool_gets_its_cause_in_every_version() {
    let rows: Vec<Row> = serde_saphyr::from_str(include_str!("../data/stuck.yaml")).unwrap();
    let early: Timestamp = RECORDED.parse().unwrap();
    let late = early + SignedDuration::from_hours(4);
    // Older releases of Cluster API write neither of these fields.
    let older = json!({ "v1beta2": null, "deletion": null });
    for (left_out, status) in [("v1beta1", json!({})), ("v1beta2", json!({})), ("v1beta2", older)] {
        let lines = include_str!("../data/stuck.jsonl").lines();
        let mut objects: Vec<Value> =
            lines.map(|line| serde_json::from_str(line).unwrap()).collect();
        objects.retain(|object| object["apiVersion"] != format!("cluster.x-k8s.io/{left_out}"));
        for object in &mut objects {
            json_patch::merge(&mut object["status"], &status);
        }
        for row in &rows {
            let (pool, mut seen) = row.world(&objects);
            let found = diagnose(&pool, &seen, late);
            let (text, json) = (found.to_string(), json!(found));
            let case = format!("without {left_out} {status}: {row:?}\n{text}");
            let expected = row.older.as_ref().filter(|_| status != json!({})).unwrap_or(&row.cause);
            assert_eq!(&causes(&found), expected, "{case}");
            assert_eq!(found.is_stuck(), !expected.is_empty(), "{case}");
            assert!(text.contains(&row.says) && !text.contains("of 2 completed"), "{case}");
            assert_eq!(json["holds"][0]["cause"].as_str().unwrap_or_default(), expected);
            assert_eq!(Diagnosis::deserialize(json).unwrap(), found);
            assert_eq!(
                diagnose(&pool, &seen, early).state,
                row.early.unwrap_or(State::Progressing),
                "{case}"
            );
            seen.nodes.clear();
            assert_eq!(
                &causes(&diagnose(&pool, &seen, late)),
                row.alone.as_ref().unwrap_or(&row.cause),
                "{case}"
            );
        }
    }
}
