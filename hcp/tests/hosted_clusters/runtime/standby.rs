//! The checks of a standby site, beside a source that still runs.

use hcp::runbooks::{Standby, back_up_cluster};
use hcp::runtime::{Config, Runtime};
use serde_json::json;

use super::deploy::{deployed, kubectl};
use super::http::{Served, get, shows};
use crate::ctl::Ctl;
use crate::two_sides::World;

/// A key, and the name that HyperShift gives it.
const KEY: [&str; 2] = ["a-newer-key-of-thirty-two-bytes!", "key-3957146609"];

/// The played cluster has Machines without Nodes, so it is not ready.
pub(crate) async fn serve_finds_what_an_administrator_finds(world: &World, ctl: &Ctl) {
    let check = "recover --all --dry-run --identity-file key.txt";
    let mut table = ctl.ends(check, 1).await;
    // The padding depends on the number of digits.
    while table.out.contains(" s    ") {
        table.out = table.out.replace(" s    ", " s   ");
    }
    let site =
        kubectl(&world.destination.env, "get namespace kube-system -o jsonpath={.metadata.uid}");
    table.out = table.out.replace(site.trim(), "UID");
    table.assert_snapshot("readiness");
    let at_home =
        Standby::new(&world.source.env.client(), &ctl.encrypted_store()).check().await.unwrap();
    assert!(!at_home.is_ready() && at_home.to_string().contains("site-is-source"), "{at_home}");
    assert!(
        ctl.ends(&format!("{check} --except clusters/prd"), 1).await.err.contains("clusters/prd")
    );

    let [store, identity] = ["store", "key.txt"].map(|name| ctl.directory().join(name));
    let config = json!({ "store": { "url": store, "identity_file": identity }, "standby": { "schedule": "every 6h" } });
    let client = deployed(&world.destination.env, &["standby"]).await;
    let config = Config::from_yaml(&config.to_string()).unwrap();
    let served = Served::start(Runtime::from_config(client, &config).unwrap()).await;
    let page = shows(served.port, &["Not checked: image pulls"]).await;
    assert!(
        page.contains("no ready Node for Machine computer-0") && !page.contains("forbidden"),
        "{page}"
    );
    assert!(
        get(served.port, "/metrics")
            .await
            .contains("hcp_recovery_ready{cluster=\"clusters/prod\"} 0")
    );
    assert!(page.contains("not-recoverable") && !page.contains("Hosted clusters · ok"), "{page}");
    served.stop().await;
    a_missing_first_segment_is_named(ctl, check).await;
}

async fn a_missing_first_segment_is_named(ctl: &Ctl, check: &str) {
    let base = ctl.encrypted_store().list("clusters/prod").await.unwrap().remove(0);
    let (time, second) = (base.time.strftime("%Y%m%dT%H%M%S%.3fZ").to_string(), base.revision + 2);
    let changes = ctl.directory().join("store/clusters/prod/changes");
    let id = base.openshift_id.as_deref().unwrap_or("none");
    let chain = changes.join(format!("{time}-{}-{id}", base.cluster_id));
    std::fs::create_dir_all(&chain).unwrap();
    std::fs::write(chain.join(format!("{second:019}-{second:019}-{time}.segments")), "x").unwrap();
    let table = ctl.ends(check, 1).await.out;
    assert!(table.contains(&format!("revision {} is missing", second - 1)), "{table}");
    assert!(table.contains("--at works only for a single cluster; name one cluster"), "{table}");
    let by_name = check.replace("--all", "clusters/prod");
    assert!(ctl.ends(&by_name, 1).await.err.contains("is missing"));
    let by_id = format!("{by_name} --backup {}", base.id());
    assert_eq!(notices(ctl, &by_id, "newer-recording").await, 1);
    ctl.ends(&format!("{by_name} --at {}", base.revision), 0).await;

    std::fs::rename(chain, changes.join(format!("{time}-1-{id}"))).unwrap();
    assert_eq!(notices(ctl, &by_id, "unusable-recording").await, 1);
    assert!(ctl.ends(check, 1).await.out.contains("may have newer data"));
    std::fs::remove_dir_all(changes).unwrap();
}

async fn notices(ctl: &Ctl, line: &str, id: &str) -> usize {
    let plan = ctl.json(line).await;
    plan["notices"].as_array().unwrap().iter().filter(|notice| notice["id"] == id).count()
}

pub(crate) async fn only_a_key_that_is_at_hand_counts(world: &World) {
    let ctl = Ctl::new(world.destination.env.kubeconfig());
    let mut etcd = world.old.client("etcd-0").await.unwrap();
    let values =
        [("new", format!("aescbc:v1:{}", KEY[1])), ("external", "kms:v2:vault".to_owned())];
    for (name, mark) in &values {
        etcd.put(*name, format!("k8s:enc:{mark}:data"), None).await.unwrap();
    }
    let source = world.source.env.client();
    let backup = back_up_cluster(&source, "clusters/prod", &ctl.encrypted_store()).await.unwrap();
    assert_eq!((backup.encryption_keys.len(), backup.unsaved_keys.len()), (2, 1));
    for (name, _) in values {
        etcd.delete(name, None).await.unwrap();
    }

    let plan = "recover clusters/prod --source-is-off --dry-run --identity-file key.txt";
    let refused = ctl.ends(&format!("{plan} --saved-key {}", KEY[1]), 1).await;
    assert!(refused.err.contains("add --key-file"));
    ctl.write("newer", KEY[0]);
    let release = "example.com/release:4.18.7-x86_64";
    let planned = ctl.json(&format!("{plan} --key-file newer --release {release}")).await;
    for (id, value) in [
        ("keys-replaced", json!([KEY[1]])),
        ("external-key", json!("vault")),
        // The pool keeps its release, so that no machine is replaced.
        (
            "images",
            json!(["etcd", release, "quay.io/openshift-release-dev/ocp-release:4.18.1-x86_64"]),
        ),
    ] {
        let notice = json!({ "id": id, "value": value });
        assert!(planned["notices"].as_array().unwrap().contains(&notice), "{notice}");
    }
}
