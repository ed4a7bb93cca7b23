//! A cluster on bare metal with node ports, OVN and a hub: its world, and the ways in which runs must stop there.

use serde_json::json;

use super::process::{Modelled as _, Run, assert_rows};
use crate::runbooks::data::decision::{EngineRequest, Failure, Probe, ReadState};
use crate::runbooks::data::steps::Direction::{self, Undo};
use crate::runbooks::data::view::hub::{Attachment, ManagedCluster};
use crate::runbooks::data::view::network::NetworkPod;
use crate::runbooks::data::view::object::{Namespace, Object as _};
use crate::runbooks::data::view::roots::Cluster;
use crate::runbooks::model::attempt::{Exit, attempt};
use crate::runbooks::model::samples::{self, MACHINES, owner, read};
use crate::runbooks::model::world::{Broken, DESTINATION, SOURCE, World};
use crate::runbooks::procedures::clean_up::decide as clean_up;
use crate::runbooks::procedures::clean_up::decide::STEPS;
use crate::runbooks::procedures::move_cluster::context::DecisionContext;
use crate::runbooks::procedures::move_cluster::network;
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::move_cluster::table::Step::{
    self, CopyMachines, RemoveSource, StartPools,
};
use crate::runbooks::procedures::recover::state::RecoverState;

type Move = Run<MoveState>;
type Change<T> = fn(&mut T);
const PORT: i64 = 30_494;

/// Returns a cluster that serves on the source.
pub(crate) fn world() -> World {
    let mut world = World::new();
    let source = &mut world.views.sites[SOURCE];
    let published = json!({ "type": "NodePort", "nodePort": { "address": "192.0.2.1" } });
    let spec = json!({
        "platform": { "type": "Agent", "agent": { "agentNamespace": "hosts" } },
        "services": [{ "service": "APIServer", "servicePublishingStrategy": published }],
    });
    let Cluster { platform, node_home, addresses, .. } =
        read("HostedCluster", "prod", json!({ "spec": spec }));
    let cluster = source.cluster();
    *cluster = Cluster { platform, node_home, addresses, uses_ovn: true, ..cluster.clone() };
    source.load_balancers.clear();
    let service = json!({ "spec": { "type": "NodePort", "ports": [{ "nodePort": PORT }] } });
    source.plane_settings.push(read("Service", "kube-apiserver", service));
    source.machines.push(read("AgentCluster", "prod", json!({})));
    source.hosts.environments.push(read(
        "InfraEnv",
        "rack",
        json!({ "spec": { "pullSecretRef": { "name": "pull" } } }),
    ));
    source.hosts.secrets.push(read("Secret", "pull", json!({})));
    for name in MACHINES {
        let metadata = json!({ "ownerReferences": [owner("Machine", name)] });
        source.machines.push(read(
            "AgentMachine",
            name,
            json!({ "metadata": metadata, "spec": { "providerID": name } }),
        ));
        let labels = json!({
            "agentMachineRef": name, "agent-install.openshift.io/bmh": name, "infraenvs.agent-install.openshift.io": "rack",
        });
        let spec = json!({ "clusterDeploymentName": { "namespace": "clusters-prod" } });
        source.hosts.agents.push(read(
            "Agent",
            name,
            json!({ "metadata": { "labels": labels }, "spec": spec }),
        ));
        source.hosts.metal.push(read("BareMetalHost", name, json!({})));
        let node = Some(name.to_owned());
        world.ovn.push(NetworkPod {
            name: name.to_owned(),
            node,
            is_ready: true,
            ..NetworkPod::default()
        });
    }
    *source.attachment = Attachment::Found(Box::new(ManagedCluster {
        hosting: Some("old".to_owned()),
        destination: Some("new".to_owned()),
        ..ManagedCluster::default()
    }));
    world.settle();
    world
}

fn take_port(world: &mut World) {
    let service = samples::secret("shop", "").id().clone();
    world.views.sites[DESTINATION].node_ports.insert(PORT, service);
}

fn lose_namespace(world: &mut World) {
    world.views.probes[DESTINATION]
        .push((Probe::HasNamespace("hosts".into()), ReadState::Known(false)));
}

#[rustfmt::skip]
const OBSTACLES: &[(&str, Change<World>)] = &[
    ("", |_| {}),
    ("port-taken: 30494", take_port),
    ("no-agent-namespace", lose_namespace),
    ("host-attached", |world| world.views.sites[SOURCE].hosts.metal[0].is_attached = true),
    ("agents-on-source: computer-0", |world| world.views.sites[SOURCE].hosts.agents[0].machine = None),
    ("host-taken", |world| {
        let [source, destination] = &mut world.views.sites;
        destination.hosts.agents.push(source.hosts.agents[0].clone());
    }),
    ("addresses-stay: a node of the source", |world| {
        *world.views.sites[SOURCE].node_addresses = Some(["192.0.2.1".to_owned()].into());
    }),
];

#[rustfmt::skip]
const DURING_MOVE: &[(Step, Direction, &str, Change<Move>)] = &[
    (StartPools, Direction::Run, "agents-missing: computer-1", |run| drop(run.destination().hosts.agents.pop())),
    (StartPools, Undo, "", |_| {}),
    (RemoveSource, Direction::Run, "hub-missing", |run| *run.source().attachment = Attachment::OutOfReach),
    (RemoveSource, Direction::Run, "", |run| run.source().hosts.metal[0].is_attached = true),
    (CopyMachines, Undo, "", |_| {}),
];

#[test]
fn a_plan_reports_all_obstacles() {
    let changed = |change: Change<World>| {
        let mut world = world();
        change(&mut world);
        world
    };
    assert_rows(
        OBSTACLES.iter().map(|(expected, change)| (*expected, Move::plan(changed(*change)).err())),
    );
    assert_rows(OBSTACLES[..3].iter().map(|(expected, change)| {
        (*expected, Run::<RecoverState>::plan(RecoverState::prepare(changed(*change))).err())
    }));
}

#[test]
fn a_move_stops_for_these_changes_and_harms_no_host() {
    assert_rows(DURING_MOVE.iter().map(|(step, direction, expected, change)| {
        let mut run = Move::plan(world()).unwrap().until(Direction::Run, *step);
        change(&mut run);
        let exit = run.finish(*direction).err();
        run.world.settle();
        assert_eq!(run.world.broken, None, "{expected}");
        (*expected, exit)
    }));
}

#[test]
fn ovn_pods_that_are_left_out_or_out_of_reach_stay_and_only_the_second_get_a_note() {
    let mut skipped = Move::plan(world()).unwrap().until(Direction::Run, StartPools);
    skipped.options.choices.skip_network_restart = true;
    skipped.finish(Direction::Run).unwrap();
    assert!(
        skipped.state.network_left.is_none()
            && skipped.world.ovn.iter().all(|pod| pod.created.is_none())
    );

    let mut unreached = skipped;
    unreached.options.choices.skip_network_restart = false;
    unreached.destination().network = ReadState::Unreachable(Failure::default());
    let World { views, now, .. } = &unreached.world;
    let context = DecisionContext::new(&unreached.state, &unreached.options.choices, views, *now);
    let note = network::restart(context).unwrap().unwrap();
    assert!(
        note.contains(
            "oc --kubeconfig <FILE of the hosted cluster> delete pod -n openshift-ovn-kubernetes"
        ),
        "{note}"
    );
}

/// Returns a world whose source has come back after a recovery.
fn returned() -> World {
    let mut run = Run::<RecoverState>::plan(RecoverState::prepare(world())).unwrap();
    run.finish(Direction::Run).unwrap();
    *run.source().namespace = Some(Namespace { uid: "old".to_owned(), ..Namespace::default() });
    run.source().attachment = world().views.sites[SOURCE].attachment.clone();
    run.world
}

/// Plans and runs a clean-up. The process is killed before the effect with this number.
fn clean(world: &mut World, mut effects: usize) -> Result<(), Exit> {
    attempt(
        world,
        clean_up::RUN,
        |views, now| clean_up::plan(clean_up::sides(views, now)),
        &mut |_, _| false,
    )?;
    let mut hook = |_: &mut World, _: &_| {
        effects = effects.wrapping_sub(1);
        effects == 0
    };
    for row in STEPS {
        for attempts in 0.. {
            let decide = |views: &_, now| clean_up::decide(row.step, clean_up::sides(views, now));
            match attempt(world, clean_up::RUN, decide, &mut hook) {
                Ok(()) => break,
                Err(Exit::Stopped(EngineRequest::Wait(_))) if attempts < 40 => world.tick(),
                Err(exit) => return Err(exit),
            }
        }
    }
    Ok(())
}

#[test]
fn a_clean_up_harms_no_host_wherever_it_is_killed() {
    for effects in 1.. {
        let mut world = returned();
        let was_killed = matches!(clean(&mut world, effects), Err(Exit::Killed));
        clean(&mut world, 0).unwrap();
        world.settle();
        assert_eq!(world.check_end(DESTINATION), Ok::<_, Broken>(()), "effect {effects}");
        assert!(world.views.sites[SOURCE].hosts.agents.is_empty());
        if !was_killed {
            assert!(effects > 8);
            break;
        }
    }
}

#[test]
fn a_clean_up_removes_only_the_older_copy_of_a_cluster_that_serves() {
    #[rustfmt::skip]
    let rows: [(&str, Change<World>); 6] = [
        ("not-superseded: is not newer than the HostedCluster on the source", |world| world.views.sites.swap(SOURCE, DESTINATION)),
        ("not-superseded: does not have", |world| world.views.sites[DESTINATION].roots.cluster = None),
        ("not-superseded: a different infraID or OpenShift cluster id", |world| world.views.sites[SOURCE].cluster().infra_id = None),
        ("user-volumes", |world| world.views.sites[SOURCE].user_volumes.push("pvc-1".into())),
        ("run-unfinished", |world| *world.views.sites[DESTINATION].lease = Some(read("Lease", "hcp-runbook", json!({})))),
        ("successor-has-no-node: 192.0.2.1", |world| {
            world.nodes.clear();
            let view = &mut world.views.sites[DESTINATION];
            *view.known_nodes = std::mem::take(&mut *view.live_nodes);
        }),
    ];
    assert_rows(rows.into_iter().map(|(expected, change)| {
        let mut world = returned();
        change(&mut world);
        (expected, clean(&mut world, 0).err())
    }));
}

#[test]
fn a_clean_up_removes_a_twin_but_no_real_copy_that_has_lost_its_mark() {
    let rows =
        [("", true, false), ("owner-recreates", true, true), ("not-superseded", false, false)];
    assert_rows(rows.into_iter().map(|(expected, has_new_cas, is_synced)| {
        let mut world = returned();
        let twin = &mut world.views.sites[SOURCE];
        twin.cluster().created = Some(world.now);
        twin.cluster().root.owner = is_synced.then_some(crate::GitOps::ArgoCd);
        twin.signers.retain(|_, _| !has_new_cas);
        let exit = clean(&mut world, 0).err();
        world.settle();
        assert!(exit.is_some() || world.check_end(DESTINATION).is_ok());
        (expected, exit)
    }));
}
