//! Restores on real nodes that are cordoned, dead, gone or full: `cargo xtask test --only nodes`.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[expect(dead_code, reason = "other tests need more of it")]
#[path = "../age_keys/mod.rs"]
mod age_keys;
mod bed;
#[expect(dead_code, reason = "other tests need more of it")]
#[path = "../ctl/mod.rs"]
mod ctl;
mod deploy;
mod etcd_in_pods;
mod rollouts;
mod starts;
mod status;

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;

use bed::{Bed, RESTORE};

#[tokio::test(flavor = "multi_thread")]
async fn a_cordon_and_a_quota_are_refused_while_the_api_serves() {
    let Some(bed) = Box::pin(Bed::start(3, None)).await else { return };
    bed.kubectl("create quota small --hard=pods=5").await;
    bed.kubectl("wait quota/small --for=jsonpath={.status.used.pods}=5").await;
    bed.refuses("--skip-trial").await;
    bed.kubectl(r#"patch quota small -p {"spec":{"hard":{"pods":"4"}}}"#).await;
    bed.refuses("allows 4 for pods, and 5 are in use").await;
    bed.kubectl("delete quota small").await;
    bed.kubectl("cordon node-2").await;
    bed.refuses("node node-2 is cordoned").await;
    assert!(bed.serves("after").await);

    let printed = bed.follow(RESTORE).await;
    assert!(!printed.contains("warning:") && !printed.contains("note:"), "{printed}");
    assert!(bed.serves("before").await && !bed.serves("after").await);
    let events = bed.kubectl("get events --field-selector=reason=SuccessfulCreate").await;
    assert_eq!(events.matches("Created pod: kube-apiserver").count(), 2 + 2, "{events}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --only nodes"]
async fn an_interrupted_restore_is_resumed_with_the_command_of_status() {
    let Some(bed) = Box::pin(Bed::start(3, None)).await else { return };
    bed.ctl.interrupt_at(RESTORE, "forbid automatic repairs of etcd: done").await;
    let status = bed.ctl.ends("status clusters/prod", 1).await.out;
    let command = status.split_once("repeat `hcpctl ").unwrap().1.split('`').next().unwrap();
    bed.ctl.ends(&format!("{command} --yes"), 0).await;
    assert!(bed.serves("large-39").await && !bed.serves("after").await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --only nodes"]
async fn a_dead_node_is_left_to_the_repair_and_never_serves_its_old_data() {
    let Some(bed) = Box::pin(Bed::start(3, None)).await else { return };
    let member = bed.member_on("node-2").await;
    bed.nodes.power_off("node-2").await.unwrap();
    bed.kubectl("wait node/node-2 --for=condition=Ready=Unknown --timeout=3m").await;
    bed.has_members(2).await;
    bed.refuses("node node-2 does not answer").await;
    assert!(bed.serves("after").await);

    let printed = bed.follow(RESTORE).await;
    assert!(printed.contains(&format!("note: etcd has to serve without {member}")), "{printed}");
    assert!(bed.serves("before").await && !bed.serves("after").await);

    bed.nodes.power_on("node-2").await.unwrap();
    bed.kubectl("taint node node-2 node.kubernetes.io/out-of-service-").await;
    let runs = "--for=jsonpath={.status.phase}=Running --timeout=3m";
    bed.kubectl(&format!("wait pod/{member} {runs}")).await;
    let tls = bed.plane.etcd_tls();
    let reads = |member: &str| {
        let mut read = Command::new("etcdctl");
        read.arg(format!("--endpoints={member}.etcd-discovery.clusters-prod.svc:2379"));
        read.arg("--cacert").arg(&tls.ca).arg("--cert").arg(&tls.cert).arg("--key").arg(&tls.key);
        read.args(["get", "--consistency=s", "--command-timeout=15s", "any"])
            .output()
            .unwrap()
            .status
            .success()
    };
    assert!(reads(&bed.member_on("node-1").await) && !reads(&member));
    assert!(!bed.serves("after").await);

    bed.nodes.add_volume("node-2", "spare").await.unwrap();
    Box::pin(deploy::repairs_and_backs_up(&bed)).await;
    bed.ctl.ends("etcd status clusters/prod", 0).await;
    assert!(bed.serves("before").await && !bed.serves("after").await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --only nodes"]
async fn the_api_returns_after_two_nodes_are_gone_with_their_volumes() {
    let Some(bed) = Box::pin(Bed::start(4, None)).await else { return };
    let survivor = bed.member_on("node-1").await;
    for node in ["node-2", "node-3"] {
        bed.nodes.power_off(node).await.unwrap();
    }
    bed.kubectl("delete node node-3").await;
    // A restore relies on this for the nodes of a hosted cluster.
    a_running_kubelet_adopts_a_copy_of_its_node(&bed, "node-4").await;
    bed.nodes.add_volume("node-4", "spare").await.unwrap();
    bed.kubectl("wait node/node-2 --for=condition=Ready=Unknown --timeout=3m").await;
    bed.has_members(0).await;

    bed.kubectl("cordon node-1").await;
    let found = bed.ctl.ends("backup salvage clusters/prod --yes", 0).await.out;
    assert!(found.contains("its node node-2 does not answer"), "{found}");
    assert!(found.contains("no running node can mount volume node-3"), "{found}");
    let saving = format!("backup salvage clusters/prod --yes --member {survivor}");
    let saved = bed.ctl.json(&saving).await;
    let id = saved["file"].as_str().unwrap().trim_end_matches(".db");
    let printed = bed.follow(&format!("{RESTORE} --backup {id}")).await;
    let replaced: BTreeSet<_> =
        printed.lines().filter(|line| line.contains(" replace-volume ")).collect();
    assert_eq!(replaced.len(), 1, "{printed}");
    assert!(bed.serves("before").await && bed.serves("after").await);
}

async fn a_running_kubelet_adopts_a_copy_of_its_node(bed: &Bed, name: &str) {
    let labels = bed.kubectl(&format!("get node {name} -o jsonpath={{.metadata.labels}}")).await;
    bed.kubectl(&format!("delete node {name}")).await;
    // The kubelet reports every ten seconds, but does not register again.
    sleep(Duration::from_secs(22)).await;
    assert!(!bed.kubectl("get nodes").await.contains(name));
    let metadata = json!({ "name": name, "labels": labels.parse::<serde_json::Value>().unwrap() });
    let copy = json!({ "apiVersion": "v1", "kind": "Node", "metadata": metadata });
    bed.nodes.apply(&copy.to_string()).await.unwrap();
    bed.kubectl(&format!("wait node/{name} --for=condition=Ready --timeout=90s")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --only nodes"]
async fn a_full_disk_and_a_lost_pause_are_refused_and_a_moment_is_restored() {
    let Some(bed) = Box::pin(Bed::start(3, Some(300))).await else { return };
    let member = bed.member_on("node-2").await;
    let fill = ["-n", "clusters-prod", "exec", &member, "--", "cp", "/dev/zero", "/var/lib/junk"];
    assert!(bed.nodes.kubectl(&fill).await.unwrap_err().to_string().contains("No space left"));
    for number in 0..200 {
        bed.plane.write(&format!("filler-{number}")).await.unwrap();
    }
    bed.has_members(2).await;
    bed.refuses("its disk is full").await;
    assert!(bed.serves("after").await);
    // This stands in for the storage driver.
    let enlarge = async {
        let larger = "--for=jsonpath={.spec.resources.requests.storage}=101Gi --timeout=2m";
        bed.kubectl(&format!("wait pvc/data-{member} {larger}")).await;
        bed.nodes.limit_volume("node-2", "node-2", 2_000).await.unwrap();
    };
    tokio::join!(bed.follow("restore clusters/prod --dry-run"), enlarge);
    bed.has_members(3).await;

    let policy = async {
        loop {
            sleep(Duration::from_secs(10)).await;
            let reset = r#"--type=merge -p {"spec":{"pausedUntil":null}}"#;
            bed.kubectl(&format!("-n clusters patch hostedcluster prod {reset}")).await;
        }
    };
    tokio::select! {
        () = policy => {}
        () = bed.refuses("has removed the pause") => {}
    }
    bed.ctl.ends(&format!("{RESTORE} --undo"), 0).await;
    Box::pin(a_moment_is_restored_and_the_store_gets_only_its_records(&bed)).await;
}

async fn a_moment_is_restored_and_the_store_gets_only_its_records(bed: &Bed) {
    let recorded = async {
        bed.plane.write("recorded").await.unwrap();
        sleep(Duration::from_secs(15)).await;
    };
    tokio::select! {
        _ = bed.ctl.ends("backup record clusters/prod --keep 2d", 0) => unreachable!("it never ends"),
        () = recorded => {}
    }
    bed.plane.write("unrecorded").await.unwrap();
    let files = || {
        let mut find = bed.ctl.command("/usr/bin/find");
        find.args(["store", "-type", "f", "-printf", "%f %p %m %u:%g %s %T@\\n"]);
        let found = find.output().unwrap();
        String::from_utf8(found.stdout).unwrap().lines().map(str::to_owned).collect::<BTreeSet<_>>()
    };
    let objects = "get hostedclusters,statefulsets,secrets -A -o jsonpath={.items[*].metadata.resourceVersion}";
    let tree = || bed.ctl.command("/usr/bin/find").args(["store", "-ls"]).output().unwrap().stdout;
    let before = (files(), tree(), bed.kubectl(objects).await);
    bed.ctl.ends("restore clusters/prod --at latest --dry-run", 0).await;
    assert_eq!((files(), tree(), bed.kubectl(objects).await), before);

    let job = format!("{RESTORE} --at latest --once job");
    bed.ctl.interrupt_at(&job, "forbid automatic repairs of etcd: done").await;
    bed.ctl.ends(&job, 0).await;
    assert!(bed.ctl.ends(&job, 0).await.err.contains("has already ended"));
    assert!(bed.serves("recorded").await && !bed.serves("unrecorded").await);
    let after = files();
    assert!(after.is_superset(&before.0), "{after:?}");
    let added = after.difference(&before.0).filter_map(|file| file.split(' ').next());
    let records = ["etcd-0.restored", "etcd-1.restored", "etcd-2.restored", "restore"];
    assert_eq!(added.collect::<Vec<_>>(), records.map(|name| format!("000001.{name}")));
}
