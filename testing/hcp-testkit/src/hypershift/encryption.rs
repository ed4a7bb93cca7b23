//! The stand-in for the config operator's rotation of `aescbc` keys, which 4.22 has introduced.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::{Api, ListParams, PostParams};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tower::BoxError;

use super::objects::{HYPERSHIFT, Tenant, api, set_status};
use super::registry::release_of;

const CONFIG_HASH: &str = "kube-apiserver.hypershift.openshift.io/encryption-config-hash";

/// Takes the next step: notes the active key, notes a new one, or rewrites all Secrets with it.
pub(super) async fn rotate(
    client: &Client,
    tenant: Tenant,
    hosted: &Client,
) -> Result<(), BoxError> {
    let planes = api(client, tenant.namespace, HYPERSHIFT, "HostedControlPlane");
    let plane = planes.get(tenant.name).await?.data;
    let release = plane["spec"]["releaseImage"].as_str().and_then(release_of);
    if release.is_none_or(|release| release.minor() < 22) {
        return Ok(());
    }
    // The real operator does not run without the hosted API.
    hosted.apiserver_version().await?;
    let name = &plane["spec"]["secretEncryption"]["aescbc"]["activeKey"]["name"];
    let hash = digest(&value(client, tenant, name, "key").await?);
    let wanted =
        json!({ "provider": "AESCBC", "aescbc": { "secret": { "name": name }, "dataHash": hash } });
    let [active, target] =
        ["activeKey", "targetKey"].map(|field| &plane["status"]["secretEncryption"][field]);
    let change = if active.is_null() {
        json!({ "activeKey": wanted })
    } else if target.is_null() && *active != wanted {
        json!({ "targetKey": wanted })
    } else if !target.is_null() && all_servers_write_with(client, tenant, target).await? {
        for secret in Api::<Secret>::all(hosted.clone()).list(&ListParams::default()).await? {
            let secrets = Api::namespaced(hosted.clone(), &secret.namespace().unwrap_or_default());
            secrets.replace(&secret.name_any(), &PostParams::default(), &secret).await?;
        }
        json!({ "activeKey": target, "targetKey": null })
    } else {
        return Ok(());
    };
    Ok(set_status(&planes, tenant.name, json!({ "secretEncryption": change })).await?)
}

async fn all_servers_write_with(
    client: &Client,
    tenant: Tenant,
    key: &Value,
) -> Result<bool, BoxError> {
    let key = BASE64_STANDARD
        .encode(value(client, tenant, &key["aescbc"]["secret"]["name"], "key").await?);
    let config =
        value(client, tenant, &"kas-secret-encryption-config".into(), "config.yaml").await?;
    let first = str::from_utf8(&config)?.split("secret: ").nth(1).unwrap_or_default();
    let hash = format!("sha256:{}", digest(&config));
    let pods = Api::<Pod>::namespaced(client.clone(), tenant.namespace);
    let pods = pods.list(&ListParams::default().labels("app=kube-apiserver")).await?;
    Ok(first.starts_with(&key)
        && pods.iter().all(|pod| pod.annotations().get(CONFIG_HASH) == Some(&hash)))
}

async fn value(
    client: &Client,
    tenant: Tenant,
    secret: &Value,
    key: &str,
) -> Result<Vec<u8>, BoxError> {
    let secrets = Api::<Secret>::namespaced(client.clone(), tenant.namespace);
    let secret = secrets.get(secret.as_str().ok_or("no key")?).await?;
    Ok(secret.data.unwrap_or_default().remove(key).ok_or(key)?.0)
}

fn digest(bytes: &[u8]) -> String {
    Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}
