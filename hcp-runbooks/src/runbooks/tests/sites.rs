//! Moves and recoveries between two sites that differ.

use fastrand::Rng;
use hcp_core::jiff::SignedDuration;
use hcp_core::platform::PlatformType;
use serde_json::{from_value, json};

use super::bad_days::Trouble;
use super::process::{Modelled, Run};
use crate::runbooks::data::decision::{Probe, ReadState, SiteView};
use crate::runbooks::data::steps::Direction;
use crate::runbooks::data::view::addresses::{DnsCache, ExternalDns};
use crate::runbooks::data::view::object::copy;
use crate::runbooks::data::view::roots::{Availability, Cluster};
use crate::runbooks::data::view::site::tests::with_flags;
use crate::runbooks::model::attempt::attempt;
use crate::runbooks::model::samples::{self, MACHINES, location};
use crate::runbooks::model::tests::RUN;
use crate::runbooks::model::world::{DESTINATION, SOURCE, World};
use crate::runbooks::procedures::move_cluster as moving;
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::move_cluster::table::{Guard, Step};
use crate::runbooks::procedures::recover::context::{DecisionContext, SilentNodes};
use crate::runbooks::procedures::recover::plan::{NEEDS_HELP, has_no_obstacle};
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::rules::forecast::warnings;

const BUCKET: &str = "--oidc-storage-provider-s3-bucket-name";

/// The ids for a move and for a recovery, and the difference.
type Row = (&'static str, &'static str, fn(&mut World));

#[rustfmt::skip]
const ROWS: &[Row] = &[
    ("", "", |_| {}),
    ("namespace-terminating", "namespace-terminating", |world| *world.views.sites[DESTINATION].home_is_deleted = true),
    ("copy-denied", "copy-denied", |world| world.views.sites[DESTINATION].copy_denials.push("no".into())),
    ("not-checked", "not-checked", |world| {
        flags(world, ["", &format!("{BUCKET}=old")]);
        source(world).record.operator = None;
    }),
    ("no-oidc-bucket not-checked", "no-oidc-bucket not-checked", |world| source(world).record.operator = None),
    ("mirror-differs", "pools-roll image-follows-mirror", |world| flags(world, ["", "--registry-overrides=vendor=new"])),
    ("", "", |world| flags(world, ["", "--registry-overrides=catalogs=new"])),
    ("image-follows-mirror", "image-follows-mirror", |world| {
        flags(world, ["", "--registry-overrides=vendor=new"]);
        source(world).roots.pools[0].depends_on_mirror = false;
    }),
    ("no-oidc-bucket", "no-oidc-bucket", |world| flags(world, [&format!("{BUCKET}=old"), ""])),
    ("oidc-bucket-differs", "oidc-bucket-differs", |world| flags(world, ["", &format!("{BUCKET}=new")])),
    ("", "", |world| flags(world, ["", &format!("{BUCKET}=old")])),
    ("no-private-platform", "no-private-platform", |world| private(world, "AWS", "None")),
    ("endpoint-replaced", "endpoint-replaced", |world| private(world, "AWS", "AWS")),
    ("private-on-azure", "endpoint-stays", |world| private(world, "Azure", "Azure")),
    ("parts-broken", "parts-broken", |world| source(world).record.broken_parts.push("catalog".into())),
    ("owner-recreates", "", |world| Trouble::ArgoCd.strike(world, SOURCE)),
    ("dns-restart", "dns-restart", add_external_dns),
    ("too-few-nodes", "too-few-nodes", |world| (0..6).for_each(|node| Trouble::Cordoned(node).strike(world, DESTINATION))),
    ("no-default-storage-class", "no-default-storage-class", |world| deny(world, Probe::HasDefaultStorageClass)),
    ("", "machines-outdated", |world| {
        source(world).inventory.nodes.remove(MACHINES[1]);
        world.nodes.truncate(1);
    }),
];

const fn source(world: &mut World) -> &mut SiteView {
    &mut world.views.sites[SOURCE]
}

fn flags(world: &mut World, flags: [&str; 2]) {
    for (view, flags) in world.views.sites.iter_mut().zip(flags) {
        *view.record = with_flags(flags);
    }
}

fn private(world: &mut World, platform: &str, served: &str) {
    let cluster = source(world).cluster();
    (cluster.platform, cluster.addresses.is_private) = (PlatformType::from(platform), true);
    let [old, new] = [platform, served].map(|name| format!("--private-platform={name}"));
    flags(world, [&old, &new]);
}

fn deny(world: &mut World, probe: Probe) {
    world.views.probes[DESTINATION].insert(0, (probe, ReadState::Known(false)));
}

fn add_external_dns(world: &mut World) {
    source(world).cluster().addresses.host_names.insert("api.test".into());
    let [interval, lifetime] = [1, 60].map(SignedDuration::from_mins);
    for view in &mut world.views.sites {
        let cache = Some(DnsCache { lifetime, interval, emptied: None });
        let owner = Some(String::clone(&view.identity));
        *view.external_dns =
            ExternalDns::Installed { is_ready: true, domains: Vec::new(), owner, cache };
        view.known_nodes.extend(MACHINES.map(str::to_owned));
    }
    world.hidden[DESTINATION].has_stale_zone = true;
}

fn world_with(change: fn(&mut World)) -> World {
    let mut world = World::new();
    world.add_nodes(DESTINATION);
    flags(&mut world, [""; 2]);
    source(&mut world).etcd_set().image = "vendor/ocp@1".into();
    source(&mut world).cluster().uploaded_issuer = Some("https://old.s3.example.com/prod".into());
    change(&mut world);
    world
}

/// Returns the ids of a plan's refusals, or else of its warnings, with its run.
fn recovery(world: World) -> (Vec<&'static str>, Option<Run<RecoverState>>) {
    let (reasons, run) = match Run::<RecoverState>::plan(RecoverState::prepare(world)) {
        Ok(run) => {
            let context = DecisionContext::new(
                &run.state,
                SilentNodes::Await,
                &run.world.views,
                run.world.now,
            );
            (warnings(&has_no_obstacle(context).unwrap(), &location()), Some(run))
        }
        Err(exit) => (exit.reasons(), None),
    };
    (reasons.iter().map(|reason| reason.id).collect(), run)
}

#[test]
fn a_plan_names_each_difference_between_the_sites() {
    let found = ROWS.iter().map(|(.., change)| {
        let of_move = Run::<MoveState>::plan(world_with(*change)).and_then(
            |Run { mut world, state, options }| {
                let risks = |views: &_, now| {
                    moving::plan::risks(moving::context::DecisionContext::new(
                        &state,
                        &options.choices,
                        views,
                        now,
                    ))
                };
                attempt(&mut world, RUN, risks, &mut |_, _| false)
            },
        );
        let of_move =
            of_move.map_or_else(|exit| exit.reasons(), |risks| warnings(&risks, &location()));
        [of_move.iter().map(|reason| reason.id).collect(), recovery(world_with(*change)).0]
            .map(|ids| ids.join(" "))
    });
    assert_eq!(
        found.collect::<Vec<_>>(),
        ROWS.iter().map(|row| [row.0, row.1]).collect::<Vec<_>>()
    );
}

#[test]
fn whenever_a_cluster_is_ready_its_recovery_ends() {
    let [mut ready, mut foreseen] = [0; 2];
    for seed in 0..hcp_testkit::repeats(400, 10_000) {
        let mut world = world_with(|_| {});
        world.rng = Rng::with_seed(seed);
        for _ in 0..3 {
            ROWS[world.rng.usize(..ROWS.len())].2(&mut world);
            let trouble = [Trouble::Cordoned, Trouble::Dead, Trouble::Gone][world.rng.usize(..3)];
            trouble(world.rng.usize(..6)).strike(&mut world, DESTINATION);
        }
        let (ids, Some(mut run)) = recovery(world) else { continue };
        let exit = run.finish(Direction::Run).err();
        if ids.iter().any(|id| NEEDS_HELP.contains(id)) {
            foreseen += usize::from(exit.is_some());
        } else {
            run.world.settle();
            assert!(exit.is_none(), "seed {seed}, {ids:?}: {exit:?}");
            assert_eq!(run.state.check_end(&run.world), Ok(()), "seed {seed}");
            ready += 1;
        }
    }
    assert!(ready > 40 && foreseen > 40, "{ready} {foreseen}");
}

#[test]
fn the_names_follow_a_move_and_its_undo_despite_the_cache() {
    let planned = Run::<MoveState>::plan(world_with(add_external_dns)).unwrap();
    let mut serving = planned.until(Direction::Run, Step::StartPools);
    *serving.destination().listening_since = Some(serving.world.now);

    let mut unaided = serving.clone();
    unaided.options.without = Some(Guard::NamesFollow);
    assert_eq!(unaided.finish(Direction::Run).unwrap_err().reasons()[0].id, "heartbeat-missing");

    let mut by_hand = serving.clone();
    deny(&mut by_hand.world, Probe::MayRestartDns);
    assert_eq!(by_hand.finish(Direction::Run).unwrap_err().reasons()[0].id, "dns-cached");
    by_hand.world.restart_dns(DESTINATION);
    by_hand.world.settle();
    by_hand.clone().finish(Direction::Run).unwrap();
    by_hand.finish(Direction::Undo).unwrap();
    assert_eq!(by_hand.state.check_end(&by_hand.world), Ok(()));

    let until_ready = serving.state.downtime.longest.unwrap();
    serving.finish(Direction::Run).unwrap();
    assert!(serving.state.downtime.longest >= Some(until_ready + 70));
}

#[test]
fn an_api_is_available_although_a_catalog_is_not() {
    for (reason, api, expected) in [
        ("ComponentsNotAvailable", "True", true),
        ("ComponentsNotAvailable", "Unknown", false),
        ("KASLoadBalancerNotReachable", "True", false),
    ] {
        let conditions = json!([
            { "type": "Available", "status": "False", "reason": reason },
            { "type": "KubeAPIServerAvailable", "status": api },
        ]);
        let object = json!({ "status": { "conditions": conditions } });
        let cluster: Cluster = samples::read("HostedCluster", "prod", object);
        assert_eq!(cluster.availability == Availability::Available, expected, "{reason} {api}");
    }
}

#[test]
fn neither_a_gitops_tool_nor_the_autoscaler_finds_a_copy() {
    let instance = json!({ "app.kubernetes.io/instance": "a" });
    for (annotation, labels) in [
        ("argocd.argoproj.io/tracking-id", json!({})),
        ("cluster.x-k8s.io/cluster-api-autoscaler-node-group-max-size", instance.clone()),
    ] {
        let object =
            json!({ "metadata": { "annotations": { annotation: "3" }, "labels": instance } });
        let copied = copy(&from_value(object).unwrap()).metadata;
        assert_eq!(json!(copied), json!({ "annotations": {}, "labels": labels }));
    }
}
