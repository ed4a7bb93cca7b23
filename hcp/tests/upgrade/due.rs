//! A controller that only writes the images of `UpgradePlan::due`, and no record.

use hcp::upgrade::UpgradePlan;
use jiff::SignedDuration;
use kube::ResourceExt as _;

use crate::played::{Played, START, image, plan, upgrade_to};

fn due(plan: &UpgradePlan) -> Vec<String> {
    plan.due().map(|(cluster, step)| format!("{}: {step}", cluster.cluster)).collect()
}

#[test]
fn a_failed_release_is_not_due_for_the_next_cluster() {
    let stuck: fn(&mut Played) = |_| {};
    let refused: fn(&mut Played) = |played| played.set(None, "ValidReleaseImage", false, START);
    let degraded: fn(&mut Played) = |played| {
        played.finish(None, START);
        played.set(None, "Degraded", true, START);
    };
    for (fault, places) in [(stuck, 1), (refused, 1), (degraded, 1), (stuck, 2)] {
        let mut upgrade = upgrade_to("4.21");
        upgrade.waves.waves[0].concurrency = places.try_into().unwrap();
        let mut fleet = ["a", "b"].map(|name| Played::new(name, "4.19.2", &["4.19.2"]));
        let first = plan(&upgrade, &fleet, START);
        fleet[0].begin(None, &first.due().next().unwrap().1.image, START);
        fault(&mut fleet[0]);
        if places == 1 {
            let early = plan(&upgrade, &fleet, START + SignedDuration::from_mins(1));
            assert_eq!(due(&early), [""; 0], "{early}");
        }
        let late = plan(&upgrade, &fleet, START + SignedDuration::from_hours(2));
        assert_eq!(due(&late), [""; 0], "{late}");
        assert!(late.to_string().contains("stopped, because clusters/a has failed"), "{late}");
    }
}

#[test]
fn a_fault_on_a_release_that_nobody_gets_only_blocks_its_cluster() {
    let mut fleet = ["a", "b"].map(|name| Played::new(name, "4.19.2", &["4.19.2"]));
    fleet[0].set(None, "Degraded", true, START);
    let plan = plan(&upgrade_to("4.20"), &fleet, START + SignedDuration::from_hours(2));
    assert_eq!(due(&plan), ["clusters/b: hosted cluster 4.19.2 -> 4.20.2"]);
}

#[test]
fn a_step_that_belongs_into_git_is_not_due() {
    let mut fleet = ["a", "b"].map(|name| Played::new(name, "4.19.2", &["4.19.2"]));
    let annotations = fleet[0].cluster.annotations_mut();
    annotations.insert("argocd.argoproj.io/tracking-id".to_owned(), "a".to_owned());
    let plan = plan(&upgrade_to("4.20"), &fleet, START);
    assert_eq!(due(&plan), [""; 0], "{plan}");
    assert_eq!(plan.clusters().next().unwrap().patches[0].image, image("4.20.2"));
}
