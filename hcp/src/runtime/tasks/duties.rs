//! Starts and ends the tasks of each cluster, as clusters and their labels come and go.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hcp_core::api::HostedCluster;
use kube::ResourceExt as _;
use kube::core::SelectorExt as _;
use kube::runtime::reflector::Store;
use kube::runtime::watcher::Event;
use tokio::sync::watch::{Receiver, Sender, channel};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::context::Context;
use super::etcd::EtcdTask;
use super::pools;
use super::supervisor::{Owner, Work, droppable, supervise};
use crate::config::Config;
use crate::status::cluster::{Cluster, id};
use crate::status::objects::is_in_runbook;
use crate::status::problem::Scope;

/// A task of a cluster. A number is the index of its rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Duty {
    Watch,
    Repair(usize),
    BackUp(usize),
    RollOut,
}

/// The tasks that a cluster should have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Duties {
    etcd: Option<Duty>,
    backups: Option<Duty>,
    pools: Option<Duty>,
}

/// The channels to the tasks of one cluster. Dropping them ends the tasks.
struct Assignment {
    uid: String,
    duties: Sender<Duties>,
    is_in_runbook: Sender<bool>,
}

/// The tasks of all clusters.
pub(crate) struct Roster {
    context: Arc<Context>,
    clusters: Store<HostedCluster>,
    known: BTreeMap<String, Assignment>,
}

impl Duties {
    fn of(cluster: &Cluster, labels: &BTreeMap<String, String>, config: &Config) -> Self {
        let repairs = config.repairs.iter().position(|rule| rule.selector.matches(labels));
        let backups = config.backups.iter().position(|rule| rule.selector.matches(labels));
        let has_pools = config.node_pools.iter().any(|rule| rule.selector.matches(labels));
        Self {
            etcd: repairs
                .map(Duty::Repair)
                .or_else(|| config.etcd.watch.then_some(Duty::Watch))
                .filter(|_| cluster.has_etcd),
            backups: backups.map(Duty::BackUp).filter(|_| cluster.has_etcd),
            pools: (has_pools && !cluster.control_plane.is_empty()).then_some(Duty::RollOut),
        }
    }
}

impl Roster {
    pub(crate) fn new(context: Context, clusters: Store<HostedCluster>) -> Self {
        Self { context: Arc::new(context), clusters, known: BTreeMap::new() }
    }

    pub(crate) fn follow(&mut self, event: &Event<HostedCluster>, tasks: &mut JoinSet<()>) {
        match event {
            Event::Apply(object) => self.assign(object, tasks),
            Event::Delete(object) => self.remove(&id(object)),
            Event::InitDone => {
                let mut gone: BTreeSet<_> = self.known.keys().cloned().collect();
                for object in self.clusters.state() {
                    gone.remove(&id(&*object));
                    self.assign(&object, tasks);
                }
                for id in gone {
                    self.remove(&id);
                }
            }
            Event::Init | Event::InitApply(_) => {}
        }
    }

    fn remove(&mut self, id: &str) {
        self.known.remove(id);
        self.context.board.forget(id);
    }

    fn assign(&mut self, object: &HostedCluster, tasks: &mut JoinSet<()>) {
        let cluster = Cluster::of(object);
        let duties = Duties::of(&cluster, object.labels(), &self.context.config);
        if let Some(known) = self.known.get(&cluster.id).filter(|known| known.uid == cluster.uid) {
            let _ = known.is_in_runbook.send_replace(is_in_runbook(object));
            let _ = known.duties.send_replace(duties);
            return;
        }
        self.remove(&cluster.id);
        let (sender, duties) = channel(duties);
        let (is_in_runbook, runbook) = channel(is_in_runbook(object));
        let assignment = Assignment { uid: cluster.uid.clone(), duties: sender, is_in_runbook };
        self.known.insert(cluster.id.clone(), assignment);
        let task = Arc::new(EtcdTask::new(Arc::clone(&self.context), cluster, runbook));
        tasks.spawn(serve(Arc::clone(&task), Scope::Etcd, duties.clone(), |duties| duties.etcd));
        tasks.spawn(serve(Arc::clone(&task), Scope::BackupScheduler, duties.clone(), |duties| {
            duties.backups
        }));
        tasks.spawn(serve(task, Scope::PoolController, duties, |duties| duties.pools));
    }
}

/// Runs one of a cluster's duties. The next one begins after the last has ended, because both use the same metrics and leases.
async fn serve(
    task: Arc<EtcdTask>,
    scope: Scope,
    mut duties: Receiver<Duties>,
    pick: fn(&Duties) -> Option<Duty>,
) {
    let (board, id) = (&task.context.board, &task.cluster.id);
    loop {
        let (duty, stop) = (pick(&duties.borrow()), CancellationToken::new());
        let working = async {
            let Some(duty) = duty else { return };
            Box::pin(supervise(
                Arc::clone(board),
                Owner::Cluster(Arc::clone(&task.cluster), Arc::clone(&task.context.cause_log)),
                scope.clone(),
                stop.clone(),
                work(Arc::clone(&task), duty),
            ))
            .await;
        };
        let changing = async {
            let is_gone = duties.wait_for(|duties| pick(duties) != duty).await.is_err();
            stop.cancel();
            is_gone
        };
        let ((), is_gone) = tokio::join!(working, changing);
        if is_gone {
            return;
        }
        board.note(id, |notes| notes.forget(&scope));
    }
}

fn work(task: Arc<EtcdTask>, duty: Duty) -> Work {
    match duty {
        Duty::Watch => Arc::new(move |stop| Box::pin(Arc::clone(&task).monitor(None, stop))),
        Duty::Repair(rule) => {
            Arc::new(move |stop| Box::pin(Arc::clone(&task).monitor(Some(rule), stop)))
        }
        Duty::BackUp(rule) => Arc::new(move |stop| Box::pin(Arc::clone(&task).back_up(rule, stop))),
        Duty::RollOut => {
            droppable(move || pools::roll_out(Arc::clone(&task.context), Arc::clone(&task.cluster)))
        }
    }
}

#[cfg(test)]
mod tests {
    use hcp_core::upgrade::Fleet;

    use super::*;

    #[test]
    fn a_cluster_gets_the_first_rule_that_matches() {
        let config = "
            repairs: [{selector: {matchExpressions: [{key: tier, operator: NotIn, values: [gold]}]}}]
            backups: [{selector: {matchLabels: {tier: gold}}}, {selector: {}}]
            node_pools: [{selector: {matchLabels: {tier: test}}}]";
        let config = Config::from_yaml(config).unwrap();
        let fleet =
            Fleet::from_yaml(include_str!("../../../../examples/data/preflight.yaml")).unwrap();
        let prod = fleet.clusters().next().unwrap().hosted_cluster.unwrap();
        for (tier, has_etcd, etcd, backups, pools) in [
            ("gold", true, Some(Duty::Watch), Some(Duty::BackUp(0)), None),
            ("test", true, Some(Duty::Repair(0)), Some(Duty::BackUp(1)), Some(Duty::RollOut)),
            ("test", false, None, None, Some(Duty::RollOut)),
        ] {
            let (cluster, labels) =
                (Cluster { has_etcd, ..Cluster::of(prod) }, [("tier".to_owned(), tier.to_owned())]);
            assert_eq!(
                Duties::of(&cluster, &labels.into(), &config),
                Duties { etcd, backups, pools }
            );
        }
    }
}
