//! The preparers: pods that run `restore_member.sh` on the volumes of members that still serve.

use futures_util::future::try_join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{DynamicObject, Patch, PatchParams};
use serde_json::{Value, json};

use super::connection::Connection;
use super::exec::Container;
use super::script::{RESTORE_SCRIPT, restore_container};
use super::side_pod::{self, named};
use crate::runbooks::data::effect::{Outcome, ScriptArguments};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::MANAGER;
use crate::runbooks::data::view::workloads::{ETCD, PREPARER, PREPARES, RESTORE};

pub(super) async fn start(
    connection: Connection<'_>,
    script: &ScriptArguments,
    members: &[String],
) -> Result<Outcome, Fault> {
    let set = connection.etcd_set().await?;
    let owners = side_pod::owners(connection).await?;
    for member in members {
        let name = format!("{PREPARER}-{member}");
        let metadata = json!({ "name": name, "ownerReferences": owners, "annotations": { PREPARES: script.identity() } });
        let mut pod = pod(&set, metadata, script, member)
            .ok_or(Refusal::NoEtcdContainer { side: connection.side })?;
        side_pod::mount_volume(connection, &mut pod, member).await?;
        match connection
            .typed::<Pod>()
            .patch(&name, &PatchParams::apply(MANAGER), &Patch::Apply(pod))
            .await
        {
            // A quota, a policy or a webhook.
            Err(kube::Error::Api(status)) if matches!(status.code, 400 | 403 | 422) => {
                return Ok(Outcome::Declined(status.message));
            }
            created => drop(created.map_err(Fault::api(format!("start pod {name}")))?),
        }
    }
    Ok(Outcome::Changed)
}

pub(super) async fn swap(connection: Connection<'_>, pods: &[String]) -> Result<(), Fault> {
    let script = format!("part=swap\n{RESTORE_SCRIPT}");
    let swaps: Vec<_> =
        pods.iter().map(|pod| Container { connection, pod, name: ETCD }.ask(&script)).collect();
    try_join_all(swaps).await.map(drop)
}

/// Returns a pod whose init container unpacks the data, and whose main container holds them.
fn pod(
    set: &DynamicObject,
    metadata: Value,
    script: &ScriptArguments,
    member: &str,
) -> Option<Value> {
    let mut pod = side_pod::like_etcd(set, metadata, PREPARER, "")?;
    let spec = &mut pod["spec"];
    let resources = spec["containers"][0]["resources"].take();
    for (list, name, part) in [("initContainers", RESTORE, "unpack"), ("containers", ETCD, "hold")]
    {
        let mut container = restore_container(set, script, &format!("part={part}\n"))?;
        container["name"] = name.into();
        container["resources"] = resources.clone();
        // The other variables get the member's name from this one.
        let variables = container["env"].as_array_mut()?;
        variables.retain(|variable| variable["name"] != "HOSTNAME");
        variables.insert(0, json!({ "name": "HOSTNAME", "value": member }));
        spec[list] = json!([container]);
    }
    for volume in named(&mut spec["volumes"], RESTORE) {
        volume["secret"]["secretName"] = RESTORE.into();
    }
    Some(pod)
}
