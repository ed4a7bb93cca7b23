//! Calls each deprecated constructor of a runbook. The journeys lend their clusters to these checks.
#![expect(deprecated, reason = "released programs call these functions")]

use hcp::etcd::backup::{Backup, BackupStore};
use hcp::runbooks::{
    Delivery, MoveCluster, MovePlan, Progress, RecoverCluster, RestoreInPlace, SourceIsOff,
};
use hcp_testkit::KubeEnv;
use kube::Client;
use serde_json::{from_value, json};
use tokio_util::sync::CancellationToken;

use crate::forget_the_dead;
use crate::two_sides::World;

const PROD: &str = "clusters/prod";

type Listener = Box<dyn FnMut(&Progress<'_>) + Send>;

/// Starts a run, and kills the run at its first progress.
async fn kill_early<F: Future<Output: std::fmt::Debug>>(
    env: &KubeEnv,
    run: impl FnOnce(Listener) -> F,
) {
    let dies = CancellationToken::new();
    let killer = dies.clone();
    let ended = dies.run_until_cancelled(run(Box::new(move |_| killer.cancel()))).await;
    assert!(ended.is_none(), "{ended:?}");
    forget_the_dead(env).await;
}

pub(crate) async fn a_restore_is_begun_and_undone(env: &KubeEnv, store: &BackupStore) {
    let client = env.client();
    let plan = async || RestoreInPlace::plan(&client, PROD, store, None).await.unwrap();
    let first = plan().await.with_delivery(Delivery::ApiServer).skipping_trial();
    kill_early(env, |listener| first.run(listener)).await;
    let anew = RestoreInPlace::plan_anew(&client, PROD, store, None).await;
    assert!(!anew.unwrap().steps().steps.is_empty());
    assert!(plan().await.is_continued());
    plan().await.undo(|_| ()).await.unwrap();
    assert!(plan().await.undo_steps().await.unwrap_err().has("nothing-to-undo"));
}

/// Only the deprecated constructor takes a manifest, which its caller may have changed.
pub(crate) async fn a_restore_checks_the_given_manifest(
    client: &Client,
    store: &BackupStore,
    own: &Backup,
    foreign: &Backup,
) {
    let plan =
        async |backup: &Backup| RestoreInPlace::plan(client, PROD, store, Some(backup)).await;
    let keys = |name: &str| from_value(json!([{ "provider": "aescbc", "name": name }])).unwrap();
    let [mut namesake, mut large, mut encrypted] = [own; 3].map(Backup::clone);
    namesake.openshift_id = Some("c0ffee00-0000-4000-8000-000000000000".to_owned());
    large.size = 8 << 30;
    encrypted.encryption_keys = keys("key-1");
    for (backup, why) in [
        (foreign, "the backup is of clusters/other"),
        (&namesake, "the backup is of clusters/prod (OpenShift id c0ffee00"),
        (&large, "claim clusters-prod/data-etcd-0 has 8589 MB"),
        (&encrypted, "without the encryption key key-1"),
    ] {
        let refused = plan(backup).await.unwrap_err().to_string();
        assert!(refused.contains(why), "{refused}");
    }
    encrypted.encryption_keys = keys("key-2");
    plan(&encrypted).await.unwrap();
}

pub(crate) async fn a_move_is_begun_and_undone(world: &World) {
    let (source, destination) = (world.source.env.client(), world.destination.env.client());
    let store = world.store.clone().with_recipients(crate::age_keys::RECIPIENT.parse().unwrap());
    let plan = async || MoveCluster::plan(&source, &destination, PROD, &store).await.unwrap();
    let ca = std::fs::read_to_string(world.s3.ca()).unwrap();
    let first = plan().await.with_ca(ca).skipping_trial();
    kill_early(&world.source.env, |listener| first.run(listener)).await;
    assert!(plan().await.is_continued());
    plan().await.undo(|_| ()).await.unwrap();
    world.is_ready().await;
    assert!(plan().await.undo_steps().await.unwrap_err().has("nothing-to-undo"));
}

pub(crate) async fn a_finished_move_is_recognised(world: &World) {
    let (source, destination) = (world.source.env.client(), world.destination.env.client());
    let again = MoveCluster::try_plan(&source, &destination, PROD, &world.store).await;
    assert!(matches!(again, Ok(MovePlan::Finished)), "{again:?}");
}

pub(crate) async fn a_recovery_that_serves_is_resumed(env: &KubeEnv, store: &BackupStore) {
    let client = env.client();
    let plan =
        async || RecoverCluster::plan(&client, PROD, store, None, SourceIsOff).await.unwrap();
    let resumed = plan().await;
    assert!(resumed.is_continued());
    kill_early(env, |listener| resumed.run(listener)).await;
    assert!(plan().await.undo(|_| ()).await.unwrap_err().has("recovery-serves"));
}
