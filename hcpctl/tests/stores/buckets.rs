//! Folders in the buckets of real S3 servers.

use hcp::etcd::backup::BackupStore;
use hcp_testkit::{EtcdCluster, S3Server};

use super::weed::Weed;
use super::{IDENTITY, SIGNING, SNAPSHOT, Store, TRUSTED, hinted_flags, snapshot};
use crate::{ends, hcpctl, json};

/// Runs each command on a folder. Returns the id of the backup that stays.
fn journey(store: &str, endpoint: &str, ca: &std::path::Path) -> String {
    let command = |line: &str| {
        let mut command =
            hcpctl(&format!("{line} --store {store} --endpoint {endpoint} {TRUSTED}"));
        command
            .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET);
        command.env("AWS_CA_BUNDLE", ca);
        command
    };
    let keys = Store::empty();
    let import =
        format!("backup import a/b {SNAPSHOT} --compression {SIGNING} {}", keys.recipients());
    let [older, newer] = [(); 2].map(|()| {
        json(&mut command(&import), 0)["file"].as_str().unwrap().replace(".db.zst.age", "")
    });
    ends(&mut command(&format!("backup verify a/b {IDENTITY}")), 0);
    ends(&mut command(&format!("backup delete a/b --backup {older} --yes")), 0);
    let list = ends(&mut command("backup list a/b"), 0).0;
    assert!(list.contains(&newer) && !list.contains(&older), "{list}");
    let exported = command(&format!("backup export a/b - {IDENTITY}")).output().unwrap().stdout;
    assert!(exported == snapshot(SNAPSHOT));

    // The store is tried although no API server answers.
    let kubeconfig = keys.directory.path().join("kubeconfig");
    crate::logins::write_kubeconfig(&kubeconfig, "http://127.0.0.1:1", "a");
    let out = ends(command("doctor --try-store").env("KUBECONFIG", kubeconfig), 3).0;
    assert!(out.ends_with("can be written, read and deleted\n"), "{out}");
    newer
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_in_a_bucket_is_a_store() {
    let server = S3Server::start().await.unwrap();
    let id =
        journey("s3://backups/team/etcd/", server.config().endpoint.as_ref().unwrap(), server.ca());
    assert!(server.bucket().join(format!("team/etcd/a/b/{id}.minisig")).exists());
    assert_eq!(std::fs::read_dir(server.bucket()).unwrap().count(), 1);
    for folder in ["a/../b", "a//b", "."] {
        let list = format!("backup list a/b --region r --store s3://backups/{folder}");
        assert!(ends(&mut hcpctl(&list), 3).1.contains("its URL must be"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn seaweedfs_keeps_backups_with_and_without_object_lock() {
    let weed = Weed::start().await;
    let (directory, endpoint) = (tempfile::tempdir().unwrap(), weed.endpoint());
    let request = |path: &str, arguments: &[&str]| weed.request(path, arguments);
    request("locked", &["-XPUT", "-H", "x-amz-bucket-object-lock-enabled: true"]).unwrap();
    let lock = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>\
        <Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>";
    request("locked?object-lock=", &["-XPUT", "-H", "content-type: text/xml", "--data", lock])
        .unwrap();

    let authority = hcp_testkit::Pki::new(&directory.path().join("pki"), "unused").unwrap();
    journey("s3://plain", &endpoint, authority.ca());
    let id = journey("s3://locked/etcd", &endpoint, authority.ca());
    let head = request(&format!("locked/etcd/a/b/{id}.db.zst.age"), &["--head"]).unwrap();
    assert!(head.contains("COMPLIANCE"), "{head}");
    // The deleted backup is hidden, and its locked versions stay.
    let versions = request("locked?prefix=etcd%2Fa%2F&versions=", &[]).unwrap();
    assert_eq!(versions.matches("<Version>").count(), 6, "{versions}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn each_part_of_a_backup_goes_over_a_slow_link_once() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let mut etcd = cluster.client(0).await.unwrap();
    for key in 0..40 {
        etcd.put([key + 1], vec![key; 1_000_000], None).await.unwrap();
    }
    let client =
        hcp::etcd::Client::new(cluster.topology().clone(), cluster.patient_options().unwrap());
    let server = S3Server::start().await.unwrap();
    let (link, config) = server.behind_link(1_000_000).await.unwrap();
    let backup = BackupStore::s3(&config)
        .unwrap()
        .allowing_unencrypted()
        .take("a/b", &client.unwrap())
        .await
        .unwrap();
    assert!(link.uploaded() < backup.size + 1_000_000, "{} for {backup}", link.uploaded());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_backup_in_a_bucket_needs_a_choice() {
    let (server, keys) = (S3Server::start().await.unwrap(), Store::empty());
    let import = |name: &str, folder: &str| {
        let endpoint = server.config().endpoint.as_ref().unwrap();
        let mut command = hcpctl(&format!(
            "backup import {name} {SNAPSHOT} --store s3://backups/{folder} --endpoint {endpoint}"
        ));
        command.env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID).env("AWS_CA_BUNDLE", server.ca());
        command.env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET);
        command
    };
    let refusal = ends(&mut import("main", "a"), 1).1;
    assert_eq!(hinted_flags(&refusal), ["--recipients-file", "--unencrypted"]);
    ends(import("main", "a").env("HCP_UNENCRYPTED", "false"), 1);
    ends(import("main", "a").env("HCP_UNENCRYPTED", "perhaps"), 2);
    assert_eq!(std::fs::read_dir(server.bucket()).unwrap().count(), 0);

    ends(import("main", "a").arg("--unencrypted"), 0);
    ends(import("main", "b").env("HCP_UNENCRYPTED", "1"), 0);
    ends(import("main", "c").args(keys.recipients().split(' ')), 0);
    for name in ["main", "other"] {
        ends(&mut import(name, "a"), 0);
        ends(&mut import(name, "c"), 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_presigned_url_without_tls_gets_a_warning() {
    for (server, warns) in [(S3Server::start().await, false), (S3Server::start_plain().await, true)]
    {
        let server = server.unwrap();
        let run = |line: &str| {
            let endpoint = server.config().endpoint.as_ref().unwrap();
            let mut command =
                hcpctl(&format!("backup {line} --store s3://backups --endpoint {endpoint}"));
            command
                .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
                .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET);
            ends(command.env("AWS_CA_BUNDLE", server.ca()), 0).1
        };
        run(&format!("import a/b {SNAPSHOT} --unencrypted"));
        assert_eq!(run("export a/b - --presign 1h").contains("HyperShift rejects"), warns);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_region_comes_from_the_flag_or_else_from_amazons_variables() {
    let server = S3Server::start().await.unwrap();
    let (seen, signatures) = std::sync::mpsc::channel();
    server.harm(move |call| seen.send(call.headers["authorization"].clone()).ok().and(None));
    for (flag, variable, region) in [
        ("", "AWS_REGION", "/of-variable/"),
        ("", "AWS_DEFAULT_REGION", "/of-variable/"),
        (" --region of-flag", "AWS_REGION", "/of-flag/"),
    ] {
        let mut list = hcpctl(&format!("backup list --store s3://backups{flag}"));
        list.env_remove("AWS_REGION").env(variable, "of-variable");
        list.env("AWS_ENDPOINT_URL", server.config().endpoint.as_ref().unwrap());
        list.env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID).env("AWS_CA_BUNDLE", server.ca());
        list.env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET).output().unwrap();
        let signature = signatures.try_iter().last().unwrap();
        assert!(signature.to_str().unwrap().contains(region), "{variable}{flag}");
    }
}
