//! Runs on a real API server, with a played operator.

use std::time::Duration;

use hcp::core::api::{HostedCluster, NodePool};
use hcp::core::upgrade::UpgradeRecord;
use hcp::etcd::backup::BackupStore;
use hcp::etcd::kube::Access;
use hcp::upgrade::{Backups, GraphSource, Progress, UpgradeError, UpgradePlan, Upgrader, Wave};
use hcp_testkit::KubeEnv;
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;
use tokio::sync::mpsc::unbounded_channel;

use crate::played::{Played, SAMPLE, START, graph_json, image, upgrade_to};

pub(crate) struct Site {
    pub(crate) client: Client,
    pub(crate) clusters: Api<HostedCluster>,
    pub(crate) pools: Api<NodePool>,
}

impl Site {
    async fn new(env: &KubeEnv) -> Self {
        let mut documents =
            vec![SAMPLE.split("---").next().unwrap().replace("\"4.17\"", "\"4.21\"")];
        for name in ["a", "b", "c", "d"] {
            let Played { cluster, pools } = Played::new(name, "4.18.2", &["4.18.2"]);
            documents.extend([json!(cluster).to_string(), json!(pools[0]).to_string()]);
        }
        hcp_testkit::played::sample::create(env, &documents.join("\n---\n")).await.unwrap();
        Self {
            clusters: Api::namespaced(env.client(), "clusters"),
            pools: Api::namespaced(env.client(), "clusters"),
            client: env.client(),
        }
    }

    fn upgrader(&self, target: &str) -> Upgrader {
        let mut upgrade = upgrade_to(target);
        upgrade.waves.waves.insert(0, Wave::of("canary", ["clusters/a"]));
        upgrade.only = Some(["clusters/a", "clusters/b"].map(str::to_owned).into());
        Upgrader::new(&self.client, upgrade).with_interval(Duration::from_millis(50))
    }

    pub(crate) async fn read(&self, name: &str) -> Played {
        let pool = self.pools.get(&format!("{name}-0")).await.unwrap();
        Played { cluster: self.clusters.get(name).await.unwrap(), pools: vec![pool] }
    }

    /// Writes the statuses of a cluster and its pool.
    pub(crate) async fn operate(&self, name: &str, change: impl FnOnce(&mut Played)) {
        let mut played = self.read(name).await;
        change(&mut played);
        let [own, pool] = [json!(played.cluster.status), json!(played.pools[0].status)]
            .map(|status| Patch::Merge(json!({ "status": status })));
        self.clusters.patch_status(name, &PatchParams::default(), &own).await.unwrap();
        self.pools
            .patch_status(&format!("{name}-0"), &PatchParams::default(), &pool)
            .await
            .unwrap();
    }

    /// Kills a run after its first write, and returns that step.
    async fn one_step(&self, target: &str) -> String {
        let mut upgrader = self.upgrader(target);
        let plan = upgrader.plan().await.unwrap();
        let (sender, mut steps) = unbounded_channel();
        let run = upgrader.run(&plan, |progress| {
            if let Progress::Began { step, .. } = progress {
                sender.send(step.to_string()).unwrap();
            }
        });
        tokio::select! {
            end = run => format!("{end:?}"),
            step = steps.recv() => step.unwrap(),
        }
    }
}

async fn run(mut upgrader: Upgrader) -> Result<UpgradePlan, UpgradeError> {
    let plan = upgrader.plan().await?;
    upgrader.run(&plan, |_| {}).await
}

#[tokio::test]
async fn runs_and_turns_continue_and_stop_for_backups_git_and_failures() {
    let env = KubeEnv::builder().with_controller_manager().start().await.unwrap();
    let site = Site::new(&env).await;
    let journey = async {
        nothing_is_written_without_the_backup_or_the_graph(&site).await;
        a_closed_gate_lets_no_step_begin(&site).await;
        two_minor_versions(&site).await;
        a_failed_canary_stops_the_next_wave(&site).await;
        the_error_of_a_pool_repeats_no_password(&site).await;
        #[cfg(feature = "runtime")]
        the_doctor_names_what_cannot_be_seen(&env).await;
        Box::pin(crate::turns::journey(&env, &site)).await;
        #[cfg(feature = "schemars")]
        Box::pin(crate::resource::holds_options_and_status(&env, &site)).await;
    };
    tokio::time::timeout(Duration::from_secs(300), Box::pin(journey)).await.unwrap();
}

async fn nothing_is_written_without_the_backup_or_the_graph(site: &Site) {
    let before = site.read("a").await.cluster;
    let directory = tempfile::tempdir().unwrap();
    let backups = Backups::Etcd(BackupStore::directory(directory.path()).unwrap(), Access::Direct);
    let error = run(site.upgrader("4.20").with_backups(backups)).await.unwrap_err();
    assert!(matches!(error, UpgradeError::Backup { .. }), "{error:?}");

    let file = directory.path().join("graph.json");
    std::fs::write(&file, graph_json().to_string()).unwrap();
    let source = GraphSource::Files(vec![file.to_str().unwrap().into()]);
    let mut upgrader = site.upgrader("4.20").with_graphs(source);
    let plan = upgrader.plan().await.unwrap();
    std::fs::write(&file, "").unwrap();
    let error = upgrader.run(&plan, |_| {}).await.unwrap_err();
    assert!(matches!(error, UpgradeError::Graph(_)), "{error:?}");
    assert_eq!(site.read("a").await.cluster, before);
}

async fn a_closed_gate_lets_no_step_begin(site: &Site) {
    let before = site.read("a").await.cluster;
    let mut upgrader = site.upgrader("4.20").with_gate(async || Err("Down fires".to_owned()));
    let turn = upgrader.turn(Duration::from_secs(60)).await.unwrap();
    let status = json!(turn.status()).to_string();
    assert!(status.contains("waits for the gate: Down fires"), "{status}");
    assert!(turn.again_after().is_some());
    assert_eq!(site.read("a").await.cluster, before);
}

async fn two_minor_versions(site: &Site) {
    let sync = async |version| {
        let pool = json!({
            "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "NodePool", "spec": { "release": { "image": image(version) } },
        });
        let argo = PatchParams::apply("argocd-controller").force();
        site.pools.patch("b-0", &argo, &Patch::Apply(pool)).await.unwrap();
        site.operate("b", |played| played.finish(Some(0), START)).await;
    };
    sync("4.18.2").await;
    for (name, pool, step) in [
        ("a", None, "hosted cluster 4.18.2 -> 4.19.2"),
        ("a", None, "hosted cluster 4.19.2 -> 4.20.2"),
        ("a", Some(0), "node pool a-0 4.18.2 -> 4.20.2"),
        ("b", None, "hosted cluster 4.18.2 -> 4.19.2"),
        ("b", None, "hosted cluster 4.19.2 -> 4.20.2"),
    ] {
        assert_eq!(site.one_step("4.20").await, step);
        let plan = site.upgrader("4.20").plan().await.unwrap();
        assert!(plan.due().next().is_none() && !plan.needs_attention(), "{plan}");
        site.operate(name, |played| played.finish(pool, START)).await;
    }
    let error = run(site.upgrader("4.20")).await.unwrap_err();
    assert!(matches!(&error, UpgradeError::NeedsCommit(all) if all[0].name == "b-0"), "{error}");
    assert_eq!(site.read("b").await.pools[0].spec.release.image, image("4.18.2"));
    sync("4.20.2").await;
    assert!(run(site.upgrader("4.20")).await.unwrap().is_finished());
    for name in ["a", "b"] {
        let record = UpgradeRecord::of(&site.read(name).await.cluster).unwrap().unwrap();
        assert!(record.finished.is_some() && record.from.to_string() == "4.18.2", "{record:?}");
    }
}

async fn a_failed_canary_stops_the_next_wave(site: &Site) {
    let before = site.read("b").await.cluster;
    assert_eq!(site.one_step("4.21").await, "hosted cluster 4.20.2 -> 4.21.2");
    let long_ago = jiff::Timestamp::constant(1_600_000_000, 0);
    site.operate("a", |played| played.set(None, "ValidReleaseImage", false, long_ago)).await;
    let error = run(site.upgrader("4.21")).await.unwrap_err().to_string();
    assert!(error.contains("clusters/a: FAILED") && error.contains("ValidReleaseImage"), "{error}");
    assert_eq!(site.read("b").await.cluster, before);
}

async fn the_error_of_a_pool_repeats_no_password(site: &Site) {
    site.operate("a", |played| played.set(None, "ValidReleaseImage", true, START)).await;
    site.operate("a", |played| played.finish(None, START)).await;
    assert_eq!(site.one_step("4.21").await, "node pool a-0 4.20.2 -> 4.21.2");
    let refuse = |played: &mut Played| {
        played.set(
            Some(0),
            "ValidReleaseImage",
            false,
            jiff::Timestamp::constant(1_600_000_000, 0),
        );
        let conditions = played.pools[0].status.as_mut().unwrap().conditions.iter_mut().flatten();
        for condition in conditions.filter(|it| it.kind == "ValidReleaseImage") {
            condition.message = Some("cannot reach https://user:hunter2@proxy".to_owned());
        }
    };
    site.operate("a", refuse).await;
    let error = run(site.upgrader("4.21")).await.unwrap_err().to_string();
    assert!(error.contains("@proxy") && !error.contains("hunter2"), "{error}");
}

/// The doctor has no part in upgrades. It only shares this server.
#[cfg(feature = "runtime")]
async fn the_doctor_names_what_cannot_be_seen(env: &KubeEnv) {
    let directory = tempfile::tempdir().unwrap();
    let mut doctor = hcp::doctor::Doctor::default();
    doctor.store = Some(BackupStore::directory(directory.path()).unwrap());
    let text = doctor.examine(&env.client()).await.to_string();
    for line in [
        "API server         the management cluster, Kubernetes v1.",
        "hosted clusters    4 found\n",
        "operator-down      FAILED: HyperShift operator: has no ready pod",
        // These clusters have no etcd.
        "clusters/a         FAILED: etcd",
        "may write Events   yes\n",
        "is administrator   yes\n",
        "store              listing works; write access was not tested\n",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
    let checkup = doctor.examine(&env.client_for("guest", &[]).unwrap()).await;
    assert!(checkup.server_answers && !checkup.is_ok(), "{checkup}");
    assert!(checkup.checks[1].message.ends_with("Forbidden"), "{checkup}");
    doctor.clusters.selector = Some("tier=none".to_owned());
    assert!(doctor.examine(&env.client()).await.has_missed);
}
