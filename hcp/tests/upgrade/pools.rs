//! Upgrades that are limited to some node pools.

use hcp::core::upgrade::UpgradeRecord;
use hcp::upgrade::{Choice, PlanError, Standing, Upgrade};
use jiff::SignedDuration;

use crate::played::{Played, START, clusters, image, plan, upgrade_to};

type Change = fn(&mut Played);

fn of_first_pool(target: &str) -> Upgrade {
    let mut upgrade = upgrade_to(target);
    upgrade.pools = Some(["a-0".to_owned()].into());
    upgrade
}

fn sample() -> Played {
    Played::new("a", "4.20.1", &["4.18.1", "4.18.1"])
}

#[test]
fn only_the_chosen_pool_gets_a_step_and_only_within_the_skew() {
    let none: Change = |_| {};
    let paused: Change = |own| own.pools[0].spec.paused_until = Some("true".to_owned());
    let cluster_paused: Change = |own| own.cluster.spec.paused_until = Some("true".to_owned());
    let cluster_rolls: Change = |own| own.begin(None, &image("4.20.2"), START);
    let rolls_further: Change = |own| own.begin(Some(0), &image("4.19.2"), START);
    let other_rolls: Change = |own| own.begin(Some(1), &image("4.20.1"), START);
    let other_paused: Change = |own| own.pools[1].spec.paused_until = Some("true".to_owned());
    let very_old: Change = |own| *own = Played::new("a", "4.20.1", &["4.15.1"]);
    let newer: Change = |own| *own = Played::new("a", "4.20.1", &["4.20.1"]);
    let for_arm = "4.20.1=example.com/release:4.20.1-aarch64";
    for (target, change, due, words) in [
        ("4.20", none, Some("4.20.1"), "the release of the control plane"),
        ("4.20.1", other_paused, Some("4.20.1"), "node pool a-0 4.18.1 -> 4.20.1"),
        ("4.19", none, Some("4.19.2"), "node pool a-0 4.18.1 -> 4.19.2"),
        ("4.20.2", none, None, "refusal pool-ahead"),
        ("4.21", none, None, "refusal pool-ahead"),
        ("4.16.2", very_old, None, "refusal pool-too-old"),
        (for_arm, none, None, "refusal wrong-architecture"),
        ("4.20", paused, None, "BLOCKED\n    warning paused"),
        ("4.20", cluster_paused, None, "refusal paused"),
        ("4.20", cluster_rolls, None, "at 4.20.1: hosted cluster:"),
        ("4.19.1", rolls_further, None, "refusal rollout-unfinished"),
        ("4.20", other_rolls, None, "at 4.20.1: node pool a-1:"),
        ("4.19.2", newer, None, "is newer than the target"),
        ("4.20", newer, None, "finished"),
    ] {
        let mut played = sample();
        change(&mut played);
        let plan = plan(&of_first_pool(target), &[played], START);
        assert!(plan.to_string().contains(words), "{target}: {words}\n{plan}");
        let steps: Vec<_> =
            plan.due().map(|(_, step)| (step.node_pool.clone(), step.image.clone())).collect();
        let expected = due.map(|version| (Some("a-0".to_owned()), image(version)));
        assert_eq!(steps, Vec::from_iter(expected), "{target}: {words}\n{plan}");
    }
}

#[test]
fn the_skew_of_the_operator_counts_too() {
    let fleet = [Played::new("a", "4.19.2", &["4.16.1"])];
    for (operator, is_refused) in [("4.20", true), ("4.21", false)] {
        let plan = of_first_pool("4.17.2").plan(&clusters(&fleet, operator), START).unwrap();
        assert_eq!(plan.to_string().contains("refusal pool-unsupported"), is_refused, "{plan}");
        assert_eq!(plan.due().count(), usize::from(!is_refused), "{plan}");
    }
}

#[test]
fn the_end_needs_the_same_proof_as_that_of_a_cluster() {
    for version in ["4.20.1", "4.19.2"] {
        let mut upgrade = of_first_pool(&format!("{version}={}", image(version)));
        upgrade.policy.graphs.clear();
        let mut fleet = [sample()];
        let record =
            UpgradeRecord::new("4.18.1".parse().unwrap(), "4.20.1".parse().unwrap(), START);
        fleet[0].set_record(&record);
        let standing = |fleet: &[Played], hours| {
            let plan = plan(&upgrade, fleet, START + SignedDuration::from_hours(hours));
            let own = plan.clusters().next().unwrap();
            // A run would mark the record of the whole cluster as finished.
            assert_eq!(own.record, None);
            own.standing.clone()
        };
        assert_eq!(standing(&fleet, 0), Standing::Due);
        fleet[0].begin(Some(0), &image(version), START);
        assert!(matches!(standing(&fleet, 1), Standing::Rolling { .. }), "{version}");
        assert!(matches!(standing(&fleet, 4), Standing::Failed { .. }), "{version}");
        fleet[0].finish(Some(0), START);
        fleet[0].set(Some(0), "AllNodesHealthy", false, START);
        assert!(matches!(standing(&fleet, 0), Standing::Rolling { .. }), "{version}");
        fleet[0].set(Some(0), "AllNodesHealthy", true, START);
        assert!(matches!(standing(&fleet, 0), Standing::Finished { .. }), "{version}");
    }
}

#[test]
fn the_release_of_the_control_plane_needs_no_graph_and_a_wrong_name_is_an_error() {
    let fleet = [sample()];
    let all = clusters(&fleet, "4.21");
    let mut upgrade = of_first_pool("4.20");
    upgrade.policy.graphs.clear();
    assert!(!upgrade.needs_graphs(&all) && of_first_pool("4.19").needs_graphs(&all));
    assert_eq!(upgrade.plan(&all, START).unwrap().choice, Choice::OfControlPlane);
    upgrade.pools = Some(["a-2".to_owned()].into());
    assert_eq!(upgrade.plan(&all, START), Err(PlanError::NoPool("a-2".to_owned())));
}
