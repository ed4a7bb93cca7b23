//! Azure Blob Storage and Google Cloud Storage.

use std::process::Stdio;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use hcp_etcd::backup::{AzureConfig, BackupStore, Backups, GcsConfig};
use hcp_etcd::{Clock as _, SystemClock};
use hcp_testkit::KubeFault::Before;
use hcp_testkit::{Harm, S3Server, find_asset};
use hmac::{Hmac, KeyInit as _, Mac as _};
use http_body_util::Empty;
use hyper::body::Bytes;
use hyper_util::client::legacy;
use hyper_util::rt::TokioExecutor;
use tokio::io::{AsyncBufReadExt, BufReader};

use super::{PROD, Turns, all_readable, keep_least, single};

/// "test-key" in Base64.
const KEY: &str = "dGVzdC1rZXk=";

#[tokio::test]
async fn requests_reach_the_endpoint_and_malformed_settings_are_refused() {
    let server = S3Server::start().await.unwrap();
    let (seen, paths) = std::sync::mpsc::channel();
    server.harm(move |call| {
        seen.send(call.path.clone()).unwrap();
        Some(Before(Harm::Status(403)))
    });
    let open = |name: &str, endpoint: &str| {
        let (mut azure, mut gcs) = (AzureConfig::new("account", name), GcsConfig::new(name));
        let address = (Some(endpoint.to_owned()), server.config().tls.clone());
        (azure.endpoint, azure.tls) = address.clone();
        (gcs.endpoint, gcs.tls) = address;
        azure.access_key = Some(KEY.into());
        gcs.service_account_key = Some(r#"{"private_key": "", "private_key_id": "", "client_email": "", "disable_oauth": true}"#.into());
        [BackupStore::azure(&azure), BackupStore::gcs(&gcs)]
    };
    let endpoint = server.config().endpoint.as_deref().unwrap();
    for store in open("backups", endpoint) {
        let error = store.unwrap().list(PROD).await.unwrap_err().to_string();
        assert!(error.contains("a fault of the test"), "{error}");
        assert_eq!(paths.try_recv().unwrap(), "/backups");
    }
    let mut federated = GcsConfig::new("backups");
    federated.service_account_key = Some(r#"{"type": "external_account"}"#.into());
    assert!(BackupStore::gcs(&federated).unwrap_err().to_string().contains("not supported"));
    for (name, endpoint) in [("backups\n", endpoint), ("", endpoint), ("backups", "localhost:1")] {
        for store in open(name, endpoint) {
            assert!(store.unwrap_err().to_string().contains("is malformed"));
        }
    }
}

#[tokio::test]
#[ignore = "needs `azurite-blob` of Microsoft's npm package `azurite`"]
async fn backups_are_taken_read_and_pruned_in_azurite() {
    let (cluster, client) = single().await;
    let mut azurite = tokio::process::Command::new(find_asset("azurite-blob", |_| Ok(())).unwrap())
        .args(["--blobPort=0", "--silent", "--disableTelemetry", "--inMemoryPersistence"])
        .env("AZURITE_ACCOUNTS", format!("account:{KEY}"))
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(azurite.stdout.take().unwrap()).lines();
    let endpoint = loop {
        if let Some((_, url)) = lines.next_line().await.unwrap().unwrap().split_once("listens on ")
        {
            break format!("{url}/account");
        }
    };
    create_container(&format!("{endpoint}/backups")).await;
    let mut config = AzureConfig::new("account", "backups");
    (config.endpoint, config.access_key) = (Some(endpoint), Some(KEY.into()));
    config.tls = S3Server::start().await.unwrap().config().tls.clone();
    let store = BackupStore::azure(&config).unwrap().allowing_unencrypted();

    let problem = Turns::of(Backups::new(store.clone(), PROD, client.clone())).next().await;
    assert!(problem.is_none(), "{problem:?}");
    let mut etcd = cluster.client(0).await.unwrap();
    for number in 0..12 {
        etcd.put(format!("large/{number}"), vec![number; 1 << 20], None).await.unwrap();
    }
    let large = store.take(PROD, &client).await.unwrap();
    assert_eq!(store.prune(PROD, &keep_least()).await.unwrap().len(), 1);
    assert_eq!(all_readable(&store, cluster.dir()).await, [large]);
}

async fn create_container(url: &str) {
    let date = SystemClock.now().strftime("%a, %d %b %Y %H:%M:%S GMT").to_string();
    let text = format!(
        "PUT{}x-ms-date:{date}\n/account/account/backups\nrestype:container",
        "\n".repeat(12)
    );
    let signature = Hmac::<sha2::Sha256>::new_from_slice(b"test-key").unwrap().chain_update(text);
    let signature = BASE64_STANDARD.encode(signature.finalize().into_bytes());
    let request = hyper::Request::put(format!("{url}?restype=container"))
        .header("x-ms-date", date)
        .header("authorization", format!("SharedKey account:{signature}"));
    let client = legacy::Client::builder(TokioExecutor::new()).build_http();
    assert_eq!(
        client.request(request.body(Empty::<Bytes>::new()).unwrap()).await.unwrap().status(),
        201
    );
}
