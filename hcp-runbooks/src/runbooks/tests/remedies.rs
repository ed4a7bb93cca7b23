//! One row for each moment at which a remedy would do harm.

use hcp_core::jiff::SignedDuration;
use serde_json::json;

use super::bad_days::Trouble;
use super::process::assert_rows;
use crate::runbooks::data::decision::SiteView;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::view::workloads::{API_SERVER, ETCD};
use crate::runbooks::model::attempt::Exit;
use crate::runbooks::model::samples::{self, MACHINES};
use crate::runbooks::model::world::{SOURCE, World};
use crate::runbooks::procedures::safe_remedy::decide::{changes, finish};
use crate::runbooks::procedures::safe_remedy::kind::SafeRemedy::{
    self, AdoptMachine, ConfirmNodeOff, ReleaseMachines, RenewEtcdCertificates, ReplaceMachine,
    ReplaceVolume,
};

type Row = (&'static str, SafeRemedy, fn(&mut SiteView));

#[test]
fn a_remedy_refuses_when_it_would_do_harm() {
    let machine = || MACHINES[0].to_owned();
    #[rustfmt::skip]
    let rows: [Row; _] = [
        ("remedy-unsafe: unfinished", ReleaseMachines, |view| *view.lease = Some(samples::read("Lease", "hcp-runbook", json!({})))),
        ("", AdoptMachine(machine()), |_| {}),
        ("remedy-unsafe: no ready Node", AdoptMachine(machine()), |view| view.live_nodes.clear()),
        ("remedy-unsafe: no ready Node", AdoptMachine(machine()), |view| view.hosted_nodes.clear()),
        ("", ReplaceMachine(machine()), |view| view.live_nodes.clear()),
        ("remedy-unsafe: its instance runs", ReplaceMachine(machine()), |view| view.hosted_nodes.clear()),
        ("listening", ReplaceMachine(machine()), |view| *view.listening_since = None),
        ("remedy-unsafe: is not off", ConfirmNodeOff("node-0".into()), |_| {}),
        ("", ReplaceVolume("etcd-1".into()), |view| view.etcd_set().has_script = true),
        ("remedy-unsafe: has not lost", ReplaceVolume("etcd-0".into()), |view| view.etcd_set().has_script = true),
        ("remedy-unsafe: empty cluster", ReplaceVolume("etcd-1".into()), |_| {}),
        ("remedy-unsafe: empty cluster", ReplaceVolume("etcd-1".into()), |view| [view.etcd_set().has_script, view.etcd_set().is_undone] = [true; 2]),
        ("remedy-unsafe: has signed", RenewEtcdCertificates, |_| {}),
        ("remedy-unsafe: paused", RenewEtcdCertificates, |view| [view.etcd_certificates.have_lost_signer, view.reconciliation.is_paused] = [true; 2]),
    ];
    assert_rows(rows.into_iter().map(|(expected, remedy, change)| {
        let mut world = World::new();
        world.add_nodes(SOURCE);
        Trouble::Gone(1).strike(&mut world, SOURCE);
        let view = &mut world.views.sites[SOURCE];
        view.machines.iter_mut().for_each(|machine| machine.paused_by = Some("true".into()));
        change(view);
        let reader = world.views.reader(Side::Only, world.now + SignedDuration::from_mins(1));
        (expected, changes(&remedy, reader).err().map(Exit::Stopped))
    }));
}

#[test]
fn new_certificates_are_not_done_before_a_new_api_server_is_ready() {
    for (is_new, is_ready, expected) in
        [(false, true, "KillServers"), (true, false, "DeploymentDown"), (true, true, "Ok(None)")]
    {
        let mut world = World::new();
        world.add_nodes(SOURCE);
        let (view, now) = (&mut world.views.sites[SOURCE], Some(world.now));
        view.etcd_certificates.created = now;
        let others = view.workloads.others.iter_mut().flat_map(|other| &mut other.pods);
        others.for_each(|pod| pod.created = now);
        view.workload(ETCD).pods.iter_mut().for_each(|pod| pod.created = now);
        for pod in &mut view.workload(API_SERVER).pods {
            (pod.created, pod.is_ready) = (now.filter(|_| is_new), is_ready);
        }
        let request = finish(&RenewEtcdCertificates, world.views.reader(Side::Only, world.now));
        assert!(format!("{request:?}").contains(expected), "{request:?}");
    }
}
