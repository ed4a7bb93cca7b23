//! A client that creates Secrets in the hosted cluster. Reading them back also proves the encryption key.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, ListParams, ObjectMeta, PostParams};
use kube::{Client, ResourceExt as _};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::bed::until;

pub(crate) struct Writer {
    acknowledged: Arc<Mutex<BTreeSet<String>>>,
    tasks: JoinSet<()>,
}

impl Writer {
    /// Writes to each of these APIs whenever it answers. Returns after the first writes.
    pub(crate) async fn start(servers: &[&Client]) -> Self {
        let mut writer = Self { acknowledged: Arc::default(), tasks: JoinSet::new() };
        for server in servers {
            let secrets = secrets(server);
            let acknowledged = Arc::clone(&writer.acknowledged);
            writer.tasks.spawn(async move {
                let metadata = ObjectMeta {
                    generate_name: Some("write-".to_owned()),
                    ..ObjectMeta::default()
                };
                let secret = Secret { metadata, ..Secret::default() };
                let create = PostParams::default();
                loop {
                    if let Ok(Ok(created)) =
                        timeout(Duration::from_secs(10), secrets.create(&create, &secret)).await
                    {
                        acknowledged.lock().unwrap().insert(created.name_any());
                    }
                    sleep(Duration::from_millis(200)).await;
                }
            });
        }
        writer.wait_for_more().await;
        writer
    }

    pub(crate) fn acknowledged(&self) -> BTreeSet<String> {
        self.acknowledged.lock().unwrap().clone()
    }

    pub(crate) async fn wait_for_more(&self) {
        let wanted = self.acknowledged().len() + 10;
        until("ten more writes", async || self.acknowledged().len() >= wanted).await;
    }

    /// Stops after some more writes. Returns those that were acknowledged, and that this API lacks.
    pub(crate) async fn lost_by(mut self, server: &Client) -> BTreeSet<String> {
        self.wait_for_more().await;
        self.tasks.shutdown().await;
        let stored = secrets(server).list(&ListParams::default()).await.unwrap();
        let lost = &self.acknowledged() - &stored.iter().map(Secret::name_any).collect();
        eprintln!(
            "{} writes were acknowledged, {} of them are gone",
            self.acknowledged().len(),
            lost.len()
        );
        lost
    }
}

fn secrets(server: &Client) -> Api<Secret> {
    Api::namespaced(server.clone(), "default")
}
