//! The helpers of a `StatefulSet`'s restore fit their member, and an unfinished restore has an exit.

use hcp_testkit::RealNodes;

use crate::chart::Chart;
use crate::restore::{KAMAJI, SET, restricted_user, single_member};
use crate::set_days::{assert_restored, back_up, kill_in};
use crate::user::User;

const CANCEL: &str = "etcd restore --statefulset db/kv --cancel --yes";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn the_status_names_the_way_out_and_a_deleted_namespace_ends() {
    let Some(chart) = Chart::install(KAMAJI, false).await else { return };
    let user = User::new();
    let restore = back_up(&chart, &user).await;
    let node = chart.field("pod/kv-0", ".spec.nodeName").await;
    kill_in("stop", &chart, &user, &restore).await;
    let (_, status) = user.try_run(&format!("etcd status {SET}"));
    assert!(status.contains("is unfinished") && !status.contains("minutes"), "{status}");
    // The controller would start no pod behind the first pod.
    chart.kubectl(&format!("cordon {node}")).await;
    assert_eq!(user.obey(status.split_once("the old data instead: ").unwrap().1), 1);
    assert_eq!(chart.client("kv-2").await.get("after", None).await.unwrap().count(), 1);
    chart.kubectl(&format!("uncordon {node}")).await;

    let kubeconfig = restricted_user(&chart, user.0.path()).await;
    let cancel = format!("{CANCEL} --kubeconfig {}", kubeconfig.display());
    assert!(user.run(&cancel, 0).contains("no restore is unfinished"));
    kill_in("swap", &chart, &user, &restore).await;
    let refused = user.run(&cancel, 1);
    assert!(refused.contains("cannot be cancelled"), "{refused}");
    assert!(refused.contains("repeat its command without --cancel"), "{refused}");
    assert!(!refused.contains("add --anew"), "--anew conflicts with --cancel: {refused}");
    chart.kubectl("delete namespace db --wait=false").await;
    assert!(user.run(&restore, 1).contains("add --cancel"));
    assert!(user.run(CANCEL, 0).contains("the pods' finalizers are removed"));
    chart.wait_for("namespace/db", ".kind", str::is_empty).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn an_image_is_tried_before_an_early_stop_and_a_deleted_set_frees_its_pods() {
    let limits = "resources: {requests: {memory: 64Mi}, limits: {memory: 1Gi}}\n        env:";
    let Some(chart) = Chart::install(&single_member().replace("env:", limits), false).await else {
        return;
    };
    chart.kubectl("create quota roomy --hard=limits.memory=64Gi").await;
    let user = User::new();
    let restore = back_up(&chart, &user).await + " --stop-first";
    // The kubelet still changes the metadata of a pod when the pod gets ready.
    chart.kubectl("wait pod/kv-0 --for=condition=Ready --timeout=120s").await;
    let pod = chart.field("pod/kv-0", ".metadata").await;
    let error = user.run(&restore.replace(RealNodes::BUSYBOX, "localhost/missing:1"), 3);
    assert!(error.contains("members are unchanged") && error.contains("localhost/missing:1"));
    assert_eq!(chart.field("pod/kv-0", ".metadata").await, pod);
    user.follow(&restore);
    assert_restored(&chart, &["kv-0"]).await;

    kill_in("swap", &chart, &user, &restore).await;
    let kubeconfig = restricted_user(&chart, user.0.path()).await;
    chart.kubectl("delete statefulset/kv secret/root configmap/hcp-restore-kv").await;
    user.run(&format!("{CANCEL} --kubeconfig {}", kubeconfig.display()), 0);
    chart.wait_for("pods", "..uid", str::is_empty).await;
}
