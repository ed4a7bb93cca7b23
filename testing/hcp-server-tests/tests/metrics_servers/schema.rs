//! Rules in a custom resource of the host.

use hcp_metrics::relabel::{Action, Rule};
use hcp_testkit::KubeEnv;
use kube::api::{Api, Patch, PatchParams, PostParams};
use kube::{CustomResource, CustomResourceExt as _};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(CustomResource, Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[kube(group = "example.com", version = "v1", kind = "Filter")]
struct FilterSpec {
    rules: Vec<Rule>,
}

#[tokio::test]
async fn the_api_server_keeps_rules_and_refuses_an_unknown_action() {
    let env = KubeEnv::builder().start().await.unwrap();
    env.install_crds(&[Filter::crd()]).await.unwrap();
    let filters = Api::<Filter>::all(env.client());
    let rules = Action::ALL.map(|action| {
        let rule = Rule::new(action).with_source_labels(["a"]).with_separator("").with_regex("b");
        rule.with_modulus(3).with_target_label("c").with_replacement("")
    });
    let filter = Filter::new("a", FilterSpec { rules: rules.to_vec() });
    assert_eq!(filters.create(&PostParams::default(), &filter).await.unwrap().spec.rules, rules);

    let set = async |action| {
        let patch = Patch::Merge(json!({ "spec": { "rules": [{ "action": action }] } }));
        filters.patch("a", &PatchParams::default(), &patch).await
    };
    assert_eq!(set("LabelDrop").await.unwrap().spec.rules, [Rule::new(Action::LabelDrop)]);
    assert!(matches!(set("delete").await, Err(kube::Error::Api(status)) if status.code == 422));
    // This spelling would read an empty expression as `(.*)`.
    assert!(serde_json::to_value(Rule::drop_names("")).is_err());
}
