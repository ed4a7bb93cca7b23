//! The etcd of a hosted cluster runs in pods of a real Kubernetes API, and survives the faults of a node.
#![expect(clippy::unwrap_used, reason = "helpers of tests")]

use std::path::{Path, PathBuf};
use std::time::Duration;

use hcp_testkit::{HostedEtcd, KubeEnv, eventually};
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, Pod};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::json;

const PATIENCE: Duration = Duration::from_secs(60);

fn pods(env: &KubeEnv, etcd: &HostedEtcd) -> Api<Pod> {
    Api::namespaced(env.client(), etcd.namespace())
}

fn claims(env: &KubeEnv, etcd: &HostedEtcd) -> Api<PersistentVolumeClaim> {
    Api::namespaced(env.client(), etcd.namespace())
}

async fn read(etcd: &HostedEtcd, pod: &str, key: &str) -> String {
    let answer = etcd.client(pod).await.unwrap().get(key, None).await.unwrap();
    answer.kvs().first().unwrap().value_str().unwrap().to_owned()
}

/// All cases share one environment, because its start takes longer than they do.
#[tokio::test]
async fn etcd_runs_in_pods() {
    let builder = KubeEnv::builder().with_controller_manager();
    let env = builder.start().await.unwrap();
    let etcd = HostedEtcd::start(&env, "prod", 3).await.unwrap();
    etcd.client("etcd-0").await.unwrap().put("key", "value", None).await.unwrap();
    for pod in ["etcd-0", "etcd-1", "etcd-2"] {
        assert_eq!(read(&etcd, pod, "key").await, "value");
    }
    a_deleted_pod_comes_back_with_its_data(&env, &etcd).await;
    a_pod_waits_for_its_volume(&env, &etcd).await;
    a_process_that_dies_is_started_again(&env, &etcd).await;
    etcd_that_fails_at_each_start_ends_in_a_crash_loop(&env, &etcd).await;
    etcd_without_its_data_ends_in_a_crash_loop(&env, &etcd).await;
    a_new_claim_joins_by_reset_member(&env, &etcd).await;
    nothing_is_left_of_it(&env, etcd).await;
}

async fn a_deleted_pod_comes_back_with_its_data(env: &KubeEnv, etcd: &HostedEtcd) {
    let id = async || {
        let mut client = etcd.client("etcd-1").await.unwrap();
        client.status().await.unwrap().header().unwrap().member_id()
    };
    let (before, pod) = (id().await, pods(env, etcd).get("etcd-1").await.unwrap());
    pods(env, etcd).delete("etcd-1", &DeleteParams::default()).await.unwrap();
    etcd.wait_ready().await.unwrap();
    assert_ne!(pods(env, etcd).get("etcd-1").await.unwrap().uid(), pod.uid());
    assert_eq!(id().await, before);
    assert_eq!(read(etcd, "etcd-1", "key").await, "value");
}

async fn a_process_that_dies_is_started_again(env: &KubeEnv, etcd: &HostedEtcd) {
    etcd.kill("etcd-0").await.unwrap();
    etcd.wait_ready().await.unwrap();
    let status = pods(env, etcd).get("etcd-0").await.unwrap().status.unwrap();
    let container = &status.container_statuses.unwrap()[0];
    assert_eq!((container.name.as_str(), container.restart_count), ("etcd", 1));
    let exit = container.last_state.clone().unwrap().terminated.unwrap();
    assert_eq!(exit.exit_code, 137);
}

async fn a_pod_waits_for_its_volume(env: &KubeEnv, etcd: &HostedEtcd) {
    etcd.hold_volume("etcd-1", true).await.unwrap();
    let before = pods(env, etcd).get("etcd-1").await.unwrap().uid();
    pods(env, etcd).delete("etcd-1", &DeleteParams::default()).await.unwrap();
    let status = eventually("a new pod with a status", PATIENCE, async || {
        let pod = pods(env, etcd).get_opt("etcd-1").await.unwrap()?;
        (pod.uid() != before).then_some(())?;
        pod.status.filter(|status| status.container_statuses.is_some())
    });
    let status = status.await.unwrap();
    assert_eq!((status.phase.as_deref(), status.pod_ip), (Some("Pending"), None));
    etcd.hold_volume("etcd-1", false).await.unwrap();
    etcd.wait_ready().await.unwrap();
}

async fn etcd_that_fails_at_each_start_ends_in_a_crash_loop(env: &KubeEnv, etcd: &HostedEtcd) {
    etcd.fail_starts("etcd-0", true).await.unwrap();
    etcd.kill("etcd-0").await.unwrap();
    wait_for_crash_loop(env, etcd, "etcd-0", "missing.crt: no such file").await;
    etcd.fail_starts("etcd-0", false).await.unwrap();
    etcd.wait_ready().await.unwrap();
}

async fn etcd_without_its_data_ends_in_a_crash_loop(env: &KubeEnv, etcd: &HostedEtcd) {
    wait_for_stable_members(etcd).await;
    etcd.destroy_volume("etcd-2").await.unwrap();
    wait_for_crash_loop(env, etcd, "etcd-2", "has already been bootstrapped").await;
}

/// Waits until the pod is in a crash loop, and etcd's last message contains `words`.
async fn wait_for_crash_loop(env: &KubeEnv, etcd: &HostedEtcd, pod: &str, words: &str) {
    let looped = eventually(words, PATIENCE, async || {
        let status = pods(env, etcd).get(pod).await.unwrap().status?;
        let container = status.container_statuses?.pop()?;
        let message = container.last_state?.terminated?.message?;
        let reason = container.state?.waiting?.reason?;
        (reason == "CrashLoopBackOff" && message.contains(words)).then_some(())
    });
    looped.await.unwrap();
}

async fn a_new_claim_joins_by_reset_member(env: &KubeEnv, etcd: &HostedEtcd) {
    let claim = claims(env, etcd).get("data-etcd-2").await.unwrap();
    let volume = claim.spec.as_ref().unwrap().volume_name.clone().unwrap();
    let directory = reclaim(env, &volume, "Retain").await;
    claims(env, etcd).delete("data-etcd-2", &DeleteParams::default()).await.unwrap();
    pods(env, etcd).delete("etcd-2", &DeleteParams::default()).await.unwrap();
    etcd.wait_ready().await.unwrap();
    assert_ne!(claims(env, etcd).get("data-etcd-2").await.unwrap().uid(), claim.uid());
    assert_eq!(read(etcd, "etcd-2", "key").await, "value");
    let members = etcd.client("etcd-2").await.unwrap().member_list().await.unwrap();
    let names: Vec<_> = members.members().iter().map(etcd_client::Member::name).collect();
    assert_eq!(names.len(), 3, "{names:?}");
    assert!(names.contains(&"etcd-2"), "{names:?}");

    assert!(directory.exists(), "the old volume is retained");
    reclaim(env, &volume, "Delete").await;
    let gone = eventually("the deletion of the old volume", PATIENCE, async || {
        Api::<PersistentVolume>::all(env.client())
            .get_opt(&volume)
            .await
            .unwrap()
            .is_none()
            .then_some(())
    });
    gone.await.unwrap();
    assert!(!directory.exists());
}

/// Sets the reclaim policy of a volume. Returns the directory of the volume.
async fn reclaim(env: &KubeEnv, volume: &str, policy: &str) -> PathBuf {
    let patch = Patch::Merge(json!({ "spec": { "persistentVolumeReclaimPolicy": policy } }));
    let volumes = Api::<PersistentVolume>::all(env.client());
    let volume = volumes.patch(volume, &PatchParams::default(), &patch).await.unwrap();
    volume.spec.unwrap().host_path.unwrap().path.into()
}

async fn nothing_is_left_of_it(env: &KubeEnv, etcd: HostedEtcd) {
    let pods = pods(env, &etcd).list(&ListParams::default()).await.unwrap();
    let processes: Vec<_> = pods
        .into_iter()
        .map(|pod| pod.status.unwrap().container_statuses.unwrap().remove(0).container_id.unwrap())
        .map(|id| Path::new("/proc").join(id.strip_prefix("process://").unwrap()))
        .collect();
    assert!(processes.len() == 3 && processes.iter().all(|process| process.exists()));
    drop(etcd);
    assert!(!processes.iter().any(|process| process.exists()), "{processes:?}");
}

/// Waits until etcd accepts changes of the member list. It refuses them until all members have been connected for five
/// seconds, and `reset-member` tries only once.
async fn wait_for_stable_members(etcd: &HostedEtcd) {
    let mut client = etcd.client("etcd-0").await.unwrap();
    let options = || Some(etcd_client::MemberAddOptions::new().with_is_learner());
    let learner = eventually("a change of members", PATIENCE, async || {
        let added = client.member_add(["https://probe:2380"], options()).await.ok()?;
        added.member().map(etcd_client::Member::id)
    });
    let learner = learner.await.unwrap();
    client.member_remove(learner).await.unwrap();
}
