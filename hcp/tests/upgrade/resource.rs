//! A custom resource with the options and the status of an upgrade, and its `reconcile`.

use hcp::upgrade::{Upgrade, UpgradeSummary, Upgrader};
use hcp_testkit::KubeEnv;
use kube::api::{Api, DynamicObject, Patch, PatchParams, PostParams};
use kube::runtime::controller::Action;
use kube::{Client, CustomResource, CustomResourceExt as _, ResourceExt as _};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, from_value, json};

use crate::played::image;
use crate::runs::Site;
use crate::turns::TIME;

#[derive(Clone, Debug, CustomResource, Serialize, Deserialize, JsonSchema)]
#[kube(group = "example.com", version = "v1", kind = "FleetUpgrade", status = "UpgradeSummary")]
pub(crate) struct FleetUpgradeSpec {
    upgrade: Upgrade,
}

async fn reconcile(job: &FleetUpgrade, client: &Client) -> Result<Action, hcp::Error> {
    let turn = Upgrader::new(client, job.spec.upgrade.clone()).turn(TIME).await?;
    let status = Patch::Merge(json!({ "status": turn.status() }));
    let jobs = Api::<FleetUpgrade>::all(client.clone());
    jobs.patch_status(&job.name_any(), &PatchParams::default(), &status).await?;
    Ok(turn.again_after().map_or(Action::await_change(), Action::requeue))
}

fn options() -> Value {
    let release = |version| format!("{version}={}", image(version));
    let expression = json!({ "key": "tier", "operator": "NotIn", "values": ["gold"] });
    json!({
        "target": release("4.20.2"),
        "only": ["clusters/c", "clusters/d"],
        "policy": {
            "via": [release("4.19.2")], "accepted": ["release-unchecked"], "rollout": { "dataPlane": "5h 30m" },
        },
        "waves": [
            { "name": "canary", "clusters": ["clusters/c"], "soak": "24h" },
            {
                "name": "rest", "selector": { "matchExpressions": [expression] }, "concurrency": 5,
                "windows": [{ "days": ["Sat"], "start": "22:00", "length": "6h" }],
            },
        ],
    })
}

fn object(upgrade: &Value) -> Value {
    json!({
        "apiVersion": "example.com/v1", "kind": "FleetUpgrade",
        "metadata": { "name": "fleet" }, "spec": { "upgrade": upgrade },
    })
}

#[test]
fn options_keep_their_meaning_and_their_safeguards() {
    let upgrade: Upgrade = from_value(options()).unwrap();
    assert!(upgrade.policy.keeps_supported_skew);
    assert_eq!(upgrade.policy.rollout.data_plane.as_secs(), 19_800);
    assert_eq!(upgrade.policy.rollout.start.as_secs(), 600);
    let again: Upgrade = from_value(json!(upgrade)).unwrap();
    assert_eq!(format!("{again:?}"), format!("{upgrade:?}"));
    let least: Upgrade = from_value(json!({ "target": "4.20" })).unwrap();
    assert_eq!(format!("{least:?}"), format!("{:?}", Upgrade::new("4.20".parse().unwrap())));
}

pub(crate) async fn holds_options_and_status(env: &KubeEnv, site: &Site) {
    env.install_crds(&[FleetUpgrade::crd()]).await.unwrap();
    let untyped = Api::<DynamicObject>::all_with(env.client(), &FleetUpgrade::api_resource());
    let trial = PostParams { dry_run: true, ..PostParams::default() };
    let create = async |upgrade: &Value| {
        let created = untyped.create(&trial, &from_value(object(upgrade)).unwrap()).await?;
        Ok::<_, kube::Error>(
            from_value::<Upgrade>(created.data["spec"]["upgrade"].clone()).unwrap(),
        )
    };
    for upgrade in [options(), json!({ "target": "4.20" })] {
        let expected: Upgrade = from_value(upgrade.clone()).unwrap();
        assert_eq!(json!(create(&upgrade).await.unwrap()), json!(expected));
    }
    // The API server refuses what the controller could not read.
    for (place, mistake) in [
        ("/target", json!("latest")),
        ("/policy/via/0", json!("4.19.2")),
        ("/policy/rollout/dataPlane", json!("2d")),
        ("/waves", json!([])),
        ("/waves/0/soak", json!("-1h")),
        ("/waves/1/concurrency", json!(0)),
        ("/waves/1/selector/matchExpressions/0/values", json!([])),
        ("/waves/1/windows/0/start", json!("25:00")),
        ("/waves/1/windows/0/length", json!("0s")),
    ] {
        let mut upgrade = options();
        *upgrade.pointer_mut(place).unwrap() = mistake;
        let refused = create(&upgrade).await.unwrap_err();
        assert!(matches!(&refused, kube::Error::Api(status) if status.code == 422), "{place}");
    }

    let jobs = Api::<FleetUpgrade>::all(env.client());
    let job = from_value(object(&options())).unwrap();
    let job = jobs.create(&PostParams::default(), &job).await.unwrap();
    assert_ne!(reconcile(&job, &site.client).await.unwrap(), Action::await_change());
    let first = jobs.get("fleet").await.unwrap();
    let status = first.status.as_ref().unwrap();
    assert_eq!((status.conditions.len(), &*status.unfinished[0].standing), (3, "rolling"));
    assert_eq!(site.read("c").await.cluster.spec.release.image, image("4.20.2"));
    // An unchanged status does not wake the controller again.
    let _ = reconcile(&first, &site.client).await.unwrap();
    assert_eq!(jobs.get("fleet").await.unwrap().resource_version(), first.resource_version());
}
