//! Simulated rollouts, a minute at a time, beside workloads whose operators change their budgets.
//!
//! The API server and its evictions are real. The test plays the kubelets, the scheduler, the
//! disruption controller and the operators. It leaves out resources and webhooks.

mod hazards;
mod progress;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use hcp_core::Severity;

use self::App::{
    Broker, Dns, Etcd, Immovable, Job, Longhorn, Monitor, Network, Postgres, Rook, Runner, Visitor,
    Web,
};
use super::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum App {
    /// A pod without a budget, which runs anywhere.
    Web,
    /// A pod without a budget, which runs only on the first node.
    Broker,
    /// Two pods, of which a budget needs one.
    Dns,
    /// A pod on the first node, whose budget allows nothing.
    Immovable,
    /// The same, but it completes after 25 minutes.
    Job,
    /// A critical `DaemonSet` without a budget.
    Network,
    /// A budget for each node, which is deleted when the node is cordoned and has no pod of `Web` or `Broker`.
    Longhorn,
    /// One budget for all. While a pod is down, there are budgets for the other nodes instead.
    Rook,
    /// The budget of the primary allows nothing. Its cordon causes a switchover.
    Postgres,
    /// A pod that runs anywhere, and uses [`SHUTDOWN`] minutes of its grace period.
    Runner,
    /// A member on the local volume of each node, without a budget.
    Etcd,
    /// The server for alerts, on a local volume of the first node.
    Monitor,
    /// A pod without a controller, which comes to each node once, after the first evictions.
    Visitor,
}

/// Longer than the default patience of a rollout.
const SHUTDOWN: i64 = 13;

struct World {
    cluster: Cluster,
    pods: Api<Pod>,
    budgets: Api<PodDisruptionBudget>,
    size: usize,
    apps: Vec<App>,
    /// The pods of this app do not start on this node after its update.
    breaks: Option<(App, usize)>,
    primary: usize,
    updated: Vec<usize>,
    evicted: BTreeSet<App>,
    /// The pod and the node of each eviction.
    evictions: Vec<(String, Option<usize>)>,
    /// The minute in which each terminating pod was evicted.
    terminating: BTreeMap<String, i64>,
    /// This node stops responding at its cordon. Its update repairs the node.
    dies: Option<usize>,
    dead: Option<usize>,
    hazards: hazards::Hazards,
    /// The app, the node and the readiness of each pod.
    state: BTreeMap<String, (App, Option<usize>, bool)>,
}

impl World {
    async fn new(client: &Client, group: &str, size: usize, apps: &[App]) -> Result<Self> {
        let (client, group) = (client.clone(), &*group.to_owned().leak());
        server::create_namespace(&client, group).await?;
        let mut world = Self {
            cluster: Cluster::create(&client, group, size).await?,
            pods: Api::namespaced(client.clone(), group),
            budgets: Api::namespaced(client, group),
            size,
            apps: apps.to_vec(),
            breaks: None,
            primary: 0,
            updated: Vec::new(),
            evicted: BTreeSet::new(),
            evictions: Vec::new(),
            terminating: BTreeMap::new(),
            dies: None,
            dead: None,
            hazards: hazards::Hazards::default(),
            state: BTreeMap::new(),
        };
        world.tick(0).await?;
        Ok(world)
    }

    fn node(&self, number: usize) -> String {
        format!("{}-{number}", self.cluster.group)
    }

    /// Plays a rollout until it finishes, stops or has had its minutes. Returns its last plan.
    async fn roll(&mut self, rollout: &mut NodeRollout, minutes: i64) -> Result<Plan> {
        let start = now();
        for minute in 1.. {
            let step = rollout.step(is_outdated, start + SignedDuration::from_mins(minute)).await?;
            for node in &step.drained {
                let number = node.rsplit('-').next().expect("a number").parse()?;
                self.judge_update(number);
                let mut left = self
                    .state
                    .values()
                    .filter(|(app, on, _)| *on == Some(number) && *app != Network);
                assert!(
                    self.dead.take_if(|dead| *dead == number).is_some()
                        || left.all(|(app, _, ready)| *app == Job && !ready),
                    "{node}: {:?}",
                    self.state
                );
                self.cluster.report(node, "new", true).await?;
                self.updated.push(number);
            }
            let is_stopped = step.plan.findings.iter().any(|it| it.severity == Severity::Refusal);
            if step.plan.finished || is_stopped || minute == minutes {
                return Ok(step.plan);
            }
            self.tick(minute).await?;
        }
        unreachable!("the loop returns")
    }

    async fn tick(&mut self, minute: i64) -> Result {
        let out = self.cluster.out_of_service().await?;
        let open: Vec<_> = (0..self.size).filter(|node| !out.contains(&self.node(*node))).collect();
        if let Some(node) = self.dies.take_if(|node| !open.contains(node)) {
            self.dead = Some(node);
            self.cluster.lose(&self.node(node)).await?;
        }
        self.play_hazards(&open, minute).await?;
        self.end_pods(minute).await?;
        for app in self.apps.clone() {
            let count = match app {
                Web | Broker | Immovable | Job | Runner | Monitor => 1,
                Visitor => {
                    self.visit(&open).await?;
                    0
                }
                Dns => 2,
                Network | Longhorn | Rook | Postgres | Etcd => self.size,
            };
            for number in 0..count {
                self.run_pod(app, number, &open, minute).await?;
            }
        }
        let stopped = self.state.values().filter(|(app, _, ready)| *app == Etcd && !ready);
        assert!(stopped.count() <= 1, "etcd has lost its quorum: {:?}", self.state);
        let is_ready =
            |number| self.state.get(&format!("postgres-{number}")).is_some_and(|it| it.2);
        if let Some(next) =
            open.iter().find(|node| !open.contains(&self.primary) && is_ready(**node))
        {
            self.primary = *next;
        }
        self.write_budgets(&open).await
    }

    async fn end_pods(&mut self, minute: i64) -> Result {
        let pods = self.pods.list(&ListParams::default()).await?;
        for pod in pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_some()) {
            let name = pod.name_any();
            let (app, on, _) = self.state[&name];
            if !self.terminating.contains_key(&name) {
                self.terminating.insert(name.clone(), minute);
                self.evictions.push((name.clone(), on));
                self.evicted.insert(app);
            }
            let is_busy = app == Runner && minute < self.terminating[&name] + SHUTDOWN;
            if !is_busy && on != self.dead {
                self.pods.delete(&name, &DeleteParams::default().grace_period(0)).await?;
                self.terminating.remove(&name);
                self.state.remove(&name);
            }
        }
        Ok(())
    }

    async fn visit(&mut self, open: &[usize]) -> Result {
        for node in (0..self.size).filter(|node| !open.contains(node)) {
            let name = format!("visitor-{node}");
            let has_begun = self.evictions.iter().any(|(_, on)| *on == Some(node));
            let has_come = self.state.contains_key(&name)
                || self.evictions.iter().any(|(pod, _)| *pod == name);
            if has_begun && !has_come {
                let pod = typed(&pod_on(&self.node(node), &name))?;
                self.pods.create(&PostParams::default(), &pod).await?;
                self.state.insert(name, (Visitor, Some(node), true));
            }
        }
        Ok(())
    }

    async fn run_pod(&mut self, app: App, number: usize, open: &[usize], minute: i64) -> Result {
        let name = format!("{app:?}-{number}").to_lowercase();
        if !self.state.contains_key(&name) {
            let (kind, owner) = match app {
                Job => ("Job", "job"),
                Network => ("DaemonSet", "network"),
                Longhorn => ("InstanceManager", &*name),
                Postgres => ("Cluster", "postgres"),
                Dns => ("ReplicaSet", "dns"),
                _ => ("ReplicaSet", &*name),
            };
            let mut pod = pod_on("", &name);
            let owner = owned_by(kind, owner);
            // The API server's clock is not simulated, so the grace period covers the whole rollout.
            pod["spec"]["terminationGracePeriodSeconds"] = json!((app == Runner).then_some(86_400));
            let class = (app == Network).then_some("system-node-critical");
            let spec = json!({ "nodeName": null, "nodeSelector": { GROUP: self.cluster.group }, "priorityClassName": class });
            json_patch::merge(
                &mut pod,
                &json!({ "metadata": { "ownerReferences": owner }, "spec": spec }),
            );
            self.pods.create(&PostParams::default(), &typed(&pod)?).await?;
        }
        let (_, was_on, was_ready) = self.state.get(&name).copied().unwrap_or((app, None, false));
        let place = match app {
            Web | Dns | Runner => open.first(),
            _ => open.iter().find(|node| **node == number),
        };
        let on = was_on.or_else(|| place.copied());
        if let Some(node) = on.filter(|_| was_on.is_none()) {
            bind(&self.pods, &name, &self.node(node)).await?;
        } else if on.is_none() && !self.state.contains_key(&name) {
            strand(&self.pods, &name).await?;
        }
        let is_complete = app == Job && minute >= 25;
        let is_broken = |node| self.breaks == Some((app, node)) && self.updated.contains(&node);
        let ready = on.is_some_and(|node| !is_broken(node)) && !is_complete && on != self.dead;
        if ready != was_ready {
            let conditions =
                json!([{ "type": "Ready", "status": if ready { "True" } else { "False" } }]);
            let status = json!({ "phase": if is_complete { "Succeeded" } else { "Running" }, "conditions": conditions });
            self.pods
                .patch_status(
                    &name,
                    &PatchParams::default(),
                    &Patch::Merge(json!({ "status": status })),
                )
                .await?;
        }
        self.state.insert(name, (app, on, ready));
        Ok(())
    }

    /// Returns the name, the pods and `minAvailable` of each budget.
    fn wanted_budgets(&self, open: &[usize]) -> Vec<(String, Vec<String>, usize)> {
        let mut wanted = Vec::new();
        for app in &self.apps {
            let name = format!("{app:?}").to_lowercase();
            let pods: Vec<_> =
                self.state.keys().filter(|pod| pod.starts_with(&name)).cloned().collect();
            let own = |pod: &String| (pod.clone(), vec![pod.clone()], 1);
            let has_volume = |node| {
                self.state
                    .values()
                    .any(|(app, on, _)| matches!(app, Web | Broker) && *on == Some(node))
            };
            match app {
                Dns | Immovable | Job => wanted.push((name, pods, 1)),
                Longhorn => {
                    let kept =
                        (0..self.size).filter(|node| open.contains(node) || has_volume(*node));
                    wanted.extend(kept.map(|node| own(&pods[node])));
                }
                Rook if pods.iter().all(|pod| self.state[pod].2) => {
                    wanted.push((name, pods, self.size - 1));
                }
                Rook => wanted.extend(pods.iter().filter(|pod| self.state[*pod].2).map(own)),
                Postgres => {
                    let (primary, others): (Vec<_>, Vec<_>) =
                        pods.iter().cloned().partition(|pod| *pod == pods[self.primary]);
                    wanted.push(own(&primary[0]));
                    // The operator leaves out the replicas' budget if there is only one.
                    wanted.extend(
                        (self.size > 2).then(|| {
                            (format!("{name}-not-{}", self.primary), others, self.size - 2)
                        }),
                    );
                }
                Web | Broker | Network | Runner | Etcd | Monitor | Visitor => {}
            }
        }
        wanted
    }

    async fn write_budgets(&self, open: &[usize]) -> Result {
        let (wanted, present) =
            (self.wanted_budgets(open), self.budgets.list(&ListParams::default()).await?.items);
        for budget in
            present.iter().filter(|it| wanted.iter().all(|(name, ..)| *name != it.name_any()))
        {
            self.budgets.delete(&budget.name_any(), &DeleteParams::default()).await?;
        }
        for (name, pods, least) in wanted {
            let old = present.iter().find(|budget| budget.name_any() == name);
            if old.is_none() {
                let selector = json!({ "matchExpressions": [{ "key": "app", "operator": "In", "values": pods }] });
                let owner =
                    json!({ "apiVersion": "v1", "kind": "Cluster", "name": "a", "uid": "1" });
                let owners = Vec::from_iter(
                    (name.starts_with("rook") || name.starts_with("postgres")).then_some(owner),
                );
                let budget = json!({ "metadata": { "name": name, "ownerReferences": owners }, "spec": { "selector": selector, "minAvailable": least } });
                self.budgets.create(&PostParams::default(), &typed(&budget)?).await?;
            }
            let healthy = pods.iter().filter(|pod| self.state[*pod].2).count();
            let status = json!({
                "observedGeneration": 1, "disruptionsAllowed": healthy.saturating_sub(least), "currentHealthy": healthy,
                "desiredHealthy": least, "expectedPods": pods.len(), "disruptedPods": null,
            });
            let known = json!(old.and_then(|budget| budget.status.as_ref()));
            if status.as_object().expect("a map").iter().any(|(key, value)| known[key] != *value) {
                self.budgets
                    .patch_status(
                        &name,
                        &PatchParams::default(),
                        &Patch::Merge(json!({ "status": status })),
                    )
                    .await?;
            }
        }
        Ok(())
    }

    fn rollout(&self) -> NodeRollout {
        self.cluster.rollout(&self.cluster.client, 1)
    }
}

#[tokio::test]
async fn a_drain_that_cannot_end_is_refused_before_the_cordon() -> Result {
    let server = SERVER.share().await?;
    let mut world = World::new(&server.client, "only", 1, &[Web, Dns]).await?;
    let plan = world.roll(&mut world.rollout(), 5).await?;
    assert!(finds(&plan, "drain-hopeless") && world.evicted.is_empty(), "{plan}");
    world.cluster.assert_no_trace().await?;

    let mut spared = world.rollout().with_spared_pods(|pod| pod.name_any().starts_with("dns"));
    world.state.retain(|_, (app, ..)| *app != Dns);
    world.apps = vec![Web];
    assert!(world.roll(&mut spared, 9).await?.finished);
    Ok(())
}

#[tokio::test]
async fn a_pod_that_cannot_leave_keeps_only_its_own_node_outdated() -> Result {
    let server = SERVER.share().await?;
    let mut world = World::new(&server.client, "stuck", 4, &[Broker, Immovable]).await?;
    let plan = world.roll(&mut world.rollout(), 28).await?;
    assert_eq!((&*world.updated, world.evicted.len()), (&[1, 2, 3][..], 0), "{plan}");
    assert!(
        finds(&plan, "drain-postponed") && plan.to_string().contains("stuck/immovable-0"),
        "{plan}"
    );
    assert!(world.cluster.out_of_service().await?.is_empty());
    world.rollout().call_off().await?;
    world.cluster.assert_no_trace().await
}

#[tokio::test]
async fn seeded_rollouts_end_unless_a_workload_stays_down() -> Result {
    const APPS: [App; 8] = [Rook, Postgres, Network, Longhorn, Job, Dns, Web, Immovable];
    let server = SERVER.share().await?;
    let mut findings = Vec::new();
    for seed in 0..hcp_testkit::repeats(8_usize, 80) {
        let mut hasher = DefaultHasher::new();
        seed.hash(&mut hasher);
        let (bits, first) = (hasher.finish(), APPS[seed % APPS.len()]);
        let chosen = (0..).zip(APPS).filter(|(bit, app)| {
            *app == first || (*app != Immovable && (bits >> (2 * bit)).trailing_zeros() >= 2)
        });
        let apps: Vec<_> = chosen.map(|(_, app)| app).chain([Broker]).collect();
        let mut world = World::new(&server.client, &format!("seed{seed}"), 3, &apps).await?;
        // Each of the first three apps breaks on the last node, and later on any.
        let node = if first == Network { 1 } else { 2 } - seed / APPS.len() % 2;
        world.breaks = APPS[..3].contains(&first).then_some((first, node));
        let mut strategy = Strategy::new(Update::in_place(1));
        strategy.deadline = SignedDuration::from_mins(6);
        let plan = world.roll(&mut world.rollout().with_strategy(strategy), 90).await?;
        let is_right = match world.breaks {
            None if first == Immovable => {
                !plan.finished && world.updated == [1, 2] && !world.evicted.contains(&Broker)
            }
            None => plan.finished && world.updated.len() == 3,
            Some((_, node)) => {
                !plan.finished
                    && world.updated.last() == Some(&node)
                    && finds(&plan, "workload-down")
            }
        };
        findings.extend((!is_right).then(|| {
            format!(
                "seed {seed}, {apps:?}, {:?}: updated {:?}\n{plan}",
                world.breaks, world.updated
            )
        }));
        if let Some((app, _)) = world.breaks.filter(|_| is_right) {
            let name = format!("{app:?}").to_lowercase();
            let mut exempt = world.rollout().with_exempt_pods(move |pod| {
                pod.name_any().starts_with(&name)
                    && json!(pod.spec)["containers"][0]["image"] == "app"
            });
            let plan = exempt.step(is_outdated, later(91)).await?.plan;
            assert!(!finds(&plan, "workload-down"), "{plan}");
        }
        world.rollout().call_off().await?;
    }
    assert!(findings.is_empty(), "{}", findings.join("\n"));
    Ok(())
}

#[tokio::test]
async fn a_workload_without_a_budget_is_only_named() -> Result {
    let server = SERVER.share().await?;
    let mut world = World::new(&server.client, "unguarded", 2, &[Broker]).await?;
    world.breaks = Some((Broker, 0));
    let plan = world.roll(&mut world.rollout(), 20).await?;
    assert!(plan.finished && plan.to_string().contains("not ready: broker-0"), "{plan}");
    world.cluster.assert_no_trace().await
}

#[tokio::test]
async fn a_rollout_needs_no_more_requests_than_the_last_release() -> Result {
    let server = SERVER.share().await?;
    let mut world = World::new(&server.client, "counted", 3, &[Web, Dns, Rook, Broker]).await?;
    let (client, requests) = recording(&server.client);
    assert!(world.roll(&mut world.cluster.rollout(&client, 1), 60).await?.finished);
    let requests = requests.lock().expect("no panic");
    // The objects of other tests add pages.
    let count = requests.iter().filter(|line| !line.contains("continue=")).count();
    assert!(count <= 142, "{count}");
    Ok(())
}
