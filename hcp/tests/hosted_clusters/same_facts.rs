//! `status`, `check`, `upgrade check` and `pool preview` judge the same facts.
//!
//! Seeds change the recorded healthy moments and the broken samples, so no operator runs.

#[path = "same_facts/damage.rs"]
mod damage;
#[path = "same_facts/sample.rs"]
mod sample;

use std::collections::BTreeSet;

use fastrand::Rng;
use hcp::core::input::Input;
use hcp::core::upgrade::{Fleet, Release, UpgradePolicy};
use hcp::core::{Rule as _, Severity as Weight};
use hcp::nodepool::{Effect, Manifests, preview};
use hcp::runtime::Severity;

use self::damage::{Damage, EXPECTED_OF_CLUSTER, EXPECTED_OF_POOL};
use self::sample::Sample;

/// The refusals that say nothing about the present health of a cluster.
const NOT_BROKEN: [&str; 2] = ["rollout-unfinished", "release-unchecked"];

fn assert_none(wrong: &[String], tried: usize) {
    let first = wrong[..wrong.len().min(25)].join("\n");
    assert!(wrong.is_empty(), "{} of {tried} cases are wrong:\n{first}", wrong.len());
}

#[test]
fn an_unknown_reason_raises_no_alarm_in_a_healthy_moment() {
    let moments = Sample::healthy_moments();
    let mut wrong = Vec::new();
    for (number, moment) in moments.iter().enumerate() {
        for seed in 0..4 {
            let mut changed = moment.clone();
            // The first two seeds replace all reasons, and the odd ones leave only the custom
            // resources.
            changed.replace_reasons(&mut Rng::with_seed(seed), if seed < 2 { 1.0 } else { 0.5 });
            if seed % 2 == 1 {
                changed.keep_kinds(&["HostedCluster", "NodePool"]);
            }
            let status = changed.status();
            if status.severity() >= Severity::Warning {
                wrong.push(format!("moment {number}, seed {seed}: {status:#}"));
            }
        }
    }
    assert_none(&wrong, moments.len() * 4);
}

#[test]
fn an_unknown_reason_never_makes_a_broken_sample_ok() {
    let mut samples = Sample::broken();
    for seed in 0..60 {
        let mut random = Rng::with_seed(seed);
        let mut sample = Sample::settled(&mut random);
        Damage::random(&mut random).apply(&mut sample);
        samples.push(sample);
    }
    // A node has failed a minute ago, so only its reason has raised the alarm.
    let mut stopped = Sample::recorded_at_rest();
    stopped.stop_instance();
    assert_eq!(stopped.status().severity(), Severity::Warning);
    samples.push(stopped);

    let mut wrong = Vec::new();
    for (seed, sample) in (0..).zip(&mut samples) {
        sample.replace_reasons(&mut Rng::with_seed(seed), 1.0);
        if sample.status().severity() == Severity::Ok {
            wrong.push(format!("seed {seed}: {}", sample.name));
        }
    }
    assert_none(&wrong, samples.len());
}

#[test]
fn a_condition_that_is_wrong_for_a_day_and_a_workload_that_lacks_pods_are_not_ok() {
    let mut damages = Vec::new();
    for (kind, table) in [("HostedCluster", EXPECTED_OF_CLUSTER), ("NodePool", EXPECTED_OF_POOL)] {
        damages.extend(Damage::of_all_conditions(kind, table));
    }
    damages.extend((0..40).map(|seed| Damage::random_workload(&mut Rng::with_seed(seed))));
    let mut wrong = Vec::new();
    for (seed, damage) in (0..).zip(&damages) {
        let mut sample = Sample::recorded_at_rest();
        damage.apply(&mut sample);
        if seed % 2 == 1 {
            sample.replace_reasons(&mut Rng::with_seed(seed), 1.0);
        }
        let status = sample.status();
        if status.severity() == Severity::Ok || !status.to_string().contains(&damage.evidence()) {
            wrong.push(format!("{}: {}", status.severity(), sample.name));
        }
    }
    assert_none(&wrong, damages.len());
}

#[test]
fn the_samples_are_ok_and_refused_by_nobody_before_their_damage() {
    for sample in [Sample::recorded_at_rest(), Sample::documented()] {
        assert_eq!(sample.status().severity(), Severity::Ok, "{}", sample.status());
        assert_eq!(refusals(&sample, &sample), BTreeSet::new());
        assert!(check(&sample).worst() < Some(Weight::Warning), "{}", check(&sample));
    }
}

#[test]
fn status_or_check_names_each_fault_for_which_an_upgrade_or_a_preview_is_refused() {
    let mut wrong = Vec::new();
    let mut all_refusals = BTreeSet::new();
    for seed in 0..200 {
        let mut random = Rng::with_seed(seed);
        let before = Sample::settled(&mut random);
        let damage = Damage::random(&mut random);
        let mut after = before.clone();
        damage.apply(&mut after);
        let refusals = refusals(&before, &after);
        if refusals.is_empty() {
            continue;
        }
        let status = after.status();
        let checks = check(&after);
        let names_it = |text: String| text.contains(&damage.evidence());
        let is_named = (status.severity() != Severity::Ok && names_it(status.to_string()))
            || (checks.worst() >= Some(Weight::Warning) && names_it(checks.to_string()));
        if !is_named {
            wrong.push(format!("seed {seed}: {} is refused with {refusals:?}", after.name));
        }
        all_refusals.extend(refusals);
    }
    assert_none(&wrong, 200);
    for id in ["etcd-member-down", "paused", "pool-ahead", "rollout-unproven", "preview"] {
        assert!(all_refusals.contains(id), "no seed leads to {id}: {all_refusals:?}");
    }
}

fn check(sample: &Sample) -> hcp::check::Checks {
    hcp::check::check_all(&Input::from_text(&sample.text())).unwrap()
}

/// Returns the ids with which an upgrade to a newer patch is refused, and `preview` for a refused
/// pool.
fn refusals(before: &Sample, after: &Sample) -> BTreeSet<&'static str> {
    let fleet = Fleet::from_yaml(&after.text()).unwrap();
    let mut cluster = fleet.clusters().next().unwrap();
    let minor = cluster.version().unwrap().minor();
    let versions = format!(r#"{{"versions":["{minor}"]}}"#);
    let data = [("supported-versions".to_owned(), versions)].into();
    cluster.operator = Some(hcp::core::Operator::from_config_map(&data).unwrap());
    let version = format!("{minor}.99");
    let target = Release::new(&version, &format!("quay.io/ocp:{version}-x86_64")).unwrap();
    let check = cluster.check_upgrade(&target, &UpgradePolicy::default(), after.time);
    let mut ids = BTreeSet::new();
    for finding in check.findings() {
        if finding.severity == Weight::Refusal && !NOT_BROKEN.contains(&finding.rule.id()) {
            ids.insert(finding.rule.id());
        }
    }
    let manifests = |sample: &Sample| Manifests::from_yaml(&sample.text()).unwrap();
    let previews = preview(&manifests(before), &manifests(after)).unwrap();
    if previews.iter().any(|pool| pool.effect() == Effect::Refused) {
        ids.insert("preview");
    }
    ids
}
