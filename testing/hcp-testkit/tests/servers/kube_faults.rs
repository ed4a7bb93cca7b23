//! Faults in front of a real kube-apiserver have the right effect on the client and on the server.
#![expect(clippy::unwrap_used, reason = "helpers of tests")]

use std::time::Duration;

use hcp_testkit::{
    Harm, KubeCall, KubeEnv, KubeFault, faulty_client, killed_after_write, random_faults,
};
use http::Method;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ListParams, ObjectMeta, Patch, PatchParams, PostParams};
use kube::{Api, Client, Error, ResourceExt};
use serde_json::json;

fn maps(client: Client) -> Api<ConfigMap> {
    Api::default_namespaced(client)
}

async fn create(client: &Client, name: &str) -> Result<ConfigMap, Error> {
    let metadata = ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() };
    let map = ConfigMap { metadata, ..ConfigMap::default() };
    maps(client.clone()).create(&PostParams::default(), &map).await
}

async fn exists(env: &KubeEnv, name: &str) -> bool {
    maps(env.client()).get_opt(name).await.unwrap().is_some()
}

/// All cases share one environment, because its start takes longer than they do.
#[tokio::test]
async fn requests_are_harmed_before_or_after_they_take_effect() {
    let env = KubeEnv::builder().start().await.unwrap();
    connections_are_lost_before_and_after(&env).await;
    one_kind_of_request_is_refused(&env).await;
    a_process_is_killed_after_each_write(&env).await;
    a_seed_repeats_its_faults(&env).await;
}

async fn connections_are_lost_before_and_after(env: &KubeEnv) {
    let (client, faults) = faulty_client(&env.client(), |call| match call.write {
        Some(1) => Some(KubeFault::Before(Harm::Lost)),
        Some(2) => Some(KubeFault::After(Harm::Lost)),
        Some(3) => Some(KubeFault::After(Harm::Status(504))),
        Some(4) => Some(KubeFault::Before(Harm::Delay(Duration::from_millis(1)))),
        _ => None,
    });
    let lost = create(&client, "lost-before").await.unwrap_err();
    assert!(matches!(lost, Error::Service(_)), "{lost:?}");
    assert!(!exists(env, "lost-before").await);
    assert!(matches!(create(&client, "lost-after").await.unwrap_err(), Error::Service(_)));
    assert!(exists(env, "lost-after").await);
    let timed_out = create(&client, "timed-out").await.unwrap_err();
    assert!(matches!(timed_out, Error::Api(status) if status.code == 504));
    assert!(exists(env, "timed-out").await);
    create(&client, "delayed").await.unwrap();
    create(&client, "unharmed").await.unwrap();
    assert_eq!(faults.struck(), 4);
}

async fn one_kind_of_request_is_refused(env: &KubeEnv) {
    create(&env.client(), "patched").await.unwrap();
    let (client, _) = faulty_client(&env.client(), |call: &KubeCall| {
        let patches_maps = call.method == Method::PATCH && call.path.contains("/configmaps/");
        patches_maps.then_some(KubeFault::Before(Harm::Status(409)))
    });
    let patch = Patch::Merge(json!({ "data": { "key": "value" } }));
    let refused = maps(client.clone()).patch("patched", &PatchParams::default(), &patch).await;
    assert!(matches!(refused, Err(Error::Api(status)) if status.is_conflict()));
    let map = maps(client).get("patched").await.unwrap();
    assert_eq!(map.data, None);
}

async fn a_process_is_killed_after_each_write(env: &KubeEnv) {
    let mut left = Vec::new();
    for write in 1.. {
        let run = async |client: Client| {
            for step in ["a", "b", "c"] {
                create(&client, &format!("run-{write}-{step}")).await.unwrap();
            }
        };
        let ended = killed_after_write(&env.client(), write, run).await;
        let all = maps(env.client()).list(&ListParams::default()).await.unwrap().items;
        let of_run = format!("run-{write}-");
        left.push(all.iter().filter(|map| map.name_any().starts_with(&of_run)).count());
        if ended.is_some() {
            break;
        }
    }
    assert_eq!(left, [1, 2, 3, 3]);
}

async fn a_seed_repeats_its_faults(env: &KubeEnv) {
    let run = async |seed: u64| {
        let (client, faults) = faulty_client(&env.client(), random_faults(seed));
        let mut failed = Vec::new();
        for number in 0..100 {
            if maps(client.clone()).get_opt("patched").await.is_err() {
                failed.push(number);
            }
        }
        assert!(faults.struck() >= failed.len());
        failed
    };
    let first = run(1).await;
    assert!((5..40).contains(&first.len()), "{first:?}");
    assert_eq!(run(1).await, first);
    assert_ne!(run(2).await, first);
}
