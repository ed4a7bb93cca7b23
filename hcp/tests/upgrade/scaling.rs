//! The pure parts of the way to zero and back. They share the played pools of upgrades.

use hcp::core::api::NodePool;
use hcp::core::platform::PlatformType;
use hcp::nodepool::diagnosis::{Observation, Part, Unchecked};
use hcp::scaling::{Caution, DrainTimeout, Goal, PoolChange, Size};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, from_value, json};

use crate::played::{Played, START};

const RECORD: &str = "hcp/drain-timeout-before-zero";

fn sample() -> NodePool {
    Played::new("a", "4.20.1", &["4.20.1"]).pools.remove(0)
}

fn zero(timeout: Option<&str>) -> Goal {
    Goal::Zero { drain_timeout: timeout.map(|text| text.parse().unwrap()) }
}

fn merge(object: &mut Value, patch: &Value) {
    let Some(fields) = patch.as_object() else { return object.clone_from(patch) };
    fields.iter().for_each(|(name, value)| merge(&mut object[name], value));
    if let Some(merged) = object.as_object_mut() {
        merged.retain(|_, value| !value.is_null());
    }
}

fn scale(pool: &mut NodePool, goal: &Goal) -> PoolChange {
    let change = PoolChange::plan(pool, goal, START).unwrap();
    let mut object = json!(pool);
    change.patch.iter().for_each(|patch| merge(&mut object, patch));
    *pool = from_value(object).unwrap();
    change
}

#[test]
fn any_series_of_runs_leads_back_to_the_originals() {
    let autoscaled = json!({ "spec": { "replicas": null, "autoScaling": { "min": 2, "max": 8 } } });
    let own_machines = json!({
        "metadata": { "annotations": { "hcp-nodepool/replicas": "4" } }, "spec": { "replicas": 0 },
    });
    for (kind, size) in [
        (json!({}), Size::Fixed(3)),
        (json!({ "spec": { "replicas": 0 } }), Size::Fixed(0)),
        (json!({ "spec": { "nodeDrainTimeout": "5m" } }), Size::Fixed(3)),
        (json!({ "spec": { "nodeDrainTimeout": "0s" } }), Size::Fixed(3)),
        (autoscaled, Size::Autoscaled { min: 2, max: 8 }),
        (own_machines, Size::Fixed(4)),
    ] {
        let timeouts = [None, Some("5m"), Some("90s")];
        for (first, second) in timeouts.iter().flat_map(|first| timeouts.map(|next| (*first, next)))
        {
            let mut object = json!(sample());
            merge(&mut object, &kind);
            let original: NodePool = from_value(object).unwrap();
            let mut pool = original.clone();
            assert_eq!(scale(&mut pool, &zero(first)).from, size);
            assert_eq!(scale(&mut pool, &zero(second)).from, Size::Fixed(0));
            assert_eq!(scale(&mut pool, &zero(second)).patch, None);
            if let Some(timeout) = second.or(first) {
                assert_eq!(json!(pool.spec.node_drain_timeout), timeout);
            }
            assert_eq!(scale(&mut pool, &Goal::Previous).to, size);
            assert_eq!(scale(&mut pool, &Goal::Previous).patch, None);
            assert_eq!(pool.spec, original.spec, "{kind} {first:?} {second:?}");
            assert_eq!(pool.annotations(), original.annotations());
        }
    }
}

#[test]
fn a_stored_timeout_is_restored_unless_somebody_has_chosen_another() {
    let stored = include_str!("../data/formats/drain-timeout-1.json");
    for (present, restored) in [("5m", "30m"), ("5m0s", "30m"), ("7m", "7m")] {
        let mut pool = sample();
        pool.annotations_mut().insert(RECORD.to_owned(), stored.to_owned());
        pool.spec.node_drain_timeout = Some(present.parse().unwrap());
        scale(&mut pool, &Goal::Previous);
        assert_eq!(json!(pool.spec.node_drain_timeout), restored);
    }
    let mut pool = sample();
    pool.annotations_mut().insert(RECORD.to_owned(), stored.replace(":1", ":2"));
    for goal in [Goal::Previous, zero(Some("1m"))] {
        assert!(PoolChange::plan(&pool, &goal, START).unwrap_err().to_string().contains(RECORD));
    }
    for text in ["0s", "500ms", "-1m", "1d", ""] {
        text.parse::<DrainTimeout>().unwrap_err();
    }
}

#[test]
fn a_plan_warns() {
    let mut pool = sample();
    pool.spec.platform.kind = PlatformType::Agent;
    let cautions = scale(&mut pool, &zero(None)).cautions;
    assert_eq!(cautions, [Caution::NoDrainTimeout, Caution::UnbindsHosts]);
    assert_eq!(scale(&mut pool, &Goal::Previous).cautions, [Caution::InstallsHosts]);
    let mut pool = sample();
    pool.spec.paused_until = Some("true".to_owned());
    assert_eq!(scale(&mut pool, &zero(Some("1m"))).cautions, [Caution::Paused]);
    let mut pool = sample();
    pool.spec.replicas = Some(0);
    assert_eq!(scale(&mut pool, &Goal::Previous).cautions, [Caution::NothingRecorded]);
    let mut pool = sample();
    let labels = pool.metadata.labels.get_or_insert_default();
    labels.insert("argocd.argoproj.io/instance".to_owned(), "prod".to_owned());
    assert_eq!(scale(&mut pool, &zero(Some("1m"))).cautions, [Caution::OwnedByGitOps]);
}

fn object(pool: &str, fields: &Value) -> DynamicObject {
    let annotations = json!({ "hypershift.openshift.io/nodePool": format!("clusters/{pool}") });
    let mut object = json!({ "metadata": { "name": "a", "annotations": annotations } });
    merge(&mut object, fields);
    from_value(object).unwrap()
}

#[test]
fn only_the_machines_prove_a_size() {
    let joined = json!({ "status": { "nodeRef": { "name": "a" } } });
    let leaving = json!({ "metadata": { "deletionTimestamp": START }, "status": joined["status"] });
    let starting = json!({});
    let verdict = |change: &PoolChange, pool: Option<&NodePool>, seen: &Observation| {
        json!(change.judge(pool, seen, START))["standing"].clone()
    };
    for (goal, machines, asked, expected) in [
        (zero(None), vec![], 0, "reached"),
        (zero(None), vec![], 3, "under-way"),
        (zero(None), vec![&leaving], 0, "under-way"),
        (Goal::Previous, vec![&joined; 3], 3, "reached"),
        (Goal::Previous, vec![], 3, "under-way"),
        (Goal::Previous, vec![&joined, &joined, &starting], 3, "under-way"),
        (Goal::Previous, vec![&joined, &joined, &leaving], 3, "under-way"),
    ] {
        let mut pool = sample();
        scale(&mut pool, &zero(None));
        let change = scale(&mut pool, &goal);
        let mut seen = Observation::default();
        seen.machines = machines.iter().map(|fields| object("a-0", fields)).collect();
        seen.machines.push(object("another", &joined));
        seen.sets.push(object("a-0", &json!({ "spec": { "replicas": asked } })));
        assert_eq!(verdict(&change, Some(&pool), &seen), expected, "{goal:?} {machines:?}");

        assert_eq!(verdict(&change, None, &seen), "overruled");
        let mut reverted = pool.clone();
        reverted.spec.replicas = Some(1);
        assert_eq!(verdict(&change, Some(&reverted), &seen), "overruled");
        seen.unchecked.push(Unchecked::new(Part::Machines, "forbidden"));
        assert_eq!(verdict(&change, Some(&pool), &seen), "unread");
        pool.spec.platform.kind = PlatformType::None;
        assert_eq!(verdict(&change, Some(&pool), &seen), "no-machines");
    }
}
