//! Each runbook is interrupted twice: once for an undo, and once to be resumed. With
//! `HCPCTL_RELEASED`, a released program begins these runs.

use futures_util::FutureExt as _;
use hcp::etcd::backup::Moment;
use hcp_testkit::eventually;

use crate::ctl::Ctl;
use crate::keys;
use crate::recover_cluster::lose_source;
use crate::two_sides::{PATIENCE, World};

const PROD: &str = "clusters/prod";

async fn undo_and_resume(ctl: &Ctl, line: &str, step: &'static str, after_undo: impl AsyncFn()) {
    ctl.interrupt_at(line, step).await;
    ctl.ends(&format!("{line} --undo"), 0).await;
    after_undo().await;
    ctl.interrupt_at(line, step).await;
    ctl.ends(line, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_restore_is_undone_and_resumed() {
    let world = World::new().boxed_local().await;
    let ctl = world.ctl();
    let put =
        async |key| world.old.client("etcd-0").await.unwrap().put(key, "", None).await.unwrap();
    // A client writes all the time, so the members can differ in their newest keys.
    let has = async |key: &str| {
        let mut counts = Vec::new();
        for pod in ["etcd-0", "etcd-1", "etcd-2"] {
            counts.push(world.old.client(pod).await.unwrap().get(key, None).await.unwrap().count());
        }
        assert_eq!(counts, [counts[0]; 3]);
        counts[0] == 1
    };
    let test = async {
        world.is_ready().await;
        world.old.client("etcd-0").await.unwrap().put("compact_rev_key", "", None).await.unwrap();
        ctl.ends("backup take clusters/prod", 0).await;
        let revision = put("recorded").await.header().unwrap().revision().unsigned_abs();
        let is_recorded =
            async || world.store.fold_locally(PROD, Moment::Revision(revision)).await.ok();
        tokio::select! {
            _ = ctl.ends("backup record clusters/prod", 0) => unreachable!("it never ends"),
            found = eventually("a segment", PATIENCE, is_recorded) => drop(found.unwrap()),
        }
        let restore = "restore clusters/prod --ca-file ca.crt --yes";
        put("later").await;
        // `pods/exec` reaches no member here, so the run stores its fold.
        undo_and_resume(&ctl, restore, "start etcd: done", async || assert!(has("later").await))
            .await;
        assert!(has("recorded").await && !has("later").await);

        // Members that download their data need the fold in the store.
        world.old.client("etcd-0").await.unwrap().delete("recorded", None).await.unwrap();
        ctl.ends(&format!("{restore} --at {revision} --delivery presigned-url"), 0).await;
        assert!(has("recorded").await);
    };
    world.with_operators(test.boxed_local()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_move_is_undone_and_resumed() {
    let world = World::new().boxed_local().await;
    let ctl = world.ctl();
    let test = async {
        world.is_ready().await;
        let moving = "move clusters/prod --context old --to-context new --ca-file ca.crt --without-whole-backup --yes";
        undo_and_resume(&ctl, moving, "[7/13]", async || assert!(world.source.serves().await))
            .await;
    };
    let ((), written) = world.with_operators(test.boxed_local()).await;
    let arrived = keys(&world.new).await;
    assert!(!written.is_empty() && written.iter().all(|key| arrived.contains(key)));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_recovery_is_undone_and_resumed() {
    let world = World::new().boxed_local().await;
    let _kubelet = world.new.hide_pods().await.unwrap();
    let ctl = Ctl::new(world.destination.env.kubeconfig());
    let test = async {
        world.is_ready().await;
        let (source, store) = (world.source.env.client(), ctl.encrypted_store());
        hcp::runbooks::back_up_cluster(&source, PROD, &store).await.unwrap();
        lose_source(&world).await;
        world.cloud.lock().unwrap().running.insert("computer-1".to_owned());
        let line = "recover clusters/prod --source-is-off --identity-file key.txt --yes";
        let sets = world.destination.objects("apps/v1", "StatefulSet");
        undo_and_resume(&ctl, line, "[3/8]", async || assert!(sets.get("etcd").await.is_err()))
            .await;
    };
    world.with_operators(test.boxed_local()).await;
    assert!(world.destination.serves().await);
}
