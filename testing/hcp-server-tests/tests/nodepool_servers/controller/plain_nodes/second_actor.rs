//! A drain beside a person who cordons, uncordons, adds pods, changes budgets, and makes a webhook hang.
//!
//! A seed chooses these actions, and kills the host. The judge reads only the API server. The test
//! plays the scheduler and the kubelet, and writes the status of the budget.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use hcp_nodepool::kube::{DrainOutcome, NodeDrain};
use k8s_openapi::api::core::v1::Namespace;
use tokio::time::{Instant, sleep};

use super::*;

/// The deadline, or the time until the forced end.
const LIMIT: Duration = Duration::from_secs(8);
const TOLERANCE: Duration = Duration::from_secs(5);

/// One node, and a namespace with the same name.
struct Stage {
    client: Client,
    name: String,
    nodes: Api<Node>,
    pods: Api<Pod>,
    /// This grows at the start and at the end of each action, so it is odd during an action.
    actions: Cell<u32>,
    is_cordoned_by_person: Cell<bool>,
    /// The pods that have come through the present cordon. These may stay.
    late: RefCell<BTreeSet<String>>,
    story: RefCell<Vec<String>>,
}

#[tokio::test]
async fn a_few_seeds_keep_their_promises() -> Result {
    play_all(0..6).await
}

#[tokio::test]
#[ignore = "long: cargo xtask test --all"]
#[expect(clippy::disallowed_methods, reason = "a person chooses the seeds")]
async fn a_hundred_seeds_keep_their_promises() -> Result {
    let first = std::env::var("HCP_DRAINS_FIRST").map_or(Ok(100), |first| first.parse())?;
    play_all(first..first + 100).await
}

async fn play_all(seeds: std::ops::Range<u64>) -> Result {
    let env = KubeEnv::builder().start().await?;
    let _webhook = webhook::hang_in_labelled_namespaces(&env).await?;
    let play = async |seed| {
        let stage = Stage::create(&env, seed).await?;
        let fault = tokio::select! {
            fault = Box::pin(stage.play(seed)) => fault.err(),
            ended = stage.kubelet() => ended.err(),
        };
        let story = stage.story.borrow().join(", ");
        Result::Ok(fault.map(|fault| format!("seed {seed}: {fault}; after: {story}")))
    };
    let faults: Vec<_> = stream::iter(seeds).map(play).buffer_unordered(12).try_collect().await?;
    let faults: Vec<_> = faults.into_iter().flatten().collect();
    assert!(faults.is_empty(), "{faults:#?}");
    Ok(())
}

impl Stage {
    async fn create(env: &KubeEnv, seed: u64) -> Result<Self> {
        let name = format!("actor{seed}");
        let client = env.client();
        env.create_namespace(&name).await?;
        let cluster = Cluster::create(&client, "actors", 0).await?;
        cluster.join(&name, "old", true).await?;
        let metadata = json!({ "name": "all", "namespace": name });
        let spec = json!({ "selector": {}, "minAvailable": 1 });
        let budget = json!({ "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec });
        create(&client, &budget).await?;
        Ok(Self {
            pods: Api::namespaced(client.clone(), &name),
            nodes: cluster.nodes,
            client,
            name,
            actions: Cell::new(0),
            is_cordoned_by_person: Cell::new(false),
            late: RefCell::default(),
            story: RefCell::default(),
        })
    }

    async fn play(&self, seed: u64) -> Result {
        let random = &mut fastrand::Rng::with_seed(seed);
        let new = if random.bool() { NodeDrain::new } else { NodeDrain::plain };
        let drain = || new(self.client.clone(), "host");
        self.set_budget(true).await?;
        self.add_pod(random.bool()).await?;
        for _ in 0..2 {
            self.note("the host starts");
            let count = random.u8(..4);
            tokio::select! {
                fault = self.host(drain()) => return fault,
                acted = self.act(random, count, 1500..3000) => acted?,
            }
            self.note("the host is killed");
            // A request of the killed host may still arrive.
            sleep(Duration::from_millis(300)).await;
            let count = random.u8(..6);
            self.act(random, count, 0..100).await?;
        }
        let began = Instant::now();
        let ending = match random.u8(..3) {
            0 => Some(("forced end", drain().with_force_after(LIMIT))),
            1 => Some(("deadline", drain().with_deadline(now() + LIMIT))),
            _ => None,
        };
        if let Some((limit, drain)) = ending {
            self.note(limit);
            let outcome = Box::pin(drain.finish(&self.name, |_| {})).await?;
            if began.elapsed() > LIMIT + TOLERANCE {
                return Err(format!("the {limit} has taken {:?}", began.elapsed()).into());
            }
            self.judge(&outcome, self.actions.get()).await?;
        }
        drain().undo(&self.name).await?;
        let node = self.nodes.get(&self.name).await?;
        if is_cordoned(&node) != self.is_cordoned_by_person.get() {
            return Err(format!("after `undo`, the cordon is {}", is_cordoned(&node)).into());
        } else if !node.annotations().is_empty() {
            return Err(format!("`undo` has left {:?}", node.annotations()).into());
        }
        Ok(())
    }

    /// Reconciles until it is dropped, or the judge finds a fault.
    async fn host(&self, drain: NodeDrain) -> Result {
        loop {
            let actions = self.actions.get();
            let outcome = drain.turn(&self.name, now()).await?;
            self.judge(&outcome, actions).await?;
            sleep(Duration::from_millis(400)).await;
        }
    }

    /// An outcome cannot know an action that has overlapped with its turn.
    async fn judge(&self, outcome: &DrainOutcome, actions_before: u32) -> Result {
        if !outcome.is_drained() {
            return Ok(());
        }
        let node = self.nodes.get(&self.name).await?;
        let pods = self.pods.list_metadata(&ListParams::default()).await?;
        let mut left: Vec<_> = pods.iter().map(kube::ResourceExt::name_any).collect();
        left.retain(|pod| !self.late.borrow().contains(pod));
        let is_quiet = actions_before.is_multiple_of(2) && self.actions.get() == actions_before;
        if is_quiet && (!is_cordoned(&node) || !left.is_empty()) {
            return Err(format!("`Drained` with the pods {left:?}, and {:?}", node.spec).into());
        }
        Ok(())
    }

    async fn act(
        &self,
        random: &mut fastrand::Rng,
        count: u8,
        pause: std::ops::Range<u64>,
    ) -> Result {
        sleep(Duration::from_millis(random.u64(pause.clone()))).await;
        for _ in 0..count {
            self.actions.update(|count| count + 1);
            match random.u8(..10) {
                0..4 => self.toggle_cordon().await?,
                4..8 => self.add_pod(random.u8(..3) > 0).await?,
                8 => self.set_budget(random.bool()).await?,
                _ => self.set_webhook(random.u8(..3) > 0).await?,
            }
            self.actions.update(|count| count + 1);
            sleep(Duration::from_millis(random.u64(pause.clone()))).await;
        }
        Ok(())
    }

    /// Does what `kubectl cordon` or `kubectl uncordon` does.
    async fn toggle_cordon(&self) -> Result {
        let node = self.nodes.get(&self.name).await?;
        let cordons = !is_cordoned(&node);
        let patch = json!({
            "metadata": { "resourceVersion": node.resource_version() },
            "spec": { "unschedulable": cordons.then_some(true) },
        });
        let kubectl = PatchParams { field_manager: Some("kubectl".into()), ..Default::default() };
        match self.nodes.patch(&self.name, &kubectl, &Patch::Merge(patch)).await {
            Err(kube::Error::Api(status)) if status.code == 409 => return Ok(()),
            patched => patched?,
        };
        self.note(if cordons { "cordon" } else { "uncordon" });
        self.is_cordoned_by_person.set(cordons);
        self.late.borrow_mut().clear();
        // The API server's times have whole seconds, and a person is no faster.
        sleep(Duration::from_millis(1100)).await;
        Ok(())
    }

    async fn add_pod(&self, is_tolerant: bool) -> Result {
        if !is_tolerant && is_cordoned(&self.nodes.get(&self.name).await?) {
            return Ok(());
        }
        let name = format!("pod-{}", self.actions.get());
        let tolerations = is_tolerant.then(|| json!([{ "operator": "Exists" }]));
        let pod = json!({
            "metadata": { "name": name, "ownerReferences": owned_by("StatefulSet", "app") },
            "spec": { "containers": [{ "name": "a", "image": "a" }], "tolerations": tolerations },
        });
        self.pods.create(&PostParams::default(), &typed(&pod)?).await?;
        let status = json!({ "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] } });
        self.pods.patch_status(&name, &PatchParams::default(), &Patch::Merge(status)).await?;
        bind(&self.pods, &name, &self.name).await?;
        self.note(&format!("{name}{}", if is_tolerant { " with tolerations" } else { "" }));
        if is_tolerant && is_cordoned(&self.nodes.get(&self.name).await?) {
            self.late.borrow_mut().insert(name);
        }
        Ok(())
    }

    async fn set_budget(&self, is_open: bool) -> Result {
        self.note(if is_open { "budget open" } else { "budget closed" });
        let allowed = if is_open { 100 } else { 0 };
        let status = json!({ "status": {
            "observedGeneration": 1, "disruptionsAllowed": allowed, "currentHealthy": 1 + allowed, "desiredHealthy": 1, "expectedPods": 200,
        } });
        let budgets = Api::<PodDisruptionBudget>::namespaced(self.client.clone(), &self.name);
        budgets.patch_status("all", &PatchParams::default(), &Patch::Merge(status)).await?;
        Ok(())
    }

    async fn set_webhook(&self, hangs: bool) -> Result {
        self.note(if hangs { "webhook hangs" } else { "no webhook" });
        let labels =
            json!({ "metadata": { "labels": { webhook::HANGS: hangs.then_some("yes") } } });
        let namespaces = Api::<Namespace>::all(self.client.clone());
        namespaces.patch(&self.name, &PatchParams::default(), &Patch::Merge(labels)).await?;
        Ok(())
    }

    /// Ends the evicted pods.
    async fn kubelet(&self) -> Result {
        loop {
            for pod in self.pods.list_metadata(&ListParams::default()).await? {
                if pod.metadata.deletion_timestamp.is_some() {
                    let at_once = DeleteParams::default().grace_period(0);
                    self.pods.delete(&pod.name_any(), &at_once).await?;
                }
            }
            sleep(Duration::from_millis(500)).await;
        }
    }

    fn note(&self, event: &str) {
        self.story.borrow_mut().push(event.to_owned());
    }
}

fn is_cordoned(node: &Node) -> bool {
    json!(node.spec)["unschedulable"] == true
}
