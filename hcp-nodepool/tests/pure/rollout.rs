//! Single decisions, one for each promise that a strategy makes.

use hcp_nodepool::drain;
use hcp_nodepool::rollout::{
    self, Action, Node, Observed, OtherDrain, Plan, STRATEGY, Strategy, Update, Updating, Why,
    Window,
};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;

const START: Timestamp = Timestamp::constant(1_772_409_600, 0);
const MINUTE: SignedDuration = SignedDuration::from_mins(1);

fn now() -> Timestamp {
    START + MINUTE * 600
}

/// A node that has been ready for ten hours, or since ten hours is not.
fn node(name: &str, revision: &str, ready: bool) -> Node {
    let node = Node::new(name, revision, START);
    if ready { node.ready_since(START) } else { node }
}

fn drained(name: &str, revision: &str) -> Node {
    let mut node = node(name, revision, true);
    let mut drain = drain::plan([], &[], true, START, None, now());
    drain.ended = Some(START);
    (node.cordoned, node.drain) = (true, Some(drain));
    node
}

fn draining(name: &str, revision: &str) -> Node {
    let mut node = node(name, revision, true);
    let pod = Pod::default();
    (node.cordoned, node.drain) = (true, Some(drain::plan([&pod], &[], true, now(), None, now())));
    node
}

fn plan(strategy: &Strategy, wanted: u32, nodes: Vec<Node>) -> Plan {
    rollout::plan(&Observed::new("workers", wanted, "new", nodes), strategy, now())
}

fn does(plan: &Plan) -> Vec<String> {
    plan.actions.iter().map(ToString::to_string).collect()
}

fn rules(plan: &Plan) -> Vec<&str> {
    plan.findings.iter().map(|finding| hcp_core::Rule::id(&finding.rule)).collect()
}

#[test]
fn a_finished_pool_needs_nothing() {
    let plan = plan(&Strategy::default(), 1, vec![node("a", "new", true)]);
    assert!(plan.finished && plan.actions.is_empty());
    assert_eq!(plan.to_string(), "workers: 1 of 1 nodes run new, 1 in service; finished");
}

#[test]
fn without_a_soak_time_the_clock_of_a_node_does_not_matter() {
    let ahead = node("a", "new", false).ready_since(now() + MINUTE * 60);
    assert!(plan(&Strategy::default(), 1, vec![ahead]).finished);
}

#[test]
fn an_update_in_place_goes_from_drain_to_uncordon() {
    let strategy = Strategy::new(Update::in_place(1));
    let others = || vec![node("b", "old", true), node("c", "new", true)];
    let with = |node: Node| does(&plan(&strategy, 3, [vec![node], others()].concat()));
    assert_eq!(with(node("a", "old", true)), ["drain a (outdated: old)"]);
    assert_eq!(with(draining("a", "old")), ["drain a (outdated: old)"]);
    assert_eq!(with(drained("a", "old")), ["update a"]);
    let mut updating = drained("a", "old");
    updating.ready = false;
    updating.updating = Some(Updating::new("new", now()));
    assert_eq!(with(updating.clone()), [""; 0]);
    updating.updating = Some(Updating::new("newer", now()));
    assert_eq!(with(updating), ["update a"], "the target has changed meanwhile");
    assert_eq!(with(drained("a", "new")), ["uncordon a"]);
}

#[test]
fn a_reverted_update_in_place_puts_the_drained_node_back_and_updates_the_others_again() {
    let strategy = Strategy::new(Update::in_place(1));
    let nodes = vec![drained("a", "new"), node("b", "other", true), node("c", "new", true)];
    assert_eq!(does(&plan(&strategy, 3, nodes)), ["uncordon a"]);
    let nodes = vec![node("a", "new", true), node("b", "other", true), node("c", "new", true)];
    assert_eq!(does(&plan(&strategy, 3, nodes)), ["drain b (outdated: other)"]);
}

#[test]
fn a_revision_with_which_no_node_comes_up_stops_the_rollout() {
    let strategy = Strategy::new(Update::rolling(2, 1));
    let mut bad = node("d", "new", false);
    bad.problem = Some("kubelet does not start".to_owned());
    let nodes = vec![node("a", "old", true), draining("b", "old"), node("c", "old", true), bad];
    let plan = plan(&strategy, 3, nodes);
    assert_eq!(does(&plan), ["uncordon b"], "the drained node is needed again");
    assert_eq!(
        plan.findings[0].to_string(),
        "refusal not-ready: d is not ready with new since 2026-03-02T00:00:00Z: kubelet does not start; \
         roll the NodePool back to the earlier release and configuration, or repair the node"
    );
}

#[test]
fn blue_green_keeps_the_old_set_until_the_new_one_has_proved_itself() {
    let mut strategy = Strategy::new(Update::BlueGreen);
    strategy.soak = MINUTE * 20;
    let fresh = |minutes| {
        let since = now() - MINUTE * minutes;
        ["c", "d"].map(|name| Node::new(name, "new", START).ready_since(since)).to_vec()
    };
    let with = |old: [Node; 2], minutes| {
        does(&plan(&strategy, 2, [old.to_vec(), fresh(minutes)].concat()))
    };
    let old = || [node("a", "old", true), node("b", "old", true)];
    assert_eq!(does(&plan(&strategy, 2, old().to_vec())), ["create 2 nodes"]);
    assert_eq!(with(old(), 19), [""; 0], "the new nodes soak");
    assert_eq!(with(old(), 20), ["drain a (outdated: old)", "drain b (outdated: old)"]);
    assert_eq!(with([drained("a", "old"), draining("b", "old")], 60), ["drain b (outdated: old)"]);
    assert_eq!(with([drained("a", "old"), drained("b", "old")], 60), ["delete a", "delete b"]);
    let after = |ended| {
        let mut slow = drained("b", "old");
        if let Some(drain) = &mut slow.drain {
            drain.ended = ended;
        }
        with([drained("a", "old"), slow], 60)
    };
    assert_eq!(after(None), ["drain b (outdated: old)"], "the end of the drain is recorded");
    assert_eq!(after(Some(now() - MINUTE * 19)), [""; 0], "the last pod has just left");
    // Going back: the old revision is wanted again.
    let nodes = [vec![drained("a", "new"), draining("b", "new")], vec![node("c", "bad", true)]];
    assert_eq!(does(&plan(&strategy, 2, nodes.concat())), ["uncordon a", "uncordon b"]);
}

#[test]
fn limits_only_reduce_what_happens() {
    let mut strategy = Strategy::new(Update::rolling(0, 4));
    let nodes = || {
        let zones = [("a", "1"), ("b", "1"), ("c", "2"), ("d", "3")];
        let node = |(name, zone): (&str, &str)| {
            let mut node = node(name, "old", true);
            node.zone = zone.to_owned();
            node
        };
        Observed::new("workers", 4, "new", zones.map(node).to_vec())
    };
    let drains = |strategy: &Strategy, observed: &Observed| {
        let plan = rollout::plan(observed, strategy, now());
        let drains = plan.actions.iter().filter(|it| matches!(it, Action::Drain { .. })).count();
        (drains, plan.findings.len())
    };
    assert_eq!(drains(&strategy, &nodes()), (4, 0));
    strategy.max_drains_per_zone = Some(1);
    assert_eq!(drains(&strategy, &nodes()), (3, 1));
    let mut elsewhere = nodes();
    elsewhere.other_drains = vec![OtherDrain::new("x", "2", now())];
    assert_eq!(drains(&strategy, &elsewhere), (2, 1));
    strategy.max_drains = Some(2);
    assert_eq!(drains(&strategy, &elsewhere), (1, 1));
}

#[test]
fn a_machine_without_pods_does_not_count_for_the_limits() {
    let mut strategy = Strategy::new(Update::rolling(0, 2));
    strategy.max_drains = Some(1);
    let mut stuck = node("a", "bad", false);
    stuck.deleting = Some(START);
    let nodes = vec![stuck, node("b", "old", true), node("c", "old", true)];
    assert_eq!(does(&plan(&strategy, 3, nodes)), ["drain b (outdated: old)"]);
}

#[test]
fn a_pool_that_shrinks_keeps_the_nodes_that_are_ready() {
    let mut strategy = Strategy::new(Update::rolling(1, 0));
    strategy.soak = MINUTE * 60;
    let soaks = |name| node(name, "new", false).ready_since(now() - MINUTE);
    let mut down = node("d", "new", false);
    down.since = now() - MINUTE;
    let nodes = vec![soaks("a"), soaks("b"), soaks("c"), down];
    assert_eq!(does(&plan(&strategy, 3, nodes)), ["drain d (more nodes than wanted)"]);
}

#[test]
fn a_pool_that_shrinks_during_a_soak_drains_no_new_node() {
    let soaks = |name| node(name, "new", false).ready_since(now() - MINUTE);
    let old = ["c", "d"].map(|name| node(name, "old", true));
    for update in [Update::rolling(1, 0), Update::OnDelete] {
        let mut strategy = Strategy::new(update);
        strategy.soak = MINUTE * 60;
        let nodes = [vec![soaks("a"), soaks("b")], old.to_vec()].concat();
        // Otherwise it would return to service in the next pass, and another one would be drained.
        assert_eq!(does(&plan(&strategy, 2, nodes)), [""; 0]);
    }
}

#[test]
fn a_pool_that_shrinks_with_a_bad_revision_keeps_its_old_nodes() {
    let mut nodes = vec![node("a", "old", true), node("b", "old", true), node("c", "new", false)];
    (nodes[0].cordoned, nodes[1].cordoned) = (true, true);
    let plan = plan(&Strategy::new(Update::rolling(1, 0)), 1, nodes);
    assert_eq!((does(&plan), rules(&plan)), (vec![], vec!["not-ready", "cordoned"]));
}

#[test]
fn outside_its_windows_a_rollout_waits_and_says_until_when() {
    let mut strategy = Strategy::default();
    strategy.windows =
        serde_saphyr::from_str("[{days: [Sat, Sun], start: '22:00', length: 4h}]").unwrap();
    let waits = plan(&strategy, 1, vec![node("a", "old", true)]);
    assert_eq!((does(&waits), rules(&waits)), (vec![], vec!["window-closed"]));
    assert_eq!(waits.look_again, Some("2026-03-07T22:00:00Z".parse().unwrap()));
    let observed = Observed::new("workers", 1, "new", vec![node("a", "old", true)]);
    let sunday_night = "2026-03-09T01:59:00Z".parse().unwrap();
    assert_eq!(does(&rollout::plan(&observed, &strategy, sunday_night)), ["create a node"]);
    // Scaling does not wait.
    assert_eq!(
        does(&plan(&strategy, 0, vec![node("a", "new", true)])),
        ["drain a (more nodes than wanted)"]
    );
}

#[test]
fn a_window_of_any_length_is_open_or_closed() {
    let mut strategy = Strategy::new(Update::rolling(0, 1));
    for (length, does_anything) in [(SignedDuration::MIN, false), (SignedDuration::MAX, true)] {
        strategy.windows = vec![Window::daily(jiff::civil::time(9, 0, 0, 0), length)];
        let plan = plan(&strategy, 1, vec![node("a", "old", true)]);
        assert_eq!(plan.actions.is_empty(), !does_anything, "{plan}");
    }
}

#[test]
fn a_node_returns_to_service_if_the_window_closes_before_it_is_replaced() {
    let with = |update, first: &Node| {
        let mut strategy = Strategy::new(update);
        strategy.windows = serde_saphyr::from_str("[{start: '09:00', length: 1h}]").unwrap();
        let nodes = vec![first.clone(), node("b", "old", true), node("c", "new", true)];
        let observed = Observed::new("workers", 3, "new", nodes);
        // The window closes at 10:00.
        [now() - MINUTE, now()].map(|now| rollout::plan(&observed, &strategy, now))
    };
    for update in [Update::rolling(0, 1), Update::rolling(1, 1), Update::in_place(1)] {
        for mut first in [draining("a", "old"), drained("a", "old")] {
            let [open, closed] = with(update, &first);
            assert!(!does(&open).contains(&"uncordon a".to_owned()), "{open}");
            assert_eq!(open.look_again, Some(now()));
            assert_eq!(
                (does(&closed), rules(&closed)),
                (vec!["uncordon a".to_owned()], vec!["window-closed"])
            );
            // A node that is down for a moment has to wait as well.
            (first.ready, first.since) = (false, now() - MINUTE);
            assert_eq!(does(&with(update, &first)[1]), [""; 0]);
        }
    }
}

#[test]
fn a_node_that_is_down_with_a_bad_revision_goes_back_outside_the_windows() {
    let mut strategy = Strategy::new(Update::in_place(1));
    strategy.windows = serde_saphyr::from_str("[{start: '22:00', length: 1h}]").unwrap();
    let mut down = drained("a", "new");
    (down.ready, down.since) = (false, now() - MINUTE * 50);
    down.updating = Some(Updating::new("bad", now() - MINUTE * 60));
    let nodes = vec![down, node("b", "new", true), node("c", "new", true)];
    assert_eq!(does(&plan(&strategy, 3, nodes)), ["update a"]);
}

#[test]
fn broken_nodes_are_replaced_within_the_budget() {
    let mut strategy = Strategy::new(Update::rolling(1, 0));
    strategy.repair_after = Some(MINUTE * 8);
    let broken = |name: &str| {
        let mut node = node(name, "new", false);
        node.since = now() - MINUTE * 9;
        node
    };
    let up = ["c", "d", "e"].map(|name| node(name, "new", true)).to_vec();
    let repairs = plan(&strategy, 5, [vec![broken("a"), broken("b")], up.clone()].concat());
    assert!(matches!(&repairs.actions[0], Action::Drain { why: Why::Broken(_), .. }), "{repairs}");
    assert_eq!(does(&repairs)[1..], ["create a node"]);
    // Most nodes at once: the network is at fault, not the nodes.
    let most = ["a", "b", "f", "g"].map(broken).to_vec();
    let outage = plan(&strategy, 7, [most, up].concat());
    assert_eq!((does(&outage), rules(&outage)), (vec![], vec!["too-many-broken"]));
}

#[test]
fn an_outage_replaces_no_node_although_the_nodes_fail_one_after_the_other() {
    let mut strategy = Strategy::new(Update::rolling(0, 10));
    strategy.repair_after = Some(MINUTE * 8);
    let nodes = (0..10).map(|number| {
        let mut node = node(&format!("{number}"), "new", false);
        node.since = now() - MINUTE * 8 + SignedDuration::from_secs(number);
        node
    });
    let outage = plan(&strategy, 10, nodes.collect());
    assert_eq!((does(&outage), rules(&outage)), (vec![], vec!["too-many-broken"]));
}

#[test]
fn an_outage_replaces_no_node_that_is_drained_for_its_update() {
    let mut strategy = Strategy::new(Update::in_place(1));
    strategy.repair_after = Some(MINUTE * 8);
    let down = |mut node: Node| {
        (node.ready, node.since) = (false, now() - MINUTE * 9);
        node
    };
    let with = |others: [Node; 2]| {
        does(&plan(&strategy, 3, [vec![down(drained("a", "old"))], others.to_vec()].concat()))
    };
    let others = || [node("b", "old", true), node("c", "old", true)];
    assert_eq!(with(others()), ["delete a"]);
    assert_eq!(with(others().map(down)), ["update a"]);
}

#[test]
fn an_outage_holds_up_the_repairs_that_have_begun() {
    let down = |mut node: Node| {
        (node.ready, node.since) = (false, now() - MINUTE * 9);
        node
    };
    for update in [Update::rolling(1, 0), Update::rolling(0, 1), Update::OnDelete] {
        let mut strategy = Strategy::new(update);
        strategy.repair_after = Some(MINUTE * 8);
        let with = |others: Vec<Node>| {
            let all = [vec![down(drained("a", "new"))], others].concat();
            plan(&strategy, 3, all)
        };
        let others = || ["b", "c"].map(|name| node(name, "new", true)).to_vec();
        assert_eq!(does(&with(others()))[0], "delete a");
        let all_down = || others().into_iter().map(down).collect::<Vec<_>>();
        let outage = with(all_down());
        assert_eq!(
            (does(&outage), rules(&outage)),
            (vec!["uncordon a".to_owned()], vec!["too-many-broken"])
        );
    }
    // A new machine is on its way already. The old one stays nevertheless.
    let mut strategy = Strategy::new(Update::rolling(1, 0));
    strategy.repair_after = Some(MINUTE * 8);
    let new = Node::new("d", "new", now() - MINUTE);
    let with = |replicas| {
        let nodes = ["b", "c"].map(|name| down(node(name, "new", true)));
        let nodes = [vec![down(drained("a", "new")), new.clone()], nodes.to_vec()].concat();
        does(&plan(&strategy, replicas, nodes))
    };
    assert_eq!(with(3), [""; 0]);
    assert_eq!(with(0)[0], "delete a", "scaling does not wait");
}

#[test]
fn a_new_node_that_never_comes_up_stops_a_rollout_with_repairs_too() {
    let mut strategy = Strategy::new(Update::rolling(1, 0));
    strategy.repair_after = Some(MINUTE * 8);
    let nodes = vec![node("a", "new", true), node("b", "new", false), node("c", "old", true)];
    let stops = plan(&strategy, 2, nodes);
    assert_eq!((does(&stops), rules(&stops)), (vec![], vec!["not-ready"]));
}

#[test]
fn a_node_that_was_dead_before_says_nothing_about_the_revision() {
    let strategy = Strategy::new(Update::in_place(2));
    let mut dead = drained("a", "old");
    (dead.ready, dead.since) = (false, START - MINUTE);
    dead.updating = Some(Updating::new("new", START));
    let nodes = |dead: &Node| vec![dead.clone(), node("b", "old", true), node("c", "old", true)];
    assert_eq!(does(&plan(&strategy, 3, nodes(&dead))), ["drain b (outdated: old)"]);
    dead.since = START + MINUTE;
    assert_eq!(rules(&plan(&strategy, 3, nodes(&dead))), ["not-ready"], "the update has broken it");
}

#[test]
fn a_node_that_was_dead_before_its_update_is_replaced_if_it_does_not_come_back() {
    let mut strategy = Strategy::new(Update::in_place(1));
    strategy.repair_after = Some(MINUTE * 8);
    let after = |minutes| {
        let mut dead = drained("a", "old");
        (dead.ready, dead.since) = (false, START + MINUTE);
        dead.updating = Some(Updating::new("new", now() - MINUTE * minutes));
        let others = vec![node("b", "old", true), node("c", "old", true)];
        does(&plan(&strategy, 3, [vec![dead], others].concat()))
    };
    assert_eq!(after(29), [""; 0], "the update may help");
    assert_eq!(after(30), ["delete a"]);
}

#[test]
fn a_rollout_that_waits_says_for_which_node() {
    let mut stuck = node("a", "old", true);
    (stuck.deleting, stuck.problem) = (Some(START), Some("a volume is attached".to_owned()));
    let strategy = Strategy::new(Update::rolling(0, 1));
    let waits = plan(&strategy, 2, vec![stuck, node("b", "old", true)]);
    assert_eq!(does(&waits), [""; 0]);
    assert_eq!(
        waits.findings[0].to_string(),
        "warning waits-for: a is being deleted: a volume is attached; if this takes long, read the conditions and events of the node, and of its Machine if it has one"
    );
    let waits = plan(&Strategy::new(Update::OnDelete), 1, vec![node("a", "old", true)]);
    assert_eq!(
        waits.findings[0].to_string(),
        "notice waits-for: a stays until a person deletes it; delete the node's Machine when you want the node replaced, or set `update: {rolling: {maxSurge: 0, maxUnavailable: 1}}` in the annotation hcp-nodepool/strategy"
    );
}

#[test]
fn a_person_learns_of_a_blocked_drain_before_its_pods_end() {
    let budget = |name: &str| {
        let metadata = serde_json::json!({ "name": name });
        let spec = serde_json::json!({ "selector": {} });
        serde_json::from_value(serde_json::json!({ "metadata": metadata, "spec": spec })).unwrap()
    };
    let after = |minutes, budgets: &[_], timeout: Option<i32>| {
        let (mut node, started) = (node("a", "old", true), now() - MINUTE * minutes);
        let timeout = timeout.map(|minutes| MINUTE * minutes);
        let drain = drain::plan(&[Pod::default()], budgets, true, started, timeout, now());
        (node.cordoned, node.drain) = (true, Some(drain));
        let plan = plan(&Strategy::new(Update::rolling(0, 1)), 1, vec![node]);
        plan.findings.first().map(ToString::to_string).unwrap_or_default()
    };
    let (one, two) = ([budget("db")], [budget("db"), budget("all")]);
    assert!(after(1, &one, Some(4)).starts_with("notice drain-blocked: "));
    let in_time = after(2, &one, Some(4));
    assert!(in_time.starts_with("warning drain-blocked: "), "{in_time}");
    assert!(
        in_time.contains(
            "left at 2026-03-02T10:02:00Z are terminated with the node, so save their data"
        ),
        "{in_time}"
    );
    assert!(after(0, &two, None).starts_with("warning drain-blocked: "));
    assert!(after(4, &[], None).is_empty());
    assert!(after(5, &[], None).starts_with("warning drain-slow: "));
}

#[test]
fn a_paused_pool_is_left_alone() {
    let mut observed = Observed::new("workers", 3, "new", vec![draining("a", "old")]);
    observed.paused = Some("spec.pausedUntil of HostedCluster prod".to_owned());
    let plan = rollout::plan(&observed, &Strategy::default(), now());
    assert!(plan.actions.is_empty() && !plan.finished);
    assert_eq!(
        plan.findings[0].rule.to_string(),
        "paused by spec.pausedUntil of HostedCluster prod"
    );
}

#[test]
fn the_strategy_of_a_pool_comes_from_its_spec_and_its_annotation() {
    let strategy = |annotation: &str| {
        let pool = serde_json::json!({
            "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "NodePool",
            "metadata": { "name": "workers", "annotations": {
                STRATEGY: annotation, "hypershift.openshift.io/machine-health-check-node-startup-timeout": "120m",
            } },
            "spec": {
                "clusterName": "prod", "release": { "image": "r" }, "platform": { "type": "None" },
                "management": { "upgradeType": "InPlace", "inPlace": { "maxUnavailable": 2 }, "autoRepair": true },
            },
        });
        Strategy::of(&serde_json::from_value(pool).unwrap())
    };
    let mut expected = Strategy::new(Update::in_place(2));
    (expected.repair_after, expected.deadline) = (Some(MINUTE * 16), MINUTE * 90);
    assert_eq!(strategy("{}").as_ref(), Ok(&expected));
    expected.soak = MINUTE * 10;
    assert_eq!(strategy("soak: 10m").as_ref(), Ok(&expected));
    (expected.update, expected.repair_after) = (Update::BlueGreen, None);
    assert_eq!(strategy("{update: blueGreen, soak: 10m, repairAfter: null}"), Ok(expected));
    let closed = strategy("windows: [{start: '22:00', length: 0s}]").unwrap_err().to_string();
    assert!(closed.contains("a maintenance window never opens"), "{closed}");
    for limit in ["maxDrains: 0", "maxDrainsPerZone: 0"] {
        let stuck = strategy(limit).unwrap_err().to_string();
        assert!(stuck.contains("a limit of 0 drains would never let a node be drained"), "{stuck}");
    }
    for text in [
        "soak: 10",
        "soak: '10'",
        "soak: -10m",
        "repairAfter: 8",
        "windows: [{start: '22:00', length: 2}]",
    ] {
        let wrong = strategy(text).unwrap_err().to_string();
        assert!(wrong.contains("write a number with its unit, such as 10m"), "{wrong}");
    }
    for zero in ["deadline: 0s", "repairAfter: 0s"] {
        let wrong = strategy(zero).unwrap_err().to_string();
        assert!(wrong.contains("`repairAfter` of 0s expires before"), "{wrong}");
    }
    let error = strategy("{soack: 10m}").unwrap_err().to_string();
    assert!(
        error.starts_with("NodePool workers: hcp-nodepool/strategy: unknown field `soack`"),
        "{error}"
    );
}

#[test]
fn drained_nodes_return_if_too_few_others_are_left() {
    let dead = |revision| {
        let mut dead = node("green", revision, false);
        dead.since = now() - MINUTE * 10;
        dead
    };
    let mut blue_green = Strategy::new(Update::BlueGreen);
    blue_green.repair_after = Some(MINUTE * 8);
    for revision in ["new", "bad"] {
        let done = does(&plan(&blue_green, 1, vec![drained("blue", "old"), dead(revision)]));
        assert_eq!(done[0], "uncordon blue", "{revision}: {done:?}");
    }
    let nodes = vec![node("a", "old", true), drained("b", "old"), drained("c", "old")];
    let done = does(&plan(&Strategy::new(Update::rolling(0, 1)), 3, nodes));
    assert_eq!(done, ["uncordon b"], "c goes when b is seen in service");
}

#[test]
fn a_node_that_serves_after_a_failed_update_is_drained_before_the_next_one() {
    let mut failed = node("a", "old", true);
    failed.updating = Some(Updating::new("bad", START));
    let mut other = failed.clone();
    other.name = "b".to_owned();
    for ready in [true, false] {
        failed.ready = ready;
        let plan =
            plan(&Strategy::new(Update::in_place(1)), 2, vec![failed.clone(), other.clone()]);
        assert_eq!(does(&plan), ["drain a (outdated: old)"]);
    }
}

#[test]
fn a_node_that_comes_back_stays_until_its_replacement_is_ready() {
    let nodes = vec![drained("a", "new"), Node::new("b", "new", now())];
    assert_eq!(does(&plan(&Strategy::default(), 1, nodes))[0], "uncordon a");
}

#[test]
fn a_repair_that_has_begun_can_be_forbidden() {
    let mut down = drained("a", "new");
    (down.ready, down.since, down.skip_repair) = (false, now() - MINUTE, true);
    let nodes = vec![down, node("b", "new", true)];
    assert_eq!(does(&plan(&Strategy::default(), 2, nodes)), ["uncordon a"]);
}

#[test]
fn a_new_node_that_never_soaks_is_reported() {
    let mut strategy = Strategy::default();
    strategy.soak = MINUTE * 10;
    let flaps = node("b", "new", true).ready_since(now() - MINUTE);
    let plan = plan(&strategy, 1, vec![node("a", "old", true), flaps]);
    assert_eq!(plan.findings[0].severity, hcp_core::Severity::Warning, "{plan}");
}

#[test]
fn an_old_node_stays_while_its_replacement_is_cordoned_or_cut_off() {
    let (mut old, mut new) = (drained("a", "old"), node("b", "new", true));
    new.cordoned = true;
    assert_eq!(
        does(&plan(&Strategy::default(), 1, vec![old.clone(), new.clone()])),
        ["uncordon a"]
    );
    for node in [&mut old, &mut new] {
        (node.ready, node.since) = (false, now() - MINUTE);
    }
    assert_eq!(does(&plan(&Strategy::default(), 1, vec![old, new])), [""; 0]);
}

#[test]
fn a_pending_revision_neither_hides_a_dead_node_nor_allows_its_repair() {
    let mut closed = Strategy::default();
    closed.windows = vec![Window::daily(jiff::civil::time(22, 0, 0, 0), MINUTE)];
    let waiting = plan(&closed, 1, vec![node("a", "old", false)]);
    assert_eq!(waiting.findings[1].severity, hcp_core::Severity::Warning, "{waiting}");
    let mut down = drained("a", "old");
    (down.ready, down.since, down.skip_repair) = (false, now() - MINUTE, true);
    assert_eq!(does(&plan(&Strategy::new(Update::OnDelete), 1, vec![down])), ["uncordon a"]);
}

#[test]
fn going_back_spares_a_kept_node_that_is_down_for_a_moment() {
    let mut blue = drained("blue", "new");
    (blue.ready, blue.since) = (false, now());
    let mut strategy = Strategy::new(Update::BlueGreen);
    strategy.repair_after = Some(MINUTE * 8);
    assert_eq!(
        does(&plan(&strategy, 1, vec![blue, node("green", "bad", true)])),
        ["uncordon blue"]
    );
}

#[test]
fn a_pool_shrinks_while_its_rollout_waits_for_a_window() {
    let mut closed = Strategy::new(Update::BlueGreen);
    closed.windows = vec![Window::daily(jiff::civil::time(22, 0, 0, 0), MINUTE)];
    let with = |first| does(&plan(&closed, 1, vec![first, node("b", "old", true)]));
    assert_eq!(with(node("a", "old", true)).len(), 1);
    assert_eq!(with(drained("a", "old")), ["delete a"]);
    // The extra node of an abandoned revision does not count as surplus.
    assert_eq!(with(Node::new("a", "bad", now()).ready_since(now())), [""; 0]);
}

#[test]
fn no_other_node_goes_instead_of_the_chosen_one() {
    let (mut cordoned, mut chosen) = (node("a", "new", true), node("b", "new", true));
    (cordoned.cordoned, chosen.delete_first) = (true, true);
    assert_eq!(does(&plan(&Strategy::default(), 1, vec![cordoned, chosen])), [""; 0]);
    let mut chosen = draining("b", "new");
    chosen.delete_first = true;
    assert_eq!(
        does(&plan(&Strategy::default(), 1, vec![node("a", "new", false), chosen])),
        ["uncordon b"]
    );
}

#[test]
fn a_third_revision_does_not_cost_the_proved_nodes() {
    let second = || Node::new("b", "bad", now() - MINUTE).ready_since(now());
    let mut strategy = Strategy::default();
    strategy.soak = MINUTE * 60;
    let rolling = plan(&strategy, 1, vec![node("a", "old", true), second()]);
    assert_eq!(does(&rolling), ["drain b (outdated: bad)"]);
    strategy.update = Update::BlueGreen;
    let mut first = drained("a", "old");
    assert_eq!(does(&plan(&strategy, 1, vec![first.clone(), second()])), ["delete a"]);
    first.drain.as_mut().unwrap().ended = Some(now());
    assert_eq!(does(&plan(&strategy, 1, vec![first, second()])), [""; 0]);
}

#[test]
fn an_update_in_place_goes_on_if_another_node_is_chosen_to_go() {
    let mut chosen = node("b", "old", true);
    chosen.delete_first = true;
    let done =
        does(&plan(&Strategy::new(Update::in_place(1)), 1, vec![drained("a", "old"), chosen]));
    assert_eq!(done[0], "update a");
}

#[test]
fn nodes_that_fail_again_and_again_are_reported() {
    let mut strategy = Strategy::new(Update::in_place(1));
    strategy.repair_after = Some(MINUTE * 8);
    let mut flaps = node("a", "new", false);
    flaps.since = now();
    for (failing, revision) in [(flaps, "old"), (Node::new("a", "new", now() - MINUTE * 25), "new")]
    {
        let plan = plan(&strategy, 2, vec![failing, node("b", revision, true)]);
        assert_eq!(plan.findings[0].severity, hcp_core::Severity::Warning, "{plan}");
    }
}

#[test]
fn the_last_nodes_get_time_to_return_after_an_outage() {
    let mut strategy = Strategy::default();
    strategy.repair_after = Some(MINUTE * 8);
    let mut late = node("a", "new", false);
    late.since = now() - MINUTE * 25;
    for (minutes, waits) in [(0, true), (3, false)] {
        let back = node("b", "new", true).ready_since(now() - MINUTE * minutes);
        assert_eq!(plan(&strategy, 2, vec![late.clone(), back]).actions.is_empty(), waits);
    }
}

#[test]
fn on_delete_the_chosen_node_goes_even_if_it_is_new() {
    let with = |mut chosen: Node| {
        chosen.delete_first = true;
        does(&plan(&Strategy::new(Update::OnDelete), 1, vec![node("a", "old", true), chosen]))
    };
    assert_eq!(with(node("b", "new", true)), ["drain b (more nodes than wanted)"]);
    assert_eq!(with(drained("b", "new")), ["delete b"]);
}

#[test]
fn a_drain_of_another_pool_that_does_not_end_is_reported() {
    let mut strategy = Strategy::new(Update::rolling(0, 1));
    strategy.max_drains = Some(1);
    let mut pool = Observed::new("workers", 1, "new", vec![node("a", "old", true)]);
    for (started, severity) in [(now(), "notice"), (START, "warning")] {
        pool.other_drains = vec![OtherDrain::new("gpu-1", "", started)];
        let text = rollout::plan(&pool, &strategy, now()).to_string();
        assert!(
            text.contains(&format!("{severity} drain-limit")) && text.contains("gpu-1"),
            "{text}"
        );
    }
}

#[test]
fn a_repair_does_not_wait_for_a_drain_that_may_wait_for_the_dead_node() {
    let mut strategy = Strategy::new(Update::rolling(0, 2));
    (strategy.max_drains, strategy.repair_after) = (Some(1), Some(MINUTE * 8));
    let mut dead = node("b", "old", false);
    dead.since = START + MINUTE;
    let others = [node("c", "old", true), node("d", "old", true)];
    let plan = plan(&strategy, 4, [[draining("a", "old"), dead], others].concat());
    assert!(does(&plan).iter().any(|it| it.starts_with("drain b")), "{plan}");
}

#[test]
fn no_node_goes_in_favour_of_one_that_refuses_pods() {
    let mut nodes = vec![node("a", "old", true), node("b", "new", true)];
    let strategy = Strategy::new(Update::rolling(1, 0));
    nodes[0].refuses_pods = true;
    assert_eq!(does(&plan(&strategy, 1, nodes.clone())), ["drain a (outdated: old)"]);
    (nodes[0].refuses_pods, nodes[1].refuses_pods) = (false, true);
    let plan = plan(&strategy, 1, nodes);
    assert_eq!(plan.actions, []);
    assert!(
        plan.to_string().contains("warning waits-for: b is ready, but accepts no pods"),
        "{plan}"
    );
}

#[test]
fn a_node_that_is_being_updated_may_also_return_late_from_an_outage() {
    let mut strategy = Strategy::new(Update::in_place(1));
    strategy.repair_after = Some(MINUTE * 8);
    let mut late = drained("a", "old");
    (late.ready, late.since) = (false, START + MINUTE);
    late.updating = Some(Updating::new("new", START + MINUTE * 2));
    for (minutes, goes) in [(1, false), (5, true)] {
        let back =
            ["b", "c"].map(|name| node(name, "old", true).ready_since(now() - MINUTE * minutes));
        let plan = plan(&strategy, 3, [back.into(), vec![late.clone()]].concat());
        assert_eq!(does(&plan).contains(&"delete a".to_owned()), goes, "{plan}");
    }
}

#[test]
fn a_window_has_no_offset() {
    let read = |start| {
        serde_json::from_value::<Window>(serde_json::json!({ "start": start, "length": "1h" }))
    };
    assert!(read("22:00").is_ok() && read("22:00-05:00").is_err());
}

#[test]
fn blue_green_keeps_the_whole_first_set_but_no_dead_node() {
    let mut strategy = Strategy::new(Update::BlueGreen);
    strategy.repair_after = Some(MINUTE * 8);
    let nodes = vec![
        drained("a", "blue"),
        draining("b", "blue"),
        node("c", "green", true),
        node("d", "green", true),
    ];
    assert!(!does(&plan(&strategy, 2, nodes)).contains(&"delete a".to_owned()));
    let mut dead = drained("a", "blue");
    (dead.ready, dead.since) = (false, START + MINUTE);
    assert_eq!(does(&plan(&strategy, 2, vec![dead, node("b", "blue", true)]))[0], "delete a");
}

#[test]
fn repairs_stop_above_the_limit_of_the_pool() {
    let mut strategy = Strategy::default();
    strategy.repair_after = Some(MINUTE * 8);
    let nodes = ["a", "b", "c", "d"].map(|name| node(name, "new", name < "c"));
    assert!(!plan(&strategy, 4, nodes.to_vec()).actions.is_empty());
    let annotations = serde_json::json!({ STRATEGY: "repairAfter: 8m", "hypershift.openshift.io/machine-health-check-max-unhealthy": "1" });
    let pool = serde_json::json!({
        "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "NodePool", "metadata": { "annotations": annotations },
        "spec": { "clusterName": "prod", "release": { "image": "r" }, "platform": { "type": "AWS" }, "management": { "upgradeType": "Replace" } },
    });
    let strategy = Strategy::of(&serde_json::from_value(pool).unwrap()).unwrap();
    assert_eq!(rules(&plan(&strategy, 4, nodes.into())), ["too-many-broken"]);
}

#[test]
fn a_machine_that_has_never_joined_goes_before_a_node_that_is_cut_off() {
    let mut nodes = ["a", "b", "c"].map(|name| node(name, "old", false)).to_vec();
    for node in &mut nodes {
        node.since = now() - MINUTE * 60;
    }
    nodes.push(Node::new("first-fix", "other", now() - MINUTE * 40));
    assert_eq!(does(&plan(&Strategy::default(), 3, nodes)), ["drain first-fix (outdated: other)"]);
}

#[test]
fn a_rollout_that_is_held_keeps_the_old_nodes() {
    let held = |update, nodes: [Node; 2]| {
        let mut observed = Observed::new("workers", 1, "new", nodes.into());
        observed.held = true;
        does(&rollout::plan(&observed, &Strategy::new(update), now()))
    };
    let new = || node("b", "new", true);
    assert_eq!(held(Update::BlueGreen, [drained("a", "old"), new()]), [""; 0]);
    assert_eq!(held(Update::rolling(1, 0), [node("a", "old", true), new()]), [""; 0]);
    assert_eq!(held(Update::rolling(1, 0), [draining("a", "old"), new()]), ["uncordon a"]);
}

#[test]
fn a_node_that_has_served_is_missed_before_the_deadline() {
    for (minutes, severity) in [(9, hcp_core::Severity::Notice), (10, hcp_core::Severity::Warning)]
    {
        let mut lost = node("a", "new", false);
        lost.since = now() - MINUTE * minutes;
        for paused in [None, Some("a person".to_owned())] {
            let mut observed = Observed::new("workers", 1, "new", vec![lost.clone()]);
            observed.paused = paused;
            let plan = rollout::plan(&observed, &Strategy::default(), now());
            assert_eq!(plan.findings.iter().map(|it| it.severity).max(), Some(severity), "{plan}");
        }
    }
}

#[test]
fn a_rollback_begins_with_the_node_whose_update_goes_on_without_a_cordon() {
    let mut open = node("b", "new", true);
    open.updating = Some(Updating::new("bad", now()));
    let nodes = vec![node("a", "bad", true), open, node("c", "new", true)];
    assert_eq!(
        does(&plan(&Strategy::new(Update::in_place(1)), 3, nodes)),
        ["drain b (outdated: new)"]
    );
}

#[test]
fn a_change_to_on_delete_keeps_a_node_that_is_being_updated() {
    let mut updating = drained("a", "old");
    updating.updating = Some(Updating::new("config", now()));
    let nodes = vec![updating, node("b", "old", true)];
    let plan = plan(&Strategy::new(Update::OnDelete), 2, nodes);
    assert!(plan.actions.is_empty() && plan.to_string().contains("a is being updated"), "{plan}");
}

#[test]
fn a_pool_that_shrinks_during_an_update_in_place_loses_its_dead_node() {
    let mut updating = drained("a", "old");
    updating.updating = Some(Updating::new("new", now()));
    for revision in ["old", "new"] {
        let mut dead = node("c", revision, false);
        dead.since = now();
        let nodes = vec![updating.clone(), node("b", "old", true), dead];
        let plan = plan(&Strategy::new(Update::in_place(1)), 2, nodes);
        assert_eq!(does(&plan), ["drain c (more nodes than wanted)"]);
    }
}

#[test]
fn an_update_in_place_neither_shortens_the_time_for_repairs_nor_follows_a_persons_cordon() {
    let mut strategy = Strategy::new(Update::in_place(1));
    strategy.repair_after = Some(MINUTE * 24 * 60);
    let mut dead = drained("a", "old");
    (dead.ready, dead.since) = (false, START + MINUTE);
    dead.updating = Some(Updating::new("new", now() - MINUTE * 60));
    let mut failed = node("b", "old", true);
    (failed.cordoned, failed.updating) = (true, Some(Updating::new("bad", START)));
    assert_eq!(does(&plan(&strategy, 3, vec![dead, failed, node("c", "old", true)])), [""; 0]);
}
