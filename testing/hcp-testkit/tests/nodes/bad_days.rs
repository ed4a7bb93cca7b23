//! One table of bad days, for the restore of a `StatefulSet` and for that of a hosted cluster.

use hcp_testkit::{RealControlPlane, RealNodes};

use crate::chart::Chart;
use crate::restore::KAMAJI;
use crate::set_days::{assert_restored, back_up};
use crate::user::{User, shell};

/// In a script, `k` is kubectl in the namespace, and `$NODE` is the node of the first member.
struct BadDay {
    strike: &'static str,
    /// Words that both refusals have.
    words: &'static str,
    /// The part of the remedy that one of the refusals gives only in words.
    remedy: &'static str,
}

const TABLE: [BadDay; 6] = [
    BadDay { strike: "k cordon $NODE", words: "is cordoned", remedy: "" },
    BadDay {
        strike: "k get secret $SECRET -o yaml >secret; k delete secret $SECRET",
        words: "start after a stop, because Secret",
        remedy: "k create -f secret",
    },
    BadDay {
        strike: "k label namespace $NS pod-security.kubernetes.io/enforce=restricted",
        words: "violates PodSecurity",
        remedy: "k label namespace $NS pod-security.kubernetes.io/enforce-",
    },
    BadDay {
        strike: "k create quota small --hard=pods=2; k wait quota/small --for=jsonpath={.status.used.pods} --timeout=3m",
        words: "allows 2 for pods",
        // The hosted restore needs no helper pods, and its command leaves no room for the later days.
        remedy: "if [ $SET = etcd ]; then k delete quota small; fi",
    },
    BadDay {
        strike: "k set image sts/$SET etcd=localhost/missing:1; until k get pod $SET-2 -o yaml | grep -q missing:1; do sleep 1; done",
        words: "is being rolled out",
        remedy: "if k get sts/$SET -o yaml | grep -q missing:1; then k rollout undo sts/$SET; fi
            k delete pod $SET-2 --ignore-not-found; k wait sts/$SET --for=jsonpath={.status.readyReplicas}=3 --timeout=3m",
    },
    BadDay {
        strike: "k delete pvc data-$SET-0 --wait=false",
        words: "is being deleted, so a stop of etcd would destroy its data",
        remedy: "k delete pod $SET-0 --ignore-not-found; until k get pod $SET-0 -o wide | grep -q $NODE; do sleep 1; done",
    },
];

/// Each day is refused before any stop. At last, the first member's node dies, and the restore
/// succeeds with the majority.
async fn play(nodes: &RealNodes, user: &User, restore: &str, variables: &str) {
    let prelude =
        format!("cd {}; {variables}; k() {{ kubectl -n $NS \"$@\"; }}", user.0.path().display());
    let node = shell(&format!("{prelude}; k get pod $SET-0 -o jsonpath={{.spec.nodeName}}"));
    let run = |script: &str| shell(&format!("{prelude}; NODE={node}; {script}"));
    nodes.add_volume(&node, "spare").await.unwrap();
    let bystander =
        || run("k get pod $SET-1 -o jsonpath={.metadata.uid}{.metadata.deletionTimestamp}");
    let before = bystander();
    let refuses = |words| {
        let refusal = user.run(restore, 1);
        assert!(refusal.contains(words), "{words}");
        assert_eq!(bystander(), before);
        user.obey(&refusal)
    };
    for day in TABLE {
        run(day.strike);
        let commands = refuses(day.words);
        assert!(commands > 0 || !day.remedy.is_empty());
        run(day.remedy);
    }
    nodes.power_off(&node).await.unwrap();
    run("k wait node/$NODE --for=condition=Ready=Unknown --timeout=3m");
    assert_eq!(refuses("does not answer, so"), 1);
    assert!(user.follow(restore).contains("etcd has to serve without"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn of_a_stateful_set() {
    let Some(chart) = Chart::install(KAMAJI, false).await else { return };
    let user = User::new();
    let restore = back_up(&chart, &user).await;
    play(&chart.nodes, &user, &restore, "NS=db SET=kv SECRET=members").await;
    assert_restored(&chart, &["kv-1", "kv-2"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn of_a_hosted_cluster() {
    let Some(nodes) = RealNodes::builder().workers(3).enter().await.unwrap() else { return };
    for node in nodes.nodes() {
        nodes.add_volume(&node.name, &node.name).await.unwrap();
    }
    let plane = Box::pin(RealControlPlane::start(&nodes)).await.unwrap();
    let user = User::new();
    plane.write("before").await.unwrap();
    user.run("backup take clusters/prod", 0);
    plane.write("after").await.unwrap();
    play(
        &nodes,
        &user,
        "restore clusters/prod --yes",
        "NS=clusters-prod SET=etcd SECRET=kas-server-crt",
    )
    .await;
    plane.write("probe").await.unwrap();
    let maps = plane.config_maps().unwrap();
    assert!(maps.get_opt("before").await.unwrap().is_some());
    assert!(maps.get_opt("after").await.unwrap().is_none());
}
