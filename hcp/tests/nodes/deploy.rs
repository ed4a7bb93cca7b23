//! Runs the manifests of `deploy/` from an image.

use std::process::Command;
use std::time::Duration;

use hcp::permissions::Task;
use hcp_testkit::eventually;
use serde_json::json;

use crate::age_keys::RECIPIENT;
use crate::bed::Bed;
use crate::ctl;

/// Lets `serve` replace the member that a restore has left, and take an encrypted backup.
pub(crate) async fn repairs_and_backs_up(bed: &Bed) {
    let directory = bed.ctl.directory();
    let program = directory.join("hcpctl");
    run(Command::new("strip").arg("-o").arg(&program).arg(ctl::program()));
    bed.nodes.add_image("localhost/hcpctl:1", &[(program, "/bin/hcpctl")]).await.unwrap();
    run(Command::new("cp").args(["-r", "../deploy"]).arg(directory));
    let config = json!({
        "metrics": { "listen": "0.0.0.0:8081" }, "etcd": { "access": "direct" }, "directory": "/var/lib/hcp",
        "store": { "url": "/tmp", "recipients": [RECIPIENT] },
        "repairs": [{ "selector": {}, "replace_after": "10s" }],
        "backups": [{ "selector": {}, "schedule": "every 1m" }],
    });
    // The Containerfile names this user in the image.
    let path = "/spec/template/spec/securityContext/runAsUser";
    let user = json!([{ "op": "add", "path": path, "value": 65532 }]).to_string();
    let overlay = json!({
        "namespace": "hcp", "resources": ["../base"],
        "components": ["../components/repairs", "../components/backups"],
        "images": [{ "name": "localhost/hcpctl", "newTag": "1" }],
        "configMapGenerator": [{ "name": "hcp", "behavior": "replace", "files": ["config.yaml"] }],
        "patches": [{ "target": { "kind": "Deployment" }, "patch": user }],
    });
    bed.ctl.write("deploy/example/config.yaml", &config.to_string());
    bed.ctl.write("deploy/example/kustomization.yaml", &overlay.to_string());
    run(Command::new("kubectl").args(["apply", "-k"]).arg(directory.join("deploy/example")));
    bed.kubectl("-n hcp rollout status deployment/hcp --timeout=3m").await;
    let mut account = kube::Config::infer().await.unwrap();
    account.auth_info.impersonate = Some("system:serviceaccount:hcp:hcp".to_owned());
    assert_eq!(Task::RepairEtcd.denied(&account.try_into().unwrap()).await.unwrap(), []);
    bed.has_members(3).await;

    let list =
        "find $HCP_NODES_DIR/node-*/lib/kubelet/pods/*/volumes/*empty-dir/{scratch,snapshots}";
    let tidy =
        eventually("a backup, and no plain snapshot", Duration::from_secs(180), async || {
            let files = Command::new("bash").args(["-c", list]).output().unwrap().stdout;
            let files = String::from_utf8(files).unwrap();
            let had_snapshot = files.contains("snapshots/clusters-prod");
            (had_snapshot && files.contains(".db.age\n") && !files.contains(".db\n")).then_some(())
        });
    tidy.await.unwrap();
}

fn run(command: &mut Command) {
    assert!(command.status().unwrap().success(), "{command:?}");
}
